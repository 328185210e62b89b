//! Sets and releases the legal holds of single recordings.
//!
//! A hold is identified by its reason. The index, the journal and a recording's manifest each store
//! all of its reasons as one text, with one per line, which the previous release reads as one hold.
//! Every change carries its time, so the latest one wins whichever of them is out of date.

use api_types::{
    TenantName,
    v1::{
        CallRecording, HistoryVisibility, JournalLegalHold, LegalHoldChange, RecordingManifest,
        journal_change,
    },
};

use super::{deletion::delete_if_unwanted, manifest_jobs, protection};
use crate::{
    Database, Error, Transaction, columns,
    statement::{recording_values, with_key},
    value::system_time_ms,
};

/// The most holds that can be placed on one recording. Their reasons must fit into one column.
const HOLDS_MAX: usize = 16;

sql_row! {
    /// The latest change of a recording's legal holds. A later change compares as greater.
    #[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
    pub struct LegalHold {
        /// When the hold was set or released. It is 0 if that happened before schema version 2, or never.
        pub changed_at_ms: u64 = "changed_ms",
        /// The reasons, one per line. It is empty if the recording has no hold.
        pub reason: String as OrDefault,
    }

    struct HoldRow { recording: u64 as Hex = "recording_id", hold: LegalHold }
}

impl LegalHold {
    /// Returns the hold that a manifest has.
    #[must_use]
    pub fn of(manifest: &RecordingManifest) -> Self {
        Self {
            changed_at_ms: manifest.legal_hold_changed_at_ms,
            reason: manifest.legal_hold.clone(),
        }
    }
}

impl Database {
    /// Places a legal hold on a recording that the user may see, and returns the recording. An empty
    /// reason releases its only hold instead.
    #[async_macros::boxed]
    pub async fn set_legal_hold(
        &self,
        tenant: TenantName<&str>,
        visibility: Option<&HistoryVisibility>,
        change: &LegalHoldChange,
    ) -> Result<Option<CallRecording>, Error> {
        let changed = match change.reason.as_str() {
            "" => self.release_legal_hold(tenant, visibility, change).await?,
            _ => self.change_holds(tenant, visibility, change, add_reason).await?,
        };
        Ok(changed.map(|(recording, _)| recording))
    }

    /// Releases the hold with a reason, or the only one if the reason is empty. Returns the recording
    /// and the reason of the released hold. The last release carries out the erasures and the refusal
    /// of consent that the holds had overridden, so the recording may no longer exist.
    #[async_macros::boxed]
    pub async fn release_legal_hold(
        &self,
        tenant: TenantName<&str>,
        visibility: Option<&HistoryVisibility>,
        change: &LegalHoldChange,
    ) -> Result<Option<(CallRecording, String)>, Error> {
        self.change_holds(tenant, visibility, change, remove_reason).await
    }

    /// Lets `edit` change a recording's reasons. It returns the reason that it added or removed.
    async fn change_holds(
        &self,
        tenant: TenantName<&str>,
        visibility: Option<&HistoryVisibility>,
        change: &LegalHoldChange,
        edit: fn(&mut Vec<String>, &str) -> Result<String, String>,
    ) -> Result<Option<(CallRecording, String)>, Error> {
        let id = change.id;
        let Some(mut recording) = self.recording(tenant, visibility, id).await? else {
            return Ok(None);
        };
        let mut tx = self.begin_for(tenant).await?;
        let sql =
            "SELECT legal_hold FROM stored_recordings WHERE tenant = $1 AND recording_id = $2";
        let Some(stored) =
            tx.fetch_optional::<Option<String>>(sql, &with_key(tenant, id, [])).await?
        else {
            return tx.rollback().await.map(|()| None);
        };

        let mut reasons: Vec<String> =
            stored.unwrap_or_default().lines().map(str::to_owned).collect();
        let reason = match edit(&mut reasons, &change.reason) {
            Ok(reason) => reason,
            Err(why) => {
                tx.rollback().await?;
                return Err(Error::InvalidRequest(format!("recording {id:016x} {why}")));
            }
        };
        // The change follows the previous one even if that one came from a clock that is ahead.
        let previous = remembered(&mut tx, tenant, &[id]).await?.pop();
        let earliest_ms = previous.map_or(0, |(_, hold)| hold.changed_at_ms + 1);
        let hold = LegalHold {
            changed_at_ms: system_time_ms().max(earliest_ms),
            reason: columns::stored_text(&reasons.join("\n")),
        };
        apply(&mut tx, tenant, id, &hold).await?;
        let entry = JournalLegalHold {
            recording: id,
            reason: hold.reason.clone(),
            at_ms: hold.changed_at_ms,
        };
        tx.record(tenant, journal_change::Kind::LegalHold(entry));
        tx.commit().await?;

        let mut holds = protection::own_holds(&hold.reason);
        holds.extend(recording.legal_holds.drain(..).filter(|hold| hold.hold_id != 0));
        protection::set_holds(&mut recording, holds);
        Ok(Some((recording, reason)))
    }
}

