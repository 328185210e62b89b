//! A test fixture with a cluster, a customer and three agents. Each participant sends a distinct
//! tone, so that tests can check which parties hear each other.

use std::{net::SocketAddr, sync::Arc};

use anyhow::{Context as _, ensure};
use serde_json::Value;

use crate::{
    condition_polling::wait_for,
    dev_cluster::{DevCluster, DevClusterOptions},
    port_reservation::ReservedPortRange,
    rtp_peer::RtpPeer,
    sip_test_phone::{CallAnswerPolicy, CallEndReason, SipTestPhone, TestCallState, TestPhoneCall},
    test_tones::{self, G711Law},
};

/// Number of samples (half a second) analysed to detect tones.
const LISTEN_SAMPLES: usize = 4_000;
/// Amplitude above which a tone counts as present. Participants send an amplitude of 6000.
const TONE_PRESENT: f64 = 1_500.0;
/// Amplitude below which a tone counts as absent.
const TONE_ABSENT: f64 = 200.0;

/// A call participant with a SIP phone and a distinct tone.
#[derive(Debug)]
pub struct CallParticipant {
    /// The participant's SIP phone.
    pub phone: SipTestPhone,
    /// The participant's RTP endpoint.
    pub rtp: RtpPeer,
    /// Frequency of the tone that the participant sends.
    pub hz: u32,
}

impl CallParticipant {
    /// Creates a test participant whose phone sends a tone of `hz` hertz and handles incoming calls
    /// according to `policy`.
    pub fn new(
        ports: &ReservedPortRange,
        hz: u32,
        policy: CallAnswerPolicy,
    ) -> anyhow::Result<Self> {
        let rtp = RtpPeer::new(ports.socket()?)?;
        let phone = SipTestPhone::new(ports.socket()?, rtp.address, &[G711Law::Mu], policy)?;
        Ok(Self { phone, rtp, hz })
    }

    /// Returns the phone's SIP port.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.phone.address.port()
    }

    /// Starts sending the participant's tone on this call.
    pub fn send_tone(&self, call: &str) -> anyhow::Result<()> {
        let to = self
            .phone
            .get_call(call)
            .and_then(|call| call.media)
            .context("the call has no media address")?;
        self.rtp.play(to, G711Law::Mu, test_tones::sine_second(self.hz, 6_000.0, G711Law::Mu));
        Ok(())
    }

    /// Waits until the participant hears everyone in `audible` and no one in `inaudible`.
    pub fn wait_to_hear(
        &self,
        audible: &[&CallParticipant],
        inaudible: &[&CallParticipant],
    ) -> anyhow::Result<()> {
        let mut last = String::new();
        let heard = wait_for("exactly the expected participants are audible", || {
            let samples = self.rtp.samples(G711Law::Mu, LISTEN_SAMPLES)?;
            let amplitude = |participant: &&CallParticipant| {
                test_tones::amplitude(&samples, f64::from(participant.hz))
            };
            let amplitudes = |participants: &[&CallParticipant]| {
                participants
                    .iter()
                    .map(|participant| (participant.hz, amplitude(participant) as i64))
                    .collect::<Vec<_>>()
            };
            last = format!(
                "expected tones {:?}, unexpected tones {:?}",
                amplitudes(audible),
                amplitudes(inaudible)
            );
            (audible.iter().all(|participant| amplitude(participant) > TONE_PRESENT)
                && inaudible.iter().all(|participant| amplitude(participant) < TONE_ABSENT))
            .then_some(())
        });
        heard.with_context(|| format!("at {} Hz: {last}", self.hz))
    }

    /// Waits until this participant hears music on hold. Any audio counts as music if it contains
    /// none of the test tones sent by the participants in `inaudible`.
    pub fn wait_for_music(&self, inaudible: &[&CallParticipant]) -> anyhow::Result<()> {
        self.rtp.clear();
        wait_for("the participant hears music", || {
            let samples = self.rtp.samples(G711Law::Mu, LISTEN_SAMPLES)?;
            let loud = samples.iter().map(|sample| i64::from(sample.unsigned_abs())).sum::<i64>()
                > 100 * LISTEN_SAMPLES as i64;
            (loud
                && inaudible.iter().all(|participant| {
                    test_tones::amplitude(&samples, f64::from(participant.hz)) < TONE_ABSENT
                }))
            .then_some(())
        })
    }

    /// Waits until a new call on this participant's phone is connected, and returns it. `before` is
    /// the number of calls that the phone had already had, which are skipped.
    pub fn wait_for_new_call(&self, before: usize) -> anyhow::Result<TestPhoneCall> {
        self.phone.wait_any("a call is answered", |call| {
            call.order > before as u64 && call.state == TestCallState::Up
        })
    }

    /// Waits until the remote party has hung up.
    pub fn wait_for_hangup(&self, call: &str) -> anyhow::Result<TestPhoneCall> {
        self.phone.wait(call, "the remote party hangs up", |call| {
            call.state == TestCallState::Ended(CallEndReason::RemoteBye)
        })
    }
}

