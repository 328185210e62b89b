//! The store and the master key are enough: manifests, stored keys, markers and the reindex.

use proto::v1::{EraseHistoryTask, ErasedCall, RecordingSpan, Tombstone, erase_history_task::Step};

use super::*;

pub(super) const PERSON: &str = "+4930555123";

impl Tenant {
    /// Records whole calls in which an external party took part, and waits until they are final.
    pub(super) async fn record(
        &mut self,
        worker: &RecordingArchive,
        ids: &[u64],
    ) -> Vec<RecordingRecord> {
        let mut records = Vec::new();
        for id in ids {
            let call = self.call(*id);
            self.upload(&call, &[0, 1, 2]);
            let end = RecordingRecord {
                trigger: "queue".into(),
                direction: "inbound".into(),
                caller: "040111222".into(),
                caller_normal: "+4940111222".into(),
                number: "+4930100".into(),
                queues: vec!["support".into()],
                agents: vec!["anna".into(), PERSON.into()],
                timeline: vec![RecordingSpan { party: PERSON.into(), ..RecordingSpan::default() }],
                language: "de".into(),
                ..call.end
            };
            self.report(end.clone()).await;
            records.push(end);
        }
        self.wait(worker, 2 * MINUTE_MS).await;
        records
    }

    /// Erases the customer of one call and the external parties of another from the database.
    pub(super) async fn erase(&self, customer_of: u64, parties_of: u64) {
        let whole = ErasedCall { until_ms: self.now_ms, ..ErasedCall::default() };
        let calls = vec![
            ErasedCall { call: customer_of, caller: true, ..whole },
            ErasedCall { call: parties_of, targets: true, ..whole },
        ];
        let step = Step::Erase(Tombstone { tenant: self.name(), calls, ..Tombstone::default() });
        self.db.erase(&EraseHistoryTask { step: Some(step) }).await.expect("the erasure succeeds");
    }

    async fn pending_manifests(&self, worker: &RecordingArchive) -> u64 {
        let status = self.run(worker, Operation::GetStatus(true)).await.status;
        status.expect("the result has the status").pending_manifests
    }

    /// Does what the leader does after an upgrade or a change of keys.
    async fn refresh(&mut self, worker: &RecordingArchive) {
        self.keys = self.run(worker, Operation::SyncKeys(true)).await.keys;
        let progress = self.run(worker, Operation::RefreshManifests(true)).await.progress;
        assert_eq!(progress, Some(RecordingProgress::default()));
        self.wait(worker, MINUTE_MS).await;
        assert_eq!(self.pending_manifests(worker).await, 0);
    }

    /// Returns the rows of the index as text.
    async fn rows(&self) -> Vec<String> {
        let mut rows = Vec::new();
        for table in ["stored_recordings", "recording_participants", "recording_timelines"] {
            let sql = format!("SELECT * FROM {table} WHERE tenant = $1");
            let found = self.db.query(&sql, &[self.name().into()]).await.expect("it succeeds");
            rows.extend(found.iter().map(|row| format!("{row:?}")));
        }
        rows.sort();
        rows
    }
}

#[tokio::test]
async fn reindex_restores_the_index_and_deleted_recordings_stay_gone() {
    for (lost, empty) in TestDatabase::both().into_iter().zip(TestDatabase::both()) {
        let mut tenant = Tenant::new(&lost.open(), 1);
        let worker = tenant.worker();
        tenant.record(&worker, &[1, 2]).await;
        tenant.now_ms += 2 * DAY_MS;
        tenant.record(&worker, &[3, 4, 5, 6]).await;
        let audio: Vec<_> =
            [".ogg.enc", ".manifest"].iter().flat_map(|it| tenant.stored(it)).collect();
        let audio: Vec<_> =
            audio.into_iter().map(|path| (fs::read(&path).expect("it exists"), path)).collect();

        tenant.set_hold(&worker, 1, "case 1").await;
        let rules = RecordingExpiry { default_days: 1, ..RecordingExpiry::default() };
        tenant.run(&worker, Operation::Expire(rules)).await;
        tenant.run(&worker, Operation::Delete(3)).await;
        assert_eq!(tenant.stored("/deleted").len(), 1, "the marker precedes the acknowledgement");
        tenant.erase(4, 5).await;
        tenant.wait(&worker, MINUTE_MS).await;
        let rows = tenant.rows().await;
        // An older backup of the store is copied into it, without overwriting anything.
        for (contents, path) in audio.iter().filter(|(_, path)| !path.exists()) {
            fs::write(path, contents).expect("the folder is writable");
        }

        tenant.db = empty.open();
        let worker = tenant.worker();
        assert_eq!(tenant.reindex(&worker).await, [3, 0, 0, 0]);
        assert_eq!(tenant.rows().await, rows);
        assert_eq!(tenant.reindex(&worker).await, [0; 4]);
        for id in [1, 5, 6] {
            assert_eq!(tenant.play(&worker, id).await, [true; CHUNKS]);
        }
        assert_eq!(tenant.get(1).await.legal_hold, "case 1");
        assert_eq!(tenant.get(5).await.agents, ["anna"]);
        assert_eq!((tenant.objects(), tenant.stored("/deleted").len()), ((0, 3), 3));
        assert_eq!((tenant.ready_events().await, tenant.count("stored_transcripts").await), (0, 0));
    }
}

