//! Carries the messages of conversations between clients, the message store and the shards (ADR 0140).
//!
//! The leader of each tenant's shard runs one hub, and [`ConversationHubs`] reaches it from any node.
//! A hub runs on the I/O runtime, and has no durable state.
//!
//! - `group_commit` stores the `pending_messages` in batches, and tells the shard about everything
//!   that has been stored, also by mailboxes and SMS sessions.
//! - `long_polls` answers readers from the `message_cache`, and wakes them through `watchers`.
//! - `presence` tells the shard whose browsers have come or gone.
//! - `text_flows` runs the inboxes' flows.
//! - `message_store` runs the workers' tasks, for the hub and for the services.

mod group_commit;
mod long_polls;
mod message_cache;
mod message_store;
mod pending_messages;
mod presence;
mod tenant_hub;
mod text_flows;
mod watchers;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use node::{
    grpc_metadata::not_leader_status, idempotent_attempt,
    metrics::conversation_hub_metrics::ConversationHubMetrics, poll_timer::next_poll,
    shard_router::ShardRouter, task_dispatcher::TaskDispatcher,
};
use proto::v1::{
    Conversation, ConversationChange, ConversationCursor, ConversationState, HubRead, HubRequest,
    HubResponse, HubTyping, LiveConversation, NewMessage, StoredMessage, hub_request::Kind,
};
use tokio::{runtime::Handle, time::Instant};
use tonic::Status;

use self::tenant_hub::TenantHub;

pub use self::message_store::{ConversationTenant, MISSING_DEPENDENCIES};

/// The longest wait of a long poll. Proxies commonly end a silent request after 30 seconds or more.
const WAIT_MAX: Duration = Duration::from_secs(25);
/// The time that a request may take beyond its wait, which allows for an election.
const FAILOVER_TIME: Duration = Duration::from_secs(8);
/// The time to store a message, which allows for an election and for large attachments.
const APPEND_TIMEOUT: Duration = Duration::from_secs(25);
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(1);

/// Reaches the hub of any tenant, and runs the hubs of the tenants that this node leads. Requests are
/// repeated across a change of leader. Clones share the hubs.
#[derive(Clone)]
pub struct ConversationHubs {
    shards: ShardRouter,
    dispatcher: TaskDispatcher,
    metrics: ConversationHubMetrics,
    io_runtime: Handle,
    running: Arc<Mutex<BTreeMap<u32, Arc<TenantHub>>>>,
}

impl ConversationHubs {
    pub(crate) fn new(
        shards: ShardRouter,
        dispatcher: TaskDispatcher,
        metrics: ConversationHubMetrics,
        io_runtime: Handle,
    ) -> Self {
        Self { shards, dispatcher, metrics, io_runtime, running: Arc::default() }
    }

    /// Starts a hub for each led tenant that has an inbox, so that e-mails and text messages reach
    /// the queues although no client asks.
    pub(crate) async fn run(self) {
        loop {
            next_poll(DISCOVERY_INTERVAL).await;
            for tenant in self.shards.queries().led_tenants_with_inboxes().await {
                self.start(tenant);
            }
        }
    }

    /// Stores a message, and returns when the shard knows of it.
    pub async fn append(&self, tenant: u32, message: NewMessage) -> Result<StoredMessage, Status> {
        pending_messages::check_limits(&message).map_err(Status::invalid_argument)?;
        // The store recognises a repeated message by its ID.
        let message = Box::new(message);
        let appending = self.at_hub(tenant, APPEND_TIMEOUT, || Kind::Append(message.clone()));
        let response = idempotent_attempt::repeatable(Box::pin(appending)).await?;
        response.stored.ok_or_else(|| Status::internal("the shard's leader returned no receipt"))
    }

