//! Runs the worked example of the guide to slots.

use anyhow::{Context as _, ensure};
use tests::processes::test_tenant::TestTenant;

const GUIDE: &str = include_str!("../../../../docs/guides/ivr/speech-slots.md");

#[test]
fn guides_caller_confirms_the_listed_values() -> anyhow::Result<()> {
    let tenant = TestTenant::lease()?;
    tenant.configure(between(GUIDE, "```yaml\n", "```")?)?;

    // The command's quoted texts are the time of the call, and then the answers.
    let mut quoted = between(GUIDE, "```sh\n", "```")?.split('"').skip(1).step_by(2);
    let at = quoted.next().context("the command has no time")?;
    let mut arguments = vec!["flow", "try", "repair-visit", "--at", at];
    arguments.extend(quoted.flat_map(|answer| ["--say", answer]));
    let trace = tenant.query(&arguments)?;

    let (mut offered, mut confirmed, mut last) = ("", Vec::new(), "");
    for event in trace.as_array().context("the trace is not a list")? {
        last = event["what"].as_str().unwrap_or_default();
        if last.contains("did-you-mean") {
            offered = last;
        } else if event["event"] == "says" && last == "Yes" {
            confirmed.push(offered);
        }
    }
    let table = between(GUIDE, "| Variable | Value |\n|---|---|\n", "\n\n")?;
    let values: Vec<&str> = table.lines().filter_map(|row| row.split('`').nth(3)).collect();
    ensure!(values.len() == 4 && confirmed.len() == 4, "{trace:#}");
    ensure!(confirmed.iter().zip(values).all(|(heard, value)| heard.contains(value)), "{trace:#}");
    ensure!(last == "in queue repairs", "{trace:#}");
    Ok(())
}

pub(super) fn between<'a>(text: &'a str, start: &str, end: &str) -> anyhow::Result<&'a str> {
    let found = text.split_once(start).and_then(|(_, rest)| rest.split_once(end));
    found.map(|(inner, _)| inner).with_context(|| format!("the guide has no {start:?}"))
}
