//! Tests SIP over TLS (with SRTP) and over TCP, using the baresip softphone. The TCP test covers a
//! phone that is connected to one gateway while another gateway handles its call.

use std::{fs, net::SocketAddr, sync::Arc};

use anyhow::{Context as _, ensure};
use tests::{
    audio::{
        rtp_peer::RtpPeer,
        test_tones::{self, G711Law},
    },
    condition_polling::wait_for,
    phones::{
        sip_test_phone::{
            CallAnswerPolicy, CallEndReason, SipTestPhone, TestCallState, TestPhoneCall,
        },
        softphone::{Softphone, SoftphoneTransport, TONE_HZ},
    },
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

const CONFIG: &str = "kind: Number\nname: \"5000\"\nroute: { queue: support }\n---\nkind: Queue\nname: support\n\
                         wrap_up_seconds: 0\n---\n\
                         kind: Agent\nname: erik\npassword: erik-secret\nqueues: [{ name: support }]\n";

struct SoftphoneCallFixture {
    caller: SipTestPhone,
    rtp: RtpPeer,
    phone: Softphone,
    call_count: usize,
}

impl SoftphoneCallFixture {
    /// Waits until the softphone has registered, makes its agent ready and creates a caller.
    fn start(
        ports: &ReservedPortRange,
        cluster: &DevCluster,
        mut phone: Softphone,
    ) -> anyhow::Result<Self> {
        phone.make_agent_ready("erik", cluster)?;
        let rtp = RtpPeer::new(ports.socket()?)?;
        let caller = SipTestPhone::new(
            ports.socket()?,
            rtp.address,
            &[G711Law::Mu],
            CallAnswerPolicy::Reject(603),
        )?;
        Ok(Self { caller, rtp, phone, call_count: 0 })
    }

    /// Connects a call through this gateway and checks two-way audio.
    fn connect_call(&mut self, gateway: SocketAddr) -> anyhow::Result<TestPhoneCall> {
        self.call_count += 1;
        let call = self.caller.call(gateway, "5000", "1234");
        let nth = |phone: &mut Softphone, event: &str, count: usize| {
            let seen = wait_for(&format!("the event {event} has occurred {count} times"), || {
                (phone.event_count(event) >= count).then_some(())
            });
            seen.with_context(|| phone.output())
        };
        nth(&mut self.phone, "CALL_INCOMING", self.call_count)?;
        self.phone.send_command("accept")?;
        nth(&mut self.phone, "CALL_ESTABLISHED", self.call_count)?;
        let up = self
            .caller
            .wait(&call, "the caller is answered", |call| call.state == TestCallState::Up)?;
        self.rtp.play(
            up.media.context("the call has no RTP address")?,
            G711Law::Mu,
            test_tones::sine_second(700, 8_000.0, G711Law::Mu),
        );
        self.rtp.clear();
        wait_for("the caller hears the softphone's tone", || {
            let samples = self.rtp.samples(G711Law::Mu, 4_000)?;
            (test_tones::amplitude(&samples, f64::from(TONE_HZ)) > 1_000.0).then_some(())
        })
        .with_context(|| self.phone.output())?;
        wait_for("the softphone hears the caller", || {
            let samples = self.phone.received_audio();
            let last = samples.get(samples.len().checked_sub(4_000)?..)?;
            (test_tones::amplitude(last, 700.0) > 3_000.0).then_some(())
        })
        .with_context(|| self.phone.output())?;
        Ok(up)
    }

    fn wait_for_end(&self, call: &TestPhoneCall, end: CallEndReason) -> anyhow::Result<()> {
        self.caller
            .wait(&call.id, "the call ends", |call| call.state == TestCallState::Ended(end))
            .map(drop)
    }
}

/// Ends one call from the softphone and another from the caller, and checks that both complete.
fn check_hangup_from_both_sides(
    fixture: &mut SoftphoneCallFixture,
    cluster: &DevCluster,
    gateway: SocketAddr,
) -> anyhow::Result<()> {
    let call = fixture.connect_call(gateway)?;
    fixture.phone.send_command("hangup")?;
    fixture.wait_for_end(&call, CallEndReason::RemoteBye)?;
    cluster.wait_for_agent("erik", "ready")?;
    let call = fixture.connect_call(gateway)?;
    fixture.caller.hang_up(&call.id);
    fixture.wait_for_end(&call, CallEndReason::LocalBye)?;
    let closed = wait_for("the softphone reports that the call has ended", || {
        (fixture.phone.event_count("CALL_CLOSED") >= 2).then_some(())
    });
    closed.with_context(|| fixture.phone.output())?;
    let list = cluster.query_until(&["call", "list", "--ended"], |list| {
        list.as_array().is_some_and(|list| list.len() == 2)
    })?;
    let completed =
        |call: &serde_json::Value| call["outcome"] == "completed" && call["agent"] == "erik";
    ensure!(list.as_array().is_some_and(|list| list.iter().all(completed)), "{list}");
    Ok(())
}

#[test]
fn tcp_phone_answers_call_held_by_other_gateway() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let cluster = DevCluster::start_on(
        ports.clone(),
        DevClusterOptions { gateways: 2, ..DevClusterOptions::one_node(CONFIG) },
    )?;
    let phone = Softphone::start_with_transport(
        &SoftphoneTransport::Tcp,
        &ports,
        cluster.sip(1),
        "erik",
        "erik-secret",
    )?;
    let mut fixture = SoftphoneCallFixture::start(&ports, &cluster, phone)?;
    check_hangup_from_both_sides(&mut fixture, &cluster, cluster.sip(2))?;
    let calls = cluster.query(&["call", "list", "--ended"])?;
    ensure!(
        calls.as_array().is_some_and(|all| all.iter().all(|call| call["gateway"] == "g2")),
        "{calls}"
    );
    Ok(())
}

