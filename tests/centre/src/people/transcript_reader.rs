//! A supervisor reads along in one call after another. The stand-in engine hears the same sentence, with a
//! card number, in every turn.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::servers::stt_server::{SttReply, SttServer};

use super::Stage;
use crate::{
    installation::{Installation, SUPERVISOR, retry},
    ledger::Event,
};

const SENTENCE: &str = "I want a refund to my card 4111 1111 1111 1111.";
/// A turn begins and ends with silence, which it may share with its neighbour.
const SHARED_MS_MAX: u64 = 400;

/// Starts the engine, which also serves embeddings.
pub(crate) fn start_engine() -> anyhow::Result<SttServer> {
    let engine = SttServer::start()?;
    engine.reply(SttReply::text(SENTENCE));
    engine.embed_with(Some(|text| {
        let is_refund = text.contains("refund");
        vec![f32::from(is_refund), f32::from(!is_refund), text.len() as f32 / 400.0]
    }));
    Ok(engine)
}

/// Follows calls until the day is over. Some of them must show text and a suggested reply while they last.
pub(crate) fn read_along(stage: &Stage<'_>) {
    let mut calls_with_live_text = 0;
    while stage.pause(Duration::from_secs(2)) {
        stage.services.engine.take_requests();
        let calls = stage.api.get("/calls?queue=support").unwrap_or_default();
        let mut calls = calls["calls"].as_array().into_iter().flatten();
        let Some(call) = calls.find(|it| it["state"] == "talking") else { continue };

        let result = follow(stage, call["call_id"].as_str().unwrap_or_default());
        calls_with_live_text += u32::from(matches!(result, Ok(true)));
        report(stage, "live transcript", result.map(drop));
    }
    let result = (calls_with_live_text > 0).then_some(()).context("no call showed any text");
    report(stage, "text during a call", result);
}

/// Checks after the day that each recording has a transcript, and none a card number.
pub(crate) fn review_transcripts(installation: &Installation, stage: &Stage<'_>) {
    let review = retry("each recording has a redacted transcript", || {
        let counts = installation.database.query(
            "SELECT (SELECT count(*) FROM transcript_segments WHERE text LIKE '%1111%'), count(*) \
             FROM recordings r LEFT JOIN transcripts t USING (recording_id) \
             WHERE r.state = 'ready' AND t.state IS DISTINCT FROM 'ready'",
        )?;
        ensure!(counts.trim() == "0|0", "card numbers and missing transcripts: {counts}");
        Ok(())
    });
    report(stage, "transcripts", review);
}

/// Checks each version of a call's transcript, and returns whether one had text and a suggestion during the call.
fn follow(stage: &Stage<'_>, call: &str) -> anyhow::Result<bool> {
    let mut has_live_text = false;
    let mut revision = "none".to_owned();
    loop {
        let path = format!("/calls/{call}/live-transcript?wait_seconds=2&revision={revision}");
        // An outage of the cluster can outlast anybody's patience.
        let Ok(shown) = stage.api.get(&path) else { return Ok(has_live_text) };
        check_turns(&shown)?;
        shown["revision"].as_str().unwrap_or_default().clone_into(&mut revision);
        if !has_live_text && shown["state"] == "live" && shown["segments"][0].is_object() {
            let found = stage.api.get(&format!("/suggested-replies?call_id={call}"));
            has_live_text = found.is_ok_and(|it| it["replies"][0]["name"] == "refunds");
        }

        let is_going_on = shown["state"] == "live" || shown["state"] == "delayed";
        if !is_going_on || !stage.pause(Duration::from_millis(200)) {
            return Ok(has_live_text);
        }
    }
}

fn check_turns(transcript: &Value) -> anyhow::Result<()> {
    let segments = transcript["segments"].as_array().map_or(&[][..], Vec::as_slice);
    for speaker in ["customer", "agent"] {
        let mut spoken_until_ms = 0;
        for segment in segments.iter().filter(|it| it["speaker"] == speaker) {
            let time = |name: &str| segment[name].as_u64().context("a time is missing");
            ensure!(!segment["text"].to_string().contains("1111"), "a card number: {segment}");
            ensure!(time("offset_ms")? + SHARED_MS_MAX >= spoken_until_ms, "twice: {transcript}");
            spoken_until_ms = time("offset_ms")? + time("duration_ms")?;
        }
    }
    Ok(())
}

fn report(stage: &Stage<'_>, name: &str, result: anyhow::Result<()>) {
    let problem = result.err().map(|it| format!("{it:#}")).unwrap_or_default();
    stage.ledger.write(SUPERVISOR, Event::Case { name: name.to_owned(), problem });
}
