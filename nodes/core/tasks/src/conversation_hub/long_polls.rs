//! Answers long polls, and wakes them when the shard changes their conversations.
//!
//! A cursor holds a message number and a checksum of everything else that its client was last told.
//! The hub therefore remembers nothing about a client, and any leader can continue its poll.

use std::{sync::Arc, time::Duration};

use api_types::worker_tasks::conversations;
use node::{
    grpc_metadata::not_leader_status,
    resource_limits::{self, ResourceLimit},
};
use prost::Message as _;
use proto::v1::{
    Channel, Conversation, ConversationChange, ConversationCursor, ConversationMessageKind,
    ConversationState, HubRead, LiveConversation, MessageRange, ReadConversations,
};
use tokio::{
    sync::Notify,
    time::{Instant, sleep, timeout, timeout_at},
};
use tonic::Status;

use super::{
    lock, message_cache::RECENT_MESSAGES, message_store::is_for_customer, set_live_state,
    tenant_hub::TenantHub, watchers::Side,
};

/// The most messages of one conversation in a response.
const PAGE_MESSAGES_MAX: u32 = 200;
/// The same for a chat visitor, who could otherwise cause a large read with every small request.
const VISITOR_PAGE_MESSAGES_MAX: u32 = 25;
/// How often a waiting customer's position is looked up. It changes with other conversations.
const POSITION_INTERVAL: Duration = Duration::from_secs(2);
/// The number of conversations that are compared in one step on the routing thread.
const SCAN_CONVERSATIONS: usize = 500;
/// The pause after a scan, and the further pause for each of its steps, which bounds the scans' share
/// of the routing thread.
const SCAN_PAUSE: Duration = Duration::from_millis(40);
const SCAN_STEP_PAUSE: Duration = Duration::from_millis(40);
/// The longest time between two scans, which also forget the ended polls.
const SCAN_INTERVAL_MAX: Duration = Duration::from_secs(1);

/// One long poll.
struct Poll {
    cursors: Vec<ConversationCursor>,
    for_customer: bool,
    /// When the conversations must be compared again, even if nothing wakes the poll.
    due: Instant,
}

impl TenantHub {
    /// Waits until some conversations differ from their cursors, and returns those.
    pub(super) async fn wait(&self, read: HubRead) -> Result<Vec<ConversationChange>, Status> {
        let _permit = self.long_polls.try_acquire().map_err(|_| {
            resource_limits::reached(ResourceLimit::LongPolls);
            Status::resource_exhausted("the tenant has too many open long polls; try again later")
        })?;
        let _counted = self.node.metrics.count_long_poll();
        let end = Instant::now() + Duration::from_millis(read.wait_ms.into());
        let mut poll = Poll { cursors: read.cursors, for_customer: read.for_customer, due: end };

        // Subscribing first ensures that no change falls between the comparison and the wait.
        let signal = Arc::new(Notify::new());
        for cursor in &poll.cursors {
            lock(&self.watchers).subscribe(cursor.conversation_id, &signal);
        }
        loop {
            poll.due = end;
            let changes = Box::pin(self.compare(&mut poll)).await?;
            if !changes.is_empty() {
                return Ok(changes);
            }
            if timeout_at(poll.due, signal.notified()).await.is_err() && poll.due >= end {
                return Ok(Vec::new());
            }
        }
    }

    /// Wakes the polls whose conversations the shard has changed, until this node stops leading it.
    pub(super) async fn follow_shard(&self) -> Result<(), Status> {
        let commands = self.node.shards.queries().subscribe_to_tenant(self.tenant);
        let mut commands = commands.map_err(|leader| not_leader_status(&leader))?;
        while !matches!(timeout(SCAN_INTERVAL_MAX, commands.recv()).await, Ok(None)) {
            let watched = lock(&self.watchers).retain_watched();
            let mut pause = SCAN_PAUSE;
            for step in watched.chunks(SCAN_CONVERSATIONS) {
                self.read_states(step.to_vec(), false).await?;
                pause += SCAN_STEP_PAUSE;
            }
            sleep(pause).await;
        }
        Ok(())
    }

    /// Reads the routing states of conversations, each with its position in the queue if requested.
    async fn read_states(
        &self,
        ids: Vec<u64>,
        with_positions: bool,
    ) -> Result<Vec<(u64, Option<LiveConversation>, u32)>, Status> {
        let read = move |tenant: &acd::Tenant, now: u64| {
            let view = tenant.view_at(now);
            let state = |id| {
                let live = view.conversation_without_position(id);
                let is_wanted = with_positions && live.as_ref().is_some_and(is_waiting);
                let position = is_wanted.then(|| view.conversation(id)).flatten();
                (id, live, position.map_or(0, |live| live.position))
            };
            ids.into_iter().map(state).collect::<Vec<_>>()
        };
        let states = self.read_shard(read).await?;
        let mut watchers = lock(&self.watchers);
        states.iter().for_each(|(id, live, _)| watchers.note_state(*id, live.as_ref()));
        Ok(states)
    }

