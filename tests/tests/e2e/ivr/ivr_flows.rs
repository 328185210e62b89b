//! Tests IVR flows by listening to the audio that the caller receives. Each recorded prompt is a
//! tone of a different frequency. Text-to-speech prompts are checked with speech recognition.

use std::{
    fs,
    net::TcpListener,
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use nix::sys::signal::Signal;
use tests::{
    audio::{
        speech_recognition::recognise_sentence,
        test_tones::{self, G711Law},
    },
    condition_polling::{DEFAULT_TIMEOUT, wait_for, wait_for_command},
    http_client,
    phones::{sip_test_phone::TestCallState, test_caller::TestCaller},
    port_reservation::ReservedPortRange,
    processes::{
        cluster_process::ClusterProcess,
        dev_cluster::{DevCluster, DevClusterOptions},
    },
};

const HELLO_HZ: u32 = 700;
const CHOOSE_HZ: u32 = 1_100;
/// A frequency that is always present in the built-in music on hold, which shows that a caller has
/// reached a queue.
const MUSIC_HZ: f64 = 262.0;

const CONFIG: &str = "\
kind: Number
name: \"5002\"
route: { flow: front }
---
kind: Queue
name: support
---
kind: Queue
name: sales
---
kind: Prompt
name: hello
file: hello.wav
---
kind: Prompt
name: choose
file: choose.wav
---
kind: Prompt
name: closed-today
text: We are closed today.
---
kind: Flow
name: front
steps:
  - say: hello
  - ask: choose
    wait: 5s
    tries: 2
    keys:
      1: { queue: sales }
      2: { queue: support }
    otherwise: { hang-up: closed-today }
";

/// Starts a cluster with this configuration and waits until all gateways have the prompt audio.
fn start_cluster(
    nodes: u64,
    gateways: u16,
    config: &str,
) -> anyhow::Result<(DevCluster, TestCaller)> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let mut cluster = DevCluster::start_on(
        ports,
        DevClusterOptions {
            nodes,
            gateways,
            ..DevClusterOptions::with_config("kind: Queue\nname: support\n")
        },
    )?;
    let folder = cluster.dir().join("centre");
    fs::create_dir_all(&folder)?;
    for (name, hz, seconds) in [("hello", HELLO_HZ, 2), ("choose", CHOOSE_HZ, 3), ("silence", 0, 1)]
    {
        test_tones::write_wav(&folder.join(format!("{name}.wav")), hz, seconds * 1_000)?;
    }
    fs::write(folder.join("centre.yaml"), config)?;
    let file = folder.join("centre.yaml").display().to_string();
    let applied = cluster.cordctl(&["apply", "--wait", "--timeout", "60", "-f", &file])?;
    ensure!(applied.status.success(), "{}", String::from_utf8_lossy(&applied.stderr));
    for gateway in 1..=gateways {
        wait_for("the gateway has all prompts", || {
            let missing =
                cluster.metric(&format!("g{gateway}"), "cordboard_gateway_prompts_missing").ok()?;
            let version = cluster
                .metric(&format!("g{gateway}"), "cordboard_gateway_directory_version")
                .ok()?;
            let is_latest = (1..=nodes).all(|node| {
                cluster.metric(&format!("n{node}"), "cordboard_node_directory_version").ok()
                    == Some(version)
            });
            (missing == 0.0 && is_latest).then_some(())
        })?;
    }
    Ok((cluster, caller))
}

