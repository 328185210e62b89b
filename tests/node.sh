#!/usr/bin/env bash
# Installs Node.js and npm in the user's cache folder if they are missing there, and prints the path of `node`.
#
# It takes conda-forge's build if micromamba is installed, and otherwise the one from nodejs.org.
set -euo pipefail
VERSION=26.10.0
home=${XDG_CACHE_HOME:-$HOME/.cache}/cordboard/node-$VERSION

if [ ! -x "$home/bin/node" ] && command -v micromamba >/dev/null; then
    micromamba create --yes --quiet --prefix "$home" --channel conda-forge --override-channels "nodejs=$VERSION" >&2
elif [ ! -x "$home/bin/node" ]; then
    name=node-v$VERSION-linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
    mkdir -p "$home.partial"
    curl --fail --silent --show-error --location "https://nodejs.org/dist/v$VERSION/$name.tar.gz" |
        tar --extract --gzip --strip-components 1 --directory "$home.partial"
    mv "$home.partial" "$home"
fi
echo "$home/bin/node"
