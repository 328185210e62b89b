#!/usr/bin/env bash
# The example voice bot of docs/guides/integrators/voice-bots.md.
exec "$(dirname "$0")/../python.sh" robot robot.py "$@"
