"""Runs Whisper in child processes."""

import functools
import io
import os
import sys
from concurrent.futures import BrokenExecutor
from http import HTTPStatus
from pathlib import Path
from typing import Any

import av
import numpy as np
from child_processes import create_pool
from faster_whisper.transcribe import Segment
from faster_whisper.vad import VadOptions, get_speech_timestamps, get_vad_model
from lanes import Job, RequestError, Transcript
from short_window import SAMPLE_RATE_HZ, ShortWindowModel

LIVE_SECONDS_MAX = 60
BACKGROUND_SECONDS_MAX = 600
# The threshold is below Silero's default of 0.5, and there is no minimum duration, so that "yes" and "no" pass.
VAD_OPTIONS = VadOptions(threshold=0.35, min_speech_duration_ms=0, min_silence_duration_ms=1000, speech_pad_ms=400)
VAD_WINDOW_SAMPLES = 512
# Silero rates one in five short words on the telephone between this value and its threshold, and as many noises.
FAINT_SPEECH_PROBABILITY_MIN = 0.1
# Such audio is speech if Whisper is this sure of its text. It is less sure of the text that it invents for a noise.
FAINT_SPEECH_LOG_PROBABILITY_MIN = -0.55
# Whisper understands quiet callers better at this peak amplitude, for which the encoded padding is computed too.
LIVE_PEAK = 0.5
# Whisper can repeat a phrase until its context is full, which takes seconds. Nobody speaks faster than this.
TOKENS_PER_SECOND_MAX = 12
# Whisper's context has 448 tokens, and the prompt may take half of them.
NEW_TOKENS_MAX = 220


class Transcriber:
    """Child processes that each hold a copy of the model."""

    def __init__(self, model: Path, processes: int, threads: int, niceness: int) -> None:
        """Creates the pool. Its processes start on first use."""
        self._model = (model, threads)
        self._processes = processes
        self._executor = create_pool(processes, niceness)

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


@functools.cache
def _load(model: Path, threads: int) -> ShortWindowModel:
    return ShortWindowModel(str(model), device="cpu", compute_type="int8", cpu_threads=threads)


def _warm_up(model: Path, threads: int) -> None:
    silence = np.zeros(SAMPLE_RATE_HZ, np.float32)
    _speech_probability(silence)
    _load(model, threads).transcribe_short(silence, language="en", beam_size=1, temperature=0, max_new_tokens=1)


def _transcribe(model: Path, threads: int, job: Job) -> Transcript:
    whisper = _load(model, threads)
    if job.language and job.language not in whisper.supported_languages:
        raise RequestError(HTTPStatus.BAD_REQUEST, f"the model does not know the language {job.language!r}")
    audio = _decode(job.wav, BACKGROUND_SECONDS_MAX if job.is_background else LIVE_SECONDS_MAX)
    seconds = len(audio) / SAMPLE_RATE_HZ
    options = {
        "language": job.language or None,
        "initial_prompt": job.prompt or None,
        "temperature": 0,
        "condition_on_previous_text": False,
        "max_new_tokens": min(NEW_TOKENS_MAX, 16 + int(seconds * TOKENS_PER_SECOND_MAX)),
    }
    # Whisper invents phrases for silence and noise, so both functions ask Silero first.
    transcribe = _transcribe_recording if job.is_background else _transcribe_answer
    segments, language = (transcribe(whisper, audio, options) if audio.any() else None) or ([], job.language)
    fields = ("id", "start", "text", "avg_logprob", "compression_ratio", "no_speech_prob")
    return {
        "task": "transcribe",
        "language": language,
        "duration": seconds,
        "text": "".join(segment.text for segment in segments).strip(),
        "segments": [{name: getattr(it, name) for name in fields} | {"end": min(it.end, seconds)} for it in segments],
    }


def _transcribe_recording(
    whisper: ShortWindowModel, audio: np.ndarray, options: dict[str, Any]
) -> tuple[list[Segment], str] | None:
    """Returns the segments and the language of a recorded call, or None if nobody speaks."""
    if not get_speech_timestamps(audio, VAD_OPTIONS):
        return None
    return whisper.transcribe_all(audio, beam_size=1, vad_filter=True, vad_parameters=VAD_OPTIONS, **options)


def _transcribe_answer(
    whisper: ShortWindowModel, audio: np.ndarray, options: dict[str, Any]
) -> tuple[list[Segment], str] | None:
    """Returns the segments and the language of a caller's answer, or None if it is no speech."""
    probability = _speech_probability(audio)
    if probability < FAINT_SPEECH_PROBABILITY_MIN:
        return None
    segments, language = whisper.transcribe_short(
        audio * (LIVE_PEAK / np.abs(audio).max()),
        # Beam search adds little time for so few words. A bonus for length would make it go on with the prompt's words.
        beam_size=5,
        length_penalty=0,
        # An answer is one segment, and its ends are already trimmed.
        without_timestamps=True,
        # Whisper's own test for silence drops some one-word answers.
        no_speech_threshold=None,
        **options,
    )
    is_sure = all(segment.avg_logprob >= FAINT_SPEECH_LOG_PROBABILITY_MIN for segment in segments)
    return (segments, language) if is_sure or probability >= VAD_OPTIONS.threshold else None


def _speech_probability(audio: np.ndarray) -> float:
    """Returns Silero's highest probability of speech in any part of the audio."""
    return float(get_vad_model()(np.pad(audio, (0, -len(audio) % VAD_WINDOW_SAMPLES))).max())


def _decode(wav: bytes, seconds_max: int) -> np.ndarray:
    """Returns the audio as mono samples at 16 kHz."""
    resampler = av.AudioResampler(format="s16", layout="mono", rate=SAMPLE_RATE_HZ)
    frames, seconds = [], 0.0
    try:
        # The format is fixed, because FFmpeg would also accept a playlist and open the files that it names.
        with av.open(io.BytesIO(wav), mode="r", format="wav") as container:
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
