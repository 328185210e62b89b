//! Decides which workers get the tasks of the history database.
//!
//! Every database stores a random ID, which its workers report. The directory stores the ID of the
//! cluster's database, and a worker that reports another ID gets no database tasks. History is
//! therefore never split between two databases, whatever their URLs are. A SQLite file can be copied
//! with its ID, so of several SQLite workers only the one that started first gets tasks.

use cluster_version::Feature;
use proto::v1::{
    DatabaseContents, DatabaseRefusal, DatabaseStatus, QuarantinedAudio, TaskPriority,
    WorkerCapability,
};

use super::{
    TaskDispatcher, TaskDispatcherState, WorkerStreamHandle, WorkerTaskError, errors::truncate,
};

const OTHER_DATABASE: &str = "the worker's --database is not the database that holds this \
    cluster's history; correct the flag (after `cordctl database copy`, use the PostgreSQL URL), stop the \
    workers and restore a backup if the database was dropped, or run \
    `cordctl database detach` to give up the cluster's database";
const OLD_WORKER: &str = "the worker's release is too old for the cluster version, so it may not use the \
    history database; upgrade the worker";
const SECOND_SQLITE_WORKER: &str = "another worker already writes this cluster's history, and \
    SQLite allows only one worker; stop one of them, or use PostgreSQL for several workers";

/// What the directory says about the cluster's history database.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum DatabaseAttachment {
    /// This node has not caught up with the directory yet.
    #[default]
    Unknown,
    /// The cluster version is too low for a history database.
    NeedsUpgrade,
    /// The cluster has no database. It attaches the first one that a worker brings.
    Detached,
    /// The cluster uses the database with this ID.
    Attached(String),
}

impl TaskDispatcher {
    /// Returns whether the cluster has a history database, even if it is unavailable at the moment.
    pub fn has_database(&self) -> bool {
        !matches!(self.state().check_database(), Err(WorkerTaskError::NotConfigured(_)))
    }

    /// Returns the IDs of the workers' streams through which the database is available now.
    pub fn database_streams(&self) -> Vec<u64> {
        self.state().database_streams()
    }

    /// Returns whether every connected worker with a database has a capability.
    pub fn all_database_workers_have(&self, capability: WorkerCapability) -> bool {
        let state = self.state();
        let mut workers = state.streams.values().filter(|stream| stream.database.is_some());
        workers.all(|stream| stream.capabilities.contains(&capability))
    }

    /// Tells the dispatcher which database the directory names.
    pub fn set_database(&self, attachment: DatabaseAttachment) {
        let mut state = self.state();
        state.database = attachment;
        state.database_contents = DatabaseContents::default();
    }

    /// Tells the dispatcher the cluster version, which it passes on with every task.
    pub fn set_cluster_version(&self, version: u32) {
        self.state().cluster_version = version;
    }

    /// Returns true if a connected worker with a database does not support a cluster version.
    pub fn has_database_worker_below(&self, version: u32) -> bool {
        self.state().database_workers().any(|(_, status)| !supports(status, version))
    }

    /// Stores how many recordings each tenant has in quarantine.
    pub fn set_quarantined_audio(&self, counts: Vec<QuarantinedAudio>) {
        self.state().quarantined_audio = counts;
    }

    /// Returns the tenants with recordings in quarantine, if this node leads the directory.
    pub fn quarantined_audio(&self) -> Vec<QuarantinedAudio> {
        self.state().quarantined_audio.clone()
    }

    /// Stores what a check has found in the database.
    pub fn set_database_contents(&self, contents: DatabaseContents) {
        self.state().database_contents = contents;
    }

    /// Returns what the database held at this node's last check.
    pub fn database_contents(&self) -> DatabaseContents {
        self.state().database_contents.clone()
    }

    /// Returns the IDs of the databases that the connected workers have reached, starting with the
    /// worker that connected first.
    pub fn offered_databases(&self) -> Vec<String> {
        let state = self.state();
        let ids = state.database_workers().map(|(_, status)| status.id.clone());
        ids.filter(|id| !id.is_empty()).collect()
    }

