//! Implements `cordctl flow check`, which validates documents and runs flow tests without a cluster.

use std::{collections::BTreeSet, path::PathBuf};

use api_types::TenantName;
use clap::Args;
use config::DocumentStore;
use proto::v1::{SourceFile, document::Kind};
use serde::Serialize;
use simulator::what_if_analysis::{FlowTestResult, run_flow_test};

use super::test_files::{Expectation, TestFile, WrittenTest};
use crate::{
    cli_error::{CliError, pluralize},
    commands::{
        audio_files,
        config_files::{self, ConfigFileArgs},
        simulate_command::simulation_config,
    },
    output_rendering::{OutputRenderer, TextOutputBuffer},
    terminal_text::sanitize,
};

const COMMAND: &str = "flow check";

/// Validate configuration files and run the tests of their flows, without a cluster.
///
/// It exits with status 1 if a document is invalid or a test fails, and lists the steps that no test
/// has reached.
///
/// JSON output is an object with these fields:
///
/// - `warnings`: The warnings that `cordctl apply` would print about the documents.
///
/// - `tests`: Each test's `file`, `name` and `failures`, with the `destination`, `prompts` and `notices` that it got.
///
/// - `untested`: Each `flow` with the numbers of its `steps` that no test has reached, from 1.
#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    sources: ConfigFileArgs,
    /// Test file, or a directory of them.
    #[arg(long, num_args = 1.., value_name = "FILE")]
    tests: Vec<PathBuf>,
    /// Also fail if there is a warning, or a step that no test has reached.
    #[arg(long)]
    strict: bool,
}

#[derive(Default, Serialize)]
struct Report {
    warnings: Vec<String>,
    tests: Vec<TestReport>,
    untested: Vec<UntestedSteps>,
}

#[derive(Serialize)]
struct TestReport {
    file: String,
    name: String,
    failures: Vec<String>,
    destination: String,
    prompts: Vec<String>,
    notices: Vec<String>,
}

#[derive(Serialize)]
struct UntestedSteps {
    flow: String,
    steps: Vec<u32>,
}

pub(super) fn run(args: &CheckArgs, output: OutputRenderer) -> Result<String, CliError> {
    let tests = config_files::read(COMMAND, &args.tests)?;
    let mut files = config_files::read_all(COMMAND, &args.sources)?;
    // Tests may lie next to the documents.
    files.retain(|file| tests.iter().all(|it| it.text != file.text));
    audio_files::read_referenced(COMMAND, &mut files)?;

    let report = check(&files, &tests)?;
    let data = output.show(&report, |page| report.draw(page))?;
    let failed = report.tests.iter().filter(|it| !it.failures.is_empty()).count();
    let why = match failed {
        0 if !args.strict || report.warnings.is_empty() && report.untested.is_empty() => {
            return Ok(data);
        }
        0 => "there are warnings or untested steps".to_owned(),
        _ => format!("{} failed", pluralize(failed, "test")),
    };
    Err(CliError::BelowTarget { what: COMMAND, why, data })
}

fn check(files: &[SourceFile], test_files: &[SourceFile]) -> Result<Report, CliError> {
    let plan = config::check(&DocumentStore::default(), u32::MAX, files);
    let plan = plan.map_err(|errors| simulation_config::invalid_configuration(COMMAND, &errors))?;
    let store: DocumentStore = plan.upserts.into_iter().collect();
    let mut report = Report {
        warnings: plan.warnings.iter().map(config::format_error).collect(),
        ..Report::default()
    };

    let mut reached = BTreeSet::new();
    for file in test_files {
        let parsed: TestFile = serde_saphyr::from_str(&file.text).map_err(|error| {
            let error = error.to_string();
            CliError::Usage(sanitize(&format!(
                "{COMMAND}: {}: {}",
                file.name,
                error.lines().next().unwrap_or_default()
            )))
        })?;
        for test in parsed.tests {
            let tenant =
                TenantName::new(test.tenant.as_deref().unwrap_or_default()).wire_name().to_owned();
            let (result, failures) = match run_test(&store, &tenant, &test) {
                Ok(result) => (result.clone(), compare(&test.expect, &result)),
                Err(why) => (FlowTestResult::default(), vec![why]),
            };
            let FlowTestResult { prompts, destination, notices, steps, .. } = result;
            reached.extend(steps.into_iter().map(|(flow, index)| (tenant.clone(), flow, index)));
            report.tests.push(TestReport {
                file: file.name.clone(),
                name: test.name,
                failures,
                destination,
                prompts,
                notices,
            });
        }
    }

    for document in store.of_kind_named("Flow").filter(|_| !test_files.is_empty()) {
        let Some(Kind::Flow(flow)) = &document.kind else { continue };
        let is_untested =
            |index: &u32| !reached.contains(&(document.tenant.clone(), flow.name.clone(), *index));
        let steps: Vec<u32> =
            (0..).take(flow.steps.len()).filter(is_untested).map(|index| index + 1).collect();
        report
            .untested
            .extend((!steps.is_empty()).then(|| UntestedSteps { flow: flow.name.clone(), steps }));
    }
    Ok(report)
}

