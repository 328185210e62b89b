//! Legal holds that cover a customer, an agent or a period.
//!
//! Such a hold is one row, which is matched against recordings whenever they are shown or about to
//! be deleted. It therefore takes effect at once for any number of recordings, and covers future
//! calls. The tables need schema version 2.

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    v1::{RecordingLegalHold, ScopedLegalHold, journal_change::Kind as Change},
};

use crate::{
    Database, Error, Transaction, Value, columns, row,
    statement::{hex_id_list, with_key},
    value::{random_id, system_time_ms},
};

/// The most holds that a tenant can have in force.
const HOLDS_MAX: usize = if cfg!(test) { 5 } else { 1_000 };

/// The condition that the hold `h` covers the recording `r`.
///
/// A record that is stored after its call was erased has no phone numbers, which happens after a
/// rewind. It may be the customer's, so it counts as covered until its manifest supplies them. The
/// audio of an unknown call may be that of any customer and any agent.
const COVERS: &str = "h.tenant = r.tenant AND NOT h.is_released
    AND (h.until_at IS NULL OR r.started_at < h.until_at)
    AND (h.from_at IS NULL OR r.ended_at IS NULL OR r.ended_at > h.from_at)
    AND (h.agent IS NULL OR r.queue_set = 'unknown' OR EXISTS (SELECT 1 FROM recording_participants hp
        WHERE hp.tenant = r.tenant AND hp.recording_id = r.recording_id
            AND hp.kind || '' = 'agent' AND hp.name = h.agent))
    AND (h.customer IS NULL OR r.queue_set = 'unknown'
        OR EXISTS (SELECT 1 FROM scoped_legal_hold_numbers hn
            WHERE hn.tenant = h.tenant AND hn.hold_id = h.hold_id
                AND (hn.number_key = r.caller_key
                    OR hn.number_key = r.number_key AND r.direction <> 'inbound'
                    OR hn.number_key IN (SELECT hc.name FROM recording_participants hc
                        WHERE hc.tenant = r.tenant AND hc.recording_id = r.recording_id
                            AND hc.kind || '' = 'callback')))
        OR EXISTS (SELECT 1 FROM erased_calls he
            WHERE he.call_id = r.call_id AND he.tenant = r.tenant
                AND (he.caller AND r.caller_key IS NULL OR he.number AND r.number_key IS NULL)))";

/// Selects the holds in force with one row for each spelling, for [`holds_from`].
const IN_FORCE: &str = "SELECT h.@columns FROM scoped_legal_holds h
    LEFT JOIN scoped_legal_hold_numbers n ON n.tenant = h.tenant AND n.hold_id = h.hold_id
    WHERE h.tenant = $1 AND NOT h.is_released ORDER BY h.created_at, h.hold_id, n.number_key";

/// Selects one row if the tenant has a hold in force.
pub(super) const ANY_IN_FORCE: &str =
    "SELECT 1 FROM scoped_legal_holds WHERE tenant = $1 AND NOT is_released LIMIT 1";

sql_row! {
    impl ScopedLegalHold: Encode {
        id: u64 as Hex = "hold_id",
        reason: String as OrDefault<Text>,
        customer: String as OrDefault<Name>,
        agent: String as OrDefault<Name>,
        from_ms: u64 as OrDefault<Time> = "from_at",
        until_ms: u64 as OrDefault<Time> = "until_at",
        created_at_ms: u64 as Time = "created_at",
        ..Self::default()
    }

    struct HoldSpelling {
        hold: ScopedLegalHold,
        spelling: Option<String> = "n.number_key",
    }

    impl RecordingLegalHold {
        hold_id: u64 as Hex,
        reason: String as OrDefault,
    }

    struct CoveringHold {
        recording: u64 as Hex = "r.recording_id",
        hold: RecordingLegalHold,
    }
}

impl Database {
    /// Returns a tenant's scoped holds that are in force, oldest first.
    #[async_macros::boxed]
    pub async fn scoped_holds(
        &self,
        tenant: TenantName<&str>,
    ) -> Result<Vec<ScopedLegalHold>, Error> {
        // The transaction first repairs a database that has gone back in time.
        let mut tx = self.begin_for(tenant).await?;
        let holds = in_force(&mut tx, tenant).await?;
        tx.rollback().await.map(|()| holds)
    }

