//! Dials external parties, limits how long they stay, and lets a trunk take a call back or return it.

use cluster_version::Feature;

use super::conference_audio::reconnect;
use super::consultation_endings::drop_party;
use super::dial_permissions::{is_counted, is_emergency_number, outbound_caller_id};
use super::{CallHooks, end_call, end_call_part, transfer_to, write_transfer_result};
use crate::call_store::{
    CALLER_LEG, Call, CallState, ConnectedParty, Consultation, DesiredLegState, DialDetails,
    ReleaseReason, SegmentResult, TransferKind,
};
use crate::commands::{CommandRejection, DiversionInfo, wrong_state};
use crate::config_document::{Presentation, Target};
use crate::context::Context;
use crate::slab_table::{AgentKey, CallKey};
use crate::state_machine_output::CallOutcome;
use crate::{Name, Timestamp, call_legs, call_timeline, call_timers};

/// Why an external party is dialled.
#[derive(Clone, Copy)]
pub(super) enum DialPurpose {
    /// The party is to take the call. `is_last_target` is true if nobody rings besides or after it.
    Transfer {
        is_last_target: bool,
    },
    Consultation(AgentKey),
}

/// Adds the leg that dials an external party, and returns its number.
pub(super) fn dial_external_party(
    cx: &mut Context,
    key: CallKey,
    address: &Name,
    purpose: DialPurpose,
) -> u32 {
    let is_emergency = is_emergency_number(cx, address);
    let call = &cx.calls[key];
    let (agent, presenting) = match purpose {
        DialPurpose::Transfer { .. } => (call.calling_agent, call.calling_agent),
        // The emergency services must not see the customer's number.
        DialPurpose::Consultation(agent) => (Some(agent), is_emergency.then_some(agent)),
    };

    // An agent's own call has no customer's number to pass on, but only the agent's extension.
    let passes_on_caller =
        matches!(cx.centre.outside(), Presentation::Unspecified | Presentation::Caller)
            && Feature::TrunkCallData.is_enabled(cx.cluster_version);
    let placer = call.placed_by.as_ref().filter(|_| passes_on_caller);
    let presenting = presenting.or_else(|| cx.router.agents().find(placer?));

    let is_last_target = matches!(purpose, DialPurpose::Transfer { is_last_target: true });
    let details = Feature::TrunkCallData.is_enabled(cx.cluster_version).then(|| DialDetails {
        agent: agent.map(|agent| cx.router[agent].name().to_string()).unwrap_or_default(),
        replaces: None,
        variables: call.public_variables(),
        may_hand_back: is_last_target && may_hand_back(cx, call),
    });
    let desired = DesiredLegState::Dial {
        target: address.clone(),
        caller_id: presenting.map(|agent| outbound_caller_id(cx, agent)),
        details: details.and_then(DialDetails::boxed),
    };

    let until = time_limit(cx, &cx.calls[key]).filter(|_| !is_emergency);
    let dialled_by =
        responsible_agent(cx, &cx.calls[key], agent).filter(|_| is_counted(cx, address));
    cx.calls.set_external_until(key, until);
    let leg = call_legs::add_leg(cx, key, Some(address.clone()), desired);
    cx.calls[key].leg_mut(leg).expect("the added leg exists").dialled_by = dialled_by;
    leg
}

/// Returns the name of the agent who dials, consults, transfers or redirects.
fn responsible_agent(cx: &Context, call: &Call, dialling: Option<AgentKey>) -> Option<Name> {
    let transfer = if let CallState::Transferring(it) = &call.state { Some(it) } else { None };
    let is_redirect = transfer.is_some_and(|it| it.kind == TransferKind::Forward)
        && call.diverted == DiversionInfo::Deflected;
    let redirecting = call.history.last().filter(|_| is_redirect);
    let agent = redirecting.and_then(|name| cx.router.agents().find(name));
    let agent = agent.or(transfer.and_then(|it| it.return_to)).or(dialling)?;
    Some(cx.router.agents().get(agent)?.name().clone())
}

/// Returns true if nothing needs Cordboard to stay in a customer's call.
fn may_hand_back(cx: &Context, call: &Call) -> bool {
    call.has_original_caller()
        && call.caller_leg == CALLER_LEG
        && call.caller_leg().is_some_and(|leg| leg.origin().is_none())
        && !call.execution.as_deref().is_some_and(|execution| execution.requires_confirmation)
        && !call.is_forwarded_to_mobile
        && !(cx.centre.recording_after_external_transfer && call.recording.is_some())
}

