//! Stores, erases and expires script answers on both databases.

use api_types::v1::{
    DispositionRecord, EraseHistoryTask, ExpireHistoryTask, NumberSearch, Record, ScriptAnswer,
    Tombstone, erase_history_task::Step, record::Kind,
};

use super::{START_MS, answered_call, append, cdr, record, select};
use crate::{Database, testing::TestDatabase};

const ANSWERS: &str = "SELECT tenant, field, value FROM script_answers
    WHERE contact_id IS NOT NULL ORDER BY tenant, field";

/// Returns a record with answers that were all given `after_s` seconds into the call.
fn answers(tenant: &str, after_s: u64, values: &[(&str, &str)]) -> Record {
    let set_at_ms = START_MS + after_s * 1000;
    let answer = |(field, value): &(&str, &str)| ScriptAnswer {
        field: (*field).to_owned(),
        value: (*value).to_owned(),
        set_at_ms,
        ..ScriptAnswer::default()
    };
    let set = DispositionRecord {
        call: 1,
        agent: "agent1".into(),
        answers: values.iter().map(answer).collect(),
        answers_only: true,
        ..DispositionRecord::default()
    };
    record(tenant, set_at_ms, Kind::Result(set))
}

fn call_with_answers(tenant: &str) -> Vec<Record> {
    vec![
        answers(tenant, 20, &[("order", "47"), ("colour", "red"), ("mobile", "+491715550123")]),
        answers(tenant, 30, &[("order", "4711"), ("colour", "")]),
        cdr(tenant, answered_call(1, START_MS)),
    ]
}

async fn erase(db: &Database, tenant: &str, number: &str) {
    let (tenant, number, until_ms) = (tenant.to_owned(), number.to_owned(), START_MS + 100_000);
    let search = NumberSearch { tenant: tenant.clone(), number, until_ms, ..Default::default() };
    let task = EraseHistoryTask { step: Some(Step::Find(search)) };
    let found = Box::pin(db.erase(&task)).await.expect("the search succeeds").found;
    let calls = found.unwrap_or_default().calls;
    let step = Some(Step::Erase(Tombstone { tenant, calls, ..Tombstone::default() }));
    Box::pin(db.erase(&EraseHistoryTask { step })).await.expect("the erasure succeeds");
}

#[tokio::test]
async fn view_shows_the_latest_answers_until_they_are_erased_or_expire() {
    for test in TestDatabase::both() {
        let db = test.open();
        for tenant in ["caller", "mention", "old"] {
            append(&db, "test", call_with_answers(tenant)).await;
        }
        let stored = select(&db, ANSWERS).await;
        assert_eq!(stored[..2], ["caller|mobile|+491715550123", "caller|order|4711"]);
        assert_eq!(stored.len(), 6);
        assert_eq!(select(&db, "SELECT COUNT(*) FROM dispositions").await, ["0"]);

        // A later record repeats the earlier answers, which must stay erased.
        erase(&db, "caller", "+4930555").await;
        erase(&db, "mention", "+491715550123").await;
        append(&db, "test", vec![answers("caller", 30, &[("order", "4711")])]).await;
        assert_eq!(select(&db, ANSWERS).await, ["old|mobile|+491715550123", "old|order|4711"]);

        let before_ms_by_tenant = [("old".into(), START_MS + 100_000)].into();
        let task = ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 };
        while Box::pin(db.expire(&task)).await.expect("retention succeeds") {}
        let left = "SELECT COUNT(*) FROM stored_script_answers WHERE tenant = 'old'";
        assert_eq!(select(&db, left).await, ["0"]);
    }
}
