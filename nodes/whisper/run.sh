#!/usr/bin/env bash
# Starts the local speech engine; see --help and docs/guides/storage/speech-engines.md.
# The first run installs the runtime in target/whisper or $WHISPER_HOME, and converts the model there.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
home=${WHISPER_HOME:-${CARGO_TARGET_DIR:-$here/../../target}/whisper}
mkdir -p "$home"
# Engines that start at the same time install the runtime once.
exec 9> "$home/venv.lock"
flock 9
if ! cmp -s "$here/requirements.txt" "$home/venv/requirements.txt"; then
    echo "Installing faster-whisper and Piper in $home/venv" >&2
    rm -rf "$home/venv"
    python3 -m venv "$home/venv"
    "$home/venv/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt"
    cp "$here/requirements.txt" "$home/venv/"
fi
exec 9>&-
# The warning says only that multiprocessing has cleaned up its semaphores after a signal.
exec "$home/venv/bin/python" -B -W ignore:resource_tracker "$here/main.py" --cache "$home/models" "$@"
