//! The commands for SMS, conversations, campaigns and webhooks.

use super::*;

pub(super) fn send_sms(cli: &mut Cli) -> anyhow::Result<()> {
    let provider = MockCrm::start()?;
    let url = format!("http://{}/?to={{to}}&text={{text}}", provider.address);
    let http = format!("{{ url: '{url}', callback: {{ secret: sms-key }} }}");
    cli.write("sms-key", "0123456789abcdef")?;
    cli.run("secret set sms-key --from-file sms-key")?;
    cli.write(
        "sms.yaml",
        &format!("{{ kind: SmsProvider, name: web, sender: Acme, http: {http} }}"),
    )?;
    cli.run("apply -f sms.yaml")?;
    cli.expect(
        "sms send 015112340001 Hello",
        json!({ "number": "+4915112340001", "segments": 1 }),
    )?;
    cli.wait("sms list", json!([{ "text": "Hello", "state": "sent" }]))?;
    cli.expect("sms providers", json!([{ "name": "web", "protocol": "http", "queued": 0 }]))?;

    let callback = "/sms/callback/main/web?key=0123456789abcdef";
    let reply = r#"{"from": "+4915112340001", "text": "Wrong number"}"#;
    tests::http_client::post(cli.cluster.desk()?, callback, "", reply)?;
    let pending = cli.expect("sms list --review pending", json!([{ "text": "Wrong number" }]))?;
    let id = pending[0]["id"].as_str().context("the reply has no ID")?;
    cli.expect(&format!("sms review {id} dismiss"), json!({ "review": "dismissed" }))?;
    cli.run("delete sms-provider web --yes")?;
    cli.run("secret remove sms-key").map(drop)
}

pub(super) fn handle_conversation(cli: &Cli) -> anyhow::Result<()> {
    cli.write(
        "inbox.yaml",
        "--- { kind: Queue, name: chats, channel: chat, wrap_up_seconds: 300 }
--- { kind: Queue, name: other-chats, channel: chat }
--- { kind: Inbox, name: messenger, type: api, route: { queue: other-chats } }
--- { kind: Agent, name: dora, queues: [chats], start: ready }
--- { kind: Agent, name: erik, queues: [other-chats], start: not-ready }",
    )?;
    cli.run("apply -f inbox.yaml")?;
    let receipt =
        cli.run("conversation post messenger --customer c-7 Invoice --attach inbox.yaml")?;
    let id = receipt["conversation_id"].as_str().context("the receipt has no ID")?;
    cli.expect("conversation list --state queued", json!([{ "id": id, "position": 1 }]))?;
    cli.expect("conversation search invoice --channel chat --customer c-7", json!([{ "id": id }]))?;
    cli.run(&format!("conversation download {id} 1 --into copy.yaml"))?;
    let [sent, copy] = ["inbox.yaml", "copy.yaml"].map(|it| fs::read(cli.cluster.dir().join(it)));
    ensure!(sent? == copy?, "the attachment has changed");

    cli.run(&format!("conversation transfer {id} --queue chats --note Urgent"))?;
    cli.wait(&format!("conversation accept {id}"), json!({ "state": "active", "agent": "dora" }))?;
    cli.expect(&format!("conversation reply {id} Hello"), json!({ "number": 3 }))?;
    let messages =
        json!([{ "kind": "note", "text": "Urgent" }, { "kind": "reply", "text": "Hello" }]);
    cli.expect(&format!("conversation show {id}"), json!({ "messages": messages }))?;
    let page = cli.text(&format!("conversation show {id}"))?;
    ensure!(page.contains("Attachment 0: inbox.yaml") && page.contains("\n    Hello\n"), "{page}");
    cli.expect(&format!("conversation close {id}"), json!({ "state": "wrap-up" }))?;
    cli.expect(&format!("conversation end-wrap-up {id}"), json!({ "state": "closed" }))?;
    work_backlog(cli)?;
    cli.run("delete agent erik --yes")?;
    cli.run("delete agent dora --yes").map(drop)
}

