//! Gives each process a network namespace on a shared bridge and injects partitions and packet
//! loss. It requires root and removes only the namespaces and links that it created.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    net::Ipv4Addr,
    process::{Command, Output},
};

use anyhow::{Context as _, bail, ensure};
use nix::fcntl::{Flock, FlockArg};
use serde_json::Value;

/// The maximum number of test networks that can exist at once on one host. Each has its own subnet,
/// and the first is 10.201.0.0/24.
const NETWORKS: u8 = 16;
/// The last octet of the IPv4 address that the host itself has in a test network. SIPp, the test
/// phones and `cordctl` run on the host and use this address.
const HOST_OCTET: u8 = 254;

/// An isolated test network, consisting of a Linux bridge and one network namespace per machine.
/// Dropping it removes the bridge and the namespaces.
#[derive(Debug)]
pub struct TestNetwork {
    pub(super) number: u8,
    hosts: BTreeMap<String, Ipv4Addr>,
    _lock: Flock<File>,
}

impl TestNetwork {
    /// Creates an empty network in which the host has an address.
    pub fn new() -> anyhow::Result<Self> {
        ensure!(
            std::env::var_os("NEXTEST_TEST_GROUP").is_none_or(|group| group != "@global"),
            "Chromium aborts its requests when the host's addresses change, so this test must not \
             run beside a browser; add it to the group `heavy` in .config/nextest.toml"
        );
        let net = Self::without_host()?;
        net.connect_host()?;
        Ok(net)
    }

    /// Creates an empty network that the host cannot reach. Fails if this host or user cannot create
    /// network namespaces.
    pub fn without_host() -> anyhow::Result<Self> {
        let folder = std::path::PathBuf::from(crate::port_reservation::LOCK_FOLDER);
        fs::create_dir_all(&folder)?;
        for number in 0..NETWORKS {
            let file = File::create(folder.join(format!("net{number}")))?;
            let Ok(lock) = Flock::lock(file, FlockArg::LockExclusiveNonblock) else { continue };
            let net = Self { number, hosts: BTreeMap::new(), _lock: lock };
            // Removes namespaces left behind by a killed test run. The file lock guarantees that no
            // other test is using this network number.
            net.tear_down();
            net.set_up().context(
                "cannot create network namespaces; run as root with iproute2 and nftables installed",
            )?;
            return Ok(net);
        }
        bail!("all {NETWORKS} test networks are in use")
    }

    fn set_up(&self) -> anyhow::Result<()> {
        let hub = self.name("hub");
        run(&["ip", "netns", "add", &hub])?;
        run(&["ip", "-n", &hub, "link", "add", "switch", "type", "bridge"])?;
        run(&["ip", "-n", &hub, "link", "set", "switch", "up"])
    }

    fn connect_host(&self) -> anyhow::Result<()> {
        let hub = self.name("hub");
        let host_interface = self.interface_name("x");
        run(&[
            "ip",
            "link",
            "add",
            &host_interface,
            "type",
            "veth",
            "peer",
            "name",
            "outside",
            "netns",
            &hub,
        ])?;
        run(&["ip", "-n", &hub, "link", "set", "outside", "master", "switch", "up"])?;
        run(&[
            "ip",
            "address",
            "add",
            &format!("{}/24", self.host_address()),
            "dev",
            &host_interface,
        ])?;
        run(&["ip", "link", "set", &host_interface, "up"])
    }

    /// Adds a machine to the network and returns its address.
    pub fn add_machine(&mut self, id: &str) -> anyhow::Result<Ipv4Addr> {
        let octet = u8::try_from(self.hosts.len() + 1)?;
        ensure!(octet < HOST_OCTET, "the test network has no free addresses");
        let (address, hub, netns) = (self.address(octet), self.name("hub"), self.name(id));
        run(&["ip", "netns", "add", &netns])?;
        run(&["ip", "-n", &netns, "link", "set", "lo", "up"])?;
        run(&[
            "ip", "-n", &hub, "link", "add", id, "type", "veth", "peer", "name", "eth0", "netns",
            &netns,
        ])?;
        run(&["ip", "-n", &hub, "link", "set", id, "master", "switch", "up"])?;
        run(&["ip", "-n", &netns, "address", "add", &format!("{address}/24"), "dev", "eth0"])?;
        run(&["ip", "-n", &netns, "link", "set", "eth0", "up"])?;
        run(&["ip", "netns", "exec", &netns, "nft", "add", "table", "inet", "faults"])?;
        for (chain, hook) in [("in", "input"), ("out", "output")] {
            let kind = format!("{{ type filter hook {hook} priority 0; }}");
            run(&[
                "ip", "netns", "exec", &netns, "nft", "add", "chain", "inet", "faults", chain,
                &kind,
            ])?;
        }
        self.hosts.insert(id.to_owned(), address);
        Ok(address)
    }

