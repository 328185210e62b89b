//! Tests that the work of all four roles for one call is in that call's trace.

use std::{collections::BTreeSet, fs, sync::Arc};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    audio::test_tones::G711Law,
    condition_polling::{DEFAULT_TIMEOUT, wait_for, wait_with_timeout},
    fixtures::{
        call_fixture::CallFixture,
        campaign_fixture::{CampaignFixture, Carrier, always_open_campaign, contact_number},
        speech_fixture::synthesise,
    },
    http_client,
    phones::{
        sip_test_phone::{CallAnswerPolicy, TestCallState},
        test_caller::TestCaller,
    },
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::{
        mock_crm::MockCrm,
        otlp_receiver::{OtlpReceiver, ReceivedTraceSpan},
        s3_server::{BUCKET, S3Server},
        stt_server::{SttReply, SttServer},
        webhook_receivers::ManualEndpoint,
    },
};

const CALLER: &str = "+4915112340001";
const SENTENCE: &str = "I have a question about my invoice";
/// The trace of the application that controls the call through the REST API.
const CLIENT_TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const CLIENT_SPAN: &str = "00f067aa0ba902b7";

/// `CRM` stands for the address of the mock CRM, which is the SMS provider too.
const HEALTHY_CALL: &str = "\
--- { kind: Centre, name: main, country: DE, egress_allow: [127.0.0.1] }
--- { kind: SmsProvider, name: web, sender: '+4930555001', http: { url: 'http://CRM/sms?to={to}&text={text}' } }
--- { kind: SmsTemplate, name: receipt, text: 'Your tier is {tier}.' }
--- { kind: Webhook, name: crm, url: 'RECEIVER', secret: signing, events: [call.ended] }
--- { kind: Number, name: '5010', recording: always, route: { flow: welcome } }
---
kind: Flow
name: welcome
steps:
  - say: welcome
  - { look-up: 'http://CRM/customers/{caller}', within: 10s, keep: { tier: tier } }
  - sms: receipt
  - { ask: one-moment, wait: 60s, intents: { billing: { phrases: [invoice], queue: support } }, otherwise: { queue: sales } }
";

/// Nothing listens at `DOWN`, and the mock CRM refuses the voice bot's handshake.
const FAILING_CALL: &str = "\
--- { kind: Centre, name: main, egress_allow: [127.0.0.1] }
--- { kind: Queue, name: support }
--- { kind: Number, name: '5010', route: { flow: welcome } }
---
kind: Flow
name: welcome
steps:
  - { look-up: 'http://DOWN/customers/{caller}', within: 10s, keep: { tier: tier } }
  - { bot: 'ws://CRM/', intents: { billing: { queue: support } }, otherwise: { queue: support } }
";

#[test]
fn healthy_call_is_one_trace_through_every_role() -> anyhow::Result<()> {
    trace_healthy_call(Arc::new(ReservedPortRange::reserve()?), DevClusterOptions::one_node(""))
        .map(drop)
}

#[test]
#[ignore = "installs SeaweedFS; `make nightly` runs it"]
fn requests_to_the_recording_store_are_in_the_trace() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let s3 = S3Server::start(&ports)?;
    let options = DevClusterOptions {
        environment: s3.environment(),
        dev_flags: vec![format!("--recording-store=s3://{BUCKET}/cordboard")],
        ..DevClusterOptions::one_node("")
    };

    let trace = trace_healthy_call(ports, options)?;
    ensure!(has_path(&trace, &["recording job", "PUT"]), "{trace:#?}");
    Ok(())
}

