#!/usr/bin/env bash
# Installs Kubernetes and related tools from conda-forge if they are missing. tests/packages.sh installs the Debian packages.
set -euo pipefail
out=${1:?usage: programs.sh INSTALL_FOLDER}
# Debian's Prometheus lacks Kubernetes service discovery.
forge=(kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 kubernetes-helm=4 cni-plugins coredns etcd
    minio-server prometheus buf)
if [ "$(cat "$out/asked" 2>/dev/null)" != "${forge[*]}" ]; then
    if ! command -v micromamba >/dev/null; then
        echo "micromamba was not found: install it on your PATH; see https://mamba.readthedocs.io" >&2
        exit 1
    fi
    rm -rf "$out"
    micromamba create --yes --quiet --prefix "$out" --channel conda-forge --override-channels "${forge[@]}"
    echo "${forge[*]}" >"$out/asked"
fi
# The pause program only sleeps, to keep a pod's network namespace alive.
[ -x "$out/bin/pause" ] || gcc -Os -static -x c -o "$out/bin/pause" - <<<'#include <unistd.h>
int main(void) { for (;;) pause(); }'
