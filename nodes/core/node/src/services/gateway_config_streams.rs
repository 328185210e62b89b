//! Streams the part of the cluster configuration that gateways need (`DirectoryView`) to each
//! gateway: in full when necessary, and as diffs afterwards.

use std::{sync::Arc, time::Duration};

use futures::{Stream, stream};
use proto::v1::{DirectoryView, FollowRequest};
use tokio::sync::{Mutex, oneshot, watch};
use tonic::Status;

use super::shard_service::overloaded;
use crate::{
    actor::ReadLocalReplicas,
    cluster_members::ClusterMembers,
    core::ShardCore,
    directory::{Directory, GatewayConfigRevision},
    node_vitals::NodeVitals,
    poll_timer::next_poll,
    shard_actor_map::ShardActorMap,
    state_machine::ShardStateMachine,
};

/// How often an idle stream checks that this node's copy of the configuration can still change.
const DISK_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Streams configuration updates to all gateways that are connected to this node.
#[derive(Clone)]
pub(crate) struct GatewayConfigStreams {
    owners: ShardActorMap,
    members: ClusterMembers,
    directory: watch::Receiver<GatewayConfigRevision>,
    vitals: NodeVitals,
    /// The most recent complete configuration for gateways, cached so that gateways that connect at
    /// the same time share one copy.
    full_view: Arc<Mutex<Arc<DirectoryView>>>,
}

/// The state of one gateway's stream of configuration updates.
struct GatewayConfigSubscriber {
    streams: GatewayConfigStreams,
    accepts_diffs: bool,
    /// The configuration revision that the gateway currently has.
    ///
    /// The revision could come from a different cluster. The gateway itself detects that, because
    /// each update carries the cluster secret.
    revision: GatewayConfigRevision,
    /// Whether the gateway has been sent its first configuration update. Until then, it treats this
    /// node as unavailable.
    has_sent_first: bool,
}

impl GatewayConfigStreams {
    /// Creates the service. `directory` publishes the current revision of the configuration that
    /// gateways receive.
    #[must_use]
    pub(crate) fn new(
        owners: ShardActorMap,
        members: ClusterMembers,
        directory: watch::Receiver<GatewayConfigRevision>,
        vitals: NodeVitals,
    ) -> Self {
        Self { owners, members, directory, vitals, full_view: Arc::default() }
    }

    /// Returns the stream of configuration updates for one gateway.
    pub(super) fn follow(
        &self,
        request: &FollowRequest,
    ) -> impl Stream<Item = Result<DirectoryView, Status>> + use<> {
        let &FollowRequest { takes_changes, version, at_ms, .. } = request;
        let revision = GatewayConfigRevision { version, at_ms };
        let subscriber = GatewayConfigSubscriber {
            streams: self.clone(),
            accepts_diffs: takes_changes,
            revision,
            has_sent_first: false,
        };
        stream::unfold(subscriber, GatewayConfigSubscriber::next)
    }

    /// Returns the complete configuration for gateways, at the current revision or a later one.
    async fn full_view(&self) -> Result<Arc<DirectoryView>, Status> {
        let mut full = self.full_view.lock().await;
        if full.version < self.directory.borrow().version {
            let build = self
                .read_directory(|directory, endpoints| directory.prepare_gateway_view(endpoints))
                .await?;
            let built = tokio::task::spawn_blocking(build).await;
            *full = Arc::new(built.map_err(|_| Status::unavailable("this node is stopping"))?);
        }
        Ok(Arc::clone(&full))
    }

    /// Runs `read` on this node's replica of the cluster directory (shard 0), which holds the
    /// configuration.
    async fn read_directory<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Directory, &[String]) -> Option<T> + Send + 'static,
    ) -> Result<T, Status> {
        let (answer, receiver) = oneshot::channel();
        let endpoints = self.members.endpoints();
        let at = Box::new(move |core: &ShardCore| {
            let directory = core.machine(0).and_then(ShardStateMachine::directory);
            let _ = answer.send(directory.and_then(|directory| read(directory, &endpoints)));
        });
        self.owners.actor_for(0).try_send(ReadLocalReplicas { at }).map_err(|_| overloaded())?;
        receiver.await.ok().flatten().ok_or_else(|| {
            Status::unavailable(
                "this node no longer has a replica of the cluster configuration; try another node",
            )
        })
    }
}

impl GatewayConfigSubscriber {
    /// Waits for the next update. After an error, the gateway reconnects.
    async fn next(mut self) -> Option<(Result<DirectoryView, Status>, Self)> {
        loop {
            if self.streams.vitals.disk_stall().is_some() {
                let stalled = Status::unavailable("this node's disk is stalled; try another node");
                return Some((Err(stalled), self));
            }

            let current = *self.streams.directory.borrow_and_update();
            if current.version > self.revision.version
                || (current.version > 0 && !self.has_sent_first)
            {
                let update = self.build_update().await;
                if let Ok(view) = &update
                    && view.version > self.revision.version
                {
                    self.revision =
                        GatewayConfigRevision { version: view.version, at_ms: view.at_ms };
                }
                self.has_sent_first = true;
                return Some((update, self));
            }
            tokio::select! {
                changed = self.streams.directory.changed() => changed.ok()?,
                () = next_poll(DISK_CHECK_INTERVAL) => {}
            }
        }
    }

    async fn build_update(&self) -> Result<DirectoryView, Status> {
        let revision = self.revision;
        if self.accepts_diffs && revision.version > 0 {
            // `view_since` returns `None` if it cannot build a diff from the gateway's revision.
            // The complete configuration is then sent below.
            let changed = self.streams.read_directory(move |directory, endpoints| {
                Some(directory.view_since(revision, endpoints))
            });
            if let Some(changed) = changed.await? {
                return Ok(changed);
            }
        }
        let full = DirectoryView::clone(&*self.streams.full_view().await?);
        Ok(if self.accepts_diffs { full } else { with_legacy_endpoints(full) })
    }
}

/// Converts a gateway configuration update to the format of older releases, which repeats the node
/// endpoints in every shard's entry.
fn with_legacy_endpoints(mut view: DirectoryView) -> DirectoryView {
    let endpoints = std::mem::take(&mut view.endpoints);
    view.shards.iter_mut().for_each(|place| place.endpoints.clone_from(&endpoints));
    view
}
