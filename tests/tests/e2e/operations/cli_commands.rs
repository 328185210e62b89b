//! Runs every `cordctl` command against one cluster and checks its result. The test fails if a
//! command of the CLI has not succeeded by the end, so a new command needs a line here.

use std::{
    cell::RefCell,
    collections::BTreeSet,
    fs,
    process::{Command, Stdio},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::{hold_for, wait_for},
    fixtures::call_fixture::CallParticipant,
    phones::{
        sip_test_phone::{CallAnswerPolicy, TestCallState},
        test_caller::TestCaller,
    },
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions, binary},
        fake_clock::FakeClock,
        standalone_node::StandaloneNode,
    },
    servers::{
        mock_crm::MockCrm,
        stt_server::{SttReply, SttServer},
        third_party_servers::SmtpTestServer,
        webhook_receivers::ManualEndpoint,
    },
};

use crate::ivr::flow_drafts::save_draft;

/// The test's SMTP server refuses the recipient `gone`. `ANNA`, `BORIS` and `CALLER` stand for the
/// ports of the phones.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, dispositions: [sold] }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CALLER }] }
--- { kind: Queue, name: support, wrap_up_seconds: 300, callback: true, mail_to: gone@example.com, recording: always, script_fields: [{ name: order }] }
--- { kind: Queue, name: sales, wrap_up_seconds: 0 }
--- { kind: Agent, name: anna, contact: 'sip:anna@127.0.0.1:ANNA', queues: [support, sales], calls_out: ['+49'] }
--- { kind: Agent, name: boris, contact: 'sip:boris@127.0.0.1:BORIS', start: ready }
--- { kind: Agent, name: sam, role: supervisor, contact: 'sip:sam@127.0.0.1:ANNA' }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Number, name: '5001', route: { flow: mailbox } }
--- { kind: Flow, name: mailbox, steps: [{ voicemail: { queue: support } }] }
--- { kind: Schedule, name: office, hours: [Mon-Sun 0:00-24:00] }
--- { kind: Report, name: daily, mail_to: gone@example.com }
--- { kind: Tenant, name: acme }
";

const BEEP_HZ: f64 = 1_000.0;

/// Runs `cordctl` in the cluster's directory, and tracks which commands have succeeded.
struct Cli {
    cluster: DevCluster,
    /// Every command that can be run, such as `agent ready`.
    commands: BTreeSet<String>,
    succeeded: RefCell<BTreeSet<String>>,
}

/// The phones of a caller and of the two agents.
struct Phones {
    caller: TestCaller,
    anna: CallParticipant,
    boris: CallParticipant,
}

#[test]
fn every_command_succeeds_against_a_cluster() -> anyhow::Result<()> {
    let (smtp, folder) = (SmtpTestServer::start()?, tempfile::tempdir()?);
    let clock = FakeClock::new(folder.path().join("clock"))?;
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let agent = |hz| CallParticipant::new(&ports, hz, CallAnswerPolicy::Answer);
    let phones =
        Phones { caller: TestCaller::open(&ports)?, anna: agent(700)?, boris: agent(900)? };
    let config = CONFIG
        .replace("ANNA", &phones.anna.port().to_string())
        .replace("BORIS", &phones.boris.port().to_string())
        .replace("CALLER", &phones.caller.phone.address.port().to_string());
    let stt = SttServer::start()?;
    stt.reply(SttReply::text("Please cancel my order."));
    let options = DevClusterOptions {
        dev_flags: vec!["--stt-url".to_owned(), stt.url()],
        environment: clock.environment().to_vec(),
        node_flags: smtp.node_flags(),
        ..DevClusterOptions::one_node(&config)
    };
    let mut cli = Cli::new(DevCluster::start_on(ports, options)?)?;

    use_contexts(&cli)?;
    cli.wait("doctor", json!({ "ok": true }))?;
    change_configuration(&cli)?;
    manage_prompts_and_secrets(&cli)?;
    manage_tokens(&cli)?;
    test_speech_menu(&cli)?;
    manage_flow_drafts(&mut cli)?;
    open_and_close(&cli)?;
    change_assignments(&cli)?;
    sample_calls(&cli)?;
    let call = handle_waiting_calls(&cli, &phones)?;
    control_calls(&cli, &phones, &call)?;
    handle_voicemail(&cli, &phones.caller)?;
    operate_webhook(&cli)?;
    send_sms(&mut cli)?;
    handle_conversation(&cli)?;
    run_campaign(&cli)?;
    manage_recordings(&cli, &call)?;
    evaluate_call(&cli, &call)?;
    read_history(&cli, &call)?;
    search_contacts(&cli, &call)?;
    plan_staffing(&cli)?;
    print_plain_lists(&cli)?;
    upload_planning_files(&mut cli)?;
    manage_cluster(&cli)?;
    resend_report(&cli, &clock)?;
    cli.wait("database resume", json!({ "resumed": [] }))?;
    let postgres = history_db::testing::TestDatabase::postgres();
    cli.wait(&format!("database copy --to {}", postgres.url()), json!({}))?;
    cli.cluster.kill("w1")?;
    cli.wait("database detach", json!({ "detached": true }))?;

    let succeeded = cli.succeeded.borrow();
    let missing: Vec<_> = cli.commands.difference(&succeeded).collect();
    ensure!(missing.is_empty(), "this test must also run these commands: {missing:?}");
    Ok(())
}

