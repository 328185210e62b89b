//! Runs a fresh `cordboard dev` cluster for a load test in a temporary directory. It stops only the
//! processes that it started.

use std::{
    fs,
    net::SocketAddr,
    ops::Range,
    path::{Path, PathBuf},
    process::{Child, Command, Output, Stdio},
    time::{Duration, Instant},
};

use anyhow::{Context as _, bail, ensure};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde_json::Value;
use tempfile::TempDir;
use tests::{condition_polling::wait_for, http_client, port_reservation::ReservedPortRange};

use super::{LoadTestOptions, process_usage::MonitoredProcess};

/// First RTP port. The range lies below the ports of other tests so that thousands of consecutive
/// ports are free.
pub(super) const RTP_FIRST: u16 = 2_200;
pub(super) const RTP_COUNT: u16 = 7_600;
/// The phone number (DID) that routes calls to the load test's queue.
pub(super) const QUEUE_DID: &str = "5000";
const READY_TIMEOUT: Duration = Duration::from_secs(60);
const STOP_TIMEOUT: Duration = Duration::from_secs(30);

/// When a queued call is answered with 200 OK: on entering the queue, or only when an agent picks
/// up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CallAnswerTiming {
    OnEntry,
    OnAgent,
}

/// The processes and outside services of a cluster, which always has three nodes.
pub(super) struct ClusterLayout<'a> {
    pub(super) gateways: u16,
    pub(super) database: Option<&'a str>,
    /// The RTP ports, which the gateways divide among themselves.
    pub(super) rtp_ports: Range<u16>,
    /// The URL of a recording store other than the default folder.
    pub(super) recording_store: Option<&'a str>,
    /// Extra environment variables for all processes.
    pub(super) environment: &'a [(&'a str, String)],
}

impl Default for ClusterLayout<'_> {
    fn default() -> Self {
        Self {
            gateways: 1,
            database: None,
            rtp_ports: RTP_FIRST..RTP_FIRST + RTP_COUNT,
            recording_store: None,
            environment: &[],
        }
    }
}

/// A running cluster for a load test.
pub(super) struct LoadTestCluster {
    dir: TempDir,
    command: Command,
    parent: Child,
    pub(super) ports: ReservedPortRange,
    /// The first gateway's SIP address.
    pub(super) sip: SocketAddr,
    /// All processes of the cluster.
    pub(super) processes: Vec<MonitoredProcess>,
    metrics: Vec<SocketAddr>,
    /// The HTTP address of the desk web application.
    pub(super) desk: Option<SocketAddr>,
    /// The first node's gRPC address.
    pub(super) grpc: Option<SocketAddr>,
    /// Path of the `cordboard` binary to measure.
    cordboard: PathBuf,
}

impl LoadTestCluster {
    /// Starts a cluster of three nodes and one gateway, configured with one queue and `agents`
    /// agents. Returns the cluster and the loopback SIP port on which the agents' phones must
    /// listen.
    pub(super) fn start(
        options: &LoadTestOptions,
        answer: CallAnswerTiming,
        agents: u32,
    ) -> anyhow::Result<(Self, u16)> {
        Self::with_gateways(options, answer, agents, 1)
    }

    /// Starts a cluster like `start`, with the given number of gateways.
    pub(super) fn with_gateways(
        options: &LoadTestOptions,
        answer: CallAnswerTiming,
        agents: u32,
        gateways: u16,
    ) -> anyhow::Result<(Self, u16)> {
        Self::with_database(options, answer, agents, gateways, None)
    }

    /// Starts a cluster like `with_gateways`, with or without a history database.
    pub(super) fn with_database(
        options: &LoadTestOptions,
        answer: CallAnswerTiming,
        agents: u32,
        gateways: u16,
        database: Option<&str>,
    ) -> anyhow::Result<(Self, u16)> {
        let layout = ClusterLayout { gateways, database, ..ClusterLayout::default() };
        Self::with_layout(options, answer, agents, &layout)
    }

