//! Stores what a provider delivers, and passes customers' messages on to the provider's inbox.
//!
//! Opt-outs are stored first, and need only the database. Any other message for an inbox is
//! acknowledged only when the message journal has it, because no provider sends it again.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use api_types::{
    card_data,
    sms::{classify, is_keyword},
};
use history_db::{
    Database,
    conversations::MessageStore,
    sms::{Delivery, SmsScope},
};
use proto::v1::{
    Channel, ConversationMessage, ConversationMessageKind, Customer, Inbox, InboxType, NewMessage,
    SmsInbound, SmsIntent, SmsProvider, TaskFailure, task_failure::Reason,
};
use ring::rand::{SystemRandom, generate};
use sha2::{Digest as _, Sha256};
use tokio::time::{sleep, timeout};

use super::{
    long_messages,
    media::{self, MediaFetcher},
};
use crate::history_tasks::{database_failure, now_ms};

/// How long a recording store that hangs can hold up a delivery, which may be an opt-out.
const STORE_TIMEOUT: Duration = Duration::from_secs(2);
/// How often the store is probed while deliveries wait for their inbox.
const PROBE_INTERVAL: Duration = Duration::from_millis(500);
/// How long deliveries wait for a busy database. An SMSC that gets no response at all repeats them.
const INBOX_TIMEOUT: Duration = Duration::from_secs(20);
/// The number of refused deliveries whose IDs are remembered.
const REFUSED_MAX: usize = 1_000;

/// Receives the deliveries of one tenant's providers.
#[derive(Clone)]
pub(super) struct Receiver {
    pub(super) database: Database,
    pub(super) scope: SmsScope,
    /// The tenant's inboxes by provider.
    pub(super) inboxes: BTreeMap<String, Inbox>,
    /// The store of the inboxes, or why they take no message.
    pub(super) store: Result<MessageStore, TaskFailure>,
    pub(super) refused: RefusedDeliveries,
    /// It is `None` in a task without the tenant's egress rules.
    pub(super) media: Option<MediaFetcher>,
}

/// Why a delivery must not be acknowledged.
#[derive(Clone)]
pub(super) struct Unstored {
    pub(super) failure: TaskFailure,
    /// True if only the inbox lacks it, so that an opt-out has had its effect.
    pub(super) lacks_only_inbox: bool,
}

/// The IDs of recently refused deliveries, by content. SMPP has no ID for an inbound message, and a
/// refused one may have been stored in part, so its repetition must get the same ID.
#[derive(Clone, Default)]
pub(super) struct RefusedDeliveries(Arc<Mutex<VecDeque<(ContentHash, u64)>>>);

type ContentHash = [u8; 32];

impl RefusedDeliveries {
    fn take(&self, hash: &ContentHash) -> Option<u64> {
        let mut refused = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let index = refused.iter().position(|(other, _)| other == hash)?;
        refused.remove(index).map(|(_, id)| id)
    }

    fn remember(&self, hash: ContentHash, id: u64) {
        let mut refused = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if refused.len() >= REFUSED_MAX {
            refused.pop_front();
        }
        refused.push_back((hash, id));
    }
}

