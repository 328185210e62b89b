//! Implements the `Apply` gRPC method, which stores YAML files as configuration documents. It runs
//! on the leader of the cluster directory (shard 0), and the `config` crate validates the files.

use std::sync::Arc;

use cluster_version::Feature;
use config::ConfigSubmitter;
use node::{directory::Directory, shard_router::ELECTION_WAIT};
use node_api::{
    feature_gates::{VersionedFeature, require_feature},
    tenant_scope::TenantScope,
};
use proto::v1::{ApplyReply, ApplyRequest};
use tonic::{Request, Response, Status};

use crate::{
    config_change::{ConfigChangeOptions, CurrentConfig, leader_client, with_audit_outcome},
    config_edit_permissions::ConfigEditPermissions,
    config_manager::ConfigManager,
};

impl ConfigManager {
    /// Applies YAML files on behalf of the user named `by`.
    pub async fn apply_documents(
        &self,
        mut request: Request<ApplyRequest>,
        by: String,
    ) -> Result<Response<ApplyReply>, Status> {
        request.get_mut().by = by;
        let mut editor = ConfigEditPermissions::of(&mut request);
        let tenant = TenantScope::tenant_of(&request)?;
        let unit = request.get_ref().unit.clone();
        if !unit.is_empty() {
            let own = editor.author.units();
            if !own.is_empty() && !own.contains(&unit) {
                return Err(Status::permission_denied(
                    "unit: your role does not cover this business unit",
                ));
            }
            editor.author = ConfigSubmitter::within(tenant.wire_name(), &[unit]);
        }
        // During a rolling upgrade, the leader may run an earlier release that reports new YAML
        // fields as unknown. Check the files on this node first, to give the user a clearer error.
        // A node that has just joined has an empty directory, whose version means nothing.
        let read = |directory: &Directory| {
            directory.identity()?;
            Some((directory.cluster_version(), Arc::clone(directory.document_store())))
        };
        let upgrading = self
            .querier
            .shards
            .queries()
            .read_local_directory(read)
            .await
            .flatten()
            .filter(|(cluster_version, _)| *cluster_version < acd::LATEST_VERSION);
        if let (Some((cluster_version, _)), Some(needed)) =
            (&upgrading, required_feature(request.get_ref()))
        {
            require_feature(*cluster_version, needed)?;
        }
        let upgrading = upgrading.map(|(cluster_version, library)| {
            (cluster_version, library, request.get_ref().files.clone())
        });
        let author = editor.author.clone();
        let local =
            |request| async { self.apply_as_leader(request, editor).await.map(Response::new) };
        let remote = |channel, request| async move { leader_client(channel).apply(request).await };
        let mut reply = self
            .querier
            .shards
            .run_at_directory_leader(request, ELECTION_WAIT, local, remote)
            .await?;
        if let Some((cluster_version, library, files)) =
            upgrading.filter(|_| !reply.get_ref().errors.is_empty())
        {
            let permit = self.validation.acquire().await?;
            if let Err(errors) = permit
                .run(move || config::check_as(&author, &library, cluster_version, &files))
                .await?
            {
                reply.get_mut().errors = errors;
            }
        }
        Ok(with_audit_outcome(reply))
    }

    /// Applies the YAML files on this node, which must be the leader of the cluster directory
    /// (shard 0).
    async fn apply_as_leader(
        &self,
        request: ApplyRequest,
        editor: ConfigEditPermissions,
    ) -> Result<ApplyReply, Status> {
        let feature = required_feature(&request);
        let ApplyRequest { files, dry_run, by, note, prune, remove, base, unit: _ } = request;
        let count = (!dry_run).then(|| usize::try_from(remove).unwrap_or(usize::MAX));
        let author = editor.author.clone();
        let plan = move |current: &CurrentConfig| match prune {
            true => config::prune(
                &author,
                &current.documents,
                &current.prune_marks,
                current.cluster_version,
                &files,
                count,
            ),
            false => config::check_as(&author, &current.documents, current.cluster_version, &files),
        };
        self.change_as_leader(
            ConfigChangeOptions {
                dry_run,
                by,
                editor,
                note,
                feature,
                base,
                ..ConfigChangeOptions::default()
            },
            plan,
        )
        .await
    }
}

/// Returns the feature in the request that needs a newer cluster version, if any.
fn required_feature(request: &ApplyRequest) -> Option<VersionedFeature> {
    match (request.prune, request.note.is_empty()) {
        _ if !request.unit.is_empty() => {
            Some(VersionedFeature("a business unit", Feature::BusinessUnits))
        }
        _ if request.base > 0 => Some(VersionedFeature(
            "applying against a specific configuration version",
            Feature::Desk,
        )),
        (true, _) => Some(VersionedFeature("apply --prune", Feature::ConfigHistory)),
        (false, false) => {
            Some(VersionedFeature("a note on a configuration change", Feature::ConfigHistory))
        }
        (false, true) => None,
    }
}
