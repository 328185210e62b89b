//! Resolves next hops that are host names. The endpoint requests the lookup with
//! `EndpointEffect::Resolve` and continues the leg when the gateway supplies the addresses.

use std::net::SocketAddr;

use super::Endpoint;
use super::failover_cancel::ForeignCancel;
use super::invite_routing::transport_of;
use crate::call_leg::InviteAttempt;
use crate::public_types::{
    EndpointEffect, InviteParams, LegEndCause, LegId, TimestampMs, Transport, TransportFlow,
};
use crate::timer_heap::SipTimerId;
use crate::uri::Uri;

/// An outgoing request that is waiting for a DNS result. It is either an INVITE, or the CANCEL of
/// an INVITE that another gateway sent before a failover.
#[derive(Debug)]
pub(super) struct PendingDnsLookup {
    attempt: InviteAttempt,
    /// The CANCEL to send for another gateway, or `None` to send an INVITE.
    cancel: Option<ForeignCancel>,
    transport: Transport,
    deadline: TimestampMs,
}

impl Endpoint {
    /// Delivers the result of the DNS lookup that `EndpointEffect::Resolve` requested for a leg.
    /// `addresses` must be in the order in which to try them (RFC 3263), and is empty if the lookup
    /// failed. The result is ignored if the leg no longer needs it.
    pub fn resolved(&mut self, now: TimestampMs, leg: LegId, addresses: &[SocketAddr]) {
        let Some(PendingDnsLookup { attempt: mut plan, cancel, transport, .. }) =
            self.pending_lookups.remove(&leg)
        else {
            self.on_peer_resolved(now, leg, addresses);
            return self.on_dialog_hop_resolved(now, leg, addresses);
        };
        let to_flow =
            |remote: &SocketAddr| TransportFlow { transport, remote: *remote, connection: 0 };
        let mut flows = addresses.iter().take(self.core.config.limits.addresses_max).map(to_flow);
        if let Some(cancel) = cancel {
            for (attempt, flow) in (plan.invite.attempt..).zip(flows) {
                let invite =
                    InviteParams { destination: Some(flow), attempt, ..plan.invite.clone() };
                self.cancel_as_gateway(now, leg, &invite, &cancel);
            }
            return;
        }
        plan.invite.destination = flows.next();
        plan.remaining_addresses = flows.rev().collect();
        if plan.invite.destination.is_none() {
            return self.core.emit(EndpointEffect::Ended {
                leg,
                cause: LegEndCause::Unreachable,
                status: 0,
            });
        }
        self.send_invite(now, leg, plan);
    }

    /// Starts a DNS lookup if the next hop of an outgoing INVITE is a host name, and then returns
    /// `None`. If no lookup is needed, `plan` is returned so that the caller can proceed at once.
    ///
    /// `cancel` is set when the lookup is for cancelling an INVITE that another gateway
    /// sent before a failover.
    pub(super) fn resolve_next_hop(
        &mut self,
        now: TimestampMs,
        leg: LegId,
        plan: InviteAttempt,
        cancel: Option<ForeignCancel>,
    ) -> Option<InviteAttempt> {
        let Some(hop) = self.hop_to_resolve(&plan.invite) else { return Some(plan) };
        let host = hop.host.as_deref().unwrap_or_default().to_ascii_lowercase();
        let transport = transport_of(&hop);
        if self.pending_lookups.len() >= self.core.config.limits.lookups_max
            || !self.has_room_for_leg()
        {
            if cancel.is_none() {
                self.core.emit(EndpointEffect::Ended {
                    leg,
                    cause: LegEndCause::Unreachable,
                    status: 0,
                });
            }
            return None;
        }
        let deadline = now.plus(self.core.config.dns_timeout_ms);
        self.core.timers.arm(deadline, SipTimerId::DnsLookup(leg));
        self.pending_lookups
            .insert(leg, PendingDnsLookup { attempt: plan, cancel, transport, deadline });
        self.core.emit(EndpointEffect::Resolve {
            leg,
            host,
            port: hop.port.unwrap_or(0),
            transport,
        });
        None
    }

    fn hop_to_resolve(&self, invite: &InviteParams) -> Option<Uri> {
        if invite.destination.is_some() {
            return None;
        }
        let target = Uri::parse(invite.target.as_bytes()).filter(Uri::is_sip)?;
        let hop = match invite.route.first() {
            Some(route) => Uri::from_header_value(route.as_bytes()).filter(Uri::is_sip)?,
            None => target,
        };
        // RFC 7118 5: a server cannot open a WebSocket connection to a client.
        let reachable = !matches!(transport_of(&hop), Transport::Ws | Transport::Wss);
        (hop.ip.is_none() && reachable && !self.routes_over_local_flow(invite)).then_some(hop)
    }

    /// Treats a DNS lookup that has timed out as failed.
    pub(super) fn on_lookup_timeout(&mut self, now: TimestampMs, leg: LegId) {
        if self.pending_lookups.get(&leg).is_some_and(|lookup| lookup.deadline <= now) {
            self.resolved(now, leg, &[]);
        }
    }

    /// Drops a pending lookup. Returns whether it was for an outgoing INVITE.
    pub(super) fn cancel_lookup(&mut self, leg: LegId) -> bool {
        self.pending_lookups.remove(&leg).is_some_and(|lookup| lookup.cancel.is_none())
    }
}
