#!/usr/bin/env bash
# `make test`: installs the tools, runs every lint and every test, and prints where the time went and what failed.
#
# The end-to-end tests mostly wait for audio and timers. They therefore start as soon as the programs are built, while
# the lints and the build of the other tests use the CPU time that they leave (ADR 0149).
set -euo pipefail
cd "$(dirname "$0")/.."
source tests/steps.sh

# The benchmarks are the package load-tests and the examples of the other packages. `make nightly` lints them, and the
# reference centre.
TESTED_PACKAGES=(--workspace --exclude load-tests --exclude reference-centre)
PROGRAMS=(--bin cordboard --bin cordctl --bin shared-cluster)
# The tests of these packages only compute, with a simulated clock or none.
DETERMINISTIC='package(/^(acd|recording|router|sim|simulator|sip|speech-text)$/)'
target=$(realpath --canonicalize-missing "${CARGO_TARGET_DIR:-target}")
export TIMINGS_FOLDER=$target/timings

install_tools() {
    tests/packages.sh
    # Otherwise the first test that needs one of these Python environments would spend its timeout on pip.
    k8s/python.sh --version
    tests/python.sh clients
    tests/python.sh robot
    tests/python.sh scim
    tests/python.sh servers
}

# Has Cargo and nextest record the time of each crate and each test.
start_timing() {
    local host
    host=$(rustc --print host-tuple | tr 'a-z.-' 'A-Z__')
    rm -rf "$TIMINGS_FOLDER"
    mkdir -p "$TIMINGS_FOLDER"
    # A runner is split at spaces, so it is found through PATH.
    export PATH=$PATH:$PWD/tests "CARGO_TARGET_${host}_RUNNER=timed.sh"
    export RUSTC_WRAPPER=${RUSTC_WRAPPER:-$PWD/tests/timed.sh}
}

# print_most_expensive crates | tests
print_most_expensive() {
    local file=$TIMINGS_FOLDER/$1.tsv
    [ -s "$file" ] || return 0
    printf '\n%7s %7s  The most expensive %s, in seconds. %s has all.\n' CPU wall "$1" "${file#"$PWD"/}"
    awk -F'\t' '{ printf "%7d %7d  %s\n", $2 + $3, $1, $4 }' "$file" | sort -rn | sed -n 1,10p
}

finish() {
    print_most_expensive crates
    print_most_expensive tests
    print_timings
    # CI shows only the last lines. If Python is missing, the run has failed before any test.
    python3 tests/failed_tests.py "$TIMINGS_FOLDER" || true
}

work_beside_the_build() {
    step "  install tools" install_tools
    step "  Python lints and tests" check_python
    step "  JavaScript tests" test_javascript
}

# These steps may get no CPU time for a while, so none of them may depend on a clock.
work_beside_the_tests() {
    step "  build the other tests, clippy" build_and_lint "${TESTED_PACKAGES[@]}"
    step "  licences and sources" check_dependencies
    step "  Helm chart and alert rules" check_chart
    step "  JavaScript lints" lint_javascript
    step "  deterministic tests" run_tests deterministic --profile idle -E "$DETERMINISTIC"
}

# With this list, nextest need not wait for Cargo's lock, which the build of the other tests holds.
list_end_to_end_tests() {
    tests/cargo.sh nextest list "${TESTED_PACKAGES[@]}" --test e2e --locked --list-type binaries-only \
        --message-format json >"$target/e2e-binaries.json"
}

# junit_option NAME: prints the option that has nextest write the report NAME.xml. Each run needs its own file, and only a
# configuration file can name it.
junit_option() {
    printf '[profile.default.junit]\npath = "%s"\n' "$TIMINGS_FOLDER/$1.xml" >"$TIMINGS_FOLDER/$1.toml"
    echo "--tool-config-file=make-test:$TIMINGS_FOLDER/$1.toml"
}

run_end_to_end_tests() {
    # shared-cluster hosts the cluster in which the tests lease their tenants.
    with_files_in_memory "$target/debug/shared-cluster" \
        tests/cargo.sh nextest run --binaries-metadata "$target/e2e-binaries.json" "$(junit_option e2e)"
}

# run_tests REPORT NEXTEST-ARGUMENTS...
run_tests() {
    with_files_in_memory tests/cargo.sh nextest run "${TESTED_PACKAGES[@]}" --tests --locked "$(junit_option "$1")" "${@:2}"
}

# Prints its input when that has ended. A full pipe would stop the command that writes it.
hold_output() { tail --lines=100000; }

if [ "${1:-}" = --beside-the-tests ]; then
    trap - EXIT
    work_beside_the_tests
    exit
fi

start_timing
trap finish EXIT
step "rustfmt" cargo fmt --all --check
# The build needs a linker, and none of the other tools.
command -v cc >/dev/null || step "install a C compiler" tests/packages.sh

# In both pairs, the output of the first command follows that of the second. The second has its own subshell, or after
# its failure `cat` would read /dev/null too.
work_beside_the_build 2>&1 | hold_output | (
    trap cat EXIT
    (step "build the programs" tests/cargo.sh build --locked "${TESTED_PACKAGES[@]}" "${PROGRAMS[@]}" --test e2e </dev/null)
)
list_end_to_end_tests

# The other tests run even if one of these fails, so that one run shows every failure.
set +e
STEP_TIMINGS=$timings tests/idle.sh tests/run.sh --beside-the-tests 2>&1 | hold_output | (
    trap cat EXIT
    (step "end-to-end tests" run_end_to_end_tests </dev/null)
)
status=$?
[ $status -lt 128 ] || exit $status
step "other tests" run_tests other -E "not (binary(e2e) or $DETERMINISTIC)"
exit $status
