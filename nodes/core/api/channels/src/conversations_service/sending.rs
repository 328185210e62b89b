//! Stores the messages of API inboxes, and the replies and notes of agents and API clients.

use std::time::Duration;

use api_types::sms::{count_segments, normalise_number};
use node::idempotent_attempt::repeatable;
use node_api::{access_control::TenantAccessLevel, grpc_errors::not_found_status};
use node_tasks::conversation_hub::ConversationTenant;
use proto::v1::{
    ConversationAttachment, ConversationMessage, ConversationMessageKind, Customer, EmailDetails,
    InboxType, MessageRange, MessageReceipt, NewMessage, PostInboxMessageRequest,
    SendConversationMessageRequest,
};
use tokio::time::{Instant, sleep};
use tonic::Status;

use super::{Client, ConversationsService, outbound::recipients};

/// How long a node waits for a configuration that the directory's leader has already.
const CATCH_UP_TIME: Duration = Duration::from_secs(2);
const CATCH_UP_PAUSE: Duration = Duration::from_millis(20);
/// How far back a retry is recognised after its sender has lost the conversation.
const RETRIED_MESSAGES_MAX: u32 = 50;
const NOTICES_MAX: usize = 10;

impl ConversationsService {
    pub(super) async fn post(
        &self,
        client: Client,
        request: PostInboxMessageRequest,
    ) -> Result<MessageReceipt, Status> {
        let PostInboxMessageRequest {
            inbox,
            from,
            id,
            text,
            attachments,
            name,
            email,
            phone,
            subject,
            notices,
        } = request;
        let tenant = Box::pin(self.wait_for_inbox(client.tenant, &inbox)).await?;
        let client = Client { tenant, ..client };
        let tenant = &client.tenant;
        let missing = || not_found_status("inbox", &inbox, "get inboxes");
        let found = tenant.inbox(&inbox).ok_or_else(missing)?;
        client.require_inbox(found)?;
        let new = tenant.new_message(found);
        if new.inbox_type() != InboxType::Api {
            return Err(Status::failed_precondition(format!(
                "the inbox {inbox:?} takes no messages from the API; post to one with `type: api`"
            )));
        }
        if from.trim().is_empty() {
            return Err(Status::invalid_argument("from is empty; give the customer's ID"));
        }

        let phone = match phone.as_str() {
            "" => String::new(),
            phone => normalise_number(
                phone,
                tenant.documents.country_of(tenant.name.wire_name()).as_ref(),
            ),
        };
        // Two messengers can give different people the same `from`, so it is no ID across inboxes.
        let external_id = String::new();
        // A supervisor of teams could type any customer's addresses, and then take the conversation.
        let verified = client.user.is_none() || matches!(client.access, TenantAccessLevel::All);
        let customer = Customer { address: from, name, email, phone, external_id, verified };
        if notices.len() > NOTICES_MAX {
            return Err(Status::invalid_argument(format!("notices: give at most {NOTICES_MAX}")));
        }
        let message = ConversationMessage { notices, ..ConversationMessage::default() };
        let mut message =
            fill(message, ConversationMessageKind::Customer, (id, text, attachments))?;
        if !subject.is_empty() {
            message.email = Some(EmailDetails { subject, ..EmailDetails::default() });
        }
        let new = NewMessage { customer: Some(customer), message: Some(message), ..new };
        self.append(tenant, new).await
    }

