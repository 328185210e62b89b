//! Tests slots, corrections and commands with a real call and a scripted speech-to-text engine.
//! The prompts and the music are tones, so the caller hears where the call is.

use anyhow::{Context as _, ensure};
use tests::{
    audio::test_tones::G711Law,
    fixtures::speech_fixture::{TonePrompt, start_cluster, synthesise},
    phones::test_caller::TestCaller,
    servers::{
        mock_crm::MockCrm,
        stt_server::{SttReply, SttServer},
    },
};

const TIME_HZ: u32 = 700;
const READ_BACK_HZ: u32 = 2_700;
const YES_OR_NO_HZ: u32 = 1_100;
const NAME_HZ: u32 = 1_500;
const MORE_HZ: u32 = 1_900;
const SUPPORT_HZ: u32 = 2_300;

const DOCUMENTS: &str = r#"
{ kind: Centre, name: main, egress_allow: [127.0.0.1] }
--- { kind: Queue, name: support, music: support-music }
--- { kind: Number, name: "5100", route: { flow: book } }
---
kind: Flow
name: book
agent-request: { queue: support }
steps:
  - { ask: what-time, keep: time, type: time }
  - { ask: your-name, keep: name, type: text }
  - { http-lookup: "http://CRM/book?time={time}&name={name}", keep: { tier: tier } }
  - { when: { kept: { time: "16:00" } }, ask: how-many, keep: count, digits: 1, speech: true }
  - hang-up
"#;

#[test]
fn corrected_slot_survives_a_failover_and_reaches_the_lookup() -> anyhow::Result<()> {
    let (engine, crm) = (SttServer::start()?, MockCrm::start()?);
    let prompts = [
        ("what-time", TIME_HZ, 30_000),
        ("did-you-mean", READ_BACK_HZ, 600),
        ("say-yes-or-no", YES_OR_NO_HZ, 30_000),
        ("your-name", NAME_HZ, 30_000),
        ("how-many", MORE_HZ, 30_000),
        ("support-music", SUPPORT_HZ, 1_000),
    ];
    let prompts = prompts.map(|(name, hz, ms)| TonePrompt { name: name.to_owned(), hz, ms });
    let documents = DOCUMENTS.replace("CRM", &crm.address.to_string());
    let mut cluster = start_cluster(&engine, Vec::new(), 2, &prompts, &documents)?;

    let (caller, speech) = (TestCaller::open(&cluster.ports)?, synthesise("Hello")?);
    let hears = |description, hz: u32| caller.wait_for_tone(description, hz.into());
    let says = |text| {
        engine.reply(SttReply::text(text));
        caller.rtp.say(&speech);
    };
    let (call, _) = caller.call(cluster.sip(1), "5100")?;
    hears("the question for the time", TIME_HZ)?;
    says("At three, please.");
    hears("the request for yes or no", YES_OR_NO_HZ)?;
    says("No, four o'clock.");
    caller.wait_for_tone_end("the request for yes or no", YES_OR_NO_HZ.into())?;
    hears("the request to confirm the correction", YES_OR_NO_HZ)?;

    [cluster.leader(1)?, "g1".to_owned()].iter().try_for_each(|id| cluster.kill(id))?;
    let moved = caller.phone.wait(&call, "the failover", |it| it.target == cluster.sip(2))?;
    let media = moved.media.context("the call has no RTP address after the failover")?;
    caller.rtp.play(media, G711Law::Mu, vec![0xFF; 8_000]);
    hears("the request from the other gateway", YES_OR_NO_HZ)?;
    says("Yes.");

    hears("the question for the name", NAME_HZ)?;
    says("My name is Al.");
    hears("the request to confirm the name", YES_OR_NO_HZ)?;
    caller.send_dtmf(&call, "1")?;
    hears("the question that depends on the time", MORE_HZ)?;
    let requests = crm.requests();
    ensure!(requests.iter().any(|it| it.contains("/book?time=16%3A00&name=Al ")), "{requests:?}");

    says("I want to talk to a person.");
    hears("the support queue", SUPPORT_HZ)
}
