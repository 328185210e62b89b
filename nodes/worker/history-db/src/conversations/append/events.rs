//! Plans the notes that record events, and what each event changes besides.
//!
//! An event is a message, so it has a place in its conversation and reaches the shard once, also after a
//! restore (ADR 0175).

use api_types::v1::{
    BlockedSender, ConversationMessage, ConversationMessageKind as Kind,
    ConversationNoteEvent as Event, DeliveryChange, InboxType, MessageDeliveryState as State,
    MessageFingerprint, MessageJournalEntry, MessageRemoval, NewMessage,
};

use super::{Upload, planning::Planner};
use crate::{
    Error,
    conversations::{
        journal::JournalTransaction,
        removal::{REMOVED_UNSENT, hides_delivery_error},
        rows::{MESSAGE_RANGE, MessageRow, public_message, range_params},
    },
};

/// Returns the entry for changes of delivery states, with a note for each reply that has failed.
pub(in crate::conversations) async fn plan_deliveries(
    journal: &mut JournalTransaction<'_>,
    deliveries: Vec<DeliveryChange>,
) -> Result<MessageJournalEntry, Error> {
    let mut planner = Planner::new(journal);
    for change in deliveries.iter().filter(|it| !it.server_id.is_empty()) {
        let hash = planner.server_id_fingerprint(&change.server_id);
        let &DeliveryChange { conversation, number, .. } = change;
        let fingerprint = MessageFingerprint { hash, conversation, number, is_permanent: false };
        planner.entry.fingerprints.push(fingerprint);
    }
    planner.entry.deliveries = deliveries;
    Box::pin(planner.report_failures()).await?;
    Ok(planner.into_entry())
}

impl Planner<'_> {
    /// Adds a note for each reply that the entry marks as failed or unknown, unless it has one.
    pub(super) async fn report_failures(&mut self) -> Result<(), Error> {
        if !self.tx.has_conversation_turns() {
            return Ok(());
        }
        self.hide_delivery_errors().await?;

        let has_failed =
            |it: &&DeliveryChange| matches!(it.state(), State::Failed | State::Unknown);
        let failed: Vec<_> = self.entry.deliveries.iter().filter(has_failed).cloned().collect();
        for change in failed {
            let reply = self.stored_message(change.conversation, change.number).await?;
            if reply.is_none_or(|it| it.kind() == Kind::AutoReply) {
                continue;
            }

            let number = change.number;
            let outcome =
                if change.state() == State::Failed { "was not" } else { "may not have been" };
            let message = ConversationMessage {
                id: format!("failed-{number}"),
                kind: Kind::Note.into(),
                event: Event::ReplyFailed.into(),
                refers_to: number,
                text: format!("Message {number} {outcome} delivered."),
                ..ConversationMessage::default()
            };
            let conversation = change.conversation;
            let message = Some(message);
            let new = NewMessage { conversation, message, ..NewMessage::default() };
            let note = Upload { new, objects: Vec::new() };
            self.preload(&[&note]).await?;
            Box::pin(self.add(&note)).await?;
        }
        Ok(())
    }

    async fn hide_delivery_errors(&mut self) -> Result<(), Error> {
        let mut changes = std::mem::take(&mut self.entry.deliveries);
        for change in changes.iter_mut().filter(|it| !it.error.is_empty()) {
            let reply = self.stored_message(change.conversation, change.number).await?;
            if reply.is_some_and(|reply| hides_delivery_error(&reply, &change.error)) {
                change.error.clear();
            }
        }
        self.entry.deliveries = changes;
        Ok(())
    }

    /// Plans what a note's event changes. Returns why the note is refused, if it is.
    pub(super) async fn plan_event(
        &mut self,
        id: u64,
        new: &NewMessage,
        note: &ConversationMessage,
    ) -> Result<Option<&'static str>, Error> {
        if note.event() == Event::ContentRemoved {
            let removal = MessageRemoval {
                conversation: id,
                number: note.refers_to,
                attachment: new.removed_attachment,
                recipient: new.removed_recipient,
            };
            return self.plan_removal(removal).await;
        }
        let Some(found) = self.conversations.get_mut(&id) else { return Ok(None) };
        match note.event() {
            Event::CustomerChanged if found.values.inbox_type() != InboxType::Email => {
                return Ok(Some("only the customer of an e-mail thread can be changed"));
            }
            Event::CustomerChanged => found.header.customer.clone_from(&new.customer),
            Event::SenderBlocked => self.entry.blocked.push(BlockedSender {
                inbox: found.header.inbox.clone(),
                address: found.header.customer.clone().unwrap_or_default().address,
                blocked_by: note.author.clone(),
                blocked_ms: self.now_ms,
            }),
            Event::ContentRemoved | Event::ReplyFailed | Event::Reopened | Event::Unspecified => {}
        }
        Ok(None)
    }

    async fn plan_removal(
        &mut self,
        removal: MessageRemoval,
    ) -> Result<Option<&'static str>, Error> {
        let MessageRemoval { conversation, number, attachment, .. } = removal;
        let Some(message) = self.stored_message(conversation, number).await? else {
            return Ok(Some("the conversation has no such message"));
        };
        if attachment.is_some_and(|index| index as usize >= message.attachments.len()) {
            return Ok(Some("the message has no such attachment; its index counts from 0"));
        }
        if message.event() != Event::Unspecified {
            return Ok(Some("the record of an event cannot be removed"));
        }
        match message.delivery() {
            State::Sending => return Ok(Some("the message is being sent; try again in a moment")),
            State::Queued => self.entry.deliveries.push(DeliveryChange {
                conversation,
                number,
                state: State::Failed.into(),
                error: REMOVED_UNSENT.to_owned(),
                ..DeliveryChange::default()
            }),
            _ => {}
        }
        self.entry.removals.push(removal);
        Ok(None)
    }

    /// Returns a message that an earlier entry has stored.
    pub(super) async fn stored_message(
        &mut self,
        conversation: u64,
        number: u32,
    ) -> Result<Option<ConversationMessage>, Error> {
        let params = range_params(self.tenant, conversation, number, number);
        let row: Option<MessageRow> = self.tx.fetch_optional(MESSAGE_RANGE, &params).await?;
        Ok(row.map(public_message))
    }
}
