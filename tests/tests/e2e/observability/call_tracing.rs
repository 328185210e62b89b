//! Tests distributed tracing of calls. Each finished call must produce one OpenTelemetry trace that
//! covers the gateway and the nodes. Nothing may be exported unless an OTLP endpoint is configured.
//! The module also tests `cordctl call trace`, which works without an OTLP receiver.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    audio::test_tones::G711Law,
    condition_polling::{DEFAULT_TIMEOUT, hold_for, wait_with_timeout},
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState},
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::{combined_output, cordctl_as, issue_certificate},
        dev_cluster::{DevCluster, DevClusterOptions},
    },
    servers::otlp_receiver::{OtlpReceiver, ReceivedTraceSpan},
};

const CALLER: &str = "0041441234567";
/// A phone number that has no route in the configuration. The test searches trace spans for it, so
/// it is long enough not to occur by chance in an ID or timestamp.
const UNKNOWN_NUMBER: &str = "0041449876543";

fn config_yaml(agent: u16) -> String {
    format!(
        "kind: Number\nname: \"5000\"\nroute: {{ queue: support }}\n---\nkind: Queue\nname: support\n---\n\
         kind: Agent\nname: anna\ncontact: sip:anna@127.0.0.1:{agent}\nqueues: [{{ name: support }}]\nstart: ready\n"
    )
}

/// Places one call, hangs up and waits for its CDR.
fn complete_one_call(
    cluster: &DevCluster,
    caller: &SipTestPhone,
    agent: &SipTestPhone,
) -> anyhow::Result<()> {
    let call = caller.call(cluster.sip(1), "5000", CALLER);
    agent.wait_any("the agent is connected", |call| call.state == TestCallState::Up)?;
    caller.wait(&call, "the caller is answered", |call| call.state == TestCallState::Up)?;
    caller.hang_up(&call);
    caller.wait(&call, "BYE is answered", |call| call.response_to("BYE") == Some(200))?;
    cluster.query_until(&["call", "list", "--ended"], |list| {
        list.as_array().is_some_and(|list| list.len() == 1)
    })?;
    Ok(())
}

fn phones(ports: &ReservedPortRange) -> anyhow::Result<(SipTestPhone, SipTestPhone)> {
    let media = ports.socket()?.local_addr()?;
    let agent =
        SipTestPhone::new(ports.socket()?, media, &[G711Law::Mu], CallAnswerPolicy::Answer)?;
    Ok((
        SipTestPhone::new(ports.socket()?, media, &[G711Law::Mu], CallAnswerPolicy::Reject(603))?,
        agent,
    ))
}

/// Returns the received spans, except the traces of the transactions that store calls' records.
fn call_spans(receiver: &OtlpReceiver) -> Vec<ReceivedTraceSpan> {
    let mut spans = receiver.spans();
    spans.retain(|span| span.name != "history batch" && span.attribute("db.system.name").is_none());
    spans
}

/// Checks that a call that one agent answered has the spans `waiting`, `ringing` and `talking`, and
/// that they follow each other without a gap.
fn check_phases(spans: &[ReceivedTraceSpan], root: &ReceivedTraceSpan) -> anyhow::Result<()> {
    let phase = |name: &str| {
        let found = spans.iter().find(|span| span.trace == root.trace && span.name == name);
        found.map(|span| span.time_range_ns).with_context(|| format!("no {name} span: {spans:#?}"))
    };
    let (waiting, ringing, talking) = (phase("waiting")?, phase("ringing")?, phase("talking")?);
    let call = root.time_range_ns;
    ensure!(
        [call.0, waiting.0, ringing.0, ringing.1, talking.1, call.1].is_sorted()
            && waiting.0 < talking.1
            && [waiting.1, ringing.1] == [talking.0; 2],
        "call {call:?}, waiting {waiting:?}, ringing {ringing:?}, talking {talking:?}"
    );
    Ok(())
}

