//! Takes the database back in time, and interrupts workers at every request to the recording store.

use std::collections::{BTreeMap, BTreeSet};

use api_types::v1::NewMessages;

use super::{
    email::{claim, outcome},
    *,
};
use crate::{Dialect, tables::TABLES, testing::StoreFault};

const STEPS: usize = 120;

/// What the customers, the agents and the shard have seen.
#[derive(Default)]
struct World {
    /// The text of each acknowledged message, by conversation and number. Every text is unique.
    acknowledged: BTreeMap<u64, BTreeMap<u32, String>>,
    /// Their conversations in the order of their starts, because the IDs do not follow from the seed.
    conversations: Vec<u64>,
    /// The messages whose senders got an error, and will repeat them.
    unanswered: Vec<NewMessage>,
    /// Every message that was ever submitted, for a sender or a mailbox that repeats an old one.
    submitted: Vec<NewMessage>,
    erased: BTreeSet<u64>,
    /// The replies that were handed to the mail server.
    mailed: BTreeSet<String>,
    /// The `webhook-id` of each body.
    event_ids: BTreeMap<String, String>,
    shard_position: u64,
    /// The number of each conversation's last message that the shard has applied.
    routed: BTreeMap<u64, u32>,
}

#[tokio::test]
async fn no_message_is_lost_or_repeated_in_random_histories() {
    let seeds: u64 =
        std::env::var("SEEDS").map_or(1, |count| count.parse().expect("SEEDS is a number"));
    // A history is slow in PostgreSQL, which therefore gets a tenth of those of `make nightly`.
    let postgres = (seeds >= 10).then(|| (TestDatabase::postgres(), seeds / 10));
    for (test, seeds) in [(TestDatabase::sqlite(), seeds)].into_iter().chain(postgres) {
        let db = test.open();
        for seed in 0..seeds {
            Box::pin(run_history(&db, seed)).await;
        }
    }
}

#[tokio::test]
async fn restored_dump_or_empty_database_is_brought_up_to_date() {
    for test in TestDatabase::both() {
        let worker = Worker::of(&test.open(), "a");
        let id = worker.send(mail("ada@example.com", "1", "Order", &[])).await.conversation;
        let erased = worker.send(api("bob", "1", "Forget me")).await.conversation;
        worker.send(reply(id, "r1", "Sent once")).await;
        let dump = test.back_up("dump");
        assert_eq!(claim(&worker).await.len(), 1);
        worker.send(with_file(mail("ada@example.com", "2", "Order", &["1"]), b"file")).await;
        worker.erase(by_id(erased)).await;
        let expected = worker.read(id).await;

        let objects = worker.objects.clone();
        drop(worker);
        test.restore_in_use(&dump);
        let db = test.open();
        let empty = TestDatabase::sqlite();
        for db in [&db, &empty.open()] {
            let worker = Worker::new(db, &objects, "a");
            assert_eq!(worker.read(id).await, expected);
            assert_eq!(worker.read(erased).await, None);
            assert_eq!(worker.attachment(id, 3).await.as_deref(), Some(&b"file"[..]));
            assert!(worker.send(api("bob", "1", "Forget me")).await.is_duplicate);
        }
        assert_eq!(claim(&Worker::new(&db, &objects, "a")).await, []);
    }
}

#[tokio::test]
async fn search_for_an_erasure_never_reads_a_partly_replayed_database() {
    const LISTING_REQUESTS: usize = 2;
    let test = TestDatabase::sqlite();
    let worker = Worker::of(&test.open(), "a");
    worker.db.has_journal_tables().await.expect("the schema is created");
    back_up(&worker, 0).await;
    let search = async |id, successful_requests| {
        let mut faults = vec![None; successful_requests];
        faults.push(Some(StoreFault::RequestLost));
        worker.objects.state().faults = faults.into();
        let search = Operation::Erase(EraseConversations { dry_run: true, ..by_id(id) });
        let result = worker.restarted().try_run(search).await;
        result.ok().map(|it| it.erased.unwrap_or_default().conversations)
    };
    assert_eq!(search(1, 0).await, Some(vec![]), "a tenant with only calls needs no store");

    worker.send(api("ada", "1", "One")).await;
    let id = worker.send(api("bob", "1", "Forget me")).await.conversation;
    let mut outcomes = BTreeSet::new();
    for successful_requests in LISTING_REQUESTS..20 {
        restore(&worker, 0).await;
        outcomes.insert(search(id, successful_requests).await);
    }
    assert_eq!(outcomes, [None, Some(vec![id])].into());
}

