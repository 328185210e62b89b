//! Holds, resumes and drops single participants of a conference or a consultation.

use core_types::v1::{
    CallDirection, CallEventKind, ControlParticipant, Participant, ParticipantControl,
};
use router::{AssignmentStage, Rng};

use super::conference_audio::{join_parties, reconnect, route_audio};
use super::consultation_endings::{drop_latest_party, drop_party};
use super::consultations::NOT_ANSWERED;
use super::dial_permissions::{
    AT_OUTBOUND_LIMIT, has_room_for_own_call, is_emergency_number, may_transfer_to,
};
use super::transfers::connected_call;
use super::{CallHooks, connect_party, end_call};
use crate::call_store::{
    Call, CallState, CallTimeline, ConnectedParty, Consultation, ConsultationStage, ConsultedParty,
    DesiredLegState, NewCallDetails, PendingTransfer, ReleaseReason, TransferKind,
};
use crate::commands::{CommandAccepted, CommandReply, invalid, limit_reached, wrong_state};
use crate::config_document::Target;
use crate::context::Context;
use crate::slab_table::{AgentKey, CallKey};
use crate::state_machine_output::CallOutcome;
use crate::{CallId, Name, Timestamp, agents, call_legs, call_timeline, call_timers};

pub(crate) fn control_participant(
    cx: &mut Context<impl CallHooks>,
    request: &ControlParticipant,
) -> CommandReply {
    let (key, agent) = connected_call(cx, request.call, &request.agent)?;
    let Some(consultation) = cx.calls[key].consultation() else {
        return wrong_state("the agent is not in a consultation");
    };
    if consultation.is_ringing() {
        return wrong_state(NOT_ANSWERED);
    }
    let mut parties = consultation.answered_parties();
    let mut holds_caller = consultation.stage.holds_caller();
    let is_named = |it: &ConsultedParty| {
        request.party.is_empty() || *cx.party_name(&it.party) == *request.party
    };
    let named = parties.iter().rposition(is_named);

    let is_held = match (request.participant(), request.control(), named) {
        (Participant::Unspecified, ..) | (_, ParticipantControl::Unspecified, _) => {
            return invalid("ControlParticipant requires a participant and an action");
        }
        (Participant::Customer, ParticipantControl::Drop, _) => {
            return drop_customer(cx, key, agent);
        }
        (Participant::Customer, ..) => &mut holds_caller,
        (Participant::Consulted, _, None) => return wrong_state("this party is not in the call"),
        (Participant::Consulted, ParticipantControl::Drop, Some(index)) => {
            drop_party(cx, key, parties[index].leg);
            reconnect(cx, key);
            call_timers::set_call_timer(cx, key);
            return Ok(CommandAccepted);
        }
        (Participant::Consulted, _, Some(index)) => &mut parties[index].is_held,
    };

    let is_hold = request.control() == ParticipantControl::Hold;
    if std::mem::replace(is_held, is_hold) != is_hold
        && let Some(conversation) = cx.calls.conversation_mut(key)
    {
        conversation.consultation = Consultation::of(parties, holds_caller);
        route_audio(cx, key);
    }
    Ok(CommandAccepted)
}

/// Ends the customer's call. The agent and the consulted parties continue in a call of their own, as
/// if the agent had dialled it, so that the customer's CDR and recording end with the customer.
fn drop_customer(cx: &mut Context<impl CallHooks>, key: CallKey, agent: AgentKey) -> CommandReply {
    let call = &cx.calls[key];
    let Some(consultation) = call.consultation() else {
        return wrong_state("the agent is not in a consultation");
    };
    if call.orphaned_since.is_some() {
        return wrong_state("the call is waiting for a gateway failover; try again");
    }
    if cx.calls.len() >= cx.limits.calls_max {
        return limit_reached("the tenant has reached its limit of concurrent calls");
    }
    for address in consultation.parties().filter_map(ConnectedParty::address) {
        if !may_transfer_to(cx, agent, &Target::Sip(address.to_string())) {
            return wrong_state(
                "the agent may talk to this destination only together with a customer",
            );
        }
        if call.placed_by.as_ref() != Some(cx.router[agent].name())
            && !has_room_for_own_call(cx, agent, address)
        {
            return wrong_state(AT_OUTBOUND_LIMIT);
        }
    }

    continue_without_customer(cx, key, agent, "agent");
    Ok(CommandAccepted)
}

/// Keeps the agent with the emergency services when the customer has gone. Returns false if the agent is
/// not consulting them.
pub(crate) fn keep_emergency_consultation(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    ended_by: &str,
) -> bool {
    let call = &cx.calls[key];
    let is_emergency =
        |it: &ConnectedParty| it.address().is_some_and(|it| is_emergency_number(cx, it));
    let agent = call.conversation().and_then(|conversation| conversation.party.agent());
    let consultation = call.consultation().filter(|it| it.parties().any(is_emergency));
    let Some((agent, consultation)) = agent.zip(consultation) else { return false };

    if consultation.is_ringing() && !is_emergency(&consultation.party) {
        drop_latest_party(cx, key, "caller-left");
    }
    continue_without_customer(cx, key, agent, ended_by);
    true
}

