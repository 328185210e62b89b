//! Implements `StreamRecords`, which streams CDRs and events from a consumer's cursor. Any node
//! serves it, and reads what it lacks from other nodes. Records are read only as fast as the
//! consumer accepts them.

mod record_stream_merge;

use std::{collections::BTreeSet, pin::Pin, sync::Arc, time::Duration};

use futures::Stream;
use history::{RecordCursor, RecordFilter, RecordReader, RecordStore};
use node::{
    grpc_metadata::FROM_NODE_HEADER,
    rbac::is_from_node,
    resource_limits::{self, ResourceLimit},
    shard_actor_map::ShardActorMap,
};
use node_api::tenant_scope::TenantScope;
use proto::v1::{RecordBatch, StreamRecordsRequest};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch},
    time::sleep,
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use crate::remote_record_reader::RemoteRecordReader;
use record_stream_merge::{PartialRecordStream, merge_streams};

/// Maximum number of concurrent streams of CDRs and events on one node.
const STREAMS_MAX: usize = 64;
/// Maximum number of batches buffered for a consumer.
const BUFFERED_BATCHES_MAX: usize = 2;
/// How often an idle stream checks whether shard replicas have moved between nodes, in which case
/// the consumer must reconnect.
const LAYOUT_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The stream of batches of CDRs and events for one `StreamRecords` client.
pub(crate) type RecordBatchStream = Pin<Box<dyn Stream<Item = Result<RecordBatch, Status>> + Send>>;

/// Serves this node's streams of CDRs and events (`StreamRecords`).
#[derive(Clone)]
pub(crate) struct CallRecordStreams {
    records: RecordStore,
    owners: ShardActorMap,
    remote: RemoteRecordReader,
    permits: Arc<Semaphore>,
}

impl CallRecordStreams {
    /// Creates the record streaming service. Shards in `owners` are read locally, and all others
    /// through `remote`.
    pub(crate) fn new(
        records: RecordStore,
        owners: ShardActorMap,
        remote: RemoteRecordReader,
    ) -> Self {
        Self { records, owners, remote, permits: Arc::new(Semaphore::new(STREAMS_MAX)) }
    }

    pub(crate) async fn open(
        &self,
        request: Request<StreamRecordsRequest>,
    ) -> Result<Response<RecordBatchStream>, Status> {
        let scope = TenantScope::of(&request)?;
        let from_node = is_from_node(&request, request.metadata().contains_key(FROM_NODE_HEADER));
        let request = request.into_inner();
        let layout = self.layout(&request.shards)?;
        let cursor = match (request.cursor.as_str(), request.from_ms) {
            ("", from_ms) if from_ms > 0 => self.cursor_at(&layout, from_ms).await?,
            (text, _) => self.cursor(text, &layout)?,
        };
        let kinds = RecordFilter::parse(&request.kinds).map_err(|unknown| {
            Status::invalid_argument(format!(
                "kinds: unknown record kind {unknown:?} (allowed: {})",
                RecordFilter::KINDS.join(", ")
            ))
        })?;
        let kinds = kinds.of_tenant(scope.tenant().map(|tenant| tenant.wire_name()));
        let place = Arc::clone(&self.permits).try_acquire_owned().map_err(|_| {
            resource_limits::reached(ResourceLimit::RecordStreams);
            Status::resource_exhausted(format!(
                "this node already serves the maximum of {STREAMS_MAX} record streams; try another node"
            ))
        })?;
        let remote_streams = self.open_remote_streams(&request, &scope, &layout).await?;
        let local_shards = layout.local.clone();
        let reader = RecordReader::new(
            self.records.clone(),
            local_shards.clone(),
            cursor.clone(),
            kinds,
            request.batch_max,
        );
        let (batches, receiver) = mpsc::channel(BUFFERED_BATCHES_MAX);
        let remote = (!from_node).then(|| self.remote.clone());
        let records = self.records.clone();
        let written = records.written();
        let feed = RecordStreamSender {
            records,
            reader,
            written,
            request,
            scope,
            remote,
            layout,
            batches,
        };
        tokio::spawn(feed.run(place));
        if remote_streams.is_empty() {
            return Ok(Response::new(Box::pin(ReceiverStream::new(receiver))));
        }
        let mut streams = remote_streams;
        streams.push(PartialRecordStream {
            shards: local_shards,
            batches: Box::pin(ReceiverStream::new(receiver)),
        });
        let (batches, receiver) = mpsc::channel(BUFFERED_BATCHES_MAX);
        tokio::spawn(merge_streams(streams, cursor, batches));
        Ok(Response::new(Box::pin(ReceiverStream::new(receiver))))
    }

