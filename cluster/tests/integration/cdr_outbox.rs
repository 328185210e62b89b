//! Tests of `CdrOutbox`, a node's store of call detail records and events, on a real disk.

use std::path::Path;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::disk_usage::allocated_bytes;
use cluster::{
    CdrOutbox, CdrOutboxLimits, DiskSpace, OutboxRecordKey, OutboxUsage, TaggedOutboxRecord,
};

fn key(shard: u32, index: u64, position: u32) -> OutboxRecordKey {
    OutboxRecordKey { shard, index, position }
}

/// Stores the records that one Raft log entry produced, given as pairs of lookup tag and content.
/// Returns false if they were already stored.
fn put(
    outbox: &CdrOutbox,
    shard: u32,
    index: u64,
    records: &[(&'static str, &'static str)],
) -> bool {
    let tagged = |(tag, record): &(&'static str, &'static str)| TaggedOutboxRecord {
        tag: tag.as_bytes(),
        record: record.as_bytes(),
    };
    outbox
        .put(shard, index, &records.iter().map(tagged).collect::<Vec<_>>())
        .expect("the records are stored")
}

#[test]
fn duplicate_put_is_ignored_across_restart() {
    let folder = tempfile::tempdir().expect("the temporary directory is created");
    let path = folder.path().join("outbox");
    let outbox = CdrOutbox::open(&path, CdrOutboxLimits::default()).expect("the outbox opens");
    assert!(put(&outbox, 1, 10, &[("call-1", "offered"), ("call-2", "offered")]));
    assert!(put(&outbox, 1, 12, &[("call-1", "ended")]));
    assert!(put(&outbox, 2, 5, &[("call-1", "elsewhere")]));
    assert!(!put(&outbox, 1, 10, &[("call-1", "offered"), ("call-2", "offered")]));
    outbox.sync().expect("the sync succeeds");
    drop(outbox);

    let outbox = CdrOutbox::open(&path, CdrOutboxLimits::default()).expect("the outbox opens");
    assert!(!put(&outbox, 1, 12, &[("call-1", "ended")]));
    assert_eq!(outbox.len(1), 3);
    let read = outbox.read(key(1, 10, 1), 10).expect("the read succeeds");
    assert_eq!(read, [(key(1, 10, 1), b"offered".to_vec()), (key(1, 12, 0), b"ended".to_vec())]);
    let one = outbox.read_tagged(1, b"call-1").expect("the read succeeds");
    assert_eq!(one, [(key(1, 10, 0), b"offered".to_vec()), (key(1, 12, 0), b"ended".to_vec())]);
    let newest = outbox.read_last(1, 1).expect("the read succeeds");
    assert_eq!(newest, [(key(1, 12, 0), b"ended".to_vec())]);
}

#[test]
fn oldest_records_are_pruned_at_limit() {
    let folder = tempfile::tempdir().expect("the temporary directory is created");
    let limits = CdrOutboxLimits { records_per_shard_max: 100, ..CdrOutboxLimits::default() };
    let outbox = CdrOutbox::open(&folder.path().join("outbox"), limits).expect("the outbox opens");
    for index in 1..=1_000 {
        put(&outbox, 1, index, &[("call", "record")]);
    }
    put(&outbox, 2, 1, &[("call", "of another shard")]);
    assert!((100..=107).contains(&outbox.len(1)), "{}", outbox.len(1));
    let left = outbox.read(key(1, 0, 0), 1_000).expect("the read succeeds");
    assert_eq!(left.len() as u64, outbox.len(1));
    assert_eq!(left.last().map(|(key, _)| key.index), Some(1_000));
    assert_eq!(outbox.read_tagged(1, b"call").expect("the read succeeds").len(), left.len());
    assert_eq!(outbox.len(2), 1);
}

