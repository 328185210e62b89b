#!/usr/bin/env bash
# Runs llama.cpp's server with a small chat model, and passes its arguments on. The first run installs both.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
home=${CARGO_TARGET_DIR:-$here/../../target}/llama.cpp
if [ ! -x "$home/bin/llama-server" ]; then
    rm -rf "$home"
    micromamba create --yes --quiet --prefix "$home" --channel conda-forge --override-channels 'llama.cpp=9222=cpu*' >&2
fi
if [ ! -f "$home/model.gguf" ]; then
    "$here/../python.sh" llama convert.py "$home/model.partial"
    mv "$home/model.partial" "$home/model.gguf"
fi
exec "$home/bin/llama-server" --model "$home/model.gguf" "$@"
