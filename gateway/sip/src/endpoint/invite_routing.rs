//! Selects the destination of an outgoing INVITE, and the fallback to try when an attempt fails.

use std::net::SocketAddr;

use super::Endpoint;
use super::shared_endpoint_state::SharedEndpointState;
use crate::call_leg::{InviteAttempt, LegState, OutgoingInvite};
use crate::dialog::MAX_FORWARDS;
use crate::flow_token;
use crate::message_writer;
use crate::public_types::{InviteParams, LegId, SrtpPolicy, TimestampMs, Transport, TransportFlow};
use crate::uri::{Uri, UriScheme};

/// Leg number of the caller.
pub(super) const CALLER_LEG: u32 = 1;

impl Endpoint {
    /// Decides where to send an INVITE, and returns its target URI, transport address and route
    /// set. It goes to the explicit destination if there is one, otherwise to the first route, and
    /// otherwise to the target.
    ///
    /// Unlike RFC 3261 18.1.1, a large INVITE does not switch to TCP but relies on IP
    /// fragmentation, as most phones do. To use TCP, specify it in the target.
    pub(super) fn route_invite<'a>(
        &self,
        invite: &'a InviteParams,
    ) -> Option<(Uri, TransportFlow, &'a [String])> {
        let target = Uri::parse(invite.target.as_bytes()).filter(Uri::is_sip)?;
        let first = invite.route.first().and_then(|route| Uri::from_header_value(route.as_bytes()));
        let local_token = invite.route.first().and_then(|route| self.local_flow_token(route));
        let (flow, route) = match (invite.destination, local_token, &first) {
            (Some(flow), ..) => (flow, &invite.route[..]),
            // The first route holds a flow token (RFC 5626) from this gateway, so use the phone's
            // connection that the token identifies. Routing fails if the token was issued before
            // this gateway restarted.
            (None, Some(token), _) => (self.core.flow_tokens.decode(token)?, &invite.route[1..]),
            (None, None, Some(first)) => (flow_to(first)?, &invite.route[..]),
            (None, None, None) => (flow_to(&target)?, &invite.route[..]),
        };
        // Refuse to send a `sips` request over an unencrypted transport (RFC 3261 26.2.2). The only
        // exception is the hop inside the cluster to the gateway to which the phone is connected.
        let via_edge_gateway = first.is_some_and(|first| flow_token::is_flow_token(&first.user));
        (target.scheme == UriScheme::Sip || via_edge_gateway || flow.transport.is_secure())
            .then_some((target, flow, route))
    }

    /// Retries an unanswered INVITE over another route, and returns true if there was one. The
    /// route is either the next address from DNS, or a direct route to the phone that bypasses the
    /// gateway at which it registered.
    pub(super) fn try_fallback_route(&mut self, now: TimestampMs, id: LegId, key: u64) -> bool {
        let Some(outgoing) =
            self.pending_outgoing_call(now, id, key).filter(|outgoing| !outgoing.got_provisional)
        else {
            return false;
        };
        if !outgoing.attempt.remaining_addresses.is_empty() {
            return self.try_next_address(now, id, key);
        }
        let Some(invite) = self.bypass_edge_gateway(&outgoing.attempt.invite) else { return false };
        self.restart_invite(now, id, |attempt| InviteAttempt { invite, ..attempt })
    }

    /// Retries an INVITE at the next DNS address of its destination after a timeout or a 503 (RFC
    /// 3263 4.3). Returns whether another address was left.
    pub(super) fn try_next_address(&mut self, now: TimestampMs, id: LegId, key: u64) -> bool {
        if self
            .pending_outgoing_call(now, id, key)
            .is_none_or(|outgoing| outgoing.attempt.remaining_addresses.is_empty())
        {
            return false;
        }
        self.restart_invite(now, id, |mut attempt| {
            attempt.invite.destination = attempt.remaining_addresses.pop();
            attempt.invite.attempt = attempt.invite.attempt.saturating_add(1);
            attempt
        })
    }

    /// Retries an INVITE with simpler media after a 415, 488 or 606 response, and returns true if
    /// it did.
    ///
    /// A WebRTC offer is retried without WebRTC, because not every WebSocket phone is a browser. An
    /// SRTP offer is retried with plain RTP if SRTP is optional (RFC 4568 7.1.2).
    pub(super) fn try_media_fallback(
        &mut self,
        now: TimestampMs,
        id: LegId,
        key: u64,
        status: u16,
    ) -> bool {
        let to_browser = self.legs.get(&id).is_some_and(|leg| leg.audio.webrtc.is_some());
        if to_browser
            && matches!(status, 415 | 488 | 606)
            && self.pending_outgoing_call(now, id, key).is_some()
        {
            return self.restart_invite(now, id, |attempt| InviteAttempt {
                without_webrtc: true,
                ..attempt
            });
        }
        let offered_srtp = self
            .legs
            .get(&id)
            .and_then(|leg| leg.audio.local)
            .is_some_and(|local| local.crypto.is_some());
        let is_srtp_optional =
            |outgoing: &OutgoingInvite| outgoing.attempt.invite.srtp == SrtpPolicy::Optional;
        if !offered_srtp
            || !matches!(status, 415 | 488 | 606)
            || !self.pending_outgoing_call(now, id, key).is_some_and(is_srtp_optional)
        {
            return false;
        }
        self.restart_invite(now, id, |attempt| InviteAttempt { without_srtp: true, ..attempt })
    }

    /// Returns the outgoing call that waits for this transaction, if its INVITE may be retried.
    fn pending_outgoing_call(
        &self,
        now: TimestampMs,
        id: LegId,
        key: u64,
    ) -> Option<&OutgoingInvite> {
        match &self.legs.get(&id)?.state {
            LegState::Outgoing(outgoing) if outgoing.key == key && outgoing.may_retry(now) => {
                Some(outgoing)
            }
            _ => None,
        }
    }

    fn restart_invite(
        &mut self,
        now: TimestampMs,
        id: LegId,
        change: impl FnOnce(InviteAttempt) -> InviteAttempt,
    ) -> bool {
        let Some(leg) = self.legs.remove(&id) else { return false };
        let LegState::Outgoing(outgoing) = leg.state else { return false };
        let attempt = InviteAttempt { rang: outgoing.rang, ..*outgoing.attempt };
        self.send_invite(now, id, change(attempt));
        true
    }

    /// Returns whether the INVITE goes to a phone that is connected to this gateway, which is the
    /// case if its first route holds a flow token (RFC 5626) that this gateway issued.
    pub(super) fn routes_over_local_flow(&self, invite: &InviteParams) -> bool {
        invite.route.first().is_some_and(|route| self.local_flow_token(route).is_some())
    }

    fn local_flow_token<'a>(&self, route: &'a str) -> Option<&'a [u8]> {
        let secure = message_writer::secure_host_port(&self.core.config);
        flow_token::from_route(route.as_bytes(), [&self.core.host_port, &secure])
    }

    /// Returns Max-Forwards for an outgoing leg: one less than the caller's, so that call loops
    /// terminate (RFC 7332 4).
    pub(super) fn max_forwards_for(&self, leg: LegId) -> u8 {
        let caller = self.legs.get(&LegId { leg: CALLER_LEG, ..leg });
        caller
            .and_then(|caller| caller.max_forwards)
            .map_or(MAX_FORWARDS, |max_forwards| max_forwards.saturating_sub(1).min(MAX_FORWARDS))
    }

    /// Returns a copy of the INVITE that goes directly to the phone instead of through the gateway
    /// at which the phone registered. This can work when that gateway is down, because many NATs
    /// accept packets from any source.
    fn bypass_edge_gateway(&self, invite: &InviteParams) -> Option<InviteParams> {
        let (first, rest) = invite.route.split_first().filter(|_| invite.destination.is_none())?;
        if self.local_flow_token(first).is_some() {
            return None;
        }
        let destination = Some(flow_token::udp_flow_from_path(&self.core.keys, first.as_bytes())?);
        let attempt = invite.attempt.saturating_add(1);
        Some(InviteParams { destination, route: rest.to_vec(), attempt, ..invite.clone() })
    }
}

