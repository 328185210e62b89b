//! Tests of the on-disk store of CDRs and events: reading, pruning, tracking missing records and
//! copying them from other nodes.

use std::path::Path;

use cluster::{CdrOutbox, CdrOutboxLimits};
use proto::v1::{
    AgentRecord, CallRecord, Counts, IntervalRecord, Record, RecordBatch, record::Kind,
};

use super::{
    RecordGap, RecordStore, StatisticsFilter,
    record_reader::{RecordFilter, RecordReader},
};
use crate::RecordCursor;

const SHARD: u32 = 1;

fn open(dir: &Path, records_per_shard_max: u64) -> RecordStore {
    let outbox = CdrOutbox::open(
        &dir.join("outbox"),
        CdrOutboxLimits { records_per_shard_max, ..CdrOutboxLimits::default() },
    )
    .expect("the records database opens");
    RecordStore::start(outbox, &[SHARD], |error| panic!("{error}"), || ())
        .expect("the record store starts")
}

fn call(call: u64) -> Record {
    Record {
        at_ms: 1_000 * call,
        kind: Some(Kind::Call(CallRecord { call, ended_ms: call, ..CallRecord::default() })),
        ..Record::default()
    }
}

fn agent(call: u64) -> Record {
    Record {
        at_ms: 1_000 * call,
        kind: Some(Kind::Agent(AgentRecord { call, ..AgentRecord::default() })),
        ..Record::default()
    }
}

fn reader(records: &RecordStore, cursor: &str, kinds: &[&str], batch_max: u32) -> RecordReader {
    let kinds: Vec<_> = kinds.iter().map(ToString::to_string).collect();
    let kinds = RecordFilter::parse(&kinds).expect("the record kinds parse");
    RecordReader::new(
        records.clone(),
        vec![SHARD],
        cursor.parse().expect("the cursor is valid"),
        kinds,
        batch_max,
    )
}

fn calls(batch: &RecordBatch) -> Vec<u64> {
    let call = |record: &Record| match &record.kind {
        Some(Kind::Call(call)) => call.call,
        Some(Kind::Agent(agent)) => agent.call,
        other => panic!("{other:?}"),
    };
    batch.records.iter().map(call).collect()
}

#[test]
fn consumer_resumes_from_its_cursor_within_an_entry() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 1_000);
    for index in 1..=10 {
        records.put(SHARD, index, vec![call(3 * index), call(3 * index + 1), call(3 * index + 2)]);
    }
    records.flush();
    let (mut cursor, mut read) = (RecordCursor::default().to_string(), Vec::new());
    // Use a new reader each time, as a consumer does after a lost connection.
    while let Some(batch) =
        reader(&records, &cursor, &[], 4).next_batch().expect("the read succeeds")
    {
        assert!(!batch.pruned && batch.records.len() <= 4);
        read.extend(calls(&batch));
        cursor = batch.cursor;
    }
    assert_eq!(read, (3..=32).collect::<Vec<_>>());
    // Storing the records of a log entry again, as after a restart, gives the consumer no
    // duplicates.
    records.put(SHARD, 10, vec![call(30), call(31), call(32)]);
    records.flush();
    assert_eq!(reader(&records, &cursor, &[], 4).next_batch().expect("the read succeeds"), None);
    records.put(SHARD, 11, vec![call(40)]);
    records.flush();
    let batch = reader(&records, &cursor, &[], 4)
        .next_batch()
        .expect("the read succeeds")
        .expect("another item is available");
    assert_eq!(calls(&batch), [40]);
    records.stop();
}

