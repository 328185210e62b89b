//! The `Retention` gRPC service, which shows the retention periods of call recordings and manages
//! the legal holds on customers, agents and periods.

use api_types::{
    TenantName,
    erasure::PersonNumber,
    number_spellings,
    worker_tasks::{WorkerTask, recordings},
};
use cluster_version::Feature;
use node::{directory::Directory, monotonic_clock::now_us, shard_router::ELECTION_WAIT};
use node_api::{
    access_control::TenantAccessLevel,
    audit_layer::AuditOutcome,
    feature_gates::{VersionedFeature, require_cluster_feature},
    grpc_errors::not_loaded_status,
    tenant_scope::TenantScope,
};
use node_tasks::recording_archive::RecordingTasks;
use proto::v1::{
    CreateLegalHoldRequest, CreateLegalHoldResponse, DeleteLegalHoldRequest,
    GetRecordingRetentionRequest, LegalHoldList, ListLegalHoldsRequest, RecordingRetention,
    RecordingTask, RetentionChange, RetentionComparison, RetentionPolicy, RetentionRule,
    ScopedLegalHold, retention_client::RetentionClient, retention_server,
};
use tonic::{Request, Response, Status};

use crate::{
    history_service::{
        HistoryService,
        query_planning::{QueryPlanner, check_texts},
    },
    recordings_service::{find_tenant, worker_status},
};

/// Maximum length of the reason for a legal hold in characters.
const REASON_CHARS_MAX: usize = 200;
const SCOPED_HOLDS: VersionedFeature = VersionedFeature(
    "a legal hold on a customer, an agent or a period",
    Feature::RetentionSafeguards,
);

/// The implementation of the `Retention` gRPC service.
pub(crate) struct RetentionService {
    tasks: RecordingTasks,
    history: HistoryService,
}

#[async_macros::grpc_service]
impl retention_server::Retention for RetentionService {
    async fn get_recording_retention(
        &self,
        request: Request<GetRecordingRetentionRequest>,
    ) -> Result<Response<RecordingRetention>, Status> {
        let name = scope_of(&request)?.tenant_or_default().into_owned();
        let local = |_| async { self.retention(name).await.map(Response::new) };
        let remote = |channel, request| async move {
            RetentionClient::new(channel).get_recording_retention(request).await
        };
        let shards = &self.tasks.shards;
        Box::pin(shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote)).await
    }

    async fn list_legal_holds(
        &self,
        request: Request<ListLegalHoldsRequest>,
    ) -> Result<Response<LegalHoldList>, Status> {
        let holds = self.run(&scope_of(&request)?, recordings::ListScopedHolds(true)).await?;
        Ok(Response::new(LegalHoldList { holds }))
    }

    async fn create_legal_hold(
        &self,
        request: Request<CreateLegalHoldRequest>,
    ) -> Result<Response<CreateLegalHoldResponse>, Status> {
        let scope = scope_of(&request)?;
        require_cluster_feature(&self.tasks.shards, SCOPED_HOLDS).await?;
        let planner = self.history.planner(scope.clone(), TenantAccessLevel::of(&request)).await?;
        let hold = plan_hold(&planner, request.get_ref())?;

        let created = self.run(&scope, recordings::CreateScopedHold(hold)).await?;
        let outcome = created.hold.as_ref().map(describe).unwrap_or_default();
        Ok(with_outcome(created, &format!("placed {outcome}")))
    }

    async fn delete_legal_hold(
        &self,
        request: Request<DeleteLegalHoldRequest>,
    ) -> Result<Response<ScopedLegalHold>, Status> {
        let (scope, id) = (scope_of(&request)?, request.get_ref().id);
        let released = self.run(&scope, recordings::ReleaseScopedHold(id)).await?.pop();
        let hold = released.ok_or_else(|| {
            Status::not_found(format!(
                "the tenant {} has no legal hold {id:016x}; `cordctl legal-hold list` shows the IDs",
                scope.tenant_or_default().display_name()
            ))
        })?;
        let outcome = format!("released {}", describe(&hold));
        Ok(with_outcome(hold, &outcome))
    }
}