#[tokio::test]
async fn reader_notices_a_rewind_that_another_worker_has_written_past() {
    let test = TestDatabase::sqlite();
    let reader = Worker::of(&test.open(), "a");
    let id = reader.send(api("ada", "1", "One")).await.conversation;
    back_up(&reader, 0).await;
    reader.restarted().send(api("ada", "2", "Two")).await;
    restore(&reader, 0).await;

    let ranges = vec![MessageRange { conversation: id, after: 2, limit: 1 }];
    let found = reader.run(Operation::Read(ReadConversations { ranges })).await.conversations;
    assert_eq!(found[0].last_message, 2);
}

#[tokio::test]
async fn database_older_than_the_journal_skips_the_gap_and_sends_nothing_again() {
    let test = TestDatabase::sqlite();
    let worker = Worker::of(&test.open(), "a");
    let id = worker.send(mail("ada@example.com", "1", "Order", &[])).await.conversation;
    worker.send(reply(id, "r1", "Sent once")).await;
    back_up(&worker, 0).await;
    assert_eq!(claim(&worker).await.len(), 1);
    let later = worker.send(api("bob", "1", "Later")).await.conversation;
    worker.objects.state().objects.retain(|name, _| name.ends_with('4'));
    restore(&worker, 0).await;

    let worker = worker.restarted();
    assert_eq!(claim(&worker).await, []);
    assert_eq!(worker.messages(id).await[1].delivery(), MessageDeliveryState::Unknown);
    assert_eq!(worker.texts(later).await, ["Later"]);

    // The store has lost everything too, and only the shard knows the position.
    worker.objects.state().objects.clear();
    let updates =
        worker.sync(20_000, vec![api("bob", "2", "Again")]).await.updates.unwrap_or_default();
    assert_eq!(
        (updates.position, updates.updates.len()),
        (20_002, 2),
        "the unknown reply has a note"
    );
    restore(&worker, 0).await;
    assert_eq!(worker.restarted().texts(later).await, ["Again"]);
}

async fn run_history(db: &Database, seed: u64) {
    let mut rng = fastrand::Rng::with_seed(seed);
    let first = Worker::of(db, &format!("seed{seed}"));
    let mut workers = [first.restarted(), first.restarted()];
    let (mut world, mut backups) = (World::default(), 1);
    db.has_journal_tables().await.expect("the schema is created");
    back_up(&first, 0).await;

    for step in 0..STEPS {
        let index = rng.usize(..workers.len());
        if rng.u8(..4) == 0 {
            let fault = if rng.bool() { StoreFault::RequestLost } else { StoreFault::ResponseLost };
            let mut faults = vec![None; rng.usize(..4)];
            faults.push(Some(fault));
            first.objects.state().faults = faults.into();
        }
        match rng.u8(..20) {
            0 => {
                back_up(&first, backups).await;
                backups += 1;
            }
            1 | 2 => restore(&first, rng.usize(..backups)).await,
            3 => workers[index] = first.restarted(),
            4 => Box::pin(world.erase(&workers[index], &mut rng)).await,
            5 => {
                first
                    .execute("UPDATE unused_attachments SET due_at = '2020-01-01T00:00:00.000Z'")
                    .await;
                drop(workers[index].try_run(Operation::CleanUp(MessageCleanup::default())).await);
            }
            6..=8 => Box::pin(world.send_mail(&workers[index], &mut rng)).await,
            9..=11 => Box::pin(world.poll(&workers[index])).await,
            _ => Box::pin(world.write(&workers[index], &mut rng, step)).await,
        }
        first.objects.state().faults.clear();
        world.record_events(&first).await;
    }
    Box::pin(world.verify(&first)).await;

    // The cleanup covers all tenants, and the next history has another store.
    for (table, _) in rewound_tables() {
        first.execute(&format!("DELETE FROM {table}")).await;
        for number in 0..backups {
            first.execute(&format!("DROP TABLE seed{seed}_{number}_{table}")).await;
        }
    }
}

