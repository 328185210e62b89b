//! Drains a gateway by handing each call to another gateway once none of its legs is still being
//! set up or ended.
//!
//! If the other gateway cannot reach one of the parties, it returns the call, which then stays on the
//! draining gateway. A forced drain moves every call at once, as a failover does.

use cluster_version::Feature;
use core_types::v1::{DrainGateway, GatewayFault, ReturnCall};

use super::{gateway_available, gateway_failover::fail_over_call};
use crate::Name;
use crate::commands::{CommandAccepted, CommandReply, wrong_state};
use crate::context::Context;
use crate::gateway_handover::{self, is_stable};
use crate::parts::Parts;
use crate::slab_table::{CallKey, GatewayKey};

pub(crate) fn drain_gateway(cx: &mut Context<Parts>, request: &DrainGateway) -> CommandReply {
    cx.check_name("by", &request.by)?;
    if !Feature::GatewayFailover.is_enabled(cx.cluster_version) {
        return wrong_state(
            "draining a gateway requires a newer cluster version; run `cordctl upgrade finish`",
        );
    }

    // An administrator does not know the incarnation, and means the running process.
    let incarnation = match (request.incarnation, cx.gateways.find(&request.gateway)) {
        (0, Some(key)) => cx.gateways[key].incarnation,
        (requested, _) => requested,
    };
    let key = cx.gateways.connected_gateway(&request.gateway, incarnation)?;

    cx.gateways[key].draining = true;
    if request.undo {
        cx.gateways[key].end_drain();
    } else if request.force && Feature::DrainKeepsCalls.is_enabled(cx.cluster_version) {
        cx.gateways[key].is_drain_forced = true;
        move_unstable_calls(cx, key);
    }
    gateway_available(cx, key);
    Ok(CommandAccepted)
}

/// Gives a call back to the draining gateway that it came from.
pub(crate) fn return_call(cx: &mut Context<Parts>, request: &ReturnCall) -> CommandReply {
    let (key, leg) = cx.calls.resolve_leg(request.call, request.leg, request.tenure)?;
    let call = &cx.calls[key];

    // A leg names its previous gateway only until the new one has reached its party.
    let previous_sip = call.leg(leg).and_then(|leg| leg.previous_gateway.as_deref());
    let previous = previous_sip.and_then(|sip| cx.gateways.taking_calls_back(sip));
    let Some(to) = previous.filter(|to| *to != call.gateway() && !call.is_ended()) else {
        return wrong_state("no draining gateway can take the call back");
    };

    let id = call.id();
    let kept_calls = &mut cx.gateways[to].kept_calls;
    if let Err(index) = kept_calls.binary_search(&id) {
        kept_calls.insert(index, id);
    }
    move_in_any_state(cx, key, to);
    Ok(CommandAccepted)
}

/// Moves calls from draining gateways to the least loaded gateway, if they can be moved
/// unnoticed. This runs after each command.
pub(crate) fn hand_over_stable_calls(cx: &mut Context<Parts>) {
    for key in cx.gateways.take_handover_candidates() {
        let Some(call) = cx.calls.get(key) else { continue };
        let from = &cx.gateways[call.gateway()];
        let is_kept = from.keeps(call.id()) && !from.is_drain_forced;
        if !(from.up && from.draining && is_stable(call)) || is_kept {
            continue;
        }
        let Some(to) = cx.gateways.least_loaded(&cx.calls) else { return };
        // A gateway without an RTP port would have to hang up.
        if from.is_drain_forced || cx.gateways[to].fault != GatewayFault::Sockets {
            gateway_handover::hand_over(cx, key, to);
        }
    }
}

/// Moves the calls that [`hand_over_stable_calls`] would wait for.
fn move_unstable_calls(cx: &mut Context<Parts>, from: GatewayKey) {
    for key in cx.calls.calls_on(from).clone() {
        let Some(to) = cx.gateways.least_loaded(&cx.calls) else { return };
        let call = cx.calls.get(key).filter(|call| !call.may_be_standalone);
        if call.is_some_and(|call| !call.is_ended() && !is_stable(call)) {
            move_in_any_state(cx, key, to);
        }
    }
}

/// Takes a call away from its running gateway. A phone that is ringing is rung again.
fn move_in_any_state(cx: &mut Context<Parts>, key: CallKey, to: GatewayKey) {
    let from_sip: Name = cx.gateways[cx.calls[key].gateway()].sip.as_str().into();
    gateway_handover::yield_legs(cx, key);
    fail_over_call(cx, key, to, &from_sip);
}
