//! Moves legs between calls, for attended transfers from a phone (RFC 3515 with RFC 3891) and call
//! pickup. A moved leg keeps the ID by which its gateway knows it.

use cluster_version::Feature;
use router::AssignmentStage;

use crate::call_store::{CallState, CallStore, ConnectedParty, ReleaseReason, RingingLeg};
use crate::commands::{CommandAccepted, CommandReply, wrong_state};
use crate::context::Context;
use crate::parts::Parts;
use crate::slab_table::{AgentKey, CallKey};
use crate::state_machine_output::CallOutcome;
use crate::{CallId, agents, call_recording, calls, gateway_handover, monitoring, queues};

/// Completes an attended transfer that an agent made from their phone. The two people that the
/// agent was talking to on separate calls are connected to each other, and the agent is released.
pub(super) fn join_calls(
    cx: &mut Context<Parts>,
    (one, leg): (CallKey, u32),
    (other, other_leg): (CallKey, u32),
) -> CommandReply {
    let agent = cx
        .calls
        .agent_on_leg(one, leg)
        .filter(|agent| one != other && cx.calls.agent_on_leg(other, other_leg) == Some(*agent));
    let Some(agent) = agent else {
        return wrong_state("cannot join the calls: the agent must be connected to both");
    };
    // Of the two calls that are merged, keep the inbound one, so that the customer keeps their
    // queue position and CDR.
    let swap = cx.calls[one].placed_by.is_some() && cx.calls[other].placed_by.is_none();
    let (kept_call, merged_call) = if swap { (other, one) } else { (one, other) };
    if !move_to_same_gateway(cx, merged_call, kept_call) {
        return wrong_state("cannot join the calls while a leg is moving to another gateway");
    }
    if cx.calls[kept_call].calling_agent == Some(agent) {
        cx.calls.swap_sides(kept_call);
    }
    let (party, number) = cx.calls.other_party(merged_call, agent);
    let joined = cx.calls.move_leg(merged_call, number, kept_call, cx.limits.legs_per_call_max);
    match party {
        ConnectedParty::Agent(colleague) => {
            agents::assign_call(cx, colleague, kept_call, AssignmentStage::Handling)
        }
        ConnectedParty::External(_) => call_recording::merge_recordings(cx, merged_call, kept_call),
    }
    if Feature::CallData.is_enabled(cx.cluster_version) {
        cx.calls.inherit_variables(merged_call, kept_call);
    }
    let limits = [kept_call, merged_call].map(|key| cx.calls[key].external_until());
    cx.calls.set_external_until(kept_call, limits.into_iter().flatten().min());
    calls::end_call(cx, merged_call, CallOutcome::Completed, "agent", ReleaseReason::Transferred);
    calls::transfer_caller_to(cx, kept_call, agent, (&party, joined), "consult");
    Ok(CommandAccepted)
}

/// Handles a call pickup that a phone requests with an INVITE with Replaces (RFC 3891). `call`
/// and `leg` identify the ringing leg to pick up. If that leg is no longer ringing, the pickup
/// is rejected with 481.
pub(super) fn pick_up_by_replaces(
    cx: &mut Context<Parts>,
    pickup_call: CallKey,
    agent: AgentKey,
    call: CallId,
    leg: u32,
) {
    cx.calls.set_placed_by(pickup_call, cx.router[agent].name().clone());
    let rings = |(key, leg): &(CallKey, u32)| match &cx.calls[*key].state {
        CallState::Offered(offer) => offer.ringing.iter().any(|ringing| ringing.leg == *leg),
        CallState::Transferring(transfer) => {
            transfer.ringing.iter().any(|(_, ringing)| ringing == leg)
        }
        _ => false,
    };
    let others = |(key, _): &(CallKey, u32)| !cx.calls[*key].has_as_caller(agent);
    let Some((key, _)) = cx.calls.resolve_leg(call, leg, 0).ok().filter(rings).filter(others)
    else {
        return calls::reject_call(cx, pickup_call, None, ReleaseReason::NotTaken, 481);
    };
    if !pick_up_call(cx, pickup_call, key, agent) {
        let name = cx.router[agent].name().to_string();
        let rings = queues::pull_call(cx, cx.calls[key].id(), &name, "").is_ok();
        calls::play_code_result(cx, pickup_call, rings);
    }
}

/// Performs a call pickup: moves the agent's leg from `pickup_call`, which the agent dialled,
/// into the ringing call `key`. Returns false if the two calls are on different gateways.
pub(super) fn pick_up_call(
    cx: &mut Context<Parts>,
    pickup_call: CallKey,
    key: CallKey,
    agent: AgentKey,
) -> bool {
    if cx.calls[pickup_call].gateway() != cx.calls[key].gateway() {
        return false;
    }
    let caller_leg = cx.calls[pickup_call].caller_leg;
    let leg = cx.calls.move_leg(pickup_call, caller_leg, key, cx.limits.legs_per_call_max);
    cx.calls[key].leg_mut(leg).expect("the moved leg exists in its new call").answered = true;
    cx.calls[pickup_call].state = CallState::FinalPrompt { until: cx.now, done: true };
    calls::end_call(cx, pickup_call, CallOutcome::Completed, "system", ReleaseReason::Done);
    match &mut cx.calls[key].state {
        CallState::Offered(offer) => {
            offer.ringing.push(RingingLeg { agent, leg });
            calls::start_conversation(cx, key, agent, leg);
        }
        CallState::Transferring(transfer) => {
            transfer.ringing.push((ConnectedParty::Agent(agent), leg));
            calls::target_answered(cx, key, leg);
        }
        _ => {}
    }
    true
}

/// Hands `merged_call` over to the gateway of `kept_call`, because legs can be bridged only on
/// one gateway. Returns false if the handover is not possible now.
fn move_to_same_gateway(cx: &mut Context<Parts>, merged_call: CallKey, kept_call: CallKey) -> bool {
    let to = cx.calls[kept_call].gateway();
    if cx.calls[merged_call].gateway() == to {
        return true;
    }
    let can_move =
        cx.gateways[to].up && gateway_handover::has_stable_parties(&cx.calls[merged_call]);
    if can_move {
        monitoring::cancel_monitor_ringing(cx, merged_call);
        gateway_handover::hand_over(cx, merged_call, to);
    }
    can_move
}

impl CallStore {
    /// Returns the agent who is talking on this leg, whether they placed or answered the call.
    /// Returns `None` during a consultation.
    pub(crate) fn agent_on_leg(&self, key: CallKey, leg: u32) -> Option<AgentKey> {
        let call = &self[key];
        let CallState::Talking(conversation) = &call.state else { return None };
        match &conversation.party {
            _ if conversation.consultation.is_some() || call.may_be_standalone => None,
            ConnectedParty::Agent(agent) if conversation.leg == leg => Some(*agent),
            _ => call.calling_agent.filter(|_| leg == call.caller_leg),
        }
    }

    /// Returns the party that the agent is talking to, and that party's leg.
    fn other_party(&self, key: CallKey, agent: AgentKey) -> (ConnectedParty, u32) {
        let call = &self[key];
        match (&call.state, call.calling_agent) {
            (CallState::Talking(conversation), Some(calling)) if calling == agent => {
                (conversation.party.clone(), conversation.leg)
            }
            (_, Some(calling)) => (ConnectedParty::Agent(calling), call.caller_leg),
            (_, None) => {
                // The external party is the dialled number of an outbound call, or the caller of an
                // inbound one.
                let name = if call.placed_by.is_some() { &call.number } else { call.caller() };
                (ConnectedParty::External(name.clone()), call.caller_leg)
            }
        }
    }
}
