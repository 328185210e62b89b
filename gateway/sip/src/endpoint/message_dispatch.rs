//! Dispatches each incoming message to its transaction or leg, or rejects it.

use bytes::Bytes;

use super::Endpoint;
use super::request_validation::validate_options;
use crate::call_leg::LegState;
use crate::leg_tag;
use crate::message_parser::{self, Method, ParsedMessage, Request};
use crate::message_writer;
use crate::public_types::{DidAndAuthLookup, EndpointEffect, LegId, TimestampMs, TransportFlow};

impl Endpoint {
    /// Processes one complete message from the network.
    pub fn receive(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        bytes: &[u8],
        access: &dyn DidAndAuthLookup,
    ) {
        // Only another gateway sends wrapped keys, over UDP.
        let is_datagram = !flow.transport.is_reliable();
        let unwrapped = is_datagram.then(|| self.core.key_wrap.unwrap(bytes)).flatten();
        let message = unwrapped.as_deref().unwrap_or(bytes);

        match message_parser::parse(message, flow, &self.core.config.limits) {
            ParsedMessage::Request(request) => match self.stray_call(flow, &request, access) {
                Some((tenant, call)) => {
                    let bytes = Bytes::copy_from_slice(bytes);
                    self.core.emit(EndpointEffect::Stray { tenant, call, flow, bytes });
                }
                None => self.on_request(now, flow, &request, access),
            },
            ParsedMessage::Response(response) => self.on_response(now, flow, &response),
            ParsedMessage::Malformed { template, status } => {
                self.core.respond_stateless(&template, status, &[])
            }
            ParsedMessage::Discard => {}
        }
    }

    fn on_request(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        request: &Request,
        access: &dyn DidAndAuthLookup,
    ) {
        let key = self.core.server_key(request, request.method);
        match request.method {
            Method::Ack => return self.on_ack(now, key, request),
            Method::Cancel => return self.on_cancel(now, request),
            _ => {}
        }
        if let Some(tx) = self.core.server_transactions.get(&key) {
            if let Some((flow, bytes)) = tx.retransmission() {
                self.core.send(flow, bytes);
            }
            return;
        }
        let limit = self.core.config.limits.transactions_max;
        let in_dialog = !request.to.tag.is_empty() && request.method != Method::Register;
        // A quarter of the transaction limit is reserved for in-dialog requests, so that existing
        // calls keep working under overload.
        let limit = if in_dialog { limit } else { limit - limit / 4 };
        if self.core.transaction_count() + self.pending_registers.len() >= limit {
            return self.core.respond_stateless(&request.template, 503, &[]);
        }
        if request.method == Method::Subscribe {
            return self.on_subscribe(now, flow, key, request, access);
        }
        if in_dialog {
            return self.on_in_dialog_request(now, flow, key, request);
        }
        match request.method {
            Method::Invite => self.on_invite(now, flow, key, request, access),
            Method::Register => self.on_register(now, flow, key, request, access),
            Method::Options => self.on_options(request),
            Method::Bye | Method::Info | Method::Update | Method::Prack => {
                self.core.respond_stateless(&request.template, 481, &[])
            }
            Method::Unsupported | Method::Refer | Method::Notify | Method::Subscribe => {
                self.core.respond_stateless(&request.template, 405, &[])
            }
            Method::Unknown | Method::Ack | Method::Cancel => {
                self.core.respond_stateless(&request.template, 501, &[])
            }
        }
    }

    /// Returns the leg of an in-dialog request, or `None` for a forged tag, a foreign dialog or a
    /// leg on another gateway.
    pub(super) fn find_leg(&self, request: &Request) -> Option<LegId> {
        let id = leg_tag::decode(&self.core.keys, &request.to.tag)?;
        let leg = self.legs.get(&id)?;
        let early = match &leg.state {
            // RFC 3311 allows UPDATE in an early dialog.
            LegState::Outgoing(outgoing) if request.method == Method::Update => {
                outgoing.forks.iter().any(|fork| fork.tag == request.from.tag)
            }
            LegState::Outgoing(_) | LegState::Incoming(_) | LegState::Established(_) => false,
        };
        let dialog = &leg.dialog;
        (dialog.call_id == request.call_id && (early || dialog.remote_tag == request.from.tag))
            .then_some(id)
    }

    /// Responds statelessly to an out-of-dialog OPTIONS with the supported capabilities (RFC 3261
    /// 11).
    fn on_options(&mut self, request: &Request) {
        if let Err(rejection) = validate_options(request) {
            return rejection.send(&mut self.core, request);
        }
        self.core.respond_stateless(
            &request.template,
            200,
            &[
                ("Allow", message_writer::ALLOW),
                ("Accept", ACCEPT),
                ("Supported", message_writer::SUPPORTED),
            ],
        );
    }
}

/// Supported body types, for the Accept header.
pub(super) const ACCEPT: &str =
    "application/sdp, application/dtmf-relay, application/dtmf, audio/telephone-event";
