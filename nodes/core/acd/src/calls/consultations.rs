//! Handles consultations (attended transfers), in which an agent talks to a third party while the
//! caller is on hold. The agent can swap between them, start a conference, complete the transfer or
//! cancel it.

use cluster_version::Feature;
use core_types::v1::{ConsultCall, SegmentKind};
use router::AssignmentStage;

use super::connected_calls::begin_talking;
use super::dial_permissions::is_emergency_number;
use super::external_parties::{DialPurpose, dial_external_party};
use super::transfers::{
    cancel_transfer, connected_call, resolve_destination, return_from_transfer, write_transfer,
};
use super::warm_transfers::{control_warm_transfer, forget_warm_transfer};
use super::{
    CallHooks, add_agent_legs, check_target, check_transfer_allowed, end_call_part, hold, resume,
};
use crate::agents::{self, AgentHooks};
use crate::call_store::{
    CallState, CallStore, ConnectedParty, Consultation, ConsultationStage, Conversation,
    DesiredLegState, PendingTransfer, ReleaseReason, SegmentResult, TransferKind, miss_reason,
};
use crate::calls::transfers::transfer_result;
use crate::commands::{
    CallControl, CommandAccepted, CommandRejection, CommandReply, EndCause, invalid,
    required_target, wrong_state,
};
use crate::config_document::Target;
use crate::context::Context;
use crate::router_state::VOICE;
use crate::slab_table::{AgentKey, CallKey};
use crate::tenant_limits::EMERGENCY_RING_MS;
use crate::{CallId, call_legs, call_timeline, call_timers, statistics};

pub(super) const IN_CONSULTATION: &str =
    "the agent is in a consultation; complete or cancel it first";

pub(crate) fn consult_call(cx: &mut Context<impl CallHooks>, request: ConsultCall) -> CommandReply {
    let target = required_target(request.target)?;
    let (key, agent) = connected_call(cx, request.call, &request.agent)?;
    check_target(cx, &target)?;
    consult(cx, key, agent, &target)
}

pub(crate) fn consult(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    agent: AgentKey,
    target: &Target,
) -> CommandReply {
    debug_assert!(matches!(cx.calls[key].state, CallState::Talking(_)), "the agent is connected");
    if cx.calls[key].consultation_stage().is_some() {
        return wrong_state("the agent is already in a consultation");
    }
    let internal = internal_target(cx, target).or_else(|| resolve_destination(cx, target));
    let target = internal.as_ref().unwrap_or(target);
    if let Target::Queue(name) = target
        && let Ok(queue) = cx.queue_key(name)
        && Feature::WarmTransfers.is_enabled(cx.cluster_version)
    {
        return CallHooks::consult_queue(cx, key, agent, queue);
    }
    let party = consulted_party(cx, key, agent, target)?;

    // The caller hears music from the moment that the consulted party rings.
    hold(cx, key);
    call_timeline::begin_segment_in_talk(cx, key, SegmentKind::Consult, Some(&party));
    let legs = match &party {
        &ConnectedParty::Agent(other) => {
            let legs = add_agent_legs(cx, key, other);
            debug_assert!(!legs.is_empty(), "an available agent has a phone");
            agents::assign_call(cx, other, key, AssignmentStage::Reserved);
            legs
        }
        ConnectedParty::External(address) => {
            call_timeline::begin_ring(cx, key, &party);
            vec![dial_external_party(cx, key, address, DialPurpose::Consultation(agent))]
        }
    };

    let ring_ms = match &party {
        ConnectedParty::External(address) if is_emergency_number(cx, address) => EMERGENCY_RING_MS,
        _ => u64::from(cx.centre.target_ring_seconds) * 1000,
    };
    let stage = ConsultationStage::Ringing { until: cx.now.saturating_add(ring_ms) };
    if let Some(conversation) = cx.calls.conversation_mut(key) {
        conversation.consultation =
            Some(Box::new(Consultation { party, legs, stage, since: cx.now }));
    }
    agents::assign_call(cx, agent, key, AssignmentStage::Consulting);
    call_timers::set_call_timer(cx, key);
    Ok(CommandAccepted)
}

