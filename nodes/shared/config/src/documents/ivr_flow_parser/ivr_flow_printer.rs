//! Prints IVR flows as YAML.

use api_types::v1::{
    Action, Flow, FlowKey, FlowStep, Question, SplitBranch, flow_step::Kind as ActionKind,
};

use super::{
    AGENT_REQUEST, dtmf_input_step::AGAIN, http_lookup_step::print_http_lookup,
    set_step::print_set_step, slot_step::print_slot, speech_intents::print_intent,
    speech_menu_settings::print_menu_settings, voice_bot_step::print_bot_step,
};
use crate::documents::{
    audio_prompt_yaml::{print_speech, print_texts_by_language},
    routing_yaml, sms,
};
use crate::yaml::yaml_builder::{YamlMappingBuilder, YamlOutput, print_duration};

pub(crate) fn print_flow(flow: &Flow) -> YamlMappingBuilder {
    let mut mapping = YamlMappingBuilder::document("Flow", &flow.name);
    if let Some(action) = &flow.agent_request {
        mapping = mapping.with(AGENT_REQUEST, routing_yaml::print_action(action));
    }
    mapping.list("steps", flow.steps.iter().map(print_step))
}

fn print_step(step: &FlowStep) -> YamlOutput {
    let mut mapping = YamlMappingBuilder::default().text("label", &step.label);
    if let Some(when) = &step.when {
        mapping = mapping.with("when", routing_yaml::print_condition(when));
    }
    mapping = match &step.kind {
        Some(ActionKind::Say(speech)) => mapping.with("say", print_speech(speech)),
        Some(ActionKind::Ask(question)) => print_ask_step(mapping, question),
        Some(ActionKind::WaitSeconds(seconds)) => mapping.with("wait", print_duration(*seconds)),
        Some(ActionKind::Set(set)) => mapping.with("set", print_set_step(set)),
        Some(ActionKind::Split(split)) => {
            mapping.list("split", split.branches.iter().map(print_branch))
        }
        Some(ActionKind::LookUp(lookup)) => print_http_lookup(mapping, lookup),
        Some(ActionKind::Sms(sms)) => mapping.with("sms", sms::print_step(sms)),
        Some(ActionKind::Robot(bot)) => print_bot_step(mapping, bot),
        Some(ActionKind::Act(action)) => with_action(mapping, action)
            .duration("ring", step.ring_seconds)
            .boolean("press-a-key", step.key),
        None => mapping,
    };
    match &step.otherwise {
        Some(action) => mapping.with("otherwise", routing_yaml::print_action(action)).build(),
        None => mapping.build(),
    }
}

/// Adds an action to a mapping that has other fields.
pub(super) fn with_action(mapping: YamlMappingBuilder, action: &Action) -> YamlMappingBuilder {
    match routing_yaml::print_action(action) {
        YamlOutput::Map(fields) => {
            fields.into_iter().fold(mapping, |mapping, (name, value)| mapping.with(&name, value))
        }
        YamlOutput::Text(name) => mapping.boolean(&name, true),
        _ => mapping,
    }
}

fn print_branch(branch: &SplitBranch) -> YamlOutput {
    let mapping = YamlMappingBuilder::default().number("percent", branch.percent);
    branch.action.iter().fold(mapping, with_action).build()
}

fn print_ask_step(mapping: YamlMappingBuilder, question: &Question) -> YamlMappingBuilder {
    let key = |key: &FlowKey| match &key.action {
        Some(act) => routing_yaml::print_action(act),
        None => YamlOutput::text(AGAIN),
    };
    let mut mapping = match &question.prompt {
        Some(speech) => mapping.with("ask", print_speech(speech)),
        None => mapping,
    };
    mapping = print_slot(mapping.text("keep", &question.keep), question);
    if !question.keep.is_empty() && question.slot_type == 0 {
        let (min, max) = (question.digits_min, question.digits_max);
        mapping = mapping.with(
            "digits",
            YamlOutput::Text(if min == max { max.to_string() } else { format!("{min}-{max}") }),
        );
    }
    mapping = mapping
        .boolean("secret", question.secret)
        .with_if("csat", question.marks > 0, || match question.csat_from_zero {
            true => YamlOutput::Text(format!("0-{}", question.marks)),
            false => YamlOutput::Number(question.marks),
        })
        .boolean("speech", question.speech)
        .boolean("always-confirm", question.always_confirm)
        .text("keypad-prompt", &question.keypad_prompt)
        .duration("wait", question.wait_seconds)
        .number("tries", question.tries)
        .number("extensions", question.extensions)
        .map("intents", question.intents.iter().map(print_intent));
    mapping = print_menu_settings(mapping, question)
        .map("keys", question.keys.iter().map(|known| (known.key.clone(), key(known))));

    let buttons = question.keys.iter().filter(|it| !it.button.is_empty());
    mapping = mapping
        .map("buttons", buttons.map(|it| (it.key.clone(), print_texts_by_language(&it.button))));
    match &question.otherwise {
        Some(act) => mapping.with("otherwise", routing_yaml::print_action(act)),
        None => mapping,
    }
}