    pub(super) async fn send(
        &self,
        client: &Client,
        request: SendConversationMessageRequest,
    ) -> Result<MessageReceipt, Status> {
        let SendConversationMessageRequest { conversation_id, note, forward, to, cc, .. } = request;
        let kind = match (note, forward) {
            (true, _) => ConversationMessageKind::Note,
            (false, 0) => ConversationMessageKind::Reply,
            (false, _) => ConversationMessageKind::Forward,
        };
        let message = ConversationMessage { refers_to: forward, ..ConversationMessage::default() };
        let content = (request.id, request.text, request.attachments);
        let mut message = client.sign(fill(message, kind, content)?);

        let live = self.live(client, conversation_id).await?;
        let name = match &live {
            Some(live) => live.inbox.clone(),
            None => self.header(client, conversation_id).await?.inbox,
        };
        if let Err(refusal) = client.require_writable(live.as_ref(), note) {
            // The conversation may have moved on since the response to this message was lost.
            let earlier = self.earlier_receipt(client, conversation_id, &message.id);
            return Box::pin(earlier).await?.ok_or(refusal);
        }

        let inbox = client.tenant.inbox(&name);
        if !note && inbox.is_none() {
            return Err(Status::failed_precondition(format!(
                "the inbox {name:?} has been deleted, so the reply cannot be delivered"
            )));
        }
        if !note && inbox.is_some_and(|inbox| inbox.r#type() == InboxType::Sms) {
            check_sms(&message)?;
        }
        if forward != 0 || !to.is_empty() || !cc.is_empty() {
            client.require_turns("choosing recipients")?;
            let inbox = inbox.filter(|inbox| !note && inbox.r#type() == InboxType::Email);
            let inbox = inbox.ok_or_else(|| {
                Status::invalid_argument("only an e-mail has to, cc and forward; leave them out")
            })?;
            let (to, cc) = recipients(inbox, &to, &cc)?;
            if forward != 0 {
                Box::pin(self.check_forward(client, conversation_id, forward, &to)).await?;
            }
            message.email = Some(EmailDetails { to, cc, ..EmailDetails::default() });
        }
        self.append(&client.tenant, client.message_in(conversation_id, &name, message)).await
    }

    /// A note is for colleagues only, so it cannot be forwarded.
    async fn check_forward(
        &self,
        client: &Client,
        conversation: u64,
        number: u32,
        to: &[String],
    ) -> Result<(), Status> {
        if to.is_empty() {
            return Err(Status::invalid_argument("to is empty; a forward needs a recipient"));
        }
        let range = MessageRange { conversation, after: number - 1, limit: 1 };
        let stored = repeatable(self.hubs.read(&client.tenant, None, vec![range])).await?;
        let mut messages = stored.iter().flat_map(|stored| &stored.messages);
        match messages.any(|it| it.kind() != ConversationMessageKind::Note && !it.removed) {
            true => Ok(()),
            false => Err(Status::invalid_argument("forward: that is not the number of an e-mail")),
        }
    }

    /// Returns the receipt of the client's own message with this ID, if it is among the latest.
    async fn earlier_receipt(
        &self,
        client: &Client,
        conversation: u64,
        id: &str,
    ) -> Result<Option<MessageReceipt>, Status> {
        let last = self.header(client, conversation).await?.last_message;
        let (after, limit) = (last.saturating_sub(RETRIED_MESSAGES_MAX), RETRIED_MESSAGES_MAX);
        let range = MessageRange { conversation, after, limit };
        let stored = repeatable(self.hubs.read(&client.tenant, None, vec![range])).await?;
        let mut messages = stored.iter().flat_map(|stored| &stored.messages);
        let own = messages.find(|message| message.id == id && message.author == client.name);
        Ok(own.map(|it| MessageReceipt { conversation_id: conversation, number: it.number }))
    }

    pub(super) async fn append(
        &self,
        tenant: &ConversationTenant,
        new: NewMessage,
    ) -> Result<MessageReceipt, Status> {
        let stored = Box::pin(self.hubs.append(tenant.number, new)).await?;
        Ok(MessageReceipt { conversation_id: stored.conversation, number: stored.number })
    }

    /// Returns a configuration that has the inbox, if the leader's has. A client would not repeat a
    /// message that was refused just after its inbox was created.
    async fn wait_for_inbox(
        &self,
        mut tenant: ConversationTenant,
        inbox: &str,
    ) -> Result<ConversationTenant, Status> {
        if tenant.inbox(inbox).is_some() {
            return Ok(tenant);
        }
        let latest = self.querier.directory_rows().await?.version;
        let deadline = Instant::now() + CATCH_UP_TIME;
        while tenant.version < latest {
            if Instant::now() >= deadline {
                return Err(Status::unavailable("this node's configuration lags; try again"));
            }
            sleep(CATCH_UP_PAUSE).await;
            tenant = self.hubs.tenant(tenant.name.as_ref()).await?;
        }
        Ok(tenant)
    }
}

impl Client {
    /// Names the client as a message's author.
    pub(super) fn sign(&self, message: ConversationMessage) -> ConversationMessage {
        let author_title = self.user.as_ref().map_or("", |user| user.title()).to_owned();
        ConversationMessage { author: self.name.clone(), author_title, ..message }
    }
}

/// Checks a message that leaves by SMS.
pub(super) fn check_sms(message: &ConversationMessage) -> Result<(), Status> {
    if !message.attachments.is_empty() {
        let problem = "attachments: an SMS cannot have any; send a link instead";
        return Err(Status::invalid_argument(problem));
    }
    count_segments(&message.text).map(drop).map_err(Status::invalid_argument)
}

/// Adds the ID, the text and the files that a client has sent to a message.
pub(super) fn fill(
    message: ConversationMessage,
    kind: ConversationMessageKind,
    (id, text, attachments): (String, String, Vec<ConversationAttachment>),
) -> Result<ConversationMessage, Status> {
    let has_other_content = message.refers_to != 0 || !message.notices.is_empty();
    if text.trim().is_empty() && attachments.is_empty() && !has_other_content {
        return Err(Status::invalid_argument("the message is empty; give a text or an attachment"));
    }
    if attachments.iter().any(|file| file.name.trim().is_empty()) {
        return Err(Status::invalid_argument("attachments: every file needs a name"));
    }
    let attach = |file: ConversationAttachment| ConversationAttachment {
        size: file.data.len() as u64,
        content_id: String::new(),
        removed: false,
        ..file
    };
    let attachments = attachments.into_iter().map(attach).collect();
    Ok(ConversationMessage { id, kind: kind.into(), text, attachments, ..message })
}
