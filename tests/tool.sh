#!/usr/bin/env bash
# tool.sh NAME: installs a tool in the user's cache folder if it is missing there, and prints its path.
#
# It takes conda-forge's binary if micromamba is installed. Otherwise it compiles a Rust tool, without optimisation, which
# would take longer than all its runs.
set -euo pipefail
declare -A VERSIONS=([actionlint]=1.7.12 [cargo-deny]=0.19.0 [cargo-nextest]=0.9.143)
name=$1
version=${VERSIONS[$name]}
home=${XDG_CACHE_HOME:-$HOME/.cache}/cordboard/$name-$version

download() {
    command -v micromamba >/dev/null &&
        micromamba create --yes --quiet --prefix "$home" --channel conda-forge --override-channels "$name=$version"
}

if [ ! -x "$home/bin/$name" ] && ! download >&2; then
    [[ $name = cargo-* ]] || { echo "error: $name needs micromamba, which is missing or cannot download it" >&2 && exit 1; }
    echo "Compiling $name $version, because micromamba is missing or cannot download it." >&2
    CARGO_PROFILE_DEV_DEBUG=false cargo install --quiet --locked --debug --root "$home" "$name@$version"
fi
echo "$home/bin/$name"
