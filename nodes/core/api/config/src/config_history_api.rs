//! Implements the configuration history methods: listing, comparing and restoring versions.

use std::sync::Arc;

use api_types::TenantName;
use cluster_version::Feature;
use config::{ConfigChangePlan, ConfigSubmitter, DocumentStore};
use node::{
    directory::{Directory, VersionFilter},
    shard_router::ELECTION_WAIT,
};
use node_api::{
    feature_gates::{VersionedFeature, require_feature},
    grpc_errors::not_found_status,
    tenant_scope::TenantScope,
};
use proto::v1::{
    ApplyReply, DocumentError, GetVersionChangesRequest, ListVersionsRequest,
    RestoreVersionRequest, VersionList,
};
use tonic::{Request, Response, Status};

use crate::{
    config_change::{
        ConfigChangeOptions, ConfigPlanResult, CurrentConfig, leader_client, with_audit_outcome,
    },
    config_edit_permissions::{ConfigEditPermissions, submitter_of},
    config_manager::ConfigManager,
    user_changes::DeletedUsers,
};

const HISTORY_FEATURE: VersionedFeature =
    VersionedFeature("the configuration history", Feature::ConfigHistory);

impl ConfigManager {
    /// Implements `ListVersions`.
    pub async fn versions(
        &self,
        request: Request<ListVersionsRequest>,
    ) -> Result<Response<VersionList>, Status> {
        let tenant = selected_tenant(&request)?;
        let units = submitter_of(&request).units().to_vec();
        let local = |request| async move {
            let permit = self.validation.acquire().await?;
            let filter = VersionFilter { units, ..self.version_filter(tenant, request).await? };
            let read = |directory: &Directory| {
                let history = directory.config_history().clone();
                (directory.cluster_version(), history, Arc::clone(directory.document_store()))
            };
            let result = self.querier.shards.queries().read_directory_as_leader(read).await;
            let (cluster_version, history, current) = result.map_err(|_| election_status())?;
            require_feature(cluster_version, HISTORY_FEATURE)?;
            let versions = permit.run(move || history.list_with_changes(&current, &filter)).await?;
            Ok(Response::new(VersionList { versions }))
        };
        let remote =
            |channel, request| async move { leader_client(channel).list_versions(request).await };
        self.querier.shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    /// Implements `GetVersionChanges`.
    pub async fn version_changes(
        &self,
        request: Request<GetVersionChangesRequest>,
    ) -> Result<Response<ApplyReply>, Status> {
        let tenant = selected_tenant(&request)?;
        let units = submitter_of(&request).units().to_vec();
        let local = |GetVersionChangesRequest { from, to }| async move {
            let filter = self.version_filter(tenant, ListVersionsRequest::default()).await?;
            let filter = VersionFilter { units, ..filter };
            let options = ConfigChangeOptions {
                dry_run: true,
                feature: Some(HISTORY_FEATURE),
                ..ConfigChangeOptions::default()
            };
            let compare = move |current: &CurrentConfig| {
                // A tenant cannot look further back than to just before its creation.
                let oldest = current.version_before(filter.since_ms);
                let [from, to] = [from, to].map(|it| if it == 0 { 0 } else { it.max(oldest) });
                let mut stores = [current.documents_at(from)?, current.documents_at(to)?];
                if 0 < from && from < to {
                    stores = current.versions.changed_between(from, to, &current.documents);
                }
                let [before, after] = stores;
                let changes = config::compare_visible(&before, &after, |it| {
                    filter.is_visible(&current.documents, it)
                });
                Ok(ConfigChangePlan { changes, ..ConfigChangePlan::default() })
            };
            self.change_as_leader(options, compare).await.map(Response::new)
        };
        let remote = |channel, request| async move {
            leader_client(channel).get_version_changes(request).await
        };
        self.querier.shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    /// Restores an earlier configuration version on behalf of the user named `by`.
    pub async fn roll_back(
        &self,
        mut request: Request<RestoreVersionRequest>,
        by: String,
    ) -> Result<Response<ApplyReply>, Status> {
        request.get_mut().by = by;
        let tenant = selected_tenant(&request)?;
        let editor = ConfigEditPermissions::of(&mut request);
        let local = |RestoreVersionRequest { number, dry_run, by, note }| async move {
            let tenant = self.version_filter(tenant, ListVersionsRequest::default()).await?.tenant;
            let options = ConfigChangeOptions {
                dry_run,
                by,
                editor,
                note,
                feature: Some(HISTORY_FEATURE),
                deleted_users: DeletedUsers::RolledBack,
                ..ConfigChangeOptions::default()
            };
            let plan = move |current: &CurrentConfig| {
                let mut then = current.documents_at(number)?;
                restrict_deleted_users(current, &mut then);
                let plan = config::plan_rollback(&current.documents, &then, number)?;
                require_one_tenant(tenant.as_ref().map(TenantName::as_ref), plan, number)
            };
            self.change_as_leader(options, plan).await.map(Response::new)
        };
        let remote =
            |channel, request| async move { leader_client(channel).restore_version(request).await };
        self.querier
            .shards
            .run_at_directory_leader(request, ELECTION_WAIT, local, remote)
            .await
            .map(with_audit_outcome)
    }

    /// Fails if the tenant does not exist.
    async fn version_filter(
        &self,
        tenant: Option<TenantName>,
        request: ListVersionsRequest,
    ) -> Result<VersionFilter, Status> {
        let read = move |directory: &Directory| {
            let name = tenant.as_ref().map(TenantName::as_ref);
            if let Some(name) = name
                && !directory.tenants().any(|row| row.tenant_name() == name)
            {
                return Err(not_found_status("tenant", name.display_name(), "tenant list"));
            }
            let since_ms = name.map_or(0, |name| directory.tenant_created_at_ms(name));
            Ok(VersionFilter { tenant, units: Vec::new(), since_ms, request })
        };
        let filter = self.querier.shards.queries().read_directory_as_leader(read).await;
        filter.map_err(|_| election_status())?
    }
}

/// Returns the tenant to which a request is limited: a user's own, or the one that a client with a
/// certificate names. The users of the default tenant manage the whole cluster.
fn selected_tenant<T>(request: &Request<T>) -> Result<Option<TenantName>, Status> {
    if matches!(submitter_of(request), ConfigSubmitter::Tenant(own) if own.is_empty()) {
        return Ok(None);
    }
    Ok(TenantScope::of(request)?.tenant().map(TenantName::into_owned))
}

/// Refuses a rollback to the version `number` that would reach beyond the selected tenant.
fn require_one_tenant(
    selected: Option<TenantName<&str>>,
    plan: ConfigChangePlan,
    number: u64,
) -> ConfigPlanResult {
    match selected.and_then(|tenant| config::describe_changes_outside(tenant, &plan.changes)) {
        Some(outside) => Err(vec![DocumentError {
            document: format!("version {number}"),
            message: format!("restoring it would change {outside}"),
            allowed: "a restore of all tenants, with --tenant \"\"".to_owned(),
            ..DocumentError::default()
        }]),
        None => Ok(plan),
    }
}

/// Keeps a rollback to `then` from giving access back to deleted users who had left.
fn restrict_deleted_users(current: &CurrentConfig, then: &mut DocumentStore) {
    for (key, deleted) in current.versions.deleted_documents(&current.documents) {
        if let Some(user) = then.get(key).filter(|_| key.kind.name == "Agent") {
            let user = Arc::new(config::restored_user(&current.documents, user, deleted));
            then.put(&user);
        }
    }
}

fn election_status() -> Status {
    Status::unavailable("a leader election is in progress; try again")
}
