//! Tests what keeps recordings: independent and scoped legal holds, and the minimum retention period.

use api_types::{
    erasure::{PersonNumber, callback_number},
    v1::{
        JournalRead, RetentionComparison, RetentionPeriod, RetentionPolicy, ScopedLegalHold,
        journal_change,
    },
};

use super::*;
use crate::{Error, value::system_time_ms};

/// A minimum that has not passed when the tests run.
const MINIMUM_DAYS: u32 = 30_000;
const AFTER_MINIMUM_MS: u64 = START_MS + (MINIMUM_DAYS as u64 + 1) * DAY_MS;

fn of_person(id: u64, queue: &str) -> RecordingRecord {
    RecordingRecord { caller: PERSON.into(), queues: names(&[queue]), ..ended(id) }
}

/// Returns a policy in which only the queue `trades` has periods.
fn policy(days: u32, minimum_days: u32) -> RetentionPolicy {
    let queues = [("trades".to_owned(), RetentionPeriod { days, minimum_days })].into();
    RetentionPolicy { centre: Some(RetentionPeriod::default()), queues }
}

fn on_customer() -> ScopedLegalHold {
    ScopedLegalHold {
        reason: "customer".into(),
        customer: PERSON.into(),
        customer_spellings: names(&[PERSON, "030555123"]),
        ..ScopedLegalHold::default()
    }
}

/// Returns a call from another number, in which the person answered a callback.
fn called_back(call: u64) -> CallRecord {
    let mut cdr = CallRecord { callback: true, ..answered_call(call, START_MS) };
    let ring = CallSegment {
        from_ms: START_MS + 5_000,
        until_ms: START_MS + 8_000,
        agent: String::new(),
        target: PERSON.into(),
        ..cdr.segments[1].clone()
    };
    cdr.segments.insert(1, ring);
    cdr
}

async fn create(db: &Database, hold: ScopedLegalHold) -> u64 {
    db.create_scoped_hold(MAIN, &hold).await.expect("the hold is placed").id
}

async fn release(db: &Database, id: u64) {
    assert!(db.release_scoped_hold(MAIN, id).await.expect("it succeeds").is_some());
}

/// Runs a round of retention with a period of one day, and returns the remaining recordings.
async fn expire(db: &Database) -> Vec<u64> {
    let mut rules = RecordingExpiry { default_days: 1, ..RecordingExpiry::default() };
    for _ in 0..100 {
        let progress = db.expire_recordings(MAIN, &rules, START_MS + 9 * DAY_MS).await;
        let progress = progress.expect("the batch succeeds");
        if !progress.has_more {
            return stored_ids(db).await;
        }
        rules.cursor = progress.next_cursor;
    }
    panic!("the round does not end");
}

/// Examines all deferred erasures, and returns the remaining recordings.
async fn resume(db: &Database, now_ms: u64) -> Vec<u64> {
    let mut cursor = String::new();
    for _ in 0..100 {
        let progress = db.resume_erasures(MAIN, &cursor, now_ms).await.expect("it succeeds");
        if !progress.has_more {
            return stored_ids(db).await;
        }
        cursor = progress.next_cursor;
    }
    panic!("the round does not end");
}

/// Returns the IDs in the batches that the directory would audit, for expiry or deferred erasures.
fn audited(test: &TestDatabase, is_deferred_erasure: bool) -> Vec<u64> {
    let read = JournalRead { tenants: names(&["main"]), after: Some(0), ..Default::default() };
    let entries = test.journal().state().journal.read(&read).entries;
    let mut ids = Vec::new();
    for change in entries.into_iter().flat_map(|entry| entry.changes) {
        if let Some(journal_change::Kind::RecordingsExpired(batch)) = change.kind
            && batch.is_deferred_erasure == is_deferred_erasure
        {
            assert_eq!(batch.count, batch.ids.len() as u64);
            ids.extend(batch.ids);
        }
    }
    ids.sort_unstable();
    ids
}

