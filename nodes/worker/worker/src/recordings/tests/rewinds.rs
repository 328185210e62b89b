//! Restores backups of the database. Most tests have no journal, so nothing notices the rewind and
//! the jobs must be safe by themselves.

use std::collections::BTreeMap;

use history_db::Dialect;

use super::{manifests::PERSON, *};

/// Opens a database with schema 2 and without a journal.
pub(super) fn open(engine: &TestDatabase) -> Database {
    let db = Database::open(&engine.url().parse().expect("the URL is valid")).expect("it opens");
    db.set_cluster_version(15);
    db
}

impl Tenant {
    /// Restores a backup, and returns a worker for the restored database.
    pub(super) fn restore(&mut self, engine: &TestDatabase, backup: &Path) -> RecordingArchive {
        engine.restore_in_use(backup);
        if self.db.dialect() == Dialect::Postgres {
            self.db = open(engine);
        }
        self.worker()
    }
}

#[tokio::test]
async fn finished_recording_is_adopted_from_every_earlier_state() {
    for engine in TestDatabase::both() {
        let (mut tenant, faults) = (Tenant::new(&open(&engine), 1), Arc::<Faults>::default());
        let (worker, call) = (tenant.worker_with_faults(&faults), tenant.call(1));
        tenant.report(call.start()).await;
        let mut backups = vec![engine.back_up("recording")];
        tenant.upload(&call, &[0, 2]);
        tenant.report(call.end.clone()).await;
        backups.push(engine.back_up("processing"));
        tenant.wait(&worker, MINUTE_MS).await;
        backups.push(engine.back_up("with a file that is later replaced"));
        tenant.upload(&call, &[1]);
        tenant.wait(&worker, 2 * HOUR_MS).await;
        let finished = tenant.get(1).await;
        let event_ids = async |tenant: &Tenant| {
            let sql = "SELECT message_id FROM webhook_deliveries ORDER BY delivery_id";
            tenant.db.fetch_all::<String>(sql, &[]).await.expect("the events are read")
        };
        let announced = event_ids(&tenant).await;
        assert_ne!(announced[0], announced[1], "the late audio is a new event");

        for backup in &backups {
            let worker = tenant.restore(&engine, backup);
            let events = tenant.ready_events().await;
            tenant.wait(&worker, 2 * HOUR_MS).await;
            tenant.assert_finished(&worker, 1).await;
            assert_eq!(tenant.get(1).await, finished, "{backup:?}");
            assert_eq!(tenant.ready_events().await, events + 1, "only the whole file is announced");
            assert_eq!(event_ids(&tenant).await.last(), announced.last(), "{backup:?}");
        }
        // Playback does not wait for the jobs.
        let worker = tenant.restore(&engine, &backups[2]);
        assert!(tenant.read(&worker, 1).await.is_ok());
        assert_eq!(tenant.get(1).await, finished);
    }
}

#[tokio::test]
async fn repeated_restores_leave_no_file_of_a_deleted_recording_with_a_gap() {
    let engine = TestDatabase::sqlite();
    let mut tenant = Tenant::new(&open(&engine), 1);
    tenant.ended_call(1, &[0, 2]).await;
    let backup = engine.back_up("processing");

    for _ in 0..3 {
        let worker = tenant.restore(&engine, &backup);
        tenant.wait(&worker, MINUTE_MS).await;
        assert_eq!(tenant.stored(".ogg.enc").len(), 1);
    }

    let worker = tenant.worker();
    tenant.run(&worker, Operation::Delete(1)).await;
    tenant.wait(&worker, MINUTE_MS).await;
    assert_eq!(tenant.stored(".ogg.enc").len(), 0);
}

