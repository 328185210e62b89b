//! The snapshot format of calls and their queue entries.

pub(crate) mod call_state_snapshot;
pub(crate) mod leg_snapshot_format;

use core_types::v1::play_audio::Announcement;
use router::{AgentPreference, PreferredAgent, QueueSortKey, RequirementsId, Skills, WorkItem};

use super::call_timeline::SavedCallTimeline;
use super::campaign_attempt::SavedAttempt;
use super::desk_details::SavedDeskDetails;
use super::ivr_snapshot_format::{SavedCallAttributes, SavedFlowExecution};
use super::recording_state::SavedCallRecordingState;
use super::warm_transfer::SavedWarmTransfer;
use super::{CALLER_LEG, Call, CallState, CallbackRequest, QueueEntry};
use crate::commands::DiversionInfo;
use crate::router_state::queue_snapshot_format::{
    SavedSkillLevel, restore_requirements, save_requirements,
};
use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};
use crate::state_machine_output::CallPart;
use call_state_snapshot::{SavedCallState, restore_state, save_state};
use leg_snapshot_format::SavedCallLeg;

stored! {
    Call as SavedCall {
        id: fixed64 = 2,
        gateway: uint32 = 3,
        number: string = 4,
        caller: string = 5,
        caller_name: string = 6,
        trace: optional string = 7,
        arrived_at: uint64 = 8 as time,
        offer_count: uint32 = 9,
        legs_created: uint32 = 10,
        legs: repeated message<SavedCallLeg> = 11,
        queue_entry: optional message<SavedQueueEntry> = 24,
        parts: repeated message<SavedCallPart> = 26,
        hops: uint32 = 27,
        waited_ms: uint64 = 29,
        called_back: bool = 32,
        orphaned_since: optional uint64 = 34 as time,
        placed_by: optional string = 36, // Since cluster version 8.
        is_test_call: bool = 270, // Since cluster version 15.
        calling_agent: optional uint32 = 37, // Since cluster version 8.
        caller_e164: optional string = 39, // Since cluster version 8.
        closed_by: optional string = 40, // Since cluster version 8.
        region: optional string = 41, // Since cluster version 10.
        execution: optional message<SavedFlowExecution> = 43, // Since cluster version 11.
        attributes: optional message<SavedCallAttributes> = 44, // Since cluster version 11.
        recording: optional message<SavedCallRecordingState> = 100, // Since cluster version 14.
        static_contact_agent: optional uint32 = 50, // Since cluster version 14.
        timeline: optional message<SavedCallTimeline> = 51, // Since cluster version 14.
        desk_details: optional message<SavedDeskDetails> = 52, // Since cluster version 14.
        campaign: optional message<SavedAttempt> = 200, // Since cluster version 14.
        warm_transfer: optional message<SavedWarmTransfer> = 470, // Since cluster version 15.
        is_forwarded_to_mobile: bool = 471, // Since cluster version 15.
        may_be_standalone: bool = 931, // Since cluster version 16.
        adopted_at: optional uint64 = 960 as time, // Since cluster version 16.
    }
    save(row) {
        slot: uint32 = 1 => 0, // This is a placeholder, which `save_call` replaces with the call's table index.
        state: oneof(SavedCallState) in "12, 13, 14, 15, 17, 18, 19, 20, 21, 22, 23, 42, 201, 501" =>
            Some(save_state(&row.state)),
        caller_leg: uint32 = 25 => row.caller_leg,
        history: repeated string = 28 => row.history.to_vec(),
        announcement_number: uint32 = 30 => row.announcement.number,
        announcement_parts: repeated string = 31 => row.announcement.parts.clone(),
        previous_owners: uint32 = 33 => row.owner_epoch.saturating_sub(1),
        diverted: int32 = 35 => row.diverted.into(),
        // Since cluster version 8.
        done: bool = 38 => matches!(row.state, CallState::FinalPrompt { done: true, .. }),
        // Since cluster version 11.
        announcement_reports_end: bool = 45 => row.announcement.tell,
        announcement_language: string = 46 => row.announcement.language.clone(),
    }
    restore(saved) {
        state: restore_state(saved.state.take().ok_or(Corrupt("invalid call state"))?, &saved)?,
        caller_leg: saved.caller_leg.max(CALLER_LEG),
        history: saved.history.into_boxed_slice(),
        announcement: Announcement {
            number: saved.announcement_number,
            parts: saved.announcement_parts,
            tell: saved.announcement_reports_end,
            language: saved.announcement_language,
        },
        owner_epoch: saved.previous_owners.saturating_add(1),
        diverted: DiversionInfo::try_from(saved.diverted).unwrap_or_default(),
        timer: None, // The call's timer is not stored in the snapshot. It is set when the indexes are rebuilt after a restore.
    }
}

