//! Decides when a tenant's dialler asks the database for permits.
//!
//! A campaign that is getting permits asks as soon as it wants more. Everything else, such as a
//! campaign that has just been started or a retry that has become due, is noticed within a second.

use std::{collections::BTreeSet, time::Duration};

use proto::v1::{CampaignLeaseResult, PermitDemand};
use tokio::time::Instant;

/// The longest time between two leases.
pub(super) const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which the shard's demand is read while a campaign is running.
const ACTIVE_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Default)]
pub(super) struct LeaseSchedule {
    last_lease: Option<Instant>,
    running: BTreeSet<String>,
    /// The running campaigns that got no permit when they last asked for one.
    exhausted: BTreeSet<String>,
}

impl LeaseSchedule {
    pub(super) fn is_due(&self, demand: &[PermitDemand], now: Instant) -> bool {
        let is_urgent = |wanted: &PermitDemand| {
            wanted.permits > 0
                && self.running.contains(&wanted.campaign)
                && !self.exhausted.contains(&wanted.campaign)
        };
        self.last_lease.is_none_or(|last| now >= last + IDLE_INTERVAL)
            || demand.iter().any(is_urgent)
    }

    /// Returns the running campaigns that have contacts to dial.
    pub(super) fn active(&self) -> BTreeSet<String> {
        self.running.difference(&self.exhausted).cloned().collect()
    }

    pub(super) fn poll_interval(&self) -> Duration {
        if self.running.is_empty() { IDLE_INTERVAL } else { ACTIVE_INTERVAL }
    }

    pub(super) fn begin(&mut self, now: Instant) {
        self.last_lease = Some(now);
    }

    pub(super) fn finish(&mut self, demand: &[PermitDemand], lease: &CampaignLeaseResult) {
        self.running = lease.running.iter().cloned().collect();
        for wanted in demand.iter().filter(|wanted| wanted.permits > 0) {
            if lease.permits.iter().any(|permit| permit.campaign == wanted.campaign) {
                self.exhausted.remove(&wanted.campaign);
            } else {
                self.exhausted.insert(wanted.campaign.clone());
            }
        }
        self.exhausted.retain(|campaign| self.running.contains(campaign));
    }

    /// Slows down after a failed round.
    pub(super) fn fail(&mut self) {
        self.running.clear();
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::DialPermit;

    use super::*;

    fn demand(campaign: &str, permits: u32) -> PermitDemand {
        PermitDemand { campaign: campaign.into(), permits, ..PermitDemand::default() }
    }

    /// The campaigns `busy` and `empty` are running, and only `busy` got a permit.
    fn after_one_lease(now: Instant) -> LeaseSchedule {
        let mut schedule = LeaseSchedule::default();
        assert!(schedule.is_due(&[], now));
        schedule.begin(now);
        let lease = CampaignLeaseResult {
            permits: vec![DialPermit { campaign: "busy".into(), ..DialPermit::default() }],
            running: vec!["busy".into(), "empty".into()],
            ..CampaignLeaseResult::default()
        };
        schedule.finish(&[demand("busy", 2), demand("empty", 2), demand("stopped", 2)], &lease);
        schedule
    }

    #[test]
    fn only_a_running_campaign_with_contacts_and_demand_leases_early() {
        let now = Instant::now();
        let schedule = after_one_lease(now);
        assert!(schedule.is_due(&[demand("busy", 1)], now));
        let others = [demand("busy", 0), demand("empty", 1), demand("stopped", 1)];
        assert!(!schedule.is_due(&others, now + ACTIVE_INTERVAL));
        assert!(schedule.is_due(&[], now + IDLE_INTERVAL));
    }

    #[test]
    fn failed_round_is_retried_after_the_idle_interval() {
        let now = Instant::now();
        let mut schedule = after_one_lease(now);
        assert_eq!(schedule.poll_interval(), ACTIVE_INTERVAL);
        schedule.fail();
        assert!(!schedule.is_due(&[demand("busy", 1)], now));
        assert_eq!(schedule.poll_interval(), IDLE_INTERVAL);
    }
}
