//! A stateless SIP proxy (RFC 3261 16.11) that relays messages between gateways. It forwards a
//! request to the gateway that has its call, or to a phone that is connected only to this gateway
//! (RFC 3327, RFC 5626).
//!
//! The proxy cannot be used as an open relay. A request is forwarded only to a destination that the
//! gateway chose or that a valid flow token names. A response is forwarded only if it has a valid
//! Via from this proxy.

use bytes::Bytes;

use crate::endpoint_config::{EndpointConfig, SipLimits};
use crate::flow_token::{self, FlowTokenCodec};
use crate::key_wrap::KeyWrap;
use crate::leg_tag::{self, ClusterSecretKeys};
use crate::message_head::{MessageHead, StartLine};
use crate::message_parser::{self, Method, ParsedMessage, Request};
use crate::message_writer;
use crate::public_types::{Transport, TransportFlow};
use crate::raw_headers::{self, RawHeaderName};
use crate::response_template;
use crate::uri::Uri;

/// Prefix of the Via branch in relayed requests. It is the RFC 3261 magic cookie followed by `r`,
/// which tells them apart from requests that the gateway originates.
const BRANCH_PREFIX: &str = "z9hG4bKr";
/// Via parameter that holds the flow token for the response.
const FLOW_PARAM: &str = "cbf";

/// What the stateless proxy has decided to do with a SIP message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StatelessProxyAction {
    /// The message is not relayed, and this gateway's own SIP endpoint handles it.
    Local,
    /// Forward a request. If the destination's connection has closed, the gateway must call
    /// `reject` for the original request with 430 Flow Failed (RFC 5626 section 11).
    Forward {
        /// The transport and destination to which the request is forwarded.
        flow: TransportFlow,
        /// The request as it is forwarded.
        bytes: Bytes,
    },
    /// Send a relayed response or a rejection.
    Respond {
        /// The transport and destination to which the response is sent.
        flow: TransportFlow,
        /// The response.
        bytes: Bytes,
    },
    /// Drop the message.
    Discard,
}

/// A stateless SIP proxy. Every SIP worker of every gateway can have its own.
pub struct StatelessProxy {
    flow_tokens: FlowTokenCodec,
    key_wrap: KeyWrap,
    wraps_srtp_keys: bool,
    secure_host_port: String,
    limits: SipLimits,
}

impl std::fmt::Debug for StatelessProxy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Relay")
            .field("host_port", &self.flow_tokens.host_port)
            .finish_non_exhaustive()
    }
}

impl StatelessProxy {
    /// Creates the stateless proxy for a gateway whose endpoints use this configuration.
    #[must_use]
    pub fn new(config: &EndpointConfig) -> Self {
        let flow_tokens = flow_token_codec(config);
        Self {
            flow_tokens,
            key_wrap: KeyWrap::new(&config.secret),
            wraps_srtp_keys: config.wraps_srtp_keys(),
            secure_host_port: message_writer::secure_host_port(config),
            limits: config.limits,
        }
    }

    /// Decides whether an incoming SIP message is relayed or handled by this gateway.
    ///
    /// A request is relayed to a phone if its top Route has a flow token of this gateway. A
    /// response is relayed if it answers a relayed request. In-dialog requests from a phone are
    /// first handled locally, and are reported as `Stray` if the call is not on this gateway.
    #[must_use]
    pub fn classify(&self, from: TransportFlow, head: &MessageHead<'_>) -> StatelessProxyAction {
        let uri = match head.start {
            StartLine::Response(_) => return self.forward_response(head.bytes, from),
            StartLine::Request { uri, .. } => uri,
            StartLine::Ping | StartLine::NotSip => return StatelessProxyAction::Local,
        };
        let token = head.route.and_then(|value| {
            flow_token::from_route(&value[..raw_headers::list_end(value)], self.local_addresses())
        });
        let Some(token) = token else { return StatelessProxyAction::Local };
        // If the Request-URI identifies one of this cluster's call legs, the request is addressed
        // to a gateway and must not be relayed to a phone.
        if Uri::parse(uri)
            .is_some_and(|uri| leg_tag::decode(&self.flow_tokens.keys, &uri.user).is_some())
        {
            return StatelessProxyAction::Local;
        }
        match self.flow_tokens.decode(token) {
            // The request arrived on the same connection that its Route names, so it comes from the
            // phone and is meant for this gateway.
            Some(to) if to == from => StatelessProxyAction::Local,
            Some(to) => self.forward_request(head.bytes, from, to, true),
            None => self.reject(head.bytes, from, 430),
        }
    }

