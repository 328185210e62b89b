//! Notices a recording store that works, but is not the one that the cluster uses (ADR 0115).

use std::time::Duration;

use health::{DependencyKind, store_markers};
use proto::v1::ClusterNodes;
use tokio::time::{Instant, sleep, timeout};

use super::TaskExecutor;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How soon a worker notices that its store has been replaced, as by the loss of a mount.
const REFRESH_INTERVAL: Duration = Duration::from_secs(5);

impl TaskExecutor {
    /// Returns why this worker's recording store is the wrong one, if it is.
    pub(crate) fn wrong_store(&self) -> Option<String> {
        self.metrics.health.mismatch(&DependencyKind::RecordingStore.single())
    }

    /// Keeps the reported markers and the comparison up to date, until the future is dropped.
    pub(super) async fn follow_store_markers(&self, announced: &(dyn Fn() -> ClusterNodes + Sync)) {
        let mut expected = Vec::new();
        let mut refresh_at = Instant::now();
        while self.recordings.is_some() {
            sleep(POLL_INTERVAL).await;
            let ClusterNodes { sender, store_markers: markers, .. } = announced();
            // A wrong store does not become the right one while the other workers restart.
            let is_new =
                markers != expected && !(markers.is_empty() && self.wrong_store().is_some());
            // A marker needs the cluster's time, which comes from a node.
            if sender.is_empty() || !(is_new || Instant::now() >= refresh_at) {
                continue;
            }

            if is_new {
                expected = markers;
            }
            // Other uses report a store that fails. With a time limit, each round would leave a
            // thread behind on a hung mount.
            let _ = Box::pin(self.compare_store(&expected)).await;
            refresh_at = Instant::now() + REFRESH_INTERVAL;
        }
    }

    /// Reports the worker's own markers, and records whether its stores lack one of them, or an older one
    /// of the `others`.
    pub(super) async fn compare_store(&self, others: &[String]) -> Result<(), String> {
        let (Some(archive), Some(history)) = (&self.recordings, &self.history) else {
            return Ok(());
        };
        // A worker that has started during an outage of the database takes its ID from a marker's folder.
        let own_id = history.status().id;
        let database_id =
            others.first().and_then(|it| store_markers::database_id(it)).unwrap_or(&own_id);
        if database_id.is_empty() {
            return Ok(());
        }

        // The store must stay usable while the database is away.
        let is_recalled = history.status().error.is_empty()
            && history.database().has_quarantine()
            && matches!(timeout(POLL_INTERVAL, archive.recall_store_markers()).await, Ok(Ok(())));
        let own = archive.own_store_markers(database_id).await?;
        self.metrics.health.set_store_markers(&own);

        let expected = store_markers::oldest(own.iter().chain(others));
        let missing = archive.missing_store_marker(&expected).await?;
        if missing.is_none() && is_recalled {
            // The next comparison tries again.
            let _ = timeout(POLL_INTERVAL, archive.note_store_markers()).await;
        }

        // A worker that is alone can only tell that the missing marker is back, which need not be the oldest.
        if missing.is_none() && others.is_empty() {
            let Some(cause) = self.wrong_store() else { return Ok(()) };
            let present = archive.all_store_markers(database_id).await?;
            if !present.iter().any(|it| store_markers::describe_missing(it) == cause) {
                return Ok(());
            }
        }
        let cause = missing.as_deref().map(store_markers::describe_missing);
        self.metrics
            .health
            .record_mismatch(DependencyKind::RecordingStore.single(), cause.as_deref());
        Ok(())
    }
}
