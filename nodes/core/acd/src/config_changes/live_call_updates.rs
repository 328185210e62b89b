//! Applies a configuration change to calls in progress. Changed wait limits and overflow times are
//! measured from when each call joined its queue. Waiting calls change position only in queues that
//! have `reorder` enabled.

use std::collections::{BTreeMap, BTreeSet};

use cluster_version::Feature;
use router::QueueSortKey;

use super::ConfigChange;
use crate::call_store::{Call, DesiredLegState};
use crate::caller_id_lookup::CallerIdIndex;
use crate::config_document::{self, Announcement, AnswerMode, Centre, Queue, key_of};
use crate::context::Context;
use crate::router_state::QueuePolicy;
use crate::slab_table::{CallKey, QueueKey};
use crate::{Timestamp, call_legs, call_timers, queues, waiting_calls};

/// The parts of the previous configuration that are needed to update live calls.
pub(super) struct PreviousConfig {
    /// The previous policies of the affected queues.
    pub(super) queues: BTreeMap<QueueKey, QueuePolicy>,
    centre: Centre,
    /// The affected queued calls, each with its previously configured priority and boost.
    calls: Vec<(CallKey, (u8, u64))>,
    /// The agents whose call forwarding rules change.
    pub(super) forwarding_changed: BTreeSet<String>,
}

pub(super) fn capture_previous_config(cx: &Context, change: &ConfigChange) -> PreviousConfig {
    let named = change.upserts.values().filter_map(|document| config_document::queue(document));
    let named = named.filter_map(|queue| cx.router.queues().find(&queue.name));
    let keys: BTreeSet<QueueKey> = if change.is_full_update {
        cx.router.queues().keys().into_iter().collect()
    } else {
        named.collect()
    };

    // A changed DID or caller can change the priority of calls in any queue.
    let old_and_new =
        || change.replaced.iter().chain(change.upserts.values()).map(|document| &**document);
    let numbers: BTreeSet<&str> = old_and_new()
        .filter_map(config_document::number)
        .map(|number| number.name.as_str())
        .collect();
    let mut callers = CallerIdIndex::default();
    old_and_new().filter_map(config_document::caller).for_each(|caller| callers.add(caller));

    let is_affected = |call: &Call| {
        let Some(entry) = call.active_queue_entry() else { return false };
        change.is_full_update
            || keys.contains(&entry.queue)
            || numbers.contains(&*call.number)
            || callers.lookup(call, cx.cluster_version).is_some()
    };

    // Most changes concern only agents, and must not scan all calls.
    let is_unaffected = keys.is_empty() && numbers.is_empty() && callers.is_empty();
    let calls = cx
        .calls
        .iter()
        .take(if is_unaffected { 0 } else { usize::MAX })
        .filter(|(_, call)| is_affected(call));

    PreviousConfig {
        calls: calls.map(|(key, _)| (key, queues::priority_and_boost(cx, key))).collect(),
        queues: keys.into_iter().map(|key| (key, (*cx.router[key].policy).clone())).collect(),
        centre: cx.centre.clone(),
        forwarding_changed: old_and_new()
            .filter_map(config_document::forwarding)
            .map(|forwarding| forwarding.agent.clone())
            .collect(),
    }
}

pub(super) fn reconcile_calls(cx: &mut Context, previous: &PreviousConfig) {
    for &(key, priority_and_boost) in &previous.calls {
        reconcile_call(cx, key, priority_and_boost, previous);
    }
}

