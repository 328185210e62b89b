//! Tests that access to a call and to everything about it follows the teams that its agents were in
//! at the time, for new calls and for those that were stored before the upgrade.

use api_types::v1::{
    ContactSearchQuery, EvaluationReportQuery, GetCategoryReportRequest, GetContactRequest,
    GetRecordingTranscriptRequest, HistoryQueryTask, RecordingRecord, RecordingSearch,
    RecordingSpan, RecordingSpanKind, SearchTranscriptsRequest, TranscriptQueryTask,
    history_query_result, history_query_task, transcript_query_result, transcript_query_task,
};

use super::*;
use crate::{
    columns::parse_id,
    recordings::IndexEntry,
    tests::transcript_search::{dialogue, publish, queue, recording},
};

const HOUR_MS: u64 = 3_600_000;
const CALLS: [u64; 5] = [1, 2, 3, 4, 5];

/// Returns the supervisor of a team as a node describes them, with the team's current members.
fn supervisor(team: &str, members: &[&str]) -> HistoryVisibility {
    let user = format!("{team}-lead");
    let agents = members.iter().map(|name| (*name).to_owned()).chain([user.clone()]).collect();
    HistoryVisibility { agents, teams: vec![team.into()], user, ..HistoryVisibility::default() }
}

fn enters(agent: &str, team: &str, state: &str, at_ms: u64) -> Record {
    let mut record = state_change("", agent, ("absent", at_ms), (state, at_ms));
    if let Some(Kind::Agent(change)) = &mut record.kind {
        change.team = team.into();
    }
    record
}

/// Stores five calls, each with a recording, a transcript and an evaluation of each agent:
///
/// 1. Anna talks in `wealth`.
/// 2. Anna talks in `wealth`, and transfers to Rita in `retail`.
/// 3. Dora, who is in `wealth`, places a call.
/// 4. Dora talks in `wealth`, and is then deleted.
/// 5. Anna talks after her move to `retail`.
async fn store_calls(db: &Database) {
    let at = |call: u64| START_MS + call * HOUR_MS;
    let states = vec![
        enters("anna", "wealth", "ready", START_MS),
        enters("dora", "wealth", "ready", START_MS),
        enters("rita", "retail", "ready", START_MS),
        enters("dora", "", "absent", at(4) + HOUR_MS / 2),
        enters("anna", "retail", "talking", at(5)),
    ];
    append(db, "c", states).await;

    let mut placed = call_with(3, at(3), &[("+4930999", "", "", 50)]);
    placed.made_by = "dora".into();
    placed.segments[0].agent.clear();
    let calls: [(CallRecord, &[&str]); 5] = [
        (call_with(1, at(1), &[("anna", "wealth", "support", 50)]), &["anna"]),
        (
            call_with(2, at(2), &[("anna", "wealth", "support", 20), ("rita", "retail", "", 30)]),
            &["anna", "rita"],
        ),
        (placed, &["dora"]),
        (call_with(4, at(4), &[("dora", "wealth", "support", 50)]), &["dora"]),
        (call_with(5, at(5), &[("anna", "retail", "support", 50)]), &["anna"]),
    ];
    for (call, agents) in calls {
        let id = call.call;
        queue(db, "main", recording(id, call.offered_ms, agents)).await;
        publish(db, "main", &dialogue("en", &["my mortgage"], &["loans"])).await;
        append(db, "c", vec![cdr("", call)]).await;
        for agent in agents {
            let root = Client::new(db, "root", &[]);
            root.start(id, agent, form("basics", [0, 0])).await.expect("an admin may evaluate");
        }
    }
}

async fn contacts(db: &Database, visibility: &HistoryVisibility) -> [Vec<u64>; 2] {
    use history_query_task::Query;
    let answer = async |query| {
        let (tenant, visibility) = ("main".into(), Some(visibility.clone()));
        let task = HistoryQueryTask { tenant, visibility, page_size: 9, ..Default::default() };
        let task = HistoryQueryTask { query: Some(query), ..task };
        db.answer(&task).await.expect("the query succeeds").reply
    };
    let found = answer(Query::Search(ContactSearchQuery::default())).await;
    let Some(history_query_result::Reply::Contacts(page)) = found else { panic!("{found:?}") };
    let mut shown = Vec::new();
    for call in CALLS {
        let request = GetContactRequest { call_id: format!("{call:016x}"), contact_id: 0 };
        shown.extend(answer(Query::Contact(request)).await.map(|_| call));
    }
    [page.contacts.iter().rev().map(|contact| parse_id(&contact.call_id)).collect(), shown]
}

