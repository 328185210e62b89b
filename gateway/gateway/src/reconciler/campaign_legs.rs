//! Dials the customer's leg of a campaign call at most once, and only before its deadline.
//!
//! The cluster sends an order again until it learns that the leg has ended, and a gateway can forget
//! an ended leg before that. Campaign legs are therefore remembered separately. Orders from before a
//! restart or a failover need no such record, because the cluster only asks to cancel those legs.
//!
//! If the agent is connected first, a trunk channel is reserved before the agent's phone rings.

use std::collections::{BTreeSet, HashMap};

use media::MediaLegId;
use proto::v1::{self, EndCause, TrunkRefusal};
use sip::{DidAndAuthLookup as _, TimestampMs};

use super::{
    LegReconciler,
    outbound_calls::{DialPolicy, is_uri, route_seed},
};
use crate::{
    observability::metrics::NotDialledReason,
    trunks::{OutboundRoute, TrunkCallSlot, lock_trunks},
};

/// How long after its deadline a campaign leg is remembered.
const REMEMBER_MS: u64 = 600_000;

/// The campaign legs that this SIP worker was recently ordered to dial.
#[derive(Default)]
pub(super) struct CampaignLegs {
    states: HashMap<MediaLegId, DialState>,
    expiries: BTreeSet<(u64, MediaLegId)>,
    /// The trunk channels that wait for an agent to answer, by call ID.
    channels: HashMap<u64, ReservedChannel>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DialState {
    NotDialled(TrunkRefusal),
    Invited,
}

struct ReservedChannel {
    /// The agent's leg, whose end releases the channel.
    agent_leg: u32,
    trunk: String,
    slot: TrunkCallSlot,
}

impl CampaignLegs {
    /// Remembers an order. Returns false if the leg may have been ordered before.
    fn admit(&mut self, now_ms: u64, key: MediaLegId, dial_by_ms: u64) -> bool {
        while let Some(&(until_ms, expired)) = self.expiries.first()
            && until_ms <= now_ms
        {
            self.expiries.pop_first();
            self.states.remove(&expired);
        }
        let until_ms = dial_by_ms.saturating_add(REMEMBER_MS);
        if until_ms <= now_ms || self.states.contains_key(&key) {
            return false;
        }
        self.states.insert(key, DialState::NotDialled(TrunkRefusal::Unspecified));
        self.expiries.insert((until_ms, key));
        true
    }

    /// Returns true if the leg is a campaign leg for which certainly no INVITE was sent.
    pub(super) fn is_not_dialled(&self, key: MediaLegId) -> bool {
        matches!(self.states.get(&key), Some(DialState::NotDialled(_)))
    }

    /// Returns why no trunk took a leg.
    pub(super) fn trunk_refusal(&self, key: MediaLegId) -> TrunkRefusal {
        match self.states.get(&key) {
            Some(DialState::NotDialled(refusal)) => *refusal,
            Some(DialState::Invited) | None => TrunkRefusal::Unspecified,
        }
    }

    /// Takes the channel that is reserved for a call, if it is on this trunk.
    pub(super) fn take_channel(&mut self, call: u64, trunk: &str) -> Option<TrunkCallSlot> {
        self.channels.get(&call).filter(|channel| channel.trunk == trunk)?;
        self.channels.remove(&call).map(|channel| channel.slot)
    }

    /// Releases the channel that was reserved for an agent's leg, if there is one.
    pub(super) fn release_channel(&mut self, key: MediaLegId) {
        if self.channels.get(&key.call).is_some_and(|channel| channel.agent_leg == key.leg) {
            self.channels.remove(&key.call);
        }
    }
}

impl LegReconciler {
    /// Calls a campaign's contact over the first trunk that has room for campaign calls.
    pub(super) fn dial_campaign_leg(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        dial: &v1::DialOut,
        dial_by_ms: u64,
    ) {
        // The deadline is in the shard's time, and this machine's clock may be wrong.
        let Some(leg) = self.legs.get(&key) else { return };
        let shard_ms = self.io.shard_time_ms(leg.tenant, now_ms);
        let dial_by_ms = dial_by_ms.saturating_add(now_ms).saturating_sub(shard_ms);
        if !self.campaign_legs.admit(now_ms, key, dial_by_ms) {
            let is_not_dialled = self.campaign_legs.is_not_dialled(key);
            let cause = if is_not_dialled { EndCause::Unreachable } else { EndCause::Lost };
            return self.on_leg_ended(key, cause, 0);
        }
        match self.invite_contact(now_ms, key, dial, dial_by_ms) {
            Ok(()) => _ = self.campaign_legs.states.insert(key, DialState::Invited),
            Err(reason) => self.end_undialled_leg(key, reason),
        }
        // The call may have taken another trunk than the one that was reserved.
        self.campaign_legs.channels.remove(&key.call);
    }

