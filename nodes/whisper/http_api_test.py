"""Tests the HTTP interface and the lanes without Whisper, so that they need no packages."""

import functools
import json
import queue
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor, as_completed
from http import HTTPStatus
from http.client import HTTPConnection, HTTPResponse
from typing import Any

from http_api import BODY_BYTES_MAX, SHORT_SPEECH_CHARS_MAX, SPEECH_CHARS_MAX, EngineServer, Services
from lanes import Job, Lane, SpeechJob, Transcript

TIMEOUT_SECONDS = 30


class HttpApiTest(unittest.TestCase):
    """Runs a server whose background jobs block until the test releases them."""

    def setUp(self) -> None:
        """Starts the server."""
        self.started: queue.Queue[Job] = queue.Queue()
        self.release = threading.Event()
        live, turns, background = (Lane(self._transcribe, 1, 1, TIMEOUT_SECONDS) for _ in range(3))
        short, long = (Lane(functools.partial(self._speak, lane), 1, 1, TIMEOUT_SECONDS) for lane in ("short", "long"))
        services = Services(live, turns, background, short, long, lambda texts: [[len(it)] for it in texts], ["en"])
        self.server = EngineServer(("127.0.0.1", 0), services)
        threading.Thread(target=self.server.serve_forever, args=(0.01,)).start()
        for clean_up in (self.server.server_close, self.server.shutdown, self.release.set):
            self.addCleanup(clean_up)

    def test_form_fields_reach_the_engine(self) -> None:
        """Binary audio survives, and the format selects the response's fields."""
        fields = {"file": b"\r\n\xff\r\n", "language": b"de", "prompt": "Büro".encode()}
        self.assertEqual(self._post(fields), (200, {"text": "hello"}))
        self.assertEqual(self.started.get(), Job(b"\r\n\xff\r\n", "de", "Büro", is_background=False))
        self.assertIn("segments", self._post(fields | {"response_format": b"verbose_json"})[1])

    def test_bad_requests_are_refused(self) -> None:
        """None of them reaches the engine."""
        self.assertEqual(self._post({"language": b"en"})[0], 400)
        self.assertEqual(self._post({"file": b"", "response_format": b"srt"})[0], 400)
        self.assertEqual(self._post({"file": b""} | {f"f{n}": b"" for n in range(40)})[0], 400)
        self.assertEqual(self._post({"file": b""}, {"Content-Type": "audio/wav"})[0], 415)
        self.assertEqual(self._post(None, {"Content-Length": str(BODY_BYTES_MAX + 1)})[0], 413)
        self.assertTrue(self.started.empty())

    def test_full_background_lane_does_not_delay_live_requests(self) -> None:
        """Of three background requests one runs, one waits and one is refused."""
        with ThreadPoolExecutor(3) as clients:
            backlog = [clients.submit(self._post, {"file": b""}, {"Priority": "u=7, i"}) for _ in range(3)]
            self.assertEqual(next(as_completed(backlog, TIMEOUT_SECONDS)).result()[0], 429)
            self.assertEqual(self._post({"file": b""})[0], 200)
            self.release.set()
            self.assertEqual(sorted(request.result()[0] for request in backlog), [200, 200, 429])

    def test_embeddings_need_a_few_strings(self) -> None:
        """Each text gets a vector, and anything else is refused."""
        for request, status in [(["a", "bc"], 200), ("bc", 200), ([], 400), ([1], 400), (["a"] * 65, 400), (None, 400)]:
            response = self._post_json("/v1/embeddings", {"input": request})
            self.assertEqual(response.status, status, request)
            if response.status == HTTPStatus.OK:
                body = json.load(response)
                self.assertEqual((body["data"][-1]["embedding"], body["languages"]), ([2], ["en"]))

    def test_length_of_a_text_selects_its_lane(self) -> None:
        """A caller's name does not wait behind a long prompt."""
        long = "a" * (SHORT_SPEECH_CHARS_MAX + 1)
        for text, expected in [("J\u00fcrgen\0Ott", "short de J\u00fcrgen Ott"), (long, f"long de {long}")]:
            response = self._post_json("/v1/audio/speech", {"model": "tts-1", "input": text, "voice": "de"})
            self.assertEqual((response.getheader("Content-Type"), response.read().decode()), ("audio/wav", expected))

    def test_bad_requests_for_speech_are_refused(self) -> None:
        """Each differs from a good request in one field."""
        good = {"input": "Hello", "voice": "en", "response_format": "wav"}
        self.assertEqual(self._post_json("/v1/audio/speech", good).status, 200)
        inputs: list[dict[str, Any]] = [{"input": it} for it in ("", "?!", 1, "a" * (SPEECH_CHARS_MAX + 1))]
        for change in [*inputs, {"voice": None}, {"response_format": "mp3"}]:
            self.assertEqual(self._post_json("/v1/audio/speech", good | change).status, 400, change)
        self.assertEqual(self._post_json("/v1/audio/speech", []).status, 400)

    def test_abandoned_job_is_skipped(self) -> None:
        """The engine spends no time on a client that has disconnected."""
        with self.assertRaises(ConnectionError):
            self.server.services.live.run(Job(b"", "", "", is_background=False), is_abandoned=lambda: True)
        self.assertTrue(self.started.empty())

    def _transcribe(self, job: Job) -> Transcript:
        self.started.put(job)
        if job.is_background:
            self.release.wait(TIMEOUT_SECONDS)
        return {"text": "hello", "segments": []}

    def _speak(self, lane: str, job: SpeechJob) -> bytes:
        return f"{lane} {job.voice} {job.text}".encode()

    def _post_json(self, path: str, request: Any) -> HTTPResponse:
        connection = HTTPConnection("127.0.0.1", self.server.server_address[1], timeout=TIMEOUT_SECONDS)
        self.addCleanup(connection.close)
        connection.request("POST", path, json.dumps(request))
        response = connection.getresponse()
        self.addCleanup(response.close)
        return response

    def _post(self, fields: dict[str, bytes] | None, headers: dict[str, str] | None = None) -> tuple[int, Any]:
        part = b'--edge\r\nContent-Disposition: form-data; name="%s"\r\n\r\n%s\r\n'
        body = fields and b"".join(part % (name.encode(), value) for name, value in fields.items()) + b"--edge--\r\n"
        connection = HTTPConnection("127.0.0.1", self.server.server_address[1], timeout=TIMEOUT_SECONDS)
        self.addCleanup(connection.close)
        headers = {"Content-Type": "multipart/form-data; boundary=edge"} | (headers or {})
        connection.request("POST", "/v1/audio/transcriptions", body or None, headers)
        response = connection.getresponse()
        return response.status, json.load(response)


if __name__ == "__main__":
    unittest.main()
