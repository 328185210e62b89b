//! Registers and expires the SIP contacts of agents' phones.

use cluster_version::Feature;
use core_types::v1::RegisterContact;
use router::NextPresence;

use super::{AgentHooks, set_contacts_timer, stop_taking_calls};
use crate::Name;
use crate::call_store::CallLeg;
use crate::commands::{CommandAccepted, CommandReply, invalid, limit_reached};
use crate::context::Context;
use crate::router_state::{SipContact, TextClient, VOICE};
use crate::slab_table::AgentKey;
use crate::tenant_limits::CONTACT_SECONDS_MAX;

pub(crate) fn register_contact(
    cx: &mut Context<impl AgentHooks>,
    request: RegisterContact,
) -> CommandReply {
    let RegisterContact {
        agent,
        contact: uri,
        expires_seconds,
        gateway,
        path,
        flow: connection_bound,
        formerly: legacy_uri,
        reg_id,
        is_restored,
    } = request;
    let is_restored = is_restored && Feature::GatewayHealth.is_enabled(cx.cluster_version);
    let reg_id = if Feature::PhoneRecovery.is_enabled(cx.cluster_version) { reg_id } else { 0 };
    let keeps_verbatim_uri = Feature::VerbatimContacts.is_enabled(cx.cluster_version);

    let key = cx.active_agent_key(&agent)?;
    cx.check_name("gateway", &gateway)?;
    if uri.is_empty() || uri.len().max(path.len()) > cx.limits.contact_bytes_max {
        return invalid("the SIP contact is empty or too long");
    }
    if uri == "*" && expires_seconds > 0 {
        // RFC 3261 section 10.2.2 allows "*" only with an expiry of zero.
        return invalid(
            "the wildcard SIP contact * only removes registrations, so it requires expires_seconds 0",
        );
    }

    // A phone that only refreshes its registration does not count towards the limit.
    let agent = &cx.router[key];
    let is_known = |known: &str| known == uri || (keeps_verbatim_uri && known == legacy_uri);
    let known =
        agent.contacts.iter().any(|contact| is_known(&contact.uri) && contact.reg_id == reg_id);
    if is_restored && known {
        return Ok(CommandAccepted);
    }
    if expires_seconds > 0 && !known && agent.contacts.len() >= cx.limits.contacts_per_agent_max {
        return limit_reached(
            "the agent has too many registered SIP contacts; unregister a phone first",
        );
    }

    // The new contact replaces the same phone's old one, and goes first because it is the newest.
    // A standby browser phone that only refreshes its registration keeps its place.
    let active = agent.active_browser_phone(cx.cluster_version);
    let standby_position = agent.contacts.iter().position(|contact| {
        let is_refresh = *contact.uri == *uri && contact.path.as_deref().unwrap_or("") == path;
        is_refresh && contact.is_browser() && active.is_some_and(|it| it.uri != contact.uri)
    });
    let expires = cx.now + u64::from(expires_seconds.min(CONTACT_SECONDS_MAX)) * 1000;
    let uri: Name = uri.into();
    let path: Option<Name> = (!path.is_empty()).then(|| path.into());
    update_contacts(cx, key, |contacts| {
        contacts.retain(|contact| {
            // Ignore an unregistration whose Path differs from the stored one. It refers to an
            // old connection, and the phone has since registered over a new one.
            let has_other_path = expires_seconds == 0 && path.is_some() && contact.path != path;
            let same_uri =
                contact.uri == uri || (keeps_verbatim_uri && *contact.uri == *legacy_uri);
            let same_reg_id = contact.reg_id == reg_id || (expires_seconds == 0 && reg_id == 0);
            let is_same = &*uri == "*" || (same_uri && same_reg_id);
            !is_same || (keeps_verbatim_uri && has_other_path)
        });
        if expires_seconds > 0 {
            // A phone that has registered since the gateway was lost is newer than a restored one.
            let position = if is_restored { usize::MAX } else { standby_position.unwrap_or(0) };
            let position = position.min(contacts.len());
            let contact = SipContact { uri, gateway, expires, path, connection_bound, reg_id };
            contacts.insert(position, contact);
        }
    });
    Ok(CommandAccepted)
}