    /// Returns the conversations that differ from the poll's cursors.
    async fn compare(&self, poll: &mut Poll) -> Result<Vec<ConversationChange>, Status> {
        let ids = poll.cursors.iter().map(|cursor| cursor.conversation_id).collect();
        let states = self.read_states(ids, poll.for_customer).await?;

        let (mut candidates, mut missing) = (Vec::new(), Vec::new());
        for (index, (id, live, position)) in states.into_iter().enumerate() {
            let mut change = self.current_state(poll, id, live, position);
            let (cursor, live) = (&poll.cursors[index], change.live.as_ref());
            let last = live.map_or(0, |live| live.last_message);
            let has_all = live.is_some() && last <= cursor.after;

            change.conversation = lock(&self.cache).read(id, cursor.after, last);
            if change.conversation.is_none() {
                // A chat has no delivery states, so a new leader need not read the idle chats.
                let is_chat = live.is_some_and(|live| live.channel() == Channel::Chat);
                if has_all && is_chat && revision(&change, poll.for_customer) == cursor.revision {
                    continue;
                }
                // The reader's own recent messages are needed for their delivery states.
                let after =
                    if has_all { last.saturating_sub(RECENT_MESSAGES) } else { cursor.after };
                let limit =
                    if poll.for_customer { VISITOR_PAGE_MESSAGES_MAX } else { PAGE_MESSAGES_MAX };
                missing.push(MessageRange { conversation: id, after, limit });
            }
            candidates.push((index, change));
        }

        let mut loaded = if missing.is_empty() {
            Vec::new()
        } else {
            self.load(missing, poll.for_customer).await?
        };
        let mut changes = Vec::new();
        for (index, mut change) in candidates {
            let id = poll.cursors[index].conversation_id;
            if let Some(at) = loaded.iter().position(|conversation| conversation.id == id)
                && change.conversation.is_none()
            {
                change.conversation = Some(loaded.swap_remove(at));
            }
            if !poll.for_customer {
                change.deliveries = lock(&self.cache).deliveries(id);
            }
            changes.extend(poll.difference(index, change));
        }
        Ok(changes)
    }

    /// Describes a conversation without what is stored, and makes the poll due when that expires.
    fn current_state(
        &self,
        poll: &mut Poll,
        id: u64,
        live: Option<LiveConversation>,
        queue_position: u32,
    ) -> ConversationChange {
        let typing_until = |side| lock(&self.watchers).typing_until(id, side);
        let agent_until = typing_until(Side::Agent);
        let customer_until = typing_until(Side::Customer).filter(|_| !poll.for_customer);
        let queued = live.as_ref().filter(|live| poll.for_customer && is_waiting(live));
        let position_due = queued.map(|_| Instant::now() + POSITION_INTERVAL);
        poll.due = [agent_until, customer_until, position_due]
            .into_iter()
            .flatten()
            .fold(poll.due, Instant::min);

        ConversationChange {
            customer_typing: customer_until.is_some(),
            agent_typing: agent_until.is_some(),
            queue_position,
            queue_closed: queued.is_some_and(|live| !live.queue_open),
            live,
            ..ConversationChange::default()
        }
    }

    /// Reads from the database, and keeps the result for the next polls.
    async fn load(
        &self,
        ranges: Vec<MessageRange>,
        for_customer: bool,
    ) -> Result<Vec<Conversation>, Status> {
        self.node.metrics.cache_misses.inc_by(ranges.len() as u64);
        let generation = lock(&self.cache).generation();
        let tenant = self.node.tenant_by_number(self.tenant).await?;
        let read = conversations::Read(ReadConversations { ranges });
        let loaded = match for_customer {
            true => self.node.run_for_visitor(&tenant, read).await?,
            false => self.node.run_task(&tenant, None, read).await?,
        };
        let mut cache = lock(&self.cache);
        loaded.iter().for_each(|conversation| cache.fill(generation, conversation.clone()));
        Ok(loaded)
    }
}

impl Poll {
    /// Completes a change, or returns `None` if the client knows all of it.
    fn difference(
        &mut self,
        index: usize,
        mut change: ConversationChange,
    ) -> Option<ConversationChange> {
        let revision = revision(&change, self.for_customer);
        let cursor = &mut self.cursors[index];
        let Some(conversation) = &mut change.conversation else {
            let cursor = Some(cursor.clone());
            return Some(ConversationChange { cursor, gone: true, ..Default::default() });
        };
        set_live_state(conversation, change.live.as_ref());

        conversation.messages.retain(|message| message.number > cursor.after);
        if let Some(last) = conversation.messages.last() {
            cursor.after = last.number;
            if cursor.after < conversation.last_message {
                self.due = Instant::now();
            }
        }
        // A customer's cursor passes over a note without a response, which would betray the note.
        let is_shown = |kind: ConversationMessageKind| !self.for_customer || is_for_customer(kind);
        conversation.messages.retain(|message| is_shown(message.kind()));
        if conversation.messages.is_empty() && revision == cursor.revision {
            return None;
        }
        change.cursor = Some(ConversationCursor { revision, ..cursor.clone() });
        Some(change)
    }
}

fn is_waiting(live: &LiveConversation) -> bool {
    matches!(live.state(), ConversationState::Queued | ConversationState::Offered)
}

/// Returns the checksum of what a client is told besides the messages. For a customer, `since_ms`
/// stands for the agent, whose login name could be guessed from a checksum.
fn revision(change: &ConversationChange, for_customer: bool) -> String {
    let for_reader = |live: &LiveConversation| match for_customer {
        true => {
            let &LiveConversation { state, since_ms, agent_on_call, .. } = live;
            LiveConversation { state, since_ms, agent_on_call, ..Default::default() }
        }
        false => live.clone(),
    };
    let state = ConversationChange {
        cursor: None,
        conversation: None,
        live: change.live.as_ref().map(for_reader),
        deliveries: change.deliveries.clone(),
        ..*change
    };
    format!("{:08x}", crc32fast::hash(&state.encode_to_vec()))
}
