//! Tests the embedded phone in a CRM on another site, with third-party cookies blocked.

use std::{fs, sync::Arc, time::Duration};

use anyhow::{Context as _, bail, ensure};
use tests::{
    audio::{
        rtp_peer::RtpPeer,
        test_tones::{self, G711Law},
    },
    condition_polling::wait_for,
    http_client,
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::run_browser_script;

const CONFIG: &str = "
kind: Centre
name: main
dispositions: [Solved]
embed_origins: ['http://localhost:CRM_PORT']
sso: { issuer: 'http://localhost:SSO_PORT', client: cordboard, secret: desk, title: Acme }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: CARRIER_PORT }] }
--- { kind: Queue, name: support, title: Support, ring_seconds: 120, wrap_up_seconds: 0 }
--- { kind: Queue, name: billing, title: Billing }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Agent, name: anna, title: Anna Lindqvist, password: anna-secret, role: admin, queues: [support], calls_out: ['+44'], ring_all_contacts: true }
--- { kind: Agent, name: boris, title: Boris Ivanov, queues: [billing] }
--- { kind: Agent, name: otto, password: otto-secret, role: operator }
--- { kind: Tenant, name: acme }
--- { kind: Centre, name: acme, tenant: acme, embed_origins: ['http://acme.localhost:CRM_PORT'] }
";

const LAW: G711Law = G711Law::Mu;
const ANNA_HZ: f64 = 700.0;
const CUSTOMER_HZ: u32 = 400;
/// A tenth of a second, which is added to each measured gap in the audio.
const TONE_SAMPLES: usize = 800;

#[test]
fn crm_controls_the_phone_and_only_one_tab_rings() -> anyhow::Result<()> {
    run_with_crm("embed", "")
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn crm_logs_the_phone_out_and_names_the_expected_user() -> anyhow::Result<()> {
    run_with_crm("embed-log-out", "")
}

#[test]
#[ignore = "slow; `make test` has the main path, and `make nightly` runs this test"]
fn phone_logs_in_with_sso_and_hands_over_between_tabs() -> anyhow::Result<()> {
    run_with_crm("embed", "full")
}

#[test]
#[ignore = "slow; `make test` has three page loads, and `make nightly` runs this test"]
fn audio_returns_within_two_seconds_of_twenty_page_loads_in_chromium() -> anyhow::Result<()> {
    run_with_crm("embed-page-loads", "chromium")
}

#[test]
#[ignore = "needs Firefox; `make nightly` installs it and runs this test"]
fn audio_returns_within_two_seconds_of_twenty_page_loads_in_firefox() -> anyhow::Result<()> {
    run_with_crm("embed-page-loads", "firefox")
}

#[test]
fn demo_serves_the_example_crm_and_lets_it_embed_the_phone() -> anyhow::Result<()> {
    let options = DevClusterOptions { demo: true, ..DevClusterOptions::one_node("") };
    let mut cluster = DevCluster::start(options)?;
    let desk = cluster.desk()?;
    let get = |path: &str| http_client::get(desk, path, Duration::from_secs(10));

    let (_, page) = get("/crm")?;
    ensure!(page.contains(&format!("from 'http://{desk}/embed/cordboard-phone.js'")), "{page}");
    let (_, types) = get("/embed/cordboard-phone.d.ts")?;
    ensure!(types.contains("export class CordboardPhone"), "{types}");
    let policy = format!("frame-ancestors http://localhost:{};", desk.port());
    wait_for("the example may frame the phone", || {
        get("/embed").ok().filter(|(head, _)| head.contains(&policy)).map(drop)
    })
}

/// Runs a browser script, which serves the CRM and the SSO provider, and plays the customers for it.
#[allow(clippy::print_stdout, reason = "the measured times are the result of the nightly tests")]
fn run_with_crm(script: &str, variant: &str) -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let (crm_port, sso_port) = (ports.next_port()?, ports.next_port()?);
    let rtp = RtpPeer::new(ports.socket()?)?;
    let carrier =
        SipTestPhone::new(ports.socket()?, rtp.address, &[LAW], CallAnswerPolicy::Answer)?;
    let config = CONFIG
        .replace("CRM_PORT", &crm_port.to_string())
        .replace("SSO_PORT", &sso_port.to_string())
        .replace("CARRIER_PORT", &carrier.address.port().to_string());
    let mut cluster = DevCluster::start_on(ports, DevClusterOptions::one_node(&config))?;

    let secret = cluster.dir().join("client.secret");
    fs::write(&secret, "hush")?;
    let set =
        cluster.cordctl(&["secret", "set", "desk", "--from-file", &secret.to_string_lossy()])?;
    ensure!(set.status.success(), "{}", String::from_utf8_lossy(&set.stderr));

    let mut call = String::new();
    let argument = format!("{crm_port} {sso_port} {variant}");
    run_browser_script(&mut cluster, script, &argument, |cluster, request| {
        match request.split_once(": ").unwrap_or((request, "")) {
            ("a customer calls", _) => {
                call = carrier.call(cluster.sip(1), "5000", "+4930123");
                let up = carrier
                    .wait(&call, "the call is queued", |it| it.state == TestCallState::Up)?;
                let media = up.media.context("the call has no RTP address")?;
                rtp.play(media, LAW, test_tones::sine_second(CUSTOMER_HZ, 8_000.0, LAW));
            }
            ("the customer hears anna", _) => {
                rtp.clear();
                wait_for(request, || {
                    let samples = rtp.samples(LAW, TONE_SAMPLES)?;
                    (test_tones::amplitude(&samples, ANNA_HZ) > 1_000.0).then_some(())
                })?;
            }
            ("the customer hangs up", _) => carrier.hang_up(&call),
            ("report", text) => println!("{text}"),
            _ => bail!("unknown request from the browser script: {request}"),
        }
        Ok(())
    })
}
