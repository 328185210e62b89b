//! Leases the due jobs and runs their rounds. Each kind has its own loop and its own limit, so that
//! no kind delays another.

use std::{collections::BTreeMap, panic::AssertUnwindSafe, pin::pin, sync::Arc, time::Duration};

use api_types::v1::{JobSchedule, ScheduledJob, task_failure::Reason};
use fair_share::{Limits, on_behalf_of};
use futures::{FutureExt as _, future::join_all};
use tokio::{
    sync::watch,
    task::{JoinError, JoinSet},
    time::{Instant, sleep_until, timeout, timeout_at},
};

use crate::{
    JobHost, JobKind, KINDS, Lease, Slot,
    kinds::DueJob,
    round::{Round, RoundError},
};

/// How long a schedule is valid. The leader repeats it several times within this time.
const SCHEDULE_LIFETIME: Duration = Duration::from_secs(3);
/// How long a dead worker keeps a job. An SMS session lasts longer than this without a round.
const LEASE_MS: u64 = 6_000;
/// Most rounds take two seconds, and need no renewal.
const RENEWAL_INTERVAL: Duration = Duration::from_millis(2_500);
/// The longest delay of a job whose round was interrupted without a failure.
const REFUSAL_RETRY_MS: u64 = 2_000;

/// Runs the jobs of the latest schedule.
#[derive(Default)]
pub struct Scheduler {
    /// The schedule, with the time at which it expires.
    schedule: watch::Sender<Option<(Arc<JobSchedule>, Instant)>>,
    is_stopping: watch::Sender<bool>,
}

/// The rounds of one kind in one process.
struct KindScheduler<'a> {
    scheduler: &'a Scheduler,
    host: &'a Arc<dyn JobHost>,
    kind: &'static JobKind,
    rounds: JoinSet<(Slot, Option<Lease>)>,
    /// The leases of this process that are running or not due yet.
    own: BTreeMap<Slot, Lease>,
    /// The leases that the queue had when it was last read.
    shared: BTreeMap<Slot, Lease>,
    /// When each tenant's latest round was started.
    last_start: BTreeMap<String, Instant>,
}

impl Scheduler {
    /// Accepts a schedule from the directory's leader.
    pub fn set_schedule(&self, schedule: JobSchedule) {
        self.schedule.send_replace(Some((Arc::new(schedule), Instant::now() + SCHEDULE_LIFETIME)));
    }

    /// Runs jobs whenever there is a valid schedule. Dropping the future aborts the rounds.
    #[async_macros::boxed]
    pub async fn run(&self, host: Arc<dyn JobHost>) {
        let schedulers = KINDS.iter().map(|kind| KindScheduler {
            scheduler: self,
            host: &host,
            kind,
            rounds: JoinSet::new(),
            own: BTreeMap::new(),
            shared: BTreeMap::new(),
            last_start: BTreeMap::new(),
        });
        let origin = Instant::now();
        join_all(schedulers.map(|scheduler| scheduler.run(origin))).await;
    }

    /// Starts no further task, and waits for the rounds to end.
    #[async_macros::boxed]
    pub async fn stop(&self) {
        self.is_stopping.send_replace(true);
        self.is_stopping.closed().await;
    }
}

