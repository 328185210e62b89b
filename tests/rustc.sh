#!/bin/sh
# The compiler of this repository's crates under tests/cargo.sh: clippy-driver, which is rustc plus the lints.

# Link-time optimisation within a crate would slow the build down. It is turned off here because `lto = "off"`
# in the profile makes Cargo rebuild the crates of build scripts whenever another set of packages is selected.
flags=-Clto=off

# Cargo's profile optimises every target of a package alike. Examples and these unit tests take longer to optimise than
# to run, so they are optimised less or not at all.
case "$CARGO_PKG_NAME $* " in
    *" "*/examples/*.rs" "* | "config "*" --test "* | "core-types "*" --test "* | "router "*" --test "* | \
        "cluster "*/src/lib.rs*" --test "* | "simulator "*/src/lib.rs*" --test "* | "speech-text "*/src/lib.rs*" --test "*)
        flags="$flags -Copt-level=0"
        ;;
    "acd "*" --test "*) flags="$flags -Copt-level=1" ;;
    # The simulator spends most of its time in the state machine, whose codegen units need to be optimised together.
    "acd "*) flags= ;;
esac

# Each codegen unit optimises its own copy of every inline function, so several pay off only in an incremental build.
case "$* $flags" in
    *" incremental="* | *opt-level=0*) ;;
    *opt-level=*) flags="$flags -Ccodegen-units=1" ;;
esac

# The tests start programs thousands of times, and a position-independent one first relocates itself.
case " $* " in
    *" --crate-type proc-macro "*) ;;
    *) flags="$flags -Crelocation-model=static" ;;
esac

exec clippy-driver "$@" $flags
