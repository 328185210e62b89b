//! Checks the variables that an IVR step reads aloud, and takes the step's fallback if a value is
//! invalid or ambiguous.

use cluster_version::Feature;
use core_types::v1::flow_step::Kind as ActionKind;
use core_types::v1::{FlowStep, PromptTranslation, SpeechPart, SpokenAs};
use core_types::{SENTENCE_CHARS_MAX, TextPiece, language_tags, text_pieces};
use expressions::Error;
use spoken_values::{Locale, SpokenValue, ValueError};

use super::IvrHooks;
use super::flow_steps::{record_step, take_fallback};
use crate::context::Context;
use crate::dtmf_rules::has_placeholders;
use crate::slab_table::CallKey;
use crate::state_machine_output::SpeechError;
use crate::{business_hours, caller_details};

/// The reason why a variable is not read aloud.
pub(super) enum UnspokenVariable {
    /// The variable is unset or empty.
    Missing,
    /// The variable's value is invalid or ambiguous.
    Invalid(ValueError),
    /// The variable should be a caller's name but is not. A greeting works without it.
    NoName,
    /// A text cannot be filled in.
    Text(Error),
}

/// Returns the announcement part that reads a variable aloud, such as `=money:12.50 EUR`. The
/// value is rewritten so that gateways need no locale to interpret it.
pub(super) fn spoken_variable(
    cx: &Context,
    key: CallKey,
    part: &SpeechPart,
) -> Result<String, UnspokenVariable> {
    if !part.text.is_empty() {
        return sentence(cx, key, &part.text)
            .map(|it| format!("=say:{it}"))
            .map_err(UnspokenVariable::Text);
    }
    let call = &cx.calls[key];
    let format = SpokenAs::WORDS.iter().find(|word| word.value == part.spoken);
    let format = format.ok_or(UnspokenVariable::Invalid(ValueError::UnknownFormat))?.word;
    let value = caller_details::variable_value(cx, call, &part.value);
    if part.spoken() == SpokenAs::Name {
        let name = value.filter(|name| core_types::is_speakable_name(name));
        return name.map(|name| format!("={format}:{name}")).ok_or(UnspokenVariable::NoName);
    }
    let value = value.ok_or(UnspokenVariable::Missing)?;
    // Replicas do not know secret DTMF digits, so only the gateway can check them.
    if !Feature::StrictSpokenValues.is_enabled(cx.cluster_version) || has_placeholders(value) {
        return Ok(format!("={format}:{value}"));
    }
    if value.trim().is_empty() {
        return Err(UnspokenVariable::Missing);
    }
    let centre_language = if cx.centre.language.is_empty() { "en" } else { &cx.centre.language };
    let call_language = caller_details::language_of(cx, call);
    // The previous release knows the conventions neither of Spanish nor of a tag with a region.
    let is_known = |tag: &str| {
        Feature::LanguageTags.is_enabled(cx.cluster_version) || tag.len() <= 2 && tag != "es"
    };
    let locale = Locale {
        languages: [centre_language, &call_language]
            .map(|it| if is_known(it) { it } else { "und" }),
        country: &cx.centre.country,
        utc_offset: &|instant| business_hours::offset(cx.zone.as_ref(), instant),
    };
    let value = SpokenValue::parse(format, value, &locale).map_err(UnspokenVariable::Invalid)?;
    Ok(format!("={format}:{value}"))
}

/// Returns a text in the call's language, with the values of its variables.
fn sentence(cx: &Context, key: CallKey, texts: &[PromptTranslation]) -> Result<String, Error> {
    let call = &cx.calls[key];
    let language = caller_details::language_of(cx, call);
    let text = fill_text(texts, [&language, &cx.centre.language], &|name| {
        let is_secret = call.variables().any(|it| it.name == name && it.secret);
        let value = caller_details::variable_value(cx, call, name).filter(|_| !is_secret);
        value.or(match name {
            "caller" => Some(call.caller()),
            "number" => Some(&call.number),
            _ => None,
        })
    })?;
    match text.chars().count() <= SENTENCE_CHARS_MAX {
        true => Ok(text.replace(char::is_control, " ")),
        false => Err(Error::new(format!("it has more than {SENTENCE_CHARS_MAX} characters"))),
    }
}

/// Returns the text for a customer's and the tenant's language, with each `{NAME}` replaced.
pub(crate) fn fill_text<'a>(
    texts: &[PromptTranslation],
    languages: [&str; 2],
    value_of: &dyn Fn(&str) -> Option<&'a str>,
) -> Result<String, Error> {
    let text = language_tags::choose(texts, |it| &it.language, languages).map_or("", |it| &it.text);
    let filled = text_pieces(text).map(|piece| match piece {
        TextPiece::Words(words) => Ok(words),
        TextPiece::Variable(name) => {
            value_of(name).ok_or_else(|| Error::new(format!("the variable {name} is not set")))
        }
    });
    filled.collect()
}

/// Takes the step's fallback and returns true if the step cannot read one of its variables
/// aloud. None of the step's prompts is played, because a sentence without its value misleads.
pub(super) fn fall_back_if_unspeakable(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    step: &FlowStep,
) -> bool {
    let Some(reason) = speech_error(cx, key, step) else { return false };
    record_step(cx, key);
    let call = cx.calls[key].id();
    let execution = cx.calls.execution_mut(key);
    if matches!(step.kind, Some(ActionKind::Ask(_))) {
        // Digits that were meant for this question must not answer another one.
        execution.type_ahead.clear();
    }
    let (flow, step) = (execution.flow.clone(), u32::from(execution.step) + 1);
    let record = cx.calls.attributes_mut(key).steps.last_mut();
    if let Some(record) = record.filter(|record| record.step == step && record.flow == *flow) {
        record.speech_error.clone_from(&reason);
    }
    cx.out.speech_errors.push(SpeechError { call, flow, step, reason });
    take_fallback(cx, key);
    true
}

/// Describes the first variable that prevents a step from being played.
fn speech_error(cx: &Context, key: CallKey, step: &FlowStep) -> Option<String> {
    let speech = match step.kind.as_ref()? {
        _ if !Feature::StrictSpokenValues.is_enabled(cx.cluster_version) => return None,
        ActionKind::Say(speech) => speech,
        ActionKind::Ask(question) => question.prompt.as_ref()?,
        _ => return None,
    };
    speech.parts.iter().filter(|part| part.prompt.is_empty()).find_map(|part| {
        let cause = match spoken_variable(cx, key, part).err()? {
            UnspokenVariable::Text(error) => return Some(format!("cannot say the text: {error}")),
            UnspokenVariable::Invalid(error) => error.to_string(),
            UnspokenVariable::Missing if step.otherwise.is_some() => "it is not set".to_owned(),
            UnspokenVariable::Missing | UnspokenVariable::NoName => return None,
        };
        Some(format!("cannot say the variable {}: {cause}", part.value))
    })
}
