//! Reads a tenant's inboxes from the directory, and runs the tasks of the message store on workers.

use std::sync::Arc;

use api_types::{
    TenantName,
    worker_tasks::{Budget, WorkerTask, conversations},
};
use cluster_version::Feature;
use config::DocumentStore;
use node::{directory::Directory, task_dispatcher::WorkerTaskError};
use proto::v1::{
    AttachmentAddress, Conversation, ConversationAttachment, ConversationMessageKind,
    ConversationSearch, ConversationTask, HistoryVisibility, Inbox, MessageRange, NewMessage,
    ReadConversations, TenantRow, WebhookSubscription, document::Kind,
};
use tonic::Status;

use super::ConversationHubs;
use crate::webhook_delivery::subscriptions;

/// What a cluster without a message store lacks.
pub const MISSING_DEPENDENCIES: &str = "chat, SMS and e-mail conversations need a worker with \
    --database, --recording-store and --recording-master-key";

/// A tenant's configuration at one moment.
pub struct ConversationTenant {
    /// The tenant's number.
    pub number: u32,
    /// The tenant's name.
    pub name: TenantName,
    /// The documents of all tenants.
    pub documents: Arc<DocumentStore>,
    /// The version of the configuration.
    pub version: u64,
    /// The cluster version.
    pub cluster_version: u32,
    subscriptions: Vec<WebhookSubscription>,
}

impl ConversationTenant {
    /// Returns one of the tenant's inboxes.
    pub fn inbox(&self, name: &str) -> Option<&Inbox> {
        match &self.documents.find("Inbox", self.name.wire_name(), name)?.kind {
            Some(Kind::Inbox(inbox)) => Some(inbox),
            _ => None,
        }
    }

    /// Returns the fields of a new message that follow from its inbox.
    pub fn new_message(&self, inbox: &Inbox) -> NewMessage {
        let queue = inbox.route.as_ref().map(|route| route.queue.clone()).unwrap_or_default();
        let document = self.documents.find("Queue", self.name.wire_name(), &queue);
        let channel = match document.and_then(|document| document.kind.as_ref()) {
            Some(Kind::Queue(queue)) => queue.channel,
            _ => 0,
        };
        NewMessage {
            inbox: inbox.name.clone(),
            inbox_type: inbox.r#type,
            channel,
            queue,
            sms_provider: inbox.provider.clone(),
            masks_card_data: inbox.mask_card_data,
            ..NewMessage::default()
        }
    }

    fn context(&self, visibility: Option<HistoryVisibility>) -> ConversationTask {
        let tenant = self.name.wire_name().to_owned();
        let subscriptions = self.subscriptions.clone();
        ConversationTask { tenant, subscriptions, visibility, operation: None }
    }
}

impl ConversationHubs {
    /// Returns a tenant's configuration. Fails if the cluster version has no conversations.
    pub async fn tenant(&self, name: TenantName<&str>) -> Result<ConversationTenant, Status> {
        let missing = format!("there is no tenant {:?}", name.display_name());
        let name = name.into_owned();
        self.find_tenant(move |row| row.tenant_name() == name.as_ref())
            .await?
            .ok_or_else(|| Status::not_found(missing))
    }

    pub(crate) async fn tenant_by_number(&self, number: u32) -> Result<ConversationTenant, Status> {
        let found = self.find_tenant(move |row| row.number == number).await?;
        found.ok_or_else(|| Status::unavailable("this node does not know the tenant; try again"))
    }

    async fn find_tenant(
        &self,
        is_wanted: impl Fn(&TenantRow) -> bool + Send + 'static,
    ) -> Result<Option<ConversationTenant>, Status> {
        let read = move |directory: &Directory| {
            directory.identity()?;
            let tenant = directory.tenants().find(|row| is_wanted(row)).map(|row| {
                let name = row.tenant_name();
                ConversationTenant {
                    number: row.number,
                    documents: Arc::clone(directory.document_store()),
                    version: directory.version(),
                    cluster_version: directory.cluster_version(),
                    subscriptions: subscriptions(directory, [name]),
                    name: name.into_owned(),
                }
            });
            Some((directory.cluster_version(), tenant))
        };
        let found = self.shards.queries().read_local_directory(read).await.flatten();
        let (version, tenant) = found.ok_or_else(|| {
            Status::unavailable("this node has not loaded the cluster configuration yet; try again")
        })?;
        if !Feature::Conversations.is_enabled(version) {
            return Err(Status::failed_precondition(format!(
                "conversations require cluster version {}; upgrade every node, then run `cordctl \
                 upgrade finish`",
                Feature::Conversations.since()
            )));
        }
        Ok(tenant)
    }

