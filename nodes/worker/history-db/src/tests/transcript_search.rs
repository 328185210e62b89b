//! Tests searches and reports of transcripts on both engines, which must give the same results.

mod reports;

use api_types::v1::{
    ConversationMetrics, GetRecordingTranscriptRequest, GetVoicemailTranscriptRequest,
    HistoryVisibility, RecordingRecord, SearchTranscriptsRequest, Transcript, TranscriptQueryTask,
    TranscriptSegment, VoicemailRecord, VoicemailState, transcript_query_result::Reply,
    transcript_query_task::Query,
};

use super::*;
use crate::{Dialect, Error, testing::TestDatabase, transcripts};

const DAY_MS: u64 = 86_400_000;
/// A time at which every job is due.
const LATER_MS: u64 = 4_000_000_000_000;

/// Returns a recording of the call with the same ID, in the queue `support`.
pub(super) fn recording(id: u64, start_ms: u64, agents: &[&str]) -> RecordingRecord {
    RecordingRecord {
        recording: id,
        call: id,
        call_started_at_ms: start_ms,
        started_at_ms: start_ms,
        ended_at_ms: start_ms + 60_000,
        queues: vec!["support".into()],
        agents: agents.iter().map(|agent| (*agent).to_owned()).collect(),
        ..RecordingRecord::default()
    }
}

/// Returns a transcript in which the customer and an agent take turns, ten seconds apart.
pub(super) fn dialogue(language: &str, turns: &[&str], categories: &[&str]) -> Transcript {
    let segment = |(index, text): (usize, &&str)| TranscriptSegment {
        offset_ms: index as u64 * 10_000,
        duration_ms: 5_000,
        speaker: ["customer", "agent"][index % 2].into(),
        text: (*text).to_owned(),
        ..TranscriptSegment::default()
    };
    Transcript {
        language: language.into(),
        segments: turns.iter().enumerate().map(segment).collect(),
        categories: categories.iter().map(|name| (*name).to_owned()).collect(),
        metrics: Some(ConversationMetrics {
            conversation_ms: 50_000,
            customer_talk_ms: 10_000,
            agent_talk_ms: 30_000,
            agent_talk_share: Some(0.75),
            silence_ms: 4_000,
            customer_interruptions: 1,
            agent_interruptions: 2,
        }),
        ..Transcript::default()
    }
}

/// Stores a ready recording whose transcript is pending.
pub(super) async fn queue(db: &Database, tenant: &str, recording: RecordingRecord) {
    let id = recording.recording;
    append(db, "c", vec![record(tenant, START_MS, Kind::Recording(recording))]).await;
    let mut tx = db.begin().await.expect("a transaction starts");
    let sql = "UPDATE stored_recordings SET state = 'ready', duration_ms = 60000";
    tx.execute(sql, &[]).await.expect("the recording is marked");
    transcripts::queue_recording(&mut tx, TenantName::new(tenant), id, START_MS)
        .await
        .expect("the job is queued");
    tx.commit().await.expect("the transaction commits");
}

/// Completes the tenant's one pending transcript of a recording.
pub(super) async fn publish(db: &Database, tenant: &str, transcript: &Transcript) {
    let job = db
        .claim_recording_transcript(TenantName::new(tenant), LATER_MS)
        .await
        .expect("the claim succeeds");
    let job = job.expect("a job is due");
    assert_eq!(db.publish_transcript(&job, transcript, &[], LATER_MS).await, Ok(true));
}

async fn add(db: &Database, tenant: &str, recording: RecordingRecord, transcript: Transcript) {
    queue(db, tenant, recording).await;
    publish(db, tenant, &transcript).await;
}

async fn add_voicemail(db: &Database, id: u64, [queue, agent]: [&str; 2], text: &str) {
    let voicemail = VoicemailRecord {
        message: id,
        call: id,
        queue: queue.into(),
        agent: agent.into(),
        left_ms: START_MS + id,
        length_ms: 5_000,
        state: VoicemailState::New.into(),
        ..VoicemailRecord::default()
    };
    append(db, "c", vec![record("", START_MS + id, Kind::Message(voicemail))]).await;
    let job = db.claim_voicemail_transcript(MAIN, id, LATER_MS).await;
    let job = job.expect("the claim succeeds").expect("the job is due");
    let transcript = Transcript { metrics: None, ..dialogue("en", &[text], &[]) };
    assert_eq!(db.publish_transcript(&job, &transcript, &[], LATER_MS).await, Ok(true));
}

