//! A minimal in-memory cluster for tests: three nodes, each a `ShardCore`, with a simulated clock
//! and network.

use std::collections::{BTreeMap, BTreeSet};

use cluster::{
    MemoryRaftStore, PeerMessage, RaftHost, RaftHostConfig, RaftStore as _, StateMachine as _,
};
use prost::Message as _;
use proto::v1::{
    Agent, Batch, Command, CommandId, Configure, Document, ExternalRouterSettings,
    ExternalServiceRequest, ListCallsRequest, LoggedCommand, Membership, Number, Order, Outcome,
    Queue, RejectionCode, Strategy, Submission, WatchReply, WatchRequest, command, document, order,
    outcome, watch_reply,
};

use crate::{
    cluster_members::ClusterMembers,
    core::{ShardCore, SubmitStreamKey, TenantLeaderLimits, WatchStreamKey},
    state_machine::{ShardStateMachine, attached_gateways, leg_orders},
};

pub(super) const SHARD: u32 = 1;
const TICK_US: u64 = 20_000;
const START_US: u64 = 1_700_000_000_000_000;

/// Returns the default limits with a short gateway lease, which keeps the tests short.
pub(super) fn limits() -> TenantLeaderLimits {
    TenantLeaderLimits {
        lease_us: 400_000,
        find_leader_us: 400_000,
        ..TenantLeaderLimits::default()
    }
}

pub(super) fn submission(id: CommandId, kind: command::Kind) -> Submission {
    let command = Some(Command { kind: Some(kind) });
    Submission { shard: SHARD, id: Some(id), settled_below: 0, command, trace: None }
}

pub(super) fn accepted(outcomes: &[Outcome]) -> bool {
    matches!(outcomes, [Outcome { result: Some(outcome::Result::Accepted(_)), .. }])
}

pub(super) fn rejection(outcome: &Outcome) -> Option<RejectionCode> {
    match &outcome.result {
        Some(outcome::Result::Rejection(rejection)) => Some(rejection.code()),
        _ => None,
    }
}

pub(super) struct InMemoryCluster {
    cores: Vec<ShardCore>,
    stores: Vec<MemoryRaftStore>,
    now_us: u64,
    /// The offset of each node's clock in microseconds.
    clock_offsets_us: [u64; 3],
    partition: BTreeSet<usize>,
    /// The nodes whose disks are stalled, each with the writes that wait for it.
    stalled_disks: BTreeMap<usize, Vec<cluster::RaftWriteBatch>>,
    outcomes: BTreeMap<SubmitStreamKey, Vec<Outcome>>,
    replies: BTreeMap<WatchStreamKey, Vec<WatchReply>>,
    closed: BTreeSet<WatchStreamKey>,
    number: u64,
    external_requests: Vec<(usize, u32, ExternalServiceRequest)>,
    commands_applied: [u64; 3],
    restored: BTreeSet<usize>,
    /// True if a node applied entries while a snapshot was in progress.
    saved_between_entries: bool,
}

impl InMemoryCluster {
    pub(super) fn new(limits: TenantLeaderLimits) -> Self {
        Self::with_snapshots(limits, RaftHostConfig::new(1).snapshot_entries)
    }

    /// Creates a cluster that takes a Raft snapshot every `snapshot_entries` log entries. After a
    /// snapshot, at most `snapshot_entries` old entries stay in the log.
    pub(super) fn with_snapshots(limits: TenantLeaderLimits, snapshot_entries: u64) -> Self {
        let config = |number| RaftHostConfig {
            snapshot_entries,
            entries_kept: RaftHostConfig::new(number).entries_kept.min(snapshot_entries),
            ..RaftHostConfig::new(number)
        };
        Self::build(limits, config, || ShardStateMachine::new(SHARD))
    }

    /// Creates a cluster whose tenant is already configured but still has the initial cluster
    /// version, like one that has never been upgraded.
    pub(super) fn at_initial_version(limits: TenantLeaderLimits) -> Self {
        Self::build(limits, RaftHostConfig::new, || {
            let mut machine = ShardStateMachine::new(SHARD);
            let configure =
                command::Kind::Configure(Configure { version: 1, documents: Vec::new() });
            let logged = LoggedCommand {
                command: Some(Command { kind: Some(configure) }),
                id: Some(CommandId::default()),
                ..LoggedCommand::default()
            };
            machine.apply(
                1,
                &Batch { at_ms: START_US / 1_000, commands: vec![logged], ..Batch::default() }
                    .encode_to_vec(),
            );
            machine
        })
    }

