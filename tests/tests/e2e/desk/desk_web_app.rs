//! Tests the desk web application in a real browser with agents, supervisors and SSO. The browser
//! steps are in `tests/browser/*.mjs`, and this module provides the cluster and the phones.

mod accounts;
mod admin;
mod agent;
mod agent_assist;
mod alerts;
mod api_reference;
mod business_units;
mod campaigns;
mod channel_reports;
mod chat_widget;
mod codecs;
mod contacts;
mod conversations;
mod deactivation;
mod embedded_phone;
mod health;
mod ivr;
mod large_tenant;
mod login_policy;
mod manual;
mod monitoring;
mod passwords;
mod planning;
mod reports;
mod scim_setup;
mod session_end;
mod setup;
mod shell;
mod staffing;

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    path::Path,
    process::{Command, Stdio},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, bail, ensure};
use tests::{
    audio::{
        rtp_peer::RtpPeer,
        test_tones::{self, G711Law},
    },
    condition_polling::wait_for,
    http_client,
    phones::{
        sip_test_phone::{CallAnswerPolicy, CallEndReason, SipTestPhone, TestCallState},
        softphone::Softphone,
    },
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::turn_server::{TurnServer, TurnTransport},
};

/// A queue title that looks like a spreadsheet formula and contains HTML. Web pages must show it
/// as plain text.
const UNSAFE_TITLE: &str = "=1+1 <b>Übel</b>";

/// Runs a Node.js browser test script from `tests/browser`. The script can ask the Rust test to
/// act, for example to kill a process, by printing a line that starts with `please:`. Such requests
/// are passed to `on_request`.
fn run_browser_script(
    cluster: &mut DevCluster,
    name: &str,
    argument: &str,
    on_request: impl FnMut(&mut DevCluster, &str) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    run_script_with_fixture(cluster, |cluster| cluster, name, argument, on_request)
}

/// Runs a browser test script like [`run_browser_script`], for a fixture that contains the cluster.
fn run_script_with_fixture<F>(
    fixture: &mut F,
    cluster_of: fn(&mut F) -> &mut DevCluster,
    name: &str,
    argument: &str,
    mut on_request: impl FnMut(&mut F, &str) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let cluster = cluster_of(fixture);
    let output = cluster.dir().join("story.out");
    let mut script = Command::new("node")
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("browser/{name}.mjs")))
        .args([&format!("http://{}", cluster.desk()?), argument])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(fs::File::create(&output)?)
        .spawn()?;
    let done = BufReader::new(
        script.stdout.take().context("the browser script's standard output is not piped")?,
    )
    .lines()
    .try_for_each(|line| {
        // Lines without the `please: ` prefix are log output from the script's libraries and
        // are ignored.
        if let Some(request) = line?.strip_prefix("please: ") {
            on_request(fixture, request)?;
            writeln!(
                script
                    .stdin
                    .as_mut()
                    .context("the browser script's standard input is not piped")?,
                "done"
            )?;
        }
        anyhow::Ok(())
    });
    ensure!(
        script.wait()?.success() && done.is_ok(),
        "{}{}\n{}",
        done.err().map(|error| format!("{error:?}\n")).unwrap_or_default(),
        fs::read_to_string(output)?,
        cluster_of(fixture).logs()
    );
    Ok(())
}

fn config_yaml(phone: std::net::SocketAddr) -> String {
    format!(
        "kind: Queue\nname: support\ntitle: Support\n---\nkind: Queue\nname: sales\ntitle: Sales\nscript: Ask for the size of the firm.\n---\n\
         kind: Queue\nname: odd\ntitle: {UNSAFE_TITLE}\n---\n\
         kind: Queue\nname: long\ntitle: Premium customers and key accounts of all regions\n---\n\
         kind: Schedule\nname: office\ntitle: Office\nhours: mon-fri 09:00-17:00\n---\n\
         kind: Team\nname: north\nqueues: [odd]\n---\n\
         kind: Tenant\nname: acme\n---\nkind: Queue\nname: orders\ntitle: Acme orders\ntenant: acme\n---\n\
         kind: Agent\nname: ada\ntenant: acme\npassword: ada-secret\nrole: supervisor\n---\n\
         kind: Agent\nname: tom\npassword: tom-secret\nrole: supervisor\nleads: [north]\n---\n\
         kind: Number\nname: \"5000\"\nroute: {{ queue: support }}\n---\n\
         kind: Centre\nname: main\nbreaks: [lunch, training]\nresults: [Solved, Complaint]\n\
         screen_pop: https://crm.example/?phone={{caller}}\n---\n\
         kind: Agent\nname: anna\ntitle: Anna Lindqvist\npassword: anna-secret\ncontact: sip:anna@{phone}\n\
         queues: [support, sales]\n---\n\
         kind: Agent\nname: petra\ntitle: Petra Voss\npassword: petra-secret\nrole: supervisor\n---\n\
         kind: Agent\nname: otto\npassword: otto-secret\nrole: operator\nteam: north\n"
    )
}

