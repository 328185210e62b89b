//! The `cordboard dev` command, which runs a whole cluster on loopback. Each member is a child
//! process that can be killed and restarted.

// Printing to stdout is this command's purpose.
#![allow(clippy::print_stdout)]

mod child_processes;
mod cluster_readiness;
mod control_socket;
mod demo_config;
mod demo_history;
mod dev_certificates;
mod dev_cluster_config;
mod dev_database;
mod dev_recording;
mod orphaned_processes;
mod port_allocation;

use std::{
    fs,
    path::{Path, PathBuf},
    process::ExitStatus,
};

use anyhow::{Context as _, bail};
use futures::future::LocalBoxFuture;
use nix::fcntl::{Flock, FlockArg};

use crate::{
    cli_args::{DevArgs, DevCommand},
    demo_command::DemoPorts,
};
use child_processes::DevProcesses;
pub use child_processes::{EXIT_WITH_PARENT_ENV, is_not_inherited, worker_flags};
use dev_certificates::DevCertificates;
use mtls::ClusterTls;
use port_allocation::DevPorts;
use proto::v1::{IntervalRecord, SourceFile};

/// Number of bytes at the end of a log that are searched for its last line.
const LOG_TAIL_BYTES: usize = 2_048;

/// The functions that `cordboard dev` takes from the server binary.
#[derive(Debug, Clone, Copy)]
pub struct Hooks {
    /// Registers the handlers of SIGINT and SIGTERM, and returns a future that waits for either. It is
    /// called just before the children start, so that a signal ends the preparations at once.
    pub stop_signal: fn() -> LocalBoxFuture<'static, ()>,
    /// Writes a new master key for call recordings to a file, and returns its fingerprint.
    pub create_master_key_file: fn(&Path) -> anyhow::Result<String>,
}

/// Runs the cluster, or sends a subcommand to the one that is running.
pub(crate) async fn run(args: DevArgs, hooks: Hooks) -> anyhow::Result<()> {
    match &args.command {
        Some(DevCommand::Restart { id, dir }) => control_socket::request_restart(dir, id).await,
        None => run_cluster(args, hooks).await,
    }
}

/// Runs the cluster until SIGINT or SIGTERM.
async fn run_cluster(args: DevArgs, hooks: Hooks) -> anyhow::Result<()> {
    fs::create_dir_all(&args.dir)
        .with_context(|| format!("cannot create the directory {}", args.dir.display()))?;
    let dir = args.dir.canonicalize()?;
    let _lock = lock(&dir)?;
    // Read the `--config` file first, so that a wrong path fails before any process starts.
    let file = dev_cluster_config::load(&args)?;
    orphaned_processes::wait_for_exit(&dir).await?;
    if let Some(url) = &args.database {
        dev_database::check(url).await?;
    }
    dev_recording::prepare(&dir, &args, hooks)?;
    let ports = DevPorts::reserve(&dir, &args)?;
    ports.notices.iter().for_each(|notice| println!("{notice}"));
    let statistics = match dev_database::url(&dir, &args).filter(|_| args.demo) {
        Some(url) => demo_history::fill_if_empty(&url).await?,
        None => Vec::new(),
    };
    if !statistics.is_empty() {
        println!("The history database now has four weeks of generated calls.");
    }
    if args.demo {
        demo_config::write_contacts(&dir).context("cannot write the sample contact list")?;
    }
    let demo = ports.demo(&args);

    let certificates = DevCertificates::prepare(&dir, args.open)?;
    let mut children = DevProcesses::plan(&dir, &args, &certificates, ports)?;
    let _published = certificates.publish_location(&children.node_endpoints());
    let outcome = tokio::select! {
        outcome = serve(&dir, &args, (file, demo, &statistics), (&mut children, &certificates.admin_tls)) => outcome,
        () = (hooks.stop_signal)() => Ok(()),
    };
    children.stop().await;
    outcome
}

