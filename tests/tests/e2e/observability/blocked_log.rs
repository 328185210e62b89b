//! Runs every role with a standard error that nobody reads.

use std::{
    io::Write as _,
    os::{fd::OwnedFd, unix::net::UnixStream},
    process::Command,
};

use anyhow::ensure;
use nix::sys::signal::Signal;
use tests::{
    condition_polling::{DEFAULT_TIMEOUT, wait_for},
    http_client,
    processes::{
        cluster_process::ClusterProcess,
        dev_cluster::{DevCluster, DevClusterOptions, binary},
    },
};

/// Returns an output whose next write blocks, and the end that must stay open meanwhile.
fn full_output() -> anyhow::Result<(OwnedFd, UnixStream)> {
    let (mut output, unread) = UnixStream::pair()?;
    output.set_nonblocking(true)?;
    while output.write(&[b'\n'; 512]).is_ok() {}
    output.set_nonblocking(false)?;
    Ok((output.into(), unread))
}

#[test]
fn every_role_starts_serves_and_stops_while_its_log_is_blocked() -> anyhow::Result<()> {
    let mut cluster =
        DevCluster::start(DevClusterOptions::one_node("kind: Queue\nname: support\n"))?;
    for id in ["d1", "w1", "g1", "n1"] {
        let http = cluster.http_address(id)?;
        let mut process = ClusterProcess::take_over(&mut cluster, id)?;
        process.stop(Signal::SIGKILL)?;

        let (output, _unread) = full_output()?;
        process.start_with_log(output)?;
        wait_for(&format!("{id} is ready"), || http_client::is_ready(http).ok()?.then_some(()))?;
        let (_, metrics) = http_client::get(http, "/metrics", DEFAULT_TIMEOUT)?;
        ensure!(metrics.contains("\ncordboard_log_lines_dropped_total 0\n"), "{id}: {metrics}");
        process.stop(Signal::SIGTERM)?;
    }
    Ok(())
}

#[test]
fn fatal_error_ends_a_process_whose_log_is_blocked() -> anyhow::Result<()> {
    let (output, _unread) = full_output()?;
    let mut worker = Command::new(binary("cordboard")?);
    worker.args(["worker", "--id", "w1", "--nodes", "127.0.0.1"]).stderr(output);

    let mut worker = worker.spawn()?;
    let status = wait_for("the worker exits", || worker.try_wait().ok().flatten());
    let _ = worker.kill();
    ensure!(status?.code() == Some(1));
    Ok(())
}
