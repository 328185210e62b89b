//! What the busy tenant does to each resource.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use anyhow::{Context as _, ensure};
use proto::TenantName;
use tokio::{
    task::JoinSet,
    time::{interval, sleep, timeout},
};

use super::{Resource, two_tenants::TwoTenants};

/// A node runs this many lookups for one tenant.
const HANGING_LOOKUPS: u64 = 256;
/// How long a lookup hangs, and with it its call.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);
const REPORT_CLIENTS: usize = 12;
const MONTHLY_REPORT: &str = "/reports/agents?from=2026-02-01&until=2026-03-01&page_size=1000";
/// The callers who speak at once. They exceed what a node runs and queues for one tenant.
const SPEAKERS: usize = 250;
/// The jobs have no recordings, so they load the queue, the slots and the store, but not the encoder.
const RECORDING_BACKLOG: &str = "
    INSERT INTO recording_jobs (tenant, recording_id, file, kind, due_ms)
    SELECT 'busy', lpad(to_hex(id), 16, '0'), '', (ARRAY['assemble', 'delete_chunks'])[id % 2 + 1], id
    FROM generate_series(1, 100000) id ON CONFLICT DO NOTHING";
const RECORDING_BACKLOG_JOBS: i64 = 100_000;
/// A job that has run stays for at least a minute, so the length of the queue shows no progress.
const UNTOUCHED_JOBS: &str =
    "SELECT COUNT(*) FROM recording_jobs WHERE tenant = 'busy' AND lease = 0";
/// The pause between calls. Each causes a lookup, or an event for all of the tenant's webhooks.
const CALL_INTERVAL: Duration = Duration::from_millis(20);
/// How long an abuse may take to start or to subside.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(60);

/// An abuse in progress.
pub(super) struct Abuse {
    tenants: Arc<TwoTenants>,
    resource: Resource,
    clients: JoinSet<()>,
    /// The reports or recognitions that have succeeded.
    succeeded: Arc<AtomicU64>,
}

impl Abuse {
    /// Returns when the resource is under load.
    pub(super) async fn start(
        tenants: &Arc<TwoTenants>,
        resource: Resource,
    ) -> anyhow::Result<Self> {
        let requests = &tenants.services.abuser_requests;
        requests.store(0, Ordering::Relaxed);
        let mut abuse = Self {
            tenants: Arc::clone(tenants),
            resource,
            clients: JoinSet::new(),
            succeeded: Arc::default(),
        };

        match resource {
            Resource::Lookups => {
                tenants.services.is_hanging.send_replace(true);
                abuse.clients.spawn(keep_calling(Arc::clone(tenants), "6001", LOOKUP_TIMEOUT));
                settle(async || Ok(requests.load(Ordering::Relaxed) >= HANGING_LOOKUPS)).await?;
            }
            Resource::Connections | Resource::Speech => {
                // The clients ignore errors, so this shows a request that can never succeed.
                request(tenants, resource).await.context("the abuser's first request failed")?;

                let clients = if resource == Resource::Speech { SPEAKERS } else { REPORT_CLIENTS };
                for _ in 0..clients {
                    abuse.start_client();
                }
                settle(async || Ok(abuse.succeeded.load(Ordering::Relaxed) > 0)).await?;
            }
            Resource::RecordingJobs => {
                tenants.execute(RECORDING_BACKLOG).await?;
                let has_begun =
                    async || Ok(tenants.count(UNTOUCHED_JOBS).await? < RECORDING_BACKLOG_JOBS);
                settle(has_begun).await?;
            }
            Resource::Webhooks => {
                tenants.services.is_hanging.send_replace(true);
                let duration = Duration::from_millis(200);
                abuse.clients.spawn(keep_calling(Arc::clone(tenants), "6003", duration));
                settle(async || Ok(requests.load(Ordering::Relaxed) >= 500)).await?;
            }
        }
        Ok(abuse)
    }

    /// Returns the number of the abuser's requests that were served, once the load has subsided.
    pub(super) async fn stop(mut self) -> anyhow::Result<u64> {
        let tenants = &self.tenants;
        let served = match self.resource {
            Resource::Lookups | Resource::Webhooks => {
                tenants.services.abuser_requests.load(Ordering::Relaxed)
            }
            Resource::Connections | Resource::Speech => self.succeeded.load(Ordering::Relaxed),
            Resource::RecordingJobs => {
                let left = tenants.count(UNTOUCHED_JOBS).await?;

                // A worker that changes several rows locks the tenant too, so the two cannot deadlock.
                let mut transaction = tenants.database.begin().await?;
                transaction.lock_tenants(&[TenantName::new("busy")]).await?;
                let sql = "DELETE FROM recording_jobs WHERE tenant = 'busy'";
                transaction.execute(sql, &[]).await?;
                transaction.commit().await?;
                ensure!(left > 0, "the backlog did not last for the whole measurement");
                RECORDING_BACKLOG_JOBS.abs_diff(left)
            }
        };

        self.clients.shutdown().await;
        tenants.services.is_hanging.send_replace(false);

        // The records of the last calls must reach the outbox before it counts as empty. Records are
        // stored in order, so the contact of a later call shows that they have.
        let caller = tenants.next_caller();
        let call = tenants.call("6003", &caller);
        settle(async || Ok(call.is_answered())).await?;
        drop(call);
        let sql = format!("SELECT COUNT(*) FROM contacts WHERE caller = '{caller}'");
        settle(async || Ok(tenants.count(&sql).await? > 0)).await?;

        let sql = "SELECT COUNT(*) FROM webhooks WHERE tenant = 'busy' AND backlog > 0";
        settle(async || Ok(tenants.count(sql).await? == 0)).await?;
        Ok(served)
    }

    /// Starts a client that repeats its request as soon as it has a response.
    fn start_client(&mut self) {
        let (tenants, succeeded) = (Arc::clone(&self.tenants), Arc::clone(&self.succeeded));
        let resource = self.resource;
        self.clients.spawn(async move {
            loop {
                match request(&tenants, resource).await {
                    Ok(()) => _ = succeeded.fetch_add(1, Ordering::Relaxed),
                    // A refused caller needs a moment to say it again.
                    Err(_) => sleep(Duration::from_secs(1)).await,
                }
            }
        });
    }
}

/// Has an utterance of the busy tenant recognised, or requests its monthly report.
async fn request(tenants: &TwoTenants, resource: Resource) -> anyhow::Result<()> {
    match resource {
        Resource::Speech => tenants.busy.recognize().await,
        _ => tenants.busy.get(MONTHLY_REPORT).await,
    }
}

async fn keep_calling(tenants: Arc<TwoTenants>, number: &'static str, duration: Duration) {
    let (mut calls, mut ticks) = (JoinSet::new(), interval(CALL_INTERVAL));
    loop {
        ticks.tick().await;
        while calls.try_join_next().is_some() {}

        let tenants = Arc::clone(&tenants);
        calls.spawn(async move {
            let _call = tenants.call(number, &tenants.next_caller());
            sleep(duration).await;
        });
    }
}

async fn settle(condition: impl AsyncFn() -> anyhow::Result<bool>) -> anyhow::Result<()> {
    let waiting = async {
        while !condition().await? {
            sleep(Duration::from_millis(100)).await;
        }
        Ok(())
    };
    timeout(SETTLE_TIMEOUT, waiting).await.context("the abuser's load did not start or subside")?
}