#[tokio::test]
async fn holds_on_one_recording_are_independent_even_before_the_upgrade() {
    for test in TestDatabase::both() {
        let db = test.open_before_upgrade();
        store(&db, "", [of_person(1, "support")]).await;
        let change = |reason: &str| LegalHoldChange { id: 1, reason: reason.into() };
        for reason in ["case A", "case B", "case A"] {
            db.set_legal_hold(MAIN, None, &change(reason)).await.expect("it succeeds");
        }
        assert_eq!(get(&db, 1).await.expect("it exists").legal_hold, "case A; case B");
        assert_eq!(erase(&db).await.kept_recordings[0].legal_holds.len(), 2);

        for ambiguous in ["", "case C"] {
            let refused = db.release_legal_hold(MAIN, None, &change(ambiguous)).await;
            assert!(matches!(refused, Err(Error::InvalidRequest(_))), "{refused:?}");
        }
        let refused = db.create_scoped_hold(MAIN, &on_customer()).await;
        assert!(refused.expect_err("it needs schema 2").to_string().contains("upgrade finish"));

        for (reason, released, left) in [("case A", "case A", "case B"), ("", "case B", "")] {
            assert_eq!(expire(&db).await, [1]);
            let result = db.release_legal_hold(MAIN, None, &change(reason)).await;
            let (recording, reason) = result.expect("it succeeds").expect("it exists");
            assert_eq!((&*reason, &*recording.legal_hold), (released, left));
        }
        assert_eq!(get(&db, 1).await, None, "the last release carries out the erasure");
    }
}

#[tokio::test]
async fn scoped_holds_cover_past_and_future_calls_until_each_is_released() {
    let with_ben = |id| RecordingRecord { agents: names(&["ben", "anna"]), ..ended(id) };
    let next_day = |record: RecordingRecord| RecordingRecord {
        started_at_ms: LATER_MS,
        ended_at_ms: LATER_MS + 60_000,
        ..record
    };
    let to_person = |id, direction: &str| RecordingRecord {
        direction: direction.into(),
        number: "030 555 123".into(),
        ..ended(id)
    };
    for test in TestDatabase::both() {
        let db = test.open();
        store(&db, "", [of_person(1, "support"), to_person(2, "outbound"), ended(3)]).await;
        append(&db, "c", vec![cdr("", called_back(3))]).await;
        store(&db, "", [with_ben(4), next_day(ended(5)), to_person(6, "inbound")]).await;
        store(&db, "", (10..15).map(ended)).await;
        store(&db, "acme", [of_person(1, "support")]).await;

        let hold_for =
            |reason: &str| ScopedLegalHold { reason: reason.into(), ..Default::default() };
        let on_ben = ScopedLegalHold { agent: "ben".into(), ..hold_for("agent") };
        let (from_ms, until_ms) = (LATER_MS + 30_000, LATER_MS + DAY_MS);
        let customer = create(&db, on_customer()).await;
        let agent = create(&db, on_ben.clone()).await;
        let period = create(&db, ScopedLegalHold { from_ms, until_ms, ..hold_for("period") }).await;
        create(&db, ScopedLegalHold { until_ms: START_MS, ..on_ben.clone() }).await;
        assert_eq!(create(&db, on_customer()).await, customer, "a repeated request adds no hold");
        create(&db, ScopedLegalHold { from_ms: until_ms, ..on_ben.clone() }).await;
        assert!(db.create_scoped_hold(MAIN, &hold_for("over the limit")).await.is_err());
        assert_eq!(db.count_held_recordings(MAIN, customer).await, Ok(3));
        assert_eq!(db.release_scoped_hold(TenantName::new("acme"), customer).await, Ok(None));
        let foreign = db.recording(TenantName::new("acme"), None, 1).await.expect("it succeeds");
        assert_eq!(foreign.expect("it exists").legal_hold, "");

        let refused = RecordingRecord { discard: true, ..with_ben(8) };
        store(&db, "", [next_day(with_ben(7)), refused]).await;
        let search = RecordingSearch { only_with_legal_hold: true, ..RecordingSearch::default() };
        let page = db.search_recordings(MAIN, None, &search).await.expect("it succeeds");
        let held: Vec<_> = page.recordings.iter().map(|it| (it.id, it.legal_holds.len())).collect();
        assert_eq!(held, [(7, 2), (5, 1), (8, 1), (4, 1), (3, 1), (2, 1), (1, 1)]);
        let kept = db.delete_recording(MAIN, None, 4).await.expect("it succeeds");
        assert_eq!(kept.expect("it exists").legal_hold, "agent");
        assert_eq!(erase(&db).await.held_recordings, [1, 3]);

        assert_eq!(expire(&db).await, [1, 2, 3, 4, 5, 7, 8]);
        assert_eq!(resume(&db, LATER_MS).await, [1, 2, 3, 4, 5, 7, 8]);
        release(&db, agent).await;
        assert_eq!(resume(&db, LATER_MS).await, [1, 2, 3, 4, 5, 7]);
        assert_eq!(expire(&db).await, [1, 2, 3, 5, 7]);
        release(&db, customer).await;
        assert_eq!(resume(&db, LATER_MS).await, [2, 5, 7]);
        release(&db, period).await;
        assert_eq!(expire(&db).await, [0_u64; 0]);
        assert_eq!(audited(&test, false), [2, 4, 5, 6, 7, 10, 11, 12, 13, 14]);
        assert_eq!(audited(&test, true), [1, 3, 8]);
        assert_eq!(select(&db, "SELECT COUNT(customer) FROM scoped_legal_holds").await, ["0"]);
    }
}

