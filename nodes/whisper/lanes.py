"""The bounded queues in which requests wait."""

import threading
from collections.abc import Callable
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Generic, TypeVar

Transcript = dict[str, Any]
Request = TypeVar("Request")
Response = TypeVar("Response")


@dataclass(frozen=True)
class Job:
    """A request to transcribe a WAV file."""

    wav: bytes
    language: str
    prompt: str
    is_background: bool


@dataclass(frozen=True)
class SpeechJob:
    """A request to speak a text."""

    text: str
    voice: str


class RequestError(Exception):
    """A failure that is reported to the client."""

    def __init__(self, status: HTTPStatus, message: str) -> None:
        """Keeps both values in `args`, so that the error can pass between processes."""
        super().__init__(status, message)
        self.status = status
        self.message = message


class Lane(Generic[Request, Response]):
    """Runs a limited number of jobs at once, and lets a limited number wait."""

    def __init__(
        self, work: Callable[[Request], Response], running_max: int, waiting_max: int, wait_seconds: float
    ) -> None:
        """Creates an idle lane."""
        self._work = work
        self._admitted = threading.Semaphore(running_max + waiting_max)
        self._running = threading.Semaphore(running_max)
        self._wait_seconds = wait_seconds

    def run(self, job: Request, is_abandoned: Callable[[], bool]) -> Response:
        """Waits for the job's turn and runs it, unless its client has given up by then."""
        overloaded = RequestError(HTTPStatus.TOO_MANY_REQUESTS, "the engine is overloaded; try again")
        if not self._admitted.acquire(blocking=False):
            raise overloaded
        try:
            if not self._running.acquire(timeout=self._wait_seconds):
                raise overloaded
            try:
                if is_abandoned():
                    raise ConnectionAbortedError
                return self._work(job)
            finally:
                self._running.release()
        finally:
            self._admitted.release()
