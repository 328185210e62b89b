//! Runs a cluster of real processes with `cordboard dev` in a temporary directory. Tests kill and
//! restart the processes by ID and query them with `cordctl`. Only processes started here are ever
//! signalled.

use std::{
    fs,
    net::SocketAddr,
    ops::Deref,
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::{Context as _, bail, ensure};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde::Deserialize;
use serde_json::Value;
use tempfile::TempDir;

use crate::{
    condition_polling::{wait_for, wait_with_timeout},
    http_client,
    port_reservation::ReservedPortRange,
    processes::{cli_runner::combined_output, cluster_client::ClusterClient},
};

/// Startup timeout, which allows for elections and for loading a large configuration.
const START_TIMEOUT: Duration = Duration::from_secs(90);
/// Timeout for stopping the cluster. `cordboard dev` stops its processes one role at a time and
/// allows each role 8 seconds.
const STOP_TIMEOUT: Duration = Duration::from_secs(25);

/// Options for starting a test cluster.
#[derive(Clone, Debug)]
pub struct DevClusterOptions {
    /// Number of nodes.
    pub nodes: u64,
    /// Number of gateways.
    pub gateways: u16,
    /// Number of RTP ports per gateway.
    pub rtp_ports: u16,
    /// The YAML configuration that the cluster starts with.
    pub config: String,
    /// The OTLP endpoint that receives traces.
    pub otlp: Option<String>,
    /// Environment variables for all cluster processes.
    pub environment: Vec<(&'static str, String)>,
    /// Extra flags for `cordboard dev` itself, such as `--no-database`.
    pub dev_flags: Vec<String>,
    /// Extra flags for the nodes.
    pub node_flags: Vec<String>,
    /// Extra flags for the gateways.
    pub gateway_flags: Vec<String>,
    /// Extra flags for the desk.
    pub desk_flags: Vec<String>,
    /// Whether to run the demo, with its simulated callers and agents, instead of `config`.
    pub demo: bool,
    /// The path of a `cordboard` executable from another release. If `None`, the cluster runs the
    /// executable built in this workspace.
    pub program: Option<PathBuf>,
}

impl DevClusterOptions {
    /// Returns options for three nodes and one gateway with this configuration.
    #[must_use]
    pub fn with_config(config: &str) -> Self {
        Self {
            nodes: 3,
            gateways: 1,
            rtp_ports: 200,
            config: config.to_owned(),
            otlp: None,
            environment: Vec::new(),
            dev_flags: Vec::new(),
            node_flags: Vec::new(),
            gateway_flags: Vec::new(),
            desk_flags: Vec::new(),
            demo: false,
            program: None,
        }
    }

    /// Returns options for one node and one gateway with this configuration. Such a cluster needs
    /// about a quarter of the CPU time, and suits every test that is not about replication.
    #[must_use]
    pub fn one_node(config: &str) -> Self {
        Self { nodes: 1, ..Self::with_config(config) }
    }
}

/// A node or gateway process as listed in `dev.json`, the file in which `cordboard dev` records its
/// child processes.
#[derive(Clone, Debug, Deserialize)]
pub struct ClusterProcessInfo {
    /// The process role: `node` or `gateway`.
    pub role: String,
    /// The node or gateway ID, such as `n1` or `g1`.
    pub id: String,
    /// Process ID of the current or most recent run.
    pub pid: i32,
    /// The gRPC address.
    pub grpc: SocketAddr,
    /// The SIP address, which only gateways have.
    pub sip: Option<SocketAddr>,
    /// The SIP over WebSocket address, which only gateways have.
    pub ws: Option<SocketAddr>,
    /// The address of the metrics and health endpoints.
    pub http: SocketAddr,
}

/// A gateway started outside `cordboard dev`. The process is killed on drop.
#[derive(Debug)]
pub struct ExtraGatewayProcess {
    child: Child,
    /// The gateway's SIP address.
    pub sip: SocketAddr,
}

impl ExtraGatewayProcess {
    /// Returns the gateway's process ID.
    #[must_use]
    pub fn pid(&self) -> u32 {
        self.child.id()
    }
}

impl Drop for ExtraGatewayProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A worker started outside `cordboard dev`. The process is killed on drop.
#[derive(Debug)]
pub struct ExtraWorkerProcess {
    child: Child,
    /// The address of the metrics and health endpoints.
    pub http: SocketAddr,
}

impl ExtraWorkerProcess {
    /// Sends SIGTERM without waiting for the process to exit.
    pub fn terminate(&self) -> anyhow::Result<()> {
        Ok(kill(Pid::from_raw(i32::try_from(self.child.id())?), Signal::SIGTERM)?)
    }

    /// Waits until the process has exited, and returns its exit status.
    pub fn wait_for_exit(&mut self) -> anyhow::Result<ExitStatus> {
        wait_for("the worker exits", || self.child.try_wait().ok().flatten())
    }
}

impl Drop for ExtraWorkerProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A running test cluster, which stops on drop.
#[derive(Debug)]
pub struct DevCluster {
    dir: TempDir,
    options: DevClusterOptions,
    client: ClusterClient,
    rtp_port: u16,
    parent: Option<Child>,
    /// The PIDs of the processes that `cordboard dev` has started. Any that are still running when
    /// the cluster stops are killed.
    known_pids: Vec<i32>,
    /// Whether the logs are printed on drop. The test runner shows them only if the test fails.
    pub(super) prints_logs: bool,
    /// The TCP and UDP ports reserved for this test, including those that the cluster listens on.
    pub ports: Arc<ReservedPortRange>,
}

impl DevCluster {
    /// Starts a cluster and waits until it prints `ready`. An error includes the process logs.
    pub fn start(options: DevClusterOptions) -> anyhow::Result<Self> {
        Self::start_on(Arc::new(ReservedPortRange::reserve()?), options)
    }

    /// Starts a cluster from a `.tar.gz` archive of an earlier cluster's data directories.
    pub fn start_with_disks(archive: &Path, options: DevClusterOptions) -> anyhow::Result<Self> {
        let mut cluster = Self::prepare(Arc::new(ReservedPortRange::reserve()?), options)?;
        let unpacked = Command::new("tar")
            .arg("-xzf")
            .arg(archive)
            .arg("-C")
            .arg(cluster.dir.path())
            .status()?;
        ensure!(unpacked.success(), "tar cannot read {}: {unpacked}", archive.display());
        cluster.run()?;
        Ok(cluster)
    }

    /// Starts a cluster using a port range that the test has already reserved. Use this when the
    /// configuration needs to refer to a port from that range.
    pub fn start_on(
        ports: Arc<ReservedPortRange>,
        options: DevClusterOptions,
    ) -> anyhow::Result<Self> {
        let mut cluster = Self::prepare(ports, options)?;
        cluster.run()?;
        Ok(cluster)
    }

    fn prepare(ports: Arc<ReservedPortRange>, options: DevClusterOptions) -> anyhow::Result<Self> {
        let dir = short_temp_dir("cb-")?;
        let sip_port = ports.next_range(options.gateways)?;
        let rtp_port = ports.next_range(options.rtp_ports * options.gateways)?;
        let client = ClusterClient { dir: dir.path().to_owned(), sip_port, tenant: None };
        Ok(Self {
            dir,
            options,
            client,
            rtp_port,
            parent: None,
            known_pids: Vec::new(),
            prints_logs: true,
            ports,
        })
    }

    /// Starts the cluster's processes by running `cordboard dev`. A cluster that was stopped
    /// restarts with the same data directory and ports.
    pub fn run(&mut self) -> anyhow::Result<()> {
        ensure!(self.parent.is_none(), "the cluster is already running");
        let config = self.dir.path().join("config.yaml");
        fs::write(&config, &self.options.config)?;
        let log_file = self.dir.path().join("dev.out");
        let out = fs::File::create(&log_file)?;
        let mut command =
            Command::new(self.options.program.clone().map_or_else(|| binary("cordboard"), Ok)?);
        command.arg("dev").arg("--dir").arg(self.dir.path());
        match self.options.demo {
            true => command.arg("--demo"),
            false => command.arg("--config").arg(&config),
        };
        // This variable makes `cordboard dev` exit when the test process exits, even after a crash.
        command.env("CORDBOARD_WITH_PARENT", "1");
        for (name, value) in [
            ("--nodes", self.options.nodes),
            ("--gateways", self.options.gateways.into()),
            ("--sip-port", self.client.sip_port.into()),
            ("--rtp-port", self.rtp_port.into()),
            ("--rtp-ports", self.options.rtp_ports.into()),
        ] {
            command.arg(name).arg(value.to_string());
        }
        command.args(&self.options.dev_flags);
        command.args(self.options.node_flags.iter().map(|flag| format!("--node-flag={flag}")));
        command
            .args(self.options.gateway_flags.iter().map(|flag| format!("--gateway-flag={flag}")));
        command.args(self.options.desk_flags.iter().map(|flag| format!("--desk-flag={flag}")));
        if let Some(otlp) = &self.options.otlp {
            command.arg("--otlp").arg(otlp);
        }
        command
            .env_remove("CORDBOARD_OTLP")
            .env("NO_COLOR", "1")
            .envs(self.options.environment.iter().cloned());
        command.stdin(Stdio::null()).stdout(out.try_clone()?).stderr(out);
        let parent = self.parent.insert(command.spawn().context("cannot start cordboard dev")?);
        let deadline = Instant::now() + START_TIMEOUT;
        loop {
            let text = fs::read_to_string(&log_file).unwrap_or_default();
            if text.lines().any(|line| line == "ready") {
                break;
            }
            if let Some(status) = parent.try_wait()? {
                self.parent = None;
                bail!(
                    "cordboard dev exited ({status}) before it was ready:\n{text}{}",
                    self.logs()
                );
            }
            if Instant::now() > deadline {
                bail!(
                    "cordboard dev is not ready after {} s:\n{text}{}",
                    START_TIMEOUT.as_secs(),
                    self.logs()
                );
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        self.processes().map(drop)
    }

    /// Keeps the processes' logs out of the output, which no test runner hides in a benchmark.
    #[must_use]
    pub const fn without_logs(mut self) -> Self {
        self.prints_logs = false;
        self
    }

    /// Stops `cordboard dev` with SIGINT and waits for it to exit. The data directories are
    /// preserved.
    pub fn stop(&mut self) -> anyhow::Result<()> {
        let Some(mut parent) = self.parent.take() else { return Ok(()) };
        kill(Pid::from_raw(i32::try_from(parent.id())?), Signal::SIGINT)?;
        let ended = wait_with_timeout("cordboard dev exits after SIGINT", STOP_TIMEOUT, || {
            parent.try_wait().ok().flatten()
        });
        if ended.is_err() {
            let _ = parent.kill();
            let _ = parent.wait();
        }
        self.kill_children();
        ended.map(drop)
    }

    /// Returns the nodes and gateways that `cordboard dev` currently lists in its `dev.json` file.
    pub fn processes(&mut self) -> anyhow::Result<Vec<ClusterProcessInfo>> {
        let rows = self
            .read_dev_json()?
            .into_iter()
            .filter(|row| row["role"] == "node" || row["role"] == "gateway");
        rows.map(serde_json::from_value)
            .collect::<Result<_, _>>()
            .context("dev.json has an unexpected format")
    }

    /// Returns the HTTP address of Desk, the web application for agents and supervisors.
    pub fn desk(&mut self) -> anyhow::Result<SocketAddr> {
        let desk = self
            .read_dev_json()?
            .into_iter()
            .find(|row| row["role"] == "desk")
            .context("dev.json has no desk")?;
        Ok(desk["web"]
            .as_str()
            .context("the desk entry in dev.json has no web address")?
            .parse()?)
    }

    fn read_dev_json(&mut self) -> anyhow::Result<Vec<Value>> {
        let text =
            fs::read_to_string(self.dir.path().join("dev.json")).context("cannot read dev.json")?;
        let rows: Vec<Value> =
            serde_json::from_str(&text).context("dev.json has an unexpected format")?;
        self.known_pids
            .extend(rows.iter().filter_map(|row| i32::try_from(row["pid"].as_i64()?).ok()));
        Ok(rows)
    }

    /// Returns the node or gateway with this ID.
    pub fn process(&mut self, id: &str) -> anyhow::Result<ClusterProcessInfo> {
        self.processes()?
            .into_iter()
            .find(|row| row.id == id)
            .with_context(|| format!("dev.json does not list the process {id}"))
    }

    /// Returns the process ID of any running process in `dev.json`.
    pub fn pid(&mut self, id: &str) -> anyhow::Result<i32> {
        let row = self.read_dev_json()?.into_iter().find(|row| row["id"] == id);
        let pid = i32::try_from(
            row.and_then(|row| row["pid"].as_i64())
                .with_context(|| format!("dev.json does not list the process {id}"))?,
        )?;
        ensure!(self.is_ours(pid), "{id} (pid {pid}) is not running");
        Ok(pid)
    }

    /// Sends SIGKILL to a process and waits until it has exited.
    pub fn kill(&mut self, id: &str) -> anyhow::Result<()> {
        let pid = self.pid(id)?;
        kill(Pid::from_raw(pid), Signal::SIGKILL)?;
        wait_for(&format!("{id} has exited"), || (!self.is_ours(pid)).then_some(()))
    }

    /// Pauses a process with SIGSTOP, which simulates a swapping or suspended machine.
    pub fn pause(&mut self, id: &str) -> anyhow::Result<()> {
        self.signal(id, Signal::SIGSTOP)
    }

    /// Resumes a paused process with SIGCONT.
    pub fn resume(&mut self, id: &str) -> anyhow::Result<()> {
        self.signal(id, Signal::SIGCONT)
    }

    /// Sends SIGTERM, as Kubernetes does, and waits until the process has exited.
    pub fn terminate(&mut self, id: &str) -> anyhow::Result<()> {
        let pid = self.process(id)?.pid;
        self.signal(id, Signal::SIGTERM)?;
        wait_with_timeout(&format!("{id} exits after SIGTERM"), STOP_TIMEOUT, || {
            (!self.is_ours(pid)).then_some(())
        })
    }

    /// Starts an additional gateway with extra arguments and waits until the cluster lists it as
    /// up.
    pub fn start_gateway(
        &mut self,
        id: &str,
        extra_args: &[String],
    ) -> anyhow::Result<ExtraGatewayProcess> {
        self.start_gateway_with_environment(id, extra_args, &[])
    }

    /// Starts a gateway like [`Self::start_gateway`], with extra environment variables.
    pub fn start_gateway_with_environment(
        &mut self,
        id: &str,
        extra_args: &[String],
        environment: &[(&'static str, String)],
    ) -> anyhow::Result<ExtraGatewayProcess> {
        let nodes: Vec<String> = self
            .processes()?
            .iter()
            .filter(|row| row.role == "node")
            .map(|row| row.grpc.to_string())
            .collect();
        let at = |port: u16| SocketAddr::from(([127, 0, 0, 1], port));
        let (sip, grpc, rtp) =
            (at(self.ports.next_port()?), at(self.ports.next_port()?), self.ports.next_range(60)?);
        let log_file = fs::File::create(self.dir.path().join(format!("{id}.log")))?;
        let tls = self.dir.path().join("tls");
        let cert_output = Command::new(binary("cordboard")?)
            .args(["certs", "gateway", id, "--dir"])
            .arg(&tls)
            .output()?;
        ensure!(
            cert_output.status.success(),
            "cannot issue a certificate for {id}: {}",
            combined_output(&cert_output)
        );
        let mut command = Command::new(binary("cordboard")?);
        command.args(["gateway", "--id", id, "--nodes", &nodes.join(",")]).args(extra_args);
        command.arg("--cluster-ca").arg(tls.join("ca.pem"));
        command.arg("--cluster-certificate").arg(tls.join(format!("{id}.pem")));
        command.arg("--cluster-key").arg(tls.join(format!("{id}.key")));
        command.args(["--sip", &sip.to_string(), "--grpc", &grpc.to_string()]);
        command.args(["--rtp-first", &rtp.to_string(), "--rtp-last", &(rtp + 59).to_string()]);
        command.env_remove("CORDBOARD_OTLP").env("NO_COLOR", "1").stdin(Stdio::null());
        command.envs(environment.iter().cloned());
        command.stdout(log_file.try_clone()?).stderr(log_file);
        let gateway = ExtraGatewayProcess { child: command.spawn()?, sip };
        let up = |list: &Value| {
            list.as_array()
                .is_some_and(|list| list.iter().any(|row| row["id"] == id && row["up"] == true))
        };
        self.query_until(&["gateway", "list"], up).with_context(|| self.logs())?;
        Ok(gateway)
    }

    /// Starts an additional worker process. The only node address that it is given at startup is
    /// that of `n1`.
    pub fn start_worker(
        &mut self,
        id: &str,
        extra_args: &[String],
    ) -> anyhow::Result<ExtraWorkerProcess> {
        self.start_worker_with_environment(id, extra_args, &[])
    }

    /// Like [`Self::start_worker`], with additional environment variables.
    pub fn start_worker_with_environment(
        &mut self,
        id: &str,
        extra_args: &[String],
        environment: &[(&str, &str)],
    ) -> anyhow::Result<ExtraWorkerProcess> {
        let node = self.process("n1")?.grpc.to_string();
        let http = SocketAddr::from(([127, 0, 0, 1], self.ports.next_port()?));
        let log_file = fs::File::create(self.dir.path().join(format!("{id}.log")))?;
        let tls = self.dir.path().join("tls");
        let cert_output = Command::new(binary("cordboard")?)
            .args(["certs", "worker", id, "--dir"])
            .arg(&tls)
            .output()?;
        ensure!(
            cert_output.status.success(),
            "cannot issue a certificate for {id}: {}",
            combined_output(&cert_output)
        );
        let mut command = Command::new(binary("cordboard")?);
        command.args(["worker", "--id", id, "--nodes", &node, "--http", &http.to_string()]);
        // The output of `cordboard certs` is the list of command-line flags for using the new mTLS
        // certificate. Pass them on to the worker.
        command.args(String::from_utf8(cert_output.stdout)?.split_whitespace()).args(extra_args);
        command.env("NO_COLOR", "1").stdin(Stdio::null());
        command.envs(environment.iter().copied());
        command.stdout(log_file.try_clone()?).stderr(log_file);
        Ok(ExtraWorkerProcess { child: command.spawn()?, http })
    }

    /// Returns the address of the metrics and health endpoints of any process in `dev.json`.
    pub fn http_address(&mut self, id: &str) -> anyhow::Result<SocketAddr> {
        let row = self.read_dev_json()?.into_iter().find(|row| row["id"] == id);
        let row = row.with_context(|| format!("dev.json does not list the process {id}"))?;
        Ok(row["http"]
            .as_str()
            .context("the process entry in dev.json has no HTTP address")?
            .parse()?)
    }

    fn signal(&mut self, id: &str, signal: Signal) -> anyhow::Result<()> {
        Ok(kill(Pid::from_raw(self.pid(id)?), signal)?)
    }

    /// Restarts a process with `cordboard dev restart ID`.
    pub fn restart(&mut self, id: &str) -> anyhow::Result<()> {
        // Retry the restart command, because `cordboard dev` refuses it until it has noticed that
        // the process exited. It checks for that only every 100 ms.
        let mut last = String::new();
        let done = wait_for(&format!("{id} restarts"), || {
            let out = Command::new(binary("cordboard").ok()?)
                .args(["dev", "restart", id, "--dir"])
                .arg(self.dir.path())
                .output()
                .ok()?;
            last = combined_output(&out);
            out.status.success().then_some(())
        });
        done.context(last)?;
        self.processes().map(drop)
    }

    /// Returns whether a process answers its `/ready` probe with 200.
    pub fn is_ready(&mut self, id: &str) -> anyhow::Result<bool> {
        http_client::is_ready(self.process(id)?.http)
    }

    /// Returns the value of the Prometheus metric `name` from the process `id`, summed over all
    /// label values.
    pub fn metric(&mut self, id: &str, name: &str) -> anyhow::Result<f64> {
        http_client::metric(self.process(id)?.http, name)
    }

    /// Returns whether all nodes and gateways are running.
    pub fn all_alive(&mut self) -> anyhow::Result<bool> {
        Ok(self.processes()?.iter().all(|row| self.is_ours(row.pid)))
    }

    /// Returns whether `pid` is a running process of this cluster. Because PIDs get reused, the
    /// process's command line or environment must mention this cluster's directory or SIP address.
    fn is_ours(&self, pid: i32) -> bool {
        let Ok(line) = fs::read(format!("/proc/{pid}/cmdline")) else { return false };
        let line = String::from_utf8_lossy(&line);
        let ours = self.dir.path().display().to_string();
        let sip = (0..self.options.gateways)
            .any(|k| line.contains(&format!("127.0.0.1:{}\0", self.client.sip_port + k)));
        let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
        let has_dir = line.contains(&ours) || String::from_utf8_lossy(&environment).contains(&ours);
        line.contains("cordboard") && (has_dir || sip)
    }

    fn kill_children(&mut self) {
        let _ = self.processes();
        for pid in std::mem::take(&mut self.known_pids) {
            if self.is_ours(pid) {
                let _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
            }
        }
    }
}

impl Deref for DevCluster {
    type Target = ClusterClient;

    fn deref(&self) -> &ClusterClient {
        &self.client
    }
}

impl Drop for DevCluster {
    fn drop(&mut self) {
        if let Err(error) = self.stop() {
            eprintln!("{error:#}");
        }
        if self.prints_logs {
            eprintln!("{}", self.logs());
        }
        if std::env::var_os("CORDBOARD_TESTS_KEEP").is_some() {
            self.dir.disable_cleanup(true);
        }
    }
}

/// Creates a temporary directory whose path is short enough for a Unix socket in it.
pub(crate) fn short_temp_dir(prefix: &str) -> std::io::Result<TempDir> {
    let parent = Some(std::env::temp_dir()).filter(|path| path.as_os_str().len() <= 32);
    tempfile::Builder::new().prefix(prefix).tempdir_in(parent.unwrap_or_else(|| "/tmp".into()))
}

/// Returns the path of a workspace binary near the running test executable. Fails if the binary is
/// not built.
pub fn binary(name: &str) -> anyhow::Result<PathBuf> {
    let test = std::env::current_exe()?;
    let found =
        test.ancestors().skip(1).map(|folder| folder.join(name)).find(|path| path.is_file());
    found.with_context(|| {
        format!(
            "{name} was not found next to {}: run `cargo build --workspace --bins` first",
            test.display()
        )
    })
}
