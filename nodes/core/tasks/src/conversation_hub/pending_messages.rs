//! The messages that wait for the next batch. Agents, API inboxes and visitors each have a queue of
//! their own and an equal turn in a batch, so a flood from one displaces none of the others.

use std::collections::VecDeque;

use api_types::message_limits::TEXT_BYTES_MAX;
use node::resource_limits::{self, ResourceLimit};
use prost::Message as _;
use proto::v1::{ConversationMessageKind, InboxType, NewMessage, StoredMessage};
use telemetry::Span;
use tokio::sync::{Semaphore, SemaphorePermit, oneshot};
use tonic::Status;

const ID_BYTES_MAX: usize = 200;
/// The longest name or address of a customer, and the longest name or type of a file.
const NAME_BYTES_MAX: usize = 255;
const ATTACHMENTS_MAX: usize = 10;
/// The size of one message's attachments together.
const ATTACHMENT_BYTES_MAX: usize = 10 << 20;

/// The size of each sender's queue.
const QUEUED_MESSAGES_MAX: usize = 1_024;
const QUEUED_BYTES_MAX: usize = 8 << 20;
/// A batch ends when it has reached either size.
const BATCH_MESSAGES_MAX: usize = 256;
const BATCH_BYTES_MAX: usize = 1 << 20;
/// The number of each sender's messages with attachments that wait or are being stored.
const UPLOADS_MAX: usize = 8;

/// Whose limits a message counts towards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sender {
    Agent,
    ApiInbox,
    Visitor,
}

/// A message with the request that waits for its receipt.
pub(super) struct PendingMessage {
    /// `None` if the message is stored already, and only the shard has yet to learn of it.
    pub(super) message: Option<Box<NewMessage>>,
    pub(super) receipt: oneshot::Sender<Result<StoredMessage, Status>>,
    pub(super) span: Span,
}

#[derive(Default)]
pub(super) struct PendingMessages([SenderQueue; 3]);

#[derive(Default)]
struct SenderQueue {
    messages: VecDeque<PendingMessage>,
    bytes: usize,
}

/// Limits the messages with attachments, which are stored outside the batches.
pub(super) struct UploadBudget([Semaphore; 3]);

impl Sender {
    pub(super) fn of(new: &NewMessage) -> Self {
        let kind = new.message.as_ref().map(|message| message.kind());
        match kind {
            Some(
                ConversationMessageKind::Reply
                | ConversationMessageKind::Note
                | ConversationMessageKind::Forward,
            ) => Self::Agent,
            _ if matches!(new.inbox_type(), InboxType::Api | InboxType::Voicemail) => {
                Self::ApiInbox
            }
            _ => Self::Visitor,
        }
    }
}

impl PendingMessage {
    fn bytes(&self) -> usize {
        self.message.as_ref().map_or(0, |message| message.encoded_len())
    }
}

impl PendingMessages {
    pub(super) fn push(&mut self, sender: Sender, pending: PendingMessage) -> Result<(), Status> {
        let (queue, bytes) = (&mut self.0[sender as usize], pending.bytes());
        if queue.messages.len() >= QUEUED_MESSAGES_MAX || queue.bytes + bytes > QUEUED_BYTES_MAX {
            return Err(queue_is_full());
        }
        queue.bytes += bytes;
        queue.messages.push_back(pending);
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.iter().all(|queue| queue.messages.is_empty())
    }

    /// Takes messages from the senders in turn. It drops those whose requests have ended, which
    /// their clients repeat.
    pub(super) fn take_batch(&mut self) -> Vec<PendingMessage> {
        let (mut batch, mut batch_bytes) = (Vec::new(), 0);
        while !self.is_empty() && batch.len() < BATCH_MESSAGES_MAX && batch_bytes < BATCH_BYTES_MAX
        {
            for queue in &mut self.0 {
                let Some(pending) = queue.messages.pop_front() else { continue };
                let bytes = pending.bytes();
                queue.bytes -= bytes;
                if !pending.receipt.is_closed() {
                    batch_bytes += bytes;
                    batch.push(pending);
                }
            }
        }
        batch
    }
}

impl Default for UploadBudget {
    fn default() -> Self {
        Self(std::array::from_fn(|_| Semaphore::new(UPLOADS_MAX)))
    }
}

impl UploadBudget {
    pub(super) fn acquire(&self, sender: Sender) -> Result<SemaphorePermit<'_>, Status> {
        self.0[sender as usize].try_acquire().map_err(|_| queue_is_full())
    }
}

