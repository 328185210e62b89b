//! Saves, restores and hashes a tenant's state as protobuf. Fields may only be added, and field
//! numbers are never reused.
//!
//! Agents, queues, calls and gateways keep their table slots, so their keys stay valid after a
//! restore. Indexes are not saved but rebuilt.
//!
//! Each stored type has one `stored!` declaration, which generates its protobuf message and both
//! conversions. To store a new field, add a line with an unused tag to that declaration. The
//! declarations are in submodules of their stores, such as `call_snapshot_format.rs`, because they
//! write private fields. An agent is converted by hand in `agent_snapshot_format.rs`, because the
//! router holds half of it. The declaration of `Tenant` is in `tenant_snapshot_format.rs`.

mod index_rebuild;
mod reply_cache_format;
mod tenant_reset;
mod tenant_snapshot_format;
mod time_repair;
pub(crate) mod v1_snapshot_upgrade;

use std::ops::Bound;
use std::sync::Arc;

use cluster_version::Feature;
use prost::Message as _;
use router::Skills;

use crate::call_store::Call;
use crate::call_store::call_snapshot_format::save_call;
use crate::config_document::{Document, DocumentId};
use crate::conversation_store::OpenConversation;
use crate::conversation_store::conversation_snapshot_format::save_conversation;
use crate::router_state::Agent;
use crate::router_state::agent_snapshot_format::save_agent;
use crate::slab_table::SlabKey as _;
use crate::snapshot_encoding::{Result, TenantRestoreError};
use crate::tenant_limits::TenantLimits;
use crate::tenant_state_machine::{SnapshotProgress, Tenant};
use tenant_snapshot_format::{SavedTenant, restore_tenant};

impl Tenant {
    /// Serialises the whole state. Equal states produce equal bytes.
    pub fn save(&self) -> Vec<u8> {
        let mut bytes = SavedTenant::from(self).encode_to_vec();
        for document in self.cx.documents.values().filter(|_| uses_proto_documents(self)) {
            append_document(document, &mut bytes);
        }
        for (key, row) in self.cx.router.agents().iter() {
            append_agent(key.slot(), row, &mut bytes);
        }
        for (key, row) in self.cx.calls.iter() {
            append_call(key.slot(), row, self.cx.router.skills(), &mut bytes);
        }
        for (key, row) in self.cx.conversations.iter() {
            append_conversation(key.slot(), row, self.cx.router.skills(), &mut bytes);
        }
        bytes
    }

    /// Starts a snapshot of the current state that `save_slice` writes in small batches, so that
    /// Raft log entries can be applied in between. It replaces any snapshot in progress.
    pub fn begin_save(&mut self) {
        self.cx.router.freeze_agents();
        self.cx.calls.begin_freeze();
        self.cx.conversations.begin_freeze();
        let bytes = SavedTenant::from(&*self).encode_to_vec();
        let documents = if uses_proto_documents(self) {
            Arc::clone(&self.cx.documents)
        } else {
            Arc::default()
        };

        self.snapshot_progress = Some(Box::new(SnapshotProgress {
            bytes,
            documents,
            last_document: None,
            agents_done: false,
        }));
    }

    /// Continues the incremental snapshot with up to `rows_max` more configuration documents,
    /// agents, calls or conversations. Returns the bytes when the snapshot is complete, and otherwise
    /// `None`.
    pub fn save_slice(&mut self, rows_max: usize) -> Option<Vec<u8>> {
        let progress = self.snapshot_progress.as_mut()?;
        let bytes = &mut progress.bytes;
        let rest = match &progress.last_document {
            None => progress.documents.range::<DocumentId, _>(..),
            Some(last) => {
                progress.documents.range((Bound::Excluded(last.clone()), Bound::Unbounded))
            }
        };
        let mut last = None;
        for (key, document) in rest.take(rows_max) {
            append_document(document, bytes);
            last = Some(key.clone());
        }
        if last.is_some() {
            progress.last_document = last;
            return None;
        }
        if !progress.agents_done {
            progress.agents_done = !self
                .cx
                .router
                .read_frozen_agents(rows_max, |slot, row| append_agent(slot, row, bytes));
            return None;
        }

        // Requirement IDs are never reassigned, so the frozen calls can use the live table.
        let skills = self.cx.router.skills();
        if self.cx.calls.read_frozen(rows_max, |slot, row| append_call(slot, row, skills, bytes)) {
            return None;
        }
        let append = |slot, row: &OpenConversation| append_conversation(slot, row, skills, bytes);
        if self.cx.conversations.read_frozen(rows_max, append) {
            return None;
        }
        self.snapshot_progress.take().map(|progress| progress.bytes)
    }

    /// Restores a tenant from a snapshot.
    ///
    /// # Errors
    /// Fails if the bytes are not a valid result of `save`.
    pub fn restore(bytes: &[u8]) -> Result<Self, TenantRestoreError> {
        Self::restore_with_limits(bytes, TenantLimits::default())
    }

    /// Restores a tenant with custom limits.
    ///
    /// # Errors
    /// Fails in the same cases as [`Tenant::restore`].
    pub fn restore_with_limits(
        bytes: &[u8],
        limits: TenantLimits,
    ) -> Result<Self, TenantRestoreError> {
        let saved = SavedTenant::decode(bytes)
            .map_err(|error| TenantRestoreError::Decode(error.to_string()))?;
        restore_tenant(saved, limits)
    }

    /// Returns the FNV-1a hash of the snapshot, which is equal on replicas that applied the same
    /// entries. It costs as much as `save`.
    pub fn hash(&self) -> u64 {
        let mut hash = 0xcbf2_9ce4_8422_2325_u64;
        for byte in self.save() {
            hash = (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
        }
        hash
    }
}

/// Returns true if snapshots store the configuration as protobuf. Up to cluster version 4, older
/// nodes need it as JSON.
fn uses_proto_documents(tenant: &Tenant) -> bool {
    Feature::IncrementalConfig.is_enabled(tenant.cx.cluster_version)
}

fn append_document(document: &Document, bytes: &mut Vec<u8>) {
    prost::encoding::encode_key(19, prost::encoding::WireType::LengthDelimited, bytes);
    prost::encoding::encode_varint(document.encoded_len() as u64, bytes);
    document.encode(bytes);
}

/// Appends one agent to the `agents` field (tag 7) of an already encoded snapshot. This works
/// because protobuf lets each element of a repeated field be encoded separately.
fn append_agent(slot: u32, row: &Agent, bytes: &mut Vec<u8>) {
    prost::encoding::message::encode(7, &save_agent(slot, row), bytes);
}

fn append_call(slot: u32, row: &Call, skills: &Skills, bytes: &mut Vec<u8>) {
    prost::encoding::message::encode(8, &save_call(slot, row, skills), bytes);
}

fn append_conversation(slot: u32, row: &OpenConversation, skills: &Skills, bytes: &mut Vec<u8>) {
    prost::encoding::message::encode(711, &save_conversation(slot, row, skills), bytes);
}

/// Formats a snapshot as text, so that tests can show differences.
#[cfg(test)]
pub(crate) fn debug_text(bytes: &[u8]) -> String {
    format!("{:#?}", SavedTenant::decode(bytes).expect("the snapshot decodes"))
}
