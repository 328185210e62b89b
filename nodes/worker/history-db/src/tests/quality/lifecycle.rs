//! Follows evaluations from their start to their deletion.

use api_types::v1::{
    EraseHistoryTask, EvaluationNote, EvaluationReassignment, ExpireHistoryTask, NumberSearch,
    Tombstone, erase_history_task::Step,
};

use super::*;

const COMPLETE: &str = "greeting=yes identity=yes advice=good upsell=n/a";

#[track_caller]
fn assert_refused(result: Result<Evaluation, String>, cause: &str, text: &str) {
    let refusal = result.expect_err(text);
    assert!(refusal.starts_with(cause) && refusal.contains(text), "{refusal}");
}

fn note(text: &str, offset_ms: Option<u64>) -> Action {
    Action::AddNote(EvaluationNote { text: text.into(), offset_ms, ..EvaluationNote::default() })
}

fn reassign(name: &str, agents: &[&str]) -> Action {
    Action::Reassign(EvaluationReassignment { evaluator: Some(user(name, agents)), due_days: 2 })
}

fn basics() -> EvaluationForm {
    form("basics", [0, 0])
}

/// Stores call 1, which Anna transferred to Boris, and call 2 from another person, which Anna took.
async fn store_calls(db: &Database) {
    let (anna, boris) = (("anna", "north", "support", 50), ("boris", "south", "sales", 30));
    let (caller, caller_normal) = ("+4940111222".to_owned(), "+4940111222".to_owned());
    let records = vec![
        login("anna", "north"),
        cdr("", call_with(1, START_MS, &[anna, boris])),
        cdr("", CallRecord { caller, caller_normal, ..call_with(2, START_MS + 1, &[anna]) }),
        cdr("", call_with(3, START_MS, &[])),
        cdr("acme", call_with(4, START_MS, &[anna])),
    ];
    append(db, "first", records).await;
}

#[tokio::test]
async fn evaluation_keeps_its_form_and_refuses_outdated_changes() {
    for test in TestDatabase::both() {
        let db = test.open();
        store_calls(&db).await;
        let lead = Client::new(&db, "lead", &[]);
        assert_refused(lead.start(9, "", basics()).await, "NotFound", "no call");
        assert_refused(lead.start(3, "", basics()).await, "FailedPre", "no agent talked");
        assert_refused(lead.start(1, "eve", basics()).await, "Invalid", "(allowed: anna, boris)");
        let last = lead.start(1, "", basics()).await.expect("the last agent is the default");
        assert_eq!([&last.agent, &last.team, &last.queue], ["boris", "south", "sales"]);
        let new = lead.start(1, "anna", basics()).await.expect("Anna took part");
        assert_eq!([&new.team, &new.queue, &new.state], ["north", "support", "draft"]);
        assert_refused(lead.start(1, "anna", basics()).await, "AlreadyExists", "already has");

        for (invalid, text) in [
            ("tone=yes", "no question \"tone\""),
            ("greeting=n/a", "(allowed: yes, no)"),
            ("advice=good advice=poor", "listed twice"),
        ] {
            assert_refused(lead.change(&new, answers(invalid)).await, "Invalid", text);
        }
        let (one, other) =
            (answers("greeting=yes advice=fair"), answers("greeting=yes advice=fair"));
        let (one, other) = tokio::join!(lead.change(&new, one), lead.change(&new, other));
        let (draft, loser) = if one.is_ok() { (one, other) } else { (other, one) };
        assert_refused(loser, "FailedPre", "its version is 2, not 1");
        let draft = draft.expect("one of the two changes succeeds");
        assert_eq!((draft.score, draft.passed), (Some(43.75), None));
        let incomplete = lead.change(&draft, Action::Submit(true)).await;
        assert_refused(incomplete, "FailedPre", "first answer identity, upsell");

        // The edited form applies only to the evaluation that starts afterwards.
        let later = lead.start(2, "", form("basics", [1, 3])).await.expect("the call exists");
        assert_ne!(later.form_version, draft.form_version);
        let same = "greeting=yes identity=yes advice=fair upsell=n/a";
        let later = lead.change(&later, answers(same)).await.expect("the answers are valid");
        let draft = lead.change(&draft, answers(same)).await.expect("the answers are valid");
        assert_eq!((draft.score, later.score), (Some(62.5), Some(43.75)));

        assert_refused(lead.change(&draft, note("late", Some(90_001))).await, "Invalid", "end");
        for (text, offset_ms) in [("overall", None), ("rude", Some(9)), ("rude", Some(9))] {
            lead.change(&draft, note(text, offset_ms)).await.expect("the note is valid");
        }
        let done = lead.change(&draft, Action::Submit(true)).await.expect("it is complete");
        let details = done.details.clone().unwrap_or_default();
        assert_eq!((done.passed, details.form), (Some(false), Some(basics())));
        assert_eq!(
            details.notes.iter().map(|it| &it.text).collect::<Vec<_>>(),
            ["rude", "overall"]
        );
        let sections: Vec<_> = details.sections.iter().map(|section| section.score).collect();
        assert_eq!(sections, [Some(100.0), Some(25.0)]);
        assert_refused(lead.change(&done, answers(COMPLETE)).await, "FailedPre", "reopen it");
        let view = "SELECT agent, score, passed, submitted_by FROM evaluations WHERE NOT passed";
        assert_eq!(select(&db, view).await, ["anna|62.5|0|lead"]);

        let open = lead.change(&done, Action::Reopen(true)).await.expect("it is submitted");
        let delete_note = Action::DeleteNote(details.notes[0].id);
        assert_refused(lead.change(&later, delete_note.clone()).await, "NotFound", "no note");
        lead.change(&open, delete_note).await.expect("the note exists");
        let failed = lead.change(&open, answers("identity=no upsell=")).await.expect("it is open");
        assert_eq!((failed.score, failed.critical_failure, failed.passed), (Some(0.0), true, None));
        assert_eq!(select(&db, "SELECT note FROM evaluation_notes").await, ["overall"]);
        for evaluation in [&failed, &later] {
            lead.change(evaluation, Action::Delete(true)).await.expect("the version is current");
        }
        assert_eq!(lead.ids("").await, [last.id]);
        let left = "SELECT (SELECT COUNT(*) FROM evaluation_answers),
            (SELECT COUNT(*) FROM evaluation_notes), (SELECT COUNT(*) FROM evaluation_form_versions)";
        assert_eq!(select(&db, left).await, ["0|0|1"]);
    }
}