impl World {
    async fn write(&mut self, worker: &Worker, rng: &mut fastrand::Rng, step: usize) {
        let mut messages = std::mem::take(&mut self.unanswered);
        for index in 0..rng.usize(1..4) {
            let (text, customer) =
                (format!("<{step}.{index}>"), format!("customer{}@example.com", rng.u8(..4)));
            let known = rng.choice(&self.conversations);
            let new = match (rng.u8(..4), known) {
                (0, Some(conversation)) => reply(*conversation, &text, &text),
                (1, _) => mail(&customer, &text, "Order", &[]),
                _ => api(&customer, &text, &text),
            };
            let new = if rng.u8(..4) == 0 { with_file(new, text.as_bytes()) } else { new };
            self.submitted.push(new.clone());
            messages.push(new);
        }
        messages.extend(rng.choice(&self.submitted).cloned());

        let append = Operation::Append(NewMessages { messages: messages.clone() });
        let Ok(result) = worker.try_run(append).await else {
            self.unanswered = messages;
            return;
        };
        for (new, stored) in messages.into_iter().zip(result.stored) {
            if !stored.refusal.is_empty() {
                assert!(self.erased.contains(&new.conversation), "{stored:?}");
                continue;
            }
            let text = new.message.unwrap_or_default().text;
            if !self.acknowledged.contains_key(&stored.conversation) {
                self.conversations.push(stored.conversation);
            }
            let texts = self.acknowledged.entry(stored.conversation).or_default();
            let earlier = texts.insert(stored.number, text.clone());
            assert!(earlier.is_none_or(|it| it == text && stored.is_duplicate), "{text}");
        }
    }

    /// Acts as the hub and the shard, which must get every message once and in order.
    async fn poll(&mut self, worker: &Worker) {
        let sync = SyncConversations { messages: Vec::new(), after: self.shard_position };
        let Ok(result) = worker.try_run(Operation::Sync(sync)).await else { return };
        let updates = result.synced.and_then(|synced| synced.updates).unwrap_or_default();
        self.shard_position = updates.position;
        for update in updates.updates {
            if update.kind() == ConversationUpdateKind::Erased {
                self.routed.remove(&update.conversation);
            } else {
                let last = self.routed.insert(update.conversation, update.number).unwrap_or(0);
                assert!(update.number == last + 1 || self.erased.contains(&update.conversation));
            }
        }
    }

    async fn send_mail(&mut self, worker: &Worker, rng: &mut fastrand::Rng) {
        let claimed = worker.store.claim_replies(worker.tenant(), "email", 2).await;
        for claimed in claimed.unwrap_or_default() {
            let is_refused = rng.u8(..4) == 0;
            assert!(is_refused || self.mailed.insert(claimed.reply.text.clone()), "{claimed:?}");
            let state =
                if is_refused { MessageDeliveryState::Queued } else { MessageDeliveryState::Sent };
            drop(worker.store.finish_reply(worker.tenant(), outcome(&claimed, state)).await);
        }
    }

    /// Erases a customer. An admin who gets an error repeats the request.
    async fn erase(&mut self, worker: &Worker, rng: &mut fastrand::Rng) {
        let Some(&id) = rng.choice(&self.conversations) else { return };
        let faults = std::mem::take(&mut worker.objects.state().faults);
        let found = worker.erase(EraseConversations { dry_run: true, ..by_id(id) }).await;
        self.erased.extend(found.conversations);
        worker.objects.state().faults = faults;
        while worker.try_run(Operation::Erase(by_id(id))).await.is_err() {}
    }

