//! Lets speech recognition wait for a worker that has just lost its connection.
//!
//! Keep-alive pings close the connections of a process that is busy for about a second. The worker
//! then reconnects, and a caller would otherwise have to repeat what they said.

use std::time::Duration;

use proto::v1::{TaskPriority, WorkerCapability};
use tokio::time::{Instant, sleep};

use super::{TaskDispatcher, TaskDispatcherState, worker_streams::WorkerStream};

/// The time after the loss of a connection in which its worker is expected back.
pub(super) const RECONNECT_PERIOD: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl TaskDispatcher {
    /// Returns once a worker can recognise speech, or none is expected back. The embedded worker
    /// counts only if `may_embed` is true.
    pub(super) async fn wait_for_stt_worker(&self, may_embed: bool) {
        while self.state().awaits_stt_worker(may_embed) {
            sleep(POLL_INTERVAL).await;
        }
    }
}

impl TaskDispatcherState {
    /// Notes that a stream has ended. A worker that was shutting down is not expected back.
    pub(super) fn note_lost_stream(&mut self, stream: &WorkerStream) {
        if recognises_speech(stream) {
            self.stt_worker_lost_at = Some(Instant::now());
        }
    }

    fn awaits_stt_worker(&self, may_embed: bool) -> bool {
        let mut is_expected =
            self.stt_worker_lost_at.is_some_and(|at| at.elapsed() < RECONNECT_PERIOD);
        let streams = self.streams.values().filter(|stream| recognises_speech(stream));
        for stream in streams.filter(|stream| may_embed || !stream.is_embedded) {
            if stream.accepts(TaskPriority::Live) {
                return false;
            }

            // The connection has closed, and the stream is about to be removed.
            is_expected |= !stream.is_embedded;
        }
        is_expected
    }
}

fn recognises_speech(stream: &WorkerStream) -> bool {
    stream.priority == TaskPriority::Live
        && !stream.is_draining
        && stream.capabilities.contains(&WorkerCapability::Stt)
}
