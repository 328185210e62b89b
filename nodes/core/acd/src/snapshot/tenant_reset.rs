//! Builds a tenant from the parts of a snapshot that must outlive its live state. It is the last
//! resort for a quarantined tenant, and so accepts a snapshot that violates the invariants.

use prost::Message as _;
use router::Counters;

use super::tenant_snapshot_format::SavedTenant;
use crate::alerts::AlertStore;
use crate::call_store::CallStore;
use crate::campaigns::CampaignStore;
use crate::commands::{CommandEntry, CommandId, configuration};
use crate::router_state::Router;
use crate::slab_table::SlabTable;
use crate::snapshot_encoding::{Corrupt, SnapshotValue, TenantRestoreError};
use crate::state_machine_output::StateMachineOutput;
use crate::tenant_state_machine::Tenant;
use crate::voicemail::voicemail_snapshot_format::restore_store;

impl Tenant {
    /// Restores only the configuration, the stored voicemails and the state that prevents
    /// repeated calls. Calls, registrations, agent states and statistics start afresh. So does the
    /// position in the message journal, which makes the leader queue the open conversations again.
    ///
    /// # Errors
    /// Fails if the bytes cannot be decoded, or if one of the kept parts is invalid.
    pub fn reset(bytes: &[u8]) -> Result<Self, TenantRestoreError> {
        let saved = SavedTenant::decode(bytes)
            .map_err(|error| TenantRestoreError::Decode(error.to_string()))?;

        // The counters continue, because gateways and workers still know their earlier values.
        let mut tenant = Tenant::new();
        tenant.cx.router = Router::new(Counters { sequence: saved.sequence, rng: saved.rng });
        tenant.cx.set_cluster_version(saved.cluster_version);
        tenant.cx.last_request_id = saved.last_request_id;
        tenant.cx.time_jump = saved.time_jump.unwrap_or_default();
        tenant.cx.recent_requests = SnapshotValue::restore(saved.recent_requests)?;
        // The alerts stay, so that those who were told about one also learn that it is resolved.
        tenant.cx.parts.alerts = AlertStore::restore(saved.alerts.unwrap_or_default());
        tenant.cx.calls = CallStore::restore(SlabTable::default(), saved.revision);
        tenant.cx.parts.campaigns =
            CampaignStore::restore(saved.campaigns.unwrap_or_default(), &tenant.cx.calls)?;

        let documents = saved.documents_proto.into_iter().filter_map(|document| document.kind);
        let configure = CommandEntry {
            at: saved.now,
            id: CommandId::default(),
            acknowledged_below: 0,
            trace: None,
            command: configuration(saved.config_version, documents.collect()),
        };
        tenant
            .apply(configure, &mut StateMachineOutput::default())
            .map_err(|_| Corrupt("invalid configuration documents"))?;

        // Drafts and playback sessions belong to calls.
        let mut voicemail = saved.voicemail.unwrap_or_default();
        voicemail.drafts.clear();
        voicemail.playbacks.clear();
        tenant.cx.parts.voicemail = restore_store(voicemail)?;

        // A restore sets the voicemail timer and checks the invariants.
        Tenant::restore(&tenant.save())
    }
}
