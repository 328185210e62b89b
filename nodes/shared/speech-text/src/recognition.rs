//! Turns an engine's text into the result of a recognition.

use std::cell::Cell;

use core_types::v1::{
    IntentExplanation, MatchReason, MeaningStatus, RecognitionOutcome, RecognitionResult,
    SentenceMatch, SlotType, SpeechCommand, SpeechGrammar,
};

use crate::{
    choices::{choice_by_number, without_rejections},
    commands::{WaitRequest, agent_intent, find_command, find_wait_request},
    hallucinations::{has_subtitle_sentence, is_filler, is_hallucination, without_annotations},
    hint_list::Echo,
    intent_decision::{decide, explain},
    language::Language,
    meaning::{Meaning, topics},
    negation::is_negation,
    redaction::{has_card_data, redact_digits},
    repetition::{echo_or_insistence, first_repetition},
    slots::{self, SlotContext},
    spoken_digits,
    tokenizer::{Word, truncate, words},
    yes_no::{Answer, after_answer, find_answers, split_at_self_correction},
};

/// An utterance lasts at most 20 seconds. Text beyond these limits is ignored.
const MAX_UTTERANCE_CHARS: usize = 2_000;
const MAX_UTTERANCE_WORDS: usize = 100;

/// The limit of `RecognitionResult.text`.
const MAX_RESULT_CHARS: usize = 200;

/// What an engine has heard.
#[derive(Clone, Copy, Debug, Default)]
pub struct Heard<'a> {
    /// The transcript.
    pub text: &'a str,
    /// True if the engine has little confidence in the transcript, so that the caller must confirm
    /// the answer.
    pub is_doubtful: bool,
    /// The scores of the transcript's [`meaning_input`], if an embeddings service is available.
    pub meaning: Option<&'a Meaning>,
}

/// Matches a text with a grammar, as if an engine had recognised it without errors.
pub fn interpret(grammar: &SpeechGrammar, text: &str) -> RecognitionResult {
    interpret_heard(grammar, Heard { text, ..Heard::default() })
}

/// Matches what a caller said with a grammar.
///
/// The outcome is `MATCH` only for a command, a slot value, clear digits, or if exactly one intent
/// clearly fits and is not negated. Invented text and an echo of the hints give `NO_SPEECH`, without
/// any text.
pub fn interpret_heard(grammar: &SpeechGrammar, heard: Heard<'_>) -> RecognitionResult {
    interpret_with_reason(grammar, heard, &Cell::default())
}

/// Matches a typed sentence as [`interpret_heard`] does, and explains the result. `meaning` has the
/// scores, or the status and the message that say why there are none.
pub fn match_sentence(
    grammar: &SpeechGrammar,
    text: &str,
    meaning: Result<Option<&Meaning>, (MeaningStatus, &str)>,
) -> SentenceMatch {
    let (status, error) = meaning.err().unwrap_or((MeaningStatus::Used, ""));
    let (meaning, reason) = (meaning.unwrap_or_default(), Cell::default());
    let result =
        interpret_with_reason(grammar, Heard { text, is_doubtful: false, meaning }, &reason);

    let is_about_intents = result.outcome() != RecognitionOutcome::NoSpeech
        && result.command() == SpeechCommand::Unspecified
        && Answer::from_intent(&result.intent).is_none()
        && meaning_input(grammar, text).is_some();
    let explanation = reason.get().filter(|_| is_about_intents).map(|reason| IntentExplanation {
        meaning: status.into(),
        meaning_error: error.to_owned(),
        ..explain(grammar, reason, meaning)
    });
    SentenceMatch { recognition: Some(result), explanation }
}

/// Returns the text whose embedding an utterance needs, with long numbers redacted. Returns `None`
/// if its meaning cannot change the result, as for a plain yes in a confirmation.
pub fn meaning_input(grammar: &SpeechGrammar, text: &str) -> Option<String> {
    topics(grammar).next()?;
    let language = Language::from_code(&grammar.language);
    let speech = without_annotations(truncate(text, MAX_UTTERANCE_CHARS));
    let words: Vec<Word> = words(&speech, language).take(MAX_UTTERANCE_WORDS).collect();
    let request =
        if grammar.offered_answer.is_empty() { &words[..] } else { after_answer(&words, language) };
    let start = request.first().filter(|_| !is_filler(request))?.range.start;
    Some(redact_digits(&speech[start..], &grammar.language).trim().to_owned())
}

