//! Copies missing CDRs and events from other nodes, such as those written while this node was down
//! or before it joined. It copies one chunk at a time, so that other work is not delayed.

use std::{collections::BTreeMap, time::Duration};

use history::{RecordChunk, RecordGap, RecordStore, statistics_shard};
use mtls::GrpcChannelPool;
use proto::v1::{ReadRecordsReply, ReadRecordsRequest, query_client::QueryClient};
use tokio::time::{Instant, sleep};

use crate::{
    cluster_members::{ClusterMember, ClusterMembers},
    grpc_metadata::{MESSAGE_BYTES_MAX, call_with_timeout},
    shard_actor_map::ShardActorMap,
};

/// Timeout for fetching one chunk of CDRs and events from another node.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause between two chunks of copied records, so that other work is not delayed.
const CHUNK_PAUSE: Duration = Duration::from_millis(10);
/// Initial delay before retrying a range of missing records that no node could supply. It doubles
/// after each attempt.
const RETRY_DELAY_MIN: Duration = Duration::from_secs(2);
/// Maximum delay before retrying a range of missing records.
const RETRY_DELAY_MAX: Duration = Duration::from_secs(300);

/// The background task that fills gaps in this node's records from other nodes.
pub(crate) struct RecordBackfill {
    pub(crate) own_node: u64,
    pub(crate) records: RecordStore,
    pub(crate) owners: ShardActorMap,
    pub(crate) members: ClusterMembers,
    pub(crate) channels: GrpcChannelPool,
    /// The interval between scans for ranges of missing CDRs and events.
    pub(crate) scan_interval: Duration,
}

/// The retry schedule for gaps in the CDRs and events that no other node could fill.
///
/// The key is the gap's shard, start log index and end log index. The value is the time of the next
/// attempt and the backoff delay that follows it.
type BackfillRetrySchedule = BTreeMap<(u32, u64, u64), (Instant, Duration)>;

impl RecordBackfill {
    pub(crate) async fn run(self) {
        let mut retries = BackfillRetrySchedule::new();
        loop {
            sleep(self.scan_interval).await;
            let mut gaps = Vec::new();
            for shard in
                self.owners.shards().into_iter().flat_map(|shard| [shard, statistics_shard(shard)])
            {
                let missing = self.records.gaps(shard).into_iter().filter(|gap| !gap.pruned);
                gaps.extend(missing.map(|gap| (shard, gap)));
            }
            retries
                .retain(|retries, _| gaps.iter().any(|(shard, gap)| key(*shard, gap) == *retries));
            for (shard, gap) in gaps {
                let now = Instant::now();
                if retries.get(&key(shard, &gap)).is_some_and(|(next, _)| *next > now) {
                    continue;
                }
                if !self.fill(shard, gap).await {
                    let (_, pause) =
                        retries.get(&key(shard, &gap)).copied().unwrap_or((now, RETRY_DELAY_MIN));
                    retries
                        .insert(key(shard, &gap), (now + pause, (2 * pause).min(RETRY_DELAY_MAX)));
                }
            }
        }
    }

    /// Copies one range of missing CDRs and events from other nodes, in log order. Returns false if
    /// no node has any of them.
    async fn fill(&self, shard: u32, gap: RecordGap) -> bool {
        let (mut after, mut copied_any) = (gap.after, false);
        let own_node = self.own_node;
        let mut others: Vec<_> =
            self.members.all().into_iter().filter(|(number, _)| *number != own_node).collect();
        while after < gap.until {
            let Some(chunk) =
                fetch_next_chunk(&self.channels, &mut others, shard, after, gap.until).await
            else {
                break;
            };
            (after, copied_any) = (chunk.through, true);
            let records = self.records.clone();
            // Disk writes must not block an async thread.
            if tokio::task::spawn_blocking(move || records.fill(shard, chunk)).await.is_err() {
                break;
            }
            sleep(CHUNK_PAUSE).await;
        }
        if copied_any {
            tracing::info!(
                shard,
                gap_start_index = gap.after,
                gap_end_index = gap.until,
                copied_to_index = after,
                "copied missing call records from another node"
            );
        }
        copied_any
    }
}

