//! Measures the directory for the metrics: its size, the journal's reach, the reported losses and
//! the refused SCIM requests.

use std::time::Duration;

use config::ScimKey;
use node::{
    directory::Directory, metrics::history_metrics::HistoryMetrics, monotonic_clock::now_ms,
    poll_timer::next_poll, shard_router::ShardRouter,
};
use tokio::{task::spawn_blocking, time::Instant};

const INTERVAL: Duration = Duration::from_secs(2);
/// Measuring the size takes as much work as a snapshot.
const SIZE_INTERVAL: Duration = Duration::from_secs(600);

/// Runs until the node stops.
pub(crate) async fn run(shards: ShardRouter, metrics: HistoryMetrics) {
    metrics.set_journal_reach(None);
    let mut size_due = Instant::now();
    loop {
        next_poll(INTERVAL).await;
        let is_size_due = Instant::now() >= size_due;
        let read = shards.queries().read_local_directory(move |directory: &Directory| {
            directory.identity()?;
            let snapshot = is_size_due.then(|| Box::new(directory.begin_save()));
            let scim = directory.document_store().scim();
            let refusals = directory
                .tenants()
                .map(|it| scim.all(it.tenant_name().wire_name(), ScimKey::RefusedAction).len());
            Some((
                directory.losses().count(),
                refusals.sum(),
                directory.journal().clone(),
                snapshot,
            ))
        });
        let Some((losses, refusals, journal, snapshot)) = read.await.flatten() else { continue };

        metrics.set_losses(losses);
        metrics.set_scim_refusals(refusals);
        metrics.set_journal_reach(journal.reach(|_| true, now_ms()));
        if let Some(snapshot) = snapshot
            && let Ok(bytes) = spawn_blocking(move || snapshot.finish().len()).await
        {
            metrics.set_directory_size(bytes);
            size_due = Instant::now() + SIZE_INTERVAL;
        }
    }
}
