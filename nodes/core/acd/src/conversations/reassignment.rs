//! Finds conversations a new place when their agent or their queue goes away.

use core_types::v1::ConversationState;
use router::{AgentPresence, NextPresence};

use super::contact_history::Ending;
use super::message_updates::inbox_route;
use super::queueing::{self, Restriction};
use super::transitions::{self, Cause};
use crate::context::Context;
use crate::conversation_store::{OPEN_STATES, RoutingState, keys_of};
use crate::router_state::channel_of;
use crate::slab_table::{AgentKey, ConversationKey, QueueKey};

/// Takes conversations from the agents who have logged out, and offers from those who can no longer
/// accept them.
pub(crate) fn review_agents(cx: &mut Context) {
    while let Some(key) = cx.conversations.agents_to_review.pop() {
        let Some(agent) = cx.router.agents().get(key) else { continue };
        if agent.is_logged_out() {
            release_agent(cx, key);
            continue;
        }

        let takes_offers = *agent.next_presence() == NextPresence::Ready
            && !matches!(agent.presence(), AgentPresence::NotReady { .. });
        let is_withdrawn = |offer: &ConversationKey| {
            let item = &cx.conversations[*offer].item;
            !takes_offers
                || item.preferred_agent.is_none()
                    && item
                        .extra_queues
                        .iter()
                        .chain([&item.queue])
                        .all(|it| agent.membership(*it).is_none())
        };
        let mut offers =
            keys_of(cx.conversations.of_agent(agent.name(), ConversationState::Offered));
        offers.retain(is_withdrawn);
        offers.into_iter().for_each(|offer| queueing::withdraw_offer(cx, offer));
    }
}

/// Requeues the conversations of an agent who has logged out or is being deleted, and ends their
/// wrap-ups. Afterwards, no conversation has the agent's key.
pub(crate) fn release_agent(cx: &mut Context, agent: AgentKey) {
    let name = cx.router[agent].name().clone();
    let cause = Cause::automatic("agent-left");

    // Those that wait for the customer only have the agent's name, and can be many.
    let states = OPEN_STATES.into_iter().filter(|it| *it != ConversationState::WaitingForCustomer);
    let keys: Vec<_> =
        states.flat_map(|it| keys_of(cx.conversations.of_agent(&name, it))).collect();
    for key in keys {
        match cx.conversations[key].state {
            RoutingState::Queued { .. } => queueing::restrict(cx, key, Restriction::None),
            RoutingState::Offered { .. } => queueing::withdraw_offer(cx, key),
            RoutingState::Active { .. } => {
                queueing::return_to_queue(cx, key, Ending::AgentLeft, Restriction::None, cause);
            }
            RoutingState::WrapUp { .. } => transitions::finish(cx, key, cause),
            RoutingState::WaitingForCustomer { .. } => {}
        }
    }
}

/// Moves the conversations of a queue that is being removed to the current queues of their inboxes.
/// A conversation whose inbox has no other queue of its channel is closed.
pub(crate) fn evacuate_queue(cx: &mut Context, queue: QueueKey) {
    leave_extra_queue(cx, queue);
    let lists = OPEN_STATES.map(|state| keys_of(cx.conversations.of_queue(queue, state)));
    let cause = Cause::automatic("queue-deleted");

    for key in lists.into_iter().flatten() {
        let row = &cx.conversations[key];
        let successor = inbox_route(cx, &row.inbox)
            .map(|(_, successor)| successor)
            .filter(|it| *it != queue && channel_of(&cx.router[*it]) == row.channel);
        match successor {
            None => transitions::finish(cx, key, cause),
            Some(successor) if row.state.is_in_queue() => {
                queueing::transfer_to_queue(cx, key, successor, Restriction::None, cause);
            }
            Some(successor) => {
                let state = row.state.public();
                cx.conversations.update(key, |row| row.item.queue = successor);
                transitions::write_event(cx, key, state, cause, None);
            }
        }
    }
}

/// Takes a queue from the conversations that wait in it only through an `add-queue` rule.
fn leave_extra_queue(cx: &mut Context, queue: QueueKey) {
    let guests = cx.conversations.iter().filter(|(_, row)| row.item.extra_queues.contains(&queue));
    for key in guests.map(|(key, _)| key).collect::<Vec<_>>() {
        cx.conversations.update(key, |row| row.item.extra_queues.retain(|it| *it != queue));
        transitions::restore_position(cx, key);
    }
}
