//! Wraps a shard's state machine to report each applied Raft entry and state hash to the invariant
//! checker, and to inject deliberate bugs (mutants). Without a mutant, it does not change
//! behaviour.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    hash::{DefaultHasher, Hasher as _},
    rc::Rc,
};

use cluster::{SnapshotRestoreError, StateMachine};
use node::{
    shard_tenants::{ShardTenants, TenantBatchOutput, TenantHostingStatus},
    state_machine::{AppliedEntryOutput, ReplicaStateMachine, ShardStateMachine},
};
use prost::Message as _;
use proto::v1::{
    AdvanceClock, Batch, BridgeLeg, Command, CommandId, DropTenant, FreezeTenant, HearAudio,
    InstallTenant, LogOutAgent, LoggedCommand, MakeAgentReady, SetAgentDisposition, SetDisposition,
    batch::Tenancy, command::Kind, order::LegInstruction, record,
};

use crate::{injected_bugs::Mutant, shard_connection::TENANT};

/// The IDs of the two simulated shards. Tenant 1 starts on shard 1 and tenant 2 on shard 2. Only
/// tenant 1 receives calls.
pub(crate) const SHARDS: [u32; 2] = [1, 2];

/// A report that a replica has applied a log entry.
#[derive(Debug)]
pub(crate) struct AppliedRaftEntry {
    pub(crate) node: usize,
    pub(crate) shard: u32,
    pub(crate) index: u64,
    pub(crate) data: Vec<u8>,
    /// Hash of the replica's state after the entry, if the states are compared at this index.
    pub(crate) hash: Option<u64>,
}

/// The shared list to which replicas report applied entries.
#[derive(Clone, Debug)]
pub(crate) struct AppliedRaftEntries {
    entries: Rc<RefCell<Vec<AppliedRaftEntry>>>,
    /// The replicas' states are compared once per this many entries.
    hash_interval: u64,
}

impl AppliedRaftEntries {
    pub(crate) fn new(hash_interval: u64) -> Self {
        Self { entries: Rc::default(), hash_interval }
    }

    pub(crate) fn take(&self) -> Vec<AppliedRaftEntry> {
        self.entries.take()
    }
}

/// A shard state machine that reports applied Raft entries to the invariant checker and can inject
/// a deliberate bug.
#[derive(Debug)]
pub(crate) struct InstrumentedStateMachine {
    inner: ShardStateMachine,
    shard: u32,
    node: usize,
    applied: Option<AppliedRaftEntries>,
    mutant: Option<Mutant>,
    /// The chunks of tenant state received during the latest move between shards, keyed by offset.
    /// They are stored only so that the injected bug `Mutant::DuplicateChunkApplied` can install
    /// them again.
    chunks: BTreeMap<u64, InstallTenant>,
}

/// Returns a hash of all tenant state on a replica.
pub(crate) fn hash(tenants: &ShardTenants) -> u64 {
    let mut hasher = DefaultHasher::new();
    for tenant in SHARDS {
        let (status, move_number) = tenants.status(tenant);
        let (kind, rest) = match status {
            TenantHostingStatus::Unknown => (0, 0),
            TenantHostingStatus::Arriving(bytes) => (1, bytes),
            TenantHostingStatus::Arrived(bytes) => (2, bytes),
            TenantHostingStatus::Active => (3, tenants.active(tenant).map_or(0, acd::Tenant::hash)),
            TenantHostingStatus::Frozen => {
                (4, tenants.frozen(tenant).map_or(0, |frozen| frozen.hash()))
            }
            TenantHostingStatus::Gone => (5, 0),
        };
        [u64::from(tenant), kind, move_number, rest]
            .into_iter()
            .for_each(|value| hasher.write_u64(value));
    }
    hasher.finish()
}

impl InstrumentedStateMachine {
    pub(crate) fn new(
        shard: u32,
        node: usize,
        applied: Option<AppliedRaftEntries>,
        mutant: Option<Mutant>,
    ) -> Self {
        Self {
            inner: ShardStateMachine::new(shard),
            shard,
            node,
            applied,
            mutant,
            chunks: BTreeMap::new(),
        }
    }

