//! Computes the values of `set` steps, the destinations that expressions name, and the branch of a
//! percentage split. The flow's lookahead uses the same functions as the steps themselves.

use std::borrow::Cow;

use core_types::dial_policy::{e164_form, is_denied, is_premium_rate};
use core_types::language_tags;
use core_types::v1::{ComputedTarget, ComputedTargetKind, FlowSet, Split};
use expressions::{Error, Value};

use crate::CallId;
use crate::calls;
use crate::conditions::matches_pattern;
use crate::config_document::{Action, Target, action};
use crate::context::Context;
use crate::queues::evaluate;
use crate::slab_table::CallKey;
use crate::tenant_limits::VARIABLE_VALUE_BYTES_MAX;

/// Applies a `set` step to the call's priority, boost, skills, language and variables. All expressions
/// see the call as it was before the step, and if one fails, nothing is set.
pub(super) fn apply_set_step(cx: &mut Context, key: CallKey, set: &FlowSet) -> Result<(), Error> {
    let set = if set.has_expressions() {
        let set = with_results(set, &|source| evaluate(cx, Some(key), source))?;
        check_room(cx, key, &set)?;
        Cow::Owned(set)
    } else {
        Cow::Borrowed(set)
    };

    let attributes = cx.calls.attributes_mut(key);
    if set.priority > 0 {
        attributes.priority = set.priority.min(9) as u8;
    }
    attributes.boost_seconds = attributes.boost_seconds.saturating_add(set.boost_seconds);
    for required in &set.skills {
        attributes.skills.retain(|other| other.skill != required.skill);
        attributes.skills.push(required.clone());
    }
    if !set.language.is_empty() {
        attributes.language.clone_from(&set.language);
    }
    for variable in set.data.iter().chain(&set.computed_data) {
        attributes.set_variable(&variable.name, &variable.value, false);
    }
    Ok(())
}

/// Returns the step with each expression replaced by its result.
pub(crate) fn with_results(
    step: &FlowSet,
    evaluate: &dyn Fn(&str) -> Result<Value, Error>,
) -> Result<FlowSet, Error> {
    let mut set = step.clone();
    if !set.priority_expr.is_empty() {
        set.priority = match evaluate(&set.priority_expr)? {
            Value::Integer(priority @ 1..=9) => priority as u32,
            _ => return Err(Error::new("the priority is not from 1 to 9")),
        };
    }
    if !set.language_expr.is_empty() {
        let tag = language_tags::normalise(&evaluate(&set.language_expr)?.to_string());
        set.language =
            tag.ok_or_else(|| Error::new("the language is not a tag such as en or fr-CA"))?;
    }

    for variable in &mut set.computed_data {
        variable.value = evaluate(&variable.value)?.to_string();
        // A variable can be copied into a SIP or HTTP header.
        if variable.value.len() > VARIABLE_VALUE_BYTES_MAX
            || variable.value.contains(char::is_control)
        {
            let name = &variable.name;
            let reason =
                format!("{name} is not one line of up to {VARIABLE_VALUE_BYTES_MAX} bytes");
            return Err(Error::new(reason));
        }
    }
    Ok(set)
}

fn check_room(cx: &Context, key: CallKey, set: &FlowSet) -> Result<(), Error> {
    let unset = Default::default();
    let attributes = cx.calls[key].attributes.as_deref().unwrap_or(&unset);
    let names = set.data.iter().chain(&set.computed_data).map(|it| &it.name);
    let added = names.filter(|name| attributes.value(name).is_none()).count();
    if attributes.variables.len() + added > attributes.variables_max() {
        return Err(Error::new("the call would have too many variables"));
    }
    Ok(())
}

/// Returns an action with its destination, if an expression names it.
pub(super) fn resolve_action<'a>(
    cx: &Context,
    key: CallKey,
    action: &'a Action,
) -> Result<Cow<'a, Action>, Error> {
    let Action::Computed(computed) = action else { return Ok(Cow::Borrowed(action)) };
    let name = evaluate(cx, Some(key), &computed.expr)?.to_string();
    let target = match computed.kind() {
        ComputedTargetKind::Queue if cx.queue_key(&name).is_ok() => {
            return Ok(Cow::Owned(Action::MoveTo(name)));
        }
        ComputedTargetKind::Agent if cx.active_agent_key(&name).is_ok() => Target::Agent(name),
        ComputedTargetKind::Flow if cx.document("Flow", &name).is_some() => Target::Flow(name),
        ComputedTargetKind::Number => Target::Number(allowed_number(cx, computed, name)?),
        kind => {
            return Err(Error::new(format!(
                "the result names no {} that takes calls",
                kind.word()
            )));
        }
    };
    Ok(Cow::Owned(Action::Forward(target.into())))
}

/// Returns the number to dial. A caller can influence it, so an external one is checked and dialled in
/// E.164 form, in which a number has only one spelling.
pub(super) fn allowed_number(
    cx: &Context,
    computed: &ComputedTarget,
    number: String,
) -> Result<String, Error> {
    if calls::is_internal_number(cx, &number) {
        return Ok(number);
    }
    let Some(e164) = e164_form(&cx.centre, &number) else {
        return Err(Error::new(
            "the result is neither your own number nor a complete phone number",
        ));
    };
    if calls::is_internal_number(cx, &e164) {
        return Ok(e164);
    }

    if !computed.allow.iter().any(|pattern| matches_pattern(&e164, pattern)) {
        return Err(Error::new("the number is not in the step's allow list"));
    }
    if is_premium_rate(&e164) || is_denied(&cx.centre, &e164) {
        return Err(Error::new("the number has a premium rate, or is in calls_out_deny"));
    }
    Ok(e164)
}

/// Returns the action of the branch that a call takes, or `None` if it continues with the next step.
pub(crate) fn split_branch<'a>(
    split: &'a Split,
    call: CallId,
    flow: &str,
    step: usize,
) -> Option<&'a Action> {
    // Each step has its own seed, so that two splits divide the calls independently.
    let seed = flow.bytes().fold(step as u64, |seed, byte| mix(seed ^ u64::from(byte)));
    let percentile = mix(seed ^ mix(call)) % 100;

    let mut covered = 0;
    let branch = split.branches.iter().find(|branch| {
        covered += u64::from(branch.percent);
        percentile < covered
    });
    action(&branch?.action)
}

/// The output function of SplitMix64. Replicas depend on its results.
const fn mix(value: u64) -> u64 {
    let value = value.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ (value >> 31)
}

#[cfg(test)]
mod tests {
    use core_types::v1::SplitBranch;

    use super::*;

    #[test]
    fn splits_follow_their_percentages_and_are_independent() {
        let branch =
            |percent| SplitBranch { percent, action: Some(Action::Priority(percent).into()) };
        let split = Split { branches: vec![branch(1), branch(20), branch(30)] };
        let taken = |call, flow, step| match split_branch(&split, call, flow, step) {
            Some(Action::Priority(percent)) => *percent,
            _ => 49,
        };
        let percent_of = |is_counted: &dyn Fn(CallId) -> bool| {
            (1..=100_000).filter(|call| is_counted(*call)).count() as f64 / 1_000.0
        };

        for percent in [1, 20, 30, 49] {
            let share = percent_of(&|call| taken(call, "main", 0) == percent);
            assert!((share - f64::from(percent)).abs() < 0.5, "{share} instead of {percent}");
        }
        for (flow, step) in [("main", 1), ("other", 0)] {
            let both =
                percent_of(&|call| taken(call, "main", 0) == 20 && taken(call, flow, step) == 30);
            assert!((both - 6.0).abs() < 0.5, "{both}");
        }
    }
}