impl Receiver {
    /// Stores deliveries, and says for each whether it may be acknowledged.
    pub(super) async fn receive(&self, mut deliveries: Vec<Delivery>) -> Vec<Result<(), Unstored>> {
        let ids: Vec<_> = deliveries.iter_mut().map(|it| self.identify(it)).collect();
        let for_inbox: Vec<Delivery> =
            deliveries.iter().filter(|it| self.has_inbox(it)).cloned().collect();
        let needs_inbox: Vec<bool> = deliveries.iter().map(|it| self.needs_inbox(it)).collect();
        deliveries.retain(|it| !self.needs_inbox(it) || intent_of(it) != SmsIntent::Unspecified);

        let stored = self.store_in_database(&deliveries).await;
        let passed_on = match &stored {
            Ok(()) if for_inbox.is_empty() => Ok(()),
            // A short deadline would discard the work of a busy database, and each repetition would
            // start again. So only a store that does not answer ends the wait early.
            Ok(()) => tokio::select! {
                biased;
                result = Box::pin(self.pass_on(for_inbox)) => result,
                failure = self.store_failure() => Err(failure),
                () = sleep(INBOX_TIMEOUT) => Err(temporary("the history database is too slow")),
            },
            Err(failure) => Err(failure.clone()),
        };
        if let (Ok(()), Err(failure)) = (&stored, &passed_on) {
            let tenant = self.scope.tenant.display_name();
            tracing::warn!(tenant, ?failure, "cannot store SMS in their inbox; refusing them");
        }

        let outcome = |(needs_inbox, id): (bool, Option<(ContentHash, u64)>)| {
            let result = if needs_inbox { &passed_on } else { &stored };
            if let (Err(_), Some((hash, id))) = (result, id) {
                self.refused.remember(hash, id);
            }
            result.clone().map_err(|failure| Unstored { failure, lacks_only_inbox: stored.is_ok() })
        };
        needs_inbox.into_iter().zip(ids).map(outcome).collect()
    }

    /// Stores a provider's long messages whose missing parts are overdue.
    pub(super) async fn flush_long_messages(
        &self,
        provider: &SmsProvider,
    ) -> Result<(), TaskFailure> {
        let Ok(store) = &self.store else { return Ok(()) };
        // Without its inbox, a message gets its remaining parts elsewhere.
        let is_all = !self.inboxes.contains_key(&provider.name);
        let tenant = self.scope.tenant.as_ref();
        let overdue = long_messages::overdue(store, tenant, provider, is_all, now_ms()).await;
        for long in overdue.map_err(database_failure)? {
            self.store_whole_messages(store, vec![long.message.clone()]).await?;
            drop(long.delete(store, tenant).await);
        }
        Ok(())
    }

    pub(super) fn store(&self) -> Result<&MessageStore, TaskFailure> {
        self.store.as_ref().map_err(Clone::clone)
    }

    /// Returns whether anything waits in the spool. It fails soon if the store hangs.
    pub(super) async fn probe_spool(&self) -> Result<bool, TaskFailure> {
        let probe = self.store()?.has_spooled_sms(self.scope.tenant.as_ref());
        match timeout(STORE_TIMEOUT, probe).await {
            Ok(result) => result.map_err(database_failure),
            Err(_) => Err(temporary("the recording store did not respond in time")),
        }
    }

    /// Completes when the recording store fails a probe.
    async fn store_failure(&self) -> TaskFailure {
        loop {
            sleep(PROBE_INTERVAL).await;
            if let Err(failure) = self.probe_spool().await {
                return failure;
            }
        }
    }

    fn has_inbox(&self, delivery: &Delivery) -> bool {
        match delivery {
            Delivery::Message(message) | Delivery::Part(message, _) => {
                self.inbox_of(message).is_some()
            }
            Delivery::Receipt(_) => false,
        }
    }

    /// Returns true if a delivery must not be acknowledged before its inbox has it.
    fn needs_inbox(&self, delivery: &Delivery) -> bool {
        self.has_inbox(delivery)
            && !matches!(delivery, Delivery::Message(it) if is_bare_request(it))
    }

    fn inbox_of(&self, message: &SmsInbound) -> Option<&Inbox> {
        self.inboxes.get(&message.provider.as_ref()?.name)
    }

