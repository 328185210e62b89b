//! The snapshot format of queues, DIDs, skill requirements and statistics.

use std::collections::BTreeSet;

use core_types::v1::WaitAccuracy;
use core_types::{Fields as _, Value};
use router::{QueueStatus, RequirementsId, Skills};

use super::voice_queue::QueueTotals;
use super::{Queue, QueuePolicy, VoiceQueue, routing_channel};
use crate::call_statistics::{Counts, Histogram};
use crate::config_document;
use crate::phone_numbers::PhoneNumberState;
use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};
use crate::wait_calibration::{SavedLoadFactor, SavedMultipliers};

stored! {
    VoiceQueue as SavedQueue {
        removed: bool = 12,
        counts: optional message<SavedCallCounts> = 18,
        handled: uint64 = 20,
        handle_ms: uint64 = 21,
        today: optional message<SavedCallCounts> = 30, // The queue's daily statistics (`today`) exist since cluster version 12.
        closed_until: uint64 = 31 as time, // The end time of a manual closure (`closed_until`) exists since cluster version 13.
        wait_calibration: repeated message<SavedMultipliers> = 34, // Since cluster version 15.
        wait_accuracy: optional message<WaitAccuracy> = 35, // Since cluster version 15.
        load_factor: optional message<SavedLoadFactor> = 36, // Since cluster version 15.
    }
    save(row) {
        // `save_queue` replaces these four placeholders with the router's values.
        slot: uint32 = 1 => 0,
        name: string = 2 => String::new(),
        cursor: optional uint32 = 19 => None,
        pools: repeated message<SavedAgentPool> = 22 => Vec::new(),
        timer: optional uint64 = 23 as time => row.timer,
        offered: uint64 = 13 => row.totals.offered,
        answered: uint64 = 14 => row.totals.answered,
        abandoned: uint64 = 15 => row.totals.abandoned,
        wait_ms: uint64 = 16 => row.totals.wait_ms,
        talk_ms: uint64 = 17 => row.totals.talk_ms,
        // The following fields save a copy of some queue settings. A deleted queue needs them to
        // finish its remaining calls, because it is no longer in the tenant's configuration.
        strategy: uint32 = 3 => 1,
        answer: uint32 = 4 => row.policy.document.answer.cast_unsigned(),
        ring_seconds: uint32 = 5 => row.policy.document.ring_seconds,
        wrap_up_seconds: uint32 = 6 => row.policy.document.wrap_up_seconds,
        waiting_max: uint32 = 7 => row.policy.document.waiting_max,
        wait_seconds_max: uint32 = 8 => row.policy.document.wait_seconds_max,
        busy_delay_seconds: uint32 = 9 => row.policy.document.busy_delay_seconds,
        unreachable_delay_seconds: uint32 = 10 => row.policy.document.unreachable_delay_seconds,
        music: string = 11 => row.policy.document.music.clone(),
        channel: int32 = 710 => row.policy.document.channel, // Since cluster version 15.
        // These are saved only for a deleted queue, so that other snapshots keep their bytes.
        after_talk: string = 32 =>
            if row.removed { row.policy.document.after_talk.clone() } else { String::new() },
        short_talk_seconds: uint32 = 33 =>
            if row.removed { row.policy.document.short_talk_seconds } else { 0 },
    }
    restore(saved) {
        // Start with the few queue settings that are saved with the queue itself. Unless the queue
        // was deleted, its full configuration replaces them later in the restore.
        policy: Box::new(QueuePolicy::new(&saved.fallback_document(), Vec::new(), None)),
        totals: QueueTotals {
            offered: saved.offered,
            answered: saved.answered,
            abandoned: saved.abandoned,
            wait_ms: saved.wait_ms,
            talk_ms: saved.talk_ms,
        },
        // The remaining fields get placeholder values here. Their real values are computed when the
        // indexes are rebuilt at the end of the restore.
        timer: None,
        talking: 0,
        callbacks: BTreeSet::new(),
        open: true,
    }
}

impl SavedQueue {
    /// Returns a queue configuration with the few settings that the snapshot stores with the queue
    /// itself. It is used for deleted queues and for snapshots of cluster version 1.
    pub(crate) fn fallback_document(&self) -> config_document::Queue {
        config_document::Queue {
            name: self.name.clone(),
            channel: self.channel,
            answer: self.answer.cast_signed(),
            ring_seconds: self.ring_seconds,
            wrap_up_seconds: self.wrap_up_seconds,
            waiting_max: self.waiting_max,
            wait_seconds_max: self.wait_seconds_max,
            busy_delay_seconds: self.busy_delay_seconds,
            unreachable_delay_seconds: self.unreachable_delay_seconds,
            music: self.music.clone(),
            after_talk: self.after_talk.clone(),
            short_talk_seconds: self.short_talk_seconds,
            ..Default::default()
        }
    }
}