#[test]
fn cursor_advances_past_filtered_records() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 1_000);
    for index in 1..=20 {
        records.put(SHARD, index, vec![if index % 10 == 0 { call(index) } else { agent(index) }]);
    }
    (21..=24).for_each(|index| records.put(SHARD, index, vec![agent(index)]));
    records.flush();
    let mut calls_only = reader(&records, "c1", &["call"], 3);
    let first = calls_only
        .next_batch()
        .expect("the read succeeds")
        .expect("the reader returns the first call");
    assert_eq!(calls(&first), [10]);
    assert_eq!(
        calls(
            &calls_only
                .next_batch()
                .expect("the read succeeds")
                .expect("the reader returns the second call")
        ),
        [20]
    );
    assert_eq!(calls_only.next_batch().expect("the read succeeds"), None);
    let rest = calls_only
        .final_batch()
        .expect("a final batch moves the cursor past the skipped agent records");
    assert!(rest.records.is_empty());
    assert_eq!(calls_only.final_batch(), None);
    assert_eq!(
        reader(&records, &rest.cursor, &[], 3).next_batch().expect("the read succeeds"),
        None
    );
    assert!(RecordFilter::parse(&["calls".to_owned()]).is_err());
    records.stop();
}

#[test]
fn late_consumer_is_notified_of_pruning_once() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 32);
    records.put(SHARD, 1, vec![call(1)]);
    records.flush();
    let early = reader(&records, "c1", &[], 0)
        .next_batch()
        .expect("the read succeeds")
        .expect("the reader returns a batch")
        .cursor;
    for index in 2..=60 {
        records.put(SHARD, index, vec![call(index)]);
    }
    records.flush();
    let mut late = reader(&records, &early, &[], 10);
    let batch = late.next_batch().expect("the read succeeds").expect("the reader returns a batch");
    assert!(batch.pruned);
    let oldest = calls(&batch)[0];
    assert!(oldest > 20, "{oldest}");
    assert!(
        !late.next_batch().expect("the read succeeds").expect("the reader returns a batch").pruned
    );
    let complete = reader(&records, "c1", &[], 10)
        .next_batch()
        .expect("the read succeeds")
        .expect("the reader returns a batch");
    assert!(
        !complete.pruned,
        "a consumer that starts at the oldest record is not warned about pruning"
    );
    assert_eq!(calls(&complete)[0], oldest);
    let known = records.gaps(SHARD);
    assert_eq!(
        known,
        [RecordGap {
            after: 0,
            until: oldest - 1,
            from_ms: 0,
            until_ms: 1_000 * oldest,
            pruned: true
        }]
    );
    drop(late);
    records.stop();
    // After a restart, the store still knows which records were pruned.
    let records = open(dir.path(), 32);
    assert_eq!(records.gaps(SHARD), known);
    records.stop();
}

#[test]
fn snapshot_leaves_a_gap_between_stored_records() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 1_000);
    (1..=5).for_each(|index| records.put(SHARD, index, vec![call(index)]));
    records.on_snapshot_restored(SHARD, 50, 45_000);
    (51..=55).for_each(|index| records.put(SHARD, index, vec![call(index)]));
    records.flush();
    let mut consumer = reader(&records, "c1", &[], 0);
    let before =
        consumer.next_batch().expect("the read succeeds").expect("the reader returns a batch");
    assert_eq!((calls(&before), before.pruned), ((1..=5).collect(), false));
    let after =
        consumer.next_batch().expect("the read succeeds").expect("the reader returns a batch");
    assert_eq!((calls(&after), after.pruned), ((51..=55).collect(), true));
    assert_eq!(
        records.gaps(SHARD),
        [RecordGap { after: 5, until: 50, from_ms: 5_000, until_ms: 45_000, pruned: false }]
    );
    // If a replica began with a Raft snapshot, even a consumer that starts at the oldest record is
    // told that records are missing.
    records.on_snapshot_restored(2, 9, 9_000);
    records.put(2, 10, vec![call(10)]);
    records.flush();
    let mut second = RecordReader::new(
        records.clone(),
        vec![2],
        RecordCursor::default(),
        RecordFilter::default(),
        0,
    );
    assert!(
        second.next_batch().expect("the read succeeds").expect("the reader returns a batch").pruned
    );
    // A consumer that read the missing records on another node is not warned about them, because
    // its cursor is already past them.
    let elsewhere = reader(&records, "c1-1.33.0", &[], 0)
        .next_batch()
        .expect("the read succeeds")
        .expect("the reader returns a batch");
    assert_eq!((calls(&elsewhere), elsewhere.pruned), ((52..=55).collect(), false));
    records.stop();
}

