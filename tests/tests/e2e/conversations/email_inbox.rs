//! Tests e-mail inboxes with Dovecot and Postfix.

mod failures;
mod logins;
mod recipients;

use std::{ops::Deref, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::{hold_for, wait_for, wait_with_timeout},
    fixtures::conversation_fixture::{ConversationClient, ConversationFixture, texts},
    http_client,
    processes::{cluster_client::ClusterClient, test_tenant::TestTenant},
    servers::mail_servers::{MailServers, SECRET, set_secret},
};

const KIM: &str = "kim@example.net";
const SAM: &str = "sam@example.net";
const ROBOT: &str = "robot@example.net";
const ACKNOWLEDGEMENT: &str = "acknowledgement: We will answer within a day.,";

/// Leases a tenant whose inbox has these further settings. `prepare` runs before the inbox exists.
fn lease(
    settings: &str,
    prepare: impl FnOnce(&MailServers) -> anyhow::Result<()>,
) -> anyhow::Result<(ConversationFixture<TestTenant>, MailServers)> {
    // An answered conversation must stay with its agent, however slow the mail server is.
    let fixture = ConversationFixture::lease(
        "kind: Queue\nname: mail\nchannel: email\ncustomer_idle_seconds: 600\n---\n\
         kind: Agent\nname: anna$\ntitle: Anna Berg\npassword: a-secret\nqueues: [mail]\nstart: ready",
    )?;
    let servers = MailServers::start(&fixture.cluster.ports)?;
    prepare(&servers)?;
    set_secret(&fixture.cluster, SECRET)?;
    fixture.cluster.apply(&servers.inbox(&servers.password_logins(), settings))?;
    Ok((fixture, servers))
}

/// Returns the ID and the subject of each stored conversation.
fn conversations(api: &ConversationClient) -> anyhow::Result<Vec<(String, String)>> {
    let list = api.get("/conversations")?;
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let all = list["conversations"].as_array().into_iter().flatten();
    Ok(all.map(|it| (text(&it["id"]), text(&it["subject"]))).collect())
}

/// Waits for the conversation with this subject, and returns its ID.
fn wait_for_subject(api: &ConversationClient, subject: &str) -> anyhow::Result<String> {
    let find = || conversations(api).ok()?.into_iter().find(|(_, found)| found == subject);
    Ok(wait_for(&format!("a conversation has the subject {subject}"), find)?.0)
}

fn sorted_subjects(api: &ConversationClient) -> anyhow::Result<Vec<String>> {
    let mut subjects: Vec<_> =
        conversations(api)?.into_iter().map(|(_, subject)| subject).collect();
    subjects.sort();
    Ok(subjects)
}

/// Waits until a message has a delivery state, and returns the message.
fn wait_for_delivery(
    api: &ConversationClient,
    id: &str,
    number: usize,
    state: &str,
) -> anyhow::Result<Value> {
    let has_state = |found: &Value| found["messages"][number - 1]["delivery"] == state;
    let found = api.wait_until(id, &format!("message {number} is {state}"), has_state)?;
    Ok(found["messages"][number - 1].clone())
}

/// Waits until both servers of the inbox have a state, and returns their errors.
fn wait_for_health<C>(fixture: &ConversationFixture<C>, state: &str) -> anyhow::Result<String>
where
    C: Deref<Target = ClusterClient>,
{
    let matching = |status: &Value| -> Vec<String> {
        let all = status["dependencies"].as_array().into_iter().flatten();
        let of_inbox = all.filter(|it| it["kind"] == "inbox_imap" || it["kind"] == "inbox_smtp");
        of_inbox.filter(|it| it["state"] == state).map(|it| it["error"].to_string()).collect()
    };
    let status = fixture.cluster.query_until(&["status"], |status| matching(status).len() == 2)?;
    Ok(matching(&status).join("\n"))
}

