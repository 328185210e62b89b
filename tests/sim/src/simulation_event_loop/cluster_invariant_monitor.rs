//! Checks the simulation invariants that cannot be verified from the Raft log alone. Nodes without
//! a quorum must not answer requests, agents on a break must not be rung, and timers must fire on
//! time. The module also decides when a run has finished.

use std::collections::BTreeMap;

use proto::v1::{ListCallsRequest, Outcome, Submission, outcome::Result as OutcomeResult};

use super::{
    CHECK_INTERVAL_US, SimulatedSystem, SimulationEvent, tenant_move_simulation::ARRIVAL_TIMEOUT_US,
};
use crate::{
    instrumented_state_machine::SHARDS,
    invariants::{Invariant, InvariantCheckResult, ensure_invariant},
    shard_connection::TENANT,
    simulated_node::LEASE_US,
    simulated_users::{AgentStateChange, CallLegKey},
    simulation_scenario::{MILLI, Micros, SECOND},
};

/// Grace period after the start of an agent's break during which their phone may still start
/// ringing. It applies only to calls that were routed before the break.
const RING_SLACK_US: Micros = 3 * SECOND;
/// After this long without faults, every shard must have a leader and an advancing clock.
const RECOVERY_US: Micros = 5 * SECOND;
/// Maximum time by which a state machine timer may fire late in a healthy cluster.
const DEADLINE_SLACK_US: u64 = SECOND;
/// Maximum time for a node to detect a broken stream.
const STREAM_DETECTION_US: Micros = 4 * SECOND;
/// Every replica runs its state machine's consistency check once in this many rounds of the
/// monitor's periodic checks.
const REPLICA_CHECK_EVERY: u64 = 8;
/// The monitor alternates between sending read requests and pausing, so that the tenant's Raft
/// group can go idle. Each phase lasts this many rounds of periodic checks.
const READ_PHASE_CHECKS: u64 = 16;
/// The shard that does not host the tenant receives a read request only once in this many rounds of
/// periodic checks.
const IDLE_READ_EVERY: u64 = 40;
/// Maximum time for which the tenant may be unavailable during a move between shards in an
/// otherwise healthy cluster.
const UNAVAILABLE_MAX_US: Micros = 10 * SECOND;

#[derive(Debug, Default)]
struct AgentBreak {
    requests: BTreeMap<u64, AgentStateChange>,
    since_us: Option<Micros>,
}

#[derive(Debug)]
pub(super) struct ClusterInvariantMonitor {
    minority_since_us: Vec<Option<Micros>>,
    started_us: Vec<Micros>,
    elected_us: Vec<Micros>,
    unhealthy_us: Micros,
    /// Time at which an injected fault was last active. Downtime caused by moving the tenant
    /// between shards does not count as a fault.
    last_fault_us: Micros,
    submitted: BTreeMap<(usize, u64, u64), Micros>,
    /// The start time of each pending read and the highest Raft index applied at that time, keyed
    /// by node index and read ID.
    read_requested: BTreeMap<(usize, u64), (Micros, u64)>,
    reads_answered: u64,
    tokens: u64,
    checks: u64,
    breaks: BTreeMap<String, AgentBreak>,
    rung: BTreeMap<CallLegKey, String>,
    violation: Option<(Invariant, String)>,
}

