//! Checks that each call's gateway, legs, agents and timer match its state.

use std::collections::BTreeMap;

use router::AssignmentStage;

use crate::call_store::{
    AudioMix, CALLER_LEG, Call, CallState, ConnectedParty, DesiredLegState, PromptKind,
};
use crate::context::Context;
use crate::invariants::ensure;
use crate::slab_table::{AgentKey, CallKey};
use crate::tenant_limits::MONITORS_PER_CALL_MAX;
use crate::{call_timers, campaigns};

pub(super) fn check_calls(cx: &Context) -> Result<(), String> {
    for (key, call) in cx.calls.iter() {
        let id = call.id();
        let has_agents =
            call.assigned_agents().all(|agent| cx.router.agents().get(agent).is_some());
        ensure!(has_agents, "call {id}: one of its agents does not exist");

        let gateway = cx.gateways.get(call.gateway());
        ensure!(gateway.is_some(), "call {id}: missing from its gateway's call list");
        let is_callback = call.queue_entry().is_some_and(|enqueued| enqueued.callback.is_some());
        let up = gateway.is_some_and(|row| row.up);
        ensure!(
            is_callback || up || call.orphaned_since.is_some(),
            "call {id}: not orphaned although its gateway is down"
        );
        ensure!(
            !up || call.orphaned_since.is_none(),
            "call {id}: orphaned although its gateway is connected"
        );
        ensure!(call.owner_epoch() >= 1, "call {id}: the owner epoch is 0");

        for leg in call.legs() {
            // A caller's leg may lack dialog state if its gateway was lost before the INVITE
            // was stored.
            let known = !leg.dialog_state.is_empty()
                || leg.cancelled_invite.is_some()
                || leg.party.is_none()
                || call.gateway_leg_id(leg).1 == CALLER_LEG
                || leg.answered
                || leg.is_released();
            ensure!(
                leg.previous_gateway.is_none() || known,
                "call {id}: leg {} awaits adoption without SIP dialog state",
                leg.number()
            );
            let moved = call.owner_epoch() > 1 || leg.origin().is_some();
            ensure!(
                leg.previous_gateway.is_none() || moved,
                "call {id}: leg {} has a previous gateway but never moved",
                leg.number()
            );
            ensure!(
                leg.cancelled_invite.is_none() || leg.is_released(),
                "call {id}: leg {} has a cancelled INVITE but is not released",
                leg.number()
            );
        }

        ensure!(call.arrived_at <= cx.now, "call {id}: offered in the future");
        let needs_no_leg = is_callback || call.dialling().is_some();
        ensure!(needs_no_leg || !call.legs().is_empty(), "call {id}: no legs");
        let monitor_legs_max = MONITORS_PER_CALL_MAX * cx.limits.contacts_per_agent_max;
        ensure!(
            call.legs().len() <= cx.limits.legs_per_call_max.max(8) + monitor_legs_max,
            "call {id}: too many legs"
        );
        ensure!(
            call.legs().windows(2).all(|pair| pair[0].number() < pair[1].number()),
            "call {id}: the legs are out of order"
        );
        ensure!(
            call.legs().iter().all(|leg| leg.number() <= call.legs_created()),
            "call {id}: invalid leg numbers"
        );
        ensure!(
            call.legs().iter().all(|leg| leg.revision() <= cx.calls.revision()),
            "call {id}: invalid leg revisions"
        );
        ensure!(
            call_timers::call_deadline(cx, call) == call.timer,
            "call {id}: alarm {:?}",
            call.timer
        );
        ensure!(
            call.timer.is_none_or(|at| at > cx.now),
            "call {id}: the {:?} timer is overdue: {call:?}",
            call.timer
        );
        check_legs(cx, key, call).map_err(|what| format!("call {id}: {what}"))?;
    }

    let mut calls = cx.calls.iter();
    let orphaned =
        calls.any(|(_, call)| call.orphaned_since.is_some() && call.adopted_at.is_none());
    ensure!(
        !orphaned || cx.gateways.least_loaded(&cx.calls).is_none(),
        "a call is orphaned although a gateway could take it over"
    );

    Ok(())
}

