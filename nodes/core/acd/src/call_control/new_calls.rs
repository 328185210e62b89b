//! Accepts a new call from a trunk or a phone, and routes it by its dialled number.

use cluster_version::Feature;
use core_types::RefusalCause;
use core_types::trunk_variables::{CALLER_VERIFICATION, VERIFICATION_FAILED};
use core_types::v1::{CallDirection, CallEventKind, OfferCall};
use router::AgentPreference;

use super::agent_dialling::{dials_external_party, place_call};
use super::call_merging::pick_up_by_replaces;
use super::call_variables::set_header_variables;
use super::emergency_calls::{begin_emergency_call, route_emergency_callback};
use super::leg_events::check_dialog_state;
use crate::call_store::{
    CALLER_LEG, Call, CallTimeline, DesiredLegState, NewCallDetails, ReleaseReason,
};
use crate::caller_id_lookup::FORWARDED_FROM;
use crate::commands::{
    CommandAccepted, CommandRejection, CommandReply, limit_reached, wrong_state,
};
use crate::config_document::{Action, HangUp};
use crate::context::Context;
use crate::parts::Parts;
use crate::queues::{self, RoutingActionContext};
use crate::slab_table::{AgentKey, CallKey, GatewayKey, QueueKey};
use crate::{CallId, Name, call_legs, call_timeline, caller_details, calls, ivr, statistics};

pub(crate) fn offer_call(
    cx: &mut Context<Parts>,
    mut request: OfferCall,
    trace: Option<String>,
) -> CommandReply {
    let gateway = cx.gateways.connected_gateway(&request.gateway, request.incarnation)?;
    if is_known_call(cx, request.call, gateway)? {
        return Ok(CommandAccepted);
    }
    let mut identity = offered_identity(cx, &request, trace)?;

    // An authenticated phone calls as its agent, except that a test caller counts as a customer.
    let is_from_phone =
        !request.agent.is_empty() && Feature::AgentCalls.is_enabled(cx.cluster_version);
    let user = is_from_phone.then(|| cx.active_agent_key(&request.agent)).transpose()?;
    let is_test_call =
        user.and_then(|user| cx.agent_document(user)).is_some_and(|it| it.test_caller);
    let agent = user.filter(|_| !is_test_call);
    if let Some(user) = user {
        set_agent_caller_id(cx, user, is_test_call, &mut identity);
    }

    let is_emergency = agent.is_some() && request.emergency;
    if cx.calls.len() >= cx.limits.calls_max && !is_emergency {
        return limit_reached("the tenant has reached its limit of concurrent calls");
    }
    let dialog_state = std::mem::take(&mut request.passport).into_boxed_slice();
    check_dialog_state(&cx.limits, &dialog_state)?;

    // Nothing is rejected from here on, because a rejected command must change nothing.
    let key = cx.calls.insert(Call::new(request.call, gateway, identity, cx.now));
    cx.calls[key].is_test_call =
        is_test_call && Feature::TestCallMarker.is_enabled(cx.cluster_version);
    store_forwarding_number(cx, key, &request);
    store_header_variables(cx, key, &request);
    if is_emergency {
        begin_emergency_call(cx, key);
    }
    let event = begin_timeline(cx, key, agent, &mut request);

    if let Some(agent) = agent {
        let name = cx.router[agent].name().clone();
        let leg = call_legs::add_leg(cx, key, Some(name), DesiredLegState::Alert);
        cx.calls[key].leg_mut(leg).expect("the newly added leg exists").dialog_state = dialog_state;
        match request.instead_call {
            0 => place_call(cx, key, agent, &request.dialled_normal, request.emergency),
            call => pick_up_by_replaces(cx, key, agent, call, request.instead_leg),
        }
    } else {
        if let Some(title) = caller_details::caller_title(cx, &cx.calls[key]).map(str::to_owned) {
            ivr::set_caller_name(&mut cx.calls, &cx.limits, key, &title);
        }
        if !is_from_phone {
            calls::occupy_static_contact_agent(cx, key, &request.source_address);
        }

        // Routing creates the caller's leg, because it decides whether that leg is answered.
        route_new_call(cx, key, request.is_emergency_callback);
        if let Some(leg) = cx.calls.get_mut(key).and_then(|call| call.leg_mut(CALLER_LEG)) {
            leg.dialog_state = dialog_state;
        }
    }

    call_timeline::add_queue_to_event(cx, key, event);
    Ok(CommandAccepted)
}

/// Returns true if the gateway has offered this call before and can go on with it.
fn is_known_call(cx: &Context, id: CallId, gateway: GatewayKey) -> Result<bool, CommandRejection> {
    match cx.calls.find(id).map(|key| &cx.calls[key]) {
        // Instructions for a call go only to the gateway that owns it.
        Some(call) if call.gateway() != gateway => {
            wrong_state("the call is on another gateway, so this gateway cannot control it")
        }
        Some(call) if call.caller_leg().is_none() => wrong_state("the call has ended"),
        Some(_) => Ok(true),
        // A leg that a transfer has moved keeps its ID, which a new call would use a second time.
        None if Feature::Flows.is_enabled(cx.cluster_version)
            && cx.calls.moved_leg(id, CALLER_LEG).is_some() =>
        {
            wrong_state("the caller is in another call")
        }
        None => Ok(false),
    }
}

