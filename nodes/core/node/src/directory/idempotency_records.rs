//! Stores what has become of each request with an idempotency key (ADR 0129).
//!
//! A record names the latest attempt to run its request, and accepts changes only from that attempt.
//! Once a retry has replaced an interrupted attempt, the record therefore tells it exactly what the
//! earlier attempts have done.

#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, sync::Arc};

use api_types::TenantName;
use cluster_version::Feature;
use imbl::{OrdMap, OrdSet};
use prost::Message as _;
use proto::v1::{
    ChangeIdempotencyRecord, CommandId, DirectoryEntry, IdempotencyRecord, IdempotencyRecordId,
    Rejection, RejectionCode, change_idempotency_record::Change, directory_entry::Kind,
};

use super::{Directory, GatewayConfigPart, StagedConfigChange, reject};

const HOUR_MS: u64 = 3_600_000;
/// How long a key is kept.
const LIFETIME_MS: u64 = 24 * HOUR_MS;
/// How long a key is kept even if the cluster has reached `KEYS_MAX`.
const LIFETIME_MS_MIN: u64 = HOUR_MS;
/// The number of keys of all tenants above which the largest tenant's keys expire early.
const KEYS_MAX: usize = if cfg!(test) { 100 } else { 1_000_000 };
/// The size of all tenants' results above which the largest tenant's oldest ones are evicted.
const RESULTS_BYTES_MAX: usize = if cfg!(test) { 10_000 } else { 64 << 20 };
/// The number of a tenant's keys that one log entry expires, which bounds the time to apply it.
const EXPIRED_PER_ENTRY_MAX: usize = 64;

/// The hash of a client's name and key.
type KeyHash = (u64, u64);
/// A record's creation time and hash, which order a tenant's records from oldest to newest.
type Position = (u64, KeyHash);

/// The records of all tenants, by tenant number. Cloning is cheap.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct IdempotencyRecords(BTreeMap<u32, TenantRecords>);

#[derive(Debug, Default, Clone, PartialEq)]
struct TenantRecords {
    /// The records, without `result` and `is_response_on_node`.
    records: OrdMap<KeyHash, Arc<IdempotencyRecord>>,
    by_age: OrdSet<Position>,
    /// The encrypted results. An empty one stands for a response that only a node holds.
    results: OrdMap<Position, Arc<[u8]>>,
    results_bytes: usize,
}

/// Returns whether a new attempt may run the request without repeating an effect. Shard commands
/// do not matter here, because every attempt gives them the same IDs.
pub fn can_resume(record: &IdempotencyRecord) -> bool {
    let lacks_result = record.has_committed && record.result.is_empty();
    !record.is_finished && !record.has_sent_task && !lacks_result
}

impl Directory {
    /// Returns what is stored about a request with an idempotency key.
    pub fn idempotency_record(&self, id: IdempotencyRecordId) -> Option<IdempotencyRecord> {
        self.idempotency.0.get(&id.tenant)?.get((id.high, id.low))
    }

