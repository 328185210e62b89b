//! Numbers and deduplicates a batch of messages. It only reads the database, and its result is a
//! journal entry.

use std::collections::{BTreeSet, HashMap, hash_map::Entry};

use api_types::message_limits::ACKNOWLEDGEMENT_ID;
use api_types::{
    TenantName,
    message_limits::{CONVERSATION_ATTACHMENT_BYTES_MAX, CONVERSATION_MESSAGES_MAX},
    v1::{
        AttachmentObject, Conversation, ConversationMessage, ConversationMessageKind as Kind,
        ConversationNoteEvent, ConversationState, InboxType, JournalConversation, JournalMessage,
        MessageDeliveryState, MessageFingerprint, MessageJournalEntry, NewMessage, StoredMessage,
    },
};
use ring::hmac;

use super::{Upload, refused, targets::Target};
use crate::{
    Error, Transaction, Value,
    columns::{call_id, stored_name},
    conversations::{
        blocked_senders::blocked_among,
        email_threads::ReplyId,
        journal::JournalTransaction,
        rows::{ROUTED_CONVERSATIONS, RoutedConversation},
        validation::{is_inbound, is_outbound, merge_customer},
    },
    sms,
    statement::key_equals,
    value::{DAY_MS, random_id, to_hex},
};

const FINGERPRINT_BYTES: usize = 16;
/// How many other recipients of an e-mail can join its thread.
const PARTICIPANTS_MAX: usize = 20;
/// The most by which two workers' times are taken to differ.
const CLOCK_SKEW_MS_MAX: u64 = 60_000;

/// The most messages of a conversation. Agents can still answer one that the customer has filled.
pub(super) const ALL_MESSAGES_MAX: u32 = 2 * CONVERSATION_MESSAGES_MAX;
/// Limits the acknowledgements that forged senders can cause.
const ACKNOWLEDGEMENTS_PER_HOUR_MAX: u64 = 1_000;
const HOUR_MS: u64 = 3_600_000;
const BLOCKED_RECIPIENT: &str =
    "that address is blocked in this inbox, so its answer would reach nobody; unblock it first";
const BLOCKED: &str = "The sender is blocked, so this message was not routed.";

sql_row! {
    struct FingerprintRow {
        hash: Vec<u8> as Hex = "fingerprint",
        conversation: u64 as Hex = "conversation_id",
        number: u32,
    }

    struct LatestRow { id: u64 as Hex = "conversation_id", inbox: String, address: String }
}

/// A conversation as the batch's earlier messages have left it.
pub(super) struct PlannedConversation {
    pub(super) header: Conversation,
    /// The other values. Its `conversation` is unset until the entry is built.
    pub(super) values: JournalConversation,
    /// When the shard last changed its state.
    pub(super) changed_ms: u64,
}

/// An inbox and a customer's address in it.
pub(super) type Sender = (String, String);

/// Builds one journal entry.
pub(super) struct Planner<'a> {
    pub(super) tx: &'a mut Transaction,
    pub(super) tenant: TenantName<&'a str>,
    pub(super) now_ms: u64,
    key: hmac::Key,
    /// The conversation and the number of each known message ID.
    pub(super) fingerprints: HashMap<Vec<u8>, (u64, u32)>,
    pub(super) conversations: HashMap<u64, PlannedConversation>,
    /// The latest conversation, or 0, of each sender who has been looked up.
    pub(super) latest: HashMap<Sender, u64>,
    /// The blocked ones among the senders.
    blocked: BTreeSet<Sender>,
    /// The acknowledgements of the last hour, for each inbox that has been looked up.
    acknowledgements: HashMap<String, u64>,
    pub(super) entry: MessageJournalEntry,
}

