//! Stores, reads and finds conversations. The submodules test e-mail, erasure, rewinds and plans.

mod deletion;
mod email;
mod events;
mod query_plans;
mod rewinds;
mod search;

use std::sync::Arc;

use api_types::{
    TenantName,
    message_limits::{ATTACHMENT_BYTES_MAX, CONVERSATION_MESSAGES_MAX, TEXT_BYTES_MAX},
    v1::{
        AttachmentAddress, Channel, Conversation, ConversationAttachment, ConversationEventRecord,
        ConversationMessage, ConversationMessageKind as MessageKind, ConversationResult,
        ConversationState, ConversationTask, ConversationUpdateKind, Customer, CustomerAddresses,
        EmailDetails, EraseConversations, ErasedConversations, InboxType, MessageCleanup,
        MessageDeliveryState, MessageRange, NewMessage, ReadConversations, StoredMessage,
        SyncConversations, SyncConversationsResult, WebhookSubscription,
        conversation_task::Operation, record::Kind,
    },
};

use super::{append, record, select};
use crate::{
    Database, Error,
    conversations::MessageStore,
    message_delivery::set_delivery,
    testing::{MemoryObjects, TestDatabase},
    value::system_time_ms,
};

/// One tenant on one worker.
#[derive(Clone)]
struct Worker {
    db: Database,
    objects: MemoryObjects,
    store: MessageStore,
    tenant: String,
}

impl Worker {
    fn new(db: &Database, objects: &MemoryObjects, tenant: &str) -> Self {
        let store = MessageStore::new(db.clone(), Arc::new(objects.clone()));
        Self { db: db.clone(), objects: objects.clone(), store, tenant: tenant.to_owned() }
    }

    /// Returns a worker for a tenant that has no objects yet.
    fn of(db: &Database, tenant: &str) -> Self {
        Self::new(db, &MemoryObjects::default(), tenant)
    }

    fn tenant(&self) -> TenantName<&str> {
        TenantName::new(&self.tenant)
    }

    /// Returns a worker that knows nothing about the journal.
    fn restarted(&self) -> Self {
        Self::new(&self.db, &self.objects, &self.tenant)
    }

    fn task(&self, operation: Operation) -> ConversationTask {
        let webhook = WebhookSubscription {
            tenant: self.tenant.clone(),
            name: "messenger".into(),
            events: vec!["conversation.reply_created".into()],
            ..WebhookSubscription::default()
        };
        ConversationTask {
            tenant: self.tenant.clone(),
            subscriptions: vec![webhook],
            visibility: None,
            operation: Some(operation),
        }
    }

    async fn try_run(&self, operation: Operation) -> Result<ConversationResult, Error> {
        Box::pin(self.store.run(self.task(operation))).await
    }

    async fn run(&self, operation: Operation) -> ConversationResult {
        self.try_run(operation).await.expect("the task succeeds")
    }

    async fn sync(&self, after: u64, messages: Vec<NewMessage>) -> SyncConversationsResult {
        let result = self.run(Operation::Sync(SyncConversations { messages, after })).await;
        result.synced.expect("the task has its result")
    }

    async fn send_all(&self, messages: Vec<NewMessage>) -> Vec<StoredMessage> {
        let append = Operation::Append(api_types::v1::NewMessages { messages });
        self.run(append).await.stored
    }

    async fn send(&self, message: NewMessage) -> StoredMessage {
        self.send_all(vec![message]).await.remove(0)
    }

    async fn read(&self, conversation: u64) -> Option<Conversation> {
        let ranges = vec![MessageRange { conversation, after: 0, limit: u32::MAX }];
        self.run(Operation::Read(ReadConversations { ranges })).await.conversations.pop()
    }

    async fn messages(&self, conversation: u64) -> Vec<ConversationMessage> {
        self.read(conversation).await.unwrap_or_default().messages
    }

    async fn texts(&self, conversation: u64) -> Vec<String> {
        self.messages(conversation).await.into_iter().map(|message| message.text).collect()
    }

    async fn attachment(&self, conversation: u64, number: u32) -> Option<Vec<u8>> {
        let address = AttachmentAddress { conversation, number, index: 0 };
        self.run(Operation::ReadAttachment(address)).await.attachment.map(|file| file.data)
    }

    async fn erase(&self, request: EraseConversations) -> ErasedConversations {
        self.run(Operation::Erase(request)).await.erased.expect("the task has its result")
    }

    async fn clean_up(&self, before_ms: u64) {
        let cleanup =
            MessageCleanup { before_ms_by_tenant: [(self.tenant.clone(), before_ms)].into() };
        while self.run(Operation::CleanUp(cleanup.clone())).await.has_more {}
    }

