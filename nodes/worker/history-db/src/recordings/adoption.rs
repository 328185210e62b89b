//! Reads a recording in the form of a manifest, and adopts what the recording store knows better.
//!
//! These functions need schema version 2.

use api_types::{
    TenantName,
    erasure::is_external_party,
    v1::{
        RecordingGap, RecordingManifest, RecordingRecord, RecordingSpan, WebhookSubscription,
        WrappedDataKey,
    },
};

use super::{LegalHold, adoption_batches::Adoption, deletion::delete, teams};
use crate::{Database, Dialect, Error, Transaction, row, statement::with_key};

/// The source of an [`IndexRow`]. It has one row even if the recording is unknown.
const TABLES: &str = "(SELECT 1 AS one) one_row
    LEFT JOIN stored_recordings r ON r.tenant = $1 AND r.recording_id = $2
    LEFT JOIN recording_timelines t ON t.tenant = $1 AND t.recording_id = $2
    LEFT JOIN recording_files f ON f.tenant = $1 AND f.recording_id = $2
    LEFT JOIN recording_holds h ON h.tenant = $1 AND h.recording_id = $2
    LEFT JOIN deleted_recordings d ON d.tenant = $1 AND d.recording_id = $2";

/// What the database knows about a recording.
#[derive(Debug, Clone, PartialEq)]
pub struct IndexedRecording {
    /// The recording's ID.
    pub id: u64,
    /// Its rows.
    pub entry: IndexEntry,
    /// Its legal hold, which may be known without a row.
    pub hold: LegalHold,
}

/// The state of a recording in the index.
#[derive(Debug, Clone, PartialEq)]
pub enum IndexEntry {
    /// The database has no row.
    Missing,
    /// The recording has been deleted.
    Deleted {
        /// Its start, if that is known.
        started_at_ms: Option<u64>,
        /// The name of its last file, or empty.
        file: String,
    },
    /// The recording exists. The manifest has neither the tenant's key nor a rank, and its `file`
    /// is empty until the recording is ready.
    Stored(Box<RecordingManifest>),
}

sql_row! {
    impl RecordingRecord {
        call: u64 as Hex = "call_id",
        call_started_at_ms: u64 as Time = "call_started_at",
        started_at_ms: u64 as Time = "started_at",
        ended_at_ms: u64 as OrDefault<Time> = "CASE WHEN has_end_record THEN ended_at END",
        trigger: String as OrDefault = "started_by",
        direction: String as OrDefault,
        caller: String as OrDefault,
        caller_normal: String as OrDefault = "caller_e164",
        number: String as OrDefault,
        queues: Vec<String> as JsonText,
        agents: Vec<String> as JsonText,
        timeline: Vec<RecordingSpan> as OrDefault = "t.spans",
        discard: bool = "is_discarded",
        language: String as OrDefault,
        ..Self::default()
    }

    impl RecordingManifest {
        record: Option<RecordingRecord>,
        teams: Vec<String> as OrDefault<JsonText> = COMPUTED,
        file: String as OrDefault = "f.name",
        data_key: Option<WrappedDataKey>,
        size_bytes: u64 as OrDefault<Wrapping>,
        sha256: String as OrDefault,
        duration_ms: u64 as OrDefault,
        gaps: Vec<RecordingGap> as OrDefault,
        error: String as OrDefault = "file_error",
        speech: Vec<RecordingSpan> as OrDefault,
        legal_hold: String as OrDefault = "COALESCE(r.legal_hold, h.reason)",
        legal_hold_changed_at_ms: u64 as OrDefault = "h.changed_ms",
        callback_number: String as OrDefault = "(SELECT MAX(p.name) FROM recording_participants p
            WHERE p.tenant = $1 AND p.recording_id = $2 AND p.kind = 'callback')",
        ..Self::default()
    }

    struct IndexRow {
        manifest: RecordingManifest,
        audio_ended_ms: u64 as OrDefault<Time> = "r.ended_at",
        is_deleted: bool = "d.deleted_ms IS NOT NULL",
        deleted_started_ms: Option<u64> = "d.started_ms",
        deleted_file: String as OrDefault = "d.file",
    }
}

impl IndexRow {
    fn select(dialect: Dialect) -> String {
        format!("SELECT @columns, {} AS teams FROM {TABLES}", teams::as_json(dialect))
    }

