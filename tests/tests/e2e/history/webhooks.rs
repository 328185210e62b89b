//! Tests webhooks with the document and the receiver from `docs/guides/integrators/webhooks.md`: signatures, two
//! tenants, a dead endpoint, and the loss of the worker and of the leader during a delivery.

use std::{fs, path::Path, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    audio::{rtp_peer::RtpPeer, test_tones::G711Law},
    condition_polling::{hold_for, wait_for, wait_for_command},
    phones::{
        sip_test_phone::{CallAnswerPolicy, SipTestPhone},
        test_caller::TestCaller,
    },
    port_reservation::ReservedPortRange,
    processes::{
        dev_cluster::{DevCluster, DevClusterOptions},
        doc_command_runner::first_block,
    },
    servers::webhook_receivers::{DocumentedReceiver, ManualEndpoint, ReceivedEvent},
};

const MAIN_KEY: &str = "whsec_bWFpbm1haW5tYWlubWFpbm1haW5tYWlu";
const OLD_KEY: &str = "whsec_b2xkb2xkb2xkb2xkb2xkb2xkb2xkb2xk";
const ACME_KEY: &str = "whsec_YWNtZWFjbWVhY21lYWNtZWFjbWVhY21l";
const CONFIG: &str = "\
--- { kind: Queue, name: support }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Agent, name: anna, contact: 'sip:anna@ANNA', queues: [support], start: ready }
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: sales, tenant: acme }
--- { kind: Number, name: '6000', tenant: acme, route: { queue: sales } }
";

fn set_secret(cluster: &DevCluster, tenant: &str, value: &str) -> anyhow::Result<()> {
    let file = cluster.dir().join("secret");
    fs::write(&file, value)?;
    let file = file.to_string_lossy();
    cluster.query(&["--tenant", tenant, "secret", "set", "crm-signing", "--from-file", &file])?;
    Ok(())
}

/// Waits until `cordctl webhook test crm` fails with this text.
fn expect_test_failure(cluster: &DevCluster, tenant: &str, text: &str) -> anyhow::Result<()> {
    wait_for_command(&format!("the test event fails with {text:?}"), || {
        let output = cluster.cordctl(&["--tenant", tenant, "webhook", "test", "crm"]).ok()?;
        let has_text = String::from_utf8_lossy(&output.stderr).contains(text);
        (has_text && !output.status.success()).then_some(())
    })
}

/// Returns the bodies of the real events without their repetitions, which must be consecutive.
fn distinct(mut events: Vec<ReceivedEvent>) -> Vec<Value> {
    events.retain(|(_, event)| event["type"] != "webhook.test");
    events.dedup();
    events.into_iter().map(|(_, event)| event).collect()
}

fn types(events: &[Value]) -> Vec<&str> {
    events.iter().filter_map(|event| event["type"].as_str()).collect()
}

fn wait_for_call_end(receiver: &DocumentedReceiver) -> anyhow::Result<Vec<Value>> {
    wait_for("the receiver gets call.ended", || {
        Some(distinct(receiver.events())).filter(|events| types(events).contains(&"call.ended"))
    })
}

