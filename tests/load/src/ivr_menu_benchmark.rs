//! Benchmarks IVR menus: DTMF response time, prompt replay after a gateway failover, and CPU cost
//! compared with queue music and direct routing.

use std::{
    fs,
    net::SocketAddr,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde_json::{Value, json};
use tests::{
    audio::{ivr_media::IvrMediaSocket, test_tones},
    benchmark_statistics::{percentile, ratio, round},
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState},
};

use super::{
    LoadTestOptions,
    load_test_cluster::{CallAnswerTiming, LoadTestCluster, QUEUE_DID},
    load_test_phones::{CallerLoadProfile, SimulatedCallerGroup},
    process_usage::{cpu, cpu_delta},
    sipp_load_generator::SippLoadGenerator,
};

/// The benchmark's IVR prompts, as (name, tone frequency in hertz, length in milliseconds).
///
/// The 60-second prompts are long enough that a DTMF digit always interrupts them. The 8-second
/// prompts match the length of a typical spoken menu with four options.
const PROMPTS: [(&str, u32, usize); 5] = [
    ("first", 700, 60_000),
    ("second", 1_700, 60_000),
    ("menu", 700, 8_000),
    ("hello", 700, 400),
    ("choose", 1_100, 8_000),
];
const FLOWS: &str = "\
kind: Flow
name: keys
steps:
  - label: first
    ask: first
    keys: { 1: { jump: second }, 2: { queue: load } }
    otherwise: { jump: first }
  - label: second
    ask: second
    keys: { 1: { jump: first }, 2: { queue: load } }
    otherwise: { jump: second }
---
kind: Flow
name: menu
steps:
  - label: menu
    ask: menu
    keys: { 1: { queue: load } }
    otherwise: { jump: menu }
---
kind: Flow
name: steps
steps:
  - say: hello
  - ask: choose
    keys: { 1: { jump: chosen } }
  - { label: chosen, queue: load }
";
/// The flow `computed` tests each of these four times. None holds, so the call runs all of them.
const CONDITIONS: [&str; 5] = [
    "caller in tables.customers",
    "tables.customers[number].limit < now.minute",
    "queues.load.waiting > 100000 || queues.load.logged_in == 0",
    "caller.startsWith('+1') && now.hour >= 17",
    "has(vars.tier) && vars.tier == 'gold'",
];
const NUMBERS: [(&str, &str); 5] = [
    (DTMF_FLOW_DID, "keys"),
    (MENU_FLOW_DID, "menu"),
    (THREE_STEP_FLOW_DID, "steps"),
    (PLAIN_FLOW_DID, "plain"),
    (COMPUTED_FLOW_DID, "computed"),
];
const PLAIN_FLOW_DID: &str = "5004";
const COMPUTED_FLOW_DID: &str = "5005";
const DTMF_FLOW_DID: &str = "5001";
const MENU_FLOW_DID: &str = "5002";
const THREE_STEP_FLOW_DID: &str = "5003";

/// Number of callers in the DTMF latency benchmark. Each sends `PRESSES` digits.
const DTMF_CALLERS: usize = 20;
const PRESSES: usize = 50;
/// Pause between consecutive DTMF digits across all simulated callers.
const DIGIT_INTERVAL: Duration = Duration::from_millis(50);
/// Number of callers who are listening to an IVR menu when their gateway is killed.
const FAILOVER_CALLERS: usize = 1_000;
/// Number of concurrent callers used to compare the CPU cost of IVR menus with that of queue music.
const CONCURRENT_CALLERS: u32 = 2_000;
const ARRIVALS_PER_S: u32 = 200;
const SETTLE: Duration = Duration::from_secs(3);
const MEASURE_TIME: Duration = Duration::from_secs(15);
const TIMEOUT: Duration = Duration::from_secs(60);
/// Number of agents, all of whom answer immediately.
const AGENTS: u32 = 500;
/// Delay before a caller sends a DTMF digit, chosen so that the IVR greeting has ended and the menu
/// has started.
const DIGIT_DELAY: Duration = Duration::from_millis(700);
const TALK_TIME: Duration = Duration::from_millis(1_000);

