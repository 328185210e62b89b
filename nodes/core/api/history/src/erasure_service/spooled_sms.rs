//! Erases the SMS that wait in the recording store for the history database (ADR 0154).

use std::sync::Arc;

use api_types::worker_tasks::{WorkerTask as _, sms};
use cluster_version::Feature;
use node::{directory::Directory, task_dispatcher::WorkerTaskError};
use proto::v1::{FoundCalls, SmsOperation, SmsTask, Tombstone};

use super::{
    DataSubject, ErasureService,
    personal_data_stores::{Found, PersonalDataStore, StoreError, unavailable},
};

/// The person's messages in the tenant's spool, and those that mention the person.
struct SpooledSms<'a> {
    service: &'a ErasureService,
    found: Result<FoundCalls, WorkerTaskError>,
}

/// Searches the spool. Returns `None` if there is nothing to report.
pub(super) async fn search<'a>(
    service: &'a ErasureService,
    subject: &DataSubject,
) -> Option<Box<dyn PersonalDataStore + 'a>> {
    if !subject.has_number() {
        return None;
    }
    let tenant = subject.search.tenant.clone();
    let has_provider = move |directory: &Directory| {
        let mut providers = directory.document_store().of_kind_named("SmsProvider");
        Feature::SmsSpool.is_enabled(directory.cluster_version())
            && providers.any(|provider| provider.tenant == tenant)
    };
    let has_provider = service.querier.shards.queries().read_local_directory(has_provider).await;

    let search = sms::SearchSpool(subject.search.clone()).with_context(context(subject));
    match service.dispatcher.run(search).await {
        Ok(found) if found.calls.is_empty() => None,
        Err(WorkerTaskError::NotConfigured(_)) => None,
        // A tenant that has only calls can erase without the recording store.
        Err(_) if has_provider == Some(false) => None,
        found => Some(Box::new(SpooledSms { service, found })),
    }
}

fn context(subject: &DataSubject) -> SmsTask {
    let tenant = subject.search.tenant.clone();
    let operation = Some(SmsOperation { tenant, ..SmsOperation::default() });
    SmsTask { operation, ..SmsTask::default() }
}

#[tonic::async_trait]
impl PersonalDataStore for SpooledSms<'_> {
    fn name(&self) -> String {
        "SMS spool".to_owned()
    }

    async fn find(&self, _: &DataSubject) -> Result<Found, StoreError> {
        let calls = self.found.as_ref().map_err(unavailable)?.calls.clone();
        Ok(Found { count: calls.len(), calls, ..Found::default() })
    }

    async fn erase(&self, subject: &DataSubject, _: &[Arc<Tombstone>]) -> Result<(), StoreError> {
        let found = self.found.clone().unwrap_or_default();
        let erasure = sms::EraseSpool(found).with_context(context(subject));
        self.service.dispatcher.run(erasure).await.map_err(unavailable)?;

        // A worker may have read a message just before its deletion.
        Err(StoreError::Incomplete(
            "messages were on their way to the database; repeat the erasure when `cordctl status` \
             shows no waiting SMS"
                .to_owned(),
        ))
    }
}
