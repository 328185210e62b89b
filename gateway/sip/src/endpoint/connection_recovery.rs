//! Keeps a call alive when the connection or NAT binding to its remote party is lost.
//!
//! While the party does not respond, the endpoint emits `EndpointEffect::FlowLost` every few
//! seconds to ask the gateway for another route, such as the phone's new registration. Undelivered
//! requests, including the final BYE, are resent over that route.

use std::net::SocketAddr;

use bytes::Bytes;

use super::invite_routing::transport_of;
use super::{Endpoint, liveness_probe, reinvite};
use crate::call_leg::{CallLeg, LegEventOutcome, LegState};
use crate::dialog::Dialog;
use crate::flow_token;
use crate::message_parser::Method;
use crate::message_writer;
use crate::public_types::{
    EndpointEffect, InviteParams, LegEndCause, LegId, LocalMedia, TimestampMs, Transport,
    TransportFlow,
};
use crate::raw_headers;
use crate::timer_heap::SipTimerId;
use crate::transaction::OutgoingRequestPurpose;
use crate::uri::Uri;

/// Interval at which `EndpointEffect::FlowLost` is emitted to ask the gateway for another route to
/// an unresponsive remote party.
const RETRY_INTERVAL_MS: u64 = 2_000;

/// The state of a call leg whose remote party has stopped responding, while the gateway looks for
/// another connection or address at which to reach that party.
#[derive(Debug)]
pub(super) struct ConnectionRecovery {
    /// Time at which the search for a new route is abandoned and the leg ends.
    until: TimestampMs,
    /// Time at which the gateway is next asked for a new route.
    due: TimestampMs,
    /// True if the current route is known to be broken, because the last request on it hit a
    /// transport error or got 430 Flow Failed. No request is in flight while this is set.
    lost: bool,
    /// A browser phone's new connection, which the dialog will switch to on the next recovery
    /// attempt. The delay gives a reloaded browser time to send its own SDP offer first, which
    /// avoids glare.
    candidate_flow: Option<TransportFlow>,
}

/// The dialog of an ended leg, stored until the remote party responds to the BYE.
#[derive(Debug)]
pub(super) struct PendingBye {
    dialog: Dialog,
    /// Transaction key of the BYE.
    key: u64,
    request: Bytes,
}

impl Endpoint {
    /// Returns whether an ended leg is still waiting for the response to its BYE. If so,
    /// `EndpointEffect::ByeFinished` is emitted when the wait ends.
    #[must_use]
    pub fn has_pending_bye(&self, leg: LegId) -> bool {
        self.pending_byes.contains_key(&leg)
    }

    /// Keeps the dialog of an ended leg until its BYE is answered, so that the BYE can be resent
    /// over another route. Does nothing unless the remote party is reached through a connection or
    /// NAT binding, which can fail.
    pub(super) fn track_pending_bye(&mut self, leg: LegId, dialog: Dialog) {
        self.flow_recoveries.remove(&leg);
        if dialog.flow_may_fail() {
            let key = self.core.bye_key(leg, &dialog);
            if let Some(tx) = self.core.client_transactions.get(&key) {
                self.pending_byes
                    .insert(leg, Box::new(PendingBye { dialog, key, request: tx.bytes.clone() }));
            }
        }
    }

    fn finish_pending_bye(&mut self, leg: LegId, delivered: bool) {
        self.flow_recoveries.remove(&leg);
        if self.pending_byes.remove(&leg).is_some() {
            self.core.emit(EndpointEffect::ByeFinished { leg, delivered });
        }
    }

    /// Handles the response to a BYE, or its timeout.
    pub(super) fn on_bye_result(&mut self, key: u64, leg: LegId, delivered: bool) {
        if self.pending_byes.get(&leg).is_some_and(|pending_bye| pending_bye.key == key) {
            self.finish_pending_bye(leg, delivered);
        }
    }

