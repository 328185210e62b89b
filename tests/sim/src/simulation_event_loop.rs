//! The simulator's single-threaded event loop. It handles events in virtual time, in an order that
//! depends only on the seed. Fault injection and invariant checks are in separate modules.

mod call_recording_checks;
mod caller_silence_checks;
mod campaign_simulation;
mod cluster_invariant_monitor;
mod conversation_simulation;
mod fault_injection;
mod faulty_machines;
mod gateway_events;
mod node_events;
mod tenant_move_requests;
mod tenant_move_simulation;
mod user_input_checks;

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hasher as _},
};

use cluster::PeerMessage;
use fastrand::Rng;
use proto::v1::MoveTenant;

use crate::{
    injected_bugs::Mutant,
    instrumented_state_machine::AppliedRaftEntries,
    invariant_checker::InvariantChecker,
    invariants::{Invariant, InvariantCheckResult, InvariantViolation},
    simulated_gateway::SimulatedGateway,
    simulated_network::{GatewayToNodeMessage, NodeToGatewayMessage, SimulatedNetwork},
    simulated_node::SimulatedNode,
    simulated_users::SimulatedUsers,
    simulation_scenario::{Micros, SECOND, SimulationScenario},
    tenant_mover::{TenantMoverRequest, TenantMoverResponse},
};
use call_recording_checks::CaptureTracker;
use caller_silence_checks::CallerSilenceTracker;
pub use campaign_simulation::CampaignCounts;
use campaign_simulation::{CampaignEvent, SimulatedCampaigns};
use cluster_invariant_monitor::ClusterInvariantMonitor;
pub use conversation_simulation::ConversationCounts;
use conversation_simulation::{ConversationEvent, SimulatedConversations};
use fault_injection::InjectedFaultTracker;
use tenant_move_requests::NodeTenantMoveRequests;
use tenant_move_simulation::{SimulatedTenantMoves, TenantMoverId};
use user_input_checks::UserInputTracker;

/// Once all faults have ended, the simulation must finish within this time. It is long enough for
/// every caller to wait in a queue, talk and redial.
const FINISH_TIMEOUT_US: Micros = 300 * SECOND;
/// Interval of the periodic checks of the whole system.
const CHECK_INTERVAL_US: Micros = 250_000;

/// An event that is scheduled at a point in virtual time.
#[derive(Debug)]
enum SimulationEvent {
    Tick {
        node: usize,
        incarnation: u64,
    },
    Peer {
        from: usize,
        to: usize,
        message: PeerMessage,
    },
    Synced {
        node: usize,
        incarnation: u64,
        fault: Option<usize>,
    },
    NodeWake {
        node: usize,
        incarnation: u64,
    },
    GatewayWake {
        gateway: usize,
    },
    ToNode {
        session: u64,
        message: GatewayToNodeMessage,
    },
    ToGateway {
        session: u64,
        message: NodeToGatewayMessage,
    },
    ConnectionClosed {
        session: u64,
    },
    ConnectionBroken {
        session: u64,
    },
    UsersWake,
    Campaign(CampaignEvent),
    Conversation(ConversationEvent),
    Fault {
        number: usize,
    },
    FaultEnd {
        number: usize,
    },
    PeriodicCheck,
    Mover {
        mover_id: TenantMoverId,
    },
    MoverRequest {
        from: usize,
        to: usize,
        mover_id: TenantMoverId,
        number: u64,
        request: TenantMoverRequest,
    },
    MoverResponse {
        from: usize,
        mover_id: TenantMoverId,
        number: u64,
        response: TenantMoverResponse,
    },
    Applied {
        node: usize,
        incarnation: u64,
        change: u64,
    },
    MoveStepProposed {
        mover_id: TenantMoverId,
        number: u64,
        step: MoveTenant,
    },
    MoveStepDecided {
        mover_id: TenantMoverId,
        number: u64,
        accepted: bool,
    },
    PlacementUpdate {
        node: usize,
    },
}

/// A simulated gateway process, which may be running, frozen or dead.
struct SimulatedGatewayProcess {
    incarnation: u64,
    gateway: Option<SimulatedGateway>,
    since_us: Micros,
    wake_us: Option<Micros>,
    /// The time until which the process is frozen.
    frozen_until_us: Option<Micros>,
    /// The IDs of the connections to nodes that were open when the gateway process was paused.
    sessions: Vec<u64>,
    /// DTMF digits that are buffered in the gateway's sockets while it is frozen.
    buffered_digits: Vec<(crate::simulated_users::CallLegKey, char)>,
}

