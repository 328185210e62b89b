//! Puts conversations into queues, and follows their offers.

use core_types::v1::{Channel, ConversationState, DecisionRecord, RequiredSkill};
use router::{
    AgentPreference, AgentState, Assignment, MissedOffer, MissedOfferReason, PreferredAgent,
    SkillLevel, merge_requirements,
};

use super::contact_history::{self, Ending};
use super::has_turns;
use super::transitions::{self, Cause};
use crate::context::Context;
use crate::conversation_store::{OpenConversation, RoutingState, RuleState, keys_of};
use crate::figures;
use crate::router_state::{channel_of, resolve_skills, routing_channel};
use crate::slab_table::{AgentKey, ConversationKey, QueueKey};
use crate::tenant_limits::{CHOSEN_CONVERSATIONS_MAX, TRANSFER_EXCLUSION_MS};
use crate::{Timestamp, config_document};

/// Limits who may take a queued conversation for a while.
#[derive(Clone, Copy)]
pub(super) enum Restriction {
    None,
    /// Only this agent may take it, for the queue's `preferred_agent_seconds`.
    Prefer(AgentKey, AgentPreference),
    /// This agent has just passed it on, and must not get it straight back.
    Exclude(AgentKey),
}

impl Restriction {
    /// Prefers the agent who had a conversation before, if they are still there to take it.
    pub(super) fn previous_agent(cx: &Context, key: ConversationKey, name: &str) -> Self {
        let agent = cx.active_agent_key(name).ok().filter(|agent| can_serve(cx, *agent, key));
        agent.map_or(Self::None, |agent| Self::Prefer(agent, AgentPreference::Sticky))
    }
}

/// Returns true if an agent is logged in and serves the conversation's channel.
pub(super) fn can_serve(cx: &Context, agent: AgentKey, key: ConversationKey) -> bool {
    serves_channel(cx, agent, cx.conversations[key].channel)
}

/// Returns true if an agent may choose a further conversation of a queue, beyond their capacity.
pub(super) fn can_take(cx: &Context, agent: AgentKey, queue: QueueKey) -> bool {
    serves_channel(cx, agent, channel_of(&cx.router[queue]))
        && cx.router[agent].conversations().len() < CHOSEN_CONVERSATIONS_MAX
}

fn serves_channel(cx: &Context, agent: AgentKey, channel: Channel) -> bool {
    let channel = routing_channel(channel).index();
    let agent = &cx.router[agent];
    !agent.is_logged_out()
        && agent.config().reachable[channel]
        && agent.config().capacity[channel] > 0
}

/// Returns the skills that an inbox and its flow require.
pub(super) fn own_skills(cx: &Context, inbox: &str, of_flow: &[RequiredSkill]) -> Vec<SkillLevel> {
    let inbox = cx.document("Inbox", inbox).and_then(config_document::inbox);
    let of_inbox = inbox.map(|it| resolve_skills(cx.router.skills(), &it.skills));
    merge_requirements(&resolve_skills(cx.router.skills(), of_flow), &of_inbox.unwrap_or_default())
}

/// Returns the skills that a conversation needs in a queue, after what overflow rules have relaxed.
pub(super) fn required_skills(
    cx: &Context,
    queue: QueueKey,
    inbox: &str,
    rules: Option<&RuleState>,
) -> Vec<SkillLevel> {
    let own = own_skills(cx, inbox, rules.map_or(&[], |it| &it.flow.skills));
    let mut required = merge_requirements(&cx.router[queue].policy.skills, &own);
    for relaxed in rules.iter().flat_map(|it| &it.relaxed_skills) {
        let Some(skill) = cx.router.skills().find(&relaxed.skill) else { continue };
        required.retain(|(other, _)| *other != skill);
        required.extend((relaxed.level > 0).then_some((skill, relaxed.level.min(100) as u8)));
        required.sort_unstable();
    }
    required
}

/// Returns the queue with this name, if a flow or a rule can send the conversation there.
pub(crate) fn destination_queue(
    cx: &Context,
    row: &OpenConversation,
    name: &str,
) -> Option<QueueKey> {
    let queue = cx.any_queue_key(name).ok()?;
    let is_usable =
        channel_of(&cx.router[queue]) == row.channel && !cx.router[queue].policy.document.going;
    is_usable.then_some(queue)
}

/// Returns the last tier of agents who may take a queued conversation now.
pub(super) fn due_tier(cx: &Context, row: &OpenConversation) -> u8 {
    let opened = row.rules.as_ref().map_or(0, |it| it.opened_tier as u8);
    cx.router.due_tier(&row.item, cx.now).max(opened)
}