/// Returns when a party that is dialled now must be hung up. Transfers do not extend an agent's own call,
/// and further parties do not extend a conference.
fn time_limit(cx: &Context, call: &Call) -> Option<Timestamp> {
    let minutes = u64::from(cx.centre.external_call_minutes_max);
    let consulted = || call.consultation().into_iter().flat_map(Consultation::parties);
    if consulted().filter_map(ConnectedParty::address).any(|it| is_emergency_number(cx, it)) {
        return None;
    }
    let is_running = call.placed_by.is_some() || consulted().any(|it| it.agent().is_none());
    let running = call.external_until().filter(|_| is_running);
    running.or((minutes > 0).then(|| cx.now.saturating_add(minutes * 60_000)))
}

/// Hangs up an external party whose time is over. Returns true if that has ended the call.
pub(crate) fn expire_external_party(cx: &mut Context<impl CallHooks>, key: CallKey) -> bool {
    if cx.calls[key].external_until().is_none_or(|until| until > cx.now) {
        return false;
    }
    cx.calls.set_external_until(key, None);

    let call = &cx.calls[key];
    let is_external = |party: &ConnectedParty| party.agent().is_none();
    let ends_call = match &call.state {
        _ if call.placed_by.is_some() && (call.is_outbound() || call.calling_agent.is_none()) => {
            true
        }
        CallState::Talking(conversation) => is_external(&conversation.party),
        _ => call.is_external(),
    };
    let consulted_legs = external_legs(call);
    let ends_consultation = !consulted_legs.is_empty();
    if ends_call || ends_consultation {
        let notice = "hung up the external party at the tenant's external_call_minutes_max";
        cx.calls.attributes_mut(key).add_notice(notice);
    }

    if ends_call {
        let was_answered = cx.calls[key].was_answered() || cx.calls[key].conversation().is_some();
        let outcome = if was_answered { CallOutcome::Completed } else { CallOutcome::Refused };
        end_call(cx, key, outcome, "system", ReleaseReason::Cleared);
        return true;
    }
    if ends_consultation {
        consulted_legs.into_iter().for_each(|leg| drop_party(cx, key, leg));
        reconnect(cx, key);
    }
    call_timers::set_call_timer(cx, key);
    false
}

/// Returns the legs of the consulted parties who are not agents.
fn external_legs(call: &Call) -> Vec<u32> {
    let Some(consultation) = call.consultation() else { return Vec::new() };
    let earlier = consultation.earlier.iter().map(|it| (&it.party, it.leg));
    let all = earlier.chain(consultation.legs.iter().map(|leg| (&consultation.party, *leg)));
    all.filter(|(party, _)| party.agent().is_none()).map(|(_, leg)| leg).collect()
}

/// Ends a call that its trunk has taken back, instead of `leg` being dialled.
pub(crate) fn end_handed_back_call(cx: &mut Context<impl CallHooks>, key: CallKey, leg: u32) {
    let CallState::Transferring(transfer) = &mut cx.calls[key].state else { return };
    let Some(at) = transfer.ringing.iter().position(|(_, ringing)| *ringing == leg) else { return };
    let (party, _) = transfer.ringing.remove(at);
    call_timeline::end_ring(cx, key, &party, SegmentResult::Transferred);
    let target = cx.party_name(&party);
    write_transfer_result(cx, key, &target, "done");
    cx.calls
        .attributes_mut(key)
        .add_notice("handed the call back to its trunk, which called the target");
    end_call(cx, key, CallOutcome::Completed, "system", ReleaseReason::Transferred);
}

/// Checks that the external party on `leg` can return the call to `target`. The party must not make
/// the tenant pay for a further call.
pub(crate) fn check_return(
    call: &Call,
    leg: u32,
    is_internal: bool,
) -> Result<(), CommandRejection> {
    let is_connected = matches!(&call.state, CallState::Talking(it) if it.leg == leg && it.party.agent().is_none());
    if !is_connected || call.may_be_standalone || call.consultation().is_some() {
        return wrong_state("no agent or external party is connected on this call leg");
    }
    if !is_internal {
        return wrong_state(
            "a trunk can return a call only to a number, agent or queue of its tenant",
        );
    }
    Ok(())
}

/// Takes the call from the external party on `leg`, and transfers it to `target`.
pub(crate) fn return_from_external_party(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    leg: u32,
    target: Target,
) {
    end_call_part(cx, key, SegmentResult::Transferred);
    call_legs::release_leg(cx, key, leg, ReleaseReason::Transferred);
    transfer_to(cx, key, &[(target, 0)], TransferKind::Blind, None);
}
