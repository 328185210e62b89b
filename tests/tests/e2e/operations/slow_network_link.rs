//! Tests `cordctl` over a slow network link.

use std::{
    fmt::Write as _,
    fs,
    io::{Read, Write as _},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    thread,
    time::{Duration, Instant},
};

use anyhow::ensure;
use tests::processes::{
    cli_runner::{cordctl_as, issue_certificate},
    dev_cluster::{DevCluster, DevClusterOptions},
};

/// Bandwidth towards the client in bytes per second, similar to a home uplink.
const BYTES_PER_S: f64 = 500_000.0;
/// Number of bytes that the throttling TCP proxy forwards at a time.
const CHUNK_BYTES: usize = 8 << 10;
/// The link stops once for this time, which is longer than a node waits for a silent gateway.
const STALL: Duration = Duration::from_secs(2);
const STALL_AFTER_BYTES: usize = 256 << 10;
/// Number of agents to configure, which makes the backup as large as that of a big contact centre.
const AGENT_COUNT: u32 = 20_000;

/// Starts a TCP proxy to `upstream` that throttles responses. Its copy threads end with their
/// connections.
fn start_slow_proxy(upstream: SocketAddr) -> anyhow::Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let proxy = listener.local_addr()?;
    thread::spawn(move || {
        while let Ok((client, _)) = listener.accept() {
            let Ok(server) = TcpStream::connect(upstream) else { return };
            let (Ok(mut from_client), Ok(mut to_server)) = (client.try_clone(), server.try_clone())
            else {
                return;
            };
            thread::spawn(move || std::io::copy(&mut from_client, &mut to_server));
            thread::spawn(move || copy_throttled(server, client));
        }
    });
    Ok(proxy)
}

fn copy_throttled(mut from: TcpStream, mut to: TcpStream) {
    let (mut began, mut passed, mut chunk) = (Instant::now(), 0, vec![0; CHUNK_BYTES]);
    while let Ok(count @ 1..) = from.read(&mut chunk) {
        if (passed..passed + count).contains(&STALL_AFTER_BYTES) {
            thread::sleep(STALL);
            began += STALL;
        }
        passed += count;
        let due = Duration::from_secs_f64(passed as f64 / BYTES_PER_S);
        thread::sleep(due.saturating_sub(began.elapsed()));
        if to.write_all(&chunk[..count]).is_err() {
            break;
        }
    }
    let _ = to.shutdown(Shutdown::Both);
}

#[test]
fn backup_completes_over_slow_link_that_stalls() -> anyhow::Result<()> {
    let mut cluster =
        DevCluster::start(DevClusterOptions::one_node("kind: Queue\nname: support\n"))?;
    let mut text = String::new();
    for number in 0..AGENT_COUNT {
        write!(
            text,
            "---\nkind: Agent\nname: somebody-with-a-long-name-{number}\nqueues: [support]\n"
        )?;
    }
    cluster.apply(&text)?;

    let tls = cluster.dir().join("tls");
    issue_certificate(&tls, &["user", "vera", "--role", "admin"])?;
    // Only the Raft leader of shard 0, which stores the configuration, can save a backup, so the
    // slow proxy must point at that node.
    let shards = cluster.query(&["shard", "list"])?;
    let leader = shards[0]["leader"].as_str().unwrap_or("n1").to_owned();
    let (proxy, saved) = (
        start_slow_proxy(cluster.process(&leader)?.grpc)?.to_string(),
        cluster.dir().join("saved"),
    );
    let began = Instant::now();
    let out =
        cordctl_as("user-vera", &tls, &proxy, &["snapshot", "save", &saved.display().to_string()])?;
    ensure!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    let (bytes, took) = (fs::metadata(&saved)?.len(), began.elapsed());
    ensure!(
        bytes > 1 << 20 && took > STALL + Duration::from_secs(2),
        "the transfer is too small or too fast to test a slow link: {bytes} bytes in {took:?}"
    );
    Ok(())
}