/// Queues a conversation that has waited for the customer, and reserves it for the agent who had it.
pub(super) fn return_to_its_agent(cx: &mut Context, key: ConversationKey, cause: Cause<'_>) {
    let restriction = Restriction::previous_agent(cx, key, cx.conversations[key].shown_agent());
    return_to_queue(cx, key, Ending::Completed, restriction, cause);
}

/// Returns a conversation to its queue after an agent has had it.
pub(super) fn return_to_queue(
    cx: &mut Context,
    key: ConversationKey,
    ending: Ending,
    restriction: Restriction,
    cause: Cause<'_>,
) {
    contact_history::end_period(cx, key, ending);
    let row = &cx.conversations[key];
    // A customer whose agent has left in mid-conversation goes ahead of all who came later.
    let credit_ms = match ending {
        Ending::AgentLeft => cx.now - row.contact.started_at,
        _ => row.contact.waited_ms,
    };
    let queue = row.item.queue;
    take_new_position(cx, key, queue, credit_ms);
    cx.conversations.update(key, |row| row.is_return = true);
    requeue(cx, key, restriction, cause);
}

/// Moves a conversation to another queue, which counts it as a new arrival.
pub(super) fn transfer_to_queue(
    cx: &mut Context,
    key: ConversationKey,
    queue: QueueKey,
    restriction: Restriction,
    cause: Cause<'_>,
) {
    contact_history::end_period(cx, key, Ending::Transferred);
    let waited_ms = cx.conversations[key].contact.waited_ms;
    take_new_position(cx, key, queue, waited_ms);
    begin_queue_visit(cx, key);
    requeue(cx, key, restriction, cause);
}

/// Gives a conversation a position in a queue. `credit_ms` counts as time that it has waited, so that
/// the customer does not wait twice behind the same backlog. So does the age of an open question.
fn take_new_position(cx: &mut Context, key: ConversationKey, queue: QueueKey, credit_ms: u64) {
    let row = &cx.conversations[key];
    let owed_since = row.unanswered_since.filter(|_| has_turns(cx));
    let credit_ms = credit_ms.max(owed_since.map_or(0, |at| cx.now.saturating_sub(at)));
    let priority = row.item.sort_key.priority;
    let now = cx.now;
    place(cx, key, queue, priority, now, credit_ms);
}

/// Replaces a conversation's item with that of a new wait, for which the queue's overflow rules start again.
pub(super) fn place(
    cx: &mut Context,
    key: ConversationKey,
    queue: QueueKey,
    priority: u8,
    joined_at: Timestamp,
    credit_ms: u64,
) {
    cx.conversations.update(key, |row| {
        if let Some(rules) = &mut row.rules {
            (rules.overflow_step, rules.recheck_at, rules.opened_tier) = Default::default();
            rules.relaxed_skills.clear();
        }
    });

    let row = &cx.conversations[key];
    let required = required_skills(cx, queue, &row.inbox, row.rules.as_deref());
    let mut item = cx.router.new_item(queue, priority, joined_at);
    cx.router.boost(&mut item, credit_ms);
    item.requirements = cx.router.requirements_id(&required);
    cx.conversations.update(key, |row| row.item = item);
}

/// Counts a conversation that has arrived in its queue, and starts its service level clock.
pub(super) fn begin_queue_visit(cx: &mut Context, key: ConversationKey) {
    let row = &cx.conversations[key];
    let (queue, is_transfer) = (row.item.queue, row.contact.answered_at.is_some());
    let policy = &cx.router[queue].policy;
    let joined_at = row.item.joined_at;
    let closed = policy.opening_hours.as_ref().filter(|hours| !hours.is_open(joined_at));
    let opens_at = closed.filter(|_| figures::counts_contact(cx, row.contact.started_at));
    let opens_at = opens_at.and_then(|hours| hours.next_change(joined_at)).unwrap_or(joined_at);
    // An answer at the threshold itself is still in time.
    let overdue_at = opens_at.saturating_add(policy.service_level_ms() + 1);

    contact_history::count_arrival(cx, queue, is_transfer);
    let now = cx.now;
    cx.conversations.update(key, |row| {
        row.is_return = false;
        row.closed_ms = opens_at - joined_at;
        row.overdue_at = Some(overdue_at).filter(|at| *at > now);
    });
}

