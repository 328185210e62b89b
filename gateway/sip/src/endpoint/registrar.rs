//! The registrar for agents' phones: authenticates REGISTER, parses its bindings and reports them
//! with `EndpointEffect::Register`. The tenant's Raft shard stores the bindings.

use std::net::SocketAddr;

use super::Endpoint;
use super::request_validation::{RequestRejection, unsupported_header};
use super::unsolicited_mwi::RegisteredPhone;
use crate::message_parser::{Request, SipHeaderName};
use crate::public_types::{
    DidAndAuthLookup, EndpointEffect, LegId, PendingRegisterId, RegisterOutcome, RegisteredAgent,
    RegisteredContact, TimestampMs, TransportFlow,
};
use crate::response_template::ResponseTemplate;
use crate::timer_heap::SipTimerId;
use crate::transaction::ServerTransaction;
use crate::uri::{Uri, UriScheme};
use crate::{message_writer, raw_headers};
use cluster_version::Feature;

/// One binding of a REGISTER request that waits to be committed to the Raft log.
#[derive(Debug)]
pub(super) struct PendingRegister {
    /// The ID of the REGISTER request that contains this binding. The request gets its response
    /// once the cluster has replied for all of its bindings.
    request: u64,
    key: u64,
    template: ResponseTemplate,
    /// Contact value for the 200 response, or empty for a removed binding.
    contact: String,
    /// The request's Path, which the 200 response repeats (RFC 3327 5.3).
    path: String,
    /// True if the binding uses SIP Outbound (RFC 5626).
    outbound: bool,
    outcome: Option<RegisterOutcome>,
    /// The phone that receives unsolicited MWI once the registration succeeds.
    phone: Option<(LegId, Box<RegisteredPhone>)>,
}

/// Placeholder contact for a REGISTER that only queries the current bindings. It is not a URI, so
/// it matches no binding.
const QUERY_CONTACT: &str = "?";

/// The longest registration with a browser phone's password, which can end at any time.
const TEMPORARY_SECONDS_MAX: u32 = 600;

const FOREIGN_PATH: &str =
    "399 cordboard \"the Path names another host; add this proxy's address to a trunk\"";

/// A binding requested by one Contact value.
struct RequestedContactBinding {
    /// The contact as the phone sent it, which is used unchanged to call the phone (RFC 3261 10.3
    /// step 7, 16.5).
    contact: String,
    /// The contact rewritten to the address from which the REGISTER came.
    rewritten_contact: String,
    /// True if the phone is reachable only over the connection or NAT binding from which its
    /// REGISTER came.
    behind_nat: bool,
    expires_seconds: u32,
    /// The `reg-id` parameter (RFC 5626), or 0 if it is absent.
    reg_id: u32,
}

impl RequestedContactBinding {
    fn removal(contact: &str) -> Self {
        Self {
            contact: contact.to_owned(),
            rewritten_contact: contact.to_owned(),
            behind_nat: false,
            expires_seconds: 0,
            reg_id: 0,
        }
    }
}

impl Endpoint {
    pub(super) fn on_register(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        key: u64,
        request: &Request,
        access: &dyn DidAndAuthLookup,
    ) {
        let result = self.authenticate(now, flow, request, access).and_then(|phone| {
            // RFC 3261 10.3 step 4: an agent may register only their own address of record.
            if request.to.uri.user != phone.agent.as_bytes() {
                return Err(403.into());
            }
            self.submit_bindings(now, flow, key, request, (&phone, access))
        });
        if let Err(rejection) = result {
            rejection.send(&mut self.core, request);
        }
    }