fn add_reason(reasons: &mut Vec<String>, reason: &str) -> Result<String, String> {
    if !reasons.iter().any(|known| known == reason) {
        if reasons.len() >= HOLDS_MAX {
            return Err(format!("already has {HOLDS_MAX} legal holds; release one of them first"));
        }
        reasons.push(reason.to_owned());
    }
    Ok(reason.to_owned())
}

/// Without a reason it never guesses, because the wrong release would end another case's hold.
fn remove_reason(reasons: &mut Vec<String>, reason: &str) -> Result<String, String> {
    if let Some(position) = reasons.iter().position(|known| known == reason) {
        return Ok(reasons.remove(position));
    }
    match (reason, reasons.len()) {
        ("", 0 | 1) => Ok(reasons.pop().unwrap_or_default()),
        ("", count) => Err(format!(
            "has {count} legal holds, so none was released; name one of them with --reason: {}",
            reasons.join("; ")
        )),
        _ => Err("has no legal hold of its own with this reason; `cordctl recording show` lists \
                  its holds"
            .to_owned()),
    }
}

/// Applies a change from the journal, unless a manifest has supplied a later one. If the recording
/// has no row yet, the change is remembered for it.
pub(crate) async fn replay_legal_hold(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    change: &JournalLegalHold,
) -> Result<(), Error> {
    let previous = remembered(tx, tenant, &[change.recording]).await?.pop();
    if previous.is_some_and(|(_, hold)| hold.changed_at_ms > change.at_ms) {
        return Ok(());
    }
    let hold = LegalHold { changed_at_ms: change.at_ms, reason: change.reason.clone() };
    apply(tx, tenant, change.recording, &hold).await
}

/// Returns the latest change for those of the recordings that have had one.
pub(super) async fn remembered(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recordings: &[u64],
) -> Result<Vec<(u64, LegalHold)>, Error> {
    if !tx.has_journal_tables() {
        return Ok(Vec::new());
    }
    let sql = "SELECT @columns FROM recording_holds WHERE tenant = $1 AND recording_id = $2";
    let keys = recordings.iter().map(|id| with_key(tenant, *id, [])).collect();
    let rows: Vec<HoldRow> = tx.fetch_each(sql, keys).await?;
    Ok(rows.into_iter().map(|row| (row.recording, row.hold)).collect())
}

/// Stores the holds of a recording, even if it has no row.
pub(super) async fn store(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recording: u64,
    hold: &LegalHold,
) -> Result<(), Error> {
    let reason = columns::text(&hold.reason);
    if tx.has_journal_tables() && *hold != LegalHold::default() {
        let changed = ("changed_ms", columns::duration(hold.changed_at_ms));
        let row = recording_values(tenant, recording, [changed, ("reason", reason.clone())]);
        tx.upsert("recording_holds", &["tenant", "recording_id"], &[], vec![row]).await?;
    }
    let sql =
        "UPDATE stored_recordings SET legal_hold = $3 WHERE tenant = $1 AND recording_id = $2";
    tx.defer(sql, &with_key(tenant, recording, [reason])).await
}

/// Stores the holds of a recording, with their consequences.
async fn apply(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recording: u64,
    hold: &LegalHold,
) -> Result<(), Error> {
    store(tx, tenant, recording, hold).await?;
    // Without a row, the job may restore a recording that was deleted while its hold was lost.
    manifest_jobs::queue_sync(tx, tenant, &[recording]).await?;
    delete_if_unwanted(tx, tenant, recording, system_time_ms()).await
}
