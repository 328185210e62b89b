//! The replicated registry of the cluster's nodes and shards, and the cluster version. It records
//! what operators want for each node; `cluster::replica_placement` plans where the replicas go.

use std::collections::BTreeMap;

use cluster_version::Feature;
use proto::v1::{
    CreateShard, DirectorySnapshot, NodeDesiredState, NodeRow, RaiseClusterVersion, RegisterNode,
    Rejection, RejectionCode, SetNode, ShardRow,
};

use super::{Directory, reject};
use crate::{cluster_members::node_number, shard_tenants::FIRST_INSTALLED_TENANT};

/// Maximum number of nodes in a cluster, including removed ones.
const NODES_MAX: usize = 256;
/// Maximum number of tenant shards in a cluster.
const SHARDS_MAX: usize = 4_096;

/// The registered nodes and shards of the cluster.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct NodeRegistry {
    nodes: BTreeMap<u64, NodeRow>,
    shards: BTreeMap<u32, ShardRow>,
}

impl NodeRegistry {
    pub(super) fn save(&self, snapshot: &mut DirectorySnapshot) {
        snapshot.nodes = self.nodes.values().cloned().collect();
        snapshot.shard_rows = self.shards.values().cloned().collect();
    }

    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let nodes = std::mem::take(&mut snapshot.nodes);
        let shards = std::mem::take(&mut snapshot.shard_rows);
        Self {
            nodes: nodes.into_iter().map(|row| (row.number, row)).collect(),
            shards: shards.into_iter().map(|row| (row.shard, row)).collect(),
        }
    }
}

impl Directory {
    /// Returns the nodes, ordered by number.
    pub fn nodes(&self) -> impl Iterator<Item = &NodeRow> {
        self.nodes.nodes.values()
    }

    /// Returns the shards that were added after bootstrap, ordered by number.
    pub fn shard_rows(&self) -> impl Iterator<Item = &ShardRow> {
        self.nodes.shards.values()
    }

    pub(super) fn raise_cluster_version(
        &mut self,
        raise: &RaiseClusterVersion,
    ) -> Result<(), Rejection> {
        // Panic instead of rejecting an unsupported version: upgraded replicas accept this entry,
        // so rejecting it would make the replicas diverge.
        assert!(
            raise.version <= acd::LATEST_VERSION,
            "the cluster version is {}, but this release supports only up to {}; upgrade this node",
            raise.version,
            acd::LATEST_VERSION
        );
        if self.identity.is_none() {
            return Err(reject(
                RejectionCode::WrongState,
                "the cluster is not bootstrapped yet; start a quorum of nodes and try again",
            ));
        }
        if raise.version < self.cluster_version {
            return Err(reject(
                RejectionCode::Stale,
                "the cluster version is already higher than the requested version and cannot be lowered",
            ));
        }
        if raise.version > self.cluster_version {
            if !Feature::TenantSecrets.is_enabled(self.cluster_version)
                && Feature::TenantSecrets.is_enabled(raise.version)
            {
                self.copy_secrets_to_tenants();
            }
            let previous = std::mem::replace(&mut self.cluster_version, raise.version);
            self.adopt_retention_history(previous);
            if !Feature::UserIdentities.is_enabled(previous) {
                self.adopt_former_users();
            }
            if Feature::ResendOnUpgrade.is_enabled(self.cluster_version) {
                self.reconfigure_all_tenants();
            } else {
                self.changes += 1;
            }
        }
        Ok(())
    }

    /// Registers a node that is starting, unless its disk conflicts with its stored registration.
    ///
    /// This does not detect a running node with the same ID. The leader checks for that before it
    /// proposes the registration.
    pub(super) fn register_node(&mut self, announce: RegisterNode) -> Result<(), Rejection> {
        let RegisterNode { node: Some(node), empty } = announce else {
            return Err(reject(
                RejectionCode::Invalid,
                "cannot register the node: the request contains no node details",
            ));
        };
        if node_number(&node.id) != Some(node.number) || node.endpoint.is_empty() {
            return Err(reject(
                RejectionCode::Invalid,
                "a node registration requires an ID such as n4, the matching node number and an endpoint",
            ));
        }
        let known = self.nodes.nodes.get(&node.number);
        if known.is_none() && self.nodes.nodes.len() >= NODES_MAX {
            return Err(reject(
                RejectionCode::LimitReached,
                &format!("a cluster can have at most {NODES_MAX} nodes"),
            ));
        }
        if let Some(refusal) =
            known.and_then(|known| disk_rejection_reason(known, node.seal, node.life, empty))
        {
            return Err(reject(RejectionCode::WrongState, &refusal));
        }
        let mut row = NodeRow { announced_ms: self.at_ms, ..node };
        if let Some(known) = known {
            row.wish = if known.wish() == NodeDesiredState::Added {
                NodeDesiredState::Unspecified.into()
            } else {
                known.wish
            };
            row.replacement.clone_from(&known.replacement);
            if row.zone.is_empty() {
                row.zone.clone_from(&known.zone);
            }
        } else {
            row.wish = NodeDesiredState::Unspecified.into();
            row.replacement.clear();
        }
        self.nodes.nodes.insert(row.number, row);
        self.changes += 1;
        Ok(())
    }

