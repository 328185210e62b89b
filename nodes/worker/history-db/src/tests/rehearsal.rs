//! A rehearsal is kept out of a real cluster's database, but not out of a copy.

use super::*;
use crate::testing::TestDatabase;

#[tokio::test]
async fn rehearsal_changes_nothing_while_a_real_cluster_uses_the_database() {
    let test = TestDatabase::postgres();
    let real = test.open_before_upgrade();
    real.set_rehearsal(false);
    real.id().await.expect("the database works");

    let rehearsal = test.open();
    rehearsal.set_rehearsal(true);
    for error in [
        rehearsal.has_journal_tables().await.err(),
        rehearsal.begin().await.err(),
        rehearsal.check_write().await.err(),
        rehearsal.id().await.err(),
    ] {
        assert!(format!("{error:?}").contains("is a rehearsal"), "{error:?}");
    }
    assert_eq!(real.has_journal_tables().await, Ok(false), "the schema was not migrated");

    // A node's own worker serves the empty cluster that then becomes a rehearsal.
    real.set_rehearsal(true);
    real.id().await.expect("it has released its lock");
    assert!(rehearsal.begin().await.is_err(), "the real cluster may only be restarting");
    assert!(real.begin().await.is_ok());
}

#[tokio::test]
async fn rehearsal_refuses_the_original_but_not_a_copy_while_no_real_worker_runs() {
    let original = TestDatabase::postgres();
    let real = original.open();
    real.set_rehearsal(false);
    let calls = |id| vec![cdr("main", answered_call(id, 1_700_000_000_000))];
    real.store(&batch("real", "", "1", calls(1))).await.expect("the call is stored");
    drop(real);

    let rehearse = async |test: &TestDatabase| {
        let rehearsal = test.open();
        rehearsal.set_rehearsal(true);
        rehearsal.store(&batch("rehearsal", "", "1", calls(2))).await?;
        rehearsal.id().await
    };
    let error = rehearse(&original).await;
    assert!(format!("{error:?}").contains("is a rehearsal"), "{error:?}");

    let copy = TestDatabase::postgres();
    copy.restore(&original.back_up("copy"));
    assert_eq!(rehearse(&copy).await, original.open().id().await);
}
