#!/usr/bin/env bash
# Cargo as `make dev`, `make test` and `make quick` run it, so that they share every compiled crate. For example:
#
#     tests/cargo.sh nextest run -p dev-features -p acd --tests golden
#
# It lints our crates while it compiles them (rustc.sh). A separate `cargo clippy` would analyse every third-party crate
# a second time, which takes almost as long as compiling them.
set -euo pipefail
if clippy-driver --version >/dev/null 2>&1; then
    RUSTC_WORKSPACE_WRAPPER=$(cd "$(dirname "$0")" && pwd)/rustc.sh
    export RUSTC_WORKSPACE_WRAPPER
    # Examples in the documentation must be linked as rustc.sh has compiled their crates.
    export RUSTDOCFLAGS="${RUSTDOCFLAGS:-} -Crelocation-model=static"
fi
# rustc's allocator is faster with transparent huge pages.
export MALLOC_CONF=${MALLOC_CONF:-thp:always,metadata_thp:always}
# Unoptimised code calls memcmp even for empty strings, whose pointers dangle. On some Xeons, glibc's AVX-512 memcmp is
# very slow for such pointers, enough to stall a node that encodes a large configuration. This selects the AVX2 version.
export GLIBC_TUNABLES=${GLIBC_TUNABLES:-glibc.cpu.hwcaps=-AVX512VL}
exec "${CARGO:-cargo}" "$@"
