//! Tests of the recordings' index. The worker's tests cover it together with the store.

mod job_claims;
mod missed;
mod query_plans;
mod safeguards;
mod transcripts;

use std::cmp::Reverse;

use api_types::v1::{
    CallRecording, EraseHistoryTask, ErasedHistory, ExpireHistoryTask, HistoryVisibility,
    LegalHoldChange, NumberSearch, RecordingExpiry, RecordingGap, RecordingGapCause,
    RecordingRecord, RecordingSearch, RecordingSpan, RecordingSpanKind, RecordingState, Tombstone,
    WebhookSubscription, WrappedDataKey, erase_history_task::Step,
};

use super::*;
use crate::{
    recordings::{AssembledFile, FileContents, FileKey, Job, JobKind, JobOutcome, StoredFile},
    testing::TestDatabase,
};

const DAY_MS: u64 = 24 * 3_600_000;
const LATER_MS: u64 = START_MS + DAY_MS;
const PERSON: &str = "+4930555123";

fn names(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

/// Returns the end of a minute's recording of the call with the same ID.
fn ended(id: u64) -> RecordingRecord {
    let span = RecordingSpan {
        kind: RecordingSpanKind::Party.into(),
        from_ms: START_MS,
        until_ms: START_MS + 60_000,
        party: "anna".into(),
        leg: 2,
        ..RecordingSpan::default()
    };
    RecordingRecord {
        recording: id,
        call: id,
        call_started_at_ms: START_MS,
        started_at_ms: START_MS,
        ended_at_ms: START_MS + 60_000,
        trigger: "queue".into(),
        direction: "inbound".into(),
        caller: "+4940111222".into(),
        number: "+4930100".into(),
        queues: names(&["support"]),
        agents: names(&["anna"]),
        timeline: vec![span],
        ..RecordingRecord::default()
    }
}

fn started(end: &RecordingRecord) -> RecordingRecord {
    RecordingRecord { ended_at_ms: 0, agents: Vec::new(), discard: false, ..end.clone() }
}

async fn store(db: &Database, tenant: &str, recordings: impl IntoIterator<Item = RecordingRecord>) {
    let records = recordings.into_iter().map(|it| record(tenant, START_MS, Kind::Recording(it)));
    append(db, "c", records.collect()).await;
}

async fn get(db: &Database, id: u64) -> Option<CallRecording> {
    db.recording(MAIN, None, id).await.expect("the query succeeds")
}

async fn stored_ids(db: &Database) -> Vec<u64> {
    let sql = "SELECT recording_id FROM recordings WHERE tenant = 'main' ORDER BY recording_id";
    let ids = select(db, sql).await;
    ids.iter().map(|id| u64::from_str_radix(id, 16).expect("it is hexadecimal")).collect()
}

async fn hold(db: &Database, id: u64, reason: &str) {
    let change = LegalHoldChange { id, reason: reason.into() };
    let changed = db.set_legal_hold(MAIN, None, &change).await.expect("the change succeeds");
    assert_eq!(changed.expect("the recording exists").legal_hold, reason);
}

async fn claim(db: &Database, now_ms: u64) -> Vec<Job> {
    let claimed = db.claim_recording_jobs(MAIN, &[JobKind::Assemble], 1_000, now_ms).await;
    claimed.expect("the claim succeeds")
}

/// Announces a file for a job, and returns its description.
async fn announce(db: &Database, job: &Job, name: &str, gap_ms: u64) -> AssembledFile {
    assert_eq!(db.announce_recording_file(job, name, LATER_MS + DAY_MS, LATER_MS).await, Ok(true));
    let key = WrappedDataKey {
        key_version: 1,
        ephemeral_public_key: vec![0, 171],
        ciphertext: vec![255],
    };
    let object = FileKey { recording: job.recording, name: name.into(), key };
    let cause = RecordingGapCause::NotReceived.into();
    let gap = RecordingGap { from_ms: START_MS, until_ms: START_MS + gap_ms, cause };
    let gaps = (gap_ms > 0).then_some(gap).into_iter().collect();
    AssembledFile {
        file: StoredFile { object, size_bytes: 9, sha256: "ab".into() },
        ended_at_ms: START_MS + 60_000,
        contents: FileContents { duration_ms: 60_000, gaps, error: String::new() },
        timeline: Vec::new(),
    }
}

async fn publish(db: &Database, job: &Job, file: &AssembledFile) -> bool {
    let webhook = |tenant: &str, event: &str| WebhookSubscription {
        tenant: tenant.into(),
        name: event.into(),
        events: vec![event.into()],
        ..WebhookSubscription::default()
    };
    let webhooks = [
        webhook("", "recording.ready"),
        webhook("", "call.ended"),
        webhook("acme", "recording.ready"),
    ];
    let published = db.publish_recording(job, file, &JobOutcome::Done, &webhooks, LATER_MS).await;
    published.expect("the transaction succeeds")
}

/// Makes all due recordings ready. Those with an even ID get a gap.
async fn publish_all(db: &Database) {
    for job in claim(db, LATER_MS).await {
        let file = announce(db, &job, "file", 1_000 - job.recording % 2 * 1_000).await;
        assert!(publish(db, &job, &file).await);
    }
}

async fn erase(db: &Database) -> ErasedHistory {
    let run = async |step| {
        db.erase(&EraseHistoryTask { step: Some(step) }).await.expect("the step succeeds")
    };
    let search = NumberSearch { number: PERSON.into(), until_ms: LATER_MS, ..Default::default() };
    let result = run(Step::Find(search)).await;
    let calls = result.found.clone().unwrap_or_default().calls;
    run(Step::Erase(Tombstone { calls, ..Tombstone::default() })).await;
    result
}

#[tokio::test]
async fn records_are_stored_once_in_any_order_and_outlive_their_contact() {
    const ROWS: &str = "SELECT state, agent, duration_ms, contact_id IS NOT NULL FROM recordings
        WHERE tenant = 'main' ORDER BY recording_id";
    for test in TestDatabase::both() {
        let db = test.open();
        let refused = RecordingRecord { discard: true, ..ended(5) };
        let absurd = RecordingRecord {
            started_at_ms: u64::MAX,
            ended_at_ms: u64::MAX,
            agents: vec!["\0".repeat(9_000); 2],
            ..ended(1)
        };
        store(&db, "acme", [absurd]).await;
        store(&db, "", [started(&ended(1)), started(&ended(2)), started(&refused)]).await;
        assert_eq!(get(&db, 1).await.map(|it| it.state()), Some(RecordingState::Recording));
        // The end of 2 and the start of 3 are lost, and the records of 4 are in the wrong order.
        let all = [started(&ended(1)), ended(1), ended(3), ended(4), started(&ended(4)), refused];
        store(&db, "", all.clone()).await;
        append(&db, "c", vec![cdr("", answered_call(1, START_MS))]).await;
        let ended_row = "processing|anna|60000|0";
        let expected = ["processing|anna|60000|1", "recording|-|-|0", ended_row, ended_row];
        assert_eq!(select(&db, ROWS).await, expected);
        assert_eq!(get(&db, 1).await.map(|it| it.timeline), Some(ended(1).timeline));

        let due = db.due_recording_jobs(LATER_MS).await.expect("the query succeeds");
        assert_eq!((due.tenants, due.backlog), (vec![MAIN.into_owned()], 4));
        assert_eq!(due.backlog_since_ms, START_MS + 60_000);

        // Repeated records neither bring a recording back nor restart its job.
        assert!(db.delete_recording(MAIN, None, 3).await.expect("it succeeds").is_some());
        publish_all(&db).await;
        store(&db, "", all.into_iter().chain([started(&ended(5))])).await;
        assert_eq!(stored_ids(&db).await, [1, 2, 4]);
        assert_eq!(claim(&db, LATER_MS + DAY_MS).await, []);

        let before_ms_by_tenant = [("main".to_owned(), LATER_MS)].into();
        assert_eq!(
            db.expire(&ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 }).await,
            Ok(false)
        );
        assert_eq!(select(&db, ROWS).await[0], "ready|anna|60000|0");
    }
}

