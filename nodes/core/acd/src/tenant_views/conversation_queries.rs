//! Read-only queries about open conversations and inboxes. None of them visits the waiting e-mails.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use cluster_version::Feature;
use core_types::v1::{
    Channel, ConversationState, InboxStatus, InboxType, LiveConversation, LiveConversationList,
    LiveConversationQuery,
};
use router::AgentState;

use super::TenantView;
use crate::context::Context;
use crate::conversation_store::{ConversationList, OPEN_STATES, OpenConversation, RoutingState};
use crate::router_state::{Agent, TextClient, channel_of, is_text_queue};
use crate::slab_table::{ConversationKey, QueueKey};
use crate::tenant_limits::{CONVERSATION_OFFSET_MAX, CONVERSATION_PAGE_MAX};
use crate::tenant_state_machine::Tenant;
use crate::{Name, Timestamp, config_document, conversations};

/// The default of `ChatSettings.abandon_seconds`.
const ABANDON_SECONDS_DEFAULT: u32 = 180;

/// The next entry of a sorted list, and the index of that list. The earliest entry is the greatest.
type ListHead = Reverse<((Timestamp, ConversationKey), usize)>;

/// The browsers that a shard takes to be connected.
#[derive(Debug, Default)]
pub struct TextPresence {
    /// The agents who have a client that shows conversations.
    pub agents: Vec<Name>,
    /// The visitors of the open web chats.
    pub visitors: Vec<VisitorPresence>,
}

/// What a shard knows about the visitor of a web chat.
#[derive(Clone, Copy, Debug)]
pub struct VisitorPresence {
    /// The chat.
    pub conversation: u64,
    /// True if their browser is not connected.
    pub is_away: bool,
    /// The absence after which they have abandoned the chat, unless an agent has accepted it.
    pub abandon_ms: Option<u64>,
}

impl Tenant {
    /// Returns whose browsers are connected, or `None` if the cluster version does not track that.
    pub fn text_presence(&self) -> Option<TextPresence> {
        let cx = &self.cx;
        if !Feature::TextPresence.is_enabled(cx.cluster_version) {
            return None;
        }
        let agents = cx.router.agents().iter().map(|(_, agent)| agent);
        let agents =
            agents.filter(|it| it.text_client == TextClient::Connected && !it.is_retired());

        let chats = cx.conversations.lists().filter(|(queue, state, _)| {
            channel_of(&cx.router[*queue]) == Channel::Chat && *state != ConversationState::WrapUp
        });
        let rows = chats.flat_map(|(.., list)| list).map(|(_, key)| &cx.conversations[*key]);
        let visitors = rows.filter_map(|row| {
            let inbox = config_document::inbox(cx.document("Inbox", &row.inbox)?)?;
            let seconds = inbox.chat.as_ref().map(|chat| chat.abandon_seconds).filter(|it| *it > 0);
            let abandon_ms = u64::from(seconds.unwrap_or(ABANDON_SECONDS_DEFAULT)) * 1_000;
            (inbox.r#type() == InboxType::Chat).then(|| VisitorPresence {
                conversation: row.id,
                is_away: row.is_customer_away,
                abandon_ms: row.can_be_abandoned().then_some(abandon_ms),
            })
        });
        Some(TextPresence {
            agents: agents.map(|agent| agent.name().clone()).collect(),
            visitors: visitors.collect(),
        })
    }

    /// Returns the position in the message journal at which the next updates must begin.
    pub fn conversation_position(&self) -> u64 {
        self.cx.conversations.position
    }

    /// Returns true if the tenant has an inbox, or an open conversation of one that was deleted.
    pub fn has_inboxes(&self) -> bool {
        !self.cx.conversations.is_empty() || self.cx.documents_of("Inbox").next().is_some()
    }
}

