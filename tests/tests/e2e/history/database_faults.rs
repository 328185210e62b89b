//! Takes the history database back in time, copies it, and stops the recording store, all under load.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde_json::{Value, json};
use tests::{
    fixtures::database_fixture::{DatabaseFixture, Source, write_list},
    history_sql,
    port_reservation::ReservedPortRange,
    processes::{cli_runner::combined_output, dev_cluster::DevClusterOptions},
    servers::s3_server::{BUCKET, S3Server},
};

/// The campaigns pause for five seconds after a rewind, so they would have dialled within this time.
const QUIET_TIME: Duration = Duration::from_secs(8);
/// What the report of a rewind says about the changes of `DatabaseFixture::make_changes`.
const RECOVERED: [&str; 9] = [
    "2 do-not-call entries",
    "1 do-not-call removal",
    "1 legal hold",
    "1 release of a legal hold",
    "2 deletions",
    "1 erasure",
    "1 change of a campaign's state",
    "campaign attempts, from the call records",
    "sent text messages, which are not repeated",
];

pub(crate) fn start_fixture(database: &str, nodes: u64) -> anyhow::Result<DatabaseFixture> {
    let options = DevClusterOptions { nodes, ..DevClusterOptions::with_config("") };
    DatabaseFixture::start(Arc::new(ReservedPortRange::reserve()?), database, options)
}

/// Returns the one number that a query selects.
pub(crate) fn select_number(database: &TestDatabase, sql: &str) -> anyhow::Result<u64> {
    let rows = history_sql::query(database, sql)?;
    Ok(rows.first().with_context(|| format!("{sql} found nothing"))?.parse()?)
}

fn journal_position(database: &TestDatabase) -> anyhow::Result<u64> {
    select_number(database, "SELECT position FROM journal_positions WHERE tenant = 'main'")
}

/// Backs up the database, lets `lose` write to it, and restores the backup as the manual says.
fn restore_after(
    fixture: &mut DatabaseFixture,
    database: &TestDatabase,
    lose: impl FnOnce(&mut DatabaseFixture) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let backup = database.back_up("backup");
    lose(fixture)?;

    fixture.process("w1")?.stop(Signal::SIGTERM)?;
    let latest = journal_position(database)?;
    database.restore(&backup);
    let restored = journal_position(database)?;
    ensure!(restored < latest, "the restore took the journal position from {latest} to {restored}");
    fixture.process("w1")?.start()
}

/// Restores a backup from before a change of each kind, and checks the recovery.
pub(crate) fn restore_and_check(
    fixture: &mut DatabaseFixture,
    database: &TestDatabase,
) -> anyhow::Result<()> {
    let prepared = fixture.prepare_changes()?;
    let mut cursor = String::new();
    restore_after(fixture, database, |fixture| {
        fixture.make_changes(prepared)?;
        let feed = fixture.cordctl(&["contact", "changes", "--from", "+1h"])?;
        feed["next_cursor"].as_str().context("the feed has no cursor")?.clone_into(&mut cursor);
        Ok(())
    })?;
    check_automatic_recovery(fixture)?;

    let feed = fixture.cluster.cordctl(&["contact", "changes", "--cursor", &cursor])?;
    let feed = combined_output(&feed);
    ensure!(feed.contains("gone back in time"), "the cursor survived the restore: {feed}");
    Ok(())
}

/// Checks that the cluster recovers from a rewind without an admin, and reports what it has done.
fn check_automatic_recovery(fixture: &mut DatabaseFixture) -> anyhow::Result<()> {
    let began = Instant::now();
    let history =
        wait_for_history(fixture, |history| tenant_reports(history).contains("recovered"))?;
    fixture.repeat_api_requests()?;
    fixture.wait_for_traffic(&Source::CONTINUOUS)?;
    eprintln!(
        "all traffic had resumed {:.1} s after the rewind: {history}",
        began.elapsed().as_secs_f64()
    );
    fixture.check_invariants()?;
    fixture.cordctl(&["recording", "reindex"])?;
    fixture.check_recordings()?;

    let history = fixture.cluster.query(&["status"])?["history"].take();
    ensure!(history["suspensions"].is_null(), "the rewind needs an admin: {history}");
    let (reports, audit) = (tenant_reports(&history), audited(fixture, "HistoryDatabase.Rewind")?);
    for item in RECOVERED.into_iter().chain(["1 received text message"]) {
        ensure!(reports.contains(item), "the status does not report {item}: {history}");
        ensure!(audit.contains(item), "the audit log does not report {item}: {audit}");
    }
    let table = combined_output(&fixture.cluster.cordctl(&["status"])?);
    ensure!(table.contains("tenant main, noticed at"), "{table}");
    ensure!(
        node_metric(fixture, "recent_rewinds")? >= 1.0
            && node_metric(fixture, "suspended_tenants")? == 0.0
    );
    Ok(())
}

