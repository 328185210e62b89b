//! Handles the simulation events of gateways, callers and agents.

use proto::v1::CallDetail;

use super::{SimulatedSystem, SimulationEvent};
use crate::{
    invariants::{InvariantCheckResult, ensure_invariant},
    shard_connection::ShardNetworkRequest,
    simulated_gateway::SimulatedGateway,
    simulated_network::{GatewayToNodeMessage, NodeToGatewayMessage},
    simulated_users::{CallLegKey, SimulatedUserAction, SimulatedUserEvent},
    simulation_scenario::{MILLI, Micros},
};

/// Keep-alive timeout after which a node closes the connection to an unresponsive gateway.
const KEEP_ALIVE_TIMEOUT_US: Micros = 850 * MILLI;

impl SimulatedSystem {
    pub(super) fn start_gateway(&mut self, gateway_index: usize) {
        let nodes = self.nodes.len();
        let slot = &mut self.gateways[gateway_index];
        slot.incarnation += 1;
        slot.buffered_digits.clear();
        slot.since_us = self.now_us;
        slot.gateway =
            Some(SimulatedGateway::new(gateway_index, slot.incarnation, nodes, self.mutant));
        self.log(|| format!("g{} starts", gateway_index + 1));
        self.schedule(1, SimulationEvent::GatewayWake { gateway: gateway_index });
    }

    /// Simulates a gateway crash. The gateway's calls lose their audio, and it sends no notice to
    /// the shard.
    pub(super) fn kill_gateway(&mut self, gateway_index: usize) {
        let Some(mut gateway) = self.gateways[gateway_index].gateway.take() else { return };
        if let Some(captures) = &mut self.captures {
            captures.lose_captures(gateway_index, self.now_us);
        }
        // The nodes already have the voicemail audio that the killed gateway recorded so far, so
        // those partial voicemails are still reported to the shard.
        let recordings = gateway.abandon_recordings(self.now_us);
        if let Some(admin_gateway) = self.gateways.last_mut().and_then(|slot| slot.gateway.as_mut())
        {
            recordings
                .into_iter()
                .filter(|recording| recording.length_ms > 0)
                .for_each(|recording| admin_gateway.report_lost_recording(self.now_us, recording));
        }
        self.wake_gateway_later(self.gateways.len() - 1);
        self.gateways[gateway_index].since_us = self.now_us;
        let closes_sockets = self.rng.bool();
        for session in self.sessions_of(gateway_index) {
            if closes_sockets {
                self.schedule(MILLI, SimulationEvent::ConnectionClosed { session });
            } else {
                self.break_after_delay(session);
            }
        }
    }

    pub(super) fn sessions_of(&self, gateway_index: usize) -> Vec<u64> {
        let own_connections = self
            .network
            .connections
            .iter()
            .filter(|(_, connection)| connection.gateway == gateway_index);
        own_connections.map(|(session, _)| *session).collect()
    }

    pub(super) fn wake_gateway(&mut self, gateway_index: usize) {
        if self.gateways[gateway_index].wake_us.is_some_and(|at_us| at_us <= self.now_us) {
            self.gateways[gateway_index].wake_us = None;
        }
        let now_us = self.now_us;
        // A paused gateway is skipped here, because `resume_gateway` schedules its next wake-up.
        if let Some(gateway) = self.gateways[gateway_index].running() {
            gateway.wake(now_us);
        }
    }

    /// Freezes a gateway. If the freeze outlasts the keep-alive timeout, the nodes close its
    /// connections.
    pub(super) fn freeze_gateway(&mut self, gateway_index: usize, until_us: Micros) {
        self.gateways[gateway_index].frozen_until_us = Some(until_us);
        self.gateways[gateway_index].sessions = self.sessions_of(gateway_index);
        if until_us > self.now_us + KEEP_ALIVE_TIMEOUT_US {
            for session in self.sessions_of(gateway_index) {
                self.schedule(KEEP_ALIVE_TIMEOUT_US, SimulationEvent::ConnectionClosed { session });
            }
        }
    }

    /// Resumes a frozen gateway and delivers the events that it missed.
    pub(super) fn resume_gateway(&mut self, gateway_index: usize) {
        self.gateways[gateway_index].frozen_until_us = None;
        let sessions = std::mem::take(&mut self.gateways[gateway_index].sessions);
        let open = self.sessions_of(gateway_index);
        let (now_us, digits) =
            (self.now_us, std::mem::take(&mut self.gateways[gateway_index].buffered_digits));
        let Some(gateway) = &mut self.gateways[gateway_index].gateway else { return };
        digits.into_iter().for_each(|(leg, key)| gateway.send_digit(leg, key));
        for session in sessions.into_iter().filter(|session| !open.contains(session)) {
            gateway.connection().handle_close(now_us, session);
        }
        let hung_up_legs: Vec<CallLegKey> =
            gateway.active_legs().filter(|leg| self.checker.hung_up.contains(leg)).collect();
        hung_up_legs.into_iter().for_each(|leg| gateway.hang_up(leg));
        self.schedule(1, SimulationEvent::GatewayWake { gateway: gateway_index });
    }

