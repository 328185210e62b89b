//! Counts the inbound SMS that wait for the history database, for the status and the metrics.

use std::collections::BTreeSet;

use api_types::{
    TenantName,
    worker_tasks::{WorkerTask as _, sms},
};
use futures::future::join_all;
use proto::v1::{SmsOperation, SmsSpoolSize, SmsTask, document};

use crate::{directory::Directory, shard_router::ShardRouter, task_dispatcher::TaskDispatcher};

/// Returns the size of one tenant's spool, or of each tenant's. One that no worker can list is left
/// out, because the recording store's failure is reported anyway.
#[async_macros::boxed]
pub async fn count(
    shards: &ShardRouter,
    dispatcher: &TaskDispatcher,
    only: Option<TenantName<&str>>,
) -> Vec<(TenantName, SmsSpoolSize)> {
    let tenants = shards.queries().read_local_directory(tenants_with_http_providers).await;
    let mut counts = Vec::new();
    for tenant in tenants.unwrap_or_default() {
        let name = TenantName::new(&tenant).into_owned();
        if only.is_none_or(|only| only == name.as_ref()) {
            let operation = Some(SmsOperation { tenant, ..SmsOperation::default() });
            let task =
                sms::CountSpool(true).with_context(SmsTask { operation, ..SmsTask::default() });
            counts.push(async move { Some((name, dispatcher.run(task).await.ok()?)) });
        }
    }
    join_all(counts).await.into_iter().flatten().collect()
}

fn tenants_with_http_providers(directory: &Directory) -> BTreeSet<String> {
    let providers = directory.document_store().of_kind_named("SmsProvider");
    let with_http = providers.filter(|document| {
        matches!(&document.kind, Some(document::Kind::SmsProvider(it)) if it.http.is_some())
    });
    with_http.map(|document| document.tenant.clone()).collect()
}