    async fn record_events(&mut self, worker: &Worker) {
        for row in select(&worker.db, "SELECT message_id, body FROM webhook_deliveries").await {
            let (id, body) = row.split_once('|').expect("the row has two columns");
            let event: serde_json::Value = serde_json::from_str(body).expect("the body is JSON");
            let earlier = self.event_ids.insert(event["data"]["text"].to_string(), id.to_owned());
            assert!(earlier.is_none_or(|earlier| earlier == id), "{body}");
        }
    }

    async fn verify(&mut self, worker: &Worker) {
        let tenant = &worker.tenant;
        worker.clean_up(0).await;
        Box::pin(self.poll(worker)).await;
        let bodies = select(&worker.db, "SELECT body FROM webhook_deliveries").await;
        let texts = select(&worker.db, "SELECT text FROM stored_conversation_messages").await;
        assert_eq!(texts.iter().collect::<BTreeSet<_>>().len(), texts.len(), "{tenant}");

        for (id, acknowledged) in &self.acknowledged {
            let stored = worker.messages(*id).await;
            if self.erased.contains(id) {
                assert!(stored.is_empty() && !self.routed.contains_key(id), "{tenant}");
                continue;
            }
            assert_eq!(self.routed.get(id).copied(), Some(stored.len() as u32), "{tenant}");
            for (number, text) in acknowledged {
                let message = &stored[*number as usize - 1];
                assert_eq!((message.number, &message.text), (*number, text), "{tenant}");
                let events = bodies.iter().filter(|body| body.contains(text.as_str())).count();
                assert_eq!(events, usize::from(message.kind() == MessageKind::Reply), "{tenant}");
                if !message.attachments.is_empty() {
                    assert_eq!(
                        worker.attachment(*id, *number).await,
                        Some(text.clone().into_bytes())
                    );
                }
            }
        }

        // Only the uploads of repeated messages may remain, and their keys were never stored.
        worker.objects.state().objects.retain(|name, _| name.contains("/journal/"));
        for id in &self.erased {
            for text in self.acknowledged.get(id).into_iter().flat_map(BTreeMap::values) {
                assert!(!worker.store_has(text), "{tenant}: {text}");
            }
        }
    }
}

fn rewound_tables() -> impl Iterator<Item = &'static (&'static str, crate::tables::TableClass)> {
    let parts = ["conversation", "message_", "attachments", "email_outbox", "webhook"];
    TABLES.iter().filter(move |(table, _)| parts.iter().any(|part| table.contains(part)))
}

/// Copies the tables within the database, which is much quicker than a dump.
async fn back_up(worker: &Worker, number: usize) {
    let mut tx = worker.db.begin().await.expect("a transaction starts");
    for (table, _) in rewound_tables() {
        let copy = format!("{}_{number}_{table}", worker.tenant);
        let sql = format!("CREATE TABLE {copy} AS SELECT * FROM {table}");
        tx.execute(&sql, &[]).await.expect("the table is copied");
    }
    tx.commit().await.expect("the transaction commits");
}

async fn restore(worker: &Worker, number: usize) {
    let mut tx = worker.db.begin().await.expect("a transaction starts");
    let keep_ids = if tx.dialect() == Dialect::Postgres { "OVERRIDING SYSTEM VALUE" } else { "" };
    for (table, _) in rewound_tables() {
        let copy = format!("{}_{number}_{table}", worker.tenant);
        tx.execute(&format!("DELETE FROM {table}"), &[]).await.expect("the table is emptied");
        let sql = format!("INSERT INTO {table} {keep_ids} SELECT * FROM {copy}");
        tx.execute(&sql, &[]).await.expect("the table is restored");
    }
    tx.commit().await.expect("the transaction commits");
}
