//! Writes one record to the audit log, through the directory's leader.

use std::{net::IpAddr, time::Duration};

use mtls::{BROWSER_ADDRESS_HEADER, GrpcCaller};
use node::shard_router::{ShardRouter, audit_rejection_status};
use proto::v1::{AuditLine, WriteAuditRequest};
use tonic::{Status, codegen::http::HeaderMap};

/// Maximum length of one name or list in an audit record, in characters.
pub(crate) const TEXT_CHARS_MAX: usize = 200;
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);

/// Writes an audit record and returns its random ID, or `None` if the cluster version has no
/// audit log. An error begins with `consequence`, which says what the failure has prevented.
pub async fn write_record(
    shards: &ShardRouter,
    record: AuditLine,
    request_record_id: u64,
    consequence: &str,
) -> Result<Option<u64>, Status> {
    let name = getrandom::u64()
        .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
    // Avoid 0 as the audit record's ID, because 0 means "none" when one record refers to
    // another.
    let name = name.max(1);
    let method = record.method.clone();
    let request = WriteAuditRequest { line: Some(record), name, of_name: request_record_id };
    let written = shards.write_audit(request, WRITE_TIMEOUT).await.map_err(|error| {
        let why = Status::from(error);
        Status::unavailable(format!(
            "{consequence}, because the audit log could not be written: {}",
            why.message()
        ))
    })?;
    let reply = written.map_err(|rejection| audit_rejection_status(&rejection))?;
    if reply.unaudited {
        tracing::warn!(
            method,
            "a change was not audited: the audit log requires cluster version 4; run `cordctl upgrade finish`"
        );
        return Ok(None);
    }
    Ok(Some(name))
}

/// Writes an audit record in the background, and logs a failure.
pub fn write_record_later(shards: &ShardRouter, record: AuditLine, consequence: &'static str) {
    let shards = shards.clone();
    tokio::spawn(async move {
        let method = record.method.clone();
        if let Err(status) = Box::pin(write_record(&shards, record, 0, consequence)).await {
            tracing::error!(method, why = status.message(), "cannot write to the audit log");
        }
    });
}

/// Returns the client's IP address. For a browser, the desk web server passes it in a request
/// header.
pub fn client_address(caller: Option<&GrpcCaller>, headers: &HeaderMap) -> String {
    let session_caller = caller.filter(|caller| caller.proxy_role.is_some());
    let browser = session_caller
        .and_then(|_| headers.get(BROWSER_ADDRESS_HEADER)?.to_str().ok()?.parse::<IpAddr>().ok());
    let address = browser.or_else(|| caller?.address.map(|at| at.ip()));
    address.map(|address| address.to_string()).unwrap_or_default()
}

/// Truncates text and replaces its control characters with spaces.
pub fn sanitise(text: &str) -> String {
    text.chars()
        .take(TEXT_CHARS_MAX)
        .map(|letter| if letter.is_control() { ' ' } else { letter })
        .collect()
}
