//! SIP dialog state (RFC 3261 section 12) and the construction of in-dialog requests.

use std::sync::Arc;

use bytes::Bytes;

use crate::dialog_peer::{DialogPeer, PeerSearch};
use crate::flow_token;
use crate::message_parser::{HeaderFields, Request, Response, SipHeaderName};
use crate::message_writer;
use crate::public_types::{Transport, TransportFlow};
use crate::raw_headers;
use crate::transaction::SentInviteFields;
use crate::uri::{Uri, is_behind_nat};

/// Max-Forwards value of outgoing requests (RFC 3261 8.1.1.6).
pub(crate) const MAX_FORWARDS: u8 = 70;

/// Local state of one SIP dialog.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Dialog {
    pub(crate) call_id: Bytes,
    /// The From header value of outgoing requests, including the tag. The `remote` field holds
    /// their To value.
    pub(crate) local: Bytes,
    pub(crate) remote: Bytes,
    pub(crate) remote_tag: Bytes,
    pub(crate) local_cseq: u32,
    pub(crate) remote_cseq: u32,
    /// The route set, in the order of the Route headers.
    pub(crate) routes: Vec<Bytes>,
    /// The remote target, which is the Request-URI of outgoing requests.
    pub(crate) target: Bytes,
    pub(crate) flow: TransportFlow,
    /// True if the remote party supports UPDATE.
    pub(crate) supports_update: bool,
    /// The name of the trunk that carries the call, if one does.
    pub(crate) trunk: Option<Arc<str>>,
    /// Set from the loss of the dialog's connection until the remote party is heard on another.
    pub(crate) search: Option<Box<PeerSearch>>,
}

impl Dialog {
    /// Creates the UAS dialog for a received request (RFC 3261 12.1.1). Returns `None` if Contact
    /// is missing or not a SIP URI.
    pub(crate) fn from_request(
        request: &Request,
        flow: TransportFlow,
        token: &str,
        routes_max: usize,
    ) -> Option<Self> {
        // RFC 2543 clients may omit the Contact header, in which case their From URI is the remote
        // target. Such clients are recognised by a Via branch without the RFC 3261 magic cookie.
        let is_rfc2543 = !request.branch.starts_with(b"z9hG4bK");
        let target = contact(&request.fields).or_else(|| {
            (is_rfc2543 && request.from.uri.is_sip()).then(|| request.from.uri.clone())
        })?;
        let mut local = request.to.value.to_vec();
        local.extend_from_slice(b";tag=");
        local.extend_from_slice(token.as_bytes());
        let mut dialog = Self {
            call_id: request.call_id.clone(),
            local: Bytes::from(local),
            remote: request.from.value.clone(),
            remote_tag: request.from.tag.clone(),
            local_cseq: 0,
            remote_cseq: request.cseq,
            routes: routes(&request.fields, routes_max),
            target: target.text,
            flow,
            supports_update: request.fields.contains_token(SipHeaderName::Allow, "UPDATE"),
            trunk: None,
            search: None,
        };
        dialog.select_flow(flow);
        Some(dialog)
    }

    /// Creates the UAC dialog from a 2xx response to an outgoing INVITE (RFC 3261 12.1.2).
    pub(crate) fn from_response(
        invite_parts: &SentInviteFields,
        response: &Response,
        flow: TransportFlow,
        routes_max: usize,
    ) -> Self {
        let mut routes = routes(&response.fields, routes_max);
        routes.reverse();
        let mut dialog = Self {
            call_id: invite_parts.call_id.clone(),
            local: invite_parts.local.clone(),
            remote: response.to.clone(),
            remote_tag: response.to_tag.clone(),
            local_cseq: invite_parts.cseq,
            remote_cseq: 0,
            routes,
            target: contact(&response.fields)
                .map_or_else(|| invite_parts.uri.clone(), |uri| uri.text),
            flow,
            supports_update: response.fields.contains_token(SipHeaderName::Allow, "UPDATE"),
            trunk: None,
            search: None,
        };
        dialog.select_flow(flow);
        dialog
    }

    /// Chooses the transport and address to which this dialog's requests are sent.
    ///
    /// Over UDP, they go to the next hop if it is a reachable IP address. Otherwise they go back to
    /// `source`, from which the remote party's message came. That covers NAT, host names and TCP
    /// connections.
    pub(crate) fn select_flow(&mut self, source: TransportFlow) {
        self.flow = source;
        self.search = None;
        let Some(hop) = self.next_hop() else { return };
        let transport = hop.transport.unwrap_or(Transport::Udp);
        let socket = hop.socket_addr();
        if let Some(remote) = socket.filter(|_| flow_token::is_flow_token(&hop.user)) {
            // A flow token in the next hop means that the phone is connected to another gateway of
            // this cluster. Gateways talk to each other over UDP, whatever transport the phone
            // uses.
            self.flow = TransportFlow { transport: Transport::Udp, remote, connection: 0 };
            return;
        }
        let Some(remote) =
            socket.filter(|address| !is_behind_nat(address.ip(), source.remote.ip()))
        else {
            return;
        };
        if source.transport == Transport::Udp
            && transport == Transport::Udp
            && remote.is_ipv4() == source.remote.is_ipv4()
        {
            self.flow = TransportFlow { transport, remote, connection: 0 };
        }
    }

