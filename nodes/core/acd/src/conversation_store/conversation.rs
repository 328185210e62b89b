//! An open conversation: its routing state, its message numbers and the history of its contact.

use core_types::v1::{
    CallPart, CallSegment, Channel, ConversationState, DispositionRecord, RequiredSkill,
    TextFlowState,
};
use router::{ConversationStage, ItemKey, WorkItem};

use crate::router_state::routing_channel;
use crate::slab_table::{AgentKey, ConversationKey, SlabKey as _};
use crate::{Name, Timestamp};

#[derive(Clone, Debug)]
pub(crate) struct OpenConversation {
    pub(crate) id: u64,
    pub(crate) inbox: Name,
    pub(crate) channel: Channel,
    pub(crate) state: RoutingState,
    /// When the state began. An offer does not change it, because the customer still waits.
    pub(crate) since: Timestamp,
    /// The agent who has the conversation or its offer, or who had it last. While it is queued, this
    /// is the preferred or the excluded agent.
    pub(crate) agent: Option<Name>,
    /// Its queue, priority and skills. The router has a copy while it is queued or offered.
    pub(crate) item: WorkItem,
    /// True if it has come back to its queue, which has already counted it.
    pub(crate) is_return: bool,
    /// When its wait exceeds the service level threshold, unless that has happened or it does not wait.
    pub(crate) overdue_at: Option<Timestamp>,
    /// For how long its queue stayed closed after it arrived. The threshold begins after that.
    pub(crate) closed_ms: u64,
    pub(crate) last_message: u32,
    pub(crate) last_customer_message: u32,
    /// Since when the centre owes the customer a message.
    pub(crate) unanswered_since: Option<Timestamp>,
    /// When the customer's last question arrived. It stays after the answer, which may still fail.
    pub(crate) asked_at: Option<Timestamp>,
    /// When it returns to an agent although the customer has not written.
    pub(crate) follow_up_at: Option<Timestamp>,
    pub(crate) has_customer_left: bool,
    /// True while a chat visitor's browser is not connected.
    pub(crate) is_customer_away: bool,
    pub(crate) transferred_by: Option<Name>,
    pub(crate) contact: Contact,
    pub(crate) timer: Option<Timestamp>,
    /// Set once a flow or a queue's rule has acted on it.
    pub(crate) rules: Option<Box<RuleState>>,
}

/// What a flow and the rules of queues have done to a conversation.
#[derive(Clone, Debug, Default)]
pub(crate) struct RuleState {
    /// It is in its flow while this has a position.
    pub(crate) flow: TextFlowState,
    /// True while the flow waits for the leader to run it.
    pub(crate) is_flow_due: bool,
    /// How often overflow rules have moved it.
    pub(crate) moves: u32,
    pub(crate) notices: Vec<String>,
    /// The next overflow rule. This and the following fields belong to one wait in one queue.
    pub(crate) overflow_step: u32,
    /// When that rule's condition is tested again.
    pub(crate) recheck_at: Option<Timestamp>,
    pub(crate) opened_tier: u32,
    pub(crate) relaxed_skills: Vec<RequiredSkill>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RoutingState {
    /// `restricted_until` ends the preference for an agent, or an agent's exclusion.
    Queued {
        restricted_until: Option<Timestamp>,
    },
    Offered {
        agent: AgentKey,
        since: Timestamp,
        until: Timestamp,
    },
    /// At `idle_at`, an answered conversation begins to wait for the customer, and an unanswered one
    /// returns to its queue.
    Active {
        agent: AgentKey,
        idle_at: Option<Timestamp>,
    },
    /// At `until`, it returns to its queue if the centre owes a message, and otherwise closes.
    WaitingForCustomer {
        until: Timestamp,
    },
    WrapUp {
        agent: AgentKey,
        until: Timestamp,
    },
}

/// What the history will say about the period since the conversation was opened. A segment is added
/// when it ends, so a conversation that only waits allocates nothing.
#[derive(Clone, Debug, Default)]
pub(crate) struct Contact {
    pub(crate) started_at: Timestamp,
    pub(crate) first_message: u32,
    pub(crate) customer_messages: u32,
    /// The replies, including the `failed_replies`.
    pub(crate) replies: u32,
    pub(crate) failed_replies: u32,
    /// True if an agent or an API client has begun the contact.
    pub(crate) is_outbound: bool,
    /// True for a chat that arrived while its queue was closed, whose visitor is not expected to wait.
    pub(crate) is_after_hours: bool,
    pub(crate) first_reply_at: Option<Timestamp>,
    pub(crate) answered_at: Option<Timestamp>,
    pub(crate) offers: u32,
    pub(crate) waited_ms: u64,
    /// See `CallRecord.ended_by`. It is set when the conversation is closed.
    pub(crate) ended_by: Option<Name>,
    pub(crate) segments: Vec<CallSegment>,
    pub(crate) segments_omitted: u32,
    pub(crate) parts: Vec<CallPart>,
    pub(crate) wrap_ups: Vec<CallPart>,
    pub(crate) dispositions: Vec<DispositionRecord>,
}

impl OpenConversation {
    /// Returns the key under which the router knows the conversation in this slot.
    pub(crate) fn item_key(&self, key: ConversationKey) -> ItemKey {
        ItemKey::new(routing_channel(self.channel), key.slot())
    }

