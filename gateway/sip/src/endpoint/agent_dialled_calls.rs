//! Calls that agents place from their own phones: identifies the agent and the dialled number. The
//! From header is never trusted.

use super::Endpoint;
use super::redirect_responses::valid_target;
use super::refer_transfer::is_local_uri;
use super::replaces_header;
use super::request_validation::RequestRejection;
use super::shared_endpoint_state::SharedEndpointState;
use crate::message_parser::{Request, SipHeaderName};
use crate::public_types::{DidAndAuthLookup, LegId, RegisteredAgent, TimestampMs, TransportFlow};

impl Endpoint {
    /// Returns the agent who sent this INVITE, or `None` if it came from a trunk.
    pub(super) fn identify_agent(
        &mut self,
        now: TimestampMs,
        flow: TransportFlow,
        request: &Request,
        access: &dyn DidAndAuthLookup,
    ) -> Result<Option<RegisteredAgent>, RequestRejection> {
        let source = flow.remote.ip();
        let from_host = request.from.uri.host.as_deref().unwrap_or_default();
        let trunk = access.trunk_allows(source) && !access.is_agent_domain(source, from_host);
        match self.core.registered_agent(flow, access) {
            // Emergency calls are never challenged for a password.
            Some(phone) if is_emergency(&self.core, request, access) => Ok(Some(phone)),
            None if trunk && !self.is_proxied_emergency_call(request, access) => Ok(None),
            None if !self.core.config.supports_agent_dialling() => Err(403.into()),
            Some(_) | None => self.authenticate(now, flow, request, access).map(Some),
        }
    }
}

impl Endpoint {
    /// Returns true if an INVITE from a trunk's address is really an agent's emergency call. This
    /// happens when phones and the trunk share a SIP proxy. Such a call dials an emergency number
    /// that is not one of the configured DIDs.
    fn is_proxied_emergency_call(&self, request: &Request, access: &dyn DidAndAuthLookup) -> bool {
        let number = request.uri.user_text(self.core.config.limits.name_bytes_max);
        self.core.config.supports_agent_dialling()
            && is_emergency(&self.core, request, access)
            && access.tenant_of_number(&number).is_none()
    }
}

impl SharedEndpointState {
    /// Returns the agent whose phone has registered over this transport and source address.
    pub(super) fn registered_agent(
        &self,
        flow: TransportFlow,
        access: &dyn DidAndAuthLookup,
    ) -> Option<RegisteredAgent> {
        if self.config.supports_agent_dialling() { access.phone_owner(flow) } else { None }
    }
}

fn is_emergency(
    core: &SharedEndpointState,
    request: &Request,
    access: &dyn DidAndAuthLookup,
) -> bool {
    dialled_target(core, request, access).is_ok_and(|number| access.is_emergency(&number))
}

/// Returns the call leg that the request's Replaces header refers to. Only an authenticated phone may
/// take over a leg, and any other Replaces is refused (RFC 3891 section 3). An emergency call is
/// unauthenticated but never refused, so its header is ignored.
pub(super) fn replaced_leg(
    core: &SharedEndpointState,
    request: &Request,
    is_phone: bool,
    access: &dyn DidAndAuthLookup,
) -> Result<Option<LegId>, RequestRejection> {
    let Some(value) = request.fields.first(SipHeaderName::Replaces) else { return Ok(None) };
    if is_phone && is_emergency(core, request, access) {
        return Ok(None);
    }
    let leg = replaces_header::referenced_leg(core, &value).filter(|_| is_phone);
    leg.map(Some).ok_or_else(|| 481.into())
}

/// Returns what the phone dialled: a local number, name or feature code, or an external SIP URI.
pub(super) fn dialled_target(
    core: &SharedEndpointState,
    request: &Request,
    access: &dyn DidAndAuthLookup,
) -> Result<String, RequestRejection> {
    if request.uri.is_sos() {
        return access.default_emergency_number().ok_or_else(|| 404.into());
    }
    let limits = &core.config.limits;
    let number = if is_local_request(core, request) {
        request.uri.user_text(limits.name_bytes_max)
    } else {
        valid_target(&request.uri, limits).ok_or(400)?
    };
    if number.is_empty() { Err(404.into()) } else { Ok(number) }
}

/// Returns true if the Request-URI addresses this cluster and not an external SIP domain. The host
/// in the From header also counts as local, because a phone may know the cluster by another name,
/// such as a load balancer's.
fn is_local_request(core: &SharedEndpointState, request: &Request) -> bool {
    let (called, from_host) = (&request.uri.host, &request.from.uri.host);
    let same = called
        .as_ref()
        .zip(from_host.as_ref())
        .is_some_and(|(called, from_host)| called.eq_ignore_ascii_case(from_host));
    same || is_local_uri(core, &request.uri)
}