/// Returns the agent or queue behind one of the tenant's DIDs or extensions.
fn internal_target(cx: &Context, target: &Target) -> Option<Target> {
    let Target::Number(number) = target else { return None };
    match cx.numbers.get(number.as_str()).map(|row| &row.policy) {
        Some(policy) if policy.agent.is_empty() => Some(Target::Queue(policy.queue.clone())),
        Some(policy) => Some(Target::Agent(policy.agent.clone())),
        None => {
            cx.agent_directory.agent_by_extension(number).map(|it| Target::Agent(it.to_owned()))
        }
    }
}

/// Returns the party behind a target, if the agent can consult that party now.
fn consulted_party(
    cx: &Context,
    key: CallKey,
    agent: AgentKey,
    target: &Target,
) -> Result<ConnectedParty, CommandRejection> {
    check_transfer_allowed(cx, key, agent, target)?;

    match target {
        Target::Queue(_) | Target::Flow(_) | Target::Message(_) => {
            invalid(match Feature::WarmTransfers.is_enabled(cx.cluster_version) {
                true => "an IVR flow or voicemail cannot be consulted; use a blind transfer",
                false => "a queue, IVR flow or voicemail cannot be consulted; use a blind transfer",
            })
        }
        Target::Number(address) | Target::Sip(address) => {
            Ok(ConnectedParty::External(address.as_str().into()))
        }
        Target::Agent(name) => match cx.agent_key(name)? {
            other if other != agent && cx.router[other].is_available(VOICE) => {
                Ok(ConnectedParty::Agent(other))
            }
            _ => wrong_state("the other agent is not available"),
        },
    }
}

pub(crate) fn control_call(
    cx: &mut Context<impl CallHooks>,
    id: CallId,
    agent: &str,
    control: CallControl,
) -> CommandReply {
    if control == CallControl::TakeBack && cancel_blind_transfer(cx, id, agent)? {
        return Ok(CommandAccepted);
    }
    let key = cx.calls.live_call_key(id)?;
    if cx.calls[key].waiting_agent() == Some(cx.agent_key(agent)?) {
        return control_warm_transfer(cx, key, control);
    }
    let (key, agent) = connected_call(cx, id, agent)?;
    match (control, cx.calls[key].consultation_stage()) {
        (CallControl::Hold, None) => hold(cx, key),
        (CallControl::Resume, None) => resume(cx, key),
        // `CallControl::Unspecified` never reaches this match, because command validation
        // rejects it.
        (CallControl::Hold | CallControl::Resume | CallControl::Unspecified, Some(_)) => {
            return wrong_state(IN_CONSULTATION);
        }
        (_, None) => return wrong_state("the agent is not in a consultation"),
        (CallControl::Complete | CallControl::Leave, Some(_)) => {
            complete_consultation(cx, key, true)
        }
        (CallControl::TakeBack, Some(_)) => {
            end_consultation(cx, key, "taken-back");
            resume(cx, key);
        }
        (CallControl::Swap | CallControl::Conference, Some(ConsultationStage::Ringing { .. })) => {
            return wrong_state("the consulted party has not answered yet");
        }
        (CallControl::Swap, Some(ConsultationStage::WithCaller)) => {
            set_consultation_stage(cx, key, agent, ConsultationStage::WithTarget)
        }
        (
            CallControl::Swap,
            Some(
                ConsultationStage::WithTarget
                | ConsultationStage::Conference
                | ConsultationStage::BothHeld,
            ),
        ) => {
            set_consultation_stage(cx, key, agent, ConsultationStage::WithCaller);
        }
        (CallControl::Conference, Some(_)) => {
            set_consultation_stage(cx, key, agent, ConsultationStage::Conference)
        }
    }
    call_timers::set_call_timer(cx, key);
    Ok(CommandAccepted)
}