#[tokio::test]
async fn rebuilt_cluster_gives_recordings_only_to_the_tenant_with_their_name() {
    let (lost, empty) = (TestDatabase::sqlite(), TestDatabase::sqlite());
    let mut tenant = Tenant::new(&lost.open(), 1);
    let worker = tenant.worker();
    tenant.record(&worker, &[1]).await;
    tenant.refresh(&worker).await;
    let old_key = tenant.keys.remove(0);

    // Another tenant gets the number.
    (tenant.db, tenant.name) = (empty.open(), "rival".into());
    let worker = tenant.worker();
    assert_eq!(tenant.run(&worker, Operation::SyncKeys(true)).await.keys, []);
    tenant.rotate_key(&worker).await;
    assert_ne!(tenant.keys[0].public, old_key.public);
    assert_eq!((tenant.reindex(&worker).await, tenant.find(1).await), ([0; 4], None));

    // The owner gets another number, and has no key at first.
    (tenant.name, tenant.number, tenant.keys) = ("tenant1".into(), 2, Vec::new());
    assert_eq!(tenant.reindex(&worker).await, [1, 0, 0, 0]);
    assert_eq!(tenant.play(&worker, 1).await, [true; CHUNKS]);
    tenant.rotate_key(&worker).await;
    tenant.refresh(&worker).await;
    let file = tenant
        .db
        .recording_file(TenantName::new("tenant1"), None, 1)
        .await
        .expect("the query succeeds");
    let keys = recording::TenantKeys::new(&master_keys(&[&tenant.master_key]), 2, &tenant.keys);
    assert_eq!(keys.check_data_key(1, &file.expect("it is ready").object.key), Ok(()));
    tenant.run(&worker, Operation::Delete(1)).await;
    tenant.wait(&worker, HOUR_MS).await;
    tenant.assert_empty().await;
}

#[tokio::test]
async fn cluster_restored_to_before_a_rotation_plays_everything_and_reuses_no_version() {
    on_both_engines(async |new_tenant| {
        let mut tenant = new_tenant();
        let worker = tenant.worker();
        tenant.record(&worker, &[1]).await;
        tenant.refresh(&worker).await;
        let backup = tenant.keys.clone();
        tenant.rotate_key(&worker).await;
        tenant.run(&worker, Operation::RewrapDataKeys(true)).await;
        tenant.refresh(&worker).await;
        tenant.record(&worker, &[2]).await;

        let current = std::mem::replace(&mut tenant.keys, backup);
        for id in [1, 2] {
            assert_eq!(tenant.play(&worker, id).await, [true; CHUNKS]);
        }
        assert_eq!(tenant.run(&worker, Operation::CreateKey(2)).await.key.as_ref(), current.last());
        assert_eq!(tenant.run(&worker, Operation::SyncKeys(true)).await.keys, current);
        tenant.keys.clear();
        assert_eq!(tenant.run(&worker, Operation::SyncKeys(true)).await.keys, current);
    })
    .await;
}

