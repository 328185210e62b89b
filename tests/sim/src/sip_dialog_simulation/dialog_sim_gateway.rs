//! A minimal gateway for the SIP dialog simulation. It applies the state machine's call leg
//! instructions (`Order`) to a SIP endpoint, reports SIP events back as commands and injects
//! gateway faults.

use std::collections::{BTreeMap, BTreeSet};

use acd::{EndCause, LegInstruction, Order, RejectionCode};
use proto::v1::{
    AnswerLeg, AttachGateway, ConfirmLeg, EndLeg, LoseGateway, OfferCall, command::Kind,
};
use sip::stateless_proxy::{StatelessProxy, StatelessProxyAction};
use sip::{Endpoint, EndpointEffect, FailoverLegState, InviteParams, LegId, TimestampMs};

use super::{
    AllowAllDirectory, DEAD_MS, DialogSimulationEvent, GATEWAYS, SILENT_MS, SipDialogSimulation,
    TENANT, config, media, transport_flow,
};

/// A gateway's state for one call leg.
#[derive(Debug, Clone, Default)]
struct DialogLegState {
    owner_epoch: u32,
    revision: u64,
    /// Whether an incoming INVITE is still unanswered.
    invite_pending: bool,
    has_ended: bool,
}

/// A simulated gateway in the dialog simulation.
#[derive(Debug)]
pub(super) struct DialogSimGateway {
    pub(super) incarnation: u64,
    /// Identifies the gateway's current stream of call leg instructions. It increases on each
    /// reconnection or lease expiry, so that instructions on an older stream are ignored.
    pub(super) stream: u64,
    is_alive: bool,
    is_paused: bool,
    attached: bool,
    last_command_at: u64,
    last_orders_at: u64,
    relay: StatelessProxy,
    legs: BTreeMap<LegId, DialogLegState>,
    /// Datagrams that arrived while the gateway was paused.
    buffered: Vec<(usize, Vec<u8>)>,
    /// All call legs that this gateway has ever taken over from another gateway.
    pub(super) adopted: BTreeSet<LegId>,
}

impl DialogSimGateway {
    pub(super) fn new(index: usize) -> Self {
        Self {
            incarnation: 0,
            stream: 0,
            is_alive: false,
            is_paused: false,
            attached: false,
            last_command_at: 0,
            last_orders_at: 0,
            relay: StatelessProxy::new(&config(index)),
            legs: BTreeMap::new(),
            buffered: Vec::new(),
            adopted: BTreeSet::new(),
        }
    }

    pub(super) fn name(index: usize) -> String {
        format!("g{}", index + 1)
    }

    pub(super) fn is_running(&self) -> bool {
        self.is_alive && !self.is_paused
    }
}

impl SipDialogSimulation {
    // The following methods inject gateway faults and restart gateways.

    pub(super) fn inject_fault(&mut self) {
        if !self.busy {
            return;
        }
        let pause = self.rng.u64(4_000..14_000);
        self.schedule(pause, DialogSimulationEvent::Fault);
        let index = self.rng.usize(0..GATEWAYS);
        if !self.gateways[index].is_running() {
            return;
        }
        let (incarnation, stream) = (self.gateways[index].incarnation, self.gateways[index].stream);
        match self.rng.u32(0..3) {
            0 => {
                self.log(&format!("-- g{} crashes", index + 1));
                self.gateways[index].is_alive = false;
                self.gateways[index].attached = false;
                self.schedule(
                    DEAD_MS,
                    DialogSimulationEvent::ExpireLease { at: index, incarnation, stream },
                );
                let duration_ms = self.rng.u64(300..9_000);
                self.schedule(duration_ms, DialogSimulationEvent::Start { at: index });
            }
            1 => {
                self.log(&format!("-- g{} pauses", index + 1));
                self.gateways[index].is_paused = true;
                let duration_ms = self.rng.u64(300..6_000);
                if duration_ms > SILENT_MS {
                    self.schedule(
                        SILENT_MS,
                        DialogSimulationEvent::ExpireLease { at: index, incarnation, stream },
                    );
                }
                self.schedule(duration_ms, DialogSimulationEvent::Resume { at: index });
            }
            _ => {
                self.schedule(0, DialogSimulationEvent::Drained { at: index, undo: false });
                let duration_ms = self.rng.u64(1_000..9_000);
                self.schedule(
                    duration_ms,
                    DialogSimulationEvent::Drained { at: index, undo: true },
                );
            }
        }
    }

