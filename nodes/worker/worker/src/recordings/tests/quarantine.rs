//! Chunks whose records are late or lost.

use proto::v1::{QuarantineDecision, RecordingSearch, RetentionPeriod, ScopedLegalHold};

use super::{deletion::expire, *};

impl Tenant {
    /// Makes a call of which only the audio arrives.
    fn call_without_record(&mut self, id: u64) -> Call {
        let call = self.call(id);
        self.upload(&call, &[0, 1, 2]);
        call
    }

    /// Runs a round of retention, and waits until no record is expected any longer.
    async fn find_strays(&mut self, worker: &RecordingArchive) {
        self.run(worker, expire(0)).await;
        self.wait(worker, 2 * DAY_MS).await;
    }

    async fn listed(&self, quarantined: bool) -> Vec<u64> {
        let search = RecordingSearch { quarantined, ..RecordingSearch::default() };
        let page = self.db.search_recordings(TenantName::new(&self.name), None, &search).await;
        page.expect("the search succeeds").recordings.iter().rev().map(|it| it.id).collect()
    }

    /// Returns the reason for a refusal, or nothing.
    pub(super) async fn decide(
        &self,
        worker: &RecordingArchive,
        decision: QuarantineDecision,
    ) -> String {
        let outcome = self.run(worker, Operation::ResolveQuarantine(decision)).await.quarantine;
        outcome.expect("the result has it").refused.pop().unwrap_or_default().reason
    }
}

pub(super) fn release(id: u64) -> QuarantineDecision {
    QuarantineDecision { ids: vec![id], ..QuarantineDecision::default() }
}

fn delete(id: u64) -> QuarantineDecision {
    QuarantineDecision { is_deletion: true, ..release(id) }
}

#[tokio::test]
async fn audio_is_kept_and_cannot_be_played_until_an_admin_decides() {
    on_both_engines(async |new_tenant| {
        let mut tenant = new_tenant();
        let worker = tenant.worker();
        let [_, unwanted] = [1, 2].map(|id| tenant.call_without_record(id));
        // A gateway was killed while it wrote a chunk.
        fs::write(format!("{}#1", tenant.chunk_path(&unwanted, 0).display()), "")
            .expect("it succeeds");
        tenant.run(&worker, expire(0)).await;
        tenant.wait(&worker, HOUR_MS).await;
        assert!(tenant.listed(true).await.is_empty(), "the records may be on their way");

        tenant.wait(&worker, 9 * DAY_MS).await;
        tenant.find_strays(&worker).await;
        assert_eq!((tenant.listed(true).await, tenant.listed(false).await), (vec![1, 2], vec![]));
        assert_eq!((tenant.objects(), tenant.ready_events().await), ((7, 0), 0));
        assert!(tenant.read(&worker, 1).await.is_err());
        let counts = tenant.run(&worker, Operation::ListDue(true)).await.quarantined_audio;
        assert_eq!((&counts[0].tenant, counts[0].recordings), (&tenant.name, 2));

        assert!(new_tenant().decide(&worker, delete(1)).await.contains("no such recording"));
        let after_erasure = QuarantineDecision { erased_until_ms: tenant.now_ms, ..release(1) };
        assert!(tenant.decide(&worker, after_erasure).await.contains("has been erased"));
        assert_eq!(tenant.decide(&worker, release(1)).await, "");
        assert_eq!(tenant.decide(&worker, delete(2)).await, "");
        assert!(tenant.decide(&worker, delete(1)).await.contains("no such recording"));
        tenant.wait(&worker, MINUTE_MS).await;
        assert_eq!(tenant.play(&worker, 1).await, [true; CHUNKS]);
        assert_eq!((tenant.listed(false).await, tenant.objects()), (vec![1], (3, 1)));
    })
    .await;
}

#[tokio::test]
async fn audio_that_lacks_only_the_record_of_its_end_waits_too() {
    on_both_engines(async |new_tenant| {
        let mut tenant = new_tenant();
        let worker = tenant.worker();
        let calls = [1, 2, 3].map(|id| tenant.call_without_record(id));
        for call in &calls {
            tenant.report(call.start()).await;
        }
        tenant.set_hold(&worker, 1, "case 1").await;
        tenant.wait(&worker, 9 * DAY_MS).await;
        assert_eq!((tenant.listed(true).await, tenant.ready_events().await), (vec![1, 2, 3], 0));
        assert!(tenant.decide(&worker, delete(1)).await.contains("case 1"));

        let [late, refused, _] = calls;
        tenant.report(late.end).await;
        tenant.report(RecordingRecord { discard: true, ..refused.end }).await;
        assert_eq!(tenant.decide(&worker, release(3)).await, "");
        tenant.wait(&worker, HOUR_MS).await;
        assert_eq!((tenant.listed(true).await, tenant.listed(false).await), (vec![], vec![1, 3]));
        assert_eq!(tenant.get(1).await.call_id, 1);
        assert_eq!(tenant.play(&worker, 3).await, [true; CHUNKS]);
    })
    .await;
}

#[tokio::test]
async fn an_erasure_finds_audio_whose_start_is_known_even_after_its_release() {
    on_both_engines(async |new_tenant| {
        let mut tenant = new_tenant();
        let worker = tenant.worker();
        for id in [1, 2, 3] {
            let call = tenant.call_without_record(id);
            tenant.report(call.start()).await;
        }
        tenant.wait(&worker, DAY_MS).await;
        assert_eq!(tenant.decide(&worker, release(2)).await, "");
        tenant.wait(&worker, MINUTE_MS).await;
        assert_eq!((tenant.listed(true).await, tenant.listed(false).await), (vec![1, 3], vec![2]));

        tenant.erase(1, 9).await;
        tenant.erase(2, 9).await;
        tenant.wait(&worker, DAY_MS).await;
        assert_eq!((tenant.listed(true).await, tenant.listed(false).await), (vec![3], vec![]));
        assert_eq!(tenant.objects(), (CHUNKS, 0));
    })
    .await;
}

