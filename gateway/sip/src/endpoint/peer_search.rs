//! Moves a dialog to a new TCP or TLS connection, trying the addresses of its [`DialogPeer`] in turn.

use std::net::SocketAddr;
use std::sync::Arc;

use super::shared_endpoint_state::SharedEndpointState;
use super::{Endpoint, reinvite};
use crate::call_leg::{CallLeg, LegState};
use crate::dialog::Dialog;
use crate::dialog_peer::DialogPeer;
use crate::public_types::{EndpointEffect, LegId, TimestampMs, Transport, TransportFlow};

/// How long the first re-INVITE after a failover waits for DNS before it uses the known addresses.
const DNS_WAIT_MS: u64 = 400;

impl Endpoint {
    /// Returns the name of the trunk that carries a leg.
    #[must_use]
    pub fn trunk(&self, leg: LegId) -> Option<&Arc<str>> {
        self.dialog(leg)?.trunk.as_ref()
    }

    /// Returns how a new connection would reach a leg's remote party, if it uses TCP or TLS.
    #[must_use]
    pub fn peer(&self, leg: LegId) -> Option<DialogPeer> {
        self.dialog(leg)?.peer()
    }

    /// Names the trunk of a leg that has lost its connection or was just adopted, and supplies the
    /// trunk's servers as further ways to the remote party.
    pub fn set_trunk(&mut self, leg: LegId, name: &Arc<str>, hosts: Vec<TransportFlow>) {
        let Some(dialog) = self.dialog_mut(leg) else { return };
        dialog.trunk = Some(Arc::clone(name));
        let Some(search) = dialog.peer_search() else { return };
        search.peer.trunk = Some(Arc::clone(name));
        search.trunk_hosts = hosts;

        if let Some(call_leg) = self.legs.get_mut(&leg).filter(|it| is_adopted_and_quiet(it)) {
            self.core.use_best_flow(call_leg);
        }
    }

    /// Makes a leg that was just adopted use a connection that this gateway still has from before.
    pub fn resume_flow(&mut self, leg: LegId, flow: TransportFlow) {
        let Some(call_leg) = self.legs.get_mut(&leg) else { return };
        if let LegState::Established(established) = &mut call_leg.state {
            established.dns_deadline = TimestampMs(0);
            call_leg.dialog.flow = flow;
        }
    }

    /// Chooses the first address for a leg that was just adopted, and has its host name resolved.
    pub(super) fn begin_peer_search(&mut self, now: TimestampMs, id: LegId) {
        let Some(leg) = self.legs.get_mut(&id) else { return };
        let Some(is_named) = leg.dialog.peer_search().map(|it| it.peer.is_named()) else { return };
        self.core.use_best_flow(leg);
        self.core.resolve_peer(id, &leg.dialog);
        if is_named && let LegState::Established(established) = &mut leg.state {
            established.dns_deadline = now.plus(DNS_WAIT_MS);
        }
    }

    /// Stores the addresses of a dialog's next hop, and sends a re-INVITE that has waited for them.
    pub(super) fn on_peer_resolved(
        &mut self,
        now: TimestampMs,
        id: LegId,
        addresses: &[SocketAddr],
    ) {
        let addresses_max = self.core.config.limits.addresses_max;
        let Some(search) = self.dialog_mut(id).and_then(|it| it.search.as_mut()) else { return };
        if !addresses.is_empty() {
            search.resolved = addresses.iter().copied().take(addresses_max).collect();
        }

        // Only a leg that has sent nothing yet can change its address without a second request.
        let Some(leg) = self.legs.get_mut(&id) else { return };
        match &mut leg.state {
            LegState::Incoming(_) => self.core.use_best_flow(leg),
            LegState::Established(established) if now < established.dns_deadline => {
                established.dns_deadline = TimestampMs(0);
                let is_reinvite_due = established.pending_media.is_some();
                self.core.use_best_flow(leg);
                if is_reinvite_due && !self.core.is_fenced(id) {
                    reinvite::send_reinvite_or_refresh(&mut self.core, now, leg);
                }
            }
            LegState::Established(_) | LegState::Outgoing(_) => {}
        }
    }
}

impl SharedEndpointState {
    /// Moves a leg whose request was not delivered to its next address. Returns true if that address
    /// has not been tried in this round, so that the request should be repeated at once.
    pub(super) fn use_next_flow(&mut self, leg: &mut CallLeg) -> bool {
        let flow = leg.dialog.flow;
        let Some(search) = leg.dialog.peer_search() else { return false };
        let has_untried = search.record_failure(flow);
        self.use_best_flow(leg);
        if !has_untried {
            self.resolve_peer(leg.id, &leg.dialog);
        }
        has_untried
    }

    /// Tells the gateway which certificate to expect if `flow` is a new TLS connection to `peer`.
    pub(super) fn expect_server(&mut self, peer: &DialogPeer, flow: TransportFlow) {
        if flow.transport == Transport::Tls && flow.connection == 0 {
            self.emit(EndpointEffect::ExpectServer {
                address: flow.remote,
                host: peer.certificate_host(flow.remote),
                trunk: peer.trunk.clone(),
            });
        }
    }

    fn use_best_flow(&mut self, leg: &mut CallLeg) {
        let Some(search) = &leg.dialog.search else { return };
        if let Some(flow) = search.best() {
            leg.dialog.flow = flow;
            self.expect_server(&search.peer, flow);
        }

        // The responses to an INVITE go to the address in its Via (RFC 3261 18.2.2).
        if let LegState::Incoming(incoming) = &leg.state {
            self.expect_server(&search.peer, incoming.template.flow);
        }
    }

    fn resolve_peer(&mut self, leg: LegId, dialog: &Dialog) {
        if let Some(DialogPeer { host, port, transport, .. }) =
            dialog.peer().filter(DialogPeer::is_named)
        {
            self.emit(EndpointEffect::Resolve { leg, host, port, transport });
        }
    }
}

/// Returns whether a leg comes from another gateway and has no request in progress.
fn is_adopted_and_quiet(leg: &CallLeg) -> bool {
    match &leg.state {
        LegState::Incoming(incoming) => incoming.adopted,
        LegState::Established(it) => it.media_stale && it.pending_request.is_none(),
        LegState::Outgoing(_) => false,
    }
}
