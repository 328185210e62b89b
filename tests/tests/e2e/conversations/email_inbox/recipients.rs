//! Tests who gets an e-mail, and from which address. Python's parser reads what arrives.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::wait_for,
    fixtures::conversation_fixture::{decimal_id, texts},
};

use super::{KIM, ROBOT, SAM, lease, wait_for_delivery, wait_for_subject};

#[test]
fn agent_copies_forwards_corrects_the_customer_and_writes_first() -> anyhow::Result<()> {
    let (fixture, servers) = lease("aliases: [sales@example.com],", |_| Ok(()))?;
    let (api, anna) = (&fixture.api, fixture.log_in("anna$")?);
    let message = format!(
        "From: {KIM}\r\nTo: sales@example.com\r\nCc: {SAM}\r\nSubject: Offer\r\n\
         Message-ID: <1@example.net>\r\nContent-Type: text/html\r\n\r\n\
         <p>See this</p><img src=\"data:image/png;base64,YSBwaWN0dXJl\">\r\n"
    );
    servers.call(&json!(["append", message, 0]))?;
    let id = wait_for_subject(api, "Offer")?;
    anna.accept(&id)?;

    anna.act(
        &id,
        "messages",
        &json!({ "id": "r1", "text": "Thanks", "cc": [SAM, "sales@example.com"] }),
    )?;
    for reply in [servers.wait_for_email(KIM, 1)?, servers.wait_for_email(SAM, 1)?] {
        let headers =
            ["from", "to", "cc", "subject", "in-reply-to", "references"].map(|it| &reply[it]);
        let first = "<1@example.net>";
        assert_eq!(headers, ["sales@example.com", KIM, SAM, "Re: Offer", first, first]);
    }
    servers.send(SAM, "Subject: Re: Offer\nIn-Reply-To: <1@example.net>\n\nI agree.")?;
    api.wait_until(&id, "the colleague's answer joins", |it| texts(it).contains(&"I agree."))?;

    anna.act(
        &id,
        "messages",
        &json!({ "id": "f1", "text": "For you", "forward": 1, "to": [ROBOT] }),
    )?;
    let forward = servers.wait_for_email(ROBOT, 1)?;
    assert_eq!([&forward["to"], &forward["subject"]], [ROBOT, "Fwd: Offer"]);
    ensure!(forward["text"].to_string().contains("> See this"), "{forward}");
    ensure!(forward["attachments"].to_string().contains("a picture"), "{forward}");

    // What Kim has written does not reach the new customer.
    anna.act(&id, "customer", &json!({ "customer_email": ROBOT }))?;
    anna.reply(&id, "r2", "Hello")?;
    assert_eq!(servers.wait_for_email(ROBOT, 2)?["text"], "Hello");
    assert_eq!(servers.received(KIM)?.len(), 1);
    anna.act(&id, "close", &json!({}))?;

    let start = |to: &str| {
        let first = json!({ "inbox": "support", "to": to, "id": to, "subject": "Größe", "text": "The form" });
        let receipt = anna.post("/conversations", &first)?;
        receipt["conversation_id"].as_str().map(str::to_owned).context("the receipt has no ID")
    };
    let id = start(KIM)?;
    let first = servers.wait_for_email(KIM, 2)?;
    assert_eq!(
        [&first["from"], &first["subject"], &first["text"]],
        ["support@example.com", "Größe", "The form"]
    );
    ensure!(first["in-reply-to"].is_null(), "{first}");
    let reference = first["message-id"].as_str().unwrap_or_default();
    servers.send(KIM, &format!("Subject: Re: Größe\nIn-Reply-To: {reference}\n\nFilled in."))?;
    api.wait_until(&id, "the answer joins", |it| texts(it) == ["The form", "Filled in."])?;

    let bounced = start("nobody@example.net")?;
    wait_for_delivery(api, &bounced, 1, "failed")?;
    api.wait_until(&bounced, "a note records the failure", |it| {
        it.to_string().contains("reply-failed")
    })?;
    fixture.cluster.query_until(&["conversation", "list"], |open| {
        let mut rows = open.as_array().into_iter().flatten();
        rows.any(|it| it["id"] == bounced && it["unanswered_since_ms"].is_u64())
    })?;
    Ok(())
}

#[test]
fn age_counts_from_the_arrival_at_the_mail_server() -> anyhow::Result<()> {
    let (fixture, _servers) = lease("import_days: 2,", |servers| {
        let answered = format!("From: {SAM}\r\nSubject: Settled\r\n\r\nHello\r\n");
        servers.call(&json!(["append", answered, 6 * 3_600, "(\\Answered)"]))?;
        let message = format!("From: {KIM}\r\nSubject: Old\r\n\r\nHello\r\n");
        servers.call(&json!(["append", message, 5 * 3_600])).map(drop)
    })?;
    let open =
        fixture.cluster.query_until(&["conversation", "list"], |it| it[0]["subject"] == "Old")?;
    let since_ms = open[0]["unanswered_since_ms"].as_u64().context("it is not unanswered")?;
    ensure!((tests::condition_polling::unix_ms() - since_ms) / 3_600_000 == 5, "{open}");
    let settled = fixture.api.conversation(&wait_for_subject(&fixture.api, "Settled")?)?;
    ensure!(open[1].is_null() && settled["state"] == "closed", "{settled}");
    Ok(())
}