#[test]
fn intervals_are_read_by_time_up_to_applied_index() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 1_000);
    let interval_ms = api_types::call_statistics::INTERVAL_MS;
    records.put(SHARD, 1, vec![call(1), interval(interval_ms, 5), interval(2 * interval_ms, 6)]);
    records.put(SHARD, 9, vec![interval(interval_ms, 7)]);
    records.flush();
    let offered = |from_ms, applied| -> Vec<u64> {
        let found = records.intervals(SHARD, ALL, from_ms, applied).expect("the read succeeds");
        found.into_iter().map(|interval| interval.counts.unwrap_or_default().offered).collect()
    };
    assert_eq!(offered(interval_ms, 9), [5, 7]);
    assert_eq!(offered(interval_ms + 1, 8), [5]);
    assert_eq!(offered(2 * interval_ms, 9), [6]);
    assert!(offered(3 * interval_ms, 9).is_empty());
    records.stop();
}

const ALL: StatisticsFilter<'_> = StatisticsFilter { tenant: "", subject: "", name: "" };

fn interval(from_ms: u64, offered: u64) -> Record {
    let counts = Some(Counts { offered, ..Counts::default() });
    let kind = Kind::Interval(IntervalRecord { from_ms, counts, ..IntervalRecord::default() });
    Record { at_ms: from_ms, kind: Some(kind), ..Record::default() }
}

fn offered(records: &RecordStore, from_ms: u64) -> Vec<u64> {
    let found = records.intervals(SHARD, ALL, from_ms, u64::MAX).expect("the read succeeds");
    found.into_iter().map(|interval| interval.counts.unwrap_or_default().offered).collect()
}

#[test]
fn record_from_the_future_expires_no_statistics() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 32);
    let day = 24 * 3_600_000;
    records.set_retention_time(2 * day);
    records.put(SHARD, 1, vec![interval(day, 5)]);
    records.put(SHARD, 2, vec![interval(900 * day, 6)]);
    records.flush();
    assert!(records.gaps(crate::statistics_shard(SHARD)).is_empty());
}

#[test]
fn statistics_are_retained_400_days_regardless_of_call_volume() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 32);
    let (interval_ms, day) = (api_types::call_statistics::INTERVAL_MS, 24 * 3_600_000);
    records.set_retention_time(402 * day);
    records.put(SHARD, 1, vec![interval(interval_ms, 5)]);
    (2..=100).for_each(|index| records.put(SHARD, index, vec![call(index)]));
    records.put(SHARD, 101, vec![interval(400 * day, 6)]);
    records.flush();
    let lost = |records: &RecordStore| {
        records.gaps(super::statistics_shard(SHARD)).iter().map(|gap| gap.until_ms).max()
    };
    assert_eq!((offered(&records, interval_ms), offered(&records, 400 * day)), (vec![5], vec![6]));
    assert!(
        records.gaps(SHARD)[0].until > 50 && lost(&records).is_none_or(|until_ms| until_ms == 0)
    );
    records.put(SHARD, 102, vec![interval(402 * day, 7)]);
    records.flush();
    assert_eq!((offered(&records, interval_ms), offered(&records, 400 * day)), (vec![], vec![6]));
    assert_eq!(lost(&records), Some(400 * day), "the pruned statistics are recorded as a gap");
    records.stop();
    let records = open(dir.path(), 32);
    assert_eq!((offered(&records, 402 * day), lost(&records)), (vec![7], Some(400 * day)));
    records.stop();
}

#[test]
fn statistics_are_filtered_by_subject_and_name() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 32);
    let of = |subject: &str, name: &str| {
        let (subject, name) = (subject.to_owned(), name.to_owned());
        let kind = Kind::Interval(IntervalRecord { subject, name, ..IntervalRecord::default() });
        Record { kind: Some(kind), ..Record::default() }
    };
    records.put(SHARD, 1, vec![of("queue", "sales"), of("queue", "support"), of("agent", "sales")]);
    records.flush();
    let found = |subject, name| {
        let found = records
            .intervals(SHARD, StatisticsFilter { tenant: "", subject, name }, 0, 9)
            .expect("the read succeeds");
        found.into_iter().map(|interval| interval.name).collect::<Vec<_>>()
    };
    assert_eq!(
        [found("queue", "sales"), found("queue", "")],
        [vec!["sales"], vec!["sales", "support"]]
    );
    assert_eq!([found("agent", ""), found("number", "")], [vec!["sales"], vec![]]);
    records.stop();
}

