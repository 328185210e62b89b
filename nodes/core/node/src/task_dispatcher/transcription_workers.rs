//! Decides which workers get transcription tasks: those that have a speech-to-text (STT) engine and
//! the cluster's history database, and also the recording store if any worker has one.

use proto::v1::WorkerCapability;

use super::{TaskDispatcher, TaskDispatcherState, WorkerTaskError};

impl TaskDispatcher {
    /// Counts the workers that can run a transcription task now.
    pub fn transcription_workers(&self) -> usize {
        self.state().transcription_streams().len()
    }
}

impl TaskDispatcherState {
    /// Checks that a worker can run a transcription task now.
    pub(super) fn check_transcription(&self) -> Result<(), WorkerTaskError> {
        if !self.transcription_streams().is_empty() {
            return Ok(());
        }
        let capability = WorkerCapability::Transcription;
        if !self.streams.values().any(|stream| stream.capabilities.contains(&capability)) {
            return Err(WorkerTaskError::NotConfigured(capability));
        }
        self.check_database()?;
        let why = "the workers with an STT engine lack the cluster's history database or its \
                   recording store; give them the same --database and --recording-* flags as the \
                   other workers";
        Err(WorkerTaskError::Temporary(why.to_owned()))
    }

    /// Returns the IDs of the streams that may be given a transcription task.
    pub(super) fn transcription_streams(&self) -> Vec<u64> {
        let mut streams = if self.has_recording_worker() {
            self.recording_streams()
        } else {
            self.database_streams()
        };
        streams.retain(|id| {
            let stream = self.streams.get(id);
            stream.is_some_and(|it| it.capabilities.contains(&WorkerCapability::Transcription))
        });
        streams
    }
}
