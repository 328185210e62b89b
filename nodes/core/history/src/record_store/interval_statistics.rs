//! Stores the 15-minute call statistics for 400 days, which is longer than CDRs and events are
//! kept.
//!
//! The long-term copy is stored under an artificial shard number (a pseudo-shard). This lets it
//! reuse the per-shard code that finds missing records and copies them from other nodes.

use std::{
    collections::BTreeMap,
    io::{self, Read as _},
    sync::atomic::Ordering,
};

use cluster::{CdrOutbox, OutboxRecordKey, PSEUDO_SHARD_MIN, RaftStoreError, TaggedOutboxRecord};
use flate2::{
    Compression,
    read::{DeflateDecoder, DeflateEncoder},
};
use prost::{Message, decode_length_delimiter};
use proto::v1::{IntervalRecord, Record, record::Kind};

use super::{RecordStore, RecordWriter, interval_tag};

/// Maximum length of a statistics query in days.
pub(crate) const STATS_DAYS_MAX: u64 = 400;
/// The retention period in milliseconds. It is one day longer than the longest query, to allow for
/// time zones.
const RETENTION_MS: u64 = (STATS_DAYS_MAX + 1) * 24 * 3_600_000;

/// Returns the artificial shard number (pseudo-shard) under which the database keeps the long-term
/// copy of a shard's statistics.
#[must_use]
pub const fn statistics_shard(shard: u32) -> u32 {
    shard | PSEUDO_SHARD_MIN
}

/// Reverses [`statistics_shard`], returning the number of the Raft shard that produced the
/// statistics. An ordinary shard number is returned unchanged.
#[must_use]
pub const fn source_shard(records: u32) -> u32 {
    records & !PSEUDO_SHARD_MIN
}

impl RecordWriter {
    /// Stores the long-term copy of any 15-minute statistics that a Raft log entry produced, and
    /// deletes statistics older than `RETENTION_MS`.
    pub(super) fn store_statistics(
        &self,
        shard: u32,
        index: u64,
        records: &[Record],
    ) -> Result<(), RaftStoreError> {
        let filter = |record: &&Record| matches!(record.kind, Some(Kind::Interval(_)));
        let plain = |record: &Record| Record { imported: false, ..record.clone() };
        let statistics: Vec<Record> = records.iter().filter(filter).map(plain).collect();
        let Some(last) = statistics.last() else { return Ok(()) };
        self.write(statistics_shard(shard), index, &statistics)?;

        let shard = statistics_shard(shard);
        let now_ms = last.at_ms.min(self.retention_time_ms.load(Ordering::Relaxed));
        let oldest_ms = now_ms.saturating_sub(RETENTION_MS);
        while first_ms(&self.outbox, shard)?.is_some_and(|first_ms| first_ms < oldest_ms) {
            self.outbox.prune(shard, 1)?;
            self.gaps.on_pruned(&self.outbox, shard)?;
        }
        Ok(())
    }
}

/// A database row that holds one 15-minute interval's compressed statistics for one kind of
/// subject, such as all queues.
///
/// `at_ms` has the same protobuf field number as in `Record`, so the row's timestamp can also be
/// read by decoding it as a `Record`.
#[derive(Clone, PartialEq, Message)]
struct PackedStatistics {
    #[prost(uint64, tag = "1")]
    at_ms: u64,
    /// The length-delimited records, compressed with DEFLATE.
    #[prost(bytes = "vec", tag = "15")]
    records: Vec<u8>,
}

/// Compresses statistics into one database row per interval and subject (such as `queue` or
/// `agent`), so that a query about queues does not read the agents' statistics.
pub(super) fn pack<'a>(records: impl IntoIterator<Item = &'a Record>) -> Vec<(Vec<u8>, Vec<u8>)> {
    let mut subjects: BTreeMap<Vec<u8>, (u64, Vec<u8>)> = BTreeMap::new();
    for record in records {
        if let Some(Kind::Interval(interval)) = &record.kind {
            let (at_ms, all) =
                subjects.entry(tag(interval.from_ms, &interval.subject)).or_default();
            *at_ms = record.at_ms;
            all.extend(record.encode_length_delimited_to_vec());
        }
    }
    subjects.into_iter().map(|(tag, (at_ms, all))| (tag, compress(at_ms, &all))).collect()
}

/// Returns a row of [`pack`] without some records, or `None` if it has none of them.
pub(super) fn repack_without(row: &[u8], is_removed: impl Fn(&Record) -> bool) -> Option<Vec<u8>> {
    let records = unpack(row).ok().filter(|records| records.iter().any(&is_removed))?;
    let kept = records.iter().filter(|record| !is_removed(record));
    let kept: Vec<u8> = kept.flat_map(Message::encode_length_delimited_to_vec).collect();
    Some(compress(at_ms(row), &kept))
}

/// Compresses any records into one chunk for a backup.
pub fn pack_chunk(records: &[Record]) -> Vec<u8> {
    compress(
        0,
        &records.iter().flat_map(Message::encode_length_delimited_to_vec).collect::<Vec<_>>(),
    )
}

fn compress(at_ms: u64, all: &[u8]) -> Vec<u8> {
    let mut records = Vec::new();
    DeflateEncoder::new(all, Compression::default())
        .read_to_end(&mut records)
        .expect("compressing statistics in memory cannot fail");
    PackedStatistics { at_ms, records }.encode_to_vec()
}

