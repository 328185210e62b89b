"""Serves speech-to-text (Whisper), text-to-speech (Piper) and sentence embeddings on the CPU, with OpenAI's API."""

import argparse
import contextlib
import functools
import os
import shutil
import signal
import sys
from pathlib import Path

from embedder import Embedder
from http_api import EngineServer, Services
from lanes import Lane, RequestError, SpeechJob
from model_conversion import ModelError, prepare_model
from synthesiser import Synthesiser
from transcriber import Transcriber
from voices import DEFAULT_VOICES, Voice, find_voices

# The niceness of the background lane. Linux gives it about 3% of a core that a live request needs.
BACKGROUND_NICENESS = 15
# The niceness of the lane for live transcripts, which gets a quarter of such a core.
TURN_NICENESS = 5
# The niceness of the lane for long texts, which gets the same.
LONG_SPEECH_NICENESS = 5
# A long text can take more time than a worker waits. Its audio is kept, so that the worker's next attempt succeeds.
LONG_SPEECH_KEPT_MAX = 16


def positive(text: str) -> int:
    """Parses a count for argparse."""
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def parse_arguments() -> argparse.Namespace:
    """Parses the command line."""
    parser = argparse.ArgumentParser(prog="nodes/whisper/run.sh", description=__doc__)
    parser.add_argument(
        "--model",
        default="openai/whisper-base",
        help="Whisper model on the Hugging Face Hub, or a folder with one (default: %(default)s)",
    )
    parser.add_argument(
        "--embeddings-model",
        default="Xenova/all-MiniLM-L6-v2",
        help="ONNX Sentence Transformers model on the Hugging Face Hub, or a folder with one (default: %(default)s)",
    )
    parser.add_argument(
        "--voices",
        default=DEFAULT_VOICES,
        help="comma-separated Piper voices: names on the Hugging Face Hub, ONNX files, or folders with such files. "
        "Each language gets its first usable voice (default: %(default)s)",
    )
    parser.add_argument("--host", default="127.0.0.1", help="listen address (default: %(default)s)")
    parser.add_argument("--port", type=int, default=8178, help="listen port; 0 picks one (default: %(default)s)")
    parser.add_argument(
        "--processes",
        type=positive,
        default=max(1, min(4, (os.cpu_count() or 1) // 4)),
        help="number of callers' answers, and of live turns, to transcribe at once (default: %(default)s)",
    )
    parser.add_argument(
        "--threads",
        type=positive,
        default=max(1, min(4, (os.cpu_count() or 1) // 2)),
        help="CPU threads for each request (default: %(default)s)",
    )
    parser.add_argument("--cache", type=Path, required=True, help="folder for models and voices; run.sh sets it")
    parser.add_argument("--prepare", action="store_true", help="download and convert the models, then exit")
    parser.add_argument(
        "--export",
        type=Path,
        metavar="DIR",
        help="copy the prepared models to DIR/speech, DIR/embeddings and DIR/voices, then exit",
    )
    parser.add_argument(
        "--env-file",
        type=Path,
        metavar="FILE",
        help="with --prepare, write the environment variables that point workers at this engine",
    )
    return parser.parse_args()


def base_url(host: str, port: int) -> str:
    """Returns the engine's URL."""
    return f"http://[{host}]:{port}" if ":" in host else f"http://{host}:{port}"


def worker_environment(host: str, port: int, voices: dict[str, Voice]) -> str:
    """Returns the settings of a worker on this machine. Without any voice, it keeps its own text-to-speech."""
    url = base_url({"0.0.0.0": "127.0.0.1", "::": "::1"}.get(host, host), port)
    settings = {"STT_URL": url, "STT_EMBEDDINGS_URL": url}
    if voices:
        settings |= {"TTS_URL": url, "TTS_VOICES": ",".join(f"{language}={language}" for language in voices)}
    return "".join(f"CORDBOARD_{name}={value}\n" for name, value in settings.items())


def main() -> None:
    """Runs the engine until SIGINT or SIGTERM."""
    args = parse_arguments()
    try:
        model = prepare_model(args.model, args.cache)
    except ModelError as error:
        sys.exit(f"cannot use the model {args.model}: {error}")
    try:
        embedder = Embedder(args.embeddings_model)
    except ModelError as error:
        sys.exit(f"cannot use the model {args.embeddings_model}: {error}")
    voices = find_voices(args.voices, args.cache / "voices")
    if args.export:
        shutil.copytree(model, args.export / "speech", dirs_exist_ok=True)
        embedder.export(args.export / "embeddings")
        (args.export / "voices").mkdir(exist_ok=True)
        for voice in voices.values():
            voice.export(args.export / "voices")
    if args.env_file:
        args.env_file.write_text(worker_environment(args.host, args.port, voices))
    if not args.prepare and not args.export:
        serve(args, model, embedder, voices)


def serve(args: argparse.Namespace, model: Path, embedder: Embedder, voices: dict[str, Voice]) -> None:
    """Starts the child processes, and answers requests."""
    live = Transcriber(model, args.processes, args.threads, niceness=0)
    turns = Transcriber(model, args.processes, args.threads, niceness=TURN_NICENESS)
    background = Transcriber(model, 1, args.threads, niceness=BACKGROUND_NICENESS)
    speak_short = Synthesiser(voices, args.threads, niceness=0).synthesise
    speak_long = Synthesiser(voices, args.threads, niceness=LONG_SPEECH_NICENESS).synthesise
    services = Services(
        live=Lane(live.transcribe, running_max=args.processes, waiting_max=8, wait_seconds=5),
        turns=Lane(turns.transcribe, running_max=args.processes, waiting_max=36, wait_seconds=25),
        background=Lane(background.transcribe, running_max=1, waiting_max=4, wait_seconds=60),
        short_speech=Lane(speak_short, running_max=1, waiting_max=8, wait_seconds=20),
        long_speech=Lane(
            functools.lru_cache(LONG_SPEECH_KEPT_MAX)(speak_long), running_max=1, waiting_max=4, wait_seconds=30
        ),
        embed=embedder.embed,
        embedding_languages=embedder.languages,
    )
    try:
        server = EngineServer((args.host, args.port), services)
    except (OSError, OverflowError) as error:
        sys.exit(f"cannot listen on {args.host} port {args.port}: {error}")

    # The other lanes and voices load their models on first use, which saves memory and the time of a busy machine.
    live.warm_up()
    for language in list(voices)[:1]:
        # A damaged voice reports its error to each request.
        with contextlib.suppress(RequestError):
            speak_short(SpeechJob("1", language))
    print(f"Voices: {', '.join(f'{it.language} ({it.model.stem})' for it in voices.values()) or 'none'}")
    print(f"Whisper listens on {base_url(args.host, server.server_address[1])}", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    # The engine has no state to save, and its child processes exit when it does.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    main()