    /// Gives a delivery for an inbox its ID, and returns that with the hash of its content.
    fn identify(&self, delivery: &mut Delivery) -> Option<(ContentHash, u64)> {
        let (message, part) = match delivery {
            Delivery::Message(message) => (message, None),
            Delivery::Part(message, part) => (message, Some(&*part)),
            Delivery::Receipt(_) => return None,
        };
        let inbox = self.inbox_of(message)?;
        let SmsInbound { from, text, .. } = &*message;
        let content =
            format!("{:?}", (self.scope.tenant.display_name(), &inbox.name, from, text, part));
        let hash: ContentHash = Sha256::digest(content).into();

        let random = || generate(&SystemRandom::new()).map(|it| u64::from_be_bytes(it.expose()));
        if let Some(id) = self.refused.take(&hash).filter(|_| message.received_at_ms == 0) {
            message.id = id;
        } else if message.id == 0 {
            message.id = random().unwrap_or_else(|_| now_ms()) >> 1 | 1;
        }
        Some((hash, message.id))
    }

    pub(super) async fn store_in_database(
        &self,
        deliveries: &[Delivery],
    ) -> Result<(), TaskFailure> {
        if deliveries.is_empty() {
            return Ok(());
        }
        let mut deliveries = deliveries.to_vec();
        for delivery in &mut deliveries {
            if let Delivery::Message(message) = delivery
                && let Some(inbox) = self.inbox_of(message)
            {
                message.is_in_conversation = true;
                if inbox.mask_card_data {
                    card_data::mask_text(&mut message.text);
                }
            }
        }
        let stored = self.database.receive_sms(&self.scope, &deliveries, now_ms());
        Box::pin(stored).await.map_err(database_failure)
    }

    /// Stores the parts of long messages, and the messages that are complete.
    async fn pass_on(&self, deliveries: Vec<Delivery>) -> Result<(), TaskFailure> {
        let store = self.store()?;
        let tenant = self.scope.tenant.as_ref();
        let (mut messages, mut completed) = (Vec::new(), Vec::new());
        for delivery in deliveries {
            match delivery {
                Delivery::Message(message) => messages.push(message),
                Delivery::Part(message, part) => {
                    let displaced = long_messages::displaced_by(store, tenant, &message, &part);
                    if let Some(earlier) = displaced.await.map_err(database_failure)? {
                        // If this batch has completed it, its ID shows the repetition.
                        messages.push(earlier.message.clone());
                        completed.push(earlier);
                        self.store_whole_messages(store, std::mem::take(&mut messages)).await?;
                        for long in std::mem::take(&mut completed) {
                            long.delete(store, tenant).await.map_err(database_failure)?;
                        }
                    }

                    let added = long_messages::add(store, tenant, &message, &part, now_ms());
                    if let Some(long) = added.await.map_err(database_failure)? {
                        messages.push(long.message.clone());
                        completed.push(long);
                    }
                }
                Delivery::Receipt(_) => {}
            }
        }

        self.store_whole_messages(store, messages).await?;
        for long in completed {
            drop(long.delete(store, tenant).await);
        }
        Ok(())
    }

    /// Adds messages to the SMS log, which ignores those that it has, and to their conversations.
    pub(super) async fn store_whole_messages(
        &self,
        store: &MessageStore,
        messages: Vec<SmsInbound>,
    ) -> Result<(), TaskFailure> {
        // Only a message that a node has received can have waited where an erasure finds it.
        let ids: Vec<u64> =
            messages.iter().filter(|it| it.received_at_ms != 0).map(|it| it.id).collect();
        let erased = self.database.erased_sms(&self.scope, &ids).await.map_err(database_failure)?;

        let mut new: Vec<NewMessage> = Vec::new();
        for message in &messages {
            if erased.contains(&message.id) {
                continue;
            }
            let Some(inbox) = self.inbox_of(message) else { continue };
            let is_from_sender = |it: &NewMessage| {
                it.customer.as_ref().is_some_and(|customer| customer.address == message.from)
            };
            let answered = match new.iter().any(is_from_sender) {
                true => Ok(None),
                false => self.database.answered_sms(&self.scope, &message.from, now_ms()).await,
            };
            let mut stored = new_message(inbox, message, answered.map_err(database_failure)?);
            let (files, notices) = Box::pin(media::fetch_all(self.media.as_ref(), message)).await;
            let content = stored.message.get_or_insert_default();
            content.attachments = files;
            content.notices.extend(notices);
            new.push(stored);
        }

        let deliveries: Vec<Delivery> = messages.into_iter().map(Delivery::Message).collect();
        self.store_in_database(&deliveries).await?;
        if new.is_empty() {
            return Ok(());
        }
        let appended = store.append(self.scope.tenant.as_ref(), &self.scope.webhooks, new);
        for stored in Box::pin(appended).await.map_err(database_failure)? {
            // A repetition would be refused too, and the SMS log has the message.
            if !stored.refusal.is_empty() {
                let tenant = self.scope.tenant.display_name();
                let reason = &stored.refusal;
                tracing::warn!(tenant, reason, "an inbox refused an SMS; see `cordctl sms list`");
            }
        }
        Ok(())
    }
}

