//! Connects a leg with the trunk that its dialog names, for the trunk's limits and for the way back
//! to the remote party.

use std::{net::SocketAddr, sync::Arc};

use sip::LegId;

use super::{LegReconciler, desired_leg_state::CALLER_LEG, sip_events::key};
use crate::{trunk_config::TrunkConfig, trunks::lock_trunks};

impl LegReconciler {
    /// Applies the trunk of a leg that was just adopted. The call occupies one of the trunk's
    /// channels, even if that exceeds the limit.
    pub(super) fn adopt_trunk(&mut self, now_ms: u64, id: LegId) {
        let Some(trunk) = self.trunk_of_leg(id) else { return };
        if let Some(leg) = self.legs.get_mut(&key(id)) {
            leg.trunk_slot = lock_trunks(&self.config.trunks).force_slot(&trunk.name);
            leg.dtmf_mode = trunk.dtmf_mode;
        }
        self.supply_trunk_hosts(now_ms, id, &trunk.name.as_str().into());
    }

    /// Gives the endpoint the trunk's servers for a leg whose connection is lost.
    pub(super) fn on_flow_lost(&mut self, now_ms: u64, id: LegId) {
        if let Some(trunk) = self.endpoint.trunk(id).cloned() {
            self.supply_trunk_hosts(now_ms, id, &trunk);
        }
        self.request_phone_routes(key(id));
    }

    /// Sets the names that the certificate of a dialog's server may have.
    pub(super) fn expect_server(&mut self, address: SocketAddr, host: String, trunk: Option<&str>) {
        let names = lock_trunks(&self.config.trunks).certificate_names(host, trunk);
        self.io.set_server_names(address, names);
    }

    /// Notes the way back to a new caller, which `cordctl doctor` tests.
    pub(super) fn sample_trunk_peer(&self, now_ms: u64, id: LegId) {
        if self.endpoint.flow(id).is_some_and(|flow| flow.transport.is_reliable())
            && let Some(trunk) = self.endpoint.trunk(id)
        {
            lock_trunks(&self.config.trunks).sample_peer(now_ms, trunk, || self.endpoint.peer(id));
        }
    }

    fn supply_trunk_hosts(&mut self, now_ms: u64, id: LegId, trunk: &Arc<str>) {
        let hosts = lock_trunks(&self.config.trunks).hosts_of(now_ms, trunk);
        self.endpoint.set_trunk(id, trunk, hosts);
    }

    /// Returns a leg's trunk. The dialog of a call to a SIP URI names none, nor does one that release
    /// 0.1.0 has saved, so its address must identify one.
    pub(super) fn trunk_of_leg(&self, id: LegId) -> Option<Arc<TrunkConfig>> {
        let trunks = lock_trunks(&self.config.trunks);
        if let Some(name) = self.endpoint.trunk(id) {
            return trunks.trunk(name);
        }
        if self.legs.get(&key(id))?.is_agent_phone {
            return None;
        }

        let origin = self.endpoint.peer(id).map(|peer| peer.origin).or(self.endpoint.flow(id))?;
        match id.leg {
            CALLER_LEG => trunks.trunk_of(origin.remote.ip()),
            _ => trunks.trunk_at(origin),
        }
    }
}
