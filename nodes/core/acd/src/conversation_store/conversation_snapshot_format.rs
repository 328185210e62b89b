//! The snapshot format of conversations, which exists from cluster version 15 on.

use core_types::v1::{
    CallPart, CallSegment, Channel, ConversationState, ConversationUpdate, DispositionRecord,
    RequiredSkill, TextFlowState,
};
use router::{AgentPreference, PreferredAgent, QueueSortKey, Skills, TIERS, WorkItem};

use super::{Contact, ConversationStore, OpenConversation, RoutingState, RuleState};
use crate::router_state::queue_snapshot_format::{
    SavedSkillLevel, restore_requirements, save_requirements,
};
use crate::slab_table::{AgentKey, ConversationKey, QueueKey, SlabKey as _, SlabTable};
use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};

message! {
    /// The store without its conversations, which a snapshot appends in batches.
    SavedConversationStore {
        position: uint64 = 1,
        unrouted: repeated message<ConversationUpdate> = 2,
        unrouted_until: optional uint64 = 3 as time,
    }

    SavedOpenConversation {
        slot: uint32 = 1,
        id: fixed64 = 2,
        inbox: string = 3,
        channel: int32 = 4,
        state: int32 = 5,
        since: uint64 = 6 as time,
        until: optional uint64 = 7 as time,
        assigned_agent: optional uint32 = 8,
        offered_at: uint64 = 9 as time,
        agent: optional string = 10,
        item: required message<SavedConversationItem> = 11,
        is_return: bool = 12,
        overdue_at: optional uint64 = 13 as time,
        last_message: uint32 = 14,
        last_customer_message: uint32 = 15,
        unanswered_since: optional uint64 = 16 as time,
        has_customer_left: bool = 17,
        transferred_by: optional string = 18,
        contact: required message<SavedContact> = 19,
        timer: optional uint64 = 20 as time,
        closed_ms: uint64 = 21,
        asked_at: optional uint64 = 22 as time,
        follow_up_at: optional uint64 = 23 as time,
        is_customer_away: bool = 24,
        rules: optional message<SavedRuleState> = 25,
    }

    SavedConversationItem {
        queue: uint32 = 1,
        priority: uint32 = 2,
        effective_join_ms: sint64 = 3 as time,
        sequence: uint64 = 4,
        joined_at: uint64 = 5 as time,
        requirements: repeated message<SavedSkillLevel> = 6,
        tier: uint32 = 7,
        preferred_agent: optional uint32 = 8,
        is_transfer_target: bool = 9,
        excluded_agent: optional uint32 = 10,
        extra_queues: repeated uint32 = 11,
    }
}

stored! {
    Contact as SavedContact {
        started_at: uint64 = 1 as time,
        first_message: uint32 = 2,
        customer_messages: uint32 = 3,
        replies: uint32 = 4,
        first_reply_at: optional uint64 = 5 as time,
        answered_at: optional uint64 = 6 as time,
        offers: uint32 = 7,
        waited_ms: uint64 = 8,
        ended_by: optional string = 9,
        segments: repeated message<CallSegment> = 10,
        segments_omitted: uint32 = 11,
        parts: repeated message<CallPart> = 12,
        wrap_ups: repeated message<CallPart> = 13,
        dispositions: repeated message<DispositionRecord> = 14,
        failed_replies: uint32 = 15,
        is_outbound: bool = 16,
        is_after_hours: bool = 17,
    }
}

stored! {
    RuleState as SavedRuleState {
        flow: required message<TextFlowState> = 1,
        is_flow_due: bool = 2,
        moves: uint32 = 3,
        notices: repeated string = 4,
        overflow_step: uint32 = 5,
        recheck_at: optional uint64 = 6 as time,
        opened_tier: uint32 = 7,
        relaxed_skills: repeated message<RequiredSkill> = 8,
    }
}

impl ConversationStore {
    /// Returns `None` for a tenant that has never had a message, whose snapshot keeps its bytes.
    pub(crate) fn save(&self) -> Option<SavedConversationStore> {
        let saved = SavedConversationStore {
            position: self.position,
            unrouted: self.unrouted.clone(),
            unrouted_until: self.unrouted_until,
        };
        (saved != SavedConversationStore::default()).then_some(saved)
    }

    pub(crate) fn restore(
        saved: SavedConversationStore,
        rows: SlabTable<ConversationKey, OpenConversation>,
    ) -> Self {
        let SavedConversationStore { position, unrouted, unrouted_until } = saved;
        ConversationStore { position, unrouted, unrouted_until, ..Self::from_rows(rows) }
    }
}

