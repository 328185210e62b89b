//! Tests what `cordctl` reports when it has lost the response to a change, and sends it again.

use std::{
    fmt::Write as _,
    fs,
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

use anyhow::{Context as _, ensure};
use tests::{
    condition_polling::wait_for,
    processes::{
        cli_runner::{combined_output, cordctl_as, issue_certificate},
        dev_cluster::{DevCluster, DevClusterOptions},
    },
};

/// Enough for a response that is too large for the directory.
const SKILL_COUNT: usize = 200;
/// More than a client sends before its request, and less than the request.
const HANDSHAKE_BYTES_MAX: usize = 12 << 10;

/// Forwards a client's bytes to a node, but none of the node's once the request is under way.
fn forward_without_response(client: &TcpStream, node: SocketAddr) -> io::Result<()> {
    let node = TcpStream::connect(node)?;
    let sent = Arc::new(AtomicUsize::new(0));
    for (from, to, is_request) in [(client, &node, true), (&node, client, false)] {
        let (mut from, mut to, sent) = (from.try_clone()?, to.try_clone()?, Arc::clone(&sent));
        thread::spawn(move || {
            let mut chunk = [0; 4_096];
            while let Ok(count @ 1..) = from.read(&mut chunk) {
                let before = sent.fetch_add(if is_request { count } else { 0 }, Ordering::SeqCst);
                let is_forwarded = is_request || before < HANDSHAKE_BYTES_MAX;
                if is_forwarded && to.write_all(&chunk[..count]).is_err() {
                    break;
                }
            }
        });
    }
    Ok(())
}

#[test]
fn repeated_apply_reports_the_first_result() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::with_config("{kind: Queue, name: a}"))?;
    let tls = cluster.dir().join("tls");
    issue_certificate(&tls, &["user", "vera", "--role", "admin"])?;
    let mut documents = String::new();
    for number in 0..SKILL_COUNT {
        writeln!(documents, "--- {{ kind: Skill, name: {}-{number} }}", "long-name".repeat(6))?;
    }
    let file = cluster.dir().join("skills.yaml");
    fs::write(&file, documents)?;

    // Both attempts go to followers, which forward them.
    let leader = cluster.leader(0)?;
    let nodes = cluster.processes()?.into_iter().filter(|it| it.role == "node" && it.id != leader);
    let followers: Vec<SocketAddr> = nodes.map(|node| node.grpc).collect();
    let proxy = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    proxy.set_nonblocking(true)?;
    let endpoints = format!("{},{}", proxy.local_addr()?, followers[1]);
    let apply = thread::spawn(move || {
        let arguments = ["--timeout", "120", "apply", "-f", &file.display().to_string()];
        cordctl_as("user-vera", &tls, &endpoints, &arguments)
    });

    let (client, _) = wait_for("cordctl connects", || proxy.accept().ok())?;
    forward_without_response(&client, followers[0])?;
    cluster.query_until(&["get", "skills"], |skills| skills.to_string().contains("long-name"))?;
    client.shutdown(Shutdown::Both)?;

    let output = apply.join().ok().context("cordctl's thread panicked")??;
    let text = combined_output(&output);
    ensure!(output.status.success() && text.contains(&format!("{SKILL_COUNT} created")), "{text}");
    Ok(())
}
