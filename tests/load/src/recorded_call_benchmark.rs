//! Measures what a recorded G.711 call with real speech costs: the CPU time of all processes,
//! compared with an earlier release, and the requests to the recording store.

mod counting_proxy;
pub(super) mod live_transcripts;
mod recording_cluster;

use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures::future::try_join_all;
use serde_json::{Map, Value, json};
use tests::{
    benchmark_statistics::{median, round},
    port_reservation::ReservedPortRange,
    servers::s3_server::{BUCKET, S3Server},
};

use self::{counting_proxy::CountingProxy, recording_cluster::RecordingCluster};
use super::{
    LoadTestOptions,
    conversation_audio::Conversation,
    load_test_cluster::{ClusterLayout, RTP_COUNT, RTP_FIRST},
    measurements::{Progress, at_most, poll_until},
    process_usage::raise_open_files_limit,
    role_usage::{CpuSample, CpuUsage, ROLES},
};

/// The number of concurrent calls and their length in seconds, unless flags set them.
const CPU_DEFAULTS: (u32, u32) = (100, 180);
const OBJECTS_DEFAULTS: (u32, u32) = (400, 180);
/// The name of the variant that keeps the call's codec, and its setting.
const KEEP_CODEC: &str = "original";
const KEEP_CODEC_YAML: &str = "---\nkind: Centre\nname: load\nrecording_format: original\n";
/// The roles that run a recording's background jobs.
const BACKGROUND_ROLES: [&str; 2] = ["worker", "postgres"];
/// How long the idle rate is measured.
const IDLE_TIME: Duration = Duration::from_secs(30);
const CLEAN_UP_TIMEOUT: Duration = Duration::from_secs(400);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// One release with one setting. Its cluster runs throughout, because chunks are deleted minutes
/// after their call.
struct Variant {
    name: &'static str,
    cluster: RecordingCluster,
    rounds: Vec<Round>,
    /// The end of the latest round's playback.
    idle_since: Option<CpuSample>,
}

#[derive(Default)]
struct Round {
    /// From the first INVITE until the last playback.
    active: CpuUsage,
    /// From then until the next round, or after the last one until all chunks are deleted.
    afterwards: CpuUsage,
    bytes_per_call: f64,
}

/// The scenario `recorded-call`.
pub(super) fn cpu(options: &LoadTestOptions) -> anyhow::Result<Value> {
    ensure!(options.pairs > 0, "--pairs must be at least 1");
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    runtime.block_on(Box::pin(compare_cpu(options)))
}

/// The scenario `recorded-objects`.
pub(super) fn objects(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    runtime.block_on(Box::pin(count_objects(options)))
}

async fn compare_cpu(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let progress = Progress::start();
    let (calls, talk_time) = calls_and_length(options, CPU_DEFAULTS)?;
    let mut variants = start_variants(options, calls).await?;

    // A round takes minutes, so the variants run it at the same time and meet the same machine.
    for _ in 0..options.pairs {
        let rounds = variants.iter_mut().map(async |variant| {
            let used = variant.run_round(calls, talk_time).await?;
            progress.log(&format!("{} used {used:.2} s of CPU", variant.name));
            anyhow::Ok(())
        });
        try_join_all(rounds).await?;
    }

    for variant in &mut variants {
        let is_clean = async || Ok(variant.cluster.stored_chunks() == 0);
        let is_clean = poll_until(CLEAN_UP_TIMEOUT, POLL_INTERVAL, is_clean).await?;
        ensure!(is_clean, "{} did not delete its chunks", variant.name);
        variant.end_idle_period()?;
    }
    progress.log("all chunks are deleted");

    let mut statements = Map::new();
    for variant in &variants {
        statements.insert(variant.name.into(), json!(variant.cluster.costliest_statements()));
    }

    let abandoned_sessions = variants[1].cluster.abandoned_sessions().await?;

    let samples = variants.iter().map(|variant| variant.cluster.meter.sample());
    let samples = samples.collect::<Result<Vec<_>, _>>()?;
    tokio::time::sleep(IDLE_TIME).await;

    let mut report = Map::new();
    let mut costs = Vec::new();
    let mut totals = Vec::new();
    let mut database_costs = Vec::new();
    for (variant, before) in variants.iter().zip(&samples) {
        let idle = variant.cluster.meter.since(before)?;
        let rounds: Vec<_> = variant.rounds.iter().map(|round| round.cost(&idle)).collect();
        report.insert(variant.name.into(), variant.summary(&rounds, calls));

        let cost: Vec<f64> = rounds.iter().map(CpuUsage::of_product).collect();
        let idle_s = |round: &Round| idle.of_product() / idle.elapsed_s * round.active.elapsed_s;
        totals.push(cost.iter().zip(&variant.rounds).map(|(cost, it)| cost + idle_s(it)).collect());
        costs.push(cost);
        database_costs.push(rounds.iter().map(|round| round.of("postgres")).collect());
    }

    let ratios_of = |values: &[Vec<f64>], index: usize| -> Vec<f64> {
        values[index].iter().zip(&values[0]).map(|(new, old)| round(new / old)).collect()
    };
    let ratios = |index| ratios_of(&costs, index);
    let with_idle = |index| median(ratios_of(&totals, index));
    let size_ratio = |index: usize| variants[index].bytes_per_call() / variants[0].bytes_per_call();
    let seconds = talk_time.as_secs();
    report.insert("calls".into(), json!({ "concurrent": calls, "seconds": seconds }));
    report.insert("cpu_ratios".into(), json!({ "opus": ratios(1), "original": ratios(2) }));
    report.insert(
        "with_idle_cluster".into(),
        json!({ "opus": with_idle(1), "original": with_idle(2) }),
    );
    report.insert("original_size_ratio".into(), json!(round(size_ratio(2))));
    report.insert("statements_per_call".into(), statements.into());
    report.insert("target_cpu_ratio".into(), at_most(median(ratios(1)), 0.8));
    let database_ratio = median(ratios_of(&database_costs, 1));
    report.insert("target_postgres_cpu_ratio".into(), at_most(database_ratio, 0.15));
    report.insert("target_abandoned_sessions".into(), at_most(abandoned_sessions as f64, 0.0));
    report.insert("target_size_ratio".into(), at_most(size_ratio(1), 1.1));
    Ok(report.into())
}

