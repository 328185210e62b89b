//! Compares the CPU, loss and delay of connected calls with those of rtpengine, a minimal relay and
//! an earlier release.
//!
//! Every leg has its own socket and sends a packet every 20 ms. The agent always uses plain G.711,
//! and the caller's leg has the case's encryption or codec.

mod bare_relay;
mod cordboard_calls;
mod rtp_legs;
mod rtpengine_calls;

use std::{
    collections::BTreeMap,
    io::{Write as _, stderr},
    str::FromStr,
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::{Context as _, bail, ensure};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use rtp_legs::{RtpCall, RtpTraffic};
use serde_json::{Map, Value, json};
use tests::benchmark_statistics::{median, percentile, round};

use super::LoadTestOptions;

const DEFAULT_CASES: [&str; 6] =
    ["g711:100", "g711:800", "g711:2000", "srtp:800", "recording:800", "opus:100"];
/// The range of RTP ports allows no more.
const LEGS_MAX: usize = 3_800;
const SETTLE: Duration = Duration::from_secs(2);
const MEASURE_TIME: Duration = Duration::from_secs(10);

/// What a relay does with the audio besides forwarding it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MediaVariant {
    G711,
    Srtp,
    Recording,
    Opus,
}

/// One row of the report, such as `srtp:800`.
#[derive(Clone, Copy, Debug)]
struct MediaCase {
    variant: MediaVariant,
    legs: usize,
}

/// A running relay whose calls are connected.
trait Relay {
    /// Returns the CPU seconds used so far. `all` is the cost that is compared, and other entries
    /// are reported beside it.
    fn cpu_seconds(&self) -> anyhow::Result<BTreeMap<&'static str, f64>>;
}

type StartRelay =
    fn(&LoadTestOptions, MediaVariant, &mut [RtpCall]) -> anyhow::Result<Box<dyn Relay>>;
/// The figures of one measurement, by name.
type Figures = BTreeMap<&'static str, f64>;

impl FromStr for MediaCase {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> anyhow::Result<Self> {
        let (variant, legs) = text.split_once(':').context("--media must be VARIANT:LEGS")?;
        let variant = match variant {
            "g711" => MediaVariant::G711,
            "srtp" => MediaVariant::Srtp,
            "recording" => MediaVariant::Recording,
            "opus" => MediaVariant::Opus,
            _ => bail!("the variant in --media must be g711, srtp, recording or opus"),
        };
        let legs = legs.parse().ok().filter(|legs| (2..=LEGS_MAX).contains(legs) && legs % 2 == 0);
        let legs = legs
            .with_context(|| format!("--media needs an even number of legs, up to {LEGS_MAX}"))?;
        Ok(Self { variant, legs })
    }
}

pub(super) fn run(options: &LoadTestOptions) -> anyhow::Result<Value> {
    ensure!(options.pairs > 0, "--pairs must be at least 1");
    let (_, open_files_max) = getrlimit(Resource::RLIMIT_NOFILE)?;
    setrlimit(Resource::RLIMIT_NOFILE, open_files_max, open_files_max)?;
    let names = match options.media.is_empty() {
        true => DEFAULT_CASES.map(str::to_owned).to_vec(),
        false => options.media.clone(),
    };
    let cases = names.iter().map(|name| name.parse()).collect::<anyhow::Result<Vec<_>>>()?;
    let mut report = Map::new();
    for (name, case) in names.iter().zip(cases) {
        let rows = compare(options, case).with_context(|| format!("the case {name} failed"))?;
        report.extend(rows.into_iter().map(|(row, value)| (format!("{name} {row}"), value)));
    }
    Ok(report.into())
}

/// Measures each relay once per round, in alternating order, and returns the medians.
fn compare(options: &LoadTestOptions, case: MediaCase) -> anyhow::Result<Vec<(&str, Value)>> {
    let mut relays: Vec<(&str, StartRelay)> =
        vec![("cordboard", cordboard_calls::start), ("rtpengine", rtpengine_calls::start)];
    if options.previous.is_some() {
        relays.insert(0, ("previous", start_previous_release));
    }
    if case.variant == MediaVariant::G711 {
        relays.push(("bare", bare_relay::start));
    }
    let mut rounds = BTreeMap::<&str, Vec<Figures>>::new();
    for _ in 0..options.pairs {
        for (name, start) in &relays {
            let figures = measure(options, case, *start).context(*name)?;
            writeln!(stderr(), "  {case:?} {name}: {figures:.3?}")?;
            rounds.entry(name).or_default().push(figures);
        }
        relays.reverse();
    }
    let ratio = |ours: &str, other: &str| {
        let pairs = rounds["cordboard"].iter().zip(rounds.get(other)?);
        Some(round(median(pairs.map(|(a, b)| a[ours] / b["all"]).collect())))
    };
    let ratios = json!({
        "all_over_previous": ratio("all", "previous"),
        "all_over_rtpengine": ratio("all", "rtpengine"),
        "gateway_over_bare": ratio("gateway", "bare"),
    });
    let medians = |all: &[Figures]| {
        let of = |name: &str| round(median(all.iter().map(|figures| figures[name]).collect()));
        all[0].keys().map(|name| ((*name).to_owned(), of(name).into())).collect::<Map<_, _>>()
    };
    let rows = rounds.iter().map(|(name, all)| (*name, medians(all).into()));
    Ok(rows.chain([("ratios", ratios)]).collect())
}

fn start_previous_release(
    options: &LoadTestOptions,
    variant: MediaVariant,
    calls: &mut [RtpCall],
) -> anyhow::Result<Box<dyn Relay>> {
    let cordboard = options.previous.clone().context("this relay requires --previous")?;
    cordboard_calls::start(&LoadTestOptions { cordboard, ..options.clone() }, variant, calls)
}

/// Returns the loss, the delay, and the CPU in milliseconds per leg and second.
fn measure(
    options: &LoadTestOptions,
    case: MediaCase,
    start: StartRelay,
) -> anyhow::Result<Figures> {
    let calls = (0..case.legs / 2).map(|_| RtpCall::bind());
    let mut calls = calls.collect::<anyhow::Result<Vec<_>>>()?;
    let relay = start(options, case.variant, &mut calls)?;
    let traffic = RtpTraffic::start(calls, case.variant, SETTLE, MEASURE_TIME)?;
    sleep(SETTLE);
    let (before, began) = (relay.cpu_seconds()?, Instant::now());
    sleep(MEASURE_TIME);
    let (mut figures, seconds) = (relay.cpu_seconds()?, began.elapsed().as_secs_f64());
    for (name, used) in &mut figures {
        *used = (*used - before[name]) * 1e3 / seconds / case.legs as f64;
    }
    let totals = traffic.finish()?;
    ensure!(totals.received * 2 > totals.sent, "most of the audio did not arrive");
    let lost = totals.sent.saturating_sub(totals.received);
    figures.extend([
        ("loss_percent", 100.0 * lost as f64 / totals.sent as f64),
        ("delay_p50_ms", percentile(&totals.delays_us, 50.0) / 1e3),
        ("delay_p99_ms", percentile(&totals.delays_us, 99.0) / 1e3),
    ]);
    Ok(figures)
}
