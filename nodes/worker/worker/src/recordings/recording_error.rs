//! The errors of recording tasks and jobs.

use std::fmt;

use proto::v1::{TaskFailure, task_failure::Reason};
use recording::{AssemblyError, EncryptionError};

use crate::history_tasks::database_failure;

/// Why a task or a job failed. The text names the cause and the remedy, and has no personal data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RecordingError {
    Database(history_db::Error),
    /// The same request may succeed later, for example when the store is back.
    Temporary(String),
    /// The request fails until somebody acts, for example by restoring a key. Jobs retry it anyway.
    Permanent(String),
}

impl fmt::Display for RecordingError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Database(error) => error.fmt(f),
            Self::Temporary(text) | Self::Permanent(text) => f.write_str(text),
        }
    }
}

impl From<history_db::Error> for RecordingError {
    fn from(error: history_db::Error) -> Self {
        Self::Database(error)
    }
}

impl From<EncryptionError> for RecordingError {
    fn from(error: EncryptionError) -> Self {
        Self::Permanent(error.to_string())
    }
}

impl From<AssemblyError> for RecordingError {
    fn from(error: AssemblyError) -> Self {
        Self::Permanent(error.to_string())
    }
}

impl From<RecordingError> for TaskFailure {
    fn from(error: RecordingError) -> Self {
        let detail = error.to_string();
        match error {
            RecordingError::Database(error) => database_failure(error),
            RecordingError::Temporary(text) => {
                Self { reason: Some(Reason::Temporary(text)), detail }
            }
            RecordingError::Permanent(text) => {
                Self { reason: Some(Reason::Permanent(text)), detail }
            }
        }
    }
}
