//! Notices a recording store that works, but is not the one that the cluster uses (ADR 0115).

use std::time::Duration;

use health::{
    DependencyKind,
    checks::{CHECK_TIMEOUT, within},
    store_markers,
};
use proto::v1::ClusterNodes;
use tokio::time::{Instant, sleep};

use super::TaskExecutor;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How soon a worker notices that its store has been replaced, as by the loss of a mount.
const REFRESH_INTERVAL: Duration = Duration::from_secs(60);

impl TaskExecutor {
    /// Returns why this worker's recording store is the wrong one, if it is.
    pub(crate) fn wrong_store(&self) -> Option<String> {
        self.metrics.health.mismatch(&DependencyKind::RecordingStore.single())
    }

    /// Keeps the reported markers and the comparison up to date, until the future is dropped.
    pub(super) async fn follow_store_markers(&self, announced: &(dyn Fn() -> ClusterNodes + Sync)) {
        let (Some(archive), Some(history)) = (&self.recordings, &self.history) else { return };
        let mut checked = None;
        let mut refresh_at = Instant::now();
        loop {
            sleep(POLL_INTERVAL).await;
            let nodes = announced();
            let inputs = (history.status().id, nodes.store_markers);
            let is_current = checked.as_ref() == Some(&inputs) && Instant::now() < refresh_at;
            // A marker needs the cluster's time, which comes from a node.
            if nodes.sender.is_empty() || (is_current && self.wrong_store().is_none()) {
                continue;
            }

            let (database_id, markers) = &inputs;
            let checking = async {
                if !database_id.is_empty() {
                    self.metrics
                        .health
                        .set_store_markers(&archive.own_store_markers(database_id).await?);
                }
                self.compare_store(markers).await
            };
            // Other uses report a store that fails.
            if within(CHECK_TIMEOUT, Box::pin(checking)).await.is_ok() {
                checked = Some(inputs);
                refresh_at = Instant::now() + REFRESH_INTERVAL;
            }
        }
    }

    /// Records whether the stores have the oldest of the `announced` markers and the worker's own.
    pub(super) async fn compare_store(&self, announced: &[String]) -> Result<(), String> {
        let Some(archive) = &self.recordings else { return Ok(()) };
        let health = &self.metrics.health;
        let own = health.report().store_markers;
        let mut expected = store_markers::oldest(own.iter().chain(announced));
        expected.retain(|marker| !own.contains(marker));

        let missing = archive.missing_store_marker(&expected).await?;
        let cause = missing.as_deref().map(store_markers::describe_missing);
        health.record_mismatch(DependencyKind::RecordingStore.single(), cause.as_deref());
        Ok(())
    }
}