/// Switches the consultation to a stage and connects the audio of the three legs accordingly.
pub(super) fn set_consultation_stage(
    cx: &mut Context<impl AgentHooks>,
    key: CallKey,
    agent: AgentKey,
    stage: ConsultationStage,
) {
    let caller = cx.calls[key].caller_leg;
    let Some(conversation) = cx.calls.conversation_mut(key) else { return };
    let Some(consultation) = &mut conversation.consultation else { return };
    consultation.stage = stage;
    let Some(&consulted_leg) = consultation.legs.first() else { return };
    let party = consultation.party.clone();
    let agent_leg = conversation.leg;

    // The caller is on hold whenever they cannot hear the agent.
    let held = stage.holds_caller();
    match (held, conversation.held_since) {
        (true, None) => conversation.held_since = Some(cx.now),
        (false, Some(since)) => {
            conversation.hold_ms += cx.now - since;
            conversation.held_since = None;
        }
        (true, Some(_)) | (false, None) => {}
    }

    let is_conference = stage == ConsultationStage::Conference;
    for (kind, applies, other) in
        [(SegmentKind::Hold, held, None), (SegmentKind::Conference, is_conference, Some(&party))]
    {
        if applies {
            call_timeline::begin_segment_in_talk(cx, key, kind, other);
        } else {
            call_timeline::end_segments(cx, key, kind, SegmentResult::Completed);
        }
    }

    let mut hear = |leg, desired| call_legs::set_leg_state(cx, key, leg, desired);
    let (agent_stage, consulted_stage) = match stage {
        ConsultationStage::Ringing { .. } => {
            (AssignmentStage::Handling, AssignmentStage::Consulting)
        }
        ConsultationStage::WithTarget => {
            hear(caller, DesiredLegState::music());
            hear(agent_leg, DesiredLegState::bridge([consulted_leg]));
            hear(consulted_leg, DesiredLegState::bridge([agent_leg]));
            (AssignmentStage::Consulting, AssignmentStage::Consulting)
        }
        ConsultationStage::WithCaller => {
            hear(consulted_leg, DesiredLegState::music());
            hear(agent_leg, DesiredLegState::bridge([caller]));
            hear(caller, DesiredLegState::bridge([agent_leg]));
            (AssignmentStage::Handling, AssignmentStage::Held)
        }
        ConsultationStage::Conference => {
            hear(caller, DesiredLegState::bridge([agent_leg, consulted_leg]));
            hear(agent_leg, DesiredLegState::bridge([caller, consulted_leg]));
            hear(consulted_leg, DesiredLegState::bridge([caller, agent_leg]));
            (AssignmentStage::Handling, AssignmentStage::Handling)
        }
        ConsultationStage::BothHeld => {
            hear(caller, DesiredLegState::music());
            hear(consulted_leg, DesiredLegState::music());
            hear(agent_leg, DesiredLegState::silence());
            (AssignmentStage::Held, AssignmentStage::Held)
        }
    };

    agents::assign_call(cx, agent, key, agent_stage);
    if let ConnectedParty::Agent(other) = party {
        agents::assign_call(cx, other, key, consulted_stage);
    }
}

/// Handles the consulted party's answer on this leg.
pub(crate) fn consultation_answered(cx: &mut Context<impl AgentHooks>, key: CallKey, leg: u32) {
    let now = cx.now;
    let Some(conversation) = cx.calls.conversation_mut(key) else { return };
    let Some(consultation) = &mut conversation.consultation else { return };
    if !matches!(consultation.stage, ConsultationStage::Ringing { .. }) {
        return;
    }
    let others: Vec<u32> =
        consultation.legs.iter().copied().filter(|other| *other != leg).collect();
    consultation.legs = vec![leg];
    consultation.since = now;
    let consulted_agent = consultation.party.agent();
    let party = conversation.party.clone();
    call_timeline::end_segments(cx, key, SegmentKind::Ring, SegmentResult::Answered);
    if let Some(consulted_agent) = consulted_agent {
        call_timeline::write_consulted_event(cx, key, consulted_agent);
    }
    for other in others {
        call_legs::release_leg(cx, key, other, ReleaseReason::AnsweredElsewhere);
    }
    if let ConnectedParty::Agent(agent) = party {
        set_consultation_stage(cx, key, agent, ConsultationStage::WithTarget);
    }
    call_timers::set_call_timer(cx, key);
}

