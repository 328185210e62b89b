//! Gives the development cluster its history database.

use std::{path::Path, time::Duration};

use anyhow::{Context as _, bail};
use history_db::Database;
use mtls::{ClusterTls, ExpectedServerIdentity};
use proto::v1::{
    DetachDatabaseRequest, GetStatusRequest, admin_client::AdminClient,
    cluster_client::ClusterClient,
};
use tokio::time::{Instant, sleep};
use tonic::transport::Endpoint;

use crate::cli_args::DevArgs;

/// Name of the default SQLite file in `--dir`.
const SQLITE_FILE: &str = "history.db";
const ATTACH_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Returns the worker's `--database`, or `None` with `--no-database`.
pub(super) fn url(dir: &Path, args: &DevArgs) -> Option<String> {
    let default = || dir.join(SQLITE_FILE).display().to_string();
    (!args.no_database).then(|| args.database.clone().unwrap_or_else(default))
}

/// Connects to the database once, and creates its schema if it has none. Fails if the worker could
/// not use it now.
pub(super) async fn check(url: &str) -> anyhow::Result<()> {
    Database::open(&url.parse().context("invalid --database")?)?.id().await?;
    Ok(())
}

/// Waits until every node uses the worker's database, or none if the worker has none. A database
/// from an earlier run is detached, because the command line says which one to use.
pub(super) async fn attach(tls: &ClusterTls, node: &str, is_wanted: bool) -> anyhow::Result<()> {
    let endpoint = Endpoint::from_shared(format!("http://{node}"))?;
    let channel = tls.connect(&endpoint, ExpectedServerIdentity::AnyNode).await?;
    let (mut admin, mut cluster) = (AdminClient::new(channel.clone()), ClusterClient::new(channel));
    let (deadline, mut must_detach) = (Instant::now() + ATTACH_TIMEOUT, !is_wanted);
    let (mut problem, mut has_detached) = ("the worker has not connected".to_owned(), false);
    while Instant::now() < deadline {
        if must_detach && !has_detached {
            let reply = cluster.detach_database(DetachDatabaseRequest {}).await;
            let reply = reply.context("cannot detach the history database of the previous run")?;
            if !reply.into_inner().id.is_empty() {
                println!("This cluster no longer writes to the history database of its last run.");
            }
            has_detached = true;
        }
        match admin.get_status(GetStatusRequest {}).await.map(|it| it.into_inner().history) {
            Ok(None) if !is_wanted => return Ok(()),
            Ok(None) => {}
            Ok(Some(history)) if is_wanted && history.error.is_empty() => return Ok(()),
            // The data of an earlier release needs this command before it can have a database.
            Ok(Some(history)) if history.error.contains("cordctl upgrade finish") => return Ok(()),
            Ok(Some(history)) => {
                must_detach |= history.refused_workers > 0;
                problem = history.error;
            }
            Err(status) => status.message().clone_into(&mut problem),
        }
        sleep(POLL_INTERVAL).await;
    }
    bail!("the history database was not ready within {} s: {problem}", ATTACH_TIMEOUT.as_secs())
}
