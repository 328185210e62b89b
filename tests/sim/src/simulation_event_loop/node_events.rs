//! Handles the simulation events of nodes: Raft ticks, messages, disk flushes and the effects that
//! each node's `ShardCore` produces.

use cluster::PeerMessage;
use proto::v1::{Outcome, outcome::Result as OutcomeResult};

use super::{SimulatedSystem, SimulationEvent};
use crate::{
    injected_bugs::Mutant,
    invariants::{Invariant, InvariantCheckResult, ensure_invariant},
    shard_connection::TENANT,
    simulated_network::{GatewayToNodeMessage, NodeToGatewayMessage},
    simulated_node::TICK_US,
    simulation_scenario::{MILLI, Micros},
};

impl SimulatedSystem {
    pub(super) fn start_node(&mut self, node_index: usize) -> InvariantCheckResult {
        let nodes = self.nodes.len();
        self.nodes[node_index]
            .start(self.now_us, nodes)
            .map_err(|error| (Invariant::NoPanic, error))?;
        if self.scenario.has_wrong_clock() {
            self.nodes[node_index].start_from_system_clock(self.now_us);
        }
        self.monitor.record_start(node_index, self.now_us);
        let incarnation = self.nodes[node_index].incarnation;
        let phase_us = self.rng.u64(0..TICK_US);
        self.schedule(phase_us, SimulationEvent::Tick { node: node_index, incarnation });
        self.log(|| format!("n{} starts", node_index + 1));
        self.drain_node(node_index);
        Ok(())
    }

    /// Returns true if the node can receive an event now. For a paused node, the event is
    /// rescheduled for when it resumes.
    pub(super) fn deliver_or_defer(
        &mut self,
        node_index: usize,
        event: impl FnOnce() -> SimulationEvent,
    ) -> bool {
        if let Some(until_us) = self.nodes[node_index].paused_until_us {
            self.schedule_at(until_us.max(self.now_us) + 1, event());
            return false;
        }
        self.nodes[node_index].core.is_some()
    }

    pub(super) fn tick(&mut self, node_index: usize, incarnation: u64) {
        if self.nodes[node_index].incarnation != incarnation
            || !self.deliver_or_defer(node_index, || SimulationEvent::Tick {
                node: node_index,
                incarnation,
            })
        {
            return;
        }
        self.compare_clocks(node_index);
        for (shard, is_quiesced) in self.nodes[node_index].tick(self.now_us) {
            let hosts_tenant = self.checker.hosting_shard() == Some(shard);
            self.statistics.quiescence[usize::from(!hosts_tenant)].count(is_quiesced);
        }
        self.schedule(TICK_US, SimulationEvent::Tick { node: node_index, incarnation });
        self.drain_node(node_index);
    }

    pub(super) fn deliver_peer_message(&mut self, from: usize, to: usize, message: PeerMessage) {
        if self.is_dropped_by_partition(from, to) {
            return;
        }
        if self.nodes[to].paused_until_us.is_some() {
            self.deliver_or_defer(to, || SimulationEvent::Peer { from, to, message });
            return;
        }
        if let Some(core) = self.nodes[to].core(self.now_us) {
            core.step(from as u64 + 1, vec![message]);
            self.drain_node(to);
        }
    }

    /// Returns true if a network partition drops the message, and marks the responsible faults as
    /// having taken effect.
    pub(super) fn is_dropped_by_partition(&mut self, from: usize, to: usize) -> bool {
        let causes = self.network.blocked_by(from, to).to_vec();
        causes.iter().for_each(|fault| self.faults.happened(*fault));
        !causes.is_empty()
    }

    pub(super) fn complete_flush(
        &mut self,
        node_index: usize,
        incarnation: u64,
        fault: Option<usize>,
    ) -> InvariantCheckResult {
        if self.nodes[node_index].incarnation != incarnation
            || !self.deliver_or_defer(node_index, || SimulationEvent::Synced {
                node: node_index,
                incarnation,
                fault,
            })
        {
            return Ok(());
        }
        if let Some(fault) = fault {
            self.faults.happened(fault);
        }
        if let Some(stall) = self.nodes[node_index].disk_stall {
            self.faults.happened(stall);
            return Ok(());
        }
        self.nodes[node_index].complete_sync().map_err(|error| (Invariant::NoPanic, error))?;
        self.drain_node(node_index);
        Ok(())
    }

    pub(super) fn wake_node(&mut self, node_index: usize, incarnation: u64) {
        if self.nodes[node_index].incarnation == incarnation
            && self.nodes[node_index].is_running()
            && self.nodes[node_index].wake_us == Some(self.now_us)
        {
            self.drain_node(node_index);
        }
    }

