//! Injects and removes the simulation's scheduled faults, such as crashes and network partitions.
//! It also tracks whether each fault actually affected the system, because otherwise the run would
//! not have tested it.

use std::collections::{BTreeMap, BTreeSet};

use proto::v1::{Configure, DrainGateway, ListCallsRequest, SetClusterVersion, command::Kind};

use super::{SimulatedSystem, SimulationEvent};
use crate::{
    invariants::{InvariantCheckResult, ensure_invariant},
    shard_connection::CommandOriginTag,
    simulation_scenario::{self, FaultKind, MILLI, Micros, ScheduledFault},
};

/// Retry delay for a fault that cannot be injected yet, such as a leadership transfer while there
/// is no leader.
const RETRY_DELAY_US: u64 = 200 * MILLI;

#[derive(Debug)]
pub(super) struct InjectedFaultTracker {
    happened: Vec<bool>,
    active: BTreeSet<usize>,
    packet_loss: Option<usize>,
    slow: BTreeMap<usize, usize>,
    /// The power failure that is waiting to be injected, as an index into the scenario's faults. It
    /// waits until most nodes have unsynced writes, so that data is actually lost.
    armed: Option<usize>,
    /// The configuration changes that the simulation has submitted but the shard has not applied
    /// yet. The key is the configuration version, and the value is the index of the scheduled fault
    /// that made the change.
    versions: BTreeMap<u64, usize>,
}

impl InjectedFaultTracker {
    pub(super) fn new(count: usize) -> Self {
        let (active, slow, versions) = (BTreeSet::new(), BTreeMap::new(), BTreeMap::new());
        Self {
            happened: vec![false; count],
            active,
            packet_loss: None,
            slow,
            armed: None,
            versions,
        }
    }

    pub(super) fn happened(&mut self, number: usize) {
        self.happened[number] = true;
    }

    pub(super) fn packet_loss_happened(&mut self) {
        if let Some(number) = self.packet_loss {
            self.happened(number);
        }
    }

    /// Returns the index of the scheduled fault that slows down this node's disk.
    pub(super) fn slow(&self, node: usize) -> Option<usize> {
        self.slow.get(&node).copied()
    }

    pub(super) fn configured(&mut self, version: u64) {
        let done: Vec<_> =
            self.versions.range(..=version).map(|(version, number)| (*version, *number)).collect();
        for (version, number) in done {
            self.versions.remove(&version);
            self.happened(number);
        }
    }

    /// Records that the scheduled fault with index `number` has taken effect and is over. This is
    /// for faults that have no fixed duration, such as moving the tenant to another shard.
    pub(super) fn finish(&mut self, number: usize) {
        self.happened(number);
        self.active.remove(&number);
    }

    pub(super) fn is_idle(&self) -> bool {
        self.active.is_empty() && self.versions.is_empty()
    }

    /// Returns the indexes of the active faults and the configuration versions that have not been
    /// applied.
    pub(super) fn pending(&self) -> (Vec<usize>, Vec<u64>) {
        (self.active.iter().copied().collect(), self.versions.keys().copied().collect())
    }

    pub(super) fn count_by_name(&self, faults: &[ScheduledFault]) -> BTreeMap<&'static str, u64> {
        let mut counts = BTreeMap::new();
        for (fault, _) in faults.iter().zip(&self.happened).filter(|(_, happened)| **happened) {
            *counts.entry(fault.kind.name()).or_insert(0) += 1;
        }
        counts
    }

    pub(super) fn check(&self, faults: &[ScheduledFault]) -> InvariantCheckResult {
        // `ClearCall` is the only fault that is allowed to have no effect, because there may be no
        // call for a supervisor to hang up.
        let may_miss = |fault: &ScheduledFault| fault.kind == FaultKind::ClearCall;
        let missing = faults
            .iter()
            .zip(&self.happened)
            .find(|(fault, happened)| !**happened && !may_miss(fault));
        ensure_invariant!(
            missing.is_none(),
            FaultsInjected,
            "the scheduled fault \"{}\" never took effect",
            missing.map_or("it", |(fault, _)| fault.kind.name())
        );
        Ok(())
    }
}