    fn submit_bindings(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        key: u64,
        request: &Request,
        (phone, access): (&RegisteredAgent, &dyn DidAndAuthLookup),
    ) -> Result<(), RequestRejection> {
        let limits = self.core.config.limits;
        let contacts = request.fields.list(SipHeaderName::Contact);
        if contacts.len() > limits.contacts_max {
            return Err(403.into());
        }

        // Path (RFC 3327) is the only extension that a REGISTER may require.
        let mut unknown = request.fields.list(SipHeaderName::Require);
        unknown.retain(|option| !option.eq_ignore_ascii_case("path"));
        if !unknown.is_empty() {
            return Err(RequestRejection::with_header(
                420,
                "Unsupported",
                unsupported_header(&unknown),
            ));
        }

        // A malformed Expires counts as one hour (RFC 3261 10.3 step 7).
        let expires = request
            .fields
            .first(SipHeaderName::Expires)
            .map(|value| value.trim().parse().unwrap_or(3_600u32));
        let paths = parse_path(request, limits.routes_max)?;
        // Anybody with the password can write a Path, and could name a carrier in it.
        let source = flow.remote.ip();
        let is_foreign = |hop: Uri| hop.ip != Some(source) && !access.trunk_allows(source);
        let first_hop = paths.first().and_then(|path| Uri::from_header_value(path.as_bytes()));
        if first_hop.is_some_and(is_foreign) {
            return Err(RequestRejection::with_header(403, "Warning", FOREIGN_PATH.to_owned()));
        }

        let mut seconds_max = limits.register_seconds_max;
        if self.has_temporary_login(request, access) {
            seconds_max = seconds_max.min(TEMPORARY_SECONDS_MAX.max(limits.register_seconds_min));
        }
        let mut bindings = Vec::with_capacity(contacts.len());
        for value in &contacts {
            let binding =
                parse_binding(value, expires, contacts.len(), flow, paths.is_empty(), seconds_max);
            bindings.push(binding.ok_or(400)?);
        }

        // RFC 3261 10.3 step 7: the response tells the phone the shortest interval that is allowed.
        if bindings.iter().any(|binding| {
            binding.expires_seconds > 0 && binding.expires_seconds < limits.register_seconds_min
        }) {
            return Err(RequestRejection::with_header(
                423,
                "Min-Expires",
                limits.register_seconds_min.to_string(),
            ));
        }

        if bindings.is_empty() {
            // A REGISTER without a Contact header is a query for the current bindings. The cluster
            // lists them in its reply to any removal, so submit the removal of a placeholder
            // contact that matches nothing.
            bindings.push(RequestedContactBinding::removal(QUERY_CONTACT));
        }
        if self.pending_registers.len() + bindings.len() > limits.registers_max {
            return Err(503.into());
        }

        // Create the server transaction now, so that it absorbs retransmissions of the REGISTER
        // until the response is sent.
        let tx = ServerTransaction::proceeding(request.template.flow, None);
        self.core.insert_server_transaction(key, tx);

        // The cluster stores each binding separately. The ID of the first one identifies the
        // request, which is answered when all of them have an outcome.
        let proxied = request.fields.list(SipHeaderName::Via).len() > 1;
        let first = self.last_register_id + 1;
        for binding in bindings {
            self.last_register_id += 1;
            let id = PendingRegisterId(self.last_register_id);
            let contact = match binding.expires_seconds {
                0 => String::new(),
                seconds => format!("<{}>;expires={seconds}", binding.contact),
            };
            let template = request.template.clone();
            let outbound = binding.reg_id > 0
                && request.fields.contains_token(SipHeaderName::Supported, "outbound");

            // Send unsolicited MWI only to a phone that registers a single contact directly,
            // without a proxy. The gateway identifies such a phone by its source address and
            // transport.
            let is_direct = contacts.len() == 1
                && !proxied
                && paths.is_empty()
                && self.core.config.supports_agent_dialling();
            let seconds = binding.expires_seconds;
            let mwi_phone = is_direct
                .then(|| self.registered_phone(now, flow, request, phone, seconds))
                .flatten();

            let pending = PendingRegister {
                request: first,
                key,
                template,
                contact,
                path: paths.join(", "),
                outbound,
                outcome: None,
                phone: mwi_phone,
            };
            self.pending_registers.insert(id, pending);

            // A phone behind NAT is reachable only over the flow on which it registered, so this
            // gateway adds itself to the Path. When unregistering, the contact is removed whatever
            // Path it was registered with.
            let own = (binding.behind_nat && paths.is_empty())
                .then(|| self.core.flow_tokens.route(flow, ""));
            let path = match seconds {
                0 => String::new(),
                _ => own.iter().chain(&paths).map(String::as_str).collect::<Vec<_>>().join(","),
            };

            // Earlier cluster versions store the rewritten contact. Name it too, so that the new
            // binding replaces it.
            let (contact, legacy_contact) =
                match Feature::VerbatimContacts.is_enabled(self.core.config.cluster_version) {
                    true if binding.rewritten_contact == binding.contact => {
                        (binding.contact, String::new())
                    }
                    true => (binding.contact, binding.rewritten_contact),
                    false => (binding.rewritten_contact, String::new()),
                };
            self.core.emit(EndpointEffect::Register {
                id,
                agent: phone.agent.clone(),
                tenant: phone.tenant,
                contact,
                legacy_contact,
                expires_seconds: seconds,
                path,
                behind_nat: own.is_some(),
                connection_only: own.is_some() && flow.transport.is_reliable(),
                reg_id: binding.reg_id,
                proxied,
            });
        }

        // Answer the phone even if the cluster never replies.
        self.core
            .timers
            .arm(now.plus(self.core.config.setup_timeout_ms), SipTimerId::Register(first));
        Ok(())
    }

