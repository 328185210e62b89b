//! Keeps a planned drain from losing a call whose party the new gateway cannot reach (ADR 0153).
//!
//! The new gateway then asks the shard to return the call. The draining gateway is still relaying
//! its audio, and continues on the connection that it had.

use std::collections::{HashMap, VecDeque};

use media::MediaLegId;
use proto::v1::{ReturnCall, command::Kind};
use sip::{LegId, TransportFlow};

use super::{LegReconciler, sip_events};
use crate::shard_messages::CommandUrgency;

/// How long a party may take to accept the re-INVITE before its call is returned. The previous
/// gateway's `YIELD_GRACE_MS` leaves time for the return after that.
const RETURN_AFTER_MS: u64 = 2_000;

/// The legs that may still go back to, or come back from, another gateway.
#[derive(Default)]
pub(super) struct CallReturns {
    /// The legs that came from a draining gateway, as (deadline, leg, generation).
    deadlines: VecDeque<(u64, MediaLegId, u32)>,
    /// The flows of the legs that this gateway has just handed over.
    yielded_flows: HashMap<MediaLegId, TransportFlow>,
}

impl CallReturns {
    pub(super) fn due_ms(&self) -> Option<u64> {
        self.deadlines.front().map(|(until_ms, ..)| *until_ms)
    }

    pub(super) fn keep_yielded_flow(&mut self, key: MediaLegId, flow: TransportFlow) {
        self.yielded_flows.insert(key, flow);
    }

    pub(super) fn take_yielded_flow(&mut self, key: MediaLegId) -> Option<TransportFlow> {
        self.yielded_flows.remove(&key)
    }
}

impl LegReconciler {
    /// Starts the time in which the party of a leg from a draining gateway must be reached.
    pub(super) fn return_unless_reached(&mut self, now_ms: u64, id: LegId) {
        // A registered phone is reached through the gateway that it registered at, whichever
        // gateway has the call, so a return would not help it.
        let key = sip_events::key(id);
        if let Some(leg) = self.legs.get(&key).filter(|leg| !leg.is_agent_phone) {
            self.returns.deadlines.push_back((now_ms + RETURN_AFTER_MS, key, leg.generation));
            self.endpoint.allow_return(id);
        }
    }

    /// Returns a call for whose leg this gateway has no RTP port. If the call is still here at the
    /// deadline, the leg gets one more attempt.
    pub(super) fn return_without_port(&mut self, now_ms: u64, id: LegId) {
        let key = sip_events::key(id);
        let Some(leg) = self.legs.get(&key) else { return };
        // Any other leg has its deadline already.
        if leg.is_agent_phone {
            self.returns.deadlines.push_back((now_ms + RETURN_AFTER_MS, key, leg.generation));
        }
        self.request_return(id, leg.owner_epoch);
    }

    /// Asks the shard to return each call with a party that has not been reached in time.
    pub(super) fn return_unreached_calls(&mut self, now_ms: u64) {
        while let Some(&(until_ms, key, generation)) = self.returns.deadlines.front()
            && until_ms <= now_ms
        {
            self.returns.deadlines.pop_front();
            let leg = self.legs.get(&key).filter(|leg| leg.generation == generation);
            let Some(leg) = leg.filter(|leg| leg.is_active() && !leg.reached) else { continue };

            let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
            if leg.port.is_none() {
                self.anchor_media(now_ms, key, id, false);
                self.reconcile(now_ms, key);
                continue;
            }
            tracing::warn!(
                call = format!("{:016x}", key.call),
                leg = key.leg,
                trunk = self.endpoint.trunk(id).map(|trunk| &**trunk),
                "a party of a call from a draining gateway has not accepted this gateway's re-INVITE; \
                 returning the call"
            );
            self.request_return(id, leg.owner_epoch);
        }
    }

    fn request_return(&mut self, id: LegId, owner_epoch: u32) {
        let request = ReturnCall { call: id.call, leg: id.leg, tenure: owner_epoch };
        self.submit(id.tenant, Kind::ReturnCall(request), CommandUrgency::Urgent, None);
    }
}
