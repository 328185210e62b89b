//! Says how many call recordings an erasure deletes, which ones it keeps, and why.

use std::collections::BTreeSet;

use node::acd_proto_conversion::id_to_hex;
use proto::v1::{ErasureState, RetainedRecording, StoreErasure};

use super::personal_data_stores::{Found, NAMES_MAX};

/// What an erasure does to call recordings.
pub(super) struct RecordingReport {
    pub(super) deleted: u64,
    pub(super) kept: Vec<RetainedRecording>,
    quarantined: u64,
}

impl RecordingReport {
    /// Leaves out the recordings of `active_calls`, which an erasure does not touch.
    pub(super) fn new(found: &[&Found], active_calls: &[u64]) -> Self {
        let calls = found.iter().flat_map(|it| &it.calls_of_deleted_recordings);
        Self {
            deleted: calls.filter(|call| !active_calls.contains(call)).count() as u64,
            kept: found.iter().flat_map(|it| &it.kept_recordings).cloned().collect(),
            quarantined: found.iter().map(|it| it.quarantined_recordings).sum(),
        }
    }

    /// Returns the rows for the report. `database` is the state of the history database.
    pub(super) fn rows(&self, database: ErasureState) -> Vec<StoreErasure> {
        let deleted = (self.deleted > 0).then(|| StoreErasure {
            store: "call recordings".to_owned(),
            state: database.into(),
            found: self.deleted,
            detail: String::new(),
        });
        [deleted, self.legal_holds(), self.minimum_retention(), self.quarantine()]
            .into_iter()
            .flatten()
            .collect()
    }

    fn quarantine(&self) -> Option<StoreErasure> {
        (self.quarantined > 0).then(|| StoreErasure {
            store: "quarantined audio".to_owned(),
            state: ErasureState::Incomplete.into(),
            found: self.quarantined,
            detail:
                "its callers are unknown, and may include this person; delete it with `cordctl \
                     recording quarantine delete`, or release what cannot be theirs"
                    .to_owned(),
        })
    }

    fn legal_holds(&self) -> Option<StoreErasure> {
        let is_held =
            |it: &&RetainedRecording| !it.legal_holds.is_empty() || it.retained_until_ms == 0;
        let held: Vec<&RetainedRecording> = self.kept.iter().filter(is_held).collect();
        let holds = held.iter().flat_map(|recording| &recording.legal_holds);
        let reasons: BTreeSet<&str> = holds.map(|hold| hold.reason.as_str()).collect();
        let reasons: String =
            reasons.iter().take(NAMES_MAX).map(|it| format!("; hold: {it}")).collect();
        let detail = format!(
            "call recordings with a legal hold are kept ({}{reasons}); the erasure is applied to \
             each when its holds are released",
            list_ids(&held)
        );
        kept_row("legal holds", &held, detail)
    }

    fn minimum_retention(&self) -> Option<StoreErasure> {
        let retained: Vec<&RetainedRecording> =
            self.kept.iter().filter(|recording| recording.retained_until_ms > 0).collect();
        let last_ms = retained.iter().map(|recording| recording.retained_until_ms).max()?;
        let detail = format!(
            "call recordings within their minimum retention period are kept ({}); the erasure is \
             applied to each when its period ends, which for the last is on {} UTC",
            list_ids(&retained),
            config::format_local_minute(last_ms, 0)
        );
        kept_row("minimum retention", &retained, detail)
    }
}

fn kept_row(
    store: &str,
    recordings: &[&RetainedRecording],
    detail: String,
) -> Option<StoreErasure> {
    (!recordings.is_empty()).then(|| StoreErasure {
        store: store.to_owned(),
        state: ErasureState::Incomplete.into(),
        found: recordings.len() as u64,
        detail,
    })
}

fn list_ids(recordings: &[&RetainedRecording]) -> String {
    let ids: Vec<String> = recordings.iter().take(NAMES_MAX).map(|it| id_to_hex(it.id)).collect();
    ids.join(", ")
}
