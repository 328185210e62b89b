//! Deletes the tenants whose grace period has ended, and drops them from their shards (ADR 0169). Only
//! the directory's leader does so. Workers' jobs empty the history database and the recording store.

use std::time::Duration;

use anyhow::Context as _;
use api_types::worker_tasks::database;
use node::{
    directory::Directory,
    monotonic_clock::now_ms,
    poll_timer::next_poll,
    shard_router::ShardRouter,
    shard_tenants::DELETION_MOVE,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{
    ChangeTenantDeletion, DropTenant, FreezeTenant, RetentionPolicy, TenancyRequest, TenantHistory,
    TenantHistoryQuery, TenantRow, TenantShardStatus, TenantStore, TotalsRequest,
    change_tenant_deletion::Step, directory_entry::Kind, peer_query_reply::PeerQueryResult,
    peer_query_request::PeerQuery, tenancy_request::Change,
};

const POLL_INTERVAL: Duration = Duration::from_secs(2);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// What the directory knows about whether a tenant can be deleted.
pub struct DeletionCheck {
    /// The tenant.
    pub row: TenantRow,
    policy: RetentionPolicy,
    journal_position: u64,
    /// The time by which retention counts, which ignores a jump of the clocks.
    now_ms: u64,
    has_database: bool,
    obstacles: Vec<String>,
}

impl DeletionCheck {
    /// Reads the directory's part of the check.
    pub fn new(directory: &Directory, row: &TenantRow) -> Self {
        let now_ms = directory.retention_time_ms(now_ms());
        let has_database = directory.history_database().is_some();
        let has_recorded =
            directory.recording_tenant(row.tenant_name()).is_some_and(|it| !it.keys.is_empty());
        let obstacles = [
            (row.moving_to != 0 || row.moving_from != 0, "the move to another shard"),
            (directory.journal().is_suspended(&row.name), "`cordctl database resume`"),
            (has_recorded && !has_database, "a history database, which knows the legal holds"),
        ];
        Self {
            row: row.clone(),
            policy: directory.retention_policy(row.tenant_name(), now_ms),
            journal_position: directory.journal().position(&row.name),
            now_ms,
            has_database,
            obstacles: obstacles.into_iter().filter(|it| it.0).map(|it| it.1.to_owned()).collect(),
        }
    }

    /// Asks the history database about the tenant, if the cluster has one.
    pub async fn history(
        &self,
        dispatcher: &TaskDispatcher,
        with_counts: bool,
    ) -> Result<Option<TenantHistory>, WorkerTaskError> {
        if !self.has_database {
            return Ok(None);
        }
        let query = TenantHistoryQuery {
            tenant: self.row.name.clone(),
            policy: Some(self.policy.clone()),
            with_counts,
        };
        dispatcher.run(database::DescribeTenant(query)).await.map(Some)
    }

    /// Returns what the deletion would have to wait for at its scheduled time.
    pub fn waiting_for(&self, history: Option<&TenantHistory>) -> Vec<String> {
        let TenantHistory { legal_holds, retained_until_ms, .. } =
            history.copied().unwrap_or_default();
        let mut obstacles = self.obstacles.clone();
        match legal_holds {
            0 => {}
            1 => obstacles.push("the release of 1 legal hold".to_owned()),
            count => obstacles.push(format!("the release of {count} legal holds")),
        }
        if retained_until_ms > self.now_ms.max(self.row.delete_at_ms) {
            let until = config::format_local_minute(retained_until_ms, 0);
            obstacles
                .push(format!("the minimum retention period of recordings, until {until} UTC"));
        }
        obstacles
    }
}

/// The background task that deletes tenants.
pub(crate) struct TenantDeleter {
    pub(crate) shards: ShardRouter,
    pub(crate) dispatcher: TaskDispatcher,
}

impl TenantDeleter {
    /// Runs until the node stops.
    pub(crate) async fn run(self) {
        let queries = self.shards.queries();
        loop {
            next_poll(POLL_INTERVAL).await;
            // The local read comes first, so that a cluster without deletions sends no Raft messages.
            let work = queries.read_local_directory(pending_work).await;
            if work.is_none_or(|(due, deleted)| due.is_empty() && deleted.is_empty()) {
                continue;
            }
            let Ok((due, deleted)) = queries.read_directory_as_leader(pending_work).await else {
                continue;
            };

            for check in due {
                if let Err(error) = self.delete(&check).await {
                    tracing::debug!(tenant = check.row.name, %error, "cannot delete a tenant yet; retrying");
                }
            }
            for row in deleted {
                if let Err(error) = self.drop_from_shard(&row).await {
                    tracing::debug!(tenant = row.name, %error, "cannot drop a deleted tenant yet; retrying");
                }
            }
        }
    }

    async fn delete(&self, check: &DeletionCheck) -> anyhow::Result<()> {
        let history = check.history(&self.dispatcher, false).await?;
        let obstacles = check.waiting_for(history.as_ref());
        anyhow::ensure!(obstacles.is_empty(), "it waits for {}", obstacles.join(" and "));

        let totals = PeerQuery::Totals(TotalsRequest::default());
        let totals = self.shards.query(check.row.number, totals, REQUEST_TIMEOUT).await?;
        let is_talking =
            matches!(totals, Some(PeerQueryResult::Totals(it)) if it.calls_talking > 0);
        anyhow::ensure!(!is_talking, "it has calls in progress");

        commit(&self.shards, &check.row.name, Step::DeleteAtPosition(check.journal_position))
            .await?;
        tracing::info!(tenant = check.row.name, "deleted the tenant after its grace period");
        Ok(())
    }

    async fn drop_from_shard(&self, row: &TenantRow) -> anyhow::Result<()> {
        let request =
            |change| TenancyRequest { shard: row.shard, tenant: row.number, change: Some(change) };
        let freeze = Change::Seal(FreezeTenant { r#move: DELETION_MOVE });
        self.shards.change_tenancy(request(freeze), REQUEST_TIMEOUT).await?;

        let drop = Change::Drop(DropTenant { r#move: DELETION_MOVE, undo: false });
        let reply = self.shards.change_tenancy(request(drop), REQUEST_TIMEOUT).await?;
        anyhow::ensure!(reply.standing() == TenantShardStatus::Gone, "the shard still has it");
        commit(&self.shards, &row.name, Step::Emptied(TenantStore::Shard.into())).await
    }
}

/// Returns the tenants that are due, and the deleted ones that a shard may still have.
fn pending_work(directory: &Directory) -> (Vec<DeletionCheck>, Vec<TenantRow>) {
    let now_ms = directory.retention_time_ms(now_ms());
    let due = directory.suspended_tenants().filter(|row| row.delete_at_ms <= now_ms);
    let hosted =
        directory.deleted_tenants().filter(|it| it.1.pending().any(|it| it == TenantStore::Shard));
    (
        due.map(|row| DeletionCheck::new(directory, row)).collect(),
        hosted.map(|it| it.0.clone()).collect(),
    )
}

/// Commits a step of a tenant's deletion to the directory.
pub(crate) async fn commit(shards: &ShardRouter, tenant: &str, step: Step) -> anyhow::Result<()> {
    let change =
        ChangeTenantDeletion { tenant: tenant.to_owned(), by: String::new(), step: Some(step) };
    let outcome = shards.propose(Kind::ChangeTenantDeletion(change), REQUEST_TIMEOUT).await;
    outcome.context("the directory has no leader")?.map_err(|it| anyhow::anyhow!(it.detail))
}