impl ClusterInvariantMonitor {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            minority_since_us: vec![None; nodes],
            started_us: vec![0; nodes],
            elected_us: vec![0; nodes],
            unhealthy_us: 0,
            last_fault_us: 0,
            submitted: BTreeMap::new(),
            read_requested: BTreeMap::new(),
            reads_answered: 0,
            tokens: 0,
            checks: 0,
            breaks: BTreeMap::new(),
            rung: BTreeMap::new(),
            violation: None,
        }
    }

    pub(super) fn record_start(&mut self, node_index: usize, now_us: Micros) {
        self.started_us[node_index] = now_us;
    }

    pub(super) fn record_election(&mut self, node_index: usize, now_us: Micros) {
        self.elected_us[node_index] = now_us;
    }

    pub(super) fn submitted(
        &mut self,
        node_index: usize,
        submissions: &[Submission],
        now_us: Micros,
    ) {
        for id in submissions.iter().filter_map(|submission| submission.id) {
            self.submitted.entry((node_index, id.sender, id.number)).or_insert(now_us);
        }
    }

    pub(super) fn check_outcomes(&mut self, node_index: usize, outcomes: &[Outcome]) {
        for outcome in outcomes {
            let Some(id) = outcome.id else { continue };
            let Some(since_us) = self.submitted.remove(&(node_index, id.sender, id.number)) else {
                continue;
            };
            let committed = matches!(
                outcome.result,
                Some(OutcomeResult::Accepted(_) | OutcomeResult::Rejection(_))
            );
            let in_minority = self.minority_since_us[node_index]
                .is_some_and(|minority_us| since_us > minority_us);
            if committed && in_minority {
                let message = format!(
                    "n{} acknowledged command {:x?} without a quorum",
                    node_index + 1,
                    (id.sender, id.number)
                );
                self.violation.get_or_insert((Invariant::QuorumRequired, message));
            }
        }
    }

    /// Records that the cluster is unhealthy now, which postpones the liveness checks by
    /// `RECOVERY_US`.
    pub(super) fn mark_unhealthy(&mut self, now_us: Micros) {
        (self.unhealthy_us, self.last_fault_us) = (now_us, now_us);
    }

    /// Returns true if the node cannot reach a quorum.
    pub(super) fn lacks_quorum(&self, node_index: usize) -> bool {
        self.minority_since_us[node_index].is_some()
    }

    pub(super) const fn reads_answered(&self) -> u64 {
        self.reads_answered
    }

    pub(super) fn read_requested(
        &mut self,
        node_index: usize,
        token: u64,
        now_us: Micros,
        applied: u64,
    ) {
        self.read_requested.insert((node_index, token), (now_us, applied));
    }

    pub(super) fn cancel_read(&mut self, node_index: usize, token: u64) {
        self.read_requested.remove(&(node_index, token));
    }

    pub(super) fn check_read(&mut self, node_index: usize, token: u64, shard: u32, applied: u64) {
        let Some((since_us, known)) = self.read_requested.remove(&(node_index, token)) else {
            return;
        };
        self.reads_answered += 1;
        if applied < known {
            let n = node_index + 1;
            let message = format!(
                "n{n} served a read of shard {shard} at index {applied}, but index {known} had already been applied"
            );
            self.violation.get_or_insert((Invariant::LinearizableReads, message));
        }
        if self.minority_since_us[node_index].is_some_and(|minority_us| since_us > minority_us) {
            let message = format!("n{} served a read without a quorum", node_index + 1);
            self.violation.get_or_insert((Invariant::QuorumRequired, message));
        }
    }

    pub(super) fn record_agent_request(
        &mut self,
        agent: &str,
        number: u64,
        request: AgentStateChange,
    ) {
        let agent_break = self.breaks.entry(agent.to_owned()).or_default();
        agent_break.requests.insert(number, request);
        if matches!(request, AgentStateChange::Ready | AgentStateChange::LogIn) {
            agent_break.since_us = None;
        }
    }

    pub(super) fn record_agent_request_done(&mut self, agent: &str, number: u64, now_us: Micros) {
        let Some(agent_break) = self.breaks.get_mut(agent) else { return };
        let leaves = |request: &AgentStateChange| {
            matches!(request, AgentStateChange::NotReady | AgentStateChange::LogOut)
        };
        if agent_break.requests.range(number..).all(|(_, request)| leaves(request)) {
            agent_break.since_us.get_or_insert(now_us);
        }
    }

    /// Checks that an agent's phone does not start ringing more than `RING_SLACK_US` into their
    /// break. This covers only calls that were routed before the break began; `InvariantChecker`
    /// checks those routed later.
    pub(super) fn check_ring(
        &mut self,
        agent: &str,
        leg: CallLegKey,
        ordered_us: Micros,
        now_us: Micros,
    ) {
        if self.rung.insert(leg, agent.to_owned()).is_none() {
            let since_us = self.breaks.get(agent).and_then(|agent_break| agent_break.since_us);
            if since_us
                .is_some_and(|since_us| ordered_us < since_us && since_us + RING_SLACK_US < now_us)
            {
                let message = format!(
                    "{agent} was rung for call {:x} long after their break was acknowledged",
                    leg.0
                );
                self.violation.get_or_insert((Invariant::NoRingWhenNotReady, message));
            }
        }
    }
}

impl SimulatedSystem {
    /// Updates which nodes lack two-way connectivity to a quorum.
    pub(super) fn update_minorities(&mut self) {
        let count = self.nodes.len();
        for node_index in 0..count {
            let is_connected = |other: &usize| {
                *other == node_index
                    || (self.nodes[*other].core.is_some()
                        && self.network.blocked_by(node_index, *other).is_empty()
                        && self.network.blocked_by(*other, node_index).is_empty())
            };
            let in_minority = (0..count).filter(is_connected).count() * 2 <= count;
            let since_us = &mut self.monitor.minority_since_us[node_index];
            *since_us = if in_minority { Some(since_us.unwrap_or(self.now_us)) } else { None };
        }
    }

