//! Handles the deadlines of conversations, and sets their timers again after a restore.

use core_types::v1::ConversationState;
use router::{MissedOffer, MissedOfferReason};

use super::contact_history::Ending;
use super::queueing::{self, Restriction};
use super::transitions::{self, Cause};
use super::{flows, has_turns, queue_rules};
use crate::context::Context;
use crate::conversation_store::{RoutingState, keys_of};
use crate::router_state::occupying_channel;
use crate::slab_table::{AgentKey, ConversationKey};
use crate::timer_queue::TenantTimer;

/// Handles a conversation's timer.
pub(crate) fn expire_conversation(cx: &mut Context, key: ConversationKey) {
    let now = cx.now;
    cx.conversations.update(key, |row| {
        row.timer = None;
        row.overdue_at = row.overdue_at.filter(|at| *at > now);
    });

    let state = cx.conversations[key].state;
    if state.until().is_none_or(|until| until > now) {
        open_due_tier(cx, key);
        queue_rules::run_overflow_step(cx, key);
        return transitions::set_timer(cx, key);
    }

    match state {
        _ if cx.conversations[key].current_flow().is_some() => flows::expire(cx, key),
        RoutingState::Queued { .. } => queueing::restrict(cx, key, Restriction::None),
        RoutingState::Offered { agent, .. } => {
            queueing::miss_offer(cx, key, agent, MissedOfferReason::NoAnswer, "");
        }
        RoutingState::Active { agent, .. } if cx.conversations[key].unanswered_since.is_some() => {
            expire_unanswered(cx, key, agent);
        }
        RoutingState::Active { .. } => {
            transitions::wait_for_customer(cx, key, Cause::automatic("customer-idle"));
        }
        RoutingState::WaitingForCustomer { .. }
            if has_turns(cx) && cx.conversations[key].is_owed() =>
        {
            transitions::begin_follow_up(cx, key);
            queueing::return_to_its_agent(cx, key, Cause::automatic("follow-up"));
        }
        RoutingState::WaitingForCustomer { .. } => {
            transitions::finish(cx, key, Cause::automatic("auto-closed"));
        }
        RoutingState::WrapUp { .. } => {
            transitions::finish(cx, key, Cause::automatic("wrap-up-over"))
        }
    }
}

/// Takes a conversation from an agent who has not answered the customer, unless a call has kept them
/// from it. The agent is paused, because their browser may be gone.
fn expire_unanswered(cx: &mut Context, key: ConversationKey, agent: AgentKey) {
    let row = &cx.conversations[key];
    let (item, queue) = (row.item_key(key), row.item.queue);
    let status = cx.router[agent].status();
    let is_on_call = !status.assigned.is_empty() || cx.router[agent].is_in_wrap_up();
    let free_since = if is_on_call { cx.now } else { status.last_item_end };
    let idle_at = cx.router[queue].policy.agent_idle_ms().map(|ms| free_since + ms);
    if idle_at.is_none_or(|at| at > cx.now) {
        return transitions::change_deadline(cx, key, RoutingState::Active { agent, idle_at });
    }

    let missed = MissedOffer { item, queue, is_group: false, reason: MissedOfferReason::NoAnswer };
    cx.router.miss_offer(agent, missed, "rona".into(), cx.now);
    transitions::record_agent_changes(cx, agent, "rona");
    let cause = Cause::automatic("agent-idle");
    queueing::return_to_queue(cx, key, Ending::AgentLeft, Restriction::Exclude(agent), cause);
}

fn open_due_tier(cx: &mut Context, key: ConversationKey) {
    let row = &cx.conversations[key];
    let tier = queueing::due_tier(cx, row);
    if tier != row.item.tier && matches!(row.state, RoutingState::Queued { .. }) {
        cx.conversations.update(key, |row| row.item.tier = tier);
        transitions::restore_position(cx, key);
    }
}

/// Postpones the timeouts of all offers by `ms`, in which the shard had no leader and no agent could
/// accept.
pub(crate) fn extend_offer_timeouts(cx: &mut Context, ms: u64) {
    let offers =
        cx.conversations.lists().filter(|(_, state, _)| *state == ConversationState::Offered);
    let keys: Vec<_> = offers.flat_map(|(.., list)| keys_of(Some(list))).collect();
    for key in keys {
        if let RoutingState::Offered { agent, since, until } = cx.conversations[key].state {
            let until = until.saturating_add(ms);
            transitions::change_deadline(cx, key, RoutingState::Offered { agent, since, until });
        }
    }
}

/// Gives the router and the timer queue the conversations of a snapshot.
pub(crate) fn rebuild_conversations(cx: &mut Context) {
    for key in cx.conversations.keys() {
        transitions::restore_position(cx, key);
        let row = &cx.conversations[key];
        if let Some((agent, stage)) = row.state.assignment() {
            cx.router.restore_conversation(agent, row.item_key(key), stage);
            let channel = occupying_channel(&cx.router[agent]);
            cx.router[agent].occupying_channel = channel;
        }

        // The saved time is used, because the queue's tiers may have changed since it was set.
        if let Some(at) = cx.conversations[key].timer {
            cx.timers.set(at, TenantTimer::Conversation(key));
        }
    }
    if let Some(at) = cx.conversations.unrouted_until {
        cx.timers.set(at, TenantTimer::UnknownInbox);
    }
}