    /// Starts a cluster like `start`, with any layout.
    pub(super) fn with_layout(
        options: &LoadTestOptions,
        answer: CallAnswerTiming,
        agents: u32,
        layout: &ClusterLayout<'_>,
    ) -> anyhow::Result<(Self, u16)> {
        let ClusterLayout { gateways, database, ref rtp_ports, .. } = *layout;
        let ports = ReservedPortRange::reserve()?;
        let (sip_port, agents_port) = (ports.next_range(gateways)?, ports.next_port()?);
        let dir = tempfile::Builder::new().prefix("cb-load-").tempdir_in("/tmp")?;
        let (config, log) = (dir.path().join("config.yaml"), dir.path().join("dev.out"));
        fs::write(
            &config,
            config_yaml(answer, agents, agents_port) + &country_config(&options.country),
        )?;
        let out = fs::File::options().create(true).append(true).open(&log)?;
        let mut command = Command::new(&options.cordboard);
        command.arg("dev").arg("--dir").arg(dir.path()).arg("--config").arg(&config);
        // Earlier releases have no database, and no flag to turn it off.
        let help = Command::new(&options.cordboard).args(["dev", "--help"]).output()?.stdout;
        if let Some(url) = database {
            command.args(["--database", url]);
        } else if String::from_utf8_lossy(&help).contains("--no-database") {
            command.arg("--no-database");
        }
        command.args(layout.recording_store.iter().flat_map(|url| ["--recording-store", url]));
        command.envs(layout.environment.iter().cloned());
        command.args(options.gateway_flags.iter().map(|flag| format!("--gateway-flag={flag}")));
        // This variable makes `cordboard dev` exit when the load test exits, even after a crash.
        command.env("CORDBOARD_WITH_PARENT", "1");
        for (name, value) in [
            ("--nodes", 3),
            ("--gateways", gateways),
            ("--sip-port", sip_port),
            ("--rtp-port", rtp_ports.start),
            ("--rtp-ports", (rtp_ports.end - rtp_ports.start) / gateways),
        ] {
            command.arg(name).arg(value.to_string());
        }
        command
            .env_remove("CORDBOARD_OTLP")
            .stdin(Stdio::null())
            .stdout(out.try_clone()?)
            .stderr(out);
        let parent = command.spawn().context("cannot start cordboard dev")?;
        let sip = SocketAddr::from(([127, 0, 0, 1], sip_port));
        let (processes, metrics, cordboard) = (Vec::new(), Vec::new(), options.cordboard.clone());
        let mut cluster = Self {
            dir,
            command,
            parent,
            ports,
            sip,
            processes,
            metrics,
            desk: None,
            grpc: None,
            cordboard,
        };
        cluster.wait_until_ready()?;
        // Let the cluster settle after its initial Raft elections, so that startup work does not
        // distort the measurements.
        std::thread::sleep(Duration::from_secs(1));
        Ok((cluster, agents_port))
    }

    /// Restarts all processes and returns the time from the start until they are ready.
    pub(super) fn restart(&mut self) -> anyhow::Result<Duration> {
        self.stop();
        // Empty the output file of `cordboard dev`, so that the `ready` line from its previous run
        // is not mistaken for a new one. The process appends to the file, so it will write from the
        // start again.
        fs::File::create(self.dir.path().join("dev.out"))?;
        let began = Instant::now();
        self.parent = self.command.spawn().context("cannot start cordboard dev again")?;
        self.wait_until_ready()?;
        Ok(began.elapsed())
    }

