//! What the configuration checks and the state machine both need to know about the steps of IVR flows.

use crate::v1::{Action, FlowSet, FlowStep, flow_step::Kind};

/// The maximum number of sub-flows inside one another.
pub const SUB_FLOW_DEPTH_MAX: usize = 8;

impl FlowStep {
    /// Returns every action that the step can take.
    #[must_use]
    pub fn actions(&self) -> Vec<&Action> {
        let mut actions = match &self.kind {
            Some(Kind::Act(action)) => vec![action],
            Some(Kind::Ask(ask)) => {
                let keys = ask.keys.iter().flat_map(|key| &key.action);
                keys.chain(ask.intents.iter().flat_map(|intent| &intent.action)).collect()
            }
            Some(Kind::Robot(bot)) => bot.intents.iter().flat_map(|it| &it.action).collect(),
            Some(Kind::Split(split)) => split.branches.iter().flat_map(|it| &it.action).collect(),
            Some(
                Kind::Say(_) | Kind::Sms(_) | Kind::LookUp(_) | Kind::WaitSeconds(_) | Kind::Set(_),
            )
            | None => Vec::new(),
        };
        actions.extend(self.fallback());
        actions
    }

    /// Returns the step's `otherwise` action. Some kinds of step store it in their own message.
    #[must_use]
    pub fn fallback(&self) -> Option<&Action> {
        match &self.kind {
            Some(Kind::Ask(question)) => question.otherwise.as_ref(),
            Some(Kind::LookUp(lookup)) => lookup.otherwise.as_ref(),
            Some(Kind::Robot(bot)) => bot.otherwise.as_ref(),
            _ => self.otherwise.as_ref(),
        }
    }
}

impl FlowSet {
    /// Returns true if the step computes any of its values.
    #[must_use]
    pub fn has_expressions(&self) -> bool {
        !(self.computed_data.is_empty()
            && self.priority_expr.is_empty()
            && self.language_expr.is_empty())
    }
}

/// The maximum length of a sentence for text-to-speech, with the values of its variables.
pub const SENTENCE_CHARS_MAX: usize = 500;

/// A part of the text of a `say` step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextPiece<'a> {
    /// Words that stay as they are.
    Words(&'a str),
    /// The name in `{NAME}`.
    Variable(&'a str),
}

/// Splits a text at its placeholders. Braces around anything but a name are words.
pub fn text_pieces(mut text: &str) -> impl Iterator<Item = TextPiece<'_>> {
    let is_name = |name: &&str| {
        !name.is_empty()
            && name.bytes().all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it))
    };
    std::iter::from_fn(move || {
        let first = text.chars().next()?;
        let name = text.strip_prefix('{').and_then(|rest| Some(rest.split_once('}')?.0));
        if let Some(name) = name.filter(is_name) {
            text = &text[name.len() + 2..];
            return Some(TextPiece::Variable(name));
        }
        let skipped = first.len_utf8();
        let end = text[skipped..].find('{').map_or(text.len(), |at| at + skipped);
        let words;
        (words, text) = text.split_at(end);
        Some(TextPiece::Words(words))
    })
}

/// A year, a month and a day.
type Date = (u32, u32, u32);

/// Parses `17:30`, `1730` or `2031-12-24 17:30` into an optional date, an hour and a minute. The date may not exist.
#[must_use]
pub fn parse_callback_time(text: &str) -> Option<(Option<Date>, u32, u32)> {
    let number = |digits: &str, lengths: &[usize]| {
        let is_plain =
            lengths.contains(&digits.len()) && digits.bytes().all(|it| it.is_ascii_digit());
        digits.parse::<u32>().ok().filter(|_| is_plain)
    };
    let (date, time) = match text.split_once([' ', 'T']) {
        Some((date, time)) => {
            let (year, rest) = date.split_once('-')?;
            let (month, day) = rest.split_once('-')?;
            (Some((number(year, &[4])?, number(month, &[2])?, number(day, &[2])?)), time)
        }
        None => (None, text),
    };

    let (hour, minute) =
        time.split_once(':').or_else(|| time.split_at_checked(time.len().checked_sub(2)?))?;
    let hour = number(hour, &[1, 2]).filter(|it| *it < 24)?;
    let minute = number(minute, &[2]).filter(|it| *it < 60)?;
    Some((date, hour, minute))
}

impl crate::v1::Condition {
    /// Returns true if the condition tests something that a conversation does not have.
    #[must_use]
    pub fn tests_only_calls(&self) -> bool {
        self.estimate_over_seconds > 0
            || !(self.region.is_empty() && self.caller.is_empty() && self.forwarded_from.is_empty())
    }
}

impl crate::v1::SpeechPart {
    /// Returns the names of the variables that the part reads.
    pub fn variables(&self) -> impl Iterator<Item = &str> {
        let pieces = self.text.iter().flat_map(|wording| text_pieces(&wording.text));
        let named = pieces.filter_map(|piece| match piece {
            TextPiece::Variable(name) => Some(name),
            TextPiece::Words(_) => None,
        });
        named.chain(Some(self.value.as_str()).filter(|name| !name.is_empty()))
    }
}

impl crate::v1::FlowStep {
    /// Returns the prompts, variables and texts that the step plays.
    #[must_use]
    pub fn speech_parts(&self) -> &[crate::v1::SpeechPart] {
        use crate::v1::flow_step::Kind;
        match &self.kind {
            Some(Kind::Say(speech)) => &speech.parts,
            Some(Kind::Ask(question)) => question.prompt.as_ref().map_or(&[], |it| &it.parts),
            _ => &[],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{TextPiece::*, *};

    #[test]
    fn only_names_in_braces_are_variables() {
        let pieces: Vec<_> = text_pieces("é {a-b}{c} {d e} {").collect();
        let expected =
            [Words("é "), Variable("a-b"), Variable("c"), Words(" "), Words("{d e} "), Words("{")];
        assert_eq!(pieces, expected);
    }

    #[test]
    fn callback_time_has_three_forms() {
        assert_eq!(parse_callback_time("9:05"), Some((None, 9, 5)));
        assert_eq!(parse_callback_time("1730"), Some((None, 17, 30)));
        assert_eq!(parse_callback_time("2031-12-24T17:30"), Some((Some((2031, 12, 24)), 17, 30)));
        for text in ["", "17", "24:00", "17:60", "+7:30", "é1", "24.12. 17:30", "2031-12-24"] {
            assert_eq!(parse_callback_time(text), None, "{text}");
        }
    }
}
