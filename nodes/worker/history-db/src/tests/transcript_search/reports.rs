//! Tests the reports of categories and of unmatched speech, and the categories of contacts.

use api_types::v1::{
    ContactRecord, ContactSearchQuery, EraseHistoryTask, ErasedCall, ExpireHistoryTask,
    GetCategoryReportRequest, GetContactRequest, GetUnmatchedSpeechReportRequest, HistoryQueryTask,
    RecognitionOutcome, SearchContactsRequest, StepRecord, Tombstone, Utterance,
    erase_history_task::Step, history_query_result, history_query_task,
};

use super::*;

/// Returns each row of the category report, and then the total, as `category calls share`.
async fn categories(db: &Database, task: &TranscriptQueryTask) -> Vec<String> {
    let Some(Reply::CategoryReport(report)) = reply(db, task).await else { panic!("no report") };
    let rows = report.rows.iter().chain(&report.total);
    rows.map(|row| format!("{} {} {}", row.category, row.calls, row.share.unwrap_or(0.0))).collect()
}

/// Returns the contacts of all pages, which have one contact each.
async fn contacts(db: &Database, query: history_query_task::Query) -> Vec<ContactRecord> {
    let (tenant, query) = ("main".into(), Some(query));
    let mut task = HistoryQueryTask { tenant, page_size: 1, query, ..Default::default() };
    let mut found = Vec::new();
    loop {
        let result = db.answer(&task).await.expect("the query succeeds");
        match result.reply {
            Some(history_query_result::Reply::Contacts(page)) => found.extend(page.contacts),
            Some(history_query_result::Reply::Contact(contact)) => found.push(contact),
            other => panic!("{other:?} has no contacts"),
        }
        task.after = result.next;
        if task.after.is_none() {
            return found;
        }
    }
}

#[tokio::test]
async fn categories_tag_contacts_and_count_each_call_once() {
    for test in TestDatabase::both() {
        let db = test.open();
        // Call 2 has two recordings.
        for (tenant, id, call, agent, names) in [
            ("main", 1, 1, "anna", &["churn", "praise"][..]),
            ("main", 2, 2, "ben", &["churn"]),
            ("main", 3, 2, "ben", &["churn"]),
            ("main", 4, 4, "ben", &[]),
            ("main", 5, 5, "ben", &[]),
            ("acme", 4, 4, "anna", &["churn"]),
        ] {
            let recording = RecordingRecord { call, ..recording(id, START_MS, &[agent]) };
            add(&db, tenant, recording, dialogue("en", &["hello"], names)).await;
            append(&db, "c", vec![cdr(tenant, answered_call(call, START_MS))]).await;
        }
        add_voicemail(&db, 6, ["support", ""], "hello").await;

        let report = |agent: &str, queue: &str| {
            let (agent, queue) = (agent.to_owned(), queue.to_owned());
            let request = GetCategoryReportRequest { agent, queue, ..Default::default() };
            task(Query::CategoryReport(request))
        };
        for (task, expected) in [
            (report("", "support"), &["churn 2 0.5", "praise 1 0.25", " 4 1"][..]),
            (report("anna", ""), &["churn 1 1", "praise 1 1", " 1 1"]),
            (as_team(report("ben", ""), &["anna"], &["support"]), &[" 0 0"]),
            (TranscriptQueryTask { until_ms: START_MS, ..report("", "") }, &[" 0 0"]),
        ] {
            assert_eq!(categories(&db, &task).await, expected, "{task:?}");
        }

        // An agent filter selects another index than the category's.
        for agent in ["", "agent1"] {
            let (category, agent) = ("churn".into(), agent.into());
            let filter = Some(SearchContactsRequest { category, agent, ..Default::default() });
            let query = ContactSearchQuery { filter, ..Default::default() };
            let found = contacts(&db, history_query_task::Query::Search(query)).await;
            let names: Vec<String> = found.iter().map(|it| it.categories.join(" ")).collect();
            assert_eq!(names, ["churn", "churn praise"]);
        }
        let request = GetContactRequest { call_id: format!("{:016x}", 2), contact_id: 0 };
        let contact = contacts(&db, history_query_task::Query::Contact(request)).await.remove(0);
        let metrics = contact.conversation.expect("the call has been transcribed");
        assert_eq!(contact.categories, ["churn"]);
        assert_eq!((metrics.silence_ms, metrics.agent_talk_share), (8_000, Some(0.75)));
        let views = "SELECT COUNT(DISTINCT contact_id) FROM transcripts
            JOIN transcript_categories USING (transcript_id)
            JOIN transcript_segments USING (transcript_id) WHERE category = 'churn'";
        assert_eq!(select(&db, views).await, ["3"]);
    }
}

