//! Kills processes and restores the database during a call with a live transcript.

use std::{sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use serde_json::Value;
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::{wait_for, wait_with_timeout},
    fixtures::{
        call_fixture::CallFixture,
        conversation_fixture::{ConversationClient, ConversationFixture},
    },
    port_reservation::ReservedPortRange,
    processes::dev_cluster::DevClusterOptions,
    servers::stt_server::{SttReply, SttServer},
};

use super::{CONFIG, SETTINGS, call_of};

const FAULTS: usize = 50;
/// The customer says these in turn, one every three seconds, each as a tone of its own.
const SENTENCES: [(u32, &str); 7] = [
    (400, "My lamp is broken."),
    (600, "It came on Monday."),
    (800, "The box was wet."),
    (1_000, "I have a picture."),
    (1_200, "Can you replace it?"),
    (1_400, "I am at home tomorrow."),
    (1_600, "Please ring the bell."),
];
/// A killed worker's job moves when its lease has expired.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);

#[test]
#[ignore = "takes over three minutes"]
fn fifty_kills_and_rewinds_neither_lose_nor_double_a_turn() -> anyhow::Result<()> {
    let (engine, database) = (start_engine()?, TestDatabase::sqlite());
    let options = DevClusterOptions {
        dev_flags: vec![
            format!("--stt-url={}", engine.url()),
            format!("--database={}", database.url()),
        ],
        ..DevClusterOptions::with_config(CONFIG)
    };
    let mut it = CallFixture::start_with_options(Arc::new(ReservedPortRange::reserve()?), options)?;
    it.cluster.apply(SETTINGS)?;
    let api = ConversationFixture::connect(&*it.cluster)?.api;

    let dialled = it.customer.phone.call(it.sip(), "5010", "+493012345");
    let call = call_of(&it, "anna")?;
    let to = wait_for("the call has media", || it.customer.phone.get_call(&dialled)?.media)?;
    wait_for_state(&api, &call, "live")?;
    let turn =
        |(hz, _)| [test_tones::sine_second(hz, 6_000.0, G711Law::Mu), vec![0xff; 16_000]].concat();
    it.customer.rtp.play(to, G711Law::Mu, SENTENCES.map(turn).concat());

    let mut turns = wait_for_more_turns(&api, &call, 0)?;
    let mut backup = database.back_up("first");
    for fault in 0..FAULTS {
        // A restored backup is three faults old, and every other one is restored under a running worker.
        let victim = match fault % 6 {
            0 | 2 | 3 => Some("w1".to_owned()),
            1 => Some(it.cluster.leader(1)?),
            4 => Some(it.cluster.leader(0)?),
            _ => None,
        };
        victim.iter().try_for_each(|id| it.cluster.kill(id))?;
        if fault % 3 == 2 {
            database.restore_in_use(&backup);
        }
        victim.iter().try_for_each(|id| it.cluster.restart(id))?;

        turns =
            wait_for_more_turns(&api, &call, turns).with_context(|| format!("fault {fault}"))?;
        if fault % 3 == 2 {
            backup = database.back_up(&format!("after-{fault}"));
        }
    }

    it.customer.phone.hang_up(&dialled);
    let complete = wait_for_state(&api, &call, "complete")?;
    // The hang-up may cut a last turn short.
    ensure!(count_turns_in_order(&complete)? >= turns, "{complete}");
    eprintln!("{turns} turns stayed in order through {FAULTS} faults");
    Ok(())
}

fn start_engine() -> anyhow::Result<SttServer> {
    let engine = SttServer::start()?;
    engine.reply_with(|request| {
        let is_heard = |hz: u32| {
            let mut parts = request.samples.as_chunks::<800>().0.iter();
            parts.any(|it| test_tones::amplitude(it, hz.into()) > 1_500.0)
        };
        SttReply::text(SENTENCES.iter().find(|(hz, _)| is_heard(*hz)).map_or("", |(_, text)| text))
    });
    Ok(engine)
}

fn wait_for_state(api: &ConversationClient, call: &str, state: &str) -> anyhow::Result<Value> {
    wait_with_timeout(&format!("the transcript is {state}"), RECOVERY_TIMEOUT, || {
        api.get(&format!("/calls/{call}/live-transcript")).ok().filter(|it| it["state"] == state)
    })
}

/// Checks every version of the transcript until one has grown, and returns its number of turns.
fn wait_for_more_turns(
    api: &ConversationClient,
    call: &str,
    known: usize,
) -> anyhow::Result<usize> {
    let mut last = Value::Null;
    let grown = wait_with_timeout("the transcript grows", RECOVERY_TIMEOUT, || {
        let revision = last["revision"].as_str().filter(|it| !it.is_empty()).unwrap_or("none");
        let path = format!("/calls/{call}/live-transcript?wait_seconds=2&revision={revision}");
        last = api.get(&path).ok()?;
        count_turns_in_order(&last).map(|count| (count > known).then_some(count)).transpose()
    });
    grown.flatten().with_context(|| last.to_string())
}

fn count_turns_in_order(transcript: &Value) -> anyhow::Result<usize> {
    let segments = transcript["segments"].as_array().map_or(&[][..], Vec::as_slice);
    for (index, (segment, (_, said))) in segments.iter().zip(SENTENCES.iter().cycle()).enumerate() {
        ensure!(segment["text"] == *said, "turn {index} is {segment} instead of {said:?}");
    }
    Ok(segments.len())
}
