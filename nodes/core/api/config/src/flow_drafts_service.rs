//! The `FlowDrafts` gRPC service, which saves, publishes and discards the drafts of IVR flows. Reads
//! run on the leader of the directory, so that a client always sees the latest save.

use std::{collections::BTreeSet, sync::Arc};

use api_types::TenantName;
use cluster_version::Feature;
use config::{ConfigSubmitter, DocumentAccess, DocumentStore};
use node::{
    directory::{DRAFT_CHANGED, Directory},
    grpc_metadata::forwarded_not_leader_status,
    monotonic_clock::now_ms,
    rbac::requester_name,
    shard_router::{ELECTION_WAIT, ShardRouter},
};
use node_api::{
    audit_records::sanitise,
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::not_found_status,
    tenant_scope::TenantScope,
};
use proto::v1::{
    ApplyReply, ChangeFlowDraft, DiscardFlowDraftReply, DiscardFlowDraftRequest, FlowDraft,
    FlowDraftDetail, FlowDraftInfo, FlowDraftList, GetFlowDraftRequest, ListFlowDraftsRequest,
    PublishFlowDraftRequest, SaveFlowDraftRequest, directory_entry::Kind,
    flow_drafts_client::FlowDraftsClient, flow_drafts_server,
};
use tonic::{Code, Request, Response, Status};

use crate::{
    config_change::{ConfigChangeOptions, CurrentConfig, with_audit_outcome},
    config_edit_permissions::{ConfigEditPermissions, submitter_of},
    config_manager::ConfigManager,
    prompt_audio_quota::BUDGET_MS,
};

/// The implementation of the `FlowDrafts` gRPC service. It publishes through the `Admin` service.
pub(crate) struct FlowDraftsService(pub(crate) ConfigManager);

#[async_macros::grpc_service]
impl flow_drafts_server::FlowDrafts for FlowDraftsService {
    async fn list_flow_drafts(
        &self,
        request: Request<ListFlowDraftsRequest>,
    ) -> Result<Response<FlowDraftList>, Status> {
        let scope = TenantScope::of(&request)?;
        let units = submitter_of(&request).units().to_vec();
        self.require_drafts().await?;
        let local = |_| async {
            self.read(move |directory| list(directory, &scope, &units)).await?.map(Response::new)
        };
        let remote = |channel, request| async move {
            FlowDraftsClient::new(channel).list_flow_drafts(request).await
        };
        self.shards().run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    async fn get_flow_draft(
        &self,
        request: Request<GetFlowDraftRequest>,
    ) -> Result<Response<FlowDraftDetail>, Status> {
        let tenant = TenantScope::tenant_of(&request)?;
        self.require_drafts().await?;
        let author = author_of(&request, &tenant);
        let local = |request| self.get_as_leader(author, request);
        let remote = |channel, request| async move {
            FlowDraftsClient::new(channel).get_flow_draft(request).await
        };
        self.shards().run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    async fn save_flow_draft(
        &self,
        request: Request<SaveFlowDraftRequest>,
    ) -> Result<Response<FlowDraftInfo>, Status> {
        let tenant = TenantScope::tenant_of(&request)?;
        let saved_by = sanitise(&requester_name(&request, &request.get_ref().by));
        let author = author_of(&request, &tenant);
        let SaveFlowDraftRequest { flow, documents, etag, .. } = request.into_inner();
        self.require_drafts().await?;

        let check = move || config::check_draft(&flow, &documents).map(|it| (it, flow, documents));
        let checked = self.0.validation.acquire().await?.run(check).await?;
        let (summary, flow, documents) = checked.map_err(Status::invalid_argument)?;
        let random = getrandom::u64()
            .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
        let draft = FlowDraft {
            unit: self.unit_of_new_version(&author, &flow, summary.unit).await?,
            tenant: tenant.wire_name().to_owned(),
            flow,
            title: summary.title,
            etag: format!("{random:016x}"),
            saved_by,
            saved_at_ms: now_ms(),
            documents,
            audio_files: summary.audio_files.into_iter().collect(),
        };
        Box::pin(self.check_audio(&draft)).await?;

        let live = self.shards().queries().document_store().await.unwrap_or_default();
        let saved = info(&draft, &live);
        let change = ChangeFlowDraft { draft: Some(draft), previous_etag: etag };
        self.0.querier.commit(Kind::ChangeFlowDraft(change)).await?;
        Ok(Response::new(saved))
    }

    async fn publish_flow_draft(
        &self,
        mut request: Request<PublishFlowDraftRequest>,
    ) -> Result<Response<ApplyReply>, Status> {
        let tenant = TenantScope::tenant_of(&request)?;
        let by = requester_name(&request, &request.get_ref().by);
        request.get_mut().by = by;
        let editor = ConfigEditPermissions::of(&mut request);
        self.require_drafts().await?;
        let local = |request| Box::pin(self.publish_as_leader(tenant, editor, request));
        let remote = |channel, request| async move {
            let mut client = FlowDraftsClient::new(channel).max_decoding_message_size(usize::MAX);
            client.publish_flow_draft(request).await
        };
        let reply = self.shards().run_at_directory_leader(request, ELECTION_WAIT, local, remote);
        reply.await.map(with_audit_outcome)
    }

    async fn discard_flow_draft(
        &self,
        request: Request<DiscardFlowDraftRequest>,
    ) -> Result<Response<DiscardFlowDraftReply>, Status> {
        let tenant = TenantScope::tenant_of(&request)?;
        self.require_drafts().await?;
        let author = author_of(&request, &tenant);
        let local = |request: DiscardFlowDraftRequest| async move {
            let draft = self.find(author, request.flow, &request.etag).await?;
            self.remove(&draft).await.map(|()| Response::new(DiscardFlowDraftReply {}))
        };
        let remote = |channel, request| async move {
            FlowDraftsClient::new(channel).discard_flow_draft(request).await
        };
        self.shards().run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }
}

impl FlowDraftsService {
    fn shards(&self) -> &ShardRouter {
        &self.0.querier.shards
    }

    async fn require_drafts(&self) -> Result<(), Status> {
        let feature = VersionedFeature("a draft of an IVR flow", Feature::FlowDrafts);
        require_cluster_feature(self.shards(), feature).await
    }

    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Directory) -> T + Send + 'static,
    ) -> Result<T, Status> {
        let result = self.shards().queries().read_directory_as_leader(read).await;
        result.map_err(|leader| forwarded_not_leader_status(&leader))
    }