/// A cluster with one customer and three agents.
#[derive(Debug)]
pub struct CallFixture {
    /// The cluster under test.
    pub cluster: DevCluster,
    /// The TCP and UDP ports reserved for this test.
    pub ports: Arc<ReservedPortRange>,
    /// The calling customer, whose phone rejects incoming calls.
    pub customer: CallParticipant,
    /// The agent who serves the queue `support`, which callers reach by dialling 5000.
    pub anna: CallParticipant,
    /// The agent who serves the queue named `back`. Callers can also reach this agent directly by
    /// dialling 5001.
    pub boris: CallParticipant,
    /// The agent who serves the queue `sales`, which callers reach by dialling 5002.
    pub clara: CallParticipant,
}

impl CallFixture {
    /// Starts the fixture with one gateway and additional configuration.
    pub fn start(extra_config: &str) -> anyhow::Result<Self> {
        Self::start_on(Arc::new(ReservedPortRange::reserve()?), extra_config)
    }

    /// Starts the fixture using a port range that the test has already reserved. Use this when
    /// `extra_config` needs to refer to a port from that range.
    pub fn start_on(ports: Arc<ReservedPortRange>, extra_config: &str) -> anyhow::Result<Self> {
        Self::start_with_gateways(ports, 1, extra_config)
    }

    /// Starts the fixture with the given number of gateways.
    pub fn start_with_gateways(
        ports: Arc<ReservedPortRange>,
        gateways: u16,
        extra_config: &str,
    ) -> anyhow::Result<Self> {
        let options =
            DevClusterOptions { gateways, ..DevClusterOptions::with_config(extra_config) };
        Self::start_with_options(ports, options)
    }

    /// Starts the fixture with these options, whose configuration is added to the fixture's own.
    pub fn start_with_options(
        ports: Arc<ReservedPortRange>,
        options: DevClusterOptions,
    ) -> anyhow::Result<Self> {
        let customer = CallParticipant::new(&ports, 500, CallAnswerPolicy::Reject(603))?;
        let [anna, boris, clara] =
            [700, 900, 1_100].map(|hz| CallParticipant::new(&ports, hz, CallAnswerPolicy::Answer));
        let (anna, boris, clara) = (anna?, boris?, clara?);
        let config =
            documents(&[("anna", &anna), ("boris", &boris), ("clara", &clara)]) + &options.config;
        let cluster = DevCluster::start_on(ports.clone(), DevClusterOptions { config, ..options })?;
        Ok(Self { cluster, ports, customer, anna, boris, clara })
    }

    /// Returns the first gateway's SIP address.
    #[must_use]
    pub fn sip(&self) -> SocketAddr {
        self.cluster.sip(1)
    }

    /// Dials a number as the customer and returns the Call-ID.
    #[must_use]
    pub fn dial(&self, number: &str) -> String {
        self.customer.phone.call(self.sip(), number, "1234")
    }

