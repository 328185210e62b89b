//! Removes the agents and queues that were deleted from the configuration, and stops routing calls to
//! deactivated agents. Their waiting and ringing calls are handled at once, and their connected calls
//! are allowed to finish.

use std::collections::BTreeSet;

use cluster_version::Feature;

use super::ConfigChange;
use super::agent_config::update_text_channels;
use super::live_call_updates::names_of_kind;
use crate::call_store::{CallState, ReleaseReason};
use crate::config_document::{self, Document};
use crate::context::Context;
use crate::parts::{self, Parts};
use crate::router_state::{is_text_queue, routing_channel};
use crate::slab_table::{AgentKey, QueueKey};
use crate::{agents, calls, conversations, queues, statistics, waiting_calls};

pub(super) fn deactivate_agent(cx: &mut Context<Parts>, name: &str) {
    let Ok(key) = cx.agent_key(name) else { return };
    agents::deactivate_agent(cx, key);
    calls::stop_ringing_mobile(cx, key);
    clear_agent_references(cx, key);
}

/// Removes the SIP registrations of the agents whose credentials a change has ended.
pub(super) fn unregister_ended_phones(cx: &mut Context<Parts>, change: &ConfigChange) {
    for old in &change.replaced {
        let new = config_document::key(old).and_then(|key| change.upserts.get(&key));
        if let (Document::Agent(old), Some(Document::Agent(new))) = (&**old, new.map(|it| &**it))
            && new.ended_credentials != old.ended_credentials
            && let Ok(key) = cx.agent_key(&new.name)
        {
            agents::unregister_phones(cx, key);
        }
    }
}

pub(super) fn remove_agent(cx: &mut Context<Parts>, key: AgentKey) {
    conversations::release_agent(cx, key);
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
    empty_queue(cx, key);

    // Refusing the last call may already have dropped the queue.
    if cx.router.queues().get(key).is_some() {
        waiting_calls::drop_queue_when_done(cx, key);
    }
}

/// Gives each of these queues the channel of its document. A channel cannot be edited, but a queue
/// can be deleted and created again before its old calls have ended or the shard has heard of it.
pub(super) fn replace_queue_channels(cx: &mut Context<Parts>, keys: &BTreeSet<QueueKey>) {
    for &key in keys {
        let channel = routing_channel(cx.router[key].policy.document.channel());
        if channel == cx.router[key].channel() {
            continue;
        }

        empty_queue(cx, key);
        statistics::write_final_queue_interval(cx, key);
        cx.figures.forget_today(cx.router[key].name());
        let queue = &mut *cx.router[key];
        (queue.totals, queue.today, queue.handled, queue.handle_ms) = Default::default();
        (queue.wait_calibration, queue.wait_accuracy) = Default::default();

        cx.router.set_queue_channel(key, channel);
        queues::update_open_state(cx, key);
        let members = cx.router[key].members().to_vec();
        members.into_iter().for_each(|agent| update_text_channels(cx, agent));
    }
}

/// Takes all calls or conversations out of a queue.
fn empty_queue(cx: &mut Context<Parts>, key: QueueKey) {
    if is_text_queue(&cx.router[key]) {
        return conversations::evacuate_queue(cx, key);
    }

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
}