/// Nobody is offered what waits in `other-chats`.
fn work_backlog(cli: &Cli) -> anyhow::Result<()> {
    let receipt = cli.run("conversation start messenger --to c-8 Hello")?;
    let id = receipt["conversation_id"].as_str().context("the receipt has no ID")?;
    cli.run(&format!("conversation follow-up {id} --at +1h"))?;
    let changed = json!({ "changed": 1 });
    cli.expect(&format!("conversation transfer-many {id} --queue other-chats"), changed.clone())?;
    cli.expect(&format!("conversation close-many {id}"), changed)?;
    cli.expect(&format!("conversation reopen {id}"), json!({ "state": "queued" }))?;
    cli.expect(&format!("conversation pick {id} --agent erik"), json!({ "agent": "erik" }))?;

    cli.run(&format!("conversation block {id}"))?;
    cli.expect("conversation blocked", json!([{ "address": "c-8" }]))?;
    cli.run("conversation unblock messenger c-8")?;
    cli.run(&format!("conversation remove {id} 1 --yes"))?;
    cli.expect(&format!("conversation erase {id} --tenant main --yes"), json!({ "complete": true }))
        .map(drop)
}

/// The campaign's queue has no agent, so nobody is dialled.
pub(super) fn run_campaign(cli: &Cli) -> anyhow::Result<()> {
    let fields = "queue: outbound, caller_id: '+4930555000', hours: [Mon-Sun 0:00-24:00]";
    cli.write(
        "campaign.yaml",
        &format!(
            "{{ kind: Queue, name: outbound }}\n--- {{ kind: Campaign, name: renewals, {fields} }}"
        ),
    )?;
    cli.run("apply -f campaign.yaml")?;
    cli.expect("do-not-call add 0305550008 --reason complaint", json!({ "added": 1 }))?;
    cli.write("opt-outs.csv", "030 5550008\n030 5550009\n")?;
    cli.expect("do-not-call import opt-outs.csv --yes", json!({ "added": 1, "duplicates": 1 }))?;
    cli.expect("do-not-call list", json!([{ "number": "+49305550008", "reason": "complaint" }]))?;
    cli.run("do-not-call remove 0305550009")?;
    cli.expect("do-not-call lookup 0305550008", json!({ "limited_by": "do-not-call" }))?;
    let invalid = cli.run("do-not-call add unknown").err().context("the number was accepted")?;
    ensure!(invalid.to_string().contains("is not a valid phone number"), "{invalid}");

    cli.write(
        "list.csv",
        "Phone;Name;Plan\n030 5550009;=1+1;gold\n\n+49305550009\nnone\n0900 1234567\n0305550008\n4,9E+11\n",
    )?;
    let errors =
        [(4, "duplicate"), (5, "invalid"), (6, "premium-rate"), (7, "do-not-call"), (8, "invalid")];
    let errors = errors.map(|(row, code)| json!({ "row": row, "code": code }));
    let imported =
        json!({ "rows": 6, "added": 1, "duplicates": 1, "rejected": 4, "errors": errors });
    cli.expect("campaign import renewals list.csv", imported.clone())?;
    cli.expect("campaign list", json!([{ "name": "renewals", "contacts": 0 }]))?;
    cli.expect("campaign import renewals list.csv --yes", imported)?;
    cli.expect("campaign start renewals", json!({ "state": "running" }))?;
    cli.wait("campaign get renewals", json!({ "activity": { "limited_by": "no-agents" } }))?;
    cli.expect("campaign pause renewals", json!({ "state": "paused" }))?;
    cli.expect("campaign stop renewals", json!({ "state": "stopped", "contacts_pending": 1 }))?;
    let contact = json!([{ "numbers": ["+49305550009"], "data": { "plan": "gold" } }]);
    let id = cli.expect("campaign contacts renewals --state pending", contact)?[0]["id"].take();
    let callback = format!("campaign callback renewals --contact {id} --at +2h --agent anna");
    cli.expect(&callback, json!({ "callback_agent": "anna" }))?;
    ensure!(cli.run("campaign attempts renewals")? == json!([]));
    cli.expect("campaign report renewals --date today", json!({ "attempts": 0 }))?;
    cli.expect("campaign compliance renewals --date today", json!({ "period_days": 1 }))?;
    cli.expect("campaign results renewals results.csv", json!({ "contacts": 1 }))?;
    let csv = fs::read_to_string(cli.cluster.dir().join("results.csv"))?;
    ensure!(csv.contains(",'=1+1,'+49305550009,") && csv.ends_with(",anna,gold\r\n"), "{csv}");
    change_lists(cli, &id.to_string())?;
    cli.run("delete campaign renewals --yes")?;
    cli.run("delete queue outbound --yes").map(drop)
}

