//! Tests which codec the browser phone uses, and that calls work across a change of codec. The
//! browser's steps are in `tests/browser/codecs.mjs`.

use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use tests::{
    audio::{
        recording_comparison::Channel,
        rtp_peer::RtpPeer,
        test_tones::{self, G711Law},
    },
    condition_polling::{DEFAULT_TIMEOUT, unix_ms, wait_for},
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::{kill_gateway_of_call, run_browser_script};
use crate::recording::recording_audio::{RECORD_ALL, download};

const ANNA_HZ: u32 = 700;
const TELEPHONE_EVENT: u8 = 101;

/// A SIP phone that has only one variant of G.711.
struct Party {
    phone: SipTestPhone,
    rtp: RtpPeer,
    law: G711Law,
    hz: u32,
}

impl Party {
    fn new(ports: &ReservedPortRange, law: G711Law, hz: u32) -> anyhow::Result<Self> {
        let rtp = RtpPeer::new(ports.socket()?)?;
        let policy = CallAnswerPolicy::Answer;
        let phone = SipTestPhone::new(ports.socket()?, rtp.address, &[law], policy)?;
        Ok(Self { phone, rtp, law, hz })
    }

    /// Sends this party's tone on its current call, and waits until it hears Anna's.
    fn talk_to_anna(&self) -> anyhow::Result<()> {
        let call = wait_for("the party is in a call", || {
            self.phone.calls().into_iter().find(|call| call.state == TestCallState::Up)
        })?;
        let media = call.media.context("the call has no RTP address")?;
        self.rtp.play(media, self.law, test_tones::sine_second(self.hz, 8_000.0, self.law));

        self.rtp.clear();
        wait_for("the party hears Anna", || {
            let samples = self.rtp.samples(self.law, 4_000)?;
            (test_tones::amplitude(&samples, ANNA_HZ.into()) > 1_000.0).then_some(())
        })
    }
}

fn wait_for_transcoded_legs(cluster: &mut DevCluster, id: &str, legs: f64) -> anyhow::Result<()> {
    wait_for(&format!("{id} transcodes {legs} legs"), || {
        let count = cluster.metric(id, "cordboard_gateway_media_transcoded_legs").ok()?;
        ((count - legs).abs() < 0.5).then_some(())
    })
}

/// Runs a scenario of the script with an A-law customer, who is waiting for Anna, and her colleagues
/// Boris (mu-law) and Clara (A-law). The call's recording must have Anna's voice throughout.
fn run_scenario(scenario: &str, gateway_flags: &[&str]) -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let customer = Party::new(&ports, G711Law::A, 400)?;
    let boris = Party::new(&ports, G711Law::Mu, 1_000)?;
    let clara = Party::new(&ports, G711Law::A, 1_300)?;
    let config = format!(
        "--- {{ kind: Queue, name: support, wrap_up_seconds: 0 }}\n\
         --- {{ kind: Number, name: '5000', route: {{ queue: support }} }}\n\
         --- {{ kind: Agent, name: anna, password: anna-secret, queues: [support] }}\n\
         --- {{ kind: Agent, name: boris, contact: 'sip:boris@{}' }}\n\
         --- {{ kind: Agent, name: clara, extension: '12', contact: 'sip:clara@{}' }}\n{RECORD_ALL}",
        boris.phone.address, clara.phone.address
    );
    let gateway_flags = gateway_flags.iter().map(ToString::to_string).collect();
    let options =
        DevClusterOptions { gateways: 2, gateway_flags, ..DevClusterOptions::one_node(&config) };
    let mut cluster = DevCluster::start_on(ports, options)?;
    for colleague in ["boris", "clara"] {
        cluster.cordctl(&["agent", "login", colleague])?;
        cluster.query(&["agent", "ready", colleague])?;
    }
    let dialog = customer.phone.call(cluster.sip(1), "5000", "+4930123");
    let calls = cluster.query_until(&["call", "list"], |calls| calls[0]["state"] == "waiting")?;
    let id = calls[0]["call"].as_str().with_context(|| format!("the call has no ID: {calls}"))?;

    let mut heard_at_ms = Vec::new();
    run_browser_script(&mut cluster, "codecs", scenario, |cluster, request| match request {
        "the customer talks" => {
            customer.talk_to_anna()?;
            heard_at_ms.push(unix_ms());
            Ok(())
        }
        "Boris talks" => boris.talk_to_anna(),
        "Clara talks" => clara.talk_to_anna(),
        "nothing is transcoded" => wait_for_transcoded_legs(cluster, "g1", 0.0),
        "one leg is transcoded" => wait_for_transcoded_legs(cluster, "g1", 1.0),
        "the customer receives a 5" => wait_for(request, || {
            let mut packets = customer.rtp.received().into_iter();
            packets.find(|it| it.payload_type == TELEPHONE_EVENT && it.payload[0] == 5).map(drop)
        }),
        "Anna consults Boris" => {
            cluster.query(&["call", "consult", id, "anna", "agent:boris"]).map(drop)
        }
        "the gateway dies" => {
            kill_gateway_of_call(cluster)?;
            customer.phone.wait_reinvited(1)
        }
        "the customer hangs up" => {
            customer.phone.hang_up(&dialog);
            Ok(())
        }
        other => bail!("unknown request from the browser script: {other}"),
    })?;

    let recording = download(&cluster, id, DEFAULT_TIMEOUT, |_| true)?;
    for at_ms in heard_at_ms {
        let has_anna = recording.has_frequency(Channel::Agent, ANNA_HZ, at_ms - 400..at_ms);
        ensure!(has_anna, "Anna is missing at {at_ms}: {}", recording.details);
    }
    Ok(())
}

#[test]
fn browser_follows_the_g711_variant_of_the_other_party() -> anyhow::Result<()> {
    run_scenario("good network", &[])
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn browser_changes_to_opus_when_it_loses_packets() -> anyhow::Result<()> {
    run_scenario("packet loss", &[])
}

#[test]
#[ignore = "talks for over a minute; `make nightly` runs it"]
fn browser_returns_to_g711_when_its_network_recovers() -> anyhow::Result<()> {
    run_scenario("recovery", &[])
}

#[test]
#[ignore = "slow; `make test` covers the flag's effect in `sip`"]
fn administrator_forces_opus() -> anyhow::Result<()> {
    run_scenario("forced", &["--webrtc-opus=always"])
}
