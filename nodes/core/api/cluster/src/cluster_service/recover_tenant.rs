//! Implements `RecoverTenant`. It stops a quarantined tenant on every replica, takes the most
//! advanced replica's state, repairs it, and writes it to the shard's log (ADR 0085).
//!
//! Any node can run it. If it is interrupted, the tenant stays quarantined until it is run again.

use std::time::Duration;

use futures::TryStreamExt as _;
use node::{
    cluster_members::node_id,
    shard_router::CHUNK_BYTES,
    shard_tenants::{catch_tenant_panic, next_recovery},
};
use node_api::{
    cluster_querier::{ClusterQuerier, LEADER_TIMEOUT},
    grpc_errors::not_found_status,
};
use proto::v1::{
    FetchQuarantinedRequest, NodeDescription, Quarantine, RecoverTenantReply, RecoverTenantRequest,
    RecoveryProgress, RecoveryStep, RecoveryStepRequest, SetClusterVersion, TenantRow, command,
};
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

use super::RETRY_INTERVAL;

/// Timeout for copying the state from a replica, and again for writing it to the log.
const COPY_TIMEOUT: Duration = Duration::from_secs(60);

/// The replica whose state the tenant resumes with.
#[derive(Debug, PartialEq)]
struct SourceReplica {
    node: u64,
    quarantine: Quarantine,
}

struct TenantRecovery<'a> {
    querier: &'a ClusterQuerier,
    row: TenantRow,
    request: RecoverTenantRequest,
}

pub(super) async fn run(
    querier: &ClusterQuerier,
    request: RecoverTenantRequest,
) -> Result<RecoverTenantReply, Status> {
    let directory = querier.directory_rows().await?;
    let row = directory.tenants.into_iter().find(|row| row.name == request.tenant);
    let row = row.ok_or_else(|| not_found_status("tenant", &request.tenant, "tenant list"))?;
    let recovery = TenantRecovery { querier, row, request };

    let nodes = querier.describe_all().await;
    if !replicas(&nodes, &recovery.row).any(|(_, quarantine)| quarantine.is_some()) {
        return Ok(RecoverTenantReply::default());
    }

    let number = recovery.begin().await?;
    let source = recovery.choose_source().await?;
    let state = timeout(COPY_TIMEOUT, recovery.fetch(&source)).await.map_err(|_| timed_out())??;
    let state = recovery.repair(state, &source.quarantine).await?;
    timeout(COPY_TIMEOUT, recovery.install(number, &state)).await.map_err(|_| timed_out())??;
    recovery.check_running(directory.rules).await?;

    let reply = RecoverTenantReply {
        source: node_id(source.node),
        rejected_command: source
            .quarantine
            .id
            .map(|_| source.quarantine.command)
            .unwrap_or_default(),
    };
    tracing::info!(tenant = recovery.row.name, source = reply.source, "tenant recovered");
    Ok(reply)
}