    /// Supplies the cluster's outcome for one binding from `EndpointEffect::Register`. The REGISTER
    /// gets its response once all its bindings have an outcome.
    pub fn answer_register(
        &mut self,
        now: TimestampMs,
        register: PendingRegisterId,
        outcome: RegisterOutcome,
    ) {
        let Some(pending) =
            self.pending_registers.get_mut(&register).filter(|pending| pending.outcome.is_none())
        else {
            return;
        };
        pending.outcome = Some(outcome);
        let request = pending.request;
        if self.bindings_of(request).all(|(_, pending)| pending.outcome.is_some()) {
            self.complete_register(now, request);
        }
    }

    /// Responds with 503 to a REGISTER whose bindings the cluster has not confirmed in time.
    pub(super) fn on_register_timeout(&mut self, now: TimestampMs, request: u64) {
        self.complete_register(now, request);
    }

    fn bindings_of(
        &self,
        request: u64,
    ) -> impl Iterator<Item = (&PendingRegisterId, &PendingRegister)> {
        let last = request.saturating_add(self.core.config.limits.contacts_max as u64);
        self.pending_registers
            .range(PendingRegisterId(request)..=PendingRegisterId(last))
            .filter(move |(_, pending)| pending.request == request)
    }

    fn complete_register(&mut self, now: TimestampMs, request: u64) {
        let ids: Vec<PendingRegisterId> = self.bindings_of(request).map(|(id, _)| *id).collect();
        let all: Vec<PendingRegister> =
            ids.into_iter().filter_map(|id| self.pending_registers.remove(&id)).collect();
        let Some(first) = all.first() else { return };
        let any =
            |wanted: Option<RegisterOutcome>| all.iter().any(|pending| pending.outcome == wanted);
        let status = if any(None) || any(Some(RegisterOutcome::Unavailable)) {
            503
        } else if any(Some(RegisterOutcome::Refused)) {
            403
        } else {
            200
        };
        let contacts_verbatim =
            Feature::VerbatimContacts.is_enabled(self.core.config.cluster_version);
        let tag = format!("{:016x}", self.core.keys.keyed_hash(b'T', &[first.template.identity()]));
        let mut out = first.template.response(status, &tag);
        if status == 200 {
            for contact in response_contacts(&all, contacts_verbatim) {
                message_writer::field(&mut out, "Contact", &contact);
            }
            // RFC 5626 6: confirm that SIP Outbound is in use.
            if all.iter().any(|pending| pending.outbound) {
                message_writer::field(&mut out, "Require", "outbound");
            }
            if !first.path.is_empty() {
                message_writer::field(&mut out, "Path", &first.path);
            }
        }
        self.core.write_status_headers(&mut out, status);
        let (key, flow) = (first.key, first.template.flow);
        self.core.reply(now, key, flow, message_writer::finish(out));
        let mwi_phone =
            all.into_iter().filter(|_| status == 200).filter_map(|pending| pending.phone);
        mwi_phone.for_each(|(id, phone)| {
            self.core.emit(EndpointEffect::MwiPhoneChanged { id, phone: Some(phone) })
        });
    }
}

