//! Metrics about outbound campaigns. Labels name the campaign and never a contact.

use std::collections::BTreeSet;

use api_types::TenantName;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};
use proto::v1::{
    AttemptOutcome, AttemptStage, CampaignLeaseResult, CampaignLiveStatus, Record, record::Kind,
};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, EncodeLabelSet)]
struct CampaignLabel {
    tenant_name: String,
    campaign: String,
}

/// The attempts of all campaigns, and the state of each campaign whose tenant this node leads.
#[derive(Debug, Clone, Default)]
pub struct CampaignMetrics {
    attempts: Family<[(&'static str, String); 1], Counter>,
    /// Dial permits that the history database issued.
    pub permits: Counter,
    /// Failed requests for dial permits.
    pub lease_failures: Counter,
    running: Family<CampaignLabel, Gauge>,
    paused: Family<CampaignLabel, Gauge>,
    calls: Family<CampaignLabel, Gauge>,
}

/// The gauges of one tenant's campaigns. Dropping it removes them.
pub struct TenantCampaignGauges {
    metrics: CampaignMetrics,
    labels: BTreeSet<CampaignLabel>,
}

impl CampaignMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register(
            "campaign_attempts",
            "Ended attempts of voice campaigns that were written to the history database, by \
             `outcome`, such as `answered`, `abandoned` or `unknown`",
            self.attempts.clone(),
        );
        registry.register(
            "campaign_permits",
            "Dial permits that the history database issued",
            self.permits.clone(),
        );
        registry.register(
            "campaign_lease_failures",
            "Failed requests for dial permits. Campaigns do not dial while these requests fail",
            self.lease_failures.clone(),
        );
        registry.register(
            "campaign_running",
            "1 if the campaign is running. Only the leader of the tenant's shard reports this metric",
            self.running.clone(),
        );
        registry.register(
            "campaign_paused_automatically",
            "1 if the campaign was paused automatically, for example after carrier failures",
            self.paused.clone(),
        );
        registry.register(
            "campaign_calls",
            "The campaign's calls that are ringing or answered",
            self.calls.clone(),
        );

        // A series that starts at zero lets a query see its first increase.
        for outcome in (1..).map_while(|number: i32| AttemptOutcome::try_from(number).ok()) {
            self.attempts_with(outcome);
        }
    }

    /// Returns the outcomes of the attempts that end in these records.
    pub fn outcomes(records: &[Record]) -> Vec<AttemptOutcome> {
        let outcomes = records.iter().filter_map(|record| match &record.kind {
            Some(Kind::CampaignAttempt(attempt)) if attempt.stage() == AttemptStage::Ended => {
                Some(attempt.outcome())
            }
            _ => None,
        });
        outcomes.collect()
    }

    /// Counts attempts that have ended, by outcome.
    pub fn count_attempts(&self, outcomes: &[AttemptOutcome]) {
        for outcome in outcomes {
            self.attempts_with(*outcome).inc();
        }
    }

    fn attempts_with(&self, outcome: AttemptOutcome) -> Counter {
        let name = outcome.as_str_name().trim_start_matches("ATTEMPT_OUTCOME_");
        let label = [("outcome", name.to_ascii_lowercase().replace('_', "-"))];
        self.attempts.get_or_create_owned(&label)
    }

    /// Returns the gauges for one tenant's campaigns.
    pub fn tenant_gauges(&self) -> TenantCampaignGauges {
        TenantCampaignGauges { metrics: self.clone(), labels: BTreeSet::new() }
    }
}

impl TenantCampaignGauges {
    /// Replaces the tenant's gauges.
    pub fn set(
        &mut self,
        tenant: TenantName<&str>,
        lease: &CampaignLeaseResult,
        status: &[CampaignLiveStatus],
    ) {
        let names = status.iter().map(|it| &it.campaign);
        let names = names.chain(&lease.running).chain(&lease.paused_automatically);
        let label = |name: &String| CampaignLabel {
            tenant_name: tenant.display_name().to_owned(),
            campaign: name.clone(),
        };
        self.replace_labels(names.map(label).collect());
        let CampaignMetrics { running, paused, calls, .. } = &self.metrics;
        for label in &self.labels {
            let is_in = |names: &[String]| i64::from(names.contains(&label.campaign));
            running.get_or_create_owned(label).set(is_in(&lease.running));
            paused.get_or_create_owned(label).set(is_in(&lease.paused_automatically));
            let live = status.iter().find(|it| it.campaign == label.campaign);
            let count = live.map_or(0, |live| live.ringing + live.waiting + live.connected);
            calls.get_or_create_owned(label).set(count.into());
        }
    }

    fn replace_labels(&mut self, labels: BTreeSet<CampaignLabel>) {
        for label in self.labels.difference(&labels) {
            for family in [&self.metrics.running, &self.metrics.paused, &self.metrics.calls] {
                family.remove(label);
            }
        }
        self.labels = labels;
    }
}

impl Drop for TenantCampaignGauges {
    fn drop(&mut self) {
        self.replace_labels(BTreeSet::new());
    }
}
