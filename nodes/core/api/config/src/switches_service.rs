//! The `Switches` gRPC service. It changes only the state of a Switch document, which supervisors cannot apply.

use std::sync::Arc;

use api_types::TenantName;
use cluster_version::Feature;
use config::{ConfigChangePlan, DocumentStore};
use node::{
    directory::Directory, grpc_metadata::forwarded_not_leader_status, monotonic_clock::now_us,
    rbac::requester_name, shard_router::ELECTION_WAIT,
};
use node_api::{
    access_control::TenantAccessLevel,
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::not_found_status,
    tenant_scope::TenantScope,
};
use proto::v1::{
    Document, ListSwitchesRequest, SetSwitchRequest, SwitchActivation, SwitchInfo, SwitchList,
    document::Kind, switches_client::SwitchesClient, switches_server,
};
use tonic::{Request, Response, Status};

use crate::{
    config_change::{ConfigChangeOptions, CurrentConfig},
    config_manager::ConfigManager,
};

const FEATURE: VersionedFeature = VersionedFeature("an emergency switch", Feature::Switches);
const BY_CHARS_MAX: usize = 128;

pub(crate) struct SwitchesService(pub(crate) ConfigManager);

#[async_macros::grpc_service]
impl switches_server::Switches for SwitchesService {
    async fn list_switches(
        &self,
        request: Request<ListSwitchesRequest>,
    ) -> Result<Response<SwitchList>, Status> {
        let tenant = TenantScope::tenant_of(&request)?;
        let access = TenantAccessLevel::of(&request);
        let shards = &self.0.querier.shards;
        if require_cluster_feature(shards, FEATURE).await.is_err() {
            return Ok(Response::new(SwitchList::default()));
        }

        let local = |_| async move {
            let documents = self.documents().await?;
            let own =
                documents.of_kind_named("Switch").filter(|it| it.tenant == tenant.wire_name());
            let mut switches: Vec<SwitchInfo> =
                own.filter_map(|it| describe(it, &access)).collect();
            switches.retain(|it| access.units().is_empty() || access.may_read("Switch", &it.name));
            Ok(Response::new(SwitchList { switches }))
        };
        let remote = |channel, request| async move {
            SwitchesClient::new(channel).list_switches(request).await
        };
        shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    async fn set_switch(
        &self,
        mut request: Request<SetSwitchRequest>,
    ) -> Result<Response<SwitchInfo>, Status> {
        let tenant = TenantScope::tenant_of(&request)?;
        let access = TenantAccessLevel::of(&request);
        access.require_owner("Switch", &request.get_ref().name)?;
        request.get_mut().by = requester_name(&request, &request.get_ref().by);
        let shards = &self.0.querier.shards;
        require_cluster_feature(shards, FEATURE).await?;

        let local = |SetSwitchRequest { name, on, by }| async move {
            let by: String = by.chars().filter(|it| !it.is_control()).take(BY_CHARS_MAX).collect();
            let state = on.then(|| SwitchActivation { by: by.clone(), at_ms: now_us() / 1_000 });
            let owner = tenant.clone();
            let switch = name.clone();
            let plan = move |current: &CurrentConfig| {
                Ok(plan(&current.documents, owner.as_ref(), &switch, state))
            };
            self.0
                .change_as_leader(
                    ConfigChangeOptions { by, ..ConfigChangeOptions::default() },
                    plan,
                )
                .await?;

            let documents = self.documents().await?;
            let found = documents
                .find("Switch", tenant.wire_name(), &name)
                .and_then(|it| describe(it, &access));
            found.map(Response::new).ok_or_else(|| not_found_status("switch", &name, "switch list"))
        };
        let remote = |channel, request| async move {
            SwitchesClient::new(channel).set_switch(request).await
        };
        shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }
}

impl SwitchesService {
    async fn documents(&self) -> Result<Arc<DocumentStore>, Status> {
        let read = |directory: &Directory| Arc::clone(directory.document_store());
        let documents = self.0.querier.shards.queries().read_directory_as_leader(read).await;
        documents.map_err(|leader| forwarded_not_leader_status(&leader))
    }
}

/// A switch that is already on keeps its time.
fn plan(
    documents: &DocumentStore,
    tenant: TenantName<&str>,
    name: &str,
    state: Option<SwitchActivation>,
) -> ConfigChangePlan {
    let mut plan = ConfigChangePlan::default();
    if let Some(mut document) = documents.find("Switch", tenant.wire_name(), name).cloned()
        && let Some(Kind::Switch(switch)) = &mut document.kind
        && switch.activation.is_some() != state.is_some()
    {
        switch.activation = state;
        plan.upserts.push(document);
    }
    plan
}

fn describe(document: &Document, access: &TenantAccessLevel) -> Option<SwitchInfo> {
    let Some(Kind::Switch(switch)) = &document.kind else { return None };
    let SwitchActivation { by, at_ms } = switch.activation.clone().unwrap_or_default();
    Some(SwitchInfo {
        name: switch.name.clone(),
        title: document.title.clone(),
        on: switch.activation.is_some(),
        by,
        since_ms: at_ms,
        is_own: access.require_owner("Switch", &switch.name).is_ok(),
    })
}
