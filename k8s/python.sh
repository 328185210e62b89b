#!/usr/bin/env bash
# Runs Python in a virtual environment with the packages in requirements.txt, and rebuilds it when that file changes.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
home=${CARGO_TARGET_DIR:-$here/../target}/python
if ! cmp -s "$here/requirements.txt" "$home/requirements.txt"; then
    rm -rf "$home"
    python3 -m venv "$home"
    "$home/bin/pip" install --quiet --no-compile --disable-pip-version-check --requirement "$here/requirements.txt"
    cp "$here/requirements.txt" "$home/"
fi
exec "$home/bin/python" "$@"
