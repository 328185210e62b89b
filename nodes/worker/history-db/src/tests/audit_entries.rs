//! Searches the audit log on both databases.

use api_types::v1::{
    Audit, AuditRecord, HistoryQueryTask, ListAuditEntriesRequest, Record,
    history_query_result::Reply, history_query_task::Query, record::Kind,
};

use super::{START_MS, append, record};
use crate::{Database, testing::TestDatabase};

/// The user, method, subject, outcome and request number of each record. Two share each timestamp.
const RECORDS: [(&str, &str, &str, &str, u64); 9] = [
    ("ada", "Users.DeactivateUser", "tenant acme, agent tom: deactivate", "done", 0),
    ("ada", "Users.InviteUser", "tenant acme, agent eva: invite", "", 0),
    ("bob", "Users.InviteUser", "tenant acme-2, agent tom: invite", "done", 0),
    ("ada", "Users.InviteUser", "tenant acme, agent eva: invite", "failed: NotFound", 2),
    ("bob", "Users.InviteUser", "tenant Acme, agent tom: invite", "done", 0),
    ("root", "Cluster.ChangeNode", "node n1: drain", "done", 0),
    ("root", "Backup.Save", "", "done", 0),
    ("eva", "Transcripts.SearchTranscripts", "tenant acme: search, 100% found", "", 0),
    ("kim", "Admin.Apply", "tenant main, files: 1", "done: version 3", 0),
];

fn records() -> Vec<Record> {
    let mut all = Vec::new();
    for (number, (who, method, subject, outcome, of)) in (1_u8..).zip(RECORDS) {
        let [who, method, subject, outcome] = [who, method, subject, outcome].map(str::to_owned);
        let what = Some(Audit { who, method, subject, outcome, of, ..Audit::default() });
        let at_ms = START_MS + u64::from(number / 2);
        let entry =
            AuditRecord { number: number.into(), at_ms, what, before: vec![], hash: vec![number] };
        all.push(record("", at_ms, Kind::Audit(entry)));
    }
    all
}

/// Returns the numbers of the matching entries, read in pages of two.
async fn numbers(
    db: &Database,
    tenant: &str,
    from_ms: u64,
    filter: ListAuditEntriesRequest,
) -> Vec<u64> {
    let (tenant, query) = (tenant.to_owned(), Some(Query::AuditEntries(filter)));
    let mut task = HistoryQueryTask { tenant, from_ms, page_size: 2, query, ..Default::default() };
    let mut found = Vec::new();
    loop {
        let result = db.answer(&task).await.expect("the query succeeds");
        let Some(Reply::AuditEntries(page)) = result.reply else { panic!("it is no page") };
        found.extend(page.entries.iter().map(|entry| entry.number));
        if result.next.is_none() {
            return found;
        }
        task.after = result.next;
    }
}

#[tokio::test]
async fn tenant_finds_each_of_its_own_requests_once() {
    type Filter = ListAuditEntriesRequest;
    let search = |text: &str| Filter { search: text.into(), ..Filter::default() };
    let methods = vec!["Users.Deact".to_owned(), "Transcripts.".to_owned()];
    let cases: [(&str, u64, Filter, &[u64]); 9] = [
        ("acme", 0, Filter::default(), &[8, 4, 1]),
        ("acme", START_MS + 1, Filter::default(), &[8, 4]),
        ("main", 0, Filter::default(), &[9, 7, 6]),
        ("acme", 0, Filter { user: "ada".into(), ..Filter::default() }, &[4, 1]),
        ("acme", 0, Filter { methods, ..Filter::default() }, &[8, 1]),
        ("acme", 0, Filter { failed_only: true, ..Filter::default() }, &[8, 4]),
        ("acme", 0, search("TOM"), &[1]),
        ("acme", 0, search("%"), &[8]),
        ("acme", 0, search("_"), &[]),
    ];
    for test in TestDatabase::both() {
        let db = test.open();
        append(&db, "test", records()).await;
        for (tenant, from_ms, filter, expected) in &cases {
            let found = Box::pin(numbers(&db, tenant, *from_ms, filter.clone())).await;
            assert_eq!(found, *expected, "{tenant}: {filter:?}");
        }
    }
}

#[tokio::test]
async fn expiry_keeps_the_newest_expired_records_and_verification_reads_the_rest_in_order() {
    for database in TestDatabase::both() {
        let db = database.open();
        append(&db, "test", records()).await;
        let expiry = api_types::v1::ExpireHistoryTask {
            audit_before_ms: START_MS + 3,
            ..Default::default()
        };
        while db.expire(&expiry).await.expect("the records expire") {}

        let query = Some(Query::StoredAuditRecords(Default::default()));
        let mut task =
            HistoryQueryTask { tenant: "main".into(), page_size: 1, query, ..Default::default() };
        let mut found = Vec::new();
        for _ in RECORDS {
            let result = db.answer(&task).await.expect("the query succeeds");
            let Some(Reply::StoredAuditRecords(page)) = result.reply else {
                panic!("it is no page")
            };
            found.extend(page.records.into_iter().filter_map(|it| it.line).flat_map(|it| it.hash));
            let Some(next) = result.next else { break };
            task.after = Some(next);
        }
        assert_eq!(found, [4, 5, 6, 7, 8, 9]);
    }
}
