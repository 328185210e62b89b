//! Counts and prints the results of `cordctl flow test`.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use proto::v1::{IntentExplanation, MeaningStatus, Question, RecognitionOutcome, SentenceMatch};
use spreadsheet_import::TestSentence;

use super::sentence_matching::{format_scores, meaning_name, missing_meaning};
use crate::{
    cli_error::CliError,
    json_output::{ToJson as _, impl_to_json},
    output_rendering::{
        OutputRenderer, TextOutputBuffer, format_percent, non_empty, number_cell, text_cell,
    },
    terminal_text::sanitize,
};

/// The text output shows this many confusions and mistakes. JSON output has all.
const LISTED_MAX: usize = 20;
const OUT_OF_SCOPE: &str = "(out of scope)";
const ROUTED: &str = "routed";
const CONFIRMED: &str = "confirmed";
const REJECTED: &str = "rejected";

pub(super) struct MenuTestReport {
    flow: String,
    step: u64,
    /// The explanation of the first sentence that has one. It says whether meaning was compared.
    first_explanation: Option<IntentExplanation>,
    covered: Counts,
    out_of_scope: Counts,
    intents: Vec<Counts>,
    confusions: Vec<Confusion>,
    /// The labels that are not intents of the menu. Their sentences count as out of scope.
    unknown_intents: Vec<String>,
    results: Vec<SentenceResult>,
}

/// What happened to the sentences of one intent, or of several.
#[derive(Default)]
struct Counts {
    intent: String,
    sentences: u64,
    routed_correctly: u64,
    confirmed_correctly: u64,
    routed_wrongly: u64,
    confirmed_wrongly: u64,
    rejected: u64,
}

/// The sentences of one intent that were given another.
struct Confusion {
    expected: String,
    intent: String,
    sentences: u64,
}

struct SentenceResult {
    row: u32,
    text: String,
    /// Empty if the sentence is out of scope.
    expected: String,
    /// [`ROUTED`], [`CONFIRMED`] or [`REJECTED`].
    action: &'static str,
    intent: String,
    alternative: String,
    explanation: Option<IntentExplanation>,
}

impl_to_json! { MenuTestReport as it =>
    flow, step, meaning = it.first_explanation.as_ref().map(|first| meaning_name(first.meaning())),
    accuracy = it.correct() as f64 / it.results.len().max(1) as f64,
    covered, out_of_scope, intents, confusions, unknown_intents, results,
}

impl_to_json! { Counts =>
    intent: OmitEmpty, sentences, routed_correctly, confirmed_correctly, routed_wrongly,
    confirmed_wrongly, rejected,
}

impl_to_json! { Confusion => expected: Nullable, intent, sentences }

impl_to_json! { SentenceResult =>
    row, text, expected: Nullable, action, intent: Nullable, alternative: Nullable, explanation,
}

impl MenuTestReport {
    pub(super) fn new(
        flow: &str,
        step: usize,
        menu: &Question,
        sentences: Vec<TestSentence>,
        matches: Vec<SentenceMatch>,
    ) -> Self {
        let (mut unknown_intents, mut results) = (BTreeSet::new(), Vec::new());
        for (mut sentence, found) in sentences.into_iter().zip(matches) {
            if !sentence.intent.is_empty()
                && menu.intents.iter().all(|it| it.name != sentence.intent)
            {
                unknown_intents.insert(std::mem::take(&mut sentence.intent));
            }
            results.push(SentenceResult::new(menu, sentence, found));
        }

        let (mut covered, mut out_of_scope) = (Counts::default(), Counts::default());
        let mut intents: BTreeMap<&str, Counts> = BTreeMap::new();
        let mut confusions: BTreeMap<(&str, &str), u64> = BTreeMap::new();
        for result in &results {
            let (expected, intent) = (result.expected.as_str(), result.intent.as_str());
            if expected.is_empty() {
                out_of_scope.add(result);
            } else {
                covered.add(result);
                intents.entry(expected).or_default().add(result);
            }
            if !intent.is_empty() && intent != expected {
                *confusions.entry((expected, intent)).or_default() += 1;
            }
        }
        let intents =
            intents.into_iter().map(|(name, it)| Counts { intent: name.to_owned(), ..it });
        let confusions = confusions.into_iter().map(|((expected, intent), sentences)| Confusion {
            expected: expected.to_owned(),
            intent: intent.to_owned(),
            sentences,
        });
        let (intents, mut confusions): (Vec<_>, Vec<_>) = (intents.collect(), confusions.collect());
        confusions.sort_by_key(|it| Reverse(it.sentences));

        Self {
            flow: flow.to_owned(),
            step: step as u64,
            first_explanation: results.iter().find_map(|it| it.explanation.clone()),
            covered,
            out_of_scope,
            intents,
            confusions,
            unknown_intents: unknown_intents.into_iter().collect(),
            results,
        }
    }

    /// Returns why the menu fails a test that requires an accuracy of `percent`, if it does.
    pub(super) fn shortfall(&self, percent: u64) -> Option<String> {
        if !self.unknown_intents.is_empty() {
            // Otherwise a menu whose intents were renamed would pass by understanding nothing.
            let why = "the file has intents that the menu lacks; correct them, or leave them empty";
            return Some(why.to_owned());
        }
        (self.correct() * 100 < percent * self.results.len() as u64)
            .then(|| format!("the accuracy is below --min-accuracy {percent}"))
    }

