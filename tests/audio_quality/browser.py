"""Prints PESQ in both directions between a G.711 caller and an agent in Chromium, whose network is poor."""

import argparse
import subprocess
import wave
from pathlib import Path
from statistics import mean

import numpy as np
from phone_codecs import PCMU, encode
from phones import Phone, talk
from servers import Cordboard
from voices import RATE, Audio, Voice, load_voices, score

SCRIPT = Path(__file__).parent.parent / "browser" / "audio-quality.mjs"
BROWSER_RATE = 16_000
# The phone changes its codec within this time, which is not scored.
WARM_UP_SECONDS = 24
# The loss in each direction, the largest delay in milliseconds, and the gateway's `--webrtc-opus`.
CASES = [(0.0, 0, "auto"), (0.06, 40, "never"), (0.06, 40, "auto")]


def converse(cluster: Cordboard, voices: list[Voice], loss: float, jitter_ms: int) -> tuple[Audio, Audio, str]:
    """Let both parties speak all voices, and return what the caller and the agent heard, and her codec."""
    microphone, heard = cluster.folder / "microphone.wav", cluster.folder / "heard.pcm"
    speech = np.concatenate([voice.at(BROWSER_RATE) for voice in voices])
    with wave.open(str(microphone), "wb") as file:
        file.setparams((1, 2, BROWSER_RATE, 0, "NONE", ""))
        file.writeframes(speech.tobytes())

    # The microphone's file repeats. One more voice's time ensures that each is heard whole.
    length = WARM_UP_SECONDS * BROWSER_RATE + len(speech) + len(speech) // len(voices)
    caller = Phone(PCMU, encode(PCMU, Voice(np.resize(speech, length), BROWSER_RATE)))
    command = ["node", str(SCRIPT), cluster.desk(), str(microphone), str(heard), str(loss), str(jitter_ms)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as agent:
        assert agent.stdin and agent.stdout
        assert "call" in agent.stdout.readline()
        print(file=agent.stdin, flush=True)
        cluster.dial(1, caller)
        cluster.await_answer(1, caller)
        assert "talk" in agent.stdout.readline()
        talk([caller], 1)
        codec = agent.communicate("\n")[0].strip()

    played = Voice(np.fromfile(heard, np.int16), BROWSER_RATE).at(RATE)
    return caller.heard()[0][WARM_UP_SECONDS * RATE :], played[WARM_UP_SECONDS * RATE :], codec


def main() -> None:
    """Print a Markdown table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=Path, help="the folder with cordboard and cordctl")
    binaries, voices = parser.parse_args().binaries, load_voices()

    print("| Chromium's network | `--webrtc-opus` | Codec | The caller hears | The agent hears |")
    print("|---" * 5 + "|")
    for loss, jitter_ms, policy in CASES:
        with Cordboard.start(binaries, 0, False, [f"--gateway-flag=--webrtc-opus={policy}"]) as cluster:
            *heard, codec = converse(cluster, voices, loss, jitter_ms)
        scores = " | ".join(f"{mean(score(voice, audio) for voice in voices):.2f}" for audio in heard)
        network = f"{loss:.0%} loss, jitter of 0 to {jitter_ms} ms" if loss else "Clean"
        print(f"| {network} | {policy} | {codec} | {scores} |", flush=True)


if __name__ == "__main__":
    main()