    /// Records an operator's request to add, drain, replace or remove a node.
    pub(super) fn set_node(&mut self, set: SetNode) -> Result<(), Rejection> {
        let Some(number) = node_number(&set.id) else {
            return Err(reject(
                RejectionCode::Invalid,
                "invalid node ID: use n followed by a number, such as n4",
            ));
        };
        if !set.replacement.is_empty() && !self.may_replace(&set.id, &set.replacement) {
            let detail = format!("node {} cannot replace node {}", set.replacement, set.id);
            return Err(reject(RejectionCode::Invalid, &detail));
        }
        let desired_state = set.wish();
        let known = self.nodes.nodes.get(&number);
        if known.is_some_and(|known| known.wish() == NodeDesiredState::Removed)
            && desired_state != NodeDesiredState::Removed
        {
            return Err(reject(RejectionCode::WrongState, &removed_node_message(&set.id)));
        }
        if known.is_none() && self.nodes.nodes.len() >= NODES_MAX {
            return Err(reject(
                RejectionCode::LimitReached,
                &format!("a cluster can have at most {NODES_MAX} nodes"),
            ));
        }
        let mut row = known.cloned().unwrap_or_else(|| NodeRow {
            number,
            id: set.id.clone(),
            ..NodeRow::default()
        });
        // If the node to add has already registered, record no pending request. `seal` is the
        // node's disk ID, which is 0 until it registers.
        row.wish = if desired_state == NodeDesiredState::Added && row.seal != 0 {
            NodeDesiredState::Unspecified.into()
        } else {
            desired_state.into()
        };
        row.replacement = set.replacement;
        if !set.endpoint.is_empty() && row.seal == 0 {
            row.endpoint = set.endpoint;
        }
        if !set.zone.is_empty() {
            row.zone = set.zone;
        }
        self.nodes.nodes.insert(number, row);
        self.changes += 1;
        Ok(())
    }

    fn may_replace(&self, id: &str, replacement: &str) -> bool {
        let row = node_number(replacement).and_then(|number| self.nodes.nodes.get(&number));
        replacement != id
            && row.is_some_and(|row| {
                matches!(row.wish(), NodeDesiredState::Unspecified | NodeDesiredState::Added)
            })
    }

    /// Creates a shard with its initial voters. A later `CreateShard` without voters marks the
    /// shard as started.
    pub(super) fn create_shard(&mut self, create: CreateShard) -> Result<(), Rejection> {
        let CreateShard { shard, born_with: initial_voters } = create;
        let is_new = !initial_voters.is_empty() && !self.nodes.shards.contains_key(&shard);
        if let Some(why) = self.shard_number_conflict(shard).filter(|_| is_new) {
            return Err(reject(RejectionCode::Invalid, &why));
        }
        let Some(identity) = &mut self.identity else {
            return Err(reject(
                RejectionCode::WrongState,
                "the cluster is not bootstrapped yet; start a quorum of nodes and try again",
            ));
        };
        match self.nodes.shards.get_mut(&shard) {
            Some(row) if initial_voters.is_empty() => row.born_with.clear(),
            Some(row) if row.born_with == initial_voters => return Ok(()),
            None if !initial_voters.is_empty()
                && !identity.shards.contains(&shard)
                && shard != 0 =>
            {
                if identity.shards.len() >= SHARDS_MAX {
                    let detail = format!("a cluster can have at most {SHARDS_MAX} shards");
                    return Err(reject(RejectionCode::LimitReached, &detail));
                }
                identity.shards.push(shard);
                self.nodes.shards.insert(shard, ShardRow { shard, born_with: initial_voters });
            }
            _ => {
                return Err(reject(
                    RejectionCode::WrongState,
                    &format!("shard {shard} already exists"),
                ));
            }
        }
        self.changes += 1;
        Ok(())
    }
}

impl Directory {
    /// Returns an error message if `shard` cannot be used as the number of a new shard.
    ///
    /// Each new shard contains an initial tenant with the same number as the shard. The number must
    /// therefore also be available as a tenant number.
    fn shard_number_conflict(&self, shard: u32) -> Option<String> {
        if shard >= FIRST_INSTALLED_TENANT {
            return Some(format!(
                "shard numbers must be below {FIRST_INSTALLED_TENANT}; higher numbers are reserved for tenants"
            ));
        }
        let row = self.tenants().find(|row| row.number == shard && row.shard != shard)?;
        Some(format!(
            "tenant {} (number {shard}) is on shard {}, so a new shard cannot have the number {shard}; use another \
             shard number",
            row.name, row.shard
        ))
    }
}

/// Returns why a node must not start with this data directory, judging by its stored registration,
/// or `None` if it may.
#[must_use]
pub fn disk_rejection_reason(
    known: &NodeRow,
    disk_id: u64,
    boot_count: u64,
    empty: bool,
) -> Option<String> {
    let id = &known.id;
    if known.wish() == NodeDesiredState::Removed {
        return Some(removed_node_message(id));
    }
    if known.seal == 0 || disk_id == 0 {
        return None;
    }
    if known.seal == disk_id && boot_count < known.life {
        return Some(format!(
            "the data directory of {id} is an old copy and may lack committed data: it records {boot_count} starts, but the \
             cluster has seen {}. Move the data away and restart with an empty --dir",
            known.life
        ));
    }
    if known.seal != disk_id && !empty {
        return Some(format!(
            "the data directory is not empty and is not the one that the cluster has registered for {id}. Move the \
             data away and restart with an empty --dir, or use another --id"
        ));
    }
    None
}

/// Returns the error message for a node that was removed from the cluster.
#[must_use]
pub fn removed_node_message(id: &str) -> String {
    format!(
        "{id} was permanently removed from the cluster; you can delete its data, and a new node needs another ID"
    )
}