#[test]
fn statistics_of_an_earlier_release_are_migrated() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let outbox = CdrOutbox::open(&dir.path().join("outbox"), CdrOutboxLimits::default())
        .expect("the records database opens");
    let interval_ms = api_types::call_statistics::INTERVAL_MS;
    for index in 1..=9 {
        let both =
            [interval(index * interval_ms, index), interval(index * interval_ms, 10 * index)];
        let bytes =
            both.map(|record| (super::tag_of(&record), prost::Message::encode_to_vec(&record)));
        let row: Vec<_> =
            bytes.iter().map(|(tag, record)| cluster::TaggedOutboxRecord { tag, record }).collect();
        outbox.put(SHARD, index, &row).expect("the write is accepted");
    }
    drop(outbox);
    for _ in 0..2 {
        let records = open(dir.path(), 1_000_000);
        assert_eq!(
            [1, 5, 9].map(|at| offered(&records, at * interval_ms)),
            [[1, 10], [5, 50], [9, 90]].map(Vec::from)
        );
        records.stop();
    }
}

#[test]
fn missing_statistics_are_backfilled() {
    let dirs = [
        tempfile::tempdir().expect("the temporary directory is created"),
        tempfile::tempdir().expect("the temporary directory is created"),
    ];
    // Limit each store to 32 CDRs and events. The older statistics then exist only in their
    // long-term copy, so the test shows that this copy is transferred too.
    let [complete, incomplete] = [0, 1].map(|at| open(dirs[at].path(), 32));
    let interval_ms = api_types::call_statistics::INTERVAL_MS;
    (1..=100).for_each(|index| {
        complete.put(SHARD, index, vec![call(index), interval(index * interval_ms, index)])
    });
    incomplete.on_snapshot_restored(SHARD, 100, 100 * interval_ms);
    incomplete.flush();
    let statistics = super::statistics_shard(SHARD);
    while let Some(gap) = incomplete.gaps(statistics).into_iter().find(|gap| !gap.pruned) {
        let chunk =
            complete.read_chunk(statistics, gap.after, gap.until).expect("the read succeeds");
        assert!(chunk.through > gap.after, "{chunk:?}");
        incomplete.fill(statistics, chunk);
    }
    assert_eq!([2, 99].map(|at| offered(&incomplete, at * interval_ms)), [vec![2], vec![99]]);
    assert!(
        incomplete.ended_calls("", 9, |_| true).is_empty() && !incomplete.gaps(SHARD).is_empty(),
        "copying statistics copies no call records"
    );
    complete.stop();
    incomplete.stop();
}

#[test]
fn returning_shard_is_reloaded_from_the_outbox() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 1_000);
    (1..=5).for_each(|index| records.put(SHARD, index, vec![call(index)]));
    records.on_snapshot_restored(SHARD, 50, 45_000);
    records.flush();
    let (ended, gaps) = (records.ended_calls("", 10, |_| true), records.gaps(SHARD));
    assert_eq!((ended.len(), gaps.len()), (5, 1));
    records.stop();
    let outbox = CdrOutbox::open(&dir.path().join("outbox"), CdrOutboxLimits::default())
        .expect("the records database opens");
    let records = RecordStore::start(outbox, &[], |error| panic!("{error}"), || ())
        .expect("the record store starts");
    assert!(records.ended_calls("", 10, |_| true).is_empty() && records.gaps(SHARD).is_empty());
    for _ in 0..2 {
        records.load(SHARD).expect("the read succeeds");
        assert_eq!(
            (records.ended_calls("", 10, |_| true), records.gaps(SHARD)),
            (ended.clone(), gaps.clone())
        );
    }
    records.stop();
}

