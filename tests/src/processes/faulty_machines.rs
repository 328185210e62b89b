//! Stalls the disk or sets the clock of single processes in a test cluster, without root.

use std::{fs, path::Path, process::Command};

use anyhow::ensure;
use tempfile::TempDir;

const SOURCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/faults/faulty_machine.c");
const GATEWAY_SOURCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/faults/faulty_gateway.c");

/// The faults of the processes that run with [`Self::environment`]. They end when it is dropped.
#[derive(Debug)]
pub struct FaultyMachines {
    folder: TempDir,
    /// The library's folder, because the tests' temporary folder may not allow executables.
    build: TempDir,
}

impl FaultyMachines {
    /// Compiles the library that injects the faults.
    pub fn new() -> anyhow::Result<Self> {
        let program = std::env::current_exe()?;
        let build = tempfile::tempdir_in(program.parent().unwrap_or(Path::new(".")))?;
        let mut compiler = Command::new("cc");
        compiler.args([
            "-shared",
            "-fPIC",
            "-Wall",
            "-Werror",
            SOURCE,
            GATEWAY_SOURCE,
            "-ldl",
            "-o",
        ]);
        let output = compiler.arg(build.path().join("faults.so")).output()?;
        ensure!(output.status.success(), "cc failed: {}", String::from_utf8_lossy(&output.stderr));
        Ok(Self { folder: tempfile::tempdir()?, build })
    }

    /// Returns the environment variables that make a process follow these faults.
    #[must_use]
    pub fn environment(&self) -> Vec<(&'static str, String)> {
        vec![
            ("LD_PRELOAD", self.build.path().join("faults.so").display().to_string()),
            ("FAULTY_MACHINE_DIR", self.folder.path().display().to_string()),
        ]
    }

    /// Makes every fsync of the process `id` wait until [`Self::resume_disk`].
    pub fn stall_disk(&self, id: &str) -> anyhow::Result<()> {
        Ok(fs::write(self.folder.path().join(format!("{id}.stalled")), "")?)
    }

    /// Lets the disk of the process `id` finish its writes.
    pub fn resume_disk(&self, id: &str) -> anyhow::Result<()> {
        Ok(fs::remove_file(self.folder.path().join(format!("{id}.stalled")))?)
    }

    /// Makes the gateway `id` wait a second for each file that it opens in its spool.
    pub fn slow_down_spool(&self, id: &str) -> anyhow::Result<()> {
        Ok(fs::write(self.folder.path().join(format!("{id}.slow")), "")?)
    }

    /// Gives the gateway `id` its own DNS server from its next start.
    pub fn set_name_server(&self, id: &str, server: std::net::IpAddr) -> anyhow::Result<()> {
        Ok(fs::write(
            self.folder.path().join(format!("{id}.resolv.conf")),
            format!("nameserver {server}\n"),
        )?)
    }

    /// Loses what the gateway or worker `id` sends to a port, or nothing if `port` is 0.
    pub fn lose_traffic_to(&self, id: &str, port: u16) -> anyhow::Result<()> {
        Ok(fs::write(self.folder.path().join(format!("{id}.unheard")), port.to_string())?)
    }

    /// Makes the system's resolver take this long in the process `id`, and then fail if `seconds` is negative.
    pub fn delay_lookups(&self, id: &str, seconds: i32) -> anyhow::Result<()> {
        Ok(fs::write(self.folder.path().join(format!("{id}.dns")), seconds.to_string())?)
    }

    /// Sets how far the system clock of the process `id` is ahead, or behind if `seconds` is negative.
    pub fn set_clock_offset(&self, id: &str, seconds: i64) -> anyhow::Result<()> {
        let draft = self.folder.path().join("draft");
        fs::write(&draft, seconds.to_string())?;
        Ok(fs::rename(draft, self.folder.path().join(format!("{id}.clock")))?)
    }
}

/// Lowers a process's limit of open files below what it uses, so that it can open no more.
pub fn exhaust_file_descriptors(pid: i32) -> anyhow::Result<()> {
    crate::fault_injection::test_network::run(&["prlimit", &format!("--pid={pid}"), "--nofile=8:"])
}
