//! Warns about a configuration change that shortens the retention of call recordings, with the
//! number of recordings that it affects.

use std::time::Duration;

use api_types::{TenantName, worker_tasks::recordings};
use config::ShortenedRetention;
use futures::future::join_all;
use node::{directory::Directory, monotonic_clock::now_us};
use node_tasks::recording_archive::RecordingTasks;
use proto::v1::{DocumentError, RetentionComparison};
use tokio::time::timeout;

use crate::config_manager::ConfigManager;

/// The time that counting may add to a request. `cordctl` gives each of five nodes one second.
const COUNT_TIMEOUT: Duration = Duration::from_millis(800);

impl ConfigManager {
    /// Returns a warning for each tenant that has ever recorded a call. The grace period applies even
    /// if the recordings cannot be counted.
    pub(crate) async fn retention_warnings(
        &self,
        changes: Vec<ShortenedRetention>,
    ) -> Vec<DocumentError> {
        let warnings = join_all(changes.into_iter().map(|change| self.retention_warning(change)));
        warnings.await.into_iter().flatten().collect()
    }

    async fn retention_warning(&self, change: ShortenedRetention) -> Option<DocumentError> {
        let (name, now_ms) = (TenantName::new(&change.tenant).into_owned(), now_us() / 1_000);
        let shards = self.querier.shards.clone();
        let read = move |directory: &Directory| directory.recording_tenant(name.as_ref());
        let Some(tenant) = shards.queries().read_local_directory(read).await else {
            return Some(change.warning(Err("this node is overloaded".to_owned()), now_ms));
        };
        let tenant = tenant.filter(|tenant| !tenant.keys.is_empty())?;

        let comparison = RetentionComparison {
            before: Some(change.before.clone()),
            after: Some(change.after.clone()),
            effective_at_ms: change.effective_at_ms(now_ms),
        };
        let tasks = RecordingTasks { shards, dispatcher: self.dispatcher.clone() };
        let counting = tasks.run_for(&tenant, None, recordings::CompareRetention(comparison));
        let impact = match timeout(COUNT_TIMEOUT, counting).await {
            Ok(Ok(impact)) => Ok(impact),
            Ok(Err(error)) => Err(error.to_string()),
            Err(_) => Err("the history database did not answer in time; after the change, \
                           `cordctl recording retention` counts them"
                .to_owned()),
        };
        Some(change.warning(impact, now_ms))
    }
}