    /// Reserves a trunk channel for the call to `number` that follows the answer of an agent's leg.
    /// If there is none, it ends that leg without ringing and returns false.
    pub(super) fn reserve_trunk_channel(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        number: &str,
    ) -> bool {
        // The contact's leg is the next one, and the same seed chooses the same weighted trunk.
        let contact_leg = MediaLegId { leg: key.leg.saturating_add(1), ..key };
        let channel = self.campaign_routes(now_ms, contact_leg, number).and_then(|routes| {
            let mut trunks = lock_trunks(&self.config.trunks);
            let reserve = |route: &OutboundRoute| {
                let slot = trunks.reserve_campaign_slot(now_ms, &route.trunk).ok()?;
                Some(ReservedChannel { agent_leg: key.leg, trunk: route.trunk.name.clone(), slot })
            };
            routes.iter().find_map(reserve).ok_or(NotDialledReason::TrunkLimit)
        });

        match channel {
            Ok(channel) => {
                self.campaign_legs.channels.insert(key.call, channel);
                true
            }
            Err(reason) => {
                self.campaign_legs.admit(now_ms, key, now_ms);
                self.end_undialled_leg(key, reason);
                false
            }
        }
    }

    fn end_undialled_leg(&mut self, key: MediaLegId, reason: NotDialledReason) {
        self.config.metrics.campaigns.record_not_dialled(reason);
        let (cause, refusal) = match reason {
            NotDialledReason::NoRoute => (EndCause::Rejected, TrunkRefusal::NoRoute),
            NotDialledReason::TrunkDown => (EndCause::Rejected, TrunkRefusal::Unspecified),
            NotDialledReason::TrunkLimit => (EndCause::Unreachable, TrunkRefusal::Limit),
            NotDialledReason::Late | NotDialledReason::Gateway => {
                (EndCause::Unreachable, TrunkRefusal::Unspecified)
            }
        };
        self.campaign_legs.states.insert(key, DialState::NotDialled(refusal));
        self.on_leg_ended(key, cause, 0);
    }

    /// Returns the routes over which a campaign may call `number`, best first.
    fn campaign_routes(
        &self,
        now_ms: u64,
        key: MediaLegId,
        number: &str,
    ) -> Result<Vec<OutboundRoute>, NotDialledReason> {
        let trunks = lock_trunks(&self.config.trunks);
        let mut routes = trunks.routes_for(now_ms, number, route_seed(key));
        routes.retain(|route| self.egress.allows(route.destination.remote));
        if routes.is_empty() || is_uri(number) || self.view.is_emergency(number) {
            return Err(NotDialledReason::NoRoute);
        }

        // A contact whose INVITE gets no response is never dialled again, so a host that has stopped
        // responding must not use up the list.
        routes.retain(|route| !trunks.is_unresponsive(now_ms, route.destination));
        if routes.is_empty() {
            return Err(NotDialledReason::TrunkDown);
        }
        Ok(routes)
    }

    fn invite_contact(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        dial: &v1::DialOut,
        dial_by_ms: u64,
    ) -> Result<(), NotDialledReason> {
        if now_ms >= dial_by_ms {
            return Err(NotDialledReason::Late);
        }
        // Regulators forbid campaign calls without a caller ID.
        if dial.hidden {
            return Err(NotDialledReason::NoRoute);
        }
        let routes = self.campaign_routes(now_ms, key, &dial.target)?;
        if !self.may_ring(key, false) {
            return Err(NotDialledReason::Gateway);
        }
        let media = self.open_rtp_port(key).ok_or(NotDialledReason::Gateway)?;
        let leg = self.legs.get_mut(&key).ok_or(NotDialledReason::Gateway)?;
        leg.early_media_listener = dial.heard_by;
        let tenant = leg.tenant;
        let mut call = self.outbound_call(tenant, dial, media);
        call.invite.retry_deadline = Some(TimestampMs(dial_by_ms));
        let call = (call, DialPolicy::Campaign { dial_by_ms });
        let is_sent = self.try_next_route(now_ms, key, call, routes.into());
        is_sent.then_some(()).ok_or(NotDialledReason::TrunkLimit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_is_admitted_once_even_after_it_has_been_forgotten() {
        let (mut legs, key) = (CampaignLegs::default(), MediaLegId { call: 7, leg: 1 });
        assert!(legs.admit(0, key, 1_000) && legs.is_not_dialled(key));
        assert!(!legs.admit(500, key, 1_000));
        assert!(!legs.admit(1_000 + REMEMBER_MS, key, 1_000));
        assert!(legs.states.is_empty() && legs.expiries.is_empty());
        assert!(!legs.is_not_dialled(key), "a forgotten leg may have been dialled");
    }
}
