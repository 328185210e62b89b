//! Remembers the dial orders on which a gateway may still act.
//!
//! Cancelling a call does not recall an order that is on its way to a gateway. A node therefore
//! acknowledges a do-not-call entry or a pause only after the deadlines of these orders.

use std::collections::{BTreeSet, VecDeque};

use core_types::v1::RevokePermits;

use super::dialling::DIAL_ORDER_MS;
use crate::snapshot_encoding::{Result, SnapshotValue};
use crate::{Name, Timestamp};

/// How far a gateway's clock may lag behind the leader's.
const CLOCK_SKEW_MS: u64 = 500;
/// The longest time for which a gateway may act on a dial order.
pub const DIAL_ORDER_VALID_MS_MAX: u64 = DIAL_ORDER_MS + CLOCK_SKEW_MS;

#[derive(Clone, Debug, Default)]
pub(super) struct RecentDialOrders {
    /// The orders, oldest first. The campaigns' call rates limit their number.
    orders: VecDeque<DialOrder>,
}

#[derive(Clone, Debug)]
struct DialOrder {
    campaign: Name,
    number: Name,
    until: Timestamp,
}

impl RecentDialOrders {
    pub(super) fn add(&mut self, campaign: Name, number: Name, now: Timestamp) {
        self.orders.push_back(DialOrder { campaign, number, until: now + DIAL_ORDER_VALID_MS_MAX });
    }

    pub(super) fn expire(&mut self, now: Timestamp) {
        while self.orders.front().is_some_and(|oldest| oldest.until <= now) {
            self.orders.pop_front();
        }
    }

    pub(super) fn valid_ms(&self, revocation: &RevokePermits, now: Timestamp) -> u64 {
        let numbers: BTreeSet<&str> = revocation.numbers.iter().map(String::as_str).collect();
        let latest = self.orders.iter().rfind(|order| {
            (revocation.campaign.is_empty() || *order.campaign == *revocation.campaign)
                && (numbers.is_empty() || numbers.contains(&*order.number))
        });
        latest.map_or(0, |order| order.until.saturating_sub(now))
    }
}

stored! {
    RecentDialOrders as SavedDialOrders {
        orders: repeated message<SavedDialOrder> = 1,
    }
}

stored! {
    DialOrder as SavedDialOrder {
        campaign: string = 1,
        number: string = 2,
        until: uint64 = 3 as time,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_matching_order_delays_a_revocation() {
        let mut orders = RecentDialOrders::default();
        orders.add("renewals".into(), "+4930111".into(), 1_000);
        orders.add("survey".into(), "+4930222".into(), 2_000);
        let valid_ms = |campaign: &str, numbers: &[&str], now| {
            let numbers = numbers.iter().map(ToString::to_string).collect();
            orders.valid_ms(&RevokePermits { campaign: campaign.into(), numbers }, now)
        };
        assert_eq!(valid_ms("", &["+4930111"], 2_000), DIAL_ORDER_VALID_MS_MAX - 1_000);
        assert_eq!(valid_ms("", &["+4930111", "+4930222"], 2_000), DIAL_ORDER_VALID_MS_MAX);
        assert_eq!(valid_ms("renewals", &[], 2_000), DIAL_ORDER_VALID_MS_MAX - 1_000);
        assert_eq!(valid_ms("", &["+4930333"], 2_000), 0);
        assert_eq!(valid_ms("survey", &[], 9_000), 0);
    }
}
