//! Restarts a process of a development cluster with another release or another environment.

use std::{
    collections::BTreeMap,
    fs,
    net::SocketAddr,
    os::fd::OwnedFd,
    path::PathBuf,
    process::{Child, Command, Stdio},
    time::Duration,
};

use anyhow::Context as _;
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use crate::{
    condition_polling::{DEFAULT_TIMEOUT, wait_with_timeout},
    http_client,
    processes::dev_cluster::DevCluster,
};

/// How long a process may take to start or to stop. A gateway first waits for its uploads.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(90);

/// A node, gateway, worker or desk. If the test has started it, it is killed on drop.
#[derive(Debug)]
pub struct ClusterProcess {
    /// The `cordboard` executable of the next start.
    pub program: PathBuf,
    /// The environment of the next start.
    pub environment: BTreeMap<String, String>,
    /// The command line of the next start.
    pub arguments: Vec<String>,
    id: String,
    http: SocketAddr,
    log: PathBuf,
    state: ProcessState,
}

#[derive(Debug)]
enum ProcessState {
    /// `cordboard dev` has started the process with this ID.
    Original(i32),
    Restarted(Child),
    Stopped,
}

impl ClusterProcess {
    /// Reads the command line and the environment of a process that `cordboard dev` has started.
    pub fn take_over(cluster: &mut DevCluster, id: &str) -> anyhow::Result<Self> {
        let pid = cluster.pid(id)?;
        let command_line = fs::read_to_string(format!("/proc/{pid}/cmdline"))?;
        let variables = fs::read_to_string(format!("/proc/{pid}/environ"))?;
        let variables = variables.split_terminator('\0').filter_map(|it| it.split_once('='));
        Ok(Self {
            program: fs::read_link(format!("/proc/{pid}/exe"))?,
            environment: variables.map(|(name, value)| (name.into(), value.into())).collect(),
            id: id.to_owned(),
            arguments: command_line.split_terminator('\0').skip(1).map(str::to_owned).collect(),
            http: cluster.http_address(id)?,
            log: cluster.dir().join(format!("{id}.log")),
            state: ProcessState::Original(pid),
        })
    }

    /// Sends a signal to the running process.
    pub fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        Ok(kill(Pid::from_raw(self.pid()?), signal)?)
    }

    /// Sends a signal that ends the process, and waits until it has exited.
    pub fn stop(&mut self, signal: Signal) -> anyhow::Result<()> {
        self.signal(signal)?;
        let has_exited = || match &mut self.state {
            ProcessState::Original(pid) => kill(Pid::from_raw(*pid), None).err().map(drop),
            ProcessState::Restarted(child) => child.try_wait().ok().flatten().map(drop),
            ProcessState::Stopped => Some(()),
        };
        wait_with_timeout(&format!("{} exits", self.id), CHANGE_TIMEOUT, has_exited)?;
        self.state = ProcessState::Stopped;
        Ok(())
    }

    /// Starts the stopped process, and does not wait until it is ready.
    pub fn start(&mut self) -> anyhow::Result<()> {
        self.start_with_log(fs::File::options().append(true).open(&self.log)?.into())
    }

    /// Like [`Self::start`], with another destination for the process's output.
    pub fn start_with_log(&mut self, log: OwnedFd) -> anyhow::Result<()> {
        let mut command = Command::new(&self.program);
        command.args(&self.arguments).envs(&self.environment);
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        self.state = ProcessState::Restarted(command.spawn()?);
        Ok(())
    }

    /// Stops the process with SIGTERM, starts it, and waits until it is ready.
    pub fn restart(&mut self) -> anyhow::Result<()> {
        self.stop(Signal::SIGTERM)?;
        self.start()?;
        wait_with_timeout(&format!("{} is ready", self.id), CHANGE_TIMEOUT, || {
            let (head, _) = http_client::get(self.http, "/ready", DEFAULT_TIMEOUT).ok()?;
            head.contains(" 200 ").then_some(())
        })
    }

    /// Returns the executable of the running process.
    pub fn running_program(&self) -> anyhow::Result<PathBuf> {
        Ok(fs::read_link(format!("/proc/{}/exe", self.pid()?))?)
    }

    /// Returns a shell command that starts the stopped process in the background, with its
    /// `CORDBOARD_` variables.
    #[must_use]
    pub fn shell_command(&self) -> String {
        let variables = self.environment.iter().filter(|(name, _)| name.starts_with("CORDBOARD_"));
        let mut words: Vec<_> = variables.map(|(name, value)| format!("{name}={value}")).collect();
        words.push(self.program.display().to_string());
        words.extend_from_slice(&self.arguments);
        format!("env '{}' >> '{}' 2>&1 &", words.join("' '"), self.log.display())
    }

    fn pid(&self) -> anyhow::Result<i32> {
        let pid = match &self.state {
            ProcessState::Original(pid) => Some(*pid),
            ProcessState::Restarted(child) => Some(child.id().cast_signed()),
            ProcessState::Stopped => None,
        };
        pid.with_context(|| format!("{} is not running", self.id))
    }
}

impl Drop for ClusterProcess {
    fn drop(&mut self) {
        if let ProcessState::Restarted(child) = &mut self.state {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
