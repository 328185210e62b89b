"""Runs Whisper in child processes.

A lane has processes instead of threads, so that a background job at low CPU priority never holds Python's global
interpreter lock while a live job needs it.
"""

import functools
import io
import multiprocessing
import os
import signal
import sys
import threading
from concurrent.futures import BrokenExecutor, ProcessPoolExecutor
from http import HTTPStatus
from pathlib import Path

import av
import numpy as np
from faster_whisper import WhisperModel
from faster_whisper.vad import VadOptions, get_speech_timestamps
from lanes import Job, RequestError, Transcript

SAMPLE_RATE_HZ = 16_000
LIVE_SECONDS_MAX = 60
BACKGROUND_SECONDS_MAX = 600
# The threshold is below Silero's default of 0.5, and there is no minimum duration, so that "yes" and "no" pass.
VAD_OPTIONS = VadOptions(threshold=0.35, min_speech_duration_ms=0, min_silence_duration_ms=1000, speech_pad_ms=400)
# Whisper can repeat a phrase until its context is full, which takes seconds. Nobody speaks faster than this.
TOKENS_PER_SECOND_MAX = 12
# Whisper's context has 448 tokens, and the prompt may take half of them.
NEW_TOKENS_MAX = 220


class ProcessPool:
    """Child processes that each hold a copy of the model."""

    def __init__(self, model: Path, processes: int, threads: int, niceness: int) -> None:
        """Creates the pool. Its processes start on first use."""
        self._model = (model, threads)
        self._processes = processes
        self._executor = ProcessPoolExecutor(
            processes, multiprocessing.get_context("spawn"), initializer=_start_process, initargs=(niceness,)
        )

    def warm_up(self) -> None:
        """Loads the models, so that the first caller does not wait for that."""
        for started in [self._executor.submit(_warm_up, *self._model) for _ in range(self._processes)]:
            started.result()

    def transcribe(self, job: Job) -> Transcript:
        """Returns the transcript in the format `verbose_json`."""
        try:
            return self._executor.submit(_transcribe, *self._model, job).result()
        except BrokenExecutor:
            print("a Whisper process has died, perhaps for lack of memory; exiting", file=sys.stderr, flush=True)
            os._exit(1)


def _start_process(niceness: int) -> None:
    os.nice(niceness)
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    threading.Thread(target=_exit_with_parent, daemon=True).start()


def _exit_with_parent() -> None:
    if parent := multiprocessing.parent_process():
        parent.join()
        os._exit(0)


@functools.cache
def _load(model: Path, threads: int) -> WhisperModel:
    return WhisperModel(str(model), device="cpu", compute_type="int8", cpu_threads=threads)


def _warm_up(model: Path, threads: int) -> None:
    silence = np.zeros(SAMPLE_RATE_HZ, np.float32)
    get_speech_timestamps(silence, VAD_OPTIONS)
    list(_load(model, threads).transcribe(silence, language="en", beam_size=1, temperature=0, max_new_tokens=1)[0])


def _transcribe(model: Path, threads: int, job: Job) -> Transcript:
    whisper = _load(model, threads)
    if job.language and job.language not in whisper.supported_languages:
        raise RequestError(HTTPStatus.BAD_REQUEST, f"the model does not know the language {job.language!r}")
    audio = _decode(job.wav, BACKGROUND_SECONDS_MAX if job.is_background else LIVE_SECONDS_MAX)
    seconds = len(audio) / SAMPLE_RATE_HZ
    language, segments = job.language, []
    # Whisper invents phrases for silence and noise, so it gets only audio in which Silero finds speech.
    if len(audio) and get_speech_timestamps(audio, VAD_OPTIONS):
        found, info = whisper.transcribe(
            audio,
            language=job.language or None,
            initial_prompt=job.prompt or None,
            beam_size=1,
            temperature=0,
            condition_on_previous_text=False,
            # A live utterance is one segment, and its ends are already trimmed.
            without_timestamps=not job.is_background,
            # Whisper's own test for silence drops some one-word answers.
            no_speech_threshold=0.6 if job.is_background else None,
            vad_filter=job.is_background,
            vad_parameters=VAD_OPTIONS,
            max_new_tokens=min(NEW_TOKENS_MAX, 16 + int(seconds * TOKENS_PER_SECOND_MAX)),
        )
        language, segments = info.language, list(found)
    fields = ("id", "start", "end", "text", "avg_logprob", "compression_ratio", "no_speech_prob")
    return {
        "task": "transcribe",
        "language": language,
        "duration": seconds,
        "text": "".join(segment.text for segment in segments).strip(),
        "segments": [{name: getattr(segment, name) for name in fields} for segment in segments],
    }


def _decode(wav: bytes, seconds_max: int) -> np.ndarray:
    """Returns the audio as mono samples at 16 kHz."""
    resampler = av.AudioResampler(format="s16", layout="mono", rate=SAMPLE_RATE_HZ)
    frames, seconds = [], 0.0
    try:
        # The format is fixed, because FFmpeg would also accept a playlist and open the files that it names.
        with av.open(io.BytesIO(wav), mode="r", format="wav", metadata_errors="ignore") as container:
            for frame in container.decode(audio=0):
                seconds += frame.samples / frame.sample_rate
                if seconds > seconds_max + 1:
                    message = (
                        f"the audio is too long; the limit is {LIVE_SECONDS_MAX} s, "
                        f"or {BACKGROUND_SECONDS_MAX} s with the header `Priority: u=7`"
                    )
                    raise RequestError(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, message)
                frames += resampler.resample(frame)
            frames += resampler.resample(None)
    except (av.FFmpegError, ValueError, IndexError):
        raise RequestError(HTTPStatus.UNSUPPORTED_MEDIA_TYPE, "the file is not a valid WAV file") from None
    samples = np.concatenate([np.zeros(0, np.int16), *(frame.to_ndarray()[0] for frame in frames)])
    return samples.astype(np.float32) / 32768