/// Saves the context that all later commands use.
fn use_contexts(cli: &Cli) -> anyhow::Result<()> {
    cli.expect("context set spare --dev elsewhere", json!([{ "name": "spare" }]))?;
    cli.run("context set test --dev .")?;
    cli.expect("context use test", json!([{ "name": "test", "current": true }]))?;
    cli.run("context delete spare")?;
    ensure!(cli.expect("context list", json!([{ "name": "test" }]))?[1].is_null());
    cli.expect("status --wait", json!({ "nodes_up": 1, "gateways_up": 1 }))?;
    ensure!(cli.text("completion bash")?.contains("cancel-callback"));
    Ok(())
}

fn change_configuration(cli: &Cli) -> anyhow::Result<()> {
    let change =
        |name: &str, action: &str| json!({ "changes": [{ "name": name, "action": action }] });
    cli.write("spare.yaml", "{ kind: Queue, name: spare, ring_seconds: 7 }")?;
    cli.expect("diff -f spare.yaml", change("spare", "created"))?;
    let version = cli.expect("apply -f spare.yaml", change("spare", "created"))?["version"].clone();
    cli.expect("get queue spare", json!({ "ring_seconds": 7 }))?;
    cli.write("numbers.csv", "Number;Queue\n5002;SPARE\n")?;
    cli.expect("import numbers numbers.csv --yes", change("5002", "created"))?;
    cli.expect("history", json!([{ "version": version }]))?;
    cli.expect(&format!("history diff {version}"), change("5002", "created"))?;
    cli.expect(&format!("history restore {version} --yes"), change("5002", "removed"))?;
    cli.expect("delete queue spare --yes", change("spare", "removed"))?;
    cli.expect("explain queue.ring_seconds", json!({ "field": "queue.ring_seconds" }))?;
    Ok(())
}

fn manage_prompts_and_secrets(cli: &Cli) -> anyhow::Result<()> {
    test_tones::write_wav(&cli.cluster.dir().join("tone.wav"), 440, 500)?;
    cli.text("prompt add hello tone.wav")?;
    cli.expect("prompt list", json!([{ "name": "hello", "state": "recorded", "length_ms": 500 }]))?;
    cli.text("prompt save hello hello.wav")?;
    cli.check_wav("hello.wav")?;

    cli.write("crm.key", "hush")?;
    cli.expect("secret set crm --from-file crm.key", json!({ "done": "set" }))?;
    cli.expect("secret list", json!([{ "name": "crm" }]))?;
    cli.expect("secret remove crm", json!({ "done": "removed" }))?;
    ensure!(cli.run("secret list")? == json!([]));
    Ok(())
}

fn test_speech_menu(cli: &Cli) -> anyhow::Result<()> {
    let step = "{ ask: welcome, intents: { billing: { phrases: invoice, queue: sales } } }";
    let flow = format!("{{ kind: Flow, name: spoken, steps: [{step}] }}");
    fs::write(cli.cluster.dir().join("spoken.yaml"), flow)?;
    let sentences =
        "text,intent\nMy invoice,billing\nMy money,billing\nAn invoice for pizza,\nPizza,\n";
    fs::write(cli.cluster.dir().join("spoken.csv"), sentences)?;

    let command = "flow test spoken spoken.csv -f spoken.yaml";
    let expected = json!({
        "meaning": "not-configured",
        "accuracy": 0.5,
        "covered": { "sentences": 2, "routed_correctly": 1, "rejected": 1 },
        "confusions": [{ "expected": null, "intent": "billing", "sentences": 1 }],
    });
    cli.expect(command, expected)?;
    ensure!(cli.text(&format!("{command} --min-accuracy 50"))?.contains("matched by phrases only"));
    ensure!(cli.text(&format!("{command} --min-accuracy 51")).is_err());
    Ok(())
}

fn manage_flow_drafts(cli: &mut Cli) -> anyhow::Result<()> {
    let flow =
        |name: &str| json!({ "kind": "Flow", "name": name, "steps": [{ "queue": "support" }] });
    save_draft(&mut cli.cluster, &[flow("first")], &Value::Null)?;
    save_draft(&mut cli.cluster, &[flow("second")], &Value::Null)?;
    cli.expect(
        "flow draft list",
        json!([{ "flow": "first", "is_new": true }, { "flow": "second" }]),
    )?;
    ensure!(cli.text("flow draft show first")?.contains("queue: support"));
    ensure!(cli.text("flow try first --draft")?.contains("in queue support"));
    let created = json!({ "changes": [{ "name": "first", "action": "created" }] });
    cli.expect("flow draft publish first --dry-run", created.clone())?;
    cli.expect("flow draft publish first --note reviewed", created)?;
    cli.expect("flow draft discard second --yes", json!({ "flow": "second" }))?;
    ensure!(cli.run("flow draft list")? == json!([]));
    Ok(())
}