    pub(super) fn expire_lease(&mut self, index: usize, incarnation: u64, stream: u64) {
        if self.gateways[index].incarnation != incarnation || self.gateways[index].stream != stream
        {
            return;
        }
        self.log(&format!("the lease of g{} expires", index + 1));
        self.gateways[index].attached = false;
        let _ = self.apply(Kind::LoseGateway(LoseGateway {
            are_all_cut_off: false,
            gateway: DialogSimGateway::name(index),
            incarnation,
        }));
        self.gateways[index].stream += 1;
    }

    pub(super) fn start(&mut self, index: usize) {
        self.log(&format!("g{} starts", index + 1));
        self.endpoints[index] = Endpoint::new(config(index));
        let gateway = &mut self.gateways[index];
        let (incarnation, stream, adopted) =
            (gateway.incarnation + 1, gateway.stream, std::mem::take(&mut gateway.adopted));
        *gateway = DialogSimGateway {
            incarnation,
            stream,
            is_alive: true,
            adopted,
            ..DialogSimGateway::new(index)
        };
        self.attach(index);
    }

    /// Resumes a paused gateway. If its lease expired during the pause, its calls may have failed
    /// over to other gateways. The gateway is then fenced: it sends no new in-dialog SIP requests
    /// until it learns which calls it still owns.
    pub(super) fn resume(&mut self, index: usize) {
        if !self.gateways[index].is_alive {
            return;
        }
        self.log(&format!("g{} resumes", index + 1));
        self.gateways[index].is_paused = false;
        if !self.gateways[index].attached {
            self.endpoints[index].set_fenced(TENANT, true);
        }
        for (from, bytes) in std::mem::take(&mut self.gateways[index].buffered) {
            self.deliver_to_gateway(from, index, bytes);
        }
        if !self.gateways[index].attached {
            self.attach(index);
        }
    }

    /// Registers the gateway with the state machine and sends it the instructions for all its call
    /// legs.
    fn attach(&mut self, index: usize) {
        self.gateways[index].stream += 1;
        self.gateways[index].attached = true;
        let (gateway, incarnation) =
            (DialogSimGateway::name(index), self.gateways[index].incarnation);
        let sip = format!("127.0.0.1:{}", 5060 + index);
        let _ = self.apply(Kind::AttachGateway(AttachGateway {
            gateway: gateway.clone(),
            incarnation,
            sip,
        }));
        let orders = self.tenant.leg_orders(&gateway, incarnation);
        let stream = self.gateways[index].stream;
        self.send_orders(index, stream, orders, true);
    }

    /// Delivers call leg instructions to a gateway after a random delay, without reordering them.
    pub(super) fn send_orders(
        &mut self,
        index: usize,
        stream: u64,
        orders: Vec<Order>,
        is_full_sync: bool,
    ) {
        let when = (self.now + self.rng.u64(1..40)).max(self.gateways[index].last_orders_at + 1);
        self.gateways[index].last_orders_at = when;
        self.schedule(
            when - self.now,
            DialogSimulationEvent::Orders { at: index, stream, orders, is_full_sync },
        );
    }

    fn submit(&mut self, index: usize, command: Kind) {
        let when = (self.now + self.rng.u64(1..40)).max(self.gateways[index].last_command_at + 1);
        self.gateways[index].last_command_at = when;
        let incarnation = self.gateways[index].incarnation;
        self.schedule(
            when - self.now,
            DialogSimulationEvent::Command { at: index, incarnation, command: Box::new(command) },
        );
    }

    /// Delivers a gateway's command to the state machine, even if the gateway has crashed since
    /// sending it. If the command is rejected because the gateway is not registered, it is retried
    /// later.
    pub(super) fn receive_command(&mut self, index: usize, incarnation: u64, command: Box<Kind>) {
        if self.gateways[index].incarnation != incarnation && matches!(*command, Kind::OfferCall(_))
        {
            return;
        }
        let verdict = self.apply((*command).clone());
        if verdict == Err(RejectionCode::UnknownGateway)
            && self.gateways[index].incarnation == incarnation
        {
            return self
                .schedule(200, DialogSimulationEvent::Command { at: index, incarnation, command });
        }
        let delay_ms = self.rng.u64(1..40);
        self.schedule(
            delay_ms,
            DialogSimulationEvent::CommandResult { at: index, incarnation, command, verdict },
        );
    }

