"""Synthesises each phrase of each language, such as en.txt, into a WAV file, such as FOLDER/en/goodbye.wav.

The built-in prompts are generated once and committed, because a new cluster has no TTS engine. README.md lists what to
install, and the program that packs these files into one.
"""

import pathlib
import re
import subprocess
import sys
import wave

HERE = pathlib.Path(__file__).parent
PIPER_REPOSITORY = "rhasspy/piper-voices"
PIPER_VOICE = "en/en_GB/cori/high/en_GB-cori-high.onnx"
LETTERS = {"a.m.": "A M", "p.m.": "P M"}


def phrases(language):
    """Return the name and text of each phrase."""
    lines = (HERE / f"{language}.txt").read_text(encoding="utf-8").splitlines()
    return [line.split(": ", 1) for line in lines if line and not line.startswith("#")]


def piper():
    from huggingface_hub import hf_hub_download
    from piper import PiperVoice, SynthesisConfig

    hf_hub_download(PIPER_REPOSITORY, f"{PIPER_VOICE}.json")
    voice = PiperVoice.load(hf_hub_download(PIPER_REPOSITORY, PIPER_VOICE))
    # Low noise makes a phrase sound the same on each run and keeps short words clear.
    config = SynthesisConfig(noise_scale=0.3, noise_w_scale=0.3, length_scale=1.05)

    def synthesise(words, path):
        # The voice adds artefacts after a single word with a full stop, but not after a comma.
        if len(words.split()) < 3:
            words = LETTERS.get(words, words.rstrip(".")) + ","
        with wave.open(str(path), "wb") as file:
            voice.synthesize_wav(words, file, syn_config=config)

    return synthesise


def pico(locale, speed):
    def synthesise(words, path):
        # Pico pauses inside "trente et un". This spelling sounds the same without the pause.
        words = re.sub(r"e et (un|onze)", r"é \1", words)
        # On its own, the Spanish conjunction would be read as the name of the letter.
        words = "i" if words == "y" else words
        slowly = f'<speed level="{speed}">{words}</speed>'
        subprocess.run(["pico2wave", "-l", locale, "-w", path, "--", slowly], check=True)

    return synthesise


def festival(voice):
    def synthesise(words, path):
        subprocess.run(["text2wave", "-eval", f"({voice})", "-o", path], input=words.encode(), check=True)

    return synthesise


VOICES = {
    "en": piper,
    "de": lambda: pico("de-DE", 90),
    "es": lambda: pico("es-ES", 80),
    "fr": lambda: pico("fr-FR", 80),
    "ru": lambda: festival("voice_msu_ru_nsh_clunits"),
}


def main():
    folder = pathlib.Path(sys.argv[1])
    for language in sys.argv[2:] or VOICES:
        synthesise = VOICES[language]()
        (folder / language).mkdir(parents=True, exist_ok=True)
        for name, words in phrases(language):
            path = folder / language / f"{name}.wav"
            # To regenerate a phrase, delete its file and run this script again.
            if not path.exists():
                synthesise(words, path)


if __name__ == "__main__":
    main()
