//! Finds the conversation to which a new message belongs.

use std::collections::BTreeSet;

use api_types::{
    message_limits::CONVERSATION_MESSAGES_MAX,
    v1::{
        ConversationMessage, ConversationMessageKind as Kind, ConversationNoteEvent,
        ConversationState, DeliveryChange, InboxType, MessageDeliveryState, NewMessage,
    },
};

use super::planning::{ALL_MESSAGES_MAX, PlannedConversation, Planner, references, sender};
use crate::{
    Error,
    conversations::{
        email_threads::{ReplyId, is_same_topic},
        rows::{MESSAGE_RANGE, MessageRow, public_message, range_params},
        validation::is_inbound,
    },
    message_delivery::may_follow,
};

/// How long after its end a conversation still takes its customer's messages, such as "thank you".
const REOPENING_MS: u64 = 5 * 60_000;
const NOT_FOUND: &str = "the conversation does not exist; it may have expired or been erased";

/// Where a message goes.
pub(super) enum Target {
    Existing(u64),
    New,
    /// The message is a bounce or an automatic answer that may quote something that has been erased or removed.
    Discarded,
    Refused(&'static str),
}

impl Planner<'_> {
    pub(super) async fn find_target(
        &mut self,
        new: &NewMessage,
        message: &ConversationMessage,
    ) -> Result<Target, Error> {
        let kind = message.kind();
        if new.conversation != 0 {
            let names_sender = is_inbound(kind) && !sender(new).1.is_empty();
            let found = self.conversations.get(&new.conversation);
            let Some(found) = found.filter(|it| !names_sender || it.is_from(new)) else {
                return Ok(Target::Refused(NOT_FOUND));
            };
            // The customer of a full conversation continues in their latest one, or in a new one.
            if kind != Kind::Customer || !names_sender || !is_full(found, kind) {
                return Ok(Target::Existing(new.conversation));
            }
        }

        if kind == Kind::Reply {
            return self.target_of_first_reply(new).await;
        }

        let found = match new.inbox_type() {
            _ if new.starts_conversation => None,
            InboxType::Email => self.find_thread(new, message).await?,
            _ => self.find_latest(new, kind).await?,
        };
        let answered = references(new).last().and_then(|reference| ReplyId::parse(reference));
        let answers_erased =
            answered.is_some_and(|it| !self.conversations.contains_key(&it.conversation));
        Ok(match (found, kind) {
            (Some(id), Kind::Automatic) if self.returns_removed_content(id, new).await? => {
                Target::Discarded
            }
            (Some(id), _) => Target::Existing(id),
            (None, Kind::Automatic) if answers_erased => Target::Discarded,
            (None, Kind::Customer | Kind::Automatic) => Target::New,
            (None, _) => Target::Refused(NOT_FOUND),
        })
    }

    /// Returns true if a mail server answers a reply that may quote a message that was removed afterwards.
    /// The reply of a bounce is still marked as failed.
    async fn returns_removed_content(&mut self, id: u64, new: &NewMessage) -> Result<bool, Error> {
        // A bounce counts as coming from the recipient whom the reply has not reached.
        let is_bounce =
            new.message.as_ref().is_some_and(|it| it.delivery() == MessageDeliveryState::Failed);
        let is_from_customer = self.conversations.get(&id).is_some_and(|it| it.is_from(new));
        if new.inbox_type() != InboxType::Email || is_from_customer && !is_bounce {
            return Ok(false);
        }

        let params = range_params(self.tenant, id, 1, u32::MAX);
        let rows: Vec<MessageRow> = self.tx.fetch_all(MESSAGE_RANGE, &params).await?;
        let mut messages = rows.into_iter().map(public_message);
        let reply = match references(new).last() {
            Some(reference) => self.referenced_reply(reference).await?.map(|(_, it)| it.number),
            None => None,
        };
        Ok(messages.any(|note| {
            note.event() == ConversationNoteEvent::ContentRemoved
                && reply.is_none_or(|reply| (note.refers_to..note.number).contains(&reply))
        }))
    }

    /// Only e-mail has threads. In another inbox, a new conversation would take the customer's answers
    /// from an open one.
    async fn target_of_first_reply(&mut self, new: &NewMessage) -> Result<Target, Error> {
        self.load(BTreeSet::new(), BTreeSet::from([sender(new)])).await?;
        let latest = self.latest.get(&sender(new)).and_then(|id| self.conversations.get(id));
        let is_open = latest.is_some_and(|it| !has_ended(it));
        Ok(match is_open && new.inbox_type() != InboxType::Email {
            true => {
                Target::Refused("the customer has an open conversation in this inbox; reply there")
            }
            false => Target::New,
        })
    }

