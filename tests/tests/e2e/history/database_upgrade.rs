//! Upgrades a cluster of an earlier release while it records calls and runs campaigns, and rolls it
//! back once on the way.

use std::{
    env,
    path::{Path, PathBuf},
    sync::Arc,
};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use tests::{
    fixtures::database_fixture::{DatabaseFixture, Source},
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevClusterOptions, binary},
    },
};

use crate::history::database_faults::{restore_and_check, select_number};

/// Every process except the worker, in the order of the manual.
const OTHER_PROCESSES: [&str; 6] = ["n1", "n2", "n3", "g1", "g2", "d1"];
const LATEST_SCHEMA: u64 = 3;
const VERSION_14: EarlierRelease = EarlierRelease { variable: "CORDBOARD_VERSION_14", schema: 1 };
const PREVIOUS: EarlierRelease = EarlierRelease { variable: "CORDBOARD_PREVIOUS", schema: 2 };

struct EarlierRelease {
    /// The environment variable that names its server binary.
    variable: &'static str,
    schema: u64,
}

#[test]
#[ignore = "needs an earlier release: `make nightly` builds it and sets CORDBOARD_VERSION_14"]
fn upgrade_and_rollback_with_sqlite_lose_nothing() -> anyhow::Result<()> {
    upgrade_under_load(&VERSION_14, &TestDatabase::sqlite())
}

#[test]
#[ignore = "needs an earlier release: `make nightly` builds it and sets CORDBOARD_VERSION_14"]
fn upgrade_and_rollback_with_postgresql_lose_nothing() -> anyhow::Result<()> {
    upgrade_under_load(&VERSION_14, &TestDatabase::postgres())
}

#[test]
#[ignore = "needs the previous release: `make nightly` builds it and sets CORDBOARD_PREVIOUS"]
fn previous_release_upgrades_and_rolls_back_with_sqlite() -> anyhow::Result<()> {
    upgrade_under_load(&PREVIOUS, &TestDatabase::sqlite())
}

#[test]
#[ignore = "needs the previous release: `make nightly` builds it and sets CORDBOARD_PREVIOUS"]
fn previous_release_upgrades_and_rolls_back_with_postgresql() -> anyhow::Result<()> {
    upgrade_under_load(&PREVIOUS, &TestDatabase::postgres())
}

fn upgrade_under_load(from: &EarlierRelease, database: &TestDatabase) -> anyhow::Result<()> {
    let previous = env::var_os(from.variable).map(PathBuf::from);
    let previous = previous.with_context(|| format!("{} is not set", from.variable))?;
    let (previous, current) = (previous.canonicalize()?, binary("cordboard")?.canonicalize()?);
    let options = DevClusterOptions {
        program: Some(previous.clone()),
        gateways: 2,
        ..DevClusterOptions::with_config("")
    };
    let fixture = &mut DatabaseFixture::start(
        Arc::new(ReservedPortRange::reserve()?),
        database.url(),
        options,
    )?;
    let schema = || select_number(database, "SELECT MAX(version) FROM cordboard_migrations");
    let prepared = fixture.prepare_changes()?;
    let old_version = version_of_first_node(fixture)?;

    // The new worker leaves the schema alone, so that the whole cluster can be rolled back.
    install(fixture, &current, &["w1"])?;
    install(fixture, &current, &OTHER_PROCESSES)?;
    ensure!(version_of_first_node(fixture)? != old_version, "raise the version in Cargo.toml");
    fixture.make_changes(prepared)?;
    ensure!(schema()? == from.schema, "the schema was migrated before `cordctl upgrade finish`");
    install(fixture, &previous, &OTHER_PROCESSES)?;
    install(fixture, &previous, &["w1"])?;
    fixture.check_invariants().context("after the rollback")?;

    // The old worker keeps working with the new nodes, and prevents a migration.
    install(fixture, &current, &OTHER_PROCESSES)?;
    if from.schema < LATEST_SCHEMA {
        let refused = fixture.cluster.cordctl(&["upgrade", "finish"])?;
        let message = combined_output(&refused);
        ensure!(
            !refused.status.success() && message.contains("Upgrade all workers first"),
            "{message}"
        );
    }
    install(fixture, &current, &["w1"])?;
    ensure!(schema()? == from.schema, "the schema was migrated before `cordctl upgrade finish`");

    fixture.cluster.query(&["upgrade", "finish"])?;
    fixture.wait("the schema is migrated", || {
        ensure!(schema()? == LATEST_SCHEMA);
        Ok(())
    })?;
    fixture.wait_for_traffic(&Source::CONTINUOUS)?;
    fixture.check_invariants().context("after the upgrade")?;
    fixture.check_nobody_was_missed()?;
    let history = fixture.cluster.query(&["status"])?["history"].take();
    ensure!(history["error"].is_null() && history["rewinds"].is_null(), "{history}");

    // The journal now protects what the previous release has stored.
    fixture.undo_changes()?;
    restore_and_check(fixture, database).context("after a restore")
}

/// Returns the version in `cordctl upgrade status`, without the commit.
fn version_of_first_node(fixture: &DatabaseFixture) -> anyhow::Result<String> {
    let status = fixture.cluster.query(&["upgrade", "status"])?;
    let release = status["nodes"][0]["release"].as_str().context("the release is missing")?;
    Ok(release.split('+').take(1).collect())
}

/// Restarts processes one at a time with a release, and waits until all traffic flows.
fn install(fixture: &mut DatabaseFixture, program: &Path, ids: &[&str]) -> anyhow::Result<()> {
    for id in ids {
        program.clone_into(&mut fixture.process(id)?.program);
        fixture.restart(id)?;
        ensure!(fixture.process(id)?.running_program()? == program, "{id} runs another release");
    }
    fixture
        .wait_for_traffic(&Source::CONTINUOUS)
        .with_context(|| format!("{ids:?} run {}", program.display()))?;
    fixture.play_recordings()
}
