//! Chat, SMS and e-mail. Each customer asks one question, and the agent `tara` answers it.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use anyhow::Context as _;
use serde_json::{Value, json};
use tests::{
    condition_polling::{unix_ms, wait_for_command_with_timeout},
    fixtures::conversation_fixture::ConversationClient,
    http_client,
};

use super::{Stage, support_team::FIRST_WORDS};
use crate::{
    installation::SMS_CALLBACK_KEY,
    ledger::{Channel, Event},
};

const AGENT: &str = "tara";
pub(super) const EMAIL_SENDER: &str = "kim@example.net";
/// Customers retry and wait for longer than any fault lasts.
const PATIENCE: Duration = Duration::from_secs(150);
/// How long Twilio repeats a callback with its strongest retry policy.
const HTTP_PROVIDER_PATIENCE: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Sends a customer's question, and waits for the answer.
pub(super) fn ask(stage: &Stage<'_>, customer: &str, channel: Channel) -> anyhow::Result<()> {
    let began_ms = unix_ms();
    let text = format!("Question from {customer}");
    let write_sent = || stage.ledger.write(customer, Event::Sent { channel, text: text.clone() });
    match channel {
        Channel::Chat => return chat(stage, customer, &text),
        // An SMSC repeats a message until it is acknowledged, so each attempt may arrive.
        Channel::Sms => persist("the SMS is acknowledged", || {
            write_sent();
            stage.services.sms.reply(customer, &[&text])
        })?,
        Channel::Email => {
            let headers = format!("Subject: {text}\nMessage-ID: <{began_ms}@example.net>");
            stage.services.mail.send(EMAIL_SENDER, &format!("{headers}\n\n{text}"))?;
            write_sent();
        }
    }

    stage.ledger.write(customer, Event::Delivered { since_ms: began_ms });
    wait_for_answer(stage, customer, began_ms);
    Ok(())
}

/// Sends a question by SMS through a provider that soon gives up, and waits for the answer.
pub(crate) fn ask_through_http_provider(stage: &Stage<'_>, customer: &str) {
    let began_ms = unix_ms();
    let text = format!("Question from {customer}");
    let body = json!({ "id": customer, "from": customer, "text": text }).to_string();
    // Every attempt has the same ID, so the message must arrive exactly once.
    stage.ledger.write(customer, Event::Sent { channel: Channel::Sms, text });

    let line = format!("POST /sms/callback/main/web?key={SMS_CALLBACK_KEY}");
    let attempt = || {
        let response =
            http_client::send(stage.api.desk, &line, "Content-Type: application/json", &body);
        response.ok().filter(|(head, _)| head.contains(" 200 "))
    };
    if wait_for_command_with_timeout("the callback", HTTP_PROVIDER_PATIENCE, attempt).is_ok() {
        stage.ledger.write(customer, Event::Delivered { since_ms: began_ms });
        wait_for_answer(stage, customer, began_ms);
    }
}

fn wait_for_answer(stage: &Stage<'_>, customer: &str, began_ms: u64) {
    // A missing answer is for the verdict to report.
    let _ = wait_for_command_with_timeout("the answer", PATIENCE, || {
        let is_answer = |entry: &crate::ledger::Entry| {
            entry.who == customer && matches!(entry.event, Event::Received { .. })
        };
        stage.ledger.any_since(began_ms, is_answer).then_some(())
    });
}

/// Writes every SMS and e-mail that reaches a customer into the ledger, until the day is over.
pub(crate) fn read_replies(stage: &Stage<'_>) -> anyhow::Result<()> {
    let mut counts = [0; 3];
    while stage.pause(POLL_INTERVAL * 2) {
        let inboxes = [
            (Channel::Sms, stage.services.sms.log("submits")?),
            (Channel::Sms, stage.services.sms.log("requests")?),
            (Channel::Email, stage.services.mail.received(EMAIL_SENDER)?),
        ];
        for ((channel, messages), count) in inboxes.into_iter().zip(&mut counts) {
            let is_answer = |it: &&Value| !first_line(it).starts_with(FIRST_WORDS);
            for message in messages.iter().skip(*count).filter(is_answer) {
                let text = first_line(message);
                // All customers share one mailbox, where the text tells whom an e-mail is for.
                let customer = match message["to"].as_str() {
                    Some(number) if channel == Channel::Sms => {
                        format!("+{}", number.trim_start_matches('+'))
                    }
                    _ => text.rsplit(' ').next().unwrap_or_default().to_owned(),
                };
                stage.ledger.write(&customer, Event::Received { channel, text });
            }
            *count = messages.len();
        }
    }
    Ok(())
}

