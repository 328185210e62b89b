"""Speaks each sentence of utterances.txt in one of three Piper voices, as a telephone-band WAV file.

The files are cached in the folder that is the only argument. For each sentence, the output has a line with the expected
queue, the file and the text, separated by tabs.
"""

import functools
import hashlib
import pathlib
import sys
import wave

import numpy as np
import soxr
from huggingface_hub import hf_hub_download
from piper import PiperVoice

REPOSITORY = "rhasspy/piper-voices"
VOICES = [
    "en/en_US/ljspeech/medium/en_US-ljspeech-medium.onnx",
    "en/en_US/john/medium/en_US-john-medium.onnx",
    "en/en_GB/cori/high/en_GB-cori-high.onnx",
]
RATE_HZ = 8000
BAND_HZ = (300, 3400)
# Callers are loud or quiet. These are the peak amplitudes, from -6 to -18 dBFS.
PEAKS = [16000, 8000, 12000, 4000]
PADDING_SAMPLES = RATE_HZ * 3 // 10


@functools.cache
def load_voice(name: str) -> PiperVoice:
    """Downloads and loads a voice."""
    hf_hub_download(REPOSITORY, f"{name}.json")
    return PiperVoice.load(hf_hub_download(REPOSITORY, name))


def synthesise(text: str, voice: str, peak: int, path: pathlib.Path) -> None:
    """Writes the spoken text to a WAV file with this peak amplitude."""
    chunks = list(load_voice(voice).synthesize(text))
    audio = np.concatenate([chunk.audio_float_array for chunk in chunks])
    audio = np.pad(soxr.resample(audio, chunks[0].sample_rate, RATE_HZ), PADDING_SAMPLES)
    # A windowed-sinc filter limits the audio to the telephone band.
    taps = np.arange(-100, 101)
    low, high = (2 * hz / RATE_HZ * np.sinc(2 * hz / RATE_HZ * taps) for hz in BAND_HZ)
    audio = np.convolve(audio, (high - low) * np.hamming(len(taps)), mode="same")
    partial = path.with_suffix(".partial")
    with wave.open(str(partial), "wb") as file:
        file.setparams((1, 2, RATE_HZ, 0, "NONE", ""))
        file.writeframes((audio * peak / np.abs(audio).max()).astype("<i2").tobytes())
    partial.rename(path)


def main() -> None:
    """Synthesises the missing files and lists all of them."""
    folder = pathlib.Path(sys.argv[1])
    folder.mkdir(parents=True, exist_ok=True)
    lines = pathlib.Path(__file__).with_name("utterances.txt").read_text(encoding="utf-8").splitlines()
    for index, line in enumerate(line for line in lines if not line.startswith("#")):
        queue, text = line.split(": ", 1)
        voice, peak = VOICES[index % len(VOICES)], PEAKS[index % len(PEAKS)]
        path = folder / f"{hashlib.sha256(f'{voice} {peak} {text}'.encode()).hexdigest()[:16]}.wav"
        if not path.exists():
            synthesise(text, voice, peak, path)
        print(queue, path, text, sep="\t")


if __name__ == "__main__":
    main()