    pub(super) fn handle_result(
        &mut self,
        index: usize,
        incarnation: u64,
        command: Kind,
        verdict: Result<(), RejectionCode>,
    ) {
        if self.gateways[index].incarnation != incarnation || !self.gateways[index].is_alive {
            return;
        }
        if self.gateways[index].is_paused {
            return self.schedule(
                100,
                DialogSimulationEvent::CommandResult {
                    at: index,
                    incarnation,
                    command: Box::new(command),
                    verdict,
                },
            );
        }
        let Err(code) = verdict else { return };
        match command {
            Kind::OfferCall(OfferCall { call, .. }) => {
                let leg = LegId { tenant: TENANT, call, leg: 1 };
                if code == RejectionCode::WrongState {
                    self.forget(index, leg)
                } else {
                    self.end(index, leg, 503)
                }
            }
            Kind::AnswerLeg(AnswerLeg { call, leg, .. })
            | Kind::ConfirmLeg(ConfirmLeg { call, leg, .. }) => {
                let leg = LegId { tenant: TENANT, call, leg };
                if code == RejectionCode::Stale {
                    self.forget(index, leg)
                } else {
                    self.end(index, leg, 480)
                }
            }
            Kind::EndLeg(EndLeg { call, leg, cause, .. }) if cause == i32::from(EndCause::Lost) => {
                let leg = LegId { tenant: TENANT, call, leg };
                if code == RejectionCode::Stale {
                    self.forget(index, leg)
                } else {
                    self.end(index, leg, 480)
                }
            }
            _ => {}
        }
    }

    fn forget(&mut self, index: usize, leg: LegId) {
        self.endpoints[index].forget_leg(leg);
        self.gateways[index].legs.remove(&leg);
        self.drain(index, "");
    }

    fn end(&mut self, index: usize, leg: LegId, status: u16) {
        let _ = self.endpoints[index].end(TimestampMs(self.now), leg, status, "over");
        self.drain(index, "");
    }

    // The following methods handle call leg instructions from the state machine.

    pub(super) fn handle_orders(
        &mut self,
        index: usize,
        stream: u64,
        orders: Vec<Order>,
        is_full_sync: bool,
    ) {
        if self.gateways[index].stream != stream || !self.gateways[index].is_alive {
            return;
        }
        if self.gateways[index].is_paused {
            return self.schedule(
                100,
                DialogSimulationEvent::Orders { at: index, stream, orders, is_full_sync },
            );
        }
        let ordered_legs: BTreeSet<LegId> = orders.iter().map(leg_of).collect();
        orders.into_iter().for_each(|order| self.apply_order(index, order));
        if is_full_sync {
            let legs = self.gateways[index].legs.iter();
            let lost = legs.filter(|(leg, state)| {
                !ordered_legs.contains(leg) && !state.has_ended && state.revision > 0
            });
            let lost: Vec<(LegId, u32)> =
                lost.map(|(leg, state)| (*leg, state.owner_epoch)).collect();
            for (leg, owner_epoch) in lost {
                self.submit(index, end_leg(leg, EndCause::Lost, 0, owner_epoch));
            }
            self.endpoints[index].set_fenced(TENANT, false);
            self.drain(index, "");
        }
    }

