//! Holds, resumes and drops single participants of a conference or a consultation.

use core_types::v1::{
    CallDirection, CallEventKind, ControlParticipant, Participant, ParticipantControl,
};
use router::{AssignmentStage, Rng};

use super::consultations::{end_consultation, set_consultation_stage};
use super::dial_permissions::{
    AT_OUTBOUND_LIMIT, has_room_for_own_call, is_emergency_number, may_transfer_to,
};
use super::transfers::connected_call;
use super::{CallHooks, connect_party, end_call, resume};
use crate::call_store::{
    Call, CallState, CallTimeline, ConnectedParty, Consultation, ConsultationStage,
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
    let stage = match cx.calls[key].consultation_stage() {
        None => return wrong_state("the agent is not in a consultation"),
        Some(ConsultationStage::Ringing { .. }) => {
            return wrong_state("the consulted party has not answered yet");
        }
        Some(stage) => stage,
    };

    let is_hold = request.control() == ParticipantControl::Hold;
    let (holds_caller, holds_target) = match (request.participant(), request.control()) {
        (Participant::Unspecified, _) | (_, ParticipantControl::Unspecified) => {
            return invalid("ControlParticipant requires a participant and an action");
        }
        (Participant::Customer, ParticipantControl::Drop) => return drop_customer(cx, key, agent),
        (Participant::Consulted, ParticipantControl::Drop) => {
            end_consultation(cx, key, "taken-back");
            resume(cx, key);
            call_timers::set_call_timer(cx, key);
            return Ok(CommandAccepted);
        }
        (Participant::Customer, _) => (is_hold, stage.holds_target()),
        (Participant::Consulted, _) => (stage.holds_caller(), is_hold),
    };
    let next = match (holds_caller, holds_target) {
        (false, false) => ConsultationStage::Conference,
        (false, true) => ConsultationStage::WithCaller,
        (true, false) => ConsultationStage::WithTarget,
        (true, true) => ConsultationStage::BothHeld,
    };
    if next != stage {
        set_consultation_stage(cx, key, agent, next);
    }
    Ok(CommandAccepted)
}

/// Ends the customer's call. The agent and the consulted party continue in a call of their own, as
/// if the agent had dialled it, so that the customer's CDR and recording end with the customer.
fn drop_customer(cx: &mut Context<impl CallHooks>, key: CallKey, agent: AgentKey) -> CommandReply {
    let call = &cx.calls[key];
    let Some(Consultation { party, .. }) = call.consultation() else {
        return wrong_state("the agent is not in a consultation");
    };
    if call.orphaned_since.is_some() {
        return wrong_state("the call is waiting for a gateway failover; try again");
    }
    if cx.calls.len() >= cx.limits.calls_max {
        return limit_reached("the tenant has reached its limit of concurrent calls");
    }
    if let ConnectedParty::External(address) = party
        && !may_transfer_to(cx, agent, &Target::Sip(address.to_string()))
    {
        return wrong_state("the agent may talk to this destination only together with a customer");
    }
    if let ConnectedParty::External(address) = party
        && call.placed_by.as_ref() != Some(cx.router[agent].name())
        && !has_room_for_own_call(cx, agent, address)
    {
        return wrong_state(AT_OUTBOUND_LIMIT);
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
    let is_emergency = |it: &Consultation| matches!(&it.party, ConnectedParty::External(number) if is_emergency_number(cx, number));
    let agent = call.conversation().and_then(|conversation| conversation.party.agent());
    let Some(agent) = agent.filter(|_| call.consultation().is_some_and(is_emergency)) else {
        return false;
    };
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
    let Consultation { party, stage, .. } = consultation.clone();
    let legs = [conversation.leg, consultation.legs[0]];
    let external_until = call.external_until().filter(|_| party.agent().is_none());

    let placed = insert_agent_call(cx, key, agent, &party);
    cx.calls.set_external_until(placed, external_until);
    let legs_max = cx.limits.legs_per_call_max;
    let [agent_leg, party_leg] = legs.map(|leg| cx.calls.move_leg(key, leg, placed, legs_max));
    cx.calls[placed].caller_leg = agent_leg;

    // A deleted colleague must not be left without a call, but the agent's wrap-up begins only then.
    if let ConnectedParty::Agent(colleague) = party {
        agents::assign_call(cx, colleague, placed, AssignmentStage::Handling);
    }
    end_call(cx, key, CallOutcome::Completed, ended_by, ReleaseReason::OtherSideEnded);
    cx.calls[placed].calling_agent = Some(agent);
    cx.router[agent].counts.calls_made += 1;
    agents::assign_call(cx, agent, placed, AssignmentStage::Handling);

    if let ConsultationStage::Ringing { until } = stage {
        return keep_ringing(cx, placed, (party, party_leg), until);
    }
    connect_party(cx, placed, &party, party_leg, 0);
    if matches!(party, ConnectedParty::External(_)) {
        cx.calls.swap_sides(placed);
    }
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
