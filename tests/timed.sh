#!/usr/bin/env bash
# timed.sh COMMAND...: runs the compiler for Cargo or a test for nextest, and appends its times to a file in
# $TIMINGS_FOLDER. The columns are the elapsed, user and system seconds, and the name.
if [ -n "${CARGO_CRATE_NAME:-}" ]; then
    file=crates name=$CARGO_PKG_NAME
    [ "$CARGO_CRATE_NAME" = "${name//-/_}" ] || name+=" $CARGO_CRATE_NAME"
    [[ " $* " != *" --test "* ]] || name+=" (tests)"
elif [ "${2:-}" = --exact ]; then
    file=tests name="$CARGO_PKG_NAME $3"
else
    exec "$@"
fi
TIMEFORMAT=$'%2R\t%2U\t%2S\t'$name
# Bash picks a free descriptor, because Cargo passes its job server in the first ones.
exec {stderr}>&2
{ time "$@" 2>&$stderr {stderr}>&-; } 2>>"$TIMINGS_FOLDER/$file.tsv"
