//! Releases and deletes the recordings that are in quarantine (ADR 0155).

use api_types::worker_tasks::recordings;
use cluster_version::Feature;
use node::{acd_proto_conversion::id_to_hex, directory::Directory};
use node_api::{
    feature_gates::{VersionedFeature, require_feature},
    grpc_errors::not_loaded_status,
};
use proto::v1::{QuarantineDecision, QuarantineOutcome, ReleaseQuarantinedRequest};
use tonic::{Response, Status};

use super::{RecordingAccess, RecordingsService};
use crate::retention_service::with_outcome;

/// The most recordings in one request. Their IDs must fit into its audit record.
const IDS_MAX: usize = 100;

impl RecordingsService {
    pub(super) async fn release_from_quarantine(
        &self,
        access: &RecordingAccess,
        request: ReleaseQuarantinedRequest,
    ) -> Result<Response<QuarantineOutcome>, Status> {
        let mut decision = QuarantineDecision { ids: request.ids, ..QuarantineDecision::default() };
        if request.despite_erasures {
            return self.resolve(access, decision, "released despite erasures").await;
        }

        // The directory always keeps a tenant's latest tombstone, whatever happens to the database.
        let tenant_key = access.tenant.name.wire_name().to_owned();
        let read = self.history.queries.read_local_directory(move |directory| {
            let latest = directory.tombstones().list().iter().rfind(|it| it.tenant == tenant_key);
            latest.map_or(0, |tombstone| tombstone.at_ms)
        });
        decision.erased_until_ms = read.await.ok_or_else(not_loaded_status)?;
        self.resolve(access, decision, "released").await
    }

    pub(super) async fn delete_from_quarantine(
        &self,
        access: &RecordingAccess,
        ids: Vec<u64>,
    ) -> Result<Response<QuarantineOutcome>, Status> {
        let decision = QuarantineDecision { ids, is_deletion: true, erased_until_ms: 0 };
        self.resolve(access, decision, "deleted").await
    }

    pub(super) async fn require_quarantine(&self) -> Result<(), Status> {
        let version = self.history.queries.read_local_directory(Directory::cluster_version).await;
        let feature =
            VersionedFeature("the quarantine of recordings", Feature::RecordingQuarantine);
        require_feature(version.ok_or_else(not_loaded_status)?, feature)
    }

    async fn resolve(
        &self,
        access: &RecordingAccess,
        decision: QuarantineDecision,
        action: &str,
    ) -> Result<Response<QuarantineOutcome>, Status> {
        self.require_quarantine().await?;
        if !(1..=IDS_MAX).contains(&decision.ids.len()) {
            return Err(Status::invalid_argument(format!("ids: name 1 to {IDS_MAX} recordings")));
        }
        let outcome = self.run(access, recordings::ResolveQuarantine(decision)).await?;
        let ids: Vec<String> = outcome.done.iter().map(|id| id_to_hex(*id)).collect();
        let summary =
            format!("{} refused, {} {action} {}", outcome.refused.len(), ids.len(), ids.join(" "));
        Ok(with_outcome(outcome, summary.trim_end()))
    }
}
