//! Reads the data that a trunk's INVITE or a REFER carries for the shard, and reports the headers that
//! could not be passed on.

use cluster_version::Feature;
use proto::v1::{self, CallVariable, command::Kind};
use sip::LegId;

use super::{LegReconciler, desired_leg_state::CALLER_LEG};
use crate::{
    shard_messages::CommandUrgency,
    trunk_headers::{Converted, verification_variables},
};

impl LegReconciler {
    /// Returns the variables in the INVITE that has just arrived from a trunk.
    pub(super) fn invite_variables(&self) -> Converted<CallVariable> {
        let Some(inbound) = &self.inbound else { return Converted::default() };
        let trunk = self.view.trunk_of(inbound.flow.remote.ip()).filter(|_| self.has_call_data());
        let Some((trunk, invite)) = trunk.zip(inbound.invite.as_ref()) else {
            return Converted::default();
        };
        let mut variables = trunk.headers.read(invite);
        variables.kept.extend(verification_variables(invite, trunk.assert_identity));
        variables
    }

    /// Returns the variables in the REFER that has just arrived. An agent's phone has no trunk, so the
    /// caller's trunk says which of its headers count.
    pub(super) fn refer_variables(&self, id: LegId) -> Converted<CallVariable> {
        let refer = self.inbound.as_ref().and_then(|inbound| inbound.refer.as_ref());
        let trunk =
            self.trunk_of_leg(id).or_else(|| self.trunk_of_leg(LegId { leg: CALLER_LEG, ..id }));
        match trunk.zip(refer).filter(|_| self.has_call_data()) {
            Some((trunk, refer)) => trunk.headers.read(refer),
            None => Converted::default(),
        }
    }

    /// Returns what `user` in a Refer-To header names, if the leg's trunk may return calls.
    pub(super) fn trunk_target(&self, id: LegId, user: &str) -> Option<String> {
        let trunk = self.trunk_of_leg(id).filter(|trunk| trunk.accept_refer)?;
        let own = |number: &str| self.view.internal_number(number, id.tenant);
        let did = own(user).or_else(|| own(&trunk.caller_to_e164(user)?));
        Some(did.unwrap_or_else(|| user.to_owned()))
    }

    pub(super) fn report_dropped_headers(&mut self, id: LegId, reasons: Vec<String>) {
        if !reasons.is_empty() {
            let report =
                Kind::ReportDroppedHeaders(v1::ReportDroppedHeaders { call: id.call, reasons });
            self.submit(id.tenant, report, CommandUrgency::Deferred, None);
        }
    }

    fn has_call_data(&self) -> bool {
        Feature::TrunkCallData.is_enabled(self.view.cluster_version)
    }
}