/// Waits until the field `history` of `cordctl status` satisfies a condition, and returns it.
fn wait_for_history(
    fixture: &DatabaseFixture,
    condition: impl Fn(&Value) -> bool,
) -> anyhow::Result<Value> {
    Ok(fixture.cluster.query_until(&["status"], |status| condition(&status["history"]))?["history"]
        .take())
}

/// Returns the reports about the rewinds of the tenant `main` as text.
fn tenant_reports(history: &Value) -> String {
    let rewinds = history["rewinds"].as_array().into_iter().flatten();
    rewinds.filter(|rewind| rewind["tenant"] == "main").map(Value::to_string).collect()
}

/// Returns the audit log's entries for a method as text.
fn audited(fixture: &DatabaseFixture, method: &str) -> anyhow::Result<String> {
    let log = fixture.cluster.query(&["audit", "--limit", "0"])?;
    let entries = log.as_array().into_iter().flatten();
    Ok(entries.filter(|entry| entry["method"] == method).map(Value::to_string).collect())
}

/// Returns the highest value of a history metric on any node.
fn node_metric(fixture: &mut DatabaseFixture, name: &str) -> anyhow::Result<f64> {
    let mut highest = 0.0_f64;
    for node in fixture.cluster.processes()?.iter().filter(|process| process.role == "node") {
        highest = highest
            .max(fixture.cluster.metric(&node.id, &format!("cordboard_node_history_{name}"))?);
    }
    Ok(highest)
}

#[test]
fn restored_sqlite_file_repeats_and_undoes_nothing() -> anyhow::Result<()> {
    let database = TestDatabase::sqlite();
    restore_and_check(&mut start_fixture(database.url(), 1)?, &database)
}

#[test]
#[ignore = "starts PostgreSQL and another cluster; `make nightly` runs it"]
fn pg_restore_repeats_and_undoes_nothing() -> anyhow::Result<()> {
    let database = TestDatabase::postgres();
    restore_and_check(&mut start_fixture(database.url(), 3)?, &database)
}

#[test]
#[ignore = "starts two PostgreSQL servers and another cluster; `make nightly` runs it"]
fn failover_to_a_lagging_standby_needs_no_admin() -> anyhow::Result<()> {
    let mut primary = TestDatabase::postgres();
    let standby = primary.start_standby();
    let standby_address = standby.url().split(['@', '/']).nth(3).context("the URL has no host")?;
    let both_servers =
        primary.url().replacen("/cordboard?", &format!(",{standby_address}/cordboard?"), 1);
    let mut fixture = start_fixture(&both_servers, 3)?;
    let prepared = fixture.prepare_changes()?;
    let replicated = journal_position(&primary)?;
    fixture.wait("the standby has caught up", || {
        ensure!(journal_position(&standby)? >= replicated);
        Ok(())
    })?;

    // Pausing the primary's WAL sender makes the standby lag, as a congested network would.
    let sender = primary
        .psql("postgres", "SELECT pid FROM pg_stat_replication")
        .map_err(anyhow::Error::msg)?;
    kill(Pid::from_raw(sender.parse()?), Signal::SIGSTOP)?;
    fixture.make_changes(prepared)?;
    let (latest, lagging) = (journal_position(&primary)?, journal_position(&standby)?);
    ensure!(
        lagging < latest,
        "the standby is at journal position {lagging}, and the primary at {latest}"
    );
    primary.kill();
    ensure!(
        standby.psql("postgres", "SELECT pg_promote()") == Ok("t".to_owned()),
        "the promotion failed"
    );
    eprintln!("the promoted standby lacked at least {} journal entries", latest - lagging);
    check_automatic_recovery(&mut fixture)
}