    /// Determines which of the requested shards a record stream reads from this node's own
    /// replicas.
    fn layout(&self, requested: &[u32]) -> Result<RecordStreamShards, Status> {
        let (owners, local) = (self.owners.clone(), self.owners.shards());
        if requested.is_empty() {
            let all = Some(all_shards(&owners));
            return Ok(RecordStreamShards { owners, local, all });
        }
        let requested: BTreeSet<u32> = requested.iter().copied().collect();
        if let Some(missing) = requested.iter().find(|shard| !local.contains(shard)) {
            return Err(Status::unavailable(format!(
                "this node has no replica of shard {missing}"
            )));
        }
        Ok(RecordStreamShards { owners, local: requested.into_iter().collect(), all: None })
    }

    /// Opens streams of CDRs and events at other nodes for the shards that have no replica here.
    /// Those shards' records would otherwise be silently missing.
    async fn open_remote_streams(
        &self,
        request: &StreamRecordsRequest,
        scope: &TenantScope,
        layout: &RecordStreamShards,
    ) -> Result<Vec<PartialRecordStream>, Status> {
        let all = layout.all.iter().flatten().copied();
        let missing: Vec<u32> = all.filter(|shard| !layout.local.contains(shard)).collect();
        if missing.is_empty() {
            return Ok(Vec::new());
        }
        let holders = self.remote.assign_shards(missing).await.map_err(|missing| {
            let missing: Vec<String> = missing.iter().map(u32::to_string).collect();
            Status::unavailable(format!(
                "no reachable node has a replica of shard {}",
                missing.join(", ")
            ))
        })?;
        let mut streams = Vec::new();
        for (endpoint, shards) in holders {
            let request = StreamRecordsRequest { shards: shards.clone(), ..request.clone() };
            let batches = self.remote.open(&endpoint, request, scope).await?;
            streams.push(PartialRecordStream { shards, batches: Box::pin(batches) });
        }
        Ok(streams)
    }

    /// Returns the cursor from which a stream delivers the CDRs and events since `from_ms` (Unix
    /// milliseconds). It covers only the shards on this node.
    async fn cursor_at(
        &self,
        layout: &RecordStreamShards,
        from_ms: u64,
    ) -> Result<RecordCursor, Status> {
        let (records, shards) = (self.records.clone(), layout.local.clone());
        // Disk reads must not block an async thread.
        let found = tokio::task::spawn_blocking(move || {
            let mut cursor = RecordCursor::default();
            for shard in shards {
                records
                    .key_before(shard, from_ms)?
                    .into_iter()
                    .for_each(|key| cursor.advance_to(key));
            }
            Ok::<_, cluster::RaftStoreError>(cursor)
        });
        let found = found
            .await
            .map_err(|_| Status::internal("reading the call records failed unexpectedly"))?;
        found.map_err(|error| {
            tracing::error!(%error, "cannot read call records from disk");
            Status::internal("cannot read the call records; see the node's log for the cause")
        })
    }

    fn cursor(&self, text: &str, layout: &RecordStreamShards) -> Result<RecordCursor, Status> {
        if text.is_empty() {
            return Ok(RecordCursor::default());
        }
        let cursor: RecordCursor =
            text.parse().map_err(|error| Status::invalid_argument(format!("cursor: {error}")))?;
        // If the consumer requested all shards, reject a cursor that refers to a shard that the
        // cluster does not have.
        if let Some(all) = &layout.all
            && let Some(shard) =
                cursor.shards().find(|shard| !layout.local.contains(shard) && !all.contains(shard))
        {
            return Err(Status::invalid_argument(format!(
                "cursor: there is no shard {shard} in this cluster"
            )));
        }
        Ok(cursor)
    }
}

/// Returns the numbers of all shards: shard 0, which holds the cluster directory, and the tenant
/// shards.
fn all_shards(owners: &ShardActorMap) -> BTreeSet<u32> {
    std::iter::once(0).chain(owners.placement().snapshot().shards().iter().copied()).collect()
}