    pub(super) fn deliver_to_gateway(&mut self, session: u64, message: NodeToGatewayMessage) {
        let Some(connection) =
            self.network.connections.get(&session).filter(|connection| !connection.broken)
        else {
            return;
        };
        let (gateway_index, incarnation, node) =
            (connection.gateway, connection.gateway_incarnation, connection.node);
        let to = self.network.gateway_index(gateway_index);
        if self.is_dropped_by_partition(node, to) {
            return self.break_after_delay(session);
        }
        if let Some(until_us) = self.gateways[gateway_index].frozen_until_us {
            return self.schedule_at(
                until_us.max(self.now_us) + 1,
                SimulationEvent::ToGateway { session, message },
            );
        }
        let now_us = self.now_us;
        let Some(gateway) = self.gateways[gateway_index].with_incarnation(incarnation) else {
            return;
        };
        match message {
            NodeToGatewayMessage::Reply(reply) => {
                gateway.connection().handle_watch_reply(now_us, session, reply)
            }
            NodeToGatewayMessage::Outcomes(outcomes) => {
                gateway.connection().handle_outcomes(now_us, session, outcomes)
            }
            NodeToGatewayMessage::Closed => gateway.connection().handle_close(now_us, session),
        }
    }

    /// Notifies both the gateway and the node that the connection between them is broken.
    pub(super) fn break_session(&mut self, session: u64) {
        let Some(connection) = self.network.connections.get(&session) else { return };
        let gateway_index = connection.gateway;
        // A paused gateway is skipped here, because `resume_gateway` tells it about connections
        // that have closed.
        if let Some(gateway) = self.gateways[gateway_index].running() {
            gateway.connection().handle_close(self.now_us, session);
        }
        self.close_session(session);
    }

    /// Collects a gateway's pending output, sends its messages over the simulated network, and
    /// checks what it did against the invariants.
    pub(super) fn settle_gateway(&mut self, gateway_index: usize) -> InvariantCheckResult {
        let now_us = self.now_us;
        let Some(gateway) = self.gateways[gateway_index].running() else { return Ok(()) };
        let out = gateway.take_output(now_us);
        for request in out.network_requests {
            self.handle_connection_request(gateway_index, request);
        }
        if let Some((call, agents)) = out.overbridged_calls.first() {
            ensure_invariant!(
                false,
                OneAgentPerCall,
                "g{} bridged {agents} agents to the caller of call {call:x}",
                gateway_index + 1
            );
        }
        for ack in out.acks {
            self.statistics.acknowledged += 1;
            self.check_applied_entries()?;
            self.checker.check_outcome(ack.id, ack.verdict)?;
        }
        for event in out.user_events {
            self.handle_gateway_event(gateway_index, &event)?;
        }
        self.wake_gateway_later(gateway_index);
        Ok(())
    }

    /// Passes all applied Raft entries to the invariant checker, which must know an entry before it
    /// can verify a response that depends on it.
    pub(super) fn check_applied_entries(&mut self) -> InvariantCheckResult {
        for entry in self.applied_entries.take() {
            self.checker.check_applied(self.now_us, &entry)?;
        }
        Ok(())
    }

