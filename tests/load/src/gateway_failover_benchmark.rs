//! Benchmarks gateway failover by killing or draining a gateway that has 1,000 connected and 1,000
//! queued calls. It measures lost calls, failover time and audio gaps, and how quickly a BYE is
//! answered after the failover.

use std::{
    collections::BTreeMap,
    net::UdpSocket,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde_json::{Value, json};
use tests::{
    audio::{audio_gap_monitor::AudioGapMonitor, test_tones::G711Law},
    benchmark_statistics::{percentile, round},
    phones::sip_test_phone::{
        CallAnswerPolicy, CallEndReason, SipTestPhone, TestCallState, TestPhoneCall,
    },
};

use super::{
    LoadTestOptions,
    load_test_cluster::{CallAnswerTiming, LoadTestCluster},
};

const GATEWAYS: u16 = 2;
/// ID of the gateway that is killed or drained.
const VICTIM: &str = "g1";
const RATE_PER_S: u64 = 80;
/// Number of connected calls whose audio is monitored for gaps. The same number of queued calls is
/// monitored too.
const MONITORED_CALLS: usize = 20;
const SETTLE: Duration = Duration::from_secs(2);
const TIMEOUT: Duration = Duration::from_secs(60);
/// Number of calls that are hung up after the failover to measure the BYE response time.
const HUNG_UP: usize = 200;
/// Number of calls that are ringing when the gateway is killed.
const RINGING: u32 = 100;

/// The method by which the gateway is taken out of service.
#[derive(Clone, Copy, PartialEq, Eq)]
enum GatewayShutdownMode {
    Killed,
    Drained,
}

pub(super) fn killed(options: &LoadTestOptions) -> anyhow::Result<Value> {
    established(options, GatewayShutdownMode::Killed)
}

pub(super) fn drained(options: &LoadTestOptions) -> anyhow::Result<Value> {
    established(options, GatewayShutdownMode::Drained)
}

fn established(options: &LoadTestOptions, mode: GatewayShutdownMode) -> anyhow::Result<Value> {
    let talking = options.talking as usize;
    let calls = talking + options.talking as usize;
    let (cluster, agents_port) = LoadTestCluster::with_gateways(
        options,
        CallAnswerTiming::OnEntry,
        options.talking,
        GATEWAYS,
    )?;
    let rtp_address = cluster.ports.socket()?.local_addr()?;
    let agents = SipTestPhone::new(
        UdpSocket::bind(("127.0.0.1", agents_port))?,
        rtp_address,
        &[G711Law::Mu],
        CallAnswerPolicy::Answer,
    )?;
    let callers = SipTestPhone::new(
        cluster.ports.socket()?,
        rtp_address,
        &[G711Law::Mu],
        CallAnswerPolicy::Reject(603),
    )?;
    let mut monitor = AudioGapMonitor::default();
    for number in 0..MONITORED_CALLS {
        monitor.add(&caller(number), &callers, true, cluster.ports.socket()?)?;
        monitor.add(&caller(talking + number), &callers, false, cluster.ports.socket()?)?;
        monitor.add(&format!("agent{:04}", number + 1), &agents, true, cluster.ports.socket()?)?;
    }
    place_calls(&cluster, &callers, &agents, calls, talking)?;
    monitor.start(&callers, &agents);
    std::thread::sleep(SETTLE);
    let queue_before = queued_callers(&cluster)?;
    monitor.reset();

    let began = Instant::now();
    let empty_after = match mode {
        GatewayShutdownMode::Killed => {
            kill(Pid::from_raw(i32::try_from(cluster.pid(VICTIM)?)?), Signal::SIGKILL)?;
            None
        }
        GatewayShutdownMode::Drained => {
            cluster.cordctl(&["gateway", "drain", VICTIM, "--deadline", "30s"])?;
            // The command returns when the gateway has been empty for this long.
            Some(began.elapsed().saturating_sub(Duration::from_secs(5)))
        }
    };
    let old = cluster.sip;
    let at_old = |call: &TestPhoneCall| call.state == TestCallState::Up && call.target == old;
    while callers.count(at_old) + agents.count(at_old) > 0 && began.elapsed() < TIMEOUT {
        std::thread::sleep(Duration::from_millis(20));
    }
    std::thread::sleep(SETTLE);
    let moves: Vec<u64> = [&callers, &agents]
        .into_iter()
        .flat_map(|phone| phone.calls())
        .filter_map(|call| {
            call.moved_at.map(|moved| moved.duration_since(began).as_micros() as u64)
        })
        .collect();
    let lost = callers.count(|call| call.state != TestCallState::Up)
        + agents.count(|call| call.state != TestCallState::Up);
    let stranded = callers.count(at_old) + agents.count(at_old);
    let gaps = monitor.gaps();
    let queue_after = queued_callers(&cluster)?;
    let bye = hang_up(&callers, &agents)?;
    let twice = rung_twice(&agents);
    let ms = |us: &[u64]| json!({ "p50": round(percentile(us, 50.0) / 1e3), "p99": round(percentile(us, 99.0) / 1e3), "max": round(percentile(us, 100.0) / 1e3) });
    Ok(json!({
        "talking": talking,
        "waiting": queue_before.len(),
        "lost": lost,
        "still_at_the_old_gateway": stranded,
        "dialogs_moved": moves.len(),
        "moved_after_ms": ms(&moves),
        "sound_gap_talking_ms": ms(&gaps.talking),
        "sound_gap_waiting_ms": ms(&gaps.waiting),
        "line_unchanged": queue_before == queue_after,
        "empty_after_ms": empty_after.map(|took| round(took.as_secs_f64() * 1e3)),
        "bye_answered_ms": ms(&bye),
        "rung_twice": twice,
    }))
}

/// Kills a gateway while agents' phones are still ringing, and counts the calls that end up
/// connected, rejected or stuck.
pub(super) fn setting_up(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let (cluster, agents_port) =
        LoadTestCluster::with_gateways(options, CallAnswerTiming::OnAgent, RINGING, GATEWAYS)?;
    let rtp_address = cluster.ports.socket()?.local_addr()?;
    let agents = SipTestPhone::new(
        UdpSocket::bind(("127.0.0.1", agents_port))?,
        rtp_address,
        &[G711Law::Mu],
        CallAnswerPolicy::Ring,
    )?;
    let callers = SipTestPhone::new(
        cluster.ports.socket()?,
        rtp_address,
        &[G711Law::Mu],
        CallAnswerPolicy::Reject(603),
    )?;
    for number in 0..RINGING {
        callers.call(cluster.sip, "5000", &format!("{}", 200_000 + number));
        std::thread::sleep(Duration::from_millis(2));
    }
    let began = Instant::now();
    while agents.count(|call| call.state == TestCallState::Ringing) < (RINGING / 2) as usize
        && began.elapsed() < TIMEOUT
    {
        std::thread::sleep(Duration::from_millis(1));
    }
    kill(Pid::from_raw(i32::try_from(cluster.pid(VICTIM)?)?), Signal::SIGKILL)?;
    let killed = Instant::now();
    agents.set_policy(CallAnswerPolicy::Answer);
    let is_decided = |call: &TestPhoneCall| !matches!(call.state, TestCallState::Calling);
    while callers.count(is_decided) < RINGING as usize && killed.elapsed() < TIMEOUT {
        std::thread::sleep(Duration::from_millis(20));
    }
    let took = killed.elapsed();
    std::thread::sleep(SETTLE);
    let up = callers.count(|call| call.state == TestCallState::Up);
    let refused =
        callers.count(|call| matches!(call.state, TestCallState::Ended(CallEndReason::Refused(_))));
    let talking = agents.count(|call| call.state == TestCallState::Up);
    Ok(json!({
        "in_set_up": RINGING,
        "connected": up,
        "refused": refused,
        "hanging": callers.count(|call| call.state == TestCallState::Calling),
        // Count the calls that are stuck after receiving only 100 Trying. These may be impossible
        // to fail over, because the gateway may have been killed before it reported them to the
        // cluster.
        "hanging_after_100": callers.count(|call| {
            call.state == TestCallState::Calling && !call.responses.is_empty() && call.responses.iter().all(|(_, status)| *status == 100)
        }),
        "agents_talking": talking,
        "all_decided_after_ms": round(took.as_secs_f64() * 1e3),
    }))
}

/// Places all calls through the first gateway, and waits until `talking` of them have an agent.
pub(super) fn place_calls(
    cluster: &LoadTestCluster,
    callers: &SipTestPhone,
    agents: &SipTestPhone,
    calls: usize,
    talking: usize,
) -> anyhow::Result<()> {
    let began = Instant::now();
    for number in 0..calls {
        let due = began + Duration::from_micros(number as u64 * 1_000_000 / RATE_PER_S);
        std::thread::sleep(due.saturating_duration_since(Instant::now()));
        callers.call(cluster.sip, "5000", &caller(number));
    }
    let up = |call: &TestPhoneCall| call.state == TestCallState::Up;
    while callers.count(up) < calls || agents.count(up) < talking {
        ensure!(
            began.elapsed() < TIMEOUT * 3,
            "only {} of {calls} callers and {} of {talking} agents are connected",
            callers.count(up),
            agents.count(up)
        );
        std::thread::sleep(Duration::from_millis(50));
    }
    Ok(())
}

fn caller(number: usize) -> String {
    format!("{}", 100_000 + number)
}

fn queued_callers(cluster: &LoadTestCluster) -> anyhow::Result<Vec<String>> {
    let out = cluster.cordctl(&["-o", "json", "queue", "show", "load"])?;
    let shown: Value = serde_json::from_slice(&out.stdout).context("queue show printed no JSON")?;
    let rows = shown["waiting"]
        .as_array()
        .context("`waiting` in the output of queue show is not a list")?;
    Ok(rows.iter().filter_map(|row| row["caller"].as_str().map(ToOwned::to_owned)).collect())
}

/// Hangs up some agents and callers and returns the BYE response times in microseconds.
fn hang_up(callers: &SipTestPhone, agents: &SipTestPhone) -> anyhow::Result<Vec<u64>> {
    let up = |phone: &SipTestPhone| {
        phone.calls().into_iter().filter(|call| call.state == TestCallState::Up).collect::<Vec<_>>()
    };
    let (first, second) = (up(agents), up(callers));
    // Agents hang up the oldest calls and callers the newest, so that no call is hung up from both
    // sides.
    let sides = first
        .iter()
        .take(HUNG_UP / 2)
        .map(|call| (agents, call))
        .chain(second.iter().rev().take(HUNG_UP / 2).map(|call| (callers, call)));
    let hung_up: Vec<(&SipTestPhone, &TestPhoneCall)> = sides.collect();
    for (phone, call) in &hung_up {
        phone.hang_up(&call.id);
        std::thread::sleep(Duration::from_millis(10));
    }
    std::thread::sleep(SETTLE);
    let took = hung_up
        .iter()
        .map(|(phone, call)| phone.get_call(&call.id).and_then(|call| call.bye_latency));
    Ok(took.map(|took| took.map_or(u64::MAX / 2, |took| took.as_micros() as u64)).collect())
}

/// Counts the callers for whom more than one agent was rung.
fn rung_twice(agents: &SipTestPhone) -> usize {
    let mut rung = BTreeMap::<String, usize>::new();
    agents.calls().into_iter().for_each(|call| *rung.entry(call.remote_user).or_default() += 1);
    rung.values().filter(|times| **times > 1).count()
}
