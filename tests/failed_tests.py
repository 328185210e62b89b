"""Prints the failed tests in a folder of nextest's JUnit reports, with the start of each error.

CI shows only the last lines of `make test`, so the summary is short, and names come before errors.
"""

import sys
from collections.abc import Iterator
from itertools import takewhile
from pathlib import Path
from xml.etree import ElementTree

LINES_MAX = 15
ERROR_LINES_MAX = 4
ERROR_COLUMNS_MAX = 200


def failed_tests(report: Path) -> Iterator[tuple[str, list[str]]]:
    """Yields the heading and the error lines of each test that failed or timed out."""
    for test in ElementTree.parse(report).iter("testcase"):
        for failure in test.findall("failure") + test.findall("error"):
            outcome = "TIMEOUT" if "timeout" in failure.get("type", "") else "FAIL"
            # Nextest finds the panic or the `Error:` message. A test that hung has only its last output.
            error = short_lines(failure.text or "") or short_lines(test.findtext("system-err", ""))[-2:]
            yield f"{outcome} {test.get('classname')} {test.get('name')}", error[:ERROR_LINES_MAX]


def short_lines(text: str) -> list[str]:
    """Returns the lines of a message that say something, up to its backtrace."""
    lines = (line.strip() for line in text.splitlines())
    message = takewhile(lambda line: not line.lower().startswith(("stack backtrace:", "note: run with")), lines)
    return [line[:ERROR_COLUMNS_MAX] for line in message if line not in ("", "Caused by:")]


def summary(failures: list[tuple[str, list[str]]]) -> list[str]:
    """Returns every heading that fits, and shares the remaining lines among the errors."""
    if len(failures) > LINES_MAX:
        headings = [heading for heading, _ in failures[: LINES_MAX - 1]]
        return [*headings, f"and {len(failures) - len(headings)} more failed tests"]

    blocks = [[heading] for heading, _ in failures]
    for index in range(ERROR_LINES_MAX):
        for block, (_, error) in zip(blocks, failures, strict=True):
            if index < len(error) and sum(map(len, blocks)) < LINES_MAX:
                block.append(f"    {error[index]}")
    return [line for block in blocks for line in block]


def main() -> None:
    """Summarises the reports in the folder that the first argument names."""
    failures: list[tuple[str, list[str]]] = []
    for report in sorted(Path(sys.argv[1]).glob("*.xml")):
        try:
            failures.extend(failed_tests(report))
        except ElementTree.ParseError as error:
            failures.append((f"Cannot read {report}: {error}", []))

    for line in summary(failures):
        print(line)


if __name__ == "__main__":
    main()
