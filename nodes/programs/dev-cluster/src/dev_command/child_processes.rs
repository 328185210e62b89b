//! Builds the command lines of the child processes of `cordboard dev`, and starts, monitors and
//! stops them.

use std::{
    ffi::OsStr,
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
    time::Duration,
};

use anyhow::{Context as _, bail};
use mtls::AccessRole;
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde::Serialize;
use tokio::{
    process::{Child as Process, Command},
    signal::unix::{SignalKind, signal},
};

use super::{
    dev_certificates::DevCertificates, dev_database, dev_recording, port_allocation::DevPorts,
};
use crate::{cli_args::DevArgs, demo_command::DemoPorts};

/// Environment variable that makes a child of `cordboard dev` exit when its parent does.
pub const EXIT_WITH_PARENT_ENV: &str = "CORDBOARD_WITH_PARENT";
/// Name of the child process that simulates callers and agents. It names the log file and is the
/// argument of `cordboard dev restart`.
const DEMO_ID: &str = "demo";
/// SIP user name and password with which the web application's `/call` page places test calls from
/// a browser.
const VISITOR_CREDENTIALS: &str = "visitor:visitor-secret";
/// Name of the child process that serves the web application (`cordboard desk`).
const DESK_ID: &str = "d1";
/// Name of the child process that runs `cordboard worker`.
const WORKER_ID: &str = "w1";
/// The time in milliseconds that a stopping gateway has to hand its calls over to another gateway.
/// It is shorter than `STOP_TIMEOUT`, so that the handover ends before the process is killed.
const GATEWAY_DRAIN_MS: &str = "6000";
/// Time after SIGTERM at which a child is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(8);

/// The names and values of environment variables.
pub(super) type Environment = Vec<(&'static str, String)>;

/// One child process, whose command line stays the same across restarts.
#[derive(Debug)]
pub(crate) struct DevProcess {
    pub(crate) id: String,
    pub(crate) role: &'static str,
    /// The gRPC address of a node or gateway.
    grpc: Option<SocketAddr>,
    pub(crate) http: SocketAddr,
    /// The address at which the web application serves browsers. Other processes have `None`.
    pub(crate) web: Option<SocketAddr>,
    pub(crate) sip: Option<SocketAddr>,
    /// A gateway's SIP over WebSocket address, for browser phones.
    ws: Option<SocketAddr>,
    pub(crate) pid: u32,
    arguments: Vec<String>,
    /// The settings of the history database, recording and STT. They are passed in the environment,
    /// because a URL may contain a password, and because an earlier release ignores them there.
    environment: Environment,
    process: Option<Process>,
}

/// All child processes, nodes first.
#[derive(Debug)]
pub(crate) struct DevProcesses {
    all: Vec<DevProcess>,
    demo: Option<DemoProcess>,
    dir: PathBuf,
    /// The directory of the mTLS certificates, or `None` if mTLS is disabled with `--open`.
    tls: Option<PathBuf>,
    /// Holds the port reservations, so that a restarted child gets its ports back.
    _ports: DevPorts,
}

/// The process that simulates callers and agents. It is not part of the cluster and not listed in
/// `dev.json`.
#[derive(Debug)]
struct DemoProcess {
    arguments: Vec<String>,
    process: Option<Process>,
}

/// The description of one process in `dev.json`, the file that lists the development cluster's
/// processes. External tools read this file, so its format must stay stable.
#[derive(Debug, Serialize)]
struct ProcessListEntry<'a> {
    role: &'a str,
    id: &'a str,
    pid: u32,
    grpc: Option<String>,
    sip: Option<String>,
    ws: Option<String>,
    http: String,
    web: Option<String>,
    /// The directory of the mTLS certificates, or `None` if mTLS is disabled with `--open`.
    tls: Option<&'a Path>,
}

