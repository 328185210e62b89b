//! Tests what a support team does besides replying: writing first, following up, clearing a backlog and
//! removing card data.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    fixtures::conversation_fixture::{ConversationClient, ConversationFixture, texts},
    processes::test_tenant::TestTenant,
};

/// Nobody is ready, so a conversation stays queued until somebody picks it.
const CONFIG: &str = "\
kind: Queue\nname: tickets\nchannel: email\nwrap_up_seconds: 0\n---\n\
kind: Queue\nname: complaints\nchannel: email\ndisable_picking: true\n---\n\
kind: Inbox\nname: messenger\ntype: api\nmask_card_data: true\nroute: { queue: tickets }\n---\n\
kind: Inbox\nname: board\ntype: api\nroute: { queue: complaints }\n---\n\
kind: Agent\nname: anna$\npassword: a-secret\nqueues: [tickets]\nstart: not-ready\n---\n\
kind: Agent\nname: boris$\npassword: a-secret\nqueues: [complaints]\nstart: not-ready\n";

type Fixture = ConversationFixture<TestTenant>;

fn status_of(client: &ConversationClient, path: &str, body: &Value) -> anyhow::Result<u16> {
    Ok(client.request(&format!("POST /api/v1{path}"), body)?.0)
}

fn cordctl(fixture: &Fixture, arguments: &[&str]) -> anyhow::Result<Value> {
    fixture.cluster.query(&[&["conversation"][..], arguments].concat())
}

#[test]
fn agent_writes_first_and_gets_the_conversation_back_until_it_is_settled() -> anyhow::Result<()> {
    let fixture = ConversationFixture::lease(CONFIG)?;
    let (api, anna, boris) = (&fixture.api, fixture.log_in("anna$")?, fixture.log_in("boris$")?);
    let first =
        json!({ "inbox": "messenger", "to": "ada", "id": "s1", "text": "Here is the form" });
    ensure!(status_of(&boris, "/conversations", &first)? == 403);
    let receipt = anna.post("/conversations", &first)?;
    ensure!(anna.post("/conversations", &first)? == receipt, "a repetition changes nothing");
    let other = json!({ "inbox": "messenger", "to": "bob", "id": "s1", "text": "Here is yours" });
    ensure!(anna.post("/conversations", &other)? != receipt, "Bob's message is no repetition");
    let id = receipt["conversation_id"].as_str().context("the receipt has no ID")?;
    ensure!(api.wait_for_state(id, "active")?["agent"] == fixture.cluster.expand("anna$"));

    // A report that comes late does not take the state back.
    let report = |number: u32, state: &str| {
        let body =
            json!({ "delivery": state, "error": if state == "failed" { "blocked" } else { "" } });
        api.act(id, &format!("messages/{number}/delivery"), &body)
    };
    for state in ["sent", "read", "delivered", "failed"] {
        report(1, state)?;
    }
    ensure!(api.conversation(id)?["messages"][0]["delivery"] == "read");

    anna.reply(id, "r1", "Did you get it?")?;
    anna.act(id, "close", &json!({}))?;
    report(2, "failed")?;
    let returned = api.wait_for_state(id, "queued")?;
    ensure!(returned["messages"][1]["delivery_error"] == "blocked", "{returned}");
    ensure!(returned["messages"][2]["event"] == "reply-failed", "{returned}");

    ensure!(status_of(&boris, &format!("/conversations/{id}/pick"), &json!({}))? == 403);
    ensure!(anna.act(id, "pick", &json!({}))?["state"] == "active");
    for time in ["2020-01-01T09:00", "soon"] {
        let body = json!({ "follow_up_at": time });
        ensure!(
            status_of(&anna, &format!("/conversations/{id}/follow-up"), &body)? == 400,
            "{time}"
        );
    }
    ensure!(
        cordctl(&fixture, &["follow-up", id, "--at", "+4s"])?["state"] == "waiting-for-customer"
    );
    api.wait_for_state(id, "queued")?;

    cordctl(&fixture, &["pick", id, "--agent", "anna$"])?;
    anna.act(id, "close", &json!({}))?;
    ensure!(status_of(&boris, &format!("/conversations/{id}/reopen"), &json!({}))? == 403);
    wait_for("Anna may reopen it", || anna.act(id, "reopen", &json!({})).ok())?;
    api.wait_for_state(id, "active")?;
    ensure!(api.post_message("messenger", "ada", "m1", "Thank you")? == id);
    Ok(())
}