async fn start_variants(options: &LoadTestOptions, calls: u32) -> anyhow::Result<Vec<Variant>> {
    let cordboard = options.previous.clone().context("this scenario requires --previous")?;
    let previous = LoadTestOptions { cordboard, ..options.clone() };
    let conversation = Conversation::load(options.is_double_talk)?;
    let settings = [
        ("previous", &previous, ""),
        ("opus", options, ""),
        (KEEP_CODEC, options, KEEP_CODEC_YAML),
    ];

    let mut variants = Vec::new();
    let ports = RTP_COUNT / settings.len() as u16;
    for (first, (name, options, documents)) in (RTP_FIRST..).step_by(ports.into()).zip(settings) {
        let layout = ClusterLayout { rtp_ports: first..first + ports, ..ClusterLayout::default() };
        let cluster =
            RecordingCluster::start(options, calls, layout, documents, &conversation).await?;
        variants.push(Variant { name, cluster, rounds: Vec::new(), idle_since: None });
    }
    Ok(variants)
}

impl Variant {
    /// Records and plays the calls, and returns the CPU seconds that this took.
    async fn run_round(&mut self, calls: u32, talk_time: Duration) -> anyhow::Result<f64> {
        self.end_idle_period()?;

        let before = self.cluster.meter.sample()?;
        let recordings = self.cluster.record(calls, talk_time).await.context(self.name)?;
        self.cluster.play(&recordings, self.name == KEEP_CODEC).await.context(self.name)?;
        let active = self.cluster.meter.since(&before)?;
        self.idle_since = Some(self.cluster.meter.sample()?);

        let bytes: i64 = recordings.iter().map(|recording| recording.size_bytes).sum();
        let used = active.of_product();
        ensure!(bytes > 0 && used > 0.0, "{} stored no audio or used no CPU", self.name);
        let bytes_per_call = bytes as f64 / f64::from(calls);
        self.rounds.push(Round { active, bytes_per_call, ..Round::default() });
        Ok(used)
    }

    fn end_idle_period(&mut self) -> anyhow::Result<()> {
        if let (Some(before), Some(round)) = (self.idle_since.take(), self.rounds.last_mut()) {
            round.afterwards = self.cluster.meter.since(&before)?;
        }
        Ok(())
    }

    fn bytes_per_call(&self) -> f64 {
        median(self.rounds.iter().map(|round| round.bytes_per_call).collect())
    }

    /// Returns the median CPU time of a call in milliseconds, in all and for each role.
    fn summary(&self, costs: &[CpuUsage], calls: u32) -> Value {
        let per_call = |seconds: &dyn Fn(&CpuUsage) -> f64| {
            round(median(costs.iter().map(seconds).collect()) * 1e3 / f64::from(calls))
        };
        let mut summary = json!({
            "cpu_ms_per_call": per_call(&CpuUsage::of_product),
            "kb_per_call": round(self.bytes_per_call() / 1e3),
        });
        for role in ROLES {
            summary[role] = per_call(&|cost| cost.of(role)).into();
        }
        summary
    }
}

