# Sourced by run.sh and quick.sh: the checks that they share, and the timing of each step.

timings=${STEP_TIMINGS:-$(mktemp)}

stop_at_first_error() (
    set -e
    "$@"
)

# step NAME COMMAND...: runs the command and records its wall time and CPU time. A failure ends the script.
step() {
    local name=$1 TIMEFORMAT="%0R %0U %0S $1" status=0
    shift
    printf '\n==> %s\n' "$name"
    # Testing the status with || would turn off `set -e` inside the command.
    set +e
    # `time` writes to the group's stderr; the command keeps the original one.
    { time stop_at_first_error "$@" 2>&3 3>&-; } 3>&2 2>>"$timings"
    status=$?
    set -e
    [ $status = 0 ] || { echo "FAILED $name" >>"$timings"; exit $status; }
}

print_timings() {
    awk -v elapsed=$SECONDS '
        function clock(seconds) { return sprintf("%d:%02d", seconds / 60, seconds % 60) }
        function row(name, wall, cpu) { printf "%-34s %7s %7s\n", name, wall, cpu }
        BEGIN { print ""; row("step (minutes:seconds)", "wall", "CPU") }
        /^FAILED/ { failures = failures $0 "\n"; next }
        { cpu += $2 + $3; name = $0; sub(/^[0-9]+ [0-9]+ [0-9]+ /, "", name); row(name, clock($1), clock($2 + $3)) }
        END { row("total", clock(elapsed), clock(cpu)); printf "%s", failures }
    ' "$timings"
    rm -f "$timings"
}
trap print_timings EXIT

# with_files_in_memory COMMAND...: gives tests a temporary folder in memory, if 4 GiB are free there and programs may run
# from it. Their thousands of syncs then cost nothing, and do not wait for the compiler's writes.
with_files_in_memory() (
    read -r free_bytes options < <(findmnt --noheadings --bytes --output AVAIL,OPTIONS /dev/shm | tail -n 1) || true
    if [[ -z ${CORDBOARD_TESTS_KEEP:-} && ${free_bytes:-0} -ge $((4 << 30)) && $options != *noexec* ]]; then
        TMPDIR=$(mktemp --directory /dev/shm/cb-XXXX)
        export TMPDIR
        trap 'rm -rf "$TMPDIR"' EXIT
        # PostgreSQL runs as another user.
        chmod 1777 "$TMPDIR"
    fi
    "$@"
)

check_python() {
    k8s/python.sh -m ruff check --config k8s/ruff.toml k8s nodes/whisper tests/audio_quality tests/centre tests/clients tests/java tests/llama tests/openapi tests/robot tests/scim tests/servers tests/speech tests/*.py
    k8s/python.sh -m ruff format --check --config k8s/ruff.toml k8s nodes/whisper tests/audio_quality tests/centre tests/clients tests/java tests/llama tests/openapi tests/robot tests/scim tests/servers tests/speech tests/*.py
    k8s/python.sh -m mypy --strict --cache-dir "${CARGO_TARGET_DIR:-target}/mypy" k8s tests/*.py
    k8s/python.sh -m mypy --strict --cache-dir "${CARGO_TARGET_DIR:-target}/mypy" tests/centre/count
    # The Whisper runtime is not installed for these checks.
    k8s/python.sh -m mypy --strict --ignore-missing-imports --cache-dir "${CARGO_TARGET_DIR:-target}/mypy" nodes/whisper tests/llama tests/speech/*.py
    k8s/python.sh -m mypy --strict --ignore-missing-imports --cache-dir "${CARGO_TARGET_DIR:-target}/mypy" tests/audio_quality
    k8s/python.sh -B -m unittest discover --start-directory nodes/whisper --pattern '*_test.py'
    k8s/python.sh -B tests/speech/word_errors_test.py
    k8s/python.sh -B tests/centre/count/count_test.py
    k8s/python.sh -B k8s/release_checks_test.py
}

check_chart() {
    k8s/python.sh k8s/manifests.py
    promtool test rules k8s/alerts*.test.yaml
}

lint_javascript() {
    npm --prefix tests/browser run --silent lint
    npm --prefix nodes/desk run --silent bundle
}

test_javascript() {
    npm --prefix tests/browser test --silent
}

check_dependencies() {
    "$(tests/tool.sh cargo-deny)" check --config .config/deny.toml licenses bans sources
}

# build_and_lint SELECTION...: builds the programs and tests of the selected packages, and fails on any warning of rustc or clippy.
# Denying warnings with a flag would change the build, and `make dev` must not fail on a lint of a newer toolchain.
build_and_lint() {
    local build=(tests/cargo.sh build --locked --bins --tests "$@") messages
    clippy-driver --version
    "${build[@]}"
    # Nothing is left to compile. Cargo repeats the warnings that it has stored, also those of earlier builds.
    messages=$("${build[@]}" --quiet --message-format=json)
    if grep -q '^{"reason":"compiler-message"' <<<"$messages"; then
        echo "error: fix the warnings above" >&2
        return 1
    fi
}