    /// Forwards a request from `EndpointEffect::Stray` to the gateway that holds its call.
    #[must_use]
    pub fn forward(
        &self,
        bytes: &[u8],
        from: TransportFlow,
        to: TransportFlow,
    ) -> StatelessProxyAction {
        self.forward_request(bytes, from, to, false)
    }

    /// Rejects a request that cannot be forwarded. An ACK is dropped.
    #[must_use]
    pub fn reject(&self, bytes: &[u8], from: TransportFlow, status: u16) -> StatelessProxyAction {
        match message_parser::parse(bytes, from, &self.limits) {
            ParsedMessage::Request(request) => self.reject_parsed(&request, status),
            ParsedMessage::Malformed { template, status } => self.respond(&template, status),
            ParsedMessage::Response(_) | ParsedMessage::Discard => StatelessProxyAction::Discard,
        }
    }

    fn reject_parsed(&self, request: &Request, status: u16) -> StatelessProxyAction {
        if request.method == Method::Ack {
            StatelessProxyAction::Discard
        } else {
            self.respond(&request.template, status)
        }
    }

    fn respond(
        &self,
        template: &response_template::ResponseTemplate,
        status: u16,
    ) -> StatelessProxyAction {
        let tag =
            format!("{:016x}", self.flow_tokens.keys.keyed_hash(b'T', &[template.identity()]));
        StatelessProxyAction::Respond {
            flow: template.flow,
            bytes: message_writer::finish(template.response(status, &tag)),
        }
    }

    fn local_addresses(&self) -> [&str; 2] {
        [&self.flow_tokens.host_port, &self.secure_host_port]
    }

    /// Rewrites a request for forwarding (RFC 3261 16.6 and 16.11).
    fn forward_request(
        &self,
        bytes: &[u8],
        from: TransportFlow,
        to: TransportFlow,
        to_phone: bool,
    ) -> StatelessProxyAction {
        let request = match message_parser::parse(bytes, from, &self.limits) {
            ParsedMessage::Request(request) => request,
            ParsedMessage::Malformed { template, status } => {
                return self.respond(&template, status);
            }
            ParsedMessage::Response(_) | ParsedMessage::Discard => {
                return StatelessProxyAction::Discard;
            }
        };
        if request.max_forwards == 0 {
            return self.reject_parsed(&request, 483);
        }
        let Some((start, body)) = start_line_and_body(bytes) else {
            return StatelessProxyAction::Discard;
        };
        let Some((_, via)) = raw_headers::fields_of(request.template.vias()).next() else {
            return StatelessProxyAction::Discard;
        };
        let mut out = Vec::with_capacity(bytes.len() + 320);
        out.extend_from_slice(start);
        out.extend_from_slice(b"\r\n");
        let branch_value = relay_branch(
            &self.flow_tokens.keys,
            via,
            &request.call_id,
            &request.from.tag,
            request.cseq,
        );
        self.write_via(&mut out, to.transport, &branch_value, request.template.flow);
        out.extend_from_slice(request.template.vias());
        // Keep this proxy in the path of the new dialog. Add two Record-Route entries, because the
        // phone and the other gateway may use different transports (RFC 3261 16.6 step 4, RFC
        // 5658).
        if to_phone && request.method == Method::Invite && request.to.tag.is_empty() {
            self.write_record_routes(&mut out, to);
        }
        message_writer::field(&mut out, "Max-Forwards", &(request.max_forwards - 1).to_string());
        let mut has_length = false;
        let mut own_routes = true;
        for (name, value) in raw_headers::fields(bytes) {
            has_length |= raw_headers::known_header(name) == Some(RawHeaderName::ContentLength);
            if raw_headers::known_header(name) == Some(RawHeaderName::Via)
                || name.eq_ignore_ascii_case(b"Max-Forwards")
            {
                continue;
            }
            if own_routes && name.eq_ignore_ascii_case(b"Route") {
                // RFC 3261 16.4: remove the leading routes that point to this gateway.
                let rest = self.strip_local_routes(value);
                own_routes = rest.is_empty();
                if !rest.is_empty() {
                    message_writer::line(&mut out, name, rest);
                }
                continue;
            }
            message_writer::line(&mut out, name, value);
        }
        let bytes = self.protect_keys(finish(out, body, has_length), from, to);
        StatelessProxyAction::Forward { flow: to, bytes }
    }