#[test]
fn one_call_is_one_trace_without_personal_data() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let receiver = OtlpReceiver::start(ports.next_port()?)?;
    let (caller, agent) = phones(&ports)?;
    let options = DevClusterOptions {
        otlp: Some(receiver.endpoint.clone()),
        ..DevClusterOptions::one_node(&config_yaml(agent.address.port()))
    };
    let mut cluster = DevCluster::start_on(ports, options)?;
    complete_one_call(&cluster, &caller, &agent)?;
    let ended = cluster.query(&["call", "list", "--ended"])?;
    let id = ended[0]["call"].as_str().context("the CDR has no call ID")?.to_owned();

    // Each process exports a call's spans together, so the trace is complete once every one of
    // these span names has arrived.
    let names = [
        "call",
        "INVITE",
        "submit answer_leg",
        "commit answer_leg",
        "decide",
        "order ring",
        "BYE",
        "talking",
    ];
    let complete_trace = |spans: &[ReceivedTraceSpan]| {
        names.iter().all(|name| spans.iter().any(|span| span.name == *name))
    };
    let waited =
        wait_with_timeout("the gateway and the node export spans", DEFAULT_TIMEOUT, || {
            complete_trace(&receiver.spans()).then_some(())
        });
    waited.with_context(|| format!("{:#?}", receiver.spans()))?;
    cluster.stop()?;
    let spans = call_spans(&receiver);

    let calls: Vec<&ReceivedTraceSpan> = spans.iter().filter(|span| span.name == "call").collect();
    ensure!(calls.len() == 1, "expected one root span for the call, found {}", calls.len());
    let root = calls[0];
    ensure!(
        root.parent.is_empty() && root.service == "cordboard-gateway" && root.instance == "g1",
        "{root:#?}"
    );
    ensure!(
        root.attributes.iter().any(|(_, value)| *value == id),
        "the root span must contain the call ID {id}: {root:#?}"
    );
    let traces: BTreeSet<&str> = spans.iter().map(|span| span.trace.as_str()).collect();
    ensure!(
        traces.len() == 1,
        "expected one trace for the call, found {}: {spans:#?}",
        traces.len()
    );

    check_phases(&spans, root)?;
    ensure!(root.attribute("cordboard.tenant") == Some("main"), "{root:#?}");
    ensure!(root.attribute("sip.call_id").is_some(), "{root:#?}");
    let release = crate::operations::release_version::release_of("cordboard")?;
    for span in &spans {
        ensure!(span.attribute("service.version") == Some(&release), "{span:#?}");
    }

    let by_id = |id: &str| spans.iter().find(|span| span.span == id);
    for span in spans.iter().filter(|span| !span.parent.is_empty()) {
        let parent = by_id(&span.parent)
            .with_context(|| format!("cannot find the parent span of {span:#?}"))?;
        let fits = match span.name.strip_prefix("commit ") {
            Some(command) => parent.name == format!("submit {command}"),
            None => parent.name == "call",
        };
        ensure!(fits, "the span {} has the unexpected parent {}", span.name, parent.name);
        ensure!(
            span.time_range_ns.0 <= span.time_range_ns.1,
            "the span {} ends before it begins",
            span.name
        );
    }
    let nodes = spans.iter().filter(|span| span.name.starts_with("commit "));
    ensure!(
        nodes.clone().all(|span| span.service == "cordboard-node"),
        "every commit span must come from a node"
    );
    ensure!(
        nodes.count() >= 3,
        "expected commit spans for the offer, the answer and the hang-up: {spans:#?}"
    );

    for span in &spans {
        for (key, value) in &span.attributes {
            let personal =
                [CALLER, "anna", "127.0.0.1"].iter().any(|secret| value.contains(secret))
                    || value == "5000";
            ensure!(!personal, "{}: {key} = {value}", span.name);
        }
    }
    Ok(())
}

