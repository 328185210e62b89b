//! The loop of the recording thread. Ten times a second, it collects the captured audio, cuts the
//! chunks that are due and starts their uploads. It sleeps while no call is recorded.

use std::{collections::HashMap, sync::Arc, time::Duration};

use cluster_version::Feature;
use media::{CaptureBatch, MediaPlane, RecordingId};
use proto::v1::RecordingGapCause;
use tokio::{
    sync::{mpsc::UnboundedReceiver, oneshot},
    task::JoinSet,
    time::{Instant, sleep},
};

use super::{
    chunk_builder::ChunkBuilder,
    chunk_queue::{ChunkQueue, EncryptedChunk},
    recording_clock::RecordingClock,
    spool_reporter::AbandonedAudio,
    upload_groups::{CaptureId, SharedObject, UploadGroups},
    uploader::Uploader,
};
use crate::{
    cluster_config::SharedDirectory, log_throttle::LogThrottle,
    observability::metrics::GatewayMetrics,
};

const TICK: Duration = Duration::from_millis(100);
/// How long a stopping gateway may take to upload or spool its last chunks, even after its deadline.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);
/// The time after its end at which a chunk is cut, when the media threads have handed over its audio.
const CUT_DELAY_MS: u64 = 200;
/// The maximum number of chunks that are being uploaded or spooled. Further chunks wait in their queue.
const DELIVERIES_MAX: usize = 4_096;
/// The maximum number of slice keys that are being uploaded, as after a failover. Further ones wait.
const KEY_UPLOADS_MAX: usize = 256;

/// A leg has joined or left a recording.
pub(super) enum LeaseChange {
    Acquired { recording: RecordingId, at_ms: u64 },
    Released { recording: RecordingId, at_ms: u64 },
}

/// The outcome of an upload task.
enum Delivery {
    /// Each chunk's capture, and the chunk itself if neither the store nor the spool took it.
    Chunks(Vec<(CaptureId, Option<EncryptedChunk>)>),
    SliceKey {
        capture: CaptureId,
        is_stored: bool,
    },
}

/// A capture whose last chunk has not been cut yet.
struct OpenCapture {
    number: u64,
    leases: usize,
    builder: ChunkBuilder,
}

pub(super) struct RecordingLoop {
    gateway: String,
    media: MediaPlane,
    directory: SharedDirectory,
    clock: RecordingClock,
    metrics: Arc<GatewayMetrics>,
    uploader: Arc<Uploader>,
    buffer: CaptureBatch,
    captures: HashMap<RecordingId, OpenCapture>,
    captures_started: u64,
    queues: HashMap<CaptureId, ChunkQueue>,
    groups: UploadGroups,
    deliveries: JoinSet<Delivery>,
    /// The numbers of chunks and of slice keys in `deliveries`.
    pending_chunks: usize,
    pending_keys: usize,
    invalid_key_log: LogThrottle,
    expiry_log: LogThrottle,
}

impl RecordingLoop {
    pub(super) fn new(
        gateway: &str,
        media: MediaPlane,
        directory: SharedDirectory,
        clock: RecordingClock,
        metrics: Arc<GatewayMetrics>,
        uploader: Uploader,
    ) -> Self {
        Self {
            gateway: gateway.to_owned(),
            media,
            directory,
            clock,
            metrics,
            uploader: Arc::new(uploader),
            buffer: CaptureBatch::default(),
            captures: HashMap::new(),
            captures_started: 0,
            queues: HashMap::new(),
            groups: UploadGroups::default(),
            deliveries: JoinSet::new(),
            pending_chunks: 0,
            pending_keys: 0,
            invalid_key_log: LogThrottle::default(),
            expiry_log: LogThrottle::default(),
        }
    }

    /// Runs until `stop` gives the deadline for uploading the spool. Returns the audio
    /// that is not in the store by then.
    pub(super) async fn run(
        mut self,
        mut changes: UnboundedReceiver<LeaseChange>,
        mut stop: oneshot::Receiver<Instant>,
    ) -> AbandonedAudio {
        tokio::spawn(Arc::clone(&self.uploader).upload_spool());
        tokio::spawn(Arc::clone(&self.uploader).run_checks(self.gateway.clone()));
        let deadline = loop {
            // A busy loop polls the channel, so that SIP workers need no system call to wake it.
            let is_idle = self.is_idle();
            tokio::select! {
                Some(change) = changes.recv(), if is_idle => self.apply(&change),
                () = sleep(TICK), if !is_idle => self.tick(&mut changes),
                deadline = &mut stop => break deadline.unwrap_or_else(|_| Instant::now()),
            }
        };
        self.finish(&mut changes, deadline).await;
        AbandonedAudio {
            recordings: self.log_abandoned_audio(),
            from_ms: self.uploader.spooled_since_ms(),
        }
    }