    /// Waits until some conversations differ from their cursors, and returns those.
    pub async fn wait(
        &self,
        tenant: u32,
        cursors: &[ConversationCursor],
        wait: Duration,
        for_customer: bool,
    ) -> Result<Vec<ConversationChange>, Status> {
        let wait = wait.min(WAIT_MAX);
        let end = Instant::now() + wait;
        let request = || {
            let remaining = end.saturating_duration_since(Instant::now());
            let wait_ms = u32::try_from(remaining.as_millis()).unwrap_or(0);
            Kind::Read(HubRead { cursors: cursors.to_vec(), wait_ms, for_customer })
        };
        Ok(Box::pin(self.at_hub(tenant, wait + FAILOVER_TIME, request)).await?.changes)
    }

    /// Like [`Self::wait`], for what a customer may see of one conversation.
    pub async fn wait_as_customer(
        &self,
        tenant: u32,
        cursor: ConversationCursor,
        wait: Duration,
    ) -> Result<Option<ConversationChange>, Status> {
        Ok(self.wait(tenant, &[cursor], wait, true).await?.pop())
    }

    /// Shows the other side that `agent` is typing, or the customer if `agent` is empty.
    pub async fn set_typing(
        &self,
        tenant: u32,
        conversation: u64,
        agent: &str,
    ) -> Result<(), Status> {
        let request = || Kind::Typing(HubTyping { conversation, agent: agent.to_owned() });
        Box::pin(self.at_hub(tenant, FAILOVER_TIME, request)).await.map(drop)
    }

    /// Records that an agent has a client that shows conversations.
    pub async fn keep_client_alive(&self, tenant: u32, agent: &str) -> Result<(), Status> {
        let request = || Kind::ConnectedAgent(agent.to_owned());
        Box::pin(self.at_hub(tenant, FAILOVER_TIME, request)).await.map(drop)
    }

    /// Waits until the shard knows of the messages that mailboxes and SMS sessions have stored.
    pub async fn catch_up(&self, tenant: u32) -> Result<(), Status> {
        Box::pin(self.at_hub(tenant, FAILOVER_TIME, || Kind::CatchUp(true))).await.map(drop)
    }

    /// Answers a request if this node leads its tenant. Otherwise the error names the leader.
    pub async fn answer(&self, request: HubRequest) -> Result<HubResponse, Status> {
        let HubRequest { tenant, kind } = request;
        let kind =
            kind.ok_or_else(|| Status::unimplemented("this node runs an earlier release"))?;

        let running = lock(&self.running).get(&tenant).cloned();
        let hub = match running {
            Some(hub) => hub,
            None => {
                let leads = self.shards.queries().read_conversations(tenant, |_, _| ()).await;
                leads.map_err(|leader| not_leader_status(&leader))?;
                self.start(tenant)
            }
        };
        Box::pin(hub.answer(kind)).await
    }

    async fn at_hub(
        &self,
        tenant: u32,
        wait: Duration,
        kind: impl Fn() -> Kind + Sync,
    ) -> Result<HubResponse, Status> {
        let request = || HubRequest { tenant, kind: Some(kind()) };
        let local = |request| Box::pin(self.answer(request));
        self.shards.at_conversation_hub(tenant, wait, request, local).await
    }

    /// Returns the tenant's hub, which runs until this node stops leading the tenant.
    fn start(&self, tenant: u32) -> Arc<TenantHub> {
        let mut running = lock(&self.running);
        let hub = running.entry(tenant).or_insert_with(|| {
            let hub = Arc::new(TenantHub::new(self.clone(), tenant));
            self.io_runtime.spawn(Box::pin(Arc::clone(&hub).run()));
            hub
        });
        Arc::clone(hub)
    }
}

/// Replaces a stored conversation's routing state, which lags, with the shard's.
pub fn set_live_state(conversation: &mut Conversation, live: Option<&LiveConversation>) {
    let Some(live) = live else { return conversation.set_state(ConversationState::Closed) };
    conversation.state = live.state;
    conversation.queue.clone_from(&live.queue);
    conversation.agent.clone_from(&live.agent);
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