#[test]
fn dtmf_digit_routes_caller_to_chosen_queue() -> anyhow::Result<()> {
    let (cluster, caller) = start_cluster(1, 1, &CONFIG.replace("wait: 5s", "wait: 1s"))?;
    let (call, _) = caller.call(cluster.sip(1), "5002")?;
    caller.wait_for_tone("the greeting", HELLO_HZ.into())?;
    caller.wait_for_tone("the IVR menu prompt after the greeting", CHOOSE_HZ.into())?;
    let pressed = Instant::now();
    caller.rtp.send_dtmf(1);
    caller.wait_for_tone("music on hold", MUSIC_HZ)?;
    ensure!(
        pressed.elapsed() < Duration::from_secs(3),
        "the DTMF digit did not interrupt the menu prompt: {:?}",
        pressed.elapsed()
    );
    wait_for_command("the caller is in the sales queue", || {
        Some(cluster.queued_callers("sales").ok()?).filter(|queued| queued.len() == 1)
    })?;
    caller.phone.hang_up(&call);
    // The second call sends a DTMF digit during the greeting. It must interrupt the greeting and
    // select an option in the menu that follows.
    let (early, _) = caller.call(cluster.sip(1), "5002")?;
    caller.wait_for_tone("the greeting", HELLO_HZ.into())?;
    caller.rtp.send_dtmf(2);
    // Wait until the last RTP packet of the DTMF digit has been sent. Any leftover packets would be
    // taken for a digit in the next call.
    wait_for("the DTMF digit has been sent completely", || {
        caller.rtp.is_dtmf_sent().then_some(())
    })?;
    wait_for_command("the caller is in the support queue", || {
        Some(cluster.queued_callers("support").ok()?).filter(|queued| queued.len() == 1)
    })?;
    caller.phone.hang_up(&early);
    // A silent caller hears the menu again and then a TTS goodbye before the call ends.
    let (silent, _) = caller.call(cluster.sip(1), "5002")?;
    let ended = caller.phone.wait_with_timeout(
        &silent,
        "the IVR flow hangs up on the silent caller",
        Duration::from_secs(40),
        |call| matches!(call.state, TestCallState::Ended(_)),
    );
    ended?;
    check_prompt_commands(&cluster)
}

/// Checks that `cordctl prompt` creates a prompt from one of Asterisk's headerless files, lists its
/// length and refuses a damaged file.
fn check_prompt_commands(cluster: &DevCluster) -> anyhow::Result<()> {
    let add = |file: &str, bytes: &[u8]| {
        let path = cluster.dir().join(file);
        fs::write(&path, bytes)?;
        cluster.cordctl(&["prompt", "add", "jingle", &path.to_string_lossy()])
    };
    let added = add("jingle.ulaw", &test_tones::sine_second(HELLO_HZ, 8_000.0, G711Law::Mu))?;
    ensure!(added.status.success(), "{}", String::from_utf8_lossy(&added.stderr));
    cluster.query_until(&["prompt", "list"], |prompts| {
        let mut prompts = prompts.as_array().into_iter().flatten();
        prompts.any(|prompt| prompt["name"] == "jingle" && prompt["length_ms"] == 1_000)
    })?;
    let csv = cluster.cordctl(&["-o", "csv", "prompt", "list", "--sort-by", "name"])?;
    ensure!(csv.status.success(), "{}", String::from_utf8_lossy(&csv.stderr));
    ensure!(String::from_utf8_lossy(&csv.stdout).contains("\nhello,"));
    let whole = fs::read(cluster.dir().join("centre/hello.wav"))?;
    let refused = add("jingle.wav", &whole[..whole.len() / 2])?;
    let error = String::from_utf8_lossy(&refused.stderr);
    ensure!(!refused.status.success() && error.contains("is truncated"), "{error}");
    Ok(())
}

#[test]
fn callers_of_a_starting_gateway_get_their_prompts_and_their_music() -> anyhow::Result<()> {
    let queue = "--- { kind: Queue, name: music, music: choose }\n\
                 --- { kind: Number, name: '5003', route: { queue: music } }\n";
    let (mut cluster, caller) = start_cluster(1, 1, &format!("{CONFIG}{queue}"))?;
    let queued = TestCaller::open(&cluster.ports)?;
    let http = cluster.http_address("g1")?;
    let mut gateway = ClusterProcess::take_over(&mut cluster, "g1")?;
    gateway.stop(Signal::SIGKILL)?;

    // The first download waits for this node, which never responds.
    let hung = TcpListener::bind("127.0.0.1:0")?;
    let nodes = gateway.arguments.iter_mut().skip_while(|it| *it != "--nodes").nth(1);
    nodes.context("the gateway has nodes")?.insert_str(0, &format!("{},", hung.local_addr()?));
    gateway.start()?;
    wait_for("the gateway lacks at most its prompts", || {
        let (_, body) = http_client::get(http, "/ready", DEFAULT_TIMEOUT).ok()?;
        (body.starts_with("prompts are still loading") || body.starts_with("ready")).then_some(())
    })?;

    // The gateway refuses calls until it has learnt that it is the only one.
    let media = wait_for("the gateway takes a call", || {
        let call = queued.phone.call(cluster.sip(1), "5003", "+493012346");
        let settled = queued.phone.wait(&call, "a final response", |call| {
            matches!(call.state, TestCallState::Up | TestCallState::Ended(_))
        });
        settled.ok().filter(|call| call.state == TestCallState::Up)?.media
    })?;
    queued.rtp.play(media, G711Law::Mu, vec![0xFF; 8_000]);
    caller.call(cluster.sip(1), "5002")?;
    caller.wait_for_tone("the greeting", HELLO_HZ.into())?;
    queued.wait_for_tone("the queue's music", CHOOSE_HZ.into())?;
    Ok(())
}