impl RetentionService {
    pub(crate) fn new(tasks: RecordingTasks) -> Self {
        let (queries, dispatcher) = (tasks.shards.queries().clone(), tasks.dispatcher.clone());
        Self { tasks, history: HistoryService { queries, dispatcher } }
    }

    async fn run<T: WorkerTask<Context = RecordingTask>>(
        &self,
        scope: &TenantScope,
        operation: T,
    ) -> Result<T::Output, Status> {
        let name = scope.tenant_or_default().into_owned();
        let read = self
            .tasks
            .shards
            .queries()
            .read_local_directory(move |directory| find_tenant(directory, name.as_ref()));
        let tenant = read.await.ok_or_else(not_loaded_status)??;
        self.tasks.run_for(&tenant, None, operation).await.map_err(worker_status)
    }

    /// Describes a tenant's retention. This node must lead the directory.
    async fn retention(&self, name: TenantName) -> Result<RecordingRetention, Status> {
        let now_ms = now_us() / 1_000;
        let read = move |directory: &Directory| {
            let name = name.as_ref();
            let tenant = find_tenant(directory, name)?;
            let documents = directory.document_store();
            let current = directory.retention_policy(name, now_ms);
            let configured = config::retention_policy(documents, name.wire_name());
            let rules = rules(&current, &configured, &directory.retention_changes(name, now_ms));
            let grace_days = config::retention_grace_days(documents, name.wire_name());
            let retention = RecordingRetention { rules, grace_days, impact: None };
            Ok::<_, Status>((tenant, current, configured, retention))
        };
        let read = self.tasks.shards.queries().read_directory_as_leader(read).await;
        let (tenant, current, configured, mut retention) =
            read.map_err(|_| Status::unavailable("a leader election is in progress; try again"))??;

        let effective_at_ms = retention.rules.iter().map(|rule| rule.effective_at_ms).max();
        if let Some(effective_at_ms) = effective_at_ms.filter(|at_ms| *at_ms > 0) {
            let comparison = RetentionComparison {
                before: Some(current),
                after: Some(configured),
                effective_at_ms,
            };
            // The periods must be visible even while the database is down.
            let compare = recordings::CompareRetention(comparison);
            retention.impact = self.tasks.run_for(&tenant, None, compare).await.ok();
        }
        Ok(retention)
    }
}

/// Returns the reason for a legal hold without the space around it.
pub(crate) fn check_reason(reason: &str) -> Result<String, Status> {
    let reason = reason.trim();
    if !(1..=REASON_CHARS_MAX).contains(&reason.chars().count())
        || reason.contains(char::is_control)
    {
        return Err(Status::invalid_argument(format!(
            "reason: a legal hold needs a reason, such as a case number, on one line of at most \
             {REASON_CHARS_MAX} characters"
        )));
    }
    Ok(reason.to_owned())
}

/// Returns a response whose audit record says what was done.
pub(crate) fn with_outcome<T>(message: T, outcome: &str) -> Response<T> {
    let mut response = Response::new(message);
    response.extensions_mut().insert(AuditOutcome(format!("done: {outcome}")));
    response
}

fn scope_of<T>(request: &Request<T>) -> Result<TenantScope, Status> {
    TenantAccessLevel::of(request)
        .require_whole_tenant("the tenant's retention and legal holds")?;
    TenantScope::of(request)
}

