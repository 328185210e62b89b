//! Checks the answers that agents give to the fields of a queue's call script.

use core_types::v1::{AnswerFormat, ScriptAnswer, ScriptField};

use crate::agents;
use crate::commands::{CommandRejection, invalid, limit_reached};
use crate::context::Context;
use crate::tenant_limits::{SCRIPT_ANSWER_CHARS_MAX, SCRIPT_ANSWERS_MAX};

/// The maximum number of digits before, and after, the decimal point of a number.
const NUMBER_DIGITS_MAX: usize = 15;

/// Checks the new answers against the queue's fields, and adds their labels, author and time.
pub(super) fn complete_answers(
    cx: &Context,
    queue: &str,
    agent: &str,
    answers: &mut [ScriptAnswer],
) -> Result<(), CommandRejection> {
    if answers.len() > SCRIPT_ANSWERS_MAX {
        return limit_reached(&format!("a call can have at most {SCRIPT_ANSWERS_MAX} answers"));
    }
    let fields = agents::script_fields_of(cx, queue);
    for answer in answers.iter_mut().filter(|answer| answer.set_at_ms == 0) {
        let Some(field) = fields.iter().find(|field| field.name == answer.field) else {
            let names: Vec<&str> = fields.iter().map(|field| field.name.as_str()).collect();
            let allowed = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
            return invalid(&format!("the queue's script has no such field (allowed: {allowed})"));
        };
        if let Some(expected) = expected_value(field, &answer.value) {
            return invalid(&format!("the answer to {} must be {expected}", field.name));
        }

        answer.label.clone_from(if field.label.is_empty() { &field.name } else { &field.label });
        answer.format = field.format.max(AnswerFormat::Text.into());
        answer.agent = agent.to_owned();
        answer.set_at_ms = cx.now;
    }
    Ok(())
}

/// Describes the values that a field accepts, unless `value` is one of them.
fn expected_value(field: &ScriptField, value: &str) -> Option<String> {
    match field.format() {
        _ if value.is_empty() => None,
        AnswerFormat::Unspecified | AnswerFormat::Text => {
            let is_valid = value.chars().count() <= SCRIPT_ANSWER_CHARS_MAX
                && !value.contains(char::is_control);
            (!is_valid).then(|| format!("one line of up to {SCRIPT_ANSWER_CHARS_MAX} characters"))
        }
        AnswerFormat::Number => {
            (!is_number(value)).then(|| "a number, such as 42 or -19.90".to_owned())
        }
        AnswerFormat::Choice => (!field.choices.iter().any(|choice| choice == value))
            .then(|| format!("one of: {}", field.choices.join(", "))),
        AnswerFormat::YesNo => (!["yes", "no"].contains(&value)).then(|| "yes or no".to_owned()),
    }
}

fn is_number(value: &str) -> bool {
    let is_digits = |part: &str| {
        (1..=NUMBER_DIGITS_MAX).contains(&part.len()) && part.bytes().all(|it| it.is_ascii_digit())
    };
    value.strip_prefix('-').unwrap_or(value).splitn(2, '.').all(is_digits)
}
