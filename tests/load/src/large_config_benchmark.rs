//! Benchmarks a contact centre of maximum size: the time to apply its configuration, the cost of
//! one change or query, and the restart time.

use std::{
    fmt::Write as _,
    fs,
    time::{Duration, Instant},
};

use serde_json::{Map, Value, json};
use tests::benchmark_statistics::{percentile, round};

use super::{
    LoadTestOptions,
    load_test_cluster::{CallAnswerTiming, LoadTestCluster},
    process_usage::{cpu, cpu_delta, resident_bytes},
};

const IDLE: Duration = Duration::from_secs(10);
/// Number of times that a single queue setting is changed to measure the latency of `cordctl
/// apply`.
const CHANGES: u32 = 20;
/// Number of times that each `cordctl` query is run to measure its latency.
const QUERIES: u32 = 100;

pub(super) fn run(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let (mut cluster, _) =
        LoadTestCluster::with_gateways(options, CallAnswerTiming::OnAgent, 1, 2)?;
    let centre = LargeContactCentre {
        queues: (options.agents / 10).max(1),
        agents: options.agents,
        step: options.step.max(1),
    };
    let mut report = Map::new();
    let terms = cluster.total_terms()?;
    for (kind, count, document) in centre.kinds() {
        report.insert(kind.into(), centre.apply(&cluster, count, document)?);
    }
    let idle = {
        let (began, before) = (Instant::now(), cpu(&cluster.processes)?);
        std::thread::sleep(IDLE);
        cpu_delta(&before, &cpu(&cluster.processes)?).values().sum::<f64>()
            / began.elapsed().as_secs_f64()
    };
    report.insert("idle_cpu_percent".into(), json!(round(idle * 100.0)));

    let file = cluster.directory().join("change.yaml");
    let path = file.display().to_string();
    let change = |number: u32| {
        fs::write(&file, format!("kind: Queue\nname: q7\nring_seconds: {}\n", 20 + number))?;
        Ok(vec!["apply", "-f", &path])
    };
    report.insert("one_setting".into(), measure_command(&cluster, idle, CHANGES, change)?);
    for (name, query) in [
        ("agent_show", &["agent", "show", "agent77"][..]),
        ("status", &["status"]),
        ("top", &["top", "--once"]),
        ("version", &["--version"]),
    ] {
        report
            .insert(name.into(), measure_command(&cluster, idle, QUERIES, |_| Ok(query.to_vec()))?);
    }
    report.insert("leads_lost".into(), json!(cluster.total_terms()? - terms));
    let memory = cluster
        .processes
        .iter()
        .map(|process| Ok((process.name.clone(), Value::from(resident_bytes(process.pid)? >> 20))));
    report.insert(
        "resident_mb".into(),
        memory.collect::<anyhow::Result<Map<_, _>>>().map(Value::from)?,
    );
    report.insert("restart_s".into(), json!(round(cluster.restart()?.as_secs_f64())));
    Ok(report.into())
}

/// Benchmarks a `cordctl` command by running it `times` times. It reports the latency and the
/// cluster's CPU time per run. `idle` is the cluster's CPU usage at rest, which is subtracted.
fn measure_command<'a>(
    cluster: &LoadTestCluster,
    idle: f64,
    times: u32,
    arguments: impl Fn(u32) -> anyhow::Result<Vec<&'a str>>,
) -> anyhow::Result<Value> {
    let (began, before, mut took) = (Instant::now(), cpu(&cluster.processes)?, Vec::new());
    for number in 0..times {
        let arguments = arguments(number)?;
        let started = Instant::now();
        cluster.cordctl(&arguments)?;
        took.push(started.elapsed().as_micros() as u64);
    }
    let used: f64 = cpu_delta(&before, &cpu(&cluster.processes)?).values().sum();
    let cpu_seconds = (used - idle * began.elapsed().as_secs_f64()).max(0.0) / f64::from(times);
    let ms = |percent| round(percentile(&took, percent) / 1_000.0);
    Ok(json!({ "p50_ms": ms(50.0), "max_ms": ms(100.0), "cpu_s": round(cpu_seconds) }))
}

struct LargeContactCentre {
    queues: u32,
    agents: u32,
    /// Number of YAML configuration resources in each `cordctl apply`.
    step: u32,
}

type ConfigYamlGenerator = fn(&LargeContactCentre, u32) -> String;

impl LargeContactCentre {
    fn kinds(&self) -> [(&'static str, u32, ConfigYamlGenerator); 3] {
        [
            ("queues", self.queues, |_, number| {
                format!("kind: Queue\nname: q{number}\nring_seconds: 20\nwrap_up_seconds: 10\n")
            }),
            ("agents", self.agents, |centre, number| {
                let queue = number % centre.queues;
                format!(
                    "kind: Agent\nname: agent{number}\nqueues: [q{queue}]\npassword: secret-{number}\n"
                )
            }),
            ("numbers", self.agents, |centre, number| {
                let queue = number % centre.queues;
                format!("kind: Number\nname: \"+4930{number:06}\"\nroute: {{ queue: q{queue} }}\n")
            }),
        ]
    }

    /// Applies `count` generated YAML configuration resources in batches and reports the time
    /// taken.
    fn apply(
        &self,
        cluster: &LoadTestCluster,
        count: u32,
        document: ConfigYamlGenerator,
    ) -> anyhow::Result<Value> {
        let file = cluster.directory().join("documents.yaml");
        let (began, before) = (Instant::now(), cpu(&cluster.processes)?);
        let mut longest = Duration::ZERO;
        for first in (0..count).step_by(self.step as usize) {
            let mut text = String::new();
            for number in first..count.min(first.saturating_add(self.step)) {
                write!(text, "---\n{}", document(self, number))?;
            }
            fs::write(&file, text)?;
            let started = Instant::now();
            cluster.cordctl(&["apply", "-f", &file.display().to_string()])?;
            longest = longest.max(started.elapsed());
        }
        let used: f64 = cpu_delta(&before, &cpu(&cluster.processes)?).values().sum();
        Ok(json!({
            "documents": count,
            "seconds": round(began.elapsed().as_secs_f64()),
            "longest_step_s": round(longest.as_secs_f64()),
            "cpu_s": round(used),
        }))
    }
}