impl SimulatedSystem {
    /// Submits the scenario's initial configuration to the shard. The commands go through an extra
    /// simulated gateway that stands in for an administrator's client. That gateway carries no
    /// calls and is exempt from faults.
    pub(super) fn apply_initial_configuration(&mut self) {
        let documents = self.scenario.documents.clone();
        // The simulation sets the cluster version itself. A real cluster raises it only once all
        // nodes support it.
        let version = if self.mutant == Some(crate::injected_bugs::Mutant::DtmfLostInFailover) {
            13
        } else {
            acd::LATEST_VERSION
        };
        self.submit_admin_command(Kind::SetRules(SetClusterVersion { version }));
        self.submit_admin_command(Kind::Configure(Configure { version: 1, documents }));
        // The last simulated gateway exists only to submit administrative commands. Drain it so
        // that calls never fail over to it, even if all the other gateways crash.
        self.drain_gateway(self.scenario.gateways, false);
    }

    pub(super) fn submit_admin_command(&mut self, kind: Kind) {
        if let Some(gateway) = self.gateways.last_mut().and_then(|slot| slot.gateway.as_mut()) {
            gateway.connection().submit(kind, CommandOriginTag::Nothing);
        }
    }

    fn drain_gateway(&mut self, index: usize, undo: bool) {
        let gateway = format!("g{}", index + 1);
        self.submit_admin_command(Kind::DrainGateway(DrainGateway {
            gateway,
            undo,
            by: "boss".into(),
            incarnation: 0,
            force: false,
        }));
    }