    fn build(
        limits: TenantLeaderLimits,
        config: impl Fn(u64) -> RaftHostConfig,
        machine: impl Fn() -> ShardStateMachine,
    ) -> Self {
        let peers: Vec<_> =
            (1..=3).map(|number| format!("n{number}=10.0.0.{number}:7000")).collect();
        let members = ClusterMembers::parse(&peers).expect("the peer list is valid");
        let mut stores = vec![
            MemoryRaftStore::default(),
            MemoryRaftStore::default(),
            MemoryRaftStore::default(),
        ];
        let cores = (1..)
            .zip(&mut stores)
            .map(|(number, store)| {
                let mut host = RaftHost::new(config(number));
                let recovered = store
                    .recover(SHARD)
                    .expect("the empty store is recovered")
                    .or_bootstrap(&members.numbers());
                host.add(SHARD, machine(), recovered).expect("adding the shard succeeds");
                ShardCore::new(host, members.clone(), 1_000 * number, limits)
            })
            .collect();
        Self {
            cores,
            stores,
            now_us: START_US,
            clock_offsets_us: [0; 3],
            partition: BTreeSet::new(),
            stalled_disks: BTreeMap::new(),
            outcomes: BTreeMap::new(),
            replies: BTreeMap::new(),
            closed: BTreeSet::new(),
            number: 0,
            external_requests: Vec::new(),
            commands_applied: [0; 3],
            restored: BTreeSet::new(),
            saved_between_entries: false,
        }
    }

    // The following methods control the simulated clock and network.

    pub(super) fn run_ms(&mut self, ms: u64) {
        self.run_until_ms(self.now_us / 1_000 + ms);
    }

    pub(super) fn run_until_ms(&mut self, until_ms: u64) {
        self.run_until_idle();
        while self.now_us < until_ms * 1_000 {
            let step = 5_000 - self.now_us % 5_000;
            self.now_us = (self.now_us + step).min(until_ms * 1_000);
            for (core, ahead_us) in self.cores.iter_mut().zip(self.clock_offsets_us) {
                core.set_now(self.now_us + ahead_us);
                if self.now_us.is_multiple_of(TICK_US) {
                    core.tick();
                }
            }
            self.run_until_idle();
        }
    }

    /// Moves a node's clock forward.
    pub(super) fn jump_clock_ms(&mut self, at: usize, ms: u64) {
        self.clock_offsets_us[at] += ms * 1_000;
    }

    /// Lets every node process its pending work and delivers the Raft messages until all nodes are
    /// idle, without advancing time.
    pub(super) fn run_until_idle(&mut self) {
        loop {
            let mut in_flight = Vec::new();
            let mut again = false;
            for at in 0..self.cores.len() {
                let (messages, more) = self.drain(at);
                in_flight.extend(messages.into_iter().map(|(to, message)| (at, to, message)));
                again |= more;
            }
            let in_flight: Vec<_> = in_flight
                .into_iter()
                .filter(|(from, to, _)| self.connected(*from, *to as usize - 1))
                .collect();
            if in_flight.is_empty() && !again {
                return;
            }
            for (from, to, message) in in_flight {
                self.cores[to as usize - 1].step(from as u64 + 1, vec![message]);
            }
        }
    }

    /// Lets one node process its pending work, and discards the Raft messages that it sends.
    pub(super) fn drain_only(&mut self, at: usize) {
        self.drain(at);
    }

    fn drain(&mut self, at: usize) -> (Vec<(u64, PeerMessage)>, bool) {
        let core = &mut self.cores[at];
        core.set_now(self.now_us + self.clock_offsets_us[at]);
        let saving =
            |core: &ShardCore| core.host().status(SHARD).is_some_and(|status| status.saving);
        let before = saving(core);
        let mut effects = core.drain();
        self.saved_between_entries |= before && saving(core) && effects.commands_applied > 0;
        self.external_requests
            .extend(effects.external_requests.drain(..).map(|(shard, ask)| (at, shard, ask)));
        self.commands_applied[at] += effects.commands_applied;
        if !effects.restored.is_empty() {
            self.restored.insert(at);
        }
        let mut again = effects.has_more;
        if let Some(waiting) = self.stalled_disks.get_mut(&at) {
            waiting.extend(effects.write.take());
        }
        if let Some(batch) = effects.write.take() {
            self.stores[at].write(&batch).expect("the in-memory write succeeds");
            core.persisted(batch.done());
            again = true;
        }
        for (client, outcomes) in effects.outcomes {
            self.outcomes.entry(client).or_default().extend(outcomes);
        }
        for (key, reply) in effects.watch {
            assert!(!self.closed.contains(&key), "a reply was sent on a closed Watch stream");
            self.replies.entry(key).or_default().push(reply);
        }
        self.closed.extend(effects.unwatch);
        (effects.messages, again)
    }

    fn connected(&self, from: usize, to: usize) -> bool {
        !self.partition.contains(&from) && !self.partition.contains(&to)
    }

    pub(super) fn partition(&mut self, at: usize) {
        self.partition.insert(at);
    }

