//! Maps the SIP requests of an agent's phone or a trunk (REFER, hold and 3xx redirects) to transfers, holds
//! and forwards.

use core_types::v1::{HoldLeg, ReferLeg};

use super::call_merging::join_calls;
use super::call_variables::set_header_variables;
use crate::call_store::{CallState, CallStore, ConnectedParty, DesiredLegState};
use crate::commands::{CommandAccepted, CommandReply, required_target, wrong_state};
use crate::config_document::Target;
use crate::context::Context;
use crate::parts::Parts;
use crate::phone_numbers::PhoneNumberStore;
use crate::slab_table::CallKey;
use crate::tenant_limits::{FORWARD_SECONDS_DEFAULT, REDIRECT_TARGETS_MAX};
use crate::{Name, calls, monitoring};

pub(crate) fn refer_leg(cx: &mut Context<Parts>, request: ReferLeg) -> CommandReply {
    let target = required_target(request.target)?;
    let (key, leg) = cx.calls.resolve_leg(request.call, request.leg, request.tenure)?;
    cx.check_name("replaces", &request.replaces)?;
    calls::check_target(cx, &target)?;

    // In an attended transfer, the gateway has recognised the phone's second call.
    if request.with_call != 0 {
        let other = cx.calls.resolve_leg(request.with_call, request.with_leg, 0)?;
        return join_calls(cx, (key, leg), other);
    }

    let Some(agent) = cx.calls.take_control(key, leg) else {
        if request.trunk_target.is_empty() {
            return wrong_state("no agent is connected on this call leg");
        }
        let target = calls::resolve_target(cx, Target::Number(request.trunk_target));
        calls::check_return(&cx.calls[key], leg, calls::external_address(cx, &target).is_none())?;
        set_header_variables(cx, key, &request.variables);
        calls::return_from_external_party(cx, key, leg, target);
        return Ok(CommandAccepted);
    };
    let target = calls::resolve_target(cx, target);
    calls::check_transfer_allowed(cx, key, agent, &target)?;
    set_header_variables(cx, key, &request.variables);

    // The target's phone is to replace a dialog of its own (RFC 3891).
    let called_party = calls::target_party(cx, &target).filter(|_| !request.replaces.is_empty());
    calls::blind_transfer(cx, key, agent, target);
    if let Some(called_party) = called_party {
        cx.calls.set_replaces(key, &called_party, &request.replaces.into());
    }
    Ok(CommandAccepted)
}

pub(crate) fn hold_leg(cx: &mut Context<Parts>, request: &HoldLeg) -> CommandReply {
    let (key, leg) = cx.calls.resolve_leg(request.call, request.leg, request.tenure)?;
    if cx.calls[key].leg(leg).is_some_and(|leg| leg.is_monitor) {
        monitoring::hold_monitor_leg(cx, key, leg, request.held);
        return Ok(CommandAccepted);
    }

    if matches!(&cx.calls[key].state, CallState::Talking(it) if it.consultation.is_some() && it.leg == leg)
    {
        return wrong_state("the agent is in a consultation; complete or cancel it first");
    }

    // Only a hold by an agent starts music on hold. A customer or external party who holds the
    // call plays their own music.
    if cx.calls.take_control(key, leg).is_none() {
        return Ok(CommandAccepted);
    }
    if request.held {
        calls::hold(cx, key);
    } else {
        calls::resume(cx, key);
    }
    Ok(CommandAccepted)
}

/// Returns the valid targets of a SIP 3xx response, best first.
pub(super) fn redirect_targets(cx: &Context, targets: &[String]) -> Vec<(Target, u64)> {
    let target = |contact: &String| {
        let sip = contact.get(..4).is_some_and(|scheme| scheme.eq_ignore_ascii_case("sip:"))
            || contact.get(..5).is_some_and(|scheme| scheme.eq_ignore_ascii_case("sips:"));
        calls::resolve_target(
            cx,
            if sip { Target::Sip(contact.clone()) } else { Target::Number(contact.clone()) },
        )
    };
    let usable =
        targets.iter().map(target).filter(|target| calls::check_target(cx, target).is_ok());
    usable
        .take(REDIRECT_TARGETS_MAX)
        .map(|target| (target, u64::from(FORWARD_SECONDS_DEFAULT) * 1000))
        .collect()
}

impl CallStore {
    /// Adds a SIP Replaces header value to the party's ringing legs, before the gateway is first
    /// told to ring them.
    fn set_replaces(&mut self, key: CallKey, called_party: &ConnectedParty, replaces: &Name) {
        let Some(call) = self.get_mut(key) else { return };
        let CallState::Transferring(transfer) = &call.state else { return };
        let ringing =
            transfer.ringing.iter().filter(|(party, _)| party == called_party).map(|(_, leg)| *leg);
        for number in ringing.collect::<Vec<_>>() {
            match call.leg_mut(number).map(|leg| &mut leg.desired) {
                Some(DesiredLegState::Ring(ring_target)) => {
                    ring_target.replaces = Some(replaces.clone())
                }
                Some(DesiredLegState::Dial { details, .. }) => {
                    let details = details.get_or_insert_default();
                    details.replaces = Some(replaces.clone());
                    details.may_hand_back = false;
                }
                _ => {}
            }
        }
    }
}

impl PhoneNumberStore {
    /// Removes external numbers from an external party's redirect targets, to prevent toll fraud.
    /// DIDs and SIP URIs remain.
    pub(super) fn remove_toll_targets(&self, targets: &mut Vec<(Target, u64)>) {
        targets.retain(|(target, _)| !matches!(target, Target::Number(it) if !self.is_did(it)));
    }
}
