//! Tracks which SIP gateways are connected to a tenant. A restart is detected by a change in the
//! gateway's incarnation, an ID that is unique to each gateway process.
//!
//! `GatewayStore` holds the gateways, and `CallStore` indexes their calls. `gateway_failover.rs`
//! moves the calls of a failed gateway, and `gateway_drain.rs` moves the calls of one that is being
//! drained.

pub(crate) mod gateway_drain;
mod gateway_failover;

pub(crate) use gateway_drain::{drain_gateway, hand_over_stable_calls, return_call};
pub(crate) use gateway_failover::expire_orphaned_call;

use cluster_version::Feature;
use core_types::v1::{GatewayFault, LoseGateway};

use crate::call_store::{CallState, ReleaseReason};
use crate::commands::{CommandAccepted, CommandReply, invalid, stale};
use crate::context::Context;
use crate::gateway_store::Gateway;
use crate::parts::Parts;
use crate::slab_table::{CallKey, GatewayKey};
use crate::state_machine_output::CallOutcome;
use crate::{Name, agents, calls, ivr, leg_records, queues};
use gateway_failover::{
    adopt_orphaned_calls, await_other_gateways, fail_over_calls, fail_silent_calls, orphan_calls,
};

pub(crate) fn attach_gateway(
    cx: &mut Context<Parts>,
    id: &str,
    incarnation: u64,
    sip: String,
) -> CommandReply {
    if id.is_empty() || incarnation == 0 {
        return invalid(
            "the gateway's request lacks its gateway ID or its incarnation (the number that identifies this run \
             of the process)",
        );
    }
    cx.check_name("gateway", id)?;
    cx.check_name("sip", &sip)?;

    let Some(key) = cx.gateways.find(id) else {
        cx.gateways.make_room(cx.limits.gateways_max, &cx.calls)?;
        let key = cx.gateways.insert(Gateway::new(id.into(), incarnation, sip, cx.now));

        gateway_available(cx, key);
        return Ok(CommandAccepted);
    };
    if cx.gateways[key].previous_incarnation == incarnation {
        return stale(
            "a newer process with the same gateway ID is already connected to the cluster",
        );
    }

    // The same process reconnects, and still has its calls.
    if cx.gateways[key].incarnation == incarnation {
        let gateway = &mut cx.gateways[key];
        let was_up = std::mem::replace(&mut gateway.up, true);
        gateway.sip = sip;
        if !was_up {
            gateway.since = cx.now;
            agents::resend_routes_via(cx, id);
            if Feature::GatewayPartitions.is_enabled(cx.cluster_version) {
                await_other_gateways(cx, key);
                cx.gateways.mark_draining_calls(&cx.calls);
            } else {
                gateway_available(cx, key);
            }
        }
        // A reconnecting gateway may now deliver old DTMF digits. For callers whose IVR input
        // was interrupted by a failover, keep ignoring digits a little longer.
        for call in cx.calls.calls_on(key).iter().copied().collect::<Vec<_>>() {
            ivr::expect_stray_digits(&mut cx.calls, cx.now, call);
        }
        return Ok(CommandAccepted);
    }

    // The gateway has restarted, and has lost its calls and its connections.
    if !supports_failover(cx.cluster_version) {
        fail_gateway_calls(cx, key);
    }
    fail_silent_calls(cx, key);
    agents::drop_connection_contacts(cx, id);
    let gateway = &mut cx.gateways[key];
    gateway.previous_incarnation = std::mem::replace(&mut gateway.incarnation, incarnation);
    gateway.up = true;
    gateway.end_drain();
    gateway.overloaded = false;
    gateway.fault = GatewayFault::Unspecified;
    gateway.since = cx.now;
    let previous_sip: Name = std::mem::replace(&mut gateway.sip, sip).into();
    if supports_failover(cx.cluster_version) {
        fail_over_calls(cx, key, &previous_sip);
    }
    agents::resend_routes_via(cx, id);
    gateway_available(cx, key);
    Ok(CommandAccepted)
}

fn supports_failover(cluster_version: u32) -> bool {
    Feature::GatewayFailover.is_enabled(cluster_version)
}

