//! Applies `Queue` configuration documents: creates queues and updates their policies, opening
//! hours and sticky-agent window.

use std::collections::BTreeSet;

use router::QueueConfig;

use super::ConfigChange;
use super::live_call_updates::PreviousConfig;
use crate::context::Context;
use crate::router_state::{QueuePolicy, VoiceQueue, resolve_skills, routing_channel};
use crate::slab_table::QueueKey;
use crate::{config_document, conversations, queues};

fn queue_policy(cx: &Context, document: &config_document::Queue) -> QueuePolicy {
    let mut skills = resolve_skills(cx.router.skills(), &document.skills);
    skills.sort_unstable();
    let opening_hours = cx.schedules.opening_hours().get(&document.schedule).cloned();
    QueuePolicy::new(document, skills, opening_hours)
}

/// Replaces the settings of an existing queue.
pub(super) fn set_queue_policy(cx: &mut Context, key: QueueKey, document: &config_document::Queue) {
    let policy = queue_policy(cx, document);
    cx.router[key].set_config(policy.routing_config());
    *cx.router[key].policy = policy;
}

/// Creates and updates queues. Returns the queues whose configuration or opening-hours schedule
/// changed.
pub(super) fn update_queues(
    cx: &mut Context,
    change: &ConfigChange,
    changed_schedules: &BTreeSet<String>,
) -> BTreeSet<QueueKey> {
    let mut affected = BTreeSet::new();
    for document in change.upserted(config_document::queue) {
        let key = cx.router.queues().find(&document.name).unwrap_or_else(|| {
            let name = document.name.as_str().into();
            let channel = routing_channel(document.channel());
            cx.router.add_queue(name, channel, QueueConfig::default(), VoiceQueue::default())
        });
        cx.router[key].removed = false;
        set_queue_policy(cx, key, document);
        queues::update_open_state(cx, key);
        affected.insert(key);
    }

    if !changed_schedules.is_empty() {
        for key in cx.router.queues().keys() {
            let schedule = &cx.router[key].policy.document.schedule;
            if changed_schedules.contains(schedule)
                && !affected.contains(&key)
                && !cx.router[key].removed
            {
                cx.router[key].policy.opening_hours =
                    cx.schedules.opening_hours().get(schedule).cloned();
                queues::update_open_state(cx, key);
                affected.insert(key);
            }
        }
    }

    if change.affects_kind("Queue") {
        update_sticky_window(cx);
    }
    affected
}

/// Sets how long the tenant remembers which agent last talked to a caller: the longest
/// sticky-agent window of any queue.
pub(super) fn update_sticky_window(cx: &mut Context) {
    let named = cx.documents_of("Queue").filter_map(config_document::queue);
    let keys = named
        .filter(|queue| queue.sticky.is_some())
        .filter_map(|queue| cx.router.queues().find(&queue.name));
    let windows = keys.filter_map(|key| cx.router[key].policy.sticky_window_ms());
    cx.sticky_agents.window_ms = windows.max().unwrap_or(0);
}

/// Re-ranks the ready agents of the changed queues whose way of ranking them is new, and discards
/// the skill requirements that DIDs have cached for queues whose required skills are new.
pub(super) fn refresh_changed_queues(
    cx: &mut Context,
    queues: &BTreeSet<QueueKey>,
    previous: &PreviousConfig,
) {
    let ranking = |policy: &QueuePolicy| {
        (policy.ranking_strategy(), policy.window(), policy.document.idle_since)
    };

    let mut with_new_skills = BTreeSet::new();
    for key in queues {
        let Some(old) = previous.queues.get(key) else { continue };
        let new = &cx.router[*key].policy;
        if old.skills != new.skills {
            with_new_skills.insert(*key);
        }
        let admits_others = old.skills != new.skills || old.document.tiers != new.document.tiers;
        let has_new_rules = old.document.overflow != new.document.overflow;
        if old.skills != new.skills || ranking(old) != ranking(new) {
            cx.router.rerank_agents(*key, cx.now);
        }
        if admits_others || has_new_rules {
            conversations::reconcile_queue(cx, *key);
        }
    }

    if !with_new_skills.is_empty() {
        cx.numbers.clear_cached_requirements(&with_new_skills);
    }
}
