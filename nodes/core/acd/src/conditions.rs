//! The parts of conditions and expressions that calls and conversations share.

mod facts;

use core_types::v1::Condition;
use expressions::{Error, Value};
use router::{AgentAvailability, AvailabilityCounts, SkillLevel};

use crate::config_document::AgentStateSet;
use crate::context::Context;
use crate::slab_table::QueueKey;
pub(crate) use facts::{Subject, evaluate_for, seconds_since};

/// Returns true if a condition tests which agents there are.
pub(crate) fn counts_agents(when: &Condition) -> bool {
    when.nobody.is_some() || when.waiting_per_agent_over_percent > 0
}

/// Evaluates the parts of a condition that concern how many wait in a queue, and its agents who have `skills`.
pub(crate) fn load_holds(
    cx: &Context,
    key: QueueKey,
    when: &Condition,
    skills: &[SkillLevel],
) -> bool {
    let waiting = cx.router[key].queued_count() as u64;
    if when.waiting_over > 0 && waiting <= u64::from(when.waiting_over) {
        return false;
    }
    if when.some_wait && waiting == 0 {
        return false;
    }

    let agents = cx.router.count_members(key, skills);
    let per_agent = u64::from(when.waiting_per_agent_over_percent);
    if per_agent > 0 && waiting * 100 <= per_agent * u64::from(agents.logged_in()) {
        return false;
    }
    !when.nobody.is_some_and(|staff| has_matching_agent(&agents, staff))
}

/// Evaluates the parts of a condition that concern schedules and switches.
pub(crate) fn calendar_holds(cx: &Context, when: &Condition) -> bool {
    let hours = |name: &str| cx.schedules.opening_hours().get(name);
    let is_open = |name: &str| hours(name).is_none_or(|hours| hours.is_open(cx.now));
    (when.closed.is_empty() || !is_open(&when.closed))
        && (when.open.is_empty() || is_open(&when.open))
        && (when.holiday.is_empty() || hours(&when.holiday).is_some_and(|it| it.is_holiday(cx.now)))
        && (when.switch.is_empty()
            || facts::is_switched_on(&cx.documents, &when.switch) == Some(true))
}

/// Evaluates a condition's expression, if it has one.
pub(crate) fn expression_holds(
    when: &Condition,
    evaluate: impl FnOnce(&str) -> Result<Value, Error>,
) -> Result<bool, Error> {
    if when.expr.is_empty() {
        return Ok(true);
    }
    match evaluate(&when.expr)? {
        Value::Boolean(holds) => Ok(holds),
        Value::Integer(_) | Value::Decimal(_) | Value::Text(_) => {
            Err(Error::new("the result is not a boolean"))
        }
    }
}

/// Matches a value against a pattern, ignoring case. A trailing `*` matches any suffix.
pub(crate) fn matches_pattern(value: &str, pattern: &str) -> bool {
    let (value, pattern) = (value.to_lowercase(), pattern.to_lowercase());
    pattern.strip_suffix('*').map_or(value == pattern, |prefix| value.starts_with(prefix))
}

fn has_matching_agent(agents: &AvailabilityCounts, staff: AgentStateSet) -> bool {
    let tested = [
        (staff.ready, AgentAvailability::Ready),
        (staff.not_ready, AgentAvailability::NotReady),
        (staff.wrap_up, AgentAvailability::WrapUp),
        (staff.ringing, AgentAvailability::Reserved),
        (staff.talking, AgentAvailability::Handling),
        (staff.unreachable, AgentAvailability::Unreachable),
    ];
    tested.into_iter().any(|(counts, availability)| counts && agents.of(availability) > 0)
}
