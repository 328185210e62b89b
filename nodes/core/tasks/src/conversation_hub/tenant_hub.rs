//! The state of one tenant's hub, and its life from the election to the loss of leadership.

use std::sync::{Arc, Mutex};

use node::grpc_metadata::not_leader_status;
use proto::v1::{HubResponse, NotLeader, hub_request::Kind};
use tokio::sync::{Notify, Semaphore, watch};
use tonic::Status;

use super::{
    ConversationHubs, lock,
    message_cache::MessageCache,
    pending_messages::{PendingMessages, UploadBudget},
    presence::Sightings,
    watchers::{Side, Watchers},
};

/// Maximum number of one tenant's long polls.
const LONG_POLLS_MAX: usize = 50_000;

pub(super) struct TenantHub {
    pub(super) node: ConversationHubs,
    pub(super) tenant: u32,
    pub(super) pending: Mutex<PendingMessages>,
    /// Starts the next batch before the next poll is due.
    pub(super) has_pending: Notify,
    pub(super) has_due_flows: Notify,
    pub(super) uploads: UploadBudget,
    pub(super) cache: Mutex<MessageCache>,
    pub(super) watchers: Mutex<Watchers>,
    pub(super) sightings: Mutex<Sightings>,
    pub(super) long_polls: Semaphore,
    has_stopped: watch::Sender<bool>,
}

impl TenantHub {
    pub(super) fn new(node: ConversationHubs, tenant: u32) -> Self {
        Self {
            node,
            tenant,
            pending: Mutex::default(),
            has_pending: Notify::new(),
            has_due_flows: Notify::new(),
            uploads: UploadBudget::default(),
            cache: Mutex::default(),
            watchers: Mutex::default(),
            sightings: Mutex::default(),
            long_polls: Semaphore::new(LONG_POLLS_MAX),
            has_stopped: watch::Sender::new(false),
        }
    }

    /// Runs until this node stops leading the tenant, or the tenant has no inbox and no request.
    pub(super) async fn run(self: Arc<Self>) {
        tokio::select! {
            () = Box::pin(self.commit_batches()) => {}
            _ = Box::pin(self.follow_shard()) => {}
            _ = Box::pin(self.follow_presence()) => {}
            _ = Box::pin(self.run_flows()) => {}
        }
        lock(&self.node.running).remove(&self.tenant);
        self.has_stopped.send_replace(true);
    }

    /// Answers a request. When the hub stops, the error makes the sender look for the leader again.
    pub(super) async fn answer(&self, request: Kind) -> Result<HubResponse, Status> {
        let answering = Box::pin(async {
            let mut response = HubResponse::default();
            match request {
                Kind::Append(message) => {
                    response.stored = Some(Box::pin(self.append(message)).await?);
                }
                Kind::Read(read) => {
                    let visitor = read.cursors.first().filter(|_| read.for_customer);
                    if let Some(cursor) = visitor {
                        lock(&self.sightings).see_visitor(cursor.conversation_id);
                    }
                    response.changes = Box::pin(self.wait(read)).await?;
                }
                Kind::ConnectedAgent(name) => lock(&self.sightings).see_agent(name),
                Kind::CatchUp(_) => Box::pin(self.catch_up()).await?,
                Kind::Typing(typing) => {
                    let side = if typing.agent.is_empty() { Side::Customer } else { Side::Agent };
                    lock(&self.watchers).start_typing(typing.conversation, side);
                }
            }
            Ok(response)
        });
        let mut has_stopped = self.has_stopped.subscribe();
        tokio::select! {
            response = answering => response,
            _ = has_stopped.wait_for(|has_stopped| *has_stopped) => {
                Err(not_leader_status(&NotLeader::default()))
            }
        }
    }

    /// Returns whether a request is being answered.
    pub(super) fn is_in_use(&self) -> bool {
        self.has_stopped.receiver_count() > 0
    }

    /// Runs `read` on the tenant's state and the time. The error names the leader.
    pub(super) async fn read_shard<T: Send + 'static>(
        &self,
        read: impl FnOnce(&acd::Tenant, u64) -> T + Send + 'static,
    ) -> Result<T, Status> {
        let result = self.node.shards.queries().read_conversations(self.tenant, read).await;
        result.map_err(|leader| not_leader_status(&leader))
    }
}