/// After a gateway has become available, assigns the calls that have no gateway and resumes
/// moving calls off draining gateways.
fn gateway_available(cx: &mut Context<Parts>, key: GatewayKey) {
    if supports_failover(cx.cluster_version) {
        adopt_orphaned_calls(cx, key);
        cx.gateways.mark_draining_calls(&cx.calls);
    }
}

pub(crate) fn report_gateway_overload(
    cx: &mut Context<Parts>,
    report: &core_types::v1::ReportGatewayOverload,
) -> CommandReply {
    let key = cx.gateways.gateway_key(&report.gateway, report.incarnation)?;
    cx.gateways[key].overloaded = report.overloaded;
    if Feature::GatewayHealth.is_enabled(cx.cluster_version) {
        cx.gateways[key].fault = report.fault();
        // A drain may have been waiting for this gateway to recover.
        cx.gateways.mark_draining_calls(&cx.calls);
    }
    Ok(CommandAccepted)
}

/// Ends the call whose packet is crashing its gateway. The gateway that takes over then only
/// hangs up. If the responses to that crash it too, the call is dropped without any signalling.
pub(crate) fn report_gateway_crash(
    cx: &mut Context<Parts>,
    report: &core_types::v1::ReportGatewayCrash,
) -> CommandReply {
    let gateway = cx.gateways.gateway_key(&report.gateway, report.incarnation)?;

    // The gateway keeps using a leg's original call ID after a transfer has moved the leg.
    let key = match cx.calls.moved_leg(report.call, report.leg) {
        Some((key, _)) => key,
        None => cx
            .calls
            .call_key(report.call)
            .or_else(|unknown| cx.calls.joined_call(report.call).ok_or(unknown))?,
    };
    if cx.calls[key].gateway() != gateway {
        return stale("another gateway has taken over the call");
    }

    if cx.calls[key].is_ended() {
        cx.calls.remove(key);
    } else {
        leg_records::record_gateway_failure(cx, key);
        calls::end_call(cx, key, CallOutcome::Failed, "system", ReleaseReason::Failed);
    }
    Ok(CommandAccepted)
}

pub(crate) fn lose_gateway(cx: &mut Context<Parts>, request: &LoseGateway) -> CommandReply {
    let id = &request.gateway;
    let key = cx.gateways.gateway_key(id, request.incarnation)?;
    if cx.gateways[key].up {
        cx.gateways[key].up = false;
        cx.gateways[key].since = cx.now;
        agents::drop_connection_contacts(cx, id);
        if request.are_all_cut_off && Feature::GatewayPartitions.is_enabled(cx.cluster_version) {
            orphan_calls(cx, key);
        } else if supports_failover(cx.cluster_version) {
            let sip: Name = cx.gateways[key].sip.as_str().into();
            fail_over_calls(cx, key, &sip);
        } else {
            fail_gateway_calls(cx, key);
        }
        agents::resend_routes_via(cx, id);
    }
    Ok(CommandAccepted)
}

fn fail_gateway_calls(cx: &mut Context<Parts>, key: GatewayKey) {
    for call in cx.calls.calls_on(key).clone() {
        fail_gateway_call(cx, call);
    }
}

/// Fails a call whose gateway is lost, in cluster versions without failover. A pending callback
/// needs no gateway and survives.
fn fail_gateway_call(cx: &mut Context<Parts>, key: CallKey) {
    let call = &cx.calls[key];
    if call.awaits_callback() {
        if matches!(call.state, CallState::CallingBack { .. }) {
            queues::abort_callback_attempt(cx, key);
        }
        cx.calls.remove_all_legs(key);
        return;
    }
    discard_call(cx, key);
}

/// Fails a call and removes it at once, because no gateway is left to hang up its legs.
fn discard_call(cx: &mut Context<Parts>, key: CallKey) {
    if !cx.calls[key].is_ended() {
        leg_records::record_gateway_failure(cx, key);
        calls::end_call(cx, key, CallOutcome::Failed, "system", ReleaseReason::Failed);
    }
    if cx.calls.get(key).is_some() {
        cx.calls.remove(key);
    }
}
