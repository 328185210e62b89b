//! Tells the cluster which call's packet made this gateway panic, just before the process ends. The
//! cluster then ends that call instead of failing it over to the next gateway (ADR 0086).

use std::{sync::mpsc, time::Duration};

use futures::{StreamExt as _, future::select_ok, stream};
use media::{MediaLegId, PacketScope};
use mtls::ClusterTls;
use proto::v1::{
    Command, CommandId, ReportGatewayCrash, Submission, SubmitRequest, command::Kind, outcome,
    shard_client::ShardClient,
};
use tokio::runtime::Handle;
use tonic::{Status, transport::Channel};

use crate::{
    cluster_config::SharedDirectory, grpc_channels::node_channels,
    shard_connector::DIRECTORY_SHARD, shard_messages::GatewayIdentity,
};

/// The longest time for which a report delays the crash, and with it the other calls' failover.
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);
/// The number of commands per message, which is well below what a node accepts.
const SUBMISSIONS_PER_MESSAGE: usize = 512;

/// What the panic hook needs to reach the cluster.
pub(crate) struct CrashReporter {
    pub(crate) identity: GatewayIdentity,
    pub(crate) directory: SharedDirectory,
    pub(crate) tls: ClusterTls,
    /// A runtime that runs on neither a SIP worker nor a media thread, because those are blocked
    /// while they panic.
    pub(crate) runtime: Handle,
}

impl CrashReporter {
    /// Runs the report before the process's current panic hook.
    pub(crate) fn install(self) {
        let next_hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if let Some(leg) = PacketScope::current_leg() {
                let is_ended = self.report(leg).is_some();
                tracing::error!(
                    call = format!("{:016x}", leg.call),
                    is_ended,
                    "the gateway is crashing on a packet of this call, and has asked the cluster to end the call"
                );
            }
            next_hook(panic);
        }));
    }

    /// Returns `None` unless the cluster has ended the call in time.
    ///
    /// The report goes to every tenant on every node over new connections. A media thread does not
    /// know a call's tenant, and the usual connections run on the SIP workers.
    fn report(&self, MediaLegId { call, leg }: MediaLegId) -> Option<()> {
        let view = self.directory.load_full()?;
        let GatewayIdentity { gateway, incarnation, .. } = self.identity.clone();
        let kind = Kind::ReportGatewayCrash(ReportGatewayCrash { gateway, incarnation, call, leg });
        if view.cluster_version < kind.since() || view.endpoints.is_empty() {
            return None;
        }

        let id = Some(CommandId { sender: getrandom::u64().ok()?, number: 1 });
        let command = Some(Command { kind: Some(kind) });
        let tenants = view.tenants.iter().filter(|tenant| **tenant != DIRECTORY_SHARD);
        let submissions: Vec<Submission> = tenants
            .map(|&shard| Submission { shard, id, command: command.clone(), ..Default::default() })
            .collect();

        let nodes = node_channels(self.tls.clone());
        let (done, result) = mpsc::channel();
        self.runtime.spawn(async move {
            let attempts = view
                .endpoints
                .iter()
                .map(|endpoint| Box::pin(submit(nodes.channel(endpoint), submissions.clone())));
            let _ = done.send(select_ok(attempts).await.is_ok());
        });
        result.recv_timeout(REPORT_TIMEOUT).ok()?.then_some(())
    }
}

/// Submits the reports to one node, and succeeds as soon as one tenant has accepted its report.
async fn submit(node: Channel, submissions: Vec<Submission>) -> Result<(), Status> {
    let mut unanswered = submissions.len();
    let requests: Vec<SubmitRequest> = submissions
        .chunks(SUBMISSIONS_PER_MESSAGE)
        .map(|chunk| SubmitRequest { submissions: chunk.to_vec() })
        .collect();

    // A node stops replying when the request stream ends, so it is kept open.
    let requests = stream::iter(requests).chain(stream::pending());
    let mut replies = ShardClient::new(node).submit(requests).await?.into_inner();
    while unanswered > 0
        && let Some(reply) = replies.message().await?
    {
        if reply.outcomes.iter().any(|it| matches!(it.result, Some(outcome::Result::Accepted(_)))) {
            return Ok(());
        }
        unanswered = unanswered.saturating_sub(reply.outcomes.len());
    }
    Err(Status::not_found("this node leads no tenant that has the call"))
}
