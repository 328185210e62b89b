//! Tests that a tenant whose tasks never finish delays no other tenant.

use proto::v1::{HistoryQueryTask, HttpContext, HttpLookupTask};

use super::*;

fn lookup_of(tenant: &str) -> HttpLookup {
    let context = Some(HttpContext { tenant: tenant.into(), ..HttpContext::default() });
    HttpLookup(HttpLookupTask { context, ..HttpLookupTask::default() })
}

fn query_of(tenant: &str) -> HistoryQueryTask {
    HistoryQueryTask { tenant: tenant.into(), ..HistoryQueryTask::default() }
}

/// Returns the tenants of the tasks that the worker has received, and leaves the tasks unfinished.
async fn received(worker: &mut MockWorker) -> Vec<String> {
    let mut tenants = Vec::new();
    while let Some(node_message::Kind::Task(task)) = worker.next().await {
        tenants.push(tenant_of(&task));
    }
    tenants
}

#[tokio::test(start_paused = true)]
async fn hanging_lookups_of_three_tenants_refuse_only_their_own() {
    let dispatcher = dispatcher();
    let mut worker = MockWorker::separate(&dispatcher, Live);
    let limits = Budget::Lookup.limits();
    for (tenant, share) in [("a", 256), ("b", 64), ("c", 32)] {
        for _ in 0..share + limits.waiting_max {
            start(&dispatcher, lookup_of(tenant));
        }
        assert_eq!(received(&mut worker).await, vec![tenant; share]);

        let refusal = dispatcher.run(lookup_of(tenant)).await;
        assert!(matches!(refusal, Err(WorkerTaskError::OverShare(_))), "{refusal:?}");
    }

    let quiet = start(&dispatcher, lookup_of(""));
    let task = worker.next_task().await;
    assert_eq!(tenant_of(&task), "main");
    worker.reply(&task, Output::Values(LookupValues::default()));
    assert_eq!(quiet.await.expect("the task does not panic"), Ok(LookupValues::default()));
}

#[tokio::test(start_paused = true)]
async fn reports_delay_neither_their_tenants_searches_nor_the_reports_of_others() {
    let dispatcher = dispatcher();
    dispatcher.set_database(DatabaseAttachment::Attached("a".into()));
    let mut worker = database_worker(&dispatcher, database("a", false, 1));
    let report = |tenant| history::AgentReport(Default::default()).with_context(query_of(tenant));
    for _ in 0..40 {
        start(&dispatcher, report("busy"));
    }
    assert_eq!(received(&mut worker).await.len(), Budget::Report.limits().tenant_max);

    start(&dispatcher, history::Search(Default::default()).with_context(query_of("busy")));
    assert_eq!(received(&mut worker).await, ["busy"]);
    start(&dispatcher, report("quiet"));
    assert_eq!(received(&mut worker).await, ["quiet"]);
}