impl DevProcesses {
    /// Assigns IDs and builds the command lines without starting any process.
    pub(crate) fn plan(
        dir: &Path,
        args: &DevArgs,
        certificates: &DevCertificates,
        ports: DevPorts,
    ) -> anyhow::Result<Self> {
        // Assign the nodes' addresses first, because every other command line lists them.
        let nodes = (1..=args.nodes)
            .map(|number| {
                let id = format!("n{number}");
                let (grpc, http) = ports.grpc_and_http(&id)?;
                Ok((id, grpc, http))
            })
            .collect::<anyhow::Result<Vec<_>>>()?;
        let peers =
            nodes.iter().map(|(id, grpc, _)| format!("{id}={grpc}")).collect::<Vec<_>>().join(",");
        let endpoints =
            nodes.iter().map(|(_, grpc, _)| grpc.to_string()).collect::<Vec<_>>().join(",");

        let mut all = Vec::new();
        for (id, grpc, http) in nodes {
            let mut arguments =
                strings(&["node", "--id", &id, "--peers", &peers, "--http", &http.to_string()]);
            arguments.extend(strings(&["--dir", &dir.join(&id).display().to_string()]));
            arguments.extend(certificates.arguments(&id, AccessRole::Node)?);
            arguments.extend(args.node_flag.iter().cloned());
            arguments.extend(otlp_arguments(args));
            all.push(DevProcess {
                grpc: Some(grpc),
                environment: stt_environment(args),
                ..DevProcess::new(id, "node", http, arguments)
            });
        }

        for number in 0..args.gateways {
            let id = format!("g{}", number + 1);
            let (grpc, http) = ports.grpc_and_http(&id)?;
            let sip = ports.sip(number);
            let ws = ports.ws(&id)?;

            // The gateways share one host, so each gets its own range of RTP ports.
            let first = offset_port(
                args.rtp_port,
                number.checked_mul(args.rtp_ports).context(
                    "--rtp-ports is too large: the gateways' RTP ports must all be below 65536",
                )?,
            )?;
            let last = offset_port(first, args.rtp_ports.saturating_sub(1))?;

            let mut arguments = strings(&[
                "gateway",
                "--id",
                &id,
                "--nodes",
                &endpoints,
                "--sip",
                &sip.to_string(),
            ]);
            arguments.extend(strings(&["--grpc", &grpc.to_string(), "--http", &http.to_string()]));
            arguments.extend(strings(&[
                "--drain-ms",
                GATEWAY_DRAIN_MS,
                "--ws-listen",
                &ws.to_string(),
            ]));
            arguments.extend(certificates.arguments(&id, AccessRole::Gateway)?);
            arguments.extend(strings(&[
                "--rtp-first",
                &first.to_string(),
                "--rtp-last",
                &last.to_string(),
            ]));
            arguments.extend(args.gateway_flag.iter().cloned());
            arguments.extend(otlp_arguments(args));

            let environment = dev_recording::gateway_environment(dir, args, &id);
            let child =
                DevProcess { environment, ..DevProcess::new(id, "gateway", http, arguments) };
            all.push(DevProcess { grpc: Some(grpc), sip: Some(sip), ws: Some(ws), ..child });
        }

        // The desk comes after the gateways, because it lists their SIP WebSocket URLs.
        let mut desk = Self::desk(&all, &endpoints, certificates, &ports)?;
        desk.arguments.extend(args.desk_flag.iter().cloned());
        all.push(DevProcess { environment: otlp_environment(args), ..desk });

        // The database URL may have a password, so it goes into the environment, not the command
        // line.
        let worker = Self::worker(&endpoints, args, certificates, &ports)?;
        let mut environment = dev_recording::worker_environment(dir, args);
        environment.extend(dev_database::url(dir, args).map(|url| ("CORDBOARD_DATABASE", url)));
        environment.extend(stt_environment(args));
        environment.extend(otlp_environment(args));
        all.push(DevProcess { environment, ..worker });

        let mut demo = ports.demo(args).map(|ports| DemoProcess::new(&all, ports));
        if let Some(demo) = &mut demo {
            demo.arguments.extend(certificates.admin_arguments()?);
            demo.arguments.extend(args.stt_url.is_some().then(|| "--speaking-caller".to_owned()));
        }

        let tls = certificates.folder().map(Path::to_owned);
        Ok(Self { all, demo, dir: dir.to_owned(), tls, _ports: ports })
    }