    /// Returns the tenants on this replica.
    pub(crate) fn tenants(&self) -> &ShardTenants {
        self.inner.tenants().expect("a simulated shard should host tenants, not the directory")
    }

    fn apply_batch(&mut self, index: u64, batch: Batch) -> TenantBatchOutput {
        let ids: Vec<_> = batch.commands.iter().map(|logged| logged.id).collect();
        let batch = self.mutate_batch(batch);
        if self.mutant == Some(Mutant::IgnoredClockAdvance) && batch.commands.is_empty() {
            let tenant = if batch.tenant == 0 { self.shard } else { batch.tenant };
            return TenantBatchOutput { tenant, ..TenantBatchOutput::default() };
        }
        let mut output = self.apply_unmodified(index, &batch);
        for (outcome, id) in output.outcomes.iter_mut().zip(ids) {
            outcome.0 = id.map_or((0, 0), |id| (id.sender, id.number));
        }
        self.mutate_output(index, &batch, &mut output);
        output
    }

    /// Applies a Raft entry that freezes, installs or drops a tenant as part of a move between
    /// shards.
    fn apply_placement(&mut self, index: u64, batch: &Batch) -> TenantBatchOutput {
        match (self.mutant, &batch.tenancy) {
            (Some(Mutant::TenantNotFrozen), Some(Tenancy::Seal(_))) => {
                return TenantBatchOutput {
                    tenant: batch.tenant,
                    placement_change: Some(node::shard_tenants::TenantHostingChange::Unchanged),
                    ..Default::default()
                };
            }
            (Some(Mutant::DuplicateChunkApplied), Some(Tenancy::Install(chunk))) => {
                self.reinstall_tenant(index, batch, chunk)
            }
            _ => {}
        }
        self.apply_unmodified(index, batch)
    }

