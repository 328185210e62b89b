//! Applies the entry and overflow rules of text queues.

use router::TIERS;

use super::queueing::{self, Restriction, destination_queue};
use super::text_conditions::TextSubject;
use super::transitions::{self, Cause};
use crate::Timestamp;
use crate::config_document::{self, Action};
use crate::context::Context;
use crate::conversation_store::{OpenConversation, RoutingState};
use crate::slab_table::{ConversationKey, QueueKey};
use crate::tenant_limits::CONDITION_RECHECK_SECONDS;

/// The most queues whose entry rules can pass one conversation on.
const REDIRECTS_MAX: usize = 8;
/// The longest time between two tests of an overflow rule's condition.
const RECHECK_MS_MAX: u64 = 900_000;

/// Follows the entry rules from `queue`. Returns the queue that takes the conversation, and the action of its rule.
pub(super) fn follow_entry_rules(
    cx: &mut Context,
    key: ConversationKey,
    mut queue: QueueKey,
) -> (QueueKey, Option<Action>) {
    for _ in 0..REDIRECTS_MAX {
        match first_entry_action(cx, key, queue) {
            Some(Action::MoveTo(name)) => {
                match destination_queue(cx, &cx.conversations[key], &name) {
                    Some(next) => queue = next,
                    None => break,
                }
            }
            action => return (queue, action),
        }
    }
    (queue, None)
}

fn first_entry_action(cx: &mut Context, key: ConversationKey, queue: QueueKey) -> Option<Action> {
    for index in 0..cx.router[queue].policy.document.join.len() {
        let rule = &cx.router[queue].policy.document.join[index];
        match TextSubject::of(cx, &cx.conversations[key]).satisfies(
            cx,
            Some(queue),
            rule.when.as_ref(),
        ) {
            Ok(true) => return config_document::action(&rule.action).cloned(),
            Ok(false) => {}
            Err(error) => {
                let name = cx.router[queue].name();
                let notice = format!("queue {name}: join rule {} was skipped: {error}", index + 1);
                cx.conversations.update(key, |row| row.add_notice(notice));
            }
        }
    }
    None
}

/// Returns when a conversation's next overflow rule is due. An offer holds the rules up.
pub(super) fn overflow_deadline(cx: &Context, row: &OpenConversation) -> Option<Timestamp> {
    let rules = row.rules.as_deref();
    let steps = &cx.router[row.item.queue].policy.document.overflow;
    let step = steps.get(rules.map_or(0, |it| it.overflow_step as usize))?;
    let at = row.item.joined_at + u64::from(step.after_seconds) * 1000;
    let recheck_at = rules.and_then(|it| it.recheck_at).unwrap_or(0);
    matches!(row.state, RoutingState::Queued { .. }).then_some(at.max(recheck_at).max(cx.now))
}

/// Applies a conversation's next overflow rule, if it is due and its condition holds.
pub(super) fn run_overflow_step(cx: &mut Context, key: ConversationKey) {
    let row = &cx.conversations[key];
    if overflow_deadline(cx, row).is_none_or(|at| at > cx.now) {
        return;
    }
    let queue = &cx.router[row.item.queue];
    let index = row.rules.as_ref().map_or(0, |it| it.overflow_step);
    let step = &queue.policy.document.overflow[index as usize];
    let holds = TextSubject::of(cx, row).satisfies(cx, Some(row.item.queue), step.when.as_ref());

    if holds != Ok(true) {
        let name = queue.name();
        let notice = holds
            .err()
            .map(|it| format!("queue {name}: overflow rule {} is held up: {it}", index + 1));
        // A backlog of e-mails must not be tested every few seconds.
        let pause_ms = (cx.now.saturating_sub(row.item.joined_at) / 20)
            .clamp(u64::from(CONDITION_RECHECK_SECONDS) * 1000, RECHECK_MS_MAX);
        let recheck_at = Some(cx.now + pause_ms);
        return cx.conversations.update(key, |row| {
            row.rules_mut().recheck_at = recheck_at;
            notice.into_iter().for_each(|notice| row.add_notice(notice));
        });
    }

    let action = config_document::action(&step.action).cloned();
    cx.conversations.update(key, |row| row.rules_mut().overflow_step = index + 1);
    execute_action(cx, key, action);
}

/// Applies a rule's action to a queued conversation. The configuration refuses the actions that only calls have.
pub(super) fn execute_action(cx: &mut Context, key: ConversationKey, action: Option<Action>) {
    let Some(action) = action else { return };
    let mut item = cx.conversations[key].item.clone();
    let other_queue = |name: &str| {
        destination_queue(cx, &cx.conversations[key], name).filter(|it| *it != item.queue)
    };

    match action {
        Action::MoveTo(name) => {
            let moves = cx.conversations[key].rules.as_ref().map_or(0, |it| it.moves);
            if let Some(queue) = other_queue(&name).filter(|_| moves < cx.centre.hops_max) {
                cx.conversations.update(key, |row| row.rules_mut().moves += 1);
                let cause = Cause::automatic("overflow");
                queueing::transfer_to_queue(cx, key, queue, Restriction::None, cause);
            }
            return transitions::set_timer(cx, key);
        }
        Action::AddQueue(name) => {
            let has_room = item.extra_queues.len() + 1 < cx.limits.queues_per_call_max;
            let added = other_queue(&name).filter(|it| has_room && !item.extra_queues.contains(it));
            item.extra_queues.extend(added);
        }
        Action::Priority(priority) => item.sort_key.priority = priority.clamp(1, 9) as u8,
        Action::BoostSeconds(seconds) => cx.router.boost(&mut item, u64::from(seconds) * 1000),
        Action::OpenTier(tier) => cx.conversations.update(key, |row| {
            let opened = &mut row.rules_mut().opened_tier;
            *opened = tier.clamp(1, TIERS as u32 - 1).max(*opened);
        }),
        Action::Relax(skill) => {
            cx.conversations.update(key, |row| row.rules_mut().relaxed_skills.push(skill));
        }
        _ => {}
    }
    cx.conversations.update(key, |row| row.item = item);
    queueing::refresh_position(cx, key);
}
