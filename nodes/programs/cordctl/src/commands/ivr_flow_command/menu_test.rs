//! Implements `cordctl flow test`, which measures a speech menu with labelled sentences.

use std::{collections::BTreeSet, path::PathBuf};

use clap::Args;
use proto::v1::{
    Flow, MatchSentencesRequest, MeaningStatus, Question, SentenceMatch, SpeechGrammar, document,
    flow_step,
};
use simulator::what_if_analysis::{SENTENCE_CHARS_MAX, question_grammar};
use spreadsheet_import::{ImportFile, TestSentence};

use super::{
    FlowSource,
    menu_test_report::MenuTestReport,
    sentence_matching::{match_sentences, missing_meaning},
};
use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, commands::config_files,
    output_rendering::OutputRenderer, terminal_text::sanitize,
};

const COMMAND: &str = "flow test";
const SENTENCES_MAX: usize = 20_000;
const SENTENCES_PER_REQUEST: usize = 50;
/// The labels that mean the same as an empty `intent`, unless the menu has such an intent.
const OUT_OF_SCOPE_LABELS: [&str; 4] = ["out-of-scope", "oos", "none", "-"];

#[derive(Debug, Args)]
pub(crate) struct MenuTestArgs {
    /// Flow name.
    name: String,
    /// CSV file or workbook with the columns `text` and `intent`, or `-` for standard input. An
    /// empty intent marks a sentence that is out of scope.
    sentences: PathBuf,
    /// The speech menu to test, by its label or its position in the flow. The default is the first
    /// menu that has the most of the file's intents.
    #[arg(long, value_name = "STEP")]
    step: Option<String>,
    /// Language of the sentences, such as `de`. The default is the language that the flow sets before
    /// the step, or else the contact centre's.
    #[arg(long, value_name = "CODE")]
    language: Option<String>,
    /// Exit with status 1 unless at least this percentage of all sentences is handled correctly:
    /// routed to its intent without a confirmation, or rejected if it is out of scope. An intent that
    /// the menu lacks then fails the test too.
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u64).range(0..=100))]
    min_accuracy: Option<u64>,
    #[command(flatten)]
    source: FlowSource,
}

pub(super) async fn run(
    args: MenuTestArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let mut sentences = read_sentences(&args)?;
    let (store, tenant, _) = args.source.load(COMMAND, &args.name, cluster).await?;
    let (mut flow, mut default_language) = (None, String::new());
    for document in config::effective_documents(&store, &tenant) {
        match document.kind {
            Some(document::Kind::Flow(it)) if it.name == args.name => flow = Some(it),
            Some(document::Kind::Centre(it)) => default_language = it.language,
            _ => {}
        }
    }
    let flow = flow.ok_or_else(|| CliError::NotFound {
        what: format!("{COMMAND} {}", args.name),
        why: "no IVR flow has this name; see `cordctl get flows`".to_owned(),
    })?;

    let (index, menu) = choose_menu(&flow, args.step.as_deref(), &sentences).map_err(usage)?;
    resolve_intents(&mut sentences, menu);
    let languages = [args.language, language_before(&flow, index), Some(default_language)];
    let language = languages.into_iter().flatten().find(|language| !language.is_empty());
    let grammar = question_grammar(menu, language.as_deref().unwrap_or("en"));
    let matches = match_all(&grammar, &sentences, cluster).await?;

    let report = MenuTestReport::new(&flow.name, index + 1, menu, sentences, matches);
    let text = report.render(output)?;
    match args.min_accuracy.and_then(|percent| report.shortfall(percent)) {
        Some(why) => Err(CliError::BelowTarget { what: COMMAND, why, data: text }),
        None => Ok(text),
    }
}

fn usage(why: impl std::fmt::Display) -> CliError {
    CliError::Usage(format!("{COMMAND}: {}", sanitize(&why.to_string())))
}

fn read_sentences(args: &MenuTestArgs) -> Result<Vec<TestSentence>, CliError> {
    let (name, bytes) =
        config_files::read_bytes(COMMAND, &args.sentences, spreadsheet_import::BYTES_MAX)?;
    let file = ImportFile::read(&name, &bytes, None).map_err(usage)?;
    config_files::report_code_page(&name, file.code_page);
    let sentences = file.into_test_sentences().map_err(usage)?;

    if sentences.len() > SENTENCES_MAX {
        return Err(usage(format!("{name} has more than {SENTENCES_MAX} sentences; split it")));
    }
    if let Some(long) = sentences.iter().find(|it| it.text.chars().count() > SENTENCE_CHARS_MAX) {
        let row = long.row;
        let why = format!("a sentence can have at most {SENTENCE_CHARS_MAX} characters");
        return Err(usage(format!("{name}: row {row}: {why}")));
    }
    Ok(sentences)
}

