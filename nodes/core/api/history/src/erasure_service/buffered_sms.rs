//! Erases the SMS replies that wait in the directory for the history database.

use std::sync::Arc;

use api_types::erasure::PersonNumber;
use node::directory::Directory;
use proto::v1::{ErasedCall, Tombstone};

use super::{
    DataSubject, ErasureService,
    personal_data_stores::{Found, PersonalDataStore, StoreError, unavailable},
};

/// The tenant's buffer of replies. A reply is erased under its own ID, which it keeps in the database.
pub(super) struct BufferedSms<'a>(pub(super) &'a ErasureService);

#[tonic::async_trait]
impl PersonalDataStore for BufferedSms<'_> {
    fn name(&self) -> String {
        "SMS buffer".to_owned()
    }

    async fn find(&self, subject: &DataSubject) -> Result<Found, StoreError> {
        let read = |directory: &Directory| directory.journal().clone();
        let journal = self.0.querier.shards.queries().read_local_directory(read).await;
        let journal = journal.ok_or_else(|| unavailable("this node is overloaded"))?;

        let person = PersonNumber::new(&subject.search);
        let replies = journal.buffered_sms(&subject.tenant.name).map(|reply| ErasedCall {
            call: reply.id,
            from_ms: reply.received_at_ms,
            until_ms: reply.received_at_ms,
            caller: person.is(&reply.from),
            variables: person.occurs_in(&reply.text),
            ..ErasedCall::default()
        });
        let calls: Vec<ErasedCall> = replies.filter(|it| it.caller || it.variables).collect();
        Ok(Found { count: calls.len(), calls, ..Found::default() })
    }

    /// The directory has erased the replies when it committed the tombstone.
    async fn erase(&self, _: &DataSubject, _: &[Arc<Tombstone>]) -> Result<(), StoreError> {
        Ok(())
    }
}
