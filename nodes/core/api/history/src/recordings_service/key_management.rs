//! Lists, rotates and re-encrypts recording keys. These requests run on the leader of shard 0, so
//! that each one sees the result of the previous one.

use cluster_version::Feature;
use node::{
    directory::{Directory, RecordingTenant, key_version},
    grpc_metadata::forwarded_not_leader_status,
    shard_router::ELECTION_WAIT,
    task_dispatcher::WorkerTaskError,
};
use node_api::{
    access_control::TenantAccessLevel, grpc_errors::rejection_status, tenant_scope::TenantScope,
};
use node_tasks::recording_archive::KeyChangeError;
use proto::v1::{RecordingKey, RecordingKeyInfo, RecordingKeyList, RecordingKeyState};
use tonic::{Request, Response, Status, transport::Channel};

use super::{RecordingsService, find_tenant, worker_status};

impl RecordingsService {
    /// Runs `local` if this node is the leader, and otherwise forwards the request with `remote`.
    pub(super) async fn at_leader<Q: Clone + Send, R: Send, Here, There>(
        &self,
        request: Request<Q>,
        local: impl FnOnce(TenantScope) -> Here + Send,
        remote: impl Fn(Channel, Request<Q>) -> There + Send,
    ) -> Result<Response<R>, Status>
    where
        Here: Future<Output = Result<R, Status>> + Send,
        There: Future<Output = Result<Response<R>, Status>> + Send,
    {
        TenantAccessLevel::of(&request).require_whole_tenant("the tenant's recording keys")?;
        let scope = TenantScope::of(&request)?;
        let local = |_| async { local(scope).await.map(Response::new) };
        let shards = &self.tasks.shards;
        Box::pin(shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote)).await
    }

    pub(super) async fn list_keys(&self, scope: TenantScope) -> Result<RecordingKeyList, Status> {
        Ok(key_list(&self.tenants_with_keys(scope).await?))
    }

    pub(super) async fn rotate_key(
        &self,
        scope: TenantScope,
        force: bool,
    ) -> Result<RecordingKeyInfo, Status> {
        if self.tasks.dispatcher.is_rehearsal() {
            let why = "this cluster is a rehearsal, which keeps the production's keys";
            return Err(Status::failed_precondition(why));
        }

        let name = scope.tenant_or_default().into_owned();
        let read = move |directory: &Directory| find_tenant(directory, name.as_ref());
        let mut tenant = self.read_as_leader(read).await?;
        // After a restore, the next version may be in use already. It must not pass for a new one.
        let cluster_version =
            self.read_as_leader(|directory| Ok(directory.cluster_version())).await?;
        if Feature::DatabaseJournal.is_enabled(cluster_version) {
            self.tasks.sync_keys(&mut tenant).await.map_err(key_change_status)?;
        }
        // A worker with the wrong master key would tie all new recordings to that key.
        if let Some(active) = tenant.keys.last().filter(|_| !force) {
            self.tasks.reencrypted_key(&tenant, active).await.map_err(|error| match error {
                WorkerTaskError::Permanent(why) => Status::failed_precondition(format!(
                    "{why}; if that key is lost, run `cordctl recording key rotate --force`"
                )),
                other => worker_status(other),
            })?;
        }
        let key = self.tasks.add_key(&tenant).await.map_err(key_change_status)?;
        tenant.keys.push(key.clone());
        Ok(key_info(&tenant, &key))
    }

    pub(super) async fn reencrypt_keys(
        &self,
        scope: TenantScope,
    ) -> Result<RecordingKeyList, Status> {
        let mut tenants = self.tenants_with_keys(scope).await?;
        for tenant in &mut tenants {
            tenant.keys = self.tasks.reencrypt_keys(tenant).await.map_err(|error| {
                let status = key_change_status(error);
                Status::new(
                    status.code(),
                    format!("tenant {}: {}", tenant.name.display_name(), status.message()),
                )
            })?;
        }
        Ok(key_list(&tenants))
    }

    /// Returns the tenants in the scope that have a key, ordered by name.
    pub(super) async fn tenants_with_keys(
        &self,
        scope: TenantScope,
    ) -> Result<Vec<RecordingTenant>, Status> {
        let read = move |directory: &Directory| {
            let rows = scope.filter(directory.tenants().cloned().collect())?;
            let tenants =
                rows.iter().filter_map(|row| directory.recording_tenant(row.tenant_name()));
            Ok(tenants.filter(|tenant| !tenant.keys.is_empty()).collect())
        };
        let mut tenants: Vec<RecordingTenant> = self.read_as_leader(read).await?;
        tenants.sort_by(|a, b| a.name.display_name().cmp(b.name.display_name()));
        Ok(tenants)
    }

    pub(super) async fn read_as_leader<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Directory) -> Result<T, Status> + Send + 'static,
    ) -> Result<T, Status> {
        let result = self.tasks.shards.queries().read_directory_as_leader(read).await;
        result.map_err(|leader| forwarded_not_leader_status(&leader))?
    }
}

fn key_list(tenants: &[RecordingTenant]) -> RecordingKeyList {
    let keys = tenants.iter().flat_map(|tenant| tenant.keys.iter().map(|it| key_info(tenant, it)));
    RecordingKeyList { keys: keys.collect() }
}

fn key_info(tenant: &RecordingTenant, key: &RecordingKey) -> RecordingKeyInfo {
    let version = key_version(key);
    let state = if version == tenant.active_version() {
        RecordingKeyState::Active
    } else if version >= tenant.rewrapped_version {
        RecordingKeyState::Retiring
    } else {
        RecordingKeyState::Retired
    };
    RecordingKeyInfo {
        tenant: tenant.name.display_name().to_owned(),
        version,
        state: state.into(),
        master_key_id: key.master_key_id.clone(),
        created_at_ms: key.created_at_ms,
    }
}

pub(super) fn key_change_status(error: KeyChangeError) -> Status {
    match error {
        KeyChangeError::Worker(error) => worker_status(error),
        KeyChangeError::Unavailable(error) => Status::from(error),
        KeyChangeError::Rejected(rejection) => rejection_status(&rejection),
    }
}