    /// Handles an in-dialog request that could not be delivered. Returns true if the request is
    /// held back to be resent once another route to the remote party is found.
    pub(super) fn await_new_flow(
        &mut self,
        now: TimestampMs,
        key: u64,
        id: LegId,
        purpose: OutgoingRequestPurpose,
    ) -> bool {
        let timeout_ms = match purpose {
            OutgoingRequestPurpose::LivenessProbe => {
                self.legs.get(&id).map_or(liveness_probe::PROBE_TIMEOUT_MS, |leg| {
                    liveness_probe::probe_timeout_ms(leg)
                })
            }
            OutgoingRequestPurpose::Bye
            | OutgoingRequestPurpose::Reinvite
            | OutgoingRequestPurpose::Update => self.core.config.timers.transaction_timeout_ms(),
            _ => return false,
        };
        let is_waiting = match self.legs.get_mut(&id) {
            Some(leg) if leg.dialog.flow_may_fail() => match &mut leg.state {
                LegState::Established(established) if !established.media_stale => {
                    established.requeue_request(key);
                    true
                }
                _ => false,
            },
            Some(_) => false,
            None => self.pending_byes.get(&id).is_some_and(|pending_bye| pending_bye.key == key),
        };
        if is_waiting {
            self.start_flow_recovery(now, id, timeout_ms).lost = true;
        }
        is_waiting
    }

    /// Starts a search for another route if an in-dialog request has had no response for a while.
    pub(super) fn recover_if_overdue(&mut self, now: TimestampMs, key: u64) {
        let Some(tx) = self
            .core
            .client_transactions
            .get(&key)
            .filter(|tx| tx.is_overdue(&self.core.config.timers))
        else {
            return;
        };
        let in_dialog = matches!(
            tx.purpose,
            OutgoingRequestPurpose::Bye
                | OutgoingRequestPurpose::Reinvite
                | OutgoingRequestPurpose::Update
                | OutgoingRequestPurpose::LivenessProbe
        );
        let id = tx.leg;
        let is_recoverable = |leg: &CallLeg| {
            matches!(&leg.state, LegState::Established(established) if !established.media_stale)
                && leg.dialog.flow_may_fail()
        };
        let known = self.legs.get(&id).is_some_and(|leg| is_recoverable(leg));
        if in_dialog && (known || self.pending_byes.contains_key(&id)) {
            // Give the search for a new route twice the SIP transaction timeout. The unanswered
            // request then times out first, so its timeout determines how the call leg ends.
            self.start_flow_recovery(now, id, 2 * self.core.config.timers.transaction_timeout_ms());
        }
    }

    fn start_flow_recovery(
        &mut self,
        now: TimestampMs,
        leg: LegId,
        timeout_ms: u64,
    ) -> &mut ConnectionRecovery {
        let until = now.plus(timeout_ms);
        let timers = &mut self.core.timers;
        let recovery = self.flow_recoveries.entry(leg).or_insert_with(|| {
            timers.arm(now, SipTimerId::FlowRecovery(leg));
            ConnectionRecovery { until, due: now, lost: false, candidate_flow: None }
        });
        recovery.until = recovery.until.min(until);
        recovery
    }

    /// Ends the search for another route, because a message has arrived from the remote party.
    pub(super) fn on_remote_reachable(&mut self, now: TimestampMs, id: LegId) {
        if !self.flow_recoveries.is_empty()
            && self.flow_recoveries.remove(&id).is_some()
            && let Some(leg) = self.legs.get_mut(&id)
            && let LegState::Established(established) = &leg.state
            && established.pending_request.is_none()
            // Skip the re-INVITE on a WebRTC leg unless a media change is pending. A browser that
            // has reconnected has already renegotiated the session with its own SDP offer.
            && (established.pending_media.is_some() || leg.audio.webrtc.is_none())
        {
            reinvite::send_reinvite_or_refresh(&mut self.core, now, leg);
        }
    }

