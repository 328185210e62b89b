//! Tests two-way SMS with the documents from `docs/guides/channels/sms.md`, against a third-party SMSC.

use std::{fs, time::Duration};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use serde_json::{Value, json};
use tests::{
    condition_polling::{hold_for, wait_for},
    fixtures::conversation_fixture::{ConversationClient, texts},
    processes::{
        dev_cluster::DevClusterOptions,
        doc_command_runner::{read_page, section},
    },
};

use super::{ADA, BOB, CALLBACK_KEY, Centre, THROTTLED, UNDELIVERABLE, column, examples, one_node};

const HTTP_INBOX: &str =
    "{ kind: Inbox, name: web-number, type: sms, provider: web, route: { queue: texts } }";

fn start(options: DevClusterOptions) -> anyhow::Result<(Centre, ConversationClient)> {
    let centre = Centre::start(options)?;
    let guide = read_page("guides/channels/sms.md")?;
    let documents = examples(section(&guide, "Two-way SMS")?, &centre.carrier, centre.desk)?;
    let port = centre.carrier.smpp_port;
    let provider = format!(
        "{{ kind: SmsProvider, name: carrier, sender: '+4930555000', other_senders: ['+4930555009'], \
         smpp: {{ host: 127.0.0.1, port: {port}, system_id: acme, secret: smpp-password }} }}"
    );
    centre.cluster.apply(&format!("{documents}--- {HTTP_INBOX}\n--- {provider}"))?;
    centre.cluster.query(&["agent", "login", "clara"])?;
    centre.cluster.query(&["agent", "ready", "clara"])?;

    // The session restarts when it learns of the inbox. Only then does a message reach it.
    let api = ConversationClient { desk: centre.desk, credentials: centre.admin.clone() };
    wait_for("the session has its inbox", || {
        centre.carrier.reply("+4915112340099", &["START"]).ok()?;
        conversation_of(&api, "+4915112340099")
    })?;
    Ok((centre, api))
}

pub(super) fn conversation_of(api: &ConversationClient, number: &str) -> Option<String> {
    let list = api.get("/conversations").ok()?;
    let mut conversations = list["conversations"].as_array()?.iter();
    let found = conversations.find(|it| it["customer"]["phone"] == number)?;
    Some(found["id"].as_str()?.to_owned())
}

/// Delivers a customer's message, and has the agent accept its conversation.
fn open(
    centre: &Centre,
    api: &ConversationClient,
    number: &str,
    parts: &[&str],
) -> anyhow::Result<String> {
    centre.carrier.reply(number, parts)?;
    let id = conversation_of(api, number).context("an acknowledged message is not stored")?;
    api.accept(&id)?;
    Ok(id)
}

fn last_message(conversation: &Value) -> &Value {
    conversation["messages"].as_array().and_then(|it| it.last()).unwrap_or(&Value::Null)
}