impl<'a> Planner<'a> {
    pub(super) fn new(journal: &'a mut JournalTransaction<'_>) -> Self {
        Self {
            key: hmac::Key::new(hmac::HMAC_SHA256, &journal.fingerprint_key),
            tenant: journal.tenant,
            now_ms: journal.now_ms,
            tx: &mut journal.tx,
            fingerprints: HashMap::new(),
            conversations: HashMap::new(),
            latest: HashMap::new(),
            blocked: BTreeSet::new(),
            acknowledgements: HashMap::new(),
            entry: MessageJournalEntry::default(),
        }
    }

    /// Reads what the messages need, with at most four statements.
    pub(super) async fn preload(&mut self, uploads: &[&Upload]) -> Result<(), Error> {
        let (mut hashes, mut ids, mut senders) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for Upload { new, .. } in uploads {
            hashes.push(vec![Value::from(to_hex(&self.id_fingerprint(new)))]);
            for reference in references(new) {
                hashes.push(vec![to_hex(&self.email_fingerprint(new, reference)).into()]);
                hashes.push(vec![to_hex(&self.server_id_fingerprint(reference)).into()]);
                ids.extend(ReplyId::parse(reference).map(|reply| reply.conversation));
            }
            if new.conversation != 0 {
                ids.insert(new.conversation);
            } else if new.inbox_type() != InboxType::Email {
                senders.insert(sender(new));
            }
        }

        let sql = "SELECT @columns FROM message_fingerprints WHERE fingerprint = $1";
        for row in self.tx.fetch_each::<FingerprintRow>(sql, hashes).await? {
            ids.insert(row.conversation);
            self.fingerprints.insert(row.hash, (row.conversation, row.number));
        }

        let is_customers = |new: &&NewMessage| {
            new.message
                .as_ref()
                .is_some_and(|it| it.kind() == Kind::Customer || is_first_reply(new, it))
        };
        let customers =
            uploads.iter().map(|upload| &upload.new).filter(is_customers).map(sender).collect();
        self.blocked.extend(blocked_among(self.tx, self.tenant, customers).await?);

        self.load(ids, senders).await
    }

    /// Reads these conversations and the latest one of each sender, unless they are known.
    pub(super) async fn load(
        &mut self,
        mut ids: BTreeSet<u64>,
        senders: BTreeSet<Sender>,
    ) -> Result<(), Error> {
        let (tenant, mut keys) = (self.tenant, Vec::new());
        for sender in senders {
            if let Entry::Vacant(unknown) = self.latest.entry(sender) {
                let (inbox, address) = unknown.key();
                keys.push(vec![tenant.into(), inbox.as_str().into(), address.as_str().into()]);
                unknown.insert(0);
            }
        }
        // A join with the states here would let PostgreSQL scan them while it lacks statistics.
        let sql = format!(
            "SELECT @columns FROM stored_conversations WHERE tenant || '' = $1 AND inbox || '' = $2
                AND {} ORDER BY address DESC, started_at DESC LIMIT 1",
            key_equals(self.tx.dialect(), "address", "$3")
        );
        for LatestRow { id, inbox, address } in self.tx.fetch_each::<LatestRow>(&sql, keys).await? {
            self.latest.insert((inbox, address), id);
            ids.insert(id);
        }

        ids.retain(|id| !self.conversations.contains_key(id));
        let sql = format!(
            "SELECT c.@columns FROM {ROUTED_CONVERSATIONS}
            WHERE c.conversation_id = $2 AND c.tenant || '' = $1"
        );
        let keys = ids.into_iter().map(|id| vec![tenant.into(), call_id(id).into()]).collect();
        for row in self.tx.fetch_each::<RoutedConversation>(&sql, keys).await? {
            let changed_ms = row.changed_ms;
            let mut values = JournalConversation::from(row);
            let header = values.conversation.take().unwrap_or_default();
            self.conversations
                .insert(header.id, PlannedConversation { header, values, changed_ms });
        }
        Ok(())
    }

