//! Benchmarks call setup, using 500 agents and 100 calls per second that each last 300 ms. A second
//! benchmark measures an idle cluster.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use anyhow::Context as _;
use serde_json::{Value, json};
use tests::benchmark_statistics::{percentile, round};

use super::{
    LoadTestOptions,
    load_test_cluster::{CallAnswerTiming, ClusterLayout, LoadTestCluster, QUEUE_DID},
    load_test_phones::{CallerLoadProfile, SimulatedCallerGroup},
    process_usage::{CpuTimes, by_process, cpu, cpu_delta},
    sipp_load_generator::SippLoadGenerator,
};

const AGENTS: u32 = 500;
const TALK_TIME: Duration = Duration::from_millis(300);
/// Percentage of calls that are placed by the load test's own SIP callers instead of SIPp. Those
/// callers measure call setup time more precisely.
const TIMED_CALLS_PERCENT: u32 = 20;
pub(super) const WARM_UP_CALLS: u32 = 200;
const IDLE: Duration = Duration::from_secs(10);

pub(super) fn idle(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let (cluster, _) = LoadTestCluster::start(options, CallAnswerTiming::OnAgent, AGENTS)?;
    let (began, before) = (Instant::now(), cpu(&cluster.processes)?);
    let flushes = cluster.metric("cordboard_node_log_flushes");
    std::thread::sleep(IDLE);
    let (used, seconds) =
        (cpu_delta(&before, &cpu(&cluster.processes)?), began.elapsed().as_secs_f64());
    let percent = |used: f64| round(used * 100.0 / seconds);
    Ok(json!({
        "cpu_percent": percent(used.values().sum()),
        "by_process": by_process(&used).into_iter().map(|(name, used)| (name, percent(used))).collect::<BTreeMap<_, _>>(),
        "flushes_per_s": round((cluster.metric("cordboard_node_log_flushes") - flushes) / seconds),
    }))
}

pub(super) fn run(options: &LoadTestOptions) -> anyhow::Result<Value> {
    run_with_layout(options, &ClusterLayout::default())
}

pub(super) fn run_with_layout(
    options: &LoadTestOptions,
    layout: &ClusterLayout<'_>,
) -> anyhow::Result<Value> {
    let (cluster, agents_port) =
        LoadTestCluster::with_layout(options, CallAnswerTiming::OnAgent, AGENTS, layout)?;
    let dir = tempfile::Builder::new().prefix("cb-sipp-").tempdir_in("/tmp")?;
    let mut agents = SippLoadGenerator::agents(dir.path(), agents_port)?;
    std::thread::sleep(Duration::from_millis(300));
    let mut warm_up = SippLoadGenerator::callers(
        dir.path(),
        cluster.sip,
        cluster.ports.next_port()?,
        WARM_UP_CALLS,
        options.rate,
    )?;
    warm_up.wait(Duration::from_secs(30))?;
    std::thread::sleep(Duration::from_millis(1_200));

    let timed_calls = options.calls * TIMED_CALLS_PERCENT / 100;
    let timed_rate = options.rate * TIMED_CALLS_PERCENT / 100;
    let names = ["log_flushes", "log_batches", "commands_applied_total"];
    let metrics = || names.map(|name| cluster.metric(&format!("cordboard_node_{name}")));
    let (counted, before, began) = (metrics(), cpu(&cluster.processes)?, Instant::now());
    let limit = Duration::from_secs(u64::from(options.calls / options.rate) + 60);
    let mut sipp_callers = SippLoadGenerator::callers(
        dir.path(),
        cluster.sip,
        cluster.ports.next_port()?,
        options.calls - timed_calls,
        options.rate - timed_rate,
    )?;
    let socket = cluster.ports.socket()?;
    let timed_callers = CallerLoadProfile {
        to: cluster.sip,
        number: QUEUE_DID,
        count: timed_calls,
        rate: timed_rate,
        talk_time: Some(TALK_TIME),
        rtp_port: 9,
        dtmf: None,
    };
    let timed_callers = SimulatedCallerGroup::start(socket, timed_callers)?;
    sipp_callers.wait(limit)?;
    while timed_callers.stats().ended + timed_callers.stats().failed < timed_calls
        && began.elapsed() < limit
    {
        std::thread::sleep(Duration::from_millis(20));
    }
    let (used, seconds) =
        (cpu_delta(&before, &cpu(&cluster.processes)?), began.elapsed().as_secs_f64());
    std::thread::sleep(Duration::from_millis(1_200));
    let counted: BTreeMap<_, _> = names
        .into_iter()
        .zip(metrics().into_iter().zip(counted))
        .map(|(name, (after, before))| (name, round((after - before) / f64::from(options.calls))))
        .collect();
    anyhow::ensure!(agents.is_running()?, "the SIPp process for the agents exited early");
    let (caller_stats, sipp_callers) = (timed_callers.stats(), sipp_callers.counters());
    let per_1000 = |used: f64| round(used * 1_000.0 / f64::from(options.calls));
    let sum: f64 = used.values().sum();
    Ok(json!({
        "calls": options.calls,
        "calls_per_s": round(f64::from(options.calls) / seconds),
        "failed": sipp_callers.failed + u64::from(caller_stats.failed) + u64::from(timed_calls - caller_stats.answered.min(timed_calls)),
        "good": sipp_callers.successful + u64::from(caller_stats.ended),
        "repeated_requests": sipp_callers.retransmissions + u64::from(caller_stats.retransmissions),
        "cpu_s_per_1000_calls": per_1000(sum),
        "cpu_by_process": by_process(&used).into_iter().map(|(name, used)| (name, per_1000(used))).collect::<BTreeMap<_, _>>(),
        "cpu_by_thread": threads(&used, per_1000),
        "setup_ms": {
            "p50": round(percentile(&caller_stats.setup_us, 50.0) / 1_000.0),
            "p99": round(percentile(&caller_stats.setup_us, 99.0) / 1_000.0),
            "max": round(percentile(&caller_stats.setup_us, 100.0) / 1_000.0),
            "calls": caller_stats.setup_us.len(),
        },
        "per_call_all_nodes": counted,
        "resident_mb": cluster.processes.iter().map(|process| {
            let bytes = super::process_usage::resident_bytes(process.pid).context("cannot read the process's resident memory")?;
            Ok((process.name.clone(), round(bytes as f64 / 1e6)))
        }).collect::<anyhow::Result<BTreeMap<_, _>>>()?,
    }))
}

/// Returns a breakdown of CPU time by process role and thread name, with keys of the form
/// `gateway/THREAD`. `per_1000` scales each total for the report.
fn threads(used: &CpuTimes, per_1000: impl Fn(f64) -> f64) -> BTreeMap<String, f64> {
    let mut sums = BTreeMap::<String, f64>::new();
    for ((process, thread), used) in used {
        let role = process.trim_end_matches(|c: char| c.is_ascii_digit());
        let role = match role {
            "n" => "nodes",
            "g" => "gateway",
            other => other,
        };
        *sums.entry(format!("{role}/{thread}")).or_default() += used;
    }
    sums.into_iter()
        .map(|(name, used)| (name, per_1000(used)))
        .filter(|(_, used)| *used > 0.0)
        .collect()
}