    /// Returns a flow's draft, which must have this `etag` unless that is empty.
    async fn find(
        &self,
        author: ConfigSubmitter,
        flow: String,
        etag: &str,
    ) -> Result<Arc<FlowDraft>, Status> {
        let missing = not_found_status("draft of the IVR flow", &flow, "flow draft list");
        let read = move |directory: &Directory| {
            let draft = directory.flow_drafts().get(TenantName::new(author.tenant()?), &flow)?;
            is_within(author.units(), draft, directory.document_store()).then(|| Arc::clone(draft))
        };
        match self.read(read).await? {
            Some(draft) if etag.is_empty() || draft.etag == etag => Ok(draft),
            None if etag.is_empty() => Err(missing),
            Some(_) | None => Err(Status::failed_precondition(DRAFT_CHANGED)),
        }
    }

    async fn get_as_leader(
        &self,
        author: ConfigSubmitter,
        request: GetFlowDraftRequest,
    ) -> Result<Response<FlowDraftDetail>, Status> {
        let draft = self.find(author, request.flow, "").await?;
        let live = self.read(|directory| Arc::clone(directory.document_store())).await?;
        let documents = draft.documents.clone();
        Ok(Response::new(FlowDraftDetail { info: Some(info(&draft, &live)), documents }))
    }

    async fn publish_as_leader(
        &self,
        tenant: TenantName,
        editor: ConfigEditPermissions,
        request: PublishFlowDraftRequest,
    ) -> Result<Response<ApplyReply>, Status> {
        let PublishFlowDraftRequest { flow, etag, dry_run, note, by } = request;
        let author = editor.author_in(tenant.as_ref());
        let draft = self.find(author.clone(), flow, &etag).await?;
        let planned = Arc::clone(&draft);
        let plan = move |current: &CurrentConfig| {
            let version = current.cluster_version;
            config::plan_draft(&current.documents, version, &author, &planned.documents)
        };
        let options =
            ConfigChangeOptions { dry_run, by, editor, note, ..ConfigChangeOptions::default() };
        let reply = self.0.change_as_leader(options, plan).await?;
        if dry_run {
            return Ok(Response::new(reply));
        }
        if let Some(error) = reply.errors.first() {
            let more = if reply.errors.len() > 1 { "; a dry run lists all errors" } else { "" };
            return Err(Status::failed_precondition(format!(
                "the draft was not published: {}{more}",
                config::format_error(error)
            )));
        }

        // The changes are live, so the request has succeeded even if the draft stays. That is what
        // must happen if somebody has just saved more work in it.
        if let Err(status) = self.remove(&draft).await
            && status.code() != Code::FailedPrecondition
        {
            tracing::warn!(error = status.message(), "cannot remove a published IVR flow draft");
        }
        Ok(Response::new(reply))
    }

