//! Tests of the transcripts' queue and deletion. The worker's tests cover them with an engine.

use std::collections::BTreeSet;

use api_types::v1::{Transcript, TranscriptSegment, VoicemailRecord, VoicemailState};

use super::*;
use crate::transcripts::{JOB_LIFETIME_MS, TranscriptJob, TranscriptSource};

const STATES: &str = "SELECT COALESCE(recording_id, 'voicemail'), voicemail_id, state
    FROM stored_transcripts WHERE tenant = 'main' ORDER BY 1, 2";

fn voicemail(tenant: &str, id: u64, state: VoicemailState, caller: &str) -> Record {
    let voicemail = VoicemailRecord {
        message: id,
        call: 100 + id,
        queue: "support".into(),
        caller: caller.into(),
        left_ms: START_MS,
        length_ms: 5_000,
        state: state.into(),
        ..VoicemailRecord::default()
    };
    let at_ms = if state == VoicemailState::New { START_MS } else { START_MS + 1 };
    record(tenant, at_ms, Kind::Message(voicemail))
}

fn segments(party: &str) -> Vec<TranscriptSegment> {
    let (speaker, party, text) = ("agent".into(), party.into(), "a secret refund".into());
    vec![TranscriptSegment { speaker, party, text, ..TranscriptSegment::default() }]
}

async fn claim_transcript(db: &Database, now_ms: u64) -> Option<TranscriptJob> {
    db.claim_recording_transcript(MAIN, now_ms).await.expect("the claim succeeds")
}

async fn claim_voicemail(db: &Database, id: u64) -> TranscriptJob {
    let claimed = db.claim_voicemail_transcript(MAIN, id, LATER_MS).await;
    claimed.expect("the claim succeeds").expect("the job is due")
}

async fn finish(db: &Database, job: &TranscriptJob, party: &str) -> bool {
    let transcript = Transcript {
        language: "en".into(),
        segments: segments(party),
        categories: names(&["refunds"]),
        ..Transcript::default()
    };
    let events = names(&["transcript.ready"]);
    let webhooks = [WebhookSubscription { name: "crm".into(), events, ..Default::default() }];
    let published = db.publish_transcript(job, &transcript, &webhooks, LATER_MS).await;
    published.expect("the transaction succeeds")
}

/// Counts the transcripts, segments, categories, index entries and jobs of the tenant `main`.
async fn counts(db: &Database) -> String {
    let counts = [
        "stored_transcripts",
        "stored_transcript_segments",
        "stored_transcript_categories",
        "transcript_index",
        "transcript_jobs",
    ]
    .map(|table| format!("(SELECT COUNT(*) FROM {table} WHERE tenant = 'main')"));
    select(db, &format!("SELECT {}", counts.join(", "))).await.concat()
}