/// Starts a cluster with the IVR flows and waits until its gateways have all prompt audio.
fn start_cluster(
    options: &LoadTestOptions,
    agents: u32,
    gateways: u16,
) -> anyhow::Result<(LoadTestCluster, u16)> {
    let (cluster, agents_port) =
        LoadTestCluster::with_gateways(options, CallAnswerTiming::OnEntry, agents, gateways)?;
    let folder = cluster.directory().join("menus");
    fs::create_dir_all(&folder)?;
    let mut yaml = FLOWS.to_owned() + &expression_documents();
    for (name, hz, ms) in PROMPTS {
        test_tones::write_wav(&folder.join(format!("{name}.wav")), hz, ms)?;
        yaml += &format!("---\nkind: Prompt\nname: {name}\nfile: {name}.wav\n");
    }
    for (number, flow) in NUMBERS {
        yaml += &format!("---\nkind: Number\nname: \"{number}\"\nroute: {{ flow: {flow} }}\n");
    }
    let file = folder.join("menus.yaml");
    fs::write(&file, yaml)?;
    cluster.cordctl(&["apply", "--wait", "-f", &file.display().to_string()])?;
    let began = Instant::now();
    while cluster.metric("cordboard_gateway_prompts_missing") > 0.0 {
        ensure!(
            began.elapsed() < TIMEOUT,
            "timed out waiting for the gateways to load the prompts"
        );
        std::thread::sleep(Duration::from_millis(50));
    }
    std::thread::sleep(SETTLE);
    Ok((cluster, agents_port))
}

/// Returns a table of 10,000 rows, a flow with 20 expressions, and one without any.
fn expression_documents() -> String {
    let rows: Vec<String> = (1..=10_000).map(|key| format!("'{key}': {{ limit: 100 }}")).collect();
    let steps =
        CONDITIONS.map(|it| format!("{{ when: {{ expr: \"{it}\" }}, hang-up: true }}, ")).concat();
    [
        format!("--- {{ kind: Table, name: customers, rows: {{ {} }} }}\n", rows.join(", ")),
        format!(
            "--- {{ kind: Flow, name: computed, steps: [{}{{ queue: load }}] }}\n",
            steps.repeat(4)
        ),
        "--- { kind: Flow, name: plain, steps: [{ queue: load }] }\n".to_owned(),
    ]
    .concat()
}

fn ms(times: &[Duration]) -> Value {
    let us: Vec<u64> = times.iter().map(|time| time.as_micros() as u64).collect();
    let ms = |percent| round(percentile(&us, percent) / 1e3);
    json!({ "p50": ms(50.0), "p99": ms(99.0), "max": ms(100.0), "times": us.len() })
}

/// Places a call, waits for a prompt and returns the gateway's RTP address.
fn call_and_wait_for_prompt(
    cluster: &LoadTestCluster,
    callers: &SipTestPhone,
    ivr_media: &IvrMediaSocket,
    number: &str,
    caller: usize,
) -> anyhow::Result<SocketAddr> {
    let call = callers.call(cluster.sip, number, &format!("{}", 100_000 + caller));
    let up = callers.wait_with_timeout(&call, "the call is answered", TIMEOUT, |call| {
        call.state == TestCallState::Up
    })?;
    let media = up.media.context("the SDP answer has no media address")?;
    wait("the first prompt", || ivr_media.tone_from(media))?;
    Ok(media)
}

fn wait<T>(description: &str, mut poll: impl FnMut() -> Option<T>) -> anyhow::Result<T> {
    let began = Instant::now();
    loop {
        if let Some(found) = poll() {
            return Ok(found);
        }
        ensure!(began.elapsed() < TIMEOUT, "timed out waiting for {description}");
        std::thread::sleep(Duration::from_millis(2));
    }
}

/// Measures how soon a DTMF digit stops the current prompt and starts the next one.
pub(super) fn dtmf_latency(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let (cluster, _) = start_cluster(options, 0, 1)?;
    let ivr_media = IvrMediaSocket::new(cluster.ports.socket()?)?;
    let callers = SipTestPhone::new(
        cluster.ports.socket()?,
        ivr_media.address,
        &[test_tones::G711Law::Mu],
        CallAnswerPolicy::Reject(603),
    )?;
    let mut listening = Vec::new();
    for caller in 0..DTMF_CALLERS {
        let media =
            call_and_wait_for_prompt(&cluster, &callers, &ivr_media, DTMF_FLOW_DID, caller)?;
        ivr_media.send_silence(media);
        listening.push(media);
    }
    std::thread::sleep(SETTLE);
    let (mut stopped, mut began) = (Vec::new(), Vec::new());
    for _ in 0..PRESSES {
        for media in &listening {
            let before = ivr_media
                .tone_from(*media)
                .context("no prompt was received before the DTMF digit")?;
            ivr_media.send_digit(*media, 1, Duration::ZERO);
            let other = wait("the next prompt", || {
                ivr_media.tone_from(*media).filter(|heard| heard.since > before.since)
            })?;
            let pressed = ivr_media.digit_sent_at(*media).context("the DTMF digit was not sent")?;
            let last =
                other.previous_until.context("no audio was received before the next prompt")?;
            stopped.push(last.saturating_duration_since(pressed));
            began.push(other.since.saturating_duration_since(pressed));
            std::thread::sleep(DIGIT_INTERVAL);
        }
    }
    Ok(json!({
        "callers": DTMF_CALLERS,
        "key_to_last_sound_ms": ms(&stopped),
        "key_to_next_prompt_ms": ms(&began),
    }))
}

