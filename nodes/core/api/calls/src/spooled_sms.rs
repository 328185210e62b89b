//! Counts the inbound SMS that wait for the history database, for the cluster's status.

use std::collections::BTreeSet;

use api_types::{
    TenantName,
    worker_tasks::{WorkerTask as _, sms},
};
use futures::future::join_all;
use node::{directory::Directory, shard_router::ShardRouter, task_dispatcher::TaskDispatcher};
use node_api::tenant_scope::TenantScope;
use proto::v1::{SmsOperation, SmsTask, document};

/// Adds up the spools of the tenants in scope. One that no worker can list is left out, because the
/// status reports the recording store's failure.
#[async_macros::boxed]
pub(crate) async fn count(
    shards: &ShardRouter,
    dispatcher: &TaskDispatcher,
    scope: &TenantScope,
) -> u32 {
    let tenants = shards.queries().read_local_directory(tenants_with_http_providers).await;
    let mut counts = Vec::new();
    for tenant in tenants.unwrap_or_default() {
        if scope.includes(TenantName::new(&tenant)) {
            let operation = Some(SmsOperation { tenant, ..SmsOperation::default() });
            let context = SmsTask { operation, ..SmsTask::default() };
            counts.push(dispatcher.run(sms::CountSpool(true).with_context(context)));
        }
    }
    let total: u64 = join_all(counts).await.into_iter().flatten().sum();
    u32::try_from(total).unwrap_or(u32::MAX)
}

fn tenants_with_http_providers(directory: &Directory) -> BTreeSet<String> {
    let providers = directory.document_store().of_kind_named("SmsProvider");
    let with_http = providers.filter(|document| {
        matches!(&document.kind, Some(document::Kind::SmsProvider(it)) if it.http.is_some())
    });
    with_http.map(|document| document.tenant.clone()).collect()
}