impl TenantView<'_> {
    /// Returns an open conversation with its queue position.
    pub fn conversation(&self, id: u64) -> Option<LiveConversation> {
        self.cx.conversations.find(id).map(|key| self.with_position(key))
    }

    /// Returns an open conversation in constant time. Its `position` is 0.
    pub fn conversation_without_position(&self, id: u64) -> Option<LiveConversation> {
        let key = self.cx.conversations.find(id)?;
        Some(live_conversation(self.cx, &self.cx.conversations[key]))
    }

    /// Returns a page of the open conversations, the one that has been in its state longest first.
    pub fn conversations(&self, query: &LiveConversationQuery) -> LiveConversationList {
        let selection = Selection::new(self.cx, query);
        let (complete, filtered) = selection.lists();
        let lists = complete.into_iter().chain([&filtered]);

        // The lists are sorted, so merging them reads only the entries up to the end of the page.
        let mut total = 0;
        let mut rests = Vec::new();
        let mut heads: BinaryHeap<ListHead> = BinaryHeap::new();
        for list in lists {
            total += list.len();
            let mut rest = list.iter();
            heads.extend(rest.next().map(|head| Reverse((*head, rests.len()))));
            rests.push(rest);
        }
        let merged = std::iter::from_fn(|| {
            let Reverse(((_, key), index)) = heads.pop()?;
            heads.extend(rests[index].next().map(|head| Reverse((*head, index))));
            Some(key)
        });

        let page = merged
            .skip(query.offset.min(CONVERSATION_OFFSET_MAX) as usize)
            .take(query.limit.min(CONVERSATION_PAGE_MAX) as usize);
        let conversations = page.map(|key| self.with_position(key)).collect();
        LiveConversationList { conversations, total: total as u32 }
    }

    /// Returns whether an inbox can take a new conversation, or `None` if the shard does not know it.
    pub fn inbox_status(&self, name: &str) -> Option<InboxStatus> {
        let (_, key) = conversations::inbox_route(self.cx, name)?;
        let queue = &self.cx.router[key];
        let waiting_max = queue.policy.document.waiting_max as usize;
        // As for calls, a queue with a ready agent is not full unless it is closed.
        let must_wait = !queue.open || queue.ready_agents().next().is_none();
        let is_full = self.cx.conversations.len() >= self.cx.limits.conversations_max
            || waiting_max > 0 && queue.waiting_count() >= waiting_max && must_wait
            || queue.policy.document.going;

        Some(InboxStatus {
            queue: queue.name().to_string(),
            channel: channel_of(queue).into(),
            open: queue.open,
            full: is_full,
            waiting: queue.queued_count() as u32,
            agents_logged_in: queue.logged_in(),
        })
    }

    fn with_position(&self, key: ConversationKey) -> LiveConversation {
        let row = &self.cx.conversations[key];
        let position = match row.state.is_in_queue() {
            true => self.cx.router[row.item.queue].count_ahead(row.item.sort_key) as u32 + 1,
            false => 0,
        };
        LiveConversation { position, ..live_conversation(self.cx, row) }
    }
}

/// Returns the conversations that an agent is offered, handles or wraps up, oldest first.
pub(super) fn conversations_of(cx: &Context, agent: &Agent) -> Vec<LiveConversation> {
    let keys = agent.conversations().iter().map(|assigned| ConversationKey::of(assigned.item));
    let mut rows: Vec<_> = keys.map(|key| live_conversation(cx, &cx.conversations[key])).collect();
    rows.sort_by_key(|row| (row.started_ms, row.id));
    rows
}

/// Returns the channels of an agent's queues, or none if all of them are for calls.
pub(super) fn channels_of(cx: &Context, agent: &Agent) -> Vec<i32> {
    let queues = agent.memberships().iter().map(|member| &cx.router[member.queue]);
    if !queues.clone().any(is_text_queue) {
        return Vec::new();
    }
    let channels: BTreeSet<i32> = queues.map(|queue| channel_of(queue).into()).collect();
    channels.into_iter().collect()
}

fn live_conversation(cx: &Context, row: &OpenConversation) -> LiveConversation {
    let queue = &cx.router[row.item.queue];
    let is_queued = matches!(row.state, RoutingState::Queued { .. });
    let preferred_agent = row.item.preferred_agent.filter(|_| is_queued).and(row.agent.as_deref());
    let awaits_agent =
        matches!(row.state, RoutingState::Active { .. }) && row.unanswered_since.is_some();
    let disposition = row.disposition();
    let is_in_flow = row.current_flow().is_some();
    let (returns_at, agent_on_call) = match row.state {
        RoutingState::WaitingForCustomer { until } if row.is_owed() && !is_in_flow => {
            (Feature::ConversationTurns.is_enabled(cx.cluster_version).then_some(until), false)
        }
        RoutingState::Active { agent, .. } if row.channel == Channel::Chat => (
            None,
            matches!(
                cx.router[agent].state(),
                AgentState::Handling | AgentState::Held | AgentState::Consulting
            ),
        ),
        _ => (None, false),
    };

    LiveConversation {
        id: row.id,
        inbox: row.inbox.to_string(),
        channel: row.channel.into(),
        state: row.state.public().into(),
        since_ms: row.since,
        until_ms: row.state.until().filter(|_| !is_queued && !awaits_agent).unwrap_or_default(),
        queue: queue.name().to_string(),
        agent: row.shown_agent().to_owned(),
        last_message: row.last_message,
        last_customer_message: row.last_customer_message,
        unanswered_since_ms: row.unanswered_since.filter(|_| !is_in_flow).unwrap_or_default(),
        contact: row.contact_id(),
        started_ms: row.contact.started_at,
        priority: row.item.sort_key.priority.into(),
        preferred_agent: preferred_agent.unwrap_or_default().to_owned(),
        transferred_by: row.transferred_by.as_deref().unwrap_or_default().to_owned(),
        disposition: disposition.map(|it| it.result.clone()).unwrap_or_default(),
        disposition_note: disposition.map(|it| it.note.clone()).unwrap_or_default(),
        disposition_required: conversations::requires_disposition(cx, row),
        customer_left: row.has_customer_left,
        position: 0,
        queue_open: queue.open,
        follow_up_ms: row.follow_up_at.or(returns_at).unwrap_or_default(),
        customer_away: row.is_customer_away,
        agent_on_call,
        flow: row.current_flow().unwrap_or_default().to_owned(),
    }
}

