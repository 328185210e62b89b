//! Implements `make load`, the benchmark that produces the figures in docs/reference/performance.md. It runs
//! the Cordboard binaries found next to this executable, on loopback only, with limits on calls and
//! time. It prints a table and one line of JSON, and a missed target does not make it fail.

use std::{io::Write as _, path::PathBuf};

use anyhow::{Context as _, bail};
use load_tests::LoadTestOptions;
use tests::benchmark_statistics;

const USAGE: &str = "\
Benchmarks a local Cordboard cluster. Prints a table and then one line of JSON.

Usage: load [OPTIONS]

Options:
  --only NAME       Run only this scenario (repeatable) [default: all except centre]
  --calls N         Number of calls in setup, history and dialling; also scales direct, steps and answer [default: 6000]
  --rate N          Calls per second in direct, setup, tracing, history and steps; dialling may reach twice this [default: 100]
  --waiting N       Queued callers in queue and music [default: 4000]
  --served N        Callers that agents serve in queue [default: 600]
  --talking N       Connected calls, and as many queued calls, in killed and drained [default: 1000]
  --recorded N      Concurrent calls in recorded-call [default: 100] and recorded-objects [default: 400]
  --call-seconds N  Length of each call in recorded-call and recorded-objects [default: 180]
  --double-talk     Both parties of a recorded call speak throughout, instead of taking turns
  --agents N        Agents and DIDs in centre, with one queue per ten agents [default: 99000]
  --step N          Configuration documents per `cordctl apply` in centre [default: 10000]
  --pairs N         Rounds of each comparison in previous, tracing, media, recorded-call, crowd, steps and legs [default: 5]
  --seats N         Agents in whole-centre; scales its queues, tabs and calls too [default: 10000]
  --centre-rate N   Calls per second in whole-centre, for a machine that carries its tabs but not all its calls
  --audio-calls N   Concurrent calls with audio and recording in whole-centre [default: one per 100 seats]
  --seconds N       Length of the measured steady state in whole-centre [default: 120]
  --logins N        Users in logins [default: 5000]
  --country CODE    Normalise phone numbers for this country, such as DE
  --cordboard FILE  Binary to measure [default: cordboard in this program's directory]
  --previous FILE   Binary of an earlier release, which enables the scenarios previous and recorded-call
  --media CASE      Run only this case of media, such as opus:100 (repeatable): g711, srtp, recording or opus, and the legs
  --gateway-flag F  Extra flag for every gateway (repeatable)
  --help            Print this help

Scenarios:
  direct      Baseline CPU cost of SIPp calling SIPp without Cordboard
  idle        CPU use of a cluster without calls
  setup       Call setup latency and CPU per call, with 500 agents
  previous    Idle CPU, and CPU and latency per call at 20 and 100 calls a second, compared with --previous
  tracing     CPU per call when every call is traced, compared with tracing off
  media       CPU, loss and delay of connected calls, compared with rtpengine, a minimal relay and --previous
  history     Time from the end of a call until its row is in SQLite or PostgreSQL
  dialling    Calls per second and CPU per call of an outbound campaign
  answer      Time from the answer of a campaign's contact until the contact hears the agent
  recorded-call     CPU of all processes for one recorded call and its playback, compared with --previous
  recorded-objects  Objects that recorded calls write, read, list and delete in an S3 bucket
  live-transcripts  The delay and the CPU time of live transcripts for 200 calls, with an instant engine
  fairness    A quiet tenant's latency alone and while another tenant abuses each shared resource
  queue       Time until a free agent rings, queue order and memory per queued call
  music       Memory per queued call with music on hold
  killed      Failover of connected and queued calls when their gateway is killed
  drained     Failover of the same calls after `cordctl gateway drain`
  setting_up  Failover of 100 calls that are ringing when their gateway is killed
  keys        Time from a DTMF digit until the IVR prompt stops and the next one starts
  again       Time until 1,000 IVR callers hear their prompt again after a gateway is killed
  crowd       CPU use of 2,000 callers in IVR menus, compared with music on hold
  steps       CPU per call through three IVR steps, compared with direct routing
  apply       Time to apply an IVR flow with 500 steps and 1,000 prompts
  first-page  Time to load the login page and an agent's desk in a browser
  logins      Rate and CPU of password logins from one address, and throttling of guesses
  whole-centre      CPU, memory and latency of a whole centre with open tabs, and recovery from a killed desk server
  units       CPU of lists and live views with 10,000 agents, with and without 50 business units
  legs        Gateway CPU per call leg for WebRTC, SRTP and plain RTP
  centre      Time to configure, change, query and restart a very large contact centre";

fn main() -> anyhow::Result<()> {
    let mut options = LoadTestOptions::default();
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        let mut value =
            || arguments.next().with_context(|| format!("{argument} requires a value\n{USAGE}"));
        match argument.as_str() {
            "--only" => options.only.push(value()?),
            "--calls" => options.calls = value()?.parse()?,
            "--rate" => options.rate = value()?.parse()?,
            "--waiting" => options.waiting = value()?.parse()?,
            "--talking" => options.talking = value()?.parse()?,
            "--recorded" => options.recorded = Some(value()?.parse()?),
            "--call-seconds" => options.call_seconds = Some(value()?.parse()?),
            "--double-talk" => options.is_double_talk = true,
            "--served" => options.served = value()?.parse()?,
            "--agents" => options.agents = value()?.parse()?,
            "--step" => options.step = value()?.parse()?,
            "--pairs" => options.pairs = value()?.parse()?,
            "--seats" => options.seats = value()?.parse()?,
            "--centre-rate" => options.centre_rate = Some(value()?.parse()?),
            "--audio-calls" => options.audio_calls = Some(value()?.parse()?),
            "--seconds" => options.seconds = value()?.parse()?,
            "--logins" => options.logins = value()?.parse()?,
            "--country" => options.country = value()?,
            "--cordboard" => options.cordboard = PathBuf::from(value()?),
            "--previous" => options.previous = Some(PathBuf::from(value()?)),
            "--media" => options.media.push(value()?),
            "--gateway-flag" => options.gateway_flags.push(value()?),
            "--help" => return Ok(writeln!(std::io::stdout(), "{USAGE}")?),
            _ => bail!("unknown argument {argument}\n{USAGE}"),
        }
    }
    options.cordboard = load_tests::binary_to_measure(&options.cordboard)?;
    let report = load_tests::run(&options, &mut |line| {
        let _ = writeln!(std::io::stderr(), "{line}");
    })?;
    let mut out = std::io::stdout().lock();
    writeln!(out, "{}\n{}", benchmark_statistics::table(&report), report)?;
    Ok(())
}