    /// Adds a message to the entry, unless it is a duplicate or is refused.
    pub(super) async fn add(&mut self, upload: &Upload) -> Result<StoredMessage, Error> {
        let new = &upload.new;
        let mut message = new.message.clone().unwrap_or_default();
        let hash = self.id_fingerprint(new);
        if let Some(&(conversation, number)) = self.fingerprints.get(&hash) {
            return Ok(duplicate(conversation, number));
        }
        if needs_turns(new, &message) && !self.tx.has_conversation_turns() {
            return Ok(refused("the history database is still being upgraded; try again later"));
        }
        let (inbox, address) = sender(new);
        let is_blocked = self.blocked.contains(&sender(new));
        if is_blocked && is_first_reply(new, &message) {
            return Ok(refused(BLOCKED_RECIPIENT));
        }
        if is_blocked && message.kind() == Kind::Customer {
            message.set_kind(Kind::Automatic);
            message.notices.push(BLOCKED.to_owned());
        }
        let kind = message.kind();

        let (id, is_new) = match self.find_target(new, &message).await? {
            Target::Existing(id) => (id, false),
            Target::New if !new.new_conversation_refusal.is_empty() => {
                return Ok(refused(&new.new_conversation_refusal));
            }
            Target::New => (self.start_conversation(new, &message)?, true),
            Target::Discarded => return Ok(duplicate(0, 0)),
            Target::Refused(reason) => return Ok(refused(reason)),
        };
        if let Some(outcome) = self.check(id, &message).await? {
            if is_new {
                self.latest.remove(&sender(new));
            }
            return Ok(outcome);
        }
        if let Some(reason) = Box::pin(self.plan_event(id, new, &message)).await? {
            return Ok(refused(reason));
        }
        let is_acknowledgement = kind == Kind::AutoReply && message.id == ACKNOWLEDGEMENT_ID;
        if is_acknowledgement && !self.claim_acknowledgement(id, new).await? {
            return Ok(refused("the address or the inbox has had its share of acknowledgements"));
        }

        // The other recipients of a customer's e-mail can answer it too.
        let mut hashes = vec![hash];
        if let Some(email) = message.email.as_ref().filter(|it| !it.message_id.is_empty()) {
            let others = email.to.iter().chain(&email.cc).filter(|_| kind == Kind::Customer);
            for address in [&address].into_iter().chain(others.take(PARTICIPANTS_MAX)) {
                hashes.push(self.fingerprint(["email", &inbox, address, &email.message_id]));
            }
        }
        message.id = stored_name(&message.id);
        let number = self.push(id, new, message, upload.objects.clone());
        let is_permanent = is_inbound(kind) && new.inbox_type() == InboxType::Email;
        for hash in hashes {
            self.fingerprints.entry(hash.clone()).or_insert((id, number));
            let fingerprint = MessageFingerprint { hash, conversation: id, number, is_permanent };
            self.entry.fingerprints.push(fingerprint);
        }

        if let Some(template) =
            new.acknowledgement.as_ref().filter(|_| is_new && kind == Kind::Customer)
            && self.claim_acknowledgement(id, new).await?
        {
            let acknowledgement = ConversationMessage {
                id: ACKNOWLEDGEMENT_ID.to_owned(),
                kind: Kind::AutoReply.into(),
                text: template.text.clone(),
                email: template.email.clone(),
                ..ConversationMessage::default()
            };
            self.push(id, new, acknowledgement, Vec::new());
        }
        Ok(StoredMessage { conversation: id, number, ..StoredMessage::default() })
    }

    pub(super) fn into_entry(mut self) -> MessageJournalEntry {
        let changed: BTreeSet<u64> = self.entry.messages.iter().map(|it| it.conversation).collect();
        for id in changed {
            if let Some(PlannedConversation { header, values, .. }) = self.conversations.remove(&id)
            {
                let stored = JournalConversation { conversation: Some(header), ..values };
                self.entry.conversations.push(stored);
            }
        }
        self.entry
    }