#[tokio::test]
async fn backup_during_any_request_to_the_store_loses_no_file() {
    let engine = TestDatabase::sqlite();
    let db = open(&engine);
    for step in 0.. {
        let (mut tenant, faults) =
            (Tenant::new(&db, step as u32 + 1), Faults::at_step(step, Fault::Stop));
        let worker = tenant.worker_with_faults(&faults);
        tenant.ended_call(1, &[0, 1, 2]).await;
        tenant.now_ms += 5 * SECOND_MS;
        let mut backup = None;
        let take_backup = async {
            faults.stopped.notified().await;
            backup = Some(engine.back_up(&format!("step {step}")));
            faults.resume.notify_one();
            std::future::pending::<()>().await;
        };
        tokio::select! {
            () = Box::pin(tenant.wait(&worker, 2 * MINUTE_MS)) => {}
            () = take_backup => {}
        }
        let Some(backup) = backup else {
            assert!(step > 20, "the run has too few steps to be complete");
            return;
        };

        // The job that deletes an unpublished file is long overdue in the backup.
        let files = tenant.stored(".ogg.enc");
        tenant.now_ms += DAY_MS;
        let worker = tenant.restore(&engine, &backup);
        tenant.wait(&worker, 2 * HOUR_MS).await;
        tenant.assert_finished(&worker, 1).await;
        assert_eq!((tenant.stored(".ogg.enc"), tenant.ready_events().await), (files, 1));
    }
}

#[tokio::test]
async fn rewind_undoes_no_deletion_erasure_or_hold() {
    for engine in TestDatabase::both() {
        let mut tenant = Tenant::new(&open(&engine), 1);
        let worker = tenant.worker();
        tenant.record(&worker, &[1, 2, 3, 4, 5]).await;
        tenant.set_hold(&worker, 5, "case 5").await;
        tenant.wait(&worker, SECOND_MS).await;
        let backup = engine.back_up("before");
        let later = tenant.record(&worker, &[6]).await.remove(0);
        tenant.set_hold(&worker, 1, "case 1").await;
        tenant.set_hold(&worker, 5, "").await;
        for id in [2, 6] {
            tenant.run(&worker, Operation::Delete(id)).await;
        }
        tenant.erase(3, 4).await;
        tenant.wait(&worker, MINUTE_MS).await;

        let worker = tenant.restore(&engine, &backup);
        tenant.report(later).await;
        tenant.wait(&worker, MINUTE_MS).await;
        assert_eq!((tenant.find(6).await, tenant.ready_events().await), (None, 5));
        assert!(tenant.read(&worker, 2).await.is_err() && tenant.find(2).await.is_none());
        assert_eq!(tenant.reindex(&worker).await, [0, 3, 1, 0]);
        assert!(!format!("{:?}", tenant.get(4).await).contains(PERSON));
        assert_eq!(tenant.get(5).await.legal_hold, "");

        // Retention runs before anything has restored the hold.
        let worker = tenant.restore(&engine, &backup);
        tenant.now_ms += 2 * DAY_MS;
        let rules = RecordingExpiry { default_days: 1, ..RecordingExpiry::default() };
        tenant.run(&worker, Operation::Expire(rules)).await;
        assert_eq!(tenant.find(1).await, None);
        tenant.wait(&worker, HOUR_MS).await;
        assert_eq!(tenant.get(1).await.legal_hold, "case 1");
        assert_eq!(tenant.play(&worker, 1).await, [true; CHUNKS]);
    }
}

#[tokio::test]
async fn journal_restores_changes_that_never_reached_the_store() {
    let engine = TestDatabase::sqlite();
    let (mut tenant, faults) = (Tenant::new(&engine.open(), 1), Arc::<Faults>::default());
    let worker = tenant.worker_with_faults(&faults);
    tenant.record(&worker, &[9]).await;
    let backup = engine.back_up("without the rows");
    let records = tenant.record(&worker, &[1, 2, 3]).await;
    tenant.set_hold(&worker, 2, "case 2").await;
    faults.refuse(Some("put"));
    tenant.set_hold(&worker, 1, "case 1").await;
    tenant.set_hold(&worker, 2, "").await;
    assert!(tenant.try_run(&worker, Operation::Delete(3)).await.is_err());

    let worker = tenant.restore(&engine, &backup);
    tenant.erase(1, 0).await;
    tenant.report(RecordingRecord { discard: true, ..records[0].clone() }).await;
    tenant.wait(&worker, MINUTE_MS).await;
    assert_eq!(tenant.reindex(&worker).await, [1, 0, 0, 0]);
    assert_eq!(tenant.play(&worker, 1).await, [true; CHUNKS]);
    assert_eq!([tenant.get(1).await.legal_hold, tenant.get(2).await.legal_hold], ["case 1", ""]);
    assert_eq!((tenant.find(3).await, tenant.stored("/deleted").len()), (None, 1));
}