/// Fetches a shard's CDRs and events from another node, starting right after the Raft log index
/// `after`. If no node has those records, it returns the earliest available chunk instead.
///
/// To speed up later calls, it moves the node that had the records to the front of `others` and
/// removes unresponsive nodes.
pub async fn fetch_next_chunk(
    channels: &GrpcChannelPool,
    others: &mut Vec<(u64, ClusterMember)>,
    shard: u32,
    after: u64,
    until: u64,
) -> Option<RecordChunk> {
    let (mut best, mut at): (Option<RecordChunk>, _) = (None, 0);
    while at < others.len() {
        let channel = channels.channel(&others[at].1.endpoint);
        let mut query = QueryClient::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
        match call_with_timeout(
            CHUNK_TIMEOUT,
            query.read_records(ReadRecordsRequest { shard, after, until }),
        )
        .await
        {
            Ok(reply) => {
                let chunk = validated_chunk(reply, after, until);
                if chunk.as_ref().is_some_and(|chunk| chunk.from == after) {
                    others.swap(0, at);
                    return chunk;
                }
                let first =
                    |chunk: &RecordChunk| best.as_ref().is_none_or(|best| chunk.from < best.from);
                if chunk.as_ref().is_some_and(first) {
                    best = chunk;
                }
                at += 1;
            }
            // The node is up, but has no records of the shard.
            Err(status) if status.code() == tonic::Code::NotFound => at += 1,
            Err(_) => drop(others.remove(at)),
        }
    }
    best
}

const fn key(shard: u32, gap: &RecordGap) -> (u32, u64, u64) {
    (shard, gap.after, gap.until)
}

/// Converts another node's reply into a chunk of records, unless it is empty, malformed or outside
/// the requested range of log indexes.
fn validated_chunk(reply: ReadRecordsReply, after: u64, until: u64) -> Option<RecordChunk> {
    let entries = reply.entries.into_iter().map(|entry| (entry.index, entry.records)).collect();
    let chunk = RecordChunk { from: reply.from, through: reply.through, entries };
    let is_in_range = after <= chunk.from && chunk.from < chunk.through && chunk.through <= until;
    if is_in_range && chunk.is_valid() {
        return Some(chunk);
    }
    if chunk.through > chunk.from {
        tracing::warn!(
            after,
            until,
            from = chunk.from,
            through = chunk.through,
            "ignoring call records copied from another node: they are outside the range that this node requested"
        );
    }
    None
}

#[cfg(test)]
mod tests {
    use proto::v1::{EntryRecords, Record};

    use super::*;

    fn reply(from: u64, through: u64, indices: &[u64]) -> ReadRecordsReply {
        let entry = |index: &u64| EntryRecords { index: *index, records: vec![Record::default()] };
        ReadRecordsReply { from, through, entries: indices.iter().map(entry).collect() }
    }

    #[test]
    fn chunks_outside_the_requested_range_are_ignored() {
        for valid in [reply(5, 9, &[6, 9]), reply(5, 6, &[]), reply(7, 9, &[8])] {
            assert!(validated_chunk(valid.clone(), 5, 9).is_some(), "{valid:?}");
        }
        let invalid = [
            reply(5, 5, &[]),
            reply(9, 5, &[]),
            reply(4, 9, &[6]),
            reply(5, 10, &[6]),
            reply(5, 9, &[5]),
            reply(5, 9, &[10]),
            reply(5, 9, &[0]),
            reply(5, 9, &[7, 6]),
            reply(5, 9, &[6, 6]),
            reply(0, u64::MAX, &[u64::MAX]),
        ];
        for reply in invalid {
            assert!(validated_chunk(reply.clone(), 5, 9).is_none(), "{reply:?}");
        }
        assert!(
            validated_chunk(reply(0, 2, &[0, 1]), 0, 2).is_none(),
            "a chunk with log index 0 is invalid"
        );
    }
}