#[tokio::test]
async fn users_are_limited_to_their_tenant_teams_and_assignments() {
    for test in TestDatabase::both() {
        let db = test.open();
        store_calls(&db).await;
        let [root, anna] = ["root", "anna"].map(|name| Client::new(&db, name, &[]));
        let north = Client::new(&db, "north", &["north", "anna"]);
        let south = Client::new(&db, "south", &["south", "boris"]);
        let deputy = Client::new(&db, "deputy", &["deputy", "anna"]);
        let stranger = Client { tenant: "acme", ..root.clone() };
        assert_refused(south.start(2, "", basics()).await, "NotFound", "no call");
        assert_refused(south.start(1, "anna", basics()).await, "Permission", "not in your teams");
        assert_refused(anna.start(2, "", basics()).await, "Permission", "your own call");
        assert_refused(stranger.start(2, "", basics()).await, "NotFound", "no call");

        let draft = north.start(2, "", basics()).await.expect("Anna is in the team");
        for outsider in [&south, &anna, &stranger] {
            assert!(outsider.ids("").await.is_empty(), "{:?}", outsider.user);
            assert_refused(outsider.get(draft.id).await, "NotFound", "no evaluation");
            let deleted = outsider.change(&draft, Action::Delete(true)).await;
            assert_refused(deleted, "NotFound", "no evaluation");
        }
        assert_refused(deputy.change(&draft, answers(COMPLETE)).await, "Permission", "reassign it");
        for unfit in [reassign("anna", &[]), reassign("south", &["boris"])] {
            assert_refused(north.change(&draft, unfit).await, "Invalid", "cannot evaluate anna");
        }
        let taken = deputy.change(&draft, reassign("deputy", &["anna"])).await.expect("it is open");
        assert_eq!(taken.due_at_ms, deputy.now_ms + 2 * DAY_MS);
        let late = Client { now_ms: taken.due_at_ms + 1, ..north.clone() };
        assert_eq!(
            (north.ids("overdue").await, late.ids("overdue").await),
            (vec![], vec![draft.id])
        );
        assert_refused(north.change(&taken, note("mine", None)).await, "Permission", "reassign it");

        let complete = deputy.change(&taken, answers(COMPLETE)).await.expect("it is the deputy's");
        let done = root.change(&complete, Action::Submit(true)).await.expect("an admin may submit");
        assert_eq!((done.passed, done.submitted_by.as_str()), (Some(true), "root"));
        assert_eq!(anna.get(done.id).await.as_ref(), Ok(&done));
        assert_eq!((anna.ids("").await, late.ids("open").await), (vec![done.id], vec![]));
        assert_refused(anna.change(&done, Action::Delete(true)).await, "Permission", "own call");
        assert_refused(north.change(&done, Action::Delete(true)).await, "Permission", "submitted");
        for (call, count) in [(2, 1), (1, 0)] {
            let search = EvaluationSearch { call_id: format!("{call:016x}"), ..Default::default() };
            assert_eq!(root.list(search).await.len(), count);
        }
    }
}

