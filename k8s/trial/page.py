"""Runs the commands of a manual page: the `console` blocks of a section, and the commands in a table row.

A line that begins with `$ ` is run verbatim. The lines below it must appear in the output in that order, and `...`
matches any text. Commands are never retried, so the page must state each command's prerequisites before it.
"""

import re
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

# The timeout of each command, in seconds. Helm's own timeout is shorter.
TIMEOUT_SECONDS = 900


@dataclass
class Command:
    """A shell command and its expected output."""

    text: str
    expected: list[str] = field(default_factory=list)


class ManualPage:
    """A manual page and the folder in which its commands run."""

    def __init__(self, path: Path, folder: Path) -> None:
        """Read the page."""
        self.text, self.folder = path.read_text(), folder
        # Shell functions that earlier commands defined, which later commands can use as in a single shell.
        self.functions: list[str] = []
        self.remaining_blocks = re.findall(r"^```console\n(.*?)^```$", self.text, re.MULTILINE | re.DOTALL)
        # The YAML blocks whose first line is a comment with a file name.
        named_block = r"^```yaml\n# (\S+\.yaml)\n(.*?)^```$"
        self.files: dict[str, str] = dict(re.findall(named_block, self.text, re.MULTILINE | re.DOTALL))

    def run_section(self, section: str, block: int | None = None) -> None:
        """Run all blocks of a section, or only the block with the given zero-based index."""
        [text] = re.findall(rf"^## {re.escape(section)}\n(.*?)(?=^## |\Z)", self.text, re.MULTILINE | re.DOTALL)
        blocks = re.findall(r"^```console\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)
        for selected in blocks if block is None else [blocks[block]]:
            for command in parse_commands(selected):
                self.run_command(command)
            if selected in self.remaining_blocks:
                self.remaining_blocks.remove(selected)

    def run_row(self, prefix: str) -> None:
        """Run the commands in the table row that starts with the given text."""
        [row] = [line for line in self.text.splitlines() if line.startswith(f"| {prefix}")]
        for text in re.findall(r"`((?:kubectl|helm|ctl) [^`]+)`", row):
            self.run_command(Command(text))

    def run_command(self, command: Command) -> str:
        """Run one command, check its exit code and expected output, and return the output."""
        args = ["bash", "-o", "pipefail", "-c", "\n".join([*self.functions, command.text])]
        result = subprocess.run(
            args,
            cwd=self.folder,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=TIMEOUT_SECONDS,
            check=False,
        )
        if result.returncode or not output_matches(command.expected, result.stdout):
            expected = "\n".join(command.expected)
            raise RuntimeError(
                f"$ {command.text}\n{result.stdout}exit code {result.returncode}; expected output:\n{expected}"
            )
        if re.match(r"\w+\(\) ", command.text):
            self.functions.append(command.text)
        return result.stdout


def parse_commands(block: str) -> list[Command]:
    """Parse the commands of a block, including backslash continuations and here-documents that end with END."""
    commands: list[Command] = []
    continues = False
    for line in block.splitlines():
        if continues:
            commands[-1].text += f"\n{line}"
        elif line.startswith("$ "):
            commands.append(Command(line.removeprefix("$ ")))
        else:
            commands[-1].expected.append(line)
            continue
        continues = line.endswith("\\") or ("<<END" in commands[-1].text and line != "END")
    return commands


def output_matches(expected: list[str], output: str) -> bool:
    """Return whether the expected lines appear in order. Other lines may come between them."""
    lines = iter(" ".join(line.split()) for line in output.splitlines())
    patterns = [re.escape(" ".join(line.split())).replace(r"\.\.\.", ".*") for line in expected]
    return all(any(re.fullmatch(pattern, line) for line in lines) for pattern in patterns)