/// Sets `reason` if the utterance is compared with intents.
fn interpret_with_reason(
    grammar: &SpeechGrammar,
    heard: Heard<'_>,
    reason: &Cell<Option<MatchReason>>,
) -> RecognitionResult {
    let language = Language::from_code(&grammar.language);
    let examined = truncate(heard.text, MAX_UTTERANCE_CHARS);
    let speech = without_annotations(examined);
    let words: Vec<Word> = words(&speech, language).take(MAX_UTTERANCE_WORDS).collect();

    if is_hallucination(examined) || has_subtitle_sentence(&speech, &words) {
        // An impatient caller repeats a word just as an engine in a decoding loop does.
        let once = first_repetition(&speech, &words)
            .map(|text| interpret_heard(grammar, Heard { text, is_doubtful: true, ..heard }));
        let is_answer = |result: &RecognitionResult| {
            result.outcome() != RecognitionOutcome::NoMatch && result.value.is_empty()
        };
        return once.filter(is_answer).unwrap_or_else(no_speech);
    }
    let echo = echo_or_insistence(grammar, &words, language);
    if echo == Echo::Certain {
        return no_speech();
    }

    let utterance = Utterance {
        grammar,
        language,
        speech: &speech,
        meaning: heard.meaning,
        reason,
        // The ignored part may hold a negation or more digits.
        is_complete: examined.len() == heard.text.len() && words.len() < MAX_UTTERANCE_WORDS,
        is_doubtful: heard.is_doubtful || echo == Echo::Possible,
    };
    let result = match utterance.understand(&words) {
        Some(result) => result,
        None if is_filler(&words) => return no_speech(),
        None => with_outcome(RecognitionOutcome::NoMatch),
    };
    RecognitionResult { text: display_text(&speech, &grammar.language), ..result }
}

/// Real speech, and the grammar that it is matched with.
struct Utterance<'a> {
    grammar: &'a SpeechGrammar,
    language: Language,
    speech: &'a str,
    meaning: Option<&'a Meaning>,
    reason: &'a Cell<Option<MatchReason>>,
    is_complete: bool,
    is_doubtful: bool,
}