/// Returns the dialled number and the caller ID as the gateway has sent them.
fn offered_identity(
    cx: &Context,
    request: &OfferCall,
    trace: Option<String>,
) -> Result<NewCallDetails, CommandRejection> {
    let is_normalised = Feature::CallerIdNormalisation.is_enabled(cx.cluster_version);
    let e164 = Some(request.caller_normal.as_str()).filter(|it| is_normalised && !it.is_empty());
    cx.check_name("number", &request.number)?;
    cx.check_name("caller", &request.caller)?;
    cx.check_name("caller_name", &request.caller_name)?;
    cx.check_name("caller_normal", e164.unwrap_or_default())?;

    // All calls to a DID share its name, which saves an allocation.
    let did = cx.numbers.get(request.number.as_str()).map(|row| row.name.clone());
    Ok(NewCallDetails {
        number: did.unwrap_or_else(|| request.number.as_str().into()),
        caller: request.caller.as_str().into(),
        caller_e164: e164.map(Into::into),
        caller_name: request.caller_name.as_str().into(),
        // Tracing is optional, so an oversized trace context is no reason to reject the call.
        trace: trace.filter(|trace| trace.len() <= cx.limits.name_bytes_max).map(Into::into),
    })
}

/// Stores the number that forwarded a call as a call variable, so that it reaches agents, lookups and
/// the CDR, and is erased like any other variable. An oversized number is ignored.
fn store_forwarding_number(cx: &mut Context, key: CallKey, request: &OfferCall) {
    let number = &request.forwarded_from;
    if (1..=cx.limits.name_bytes_max).contains(&number.len())
        && Feature::ForwardedFrom.is_enabled(cx.cluster_version)
    {
        let attributes = cx.calls.attributes_mut(key);
        attributes.set_variable(FORWARDED_FROM, number, request.forwarded_from_withheld);
    }
}

fn store_header_variables(cx: &mut Context, key: CallKey, request: &OfferCall) {
    set_header_variables(cx, key, &request.variables);
    if let Some(attributes) = &mut cx.calls[key].attributes {
        attributes.is_caller_unverified =
            attributes.value(CALLER_VERIFICATION) == Some(VERIFICATION_FAILED);
    }
}

/// Gives a new call its timeline and writes its `offered` event. Returns the event's index in
/// `out.records`, for [`call_timeline::add_queue_to_event`].
fn begin_timeline(
    cx: &mut Context,
    key: CallKey,
    agent: Option<AgentKey>,
    request: &mut OfferCall,
) -> Option<usize> {
    if !Feature::CallTimelines.is_enabled(cx.cluster_version) {
        return None;
    }

    let direction = match agent {
        None => CallDirection::Inbound,
        Some(_) if dials_external_party(cx, key, request) => CallDirection::Outbound,
        Some(_) => CallDirection::Internal,
    };

    // A Call-ID consists of visible ASCII characters (RFC 3261 section 25.1). An unusable one
    // is no reason to reject the call.
    let sip_call_id = std::mem::take(&mut request.sip_call_id);
    let is_usable = sip_call_id.len() <= cx.limits.name_bytes_max
        && sip_call_id.bytes().all(|byte| byte.is_ascii_graphic());
    let sip_call_id = if is_usable { sip_call_id } else { String::new() };
    cx.calls[key].timeline = Some(Box::new(CallTimeline::new(direction, sip_call_id)));

    let index = cx.out.records.len();
    call_timeline::write_call_event(cx, key, CallEventKind::Offered, agent);
    Some(index)
}

/// Routes a new call to a queue or flow, or rejects it, based on its dialled number, the time
/// and the join rules.
fn route_new_call(cx: &mut Context<Parts>, key: CallKey, is_emergency_callback: bool) {
    let number = cx.calls[key].number.clone();
    if cx.numbers.get(&number).is_none_or(|row| row.removed) {
        return calls::reject_call(cx, key, None, ReleaseReason::UnknownNumber, 0);
    }

    if Feature::GroupStatistics.is_enabled(cx.cluster_version) {
        cx.calls[key].region = cx.callers.region_of(&cx.calls[key], cx.cluster_version);
    }
    statistics::count_caller(cx, key, |counts| counts.offered += 1);
    if route_emergency_callback(cx, key, is_emergency_callback) {
        return;
    }

    if route_by_rule(cx, key, &number) {
        // A routing rule has redirected the call. If the caller dialled an agent's personal
        // DID, stop reserving the call for that agent.
        let preferred_agent =
            cx.calls.get(key).and_then(|call| call.active_queue_entry()?.preferred_agent);
        if preferred_agent
            .is_some_and(|preferred_agent| preferred_agent.preference == AgentPreference::Direct)
        {
            queues::clear_preferred_agent(cx, key);
        }
        return;
    }

    let policy = &cx.numbers[&number].policy;
    let open = policy.routes.iter().find(|route| {
        cx.schedules.opening_hours().get(&route.schedule).is_some_and(|hours| hours.is_open(cx.now))
    });
    let queue = open.map_or(&policy.queue, |route| &route.queue);
    if open.is_none() && !policy.flow.is_empty() {
        return route_to_flow(cx, key, &number);
    }
    let Some(queue) = cx.find_voice_queue(queue) else {
        return calls::reject_call(cx, key, None, ReleaseReason::UnknownNumber, 0);
    };
    queues::enter_queue(cx, key, queue);
    calls::forward_direct(cx, key);
}

