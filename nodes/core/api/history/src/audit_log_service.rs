//! The `AuditLog` gRPC service, which searches one tenant's audit log.
//!
//! The history database has the whole log. A cluster without one is searched in the directory, which
//! keeps the latest records.

use std::{collections::BTreeSet, sync::Arc};

use api_types::{
    TenantName,
    audit_subject::split_subject,
    worker_tasks::{WorkerTask as _, history},
};
use cluster_version::Feature;
use node::{directory::Directory, shard_router::ShardRouter};
use node_api::{
    access_control::TenantAccessLevel, cluster_querier::LEADER_TIMEOUT,
    grpc_errors::not_loaded_status, page_tokens, tenant_scope::TenantScope,
};
use proto::v1::{
    AuditEntry, AuditEntryList, AuditLine, HistoryPagePosition, HistoryQueryTask,
    ListAuditEntriesRequest, ListAuditRequest, ListStoredAuditRecordsRequest,
    StoredAuditRecordList, audit_log_server, peer_query_reply::PeerQueryResult,
    peer_query_request::PeerQuery,
};
use tonic::{Request, Response, Status};

use crate::history_service::{
    HistoryService,
    query_planning::{QueryPlanner, check_texts, list_page_size},
};

/// The name by which page tokens identify the list.
const LIST: &str = "audit log";
const STORED_LIST: &str = "stored audit records";
/// With the longest records, a page has about 3 MiB.
const STORED_PAGE_SIZE: u32 = 500;
const METHODS_MAX: usize = 32;

/// The implementation of the `AuditLog` gRPC service.
pub(crate) struct AuditLogService {
    pub(crate) history: HistoryService,
    pub(crate) shards: ShardRouter,
}

#[async_macros::grpc_service]
impl audit_log_server::AuditLog for AuditLogService {
    async fn list_audit_entries(
        &self,
        request: Request<ListAuditEntriesRequest>,
    ) -> Result<Response<AuditEntryList>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let (planner, filter) = (self.history.planner(scope, access).await?, request.into_inner());
        let tenant = planner.tenant.clone();
        let read = move |directory: &Directory| {
            let documents = Arc::clone(directory.document_store());
            (
                directory.cluster_version(),
                directory.tenant_created_at_ms(tenant.as_ref()),
                documents,
            )
        };
        let (cluster_version, created_at_ms, documents) =
            self.history.queries.read_local_directory(read).await.ok_or_else(not_loaded_status)?;
        let task = plan(&planner, &filter, created_at_ms).map_err(Status::invalid_argument)?;

        let uses_database = self.history.dispatcher.has_database()
            && Feature::UserAccounts.is_enabled(cluster_version);
        let (mut page, next) = if uses_database {
            self.history.run(Ok(history::AuditEntries(filter).with_context(task))).await?
        } else {
            search(self.latest_records().await?, &task, &filter)
        };

        for entry in &mut page.entries {
            entry.user_title =
                documents.title("Agent", planner.tenant.wire_name(), &entry.user).to_owned();
            entry.subject = split_subject(&entry.subject).1.to_owned();
        }
        Ok(Response::new(AuditEntryList { next_page_token: page_tokens::next(LIST, next), ..page }))
    }

    async fn list_stored_audit_records(
        &self,
        request: Request<ListStoredAuditRecordsRequest>,
    ) -> Result<Response<StoredAuditRecordList>, Status> {
        let read = |it: &Directory| (it.cluster_version(), it.audit_expired_before_ms());
        let (cluster_version, expired_before_ms) =
            self.history.queries.read_local_directory(read).await.ok_or_else(not_loaded_status)?;
        if !self.history.dispatcher.has_database()
            || !Feature::AuditReview.is_enabled(cluster_version)
        {
            return Ok(Response::new(StoredAuditRecordList::default()));
        }

        let request = request.into_inner();
        let task = page_tokens::decode(STORED_LIST, &request.page_token).map(|after| {
            let tenant = TenantName::DEFAULT.display_name().to_owned();
            let task = HistoryQueryTask {
                tenant,
                page_size: STORED_PAGE_SIZE,
                after,
                ..Default::default()
            };
            history::StoredAuditRecords(request).with_context(task)
        });
        let (page, next) = self.history.run(task).await?;
        let next_page_token = page_tokens::next(STORED_LIST, next);
        Ok(Response::new(StoredAuditRecordList {
            next_page_token,
            expired_before_ms,
            is_available: true,
            ..page
        }))
    }
}

impl AuditLogService {
    /// Returns all records in the directory, oldest first.
    async fn latest_records(&self) -> Result<Vec<AuditLine>, Status> {
        let query = PeerQuery::Audit(ListAuditRequest { after: 0, limit: u32::MAX });
        match self.shards.query(0, query, LEADER_TIMEOUT).await? {
            Some(PeerQueryResult::Audit(list)) => Ok(list.lines),
            _ => Err(Status::unavailable("the leader did not return the audit log; try again")),
        }
    }
}