    /// Wraps the SRTP keys of a message that leaves a secure connection for another gateway, and
    /// unwraps those of one that enters such a connection.
    fn protect_keys(&self, message: Bytes, from: TransportFlow, to: TransportFlow) -> Bytes {
        let changed = match (from.transport.is_secure(), to.transport.is_secure()) {
            (true, false) if self.wraps_srtp_keys => self.key_wrap.wrap(&message),
            (false, true) => self.key_wrap.unwrap(&message),
            _ => None,
        };
        changed.unwrap_or(message)
    }

    fn write_via(
        &self,
        out: &mut Vec<u8>,
        transport: Transport,
        branch_value: &str,
        from: TransportFlow,
    ) {
        out.extend_from_slice(b"Via: SIP/2.0/");
        out.extend_from_slice(transport.via_name().as_bytes());
        out.push(b' ');
        out.extend_from_slice(self.flow_tokens.host_port.as_bytes());
        out.extend_from_slice(
            format!(
                ";branch={branch_value};rport;{FLOW_PARAM}={}\r\n",
                self.flow_tokens.encode(from)
            )
            .as_bytes(),
        );
    }

    fn write_record_routes(&self, out: &mut Vec<u8>, to: TransportFlow) {
        if to.transport.is_reliable() {
            let host_port = if to.transport == Transport::Tls {
                &self.secure_host_port
            } else {
                &self.flow_tokens.host_port
            };
            let (token, transport) = (self.flow_tokens.encode(to), to.transport.uri_name());
            message_writer::field(
                out,
                "Record-Route",
                &format!("<sip:{token}@{host_port};transport={transport};lr>"),
            );
        }
        message_writer::field(out, "Record-Route", &self.flow_tokens.route(to, ""));
    }

    /// Returns a Route value without the leading entries that point to this gateway.
    fn strip_local_routes<'a>(&self, mut value: &'a [u8]) -> &'a [u8] {
        while !value.is_empty() {
            let end = raw_headers::list_end(value);
            if flow_token::from_route(value[..end].trim_ascii(), self.local_addresses()).is_none() {
                break;
            }
            value = value.get(end + 1..).unwrap_or_default().trim_ascii();
        }
        value
    }

    /// Relays a response back to the sender of the request that this proxy forwarded, after
    /// removing the proxy's own Via (RFC 3261 16.7, 16.11).
    fn forward_response(&self, bytes: &[u8], from: TransportFlow) -> StatelessProxyAction {
        let values: Vec<&[u8]> =
            vias(raw_headers::fields(bytes).take(self.limits.headers_max)).take(2).collect();
        let [own, next] = values[..] else { return StatelessProxyAction::Local };
        if !sent_by(own).eq_ignore_ascii_case(self.flow_tokens.host_port.as_bytes()) {
            return StatelessProxyAction::Local;
        }
        let Some((flow, (start, body))) =
            self.response_flow(bytes, own, next).zip(start_line_and_body(bytes))
        else {
            return StatelessProxyAction::Discard;
        };
        let mut out = Vec::with_capacity(bytes.len());
        out.extend_from_slice(start);
        out.extend_from_slice(b"\r\n");
        let (mut has_length, mut own) = (false, true);
        for (name, value) in raw_headers::fields(bytes) {
            has_length |= raw_headers::known_header(name) == Some(RawHeaderName::ContentLength);
            let mut value = value;
            if own && raw_headers::known_header(name) == Some(RawHeaderName::Via) {
                own = false;
                value =
                    value.get(raw_headers::list_end(value) + 1..).unwrap_or_default().trim_ascii();
                if value.is_empty() {
                    continue;
                }
            }
            message_writer::line(&mut out, name, value);
        }
        let bytes = self.protect_keys(finish(out, body, has_length), from, flow);
        StatelessProxyAction::Respond { flow, bytes }
    }

    fn response_flow(&self, bytes: &[u8], own: &[u8], next: &[u8]) -> Option<TransportFlow> {
        let field = |wanted| {
            raw_headers::fields(bytes)
                .find(|(name, _)| raw_headers::known_header(name) == Some(wanted))
                .map(|(_, v)| v)
        };
        let cseq = std::str::from_utf8(field(RawHeaderName::CSeq)?)
            .ok()?
            .split_ascii_whitespace()
            .next()?
            .parse()
            .ok()?;
        let (call_id, from_tag) =
            (field(RawHeaderName::CallId)?, raw_headers::tag(field(RawHeaderName::From)?));
        let branch_value = relay_branch(&self.flow_tokens.keys, next, call_id, from_tag, cseq);
        if raw_headers::param(own, b"branch") != branch_value.as_bytes() {
            return None;
        }
        self.flow_tokens.decode(raw_headers::param(own, FLOW_PARAM.as_bytes()))
    }
}

