//! The announced wait in contacts and in the view `queue_visits`, before and after the upgrade.

use api_types::v1::{
    GetContactRequest, HistoryQueryTask, history_query_result::Reply, history_query_task::Query,
};

use super::*;
use crate::testing::TestDatabase;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/concepts/wait-estimates.md");

/// Stores a call that waited 10 s, and returns its announcement as the API reads it.
async fn round_trip(db: &Database, id: u64, wait_ms: u64, after_ms: u64) -> (u64, u64) {
    let mut call = answered_call(id, START_MS);
    (call.segments[0].announced_wait_ms, call.segments[0].announced_after_ms) = (wait_ms, after_ms);
    append(db, "test", vec![cdr("", call)]).await;

    let request = GetContactRequest { call_id: format!("{id:016x}"), contact_id: 0 };
    let query = Some(Query::Contact(request));
    let task = HistoryQueryTask { tenant: "main".into(), query, ..Default::default() };
    let reply = Box::pin(db.answer(&task)).await.expect("the contact is read").reply;
    let Some(Reply::Contact(contact)) = reply else { panic!("call {id} is missing") };
    (contact.segments[0].announced_wait_ms, contact.segments[0].announced_after_ms)
}

#[tokio::test]
async fn announced_wait_is_stored_from_schema_2() {
    let page = std::fs::read_to_string(PAGE).expect("the page exists");
    let example = page.split("```sql\n").nth(1).and_then(|rest| rest.split(';').next());
    let example = example.expect("the page has an SQL example");

    for test in TestDatabase::both() {
        let db = test.open_before_upgrade();
        assert_eq!(round_trip(&db, 1, 60_000, 2_000).await, (0, 0));

        db.set_cluster_version(cluster_version::LATEST_VERSION);
        for (id, wait_ms, after_ms) in
            [(2, 60_000, 0), (3, 8_000, 2_000), (4, 7_999, 2_000), (5, 0, 0)]
        {
            assert_eq!(round_trip(&db, id, wait_ms, after_ms).await, (wait_ms, after_ms));
        }
        assert_eq!(select(&db, example).await, ["support|3|2"]);
    }
}