fn plan_staffing(cli: &Cli) -> anyhow::Result<()> {
    let now_ms = std::time::UNIX_EPOCH.elapsed()?.as_secs() * 1_000;
    let date = |days: i64| {
        config::format_local_minute(now_ms.saturating_add_signed(days * 86_400_000), 0)[..10]
            .to_owned()
    };
    let rows = (-28..-1).map(|day| format!("{0};9:00;10;3:00\n{0};9:30;10;3:00\n", date(day)));
    cli.write("history.csv", &format!("Date;Time;Offered;AHT\n{}", String::from_iter(rows)))?;
    ensure!(cli.text("forecast import sales history.csv").is_err());
    cli.expect("forecast import sales history.csv --dry-run", json!({ "intervals": 54 }))?;
    cli.expect("forecast delete-history sales --yes", json!({ "deleted": 0 }))?;
    cli.expect("forecast import sales history.csv --yes", json!({ "calls": 540.0 }))?;

    let (past, day) = (date(-3), date(3));
    cli.expect(&format!("forecast exclude sales {past}"), json!({ "excluded": true }))?;
    cli.run(&format!("forecast adjust sales {day} --calls +20% --aht -10%"))?;
    cli.expect("forecast overrides sales", json!([{ "calls_percent": 20, "aht_percent": -10 }]))?;
    cli.expect(&format!("forecast reset sales {day}"), json!({ "calls_percent": 0 }))?;
    cli.expect("forecast list", json!([{ "queue": "sales", "problem": null }]))?;
    let nine = &cli.run(&format!("forecast show sales --date {day}"))?[18];
    ensure!(
        nine["calls"].as_f64() > Some(5.0) && nine["agents_needed"].as_u64() > Some(1),
        "{nine}"
    );

    let shifts =
        format!("anna,{day},9:00,17:00,\nanna,{day},12:00,13:00,lunch\nboris,{past},9:00,10:00,");
    cli.write("shifts.csv", &format!("agent,date,start,end,activity\n{shifts}"))?;
    cli.expect("shift import shifts.csv --yes", json!({ "shifts": 2, "work_hours": 8.0 }))?;
    cli.write("shifts.csv", &cli.text(&format!("shift list --date {day} -o csv"))?)?;
    cli.expect("shift import shifts.csv --yes", json!({ "replaced": 1, "work_hours": 7.0 }))?;
    let simulated = cli.run(&format!("forecast simulate sales --date {day}"))?;
    ensure!(simulated[18]["service_level"].is_number(), "{simulated}");
    let absent = json!([{ "agent": "boris", "logged_out_ms": 3_600_000 }]);
    cli.expect(&format!("shift adherence --date {past}"), absent)?;
    ensure!(cli.run("shift deviations --grace 3600")? == json!([]));
    let states = format!("shift agent-states --date {} --days 2", date(-1));
    cli.wait(&states, json!([{ "agent": "anna", "state": "talking" }]))?;
    ensure!(cli.text(&format!("shift delete --date {day}")).is_err());
    cli.expect(&format!("shift delete --date {day} --yes"), json!({ "deleted": 1 }))?;
    Ok(())
}

/// Converts files as the web application does, and sends more rows than fit a usual request.
fn upload_planning_files(cli: &mut Cli) -> anyhow::Result<()> {
    let (desk, token) = (cli.cluster.desk()?, cli.text("token create wfm --role operator")?);
    let post = |path: &str, kind: &str, body: &str| -> anyhow::Result<Value> {
        let headers =
            format!("Authorization: Bearer {}\r\nContent-Type: application/{kind}", token.trim());
        let (_, reply) =
            tests::http_client::send(desk, &format!("POST /api/{path}"), &headers, body)?;
        Ok(serde_json::from_slice(&reply)?)
    };
    let reply = post("import/Shifts", "octet-stream", "agent,start,end\nanna,3/2/27 9:00,17:00")?;
    ensure!(reply["needs_date_order"] == true, "{reply}");

    let today = 25_569.0 + (std::time::UNIX_EPOCH.elapsed()?.as_secs() / 86_400) as f64;
    let rows = (100..5_100).map(|index| format!("{},3\n", today - f64::from(index) / 96.0));
    let csv = format!("start,calls\n{}", String::from_iter(rows));
    let file = post("import/ForecastHistory", "octet-stream", &csv)?;
    let mut request = json!({ "intervals": file["intervals"], "dry_run": true });
    let reply = post("v1/queues/sales/forecast/history", "json", &request.to_string())?;
    ensure!(reply["intervals"] == 5_000, "{reply}");
    request["queue"] = "sales".into();
    let reply = post("Forecasts/ImportForecastHistory", "json", &request.to_string())?;
    ensure!(reply["intervals"] == 5_000, "{reply}");
    Ok(())
}

fn manage_tokens(cli: &Cli) -> anyhow::Result<()> {
    let printed = cli.text("token create crm --role viewer --expires-in 1w --rate-limit 60")?;
    let token = printed.strip_suffix('\n').unwrap_or_default();
    ensure!(token.starts_with("cbt_") && !token.contains(char::is_whitespace), "{printed:?}");
    let expected = json!([{
        "tenant": "main", "name": "crm", "role": "viewer", "state": "active", "requests_per_minute": 60,
    }]);
    let listed = cli.expect("token list", expected)?;
    ensure!(listed[0]["expires_at_ms"].is_u64() && !listed.to_string().contains(token), "{listed}");
    cli.expect("token revoke crm", json!({ "name": "crm" }))?;
    ensure!(cli.run("token list")? == json!([]));
    ensure!(!cli.cluster.logs().contains(token), "a log contains the token");
    Ok(())
}

