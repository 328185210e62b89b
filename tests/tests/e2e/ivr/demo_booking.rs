//! Tests the demo's booking line, which runs the template "Book an appointment".

use std::{collections::BTreeSet, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    audio::test_tones,
    condition_polling::{DEFAULT_TIMEOUT, wait_for_command_with_timeout},
    fixtures::speech_fixture::wait_for_prompts,
    phones::test_caller::TestCaller,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::speech_accuracy::Whisper;

const NUMBER: &str = "5005";
/// The prompts at which a caller without speech recognition presses keys, with the frequency of the
/// tone that replaces each, and the keys. The caller hangs up at the last one.
const KEYPAD_DIALOGUE: [(&str, u32, &str); 6] = [
    ("book-appointment-ask-name", 700, "##"),
    ("book-appointment-ask-day", 900, "20990302#"),
    ("say-yes-or-no", 3_100, "1"),
    ("book-appointment-ask-time", 1_300, "1430#"),
    ("say-yes-or-no", 3_100, "1"),
    ("book-appointment-booked", 1_500, ""),
];
/// The other prompts that the caller hears, which short tones replace to save time. They last
/// longer than the half second in which a key does not yet count as a confirmation.
const SHORTENED_PROMPTS: [&str; 3] = ["book-appointment-welcome", "not-understood", "did-you-mean"];

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn caller_books_with_keys_without_an_engine() -> anyhow::Result<()> {
    let options = DevClusterOptions { demo: true, ..DevClusterOptions::one_node("") };
    let mut cluster = DevCluster::start(options)?;
    let mut documents = BTreeSet::new();
    let questions = KEYPAD_DIALOGUE.map(|(name, hz, _)| (name, hz, 20_000));
    for (name, hz, ms) in
        questions.into_iter().chain(SHORTENED_PROMPTS.map(|name| (name, 500, 800)))
    {
        test_tones::write_wav(&cluster.dir().join(format!("{name}.wav")), hz, ms)?;
        documents.insert(format!("--- {{ kind: Prompt, name: {name}, file: {name}.wav }}\n"));
    }
    cluster.apply(&documents.into_iter().collect::<String>())?;
    wait_for_prompts(&mut cluster, "g1")?;

    let caller = TestCaller::open(&cluster.ports)?;
    let (call, _) = caller.call(cluster.sip(1), NUMBER)?;
    for (prompt, hz, keys) in KEYPAD_DIALOGUE {
        caller.wait_for_tone(prompt, hz.into())?;
        caller.send_dtmf(&call, keys)?;
    }
    caller.phone.hang_up(&call);

    let booking = wait_for_booking(&cluster, DEFAULT_TIMEOUT)?;
    ensure!(booking["day"] == "2099-03-02" && booking["time"] == "14:30", "{booking}");
    Ok(())
}

#[test]
#[ignore = "downloads the local speech engine, and the simulated caller speaks for a minute"]
fn simulated_caller_books_by_voice() -> anyhow::Result<()> {
    let (_whisper, address) = Whisper::start()?;
    let url = format!("http://{address}");
    let cluster = DevCluster::start(DevClusterOptions {
        demo: true,
        environment: vec![("CORDBOARD_TTS_URL", url.clone())],
        dev_flags: vec!["--stt-url".to_owned(), url],
        ..DevClusterOptions::one_node("")
    })?;
    let booking = wait_for_booking(&cluster, Duration::from_secs(420))?;
    ensure!(["name", "day", "time"].iter().all(|name| booking[name].is_string()), "{booking}");
    Ok(())
}

/// Returns the variables of the first call in the history that has booked an appointment.
fn wait_for_booking(cluster: &DevCluster, timeout: Duration) -> anyhow::Result<Value> {
    let mut seen = Vec::new();
    let booking = wait_for_command_with_timeout("the history has a booking", timeout, || {
        let contacts = cluster.query(&["contact", "list", "--number", NUMBER]).ok()?;
        let ids = contacts.as_array()?.iter().filter_map(|contact| contact["call_id"].as_str());
        let details = ids.filter_map(|id| cluster.query(&["contact", "get", id]).ok());
        seen = details.map(|contact| contact["variables"].clone()).collect();
        seen.iter().find(|variables| variables["status"] == "booked").cloned()
    });
    booking.with_context(|| format!("the calls have these variables: {seen:?}"))
}
