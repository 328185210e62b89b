//! Merges the record streams of local and remote shards into one. Each shard stays in log order,
//! and the merged cursor covers all shards.

use std::pin::Pin;

use futures::{Stream, StreamExt as _};
use history::RecordCursor;
use proto::v1::RecordBatch;
use tokio::sync::mpsc;
use tonic::Status;

/// One input of the merge: a stream of CDRs and events from some of the shards. The cursors in its
/// batches cover only those shards.
pub(super) struct PartialRecordStream {
    pub(super) shards: Vec<u32>,
    pub(super) batches: Pin<Box<dyn Stream<Item = Result<RecordBatch, Status>> + Send>>,
}

/// Forwards batches as they arrive, until all streams end, one fails or the consumer disconnects.
pub(super) async fn merge_streams(
    streams: Vec<PartialRecordStream>,
    start: RecordCursor,
    batches: mpsc::Sender<Result<RecordBatch, Status>>,
) {
    let mut cursor = start.clone();
    let streams = streams.into_iter().map(|PartialRecordStream { shards, batches }| {
        batches.map(move |batch| (shards.clone(), batch))
    });
    let mut all = futures::stream::select_all(streams);
    loop {
        let next = tokio::select! {
            next = all.next() => next,
            () = batches.closed() => return,
        };
        let Some((shards, batch)) = next else { return };
        let batch = batch.and_then(|batch| with_merged_cursor(batch, &shards, &start, &mut cursor));
        let failed = batch.is_err();
        // After an error, end the whole stream. A consumer that resumes from its last cursor misses
        // nothing, because batches that were not forwarded are read again.
        if batches.send(batch).await.is_err() || failed {
            return;
        }
    }
}

/// Replaces the cursor of a batch from one partial stream with a cursor that covers all shards.
fn with_merged_cursor(
    batch: RecordBatch,
    shards: &[u32],
    start: &RecordCursor,
    merged_cursor: &mut RecordCursor,
) -> Result<RecordBatch, Status> {
    let part: RecordCursor = batch.cursor.parse().map_err(|_| {
        Status::internal(
            "cannot stream call records: another node returned an invalid stream position (cursor)",
        )
    })?;
    // Fail if the other node sent records from shards that were not requested, because they would
    // be duplicates. Older releases ignore the shard filter.
    if part.shards().any(|shard| !shards.contains(&shard) && part.last(shard) != start.last(shard))
    {
        return Err(Status::unavailable(
            "a node runs an older release that cannot stream records from selected shards; try again",
        ));
    }
    shards.iter().for_each(|shard| merged_cursor.copy_shard(*shard, &part));
    Ok(RecordBatch { cursor: merged_cursor.to_string(), ..batch })
}

#[cfg(test)]
mod tests {
    use cluster::OutboxRecordKey;
    use proto::v1::Record;

    use super::*;

    fn cursor(positions: &[(u32, u64)]) -> RecordCursor {
        let mut cursor = RecordCursor::default();
        positions.iter().for_each(|(shard, index)| {
            cursor.advance_to(OutboxRecordKey { shard: *shard, index: *index, position: 0 })
        });
        cursor
    }

    fn batch(at_ms: u64, cursor: &RecordCursor) -> Result<RecordBatch, Status> {
        let records = vec![Record { at_ms, ..Record::default() }];
        Ok(RecordBatch { records, cursor: cursor.to_string(), pruned: false })
    }

    fn part(shards: &[u32], batches: Vec<Result<RecordBatch, Status>>) -> PartialRecordStream {
        PartialRecordStream {
            shards: shards.to_vec(),
            batches: Box::pin(futures::stream::iter(batches)),
        }
    }

    async fn merged(
        streams: Vec<PartialRecordStream>,
        from: RecordCursor,
    ) -> Vec<Result<RecordBatch, Status>> {
        let (batches, mut receiver) = mpsc::channel(1);
        let task = tokio::spawn(merge_streams(streams, from, batches));
        let mut all = Vec::new();
        while let Some(batch) = receiver.recv().await {
            all.push(batch);
        }
        task.await.expect("the merge task finishes");
        all
    }

    #[tokio::test]
    async fn shards_stay_ordered_and_cursor_covers_all() {
        let start = cursor(&[(1, 5), (7, 1)]);
        let own = [10, 11].map(|index| batch(index, &cursor(&[(0, index), (1, 5), (7, 1)])));
        let remote = [2, 3].map(|index| batch(index, &cursor(&[(1, 5), (7, index)])));
        let all = merged(vec![part(&[0, 1], own.into()), part(&[7], remote.into())], start).await;
        let (mut last, mut seen) = (RecordCursor::default(), Vec::new());
        for batch in all {
            let batch = batch.expect("the merged stream returns no error");
            seen.push(batch.records[0].at_ms);
            last = batch.cursor.parse().expect("the merged cursor is valid");
        }
        let of = |among: &[u64]| {
            seen.iter().copied().filter(|at| among.contains(at)).collect::<Vec<_>>()
        };
        assert_eq!((of(&[10, 11]), of(&[2, 3]), seen.len()), (vec![10, 11], vec![2, 3], 4));
        assert_eq!(last, cursor(&[(0, 11), (1, 5), (7, 3)]));
    }

    #[tokio::test]
    async fn failed_stream_ends_the_merge_at_its_last_cursor() {
        let failed = vec![batch(1, &cursor(&[(7, 1)])), Err(Status::unavailable("it goes"))];
        let all = merged(vec![part(&[7], failed)], RecordCursor::default()).await;
        assert_eq!(
            all[0].as_ref().map(|batch| batch.cursor.clone()).ok(),
            Some(cursor(&[(7, 1)]).to_string())
        );
        assert_eq!(all[1].as_ref().expect_err("the failure is reported").message(), "it goes");
        // If a node also streams shards that were not requested from it, the merge fails instead of
        // forwarding duplicate records.
        let more = vec![batch(1, &cursor(&[(1, 9), (7, 1)]))];
        let all = merged(vec![part(&[7], more)], RecordCursor::default()).await;
        assert_eq!(
            all[0].as_ref().expect_err("records of unrequested shards fail the merge").code(),
            tonic::Code::Unavailable
        );
    }
}