#[test]
fn unusual_emails_are_explained_and_replies_share_a_login() -> anyhow::Result<()> {
    let (fixture, servers) = lease("", |_| Ok(()))?;
    let api = &fixture.api;
    let event = "BEGIN:VEVENT\nSUMMARY:Review\nDTSTART:20300102T093000Z\nEND:VEVENT";
    let invitation = format!("Content-Type: text/calendar; name=invite.ics\n\n{event}");
    let japanese = "Content-Type: text/plain; charset=cp932\nContent-Transfer-Encoding: base64";
    let cases = [
        ("Meeting", invitation.as_str(), "invitation: Review, 2030-01-02 09:30 UTC"),
        (
            "Outlook",
            "Content-Type: application/ms-tnef; name=winmail.dat\n\nx",
            "Open it with Outlook",
        ),
        ("Japanese", &format!("{japanese}\n\nh0CT+pZ7"), "①日本"),
        ("Forged", "Authentication-Results: mx; dmarc=fail\n\nHello", r#""verified":false"#),
        ("Auto reply: how do I switch it off?", "\nPlease help", r#""verified":true"#),
    ];
    let mut id = String::new();
    for (subject, rest, expected) in cases {
        let message = format!("From: {KIM}\nSubject: {subject}\n{rest}\n").replace('\n', "\r\n");
        servers.call(&json!(["append", message, 0]))?;
        id = wait_for_subject(api, subject)?;
        let shown = api.conversation(&id)?;
        ensure!(shown.to_string().contains(expected) && shown["state"] != "closed", "{shown}");
    }

    let connections = || {
        let logs = servers.call(&json!(["logs"]))?.to_string();
        anyhow::Ok(logs.matches(": connect from").count())
    };
    let mut counts = Vec::new();
    for number in 1..=3 {
        api.reply(&id, &format!("r{number}"), "Like this")?;
        servers.wait_for_email(KIM, number)?;
        counts.push(connections()?);
    }
    ensure!(counts[0] > 0 && counts[2] == counts[0], "{counts:?}");
    Ok(())
}

#[test]
fn mail_reaches_only_those_for_whom_it_was_written() -> anyhow::Result<()> {
    let (fixture, servers) = lease("", |_| Ok(()))?;
    let (api, anna) = (&fixture.api, fixture.log_in("anna$")?);
    servers.send(KIM, "Subject: Parcel\n\nI live in Elm Street.")?;
    let id = wait_for_subject(api, "Parcel")?;
    anna.accept(&id)?;

    anna.act(&id, "messages", &json!({ "id": "r1", "text": "Where is it?", "to": [ROBOT] }))?;
    let asked = servers.wait_for_email(ROBOT, 1)?;
    let open = fixture.cluster.query(&["conversation", "list"])?;
    ensure!(open[0]["unanswered_since_ms"].as_u64() > Some(0), "Kim has no answer: {open}");
    let reference = asked["message-id"].as_str().unwrap_or_default();
    servers
        .send(ROBOT, &format!("Subject: Re: Parcel\nIn-Reply-To: {reference}\n\nWe lost it."))?;
    api.wait_until(&id, "the warehouse answers", |it| texts(it).contains(&"We lost it."))?;

    anna.act(&id, "messages", &json!({ "id": "r2", "text": "Sorry", "to": [ROBOT], "cc": [KIM] }))?;
    let text = servers.wait_for_email(KIM, 1)?["text"].to_string();
    ensure!(text.contains("Elm Street") && !text.contains("lost"), "{text}");

    let copy = json!({ "id": "b1", "text": "A copy", "to": ["nobody@example.net"], "cc": [KIM] });
    anna.act(&id, "messages", &copy)?;
    let bounce = api.wait_until(&id, "the reply bounces", |it| bounce_in(it).is_some())?;
    ensure!(bounce_in(&bounce).is_some_and(|it| it["attachments"][0].is_object()), "{bounce}");
    servers.wait_for_email(KIM, 2)?;

    servers.call(&json!(["set_policy", "defer"]))?;
    anna.reply(&id, "r3", "For Kim")?;
    anna.act(&id, "customer", &json!({ "customer_email": SAM }))?;
    servers.call(&json!(["set_policy", "accept"]))?;
    servers.wait_for_email(KIM, 3)?;
    ensure!(servers.received(SAM)?.is_empty());

    // Neither of them is the customer now.
    let cursors = json!({ "conversations": [{ "conversation_id": decimal_id(&id)? }] });
    for (address, words) in [(KIM, "Elm Street"), (ROBOT, "We lost it")] {
        let desk = || anna.rpc("Conversations/WaitForMessages", &cursors).map(|it| it.to_string());
        ensure!(desk()?.contains(words));
        let report = fixture.cluster.query(&["forget", "--email", address, "--yes"])?;
        let mut stores = report["stores"].as_array().into_iter().flatten();
        ensure!(stores.any(|it| it["store"] == "conversations" && it["found"] == 1), "{report}");
        wait_for("the desk has lost it too", || desk().ok().filter(|it| !it.contains(words)))?;
        let shown = api.conversation(&id)?;
        ensure!(bounce_in(&shown).is_some_and(|it| it["removed"] == true), "{shown}");
        let shown = shown.to_string();
        ensure!(!shown.contains(words) && shown.contains("For Kim"), "{shown}");
        ensure!(!shown.contains(address), "{shown}");
    }

    // This address has only bounced.
    ensure!(api.conversation(&id)?.to_string().contains("nobody@"));
    fixture.cluster.query(&["forget", "--email", "nobody@example.net", "--yes"])?;
    api.wait_until(&id, "the address is gone", |it| !it.to_string().contains("nobody@"))?;
    Ok(())
}

fn bounce_in(conversation: &Value) -> Option<&Value> {
    conversation["messages"].as_array()?.iter().find(|it| it["kind"] == "automatic")
}
