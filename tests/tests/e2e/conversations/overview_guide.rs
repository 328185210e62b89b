//! Runs the example of docs/guides/channels/conversations.md, and tests `cordctl call explain` and the deletion of a
//! queue with conversations.

use std::fs;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for, fixtures::conversation_fixture::ConversationFixture,
    processes::cluster_client::ClusterClient,
};

const GUIDE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/guides/channels/conversations.md");

const TWO_QUEUES: &str = "
kind: Queue
name: old
channel: chat
---
kind: Queue
name: new
channel: chat
---
kind: Inbox
name: messenger
type: api
route: { queue: old }
";

fn code_block<'a>(guide: &'a str, language: &str) -> anyhow::Result<&'a str> {
    let (_, rest) =
        guide.split_once(&format!("```{language}\n")).context("the block is missing")?;
    rest.split("```").next().context("the block has no end")
}

/// Waits until a conversation's explanation has this many final records, and returns it.
fn explanation(cluster: &ClusterClient, id: &str, contacts: usize) -> anyhow::Result<Value> {
    wait_for("the records have been stored", || {
        let explained = cluster.query(&["call", "explain", id]).ok()?;
        let records = explained["records"].as_array()?;
        let ended = records.iter().filter(|it| it["type"] == "conversation_contact").count();
        (ended == contacts).then_some(explained)
    })
}

#[test]
fn the_example_is_routed_and_explained() -> anyhow::Result<()> {
    let guide = fs::read_to_string(GUIDE)?;
    let documents = code_block(&guide, "yaml")?.replace("name: anna", "name: anna$");
    let fixture = ConversationFixture::lease(&documents)?;
    let cluster = &fixture.cluster;

    let mut id = String::new();
    for line in code_block(&guide, "sh")?.lines() {
        let line = line.replace("ID", &id);
        let printed = cluster.query(&line.split(' ').skip(1).collect::<Vec<_>>())?;
        if id.is_empty() {
            printed["conversation_id"].as_str().context("no ID was printed")?.clone_into(&mut id);
            fixture.api.wait_for_state(&id, "offered")?;
        }
    }

    let explained = explanation(cluster, &id, 1)?;
    let records = explained["records"].as_array().context("there are no records")?;
    let states: Vec<&str> = records.iter().filter_map(|it| it["state"].as_str()).collect();
    ensure!(states == ["queued", "offered", "active", "closed"], "{explained}");

    let text = String::from_utf8(cluster.cordctl(&["call", "explain", &id])?.stdout)?;
    let expected = [
        format!("Conversation {id}: closed"),
        "queued in web-support (new)".to_owned(),
        cluster.expand("offered to anna$ by longest-idle (position 1 in web-support"),
        "chat contact in the inbox messenger ended: completed".to_owned(),
        "customer messages: 1, replies: 1".to_owned(),
    ];
    ensure!(expected.iter().all(|line| text.contains(line)), "{text}");
    Ok(())
}

#[test]
fn the_further_examples_run() -> anyhow::Result<()> {
    let billing = "kind: Queue\nname: billing\nchannel: chat";
    let agent = "kind: Agent\nname: anna$\nqueues: [old]\nstart: not-ready";
    let fixture = ConversationFixture::lease(&format!("{TWO_QUEUES}---\n{billing}\n---\n{agent}"))?;
    let guide = fs::read_to_string(GUIDE)?;
    let blocks = guide.split("```sh\n").skip(2).filter_map(|rest| rest.split("```").next());
    let lines: Vec<&str> = blocks.flat_map(str::lines).collect();
    ensure!(lines.len() >= 5, "{lines:?}");

    for (index, line) in lines.into_iter().enumerate() {
        let (command, quoted) = line.split_once(" '").unwrap_or((line, ""));
        let mut words: Vec<String> = command.split(' ').skip(1).map(str::to_owned).collect();
        for (position, word) in words.iter_mut().enumerate().filter(|(_, word)| *word == "ID") {
            *word =
                fixture.api.post_message("messenger", &format!("{index}-{position}"), "1", "Hi")?;
            fixture.api.act(word, "pick", &json!({ "agent": fixture.cluster.expand("anna$") }))?;
            if line.contains("reopen") {
                fixture.api.act(word, "close", &json!({}))?;
            }
        }
        words.extend(quoted.strip_suffix('\'').map(str::to_owned));
        let printed =
            fixture.cluster.query(&words.iter().map(String::as_str).collect::<Vec<_>>())?;
        ensure!(printed["changed"].is_null() || printed["changed"] == 2, "{line}: {printed}");
    }
    Ok(())
}

#[test]
fn the_explanation_says_why_a_conversation_waits() -> anyhow::Result<()> {
    let documents = format!("{TWO_QUEUES}---\nkind: Agent\nname: anna$\nqueues: [old]\n");
    let fixture = ConversationFixture::lease(&documents)?;
    let cluster = &fixture.cluster;
    let id = fixture.api.post_message("messenger", "customer-7", "m1", "Hello")?;
    fixture.api.wait_for_state(&id, "queued")?;
    let text = String::from_utf8(cluster.cordctl(&["call", "explain", &id])?.stdout)?;
    ensure!(text.contains("It is waiting because no agent is available: 1 logged out."), "{text}");

    // An agent who serves only text queues is not `unreachable` without a phone.
    cluster.query(&["agent", "login", "anna$"])?;
    cluster.query(&["agent", "ready", "anna$"])?;
    fixture.api.wait_for_state(&id, "offered")?;
    let agent = cluster.query(&["agent", "show", "anna$"])?;
    ensure!(agent["state"] == "ready" && agent["reason"] != "unreachable", "{agent}");
    Ok(())
}

#[test]
fn a_queue_is_deleted_only_after_its_conversations_have_moved() -> anyhow::Result<()> {
    let fixture = ConversationFixture::lease(TWO_QUEUES)?;
    let cluster = &fixture.cluster;
    let id = fixture.api.post_message("messenger", "customer-7", "m1", "Hello")?;
    fixture.api.wait_for_state(&id, "queued")?;
    let explained = cluster.query(&["call", "explain", &id])?;
    ensure!(explained["state"] == "queued" && explained["position"] == 1, "{explained}");
    ensure!(explained["waiting_reason"] == "the queue has no agents", "{explained}");

    // Without its inbox, the conversation would have no other queue.
    cluster.query(&["delete", "inbox", "messenger"])?;
    cluster.query(&["delete", "queue", "old"])?;
    ensure!(cluster.query(&["queue", "show", "old"]).is_ok(), "the queue was deleted at once");

    cluster.query(&["delete", "queue", "old", "--move-to", "new"])?;
    let moved = fixture.api.wait_until(&id, "it has moved", |it| it["queue"] == "new")?;
    ensure!(moved["state"] == "queued", "{moved}");

    fixture.api.act(&id, "close", &json!({}))?;
    ensure!(explanation(cluster, &id, 1)?["state"] == "closed");
    Ok(())
}
