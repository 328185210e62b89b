//! Compares the signalling CPU of a call when every call is traced with that when tracing is off.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    benchmark_statistics::{median, round},
    condition_polling::wait_for,
    port_reservation::ReservedPortRange,
    servers::otlp_receiver::OtlpReceiver,
};

use super::{LoadTestOptions, call_setup_benchmark, load_test_cluster::ClusterLayout};

/// The length of one run. A trace is exported up to two seconds after its call, so a much shorter
/// run would miss a part of the cost.
const SECONDS_PER_RUN: u32 = 30;
const RATIO_MAX: f64 = 1.1;

pub(super) fn run(options: &LoadTestOptions) -> anyhow::Result<Value> {
    ensure!(options.pairs > 0, "--pairs must be at least 1");
    let options = LoadTestOptions { calls: options.rate * SECONDS_PER_RUN, ..options.clone() };

    let (mut off, mut on, mut spans) = (Vec::new(), Vec::new(), Vec::new());
    for pair in 0..options.pairs {
        for is_traced in [pair % 2 == 1, pair % 2 == 0] {
            if is_traced {
                let (cpu_ms, spans_per_call) = measure_traced(&options)?;
                on.push(cpu_ms);
                spans.push(spans_per_call);
            } else {
                off.push(cpu_ms_per_call(&options, &[("OTEL_SDK_DISABLED", "true".to_owned())])?);
            }
        }
    }

    let ratios: Vec<f64> = on.iter().zip(&off).map(|(on, off)| round(on / off)).collect();
    let ratio = round(median(ratios.clone()));
    Ok(json!({
        "calls_per_s": options.rate,
        "cpu_ms_per_call": { "off": round(median(off)), "traced": round(median(on)) },
        "spans_per_call": round(median(spans)),
        "ratios": ratios,
        "ratio": ratio,
        "ratio_max": RATIO_MAX,
    }))
}

/// Returns the CPU milliseconds and the spans of a traced call. Fails unless every call was traced.
fn measure_traced(options: &LoadTestOptions) -> anyhow::Result<(f64, f64)> {
    let ports = ReservedPortRange::reserve()?;
    let collector = OtlpReceiver::start_counting(ports.next_port()?)?;
    let environment = [
        ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", collector.endpoint.clone()),
        ("OTEL_TRACES_SAMPLER", "always_on".to_owned()),
    ];
    let cpu_ms = cpu_ms_per_call(options, &environment)?;

    // The warm-up's calls have traces too.
    let calls = u64::from(options.calls + call_setup_benchmark::WARM_UP_CALLS);
    let counts = wait_for("every call's trace arrives", || {
        Some(collector.counts()).filter(|counts| counts.traces >= calls)
    });
    let counts = counts.with_context(|| format!("{:?} for {calls} calls", collector.counts()))?;
    Ok((cpu_ms, counts.spans as f64 / counts.traces as f64))
}

/// Returns the CPU of all the cluster's processes for one call.
fn cpu_ms_per_call(
    options: &LoadTestOptions,
    environment: &[(&str, String)],
) -> anyhow::Result<f64> {
    let layout = ClusterLayout { environment, ..ClusterLayout::default() };
    let report = call_setup_benchmark::run_with_layout(options, &layout)?;
    ensure!(report["failed"] == 0, "{} calls failed", report["failed"]);
    report["cpu_s_per_1000_calls"].as_f64().context("the report has no CPU time")
}