    /// Ends all recordings, and uploads their last chunks and the spool.
    async fn finish(&mut self, changes: &mut UnboundedReceiver<LeaseChange>, deadline: Instant) {
        let flush_deadline = Instant::now() + FLUSH_TIMEOUT;
        changes.close();
        self.tick(changes);
        for capture in self.captures.values_mut().filter(|capture| capture.leases > 0) {
            capture.builder.set_end(Some(self.clock.now_ms()));
        }
        while (!self.is_idle() || self.uploader.can_upload_spool())
            && Instant::now() < flush_deadline
        {
            sleep(TICK).await;
            self.tick(changes);
        }

        // The gateway waits even for a store that is down, because a container's disk may not
        // outlive it.
        if !self.uploader.is_spool_empty() && Instant::now() < deadline {
            tracing::warn!(
                spool_bytes = self.uploader.spooled_bytes().values().sum::<u64>(),
                timeout_ms = deadline.duration_since(Instant::now()).as_millis() as u64,
                "waiting to upload the recording spool before stopping"
            );
        }
        while !self.uploader.is_spool_empty() && Instant::now() < deadline {
            sleep(TICK).await;
            self.tick(changes);
        }
    }

    /// Logs each recording with audio that is not in the store, and returns their number.
    fn log_abandoned_audio(&self) -> usize {
        let mut abandoned = self.uploader.spooled_bytes();
        let in_memory = self.queues.keys().map(|(id, _)| id).chain(self.captures.keys());
        for id in in_memory {
            abandoned.entry(*id).or_default();
        }

        for (id, &spool_bytes) in &abandoned {
            let (tenant, recording) = (id.tenant, format!("{:016x}", id.recording));
            if spool_bytes > 0 {
                tracing::error!(
                    tenant,
                    recording,
                    spool_bytes,
                    "stopping with recorded audio that is only in the spool; repair the recording \
                     store, and start a gateway with the same --recording-spool to upload it"
                );
            } else {
                tracing::error!(
                    tenant,
                    recording,
                    "stopping with recorded audio that is neither in the store nor in the spool, so \
                     the recording will have a gap"
                );
            }
        }
        abandoned.len()
    }

    fn is_idle(&self) -> bool {
        self.captures.is_empty() && self.queues.is_empty()
    }

    fn tick(&mut self, changes: &mut UnboundedReceiver<LeaseChange>) {
        let now_ms = self.clock.now_ms();
        let (media, mut buffer) = (self.media.clone(), std::mem::take(&mut self.buffer));
        let complete_until_ms = media.collect_captured(&mut buffer, |batch| {
            // A lease is acquired before its leg is captured, so each packet then finds its capture.
            while let Ok(change) = changes.try_recv() {
                self.apply(&change);
            }
            self.add_audio(now_ms, batch);
        });
        self.buffer = buffer;

        self.join_groups();
        let due_ms = now_ms.saturating_sub(CUT_DELAY_MS);
        self.cut_chunks(now_ms, complete_until_ms.map_or(due_ms, |until_ms| until_ms.min(due_ms)));
        self.finish_deliveries(now_ms);
        self.start_deliveries(now_ms);
        self.upload_slice_keys(now_ms);
        self.metrics.recording.active.set(i64::try_from(self.captures.len()).unwrap_or(i64::MAX));
    }

    fn apply(&mut self, change: &LeaseChange) {
        match *change {
            LeaseChange::Acquired { recording, at_ms } => {
                let capture = self.captures.entry(recording).or_insert_with(|| {
                    self.captures_started += 1;
                    let offset_ms = self.clock.system_offset_ms();
                    let builder = ChunkBuilder::new(recording.recording, at_ms, offset_ms);
                    OpenCapture { number: self.captures_started, leases: 0, builder }
                });
                capture.leases += 1;
                capture.builder.set_end(None);
            }
            LeaseChange::Released { recording, at_ms } => {
                let Some(capture) = self.captures.get_mut(&recording) else { return };
                capture.leases -= 1;
                capture.builder.set_end((capture.leases == 0).then_some(at_ms));
            }
        }
    }

    fn add_audio(&mut self, now_ms: u64, batch: &CaptureBatch) {
        for (packet, payload) in batch.packets() {
            if let Some(capture) = self.captures.get_mut(&packet.recording) {
                capture.builder.push(packet, payload);
            }
        }
        for event in batch.events() {
            if let Some(capture) = self.captures.get_mut(&event.recording) {
                capture.builder.push_event(event);
            }
        }
        let Some(lost) = batch.lost() else { return };
        tracing::warn!(
            lost_ms = lost.end - lost.start,
            "recordings have a gap because the gateway was stalled; check its CPU and memory"
        );
        for (recording, capture) in &mut self.captures {
            let queue = self.queues.entry((*recording, capture.number)).or_default();
            let (chunks, gap) = capture.builder.skip(&lost);
            chunks.into_iter().for_each(|chunk| queue.push(now_ms, chunk));
            if let Some(gap) = gap {
                self.metrics.recording.add_dropped(&gap);
                queue.report(gap);
            }
        }
    }

    /// Adds captures to upload groups, once no worker of the previous release is left.
    fn join_groups(&mut self) {
        let version = self.directory.load().as_ref().map_or(0, |view| view.cluster_version);
        if !Feature::SharedChunkObjects.is_enabled(version) {
            return;
        }

        for (recording, capture) in &mut self.captures {
            let id = (*recording, capture.number);
            if let Some(cut_ms) = self.groups.join(id, capture.builder.next_cut_ms()) {
                capture.builder.align_cuts(cut_ms);
                // With a queue, the capture gets its keys before its first chunk is cut.
                self.queues.entry(id).or_default();
            }
        }
    }

