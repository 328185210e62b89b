//! Records which file holds a recording's audio, and the wrapped key that decrypts it.
//!
//! A worker queues the deletion of a file before it writes the file. Publishing the file cancels
//! that job, so a file that was never published is deleted whatever becomes of its writer, unless
//! it has a manifest by which it is adopted.

use api_types::{
    TenantName, WebhookEventType,
    v1::{
        HistoryVisibility, RecordingGap, RecordingRecord, RecordingSpan, RecordingSpanKind,
        WrappedDataKey,
    },
};
use serde_json::json;

use super::{
    Job, durations,
    jobs::{self, NewJob},
    json_columns::{format_gaps, format_spans},
    search::key_condition,
};
use crate::{
    Database, Error, Transaction, Value, columns, row,
    statement::{Statement, hex_id_list, recording_values, with_key},
    value::{time_text, to_hex},
    webhook_outbox::WorkerEvent,
};

/// What a worker needs to assemble a recording.
#[derive(Debug, Clone, PartialEq)]
pub struct AssemblyInput {
    /// The IDs, the times and the timeline. `ended_at_ms` is 0 if the end has not been reported.
    pub record: RecordingRecord,
    /// Set if the recording has a file already.
    pub current: Option<FileContents>,
    /// True if an admin has released the audio from quarantine, and its end is still unknown.
    pub is_released: bool,
}

sql_row! {
    /// How complete the audio of a file is.
    #[derive(Debug, Clone, PartialEq)]
    pub struct FileContents {
        /// The length of the audio.
        pub duration_ms: u64 as OrDefault,
        /// The periods whose audio is missing.
        pub gaps: Vec<RecordingGap> as OrDefault,
        /// What is wrong with the audio and what to do about it, or empty.
        pub error: String as OrDefault = "file_error",
    }

    /// A file's name and its data key.
    #[derive(Debug, Clone, PartialEq)]
    pub struct FileKey {
        /// The recording's ID.
        pub recording: u64 as Hex = "f.recording_id",
        /// The object's name in the recording store.
        pub name: String,
        /// The data key.
        pub key: WrappedDataKey,
    }

    /// What a worker needs to read a file.
    #[derive(Debug, Clone, PartialEq)]
    pub struct StoredFile {
        /// The file's name and key.
        pub object: FileKey,
        /// The size of the audio file before encryption.
        pub size_bytes: u64 as Wrapping,
        /// The SHA-256 hash of that file in hexadecimal.
        pub sha256: String,
    }
}

/// A file that a worker has written.
#[derive(Debug, Clone, PartialEq)]
pub struct AssembledFile {
    /// How to read it.
    pub file: StoredFile,
    /// The end of the audio.
    pub ended_at_ms: u64,
    /// Its duration and its gaps.
    pub contents: FileContents,
    /// The timeline. Only its `SPEECH` and `NO_AUDIO` entries are stored with the file.
    pub timeline: Vec<RecordingSpan>,
}

sql_row! {
    impl WrappedDataKey: Encode {
        key_version: u32,
        ephemeral_public_key: Vec<u8> as Hex,
        ciphertext: Vec<u8> as Hex = "wrapped_key",
    }

    struct AssemblyRow {
        call: u64 as Hex = "call_id",
        started_at_ms: u64 as Time = "started_at",
        ended_at_ms: u64 as OrDefault<Time> = "CASE WHEN has_end_record THEN ended_at END",
        timeline: Vec<RecordingSpan> as OrDefault = "t.spans",
        is_ready: bool = "state = 'ready'",
        is_released: bool = "queue_set = 'unknown'",
        contents: FileContents,
    }

    /// What the event `recording.ready` says about the call.
    pub(super) struct CallSummary {
        call_id: String,
        direction: String as OrDefault,
        queue: String as OrDefault,
        agent: String as OrDefault,
        started_at_ms: u64 as Time = "started_at",
    }

    struct FileName { recording: u64 as Hex = "recording_id", name: String }
}

impl FileContents {
    /// Returns the total length of the gaps.
    #[must_use]
    pub fn gap_ms(&self) -> u64 {
        self.gaps.iter().map(|gap| gap.until_ms.saturating_sub(gap.from_ms)).sum()
    }
}