    /// Returns the ID of the current contact. The first contact has the conversation's own ID. The
    /// others derive theirs from their first message, because the shard forgets closed conversations.
    pub(crate) fn contact_id(&self) -> u64 {
        const ODD_MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;
        let earlier_messages = u64::from(self.contact.first_message.saturating_sub(1));
        self.id.wrapping_add(earlier_messages.wrapping_mul(ODD_MULTIPLIER))
    }

    /// Returns the flow that the conversation runs before it is queued.
    pub(crate) fn current_flow(&self) -> Option<&str> {
        Some(&self.rules.as_ref()?.flow.stack.last()?.flow)
    }

    pub(crate) fn is_flow_due(&self) -> bool {
        self.rules.as_ref().is_some_and(|rules| rules.is_flow_due)
    }

    pub(crate) fn rules_mut(&mut self) -> &mut RuleState {
        self.rules.get_or_insert_default()
    }

    /// Adds a notice to the contact's record, unless it has this one or many others.
    pub(crate) fn add_notice(&mut self, notice: String) {
        const NOTICES_MAX: usize = 10;
        let notices = &mut self.rules_mut().notices;
        if notices.len() < NOTICES_MAX && !notices.contains(&notice) {
            notices.push(notice);
        }
    }

    /// Returns true if a timeout must not close the conversation.
    pub(crate) fn is_owed(&self) -> bool {
        self.unanswered_since.is_some() || self.follow_up_at.is_some()
    }

    /// Returns true if a visitor who goes away has abandoned the chat.
    pub(crate) fn can_be_abandoned(&self) -> bool {
        let Contact { answered_at, replies, is_after_hours, .. } = self.contact;
        self.state.is_in_queue() && answered_at.is_none() && replies == 0 && !is_after_hours
    }

    /// Returns the name of the agent whom users see with the conversation, or an empty string.
    pub(crate) fn shown_agent(&self) -> &str {
        let is_queued = matches!(self.state, RoutingState::Queued { .. });
        self.agent.as_deref().filter(|_| !is_queued).unwrap_or_default()
    }

    /// Returns the disposition and the note that the conversation's agent has set.
    pub(crate) fn disposition(&self) -> Option<&DispositionRecord> {
        self.contact.dispositions.iter().find(|it| it.agent == self.shown_agent())
    }
}

impl RoutingState {
    pub(crate) fn public(self) -> ConversationState {
        match self {
            Self::Queued { .. } => ConversationState::Queued,
            Self::Offered { .. } => ConversationState::Offered,
            Self::Active { .. } => ConversationState::Active,
            Self::WaitingForCustomer { .. } => ConversationState::WaitingForCustomer,
            Self::WrapUp { .. } => ConversationState::WrapUp,
        }
    }

    /// Returns the agent whose capacity the conversation uses, and the stage of their work.
    pub(crate) fn assignment(self) -> Option<(AgentKey, ConversationStage)> {
        match self {
            Self::Offered { agent, .. } => Some((agent, ConversationStage::Offered)),
            Self::Active { agent, .. } => Some((agent, ConversationStage::Active)),
            Self::WrapUp { agent, .. } => Some((agent, ConversationStage::WrapUp)),
            Self::Queued { .. } | Self::WaitingForCustomer { .. } => None,
        }
    }

    /// Returns true if the conversation has a position in its queue.
    pub(crate) fn is_in_queue(self) -> bool {
        matches!(self, Self::Queued { .. } | Self::Offered { .. })
    }

    /// Returns the state's own deadline.
    pub(crate) fn until(self) -> Option<Timestamp> {
        match self {
            Self::Queued { restricted_until: until } | Self::Active { idle_at: until, .. } => until,
            Self::Offered { until, .. }
            | Self::WaitingForCustomer { until }
            | Self::WrapUp { until, .. } => Some(until),
        }
    }
}