async fn recordings(db: &Database, visibility: &HistoryVisibility) -> [Vec<u64>; 3] {
    let search = async |search: RecordingSearch| -> Vec<u64> {
        let page = db.search_recordings(MAIN, Some(visibility), &search).await;
        page.expect("the search succeeds").recordings.iter().rev().map(|it| it.id).collect()
    };
    let mut shown = Vec::new();
    for call in CALLS {
        let found = db.recording(MAIN, Some(visibility), call).await;
        shown.extend(found.expect("the query succeeds").map(|_| call));
    }
    let by_queue = RecordingSearch { queue: "support".into(), ..RecordingSearch::default() };
    [search(RecordingSearch::default()).await, search(by_queue).await, shown]
}

/// Returns the calls that a search finds and those that can be read, after comparing their number
/// with the category report.
async fn transcripts(db: &Database, visibility: &HistoryVisibility) -> [Vec<u64>; 2] {
    use transcript_query_result::Reply;
    use transcript_query_task::Query;
    let answer = async |query| {
        let task = TranscriptQueryTask {
            tenant: "main".into(),
            language: "en".into(),
            visibility: Some(visibility.clone()),
            page_size: 9,
            query: Some(query),
            ..TranscriptQueryTask::default()
        };
        db.query_transcripts(&task).await.expect("the query succeeds").reply
    };
    let search = SearchTranscriptsRequest { query: "mortgage".into(), ..Default::default() };
    let found = answer(Query::Search(search)).await;
    let Some(Reply::Transcripts(page)) = found else { panic!("{found:?}") };
    let mut read = Vec::new();
    for id in CALLS {
        read.extend(
            answer(Query::Recording(GetRecordingTranscriptRequest { id })).await.map(|_| id),
        );
    }
    let report = answer(Query::CategoryReport(GetCategoryReportRequest::default())).await;
    let Some(Reply::CategoryReport(report)) = report else { panic!("{report:?}") };
    assert_eq!(report.total.unwrap_or_default().calls, read.len() as u64);
    [page.transcripts.iter().rev().map(|transcript| transcript.call_id).collect(), read]
}

/// Returns the listed evaluations as `CALL AGENT`, after checking that the report counts the same
/// ones and that only those can be read and evaluated again.
async fn evaluations(db: &Database, visibility: &HistoryVisibility) -> Vec<String> {
    let root = Client::new(db, "root", &[]);
    let (name, visibility) = (visibility.user.clone(), Some(visibility.clone()));
    let client = Client { user: QualityUser { name, visibility, is_admin: false }, ..root.clone() };
    let by_root = EvaluationSearch { evaluator: "root".into(), ..EvaluationSearch::default() };
    let listed = client.list(by_root.clone()).await;
    for evaluation in root.list(by_root).await {
        let is_listed = listed.iter().any(|it| it.id == evaluation.id);
        assert_eq!(client.get(evaluation.id).await.is_ok(), is_listed, "{evaluation:?}");
        let call = parse_id(&evaluation.call_id);
        let started = client.start(call, &evaluation.agent, form("own", [0, 0])).await;
        assert_eq!(started.is_ok(), is_listed, "{evaluation:?}: {started:?}");
        if let Ok(started) = started {
            let all = answers("greeting=yes identity=yes advice=good upsell=yes");
            let answered = client.change(&started, all).await.expect("the evaluator may answer");
            client.change(&answered, Action::Submit(true)).await.expect("it is complete");
        }
    }

    let search = Some(EvaluationSearch { page_size: 9, ..EvaluationSearch::default() });
    let query = EvaluationReportQuery { search, group_by: "team".into(), intervals: Vec::new() };
    let report = client.run(Operation::Report(query)).await.reply;
    let Some(Reply::Report(report)) = report else { panic!("{report:?}") };
    assert_eq!(report.total.unwrap_or_default().evaluations, listed.len() as u64);
    listed.iter().rev().map(|it| format!("{} {}", parse_id(&it.call_id), it.agent)).collect()
}

