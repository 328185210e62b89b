"""Runs Piper, the text-to-speech runtime, in a child process."""

import functools
import io
import json
import re
import textwrap
import wave
from concurrent.futures import BrokenExecutor
from http import HTTPStatus
from pathlib import Path

import onnxruntime
from child_processes import create_pool
from lanes import RequestError, SpeechJob
from piper import PiperConfig, PiperVoice
from voices import Voice

# The workers' default for --tts-voices asks for this voice of OpenAI's service, to speak English.
OPENAI_ENGLISH_VOICE = "alloy"
# The memory that Piper needs grows with the length of a sentence, so a longer one is split.
SENTENCE_CHARS_MAX = 300
SENTENCE_PAUSE_SECONDS = 0.2


class Synthesiser:
    """A child process that loads each voice on first use. Only one thread may use it at a time."""

    def __init__(self, voices: dict[str, Voice], threads: int, niceness: int) -> None:
        """Creates the synthesiser. Its process starts on first use."""
        self._voices = voices
        self._threads = threads
        self._niceness = niceness
        self._pool = create_pool(1, niceness)

    def synthesise(self, job: SpeechJob) -> bytes:
        """Returns the spoken text as a WAV file."""
        voice = self._voices.get("en" if job.voice == OPENAI_ENGLISH_VOICE else job.voice)
        if not voice:
            installed = ", ".join(sorted(self._voices)) or "none"
            message = f"the voice {job.voice!r} is not installed (installed: {installed}); see the engine's --voices"
            raise RequestError(HTTPStatus.BAD_REQUEST, message)
        try:
            return self._pool.submit(_synthesise, voice.model, self._threads, job.text).result()
        except BrokenExecutor:
            # Recognition goes on, and the next request gets a new process.
            self._pool = create_pool(1, self._niceness)
            message = "the text-to-speech process has died, perhaps for lack of memory"
            raise RequestError(HTTPStatus.INTERNAL_SERVER_ERROR, message) from None


@functools.cache
def _load(model: Path, threads: int) -> PiperVoice:
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = threads
    # An arena would keep the memory of the longest sentence for ever.
    options.enable_cpu_mem_arena = False
    try:
        config = PiperConfig.from_dict(json.loads(Path(f"{model}.json").read_bytes()))
        return PiperVoice(onnxruntime.InferenceSession(model, options), config)
    except Exception as error:
        raise RequestError(HTTPStatus.INTERNAL_SERVER_ERROR, f"cannot load the voice {model.name}: {error}") from None


def _synthesise(model: Path, threads: int, text: str) -> bytes:
    voice = _load(model, threads)
    # Piper would read the text after `[[` as phonemes.
    sentences = re.split(r"(?<=[.!?])\s+", re.sub(r"\[(?=\[)", "[ ", text))
    # Piper finds the ends of sentences itself, and knows that "Dr." is none. So short ones are joined again.
    parts = [""]
    for piece in (piece for sentence in sentences for piece in textwrap.wrap(sentence, SENTENCE_CHARS_MAX)):
        if len(parts[-1]) + len(piece) > SENTENCE_CHARS_MAX:
            parts.append("")
        parts[-1] += f"{piece} "

    rate_hz = voice.config.sample_rate
    pause = bytes(2 * int(SENTENCE_PAUSE_SECONDS * rate_hz))
    wav = io.BytesIO()
    with wave.open(wav, "wb") as file:
        file.setparams((1, 2, rate_hz, 0, "NONE", ""))
        file.writeframes(pause.join(chunk.audio_int16_bytes for part in parts for chunk in voice.synthesize(part)))
    return wav.getvalue()
