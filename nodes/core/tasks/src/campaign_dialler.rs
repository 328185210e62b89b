//! Supplies the campaigns of the tenants that this node leads with dial permits (ADR 0082).
//!
//! Each round reads the shard's demand and permit epoch, has a worker lease permits in the database,
//! and offers them to the shard. The epoch is read first, so a revocation that follows a change in
//! the database invalidates every permit that was leased without seeing that change.
//!
//! The dialler has no durable state. Permits that it loses expire, and the database releases their
//! contacts when the shard has confirmed that it never accepted them.

mod lease_schedule;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use api_types::{
    TenantName,
    worker_tasks::{WorkerTask as _, campaigns::Lease},
};
use node::{
    directory::Directory,
    local_queries::TenantDialDemand,
    metrics::campaign_metrics::{CampaignMetrics, TenantCampaignGauges},
    poll_timer::next_poll,
    shard_router::ShardRouter,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{
    CampaignLease, CampaignLeaseResult, Document, Hours, OfferPermits, RevokePermits, command,
};
use tokio::{
    task::{AbortHandle, JoinSet},
    time::{Instant, sleep},
};

use crate::campaign_tasks::TenantCampaignConfig;
use lease_schedule::{IDLE_INTERVAL, LeaseSchedule};

const SUBMIT_TIMEOUT: Duration = Duration::from_secs(2);
/// The shard accepts at most this many numbers in one revocation.
const NUMBERS_PER_REVOCATION: usize = 10_000;
/// Dialling stops while outcomes take longer than this to reach the database, because opt-outs and
/// carrier failures are among them.
const HISTORY_LAG_MAX_MS: u64 = 30_000;
/// How long leasing continues after a tenant's last campaign is deleted. The database stops a
/// campaign whose document has been missing for two minutes.
const DELETION_TIME: Duration = Duration::from_secs(150);
/// How long leasing must fail before it is logged. Short failures are normal during a failover.
const OUTAGE_LOG_DELAY: Duration = Duration::from_secs(3);

/// The background task that runs one dialler for each tenant with campaigns that this node leads.
#[derive(Clone)]
pub(crate) struct CampaignDialler {
    pub(crate) shards: ShardRouter,
    pub(crate) dispatcher: TaskDispatcher,
    pub(crate) metrics: CampaignMetrics,
}

/// Why a round dialled nothing.
#[derive(Debug, thiserror::Error)]
enum RoundError {
    #[error("the configuration has not reached this node and the tenant's shard yet")]
    ConfigurationLags,
    #[error("the history export is more than {} seconds behind", HISTORY_LAG_MAX_MS / 1_000)]
    HistoryLags,
    #[error(transparent)]
    Worker(#[from] WorkerTaskError),
    #[error("{0}")]
    Refused(String),
}

/// What a campaign's permits were checked against.
#[derive(PartialEq)]
struct Terms {
    created_ms: u64,
    hours: Vec<Hours>,
    zone: String,
    calendars: Vec<Arc<Document>>,
}

/// The dialler of one tenant.
struct TenantDialler {
    node: CampaignDialler,
    tenant: u32,
    schedule: LeaseSchedule,
    /// The automatically paused campaigns whose permits have been revoked.
    revoked: BTreeSet<String>,
    /// The numbers of the open attempts that have been revoked after an opt-out.
    opted_out: BTreeSet<String>,
    /// Each campaign's terms in the previous round.
    terms: BTreeMap<String, Terms>,
    gauges: TenantCampaignGauges,
    failing_since: Option<Instant>,
    is_failure_logged: bool,
}

impl CampaignDialler {
    pub(crate) async fn run(self) {
        // Dropping the set aborts the tenants' diallers when the node stops.
        let (mut tasks, mut running) = (JoinSet::new(), BTreeMap::<u32, AbortHandle>::new());
        loop {
            next_poll(IDLE_INTERVAL).await;
            while tasks.try_join_next().is_some() {}
            running.retain(|_, task| !task.is_finished());
            for tenant in self.shards.queries().led_tenants_with_campaigns().await {
                running.entry(tenant).or_insert_with(|| {
                    tasks.spawn(Box::pin(TenantDialler::new(self.clone(), tenant).run()))
                });
            }
        }
    }
}

impl TenantDialler {
    fn new(node: CampaignDialler, tenant: u32) -> Self {
        Self {
            gauges: node.metrics.tenant_gauges(),
            node,
            tenant,
            schedule: LeaseSchedule::default(),
            revoked: BTreeSet::new(),
            opted_out: BTreeSet::new(),
            terms: BTreeMap::new(),
            failing_since: None,
            is_failure_logged: false,
        }
    }

    /// Runs until this node stops leading the tenant, or the database knows that the tenant's last
    /// campaign was deleted.
    async fn run(mut self) {
        let mut last_configured = Instant::now();
        while let Some(wanted) =
            self.node.shards.queries().dial_demand(self.tenant, self.schedule.active()).await
        {
            if wanted.has_campaigns {
                last_configured = Instant::now();
            }
            if self.schedule.is_due(&wanted.demand.campaigns, Instant::now()) {
                let result = Box::pin(self.run_round(&wanted)).await;
                if result.is_ok() && last_configured.elapsed() > DELETION_TIME {
                    return;
                }
                self.report(result);
            }
            sleep(self.schedule.poll_interval()).await;
        }
    }

    async fn run_round(&mut self, wanted: &TenantDialDemand) -> Result<(), RoundError> {
        self.schedule.begin(Instant::now());
        let (queries, tenant) = (self.node.shards.queries(), self.tenant);
        // An older configuration may show a running campaign that has since been replaced.
        let version = wanted.config_version;
        let read = move |directory: &Directory| {
            let config = TenantCampaignConfig::read(directory, |row| row.number == tenant);
            config.filter(|_| directory.version() >= version)
        };
        let config = queries.read_local_directory(read).await.flatten();
        let config = config.ok_or(RoundError::ConfigurationLags)?;
        self.revoke_if_terms_changed(&config).await?;
        let mut lease = self.lease(&config, wanted).await?;
        self.schedule.finish(&wanted.demand.campaigns, &lease);
        if !lease.permits.is_empty() || lease.needs_confirmation {
            self.node.metrics.permits.inc_by(lease.permits.len() as u64);
            let offer = OfferPermits {
                epoch: wanted.demand.permit_epoch,
                permits: std::mem::take(&mut lease.permits),
                confirm: lease.needs_confirmation,
            };
            self.submit(command::Kind::OfferPermits(offer)).await?;
        }
        self.revoke_opted_out(&lease.opted_out_numbers).await?;
        self.revoke_paused(config.name.as_ref(), &lease.paused_automatically).await?;
        let status = self.node.shards.queries().campaign_status(tenant).await;
        self.gauges.set(config.name.as_ref(), &lease, &status.unwrap_or_default());
        Ok(())
    }

    async fn lease(
        &self,
        config: &TenantCampaignConfig,
        wanted: &TenantDialDemand,
    ) -> Result<CampaignLeaseResult, RoundError> {
        let campaigns = config.campaigns();
        if campaigns.is_empty() == wanted.has_campaigns {
            return Err(RoundError::ConfigurationLags);
        }
        if self.node.shards.queries().history_lag_ms() > HISTORY_LAG_MAX_MS {
            return Err(RoundError::HistoryLags);
        }
        let lease = CampaignLease {
            cluster: config.cluster.clone(),
            shard: wanted.shard,
            demand: wanted.demand.campaigns.clone(),
        };
        let task = Lease(lease).with_context(config.context(campaigns, wanted.now_ms));
        Ok(self.node.dispatcher.run(task).await?)
    }

    /// Revokes the permits that were checked against other calling hours, such as an open preview's,
    /// or that belong to a deleted campaign.
    async fn revoke_if_terms_changed(
        &mut self,
        config: &TenantCampaignConfig,
    ) -> Result<(), RoundError> {
        let mut terms = BTreeMap::new();
        for campaign in config.campaigns() {
            let created_ms = config.creation_time(&campaign.name);
            let calendars = config.calendars(&campaign);
            let current =
                Terms { created_ms, hours: campaign.hours, zone: campaign.zone, calendars };
            terms.insert(campaign.name, current);
        }
        for (campaign, previous) in &self.terms {
            if terms.get(campaign) != Some(previous) {
                let revoke = RevokePermits { campaign: campaign.clone(), numbers: Vec::new() };
                self.submit(command::Kind::RevokePermits(revoke)).await?;
            }
        }
        self.terms = terms;
        Ok(())
    }

    /// Revokes each open attempt whose contact has opted out once. An answered call continues, so
    /// its number can be reported for many rounds.
    async fn revoke_opted_out(&mut self, numbers: &[String]) -> Result<(), RoundError> {
        let new: Vec<String> =
            numbers.iter().filter(|it| !self.opted_out.contains(*it)).cloned().collect();
        for numbers in new.chunks(NUMBERS_PER_REVOCATION) {
            let revoke = RevokePermits { campaign: String::new(), numbers: numbers.to_vec() };
            self.submit(command::Kind::RevokePermits(revoke)).await?;
        }
        self.opted_out = numbers.iter().cloned().collect();
        Ok(())
    }

    /// Revokes the permits of each automatically paused campaign once. Every revocation also
    /// invalidates the permits that other campaigns are leasing.
    async fn revoke_paused(
        &mut self,
        tenant: TenantName<&str>,
        paused: &[String],
    ) -> Result<(), RoundError> {
        self.revoked.retain(|campaign| paused.contains(campaign));
        for campaign in paused {
            if self.revoked.contains(campaign) {
                continue;
            }
            let revoke = RevokePermits { campaign: campaign.clone(), numbers: Vec::new() };
            self.submit(command::Kind::RevokePermits(revoke)).await?;
            self.revoked.insert(campaign.clone());
            tracing::warn!(
                tenant = tenant.display_name(),
                campaign,
                "a campaign is paused automatically; `cordctl campaign list` shows the reason"
            );
        }
        Ok(())
    }

    async fn submit(&self, command: command::Kind) -> Result<(), RoundError> {
        let outcome = self.node.shards.submit(self.tenant, command, SUBMIT_TIMEOUT).await;
        let outcome = outcome.map_err(|error| RoundError::Refused(error.to_string()))?;
        outcome.map_err(|rejection| RoundError::Refused(rejection.detail))
    }

    /// Counts a failed round, and logs when dialling stops or resumes.
    fn report(&mut self, result: Result<(), RoundError>) {
        let tenant = self.tenant;
        let Err(error) = result else {
            self.failing_since = None;
            if std::mem::take(&mut self.is_failure_logged) {
                tracing::info!(tenant, "campaigns can dial again");
            }
            return;
        };
        self.schedule.fail();
        self.node.metrics.lease_failures.inc();
        let since = self.failing_since.get_or_insert_with(Instant::now);
        if since.elapsed() >= OUTAGE_LOG_DELAY && !self.is_failure_logged {
            tracing::warn!(tenant, %error, "campaigns cannot dial; inbound calls are not affected");
            self.is_failure_logged = true;
        }
    }
}