    /// Returns the fingerprint of a `Message-ID`. It includes the sender, so that an ID which a
    /// stranger quotes finds nothing.
    pub(super) fn email_fingerprint(&self, new: &NewMessage, message_id: &str) -> Vec<u8> {
        let (inbox, address) = sender(new);
        self.fingerprint(["email", &inbox, &address, message_id])
    }

    /// Returns the fingerprint of the ID that a mail server gave to a reply, or of a `Message-ID` that
    /// it made from that.
    pub(super) fn server_id_fingerprint(&self, id: &str) -> Vec<u8> {
        self.fingerprint(["server", "", "", id.split('@').next().unwrap_or_default()])
    }

    fn id_fingerprint(&self, new: &NewMessage) -> Vec<u8> {
        let (inbox, address) = sender(new);
        let Some(message) = &new.message else { return Vec::new() };
        if is_inbound(message.kind()) && !address.is_empty() {
            return self.fingerprint(["sender", &inbox, &address, &message.id]);
        }
        // A client may give the first messages to different customers the same ID.
        if is_first_reply(new, message) {
            let recipient = format!("{inbox} {address}");
            return self.fingerprint(["first", &recipient, &message.author, &message.id]);
        }
        self.fingerprint(["author", &call_id(new.conversation), &message.author, &message.id])
    }

    fn fingerprint(&self, parts: [&str; 4]) -> Vec<u8> {
        let mut context = hmac::Context::with_key(&self.key);
        for part in parts {
            context.update(&(part.len() as u64).to_be_bytes());
            context.update(part.as_bytes());
        }
        context.sign().as_ref()[..FINGERPRINT_BYTES].to_vec()
    }

    fn start_conversation(
        &mut self,
        new: &NewMessage,
        first: &ConversationMessage,
    ) -> Result<u64, Error> {
        // A sender's conversations have different starts, by which the latest one is found.
        let previous = self.latest.get(&sender(new)).and_then(|id| self.conversations.get(id));
        let started_ms =
            previous.map_or(0, |it| it.header.started_ms + 1).max(arrival_ms(new, self.now_ms));
        let state = match first.kind() {
            Kind::Customer => ConversationState::Queued,
            Kind::Reply => ConversationState::Active,
            _ => ConversationState::Closed,
        };

        let id = random_id()?;
        let header = Conversation {
            id,
            inbox: new.inbox.clone(),
            channel: new.channel,
            state: state.into(),
            queue: new.queue.clone(),
            customer: new.customer.clone(),
            subject: first.email.as_ref().map(|email| email.subject.clone()).unwrap_or_default(),
            started_ms,
            updated_ms: started_ms,
            ..Conversation::default()
        };
        let values = JournalConversation { inbox_type: new.inbox_type, ..Default::default() };
        self.conversations.insert(id, PlannedConversation { header, values, changed_ms: 0 });
        self.latest.insert(sender(new), id);
        Ok(id)
    }

    /// Returns the outcome of a message that its conversation does not take.
    async fn check(
        &mut self,
        id: u64,
        message: &ConversationMessage,
    ) -> Result<Option<StoredMessage>, Error> {
        let Some(found) = self.conversations.get(&id) else { return Ok(None) };
        if message.kind() == Kind::Rating && found.values.is_rated {
            return Ok(Some(duplicate(id, found.header.last_message)));
        }
        if found.header.last_message >= ALL_MESSAGES_MAX {
            let reason = format!("the conversation has {ALL_MESSAGES_MAX} messages; close it");
            return Ok(Some(refused(&reason)));
        }
        if !found.has_room_for_attachments(message) {
            let mib = CONVERSATION_ATTACHMENT_BYTES_MAX >> 20;
            let reason = format!("the conversation has {mib} MiB of attachments; send only text");
            return Ok(Some(refused(&reason)));
        }
        if !is_outbound(message.kind()) {
            return Ok(None);
        }

        if found.values.inbox_type() == InboxType::Voicemail {
            return Ok(Some(refused(
                "a voicemail cannot be answered in writing; call the customer, and add a note",
            )));
        }

        let (_, address) = found.sender();
        let has_recipient = message.email.as_ref().is_some_and(|email| !email.to.is_empty());
        if found.values.inbox_type() == InboxType::Email && !address.contains('@') && !has_recipient
        {
            let reason = "the e-mail has no valid sender, so it cannot be answered; change its \
                customer, or close it";
            return Ok(Some(refused(reason)));
        }
        if found.values.inbox_type() != InboxType::Sms {
            return Ok(None);
        }
        if !message.attachments.is_empty() {
            return Ok(Some(refused("an SMS cannot have attachments; send a link instead")));
        }
        let checking =
            sms::conversations::check_reply(self.tx, self.tenant, &address, &message.text);
        Ok(Box::pin(checking).await?.map(|reason| refused(&reason)))
    }

