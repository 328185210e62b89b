//! The `make load` benchmarks. Each scenario runs against a fresh cluster and takes its
//! measurements from the network and from `/proc`.

mod baseline_benchmark;
mod call_setup_benchmark;
mod campaign_benchmark;
mod centre_phones;
mod conversation_audio;
mod desk_client;
mod fairness_benchmark;
mod gateway_failover_benchmark;
mod history_lag_benchmark;
mod ivr_apply_benchmark;
mod ivr_menu_benchmark;
mod large_config_benchmark;
mod load_test_cluster;
mod load_test_phones;
mod login_benchmark;
mod measurements;
mod media_benchmark;
mod minimal_sip_parser;
mod postgres_server;
mod process_usage;
mod queue_benchmark;
mod real_browsers;
mod recorded_call_benchmark;
mod release_comparison;
pub mod replication_benchmarks;
mod role_usage;
mod sipp_load_generator;
mod tracing_benchmark;
mod webrtc_cpu_benchmark;
mod whole_centre_benchmark;

use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};
use tests::benchmark_statistics;

/// Options for the load tests.
#[derive(Clone, Debug)]
pub struct LoadTestOptions {
    /// Path of the `cordboard` binary to measure.
    pub cordboard: PathBuf,
    /// Path of an earlier release's `cordboard` binary, for `previous` and `recorded-call`.
    pub previous: Option<PathBuf>,
    /// Extra flags for every gateway.
    pub gateway_flags: Vec<String>,
    /// The cases of the `media` scenario, such as `srtp:800`. An empty list selects the usual ones.
    pub media: Vec<String>,
    /// Names of the scenarios to run. An empty list selects all except `centre`.
    pub only: Vec<String>,
    /// Number of calls in the call setup scenario.
    pub calls: u32,
    /// Calls per second in the call setup scenario.
    pub rate: u32,
    /// Number of callers who wait in the queue during the `queue` and `music` scenarios.
    pub waiting: u32,
    /// Number of connected calls in the gateway failover scenarios. The same number of calls waits
    /// in the queue.
    pub talking: u32,
    /// Number of concurrent calls in `recorded-call` and `recorded-objects`, which have their own defaults.
    pub recorded: Option<u32>,
    /// The length of those calls.
    pub call_seconds: Option<u32>,
    /// Whether both parties of a recorded call speak throughout, instead of taking turns.
    pub is_double_talk: bool,
    /// Number of callers that agents serve during the queue scenario.
    pub served: u32,
    /// Number of agents in the `centre` scenario, which benchmarks a contact centre of maximum
    /// size. It also configures one phone number per agent and one queue per ten agents.
    pub agents: u32,
    /// Number of YAML configuration resources per `cordctl apply` in the `centre` scenario, which
    /// benchmarks a contact centre of maximum size.
    pub step: u32,
    /// Number of repetitions in benchmarks that compare the CPU cost of two variants, such as SRTP
    /// and WebRTC. Each repetition measures both variants.
    pub pairs: u32,
    /// Number of agents in the `whole-centre` scenario, to which all its other sizes are proportional.
    pub seats: u32,
    /// Its calls per second. The default is 56 for 10,000 seats.
    pub centre_rate: Option<u32>,
    /// Number of its concurrent calls that carry audio and are recorded. The default is one per 100 seats.
    pub audio_calls: Option<u32>,
    /// How long its steady state is measured.
    pub seconds: u32,
    /// Number of users in the `logins` scenario.
    pub logins: u32,
    /// Country code for phone number normalization, such as DE. An empty string disables
    /// normalization.
    pub country: String,
}

impl Default for LoadTestOptions {
    fn default() -> Self {
        Self {
            cordboard: PathBuf::new(),
            previous: None,
            gateway_flags: Vec::new(),
            media: Vec::new(),
            only: Vec::new(),
            calls: 6_000,
            rate: 100,
            waiting: 4_000,
            talking: 1_000,
            recorded: None,
            call_seconds: None,
            is_double_talk: false,
            served: 600,
            // The product's limit is 100,000 agents. Leave room for the agents that the test
            // cluster starts with.
            agents: 99_000,
            step: 10_000,
            pairs: 5,
            seats: 10_000,
            centre_rate: None,
            audio_calls: None,
            seconds: 120,
            logins: 5_000,
            country: String::new(),
        }
    }
}

