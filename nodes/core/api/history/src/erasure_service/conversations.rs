//! Erases a person's chats, SMS conversations and e-mails, and finds their other addresses in them.

use std::sync::Arc;

use api_types::{
    TenantName,
    worker_tasks::{WorkerTask as _, conversations},
};
use node::task_dispatcher::WorkerTaskError;
use proto::v1::{
    ConversationTask, CustomerAddresses, EraseConversations, ErasedConversations, ErasureRequest,
    Tombstone,
};
use tonic::Status;

use super::{
    DataSubject, ErasureService,
    personal_data_stores::{Found, PersonalDataStore, StoreError, unavailable},
};

/// The longest e-mail address or customer ID that an inbox stores.
const ADDRESS_CHARS_MAX: usize = 320;

/// The person's conversations in the history database and the recording store.
pub(super) struct Conversations<'a> {
    service: &'a ErasureService,
    tenant: TenantName,
    selection: EraseConversations,
    found: Result<ErasedConversations, WorkerTaskError>,
}

/// Returns the conversations that a request selects by anything but a phone number. It fails unless
/// the request names the person in exactly one way.
pub(super) fn selection(request: &ErasureRequest) -> Result<Option<EraseConversations>, Status> {
    let (email, id) = (request.email.trim(), request.customer_id.as_str());
    let others = [!email.is_empty(), !id.is_empty(), request.conversation != 0];
    // The errors must not quote the input, because they are written to the audit log.
    match others.into_iter().filter(|is_set| *is_set).count() {
        0 => return Ok(None),
        1 if request.number.is_empty() => {}
        _ => {
            return Err(Status::invalid_argument(
                "name the person in one way only: by phone number, e-mail address, customer ID or \
                 conversation ID",
            ));
        }
    }
    if !email.is_empty() && !email.contains('@') || email.len().max(id.len()) > ADDRESS_CHARS_MAX {
        return Err(Status::invalid_argument(format!(
            "an e-mail address needs an @, and an address or ID has at most {ADDRESS_CHARS_MAX} \
             characters"
        )));
    }

    let list = |text: &str| Vec::from_iter((!text.is_empty()).then(|| text.to_owned()));
    let customer =
        CustomerAddresses { emails: list(email), external_ids: list(id), phones: Vec::new() };
    let conversations = Vec::from_iter(Some(request.conversation).filter(|id| *id != 0));
    Ok(Some(EraseConversations { customer: Some(customer), conversations, ..Default::default() }))
}

/// Selects the conversations of a phone number.
pub(super) fn of_number(number: &str) -> EraseConversations {
    let customer = CustomerAddresses { phones: vec![number.to_owned()], ..Default::default() };
    EraseConversations { customer: Some(customer), ..EraseConversations::default() }
}

impl<'a> Conversations<'a> {
    /// Searches for the conversations.
    pub(super) async fn search(
        service: &'a ErasureService,
        tenant: TenantName<&str>,
        selection: EraseConversations,
    ) -> Self {
        let search = EraseConversations { dry_run: true, ..selection.clone() };
        let found = run(service, tenant, search).await;
        Self { service, tenant: tenant.into_owned(), selection, found }
    }

    /// Returns the phone numbers that the conversations prove to be the person's.
    pub(super) fn phone_numbers(&self) -> &[String] {
        let customer = self.found.as_ref().ok().and_then(|found| found.customer.as_ref());
        customer.map_or(&[], |customer| &customer.phones)
    }

    /// Returns true if the person certainly has no conversation.
    pub(super) fn is_empty(&self) -> bool {
        match &self.found {
            Ok(found) => found.conversations.is_empty(),
            Err(error) => matches!(error, WorkerTaskError::NotConfigured(_)),
        }
    }
}

async fn run(
    service: &ErasureService,
    tenant: TenantName<&str>,
    selection: EraseConversations,
) -> Result<ErasedConversations, WorkerTaskError> {
    let context =
        ConversationTask { tenant: tenant.wire_name().to_owned(), ..ConversationTask::default() };
    service.dispatcher.run(conversations::Erase(selection).with_context(context)).await
}

fn store_error(error: &WorkerTaskError) -> StoreError {
    match error {
        WorkerTaskError::NotConfigured(_) => {
            StoreError::NotConfigured("the cluster has no history database or no recording store")
        }
        error => unavailable(error),
    }
}

#[tonic::async_trait]
impl PersonalDataStore for Conversations<'_> {
    fn name(&self) -> String {
        "conversations".to_owned()
    }

    async fn find(&self, _: &DataSubject) -> Result<Found, StoreError> {
        let found = self.found.as_ref().map_err(store_error)?;
        let count = found.conversations.len() + found.other_conversations as usize;
        Ok(Found { count, calls: found.contacts.clone(), ..Found::default() })
    }

    async fn erase(&self, _: &DataSubject, _: &[Arc<Tombstone>]) -> Result<(), StoreError> {
        let erased = run(self.service, self.tenant.as_ref(), self.selection.clone()).await;
        match erased.map_err(|error| store_error(&error))?.store_error.as_str() {
            "" => Ok(()),
            cause => Err(StoreError::Incomplete(format!(
                "the recording store still has encrypted copies ({cause}); workers delete them \
                 when it is available"
            ))),
        }
    }
}
