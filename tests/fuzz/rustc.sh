#!/bin/sh
# The compiler of `make fuzz`. It adds libFuzzer's coverage instrumentation only to the crates that parse or decode the
# input. Coverage of the others, such as the ciphers, would slow the fuzzer down and tell it nothing.
#
# Cargo does not notice a change of this file, so delete target/fuzz after one.
coverage="-Copt-level=2 -Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=3
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table"
comparisons=-Cllvm-args=-sanitizer-coverage-trace-compares

case "${CARGO_PKG_NAME:-} $* " in
    *" build_script_"*) exec "$@" ;;
    # A codec's arithmetic may wrap around, as it does in a release build, and its comparisons are too many to trace.
    # Debug assertions make the standard library check the bounds of the codec's unchecked accesses.
    "opus-rs "* | "audio-codec "*) exec "$@" $coverage -Cdebug-assertions=on -Coverflow-checks=off ;;
    "sip "* | "sipx-"* | "media "* | "dimpl "* | "smpp "* | "rusmpp "* | "rusmpp-core "* | "mail "* | "mail-parser "*)
        exec "$@" $coverage $comparisons -Cdebug-assertions=on
        ;;
    "fuzz "*) exec "$@" -Copt-level=1 ;;
    *) exec "$@" ;;
esac
