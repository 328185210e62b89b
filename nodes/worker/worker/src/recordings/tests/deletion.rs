//! Deletion, retention and refused consent.

use super::*;

pub(super) fn expire(default_days: u32) -> Operation {
    Operation::Expire(RecordingExpiry { default_days, ..RecordingExpiry::default() })
}

fn hold(reason: &str) -> Operation {
    Operation::SetLegalHold(LegalHoldChange { id: 1, reason: reason.into() })
}

#[tokio::test]
async fn deletion_removes_the_key_at_once_and_all_objects_later() {
    on_both_engines(async |new_tenant| {
        let (mut tenant, faults) = (new_tenant(), Arc::<Faults>::default());
        let worker = tenant.worker_with_faults(&faults);
        tenant.ended_call(1, &[0, 2]).await;
        tenant.wait(&worker, MINUTE_MS).await;
        tenant.run(&worker, hold("case 1")).await;
        tenant.run(&worker, Operation::Delete(1)).await;
        tenant.now_ms += 2 * DAY_MS;
        tenant.run(&worker, expire(1)).await;
        tenant.wait(&worker, MINUTE_MS).await;
        assert_eq!(tenant.play(&worker, 1).await, [true, false, true]);

        tenant.run(&worker, hold("")).await;
        faults.refuse(Some("list"));
        let progress = tenant.run(&worker, expire(1)).await.progress.unwrap_or_default();
        assert_eq!((progress.done, progress.failed), (1, 1));
        faults.refuse(Some("delete"));
        tenant.wait(&worker, MINUTE_MS).await;
        assert_eq!((tenant.count("recording_files").await, tenant.objects()), (0, (2, 1)));
        faults.refuse(None);
        tenant.wait(&worker, HOUR_MS).await;
        tenant.assert_empty().await;

        // The gateway continues to write after the deletion, and uploads its spool much later.
        let call = tenant.call(2);
        tenant.report(call.start()).await;
        let page = tenant.run(&worker, Operation::Delete(2)).await.page.unwrap_or_default();
        assert_eq!(page.recordings.len(), 1);
        tenant.wait(&worker, SECOND_MS).await;
        tenant.upload(&call, &[0]);
        tenant.wait(&worker, HOUR_MS).await;
        tenant.assert_empty().await;
        tenant.upload(&call, &[2]);
        tenant.report(call.end.clone()).await;
        tenant.wait(&worker, HOUR_MS).await;
        tenant.assert_empty().await;
        tenant.upload(&call, &[1]);
        tenant.run(&worker, expire(0)).await;
        tenant.wait(&worker, HOUR_MS).await;
        tenant.assert_empty().await;

        let refused = tenant.call(3);
        tenant.upload(&refused, &[0, 1, 2]);
        tenant.report(RecordingRecord { discard: true, ..refused.end }).await;
        tenant.wait(&worker, HOUR_MS).await;
        tenant.assert_empty().await;
        assert_eq!(tenant.ready_events().await, 1, "only the first recording was ever ready");
    })
    .await;
}
