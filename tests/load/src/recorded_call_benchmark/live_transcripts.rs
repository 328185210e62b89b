//! The scenario `live-transcripts`: the delay from the end of a turn to a reader, and what live
//! transcripts add to the CPU time of recorded calls. The engine answers at once.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use anyhow::Context as _;
use futures::future::try_join_all;
use serde_json::{Value, json};
use tests::{
    benchmark_statistics::round,
    servers::stt_server::{SttReply, SttServer},
};
use tokio::time::{sleep, timeout};

use super::{RecordingCluster, calls_and_length};
use crate::{
    LoadTestOptions,
    conversation_audio::Conversation,
    desk_client::{Credentials, DeskClient},
    load_test_cluster::ClusterLayout,
    measurements::{Samples, at_most},
    role_usage::{CpuUsage, ROLES},
};

/// The number of concurrent calls and the measured seconds, unless flags set them.
const DEFAULTS: (u32, u32) = (200, 60);
const LIVE_YAML: &str = "---\nkind: Centre\nname: load\nlive_transcripts: true\n";
/// The time in which all calls connect and their transcripts begin.
const WARM_UP: Duration = Duration::from_secs(12);
/// Each session follows this many calls, which stays within the limits on requests and on logins.
const READERS_PER_SESSION: usize = 25;
/// The silence after its speech that a turn includes.
const PADDING_MS: u64 = 200;
const SENTENCE: &str = "I ordered a lamp last week, and I would like to know when it will arrive.";

pub(crate) fn run(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    runtime.block_on(Box::pin(compare(options)))
}

async fn compare(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let (calls, time) = calls_and_length(options, DEFAULTS)?;
    let conversation = Conversation::load(options.is_double_talk)?;
    let delays = Samples::default();
    let without = Box::pin(measure(options, &conversation, None)).await?;
    let with = Box::pin(measure(options, &conversation, Some(&delays))).await?;

    let added = |seconds: &dyn Fn(&CpuUsage) -> f64| {
        round(
            (seconds(&with) / with.elapsed_s - seconds(&without) / without.elapsed_s) * 1e3
                / f64::from(calls),
        )
    };
    let delays = delays.take();
    Ok(json!({
        "calls": { "concurrent": calls, "seconds": time.as_secs() },
        "added_millicores_per_call": Value::from_iter(ROLES.map(|role| (role, added(&|it| it.of(role))))),
        "target_millicores": at_most(added(&CpuUsage::of_product), 5.0),
        "target_p95_ms": at_most(delays["p95"].as_f64(), 3_500.0),
        "turn_to_reader_ms": delays,
    }))
}

/// Returns the CPU time of a new cluster while all calls talk. With `delays`, each call has a live
/// transcript and a reader.
async fn measure(
    options: &LoadTestOptions,
    conversation: &Arc<Conversation>,
    delays: Option<&Samples>,
) -> anyhow::Result<CpuUsage> {
    let (calls, time) = calls_and_length(options, DEFAULTS)?;
    let engine = SttServer::start()?;
    engine.reply(SttReply::text(SENTENCE));
    let environment = [("CORDBOARD_STT_URL", engine.url())];
    let layout = ClusterLayout { environment: &environment, ..ClusterLayout::default() };
    let documents = if delays.is_some() { LIVE_YAML } else { "" };
    let cluster = RecordingCluster::start(options, calls, layout, documents, conversation).await?;

    let measuring = async {
        let mut sessions = Vec::new();
        for _ in 0..(calls as usize).div_ceil(READERS_PER_SESSION) {
            sessions.push(cluster.desk.log_in("listener", "secret").await?);
        }
        sleep(WARM_UP).await;
        let ids = cluster.recorded_calls().await?;

        let before = cluster.meter.sample()?;
        let readers = ids.iter().zip(sessions.iter().cycle());
        let reading = readers
            .filter_map(|(call, user)| Some(read_along(&cluster.desk, user, *call, delays?)));
        let ended = async {
            tokio::try_join!(try_join_all(reading), std::future::pending::<anyhow::Result<()>>())
        };
        timeout(time, ended).await.ok().transpose()?;
        cluster.meter.since(&before)
    };
    tokio::select! {
        usage = measuring => usage,
        talked = cluster.talk(calls, time * 10) => talked.and(Err(anyhow::anyhow!("the calls ended early"))),
    }
}

/// Follows a transcript as the web application does, until the future is dropped.
async fn read_along(
    desk: &DeskClient,
    user: &Credentials,
    call: u64,
    delays: &Samples,
) -> anyhow::Result<()> {
    let mut revision = json!("");
    let mut seen = BTreeSet::new();
    loop {
        let request =
            json!({ "call_id": call.to_string(), "revision": revision, "wait_seconds": 20 });
        let transcript = desk.rpc(user, "Assist/GetLiveTranscript", &request).await?;
        let number = |value: &Value| value.as_u64().context("a time is missing");

        for segment in transcript["segments"].as_array().into_iter().flatten() {
            let end_ms = number(&segment["offset_ms"])? + number(&segment["duration_ms"])?;
            if seen.insert(end_ms) && revision != "" {
                delays.record_since_unix_ms(
                    number(&transcript["started_at_ms"])? + end_ms - PADDING_MS,
                );
            }
        }
        anyhow::ensure!(
            transcript["revision"] != "" && transcript["has_gaps"] == false,
            "a transcript is incomplete: {}",
            transcript["state"]
        );
        revision = transcript["revision"].clone();
    }
}