    /// Returns the report, and prints its warnings.
    pub(super) fn render(&self, output: OutputRenderer) -> Result<String, CliError> {
        if let Some(why) = self.first_explanation.as_ref().and_then(missing_meaning) {
            eprintln!("note: {}", sanitize(&why));
        }
        if !self.unknown_intents.is_empty() {
            eprintln!(
                "warning: step {} has no intent {}, so those sentences count as out of scope",
                self.step,
                sanitize(&self.unknown_intents.join(", "))
            );
        }
        output.show(&self.to_json(), |page| {
            self.draw_summary(page);
            self.draw_intents(page);
            self.draw_mistakes(page);
        })
    }

    const fn correct(&self) -> u64 {
        self.covered.routed_correctly + self.out_of_scope.rejected
    }

    fn draw_summary(&self, page: &mut TextOutputBuffer) {
        let meaning = self.first_explanation.as_ref().map(IntentExplanation::meaning);
        let method = if meaning == Some(MeaningStatus::Used) { "meaning" } else { "phrases only" };
        page.line(format!("Flow {}, step {}, matched by {method}", self.flow, self.step));
        page.line("");

        let (covered, other) = (&self.covered, &self.out_of_scope);
        let rows = [
            ("Covered: routed correctly", covered.routed_correctly, covered.sentences),
            (
                "Covered: correct after a confirmation",
                covered.confirmed_correctly,
                covered.sentences,
            ),
            ("Covered: routed wrongly", covered.routed_wrongly, covered.sentences),
            ("Covered: offered a wrong intent", covered.confirmed_wrongly, covered.sentences),
            ("Covered: not understood", covered.rejected, covered.sentences),
            ("Out of scope: offered nothing", other.rejected, other.sentences),
            ("Out of scope: offered an intent", other.confirmed_wrongly, other.sentences),
            ("Out of scope: routed", other.routed_wrongly, other.sentences),
            ("Accuracy", self.correct(), self.results.len() as u64),
        ];
        let rows = rows.into_iter().filter_map(|(name, count, total)| {
            let share = format_percent((count * 1_000 + total / 2).checked_div(total)?);
            Some([text_cell(name), number_cell(count), number_cell(total), number_cell(share)])
        });
        page.table(["RESULT", "SENTENCES", "OF", "SHARE"], rows);
    }

    fn draw_intents(&self, page: &mut TextOutputBuffer) {
        if !self.intents.is_empty() {
            page.line("");
            let row = |it: &Counts| {
                [
                    text_cell(&it.intent),
                    number_cell(it.sentences),
                    number_cell(it.routed_correctly),
                    number_cell(it.confirmed_correctly),
                    number_cell(it.routed_wrongly + it.confirmed_wrongly),
                    number_cell(it.rejected),
                ]
            };
            let headers = ["INTENT", "SENTENCES", "ROUTED", "CONFIRMED", "WRONG", "NOT UNDERSTOOD"];
            page.table(headers, self.intents.iter().map(row));
        }
        if !self.confusions.is_empty() {
            page.line("");
            let row = |it: &Confusion| {
                let expected = non_empty(it.expected.as_str()).unwrap_or(OUT_OF_SCOPE);
                [text_cell(expected), text_cell(&it.intent), number_cell(it.sentences)]
            };
            let rows = self.confusions.iter().take(LISTED_MAX).map(row);
            page.table(["EXPECTED", "CONFUSED WITH", "SENTENCES"], rows);
        }
    }

    /// Lists the sentences that got a wrong intent or none, beginning with misrouted ones.
    fn draw_mistakes(&self, page: &mut TextOutputBuffer) {
        let mut mistakes: Vec<_> =
            self.results.iter().filter(|it| it.intent != it.expected).collect();
        if mistakes.is_empty() {
            return;
        }
        mistakes.sort_by_key(|it| (it.expected.is_empty(), it.action != ROUTED));
        let row = |it: &&SentenceResult| {
            let result = match it.action {
                ROUTED => format!("routed to {}", it.intent),
                CONFIRMED => format!("offered {}", it.intent),
                _ => "not understood".to_owned(),
            };
            [
                number_cell(it.row),
                text_cell(non_empty(it.expected.as_str()).unwrap_or(OUT_OF_SCOPE)),
                text_cell(result),
                text_cell(it.explanation.as_ref().map(format_scores).unwrap_or_default()),
                text_cell(&it.text),
            ]
        };
        page.line("");
        let rows = mistakes.iter().take(LISTED_MAX).map(row);
        page.table(["ROW", "EXPECTED", "RESULT", "SCORES", "TEXT"], rows);
        if mistakes.len() > LISTED_MAX {
            page.line(format!(
                "{} more; -o json lists every sentence.",
                mistakes.len() - LISTED_MAX
            ));
        }
    }
}

impl Counts {
    fn add(&mut self, result: &SentenceResult) {
        self.sentences += 1;
        *match (result.action, result.intent == result.expected) {
            (ROUTED, true) => &mut self.routed_correctly,
            (ROUTED, false) => &mut self.routed_wrongly,
            (CONFIRMED, true) => &mut self.confirmed_correctly,
            (CONFIRMED, false) => &mut self.confirmed_wrongly,
            _ => &mut self.rejected,
        } += 1;
    }
}

impl SentenceResult {
    fn new(menu: &Question, sentence: TestSentence, found: SentenceMatch) -> Self {
        let recognition = found.recognition.unwrap_or_default();
        let intent = menu.intents.iter().find(|it| it.name == recognition.intent);
        let action = match intent {
            None => REJECTED,
            Some(it) if it.always_confirm => CONFIRMED,
            Some(_) if recognition.outcome() == RecognitionOutcome::Match => ROUTED,
            Some(_) => CONFIRMED,
        };
        Self {
            row: sentence.row,
            text: sentence.text,
            expected: sentence.intent,
            action,
            intent: intent.map(|it| it.name.clone()).unwrap_or_default(),
            alternative: recognition.alternative,
            explanation: found.explanation,
        }
    }
}
