//! Starts the calls that the API requests: a click to call, or a callback in a queue (ADR 0128).
//!
//! A click to call is `Originating` while the agent's phones ring. The phone that answers becomes the
//! caller's leg, and from then on the call is the same as one that the agent has dialled by hand.

use core_types::v1::{CallDirection, CallEventKind, OriginateCall, SegmentKind};
use router::{AssignmentStage, MissedOfferReason};

use super::agent_dialling::{connect_to_target, dialled_target};
use super::call_variables::{check_variables, set_variables};
use super::destinations::{Destination, agent_destination, callback_destination};
use super::new_calls::{keep_dialled_e164, set_agent_caller_id};
use crate::call_store::{
    Call, CallState, CallTimeline, DesiredLegState, NewCallDetails, Origination, ReleaseReason,
    SegmentResult, miss_reason,
};
use crate::commands::{
    CommandAccepted, CommandRejection, CommandReply, EndCause, RejectionCode, invalid,
    limit_reached, wrong_state,
};
use crate::config_document::Target;
use crate::context::Context;
use crate::parts::Parts;
use crate::recent_requests::RecentRequest;
use crate::router_state::is_free;
use crate::slab_table::{AgentKey, CallKey, GatewayKey};
use crate::state_machine_output::{CallOutcome, id_to_hex};
use crate::{Name, agents, call_legs, call_timeline, call_timers, caller_details, calls, queues};

pub(crate) fn originate_call(cx: &mut Context<Parts>, request: &OriginateCall) -> CommandReply {
    // A retry must be recognised first, because its own call has made the agent busy.
    check_is_new(cx, request)?;
    cx.check_name("by", &request.by)?;
    cx.check_name("to", &request.to)?;
    check_variables(&request.variables)?;

    match (request.agent.is_empty(), request.queue.is_empty()) {
        (false, true) => begin_click_to_call(cx, request)?,
        (true, false) => begin_callback(cx, request)?,
        _ => return invalid("set either agent, to place a call, or queue, to request a callback"),
    }

    if request.request_key != 0 {
        let (key, digest) = (request.request_key, request.request_digest);
        cx.recent_requests.insert(RecentRequest { key, digest, call: request.call, at: cx.now });
    }
    Ok(CommandAccepted)
}

fn check_is_new(cx: &Context, request: &OriginateCall) -> Result<(), CommandRejection> {
    match cx.recent_requests.find(request.request_key, cx.now) {
        Some(earlier) if earlier.digest == request.request_digest => {
            Err(CommandRejection::new(RejectionCode::Duplicate, id_to_hex(earlier.call)))
        }
        Some(_) => invalid(
            "the idempotency key has been used for a different request; use a new key for each call",
        ),
        None if request.call == 0
            || cx.calls.find(request.call).is_some()
            || cx.calls.joined_call(request.call).is_some() =>
        {
            wrong_state("the call ID is in use; try again")
        }
        None => Ok(()),
    }
}

fn begin_click_to_call(
    cx: &mut Context<Parts>,
    request: &OriginateCall,
) -> Result<(), CommandRejection> {
    let agent = cx.active_agent_key(&request.agent)?;
    let Destination { number, e164 } = agent_destination(cx, request)?;
    let target = dialled_target(cx, &number, false);
    check_may_dial(cx, agent, &target, e164.as_deref().unwrap_or_default())?;
    let gateway = gateway_for_new_call(cx)?;

    // Nothing is rejected from here on, because a rejected command must change nothing.
    let direction = match calls::external_address(cx, &target) {
        Some(_) => CallDirection::Outbound,
        None => CallDirection::Internal,
    };
    let mut identity = empty_identity(cx);
    identity.number = number.into();
    set_agent_caller_id(cx, agent, false, &mut identity);
    let name = cx.router[agent].name().clone();
    let mut call = Call::new(request.call, gateway, identity, cx.now);
    (call.placed_by, call.calling_agent) = (Some(name), Some(agent));
    let key = insert_call(cx, call, direction, request);
    keep_dialled_e164(cx, key, e164.as_deref().unwrap_or_default());
    keep_called_name(cx, key);
    call_timeline::write_call_event(cx, key, CallEventKind::Offered, Some(agent));

    call_timeline::begin_agent_ring(cx, key, agent);
    let phones = phones_to_ring(cx, agent, request);
    let ring = |phone| call_legs::ring_phone(cx, key, agent, (phone, request.auto_answer));
    let legs: Vec<u32> = phones.into_iter().map(ring).collect();
    let until = cx.now.saturating_add(u64::from(cx.centre.target_ring_seconds) * 1000);
    let origination = Origination { legs, until, auto_answer: request.auto_answer };
    cx.calls[key].state = CallState::Originating(Box::new(origination));
    agents::assign_call(cx, agent, key, AssignmentStage::Reserved);
    call_timers::set_call_timer(cx, key);
    Ok(())
}

