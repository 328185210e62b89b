# Sourced by nightly.sh: the parts of `make nightly`. The function part_NAME is the part NAME.
#
# Each part builds what it needs, so it can run alone or on another machine. The two long builds are also parts of their
# own, so that they do not count against the time limit of the tests that follow them.
ALL_PARTS=(
    advisories debug-build lints slow-unit-tests acd-tests simulator-tests rewinds
    release-build faults upgrade-from-4 upgrade-from-13 upgrade-from-14 upgrade-from-15
    reference-centre reference-centre-upgrade
    alert-tests desk-tests campaign-tests history-tests history-backlog recording-tests chat-load planning-load speech-accuracy other-slow-tests
    fuzz simulation campaign-simulation packaging kubernetes soak-1 soak-2
    wait-estimate-accuracy forecast-accuracy forecast-seasons redaction-corpus mail-corpus recorded-digits
)

cargo=${CARGO:-cargo}
release_folder=${CARGO_TARGET_DIR:-target}/release
# Like the Makefile's BUILD_OPTIMISED, this selection lets test programs share the crates of the release.
RELEASE=(--release --locked -p cordboard -p cordctl)

# The nextest filters of the parts that run slow end-to-end tests. The part other-slow-tests runs the rest.
ALERT_TESTS='test(/^(observability::critical_alerts|failover::node_dependencies)::/)'
DESK_TESTS='test(/^desk::/)'
CAMPAIGN_TESTS='test(/^(campaigns|sms)::/)'
HISTORY_TESTS='test(/^history::/)'
RECORDING_TESTS='test(/^recording::/)'
CHAT_LOAD='test(/^conversations::(web_chat::load|backlog_load)::/)'
PLANNING_LOAD='test(/^history::planning_load::/)'
HISTORY_BACKLOG='test(/^history::database_outage::backlog::/)'
SPEECH_ACCURACY='test(/^ivr::speech_accuracy::/)'
PREVIOUS_RELEASE='test(/^history::database_upgrade::previous_release_/)'

# The filters of the tests whose data is not in the repository. Each is a part of its own.
RECORDED_DIGITS='test(/^ivr::recorded_digits::/)'
WAIT_ESTIMATES='test(upper_bound_holds_for_nine_in_ten_callers_of_a_bank)'
FORECASTS='test(forecasts_of_a_real_history_beat_last_week)'
SEASONS='test(forecasts_of_a_real_history_match_mstl)'
REDACTION='test(error_rates_of_another_corpus)'
REAL_EMAILS='test(every_email_of_a_corpus_is_read)'

# earlier_release COMMIT: builds that release without its slow link-time optimisation, and prints the path of its server binary.
earlier_release() {
    make former FORMER="$1" PROFILE=measure >&2 && echo "$PWD/target/former/$1/target/measure/cordboard"
}

# slow_tests FILTER: runs the tests that `make test` ignores.
slow_tests() {
    local extra
    for extra in linphone ffmpeg speech firefox java; do tests/packages.sh $extra; done
    tests/cargo.sh nextest run --workspace --tests --locked --run-ignored only -E "$1"
}

# optimised_tests FILTER: runs slow end-to-end tests against the release build.
optimised_tests() {
    "$cargo" build "${RELEASE[@]}"
    CORDBOARD_OPTIMISED=$(realpath "$release_folder/cordboard") slow_tests "binary(e2e) and $1"
}

faults() {
    make packages load-programs
    "$release_folder/faults" "$@"
}

# simulate FLAG SEEDS: the simulator uses one core, so each core takes batches of five seeds.
simulate() {
    local first
    "$cargo" build "${RELEASE[@]}" -p sim --bin sim
    for ((first = 1; first <= $2; first += 5)); do
        echo --from $first --seeds $(($2 - first < 5 ? $2 - first + 1 : 5))
    done | xargs --no-run-if-empty -L 1 -P "$(nproc)" "$release_folder/sim" "$1"
}

upgrade_from() {
    local former
    former=$(earlier_release "$1")
    faults --former "$former"
}

# soak SEED_OFFSET: injects random faults for half of MINUTES.
soak() {
    faults --minutes $(((${MINUTES:-60} + 1) / 2)) ${SEED:+--seed $((SEED + $1))}
}

part_advisories() {
    tests/packages.sh
    tests/advisories.sh "${ADVISORY_DB:-}"
}

part_debug_build() { tests/cargo.sh build --workspace --bins --tests --locked; }
part_release_build() { "$cargo" build "${RELEASE[@]}" -p load-tests -p reference-centre -p sim; }

# `make test` does not check the workflows, or compile the benchmarks, the documentation's examples or the G.729 codec.
part_lints() {
    tests/packages.sh
    "$(tests/tool.sh actionlint)"
    "$cargo" clippy --workspace --all-targets --locked -- -D warnings
    tests/cargo.sh test --workspace --doc --locked
    "$cargo" nextest run -p media --locked --features media/g729
}

