//! Writes the audio of recorded calls to the recording store (ADR 0076).
//!
//! A SIP worker holds a [`RecordingLease`] for each recorded leg. While a recording has a lease, the
//! thread in `recording_loop` collects its audio from the media plane. `chunk_builder` cuts the audio
//! into chunks, `chunk_queue` encrypts them, and `upload_groups` combines those of several calls.
//! `uploader` writes them to the store or, if that fails, to the `spool` on disk. Neither a SIP worker
//! nor a media thread ever waits for any of this.
//! `spool_reporter` tells the nodes how much the spool holds.

mod chunk_builder;
mod chunk_queue;
mod event_buffer;
mod recording_clock;
mod recording_loop;
mod spool;
mod spool_reporter;
mod upload_groups;
mod uploader;

use std::sync::Arc;

use anyhow::Context as _;
use media::{MediaPlane, RecordingId};
use object_storage::{NetworkSettings, open_url_or_folder, process_environment};
use tokio::{
    runtime::Builder,
    sync::{mpsc, oneshot},
    time::Instant,
};

pub(crate) use self::{recording_clock::RecordingClock, spool_reporter::SpoolReporter};
use self::{
    recording_loop::{LeaseChange, RecordingLoop},
    spool::Spool,
    spool_reporter::AbandonedAudio,
    uploader::Uploader,
};
use crate::{
    cluster_config::SharedDirectory, log_throttle::LogThrottle, monotonic_clock::MonotonicClock,
    observability::metrics::GatewayMetrics, startup_config::GatewayConfig,
};

/// The number of threads that write to a store that is a folder.
const FOLDER_THREADS_MAX: usize = 8;
const THREAD_NAME: &str = "recording";

/// The handle through which SIP workers start recordings.
pub(crate) struct CallRecorder {
    /// The channel to the recording thread, or `None` if the gateway has no recording store. It holds
    /// at most two entries per recorded leg.
    changes: Option<mpsc::UnboundedSender<LeaseChange>>,
    clock: MonotonicClock,
    metrics: Arc<GatewayMetrics>,
    missing_store_log: LogThrottle,
}

/// Keeps a recording's chunks coming, with or without audio, until it is dropped.
pub(crate) struct RecordingLease {
    recorder: Arc<CallRecorder>,
    recording: RecordingId,
}

/// The running recording thread. If this handle is dropped, the thread stops on its own.
pub(crate) struct RecordingThread {
    /// Takes the deadline for uploading the spool.
    stop: oneshot::Sender<Instant>,
    stopped: oneshot::Receiver<AbandonedAudio>,
}

impl CallRecorder {
    /// Opens the spool and starts the recording thread, if a recording store is configured. The store
    /// is not contacted, so that a gateway can start during an outage.
    pub(crate) fn start(
        config: &GatewayConfig,
        media: MediaPlane,
        directory: SharedDirectory,
        recording_clock: RecordingClock,
        metrics: Arc<GatewayMetrics>,
    ) -> anyhow::Result<(Arc<Self>, Option<RecordingThread>)> {
        let clock = recording_clock.monotonic;
        let (changes, thread) = match config.chunk_store() {
            Some(store) => {
                let uploader = open_uploader(config, store, &metrics)?;
                let (changes, receiver) = mpsc::unbounded_channel();
                let metrics = Arc::clone(&metrics);
                let recording_loop = RecordingLoop::new(
                    &config.id,
                    media,
                    directory,
                    recording_clock,
                    metrics,
                    uploader,
                );
                (Some(changes), Some(RecordingThread::spawn(recording_loop, receiver)?))
            }
            None => (None, None),
        };
        let missing_store_log = LogThrottle::default();
        Ok((Arc::new(Self { changes, clock, metrics, missing_store_log }), thread))
    }

    /// Adds a leg to a recording. Returns `None` if the gateway has no recording store.
    pub(crate) fn lease(self: &Arc<Self>, recording: RecordingId) -> Option<RecordingLease> {
        if self.changes.is_none() {
            self.metrics.recording.legs_without_store.inc();
            if self.missing_store_log.allows() {
                tracing::error!(
                    tenant = recording.tenant,
                    "cannot record a call because this gateway has no recording store; set \
                     --recording-store and --recording-spool"
                );
            }
            return None;
        }
        self.send(LeaseChange::Acquired { recording, at_ms: self.clock.now_ms() });
        Some(RecordingLease { recorder: Arc::clone(self), recording })
    }

    fn send(&self, change: LeaseChange) {
        // Sending fails only after the recording thread has stopped, during shutdown.
        let _ = self.changes.as_ref().map(|changes| changes.send(change));
    }
}

impl RecordingLease {
    pub(crate) fn recording(&self) -> RecordingId {
        self.recording
    }
}

impl Drop for RecordingLease {
    fn drop(&mut self) {
        let at_ms = self.recorder.clock.now_ms();
        self.recorder.send(LeaseChange::Released { recording: self.recording, at_ms });
    }
}

impl RecordingThread {
    fn spawn(
        recording_loop: RecordingLoop,
        changes: mpsc::UnboundedReceiver<LeaseChange>,
    ) -> std::io::Result<Self> {
        let ((stop, stop_requested), (finished, stopped)) =
            (oneshot::channel(), oneshot::channel());
        let runtime = Builder::new_current_thread()
            .enable_all()
            .thread_name(THREAD_NAME)
            .max_blocking_threads(FOLDER_THREADS_MAX)
            .build()?;
        std::thread::Builder::new().name(THREAD_NAME.to_owned()).spawn(move || {
            let abandoned = runtime.block_on(recording_loop.run(changes, stop_requested));
            runtime.shutdown_background();
            let _ = finished.send(abandoned);
        })?;
        Ok(Self { stop, stopped })
    }

    /// Ends all recordings, and waits until their chunks and the spool are in the store, or until
    /// `deadline`. The nodes are told what is left.
    pub(crate) async fn stop(self, deadline: Instant, reporter: &SpoolReporter) {
        // Sending fails only if the thread has panicked, which is logged below.
        let _ = self.stop.send(deadline);
        let stopped = tokio::select! {
            stopped = self.stopped => stopped,
            never = reporter.run() => match never {},
        };
        match stopped {
            Ok(abandoned) => reporter.report_stop(abandoned).await,
            Err(_) => tracing::error!("the recording thread did not shut down cleanly"),
        }
    }
}

fn open_uploader(
    config: &GatewayConfig,
    location: &str,
    metrics: &Arc<GatewayMetrics>,
) -> anyhow::Result<Uploader> {
    let store =
        open_url_or_folder(location, process_environment(), NetworkSettings::default()).context(
            "cannot open --recording-store or --recording-chunk-store; give a folder or a URL that starts with s3://, gs:// or az://",
        )?;
    let folder = config.recording_spool.as_ref().context(
        "--recording-store requires --recording-spool; give a folder on this machine's disk",
    )?;
    let limit_bytes = u64::from(config.recording_spool_mib) << 20;
    let spool = Spool::open(folder, limit_bytes, Arc::clone(metrics)).with_context(|| {
        format!("cannot use --recording-spool {}; give a writable folder", folder.display())
    })?;
    Ok(Uploader::new(store.objects, store.root, spool, Arc::clone(metrics)))
}