#[tokio::test]
async fn holds_placed_during_a_round_of_retention_stop_its_next_batch() {
    for test in TestDatabase::both() {
        let db = test.open();
        store(&db, "", (1..=5).map(ended).chain([of_person(6, "support")])).await;
        let mut rules = RecordingExpiry { default_days: 1, ..RecordingExpiry::default() };
        let now_ms = START_MS + 9 * DAY_MS;
        let first = db.expire_recordings(MAIN, &rules, now_ms).await.expect("it succeeds");
        assert_eq!(stored_ids(&db).await, [4, 5, 6]);

        // The next batch has been authorized by now, with the same rules.
        rules.cursor = first.next_cursor;
        let hold = LegalHoldChange { id: 4, reason: "case A".into() };
        db.set_legal_hold(MAIN, None, &hold).await.expect("it succeeds");
        create(&db, on_customer()).await;
        db.expire_recordings(MAIN, &rules, now_ms).await.expect("it succeeds");
        assert_eq!(stored_ids(&db).await, [4, 6]);
    }
}

#[tokio::test]
async fn minimum_retention_defers_an_erasure_until_it_ends() {
    for test in TestDatabase::both() {
        let db = test.open();
        test.journal().state().retention_policy = policy(0, MINIMUM_DAYS);
        let transferred =
            RecordingRecord { queues: names(&["support", "trades"]), ..of_person(4, "support") };
        let refused = RecordingRecord { discard: true, ..of_person(5, "trades") };
        store(&db, "", [of_person(1, "trades"), of_person(2, "support"), refused]).await;
        store(&db, "", [of_person(3, "trades"), started(&of_person(4, "support"))]).await;
        assert_eq!(stored_ids(&db).await, [1, 2, 3, 4], "a refusal of consent wins");
        store(&db, "", [RecordingRecord { discard: true, ..of_person(6, "support") }]).await;
        assert_eq!(audited(&test, true), [5], "only a refusal within the minimum is audited");

        let error = db.delete_recording(MAIN, None, 1).await.expect_err("it is too early");
        assert!(
            error.to_string().contains("minimum retention period lasts until 2108-"),
            "{error}"
        );
        let report = erase(&db).await;
        let until_ms = START_MS + 60_000 + u64::from(MINIMUM_DAYS) * DAY_MS;
        let kept: Vec<_> =
            report.kept_recordings.iter().map(|it| (it.id, it.retained_until_ms)).collect();
        assert_eq!(kept, [(1, until_ms), (3, until_ms)]);
        assert!(
            report.calls_of_deleted_recordings.contains(&2) && report.held_recordings.is_empty()
        );

        // The late record of the end shows that the minimum applies to this call too.
        store(&db, "", [transferred]).await;
        hold(&db, 3, "case 1").await;
        assert_eq!(resume(&db, until_ms - 1).await, [1, 3, 4]);
        assert_eq!(resume(&db, AFTER_MINIMUM_MS).await, [3]);
        hold(&db, 3, "").await;
        assert_eq!(stored_ids(&db).await, [3], "the minimum has not passed by the real clock");
        assert_eq!(resume(&db, AFTER_MINIMUM_MS).await, [0_u64; 0]);
        assert_eq!(audited(&test, true), [1, 3, 4, 5]);
        assert_eq!(select(&db, "SELECT COUNT(*) FROM deferred_erasures").await, ["0"]);
    }
}

