"""Finds and downloads the Piper voices for text-to-speech."""

import contextlib
import json
import re
import shutil
import sys
from dataclasses import dataclass
from pathlib import Path

REPOSITORY = "rhasspy/piper-voices"
# Voices for the languages of the built-in prompts. The Piper project lists each as trained only on recordings that
# allow commercial use. Cori also speaks the built-in English prompts, and LJSpeech is her fallback. A voice of high
# quality takes several times as long, which is too slow for reading an answer back.
DEFAULT_VOICES = (
    "en_GB-cori-medium,en_US-ljspeech-medium,de_DE-thorsten-medium,"
    "es_ES-davefx-medium,fr_FR-siwis-medium,ru_RU-denis-medium"
)
# The file in which a voice names its training data and their licence.
MODEL_CARD = "MODEL_CARD"
VOICE_NAME = re.compile(r"((?P<language>[a-z]+)_[A-Z]+)-(\w+)-(\w+)")


class VoiceError(Exception):
    """The voice cannot be downloaded or read."""


@dataclass(frozen=True)
class Voice:
    """A Piper model, whose configuration is in a file with the further suffix `.json`."""

    language: str
    model: Path

    def export(self, folder: Path) -> None:
        """Copies the voice to a subfolder, in which `find_voices` finds it."""
        target = folder / self.model.stem
        target.mkdir(parents=True, exist_ok=True)
        for source in (self.model, Path(f"{self.model}.json"), self.model.with_name(MODEL_CARD)):
            if source.is_file():
                shutil.copyfile(source, target / source.name)


def find_voices(sources: str, cache: Path) -> dict[str, Voice]:
    """Returns the first usable voice for each language. A voice that is not usable only causes a warning.

    `sources` is a comma-separated list of the names of Piper voices, ONNX files, and folders with such files.
    """
    voices: dict[str, Voice] = {}
    for source in filter(None, map(str.strip, sources.split(","))):
        # A fallback is downloaded only if it is needed.
        if (name := VOICE_NAME.fullmatch(source)) and name["language"] in voices:
            continue
        for model in sorted(Path(source).rglob("*.onnx")) if Path(source).is_dir() else [Path(source)]:
            try:
                voice = _read(model if model.suffix == ".onnx" else _download(source, cache))
                voices.setdefault(voice.language, voice)
            except VoiceError as error:
                print(f"warning: continuing without the voice {model}: {error}", file=sys.stderr)
    return voices


def _read(model: Path) -> Voice:
    if not model.is_file():
        raise VoiceError("the file does not exist")
    try:
        config = json.loads(Path(f"{model}.json").read_bytes())
        # A voice that somebody has trained for themselves names only its eSpeak voice, such as `en-us`.
        language = config.get("language", {}).get("family") or config["espeak"]["voice"].partition("-")[0]
    except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
        raise VoiceError(f"{model.name}.json is not the configuration of a Piper voice ({error!r})") from error
    return Voice(language, model)


def _download(name: str, cache: Path) -> Path:
    """Returns the model of a named voice. A voice that is in the cache needs no network."""
    parts = VOICE_NAME.fullmatch(name)
    if not parts:
        raise VoiceError("it is neither a folder, an ONNX file nor a name such as en_GB-cori-medium")
    locale, language, speaker, quality = parts.groups()
    folder = f"{language}/{locale}/{speaker}/{quality}"
    model = cache / folder / f"{name}.onnx"
    if model.is_file():
        return model

    # The tests of this module run without the engine's packages.
    from huggingface_hub import hf_hub_download

    # The Hub's own cache would lose sight of a voice when a later one comes from a newer revision of the repository.
    try:
        for file in (f"{name}.onnx.json", model.name):
            hf_hub_download(REPOSITORY, f"{folder}/{file}", local_dir=cache)
    except Exception as error:
        reason = str(error.__cause__ or error).partition("\n")[0]
        raise VoiceError(f"downloading it from {REPOSITORY} on the Hugging Face Hub failed: {reason}") from error
    # The voice works without its model card.
    with contextlib.suppress(Exception):
        hf_hub_download(REPOSITORY, f"{folder}/{MODEL_CARD}", local_dir=cache)
    return model