impl KindScheduler<'_> {
    /// Polls at whole intervals after `origin`, so that an idle worker wakes up once for all kinds.
    async fn run(mut self, origin: Instant) {
        let mut schedules = self.scheduler.schedule.subscribe();
        loop {
            let latest = schedules.borrow_and_update().clone().filter(|(schedule, expiry)| {
                Instant::now() < *expiry
                    && !*self.scheduler.is_stopping.borrow()
                    && schedule.jobs.iter().any(|job| job.kind() == self.kind.id)
            });
            let Some((schedule, _)) = latest else {
                let _ = schedules.changed().await;
                continue;
            };

            let polls = origin.elapsed().as_millis() as u64 / self.kind.poll_ms + 1;
            let next_poll = origin + Duration::from_millis(polls * self.kind.poll_ms);
            self.start_rounds(&schedule, next_poll).await;
            sleep_until(next_poll).await;
        }
    }

    /// Starts a round of each due job for which a place becomes free before the next poll. Returns
    /// `None` if it gives up early.
    async fn start_rounds(&mut self, schedule: &JobSchedule, next_poll: Instant) -> Option<()> {
        let mut due = self.find_jobs(schedule).await?;
        while let Some(ended) = self.rounds.try_join_next() {
            self.record_end(ended);
        }

        // The known leases often show that nothing is due, which saves a query. Another worker's
        // running round may have ended since the queue was read, so only its ended rounds count.
        let now_ms = self.host.now_ms();
        self.own.retain(|_, lease| lease.is_running || lease.due_ms > now_ms);
        self.shared.retain(|_, lease| !lease.is_running);
        due.retain(|job| self.free_slot(job, schedule).is_some());
        if let Some(queue) = self.host.queue().filter(|_| !due.is_empty()) {
            self.shared = queue.leases(self.kind.name, now_ms).await.ok()?.into_iter().collect();
        }

        // The tenant that has waited longest comes first.
        due.sort_by_key(|due| self.last_start.get(&due.job.tenant).copied());
        let rounds_max = self.host.rounds_max(self.kind);
        for job in due {
            let Some(slot) = self.free_slot(&job, schedule) else { continue };
            while self.rounds.len() >= rounds_max {
                let ended = timeout_at(next_poll, self.rounds.join_next()).await.ok()??;
                self.record_end(ended);
            }
            if self.leaves_room_for_others(&job, rounds_max) {
                self.start_round(job.job, slot, schedule);
            }
        }
        Some(())
    }

    async fn find_jobs(&self, schedule: &JobSchedule) -> Option<Vec<DueJob>> {
        let mut listed = schedule.jobs.iter().filter(|job| job.kind() == self.kind.id).cloned();
        match self.kind.find {
            Some(find) => find(self.round(listed.next()?, schedule)).await.ok(),
            None => Some(listed.map(|job| DueJob { job, slots: 1, is_failing: false }).collect()),
        }
    }

    /// Returns a slot in which a round of the job may start now.
    fn free_slot(&self, due: &DueJob, schedule: &JobSchedule) -> Option<Slot> {
        let now_ms = self.host.now_ms();
        let revision = revision(&due.job, schedule);
        let ScheduledJob { tenant, name, .. } = due.job.clone();
        let mut slot = Slot { kind: self.kind.name, tenant, name, index: 0 };

        let mut first_free = None;
        for index in 0..due.slots {
            slot.index = index;
            // Only the queue has the renewals of a lease, so an own one counts for as long as it runs.
            let own = self.own.get(&slot).filter(|it| it.is_running || it.blocks(revision, now_ms));
            match own.or(self.shared.get(&slot).filter(|it| it.blocks(revision, now_ms))) {
                Some(lease) if now_ms.abs_diff(lease.started_ms) < self.kind.stagger_ms => {
                    return None;
                }
                Some(_) => {}
                None => first_free = first_free.or(Some(index)),
            }
        }
        Some(Slot { index: first_free?, ..slot })
    }

    /// Keeps a tenant within its fair share of the places. A failing job gets a place in the second
    /// half only if its tenant has no other.
    fn leaves_room_for_others(&self, due: &DueJob, rounds_max: usize) -> bool {
        let running = self.own.iter().filter(|(_, lease)| lease.is_running);
        let of_tenant = running.filter(|(slot, _)| slot.tenant == due.job.tenant).count();

        let reserve = self.kind.reserve.min(rounds_max);
        Limits::new(rounds_max - reserve, reserve).admits(of_tenant, self.rounds.len())
            && (!due.is_failing || of_tenant == 0 || self.rounds.len() < rounds_max / 2)
    }

    fn start_round(&mut self, job: ScheduledJob, slot: Slot, schedule: &JobSchedule) {
        let started_ms = self.host.now_ms();
        let revision = revision(&job, schedule);
        let lease = Lease { revision, is_running: true, started_ms, due_ms: started_ms + LEASE_MS };
        // The claim replaces the stored lease, which must not block the job if its settings return.
        self.shared.remove(&slot);
        let previous = self.own.insert(slot.clone(), lease);
        debug_assert!(previous.is_none_or(|it| !it.is_running), "a slot has one round at a time");
        self.last_start.insert(job.tenant.clone(), Instant::now());

        let kind = self.kind;
        let round = self.round(job, schedule);
        self.rounds.spawn(async move {
            let ended =
                on_behalf_of(&slot.tenant, Box::pin(run_leased(kind, &round, &slot, lease))).await;
            (slot, ended)
        });
    }

    fn record_end(&mut self, ended: Result<(Slot, Option<Lease>), JoinError>) {
        match ended {
            Ok((slot, Some(lease))) => _ = self.own.insert(slot, lease),
            Ok((slot, None)) => _ = self.own.remove(&slot),
            // A round catches its panics, so only the end of the runtime cancels it.
            Err(_) => {}
        }
    }

    fn round(&self, job: ScheduledJob, schedule: &JobSchedule) -> Round {
        Round {
            host: Arc::clone(self.host),
            job,
            cluster_version: schedule.cluster_version,
            is_stopping: self.scheduler.is_stopping.subscribe(),
            task_duration: Duration::ZERO,
        }
    }
}

