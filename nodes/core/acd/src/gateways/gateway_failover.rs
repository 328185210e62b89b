//! Moves the calls of a failed gateway to other gateways.
//!
//! Each call keeps its queue position and agents, and the new gateway receives the saved SIP dialog
//! state of its legs. The call's owner epoch is incremented, so that late reports from the old
//! gateway are rejected.
//!
//! A ringing leg cannot be taken over. The new gateway cancels its INVITE and rings the same phone
//! again, unless it is the phone of a campaign's contact.

use cluster_version::Feature;

use super::discard_call;
use crate::call_store::{
    CallLeg, CallState, CallStore, ConnectedParty, ConsultationStage, DesiredLegState,
    ReleaseReason,
};
use crate::context::Context;
use crate::parts::{self, Parts};
use crate::slab_table::{AgentKey, CallKey, GatewayKey};
use crate::tenant_limits::RING_AGAIN_MS_MIN;
use crate::{
    Name, Timestamp, agents, call_legs, call_recording, call_timers, campaigns, ivr, monitoring,
    queues, waiting_calls,
};

/// After one gateway has returned from a partition, the others get this long to find the leader.
const RECONNECT_MS: u64 = 3_000;
/// The leases of gateways that were cut off together expire within this time.
const LEASE_SPREAD_MS: u64 = 1_000;

/// Distributes the calls of a lost or restarted gateway among the connected gateways. If none
/// is connected, the calls are marked as orphaned and wait for one.
pub(super) fn fail_over_calls(cx: &mut Context<Parts>, from: GatewayKey, previous_sip: &Name) {
    take_calls_off(cx, from, |cx, key| match cx.gateways.least_loaded(&cx.calls) {
        Some(to) => fail_over_call(cx, key, to, previous_sip),
        None => mark_orphaned(cx, key, from),
    });
}

/// Leaves a lost gateway's calls with it for now, because the gateways that are still up have been cut off
/// too. They would learn of the failover only when this one is probably back.
pub(super) fn orphan_calls(cx: &mut Context<Parts>, from: GatewayKey) {
    take_calls_off(cx, from, |cx, key| mark_orphaned(cx, key, from));
    if cx.gateways.least_loaded(&cx.calls).is_some() {
        schedule_adoption(cx, from, cx.now + LEASE_SPREAD_MS);
    }
}

fn take_calls_off(
    cx: &mut Context<Parts>,
    from: GatewayKey,
    place: impl Fn(&mut Context<Parts>, CallKey),
) {
    // Take the calls off the gateway first. If it has restarted, they would otherwise count as
    // its load when the least loaded gateway is chosen.
    for key in cx.calls.begin_failover(from) {
        if cx.calls.get(key).is_none() {
            continue; // This call was removed while an earlier call in this loop was failed over.
        }
        // The gateway may only be cut off, and another one would end or repeat its emergency call.
        if cx.calls[key].may_be_standalone {
            cx.calls.set_gateway(key, from);
            discard_call(cx, key);
            continue;
        }
        call_recording::pause_recording_if_in_doubt(cx, key);
        place(cx, key);
    }
}

/// Assigns the calls that have no gateway, after a gateway has connected. A gateway that
/// reconnects without having restarted keeps its own calls.
pub(super) fn adopt_orphaned_calls(cx: &mut Context<Parts>, gateway: GatewayKey) {
    resume_own_calls(cx, gateway);
    for from in cx.gateways.keys() {
        if !cx.gateways[from].up && cx.gateways.least_loaded(&cx.calls).is_some() {
            let sip: Name = cx.gateways[from].sip.as_str().into();
            fail_silent_calls(cx, from);
            fail_over_calls(cx, from, &sip);
        }
    }
}

/// Resumes the calls of a gateway that was only cut off, and gives the others time to return too. Only
/// they know which of their callers have hung up meanwhile.
pub(super) fn await_other_gateways(cx: &mut Context<Parts>, gateway: GatewayKey) {
    resume_own_calls(cx, gateway);
    for from in cx.gateways.keys() {
        if !cx.gateways[from].up {
            schedule_adoption(cx, from, cx.now + RECONNECT_MS);
        }
    }
}

fn schedule_adoption(cx: &mut Context<Parts>, from: GatewayKey, at: Timestamp) {
    for key in cx.calls.calls_on(from).clone() {
        if cx.calls[key].orphaned_since.is_some() {
            cx.calls[key].adopted_at.get_or_insert(at);
            call_timers::set_call_timer(cx, key);
        }
    }
}

fn resume_own_calls(cx: &mut Context<Parts>, gateway: GatewayKey) {
    if cx.calls.calls_on(gateway).iter().any(|key| cx.calls[*key].orphaned_since.is_some()) {
        for key in cx.calls.calls_on(gateway).clone() {
            clear_orphaned(cx, key);
            for number in cx.calls.leg_numbers(key) {
                cx.calls.resend_order(key, number);
            }
        }
    }
}

