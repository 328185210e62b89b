//! Counts what PostgreSQL reads to publish recordings from a backlog.

use super::*;
use crate::tests::query_plans::{STATISTICS, assert_few_reads, calls, reset_counters, store};

#[tokio::test]
async fn a_job_does_not_read_the_backlog_whatever_the_statistics_are() {
    let test = TestDatabase::postgres_with(&["autovacuum=off"]);
    store(&test.open(), calls(0..1_000)).await;

    for (statistics, sql) in STATISTICS {
        test.run_script(sql);
        reset_counters(&test).await;
        let db = test.open();
        let claim = async |kind| {
            let jobs = db.claim_recording_jobs(TenantName::DEFAULT, &[kind], 10, LATER_MS).await;
            jobs.expect("the jobs are claimed")
        };

        let assemblies = claim(JobKind::Assemble).await;
        for job in &assemblies {
            db.assembly_input(job).await.expect("it is read");
            db.indexed_recording(TenantName::DEFAULT, job.recording).await.expect("it is read");
            assert_eq!(db.renew_recording_job(job, LATER_MS).await, Ok(true));
            assert!(publish(&db, job, &announce(&db, job, "a.ogg.enc", 0).await).await);
        }
        let deletions = claim(JobKind::DeleteChunks).await;
        for job in &deletions {
            assert_eq!(db.end_recording_job(job, &JobOutcome::Done, LATER_MS).await, Ok(true));
        }
        assert_eq!((assemblies.len(), deletions.len()), (10, 10));

        drop(db);
        assert_few_reads(&test, "recording_jobs", statistics).await;
    }
}
