//! Generates the reference in `docs/reference/history-schema.md`, and runs that page's SQL.

use std::{
    fs,
    time::{SystemTime, UNIX_EPOCH},
};

use api_types::v1::{AuditRecord, ServiceLevelResult, Visit, VisitOutcome};

use super::*;
use crate::testing::TestDatabase;

const PAGE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/history-schema.md");
const VIEWS: [&str; 8] = [
    include_str!("../../migrations/0001_views.sql"),
    include_str!("../../migrations/0001_transcript_views.sql"),
    include_str!("../../migrations/0001_campaign_views.sql"),
    include_str!("../../migrations/0002_views.sql"),
    include_str!("../../migrations/0002_channel_views.sql"),
    include_str!("../../migrations/0003_caller_ids.sql"),
    include_str!("../../migrations/0003_call_leg_views.sql"),
    include_str!("../../migrations/0003_figure_views.sql"),
];
const MARKER: &str = "<!-- The rest is generated from nodes/worker/history-db/migrations with UPDATE_GOLDEN=1. -->\n";

fn page() -> String {
    fs::read_to_string(PAGE).expect("the page exists")
}

/// Returns the page's SQL block that contains `text`.
fn example(text: &str) -> String {
    let page = page();
    let mut blocks = page.split("```sql\n").skip(1).filter_map(|rest| rest.split("```").next());
    blocks.find(|block| block.contains(text)).expect("the page has the example").to_owned()
}

/// Returns a section for each view, with the comments of its columns.
fn reference() -> String {
    let mut views: Vec<(&str, &str)> = Vec::new();
    for view in VIEWS.iter().flat_map(|file| file.split("\n\n").skip(1)) {
        let after_keyword = view.split_once(" VIEW ").expect("the block creates a view").1;
        let name = after_keyword.split(' ').next().unwrap_or_default();
        match views.iter_mut().find(|(earlier, _)| *earlier == name) {
            Some(replaced) => replaced.1 = view,
            None => views.push((name, view)),
        }
    }

    let mut text = String::new();
    for (name, view) in views {
        let mut lines = view.lines();
        let summary = lines.next().unwrap_or_default().trim_start_matches("-- ");
        text += &format!("\n### {name}\n\n{summary}\n\n| Column | Meaning |\n|---|---|\n");
        for line in lines {
            let (column, comment) = line.split_once(" -- ").unwrap_or((line, ""));
            let column = column.trim().trim_end_matches(',');
            let alias = column.rsplit_once(" / 100 AS ").filter(|_| !comment.is_empty());
            let column = alias.map_or(column, |(_, alias)| alias);
            if !column.contains(' ') {
                assert!(!comment.is_empty(), "{name}.{column} needs a comment");
                text += &format!("| `{column}` | {comment} |\n");
            }
        }
    }
    text
}

#[test]
fn the_page_describes_the_views() {
    let page = page();
    let (written, generated) = page.split_once(MARKER).expect("the page has the marker");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        return fs::write(PAGE, [written, MARKER, &reference()].concat()).expect("it is writable");
    }
    assert_eq!(generated, reference(), "regenerate the page with UPDATE_GOLDEN=1");
}

/// Stores calls for two tenants. Today's service level of `main` is 2 / (5 - 1) = 50%.
async fn store_calls(db: &Database) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("the clock is set");
    // Calls in the future stay within the query's range even if midnight passes meanwhile.
    let today_ms = now.as_millis() as u64 + 3_600_000;
    let mut records = Vec::new();
    for (call, (tenant, start_ms, outcome, result)) in (1..).zip([
        ("", today_ms, VisitOutcome::Answered, ServiceLevelResult::Met),
        ("", today_ms, VisitOutcome::Answered, ServiceLevelResult::Met),
        ("", today_ms, VisitOutcome::Answered, ServiceLevelResult::Missed),
        ("", today_ms, VisitOutcome::Abandoned, ServiceLevelResult::Missed),
        ("", today_ms, VisitOutcome::Closed, ServiceLevelResult::Excluded),
        ("", today_ms - 2 * 86_400_000, VisitOutcome::Answered, ServiceLevelResult::Missed),
        ("acme", today_ms, VisitOutcome::Answered, ServiceLevelResult::Missed),
    ]) {
        let mut call = answered_call(call, start_ms);
        let visit =
            Visit { outcome: outcome.into(), service_level: result.into(), ..Visit::default() };
        call.segments[0].visit = Some(visit);
        records.push(disposition(tenant, call.call, call.ended_ms, "sale"));
        records.push(state_change(tenant, "agent1", ("absent", 0), ("ready", START_MS)));
        records.push(cdr(tenant, call));
    }
    records.push(record("", START_MS, Kind::Audit(AuditRecord::default())));
    append(db, "first", records).await;
}