#[test]
fn tls_phone_uses_srtp_whichever_gateway_has_the_call() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let mut cluster = DevCluster::start_on(ports.clone(), DevClusterOptions::one_node(CONFIG))?;
    let generated = rcgen::generate_simple_self_signed(vec!["127.0.0.1".to_owned()])?;
    let (certificate, key) = (cluster.dir().join("tls.pem"), cluster.dir().join("tls.key"));
    fs::write(&certificate, generated.cert.pem())?;
    fs::write(&key, generated.signing_key.serialize_pem())?;
    let tls = SocketAddr::from(([127, 0, 0, 1], ports.next_port()?));
    let (certificate_path, key_path) =
        (certificate.display().to_string(), key.display().to_string());
    let flags = [
        "--tls-listen",
        &tls.to_string(),
        "--tls-certificate",
        &certificate_path,
        "--tls-key",
        &key_path,
    ];
    let gateway = cluster.start_gateway("g9", &flags.map(ToOwned::to_owned))?;

    let phone = Softphone::start_with_transport(
        &SoftphoneTransport::Tls(certificate),
        &ports,
        tls,
        "erik",
        "erik-secret",
    )?;
    let mut fixture = SoftphoneCallFixture::start(&ports, &cluster, phone)?;
    check_hangup_from_both_sides(&mut fixture, &cluster, gateway.sip)?;

    // The phone is not connected to the gateway that has this call.
    cluster.wait_for_agent("erik", "ready")?;
    fixture.connect_call(cluster.sip(1))?;
    fixture.phone.send_command("hold")?;
    wait_for("the hold is accepted", || {
        fixture.phone.output().contains("a=recvonly").then_some(())
    })
    .with_context(|| fixture.phone.output())?;

    let output = fixture.phone.output();
    ensure!(output.contains("RTP/SAVP") && !output.contains("RTP/AVP"), "{output}");
    Ok(())
}
