//! Stores the teams that a recording's agents were in at the time, as rows of
//! `recording_participants`. The migration to schema version 2 adds those of earlier recordings.

use std::collections::{BTreeMap, BTreeSet};

use api_types::v1::{Record, record::Kind};

use super::ingest::participant_row;
use crate::{
    Dialect, Error, Transaction,
    columns::{self, stored_name},
    contacts::agent_teams::AgentTeams,
    statement::with_key,
};

sql_row! {
    struct RecordingStart {
        tenant: String,
        id: u64 as Hex = "recording_id",
        started_ms: u64 as Time = "started_at",
    }
}

/// Stores the teams of a batch's recordings, whose rows must have been written already.
pub(crate) async fn store(
    tx: &mut Transaction,
    records: &[Record],
    teams: &AgentTeams<'_>,
) -> Result<(), Error> {
    if !tx.has_journal_tables() {
        return Ok(());
    }
    // The record of the end replaces that of the start, in whichever order they arrive.
    let mut latest = BTreeMap::new();
    for record in records {
        let Some(Kind::Recording(recording)) = &record.kind else { continue };
        let kept =
            latest.entry((columns::tenant(record), recording.recording)).or_insert(recording);
        if kept.ended_at_ms == 0 {
            *kept = recording;
        }
    }
    let mut by_recording = BTreeMap::new();
    for ((tenant, id), recording) in latest {
        let of_recording = teams.of_recording(&tenant, recording);
        if !of_recording.is_empty() {
            by_recording.insert((tenant, id), of_recording);
        }
    }
    insert(tx, by_recording).await
}

/// Stores the teams that a manifest names.
pub(super) async fn adopt(
    tx: &mut Transaction,
    tenant: &str,
    recording: u64,
    teams: &[String],
) -> Result<(), Error> {
    let teams = teams.iter().map(|team| stored_name(team)).collect();
    insert(tx, BTreeMap::from([((tenant.to_owned(), recording), teams)])).await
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

/// Adds teams by tenant and recording, except to recordings that have been deleted.
async fn insert(
    tx: &mut Transaction,
    mut by_recording: BTreeMap<(String, u64), BTreeSet<String>>,
) -> Result<(), Error> {
    let sql = "SELECT @columns FROM stored_recordings WHERE tenant = $1 AND recording_id = $2";
    let keys = by_recording.keys().map(|(tenant, id)| with_key(tenant, *id, [])).collect();
    let mut rows = Vec::new();
    for RecordingStart { tenant, id, started_ms } in tx.fetch_each(sql, keys).await? {
        for team in by_recording.remove(&(tenant.clone(), id)).unwrap_or_default() {
            rows.push(participant_row(&tenant, id, started_ms, "team", team));
        }
    }
    tx.insert("recording_participants", rows, "ON CONFLICT DO NOTHING").await
}
