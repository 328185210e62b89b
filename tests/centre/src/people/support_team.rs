//! The support team's cases: a failed reply and a follow-up, writing first, spam, removals, and browsers
//! that go away. Faults interrupt them anywhere, so each step is repeated until its result shows.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{fixtures::conversation_fixture::ConversationClient, http_client};

use super::{
    LOGIN_PASSWORD, Stage,
    messages::{EMAIL_SENDER, chat_request, persist},
};
use crate::ledger::Event;

/// The agent who works through the API, and the one whose browser goes away.
const AGENT: &str = "ugo";
pub(crate) const VANISHING_AGENT: &str = "vera";
/// The beginning of each message that the team writes first. Its case checks it, and not the ledger.
pub(super) const FIRST_WORDS: &str = "Notice for";
const COPIED: &str = "sam@example.net";
const PAUSE: Duration = Duration::from_secs(15);

/// A case gets a customer's number of its own.
type Case = (&'static str, fn(&Stage<'_>, &str) -> anyhow::Result<()>);

/// The cases of each list follow each other, and the lists run side by side.
pub(crate) const CASES: [&[Case]; 3] = [
    &[("follow-up", follow_up), ("spam", clear_spam)],
    &[("writing first", write_first), ("removal", remove_content)],
    &[("presence", leave)],
];

/// Repeats one list of cases until the day is over.
pub(crate) fn work_cases(stage: &Stage<'_>, list: usize) {
    for (index, (name, play)) in CASES[list].iter().cycle().enumerate() {
        // The SMSC refuses or holds back messages to some other endings.
        let customer = format!("+491512{list}{index:05}1");
        let problem = play(stage, &customer).err().map(|it| format!("{it:#}")).unwrap_or_default();
        stage.ledger.write(AGENT, Event::Case { name: (*name).to_owned(), problem });
        if index + 1 >= CASES[list].len() && stage.is_over() {
            return;
        }
        stage.pause(PAUSE);
    }
}

/// Checks after the day that no restore has brought back a card number or a removed text.
pub(crate) fn review_cases(stage: &Stage<'_>) {
    for word in ["4111", "regretted"] {
        let review = persist("the search finds nothing", || {
            let found = stage.api.get(&format!("/conversations?text={word}"))?;
            ensure!(found["conversations"] == json!([]), "{found}");
            Ok(())
        });
        let problem = review.err().map(|it| format!("{it:#}")).unwrap_or_default();
        stage.ledger.write(AGENT, Event::Case { name: format!("no {word}"), problem });
    }
}

/// One conversation, as the team's API client sees it.
struct Ticket<'a> {
    api: &'a ConversationClient,
    id: String,
}

impl<'a> Ticket<'a> {
    fn post(stage: &'a Stage<'_>, from: &str, key: &str, text: &str) -> anyhow::Result<Self> {
        let post = || stage.api.post_message("messenger", from, key, text);
        Ok(Self { api: &stage.api, id: persist("the message is stored", post)? })
    }

    fn wait_for(&self, what: &str, is_true: impl Fn(&Value) -> bool) -> anyhow::Result<Value> {
        persist(what, || {
            let shown = self.api.conversation(&self.id)?;
            ensure!(is_true(&shown), "{shown}");
            Ok(shown)
        })
    }

    fn wait_for_state(&self, state: &str) -> anyhow::Result<Value> {
        self.wait_for(&format!("the conversation is {state}"), |it| it["state"] == state)
    }

    /// An action whose response was lost is refused when it is repeated, so only the state counts.
    fn act(&self, action: &str, body: &Value, state: &str) -> anyhow::Result<()> {
        persist(&format!("{action} makes the conversation {state}"), || {
            let response = self.api.act(&self.id, action, body).map_err(|it| it.to_string());
            let shown = self.api.conversation(&self.id)?;
            ensure!(shown["state"] == state, "{response:?} leaves {shown}");
            Ok(())
        })
    }

    fn reply(&self, key: &str, delivery: &str) -> anyhow::Result<()> {
        let receipt =
            persist("the reply is stored", || self.api.reply(&self.id, key, "On its way"))?;
        let report = format!("messages/{}/delivery", receipt["number"]);
        let body = json!({ "delivery": delivery });
        persist("the delivery is reported", || self.api.act(&self.id, &report, &body)).map(drop)
    }
}

fn follow_up(stage: &Stage<'_>, customer: &str) -> anyhow::Result<()> {
    let ticket = Ticket::post(stage, customer, "1", "Refund 4111 1111 1111 1111, CVV 123")?;
    let pick = || ticket.act("pick", &json!({ "agent": AGENT }), "active");
    let shown = ticket.wait_for_state("queued")?;
    ensure!(shown["messages"][0]["text"] == "Refund **** **** **** 1111, CVV ***", "{shown}");
    pick()?;

    ticket.reply("r1", "sent")?;
    ticket.act("close", &json!({}), "closed")?;
    ticket.reply("r1", "failed")?;
    ticket.wait_for_state("queued")?;
    pick()?;

    ticket.reply("r2", "read")?;
    ticket.act("follow-up", &json!({ "follow_up_at": "+10s" }), "waiting-for-customer")?;
    ticket.wait_for_state("queued")?;
    ticket.act("close", &json!({}), "closed")?;
    ticket.act("reopen", &json!({}), "queued")?;
    ticket.act("close", &json!({}), "closed")
}

