//! The Raft state machines of a node: the cluster directory (configuration and membership) on shard
//! 0, and tenants on every other shard.

use cluster::{SnapshotRestoreError, StateMachine};
use proto::v1::{AuditRecord, DirectoryEntry, Order, Record, Rejection, record};

use crate::{
    directory::{Directory, DirectoryStateMachine},
    shard_tenants::{ShardTenants, TenantBatchOutput},
};

/// The state machine of one shard.
#[derive(Debug)]
pub enum ShardStateMachine {
    /// The state machine of shard 0.
    Directory(Box<DirectoryStateMachine>),
    /// The state machine of any other shard.
    Tenants(ShardTenants),
}

/// A Raft state machine that is, or wraps, a [`ShardMachine`].
pub trait ReplicaStateMachine: StateMachine<Output = AppliedEntryOutput> {
    /// Returns the underlying shard state machine.
    fn shard(&self) -> &ShardStateMachine;
}

impl ReplicaStateMachine for ShardStateMachine {
    fn shard(&self) -> &ShardStateMachine {
        self
    }
}

/// The result of applying one log entry.
#[derive(Debug)]
pub enum AppliedEntryOutput {
    /// The result of a log entry of shard 0, the cluster directory. The leader that proposed the
    /// entry matches it to the waiting request by `id` alone.
    Directory {
        /// The random ID of the proposal.
        id: u64,
        /// Whether the entry was accepted or rejected.
        result: Result<(), Rejection>,
        /// The audit records that the entry wrote.
        audit: Vec<Record>,
        /// False if it did nothing else.
        has_changed: bool,
    },
    /// The result of an entry of a tenant shard.
    Tenant(TenantBatchOutput),
}

impl ShardStateMachine {
    /// Creates the empty state machine of a shard.
    #[must_use]
    pub fn new(shard: u32) -> Self {
        if shard == 0 {
            Self::Directory(Box::default())
        } else {
            Self::Tenants(ShardTenants::new(shard))
        }
    }

    /// Returns the cluster directory (configuration and membership), if this is shard 0.
    #[must_use]
    pub fn directory(&self) -> Option<&Directory> {
        match self {
            Self::Directory(directory) => Some(directory.state()),
            Self::Tenants(_) => None,
        }
    }

    /// Returns the hosted tenants, unless this is shard 0.
    #[must_use]
    pub const fn tenants(&self) -> Option<&ShardTenants> {
        match self {
            Self::Directory(_) => None,
            Self::Tenants(tenants) => Some(tenants),
        }
    }

    /// Returns the shard's logical time in Unix milliseconds.
    #[must_use]
    pub fn now_ms(&self) -> u64 {
        match self {
            Self::Directory(directory) => directory.state().now_ms(),
            Self::Tenants(tenants) => tenants.now(),
        }
    }

    /// Returns the state of a tenant that is active on this shard.
    #[must_use]
    pub fn tenant(&self, tenant: u32) -> Option<&acd::Tenant> {
        self.tenants()?.active(tenant)
    }
}

/// Returns the gateway ID and the ID of the current process (incarnation) of every gateway attached
/// to the tenant.
pub(crate) fn attached_gateways(tenant: &acd::Tenant) -> Vec<(String, u64)> {
    tenant.attached_gateways()
}

/// Returns the desired state of every call leg that one gateway process (`incarnation`) handles.
pub(crate) fn leg_orders(tenant: &acd::Tenant, gateway: &str, incarnation: u64) -> Vec<Order> {
    tenant.leg_orders(gateway, incarnation)
}

impl StateMachine for ShardStateMachine {
    type Output = AppliedEntryOutput;

    fn prepare(&mut self, index: u64, data: &[u8]) -> bool {
        match self {
            Self::Directory(directory) => directory.prepare(index, || directory_entry(data)),
            // A tenant shard is always ready to apply the next log entry. Its entries are small,
            // because large changes are split across several of them.
            Self::Tenants(_) => true,
        }
    }

    fn apply(&mut self, index: u64, data: &[u8]) -> AppliedEntryOutput {
        match self {
            Self::Directory(directory) => {
                let (audited, version) =
                    (directory.state().audit_count(), directory.state().version());
                let (id, result) = directory.apply(index, || directory_entry(data));
                let directory = directory.state();
                let to_record = |written: &AuditRecord| Record {
                    at_ms: written.at_ms,
                    kind: Some(record::Kind::Audit(written.clone())),
                    ..Record::default()
                };
                let audit: Vec<_> = directory.audit_written_after(audited).map(to_record).collect();
                let has_changed = audit.is_empty() || directory.version() != version;
                AppliedEntryOutput::Directory { id, result, audit, has_changed }
            }
            Self::Tenants(tenants) => AppliedEntryOutput::Tenant(tenants.apply_entry(index, data)),
        }
    }

    fn purge_epoch(&self) -> u64 {
        match self {
            Self::Directory(directory) => directory.state().purge_epoch(),
            Self::Tenants(tenants) => tenants.deletions(),
        }
    }

    fn begin_save(&mut self) {
        match self {
            Self::Directory(directory) => directory.begin_save(),
            Self::Tenants(tenants) => tenants.begin_save(),
        }
    }

    fn save_slice(&mut self) -> Option<Vec<u8>> {
        match self {
            Self::Directory(directory) => directory.save_slice(),
            Self::Tenants(tenants) => tenants.save_slice(),
        }
    }

    fn restore(&mut self, data: &[u8]) -> Result<(), SnapshotRestoreError> {
        match self {
            Self::Directory(directory) => {
                directory.restore(data).map_err(|error| SnapshotRestoreError(error.to_string()))?;
            }
            Self::Tenants(tenants) => tenants.restore(data)?,
        }
        Ok(())
    }
}