    /// Connects the customer to the agent `anna`, checks two-way audio and returns the customer's
    /// and the agent's SIP Call-IDs.
    pub fn connect_to_anna(&self) -> anyhow::Result<(String, String)> {
        let before = self.anna.phone.calls().len();
        let call = self.dial("5000");
        let agent_call = self.anna.wait_for_new_call(before)?.id;
        self.check_two_way_audio(&call, &self.anna, &agent_call)?;
        Ok((call, agent_call))
    }

    /// Checks two-way audio between the customer and another participant.
    pub fn check_two_way_audio(
        &self,
        call: &str,
        other: &CallParticipant,
        other_call: &str,
    ) -> anyhow::Result<()> {
        self.customer
            .phone
            .wait(call, "the customer is answered", |call| call.state == TestCallState::Up)?;
        self.customer.send_tone(call)?;
        other.send_tone(other_call)?;
        self.customer.wait_to_hear(&[other], &[])?;
        other.wait_to_hear(&[&self.customer], &[])
    }

    /// Waits until exactly one call is active and returns its ID.
    pub fn call_id(&self) -> anyhow::Result<String> {
        let list = self.cluster.query_until(&["call", "list"], |list| {
            list.as_array().is_some_and(|all| all.len() == 1)
        })?;
        list[0]["call"].as_str().map(ToOwned::to_owned).context("the listed call has no ID")
    }

    /// Runs a `cordctl call` subcommand, which must succeed.
    pub fn call_command(&self, arguments: &[&str]) -> anyhow::Result<Value> {
        self.cluster.query(&[&["call"], arguments].concat())
    }

    /// Polls `cordctl call explain` until the call's transfer events satisfy `predicate`, and
    /// returns those events.
    pub fn transfers(
        &self,
        call: &str,
        predicate: impl Fn(&[Value]) -> bool,
    ) -> anyhow::Result<Vec<Value>> {
        let of = |shown: &Value| -> Vec<Value> {
            let records = shown["records"].as_array().into_iter().flatten();
            records.filter(|record| record["type"] == "transfer").cloned().collect()
        };
        let shown =
            self.cluster.query_until(&["call", "explain", call], |shown| predicate(&of(shown)))?;
        Ok(of(&shown))
    }

    /// Hangs up as the customer and checks that the other participant receives a BYE.
    pub fn hang_up(
        &self,
        call: &str,
        other: &CallParticipant,
        other_call: &str,
    ) -> anyhow::Result<()> {
        self.customer.phone.hang_up(call);
        other.wait_for_hangup(other_call)?;
        let ended = self
            .customer
            .phone
            .wait(call, "BYE is answered", |call| call.response_to("BYE").is_some())?;
        ensure!(ended.response_to("BYE") == Some(200), "{ended:#?}");
        Ok(())
    }
}

fn documents(agents: &[(&str, &CallParticipant)]) -> String {
    let queue = |name: &str| {
        format!(
            "---\nkind: Queue\nname: {name}\nring_seconds: 20\nwrap_up_seconds: 0\nbusy_delay_seconds: 1\n\
             unreachable_delay_seconds: 1\nrona: stay-ready\nrona_delay_seconds: 1\n"
        )
    };
    let mut text = "kind: Number\nname: \"5000\"\nroute: { queue: support }\n---\n\
                    kind: Number\nname: \"5001\"\nroute: { agent: boris, queue: back }\n---\n\
                    kind: Number\nname: \"5002\"\nroute: { queue: sales }\n"
        .to_owned();
    for ((name, participant), queues) in agents.iter().zip(["support", "back", "sales"]) {
        text += &queue(queues);
        text += &format!(
            "---\nkind: Agent\nname: {name}\ncontact: sip:{name}@127.0.0.1:{}\npassword: {name}-secret\nqueues: [{queues}]\nstart: ready\n",
            participant.port()
        );
    }
    text
}