/// Kills the gateway while callers are in a menu and measures how soon they hear the prompt again.
pub(super) fn failover_replay(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let (cluster, _) = start_cluster(options, 0, 2)?;
    let ivr_media = IvrMediaSocket::new(cluster.ports.socket()?)?;
    let callers = SipTestPhone::new(
        cluster.ports.socket()?,
        ivr_media.address,
        &[test_tones::G711Law::Mu],
        CallAnswerPolicy::Reject(603),
    )?;
    let began = Instant::now();
    for caller in 0..FAILOVER_CALLERS {
        let due = began
            + Duration::from_micros(caller as u64 * 1_000_000 / u64::from(ARRIVALS_PER_S / 2));
        std::thread::sleep(due.saturating_duration_since(Instant::now()));
        callers.call(cluster.sip, MENU_FLOW_DID, &format!("{}", 100_000 + caller));
    }
    wait("all callers to reach the IVR menu", || {
        (callers.count(|call| call.state == TestCallState::Up) == FAILOVER_CALLERS).then_some(())
    })?;
    std::thread::sleep(SETTLE);
    kill(Pid::from_raw(i32::try_from(cluster.pid("g1")?)?), Signal::SIGKILL)?;
    let killed = Instant::now();
    // Wait until every caller hears the prompt again. Tones are tracked by RTP source port, and the
    // new gateway uses different ports, so each call that has failed over shows up as a new tone.
    while ivr_media.tones_started_after(killed).len() < FAILOVER_CALLERS
        && killed.elapsed() < TIMEOUT
    {
        std::thread::sleep(Duration::from_millis(20));
    }
    let heard: Vec<_> = ivr_media
        .tones_started_after(killed)
        .iter()
        .map(|again| again.duration_since(killed))
        .collect();
    Ok(json!({
        "in_menus": FAILOVER_CALLERS,
        "lost": FAILOVER_CALLERS - callers.count(|call| call.state == TestCallState::Up),
        "heard_again_after_ms": ms(&heard),
    }))
}

/// Compares the CPU usage of callers in menus with that of the same number on queue music.
pub(super) fn menu_cpu(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let (cluster, _) = start_cluster(options, 0, 1)?;
    // This socket only absorbs the gateway's RTP. It is never read, so the kernel drops packets
    // when its buffer is full.
    let rtp_sink = cluster.ports.socket()?;
    let rtp_port = rtp_sink.local_addr()?.port();
    let percent = |number| -> anyhow::Result<f64> {
        let stay = Duration::from_secs(u64::from(CONCURRENT_CALLERS / ARRIVALS_PER_S))
            + SETTLE * 2
            + MEASURE_TIME;
        let callers = CallerLoadProfile {
            to: cluster.sip,
            number,
            count: CONCURRENT_CALLERS,
            rate: ARRIVALS_PER_S,
            talk_time: Some(stay),
            rtp_port,
            dtmf: None,
        };
        let callers = SimulatedCallerGroup::start(cluster.ports.socket()?, callers)?;
        wait("all calls to be answered", || {
            (callers.stats().answered == CONCURRENT_CALLERS).then_some(())
        })?;
        std::thread::sleep(SETTLE);
        let (began, used) = (Instant::now(), cpu(&cluster.processes)?);
        std::thread::sleep(MEASURE_TIME);
        let used: f64 = cpu_delta(&used, &cpu(&cluster.processes)?).values().sum();
        let percent = used * 100.0 / began.elapsed().as_secs_f64();
        let caller_stats = callers.stats();
        ensure!(
            caller_stats.ended == 0 && caller_stats.failed == 0,
            "{} calls ended and {} failed during the measurement",
            caller_stats.ended,
            caller_stats.failed
        );
        wait("all calls to end", || (callers.stats().ended == CONCURRENT_CALLERS).then_some(()))?;
        Ok(percent)
    };
    let pairs =
        measure_alternately(options.pairs, || percent(QUEUE_DID), || percent(MENU_FLOW_DID))?;
    let mean =
        |of: fn(&(f64, f64)) -> f64| round(pairs.iter().map(of).sum::<f64>() / pairs.len() as f64);
    Ok(json!({
        "callers": CONCURRENT_CALLERS,
        "music_cpu_percent": mean(|pair| pair.0),
        "menu_cpu_percent": mean(|pair| pair.1),
        "menu_over_music": ratio(&pairs),
    }))
}