fn send_sms(cli: &mut Cli) -> anyhow::Result<()> {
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

fn handle_conversation(cli: &Cli) -> anyhow::Result<()> {
    cli.write(
        "inbox.yaml",
        "--- { kind: Queue, name: chats, channel: chat, wrap_up_seconds: 300 }
--- { kind: Queue, name: other-chats, channel: chat }
--- { kind: Inbox, name: messenger, type: api, route: { queue: other-chats } }
--- { kind: Agent, name: dora, queues: [chats], start: ready }",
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
    cli.run("delete agent dora --yes").map(drop)
}

/// The campaign's queue has no agent, so nobody is dialled.
fn run_campaign(cli: &Cli) -> anyhow::Result<()> {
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

fn operate_webhook(cli: &Cli) -> anyhow::Result<()> {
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

/// Applies the form in the manual, and a rule that assigns Anna's calls to Maria.
fn sample_calls(cli: &Cli) -> anyhow::Result<()> {
    let manual = include_str!("../../../../docs/quality.md");
    let form = manual.split("```yaml").nth(1).and_then(|rest| rest.split("```").next());
    let others = "--- { kind: Agent, name: maria, role: supervisor }\n\
        --- { kind: SamplingRule, name: all, form: support-call, evaluators: maria, percent: 100, agents: anna }";
    cli.write("quality.yaml", &[form.context("the manual has no form")?, others].concat())?;
    cli.run("apply -f quality.yaml").map(drop)
}

/// Anna, Boris and Sam have talked in the call.
fn evaluate_call(cli: &Cli, call: &str) -> anyhow::Result<()> {
    let sampled = json!([{ "call_id": call, "agent": "anna", "rule": "all", "state": "pending" }]);
    cli.wait("evaluation list --evaluator maria --state open", sampled)?;
    cli.run("delete sampling-rule all --yes")?;

    let start = format!("evaluation start {call} --form support-call --agent boris");
    let id = cli.expect(&start, json!({ "agent": "boris", "state": "draft" }))?["id"].take();
    // The evaluation has its own copy of the form.
    cli.run("delete evaluation-form support-call --yes")?;
    let act = |action: &str, rest: &str, expected: Value| {
        cli.expect(&format!("evaluation {action} {id} {rest}"), expected)
    };
    act("answer", "greeting=yes identity=n/a advice=partly", json!({ "score": 62.5 }))?;
    ensure!(act("answer", "advice=right --base-version 1", json!({})).is_err());
    act("note", "--at 0:00 Interrupted", json!({ "notes": [{ "offset_ms": 0 }] }))?;
    let noted = act("note", "--question advice Vague", json!({}))?;
    act("delete-note", &noted["notes"][1]["id"].to_string(), json!({}))?;
    act("submit", "", json!({ "state": "submitted", "passed": false }))?;
    let shown = cli.text(&format!("evaluation show {id}"))?;
    ensure!(shown.contains("Interrupted") && !shown.contains("Vague"), "{shown}");
    let row = json!({ "rows": [{ "name": "support-call/advice", "mean_score": 50.0 }] });
    cli.expect("evaluation report --group-by question --interval month", row)?;
    let csv = cli.text("evaluation report -o csv")?;
    ensure!(csv.starts_with("NAME,EVALUATIONS,SCORE,") && csv.contains("boris,1,62.50,"), "{csv}");
    let audit = cli.text("audit --limit 200")?;
    ensure!(audit.contains("add a note") && !audit.contains("Interrupted"), "{audit}");
    act("reopen", "", json!({ "state": "draft" }))?;
    act("reassign", "maria --due-days 3", json!({ "evaluator": "maria" }))?;
    act("delete", "--yes", json!({ "id": id }))?;
    ensure!(cli.run("evaluation list --agent boris")? == json!([]));
    cli.run("delete agent maria --yes").map(drop)
}

fn change_assignments(cli: &Cli) -> anyhow::Result<()> {
    let lent = json!([{ "name": "boris", "queues": [{ "queue": "sales", "tier": 2 }] }]);
    cli.expect("agent assign boris --add-queue sales --tier 2 --for 30m", lent.clone())?;
    cli.expect("agent assignments --queue sales --temporary", lent)?;
    cli.expect("agent show boris", json!({ "queues": ["sales"] }))?;
    ensure!(cli.run("agent end-assignment boris --queue sales")?[0]["queues"] == json!([]));
    Ok(())
}

fn open_and_close(cli: &Cli) -> anyhow::Result<()> {
    cli.expect("schedule close office", json!({ "open": false }))?;
    cli.expect("schedule list", json!([{ "name": "office", "open": false }]))?;
    cli.run("schedule open office")?;
    cli.expect("schedule show office", json!([{ "open": true }]))?;
    cli.run("alert list")?;
    cli.run("queue close sales")?;
    cli.expect("queue list", json!([{ "name": "sales", "open": false }]))?;
    cli.expect("queue open sales", json!({ "open": true }))?;
    Ok(())
}

/// Returns the ID of a call that Anna has answered.
fn handle_waiting_calls(cli: &Cli, phones: &Phones) -> anyhow::Result<String> {
    cli.run("agent login anna")?;
    cli.expect(
        "agent not-ready anna --reason lunch",
        json!({ "state": "not-ready", "reason": "lunch" }),
    )?;
    let (sip_call, call) = cli.queue_call(&phones.caller)?;
    cli.run(&format!("call callback {call}"))?;
    phones.caller.phone.wait(&sip_call, "the caller is disconnected", |call| {
        matches!(call.state, TestCallState::Ended(_))
    })?;
    cli.wait("queue show support", json!({ "callbacks": 1 }))?;
    cli.run(&format!("call cancel-callback {call}"))?;
    cli.wait("queue show support", json!({ "callbacks": 0 }))?;
    let placed = cli.run("call place +49305551234 --queue support --set lead=4711")?;
    let call = placed["call"].as_str().context("the callback has no ID")?;
    let changed = cli.text(&format!("call change {call} --set lead= --set ticket=T-9"))?;
    ensure!(changed.contains("T-9") && !changed.contains("lead"), "{changed}");
    cli.run(&format!("call cancel-callback {call}"))?;

    let (_, call) = cli.queue_call(&phones.caller)?;
    cli.run(&format!("call change {call} --priority 1"))?;
    cli.expect("queue show support", json!({ "waiting": [{ "call": call, "priority": 1 }] }))?;
    cli.run("agent next anna")?;
    cli.wait(&format!("call show {call}"), json!({ "state": "talking", "agent": "anna" }))?;
    Ok(call)
}

fn control_calls(cli: &Cli, phones: &Phones, call: &str) -> anyhow::Result<()> {
    let Phones { caller, anna, boris } = phones;
    let act = |action: &str, rest: &str| cli.run(&format!("call {action} {call} {rest}"));
    let anna_call = anna.wait_for_new_call(0)?.id;
    anna.send_tone(&anna_call)?;
    caller.wait_for_tone("Anna's tone", anna.hz.into())?;
    act("hold", "anna")?;
    caller.wait_for_tone_end("Anna's tone", anna.hz.into())?;
    act("resume", "anna")?;
    caller.wait_for_tone("Anna's tone", anna.hz.into())?;
    cli.expect(&format!("call record {call} pause"), json!({ "recording_state": "paused" }))?;
    let resumed = act("record", "resume")?;
    ensure!(resumed["recording_state"] != "paused", "the pause has not ended: {resumed}");

    // Returns the SIP Call-ID of Boris's call once Anna hears him.
    let consult = || {
        let before = boris.phone.calls().len();
        act("consult", "anna agent:boris")?;
        let boris_call = boris.wait_for_new_call(before)?.id;
        boris.send_tone(&boris_call)?;
        anna.rtp.clear();
        anna.wait_to_hear(&[boris], &[]).map(|()| boris_call)
    };
    let boris_call = consult()?;
    act("swap", "anna")?;
    anna.wait_to_hear(&[], &[boris])?;
    act("take-back", "anna")?;
    boris.wait_for_hangup(&boris_call)?;
    cli.wait("agent list", json!([{ "name": "boris", "state": "ready" }]))?;
    consult()?;
    act("conference", "anna")?;
    caller.wait_for_tone("Boris's tone", boris.hz.into())?;
    act("participant", "anna hold consulted")?;
    caller.wait_for_tone_end("Boris's tone", boris.hz.into())?;
    act("participant", "anna resume consulted")?;
    act("leave", "anna")?;
    anna.wait_for_hangup(&anna_call)?;

    cli.wait("agent show anna", json!({ "state": "wrap-up" }))?;
    cli.expect("agent extend-wrap-up anna 8m", json!({ "state": "wrap-up" }))?;
    cli.run("agent disposition anna sold")?;
    cli.expect("agent answer anna order=4711", json!({ "answers": { "order": "4711" } }))?;
    cli.expect("agent forward anna +491715550123", json!({ "when": "always" }))?;
    cli.expect("agent forward anna --off", json!({ "number": null }))?;
    cli.expect("agent ready anna", json!({ "state": "ready" }))?;
    let is_with = |agent: &str| {
        cli.wait(&format!("call show {call}"), json!({ "state": "talking", "agent": agent }))
    };
    let before = anna.phone.calls().len();
    act("consult", "boris agent:anna")?;
    anna.send_tone(&anna.wait_for_new_call(before)?.id)?;
    boris.rtp.clear();
    boris.wait_to_hear(&[anna], &[])?;
    act("complete", "boris")?;
    is_with("anna")?;

    cli.run("agent not-ready anna")?;
    act("transfer", "anna queue:sales")?;
    cli.wait("queue show sales", json!({ "waiting": [{ "call": call }] }))?;
    cli.run("agent ready boris")?;
    act("pull", "boris")?;
    is_with("boris")?;
    ensure!(cli.text("top --once")?.contains("support"));
    monitor_call(cli, call)?;
    act("hangup", "")?;
    cli.wait("call list --ended", json!([{ "call": call }]))?;
    cli.expect("agent logout anna", json!({ "state": "logged-out" }))?;
    cli.run("agent reset-sso anna")?;
    cli.expect("agent set-password anna --clear", json!({ "name": "anna", "done": "cleared" }))?;
    cli.expect("agent invite anna --link-only", json!([{ "name": "anna", "sent": false }]))?;
    cli.expect("agent deactivate anna", json!({ "changes": [{ "action": "changed" }] }))?;
    cli.expect("agent show anna", json!({ "deactivated": true }))?;
    cli.expect("agent reactivate anna", json!({ "changes": [{ "action": "changed" }] }))?;
    cli.wait(
        "audit search --method Users.Deact",
        json!([{ "subject": "agent anna: deactivate" }]),
    )?;
    Ok(())
}

/// Sam monitors the call that Boris is handling, and then takes it over.
fn monitor_call(cli: &Cli, call: &str) -> anyhow::Result<()> {
    let show = format!("call show {call}");
    cli.expect("call follow boris --as sam", json!({ "monitoring": { "following": true } }))?;
    cli.wait(&show, json!({ "monitors": [{ "mode": "listen", "state": "connected" }] }))?;
    ensure!(cli.run("call stop-monitoring --as sam")?["monitoring"].is_null());
    cli.run(&format!("call monitor {call} --as sam --mode barge"))?;
    cli.wait(&show, json!({ "monitors": [{ "mode": "barge", "state": "connected" }] }))?;
    cli.expect(&format!("call take-over {call} --as sam"), json!({ "agent": "sam" })).map(drop)
}

fn handle_voicemail(cli: &Cli, caller: &TestCaller) -> anyhow::Result<()> {
    let (call, media) = caller.call(cli.cluster.sip(1), "5001")?;
    caller.wait_for_tone("the voicemail beep", BEEP_HZ)?;
    caller.rtp.play(media, G711Law::Mu, test_tones::sine_second(500, 8_000.0, G711Law::Mu));
    hold_for("the call stays connected", Duration::from_secs(3), || {
        caller.phone.get_call(&call).is_some_and(|call| call.state == TestCallState::Up)
    })?;
    caller.phone.hang_up(&call);
    cli.wait("voicemail list", json!([{ "id": 1, "mails": [{ "state": "refused" }] }]))?;
    cli.expect("voicemail resend 1", json!([{ "id": 1 }]))?;
    cli.text("voicemail save 1 voicemail.wav")?;
    cli.check_wav("voicemail.wav")?;
    cli.wait("transcript get --voicemail 1", json!({ "voicemail_id": 1, "state": "ready" }))?;
    cli.expect("voicemail take 1 anna", json!([{ "state": "taken", "taken_by": "anna" }]))?;
    cli.expect("voicemail called-back 1 anna", json!([{ "state": "called-back" }]))?;
    cli.expect("voicemail reopen 1", json!([{ "state": "new" }]))?;
    cli.expect("voicemail done 1", json!([{ "state": "done" }]))?;
    cli.expect("voicemail delete 1", json!([{ "state": "deleted" }]))?;

    ensure!(cli.text("flow show mailbox")?.contains("support"));
    ensure!(cli.text("flow try mailbox")?.contains("beep"));
    cli.wait("flow stats mailbox --from=-1h", json!([{ "came": 1 }]))?;
    Ok(())
}

fn read_history(cli: &Cli, call: &str) -> anyhow::Result<()> {
    cli.expect(&format!("call explain {call}"), json!({ "records": [{ "type": "transfer" }] }))?;
    ensure!(cli.text(&format!("call trace {call}"))?.contains("INVITE"));
    ensure!(cli.text("records --kind disposition")?.contains("sold"));
    cli.expect(
        "stats queue --from=-1h",
        json!({ "rows": [{ "name": "support", "answered": 1 }] }),
    )?;
    ensure!(cli.text("audit --limit 200")?.contains("ResetSso"));
    cli.write("policy.yaml", "{ kind: Queue, name: sales, ring_seconds: 9 }")?;
    let simulated = cli.run("simulate --policy policy.yaml --live --tenant main")?;
    ensure!(simulated["recorded_calls"].as_u64() > Some(0), "{simulated}");
    cli.wait("forget 03012345 --yes --tenant main", json!({ "number": "+493012345" }))?;
    Ok(())
}

fn read_transcripts(cli: &Cli, call: &str, recording: &str) -> anyhow::Result<()> {
    cli.wait(&format!("transcript get {recording}"), json!({ "call_id": call, "state": "ready" }))?;
    cli.expect(
        &format!("transcript search --call {call}"),
        json!([{ "recording_id": recording }]),
    )?;
    ensure!(cli.run("transcript search refund")? == json!([]));
    ensure!(cli.run("contact list --category churn")? == json!([]));
    cli.expect("transcript categories --from=-1h", json!({ "total": { "share": 1.0 } }))?;
    ensure!(cli.run("transcript unmatched --flow mailbox")? == json!([]));
    Ok(())
}

fn manage_recordings(cli: &Cli, call: &str) -> anyhow::Result<()> {
    let list = format!("recording list --call {call} --agent anna --from=-1h");
    let listed = cli.wait(&list, json!([{ "call_id": call, "state": "ready" }]))?;
    let id = listed[0]["id"].as_str().context("the recording has no ID")?;
    cli.expect(&format!("recording show {id}"), json!({ "timeline": [{ "kind": "hold" }] }))?;
    cli.expect("recording list --with-pauses", json!([{ "id": id, "stopped_ms": 0 }]))?;
    let stopped = cli.run("recording missed --reason stopped --from=-1h")?;
    ensure!(stopped == json!([]), "no recording was stopped: {stopped}");
    cli.expect(&format!("recording get {id} --to call.wav"), json!({ "file": "call.wav" }))?;
    cli.check_wav("call.wav")?;
    read_transcripts(cli, call, id)?;
    cli.expect("recording key rotate", json!({ "tenant": "main", "version": 2 }))?;
    cli.wait("recording key list", json!([{ "version": 1, "state": "retired" }]))?;
    cli.expect("recording key reencrypt", json!([{ "version": 2, "state": "active" }]))?;
    cli.wait("recording status", json!([{ "tenant": "main", "pending_manifests": 0 }]))?;
    cli.expect("recording reindex", json!({ "added": 0, "removed": 0, "failed": 0 }))?;
    cli.run(&format!("recording get {id} --to call.ogg"))?;
    let ogg = fs::read(cli.cluster.dir().join("call.ogg"))?;
    ensure!(ogg.starts_with(b"OggS") && listed[0]["size_bytes"] == ogg.len());

    cli.expect(&format!("recording hold {id} --reason =case-7"), json!({ "done": "held" }))?;
    let export = "recording export --to export --with-legal-hold";
    cli.expect(export, json!({ "downloaded": 1, "already_exported": 0 }))?;
    cli.expect(export, json!({ "downloaded": 0, "already_exported": 1 }))?;
    let index = fs::read_to_string(cli.cluster.dir().join("export/index.csv"))?;
    let row = index.lines().nth(1).filter(|row| row.contains(",'=case-7,0,"));
    let (file, _) = row.and_then(|row| row.split_once(',')).with_context(|| index.clone())?;
    ensure!(fs::read(cli.cluster.dir().join("export").join(file))? == ogg);

    let refused =
        cli.run(&format!("recording delete {id} --yes")).err().context("a hold prevents this")?;
    ensure!(refused.to_string().contains("legal hold"), "{refused}");
    cli.expect(&format!("recording release {id}"), json!({ "done": "released" }))?;
    cli.expect("recording retention", json!({ "grace_days": 7 }))?;
    let hold = cli.run("legal-hold create --reason case-8 --agent anna")?;
    let hold = hold["id"].as_str().context("the hold has no ID")?;
    cli.expect("legal-hold list", json!([{ "id": hold, "agent": "anna" }]))?;
    cli.expect(&format!("legal-hold release {hold}"), json!({ "reason": "case-8" }))?;
    cli.expect(&format!("recording delete {id} --yes"), json!({ "done": "deleted" }))?;
    ensure!(cli.run(&list)? == json!([]));
    Ok(())
}

fn search_contacts(cli: &Cli, call: &str) -> anyhow::Result<()> {
    let contact = json!({ "call_id": call, "direction": "inbound", "disposition": "sold" });
    cli.wait("contact list --agent anna --disposition sold --from=-1h", json!([contact]))?;
    cli.expect(
        &format!("contact get {call}"),
        json!({
            "segments": [{ "kind": "queue" }, { "kind": "talk", "agent": "anna" }],
            "dispositions": [{ "agent": "anna", "disposition": "sold" }],
        }),
    )?;
    ensure!(cli.text(&format!("contact show {call}"))?.contains("SEGMENT"));
    let csv = cli.text("contact list --number 5000 --limit 2 -o csv")?;
    ensure!(csv.starts_with("TENANT,CALL,") && csv.lines().count() == 3, "{csv}");
    ensure!(cli.run("contact list --tenant acme --all")? == json!([]));
    let feed = cli.run("contact changes --limit 1")?;
    ensure!(feed["has_more"] == true && feed["changes"][0]["call_id"].is_string(), "{feed}");
    let cursor = feed["next_cursor"].as_str().unwrap_or_default();
    ensure!(cli.text(&format!("contact changes --cursor {cursor}"))?.contains("No more changes"));
    let report = cli.run("contact report --group-by day --from yesterday")?;
    ensure!(report["total"]["answered"].as_u64() > Some(0), "{report}");
    let report = cli.run("contact performance --interval hour --from yesterday")?;
    ensure!(report["total"]["answered"].as_u64() > Some(0), "{report}");
    cli.expect(
        "agent activity --from yesterday",
        json!([{ "agent": "boris", "kind": "session" }, { "agent": "anna", "kind": "break" }]),
    )?;
    Ok(())
}

/// Runs the example of every plain query, and compares some lists with their own commands.
fn print_plain_lists(cli: &Cli) -> anyhow::Result<()> {
    for query in api_types::queries::QUERIES {
        let help = cli.text(&format!("list {} --help", query.command))?;
        let example = help.lines().find_map(|line| line.trim().strip_prefix("cordctl list "));
        let example = format!("list {}", example.context("the help has no example")?);
        ensure!(cli.run(&example)?.is_array(), "{example}");
        ensure!(cli.text(&format!("{example} -o csv"))?.contains(','), "{example} has no header");
    }

    let rows = |line: &str| -> anyhow::Result<Vec<Value>> {
        let rows = cli.run(line)?.as_array().cloned().unwrap_or_default();
        Ok(rows.iter().map(|it| json!([it["agent"], it["kind"], it["started_at_ms"]])).collect())
    };
    let activity = rows("agent activity --kind break --from yesterday")?;
    ensure!(!activity.is_empty());
    ensure!(rows("list agent-activity --kind break --from yesterday")? == activity);
    ensure!(rows("list agent-activity --limit 1")?.len() == 1);

    cli.expect("list agent-totals --from yesterday --agent anna", json!([{ "agent": "anna" }]))?;
    cli.expect("list forecast-overrides --queue sales", json!([{ "excluded": true }]))?;
    ensure!(cli.text("list forecast-overrides --queue nowhere").is_err());
    Ok(())
}

fn manage_cluster(cli: &Cli) -> anyhow::Result<()> {
    let version = cli.expect("upgrade status", json!({ "can_finish": false }))?["rules"].clone();
    cli.expect("upgrade finish", json!({ "rules": version }))?;
    cli.run("gateway drain g1")?;
    cli.wait("gateway list", json!([{ "id": "g1", "draining": true }]))?;
    cli.run("shard add --wait")?;
    cli.run("shard lead 2 --to n1 --wait")?;
    cli.wait("shard list", json!([{ "id": 2, "leader": "n1" }]))?;
    cli.run("tenant move acme --to 2 --wait")?;
    cli.expect("tenant list", json!([{ "name": "acme", "shard": 2 }]))?;
    cli.expect("tenant recover acme", json!({ "tenant": "acme", "source": null }))?;

    let saved = cli.run("backup save all.backup")?;
    cli.expect(
        "backup inspect all.backup",
        json!({ "cluster": saved["cluster"], "at_ms": saved["at_ms"] }),
    )?;
    let empty = StandaloneNode::start()?;
    empty.query_with_retry(&["get"])?;
    cli.run(&format!("backup restore all.backup --endpoint {}", empty.endpoint()))?;
    ensure!(empty.query_with_retry(&["get", "flow", "mailbox"])?["name"] == "mailbox");
    drop(empty);

    // These nodes never start. Other tests move replicas between running nodes.
    for (node, action) in [("n2", "drain"), ("n3", "replace")] {
        cli.run(&format!("node add {node} --zone west"))?;
        cli.expect("node list", json!([{ "id": node, "zone": "west", "up": false }]))?;
        cli.expect(&format!("node {action} {node} --force --wait"), json!({ "state": "drained" }))?;
        cli.run(&format!("node remove {node} --wait"))?;
    }
    ensure!(cli.run("node list")?[1].is_null());
    Ok(())
}

/// Moves the cluster's clock a day ahead, so that the daily report is due.
fn resend_report(cli: &Cli, clock: &FakeClock) -> anyhow::Result<()> {
    clock.set_offset(24 * 3_600)?;
    cli.wait("report list", json!([{ "report": "daily", "state": "refused" }]))?;
    cli.expect("report resend daily", json!([{ "to": "gone@example.com" }])).map(drop)
}

impl Cli {
    /// Reads the commands from the man pages, which cordctl generates from its clap definitions.
    fn new(cluster: DevCluster) -> anyhow::Result<Self> {
        let mut cli = Self { cluster, commands: BTreeSet::new(), succeeded: RefCell::default() };
        let pages = tempfile::tempdir()?;
        cli.text(&format!("man {}", pages.path().display()))?;
        for page in fs::read_dir(pages.path())? {
            let page = fs::read_to_string(page?.path())?;
            let synopsis = page.lines().skip_while(|line| *line != ".SH SYNOPSIS").nth(1);
            let synopsis = synopsis.context("a man page has no synopsis")?;
            let (name, arguments) =
                synopsis.split_once("\\fR").context("a synopsis has no name")?;
            if !arguments.contains("<\\fIsubcommands\\fR>") {
                cli.commands.insert(name.trim_start_matches("\\fBcordctl ").replace("\\-", "-"));
            }
        }
        for known in ["status", "history", "history diff", "agent not-ready"] {
            ensure!(cli.commands.contains(known), "{known} is not in {:?}", cli.commands);
        }
        Ok(cli)
    }

    /// Runs a command that must succeed, and returns its output.
    fn text(&self, line: &str) -> anyhow::Result<String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let mut command = Command::new(binary("cordctl")?);
        command.args(&words).args(["--timeout", "60"]).current_dir(self.cluster.dir());
        for variable in ["ENDPOINT", "CLUSTER_CA", "CLUSTER_CERTIFICATE", "CLUSTER_KEY"] {
            command.env_remove(format!("CORDCTL_{variable}"));
        }
        let output =
            command.env("CORDCTL_CONFIG", "contexts.yaml").stdin(Stdio::null()).output()?;
        ensure!(output.status.success(), "cordctl {line}: {}", combined_output(&output));
        let mut names = (1..=words.len()).rev().map(|count| words[..count].join(" "));
        self.succeeded.borrow_mut().extend(names.find(|name| self.commands.contains(name)));
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Runs a command that must succeed, and returns its JSON output.
    fn run(&self, line: &str) -> anyhow::Result<Value> {
        let text = self.text(&format!("{line} -o json"))?;
        serde_json::from_str(&text).with_context(|| format!("cordctl {line} printed {text:?}"))
    }

    /// Runs a command whose JSON output must include `expected`.
    fn expect(&self, line: &str, expected: impl Into<Value>) -> anyhow::Result<Value> {
        let (output, expected) = (self.run(line)?, expected.into());
        ensure!(includes(&output, &expected), "cordctl {line}: {output} lacks {expected}");
        Ok(output)
    }

    /// Repeats a command until its JSON output includes `expected`.
    fn wait(&self, line: &str, expected: impl Into<Value>) -> anyhow::Result<Value> {
        let (expected, mut last) = (expected.into(), String::new());
        let output = wait_for(&format!("cordctl {line}"), || {
            self.expect(line, expected.clone()).map_err(|error| last = format!("{error:#}")).ok()
        });
        output.context(last)
    }

    /// Calls the queue `support`, and returns the SIP Call-ID and the ID of the waiting call.
    fn queue_call(&self, caller: &TestCaller) -> anyhow::Result<(String, String)> {
        let (sip_call, _) = caller.call(self.cluster.sip(1), "5000")?;
        let queue = self.wait("queue show support", json!({ "calls_waiting": 1 }))?;
        let call = queue["waiting"][0]["call"].as_str().context("the waiting call has no ID")?;
        Ok((sip_call, call.to_owned()))
    }

    fn write(&self, name: &str, text: &str) -> anyhow::Result<()> {
        Ok(fs::write(self.cluster.dir().join(name), text)?)
    }

    /// Checks that a file is a WAV file with at least half a second of audio.
    fn check_wav(&self, name: &str) -> anyhow::Result<()> {
        let bytes = fs::read(self.cluster.dir().join(name))?;
        ensure!(bytes.starts_with(b"RIFF") && bytes.len() > 8_000, "{name}: {} bytes", bytes.len());
        Ok(())
    }
}

/// Returns true if `actual` has every field of `expected`, and a match for every item of its arrays.
fn includes(actual: &Value, expected: &Value) -> bool {
    match (actual, expected) {
        (Value::Object(_), Value::Object(fields)) => {
            fields.iter().all(|(name, expected)| includes(&actual[name], expected))
        }
        (Value::Array(items), Value::Array(expected)) => {
            expected.iter().all(|expected| items.iter().any(|item| includes(item, expected)))
        }
        _ => actual == expected,
    }
}
