//! Stalls the disk or sets the clock of single processes in a test cluster, without root.

use std::{fs, path::Path, process::Command};

use anyhow::ensure;
use tempfile::TempDir;

const SOURCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/faults/faulty_machine.c");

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
        compiler.args(["-shared", "-fPIC", "-Wall", "-Werror", SOURCE, "-ldl", "-o"]);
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

    /// Sets how far the system clock of the process `id` is ahead, or behind if `seconds` is negative.
    pub fn set_clock_offset(&self, id: &str, seconds: i64) -> anyhow::Result<()> {
        let draft = self.folder.path().join("draft");
        fs::write(&draft, seconds.to_string())?;
        Ok(fs::rename(draft, self.folder.path().join(format!("{id}.clock")))?)
    }
}
