//! Decides which workers get the tasks of call recordings: those that have the cluster's history
//! database, a recording store and a master key.

use proto::v1::WorkerCapability;

use super::{TaskDispatcher, TaskDispatcherState, WorkerTaskError};

impl TaskDispatcher {
    /// Counts the workers that can run a recording task now.
    pub fn recording_workers(&self) -> usize {
        self.state().recording_streams().len()
    }

    /// Returns whether a connected worker is set up for recordings, even if its database is
    /// unavailable at the moment.
    pub fn has_recording_worker(&self) -> bool {
        self.state().has_recording_worker()
    }
}

impl TaskDispatcherState {
    /// Checks that a worker can run a recording task now.
    pub(super) fn check_recordings(&self) -> Result<(), WorkerTaskError> {
        if !self.recording_streams().is_empty() {
            return Ok(());
        }
        let database = self.check_database();
        if let Err(WorkerTaskError::Temporary(_)) = database {
            return database;
        }
        if database.is_err() || !self.has_recording_worker() {
            return Err(WorkerTaskError::NotConfigured(WorkerCapability::Recordings));
        }
        let why = "the workers with --recording-store cannot use the cluster's history database; \
                   check their --database and their logs";
        Err(WorkerTaskError::Temporary(why.to_owned()))
    }

    pub(super) fn recording_streams(&self) -> Vec<u64> {
        let mut streams = self.database_streams();
        streams.retain(|id| {
            let stream = self.streams.get(id);
            stream.is_some_and(|it| it.capabilities.contains(&WorkerCapability::Recordings))
        });
        streams
    }

    pub(super) fn has_recording_worker(&self) -> bool {
        self.streams.values().any(|it| it.capabilities.contains(&WorkerCapability::Recordings))
    }
}