#[tokio::test]
async fn new_master_key_alone_restores_everything_after_a_refresh() {
    let (lost, empty) = (TestDatabase::sqlite(), TestDatabase::sqlite());
    let mut tenant = Tenant::new(&lost.open(), 1);
    let worker = tenant.worker();
    let records = tenant.record(&worker, &[1, 2]).await;
    tenant.refresh(&worker).await;
    let backup = tenant.keys.clone();

    let new_key = MasterKey::generate().expect("random bytes are available");
    let worker = tenant.worker_with_keys(&[&new_key, &tenant.master_key]);
    tenant.keys = tenant.run(&worker, Operation::RewrapPrivateKeys(true)).await.keys;
    assert_eq!(tenant.pending_manifests(&worker).await, 2);
    tenant.refresh(&worker).await;

    // A worker with only the old key finds nothing that it can read, and writes no silence.
    let current = std::mem::replace(&mut tenant.keys, backup);
    tenant.db = empty.open();
    let worker = tenant.worker();
    assert_eq!(tenant.reindex(&worker).await, [0, 0, 0, 2]);
    tenant.report(records[0].clone()).await;
    tenant.wait(&worker, MINUTE_MS).await;
    let waiting = tenant.get(1).await;
    assert!(
        waiting.error.contains(&new_key.fingerprint()) && waiting.sha256.is_empty(),
        "{waiting:?}"
    );

    let worker = tenant.worker_with_keys(&[&new_key]);
    tenant.keys = tenant.run(&worker, Operation::SyncKeys(true)).await.keys;
    assert_eq!(tenant.keys, current);
    assert_eq!(tenant.reindex(&worker).await, [1, 1, 0, 0]);
    for id in [1, 2] {
        assert_eq!(tenant.play(&worker, id).await, [true; CHUNKS]);
    }
}

#[tokio::test]
async fn store_gets_new_kinds_of_objects_only_after_the_upgrade() {
    for engine in TestDatabase::both() {
        let mut tenant = Tenant::new(&engine.open_before_upgrade(), 1);
        let worker = tenant.worker();
        tenant.record(&worker, &[1, 2, 3, 4]).await;
        tenant.set_hold(&worker, 1, "case 1").await;
        tenant.run(&worker, Operation::Delete(3)).await;
        tenant.erase(4, 2).await;
        tenant.rotate_key(&worker).await;
        tenant.wait(&worker, HOUR_MS).await;
        assert_eq!((tenant.stored("").len(), tenant.objects()), (2, (0, 2)));
        assert!(tenant.try_run(&worker, Operation::SyncKeys(true)).await.is_err());

        // This is the cluster version that `cordctl upgrade finish` sets.
        tenant.db.set_cluster_version(15);
        assert_eq!(tenant.pending_manifests(&worker).await, 2);
        tenant.refresh(&worker).await;
        assert_eq!((tenant.stored(".manifest").len(), tenant.stored("/keys/").len()), (2, 2));

        let empty = TestDatabase::sqlite();
        (tenant.db, tenant.keys) = (empty.open(), Vec::new());
        let worker = tenant.worker();
        assert_eq!(tenant.reindex(&worker).await, [2, 0, 0, 0]);
        assert_eq!(tenant.get(1).await.legal_hold, "case 1");
        assert_eq!(tenant.play(&worker, 2).await, [true; CHUNKS]);
    }
}

#[tokio::test]
async fn store_outage_fails_a_deletion_and_an_erasure_but_not_a_hold() {
    let (lost, empty) = (TestDatabase::sqlite(), TestDatabase::sqlite());
    let (mut tenant, faults) = (Tenant::new(&lost.open(), 1), Arc::<Faults>::default());
    let worker = tenant.worker_with_faults(&faults);
    tenant.record(&worker, &[1, 2, 3, 4]).await;

    faults.refuse(Some("list"));
    assert!(tenant.try_run(&worker, Operation::Delete(2)).await.is_err());
    assert!(tenant.find(2).await.is_some());
    faults.refuse(Some("put"));
    for _ in 0..2 {
        assert!(tenant.try_run(&worker, Operation::Delete(2)).await.is_err());
    }
    assert!(tenant.set_hold(&worker, 1, "case 1").await.is_some());
    tenant.erase(3, 4).await;
    assert!(tenant.try_run(&worker, Operation::SyncErasures(true)).await.is_err());
    tenant.wait(&worker, 10 * SECOND_MS).await;
    let status = tenant.run(&worker, Operation::GetStatus(true)).await.status.unwrap_or_default();
    assert_eq!((status.failing_manifests, tenant.objects()), (4, (0, 4)));

    faults.refuse(None);
    let progress = tenant.run(&worker, Operation::SyncErasures(true)).await.progress;
    assert_eq!(progress, Some(RecordingProgress { done: 2, ..RecordingProgress::default() }));
    assert_eq!(
        tenant.db.pending_recording_erasures(TenantName::new(&tenant.name)).await,
        Ok(Vec::new())
    );
    assert_eq!(tenant.stored("/deleted").len(), 1);
    tenant.wait(&worker, HOUR_MS).await;

    tenant.db = empty.open();
    assert_eq!(tenant.reindex(&tenant.worker()).await, [2, 0, 0, 0]);
    assert_eq!(tenant.get(1).await.legal_hold, "case 1");
    assert!(!format!("{:?}", tenant.get(4).await).contains(PERSON));
}