#[test]
fn customers_and_agents_exchange_sms_and_opt_outs_come_first() -> anyhow::Result<()> {
    let (centre, api) = start(one_node())?;

    centre.wait(&centre.send(ADA, "Is Monday all right?")?, "/state", "delivered")?;
    let ada = open(&centre, &api, ADA, &["No, ", "вторник 😀"])?;
    api.reply(&ada, "r1", "Tuesday it is.")?;
    let is_delivered = |it: &Value| last_message(it)["delivery"] == "delivered";
    let shown = api.wait_until(&ada, "the reply is delivered", is_delivered)?;
    ensure!(texts(&shown) == ["No, вторник 😀", "Tuesday it is."], "{shown}");
    ensure!(shown["channel"] == "sms" && shown["agent"] == "clara", "{shown}");
    ensure!(shown["messages"][0]["notices"] == json!(["In reply to: Is Monday all right?"]));
    let too_long = api.reply(&ada, "r2", &"x".repeat(1_531)).err().context("it was stored")?;
    ensure!(too_long.to_string().contains("10 segments"), "{too_long}");

    // The SMSC throttles each reply once, which must not let the next one overtake it.
    let throttled = open(&centre, &api, THROTTLED, &["Hello"])?;
    api.reply(&throttled, "r1", "One")?;
    api.reply(&throttled, "r2", "Two")?;
    api.wait_until(&throttled, "both replies are delivered", is_delivered)?;
    let submits = centre.carrier.submits(THROTTLED)?;
    ensure!(column(&submits, "text") == ["One", "One", "Two", "Two"], "{submits:?}");

    centre.carrier.reply(ADA, &["STOP"])?;
    let refused = api.reply(&ada, "r3", "Are you sure?").err().context("it was stored")?;
    ensure!(refused.to_string().contains("do-not-call list"), "{refused}");
    ensure!(last_message(&api.conversation(&ada)?)["kind"] == "automatic");

    for _ in 0..2 {
        centre.callback(CALLBACK_KEY, "Sid=SM7&From=%2B4915112340011&Body=Hallo", 200)?;
    }
    let bob = conversation_of(&api, BOB).context("the callback is not stored")?;
    ensure!(texts(&api.wait_for_state(&bob, "offered")?) == ["Hallo"]);

    // Without the recording store, a message is refused, but an opt-out still counts.
    let store = centre.cluster.dir().join("recordings");
    let moved = store.with_extension("moved");
    fs::rename(&store, &moved)?;
    fs::write(&store, "not a folder")?;
    ensure!(centre.carrier.reply(THROTTLED, &["Still there?"]).is_err(), "it was acknowledged");
    centre.carrier.reply(BOB, &["STOP"])?;
    let doubtful = "Sid=SM8&From=%2B4915112340021&Body=Wrong+number";
    centre.callback(CALLBACK_KEY, doubtful, 503)?;
    centre.wait(&centre.send("+4915112340031", "Sending continues")?, "/state", "delivered")?;
    fs::remove_file(&store)?;
    fs::rename(&moved, &store)?;
    ensure!(centre.cluster.query(&["sms", "send", BOB, "Hi"]).is_err(), "the opt-out was lost");
    centre.carrier.reply(THROTTLED, &["Still there?"])?;
    ensure!(texts(&api.conversation(&throttled)?) == ["Hello", "One", "Two", "Still there?"]);
    let log = centre.cluster.query(&["sms", "list", "--number", THROTTLED])?;
    ensure!(log.as_array().is_some_and(|messages| messages.len() == 4), "{log}");

    erase_across_channels(&centre, &api, &ada, &throttled)?;
    answer_listed_customers(&centre, &api)?;
    receive_pictures(&centre, &api)
}

/// The do-not-call list stops what its entry covers, and never the answer to a customer's question.
fn answer_listed_customers(centre: &Centre, api: &ConversationClient) -> anyhow::Result<()> {
    let (cluster, [listed, marketing, leaver]) =
        (&centre.cluster, ["+4915112340041", "+4915112340051", "+4915112340061"]);
    cluster.query(&["do-not-call", "add", listed])?;
    cluster.query(&["do-not-call", "add", marketing, "--marketing-only"])?;
    let send =
        |to, purpose| cluster.query(&["sms", "send", to, "Fraud alert", "--purpose", purpose]);
    ensure!(send(marketing, "marketing").is_err() && send(listed, "service").is_err());
    send(marketing, "service")?;
    ensure!(centre.carrier.wait_for_submit(marketing)?["text"] == "Fraud alert");
    let start =
        |to| cluster.query(&["conversation", "start", "support-number", "--to", to, "Hello"]);
    ensure!(start(listed).is_err() && start(UNDELIVERABLE).is_ok());

    centre.carrier.reply_to(listed, "+4930555009", "My card was stolen")?;
    let id = conversation_of(api, listed).context("the question is not stored")?;
    let shown = api.conversation(&id)?;
    ensure!(shown["state"] != "closed", "a new conversation is shown as closed: {shown}");
    api.reply(&id, "r1", "We have blocked it.")?;
    let answer = centre.carrier.wait_for_submit(listed)?;
    ensure!(answer["text"] == "We have blocked it." && answer["from"] == "4930555009", "{answer}");
    centre.carrier.reply(listed, &["STOP"])?;
    ensure!(api.reply(&id, "r2", "Anything else?").is_err(), "STOP was ignored");

    // An opt-out in a sentence may say more, and an undelivered message needs an agent too.
    centre.carrier.reply(leaver, &["I want to unsubscribe from the premium plan"])?;
    for number in [leaver, UNDELIVERABLE] {
        let id = conversation_of(api, number).context("the conversation is not stored")?;
        api.wait_until(&id, "it is routed", |it| {
            it["state"] == "queued" || it["state"] == "offered"
        })?;
    }
    Ok(())
}