impl Utterance<'_> {
    /// Returns the command, the answer, or the reply to a confirmation.
    fn understand(&self, words: &[Word]) -> Option<RecognitionResult> {
        let command = find_command(words, self.language).filter(|_| self.grammar.accepts_commands);
        let Some(command) = command else { return self.match_unless_waiting(words) };

        // The menu's own intents take precedence. In a confirmation, "no" is not one of them.
        let own = self.match_intent(after_answer(words, self.language)).filter(is_certain);
        let intent = own.map(|own| own.intent).or_else(|| {
            let intent = agent_intent(&self.grammar.intents, self.language);
            intent.filter(|_| command == SpeechCommand::Agent).map(str::to_owned)
        });
        Some(match intent {
            Some(intent) if intent == self.grammar.offered_answer => reply(Answer::Yes, true),
            Some(intent) => RecognitionResult { intent, ..matched(true) },
            None => RecognitionResult { command: command.into(), ..matched(true) },
        })
    }

    /// Returns the answer or the reply to a confirmation, unless the caller only asks for time.
    fn match_unless_waiting(&self, words: &[Word]) -> Option<RecognitionResult> {
        let answer = match self.grammar.offered_answer.is_empty() {
            true => self.match_answer(words),
            false => self.match_reply(words),
        };
        let request = find_wait_request(words, self.language).filter(|_| self.grammar.accepts_wait);
        let is_waiting = match (request, &answer) {
            (None, _) => false,
            (Some(_), None) => true,
            // Any words are valid free text.
            (Some(_), Some(_)) if self.grammar.slot_type() == SlotType::Text => true,
            (Some(WaitRequest::Possible), Some(answer)) => !is_certain(answer),
            // "The second" names a day or a choice, and a menu may have an intent for holding.
            (Some(WaitRequest::Certain), Some(answer)) => {
                let is_amount = self.grammar.slot_type() == SlotType::Amount;
                !is_certain(answer) || is_amount || !answer.digits.is_empty()
            }
        };
        let wait = RecognitionResult { command: SpeechCommand::Wait.into(), ..matched(true) };
        if is_waiting { Some(wait) } else { answer }
    }

    /// Reads `words` as an answer to the question itself.
    fn match_answer(&self, words: &[Word]) -> Option<RecognitionResult> {
        let mut result =
            (self.match_slot(words)).or_else(|| self.match_digits(words)).or_else(|| match self
                .grammar
                .slot_type()
            {
                SlotType::Choice => self.match_choice(words),
                _ => self.match_self_correction(words).or_else(|| self.match_intent(words)),
            })?;
        if self.is_doubtful || !self.is_complete {
            result.set_outcome(RecognitionOutcome::Uncertain);
        }
        Some(result)
    }

    /// Reads the reply to a confirmation: yes, no, or a correction such as "No, I need support".
    fn match_reply(&self, words: &[Word]) -> Option<RecognitionResult> {
        let answers = find_answers(words, self.language);
        // Both a yes and a no make an unclear yes, after which the caller is asked again.
        let said = if answers.found.len() > 1 {
            Some(Answer::Yes)
        } else {
            answers.found.first().copied()
        };
        let is_clear = answers.is_clear && self.is_complete;
        let rest = after_answer(words, self.language);
        let is_negated = rest.iter().any(|word| is_negation(&word.text, self.language));
        let plain = match said {
            Some(said) => Some(reply(said, is_clear)),
            // "Not Tuesday" declines the offer, but "I am not sure" does not.
            None => (is_negated && !answers.has_doubt).then(|| reply(Answer::No, false)),
        };

        // Any words are valid free text, and courtesies after a yes often resemble some intent.
        let is_text = self.grammar.slot_type() == SlotType::Text;
        let is_menu =
            self.grammar.slot_type() == SlotType::Unspecified && self.grammar.digits_max == 0;
        let is_objection = find_answers(rest, self.language).has_disagreement;
        if (said == Some(Answer::Yes) && is_clear && (is_text || is_menu))
            || (is_text && (is_negated || answers.has_doubt || is_objection || is_filler(rest)))
        {
            return plain;
        }
        let is_yes_or_no = |it: &RecognitionResult| Answer::from_intent(&it.intent).is_some();
        let Some(mut answer) = self.match_answer(rest).filter(|it| !is_yes_or_no(it)) else {
            return plain;
        };

        if [&answer.intent, &answer.digits, &answer.value].contains(&&self.grammar.offered_answer) {
            // The caller has repeated the offer, which is a yes unless they object to it, as in
            // "Tuesday is wrong". The negation in an intent's phrase "does not work" is no objection.
            return match said {
                None if !is_menu && (is_negated || answers.has_disagreement) => {
                    Some(reply(Answer::No, false))
                }
                None if answers.has_disagreement || answers.has_doubt => {
                    Some(reply(Answer::Yes, false))
                }
                None if is_certain(&answer) => {
                    Some(reply(Answer::Yes, !is_menu || self.names_offer(rest)))
                }
                Some(_) if answers.is_yes_with_remainder && self.is_complete => {
                    let is_agreed = match is_menu {
                        true => {
                            self.names_offer(rest) || answers.has_plain_yes && is_certain(&answer)
                        }
                        false => is_certain(&answer),
                    };
                    Some(reply(Answer::Yes, is_agreed))
                }
                _ => plain.or_else(|| Some(reply(Answer::Yes, false))),
            };
        }
        if said.is_some_and(|said| said == Answer::Yes || !is_clear) {
            answer.set_outcome(RecognitionOutcome::Uncertain);
        }
        if answer.alternative == self.grammar.offered_answer {
            answer.alternative.clear();
        }
        Some(answer)
    }

    /// Returns true if the words contain a phrase of the offered intent. A similar meaning is not
    /// enough, because embeddings hardly tell keeping a contract from cancelling it.
    fn names_offer(&self, words: &[Word]) -> bool {
        let decision = decide(self.grammar, words, self.language, None);
        decision.is_certain() && decision.intent == self.grammar.offered_answer
    }

    fn match_slot(&self, words: &[Word]) -> Option<RecognitionResult> {
        let grammar = self.grammar;
        let slot_type = match grammar.slot_type() {
            SlotType::Date => slots::SlotType::Date,
            SlotType::Time => slots::SlotType::Time,
            SlotType::Amount => slots::SlotType::Amount,
            SlotType::Text => slots::SlotType::Text,
            SlotType::Choice | SlotType::Unspecified => return None,
        };
        if !self.is_complete || is_filler(words) {
            return None;
        }
        // A sign such as `$` may precede the first word.
        let before = &self.speech[..words.first()?.range.start];
        let start = before.trim_end_matches(|c: char| !c.is_whitespace() && !c.is_alphanumeric());
        let text = &self.speech[start.len()..];

        let language = match grammar.country.is_empty() || grammar.language.contains('-') {
            true => grammar.language.clone(),
            false => format!("{}-{}", grammar.language, grammar.country),
        };
        let context = SlotContext {
            language: &language,
            today: grammar.today.parse().ok()?,
            prefers_past: grammar.prefers_past,
            requires_year: grammar.requires_year,
            offered: &grammar.offered_answer,
        };
        let slot = slots::parse(slot_type, text, &context)?;
        // Free text is stored without redaction, so that an address keeps its numbers.
        let has_card = |text: &str| has_card_data(text, &grammar.language);
        if slot_type == slots::SlotType::Text && (has_card(text) || has_card(&slot.value)) {
            return None;
        }
        let alternative = slot.alternative.unwrap_or_default();
        let time =
            (slot_type == slots::SlotType::Date).then(|| slots::time_beside_date(text, &context));
        let times = time.flatten().into_iter().flat_map(|it| [Some(it.value), it.alternative]);
        let times = times.flatten().collect();
        Some(RecognitionResult { value: slot.value, alternative, times, ..matched(true) })
    }

    /// Offers the last request in an answer such as "billing, no wait, support".
    fn match_self_correction(&self, words: &[Word]) -> Option<RecognitionResult> {
        let (before, after) = split_at_self_correction(words, self.language)?;
        let (first, last) = (self.match_intent(before)?, self.match_intent(after)?);
        (first.intent != last.intent)
            .then(|| RecognitionResult { intent: last.intent, ..matched(false) })
    }

    /// Matches a choice by its words or by its number. A choice that is rejected is not offered.
    fn match_choice(&self, words: &[Word]) -> Option<RecognitionResult> {
        let affirmed = without_rejections(words, self.language);
        let has_rejection = affirmed.len() < words.len();
        let is_wanted = |result: &RecognitionResult| {
            is_certain(result) || !has_rejection || self.match_intent(&affirmed).is_some()
        };
        self.match_intent(words).filter(is_wanted).or_else(|| {
            let choice =
                choice_by_number(&self.grammar.intents, self.speech, &affirmed, self.language)?;
            Some(RecognitionResult { intent: choice.name.clone(), ..matched(true) })
        })
    }

    fn match_digits(&self, words: &[Word]) -> Option<RecognitionResult> {
        if self.grammar.digits_max == 0 || !self.is_complete {
            return None;
        }
        let length = self.grammar.digits_min.max(1) as usize..=self.grammar.digits_max as usize;
        let number = spoken_digits::parse(self.speech, words, self.language, &length)?;
        Some(RecognitionResult { digits: number.digits, ..matched(number.is_certain) })
    }

    fn match_intent(&self, words: &[Word]) -> Option<RecognitionResult> {
        if words.is_empty() {
            return None;
        }
        let decision = decide(self.grammar, words, self.language, self.meaning);
        self.reason.set(Some(decision.reason));
        let result = matched(decision.is_certain());
        let (intent, alternative) = (decision.intent, decision.alternative);
        (!intent.is_empty()).then_some(RecognitionResult { intent, alternative, ..result })
    }
}

fn reply(answer: Answer, is_clear: bool) -> RecognitionResult {
    RecognitionResult { intent: answer.intent().to_owned(), ..matched(is_clear) }
}

fn is_certain(result: &RecognitionResult) -> bool {
    result.outcome() == RecognitionOutcome::Match
}

fn matched(is_certain: bool) -> RecognitionResult {
    with_outcome(if is_certain { RecognitionOutcome::Match } else { RecognitionOutcome::Uncertain })
}

fn no_speech() -> RecognitionResult {
    with_outcome(RecognitionOutcome::NoSpeech)
}

fn with_outcome(outcome: RecognitionOutcome) -> RecognitionResult {
    RecognitionResult { outcome: outcome.into(), ..RecognitionResult::default() }
}

/// Returns the text on one line. It is redacted before it is cut, so that no part of a long number
/// remains.
fn display_text(text: &str, language: &str) -> String {
    let redacted = redact_digits(text, language);
    let parts = redacted.split(|c: char| c.is_whitespace() || c.is_control());
    let line = parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ");
    truncate(&line, MAX_RESULT_CHARS).trim_end().to_owned()
}