    fn apply_order(&mut self, index: usize, order: Order) {
        let (leg, now) = (leg_of(&order), TimestampMs(self.now));
        let known = self.gateways[index].legs.get(&leg).cloned();
        let yields = matches!(order.want, Some(LegInstruction::Yield(_)));
        if known.as_ref().is_some_and(|state| {
            order.tenure < state.owner_epoch || order.revision < state.revision
        }) && !yields
        {
            return;
        }
        if yields {
            if known.is_some_and(|state| state.owner_epoch <= order.tenure) {
                self.forget(index, leg);
            }
            return;
        }
        let is_same_epoch = known.as_ref().is_some_and(|state| state.owner_epoch == order.tenure);
        if let Some(takeover) = order.takeover.as_ref().filter(|_| !is_same_epoch) {
            self.endpoints[index].forget_leg(leg);
            let state = DialogLegState {
                owner_epoch: order.tenure,
                revision: order.revision,
                ..DialogLegState::default()
            };
            self.gateways[index].legs.insert(leg, state);
            if let Some(proto::v1::leg_failover::PendingInvite::Ring(ring)) = &takeover.rang {
                self.stats.cancelled_rings += 1;
                self.log(&format!(
                    "g{} cancels the previous gateway's INVITE for {leg:?}",
                    index + 1
                ));
                self.endpoints[index].cancel_foreign_invite(
                    now,
                    leg,
                    InviteParams::to(&ring.contact, media(index)),
                    &takeover.former_sip,
                    (0, "taken over"),
                );
                return self.drain(index, "");
            }
            self.stats.adopted += 1;
            self.gateways[index].adopted.insert(leg);
            let adopted = self.endpoints[index].adopt(now, leg, &takeover.passport);
            self.log(&format!("g{} adopts {leg:?}: {adopted:?}, {:?}", index + 1, order.want));
            match adopted {
                Ok(FailoverLegState::Established)
                    if !matches!(order.want, Some(LegInstruction::Gone(_))) =>
                {
                    let _ = self.endpoints[index].reoffer(now, leg, media(index));
                }
                Ok(FailoverLegState::Established) => {}
                Ok(FailoverLegState::Incoming) => {
                    self.update_leg(index, leg, |state| state.invite_pending = true)
                }
                Err(error) => {
                    self.violation.get_or_insert(format!("{leg:?} cannot be adopted: {error}"));
                }
            }
        }
        let new = !self.gateways[index].legs.contains_key(&leg);
        let state = self.gateways[index].legs.entry(leg).or_default();
        (state.owner_epoch, state.revision) = (order.tenure, order.revision);
        let (invite_pending, has_ended) = (state.invite_pending, state.has_ended);
        match order.want {
            _ if has_ended => {}
            Some(LegInstruction::Ring(ring)) if new => self.invite(
                index,
                leg,
                InviteParams {
                    caller: "5000".into(),
                    ..InviteParams::to(&ring.contact, media(index))
                },
            ),
            Some(LegInstruction::Ring(_)) => {}
            // The gateway had this call leg before it restarted and no longer has its SIP dialog,
            // so it reports the leg as lost.
            _ if new => self.submit(index, end_leg(leg, EndCause::Lost, 0, order.tenure)),
            Some(LegInstruction::Alert(_)) if invite_pending => {
                _ = self.endpoints[index].alert(now, leg)
            }
            Some(LegInstruction::Hear(_)) if invite_pending => {
                self.update_leg(index, leg, |state| state.invite_pending = false);
                let _ = self.endpoints[index].answer(now, leg, media(index));
            }
            Some(LegInstruction::Gone(gone)) => {
                self.end(index, leg, u16::try_from(gone.sip_status).unwrap_or(480))
            }
            _ => {}
        }
        self.drain(index, "");
    }

    fn update_leg(&mut self, index: usize, leg: LegId, change: impl FnOnce(&mut DialogLegState)) {
        change(self.gateways[index].legs.entry(leg).or_default());
    }

    // The following methods handle incoming SIP messages and events from the SIP endpoint.

    pub(super) fn deliver_to_gateway(&mut self, from: usize, index: usize, bytes: Vec<u8>) {
        if !self.gateways[index].is_alive {
            return;
        }
        if self.gateways[index].is_paused {
            return self.gateways[index].buffered.push((from, bytes));
        }
        match self.gateways[index]
            .relay
            .classify(transport_flow(from), &sip::MessageHead::read(&bytes))
        {
            StatelessProxyAction::Local => {
                self.endpoints[index].receive(
                    TimestampMs(self.now),
                    transport_flow(from),
                    &bytes,
                    &AllowAllDirectory,
                );
                self.drain(index, &super::call_id_of(&bytes));
            }
            StatelessProxyAction::Forward { flow, bytes }
            | StatelessProxyAction::Respond { flow, bytes } => self.send(index, flow, &bytes),
            StatelessProxyAction::Discard => {}
        }
    }