/// Accepts, answers and closes the agent's conversations through the REST API, until the day is over.
pub(crate) fn answer_messages(stage: &Stage<'_>) {
    let mut answered = BTreeMap::new();
    while stage.pause(POLL_INTERVAL) {
        // Requests fail during faults. Each step can be repeated, so the next round continues.
        let list = stage.api.get("/open-conversations").unwrap_or_default();
        for conversation in rows(&list["conversations"]).filter(|it| it["agent"] == AGENT) {
            let _ = answer(stage, conversation, &mut answered);
        }
    }
}

/// `answered` has each message that the agent has read, and whether her reply was acknowledged.
fn answer(
    stage: &Stage<'_>,
    conversation: &Value,
    answered: &mut BTreeMap<String, bool>,
) -> anyhow::Result<()> {
    let id = conversation["id"].as_str().context("the conversation has no ID")?;
    let channel: Channel = serde_json::from_value(conversation["channel"].clone())?;
    let details = stage.api.conversation(id)?;
    let questions = || rows(&details["messages"]).filter(|message| message["kind"] == "customer");
    let question = questions().next().map(first_line).context("there is no question")?;
    let parties = (AGENT, question.rsplit(' ').next().unwrap_or_default());
    let act =
        |action| stage.ledger.click(parties, action, || stage.api.act(id, action, &json!({})));
    if conversation["state"] == "offered" {
        act("accept")?;
    }

    for message in questions() {
        let key = format!("{id}-{}", message["number"]);
        let text = first_line(message);
        let is_answered = answered.entry(key.clone()).or_insert_with(|| {
            stage.ledger.write(AGENT, Event::Received { channel, text: text.clone() });
            false
        });
        if !*is_answered {
            let text = text.replace("Question from", "Answer for");
            stage.api.reply(id, &key, &text)?;
            stage.ledger.write(AGENT, Event::Sent { channel, text });
            *is_answered = true;
        }
    }
    act("close")
}

/// Sends the requests of the chat widget.
fn chat(stage: &Stage<'_>, customer: &str, text: &str) -> anyhow::Result<()> {
    let channel = Channel::Chat;
    let post = |operation: &str, session: &Value, body: &Value| {
        chat_request(stage, ("website", operation), session, body)
    };
    let session = persist("the chat opens", || post("session", &Value::Null, &json!({})))?;
    let question = json!({ "id": "m1", "text": text });
    let since_ms = unix_ms();
    let session = persist("the chat starts", || post("conversations", &session, &question))?;
    stage.ledger.write(customer, Event::Sent { channel, text: text.to_owned() });
    stage.ledger.write(customer, Event::Delivered { since_ms });

    let mut cursor = json!({});
    let mut seen = BTreeSet::new();
    // A missing answer is for the verdict to report.
    let _ = persist("the answer", || {
        let update = post("updates", &session, &cursor)?;
        cursor = json!({ "after": update["after"], "revision": update["revision"] });
        for message in rows(&update["messages"]).filter(|it| first_line(it).starts_with("Answer")) {
            if seen.insert(message["number"].to_string()) {
                stage
                    .ledger
                    .write(customer, Event::Received { channel, text: first_line(message) });
            }
        }
        anyhow::ensure!(!seen.is_empty(), "no answer yet");
        Ok(())
    });
    Ok(())
}

pub(super) fn chat_request(
    stage: &Stage<'_>,
    (inbox, operation): (&str, &str),
    session: &Value,
    body: &Value,
) -> anyhow::Result<Value> {
    let token = session["token"].as_str().unwrap_or_default();
    let credentials = format!("Origin: https://shop.centre.test\r\nAuthorization: Bearer {token}");
    let client = ConversationClient { desk: stage.api.desk, credentials };
    let line = format!("POST /chat/main/{inbox}/{operation}");
    let (status, response) = client.request(&line, body)?;
    anyhow::ensure!(status == 200, "{line}: {status} {response}");
    Ok(response)
}

/// Repeats an attempt once a second until it succeeds.
pub(super) fn persist<T>(
    description: &str,
    mut attempt: impl FnMut() -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let mut last_error = String::new();
    let poll = || {
        let result = attempt().inspect_err(|error| last_error = format!("{error:#}")).ok();
        if result.is_none() {
            std::thread::sleep(POLL_INTERVAL);
        }
        result
    };
    wait_for_command_with_timeout(description, PATIENCE, poll).context(last_error)
}

fn first_line(message: &Value) -> String {
    message["text"].as_str().and_then(|text| text.lines().next()).unwrap_or_default().to_owned()
}

fn rows(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