/// What users have been told about a recording.
struct Expected {
    call: Call,
    has_gap: bool,
    hold: String,
    is_deleted: bool,
}

/// Records, holds and deletes at random, and restores backups from random earlier points.
async fn rewind_at_random(seed: u64) {
    let (engine, mut rng) = (TestDatabase::sqlite(), fastrand::Rng::with_seed(seed));
    let mut tenant = Tenant::new(&open(&engine), 1);
    let worker = tenant.worker();
    tenant.reindex(&worker).await;
    let (mut all, mut backups) = (BTreeMap::<u64, Expected>::new(), vec![engine.back_up("empty")]);
    for step in 0..40 {
        let id = rng.u64(1..=5);
        match (rng.u8(..8), all.get_mut(&id)) {
            (_, None) => {
                let has_gap = rng.bool();
                let call = tenant.ended_call(id, if has_gap { &[0, 2] } else { &[0, 1, 2] }).await;
                all.insert(id, Expected { call, has_gap, hold: String::new(), is_deleted: false });
            }
            (0, Some(expected)) if expected.has_gap => {
                tenant.upload(&expected.call, &[1]);
                expected.has_gap = false;
            }
            (1 | 2, Some(expected)) => {
                let reason = if rng.bool() { format!("case {id}") } else { String::new() };
                if tenant.set_hold(&worker, id, &reason).await.is_some() {
                    assert!(!expected.is_deleted, "seed {seed}: {id} is back");
                    expected.hold = reason;
                }
            }
            (3, Some(expected)) if step > 15 => {
                let page =
                    tenant.run(&worker, Operation::Delete(id)).await.page.unwrap_or_default();
                if let Some(recording) = page.recordings.first() {
                    assert_eq!(recording.legal_hold, expected.hold, "seed {seed}: {id}");
                    expected.is_deleted = expected.hold.is_empty();
                }
            }
            (4 | 5, Some(_)) => {
                // A recording that has never been ready depends on its record, which this test may drop.
                tenant.wait(&worker, 10 * SECOND_MS).await;
                engine.restore_in_use(&backups[rng.usize(..backups.len())]);
                for expected in all.values().filter(|_| rng.bool()) {
                    tenant.report(expected.call.end.clone()).await;
                }
            }
            (_, Some(_)) => {
                tenant.wait(&worker, [SECOND_MS, MINUTE_MS, 2 * HOUR_MS][rng.usize(..3)]).await
            }
        }
        if rng.u8(..3) == 0 {
            backups.push(engine.back_up(&format!("step {step}")));
        }
    }

    assert_eq!(tenant.reindex(&worker).await[3], 0, "seed {seed}");
    tenant.wait(&worker, 3 * HOUR_MS).await;
    for (id, expected) in &all {
        let hold = tenant.find(*id).await.map(|recording| recording.legal_hold);
        assert_eq!(
            hold,
            (!expected.is_deleted).then(|| expected.hold.clone()),
            "seed {seed}: {id}"
        );
        if !expected.is_deleted {
            assert_eq!(
                tenant.play(&worker, *id).await,
                [true, !expected.has_gap, true],
                "seed {seed}: {id}"
            );
        }
    }
    let kept = all.values().filter(|expected| !expected.is_deleted).count();
    assert_eq!(tenant.stored(".manifest").len(), kept, "seed {seed}");
}

#[tokio::test]
async fn random_rewinds_lose_nothing_and_bring_nothing_back() {
    for seed in 0..2 {
        Box::pin(rewind_at_random(seed)).await;
    }
}

#[tokio::test]
#[ignore = "make nightly runs it"]
async fn random_rewinds_with_more_seeds() {
    for seed in 2..50 {
        Box::pin(rewind_at_random(seed)).await;
    }
}