/// Makes a conversation routable at the position that it has, and writes the event.
pub(super) fn requeue(
    cx: &mut Context,
    key: ConversationKey,
    restriction: Restriction,
    cause: Cause<'_>,
) {
    let previous = cx.conversations[key].state.public();
    restrict(cx, key, restriction);
    transitions::write_event(cx, key, previous, cause, None);
}

/// Makes a conversation routable at the position that it has, without an event.
pub(super) fn restrict(cx: &mut Context, key: ConversationKey, restriction: Restriction) {
    let item = &cx.conversations[key].item;
    let (preferred, excluded, until) = match restriction {
        Restriction::None => (None, None, None),
        Restriction::Prefer(agent, preference) => {
            let until = cx.now + cx.router[item.queue].policy.preferred_agent_ms();
            (Some(PreferredAgent { agent, until: None, preference }), None, Some(until))
        }
        Restriction::Exclude(agent) => (None, Some(agent), Some(cx.now + TRANSFER_EXCLUSION_MS)),
    };

    let tier = due_tier(cx, &cx.conversations[key]);
    cx.conversations.update(key, |row| {
        (row.item.preferred_agent, row.item.excluded_agent) = (preferred, excluded);
        row.item.tier = tier;
    });
    transitions::set_state(cx, key, RoutingState::Queued { restricted_until: until });
}

/// Applies a queue's new skills, tiers and overflow rules to the conversations that wait in it.
pub(crate) fn reconcile_queue(cx: &mut Context, queue: QueueKey) {
    for key in keys_of(cx.conversations.of_queue(queue, ConversationState::Queued)) {
        refresh_position(cx, key);
    }
}

/// Computes a queued conversation's skills and tier again, and hands it to the router.
pub(super) fn refresh_position(cx: &mut Context, key: ConversationKey) {
    let row = &cx.conversations[key];
    let tier = due_tier(cx, row);
    let required = required_skills(cx, row.item.queue, &row.inbox, row.rules.as_deref());
    let required = cx.router.requirements_id(&required);
    cx.conversations.update(key, |row| (row.item.requirements, row.item.tier) = (required, tier));
    transitions::restore_position(cx, key);
    transitions::set_timer(cx, key);
}

/// Offers a conversation to the agent whom the router has chosen.
pub(crate) fn offer(cx: &mut Context, assignment: &Assignment, decision: DecisionRecord) {
    let key = ConversationKey::of(assignment.item);
    let until = cx.now + assignment.timeout_ms;
    cx.conversations.contact_mut(key).offers += 1;
    let channel = cx.conversations[key].channel;
    cx.router[assignment.agent].conversation_counts_mut(channel).offered += 1;

    let state = RoutingState::Offered { agent: assignment.agent, since: cx.now, until };
    transitions::set_state(cx, key, state);
    let cause = Cause::automatic("offered");
    transitions::write_event(cx, key, ConversationState::Queued, cause, Some(decision));
}

/// Takes an offer back through no fault of its agent.
pub(super) fn withdraw_offer(cx: &mut Context, key: ConversationKey) {
    contact_history::end_offer(cx, key, "cancelled");
    requeue(cx, key, Restriction::None, Cause::automatic("withdrawn"));
}

/// Ends an offer that its agent has declined or not answered, and pauses the agent as for a call.
pub(super) fn miss_offer(
    cx: &mut Context,
    key: ConversationKey,
    agent: AgentKey,
    reason: MissedOfferReason,
    by: &str,
) {
    let is_declined = reason == MissedOfferReason::Rejected;
    let (result, pause) =
        if is_declined { ("declined", "rejected") } else { ("no-answer", "rona") };
    contact_history::end_offer(cx, key, result);

    // An agent who is on a call cannot be expected to answer.
    if is_declined {
        contact_history::count_for_both(cx, key, agent, |counts| counts.declined += 1);
    } else if cx.router[agent].state() == AgentState::Ready {
        contact_history::count_for_both(cx, key, agent, |counts| counts.rona += 1);
    }

    let row = &cx.conversations[key];
    let item = row.item_key(key);
    let missed = MissedOffer { item, queue: row.item.queue, is_group: false, reason };
    cx.router.miss_offer(agent, missed, pause.into(), cx.now);
    transitions::record_agent_changes(cx, agent, pause);

    // An agent who takes text during a call is not paused, and would get the same offer again at once.
    let restriction = match cx.router[agent].is_available(item.channel()) {
        true => Restriction::Exclude(agent),
        false => Restriction::None,
    };
    requeue(cx, key, restriction, Cause { reason: result, by });
}
