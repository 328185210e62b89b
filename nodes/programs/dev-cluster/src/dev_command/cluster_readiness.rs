//! Waits for a development cluster to become ready, and builds the getting-started text for its
//! user.

use std::{fmt::Write as _, net::SocketAddr, path::Path, time::Duration};

use anyhow::bail;
use mtls::{ClusterTls, ExpectedServerIdentity};
use proto::v1::{GetStatusRequest, Status, admin_client::AdminClient};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::{Instant, sleep},
};
use tonic::transport::Endpoint;
use tonic_health::pb::{
    HealthCheckRequest, health_check_response::ServingStatus, health_client::HealthClient,
};

use super::{
    child_processes::DevProcesses,
    demo_config::{CONTACTS_FILE, example_crm_origin},
    dev_cluster_config::DemoContent,
};
use crate::{cli_args::DevArgs, demo_command::demo_appointments};

const STARTUP_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Waits until the cluster is bootstrapped, all nodes are up and every shard has a leader.
pub(crate) async fn wait_for_leaders(tls: &ClusterTls, endpoints: &[String]) -> anyhow::Result<()> {
    let deadline = Instant::now() + STARTUP_TIMEOUT;
    while Instant::now() < deadline {
        for endpoint in endpoints {
            if let Ok(status) = status_of(tls, endpoint).await
                && !status.cluster.is_empty()
                && status.shards_led == status.shards_total
                && status.nodes_up == status.nodes_total
            {
                return Ok(());
            }
        }
        sleep(POLL_INTERVAL).await;
    }
    bail!(
        "the nodes did not elect leaders within {} s; see the node logs in --dir",
        STARTUP_TIMEOUT.as_secs()
    )
}

async fn status_of(tls: &ClusterTls, endpoint: &str) -> anyhow::Result<Status> {
    let endpoint = Endpoint::from_shared(format!("http://{endpoint}"))?;
    let mut admin =
        AdminClient::new(tls.connect(&endpoint, ExpectedServerIdentity::AnyNode).await?);
    Ok(admin.get_status(GetStatusRequest {}).await?.into_inner())
}

/// Waits until every gateway's health check reports that it is serving.
pub(crate) async fn wait_for_gateways(
    tls: &ClusterTls,
    endpoints: &[String],
) -> anyhow::Result<()> {
    let deadline = Instant::now() + STARTUP_TIMEOUT;
    for endpoint in endpoints {
        while !is_serving(tls, endpoint).await {
            if Instant::now() > deadline {
                bail!(
                    "the gateway at {endpoint} was not ready within {} s; see its log in --dir",
                    STARTUP_TIMEOUT.as_secs()
                );
            }
            sleep(POLL_INTERVAL).await;
        }
    }
    Ok(())
}

async fn is_serving(tls: &ClusterTls, endpoint: &str) -> bool {
    let check = async {
        let endpoint = Endpoint::from_shared(format!("http://{endpoint}"))?;
        let channel = tls.connect(&endpoint, ExpectedServerIdentity::AnyGateway).await?;
        let request = HealthCheckRequest { service: String::new() };
        anyhow::Ok(HealthClient::new(channel).check(request).await?.into_inner().status())
    };
    check.await.is_ok_and(|status| status == ServingStatus::Serving)
}

/// Waits until the readiness probes of these processes, given as ID and HTTP address, succeed.
pub(crate) async fn wait_for_probes(processes: &[(String, SocketAddr)]) -> anyhow::Result<()> {
    let deadline = Instant::now() + STARTUP_TIMEOUT;
    for (id, address) in processes {
        while !is_ready(*address).await.unwrap_or(false) {
            if Instant::now() > deadline {
                bail!(
                    "{id} was not ready within {} s; see its log in --dir",
                    STARTUP_TIMEOUT.as_secs()
                );
            }
            sleep(POLL_INTERVAL).await;
        }
    }
    Ok(())
}

async fn is_ready(address: SocketAddr) -> std::io::Result<bool> {
    let mut stream = TcpStream::connect(address).await?;
    stream.write_all(b"GET /ready HTTP/1.0\r\n\r\n").await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;
    Ok(response.split(' ').nth(1) == Some("200"))
}

