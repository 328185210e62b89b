//! Tests of the statistics counters and the metrics derived from them.

use super::*;

/// Returns counters with pseudo-random values below a limit. The same seed gives the same values.
fn random_counts(seed: u64, limit: u64) -> Counts {
    let mut seed = seed;
    let mut next = || {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (seed >> 11) % limit
    };
    let mut counts = Counts::default();
    for at in 0..counts.fields().len() {
        if let Value::Number(_) = counts.get(at) {
            counts.set(at, Value::Number(next()));
        }
    }
    (0..AGENT_STATES.len()).for_each(|state| counts.add_time(state, next()));
    for _ in 0..50 {
        counts.waits.get_or_insert_default().add(next() % (1 << 25));
        counts.handles.get_or_insert_default().add(next() % (1 << 25));
    }
    counts
}

fn sample_count(histogram: Option<&Histogram>) -> u64 {
    histogram.map_or(0, |histogram| histogram.buckets.iter().map(|count| u64::from(*count)).sum())
}

#[test]
fn each_metric_matches_its_definition() {
    let mut buckets = vec![0; 24];
    (buckets[4], buckets[8], buckets[23]) = (10, 8, 2);
    let counts = Counts {
        offered: 25,
        answered: 20,
        abandoned: 5,
        abandoned_short: 1,
        within_threshold: 18,
        wait_ms: 200_000,
        abandon_ms: 99_000,
        talk_ms: 3_000_000,
        hold_ms: 100_000,
        wrap_up_ms: 300_000,
        state_ms: vec![9_000, 1_000, 2_000, 0, 4_000, 1_000, 0, 2_000, 0],
        ..Counts::default()
    };
    assert_eq!(counts.service_level_permille(), Some(750), "the service level is 18 of 24 calls");
    assert_eq!(counts.abandonment_permille(), Some(167), "the abandonment rate is 4 of 24 calls");
    assert_eq!((counts.asa_ms(), counts.aht_ms()), (Some(10_000), Some(170_000)));
    assert_eq!(
        counts.occupancy_permille(),
        Some(778),
        "the occupancy is 7 of 9 seconds, excluding the break"
    );
    assert_eq!(
        (counts.signed_in_ms(), counts.time_in_ms(&["ready", "wrap-up", "nowhere"])),
        (10_000, 4_000)
    );
    let waits = Histogram { buckets };
    assert_eq!(waits.quantile_ms(500), Some((3_000, Some(5_000))));
    assert_eq!(waits.quantile_ms(950), Some((14_400_000, None)));
}

#[test]
fn short_abandons_count_neither_for_nor_against_the_service_level() {
    let counts = Counts {
        offered: 110,
        answered: 90,
        abandoned: 20,
        abandoned_short: 10,
        within_threshold: 80,
        ..Counts::default()
    };
    assert_eq!(
        (counts.service_level_permille(), counts.abandonment_permille()),
        (Some(800), Some(100))
    );
}

#[test]
fn empty_counters_have_no_ratios() {
    let nothing = Counts::default();
    assert!(nothing.is_empty());
    assert_eq!((nothing.service_level_permille(), nothing.abandonment_permille()), (None, None));
    assert_eq!(
        (nothing.asa_ms(), nothing.aht_ms(), nothing.occupancy_permille()),
        (None, None, None)
    );
    assert_eq!(Histogram::default().quantile_ms(500), None);
    let all_short = Counts { offered: 3, abandoned: 3, abandoned_short: 3, ..Counts::default() };
    assert!(!all_short.is_empty());
    assert_eq!(
        (all_short.service_level_permille(), all_short.abandonment_permille()),
        (None, None),
        "the ratios are undefined if all calls are short abandons"
    );
}

#[test]
fn service_level_is_capped_at_one_hundred_percent() {
    let counts = Counts { offered: 1, answered: 2, within_threshold: 2, ..Counts::default() };
    assert_eq!(counts.service_level_permille(), Some(1000));
}

#[test]
fn adding_intervals_sums_every_counter() {
    let parts: Vec<Counts> = (0..20).map(|seed| random_counts(seed, 1 << 40)).collect();
    let mut forward = Counts::default();
    parts.iter().for_each(|part| forward.add(part));
    let mut backward = Counts::default();
    parts.iter().rev().for_each(|part| backward.add(part));
    assert_eq!(forward, backward);
    let mut sums = 0;
    for (at, field) in forward.fields().iter().enumerate() {
        if let Value::Number(sum) = forward.get(at) {
            assert_eq!(
                sum,
                parts.iter().map(|part| element_at(&part.get(at), 0)).sum::<u64>(),
                "{}",
                field.name
            );
            sums += 1;
        }
    }
    assert!(sums >= 20, "too few counters were summed: {sums}");
    for state in 0..AGENT_STATES.len() {
        assert_eq!(
            forward.state_ms[state],
            parts.iter().map(|part| part.state_ms[state]).sum::<u64>()
        );
    }
    assert_eq!(
        (sample_count(forward.waits.as_ref()), sample_count(forward.handles.as_ref())),
        (1000, 1000)
    );
    let before = forward.clone();
    forward.add(&Counts::default());
    assert_eq!(forward, before);
}