/// Marks a call as having no gateway. Its deadlines are suspended until one connects or the
/// orphan timeout expires.
fn mark_orphaned(cx: &mut Context<Parts>, key: CallKey, from: GatewayKey) {
    debug_assert_eq!(cx.calls[key].gateway(), from);
    cx.calls.set_gateway(key, from);
    campaigns::campaign_gateway_lost(cx, key, false);
    if cx.calls.get(key).is_none() {
        return; // The call was a preview, which has no legs.
    }
    if cx.calls[key].awaits_callback() {
        // A queued callback has no connected caller, so it can survive without a gateway. An
        // interrupted attempt does not count towards its retry limit.
        if matches!(cx.calls[key].state, CallState::CallingBack { .. }) {
            queues::abort_callback_attempt(cx, key);
        }
        cx.calls.remove_all_legs(key);
        return;
    }
    let is_waiting = cx.calls.is_waiting_in_queue(key);
    if is_waiting {
        cx.router.dequeue(key);
    }
    let now = cx.now;
    cx.calls[key].orphaned_since.get_or_insert(now);
    if is_waiting {
        waiting_calls::enqueue(cx, key);
    }
    call_timers::set_call_timer(cx, key);
}

fn clear_orphaned(cx: &mut Context, key: CallKey) {
    let Some(since) = cx.calls[key].orphaned_since else { return };
    let is_waiting = cx.calls.is_waiting_in_queue(key);
    if is_waiting {
        cx.router.dequeue(key);
    }
    cx.calls[key].orphaned_since = None;
    cx.calls[key].adopted_at = None;
    let outage_ms = cx.now - since;
    call_timers::extend_call_deadlines(cx, key, outage_ms);
    if is_waiting {
        waiting_calls::enqueue(cx, key);
    }
    call_timers::set_call_timer(cx, key);
}

/// Fails an orphaned call over if its gateway has not returned with the others, and fails it if none has
/// connected in time.
pub(crate) fn expire_orphaned_call(cx: &mut Context<Parts>, key: CallKey) {
    if cx.calls[key].adopted_at.take().is_none() {
        return fail_orphaned_call(cx, key);
    }
    if cx.gateways.least_loaded(&cx.calls).is_none() {
        return call_timers::set_call_timer(cx, key);
    }
    let from = cx.calls[key].gateway();
    let sip: Name = cx.gateways[from].sip.as_str().into();
    fail_silent_calls(cx, from);
    fail_over_calls(cx, from, &sip);
}

/// Fails those of a gateway's calls that have been orphaned for too long to be taken over. Nobody waits
/// through that much silence.
pub(super) fn fail_silent_calls(cx: &mut Context<Parts>, from: GatewayKey) {
    if !Feature::GatewayPartitions.is_enabled(cx.cluster_version) {
        return;
    }
    for key in cx.calls.calls_on(from).clone() {
        let since = cx.calls.get(key).and_then(|call| call.orphaned_since);
        if since.is_some_and(|since| cx.now.saturating_sub(since) >= cx.limits.orphan_timeout_ms) {
            fail_orphaned_call(cx, key);
        }
    }
}

fn fail_orphaned_call(cx: &mut Context<Parts>, key: CallKey) {
    if cx.calls[key].awaits_callback() {
        // The caller is now waiting for a callback, which needs no gateway until it is dialled.
        // Keep the call and drop only its legs.
        cx.calls.remove_all_legs(key);
        return clear_orphaned(cx, key);
    }
    discard_call(cx, key);
}

/// Fails a call over to the given gateway.
pub(super) fn fail_over_call(
    cx: &mut Context<Parts>,
    key: CallKey,
    to: GatewayKey,
    previous_sip: &Name,
) {
    debug_assert!(cx.gateways[to].up, "the gateway must be running");
    cx.calls.assign_gateway(key, to);
    clear_orphaned(cx, key);

    let legs = cx.calls.leg_numbers(key);
    for number in &legs {
        let leg = cx.calls[key].leg_mut(*number).expect("the listed leg exists");
        // If an earlier failover of this leg is still unconfirmed, keep the address that it
        // recorded, because the remote party still knows only that gateway.
        leg.previous_gateway.get_or_insert_with(|| previous_sip.clone());
        cx.calls.resend_order(key, *number);
    }

    // Each part repairs what the lost gateway was doing for it.
    campaigns::campaign_gateway_lost(cx, key, true);
    ivr::resume_flow_after_handover(cx, key);

    // A ringing leg cannot be taken over, so it is replaced.
    let supervisors = monitoring::cancel_monitor_ringing(cx, key);
    drop_disconnected_phones(cx, key);
    for number in legs {
        let leg = cx.calls.get(key).and_then(|call| call.leg(number));
        if leg.is_some_and(CallLeg::is_ringing) {
            ring_again(cx, key, number);
        }
    }
    monitoring::ring_monitors_again(cx, key, &supervisors);
    call_timers::set_call_timer(cx, key);
}