    pub(super) fn change_idempotency_record(
        &mut self,
        ChangeIdempotencyRecord { id, attempt, change }: ChangeIdempotencyRecord,
        staged: Option<StagedConfigChange>,
    ) -> Result<Vec<GatewayConfigPart>, Rejection> {
        let why = "idempotency keys need cluster version 15: run `cordctl upgrade finish`";
        self.require(Feature::IdempotencyKeys, why)?;
        let id = id.unwrap_or_default();
        let mut parts = Vec::new();
        let is_latest =
            |record: &IdempotencyRecord| record.attempt == attempt && !record.is_finished;

        let record = match (change, self.idempotency_record(id)) {
            (Some(Change::Begin(new)), None) => {
                self.idempotency.make_room(id.tenant, self.at_ms)?;
                IdempotencyRecord { id: Some(id), attempt, created_at_ms: self.at_ms, ..new }
            }
            (Some(Change::Resume(resume)), Some(record))
                if record.attempt == resume.interrupted && can_resume(&record) =>
            {
                IdempotencyRecord { attempt, node: resume.node, ..record }
            }
            (Some(Change::Commit(commit)), Some(record)) if is_latest(&record) => {
                let entry = DirectoryEntry::decode(commit.entry.as_slice()).unwrap_or_default();
                parts = self.execute(entry.kind, staged)?;
                IdempotencyRecord { has_committed: true, result: commit.result, ..record }
            }
            (Some(Change::SendTask(_)), Some(record)) if is_latest(&record) => {
                IdempotencyRecord { has_sent_task: true, ..record }
            }
            (Some(Change::Finish(finish)), Some(record)) if is_latest(&record) => {
                // The response may contain what was erased while the request ran.
                let is_kept = finish.is_erasure_report
                    || !self.has_erasure_since(id.tenant, record.created_at_ms);
                IdempotencyRecord {
                    is_finished: true,
                    is_response_on_node: is_kept && finish.response.is_empty(),
                    result: if is_kept { finish.response } else { Vec::new() },
                    ..record
                }
            }
            (Some(Change::Release(release)), Some(record)) if is_latest(&record) => {
                if release.delete && !record.has_committed {
                    self.idempotency.remove(id.tenant, (record.created_at_ms, (id.high, id.low)));
                    return Ok(parts);
                }
                IdempotencyRecord { has_sent_task: false, ..record }
            }
            _ => {
                let why = "another request with the same idempotency key has taken over; try again";
                return Err(reject(RejectionCode::Stale, why));
            }
        };

        self.idempotency.put(record);
        self.idempotency.evict_results();
        Ok(parts)
    }

    /// Starts precomputing the configuration change that an idempotent request commits, if any.
    pub(super) fn stage_idempotent_change(
        &self,
        id: Option<&CommandId>,
        change: &mut ChangeIdempotencyRecord,
    ) -> Option<StagedConfigChange> {
        let Some(Change::Commit(commit)) = &mut change.change else { return None };
        let mut entry = DirectoryEntry::decode(commit.entry.as_slice()).ok()?;
        let Some(Kind::PutDocuments(put)) = &mut entry.kind else { return None };
        let staged = self.stage_change(id, put)?;
        // Staging has taken the documents, so applying the entry does not decode them again.
        commit.entry = entry.encode_to_vec();
        Some(staged)
    }

    /// Drops all of a tenant's results, because nobody can tell which contain an erased number.
    pub(super) fn erase_idempotent_results(&mut self, tenant: TenantName<&str>) {
        let number = self.tenant_number(tenant);
        if let Some(records) = number.and_then(|number| self.idempotency.0.get_mut(&number)) {
            (records.results, records.results_bytes) = (OrdMap::new(), 0);
        }
    }

    fn has_erasure_since(&self, tenant: u32, since_ms: u64) -> bool {
        let newest_first = self.tombstones.list().iter().rev();
        let mut recent = newest_first.take_while(|tombstone| tombstone.at_ms >= since_ms);
        recent
            .any(|tombstone| self.tenant_number(TenantName::new(&tombstone.tenant)) == Some(tenant))
    }

    fn tenant_number(&self, name: TenantName<&str>) -> Option<u32> {
        self.tenants().find(|row| row.tenant_name() == name).map(|row| row.number)
    }
}

impl IdempotencyRecords {
    pub(super) fn restore(saved: Vec<IdempotencyRecord>) -> Self {
        let mut records = Self::default();
        saved.into_iter().for_each(|record| records.put(record));
        records
    }

    /// Removes and returns one record. A snapshot takes all records of a clone in this way.
    pub(super) fn pop(&mut self) -> Option<IdempotencyRecord> {
        let (&tenant, records) = self.0.first_key_value()?;
        let oldest = records.oldest()?;
        let record = records.get(oldest.1);
        self.remove(tenant, oldest);
        record
    }