    /// Stores the record of a state change. A closing covers the conversation's messages so far.
    async fn report(&self, conversation: u64, state: ConversationState, agent: &str, at_ms: u64) {
        let event = ConversationEventRecord {
            conversation,
            contact: conversation ^ 1,
            state: state.into(),
            queue: "support".into(),
            agent: agent.into(),
            team: format!("team-of-{agent}"),
            last_message: self.read(conversation).await.map_or(0, |it| it.last_message),
            ..ConversationEventRecord::default()
        };
        let event = record(&self.tenant, at_ms, Kind::ConversationEvent(Box::new(event)));
        Box::pin(append(&self.db, "cluster", vec![event])).await;
    }

    async fn execute(&self, sql: &str) {
        let mut tx = self.db.begin().await.expect("a transaction starts");
        tx.execute(sql, &[]).await.unwrap_or_else(|error| panic!("{sql}: {error}"));
        tx.commit().await.expect("the transaction commits");
    }

    /// Returns true if any object in the recording store contains the text.
    fn store_has(&self, text: &str) -> bool {
        let state = self.objects.state();
        state.objects.values().any(|data| String::from_utf8_lossy(data).contains(text))
    }
}

fn message(kind: MessageKind, id: &str, text: &str) -> ConversationMessage {
    let (id, text) = (id.to_owned(), text.to_owned());
    ConversationMessage { id, kind: kind.into(), text, ..ConversationMessage::default() }
}

/// Returns a customer's message to the inbox of a type, which has the type's name.
fn inbound(inbox_type: InboxType, address: &str, id: &str, text: &str) -> NewMessage {
    let channel = match inbox_type {
        InboxType::Email => Channel::Email,
        InboxType::Sms => Channel::Sms,
        _ => Channel::Chat,
    };
    let verified = inbox_type != InboxType::Chat;
    NewMessage {
        inbox: inbox_type.word().into(),
        inbox_type: inbox_type.into(),
        channel: channel.into(),
        queue: "support".into(),
        customer: Some(Customer { address: address.into(), verified, ..Customer::default() }),
        message: Some(message(MessageKind::Customer, id, text)),
        ..NewMessage::default()
    }
}

fn api(address: &str, id: &str, text: &str) -> NewMessage {
    inbound(InboxType::Api, address, id, text)
}

/// Returns an e-mail whose ID is also its `Message-ID` and its text.
fn mail(from: &str, id: &str, subject: &str, references: &[&str]) -> NewMessage {
    let email = EmailDetails {
        message_id: id.into(),
        subject: subject.into(),
        references: references.iter().map(|it| (*it).to_owned()).collect(),
        ..EmailDetails::default()
    };
    changed(inbound(InboxType::Email, from, id, id), |it| it.email = Some(email))
}

fn reply(conversation: u64, id: &str, text: &str) -> NewMessage {
    let message =
        ConversationMessage { author: "anna".into(), ..message(MessageKind::Reply, id, text) };
    NewMessage { conversation, message: Some(message), ..NewMessage::default() }
}

fn changed(mut new: NewMessage, change: impl FnOnce(&mut ConversationMessage)) -> NewMessage {
    change(new.message.get_or_insert_default());
    new
}

fn with_file(new: NewMessage, data: &[u8]) -> NewMessage {
    let file = ConversationAttachment {
        name: "scan.pdf".into(),
        data: data.to_vec(),
        ..Default::default()
    };
    changed(new, |message| message.attachments.push(file))
}

fn with_customer(mut new: NewMessage, change: impl FnOnce(&mut Customer)) -> NewMessage {
    change(new.customer.get_or_insert_default());
    new
}

fn by_email(address: &str) -> CustomerAddresses {
    CustomerAddresses { emails: vec![address.into()], ..CustomerAddresses::default() }
}

fn by_id(conversation: u64) -> EraseConversations {
    EraseConversations { conversations: vec![conversation], ..EraseConversations::default() }
}

#[tokio::test]
async fn messages_are_stored_once_and_reach_the_hub_in_order() {
    for test in TestDatabase::both() {
        let db = test.open();
        Box::pin(messages_are_numbered_and_deduplicated(&Worker::of(&db, "a"))).await;
        Box::pin(customer_continues_only_a_recent_conversation(&Worker::of(&db, "b"))).await;
        Box::pin(limits_refuse_or_cut(&Worker::of(&db, "c"))).await;
        Box::pin(full_conversation_continues_and_is_paged(&Worker::of(&db, "d"))).await;
        Box::pin(sms_reply_joins_the_outbox_and_reports_its_state(&Worker::of(&db, "e"))).await;
        Box::pin(email::threads_need_the_sender_and_the_topic(&Worker::of(&db, "f"))).await;
        Box::pin(email::replies_are_claimed_once_and_in_order(&Worker::of(&db, "g"))).await;
        Box::pin(email::autoresponder_gets_one_acknowledgement(&Worker::of(&db, "h"))).await;
        Box::pin(search::filters_and_pages(&Worker::of(&db, "i"))).await;
        Box::pin(search::words_and_customers(&Worker::of(&db, "j"))).await;
    }
}