    /// Runs a task of the message store. Without a `visibility`, it covers the whole tenant.
    pub fn run_task<T: WorkerTask<Context = ConversationTask>>(
        &self,
        tenant: &ConversationTenant,
        visibility: Option<HistoryVisibility>,
        operation: T,
    ) -> impl Future<Output = Result<T::Output, Status>> {
        let running = self.dispatcher.run(operation.with_context(tenant.context(visibility)));
        async move { running.await.map_err(store_status) }
    }

    /// Runs a read for a chat visitor, within a budget that no agent's request needs.
    pub(super) fn run_for_visitor<T: WorkerTask<Context = ConversationTask>>(
        &self,
        tenant: &ConversationTenant,
        operation: T,
    ) -> impl Future<Output = Result<T::Output, Status>> {
        let task = operation.with_context(tenant.context(None)).with_budget(Budget::VisitorReads);
        let running = self.dispatcher.run(task);
        async move { running.await.map_err(store_status) }
    }

    /// Reads conversations from the database, without those that do not exist or are not visible.
    pub async fn read(
        &self,
        tenant: &ConversationTenant,
        visibility: Option<HistoryVisibility>,
        ranges: Vec<MessageRange>,
    ) -> Result<Vec<Conversation>, Status> {
        self.run_task(tenant, visibility, conversations::Read(ReadConversations { ranges })).await
    }

    /// Returns an attachment with its content.
    pub async fn attachment(
        &self,
        tenant: &ConversationTenant,
        conversation: u64,
        number: u32,
        index: u32,
    ) -> Result<ConversationAttachment, Status> {
        let read = conversations::ReadAttachment(AttachmentAddress { conversation, number, index });
        self.run_task(tenant, None, read).await?.ok_or_else(no_such_attachment)
    }

    /// Like [`Self::attachment`], but the attachments of notes do not exist for a customer.
    pub async fn attachment_for_customer(
        &self,
        tenant: &ConversationTenant,
        conversation: u64,
        number: u32,
        index: u32,
    ) -> Result<ConversationAttachment, Status> {
        let range = MessageRange { conversation, after: number.saturating_sub(1), limit: 1 };
        let read = conversations::Read(ReadConversations { ranges: vec![range] });
        let found = self.run_for_visitor(tenant, read).await?;
        let mut messages = found.iter().flat_map(|conversation| &conversation.messages);
        if !messages.any(|message| message.number == number && is_for_customer(message.kind())) {
            return Err(no_such_attachment());
        }
        self.attachment(tenant, conversation, number, index).await
    }

    /// Returns the latest conversation in an inbox of the customer with this address.
    pub async fn latest_conversation(
        &self,
        tenant: &ConversationTenant,
        inbox: &str,
        address: &str,
    ) -> Result<Option<u64>, Status> {
        let search = conversations::Search(ConversationSearch {
            address: address.to_owned(),
            inbox: inbox.to_owned(),
            page_size: 1,
            ..ConversationSearch::default()
        });
        let (found, _) = self.run_for_visitor(tenant, search).await?;
        Ok(found.first().map(|conversation| conversation.id))
    }
}

/// Returns whether a customer may see messages of this kind.
pub(super) const fn is_for_customer(kind: ConversationMessageKind) -> bool {
    use ConversationMessageKind as Message;
    match kind {
        Message::Customer
        | Message::Reply
        | Message::AutoReply
        | Message::CustomerLeft
        | Message::Rating => true,
        Message::Note | Message::Forward | Message::Automatic | Message::Unspecified => false,
    }
}

fn no_such_attachment() -> Status {
    Status::not_found("the conversation has no such attachment; its index counts from 0")
}

fn store_status(error: WorkerTaskError) -> Status {
    match error {
        WorkerTaskError::NotConfigured(_) => Status::failed_precondition(MISSING_DEPENDENCIES),
        WorkerTaskError::Permanent(why) => Status::invalid_argument(why),
        WorkerTaskError::Refused(code, why) => Status::new(code, why),
        WorkerTaskError::OverShare(_) => Status::resource_exhausted(error.to_string()),
        WorkerTaskError::InvalidResult => Status::internal(error.to_string()),
        WorkerTaskError::Temporary(_)
        | WorkerTaskError::TimedOut
        | WorkerTaskError::NoWorker
        | WorkerTaskError::WorkerLost
        | WorkerTaskError::Http(..) => {
            Status::unavailable(format!("the message store is unavailable, so try again: {error}"))
        }
    }
}