    pub(super) fn inject_fault(&mut self, number: usize) -> InvariantCheckResult {
        let fault = self.scenario.faults[number].clone();
        let heal_us = match fault.kind {
            // Faults are normally cut short at the scenario's `heal_us`. A crash of all gateways is
            // not, so that it can last long enough for calls without a gateway to time out.
            FaultKind::CrashAllGateways => Micros::MAX,
            _ => self.scenario.heal_us.max(self.now_us + 1),
        };
        let end_us = (self.now_us + fault.duration_us).min(heal_us);
        self.log(|| format!("-- {fault}"));
        let all_processes: Vec<usize> = (0..self.nodes.len() + self.gateways.len()).collect();
        let nodes: Vec<usize> = (0..self.nodes.len()).collect();
        match fault.kind {
            FaultKind::Crash(node) => self.crash_node(node)?,
            FaultKind::PowerCut => {
                if self.faults.happened[number] {
                    return Ok(());
                }
                if self.faults.armed.replace(number).is_none() {
                    self.schedule(FaultKind::POWER_CUT_WAIT_US, SimulationEvent::Fault { number });
                    return Ok(());
                }
                self.faults.armed = None;
                nodes.iter().try_for_each(|node| self.crash_node(*node))?;
            }
            FaultKind::Pause(node) => {
                ensure_invariant!(
                    self.nodes[node].core.is_some(),
                    FaultsInjected,
                    "cannot pause n{} because it is down",
                    node + 1
                );
                self.nodes[node].paused_until_us = Some(end_us);
            }
            FaultKind::Isolate(node) => self.partition(&all_processes, node, number, true, true),
            FaultKind::BlockInbound(node) => {
                self.partition(&all_processes, node, number, true, false)
            }
            FaultKind::BlockOutbound(node) => {
                self.partition(&all_processes, node, number, false, true)
            }
            FaultKind::IsolateGateway(gateway) => {
                self.partition(&nodes, self.network.gateway_index(gateway), number, true, true);
            }
            FaultKind::BlockGatewayInbound(gateway) => {
                self.partition(&nodes, self.network.gateway_index(gateway), number, true, false);
            }
            FaultKind::PacketLoss(percent) => {
                self.network.loss_percent = percent;
                self.faults.packet_loss = Some(number);
            }
            FaultKind::SetClock(node, by_ms) => {
                ensure_invariant!(
                    self.nodes[node].core.is_some(),
                    FaultsInjected,
                    "cannot set the clock of n{} because it is down",
                    node + 1
                );
                self.nodes[node].set_clock(by_ms * 1_000);
            }
            FaultKind::SlowDisk(node) => {
                self.nodes[node].slow_until_us = Micros::MAX;
                self.faults.slow.insert(node, number);
            }
            FaultKind::StallDisk(node) => self.nodes[node].disk_stall = Some(number),
            FaultKind::WrongClock(node, by_ms) => self.nodes[node].clock_error_us = by_ms * 1_000,
            FaultKind::CrashGateway(gateway) => self.kill_gateway(gateway),
            FaultKind::CrashAllGateways => {
                (0..self.scenario.gateways).for_each(|gateway| self.kill_gateway(gateway))
            }
            FaultKind::PauseGateway(gateway) => self.freeze_gateway(gateway, end_us),
            FaultKind::Drain(gateway) => self.drain_gateway(gateway, false),
            FaultKind::BreakStreams(_) | FaultKind::TransferLeadership | FaultKind::ClearCall => {
                return self.inject_when_possible(number);
            }
            FaultKind::MoveTenant(seed) => {
                self.faults.active.insert(number);
                if !self.begin_move(number, seed) {
                    self.schedule(RETRY_DELAY_US, SimulationEvent::Fault { number });
                }
                return Ok(());
            }
            FaultKind::Configure(change) => {
                self.scenario.documents =
                    simulation_scenario::changed_config(&self.scenario.documents, change);
                let version = number as u64 + 2;
                let documents = self.scenario.documents.clone();
                self.faults.versions.insert(version, number);
                self.submit_admin_command(Kind::Configure(Configure { version, documents }));
            }
        }
        let is_immediate = matches!(
            fault.kind,
            FaultKind::Crash(_)
                | FaultKind::PowerCut
                | FaultKind::Pause(_)
                | FaultKind::SetClock(..)
                | FaultKind::WrongClock(..)
                | FaultKind::CrashGateway(_)
                | FaultKind::CrashAllGateways
                | FaultKind::PauseGateway(_)
                | FaultKind::Drain(_)
        );
        if is_immediate {
            self.faults.happened(number);
        }
        if !matches!(fault.kind, FaultKind::SetClock(..) | FaultKind::Configure(_)) {
            self.faults.active.insert(number);
            self.schedule_at(end_us, SimulationEvent::FaultEnd { number });
        }
        self.update_minorities();
        if !fault.kind.spares_nodes() {
            self.monitor.mark_unhealthy(self.now_us);
        }
        Ok(())
    }

    /// Cuts power to all nodes if a power failure is scheduled and most nodes have unsynced writes.
    /// The simulation calls this right after a command is acknowledged, to test that the command
    /// survives.
    pub(super) fn trigger_armed_power_cut(&mut self) {
        let writing =
            self.nodes.iter().filter(|node| node.staged() > 0).count() * 2 > self.nodes.len();
        if let Some(number) = self.faults.armed.filter(|_| writing) {
            self.schedule(0, SimulationEvent::Fault { number });
        }
    }

