//! Runs the examples of the guide to flows for chat, SMS and e-mail.

use anyhow::ensure;
use serde_json::{Value, json};
use tests::{
    fixtures::conversation_fixture::ConversationFixture, processes::dev_cluster::DevClusterOptions,
};

use super::{BEHIND_PROXY, Client, Proxy, items};

const GUIDE: &str = include_str!("../../../../../docs/guides/channels/text-flows.md");

/// Closes a conversation unless its first message is urgent. The first step always fails.
const CLOSING: &str = "
--- { kind: Inbox, name: filtered, type: api, route: { flow: filter, queue: tickets } }
---
kind: Flow
name: filter
steps:
  - { when: { expr: 'int(message.text) > 0' }, queue: invoices }
  - { when: { expr: \"message.text != 'urgent'\" }, hang-up: true }
";

/// Adds the flow's messages to `seen` until there are `count` of them and the chat has this state.
async fn wait_for(
    visitor: &Client,
    cursor: &mut Value,
    seen: &mut Vec<Value>,
    count: usize,
    state: &str,
) -> anyhow::Result<()> {
    for _ in 0..20 {
        // The desk refuses a poll while there is no leader.
        let Ok(update) = visitor.next_update(cursor).await else { continue };
        seen.extend(items(&update["messages"]).iter().filter(|it| it["kind"] == "agent").cloned());
        if seen.len() >= count && update["status"]["state"] == state {
            return Ok(());
        }
    }
    anyhow::bail!("the chat did not become {state} with {count} messages: {seen:?}")
}

#[test]
fn menu_survives_its_leader_and_messages_are_sorted() -> anyhow::Result<()> {
    let blocks = GUIDE.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next());
    let documents = blocks.collect::<String>().replace("name: shop,", "name: website,") + CLOSING;
    let options = DevClusterOptions {
        nodes: 3,
        desk_flags: vec![BEHIND_PROXY.to_owned()],
        ..DevClusterOptions::one_node("")
    };
    let mut fixture = ConversationFixture::start(options, &documents)?;
    let api = fixture.api.clone();

    for (from, subject, queue, priority) in [
        ("buyer@customer.example", "Re: INVOICE 7", "invoices", 2),
        ("kim@example.com", "A secret subject", "tickets", 5),
    ] {
        let message =
            json!({ "from": from, "email": from, "id": "1", "subject": subject, "text": "Hello" });
        let id = api.post("/inboxes/help-desk/messages", &message)?["conversation_id"].clone();
        api.wait_for_state(id.as_str().unwrap_or_default(), "queued")?;
        let open = api.get("/open-conversations")?;
        let row = items(&open["conversations"]).iter().find(|it| it["id"] == id);
        ensure!(
            row.is_some_and(|it| it["queue"] == queue && it["priority"] == priority),
            "{open:#}"
        );
    }

    for (id, text, state) in
        [("1", "spam", "closed"), ("2", "spam", "closed"), ("3", "urgent", "queued")]
    {
        let message = json!({ "from": "kim", "id": id, "text": text });
        let posted = api.post("/inboxes/filtered/messages", &message)?;
        let conversation = posted["conversation_id"].as_str().unwrap_or_default();
        tests::condition_polling::wait_for_command("the flow has run and left its notice", || {
            let explained = String::from_utf8(
                fixture.cluster.cordctl(&["call", "explain", conversation]).ok()?.stdout,
            )
            .ok()?;
            let closed = explained.matches("step 1 failed").count();
            (explained.contains(&format!(": {state}"))
                && closed == id.parse::<usize>().ok()?.min(2))
            .then_some(())
        })?;
    }

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut visitor = Proxy::new(api.desk)?.client(1);
    let chat = format!("{:016x}", runtime.block_on(visitor.start_chat())?);
    let (mut cursor, mut seen) = (json!({}), Vec::new());
    runtime.block_on(wait_for(&visitor, &mut cursor, &mut seen, 2, "menu"))?;
    ensure!(seen[1]["buttons"] == json!(["Buying something", "My order"]), "{seen:?}");

    let leader = fixture.cluster.leader(1)?;
    fixture.cluster.kill(&leader)?;
    for (id, text, count, state) in
        [("2", "What?", 3, "menu"), ("3", "buying something", 3, "queued")]
    {
        let message = json!({ "id": id, "text": text });
        tests::condition_polling::wait_for_command("the answer is stored", || {
            runtime.block_on(visitor.chat("messages", &message)).ok()
        })?;
        runtime.block_on(wait_for(&visitor, &mut cursor, &mut seen, count, state))?;
    }
    ensure!(seen.len() == 3 && api.conversation(&chat)?["queue"] == "web-sales", "{seen:?}");

    for (client, language, greeting) in [(2, "es_mx", "Bienvenido"), (3, "<nl>", "Welcome")] {
        let mut visitor = Proxy::new(api.desk)?.client(client);
        runtime.block_on(visitor.start_chat_in(language))?;
        let (mut cursor, mut seen) = (json!({}), Vec::new());
        runtime.block_on(wait_for(&visitor, &mut cursor, &mut seen, 2, "menu"))?;
        ensure!(seen[0]["text"].as_str().is_some_and(|it| it.starts_with(greeting)), "{seen:?}");
    }
    Ok(())
}
