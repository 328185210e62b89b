//! The reindex of a period, on request and after a loss of records.

use proto::v1::{EraseHistoryTask, NumberSearch, RecordingPeriod, erase_history_task};

use super::*;

impl Tenant {
    /// Records three calls an hour apart on each of three days, with the IDs 1 to 9.
    async fn record_days(&mut self, worker: &RecordingArchive) -> Vec<RecordingRecord> {
        let mut records = Vec::new();
        for id in 1..=9 {
            let step_ms = if id % 3 == 1 { DAY_MS } else { HOUR_MS };
            self.now_ms = self.now_ms.next_multiple_of(step_ms);
            records.extend(self.record(worker, &[id]).await);
        }
        records
    }

    /// Removes the recordings from `first` on, as the restore of a backup does.
    async fn lose_from(&self, first: u64) {
        for table in
            ["stored_recordings", "recording_files", "recording_participants", "stored_transcripts"]
        {
            let sql = format!(
                "DELETE FROM {table} WHERE recording_id >= '{first:016x}' RETURNING tenant"
            );
            self.db.query(&sql, &[]).await.expect("the statement succeeds");
        }
    }

    async fn is_erasure_incomplete(&self) -> bool {
        let search = NumberSearch {
            tenant: self.name.clone(),
            number: "+4930555123".to_owned(),
            ..NumberSearch::default()
        };
        let task = EraseHistoryTask { step: Some(erase_history_task::Step::Find(search)) };
        self.db.erase(&task).await.expect("the search succeeds").is_reindex_pending
    }

    async fn indexed(&self) -> Vec<u64> {
        let mut ids = Vec::new();
        for id in 1..=9 {
            ids.extend(self.find(id).await.map(|recording| recording.id));
        }
        ids
    }
}

#[tokio::test]
async fn reindex_covers_only_its_period_and_starts_with_the_newest_day() {
    let engine = TestDatabase::sqlite();
    let mut tenant = Tenant::new(&engine.open(), 1);
    let workers = [tenant.worker(), tenant.worker()];
    let records = tenant.record_days(&workers[0]).await;
    tenant.lose_from(1).await;

    let (from_ms, until_ms) = (records[1].started_at_ms, records[8].started_at_ms);
    let (mut period, mut steps) =
        (RecordingPeriod { from_ms, until_ms, cursor: String::new() }, vec![]);
    for worker in workers.iter().cycle().take(20) {
        let cursor = tenant.run(worker, Operation::ReindexPeriod(period)).await.next_cursor;
        steps.push(tenant.indexed().await);
        if cursor.is_empty() {
            break;
        }
        // A relative period would have moved meanwhile.
        period = RecordingPeriod { from_ms: 1, until_ms: 2, cursor };
    }
    assert_eq!(steps[0], [7, 8]);
    assert_eq!(steps.last(), Some(&vec![2, 3, 4, 5, 6, 7, 8]));
}

#[tokio::test]
async fn gap_in_the_records_is_reindexed_without_a_command() {
    on_both_engines(async |new_tenant| {
        let mut tenant = new_tenant();
        let worker = tenant.worker();
        let records = tenant.record_days(&worker).await;
        tenant.lose_from(3).await;

        // The nodes still have the records from the eighth call on.
        tenant.report_all(vec![records[7].clone()], true).await;
        assert!(tenant.is_erasure_incomplete().await);
        tenant.wait(&worker, HOUR_MS).await;
        assert!(!tenant.is_erasure_incomplete().await);
        assert_eq!(tenant.indexed().await, [1, 2, 3, 4, 5, 6, 7, 8]);
        assert_eq!(tenant.play(&worker, 5).await, [true; CHUNKS]);
        assert_eq!(tenant.next_job_ms().await, None);
    })
    .await;
}