#[tokio::test]
async fn only_the_latest_lease_can_publish_and_the_event_is_queued_with_it() {
    for test in TestDatabase::both() {
        let db = test.open();
        store(&db, "", [ended(1)]).await;
        assert_eq!(claim(&db, START_MS).await, []);
        let (one, other) = tokio::join!(claim(&db, LATER_MS), claim(&db, LATER_MS));
        let [first] = <[Job; 1]>::try_from([one, other].concat()).expect("one worker has the job");
        let stale = announce(&db, &first, "stale", 0).await;
        assert_eq!(db.renew_recording_job(&first, LATER_MS + 9_000).await, Ok(true));
        assert_eq!(claim(&db, LATER_MS + 11_000).await, []);

        let second = claim(&db, LATER_MS + 20_000).await.remove(0);
        assert_eq!(db.renew_recording_job(&first, LATER_MS).await, Ok(false));
        assert_eq!(db.end_recording_job(&first, &JobOutcome::Done, LATER_MS).await, Ok(false));
        assert!(!publish(&db, &first, &stale).await);
        let current = announce(&db, &second, "current", 1_500).await;
        assert!(publish(&db, &second, &current).await);
        assert!(!publish(&db, &second, &current).await);

        assert_eq!(db.recording_file(MAIN, None, 1).await, Ok(Some(current.file)));
        assert_eq!(db.recording_file(TenantName::new("acme"), None, 1).await, Ok(None));
        assert_eq!(get(&db, 1).await.map(|it| it.gaps), Some(current.contents.gaps));
        assert!(select(&db, "SELECT gaps FROM recordings").await[0].contains("\"not-received\""));
        let jobs = select(&db, "SELECT kind, file FROM recording_jobs ORDER BY kind").await;
        assert_eq!(jobs, ["delete_chunks|", "delete_file|stale", "sync_manifest|sync"]);

        let events = select(&db, "SELECT body FROM webhook_deliveries").await;
        let [body] = events.as_slice() else { panic!("expected one event: {events:?}") };
        let event: serde_json::Value = serde_json::from_str(body).expect("the body is JSON");
        assert_eq!(event["type"], "recording.ready");
        assert_eq!(event["data"]["gap_ms"], 1_500);
        let manual = include_str!("../../../../../docs/guides/integrators/webhooks.md");
        let row = manual.lines().find(|row| row.starts_with("| `recording.ready`"));
        let fields = row.expect("the manual lists the event").split('`').skip(3).step_by(2);
        let mut documented: Vec<&str> = fields.chain(["tenant", "call_id"]).collect();
        let data = event["data"].as_object().expect("the data is an object");
        let mut sent: Vec<&str> = data.keys().map(String::as_str).collect();
        documented.sort_unstable();
        sent.sort_unstable();
        assert_eq!(sent, documented);
    }
}