    /// Returns the sender's latest conversation, unless a request for an agent needs a new one.
    async fn find_latest(&mut self, new: &NewMessage, kind: Kind) -> Result<Option<u64>, Error> {
        self.load(BTreeSet::new(), BTreeSet::from([sender(new)])).await?;
        let latest = self.latest.get(&sender(new)).and_then(|id| self.conversations.get(id));
        let Some(latest) = latest.filter(|it| !is_full(it, kind)) else { return Ok(None) };

        // A user who types a customer's `from` must not reopen that customer's conversation.
        let [was_verified, is_verified] = [&latest.header.customer, &new.customer]
            .map(|customer| customer.as_ref().is_some_and(|it| it.verified));
        if new.inbox_type() == InboxType::Api && was_verified && !is_verified {
            return Ok(None);
        }

        // The state comes from records, which may lag behind a message that has reopened it.
        let is_old = latest.changed_ms.max(latest.header.updated_ms) + REOPENING_MS < self.now_ms;
        let is_over = kind == Kind::Customer && has_ended(latest) && is_old;
        Ok((!is_over).then_some(latest.header.id))
    }

    /// Returns the conversation of the latest e-mail that a message refers to, if it has the same topic
    /// and its sender took part. A bounce or an automatic answer to a reply can come from any address.
    async fn find_thread(
        &mut self,
        new: &NewMessage,
        message: &ConversationMessage,
    ) -> Result<Option<u64>, Error> {
        let kind = message.kind();
        let subject = message.email.as_ref().map_or("", |email| email.subject.as_str());
        let (_, address) = sender(new);
        let is_bounce = message.delivery() == MessageDeliveryState::Failed;
        for reference in references(new).iter().rev() {
            let reply = self.referenced_reply(reference).await?;
            let received = self.fingerprints.get(&self.email_fingerprint(new, reference)).copied();
            let id = reply.as_ref().map(|(id, _)| *id).or(received.map(|(id, _)| id));
            let Some(found) = id.and_then(|id| self.conversations.get(&id)) else { continue };
            if found.header.inbox != new.inbox {
                continue;
            }

            let id = found.header.id;
            let has_room = !is_full(found, kind) && found.has_room_for_attachments(message);
            let is_automatic = kind == Kind::Automatic;
            // Anybody can name the customer in `Reply-To`, which leaves their e-mail unverified.
            let [was_verified, is_verified] = [&found.header.customer, &new.customer]
                .map(|customer| customer.as_ref().is_some_and(|it| it.verified));
            let sent_to = reply.as_ref().and_then(|(_, reply)| reply.email.as_ref());
            let has_taken_part = found.is_from(new)
                || received.is_some()
                || sent_to.is_some_and(|it| it.to.contains(&address) || it.cc.contains(&address));
            let is_own = has_taken_part
                && (is_verified || !was_verified || is_bounce)
                && (is_automatic || is_same_topic(&found.header.subject, subject));

            let answers_reply = is_automatic && reply.is_some();
            if is_bounce {
                let reply = match (reply, received) {
                    (Some((_, reply)), _) => Some(reply),
                    (None, Some((_, number))) => self.last_reply_after(id, number).await?,
                    (None, None) => None,
                };
                self.record_bounce(id, reply, message);
            }
            if has_room && (is_own || answers_reply) {
                return Ok(Some(id));
            }
        }
        Ok(None)
    }

    /// Returns the reply that has this `Message-ID`, which a mail server may have replaced, with its
    /// conversation.
    async fn referenced_reply(
        &mut self,
        reference: &str,
    ) -> Result<Option<(u64, ConversationMessage)>, Error> {
        let own = ReplyId::parse(reference);
        let replaced = self.fingerprints.get(&self.server_id_fingerprint(reference)).copied();
        let Some((id, number)) = own.map(|it| (it.conversation, it.number)).or(replaced) else {
            return Ok(None);
        };
        let reply = self.stored_message(id, number).await?;
        Ok(reply.filter(|it| own.is_none_or(|own| own.names(it))).map(|reply| (id, reply)))
    }

    /// Returns the reply that a bounce is about, if it names only the e-mail that the reply answered.
    async fn last_reply_after(
        &mut self,
        id: u64,
        number: u32,
    ) -> Result<Option<ConversationMessage>, Error> {
        let params = range_params(self.tenant, id, number + 1, u32::MAX);
        let later: Vec<MessageRow> = self.tx.fetch_all(MESSAGE_RANGE, &params).await?;
        let mut later = later.into_iter().map(public_message);
        Ok(later.rfind(|message| message.delivery() == MessageDeliveryState::Sent))
    }

    fn record_bounce(
        &mut self,
        conversation: u64,
        reply: Option<ConversationMessage>,
        bounce: &ConversationMessage,
    ) {
        let state = MessageDeliveryState::Failed;
        let Some(reply) = reply.filter(|reply| may_follow(reply.delivery(), state)) else { return };
        self.entry.deliveries.push(DeliveryChange {
            conversation,
            number: reply.number,
            state: state.into(),
            error: bounce.delivery_error.clone(),
            ..DeliveryChange::default()
        });
    }
}

fn has_ended(conversation: &PlannedConversation) -> bool {
    matches!(conversation.header.state(), ConversationState::WrapUp | ConversationState::Closed)
}

/// Returns true if a message of this kind must look for another conversation.
fn is_full(conversation: &PlannedConversation, kind: Kind) -> bool {
    let can_start = matches!(kind, Kind::Customer | Kind::Automatic);
    let limit = if can_start { CONVERSATION_MESSAGES_MAX } else { ALL_MESSAGES_MAX };
    conversation.header.last_message >= limit
}