#[test]
fn adding_empty_counters_allocates_nothing() {
    let mut sum = Counts::default();
    sum.add(&Counts::default());
    sum.add_time(2, 0);
    assert_eq!(sum, Counts::default());
    assert!(sum.state_ms.capacity() == 0 && sum.waits.is_none() && sum.handles.is_none());
}

#[test]
fn counters_saturate() {
    let mut full = random_counts(1, 1 << 40);
    for at in 0..full.fields().len() {
        if let Value::Number(_) = full.get(at) {
            full.set(at, Value::Number(u64::MAX));
        }
    }
    (full.abandoned_short, full.undecided, full.ended_in_ivr) = (5, 0, 0);
    full.state_ms = vec![u64::MAX; 40];
    full.waits = Some(Histogram { buckets: vec![u32::MAX; 40] });
    let again = full.clone();
    full.add(&again);
    full.waits.get_or_insert_default().add(3);
    full.add_time(0, 3);
    assert_eq!((full.wait_ms, full.talk_ms, full.abandoned_short), (u64::MAX, u64::MAX, 10));
    assert_eq!(full.state_ms, [u64::MAX; 40]);
    let waits = full.waits.clone().expect("the waiting time histogram exists");
    assert_eq!(waits.buckets, [u32::MAX; 40]);
    assert_eq!(
        waits.quantile_ms(950),
        Some((14_400_000, None)),
        "additional buckets count as the last bucket"
    );
    assert_eq!(
        (full.service_level_permille(), full.occupancy_permille()),
        (Some(1000), Some(1000))
    );
    assert!(waits.quantile_ms(u64::MAX).is_some() && full.aht_ms().is_some());
    let half = Counts { offered: u64::MAX, within_threshold: u64::MAX / 2, ..Counts::default() };
    assert_eq!(half.service_level_permille(), Some(500));
}

#[test]
fn bucket_bounds_are_ascending_and_exclusive() {
    assert!(BOUNDS_MS.is_sorted_by(|a, b| a < b));
    for (bucket, bound) in BOUNDS_MS.into_iter().enumerate() {
        let mut histogram = Histogram::default();
        histogram.add(bound - 1);
        histogram.add(bound);
        assert_eq!((histogram.buckets[bucket], histogram.buckets[bucket + 1]), (1, 1));
    }
    let mut histogram = Histogram::default();
    histogram.add(0);
    histogram.add(u64::MAX);
    assert_eq!((histogram.buckets[0], histogram.buckets[BUCKETS - 1]), (1, 1));
}

#[test]
fn the_true_quantile_lies_in_the_interval() {
    let mut seed = 3_u64;
    for size in [1_u64, 2, 3, 10, 999, 1000, 1001] {
        let mut values: Vec<u64> = (0..size)
            .map(|_| {
                seed = seed
                    .wrapping_mul(6_364_136_223_846_793_005)
                    .wrapping_add(1_442_695_040_888_963_407);
                (seed >> 39) >> ((seed >> 20) % 25)
            })
            .collect();
        let mut histogram = Histogram::default();
        values.iter().for_each(|value| histogram.add(*value));
        values.sort_unstable();
        for permille in [0, 1, 333, 500, 800, 950, 999, 1000, 5000] {
            let rank = (size * permille.min(1000)).div_ceil(1000).max(1);
            let quantile = values[usize::try_from(rank).expect("the rank fits in usize") - 1];
            let (from, to) = histogram.quantile_ms(permille).expect("the histogram is not empty");
            assert!(
                from <= quantile && to.is_none_or(|to| quantile < to),
                "quantile {permille} of {size} samples lies outside {from}..{to:?}"
            );
        }
    }
}

#[test]
fn histograms_of_different_lengths_lose_no_samples() {
    let few = || Counts { waits: Some(Histogram { buckets: vec![1, 2] }), ..Counts::default() };
    let mut sum = few();
    sum.add(&Counts { waits: Some(Histogram { buckets: vec![1, 1, 5] }), ..Counts::default() });
    assert_eq!(sum.waits, Some(Histogram { buckets: vec![2, 3, 5] }));
    sum.waits.get_or_insert_default().add(u64::MAX);
    assert_eq!(sample_count(sum.waits.as_ref()), 11);
    let many = Histogram { buckets: vec![1; BUCKETS + 5] };
    sum.add(&Counts { waits: Some(many), ..Counts::default() });
    assert_eq!(sample_count(sum.waits.as_ref()), 11 + 24 + 5);
    sum.add(&few());
    assert_eq!(sample_count(sum.waits.as_ref()), 11 + 24 + 5 + 3);
}