#[test]
fn menu_prompt_is_replayed_after_gateway_failover() -> anyhow::Result<()> {
    let (mut cluster, caller) = start_cluster(1, 2, CONFIG)?;
    let (call, _) = caller.call(cluster.sip(1), "5002")?;
    caller.wait_for_tone("the IVR menu prompt", CHOOSE_HZ.into())?;
    cluster.kill("g1")?;
    caller.wait_for_tone("the IVR menu prompt, repeated by the other gateway", CHOOSE_HZ.into())?;
    // After the failover, the caller must send DTMF to the RTP address of the gateway that took
    // over.
    let moved = caller
        .phone
        .get_call(&call)
        .and_then(|call| call.media)
        .context("the call has no media address after the failover")?;
    caller.rtp.play(moved, G711Law::Mu, vec![0xFF; 8_000]);
    caller.rtp.send_dtmf(1);
    wait_for_command("the caller is in the sales queue", || {
        Some(cluster.queued_callers("sales").ok()?).filter(|queued| queued.len() == 1)
    })
    .map(drop)
}

#[test]
fn digit_entry_restarts_after_failover() -> anyhow::Result<()> {
    let steps = "  - { ask: choose, keep: account, digits: 4-10, wait: 60s }
  - { when: { kept: { account: '12345678' } }, queue: sales }
  - queue: support
";
    let head = CONFIG
        .split_once("  - say: hello")
        .context("cannot find the IVR steps in the configuration")?
        .0;
    let (mut cluster, caller) = start_cluster(3, 2, &format!("{head}{steps}"))?;
    let (call, _) = caller.call(cluster.sip(1), "5002")?;
    let press = |digits: &str| caller.send_dtmf(&call, digits);
    caller.wait_for_tone("the IVR menu prompt", CHOOSE_HZ.into())?;
    press("1234")?;
    [cluster.leader(1)?, "g1".to_owned()].iter().try_for_each(|id| cluster.kill(id))?;
    caller.phone.wait(&call, "the call fails over to the other gateway", |call| {
        call.target == cluster.sip(2)
    })?;
    press("5678#")?;
    caller.wait_for_tone("the repeated IVR menu prompt", CHOOSE_HZ.into())?;
    // This time the caller sends no terminating #, so the digit entry must end by the inter-digit
    // timeout.
    press("12345678")?;
    wait_for_command("the complete account number routes the caller to the sales queue", || {
        cluster.queued_callers("sales").ok().filter(|queued| queued.len() == 1)
    })
    .map(drop)
}

/// Checks that each kind of IVR step survives a crash of the call's gateway and the Raft leader.
///
/// The mock HTTP service and voice bot never respond, which keeps the call in those steps during
/// the crash. DTMF is sent by SIP INFO.
#[test]
fn every_step_kind_survives_gateway_and_leader_crash() -> anyhow::Result<()> {
    let (service, bot) = (TcpListener::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?);
    let steps = format!(
        "  - say: [hello, hello, hello]
  - {{ ask: choose, keep: account, digits: 2, wait: 60s }}
  - {{ look-up: 'http://{}/{{account}}', within: 5s, keep: {{ tier: tier }} }}
  - robot: ws://{}
    keep: [order]
  - {{ when: {{ kept: {{ account: '42' }} }}, queue: sales }}
  - queue: support
",
        service.local_addr()?,
        bot.local_addr()?
    );
    let head = CONFIG
        .split_once("  - say: hello")
        .context("cannot find the IVR steps in the configuration")?
        .0;
    let (mut cluster, caller) = start_cluster(3, 2, &format!("{head}{steps}"))?;
    let (call, _) = caller.call(cluster.sip(1), "5002")?;
    let mut gateway = 1;
    let mut kill_gateway_and_leader = || {
        let lost = [format!("g{gateway}"), cluster.leader(1)?];
        lost.iter().try_for_each(|id| cluster.kill(id))?;
        gateway = 3 - gateway;
        let other = cluster.sip(gateway);
        caller
            .phone
            .wait(&call, "the call fails over to the other gateway", |call| call.target == other)?;
        lost.iter().try_for_each(|id| cluster.restart(id))?;
        wait_for("the restarted gateway and node are ready", || {
            lost.iter().all(|id| cluster.is_ready(id).unwrap_or(false)).then_some(())
        })
    };
    caller.wait_for_tone("the greeting", HELLO_HZ.into())?;
    kill_gateway_and_leader()?;
    caller.wait_for_tone("the IVR menu prompt", CHOOSE_HZ.into())?;
    kill_gateway_and_leader()?;
    // Wait until the prompt, which is replayed after the failover, has ended. The IVR discards DTMF
    // digits sent right after a failover, because the digits before them may have been lost.
    caller.wait_for_tone_end("the repeated IVR menu prompt", CHOOSE_HZ.into())?;
    for (count, digit) in [(1, 4), (2, 2)] {
        caller.phone.send_request(
            &call,
            "INFO",
            &format!("Signal={digit}\r\nDuration=100\r\n"),
            "application/dtmf-relay",
        );
        caller.phone.wait(&call, "the DTMF digit is acknowledged", |call| {
            call.acknowledged_infos == count
        })?;
    }
    for (description, listener) in [
        ("the HTTP lookup connects to the service", service),
        ("the gateway connects to the voice bot", bot),
    ] {
        listener.set_nonblocking(true)?;
        let _silent = wait_for(description, || listener.accept().ok())?;
        kill_gateway_and_leader()?;
    }
    wait_for_command("the caller is in the sales queue", || {
        cluster.queued_callers("sales").ok().filter(|queued| queued.len() == 1)
    })?;
    caller.wait_for_tone("music on hold", MUSIC_HZ)
}

