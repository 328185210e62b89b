//! The leases of the background jobs.

use futures::future::join_all;
use jobs::{JobQueue as _, Lease, Slot};

use super::START_MS;
use crate::testing::TestDatabase;

const KIND: &str = "recording_retention";
const LEASE_MS: u64 = 6_000;
const HOUR_MS: u64 = 3_600_000;

fn slot(tenant: &str) -> Slot {
    Slot { kind: KIND, tenant: tenant.into(), name: String::new(), index: 0 }
}

fn running(started_ms: u64) -> Lease {
    Lease { revision: u64::MAX, is_running: true, started_ms, due_ms: started_ms + LEASE_MS }
}

#[tokio::test]
async fn one_worker_holds_a_job_until_its_lease_expires_or_a_rewind_removes_it() {
    for test in TestDatabase::both() {
        let db = test.open();
        let main = slot("main");

        // Of several simultaneous claims, exactly one succeeds.
        let claims =
            join_all((0..8).map(|worker| db.claim(&main, running(START_MS + worker)))).await;
        let claims: Vec<bool> = claims.into_iter().map(|it| it.expect("it succeeds")).collect();
        assert_eq!(claims.iter().filter(|is_claimed| **is_claimed).count(), 1);
        let [(stored_slot, first)] = &db.leases(KIND, START_MS).await.expect("it succeeds")[..]
        else {
            panic!("the queue has one lease");
        };
        assert_eq!((stored_slot, *first), (&main, running(first.started_ms)));
        assert_eq!(db.claim(&slot("acme"), running(START_MS)).await, Ok(true));

        // A renewal keeps the job, even against new settings. A takeover fences off its holder.
        let renewed = Lease { due_ms: first.due_ms + LEASE_MS, ..*first };
        assert_eq!(db.update(&main, renewed).await, Ok(true));
        assert_eq!(
            db.claim(&main, Lease { revision: 1, ..running(first.due_ms) }).await,
            Ok(false)
        );
        let second = running(renewed.due_ms);
        assert_eq!(db.claim(&main, second).await, Ok(true));
        assert_eq!(db.update(&main, renewed).await, Ok(false));

        // After a round, only new settings make the job due early.
        let ended = Lease { is_running: false, due_ms: START_MS + HOUR_MS, ..second };
        assert_eq!(db.update(&main, ended).await, Ok(true));
        let backup = test.back_up("jobs");
        assert_eq!(db.claim(&main, running(second.due_ms)).await, Ok(false));
        let third = Lease { revision: 1, ..running(second.due_ms) };
        assert_eq!(db.claim(&main, third).await, Ok(true));

        // A rewind ends the running round, and does not delay the next one.
        test.restore_in_use(&backup);
        let mut renewal = db.update(&main, third).await;
        for _ in 0..8 {
            // The restore has closed the pooled connections to PostgreSQL.
            if renewal.is_err() {
                renewal = db.update(&main, third).await;
            }
        }
        assert_eq!(renewal, Ok(false));
        assert_eq!(db.claim(&main, third).await, Ok(true));

        // A clock that is set back does not stop the job.
        assert_eq!(db.claim(&main, running(third.started_ms - 1_000)).await, Ok(false));
        assert_eq!(db.claim(&main, running(START_MS - HOUR_MS)).await, Ok(true));

        // The rows of jobs that no longer run are deleted.
        let later_ms = START_MS + 2 * HOUR_MS;
        assert_eq!(db.claim(&main, running(later_ms)).await, Ok(true));
        db.leases(KIND, later_ms).await.expect("it succeeds");
        assert_eq!(db.leases(KIND, later_ms).await, Ok(vec![(main, running(later_ms))]));
    }
}

#[tokio::test]
async fn job_for_all_tenants_does_not_share_the_default_tenants_lease() {
    for test in TestDatabase::both() {
        let db = test.open();
        for tenant in ["", "main"] {
            assert_eq!(db.claim(&slot(tenant), running(START_MS)).await, Ok(true));
        }

        let leases = db.leases(KIND, START_MS).await.expect("it succeeds");
        let mut slots: Vec<Slot> = leases.into_iter().map(|(slot, _)| slot).collect();
        slots.sort();
        assert_eq!(slots, [slot(""), slot("main")]);
    }
}