#[tokio::test]
async fn a_job_survives_lost_workers_and_failures_and_is_published_once() {
    for test in TestDatabase::both() {
        let db = test.open();
        store(&db, "", [RecordingRecord { language: "de".into(), ..ended(1) }]).await;
        assert_eq!(claim_transcript(&db, LATER_MS).await, None);
        publish_all(&db).await;
        let due = db.due_transcripts(LATER_MS).await.expect("the query succeeds");
        assert_eq!(
            (due.due_tenants, due.backlog, due.backlog_since_ms),
            (names(&["main"]), 1, LATER_MS)
        );
        assert_eq!(
            db.claim_recording_transcript(TenantName::new("acme"), LATER_MS).await,
            Ok(None)
        );

        // The first worker saves a draft, renews its lease once and then stalls.
        let mut lost = claim_transcript(&db, LATER_MS).await.expect("the job is due");
        assert_eq!((lost.source_id, lost.language.as_str()), (1, "de"));
        (lost.turns_done, lost.draft) = (3, segments("anna"));
        assert_eq!(db.save_transcript_draft(&mut lost).await, Ok(true));
        assert_eq!(db.renew_transcript_job(&lost, LATER_MS + 10_000).await, Ok(true));
        assert_eq!(claim_transcript(&db, LATER_MS + 24_999).await, None);
        let mut now_ms = LATER_MS + 25_000;
        let mut job = claim_transcript(&db, now_ms).await.expect("the lease has expired");
        assert_eq!((job.turns_done, &job.draft), (3, &lost.draft));
        assert_eq!(db.save_transcript_draft(&mut lost).await, Ok(false));
        assert!(!finish(&db, &lost, "anna").await);

        for delay_ms in [4_000, 8_000, 16_000] {
            assert_eq!(db.retry_transcript_job(&job, "engine down", now_ms).await, Ok(()));
            now_ms += delay_ms;
            assert_eq!(claim_transcript(&db, now_ms - 1).await, None);
            job = claim_transcript(&db, now_ms).await.expect("the delay has passed");
        }
        let state = "SELECT state, error FROM stored_transcripts";
        assert_eq!(select(&db, state).await, ["pending|engine down"]);
        assert_eq!(
            [finish(&db, &job, "anna").await, finish(&db, &job, "anna").await],
            [true, false]
        );
        assert_eq!(select(&db, state).await, ["ready|-"]);
        assert_eq!(counts(&db).await, "1|1|1|1|0");

        let sql = "SELECT body FROM webhook_deliveries WHERE event_type = 'transcript.ready'";
        let events = select(&db, sql).await;
        let [body] = events.as_slice() else { panic!("expected one event: {events:?}") };
        assert!(!body.contains("secret"), "{body}");
        let event: serde_json::Value = serde_json::from_str(body).expect("the body is JSON");
        let manual = include_str!("../../../../../../docs/guides/integrators/webhooks.md");
        let row = manual.lines().find(|row| row.starts_with("| `transcript.ready`"));
        let fields = row.expect("the manual lists the event").split('`').skip(3).step_by(2);
        let documented: BTreeSet<&str> = fields.chain(["tenant", "call_id"]).collect();
        let data = event["data"].as_object().expect("the data is an object");
        assert_eq!(data.keys().map(String::as_str).collect::<BTreeSet<_>>(), documented);

        // Late audio replaces the transcript.
        store(&db, "", [ended(2)]).await;
        for now_ms in [LATER_MS, LATER_MS + 1] {
            let assembly = claim(&db, now_ms).await.pop().expect("the assembly is due");
            let file = announce(&db, &assembly, &now_ms.to_string(), 0).await;
            let again = JobOutcome::Again { delay_ms: 1, state: Default::default(), error: None };
            assert_eq!(db.publish_recording(&assembly, &file, &again, &[], now_ms).await, Ok(true));
            assert_eq!(counts(&db).await, "2|1|1|1|1");
            let job = claim_transcript(&db, now_ms).await.expect("the job is due");
            assert!(finish(&db, &job, "anna").await);
        }
    }
}

#[tokio::test]
async fn a_transcript_is_deleted_with_its_recording_unless_it_is_held() {
    for test in TestDatabase::both() {
        let db = test.open();
        let of_person = |id| RecordingRecord { caller: PERSON.into(), ..ended(id) };
        let transferred = RecordingRecord { agents: names(&["anna", PERSON]), ..ended(5) };
        let all = [ended(1), started(&ended(2)), of_person(3), of_person(4), transferred];
        store(&db, "", all).await;
        publish_all(&db).await;
        while let Some(job) = claim_transcript(&db, LATER_MS).await {
            assert!(finish(&db, &job, if job.source_id == 5 { PERSON } else { "anna" }).await);
        }
        store(&db, "", [ended(6)]).await;
        publish_all(&db).await;
        let mut in_flight = claim_transcript(&db, LATER_MS).await.expect("the job is due");
        assert_eq!(counts(&db).await, "6|5|5|5|1");

        for id in [1, 6] {
            assert!(db.delete_recording(MAIN, None, id).await.expect("it succeeds").is_some());
        }
        assert_eq!(db.save_transcript_draft(&mut in_flight).await, Ok(false));
        assert!(!finish(&db, &in_flight, "anna").await);
        store(&db, "", [RecordingRecord { discard: true, ..ended(2) }]).await;
        assert_eq!(counts(&db).await, "3|3|3|3|0");

        hold(&db, 4, "court order").await;
        erase(&db).await;
        let parties = "SELECT t.recording_id, t.agent, s.party FROM stored_transcripts t
            JOIN stored_transcript_segments s USING (transcript_id) ORDER BY 1";
        let expected = ["0000000000000004|anna|anna", "0000000000000005|anna|-"];
        assert_eq!(select(&db, parties).await, expected);

        let rules = RecordingExpiry { default_days: 1, ..RecordingExpiry::default() };
        db.expire_recordings(MAIN, &rules, LATER_MS + DAY_MS).await.expect("it succeeds");
        assert_eq!(select(&db, STATES).await, ["0000000000000004|-|ready"]);
        hold(&db, 4, "").await;
        assert_eq!(counts(&db).await, "0|0|0|0|0");
    }
}