    pub(super) fn stall_disk(&mut self, at: usize) {
        self.stalled_disks.insert(at, Vec::new());
    }

    pub(super) fn waiting_writes(&self, at: usize) -> usize {
        self.stalled_disks[&at].len()
    }

    pub(super) fn core(&mut self, at: usize) -> &mut ShardCore {
        &mut self.cores[at]
    }

    /// Moves a node's clock back by a part of its earlier jumps.
    pub(super) fn set_clock_back_ms(&mut self, at: usize, ms: u64) {
        self.clock_offsets_us[at] -= ms * 1_000;
    }

    /// Ends all partitions and disk stalls.
    pub(super) fn heal(&mut self) {
        self.partition.clear();
        for (at, waiting) in std::mem::take(&mut self.stalled_disks) {
            for batch in waiting {
                self.stores[at].write(&batch).expect("the in-memory write succeeds");
                self.cores[at].persisted(batch.done());
            }
        }
    }

    /// Starts a leadership transfer to a node that is unreachable.
    pub(super) fn stall_leadership_transfer(&mut self) {
        let leader = self.leader();
        self.partition.extend((0..3).filter(|at| *at != leader));
        self.cores[leader].transfer_all_leaderships();
    }

    pub(super) fn elect(&mut self) {
        self.wait_for(|cluster| cluster.cores.iter().any(|core| core.leads(SHARD)));
    }

    /// Runs until a node other than `old` is the leader.
    pub(super) fn elect_other_than(&mut self, old: usize) {
        self.wait_for(|cluster| (0..3).any(|at| at != old && cluster.cores[at].leads(SHARD)));
    }

    fn wait_for(&mut self, condition: impl Fn(&Self) -> bool) {
        for _ in 0..500 {
            if condition(self) {
                return;
            }
            self.run_ms(20);
        }
        panic!("timed out waiting for the cluster to reach the expected state");
    }

    pub(super) fn leader(&self) -> usize {
        let leads = |at: &usize| self.cores[*at].leads(SHARD);
        // A partitioned node may not know yet that it is no longer the leader.
        (0..3)
            .filter(leads)
            .min_by_key(|at| self.partition.contains(at))
            .expect("the shard has a leader")
    }

    // The following methods act as gateways and other clients of the cluster.

    pub(super) fn submit(&mut self, client: SubmitStreamKey, submission: Submission) {
        self.submit_at(self.leader(), client, submission);
    }

    pub(super) fn submit_at(&mut self, at: usize, client: SubmitStreamKey, submission: Submission) {
        self.cores[at].set_now(self.now_us + self.clock_offsets_us[at]);
        self.cores[at].submit(client, vec![submission]);
    }

    /// Submits a command and asserts that it is accepted.
    pub(super) fn submit_accepted(&mut self, kind: command::Kind) {
        self.number += 1;
        let client = 1_000_000 + self.number;
        self.submit(client, submission(CommandId { sender: 1, number: self.number }, kind));
        self.run_ms(20);
        let outcomes = self.outcomes(client);
        assert!(accepted(&outcomes), "{outcomes:?}");
    }

    pub(super) fn watch(&mut self, key: WatchStreamKey, gateway: &str, incarnation: u64) {
        let leader = self.leader();
        let request = WatchRequest {
            shard: SHARD,
            gateway: gateway.into(),
            incarnation,
            sip: "10.0.1.1:5060".into(),
        };
        self.cores[leader].set_now(self.now_us + self.clock_offsets_us[leader]);
        self.cores[leader].watch(key, request);
    }

    pub(super) fn unwatch(&mut self, key: WatchStreamKey) {
        for (core, ahead_us) in self.cores.iter_mut().zip(self.clock_offsets_us) {
            core.set_now(self.now_us + ahead_us);
            core.unwatch(key);
        }
    }

    /// Configures one DID, one queue and three agents.
    pub(super) fn configure(&mut self) {
        self.configure_with(1, Queue { name: "q".into(), ring_seconds: 15, ..Queue::default() });
    }

    /// Configures one DID and three agents with a custom queue `q`.
    pub(super) fn configure_with(&mut self, version: u64, queue: Queue) {
        let member = || Membership { queue: "q".into(), ..Membership::default() };
        let mut kinds = vec![
            document::Kind::Queue(queue.into()),
            document::Kind::Number(Number {
                name: "5000".into(),
                queue: "q".into(),
                ..Number::default()
            }),
        ];
        kinds.extend(["a1", "a2", "a3"].map(|name| {
            document::Kind::Agent(Agent {
                name: name.into(),
                contact: format!("sip:{name}@10.0.2.1"),
                queues: vec![member()],
                ..Agent::default()
            })
        }));
        let documents = kinds
            .into_iter()
            .map(|kind| Document { kind: Some(kind), ..Document::default() })
            .collect();
        self.submit_accepted(command::Kind::Configure(Configure { version, documents }));
    }

