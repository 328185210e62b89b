//! Transcribes a recorded call and a voicemail with a stand-in engine that hears tones as sentences.

use std::{sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::{hold_for, wait_for},
    fixtures::call_fixture::CallFixture,
    phones::{sip_test_phone::TestCallState, test_caller::TestCaller},
    port_reservation::ReservedPortRange,
    processes::{cli_runner::combined_output, dev_cluster::DevClusterOptions},
    servers::{
        stt_server::{SttReply, SttRequest, SttServer},
        third_party_servers::SmtpTestServer,
    },
};

/// The caller ID of a `TestCaller`.
const NUMBER: &str = "+493012345";
const BEEP_HZ: f64 = 1_000.0;
const VOICEMAIL_HZ: u32 = 1_900;
/// The tones of the customer, of the agent `anna` and of the voicemail, with their sentences.
const SENTENCES: [(u32, &str); 3] = [
    (500, "I cancelled my card 4111 1111 1111 1111 yesterday."),
    (700, "I will send a refund."),
    (VOICEMAIL_HZ, "Please call me about the invoice."),
];

const CONFIG: &str = "\
--- { kind: Number, name: '5010', recording: always, route: { queue: support } }
--- { kind: Queue, name: mailbox, mail_to: [first@example.com, second@example.com] }
--- { kind: Flow, name: mailbox, steps: [{ voicemail: { queue: mailbox } }] }
--- { kind: Number, name: '5011', route: { flow: mailbox } }
--- { kind: Category, name: churn, phrases: [cancel], speaker: customer }
--- { kind: Tenant, name: acme }
";

fn sentence(request: &SttRequest) -> &'static str {
    let is_heard = |hz: u32| {
        request
            .samples
            .as_chunks::<800>()
            .0
            .iter()
            .any(|it| test_tones::amplitude(it, hz.into()) > 1_500.0)
    };
    SENTENCES.iter().find(|(hz, _)| is_heard(*hz)).map_or("", |(_, text)| text)
}

fn is_one(found: &Value) -> bool {
    found.as_array().is_some_and(|all| all.len() == 1)
}

#[test]
fn call_and_voicemail_are_searchable_until_they_are_erased() -> anyhow::Result<()> {
    let (engine, smtp) = (SttServer::start()?, SmtpTestServer::start()?);
    let options = DevClusterOptions {
        dev_flags: vec![format!("--stt-url={}", engine.url())],
        node_flags: smtp.node_flags(),
        ..DevClusterOptions::one_node(CONFIG)
    };
    let it = CallFixture::start_with_options(Arc::new(ReservedPortRange::reserve()?), options)?;
    let cluster = &it.cluster;

    // The engine is down when the call ends.
    engine.reply(SttReply::Status(500));
    let call = it.customer.phone.call(it.sip(), "5010", NUMBER);
    let anna_call = it.anna.wait_for_new_call(0)?.id;
    it.check_two_way_audio(&call, &it.anna, &anna_call)?;
    let is_up =
        || it.anna.phone.get_call(&anna_call).is_some_and(|it| it.state == TestCallState::Up);
    hold_for("the call stays connected", Duration::from_secs(1), is_up)?;
    it.hang_up(&call, &it.anna, &anna_call)?;
    wait_for("the engine is asked", || engine.requests().pop())?;
    engine.reply_with(|request| SttReply::text(sentence(request)));

    let search = |tenant, word| ["--tenant", tenant, "transcript", "search", word];
    let found = cluster.query_until(&search("main", "cancel"), is_one)?;
    let id = found[0]["recording_id"].as_str().context("the hit has no recording")?;
    let transcript = cluster.query(&["--tenant", "main", "transcript", "get", id])?;
    let call_id = transcript["call_id"].as_str().context("the transcript has no call")?;
    ensure!(cluster.query(&["--tenant", "main", "transcript", "get", call_id])? == transcript);
    let said = |speaker: &str, text: &str| {
        let mut segments = transcript["segments"].as_array().into_iter().flatten();
        segments.any(|segment| segment["speaker"] == speaker && segment["text"] == text)
    };
    ensure!(said("customer", "I cancelled my card [redacted] yesterday."), "{transcript}");
    ensure!(said("agent", SENTENCES[1].1), "{transcript}");
    ensure!(transcript["categories"] == json!(["churn"]), "{transcript}");
    ensure!(transcript["metrics"]["agent_talk_ms"].as_u64() > Some(500), "{transcript}");

    let caller = TestCaller::open(&it.ports)?;
    let (call, media) = caller.call(it.sip(), "5011")?;
    caller.wait_for_tone("the voicemail beep", BEEP_HZ)?;
    caller.rtp.play(
        media,
        G711Law::Mu,
        test_tones::sine_second(VOICEMAIL_HZ, 8_000.0, G711Law::Mu),
    );
    let is_up = || caller.phone.get_call(&call).is_some_and(|it| it.state == TestCallState::Up);
    hold_for("the call stays connected", Duration::from_secs(3), is_up)?;
    caller.phone.hang_up(&call);
    let found = cluster.query_until(&search("main", "invoice"), is_one)?;
    ensure!(found[0]["source"] == "voicemail", "{found}");
    let emails =
        wait_for("both e-mails arrive", || Some(smtp.received()).filter(|it| it.len() == 2))?;
    for email in emails {
        ensure!(email["text"].as_str().is_some_and(|it| it.contains(SENTENCES[2].1)), "{email}");
    }
    let requests = engine.requests().iter().filter(|it| sentence(it) == SENTENCES[2].1).count();
    ensure!(requests == 2, "expected one request for the database and one for both e-mails");

    for word in ["cancel", "invoice"] {
        ensure!(cluster.query(&search("acme", word))? == json!([]));
    }
    let erased = cluster.cordctl(&["--tenant", "main", "forget", NUMBER, "--yes"])?;
    ensure!(erased.status.success(), "{}", combined_output(&erased));
    for word in ["cancel", "refund", "invoice"] {
        ensure!(cluster.query(&search("main", word))? == json!([]), "{word} is still found");
    }
    Ok(())
}