#[test]
fn agent_answers_caller_moved_by_supervisor() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let rtp = RtpPeer::new(ports.socket()?)?;
    let phone = |policy| SipTestPhone::new(ports.socket()?, rtp.address, &[G711Law::Mu], policy);
    let (anna, caller) = (phone(CallAnswerPolicy::Answer)?, phone(CallAnswerPolicy::Reject(603))?);
    let mut cluster = DevCluster::start_on(
        ports.clone(),
        DevClusterOptions {
            gateways: 1,
            ..DevClusterOptions::one_node(&config_yaml(anna.address))
        },
    )?;
    let call = caller.call(cluster.sip(1), "5000", "+4930123");
    cluster.query_until(&["queue", "show", "support"], |queue| {
        queue["waiting"].as_array().is_some_and(|it| it.len() == 1)
    })?;
    run_browser_script(&mut cluster, "desk", "", |cluster, request| match request {
        "a caller finds it closed" => {
            let late = caller.call(cluster.sip(1), "5000", "+4989777");
            caller
                .wait(&late, "the call to the closed queue ends", |call| {
                    matches!(call.state, TestCallState::Ended(_))
                })
                .map(drop)
        }
        "the desk dies" => cluster.kill("d1"),
        "the desk is back" => cluster.restart("d1"),
        other => bail!("{other}?"),
    })?;
    let audit = cluster.query(&["audit"])?.to_string();
    ensure!(audit.contains("queue support: close") && audit.contains("petra"), "{audit}");
    let closed = cluster.query(&["queue", "close", "sales", "--until", "tomorrow 9:00"])?;
    ensure!(closed["open"] == false && closed["closed_until_ms"].is_u64(), "{closed}");
    ensure!(cluster.query(&["queue", "open", "sales"])?["open"] == true);
    caller.wait(&call, "the agent has hung up", |call| {
        call.state == TestCallState::Ended(CallEndReason::RemoteBye)
    })?;
    let calls = cluster.query(&["call", "list", "--ended"])?;
    ensure!(calls[0]["queue"] == "sales" && calls[0]["agent"] == "anna", "{calls}");
    Ok(())
}