pub(crate) fn save_queue(slot: u32, queue: &Queue, skills: &Skills) -> SavedQueue {
    let QueueStatus { cursor, pools } = queue.status();
    let pool = |(requirements, random_floor)| SavedAgentPool {
        requirements: save_requirements(requirements, skills),
        random_floor,
    };
    let pools = pools.into_iter().map(pool).collect();
    SavedQueue { slot, name: queue.name().save(), cursor, pools, ..VoiceQueue::save(queue) }
}

pub(crate) fn restore_queue(saved: &SavedQueue, skills: &mut Skills) -> Result<(u32, Queue)> {
    let pool = |pool: &SavedAgentPool| {
        Ok((restore_requirements(&pool.requirements, skills)?, pool.random_floor))
    };
    let pools = saved.pools.iter().map(pool).collect::<Result<_>>()?;
    let status = QueueStatus { cursor: saved.cursor, pools };

    let voice = VoiceQueue::restore(saved.clone())?;
    let config = voice.policy.routing_config();
    let channel = routing_channel(voice.policy.document.channel());
    Ok((saved.slot, Queue::restore(saved.name.as_str().into(), channel, config, &status, voice)))
}

stored! {
    PhoneNumberState as SavedPhoneNumber {
        name: string = 1,
        counts: optional message<SavedCallCounts> = 3,
        removed: bool = 4,
    }
    save(row) {
        /// The slot number, in the queue table, of the queue that this DID routes to. Only
        /// snapshots written at cluster version 1 use this field.
        queue: uint32 = 2 => 0,
    }
    restore(saved) {
        policy: config_document::Number { name: saved.name.clone(), ..Default::default() },
        cached_requirements: Vec::new(),
    }
}

message! {
    SavedAgentPool {
        requirements: repeated message<SavedSkillLevel> = 1,
        random_floor: uint64 = 2,
    }

    SavedSkillLevel {
        skill: uint32 = 1,
        level: uint32 = 2,
    }

    SavedCallCounts {
        /// The values of the numeric counters in `Counts`, ordered by protobuf field number. Zeros
        /// at the end of the list are omitted.
        sums: repeated uint64 = 1,
        waits: repeated uint32 = 2,
        handles: repeated uint32 = 3,
        state_ms: repeated uint64 = 4,
    }
}

/// Converts the ID of a set of required skills to the skills and levels in that set, for saving in
/// a snapshot. The ID itself cannot be saved, because it differs between replicas.
pub(crate) fn save_requirements(id: RequirementsId, skills: &Skills) -> Vec<SavedSkillLevel> {
    let save =
        |&(skill, level): &(u16, u8)| SavedSkillLevel { skill: skill.into(), level: level.into() };
    skills.levels(id).iter().map(save).collect()
}

/// Validates a set of required skills read from a snapshot, and returns the ID that this replica
/// assigns to the set.
pub(crate) fn restore_requirements(
    saved: &[SavedSkillLevel],
    skills: &mut Skills,
) -> Result<RequirementsId> {
    if saved.iter().any(|row| row.skill as usize >= skills.names().len() || row.level > 100) {
        return Err(Corrupt("invalid skill"));
    }
    let levels: Vec<_> = saved.iter().map(|row| (row.skill as u16, row.level as u8)).collect();
    Ok(skills.intern(&levels))
}

impl SnapshotValue<Option<SavedCallCounts>> for Counts {
    fn save(&self) -> Option<SavedCallCounts> {
        if self.is_empty() {
            return None;
        }
        let sums = (0..self.fields().len()).filter_map(|at| match self.get(at) {
            Value::Number(sum) => Some(sum),
            _ => None,
        });
        let mut sums: Vec<u64> = sums.collect();
        while sums.last() == Some(&0) {
            sums.pop();
        }
        let buckets =
            |of: &Option<Histogram>| of.as_ref().map(|of| of.buckets.clone()).unwrap_or_default();
        let (waits, handles) = (buckets(&self.waits), buckets(&self.handles));
        Some(SavedCallCounts { sums, waits, handles, state_ms: self.state_ms.clone() })
    }

    fn restore(saved: Option<SavedCallCounts>) -> Result<Self> {
        let Some(saved) = saved else { return Ok(Counts::default()) };
        let buckets = |buckets: Vec<u32>| (!buckets.is_empty()).then_some(Histogram { buckets });
        let (waits, handles) = (buckets(saved.waits), buckets(saved.handles));
        let mut counts = Counts { waits, handles, state_ms: saved.state_ms, ..Counts::default() };
        let mut sums = saved.sums.into_iter();
        for at in 0..counts.fields().len() {
            if let Value::Number(_) = counts.get(at) {
                counts.set(at, Value::Number(sums.next().unwrap_or(0)));
            }
        }
        Ok(counts)
    }
}