#[tokio::test]
async fn manifest_refresh_is_queued_in_batches_and_starts_again_with_new_keys() {
    for test in TestDatabase::both() {
        let db = test.open();
        store(&db, "", (1..=5).map(ended)).await;
        publish_all(&db).await;
        let run_jobs = async || {
            let kinds = [JobKind::SyncManifest, JobKind::RefreshManifest];
            for job in
                db.claim_recording_jobs(MAIN, &kinds, 100, LATER_MS).await.expect("it succeeds")
            {
                assert_eq!(db.end_recording_job(&job, &JobOutcome::Done, LATER_MS).await, Ok(true));
            }
        };
        let pending = async |keys| {
            db.recording_status(MAIN, keys).await.expect("it succeeds").pending_manifests
        };
        run_jobs().await;

        assert_eq!(db.refresh_manifests(MAIN, "old").await, Ok(true));
        for (has_more, remaining) in [(true, 3), (true, 1), (false, 0)] {
            // The second step waits, because the jobs of the first have not run.
            for _ in 0..2 {
                assert_eq!(db.refresh_manifests(MAIN, "new").await, Ok(has_more));
            }
            assert!(pending("new").await > remaining);
            run_jobs().await;
            assert_eq!(pending("new").await, remaining);
        }
        assert_eq!(pending("newer").await, 5);
    }
}

fn random_recording(rng: &mut fastrand::Rng, id: u64) -> RecordingRecord {
    let mut some = |all: &[&str]| -> Vec<String> {
        (0..rng.usize(..3)).map(|_| all[rng.usize(..all.len())].to_owned()).collect()
    };
    let (agents, queues) = (some(&["anna", "ben", "cem"]), some(&["sales", "support"]));
    RecordingRecord {
        call: rng.u64(1..20),
        started_at_ms: START_MS + rng.u64(..20),
        direction: ["inbound", "outbound", "internal"][rng.usize(..3)].into(),
        caller: format!("+49401{}", rng.u8(..3)),
        number: format!("+49301{}", rng.u8(..3)),
        agents,
        queues,
        ..ended(id)
    }
}

