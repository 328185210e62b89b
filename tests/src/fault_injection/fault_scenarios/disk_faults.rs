//! Disk faults: a full disk, a failing fsync and a wiped disk.

use std::{fs, io::Write as _, time::Duration};

use anyhow::{Context as _, ensure};

use super::other_nodes;
use crate::{
    condition_polling::{wait_for, wait_with_timeout},
    fault_injection::{
        fault_runner::{FaultEvidence, FaultTestRun},
        test_network::run,
    },
};

/// Exit code of a node after a disk failure.
const DISK_FAILED: i32 = 74;
/// How long a node may run on a full disk before it needs another block.
const DISK_FULL_TIMEOUT: Duration = Duration::from_secs(120);
/// The libraries of the fault-injection tool libfiu, at their Debian paths. Loading them with
/// `LD_PRELOAD` lets a test make system calls fail.
const FIU: &str = "/usr/lib/fiu/fiu_run_preload.so:/usr/lib/fiu/fiu_posix_preload.so";

/// Fills the disk of the highest-numbered node, which has a small tmpfs for this purpose. That node
/// must exit with a clear error while the others continue.
pub fn disk_full(test_run: &mut FaultTestRun) -> anyhow::Result<FaultEvidence> {
    let id = test_run.cluster.nodes().pop().context("the cluster has no nodes")?;
    test_run.filled_nodes.insert(id.clone());
    let ballast = test_run.cluster.machine(&id)?.dir.join("ballast");
    let mut file = fs::File::create(&ballast)?;
    fill_disk(&mut file);
    let free = nix::sys::statvfs::statvfs(&test_run.cluster.machine(&id)?.dir)?.blocks_available();
    ensure!(free == 0, "{free} blocks are still free on {id}");
    // The node frees space when it deletes a file, and it may write into preallocated space for a
    // while.
    let machine = test_run.cluster.machine(&id)?;
    wait_with_timeout(&format!("{id} needs disk space and exits"), DISK_FULL_TIMEOUT, || {
        fill_disk(&mut file);
        (!machine.is_running()).then_some(())
    })?;
    drop(file);
    let status = test_run.cluster.machine(&id)?.wait_for_exit()?;
    ensure!(status.code() == Some(DISK_FAILED), "{id} exited with an unexpected status ({status})");
    let log = test_run.cluster.machine(&id)?.log_tail();
    ensure!(log.contains("the disk failed"), "{id} did not log the disk failure:\n{log}");
    test_run.wait_for_traffic()?;
    fs::remove_file(&ballast)?;
    test_run.cluster.start_machine(&id)?;
    Ok(FaultEvidence(format!(
        "the disk of {id} was full; the node logged the error and exited with code {DISK_FAILED}"
    )))
}

/// Writes large blocks until the disk is full, then fills the last page byte by byte.
fn fill_disk(ballast: &mut fs::File) {
    let block = vec![0x5a; 1 << 16];
    while ballast.write_all(&block).is_ok() {}
    while ballast.write_all(&[0]).is_ok() {}
}

/// Kills a follower, wipes its disk and restarts it.
pub fn node_wiped(test_run: &mut FaultTestRun) -> anyhow::Result<FaultEvidence> {
    let leader = test_run.cluster.leader()?;
    let id = other_nodes(test_run, &leader)
        .into_iter()
        .next()
        .context("the cluster has no followers")?;
    let before = test_run.cluster.shard_metric(&id, "shard_applied_index", 1)?;
    test_run.cluster.machine(&id)?.kill()?;
    test_run.cluster.machine(&id)?.wipe()?;
    ensure!(
        fs::read_dir(&test_run.cluster.machine(&id)?.dir)?.next().is_none(),
        "{id} still has data"
    );
    test_run.wait_for_traffic()?;
    test_run.cluster.start_machine(&id)?;
    // The wiped node is killed and restarted twice after it catches up, to check that it persisted
    // the data that it received from the leader.
    for _ in 0..2 {
        let caught_up = wait_for(&format!("{id} catches up with its previous log index"), || {
            test_run
                .cluster
                .shard_metric(&id, "shard_applied_index", 1)
                .ok()
                .filter(|index| *index > before)
        });
        caught_up.with_context(|| test_run.cluster.logs())?;
        test_run.cluster.machine(&id)?.kill()?;
        test_run.cluster.start_machine(&id)?;
    }
    Ok(FaultEvidence(format!(
        "{id} was wiped at log index {before}, caught up, and was killed twice more"
    )))
}

/// Makes every fsync and fdatasync fail on the leader, which must exit without acknowledging
/// anything and then recover.
pub fn fsync_fails(test_run: &mut FaultTestRun) -> anyhow::Result<FaultEvidence> {
    let id = test_run.cluster.leader()?;
    let fifo = test_run.cluster.dir().join("fiu").display().to_string();
    let machine = test_run.cluster.machine(&id)?;
    machine.terminate()?;
    machine.environment =
        vec![("LD_PRELOAD".into(), FIU.into()), ("FIU_CTRL_FIFO".into(), fifo.clone())];
    test_run.cluster.start_machine(&id)?;
    test_run.cluster.machine(&id)?.environment.clear();
    test_run.cluster.wait_until_healthy()?;
    let pid = test_run.cluster.machine(&id)?.pid()?.to_string();
    for point in ["fsync", "fdatasync"] {
        run(&["fiu-ctrl", "-f", &fifo, "-c", &format!("enable name=posix/io/sync/{point}"), &pid])
            .context("fiu-ctrl failed; check that fiu-utils is installed")?;
    }
    let status = test_run.cluster.machine(&id)?.wait_for_exit()?;
    ensure!(status.code() == Some(DISK_FAILED), "{id} exited with an unexpected status ({status})");
    let log = test_run.cluster.machine(&id)?.log_tail();
    ensure!(log.contains("the disk failed"), "{id} did not log the disk failure:\n{log}");
    test_run.wait_for_traffic()?;
    test_run.cluster.start_machine(&id)?;
    Ok(FaultEvidence(format!(
        "fsync failed on {id} (pid {pid}); the node logged the error and exited with code {DISK_FAILED}"
    )))
}
