//! Connects a shard's exporter to the workers and to the other nodes.

use std::{collections::BTreeSet, time::Duration};

use api_types::{TenantName, worker_tasks::StoreHistory};
use cluster_version::Feature;
use history::ExportCursor;
use node::{
    data_losses, metrics::campaign_metrics::CampaignMetrics, record_backfill::fetch_next_chunk,
};
use proto::v1::{
    DataLoss, DatabaseRewind, JournalRecovery, JournalWrite, Record, StoreHistoryTask,
    directory_entry, journal_write,
};
use tokio::time::timeout;

use super::{
    HistoryExport,
    shard_exporter::{ExportEnvironment, PeerRecords},
};
use crate::{database_journal, webhook_delivery::subscriptions};

/// Timeout for a quorum to confirm this node's leadership.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);

/// The environment of one shard's exporter in a running cluster.
pub(super) struct ClusterEnvironment {
    pub(super) export: HistoryExport,
    pub(super) cluster: String,
    pub(super) shard: u32,
}

impl ExportEnvironment for ClusterEnvironment {
    async fn store(
        &self,
        previous: ExportCursor,
        cursor: ExportCursor,
        records: Vec<Record>,
        follows_gap: bool,
    ) -> Result<ExportCursor, String> {
        let mut task = StoreHistoryTask {
            cluster: self.cluster.clone(),
            shard: self.shard,
            previous_cursor: previous.to_string(),
            cursor: cursor.to_string(),
            subscriptions: Vec::new(),
            records,
            follows_gap,
        };

        if !task.records.is_empty() {
            let tenants = task.records.iter().filter_map(api_types::audit_subject::tenant_of);
            let tenants: BTreeSet<_> = tenants.map(TenantName::into_owned).collect();
            let found = self.export.shards.queries().read_local_directory(move |directory| {
                subscriptions(directory, tenants.iter().map(TenantName::as_ref))
            });
            task.subscriptions = found.await.ok_or("the shard's leader is overloaded")?;
        }

        if follows_gap {
            // The gap suspends the tenants that wait for records, so each must know its rewind.
            let HistoryExport { shards, dispatcher, .. } = &self.export;
            database_journal::check(shards, dispatcher).await.map_err(|error| error.to_string())?;
        }
        let count = task.records.len() as u64;
        let outcomes = CampaignMetrics::outcomes(&task.records);
        let stored = self.export.dispatcher.run(StoreHistory(task)).await;
        let stored = stored.map_err(|error| error.to_string())?.cursor;
        let stored = stored.parse::<ExportCursor>().map_err(|error| error.to_string())?;
        if stored == cursor {
            self.export.metrics.records.inc_by(count);
            self.export.campaign_metrics.count_attempts(&outcomes);
        }
        Ok(stored)
    }

    async fn fetch(&self, after: u64, until: u64) -> PeerRecords {
        let shards = &self.export.shards;
        let mut others = shards.other_members();
        let asked = others.len();
        let chunk =
            fetch_next_chunk(shards.channels(), &mut others, self.shard, after, until).await;
        PeerRecords { chunk, is_node_down: others.len() < asked }
    }

    async fn confirmed_applied_index(&self) -> Option<u64> {
        let (queries, shard) = (self.export.shards.queries(), self.shard);
        timeout(CONFIRM_TIMEOUT, queries.read_as_leader(shard, |_| ())).await.ok()?.ok()?;
        // A second read ensures that the records of the applied entries have reached the store.
        let replicas = queries.replica_statuses().await?;
        replicas.get(&shard).map(|status| status.applied)
    }

    async fn report_rewind(&self, rewind: DatabaseRewind) {
        let DatabaseRewind { recovered, lost, .. } = &rewind;
        tracing::warn!(?recovered, ?lost, "the history database had gone back in time");
        let shards = &self.export.shards;
        let database = shards.queries().read_local_directory(|directory| {
            let has_journal = Feature::DatabaseJournal.is_enabled(directory.cluster_version());
            directory.history_database().filter(|_| has_journal).map(str::to_owned)
        });
        let Some(database) = database.await.flatten() else { return };

        let recovery = JournalRecovery { rewind: Some(rewind), ..JournalRecovery::default() };
        let write = JournalWrite {
            database,
            tenant: String::new(),
            kind: Some(journal_write::Kind::Recover(recovery)),
        };
        // The log has the report if the directory cannot take it.
        let _ =
            Box::pin(shards.propose(directory_entry::Kind::WriteJournal(write), CONFIRM_TIMEOUT))
                .await;
    }

    async fn report_loss(&self, loss: DataLoss) -> Result<(), String> {
        data_losses::report(&self.export.shards, loss).await?;
        self.export.metrics.gaps.inc();
        Ok(())
    }
}
