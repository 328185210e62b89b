//! Turns a batch of records into rows, exactly once.
//!
//! No record can make a batch fail, because the export of its shard would stop there for good. Text
//! is cut to a length that every index accepts, and times are limited to the year 9999.

mod agent_states;
mod audit_log;

use std::collections::BTreeSet;

use api_types::{
    TenantName,
    v1::{Channel, Record, StoreHistoryTask, record::Kind},
};

use crate::{Database, Error, Transaction};
use crate::{
    columns,
    contacts::{self, agent_teams::AgentTeams, dispositions::Dispositions},
    value::system_time_ms,
};

impl Database {
    /// Stores a batch and its cursor in one transaction, provided that the shard's stored cursor is
    /// the task's `previous_cursor`. Returns the cursor that is stored afterwards.
    #[async_macros::boxed]
    pub async fn store(&self, task: &StoreHistoryTask) -> Result<String, Error> {
        if task.cursor.is_empty() {
            return self.cursor(&task.cluster, task.shard).await;
        }
        let gap_tenants = crate::campaigns::tenants_affected_by_gap(self, task).await?;
        let tenants = tenants_of(&task.records, &gap_tenants);
        let tenants: Vec<_> = tenants.iter().map(TenantName::as_ref).collect();
        let mut tx = self.begin_for_all(&tenants).await?;
        let stored = lock_cursor(&mut tx, task).await?;
        if stored != task.previous_cursor {
            tx.rollback().await?;
            return Ok(stored);
        }
        let advance = "UPDATE export_cursors SET cursor = $3 WHERE cluster = $1 AND shard = $2";
        let (cluster, shard) = (task.cluster.as_str().into(), i64::from(task.shard).into());
        tx.defer(advance, &[cluster, shard, task.cursor.as_str().into()]).await?;
        let task = &*crate::erasure::without_erased_data(&mut tx, task).await?;

        if task.follows_gap {
            let until_ms = task.records.first().map_or_else(system_time_ms, |record| record.at_ms);
            Box::pin(crate::recordings::reindex_gap(&mut tx, &tenants, until_ms)).await?;
        }
        let wrap_ups = agent_states::merge(&mut tx, &task.records).await?;
        let teams = AgentTeams::read(&mut tx, &task.records).await?;
        crate::recordings::store(&mut tx, &task.records, &teams).await?;
        crate::recordings::store_callbacks(&mut tx, &task.records).await?;
        crate::transcripts::store_voicemails(&mut tx, &task.records).await?;
        let dispositions = Dispositions::of(&task.records, Channel::Voice);
        let new_contacts =
            contacts::insert(&mut tx, &task.records, Channel::Voice, &teams, &dispositions).await?;
        contacts::insert_details(&mut tx, &new_contacts).await?;
        crate::queries::index(&mut tx, Channel::Voice, &new_contacts, &wrap_ups).await?;
        crate::transcript_queries::unmatched_speech::insert(&mut tx, &new_contacts).await?;
        dispositions.insert(&mut tx, &new_contacts).await?;
        contacts::script_answers::insert(&mut tx, &task.records).await?;
        Box::pin(crate::call_legs::store(&mut tx, &task.records)).await?;
        contacts::change_feed::record_batch(&mut tx, &task.records, &new_contacts).await?;
        Box::pin(crate::text_contacts::store(&mut tx, &task.records)).await?;
        Box::pin(crate::conversations::store_events(&mut tx, &task.records)).await?;
        crate::sms::store_requests(&mut tx, &task.records).await?;
        audit_log::insert(&mut tx, &task.cluster, &task.records).await?;
        Box::pin(crate::campaigns::store(&mut tx, task, &gap_tenants, &new_contacts)).await?;
        // This comes last, because deliveries wait for the rows that it locks.
        crate::webhook_outbox::enqueue(&mut tx, task).await?;
        if !new_contacts.is_empty() {
            self.rehearsal_guard.note_calls(&mut tx).await?;
        }
        tenants.iter().for_each(|tenant| tx.record_checkpoint(*tenant));
        tx.commit().await?;
        Ok(task.cursor.clone())
    }
}

/// Returns the shard's cursor, and makes other workers that have the same batch wait.
async fn lock_cursor(tx: &mut Transaction, task: &StoreHistoryTask) -> Result<String, Error> {
    let sql = "INSERT INTO export_cursors (cluster, shard, cursor) VALUES ($1, $2, '')
        ON CONFLICT (cluster, shard) DO UPDATE SET cursor = export_cursors.cursor RETURNING cursor";
    tx.fetch_one(sql, &[task.cluster.as_str().into(), i64::from(task.shard).into()]).await
}

/// Returns the tenants to lock. After a tenant has moved, two shards can export its records at once.
fn tenants_of(records: &[Record], others: &[TenantName]) -> BTreeSet<TenantName> {
    // The audit log belongs to no tenant.
    let records = records.iter().filter(|record| !matches!(record.kind, Some(Kind::Audit(_))));
    records.map(columns::tenant).chain(others.iter().cloned()).collect()
}