impl SimulatedGatewayProcess {
    fn running(&mut self) -> Option<&mut SimulatedGateway> {
        self.gateway.as_mut().filter(|_| self.frozen_until_us.is_none())
    }

    fn with_incarnation(&mut self, instance: u64) -> Option<&mut SimulatedGateway> {
        self.gateway.as_mut().filter(|_| self.incarnation == instance)
    }
}

/// Counts how often Raft replicas went idle (quiesced) and woke up again.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RaftQuiescenceCounts {
    /// Number of times that a replica quiesced.
    pub sleeps: u64,
    /// Number of times that a replica woke up, for any reason.
    pub wakes: u64,
}

impl RaftQuiescenceCounts {
    fn count(&mut self, is_quiesced: bool) {
        self.sleeps += u64::from(is_quiesced);
        self.wakes += u64::from(!is_quiesced);
    }
}

/// Statistics of one simulation run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SimulationStatistics {
    /// Number of calls that reached the shard.
    pub calls: usize,
    /// Number of commands that were applied.
    pub commands: u64,
    /// Number of calls that ran an IVR flow.
    pub flow_calls: u64,
    /// Total number of IVR flow steps that were run across all calls.
    pub steps: u64,
    /// Number of voicemails that callers left.
    pub voicemails: u64,
    /// Number of times that an IVR flow read a caller's card number back to them.
    pub cards: u64,
    /// Number of dispositions that were recorded.
    pub dispositions: u64,
    /// Number of call recordings.
    pub recordings: u64,
    /// Number of gaps of more than a second in call recordings.
    pub recording_gaps: u64,
    /// What the outbound campaigns did.
    pub campaigns: CampaignCounts,
    /// What the chat, SMS and e-mail conversations did.
    pub conversations: ConversationCounts,
    /// Number of routing decisions that were checked against the reference model.
    pub decisions: u64,
    /// Number of times that the tenant's shard got a new leader.
    pub leaders: u64,
    /// Number of calls that were temporarily without a gateway.
    pub orphaned: u64,
    /// Number of calls that failed because they were without a gateway for too long.
    pub orphans_failed: u64,
    /// How often Raft replicas went idle and woke up. The first element is for the shard that hosts
    /// the tenant, and the second is for the other shard.
    pub quiescence: [RaftQuiescenceCounts; 2],
    /// Number of tenant moves that completed.
    pub moves_completed: u64,
    /// Number of tenant moves that failed and were rolled back.
    pub moves_rolled_back: u64,
    /// Number of coordinator tasks that were started to move the tenant between shards. One move
    /// can need several, because the simulation kills some of them midway.
    pub movers: u64,
    /// The longest time for which no shard served the tenant, in microseconds.
    pub unavailable_us: Micros,
    /// Number of read requests that were answered.
    pub reads_answered: u64,
    /// Number of command outcomes that gateways received.
    pub acknowledged: u64,
    /// Duration of the run in virtual microseconds.
    pub duration_us: Micros,
    /// A hash of all Raft log entries in the order in which they were applied. Identical runs have
    /// the same hash.
    pub trace_hash: u64,
    /// Number of faults that took effect, by name.
    pub faults: BTreeMap<&'static str, u64>,
}

/// The complete simulated system: nodes, gateways, network, callers and agents.
pub(crate) struct SimulatedSystem {
    scenario: SimulationScenario,
    now_us: Micros,
    events: BTreeMap<(Micros, u64), SimulationEvent>,
    sequence: u64,
    rng: Rng,
    nodes: Vec<SimulatedNode>,
    gateways: Vec<SimulatedGatewayProcess>,
    network: SimulatedNetwork,
    users: SimulatedUsers,
    users_wake_us: Option<Micros>,
    callers: BTreeMap<u64, (String, String)>,
    checker: InvariantChecker,
    applied_entries: AppliedRaftEntries,
    faults: InjectedFaultTracker,
    monitor: ClusterInvariantMonitor,
    silence: CallerSilenceTracker,
    inputs: UserInputTracker,
    /// What the gateways capture, if the scenario records calls.
    captures: Option<CaptureTracker>,
    moves: SimulatedTenantMoves,
    campaigns: SimulatedCampaigns,
    conversations: SimulatedConversations,
    /// The tenant-move requests that each node has not answered yet, indexed by node.
    mover_requests: Vec<NodeTenantMoveRequests>,
    mutant: Option<Mutant>,
    trace: DefaultHasher,
    is_logging: bool,
    event_log: Vec<(Micros, String)>,
    statistics: SimulationStatistics,
}