fn random_search(rng: &mut fastrand::Rng) -> (RecordingSearch, Option<HistoryVisibility>) {
    let mut search = RecordingSearch { page_size: rng.u32(3..20), ..RecordingSearch::default() };
    for _ in 0..rng.u8(..3) {
        match rng.u8(..10) {
            0 => search.call = rng.u64(1..20),
            1 => search.callers = names(&["+494010", "+494011"]),
            2 => search.numbers = names(&["+493012"]),
            3 => search.agent = "ben".into(),
            4 => search.queue = "sales".into(),
            5 => search.direction = ["inbound", "internal"][rng.usize(..2)].into(),
            6 => search.from_ms = START_MS + rng.u64(..20),
            7 => search.until_ms = START_MS + rng.u64(..20),
            8 => search.only_with_gaps = true,
            _ => search.only_with_legal_hold = true,
        }
    }
    let (agents, queues) = match rng.u8(..6) {
        0 => (Vec::new(), Vec::new()),
        1 => (names(&["anna", "cem"]), names(&["support"])),
        2 => ((0..300).map(|n| format!("other{n}")).chain(names(&["ben"])).collect(), Vec::new()),
        _ => return (search, None),
    };
    (search, Some(HistoryVisibility { agents, queues, ..HistoryVisibility::default() }))
}

fn is_visible(recording: &RecordingRecord, visibility: Option<&HistoryVisibility>) -> bool {
    visibility.is_none_or(|visible| match recording.agents.as_slice() {
        [] => recording.queues.last().is_some_and(|queue| visible.queues.contains(queue)),
        agents => agents.iter().any(|agent| visible.agents.contains(agent)),
    })
}

fn is_match(it: &RecordingRecord, search: &RecordingSearch) -> bool {
    let is_in = |keys: &[String], number: &String| keys.is_empty() || keys.contains(number);
    (search.call == 0 || it.call == search.call)
        && is_in(&search.callers, &it.caller)
        && is_in(&search.numbers, &it.number)
        && (search.agent.is_empty() || it.agents.contains(&search.agent))
        && (search.queue.is_empty() || it.queues.contains(&search.queue))
        && (search.direction.is_empty() || it.direction == search.direction)
        && it.started_at_ms >= search.from_ms
        && (search.until_ms == 0 || it.started_at_ms < search.until_ms)
        && (!search.only_with_gaps || it.recording.is_multiple_of(2))
        && (!search.only_with_legal_hold || it.recording.is_multiple_of(5))
}

#[tokio::test]
async fn searches_return_exactly_the_matching_and_visible_recordings() {
    let mut rng = fastrand::Rng::with_seed(1);
    let mut all: Vec<_> = (1..=40).map(|id| random_recording(&mut rng, id)).collect();
    all.sort_by_key(|it| Reverse((it.started_at_ms, it.recording)));
    for test in TestDatabase::both() {
        let db = test.open();
        store(&db, "", all.clone()).await;
        store(&db, "acme", (1..=50).map(|id| random_recording(&mut rng, id))).await;
        publish_all(&db).await;
        for id in (5..=40).step_by(5) {
            hold(&db, id, "case 1").await;
        }
        for _ in 0..150 {
            let (mut search, visibility) = random_search(&mut rng);
            let visibility = visibility.as_ref();
            let wanted =
                all.iter().filter(|it| is_match(it, &search) && is_visible(it, visibility));
            let expected: Vec<u64> = wanted.map(|it| it.recording).collect();
            let mut found = Vec::new();
            loop {
                let page = db.search_recordings(MAIN, visibility, &search).await;
                let page = page.unwrap_or_else(|error| panic!("{search:?}: {error}"));
                found.extend(page.recordings.iter().map(|it| it.id));
                let Some(last) = page.recordings.last().filter(|_| page.has_more) else { break };
                (search.after_started_at_ms, search.after_id) = (last.started_at_ms, last.id);
            }
            assert_eq!(found, expected, "{search:?} {visibility:?}");

            let one = &all[rng.usize(..all.len())];
            let shown = db.recording(MAIN, visibility, one.recording).await.expect("it succeeds");
            let file =
                db.recording_file(MAIN, visibility, one.recording).await.expect("so does it");
            assert_eq!([shown.is_some(), file.is_some()], [is_visible(one, visibility); 2]);
        }
        let nobody = HistoryVisibility::default();
        let change = LegalHoldChange { id: 5, reason: String::new() };
        assert_eq!(db.set_legal_hold(MAIN, Some(&nobody), &change).await, Ok(None));
        assert_eq!(db.delete_recording(MAIN, Some(&nobody), 1).await, Ok(None));
        assert_eq!(stored_ids(&db).await.len(), all.len());
    }
}

