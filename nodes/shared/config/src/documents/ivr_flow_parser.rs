//! Parses the YAML documents that define IVR flows, without checking references to other documents.

mod dtmf_input_step;
mod http_lookup_step;
mod ivr_flow_printer;
mod ivr_step_reachability;
mod set_step;
mod slot_step;
mod speech_intents;
mod speech_menu_settings;
mod split_step;
mod voice_bot_step;

use api_types::v1::{
    Action, ComputedTargetKind, Condition, Document, Flow, FlowStep, action, document,
    flow_step::Kind as ActionKind, target,
};
use cluster_version::Feature;

use super::{audio_prompt_yaml::parse_speech, routing_conditions, routing_rules, sms};
use crate::limits;
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_field_reader::YamlFieldReader,
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::read_items,
};

pub(crate) use self::{
    dtmf_input_step::unsupported_csat_scale, ivr_flow_printer::print_flow,
    speech_menu_settings::unsupported_phrases,
};

/// The routing actions that an IVR step may use.
pub(crate) const FLOW_ACTIONS: [&str; 13] = [
    "queue",
    "agent",
    "number",
    "sip",
    "flow",
    "voicemail",
    "jump",
    "callback",
    "hang-up",
    "recording",
    "do-not-call",
    "call",
    "return",
];
/// The key of the action for callers who ask for an agent.
const AGENT_REQUEST: &str = "agent-request";
/// The syntax of each kind of IVR step, listed in the error message for an invalid step.
const STEP_ALLOWED: &str = "{ say: PROMPT }, { ask: PROMPT, keys: ... }, { wait: 10s }, { set: ... }, \
    { http-lookup: URL, keep: ... }, { bot: URL }, { sms: TEMPLATE }, { recording: start }, \
    a destination such as { queue: NAME }, { jump: LABEL }, { call: FLOW }, { split: ... }, \
    return, do-not-call, hang-up";

