//! Prints IVR flows as YAML.

use api_types::v1::{Flow, FlowKey, FlowSet, FlowStep, Question, flow_step::Kind as ActionKind};

use super::{
    AGENT_REQUEST, dtmf_input_step::AGAIN, http_lookup_step::print_http_lookup,
    slot_step::print_slot, speech_intents::print_intent, speech_menu_settings::print_menu_settings,
    voice_bot_step::print_bot_step,
};
use crate::documents::{audio_prompt_yaml::print_speech, routing_yaml::print_skill_requirements};
use crate::documents::{routing_yaml, sms};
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
    match &step.kind {
        Some(ActionKind::Say(speech)) => {
            mapping = mapping.with("say", print_speech(speech));
            if let Some(action) = &step.otherwise {
                mapping = mapping.with("otherwise", routing_yaml::print_action(action));
            }
            mapping.build()
        }
        Some(ActionKind::Ask(question)) => print_ask_step(mapping, question).build(),
        Some(ActionKind::WaitSeconds(seconds)) => {
            mapping.with("wait", print_duration(*seconds)).build()
        }
        Some(ActionKind::Set(set)) => mapping.with("set", print_set_step(set)).build(),
        Some(ActionKind::LookUp(lookup)) => print_http_lookup(mapping, lookup).build(),
        Some(ActionKind::Sms(sms)) => mapping.with("sms", sms::print_step(sms)).build(),
        Some(ActionKind::Robot(bot)) => print_bot_step(mapping, bot).build(),
        Some(ActionKind::Act(act)) => match routing_yaml::print_action(act) {
            YamlOutput::Map(fields) => fields
                .into_iter()
                .fold(mapping, |mapping, (action_name, value)| mapping.with(&action_name, value))
                .duration("ring", step.ring_seconds)
                .boolean("press-a-key", step.key)
                .build(),
            YamlOutput::Text(action_name) => mapping.boolean(&action_name, true).build(),
            _ => mapping.build(),
        },
        None => mapping.build(),
    }
}

fn print_set_step(set: &FlowSet) -> YamlOutput {
    YamlMappingBuilder::default()
        .number("priority", set.priority)
        .duration("boost", set.boost_seconds)
        .map("skills", print_skill_requirements(&set.skills))
        .text("language", &set.language)
        .map(
            "data",
            set.data
                .iter()
                .map(|variable| (variable.name.clone(), YamlOutput::text(&variable.value))),
        )
        .build()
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
    match &question.otherwise {
        Some(act) => mapping.with("otherwise", routing_yaml::print_action(act)),
        None => mapping,
    }
}