/// Validates a request, and returns its tenant, period and page.
fn plan(
    planner: &QueryPlanner,
    filter: &ListAuditEntriesRequest,
    created_at_ms: u64,
) -> Result<HistoryQueryTask, String> {
    check_texts(&[("user", &filter.user), ("search", &filter.search)])?;
    if filter.methods.len() > METHODS_MAX {
        return Err(format!("methods: the list can have at most {METHODS_MAX} items"));
    }
    for method in &filter.methods {
        check_texts(&[("methods", method)])?;
    }
    let (from_ms, until_ms) = planner.period(&filter.from, &filter.until, &filter.date)?;
    Ok(HistoryQueryTask {
        tenant: planner.tenant.display_name().to_owned(),
        from_ms: from_ms.max(created_at_ms),
        until_ms,
        page_size: list_page_size(filter.page_size),
        after: page_tokens::decode(LIST, &filter.page_token)?,
        ..HistoryQueryTask::default()
    })
}

/// Searches records in the same way as the history database does.
fn search(
    records: Vec<AuditLine>,
    task: &HistoryQueryTask,
    filter: &ListAuditEntriesRequest,
) -> (AuditEntryList, Option<HistoryPagePosition>) {
    let oldest = records.first().filter(|oldest| oldest.number > 1 && oldest.at_ms > task.from_ms);
    let searched_since_ms = oldest.map_or(0, |oldest| oldest.at_ms);
    let answered: BTreeSet<u64> = records.iter().map(|record| record.of).collect();
    let text = filter.search.to_ascii_lowercase();
    let is_match = |record: &AuditLine| {
        let AuditLine { number, at_ms, who, method, subject, outcome, .. } = record;
        let contains = |field: &String| field.to_ascii_lowercase().contains(&text);
        split_subject(subject).0 == Some(TenantName::new(&task.tenant))
            && !answered.contains(number)
            && *at_ms >= task.from_ms
            && (task.until_ms == 0 || *at_ms < task.until_ms)
            && task.after.as_ref().is_none_or(|after| *number < after.contact_id)
            && (filter.user.is_empty() || *who == filter.user)
            && (filter.methods.is_empty() || filter.methods.iter().any(|it| method.starts_with(it)))
            && !(filter.failed_only && outcome.starts_with("done"))
            && [who, subject, outcome].into_iter().any(contains)
    };

    let mut found = records.into_iter().rev().filter(is_match).map(|record| AuditEntry {
        number: record.number,
        at_ms: record.at_ms,
        user: record.who,
        user_title: String::new(),
        role: record.role,
        method: record.method,
        subject: record.subject,
        outcome: record.outcome,
        client_address: record.from,
    });
    let entries: Vec<AuditEntry> = found.by_ref().take(task.page_size as usize).collect();
    let next = found.next().and(entries.last()).map(|last| HistoryPagePosition {
        started_ms: last.at_ms,
        contact_id: last.number,
        ..HistoryPagePosition::default()
    });
    (AuditEntryList { entries, searched_since_ms, ..AuditEntryList::default() }, next)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn records() -> Vec<AuditLine> {
        let rows = [
            ("tenant acme, agent tom: deactivate", "done", 0),
            ("tenant acme, agent eva: invite", "", 0),
            ("tenant acme, agent eva: invite", "failed: NotFound", 2),
            ("tenant acme-2, agent bob: invite", "done", 0),
            ("node n1: drain", "done", 0),
            ("tenant acme: search, 2 transcripts found", "", 0),
        ];
        let record = |(number, (subject, outcome, of)): (u64, (&str, &str, u64))| AuditLine {
            number,
            at_ms: number * 10,
            subject: subject.into(),
            outcome: outcome.into(),
            of,
            ..AuditLine::default()
        };
        (1..).zip(rows).map(record).collect()
    }

    /// Returns the numbers of the matching entries, read in pages of two.
    fn numbers(tenant: &str, from_ms: u64, filter: &ListAuditEntriesRequest) -> Vec<u64> {
        let tenant = tenant.to_owned();
        let mut task = HistoryQueryTask { tenant, from_ms, page_size: 2, ..Default::default() };
        let mut found = Vec::new();
        loop {
            let (page, next) = search(records(), &task, filter);
            found.extend(page.entries.iter().map(|entry| entry.number));
            if next.is_none() {
                return found;
            }
            task.after = next;
        }
    }

    #[test]
    fn tenant_sees_each_of_its_own_requests_once_and_none_from_before_its_creation() {
        let all = ListAuditEntriesRequest::default();
        assert_eq!(numbers("acme", 0, &all), [6, 3, 1]);
        assert_eq!(numbers("acme", 11, &all), [6, 3]);
        assert_eq!(numbers("main", 0, &all), [5]);

        let failed = ListAuditEntriesRequest { failed_only: true, ..Default::default() };
        assert_eq!(numbers("acme", 0, &failed), [6, 3]);
        let tom = ListAuditEntriesRequest { search: "TOM".into(), ..Default::default() };
        assert_eq!(numbers("acme", 0, &tom), [1]);
    }
}
