"""Prints PESQ and the added delay of each audio path, for several voices and networks. Run it on an idle machine."""

import argparse
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from statistics import mean

import numpy as np
from networks import CLEAN, NETWORKS, Network
from phone_codecs import G722, OPUS, PCMU, Codec, decode, encode
from phones import Phone, talk
from servers import Cordboard, Rtpengine, wait_for
from voices import RATE, Audio, Voice, lag, load_voices, score

FIRST_CALLER = 100_000


@dataclass
class Call:
    """One voice over one network."""

    voice: Voice
    network: Network
    number: int
    caller: Phone
    agent: Phone
    # The third party of a conference or a whisper, who is silent.
    colleague: Phone
    id: str = ""
    agent_name: str = ""


def whisper(cluster: Cordboard, call: Call) -> None:
    """Let a supervisor whisper to the agent."""
    cluster.cordctl("call", "monitor", call.id, f"--as=colleague{call.number - FIRST_CALLER}", "--mode=whisper")
    cluster.agents.answer(call.colleague)


def conference(cluster: Cordboard, call: Call) -> None:
    """Add a colleague to the call."""
    cluster.cordctl("call", "consult", call.id, call.agent_name, f"agent:colleague{call.number - FIRST_CALLER}")
    name = cluster.agents.answer(call.colleague)
    wait_for("the consultation", lambda: cluster.cordctl("agent", "show", name)["state"] not in ("ready", "reserved"))
    cluster.cordctl("call", "conference", call.id, call.agent_name)


def pause(cluster: Cordboard, call: Call) -> None:
    """Pause the recording, which masks the caller's key presses."""
    cluster.cordctl("call", "record", call.id, "pause")


@dataclass(frozen=True)
class AudioPath:
    """A way from a speaker to a listener. The agent's phone always uses G.711."""

    name: str
    server: str
    caller_codec: Codec = PCMU
    agent_speaks: bool = False
    prepare: Callable[[Cordboard, Call], None] | None = None
    listens_to_recording: bool = False


RELAYS = ("Cordboard", "rtpengine")
PATHS = [
    *(AudioPath("G.711 relay", server) for server in RELAYS),
    *(AudioPath("G.722 to G.711", server, G722) for server in RELAYS),
    *(AudioPath("G.711 to Opus", server, OPUS, agent_speaks=True) for server in RELAYS),
    *(AudioPath("Opus to G.711", server, OPUS) for server in RELAYS),
    AudioPath("Opus to G.711", "libopus", OPUS),
    AudioPath("Conference", "Cordboard", agent_speaks=True, prepare=conference),
    AudioPath("Whisper, customer to agent", "Cordboard", prepare=whisper),
    AudioPath("Pause with DTMF masking", "Cordboard", prepare=pause),
    AudioPath("Recording", "Cordboard", listens_to_recording=True),
]


def plan_calls(path: AudioPath, voices: list[Voice]) -> list[Call]:
    """Return a call for each network and voice."""
    silence = Voice(np.zeros_like(voices[0].samples), voices[0].rate)
    silent = {codec: encode(codec, silence) for codec in {PCMU, path.caller_codec}}
    calls: list[Call] = []
    for network in NETWORKS:
        for voice in voices:
            phones = [Phone(codec, silent[codec]) for codec in (path.caller_codec, PCMU, PCMU)]
            speaker = phones[path.agent_speaks]
            speaker.payloads, speaker.network = encode(speaker.codec, voice, network.loss_percent), network
            calls.append(Call(voice, network, FIRST_CALLER + len(calls), phones[0], phones[1], phones[2]))
    return calls


def listen(path: AudioPath, call: Call) -> tuple[Audio, float]:
    """Return what the listener heard, and the delay in milliseconds."""
    speaker, listener = (call.agent, call.caller) if path.agent_speaks else (call.caller, call.agent)
    audio, start = listener.heard()
    delay = start - speaker.started_seconds + lag(call.voice, audio) / RATE
    return audio, 1_000 * delay


def through_cordboard(path: AudioPath, calls: list[Call], binaries: Path, seed: int) -> list[tuple[Audio, float]]:
    """Return each call's audio, with its delay or with its recording's size in kB."""
    with Cordboard.start(binaries, len(calls), path.listens_to_recording or path.prepare == pause) as cluster:
        for call in calls:
            call.agent_name = cluster.connect(call.number, call.caller, call.agent)
        ids = cluster.call_ids()
        for call in calls:
            call.id = ids[call.number]
            if path.prepare:
                path.prepare(cluster, call)

        has_colleague = path.prepare in (conference, whisper)
        colleagues = [call.colleague for call in calls if has_colleague]
        talk([phone for call in calls for phone in (call.caller, call.agent)] + colleagues, seed)
        for call in calls:
            cluster.cordctl("call", "hangup", call.id)
        if path.listens_to_recording:
            return [(audio, size / 1_000) for audio, size in (cluster.recording(call.id) for call in calls)]
    return [listen(path, call) for call in calls]


def through_rtpengine(path: AudioPath, calls: list[Call], seed: int) -> list[tuple[Audio, float]]:
    """Return each call's audio and delay."""
    with Rtpengine.start() as engine:
        for call in calls:
            engine.connect(call.number, call.caller, call.agent)
        talk([phone for call in calls for phone in (call.caller, call.agent)], seed)
    return [listen(path, call) for call in calls]


def through_libopus(calls: list[Call], seed: int) -> list[tuple[Audio, float]]:
    """Decode the packets that Cordboard's callers send, without a server and with an unlimited jitter buffer."""
    results = []
    for index, call in enumerate(calls):
        arriving = call.caller.schedule(seed, 2 * index)
        decoded = decode(OPUS, [it if number in arriving else None for number, it in enumerate(call.caller.payloads)])
        audio = decode(PCMU, list(encode(PCMU, Voice(decoded, RATE))))
        results.append((audio, 1_000 * lag(call.voice, audio) / RATE))
    return results


def main() -> None:
    """Print a Markdown table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=Path, help="the folder with cordboard and cordctl")
    parser.add_argument("--only", default="", help="run the rows whose path and server contain this text")
    parser.add_argument("--seed", type=int, default=1)
    options, voices = parser.parse_args(), load_voices()

    print("| Path | Through |", " | ".join(network.name for network in NETWORKS), "| Added on a clean line |")
    print("|---" * (len(NETWORKS) + 3) + "|")
    for path in (path for path in PATHS if options.only in f"{path.name} {path.server}"):
        calls = plan_calls(path, voices)
        if path.server == "Cordboard":
            results = through_cordboard(path, calls, options.binaries, options.seed)
        elif path.server == "rtpengine":
            results = through_rtpengine(path, calls, options.seed)
        else:
            results = through_libopus(calls, options.seed)

        rows = list(zip(calls, results, strict=True))
        scores = [mean(score(call.voice, it[0]) for call, it in rows if call.network == net) for net in NETWORKS]
        clean = [it[1] for call, it in rows if call.network == CLEAN]
        added = f"{mean(clean):.1f} kB" if path.listens_to_recording else f"{max(clean):.0f} ms"
        print(f"| {path.name} | {path.server} |", " | ".join(f"{it:.2f}" for it in scores), f"| {added} |", flush=True)


if __name__ == "__main__":
    main()
