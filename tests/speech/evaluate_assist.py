"""Measures suggested dispositions and saved replies with Banking77 and CLINC150, through the REST API.

DATA is the folder of `evaluate_intents.py`. The script changes the configuration, so it needs a cluster of its own,
such as that of `make dev STT=whisper DIR=evaluation`. The exit status is 1 if a target of
docs/reference/performance.md is missed.
"""

import argparse
import http.client
import http.cookiejar
import json
import random
import shlex
import subprocess
import sys
import time
import urllib.error
import urllib.request
import uuid
from pathlib import Path
from typing import Any

from evaluate_intents import Intent, build_menu, load

DISPOSITIONS, DISPOSITION_EXAMPLES = 10, 20
REPLIES = 18
# The requests for each disposition or reply, and those of each kind that no reply answers.
COVERED, UNCOVERED = 5, 45
DISPOSITIONS_RIGHT_MIN, REPLIES_RIGHT_MIN, FALSE_SUGGESTIONS_MAX = 0.85, 0.65, 0.10
NAME, SECRET = "evaluation", "evaluation-secret"
POLLS_MAX = 600


def open_within_rate_limit(
    opener: urllib.request.OpenerDirector, request: urllib.request.Request
) -> http.client.HTTPResponse:
    """Repeats a request that is refused because the script is faster than an agent may be."""
    for _ in range(POLLS_MAX):
        try:
            response: http.client.HTTPResponse = opener.open(request)
        except urllib.error.HTTPError as error:
            if error.code != http.HTTPStatus.TOO_MANY_REQUESTS:
                raise
            time.sleep(0.2)
        else:
            return response
    raise TimeoutError(request.full_url)


class Centre:
    """An inbox whose conversations one logged-in agent handles."""

    def __init__(self, cordctl: str, desk: str) -> None:
        """Creates the inbox, the agent and a token."""
        self._cordctl, self._desk = shlex.split(cordctl), desk
        agent = {"kind": "Agent", "name": NAME, "password": SECRET, "queues": [NAME], "start": "ready"}
        self.configure({}, [agent, {"kind": "Inbox", "name": NAME, "type": "api", "route": {"queue": NAME}}])
        self._token = json.loads(
            self._run(["token", "create", uuid.uuid4().hex, "--role", "admin", "--rate-limit", "100000"])
        )["token"]
        self._opener = urllib.request.build_opener(urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar()))
        self._request("Desk/LogIn", {"name": NAME, "password": SECRET})

    def configure(self, dispositions: dict[str, list[str]], documents: list[dict[str, Any]]) -> None:
        """Gives the queue its dispositions, and applies further documents."""
        examples = [
            {"disposition": name[:32], "examples": [text[:300] for text in texts]}
            for name, texts in dispositions.items()
        ]
        queue = {"kind": "Queue", "name": NAME, "channel": "chat", "wrap_up_seconds": 0}
        settings = {"dispositions": [it["disposition"] for it in examples], "disposition_examples": examples}
        self._run(["apply", "-f", "-"], "\n---\n".join(json.dumps(it) for it in [queue | settings, *documents]))

    def suggestions(self, text: str, wants_disposition: bool) -> list[str]:
        """Returns the disposition or the replies that the agent is suggested for a customer's message."""
        message = {"from": uuid.uuid4().hex, "id": uuid.uuid4().hex, "text": text}
        conversation = self._request(f"v1/inboxes/{NAME}/messages", message, has_token=True)["conversation_id"]
        path = f"v1/conversations/{conversation}"
        for _ in range(POLLS_MAX):
            if self._request(path, None, has_token=True)["state"] == "offered":
                break
            time.sleep(0.02)
        self._request(f"{path}/accept", {})

        if wants_disposition:
            found = self._request("v1/summaries", {"conversation_id": conversation})
            names = [found["summary"]["suggested_disposition"]] if found.get("summary") else []
        else:
            found = self._request(f"v1/suggested-replies?conversation_id={conversation}", None)
            names = [reply["title"] for reply in found["replies"]]
        if found.get("problem"):
            sys.exit(found["problem"])
        self._request(f"{path}/close", {})
        return names

    def _run(self, arguments: list[str], text: str = "") -> str:
        process = subprocess.run(
            [*self._cordctl, *arguments, "-o", "json"], input=text, capture_output=True, text=True, check=False
        )
        if process.returncode != 0:
            sys.exit(process.stderr)
        return process.stdout

    def _request(self, path: str, body: dict[str, Any] | None, has_token: bool = False) -> dict[str, Any]:
        headers = {"Content-Type": "application/json", "Origin": self._desk}
        headers |= {"Authorization": f"Bearer {self._token}"} if has_token else {}
        request = urllib.request.Request(
            f"{self._desk}/api/{path}", None if body is None else json.dumps(body).encode(), headers
        )
        with open_within_rate_limit(urllib.request.build_opener() if has_token else self._opener, request) as response:
            result: dict[str, Any] = json.load(response)
        return result


