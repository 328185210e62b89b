//! Checks that every step of an IVR flow is reachable and that callers can always leave the flow.

use std::collections::BTreeMap;

use api_types::v1::{
    Action, FlowStep, Question, Target, action, flow_step::Kind as ActionKind, target,
};

use super::{AGENT_REQUEST, is_conditional, jump_label, voice_bot_step};
use crate::yaml::parse_diagnostics::{ParseDiagnostics, QuotedInput};

/// The steps that can follow an IVR step.
struct IvrStepSuccessors {
    steps: Vec<usize>,
    /// True if the caller can leave the IVR flow at this step, or if it is a `wait` step. A loop
    /// from which no such step can be reached is reported as an infinite loop.
    can_exit: bool,
}

/// Reports undefined and duplicate labels, unreachable steps and infinite loops. `agent_jump` has
/// the label to which the flow's `agent-request` jumps, and its line.
pub(super) fn check(
    steps: &[FlowStep],
    lines: &[u32],
    agent_jump: Option<(&str, u32)>,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let errors = diagnostics.errors.len();
    let labels = index_labels(steps, lines, diagnostics);
    let mut check_label = |label: &str, line: u32, path: &str| {
        if !labels.contains_key(label) {
            let known = labels.keys().copied().collect::<Vec<_>>().join(", ");
            let message = format_args!("no step has the label {}", QuotedInput(label)).to_string();
            diagnostics.report(line, path, message, known);
        }
    };
    for (step, (index, line)) in steps.iter().zip(lines.iter().enumerate()) {
        for label in jump_labels(step) {
            check_label(label, *line, &format!("steps[{index}]"));
        }
    }
    if let Some((label, line)) = agent_jump {
        check_label(label, line, AGENT_REQUEST);
    }
    if diagnostics.errors.len() > errors {
        return;
    }
    let successors: Vec<IvrStepSuccessors> = steps
        .iter()
        .enumerate()
        .map(|(index, step)| successors_of(index, step, steps.len(), &labels))
        .collect();
    let agent_step = agent_jump.and_then(|(label, _)| labels.get(label).copied());
    let reachable = reachable_steps(&successors, agent_step);
    if let Some(index) = (0..steps.len()).find(|index| !reachable[*index]) {
        let allowed = "a step that follows on from the previous step or is the target of a jump";
        return diagnostics.report(
            lines[index],
            &format!("steps[{index}]"),
            "the step is unreachable because the previous step always goes elsewhere",
            allowed,
        );
    }
    let has_exit = steps_with_exit(&successors);
    if let Some(index) = (0..steps.len()).find(|index| !has_exit[*index]) {
        let allowed = "a loop that contains an exit or a wait step";
        diagnostics.report(
            lines[index],
            &format!("steps[{index}]"),
            "the flow loops forever from this step",
            allowed,
        );
    }
}

fn index_labels<'a>(
    steps: &'a [FlowStep],
    lines: &[u32],
    diagnostics: &mut ParseDiagnostics<'_>,
) -> BTreeMap<&'a str, usize> {
    let mut labels = BTreeMap::new();
    for (index, step) in steps.iter().enumerate().filter(|(_, step)| !step.label.is_empty()) {
        if labels.insert(step.label.as_str(), index).is_some() {
            let message = format_args!(
                "the label {} is already used by another step",
                QuotedInput(&step.label)
            )
            .to_string();
            diagnostics.report(
                lines[index],
                &format!("steps[{index}].label"),
                message,
                "each label once",
            );
        }
    }
    labels
}

/// Returns the labels that a step can jump to.
fn jump_labels(step: &FlowStep) -> Vec<&str> {
    let mut labels = match &step.kind {
        Some(ActionKind::Act(act)) => jump_label(Some(act)).into_iter().collect(),
        Some(ActionKind::Split(split)) => {
            split.branches.iter().filter_map(|it| jump_label(it.action.as_ref())).collect()
        }
        Some(ActionKind::Ask(ask)) => menu_actions(ask)
            .map(Some)
            .chain([ask.otherwise.as_ref()])
            .filter_map(jump_label)
            .collect(),
        Some(ActionKind::LookUp(lookup)) => {
            jump_label(lookup.otherwise.as_ref()).into_iter().collect()
        }
        Some(ActionKind::Robot(bot)) => {
            voice_bot_step::bot_actions(bot).filter_map(jump_label).collect()
        }
        _ => Vec::new(),
    };
    labels.extend(jump_label(step.otherwise.as_ref()));
    labels
}

/// Returns the actions that a caller can choose with a key or by speech.
fn menu_actions(question: &Question) -> impl Iterator<Item = &Action> {
    let keys = question.keys.iter().flat_map(|key| &key.action);
    keys.chain(question.intents.iter().flat_map(|intent| &intent.action))
}