/// Compares the CPU cost of a call through three IVR steps with that of a call routed directly to
/// an agent.
pub(super) fn flow_cpu(options: &LoadTestOptions) -> anyhow::Result<Value> {
    compare_calls(options, QUEUE_DID, (THREE_STEP_FLOW_DID, Some(DIGIT_DELAY)))
}

/// Compares the CPU cost of a call through 20 expressions with that of a call through none.
pub(super) fn expression_cpu(options: &LoadTestOptions) -> anyhow::Result<Value> {
    compare_calls(options, PLAIN_FLOW_DID, (COMPUTED_FLOW_DID, None))
}

/// The second number's callers may press a key after a delay.
fn compare_calls(
    options: &LoadTestOptions,
    straight: &'static str,
    (steps, press): (&'static str, Option<Duration>),
) -> anyhow::Result<Value> {
    let (cluster, agents_port) = start_cluster(options, AGENTS, 1)?;
    let dir = tempfile::Builder::new().prefix("cb-sipp-").tempdir_in("/tmp")?;
    let agents = SippLoadGenerator::agents(dir.path(), agents_port)?;
    let ivr_media = IvrMediaSocket::new(cluster.ports.socket()?)?;
    let count = (options.calls / 10).max(1);
    let calls = |number, press: Option<Duration>| -> anyhow::Result<f64> {
        let callers = CallerLoadProfile {
            to: cluster.sip,
            number,
            count,
            rate: options.rate,
            talk_time: Some(press.unwrap_or_default() + TALK_TIME),
            rtp_port: ivr_media.address.port(),
            dtmf: press.map(|after| (after, ivr_media.clone())),
        };
        let (began, used) = (Instant::now(), cpu(&cluster.processes)?);
        let callers = SimulatedCallerGroup::start(cluster.ports.socket()?, callers)?;
        wait("all calls to end", || {
            (callers.stats().ended + callers.stats().failed == count).then_some(())
        })?;
        ensure!(callers.stats().failed == 0, "{} calls failed", callers.stats().failed);
        // Sleep so that every measurement takes the same total time, whether its calls use the IVR
        // or are routed directly. The cluster's idle CPU usage then adds the same amount to each.
        let all =
            Duration::from_secs(u64::from(count / options.rate)) + DIGIT_DELAY + TALK_TIME * 2;
        std::thread::sleep(all.saturating_sub(began.elapsed()));
        Ok(cpu_delta(&used, &cpu(&cluster.processes)?).values().sum::<f64>() * 1_000.0
            / f64::from(count))
    };
    let (direct, through) = (|| calls(straight, None), || calls(steps, press));
    // Direct routing and the IVR flow each run once unmeasured to warm up the cluster.
    direct()?;
    through()?;
    let pairs = measure_alternately(options.pairs, direct, through)?;
    std::thread::sleep(Duration::from_millis(1_200));
    let mean =
        |of: fn(&(f64, f64)) -> f64| round(pairs.iter().map(of).sum::<f64>() / pairs.len() as f64);
    Ok(json!({
        "calls": count * 2 * options.pairs,
        "reached_an_agent": agents.counters().successful.saturating_sub(u64::from(count) * 2),
        "straight_cpu_ms": mean(|pair| pair.0),
        "steps_cpu_ms": mean(|pair| pair.1),
        "steps_over_straight": ratio(&pairs),
    }))
}

/// Runs two measurements repeatedly and returns `pairs` pairs of results. It alternates which
/// measurement goes first, to avoid an ordering bias.
fn measure_alternately(
    pairs: u32,
    one: impl Fn() -> anyhow::Result<f64>,
    other: impl Fn() -> anyhow::Result<f64>,
) -> anyhow::Result<Vec<(f64, f64)>> {
    let pair = |number: u32| match number % 2 {
        0 => one().and_then(|one| Ok((one, other()?))),
        _ => other().and_then(|other| Ok((one()?, other))),
    };
    (0..pairs).map(pair).collect()
}
