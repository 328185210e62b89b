//! The `DocumentChanges` gRPC service, which replaces, patches or deletes one configuration document
//! under the conditions of `If-Match` and `If-None-Match`. It runs on the directory's leader.

use api_types::TenantName;
use cluster_version::Feature;
use config::{ConfigKey, ConfigSubmitter, DocumentKind};
use node::{rbac::requester_name, shard_router::ELECTION_WAIT};
use node_api::{feature_gates::VersionedFeature, tenant_scope::TenantScope};
use proto::v1::{
    ApplyReply, ChangeDocumentRequest, DeleteRequest, Document, DocumentError, SourceFile,
    change_document_request::Change, document_changes_client::DocumentChangesClient,
    document_changes_server,
};
use tonic::{Request, Response, Status};

use crate::{
    config_change::{ConfigChangeOptions, ConfigPlanResult, CurrentConfig, with_audit_outcome},
    config_edit_permissions::ConfigEditPermissions,
    config_manager::ConfigManager,
    config_precondition::ConfigPrecondition,
};

/// Before this feature, applying a document without its password digests removes the password.
const PATCH_FEATURE: VersionedFeature = VersionedFeature("a merge patch", Feature::LoginPasswords);

/// The implementation of the `DocumentChanges` gRPC service.
pub(crate) struct DocumentChangesService(pub(crate) ConfigManager);

#[async_macros::grpc_service]
impl document_changes_server::DocumentChanges for DocumentChangesService {
    async fn change_document(
        &self,
        mut request: Request<ChangeDocumentRequest>,
    ) -> Result<Response<ApplyReply>, Status> {
        let tenant = TenantScope::tenant_of(&request)?;
        let by = requester_name(&request, &request.get_ref().by);
        request.get_mut().by = by;
        let editor = ConfigEditPermissions::of(&mut request);

        let local = |request| async move {
            Box::pin(self.change_as_leader(tenant, editor, request)).await.map(Response::new)
        };
        let remote = |channel, request| async move {
            let mut leader =
                DocumentChangesClient::new(channel).max_decoding_message_size(usize::MAX);
            leader.change_document(request).await
        };
        let shards = &self.0.querier.shards;
        let reply = shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await;
        reply.map(with_audit_outcome)
    }
}

impl DocumentChangesService {
    async fn change_as_leader(
        &self,
        tenant: TenantName,
        editor: ConfigEditPermissions,
        request: ChangeDocumentRequest,
    ) -> Result<ApplyReply, Status> {
        let ChangeDocumentRequest {
            kind,
            name,
            change,
            if_match,
            if_none_match,
            dry_run,
            note,
            base,
            move_to,
            by,
        } = request;
        let document_kind = DocumentKind::from_name(&kind)
            .filter(|kind| kind.is_user_kind())
            .ok_or_else(|| Status::invalid_argument(format!("unknown document kind {kind:?}")))?;
        let target = ConfigPrecondition {
            key: ConfigKey::new(document_kind, tenant.wire_name(), name.clone()),
            tenant: tenant.clone(),
            units: editor.author.units().to_vec(),
            must_exist: !matches!(change, Some(Change::Replace(_))),
            if_match,
            if_none_match,
        };
        let precondition = Some(target.clone());

        let (text, is_patch) = match change {
            Some(Change::Replace(text)) => (text, false),
            Some(Change::Patch(text)) => (text, true),
            Some(Change::Delete(true)) => {
                let names = vec![name];
                let tenant = tenant.wire_name().to_owned();
                let request = DeleteRequest { kind, names, dry_run, by, tenant, move_to, note };
                return self.0.delete_as_leader(request, editor, precondition).await;
            }
            Some(Change::Delete(false)) | None => {
                return Err(Status::invalid_argument("set one of replace, patch and delete"));
            }
        };
        let options = ConfigChangeOptions {
            dry_run,
            by,
            editor,
            note,
            base,
            precondition,
            feature: is_patch.then_some(PATCH_FEATURE),
            ..ConfigChangeOptions::default()
        };
        let plan = move |current: &CurrentConfig| match target.find(&current.documents) {
            Some(stored) if is_patch => plan_patch(current, &target, stored, &text),
            _ => plan_replacement(current, &target, text),
        };
        self.0.change_as_leader(options, plan).await
    }
}

fn plan_patch(
    current: &CurrentConfig,
    target: &ConfigPrecondition,
    stored: &Document,
    patch: &str,
) -> ConfigPlanResult {
    // Line numbers would refer to the merged document, which the client has never seen.
    let without_line = |error| DocumentError { line: 0, ..error };
    let mut plan = plan_replacement(current, target, config::merge_patch(stored, patch)?)
        .map_err(|errors| errors.into_iter().map(without_line).collect::<Vec<_>>())?;
    plan.warnings = plan.warnings.into_iter().map(without_line).collect();
    Ok(plan)
}

fn plan_replacement(
    current: &CurrentConfig,
    target: &ConfigPrecondition,
    text: String,
) -> ConfigPlanResult {
    // As a user of the tenant, even a client with a certificate keeps the stored password.
    let author = ConfigSubmitter::within(target.tenant.wire_name(), &target.units);
    let files = [SourceFile { name: "body".to_owned(), text }];
    let plan = config::check_as(&author, &current.documents, current.cluster_version, &files)?;

    let ConfigKey { kind, name, .. } = &target.key;
    if plan.changes.first().is_some_and(|it| it.kind == kind.name && it.name == *name) {
        return Ok(plan);
    }
    Err(vec![DocumentError {
        document: format!("{} {name}", kind.name),
        message: "the kind and the name cannot be changed; create a new document".to_owned(),
        ..DocumentError::default()
    }])
}