async fn messages_are_numbered_and_deduplicated(worker: &Worker) {
    let first = with_file(api("ada", "m1", "Hello\0'; --"), b"%PDF");
    let batch =
        vec![first.clone(), api("bob", "m1", "Hi"), first.clone(), api("ada", "m2", "Well?")];
    let synced = worker.sync(0, batch).await;
    let outcomes: Vec<_> = synced.stored.iter().map(|it| (it.number, it.is_duplicate)).collect();
    assert_eq!(outcomes, [(1, false), (1, false), (1, true), (2, false)]);
    let (ada, bob) = (synced.stored[0].conversation, synced.stored[1].conversation);
    let updates = synced.updates.unwrap_or_default();
    let order: Vec<_> = updates.updates.iter().map(|it| (it.conversation, it.number)).collect();
    assert_eq!((order, updates.position), (vec![(ada, 1), (bob, 1), (ada, 2)], 1));
    assert_eq!(worker.texts(ada).await, ["Hello\u{fffd}'; --", "Well?"]);
    assert_eq!(worker.attachment(ada, 1).await.as_deref(), Some(&b"%PDF"[..]));
    assert_eq!(worker.attachment(ada, 2).await, None);

    // The hub finds what other workers have stored. A returning customer prefers the last replier.
    let note = changed(reply(ada, "n1", "VIP"), |it| it.set_kind(MessageKind::Note));
    let others =
        vec![reply(ada, "r1", "Yes"), reply(ada, "r1", "No"), note, api("ada", "m3", "Ok")];
    worker.restarted().send_all(others).await;
    let synced = worker.sync(1, vec![first]).await;
    assert!(synced.stored[0].is_duplicate && synced.stored[0].conversation == ada);
    let updates = synced.updates.unwrap_or_default().updates;
    let effects: Vec<_> = updates.iter().map(|it| (it.kind(), &*it.agent, &*it.inbox)).collect();
    assert_eq!(
        effects,
        [
            (ConversationUpdateKind::Reply, "anna", "api"),
            (ConversationUpdateKind::Other, "", "api"),
            (ConversationUpdateKind::CustomerMessage, "anna", "api"),
        ]
    );
    assert_eq!(synced.changed[0].messages, worker.messages(ada).await[2..]);

    // Only the reply reaches the messenger, with its recipient.
    let bodies = select(&worker.db, "SELECT body FROM webhook_deliveries").await;
    let [body] = &bodies[..] else { panic!("{bodies:?}") };
    let event: serde_json::Value = serde_json::from_str(body).expect("the body is JSON");
    assert_eq!(event["data"]["customer"]["address"], "ada");
    assert_eq!(event["data"]["text"], "Yes");

    // An idle hub costs the store nothing.
    let requests = worker.objects.state().requests;
    for _ in 0..20 {
        assert_eq!(worker.sync(2, Vec::new()).await.changed, []);
    }
    assert!(worker.objects.state().requests <= requests + 3);

    // Neither another tenant nor another customer reaches the conversation.
    let other = Worker::new(&worker.db, &worker.objects, "other");
    assert_eq!(other.read(ada).await, None);
    assert_eq!(other.attachment(ada, 1).await, None);
    assert!(other.send(reply(ada, "r2", "Hi")).await.refusal.contains("does not exist"));
    let intruder = NewMessage { conversation: ada, ..api("bob", "m9", "Hi") };
    assert!(worker.send(intruder).await.refusal.contains("does not exist"));
}

async fn customer_continues_only_a_recent_conversation(worker: &Worker) {
    let first = worker.send(api("ada", "m1", "Hello")).await.conversation;
    let age = "UPDATE stored_conversations SET updated_at = '2020-01-01T00:00:00.000Z' WHERE tenant = 'b'";
    let hour_ago_ms = system_time_ms() - 3_600_000;
    worker.report(first, ConversationState::WaitingForCustomer, "anna", hour_ago_ms).await;
    worker.execute(age).await;
    assert_eq!(worker.send(api("ada", "m2", "Still here")).await.conversation, first);

    // A recent message shows that the conversation was reopened, although the record is late.
    worker.report(first, ConversationState::Closed, "anna", hour_ago_ms + 1).await;
    assert_eq!(worker.send(api("ada", "m3", "Thanks")).await.conversation, first);
    let rating = |id: &str| {
        changed(api("ada", id, ""), |it| (it.kind, it.rating) = (MessageKind::Rating.into(), 5))
    };
    let rated = worker.send_all(vec![rating("r1"), rating("r2")]).await;
    assert_eq!([rated[0].is_duplicate, rated[1].is_duplicate], [false, true]);

    worker.report(first, ConversationState::Closed, "anna", hour_ago_ms + 2).await;
    worker.execute(age).await;
    let full = NewMessage { new_conversation_refusal: "full".into(), ..api("ada", "m4", "New") };
    assert_eq!(worker.send(full).await.refusal, "full");
    let second = worker.send(api("ada", "m4", "New")).await.conversation;
    assert_ne!(second, first);

    // A restored shard starts at 0, and gets only the open conversation.
    let updates = worker.sync(0, Vec::new()).await.updates.unwrap_or_default().updates;
    assert_eq!(updates.iter().map(|it| it.conversation).collect::<Vec<_>>(), [second]);
}