async fn check_access(db: &Database) {
    let anna = HistoryVisibility {
        agents: vec!["anna".into()],
        user: "anna".into(),
        ..HistoryVisibility::default()
    };
    let (wealth, retail) = (supervisor("wealth", &[]), supervisor("retail", &["anna", "rita"]));
    for (user, expected) in [(&wealth, &[1, 2, 3, 4][..]), (&retail, &[2, 5]), (&anna, &[1, 2, 5])]
    {
        assert_eq!(contacts(db, user).await, [expected; 2], "{user:?}");
        assert_eq!(recordings(db, user).await, [expected; 3], "{user:?}");
        assert_eq!(transcripts(db, user).await, [expected; 2], "{user:?}");
    }
    assert_eq!(evaluations(db, &wealth).await, ["1 anna", "2 anna", "3 dora", "4 dora"]);
    assert_eq!(evaluations(db, &retail).await, ["2 rita", "5 anna"]);
}

#[tokio::test]
async fn access_stays_with_the_team_after_an_agent_is_moved_or_deleted() {
    for test in TestDatabase::both() {
        let db = test.open();
        Box::pin(store_calls(&db)).await;
        Box::pin(check_access(&db)).await;
        Box::pin(check_agent_deleted_during_a_call(&db)).await;
    }
}

#[tokio::test]
async fn upgrade_finds_the_teams_of_the_stored_calls() {
    for test in TestDatabase::both() {
        let db = test.open_before_upgrade();
        Box::pin(store_calls(&db)).await;
        let before = HistoryVisibility { user: String::new(), ..supervisor("retail", &["anna"]) };
        assert_eq!(recordings(&db, &before).await, [[1, 2, 5]; 3], "the members still decide");

        db.set_cluster_version(cluster_version::LATEST_VERSION);
        assert_eq!(db.finish_migration().await, Ok(()));
        Box::pin(check_access(&db)).await;
    }
}

/// The CDR has no team for such an agent, and the recording outlives the contact and the states.
async fn check_agent_deleted_during_a_call(db: &Database) {
    let start_ms = START_MS + 6 * HOUR_MS;
    let party = RecordingSpan {
        kind: RecordingSpanKind::Party.into(),
        from_ms: start_ms + 10_000,
        party: "emil".into(),
        ..RecordingSpan::default()
    };
    let ended = RecordingRecord { timeline: vec![party], ..recording(6, start_ms, &["emil"]) };
    let records = vec![
        enters("emil", "loans", "talking", start_ms),
        record("", start_ms, Kind::Recording(ended)),
        cdr("", call_with(6, start_ms, &[("emil", "", "support", 50)])),
        enters("emil", "", "absent", start_ms + 60_000),
    ];
    append(db, "c", records).await;
    let loans = supervisor("loans", &[]);
    assert_eq!(contacts(db, &loans).await[0], [6]);

    let before_ms_by_tenant = [("main".to_owned(), START_MS + DAY_MS)].into();
    let expiry = api_types::v1::ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 };
    assert_eq!(db.expire(&expiry).await, Ok(false));
    assert_eq!(recordings(db, &loans).await[0], [6]);
}

#[tokio::test]
async fn manifest_restores_the_teams_of_a_recording_into_an_empty_database() {
    let source = TestDatabase::sqlite();
    let source = source.open();
    Box::pin(store_calls(&source)).await;
    let indexed = source.indexed_recording(MAIN, 2).await.expect("the query succeeds");
    let mut manifest = indexed.stored().cloned().expect("the recording is stored");
    assert_eq!(manifest.teams, ["retail", "wealth"]);
    manifest.file = "file".into();

    for test in TestDatabase::both() {
        let db = test.open();
        assert_eq!(db.has_journal_tables().await, Ok(true));
        let seen = db.indexed_recording(MAIN, 2).await.expect("the query succeeds");
        assert_eq!(seen.entry, IndexEntry::Missing);
        assert_eq!(db.adopt_manifest(MAIN, &seen, &manifest, &[], START_MS).await, Ok(true));

        let adopted = db.indexed_recording(MAIN, 2).await.expect("the query succeeds");
        assert_eq!(adopted.stored().map(|it| &it.teams), Some(&manifest.teams));
        for (visibility, may_play) in
            [(supervisor("wealth", &[]), true), (supervisor("loans", &["anna"]), false)]
        {
            let file = db.recording_file(MAIN, Some(&visibility), 2).await;
            assert_eq!(file.expect("the query succeeds").is_some(), may_play, "{visibility:?}");
        }
    }
}