/// Checks that a call between two browser windows survives a crash of its gateway. As in `make
/// dev`, one window is an agent's Desk web application and the other is the test caller page.
#[test]
fn desk_call_survives_gateway_crash() -> anyhow::Result<()> {
    let config = "kind: Queue\nname: support\n---\nkind: Number\nname: \"5003\"\nroute: { queue: support, agent: anna }\n---\n\
                     kind: Agent\nname: anna\npassword: anna-secret\nqueues: [support]\n---\n\
                     kind: Agent\nname: visitor\npassword: visitor-secret\n";
    let mut cluster = DevCluster::start(DevClusterOptions {
        gateways: 2,
        ..DevClusterOptions::with_config(config)
    })?;
    run_browser_script(&mut cluster, "talk", "", |cluster, _| kill_gateway_of_call(cluster))
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn agent_without_udp_talks_through_turn_over_tcp() -> anyhow::Result<()> {
    call_agent_behind_firewall(TurnTransport::Tcp)
}

#[test]
#[ignore = "slow; `make test` covers TURN over TCP, and `make nightly` runs this test"]
fn agent_without_udp_talks_through_turn_over_tls() -> anyhow::Result<()> {
    call_agent_behind_firewall(TurnTransport::Tls)
}

#[test]
#[ignore = "slow; `make test` covers TURN over TCP, and `make nightly` runs this test"]
fn agent_without_direct_media_talks_through_turn_over_udp() -> anyhow::Result<()> {
    call_agent_behind_firewall(TurnTransport::Udp)
}

/// Checks that a call returns to its queue while the agent's TURN server is down, and has audio in
/// both directions once that server runs.
fn call_agent_behind_firewall(transport: TurnTransport) -> anyhow::Result<()> {
    let config = "kind: Queue\nname: support\n---\nkind: Number\nname: '5000'\nroute: { queue: support }\n---\n\
                  kind: Agent\nname: anna\npassword: anna-secret\nqueues: [support]\n";
    let (anna_hz, caller_hz, law) = (700.0, 400, G711Law::Mu);
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let mut turn = TurnServer::prepare(&ports, transport)?;
    let rtp = RtpPeer::new(ports.socket()?)?;
    let caller =
        SipTestPhone::new(ports.socket()?, rtp.address, &[law], CallAnswerPolicy::Reject(603))?;
    let options =
        DevClusterOptions { desk_flags: turn.desk_flags(), ..DevClusterOptions::one_node(config) };
    let mut cluster = DevCluster::start_on(ports, options)?;
    let call = caller.call(cluster.sip(1), "5000", "+4930123");
    let up = caller.wait(&call, "the call is queued", |call| call.state == TestCallState::Up)?;
    let media = up.media.context("the call has no RTP address")?;
    rtp.play(media, law, test_tones::sine_second(caller_hz, 8_000.0, law));
    run_browser_script(&mut cluster, "firewall", transport.name(), |cluster, request| match request
    {
        "the caller still waits" => {
            let calls = cluster.query(&["call", "list"])?;
            ensure!(calls[0]["state"] == "waiting", "{calls}");
            let agent = cluster.query(&["agent", "show", "anna"])?;
            ensure!(agent["reason"] == "no-audio" && agent["calls_answered"] == 0, "{agent}");
            Ok(())
        }
        "the TURN server starts" => turn.start(),
        "the caller hears anna" => {
            rtp.clear();
            wait_for(request, || {
                let samples = rtp.samples(law, 4_000)?;
                (test_tones::amplitude(&samples, anna_hz) > 1_000.0).then_some(())
            })
        }
        other => bail!("unknown request from the browser script: {other}"),
    })
}

fn kill_gateway_of_call(cluster: &mut DevCluster) -> anyhow::Result<()> {
    let calls = cluster.query(&["call", "list"])?;
    cluster.kill(calls[0]["gateway"].as_str().context("the call has no gateway")?)
}

#[test]
#[ignore = "slow; `make test` has `call_transfers`"]
fn browser_agents_transfer_softphone_customer() -> anyhow::Result<()> {
    let config = "kind: Queue\nname: support\nwrap_up_seconds: 0\n---\nkind: Queue\nname: sales\n---\n\
        kind: Flow\nname: front\nsteps: [{ ask: welcome, wait: 60s, keys: { 1: { queue: support } } }]\n---\n\
        kind: Flow\nname: post\nsteps: [{ message: { queue: support } }]\n---\n\
        kind: Number\nname: '5000'\nroute: { flow: front }\n---\nkind: Number\nname: '5001'\nroute: { flow: post }\n---\n\
        kind: Caller\nname: ada\ntitle: <i>Ada</i> & Co\nnumbers: '+4930123'\n---\n\
        kind: Agent\nname: anna\npassword: anna-secret\nqueues: [support]\n---\n\
        kind: Agent\nname: boris\npassword: boris-secret\nqueues: [sales]\n---\n\
        kind: Agent\nname: petra\npassword: petra-secret\nrole: supervisor\n";
    let mut cluster = DevCluster::start(DevClusterOptions {
        gateways: 2,
        ..DevClusterOptions::with_config(config)
    })?;
    let calls = |cluster: &DevCluster, gateway, number| {
        let mut phone = Softphone::start(&cluster.ports, cluster.sip(gateway), "+4930123", "none")?;
        phone.send_command_with("dial", number)?;
        phone.wait_for("CALL_RTPESTAB").map(|()| phone)
    };
    let (mut customer, mut agent_phone, mut live_gateway) = (None, None, 1);
    run_browser_script(&mut cluster, "shift", "", |cluster, request| {
        match request
            .rsplit_once(' ')
            .context("the browser script's request must have at least two words")?
        {
            ("the customer", "calls") => customer
                .insert(calls(cluster, live_gateway, "5000")?)
                .send_command_with("sndcode", "1"),
            ("anna has a phone of her", "own") => {
                agent_phone = Some(Softphone::start(
                    &cluster.ports,
                    cluster.sip(live_gateway),
                    "anna",
                    "anna-secret",
                )?);
                Ok(())
            }
            ("her own phone", "answers") => {
                let phone =
                    agent_phone.as_mut().context("the agent's softphone has not been started")?;
                phone.wait_for("CALL_INCOMING")?;
                phone.send_command("accept")
            }
            ("the customer leaves a", "message") => {
                let phone = customer.insert(calls(cluster, live_gateway, "5001")?);
                phone.send_command_with("sndcode", "1")?;
                // The softphone keeps sending its tone during this pause, which records a voicemail
                // of about four seconds.
                std::thread::sleep(Duration::from_secs(4));
                phone.send_command("hangup")
            }
            ("the voicemail is", "taken") => {
                let all = cluster.query(&["message", "list"])?;
                ensure!(all[0]["state"] == "taken", "{all}");
                Ok(())
            }
            ("the gateway", "dies") => {
                live_gateway = 2;
                kill_gateway_of_call(cluster)
            }
            (verb, hertz) => {
                let (phone, hertz) =
                    (customer.as_ref().context("the customer has not called yet")?, hertz.parse()?);
                let before = phone.received_audio().len();
                wait_for(request, || {
                    let heard = phone.received_audio();
                    let level =
                        test_tones::amplitude(heard.get(before..)?.last_chunk::<4_000>()?, hertz);
                    if verb.ends_with("hears") { level > 1_000.0 } else { level < 300.0 }
                        .then_some(())
                })
            }
        }
    })
}

#[test]
#[ignore = "slow; `make test` covers SSO in `node` and `desk`"]
fn sso_login_survives_node_crash() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let port = ports.next_port()?;
    let config = format!(
        "kind: Queue\nname: support\ntitle: Support\n---\nkind: Agent\nname: anna\nqueues: [support]\n---\n\
         kind: Agent\nname: boris\nsso_name: b.ivanov\n---\nkind: Centre\nname: main\n\
         log_in: {{ issuer: \"http://localhost:{port}\", client: cordboard, secret: desk, title: Acme }}\n"
    );
    let mut cluster = DevCluster::start_on(ports, DevClusterOptions::with_config(&config))?;
    let secret = cluster.dir().join("client.secret");
    fs::write(&secret, "hush")?;
    let set =
        cluster.cordctl(&["secret", "set", "desk", "--from-file", &secret.to_string_lossy()])?;
    ensure!(set.status.success(), "{}", String::from_utf8_lossy(&set.stderr));
    // Test that an SSO login survives a node crash. Node n1 starts the login, because the Desk web
    // server tries it first. The script then has n1 killed while the user is at the OIDC provider,
    // so another node must complete the login.
    run_browser_script(
        &mut cluster,
        "log-in",
        &port.to_string(),
        |cluster, request| match request {
            "reset" => cluster.query(&["agent", "reset-sso", "anna"]).map(drop),
            _ => cluster.kill("n1"),
        },
    )
}

#[test]
fn desk_rejects_unauthenticated_requests() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions {
        gateways: 1,
        ..DevClusterOptions::one_node("kind: Queue\nname: support\n")
    })?;
    let desk = cluster.desk()?;
    let get = |path: &str| http_client::get(desk, path, Duration::from_secs(10));
    let (head, page) = get("/")?;
    ensure!(
        head.contains(" 200 ")
            && head.contains("script-src 'self'")
            && page.contains("<title>Cordboard"),
        "{head}"
    );
    let (head, _) = get("/api/Admin/ListCalls")?;
    ensure!(head.contains(" 400 "), "{head}");
    let (head, _) = get("/live")?;
    ensure!(head.contains(" 426 "), "{head}");
    Ok(())
}
