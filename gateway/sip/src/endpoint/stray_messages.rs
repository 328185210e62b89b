//! Handles stray SIP messages, which belong to a call that is unknown to this gateway but may exist
//! on another gateway in the cluster.
//!
//! A stray request is reported so that it can be relayed to the right gateway. A late 2xx response
//! to an initial INVITE is answered with ACK and BYE.

use bytes::Bytes;

use super::Endpoint;
use super::blf_mwi_subscriptions::is_subscription;
use super::incoming_call::dialled_number;
use super::shared_endpoint_state::SharedEndpointState;
use crate::call_leg::LegState;
use crate::dialog::Dialog;
use crate::message_parser::{self, Method, ParsedMessage, Request, Response};
use crate::public_types::{DidAndAuthLookup, LegId, TimestampMs, TransportFlow};
use crate::transaction::SentInviteFields;
use crate::uri::Uri;
use crate::{leg_tag, message_writer};

/// The status code and text for the Reason header of the BYE that is sent when an outgoing call is
/// answered after its leg has ended.
const TOO_LATE: (u16, &str) = (487, "too late");

impl Endpoint {
    /// Detects a request for a call that may be on another gateway, and returns the call's tenant
    /// and ID.
    ///
    /// The request must refer to a leg that is unknown here. It must also either have a To tag that
    /// this cluster issued, or be a CANCEL from a registered phone or an allowed trunk.
    pub(super) fn stray_call(
        &self,
        flow: TransportFlow,
        request: &Request,
        access: &dyn DidAndAuthLookup,
    ) -> Option<(Option<u32>, u64)> {
        let method = if request.method == Method::Cancel { Method::Invite } else { request.method };
        if method == Method::Register
            || self.core.server_transactions.contains_key(&self.core.server_key(request, method))
        {
            return None;
        }
        let id = if !request.to.tag.is_empty() {
            leg_tag::decode(&self.core.keys, &request.to.tag)?
        } else if request.method == Method::Cancel {
            let tenant = self.tenant_of_cancel(flow, request, access)?;
            LegId {
                tenant,
                call: self.core.keys.call_id(&request.call_id, &request.from.tag, request.cseq),
                leg: 1,
            }
        } else {
            return None;
        };
        (!self.legs.contains_key(&id) && !is_subscription(id)).then_some((Some(id.tenant), id.call))
    }

    /// Returns the tenant of the call that a CANCEL refers to, based on its source address, because
    /// CANCEL cannot be challenged for credentials (RFC 3261 22.1).
    fn tenant_of_cancel(
        &self,
        flow: TransportFlow,
        request: &Request,
        access: &dyn DidAndAuthLookup,
    ) -> Option<u32> {
        if let Some(phone) = self.core.registered_agent(flow, access) {
            return Some(phone.tenant);
        }
        let (source, limits) = (flow.remote.ip(), &self.core.config.limits);
        let known = access
            .trunk_allows(source)
            .then(|| dialled_number(request, source, limits.name_bytes_max, access))?;
        known.map(|(_, tenant)| tenant)
    }

    /// Responds with 481 (Call Does Not Exist) to a request that was reported as
    /// `EndpointEffect::Stray`, once it is known that no gateway has the call. An ACK gets no
    /// response.
    pub fn reject_stray(&mut self, _now: TimestampMs, flow: TransportFlow, bytes: &[u8]) {
        if let ParsedMessage::Request(request) =
            message_parser::parse(bytes, flow, &self.core.config.limits)
            && request.method != Method::Ack
        {
            self.core.respond_stateless(&request.template, 481, &[]);
        }
    }

    /// Responds with 500 and Retry-After to a request that was reported as `EndpointEffect::Stray`
    /// and could not be delivered to the gateway that has its call. Unlike 408 and 481, this
    /// status does not end the dialog (RFC 5057 5.1).
    pub fn reject_undeliverable(&mut self, flow: TransportFlow, bytes: &[u8]) {
        if let ParsedMessage::Request(request) =
            message_parser::parse(bytes, flow, &self.core.config.limits)
            && request.method != Method::Ack
        {
            let seconds = self.core.config.retry_after_seconds.to_string();
            self.core.respond_stateless(&request.template, 500, &[("Retry-After", &seconds)]);
        }
    }

    /// Acknowledges a 2xx response to an INVITE for which this gateway has no transaction. This
    /// happens if the response is late or the gateway that sent the INVITE has failed. If the 2xx
    /// would start an unwanted call, a BYE follows the ACK.
    pub(super) fn on_stray_response(&mut self, flow: TransportFlow, response: &Response) {
        if response.method != Method::Invite || !(200..300).contains(&response.status) {
            return;
        }
        let Some(id) = leg_tag::decode(&self.core.keys, &response.from_tag) else { return };
        if let Some(leg) =
            self.legs.get(&id).filter(|leg| matches!(leg.state, LegState::Established(_)))
            && leg.dialog.remote_tag == response.to_tag
        {
            // The 2xx is retransmitted because its ACK was lost, or because the previous gateway
            // failed before sending one. Send the ACK again.
            let dialog = leg.dialog.clone();
            return self.core.send_stateless(id, &dialog, "ACK", response.cseq);
        }
        let branch = |salt: &[u8]| self.core.branch(id, "INVITE", response.cseq, salt);
        let (initial_branch, reinvite_branch) = (branch(b""), branch(&response.to_tag));
        let has_branch = |expected: &str| response.branch == expected.as_bytes();
        if !has_branch(&initial_branch) && !has_branch(&reinvite_branch) {
            return;
        }
        let Some(dialog) = self.dialog_from_stray(flow, response) else { return };
        self.core.send_stateless(id, &dialog, "ACK", response.cseq);
        // Send BYE only if the 2xx answers an initial INVITE. If it answers a re-INVITE, the call
        // may still be active on another gateway.
        if has_branch(&initial_branch) && response.cseq < u32::MAX {
            self.core.send_stateless(id, &dialog, "BYE", response.cseq + 1);
        }
    }

    fn dialog_from_stray(&self, flow: TransportFlow, response: &Response) -> Option<Dialog> {
        let invite_parts = SentInviteFields {
            uri: Uri::from_header_value(&response.to)?.text,
            local: response.from.clone(),
            remote: Bytes::new(),
            call_id: response.call_id.clone(),
            cseq: response.cseq,
            tag: response.to_tag.clone(),
            abandoned: true,
            cancelled: true,
        };
        Some(Dialog::from_response(
            &invite_parts,
            response,
            flow,
            self.core.config.limits.routes_max,
        ))
    }
}

impl SharedEndpointState {
    /// Sends an ACK or BYE once, without a client transaction. No retransmission timer is needed,
    /// because the remote party repeats its 2xx until it gets an ACK, and each repeat is handled
    /// again.
    pub(super) fn send_stateless(&mut self, leg: LegId, dialog: &Dialog, method: &str, cseq: u32) {
        let branch = self.branch(leg, method, cseq, &dialog.remote_tag);
        let mut out = dialog.request(method, cseq, &self.host_port, &branch);
        if method == "BYE" {
            message_writer::reason(&mut out, TOO_LATE.0, TOO_LATE.1);
            message_writer::field(&mut out, "User-Agent", &self.config.user_agent);
        }
        self.send(dialog.flow, message_writer::finish(out));
    }
}