/// Replaces a leg that was ringing during a gateway failover with a new leg to the same phone,
/// for the rest of the ring time. Statistics count neither a new offer nor a missed one.
fn ring_again(cx: &mut Context, key: CallKey, number: u32) {
    debug_assert!(cx.calls[key].dialling().is_none(), "a campaign never dials twice");

    let leg = cx.calls[key].leg(number).expect("the ringing leg exists");
    let CallLeg { party, desired, dialled_by, connection, .. } = leg.clone();
    call_legs::release_leg(cx, key, number, ReleaseReason::Withdrawn);
    let new_leg = call_legs::add_leg(cx, key, party, desired);
    let leg = cx.calls[key].leg_mut(new_leg).expect("the added leg exists");
    (leg.dialled_by, leg.connection) = (dialled_by, connection);

    let min_until = cx.now.saturating_add(RING_AGAIN_MS_MIN);
    let call = &mut cx.calls[key];
    if call.caller_leg == number {
        call.caller_leg = new_leg;
    }
    let swap = |leg: &mut u32| {
        if *leg == number {
            *leg = new_leg;
        }
    };
    let extend = |until: &mut Timestamp| *until = (*until).max(min_until);
    match &mut call.state {
        CallState::Offered(offer) => {
            offer.ringing.iter_mut().for_each(|ringing| swap(&mut ringing.leg));
            extend(&mut offer.terms.until);
        }
        CallState::CallingBack { leg, until, .. } => {
            swap(leg);
            extend(until);
            // A customer who has picked up the lost gateway's call is busy for the new one.
            if Feature::CallbackFailover.is_enabled(cx.cluster_version) {
                queues::refund_callback_attempt(cx, key);
            }
        }
        CallState::Originating(origination) => {
            origination.legs.iter_mut().for_each(swap);
            extend(&mut origination.until);
        }
        CallState::Transferring(transfer) => {
            transfer.ringing.iter_mut().for_each(|(_, leg)| swap(leg));
            extend(&mut transfer.until);
        }
        CallState::Talking(conversation) => {
            if let Some(consultation) = &mut conversation.consultation {
                consultation.legs.iter_mut().for_each(swap);
                if let ConsultationStage::Ringing { until } = &mut consultation.stage {
                    extend(until);
                }
            }
        }
        CallState::InFlow
        | CallState::Waiting
        | CallState::ExternalRouting { .. }
        | CallState::Dialling(_)
        | CallState::FinalPrompt { .. }
        | CallState::Ended { .. } => {}
    }
}

/// After a gateway failure, stops ringing the phones that were reachable only over a connection
/// to that gateway. Their agents are not charged with a missed call.
fn drop_disconnected_phones(cx: &mut Context<Parts>, key: CallKey) {
    let ring_target =
        cx.calls[key].legs().iter().filter_map(|leg| match (&leg.desired, &leg.party) {
            (DesiredLegState::Ring(ring_target), Some(name)) => {
                Some((name.clone(), ring_target.contact.clone()))
            }
            _ => None,
        });
    for (name, contact) in ring_target.collect::<Vec<_>>() {
        let Some(agent) = cx.router.agents().find(&name) else { continue };
        if cx.calls.get(key).is_none() || cx.router[agent].has_contact(&contact) {
            continue;
        }
        drop_phone(cx, key, agent, &contact);
    }
}

fn drop_phone(cx: &mut Context<Parts>, key: CallKey, agent: AgentKey, contact: &str) {
    let rings = |leg: &&CallLeg| matches!(&leg.desired, DesiredLegState::Ring(ring_target) if *ring_target.contact == *contact);
    let Some(leg) = cx.calls[key].legs().iter().find(rings).map(|leg| leg.number()) else { return };
    let has_other_phones = match &mut cx.calls[key].state {
        CallState::Offered(offer) => {
            let phone_count = offer.ringing.iter().filter(|ringing| ringing.agent == agent).count();
            if phone_count > 1 {
                offer.ringing.retain(|ringing| ringing.leg != leg);
            }
            phone_count > 1
        }
        CallState::Transferring(transfer) => {
            let phone_count = transfer
                .ringing
                .iter()
                .filter(|(party, _)| *party == ConnectedParty::Agent(agent))
                .count();
            if phone_count > 1 {
                transfer.ringing.retain(|(_, ringing)| *ringing != leg);
            }
            phone_count > 1
        }
        CallState::Originating(origination) => {
            origination.legs.retain(|ringing| *ringing != leg);
            !origination.legs.is_empty()
        }
        CallState::Talking(conversation) => {
            conversation.consultation.as_mut().is_some_and(|consultation| {
                let phone_count = consultation.legs.len();
                if phone_count > 1 {
                    consultation.legs.retain(|ringing| *ringing != leg);
                }
                phone_count > 1
            })
        }
        _ => return,
    };
    if has_other_phones {
        return call_legs::release_leg(cx, key, leg, ReleaseReason::Withdrawn);
    }
    parts::stop_ringing_agent(cx, key, agent, ReleaseReason::Withdrawn);
    agents::unassign_call(cx, agent, key, "unreachable");
}

impl CallStore {
    fn is_waiting_in_queue(&self, key: CallKey) -> bool {
        self[key].state == CallState::Waiting && self[key].queue_entry().is_some()
    }
}
