//! Checks on both databases that a client of the change feed misses nothing.

use std::collections::BTreeMap;

use api_types::v1::{
    CallRecord, CallVariable, ContactChange, ContactRecord, DispositionRecord, EraseHistoryTask,
    ErasedCall, ExpireHistoryTask, GetContactRequest, HistoryPagePosition, HistoryQueryTask,
    HistoryVisibility, ListContactChangesRequest, Record, ScriptAnswer, Tombstone,
    erase_history_task::Step, history_query_result::Reply, history_query_task::Query, record::Kind,
};

use super::{START_MS, answered_call, append, cdr, disposition, record, select};
use crate::{Database, testing::TestDatabase, value::system_time_ms};

/// A CRM that keeps a copy of the contacts by their call IDs.
#[derive(Default, Clone)]
pub(super) struct FeedClient {
    cursor: Option<HistoryPagePosition>,
    from_ms: u64,
    visibility: Option<HistoryVisibility>,
    copy: BTreeMap<String, ContactChange>,
}

impl FeedClient {
    /// Reads one page, and returns its changes and `has_more`, or `None` if the cursor is refused.
    async fn read(&mut self, db: &Database, size: u32) -> Option<(Vec<ContactChange>, bool)> {
        let task = HistoryQueryTask {
            tenant: "main".into(),
            visibility: self.visibility.clone(),
            from_ms: self.from_ms,
            page_size: size,
            after: self.cursor.clone(),
            query: Some(Query::Changes(ListContactChangesRequest::default())),
            ..HistoryQueryTask::default()
        };
        let result = Box::pin(db.answer(&task)).await.expect("the feed is read");
        let Some(Reply::Changes(page)) = result.reply else { return None };
        self.cursor = result.next;
        for change in &page.changes {
            self.copy.insert(contact(change).call_id.clone(), change.clone());
        }
        Some((page.changes, page.has_more))
    }

    /// Reads to the end of the feed, and returns the contacts that it was sent.
    pub(super) async fn sync(&mut self, db: &Database) -> Vec<ContactRecord> {
        let mut contacts = Vec::new();
        for _ in 0..1_000 {
            let (changes, has_more) = self.read(db, 7).await.expect("the cursor is valid");
            contacts.extend(changes.into_iter().filter_map(|change| change.contact));
            if !has_more {
                return contacts;
            }
        }
        panic!("the feed does not end");
    }

    async fn synced_calls(&mut self, db: &Database) -> Vec<u64> {
        let id = |it: &ContactRecord| u64::from_str_radix(&it.call_id, 16).expect("it is an ID");
        self.sync(db).await.iter().map(id).collect()
    }

    /// Compares the copy with each contact as `GetContact` returns it.
    async fn assert_complete(&self, db: &Database, context: &str) {
        let calls =
            select(db, "SELECT call_id FROM contacts WHERE tenant = 'main' ORDER BY 1").await;
        assert!(self.copy.keys().eq(&calls), "{context}: {:?} is not {calls:?}", self.copy.keys());
        for (call_id, change) in &self.copy {
            let request = GetContactRequest { call_id: call_id.clone(), contact_id: 0 };
            let query = Some(Query::Contact(request));
            let task = HistoryQueryTask { tenant: "main".into(), query, ..Default::default() };
            let reply = Box::pin(db.answer(&task)).await.expect("the contact is read").reply;
            let Some(Reply::Contact(stored)) = reply else { panic!("{call_id} is missing") };
            let notes = stored.dispositions.last().map(|it| it.note.clone()).unwrap_or_default();
            let expected =
                ContactRecord { segments: Vec::new(), dispositions: Vec::new(), notes, ..stored };
            assert_eq!(contact(change), &expected, "{context}");
        }
    }
}

fn contact(change: &ContactChange) -> &ContactRecord {
    change.contact.as_ref().expect("every change has a contact")
}

/// Returns the CDR of a call with a variable. A higher ID started earlier, like a longer call.
fn ended(tenant: &str, call: u64, ticket: &str) -> Record {
    let kept = vec![CallVariable { name: "ticket".into(), value: ticket.into() }];
    cdr(tenant, CallRecord { kept, ..answered_call(call, START_MS - call * 1_000) })
}

fn note_and_answer(call: u64, at_ms: u64) -> Record {
    let answer = ScriptAnswer {
        field: "order".into(),
        value: at_ms.to_string(),
        set_at_ms: at_ms,
        ..ScriptAnswer::default()
    };
    let set = DispositionRecord {
        call,
        agent: "agent1".into(),
        note: format!("note {at_ms}"),
        answers: vec![answer],
        ..DispositionRecord::default()
    };
    record("", at_ms, Kind::Result(set))
}

async fn erase(db: &Database, call: u64) {
    let until_ms = START_MS + 1_000_000;
    let erased = ErasedCall {
        call,
        until_ms,
        notes_until_ms: until_ms,
        caller: true,
        variables: true,
        ..ErasedCall::default()
    };
    let step = Some(Step::Erase(Tombstone { calls: vec![erased], ..Tombstone::default() }));
    Box::pin(db.erase(&EraseHistoryTask { step })).await.expect("the erasure succeeds");
}