part_slow_unit_tests() { slow_tests "not (binary(e2e) or package(=acd) or package(=sim) or $FORECASTS or $SEASONS or $REDACTION or $REAL_EMAILS)"; }
part_acd_tests() { slow_tests "package(=acd) and not $WAIT_ESTIMATES"; }
part_simulator_tests() { slow_tests 'package(=sim)'; }

part_rewinds() {
    tests/packages.sh
    SEEDS=200 tests/cargo.sh nextest run --workspace --tests --locked \
        nobody_is_contacted_twice_or_against_their_will no_message_is_lost_or_repeated_in_random_histories
}

part_faults() {
    faults
    "$cargo" nextest run "${RELEASE[@]}" -p tests --test e2e leader_stability::
}

part_upgrade_from_4() { upgrade_from "$FORMER"; }
part_upgrade_from_13() { upgrade_from "$VERSION_13"; }
part_upgrade_from_14() { upgrade_from "$VERSION_14"; }

part_upgrade_from_15() {
    CORDBOARD_PREVIOUS=$(earlier_release "$PREVIOUS")
    export CORDBOARD_PREVIOUS
    faults --former "$CORDBOARD_PREVIOUS"
    slow_tests "$PREVIOUS_RELEASE"
}

part_reference_centre() {
    tests/packages.sh
    tests/cargo.sh nextest run --locked -p dev-features -p reference-centre
    make reference-centre SEED="${SEED:-1}"
}

part_reference_centre_upgrade() {
    local former
    former=$(earlier_release "$PREVIOUS")
    make reference-centre SEED=$((${SEED:-1} + 1)) CENTRE="--minutes 6 --no-faults --former $(dirname "$former")"
}

part_alert_tests() { slow_tests "binary(e2e) and $ALERT_TESTS"; }
part_desk_tests() { slow_tests "binary(e2e) and $DESK_TESTS"; }
part_campaign_tests() { slow_tests "binary(e2e) and $CAMPAIGN_TESTS"; }
part_speech_accuracy() { slow_tests "binary(e2e) and $SPEECH_ACCURACY"; }

part_wait_estimate_accuracy() { needs_data CALL_LOG; slow_tests "$WAIT_ESTIMATES"; }
part_forecast_accuracy() { needs_data FORECAST_HISTORY; slow_tests "$FORECASTS"; }
part_forecast_seasons() { needs_data FORECAST_MSTL; needs_data FORECAST_HISTORY; slow_tests "$SEASONS"; }
part_redaction_corpus() { needs_data DIALOGUES; slow_tests "$REDACTION"; }
part_mail_corpus() { needs_data MAIL_CORPUS; slow_tests "$REAL_EMAILS"; }
part_recorded_digits() { needs_data DIGIT_RECORDINGS; slow_tests "$RECORDED_DIGITS"; }

part_recording_tests() {
    CORDBOARD_VERSION_14=$(earlier_release "$VERSION_14")
    export CORDBOARD_VERSION_14
    slow_tests "binary(e2e) and $RECORDING_TESTS"
}

part_chat_load() { optimised_tests "$CHAT_LOAD"; }
part_history_backlog() { optimised_tests "$HISTORY_BACKLOG"; }
part_planning_load() { optimised_tests "$PLANNING_LOAD"; }

part_history_tests() {
    CORDBOARD_VERSION_14=$(earlier_release "$VERSION_14")
    export CORDBOARD_VERSION_14
    slow_tests "binary(e2e) and $HISTORY_TESTS and not ($PLANNING_LOAD or $HISTORY_BACKLOG or $PREVIOUS_RELEASE)"
}

part_other_slow_tests() {
    CORDBOARD_VERSION_13=$(earlier_release "$VERSION_13")
    CORDBOARD_VERSION_14=$(earlier_release "$VERSION_14")
    export CORDBOARD_VERSION_13 CORDBOARD_VERSION_14
    slow_tests "binary(e2e) and not ($ALERT_TESTS or $DESK_TESTS or $CAMPAIGN_TESTS or $HISTORY_TESTS or $RECORDING_TESTS or $CHAT_LOAD or $SPEECH_ACCURACY or $RECORDED_DIGITS)"
}

part_fuzz() { make fuzz FUZZ_SECONDS="${FUZZ_SECONDS:-300}"; }
part_simulation() { simulate --long "${SEEDS:-150}"; }
part_campaign_simulation() { simulate --campaigns "${SEEDS:-1000}"; }

part_packaging() {
    tests/packages.sh kubernetes
    make build
    k8s/python.sh k8s/release_test.py "$release_folder"
}

part_kubernetes() {
    make k8s
    target/kubernetes/bin/buf lint proto
}

part_soak_1() { soak 0; }
part_soak_2() { soak 1; }
