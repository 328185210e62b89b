"""Serves Whisper on the CPU as POST /v1/audio/transcriptions, and sentence embeddings as POST /v1/embeddings."""

import argparse
import os
import shutil
import signal
import sys
from pathlib import Path

from embedder import Embedder
from http_api import TranscriptionServer
from lanes import Lane
from model_conversion import ModelError, prepare_model
from transcriber import ProcessPool

# The niceness of the background lane. Linux gives it about 3% of a core that a live request needs.
BACKGROUND_NICENESS = 15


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
    parser.add_argument("--host", default="127.0.0.1", help="listen address (default: %(default)s)")
    parser.add_argument("--port", type=int, default=8178, help="listen port; 0 picks one (default: %(default)s)")
    parser.add_argument(
        "--processes",
        type=positive,
        default=max(1, min(4, (os.cpu_count() or 1) // 4)),
        help="number of live requests to transcribe at once (default: %(default)s)",
    )
    parser.add_argument(
        "--threads",
        type=positive,
        default=max(1, min(4, (os.cpu_count() or 1) // 2)),
        help="CPU threads for each request (default: %(default)s)",
    )
    parser.add_argument("--cache", type=Path, required=True, help="folder for converted models; run.sh sets it")
    parser.add_argument("--prepare", action="store_true", help="download and convert the model, then exit")
    parser.add_argument(
        "--export",
        type=Path,
        metavar="DIR",
        help="copy the prepared models to DIR/speech and DIR/embeddings, then exit",
    )
    return parser.parse_args()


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
    if args.export:
        shutil.copytree(model, args.export / "speech", dirs_exist_ok=True)
        embedder.export(args.export / "embeddings")
    if args.prepare or args.export:
        return
    live = ProcessPool(model, args.processes, args.threads, niceness=0)
    background = ProcessPool(model, 1, args.threads, niceness=BACKGROUND_NICENESS)
    try:
        server = TranscriptionServer(
            (args.host, args.port),
            live=Lane(live.transcribe, running_max=args.processes, waiting_max=8, wait_seconds=5),
            background=Lane(background.transcribe, running_max=1, waiting_max=4, wait_seconds=60),
            embed=embedder.embed,
        )
    except (OSError, OverflowError) as error:
        sys.exit(f"cannot listen on {args.host} port {args.port}: {error}")
    # The background lane loads its model on first use, because a busy machine would make that slow.
    live.warm_up()
    host = f"[{args.host}]" if ":" in args.host else args.host
    print(f"Whisper listens on http://{host}:{server.server_address[1]}", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    # The engine has no state to save, and its child processes exit when it does.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    main()
