//! Tests who may read, answer and route a conversation, and what the audit log records about it.

use anyhow::ensure;
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    fixtures::conversation_fixture::{ConversationClient, ConversationFixture, decimal_id, texts},
    processes::test_tenant::TestTenant,
};

/// Anna is in Nora's team and serves `north`. Boris is in Sam's team and serves `south`.
const CONFIG: &str = "\
kind: Queue\nname: north\nchannel: chat\ndisable_picking: true\nwrap_up_seconds: 0\n---\n\
kind: Queue\nname: south\nchannel: chat\ndisable_picking: true\nwrap_up_seconds: 0\n---\n\
kind: Queue\nname: letters\nchannel: email\n---\n\
kind: Inbox\nname: messenger\ntype: api\nroute: { queue: north }\n---\n\
kind: Inbox\nname: tickets\ntype: api\nroute: { queue: letters }\n---\n\
kind: SavedReply\nname: thanks\ntext: Thank you!\nshortcut: thx\n---\n\
kind: Team\nname: north\nqueues: [north]\n---\n\
kind: Team\nname: south\nqueues: [south]\n---\n\
kind: Agent\nname: anna$\ntitle: Anna W.\npassword: a-secret\nteam: north\n---\n\
kind: Agent\nname: boris$\npassword: a-secret\nteam: south\n---\n\
kind: Agent\nname: nora$\npassword: a-secret\nrole: supervisor\nleads: [north]\n---\n\
kind: Agent\nname: sam$\npassword: a-secret\nrole: supervisor\nleads: [south]\n";
/// Every message, note and search contains this word.
const SECRET: &str = "zebra";

type Fixture = ConversationFixture<TestTenant>;

#[test]
fn users_reach_only_their_own_conversations_and_readers_are_audited() -> anyhow::Result<()> {
    let fixture = ConversationFixture::lease(CONFIG)?;
    let api = &fixture.api;
    let (anna, boris) = (fixture.log_in("anna$")?, fixture.log_in("boris$")?);
    let (nora, sam) = (fixture.log_in("nora$")?, fixture.log_in("sam$")?);
    let post = |inbox: &str, from: &str, email: &str| {
        let file = json!({ "name": "a.txt", "data": "emVicmE=" });
        let message = json!({ "from": from, "id": "1", "text": SECRET, "email": email, "attachments": [file] });
        let receipt = api.post(&format!("/inboxes/{inbox}/messages"), &message)?;
        anyhow::Ok(receipt["conversation_id"].as_str().unwrap_or_default().to_owned())
    };
    let earlier = post("tickets", "t-1", "ada@example.com")?;
    let strangers = post("tickets", "t-2", "eve@example.com")?;
    let id = post("messenger", "ada", "ada@example.com")?;

    // A queued conversation belongs to the supervisors of its queue.
    for user in [&anna, &boris, &sam] {
        expect_no_access(user, &id)?;
    }
    expect_no_access(&anna, &earlier)?;
    ensure!(texts(&nora.conversation(&id)?) == [SECRET]);
    ensure!(
        open_count(&nora, "")? == 1 && open_count(&sam, "")? == 0 && open_count(&anna, "")? == 0
    );

    // An offer shows the conversation and its customer's other ones, and nothing else.
    make_ready(&fixture, "anna$")?;
    api.wait_for_state(&id, "offered")?;
    ensure!(texts(&anna.conversation(&id)?) == [SECRET]);
    expect_status(&anna, 409, &id, "messages", &json!({ "id": "r0", "text": "Too early" }))?;
    anna.act(&id, "accept", &json!({}))?;
    let contacts = anna.get(&format!("/conversations/{id}/customer-contacts"))?["contacts"].take();
    ensure!(contacts[0]["conversation_id"] == earlier && contacts[1].is_null(), "{contacts}");
    ensure!(texts(&anna.conversation(&earlier)?) == [SECRET]);
    expect_status(&anna, 403, &earlier, "messages", &json!({ "id": "r0", "text": "Not mine" }))?;
    expect_no_access(&anna, &strangers)?;
    expect_status(&anna, 403, &id, "priority", &json!({ "priority": 1 }))?;
    ensure!(open_count(&nora, "?queues=north")? == 1 && open_count(&nora, "?queues=south")? == 0);
    ensure!(anna.get("/saved-replies")?["replies"][0]["shortcut"] == "thx");

    let receipt = anna.reply(&id, "r1", "A zebra reply")?;
    nora.act(&id, "messages", &json!({ "id": "r1", "text": "A zebra whisper", "note": true }))?;
    let messages = api.conversation(&id)?["messages"].take();
    ensure!(
        messages[1]["author_title"] == "Anna W." && messages[2]["kind"] == "note",
        "{messages}"
    );

    for target in ["nowhere", "letters"] {
        expect_status(&anna, 400, &id, "transfer", &json!({ "to_queue": target, "note": "No" }))?;
    }
    ensure!(api.conversation(&id)?["last_message"] == 3, "a refused transfer has left its note");

    // A transfer takes the conversation from Anna and her supervisor.
    anna.act(&id, "transfer", &json!({ "to_queue": "south", "note": "A zebra note" }))?;
    make_ready(&fixture, "boris$")?;
    boris.accept(&id)?;
    ensure!(texts(&boris.conversation(&id)?).last() == Some(&"A zebra note"));
    ensure!(
        anna.reply(&id, "r1", "A zebra reply")? == receipt,
        "a retry must learn of its success"
    );
    sam.get(&format!("/conversations?customer={SECRET}"))?;
    let search = format!("/conversations?text={SECRET}");
    wait_for("the search follows the transfer", || {
        let [of_anna, of_sam] = [&anna, &sam].map(|user| user.get(&search).unwrap_or_default());
        (of_anna["conversations"] == json!([]) && of_sam["conversations"][0]["id"] == id)
            .then_some(())
    })?;
    for (user, conversation) in [(&anna, &id), (&anna, &earlier), (&nora, &id)] {
        expect_no_access(user, conversation)?;
    }

    check_scopes(&fixture, &id)?;
    check_audit_log(&fixture, &id)
}