/// Handles the end of a consulted party's leg. The agent returns to the caller unless another
/// of that party's phones still rings.
pub(crate) fn consultation_leg_ended(
    cx: &mut Context<impl AgentHooks>,
    key: CallKey,
    leg: u32,
    cause: EndCause,
) {
    let Some(conversation) = cx.calls.conversation_mut(key) else { return };
    let Some(consultation) = &mut conversation.consultation else { return };
    consultation.legs.retain(|other| *other != leg);
    let ringing = matches!(consultation.stage, ConsultationStage::Ringing { .. });
    if ringing && !consultation.legs.is_empty() {
        return;
    }
    if ringing {
        call_timeline::end_segments(cx, key, SegmentKind::Ring, cause.into());
        call_timeline::end_consult_segment(cx, key, cause.into());
    }
    let result = if ringing { transfer_result(miss_reason(cause)) } else { "taken-back" };
    end_consultation(cx, key, result);
    resume(cx, key);
    call_timers::set_call_timer(cx, key);
}

/// Cancels a consultation because the consulted agent may no longer be rung.
pub(super) fn withdraw_consultation(
    cx: &mut Context<impl AgentHooks>,
    key: CallKey,
    release: ReleaseReason,
) {
    let Some(conversation) = cx.calls.conversation_mut(key) else { return };
    let Some(consultation) = conversation.consultation.take() else { return };
    let party = conversation.party.clone();
    let agent = cx.party_name(&party);
    call_timeline::end_segments(cx, key, SegmentKind::Ring, SegmentResult::Cancelled);
    call_timeline::end_consult_segment(cx, key, SegmentResult::Cancelled);
    for leg in &consultation.legs {
        call_legs::release_leg(cx, key, *leg, release);
    }
    let name = cx.party_name(&consultation.party);
    write_transfer(cx, key, Some(agent), "consult", &name, "unreachable");
    resume(cx, key);
    call_timers::set_call_timer(cx, key);
}

pub(crate) fn expire_consultation(cx: &mut Context<impl AgentHooks>, key: CallKey) {
    if let Some(ConsultationStage::Ringing { until }) = cx.calls[key].consultation_stage()
        && until <= cx.now
    {
        end_consultation(cx, key, "no-answer");
        resume(cx, key);
    }
}

/// Ends a consultation but leaves the caller's leg unchanged, possibly on hold. The code that
/// calls this function must then reconnect that leg or hang it up.
pub(super) fn end_consultation(cx: &mut Context, key: CallKey, result: &'static str) {
    let now = cx.now;
    let Some(conversation) = cx.calls.conversation_mut(key) else { return };
    let Some(consultation) = conversation.consultation.take() else { return };
    let party = conversation.party.clone();
    forget_warm_transfer(cx, key);
    let segment_result = match consultation.stage {
        ConsultationStage::Ringing { .. } => SegmentResult::of_transfer(result),
        _ => SegmentResult::Completed,
    };
    call_timeline::end_segments(cx, key, SegmentKind::Ring, segment_result);
    call_timeline::end_consult_segment(cx, key, segment_result);
    let release =
        if result == "no-answer" { ReleaseReason::NoAnswer } else { ReleaseReason::Withdrawn };
    for leg in &consultation.legs {
        if cx.calls[key].leg(*leg).is_some() {
            call_legs::release_leg(cx, key, *leg, release);
        }
    }
    let (agent, name) = (cx.party_name(&party), cx.party_name(&consultation.party));
    write_transfer(cx, key, Some(agent), "consult", &name, result);
    if let ConnectedParty::Agent(other) = consultation.party {
        if matches!(consultation.stage, ConsultationStage::Ringing { .. }) {
            agents::unassign_call(cx, other, key, result);
        } else {
            // A consultation is not an answered call, so it must not raise the handle time.
            if !Feature::QueueVisits.is_enabled(cx.cluster_version) {
                cx.router[other].counts.talk_ms += now - consultation.since;
            }
            cx.router[other].count_consultation(now - consultation.since);
            agents::finish_agent_conversation(cx, other, key, 0);
        }
    }
}

