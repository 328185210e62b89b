//! Runs the commands of `docs/guides/storage/database-recovery.md` and `docs/guides/storage/database-recovery.md`, and checks what
//! the pages promise.

use std::{
    path::Path,
    process::Command,
    sync::Arc,
    time::{Duration, Instant},
};

use api_types::v1::DoNotCallEntry;

use super::*;
use crate::{
    do_not_call,
    testing::{TestDatabase, programs, run},
};

const PAGE: &str = include_str!("../../../../../docs/guides/storage/database-recovery.md");
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);
/// Only the page's own rule lets a standby connect.
const CLIENT_RULES: &str = "host all all all trust\n";

/// The page's shell examples that have not run yet, and the real values for its example values.
struct Page {
    examples: Vec<&'static str>,
    replacements: Vec<(&'static str, String)>,
}

impl Page {
    fn read(heading: &str) -> Self {
        let text =
            PAGE.split("\n## ").find(|it| it.starts_with(heading)).expect("the section exists");
        let examples = text.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
        Self { examples: examples.collect(), replacements: Vec::new() }
    }

    /// Takes the example that contains `text`.
    fn take(&mut self, text: &str) -> String {
        let index = self.examples.iter().position(|example| example.contains(text));
        let mut script = self.examples.remove(index.expect("the page has the example")).to_owned();
        for (example, real) in &self.replacements {
            script = script.replace(example, real);
        }
        script
    }
}

/// Returns a shell in which `psql` reaches `server` as its superuser.
fn shell(server: &TestDatabase, script: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-ec", script]).env_clear();
    command.env("PATH", format!("{}:/usr/bin:/bin", programs().display()));
    command.env("HOME", server.folder());
    command.env("PGHOST", server.address().ip().to_string());
    command.env("PGPORT", server.address().port().to_string());
    command.env("PGUSER", "postgres").env("PGDATABASE", "cordboard");
    command
}

fn output(mut command: Command) -> String {
    let output = command.output().expect("the shell starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

async fn wait_until(what: &str, mut is_true: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while !is_true().await {
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Starts a server with a self-signed certificate for its address, which its standby inherits.
fn start_primary() -> TestDatabase {
    let mut primary = TestDatabase::postgres();
    let identity = rcgen::generate_simple_self_signed([primary.address().ip().to_string()]);
    let identity = identity.expect("a certificate is generated");

    primary.stop();
    primary.write_server_file("server.crt", &identity.cert.pem());
    primary.write_server_file("server.key", &identity.signing_key.serialize_pem());
    primary.write_server_file("postgresql.auto.conf", "ssl = on\n");
    primary.write_server_file("pg_hba.conf", CLIENT_RULES);
    primary.start();
    primary
}

/// Returns the batch with the given number in a series that has one call per batch.
fn call_batch(number: u64) -> StoreHistoryTask {
    let previous = if number == 1 { String::new() } else { (number - 1).to_string() };
    batch(
        "main",
        &previous,
        &number.to_string(),
        vec![cdr("main", answered_call(number, START_MS))],
    )
}

#[tokio::test]
async fn the_manuals_synchronous_standby_loses_no_commit() {
    let mut primary = start_primary();
    let mut page = Page::read("PostgreSQL with a standby");
    let ca_file = primary.folder().join("data/server.crt").display().to_string();
    page.replacements.push(("/etc/ssl/certs/database-ca.crt", ca_file));
    page.replacements.push(("db1.example.com", primary.address().to_string()));

    // Set up the standby.
    run(&mut shell(&primary, &page.take("CREATE ROLE replicator")));
    let mut standby = primary.start_copy(|data: &Path| {
        run(shell(&primary, &page.take("pg_basebackup")).env("PGDATA", data));
    });
    page.replacements.push(("db2.example.com", standby.address().to_string()));
    let status = page.take("FROM pg_stat_replication");
    let has_status = |text: &str| output(shell(&primary, &status)).contains(text);
    wait_until("the standby streams", async || has_status("db2|streaming|async")).await;

    let print_url =
        format!("{}printf %s \"$CORDBOARD_DATABASE\"", page.take("CORDBOARD_DATABASE="));
    let url = output(shell(&primary, &print_url)).parse().expect("the URL is valid");
    let db = Database::open(&url).expect("the database opens");
    db.store(&call_batch(1)).await.expect("the batch is stored");

    // With synchronous replication, a commit waits for the standby.
    run(&mut shell(&primary, &page.take("SET synchronous_standby_names")));
    wait_until("the standby is synchronous", async || has_status("db2|streaming|quorum")).await;
    standby.stop();
    let second = call_batch(2);
    let (stored, ()) = tokio::join!(db.store(&second), async {
        let waiting = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
        let is_waiting = || primary.psql("postgres", waiting).as_deref() == Ok("1");
        wait_until("the commit waits for the standby", async || is_waiting()).await;
        standby.start();
    });
    stored.expect("the batch is stored once the standby is back");

    // Without its standby, the primary accepts writes again when it is told not to wait.
    standby.stop();
    run(&mut shell(&primary, &page.take("RESET synchronous_standby_names")));
    db.store(&call_batch(3)).await.expect("the batch is stored without the standby");

    // The standby never got the third batch, but it has everything that was committed synchronously.
    primary.kill();
    standby.start();
    run(&mut shell(&standby, &page.take("pg_promote")));
    wait_until("the worker uses the new primary", async || db.id().await.is_ok()).await;
    assert_eq!(
        standby.psql("cordboard", "SELECT count(*) FROM stored_contacts").as_deref(),
        Ok("2")
    );

    let third = call_batch(3);
    wait_until("the worker writes again", async || db.store(&third).await.is_ok()).await;
    assert_eq!(
        standby.psql("cordboard", "SELECT count(*) FROM stored_contacts").as_deref(),
        Ok("3")
    );
    assert!(page.examples.is_empty(), "these examples did not run: {:?}", page.examples);
}

#[tokio::test]
async fn the_manuals_recovery_undoes_a_mistake_but_no_opt_out() {
    let mut primary = TestDatabase::postgres();
    let (mut page, archive) =
        (Page::read("Point-in-time recovery"), primary.folder().join("archive"));
    run(Command::new("mkdir").args(["-p", "-m", "777"]).arg(archive.join("wal")));
    page.replacements.push(("/mnt/backups", archive.display().to_string()));
    run(&mut shell(&primary, &page.take("archive_mode")));
    primary.stop();
    primary.start();

    let db = primary.open();
    db.store(&call_batch(1)).await.expect("the batch is stored");
    run(&mut shell(&primary, &page.take("pg_basebackup")));
    db.store(&call_batch(2)).await.expect("the batch is stored");
    let target = primary.psql("postgres", "SELECT clock_timestamp()").expect("the server runs");
    page.replacements.push(("2026-03-02 10:14:00+01", target));

    primary.run_script("DELETE FROM stored_contacts");
    let entry = DoNotCallEntry { number: "+4930555".into(), ..Default::default() };
    let mut tx = db.begin_for(MAIN).await.expect("the database works");
    assert_eq!(do_not_call::add(&mut tx, MAIN, &[entry]).await, Ok(1));
    tx.commit().await.expect("the database works");
    let sql = "SELECT pg_walfile_name(pg_switch_wal())";
    let last = primary.psql("postgres", sql).expect("the server runs");
    let status = page.take("pg_stat_archiver");
    let is_archived = async || output(shell(&primary, &status)).contains(&last);
    wait_until("the last segment is archived", is_archived).await;

    primary.kill();
    let restored = primary.start_copy(|data: &Path| {
        run(shell(&primary, &page.take("recovery.signal")).env("PGDATA", data));
    });
    let check = page.take("pg_is_in_recovery");
    wait_until("the recovery ends", async || output(shell(&restored, &check)).starts_with('f'))
        .await;
    run(&mut shell(&restored, &page.take("RESET recovery_target_time")));

    let db = Database::open(&restored.url().parse().expect("the URL is valid")).expect("it opens");
    let db = db.with_journal(Arc::new(primary.journal().clone()));
    assert_eq!(db.store(&call_batch(3)).await, Ok("3".to_owned()));
    assert_eq!(select(&db, "SELECT COUNT(*) FROM contacts").await, ["3"]);
    assert_eq!(select(&db, "SELECT number FROM do_not_call").await, ["+4930555"]);
    assert!(page.examples.is_empty(), "these examples did not run: {:?}", page.examples);
}