/// Validates a request for a hold. An error begins with the name of the invalid field.
fn plan_hold(
    planner: &QueryPlanner,
    request: &CreateLegalHoldRequest,
) -> Result<ScopedLegalHold, Status> {
    let reason = check_reason(&request.reason)?;
    let (customer, agent) = (request.customer.trim(), request.agent.trim());
    check_texts(&[("customer", customer), ("agent", agent)]).map_err(Status::invalid_argument)?;
    if agent.contains(char::is_control) {
        return Err(Status::invalid_argument("agent: a name cannot contain control characters"));
    }
    let period = planner.period(&request.from, &request.until, &request.date);
    let (from_ms, until_ms) = period.map_err(Status::invalid_argument)?;
    if customer.is_empty() && agent.is_empty() && from_ms == 0 && until_ms == 0 {
        return Err(Status::invalid_argument(
            "customer: a legal hold needs a customer, an agent or a period",
        ));
    }

    let mut hold = ScopedLegalHold {
        reason,
        agent: agent.to_owned(),
        from_ms,
        until_ms,
        ..Default::default()
    };
    if !customer.is_empty() {
        let country = planner.country.as_ref();
        hold.customer = PersonNumber::normalise(customer, country).ok_or_else(|| {
            Status::invalid_argument(
                "customer: this is not a phone number; give 3 to 21 digits, preferably in \
                 international format with a leading +",
            )
        })?;
        // As in an erasure, a tenant without a country still has the number's national spellings.
        let country = country.cloned().or_else(|| config::country_of_number(&hold.customer));
        hold.customer_spellings = number_spellings(&hold.customer, country.as_ref());
    }
    Ok(hold)
}

/// Describes a hold for the audit log, which must not contain the customer's number.
fn describe(hold: &ScopedLegalHold) -> String {
    let time = |at_ms| format!("{} UTC", config::format_local_minute(at_ms, 0));
    let criteria = [
        (!hold.customer.is_empty()).then(|| "one customer".to_owned()),
        (!hold.agent.is_empty()).then(|| format!("agent {}", hold.agent)),
        (hold.from_ms > 0).then(|| format!("from {}", time(hold.from_ms))),
        (hold.until_ms > 0).then(|| format!("until {}", time(hold.until_ms))),
    ];
    let criteria: Vec<String> = criteria.into_iter().flatten().collect();
    format!("hold {:016x} ({}) for: {}", hold.id, criteria.join(", "), hold.reason)
}

/// Returns the Centre's rule, and those of the queues that have their own or wait for a change.
fn rules(
    current: &RetentionPolicy,
    configured: &RetentionPolicy,
    changes: &[RetentionChange],
) -> Vec<RetentionRule> {
    let rule = |queue: &str| {
        let wanted = configured.of_queue(queue);
        let is_pending = |change: &&RetentionChange| {
            change.previous.as_ref().is_some_and(|it| wanted.is_shorter_than(it.of_queue(queue)))
        };
        let pending: Vec<&RetentionChange> = changes.iter().filter(is_pending).collect();
        let is_listed = queue.is_empty() || configured.queues.contains_key(queue);
        (is_listed || !pending.is_empty()).then(|| RetentionRule {
            queue: queue.to_owned(),
            current: Some(current.of_queue(queue)),
            pending: pending.first().map(|_| wanted),
            effective_at_ms: pending.iter().map(|it| it.effective_at_ms).max().unwrap_or_default(),
            changed_in_version: pending.last().map_or(0, |change| change.version),
        })
    };
    std::iter::once("").chain(current.queues.keys().map(String::as_str)).filter_map(rule).collect()
}

#[cfg(test)]
mod tests {
    use proto::v1::RetentionPeriod;

    use super::*;

    fn policy(days: u32) -> RetentionPolicy {
        let centre = Some(RetentionPeriod { days, minimum_days: 0 });
        RetentionPolicy { centre, ..RetentionPolicy::default() }
    }

    #[test]
    fn rule_names_the_version_that_introduced_its_pending_period() {
        // Each change is a version and the period before it. The configured period is one day.
        for (history, expected) in [
            (vec![(2, 90)], 2),
            (vec![(2, 0), (7, 2_557)], 7),
            // Version 2 was undone, and version 7 repeated it.
            (vec![(2, 90), (7, 90)], 7),
            // Version 9 shortened only the period of a queue.
            (vec![(2, 0), (7, 2_557), (9, 1)], 7),
        ] {
            let change = |&(version, days): &(u64, u32)| RetentionChange {
                version,
                effective_at_ms: version * 1_000,
                previous: Some(policy(days)),
                ..RetentionChange::default()
            };
            let changes: Vec<RetentionChange> = history.iter().map(change).collect();
            let rule = rules(&policy(history[0].1), &policy(1), &changes).remove(0);
            let shown = (rule.changed_in_version, rule.effective_at_ms);
            assert_eq!(shown, (expected, expected * 1_000), "{history:?}");
        }
    }
}