/// Transfers the caller to the consulted party and frees the agent. `is_agent_connected` is
/// false if the agent has already hung up.
pub(crate) fn complete_consultation(
    cx: &mut Context<impl AgentHooks>,
    key: CallKey,
    is_agent_connected: bool,
) {
    let Some(conversation) = cx.calls.conversation_mut(key) else { return };
    let Some(consultation) = conversation.consultation.take() else { return };
    let (leg, party) = (conversation.leg, conversation.party.clone());
    let ConnectedParty::Agent(agent) = party else { return };
    statistics::count_transfer_out(cx, key, agent);
    let (from, name) = (cx.router[agent].name().clone(), cx.party_name(&consultation.party));
    call_timeline::end_consult_segment(cx, key, SegmentResult::Transferred);
    end_call_part(cx, key, SegmentResult::Transferred);
    if is_agent_connected {
        call_legs::release_leg(cx, key, leg, ReleaseReason::Transferred);
    }
    if let ConsultationStage::Ringing { until } = consultation.stage {
        // The consulted party has not answered yet, so this becomes a blind transfer.
        let ringing =
            consultation.legs.iter().map(|leg| (consultation.party.clone(), *leg)).collect();
        let return_to = cx.router.agents().get(agent).map(|_| agent);
        let transfer = PendingTransfer {
            kind: TransferKind::Blind,
            return_to,
            ringing,
            until,
            since: consultation.since,
            remaining_targets: Vec::new(),
        };
        cx.calls[key].state = CallState::Transferring(Box::new(transfer));
        call_timeline::begin_transfer_segment(cx, key);
        cx.calls[key].hops = cx.calls[key].hops.saturating_add(1);
        if Feature::EarlyMedia.is_enabled(cx.cluster_version) {
            cx.calls.forward_early_media(key, &consultation.legs);
        }
        return call_timers::set_call_timer(cx, key);
    }
    call_timeline::add_attended_transfer(cx, key, &from, &name);
    write_transfer(cx, key, Some(from), "consult", &name, "done");
    if let ConnectedParty::Agent(other) = consultation.party {
        cx.router[other].counts.transferred_in += 1;
    }
    let leg = consultation.legs.first().copied().expect("a consulted party who answered has a leg");

    // After a warm transfer, the call belongs to the queue whose member has answered.
    cx.calls.set_entry_aside(key);
    // A consulted agent's answer has had its event already.
    if consultation.party.agent().is_none() || !Feature::CallData.is_enabled(cx.cluster_version) {
        call_timeline::write_answered_event(cx, key, &consultation.party);
    }
    begin_talking(cx, key, &consultation.party, leg, 0);
    forget_warm_transfer(cx, key);
}

/// Cancels the agent's blind transfer while it still rings. Returns true if there was one.
fn cancel_blind_transfer(
    cx: &mut Context<impl CallHooks>,
    id: CallId,
    agent: &str,
) -> Result<bool, CommandRejection> {
    let key = cx.calls.live_call_key(id)?;
    let agent = cx.agent_key(agent)?;
    let CallState::Transferring(transfer) = &mut cx.calls[key].state else { return Ok(false) };
    if transfer.return_to != Some(agent) {
        return wrong_state("the agent is not handling this call");
    }
    transfer.remaining_targets.clear();
    cancel_transfer(cx, key, "taken-back");
    return_from_transfer(cx, key, "taken-back");
    Ok(true)
}

impl CallStore {
    pub(crate) fn conversation_mut(&mut self, key: CallKey) -> Option<&mut Conversation> {
        let CallState::Talking(conversation) = &mut self[key].state else { return None };
        Some(conversation)
    }

    /// Resends the gateway instructions for the ringing external legs, so that the caller now hears
    /// their early media.
    fn forward_early_media(&mut self, key: CallKey, legs: &[u32]) {
        for leg in legs {
            if self[key]
                .leg(*leg)
                .is_some_and(|leg| matches!(leg.desired, DesiredLegState::Dial { .. }))
            {
                self.resend_order(key, *leg);
            }
        }
    }
}
