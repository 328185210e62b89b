//! A short, bounded run of the fuzzer. For longer runs, use `cargo run -p sip --example fuzz --
//! --seconds 60 --seed 1`.

use std::collections::BTreeSet;

#[test]
fn fuzzed_input_never_breaks_the_endpoint() {
    let mut reached = BTreeSet::new();
    for seed in 0..10 {
        let mut fuzzer = crate::fuzzing::Fuzzer::new(seed);
        for _ in 0..1_500 {
            fuzzer.round();
        }
        fuzzer.close();
        assert!(fuzzer.sent > 300, "seed {seed} made the endpoint send too few messages");
        reached.extend(fuzzer.reached.into_keys());
    }
    for kind in [
        "Offered",
        "Offered by a phone",
        "Ringing",
        "EarlyMedia",
        "Resolve",
        "Answered",
        "Confirmed",
        "MediaChanged",
        "Digit",
        "Referred",
        "Redirected",
        "Bound",
        "Pinged",
        "Ended",
    ] {
        assert!(reached.contains(kind), "no run produced the effect {kind}: {reached:?}");
    }
}