/// Which shards a record stream reads from this node, as determined when the stream began.
struct RecordStreamShards {
    owners: ShardActorMap,
    /// The shards that are read locally.
    local: Vec<u32>,
    /// All shards of the cluster, if the consumer requested all of them.
    all: Option<BTreeSet<u32>>,
}

impl RecordStreamShards {
    /// Returns whether the set of shards or of local replicas has changed since the CDR stream
    /// began. If so, continuing the stream could skip or duplicate records.
    fn has_changed(&self) -> bool {
        let now = self.owners.shards();
        match &self.all {
            Some(all) => now != self.local || all_shards(&self.owners) != *all,
            None => self.local.iter().any(|shard| !now.contains(shard)),
        }
    }
}

/// The task that sends this node's CDRs and events to one `StreamRecords` client.
struct RecordStreamSender {
    records: RecordStore,
    reader: RecordReader,
    written: watch::Receiver<Option<u64>>,
    /// The consumer's request, with the cursor of the last batch sent.
    request: StreamRecordsRequest,
    scope: TenantScope,
    /// The reader that fetches missing CDRs and events from other nodes. It is `None` if the
    /// consumer is itself a node, so that nodes cannot query each other in a loop.
    remote: Option<RemoteRecordReader>,
    layout: RecordStreamShards,
    batches: mpsc::Sender<Result<RecordBatch, Status>>,
}

impl RecordStreamSender {
    /// Sends CDRs and events until the consumer disconnects or the node stops. Unless the request
    /// sets `follow`, the stream also ends after the last stored record.
    async fn run(self, _permit: OwnedSemaphorePermit) {
        let mut stopping = self.written.clone();
        tokio::select! {
            () = self.send_batches() => {}
            _ = stopping.wait_for(Option::is_none) => {}
        }
    }

    async fn send_batches(mut self) {
        // The store writes with a short delay, and a stream that ends would miss the latest records.
        if !self.request.follow {
            let records = self.records.clone();
            let _ = tokio::task::spawn_blocking(move || records.flush()).await;
        }

        loop {
            // Clear the notification of new records before reading, so that a record written during
            // the read still wakes this task.
            self.written.mark_unchanged();
            let mut reader = self.reader;
            // Disk reads must not block an async thread.
            let read = tokio::task::spawn_blocking(move || {
                let read = reader.next_batch();
                (reader, read)
            });
            let Ok((reader, read)) = read.await else { return };
            self.reader = reader;
            if self.layout.has_changed() {
                let status = Status::unavailable(
                    "shard replicas have moved between nodes; reconnect with the last cursor",
                );
                let _ = self.batches.send(Err(status)).await;
                return;
            }
            match read {
                Ok(Some(batch)) => {
                    let gaps = self.reader.gap_shards();
                    if batch.pruned && self.fill_from_remote(gaps).await {
                        continue;
                    }
                    self.request.cursor.clone_from(&batch.cursor);
                    if self.batches.send(Ok(batch)).await.is_err() {
                        return;
                    }
                }
                Ok(None) if self.fill_from_remote(self.reader.shards_with_trailing_gap()).await => {
                }
                Ok(None) if self.request.follow => tokio::select! {
                    changed = self.written.changed() => if changed.is_err() { return },
                    () = self.batches.closed() => return,
                    () = sleep(LAYOUT_CHECK_INTERVAL) => {}
                },
                Ok(None) => {
                    if let Some(rest) = self.reader.final_batch() {
                        let _ = self.batches.send(Ok(rest)).await;
                    }
                    return;
                }
                Err(error) => {
                    tracing::error!(%error, "cannot read call records from disk");
                    let status = Status::internal(
                        "cannot read the call records; see the node's log for the cause",
                    );
                    let _ = self.batches.send(Err(status)).await;
                    return;
                }
            }
        }
    }

