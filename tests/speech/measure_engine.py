"""Measures the local speech engine on one thread: its word error rate and CPU time, or its delay under load.

FOLDER has 16-bit WAV files, and a file transcripts.tsv with a line for each: the file's name, a tab and what is said.
Each recording passes through the telephone band and G.711 first. Run this script with tests/python.sh.
"""

import argparse
import contextlib
import json
import os
import random
import statistics
import subprocess
import sys
import time
import urllib.error
import urllib.request
import wave
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import telephone
from word_errors import count_errors, words

ENGINE = Path(__file__).resolve().parents[2] / "nodes" / "whisper" / "run.sh"
LISTENING = "Whisper listens on "
# A caller in a speech menu hears a question and answers it about this often.
SECONDS_BETWEEN_ANSWERS = 10
LOAD_SECONDS = 120


@dataclass(frozen=True)
class Recording:
    """An utterance as the engine gets it from a call."""

    name: str
    text: str
    wav: bytes
    seconds: float


@dataclass(frozen=True)
class Engine:
    """A running engine, and the fields of each request to it."""

    url: str
    pid: int
    fields: dict[str, str]

    def transcribe(self, recording: Recording) -> str:
        """Returns the transcript."""
        boundary = b"cordboard-measures-the-engine"
        part = b'--%s\r\nContent-Disposition: form-data; name="%s"\r\n\r\n%s\r\n'
        fields = {name: value.encode() for name, value in self.fields.items()} | {"file": recording.wav}
        body = b"".join(part % (boundary, name.encode(), value) for name, value in fields.items())
        headers = {"Content-Type": f"multipart/form-data; boundary={boundary.decode()}"}
        request = urllib.request.Request(f"{self.url}/v1/audio/transcriptions", body + b"--%s--" % boundary, headers)
        # The engine is on this machine, so no proxy applies.
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=300) as response:
            return str(json.load(response)["text"])

    def cpu_seconds(self) -> float:
        """Returns the user and system time of the engine and its child processes."""
        ticks = 0
        for stat in Path("/proc").glob("[0-9]*/stat"):
            # A process can exit at any time.
            with contextlib.suppress(OSError):
                fields = stat.read_text().rpartition(")")[2].split()
                if self.pid in (int(stat.parent.name), int(fields[1])):
                    ticks += int(fields[11]) + int(fields[12])
        return ticks / os.sysconf("SC_CLK_TCK")


@contextlib.contextmanager
def start_engine(script: Path, fields: dict[str, str]) -> Iterator[Engine]:
    """Runs an engine that transcribes one answer at a time, on one thread."""
    command = [str(script), "--port=0", "--processes=1", "--threads=1"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            line = next((line for line in process.stdout or [] if line.startswith(LISTENING)), None)
            if not line:
                sys.exit(f"{script} did not start")
            yield Engine(line.removeprefix(LISTENING).strip(), process.pid, fields)
        finally:
            process.terminate()


def read_recordings(folder: Path) -> list[Recording]:
    """Returns the recordings that transcripts.tsv lists."""
    recordings = []
    for line in filter(str.strip, (folder / "transcripts.tsv").read_text(encoding="utf-8-sig").splitlines()):
        name, _, text = line.partition("\t")
        samples, rate_hz = telephone.read_wav((folder / name).read_bytes())
        wav = telephone.encode_wav(telephone.through_mu_law(telephone.to_telephone_band(samples, rate_hz)))
        recordings.append(Recording(name, text, wav, len(samples) / rate_hz))
    return recordings


def measure_accuracy(engine: Engine, recordings: list[Recording]) -> None:
    """Prints each transcript that has an error, and then the totals."""
    errors, cpu_before = 0, engine.cpu_seconds()
    for recording in recordings:
        transcript = engine.transcribe(recording)
        if count := count_errors(recording.text, transcript):
            print(recording.name, count, recording.text, transcript, sep="\t")
        errors += count
    cpu = (engine.cpu_seconds() - cpu_before) / len(recordings)
    total = sum(len(words(recording.text)) for recording in recordings)
    print(f"{len(recordings)} recordings of {statistics.mean(it.seconds for it in recordings):.1f} s on average")
    print(f"Word error rate: {errors / total:.1%} ({errors} of {total})")
    print(f"CPU time: {cpu:.2f} s for each")


def measure_load(engine: Engine, recordings: list[Recording], callers: int) -> None:
    """Sends the answers of this many callers at random times, and prints how long the engine takes for them."""
    rng = random.Random(0)
    started = time.monotonic()

    def answer(due: float, recording: Recording) -> float | None:
        time.sleep(max(0, due - time.monotonic()))
        try:
            engine.transcribe(recording)
        except urllib.error.HTTPError:
            return None
        return time.monotonic() - due

    count = callers * LOAD_SECONDS // SECONDS_BETWEEN_ANSWERS
    times = sorted(started + rng.uniform(0, LOAD_SECONDS) for _ in range(count))
    with ThreadPoolExecutor(32) as clients:
        delays = [it for it in clients.map(answer, times, rng.choices(recordings, k=count)) if it is not None]
    median, slow = statistics.median(delays), statistics.quantiles(delays, n=20)[-1]
    print(f"{callers} callers gave {count} answers, of which the engine refused {count - len(delays)}")
    print(f"Delay: median {median:.2f} s, 95th percentile {slow:.2f} s")


def main() -> None:
    """Parses the command line and runs one measurement."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, metavar="FOLDER")
    parser.add_argument("--language", default="en", help="language of the recordings (default: %(default)s)")
    parser.add_argument("--prompt", default="", help="hints for the engine, such as a menu's phrases")
    parser.add_argument("--engine", type=Path, default=ENGINE, help="run.sh of another checkout, to compare with it")
    parser.add_argument("--callers", type=int, default=0, help="measure the delay with this many callers instead")
    args = parser.parse_args()
    try:
        recordings = read_recordings(args.folder)
    except (OSError, EOFError, wave.Error) as error:
        sys.exit(f"cannot read the recordings in {args.folder}: {error}")
    if not any(words(recording.text) for recording in recordings):
        sys.exit(f"{args.folder}/transcripts.tsv needs lines with a file's name, a tab and what is said")

    with start_engine(args.engine, {"language": args.language, "prompt": args.prompt}) as engine:
        if args.callers > 0:
            measure_load(engine, recordings, args.callers)
        else:
            measure_accuracy(engine, recordings)


if __name__ == "__main__":
    main()