/// Returns a value that changes with the job's settings, and with each check for a rewind.
const fn revision(job: &ScheduledJob, schedule: &JobSchedule) -> u64 {
    job.revision ^ schedule.checked_at_us
}

/// Claims a slot, runs a round in it, and returns the ended lease. Returns `None` if another worker
/// has the slot.
async fn run_leased(kind: &JobKind, round: &Round, slot: &Slot, lease: Lease) -> Option<Lease> {
    let queue = round.host.queue();
    let is_claimed = match queue {
        Some(queue) => queue.claim(slot, lease).await,
        None => Ok(true),
    };

    let outcome = match is_claimed {
        Ok(true) => {
            let work = AssertUnwindSafe((kind.run)(round.clone())).catch_unwind();
            let outcome = while_leased(&*round.host, slot, lease, work).await?;
            outcome.unwrap_or(Err(RoundError::Failed))
        }
        Ok(false) => return None,
        Err(error) => round.report(Err(Reason::Temporary(error).into())).await.map(drop),
    };

    let now_ms = round.host.now_ms();
    let due_ms = match outcome {
        Ok(()) => lease.started_ms + kind.interval_ms,
        Err(RoundError::Refused) => now_ms + kind.retry_ms.min(REFUSAL_RETRY_MS),
        Err(RoundError::Failed) => now_ms + kind.retry_ms,
    };
    let ended = Lease { is_running: false, due_ms, ..lease };
    if let Some(queue) = queue {
        // If this fails, the lease expires and another worker repeats the round early.
        let _ = queue.update(slot, ended).await;
    }
    Some(ended)
}

/// Runs `work` and renews its lease. Returns `None` if a takeover or a rewind has removed the lease.
async fn while_leased<T>(
    host: &dyn JobHost,
    slot: &Slot,
    lease: Lease,
    work: impl Future<Output = T>,
) -> Option<T> {
    let Some(queue) = host.queue() else { return Some(work.await) };
    let mut work = pin!(work);
    loop {
        if let Ok(outcome) = timeout(RENEWAL_INTERVAL, &mut work).await {
            return Some(outcome);
        }

        let mut renewal = queue.update(slot, Lease { due_ms: host.now_ms() + LEASE_MS, ..lease });
        tokio::select! {
            // An error proves nothing, and aborting the round would repeat its requests in progress.
            renewed = &mut renewal => if renewed == Ok(false) {
                return None;
            },
            outcome = &mut work => {
                // Abandoning a transaction closes its connection, and a new one costs PostgreSQL as
                // much as several recorded calls.
                let _ = renewal.await;
                return Some(outcome);
            }
        }
    }
}

#[cfg(test)]
mod tests;