pub(crate) fn parse_flow(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Flow {
    let Some(node) = fields.require("steps", STEP_ALLOWED, diagnostics) else {
        fields.take(AGENT_REQUEST, diagnostics);
        return Flow { name, ..Flow::default() };
    };
    let (line, errors) = (node.line, diagnostics.errors.len());
    let agent_request = fields.take(AGENT_REQUEST, diagnostics).and_then(|node| {
        routing_rules::parse_action(node, AGENT_REQUEST, &FLOW_ACTIONS, diagnostics)
    });
    let mut steps = Vec::new();
    let mut lines = Vec::new();
    for (path, item) in read_items(node, "steps", limits::STEPS_MAX, diagnostics) {
        lines.push(item.line);
        steps.extend(parse_step(item, &path, diagnostics));
    }
    if diagnostics.errors.len() == errors {
        if steps.is_empty() {
            diagnostics.report(line, "steps", "the flow has no steps", STEP_ALLOWED);
        } else {
            let agent_jump = jump_label(agent_request.as_ref()).zip(fields.line_of(AGENT_REQUEST));
            ivr_step_reachability::check(&steps, &lines, agent_jump, diagnostics);
        }
    }
    Flow { name, steps, agent_request }
}

fn parse_step(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<FlowStep> {
    if let YamlValue::Text(_) = node.value {
        // The step is a bare word such as `hang-up`.
        let act = routing_rules::parse_action(node, path, &FLOW_ACTIONS, diagnostics)?;
        return Some(FlowStep { kind: Some(ActionKind::Act(act)), ..FlowStep::default() });
    }
    let errors = diagnostics.errors.len();
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    let (line, label) = (fields.line(), fields.name("label", diagnostics));
    let when_path = fields.path_of("when");
    let when = fields
        .take("when", diagnostics)
        .and_then(|node| routing_conditions::parse_flow_condition(node, &when_path, diagnostics));
    let mut step = FlowStep { label, when, ..FlowStep::default() };
    let path_of = |field: &str| format!("{path}.{field}");
    if let Some(node) = fields.take("say", diagnostics) {
        step.kind = Some(ActionKind::Say(parse_speech(node, &path_of("say"), diagnostics)));
    } else if fields.has("ask") {
        step.kind =
            Some(ActionKind::Ask(dtmf_input_step::parse_ask_step(&mut fields, diagnostics)));
    } else if fields.has("http-lookup") {
        step.kind =
            Some(ActionKind::LookUp(http_lookup_step::parse_http_lookup(&mut fields, diagnostics)));
    } else if let Some(node) = fields.take("sms", diagnostics) {
        step.kind = sms::parse_step(node, &path_of("sms"), diagnostics).map(ActionKind::Sms);
    } else if fields.has("bot") {
        step.kind =
            Some(ActionKind::Robot(voice_bot_step::parse_bot_step(&mut fields, diagnostics)));
    } else if let Some(seconds) =
        fields.duration("wait", &limits::POSITIVE_DURATION_SECONDS, diagnostics)
    {
        step.kind = Some(ActionKind::WaitSeconds(seconds));
    } else if let Some(node) = fields.take("set", diagnostics) {
        step.kind =
            set_step::parse_set_step(node, &path_of("set"), diagnostics).map(ActionKind::Set);
    } else if let Some(node) = fields.take("split", diagnostics) {
        let split = split_step::parse_split(node, &path_of("split"), diagnostics);
        step.kind = Some(ActionKind::Split(split));
    } else if FLOW_ACTIONS.iter().any(|action_name| fields.has(action_name)) {
        let act = routing_rules::take_action(&mut fields, &FLOW_ACTIONS, diagnostics)?;
        if rings_a_phone(&act) {
            step.ring_seconds =
                fields.duration("ring", &limits::RING_SECONDS, diagnostics).unwrap_or_default();
            step.key = fields.boolean("press-a-key", diagnostics);
        }
        step.kind = Some(ActionKind::Act(act));
    } else {
        diagnostics.report(
            line,
            path,
            "the IVR step has no action, such as `say`, `ask` or a destination",
            STEP_ALLOWED,
        );
        return None;
    }

    // An `ask`, `http-lookup` or `bot` step has taken its own.
    if !matches!(step.kind, Some(ActionKind::Ask(_) | ActionKind::LookUp(_) | ActionKind::Robot(_)))
    {
        step.otherwise = fields.take("otherwise", diagnostics).and_then(|node| {
            routing_rules::parse_action(node, &path_of("otherwise"), &FLOW_ACTIONS, diagnostics)
        });
    }
    if step.otherwise.is_some()
        && step.kind.is_some()
        && !can_fail(&step)
        && diagnostics.errors.len() == errors
    {
        let allowed = "only on a step with an expression or a destination; it is not an else branch of `when`";
        diagnostics.report(
            line,
            &path_of("otherwise"),
            "the step cannot fail, so this has no effect",
            allowed,
        );
    }
    fields.finish(diagnostics);
    Some(step)
}

fn rings_a_phone(action: &Action) -> bool {
    match &action.kind {
        Some(action::Kind::Go(target)) => routing_rules::rings_a_phone(target),
        Some(action::Kind::Computed(target)) => {
            matches!(target.kind(), ComputedTargetKind::Agent | ComputedTargetKind::Number)
        }
        _ => false,
    }
}

/// Returns true if a step may take its `otherwise` action.
fn can_fail(step: &FlowStep) -> bool {
    let can_be_refused = |action: &Action| match &action.kind {
        Some(action::Kind::Go(target)) => {
            !matches!(target.kind, Some(target::Kind::Flow(_) | target::Kind::Message(_)))
        }
        kind => matches!(
            kind,
            Some(
                action::Kind::Computed(_)
                    | action::Kind::CallBack(_)
                    | action::Kind::ScheduledCallback(_)
            )
        ),
    };
    step.when.as_ref().is_some_and(|when| !when.expr.is_empty())
        || match &step.kind {
            Some(ActionKind::Say(_)) => true,
            Some(ActionKind::Act(action)) => can_be_refused(action),
            Some(ActionKind::Split(it)) => {
                it.branches.iter().flat_map(|it| &it.action).any(can_be_refused)
            }
            Some(ActionKind::Set(set)) => set.has_expressions(),
            _ => false,
        }
}

/// Returns the first `otherwise` of a step other than `say`, if the cluster version does not support it.
pub(crate) fn unsupported_fallback(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let Some(document::Kind::Flow(flow)) = &document.kind else { return None };
    let is_new = |step: &FlowStep| {
        step.otherwise.is_some() && !matches!(step.kind, Some(ActionKind::Say(_)))
    };
    let index = flow.steps.iter().position(is_new)?;
    (!Feature::StepFallbacks.is_enabled(cluster_version))
        .then(|| (format!("steps[{index}].otherwise"), Feature::StepFallbacks.since()))
}

/// Returns the label of the IVR step that a `jump` action continues at, or `None` for other
/// actions.
fn jump_label(action: Option<&Action>) -> Option<&str> {
    match action?.kind.as_ref()? {
        action::Kind::Jump(label) => Some(label),
        _ => None,
    }
}

/// Returns whether a step has a condition and can therefore be skipped.
fn is_conditional(when: Option<&Condition>) -> bool {
    when.is_some_and(|when| *when != Condition::default())
}