#[test]
fn thread_with_attachments_is_routed_and_answered() -> anyhow::Result<()> {
    let settings = "sender_name: Example Support, signature: '{agent}, Example',";
    let (fixture, servers) = lease(settings, |_| Ok(()))?;
    let (api, anna) = (&fixture.api, fixture.log_in("anna$")?);
    servers.send(
        KIM,
        "Subject: Größe\nMessage-ID: <1@example.net>\nContent-Type: multipart/mixed; boundary=b\n\n\
         --b\nContent-Type: text/html\n\n<p onclick=f()>Does it fit?<img src=https://example.org/pixel></p>\n\
         --b\nContent-Type: text/csv; name=sizes.csv\n\nS,M,L\n--b--",
    )?;

    let id = wait_for_subject(api, "Größe")?;
    anna.accept(&id)?;
    let first = api.conversation(&id)?["messages"][0].clone();
    assert_eq!(first["email"]["html"], "<p>Does it fit?</p>");
    assert_eq!(first["notices"], json!(["Remote images were blocked."]));
    let download = format!("GET /api/v1/conversations/{id}/messages/1/attachments/0");
    assert_eq!(http_client::send(api.desk, &download, &api.credentials, "")?.1, b"S,M,L");

    let file = json!({ "name": "Maße.txt", "content_type": "text/plain", "data": "NDIgY20=" });
    anna.act(&id, "messages", &json!({ "id": "n1", "text": "Only for us", "note": true }))?;
    anna.act(
        &id,
        "messages",
        &json!({ "id": "r1", "text": "Which size?", "attachments": [file] }),
    )?;
    let reply = servers.wait_for_email(KIM, 1)?;
    assert_eq!(reply["from"], "Example Support <support@example.com>");
    assert_eq!(
        (&reply["subject"], &reply["in-reply-to"]),
        (&json!("Re: Größe"), &json!("<1@example.net>"))
    );
    assert_eq!(reply["attachments"], json!({ "Maße.txt": "42 cm" }));
    let text = reply["text"].as_str().context("the reply has no text")?;
    ensure!(
        text.starts_with("Which size?\n\nAnna Berg, Example\n") && text.ends_with("> Does it fit?"),
        "{text}"
    );
    wait_for_delivery(api, &id, 3, "sent")?;

    // Kim answers with Outlook. Sam knows the same ID, but must not get into Kim's conversation.
    let reply_id = reply["message-id"].as_str().unwrap_or_default();
    let headers = format!("Subject: AW: Größe\nIn-Reply-To: {reply_id}\n\n");
    servers.send(
        KIM,
        &format!("{headers}Large.\n\nVon: Support\nGesendet: Montag\nBetreff: Größe\n\n{text}"),
    )?;
    servers.send(SAM, &format!("{headers}Me too."))?;
    let thread = api.wait_until(&id, "the answer joins the thread", |it| texts(it).len() == 4)?;
    assert_eq!(texts(&thread), ["Does it fit?", "Only for us", "Which size?", "Large."]);
    wait_for("Sam has his own conversation", || {
        (conversations(api).ok()?.len() == 2).then_some(())
    })?;
    assert_eq!(servers.received(KIM)?.len(), 1);
    Ok(())
}

#[test]
fn autoresponder_loop_stops_after_one_reply() -> anyhow::Result<()> {
    let (fixture, servers) = lease(ACKNOWLEDGEMENT, |_| Ok(()))?;
    let api = &fixture.api;
    servers.send(ROBOT, "Subject: Ticket 1\n\nHello")?;
    let acknowledgement = servers.wait_for_email(ROBOT, 1)?;
    assert_eq!(acknowledgement["text"], "We will answer within a day.");
    assert_eq!(acknowledgement["auto-submitted"], "auto-replied");

    // One autoresponder sets no headers and starts a new thread, and one also changes its address.
    servers.send(ROBOT, "Subject: Ticket 2\n\nThank you for your e-mail.")?;
    servers.send(SAM, "Subject: Ticket 3\n\nYou wrote:\n> We will answer within a day.")?;
    servers.send(SAM, "Subject: Away\nAuto-Submitted: auto-replied\n\nBack on Monday.")?;
    servers.send(SAM, "Subject: News\nList-Id: <news.example.net>\n\nOffers")?;
    let away = wait_for_subject(api, "Away")?;
    for subject in ["Ticket 2", "Ticket 3", "News"] {
        let id = wait_for_subject(api, subject)?;
        assert_eq!(texts(&api.conversation(&id)?).len(), 1, "{subject}");
    }
    assert_eq!(api.conversation(&away)?["state"], "closed");

    // Replies leave in order, so any other acknowledgement would have been sent before this one.
    servers.send(KIM, "Subject: Order\n\nHello")?;
    servers.wait_for_email(KIM, 1)?;
    assert_eq!(servers.call(&json!(["submissions"]))?, 2);
    Ok(())
}