impl SimulatedSystem {
    pub(crate) fn new(
        scenario: SimulationScenario,
        mutant: Option<Mutant>,
        is_logging: bool,
    ) -> Self {
        // Hashing the state takes most of a run's time, and these runs need many seeds.
        let hash_interval = if scenario.has_campaigns() || scenario.has_inboxes() { 16 } else { 1 };
        let applied_entries = AppliedRaftEntries::new(hash_interval);
        let nodes = (0..scenario.nodes)
            .map(|index| SimulatedNode::new(index, applied_entries.clone(), mutant))
            .collect();
        // One more gateway is created than the scenario specifies. It carries no calls and only
        // submits administrative commands.
        let gateways = (0..=scenario.gateways)
            .map(|_| SimulatedGatewayProcess {
                buffered_digits: Vec::new(),
                incarnation: 0,
                gateway: None,
                since_us: 0,
                wake_us: None,
                frozen_until_us: None,
                sessions: Vec::new(),
            })
            .collect();
        Self {
            now_us: 0,
            events: BTreeMap::new(),
            sequence: 0,
            rng: Rng::with_seed(scenario.seed ^ 0xd1ce),
            nodes,
            gateways,
            network: SimulatedNetwork::new(scenario.seed, scenario.nodes),
            users: SimulatedUsers::new(&scenario),
            users_wake_us: None,
            callers: BTreeMap::new(),
            checker: InvariantChecker::new(&scenario, mutant),
            applied_entries,
            faults: InjectedFaultTracker::new(scenario.faults.len()),
            monitor: ClusterInvariantMonitor::new(scenario.nodes),
            silence: CallerSilenceTracker::default(),
            inputs: UserInputTracker::default(),
            captures: scenario.records_calls().then(|| CaptureTracker::new(scenario.seed)),
            moves: SimulatedTenantMoves::new(),
            campaigns: SimulatedCampaigns::new(&scenario, mutant),
            conversations: SimulatedConversations::new(scenario.seed, scenario.nodes),
            mover_requests: (0..scenario.nodes)
                .map(|_| NodeTenantMoveRequests::default())
                .collect(),
            mutant,
            trace: DefaultHasher::new(),
            is_logging,
            event_log: Vec::new(),
            statistics: SimulationStatistics::default(),
            scenario,
        }
    }

    /// Returns the human-readable event log, which is empty unless logging was enabled.
    pub(crate) fn event_log(&self) -> &[(Micros, String)] {
        &self.event_log
    }

    /// Runs the scenario to completion and returns its statistics.
    pub(crate) fn run(&mut self) -> Result<SimulationStatistics, InvariantViolation> {
        let result = self.start().and_then(|()| self.run_events()).and_then(|()| self.finish());
        result.map_err(|(invariant, detail)| InvariantViolation {
            invariant,
            at_us: self.now_us,
            detail,
        })?;
        self.statistics.calls = self.checker.calls();
        self.statistics.commands = self.checker.commands;
        self.statistics.decisions = self.checker.reference.decisions;
        (self.statistics.flow_calls, self.statistics.steps) = self.checker.flow_counts();
        self.statistics.dispositions = self.checker.dispositions();
        self.statistics.voicemails = self.checker.tenant().list_voicemails(0).len() as u64;
        (self.statistics.orphaned, self.statistics.orphans_failed) = self.checker.orphan_counts();
        (self.statistics.moves_completed, self.statistics.moves_rolled_back) =
            (self.moves.completed, self.moves.rolled_back);
        (self.statistics.movers, self.statistics.reads_answered) =
            (self.moves.mover_count(), self.monitor.reads_answered());
        self.statistics.duration_us = self.now_us;
        self.statistics.trace_hash = self.trace.finish();
        self.statistics.faults = self.faults.count_by_name(&self.scenario.faults);
        Ok(self.statistics.clone())
    }

    fn start(&mut self) -> InvariantCheckResult {
        for index in 0..self.nodes.len() {
            self.start_node(index)?;
        }
        for index in 0..self.gateways.len() {
            self.start_gateway(index);
        }
        for number in 0..self.scenario.faults.len() {
            self.schedule_at(self.scenario.faults[number].at_us, SimulationEvent::Fault { number });
        }
        self.apply_initial_configuration();
        self.schedule(CHECK_INTERVAL_US, SimulationEvent::PeriodicCheck);
        if !self.scenario.contacts.is_empty() {
            self.schedule_campaign_event(SECOND, CampaignEvent::Tick);
        }
        if self.scenario.has_inboxes() {
            self.schedule_conversation_event(SECOND, ConversationEvent::Tick);
        }
        self.wake_users();
        Ok(())
    }