#[test]
fn failed_dependencies_are_traced_and_logged_without_sampling() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let (receiver, crm) = (OtlpReceiver::start(ports.next_port()?)?, MockCrm::start()?);
    let down = format!("127.0.0.1:{}", ports.next_port()?);
    let config = FAILING_CALL.replace("CRM", &crm.address.to_string()).replace("DOWN", &down);
    let none = [("OTEL_TRACES_SAMPLER", "traceidratio"), ("OTEL_TRACES_SAMPLER_ARG", "0")];
    let options = DevClusterOptions {
        otlp: Some(receiver.endpoint.clone()),
        environment: none.map(|(name, value)| (name, value.to_owned())).to_vec(),
        ..DevClusterOptions::one_node(&config)
    };
    let caller = TestCaller::open(&ports)?;
    let cluster = DevCluster::start_on(ports, options)?;
    caller.call(cluster.sip(1), "5010")?;

    let lookup = ["lookup", "dispatch http_lookup", "run http_lookup", "GET"];
    let spans = wait_for("the failed spans arrive", || {
        Some(receiver.spans()).filter(|all| has_path(all, &lookup) && has_path(all, &["voice bot"]))
    })
    .with_context(|| format!("{:#?}", receiver.spans()))?;
    let trace = &spans[0].trace;
    ensure!(spans.iter().all(|span| span.error && span.trace == *trace), "{spans:#?}");
    let request = spans.iter().find(|span| span.name == "GET").context("no HTTP span")?;
    ensure!(request.message.to_lowercase().contains("refused"), "{request:#?}");

    let handshake = crm.requests().concat();
    ensure!(handshake.contains(&format!("traceparent: 00-{trace}-")), "{handshake}");
    let logs = cluster.logs();
    let warning = logs.lines().find(|line| line.contains("an HTTP lookup in an IVR flow failed"));
    ensure!(warning.is_some_and(|line| line.contains(&format!("trace_id={trace}"))), "{logs}");
    Ok(())
}

#[test]
fn busy_campaign_attempt_has_a_trace_without_errors() -> anyhow::Result<()> {
    let ports = ReservedPortRange::reserve()?;
    let receiver = OtlpReceiver::start(ports.next_port()?)?;
    let otlp = Some(receiver.endpoint.clone());
    let options = DevClusterOptions { otlp, ..DevClusterOptions::one_node("") };
    let campaign = always_open_campaign("mode: progressive, queue: support, attempts_max: 1");
    let fixture = CampaignFixture::start(options, Carrier::TestPhone, &campaign)?;

    fixture.carrier.phone.set_policy(CallAnswerPolicy::Reject(486));
    fixture.import(0..1)?;
    fixture.start_campaign()?;
    let spans = wait_for("the attempt's trace arrives", || {
        Some(receiver.spans()).filter(|all| has_path(all, &["call", "INVITE"]))
    })?;

    let root = spans.iter().find(|span| span.name == "call").context("no root span")?;
    let attempt = fixture.get("/attempts")?["attempts"][0].clone();
    ensure!(root.attribute("cordboard.call") == attempt["call_id"].as_str(), "{root:#?} {attempt}");
    ensure!(root.attribute("cordboard.campaign") == Some("renewals"), "{root:#?}");
    ensure!(root.attribute("cordboard.attempt.outcome") == Some("busy"), "{root:#?}");
    ensure!(!spans.iter().any(|span| span.trace == root.trace && span.error), "{spans:#?}");
    ensure!(!format!("{spans:?}").contains(&contact_number(0)[1..]), "{spans:#?}");
    Ok(())
}

