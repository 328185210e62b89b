#!/usr/bin/env bash
# idle.sh COMMAND...: runs a command only on the CPU time that other processes leave unused.
#
# Linux may share the CPU among sessions before it looks at priorities, and Chromium and PostgreSQL start sessions of
# their own. So the command gets a session with the lowest weight. Ctrl-C does not reach that, and is passed on.
setsid sh -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec chrt --idle 0 "$@"' sh "$@" &
trap "kill -- -$! 2>/dev/null" INT TERM HUP
wait $!
