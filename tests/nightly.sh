#!/usr/bin/env bash
# Runs the parts of `make nightly`, which nightly_parts.sh defines, and records their results for `make release`.
#
#     run [PART...]   Runs the parts, by default all of them. A failed part does not stop the others.
#     list            Prints the name of each part.
#     status          Prints each part's last result.
#     require         Fails unless every part has passed on this commit.
#     skip            Warns about the parts that have not.
#
# A part's result is the file $RESULTS/PART, with one line: the outcome, the commit and the duration in seconds.
set -euo pipefail
cd "$(dirname "$0")/.."
source tests/nightly_parts.sh
: "${RESULTS:=${CARGO_TARGET_DIR:-target}/nightly}"
: "${PART_SECONDS_MAX:=$((40 * 60))}"

# The exit status of a part that lacks its data. Automake and Meson use it for a skipped test too.
NO_DATA=77

# needs_data VARIABLE: ends a part as "not run" unless the variable is set.
needs_data() {
    [ -n "${!1:-}" ] || { echo "Not run, because $1 is not set; see tests/README.md."; exit $NO_DATA; }
    # Each test runs in the folder of its package.
    local path
    path=$(realpath --canonicalize-existing "${!1}")
    export "$1=$path"
}

# Prints the commit that is checked out. Uncommitted changes add a suffix, so that such a run never allows a release.
current_commit() {
    local commit
    commit=$(git rev-parse --verify --quiet HEAD 2>/dev/null) || { echo unknown-modified; return; }
    [ -z "$(git status --porcelain)" ] || commit+=-modified
    echo "$commit"
}

run_part() {
    local part=$1 started=$SECONDS commit outcome status=0
    commit=$(current_commit)
    printf '\n==> %s\n' "$part"
    # An interrupted run must not leave an earlier success behind.
    echo "interrupted $commit 0" >"$RESULTS/$part"

    # `timeout` puts the part in its own process group, which Ctrl-C does not reach, so the signal is passed on.
    timeout --kill-after=60 "$PART_SECONDS_MAX" tests/nightly.sh execute "$part" > >(tee "$RESULTS/$part.log") 2>&1 &
    trap "kill $! 2>/dev/null; exit 130" INT TERM HUP
    wait $! || status=$?
    trap - INT TERM HUP

    outcome=passed
    [ $status = 0 ] || outcome=failed
    [ $status = 0 ] || [ $((SECONDS - started)) -lt "$PART_SECONDS_MAX" ] || outcome=timed-out
    [ $status != $NO_DATA ] || outcome=no-data
    # The result says nothing about either commit if the sources changed during the run.
    [ "$(current_commit)" = "$commit" ] || commit=${commit%-modified}-modified
    echo "$outcome $commit $((SECONDS - started))" >"$RESULTS/$part"
    [[ $outcome = passed || $outcome = no-data ]]
}

run_parts() {
    local part status=0
    for part in "$@"; do
        [[ $part != *" "* && " ${ALL_PARTS[*]} " = *" $part "* ]] || {
            echo "error: make nightly has no part '$part'; its parts are: ${ALL_PARTS[*]}" >&2
            exit 2
        }
    done

    mkdir -p "$RESULTS"
    for part in "$@"; do run_part "$part" || status=1; done
    echo
    print_results "$@"
    return $status
}

print_results() {
    local part outcome commit seconds note head
    head=$(current_commit)
    for part in "$@"; do
        if ! read -r outcome commit seconds 2>/dev/null <"$RESULTS/$part"; then
            printf '%-22s not run\n' "$part"
            continue
        fi
        if [ "$outcome" = no-data ]; then
            printf '%-22s not run, because its data is missing\n' "$part"
            continue
        fi
        case $commit in
            *-modified) note=" with uncommitted changes" ;;
            "${head%-modified}") note="" ;;
            *) note=", which is not this commit" ;;
        esac
        printf '%-22s %s after %d:%02d on %.8s%s\n' "$part" "$outcome" $((seconds / 60)) $((seconds % 60)) "$commit" "$note"
    done
}

# Prints why the checks do not allow a release, or nothing if they do.
print_objections() {
    local part head missing=()
    head=$(current_commit)
    [[ $head != *-modified ]] || echo "The working tree has uncommitted changes, which no check has tested."
    for part in "${ALL_PARTS[@]}"; do
        grep -qs "^passed ${head%-modified} " "$RESULTS/$part" || missing+=("$part")
    done
    [ ${#missing[@]} -gt 0 ] || return 0

    print_results "${missing[@]}"
    echo "To run these checks: make nightly PARTS=\"${missing[*]}\""
}

require_checks() {
    local objections
    objections=$(print_objections)
    if [ -n "$objections" ]; then
        printf 'error: a release requires checks that have not passed on this commit:\n%s\n' "$objections" >&2
        echo "To release without them: make release SKIP_CHECKS=1" >&2
        exit 1
    fi
    echo "All parts of make nightly and the advisory check have passed on $(current_commit)."
}

skip_checks() {
    echo "warning: SKIP_CHECKS=1 is set, so this release skips the nightly tests and the advisory check."
    print_objections
}

case ${1:-} in
    run) if [ $# -gt 1 ]; then run_parts "${@:2}"; else run_parts "${ALL_PARTS[@]}"; fi ;;
    execute) "part_${2//-/_}" ;;
    list) printf '%s\n' "${ALL_PARTS[@]}" ;;
    status) print_results "${ALL_PARTS[@]}" ;;
    require) require_checks ;;
    skip) skip_checks ;;
    *) echo "usage: $0 run [PART...] | list | status | require | skip" >&2 && exit 2 ;;
esac