/// A query whose names have been resolved.
struct Selection<'a> {
    cx: &'a Context,
    query: &'a LiveConversationQuery,
    queues: BTreeSet<QueueKey>,
    agents: BTreeSet<Name>,
}

impl<'a> Selection<'a> {
    fn new(cx: &'a Context, query: &'a LiveConversationQuery) -> Self {
        let queues = query.queues.iter().filter_map(|name| cx.router.queues().find(name)).collect();
        let agents = query.agents.iter().map(|name| name.as_str().into()).collect();
        Selection { cx, query, queues, agents }
    }

    /// Returns the store's lists that are selected completely, and the other selected conversations.
    fn lists(&self) -> (Vec<&'a ConversationList>, ConversationList) {
        let (store, query) = (&self.cx.conversations, self.query);
        if !query.ids.is_empty() {
            let keys = query.ids.iter().filter_map(|id| store.find(*id));
            return (Vec::new(), self.filter(keys));
        }

        let selects_queues = query.agents.is_empty() || query.agents_or_queued;
        let of_queues = store.lists().filter(|(queue, state, _)| {
            selects_queues
                && self.matches_list(*queue, *state)
                && self.matches_owner(*queue, *state, "")
        });
        let mut complete: Vec<_> = of_queues.map(|(.., list)| list).collect();

        // A queued conversation has no agent, although the store lists it under a preferred one.
        let states = OPEN_STATES.into_iter().filter(|it| *it != ConversationState::Queued);
        let states = states.filter(|state| self.matches_state(*state));
        let of_agents = states.flat_map(|state| {
            self.agents.iter().filter_map(move |agent| store.of_agent(agent, state))
        });
        if query.agents_or_queued && query.all_of_queues {
            // The lists of the queues already have the agents' conversations in them.
            let keys = of_agents.flatten().map(|(_, key)| *key);
            let is_elsewhere = |key: &ConversationKey| {
                !self.queues.contains(&self.cx.conversations[*key].item.queue)
            };
            return (complete, self.filter(keys.filter(is_elsewhere)));
        }
        let is_narrowed = !query.channels.is_empty() || !query.only_queues.is_empty();
        if !is_narrowed && (query.queues.is_empty() || query.agents_or_queued) {
            complete.extend(of_agents);
            return (complete, ConversationList::new());
        }
        (complete, self.filter(of_agents.flatten().map(|(_, key)| *key)))
    }

    fn filter(&self, keys: impl Iterator<Item = ConversationKey>) -> ConversationList {
        let rows = keys.map(|key| (key, &self.cx.conversations[key]));
        let selected = rows.filter(|(_, row)| {
            let (queue, state) = (row.item.queue, row.state.public());
            self.matches_list(queue, state) && self.matches_owner(queue, state, row.shown_agent())
        });
        selected.map(|(key, row)| (row.since, key)).collect()
    }

    fn matches_state(&self, state: ConversationState) -> bool {
        self.query.states.is_empty() || self.query.states.contains(&state.into())
    }

    /// Applies the query's `states`, `channels` and `only_queues`.
    fn matches_list(&self, queue: QueueKey, state: ConversationState) -> bool {
        let LiveConversationQuery { channels, only_queues, .. } = self.query;
        let queue = &self.cx.router[queue];
        self.matches_state(state)
            && (channels.is_empty() || channels.contains(&(channel_of(queue) as i32)))
            && (only_queues.is_empty() || only_queues.iter().any(|name| **name == **queue.name()))
    }

    /// Applies the query's `queues` and `agents`.
    fn matches_owner(&self, queue: QueueKey, state: ConversationState, agent: &str) -> bool {
        let has_queue = self.queues.contains(&queue);
        let has_agent = !agent.is_empty() && self.agents.contains(agent);
        if self.query.agents_or_queued {
            return has_agent
                || has_queue && (self.query.all_of_queues || state == ConversationState::Queued);
        }
        (has_queue || self.query.queues.is_empty()) && (has_agent || self.query.agents.is_empty())
    }
}
