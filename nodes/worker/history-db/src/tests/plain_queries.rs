//! Every plain query on an empty database, before and after the migration.

use api_types::{
    queries::{Arguments, QUERIES},
    v1::{HistoryQueryTask, PlainQuery, history_query_task::Query},
};

use super::*;
use crate::testing::TestDatabase;

/// Returns the commands of the queries that fail, each with its error.
async fn failures(db: &Database) -> Vec<String> {
    let mut failures = Vec::new();
    for query in QUERIES {
        let request = (query.encode_request)(&Arguments::default());
        let task = HistoryQueryTask {
            tenant: "main".into(),
            page_size: 100,
            query: Some(Query::Plain(PlainQuery { method: query.method.into(), request })),
            ..Default::default()
        };
        if let Err(error) = db.answer(&task).await {
            failures.push(format!("{}: {error}", query.command));
        }
    }
    failures
}

#[tokio::test]
async fn only_a_list_that_would_be_incomplete_waits_for_the_migration() {
    for test in TestDatabase::both() {
        let db = test.open_before_upgrade();
        let before = failures(&db).await;
        assert!(before.iter().all(|refusal| refusal.contains("upgrade finish")), "{before:?}");
        let refused: Vec<_> = before.iter().filter_map(|it| it.split(':').next()).collect();
        assert_eq!(refused, ["missed-recordings", "call-quality", "problem-calls"]);

        db.set_cluster_version(cluster_version::LATEST_VERSION);
        assert_eq!(failures(&db).await, [""; 0]);
    }
}
