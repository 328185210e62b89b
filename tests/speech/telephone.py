"""Gives a recording the properties of a G.711 telephone call."""

import io
import wave

import numpy as np
import soxr

RATE_HZ = 8000
BAND_HZ = (300, 3400)
# The silence before and after the speech.
PADDING_SAMPLES = RATE_HZ * 3 // 10
# The constants of G.711 µ-law, for 16-bit samples.
MU_LAW_BIAS = 132
MU_LAW_CLIP = 32635


def to_telephone_band(audio: np.ndarray, rate_hz: int) -> np.ndarray:
    """Resamples the audio to 8 kHz, pads it with silence, and limits it to the telephone band."""
    audio = np.pad(soxr.resample(audio.astype(np.float32), rate_hz, RATE_HZ), PADDING_SAMPLES)
    # The difference of two windowed-sinc low-pass filters is a band-pass filter.
    taps = np.arange(-100, 101)
    low, high = (2 * hz / RATE_HZ * np.sinc(2 * hz / RATE_HZ * taps) for hz in BAND_HZ)
    return np.convolve(audio, (high - low) * np.hamming(len(taps)), mode="same")


def through_mu_law(samples: np.ndarray) -> np.ndarray:
    """Returns 16-bit samples as they are after G.711 µ-law encoding and decoding."""
    magnitudes = np.minimum(np.abs(samples), MU_LAW_CLIP) + MU_LAW_BIAS
    # Each power of two is divided into 16 steps, and a sample is decoded as the middle of its step.
    steps = 2 ** (np.floor(np.log2(magnitudes)) - 4)
    decoded: np.ndarray = np.sign(samples) * ((magnitudes // steps + 0.5) * steps - MU_LAW_BIAS)
    return decoded


def read_wav(wav: bytes) -> tuple[np.ndarray, int]:
    """Returns the samples of a 16-bit WAV file's first channel, and their rate."""
    with wave.open(io.BytesIO(wav)) as file:
        if file.getsampwidth() != 2:
            raise wave.Error("the samples must have 16 bits")
        samples = np.frombuffer(file.readframes(file.getnframes()), "<i2")
        return samples[:: file.getnchannels()], file.getframerate()


def encode_wav(samples: np.ndarray) -> bytes:
    """Returns a 16-bit WAV file at 8 kHz."""
    wav = io.BytesIO()
    with wave.open(wav, "wb") as file:
        file.setparams((1, 2, RATE_HZ, 0, "NONE", ""))
        file.writeframes(samples.astype("<i2").tobytes())
    return wav.getvalue()