pub(crate) fn save_call(slot: u32, row: &Call, skills: &Skills) -> SavedCall {
    let mut saved = SavedCall { slot, ..row.save() };
    if let (Some(saved), Some(entry)) = (&mut saved.queue_entry, &row.queue_entry) {
        saved.requirements = save_requirements(entry.requirements, skills);
    }
    let other = row.warm_transfer.as_ref().and_then(|it| it.other_entry.as_ref());
    let saved_other = saved.warm_transfer.as_mut().and_then(|it| it.other_entry.as_mut());
    if let (Some(saved), Some(entry)) = (saved_other, other) {
        saved.requirements = save_requirements(entry.requirements, skills);
    }
    saved
}

pub(crate) fn restore_call(saved: SavedCall, skills: &mut Skills) -> Result<(u32, Call)> {
    let levels = saved.queue_entry.as_ref().map_or(&[][..], |entry| &entry.requirements);
    let requirements = restore_requirements(levels, skills)?;
    let other = saved.warm_transfer.as_ref().and_then(|it| it.other_entry.as_ref());
    let other = other.map(|entry| restore_requirements(&entry.requirements, skills)).transpose()?;

    let (slot, mut call) = (saved.slot, Call::restore(saved)?);
    if let Some(entry) = &mut call.queue_entry {
        entry.requirements = requirements;
    }
    if let Some(entry) = call.warm_transfer.as_mut().and_then(|it| it.other_entry.as_mut()) {
        entry.requirements = other.unwrap_or_default();
    }
    Ok((slot, call))
}

stored! {
    QueueEntry as SavedQueueEntry {
        boost_ms: uint64 = 7,
        step: uint32 = 12,
        step_at: optional uint64 = 13 as time,
        tier_at: optional uint64 = 14 as time,
        wait_until: optional uint64 = 16 as time,
        callback: optional message<SavedCallback> = 17,
        earlier_callback: optional message<SavedCallback> = 18,
        excluded_until: optional uint64 = 19 as time, // Since cluster version 8.
    }
    save(row) {
        queue: uint32 = 1 => row.queue.save(),
        extra_queues: repeated uint32 = 2 => row.extra_queues.save(),
        joined_at: uint64 = 6 as time => row.joined_at.save(),
        preferred_agent: optional message<SavedPreferredAgent> = 10 => row.preferred_agent.save(),
        excluded_agent: optional uint32 = 11 => row.excluded_agent.save(),
        priority: uint32 = 3 => row.sort_key.priority.into(),
        effective_join_ms: sint64 = 4 as time => row.sort_key.effective_join_ms,
        sequence: uint64 = 5 => row.sort_key.sequence,
        requirements: repeated message<SavedSkillLevel> = 8 => Vec::new(), // This is a placeholder, which `save_call` replaces with the required skills.
        tier: uint32 = 9 => row.tier.into(),
        announce_at: repeated uint64 = 15 as time =>
            row.announce_at.iter().map(|at| at.unwrap_or(0)).collect(),
    }
    restore(saved) {
        item: WorkItem {
            queue: SnapshotValue::restore(saved.queue)?,
            extra_queues: SnapshotValue::restore(saved.extra_queues)?,
            sort_key: QueueSortKey {
                priority: saved.priority.min(9) as u8,
                effective_join_ms: saved.effective_join_ms,
                sequence: saved.sequence,
            },
            joined_at: saved.joined_at,
            requirements: RequirementsId::default(), // `restore_call` replaces this placeholder.
            tier: saved.tier.clamp(1, 9) as u8,
            preferred_agent: SnapshotValue::restore(saved.preferred_agent)?,
            excluded_agent: SnapshotValue::restore(saved.excluded_agent)?,
        },
        announce_at: saved.announce_at.into_iter().map(|at| (at > 0).then_some(at)).collect(),
    }
}

stored! {
    PreferredAgent as SavedPreferredAgent {
        agent: uint32 = 1,
        until: optional uint64 = 2 as time,
        preference: uint32 = 3,
    }
}

stored_enum!(AgentPreference { Sticky, Direct, Pull } else "invalid agent preference of a call");

stored! {
    CallbackRequest as SavedCallback {
        number: string = 1,
        attempts: uint32 = 2,
        deferred_until: optional uint64 = 3 as time,
        expires: uint64 = 4 as time,
        scheduled_for: optional uint64 = 5 as time,
    }
}

stored! {
    CallPart as SavedCallPart {
        agent: string = 1,
        queue: string = 2,
        from_ms: uint64 = 3 as time,
        until_ms: uint64 = 4 as time,
        hold_ms: uint64 = 5,
        ring_ms: uint64 = 6,
        team: string = 7, // Since cluster version 10.
    }
}
