//! Deletes the recordings that are older than their retention period, and chunks that belong to no
//! recording. Only the leader of shard 0 does so.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use proto::v1::{RecordingExpiry, recording_task::Operation};
use tokio::time::{Instant, sleep};

use super::{FailureLog, RecordingTasks, task_for};
use crate::directory::Directory;

/// Interval at which the retention periods are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Interval between two rounds of deletions for a tenant.
const ROUND_INTERVAL: Duration = Duration::from_secs(3_600);
/// Pause after a failed deletion.
const RETRY_DELAY: Duration = Duration::from_secs(60);

pub(super) struct Retention {
    pub(super) tasks: RecordingTasks,
    pub(super) failures: FailureLog,
}

/// A tenant's latest round of deletions.
struct Round {
    /// The configuration version in which `periods` was last found to be current.
    version: u64,
    periods: RecordingExpiry,
    next_at: Instant,
}

impl Retention {
    pub(super) async fn run(self) {
        let mut rounds = BTreeMap::<String, Round>::new();
        let read = |directory: &Directory| {
            let names: Vec<_> = directory.recording_keys().map(|it| it.0.to_owned()).collect();
            (names, directory.version(), Arc::clone(directory.document_store()))
        };
        loop {
            sleep(POLL_INTERVAL).await;
            if self.tasks.dispatcher.recording_workers() == 0 {
                continue;
            }
            // The local copy is enough to decide that there is nothing to do.
            let local = self.tasks.shards.queries().read_local_directory(read).await;
            let Some((names, version, documents)) = local else { continue };
            for name in names {
                let periods = || config::recording_retention(&documents, &name);
                if let Some(round) = rounds.get_mut(&name)
                    && Instant::now() < round.next_at
                    && (round.version == version || round.periods == periods())
                {
                    round.version = version;
                    continue;
                }
                let Some(pause) = self.run_round(&name).await else { break };
                let round = Round { version, periods: periods(), next_at: Instant::now() + pause };
                rounds.insert(name, round);
            }
        }
    }

    /// Returns the pause until the tenant's next round, or `None` if this node is not the leader.
    async fn run_round(&self, name: &str) -> Option<Duration> {
        loop {
            // Each batch reads the periods again, so that correcting a mistake stops the round.
            let owner = name.to_owned();
            let read = move |directory: &Directory| {
                Some((directory.recording_tenant(&owner)?, Arc::clone(directory.document_store())))
            };
            let (tenant, documents) =
                self.tasks.shards.queries().read_directory_as_leader(read).await.ok()??;
            let expire = Operation::Expire(config::recording_retention(&documents, name));
            let started = Instant::now();
            let result = self.tasks.run_batch(task_for(Some(&tenant), expire)).await;
            match self.failures.check("expire", name, result) {
                Some(progress) if progress.failed > 0 => return Some(RETRY_DELAY),
                // Leave at least half of the database's time to other work.
                Some(progress) if progress.has_more => sleep(started.elapsed()).await,
                Some(_) => {
                    // A recording that was being assembled during a rotation has the previous key.
                    if tenant.keys.len() > 1 {
                        let rewrap = task_for(Some(&tenant), Operation::RewrapDataKeys(true));
                        self.failures.check("rewrap", name, self.tasks.run_batch(rewrap).await);
                    }
                    return Some(ROUND_INTERVAL);
                }
                None => return Some(RETRY_DELAY),
            }
        }
    }
}
