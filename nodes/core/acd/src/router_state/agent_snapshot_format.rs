//! The snapshot format of agents.

use core_types::v1::{Channel, Work};
use router::{
    AgentPresence, AgentRank, AgentStatus, AssignedItem, AssignmentStage, Load, Membership,
    NextPresence, PoolEntry, ReadyOrder, Workload,
};

use super::queue_snapshot_format::SavedCallCounts;
use super::{Agent, AgentSettings, AwaitedDisposition, RecentCall, SipContact, VoiceAgent};
use crate::call_statistics::Counts;
use crate::slab_table::{QueueKey, SlabKey};
use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};

message! {
    SavedAgent {
        slot: uint32 = 1,
        name: string = 2,
        removed: bool = 6,
        since: uint64 = 7 as time,
        contacts: repeated message<SavedSipContact> = 8,
        answered: uint64 = 9,
        presence: uint32 = 16,
        reason: string = 17,
        until: optional uint64 = 18 as time,
        after_call: uint32 = 19,
        after_reason: string = 20,
        assigned: repeated message<SavedAssignedCall> = 21,
        rank: required message<SavedAgentReadyOrder> = 22,
        last_call_end: uint64 = 23 as time,
        consecutive_ronas: uint32 = 24,
        shift: required message<SavedAgentWorkload> = 25,
        day: required message<SavedAgentWorkload> = 26,
        recent_talk_times: repeated message<SavedTalkTime> = 27,
        state_ms: repeated uint64 = 28,
        counted_until: uint64 = 29 as time,
        counts: optional message<SavedCallCounts> = 30,
        last_conversation: optional message<SavedKeyedDuration> = 31,
        memberships: repeated message<SavedQueueMembership> = 32,
        pool_entries: repeated message<SavedReadyPoolEntry> = 33,
        timer: optional uint64 = 34 as time,
        last_call: fixed64 = 35, // Since cluster version 10.
        logout_at: optional uint64 = 37 as time, // Since cluster version 14.
        recent_calls: repeated message<SavedRecentCall> = 38, // Since cluster version 14.
        awaited_disposition: optional message<SavedAwaitedDisposition> = 39, // Since cluster version 14.
        is_monitoring: bool = 110, // Since cluster version 14.
        disposition_revision: uint32 = 470, // Since cluster version 15.
        conversation_counts: repeated message<SavedChannelCounts> = 710, // Since cluster version 15.
        last_work: optional message<Work> = 960, // Since cluster version 16.
        text_client: uint32 = 980, // Since cluster version 16.
        // Only snapshots of cluster version 1 contain the following fields.
        contact: string = 3,
        queues: repeated uint32 = 4,
        wrap_up_seconds: uint32 = 5,
        state: oneof(SavedAgentStateV1) in "10, 11, 12, 13, 14, 15",
    }
}

pub(crate) fn save_agent(slot: u32, agent: &Agent) -> SavedAgent {
    let status = agent.status();
    let (presence, reason) = match &status.presence {
        AgentPresence::LoggedOut => (1, String::new()),
        AgentPresence::NotReady { reason, .. } => (2, reason.save()),
        AgentPresence::Ready => (3, String::new()),
        AgentPresence::WrapUp { .. } => (4, String::new()),
    };
    let (after_call, after_reason) = match &status.next_presence {
        NextPresence::Ready => (0, String::new()),
        NextPresence::NotReady { reason } => (1, reason.save()),
        NextPresence::LoggedOut => (2, String::new()),
    };
    let duration = |(key, ms)| SavedKeyedDuration { key, ms };
    let talk_time = |(end, ms)| SavedTalkTime { end, ms };
    let last_conversation = agent.last_conversation.map(|(queue, ms)| (queue.slot().into(), ms));

    SavedAgent {
        slot,
        name: agent.name().save(),
        removed: status.is_retired,
        since: status.since,
        contacts: agent.contacts.save(),
        answered: agent.answered,
        presence,
        reason,
        until: agent.until(),
        after_call,
        after_reason,
        assigned: status.assigned.save(),
        rank: status.ready_order.save(),
        last_call_end: status.last_item_end,
        consecutive_ronas: status.consecutive_no_answers,
        shift: status.shift.save(),
        day: status.day.save(),
        recent_talk_times: status.recent_items.iter().copied().map(talk_time).collect(),
        // The format has one more state, which is reserved and always 0.
        state_ms: status.state_ms.into_iter().chain([0]).collect(),
        counted_until: status.counted_until,
        counts: agent.counts.save(),
        conversation_counts: agent.conversation_counts.iter().map(save_channel_counts).collect(),
        last_conversation: last_conversation.map(duration),
        last_work: agent.last_work.save(),
        memberships: status.memberships.save(),
        pool_entries: status.pool_entries.save(),
        timer: agent.timer,
        last_call: agent.last_call,
        logout_at: agent.logout_at,
        text_client: agent.text_client as u32,
        recent_calls: agent.recent_calls.save(),
        disposition_revision: agent.disposition_revision,
        awaited_disposition: agent.awaited_disposition.save(),
        is_monitoring: status.is_monitoring,
        ..SavedAgent::default()
    }
}