pub(crate) fn save_conversation(
    slot: u32,
    row: &OpenConversation,
    skills: &Skills,
) -> SavedOpenConversation {
    SavedOpenConversation {
        slot,
        id: row.id,
        inbox: row.inbox.save(),
        channel: row.channel.into(),
        state: row.state.public().into(),
        since: row.since,
        until: row.state.until(),
        assigned_agent: row.state.assignment().map(|(agent, _)| agent.slot()),
        offered_at: if let RoutingState::Offered { since, .. } = row.state { since } else { 0 },
        agent: row.agent.save(),
        item: save_item(&row.item, skills),
        is_return: row.is_return,
        overdue_at: row.overdue_at,
        closed_ms: row.closed_ms,
        last_message: row.last_message,
        last_customer_message: row.last_customer_message,
        unanswered_since: row.unanswered_since,
        asked_at: row.asked_at,
        follow_up_at: row.follow_up_at,
        has_customer_left: row.has_customer_left,
        is_customer_away: row.is_customer_away,
        transferred_by: row.transferred_by.save(),
        contact: row.contact.save(),
        timer: row.timer,
        rules: row.rules.save(),
    }
}

pub(crate) fn restore_conversation(
    saved: SavedOpenConversation,
    skills: &mut Skills,
) -> Result<(u32, OpenConversation)> {
    let agent = saved.assigned_agent.map(AgentKey::from_slot);
    let state = match (ConversationState::try_from(saved.state), agent, saved.until) {
        (Ok(ConversationState::Queued), None, restricted_until) => {
            RoutingState::Queued { restricted_until }
        }
        (Ok(ConversationState::Offered), Some(agent), Some(until)) => {
            RoutingState::Offered { agent, since: saved.offered_at, until }
        }
        (Ok(ConversationState::Active), Some(agent), idle_at) => {
            RoutingState::Active { agent, idle_at }
        }
        (Ok(ConversationState::WaitingForCustomer), None, Some(until)) => {
            RoutingState::WaitingForCustomer { until }
        }
        (Ok(ConversationState::WrapUp), Some(agent), Some(until)) => {
            RoutingState::WrapUp { agent, until }
        }
        _ => return Err(Corrupt("invalid conversation state")),
    };

    let channel = Channel::try_from(saved.channel).ok().filter(|it| *it != Channel::Voice);
    let row = OpenConversation {
        id: saved.id,
        inbox: saved.inbox.into(),
        channel: channel.ok_or(Corrupt("invalid conversation channel"))?,
        state,
        since: saved.since,
        agent: SnapshotValue::restore(saved.agent)?,
        item: restore_item(&saved.item, skills)?,
        is_return: saved.is_return,
        overdue_at: saved.overdue_at,
        closed_ms: saved.closed_ms,
        last_message: saved.last_message,
        last_customer_message: saved.last_customer_message,
        unanswered_since: saved.unanswered_since,
        asked_at: saved.asked_at,
        follow_up_at: saved.follow_up_at,
        has_customer_left: saved.has_customer_left,
        is_customer_away: saved.is_customer_away,
        transferred_by: SnapshotValue::restore(saved.transferred_by)?,
        contact: SnapshotValue::restore(saved.contact)?,
        timer: saved.timer,
        rules: SnapshotValue::restore(saved.rules)?,
    };
    Ok((saved.slot, row))
}

fn save_item(item: &WorkItem, skills: &Skills) -> SavedConversationItem {
    let preference = item.preferred_agent.map(|it| it.preference);
    SavedConversationItem {
        queue: item.queue.slot(),
        priority: item.sort_key.priority.into(),
        effective_join_ms: item.sort_key.effective_join_ms,
        sequence: item.sort_key.sequence,
        joined_at: item.joined_at,
        requirements: save_requirements(item.requirements, skills),
        tier: item.tier.into(),
        preferred_agent: item.preferred_agent.map(|it| it.agent.slot()),
        is_transfer_target: preference == Some(AgentPreference::Direct),
        excluded_agent: item.excluded_agent.map(AgentKey::slot),
        extra_queues: item.extra_queues.iter().map(|queue| queue.slot()).collect(),
    }
}

fn restore_item(saved: &SavedConversationItem, skills: &mut Skills) -> Result<WorkItem> {
    let preference =
        if saved.is_transfer_target { AgentPreference::Direct } else { AgentPreference::Sticky };
    let preferred =
        |slot| PreferredAgent { agent: AgentKey::from_slot(slot), until: None, preference };
    Ok(WorkItem {
        queue: QueueKey::from_slot(saved.queue),
        extra_queues: saved.extra_queues.iter().copied().map(QueueKey::from_slot).collect(),
        sort_key: QueueSortKey {
            priority: saved.priority.clamp(1, 9) as u8,
            effective_join_ms: saved.effective_join_ms,
            sequence: saved.sequence,
        },
        joined_at: saved.joined_at,
        requirements: restore_requirements(&saved.requirements, skills)?,
        tier: saved.tier.clamp(1, TIERS as u32 - 1) as u8,
        preferred_agent: saved.preferred_agent.map(preferred),
        excluded_agent: saved.excluded_agent.map(AgentKey::from_slot),
    })
}
