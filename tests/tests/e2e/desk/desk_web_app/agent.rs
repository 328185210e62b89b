//! Tests the agent's desk in Chromium and Firefox.

use std::sync::Arc;

use anyhow::{Context as _, ensure};
use tests::{
    audio::{
        rtp_peer::RtpPeer,
        test_tones::{self, G711Law},
    },
    condition_polling::wait_for,
    phones::sip_test_phone::{CallAnswerPolicy, CallEndReason, SipTestPhone, TestCallState},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::run_browser_script;

const CONFIG: &str = "
kind: Centre
name: main
breaks: [Lunch, Team meeting]
dispositions: [Solved, No interest]
screen_pop: https://crm.example/?phone={caller}
show_monitoring: true
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CARRIER }] }
---
kind: Queue
name: support
title: Support
script: Ask for the customer number.
recording: on-demand
ring_seconds: 120
wrap_up_seconds: 120
dispositions: [Rückruf, Продажа, <b>Wrong</b> number]
require_disposition: true
--- { kind: Queue, name: billing }
--- { kind: Number, name: '5003', route: { queue: support } }
--- { kind: Caller, name: ada, title: <i>Ada</i> & Co, numbers: '+4930123' }
--- { kind: Caller, name: mill, title: Paper Mill, numbers: '+4989777' }
--- { kind: Agent, name: visitor, password: visitor-secret, test_caller: true, number: '+4930123' }
--- { kind: Agent, name: anna, title: Anna Lindqvist, password: anna-secret, queues: [support], calls_out: ['+49'] }
--- { kind: Agent, name: boris, title: Boris Ivanov, password: boris-secret, queues: [billing] }
--- { kind: Agent, name: petra, title: Petra Voss, password: petra-secret, role: supervisor }
--- { kind: Agent, name: otto, password: otto-secret, role: operator, queues: [billing] }
--- { kind: Tenant, name: acme }
--- { kind: Agent, name: zoe, tenant: acme, password: zoe-secret }
";

#[test]
fn agent_consults_records_and_dials_out() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let rtp = RtpPeer::new(ports.socket()?)?;
    let carrier =
        SipTestPhone::new(ports.socket()?, rtp.address, &[G711Law::Mu], CallAnswerPolicy::Answer)?;
    let config = CONFIG.replace("CARRIER", &carrier.address.port().to_string());
    let options = DevClusterOptions::one_node(&config);
    let mut cluster = DevCluster::start_on(ports, options)?;
    run_browser_script(&mut cluster, "agent", "", |_, _| Ok(()))?;
    let ended = carrier.count(|call| call.state == TestCallState::Ended(CallEndReason::RemoteBye));
    ensure!(ended == 2, "the agent must have dialled and redialled, but ended {ended} calls");
    Ok(())
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn agent_consults_a_queue_fills_in_the_script_and_forwards_calls() -> anyhow::Result<()> {
    let config = "\
--- { kind: Centre, name: main, country: DE }
--- { kind: Queue, name: support, title: Support, ring_seconds: 120, wrap_up_seconds: 120, script_fields: [
      { name: order, label: Order number, format: number, required: true },
      { name: product, label: Product, format: choice, choices: [Router, Phone] },
      { name: solved, label: Solved, format: yes-no }] }
--- { kind: Queue, name: billing, title: Billing, ring_seconds: 120, script_fields: [{ name: order, label: Order }] }
--- { kind: Number, name: '5003', route: { queue: support } }
--- { kind: Caller, name: ada, title: Ada Lang, numbers: '+4930123' }
--- { kind: Agent, name: visitor, password: visitor-secret, test_caller: true, number: '+4930123' }
--- { kind: Agent, name: anna, title: Anna Lindqvist, password: anna-secret, queues: [support], calls_out: ['+49'] }
--- { kind: Agent, name: boris, title: Boris Ivanov, password: boris-secret, queues: [billing] }
--- { kind: Agent, name: clara, title: Clara Weiss, password: clara-secret, queues: [billing] }
";
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(config))?;
    run_browser_script(&mut cluster, "warm-transfer", "", |cluster, _| {
        cluster.apply("{ kind: Queue, name: refunds, title: Refunds }")
    })
}

#[test]
fn agent_sees_the_data_of_a_click_to_call() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let rtp = RtpPeer::new(ports.socket()?)?;
    let carrier =
        SipTestPhone::new(ports.socket()?, rtp.address, &[G711Law::Mu], CallAnswerPolicy::Answer)?;
    let config = "\
--- { kind: Centre, name: main, country: DE, screen_pop: 'https://crm.example/tickets/{ticket_id}' }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+49'], hosts: [{ host: 127.0.0.1, port: CARRIER }] }
--- { kind: Queue, name: support, wrap_up_seconds: 0 }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Agent, name: anna, title: Anna Lindqvist, password: anna-secret, queues: [support], calls_out: ['+49'] }
";
    let config = config.replace("CARRIER", &carrier.address.port().to_string());
    let mut cluster = DevCluster::start_on(ports, DevClusterOptions::one_node(&config))?;
    run_browser_script(&mut cluster, "click-to-call", "", |_, _| Ok(()))?;
    let dialled = carrier.calls().len();
    ensure!(dialled == 2, "the two answered clicks must dial, but {dialled} calls arrived");
    Ok(())
}

#[test]
#[ignore = "needs Firefox; `make nightly` installs it and runs this test"]
fn agent_logs_in_and_talks_in_firefox() -> anyhow::Result<()> {
    let config = "kind: Centre\nname: main\ndispositions: [Solved]\n---\nkind: Queue\nname: support\n---\n\
                  kind: Number\nname: '5000'\nroute: { queue: support }\n---\n\
                  kind: Agent\nname: anna\npassword: anna-secret\nqueues: [support]\n";
    let (anna_hz, caller_hz, law) = (700.0, 400, G711Law::Mu);
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let rtp = RtpPeer::new(ports.socket()?)?;
    let caller =
        SipTestPhone::new(ports.socket()?, rtp.address, &[law], CallAnswerPolicy::Reject(603))?;
    let options = DevClusterOptions::one_node(config);
    let mut cluster = DevCluster::start_on(ports, options)?;
    let call = caller.call(cluster.sip(1), "5000", "+4930123");
    let up = caller.wait(&call, "the call is queued", |call| call.state == TestCallState::Up)?;
    let media = up.media.context("the call has no RTP address")?;
    rtp.play(media, law, test_tones::sine_second(caller_hz, 8_000.0, law));
    // The script's only request is to check that the caller hears the agent.
    run_browser_script(&mut cluster, "firefox", "", |_, request| {
        rtp.clear();
        wait_for(request, || {
            let samples = rtp.samples(law, 4_000)?;
            (test_tones::amplitude(&samples, anna_hz) > 1_000.0).then_some(())
        })
    })?;
    caller.wait(&call, "the agent has hung up", |call| {
        call.state == TestCallState::Ended(CallEndReason::RemoteBye)
    })?;
    Ok(())
}