    /// Counts the connected workers whose database the cluster does not use.
    pub fn refused_database_workers(&self) -> usize {
        let state = self.state();
        state.database_workers().filter(|(_, status)| state.refusal(status).is_some()).count()
    }
}

impl WorkerStreamHandle {
    /// Returns why the cluster does not use this worker's database, if that is so. Only the stream
    /// that carries database tasks has a refusal.
    pub(crate) fn database_refusal(&self) -> Option<DatabaseRefusal> {
        let state = self.dispatcher.state();
        let (_, status) = state.database_workers().find(|(stream, _)| *stream == self.id)?;
        state.refusal(status)
    }
}

impl TaskDispatcherState {
    /// Checks that a worker can run a database task now.
    pub(super) fn check_database(&self) -> Result<(), WorkerTaskError> {
        if !self.database_streams().is_empty() {
            return Ok(());
        }
        let workers = || self.database_workers().map(|(_, status)| status);
        let failing = workers().find(|it| !it.error.is_empty() && self.refusal(it).is_none());
        let why = match (&self.database, workers().next(), failing) {
            (DatabaseAttachment::NeedsUpgrade, ..) | (DatabaseAttachment::Detached, None, _) => {
                return Err(WorkerTaskError::NotConfigured(WorkerCapability::Database));
            }
            (_, _, Some(failing)) => &failing.error,
            (DatabaseAttachment::Unknown, ..) => "this node is still starting; try again",
            (DatabaseAttachment::Detached, ..) => {
                "the history database is being attached; try again"
            }
            (DatabaseAttachment::Attached(_), None, _) => {
                "the history database is unavailable: no worker with --database is connected; start it"
            }
            (_, Some(worker), _) if !supports(worker, self.cluster_version) => OLD_WORKER,
            // A database that its copy has replaced says so itself.
            (_, Some(worker), _) if !worker.error.is_empty() => &worker.error,
            (DatabaseAttachment::Attached(_), Some(_), _) => OTHER_DATABASE,
        };
        Err(WorkerTaskError::Temporary(truncate(why)))
    }

    /// Returns the IDs of the streams that may be given a database task.
    pub(super) fn database_streams(&self) -> Vec<u64> {
        let usable = self.database_workers().filter(|(_, status)| {
            status.error.is_empty() && self.is_attached(status) && self.refusal(status).is_none()
        });
        usable.map(|(stream, _)| stream).collect()
    }

    /// Returns the background streams of the workers that have a database, oldest first.
    fn database_workers(&self) -> impl Iterator<Item = (u64, &DatabaseStatus)> {
        let streams = self.streams.iter().filter(|(_, it)| it.accepts(TaskPriority::Background));
        streams.filter_map(|(id, stream)| Some((*id, stream.database.as_ref()?)))
    }

    pub(super) fn is_attached(&self, status: &DatabaseStatus) -> bool {
        matches!(&self.database, DatabaseAttachment::Attached(id) if *id == status.id)
    }

    fn refusal(&self, status: &DatabaseStatus) -> Option<DatabaseRefusal> {
        if !supports(status, self.cluster_version) {
            return Some(DatabaseRefusal { reason: OLD_WORKER.into(), must_exit: false });
        }
        if status.id.is_empty() || !matches!(self.database, DatabaseAttachment::Attached(_)) {
            return None;
        }
        let attached = self.database_workers().filter(|(_, worker)| self.is_attached(worker));
        let first = attached.map(|(_, worker)| worker.started_us).min();
        if status.is_sqlite && first.is_some_and(|started_us| started_us != status.started_us) {
            return Some(DatabaseRefusal { reason: SECOND_SQLITE_WORKER.into(), must_exit: true });
        }
        let other = || DatabaseRefusal { reason: OTHER_DATABASE.into(), must_exit: false };
        (!self.is_attached(status)).then(other)
    }
}

/// Returns false for a worker that would use the database without the journal of this cluster version.
const fn supports(worker: &DatabaseStatus, cluster_version: u32) -> bool {
    !Feature::DatabaseJournal.is_enabled(cluster_version)
        || worker.cluster_version_max >= cluster_version
}