#[tokio::test]
async fn the_service_level_example_works_in_sqlite() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    store_calls(&db).await;
    let postgres = example("service_level");
    let (before, rest) = postgres.split_once("date_trunc").expect("the example selects today");
    let after = rest.split_once('\n').expect("the example continues").1;
    assert_eq!(select(&db, &[before, &example("strftime"), after].concat()).await, ["support|50"]);
}

#[tokio::test]
async fn the_examples_work_in_postgres_and_a_tenant_role_sees_only_its_tenant() {
    let test = TestDatabase::postgres();
    store_calls(&test.open()).await;
    let succeeds = |role: &str, sql: &str| test.psql(role, sql).expect(sql);
    assert_eq!(succeeds("cordboard", &example("service_level")), "support|50.0");
    assert_eq!(succeeds("cordboard", &example("all_contacts")), "voice|6|6|");

    succeeds("postgres", &example("CREATE ROLE"));
    succeeds("cordboard", "ANALYZE");
    let reader = "acme_reports";
    assert_eq!(
        succeeds(reader, "SELECT COUNT(*) FROM contacts JOIN dispositions USING (contact_id)"),
        "1"
    );
    assert_eq!(succeeds(reader, &example("service_level")), "");

    // Everything that the role may read, including what later migrations add, has only its tenant.
    let readable = "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace
        AND relkind <> 'i' AND has_table_privilege(oid, 'SELECT')";
    let relations = succeeds(reader, readable);
    assert_eq!(relations.lines().count(), 53, "{relations}");
    let selects: Vec<_> =
        relations.lines().map(|name| format!("SELECT tenant FROM {name}")).collect();
    assert_eq!(succeeds(reader, &selects.join(" UNION ")), "acme");
    // Every writer of a table must be able to run the pure function of its index.
    let callable = "SELECT proname FROM pg_proc WHERE pronamespace = 'public'::regnamespace
        AND has_function_privilege(oid, 'EXECUTE')";
    assert_eq!(succeeds(reader, callable), "number_endings");
    let statistics = "SELECT COUNT(*) FROM pg_stats WHERE schemaname = 'public'";
    assert_eq!(succeeds(reader, statistics), "0");
    // A cheap function of the role's own is not shown rows before they are filtered.
    let spy =
        "CREATE FUNCTION pg_temp.spy(tenant text) RETURNS boolean LANGUAGE plpgsql COST 0.0001
        AS 'BEGIN ASSERT tenant = ''acme''; RETURN true; END';
        SELECT COUNT(*) FROM contacts WHERE pg_temp.spy(tenant)";
    assert_eq!(succeeds(reader, spy), "1");

    for (role, sql, reason) in [
        (reader, "SELECT * FROM audit_log", "permission denied"),
        (reader, "DELETE FROM contacts", "permission denied"),
        (reader, "SELECT grant_history_access('acme_reports', '*')", "permission denied"),
        (reader, "SET row_security = off; SELECT * FROM contacts", "row-level security"),
        ("cordboard", "SELECT grant_history_access('postgres', 'acme')", "exempt"),
        ("cordboard", "SELECT grant_history_access('public', 'acme')", "does not exist"),
        ("cordboard", "SELECT grant_history_access('acme_reports', NULL)", "tenant is missing"),
    ] {
        let error = test.psql(role, sql).expect_err(sql);
        assert!(error.contains(reason), "{sql}: {error}");
    }

    succeeds("cordboard", "SELECT grant_history_access('acme_reports', '*')");
    let totals = "SELECT COUNT(*), (SELECT COUNT(*) FROM audit_log) FROM contacts";
    assert_eq!(succeeds(reader, totals), "7|1");
    succeeds("cordboard", "SELECT grant_history_access('acme_reports', 'main')");
    assert_eq!(succeeds(reader, "SELECT COUNT(*) FROM contacts"), "6");
    assert!(test.psql(reader, totals).is_err());
    succeeds("postgres", &example("DROP ROLE"));
}