    pub(super) fn handle_gateway_effect(
        &mut self,
        index: usize,
        effect: EndpointEffect,
        call: &str,
    ) {
        match effect {
            EndpointEffect::Offered { leg, number, caller, dialog_state, .. } => {
                self.dialogs.entry(call.to_owned()).or_default().gateway_leg = Some(leg);
                self.update_leg(index, leg, |state| {
                    *state = DialogLegState {
                        owner_epoch: 1,
                        invite_pending: true,
                        ..DialogLegState::default()
                    }
                });
                let (gateway, incarnation) =
                    (DialogSimGateway::name(index), self.gateways[index].incarnation);
                let caller_name = String::new();
                self.submit(
                    index,
                    Kind::OfferCall(OfferCall {
                        call: leg.call,
                        gateway,
                        incarnation,
                        number,
                        caller,
                        caller_name,
                        passport: dialog_state,
                        ..OfferCall::default()
                    }),
                );
            }
            EndpointEffect::Answered { leg, dialog_state, .. } => {
                let owner_epoch = self.owner_epoch_of(index, leg);
                self.submit(
                    index,
                    Kind::AnswerLeg(AnswerLeg {
                        call: leg.call,
                        leg: leg.leg,
                        passport: dialog_state,
                        tenure: owner_epoch,
                        connected_ms: 0,
                    }),
                );
            }
            EndpointEffect::Confirmed { leg, dialog_state } => {
                let owner_epoch = self.owner_epoch_of(index, leg);
                self.submit(
                    index,
                    Kind::ConfirmLeg(ConfirmLeg {
                        call: leg.call,
                        leg: leg.leg,
                        passport: dialog_state,
                        tenure: owner_epoch,
                    }),
                );
            }
            EndpointEffect::Ended { leg, cause, status } => {
                self.on_leg_ended(index, leg, cause, status)
            }
            EndpointEffect::Stray { call, flow: from, bytes, .. } => {
                self.relay_stray(index, call, from, &bytes)
            }
            _ => {}
        }
    }

    fn owner_epoch_of(&self, index: usize, leg: LegId) -> u32 {
        self.gateways[index].legs.get(&leg).map_or(0, |state| state.owner_epoch)
    }

    fn on_leg_ended(&mut self, index: usize, leg: LegId, cause: sip::LegEndCause, status: u16) {
        self.log(&format!("g{} {leg:?} has ended: {cause:?} {status}", index + 1));
        let owner_epoch = self.owner_epoch_of(index, leg);
        self.update_leg(index, leg, |state| state.has_ended = true);
        let is_owner = self
            .tenant
            .owning_gateway(leg.call)
            .is_some_and(|(gateway, _)| gateway == DialogSimGateway::name(index));
        let gone =
            self.ended_legs.contains(&leg) || self.tenant.view_at(0).call(leg.call).is_none();
        let dialog =
            self.find_dialog(|dialog| dialog.gateway_leg == Some(leg)).copied().unwrap_or_default();
        if is_owner && dialog.established && !dialog.remote_hung_up && !gone {
            self.violation
                .get_or_insert(format!("{leg:?} was lost at g{}: {cause:?} {status}", index + 1));
        }
        let cause = match cause {
            sip::LegEndCause::Hangup => EndCause::Hangup,
            sip::LegEndCause::Cancelled => EndCause::Cancelled,
            sip::LegEndCause::Busy => EndCause::Busy,
            sip::LegEndCause::Rejected | sip::LegEndCause::Moved => EndCause::Rejected,
            sip::LegEndCause::NoAnswer => EndCause::NoAnswer,
            sip::LegEndCause::Unreachable => EndCause::Unreachable,
            sip::LegEndCause::Media => EndCause::Media,
            sip::LegEndCause::Ordered => EndCause::Ordered,
            sip::LegEndCause::Failed => EndCause::Failed,
        };
        self.submit(index, end_leg(leg, cause, u32::from(status), owner_epoch));
    }

    /// Forwards a SIP request for an unknown dialog to the gateway that owns the call, or rejects
    /// it if no other gateway does.
    fn relay_stray(&mut self, index: usize, call: u64, from: sip::TransportFlow, bytes: &[u8]) {
        let owner = self.tenant.owning_gateway(call).map(|(gateway, _)| gateway);
        let other = (0..GATEWAYS).find(|other| {
            *other != index && owner.as_deref() == Some(&DialogSimGateway::name(*other))
        });
        match other
            .map(|other| self.gateways[index].relay.forward(bytes, from, transport_flow(other)))
        {
            Some(
                StatelessProxyAction::Forward { flow, bytes }
                | StatelessProxyAction::Respond { flow, bytes },
            ) => self.send(index, flow, &bytes),
            Some(StatelessProxyAction::Local | StatelessProxyAction::Discard) => {}
            None => self.endpoints[index].reject_stray(TimestampMs(self.now), from, bytes),
        }
    }
}

fn leg_of(order: &Order) -> LegId {
    LegId { tenant: TENANT, call: order.call, leg: order.leg }
}

fn end_leg(leg: LegId, cause: EndCause, sip_status: u32, owner_epoch: u32) -> Kind {
    Kind::EndLeg(EndLeg {
        call: leg.call,
        leg: leg.leg,
        cause: cause.into(),
        sip_status,
        tenure: owner_epoch,
        moved_to: Vec::new(),
        sound: None,
        ..EndLeg::default()
    })
}