fn receive_pictures(centre: &Centre, api: &ConversationClient) -> anyhow::Result<()> {
    let inbox = "{ kind: Inbox, name: pictures, type: sms, provider: twilio, mask_card_data: true, route: { queue: texts } }";
    centre.cluster.apply(inbox)?;
    let (from, own) = ("+12025550131", format!("http://{}/media/ME1", centre.carrier.http));
    let foreign = format!("http://{}/", centre.desk);
    let body = "Card 4111 1111 1111 1111";
    centre.twilio_reply(&json!({ "From": from, "Body": body, "NumMedia": "2", "MediaUrl0": own, "MediaUrl1": foreign }))?;

    let id = conversation_of(api, from).context("the message is not stored")?;
    let message = api.conversation(&id)?["messages"][0].take();
    ensure!(
        message["attachments"][0]["name"] == "media-1.png"
            && message["attachments"][0]["size"] == 9,
        "{message}"
    );
    ensure!(message["notices"].to_string().contains("not on the provider's server"), "{message}");
    let log = centre.cluster.query(&["sms", "list", "--number", from])?;
    ensure!([&message, &log[0]].iter().all(|it| it["text"] == "Card **** **** **** 1111"), "{log}");
    Ok(())
}

/// Erases a customer by an e-mail address that only a messenger has linked with their number.
fn erase_across_channels(
    centre: &Centre,
    api: &ConversationClient,
    ada: &str,
    other: &str,
) -> anyhow::Result<()> {
    let inbox = "{ kind: Inbox, name: messenger, type: api, route: { queue: texts } }";
    centre.cluster.apply(inbox)?;
    let message = json!({ "from": "ada-7", "id": "m1", "text": "Hi", "email": "ada@example.com", "phone": ADA });
    let receipt = api.post("/inboxes/messenger/messages", &message)?;
    let linked = receipt["conversation_id"].as_str().context("the receipt has no ID")?;

    let report = centre.cluster.query(&["forget", "--email", "Ada@Example.com", "--yes"])?;
    ensure!(report["complete"] == true && report["linked_numbers"] == json!([ADA]), "{report}");
    for id in [ada, linked] {
        let (status, body) =
            api.request(&format!("GET /api/v1/conversations/{id}"), &Value::Null)?;
        ensure!(status == 404, "{status} {body}");
    }
    ensure!(centre.cluster.query(&["sms", "list", "--number", ADA])? == json!([]));
    ensure!(texts(&api.conversation(other)?).len() == 4, "another customer was erased");

    let report = centre.cluster.query(&["forget", "--conversation", other, "--yes"])?;
    ensure!(report["linked_numbers"] == json!([THROTTLED]), "{report}");
    let two_ways = json!({ "number": BOB, "email": "bob@example.com" });
    ensure!(api.request("POST /api/v1/erasures", &two_ways)?.0 == 400);
    Ok(())
}

#[test]
#[ignore = "starts PostgreSQL and another cluster; run by `make nightly`"]
fn restored_database_keeps_every_sms_and_sends_none_again() -> anyhow::Result<()> {
    let database = TestDatabase::postgres();
    let dev_flags = vec![format!("--database={}", database.url())];
    let (mut centre, api) = start(DevClusterOptions { dev_flags, ..one_node() })?;
    let backup = database.back_up("backup");

    let ada = open(&centre, &api, ADA, &["Where is my order?"])?;
    api.reply(&ada, "r1", "On its way.")?;
    centre.carrier.wait_for_submit(ADA)?;
    centre.carrier.reply_part(ADA, &["Thank ", "you"], 0)?;

    centre.cluster.kill("w1")?;
    database.restore(&backup);
    centre.cluster.restart("w1")?;
    let binds = centre.carrier.log("sessions")?.len();
    wait_for("the worker binds again", || {
        (centre.carrier.log("sessions").ok()?.len() > binds).then_some(())
    })?;
    centre.carrier.reply_part(ADA, &["Thank ", "you"], 1)?;

    let shown = api.conversation(&ada)?;
    ensure!(texts(&shown) == ["Where is my order?", "On its way.", "Thank you"], "{shown}");
    api.reply(&ada, "r2", "You are welcome.")?;
    api.wait_until(&ada, "it is delivered", |it| last_message(it)["delivery"] == "delivered")?;
    hold_for("the first reply is not sent again", Duration::from_secs(3), || {
        let submits = centre.carrier.submits(ADA).unwrap_or_default();
        column(&submits, "text") == ["On its way.", "You are welcome."]
    })
}