    pub(super) fn expire(&mut self, now_ms: u64) {
        self.0.retain(|_, records| {
            for _ in 0..EXPIRED_PER_ENTRY_MAX {
                let Some(expired) = records.older_than(LIFETIME_MS, now_ms) else { break };
                records.remove(expired);
            }
            !records.by_age.is_empty()
        });
    }

    /// Makes room for a tenant's new key. A tenant below its equal share is never refused.
    fn make_room(&mut self, tenant: u32, now_ms: u64) -> Result<(), Rejection> {
        let count = |records: &TenantRecords| records.by_age.len();
        if self.0.values().map(count).sum::<usize>() < KEYS_MAX {
            return Ok(());
        }

        let largest = self.0.iter().max_by_key(|(_, records)| count(records));
        let own = self.0.get_key_value(&tenant);
        let own_count = own.map_or(0, |(_, records)| count(records));
        let evicted = largest.into_iter().chain(own).find_map(|(number, records)| {
            Some((*number, records.older_than(LIFETIME_MS_MIN, now_ms)?))
        });
        match evicted {
            Some((number, position)) => self.remove(number, position),
            None if own_count < KEYS_MAX / self.0.len() => {}
            None => {
                let why = "the tenant has used its share of idempotency keys within the last \
                           hour; try again later";
                return Err(reject(RejectionCode::LimitReached, why));
            }
        }
        Ok(())
    }

    fn evict_results(&mut self) {
        while self.0.values().map(|it| it.results_bytes).sum::<usize>() > RESULTS_BYTES_MAX
            && let Some(largest) = self.0.values_mut().max_by_key(|it| it.results_bytes)
            && let Some(oldest) = largest.results.get_min().map(|(position, _)| *position)
        {
            largest.remove_result(oldest);
        }
    }

    fn put(&mut self, mut record: IdempotencyRecord) {
        let id = record.id.unwrap_or_default();
        let position = (record.created_at_ms, (id.high, id.low));
        let records = self.0.entry(id.tenant).or_default();

        records.remove_result(position);
        let result = std::mem::take(&mut record.result);
        if std::mem::take(&mut record.is_response_on_node) || !result.is_empty() {
            records.results_bytes += result.len();
            records.results.insert(position, result.into());
        }
        records.by_age.insert(position);
        records.records.insert(position.1, Arc::new(record));
    }

    fn remove(&mut self, tenant: u32, position: Position) {
        let Some(records) = self.0.get_mut(&tenant) else { return };
        records.remove(position);
        if records.by_age.is_empty() {
            self.0.remove(&tenant);
        }
    }

    /// Forgets a deleted tenant.
    pub(super) fn remove_tenant(&mut self, tenant: u32) {
        self.0.remove(&tenant);
    }
}

impl TenantRecords {
    fn get(&self, hash: KeyHash) -> Option<IdempotencyRecord> {
        let record = self.records.get(&hash)?;
        let result = self.results.get(&(record.created_at_ms, hash));
        Some(IdempotencyRecord {
            is_response_on_node: result.is_some_and(|result| result.is_empty()),
            result: result.map(|result| result.to_vec()).unwrap_or_default(),
            ..IdempotencyRecord::clone(record)
        })
    }

    fn oldest(&self) -> Option<Position> {
        self.by_age.get_min().copied()
    }

    /// Returns the oldest record if it has reached this age.
    fn older_than(&self, age_ms: u64, now_ms: u64) -> Option<Position> {
        self.oldest().filter(|(created_at_ms, _)| now_ms.saturating_sub(*created_at_ms) >= age_ms)
    }

    fn remove(&mut self, position: Position) {
        self.records.remove(&position.1);
        self.by_age.remove(&position);
        self.remove_result(position);
    }

    fn remove_result(&mut self, position: Position) {
        self.results_bytes -= self.results.remove(&position).map_or(0, |result| result.len());
    }
}