#[test]
fn flow_decides_which_emails_are_acknowledged() -> anyhow::Result<()> {
    let (fixture, servers) = lease(ACKNOWLEDGEMENT, |_| Ok(()))?;
    let inbox = servers.inbox(&servers.password_logins(), ACKNOWLEDGEMENT);
    let flow = "---\nkind: Flow\nname: sort\nsteps: [{ when: { expr: \"message.subject == 'Pills'\" }, hang-up: true }]\n";
    fixture
        .cluster
        .apply(&(inbox.replace("{ queue: mail }", "{ flow: sort, queue: mail }") + flow))?;
    let api = &fixture.api;

    // A mailbox task that has begun before the change may still take the first e-mail.
    servers.send(KIM, "Subject: Order\n\nHello")?;
    servers.wait_for_email(KIM, 1)?;
    servers.send(ROBOT, "Subject: Pills\n\nCheap")?;
    api.wait_for_state(&wait_for_subject(api, "Pills")?, "closed")?;
    servers.send(KIM, "Subject: Another order\n\nHello")?;
    servers.send(ROBOT, "Subject: News\nList-Id: <news.example.net>\n\nOffers")?;
    for subject in ["Another order", "News"] {
        let id = wait_for_subject(api, subject)?;
        api.wait_until(&id, "the flow has queued it", |it| {
            it["state"] == "queued" || it["state"] == "offered"
        })?;
    }

    servers.send(SAM, "Subject: Question\n\nHello")?;
    assert_eq!(servers.wait_for_email(SAM, 1)?["auto-submitted"], "auto-replied");
    assert_eq!(servers.call(&json!(["submissions"]))?, 2);
    Ok(())
}

#[test]
fn uidvalidity_change_imports_no_duplicate_and_no_erased_mail() -> anyhow::Result<()> {
    let (fixture, servers) = lease(&format!("import_days: 2, {ACKNOWLEDGEMENT}"), |servers| {
        for (subject, age_hours) in [("Ancient", 200), ("Old", 49), ("Recent", 5)] {
            let message = format!("From: {ROBOT}\r\nSubject: {subject}\r\n\r\nHello\r\n");
            servers.call(&json!(["append", message, age_hours * 3_600]))?;
        }
        Ok(())
    })?;
    let api = &fixture.api;
    servers.send(KIM, "Subject: First\nMessage-ID: <same@example.net>\n\nOne")?;
    servers.send(KIM, "Subject: Second\nMessage-ID: <same@example.net>\n\nTwo")?;
    servers.send(SAM, "Subject: Private\n\nForget me")?;
    for subject in ["First", "Second"] {
        wait_for_subject(api, subject)?;
    }
    servers.wait_for_email(SAM, 1)?;
    fixture.cluster.query(&["forget", "--email", SAM, "--yes"])?;
    assert_eq!(sorted_subjects(api)?, ["First", "Recent", "Second"]);

    servers
        .call(&json!(["renumber", format!("From: {KIM}\r\nSubject: Third\r\n\r\nThree\r\n")]))?;
    wait_for_subject(api, "Third")?;
    assert_eq!(sorted_subjects(api)?, ["First", "Recent", "Second", "Third"]);
    let counts =
        conversations(api)?.into_iter().map(|(id, _)| Ok(texts(&api.conversation(&id)?).len()));
    assert_eq!(counts.sum::<anyhow::Result<usize>>()?, 5, "four e-mails and Kim's acknowledgement");
    assert_eq!((servers.received(ROBOT)?.len(), servers.received(SAM)?.len()), (0, 1));
    Ok(())
}

