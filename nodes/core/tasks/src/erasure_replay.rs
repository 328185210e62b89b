//! Checks a history database that has been away, before any background job may use it.
//!
//! It may have been restored from an older backup, so it is compared with the journal. It may also
//! have missed an erasure, so the tombstones of `cordctl forget` are applied again.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use api_types::{TenantName, worker_tasks::erasure};
use node::{
    directory::Directory,
    monotonic_clock::now_us,
    shard_router::ShardRouter,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{ErasedCall, Tombstone};
use tokio::time::sleep;

use crate::database_journal;

const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The number of calls that the database erases in one transaction, during which export waits.
const CALLS_PER_TRANSACTION: usize = 500;

/// Checks the database whenever it returns. Only the directory's leader does so.
pub(crate) struct ErasureReplay {
    shards: ShardRouter,
    dispatcher: TaskDispatcher,
    last_check: Mutex<PassedCheck>,
}

#[derive(Default)]
struct PassedCheck {
    at_us: u64,
    /// The workers' streams. The database has not been away as long as one of them remains.
    streams: Vec<u64>,
}

impl PassedCheck {
    /// Follows the streams that have the database now. Returns the time of the check if it still holds.
    fn follow(&mut self, streams: &[u64]) -> Option<u64> {
        let has_stayed = streams.iter().any(|stream| self.streams.contains(stream));
        self.streams = if has_stayed { streams.to_vec() } else { Vec::new() };
        has_stayed.then_some(self.at_us)
    }
}

impl ErasureReplay {
    pub(crate) fn new(shards: ShardRouter, dispatcher: TaskDispatcher) -> Self {
        Self { shards, dispatcher, last_check: Mutex::default() }
    }

    /// Checks the database if that is necessary, and returns the time of the check that it has
    /// passed. Every node must call it regularly, so that a future leader has seen each outage.
    pub(crate) async fn catch_up(&self, is_leader: bool) -> Option<u64> {
        let streams = self.dispatcher.database_streams();
        let passed_at_us = self.last_check().follow(&streams);
        if passed_at_us.is_some() || !is_leader || streams.is_empty() {
            return passed_at_us;
        }

        let calls = self.shards.queries().read_directory_as_leader(erased_calls).await.ok()?;
        if let Err(error) = self.replay(calls).await {
            tracing::warn!(%error, "cannot check the history database for a rewind; retrying");
            sleep(RETRY_DELAY).await;
            return None;
        }

        let at_us = now_us();
        *self.last_check() = PassedCheck { at_us, streams };
        Some(at_us)
    }

    /// Returns true if the database has passed its check, and the worker with this stream has it.
    pub(crate) fn has_caught_up(&self, stream: Option<u64>) -> bool {
        let streams = self.dispatcher.database_streams();
        self.last_check().follow(&streams).is_some()
            && stream.is_none_or(|it| streams.contains(&it))
    }

    async fn replay(
        &self,
        calls: BTreeMap<TenantName, Vec<ErasedCall>>,
    ) -> Result<(), WorkerTaskError> {
        database_journal::check(&self.shards, &self.dispatcher).await?;
        for (tenant, calls) in calls {
            erase_from_database(&self.dispatcher, tenant.as_ref(), &calls).await?;
        }
        Ok(())
    }

    fn last_check(&self) -> MutexGuard<'_, PassedCheck> {
        self.last_check.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Erases a tenant's calls from the history database. Repeating it changes nothing.
pub async fn erase_from_database(
    dispatcher: &TaskDispatcher,
    tenant: TenantName<&str>,
    calls: &[ErasedCall],
) -> Result<(), WorkerTaskError> {
    for calls in calls.chunks(CALLS_PER_TRANSACTION) {
        let (tenant, calls) = (tenant.wire_name().to_owned(), calls.to_vec());
        dispatcher.run(erasure::Erase(Tombstone { tenant, calls, ..Tombstone::default() })).await?;
    }
    Ok(())
}

fn erased_calls(directory: &Directory) -> BTreeMap<TenantName, Vec<ErasedCall>> {
    let mut by_tenant = BTreeMap::<_, Vec<_>>::new();
    for tombstone in directory.tombstones().list() {
        by_tenant
            .entry(TenantName::new(&tombstone.tenant).into_owned())
            .or_default()
            .extend(&tombstone.calls);
    }
    by_tenant
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_holds_only_while_some_worker_has_kept_the_database() {
        assert_eq!(PassedCheck::default().follow(&[1]), None, "no check has passed yet");

        let mut check = PassedCheck { at_us: 7, streams: vec![1] };
        assert_eq!(check.follow(&[1, 2]), Some(7));
        assert_eq!(check.follow(&[2]), Some(7), "a rolling restart of the workers needs no check");
        assert_eq!(check.follow(&[]), None);
        assert_eq!(check.follow(&[2]), None, "the database may have been restored meanwhile");

        let mut check = PassedCheck { at_us: 7, streams: vec![1] };
        assert_eq!(check.follow(&[3]), None, "the only worker has restarted");
    }
}
