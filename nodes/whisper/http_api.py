"""The HTTP interface: POST /v1/audio/transcriptions, /v1/audio/speech and /v1/embeddings, and GET /health."""

import json
import re
import select
import socket
import sys
import threading
from collections.abc import Callable
from dataclasses import dataclass
from email.message import Message
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from lanes import Job, Lane, RequestError, SpeechJob, Transcript

# Ten minutes of 16-bit audio at 16 kHz fit.
BODY_BYTES_MAX = 20 << 20
CONNECTIONS_MAX = 128
FORM_FIELDS_MAX = 32
PROMPT_BYTES_MAX = 4096
RETRY_AFTER_SECONDS = 5
EMBEDDING_TEXTS_MAX = 64
JSON_BYTES_MAX = 64 << 10
SPEECH_CHARS_MAX = 4096
# A text of at most this length may be a name or an answer that is read back, for which a caller waits.
SHORT_SPEECH_CHARS_MAX = 100


@dataclass(frozen=True)
class Services:
    """What the server passes its requests to."""

    live: Lane[Job, Transcript]
    turns: Lane[Job, Transcript]
    background: Lane[Job, Transcript]
    short_speech: Lane[SpeechJob, bytes]
    long_speech: Lane[SpeechJob, bytes]
    embed: Callable[[list[str]], list[list[float]]]
    embedding_languages: list[str]


def parse_form(headers: Message, body: bytes) -> dict[str, bytes]:
    """Returns the fields of a multipart form (RFC 7578)."""
    boundary = headers.get_boundary()
    if headers.get_content_type() != "multipart/form-data" or not boundary:
        raise RequestError(HTTPStatus.UNSUPPORTED_MEDIA_TYPE, "the request must be multipart/form-data")
    parts = (b"\r\n" + body).split(b"\r\n--" + boundary.encode(errors="replace"), FORM_FIELDS_MAX + 1)
    if not parts[-1].startswith(b"--"):
        raise RequestError(HTTPStatus.BAD_REQUEST, f"the form is incomplete or has over {FORM_FIELDS_MAX} fields")
    fields = {}
    for part in parts[1:-1]:
        head, _, value = part.partition(b"\r\n\r\n")
        if name := re.search(rb';\s*name="?(\w+)', head[:1024]):
            fields[name[1].decode()] = value
    return fields


def parse_texts(body: bytes) -> list[str]:
    """Returns the `input` of a request for embeddings."""
    try:
        texts = json.loads(body[:JSON_BYTES_MAX])["input"]
        texts = [texts] if isinstance(texts, str) else texts
        if isinstance(texts, list) and 0 < len(texts) <= EMBEDDING_TEXTS_MAX:
            return [text.encode(errors="replace").decode() for text in texts]
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError):
        pass
    message = f"expected at most 64 KiB of JSON whose `input` is 1 to {EMBEDDING_TEXTS_MAX} strings"
    raise RequestError(HTTPStatus.BAD_REQUEST, message)


def parse_speech(body: bytes) -> SpeechJob:
    """Returns the text and the voice of a request for speech."""
    try:
        request = json.loads(body[:JSON_BYTES_MAX])
        text, voice = (request[name].encode(errors="replace").decode() for name in ("input", "voice"))
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError):
        message = "expected at most 64 KiB of JSON with the strings `input` and `voice`"
        raise RequestError(HTTPStatus.BAD_REQUEST, message) from None
    if request.get("response_format", "wav") != "wav":
        raise RequestError(HTTPStatus.BAD_REQUEST, "response_format must be wav")
    if len(text) > SPEECH_CHARS_MAX or not any(map(str.isalnum, text)):
        message = f"`input` needs a letter or digit, and may have at most {SPEECH_CHARS_MAX} characters"
        raise RequestError(HTTPStatus.BAD_REQUEST, message)
    # The phonemiser would take a null character as the end of the text.
    return SpeechJob(re.sub(r"[\x00-\x1f]", " ", text), voice[:64])