    /// Appends a message to a known conversation, and returns its number.
    fn push(
        &mut self,
        id: u64,
        new: &NewMessage,
        mut message: ConversationMessage,
        objects: Vec<AttachmentObject>,
    ) -> u32 {
        let Some(planned) = self.conversations.get_mut(&id) else { return 0 };
        if self.tx.has_conversation_turns() {
            planned.address_email(&mut message);
        }

        let PlannedConversation { header, values, .. } = planned;
        header.last_message += 1;
        // The times of messages keep their order despite clock skew, but not after a repair of the time.
        if !(self.now_ms..self.now_ms + CLOCK_SKEW_MS_MAX).contains(&header.updated_ms) {
            header.updated_ms = self.now_ms;
        }
        values.attachment_bytes += attachment_bytes(&message);

        let kind = message.kind();
        let mut stored = JournalMessage { conversation: id, objects, ..Default::default() };
        match kind {
            Kind::Customer => {
                values.is_rated = false;
                stored.last_replier.clone_from(&values.last_replier);
                if let (Some(known), Some(customer)) = (&mut header.customer, &new.customer) {
                    merge_customer(known, customer);
                }
            }
            Kind::Reply => values.last_replier.clone_from(&message.author),
            Kind::Rating => values.is_rated = true,
            Kind::Note if message.event() == ConversationNoteEvent::ReplyFailed => {
                stored.last_replier.clone_from(&values.last_replier);
            }
            Kind::Note
            | Kind::Forward
            | Kind::AutoReply
            | Kind::Automatic
            | Kind::CustomerLeft
            | Kind::Unspecified => {}
        }

        let has_outbox = matches!(values.inbox_type(), InboxType::Email | InboxType::Sms);
        message.set_delivery(MessageDeliveryState::Unspecified);
        if has_outbox && is_outbound(kind) {
            message.set_delivery(MessageDeliveryState::Queued);
            stored.sms_provider.clone_from(&new.sms_provider);
        }
        message.delivery_error.clear();
        message.number = header.last_message;
        let arrival_ms = arrival_ms(new, header.updated_ms);
        message.sent_ms = if is_inbound(kind) { arrival_ms } else { header.updated_ms };
        self.entry.messages.push(JournalMessage { message: Some(message), ..stored });
        header.last_message
    }