impl AssembledFile {
    /// Returns the entries that the worker added: the periods of speech and of missing audio.
    pub fn speech(&self) -> impl Iterator<Item = &RecordingSpan> {
        self.timeline.iter().filter(|span| {
            matches!(span.kind(), RecordingSpanKind::Speech | RecordingSpanKind::NoAudio)
        })
    }
}

impl FileKey {
    /// Returns the tenant, the recording, the name and the three columns of the key.
    fn params(&self, tenant: TenantName<&str>) -> Vec<Value> {
        let others = [
            self.name.as_str().into(),
            i64::from(self.key.key_version).into(),
            to_hex(&self.key.ephemeral_public_key).into(),
            to_hex(&self.key.ciphertext).into(),
        ];
        with_key(tenant, self.recording, others)
    }
}

impl Database {
    /// Returns the input of an assembly job, or `None` if the recording has been deleted.
    #[async_macros::boxed]
    pub async fn assembly_input(&self, job: &Job) -> Result<Option<AssemblyInput>, Error> {
        let sql = "SELECT @columns FROM stored_recordings r
            LEFT JOIN recording_timelines t ON t.tenant = r.tenant
                AND t.recording_id = r.recording_id
            WHERE r.tenant = $1 AND r.recording_id = $2";
        let mut rows: Vec<AssemblyRow> = self
            .look_up(job.tenant.as_ref(), sql, with_key(job.tenant.as_ref(), job.recording, []))
            .await?;
        Ok(rows.pop().map(|row| AssemblyInput {
            record: RecordingRecord {
                recording: job.recording,
                call: row.call,
                started_at_ms: row.started_at_ms,
                ended_at_ms: row.ended_at_ms,
                timeline: row.timeline,
                ..RecordingRecord::default()
            },
            current: row.is_ready.then_some(row.contents),
            is_released: row.is_released,
        }))
    }

    /// Returns the file of a ready recording that the user may see.
    #[async_macros::boxed]
    pub async fn recording_file(
        &self,
        tenant: TenantName<&str>,
        visibility: Option<&HistoryVisibility>,
        recording: u64,
    ) -> Result<Option<StoredFile>, Error> {
        let mut statement = Statement::new(self, tenant);
        let sql = format!(
            "SELECT @columns FROM stored_recordings r
             JOIN recording_files f ON f.tenant = r.tenant AND f.recording_id = r.recording_id
             WHERE {}",
            key_condition(&mut statement, visibility, recording)
        );
        Ok(statement.fetch_by_key(&sql).await?.pop())
    }

    /// Returns a page of the data keys that a version before `version` wraps, continuing after the
    /// previous page's last key.
    #[async_macros::boxed]
    pub async fn outdated_data_keys(
        &self,
        tenant: TenantName<&str>,
        version: u32,
        after: Option<&FileKey>,
        limit: usize,
    ) -> Result<Vec<FileKey>, Error> {
        let sql = format!(
            "SELECT @columns FROM recording_files f
             WHERE f.tenant = $1 AND (f.key_version, f.recording_id) > ($2, $3)
                 AND f.key_version < $4
             ORDER BY f.key_version, f.recording_id LIMIT {limit}"
        );
        let (after_version, after_id) = after.map_or((0, String::new()), |file| {
            (i64::from(file.key.key_version), columns::call_id(file.recording))
        });
        let params =
            [tenant.into(), after_version.into(), after_id.into(), i64::from(version).into()];
        self.fetch_all(&sql, &params).await
    }

    /// Stores data keys that have been wrapped again, except for files that have been replaced.
    #[async_macros::boxed]
    pub async fn replace_data_keys(
        &self,
        tenant: TenantName<&str>,
        files: &[FileKey],
    ) -> Result<(), Error> {
        let sql = "UPDATE recording_files
            SET key_version = $4, ephemeral_public_key = $5, wrapped_key = $6
            WHERE tenant = $1 AND recording_id = $2 AND name = $3 AND key_version + 0 < $4";
        let mut tx = self.begin_for(tenant).await?;
        for file in files {
            tx.defer(sql, &file.params(tenant)).await?;
        }
        tx.commit().await
    }
}