pub(crate) fn restore_agent(saved: SavedAgent) -> Result<(u32, Agent)> {
    let status = AgentStatus {
        presence: match (saved.presence, saved.until) {
            (1, _) => AgentPresence::LoggedOut,
            (2, until) => AgentPresence::NotReady { reason: saved.reason.into(), until },
            (3, _) => AgentPresence::Ready,
            (4, Some(until)) => AgentPresence::WrapUp { until },
            _ => return Err(Corrupt("invalid agent presence")),
        },
        next_presence: match saved.after_call {
            0 => NextPresence::Ready,
            1 => NextPresence::NotReady { reason: saved.after_reason.into() },
            2 => NextPresence::LoggedOut,
            _ => return Err(Corrupt("invalid agent state after the call")),
        },
        assigned: SnapshotValue::restore(saved.assigned)?,
        conversations: Vec::new(),
        is_monitoring: saved.is_monitoring,
        is_retired: saved.removed,
        since: saved.since,
        ready_order: SnapshotValue::restore(saved.rank)?,
        last_item_end: saved.last_call_end,
        consecutive_no_answers: saved.consecutive_ronas,
        memberships: SnapshotValue::restore(saved.memberships)?,
        pool_entries: SnapshotValue::restore(saved.pool_entries)?,
        shift: SnapshotValue::restore(saved.shift)?,
        day: SnapshotValue::restore(saved.day)?,
        recent_items: saved.recent_talk_times.iter().map(|talk| (talk.end, talk.ms)).collect(),
        state_ms: std::array::from_fn(|state| saved.state_ms.get(state).copied().unwrap_or(0)),
        counted_until: saved.counted_until,
    };

    let last_conversation = saved.last_conversation;
    let voice = VoiceAgent {
        contacts: SnapshotValue::restore(saved.contacts)?,
        logout_at: saved.logout_at,
        text_client: match saved.text_client {
            0 => super::TextClient::Unknown,
            1 => super::TextClient::Connected,
            2 => super::TextClient::Disconnected,
            _ => return Err(Corrupt("invalid state of an agent's text client")),
        },
        last_call: saved.last_call,
        recent_calls: SnapshotValue::restore(saved.recent_calls)?,
        disposition_revision: saved.disposition_revision,
        awaited_disposition: SnapshotValue::restore(saved.awaited_disposition)?,
        last_conversation: last_conversation.map(|it| (QueueKey::from_slot(it.key as u32), it.ms)),
        last_work: SnapshotValue::restore(saved.last_work)?,
        answered: saved.answered,
        counts: SnapshotValue::restore(saved.counts)?,
        conversation_counts: saved
            .conversation_counts
            .into_iter()
            .map(restore_channel_counts)
            .collect::<Result<_>>()?,
        timer: saved.timer,
        // These are rebuilt from the configuration, the contacts and the conversations.
        occupying_channel: None,
        policy: AgentSettings::default(),
        contacts_timer: None,
    };
    Ok((saved.slot, Agent::restore(saved.name.into(), status, voice)))
}

fn save_channel_counts((channel, counts): (&Channel, &Counts)) -> SavedChannelCounts {
    SavedChannelCounts { channel: *channel as i32, counts: counts.save() }
}

fn restore_channel_counts(saved: SavedChannelCounts) -> Result<(Channel, Counts)> {
    let channel = Channel::try_from(saved.channel).map_err(|_| Corrupt("invalid channel"))?;
    Ok((channel, SnapshotValue::restore(saved.counts)?))
}

message! {
    SavedChannelCounts {
        channel: int32 = 1,
        counts: optional message<SavedCallCounts> = 2,
    }

    SavedTalkTime {
        end: uint64 = 1 as time,
        ms: uint64 = 2,
    }

    /// The queue index and the handle time of the agent's last conversation.
    SavedKeyedDuration {
        key: uint64 = 1,
        ms: uint64 = 2,
    }
}