/// Decodes the records that `pack` or [`pack_chunk`] compressed.
///
/// # Errors
///
/// Fails if the data is corrupt.
pub fn unpack(packed: &[u8]) -> io::Result<Vec<Record>> {
    Ok(split(&decompress(packed)?)?.into_iter().map(Record::decode).collect::<Result<_, _>>()?)
}

fn decompress(packed: &[u8]) -> io::Result<Vec<u8>> {
    let packed = PackedStatistics::decode(packed)?;
    let mut all = Vec::new();
    DeflateDecoder::new(packed.records.as_slice()).read_to_end(&mut all)?;
    Ok(all)
}

/// Splits length-delimited data into the bytes of each record.
fn split(mut all: &[u8]) -> io::Result<Vec<&[u8]>> {
    let mut records = Vec::new();
    while !all.is_empty() {
        let length = decode_length_delimiter(&mut all)?;
        let (record, rest) = all.split_at_checked(length).ok_or(io::ErrorKind::UnexpectedEof)?;
        records.push(record);
        all = rest;
    }
    Ok(records)
}

fn tag(from_ms: u64, subject: &str) -> Vec<u8> {
    let mut tag = interval_tag(from_ms);
    tag.extend_from_slice(subject.as_bytes());
    tag
}

/// Selects which stored statistics to read.
#[derive(Debug, Clone, Copy)]
pub struct StatisticsFilter<'a> {
    /// The tenant's name as stored in CDRs (empty for `main`).
    pub tenant: &'a str,
    /// The subject: `queue`, `agent`, `number` or `region`.
    pub subject: &'a str,
    /// Selects only records whose bytes contain this name. An empty name selects all.
    pub name: &'a str,
}

impl RecordStore {
    /// Reads the statistics that match `filter` for the 15-minute interval containing `from_ms`.
    /// Statistics from Raft log entries after index `applied` are ignored. This performs blocking
    /// I/O.
    ///
    /// # Errors
    ///
    /// Fails if the records database cannot be read.
    pub fn intervals(
        &self,
        shard: u32,
        filter: StatisticsFilter<'_>,
        from_ms: u64,
        applied: u64,
    ) -> Result<Vec<IntervalRecord>, RaftStoreError> {
        let StatisticsFilter { tenant, subject, name } = filter;
        let found = self.outbox.read_tagged(statistics_shard(shard), &tag(from_ms, subject))?;
        // Search for the name in each record's encoded bytes, to avoid decoding the many records
        // that cannot match.
        let contains_name = |bytes: &[u8]| {
            name.is_empty() || bytes.windows(name.len()).any(|some| some == name.as_bytes())
        };
        let mut intervals = Vec::new();
        for (_, packed) in found.iter().filter(|(key, _)| key.index <= applied) {
            let all = decompress(packed).unwrap_or_default();
            let wanted =
                split(&all).unwrap_or_default().into_iter().filter(|bytes| contains_name(bytes));
            let decoded = wanted.filter_map(|bytes| Record::decode(bytes).ok());
            intervals.extend(decoded.filter(|record| record.tenant == tenant).filter_map(
                |record| match record.kind {
                    Some(Kind::Interval(interval)) => Some(interval),
                    _ => None,
                },
            ));
        }
        Ok(intervals)
    }

    /// Loads the list of Raft log ranges whose statistics this node lacks for `shard`. If the
    /// long-term copy of the shard's statistics does not exist yet, it is created from the
    /// statistics stored with the CDRs and events.
    pub(super) fn load_statistics(&self, shard: u32) -> Result<(), RaftStoreError> {
        let (outbox, statistics) = (&self.outbox, statistics_shard(shard));
        self.gaps.load(outbox, statistics)?;
        if !self.gaps.has_pruning_row(statistics)
            && let Some(first_ms) = first_ms(outbox, shard)?
            && let Some((_, last)) = outbox.read_last(shard, 1)?.first()
        {
            let last_ms = at_ms(last);
            let first_ms = first_ms
                .max(last_ms.saturating_sub(RETENTION_MS))
                .saturating_sub(api_types::call_statistics::INTERVAL_MS);
            for from_ms in
                (first_ms..=last_ms).step_by(api_types::call_statistics::INTERVAL_MS as usize)
            {
                let found = outbox.read_tagged(shard, &interval_tag(from_ms))?;
                for entry in found.chunk_by(|(one, _), (next, _)| one.index == next.index) {
                    let decoded = entry
                        .iter()
                        .filter_map(|(_, record)| Record::decode(record.as_slice()).ok());
                    let packed = pack(&decoded.collect::<Vec<_>>());
                    let row: Vec<_> = packed
                        .iter()
                        .map(|(tag, record)| TaggedOutboxRecord { tag, record })
                        .collect();
                    outbox.put(statistics, entry[0].0.index, &row)?;
                }
            }
            self.gaps.copy(outbox, shard, statistics)?;
        }
        Ok(())
    }
}

/// Returns the timestamp of a shard's oldest record.
fn first_ms(outbox: &CdrOutbox, shard: u32) -> Result<Option<u64>, RaftStoreError> {
    let first = outbox.read(OutboxRecordKey { shard, index: 0, position: 0 }, 1)?;
    Ok(first.first().map(|(_, record)| at_ms(record)))
}

fn at_ms(record: &[u8]) -> u64 {
    Record::decode(record).map_or(0, |record| record.at_ms)
}