class EngineServer(ThreadingHTTPServer):
    """Serves each connection on a thread of its own."""

    request_queue_size = CONNECTIONS_MAX

    def __init__(self, address: tuple[str, int], services: Services) -> None:
        """Starts to listen."""
        self.address_family = socket.AF_INET6 if ":" in address[0] else socket.AF_INET
        self.services = services
        self._connections = threading.Semaphore(CONNECTIONS_MAX)
        super().__init__(address, Handler)

    def process_request(self, request: Any, client_address: Any) -> None:
        """Closes a connection that exceeds the limit."""
        if self._connections.acquire(blocking=False):
            super().process_request(request, client_address)
        else:
            self.shutdown_request(request)

    def process_request_thread(self, request: Any, client_address: Any) -> None:
        """Serves one connection."""
        try:
            super().process_request_thread(request, client_address)
        finally:
            self._connections.release()

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Logs an exception, unless the client has only disconnected."""
        if not isinstance(sys.exception(), ConnectionError):
            super().handle_error(request, client_address)


class Handler(BaseHTTPRequestHandler):
    """Answers one request."""

    server: EngineServer
    protocol_version = "HTTP/1.1"
    timeout = 30
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        """Answers a health check."""
        if self.path == "/health":
            self._respond(HTTPStatus.OK, {"status": "ok"})
        else:
            self._respond(HTTPStatus.NOT_FOUND, {"error": {"message": "use POST /v1/audio/transcriptions"}})

    def do_POST(self) -> None:
        """Answers a request for a transcript, for speech or for embeddings."""
        try:
            if self.path == "/v1/audio/speech":
                self._respond(HTTPStatus.OK, self._speak())
            else:
                self._respond(HTTPStatus.OK, self._embed() if self.path == "/v1/embeddings" else self._transcribe())
        except RequestError as error:
            self._respond(error.status, {"error": {"message": error.message}})

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002
        """Writes no access log."""

    def _speak(self) -> bytes:
        job, services = parse_speech(self._read_body()), self.server.services
        lane = services.short_speech if len(job.text) <= SHORT_SPEECH_CHARS_MAX else services.long_speech
        return lane.run(job, self._is_abandoned)

    def _embed(self) -> dict[str, Any]:
        vectors = self.server.services.embed(parse_texts(self._read_body()))
        data = [{"object": "embedding", "index": index, "embedding": it} for index, it in enumerate(vectors)]
        return {"object": "list", "data": data, "languages": self.server.services.embedding_languages}

    def _transcribe(self) -> dict[str, Any]:
        body = self._read_body()
        if self.path.partition("?")[0] != "/v1/audio/transcriptions":
            raise RequestError(HTTPStatus.NOT_FOUND, "use POST /v1/audio/transcriptions")
        form = parse_form(self.headers, body)
        response_format = form.get("response_format", b"json")
        if response_format not in (b"json", b"verbose_json"):
            raise RequestError(HTTPStatus.BAD_REQUEST, "response_format must be json or verbose_json")
        if "file" not in form:
            raise RequestError(HTTPStatus.BAD_REQUEST, "the field `file` is missing")
        # Workers give the turns of live transcripts urgency 5, and background tasks 7 (RFC 9218, section 4.1).
        priority, services = re.split(r"[\s,;]+", self.headers.get("Priority", "")), self.server.services
        lane = services.background if "u=7" in priority else services.turns if "u=5" in priority else services.live
        job = Job(
            wav=form["file"],
            language=form.get("language", b"")[:16].decode(errors="replace"),
            prompt=form.get("prompt", b"")[:PROMPT_BYTES_MAX].decode(errors="ignore"),
            is_background=lane is not services.live,
        )
        transcript = lane.run(job, self._is_abandoned)
        return transcript if response_format == b"verbose_json" else {"text": transcript["text"]}

    def _read_body(self) -> bytes:
        length = self.headers.get("Content-Length", "")
        if not re.fullmatch(r"[0-9]{1,18}", length):
            raise RequestError(HTTPStatus.LENGTH_REQUIRED, "the request needs a Content-Length header")
        if int(length) > BODY_BYTES_MAX:
            raise RequestError(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, f"the request exceeds {BODY_BYTES_MAX} bytes")
        return self.rfile.read(int(length))

    def _is_abandoned(self) -> bool:
        is_readable = bool(select.select([self.connection], [], [], 0)[0])
        return is_readable and not self.connection.recv(1, socket.MSG_PEEK)

    def _respond(self, status: HTTPStatus, content: dict[str, Any] | bytes) -> None:
        body = content if isinstance(content, bytes) else json.dumps(content).encode()
        self.send_response(status)
        self.send_header("Content-Type", "audio/wav" if isinstance(content, bytes) else "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")
        if status == HTTPStatus.TOO_MANY_REQUESTS:
            self.send_header("Retry-After", str(RETRY_AFTER_SECONDS))
        self.end_headers()
        self.wfile.write(body)