#[test]
#[ignore = "waits to see that nobody is contacted; `make nightly` runs it"]
fn lost_do_not_call_import_suspends_its_tenant_until_resume() -> anyhow::Result<()> {
    let database = TestDatabase::sqlite();
    let mut fixture = start_fixture(database.url(), 3)?;
    let list = fixture.cluster.dir().join("opt-outs.csv");
    let import = ["do-not-call", "import", &list.to_string_lossy(), "--yes"].map(str::to_owned);
    let import = import.each_ref().map(String::as_str);
    restore_after(&mut fixture, &database, |fixture| {
        let index = fixture.upcoming_contact(Source::Renewals)?;
        let others = (0..200).map(|index| format!("+4930777{index:04}"));
        write_list(&list, others.chain([Source::Renewals.number(index)]))?;
        fixture.cordctl(&import)?;
        fixture.note_opt_out(Source::Renewals, index)
    })?;

    let history =
        wait_for_history(&fixture, |history| history["suspensions"][0]["tenant"] == "main")?;
    ensure!(
        history["suspensions"][0]["reasons"].to_string().contains("import it again"),
        "{history}"
    );
    ensure!(tenant_reports(&history).contains("201 imported do-not-call entries"), "{history}");
    fixture.expect_no_outbound_traffic(QUIET_TIME)?;
    ensure!(node_metric(&mut fixture, "suspended_tenants")? == 1.0);
    ensure!(audited(&fixture, "HistoryDatabase.Rewind")?.contains("suspended: an import"));
    let table = combined_output(&fixture.cluster.cordctl(&["status"])?);
    ensure!(table.contains("tenant main, until you run `cordctl database resume`"), "{table}");

    let other = fixture.cluster.query(&["--tenant", "acme", "status"])?["history"].take();
    ensure!(
        other.is_object() && other["suspensions"].is_null() && tenant_reports(&other).is_empty(),
        "{other}"
    );
    let resumed = fixture.cluster.query(&["--tenant", "acme", "database", "resume"])?;
    ensure!(resumed["resumed"] == json!([]), "{resumed}");
    // The suspension is in the directory, so it also outlasts a restart of the worker.
    fixture.restart("w1")?;
    fixture.expect_no_outbound_traffic(QUIET_TIME)?;

    fixture.cordctl(&import)?;
    let resumed = fixture.cordctl(&["database", "resume"])?;
    ensure!(resumed["resumed"][0]["tenant"] == "main", "{resumed}");
    fixture.wait_for_traffic(&Source::CONTINUOUS)?;
    ensure!(node_metric(&mut fixture, "suspended_tenants")? == 0.0);
    ensure!(!audited(&fixture, "HistoryDatabase.Resume")?.is_empty(), "resuming was not audited");
    fixture.check_invariants()
}

#[test]
#[ignore = "starts PostgreSQL and another cluster; `make nightly` runs it"]
fn copy_to_postgresql_loses_nothing_and_fences_the_sqlite_file() -> anyhow::Result<()> {
    let [sqlite, postgres] = TestDatabase::both();
    let mut fixture = start_fixture(sqlite.url(), 3)?;
    let prepared = fixture.prepare_changes()?;
    let backup = sqlite.back_up("backup.db");
    fixture.make_changes(prepared)?;

    let copied = fixture.cluster.query(&["database", "copy", "--to", postgres.url()])?;
    eprintln!("the copy has {} rows", copied["rows"]);
    ensure!(
        journal_position(&postgres)? == journal_position(&sqlite)?,
        "the copy differs from its source"
    );
    fixture.expect_no_outbound_traffic(QUIET_TIME)?;
    for file in [sqlite.url(), &backup.to_string_lossy()] {
        fixture.switch_database(file)?;
        fixture.expect_no_outbound_traffic(QUIET_TIME)?;
        let history = wait_for_history(&fixture, |history| history["error"].is_string())?;
        let error = history["error"].to_string();
        ensure!(!error.contains("no worker"), "the worker of {file} is not connected: {history}");
        let written = fixture.cluster.cordctl(&["do-not-call", "add", "+4930999001"])?;
        ensure!(!written.status.success(), "{file} has accepted a change");
        eprintln!("{file} is refused: {error}");
    }

    fixture.switch_database(postgres.url())?;
    fixture.wait_for_traffic(&Source::CONTINUOUS)?;
    fixture.check_invariants()?;
    fixture.check_nobody_was_missed()?;
    let history = wait_for_history(&fixture, |history| history["error"].is_null())?;
    ensure!(history["rewinds"].is_null() && history["suspensions"].is_null(), "{history}");
    ensure!(!audited(&fixture, "HistoryDatabase.Switch")?.is_empty(), "the switch was not audited");
    Ok(())
}

#[test]
#[ignore = "installs SeaweedFS and restarts every process; `make nightly` runs it"]
fn store_outage_during_a_rolling_restart_loses_no_recording() -> anyhow::Result<()> {
    let (ports, database) = (Arc::new(ReservedPortRange::reserve()?), TestDatabase::sqlite());
    let mut store = S3Server::start(&ports)?;
    let options = DevClusterOptions {
        gateways: 2,
        environment: store.environment(),
        dev_flags: vec![format!("--recording-store=s3://{BUCKET}/cordboard")],
        ..DevClusterOptions::with_config("")
    };
    let mut fixture = DatabaseFixture::start(ports, database.url(), options)?;
    let prepared = fixture.prepare_changes()?;
    fixture.make_changes(prepared)?;

    store.kill();
    for id in ["n1", "n2", "n3", "w1", "g1", "g2", "d1"] {
        fixture.restart(id)?;
    }
    fixture.wait_for_traffic(&Source::CONTINUOUS)?;
    for gateway in ["g1", "g2"] {
        let spooled = fixture.cluster.metric(gateway, "cordboard_gateway_recording_spool_bytes")?;
        ensure!(spooled > 0.0, "the outage has left no audio in the spool of {gateway}");
    }

    store.restart(false)?;
    fixture.check_invariants()?;
    fixture.cordctl(&["recording", "reindex"])?;
    fixture.check_recordings()
}