    fn cut_chunks(&mut self, now_ms: u64, complete_until_ms: u64) {
        self.captures.retain(|recording, capture| {
            if let Some(offset_ms) = self.clock.shard_offset_ms(recording.tenant) {
                capture.builder.align_clock(offset_ms);
            }
            while let Some(chunk) = capture.builder.next_chunk(complete_until_ms) {
                self.queues.entry((*recording, capture.number)).or_default().push(now_ms, chunk);
            }
            !capture.builder.is_finished()
        });
    }

    fn finish_deliveries(&mut self, now_ms: u64) {
        while let Some(joined) = self.deliveries.try_join_next() {
            match joined {
                Ok(Delivery::Chunks(chunks)) => {
                    chunks.into_iter().for_each(|(id, refused)| self.finish_chunk(id, refused));
                }
                Ok(Delivery::SliceKey { capture, is_stored }) => {
                    self.pending_keys -= 1;
                    self.groups.on_key_upload(capture, is_stored, now_ms);
                }
                Err(_) => {}
            }
        }
    }

    fn finish_chunk(&mut self, id: CaptureId, refused: Option<EncryptedChunk>) {
        self.pending_chunks -= 1;
        let Some(queue) = self.queues.get_mut(&id) else { return };
        match refused {
            None => queue.on_delivered(),
            Some(chunk) => self.metrics.recording.add_dropped(&queue.on_refused(chunk)),
        }
    }

    fn start_deliveries(&mut self, now_ms: u64) {
        let view = self.directory.load();
        self.queues.retain(|&id, queue| {
            let (RecordingId { tenant, recording }, _) = id;
            if queue.needs_key()
                && let Some(key) = view.as_ref().and_then(|view| view.recording_keys.get(&tenant))
                && let Err(error) = queue.set_key(key, recording)
                && self.invalid_key_log.allows()
            {
                tracing::error!(tenant, %error, "cannot encrypt a recording");
            }

            while self.pending_chunks < DELIVERIES_MAX
                && let Some(encrypted) = queue.encrypt_next(&self.gateway, self.groups.slices(id))
            {
                match encrypted {
                    Ok(chunk) => {
                        self.pending_chunks += 1;
                        if let Some(chunk) = self.groups.add(id, chunk) {
                            self.deliveries.spawn(deliver(Arc::clone(&self.uploader), id, chunk));
                        }
                    }
                    Err(gap) => self.metrics.recording.add_dropped(&gap),
                }
            }

            while let Some(gap) = queue.expire(now_ms) {
                self.metrics.recording.add_dropped(&gap);
                if self.expiry_log.allows() {
                    log_expiry(tenant, gap.cause());
                }
            }

            if queue.is_finished() {
                self.groups.remove(id);
            }
            !queue.is_finished()
        });

        for shared in self.groups.take_objects() {
            self.deliveries.spawn(deliver_shared(Arc::clone(&self.uploader), shared));
        }
    }

    /// Writes the slice keys of the captures that are about to share objects. A key is never spooled,
    /// so that a late upload cannot bring back the key of an erased recording.
    fn upload_slice_keys(&mut self, now_ms: u64) {
        if self.uploader.is_store_down() {
            return;
        }

        for (&id, queue) in &self.queues {
            if self.pending_keys >= KEY_UPLOADS_MAX {
                break;
            }
            let Some(capture) = queue.capture() else { continue };
            let Some((name, key)) = self.groups.key_to_upload(id, capture, now_ms) else {
                continue;
            };

            self.pending_keys += 1;
            let uploader = Arc::clone(&self.uploader);
            self.deliveries.spawn(async move {
                let is_stored = uploader.upload(&name.to_string(), key, 0).await;
                Delivery::SliceKey { capture: id, is_stored }
            });
        }
    }
}

async fn deliver(uploader: Arc<Uploader>, id: CaptureId, chunk: EncryptedChunk) -> Delivery {
    let is_delivered = uploader.deliver(&chunk).await;
    Delivery::Chunks(vec![(id, (!is_delivered).then_some(chunk))])
}

async fn deliver_shared(uploader: Arc<Uploader>, shared: SharedObject) -> Delivery {
    let delivered = uploader.deliver_shared(&shared).await;
    let outcome = |((id, chunk), is_delivered): (_, bool)| (id, (!is_delivered).then_some(chunk));
    Delivery::Chunks(shared.chunks.into_iter().zip(delivered).map(outcome).collect())
}

fn log_expiry(tenant: u32, cause: RecordingGapCause) {
    match cause {
        RecordingGapCause::NoKey => tracing::error!(
            tenant,
            "dropping recorded audio because the tenant has no recording key; run a worker with \
             --recording-master-key"
        ),
        _ => tracing::error!(
            tenant,
            "dropping recorded audio because the recording store and the spool are too slow; check \
             the store and the disk of --recording-spool"
        ),
    }
}
