//! Holds the worker's history database, and tells the nodes which database it is and whether it is
//! available. The tasks themselves run in the crate `history-db`.

use std::{
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};

use anyhow::Context as _;
use api_types::worker_tasks::database::Request;
use health::{DependencyKind, HealthTracker};
pub(crate) use history_db::clock::now_ms;
use history_db::{Database, DatabaseUrl, Dialect};
use proto::v1::{
    DatabaseResult, DatabaseStatus, DatabaseTask, TaskFailure, WorkerMessage, task_failure::Reason,
    worker_message::Kind,
};
use tokio::{
    sync::{mpsc, watch},
    time::{sleep, timeout},
};

use crate::journal_link::JournalLink;

/// Interval between two health checks of the database.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a PostgreSQL server that was available may be silent before other workers get the tasks.
const SILENCE_MAX: Duration = Duration::from_secs(10);

/// The result of the latest health check.
#[derive(Clone, PartialEq)]
struct DatabaseHealth {
    status: DatabaseStatus,
    /// True if the check will keep failing until an operator acts.
    is_misconfigured: bool,
}

/// A worker's history database. Dropping it ends the health checks.
pub(crate) struct HistoryDatabase {
    database: Database,
    health: watch::Receiver<DatabaseHealth>,
}

impl HistoryDatabase {
    /// Opens the database and starts the health checks. A PostgreSQL server may be down.
    pub(crate) fn open(
        url: &str,
        journal: Arc<JournalLink>,
        tracker: HealthTracker,
    ) -> anyhow::Result<Self> {
        let url = parse_url(url)?;
        let database = Database::open(&url)?.with_journal(journal);
        let started = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        let status = DatabaseStatus {
            id: String::new(),
            is_sqlite: database.dialect() == Dialect::Sqlite,
            error: "the worker is still connecting to the history database; try again".to_owned(),
            started_us: u64::try_from(started.as_micros()).unwrap_or(u64::MAX),
            cluster_version_max: cluster_version::LATEST_VERSION,
        };
        let (sender, health) = watch::channel(DatabaseHealth { status, is_misconfigured: false });
        tracker.declare(DependencyKind::Database.single());
        tokio::spawn(check_health(database.clone(), url, sender, tracker));
        Ok(Self { database, health })
    }

    pub(crate) const fn database(&self) -> &Database {
        &self.database
    }

    pub(crate) fn status(&self) -> DatabaseStatus {
        self.health.borrow().status.clone()
    }

    /// Returns the error that an operator must correct, such as a wrong password.
    pub(crate) fn misconfiguration(&self) -> Option<String> {
        let health = self.health.borrow();
        health.is_misconfigured.then(|| health.status.error.clone())
    }

    /// Sends the status to a node now and after each change, until the stream ends.
    pub(crate) fn report_status(
        &self,
        node: mpsc::Sender<WorkerMessage>,
    ) -> impl Future<Output = ()> + use<> {
        let mut health = self.health.clone();
        async move {
            loop {
                let kind = Some(Kind::DatabaseStatus(health.borrow_and_update().status.clone()));
                if node.send(WorkerMessage { kind }).await.is_err()
                    || health.changed().await.is_err()
                {
                    return;
                }
            }
        }
    }
}

/// Runs a task that concerns the whole database.
pub(crate) async fn run_database_task(
    database: &Database,
    task: DatabaseTask,
) -> Result<DatabaseResult, history_db::Error> {
    let Some(operation) = task.operation else {
        let reason = "the worker does not support this task; upgrade the worker";
        return Err(history_db::Error::InvalidRequest(reason.into()));
    };
    let result = match Request::from(operation) {
        Request::Check(check, responder) => {
            database.check(&check).await?;
            responder.reply(database.contents().await?)
        }
        Request::StartCopy(request, responder) => {
            responder.reply(Box::pin(database.start_copy(&request.url)).await?)
        }
        Request::GetCopy(_, responder) => responder.reply(database.copy_progress()),
        Request::DescribeTenant(query, responder) => {
            responder.reply(database.describe_tenant(&query).await?)
        }
        Request::DeleteTenant(name, responder) => {
            responder.reply(database.delete_tenant(api_types::TenantName::new(&name)).await?)
        }
        Request::GetMigration(cluster_version, responder) => {
            responder.reply(database.migration(cluster_version).await?)
        }
    };
    Ok(result.into_inner())
}

pub(crate) fn parse_url(url: &str) -> anyhow::Result<DatabaseUrl> {
    url.parse().context("invalid --database")
}

/// Converts a database error into the failure of a task.
#[allow(clippy::needless_pass_by_value, reason = "it is an argument of `map_err`")]
pub(crate) fn database_failure(error: history_db::Error) -> TaskFailure {
    let text = error.to_string();
    // Only a rejected request can quote what a user typed, so only that stays out of the log.
    match error.is_permanent() {
        true => Reason::Permanent(text).into(),
        false => TaskFailure { reason: Some(Reason::Temporary(text.clone())), detail: text },
    }
}

async fn check_health(
    database: Database,
    url: DatabaseUrl,
    sender: watch::Sender<DatabaseHealth>,
    tracker: HealthTracker,
) {
    while !sender.is_closed() {
        let known = sender.borrow().clone();
        let checked = if known.status.error.is_empty() && !known.status.is_sqlite {
            check_available_server(&database).await
        } else {
            database.id().await
        };

        // The ID is kept during an outage, so that the nodes know whose error they are told.
        let (id, error, is_misconfigured) = match checked {
            Ok(id) => (id, String::new(), false),
            Err(error) => (known.status.id.clone(), error.to_string(), error.is_misconfiguration()),
        };
        match error.as_str() {
            "" => tracker.record_success(DependencyKind::Database.single()),
            error => tracker.record_failure(DependencyKind::Database.single(), error),
        }

        let status = DatabaseStatus { id, error, ..known.status };
        let health = DatabaseHealth { status, is_misconfigured };
        if health != known {
            match health.status.error.as_str() {
                "" => tracing::info!(%url, id = health.status.id, "using the history database"),
                error => tracing::error!(%url, error, "the history database failed; retrying"),
            }
            sender.send_replace(health);
        }

        database.close_unused_connections(Instant::now());
        sleep(CHECK_INTERVAL).await;
    }
}

/// Returns the database's ID. If one connection has failed, the others may be dead without knowing
/// it, and each would hold up a task for its whole timeout, so they are closed.
async fn check_available_server(database: &Database) -> Result<String, history_db::Error> {
    let checked = timeout(SILENCE_MAX, database.id()).await;
    let checked = checked.unwrap_or(Err(history_db::Error::Timeout(SILENCE_MAX)));
    checked.inspect_err(|_| database.close_idle_connections())
}
