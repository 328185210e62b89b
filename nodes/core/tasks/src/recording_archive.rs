//! Runs recording tasks on workers, and commits the keys that they create.

mod key_maintenance;

use std::time::Duration;

use api_types::{
    TenantName,
    worker_tasks::{WorkerTask, recordings},
};
use node::{
    directory::{Directory, RecordingTenant, key_version},
    monotonic_clock::now_us,
    shard_router::{ShardRouter, ShardUnavailable},
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{
    ChangeRecordingKeys, HistoryVisibility, RecordingKey, RecordingTask, Rejection,
    TenantRecordingKeys, WebhookSubscription, change_recording_keys::Change, directory_entry,
};

use crate::webhook_delivery::subscriptions;

pub(crate) use self::key_maintenance::KeyMaintenance;

const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs recording tasks for the background work and for the `Recordings` service.
#[derive(Clone)]
pub struct RecordingTasks {
    /// Reaches the directory, which has the keys.
    pub shards: ShardRouter,
    /// Runs the tasks.
    pub dispatcher: TaskDispatcher,
}

/// Why a tenant's key was not changed.
#[derive(Debug, thiserror::Error)]
pub enum KeyChangeError {
    /// The worker did not complete the task.
    #[error("{0}")]
    Worker(#[from] WorkerTaskError),
    /// The directory did not answer.
    #[error("{0}")]
    Unavailable(ShardUnavailable),
    /// The directory rejected a change.
    #[error("{}", .0.detail)]
    Rejected(Rejection),
}

/// Builds a task without its operation, which may access all of a tenant's recordings.
pub(crate) fn task_for(
    tenant: &RecordingTenant,
    subscriptions: Vec<WebhookSubscription>,
) -> RecordingTask {
    RecordingTask {
        tenant: tenant.name.display_name().to_owned(),
        tenant_number: tenant.number,
        keys: tenant.keys.clone(),
        now_ms: now_us() / 1_000,
        subscriptions,
        ..RecordingTask::default()
    }
}

impl RecordingTasks {
    /// Runs an operation on a tenant's recordings. Without a `visibility`, it may access all of them.
    pub async fn run_for<T: WorkerTask<Context = RecordingTask>>(
        &self,
        tenant: &RecordingTenant,
        visibility: Option<HistoryVisibility>,
        operation: T,
    ) -> Result<T::Output, WorkerTaskError> {
        let subscriptions = self.subscriptions(tenant.name.as_ref()).await?;
        let context = RecordingTask { visibility, ..task_for(tenant, subscriptions) };
        self.dispatcher.run(operation.with_context(context)).await
    }

    /// Returns a tenant's webhooks. An operation that publishes or adopts a file announces it to
    /// them with `recording.ready`.
    async fn subscriptions(
        &self,
        tenant: TenantName<&str>,
    ) -> Result<Vec<WebhookSubscription>, WorkerTaskError> {
        let owner = tenant.into_owned();
        let read = move |directory: &Directory| subscriptions(directory, [owner.as_ref()]);
        let found = self.shards.queries().read_local_directory(read).await;
        found.ok_or_else(|| WorkerTaskError::Temporary("this node is overloaded".to_owned()))
    }

    /// Creates the tenant's first key, or its next version.
    pub async fn add_key(&self, tenant: &RecordingTenant) -> Result<RecordingKey, KeyChangeError> {
        let create = recordings::CreateKey(tenant.active_version() + 1);
        let key = self.run_for(tenant, None, create).await?;
        self.commit_version(tenant, &key).await?;
        Ok(key)
    }

    /// Copies the tenant's keys to the recording store, and commits what the store adds to them:
    /// the versions and the change of master key that a restore of the cluster has lost. It
    /// requires cluster version 15.
    pub async fn sync_keys(&self, tenant: &mut RecordingTenant) -> Result<(), KeyChangeError> {
        let keys = self.run_for(tenant, None, recordings::SyncKeys(true)).await?;
        let (known, missing) =
            keys.split_at_checked(tenant.keys.len()).ok_or(WorkerTaskError::InvalidResult)?;
        if known != tenant.keys {
            let list =
                TenantRecordingKeys { keys: known.to_vec(), ..TenantRecordingKeys::default() };
            self.commit(tenant, Change::Reencrypt(list)).await?;
        }
        for key in missing {
            self.commit_version(tenant, key).await?;
            let version = key_version(key);
            tracing::info!(
                tenant = tenant.name.display_name(),
                version,
                "took a recording key from the recording store"
            );
        }
        tenant.keys = keys;
        Ok(())
    }

    /// Adds a version to the directory, unless another task has just taken it from the store.
    async fn commit_version(
        &self,
        tenant: &RecordingTenant,
        key: &RecordingKey,
    ) -> Result<(), KeyChangeError> {
        let result = self.commit(tenant, Change::Add(key.clone())).await;
        if let Err(KeyChangeError::Rejected(_)) = &result
            && let Some(current) = self.tenant_as_leader(tenant.name.as_ref()).await
            && current.keys.iter().any(|stored| stored.public == key.public)
        {
            return Ok(());
        }
        result
    }

    /// Returns the tenant's keys as a worker encrypts them with its first master key. The error is
    /// `Permanent` if the worker lacks one of their master keys.
    async fn reencrypted_keys(
        &self,
        tenant: &RecordingTenant,
    ) -> Result<Vec<RecordingKey>, WorkerTaskError> {
        let keys = self.run_for(tenant, None, recordings::RewrapPrivateKeys(true)).await?;
        if keys.len() == tenant.keys.len() { Ok(keys) } else { Err(WorkerTaskError::InvalidResult) }
    }

    /// Like `reencrypted_keys`, for one version.
    pub async fn reencrypted_key(
        &self,
        tenant: &RecordingTenant,
        key: &RecordingKey,
    ) -> Result<RecordingKey, WorkerTaskError> {
        let with_one_key = RecordingTenant { keys: vec![key.clone()], ..tenant.clone() };
        self.reencrypted_keys(&with_one_key).await?.pop().ok_or(WorkerTaskError::InvalidResult)
    }

    /// Encrypts the tenant's keys with the workers' first master key, and returns them. An earlier
    /// version whose master key is missing stays as it is, so that a lost key blocks nothing.
    pub async fn reencrypt_keys(
        &self,
        tenant: &RecordingTenant,
    ) -> Result<Vec<RecordingKey>, KeyChangeError> {
        let mut keys = Vec::new();
        for key in &tenant.keys {
            keys.push(match self.reencrypted_key(tenant, key).await {
                Err(WorkerTaskError::Permanent(_)) if tenant.keys.last() != Some(key) => {
                    key.clone()
                }
                result => result?,
            });
        }
        if keys != tenant.keys {
            let list = TenantRecordingKeys { keys: keys.clone(), ..TenantRecordingKeys::default() };
            self.commit(tenant, Change::Reencrypt(list)).await?;
        }
        Ok(keys)
    }

    pub(crate) async fn commit(
        &self,
        tenant: &RecordingTenant,
        change: Change,
    ) -> Result<(), KeyChangeError> {
        let change = ChangeRecordingKeys { tenant: tenant.number, change: Some(change) };
        let entry = directory_entry::Kind::ChangeRecordingKeys(change);
        let outcome = Box::pin(self.shards.propose(entry, COMMIT_TIMEOUT)).await;
        outcome.map_err(KeyChangeError::Unavailable)?.map_err(KeyChangeError::Rejected)
    }

    /// Reads a tenant's current keys, if this node leads the directory.
    async fn tenant_as_leader(&self, name: TenantName<&str>) -> Option<RecordingTenant> {
        let name = name.into_owned();
        let queries = self.shards.queries();
        queries.read_directory_as_leader(move |it| it.recording_tenant(name.as_ref())).await.ok()?
    }
}