/// Applies the changed settings of its queue to a queued call. `before` is the priority and the boost
/// that the previous configuration gave the call.
fn reconcile_call(cx: &mut Context, key: CallKey, before: (u8, u64), previous: &PreviousConfig) {
    let Some(entry) = cx.calls.get(key).and_then(Call::active_queue_entry) else { return };
    let mut entry = entry.clone();
    let fresh = queues::new_queue_entry(cx, key, entry.queue, entry.joined_at);
    entry.tier_at = fresh.tier_at;

    // A queue that is missing from `previous.queues` has not changed.
    let new = &*cx.router[entry.queue].policy;
    let old = previous.queues.get(&entry.queue).unwrap_or(new);
    if old.document.wait_seconds_max != new.document.wait_seconds_max {
        entry.wait_until = fresh.wait_until;
    }
    if old.document.overflow != new.document.overflow {
        let next = new.document.overflow.get(usize::from(entry.step));
        entry.step_at = next.map(|step| entry.joined_at + u64::from(step.after_seconds) * 1000);
    }
    if old.document.announcements != new.document.announcements && entry.callback.is_none() {
        let next = |announcement| next_announcement_at(announcement, entry.joined_at, cx.now);
        entry.announce_at = new.document.announcements.iter().map(next).collect();
    }

    // An overflow step may have relaxed the call's skills, which must stay relaxed.
    if old.skills != new.skills && entry.step == 0 {
        entry.requirements = fresh.requirements;
    }

    // Recompute the call's priority only if the queue's `reorder` option was just enabled or the
    // configured priority has changed. Doing so on every change would undo a priority set by a
    // supervisor or an overflow rule.
    if new.document.reorder
        && (!old.document.reorder || before != queues::priority_and_boost(cx, key))
    {
        entry.sort_key = QueueSortKey { sequence: entry.sort_key.sequence, ..fresh.sort_key };
        entry.boost_ms = fresh.boost_ms;
    }

    let has_new_audio =
        old.document.music != new.document.music || old.document.answer != new.document.answer;
    waiting_calls::update_queue_entry(cx, key, |stored| *stored = entry);
    if has_new_audio {
        queues::update_caller_audio(cx, key);
    }
    call_timers::set_call_timer(cx, key);
}

/// Returns the first time after `now` at which an announcement is due for a call that joined at
/// `joined`.
fn next_announcement_at(
    announcement: &Announcement,
    joined: Timestamp,
    now: Timestamp,
) -> Option<Timestamp> {
    let first = joined + u64::from(announcement.after_seconds) * 1000;
    let every = u64::from(announcement.every_seconds) * 1000;
    match every {
        _ if first > now => Some(first),
        0 => None,
        every => Some(first + (now - first) / every * every + every),
    }
}

/// Sends changed music, caller ID and media timeout settings to the gateways for the legs that use them.
/// Callers who are waiting in a queue get their new music in `reconcile_call` instead.
pub(super) fn reconcile_legs(cx: &mut Context, previous: &PreviousConfig) {
    let old = &previous.centre;
    let dials_same = cx.centre.outside == old.outside && cx.centre.number == old.number;
    let timeout_same = cx.centre.media_timeout_seconds == old.media_timeout_seconds;
    let audio_settings =
        |document: &Queue| (document.music.clone(), document.answer() == AnswerMode::EarlyMusic);
    let music = |queue: QueueKey| {
        cx.router.queues().get(queue).map(|queue| audio_settings(&queue.policy.document))
    };
    let other_music: BTreeSet<QueueKey> = previous
        .queues
        .iter()
        .filter(|(key, old)| Some(audio_settings(&old.document)) != music(**key))
        .map(|(key, _)| *key)
        .collect();
    if dials_same && timeout_same && other_music.is_empty() {
        return;
    }

    for key in cx.calls.keys() {
        let call = &cx.calls[key];
        let queue = call
            .queue_entry()
            .map(|entry| entry.queue)
            .filter(|_| call.active_queue_entry().is_none());
        let music_same = queue.is_none_or(|queue| !other_music.contains(&queue));

        let legs = call.legs().iter().filter(|leg| match &leg.desired {
            desired if desired.is_music() => !music_same,
            DesiredLegState::Alert => {
                !music_same && Feature::EarlyMedia.is_enabled(cx.cluster_version)
            }
            DesiredLegState::Dial { .. } => !dials_same,
            DesiredLegState::Hear(_) => {
                !timeout_same && call.conversation().is_some_and(|it| it.leg == leg.number())
            }
            _ => false,
        });

        // Setting a leg's state again sends its order with the new settings.
        for (leg, desired) in
            legs.map(|leg| (leg.number(), leg.desired.clone())).collect::<Vec<_>>()
        {
            call_legs::set_leg_state(cx, key, leg, desired);
        }
    }
}

/// Returns the names of those configuration documents in `keys` that are of the given kind, such as
/// `Queue`.
pub(super) fn names_of_kind<'a>(
    keys: impl Iterator<Item = &'a super::DocumentId>,
    kind: &str,
) -> Vec<&'a str> {
    let kind_index = key_of(kind, "").map(|(kind_index, _)| kind_index);
    keys.filter(|(known, _)| Some(*known) == kind_index).map(|(_, name)| name.as_str()).collect()
}
