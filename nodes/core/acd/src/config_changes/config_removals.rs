//! Removes the agents and queues that were deleted from the configuration, and stops routing calls to
//! deactivated agents. Their waiting and ringing calls are handled at once, and their connected calls
//! are allowed to finish.

use std::collections::BTreeSet;

use cluster_version::Feature;

use super::ConfigChange;
use super::live_call_updates::names_of_kind;
use crate::call_store::{CallState, ReleaseReason};
use crate::context::Context;
use crate::parts::{self, Parts};
use crate::slab_table::{AgentKey, QueueKey};
use crate::{agents, calls, queues, statistics, waiting_calls};

pub(super) fn deactivate_agent(cx: &mut Context<Parts>, name: &str) {
    let Ok(key) = cx.agent_key(name) else { return };
    agents::deactivate_agent(cx, key);
    calls::stop_ringing_mobile(cx, key);
    clear_agent_references(cx, key);
}

pub(super) fn remove_agent(cx: &mut Context<Parts>, key: AgentKey) {
    statistics::flush_team_statistics(cx, key);
    if Feature::UserAccounts.is_enabled(cx.cluster_version) {
        calls::stop_ringing_mobile(cx, key);
    }

    let reserved = cx.router[key].reserved_item();
    let id = reserved.map_or(0, |call| cx.calls[call].id());
    if let Some(call) = reserved {
        parts::stop_ringing_agent(cx, call, key, ReleaseReason::Withdrawn);
    }

    clear_agent_references(cx, key);
    cx.router.retire_agent(key);

    // An agent who is on a call is deleted when it ends.
    if cx.router[key].assigned().iter().all(|assigned| Some(assigned.item) == reserved) {
        agents::delete_agent(cx, key, id);
    } else if let Some(call) = reserved {
        agents::unassign_call(cx, key, call, "configured");
    }
}

/// Clears every reference that calls have to a removed or deactivated agent. Scans all calls.
fn clear_agent_references(cx: &mut Context, agent: AgentKey) {
    for key in cx.calls.keys() {
        let call = &mut cx.calls[key];
        if let CallState::Transferring(transfer) = &mut call.state
            && transfer.return_to == Some(agent)
        {
            transfer.return_to = None;
        }
        let Some(entry) = call.queue_entry() else { continue };
        let is_preferred = entry.preferred_agent.is_some_and(|preferred| preferred.agent == agent);
        if entry.excluded_agent == Some(agent) && call.waiting_agent() != Some(agent) {
            waiting_calls::update_queue_entry(cx, key, |entry| entry.excluded_agent = None);
        }
        if is_preferred {
            queues::clear_preferred_agent(cx, key);
        }
    }
}

/// Removes the queues that were deleted from the configuration.
pub(super) fn remove_queues(cx: &mut Context<Parts>, change: &ConfigChange) {
    let keys: BTreeSet<QueueKey> = match change.is_full_update {
        true => cx.router.queues().keys().into_iter().collect(),
        false => names_of_kind(change.removals.iter(), "Queue")
            .into_iter()
            .filter_map(|name| cx.router.queues().find(name))
            .collect(),
    };
    for key in keys {
        if cx.document("Queue", cx.router[key].name()).is_none() {
            remove_queue(cx, key);
        }
    }
}

fn remove_queue(cx: &mut Context<Parts>, key: QueueKey) {
    cx.router[key].removed = true;
    cx.router[key].policy.opening_hours = None;
    cx.router[key].closed_until = 0;
    queues::update_open_state(cx, key);

    // A call that has this queue only as an extra one keeps waiting in its own.
    for (_, call) in cx.router[key].items_in_order() {
        let primary = cx.calls[call].queue_entry().is_some_and(|entry| entry.queue == key);
        if primary {
            calls::refuse_queued_call(cx, call, ReleaseReason::QueueRemoved);
        } else {
            if matches!(
                cx.calls[call].state,
                CallState::Offered(_)
                    | CallState::CallingBack { .. }
                    | CallState::ExternalRouting { .. }
            ) {
                waiting_calls::withdraw_all(cx, call, "queue removed");
                waiting_calls::requeue(cx, call);
            }
            waiting_calls::update_queue_entry(cx, call, |entry| {
                entry.extra_queues.retain(|queue| *queue != key)
            });
        }
    }

    // Also remove the deleted queue from calls that list it as an extra queue but are not
    // waiting in it right now, so that they cannot enter it later.
    for call in cx.calls.keys() {
        cx.calls.remove_extra_queue(call, key);
    }

    // Refusing the last call may already have dropped the queue.
    if cx.router.queues().get(key).is_some() {
        waiting_calls::drop_queue_when_done(cx, key);
    }
}
