#!/usr/bin/env bash
# python.sh FOLDER [SCRIPT ARGS...]: runs tests/FOLDER/SCRIPT in a virtual environment with that folder's requirements.txt.
# SCRIPT may also be an absolute path.
# The environment is rebuilt when the requirements change. Without a script, this only prepares the environment.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
folder=$here/$1
home=${CARGO_TARGET_DIR:-$here/../target}/$1
mkdir -p "$(dirname "$home")"
# Tests that start at the same time build the environment once.
exec 9> "$home.lock"
flock 9
if ! cmp -s "$folder/requirements.txt" "$home/requirements.txt"; then
    rm -rf "$home"
    python3 -m venv "$home"
    "$home/bin/pip" install --quiet --no-compile --disable-pip-version-check --requirement "$folder/requirements.txt"
    cp "$folder/requirements.txt" "$home/"
fi
exec 9>&-
[ $# -gt 1 ] || exit 0
[[ $2 = /* ]] && script=$2 || script=$folder/$2
exec "$home/bin/python" -B "$script" "${@:3}"
