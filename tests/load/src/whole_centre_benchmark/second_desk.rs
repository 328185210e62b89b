//! Adds a second desk server to a development cluster, which has only one.

use std::{
    fs::{self, File},
    net::SocketAddr,
    process::{Child, Command, Stdio},
};

use anyhow::Context as _;
use mtls::{AccessRole, certificate_authority::CertificateAuthority};
use serde_json::Value;
use tests::{condition_polling::wait_for, http_client};

use crate::{LoadTestOptions, load_test_cluster::LoadTestCluster};

const ID: &str = "d2";

/// A desk server without the browser phone, which is killed on drop.
pub(super) struct SecondDesk {
    child: Child,
    pub(super) web: SocketAddr,
}

impl SecondDesk {
    pub(super) fn start(
        options: &LoadTestOptions,
        cluster: &LoadTestCluster,
    ) -> anyhow::Result<Self> {
        let folder = cluster.directory();
        let files =
            CertificateAuthority::open(&folder.join("tls"))?.issue(ID, AccessRole::Desk, 1)?;
        let processes: Vec<Value> = serde_json::from_slice(&fs::read(folder.join("dev.json"))?)?;
        let nodes = processes.iter().filter(|process| process["role"] == "node");
        let nodes: Vec<_> = nodes.filter_map(|node| node["grpc"].as_str()).collect();
        let web = SocketAddr::from(([127, 0, 0, 1], cluster.ports.next_port()?));
        let http = SocketAddr::from(([127, 0, 0, 1], cluster.ports.next_port()?));

        let log = File::create(folder.join("d2.log"))?;
        let mut command = Command::new(&options.cordboard);
        command.args(["desk", "--id", ID, "--nodes", &nodes.join(",")]);
        command.args(["--web", &web.to_string(), "--http", &http.to_string()]);
        command.arg("--cluster-ca").arg(files.ca).arg("--cluster-key").arg(files.key);
        command.arg("--cluster-certificate").arg(files.certificate);
        // This variable ends the server when the load test exits, even after a crash.
        command.env("CORDBOARD_WITH_PARENT", "1");
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        let desk = Self { child: command.spawn().context("cannot start a desk server")?, web };

        wait_for("the second desk server", || http_client::is_ready(http).ok().filter(|it| *it))
            .with_context(|| fs::read_to_string(folder.join("d2.log")).unwrap_or_default())?;
        Ok(desk)
    }

    pub(super) fn pid(&self) -> u32 {
        self.child.id()
    }
}

impl Drop for SecondDesk {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