    /// Asks the gateway again for a new route to an unresponsive remote party, or ends the leg once
    /// the recovery deadline has passed.
    pub(super) fn on_recovery_timer(&mut self, now: TimestampMs, id: LegId, at: TimestampMs) {
        let fenced = self.core.is_fenced(id);
        let Some(recovery) =
            self.flow_recoveries.get_mut(&id).filter(|recovery| recovery.due == at)
        else {
            return;
        };
        if now < recovery.until || fenced {
            recovery.due = now.plus(RETRY_INTERVAL_MS);
            self.core.timers.arm(recovery.due, SipTimerId::FlowRecovery(id));
            self.core.emit(EndpointEffect::FlowLost { leg: id });
            self.resolve_dialog_hop(id);
            return self.reconnect_dialog(now, id);
        }
        self.flow_recoveries.remove(&id);
        if let Some(leg) = self.legs.get_mut(&id) {
            self.core.hang_up(now, id, &mut leg.dialog, 408, "unreachable");
            self.apply_outcome(id, LegEventOutcome::Ended(LegEndCause::Failed, 408));
        } else {
            self.finish_pending_bye(id, false);
        }
    }

    /// If a dialog's connection is known to be broken, switches the dialog to a new connection to
    /// its next hop. A hop with a host name waits for its lookup instead.
    fn reconnect_dialog(&mut self, now: TimestampMs, id: LegId) {
        let lost = self.flow_recoveries.get(&id).is_some_and(|recovery| recovery.lost);
        if lost && self.peer(id).is_some_and(|peer| !peer.is_named()) {
            self.switch_to_next_address(now, id);
        }
    }

    /// Resends the pending request over a new connection, to the best address that has not failed.
    fn switch_to_next_address(&mut self, now: TimestampMs, id: LegId) {
        let Some(dialog) = self.dialog_mut(id) else { return };
        let lost_flow = dialog.flow;
        let routes = dialog.routes.clone();
        let Some(search) = dialog.peer_search() else { return };
        search.record_failure(lost_flow);
        if let Some(flow) = search.best() {
            self.switch_flow(now, id, flow, routes);
        }
    }

    /// Returns the dialog of a leg, also while its BYE waits for a response.
    pub(super) fn dialog(&self, id: LegId) -> Option<&Dialog> {
        let pending_bye = || self.pending_byes.get(&id).map(|pending_bye| &pending_bye.dialog);
        self.legs.get(&id).map(|leg| &leg.dialog).or_else(pending_bye)
    }

    pub(super) fn dialog_mut(&mut self, id: LegId) -> Option<&mut Dialog> {
        match self.legs.get_mut(&id) {
            Some(leg) => Some(&mut leg.dialog),
            None => self.pending_byes.get_mut(&id).map(|pending_bye| &mut pending_bye.dialog),
        }
    }

    /// Resolves the next hop again if it is a host name, because its address may have changed.
    fn resolve_dialog_hop(&mut self, id: LegId) {
        let Some(hop) = self.dialog(id).and_then(Dialog::next_hop).filter(|hop| hop.ip.is_none())
        else {
            return;
        };
        let search = self.dialog_mut(id).and_then(Dialog::peer_search);
        let transport = search.map_or_else(|| transport_of(&hop), |search| search.peer.transport);
        // RFC 7118 5: a server cannot open a WebSocket connection to a client.
        if matches!(transport, Transport::Ws | Transport::Wss) {
            return;
        }
        let host = hop.host.as_deref().unwrap_or_default().to_ascii_lowercase();
        self.core.emit(EndpointEffect::Resolve {
            leg: id,
            host,
            port: hop.port.unwrap_or(0),
            transport,
        });
    }