    /// Returns what is known about the way to the remote party, if it may accept a new connection.
    pub(crate) fn peer(&self) -> Option<DialogPeer> {
        match &self.search {
            Some(search) => Some(search.peer.clone()),
            None => DialogPeer::new(
                self.next_hop()?,
                !self.routes.is_empty(),
                self.flow,
                self.trunk.clone(),
            ),
        }
    }

    /// Returns the search for a new connection to the remote party, and starts one if necessary.
    /// Returns `None` if this gateway cannot open one, as for a dialog over UDP or WebSocket.
    pub(crate) fn peer_search(&mut self) -> Option<&mut PeerSearch> {
        if self.search.is_none() {
            self.search = Some(Box::new(PeerSearch::new(self.peer()?)));
        }
        self.search.as_deref_mut()
    }

    /// Returns the next hop: the first route, or the remote target if there are no routes.
    pub(crate) fn next_hop(&self) -> Option<Uri> {
        self.routes
            .first()
            .map_or_else(|| Uri::parse(&self.target), |route| Uri::from_header_value(route))
    }

    /// Applies a target refresh request or its response (RFC 3261 12.2.2). Returns whether the
    /// dialog changed.
    pub(crate) fn refresh_target(&mut self, fields: &HeaderFields, source: TransportFlow) -> bool {
        let Some(target) = contact(fields) else { return false };
        let before = (self.target.clone(), self.flow);
        self.target = target.text;
        self.select_flow(source);
        before != (self.target.clone(), self.flow)
    }

    /// Returns whether the first route or the remote target is a `sips` URI.
    pub(crate) fn is_sips(&self) -> bool {
        let first = self.routes.first().map_or(&self.target[..], |route| &route[..]);
        let uri = first.iter().position(|&b| b == b'<').map_or(first, |at| &first[at + 1..]);
        let is_sips =
            |uri: &[u8]| uri.get(..5).is_some_and(|scheme| scheme.eq_ignore_ascii_case(b"sips:"));
        is_sips(uri) || is_sips(&self.target)
    }

    /// Starts an in-dialog request with its request line, Via, Route, From, To, Call-ID and CSeq.
    pub(crate) fn request(
        &self,
        method: &str,
        cseq: u32,
        host_port: &str,
        branch: &str,
    ) -> Vec<u8> {
        self.request_with_max_forwards(MAX_FORWARDS, method, cseq, host_port, branch)
    }

    /// Starts an in-dialog request with the given Max-Forwards value.
    pub(crate) fn request_with_max_forwards(
        &self,
        max_forwards: u8,
        method: &str,
        cseq: u32,
        host_port: &str,
        branch: &str,
    ) -> Vec<u8> {
        let mut out = Vec::with_capacity(768);
        out.extend_from_slice(method.as_bytes());
        out.push(b' ');
        let strict =
            self.routes.first().and_then(|route| Uri::parse_target(route)).filter(|uri| !uri.loose);
        // If the first route is a strict router (no `lr` parameter), its URI becomes the
        // Request-URI and the remote target becomes the last Route header (RFC 3261 12.2.1.1).
        out.extend_from_slice(strict.as_ref().map_or(&self.target, |uri| &uri.text));
        out.extend_from_slice(b" SIP/2.0\r\n");
        message_writer::via(&mut out, self.flow.transport, host_port, branch);
        for route in self.routes.iter().skip(usize::from(strict.is_some())) {
            message_writer::line(&mut out, "Route", route);
        }
        if strict.is_some() {
            out.extend_from_slice(b"Route: <");
            out.extend_from_slice(&self.target);
            out.extend_from_slice(b">\r\n");
        }
        out.extend_from_slice(b"Max-Forwards: ");
        message_writer::number(&mut out, u64::from(max_forwards));
        out.extend_from_slice(b"\r\n");
        message_writer::line(&mut out, "From", &self.local);
        message_writer::line(&mut out, "To", &self.remote);
        message_writer::line(&mut out, "Call-ID", &self.call_id);
        out.extend_from_slice(b"CSeq: ");
        message_writer::number(&mut out, u64::from(cseq));
        out.push(b' ');
        out.extend_from_slice(method.as_bytes());
        out.extend_from_slice(b"\r\n");
        out
    }
}

/// Returns the URI of the first Contact value.
fn contact(fields: &HeaderFields) -> Option<Uri> {
    let value = fields.first(SipHeaderName::Contact)?;
    let end = raw_headers::list_end(value.as_bytes());
    Uri::parse_target(&value.as_bytes()[..end]).filter(Uri::is_sip)
}

fn routes(fields: &HeaderFields, routes_max: usize) -> Vec<Bytes> {
    let mut routes: Vec<Bytes> =
        fields.list(SipHeaderName::RecordRoute).into_iter().map(Bytes::from).collect();
    routes.truncate(routes_max);
    routes
}
