//! Looks ahead in an IVR flow without running it. The next question decides whether a DTMF key
//! interrupts the prompts before it, and the next destination is where a caller who asks for an agent
//! goes.

use std::sync::Arc;

use core_types::SUB_FLOW_DEPTH_MAX;
use core_types::v1::flow_step::Kind as ActionKind;
use core_types::v1::{FlowStep, Split};

use super::computed_steps::{apply_set_step, resolve_action, split_branch};
use super::sub_flows::calling_steps;
use super::{IvrHooks, flow_of, steps};
use crate::config_document::{self, Action, Document, Target, action, key_of};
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
    /// The steps that have called this flow, outermost first.
    callers: Vec<(Arc<Document>, usize)>,
}

impl FlowPosition {
    fn is_same(&self, other: &FlowPosition) -> bool {
        let mut callers = self.callers.iter().zip(&other.callers);
        Arc::ptr_eq(&self.flow, &other.flow)
            && self.step == other.step
            && self.callers.len() == other.callers.len()
            && callers.all(|(one, other)| Arc::ptr_eq(&one.0, &other.0) && one.1 == other.1)
    }

    /// Returns the following step, which is in the calling flow after the last step of a sub-flow.
    fn next(&self) -> FlowPosition {
        let next = FlowPosition { step: self.step + 1, ..self.clone() };
        let is_past_end = steps(&next.flow).is_none_or(|steps| next.step >= steps.len());
        is_past_end.then(|| self.after_return()).flatten().unwrap_or(next)
    }

    fn after_return(&self) -> Option<FlowPosition> {
        let ((flow, step), callers) = self.callers.split_last()?;
        Some(FlowPosition { flow: Arc::clone(flow), step: *step, callers: callers.to_vec() }.next())
    }

    fn branch<'a>(&self, cx: &Context, key: CallKey, split: &'a Split) -> Option<&'a Action> {
        let name = &config_document::flow(&self.flow)?.name;
        split_branch(split, cx.calls[key].id(), name, self.step)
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
    let callers = calling_steps(cx, key);
    let execution = cx.calls.execution_mut(key);
    let step = if execution.repeat.is_some() { 0 } else { usize::from(execution.step) };
    // The search runs `set` steps, because later conditions may test their variables.
    let attributes = cx.calls[key].attributes.clone();
    let is_accepted = search_question(cx, key, FlowPosition { flow, step, callers }, digit);
    cx.calls[key].attributes = attributes;
    is_accepted
}

/// Returns the destination that the caller would reach from the current question if they answered
/// no question and every lookup failed. A request for an agent therefore passes no check, such as a
/// PIN or the opening hours, that silence would not pass.
pub(super) fn fallback_destination(cx: &Context<impl IvrHooks>, key: CallKey) -> Option<Action> {
    let step = usize::from(cx.calls[key].execution.as_deref()?.step);
    let callers = calling_steps(cx, key);
    let mut position = FlowPosition { flow: flow_of(cx, key)?, step, callers };
    for examined in 0..LOOKAHEAD_STEPS_MAX {
        let flow = Arc::clone(&position.flow);
        let step = steps(&flow)?.get(position.step)?;
        let runs = if examined == 0 {
            Ok(true)
        } else {
            queues::check_step_condition(cx, key, step.when.as_ref())
        };
        let chosen = match (runs, &step.kind) {
            (Ok(false), _) => None,
            (Err(_), _)
            | (_, Some(ActionKind::Ask(_) | ActionKind::LookUp(_) | ActionKind::Robot(_))) => {
                fallback_of(step)
            }
            (_, Some(ActionKind::Act(act))) => act.kind.as_ref(),
            (_, Some(ActionKind::Split(split))) => position.branch(cx, key, split),
            _ => None,
        };

        let resolve = |action| resolve_action(cx, key, action).ok();
        let chosen =
            chosen.and_then(|action| resolve(action).or_else(|| resolve(fallback_of(step)?)));
        match chosen.as_deref() {
            None | Some(Action::Recording(_) | Action::DoNotCall(_)) => position = position.next(),
            Some(chosen) => match position_after(cx, &position, chosen) {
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
        Action::MoveTo(_) | Action::CallBack(_) | Action::ScheduledCallback(_) => true,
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

        let next = position.next();
        let after_failure = |cx: &Context| match fallback_of(step) {
            Some(action) => position_after(cx, &position, &*resolve_action(cx, key, action).ok()?),
            None => Some(position.next()),
        };
        let after = |cx: &Context, action| match resolve_action(cx, key, action) {
            Ok(action) => position_after(cx, &position, &action),
            Err(_) => after_failure(cx),
        };

        if is_after_lookup && tests_variables(step) {
            pending.push(next.clone());
        } else if let holds @ (Ok(false) | Err(_)) =
            queues::check_step_condition(cx, key, step.when.as_ref())
        {
            pending.extend(if holds.is_ok() { Some(next) } else { after_failure(cx) });
            continue;
        }

        match &step.kind {
            Some(ActionKind::Ask(question)) if accepts(question, digit) => return true,
            Some(ActionKind::Ask(_) | ActionKind::Robot(_)) => {}
            Some(ActionKind::Say(_) | ActionKind::WaitSeconds(_) | ActionKind::Sms(_)) | None => {
                pending.push(next)
            }
            Some(ActionKind::Set(set)) => match apply_set_step(cx, key, set) {
                Err(_) if !is_after_lookup => pending.extend(after_failure(cx)),
                Ok(()) | Err(_) => pending.push(next),
            },
            Some(ActionKind::LookUp(lookup)) => {
                is_after_lookup = true;
                pending.extend(action(&lookup.otherwise).and_then(|action| after(cx, action)));
                pending.push(next);
            }
            Some(ActionKind::Split(split)) => {
                pending
                    .extend(position.branch(cx, key, split).map_or(Some(next), |it| after(cx, it)));
            }
            Some(ActionKind::Act(act)) => {
                pending.extend(act.kind.as_ref().and_then(|it| after(cx, it)))
            }
        }
    }
    false
}

/// Returns the step at which an action continues, or `None` if it takes the call out of the IVR.
/// The search also ends at a `recording` action, so that no key skips the announcement before it.
fn position_after(cx: &Context, from: &FlowPosition, action: &Action) -> Option<FlowPosition> {
    let mut callers = Vec::new();
    let flow = match action {
        Action::Jump(label) => {
            let step = steps(&from.flow)?.iter().position(|step| step.label == *label)?;
            return Some(FlowPosition { step, ..from.clone() });
        }
        Action::ReturnToFlow(_) => return from.after_return(),
        Action::Call(flow) if from.callers.len() < SUB_FLOW_DEPTH_MAX => {
            callers.clone_from(&from.callers);
            callers.push((Arc::clone(&from.flow), from.step));
            flow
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
    Some(FlowPosition { flow, step: 0, callers })
}

fn fallback_of(step: &FlowStep) -> Option<&Action> {
    step.fallback()?.kind.as_ref()
}

fn tests_variables(step: &FlowStep) -> bool {
    step.when.as_ref().is_some_and(|when| !(when.kept.is_empty() && when.expr.is_empty()))
}