/// Deletes the data keys of recordings, and queues the deletion of their files.
pub(super) async fn remove(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recordings: &[u64],
) -> Result<(), Error> {
    let sql = format!(
        "DELETE FROM recording_files WHERE tenant = $1 AND recording_id IN {} RETURNING @columns",
        hex_id_list(recordings)
    );
    let removed: Vec<FileName> = tx.fetch_all(&sql, &[tenant.into()]).await?;
    let deletions = removed.iter().map(|row| NewJob::for_file(row.recording, &row.name, 0));
    jobs::replace(tx, tenant, deletions.collect()).await
}

/// Replaces the data key of a recording's file.
pub(super) async fn replace_key(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    file: &FileKey,
) -> Result<(), Error> {
    let sql =
        "UPDATE recording_files SET key_version = $4, ephemeral_public_key = $5, wrapped_key = $6
        WHERE tenant = $1 AND recording_id = $2 AND name = $3";
    tx.defer(sql, &file.params(tenant)).await
}

/// Makes a file the audio of a recording that has none. All statements are deferred.
pub(super) async fn insert(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    assembled: &AssembledFile,
) -> Result<(), Error> {
    let StoredFile { object, size_bytes, sha256 } = &assembled.file;
    let contents = &assembled.contents;
    let speech = format_spans(assembled.speech());
    let mut row = recording_values(tenant, object.recording, [("speech", speech.into())]);
    row.extend(row::encode(&object.key, [("name", object.name.as_str().into())]));
    tx.insert("recording_files", vec![row], "").await?;

    let columns = [
        Value::Time(assembled.ended_at_ms),
        columns::duration(contents.duration_ms),
        columns::duration(contents.gap_ms()),
        format_gaps(&contents.gaps).into(),
        size_bytes.cast_signed().into(),
        sha256.as_str().into(),
        columns::text(&contents.error),
    ];
    let mut params = with_key(tenant, object.recording, columns);
    let mut one_way = "";
    if tx.has_journal_tables() {
        one_way = ", one_way_ms = $10";
        params.push(columns::duration(durations::one_way_ms(assembled)));
    }
    let sql = format!(
        "UPDATE stored_recordings SET state = 'ready', ended_at = $3, duration_ms = $4,
            gap_ms = $5, gaps = $6, size_bytes = $7, sha256 = $8, file_error = $9{one_way}
        WHERE tenant = $1 AND recording_id = $2"
    );
    tx.defer(&sql, &params).await
}

impl CallSummary {
    /// Returns `None` if the recording has no row.
    pub(super) async fn read(
        tx: &mut Transaction,
        tenant: TenantName<&str>,
        recording: u64,
    ) -> Result<Option<Self>, Error> {
        let sql = "SELECT @columns FROM stored_recordings WHERE tenant = $1 AND recording_id = $2";
        tx.fetch_optional(sql, &with_key(tenant, recording, [])).await
    }

    /// Returns the webhook event `recording.ready`.
    pub(super) fn ready_event(&self, assembled: &AssembledFile, at_ms: u64) -> WorkerEvent {
        let StoredFile { object, size_bytes, sha256 } = &assembled.file;
        let contents = &assembled.contents;
        // The phone numbers are left out, because a legal hold may have kept them from an erasure.
        let data = json!({
            "recording_id": columns::call_id(object.recording),
            "call_id": self.call_id,
            "direction": self.direction,
            "queue": self.queue,
            "agent": self.agent,
            "started_at": time_text(self.started_at_ms),
            "duration_ms": contents.duration_ms,
            "gap_ms": contents.gap_ms(),
            "format": if object.name.ends_with(".wav.enc") { "wav" } else { "ogg" },
            "size_bytes": size_bytes,
            "sha256": sha256,
        });
        let event_type = WebhookEventType::RecordingReady;
        let subject = self.call_id.clone();
        WorkerEvent { event_type, subject, at_ms, data }
    }
}
