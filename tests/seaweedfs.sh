#!/usr/bin/env bash
# Installs SeaweedFS from conda-forge if it is missing, and prints the path of its program.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
home=${CARGO_TARGET_DIR:-$here/../target}/seaweedfs
if [ ! -x "$home/bin/weed" ]; then
    if ! command -v micromamba >/dev/null; then
        echo "micromamba was not found: install it on your PATH; see https://mamba.readthedocs.io" >&2
        exit 1
    fi
    rm -rf "$home"
    micromamba create --yes --quiet --prefix "$home" --channel conda-forge --override-channels seaweedfs=4.18 >&2
fi
realpath "$home/bin/weed"