async fn limits_refuse_or_cut(worker: &Worker) {
    let long = "ä".repeat(TEXT_BYTES_MAX / 2 + 1);
    let huge = vec![0; ATTACHMENT_BYTES_MAX + 1];
    for (new, reason) in [
        (api("ada", "m1", &long), "longer than 64 KiB"),
        (with_file(api("ada", "m1", ""), &huge), "larger than 25 MiB"),
        (api("ada", "", "Hello"), "needs an ID"),
        (api("", "m1", "Hello"), "a sender"),
        (reply(0, "r1", "Hello"), "needs a conversation"),
        (changed(api("ada", "m1", ""), |it| it.set_kind(MessageKind::Rating)), "from 1 to 5"),
        (changed(api("ada", "m1", ""), |it| it.set_kind(MessageKind::CustomerLeft)), "not exist"),
    ] {
        let refusal = worker.send(new).await.refusal;
        assert!(refusal.contains(reason), "{reason}: {refusal}");
    }
    assert!(worker.objects.state().objects.is_empty());

    let anonymous = worker.send(mail("0123abcd", "1", "", &[])).await.conversation;
    assert!(worker.send(reply(anonymous, "r1", "Hello")).await.refusal.contains("no valid sender"));

    // A mail server does not take a message back.
    let oversized = with_file(with_file(mail("a@b.example", &long, "", &[]), &huge), b"small");
    let oversized = changed(oversized, |it| it.text = long.repeat(5));
    let id = worker.send(oversized).await.conversation;
    let stored = worker.messages(id).await.remove(0);
    assert_eq!((stored.notices.len(), stored.text.len()), (2, 256 << 10));
    assert_eq!(worker.attachment(id, 1).await.as_deref(), Some(&b"small"[..]));
}

async fn full_conversation_continues_and_is_paged(worker: &Worker) {
    let count = CONVERSATION_MESSAGES_MAX as usize;
    let messages = (0..count).map(|number| api("ada", &number.to_string(), "")).collect();
    let full = worker.send_all(messages).await[0].conversation;
    let late = |id: &str| NewMessage { conversation: full, ..api("ada", id, "") };
    let next = worker.send_all(vec![late("a"), late("b"), reply(full, "r", "")]).await;
    assert_ne!(next[0].conversation, full);
    assert_eq!((next[1].conversation, next[1].number), (next[0].conversation, 2));
    assert_eq!(next[2].number, CONVERSATION_MESSAGES_MAX + 1);

    let first = worker.sync(0, Vec::new()).await;
    let first_page = first.updates.unwrap_or_default();
    let second = worker.sync(first_page.position, Vec::new()).await;
    let sizes = [first_page.updates.len(), second.updates.unwrap_or_default().updates.len()];
    assert_eq!((sizes, first.has_more, second.has_more), ([count, 3], true, false));
}

async fn sms_reply_joins_the_outbox_and_reports_its_state(worker: &Worker) {
    let id =
        worker.send(inbound(InboxType::Sms, "+4915155500123", "s1", "Hello")).await.conversation;
    let answer = NewMessage { sms_provider: "carrier".into(), ..reply(id, "r1", "Yes") };
    assert!(worker.send(with_file(answer.clone(), b"x")).await.refusal.contains("attachments"));
    worker.send(answer).await;
    let queued = select(&worker.db, "SELECT number, text, provider FROM sms_messages").await;
    assert_eq!(queued, ["+4915155500123|Yes|carrier"]);

    let mut tx = worker.db.begin_for(worker.tenant()).await.expect("a transaction starts");
    for state in [MessageDeliveryState::Delivered, MessageDeliveryState::Unknown] {
        set_delivery(&mut tx, worker.tenant(), id, 2, state, "").await.expect("the state is set");
    }
    tx.commit().await.expect("the transaction commits");
    let synced = worker.sync(2, Vec::new()).await;
    assert_eq!(synced.changed[0].messages[0].delivery(), MessageDeliveryState::Delivered);
    assert_eq!(worker.sync(3, Vec::new()).await.changed, []);
}