const TTS_CONFIG: &str = "\
kind: Number
name: \"5002\"
route: { flow: front }
---
kind: Number
name: \"5000\"
route: { queue: support }
---
kind: Caller
name: ada
title: Ada Lovelace
numbers: \"+493012345\"
---
kind: Prompt
name: hello
text: Welcome to Acme.
---
kind: Prompt
name: you-have
text: You have entered
---
kind: Prompt
name: choose
text: For sales press 1, for support press 2.
---
kind: Prompt
name: silence
file: silence.wav
---
kind: Queue
name: support
music: silence
announcements: [{ say: position, prompt: your-position, after: 3s, every: 1m }]
---
kind: Flow
name: front
steps:
  - say: [hello, { name: caller-name }, one-moment]
  - set: { data: { account: \"1234\" } }
  - wait: 2s
  - say: [you-have, { digits: account }]
  - wait: 2s
  - ask: choose
    wait: 30s
    keys: { 2: { queue: support } }
    otherwise: hang-up
";

/// The sentences that the speech recogniser can choose from. Wrong alternatives are included so
/// that a match proves that the audio is intelligible.
const SENTENCES: [&str; 7] = [
    "welcome to acme",
    "welcome to acme one moment please",
    "welcome to acme (ada lovelace | mary johnson | anna king | john smith) one moment please",
    "for (sales | support) press (one | two | three) for (sales | support) press (one | two | three)",
    "you have entered (one | two | three | four | five | seven) (one | two | three | four | five | seven) \
     (one | two | three | four | five | seven) (one | two | three | four | five | seven)",
    "your position in line is (one | two | three | four | seven | twelve | twenty one)",
    "your waiting time in minutes is about (one | two | three | four | seven | twelve | twenty one)",
];

#[test]
#[ignore = "slow; `make test` covers TTS in `speech`"]
fn tts_greeting_digits_menu_and_position_are_intelligible() -> anyhow::Result<()> {
    let (cluster, caller) = start_cluster(3, 1, TTS_CONFIG)?;
    let others = TestCaller::open(&cluster.ports)?;
    for queued in 1..=2 {
        others.call(cluster.sip(1), "5000")?;
        wait_for_command("one more caller is in the support queue", || {
            Some(cluster.queued_callers("support").ok()?).filter(|all| all.len() == queued)
        })?;
    }
    caller.call(cluster.sip(1), "5002")?;
    let mut heard = Vec::new();
    for description in ["the greeting", "the spoken number", "the IVR menu"] {
        heard.push(caller.record_sentence(description)?);
    }
    caller.rtp.send_dtmf(2);
    heard.push(caller.record_sentence("the queue position announcement")?);
    let heard = heard
        .iter()
        .map(|audio| recognise_sentence(audio, &SENTENCES))
        .collect::<anyhow::Result<Vec<_>>>()?;
    let expected = [
        "welcome to acme ada lovelace one moment please",
        "you have entered one two three four",
        "for sales press one for support press two",
        "your position in line is three",
    ];
    ensure!(heard == expected, "{heard:#?}");
    Ok(())
}