fn successors_of(
    index: usize,
    step: &FlowStep,
    count: usize,
    labels: &BTreeMap<&str, usize>,
) -> IvrStepSuccessors {
    let mut steps: Vec<usize> =
        jump_labels(step).into_iter().filter_map(|label| labels.get(label).copied()).collect();
    let (mut falls_through, mut can_exit) = (true, false);
    match &step.kind {
        Some(ActionKind::Act(act)) => {
            falls_through = continues_after(act, step);
            can_exit = leaves_flow(act);
        }
        Some(ActionKind::Split(split)) => {
            let actions = || split.branches.iter().flat_map(|branch| &branch.action);
            let percent: u32 = split.branches.iter().map(|branch| branch.percent).sum();
            falls_through = percent < 100 || actions().any(|action| continues_after(action, step));
            can_exit = actions().any(leaves_flow);
        }
        Some(ActionKind::Ask(ask)) => {
            can_exit =
                ask.extensions > 0 || menu_actions(ask).chain(&ask.otherwise).any(leaves_flow);
            falls_through = ask.otherwise.as_ref().is_none_or(may_return)
                || menu_actions(ask).any(continues_after_choice)
                || !ask.keep.is_empty()
                || ask.marks > 0;
        }
        Some(ActionKind::LookUp(lookup)) => {
            can_exit = lookup.otherwise.as_ref().is_some_and(leaves_flow);
        }
        Some(ActionKind::Robot(bot)) => {
            can_exit = voice_bot_step::bot_actions(bot).flatten().any(leaves_flow);
            falls_through = bot.otherwise.as_ref().is_none_or(may_return)
                || voice_bot_step::bot_actions(bot).flatten().any(continues_after_choice);
        }
        Some(ActionKind::WaitSeconds(_)) => can_exit = true,
        Some(ActionKind::Say(_) | ActionKind::Set(_) | ActionKind::Sms(_)) | None => {}
    }
    if falls_through || is_conditional(step.when.as_ref()) {
        steps.push(index + 1);
    }
    can_exit |= steps.iter().any(|next| *next >= count);
    steps.retain(|next| *next < count);
    IvrStepSuccessors { steps, can_exit }
}

/// Returns true if the next step may follow a step's own action, whose failure takes `otherwise`.
fn continues_after(action: &Action, step: &FlowStep) -> bool {
    continues_after_choice(action)
        || may_return(action) && step.otherwise.as_ref().is_none_or(may_return)
}

/// Returns true if the flow may continue with its next step after this action. It does so if a
/// queue is full, a phone is not answered or an expression fails, and after a voicemail, a sub-flow, or
/// a `recording` or `do-not-call` action.
fn may_return(act: &Action) -> bool {
    match &act.kind {
        Some(action::Kind::Go(target)) => !matches!(target.kind, Some(target::Kind::Flow(_))),
        Some(
            action::Kind::CallBack(_)
            | action::Kind::ScheduledCallback(_)
            | action::Kind::Computed(_),
        ) => true,
        _ => continues_after_choice(act),
    }
}

/// Returns true if the flow continues with its next step after a menu option or an intent with this
/// action.
fn continues_after_choice(act: &Action) -> bool {
    matches!(
        &act.kind,
        Some(
            action::Kind::Go(Target { kind: Some(target::Kind::Message(_)) })
                | action::Kind::Call(_)
                | action::Kind::Recording(_)
                | action::Kind::DoNotCall(_)
        )
    )
}

fn leaves_flow(act: &Action) -> bool {
    !matches!(
        act.kind,
        Some(action::Kind::Jump(_) | action::Kind::Recording(_) | action::Kind::DoNotCall(_))
    )
}

/// Returns for each step whether it is reachable from the first step or from `agent_step`.
fn reachable_steps(successors: &[IvrStepSuccessors], agent_step: Option<usize>) -> Vec<bool> {
    let mut reachable = vec![false; successors.len()];
    let mut next: Vec<usize> = [0].into_iter().chain(agent_step).collect();
    while let Some(index) = next.pop() {
        if !std::mem::replace(&mut reachable[index], true) {
            next.extend(&successors[index].steps);
        }
    }
    reachable
}

/// Returns for each IVR step whether a caller can get from it to a step that ends the flow or
/// waits.
fn steps_with_exit(successors: &[IvrStepSuccessors]) -> Vec<bool> {
    let mut predecessors = vec![Vec::new(); successors.len()];
    for (index, successor) in successors.iter().enumerate() {
        successor.steps.iter().for_each(|next| predecessors[*next].push(index));
    }
    let mut has_exit = vec![false; successors.len()];
    let mut next: Vec<usize> =
        (0..successors.len()).filter(|index| successors[*index].can_exit).collect();
    while let Some(index) = next.pop() {
        if !std::mem::replace(&mut has_exit[index], true) {
            next.extend(&predecessors[index]);
        }
    }
    has_exit
}