fn task(query: Query) -> TranscriptQueryTask {
    let (tenant, language) = ("main".into(), "en".into());
    TranscriptQueryTask { tenant, language, page_size: 3, query: Some(query), ..Default::default() }
}

fn filtered(query: &str, change: fn(&mut SearchTranscriptsRequest)) -> TranscriptQueryTask {
    let mut request = SearchTranscriptsRequest { query: query.into(), ..Default::default() };
    change(&mut request);
    task(Query::Search(request))
}

fn search(query: &str) -> TranscriptQueryTask {
    filtered(query, |_| {})
}

fn as_team(task: TranscriptQueryTask, agents: &[&str], queues: &[&str]) -> TranscriptQueryTask {
    let [agents, queues] =
        [agents, queues].map(|names| names.iter().map(|name| (*name).to_owned()).collect());
    let visibility = Some(HistoryVisibility { agents, queues, ..HistoryVisibility::default() });
    TranscriptQueryTask { visibility, ..task }
}

async fn reply(db: &Database, task: &TranscriptQueryTask) -> Option<Reply> {
    db.query_transcripts(task).await.expect("the query succeeds").reply
}

/// Returns the transcripts of all pages.
async fn results(db: &Database, mut task: TranscriptQueryTask) -> Vec<Transcript> {
    let mut found = Vec::new();
    loop {
        let result = db.query_transcripts(&task).await.expect("the search succeeds");
        let Some(Reply::Transcripts(page)) = result.reply else { panic!("this is not a page") };
        assert!(result.next.is_none() || page.transcripts.len() == task.page_size as usize);
        found.extend(page.transcripts);
        task.after = result.next;
        if task.after.is_none() {
            return found;
        }
    }
}

async fn calls(db: &Database, task: TranscriptQueryTask) -> Vec<u64> {
    results(db, task).await.iter().map(|transcript| transcript.call_id).collect()
}

#[tokio::test]
async fn alternatives_exclusions_and_hyphens_are_understood() {
    let longest = format!("{} OR ", "абвгдежзик".repeat(6)).repeat(7) + "wifi";
    for test in TestDatabase::both() {
        let db = test.open();
        for (id, language, turns) in [
            (1, "en", &["Cancel my appointment.", "I will send an E-mail."][..]),
            (2, "en", &["Cancel my order, my Wi-Fi is slow.", "I am not able to."]),
            (3, "en", &["I want a refund for my wifi.", "What is your email address?"]),
            (4, "de", &["Meine E-Mail-Adresse ist falsch.", "Wir stornieren den Termin."]),
            (5, "ru", &["Вай-Фай не работает."]),
            (6, "en", &["My e-mail address has changed."]),
        ] {
            let recording = recording(id, START_MS + id, &["anna"]);
            add(&db, "main", recording, dialogue(language, turns, &[])).await;
        }

        for (query, expected) in [
            ("cancel OR refund", &[3, 2, 1][..]),
            ("cancel OR refund wifi", &[3, 2]),
            ("\"my order\" OR Termine", &[4, 2]),
            ("cancel -appointments", &[2]),
            ("cancel OR refund -order -appointment", &[3]),
            ("cancel -\"my order\"", &[1]),
            ("cancel -\"order my appointment\"", &[2, 1]),
            ("cancel -cancel", &[]),
            ("email", &[6, 4, 3, 1]),
            ("e-mails", &[6, 4, 3, 1]),
            ("wifi", &[3, 2]),
            ("Wi-Fi", &[3, 2]),
            ("вайфай", &[5]),
            ("\"email address\"", &[6, 3]),
            ("cancel -email", &[2]),
            ("cancel OR refund -wi-fi", &[1]),
            // Two words without a hyphen are not one word.
            ("notable", &[]),
            ("cancel -notable", &[2, 1]),
            (&longest, &[3]),
        ] {
            assert_eq!(calls(&db, search(query)).await, expected, "{query}, {:?}", db.dialect());
        }
        let by_customer = filtered("cancel -email", |it| it.speaker = "customer".into());
        assert_eq!(calls(&db, by_customer).await, [2, 1]);
        let found = results(&db, search("email cancel")).await;
        let highlights: Vec<_> =
            found[0].segments.iter().map(|it| it.highlights.concat()).collect();
        assert_eq!(highlights, ["Cancel", "E-mail"]);
    }
}