pub(super) fn temporary(reason: &str) -> TaskFailure {
    Reason::Temporary(reason.to_owned()).into()
}

/// Returns what a delivery asks for. A part of a message asks for nothing.
fn intent_of(delivery: &Delivery) -> SmsIntent {
    match delivery {
        Delivery::Message(message) => intent(message),
        Delivery::Part(..) | Delivery::Receipt(_) => SmsIntent::Unspecified,
    }
}

fn intent(message: &SmsInbound) -> SmsIntent {
    match (message.intent(), &message.provider) {
        (SmsIntent::Unspecified, Some(provider)) => classify(&message.text, provider),
        (intent, _) => intent,
    }
}

/// Returns true for an opt-out or an opt-in that says nothing else, so that it needs no agent.
fn is_bare_request(message: &SmsInbound) -> bool {
    match (intent(message), &message.provider) {
        (SmsIntent::OptOut, Some(provider)) => {
            message.is_answered || is_keyword(&message.text, provider)
        }
        (intent, _) => intent == SmsIntent::OptIn,
    }
}

/// Converts an SMS to a message of a conversation. `answered` is the text that it replies to.
fn new_message(inbox: &Inbox, sms: &SmsInbound, answered: Option<String>) -> NewMessage {
    let has_help_reply = sms.provider.as_ref().is_some_and(|it| !it.help_reply.is_empty());
    let (needs_agent, notice) = match intent(sms) {
        SmsIntent::OptOut => {
            (!is_bare_request(sms), Some("The customer has opted out, so no SMS can be sent."))
        }
        SmsIntent::PossibleOptOut => (true, Some("This may be a request to send no more SMS.")),
        SmsIntent::OptIn => (false, None),
        SmsIntent::Help => (!has_help_reply && !sms.is_answered, None),
        SmsIntent::Unspecified => (true, None),
    };
    let kind = match needs_agent {
        true => ConversationMessageKind::Customer,
        false => ConversationMessageKind::Automatic,
    };
    let answered = answered.map(|text| format!("In reply to: {text}"));

    let message = ConversationMessage {
        id: match sms.provider_message_id.as_str() {
            "" => format!("{:016x}", sms.id),
            id => id.to_owned(),
        },
        kind: kind.into(),
        text: sms.text.clone(),
        notices: answered.into_iter().chain(notice.map(str::to_owned)).collect(),
        ..ConversationMessage::default()
    };
    let customer = Customer {
        address: sms.from.clone(),
        // A sender can also be a name or a short code.
        phone: if sms.from.starts_with('+') { sms.from.clone() } else { String::new() },
        verified: true,
        ..Customer::default()
    };
    NewMessage {
        inbox: inbox.name.clone(),
        queue: inbox.route.as_ref().map(|route| route.queue.clone()).unwrap_or_default(),
        inbox_type: InboxType::Sms.into(),
        channel: Channel::Sms.into(),
        customer: Some(customer),
        message: Some(message),
        received_ms: sms.received_at_ms,
        masks_card_data: inbox.mask_card_data,
        ..NewMessage::default()
    }
}