    /// Injects a fault that needs an open stream, a leader or an active call, and retries later if
    /// there is none yet.
    fn inject_when_possible(&mut self, number: usize) -> InvariantCheckResult {
        let done = match self.scenario.faults[number].kind {
            FaultKind::BreakStreams(gateway) => {
                let sessions = self.sessions_of(gateway);
                for session in &sessions {
                    self.schedule(MILLI, SimulationEvent::ConnectionBroken { session: *session });
                }
                !sessions.is_empty()
            }
            FaultKind::TransferLeadership => {
                let leader = (0..self.nodes.len()).find(|index| {
                    self.nodes[*index].is_running() && self.nodes[*index].leads_tenant()
                });
                if let Some(core) = leader.and_then(|index| self.nodes[index].core(self.now_us)) {
                    core.transfer_all_leaderships();
                }
                leader.into_iter().for_each(|index| self.drain_node(index));
                leader.is_some()
            }
            FaultKind::ClearCall => {
                let calls = self.checker.tenant().view_at(0).calls(&ListCallsRequest::default());
                let call = (!calls.is_empty()).then(|| &calls[self.rng.usize(0..calls.len())].call);
                let call = call.and_then(|call| acd::tenant_views::id_from_hex(call));
                if let Some(call) = call
                    && let Some(gateway) =
                        self.gateways.last_mut().and_then(|slot| slot.gateway.as_mut())
                {
                    gateway.clear(call);
                }
                call.is_some()
            }
            _ => true,
        };
        if done {
            self.faults.happened(number);
            self.monitor.mark_unhealthy(self.now_us);
        } else if self.now_us < self.scenario.heal_us {
            self.schedule(RETRY_DELAY_US, SimulationEvent::Fault { number });
        }
        Ok(())
    }

    fn partition(
        &mut self,
        others: &[usize],
        target: usize,
        number: usize,
        block_incoming: bool,
        block_outgoing: bool,
    ) {
        for other in others.iter().filter(|other| **other != target) {
            if block_incoming {
                self.network.block(*other, target, number);
            }
            if block_outgoing {
                self.network.block(target, *other, number);
            }
        }
    }

    pub(super) fn end_fault(&mut self, number: usize) -> InvariantCheckResult {
        if !self.faults.active.contains(&number) {
            return Ok(());
        }
        let kind = self.scenario.faults[number].kind.clone();
        if matches!(kind, FaultKind::SlowDisk(_) | FaultKind::StallDisk(_))
            && !self.faults.happened[number]
        {
            // The slow disk has not affected anything yet, because an idle cluster writes nothing.
            // Force a write by draining the extra gateway that carries no calls, and keep the fault
            // active a little longer.
            self.drain_gateway(self.scenario.gateways, false);
            self.schedule(RETRY_DELAY_US, SimulationEvent::FaultEnd { number });
            return Ok(());
        }
        self.faults.active.remove(&number);
        self.log(|| format!("-- {kind:?} ends"));
        match kind {
            FaultKind::Crash(node) => self.start_node(node)?,
            FaultKind::PowerCut => {
                (0..self.nodes.len()).try_for_each(|node| self.start_node(node))?
            }
            FaultKind::Pause(node) => {
                self.nodes[node].paused_until_us = None;
                self.drain_node(node);
            }
            FaultKind::PacketLoss(_) => {
                (self.network.loss_percent, self.faults.packet_loss) = (0, None)
            }
            FaultKind::SlowDisk(node) => {
                self.nodes[node].slow_until_us = 0;
            }
            FaultKind::StallDisk(node) => {
                self.nodes[node].disk_stall = None;
                self.flush(node);
            }
            FaultKind::WrongClock(node, _) => self.nodes[node].clock_error_us = 0,
            FaultKind::CrashGateway(gateway) => self.start_gateway(gateway),
            FaultKind::CrashAllGateways => {
                (0..self.scenario.gateways).for_each(|gateway| self.start_gateway(gateway))
            }
            FaultKind::PauseGateway(gateway) => self.resume_gateway(gateway),
            FaultKind::Drain(gateway) => self.drain_gateway(gateway, true),
            _ => self.network.heal(number),
        }
        self.update_minorities();
        if !self.scenario.faults[number].kind.spares_nodes() {
            self.monitor.mark_unhealthy(self.now_us);
        }
        Ok(())
    }
}
