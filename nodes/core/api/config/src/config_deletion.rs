//! Implements `Delete`, which removes configuration documents. It runs on the leader of the cluster
//! directory (shard 0), and the `config` crate checks that nothing still refers to them.

use api_types::TenantName;
use cluster_version::Feature;
use config::{ConfigKey, DocumentAccess, DocumentKind, DocumentScope};
use node::shard_router::ELECTION_WAIT;
use node_api::{feature_gates::VersionedFeature, tenant_scope::TenantScope};
use proto::v1::{ApplyReply, DeleteRequest};
use tonic::{Request, Response, Status};

use crate::{
    config_change::{ConfigChangeOptions, CurrentConfig, leader_client, with_audit_outcome},
    config_edit_permissions::ConfigEditPermissions,
    config_manager::ConfigManager,
    config_precondition::ConfigPrecondition,
};

const DELETE_FEATURE: VersionedFeature = VersionedFeature("delete", Feature::DeleteByName);

impl ConfigManager {
    /// Deletes configuration documents on behalf of the user named `by`.
    pub async fn delete_documents(
        &self,
        mut request: Request<DeleteRequest>,
        by: String,
    ) -> Result<Response<ApplyReply>, Status> {
        let (scope, editor) = (TenantScope::of(&request)?, ConfigEditPermissions::of(&mut request));
        let params = request.get_mut();
        params.by = by;
        if params.tenant.is_empty() {
            scope.tenant_or_default().wire_name().clone_into(&mut params.tenant);
        }
        let local = |request| async {
            self.delete_as_leader(request, editor, None).await.map(Response::new)
        };
        let remote = |channel, request| async move { leader_client(channel).delete(request).await };
        self.querier
            .shards
            .run_at_directory_leader(request, ELECTION_WAIT, local, remote)
            .await
            .map(with_audit_outcome)
    }

    pub(crate) async fn delete_as_leader(
        &self,
        request: DeleteRequest,
        editor: ConfigEditPermissions,
        precondition: Option<ConfigPrecondition>,
    ) -> Result<ApplyReply, Status> {
        let DeleteRequest { kind, names, dry_run, by, tenant, move_to, note } = request;
        let kind = DocumentKind::from_name(&kind)
            .filter(|kind| kind.is_user_kind())
            .ok_or_else(|| Status::invalid_argument(format!("unknown document kind {kind:?}")))?;

        // Check that the user may access this tenant before planning the deletion, because its
        // error messages name the tenant's other configuration documents.
        let tenant = match kind.scope == DocumentScope::Cluster {
            true => TenantName::default(),
            false => TenantName::new(&tenant).into_owned(),
        };
        if !editor.author.may_access(tenant.wire_name()) {
            return Err(Status::permission_denied(
                "you can delete only the configuration documents of your own tenant",
            ));
        }

        // For the same reason, and because a refusal could count another unit's waiting callers.
        let stored = self.querier.shards.queries().document_store().await.unwrap_or_default();
        let units = editor.author.units();
        let is_own = |name: &String| {
            let found = stored.find(kind.name, tenant.wire_name(), name);
            found.is_some_and(|it| stored.access_to(units, it) == DocumentAccess::Change)
        };
        if !units.is_empty() && !names.iter().all(is_own) {
            return Err(Status::permission_denied(
                "you can delete only the configuration documents of your own business unit",
            ));
        }

        let is_queue = kind.name == "Queue";
        if !move_to.is_empty() && (!is_queue || names.contains(&move_to)) {
            return Err(Status::invalid_argument(
                "--move-to applies only when deleting queues, and must name a queue that is not being deleted",
            ));
        }

        let key = |name: &String| ConfigKey::new(kind, tenant.wire_name(), name.clone());
        let queues = names.iter().filter(|_| is_queue).map(key).collect();
        let may_defer = move_to.is_empty();
        let options = ConfigChangeOptions {
            dry_run,
            by,
            editor,
            note,
            feature: Some(DELETE_FEATURE),
            queues,
            may_defer,
            move_to,
            precondition,
            ..ConfigChangeOptions::default()
        };
        let plan = move |current: &CurrentConfig| {
            config::plan_removal(&current.documents, kind, tenant.wire_name(), &names)
        };
        self.change_as_leader(options, plan).await
    }
}