    /// Implements the injected bug `Mutant::DuplicateChunkApplied`: when the final chunk of a
    /// tenant move arrives twice, the tenant is reset to the transferred state.
    fn reinstall_tenant(&mut self, index: u64, batch: &Batch, chunk: &InstallTenant) {
        if !chunk.data.is_empty() {
            self.chunks.retain(|offset, _| *offset < chunk.offset);
            self.chunks.insert(chunk.offset, chunk.clone());
        } else if self.tenants().status(batch.tenant) == (TenantHostingStatus::Active, chunk.r#move)
        {
            let move_number = chunk.r#move + 1;
            let drop = DropTenant { r#move: move_number, undo: false };
            let chunks = self.chunks.clone().into_values().chain([chunk.clone()]);
            let chunks = chunks
                .map(|chunk| Tenancy::Install(InstallTenant { r#move: move_number + 1, ..chunk }));
            let seal = [Tenancy::Seal(FreezeTenant { r#move: move_number }), Tenancy::Drop(drop)];
            for tenancy in seal.into_iter().chain(chunks).collect::<Vec<_>>() {
                self.apply_unmodified(index, &Batch { tenancy: Some(tenancy), ..batch.clone() });
            }
        }
    }

    fn apply_unmodified(&mut self, index: u64, batch: &Batch) -> TenantBatchOutput {
        match self.inner.apply(index, &batch.encode_to_vec()) {
            AppliedEntryOutput::Tenant(output) => {
                assert_eq!(output.quarantine, None, "a command panicked");
                output
            }
            AppliedEntryOutput::Directory { .. } => TenantBatchOutput::default(),
        }
    }

    fn mutate_batch(&self, mut batch: Batch) -> Batch {
        match self.mutant {
            Some(Mutant::DivergentTimestamp) if self.node == 1 => batch.at_ms += 1,
            Some(Mutant::NoDeduplication) => {
                for logged in &mut batch.commands {
                    logged.settled_below = 0;
                    if let Some(id) = &mut logged.id {
                        id.number += batch.at_ms * 1_000;
                    }
                }
            }
            Some(Mutant::IgnoredNotReady) => {
                replace_with_noop(&mut batch, |kind| matches!(kind, Kind::MakeAgentNotReady(_)))
            }
            Some(Mutant::IgnoredLeaseExpiry) => {
                replace_with_noop(&mut batch, |kind| matches!(kind, Kind::LoseGateway(_)))
            }
            Some(Mutant::IgnoredOwnerEpoch) => {
                for logged in &mut batch.commands {
                    match logged.command.as_mut().and_then(|command| command.kind.as_mut()) {
                        Some(Kind::EndLeg(end)) => end.tenure = 0,
                        Some(Kind::AnswerLeg(answer)) => answer.tenure = 0,
                        Some(Kind::ConfirmLeg(confirm)) => confirm.tenure = 0,
                        _ => {}
                    }
                }
            }
            Some(Mutant::DuplicateDtmf) => {
                for logged in &mut batch.commands {
                    if let Some(Kind::PressDigits(press)) =
                        logged.command.as_mut().and_then(|command| command.kind.as_mut())
                    {
                        press.digits = press.digits.repeat(2);
                    }
                }
            }
            Some(Mutant::DispositionOnWrongCall) => {
                for command in
                    batch.commands.iter_mut().filter_map(|logged| logged.command.as_mut())
                {
                    if let Some(Kind::SetDisposition(SetDisposition {
                        agent, result, note, ..
                    })) = command.kind.clone()
                    {
                        command.kind =
                            Some(Kind::GiveResult(SetAgentDisposition { agent, result, note }));
                    }
                }
            }
            Some(Mutant::PermitsNotRevoked) => {
                replace_with_noop(&mut batch, |kind| matches!(kind, Kind::RevokePermits(_)))
            }
            Some(Mutant::TimersNotExtended) => {
                replace_with_noop(&mut batch, |kind| matches!(kind, Kind::TakeLead(_)))
            }
            _ => {}
        }
        batch
    }

    fn mutate_output(&mut self, index: u64, batch: &Batch, output: &mut TenantBatchOutput) {
        let (at_ms, tenant) = (batch.at_ms, batch.tenant);
        match self.mutant {
            Some(Mutant::BridgeInsteadOfHangUp) => {
                for (_, order) in output.orders.iter_mut().filter(|(_, order)| order.leg > 1) {
                    if matches!(order.want, Some(LegInstruction::Gone(_))) {
                        order.want = Some(LegInstruction::Join(BridgeLeg { leg: 1 }));
                    }
                }
            }
            Some(Mutant::NoPromptAfterFailover) => {
                for (_, order) in
                    output.orders.iter_mut().filter(|(_, order)| order.takeover.is_some())
                {
                    if let Some(LegInstruction::Hear(hear)) = &mut order.want {
                        hear.announcement = None;
                    }
                }
            }
            Some(Mutant::EarlyVoicemailConfirmation) => {
                for (_, order) in &mut output.orders {
                    if let Some(LegInstruction::Hear(HearAudio {
                        announcement: Some(announcement),
                        ..
                    })) = &mut order.want
                        && announcement.parts == ["message-menu"]
                    {
                        announcement.parts = vec!["message-kept".to_owned()];
                    }
                }
            }
            Some(Mutant::RecordingEndNotReported) => output.records.retain(
                |it| !matches!(&it.kind, Some(record::Kind::Recording(it)) if it.ended_at_ms != 0),
            ),
            Some(Mutant::RecordingLostInFailover) => {
                for (_, order) in output.orders.iter_mut().filter(|(_, order)| order.tenure > 1) {
                    order.call_recording = None;
                }
            }
            Some(Mutant::PauseNotOrdered) => {
                let orders = output.orders.iter_mut().flat_map(|(_, it)| &mut it.call_recording);
                orders.for_each(|recording| recording.paused = false);
            }
            Some(Mutant::DuplicateCdr) => {
                let calls: Vec<_> = output
                    .records
                    .iter()
                    .filter(|record| matches!(record.kind, Some(record::Kind::Call(_))))
                    .cloned()
                    .collect();
                output.records.extend(calls);
            }
            Some(Mutant::ExtraAgentRung) => {
                let rings: Vec<_> = output
                    .orders
                    .iter()
                    .filter(|(_, order)| matches!(order.want, Some(LegInstruction::Ring(_))))
                    .cloned()
                    .collect();
                output.orders.extend(rings.into_iter().map(|(gateway, mut order)| {
                    order.leg += 50;
                    if let Some(LegInstruction::Ring(ring)) = &mut order.want {
                        ring.agent = if ring.agent == "a1" { "a2".into() } else { "a1".into() };
                    }
                    (gateway, order)
                }));
            }
            Some(Mutant::SkippedWrapUp) => {
                let agents_in_wrap_up: Vec<String> = output
                    .records
                    .iter()
                    .filter_map(|record| match &record.kind {
                        Some(record::Kind::Agent(agent)) if agent.to == "wrap-up" => {
                            Some(agent.agent.clone())
                        }
                        _ => None,
                    })
                    .collect();
                for (agent, at) in agents_in_wrap_up.into_iter().zip(0..) {
                    let id = Some(CommandId { sender: 0xbad, number: at_ms * 1_000 + at });
                    let command = Some(Command {
                        kind: Some(Kind::MakeAgentReady(MakeAgentReady { agent })),
                    });
                    let commands =
                        vec![LoggedCommand { id, settled_below: 0, trace: None, command }];
                    let more = self.apply_unmodified(
                        index,
                        &Batch { at_ms, commands, tenant, ..Batch::default() },
                    );
                    output.orders.extend(more.orders);
                    output.records.extend(more.records);
                }
            }
            _ => {}
        }
    }
}

/// Turns each command that matches `predicate` into a no-op by replacing it with `AdvanceClock`.
/// The sender still sees the command as accepted.
fn replace_with_noop(batch: &mut Batch, predicate: impl Fn(&Kind) -> bool) {
    for logged in &mut batch.commands {
        if let Some(command) = &mut logged.command
            && command.kind.as_ref().is_some_and(&predicate)
        {
            command.kind = Some(Kind::AdvanceClock(AdvanceClock {}));
        }
    }
}

impl StateMachine for InstrumentedStateMachine {
    type Output = AppliedEntryOutput;

    fn apply(&mut self, index: u64, data: &[u8]) -> AppliedEntryOutput {
        let batch = Batch::decode(data).expect("a committed entry should decode as a Batch");
        let output = if batch.tenancy.is_some() {
            self.apply_placement(index, &batch)
        } else {
            self.apply_batch(index, batch)
        };
        if let Some(applied) = &self.applied {
            let hash = index.is_multiple_of(applied.hash_interval).then(|| hash(self.tenants()));
            let (node, shard) = (self.node, self.shard);
            applied.entries.borrow_mut().push(AppliedRaftEntry {
                node,
                shard,
                index,
                data: data.to_vec(),
                hash,
            });
        }
        AppliedEntryOutput::Tenant(output)
    }

    fn purge_epoch(&self) -> u64 {
        self.inner.purge_epoch()
    }

    fn begin_save(&mut self) {
        self.inner.begin_save();
    }

    fn save_slice(&mut self) -> Option<Vec<u8>> {
        self.inner.save_slice()
    }

    fn restore(&mut self, data: &[u8]) -> Result<(), SnapshotRestoreError> {
        self.inner.restore(data)?;
        if self.mutant == Some(Mutant::BadSnapshotRestore) {
            let id = Some(CommandId { sender: 0xbad, number: 1 });
            let command =
                Some(Command { kind: Some(Kind::LogOutAgent(LogOutAgent { agent: "a1".into() })) });
            let commands = vec![LoggedCommand { id, settled_below: 0, trace: None, command }];
            self.apply_unmodified(
                0,
                &Batch { at_ms: 0, commands, tenant: TENANT, ..Batch::default() },
            );
        }
        Ok(())
    }
}

impl ReplicaStateMachine for InstrumentedStateMachine {
    fn shard(&self) -> &ShardStateMachine {
        &self.inner
    }
}