impl Round {
    /// Returns the CPU time beyond the idle rate: that of all roles in the active period, and that of
    /// the background jobs afterwards.
    fn cost(&self, idle: &CpuUsage) -> CpuUsage {
        let beyond_idle = |usage: &CpuUsage, role| {
            (usage.of(role) - idle.of(role) / idle.elapsed_s * usage.elapsed_s).max(0.0)
        };
        let mut cost = self.active.clone();
        for role in ROLES {
            let is_background = BACKGROUND_ROLES.contains(&role);
            let late = if is_background { beyond_idle(&self.afterwards, role) } else { 0.0 };
            cost.seconds.insert(role, beyond_idle(&self.active, role) + late);
        }
        cost
    }
}

async fn count_objects(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let progress = Progress::start();
    let (calls, talk_time) = calls_and_length(options, OBJECTS_DEFAULTS)?;
    let conversation = Conversation::load(options.is_double_talk)?;
    let ports = ReservedPortRange::reserve()?;
    let server = S3Server::start(&ports)?;
    // A new SeaweedFS takes one write, and holds the next for 15 s. To a gateway, that is an outage.
    for number in 0..3 {
        server.put(&format!("{BUCKET}/warm-up-{number}"), &[], "warm-up")?;
    }

    let mut environment = server.environment();
    let is_endpoint = |name: &str| name.starts_with("AWS_ENDPOINT_URL");
    let server_url =
        environment.iter().find(|(name, _)| is_endpoint(name)).context("no endpoint")?;
    let (proxy, address) = CountingProxy::start(server_url.1.clone()).await?;
    for (_, url) in environment.iter_mut().filter(|(name, _)| is_endpoint(name)) {
        *url = format!("http://{address}");
    }

    let store = format!("s3://{BUCKET}");
    let layout = ClusterLayout {
        recording_store: Some(&store),
        environment: &environment,
        ..Default::default()
    };
    let mut cluster = RecordingCluster::start(options, calls, layout, "", &conversation).await?;
    proxy.take_counts();
    let before = cluster.meter.sample()?;
    progress.log("the calls begin");

    let recordings = cluster.record(calls, talk_time).await?;
    progress.log("all recordings are ready");
    let is_clean = async || Ok(proxy.stored_chunks() == 0);
    poll_until(CLEAN_UP_TIMEOUT, POLL_INTERVAL, is_clean).await?;

    let (counts, usage) = (proxy.take_counts(), cluster.meter.since(&before)?);
    ensure!(counts.writes >= u64::from(calls), "the proxy saw only {} writes", counts.writes);
    let minutes = f64::from(calls) * talk_time.as_secs_f64() / 60.0;
    let rate = |count: u64| round(count as f64 / minutes);
    let per_call = |role| (role, round(usage.of(role) * 1e3 / f64::from(calls)));
    Ok(json!({
        "calls": { "concurrent": calls, "seconds": talk_time.as_secs() },
        "per_call_and_minute": {
            "writes": rate(counts.writes),
            "reads": rate(counts.reads),
            "lists": rate(counts.lists),
            "deleted_objects": rate(counts.deletions),
            "requests": rate(counts.requests),
            "kb_written": rate(counts.bytes_written / 1_000),
            "kb_read": rate(counts.bytes_read / 1_000),
        },
        "writes": counts.writes_by_kind,
        "cpu_ms_per_call": ROLES.into_iter().map(per_call).collect::<Value>(),
        "gap_ms": recordings.iter().map(|recording| recording.gap_ms).sum::<i64>(),
        "target_chunks_left": at_most(proxy.stored_chunks() as f64, 0.0),
        "target_writes": at_most(rate(counts.writes), 2.0),
    }))
}

fn calls_and_length(
    options: &LoadTestOptions,
    (calls, seconds): (u32, u32),
) -> anyhow::Result<(u32, Duration)> {
    let calls = options.recorded.unwrap_or(calls);
    let seconds = options.call_seconds.unwrap_or(seconds);
    ensure!((1..=1_000).contains(&calls), "--recorded must be from 1 to 1000");
    ensure!(seconds > 0, "--call-seconds must be at least 1");

    raise_open_files_limit(u64::from(calls) * 4 + 256)?;
    Ok((calls, Duration::from_secs(seconds.into())))
}
