//! The errors of the history database, grouped by who must act.

use std::{path::PathBuf, time::Duration};

/// A failed database operation. Its text contains neither passwords nor the contents of records.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The database URL cannot be parsed.
    #[error("invalid database URL: {0}")]
    InvalidUrl(String),
    /// Another process holds the lock of the SQLite file.
    #[error(
        "another worker is using the SQLite database {}; stop that worker, or use PostgreSQL for several workers",
        .0.display()
    )]
    InUse(PathBuf),
    /// A later release has migrated the database.
    #[error(
        "the history database has schema version {found}, but this release supports only versions up to {supported}; upgrade this worker"
    )]
    NewerSchema {
        /// The version of the database.
        found: i64,
        /// The latest version that this release knows.
        supported: i64,
    },
    /// The operator must correct something, such as a password, a certificate or a permission.
    #[error("cannot use the history database: {0}")]
    Misconfigured(String),
    /// The database has no disk space left.
    #[error("the history database's disk is full; free some space or enlarge the volume")]
    DiskFull,
    /// The database is down, unreachable or busy.
    #[error("the history database is unavailable: {0}")]
    Unavailable(String),
    /// The database accepted a connection or a statement but did not answer.
    #[error(
        "the history database did not answer within {} s; check its load, its locks and the network",
        .0.as_secs()
    )]
    Timeout(Duration),
    /// The database rejected a statement for any other reason.
    #[error("a statement failed in the history database: {0}")]
    Statement(String),
    /// The journal in the cluster's directory cannot be read or written.
    #[error("cannot check the history database against the cluster's journal: {0}")]
    Journal(String),
    /// The message journal or an attachment cannot be read or written. The text has the remedy.
    #[error("{0}")]
    RecordingStore(String),
    /// The client's request is invalid, for example because of a bad filter.
    #[error("{0}")]
    InvalidRequest(String),
}

impl Error {
    pub(crate) fn read_only() -> Self {
        Self::Unavailable("the server is a standby or read-only".into())
    }

    pub(crate) fn transaction_pooling() -> Self {
        let reason = "a connection pooler in transaction or statement mode shares its sessions; \
                      use session mode (in PgBouncer, pool_mode = session), or connect directly";
        Self::Misconfigured(reason.into())
    }

    /// Returns the error for a background task that was aborted.
    pub(crate) fn stopping() -> Self {
        Self::Unavailable("the worker is stopping".into())
    }

    /// Returns true if the request itself is wrong, so that repeating it can never succeed.
    #[must_use]
    pub fn is_permanent(&self) -> bool {
        matches!(self, Self::InvalidRequest(_))
    }

    /// Returns true if every request will fail until the operator corrects the setup.
    #[must_use]
    pub fn is_misconfiguration(&self) -> bool {
        matches!(
            self,
            Self::InvalidUrl(_)
                | Self::InUse(_)
                | Self::NewerSchema { .. }
                | Self::Misconfigured(_)
        )
    }
}

/// Why a user's request has no result. `Cause` is the feature's enumeration of refusals.
#[derive(Debug, PartialEq)]
pub(crate) enum Failure<Cause> {
    /// The user must correct the request.
    Refused(Cause, String),
    Database(Error),
}

impl<Cause> From<Error> for Failure<Cause> {
    fn from(error: Error) -> Self {
        Self::Database(error)
    }
}
