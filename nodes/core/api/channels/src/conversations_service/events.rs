//! The actions that are stored as notes: reopening, correcting the customer, blocking a sender and
//! removing content. The message store carries each out together with its note (ADR 0175).

use proto::v1::{
    ActOnConversationRequest, ConversationMessage, ConversationMessageKind,
    ConversationNoteEvent as Event, ConversationState, Customer, LiveConversation, MessageReceipt,
    NewMessage, RemoveMessageContentRequest,
};
use tonic::Status;

use super::{Client, ConversationsService, outbound::email_address};

impl ConversationsService {
    /// Reopening a conversation that is open changes nothing.
    pub(super) async fn reopen(
        &self,
        client: &Client,
        id: u64,
        live: Option<&LiveConversation>,
    ) -> Result<(), Status> {
        let header = self.header(client, id).await?;
        Box::pin(self.require_responsible(client, id, live)).await?;
        if live.is_some_and(|live| live.state() != ConversationState::WrapUp) {
            return Ok(());
        }
        if client.tenant.inbox(&header.inbox).is_none() {
            return Err(Status::failed_precondition("the conversation's inbox has been deleted"));
        }

        let note = client.event(Event::Reopened, header.last_message, "Reopened the conversation.");
        self.append(&client.tenant, client.message_in(id, &header.inbox, note)).await.map(drop)
    }

    pub(super) async fn change_customer(
        &self,
        client: &Client,
        live: &LiveConversation,
        request: ActOnConversationRequest,
    ) -> Result<(), Status> {
        client.require_writable(Some(live), false)?;
        let address = email_address("customer_email", &request.customer_email)?;
        // The note does not name the customer, because an erasure cannot remove the record of an event.
        let note = client.event(Event::CustomerChanged, live.last_message, "Changed the customer.");
        let customer = Customer {
            email: address.clone(),
            address,
            name: request.customer_name.trim().to_owned(),
            ..Customer::default()
        };
        let new = NewMessage {
            customer: Some(customer),
            ..client.message_in(live.id, &live.inbox, note)
        };
        self.append(&client.tenant, new).await.map(drop)
    }

    /// Returns the note's number.
    pub(super) async fn block_sender(
        &self,
        client: &Client,
        live: &LiveConversation,
    ) -> Result<u32, Status> {
        client.require_writable(Some(live), false)?;
        let note = client.event(Event::SenderBlocked, live.last_message, "Blocked the sender.");
        Ok(self.append(&client.tenant, client.message_in(live.id, &live.inbox, note)).await?.number)
    }

    pub(super) async fn remove_content(
        &self,
        client: &Client,
        request: RemoveMessageContentRequest,
    ) -> Result<MessageReceipt, Status> {
        client.require_turns("removing a message")?;
        let RemoveMessageContentRequest { conversation_id: id, number, attachment } = request;
        let header = self.header(client, id).await?;
        Box::pin(self.require_responsible(client, id, self.live(client, id).await?.as_ref()))
            .await?;

        let (text, part) = match attachment {
            Some(index) => {
                (format!("Removed an attachment of message {number}."), index.to_string())
            }
            None => (format!("Removed message {number}."), "all".to_owned()),
        };
        let note = ConversationMessage {
            id: format!("removed-{number}-{part}"),
            refers_to: number,
            ..client.event(Event::ContentRemoved, 0, &text)
        };
        let new = client.message_in(id, &header.inbox, note);
        self.append(&client.tenant, NewMessage { removed_attachment: attachment, ..new }).await
    }

    /// Requires that the conversation is or was the client's. Serving its customer is not enough.
    async fn require_responsible(
        &self,
        client: &Client,
        id: u64,
        live: Option<&LiveConversation>,
    ) -> Result<(), Status> {
        let is_responsible = match live {
            Some(live) => client.controls(live),
            None => {
                let visibility = self.visibility(client).await;
                let range = super::header_range(id);
                let reading = self.hubs.read(&client.tenant, visibility, vec![range]);
                !node::idempotent_attempt::repeatable(reading).await?.is_empty()
            }
        };
        is_responsible.then_some(()).ok_or_else(|| client.refusal("that conversation"))
    }
}

impl Client {
    /// Builds the note of an event. `last_message` gives a repeated request the same ID.
    fn event(&self, event: Event, last_message: u32, text: &str) -> ConversationMessage {
        self.sign(ConversationMessage {
            id: format!("{}-{last_message}", event.word()),
            kind: ConversationMessageKind::Note.into(),
            event: event.into(),
            text: text.to_owned(),
            ..ConversationMessage::default()
        })
    }

    /// Addresses a message to a conversation, whose inbox may have been deleted.
    pub(super) fn message_in(
        &self,
        id: u64,
        inbox: &str,
        message: ConversationMessage,
    ) -> NewMessage {
        let new = match self.tenant.inbox(inbox) {
            Some(inbox) => self.tenant.new_message(inbox),
            None => NewMessage { inbox: inbox.to_owned(), ..NewMessage::default() },
        };
        NewMessage { conversation: id, message: Some(message), ..new }
    }
}
