//! Writes the audit records that a tenant's state machine asks for, such as that of a supervisor who
//! listens to a call by dialling a star code.
//!
//! The state machine repeats a task until it is confirmed, so a failed attempt needs no retry here.

use std::time::Duration;

use node::{directory::Directory, shard_router::ShardRouter};
use proto::v1::{AuditLine, AuditTask, ConfirmAudit, WriteAuditRequest, command};
use sha2::{Digest as _, Sha256};

/// Timeout for writing the record, and again for confirming it. Both together are shorter than the
/// state machine's retry interval.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The role in the audit record of a user who acted through their phone.
const ROLE: &str = "phone";

/// Writes one audit record and confirms it to the tenant.
pub(crate) async fn write_and_confirm(
    shards: &ShardRouter,
    tenant: u32,
    ask: u64,
    task: AuditTask,
) {
    if let Err(error) = attempt(shards, tenant, ask, task).await {
        tracing::warn!(
            tenant,
            error,
            "cannot write a request from a phone to the audit log yet; retrying"
        );
    }
}

async fn attempt(
    shards: &ShardRouter,
    tenant: u32,
    ask: u64,
    task: AuditTask,
) -> Result<(), String> {
    let name_of = move |directory: &Directory| {
        directory.tenants().find(|row| row.number == tenant).map(|row| row.name.clone())
    };
    let name = shards.queries().read_local_directory(name_of).await.flatten();
    let name = name.ok_or("this node has not loaded the tenant's configuration yet")?;
    let id = record_id(tenant, ask, task.at_ms);
    let line = AuditLine {
        who: task.who,
        role: ROLE.to_owned(),
        method: task.method,
        subject: format!("tenant {name}, {}", task.subject),
        outcome: task.outcome,
        ..AuditLine::default()
    };
    let request = WriteAuditRequest { line: Some(line), name: id, of_name: 0 };
    let written = shards.write_audit(request, TIMEOUT).await.map_err(|error| error.to_string())?;
    written.map_err(|rejection| rejection.detail)?;
    let confirm = command::Kind::ConfirmAudit(ConfirmAudit { ask });
    let confirmed =
        shards.submit(tenant, confirm, TIMEOUT).await.map_err(|error| error.to_string())?;
    confirmed.map(drop).map_err(|rejection| rejection.detail)
}

/// Returns the ID of a task's audit record. Every attempt on every node uses the same ID, so that the
/// directory recognises a repeated record.
fn record_id(tenant: u32, ask: u64, at_ms: u64) -> u64 {
    let digest = Sha256::digest([u64::from(tenant), ask, at_ms].map(u64::to_le_bytes).concat());
    // The ID 0 means that there is no record.
    digest.iter().take(8).fold(0, |id, byte| id << 8 | u64::from(*byte)).max(1)
}