fn run_test(
    store: &DocumentStore,
    tenant: &str,
    test: &WrittenTest,
) -> Result<FlowTestResult, String> {
    let mut documents = simulation_config::for_shard(&config::effective_documents(store, tenant));
    let prepared = test.prepare(store, tenant, &mut documents)?;
    run_flow_test(&documents, prepared)
}

fn compare(expected: &Expectation, result: &FlowTestResult) -> Vec<String> {
    let mut failures = Vec::new();
    if expected.destination != result.destination {
        failures.push(format!(
            "destination: expected `{}`, got `{}`",
            expected.destination, result.destination
        ));
    }
    if let Some(prompts) = expected.prompts.as_ref().filter(|it| **it != result.prompts) {
        failures.push(format!("prompts: expected {prompts:?}, got {:?}", result.prompts));
    }
    for (name, value) in &expected.variables {
        let actual = result.variables.iter().find(|it| it.name == *name).map_or("", |it| &it.value);
        if actual != value {
            failures.push(format!("variables.{name}: expected {value:?}, got {actual:?}"));
        }
    }

    match (expected.failed_steps, result.notices.first()) {
        (false, Some(notice)) => failures
            .push(format!("{notice}; if that is meant, add `failed_steps: true` to `expect`")),
        (true, None) => failures.push("failed_steps: no step has failed".to_owned()),
        _ => {}
    }
    failures
}

impl Report {
    fn draw(&self, page: &mut TextOutputBuffer) {
        self.warnings.iter().for_each(|it| page.line(format!("warning: {}", sanitize(it))));
        for test in &self.tests {
            let state = if test.failures.is_empty() { "ok  " } else { "FAIL" };
            page.line(sanitize(&format!("{state}  {}: {}", test.file, test.name)));
            test.failures.iter().for_each(|it| page.line(format!("      {}", sanitize(it))));
        }
        for UntestedSteps { flow, steps } in &self.untested {
            let numbers: Vec<String> = steps.iter().map(u32::to_string).collect();
            let noun = if steps.len() == 1 { "step" } else { "steps" };
            page.line(format!(
                "no test reached {noun} {} of flow {}",
                numbers.join(", "),
                sanitize(flow)
            ));
        }

        let passed = self.tests.iter().filter(|it| it.failures.is_empty()).count();
        page.line(match self.tests.len() {
            0 => "the documents are valid".to_owned(),
            all => format!(
                "the documents are valid, and {passed} of {} passed",
                pluralize(all, "test")
            ),
        });
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use super::*;

    const GUIDE: &str = include_str!("../../../../../../docs/guides/ivr/flow-tests.md");

    fn file(name: &str, text: &str) -> Vec<SourceFile> {
        vec![SourceFile { name: name.to_owned(), text: text.to_owned() }]
    }

    fn block(language: &str, index: usize) -> &'static str {
        let rest = GUIDE
            .split(&format!("```{language}\n"))
            .nth(index + 1)
            .expect("the guide has the block");
        rest.split("```").next().unwrap_or_default()
    }

    fn printed(documents: &str, tests: &str) -> String {
        let output =
            OutputRenderer::new(crate::output_rendering::OutputFormat::Table, Default::default());
        let report = check(&file("centre.yaml", documents), &file("tests.yaml", tests));
        report
            .and_then(|it| output.show(&it, |page| it.draw(page)))
            .unwrap_or_else(|it| it.to_string())
    }

    #[test]
    fn guides_test_prints_what_the_guide_shows() {
        let (_, expected) = block("console", 0).split_once('\n').expect("the block has a command");
        assert_eq!(printed(block("yaml", 0), block("yaml", 1)), expected);
    }

    #[test]
    fn wrong_expectation_or_situation_is_named() {
        for (right, wrong, message) in [
            (
                "queue sales",
                "queue key-accounts",
                "expected `queue key-accounts`, got `queue sales`",
            ),
            ("[please-hold]", "[]", "prompts: expected [], got [\"please-hold\"]"),
            ("talking: 2", "ready: 1", "got `queue key-accounts`"),
            ("10:00", "20:00", "ended with `hang-up` before its last 1 inputs"),
            ("lookup: { tier: gold }", "dtmf: 1", "step 2 of flow front needs `lookup`"),
            ("{ key-accounts:", "{ keys:", "there is no Queue named \"keys\""),
            ("caller:", "calller:", "calller"),
        ] {
            let text = printed(block("yaml", 0), &block("yaml", 1).replace(right, wrong));
            assert!(text.contains(message) && !text.contains("ok  "), "{wrong}: {text}");
        }
    }

    #[test]
    fn examples_pass_their_tests_without_a_warning_or_an_untested_step() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/examples");
        for name in [
            "bilingual-helpline",
            "brands",
            "callback-line",
            "chat-escalation",
            "cities",
            "emergency-menu",
        ] {
            let read = |ending: &str| {
                fs::read_to_string(folder.join(format!("{name}{ending}"))).expect(name)
            };
            let text = printed(&read(".yaml"), &read(".tests.yaml"));
            assert!(
                text.lines().rev().skip(1).all(|line| line.starts_with("ok "))
                    && text.contains("passed"),
                "{name}: {text}"
            );
        }
    }
}