/// Returns the original source of a request that another gateway has relayed, or `None` if it was
/// not relayed.
pub(crate) fn original_source(
    keys: &ClusterSecretKeys,
    request: &Request,
) -> Option<TransportFlow> {
    let mut vias = vias(raw_headers::fields_of(request.template.vias()));
    let (own, next) = (vias.next()?, vias.next()?);
    if !raw_headers::param(own, b"branch").starts_with(BRANCH_PREFIX.as_bytes()) {
        return None;
    }
    let branch_value = relay_branch(keys, next, &request.call_id, &request.from.tag, request.cseq);
    if raw_headers::param(own, b"branch") != branch_value.as_bytes() {
        return None;
    }
    let name = next.split(|b| b.is_ascii_whitespace()).next()?.rsplit(|&b| b == b'/').next()?;
    let all = [Transport::Udp, Transport::Tcp, Transport::Tls, Transport::Ws, Transport::Wss];
    let transport = all
        .into_iter()
        .find(|transport| name.eq_ignore_ascii_case(transport.via_name().as_bytes()))?;
    Some(TransportFlow {
        transport,
        remote: response_template::response_address(next, Transport::Udp)?,
        connection: 0,
    })
}

/// Creates the codec for the flow tokens (RFC 5626) of this run of the gateway process.
pub(crate) fn flow_token_codec(config: &EndpointConfig) -> FlowTokenCodec {
    FlowTokenCodec {
        keys: ClusterSecretKeys::new(&config.secret),
        host_port: message_writer::host_port(config),
        incarnation: config.incarnation,
    }
}

/// Returns the Via branch for a forwarded request, as a keyed hash of the sender's Via and the
/// request's identifiers (RFC 3261 16.11). An INVITE and its CANCEL thus get the same branch
/// without any stored state, and outsiders cannot forge one.
fn relay_branch(
    keys: &ClusterSecretKeys,
    via: &[u8],
    call_id: &[u8],
    from_tag: &[u8],
    cseq: u32,
) -> String {
    let via = &via[..raw_headers::list_end(via)];
    let (sent_by, branch) = (sent_by(via).to_ascii_lowercase(), raw_headers::param(via, b"branch"));
    let parts: [&[u8]; 5] = [&sent_by, branch, call_id, from_tag, &cseq.to_le_bytes()];
    format!("{BRANCH_PREFIX}{:016x}", keys.keyed_hash(b'R', &parts))
}

fn vias<'a>(fields: impl Iterator<Item = (&'a [u8], &'a [u8])>) -> impl Iterator<Item = &'a [u8]> {
    fields
        .filter(|(name, _)| raw_headers::known_header(name) == Some(RawHeaderName::Via))
        .flat_map(|(_, value)| raw_headers::split_list(value))
}

fn sent_by(via: &[u8]) -> &[u8] {
    let first = via.split(|&b| b == b';').next().unwrap_or_default().trim_ascii();
    first.rsplit(u8::is_ascii_whitespace).next().unwrap_or_default()
}

/// Returns the start line and the body of a message.
fn start_line_and_body(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let line = bytes.windows(2).position(|w| w == b"\r\n")?;
    let head = bytes.windows(4).position(|w| w == b"\r\n\r\n")?;
    Some((&bytes[..line], &bytes[head + 4..]))
}

/// Appends the body, and adds Content-Length if it is missing, because stream transports require it
/// (RFC 3261 18.3).
fn finish(mut out: Vec<u8>, body: &[u8], has_length: bool) -> Bytes {
    if !has_length {
        message_writer::field(&mut out, "Content-Length", &body.len().to_string());
    }
    out.extend_from_slice(b"\r\n");
    out.extend_from_slice(body);
    Bytes::from(out)
}
