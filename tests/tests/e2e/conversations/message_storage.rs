//! Gives a new cluster the database and the store of a lost one, and lets its conversations expire.

use std::fs;

use anyhow::ensure;
use history_db::testing::TestDatabase;
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    fixtures::conversation_fixture::ConversationFixture,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use crate::history::database_faults::select_number;

const CONFIG: &str = "\
--- { kind: Queue, name: tickets, channel: email, wrap_up_seconds: 0 }
--- { kind: Inbox, name: website, type: api, route: { queue: tickets } }
--- { kind: Agent, name: anna, queues: [tickets] }
";

/// Returns the IDs that a `cordctl conversation` command prints, in queue order, or none if it fails.
fn ids(cluster: &DevCluster, arguments: &[&str]) -> Vec<String> {
    let listed = cluster.query(&[&["conversation"][..], arguments].concat()).unwrap_or_default();
    let mut rows: Vec<Value> = serde_json::from_value(listed).unwrap_or_default();
    rows.sort_by_key(|row| row["position"].as_u64());
    rows.iter().filter_map(|row| row["id"].as_str().map(str::to_owned)).collect()
}

#[test]
#[ignore = "starts two clusters; `make nightly` runs it"]
fn new_cluster_queues_the_open_conversations_and_expires_the_closed() -> anyhow::Result<()> {
    let database = TestDatabase::sqlite();
    let mut options = DevClusterOptions::one_node("{ kind: Queue, name: calls }");
    options.dev_flags.push(format!("--database={}", database.url()));
    let ConversationFixture { mut cluster, api } = ConversationFixture::start(options, CONFIG)?;

    let closed = api.post_message("website", "ada@example.com", "1", "It is the wrong size")?;
    let mut open = Vec::new();
    for customer in ["bob", "eve", "zoe"] {
        open.push(api.post_message("website", customer, "1", "Wrong size, I want a refund")?);
    }
    cluster.query(&["agent", "login", "anna"])?;
    cluster.query(&["agent", "ready", "anna"])?;
    api.accept(&closed)?;
    api.act(&closed, "close", &json!({}))?;
    let count = |rows: &str| select_number(&database, &format!("SELECT COUNT(*) FROM {rows}")).ok();
    let is_stored = || count("conversation_states WHERE state = 'closed'") == Some(1);
    wait_for("the closing is stored", || is_stored().then_some(()))?;

    // These are the searches in docs/guides/storage/message-storage.md.
    for search in [
        &["search", "\"wrong size\" -refund", "--inbox", "website"][..],
        &["search", "--customer", "ada@example.com"],
    ] {
        ensure!(ids(&cluster, search) == [closed.as_str()], "{search:?}");
    }

    cluster.stop()?;
    fs::remove_dir_all(cluster.dir().join("n1"))?;
    cluster.run()?;
    wait_for("the configuration is applied", || cluster.apply(CONFIG).ok())?;
    wait_for("the queue is back", || (ids(&cluster, &["list"]) == open).then_some(()))?;

    // Two months pass. The loss of the cluster has suspended retention.
    let old = "strftime('%Y-%m-%dT%H:%M:%fZ', 'now', '-60 days')";
    database.run_script(&format!(
        "UPDATE stored_conversations SET started_at = {old}, updated_at = {old};
        UPDATE conversation_states SET started_at = {old}, changed_at = {old}"
    ));
    cluster.query(&["database", "resume"])?;
    cluster.apply("{ kind: Centre, name: main, history_retention_days: 30 }")?;
    wait_for("only the open ones remain", || {
        (count("stored_conversations") == Some(3)).then_some(())
    })?;
    ensure!(!ids(&cluster, &["search"]).contains(&closed));
    Ok(())
}