fn directory_entry(data: &[u8]) -> DirectoryEntry {
    DirectoryEntry::from_log_bytes(data).expect("a committed entry of shard 0 is valid")
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use proto::v1::{
        Batch, Command, CommandId, LogInAgent, LoggedCommand, RegisterContact, SetClusterVersion,
        command,
    };

    use super::*;

    fn entry(at_ms: u64, kind: command::Kind) -> Vec<u8> {
        let command = Some(Command { kind: Some(kind) });
        let id = Some(CommandId { sender: 3, number: at_ms });
        Batch {
            at_ms,
            commands: vec![LoggedCommand { id, command, ..LoggedCommand::default() }],
            ..Batch::default()
        }
        .encode_to_vec()
    }

    fn unknown_agent_entry(at_ms: u64) -> Vec<u8> {
        entry(at_ms, command::Kind::LogInAgent(LogInAgent { agent: "nobody".into() }))
    }

    fn hash(machine: &ShardStateMachine) -> u64 {
        machine.tenant(1).expect("the tenant is active on this shard").hash()
    }

    #[test]
    fn snapshot_ignores_entries_applied_after_its_start() {
        let mut machine = ShardStateMachine::new(1);
        (1..=50).for_each(|at| drop(machine.apply(at, &unknown_agent_entry(1_000 + at))));
        let hash_at_start = hash(&machine);
        machine.begin_save();
        let mut slice = machine.save_slice();
        let (mut at, mut slices) = (50, 1);
        let saved = loop {
            if let Some(saved) = slice {
                break saved;
            }
            at += 1;
            machine.apply(at, &unknown_agent_entry(1_000 + at));
            slice = machine.save_slice();
            slices += 1;
        };
        assert!(
            slices > 1,
            "the snapshot takes several steps, so that entries are applied in between"
        );
        let mut other = ShardStateMachine::new(1);
        other.restore(&saved).expect("the snapshot is restored");
        assert_eq!(hash(&other), hash_at_start);
        (51..=at).for_each(|at| drop(other.apply(at, &unknown_agent_entry(1_000 + at))));
        assert_eq!(hash(&other), hash(&machine));
    }

    #[test]
    fn restore_cancels_a_snapshot_in_progress() {
        let mut machine = ShardStateMachine::new(1);
        machine.apply(1, &unknown_agent_entry(1_001));
        machine.begin_save();
        assert_eq!(machine.save_slice(), None);
        let mut other = ShardStateMachine::new(1);
        other.apply(1, &unknown_agent_entry(9_001));
        let bytes = other.tenant(1).expect("the tenant is active on this shard").save();
        machine.restore(&bytes).expect("the snapshot is restored");
        assert_eq!(machine.save_slice(), None, "the restore cancels the snapshot in progress");
        machine.begin_save();
        let saved = std::iter::from_fn(|| Some(machine.save_slice())).take(10).flatten().next();
        assert_eq!(saved.as_ref(), Some(&bytes));
    }

    #[test]
    fn registration_returns_all_contacts_of_the_agent() {
        let mut machine = ShardStateMachine::new(1);
        let agent =
            acd::Document::Agent(proto::v1::Agent { name: "anna".into(), ..Default::default() });
        machine.apply(1, &entry(1_001, acd::configuration(1, vec![agent])));
        let mut register = |at_ms, contact: &str, expires_seconds, reg_id| {
            let contact = contact.to_owned();
            let (agent, gateway) = ("anna".to_owned(), "g1".to_owned());
            let request = RegisterContact {
                agent,
                contact,
                expires_seconds,
                gateway,
                reg_id,
                ..Default::default()
            };
            let AppliedEntryOutput::Tenant(output) =
                machine.apply(at_ms, &entry(at_ms, command::Kind::RegisterContact(request)))
            else {
                panic!("expected the output of a tenant shard");
            };
            let accepted = output.outcomes[0].1.clone().expect("the registration is accepted");
            let rows = accepted.registered.into_iter();
            rows.map(|row| (row.contact, row.expires_seconds, row.reg_id)).collect::<Vec<_>>()
        };
        let row = |contact: &str, seconds| (contact.to_owned(), seconds, 0);
        assert_eq!(register(2_000, "sip:a@192.0.2.1", 600, 0), [row("sip:a@192.0.2.1", 600)]);
        let both = [row("sip:b@192.0.2.1", 60), row("sip:a@192.0.2.1", 590)];
        assert_eq!(register(12_000, "sip:b@192.0.2.1", 60, 0), both);
        // Unregistering an unknown SIP contact (expiry 0) changes nothing, and the reply lists the
        // agent's current contacts.
        assert_eq!(register(12_001, "?", 0, 0), both);
        assert_eq!(register(12_002, "sip:b@192.0.2.1", 0, 0), both[1..]);
        assert_eq!(register(12_003, "*", 0, 0), []);
    }

    #[test]
    fn supported_cluster_version_is_applied() {
        let mut machine = ShardStateMachine::new(1);
        machine.apply(
            1,
            &entry(
                1_001,
                command::Kind::SetRules(SetClusterVersion { version: acd::LATEST_VERSION }),
            ),
        );
        assert_eq!(machine.tenant(1).map(acd::Tenant::cluster_version), Some(acd::LATEST_VERSION));
    }

    #[test]
    #[should_panic(expected = "upgrade this node")]
    fn unsupported_cluster_version_stops_the_replica() {
        let later = SetClusterVersion { version: acd::LATEST_VERSION + 1 };
        ShardStateMachine::new(1).apply(1, &entry(1_001, command::Kind::SetRules(later)));
    }
}