    /// Builds the command line of the web application (`cordboard desk`), including the SIP
    /// WebSocket URLs of all gateways.
    fn desk(
        all: &[DevProcess],
        nodes: &str,
        certificates: &DevCertificates,
        ports: &DevPorts,
    ) -> anyhow::Result<DevProcess> {
        let (web, http) = ports.desk(DESK_ID)?;
        let phones = all
            .iter()
            .filter_map(|child| child.ws)
            .map(|ws| format!("ws://{ws}"))
            .collect::<Vec<_>>()
            .join(",");
        // Pass `--phones`, the old name of `--sip-ws-urls`, so that this command line also works
        // with the previous release's binary.
        let mut arguments =
            strings(&["desk", "--id", DESK_ID, "--nodes", nodes, "--phones", &phones]);
        arguments.extend(strings(&[
            "--web",
            &web.to_string(),
            "--http",
            &http.to_string(),
            "--visitor",
            VISITOR_CREDENTIALS,
        ]));
        arguments.extend(certificates.arguments(DESK_ID, AccessRole::Desk)?);
        Ok(DevProcess {
            web: Some(web),
            ..DevProcess::new(DESK_ID.to_owned(), "desk", http, arguments)
        })
    }

    /// Builds the command line of `cordboard worker`, the process that runs background jobs such as
    /// e-mail and text-to-speech. The nodes can still run those jobs themselves as a fallback.
    fn worker(
        nodes: &str,
        args: &DevArgs,
        certificates: &DevCertificates,
        ports: &DevPorts,
    ) -> anyhow::Result<DevProcess> {
        let http = ports.http(WORKER_ID)?;
        let mut arguments =
            strings(&["worker", "--id", WORKER_ID, "--nodes", nodes, "--http", &http.to_string()]);
        arguments.extend(certificates.arguments(WORKER_ID, AccessRole::Worker)?);
        arguments.extend(worker_flags(&args.node_flag));
        Ok(DevProcess::new(WORKER_ID.to_owned(), "worker", http, arguments))
    }

    /// Starts every child.
    pub(crate) fn start_all(&mut self) -> anyhow::Result<()> {
        self.all.iter_mut().try_for_each(|child| child.start(&self.dir))
    }

    /// Restarts a child that has exited.
    pub(crate) fn restart(&mut self, id: &str) -> anyhow::Result<()> {
        if id == DEMO_ID
            && let Some(demo) = &mut self.demo
        {
            return demo.start(&self.dir);
        }
        let known = self.all.iter().map(|child| child.id.clone()).collect::<Vec<_>>().join(", ");
        let Some(child) = self.all.iter_mut().find(|child| child.id == id) else {
            bail!("unknown process {id:?}; the processes are {known}");
        };
        if let Some(process) = &mut child.process
            && process.try_wait()?.is_none()
        {
            bail!("{id} is running (pid {}); kill it first, then restart it", child.pid);
        }
        child.start(&self.dir)
    }

    /// Waits until any child exits, and returns its ID and exit status.
    pub(crate) async fn next_exit(&mut self) -> (String, ExitStatus) {
        let mut exits = signal(SignalKind::child()).ok();
        loop {
            for child in &mut self.all {
                if let Some(process) = &mut child.process
                    && let Ok(Some(status)) = process.try_wait()
                {
                    child.process = None;
                    return (child.id.clone(), status);
                }
            }
            if let Some(demo) = &mut self.demo
                && let Some(process) = &mut demo.process
                && let Ok(Some(status)) = process.try_wait()
            {
                demo.process = None;
                return (DEMO_ID.to_owned(), status);
            }
            match &mut exits {
                Some(exits) => drop(exits.recv().await),
                None => tokio::time::sleep(Duration::from_millis(100)).await,
            }
        }
    }