/// Stores the name for the agent's phone. A repeated order must not differ from the INVITE, even if the
/// variables or the configuration have changed.
fn keep_called_name(cx: &mut Context, key: CallKey) {
    let name = caller_details::called_party_title(cx, &cx.calls[key]);
    let name = name.filter(|name| name.len() <= cx.limits.name_bytes_max).map(Name::from);
    cx.calls[key].desk_details.get_or_insert_default().called_name = name;
}

/// Rejects a click to call that is known to fail. A break or a wrap-up is no obstacle.
fn check_may_dial(
    cx: &Context,
    agent: AgentKey,
    target: &Target,
    e164: &str,
) -> Result<(), CommandRejection> {
    let row = &cx.router[agent];
    if row.is_logged_out() {
        return wrong_state("the agent is logged out; log the agent in first");
    }
    if !row.reachable() {
        return wrong_state(
            "the agent has no phone; open the browser phone or register a SIP phone first",
        );
    }
    if !is_free(row) {
        return wrong_state("the agent is busy with another call; try again when it has ended");
    }
    if matches!(target, Target::Agent(name) if **name == **row.name()) {
        return invalid("an agent cannot call themselves; choose another destination");
    }

    match calls::dial_refusal(cx, agent, target, e164) {
        None => Ok(()),
        Some(ReleaseReason::Forbidden) => wrong_state(
            "the agent is not allowed to call this destination; add its prefix to the agent's \
             calls_out",
        ),
        Some(_) => wrong_state(
            "the agent has reached their limit of outbound calls; raise the agent's \
             minutes_out_max or calls_out_max",
        ),
    }
}

/// Returns the legs that ring the agent. Several phones must not all answer by themselves.
fn phones_to_ring(cx: &Context, agent: AgentKey, request: &OriginateCall) -> Vec<DesiredLegState> {
    let row = &cx.router[agent];
    if request.auto_answer
        && request.prefer_browser
        && let Some(browser) = row.browser_leg()
    {
        return vec![browser];
    }

    let mut phones: Vec<DesiredLegState> = row.legs_to_ring(cx.cluster_version).collect();
    if request.auto_answer {
        phones.truncate(1);
    }
    // The call has no DID yet that an agent's mobile could show.
    if let Some(DesiredLegState::Dial { caller_id, .. }) = phones.first_mut() {
        *caller_id = Some(calls::outbound_caller_id(cx, agent));
    }
    phones
}

fn begin_callback(
    cx: &mut Context<Parts>,
    request: &OriginateCall,
) -> Result<(), CommandRejection> {
    if request.auto_answer {
        return invalid("auto_answer applies only to a call for an agent; omit it");
    }
    let queue = cx.queue_key(&request.queue)?;
    let Destination { number, e164 } = callback_destination(cx, request)?;
    let callback = queues::check_new_callback(cx, queue, &number, e164.as_deref(), request.at_ms)?;
    let gateway = gateway_for_new_call(cx)?;

    let mut identity = empty_identity(cx);
    (identity.caller, identity.caller_e164) = (number.into(), e164.map(Name::from));
    let call = Call::new(request.call, gateway, identity, cx.now);
    let key = insert_call(cx, call, CallDirection::Inbound, request);
    let event = cx.out.records.len();
    call_timeline::write_call_event(cx, key, CallEventKind::Offered, None);
    queues::enqueue_new_callback(cx, key, queue, callback);
    call_timeline::add_queue_to_event(cx, key, Some(event));
    Ok(())
}