/// Checks a client's message. The error names the field, and quotes nothing of the message.
pub(super) fn check_limits(new: &NewMessage) -> Result<(), String> {
    let message = new.message.as_ref().ok_or("the message is missing")?;
    if message.id.is_empty() {
        return Err("id is empty; give each message a unique ID, such as a UUID".to_owned());
    }
    check_name("id", &message.id, ID_BYTES_MAX)?;
    if message.text.len() > TEXT_BYTES_MAX {
        let kib = TEXT_BYTES_MAX >> 10;
        return Err(format!("text is longer than {kib} KiB; shorten it, or attach it as a file"));
    }

    if let Some(customer) = &new.customer {
        check_name("from", &customer.address, NAME_BYTES_MAX)?;
        check_name("name", &customer.name, NAME_BYTES_MAX)?;
        check_name("email", &customer.email, NAME_BYTES_MAX)?;
        check_name("phone", &customer.phone, NAME_BYTES_MAX)?;
    }
    if let Some(email) = &message.email {
        check_name("subject", &email.subject, 4 * NAME_BYTES_MAX)?;
    }

    let bytes: usize = message.attachments.iter().map(|file| file.data.len()).sum();
    if message.attachments.len() > ATTACHMENTS_MAX || bytes > ATTACHMENT_BYTES_MAX {
        let mib = ATTACHMENT_BYTES_MAX >> 20;
        return Err(format!(
            "attachments: a message can have {ATTACHMENTS_MAX} files of {mib} MiB together; send \
             several messages, or a link"
        ));
    }
    for file in &message.attachments {
        check_name("attachments.name", &file.name, NAME_BYTES_MAX)?;
        check_name("attachments.content_type", &file.content_type, NAME_BYTES_MAX)?;
    }
    Ok(())
}

fn check_name(field: &str, value: &str, bytes_max: usize) -> Result<(), String> {
    if value.len() > bytes_max || value.contains(char::is_control) {
        return Err(format!(
            "{field} must have at most {bytes_max} bytes and no control character"
        ));
    }
    Ok(())
}

fn queue_is_full() -> Status {
    resource_limits::reached(ResourceLimit::PendingMessages);
    Status::resource_exhausted("too many messages are waiting to be stored; send this one again")
}

#[cfg(test)]
mod tests {
    use proto::v1::ConversationMessage;

    use super::*;

    type Receipt = oneshot::Receiver<Result<StoredMessage, Status>>;

    fn push(queue: &mut PendingMessages, sender: Sender, bytes: usize) -> Option<Receipt> {
        let (id, text) = (format!("{sender:?}"), "x".repeat(bytes));
        let message = Some(ConversationMessage { id, text, ..ConversationMessage::default() });
        let message = Some(Box::new(NewMessage { message, ..NewMessage::default() }));
        let (receipt, receiver) = oneshot::channel();
        queue.push(sender, PendingMessage { message, receipt, span: Span::current() }).ok()?;
        Some(receiver)
    }

    fn ids(batch: Vec<PendingMessage>) -> Vec<String> {
        batch.into_iter().filter_map(|pending| Some(pending.message?.message?.id)).collect()
    }

    #[test]
    fn flood_of_visitors_neither_displaces_nor_delays_an_agent() {
        for (bytes, expected) in [(1, QUEUED_MESSAGES_MAX), (TEXT_BYTES_MAX, 127)] {
            let mut queue = PendingMessages::default();
            let flood: Vec<_> =
                std::iter::from_fn(|| push(&mut queue, Sender::Visitor, bytes)).collect();
            assert_eq!(flood.len(), expected);
            let _agent = push(&mut queue, Sender::Agent, bytes).expect("agents have room");
            let _inbox = push(&mut queue, Sender::ApiInbox, bytes).expect("inboxes have room");

            let batch = ids(queue.take_batch());
            assert_eq!(batch[..3], ["Agent", "ApiInbox", "Visitor"]);
            assert!(batch.len() <= BATCH_MESSAGES_MAX && batch.len() * bytes <= BATCH_BYTES_MAX);
            assert!(push(&mut queue, Sender::Visitor, bytes).is_some(), "the batch made room");
        }
    }

    #[test]
    fn message_of_an_ended_request_is_not_stored() {
        let mut queue = PendingMessages::default();
        drop(push(&mut queue, Sender::Visitor, 1));
        let _agent = push(&mut queue, Sender::Agent, 1);
        assert_eq!(ids(queue.take_batch()), ["Agent"]);
        assert!(queue.is_empty());
    }
}