    fn run_events(&mut self) -> InvariantCheckResult {
        while let Some(((at_us, _), event)) = self.events.pop_first() {
            self.now_us = at_us;
            self.handle(event)?;
            self.settle()?;
            if self.is_finished() {
                return Ok(());
            }
            if self.now_us > self.scenario.heal_us + FINISH_TIMEOUT_US {
                return Err((Invariant::Recovery, self.describe_unfinished()));
            }
        }
        Err((Invariant::Recovery, "no events are left, but the run has not finished".into()))
    }

    fn handle(&mut self, event: SimulationEvent) -> InvariantCheckResult {
        match event {
            SimulationEvent::Tick { node, incarnation: instance } => self.tick(node, instance),
            SimulationEvent::Peer { from, to, message } => {
                self.deliver_peer_message(from, to, message)
            }
            SimulationEvent::Synced { node, incarnation: instance, fault } => {
                return self.complete_flush(node, instance, fault);
            }
            SimulationEvent::NodeWake { node, incarnation: instance } => {
                self.wake_node(node, instance)
            }
            SimulationEvent::GatewayWake { gateway } => self.wake_gateway(gateway),
            SimulationEvent::ToNode { session, message } => self.deliver_to_node(session, message),
            SimulationEvent::ToGateway { session, message } => {
                self.deliver_to_gateway(session, message)
            }
            SimulationEvent::ConnectionClosed { session } => self.close_session(session),
            SimulationEvent::ConnectionBroken { session } => self.break_session(session),
            SimulationEvent::UsersWake => self.run_users(),
            SimulationEvent::Campaign(event) => self.handle_campaign_event(event),
            SimulationEvent::Conversation(event) => self.handle_conversation_event(event),
            SimulationEvent::Fault { number } => return self.inject_fault(number),
            SimulationEvent::FaultEnd { number } => return self.end_fault(number),
            SimulationEvent::PeriodicCheck => return self.run_periodic_checks(),
            SimulationEvent::Mover { mover_id: instance } => self.run_mover(instance),
            SimulationEvent::MoverRequest { from, to, mover_id: instance, number, request } => {
                self.deliver_mover_request(from, to, instance, number, request)
            }
            SimulationEvent::MoverResponse { from, mover_id: instance, number, response } => {
                self.deliver_mover_response(from, instance, number, response)
            }
            SimulationEvent::Applied { node, incarnation: instance, change } => {
                self.continue_mover_request(node, instance, change)
            }
            SimulationEvent::MoveStepProposed { mover_id: instance, number, step } => {
                self.apply_move_step(instance, number, &step)
            }
            SimulationEvent::MoveStepDecided { mover_id: instance, number, accepted } => {
                self.deliver_move_decision(instance, number, accepted)
            }
            SimulationEvent::PlacementUpdate { node } => self.deliver_placement(node),
        }
        Ok(())
    }

    /// Processes the consequences of a simulation event. It carries out the gateways' pending
    /// actions and checks the invariants for newly applied Raft entries.
    fn settle(&mut self) -> InvariantCheckResult {
        for index in 0..self.gateways.len() {
            self.settle_gateway(index)?;
            self.update_captures(index)?;
        }
        for entry in self.applied_entries.take() {
            self.trace.write_u64(entry.index);
            self.trace.write_u64(entry.hash.unwrap_or(0));
            self.checker.check_applied(self.now_us, &entry)?;
            if let Some(since_us) = self.checker.unhosted_since_us() {
                self.statistics.unavailable_us =
                    self.statistics.unavailable_us.max(self.now_us - since_us);
            }
        }
        self.wake_users();
        Ok(())
    }

    fn schedule(&mut self, delay_us: Micros, event: SimulationEvent) {
        self.schedule_at(self.now_us + delay_us, event);
    }

    fn schedule_at(&mut self, at_us: Micros, event: SimulationEvent) {
        self.sequence += 1;
        self.events.insert((at_us, self.sequence), event);
    }

    fn is_healed(&self) -> bool {
        self.now_us >= self.scenario.heal_us && self.faults.is_idle()
    }

    /// Appends a line to the event log, if logging is enabled.
    fn log(&mut self, detail: impl FnOnce() -> String) {
        if self.is_logging {
            self.event_log.push((self.now_us, detail()));
        }
    }
}