/// Returns the named `cordboard` binary, or by default the one in this program's directory. Fails
/// if it does not exist.
pub fn binary_to_measure(named: &Path) -> anyhow::Result<PathBuf> {
    let binary = match named.as_os_str().is_empty() {
        true => std::env::current_exe()?.with_file_name("cordboard"),
        false => named.to_owned(),
    };
    anyhow::ensure!(binary.is_file(), "{} is not built: run `make build`", binary.display());
    Ok(binary)
}

/// Runs the selected scenarios in order and stops at the first that cannot be completed.
pub fn run(options: &LoadTestOptions, log: &mut dyn FnMut(&str)) -> anyhow::Result<Value> {
    let mut report = Map::new();
    report.insert("machine".into(), benchmark_statistics::machine());
    let mut scenario = |name: &str,
                        run: &dyn Fn(&LoadTestOptions) -> anyhow::Result<Value>|
     -> anyhow::Result<()> {
        if options.only.is_empty() || options.only.iter().any(|only| only == name) {
            log(&format!("{name} ..."));
            report.insert(name.into(), run(options)?);
        }
        Ok(())
    };
    scenario("direct", &baseline_benchmark::run)?;
    scenario("idle", &call_setup_benchmark::idle)?;
    scenario("setup", &call_setup_benchmark::run)?;
    if options.previous.is_some() || options.only.iter().any(|only| only == "previous") {
        scenario("previous", &release_comparison::run)?;
    }
    scenario("tracing", &tracing_benchmark::run)?;
    scenario("media", &media_benchmark::run)?;
    scenario("history", &history_lag_benchmark::run)?;
    scenario("dialling", &campaign_benchmark::dial_rate)?;
    scenario("answer", &campaign_benchmark::answer_latency)?;
    if options.previous.is_some() || options.only.iter().any(|only| only == "recorded-call") {
        scenario("recorded-call", &recorded_call_benchmark::cpu)?;
    }
    scenario("recorded-objects", &recorded_call_benchmark::objects)?;
    scenario("live-transcripts", &recorded_call_benchmark::live_transcripts::run)?;
    scenario("fairness", &fairness_benchmark::run)?;
    scenario("queue", &queue_benchmark::queue)?;
    scenario("music", &queue_benchmark::music)?;
    scenario("killed", &gateway_failover_benchmark::killed)?;
    scenario("drained", &gateway_failover_benchmark::drained)?;
    scenario("setting_up", &gateway_failover_benchmark::setting_up)?;
    scenario("keys", &ivr_menu_benchmark::dtmf_latency)?;
    scenario("again", &ivr_menu_benchmark::failover_replay)?;
    scenario("crowd", &ivr_menu_benchmark::menu_cpu)?;
    scenario("steps", &ivr_menu_benchmark::flow_cpu)?;
    scenario("expressions", &ivr_menu_benchmark::expression_cpu)?;
    scenario("apply", &ivr_apply_benchmark::apply)?;
    scenario("first-page", &real_browsers::first_page)?;
    scenario("logins", &login_benchmark::run)?;
    scenario("whole-centre", &whole_centre_benchmark::run)?;
    scenario("units", &whole_centre_benchmark::business_units::run)?;
    scenario("legs", &webrtc_cpu_benchmark::run)?;
    // The `centre` scenario, which configures a contact centre of maximum size, takes minutes and
    // runs only on request.
    if options.only.iter().any(|only| only == "centre") {
        scenario("centre", &large_config_benchmark::run)?;
    }
    if let Some(unknown) = options.only.iter().find(|name| !report.contains_key(*name)) {
        anyhow::bail!("there is no scenario {unknown}; --help lists them");
    }
    Ok(json!(report))
}