impl SharedEndpointState {
    /// Returns true if the called phone may be a browser and should be offered WebRTC. This
    /// requires that WebRTC is enabled and that the phone is connected by WebSocket, to this or
    /// another gateway (RFC 7118 5.2).
    pub(super) fn may_be_browser(&self, target: &Uri, flow: TransportFlow) -> bool {
        let is_web = |transport| matches!(transport, Transport::Ws | Transport::Wss);
        self.config.supports_webrtc()
            && (is_web(flow.transport) || target.transport.is_some_and(is_web))
    }
}

/// Returns the flow to a URI whose host is an IP address.
fn flow_to(uri: &Uri) -> Option<TransportFlow> {
    let transport = transport_of(uri);
    let port = uri.port.unwrap_or(if transport == Transport::Tls { 5061 } else { 5060 });
    uri.ip.map(|ip| TransportFlow { transport, remote: SocketAddr::new(ip, port), connection: 0 })
}

/// Returns the transport for a URI (RFC 3263 4.1, without NAPTR).
pub(super) fn transport_of(uri: &Uri) -> Transport {
    let secure = uri.scheme == UriScheme::Sips;
    match uri.transport.unwrap_or(Transport::Udp) {
        // RFC 3261 26.2.2, 18.1: `sips` implies TLS, whatever the transport parameter says.
        Transport::Udp | Transport::Tcp if secure => Transport::Tls,
        Transport::Ws if secure => Transport::Wss,
        other => other,
    }
}