    fn handle_gateway_event(
        &mut self,
        gateway_index: usize,
        event: &SimulatedUserEvent,
    ) -> InvariantCheckResult {
        self.log(|| match event {
            SimulatedUserEvent::Waiting(call) => {
                format!("call {call:x} is waiting (g{})", gateway_index + 1)
            }
            SimulatedUserEvent::PromptStarted(call, parts) => {
                format!("call {call:x} hears the prompts {parts:?} (g{})", gateway_index + 1)
            }
            SimulatedUserEvent::RecordingStarted(call) => {
                format!("call {call:x} starts recording a voicemail (g{})", gateway_index + 1)
            }
            SimulatedUserEvent::Connected((call, leg)) => {
                format!("leg {call:x}/{leg} is connected")
            }
            SimulatedUserEvent::Ended((call, leg)) => {
                format!("leg {call:x}/{leg} ends (g{})", gateway_index + 1)
            }
            SimulatedUserEvent::Adopted((call, leg)) => {
                format!("leg {call:x}/{leg} fails over to g{}", gateway_index + 1)
            }
            SimulatedUserEvent::Ringing(agent, (call, leg)) => {
                format!("leg {call:x}/{leg} rings agent {agent} (g{})", gateway_index + 1)
            }
            SimulatedUserEvent::AutoAnswerRequested((call, leg)) => {
                format!("leg {call:x}/{leg} requests auto-answer")
            }
            SimulatedUserEvent::ContactDialled(number, (call, leg)) => {
                format!("leg {call:x}/{leg} dials {number} (g{})", gateway_index + 1)
            }
            SimulatedUserEvent::StateChangeResult { agent, number, accepted } => {
                let result = if *accepted { "accepted" } else { "rejected" };
                format!("state change {number} of agent {agent} is {result}")
            }
        });
        if let SimulatedUserEvent::Ringing(agent, leg) = event {
            let ordered_us = self.checker.ring_ordered_us(*leg).unwrap_or(self.now_us);
            self.monitor.check_ring(agent, *leg, ordered_us, self.now_us);
        }
        if let SimulatedUserEvent::StateChangeResult { agent, number, accepted: true } = event {
            self.monitor.record_agent_request_done(agent, *number, self.now_us);
        }
        if let SimulatedUserEvent::Ended(leg) = event
            && !self.checker.hung_up.contains(leg)
        {
            let other = self.is_owned_elsewhere(gateway_index, *leg);
            ensure_invariant!(
                !other,
                GatewayFailover,
                "g{} ended leg {} of call {:x}, which another gateway owns",
                gateway_index + 1,
                leg.1,
                leg.0
            );
        }
        match event {
            SimulatedUserEvent::PromptStarted(call, parts) => {
                self.silence.record_prompt(self.now_us, *call, parts)
            }
            SimulatedUserEvent::RecordingStarted(call) => {
                self.silence.record_activity(self.now_us, *call)
            }
            SimulatedUserEvent::ContactDialled(number, leg) => self.ring_contact(number, *leg)?,
            SimulatedUserEvent::Ended(leg) => _ = self.checker.hung_up.insert(*leg),
            // This call leg failed over after its caller or agent had already hung up. A real phone
            // would reject the new gateway's re-INVITE, so end the leg.
            SimulatedUserEvent::Adopted(leg) if self.checker.hung_up.contains(leg) => {
                self.silence.forget_voicemail(leg.0);
                if let Some(gateway) = &mut self.gateways[gateway_index].gateway {
                    gateway.hang_up(*leg);
                }
            }
            _ => {}
        }
        self.check_inputs(gateway_index, event)?;
        self.users.handle_event(self.now_us, event);
        Ok(())
    }

    /// Returns true if the leg is answered and another gateway now owns it.
    fn is_owned_elsewhere(&self, gateway_index: usize, leg: CallLegKey) -> bool {
        let shard = self.checker.tenant();
        let elsewhere = shard
            .owning_gateway(leg.0)
            .is_some_and(|(gateway, _)| gateway != format!("g{}", gateway_index + 1));
        let answered = |call: CallDetail| {
            call.legs.iter().any(|known| known.leg == leg.1 && known.state == "answered")
        };
        elsewhere && shard.view_at(0).call(leg.0).is_some_and(answered)
    }

    fn wake_gateway_later(&mut self, gateway_index: usize) {
        let due_us =
            self.gateways[gateway_index].gateway.as_ref().and_then(SimulatedGateway::next_us);
        let Some(due_us) = due_us.map(|at_us| at_us.max(self.now_us + 1)) else { return };
        if self.gateways[gateway_index].wake_us.is_none_or(|at_us| at_us > due_us) {
            self.gateways[gateway_index].wake_us = Some(due_us);
            self.schedule_at(due_us, SimulationEvent::GatewayWake { gateway: gateway_index });
        }
    }

    fn handle_connection_request(&mut self, gateway_index: usize, effect: ShardNetworkRequest) {
        match effect {
            ShardNetworkRequest::Open { node, session, request } => {
                let (gateway_incarnation, node_incarnation) =
                    (self.gateways[gateway_index].incarnation, self.nodes[node].incarnation);
                self.network.open(
                    session,
                    gateway_index,
                    gateway_incarnation,
                    node,
                    node_incarnation,
                );
                if self.nodes[node].core.is_none() {
                    // The node is down, so the connection is refused.
                    return self.schedule(MILLI, SimulationEvent::ConnectionBroken { session });
                }
                self.send_to_node(gateway_index, session, GatewayToNodeMessage::Watch(request));
            }
            ShardNetworkRequest::Submit { session, submissions } => {
                self.send_to_node(gateway_index, session, GatewayToNodeMessage::Submit(submissions))
            }
            ShardNetworkRequest::Close { session } => {
                self.schedule(MILLI, SimulationEvent::ConnectionClosed { session })
            }
        }
    }