/// Called when a gateway connects or disconnects, which changes how the phones that registered
/// through it can be reached. Runs `resend_phone_routes` for the agents of those phones.
pub(crate) fn resend_routes_via(cx: &mut Context<impl AgentHooks>, gateway: &str) {
    for key in cx.router.agents().keys() {
        if cx.router[key].contacts.iter().any(|contact| contact.gateway == gateway) {
            resend_phone_routes(cx, key);
        }
    }
}

/// Helps to restore the agent's calls after a gateway failover. Each gateway that has taken over
/// one of those calls, but has not reached the phone yet, is sent the phone's current SIP route.
fn resend_phone_routes(cx: &mut Context<impl AgentHooks>, key: AgentKey) {
    if !Feature::PhoneRecovery.is_enabled(cx.cluster_version) {
        return;
    }
    let name = cx.router[key].name().clone();
    let assigned = cx.router[key].assigned().iter().map(|assigned| assigned.item);
    for call in assigned.chain(AgentHooks::monitored_call(cx, key)).collect::<Vec<_>>() {
        let is_affected = |leg: &&CallLeg| {
            leg.previous_gateway.is_some()
                && leg.answered
                && !leg.is_released()
                && leg.party.as_ref() == Some(&name)
        };
        let legs: Vec<u32> =
            cx.calls[call].legs().iter().filter(is_affected).map(|leg| leg.number()).collect();
        legs.into_iter().for_each(|number| cx.calls.resend_order(call, number));
    }
}

/// Removes the contacts that depend on a connection to this gateway. Those phones must register
/// again.
pub(crate) fn drop_connection_contacts(cx: &mut Context<impl AgentHooks>, gateway: &str) {
    let is_affected = |contact: &SipContact| contact.connection_bound && contact.gateway == gateway;
    for key in cx.router.agents().keys() {
        if cx.router[key].contacts.iter().any(is_affected) {
            update_contacts(cx, key, |contacts| contacts.retain(|contact| !is_affected(contact)));
        }
    }
}

/// Removes the agent's expired SIP registrations, and logs the agent out if their browser phone
/// has been offline for too long.
pub(crate) fn expire_contacts(cx: &mut Context<impl AgentHooks>, key: AgentKey) {
    let now = cx.now;
    let agent = &mut cx.router[key];
    agent.contacts_timer = None;
    let is_due = agent.logout_at.take_if(|at| *at <= now).is_some();
    update_contacts(cx, key, |contacts| contacts.retain(|contact| contact.expires > now));
    let agent = &cx.router[key];
    let is_offline = !agent.reachable() && agent.text_client != TextClient::Connected;
    if is_due && is_offline && !agent.is_logged_out() {
        stop_taking_calls(cx, key, NextPresence::LoggedOut, "offline");
    }
}

/// Starts the grace period of an agent whose browser has gone, unless they have another phone.
pub(crate) fn start_offline_logout(cx: &mut Context, key: AgentKey) {
    let at = cx.now + u64::from(cx.centre.offline_logout_seconds) * 1000;
    let agent = &mut cx.router[key];
    if !agent.reachable() && !agent.is_logged_out() {
        agent.logout_at.get_or_insert(at);
        set_contacts_timer(cx, key);
    }
}

/// Applies `change` to the agent's registered SIP contacts, and tells the router whether the agent
/// is still reachable.
pub(super) fn update_contacts(
    cx: &mut Context<impl AgentHooks>,
    key: AgentKey,
    change: impl FnOnce(&mut Vec<SipContact>),
) {
    let agent = &mut cx.router[key];
    let had_browser = agent.contacts.iter().any(SipContact::is_browser);
    change(&mut agent.contacts);

    // An agent who has closed their browser is logged out after a grace period.
    let is_reachable = agent.reachable();
    if is_reachable {
        agent.logout_at = None;
    } else if had_browser && Feature::StrictAgentStates.is_enabled(cx.cluster_version) {
        agent.logout_at = Some(cx.now + u64::from(cx.centre.offline_logout_seconds) * 1000);
    }

    cx.router.set_reachable(key, VOICE, is_reachable);
    set_contacts_timer(cx, key);
    resend_phone_routes(cx, key);
}