/// Returns the CDR of a call in which the caller said `text` to no avail, and then other things.
fn call_saying(call: u64, flow: &str, text: &str) -> CallRecord {
    let utterance = |text: &str, outcome: RecognitionOutcome, is_confirmation| Utterance {
        text: text.into(),
        outcome: outcome.into(),
        is_confirmation,
        ..Utterance::default()
    };
    let utterances = vec![
        utterance(text, RecognitionOutcome::NoMatch, false),
        utterance("", RecognitionOutcome::NoSpeech, false),
        utterance("perhaps", RecognitionOutcome::NoMatch, true),
        utterance("billing", RecognitionOutcome::Match, false),
    ];
    let step = StepRecord { flow: flow.into(), step: 2, utterances, ..StepRecord::default() };
    CallRecord { steps: vec![step], ..answered_call(call, START_MS + call * DAY_MS) }
}

async fn unmatched(db: &Database, task: &TranscriptQueryTask) -> Vec<String> {
    let Some(Reply::UnmatchedSpeech(report)) = reply(db, task).await else { panic!("no report") };
    report
        .rows
        .iter()
        .map(|it| format!("{} {} {} {}{}", it.flow, it.step, it.text, it.count, it.declined_intent))
        .collect()
}

#[tokio::test]
async fn unmatched_speech_is_grouped_and_goes_with_its_contact() {
    for test in TestDatabase::both() {
        let db = test.open();
        let mut records = vec![
            cdr("", call_saying(1, "menu", "my parcel")),
            cdr("", call_saying(2, "menu", "My parcel!")),
            cdr("", call_saying(3, "night", "a person")),
            cdr("acme", call_saying(1, "menu", "my parcel")),
        ];
        records.extend(records.clone());
        append(&db, "c", records).await;

        let report = |flow: &str| {
            let request =
                GetUnmatchedSpeechReportRequest { flow: flow.into(), ..Default::default() };
            task(Query::UnmatchedSpeech(request))
        };
        let (parcel, person) = ("menu 2 My parcel! 2", "night 2 a person 1");
        for (task, expected) in [
            (report(""), &[parcel, person][..]),
            (report("night"), &[person]),
            (TranscriptQueryTask { page_size: 1, ..report("") }, &[parcel]),
            (TranscriptQueryTask { from_ms: START_MS + 3 * DAY_MS, ..report("") }, &[person]),
            (as_team(report(""), &["agent1"], &[]), &[parcel, person]),
            (as_team(report(""), &["kim"], &["support"]), &[]),
        ] {
            assert_eq!(unmatched(&db, &task).await, expected, "{task:?}");
        }

        // The CDR of call 4 arrives after its erasure.
        let erased = |call| ErasedCall { caller: true, ..ErasedCall::new(call, START_MS) };
        let calls = [3, 4].into_iter().filter_map(|call| erased(call).completed()).collect();
        let step = Some(Step::Erase(Tombstone { calls, ..Tombstone::default() }));
        db.erase(&EraseHistoryTask { step }).await.expect("the calls are erased");
        append(&db, "c", vec![cdr("", call_saying(4, "menu", "my name is Ada"))]).await;
        let before_ms_by_tenant = [("main".to_owned(), START_MS + 2 * DAY_MS)].into();
        let expiry = ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 };
        db.expire(&expiry).await.expect("the first call expires");
        let rest = "SELECT tenant, text FROM unmatched_utterances ORDER BY tenant";
        assert_eq!(select(&db, rest).await, ["acme|my parcel", "main|My parcel!"]);
    }
}

#[tokio::test]
async fn unmatched_speech_includes_declined_offers() {
    // The caller is offered `close` for each text, and the step ends with `pressed`.
    let call = |call: u64, texts: &[&str], pressed: &str| {
        let offered = |text: &&str| Utterance {
            text: (*text).into(),
            outcome: RecognitionOutcome::Uncertain.into(),
            intent: "close".into(),
            ..Utterance::default()
        };
        let (utterances, pressed) = (texts.iter().map(offered).collect(), pressed.into());
        let step =
            StepRecord { flow: "menu".into(), step: 2, utterances, pressed, ..Default::default() };
        cdr("", CallRecord { steps: vec![step], ..answered_call(call, START_MS + call * DAY_MS) })
    };
    for test in TestDatabase::both() {
        let db = test.open();
        let records = vec![
            call(1, &["accepted"], "close"),
            call(2, &["corrected"], "open"),
            call(3, &["first try", "second try"], "close"),
            call(4, &["gave up"], ""),
        ];
        append(&db, "c", records).await;

        let report = task(Query::UnmatchedSpeech(GetUnmatchedSpeechReportRequest::default()));
        let expected =
            ["gave up", "first try", "corrected"].map(|it| format!("menu 2 {it} 1close"));
        assert_eq!(unmatched(&db, &report).await, expected);
    }
}
