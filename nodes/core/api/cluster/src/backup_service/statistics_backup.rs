//! Backs up and restores the tenants' statistics, which are kept per 15-minute interval.
//!
//! Statistics are not part of the replicated state. A backup reads them from the database of any
//! node that has them. A restore writes them through each tenant's Raft log.

use std::collections::BTreeMap;

use api_types::{TenantName, call_statistics::INTERVAL_MS};
use futures::future::join_all;
use history::{pack_chunk, statistics_shard};
use node::{
    grpc_metadata::{MESSAGE_BYTES_MAX, call_with_timeout},
    record_backfill::fetch_next_chunk,
};
use node_api::grpc_errors::rejection_status;
use proto::v1::{
    BackupHeader, BackupPart, DescribeRequest, ImportStatistics, Record, TimeSpan, command,
    query_client::QueryClient,
};
use tonic::Status;

use super::{BackupChunkSender, BackupService, REQUEST_TIMEOUT, backup_writer::send_part};

/// Builds the time span for a gap in the statistics. `from_ms` is rounded down to the start of its
/// 15-minute interval.
pub(super) const fn gap(from_ms: u64, until_ms: u64) -> TimeSpan {
    TimeSpan { from_ms: from_ms - from_ms % INTERVAL_MS, until_ms }
}

impl BackupService {
    /// Writes the statistics of all tenants to the backup stream. Returns the number of backup
    /// sections written and the periods for which no node had statistics.
    pub(super) async fn write_statistics(
        &self,
        header: &BackupHeader,
        sender: &BackupChunkSender,
    ) -> Result<(usize, Vec<TimeSpan>), Status> {
        let tenants: BTreeMap<TenantName<&str>, u32> =
            header.tenants.iter().map(|row| (row.tenant_name(), row.number)).collect();
        let (mut parts, mut gaps) = (0, Vec::new());
        for (shard, applied) in self.applied_indexes().await {
            let mut nodes = self.audio_store.shards.members().all().into_iter().collect();
            let (mut after, mut last_ms, mut is_in_gap) = (0, 0_u64, false);
            while after < applied {
                let chunk = fetch_next_chunk(
                    self.audio_store.shards.channels(),
                    &mut nodes,
                    statistics_shard(shard),
                    after,
                    applied,
                )
                .await;
                is_in_gap |= chunk.as_ref().is_none_or(|chunk| chunk.from > after);
                let Some(chunk) = chunk else { break };
                after = chunk.through;
                let mut by_tenant: BTreeMap<u32, Vec<Record>> = BTreeMap::new();
                for record in chunk.entries.into_iter().flat_map(|(_, records)| records) {
                    if std::mem::take(&mut is_in_gap) {
                        gaps.push(gap(last_ms.min(record.at_ms), last_ms.max(record.at_ms)));
                    }
                    last_ms = record.at_ms;
                    if let Some(&tenant) = tenants.get(&TenantName::new(&record.tenant)) {
                        by_tenant.entry(tenant).or_default().push(record);
                    }
                }
                for (tenant, records) in by_tenant {
                    let packed = tokio::task::spawn_blocking(move || pack_chunk(&records)).await;
                    let packed = packed
                        .map_err(|_| Status::internal("the statistics could not be compressed"))?;
                    send_part(
                        sender,
                        BackupPart { tenant, statistics: true, ..BackupPart::default() },
                        &packed,
                    )
                    .await?;
                    parts += 1;
                }
            }
            if is_in_gap {
                gaps.push(gap(last_ms, header.at_ms));
            }
        }
        Ok((parts, gaps))
    }

    /// Returns the last applied log index of each tenant shard, on the node that is furthest ahead.
    async fn applied_indexes(&self) -> BTreeMap<u32, u64> {
        let descriptions =
            self.audio_store.shards.members().all().into_iter().map(|(_, member)| async move {
                let channel = self.audio_store.shards.channels().channel(&member.endpoint);
                let mut query =
                    QueryClient::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
                call_with_timeout(REQUEST_TIMEOUT, query.describe(DescribeRequest::default()))
                    .await
                    .ok()
            });
        let mut applied = BTreeMap::new();
        for shard in join_all(descriptions)
            .await
            .into_iter()
            .flatten()
            .flat_map(|node| node.shards)
            .filter(|shard| shard.id != 0)
        {
            let highest: &mut u64 = applied.entry(shard.id).or_default();
            *highest = shard.applied.max(*highest);
        }
        applied
    }

    /// Imports a restored tenant's compressed statistics from the backup. `until_ms` is the time at
    /// which the tenant's state was saved.
    pub(super) async fn import_statistics(
        &self,
        tenant: u32,
        backup_ms: u64,
        until_ms: u64,
        chunks: Vec<Vec<u8>>,
    ) -> Result<(), Status> {
        for (chunk, records) in (0..).zip(chunks) {
            let import = command::Kind::ImportStatistics(ImportStatistics {
                backup_ms,
                chunk,
                records,
                until_ms,
                recent: Vec::new(),
            });
            let imported = self.audio_store.shards.submit(tenant, import, REQUEST_TIMEOUT).await?;
            imported.map_err(|rejection| rejection_status(&rejection))?;
        }
        Ok(())
    }
}