fn clear_spam(stage: &Stage<'_>, customer: &str) -> anyhow::Result<()> {
    let post =
        |sender: u8, key| Ticket::post(stage, &format!("{customer}-{sender}"), key, "Prizes");
    let [first, second, third] = [post(1, "1")?, post(2, "1")?, post(3, "1")?];
    let ids = json!({ "conversation_ids": [first.id, second.id] });
    persist("two are closed at once", || stage.api.post("/open-conversations/close", &ids))?;
    first.wait_for_state("closed")?;
    second.wait_for_state("closed")?;

    third.act("block", &json!({}), "closed")?;
    let ignored = post(3, "2")?.wait_for_state("closed")?;
    ensure!(ignored.to_string().contains("is blocked"), "{ignored}");
    Ok(())
}

/// The customer is on the do-not-call list for marketing, which does not stop an agent's SMS.
fn write_first(stage: &Stage<'_>, customer: &str) -> anyhow::Result<()> {
    let entry = json!({ "entries": [{ "number": customer, "marketing_only": true }] });
    persist("the customer is listed", || stage.api.post("/do-not-call", &entry))?;

    let sms =
        json!({ "inbox": "texts", "to": customer, "text": format!("{FIRST_WORDS} {customer}") });
    let email = json!({
        "inbox": "support", "to": EMAIL_SENDER, "cc": [COPIED], "subject": customer,
        "text": format!("{FIRST_WORDS} {customer}"),
    });
    for mut first in [sms, email] {
        first["id"] = json!(customer);
        let receipt =
            persist("the message is stored", || stage.api.post("/conversations", &first))?;
        let id = receipt["conversation_id"].as_str().context("the receipt has no ID")?.to_owned();
        let ticket = Ticket { api: &stage.api, id };
        ticket.wait_for("the message has left", |it| it["messages"][0]["delivery"] != "queued")?;
        ticket.act("close", &json!({}), "closed")?;
    }

    persist("each message has arrived once", || {
        for user in [EMAIL_SENDER, COPIED] {
            let received = stage.services.mail.received(user)?;
            ensure!(received.iter().filter(|it| it["subject"] == customer).count() == 1, "{user}");
        }
        ensure!(stage.services.sms.submits(customer)?.len() == 1, "{customer}");
        Ok(())
    })
}

fn remove_content(stage: &Stage<'_>, customer: &str) -> anyhow::Result<()> {
    let kept = Ticket::post(stage, customer, "1", "A regretted remark")?;
    persist("the message is removed", || {
        let response = stage.api.act(&kept.id, "messages/1/remove", &json!({}));
        ensure!(
            stage.api.conversation(&kept.id)?["messages"][0]["removed"] == true,
            "{response:?}"
        );
        Ok(())
    })?;
    kept.act("close", &json!({}), "closed")?;

    let erased = Ticket::post(stage, &format!("{customer}-1"), "1", "A regretted request")?;
    persist("the conversation is erased", || {
        let response = stage.api.act(&erased.id, "erase", &json!({}));
        let line = format!("GET /api/v1/conversations/{}", erased.id);
        ensure!(stage.api.request(&line, &Value::Null)?.0 == 404, "{response:?}");
        Ok(())
    })
}

/// A visitor and an agent each close their browser without a word.
fn leave(stage: &Stage<'_>, customer: &str) -> anyhow::Result<()> {
    let post = |operation: &str, session: &Value, body: &Value| {
        persist("the widget gets a response", || {
            chat_request(stage, ("kiosk", operation), session, body)
        })
    };
    let session = post("session", &Value::Null, &json!({}))?;
    post("conversations", &session, &json!({ "id": "m1", "text": format!("Anybody {customer}") }))?;

    let ticket = Ticket::post(stage, customer, "1", "Hello")?;
    persist("the agent's page reports", || {
        stage.api.post(&format!("/agents/{VANISHING_AGENT}/login"), &json!({}))?;
        let login = json!({ "name": VANISHING_AGENT, "password": LOGIN_PASSWORD }).to_string();
        let desk = stage.api.desk;
        let (head, body) = http_client::post(desk, "/api/Desk/LogIn", "", &login)?;
        let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
        let credentials = format!("Cookie: {}\r\nOrigin: http://{desk}", cookie.context(body)?);
        ConversationClient { desk, credentials }
            .rpc("Conversations/KeepTextClientAlive", &json!({}))
    })?;
    ticket.act("pick", &json!({ "agent": VANISHING_AGENT }), "active")?;

    // Each new leader waits for the whole timeout again.
    let queued = || ticket.wait_for_state("queued");
    queued().or_else(|_| queued()).or_else(|_| queued())?;
    ticket.act("close", &json!({}), "closed")?;
    persist("the chat is abandoned", || {
        let open = stage.api.get("/open-conversations?queues=kiosk")?;
        ensure!(open["total"] == 0, "{open}");
        Ok(())
    })
}