    fn wait_until_ready(&mut self) -> anyhow::Result<()> {
        let began = Instant::now();
        loop {
            let log = fs::read_to_string(self.dir.path().join("dev.out")).unwrap_or_default();
            if log.lines().any(|line| line == "ready") {
                break;
            }
            if self.parent.try_wait()?.is_some() || began.elapsed() > READY_TIMEOUT {
                bail!("cordboard dev is not ready:\n{log}");
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        self.processes.clear();
        self.metrics.clear();
        let rows: Value = serde_json::from_slice(&fs::read(self.dir.path().join("dev.json"))?)?;
        for row in rows.as_array().context("dev.json is not a list")? {
            let name = row["id"].as_str().context("an entry in dev.json has no id")?.to_owned();
            let pid =
                u32::try_from(row["pid"].as_u64().context("an entry in dev.json has no pid")?)?;
            self.processes.push(MonitoredProcess { name, pid });
            let at = |field: &str| row[field].as_str().and_then(|at| at.parse().ok());
            self.desk = self.desk.or(at("web"));
            self.grpc = self.grpc.or(at("grpc"));
            self.metrics
                .extend(row["http"].as_str().and_then(|http| http.parse::<SocketAddr>().ok()));
        }
        self.processes.push(MonitoredProcess { name: "dev".into(), pid: self.parent.id() });
        Ok(())
    }

    fn stop(&mut self) {
        let parent = Pid::from_raw(self.parent.id().cast_signed());
        let _ = kill(parent, Signal::SIGINT);
        let began = Instant::now();
        while began.elapsed() < STOP_TIMEOUT {
            if matches!(self.parent.try_wait(), Ok(Some(_)) | Err(_)) {
                return;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        let _ = self.parent.kill();
        let _ = self.parent.wait();
    }

    /// Returns the cluster's temporary directory, which is the argument for `cordctl --dev`.
    pub(super) fn directory(&self) -> &Path {
        self.dir.path()
    }

    /// Runs `cordctl`. If the command fails, the error includes its stderr.
    pub(super) fn cordctl(&self, arguments: &[&str]) -> anyhow::Result<Output> {
        let mut command = Command::new(self.cordboard.with_file_name("cordctl"));
        command.arg("--dev").arg(self.directory()).args(["--timeout", "300"]).args(arguments);
        let out = command.env("NO_COLOR", "1").output()?;
        ensure!(
            out.status.success(),
            "cordctl {arguments:?}: {}",
            String::from_utf8_lossy(&out.stderr)
        );
        Ok(out)
    }

    /// Applies YAML documents. It retries, because the cluster refuses recording policies and
    /// webhooks until the worker has connected.
    pub(super) fn apply_documents(&self, yaml: &str) -> anyhow::Result<()> {
        let file = self.directory().join("documents.yaml");
        fs::write(&file, yaml)?;

        let apply = || self.cordctl(&["apply", "-f", &file.display().to_string()]);
        wait_for("the configuration", || apply().ok()).or_else(|_| apply())?;
        self.cordctl(&["status", "--wait"]).map(drop)
    }

    /// Returns the sum of the Raft terms of all shards, which grows with every leader election.
    pub(super) fn total_terms(&self) -> anyhow::Result<u64> {
        let out = self.cordctl(&["-o", "json", "shard", "list"])?;
        let shards: Value = serde_json::from_slice(&out.stdout)?;
        let terms = shards.as_array().into_iter().flatten().map(|shard| shard["term"].as_u64());
        let total = terms.sum::<Option<u64>>().filter(|total| *total > 0);
        total.with_context(|| format!("the list of shards has no terms: {shards}"))
    }

    /// Returns the process ID of a node, a gateway or the desk web server, given an ID such as
    /// `n1`.
    pub(super) fn pid(&self, id: &str) -> anyhow::Result<u32> {
        let found = self.processes.iter().find(|process| process.name == id);
        found.map(|process| process.pid).with_context(|| format!("the cluster has no process {id}"))
    }

    /// Returns a counter or gauge summed over all processes.
    pub(super) fn metric(&self, name: &str) -> f64 {
        let read = |address: &SocketAddr| {
            http_client::get(*address, "/metrics", Duration::from_secs(2)).ok()
        };
        let texts: Vec<_> = self.metrics.iter().filter_map(read).collect();
        let values = texts.iter().flat_map(|(_, text)| text.lines()).filter_map(|line| {
            let (key, value) = line.rsplit_once(' ')?;
            (key.split('{').next() == Some(name)).then(|| value.parse::<f64>().ok()).flatten()
        });
        values.sum()
    }
}

impl Drop for LoadTestCluster {
    fn drop(&mut self) {
        self.stop();
    }
}

fn country_config(country: &str) -> String {
    if country.is_empty() {
        String::new()
    } else {
        format!("---\nkind: Centre\nname: load\ncountry: {country}\n")
    }
}

fn config_yaml(answer: CallAnswerTiming, agents: u32, agents_port: u16) -> String {
    let answer = match answer {
        CallAnswerTiming::OnEntry => "on-entry",
        CallAnswerTiming::OnAgent => "on-agent",
    };
    let mut text = format!(
        "kind: Number\nname: \"{QUEUE_DID}\"\nroute: {{ queue: load }}\n---\nkind: Queue\nname: load\n\
         strategy: longest-idle\nanswer: {answer}\nring_seconds: 20\nwrap_up_seconds: 0\n"
    );
    for agent in 1..=agents {
        text += &format!(
            "---\nkind: Agent\nname: agent{agent:04}\ncontact: sip:agent{agent:04}@127.0.0.1:{agents_port}\n\
             queues: [{{ name: load }}]\nstart: ready\n"
        );
    }
    text
}
