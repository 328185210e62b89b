//! Queues the reindex of a period whose records the nodes can no longer export.

use std::{collections::BTreeSet, ops::Range};

use api_types::TenantName;
use cluster_version::Feature;

use super::{Job, JobKind, jobs::NewJob};
use crate::{
    Database, Error, Transaction, Value, migrations,
    row::{self, Time},
    statement::distinct_values,
    value::system_time_ms,
};

/// The head start of the other shards' records. Unlike a manifest, a record also leads to a transcript.
const DELAY_MS: u64 = 30_000;

impl Job {
    /// Returns the period of a job of the kind `Reindex`.
    #[must_use]
    pub fn period(&self) -> Option<Range<u64>> {
        let (from_ms, until_ms) = self.file.split_once('-')?;
        Some(from_ms.parse().ok()?..until_ms.parse().ok()?)
    }
}

impl Database {
    /// Counts a tenant's lost periods that have yet to be reindexed.
    pub(crate) async fn pending_reindexes(&self, tenant: TenantName<&str>) -> Result<u64, Error> {
        let sql = "SELECT COUNT(*) FROM recording_jobs WHERE tenant = $1 AND kind = $2";
        self.fetch_one(sql, &[tenant.into(), JobKind::Reindex.name().into()]).await
    }
}

/// Handles a gap in a shard's records. Nothing says which tenants that shard had, so it covers all that
/// have recordings, besides `known`.
pub(crate) async fn reindex_gap(
    tx: &mut Transaction,
    known: &[TenantName<&str>],
    until_ms: u64,
) -> Result<(), Error> {
    let each_tenant = distinct_values("stored_recordings", "tenant", "TRUE");
    let sql = format!("{each_tenant} SELECT value FROM each_value WHERE value IS NOT NULL");
    let stored: Vec<TenantName> = tx.fetch_all(&sql, &[]).await?;
    let tenants = stored.iter().map(TenantName::as_ref).chain(known.iter().copied());
    for tenant in BTreeSet::from_iter(tenants) {
        reindex_until(tx, tenant, until_ms).await?;
    }
    Ok(())
}

/// Queues the reindex from a tenant's last recording before `until_ms`. It needs no lock.
pub(crate) async fn reindex_until(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    until_ms: u64,
) -> Result<(), Error> {
    if tx.schema_version() < migrations::schema_for(Feature::ReindexPeriods.since()) {
        return Ok(());
    }
    let sql = "SELECT started_at FROM stored_recordings WHERE tenant = $1 AND started_at < $2
        ORDER BY started_at DESC LIMIT 1";
    let last: Option<Time> =
        tx.fetch_optional(sql, &[tenant.into(), Value::Time(until_ms)]).await?;
    let from_ms = last.map_or(0, |Time(ms)| ms);

    let job = NewJob::for_period(&format!("{from_ms}-{until_ms}"), system_time_ms() + DELAY_MS);
    let row = row::encode(&job, [("tenant", tenant.into())]);
    tx.insert("recording_jobs", vec![row], "ON CONFLICT DO NOTHING").await
}