#[test]
fn reply_is_retried_after_greylisting_and_fails_after_a_refusal_or_a_bounce() -> anyhow::Result<()>
{
    let (fixture, servers) =
        lease(ACKNOWLEDGEMENT, |servers| servers.call(&json!(["set_policy", "defer"])).map(drop))?;
    let api = &fixture.api;
    servers.send(KIM, "Subject: Greylisted\n\nHello")?;
    let greylisted = wait_for_subject(api, "Greylisted")?;
    api.wait_until(&greylisted, "the reply is deferred", |it| {
        it["messages"][1]["delivery_error"].to_string().contains("451")
    })?;
    servers.call(&json!(["set_policy", "accept"]))?;

    servers.send("closed@example.net", "Subject: Refused\n\nHello")?;
    servers.send("nobody@example.net", "Subject: Bounced\n\nHello")?;
    for (subject, code) in [("Refused", "5.2.1"), ("Bounced", "5.1.1")] {
        let reply = wait_for_delivery(api, &wait_for_subject(api, subject)?, 2, "failed")?;
        ensure!(reply["delivery_error"].to_string().contains(code), "{reply}");
    }
    wait_for_delivery(api, &greylisted, 2, "sent")?;
    servers.wait_for_email(KIM, 1)?;

    let bounced = api.conversation(&wait_for_subject(api, "Bounced")?)?;
    assert_eq!((&bounced["messages"][2]["kind"], texts(&bounced).len()), (&json!("automatic"), 3));
    assert_eq!((conversations(api)?.len(), servers.received(KIM)?.len()), (3, 1));
    Ok(())
}

#[test]
#[ignore = "waits for the pauses between failed downloads"]
fn damaged_email_is_replaced_but_an_outage_skips_none() -> anyhow::Result<()> {
    let (fixture, servers) = lease("", |servers| {
        for (index, subject) in ["Damaged", "Delayed"].into_iter().enumerate() {
            servers.call(&json!([
                "append",
                format!("From: {KIM}\r\nSubject: {subject}\r\n\r\nHello\r\n"),
                0
            ]))?;
            servers.call(&json!(["set_readable", index, false]))?;
        }
        Ok(())
    })?;
    // This time covers four attempts.
    let is_empty = || conversations(&fixture.api).is_ok_and(|found| found.is_empty());
    hold_for("nothing is skipped while no e-mail can be read", Duration::from_secs(16), is_empty)?;

    servers.call(&json!(["set_readable", 1, true]))?;
    let is_imported = || (conversations(&fixture.api).ok()?.len() == 2).then_some(());
    wait_with_timeout("the import continues", Duration::from_secs(180), is_imported)?;
    assert_eq!(sorted_subjects(&fixture.api)?, ["", "Delayed"]);
    let placeholder = fixture.api.conversation(&wait_for_subject(&fixture.api, "")?)?;
    ensure!(placeholder["messages"][0]["notices"].to_string().contains("could not be read"));
    Ok(())
}

#[test]
#[ignore = "sends an e-mail of 40 MB"]
fn oversized_and_malformed_emails_do_not_block_the_mailbox() -> anyhow::Result<()> {
    let (fixture, servers) = lease("", |_| Ok(()))?;
    let file = |name: &str, lines: usize| {
        let data = format!("{}\n", "A".repeat(76)).repeat(lines);
        format!(
            "--b\nContent-Type: video/mp4; name={name}\nContent-Transfer-Encoding: base64\n\n{data}"
        )
    };
    let parts = format!(
        "--b\n\nTwo videos\n{}{}--b--",
        file("short.mp4", 40_000),
        file("long.mp4", 500_000)
    );
    servers.send(
        KIM,
        &format!("Subject: Large\nContent-Type: multipart/mixed; boundary=b\n\n{parts}"),
    )?;
    let large = wait_for_subject(&fixture.api, "Large")?;
    servers.call(&json!([
        "append",
        "Subject: Broken\r\nContent-Type: multipart/mixed\r\n\r\n\u{1}",
        0
    ]))?;
    servers.call(&json!(["append", "no header at all", 0]))?;
    servers.send(KIM, "Subject: Next\n\nHello")?;

    wait_for_subject(&fixture.api, "Next")?;
    assert_eq!(sorted_subjects(&fixture.api)?, ["", "Broken", "Large", "Next"]);
    let message = fixture.api.conversation(&large)?["messages"][0].clone();
    assert_eq!(
        (&message["text"], &message["attachments"][0]["name"]),
        (&json!("Two videos"), &json!("short.mp4"))
    );
    ensure!(message["notices"].to_string().contains("long.mp4"), "{}", message["notices"]);
    Ok(())
}
