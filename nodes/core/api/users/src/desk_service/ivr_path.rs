//! Describes a caller's way through the IVR in the words that agents know: the display names of the
//! flows, and of the destinations of the chosen menu options.

use auth::AuthenticatedUser;
use proto::v1::{IvrPathChoice, IvrPathFlow, Question, StepRecord, action, flow_step, target};

pub(super) fn ivr_path(steps: &[StepRecord], user: &AuthenticatedUser) -> Vec<IvrPathFlow> {
    let describe = |steps: &[StepRecord]| IvrPathFlow {
        title: display_name(user, "Flow", &steps[0].flow),
        choices: steps.iter().filter_map(|step| choice(step, user)).collect(),
    };
    steps.chunk_by(|one, other| one.flow == other.flow).map(describe).collect()
}

/// Returns what the caller chose at a step, if it is a menu. Other input is in the call's variables.
fn choice(step: &StepRecord, user: &AuthenticatedUser) -> Option<IvrPathChoice> {
    let at = usize::try_from(step.step).ok()?.checked_sub(1)?;
    let flow_step::Kind::Ask(question) = user.flow(&step.flow)?.steps.get(at)?.kind.as_ref()?
    else {
        return None;
    };
    let destination = match chosen_action(question, &step.pressed)? {
        action::Kind::MoveTo(queue) | action::Kind::CallBack(queue) => {
            display_name(user, "Queue", queue)
        }
        action::Kind::Forward(to) | action::Kind::Go(to) => match to.kind.as_ref()? {
            target::Kind::Queue(queue) => display_name(user, "Queue", queue),
            target::Kind::Agent(agent) => display_name(user, "Agent", agent),
            // The next flow is named in the path anyway.
            _ => String::new(),
        },
        _ => String::new(),
    };
    Some(IvrPathChoice { input: step.pressed.clone(), destination })
}

fn chosen_action<'a>(question: &'a Question, input: &str) -> Option<&'a action::Kind> {
    let by_key = question.keys.iter().find(|it| it.key == input).map(|it| &it.action);
    let by_intent = || question.intents.iter().find(|it| it.name == input).map(|it| &it.action);
    by_key.or_else(by_intent)?.as_ref()?.kind.as_ref()
}

fn display_name(user: &AuthenticatedUser, kind: &str, name: &str) -> String {
    Some(user.title_of(kind, name)).filter(|title| !title.is_empty()).unwrap_or(name).to_owned()
}