#[test]
fn backlog_is_searched_picked_closed_and_blocked() -> anyhow::Result<()> {
    let fixture = ConversationFixture::lease(CONFIG)?;
    let (api, anna, boris) = (&fixture.api, fixture.log_in("anna$")?, fixture.log_in("boris$")?);
    let post = |from: &str, id: &str| {
        api.post_message("messenger", from, id, &format!("Parcel of {from}"))
    };
    let [ada, bob, eve, spam] =
        [post("ada", "1")?, post("bob", "1")?, post("eve", "1")?, post("spam", "1")?];

    let found = anna.get("/conversations?text=ada")?["conversations"].take();
    ensure!(found[0]["id"] == ada && found[1].is_null(), "{found}");
    ensure!(anna.get("/open-conversations?pickable=true")?["total"] == 4);
    ensure!(boris.get("/open-conversations?pickable=true")?["total"] == 0);
    ensure!(boris.get("/conversations?text=parcel")?["conversations"] == json!([]));

    // Another tenant's supervisor changes nothing, and an agent may not change several at once.
    let (other, all) =
        (ConversationFixture::lease(CONFIG)?, json!({ "conversation_ids": [ada, bob] }));
    ensure!(other.api.post("/open-conversations/close", &all)?["changed"] == 0);
    ensure!(status_of(&anna, "/open-conversations/close", &all)? == 403);
    ensure!(
        cordctl(&fixture, &["transfer-many", &ada, &bob, "--queue", "complaints"])?["changed"] == 2
    );
    ensure!(status_of(&boris, &format!("/conversations/{ada}/pick"), &json!({}))? == 403);
    ensure!(cordctl(&fixture, &["close-many", &eve])?["changed"] == 1);
    let closed =
        api.post("/open-conversations/close", &json!({ "conversation_ids": [bob, eve] }))?;
    ensure!(closed["changed"] == 1 && closed["skipped"][0]["conversation_id"] == eve, "{closed}");

    ensure!(cordctl(&fixture, &["block", &spam])?["state"] == "closed");
    let ignored = api.conversation(&post("spam", "2")?)?;
    ensure!(
        ignored["state"] == "closed" && ignored.to_string().contains("is blocked"),
        "{ignored}"
    );
    let first = json!({ "inbox": "messenger", "to": "spam", "id": "s1", "text": "Hello" });
    ensure!(status_of(&anna, "/conversations", &first)? == 409, "its answer would be lost");
    ensure!(cordctl(&fixture, &["blocked"])?[0]["address"] == "spam");
    ensure!(cordctl(&other, &["blocked"])? == json!([]));
    cordctl(&fixture, &["unblock", "messenger", "spam"])?;
    api.wait_for_state(&post("spam", "3")?, "queued").map(drop)
}

#[test]
fn card_data_is_masked_and_content_is_removed() -> anyhow::Result<()> {
    const CARD: &str = "My card is 4111 1111 1111 1111, CVV 123. Order 302-1234567-1234567";
    let fixture = ConversationFixture::lease(CONFIG)?;
    let (api, anna) = (&fixture.api, fixture.log_in("anna$")?);
    let id = api.post_message("messenger", "ada", "1", CARD)?;
    let masked = "My card is **** **** **** 1111, CVV ***. Order 302-1234567-1234567";
    ensure!(texts(&api.conversation(&id)?) == [masked]);

    // A bot's reply in the queue leaves the question open.
    api.reply(&id, "r1", "An agent will be with you")?;
    ensure!(cordctl(&fixture, &["list"])?[0]["unanswered_since_ms"].as_u64() > Some(0));
    api.act(&id, "messages/2/delivery", &json!({ "delivery": "failed", "error": CARD }))?;
    ensure!(api.conversation(&id)?["messages"][1]["delivery_error"] == masked);
    api.act(&id, "messages/2/remove", &json!({}))?;
    ensure!(api.conversation(&id)?["messages"][1]["delivery_error"] == "");

    // The other inbox has not opted in.
    let file = |name: &str| json!({ "name": name, "data": "emVicmE=" });
    let message =
        json!({ "from": "ada", "id": "1", "text": CARD, "attachments": [file("a"), file("b")] });
    let clear = api.post("/inboxes/board/messages", &message)?["conversation_id"].take();
    let clear = clear.as_str().context("the receipt has no ID")?;
    let found = || {
        anyhow::Ok(api.get("/conversations?text=4111")?["conversations"].as_array().map(Vec::len))
    };
    ensure!(found()? == Some(1));

    let download = |index: u32| {
        let line = format!("GET /api/v1/conversations/{clear}/messages/1/attachments/{index}");
        anyhow::Ok(tests::http_client::send(api.desk, &line, &api.credentials, "")?.1 == b"zebra")
    };
    ensure!(
        status_of(&anna, &format!("/conversations/{id}/messages/1/remove"), &json!({}))? == 403
    );
    cordctl(&fixture, &["remove", clear, "1", "--attachment", "0", "--yes"])?;
    ensure!(!download(0)? && download(1)?);
    cordctl(&fixture, &["remove", clear, "1", "--yes"])?;
    let shown = api.conversation(clear)?;
    ensure!(
        shown["messages"][0]["removed"] == true && !shown.to_string().contains("4111"),
        "{shown}"
    );
    ensure!(found()? == Some(0) && !download(1)?);

    ensure!(cordctl(&fixture, &["erase", clear, "--yes"])?["complete"] == true);
    ensure!(api.conversation(clear).is_err() && texts(&api.conversation(&id)?)[0] == masked);
    let subject = format!("conversation {clear}: remove message 1");
    fixture
        .cluster
        .query_until(&["audit", "--limit", "0"], |log| log.to_string().contains(&subject))?;
    Ok(())
}

#[test]
fn cursor_of_the_change_feed_keeps_its_channel() -> anyhow::Result<()> {
    let fixture = ConversationFixture::lease(CONFIG)?;
    let cursor = fixture.api.get("/contact-changes")?["next_cursor"].take();
    let path = format!("/contact-changes?cursor={}", cursor.as_str().unwrap_or_default());
    fixture.api.get(&format!("{path}&channel=voice"))?;
    ensure!(fixture.api.request(&format!("GET /api/v1{path}&channel=all"), &Value::Null)?.0 == 400);
    Ok(())
}