    /// Handles the DNS result for the next hop of a dialog.
    pub(super) fn on_dialog_hop_resolved(
        &mut self,
        now: TimestampMs,
        id: LegId,
        addresses: &[SocketAddr],
    ) {
        let Some(lost) = self.flow_recoveries.get(&id).map(|recovery| recovery.lost) else {
            return;
        };
        let Some(dialog) = self.dialog(id) else { return };
        if lost && dialog.search.is_some() {
            return self.switch_to_next_address(now, id);
        }

        let Some(hop) = dialog.next_hop() else { return };
        let transport = dialog.peer().map_or_else(|| transport_of(&hop), |peer| peer.transport);
        // Try the DNS addresses in turn: pick the one after the address that the dialog currently
        // uses.
        let last = addresses.iter().position(|address| *address == dialog.flow.remote);
        let Some(remote) = addresses.get(last.map_or(0, |last| (last + 1) % addresses.len()))
        else {
            return;
        };
        // Resend only if the old route has failed or DNS gave a different address. A server that is
        // merely slow may still answer the first request, and a resend would discard that request's
        // transaction.
        if lost || *remote != dialog.flow.remote {
            let routes = dialog.routes.clone();
            self.switch_flow(
                now,
                id,
                TransportFlow { transport, remote: *remote, connection: 0 },
                routes,
            );
        }
    }

    /// Supplies an agent's registered contacts, so that a call leg whose phone has stopped
    /// responding can be rerouted to one of them.
    ///
    /// `contacts` holds each contact URI with its SIP Path, newest first. Nothing happens if the
    /// phone is responding or the leg already uses the contact's route.
    pub fn offer_contacts(
        &mut self,
        now: TimestampMs,
        id: LegId,
        contacts: &[(String, Vec<String>)],
    ) {
        let stale = |leg: &CallLeg| matches!(&leg.state, LegState::Established(established) if established.media_stale);
        let is_waiting = self.flow_recoveries.contains_key(&id)
            || self.legs.get(&id).is_some_and(|leg| stale(leg));
        let Some(dialog) = self.dialog(id).filter(|_| is_waiting) else { return };
        // Choose the contact that matches the dialog's remote target, because the agent may have
        // several phones. Use a different contact only if it is the agent's only one. An embedded phone
        // keeps its contact across page loads, and the desk in another tab would not know the dialog.
        let same = contacts
            .iter()
            .find(|(contact, _)| is_same_contact(&dialog.target, contact.as_bytes()));
        // A phone that registers at several gateways has one contact with several paths (RFC 5626).
        // One without a path has no connection to lose, so it has not come back with a new contact.
        let mut routed = contacts.iter().filter(|(_, path)| !path.is_empty());
        let only = routed.next().filter(|(first, _)| {
            routed.all(|(contact, _)| contact == first) && !is_embedded(&dialog.target)
        });
        // The list lacks the phones whose gateway has failed.
        let only = only
            .filter(|(contact, _)| is_browser(contact.as_bytes()) == is_browser(&dialog.target));
        let Some((contact, path)) = same.or(only).filter(|(_, path)| !path.is_empty()) else {
            return;
        };
        // This INVITE is never sent. It is built only to compute the route to the contact, so its
        // media is a placeholder.
        let dummy_media =
            LocalMedia { address: std::net::Ipv4Addr::UNSPECIFIED.into(), port: 9, crypto: None };
        let invite = InviteParams { route: path.clone(), ..InviteParams::to(contact, dummy_media) };
        let Some((_, flow, route)) = self.route_invite(&invite) else { return };
        let routes: Vec<Bytes> = route.iter().cloned().map(Bytes::from).collect();
        if dialog.flow == flow && dialog.routes == routes {
            return;
        }
        let to_browser = |leg: &CallLeg| leg.audio.webrtc.is_some() && !stale(leg);
        if self.legs.get(&id).is_some_and(|leg| to_browser(leg))
            && let Some(recovery) = self.flow_recoveries.get_mut(&id)
            && recovery.candidate_flow.replace(flow) != Some(flow)
        {
            // A browser phone whose page was reloaded resumes its call by sending its own offer.
            // Wait one retry interval, because offering at the same time would cause glare (RFC
            // 3261 14.1).
            return;
        }

        // The registration replaces whatever was known about the phone's old connection.
        if let Some(dialog) = self.dialog_mut(id) {
            dialog.search = None;
        }
        self.switch_flow(now, id, flow, routes);
    }