#[tokio::test]
async fn copy_equals_the_history_after_random_changes_by_concurrent_shards() {
    for (seed, test) in (1..).zip(TestDatabase::both()) {
        let (db, mut rng) = (test.open(), fastrand::Rng::with_seed(seed));
        let mut client = FeedClient::default();
        let mut erased = Vec::new();
        for round in 0..25_u64 {
            let mut batch = |shard: u64| -> Vec<Record> {
                let change = |index: u64| {
                    let (call, at_ms) =
                        (rng.u64(1..=20), START_MS + round * 10 + shard * 4 + index);
                    match rng.u8(..5) {
                        0 => disposition("", call, at_ms, &format!("code{round}")),
                        1 => note_and_answer(call, at_ms),
                        2 => ended("acme", call + 100, "theirs"),
                        _ => ended("", call, "T-9"),
                    }
                };
                (0..3).map(change).collect()
            };
            let (first, second) = (batch(0), batch(1));
            let (_, _, page) = tokio::join!(
                Box::pin(append(&db, "first", first)),
                Box::pin(append(&db, "second", second)),
                Box::pin(client.read(&db, rng.u32(1..=8)))
            );
            assert!(page.is_some(), "the cursor is refused in round {round}");
            if round % 5 == 4 {
                erased.push(rng.u64(1..=20));
                erase(&db, erased[erased.len() - 1]).await;
                client.sync(&db).await;
                client.assert_complete(&db, &format!("seed {seed}, round {round}")).await;
            }
        }

        for (call_id, change) in &client.copy {
            let is_erased = erased.iter().any(|call| format!("{call:016x}") == *call_id);
            assert_eq!(change.erased, is_erased, "{call_id}");
            assert_eq!(contact(change).variables.is_empty(), is_erased, "{call_id}");
        }
        assert_eq!(client.sync(&db).await, []);
        let mut newcomer = FeedClient::default();
        newcomer.sync(&db).await;
        newcomer.assert_complete(&db, "from the beginning").await;
    }
}

#[tokio::test]
async fn cursor_is_refused_if_a_rewind_has_lost_its_change() {
    for test in TestDatabase::both() {
        let db = test.open();
        append(&db, "test", vec![ended("", 1, "kept")]).await;
        let mut behind = FeedClient::default();
        assert_eq!(behind.synced_calls(&db).await, [1]);
        let backup = test.back_up("backup");
        append(&db, "test", vec![ended("", 2, "lost")]).await;
        let mut ahead = behind.clone();
        let lost = ahead.sync(&db).await;

        drop(db);
        test.restore_in_use(&backup);
        let db = test.open();
        assert!(ahead.read(&db, 10).await.is_none(), "the position is empty");
        append(&db, "test", vec![ended("", 3, "new"), ended("", 2, "lost")]).await;
        assert!(ahead.read(&db, 10).await.is_none(), "another change has the position");

        // A client that never saw the lost change continues, and the other starts again.
        let contacts = behind.sync(&db).await;
        assert_eq!((contacts.len(), contacts[0].contact_id), (2, lost[0].contact_id));
        assert_ne!(contacts[0].call_id, lost[0].call_id);
        ahead.from_ms = ahead.cursor.take().expect("it has a cursor").started_ms;
        assert_eq!(ahead.synced_calls(&db).await, [3, 2]);
        ahead.assert_complete(&db, "after the rewind").await;
    }
}

#[tokio::test]
async fn feed_has_older_contacts_and_follows_visibility_and_retention() {
    for test in TestDatabase::both() {
        let before_upgrade = test.open_before_upgrade();
        let old = vec![ended("", 1, "a"), ended("acme", 7, "b"), ended("", 2, "c")];
        append(&before_upgrade, "test", old).await;
        drop(before_upgrade);

        let db = test.open();
        let (mut slow, mut current) = (FeedClient::default(), FeedClient::default());
        assert_eq!(slow.read(&db, 1).await.map(|(_, has_more)| has_more), Some(true));
        assert_eq!(current.synced_calls(&db).await, [1, 2]);
        let night = CallRecord {
            agent: "agent2".into(),
            team: "night".into(),
            parts: Vec::new(),
            segments: Vec::new(),
            ..answered_call(3, system_time_ms())
        };
        append(&db, "test", vec![cdr("", night)]).await;
        let visibility =
            Some(HistoryVisibility { teams: vec!["day".into()], ..Default::default() });
        let mut supervisor = FeedClient { visibility, ..FeedClient::default() };
        assert_eq!(supervisor.synced_calls(&db).await, [1, 2]);

        let before_ms_by_tenant = [("main".into(), START_MS + 1_000_000)].into();
        let task = ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 };
        while Box::pin(db.expire(&task)).await.expect("retention succeeds") {}
        assert!(slow.read(&db, 10).await.is_none(), "it has missed a change");
        assert_eq!(current.synced_calls(&db).await, [3]);
        assert_eq!(FeedClient::default().synced_calls(&db).await, [3]);
    }
}

#[tokio::test]
async fn page_of_large_contacts_ends_early_and_loses_none() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let large = |call: u64| {
        let variable =
            |index: u64| CallVariable { name: format!("v{index}"), value: "x".repeat(1_000) };
        let kept = (0..100).map(variable).collect();
        cdr("", CallRecord { kept, ..answered_call(call, START_MS) })
    };
    append(&db, "test", (1..=40).map(large).collect()).await;

    let mut client = FeedClient::default();
    let (first, has_more) = client.read(&db, 1_000).await.expect("the feed starts");
    assert!(has_more && first.len() < 40, "the page has {} changes", first.len());
    assert_eq!(first.len() + client.sync(&db).await.len(), 40);
}