    /// Places a hold and returns it with its ID. If one with the same reason and criteria is in
    /// force, it returns that one, so that a repeated request needs only one release.
    #[async_macros::boxed]
    pub async fn create_scoped_hold(
        &self,
        tenant: TenantName<&str>,
        wanted: &ScopedLegalHold,
    ) -> Result<ScopedLegalHold, Error> {
        let mut tx = self.begin_for(tenant).await?;
        if !tx.has_journal_tables() {
            tx.rollback().await?;
            let reason =
                "this legal hold requires cluster version 15; run `cordctl upgrade finish`";
            return Err(Error::InvalidRequest(reason.into()));
        }
        let mut hold = wanted.clone();
        hold.customer_spellings.sort_unstable();
        hold.customer_spellings.dedup();

        let existing = in_force(&mut tx, tenant).await?;
        let is_same = |it: &&ScopedLegalHold| {
            **it == ScopedLegalHold { id: it.id, created_at_ms: it.created_at_ms, ..hold.clone() }
        };
        if let Some(same) = existing.iter().find(is_same) {
            return tx.rollback().await.map(|()| same.clone());
        }
        if existing.len() >= HOLDS_MAX {
            tx.rollback().await?;
            return Err(Error::InvalidRequest(format!(
                "the tenant already has {HOLDS_MAX} legal holds on customers, agents or periods; \
                 release one, or replace several with a wider one"
            )));
        }

        hold.id = random_id()?;
        hold.created_at_ms = system_time_ms();
        insert_scoped_hold(&mut tx, tenant, &hold).await?;
        tx.record(tenant, Change::ScopedHoldCreated(hold.clone()));
        tx.commit().await.map(|()| hold)
    }

    /// Releases a hold, and returns it as it was. The next round of retention deletes the
    /// recordings that only this hold has kept.
    #[async_macros::boxed]
    pub async fn release_scoped_hold(
        &self,
        tenant: TenantName<&str>,
        id: u64,
    ) -> Result<Option<ScopedLegalHold>, Error> {
        let mut tx = self.begin_for(tenant).await?;
        let hold = in_force(&mut tx, tenant).await?.into_iter().find(|hold| hold.id == id);
        if hold.is_some() {
            mark_scoped_hold_released(&mut tx, tenant, id).await?;
            tx.record(tenant, Change::ScopedHoldReleased(id));
        }
        tx.commit().await.map(|()| hold)
    }

    /// Adds a hold from the recording store, unless the database has it or knows of its release.
    #[async_macros::boxed]
    pub async fn adopt_scoped_hold(
        &self,
        tenant: TenantName<&str>,
        hold: &ScopedLegalHold,
    ) -> Result<(), Error> {
        let mut tx = self.begin_for(tenant).await?;
        if insert_scoped_hold(&mut tx, tenant, hold).await? {
            tx.record(tenant, Change::ScopedHoldCreated(hold.clone()));
        }
        tx.commit().await
    }

    /// Returns true if the database knows that a hold has been released.
    #[async_macros::boxed]
    pub async fn is_scoped_hold_released(
        &self,
        tenant: TenantName<&str>,
        id: u64,
    ) -> Result<bool, Error> {
        let sql =
            "SELECT 1 FROM scoped_legal_holds WHERE tenant = $1 AND hold_id = $2 AND is_released";
        Ok(!self.query(sql, &with_key(tenant, id, [])).await?.is_empty())
    }

    /// Counts the recordings that a hold covers.
    #[async_macros::boxed]
    pub async fn count_held_recordings(
        &self,
        tenant: TenantName<&str>,
        hold: u64,
    ) -> Result<u64, Error> {
        let sql = format!(
            "SELECT COUNT(*) FROM scoped_legal_holds h CROSS JOIN stored_recordings r
            WHERE h.tenant = $1 AND h.hold_id = $2 AND r.tenant = $1 AND {COVERS}"
        );
        self.fetch_one(&sql, &with_key(tenant, hold, [])).await
    }

    /// Returns the condition that a scoped hold covers the recording `r`, or `None` if the tenant
    /// has no such hold.
    pub(super) async fn scoped_hold_condition(
        &self,
        tenant: TenantName<&str>,
    ) -> Result<Option<String>, Error> {
        if !self.has_journal_tables().await?
            || self.query(ANY_IN_FORCE, &[tenant.into()]).await?.is_empty()
        {
            return Ok(None);
        }
        Ok(Some(format!("EXISTS (SELECT 1 FROM scoped_legal_holds h WHERE {COVERS})")))
    }