    // The following methods let tests inspect the cluster's state and replies.

    pub(super) fn outcomes(&self, client: SubmitStreamKey) -> Vec<Outcome> {
        self.outcomes.get(&client).cloned().unwrap_or_default()
    }

    pub(super) fn replies(&self, key: WatchStreamKey) -> &[WatchReply] {
        self.replies.get(&key).map_or(&[], Vec::as_slice)
    }

    pub(super) fn in_sync(&self, key: WatchStreamKey) -> bool {
        self.replies(key)
            .iter()
            .any(|reply| matches!(reply.kind, Some(watch_reply::Kind::InSync(_))))
    }

    pub(super) fn closed(&self, key: WatchStreamKey) -> bool {
        self.closed.contains(&key)
    }

    /// Replays a gateway's `Watch` stream and returns the latest desired state of each call leg,
    /// keyed by call and leg. Legs that were told to end are omitted.
    pub(super) fn received_orders(&self, key: WatchStreamKey) -> BTreeMap<(u64, u32), Order> {
        let mut latest: BTreeMap<(u64, u32), Order> = BTreeMap::new();
        for reply in self.replies(key) {
            let Some(watch_reply::Kind::Orders(orders)) = &reply.kind else { continue };
            for order in &orders.orders {
                let held = latest.get(&(order.call, order.leg));
                if held.is_none_or(|held| held.revision <= order.revision) {
                    latest.insert((order.call, order.leg), order.clone());
                }
            }
        }
        latest.retain(|_, order| !is_end(order));
        latest
    }

    pub(super) fn leg_orders(
        &self,
        gateway: &str,
        incarnation: u64,
    ) -> BTreeMap<(u64, u32), Order> {
        let orders = leg_orders(self.tenant(self.leader()), gateway, incarnation).into_iter();
        orders
            .filter(|order| !is_end(order))
            .map(|order| ((order.call, order.leg), order))
            .collect()
    }

    pub(super) fn next_deadline(&self) -> Option<u64> {
        self.tenant(self.leader()).next_deadline()
    }

    /// Returns the number of commands that the leader has applied.
    pub(super) fn commands_applied(&self) -> u64 {
        self.commands_applied[self.leader()]
    }

    pub(super) fn shard_now_ms(&self) -> u64 {
        self.tenant(self.leader()).now()
    }

    pub(super) fn gateway_is_up(&self, gateway: &str) -> bool {
        attached_gateways(self.tenant(self.leader())).iter().any(|(id, _)| id == gateway)
    }

    pub(super) fn calls(&self) -> Vec<u64> {
        let calls = self.tenant(self.leader()).view_at(0).calls(&ListCallsRequest::default());
        calls.iter().filter_map(|call| acd::tenant_views::id_from_hex(&call.call)).collect()
    }

    /// Returns every request made to an external routing service, with the requesting node and the
    /// shard.
    pub(super) fn external_requests(&self) -> Vec<(usize, u32, ExternalServiceRequest)> {
        self.external_requests.clone()
    }

    pub(super) fn cluster_versions(&self) -> [u32; 3] {
        [0, 1, 2].map(|at| self.tenant(at).cluster_version())
    }

    pub(super) fn agent_of(&self, call: u64) -> String {
        self.tenant(self.leader())
            .view_at(0)
            .call(call)
            .and_then(|call| call.info)
            .unwrap_or_default()
            .agent
    }

    pub(super) fn restored(&self, at: usize) -> bool {
        self.restored.contains(&at)
    }

    pub(super) const fn saved_between_entries(&self) -> bool {
        self.saved_between_entries
    }

    pub(super) fn assert_replicas_agree(&mut self) {
        // Followers learn of the last commit with the next heartbeat.
        self.run_ms(3 * TICK_US / 1_000);
        let hashes: BTreeSet<_> = (0..3).map(|at| self.tenant(at).hash()).collect();
        assert_eq!(hashes.len(), 1);
    }

    fn tenant(&self, at: usize) -> &acd::Tenant {
        self.cores[at].tenant(SHARD).expect("the tenant is active on this shard")
    }
}

/// Returns a queue `q` whose agents are chosen by an external routing service.
pub(super) fn external_router_queue() -> Queue {
    Queue {
        name: "q".into(),
        ring_seconds: 15,
        strategy: Strategy::External.into(),
        chooser: Some(ExternalRouterSettings {
            endpoint: "http://10.0.3.1:80".into(),
            deadline_ms: 5_000,
        }),
        ..Queue::default()
    }
}

fn is_end(order: &Order) -> bool {
    matches!(order.want, Some(order::LegInstruction::Gone(_)))
}