/// Returns the getting-started text, with commands that can be pasted into a shell.
pub(crate) fn getting_started(
    args: &DevArgs,
    children: &DevProcesses,
    demo: DemoContent,
) -> String {
    let mut text = String::new();
    let sip: Vec<_> =
        children.iter().filter_map(|child| child.sip).map(|sip| sip.to_string()).collect();
    let Some(first) = sip.first() else { return text };
    let (dir, cordboard) = (args.dir.display(), sibling_command("cordboard"));
    let cordctl = format!("{} --dev {dir}", sibling_command("cordctl"));
    // Writing to a String cannot fail.
    let mut line = |what: &str, how: String| {
        let _ = writeln!(text, "  {what:<17}  {how}");
    };
    if demo.has_users {
        line(
            "register a phone",
            format!("server {first}, user anna, password anna-secret (or boris, boris-secret)"),
        );
        if let Some(desk) = children.iter().find_map(|child| child.web) {
            line(
                "open the desk",
                format!(
                    "http://{desk}, as agent anna (anna-secret) or supervisor petra (petra-secret)"
                ),
            );
            line("manage the centre", format!("http://{desk}, as admin (admin-secret)"));
            // Print the URL of the test call page with `localhost` instead of 127.0.0.1. The
            // browser treats the two as different origins, so this page gets its own browser phone
            // instead of sharing the agent page's.
            line(
                "call in a browser",
                format!("http://localhost:{}/call (5003 is anna's direct number)", desk.port()),
            );
            line(
                "embed in a CRM",
                format!(
                    "{}/crm, an example page with the embedded phone",
                    example_crm_origin(desk)
                ),
            );
            if demo.has_shop {
                let shop = format!("{}/shop", example_crm_origin(desk));
                line("chat as a visitor", format!("{shop} (the shop's hotline is 5006)"));
                line("answer the chat", format!("http://{desk}, as agent maya (maya-secret)"));
            }
        }
        line(
            "make anna ready",
            format!("{cordctl} agent login anna && {cordctl} agent ready anna"),
        );
        line(
            "call a queue",
            format!("sip:5000@{first} (support, hold music) or sip:5001@{first} (sales, ringback)"),
        );
        line("call the IVR menu", format!("sip:5002@{first} (its text-to-speech needs espeak-ng)"));
        let speech = match args.stt_url {
            Some(_) => "say \"I have a question about my invoice\"",
            None => "speech needs --stt-url or `make dev STT=whisper`; keys work",
        };
        line("speak to the IVR", format!("sip:5004@{first} ({speech})"));
        if demo.has_booking_line {
            let number = demo_appointments::NUMBER;
            let answers = match args.stt_url {
                Some(_) => "say your name, a day and a time for an appointment",
                None => "enter a day and a time for an appointment with the keys",
            };
            line("make a booking", format!("sip:{number}@{first} ({answers})"));
        }
        if !args.no_database {
            line("find a recording", format!("{cordctl} recording list"));
        }
        if args.demo && !args.no_database {
            let import = format!("{cordctl} campaign import renewals {dir}/{CONTACTS_FILE} --yes");
            line("import contacts", import);
            line("call the contacts", format!("{cordctl} campaign start renewals"));
        }
    } else if let Some(desk) = children.iter().find_map(|child| child.web) {
        line("open the desk", format!("http://{desk}"));
    }
    line("watch the queues", format!("{cordctl} top"));
    if args.database.is_none() && !args.no_database {
        line("query the history", format!("sqlite3 {dir}/history.db 'SELECT * FROM contacts'"));
    }
    let servers = children.iter().filter(|child| child.role == "node" || child.sip.is_some());
    let pids = Vec::from_iter(servers.map(|child| format!("{} ({})", child.pid, child.id)));
    line("test failover", format!("kill -9 any of {}", pids.join(", ")));
    line("restart a process", format!("{cordboard} dev restart n1 --dir {dir}"));
    line("stop", format!("Ctrl-C; the data is kept in {dir}"));
    format!(
        "Cordboard is up: {} nodes, gateways at {} (UDP and TCP).\n{}",
        args.nodes,
        sip.join(", "),
        text.trim_end()
    )
}

/// Returns the shell command for a program, such as `cordctl`, that is installed in the same
/// directory as this binary.
fn sibling_command(name: &str) -> String {
    let sibling = std::env::args_os().next().map(|own| Path::new(&own).with_file_name(name));
    match sibling {
        // Include the directory only if this binary was itself started with one. Otherwise it was
        // found through PATH, and the bare name of the other program will work too.
        Some(path) if path.components().count() > 1 => path.display().to_string(),
        _ => name.to_owned(),
    }
}