    /// Returns the scoped holds of each of the recordings that has any. It needs schema version 2.
    pub(super) async fn scoped_holds_of(
        &self,
        tenant: TenantName<&str>,
        recordings: &[u64],
    ) -> Result<HoldsByRecording, Error> {
        // Planning takes a hundred times as long as running, and a playback looks up one recording.
        let rows: Vec<CoveringHold> = match recordings {
            [] => Vec::new(),
            [id] => self.fetch_by_key(&select_covering("= $2"), &with_key(tenant, *id, [])).await?,
            _ => self.fetch_all(&select_covering(&among(recordings)), &[tenant.into()]).await?,
        };
        Ok(by_recording(rows))
    }
}

/// Legal holds by the ID of the recording that they keep.
pub(super) type HoldsByRecording = BTreeMap<u64, Vec<RecordingLegalHold>>;

/// Like [`Database::scoped_holds_of`], within a transaction.
pub(super) async fn covering(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recordings: &[u64],
) -> Result<HoldsByRecording, Error> {
    if recordings.is_empty() || !tx.has_journal_tables() {
        return Ok(HoldsByRecording::new());
    }
    Ok(by_recording(tx.fetch_all(&select_covering(&among(recordings)), &[tenant.into()]).await?))
}

/// Returns true if the tenant has a scoped hold in force.
pub(super) async fn has_any(tx: &mut Transaction, tenant: TenantName<&str>) -> Result<bool, Error> {
    Ok(tx.has_journal_tables() && !tx.query(ANY_IN_FORCE, &[tenant.into()]).await?.is_empty())
}

/// Stores a hold, and returns false if its ID is already known.
pub(crate) async fn insert_scoped_hold(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    hold: &ScopedLegalHold,
) -> Result<bool, Error> {
    let key = [("tenant", Value::from(tenant)), ("hold_id", columns::call_id(hold.id).into())];
    let row = row::encode(hold, [("tenant", tenant.into()), ("is_released", false.into())]);
    let suffix = "ON CONFLICT DO NOTHING RETURNING 1";
    if tx.insert_returning::<i64>("scoped_legal_holds", vec![row], suffix).await?.is_empty() {
        return Ok(false);
    }

    let rows = hold.customer_spellings.iter().map(|spelling| {
        key.iter().cloned().chain([("number_key", columns::name(spelling))]).collect()
    });
    tx.insert("scoped_legal_hold_numbers", rows.collect(), "").await.map(|()| true)
}

/// Removes everything about a hold except the fact that it has been released.
pub(crate) async fn mark_scoped_hold_released(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    id: u64,
) -> Result<(), Error> {
    let sql = "INSERT INTO scoped_legal_holds (tenant, hold_id, created_at, is_released)
        VALUES ($1, $2, $3, TRUE) ON CONFLICT (tenant, hold_id) DO UPDATE SET is_released = TRUE,
            reason = NULL, customer = NULL, agent = NULL, from_at = NULL, until_at = NULL";
    tx.execute(sql, &with_key(tenant, id, [Value::Time(system_time_ms())])).await?;
    let sql = "DELETE FROM scoped_legal_hold_numbers WHERE tenant = $1 AND hold_id = $2";
    tx.execute(sql, &with_key(tenant, id, [])).await.map(drop)
}

async fn in_force(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
) -> Result<Vec<ScopedLegalHold>, Error> {
    if !tx.has_journal_tables() {
        return Ok(Vec::new());
    }
    Ok(holds_from(&tx.fetch_all(IN_FORCE, &[tenant.into()]).await?))
}

fn holds_from(rows: &[HoldSpelling]) -> Vec<ScopedLegalHold> {
    let hold = |rows: &[HoldSpelling]| {
        let customer_spellings = rows.iter().filter_map(|row| row.spelling.clone()).collect();
        Some(ScopedLegalHold { customer_spellings, ..rows.first()?.hold.clone() })
    };
    rows.chunk_by(|one, other| one.hold.id == other.hold.id).filter_map(hold).collect()
}

fn among(recordings: &[u64]) -> String {
    format!("IN {}", hex_id_list(recordings))
}

/// Selects the holds of the recordings whose IDs meet a comparison.
fn select_covering(comparison: &str) -> String {
    format!(
        "SELECT h.@columns FROM scoped_legal_holds h CROSS JOIN stored_recordings r
         WHERE h.tenant = $1 AND r.tenant = $1 AND r.recording_id {comparison} AND {COVERS}
         ORDER BY h.created_at, h.hold_id"
    )
}

fn by_recording(rows: Vec<CoveringHold>) -> HoldsByRecording {
    let mut holds = HoldsByRecording::new();
    for CoveringHold { recording, hold } in rows {
        holds.entry(recording).or_default().push(hold);
    }
    holds
}
