//! Looks ahead in an IVR flow without running it. The next question decides whether a DTMF key
//! interrupts the prompts before it, and the next destination is where a caller who asks for an agent
//! goes.

use std::sync::Arc;

use core_types::v1::FlowStep;
use core_types::v1::flow_step::Kind as ActionKind;

use super::{IvrHooks, flow_of, steps};
use crate::config_document::{Action, Document, Target, action, key_of};
use crate::context::Context;
use crate::dtmf_rules::accepts;
use crate::queues;
use crate::slab_table::CallKey;

/// The maximum number of steps that are examined for one key.
const LOOKAHEAD_STEPS_MAX: usize = 100;

/// A step of an IVR flow.
#[derive(Clone)]
struct FlowPosition {
    flow: Arc<Document>,
    step: usize,
}

impl FlowPosition {
    fn is_same(&self, other: &FlowPosition) -> bool {
        Arc::ptr_eq(&self.flow, &other.flow) && self.step == other.step
    }
}

/// Returns true if the flow leads from the current step to a question that accepts `digit`. The
/// call is left unchanged.
pub(super) fn is_accepted_ahead(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    digit: char,
) -> bool {
    let Some(flow) = flow_of(cx, key).filter(|_| !IvrHooks::is_in_voicemail(cx, key)) else {
        return false;
    };
    let execution = cx.calls.execution_mut(key);
    let step = if execution.repeat.is_some() { 0 } else { usize::from(execution.step) };
    // The search runs `set` steps, because later conditions may test their variables.
    let attributes = cx.calls[key].attributes.clone();
    let is_accepted = search_question(cx, key, FlowPosition { flow, step }, digit);
    cx.calls[key].attributes = attributes;
    is_accepted
}

/// Returns the destination that the caller would reach from the current question if they answered
/// no question and every lookup failed. A request for an agent therefore passes no check, such as a
/// PIN or the opening hours, that silence would not pass.
pub(super) fn fallback_destination(cx: &Context<impl IvrHooks>, key: CallKey) -> Option<Action> {
    let step = usize::from(cx.calls[key].execution.as_deref()?.step);
    let mut position = FlowPosition { flow: flow_of(cx, key)?, step };
    for examined in 0..LOOKAHEAD_STEPS_MAX {
        let flow = Arc::clone(&position.flow);
        let step = steps(&flow)?.get(position.step)?;
        let chosen = match &step.kind {
            _ if examined > 0 && !queues::step_condition_holds(cx, key, step.when.as_ref()) => None,
            Some(ActionKind::Ask(question)) => action(&question.otherwise),
            Some(ActionKind::LookUp(lookup)) => action(&lookup.otherwise),
            Some(ActionKind::Robot(bot)) => action(&bot.otherwise),
            Some(ActionKind::Act(act)) => act.kind.as_ref(),
            _ => None,
        };
        match chosen {
            None | Some(Action::Recording(_) | Action::DoNotCall(_)) => position.step += 1,
            Some(chosen) => match position_after(cx, &position, Some(chosen)) {
                Some(next) => position = next,
                None => return is_destination(chosen).then(|| chosen.clone()),
            },
        }
    }
    None
}

/// Returns true if an action takes the caller to a queue, a phone, a callback or voicemail.
pub(super) fn is_destination(action: &Action) -> bool {
    match action {
        Action::MoveTo(_) | Action::CallBack(_) => true,
        Action::Forward(target) => !matches!(target.kind, Some(Target::Flow(_)) | None),
        _ => false,
    }
}

/// Follows the flow as it would run now. The result of an HTTP lookup is unknown, so beyond a
/// lookup every branch that depends on a variable is followed.
fn search_question(cx: &mut Context, key: CallKey, start: FlowPosition, digit: char) -> bool {
    let (mut pending, mut visited) = (vec![start], Vec::<FlowPosition>::new());
    let mut is_after_lookup = false;
    while let Some(position) = pending.pop()
        && visited.len() < LOOKAHEAD_STEPS_MAX
    {
        if visited.iter().any(|other| other.is_same(&position)) {
            continue;
        }
        visited.push(position.clone());
        let Some(step) = steps(&position.flow).and_then(|steps| steps.get(position.step)) else {
            continue;
        };
        let next = FlowPosition { flow: Arc::clone(&position.flow), step: position.step + 1 };
        if is_after_lookup && tests_variables(step) {
            pending.push(next.clone());
        } else if !queues::step_condition_holds(cx, key, step.when.as_ref()) {
            pending.push(next);
            continue;
        }
        match &step.kind {
            Some(ActionKind::Ask(question)) if accepts(question, digit) => return true,
            Some(ActionKind::Ask(_) | ActionKind::Robot(_)) => {}
            Some(ActionKind::Say(_) | ActionKind::WaitSeconds(_) | ActionKind::Sms(_)) | None => {
                pending.push(next)
            }
            Some(ActionKind::Set(set)) => {
                cx.calls.apply_set_step(key, set);
                pending.push(next);
            }
            Some(ActionKind::LookUp(lookup)) => {
                is_after_lookup = true;
                pending.extend(position_after(cx, &position, action(&lookup.otherwise)));
                pending.push(next);
            }
            Some(ActionKind::Act(act)) => {
                pending.extend(position_after(cx, &position, act.kind.as_ref()))
            }
        }
    }
    false
}

/// Returns the step at which an action continues, or `None` if it takes the call out of the IVR.
/// The search also ends at a `recording` action, so that no key skips the announcement before it.
fn position_after(
    cx: &Context,
    from: &FlowPosition,
    action: Option<&Action>,
) -> Option<FlowPosition> {
    let flow = match action? {
        Action::Jump(label) => {
            let step = steps(&from.flow)?.iter().position(|step| step.label == *label)?;
            return Some(FlowPosition { flow: Arc::clone(&from.flow), step });
        }
        Action::Forward(target) => match target.kind.as_ref()? {
            Target::Flow(flow) => flow,
            Target::Number(number) => {
                let did = cx.numbers.get(number.as_str());
                &did.filter(|did| !did.removed && did.policy.agent.is_empty())?.policy.flow
            }
            _ => return None,
        },
        _ => return None,
    };
    let flow = Arc::clone(cx.documents.get(&key_of("Flow", flow)?)?);
    Some(FlowPosition { flow, step: 0 })
}

fn tests_variables(step: &FlowStep) -> bool {
    step.when.as_ref().is_some_and(|when| !when.kept.is_empty())
}