#[test]
fn failed_calls_are_traced_even_with_zero_sampling() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let receiver = OtlpReceiver::start(ports.next_port()?)?;
    let (caller, agent) = phones(&ports)?;
    let none = [("OTEL_TRACES_SAMPLER", "traceidratio"), ("OTEL_TRACES_SAMPLER_ARG", "0")];
    let options = DevClusterOptions {
        gateways: 2,
        otlp: Some(receiver.endpoint.clone()),
        environment: none.map(|(name, value)| (name, value.to_owned())).to_vec(),
        ..DevClusterOptions::one_node(&config_yaml(agent.address.port()))
    };
    let mut cluster = DevCluster::start_on(ports, options)?;
    complete_one_call(&cluster, &caller, &agent)?;
    let normal_call = cluster.query(&["call", "list", "--ended"])?[0]["call"]
        .as_str()
        .context("the CDR has no call ID")?
        .to_owned();

    let rejected_call = caller.call(cluster.sip(2), UNKNOWN_NUMBER, CALLER);
    caller.wait(&rejected_call, "the call to an unknown DID is rejected with 404", |call| {
        call.response_to("INVITE") == Some(404)
    })?;

    // Gateway g1 is killed during this call and loses its unexported spans. Gateway g2 takes over,
    // and the trace must still be exported.
    let call = caller.call(cluster.sip(1), "5000", CALLER);
    caller.wait(&call, "the call is connected", |call| call.state == TestCallState::Up)?;
    let calls = cluster.query_until(&["call", "list"], |calls| calls[0]["state"] == "talking")?;
    let id = calls[0]["call"].as_str().context("the call has no ID")?.to_owned();
    cluster.kill("g1")?;
    caller.wait(&call, "the caller's leg fails over to g2", |call| call.moved_at.is_some())?;
    ensure!(
        cluster.cordctl(&["call", "hangup", &id])?.status.success(),
        "`cordctl call hangup` failed"
    );

    let roots =
        |spans: &[ReceivedTraceSpan]| spans.iter().filter(|span| span.name == "call").count();
    let waited =
        wait_with_timeout("the traces of both calls are exported", DEFAULT_TIMEOUT, || {
            (roots(&receiver.spans()) == 2).then_some(())
        });
    waited.with_context(|| format!("{:#?}", receiver.spans()))?;
    cluster.stop()?;
    let spans = receiver.spans();
    let text = format!("{spans:?}");
    ensure!(
        roots(&spans) == 2 && !text.contains(&normal_call),
        "only the two failed calls must be traced, not the normal call {normal_call}: {spans:#?}"
    );
    let entry = |span: &ReceivedTraceSpan, value: &str| {
        span.attributes.iter().any(|(_, entry)| entry == value)
    };
    let root = spans
        .iter()
        .find(|span| span.name == "call" && entry(span, &id))
        .context("the call that failed over has no root span")?;
    check_phases(&spans, root)?;
    let complete_trace: Vec<_> = spans.iter().filter(|span| span.trace == root.trace).collect();
    let by = |instance: &str| {
        complete_trace
            .iter()
            .any(|span| span.service == "cordboard-gateway" && span.instance == instance)
    };
    ensure!(
        by("g2") && by("missing"),
        "the trace must have spans from g2 and a placeholder for the lost spans of g1: {complete_trace:#?}"
    );
    let refused = spans
        .iter()
        .find(|span| span.trace != root.trace)
        .context("the rejected call has no span")?;
    ensure!(
        refused.attributes.iter().any(|(key, value)| key == "sip.status" && value.contains("404"))
            && refused.parent.is_empty()
            && refused.instance == "g2",
        "{refused:#?}"
    );
    ensure!(
        !text.contains(CALLER) && !text.contains(UNKNOWN_NUMBER) && !text.contains("anna"),
        "{text}"
    );
    Ok(())
}

#[test]
fn phases_are_traced_after_leader_failover() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let receiver = OtlpReceiver::start(ports.next_port()?)?;
    let (caller, agent) = phones(&ports)?;
    let options = DevClusterOptions {
        otlp: Some(receiver.endpoint.clone()),
        ..DevClusterOptions::with_config(&config_yaml(agent.address.port()))
    };
    let mut cluster = DevCluster::start_on(ports, options)?;
    let call = caller.call(cluster.sip(1), "5000", CALLER);
    caller.wait(&call, "the call is connected", |call| call.state == TestCallState::Up)?;
    cluster.query_until(&["call", "list"], |calls| calls[0]["state"] == "talking")?;
    let leader = cluster.leader(1)?;
    cluster.kill(&leader)?;
    caller.hang_up(&call);
    let spans = wait_with_timeout("the new leader exports the trace", DEFAULT_TIMEOUT, || {
        Some(receiver.spans()).filter(|spans| spans.iter().any(|span| span.name == "call"))
    })?;
    let root = spans.iter().find(|span| span.name == "call").context("no root span")?;
    check_phases(&spans, root)
}

#[test]
fn traces_are_exported_after_collector_outage() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let port = ports.next_port()?;
    let (caller, agent) = phones(&ports)?;
    let options = DevClusterOptions {
        otlp: Some(format!("http://127.0.0.1:{port}")),
        ..DevClusterOptions::one_node(&config_yaml(agent.address.port()))
    };
    let cluster = DevCluster::start_on(ports, options)?;
    complete_one_call(&cluster, &caller, &agent)?;
    let rejected_call = caller.call(cluster.sip(1), UNKNOWN_NUMBER, CALLER);
    caller.wait(&rejected_call, "the call to an unknown DID is rejected with 404", |call| {
        call.response_to("INVITE") == Some(404)
    })?;
    wait_with_timeout(
        "the node and the gateway log that the OTLP collector is unreachable",
        DEFAULT_TIMEOUT,
        || {
            (cluster.logs().matches("cannot export traces to the OTLP collector").count() >= 2)
                .then_some(())
        },
    )?;

    let receiver = OtlpReceiver::start(port)?;
    let roots = || call_spans(&receiver).iter().filter(|span| span.parent.is_empty()).count();
    wait_with_timeout("the traces of both calls are exported", DEFAULT_TIMEOUT, || {
        (roots() == 2).then_some(())
    })
    .with_context(|| format!("{:#?}", receiver.spans()))?;
    ensure!(
        receiver.spans().iter().any(|span| span.name == "commit offer_call"),
        "{:#?}",
        receiver.spans()
    );
    Ok(())
}

