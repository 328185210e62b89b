"""Lets Whisper encode only the first seconds of its 30-second window.

The encoder takes nine tenths of the time for a short answer, almost all of it for padding. Encoding less is faster, but
the decoder then repeats the answer, because it has learnt to stop when it attends to the padding. So the encoding of
the padding is computed once, and appended to that of each answer (ADR 0138).
"""

import functools
import math
from typing import Any

import ctranslate2
import numpy as np
from faster_whisper import WhisperModel
from faster_whisper.transcribe import Segment

SAMPLE_RATE_HZ = 16_000
FRAMES_PER_SECOND = 100
WINDOW_SECONDS_MAX = 30
# A window of five seconds takes a third less time, but causes more word errors.
WINDOW_SECONDS_MIN = 10
# The least silence that is encoded together with the audio before it.
SILENCE_SECONDS_MIN = 2
# The value of the log-Mel features for silence after speech at a normal level.
SILENCE_FEATURE = -0.7
# Text that compresses better than this is a repetition. Whisper's own decoding uses the same value.
COMPRESSION_RATIO_MAX = 2.4


class ShortWindowModel(WhisperModel):  # type: ignore[misc]
    """A Whisper model with a fast method for short audio. Only one thread may use it."""

    _window_seconds = WINDOW_SECONDS_MAX

    def transcribe_short(self, audio: np.ndarray, **options: Any) -> tuple[list[Segment], str]:
        """Returns the segments and the language. If the text repeats itself, the whole window is encoded after all."""
        seconds = max(WINDOW_SECONDS_MIN, math.ceil(len(audio) / SAMPLE_RATE_HZ) + SILENCE_SECONDS_MIN)
        if seconds < WINDOW_SECONDS_MAX:
            self._window_seconds = seconds
            try:
                padded = np.pad(audio, (0, seconds * SAMPLE_RATE_HZ - len(audio)))
                segments, language = self.transcribe_all(padded, **options)
            finally:
                self._window_seconds = WINDOW_SECONDS_MAX
            if all(segment.compression_ratio <= COMPRESSION_RATIO_MAX for segment in segments):
                return segments, language
        return self.transcribe_all(audio, **options)

    def transcribe_all(self, audio: np.ndarray, **options: Any) -> tuple[list[Segment], str]:
        """Returns the segments and the language, which `transcribe` computes only on demand."""
        segments, info = self.transcribe(audio, **options)
        return list(segments), info.language

    def encode(self, features: np.ndarray) -> ctranslate2.StorageView:
        """Encodes the features of 30 seconds. `transcribe` calls this method."""
        if self._window_seconds == WINDOW_SECONDS_MAX:
            return super().encode(features)
        start = np.asarray(super().encode(features[..., : self._window_seconds * FRAMES_PER_SECOND]))
        rest = self._encoded_silence[:, start.shape[1] :]
        return ctranslate2.StorageView.from_array(np.concatenate([start, rest], axis=1))

    @functools.cached_property
    def _encoded_silence(self) -> np.ndarray:
        shape = (self.model.n_mels, WINDOW_SECONDS_MAX * FRAMES_PER_SECOND)
        return np.array(super().encode(np.full(shape, SILENCE_FEATURE, np.float32)))