    /// Runs the periodic checks of the whole system.
    pub(super) fn run_periodic_checks(&mut self) -> InvariantCheckResult {
        self.schedule(CHECK_INTERVAL_US, SimulationEvent::PeriodicCheck);
        self.monitor.checks += 1;
        if let Some(violation) = self.monitor.violation.take() {
            return Err(violation);
        }
        self.faults.configured(self.checker.tenant().config_version());
        self.send_reads();
        self.ensure_mover();
        if self.monitor.checks.is_multiple_of(REPLICA_CHECK_EVERY) {
            self.check_replicas()?;
        }
        let is_healthy = self.network.is_healthy()
            && self.nodes.iter().all(|node| {
                node.is_running() && node.slow_until_us == 0 && node.disk_stall.is_none()
            });
        if !is_healthy {
            self.monitor.mark_unhealthy(self.now_us);
        }
        if let Some(since_us) = self.checker.unhosted_since_us() {
            let unavailable_us = self.now_us - since_us.max(self.monitor.last_fault_us);
            // The simulation drops some messages of a tenant's move between shards even when no
            // fault is active. Allow a move in progress extra time to time out and roll back.
            let moving_us = if self.moves.is_moving() { ARRIVAL_TIMEOUT_US } else { 0 };
            ensure_invariant!(
                unavailable_us < UNAVAILABLE_MAX_US + moving_us,
                Recovery,
                "no shard has hosted the tenant for {} s although no fault is active",
                unavailable_us / SECOND
            );
            // The cluster counts as unhealthy while no shard hosts the tenant, which postpones the
            // liveness checks.
            self.monitor.unhealthy_us = self.now_us;
        }
        let has_recovered = self.now_us > self.monitor.unhealthy_us + RECOVERY_US;
        self.check_machines(has_recovered)?;
        self.check_captures(has_recovered)?;
        if has_recovered { self.check_liveness() } else { Ok(()) }
    }

    /// Sends read requests to each shard's leader, to a random node, and to any node that has just
    /// lost its quorum.
    fn send_reads(&mut self) {
        let random_node = self.rng.usize(0..self.nodes.len());
        let (checks, tenant_shard) = (self.monitor.checks, self.checker.hosting_shard());
        for shard in SHARDS {
            let due = if tenant_shard == Some(shard) {
                (checks / READ_PHASE_CHECKS).is_multiple_of(2)
            } else {
                checks.is_multiple_of(IDLE_READ_EVERY)
            };
            for node_index in 0..self.nodes.len() {
                let just_lost_quorum = self.monitor.minority_since_us[node_index]
                    .is_some_and(|since_us| since_us + CHECK_INTERVAL_US >= self.now_us);
                if just_lost_quorum
                    || (due
                        && (node_index == random_node || self.nodes[node_index].leads_shard(shard)))
                {
                    self.monitor.tokens += 1;
                    self.request_read(node_index, shard, self.monitor.tokens);
                }
            }
        }
    }

    fn check_replicas(&mut self) -> InvariantCheckResult {
        for (node_index, node) in self.nodes.iter().enumerate() {
            let tenants = SHARDS.into_iter().filter_map(|shard| node.core.as_ref()?.tenants(shard));
            for shard in tenants.flat_map(|tenants| {
                tenants.active_tenants().filter_map(|tenant| tenants.active(tenant))
            }) {
                let found = shard.check();
                ensure_invariant!(
                    found.is_ok(),
                    StateConsistency,
                    "n{}: {}",
                    node_index + 1,
                    found.err().unwrap_or_default()
                );
            }
        }
        Ok(())
    }