/// Applies the routing overrides for a new call: first the block or queue configured for this
/// caller ID, then the DID's first matching rule. Returns false if there is no override.
fn route_by_rule(cx: &mut Context<Parts>, key: CallKey, number: &Name) -> bool {
    let policy = &cx.numbers[number].policy;
    let Some(default_queue) = cx.find_voice_queue(&policy.queue) else { return false };
    let arrival =
        |release| RoutingActionContext::Arrival { queue: default_queue, release, redirects: 0 };

    let caller = caller_details::caller_document(cx, &cx.calls[key])
        .filter(|_| Feature::CallerIdNormalisation.is_enabled(cx.cluster_version));
    if let Some(refuse) = caller.and_then(|caller| caller.refuse.clone()) {
        queues::execute_action(
            cx,
            key,
            arrival(ReleaseReason::CallerBlocked),
            &Action::HangUp(refuse),
        );
        return true;
    }
    if let Some(queue) = caller.and_then(|caller| cx.find_voice_queue(&caller.queue)) {
        queues::enter_queue(cx, key, queue);
        return true;
    }

    let Some(action) = number_rule_action(cx, key, number, Some(default_queue)) else {
        return false;
    };
    queues::execute_action(cx, key, arrival(ReleaseReason::Overflow), &action);
    true
}

/// Returns the action of the DID's first matching rule.
fn number_rule_action(
    cx: &mut Context,
    key: CallKey,
    number: &Name,
    queue: Option<QueueKey>,
) -> Option<Action> {
    let rules = &cx.numbers[number].policy.first;
    let list = format_args!("the number's rule");
    let (action, notices) = queues::first_matching_rule(cx, queue, key, rules, list);
    cx.calls.add_notices(key, notices);
    action
}

/// Routes a call to the DID's IVR flow. The settings for this caller and the DID's rules take
/// precedence.
fn route_to_flow(cx: &mut Context<Parts>, key: CallKey, number: &Name) {
    let policy = &cx.numbers[number].policy;
    let flow = policy.flow.clone();
    if !policy.queue.is_empty() {
        return ivr::begin_flow(cx, key, &flow);
    }

    let caller = caller_details::caller_document(cx, &cx.calls[key]);
    let own = caller.and_then(|caller| match &caller.refuse {
        Some(refuse) => Some(Action::HangUp(refuse.clone())),
        None => (!caller.queue.is_empty()).then(|| Action::MoveTo(caller.queue.clone())),
    });

    let cause = if own.is_some() { RefusalCause::BlockedCaller } else { RefusalCause::RoutingRule };
    let action = own.or_else(|| number_rule_action(cx, key, number, None));
    if matches!(action, Some(Action::HangUp(_))) {
        calls::report_refusal(cx, key, cause);
    }

    match action {
        Some(Action::HangUp(HangUp { prompt, sip_status })) if prompt.is_empty() => {
            calls::reject_call(cx, key, None, ReleaseReason::CallerBlocked, sip_status as u16);
        }
        first => ivr::begin_flow_with(cx, key, &flow, first.as_ref()),
    }
}

/// Replaces the caller ID that a phone sent with the agent's extension or name, which colleagues
/// can call back. A test caller presents their `number` instead, if they have one.
pub(super) fn set_agent_caller_id(
    cx: &Context,
    agent: AgentKey,
    is_test_call: bool,
    identity: &mut NewCallDetails,
) {
    let name = cx.router[agent].name().clone();
    let extension = cx.agent_document(agent).map_or("", |agent| &agent.extension);
    identity.caller_e164 = None;
    (identity.caller, identity.caller_name) = match extension {
        "" => (name, cx.empty_name.clone()),
        extension => (extension.into(), name),
    };

    let number = cx.router[agent].policy.number.as_str();
    if is_test_call && !number.is_empty() {
        identity.caller = number.into();
        identity.caller_e164 = number.starts_with('+').then(|| number.into());
    }
}

pub(super) fn keep_dialled_e164(cx: &mut Context, key: CallKey, e164: &str) {
    if cx.calls[key].is_outbound()
        && (1..=cx.limits.name_bytes_max).contains(&e164.len())
        && Feature::DeskCallDetails.is_enabled(cx.cluster_version)
    {
        cx.calls[key].desk_details.get_or_insert_default().dialled_e164 = Some(e164.into());
    }
}