stored! {
    SipContact as SavedSipContact {
        uri: string = 1,
        gateway: string = 2,
        expires: uint64 = 3 as time,
        path: optional string = 4,
        connection_bound: bool = 5,
        reg_id: uint32 = 6, // Since cluster version 7.
    }
}

stored! {
    AssignedItem as SavedAssignedCall {
        item: uint32 = 1,
        stage: uint32 = 2,
        is_outbound: bool = 3, // Since cluster version 8.
    }
}

stored! {
    RecentCall as SavedRecentCall {
        call: fixed64 = 1,
        queue: optional string = 2,
        has_disposition: bool = 3,
        answered_fields: repeated string = 470, // Since cluster version 15.
    }
}

stored! {
    AwaitedDisposition as SavedAwaitedDisposition {
        call: fixed64 = 1,
        usual_end: uint64 = 2 as time,
    }
}

stored_enum!(AssignmentStage { Reserved, Handling, Held, Consulting } else "invalid agent call stage");

stored! {
    ReadyOrder as SavedAgentReadyOrder {
        since: uint64 = 1 as time,
        sequence: uint64 = 2,
    }
}

stored! {
    Workload as SavedAgentWorkload {
        from: uint64 = 1 as time,
        items: uint32 = 2,
        active_ms: uint64 = 3,
        busy_ms: uint64 = 4,
        outbound_ms: uint64 = 5, // Since cluster version 8.
    }
}

message! {
    SavedQueueMembership {
        queue: uint32 = 1,
        tier: uint32 = 2,
        weight: uint32 = 3,
        baseline_calls: uint32 = 4,
        baseline_talk_ms: uint64 = 5,
    }
}

impl SnapshotValue<SavedQueueMembership> for Membership {
    fn save(&self) -> SavedQueueMembership {
        SavedQueueMembership {
            queue: self.queue.slot(),
            tier: self.tier.into(),
            weight: self.weight.into(),
            baseline_calls: self.baseline.items,
            baseline_talk_ms: self.baseline.active_ms,
        }
    }

    fn restore(saved: SavedQueueMembership) -> Result<Self> {
        let mut member =
            Membership::new(QueueKey::from_slot(saved.queue), saved.tier, saved.weight);
        member.baseline = Load { items: saved.baseline_calls, active_ms: saved.baseline_talk_ms };
        Ok(member)
    }
}

stored! {
    PoolEntry as SavedReadyPoolEntry {
        queue: uint32 = 1,
        pool: uint32 = 2,
    }
    save(row) {
        key: uint64 = 3 => row.rank.key,
        since: uint64 = 4 as time => row.rank.since,
        tier: uint32 = 5 => row.rank.tier.into(),
        sequence: uint64 = 6 => row.rank.sequence,
    }
    restore(saved) {
        rank: AgentRank {
            tier: saved.tier.clamp(1, 9) as u8,
            key: saved.key,
            since: saved.since,
            sequence: saved.sequence,
        },
    }
}

// A restore converts these states, so a repair of log time never meets one.
impl crate::time_shift::ShiftTimes for SavedAgentStateV1 {}

#[derive(Clone, PartialEq, prost::Oneof)]
pub(crate) enum SavedAgentStateV1 {
    #[prost(message, tag = "10")]
    LoggedOut(()),
    #[prost(message, tag = "11")]
    NotReady(SavedNotReadyAgentV1),
    #[prost(message, tag = "12")]
    Ready(SavedAgentReadyOrder),
    #[prost(message, tag = "13")]
    Reserved(SavedReservedAgentV1),
    #[prost(message, tag = "14")]
    Talking(SavedTalkingAgentV1),
    #[prost(uint64, tag = "15")]
    WrapUp(u64),
}

message! {
    SavedNotReadyAgentV1 {
        reason: string = 1,
        until: optional uint64 = 2 as time,
    }

    SavedReservedAgentV1 {
        call: uint32 = 1,
        leg: uint32 = 2,
        until: uint64 = 3 as time,
        rank: required message<SavedAgentReadyOrder> = 4,
    }

    SavedTalkingAgentV1 {
        call: uint32 = 1,
        leg: uint32 = 2,
        since: uint64 = 3 as time,
        after_logged_out: bool = 4,
        after_not_ready: optional string = 5,
    }

}