    /// Checks the liveness properties that must hold in a healthy cluster.
    fn check_liveness(&mut self) -> InvariantCheckResult {
        for shard in SHARDS {
            let has_leader = self.nodes.iter().any(|node| node.leads_shard(shard));
            let recovery_s = RECOVERY_US / SECOND;
            ensure_invariant!(
                has_leader,
                Recovery,
                "shard {shard} has no leader after {recovery_s} s without faults"
            );
        }
        let Some(leader) =
            (0..self.nodes.len()).find(|node_index| self.nodes[*node_index].leads_tenant())
        else {
            ensure_invariant!(
                false,
                Recovery,
                "the tenant's shard has no leader after {} s without faults",
                RECOVERY_US / SECOND
            );
            return Ok(());
        };
        let leader_clock_us = self.nodes[leader].local_us(self.now_us);
        let tenant = self.nodes[leader].core.as_ref().and_then(|core| core.tenant(TENANT));
        let due_ms = tenant.and_then(acd::Tenant::next_deadline).unwrap_or(u64::MAX);
        let late = due_ms.saturating_mul(MILLI) + DEADLINE_SLACK_US < leader_clock_us;
        ensure_invariant!(
            !late,
            TimersOnTime,
            "a timer is {} ms overdue",
            leader_clock_us / MILLI - due_ms.min(leader_clock_us / MILLI)
        );
        let attached_gateways = tenant.map_or_else(Vec::new, acd::Tenant::attached_gateways);
        self.check_silence(self.monitor.unhealthy_us)?;
        let grace_us = LEASE_US + STREAM_DETECTION_US + 2 * SECOND;
        if self.now_us < self.monitor.elected_us[leader] + grace_us
            || self.now_us < self.monitor.unhealthy_us + grace_us
        {
            return Ok(());
        }
        for (node_index, slot) in self.gateways.iter().enumerate() {
            let gone = slot.gateway.is_none() && slot.since_us + grace_us < self.now_us;
            let known = attached_gateways
                .iter()
                .any(|(gateway, _)| *gateway == format!("g{}", node_index + 1));
            ensure_invariant!(
                !gone || !known,
                TimersOnTime,
                "g{} is down, but the shard still lists it as attached",
                node_index + 1
            );
        }
        Ok(())
    }

    /// Returns true if all faults have healed, all calls have ended and all replicas agree.
    pub(super) fn is_finished(&self) -> bool {
        self.is_healed()
            && self.users.callers_are_done()
            && self.campaigns_are_done()
            && self.conversations_are_done()
            && self
                .gateways
                .iter()
                .all(|slot| slot.gateway.as_ref().is_some_and(|gateway| gateway.is_idle()))
            && self.checker.tenant().view_at(0).calls(&ListCallsRequest::default()).is_empty()
            && self
                .checker
                .tenant()
                .view_at(0)
                .calls(&ListCallsRequest { ended: true, ..Default::default() })
                .is_empty()
            && self.missing_voicemail().is_none()
            && self.replicas_agree()
    }

    fn replicas_agree(&self) -> bool {
        SHARDS.into_iter().all(|shard| {
            let mut applied = self.nodes.iter().map(|node| {
                let core = node.core.as_ref()?;
                Some(core.host().status(shard)?.applied)
            });
            let first = applied.next().flatten();
            first.is_some_and(|first| {
                first >= self.checker.last_index(shard) && applied.all(|other| other == Some(first))
            })
        })
    }

    pub(super) fn finish(&mut self) -> InvariantCheckResult {
        self.checker.finish()?;
        self.check_recording_gaps()?;
        self.finish_campaigns()?;
        self.finish_conversations()?;
        self.check_replicas()?;
        for shard in SHARDS {
            let hash = self.checker.hash(shard);
            for (node_index, node) in self.nodes.iter().enumerate() {
                let same = node.hash(shard) == Some(hash);
                ensure_invariant!(
                    same,
                    ReplicaConsistency,
                    "the final state of shard {shard} on n{} differs from the checker's replica",
                    node_index + 1
                );
            }
        }
        self.faults.check(&self.scenario.faults)
    }

    /// Describes what keeps the run from finishing.
    pub(super) fn describe_unfinished(&self) -> String {
        let legs: Vec<_> = self
            .gateways
            .iter()
            .filter_map(|slot| slot.gateway.as_ref())
            .flat_map(|gateway| gateway.active_legs())
            .collect();
        let calls = self.checker.tenant().view_at(0).calls(&ListCallsRequest::default());
        let calls: Vec<_> =
            calls.into_iter().map(|call| format!("{} {}", call.call, call.state)).collect();
        let ended = self
            .checker
            .tenant()
            .view_at(0)
            .calls(&ListCallsRequest { ended: true, ..Default::default() });
        let ended: Vec<_> = ended.into_iter().map(|call| call.call).collect();
        let callers = self.users.callers_are_done();
        let agree = self.replicas_agree();
        let attempts = self.campaigns.open_attempts();
        let conversations = self.conversations_are_done();
        format!(
            "the run did not finish in time (faults healed: {}, pending faults and configuration versions: {:?}, tenant moving: {}, callers done: {callers}, replicas agree: {agree}, missing voicemail: {:x?}, active legs: {legs:x?}, active calls: {calls:?}, ended calls: {ended:?}, open campaign attempts: {attempts:x?}, conversations done: {conversations})",
            self.is_healed(),
            self.faults.pending(),
            self.moves.is_moving(),
            self.missing_voicemail()
        )
    }
}