    /// Carries out the I/O that a node's `ShardCore` has requested, such as sending messages and
    /// writing to disk, until no requests remain.
    pub(super) fn drain_node(&mut self, node_index: usize) {
        loop {
            let Some((effects, writes)) = self.nodes[node_index].drain(self.now_us) else { return };
            if writes {
                self.flush(node_index);
            }
            for (to, message) in effects.messages {
                self.send_peer(node_index, to, &message);
            }
            if !effects.outcomes.is_empty() {
                self.trigger_armed_power_cut();
            }
            for (client, outcomes) in effects.outcomes {
                self.monitor.check_outcomes(node_index, &outcomes);
                self.send_to_gateway(client, NodeToGatewayMessage::Outcomes(outcomes));
            }
            for (key, reply) in effects.watch {
                self.send_to_gateway(key, NodeToGatewayMessage::Reply(reply));
            }
            for key in effects.unwatch {
                self.send_to_gateway(key, NodeToGatewayMessage::Closed);
            }
            for (shard, token) in effects.ready_reads {
                self.serve_read(node_index, shard, token);
            }
            for (_, token) in effects.failed_reads {
                self.monitor.cancel_read(node_index, token);
                self.finish_mover_read(node_index, token, false);
            }
            for (shard, _) in effects.placement_changes {
                self.wake_mover_requests(node_index, shard);
            }
            for shard in effects.leadership_gained {
                self.statistics.leaders += u64::from(self.checker.hosting_shard() == Some(shard));
                self.monitor.record_election(node_index, self.now_us);
                self.log(|| format!("n{} becomes the leader of shard {shard}", node_index + 1));
            }
            if !effects.has_more {
                break;
            }
        }
        if let Some(at_us) = self.nodes[node_index].wake_us {
            let incarnation = self.nodes[node_index].incarnation;
            self.nodes[node_index].wake_us = Some(at_us.max(self.now_us + 1));
            self.schedule_at(
                at_us.max(self.now_us + 1),
                SimulationEvent::NodeWake { node: node_index, incarnation },
            );
        }
    }

    pub(super) fn flush(&mut self, node_index: usize) {
        let slow = self.nodes[node_index].slow_until_us > self.now_us;
        let delay_us = match self.rng.u8(0..40) {
            _ if slow => self.rng.u64(60 * MILLI..700 * MILLI),
            0 => self.rng.u64(15 * MILLI..80 * MILLI),
            _ => self.rng.u64(300..9 * MILLI),
        };
        let fault = slow.then(|| self.faults.slow(node_index)).flatten();
        let incarnation = self.nodes[node_index].incarnation;
        self.schedule(delay_us, SimulationEvent::Synced { node: node_index, incarnation, fault });
    }

    fn send_peer(&mut self, from: usize, to: u64, message: &PeerMessage) {
        let Some(to) = (to as usize).checked_sub(1).filter(|to| *to < self.nodes.len()) else {
            return;
        };
        let copies = self.network.delivery_delays();
        if copies.len() != 1 {
            self.faults.packet_loss_happened();
        }
        for delay_us in copies {
            self.schedule(delay_us, SimulationEvent::Peer { from, to, message: message.clone() });
        }
    }

    // The following methods handle the node's side of its streams to gateways.

    pub(super) fn deliver_to_node(&mut self, session: u64, message: GatewayToNodeMessage) {
        let Some(connection) = self.network.connections.get(&session) else { return };
        let (node, incarnation, gateway) =
            (connection.node, connection.node_incarnation, connection.gateway);
        let from = self.network.gateway_index(gateway);
        if connection.broken {
            return;
        }
        if self.nodes[node].incarnation != incarnation || self.is_dropped_by_partition(from, node) {
            return self.break_after_delay(session);
        }
        if self.nodes[node].paused_until_us.is_some() {
            // The node is paused, so the gateway's message is deferred until it resumes. Deferred
            // messages keep their order.
            self.deliver_or_defer(node, || SimulationEvent::ToNode { session, message });
            return;
        }
        if let GatewayToNodeMessage::Submit(submissions) = &message {
            self.monitor.submitted(node, submissions, self.now_us);
        }
        if let (Some(Mutant::AckBeforeCommit), GatewayToNodeMessage::Submit(submissions), true) =
            (self.mutant, &message, self.nodes[node].leads_tenant())
        {
            let accepted = Some(OutcomeResult::Accepted(proto::v1::Accepted::default()));
            let outcomes: Vec<_> = submissions
                .iter()
                .map(|submission| Outcome {
                    id: submission.id,
                    shard: TENANT,
                    result: accepted.clone(),
                })
                .collect();
            self.monitor.check_outcomes(node, &outcomes);
            self.send_to_gateway(session, NodeToGatewayMessage::Outcomes(outcomes));
        }
        let Some(core) = self.nodes[node].core(self.now_us) else { return };
        match message {
            GatewayToNodeMessage::Watch(request) => core.watch(session, request),
            GatewayToNodeMessage::Submit(submissions) => core.submit(session, submissions),
        }
        self.nodes[node].connections.insert(session, ());
        self.drain_node(node);
    }

