//! Evaluates the conditions of routing rules, overflow steps and IVR flow steps.

use std::collections::BTreeMap;
use std::fmt;

use cluster_version::Feature;
use core_types::number_spellings;
use core_types::v1::Condition;
use expressions::Error;
use router::{RequirementsId, SkillLevel};

use super::expression_facts::evaluate;
use super::skilled_staff::counted_skills;
use super::wait_estimate::estimate_uncalibrated;
use crate::call_store::Call;
use crate::caller_details;
use crate::caller_id_lookup::FORWARDED_FROM;
use crate::conditions::{self, counts_agents, matches_pattern};
use crate::config_document::{self, Action, JoinRule};
use crate::context::Context;
use crate::slab_table::{CallKey, QueueKey};

/// Returns true if a condition holds for the queue and, if one is given, for the call. An expression that
/// fails does not hold.
pub(crate) fn condition_holds(
    cx: &Context,
    key: QueueKey,
    call: Option<CallKey>,
    when: Option<&Condition>,
) -> bool {
    check_condition(cx, Some(key), call, when).unwrap_or(false)
}

/// Works like [`condition_holds`] for a step of an IVR flow, whose call may be in no queue.
pub(crate) fn step_condition_holds(cx: &Context, key: CallKey, when: Option<&Condition>) -> bool {
    check_step_condition(cx, key, when).unwrap_or(false)
}

pub(crate) fn check_step_condition(
    cx: &Context,
    key: CallKey,
    when: Option<&Condition>,
) -> Result<bool, Error> {
    let own_queue = when.and_then(|_| cx.calls[key].active_queue_entry()).map(|entry| entry.queue);
    check_condition(cx, own_queue, Some(key), when)
}

/// Returns the action of the first rule whose condition holds, and a notice for each earlier rule whose
/// expression has failed. `list` names the rules in such a notice.
pub(crate) fn first_matching_rule(
    cx: &Context,
    queue: Option<QueueKey>,
    key: CallKey,
    rules: &[JoinRule],
    list: fmt::Arguments<'_>,
) -> (Option<Action>, Vec<String>) {
    let mut notices = Vec::new();
    for (number, rule) in (1..).zip(rules) {
        match check_condition(cx, queue, Some(key), rule.when.as_ref()) {
            Ok(true) => return (config_document::action(&rule.action).cloned(), notices),
            Ok(false) => {}
            Err(error) => notices.push(format!("{list} {number} was skipped: {error}")),
        }
    }
    (None, notices)
}

/// Evaluates a condition. `queue` is the one whose load it tests, unless it names another.
pub(super) fn check_condition(
    cx: &Context,
    queue: Option<QueueKey>,
    call: Option<CallKey>,
    when: Option<&Condition>,
) -> Result<bool, Error> {
    let Some(when) = when else { return Ok(true) };
    let load_holds = |tested| {
        let skills =
            if counts_agents(when) { counted_skills(cx, call, tested) } else { Vec::new() };
        load_condition_holds(cx, tested, when, &skills)
    };
    let others_hold = cx.router.queues().find(&when.queue).or(queue).is_none_or(load_holds)
        && call.map_or_else(
            || holds_without_call(cx, when),
            |call| call_condition_holds(cx, call, when),
        );
    Ok(others_hold && expression_holds(cx, call, when)?)
}

/// Evaluates the condition of a `leave` rule. Its staffing test counts for each waiting call the agents
/// who have that call's skills. Returns `None` if no call leaves.
pub(super) fn leaving_calls(
    cx: &Context,
    key: QueueKey,
    when: Option<&Condition>,
) -> Option<impl Fn(RequirementsId) -> bool + use<>> {
    let tests_own_agents = |when: &&Condition| {
        Feature::SkilledStaffing.is_enabled(cx.cluster_version)
            && counts_agents(when)
            && cx.router.queues().find(&when.queue).is_none_or(|tested| tested == key)
    };
    let mut by_skills = BTreeMap::new();
    if let Some(when) = when.filter(tests_own_agents) {
        let others_hold =
            holds_without_call(cx, when) && expression_holds(cx, None, when) == Ok(true);
        for required in cx.router[key].waiting_requirements() {
            let skills = cx.router.skills().levels(required);
            by_skills.insert(required, others_hold && load_condition_holds(cx, key, when, skills));
        }
    }

    let in_general = condition_holds(cx, key, None, when);
    (in_general || by_skills.values().any(|leaves| *leaves))
        .then_some(move |required| by_skills.get(&required).copied().unwrap_or(in_general))
}

fn expression_holds(cx: &Context, call: Option<CallKey>, when: &Condition) -> Result<bool, Error> {
    conditions::expression_holds(when, |source| evaluate(cx, call, source))
}

/// Evaluates the parts of a condition that concern a queue's load, and its agents who have `skills`.
fn load_condition_holds(
    cx: &Context,
    key: QueueKey,
    when: &Condition,
    skills: &[SkillLevel],
) -> bool {
    let over = u64::from(when.estimate_over_seconds) * 1000;
    conditions::load_holds(cx, key, when, skills)
        && (over == 0 || estimate_uncalibrated(cx, key).is_some_and(|it| it.high_ms > over))
}

/// Evaluates the parts of a condition that concern the caller, flow variables and opening hours.
fn call_condition_holds(cx: &Context, key: CallKey, when: &Condition) -> bool {
    let call = &cx.calls[key];
    let variable_matches = |test: &core_types::v1::VariableCondition| {
        let masked = call
            .variables()
            .find(|variable| variable.name == test.name)
            .and_then(|variable| variable.masked.as_deref());
        let matches = |value, pattern: &String| match masked {
            Some(masked) => {
                masked.matches.as_ref().is_some_and(|matches| matches.contains(pattern))
            }
            None => matches_pattern(value, pattern),
        };
        caller_details::variable_value(cx, call, &test.name).is_some_and(|value| {
            test.values.is_empty() || test.values.iter().any(|pattern| matches(value, pattern))
        })
    };
    (when.region.is_empty() || cx.callers.is_from_region(&when.region, call, cx.cluster_version))
        && (when.caller.is_empty()
            || caller_details::caller_document(cx, call)
                .is_some_and(|caller| caller.name == when.caller))
        && when.kept.iter().all(variable_matches)
        && (when.forwarded_from.is_empty() || is_forwarded_from(call, &when.forwarded_from))
        && conditions::calendar_holds(cx, when)
}

/// Returns true if one of these numbers or prefixes forwarded the call. The gateway and the directory
/// have added the E.164 forms if they know the country. Otherwise `+49…`, `49…` and `0049…` match.
fn is_forwarded_from(call: &Call, patterns: &[String]) -> bool {
    let number = call.attributes.as_deref().and_then(|attributes| attributes.value(FORWARDED_FROM));
    let spellings = number.map(|number| number_spellings(number, None)).unwrap_or_default();
    patterns.iter().any(|pattern| spellings.iter().any(|number| matches_pattern(number, pattern)))
}

/// Evaluates a condition without a call. Tests of the region, the caller or variables are false.
fn holds_without_call(cx: &Context, when: &Condition) -> bool {
    when.region.is_empty()
        && when.caller.is_empty()
        && when.kept.is_empty()
        && when.forwarded_from.is_empty()
        && conditions::calendar_holds(cx, when)
}