fn continue_without_customer(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    agent: AgentKey,
    ended_by: &str,
) {
    let call = &cx.calls[key];
    let Some((conversation, consultation)) = call.conversation().zip(call.consultation()) else {
        return;
    };
    let stage = consultation.stage;
    let has_external = consultation.parties().any(|it| it.agent().is_none());
    let external_until = call.external_until().filter(|_| has_external);

    // The new call is to an external party if there is one, so that it counts as outbound. Nobody else
    // joins a call that is still ringing.
    let mut others = consultation.answered_parties();
    let is_private = others.iter().any(|it| !it.is_held);
    let (party, party_leg, is_held) = if consultation.is_ringing() {
        others.clear();
        (consultation.party.clone(), consultation.legs[0], false)
    } else {
        let index = others.iter().position(|it| it.party.agent().is_none()).unwrap_or(0);
        let first = others.remove(index);
        (first.party, first.leg, first.is_held)
    };
    let legs = [conversation.leg, party_leg];

    let placed = insert_agent_call(cx, key, agent, &party);
    cx.calls.set_external_until(placed, external_until);
    let legs_max = cx.limits.legs_per_call_max;
    let [agent_leg, party_leg] = legs.map(|leg| cx.calls.move_leg(key, leg, placed, legs_max));
    cx.calls[placed].caller_leg = agent_leg;
    for other in &mut others {
        (other.leg, other.since) = (cx.calls.move_leg(key, other.leg, placed, legs_max), cx.now);
    }

    // A deleted user must not be left without a call, but any other agent's wrap-up begins only then.
    let deleted = Some(agent).filter(|agent| cx.router[*agent].is_retired());
    let parties = [&party].into_iter().chain(others.iter().map(|it| &it.party));
    for user in parties.filter_map(ConnectedParty::agent).chain(deleted) {
        agents::assign_call(cx, user, placed, AssignmentStage::Handling);
    }
    end_call(cx, key, CallOutcome::Completed, ended_by, ReleaseReason::OtherSideEnded);
    cx.calls[placed].calling_agent = Some(agent);
    cx.router[agent].counts.calls_made += 1;
    agents::assign_call(cx, agent, placed, AssignmentStage::Handling);

    if let ConsultationStage::Ringing { until } = stage {
        return keep_ringing(cx, placed, (party, party_leg), until);
    }
    connect_party(cx, placed, &party, party_leg, 0);
    if party.agent().is_none() || !others.is_empty() {
        cx.calls.swap_sides(placed);
    }
    join_parties(cx, placed, others, is_private.then_some(is_held));
    cx.gateways.mark_for_handover(placed, &cx.calls);
}

/// Makes a leg that rings already the dialled party of an agent's new call.
fn keep_ringing(
    cx: &mut Context,
    key: CallKey,
    (party, leg): (ConnectedParty, u32),
    until: Timestamp,
) {
    call_timeline::begin_ring(cx, key, &party);
    cx.calls[key].state = CallState::Transferring(Box::new(PendingTransfer {
        kind: TransferKind::Dialled,
        return_to: None,
        ringing: vec![(party, leg)],
        until,
        since: cx.now,
        remaining_targets: Vec::new(),
    }));
    call_legs::set_caller_leg_state(cx, key, DesiredLegState::music());
    cx.calls.resend_order(key, leg);
    call_timers::set_call_timer(cx, key);
}

/// Adds a call from `agent` to `party`, without legs, on the gateway of the call `beside`.
fn insert_agent_call(
    cx: &mut Context,
    beside: CallKey,
    agent: AgentKey,
    party: &ConnectedParty,
) -> CallKey {
    let name = cx.router[agent].name().clone();
    let extension = cx.agent_document(agent).map(|it| it.extension.as_str());
    let details = NewCallDetails {
        number: cx.party_name(party),
        caller: extension.filter(|it| !it.is_empty()).map_or_else(|| name.clone(), Name::from),
        caller_e164: None,
        caller_name: cx.empty_name.clone(),
        trace: None,
    };
    let direction = match party {
        ConnectedParty::Agent(_) => CallDirection::Internal,
        ConnectedParty::External(_) => CallDirection::Outbound,
    };

    let id = unused_call_id(cx, cx.calls[beside].id() ^ cx.now);
    let mut call = Call::new(id, cx.calls[beside].gateway(), details, cx.now);
    call.skip_caller_leg_number();
    call.placed_by = Some(name);
    call.timeline = Some(Box::new(CallTimeline::new(direction, String::new())));
    let key = cx.calls.insert(call);
    call_timeline::write_call_event(cx, key, CallEventKind::Offered, Some(agent));
    key
}

fn unused_call_id(cx: &Context, seed: u64) -> CallId {
    let mut rng = Rng(seed);
    loop {
        let id = rng.next_u64();
        if id != 0 && cx.calls.find(id).is_none() {
            return id;
        }
    }
}