#[tokio::test]
async fn holds_and_deferred_erasures_survive_a_rewind() {
    for test in TestDatabase::both() {
        let db = test.open();
        store(&db, "", [of_person(1, "support"), ended(2)]).await;
        let on_anna = ScopedLegalHold { agent: "anna".into(), ..ScopedLegalHold::default() };
        let released = create(&db, on_anna).await;
        let backup = test.back_up("backup");
        drop(db);

        // The journal has dropped the entry of the customer's hold by the time of the restore.
        let db = test.open();
        let customer = create(&db, on_customer()).await;
        test.journal().state().journal.expire(system_time_ms() + 40 * DAY_MS);
        store(&db, "", [of_person(3, "support")]).await;
        release(&db, released).await;
        for reason in ["case A", "case B"] {
            let change = LegalHoldChange { id: 2, reason: reason.into() };
            db.set_legal_hold(MAIN, None, &change).await.expect("it succeeds");
        }
        assert_eq!(erase(&db).await.held_recordings, [1, 3]);
        drop(db);
        test.restore(&backup);

        // The record that is exported again loses its caller ID to the erasure.
        let db = test.open();
        store(&db, "", [of_person(3, "support")]).await;
        let holds = db.scoped_holds(MAIN).await.expect("it succeeds");
        assert_eq!(holds.iter().map(|hold| hold.id).collect::<Vec<_>>(), [customer]);
        assert_eq!(get(&db, 2).await.expect("it is kept").legal_hold, "case A; case B");
        test.journal().state().journal.resume(None);
        assert_eq!(expire(&db).await, [1, 2, 3]);
        assert_eq!(resume(&db, LATER_MS).await, [1, 2, 3]);
        release(&db, customer).await;
        assert_eq!(resume(&db, LATER_MS).await, [2]);
    }
}

#[tokio::test]
async fn shorter_policy_is_counted_without_the_held_recordings() {
    let aged = |id, days: u64| RecordingRecord {
        ended_at_ms: START_MS + days * DAY_MS,
        queues: names(&["trades"]),
        ..ended(id)
    };
    for test in TestDatabase::both() {
        let db = test.open();
        let also_elsewhere = RecordingRecord { queues: names(&["trades", "support"]), ..ended(5) };
        store(&db, "", [aged(1, 1), aged(2, 150), aged(3, 1), ended(4), also_elsewhere]).await;
        store(&db, "", [of_person(6, "trades")]).await;
        store(&db, "acme", [aged(1, 1)]).await;
        hold(&db, 3, "case 1").await;
        let count = async |after| {
            let (before, after) = (Some(policy(1_825, 30)), Some(after));
            let comparison =
                RetentionComparison { before, after, effective_at_ms: START_MS + 200 * DAY_MS };
            let impact = db.compare_retention(MAIN, &comparison).await.expect("it succeeds");
            (impact.affected_recordings, impact.expiring_recordings)
        };
        assert_eq!(count(policy(90, 30)).await, (3, 2));
        create(&db, on_customer()).await;
        assert_eq!(count(policy(90, 30)).await, (2, 1));
        assert_eq!(count(policy(1_825, 0)).await, (3, 0));
        assert_eq!(count(policy(0, 30)).await, (0, 0));
    }
}

#[tokio::test]
async fn person_who_answered_a_callback_is_the_customer() {
    // In call 2, the person was rung after the queue, as the target of a transfer.
    let mut transferred = called_back(2);
    transferred.segments[1].from_ms = START_MS + 10_000;
    transferred.segments[1].until_ms = START_MS + 12_000;
    let person = PersonNumber::new(&NumberSearch { number: PERSON.into(), ..Default::default() });
    for (call, is_customer) in [(called_back(1), true), (transferred.clone(), false)] {
        assert_eq!(callback_number(&call).is_some(), is_customer);
        assert_eq!(person.find_in(&cdr("", call)).map(|it| it.caller), Some(is_customer));
    }

    for test in TestDatabase::both() {
        // The previous release stored no participant for a callback.
        let forget_participants = async |db: &Database| {
            let mut tx = db.begin().await.expect("it succeeds");
            let sql = "DELETE FROM recording_participants WHERE kind = 'callback'";
            assert_eq!(tx.execute(sql, &[]).await, Ok(1));
            tx.commit().await.expect("it succeeds");
        };
        let db = test.open_before_upgrade();
        store(&db, "", [ended(1), ended(2)]).await;
        append(&db, "c", vec![cdr("", called_back(1)), cdr("", transferred.clone())]).await;
        forget_participants(&db).await;
        assert_eq!(erase(&db).await.calls_of_deleted_recordings, [1]);
        assert_eq!(stored_ids(&db).await, [2]);

        store(&db, "", [ended(3)]).await;
        append(&db, "c", vec![cdr("", called_back(3))]).await;
        forget_participants(&db).await;
        db.set_cluster_version(cluster_version::LATEST_VERSION);
        let before_ms_by_tenant = [("main".to_owned(), LATER_MS)].into();
        assert_eq!(
            db.expire(&ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 }).await,
            Ok(false)
        );
        assert_eq!(erase(&db).await.calls_of_deleted_recordings, [3], "it outlives its contact");
        assert_eq!(stored_ids(&db).await, [2]);
    }
}
