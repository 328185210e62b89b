//! Fault scenarios that slow a node down without stopping it: a slow disk, a slow CPU, packet loss
//! and latency. The cluster must not declare such a node dead.

use std::{
    net::TcpStream,
    process::Command,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};

use crate::fault_injection::{
    cgroups::Cgroup,
    fault_runner::{FaultEvidence, FaultTestRun},
    packet_delay::PacketDelay,
};

/// Writes per second that the throttled disk allows.
const WRITES_PER_S: u32 = 25;
/// CPU quota of the throttled node as a percentage of one core.
const CPU_PERCENT: u64 = 10;
/// Maximum number of batches of calls to run while waiting for the CPU quota to throttle the node.
const CPU_BATCHES_MAX: u32 = 5;
/// Percentage of each node's incoming packets to drop.
const LOST_PERCENT: u8 = 5;
/// Base delay added to a node's outgoing packets.
const LATENCY: Duration = Duration::from_millis(40);
const JITTER: Duration = Duration::from_millis(40);

/// Limits the leader's disk to a few writes per second.
pub fn slow_disk(test_run: &mut FaultTestRun) -> anyhow::Result<FaultEvidence> {
    // Throttle the leader's disk if possible. The last node stores its data on a tmpfs, which
    // cannot be throttled, so use `n1` instead when the last node is the leader.
    let last = test_run.cluster.nodes().pop().context("the cluster has no nodes")?;
    let leader = test_run.cluster.leader()?;
    let id = if leader == last { "n1".to_owned() } else { leader };
    let machine = test_run.cluster.machine(&id)?;
    let (pid, dir) = (machine.pid()?, machine.dir.clone());
    let before = flush_ms(&dir.join("probe"), None)?;
    let group = Cgroup::limit_disk_writes(pid, &dir, WRITES_PER_S)?;
    let during = flush_ms(&dir.join("probe"), Some(&group))?;
    test_run.wait_for_traffic()?;
    drop(group);
    ensure!(
        during > before * 3.0,
        "the disk throttle had too little effect: a synced write took {before:.1} ms without it and {during:.1} ms with it"
    );
    Ok(FaultEvidence(format!(
        "a synced write on {id} took {during:.0} ms instead of {before:.1} ms"
    )))
}

/// Measures a synchronous one-page write in milliseconds, optionally inside a cgroup.
fn flush_ms(file: &std::path::Path, group: Option<&Cgroup>) -> anyhow::Result<f64> {
    const COUNT: u32 = 8;
    let enter = group.map_or_else(String::new, |group| {
        format!("echo $$ > {}/cgroup.procs; ", group.folder().display())
    });
    let write = format!(
        "{enter}exec dd if=/dev/zero of={} bs=4k count={COUNT} oflag=dsync status=none",
        file.display()
    );
    let began = Instant::now();
    let status = Command::new("sh").args(["-c", &write]).status()?;
    ensure!(status.success(), "dd failed ({status})");
    Ok(began.elapsed().as_secs_f64() * 1_000.0 / f64::from(COUNT))
}

/// Limits the leader to a small share of one core.
pub fn slow_cpu(test_run: &mut FaultTestRun) -> anyhow::Result<FaultEvidence> {
    let id = test_run.cluster.leader()?;
    let group = Cgroup::limit_cpu(test_run.cluster.machine(&id)?.pid()?, CPU_PERCENT)?;
    let mut throttled = 0;
    // Under light load the node may stay within its CPU quota, so more calls are run until it has
    // been throttled at least once.
    for _ in 0..CPU_BATCHES_MAX {
        test_run.wait_for_traffic()?;
        throttled = group.throttled()?;
        if throttled > 0 {
            break;
        }
    }
    drop(group);
    ensure!(throttled > 0, "the CPU quota never throttled {id}");
    Ok(FaultEvidence(format!(
        "{id} was limited to {CPU_PERCENT}% of a core and was throttled {throttled} times"
    )))
}

/// Drops a percentage of each node's incoming packets.
pub fn packets_lost(test_run: &mut FaultTestRun) -> anyhow::Result<FaultEvidence> {
    let nodes = test_run.cluster.nodes();
    nodes.iter().try_for_each(|id| test_run.cluster.net.add_packet_loss(id, LOST_PERCENT))?;
    test_run.wait_for_calls(30)?;
    let mut dropped = 0;
    for id in &nodes {
        dropped += test_run.cluster.net.dropped_packets(id)?;
        test_run.cluster.net.heal(id)?;
    }
    ensure!(dropped > 0, "no packet was lost");
    Ok(FaultEvidence(format!(
        "{dropped} packets were dropped at {LOST_PERCENT}% inbound loss on each node"
    )))
}

/// Adds latency with jitter to the outgoing packets of two nodes.
pub fn packets_delayed(test_run: &mut FaultTestRun) -> anyhow::Result<FaultEvidence> {
    let mut delays = Vec::new();
    let nodes = test_run.cluster.nodes();
    let before = connect_ms(test_run, &nodes[0])?;
    for id in &nodes[..2] {
        delays.push(PacketDelay::start(&test_run.cluster, id, LATENCY, JITTER)?);
    }
    let during = connect_ms(test_run, &nodes[0])?;
    test_run.wait_for_calls(30)?;
    let mut packets = 0;
    for delay in delays {
        packets += delay.stop()?;
    }
    ensure!(
        during > before + LATENCY.as_secs_f64() * 900.0,
        "the packet delay had too little effect: connecting took {before:.1} ms without it and {during:.1} ms with it"
    );
    ensure!(packets > 0, "no packet was delayed");
    Ok(FaultEvidence(format!(
        "{packets} packets from {} were delayed by 40 to 80 ms; connecting took {during:.0} ms",
        nodes[..2].join(", ")
    )))
}

/// Measures the fastest of several TCP handshakes, because background packet loss delays some by a second.
fn connect_ms(test_run: &mut FaultTestRun, id: &str) -> anyhow::Result<f64> {
    const COUNT: u32 = 5;
    let address = test_run.cluster.machine(id)?.http();
    let mut fastest = Duration::MAX;
    for _ in 0..COUNT {
        let began = Instant::now();
        TcpStream::connect_timeout(&address, Duration::from_secs(10))?;
        fastest = fastest.min(began.elapsed());
    }
    Ok(fastest.as_secs_f64() * 1_000.0)
}