    /// Stops the children gracefully in order: demo phones, desk, gateways, worker and then nodes,
    /// so that the nodes can still record the ended calls.
    pub(crate) async fn stop(&mut self) {
        if let Some(mut demo) = self.demo.take().and_then(|demo| demo.process) {
            let _ = demo.kill().await;
        }
        for role in ["desk", "gateway", "worker", "node"] {
            for child in
                self.all.iter().filter(|child| child.role == role && child.process.is_some())
            {
                let _ = kill(Pid::from_raw(child.pid.cast_signed()), Signal::SIGTERM);
            }
            for child in self.all.iter_mut().filter(|child| child.role == role) {
                if let Some(mut process) = child.process.take()
                    && tokio::time::timeout(STOP_TIMEOUT, process.wait()).await.is_err()
                {
                    eprintln!("{} did not stop in time and was killed", child.id);
                    let _ = process.kill().await;
                }
            }
        }
    }

    /// Starts the simulated callers and agents if `--demo` is set.
    pub(crate) fn start_demo(&mut self) -> anyhow::Result<()> {
        self.demo.as_mut().map_or(Ok(()), |demo| demo.start(&self.dir))
    }

    /// Writes `dev.json` atomically.
    pub(crate) fn write_dev_json(&self, dir: &Path) -> anyhow::Result<()> {
        let rows: Vec<_> =
            self.all.iter().map(|child| child.list_entry(self.tls.as_deref())).collect();
        let temporary = dir.join("dev.json.new");
        fs::write(&temporary, serde_json::to_vec_pretty(&rows)?)?;
        fs::rename(temporary, dir.join("dev.json")).context("cannot write dev.json")
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &DevProcess> {
        self.all.iter()
    }

    pub(crate) fn node_endpoints(&self) -> Vec<String> {
        self.endpoints("node")
    }

    pub(crate) fn gateway_endpoints(&self) -> Vec<String> {
        self.endpoints("gateway")
    }

    fn endpoints(&self, role: &str) -> Vec<String> {
        self.all
            .iter()
            .filter(|child| child.role == role)
            .filter_map(|child| child.grpc)
            .map(|grpc| grpc.to_string())
            .collect()
    }
}

impl DemoProcess {
    fn new(cluster: &[DevProcess], ports: DemoPorts) -> Self {
        let nodes: Vec<_> = cluster
            .iter()
            .filter(|child| child.role == "node")
            .filter_map(|child| child.grpc)
            .map(|grpc| grpc.to_string())
            .collect();
        let gateways: Vec<_> =
            cluster.iter().filter_map(|child| child.sip).map(|sip| sip.to_string()).collect();
        let parts = [
            "demo",
            "--gateway",
            &gateways.join(","),
            "--nodes",
            &nodes.join(","),
            "--agents-port",
            &ports.phones.to_string(),
            "--calendar-port",
            &ports.calendar.to_string(),
        ];
        Self { arguments: strings(&parts), process: None }
    }

    fn start(&mut self, dir: &Path) -> anyhow::Result<()> {
        if let Some(process) = &mut self.process
            && process.try_wait()?.is_none()
        {
            bail!("the demo phones are already running");
        }
        self.process = Some(spawn(dir, DEMO_ID, &self.arguments, &[])?);
        Ok(())
    }
}

impl DevProcess {
    fn new(id: String, role: &'static str, http: SocketAddr, arguments: Vec<String>) -> Self {
        Self {
            id,
            role,
            grpc: None,
            http,
            web: None,
            sip: None,
            ws: None,
            pid: 0,
            arguments,
            environment: Environment::new(),
            process: None,
        }
    }