/// Copies the first range of records that one store is missing from the store `complete`, and
/// returns the copied log index ranges as (from, through).
fn fill(incomplete: &RecordStore, complete: &RecordStore) -> Vec<(u64, u64)> {
    let gap = incomplete.gaps(SHARD)[0];
    let (mut after, mut copied) = (gap.after, Vec::new());
    while after < gap.until {
        let chunk = complete.read_chunk(SHARD, after, gap.until).expect("the read succeeds");
        assert!(chunk.is_valid() && chunk.from >= after && chunk.through <= gap.until, "{chunk:?}");
        if chunk.through == chunk.from {
            break;
        }
        after = chunk.through;
        copied.push((chunk.from, chunk.through));
        incomplete.fill(SHARD, chunk);
    }
    copied
}

fn all(records: &RecordStore) -> (Vec<u64>, bool) {
    let (mut found, mut pruned, mut reader) = (Vec::new(), false, reader(records, "c1", &[], 0));
    while let Some(batch) = reader.next_batch().expect("the read succeeds") {
        found.extend(calls(&batch));
        pruned |= batch.pruned;
    }
    (found, pruned)
}

#[test]
fn backfilled_records_are_indistinguishable_from_local_ones() {
    let dirs = [
        tempfile::tempdir().expect("the temporary directory is created"),
        tempfile::tempdir().expect("the temporary directory is created"),
    ];
    let [complete, incomplete] = [0, 1].map(|at| open(dirs[at].path(), 100_000));
    // Include entries with no records, with several records, and one that is larger than a chunk.
    let of = |index: u64| -> Vec<Record> {
        match index {
            30 => (0..3_000)
                .map(|at| Record { tenant: "t".repeat(200), ..call(30_000 + at) })
                .collect(),
            _ if index.is_multiple_of(7) => Vec::new(),
            _ => vec![agent(index), call(index)],
        }
    };
    let put = |records: &RecordStore, from, to| {
        (from..=to).filter(|at| at % 7 != 0).for_each(|at| records.put(SHARD, at, of(at)));
    };
    put(&complete, 1, 55);
    put(&incomplete, 1, 5);
    incomplete.on_snapshot_restored(SHARD, 49, 49_000);
    put(&incomplete, 50, 55);
    incomplete.flush();
    assert!(all(&incomplete).1);
    assert!(incomplete.call_records(SHARD, "", 40).expect("the read succeeds").is_empty());
    // When this store serves records to another node, its chunks leave out the range that it is
    // missing itself.
    let chunk = incomplete.read_chunk(SHARD, 0, 55).expect("the read succeeds");
    assert_eq!((chunk.from, chunk.through), (0, 5));
    let chunk = incomplete.read_chunk(SHARD, 7, 55).expect("the read succeeds");
    assert_eq!((chunk.from, chunk.through), (49, 55));

    let copied = fill(&incomplete, &complete);
    assert_eq!(copied, [(5, 29), (29, 30), (30, 49)]);
    assert_eq!((all(&incomplete), incomplete.gaps(SHARD)), (all(&complete), vec![]));
    assert!(!all(&incomplete).1);
    for call in [40, 30_007] {
        assert_eq!(
            incomplete.call_records(SHARD, "", call).expect("the read succeeds"),
            complete.call_records(SHARD, "", call).expect("the read succeeds")
        );
    }
    assert_eq!(
        incomplete.ended_calls("t", 9_000, |_| true),
        complete.ended_calls("t", 9_000, |_| true)
    );
    incomplete.stop();
    let incomplete = open(dirs[1].path(), 100_000);
    assert_eq!((all(&incomplete), incomplete.gaps(SHARD)), (all(&complete), vec![]));
    incomplete.stop();
    complete.stop();
}

