//! Tests how an agent's phone takes queue calls: by itself, after a whisper, and on an open connection.

use std::sync::Arc;

use anyhow::ensure;
use serde_json::json;
use tests::{
    audio::{
        recording_comparison::Channel,
        test_tones::{self, G711Law},
    },
    condition_polling::{DEFAULT_TIMEOUT, unix_ms, wait_for},
    fixtures::call_fixture::{CallFixture, CallParticipant},
    phones::sip_test_phone::{CallAnswerPolicy, TestCallState},
    port_reservation::ReservedPortRange,
    processes::doc_command_runner::{first_block, read_page, section},
};

use crate::recording::recording_audio::{RECORD_ALL, download};

const ZIP_TONE_HZ: u32 = 480;
const WHISPER_HZ: u32 = 2_100;

/// Returns the tones that a party has heard, in their order.
fn tones(party: &CallParticipant, known: &[u32]) -> Vec<u32> {
    let packets = party.rtp.received();
    let octets = packets.iter().filter(|it| it.payload_type == 0).flat_map(|it| &it.payload);
    let samples: Vec<i16> = octets.map(|octet| G711Law::Mu.decode(*octet)).collect();
    let strongest = |block: &[i16]| {
        let levels =
            known.iter().map(|hz| (test_tones::amplitude(block, f64::from(*hz)) as u32, *hz));
        levels.max().filter(|(level, _)| *level > 1_000).map(|(_, hz)| hz)
    };
    let mut heard: Vec<u32> =
        samples.as_chunks::<800>().0.iter().filter_map(|it| strongest(it)).collect();
    heard.dedup();
    heard
}

/// Waits until the agent hears the customer, and checks what came before.
fn check_heard(
    fixture: &CallFixture,
    agent: &CallParticipant,
    before: &[u32],
) -> anyhow::Result<()> {
    let known = [ZIP_TONE_HZ, WHISPER_HZ, fixture.customer.hz];
    let heard = wait_for("the agent hears the customer", || {
        Some(tones(agent, &known))
            .filter(|it| it.len() >= before.len() && it.last() == known.last())
    })?;
    ensure!(heard == [before, &[fixture.customer.hz]].concat(), "{heard:?}");
    ensure!(tones(&fixture.customer, &[WHISPER_HZ]).is_empty(), "the customer heard the whisper");
    Ok(())
}

/// Applies the manual's example, with these changes.
fn apply_example(fixture: &CallFixture, changes: &[(&str, &str)]) -> anyhow::Result<()> {
    let guide = read_page("guides/telephony/connect-phones.md")?;
    let guide = section(&guide, "Auto-answer, whispers and nailed-up connections")?;
    let mut example = first_block(guide, "yaml")?.to_owned();
    for (from, to) in [("text: Billing", "file: whisper.wav")].iter().chain(changes) {
        ensure!(example.contains(from), "{from}");
        example = example.replace(from, to);
    }

    test_tones::write_wav(&fixture.cluster.dir().join("whisper.wav"), WHISPER_HZ, 600)?;
    let number = "--- { kind: Number, name: '5003', route: { queue: billing } }";
    fixture.cluster.apply(&format!("{example}{number}"))
}

fn log_in(fixture: &CallFixture, agent: &str) -> anyhow::Result<()> {
    fixture.cluster.query(&["agent", "login", agent])?;
    fixture.cluster.query(&["agent", "ready", agent]).map(drop)
}

#[test]
fn phone_answers_by_itself_and_hears_the_zip_tone_and_the_whisper() -> anyhow::Result<()> {
    let fixture = CallFixture::start("")?;
    let dora = CallParticipant::new(&fixture.ports, 1_300, CallAnswerPolicy::Ring)?;
    let contact = format!("contact: sip:dora@127.0.0.1:{}\nauto_answer: true", dora.port());
    apply_example(&fixture, &[("auto_answer: true", &contact)])?;
    log_in(&fixture, "dora")?;

    let call = fixture.dial("5003");
    let answered = dora.wait_for_new_call(0)?.id;
    fixture.check_two_way_audio(&call, &dora, &answered)?;
    check_heard(&fixture, &dora, &[ZIP_TONE_HZ, WHISPER_HZ])?;
    fixture.hang_up(&call, &dora, &answered)
}

#[test]
fn mobile_is_dialled_once_for_calls_on_both_gateways_and_across_a_crash() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let emil = CallParticipant::new(&ports, 1_300, CallAnswerPolicy::Answer)?;
    let config = format!(
        "--- {{ kind: Trunk, name: carrier, addresses: [127.0.0.1], hosts: [{{ host: 127.0.0.1, port: {} }}] }}\n{RECORD_ALL}",
        emil.port()
    );
    let mut fixture = CallFixture::start_with_gateways(ports, 2, &config)?;
    apply_example(&fixture, &[])?;
    log_in(&fixture, "emil")?;

    let mut recorded = Vec::new();
    for (number, gateway) in [1, 1, 2, 1].into_iter().enumerate() {
        if number == 3 {
            fixture.cluster.kill("g2")?;
            let survivor = fixture.cluster.sip(1);
            emil.phone.wait_any("the idle connection fails over", |it| it.target == survivor)?;
        }
        let CallFixture { customer, cluster, .. } = &fixture;
        emil.rtp.clear();
        customer.rtp.clear();
        let call = customer.phone.call(cluster.sip(gateway), "5003", "1234");
        let line = emil.phone.wait_any("the line is up", |it| {
            it.state == TestCallState::Up && it.target == cluster.sip(gateway)
        })?;
        emil.send_tone(&line.id)?;
        if number == 0 {
            wait_for("the prompt asks for a key", || emil.rtp.received().pop())?;
            emil.rtp.send_dtmf(1);
            wait_for("the whisper plays", || tones(&emil, &[WHISPER_HZ]).pop())?;
        }
        fixture.check_two_way_audio(&call, &emil, &line.id)?;
        if number > 0 {
            check_heard(&fixture, &emil, &[ZIP_TONE_HZ, WHISPER_HZ])?;
        }

        let from_ms = unix_ms();
        customer.rtp.clear();
        customer.wait_to_hear(&[&emil], &[])?;
        let (period, id) = (from_ms..unix_ms() - 100, fixture.call_id()?);
        customer.phone.hang_up(&call);
        cluster.query_until(&["call", "list"], |calls| *calls == json!([]))?;
        recorded.push((download(cluster, &id, DEFAULT_TIMEOUT, |_| true)?, period));
    }

    for (recording, period) in recorded {
        ensure!(recording.has_frequency(Channel::Agent, emil.hz, period), "{}", recording.details);
    }
    let [line] = &emil.phone.calls()[..] else { anyhow::bail!("the mobile was dialled again") };
    fixture.cluster.query(&["agent", "logout", "emil"])?;
    emil.wait_for_hangup(&line.id).map(drop)
}
