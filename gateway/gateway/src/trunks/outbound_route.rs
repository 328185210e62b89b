//! Defines an outbound route (a trunk and one of its server addresses) and applies its settings to
//! an outgoing INVITE.

use std::sync::Arc;

use sip::{InviteParams, TransportFlow};

use crate::trunk_config::TrunkConfig;

/// One route for an outbound call: a trunk and one of its addresses.
#[derive(Clone, Debug)]
pub(crate) struct OutboundRoute {
    pub(crate) trunk: Arc<TrunkConfig>,
    /// The Request-URI of the called number.
    pub(crate) target: String,
    /// The transport and address of the carrier's server that receives the INVITE. If the call
    /// fails, pass this value to [`super::TrunkTable::on_call_failed`].
    pub(crate) destination: TransportFlow,
}

impl OutboundRoute {
    /// Applies this route's destination and the trunk's credentials, identity and media settings to
    /// an INVITE. The INVITE's History-Info entries, privacy flag and extra headers stay unchanged.
    pub(crate) fn apply_to(&self, invite: &mut InviteParams) {
        invite.target.clone_from(&self.target);
        invite.destination = Some(self.destination);
        invite.trunk = Some(self.trunk.name.as_str().into());
        invite.login.clone_from(&self.trunk.login);
        invite.domain.clone_from(&self.trunk.domain);
        invite.identity.asserted = self.trunk.assert_identity;
        invite.diversion = self.trunk.diversion;
        invite.codecs.clone_from(&self.trunk.codecs);
        invite.srtp = self.trunk.srtp;
    }
}