    fn start(&mut self, dir: &Path) -> anyhow::Result<()> {
        let process = spawn(dir, &self.id, &self.arguments, &self.environment)?;
        self.pid = process
            .id()
            .context("the process that was just started has no PID, so it has already exited; see its log in --dir")?;
        self.process = Some(process);
        Ok(())
    }

    fn list_entry<'a>(&'a self, tls: Option<&'a Path>) -> ProcessListEntry<'a> {
        ProcessListEntry {
            role: self.role,
            id: &self.id,
            pid: self.pid,
            grpc: self.grpc.map(|grpc| grpc.to_string()),
            sip: self.sip.map(|sip| sip.to_string()),
            ws: self.ws.map(|ws| ws.to_string()),
            http: self.http.to_string(),
            web: self.web.map(|web| web.to_string()),
            tls,
        }
    }
}

/// Selects the `--node-flag` arguments that the worker process also needs, such as the SMTP and
/// text-to-speech settings.
pub fn worker_flags(node_flags: &[String]) -> Vec<String> {
    const PREFIXES: [&str; 12] = [
        "--database",
        "--recording-",
        "--log-format",
        "--http-",
        "--smtp-",
        "--tts-",
        "--stt-",
        "--llm-",
        "--voicemail-store",
        "--mail-",
        "--speech-",
        "--message-store",
    ];
    let mut is_wanted = false;
    let wanted = node_flags.iter().filter(|argument| {
        if argument.starts_with("--") {
            is_wanted = PREFIXES.iter().any(|prefix| argument.starts_with(prefix));
        }
        is_wanted
    });
    wanted.cloned().collect()
}

fn stt_environment(args: &DevArgs) -> Environment {
    args.stt_url.iter().map(|url| ("CORDBOARD_STT_URL", url.clone())).collect()
}

/// The previous release's desk and worker have no `--otlp`, but they ignore the variable.
fn otlp_environment(args: &DevArgs) -> Environment {
    args.otlp.iter().map(|url| ("CORDBOARD_OTLP", url.clone())).collect()
}

fn otlp_arguments(args: &DevArgs) -> Vec<String> {
    args.otlp.iter().flat_map(|otlp| strings(&["--otlp", otlp])).collect()
}

/// Returns true for an environment variable that children must not inherit, because their command
/// lines set the same options, or because it could connect them to a production system. The log
/// filter, the speech engines and the language model are inherited.
pub fn is_not_inherited(name: &OsStr) -> bool {
    name.to_str().and_then(|name| name.strip_prefix("CORDBOARD_")).is_some_and(|setting| {
        setting != "LOG"
            && !["TTS_", "SPEECH_", "STT_", "LLM_"].iter().any(|prefix| setting.starts_with(prefix))
    })
}

/// Starts a child process in its own process group, so that it does not receive Ctrl-C from the
/// terminal. The parent can then shut the children down in the right order.
fn spawn<'a>(
    dir: &Path,
    id: &str,
    arguments: impl IntoIterator<Item = &'a String>,
    environment: &[(&str, String)],
) -> anyhow::Result<Process> {
    let path = dir.join(format!("{id}.log"));
    let log = fs::File::options().create(true).append(true).open(&path)?;
    let mut command = Command::new(std::env::current_exe()?);
    for (name, _) in std::env::vars_os().filter(|(name, _)| is_not_inherited(name)) {
        command.env_remove(name);
    }
    command
        .args(arguments)
        .envs(environment.iter().cloned())
        .env(EXIT_WITH_PARENT_ENV, "1")
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log)
        .process_group(0)
        .kill_on_drop(true)
        .spawn()
        .with_context(|| format!("cannot start {id}"))
}

fn strings(parts: &[&str]) -> Vec<String> {
    parts.iter().map(ToString::to_string).collect()
}

fn offset_port(base: u16, offset: u16) -> anyhow::Result<u16> {
    base.checked_add(offset).with_context(|| {
        format!(
            "the RTP port range does not fit: port {base} + {offset} exceeds 65535; lower --rtp-port or --rtp-ports"
        )
    })
}