#[test]
fn backfill_continues_past_an_unfillable_gap() {
    let dirs = [
        tempfile::tempdir().expect("the temporary directory is created"),
        tempfile::tempdir().expect("the temporary directory is created"),
    ];
    let [other, incomplete] = [0, 1].map(|at| open(dirs[at].path(), 1_000));
    (1..=20).for_each(|index| other.put(SHARD, index, vec![call(index)]));
    other.on_snapshot_restored(SHARD, 30, 30_000);
    (31..=50).for_each(|index| other.put(SHARD, index, vec![call(index)]));
    incomplete.on_snapshot_restored(SHARD, 40, 40_000);
    (41..=50).for_each(|index| incomplete.put(SHARD, index, vec![call(index)]));
    incomplete.flush();
    assert_eq!(fill(&incomplete, &other), [(0, 20), (30, 40)]);
    let left = RecordGap { after: 20, until: 30, from_ms: 20_000, until_ms: 31_000, pruned: false };
    assert_eq!(incomplete.gaps(SHARD), [left]);
    assert_eq!(all(&incomplete), ((1..=20).chain(31..=50).collect(), true));
    assert!(fill(&incomplete, &other).is_empty());
    incomplete.stop();
    let incomplete = open(dirs[1].path(), 1_000);
    assert_eq!(incomplete.gaps(SHARD), [left]);
    incomplete.stop();
    other.stop();
}

#[test]
fn pruned_ranges_need_no_backfill() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 32);
    (1..=5).for_each(|index| records.put(SHARD, index, vec![call(index)]));
    records.on_snapshot_restored(SHARD, 20, 20_000);
    (21..=30).for_each(|index| records.put(SHARD, index, vec![call(index)]));
    records.on_snapshot_restored(SHARD, 40, 40_000);
    (41..=70).for_each(|index| records.put(SHARD, index, vec![call(index)]));
    records.flush();
    let missing = || {
        records
            .gaps(SHARD)
            .iter()
            .filter(|gap| !gap.pruned)
            .map(|gap| gap.until)
            .collect::<Vec<_>>()
    };
    assert_eq!(missing(), [40]);
    // Copy in records that are old enough to be pruned immediately. Their range must still be
    // removed from the list of ranges to fetch.
    let entries = (31..=40).map(|index| (index, vec![call(index)])).collect();
    records.fill(SHARD, super::RecordChunk { from: 30, through: 40, entries });
    assert!(missing().is_empty(), "{:?}", records.gaps(SHARD));
    assert!(!all(&records).1);
    records.stop();
}

#[test]
fn reader_never_silently_skips_records_during_backfill() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 100_000);
    let last = 1_200;
    let rounds = 24;
    for round in 0..rounds {
        let shard = 1 + round;
        let put = |index: u64| records.put(shard, index, vec![call(index)]);
        (1..=5).for_each(put);
        records.on_snapshot_restored(shard, 1_000, 0);
        (1_001..=last).for_each(put);
        records.flush();
        let filling = std::thread::spawn({
            let records = records.clone();
            move || {
                for from in (5..1_000).step_by(5) {
                    let through = (from + 5).min(1_000);
                    let entries =
                        (from + 1..=through).map(|index| (index, vec![call(index)])).collect();
                    records.fill(shard, super::RecordChunk { from, through, entries });
                }
            }
        });
        while !filling.is_finished() || !records.gaps(shard).is_empty() {
            let mut reader = RecordReader::new(
                records.clone(),
                vec![shard],
                RecordCursor::default(),
                RecordFilter::default(),
                40,
            );
            let mut next = 1;
            while let Some(batch) = reader.next_batch().expect("the read succeeds") {
                let found = calls(&batch);
                assert!(
                    batch.pruned || found[0] == next,
                    "{found:?} follows {} without a reported gap",
                    next - 1
                );
                assert!(found.is_sorted_by(|one, next| one + 1 == *next), "{found:?}");
                next = found.last().expect("the result is not empty") + 1;
            }
            assert_eq!(next, last + 1);
        }
        filling.join().expect("the backfill thread does not panic");
    }
    records.stop();
}

#[test]
fn records_of_a_removed_replica_are_still_served() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 1_000);
    (1..=5).for_each(|index| records.put(SHARD, index, vec![call(index)]));
    records.on_snapshot_restored(SHARD, 20, 20_000);
    (21..=30).for_each(|index| records.put(SHARD, index, vec![call(index)]));
    records.stop();
    let outbox = CdrOutbox::open(&dir.path().join("outbox"), CdrOutboxLimits::default())
        .expect("the records database opens");
    let records = RecordStore::start(outbox, &[], |error| panic!("{error}"), || ())
        .expect("the record store starts");
    let bounds = |after, until| {
        let chunk = records
            .read_chunk_of_removed_shard(SHARD, after, until)
            .expect("the read succeeds")
            .expect("the result is not empty");
        (chunk.from, chunk.through, chunk.entries.len())
    };
    assert_eq!(
        [bounds(0, 50), bounds(5, 50), bounds(25, 28)],
        [(0, 5, 5), (20, 30, 10), (25, 28, 3)]
    );
    assert!(records.read_chunk_of_removed_shard(2, 0, 50).expect("the read succeeds").is_none());
    records.stop();
}

