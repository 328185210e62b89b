//! Refuses configuration that would record calls in a cluster that cannot store the recordings.

use std::sync::Arc;

use node::task_dispatcher::WorkerTaskError;
use proto::v1::{Document, DocumentError, WorkerCapability, document::Kind};

use crate::config_manager::ConfigManager;

impl ConfigManager {
    /// Returns an error for each document that starts to record while no worker is set up for it.
    /// Documents that already record can still be changed during an outage of the workers.
    pub(crate) async fn check_recording_worker(&self, upserts: &[Document]) -> Vec<DocumentError> {
        let is_ready = self.dispatcher.has_recording_worker() && self.dispatcher.has_database();
        if is_ready || !upserts.iter().any(|document| recording_field(document).is_some()) {
            return Vec::new();
        }
        let queries = self.querier.shards.queries();
        let stored = queries.read_local_directory(|it| Arc::clone(it.document_store())).await;
        let stored = stored.unwrap_or_default();
        let errors = upserts.iter().filter_map(|document| {
            let (field, key) = (recording_field(document)?, config::key(document)?);
            let is_new = stored.get(&key).and_then(|before| recording_field(before)).is_none();
            is_new.then(|| DocumentError {
                document: format!("{} {}", key.kind.name, key.name),
                field,
                message: WorkerTaskError::NotConfigured(WorkerCapability::Recordings).to_string(),
                ..DocumentError::default()
            })
        });
        errors.collect()
    }
}

fn recording_field(document: &Document) -> Option<String> {
    document.kind.as_ref().and_then(Kind::field_that_records)
}