#[tokio::test]
async fn change_feed_reports_the_categories_of_a_transcript_and_their_deletion() {
    use crate::tests::{answered_call, cdr, change_feed::FeedClient};

    for test in TestDatabase::both() {
        let db = test.open();
        let mut client = FeedClient::default();
        let mut categories = async || -> Vec<Vec<String>> {
            client.sync(&db).await.into_iter().map(|contact| contact.categories).collect()
        };
        store(&db, "", [ended(1)]).await;
        append(&db, "c", vec![cdr("", answered_call(1, START_MS))]).await;
        publish_all(&db).await;
        assert_eq!(categories().await, [names(&[])]);

        let job = claim_transcript(&db, LATER_MS).await.expect("the job is due");
        assert!(finish(&db, &job, "anna").await);
        assert_eq!(categories().await, [names(&["refunds"])]);

        assert!(db.delete_recording(MAIN, None, 1).await.expect("it succeeds").is_some());
        assert_eq!(categories().await, [names(&[])]);
    }
}

#[tokio::test]
async fn a_transcript_is_deleted_with_its_voicemail_and_stays_deleted() {
    for test in TestDatabase::both() {
        let db = test.open();
        let left =
            |id| voicemail("", id, VoicemailState::New, if id == 3 { PERSON } else { "100" });
        let deleted = |id| voicemail("", id, VoicemailState::Deleted, "100");
        let of_acme = voicemail("acme", 1, VoicemailState::New, PERSON);
        append(&db, "c", vec![left(1), left(2), left(3), left(4), left(4), of_acme]).await;
        let due = db.due_transcripts(LATER_MS).await.expect("the query succeeds");
        let mut listed: Vec<_> = due.due_voicemails.iter().map(|it| (&*it.tenant, it.id)).collect();
        listed.sort_unstable();
        assert_eq!(listed, [("acme", 1), ("main", 1), ("main", 2), ("main", 3), ("main", 4)]);
        for id in [1, 3, 4] {
            assert!(finish(&db, &claim_voicemail(&db, id).await, "").await);
        }
        let in_flight = claim_voicemail(&db, 2).await;

        append(&db, "c", vec![deleted(1), deleted(2), deleted(5)]).await;
        erase(&db).await;
        assert!(!finish(&db, &in_flight, "").await);
        append(&db, "c", (1..=5).map(left).collect()).await;
        assert_eq!(select(&db, STATES).await, ["voicemail|4|ready"]);
        assert_eq!(counts(&db).await, "1|1|1|1|0");
        let others = "SELECT state FROM stored_transcripts WHERE tenant = 'acme'";
        assert_eq!(select(&db, others).await, ["pending"]);
    }
}

#[tokio::test]
async fn jobs_expire_fail_or_are_discarded() {
    for test in TestDatabase::both() {
        let db = test.open();
        let left = (1..=3).map(|id| voicemail("", id, VoicemailState::New, "100"));
        append(&db, "c", left.collect()).await;
        store(&db, "", [ended(1)]).await;
        publish_all(&db).await;
        let discarded = db.discard_pending_transcripts(MAIN, TranscriptSource::Recording).await;
        assert_eq!(discarded, Ok(false));
        let refused = claim_voicemail(&db, 1).await;
        assert_eq!(db.retry_transcript_job(&refused, "refused", START_MS).await, Ok(()));
        claim_voicemail(&db, 2).await;

        let backlog = async |now_ms| db.due_transcripts(now_ms).await.map(|due| due.backlog);
        assert_eq!(backlog(START_MS + JOB_LIFETIME_MS).await, Ok(3));
        assert_eq!(backlog(START_MS + JOB_LIFETIME_MS + 1).await, Ok(0));
        // No worker has ever tried the third voicemail.
        assert_eq!(select(&db, STATES).await, ["voicemail|1|failed", "voicemail|2|failed"]);

        append(&db, "c", vec![voicemail("", 1, VoicemailState::Deleted, "100")]).await;
        assert_eq!(backlog(crate::value::system_time_ms() + 91 * DAY_MS).await, Ok(0));
        assert_eq!(select(&db, "SELECT COUNT(*) FROM deleted_voicemails").await, ["0"]);
    }
}
