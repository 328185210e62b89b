//! Simulates a gateway without using SIP. Like the real gateway, it carries out the shard's
//! instructions (`Order` messages), such as ringing or bridging a call leg.
//!
//! It also simulates failover. It takes over call legs from other gateways, and forgets a leg
//! without hanging up when another gateway takes that leg over.

mod campaign_legs;
mod playback_and_recording;

use std::collections::{BTreeMap, VecDeque};

use proto::v1::{
    AnswerLeg, ConfirmLeg, DialOut, EndCause, EndLeg, OfferCall, Order, RecordLeg, RejectionCode,
    WatchRequest, command::Kind, order::LegInstruction,
};

use crate::{
    injected_bugs::Mutant,
    shard_connection::{
        CommandOriginTag, ShardConnection, ShardConnectionEvent,
        ShardNetworkRequest as WireRequest, TENANT,
    },
    simulated_users::{AgentStateChange, CallLegKey, SimulatedUserEvent},
    simulation_scenario::{Micros, OUTBOUND_AGENT, OUTSIDE_NUMBER, SECOND},
};
use playback_and_recording::GatewayAudioState;

/// Time for which a simulated gateway remembers an ended call leg after the shard has acknowledged
/// its end.
const TOMBSTONE_US: Micros = 2 * SECOND;
const CALLER: u32 = 1;
/// How long the gateway waits for the shard's first instruction about a newly accepted call. If
/// none arrives, the gateway reports the call as lost.
const ORDER_TIMEOUT_US: Micros = SECOND;
/// The first byte of the simulated SIP dialog state for a call whose INVITE has not been answered
/// yet.
const EARLY: u8 = 1;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LegAcceptanceStatus {
    /// The gateway has reported the new call to the shard with `OfferCall` and is waiting for the
    /// result.
    Offered,
    /// The shard has accepted the call leg or has sent an instruction for it.
    Accepted,
    /// The shard rejected the `OfferCall` command for this new call.
    Rejected,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum LegAudioSource {
    Nothing,
    Ringing,
    Prompt,
    Leg(u32),
}

#[derive(Debug)]
struct SimulatedLegState {
    generation: u32,
    seen_in_epoch: u32,
    revision: u64,
    status: LegAcceptanceStatus,
    owner_epoch: u32,
    order: Option<LegInstruction>,
    answered: bool,
    has_ended: bool,
    audio_source: LegAudioSource,
    /// The sequence number of the latest announcement that was started on this call leg.
    announcement_number: u32,
    recording_number: u32,
    call_recording: Option<RecordLeg>,
}

/// The outcome of a command as this gateway received it.
#[derive(Debug)]
pub(crate) struct CommandAck {
    pub(crate) id: (u64, u64),
    pub(crate) verdict: Result<(), RejectionCode>,
}

/// The effects that a gateway produced in response to its inputs.
#[derive(Debug, Default)]
pub(crate) struct SimulatedGatewayOutput {
    pub(crate) network_requests: Vec<WireRequest>,
    pub(crate) user_events: Vec<SimulatedUserEvent>,
    pub(crate) acks: Vec<CommandAck>,
    /// Calls in which more than one agent is bridged to the caller, each with the number of agents.
    pub(crate) overbridged_calls: Vec<(u64, usize)>,
}

/// A simulated gateway process. A restart creates a new instance.
#[derive(Debug)]
pub(crate) struct SimulatedGateway {
    name: String,
    incarnation: u64,
    connection: ShardConnection,
    legs: BTreeMap<CallLegKey, SimulatedLegState>,
    epoch: u32,
    generations: u32,
    tombstones: VecDeque<(Micros, CallLegKey, u32)>,
    /// New calls that the shard has accepted, each with the deadline by which the shard's first
    /// instruction for it must arrive.
    order_deadlines: VecDeque<(Micros, CallLegKey, u32)>,
    audio: GatewayAudioState,
    /// Whether each campaign leg that this process was ordered to dial has been dialled.
    campaign_legs: BTreeMap<CallLegKey, bool>,
    now_us: Micros,
    mutant: Option<Mutant>,
    out: SimulatedGatewayOutput,
}

impl SimulatedGateway {
    pub(crate) fn new(
        index: usize,
        incarnation_count: u64,
        nodes: usize,
        mutant: Option<Mutant>,
    ) -> Self {
        let name = format!("g{}", index + 1);
        // The incarnation number identifies one run of a gateway process. The constants are
        // arbitrary; the result only has to differ for each gateway and each restart.
        let incarnation = 0x6000 + (index as u64) * 0x100 + incarnation_count;
        let request = WatchRequest {
            shard: TENANT,
            gateway: name.clone(),
            incarnation,
            sip: format!("10.0.1.{index}:5060"),
        };
        let connection = ShardConnection::new(
            request,
            nodes,
            0x5e00_0000 + incarnation,
            incarnation * 0x1_0000,
            mutant,
        );
        Self {
            name,
            incarnation,
            connection,
            legs: BTreeMap::new(),
            epoch: 0,
            generations: 0,
            tombstones: VecDeque::new(),
            order_deadlines: VecDeque::new(),
            audio: GatewayAudioState::default(),
            campaign_legs: BTreeMap::new(),
            now_us: 0,
            mutant,
            out: SimulatedGatewayOutput::default(),
        }
    }

    /// Returns the network requests and user events produced since this method was last called.
    pub(crate) fn take_output(&mut self, now_us: Micros) -> SimulatedGatewayOutput {
        self.now_us = now_us;
        loop {
            self.end_stale_recordings();
            let (requests, events) = self.connection.take_output();
            self.out.network_requests.extend(requests);
            if events.is_empty() {
                return std::mem::take(&mut self.out);
            }
            events.into_iter().for_each(|events| self.handle_event(now_us, events));
        }
    }

    pub(crate) fn next_us(&self) -> Option<Micros> {
        let tombstone = self.tombstones.front().map(|(at_us, _, _)| *at_us);
        let deadline = self.order_deadlines.front().map(|(at_us, _, _)| *at_us);
        self.connection
            .next_us()
            .into_iter()
            .chain(tombstone)
            .chain(deadline)
            .chain(self.audio.next_us())
            .min()
    }

    pub(crate) fn wake(&mut self, now_us: Micros) {
        self.now_us = now_us;
        self.poll_audio();
        while self.tombstones.front().is_some_and(|(at_us, _, _)| *at_us <= now_us) {
            let Some((_, key, generation)) = self.tombstones.pop_front() else { break };
            if self.legs.get(&key).is_some_and(|leg| leg.generation == generation) {
                self.legs.remove(&key);
            }
        }
        while self.order_deadlines.front().is_some_and(|(at_us, _, _)| *at_us <= now_us) {
            let Some((_, key, generation)) = self.order_deadlines.pop_front() else { break };
            // Finds a new call that the shard accepted but never sent an instruction for. This
            // happens when the INVITE was a duplicate and another gateway already owns the call.
            let is_unordered = |leg: &&SimulatedLegState| {
                leg.generation == generation && !leg.has_ended && leg.revision == 0
            };
            if !self.legs.get(&key).as_ref().is_some_and(is_unordered) {
                continue;
            }
            if self.connection.is_in_sync() {
                self.report_lost(key);
            } else {
                // The gateway is reconnecting to the shard and cannot receive instructions, so it
                // waits longer before reporting the new call as lost.
                self.order_deadlines.push_back((now_us + ORDER_TIMEOUT_US, key, generation));
            }
        }
        self.connection.wake(now_us);
    }

    pub(crate) const fn connection(&mut self) -> &mut ShardConnection {
        &mut self.connection
    }

    /// Returns the keys of all legs that have not ended.
    pub(crate) fn active_legs(&self) -> impl Iterator<Item = CallLegKey> + '_ {
        self.legs.iter().filter(|(_, leg)| !leg.has_ended).map(|(key, _)| *key)
    }

    /// Returns the recording order of each leg that has one, and whether the shard has confirmed the
    /// leg since the gateway last reconnected.
    pub(crate) fn recorded_legs(&self) -> impl Iterator<Item = (RecordLeg, bool)> + '_ {
        let legs = self.legs.values().filter(|leg| !leg.has_ended);
        legs.filter_map(|leg| Some((leg.call_recording?, leg.seen_in_epoch == self.epoch)))
    }

    /// Returns whether the gateway has no legs, recordings or pending commands.
    pub(crate) fn is_idle(&self) -> bool {
        self.connection.pending() == 0
            && self.active_legs().next().is_none()
            && self.audio.is_idle()
    }

    // The following methods handle the actions of simulated callers and agents.

    pub(crate) fn dial(&mut self, call: u64, caller: String, number: String) {
        let key = (call, CALLER);
        let generation = self.insert(key, LegAcceptanceStatus::Offered, 0, 1);
        self.submit_offer(call, caller, number, CommandOriginTag::Offer(key, generation));
    }

    fn submit_offer(&mut self, call: u64, caller: String, number: String, tag: CommandOriginTag) {
        let (gateway, incarnation) = (self.name.clone(), self.incarnation);
        let agent = if number == OUTSIDE_NUMBER { OUTBOUND_AGENT } else { "" }.to_owned();
        let offer = OfferCall {
            call,
            agent,
            gateway,
            incarnation,
            number,
            caller_name: caller.clone(),
            caller,
            passport: vec![EARLY; 8],
            ..OfferCall::default()
        };
        self.connection.submit(Kind::OfferCall(offer), tag);
    }

    /// Handles a retransmitted INVITE by submitting `OfferCall` again. A real SIP stack would
    /// absorb the retransmission, but the shard must tolerate the repeated command.
    pub(crate) fn retransmit(&mut self, call: u64, caller: String, number: String) {
        if self.holds((call, CALLER)) {
            let call = if self.mutant == Some(Mutant::DuplicateCall) {
                call + 0x1000_0000_0000
            } else {
                call
            };
            self.submit_offer(call, caller, number, CommandOriginTag::Nothing);
        }
    }

    pub(crate) fn change_agent_state(
        &mut self,
        agent: String,
        number: u64,
        change: AgentStateChange,
    ) {
        let tag = CommandOriginTag::AgentState(agent.clone(), number);
        let kind = match change {
            AgentStateChange::LogIn => Kind::LogInAgent(proto::v1::LogInAgent { agent }),
            AgentStateChange::LogOut => Kind::LogOutAgent(proto::v1::LogOutAgent { agent }),
            AgentStateChange::Ready => Kind::MakeAgentReady(proto::v1::MakeAgentReady { agent }),
            AgentStateChange::NotReady => Kind::MakeAgentNotReady(proto::v1::MakeAgentNotReady {
                agent,
                reason: "break".into(),
            }),
        };
        self.connection.submit(kind, tag);
    }

    /// Submits an agent's disposition (outcome code) for a call. The disposition's note contains
    /// the call ID, so that the invariant checker can verify that it was stored on the right call.
    pub(crate) fn set_disposition(&mut self, agent: String, call: u64) {
        let set = proto::v1::SetDisposition {
            agent,
            call_id: call,
            note: acd::tenant_views::id_to_hex(call),
            ..Default::default()
        };
        self.connection.submit(Kind::SetDisposition(set), CommandOriginTag::Nothing);
    }

    pub(crate) fn clear(&mut self, call: u64) {
        self.connection.submit(
            Kind::ClearCall(proto::v1::ClearCall { call, by: "boss".into() }),
            CommandOriginTag::Nothing,
        );
    }

    pub(crate) fn answer(&mut self, key: CallLegKey) {
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| !leg.has_ended) else { return };
        leg.answered = true;
        let tag = CommandOriginTag::Answer(key, leg.generation);
        self.connection.submit(
            Kind::AnswerLeg(AnswerLeg {
                call: key.0,
                leg: key.1,
                passport: vec![7; 8],
                tenure: leg.owner_epoch,
                connected_ms: 0,
            }),
            tag,
        );
        self.reconcile(key);
    }

    pub(crate) fn reject(&mut self, key: CallLegKey, status: u32) {
        let cause = match status {
            486 => EndCause::Busy,
            603 => EndCause::Rejected,
            _ => EndCause::Unreachable,
        };
        self.end_leg_with_status(key, cause, status);
    }

    pub(crate) fn hang_up(&mut self, key: CallLegKey) {
        let Some(leg) = self.legs.get(&key).filter(|leg| !leg.has_ended) else { return };
        let cause = if leg.answered { EndCause::Hangup } else { EndCause::Cancelled };
        self.end_leg(key, cause);
    }

    pub(crate) fn holds(&self, key: CallLegKey) -> bool {
        self.legs.get(&key).is_some_and(|leg| !leg.has_ended)
    }

    // The following methods handle events from the connection to the shard.

    fn handle_event(&mut self, now_us: Micros, events: ShardConnectionEvent) {
        match events {
            ShardConnectionEvent::Watching => self.epoch += 1,
            ShardConnectionEvent::Orders(orders) => {
                orders.into_iter().for_each(|order| self.handle_order(order))
            }
            ShardConnectionEvent::InSync => self.handle_full_sync(),
            ShardConnectionEvent::Outcome { id, tag, verdict } => {
                self.out.acks.push(CommandAck { id, verdict });
                self.handle_outcome(now_us, tag, verdict);
            }
        }
    }

    fn handle_outcome(
        &mut self,
        now_us: Micros,
        tag: CommandOriginTag,
        verdict: Result<(), RejectionCode>,
    ) {
        let epoch = self.epoch;
        match tag {
            CommandOriginTag::Offer(key, generation) => {
                let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.generation == generation)
                else {
                    return;
                };
                match verdict {
                    Ok(()) => {
                        leg.status = LegAcceptanceStatus::Accepted;
                        leg.seen_in_epoch = epoch;
                        self.order_deadlines.push_back((
                            now_us + ORDER_TIMEOUT_US,
                            key,
                            generation,
                        ));
                    }
                    Err(_) if leg.has_ended => {}
                    // The shard rejected the incoming call because another gateway already owns it.
                    // A real gateway would relay the INVITE there; the simulated one just forgets
                    // the call leg.
                    Err(RejectionCode::WrongState) => _ = self.legs.remove(&key),
                    Err(_) => {
                        leg.status = LegAcceptanceStatus::Rejected;
                        self.end_leg(key, EndCause::Rejected);
                    }
                }
            }
            CommandOriginTag::Answer(key, generation) => {
                let is_active = self
                    .legs
                    .get(&key)
                    .is_some_and(|leg| leg.generation == generation && !leg.has_ended);
                if is_active && verdict == Err(RejectionCode::Stale) {
                    self.legs.remove(&key);
                } else if is_active && verdict.is_err() {
                    self.end_leg(key, EndCause::Ordered);
                }
            }
            CommandOriginTag::End(key, generation) if verdict == Err(RejectionCode::Stale) => {
                self.forget(key, generation)
            }
            CommandOriginTag::End(key, generation) => {
                self.tombstones.push_back((now_us + TOMBSTONE_US, key, generation))
            }
            CommandOriginTag::Lost(key, generation) => {
                if verdict != Err(RejectionCode::Stale)
                    && self.legs.get(&key).is_some_and(|leg| leg.generation == generation)
                {
                    self.out.user_events.push(SimulatedUserEvent::Ended(key));
                }
                self.forget(key, generation);
            }
            CommandOriginTag::AgentState(agent, number) => {
                self.out.user_events.push(SimulatedUserEvent::StateChangeResult {
                    agent,
                    number,
                    accepted: verdict.is_ok(),
                });
            }
            CommandOriginTag::LostRecording(index) => {
                self.handle_recording_outcome(now_us, index, verdict)
            }
            CommandOriginTag::Nothing => {}
        }
    }

    fn handle_full_sync(&mut self) {
        let epoch = self.epoch;
        let lost: Vec<_> = self
            .legs
            .iter()
            .filter(|(_, leg)| {
                leg.seen_in_epoch != epoch
                    && !leg.has_ended
                    && leg.status != LegAcceptanceStatus::Offered
            })
            .map(|(key, _)| *key)
            .collect();
        // These call legs were missing from the shard's complete list of instructions. They are
        // reported as lost instead of being hung up, because another gateway may own them now.
        for key in lost {
            if self.mutant == Some(Mutant::StaleGatewayHangUp) {
                self.end_leg(key, EndCause::Hangup);
            } else {
                self.report_lost(key);
            }
        }
    }

    fn report_lost(&mut self, key: CallLegKey) {
        let Some(leg) = self.legs.get(&key) else { return };
        let (generation, owner_epoch) = (leg.generation, leg.owner_epoch);
        let (call, leg, cause) = (key.0, key.1, EndCause::Lost.into());
        let end = EndLeg { call, leg, cause, tenure: owner_epoch, ..EndLeg::default() };
        self.connection.submit(Kind::EndLeg(end), CommandOriginTag::Lost(key, generation));
    }

    fn forget(&mut self, key: CallLegKey, generation: u32) {
        if self.legs.get(&key).is_some_and(|leg| leg.generation == generation) {
            self.legs.remove(&key);
        }
    }

    /// Returns the call leg's owner epoch, a fencing token that increases with each gateway
    /// failover. If several gateways have the same leg, the one with the highest epoch is its
    /// owner.
    pub(crate) fn owner_epoch(&self, key: CallLegKey) -> u32 {
        self.legs.get(&key).filter(|leg| !leg.has_ended).map_or(0, |leg| leg.owner_epoch)
    }

    /// Returns whether the shard has confirmed that this gateway handles the call leg. Receiving
    /// the INVITE is not enough, because it may be a retransmission for a call that another gateway
    /// handles.
    pub(crate) fn is_known(&self, key: CallLegKey) -> bool {
        self.legs.get(&key).is_some_and(|leg| leg.status == LegAcceptanceStatus::Accepted)
    }

    fn handle_order(&mut self, order: Order) {
        let (key, epoch) = ((order.call, order.leg), self.epoch);
        let Some(leg) = self.legs.get_mut(&key) else { return self.handle_new_leg(order) };
        if order.tenure < leg.owner_epoch {
            return;
        }
        if matches!(order.want, Some(LegInstruction::Yield(_))) {
            self.legs.remove(&key);
            return;
        }
        if order.tenure > leg.owner_epoch && order.takeover.is_some() {
            // The call leg failed over to another gateway and is now coming back. The stale local
            // state is discarded, and the leg is taken over like a new one.
            self.legs.remove(&key);
            return self.handle_new_leg(order);
        }
        leg.owner_epoch = order.tenure;
        leg.seen_in_epoch = epoch;
        if leg.has_ended || order.revision < leg.revision {
            return;
        }
        leg.revision = order.revision;
        leg.call_recording = order.call_recording;
        leg.status = LegAcceptanceStatus::Accepted;
        if order.want.is_some() {
            leg.order = order.want;
        }
        self.reconcile(key);
        let bridged = self.bridged_agents(key.0);
        if bridged > 1 {
            self.out.overbridged_calls.push((key.0, bridged));
        }
    }

    /// Counts the answered agent legs that the shard has told this gateway to bridge to the call's
    /// caller.
    fn bridged_agents(&self, call: u64) -> usize {
        let legs = self.legs.range((call, CALLER + 1)..=(call, u32::MAX)).map(|(_, leg)| leg);
        let to_caller = |want: &LegInstruction| {
            want.audio_sources().is_some_and(|hear| hear.legs.iter().any(|leg| leg.leg == CALLER))
        };
        let bridged = |leg: &&SimulatedLegState| {
            leg.answered && !leg.has_ended && leg.order.as_ref().is_some_and(to_caller)
        };
        legs.filter(bridged).count()
    }

    fn handle_new_leg(&mut self, order: Order) {
        let key = (order.call, order.leg);
        if let Some(takeover) = order.takeover {
            self.insert(key, LegAcceptanceStatus::Accepted, order.revision, order.tenure);
            self.legs.entry(key).and_modify(|leg| leg.call_recording = order.call_recording);
            return self.adopt(key, order.want, &takeover.passport);
        }
        match order.want {
            Some(LegInstruction::Yield(_)) => {}
            Some(LegInstruction::Ring(ring)) => {
                self.insert(key, LegAcceptanceStatus::Accepted, order.revision, order.tenure);
                if !self.holds((key.0, CALLER)) && self.legs.contains_key(&(key.0, CALLER)) {
                    return self.end_leg(key, EndCause::Ordered);
                }
                if let Some(leg) = self.legs.get_mut(&key) {
                    leg.order = Some(LegInstruction::Ring(ring.clone()));
                }
                self.out.user_events.push(SimulatedUserEvent::Ringing(ring.agent, key));
                if ring.auto_answer {
                    self.out.user_events.push(SimulatedUserEvent::AutoAnswerRequested(key));
                }
            }
            Some(LegInstruction::Dial(DialOut { target, campaign: Some(campaign), .. })) => {
                self.insert(key, LegAcceptanceStatus::Accepted, order.revision, order.tenure);
                self.dial_contact(key, target, campaign);
            }
            // An outbound call to an external number is answered immediately in the simulation.
            Some(LegInstruction::Dial(_)) => {
                self.insert(key, LegAcceptanceStatus::Accepted, order.revision, order.tenure);
                self.answer(key);
            }
            Some(_) => {
                self.insert(key, LegAcceptanceStatus::Accepted, order.revision, order.tenure);
                self.end_leg(key, EndCause::Lost);
            }
            None => {}
        }
    }

    /// Takes over a leg from another gateway.
    fn adopt(&mut self, key: CallLegKey, want: Option<LegInstruction>, dialog_state: &[u8]) {
        if matches!(want, Some(LegInstruction::Gone(_))) {
            return self.end_leg(key, EndCause::Ordered);
        }
        let Some(leg) = self.legs.get_mut(&key).filter(|_| !dialog_state.is_empty()) else {
            return self.end_leg(key, EndCause::Lost);
        };
        leg.order = want;
        leg.answered = dialog_state[0] != EARLY;
        let (answered, owner_epoch) = (leg.answered, leg.owner_epoch);
        self.out.user_events.push(SimulatedUserEvent::Adopted(key));
        if answered {
            let confirm =
                ConfirmLeg { call: key.0, leg: key.1, passport: vec![9; 8], tenure: owner_epoch };
            self.connection.submit(Kind::ConfirmLeg(confirm), CommandOriginTag::Nothing);
        }
        self.reconcile(key);
    }

    fn reconcile(&mut self, key: CallLegKey) {
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| !leg.has_ended) else { return };
        match leg.order.clone() {
            Some(LegInstruction::Alert(_)) if leg.audio_source == LegAudioSource::Nothing => {
                leg.audio_source = LegAudioSource::Ringing;
                self.out.user_events.push(SimulatedUserEvent::Waiting(key.0));
            }
            Some(LegInstruction::Gone(_)) => self.end_leg(key, EndCause::Ordered),
            Some(want) => {
                if let Some(hear) = want.audio_sources().filter(|_| self.ensure_answered(key)) {
                    self.play(key, &hear);
                }
            }
            None => {}
        }
    }

    fn ensure_answered(&mut self, key: CallLegKey) -> bool {
        let Some(leg) = self.legs.get_mut(&key) else { return false };
        if !leg.answered && key.1 == CALLER {
            leg.answered = true;
            let confirm = ConfirmLeg {
                call: key.0,
                leg: key.1,
                passport: vec![9; 8],
                tenure: leg.owner_epoch,
            };
            self.connection.submit(Kind::ConfirmLeg(confirm), CommandOriginTag::Nothing);
            return true;
        }
        leg.answered
    }

    fn set_audio_source(&mut self, key: CallLegKey, source: LegAudioSource) {
        if let Some(leg) = self.legs.get_mut(&key) {
            leg.audio_source = source;
        }
    }

    fn bridge(&mut self, key: CallLegKey, other: u32) {
        let partner = (key.0, other);
        let open =
            |key: &CallLegKey| self.legs.get(key).is_some_and(|leg| leg.answered && !leg.has_ended);
        let already =
            self.legs.get(&key).is_some_and(|leg| leg.audio_source == LegAudioSource::Leg(other));
        if already || !open(&key) || !open(&partner) {
            return;
        }
        self.set_audio_source(key, LegAudioSource::Leg(other));
        self.set_audio_source(partner, LegAudioSource::Leg(key.1));
        self.out
            .user_events
            .extend([SimulatedUserEvent::Connected(key), SimulatedUserEvent::Connected(partner)]);
    }

    fn insert(
        &mut self,
        key: CallLegKey,
        status: LegAcceptanceStatus,
        revision: u64,
        owner_epoch: u32,
    ) -> u32 {
        self.generations += 1;
        let (generation, seen) = (self.generations, self.epoch);
        let leg = SimulatedLegState {
            generation,
            seen_in_epoch: seen,
            revision,
            status,
            owner_epoch,
            order: None,
            answered: false,
            has_ended: false,
            audio_source: LegAudioSource::Nothing,
            announcement_number: 0,
            recording_number: 0,
            call_recording: None,
        };
        self.legs.insert(key, leg);
        generation
    }

    fn end_leg(&mut self, key: CallLegKey, cause: EndCause) {
        self.end_leg_with_status(key, cause, 0);
    }

    fn end_leg_with_status(&mut self, key: CallLegKey, cause: EndCause, sip_status: u32) {
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| !leg.has_ended) else { return };
        leg.has_ended = true;
        let (generation, known, owner_epoch) =
            (leg.generation, leg.status != LegAcceptanceStatus::Rejected, leg.owner_epoch);
        self.out.user_events.push(SimulatedUserEvent::Ended(key));
        if !known {
            self.legs.remove(&key);
            return;
        }
        if self.mutant == Some(Mutant::UnreportedHangUp)
            && cause == EndCause::Hangup
            && key.1 == CALLER
        {
            return;
        }
        let end = EndLeg {
            call: key.0,
            leg: key.1,
            cause: cause.into(),
            sip_status,
            tenure: owner_epoch,
            not_dialled: self.campaign_legs.get(&key) == Some(&false),
            ..EndLeg::default()
        };
        self.connection.submit(Kind::EndLeg(end), CommandOriginTag::End(key, generation));
    }
}
