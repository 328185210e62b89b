//! Measures a quiet tenant's latency alone, and while another tenant abuses a shared resource.
//!
//! One cluster with PostgreSQL serves all five resources in turn. The quiet tenant sends its requests
//! at a fixed rate, without waiting for the earlier ones. A request that fails or takes longer than
//! [`PROBE_TIMEOUT`] counts as dropped.

mod abuse;
mod mock_services;
mod two_tenants;

use std::{sync::Arc, time::Duration};

use anyhow::ensure;
use serde_json::{Map, Value, json};
use tests::benchmark_statistics::{median, percentile, round};
use tokio::{
    runtime::Runtime,
    task::JoinSet,
    time::{interval, timeout},
};

use self::{
    abuse::Abuse,
    two_tenants::{TwoTenants, webhook_documents},
};
use super::LoadTestOptions;

/// How long the quiet tenant sends requests in one measurement.
const MEASURE_TIME: Duration = Duration::from_secs(3);
const PROBE_TIMEOUT: Duration = Duration::from_secs(15);

/// Something that tenants share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Resource {
    Lookups,
    Connections,
    Speech,
    RecordingJobs,
    Webhooks,
}

/// The quiet tenant's requests in one measurement.
#[derive(Default)]
struct Measurement {
    latencies_us: Vec<u64>,
    dropped: usize,
}

pub(super) fn run(options: &LoadTestOptions) -> anyhow::Result<Value> {
    ensure!(options.pairs > 0, "--pairs must be at least 1");
    let runtime = Runtime::new()?;
    let (processes, tenants) = TwoTenants::start(options, &runtime)?;
    let tenants = Arc::new(tenants);

    let mut report = Map::new();
    for (name, resource) in [
        ("lookups", Resource::Lookups),
        ("database_connections", Resource::Connections),
        ("speech_engine", Resource::Speech),
        ("recording_jobs", Resource::RecordingJobs),
        ("webhooks", Resource::Webhooks),
    ] {
        if resource == Resource::Webhooks {
            processes.cluster.apply(&webhook_documents(tenants.services.address))?;
        }
        let compared = runtime.block_on(compare(&tenants, resource, options.pairs));
        // One resource that cannot be measured says nothing about the others.
        let result = compared.unwrap_or_else(|error| json!({ "error": format!("{error:#}") }));
        report.insert(name.to_owned(), result);
    }
    Ok(report.into())
}

async fn compare(
    tenants: &Arc<TwoTenants>,
    resource: Resource,
    pairs: u32,
) -> anyhow::Result<Value> {
    // The first requests open connections, and let new documents reach every process.
    let warm_up = measure(tenants, resource).await;
    if warm_up.latencies_us.is_empty() {
        timeout(PROBE_TIMEOUT, tenants.probe(resource)).await??;
    }

    let (mut alone, mut beside, mut abuser_requests) = (Vec::new(), Vec::new(), 0);
    for pair in 0..pairs {
        for is_abused in [pair % 2 == 1, pair % 2 == 0] {
            if is_abused {
                let abuse = Abuse::start(tenants, resource).await?;
                beside.push(measure(tenants, resource).await);
                abuser_requests += abuse.stop().await?;
            } else {
                alone.push(measure(tenants, resource).await);
            }
        }
    }

    let ratios = alone.iter().zip(&beside).map(|(alone, beside)| beside.p99_ms() / alone.p99_ms());
    Ok(json!({
        "alone": summary(&alone),
        "beside_abuser": summary(&beside),
        "p99_ratio": round(median(ratios.collect())),
        "abuser_requests_served": abuser_requests,
    }))
}

async fn measure(tenants: &Arc<TwoTenants>, resource: Resource) -> Measurement {
    // The periods share no factor with the workers' polls, so the requests meet every phase of those.
    let period = Duration::from_millis(match resource {
        Resource::Connections | Resource::Speech => 29,
        Resource::Lookups | Resource::Webhooks => 47,
        Resource::RecordingJobs => 149,
    });
    let mut ticks = interval(period);
    let mut probes = JoinSet::new();
    for _ in 0..MEASURE_TIME.as_millis() / period.as_millis() {
        ticks.tick().await;
        let tenants = Arc::clone(tenants);
        probes.spawn(async move { timeout(PROBE_TIMEOUT, tenants.probe(resource)).await });
    }

    let mut measurement = Measurement::default();
    for result in probes.join_all().await {
        match result {
            Ok(Ok(latency)) => measurement.latencies_us.push(latency.as_micros() as u64),
            Ok(Err(_)) | Err(_) => measurement.dropped += 1,
        }
    }
    measurement
}

fn summary(measurements: &[Measurement]) -> Value {
    let answered: usize = measurements.iter().map(|it| it.latencies_us.len()).sum();
    let dropped: usize = measurements.iter().map(|it| it.dropped).sum();
    json!({
        "p99_ms": round(median(measurements.iter().map(Measurement::p99_ms).collect())),
        "requests": answered + dropped,
        "dropped": dropped,
    })
}

impl Measurement {
    /// A dropped request counts as having taken the whole timeout.
    fn p99_ms(&self) -> f64 {
        let mut latencies_us = self.latencies_us.clone();
        latencies_us.extend(vec![PROBE_TIMEOUT.as_micros() as u64; self.dropped]);
        percentile(&latencies_us, 99.0) / 1e3
    }
}