#[tokio::test]
async fn words_and_phrases_are_found_in_every_language() {
    for test in TestDatabase::both() {
        let db = test.open();
        for (id, language, turns) in [
            (1, "en", &["I am cancelling my order.", "I can offer a refund."][..]),
            (2, "en", &["Where is my order?", "Shall I cancel it?", "No, cancel nothing."]),
            (3, "de", &["Meine Rechnungen sind falsch.", "Das tut mir leid."]),
            (4, "ru", &["Я хочу отменить заказы."]),
            (5, "en", &["one two three, and two three four", "five", "six"]),
            (6, "fr", &["Ma facture est fausse."]),
        ] {
            let recording = recording(id, START_MS + id, &["anna"]);
            add(&db, "main", recording, dialogue(language, turns, &[])).await;
        }
        add(&db, "acme", recording(9, START_MS, &["anna"]), dialogue("en", &["cancel"], &[])).await;

        for (query, expected) in [
            ("CANCEL", &[2, 1][..]),
            ("cancel refund", &[1]),
            ("\"cancel my order\"", &[1]),
            ("\"my order\" where", &[2]),
            ("\"order my\"", &[]),
            ("Rechnung", &[3]),
            ("заказ", &[4]),
            ("facture", &[6]),
            ("absent", &[]),
            ("\"three and two three four\"", &[5]),
            // Each run of three words occurs, but the whole phrase does not.
            ("\"one two three four\"", &[]),
            // A phrase does not continue in the next segment.
            ("\"four five\"", &[]),
            ("\"four six\"", &[]),
            // The syntax of FTS5, tsquery, LIKE and SQL is plain text.
            ("!refund & cancel:", &[1]),
            ("\"refund* | (absent)\"", &[]),
            ("can% ref_nd", &[]),
            ("refund'; --\\", &[1]),
            ("", &[6, 5, 4, 3, 2, 1]),
        ] {
            assert_eq!(calls(&db, search(query)).await, expected, "{query}, {:?}", db.dialect());
        }
        assert_eq!(calls(&db, filtered("cancel", |it| it.speaker = "agent".into())).await, [2]);
        for query in ["cancel", ""] {
            let of_acme = TranscriptQueryTask { tenant: "acme".into(), ..search(query) };
            assert_eq!(calls(&db, of_acme).await, [9]);
        }
        for query in ["\"cancel", "?!", "-cancel", "(cancel OR refund)", &"word ".repeat(200)] {
            let error = db.query_transcripts(&search(query)).await.expect_err(query);
            assert!(matches!(error, Error::InvalidRequest(why) if why.starts_with("query: ")));
        }

        let found = results(&db, search("cancel")).await;
        let hits = found.iter().flat_map(|transcript| &transcript.segments);
        let hits: Vec<_> = hits.map(|it| (it.offset_ms, it.highlights.concat())).collect();
        let expected = [(10_000, "cancel"), (20_000, "cancel"), (0, "cancelling")];
        assert_eq!(hits, expected.map(|(offset_ms, word)| (offset_ms, word.to_owned())));

        db.delete_recording(MAIN, None, 1).await.expect("the recording is deleted");
        assert_eq!(calls(&db, search("cancel")).await, [2]);
        assert_eq!(select(&db, "SELECT COUNT(*) FROM transcript_index").await, ["6"]);
        if db.dialect() == Dialect::Sqlite {
            let check = "INSERT INTO transcript_tokens (transcript_tokens, rank)
                VALUES ('integrity-check', 1)";
            let mut tx = db.begin().await.expect("a transaction starts");
            tx.execute(check, &[]).await.expect("the index matches its table");
        }
    }
}

