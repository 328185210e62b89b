"""Recorded voices from Debian's packages, and the score of what is heard of them."""

import wave
from dataclasses import dataclass
from typing import TypeAlias

import numpy as np
from numpy.typing import NDArray
from pesq import pesq
from scipy.signal import correlate, resample_poly

Audio: TypeAlias = NDArray[np.int16]

RATE = 8_000
SPEECH_SECONDS = 10
# The silence before and after the speech lets buffers fill and drain.
MARGIN_SECONDS = 1

# Two women and a man from Asterisk's prompts, and Codec 2's wideband sample, which has several speakers.
FILES = [
    "/usr/share/asterisk/sounds/en_US_f_Allison/demo-congrats.wav",
    "/usr/share/asterisk/sounds/fr_CA_f_June/demo-congrats.wav",
    "/usr/share/asterisk/sounds/it_IT_m_Carlo/demo-congrats.wav",
    "/usr/share/codec2/raw/speech_orig_16k.wav",
]


@dataclass(frozen=True)
class Voice:
    """Speech between two margins of silence."""

    samples: Audio
    rate: int

    def at(self, rate: int) -> Audio:
        """Return the samples at another rate."""
        resampled = resample_poly(self.samples.astype(float), rate, self.rate)
        return np.asarray(np.clip(resampled, -32_768, 32_767), np.int16)


def read_wav(path: str) -> Voice:
    """Return the first channel of a 16-bit file."""
    with wave.open(path) as file:
        samples = np.frombuffer(file.readframes(file.getnframes()), np.int16)
        return Voice(samples[:: file.getnchannels()], file.getframerate())


def load_voices() -> list[Voice]:
    """Return all voices, with the same length."""
    return [
        Voice(np.pad(whole.samples[: SPEECH_SECONDS * whole.rate], MARGIN_SECONDS * whole.rate), whole.rate)
        for whole in map(read_wav, FILES)
    ]


def lag(voice: Voice, heard: Audio) -> int:
    """Return the number of samples in `heard` before the voice's first one."""
    spoken = voice.at(RATE).astype(float)
    return int(np.abs(correlate(heard.astype(float), spoken, method="fft")).argmax()) - (len(spoken) - 1)


def score(voice: Voice, heard: Audio) -> float:
    """Return the narrowband PESQ, from about 1 to 4.55."""
    spoken, start = voice.at(RATE), max(lag(voice, heard), 0)
    return float(pesq(RATE, spoken, heard[start : start + len(spoken)], "nb"))
