//! Implements the configuration history methods: listing, comparing and restoring versions.

use std::sync::Arc;

use api_types::TenantName;
use cluster_version::Feature;
use config::{ConfigChangePlan, ConfigSubmitter, DocumentStore};
use node::{
    directory::{Directory, VersionFilter},
    shard_router::ELECTION_WAIT,
};
use node_api::feature_gates::{VersionedFeature, require_feature};
use proto::v1::{
    ApplyReply, GetVersionChangesRequest, ListVersionsRequest, RestoreVersionRequest, VersionList,
};
use tonic::{Request, Response, Status};

use crate::{
    config_change::{ConfigChangeOptions, CurrentConfig, leader_client, with_audit_outcome},
    config_edit_permissions::{ConfigEditPermissions, submitter_of},
    config_manager::ConfigManager,
};

const HISTORY_FEATURE: VersionedFeature =
    VersionedFeature("the configuration history", Feature::ConfigHistory);

impl ConfigManager {
    /// Implements `ListVersions`.
    pub async fn versions(
        &self,
        request: Request<ListVersionsRequest>,
    ) -> Result<Response<VersionList>, Status> {
        let tenant = own_tenant(&request);
        let local = |request| async move {
            let permit = self.validation.acquire().await?;
            let filter = self.version_filter(tenant, request).await?;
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
        let tenant = own_tenant(&request);
        let local = |GetVersionChangesRequest { from, to }| async move {
            let filter = self.version_filter(tenant, ListVersionsRequest::default()).await?;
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
                let changes = config::compare_visible(&before, &after, |it| filter.is_visible(it));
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
        let editor = ConfigEditPermissions::of(&mut request);
        let local = |RestoreVersionRequest { number, dry_run, by, note }| async move {
            let options = ConfigChangeOptions {
                dry_run,
                by,
                editor,
                note,
                feature: Some(HISTORY_FEATURE),
                ..ConfigChangeOptions::default()
            };
            let plan = move |current: &CurrentConfig| {
                let mut then = current.documents_at(number)?;
                restrict_deleted_users(current, &mut then);
                config::plan_rollback(&current.documents, &then, number)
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

    async fn version_filter(
        &self,
        tenant: Option<TenantName>,
        request: ListVersionsRequest,
    ) -> Result<VersionFilter, Status> {
        let read = move |directory: &Directory| {
            let since_ms =
                tenant.as_ref().map_or(0, |name| directory.tenant_created_at_ms(name.as_ref()));
            VersionFilter { tenant, since_ms, request }
        };
        let filter = self.querier.shards.queries().read_directory_as_leader(read).await;
        filter.map_err(|_| election_status())
    }
}

/// Returns the tenant to which a client is limited. Certificates and the users of the default tenant
/// manage the whole cluster.
fn own_tenant<T>(request: &Request<T>) -> Option<TenantName> {
    match submitter_of(request) {
        ConfigSubmitter::Tenant(tenant) if !tenant.is_empty() => {
            Some(TenantName::new(&tenant).into_owned())
        }
        _ => None,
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