#[test]
fn the_limit_deletes_only_exported_records() {
    let folder = tempfile::tempdir().expect("the temporary directory is created");
    let limits = CdrOutboxLimits {
        records_per_shard_max: 100,
        disk_space: |_| Ok(DiskSpace { size: 10_000_000, free: 1_530_000 }),
        ..CdrOutboxLimits::default()
    };
    let outbox = CdrOutbox::open(&folder.path().join("outbox"), limits).expect("the outbox opens");
    let oldest_after = |indexes: std::ops::RangeInclusive<u64>| {
        for index in indexes {
            put(&outbox, 1, index, &[("call", "record")]);
        }
        outbox.read(key(1, 0, 0), 1).expect("the read succeeds")[0].0.index
    };
    outbox.expect_export(true);
    assert_eq!(oldest_after(1..=500), 1, "nothing is known to be exported");
    assert!(matches!(outbox.usage(), OutboxUsage { stored: 500, room: 1_000, added: 500, .. }));
    outbox.mark_exported(2, 500);
    outbox.mark_exported(1, 200);
    assert_eq!(oldest_after(501..=1_000), 201);
    outbox.mark_exported(1, 1_000);
    assert_eq!(oldest_after(1_001..=1_001), 902);
    assert_eq!(oldest_after(1_002..=1_300), 1_001);
    outbox.expect_export(false);
    assert_eq!(oldest_after(1_301..=1_301), 1_202);
}

#[test]
fn unexported_records_last_as_long_as_forecast_and_never_outgrow_the_memory() {
    // Half of the memory holds 1,000 records.
    for (quiet_shards, exported, room) in
        [(0, 0, 1_000), (0, 100, 1_000), (3, 100, 700), (12, 100, 100)]
    {
        let folder = tempfile::tempdir().expect("the temporary directory is created");
        let limits = CdrOutboxLimits {
            records_per_shard_max: 100,
            memory_bytes: 320_000,
            disk_space: |_| Ok(DiskSpace { size: 1 << 40, free: 1 << 40 }),
            ..CdrOutboxLimits::default()
        };
        let outbox =
            CdrOutbox::open(&folder.path().join("outbox"), limits).expect("the outbox opens");
        let add = |shard, records| {
            for _ in 0..records {
                put(&outbox, shard, outbox.last_index(shard) + 1, &[("call", "record")]);
            }
        };
        outbox.expect_export(true);
        (0..quiet_shards).for_each(|shard| add(shard + 2, 100));
        add(1, exported);
        outbox.mark_exported(1, exported);
        assert_eq!(outbox.usage().room_beside(0), room);

        add(1, room);
        assert_eq!(outbox.count(1, exported, u64::MAX).expect("the records are counted"), room);
        assert_eq!(outbox.usage().room_beside(room), 0);

        add(1, 500);
        assert!(((room - 100).max(100)..=room + 6).contains(&outbox.len(1)), "{}", outbox.len(1));
        assert!((0..quiet_shards).all(|shard| outbox.len(shard + 2) == 100));
    }
}

#[test]
fn reads_filter_and_order_records_within_entry() {
    let folder = tempfile::tempdir().expect("the temporary directory is created");
    let outbox = CdrOutbox::open(&folder.path().join("outbox"), CdrOutboxLimits::default())
        .expect("the outbox opens");
    put(
        &outbox,
        1,
        7,
        &[
            ("call-1", "offered"),
            ("call-2", "offered"),
            ("", "agent ready"),
            ("call-1", "answered"),
        ],
    );
    let of_call = outbox.read_tagged(1, b"call-1").expect("the read succeeds");
    assert_eq!(
        of_call,
        [(key(1, 7, 0), b"offered".to_vec()), (key(1, 7, 3), b"answered".to_vec())]
    );
    let newest = outbox.read_last(1, 2).expect("the read succeeds");
    assert_eq!(
        newest,
        [(key(1, 7, 3), b"answered".to_vec()), (key(1, 7, 2), b"agent ready".to_vec())]
    );
    assert_eq!(
        outbox.read(key(1, 7, 1), 1).expect("the read succeeds"),
        [(key(1, 7, 1), b"offered".to_vec())]
    );
}

