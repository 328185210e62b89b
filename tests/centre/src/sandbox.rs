//! Moves the program into its own network, mount and PID namespaces. The centre then cannot reach or
//! change the host, and its processes, mounts and data end with the program.

use std::{
    env, fs,
    os::unix::process::CommandExt as _,
    path::Path,
    process::{Command, Stdio},
};

use anyhow::{Context as _, ensure};
use tests::fault_injection::test_network::run;

/// The folder for all data of the centre. It is in memory, and only the sandbox sees it.
pub(crate) const SCRATCH: &str = "/run/centre";
const INSIDE_VARIABLE: &str = "REFERENCE_CENTRE_SANDBOX";

/// Returns inside the sandbox. Outside, it starts the program again with the same arguments.
pub(crate) fn enter(output: &Path) -> anyhow::Result<()> {
    if env::var_os(INSIDE_VARIABLE).is_some() {
        ensure!(std::process::id() == 1, "{INSIDE_VARIABLE} is set outside the sandbox; unset it");
        return run(&["mount", "-t", "proc", "proc", "/proc"]);
    }

    fs::create_dir_all(output)?;
    // The sandbox has no network to download anything from.
    let installer = concat!(env!("CARGO_MANIFEST_DIR"), "/../seaweedfs.sh");
    let status = Command::new(installer).stdout(Stdio::null()).status()?;
    ensure!(status.success(), "cannot install SeaweedFS");

    let error = Command::new("unshare")
        .args(["--mount", "--net", "bash", "-c", include_str!("../config/sandbox.sh"), "sandbox"])
        .arg(env::current_exe()?)
        .args(env::args_os().skip(1))
        .env(INSIDE_VARIABLE, "1")
        .exec();
    Err(error).context("cannot run unshare; install util-linux")
}