/// Edits and removes a contact of the campaign `renewals`, and imports lists of other systems.
fn change_lists(cli: &Cli, id: &str) -> anyhow::Result<()> {
    let edit = "--number 0305550010 --name Ada --set plan=basic";
    let edited = json!({ "name": "Ada", "numbers": ["+49305550010"], "data": { "plan": "basic" } });
    cli.expect(&format!("campaign edit-contact renewals --contact {id} {edit}"), edited)?;
    cli.run(&format!("campaign remove-contact renewals --contact {id}"))?;
    ensure!(cli.run("campaign contacts renewals")? == json!([]));

    cli.write("leads.txt", "phone_code\tReach\talt_phone\n44\t2079460123\tN/A\n")?;
    let imported = json!({ "added": 1, "warnings": [{ "row": 2, "code": "invalid" }] });
    cli.expect("campaign import renewals leads.txt --column Reach=phone --yes", imported)?;
    cli.expect("campaign contacts renewals", json!([{ "numbers": ["+442079460123"] }]))?;

    cli.write("202.txt", "202,5550101\n202,5550102\n")?;
    cli.expect("do-not-call import 202.txt --yes", json!({ "added": 2 }))?;
    cli.run("do-not-call add +12025550102")?;
    cli.write(
        "changes.txt",
        "2025550101,2026-05-04T09:00:00,D\n2025550102,2026-05-04T09:00:00,D\n",
    )?;
    cli.expect("do-not-call import changes.txt --yes", json!({ "removed": 1, "kept": 1 }))?;
    cli.run("do-not-call remove +12025550102")?;

    cli.write("stray.csv", "phone,spouse\n0305550008,0305550011\n")?;
    ensure!(cli.run("do-not-call import stray.csv").is_err(), "a number was left out silently");
    cli.run("do-not-call import stray.csv --column spouse=ignore").map(drop)
}

pub(super) fn operate_webhook(cli: &Cli) -> anyhow::Result<()> {
    let endpoint = ManualEndpoint::open()?;
    cli.write("signing.key", "whsec_YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFh")?;
    cli.run("secret set signing --from-file signing.key")?;
    let fields = "secret: signing, events: agent.state_changed, timeout_seconds: 30";
    cli.write(
        "hook.yaml",
        &format!("{{ kind: Webhook, name: crm, url: '{}', {fields} }}", endpoint.url),
    )?;
    cli.run("apply -f hook.yaml")?;
    ensure!(cli.text("webhook set-signing-key crm --keep-current")?.starts_with("whsec_"));
    cli.write("header", "Bearer 4f9a\n")?;
    let origin = endpoint.url.trim_end_matches('/');
    cli.expect("webhook set-authorization crm --from-file header", json!({ "origin": origin }))?;
    cli.expect("webhook set-authorization crm --remove", json!({ "origin": null }))?;
    cli.write("clara.yaml", "{ kind: Agent, name: clara }")?;
    cli.run("apply -f clara.yaml")?;
    cli.run("agent login clara")?;

    let (id, _) = endpoint.next_request()?.respond(410);
    cli.wait("webhook list", json!([{ "name": "crm", "state": "disabled" }]))?;
    cli.expect(
        "webhook deliveries crm --state retrying",
        json!([{ "id": id, "http_status": 410 }]),
    )?;
    // The endpoint accepts everything from here on, until it has seen the test event.
    let receiver = std::thread::spawn(move || {
        let mut ids = Vec::new();
        loop {
            let (id, event) = endpoint.next_request()?.respond(200);
            if event["type"] == "webhook.test" {
                return anyhow::Ok(ids);
            }
            ids.push(id);
        }
    });
    cli.expect("webhook enable crm", json!({ "done": "enabled" }))?;
    cli.wait("webhook list", json!([{ "state": "active", "backlog": 0 }]))?;
    cli.expect(&format!("webhook replay crm {id}"), json!({ "replayed": 1 }))?;
    cli.wait("webhook deliveries crm", json!([{ "id": id, "state": "delivered", "attempts": 3 }]))?;
    cli.expect("webhook test crm", json!({ "http_status": 200 }))?;
    let ids = receiver.join().ok().context("the receiver panicked")??;
    ensure!(ids.iter().filter(|received| **received == id).count() == 2, "{ids:?}");
    cli.run("delete webhook crm --yes")?;
    cli.run("delete agent clara --yes").map(drop)
}