fn gateway_for_new_call(cx: &Context) -> Result<GatewayKey, CommandRejection> {
    if cx.calls.len() >= cx.limits.calls_max {
        return limit_reached("the tenant has reached its limit of concurrent calls");
    }
    match cx.gateways.least_loaded(&cx.calls) {
        Some(gateway) => Ok(gateway),
        None => Err(CommandRejection::new(
            RejectionCode::Unavailable,
            "no gateway is available to carry the call; try again later",
        )),
    }
}

fn empty_identity(cx: &Context) -> NewCallDetails {
    let empty = || cx.empty_name.clone();
    NewCallDetails {
        number: empty(),
        caller: empty(),
        caller_e164: None,
        caller_name: empty(),
        trace: None,
    }
}

/// Stores a call that has no legs yet, with its timeline, requester and variables.
fn insert_call(
    cx: &mut Context,
    mut call: Call,
    direction: CallDirection,
    request: &OriginateCall,
) -> CallKey {
    let requester = if request.by.is_empty() { "admin" } else { request.by.as_str() };
    call.skip_caller_leg_number();
    call.desk_details.get_or_insert_default().requested_by = Some(requester.into());
    call.timeline = Some(Box::new(CallTimeline::new(direction, String::new())));
    let key = cx.calls.insert(call);
    set_variables(cx, key, &request.variables);
    key
}

/// Dials the destination after the agent has answered on `leg`.
pub(super) fn dial_destination(cx: &mut Context<Parts>, key: CallKey, leg: u32) {
    let call = &cx.calls[key];
    let (CallState::Originating(origination), Some(agent)) = (&call.state, call.calling_agent)
    else {
        return;
    };
    if !origination.legs.contains(&leg) {
        return;
    }

    for other in origination.legs.clone().into_iter().filter(|other| *other != leg) {
        call_legs::release_leg(cx, key, other, ReleaseReason::AnsweredElsewhere);
    }
    call_timeline::end_segments(cx, key, SegmentKind::Ring, SegmentResult::Answered);
    cx.calls[key].caller_leg = leg;

    // The agent's permissions may have changed while the phone was ringing.
    let call = &cx.calls[key];
    let target = dialled_target(cx, &call.number, false);
    match calls::dial_refusal(cx, agent, &target, call.dialled_e164().unwrap_or_default()) {
        Some(release) => calls::end_call(cx, key, CallOutcome::Refused, "system", release),
        None => connect_to_target(cx, key, agent, target),
    }
}

/// Handles a phone that ended its leg without an answer. The call ends with the last phone.
pub(super) fn agent_phone_failed(cx: &mut Context<Parts>, key: CallKey, leg: u32, cause: EndCause) {
    let CallState::Originating(origination) = &mut cx.calls[key].state else { return };
    origination.legs.retain(|other| *other != leg);
    if !origination.legs.is_empty() {
        return;
    }

    let (outcome, ended_by) = match miss_reason(cause) {
        MissedOfferReason::Rejected => (CallOutcome::Abandoned, "caller"),
        MissedOfferReason::NoAnswer | MissedOfferReason::Busy => (CallOutcome::Refused, "system"),
        MissedOfferReason::Unreachable | MissedOfferReason::DeviceFailed => {
            (CallOutcome::Failed, "system")
        }
    };
    call_timeline::end_segments(cx, key, SegmentKind::Ring, cause.into());
    calls::end_call(cx, key, outcome, ended_by, ReleaseReason::Withdrawn);
}

/// Ends a click to call that the agent has not answered. It does not count as a missed offer.
pub(super) fn expire_origination(cx: &mut Context<Parts>, key: CallKey) {
    call_timeline::end_segments(cx, key, SegmentKind::Ring, SegmentResult::NoAnswer);
    calls::end_call(cx, key, CallOutcome::Refused, "system", ReleaseReason::NoAnswer);
}