#[test]
fn signed_events_arrive_in_order_despite_failures() -> anyhow::Result<()> {
    let (folder, ports) = (tempfile::tempdir()?, Arc::new(ReservedPortRange::reserve()?));
    let main = DocumentedReceiver::start(folder.path(), MAIN_KEY, ports.next_port()?)?;
    let acme = DocumentedReceiver::start(folder.path(), ACME_KEY, ports.next_port()?)?;
    let (dead, slow) = (ManualEndpoint::open()?, ManualEndpoint::open()?);
    let (caller, rtp) = (TestCaller::open(&ports)?, RtpPeer::new(ports.socket()?)?);
    let anna =
        SipTestPhone::new(ports.socket()?, rtp.address, &[G711Law::Mu], CallAnswerPolicy::Answer)?;
    let page = fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/guides/integrators/webhooks.md"),
    )?;
    let example = first_block(&page, "yaml")?;
    let webhook = |url: &str, fields: &str| {
        let example = example.replace("https://crm.example.com/hooks/calls", url);
        format!("---\n{}\n{fields}\n", example.trim())
    };
    let config = [
        CONFIG.replace("ANNA", &anna.address.to_string()),
        webhook(&main.url, "timeout_seconds: 5"),
        webhook(&acme.url, "tenant: acme"),
        webhook(&dead.url, "timeout_seconds: 30").replace("name: crm", "name: dead"),
        webhook(&slow.url, "timeout_seconds: 2")
            .replace("name: crm", "name: slow")
            .replace("call.answered", "call.ringing, call.answered"),
    ];
    let mut cluster =
        DevCluster::start_on(ports, DevClusterOptions::with_config(&config.concat()))?;

    // Each tenant has its own secret, and a rotation signs with both keys.
    set_secret(&cluster, "main", "hush")?;
    expect_test_failure(&cluster, "main", "is not a signing key")?;
    set_secret(&cluster, "main", OLD_KEY)?;
    expect_test_failure(&cluster, "main", "HTTP status 401")?;
    set_secret(&cluster, "main", &format!("{OLD_KEY} {MAIN_KEY}"))?;
    let test = ["--tenant", "main", "webhook", "test", "crm"];
    cluster.query_until(&test, |result| result["http_status"] == 204)?;
    expect_test_failure(&cluster, "acme", "the secret crm-signing does not exist")?;
    caller.phone.hang_up(&caller.call(cluster.sip(1), "6000")?.0);
    cluster.query_until(&["--tenant", "acme", "webhook", "list"], |list| {
        list[0]["state"] == "misconfigured" && list[0]["backlog"] == 2 && list[1].is_null()
    })?;
    set_secret(&cluster, "acme", ACME_KEY)?;
    wait_for_call_end(&acme)?;

    // The worker dies while `slow` holds the first event, and the call ends without a worker.
    cluster.wait_for_agent("anna", "ready")?;
    let (call, _) = caller.call(cluster.sip(1), "5000")?;
    let interrupted = slow.next_request()?;
    cluster.kill("w1")?;
    cluster.wait_for_agent("anna", "talking")?;
    caller.phone.hang_up(&call);
    let ended = ["--tenant", "main", "call", "list", "--ended"];
    let ended = cluster.query_until(&ended, |calls| calls[0]["call"].is_string())?;
    cluster.restart("w1")?;
    let leader = cluster.leader(0)?;
    cluster.kill(&leader)?;

    let mut attempts = Vec::<ReceivedEvent>::new();
    while attempts.len() < 20 && attempts.last().is_none_or(|it| it.1["type"] != "call.ended") {
        attempts.push(slow.next_request()?.respond(204));
    }
    ensure!(attempts[0] == interrupted.event, "the interrupted event is repeated: {attempts:?}");
    let expected = ["call.offered", "call.ringing", "call.answered", "call.ended"];
    ensure!(types(&distinct(attempts.clone())) == expected, "{attempts:?}");
    let events = wait_for_call_end(&main)?;
    ensure!(types(&events) == ["call.offered", "call.answered", "call.ended"], "{events:?}");
    for data in events.iter().map(|event| &event["data"]) {
        ensure!(data["call_id"] == ended[0]["call"] && data["caller"] == "+493012345", "{data}");
        ensure!(data["tenant"] == "main" && data["sip_call_id"] == call.as_str(), "{data}");
    }
    ensure!(events[2]["data"]["agent"] == "anna", "{events:?}");
    let events = distinct(acme.events());
    ensure!(types(&events) == ["call.offered", "call.ended"], "{events:?}");
    ensure!(events.iter().all(|event| event["data"]["tenant"] == "acme"), "{events:?}");
    cluster.query_until(&["--tenant", "main", "webhook", "list"], |list| {
        list[0]["backlog"] == 0 && list[1]["name"] == "dead" && list[1]["backlog"] == 3
    })?;

    let received = main.events();
    let last = received.last().context("the receiver has no events")?;
    cluster.query(&["--tenant", "main", "webhook", "replay", "crm", &last.0])?;
    wait_for("the replayed event arrives with its ID", || {
        main.events().get(received.len()).filter(|event| *event == last).map(drop)
    })
}

/// The directory's leader schedules the deliveries at cluster version 14, and the worker afterwards.
#[test]
fn events_are_delivered_before_and_after_upgrade_finish() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let receiver = DocumentedReceiver::start(folder.path(), MAIN_KEY, ports.next_port()?)?;
    let caller = TestCaller::open(&ports)?;

    let disks = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/version-14/disks.tar.gz");
    let options = DevClusterOptions::with_config("kind: Queue\nname: support\n");
    let cluster = DevCluster::start_with_disks(&disks, options)?;
    let config = format!(
        "--- {{ kind: Queue, name: sales }}
--- {{ kind: Number, name: '6000', route: {{ queue: sales }} }}
--- {{ kind: Webhook, name: crm, url: '{}', secret: crm-signing, events: [call.ended] }}",
        receiver.url
    );
    wait_for_command("the cluster accepts the webhook", || cluster.apply(&config).ok())?;
    set_secret(&cluster, "main", MAIN_KEY)?;

    let call_and_receive_event = || {
        let (call, _) = wait_for_command("the gateway knows the number", || {
            caller.call(cluster.sip(1), "6000").ok()
        })?;
        caller.phone.hang_up(&call);
        wait_for("the receiver gets call.ended", || {
            let mut events = receiver.events().into_iter();
            events.find(|(_, event)| event["data"]["sip_call_id"] == call.as_str())
        })
    };
    ensure!(cluster.query(&["upgrade", "status"])?["rules"] == 14);
    call_and_receive_event()?;

    cluster.query_until(&["upgrade", "finish"], |_| true)?;
    cluster.query_until(&["recording", "reindex"], |_| true)?;
    // The leader's own scheduler continues until its last schedule has expired.
    hold_for("events still arrive", Duration::from_secs(4), || call_and_receive_event().is_ok())
}

#[test]
fn cluster_without_a_database_refuses_webhooks_evaluations_and_campaigns() -> anyhow::Result<()> {
    let dev_flags = vec!["--no-database".to_owned()];
    let options = DevClusterOptions::with_config("{ kind: Queue, name: support }");
    let cluster = DevCluster::start(DevClusterOptions { nodes: 1, dev_flags, ..options })?;
    let webhook =
        "{ kind: Webhook, name: crm, url: 'http://127.0.0.1:1/', secret: key, events: call.ended }";
    let form =
        "{ kind: EvaluationForm, name: a, sections: [{ name: b, questions: [{ name: c }] }] }";
    let list = |command| cluster.query(&[command, "list"]).map(drop);
    let campaign =
        "{ kind: Campaign, name: a, queue: support, caller_id: '5000', hours: [Mon 9:00-18:00] }";
    let applied = [webhook, form, campaign].map(|document| cluster.apply(document));
    for result in applied.into_iter().chain(["webhook", "evaluation", "campaign"].map(list)) {
        let error = result.err().context("the command succeeded")?.to_string();
        ensure!(error.contains("a history database; start a worker with --database"), "{error}");
    }
    Ok(())
}