#[tokio::test]
async fn a_late_record_decides_instead_even_after_a_release() {
    on_both_engines(async |new_tenant| {
        for is_released in [false, true] {
            let mut tenant = new_tenant();
            let worker = tenant.worker();
            let [wanted, refused] = [1, 2].map(|id| tenant.call_without_record(id));
            tenant.find_strays(&worker).await;
            tenant.set_hold(&worker, 1, "case 1").await;
            if is_released {
                tenant.decide(&worker, QuarantineDecision { ids: vec![1, 2], ..release(1) }).await;
                tenant.wait(&worker, MINUTE_MS).await;
            }

            tenant.report(wanted.end).await;
            tenant.report(RecordingRecord { discard: true, ..refused.end }).await;
            tenant.wait(&worker, HOUR_MS).await;
            tenant.assert_finished(&worker, 1).await;
            let recording = tenant.get(1).await;
            assert_eq!((recording.call_id, &*recording.legal_hold), (1, "case 1"));
        }
    })
    .await;
}

#[tokio::test]
async fn every_period_and_hold_that_may_cover_the_call_applies() {
    for engine in TestDatabase::both() {
        let mut tenant = Tenant::new(&engine.open(), 1);
        let worker = tenant.worker();
        tenant.call_without_record(1);
        tenant.find_strays(&worker).await;

        let period = RetentionPeriod { days: 30, minimum_days: 10 };
        engine.journal().state().retention_policy.queues.insert("trades".into(), period);
        let rules = Operation::Expire(RecordingExpiry {
            default_days: 1,
            days_by_queue: [("trades".to_owned(), 30)].into(),
            ..Default::default()
        });
        tenant.run(&worker, rules.clone()).await;
        assert!(tenant.decide(&worker, delete(1)).await.contains("minimum retention period"));

        tenant.now_ms += 30 * DAY_MS;
        let hold = ScopedLegalHold {
            reason: "inquiry".into(),
            agent: "anna".into(),
            customer: "+4930555".into(),
            ..Default::default()
        };
        let created = tenant.run(&worker, Operation::CreateScopedHold(hold)).await.created_hold;
        tenant.run(&worker, rules.clone()).await;
        assert_eq!(tenant.decide(&worker, delete(1)).await, "a legal hold keeps it: inquiry");

        let hold = created.and_then(|it| it.hold).expect("the result has the hold");
        tenant.run(&worker, Operation::ReleaseScopedHold(hold.id)).await;
        tenant.run(&worker, rules).await;
        tenant.wait(&worker, HOUR_MS).await;
        tenant.assert_empty().await;
    }
}

#[tokio::test]
async fn a_rewind_neither_loses_audio_nor_undoes_a_decision() {
    for has_journal in [true, false] {
        let engine = TestDatabase::sqlite();
        let db = if has_journal { engine.open() } else { rewinds::open(&engine) };
        db.set_cluster_version(16);
        let mut tenant = Tenant::new(&db, 1);
        let worker = tenant.worker();
        tenant.run(&worker, expire(0)).await;
        let before = engine.back_up("before the calls");
        let [_, deleted, _] = [1, 2, 3].map(|id| tenant.call_without_record(id));
        tenant.find_strays(&worker).await;
        let undecided = engine.back_up("in quarantine");
        tenant.decide(&worker, release(1)).await;
        tenant.decide(&worker, delete(2)).await;
        tenant.set_hold(&worker, 3, "case 3").await;
        tenant.wait(&worker, HOUR_MS).await;

        for backup in [undecided, before] {
            // A gateway uploads its spool again.
            tenant.upload(&deleted, &[0, 1, 2]);
            let worker = tenant.restore(&engine, &backup);
            tenant.find_strays(&worker).await;
            let lists = (tenant.listed(true).await, tenant.listed(false).await);
            assert_eq!(lists, (vec![3], vec![1]), "{backup:?}, journal: {has_journal}");
            assert_eq!(tenant.play(&worker, 1).await, [true; CHUNKS]);
            assert!(!tenant.chunk_path(&deleted, 0).exists());
            assert_eq!(tenant.get(3).await.legal_hold == "case 3", has_journal);
        }
    }
}

#[tokio::test]
async fn audio_waits_for_the_upgrade_to_finish() {
    let engine = TestDatabase::sqlite();
    let mut tenant = Tenant::new(&rewinds::open(&engine), 1);
    let worker = tenant.worker();
    tenant.call_without_record(1);
    tenant.find_strays(&worker).await;
    tenant.wait(&worker, 10 * DAY_MS).await;
    assert_eq!((tenant.count("recordings").await, tenant.objects()), (0, (3, 0)));

    let without_end = tenant.call_without_record(2);
    tenant.report(without_end.start()).await;
    tenant.wait(&worker, 2 * HOUR_MS).await;
    assert!(tenant.get(2).await.error.contains("was not reported"));

    tenant.db.set_cluster_version(16);
    tenant.wait(&worker, 2 * DAY_MS).await;
    assert_eq!(tenant.listed(true).await, [1]);
}