/// Places a call that uses every role, checks its trace and returns that trace's spans.
fn trace_healthy_call(
    ports: Arc<ReservedPortRange>,
    mut options: DevClusterOptions,
) -> anyhow::Result<Vec<ReceivedTraceSpan>> {
    let (receiver, crm) = (OtlpReceiver::start(ports.next_port()?)?, MockCrm::start()?);
    let (engine, webhook) = (SttServer::start()?, ManualEndpoint::open()?);
    engine.reply(SttReply::text(SENTENCE));
    options.otlp = Some(receiver.endpoint.clone());
    options.dev_flags.push(format!("--stt-url={}", engine.url()));
    let mut it = CallFixture::start_with_options(ports, options)?;
    let rest = configure(&mut it.cluster, &crm, &webhook)?;

    // The caller passes through the flow, and says why they are calling.
    let call = it.customer.phone.call(it.sip(), "5010", CALLER);
    let up = it.customer.phone.wait(&call, "answered", |call| call.state == TestCallState::Up)?;
    it.customer.rtp.play(up.media.context("no RTP address")?, G711Law::Mu, vec![0xFF; 8_000]);
    wait_for("the lookup and the SMS arrive", || (crm.requests().len() == 2).then_some(()))?;
    it.customer.rtp.say(&synthesise(SENTENCE)?);
    let anna_call = it.anna.wait_for_new_call(0)?.id;
    it.check_two_way_audio(&call, &it.anna, &anna_call)?;

    // One REST action continues the client's trace, and the other has no `traceparent`.
    let id = it.call_id()?;
    let traceparent = format!("\r\ntraceparent: 00-{CLIENT_TRACE}-{CLIENT_SPAN}-01");
    rest(&format!("POST /api/v1/calls/{id}/hold"), &traceparent, r#"{"agent":"anna"}"#)?;
    rest(&format!("POST /api/v1/calls/{id}/resume"), "", r#"{"agent":"anna"}"#)?;
    it.hang_up(&call, &it.anna, &anna_call)?;

    let (_, event) = webhook.next_request()?.respond(204);
    let trace_id = event["trace_id"].as_str().with_context(|| event.to_string())?;
    let contact = rest(&format!("GET /api/v1/contacts/{id}"), "", "")?;
    ensure!(contact["trace_id"] == trace_id, "{contact}");
    for request in crm.requests() {
        ensure!(request.contains(&format!("traceparent: 00-{trace_id}-")), "{request}");
    }

    let trace = wait_for_whole_trace(&receiver, trace_id)?;
    check_trace(&trace, &receiver.spans())?;
    Ok(trace)
}

/// Applies [`HEALTHY_CALL`]. Returns a function that sends a REST request with further headers.
fn configure(
    cluster: &mut DevCluster,
    crm: &MockCrm,
    webhook: &ManualEndpoint,
) -> anyhow::Result<impl Fn(&str, &str, &str) -> anyhow::Result<Value> + use<>> {
    let key = cluster.dir().join("signing.key");
    fs::write(&key, "whsec_bWFpbm1haW5tYWlubWFpbm1haW5tYWlu")?;
    cluster.query(&["secret", "set", "signing", "--from-file", &key.to_string_lossy()])?;

    let config =
        HEALTHY_CALL.replace("CRM", &crm.address.to_string()).replace("RECEIVER", &webhook.url);
    // The worker may not have reached its database yet.
    wait_for("the configuration is applied", || cluster.apply(&config).ok())
        .or_else(|_| cluster.apply(&config))?;
    ensure!(cluster.cordctl(&["status", "--wait"])?.status.success(), "the cluster is not ready");

    let token = cluster.query(&["token", "create", "test", "--role", "admin"])?;
    let (desk, token) = (cluster.desk()?, token["token"].as_str().context("no token")?.to_owned());
    Ok(move |line: &str, more: &str, body: &str| {
        let headers =
            format!("Authorization: Bearer {token}\r\nContent-Type: application/json{more}");
        let (head, body) = http_client::send(desk, line, &headers, body)?;
        ensure!(head.contains(" 200 "), "{line}: {head} {}", String::from_utf8_lossy(&body));
        Ok(serde_json::from_slice(&body)?)
    })
}

/// Waits until the trace has each kind of work, and every span's parent.
fn wait_for_whole_trace(
    receiver: &OtlpReceiver,
    trace_id: &str,
) -> anyhow::Result<Vec<ReceivedTraceSpan>> {
    let recognize = "cordboard.v1.SpeechRecognition/Recognize";
    let (action, resume) = ("cordboard.v1.Admin/ActOnCall", "POST /api/v1/calls/{call_id}/resume");
    let speech = ["dispatch speech_recognition", "run speech_recognition", "POST"];
    let paths: [&[&str]; 12] = [
        &["call", "lookup", "dispatch http_lookup", "run http_lookup", "GET"],
        &["lookup", "submit answer_look_up", "commit answer_look_up"],
        &["call", "submit end_speech", "commit end_speech"],
        &[["call", "speech recognition", recognize, recognize].as_slice(), &speech].concat(),
        &["call", "sms", "GET"],
        &["call", "submit control_call", "commit control_call"],
        &["call", resume, action, action, "submit control_call", "commit control_call"],
        &["call", "recording"],
        &["call", "store history"],
        &["call", "webhook", "POST"],
        &["call", "recording job", "COMMIT"],
        &["call", "transcription", "POST"],
    ];

    let trace = || -> Vec<_> {
        receiver.spans().into_iter().filter(|span| span.trace == trace_id).collect()
    };
    let missing = |trace: &[ReceivedTraceSpan]| {
        let paths = paths.iter().filter(|path| !has_path(trace, path)).map(|path| path.join(" > "));
        let is_orphan = |span: &&ReceivedTraceSpan| {
            !span.parent.is_empty() && trace.iter().all(|other| other.span != span.parent)
        };
        let orphans = trace.iter().filter(is_orphan).map(|it| format!("the parent of {}", it.name));
        paths.chain(orphans).collect::<Vec<_>>()
    };
    wait_with_timeout("the whole trace arrives", DEFAULT_TIMEOUT * 3, || {
        Some(trace()).filter(|trace| missing(trace).is_empty())
    })
    .with_context(|| format!("missing: {:#?}", missing(&trace())))
}

/// Checks a healthy call's trace, and its links to the other traces among `all`.
fn check_trace(trace: &[ReceivedTraceSpan], all: &[ReceivedTraceSpan]) -> anyhow::Result<()> {
    let failed: Vec<_> = trace.iter().filter(|span| span.error).collect();
    ensure!(failed.is_empty(), "{failed:#?}");
    let services: BTreeSet<&str> = trace.iter().map(|span| span.service.as_str()).collect();
    ensure!(services.len() == 4, "{services:?}");

    for span in all {
        let text = format!("{} {} {:?}", span.name, span.message, span.attributes);
        let personal = [&CALLER[3..], "anna", "gold", "invoice", "customers/"];
        ensure!(!personal.iter().any(|data| text.contains(data)), "{span:#?}");
    }

    let find = |name: &str| all.iter().find(|span| span.name == name).context(name.to_owned());
    let (root, hold) = (find("call")?, find("POST /api/v1/calls/{call_id}/hold")?);
    ensure!(hold.trace == CLIENT_TRACE && hold.parent == CLIENT_SPAN, "{hold:#?}");
    ensure!(hold.links == [(root.trace.clone(), root.span.clone())], "{hold:#?}");
    ensure!(hold.attribute("http.response.status_code") == Some("200"), "{hold:#?}");
    let is_linked = |span: &ReceivedTraceSpan| span.links.iter().any(|(to, _)| to == CLIENT_TRACE);
    ensure!(trace.iter().any(is_linked), "no span links to the client's trace");

    let (batch, _) = find("store history")?.links.first().context("no link to the batch")?;
    let insert = find("INSERT stored_contacts")?;
    ensure!(insert.trace == *batch, "{insert:#?}");
    ensure!(insert.attribute("db.system.name") == Some("sqlite"), "{insert:#?}");
    Ok(())
}

/// Returns whether there are spans with these names, each the parent of the next.
fn has_path(spans: &[ReceivedTraceSpan], names: &[&str]) -> bool {
    let mut parents: Option<BTreeSet<&str>> = None;
    for name in names {
        let found = spans.iter().filter(|span| {
            span.name == *name && parents.as_ref().is_none_or(|ids| ids.contains(&*span.parent))
        });
        let found = found.map(|span| span.span.as_str()).collect();
        parents = Some(found);
    }
    parents.is_some_and(|last| !last.is_empty())
}
