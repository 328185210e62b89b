//! Hands a call back to the trunk on which it has arrived, instead of dialling a second leg over that
//! trunk. The leg that the shard has ordered exists meanwhile, and its end reports the result.

use media::MediaLegId;
use proto::v1::{self, EndCause};
use sip::{LegEndCause, LegId, ReferProgress, TimestampMs};

use super::{
    LegReconciler,
    outbound_calls::{is_uri, route_seed},
    sip_events::key,
};
use crate::{egress_policy::uri_address, trunk_config::TrunkConfig, trunks::lock_trunks};

/// A REFER that a caller's leg has sent, and whose result is not known yet.
pub(super) struct HandBack {
    /// The leg that is dialled after all if the trunk refuses.
    ordered_leg: MediaLegId,
    dial: v1::DialOut,
    is_accepted: bool,
}

impl LegReconciler {
    /// Hands the call back if its trunk allows that, and returns whether it did.
    pub(super) fn hand_back(
        &mut self,
        now_ms: u64,
        ordered_leg: MediaLegId,
        tenant: u32,
        dial: &v1::DialOut,
    ) -> bool {
        let caller = LegId { tenant, call: ordered_leg.call, leg: dial.hand_back_leg };
        if caller.leg == 0 || self.hand_backs.contains_key(&key(caller)) {
            return false;
        }
        let Some(trunk) = self.trunk_of_leg(caller).filter(|it| it.takes_calls_back) else {
            return false;
        };
        let Some(target) = self.target_on(&trunk, now_ms, ordered_leg, &dial.target) else {
            return false;
        };

        let now = TimestampMs(now_ms);
        let headers = trunk.headers.write(&dial.variables);
        let is_redirected = self.endpoint.redirect(now, caller, &target, &headers.kept);
        let login = trunk.login.clone();
        if !is_redirected && !self.endpoint.refer(now, caller, &target, &headers.kept, login) {
            return false;
        }

        self.report_dropped_headers(caller, headers.dropped);
        if is_redirected {
            self.end_handed_back_leg(ordered_leg);
        } else {
            let dial = v1::DialOut { hand_back_leg: 0, ..dial.clone() };
            self.hand_backs.insert(key(caller), HandBack { ordered_leg, dial, is_accepted: false });
        }
        true
    }

    /// Returns the URI of a target on `trunk`, if a call to it would leave by that trunk.
    fn target_on(
        &self,
        trunk: &TrunkConfig,
        now_ms: u64,
        leg: MediaLegId,
        target: &str,
    ) -> Option<String> {
        let trunks = lock_trunks(&self.config.trunks);
        if is_uri(target) {
            let owner = trunks.trunk_with_host(uri_address(target)?)?;
            return (owner.name == trunk.name).then(|| target.to_owned());
        }

        // Among trunks of equal priority, the caller's own saves two channels.
        let routes = trunks.routes_for(now_ms, target, route_seed(leg));
        let best = routes.first()?.trunk.priority;
        let own =
            routes.into_iter().find(|it| it.trunk.name == trunk.name && trunk.priority <= best);
        own.map(|route| route.target)
    }

    pub(super) fn on_refer_progress(
        &mut self,
        now_ms: u64,
        caller: LegId,
        progress: ReferProgress,
    ) {
        if progress == ReferProgress::Accepted {
            self.hand_backs.entry(key(caller)).and_modify(|it| it.is_accepted = true);
            return;
        }

        // The shard may have given up on the target, or the REFER may be that of a failed gateway.
        let is_waiting =
            |it: &HandBack| self.legs.get(&it.ordered_leg).is_some_and(|leg| leg.is_active());
        let waiting = self.hand_backs.remove(&key(caller)).filter(is_waiting);
        match (progress, waiting) {
            (ReferProgress::Finished(..300), Some(it)) => self.end_handed_back_leg(it.ordered_leg),
            // The caller is talking to the target, and no longer hears this call.
            (ReferProgress::Finished(..300), None) => {
                self.end_leg(now_ms, key(caller), EndCause::Hangup, 0, "");
            }
            (ReferProgress::Finished(status), Some(it)) => {
                self.on_leg_ended(it.ordered_leg, failure_cause(status), status);
            }
            (_, Some(it)) => self.dial(now_ms, it.ordered_leg, caller.tenant, &it.dial),
            (_, None) => {}
        }
    }

    /// Settles the REFER of a leg whose dialog has ended. Many trunks report their success only by
    /// hanging up.
    pub(super) fn settle_hand_back(&mut self, caller: MediaLegId, cause: LegEndCause) {
        if let Some(hand_back) = self.hand_backs.remove(&caller)
            && hand_back.is_accepted
            && cause == LegEndCause::Hangup
        {
            self.end_handed_back_leg(hand_back.ordered_leg);
        }
    }

    fn end_handed_back_leg(&mut self, ordered_leg: MediaLegId) {
        if let Some(leg) = self.legs.get_mut(&ordered_leg) {
            leg.is_handed_back = true;
        }
        self.on_leg_ended(ordered_leg, EndCause::Moved, 0);
    }
}

fn failure_cause(status: u16) -> EndCause {
    match status {
        486 | 600 => EndCause::Busy,
        408 | 480 | 487 => EndCause::NoAnswer,
        404 | 410 | 500..600 => EndCause::Unreachable,
        _ => EndCause::Rejected,
    }
}
