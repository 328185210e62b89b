//! Uses libfaketime to shift the wall clock of processes under test. Their monotonic clock is not
//! shifted, just as when an administrator changes the system time.

use std::{fs, path::PathBuf};

use anyhow::ensure;

use super::dev_cluster::DevCluster;
use crate::condition_polling::wait_for;

const FAKETIME: &str = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1";

/// A fake wall clock for processes under test. Its offset from real time is stored in a file, which
/// libfaketime rereads whenever a process asks for the time.
#[derive(Debug)]
pub struct FakeClock(PathBuf);

impl FakeClock {
    /// Creates a clock with an offset of zero. Fails if libfaketime is not installed.
    pub fn new(file: PathBuf) -> anyhow::Result<Self> {
        ensure!(fs::exists(FAKETIME)?, "{FAKETIME} is missing; install the amd64 package faketime");
        let clock = Self(file);
        clock.set_offset(0)?;
        Ok(clock)
    }

    /// Returns the environment variables that make a process use this clock.
    #[must_use]
    pub fn environment(&self) -> [(&'static str, String); 4] {
        [
            ("LD_PRELOAD", FAKETIME.to_owned()),
            ("FAKETIME_TIMESTAMP_FILE", self.0.display().to_string()),
            ("FAKETIME_NO_CACHE", "1".to_owned()),
            ("DONT_FAKE_MONOTONIC", "1".to_owned()),
        ]
    }

    /// Sets the offset from the real time in seconds.
    pub fn set_offset(&self, seconds: i64) -> anyhow::Result<()> {
        Ok(fs::write(&self.0, format!("{seconds:+}\n"))?)
    }

    /// Sets the offset for a cluster of one node, which follows a jump only when it restarts.
    pub fn move_single_node(&self, cluster: &mut DevCluster, seconds: i64) -> anyhow::Result<()> {
        cluster.terminate("n1")?;
        self.set_offset(seconds)?;
        cluster.restart("n1")?;
        wait_for("the node is ready", || cluster.is_ready("n1").ok()?.then_some(()))
    }
}