    /// Returns the unit to store with a draft that is being saved. `named` is the one in its flow.
    async fn unit_of_new_version(
        &self,
        author: &ConfigSubmitter,
        flow: &str,
        named: String,
    ) -> Result<String, Status> {
        let units = author.units().to_vec();
        let flow = flow.to_owned();
        let Some(first) = units.first().cloned() else { return Ok(String::new()) };
        let tenant = TenantName::new(author.tenant().unwrap_or_default()).into_owned();
        let unit = if named.is_empty() { first } else { named };

        let check = move |directory: &Directory| {
            let new = FlowDraft {
                tenant: tenant.wire_name().to_owned(),
                flow,
                unit,
                ..FlowDraft::default()
            };
            let saved = directory.flow_drafts().get(tenant.as_ref(), &new.flow).map(|it| &**it);
            let is_own = saved
                .into_iter()
                .chain([&new])
                .all(|it| is_within(&units, it, directory.document_store()));
            is_own.then_some(new.unit)
        };
        let unit = self.shards().queries().read_local_directory(check).await.flatten();
        unit.ok_or_else(|| {
            Status::permission_denied(
                "the IVR flow does not belong to your business unit; choose another name",
            )
        })
    }

    /// Removes a draft, unless it has been saved again since it was read.
    async fn remove(&self, draft: &FlowDraft) -> Result<(), Status> {
        let (tenant, flow) = (draft.tenant.clone(), draft.flow.clone());
        let empty = FlowDraft { tenant, flow, ..FlowDraft::default() };
        let change = ChangeFlowDraft { draft: Some(empty), previous_etag: draft.etag.clone() };
        self.0.querier.commit(Kind::ChangeFlowDraft(change)).await
    }

    /// Applies the rules for the recordings of live prompts to those of a draft, because every node
    /// keeps them and the tenant's users can play them.
    async fn check_audio(&self, draft: &FlowDraft) -> Result<(), Status> {
        if draft.audio_files.is_empty() {
            return Ok(());
        }
        let foreign = self.0.foreign_voicemail_audio(TenantName::new(&draft.tenant)).await?;
        if draft.audio_files.iter().any(|hash| foreign.contains(hash)) {
            return Err(Status::invalid_argument(
                "a prompt's sound is not audio of this tenant; use a file that you have uploaded",
            ));
        }

        let (tenant, flow) = (TenantName::new(&draft.tenant).into_owned(), draft.flow.clone());
        let read = move |directory: &Directory| -> Vec<String> {
            let others =
                directory.flow_drafts().of_tenant(tenant.as_ref()).filter(|it| it.flow != flow);
            others.flat_map(|other| other.audio_files.iter().cloned()).collect()
        };
        let others = self.shards().queries().read_local_directory(read).await.unwrap_or_default();
        let all: BTreeSet<&str> =
            others.iter().chain(&draft.audio_files).map(String::as_str).collect();
        if self.0.total_ms(all).await > BUDGET_MS {
            return Err(Status::resource_exhausted(format!(
                "a tenant's drafts may have {} minutes of recordings; publish or discard another \
                 draft first",
                BUDGET_MS / 60_000
            )));
        }
        Ok(())
    }
}

fn author_of<T>(request: &Request<T>, tenant: &TenantName) -> ConfigSubmitter {
    ConfigSubmitter::within(tenant.wire_name(), submitter_of(request).units())
}

/// Returns whether a client of these units may use a draft. The live flow decides, if there is one.
fn is_within(units: &[String], draft: &FlowDraft, live: &DocumentStore) -> bool {
    match live.find("Flow", &draft.tenant, &draft.flow) {
        Some(flow) => live.access_to(units, flow) == DocumentAccess::Change,
        None => units.is_empty() || units.contains(&draft.unit),
    }
}

fn list(
    directory: &Directory,
    scope: &TenantScope,
    units: &[String],
) -> Result<FlowDraftList, Status> {
    let mut drafts = Vec::new();
    for row in scope.filter(directory.tenants().cloned().collect())? {
        let own = directory.flow_drafts().of_tenant(row.tenant_name());
        let own = own.filter(|draft| is_within(units, draft, directory.document_store()));
        drafts.extend(own.map(|draft| info(draft, directory.document_store())));
    }
    Ok(FlowDraftList { drafts })
}

fn info(draft: &FlowDraft, live: &DocumentStore) -> FlowDraftInfo {
    FlowDraftInfo {
        flow: draft.flow.clone(),
        tenant: draft.tenant.clone(),
        title: draft.title.clone(),
        etag: draft.etag.clone(),
        saved_by: draft.saved_by.clone(),
        saved_by_title: live.title("Agent", &draft.tenant, &draft.saved_by).to_owned(),
        saved_at_ms: draft.saved_at_ms,
        is_new: live.find("Flow", &draft.tenant, &draft.flow).is_none(),
    }
}
