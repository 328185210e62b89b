//! Sends an audit record from any node to the cluster directory (shard 0), which stores the audit
//! log. The record is written once, however often it is retried.

use std::time::Duration;

use cluster_version::Feature;
use proto::v1::{
    Audit, CommandId, DirectoryEntry, NotLeader, Rejection, RejectionCode, WriteAuditReply,
    WriteAuditRequest, audit_trail_client::AuditTrailClient, directory_entry::Kind,
};
use tokio::sync::oneshot;

use super::{ATTEMPT_TIMEOUT, LeaderAttemptError, ShardRouter, ShardUnavailable};
use crate::{
    actor::{ProposeDirectory, ReadLocalReplicas},
    core::ShardCore,
    directory::Directory,
    state_machine::ShardStateMachine,
};

impl ShardRouter {
    /// Commits an audit record through the leader of shard 0, which stores the audit log.
    ///
    /// # Errors
    ///
    /// Fails if the timeout expires, in which case the record may or may not be written.
    pub async fn write_audit(
        &self,
        request: WriteAuditRequest,
        wait: Duration,
    ) -> Result<Result<WriteAuditReply, Rejection>, ShardUnavailable> {
        let request = &request;
        let attempt = |endpoint: Option<String>| async move {
            match endpoint {
                None => self.write_audit_local(request.clone()).await,
                Some(endpoint) => self.write_audit_remote(&endpoint, request.clone()).await.map(Ok),
            }
        };
        self.retry_at_leader(0, wait, ATTEMPT_TIMEOUT, attempt).await
    }

    /// Commits an audit record on this node, if it leads shard 0, which stores the audit log.
    ///
    /// # Errors
    ///
    /// Returns a leader hint, which is empty if the outcome is unknown.
    pub async fn write_audit_at_leader(
        &self,
        request: WriteAuditRequest,
    ) -> Result<Result<WriteAuditReply, Rejection>, NotLeader> {
        self.write_audit_local(request).await.map_err(|error| match error {
            LeaderAttemptError::NotLeader(leader) => leader,
            LeaderAttemptError::Other(_) => NotLeader::default(),
        })
    }

    async fn write_audit_local(
        &self,
        request: WriteAuditRequest,
    ) -> Result<Result<WriteAuditReply, Rejection>, LeaderAttemptError> {
        let other = |text: &str| LeaderAttemptError::Other(text.to_owned());
        let shard_actor =
            self.owners.of(0).ok_or_else(|| LeaderAttemptError::NotLeader(NotLeader::default()))?;
        let (answer, receiver) = oneshot::channel();
        let at =
            Box::new(move |core: &ShardCore| drop(answer.send(cluster_version_as_leader(core))));
        shard_actor
            .try_send(ReadLocalReplicas { at })
            .map_err(|_| other("this node is overloaded"))?;
        let cluster_version = receiver
            .await
            .map_err(|_| other("shard 0, which stores the audit log, has stopped"))?
            .map_err(LeaderAttemptError::NotLeader)?;
        match cluster_version {
            None => {
                return Err(other(
                    "the cluster is not bootstrapped yet; start a quorum of nodes and try again",
                ));
            }
            // The cluster version is too old for the audit log, so skip the record. Some nodes
            // might be unable to apply it.
            Some(cluster_version) if !Feature::NodeRegistry.is_enabled(cluster_version) => {
                return Ok(Ok(WriteAuditReply { unaudited: true }));
            }
            Some(_) => {}
        }
        let line = request.line.unwrap_or_default();
        let audit = Audit {
            who: line.who,
            role: line.role,
            method: line.method,
            subject: line.subject,
            outcome: line.outcome,
            of: 0,
            from: line.from,
            name: request.name,
            of_name: request.of_name,
        };
        let id = Some(CommandId { sender: 0, number: request.name });
        let entry = DirectoryEntry { at_ms: 0, id, kind: Some(Kind::Audit(audit)) };
        let (done, outcome) = oneshot::channel();
        shard_actor
            .try_send(ProposeDirectory { entry, done })
            .map_err(|_| other("this node is overloaded"))?;
        match outcome
            .await
            .map_err(|_| other("shard 0, which stores the audit log, has stopped"))?
        {
            Ok(Ok(())) => Ok(Ok(WriteAuditReply::default())),
            Ok(Err(rejection)) => Ok(Err(rejection)),
            Err(leader) => Err(LeaderAttemptError::NotLeader(leader)),
        }
    }

    async fn write_audit_remote(
        &self,
        endpoint: &str,
        request: WriteAuditRequest,
    ) -> Result<WriteAuditReply, LeaderAttemptError> {
        let mut client = AuditTrailClient::new(self.channels.channel(endpoint));
        match client.write(request).await {
            Ok(reply) => Ok(reply.into_inner()),
            // The leader runs an older release that has no audit log. Report that the record was
            // skipped instead of failing.
            Err(status) if status.code() == tonic::Code::Unimplemented => {
                Ok(WriteAuditReply { unaudited: true })
            }
            Err(status) => Err(status.into()),
        }
    }
}

/// Returns the cluster version, or `None` before bootstrap. It fails with a leader hint if this
/// node does not lead shard 0.
fn cluster_version_as_leader(core: &ShardCore) -> Result<Option<u32>, NotLeader> {
    if !core.leads(0) {
        return Err(core.leader_of(0));
    }
    let directory = core.machine(0).and_then(ShardStateMachine::directory);
    Ok(directory.filter(|directory| directory.identity().is_some()).map(Directory::cluster_version))
}

/// Converts the reason why shard 0 rejected an audit record into a gRPC status.
pub fn audit_rejection_status(rejection: &Rejection) -> tonic::Status {
    match rejection.code() {
        RejectionCode::LimitReached => tonic::Status::resource_exhausted(rejection.detail.clone()),
        _ => tonic::Status::internal(rejection.detail.clone()),
    }
}
