//! Wakes the readers of live transcripts. One query covers all of a tenant's readers on this node.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use api_types::worker_tasks::{WorkerTask as _, assist};
use node::task_dispatcher::TaskDispatcher;
use proto::v1::{AssistTask, LiveRevisionQuery};
use tokio::{sync::oneshot, time::sleep};

/// The revision of a call whose transcript has no row yet.
pub(super) const NOT_BEGUN: &str = "0";
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const FAILURE_PAUSE: Duration = Duration::from_secs(1);

/// The readers that wait for another revision, by tenant. A tenant is polled while it has an entry.
pub(super) struct RevisionWatcher {
    dispatcher: TaskDispatcher,
    readers: Mutex<BTreeMap<String, Vec<Reader>>>,
}

/// Dropping a reader wakes it.
struct Reader {
    call: u64,
    revision: String,
    waker: oneshot::Sender<()>,
}

impl RevisionWatcher {
    pub(super) fn new(dispatcher: TaskDispatcher) -> Self {
        Self { dispatcher, readers: Mutex::default() }
    }

    /// Returns when a call's transcript has another revision.
    pub(super) async fn changed(self: &Arc<Self>, tenant: &str, call: u64, revision: &str) {
        let (waker, woken) = oneshot::channel();
        let start_polling = || {
            tokio::spawn(Arc::clone(self).poll(tenant.to_owned()));
            Vec::new()
        };
        let reader = Reader { call, revision: revision.to_owned(), waker };
        self.readers().entry(tenant.to_owned()).or_insert_with(start_polling).push(reader);
        let _ = woken.await;
    }

    async fn poll(self: Arc<Self>, tenant: String) {
        while let Some(calls) = self.awaited_calls(&tenant) {
            let query =
                assist::ReadRevisions(LiveRevisionQuery { calls: calls.iter().copied().collect() });
            let context = AssistTask { tenant: tenant.clone(), ..AssistTask::default() };
            let Ok(found) = self.dispatcher.run(query.with_context(context)).await else {
                sleep(FAILURE_PAUSE).await;
                continue;
            };

            let found: BTreeMap<_, _> =
                found.iter().map(|it| (it.call, it.revision.as_str())).collect();
            let is_current = |it: &Reader| {
                !calls.contains(&it.call)
                    || it.revision == *found.get(&it.call).unwrap_or(&NOT_BEGUN)
            };
            self.readers().entry(tenant.clone()).and_modify(|readers| readers.retain(is_current));
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns `None`, and removes the tenant, if nobody waits any more.
    fn awaited_calls(&self, tenant: &str) -> Option<BTreeSet<u64>> {
        let mut all = self.readers();
        let readers = all.get_mut(tenant)?;
        readers.retain(|reader| !reader.waker.is_closed());
        if readers.is_empty() {
            all.remove(tenant);
            return None;
        }
        Some(readers.iter().map(|reader| reader.call).collect())
    }

    fn readers(&self) -> MutexGuard<'_, BTreeMap<String, Vec<Reader>>> {
        self.readers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