#[test]
fn unrecorded_pruning_is_detected_at_startup() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let folder = dir.path().join("outbox");
    let limits = CdrOutboxLimits { records_per_shard_max: 32, ..CdrOutboxLimits::default() };
    let outbox = CdrOutbox::open(&folder, limits).expect("the records database opens");
    for index in 1..=60 {
        let record = prost::Message::encode_to_vec(&call(index));
        // Simulate a crash between pruning old records and marking them as missing, by writing to
        // the database directly instead of through `RecordStore`.
        outbox
            .put(SHARD, index, &[cluster::TaggedOutboxRecord { tag: b"", record: &record }])
            .expect("the write is accepted");
    }
    drop(outbox);
    let records = open(dir.path(), 32);
    let chunk = records.read_chunk(SHARD, 0, 60).expect("the read succeeds");
    assert!(chunk.from > 20 && chunk.through == 60, "{chunk:?}");
    assert_eq!(chunk.entries.first().map(|(index, _)| *index), Some(chunk.from + 1));
    records.stop();
}

#[test]
fn low_disk_space_prunes_oldest_records_and_leaves_gap() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let limits = CdrOutboxLimits {
        disk_space: |_| Ok(cluster::DiskSpace { size: 100, free: 1 }),
        ..CdrOutboxLimits::default()
    };
    let outbox =
        CdrOutbox::open(&dir.path().join("outbox"), limits).expect("the records database opens");
    let records = RecordStore::start(outbox.clone(), &[SHARD], |error| panic!("{error}"), || ())
        .expect("the record store starts");
    for index in 1..=5_000 {
        records.put(SHARD, index, vec![call(index)]);
    }
    records.flush();
    let (kept, gaps) = (outbox.len(SHARD), records.gaps(SHARD));
    assert!(
        (1_000..=3_000).contains(&kept),
        "old records are pruned as fast as new ones arrive: {kept} remain"
    );
    assert!(
        matches!(gaps[..], [RecordGap { after: 0, until, pruned: true, .. }] if until == 5_000 - kept),
        "{gaps:?}"
    );
    records.stop();
}

#[test]
fn cursor_can_be_positioned_by_time() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 1_000);
    assert_eq!(records.key_before(SHARD, 5_000).expect("the read succeeds"), None);
    // Use only every seventh log index, because many Raft log entries produce no records.
    for index in 1..=40 {
        records.put(SHARD, 7 * index, vec![call(2 * index), call(2 * index + 1)]);
    }
    records.flush();
    for time in 0..=90 {
        let from = records.key_before(SHARD, 1_000 * time).expect("the read succeeds");
        let mut cursor = RecordCursor::default();
        from.into_iter().for_each(|key| cursor.advance_to(key));
        let mut reader = reader(&records, &cursor.to_string(), &[], 500);
        let read = reader
            .next_batch()
            .expect("the read succeeds")
            .map_or_else(Vec::new, |batch| calls(&batch));
        let wanted: Vec<u64> = (2..=81).filter(|call| *call >= time).collect();
        assert!(read.ends_with(&wanted) && read.len() <= wanted.len() + 2, "{time}: {read:?}");
    }
    records.stop();
}

#[test]
fn shutdown_channel_is_not_woken_by_writes() {
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let records = open(dir.path(), 100);
    let (written, stopping) = (records.written(), records.stopping());
    records.put(SHARD, 1, vec![call(1)]);
    records.flush();
    assert_eq!(
        [written.has_changed().ok(), stopping.has_changed().ok()],
        [Some(true), Some(false)]
    );
    records.end_streams();
    assert!(*stopping.borrow() && written.borrow().is_none());
    records.stop();
}