def dispositions_right(centre: Centre, intents: dict[str, Intent], rng: random.Random) -> list[bool]:
    """Returns for each request of a random queue whether it gets its own disposition."""
    names = rng.sample(sorted(intents), DISPOSITIONS)
    centre.configure(build_menu(names, intents, DISPOSITION_EXAMPLES), [])
    return [
        centre.suggestions(text, True) == [name[:32]]
        for name in names
        for text in rng.sample(intents[name].test, COVERED)
    ]


def replies_shown(
    centre: Centre, intents: dict[str, Intent], unrelated: list[str], questions: int, rng: random.Random
) -> tuple[list[bool], list[bool]]:
    """Returns whether each covered request gets its reply, and whether each uncovered one gets any."""
    names = rng.sample(sorted(intents), REPLIES)
    replies = [
        {
            "kind": "SavedReply",
            "name": f"{NAME}-{number}",
            "title": name,
            "text": name,
            "questions": [it[:200] for it in texts],
        }
        for number, (name, texts) in enumerate(build_menu(names, intents, questions).items())
    ]
    centre.configure({}, replies)

    others = [text for name in sorted(intents.keys() - set(names)) for text in intents[name].test]
    right = [
        name in centre.suggestions(text, False) for name in names for text in rng.sample(intents[name].test, COVERED)
    ]
    return right, [
        bool(centre.suggestions(text, False)) for texts in (others, unrelated) for text in rng.sample(texts, UNCOVERED)
    ]


def main() -> None:
    """Prints the shares for each data set."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, metavar="DATA")
    parser.add_argument("--cordctl", default="cordctl", help="the command, with the options that select a cluster")
    parser.add_argument("--desk", default="http://127.0.0.1:8080", help="the desk's URL")
    parser.add_argument("--half", choices=["tuning", "held-out"], default="tuning")
    parser.add_argument("--rounds", type=int, default=4, help="random queues and sets of replies for each data set")
    parser.add_argument("--questions", type=int, default=3, help="example questions of each reply")
    parser.add_argument("--seed", type=int, default=0)
    options = parser.parse_args()

    data_sets, unrelated = load(options.data, options.half)
    centre, rng, is_missed = Centre(options.cordctl, options.desk), random.Random(options.seed), False
    for name, intents in data_sets.items():
        dispositions = [it for _ in range(options.rounds) for it in dispositions_right(centre, intents, rng)]
        rounds = [replies_shown(centre, intents, unrelated, options.questions, rng) for _ in range(options.rounds)]
        right, false = ([it for results in kind for it in results] for kind in zip(*rounds, strict=True))

        shares = [sum(it) / len(it) for it in (dispositions, right, false)]
        print(
            f"{name}: dispositions right {shares[0]:.1%}, reply among three {shares[1]:.1%}, false {shares[2]:.1%}",
            flush=True,
        )
        is_missed |= (
            shares[0] < DISPOSITIONS_RIGHT_MIN or shares[1] < REPLIES_RIGHT_MIN or shares[2] > FALSE_SUGGESTIONS_MAX
        )
    sys.exit(int(is_missed))


if __name__ == "__main__":
    main()