/// Checks that the desired leg states and the agents' assignments match the call's state.
fn check_legs(cx: &Context, key: CallKey, call: &Call) -> Result<(), String> {
    let party_states = party_leg_states(call);
    let mut desired_states: BTreeMap<u32, &DesiredLegState> =
        party_states.iter().map(|(leg, desired)| (*leg, desired)).collect();

    // Apart from the leg of an agent who waits for a warm transfer, the call is queued as usual.
    if let (Some(conversation), Some(agent)) = (call.waiting_conversation(), call.waiting_agent()) {
        let is_waiting = desired_states.remove(&conversation.leg).is_some_and(|it| it.is_music())
            && cx.router[agent].stage_of(key) == Some(AssignmentStage::Consulting)
            && call.active_queue_entry().is_some_and(|it| it.excluded_agent == Some(agent));
        ensure!(is_waiting, "the agent of a warm transfer does not wait in the queue");
    } else {
        let is_consulting = call.consultation().is_some();
        ensure!(call.warm_transfer.is_none() || is_consulting, "a warm transfer has not ended");
    }

    // A caller who waits hears ringing or music.
    let caller = call.caller_leg;
    let is_waiting_audio = desired_states
        .get(&caller)
        .is_some_and(|desired| **desired == DesiredLegState::Alert || desired.is_music());
    let callback = call.queue_entry().is_some_and(|enqueued| enqueued.callback.is_some());

    let has_stage = |agent: AgentKey, stages: &[AssignmentStage]| {
        cx.router[agent].stage_of(key).is_some_and(|stage| stages.contains(&stage))
    };

    // A phone counts as ringing until its user has confirmed with a key, and has heard the whisper.
    let rings = |leg: &u32| match desired_states.get(leg) {
        Some(DesiredLegState::Ring(_) | DesiredLegState::Dial { .. }) => true,
        Some(desired) if desired.is_whisper() => call.rings_an_agent(*leg),
        Some(desired) => desired.awaits_confirmation() && call.requires_confirmation(*leg),
        None => false,
    };

    // Every state accounts for all active legs, so that no phone is left ringing or connected.
    let is_consistent = match &call.state {
        CallState::Waiting | CallState::ExternalRouting { .. } if callback => {
            desired_states.is_empty()
        }
        CallState::Waiting | CallState::ExternalRouting { .. } => {
            is_waiting_audio && desired_states.len() == 1
        }
        CallState::FinalPrompt { .. } | CallState::InFlow => {
            let is_playing = desired_states
                .get(&caller)
                .is_some_and(|desired| matches!(desired, DesiredLegState::Hear(_)));
            (is_waiting_audio || is_playing) && desired_states.len() == 1
        }
        CallState::Offered(offer) => {
            let all = offer.ringing.iter().all(|ringing| {
                rings(&ringing.leg) && has_stage(ringing.agent, &[AssignmentStage::Reserved])
            });
            is_waiting_audio
                && all
                && !offer.ringing.is_empty()
                && desired_states.len() == offer.ringing.len() + 1
        }
        CallState::CallingBack { agent, leg, .. } => {
            callback
                && desired_states.len() == 1
                && rings(leg)
                && has_stage(*agent, &[AssignmentStage::Reserved])
        }
        CallState::Dialling(dialling) => {
            campaigns::dialling_is_consistent(cx, key, call, *dialling, &desired_states)
        }
        CallState::Originating(origination) => {
            call.calling_agent.is_some_and(|agent| has_stage(agent, &[AssignmentStage::Reserved]))
                && origination.legs.iter().all(rings)
                && !origination.legs.is_empty()
                && desired_states.len() == origination.legs.len()
        }
        CallState::Transferring(transfer) => {
            let all = transfer.ringing.iter().all(|(party, leg)| match party {
                ConnectedParty::Agent(agent) => {
                    rings(leg) && has_stage(*agent, &[AssignmentStage::Reserved])
                }
                ConnectedParty::External(_) => rings(leg),
            });
            is_waiting_audio
                && all
                && !transfer.ringing.is_empty()
                && desired_states.len() == transfer.ringing.len() + 1
        }
        CallState::Talking(conversation) => {
            let connected =
                [AssignmentStage::Handling, AssignmentStage::Held, AssignmentStage::Consulting];
            let consultation = conversation.consultation.as_deref();
            let parties = consultation.map(|it| it.answered_parties()).unwrap_or_default();
            let ringing = consultation.filter(|it| it.is_ringing()).map_or(&[][..], |it| &it.legs);
            let holds_caller = conversation.held_since.is_some();

            let legs = [(caller, holds_caller), (conversation.leg, false)];
            let legs: Vec<_> =
                legs.into_iter().chain(parties.iter().map(|it| (it.leg, it.is_held))).collect();
            let mut agents = parties.iter().map(|it| &it.party).chain([&conversation.party]);
            agents.all(|it| it.agent().is_none_or(|agent| has_stage(agent, &connected)))
                && consultation.is_none_or(|it| it.stage.holds_caller() == holds_caller)
                && hear_each_other(&legs, &desired_states)
                && ringing.iter().all(rings)
                && desired_states.len() == legs.len() + ringing.len()
        }
        CallState::Ended { .. } => desired_states.is_empty(),
    };
    ensure!(is_consistent, "leg states {desired_states:?} do not match {:?}", call.state);
    Ok(())
}

/// Returns true if the legs that are on hold hear music, and each other leg hears all the others.
fn hear_each_other(legs: &[(u32, bool)], states: &BTreeMap<u32, &DesiredLegState>) -> bool {
    legs.iter().all(|(leg, is_held)| {
        let others = legs.iter().filter(|(other, is_held)| other != leg && !is_held);
        let expected = match is_held {
            true => DesiredLegState::music(),
            false => DesiredLegState::Hear(AudioMix {
                prompt: PromptKind::None,
                legs: others.map(|(other, _)| *other).collect(),
            }),
        };
        states.get(leg) == Some(&&expected)
    })
}

/// Returns the desired states of a call's active legs as they would be without supervisors, whose
/// legs `check_monitoring` verifies.
fn party_leg_states(call: &Call) -> Vec<(u32, DesiredLegState)> {
    let is_party = |source: &u32| call.leg(*source).is_none_or(|leg| !leg.is_monitor);
    let parties = call.legs().iter().filter(|leg| !leg.is_released() && !leg.is_monitor);
    parties
        .map(|leg| {
            let mut desired = leg.desired.clone();
            if let DesiredLegState::Hear(mix) = &mut desired {
                mix.legs = mix.legs.iter().copied().filter(is_party).collect();
            }
            (leg.number(), desired)
        })
        .collect()
}