    fn into_recording(self, tenant: TenantName<&str>, id: u64) -> IndexedRecording {
        let Self { mut manifest, .. } = self;
        let hold = LegalHold::of(&manifest);
        let entry = match &mut manifest.record {
            Some(record) => {
                record.recording = id;
                tenant.display_name().clone_into(&mut manifest.tenant);
                manifest.ended_at_ms = self.audio_ended_ms;
                IndexEntry::Stored(Box::new(manifest))
            }
            None if self.is_deleted => IndexEntry::Deleted {
                started_at_ms: self.deleted_started_ms,
                file: self.deleted_file,
            },
            None => IndexEntry::Missing,
        };
        IndexedRecording { id, entry, hold }
    }
}

/// Returns what a transaction knows about each of the recordings.
pub(super) async fn read_all(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<Vec<IndexedRecording>, Error> {
    let sql = IndexRow::select(tx.dialect());
    let keys: Vec<_> = ids.iter().map(|id| with_key(tenant, *id, [])).collect();
    let found: Vec<Vec<IndexRow>> = tx.fetch_pipelined(&sql, keys).await?;
    let recording =
        |(rows, id): (Vec<IndexRow>, &u64)| Ok(row::only(rows)?.into_recording(tenant, *id));
    found.into_iter().zip(ids).map(recording).collect()
}

impl IndexedRecording {
    /// Returns the recording if it has a row.
    #[must_use]
    pub fn stored(&self) -> Option<&RecordingManifest> {
        match &self.entry {
            IndexEntry::Stored(stored) => Some(stored),
            IndexEntry::Missing | IndexEntry::Deleted { .. } => None,
        }
    }

    /// Returns true if [`Database::adopt_manifest`] would change the recording.
    #[must_use]
    pub fn is_behind(&self, manifest: &RecordingManifest) -> bool {
        let Some(stored) = self.stored() else { return true };
        stored.file != manifest.file
            || stored.data_key != manifest.data_key
            || self.hold < LegalHold::of(manifest)
            || has_end(manifest) && !has_end(stored)
            || misses_erasure(stored, manifest)
            || stored.callback_number.is_empty() && !manifest.callback_number.is_empty()
    }
}

impl Database {
    /// Returns what the database knows about a recording.
    #[async_macros::boxed]
    pub async fn indexed_recording(
        &self,
        tenant: TenantName<&str>,
        id: u64,
    ) -> Result<IndexedRecording, Error> {
        let sql = IndexRow::select(self.dialect());
        let rows = self.look_up::<IndexRow>(tenant, &sql, with_key(tenant, id, [])).await?;
        Ok(row::only(rows)?.into_recording(tenant, id))
    }

    /// Makes the index follow a manifest, and then applies the erasures that the manifest has
    /// missed. Returns false and changes nothing if the recording is no longer as it was `seen`.
    ///
    /// New audio of a known recording is announced and transcribed. A recording that the index
    /// lacked is not, so that a reindex neither floods the webhooks nor pays for years of transcripts.
    #[async_macros::boxed]
    pub async fn adopt_manifest(
        &self,
        tenant: TenantName<&str>,
        seen: &IndexedRecording,
        manifest: &RecordingManifest,
        webhooks: &[WebhookSubscription],
        now_ms: u64,
    ) -> Result<bool, Error> {
        let adoption = Adoption {
            seen: seen.clone(),
            manifest: manifest.clone(),
            webhooks: webhooks.to_vec(),
            now_ms,
        };
        self.run_batched(tenant, adoption).await
    }

    /// Deletes a recording that has a deletion marker in the store, even if it has a legal hold.
    #[async_macros::boxed]
    pub async fn adopt_deletion(&self, tenant: TenantName<&str>, id: u64) -> Result<(), Error> {
        let mut tx = self.begin_for(tenant).await?;
        delete(&mut tx, tenant, &[id]).await?;
        tx.commit().await
    }
}

pub(super) fn has_end(manifest: &RecordingManifest) -> bool {
    manifest.record.as_ref().is_some_and(|record| record.ended_at_ms != 0)
}

/// Returns true if an erasure has removed the external parties from the manifest, but not from the
/// index. Only the record of the end adds parties.
pub(super) fn misses_erasure(stored: &RecordingManifest, manifest: &RecordingManifest) -> bool {
    let has_parties = |manifest: &RecordingManifest| {
        manifest.record.as_ref().is_some_and(|record| {
            let parties = record.timeline.iter().map(|span| &span.party);
            parties.chain(&record.agents).any(|party| is_external_party(party))
        })
    };
    has_end(manifest) && has_parties(stored) && !has_parties(manifest)
}