#[test]
fn without_an_endpoint_nothing_is_traced() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    // The receiver listens on the default OTLP port if it is free, to catch a process that exports
    // there without being configured to.
    let receiver =
        OtlpReceiver::start(4317).or_else(|_| OtlpReceiver::start(ports.next_port()?))?;
    let (caller, agent) = phones(&ports)?;
    let mut cluster = DevCluster::start_on(
        ports,
        DevClusterOptions::one_node(&config_yaml(agent.address.port())),
    )?;
    complete_one_call(&cluster, &caller, &agent)?;
    let call = agent.wait_any("the agent receives a call", |_| true)?;
    ensure!(!call.text.to_ascii_lowercase().contains("traceparent"), "{}", call.text);
    cluster.stop()?;
    hold_for("no spans are exported", Duration::from_millis(500), || receiver.spans().is_empty())
}

#[test]
fn call_trace_works_after_gateway_crash() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let (caller, agent) = phones(&ports)?;
    let options = DevClusterOptions {
        gateways: 2,
        ..DevClusterOptions::with_config(&config_yaml(agent.address.port()))
    };
    let mut cluster = DevCluster::start_on(ports, options)?;
    let call = caller.call(cluster.sip(1), "5000", CALLER);
    caller.wait(&call, "the call is connected", |call| call.state == TestCallState::Up)?;
    let calls = cluster.query_until(&["call", "list"], |calls| calls[0]["state"] == "talking")?;
    let id = calls[0]["call"].as_str().context("the call has no ID")?;

    // Waits until the trace covers everything from the first INVITE to the agent's answer.
    let seen = cluster.query_until(&["call", "trace", id], |trace| {
        let steps = trace["steps"].as_array().map(Vec::as_slice).unwrap_or_default();
        let phone = agent.address.to_string();
        steps.iter().any(|step| {
            step["far"] == phone.as_str()
                && step["text"].as_str().is_some_and(|text| text.starts_with("ACK"))
        })
    })?;
    let steps = seen["steps"].as_array().context("the trace steps are not a JSON array")?;
    let position = |description: &str, fits: &dyn Fn(&Value) -> bool| {
        steps
            .iter()
            .position(fits)
            .with_context(|| format!("the trace does not contain {description}: {steps:#?}"))
    };
    let begins = |step: &Value, sent: bool, with: &str| {
        step["sent"] == sent && step["text"].as_str().is_some_and(|text| text.starts_with(with))
    };
    let order = [
        position("the INVITE", &|step| begins(step, false, "INVITE"))?,
        position("the offer_call command", &|step| {
            step["command"] == "offer_call" && step["rejected"].is_null()
        })?,
        position("the ring instruction", &|step| step["want"] == "ring")?,
        position("the INVITE to the phone", &|step| begins(step, true, "INVITE"))?,
        position("the phone's response", &|step| begins(step, false, "SIP/2.0 200"))?,
    ];
    ensure!(
        order.is_sorted(),
        "the trace steps are out of order: positions {order:?} in {steps:#?}"
    );
    position("the routing decision", &|step| {
        step["type"] == "decision" && step["chosen"] == "anna"
    })?;

    let (tls, endpoint) = (cluster.dir().join("tls"), cluster.process("n2")?.grpc.to_string());
    for (name, role, sees_caller_id) in [("vera", "viewer", false), ("carla", "supervisor", true)] {
        issue_certificate(&tls, &["user", name, "--role", role])?;
        let output = combined_output(&cordctl_as(
            &format!("user-{name}"),
            &tls,
            &endpoint,
            &["call", "trace", id, "--whole"],
        )?);
        let (_, ladder) =
            output.split_once("\n\n").context("the output has no SIP ladder diagram")?;
        ensure!(
            ladder.contains("INVITE sip:5000@") && ladder.contains(CALLER) == sees_caller_id,
            "the role {role} sees an unexpected SIP ladder diagram: {ladder}"
        );
    }

    cluster.kill("g1")?;
    cluster.query_until(&["call", "show", id], |call| call["gateway"] == "g2")?;
    caller.wait(&call, "the caller's leg fails over to g2", |call| call.moved_at.is_some())?;
    ensure!(
        cluster.cordctl(&["call", "hangup", id])?.status.success(),
        "`cordctl call hangup` failed"
    );
    let trace_after_crash = cluster.query_until(&["call", "trace", id], |trace| {
        let gateways = trace["gateways"].as_array().map(Vec::as_slice).unwrap_or_default();
        gateways.iter().any(|entry| entry["gateway"] == "g1" && entry["fault"].is_string())
    })?;
    let g2_steps = trace_after_crash["steps"]
        .as_array()
        .into_iter()
        .flatten()
        .filter(|step| step["gateway"] == "g2")
        .count();
    ensure!(
        g2_steps > 0,
        "the trace must include the steps that g2 recorded: {trace_after_crash:#?}"
    );
    Ok(())
}
