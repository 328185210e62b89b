#!/bin/sh
# The compiler of this repository's crates under tests/cargo.sh: clippy-driver, which is rustc plus the lints.
#
# These options cannot be set in the profile. For example, `lto = "off"` there makes Cargo rebuild the crates of build
# scripts whenever another set of packages is selected.
options=-Clto=off
case "$CARGO_PKG_NAME $*" in
    # Examples are benchmarks, which are only run from a release build.
    */examples/*.rs\ *) options="$options -Copt-level=0" ;;
    # The simulator and the property tests spend most of their time in the state machine, so it needs inlining across
    # its code generation units.
    acd\ *\ incremental=*) options= ;;
    *\ incremental=*) ;;
    # Without incremental compilation, one unit is the cheapest to optimise, because it holds each inline function once.
    *\ opt-level=*) options="$options -Ccodegen-units=1" ;;
esac
# shellcheck disable=SC2086
exec clippy-driver "$@" $options