    /// Fetches the CDRs and events of `shards` that this node lacks from another node, sends them
    /// to the client, and advances the local cursor past them. Returns whether any were sent.
    async fn fill_from_remote(&mut self, shards: Vec<u32>) -> bool {
        let Some(remote) = self.remote.as_ref().filter(|_| !shards.is_empty()) else {
            return false;
        };
        let request = StreamRecordsRequest { shards, ..self.request.clone() };
        let Some(cursor) = remote.forward_missing(&request, &self.scope, &self.batches).await
        else {
            return false;
        };
        let Ok(place) = cursor.parse() else { return false };
        self.reader.seek(place);
        self.request.cursor = cursor;
        true
    }
}

#[cfg(test)]
mod tests {
    use std::{path::Path, time::Duration};

    use cluster::{CdrOutbox, CdrOutboxLimits};
    use proto::v1::{CallRecord, Record, record::Kind};
    use tokio::time::timeout;
    use tokio_stream::StreamExt as _;

    use super::*;
    use node::tenant_placement::TenantPlacement;

    const TEST_TIMEOUT: Duration = Duration::from_secs(20);

    fn records(dir: &Path) -> RecordStore {
        let outbox = CdrOutbox::open(&dir.join("outbox"), CdrOutboxLimits::default())
            .expect("the record outbox opens");
        RecordStore::start(outbox, &[1], |error| panic!("{error}"), || ())
            .expect("the record store starts")
    }

    fn put(records: &RecordStore, index: u64) {
        let kind = Some(Kind::Call(CallRecord { call: index, ..CallRecord::default() }));
        records.put(1, index, vec![Record { at_ms: index, kind, ..Record::default() }]);
    }

    async fn follow(streams: &CallRecordStreams) -> Result<RecordBatchStream, Status> {
        let request =
            StreamRecordsRequest { follow: true, batch_max: 1, ..StreamRecordsRequest::default() };
        streams.open(Request::new(request)).await.map(Response::into_inner)
    }

    async fn next(batches: &mut RecordBatchStream) -> Option<u64> {
        let batch = timeout(TEST_TIMEOUT, batches.next())
            .await
            .expect("a batch arrives before the timeout")?
            .expect("the record stream returns no error");
        match batch.records.first().and_then(|record| record.kind.as_ref()) {
            Some(Kind::Call(call)) => Some(call.call),
            other => panic!("{other:?}"),
        }
    }

    fn no_other_nodes() -> RemoteRecordReader {
        RemoteRecordReader::new(
            node::shard_router::channels(mtls::ClusterTls::off()),
            &node::cluster_members::ClusterMembers::default(),
            1,
        )
    }

    #[tokio::test]
    async fn idle_consumer_is_woken_and_slow_consumer_misses_nothing() {
        let dir = tempfile::tempdir().expect("the temporary directory is created");
        let records = records(dir.path());
        let streams = CallRecordStreams::new(
            records.clone(),
            ShardActorMap::new(Vec::new(), vec![0, 1], TenantPlacement::default()),
            no_other_nodes(),
        );
        let (mut quick, mut slow) = (
            follow(&streams).await.expect("the stream is open"),
            follow(&streams).await.expect("the stream is open"),
        );
        for index in 1..=50 {
            put(&records, index);
            assert_eq!(next(&mut quick).await, Some(index));
        }
        for index in 1..=50 {
            assert_eq!(next(&mut slow).await, Some(index));
        }
        records.end_streams();
        assert_eq!((next(&mut quick).await, next(&mut slow).await), (None, None));
        drop((quick, slow, streams));
        records.stop();
    }

    #[tokio::test]
    async fn stream_over_the_limit_is_refused_until_one_closes() {
        let dir = tempfile::tempdir().expect("the temporary directory is created");
        let records = records(dir.path());
        let streams = CallRecordStreams::new(
            records.clone(),
            ShardActorMap::new(Vec::new(), vec![0, 1], TenantPlacement::default()),
            no_other_nodes(),
        );
        let mut open = Vec::new();
        for _ in 0..STREAMS_MAX {
            open.push(follow(&streams).await.expect("the stream is open"));
        }
        let refused = follow(&streams).await.err().expect("the request is rejected");
        assert_eq!(refused.code(), tonic::Code::ResourceExhausted);
        open.pop();
        let again = timeout(TEST_TIMEOUT, async {
            loop {
                if let Ok(stream) = follow(&streams).await {
                    break stream;
                }
                tokio::task::yield_now().await;
            }
        });
        drop(again.await.expect("a new stream opens after another one closes"));
        records.end_streams();
    }
}
