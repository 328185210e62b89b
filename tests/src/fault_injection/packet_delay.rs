//! Adds network latency to a test machine's outgoing packets. It routes them through a helper
//! program (`tests/faults/delay.c`) instead of using `tc netem`, which some kernels lack.

use std::{
    io::{BufRead as _, BufReader, Read as _},
    path::{Path, PathBuf},
    process::{Child, ChildStdout, Stdio},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use super::{
    namespace_cluster::NamespaceCluster,
    test_network::{TestNetwork, run},
};

const DEVICE: &str = "late0";
/// The Linux firewall mark (fwmark) that exempts a packet from being routed through the TUN device
/// that adds latency.
const MARK: &str = "7";
/// The number of the Linux routing table that sends packets through the TUN device that adds the
/// delay.
const TABLE: &str = "77";

/// A guard that delays one test machine's outgoing packets until it is dropped.
#[derive(Debug)]
pub struct PacketDelay {
    child: Child,
    stdout: BufReader<ChildStdout>,
}

impl PacketDelay {
    /// Starts delaying packets by `delay` plus a random amount up to `jitter`, without reordering
    /// them. This requires TUN devices and a C compiler.
    pub fn start(
        cluster: &NamespaceCluster,
        id: &str,
        delay: Duration,
        jitter: Duration,
    ) -> anyhow::Result<Self> {
        Self::start_in(&cluster.net, cluster.dir(), id, delay, jitter)
    }

    /// Like [`Self::start`], for a machine of any test network. The helper program is compiled into
    /// `folder`.
    pub fn start_in(
        net: &TestNetwork,
        folder: &Path,
        id: &str,
        delay: Duration,
        jitter: Duration,
    ) -> anyhow::Result<Self> {
        let program = compile_helper(folder)?;
        let mut command = net.command(id, program.as_os_str());
        command.args([
            DEVICE,
            MARK,
            &delay.as_millis().to_string(),
            &jitter.as_millis().to_string(),
        ]);
        let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
        let mut stdout =
            BufReader::new(child.stdout.take().context("the delay program has no stdout pipe")?);
        let mut line = String::new();
        stdout.read_line(&mut line)?;
        let this = Self { child, stdout };
        ensure!(
            line.trim() == "up",
            "the packet delay for {id} did not start; check that /dev/net/tun exists"
        );
        let own = net.address_of(id)?.to_string();
        let network = format!("{}/24", net.host_address());
        let ip =
            |arguments: &[&str]| run(&[&["ip", "-n", &net.namespace(id)][..], arguments].concat());
        run(&[
            "ip",
            "netns",
            "exec",
            &net.namespace(id),
            "sysctl",
            "-qw",
            "net.ipv4.conf.all.rp_filter=0",
        ])?;
        run(&[
            "ip",
            "netns",
            "exec",
            &net.namespace(id),
            "sysctl",
            "-qw",
            "net.ipv4.conf.eth0.rp_filter=0",
        ])?;
        ip(&["link", "set", DEVICE, "up"])?;
        ip(&["route", "add", "default", "dev", DEVICE, "src", &own, "table", TABLE])?;
        let rules = [
            ["fwmark", MARK, "lookup", "main", "priority", "100"],
            ["to", &network, "lookup", TABLE, "priority", "200"],
        ];
        for rule in rules {
            // An earlier delay on this machine may have left the same routing rule behind, so it is
            // deleted first.
            let _ = ip(&[&["rule", "del"][..], &rule].concat());
            ip(&[&["rule", "add"][..], &rule].concat())?;
        }
        Ok(this)
    }

    /// Lets the packets from the machine `id` to the machine `to` bypass any delay.
    pub fn exempt(cluster: &NamespaceCluster, id: &str, to: &str) -> anyhow::Result<()> {
        let namespace = cluster.net.namespace(id);
        let to = cluster.net.address_of(to)?.to_string();
        run(&[
            "ip", "-n", &namespace, "rule", "add", "to", &to, "lookup", "main", "priority", "150",
        ])
    }

    /// Stops the delay and returns the number of delayed packets.
    pub fn stop(mut self) -> anyhow::Result<u64> {
        kill(Pid::from_raw(i32::try_from(self.child.id())?), Signal::SIGTERM)?;
        let mut text = String::new();
        self.stdout.read_to_string(&mut text)?;
        self.child.wait()?;
        text.trim().parse().with_context(|| {
            format!("expected a packet count from the delay program, got {text:?}")
        })
    }
}

impl Drop for PacketDelay {
    fn drop(&mut self) {
        // Killing the helper program removes its TUN device and the route through it, which
        // restores normal routing.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn compile_helper(folder: &Path) -> anyhow::Result<PathBuf> {
    let program = folder.join("delay");
    if !program.exists() {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("faults/delay.c");
        run(&[
            "gcc",
            "-O2",
            "-Wall",
            "-o",
            &program.display().to_string(),
            &source.display().to_string(),
        ])?;
    }
    Ok(program)
}