impl TenantRecovery<'_> {
    /// Stops the tenant on every replica, and returns the recovery's sequence number.
    async fn begin(&self) -> Result<u64, Status> {
        let recovery = next_recovery(self.send(None).await?.recovery);
        let stop = RecoveryStep { recovery, ..RecoveryStep::default() };
        let deadline = Instant::now() + LEADER_TIMEOUT;
        while self.send(Some(stop.clone())).await?.recovery < recovery {
            if Instant::now() > deadline {
                return Err(timed_out());
            }
            sleep(RETRY_INTERVAL).await;
        }
        Ok(recovery)
    }

    /// Waits until every reachable replica has stopped, and returns the most advanced one.
    async fn choose_source(&self) -> Result<SourceReplica, Status> {
        let deadline = Instant::now() + LEADER_TIMEOUT;
        loop {
            let nodes = self.querier.describe_all().await;
            if let Some(source) = most_advanced(replicas(&nodes, &self.row)) {
                return Ok(source);
            }
            if Instant::now() > deadline {
                return Err(Status::failed_precondition(
                    "a replica of the tenant's shard is behind and may have newer calls than the others; wait \
                     until it has caught up, or stop its node, and try again",
                ));
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    async fn fetch(&self, source: &SourceReplica) -> Result<Vec<u8>, Status> {
        let member = self.querier.shards.members().get(source.node).ok_or_else(timed_out)?;
        let request = FetchQuarantinedRequest {
            shard: self.row.shard,
            tenant: self.row.number,
            index: source.quarantine.index,
        };
        let mut client = self.querier.shards.tenancy_client(&member.endpoint);
        let chunks = client.fetch_quarantined(request).await?.into_inner();
        chunks.map_ok(|chunk| chunk.data).try_concat().await
    }

    /// Returns the state to resume with, in which the command that panicked counts as rejected.
    async fn repair(&self, state: Vec<u8>, quarantine: &Quarantine) -> Result<Vec<u8>, Status> {
        let is_reset = self.request.reset;
        let inconsistent = || {
            Status::failed_precondition(
                "the tenant's state is inconsistent and cannot be resumed; try again with --reset",
            )
        };
        if quarantine.is_damaged && !is_reset {
            return Err(inconsistent());
        }

        let command = quarantine.id;
        let repair = move || {
            let load = if is_reset { acd::Tenant::reset } else { acd::Tenant::restore };
            let mut tenant = load(&state).ok()?;
            if let Some(id) = command {
                tenant.reject_retries_of(id);
            }
            Some(tenant.save())
        };
        let repaired = tokio::task::spawn_blocking(move || catch_tenant_panic(repair).flatten());
        match repaired.await {
            Ok(Some(state)) => Ok(state),
            _ if is_reset => Err(Status::internal(
                "the tenant's configuration or voicemails cannot be loaded; restore a backup",
            )),
            _ => Err(inconsistent()),
        }
    }

    /// Writes the state to the shard's log in chunks, of which the last one resumes the tenant.
    async fn install(&self, recovery: u64, state: &[u8]) -> Result<(), Status> {
        let crc = crc32fast::hash(state);
        let mut offset = 0;
        loop {
            let rest = usize::try_from(offset).ok().and_then(|at| state.get(at..));
            let rest = rest.unwrap_or_default();
            let chunk = RecoveryStep {
                recovery,
                offset,
                bytes_total: state.len() as u64,
                data: rest[..rest.len().min(CHUNK_BYTES)].to_vec(),
                crc,
                end_calls: self.request.end_calls,
                by: self.request.by.clone(),
            };
            let progress = self.send(Some(chunk)).await?;
            if progress.recovery == recovery + 1 {
                return Ok(());
            }
            if progress.recovery != recovery {
                return Err(Status::aborted("another recovery of this tenant has started"));
            }
            if progress.received <= offset {
                sleep(RETRY_INTERVAL).await;
            }
            offset = progress.received;
        }
    }

    /// Checks that the tenant survives the timers that became due during the quarantine. Any
    /// command fires them, so this sends one that changes nothing.
    async fn check_running(&self, version: u32) -> Result<(), Status> {
        let probe = command::Kind::SetRules(SetClusterVersion { version });
        let Err(error) = self.querier.shards.submit(self.row.number, probe, LEADER_TIMEOUT).await
        else {
            return Ok(());
        };
        let Some(quarantine) = self.send(None).await?.quarantine else {
            return Err(Status::from(error));
        };
        let advice = match self.request {
            RecoverTenantRequest { reset: true, .. } => "undo the last configuration change",
            RecoverTenantRequest { end_calls: true, .. } => "try again with --reset",
            _ => "try again with --end-calls",
        };
        Err(Status::failed_precondition(format!(
            "the tenant panicked again in {} and is quarantined again; {advice}",
            quarantine.command
        )))
    }

    async fn send(&self, step: Option<RecoveryStep>) -> Result<RecoveryProgress, Status> {
        let request = RecoveryStepRequest { shard: self.row.shard, tenant: self.row.number, step };
        let progress = self.querier.shards.recover_tenant(request, LEADER_TIMEOUT).await;
        progress.map_err(Status::from)
    }
}

/// Returns each reachable node that has a replica of the tenant's shard, with its quarantine.
fn replicas<'a>(
    nodes: &'a [(u64, Option<NodeDescription>)],
    row: &'a TenantRow,
) -> impl Iterator<Item = (u64, Option<&'a Quarantine>)> {
    nodes.iter().filter_map(move |(number, node)| {
        let node = node.as_ref()?;
        node.shards.iter().find(|shard| shard.id == row.shard)?;
        let mut quarantines = node.quarantines.iter();
        let found = quarantines.find(|it| it.shard == row.shard && it.tenant == row.number);
        Some((*number, found.and_then(|it| it.quarantine.as_ref())))
    })
}

/// Returns the replica that has applied the most entries, because it has every acknowledged
/// command. Returns `None` while a replica has not stopped.
fn most_advanced<'a>(
    replicas: impl Iterator<Item = (u64, Option<&'a Quarantine>)>,
) -> Option<SourceReplica> {
    let stopped = replicas
        .map(|(node, quarantine)| Some(SourceReplica { node, quarantine: quarantine?.clone() }));
    let stopped: Vec<_> = stopped.collect::<Option<_>>()?;
    stopped.into_iter().max_by_key(|it| (!it.quarantine.is_damaged, it.quarantine.index))
}

fn timed_out() -> Status {
    Status::deadline_exceeded("the recovery timed out, so the tenant stays quarantined; try again")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn source_is_the_most_advanced_intact_replica() {
        let at = |index, is_damaged| Quarantine { index, is_damaged, ..Quarantine::default() };
        let source = |quarantines: &[Option<Quarantine>]| {
            let replicas = (1..).zip(quarantines.iter().map(Option::as_ref));
            most_advanced(replicas).map(|source| source.node)
        };
        assert_eq!(source(&[Some(at(5, false)), Some(at(9, false)), Some(at(5, false))]), Some(2));
        assert_eq!(source(&[Some(at(5, false)), Some(at(5, true))]), Some(1));
        assert_eq!(source(&[Some(at(5, false)), None]), None, "node 2 is still applying entries");
    }
}
