//! Times the web application in Chromium, by running `tests/browser/times.mjs`.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    net::SocketAddr,
    path::Path,
    process::{Child, ChildStdout, Command, Stdio},
};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::condition_polling::wait_for;

use super::{
    LoadTestOptions,
    load_test_cluster::{CallAnswerTiming, LoadTestCluster},
};

/// The running script. It closes its browser when its input is closed, which happens on drop.
pub(super) struct RealBrowsers {
    child: Child,
    output: BufReader<ChildStdout>,
}

/// Measures how long the login page and an agent's desk take to load with an empty cache.
pub(super) fn first_page(options: &LoadTestOptions) -> anyhow::Result<Value> {
    let (cluster, _) = LoadTestCluster::start(options, CallAnswerTiming::OnEntry, 0)?;
    cluster.apply_documents("kind: Agent\nname: browser0\npassword: secret\nqueues: [load]\n")?;

    let desk = cluster.desk.context("dev.json lists no desk server")?;
    RealBrowsers::start(desk, &["first"])?.read()
}

impl RealBrowsers {
    /// Logs in the supervisor `manager` and agents from `browser0` on, and waits for their pages.
    pub(super) fn watch_offers(desk: SocketAddr, agents: usize) -> anyhow::Result<Self> {
        let mut browsers = Self::start(desk, &["offers", &agents.to_string()])?;
        browsers.read()?;
        Ok(browsers)
    }

    /// Returns the milliseconds from each offer until it was drawn, since the last call.
    pub(super) fn take_offer_latencies(&mut self) -> anyhow::Result<Vec<u64>> {
        writeln!(self.child.stdin.as_ref().context("the script has no input")?)?;
        Ok(serde_json::from_value(self.read()?)?)
    }

    pub(super) fn pid(&self) -> u32 {
        self.child.id()
    }

    fn start(desk: SocketAddr, arguments: &[&str]) -> anyhow::Result<Self> {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../browser/times.mjs");
        let mut command = Command::new("node");
        command.arg(script).arg(format!("http://{desk}")).args(arguments);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().context("cannot start node; run tests/packages.sh")?;
        let output = BufReader::new(child.stdout.take().context("the script has no output")?);
        Ok(Self { child, output })
    }

    fn read(&mut self) -> anyhow::Result<Value> {
        let mut line = String::new();
        ensure!(self.output.read_line(&mut line)? > 0, "times.mjs failed; its error is above");
        Ok(serde_json::from_str(&line)?)
    }
}

impl Drop for RealBrowsers {
    fn drop(&mut self) {
        drop(self.child.stdin.take());
        if wait_for("the browser closes", || self.child.try_wait().ok().flatten()).is_err() {
            let _ = self.child.kill();
            let _ = self.child.wait();
        }
    }
}