#[tokio::test]
async fn erasure_removes_notes_and_retention_removes_evaluations() {
    for test in TestDatabase::both() {
        let db = test.open();
        store_calls(&db).await;
        let lead = Client::new(&db, "lead", &[]);
        let other_tenant = Client { tenant: "acme", ..lead.clone() };
        let mut drafts = Vec::new();
        for (client, call, text) in [
            (&lead, 1, "Mrs Lovelace was upset"),
            (&lead, 2, "read out the number +49 30 555"),
            (&other_tenant, 4, "kept"),
        ] {
            let new = client.start(call, "", basics()).await.expect("the call exists");
            client.change(&new, note(text, Some(0))).await.expect("the note is valid");
            drafts.push(client.change(&new, answers(COMPLETE)).await.expect("it is current"));
        }

        let erase = async |step| db.erase(&EraseHistoryTask { step: Some(step) }).await;
        let (number, until_ms) = ("+4930555".to_owned(), lead.now_ms);
        let found =
            erase(Step::Find(NumberSearch { number, until_ms, ..Default::default() })).await;
        let calls = found.expect("the search succeeds").found.unwrap_or_default().calls;
        erase(Step::Erase(Tombstone { calls, ..Tombstone::default() })).await.expect("it erases");
        assert_eq!(select(&db, "SELECT note FROM evaluation_notes").await, ["kept"]);
        assert_eq!(select(&db, "SELECT score FROM evaluations").await, ["100"; 3]);
        assert_refused(lead.change(&drafts[1], note("again", None)).await, "FailedPre", "erased");
        let later = Client { now_ms: lead.now_ms + 2 * DAY_MS, ..lead.clone() };
        assert_refused(later.change(&drafts[0], note("again", None)).await, "FailedPre", "erased");
        later.change(&drafts[1], note("new", None)).await.expect("it is another person's call");

        let before_ms_by_tenant = [("main".to_owned(), lead.now_ms)].into();
        assert_eq!(
            db.expire(&ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 }).await,
            Ok(false)
        );
        for table in
            ["evaluations", "evaluation_answers", "evaluation_notes", "evaluation_form_versions"]
        {
            assert_eq!(
                select(&db, &format!("SELECT DISTINCT tenant FROM {table}")).await,
                ["acme"]
            );
        }
    }
}

#[tokio::test]
async fn postgres_role_reads_only_its_tenants_evaluations() {
    let test = TestDatabase::postgres();
    let db = test.open();
    store_calls(&db).await;
    for (tenant, call) in [("main", 2), ("acme", 4)] {
        let lead = Client { tenant, ..Client::new(&db, "lead", &[]) };
        let new = lead.start(call, "", basics()).await.expect("the call exists");
        lead.change(&new, note("fine", None)).await.expect("the note is valid");
        lead.change(&new, answers(COMPLETE)).await.expect("the answers are valid");
    }
    let grant = "CREATE ROLE reports LOGIN; SELECT grant_history_access('reports', 'acme')";
    test.psql("postgres", grant).expect("the role is created");
    for view in ["evaluations", "evaluation_answers", "evaluation_notes"] {
        let tenants = test.psql("reports", &format!("SELECT DISTINCT tenant FROM {view}"));
        assert_eq!(tenants.as_deref(), Ok("acme"), "{view}");
    }
}