fn make_ready(fixture: &Fixture, agent: &str) -> anyhow::Result<()> {
    fixture.cluster.query(&["agent", "login", agent])?;
    fixture.cluster.query(&["agent", "ready", agent]).map(drop)
}

fn open_count(client: &ConversationClient, query: &str) -> anyhow::Result<Value> {
    Ok(client.get(&format!("/open-conversations{query}"))?["total"].take())
}

fn expect_status(
    client: &ConversationClient,
    expected: u16,
    id: &str,
    action: &str,
    body: &Value,
) -> anyhow::Result<()> {
    let method = if body.is_null() { "GET" } else { "POST" };
    let line = format!("{method} /api/v1/conversations/{id}/{action}");
    let (status, json) = client.request(line.trim_end_matches('/'), body)?;
    ensure!(status == expected && !json.to_string().contains(SECRET), "{line}: {status} {json}");
    Ok(())
}

/// Tries every operation on an open conversation.
fn expect_no_access(client: &ConversationClient, id: &str) -> anyhow::Result<()> {
    for path in ["", "messages/1/attachments/0", "customer-contacts"] {
        expect_status(client, 403, id, path, &Value::Null)?;
    }
    for note in [false, true] {
        expect_status(
            client,
            403,
            id,
            "messages",
            &json!({ "id": "x", "text": "Hi", "note": note }),
        )?;
    }
    for action in ["accept", "close", "take-over"] {
        expect_status(client, 403, id, action, &json!({}))?;
    }
    let cursor = json!({ "conversation_id": decimal_id(id)? });
    ensure!(client.request("POST /api/Conversations/SetTyping", &cursor)?.0 == 403);
    let polled =
        client.rpc("Conversations/WaitForMessages", &json!({ "conversations": [cursor] }))?;
    let change = &polled["changes"][0];
    ensure!(change["gone"] == true && change["conversation"].is_null(), "{polled}");
    Ok(())
}

fn check_scopes(fixture: &Fixture, id: &str) -> anyhow::Result<()> {
    let token = |name, scope| fixture.token(name, &["--role", "supervisor", "--scope", scope]);
    let (poster, reader) = (token("poster", "inboxes")?, token("reader", "conversations:read")?);
    ensure!(poster.post_message("messenger", "ada", "2", SECRET)? == id);
    expect_status(&poster, 403, id, "", &Value::Null)?;
    reader.conversation(id)?;
    expect_status(&reader, 403, id, "messages", &json!({ "id": "x", "text": "Hi" }))?;
    ensure!(reader.post_message("messenger", "ada", "3", "Hi").is_err());
    Ok(())
}

fn check_audit_log(fixture: &Fixture, id: &str) -> anyhow::Result<()> {
    let has = |log: &Value, user: &str, action: &str| {
        let (user, subject) =
            (fixture.cluster.expand(user), format!("conversation {id}: {action}"));
        log.as_array().into_iter().flatten().any(|entry| {
            entry["who"] == user
                && entry["subject"].as_str().is_some_and(|it| it.ends_with(&subject))
        })
    };
    let log = fixture.cluster.query_until(&["audit", "--limit", "0"], |log| {
        has(log, "anna$", "transfer to queue south")
    })?;
    ensure!(has(&log, "nora$", "read") && has(&log, "token:reader", "read"), "{log}");
    ensure!(!has(&log, "anna$", "read") && !has(&log, "boris$", "read"), "{log}");
    let log = log.to_string();
    ensure!(log.contains("search by customer"), "{log}");
    ensure!(log.contains("search the messages") && !log.contains(SECRET), "{log}");
    Ok(())
}