async fn serve(
    dir: &Path,
    args: &DevArgs,
    (file, demo, statistics): (Option<SourceFile>, Option<DemoPorts>, &[IntervalRecord]),
    (children, tls): (&mut DevProcesses, &ClusterTls),
) -> anyhow::Result<()> {
    let mut restarts = control_socket::listen(dir)?;
    children.start_all()?;
    let (nodes, gateways) = (children.node_endpoints(), children.gateway_endpoints());
    // The cluster survives the loss of a node only once all the other nodes are ready. The desk
    // must listen before its address is printed.
    let probes = children.iter().filter(|child| matches!(child.role, "node" | "worker" | "desk"));
    let probes: Vec<_> = probes.map(|child| (child.id.clone(), child.http)).collect();
    let desk = children.iter().find_map(|child| child.web);
    let start = async {
        cluster_readiness::wait_for_leaders(tls, &nodes).await?;
        let node = nodes.first().context("the development cluster has no nodes")?;
        let attach = || dev_database::attach(tls, node, !args.no_database);
        // Only these kinds need the database first. Other documents are applied as early as possible,
        // because `cordctl status --wait` does not wait for them.
        let kinds = [
            "Campaign",
            "Webhook",
            "EvaluationForm",
            "SamplingRule",
            "Category",
            "SmsProvider",
            "Inbox",
        ];
        if file.as_ref().is_some_and(|file| kinds.iter().any(|kind| file.text.contains(kind))) {
            attach().await?;
        }
        let can_record = dev_recording::is_enabled(dir, args);
        let content = dev_cluster_config::apply(
            tls,
            &nodes,
            file,
            demo,
            desk,
            can_record,
            args.stt_url.is_some(),
        )
        .await?;
        if !args.demo {
            dev_cluster_config::log_out_demo_agents(tls, &nodes).await;
        }
        demo_history::interval_statistics::import(tls, node, statistics).await?;
        attach().await?;
        cluster_readiness::wait_for_gateways(tls, &gateways).await?;
        cluster_readiness::wait_for_probes(&probes).await?;
        // A user's own configuration may lack the demo's agents, which must not stop the cluster.
        if !statistics.is_empty()
            && let Err(error) = demo_history::staffing_plan::import(tls, node).await
        {
            println!("The demo has no staffing plan: {error:#}");
        }
        anyhow::Ok(content)
    };
    let content = tokio::select! {
        started = start => started?,
        (id, status) = children.next_exit() => bail!("{id} exited during startup ({status}): {}", last_log_line(dir, &id)),
    };
    children.write_dev_json(dir)?;
    println!("{}", cluster_readiness::getting_started(args, children, content));
    println!("ready");
    children.start_demo()?;
    loop {
        tokio::select! {
            (id, status) = children.next_exit() => report_exit(dir, &id, status),
            Some(request) = restarts.recv() => {
                let outcome = children.restart(&request.id).and_then(|()| children.write_dev_json(dir));
                if outcome.is_ok() {
                    println!("{} restarted", request.id);
                }
                request.reply(outcome);
            }
        }
    }
}

fn report_exit(dir: &Path, id: &str, status: ExitStatus) {
    // If the process exited by itself, show its last log line, which usually gives the reason. If a
    // signal killed it, the log gives no reason, so show only the log's path.
    let reason = if status.code().is_some() {
        last_log_line(dir, id)
    } else {
        log_path(dir, id).display().to_string()
    };
    println!(
        "{id} exited ({status}); {reason}; to restart it, run: cordboard dev restart {id} --dir {}",
        dir.display()
    );
}

fn log_path(dir: &Path, id: &str) -> PathBuf {
    dir.join(format!("{id}.log"))
}

/// Returns the last line of a child's log, which usually explains its exit.
fn last_log_line(dir: &Path, id: &str) -> String {
    let path = log_path(dir, id);
    let log = fs::read(&path).unwrap_or_default();
    let tail =
        String::from_utf8_lossy(&log[log.len().saturating_sub(LOG_TAIL_BYTES)..]).into_owned();
    let mut lines = tail.lines().rev().filter(|line| !line.trim().is_empty());
    let last = match lines.next() {
        // After a command-line error, clap prints "For more information..." as the last line. Skip
        // that hint and find the earlier line that states the error.
        Some(hint) if hint.starts_with("For more information") => {
            lines.find(|line| line.starts_with("error"))
        }
        last => last,
    };
    let last = last.unwrap_or("no log output");
    format!("{last} (log: {})", path.display())
}

/// Locks the development cluster's data directory, so that only one `cordboard dev` runs in it.
fn lock(dir: &Path) -> anyhow::Result<Flock<fs::File>> {
    let file = fs::File::create(dir.join("dev.lock"))?;
    Flock::lock(file, FlockArg::LockExclusiveNonblock).map_err(|_| {
        anyhow::anyhow!(
            "`cordboard dev` is already running in {}; stop it or use another --dir",
            dir.display()
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_log_line_is_reported() {
        let dir = tempfile::tempdir().expect("a temporary directory is created");
        assert!(last_log_line(dir.path(), "g1").starts_with("no log output (log: "));
        fs::write(dir.path().join("g1.log"), "started\nthe port is taken\n\n")
            .expect("the write succeeds");
        assert!(last_log_line(dir.path(), "g1").starts_with("the port is taken (log: "));
    }
}
