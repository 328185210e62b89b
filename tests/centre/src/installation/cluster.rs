//! Cordboard itself: one process on each machine, with mTLS between them.

use std::{
    collections::BTreeMap,
    env, fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use anyhow::{Context as _, ensure};
use mtls::{AccessRole, certificate_authority::CertificateAuthority};
use serde_json::Value;
use tests::{
    fault_injection::simulated_machine::GRPC_PORT, http_client, processes::fake_clock::FakeClock,
    servers::s3_server::BUCKET,
};

use super::{Services, Site, database, retry, run_line, services::SERVICES_HOST};
use crate::{options::Options, sandbox::SCRATCH};

pub(crate) const NODES: [&str; 3] = ["n1", "n2", "n3"];
pub(crate) const GATEWAYS: [&str; 2] = ["g1", "g2"];
/// All processes, in the order of a rolling upgrade.
pub(crate) const PROCESSES: [&str; 8] = ["n1", "n2", "n3", "w1", "w2", "g1", "g2", "d1"];
pub(crate) const WEB_PORT: u16 = 8_080;
const WEBSOCKET_PORT: u16 = 8_088;

pub(crate) struct Cluster {
    /// The folder of the release under test.
    pub(crate) binaries: PathBuf,
    /// The `cordctl` of the release that the cluster runs.
    pub(crate) cordctl: PathBuf,
    /// Each node's wall clock.
    pub(crate) clocks: BTreeMap<&'static str, FakeClock>,
    /// False if the day begins with an earlier release, which lacks some settings.
    pub(super) is_current: bool,
    admin_flags: Vec<String>,
}

impl Cluster {
    pub(super) fn start(
        site: &mut Site,
        options: &Options,
        services: &Services,
    ) -> anyhow::Result<Self> {
        let own_folder = env::current_exe()?.with_file_name("");
        let binaries = release_folder(options.binaries.as_ref().unwrap_or(&own_folder))?;
        let first = release_folder(options.former.as_ref().unwrap_or(&binaries))?;
        let key = Command::new(first.join("cordboard"))
            .args(["recording-key", "generate", &format!("{SCRATCH}/master.key")])
            .output()?;
        ensure!(key.status.success(), "{}", String::from_utf8_lossy(&key.stderr));

        let ca = CertificateAuthority::create(format!("{SCRATCH}/mtls").as_ref(), "cordboard")?;
        let store = services.s3.environment().into_iter();
        let store: Vec<_> = store
            .map(|(name, value)| (name.to_owned(), value.replace("127.0.0.1", SERVICES_HOST)))
            .collect();
        let mut clocks = BTreeMap::new();
        for id in PROCESSES {
            let (role, flags) = command_line(site, services, id);
            let machine = site.machine(id);
            machine.binary = first.join("cordboard");
            machine.arguments = flags.split_whitespace().map(str::to_owned).collect();
            machine.arguments.extend(certificate_flags(&ca, id, role)?);
            if NODES.contains(&id) {
                mount_disk(id)?;
                let clock = FakeClock::new(format!("{SCRATCH}/{id}.clock").into())?;
                machine.environment = clock_environment(&clock);
                // Unlike a flag, the variable does not keep an earlier release from starting.
                fs::write(format!("{SCRATCH}/secrets.key"), "5e".repeat(32))?;
                machine
                    .environment
                    .push(("CORDBOARD_SECRETS_KEY".into(), format!("{SCRATCH}/secrets.key")));
                clocks.insert(id, clock);
            } else {
                machine.environment.clone_from(&store);
            }
            if role == AccessRole::Worker && options.former.is_none() {
                let url = services.engine.embeddings_url().replace("127.0.0.1", SERVICES_HOST);
                let flags = ["stt-url", "stt-embeddings-url"].map(|name| format!("--{name}={url}"));
                machine.arguments.extend(flags);
            }
            site.start(id)?;
        }

        let mut admin_flags = vec!["--endpoint".to_owned(), endpoints(site)];
        // The default is too short for a development build on a busy machine.
        admin_flags.push("--timeout=30".to_owned());
        admin_flags.extend(certificate_flags(&ca, "olga", AccessRole::Admin)?);
        let is_current = options.former.is_none();
        let cluster =
            Self { binaries, cordctl: first.join("cordctl"), clocks, is_current, admin_flags };
        cluster.wait_until_healthy(site)?;
        Ok(cluster)
    }

    /// Runs `cordctl` with arguments that contain no spaces, and returns its JSON, if any.
    pub(crate) fn cordctl(&self, arguments: &str) -> anyhow::Result<Value> {
        self.cordctl_with_input(arguments, Stdio::null())
    }

    pub(crate) fn cordctl_with_input(
        &self,
        arguments: &str,
        input: Stdio,
    ) -> anyhow::Result<Value> {
        let mut command = Command::new(&self.cordctl);
        command
            .stdin(input)
            .args(&self.admin_flags)
            .args(["-o", "json"])
            .args(arguments.split_whitespace());
        let output = command.env("NO_COLOR", "1").output()?;
        ensure!(
            output.status.success(),
            "cordctl {arguments}: {}{}",
            String::from_utf8_lossy(&output.stdout),
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(serde_json::from_slice(&output.stdout).unwrap_or_default())
    }

    /// Returns the leader of a shard: 0 is the directory, and 1 has the tenant.
    pub(crate) fn leader(&self, shard: u32) -> anyhow::Result<&'static str> {
        retry("the shard has a leader", || {
            let shards = self.cordctl("shard list")?;
            let row = shards.as_array().into_iter().flatten().find(|row| row["id"] == shard);
            let leader = NODES.into_iter().find(|id| row.is_some_and(|row| row["leader"] == *id));
            leader.with_context(|| shards.to_string())
        })
    }

    /// Waits until every process is ready, and the cluster knows it.
    pub(crate) fn wait_until_healthy(&self, site: &Site) -> anyhow::Result<()> {
        retry("the cluster is healthy", || {
            for id in PROCESSES {
                let is_ready = http_client::is_ready(site.http(id)).unwrap_or_default();
                ensure!(is_ready, "{id} is not ready; see {id}.log");
            }
            let status = self.cordctl("status")?;
            let is_healthy = status["nodes_up"] == NODES.len()
                && status["gateways_up"] == GATEWAYS.len()
                && status["shards_led"] == status["shards_total"];
            ensure!(is_healthy, "{status}");
            Ok(())
        })
    }
}

/// Returns the mount point of a node's own file system.
pub(crate) fn disk(node: &str) -> String {
    format!("{SCRATCH}/disks/{node}")
}

fn certificate_flags(
    ca: &CertificateAuthority,
    name: &str,
    role: AccessRole,
) -> anyhow::Result<[String; 3]> {
    // A certificate that expires soon would raise a critical alert.
    let files = ca.issue(name, role, 365)?;
    let flags = [("ca", files.ca), ("certificate", files.certificate), ("key", files.key)];
    Ok(flags.map(|(name, file)| format!("--cluster-{name}={}", file.display())))
}

fn mount_disk(node: &str) -> anyhow::Result<()> {
    let image = format!("{SCRATCH}/{node}.img");
    fs::File::create(&image)?.set_len(4 << 30)?;
    run_line(&format!("mkfs.ext4 -q {image}"))?;
    fs::create_dir(disk(node))?;
    run_line(&format!("mount -o loop,noinit_itable {image} {}", disk(node))).map(drop)
}

/// Reading the offset's file for every timestamp would slow the node down, so it is read each second.
fn clock_environment(clock: &FakeClock) -> Vec<(String, String)> {
    let variables =
        clock.environment().into_iter().filter(|(name, _)| *name != "FAKETIME_NO_CACHE");
    let variables = variables.chain([("FAKETIME_CACHE_DURATION", "1".to_owned())]);
    variables.map(|(name, value)| (name.to_owned(), value)).collect()
}

fn release_folder(folder: &Path) -> anyhow::Result<PathBuf> {
    for program in ["cordboard", "cordctl"] {
        ensure!(folder.join(program).is_file(), "{} has no {program}", folder.display());
    }
    Ok(folder.canonicalize()?)
}

fn endpoints(site: &Site) -> String {
    NODES.map(|id| site.socket(id, GRPC_PORT).to_string()).join(",")
}

fn command_line(site: &Site, services: &Services, id: &str) -> (AccessRole, String) {
    let ip = site.ip(id);
    let common = format!("--id {id} --http {}", site.http(id));
    let client = format!("{common} --nodes {}", endpoints(site));
    let store = format!("--recording-store s3://{BUCKET}/");

    match &id[..1] {
        "n" => {
            let peers = NODES.map(|id| format!("{id}={}", site.socket(id, GRPC_PORT))).join(",");
            let flags = format!(
                "node {common} --dir {}/data --peers {peers} --bootstrap-quorum all \
                 --embedded-worker false",
                disk(id)
            );
            (AccessRole::Node, flags)
        }
        "g" => {
            let flags = format!(
                "gateway {client} --grpc {ip}:{GRPC_PORT} --sip {ip}:5060 --tls-listen {ip}:5061 \
                 --tls-certificate {SCRATCH}/gateways.pem --tls-key {SCRATCH}/gateways.key \
                 --ws-listen {ip}:{WEBSOCKET_PORT} \
                 --tls-roots {SCRATCH}/sip-ca.pem {store} --recording-spool {SCRATCH}/{id}-spool"
            );
            (AccessRole::Gateway, flags)
        }
        "w" => {
            let flags = format!(
                "worker {client} --database {} {store} --recording-master-key {SCRATCH}/master.key \
                 --http-ca-file {}",
                database::URL,
                services.mail.ca_file().display()
            );
            (AccessRole::Worker, flags)
        }
        _ => {
            let urls =
                GATEWAYS.map(|id| format!("ws://{id}.centre.test:{WEBSOCKET_PORT}")).join(",");
            // All chat visitors come from one address.
            let flags = format!(
                "desk {client} --web {ip}:{WEB_PORT} --sip-ws-urls {urls} \
                 --chat-visitors-per-address 1000"
            );
            (AccessRole::Desk, flags)
        }
    }
}