#[tokio::test]
async fn longest_retention_applies_and_a_legal_hold_overrides_it() {
    let days_by_queue = [("short", 1), ("long", 30), ("forever", 0)];
    let days_by_queue = days_by_queue.map(|(queue, days)| (queue.to_owned(), days)).into();
    let rules = RecordingExpiry { default_days: 10, days_by_queue, cursor: String::new() };
    let queues: [&[&str]; 6] = [
        &["short"],
        &["other", "short"],
        &[],
        &["long", "short"],
        &["long", "forever"],
        &["short"],
    ];
    for test in TestDatabase::both() {
        let db = test.open();
        let recording = |(id, queues)| RecordingRecord { queues: names(queues), ..ended(id) };
        let more = (10..15).map(|id| (id, queues[0]));
        store(&db, "", (1..).zip(queues).chain(more).map(recording)).await;
        store(&db, "acme", [ended(1)]).await;
        publish_all(&db).await;
        store(&db, "", [started(&ended(7))]).await;
        hold(&db, 6, "case 1").await;
        let kept_after = async |days: u64| {
            let now_ms = START_MS + days * DAY_MS;
            while db.expire_recordings(MAIN, &rules, now_ms).await.expect("it succeeds").has_more {}
            stored_ids(&db).await
        };
        assert_eq!(kept_after(1).await.len(), 12, "the period starts at the end");
        assert_eq!(kept_after(2).await, [2, 3, 4, 5, 6, 7], "a deleted queue has the default");
        assert_eq!(kept_after(11).await, [4, 5, 6, 7]);
        assert_eq!(kept_after(31).await, [5, 6, 7]);
        let refused = db.delete_recording(MAIN, None, 6).await.expect("it succeeds");
        assert_eq!(refused.map(|it| it.legal_hold).as_deref(), Some("case 1"));
        assert_eq!(kept_after(31).await, [5, 6, 7]);
        hold(&db, 6, "").await;
        assert_eq!(kept_after(31).await, [5, 7]);
        let counts = "SELECT (SELECT COUNT(*) FROM recording_files),
            (SELECT COUNT(*) FROM recording_jobs WHERE kind = 'delete_file'),
            (SELECT COUNT(*) FROM recordings WHERE tenant = 'acme')";
        assert_eq!(select(&db, counts).await, ["1|10|1"]);
    }
}

#[tokio::test]
async fn erasure_deletes_the_persons_recordings_when_no_legal_hold_keeps_them() {
    let own = |id| RecordingRecord { caller: PERSON.into(), ..ended(id) };
    let called =
        RecordingRecord { direction: "outbound".into(), number: PERSON.into(), ..ended(2) };
    let mut transferred = ended(3);
    transferred.timeline[0].party = PERSON.into();
    let refused = RecordingRecord { discard: true, ..ended(7) };
    for test in TestDatabase::both() {
        let db = test.open();
        store(&db, "", [own(1), called.clone(), transferred.clone(), own(4)]).await;
        store(&db, "acme", [own(1)]).await;
        publish_all(&db).await;
        store(&db, "", [started(&own(5)), started(&own(6)), started(&refused)]).await;
        for id in [4, 6, 7] {
            hold(&db, id, "case 1").await;
        }

        assert_eq!(erase(&db).await.held_recordings, [4, 6]);
        // The callback of call 1 has a recording of its own, which was still on its way.
        let callback = RecordingRecord { recording: 8, ..own(1) };
        store(&db, "", [own(5), own(6), refused.clone(), callback]).await;
        assert_eq!(stored_ids(&db).await, [3, 4, 6, 7]);
        let keys = "SELECT substr(recording_id, 16) FROM recording_files ORDER BY 1";
        assert_eq!(select(&db, keys).await, ["3", "4"]);
        assert_eq!(get(&db, 3).await.expect("it is kept").timeline[0].party, "");
        assert_eq!(get(&db, 6).await.expect("it is kept").caller, PERSON);
        assert_eq!(erase(&db).await.held_recordings, [4, 6], "each erasure reports the holds");

        hold(&db, 4, "case 1").await;
        assert_eq!(stored_ids(&db).await, [3, 4, 6, 7]);
        for id in [4, 6, 7] {
            hold(&db, id, "").await;
        }
        assert_eq!(stored_ids(&db).await, [3]);
        assert_eq!(erase(&db).await.found.unwrap_or_default().calls, []);
        assert_eq!(
            select(&db, "SELECT tenant FROM recordings WHERE caller LIKE '%555123'").await,
            ["acme"]
        );
        let jobs = "SELECT COUNT(*) FROM recording_jobs WHERE kind = 'delete_chunks'";
        assert_eq!(select(&db, jobs).await, ["8"], "no recording keeps its chunks");
    }
}