    /// Switches the dialog to a new route and resends the pending request there.
    fn switch_flow(
        &mut self,
        now: TimestampMs,
        id: LegId,
        flow: TransportFlow,
        routes: Vec<Bytes>,
    ) {
        if let Some(recovery) = self.flow_recoveries.get_mut(&id) {
            recovery.lost = false;
        }
        if let Some(peer) = self.dialog(id).and_then(|it| Some(it.search.as_ref()?.peer.clone())) {
            self.core.expect_server(&peer, flow);
        }

        let core = &mut self.core;
        if let Some(leg) = self.legs.get_mut(&id) {
            let LegState::Established(established) = &mut leg.state else { return };
            established.dns_deadline = TimestampMs(0);
            (leg.dialog.flow, leg.dialog.routes) = (flow, routes);
            if let Some(pending) = established.pending_request {
                core.client_transactions.remove(&pending.key);
                established.requeue_request(pending.key);
            }
            if leg.audio.webrtc.is_some() {
                // A browser phone whose page was reloaded has lost its media state and needs a full
                // SDP offer.
                established.pending_media = established.pending_media.or(leg.audio.local);
            }
            // Drop any pending OPTIONS probe, because the request on the new route also shows
            // whether the remote party is alive.
            core.client_transactions.retain(|_, tx| {
                tx.leg != id || tx.purpose != OutgoingRequestPurpose::LivenessProbe
            });
            return reinvite::send_reinvite_or_refresh(core, now, leg);
        }
        let Some(pending_bye) = self.pending_byes.get_mut(&id) else { return };
        core.client_transactions.remove(&pending_bye.key);
        let reason = raw_headers::fields(&pending_bye.request)
            .find(|(name, _)| *name == b"Reason")
            .map(|(_, value)| value);
        (pending_bye.dialog.flow, pending_bye.dialog.routes) = (flow, routes);
        core.send_bye(now, id, &mut pending_bye.dialog, |out| {
            if let Some(reason) = reason {
                message_writer::line(out, "Reason", reason);
            }
        });
        pending_bye.key = core.bye_key(id, &pending_bye.dialog);
    }
}

impl super::shared_endpoint_state::SharedEndpointState {
    fn bye_key(&self, leg: LegId, dialog: &Dialog) -> u64 {
        let branch = self.branch(leg, "BYE", dialog.local_cseq, &dialog.remote_tag);
        self.client_key(branch.as_bytes(), Method::Bye)
    }
}

impl Dialog {
    /// Returns true if the remote party is reached through a connection or NAT binding, either at
    /// this gateway or at another. Such a route can break while the party is still on the call.
    fn flow_may_fail(&self) -> bool {
        let hop = if self.flow.transport.is_reliable() { None } else { self.next_hop() };
        hop.is_none_or(|hop| {
            flow_token::is_flow_token(&hop.user) || hop.socket_addr() != Some(self.flow.remote)
        })
    }
}

/// Returns whether a contact URI is that of Cordboard's embedded browser phone.
fn is_embedded(contact: &[u8]) -> bool {
    contact.ends_with(b";embedded")
}

/// Returns whether a contact URI is that of a phone that uses a WebSocket (RFC 7118).
fn is_browser(contact: &[u8]) -> bool {
    const PARAMETER: &[u8] = b";transport=ws";
    contact.windows(PARAMETER.len()).any(|part| part.eq_ignore_ascii_case(PARAMETER))
}

/// Returns whether two contact URIs have the same user, IP address and port.
fn is_same_contact(one: &[u8], other: &[u8]) -> bool {
    let identity = |uri: &[u8]| Uri::parse(uri).map(|uri| (uri.user.clone(), uri.ip, uri.port));
    identity(one).is_some_and(|one| Some(one) == identity(other))
}