/// Returns the index and the question of the step to test.
fn choose_menu<'a>(
    flow: &'a Flow,
    step: Option<&str>,
    sentences: &[TestSentence],
) -> Result<(usize, &'a Question), String> {
    let menus = flow.steps.iter().enumerate().filter_map(|(index, step)| match &step.kind {
        Some(flow_step::Kind::Ask(question)) if !question.intents.is_empty() => {
            Some((index, question))
        }
        _ => None,
    });
    let menus: Vec<_> = menus.collect();
    let labels: BTreeSet<String> = sentences.iter().map(|it| comparable(&it.intent)).collect();
    let known_labels = |menu: &Question| {
        menu.intents.iter().filter(|intent| labels.contains(&comparable(&intent.name))).count()
    };

    let chosen = match step {
        Some(step) => menus.iter().find(|(index, _)| {
            flow.steps[*index].label == step || step.parse::<usize>() == Ok(index + 1)
        }),
        // The last maximum wins, so the search runs backwards.
        None => menus.iter().rev().max_by_key(|(_, menu)| known_labels(menu)),
    };
    chosen.copied().ok_or_else(|| {
        let steps: Vec<_> = menus.iter().map(|(index, _)| (index + 1).to_string()).collect();
        match step.filter(|_| !steps.is_empty()) {
            Some(step) => {
                format!("step {step} is not a speech menu; choose one of {}", steps.join(", "))
            }
            None => format!("the flow {} has no step with `intents`", flow.name),
        }
    })
}

/// Replaces each label with the name of its intent, which may differ in case and separators. An
/// unknown label stays, and is reported.
fn resolve_intents(sentences: &mut [TestSentence], menu: &Question) {
    for sentence in sentences {
        let label = comparable(&sentence.intent);
        let names = || menu.intents.iter().map(|intent| &intent.name);
        let exact = names().find(|name| **name == sentence.intent);
        if let Some(name) = exact.or_else(|| names().find(|name| comparable(name) == label)) {
            sentence.intent.clone_from(name);
        } else if OUT_OF_SCOPE_LABELS.contains(&label.as_str()) {
            sentence.intent.clear();
        }
    }
}

fn comparable(name: &str) -> String {
    name.to_lowercase().replace(['_', ' '], "-")
}

/// Returns the language that the last unconditional `set` step before the menu chooses.
fn language_before(flow: &Flow, index: usize) -> Option<String> {
    let steps = flow.steps[..index].iter().rev().filter(|step| step.when.is_none());
    let mut languages = steps.filter_map(|step| match &step.kind {
        Some(flow_step::Kind::Set(set)) => Some(&set.language),
        _ => None,
    });
    languages.find(|language| !language.is_empty()).cloned()
}

/// Fails if the embeddings service does, because the figures would not be those of calls.
async fn match_all(
    grammar: &SpeechGrammar,
    sentences: &[TestSentence],
    cluster: &mut ClusterConnection,
) -> Result<Vec<SentenceMatch>, CliError> {
    let mut matches = Vec::with_capacity(sentences.len());
    for batch in sentences.chunks(SENTENCES_PER_REQUEST) {
        let sentences = batch.iter().map(|it| it.text.clone()).collect();
        let request = MatchSentencesRequest { grammar: Some(grammar.clone()), sentences };
        let results = match_sentences(COMMAND, &request, cluster).await?;

        let explanations = results.iter().flat_map(|it| &it.explanation);
        let mut configured = explanations.filter(|it| {
            !matches!(
                it.meaning(),
                MeaningStatus::NotConfigured | MeaningStatus::UnsupportedLanguage
            )
        });
        if let Some(why) = configured.find_map(missing_meaning) {
            let left = format!("{}; check it with `cordctl doctor`, and try again", sanitize(&why));
            return Err(CliError::Incomplete { what: COMMAND.to_owned(), left });
        }
        matches.extend(results);
    }
    Ok(matches)
}

#[cfg(test)]
mod tests {
    use proto::v1::{FlowStep, SpeechIntent};

    use super::*;

    fn menu(label: &str, intents: &[&str]) -> FlowStep {
        let intent = |name: &&str| SpeechIntent { name: (*name).to_owned(), ..Default::default() };
        let question =
            Question { intents: intents.iter().map(intent).collect(), ..Default::default() };
        let kind = Some(flow_step::Kind::Ask(question));
        FlowStep { label: label.to_owned(), kind, ..FlowStep::default() }
    }

    fn labelled(intents: &[&str]) -> Vec<TestSentence> {
        let sentence = |it: &&str| TestSentence { row: 2, text: "x".into(), intent: (*it).into() };
        intents.iter().map(sentence).collect()
    }

    #[test]
    fn menu_is_chosen_by_the_option_or_by_the_files_intents() {
        let steps = vec![menu("", &[]), menu("", &["yes", "no"]), menu("topic", &["lost-card"])];
        let flow = Flow { steps, ..Flow::default() };
        let chosen = |step, label| choose_menu(&flow, step, &labelled(&[label])).map(|it| it.0 + 1);
        assert_eq!([chosen(None, "Lost card"), chosen(None, "other")], [Ok(3), Ok(2)]);
        assert_eq!([chosen(Some("2"), "lost-card"), chosen(Some("topic"), "yes")], [Ok(2), Ok(3)]);
        let error = "step 1 is not a speech menu; choose one of 2, 3";
        assert_eq!(chosen(Some("1"), "yes"), Err(error.to_owned()));
    }

    #[test]
    fn labels_ignore_case_and_separators() {
        let flow = Flow { steps: vec![menu("", &["lost-card", "none"])], ..Flow::default() };
        let mut sentences = labelled(&["Lost_Card", "out of scope", "none", "lost-cart", ""]);
        let (_, menu) = choose_menu(&flow, None, &sentences).expect("the flow has a menu");
        resolve_intents(&mut sentences, menu);
        assert_eq!(sentences, labelled(&["lost-card", "", "none", "lost-cart", ""]));
    }
}