    /// Closes a gateway connection on the node's side, after the gateway has closed it or the node
    /// has found it broken.
    pub(super) fn close_session(&mut self, session: u64) {
        let Some(connection) = self.network.connections.get(&session) else { return };
        let (node, incarnation) = (connection.node, connection.node_incarnation);
        if self.nodes[node].paused_until_us.is_some() {
            self.deliver_or_defer(node, || SimulationEvent::ConnectionClosed { session });
            return;
        }
        self.network.connections.remove(&session);
        if self.nodes[node].incarnation == incarnation
            && let Some(core) = self.nodes[node].core(self.now_us)
        {
            core.unwatch(session);
            core.forget_client(session);
            self.drain_node(node);
        }
    }

    pub(super) fn send_to_gateway(&mut self, session: u64, message: NodeToGatewayMessage) {
        let Some(connection) =
            self.network.connections.get(&session).filter(|connection| !connection.broken)
        else {
            return;
        };
        let (node, to) = (connection.node, self.network.gateway_index(connection.gateway));
        if self.is_dropped_by_partition(node, to) {
            return self.break_after_delay(session);
        }
        let at_us = self.network.next_arrival_us(session, self.now_us, false);
        self.schedule_at(at_us, SimulationEvent::ToGateway { session, message });
    }

    /// Simulates the failure of a gateway-to-node connection that has lost a message. The
    /// connection stops delivering at once, but the two ends find out only after a delay.
    pub(super) fn break_after_delay(&mut self, session: u64) {
        let Some(connection) =
            self.network.connections.get_mut(&session).filter(|connection| !connection.broken)
        else {
            return;
        };
        connection.broken = true;
        let delay_us: Micros = self.rng.u64(500 * MILLI..4_000 * MILLI);
        self.schedule(delay_us, SimulationEvent::ConnectionBroken { session });
    }

    /// Sends a read request for a shard to a node, as `cordctl` does.
    pub(super) fn request_read(&mut self, node_index: usize, shard: u32, token: u64) {
        if !self.nodes[node_index].is_running() {
            return;
        }
        self.monitor.read_requested(node_index, token, self.now_us, self.checker.last_index(shard));
        let skips_read_index = match self.mutant {
            Some(Mutant::StaleRead) => true,
            Some(Mutant::QuiescedStaleRead) => self.nodes[node_index].is_quiesced(shard),
            _ => false,
        };
        if skips_read_index && self.nodes[node_index].leads_shard(shard) {
            return self.serve_read(node_index, shard, token);
        }
        if let Some(core) = self.nodes[node_index].core(self.now_us) {
            core.request_read(shard, token);
            self.drain_node(node_index);
        }
    }

    /// Answers a read request from the node's current state of the shard.
    fn serve_read(&mut self, node_index: usize, shard: u32, token: u64) {
        let status =
            self.nodes[node_index].core.as_ref().and_then(|core| core.host().status(shard));
        self.monitor.check_read(
            node_index,
            token,
            shard,
            status.map_or(0, |status| status.applied),
        );
        self.finish_mover_read(node_index, token, true);
    }

    pub(super) fn crash_node(&mut self, node_index: usize) -> InvariantCheckResult {
        let survivors =
            if self.rng.bool() { 0 } else { self.rng.usize(0..=self.nodes[node_index].staged()) };
        let torn = self.rng.bool();
        ensure_invariant!(
            self.nodes[node_index].core.is_some(),
            FaultsInjected,
            "cannot crash n{} because it is already down",
            node_index + 1
        );
        self.discard_mover_requests(node_index);
        self.nodes[node_index]
            .crash(survivors, torn)
            .map_err(|error| (Invariant::NoPanic, error))?;
        let sessions: Vec<u64> = self
            .network
            .connections
            .iter()
            .filter(|(_, connection)| connection.node == node_index)
            .map(|(key, _)| *key)
            .collect();
        // Chooses at random how gateways notice the node's crash. After a process crash, the
        // operating system closes the sockets at once. After a power failure, the connections time
        // out.
        let closes_sockets = self.rng.bool();
        for session in sessions {
            if closes_sockets {
                self.schedule(MILLI, SimulationEvent::ConnectionBroken { session });
            } else {
                self.break_after_delay(session);
            }
        }
        Ok(())
    }
}