    /// Marks a conversation as acknowledged, unless a limit forbids that. An autoresponder that answers the
    /// acknowledgement therefore gets no other.
    async fn claim_acknowledgement(&mut self, id: u64, new: &NewMessage) -> Result<bool, Error> {
        let (inbox, address) = sender(new);
        let since_ms = self.now_ms.saturating_sub(DAY_MS);

        let is_in_batch = self.conversations.values().any(|it| {
            it.values.is_acknowledged && it.header.started_ms > since_ms && it.is_from(new)
        });
        let sql = "SELECT 1 FROM stored_conversations WHERE tenant || '' = $1 AND inbox || '' = $2
            AND address = $3 AND started_at > $4 AND acknowledged LIMIT 1";
        let (tenant, inbox_name) = (Value::from(self.tenant), Value::from(inbox.as_str()));
        let params = [tenant.clone(), inbox_name.clone(), address.into(), Value::Time(since_ms)];
        if is_in_batch || !self.tx.query(sql, &params).await?.is_empty() {
            return Ok(false);
        }

        let count: u64 = match self.acknowledgements.get(&inbox) {
            Some(count) => *count,
            None => {
                let sql = "SELECT COUNT(*) FROM stored_conversations
                    WHERE tenant = $1 AND inbox = $2 AND started_at > $3 AND acknowledged";
                let since = Value::Time(self.now_ms.saturating_sub(HOUR_MS));
                self.tx.fetch_one(sql, &[tenant, inbox_name, since]).await?
            }
        };
        self.acknowledgements.insert(inbox, count + 1);
        if count >= ACKNOWLEDGEMENTS_PER_HOUR_MAX {
            return Ok(false);
        }

        if let Some(conversation) = self.conversations.get_mut(&id) {
            conversation.values.is_acknowledged = true;
        }
        Ok(true)
    }
}

impl PlannedConversation {
    fn sender(&self) -> Sender {
        let address = self.header.customer.as_ref().map(|customer| customer.address.clone());
        (self.header.inbox.clone(), address.unwrap_or_default())
    }

    /// Fixes the recipient of an outbound e-mail, because the customer can change before it is sent. One
    /// that only third parties get is a forward, which does not answer the customer.
    fn address_email(&self, message: &mut ConversationMessage) {
        if self.values.inbox_type() != InboxType::Email || !is_outbound(message.kind()) {
            return;
        }
        let (_, customer) = self.sender();
        let email = message.email.get_or_insert_default();
        if email.to.is_empty() {
            email.to.push(customer);
        } else if !email.to.contains(&customer) && !email.cc.contains(&customer) {
            message.set_kind(Kind::Forward);
        }
    }

    /// Returns true if the message comes from this conversation's customer, in the same inbox.
    pub(super) fn is_from(&self, new: &NewMessage) -> bool {
        self.sender() == sender(new)
    }

    pub(super) fn has_room_for_attachments(&self, message: &ConversationMessage) -> bool {
        self.values.attachment_bytes + attachment_bytes(message)
            <= CONVERSATION_ATTACHMENT_BYTES_MAX
    }
}

pub(super) fn sender(new: &NewMessage) -> Sender {
    let address = new.customer.as_ref().map(|customer| customer.address.clone());
    (new.inbox.clone(), address.unwrap_or_default())
}

/// Returns the IDs that an inbound e-mail refers to, oldest first.
pub(super) fn references(new: &NewMessage) -> &[String] {
    let email = new.message.as_ref().and_then(|message| message.email.as_ref());
    let email = email.filter(|_| new.inbox_type() == InboxType::Email && new.conversation == 0);
    email.map(|email| email.references.as_slice()).unwrap_or_default()
}

/// Returns true for a message that a worker of cluster version 15 would misread.
fn needs_turns(new: &NewMessage, message: &ConversationMessage) -> bool {
    message.event() != ConversationNoteEvent::Unspecified
        || message.kind() == Kind::Forward
        || is_first_reply(new, message)
}

/// Returns true for a message with which the centre starts a conversation.
fn is_first_reply(new: &NewMessage, message: &ConversationMessage) -> bool {
    message.kind() == Kind::Reply && new.conversation == 0
}

/// Returns when a message arrived, which is before `now_ms` if it has waited for the database.
fn arrival_ms(new: &NewMessage, now_ms: u64) -> u64 {
    if new.received_ms == 0 { now_ms } else { new.received_ms.min(now_ms) }
}

fn attachment_bytes(message: &ConversationMessage) -> u64 {
    message.attachments.iter().map(|file| file.size).sum()
}

fn duplicate(conversation: u64, number: u32) -> StoredMessage {
    StoredMessage { conversation, number, is_duplicate: true, refusal: String::new() }
}
