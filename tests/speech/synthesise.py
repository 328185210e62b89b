"""Speaks each sentence of a file such as utterances.txt in one of three Piper voices, as a telephone-band WAV file.

The arguments are the folder in which the audio is cached, and the file, whose lines have the form `LABEL: TEXT`.
For each sentence, the output has a line with the label, the WAV file and the text, separated by tabs. A text of digits
is not spoken.
"""

import functools
import hashlib
import pathlib
import sys

import numpy as np
from huggingface_hub import hf_hub_download
from piper import PiperVoice
from telephone import encode_wav, to_telephone_band

REPOSITORY = "rhasspy/piper-voices"
VOICES = [
    "en/en_US/ljspeech/medium/en_US-ljspeech-medium.onnx",
    "en/en_US/john/medium/en_US-john-medium.onnx",
    "en/en_GB/cori/high/en_GB-cori-high.onnx",
]
# Callers are loud or quiet. These are the peak amplitudes, from -6 to -18 dBFS.
PEAKS = [16000, 8000, 12000, 4000]


@functools.cache
def load_voice(name: str) -> PiperVoice:
    """Downloads and loads a voice."""
    hf_hub_download(REPOSITORY, f"{name}.json")
    return PiperVoice.load(hf_hub_download(REPOSITORY, name))


def synthesise(text: str, voice: str, peak: int, path: pathlib.Path) -> None:
    """Writes the spoken text to a WAV file with this peak amplitude."""
    chunks = list(load_voice(voice).synthesize(text))
    audio = np.concatenate([chunk.audio_float_array for chunk in chunks])
    audio = to_telephone_band(audio, chunks[0].sample_rate)
    partial = path.with_suffix(".partial")
    partial.write_bytes(encode_wav(audio * peak / np.abs(audio).max()))
    partial.rename(path)


def main() -> None:
    """Synthesises the missing files and lists all of them."""
    folder = pathlib.Path(sys.argv[1])
    folder.mkdir(parents=True, exist_ok=True)
    lines = (pathlib.Path(__file__).parent / sys.argv[2]).read_text(encoding="utf-8").splitlines()
    for index, line in enumerate(line for line in lines if line and not line.startswith("#")):
        label, text = line.split(": ", 1)
        voice, peak = VOICES[index % len(VOICES)], PEAKS[index % len(PEAKS)]
        path = folder / f"{hashlib.sha256(f'{voice} {peak} {text}'.encode()).hexdigest()[:16]}.wav"
        if not path.exists() and not text.replace(" ", "").isdigit():
            synthesise(text, voice, peak, path)
        print(label, path, text, sep="\t")


if __name__ == "__main__":
    main()