    fn send_to_node(&mut self, gateway_index: usize, session: u64, message: GatewayToNodeMessage) {
        let Some(connection) =
            self.network.connections.get(&session).filter(|connection| !connection.broken)
        else {
            return;
        };
        let (from, node) = (self.network.gateway_index(gateway_index), connection.node);
        if self.is_dropped_by_partition(from, node) {
            return self.break_after_delay(session);
        }
        let at_us = self.network.next_arrival_us(session, self.now_us, true);
        self.schedule_at(at_us, SimulationEvent::ToNode { session, message });
    }

    // The following methods run the simulated callers and agents.

    pub(super) fn wake_users(&mut self) {
        let Some(due_us) = self.users.next_us().map(|at_us| at_us.max(self.now_us + 1)) else {
            return;
        };
        if self.users_wake_us.is_none_or(|at_us| at_us > due_us) {
            self.users_wake_us = Some(due_us);
            self.schedule_at(due_us, SimulationEvent::UsersWake);
        }
    }

    pub(super) fn run_users(&mut self) {
        if self.users_wake_us.is_some_and(|at_us| at_us <= self.now_us) {
            self.users_wake_us = None;
        }
        for action in self.users.act(self.now_us) {
            self.log(|| format!("{action:?}"));
            self.perform_action(action);
        }
    }

    pub(super) fn perform_action(&mut self, action: SimulatedUserAction) {
        match action {
            SimulatedUserAction::Dial { call, caller, number } => {
                self.callers.insert(call, (caller.clone(), number.clone()));
                match self.pick_gateway(call as usize) {
                    Some(gateway) => gateway.dial(call, caller, number),
                    None => {
                        self.users.handle_event(self.now_us, &SimulatedUserEvent::Ended((call, 1)))
                    }
                }
            }
            SimulatedUserAction::Retransmit(call) => {
                let Some((caller, number)) = self.callers.get(&call).cloned() else { return };
                match self.leg_owner((call, 1)) {
                    Some(gateway) => gateway.retransmit(call, caller, number),
                    // No running gateway has this call, so deliver the retransmitted INVITE to any
                    // gateway, which treats it as a new call. If the shard already knows the call,
                    // it detects the duplicate.
                    None => {
                        _ = self
                            .pick_gateway(call as usize + 1)
                            .map(|gateway| gateway.dial(call, caller, number))
                    }
                }
            }
            SimulatedUserAction::SendDigit(leg, key) => {
                self.silence.record_activity(self.now_us, leg.0);
                if let Some(gateway) = self.leg_owner(leg) {
                    return gateway.send_digit(leg, key);
                }
                let holds = |slot: &&mut super::SimulatedGatewayProcess| {
                    slot.gateway.as_ref().is_some_and(|it| it.holds(leg))
                };
                self.gateways
                    .iter_mut()
                    .filter(holds)
                    .for_each(|frozen| frozen.buffered_digits.push((leg, key)));
            }
            SimulatedUserAction::StopSpeaking(leg) => {
                self.silence.record_activity(self.now_us, leg.0);
                _ = self.leg_owner(leg).map(|gateway| gateway.detect_silence(leg));
            }
            SimulatedUserAction::HangUp(leg) => {
                self.expect_voicemail(leg);
                self.checker.hung_up.insert(leg);
                match self.leg_owner(leg) {
                    Some(gateway) => gateway.hang_up(leg),
                    None => self.users.handle_event(self.now_us, &SimulatedUserEvent::Ended(leg)),
                };
            }
            SimulatedUserAction::Answer(leg) => {
                _ = self.leg_owner(leg).map(|gateway| gateway.answer(leg))
            }
            SimulatedUserAction::Reject(leg, status) => {
                self.checker.hung_up.insert(leg);
                _ = self.leg_owner(leg).map(|gateway| gateway.reject(leg, status));
            }
            SimulatedUserAction::ChangeState { agent, number, change } => {
                self.monitor.record_agent_request(&agent, number, change);
                let pick = number as usize + agent.len();
                if let Some(gateway) = self.pick_gateway(pick) {
                    gateway.change_agent_state(agent, number, change);
                }
            }
        }
    }

    /// Returns the first running gateway at or after index `from`, wrapping around.
    pub(super) fn pick_gateway(&mut self, from: usize) -> Option<&mut SimulatedGateway> {
        let count = self.gateways.len() - 1;
        let gateway_index = (0..count)
            .map(|step| (from + step) % count)
            .find(|gateway_index| self.gateways[*gateway_index].running().is_some())?;
        self.gateways[gateway_index].running()
    }

    pub(super) fn leg_owner(&mut self, leg: CallLegKey) -> Option<&mut SimulatedGateway> {
        let running = self.gateways.iter_mut().filter_map(super::SimulatedGatewayProcess::running);
        running
            .filter(|gateway| gateway.holds(leg))
            .max_by_key(|gateway| (gateway.owner_epoch(leg), gateway.is_known(leg)))
    }
}