    /// Adds an address to a machine's loopback interface.
    pub fn add_loopback_address(&self, id: &str, address: &str) -> anyhow::Result<()> {
        run(&["ip", "-n", &self.name(id), "address", "add", &format!("{address}/32"), "dev", "lo"])
    }

    /// Returns a command that runs a program in a machine's namespace.
    #[must_use]
    pub fn command(&self, id: &str, program: &std::ffi::OsStr) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.name(id)]).arg(program);
        command
    }

    /// Returns the test host's address, from which phones and `cordctl` connect.
    #[must_use]
    pub fn host_address(&self) -> Ipv4Addr {
        self.address(HOST_OCTET)
    }

    /// Returns the address of the machine with this ID.
    pub fn address_of(&self, id: &str) -> anyhow::Result<Ipv4Addr> {
        self.hosts.get(id).copied().with_context(|| format!("unknown machine {id}"))
    }

    /// Drops all packets from `from` to `to`. The opposite direction is unaffected.
    pub fn block(&self, from: &str, to: &str) -> anyhow::Result<()> {
        let from = self.address_of(from)?.to_string();
        self.nft(
            to,
            &["add", "rule", "inet", "faults", "in", "ip", "saddr", &from, "counter", "drop"],
        )
    }

    /// Drops a random percentage of a machine's incoming packets.
    pub fn add_packet_loss(&self, id: &str, percent: u8) -> anyhow::Result<()> {
        let limit = percent.to_string();
        let rule = [
            "add", "rule", "inet", "faults", "in", "iif", "eth0", "numgen", "random", "mod", "100",
            "<",
        ];
        self.nft(id, &[&rule[..], &[&limit, "counter", "drop"]].concat())
    }

    /// Ends any partition or packet loss on the machine `id` by removing its firewall rules that
    /// drop packets.
    pub fn heal(&self, id: &str) -> anyhow::Result<()> {
        self.nft(id, &["flush", "table", "inet", "faults"])
    }

    /// Returns the number of packets that a machine's firewall has dropped since the last call to
    /// `heal`. Scenarios use it to prove that a network fault took effect.
    pub fn dropped_packets(&self, id: &str) -> anyhow::Result<u64> {
        let out = output(&[
            "ip",
            "netns",
            "exec",
            &self.name(id),
            "nft",
            "-j",
            "list",
            "table",
            "inet",
            "faults",
        ])?;
        let list: Value = serde_json::from_slice(&out.stdout)?;
        let rules = list["nftables"].as_array().into_iter().flatten();
        let counters = rules.flat_map(|row| row["rule"]["expr"].as_array().into_iter().flatten());
        Ok(counters.filter_map(|part| part["counter"]["packets"].as_u64()).sum())
    }

    pub(super) fn nft(&self, id: &str, argv: &[&str]) -> anyhow::Result<()> {
        run(&[&["ip", "netns", "exec", &self.name(id), "nft"], argv].concat())
    }

    /// Returns the name of a machine's network namespace.
    #[must_use]
    pub fn namespace(&self, id: &str) -> String {
        self.name(id)
    }

    fn address(&self, octet: u8) -> Ipv4Addr {
        Ipv4Addr::new(10, 201, self.number, octet)
    }

    pub(super) fn name(&self, id: &str) -> String {
        format!("cb{}-{id}", self.number)
    }

    /// Returns a network interface name for this machine. It is kept short because Linux allows
    /// only 15 characters.
    pub(super) fn interface_name(&self, id: &str) -> String {
        format!("cb{}{id}", self.number)
    }

    /// Removes this network's namespaces and the veth link that connects the test host to them,
    /// ignoring any that do not exist.
    fn tear_down(&self) {
        let prefix = self.name("");
        let known = output(&["ip", "netns", "list"]).map(|out| out.stdout).unwrap_or_default();
        for line in String::from_utf8_lossy(&known).lines() {
            if let Some(netns) = line.split(' ').next().filter(|netns| netns.starts_with(&prefix)) {
                let _ = run(&["ip", "netns", "delete", netns]);
            }
        }
        let _ = run(&["ip", "link", "delete", &self.interface_name("x")]);
    }
}

impl Drop for TestNetwork {
    fn drop(&mut self) {
        self.tear_down();
    }
}

/// Runs a system command. If it fails, the error includes its stderr.
pub fn run(argv: &[&str]) -> anyhow::Result<()> {
    output(argv).map(drop)
}

/// Runs a system command like [`run`] and returns its output.
pub fn output(argv: &[&str]) -> anyhow::Result<Output> {
    let (program, arguments) = argv.split_first().context("the command line is empty")?;
    let out = Command::new(program)
        .args(arguments)
        .output()
        .with_context(|| format!("cannot start {program}"))?;
    ensure!(
        out.status.success(),
        "{}: {}",
        argv.join(" "),
        String::from_utf8_lossy(&out.stderr).trim()
    );
    Ok(out)
}
