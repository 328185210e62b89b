//! Tests that jobs are claimed and ended without the tenant's lock, and still only once.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::timeout;

use super::*;

const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

#[tokio::test]
async fn short_jobs_run_while_another_transaction_has_the_tenant() {
    let test = TestDatabase::postgres();
    let db = test.open();
    store(&db, "main", (1..=3).map(ended)).await;
    publish_all(&db).await;

    let mut other = db.begin_for(MAIN).await.expect("the database works");
    let first = "UPDATE recording_jobs SET waited_ms = 1 WHERE recording_id = '0000000000000001'";
    other.execute(first, &[]).await.expect("the database works");

    let work = async {
        let jobs = db.claim_recording_jobs(MAIN, &[JobKind::DeleteChunks], 9, LATER_MS).await;
        let mut finished = Vec::new();
        for job in jobs.expect("the database works") {
            assert_eq!(db.end_recording_job(&job, &JobOutcome::Done, LATER_MS).await, Ok(true));
            finished.push(job.recording);
        }
        finished
    };
    let mut finished =
        timeout(WAIT_TIMEOUT, work).await.expect("nothing waits for the transaction");
    finished.sort_unstable();
    assert_eq!(finished, [2, 3]);

    other.commit().await.expect("the database works");
    let left = db.claim_recording_jobs(MAIN, &[JobKind::DeleteChunks], 9, LATER_MS).await;
    assert_eq!(
        left.expect("the database works").iter().map(|job| job.recording).collect::<Vec<_>>(),
        [1]
    );
}

#[tokio::test]
async fn concurrent_workers_claim_each_job_once() {
    let test = TestDatabase::postgres();
    store(&test.open(), "main", (1..=200).map(ended)).await;

    let worker = async |limit| {
        let (db, mut claimed) = (test.open(), Vec::new());
        for _ in 0..200 {
            let jobs = db.claim_recording_jobs(MAIN, &[JobKind::Assemble], limit, LATER_MS).await;
            let jobs = jobs.expect("the database works");
            if jobs.is_empty() {
                break;
            }
            claimed.extend(jobs.iter().map(|job| job.recording));
        }
        claimed
    };
    let mut claimed = join_all((1..=4).map(worker)).await.concat();
    claimed.sort_unstable();
    assert_eq!(claimed, (1..=200).collect::<Vec<_>>());
}