#[tokio::test]
async fn pages_cross_days_and_periods_without_losing_a_transcript() {
    for test in TestDatabase::both() {
        let db = test.open();
        let midnight_ms = START_MS - START_MS % DAY_MS;
        let days_ago = [900, 200, 70, 8, 7, 3, 3, 3, 3, 1, 0];
        for (id, days) in (1..).zip(days_ago) {
            let recording = recording(id, midnight_ms - days * DAY_MS, &["anna"]);
            add(&db, "main", recording, dialogue("en", &["hello"; 7], &[])).await;
        }
        assert_eq!(calls(&db, search("hello")).await, Vec::from_iter((1..=11).rev()));
        let (from_ms, until_ms) = (midnight_ms - 8 * DAY_MS + 1, midnight_ms - DAY_MS);
        let found =
            results(&db, TranscriptQueryTask { from_ms, until_ms, ..search("hello") }).await;
        assert_eq!(found.iter().map(|it| it.call_id).collect::<Vec<_>>(), [9, 8, 7, 6, 5]);
        assert!(found.iter().all(|transcript| transcript.segments.len() == 5));
    }
}

#[tokio::test]
async fn filters_and_teams_limit_what_is_found() {
    for test in TestDatabase::both() {
        let db = test.open();
        for (id, agents, categories) in
            [(1, &["anna", "ben"][..], &["churn"][..]), (2, &["ben"], &[]), (3, &[], &[])]
        {
            let transcript = dialogue("en", &["hello"], categories);
            add(&db, "main", recording(id, START_MS + id, agents), transcript).await;
        }
        add_voicemail(&db, 4, ["sales", ""], "hello").await;
        add_voicemail(&db, 5, ["", "anna"], "hello").await;
        queue(&db, "main", recording(6, START_MS, &["anna"])).await;

        let many: Vec<String> = (0..300).map(|number| format!("agent{number}")).collect();
        let many: Vec<&str> = many.iter().map(String::as_str).chain(["anna"]).collect();
        for (task, expected) in [
            (search("hello"), &[5, 4, 3, 2, 1][..]),
            (filtered("hello", |it| it.source = "voicemail".into()), &[5, 4]),
            (TranscriptQueryTask { without_voicemail: true, ..search("hello") }, &[3, 2, 1]),
            (filtered("", |it| it.category = "churn".into()), &[1]),
            (filtered("hello", |it| it.agent = "anna".into()), &[5, 1]),
            (filtered("hello", |it| it.queue = "sales".into()), &[4]),
            (filtered("hello", |it| it.call_id = 2), &[2]),
            (as_team(search("hello"), &["anna"], &[]), &[5, 1]),
            (as_team(search(""), &["kim"], &["support", "sales"]), &[4, 3]),
            (as_team(search("hello"), &many, &[]), &[5, 1]),
            (as_team(search("hello"), &[], &[]), &[]),
        ] {
            assert_eq!(calls(&db, task.clone()).await, expected, "{task:?}");
        }

        let get = |id| task(Query::Recording(GetRecordingTranscriptRequest { id }));
        let expected = Transcript {
            tenant: "main".into(),
            source: "recording".into(),
            recording_id: 1,
            call_id: 1,
            state: "ready".into(),
            started_at_ms: START_MS + 1,
            duration_ms: 60_000,
            queue: "support".into(),
            agent: "ben".into(),
            ..dialogue("en", &["hello"], &["churn"])
        };
        let of_anna = |task| as_team(task, &["anna"], &["support"]);
        assert_eq!(reply(&db, &of_anna(get(1))).await, Some(Reply::Transcript(expected)));
        assert_eq!(reply(&db, &of_anna(get(2))).await, None);
        assert_eq!(
            reply(&db, &TranscriptQueryTask { tenant: "acme".into(), ..get(1) }).await,
            None
        );
        let pending = reply(&db, &get(6)).await;
        assert!(matches!(pending, Some(Reply::Transcript(it)) if it.state == "pending"));
        let voicemail = task(Query::Voicemail(GetVoicemailTranscriptRequest { id: 4 }));
        let Some(Reply::Transcript(found)) = reply(&db, &voicemail).await else {
            panic!("no text")
        };
        assert_eq!((found.voicemail_id, found.segments.len(), found.metrics), (4, 1, None));
    }
}