/// Returns the Contact values for the 200 response to a REGISTER (RFC 3261 10.3 step 8).
///
/// They are normally the agent's current bindings, as listed in the cluster's last reply. An older
/// cluster version lists none or stores them rewritten, so the request's own contacts are used
/// instead.
fn response_contacts(all: &[PendingRegister], contacts_verbatim: bool) -> Vec<String> {
    let last = all.last().and_then(|pending| pending.outcome.as_ref());
    match last {
        Some(RegisterOutcome::Accepted(bindings)) if contacts_verbatim && !bindings.is_empty() => {
            bindings.iter().map(format_contact).collect()
        }
        _ => all
            .iter()
            .map(|pending| pending.contact.clone())
            .filter(|contact| !contact.is_empty())
            .collect(),
    }
}

fn format_contact(
    RegisteredContact { contact, expires_seconds, reg_id }: &RegisteredContact,
) -> String {
    let reg_id = if *reg_id > 0 { format!(";reg-id={reg_id}") } else { String::new() };
    format!("<{contact}>;expires={expires_seconds}{reg_id}")
}

/// Returns the Path values that proxies have added. Each must be a loose route (RFC 3327 5.1).
fn parse_path(request: &Request, routes_max: usize) -> Result<Vec<String>, RequestRejection> {
    let paths = request.fields.list(SipHeaderName::Path);
    let loose = |path: &String| {
        Uri::from_header_value(path.as_bytes()).is_some_and(|uri| uri.is_sip() && uri.loose)
    };
    if paths.len() > routes_max || !paths.iter().all(loose) {
        return Err(400.into());
    }
    Ok(paths)
}

/// Parses one Contact value of a REGISTER into a binding (RFC 3261 10.3 steps 6 and 7).
///
/// A phone that uses a connection or is behind NAT can only be reached through the gateway at which
/// it registered. That gateway then also acts as its edge proxy (RFC 3327 4, RFC 5626 5.1).
///
/// Each combination of Contact and `reg-id` is a separate binding, so a phone can register through
/// several gateways for redundancy.
fn parse_binding(
    value: &str,
    expires: Option<u32>,
    contacts: usize,
    flow: TransportFlow,
    direct: bool,
    seconds_max: u32,
) -> Option<RequestedContactBinding> {
    if value == "*" {
        // `Contact: *` removes all bindings. It is valid only as the sole contact and with
        // `Expires: 0`.
        let removes = contacts == 1 && expires == Some(0);
        return removes.then(|| RequestedContactBinding::removal(value));
    }
    let uri = Uri::parse_target(value.as_bytes()).filter(Uri::is_sip)?;
    let own = raw_headers::param(value.as_bytes(), b"expires");
    let own = (!own.is_empty())
        .then(|| String::from_utf8_lossy(own).trim().parse::<u32>().unwrap_or(3_600));
    let seconds = own.or(expires).unwrap_or(seconds_max).min(seconds_max);
    let behind_nat = flow.transport.is_reliable() || uri.ip != Some(flow.remote.ip());
    let contact = String::from_utf8_lossy(&uri.text).into_owned();
    let rewritten_contact = if direct { rewrite_contact(&uri, flow) } else { contact.clone() };
    let reg_id = String::from_utf8_lossy(raw_headers::param(value.as_bytes(), b"reg-id"))
        .trim()
        .parse()
        .unwrap_or(0);
    Some(RequestedContactBinding {
        contact,
        rewritten_contact,
        behind_nat,
        expires_seconds: seconds,
        reg_id,
    })
}

/// Rewrites the contact to the source address of its REGISTER if the phone does not know its public
/// address.
fn rewrite_contact(uri: &Uri, flow: TransportFlow) -> String {
    let kept = uri.ip == Some(flow.remote.ip()) && !flow.transport.is_reliable();
    let address: SocketAddr = match uri.socket_addr() {
        Some(written) if kept => written,
        // A phone behind NAT or on a connection is reachable only at the source address of its
        // REGISTER (RFC 5626).
        _ => flow.remote,
    };
    let mut out = Vec::with_capacity(96);
    out.extend_from_slice(if uri.scheme == UriScheme::Sips {
        b"sips:".as_slice()
    } else {
        b"sip:"
    });
    if !uri.user.is_empty() {
        message_writer::user(&mut out, &String::from_utf8_lossy(&uri.user));
        out.push(b'@');
    }
    out.extend_from_slice(address.to_string().as_bytes());
    if flow.transport.is_reliable() {
        out.extend_from_slice(b";transport=");
        out.extend_from_slice(flow.transport.uri_name().as_bytes());
    }
    String::from_utf8_lossy(&out).into_owned()
}
