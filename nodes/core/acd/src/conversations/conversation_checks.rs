//! Verifies that the conversations, the router and the timers agree.

use super::transitions::item_state;
use crate::context::Context;
use crate::conversation_store::{OpenConversation, RoutingState};
use crate::invariants::ensure;
use crate::router_state::{channel_of, is_text_queue, occupying_channel};
use crate::slab_table::ConversationKey;

pub(crate) fn check_conversations(cx: &Context) -> Result<(), String> {
    let store = &cx.conversations;
    store.check_indexes()?;
    ensure!(store.agents_to_review.is_empty(), "an agent's conversations were not reviewed");
    ensure!(
        store.unrouted.is_empty() || store.unrouted_until.is_some(),
        "the updates of an unknown inbox have no deadline"
    );

    let (mut queued, mut assigned) = (0, 0);
    for (key, row) in store.iter() {
        let checked = check_conversation(cx, key, row);
        checked.map_err(|what| format!("conversation {}: {what}", row.id))?;
        // While it waits for one agent, it is listed only in its own queue.
        let extra_queues =
            if row.item.preferred_agent.is_some() { 0 } else { row.item.extra_queues.len() };
        queued += usize::from(row.state.is_in_queue()) + extra_queues;
        assigned += usize::from(row.state.assignment().is_some());
    }

    // Each conversation has been found in the router, so equal totals rule out any other item.
    let text_queues = cx.router.queues().iter().filter(|(_, queue)| is_text_queue(queue));
    let in_queues: usize = text_queues.map(|(_, queue)| queue.queued_count()).sum();
    ensure!(in_queues == queued, "the queues list {in_queues} conversations instead of {queued}");

    let mut with_agents = 0;
    for (_, agent) in cx.router.agents().iter() {
        with_agents += agent.conversations().len();
        let is_current = agent.occupying_channel == occupying_channel(agent);
        ensure!(is_current, "agent {}: their time counts for the wrong channel", agent.name());
    }
    ensure!(with_agents == assigned, "agents have {with_agents} conversations, not {assigned}");
    Ok(())
}

fn check_conversation(
    cx: &Context,
    key: ConversationKey,
    row: &OpenConversation,
) -> Result<(), String> {
    let item = row.item_key(key);
    for key in row.item.extra_queues.iter().chain([&row.item.queue]) {
        let queue = cx.router.queues().get(*key).filter(|it| !it.removed);
        ensure!(queue.is_some_and(|it| channel_of(it) == row.channel), "its queue is gone");
    }
    ensure!(row.since <= cx.now, "its state began in the future");
    ensure!(row.last_customer_message <= row.last_message, "its message numbers are wrong");

    let (queued, expected) = (cx.router.queued_item(item), item_state(row.state));
    let expected = expected.map(|state| (&row.item, state));
    ensure!(queued == expected, "the router has {queued:?} instead of {expected:?}");
    ensure!(row.state.is_in_queue() || row.overdue_at.is_none(), "it is overdue without waiting");

    let is_waiting = matches!(row.state, RoutingState::WaitingForCustomer { .. });
    ensure!(
        row.current_flow().is_none() || is_waiting && row.is_owed(),
        "its flow has outlived its state"
    );
    ensure!(
        row.current_flow().is_some() || !row.is_flow_due(),
        "it waits for a flow that has ended"
    );

    let deadline = row.state.until().into_iter().chain(row.overdue_at).min();
    let has_timer = deadline.is_none_or(|due| row.timer.is_some_and(|at| at <= due));
    ensure!(has_timer, "its deadline has no timer");

    // The store's index finds the keys of a deleted agent only under the name in `agent`.
    let assignment = row.state.assignment();
    let restricted = row.item.preferred_agent.map(|it| it.agent).or(row.item.excluded_agent);
    for agent in assignment.map(|(agent, _)| agent).into_iter().chain(restricted) {
        let agent = &cx.router[agent];
        ensure!(row.agent.as_ref() == Some(agent.name()), "it is indexed under another agent");
        ensure!(!agent.is_retired(), "its agent was deleted");
    }
    if let RoutingState::Queued { restricted_until } = row.state {
        ensure!(restricted.is_some() == restricted_until.is_some(), "its restriction never ends");
    }
    if let Some((agent, stage)) = assignment {
        let agent = &cx.router[agent];
        ensure!(agent.conversation_stage(item) == Some(stage), "its agent has another stage");
        ensure!(!agent.is_logged_out(), "its agent is logged out");
    }
    Ok(())
}
