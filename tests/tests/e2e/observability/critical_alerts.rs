//! Causes the fault of every critical alert in real processes, which a real Prometheus watches.
//! The rules keep their delays, so these tests are the part `alert-tests` of `make nightly`.

mod history;
mod outages;
mod recordings;
mod refused_callers;

use std::{fs, sync::Arc};

use anyhow::ensure;
use tests::{
    fixtures::{
        alert_fixture::{AlertFixture, RULES_FILE},
        call_fixture::CallFixture,
    },
    port_reservation::ReservedPortRange,
    processes::dev_cluster::DevClusterOptions,
};

const TESTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/e2e/observability/critical_alerts");

fn start(options: DevClusterOptions) -> anyhow::Result<(CallFixture, AlertFixture)> {
    let mut it = CallFixture::start_with_options(Arc::new(ReservedPortRange::reserve()?), options)?;
    let alerts = AlertFixture::critical(&mut it.cluster)?;
    Ok((it, alerts))
}

#[test]
fn every_critical_alert_has_a_test_that_causes_its_fault() -> anyhow::Result<()> {
    // The compiler warns unless the result of `silent` is used to wait for these alerts.
    let mut tested = String::new();
    for file in fs::read_dir(TESTS)? {
        let source = fs::read_to_string(file?.path())?;
        tested.extend(source.split(".silent(").skip(1).filter_map(|it| it.split(')').next()));
    }

    let rules = fs::read_to_string(RULES_FILE)?;
    let critical = rules.split("- alert: ").filter(|rule| rule.contains("severity: critical"));
    let mut names: Vec<_> = critical.filter_map(|rule| rule.lines().next()).collect();
    ensure!(!names.is_empty(), "{RULES_FILE} has no critical alert");

    names.retain(|name| !tested.contains(&format!("\"{name}\"")));
    ensure!(names.is_empty(), "no test in {TESTS} causes the fault of {names:?}");
    Ok(())
}
