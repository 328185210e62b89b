//! Stores the teams that a recording's agents were in at the time, as rows of
//! `recording_participants`. The migration to schema version 2 adds those of earlier recordings.

use std::collections::{BTreeMap, BTreeSet};

use api_types::TenantName;

use super::participants::participant_row;
use crate::{Dialect, Error, Transaction, statement::with_key};

sql_row! {
    struct RecordingStart {
        id: u64 as Hex = "recording_id",
        started_ms: u64 as Time = "started_at",
    }
}

/// Returns the expression for the teams of the recording `$2` in the tenant `$1`, as a JSON array.
pub(super) fn as_json(dialect: Dialect) -> String {
    let aggregate = match dialect {
        Dialect::Sqlite => "json_group_array(name ORDER BY name)",
        Dialect::Postgres => "CAST(json_agg(name ORDER BY name) AS TEXT)",
    };
    format!(
        "(SELECT {aggregate} FROM recording_participants
        WHERE tenant = $1 AND recording_id = $2 AND kind || '' = 'team')"
    )
}

/// Adds teams to stored recordings, and ignores those that have been deleted.
pub(super) async fn add(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    mut by_recording: BTreeMap<u64, BTreeSet<String>>,
) -> Result<(), Error> {
    let sql = "SELECT @columns FROM stored_recordings
        WHERE tenant = $1 AND recording_id BETWEEN $2 AND $2 ORDER BY recording_id";
    by_recording.retain(|_, teams| !teams.is_empty());
    let keys = by_recording.keys().map(|id| with_key(tenant, *id, [])).collect();
    let mut rows = Vec::new();
    for RecordingStart { id, started_ms } in tx.fetch_each(sql, keys).await? {
        for team in by_recording.remove(&id).unwrap_or_default() {
            rows.push(participant_row(tenant, id, started_ms, "team", team));
        }
    }
    tx.insert("recording_participants", rows, "ON CONFLICT DO NOTHING").await
}