#[test]
fn quiet_shard_does_not_pin_disk_space() {
    const RECORD: usize = 300;
    const COMPACTION_WAIT_MAX: Duration = Duration::from_millis(50);
    let folder = tempfile::tempdir_in("/dev/shm")
        .or_else(|_| tempfile::tempdir())
        .expect("the temporary directory is created");
    let path = folder.path().join("outbox");
    let limits = CdrOutboxLimits {
        records_per_shard_max: 1_000,
        compaction_interval_ms: 5,
        ..CdrOutboxLimits::default()
    };
    let outbox = CdrOutbox::open(&path, limits).expect("the outbox opens");
    let mut index = 0_u64;
    let mut write = |count: u64| {
        for _ in 0..count {
            index += 1;
            // Shard 0 receives few records and stays far below its limit.
            let shard = if index.is_multiple_of(250) { 0 } else { 1 + index as u32 % 3 };
            outbox
                .put(
                    shard,
                    index,
                    &[TaggedOutboxRecord { tag: &index.to_be_bytes(), record: &[7; RECORD] }],
                )
                .expect("the records are stored");
        }
        outbox.sync().expect("the sync succeeds");
        allocated_bytes(&path)
    };
    for _ in 0..80 {
        write(500);
    }
    // Most records have been pruned, so disk usage must eventually fall to half of the total bytes
    // written. Keep writing until it does, to show that new records reuse the freed space.
    let (mut held, mut batches) = (u64::MAX, 80 * 500 / 100);
    while held > batches * 100 * RECORD as u64 / 2 {
        assert!(
            batches < 1_000,
            "{held} bytes are still allocated after {} records",
            batches * 100
        );
        held = write(100);
        batches += 1;
        // Give the compaction thread time to run.
        let deadline = Instant::now() + COMPACTION_WAIT_MAX;
        while allocated_bytes(&path) == held && Instant::now() < deadline {
            sleep(Duration::from_millis(1));
        }
    }
}

/// A small tmpfs mount. Creating it requires root.
struct TmpfsMount(tempfile::TempDir);

impl TmpfsMount {
    fn of_megabytes(megabytes: u32) -> Self {
        let folder = tempfile::tempdir().expect("the temporary directory is created");
        let size = format!("size={megabytes}m");
        let mounted = Command::new("mount")
            .args(["-t", "tmpfs", "-o", &size, "tmpfs"])
            .arg(folder.path())
            .status();
        assert!(mounted.expect("the mount command runs").success(), "this test must run as root");
        Self(folder)
    }

    fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for TmpfsMount {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("--lazy").arg(self.path()).status();
    }
}

#[test]
fn records_never_fill_the_disk_and_the_latest_are_kept() {
    const MEGABYTES: u32 = 128;
    const FILLER_BYTES: usize = 96 << 20;
    const RECORD: [u8; 1_024] = [7; 1_024];
    const PAUSE: Duration = Duration::from_micros(100);
    let disk = TmpfsMount::of_megabytes(MEGABYTES);
    let limits = CdrOutboxLimits { compaction_interval_ms: 2, ..CdrOutboxLimits::default() };
    let outbox = CdrOutbox::open(&disk.path().join("outbox"), limits).expect("the outbox opens");
    std::fs::write(disk.path().join("others"), vec![0; FILLER_BYTES]).expect("the write succeeds");
    // Write more than the disk has room for, at ten times the rate of a busy contact centre.
    let last = 48_000;
    let mut free_min = u64::MAX;
    for index in 1..=last {
        outbox
            .put(1, index, &[TaggedOutboxRecord { tag: b"", record: &RECORD }])
            .expect("the disk has room for the record");
        sleep(PAUSE);
        if let Some((shard, count)) = outbox.records_to_prune(1) {
            outbox.prune(shard, count).expect("the records are pruned");
            outbox.sync().expect("the sync succeeds");
        }
        free_min =
            free_min.min(DiskSpace::of(disk.path()).expect("the disk space is measured").free);
    }
    let kept = outbox.read_last(1, 1_000).expect("the read succeeds");
    assert!(kept.len() == 1_000 && kept[0].0.index == last, "{}", kept.len());
    assert!(free_min > 1 << 20, "only {free_min} bytes were free");
}
