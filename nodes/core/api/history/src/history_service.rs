//! The `History` gRPC service, which searches the history database and reports from it.
//!
//! The node decides what a user may see and validates the request. A worker runs the SQL.

mod change_cursors;
mod performance_planning;
pub mod query_planning;

use api_types::worker_tasks::WorkerTask;
use cluster_version::Feature;
use node::{
    directory::Directory, local_queries::LocalReplicaQueries, monotonic_clock::now_us,
    task_dispatcher::TaskDispatcher,
};
use node_api::{
    access_control::TenantAccessLevel,
    feature_gates::{VersionedFeature, require_channels, require_feature},
    grpc_errors::{database_status, not_found_status, not_loaded_status},
    page_tokens,
    tenant_scope::TenantScope,
};
use proto::v1::{
    ChannelFilter, ContactRecord, ContactReport, GetContactReportRequest, GetContactRequest,
    GetPerformanceReportRequest, HistoryVisibility, ListContactChangesRequest,
    ListContactChangesResponse, PerformanceReport, SearchContactsRequest, SearchContactsResponse,
    history_server,
};
use tonic::{Request, Response, Status};

use performance_planning::PERFORMANCE;
use query_planning::{CONTACTS, HOUR_OF_WEEK, Plan, QueryPlanner, REPORT};

/// The implementation of the `History` gRPC service.
#[derive(Clone)]
pub struct HistoryService {
    /// Reads this node's replica of the directory.
    pub queries: LocalReplicaQueries,
    /// Runs the queries on workers.
    pub dispatcher: TaskDispatcher,
}

#[async_macros::grpc_service]
impl history_server::History for HistoryService {
    async fn search_contacts(
        &self,
        request: Request<SearchContactsRequest>,
    ) -> Result<Response<SearchContactsResponse>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let mut request = request.into_inner();
        if let TenantAccessLevel::Own(user) = &access {
            // With a figure, `agent` says whose figure it is. The visibility still limits the calls.
            if request.agent.is_empty() && request.figure.is_empty() {
                request.agent.clone_from(&user.name);
            }
            if !request.agent.is_empty() {
                access.require_agent(&request.agent)?;
            }
        }
        if [&request.result, &request.figure, &request.team].iter().any(|it| !it.is_empty()) {
            self.require_queue_visits("a search by result, figure or team").await?;
        }
        if !request.conversation_id.is_empty() {
            request.set_channel(ChannelFilter::All);
        }
        require_channels(&self.queries, request.channel()).await?;
        if request.include_variables {
            self.require_contact_changes("include_variables").await?;
        }
        let planner = self.contact_planner(scope, access).await?;
        let (page, next) = self.run(planner.search(request)).await?;
        Ok(Response::new(SearchContactsResponse {
            next_page_token: page_tokens::next(CONTACTS, next),
            ..page
        }))
    }

    async fn get_contact(
        &self,
        request: Request<GetContactRequest>,
    ) -> Result<Response<ContactRecord>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let (planner, request) = (self.contact_planner(scope, access).await?, request.into_inner());
        let contact = self.run(planner.contact(&request)).await?;
        contact.map(with_trace_id).map(Response::new).ok_or_else(|| {
            Status::not_found(format!(
                "the history of the tenant {} has no call {} that you may see; a call appears a \
                 few seconds after it ends",
                planner.tenant.display_name(),
                request.call_id
            ))
        })
    }

    async fn list_contact_changes(
        &self,
        request: Request<ListContactChangesRequest>,
    ) -> Result<Response<ListContactChangesResponse>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let (planner, request) = (self.contact_planner(scope, access).await?, request.into_inner());
        self.require_contact_changes("the change feed").await?;
        let (page, next) = self.run(planner.changes(&request)).await?;

        let page = page.ok_or_else(|| planner.lost_cursor_status(&request))?;
        let version = self.queries.read_local_directory(Directory::cluster_version).await;
        let names_channel = Feature::ConversationTurns.is_enabled(version.unwrap_or(0));
        let channel = names_channel.then(|| request.channel());
        let next_cursor = planner.encode_cursor(&next.unwrap_or_default(), channel);
        Ok(Response::new(ListContactChangesResponse { next_cursor, ..page }))
    }

    async fn get_contact_report(
        &self,
        request: Request<GetContactReportRequest>,
    ) -> Result<Response<ContactReport>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let request = request.into_inner();
        let (subject, name) =
            query_planning::subject(&request).map_err(Status::invalid_argument)?;
        if !name.is_empty() {
            access.require_statistics(subject, name)?;
        }
        require_channels(&self.queries, request.channel()).await?;
        let planner = self.report_planner(scope, access).await?;
        let (page, next) = self.run(planner.report(&request)).await?;

        // The worker does not tell hours from days.
        let group_by =
            if request.group_by == HOUR_OF_WEEK { request.group_by } else { page.group_by };
        let time_zone = planner.time_zone;
        let next_page_token = page_tokens::next(REPORT, next);
        Ok(Response::new(ContactReport { group_by, time_zone, next_page_token, ..page }))
    }

    async fn get_performance_report(
        &self,
        request: Request<GetPerformanceReportRequest>,
    ) -> Result<Response<PerformanceReport>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let mut request = request.into_inner();
        // A shared report may list more than its reader sees. It fails only if they see none of it.
        let GetPerformanceReportRequest { queues, agents, teams, .. } = &mut request;
        for (subject, names) in [("queue", queues), ("agent", agents), ("team", teams)] {
            let is_visible = |name: &String| access.require_statistics(subject, name).is_ok();
            if names.iter().any(is_visible) {
                names.retain(is_visible);
            }
        }

        let (subject, names) =
            performance_planning::subject(&request).map_err(Status::invalid_argument)?;
        for name in &names {
            access.require_statistics(subject, name)?;
        }
        let names = names.into_iter().map(str::to_owned).collect();
        let planner = self.report_planner(scope, access).await?;
        self.require_queue_visits("the performance report").await?;
        let (page, next) = self.run(planner.performance(&request)).await?;
        Ok(Response::new(PerformanceReport {
            group_by: request.group_by,
            interval: request.interval,
            names,
            time_zone: planner.time_zone,
            next_page_token: page_tokens::next(PERFORMANCE, next),
            ..page
        }))
    }
}

impl HistoryService {
    /// Looks up the settings of the request's tenant, which is `main` unless `scope` names another.
    pub async fn planner(
        &self,
        scope: TenantScope,
        access: TenantAccessLevel,
    ) -> Result<QueryPlanner, Status> {
        let tenant = scope.tenant_or_default().into_owned();
        let read = move |directory: &Directory| {
            if !directory.tenants().any(|row| row.tenant_name() == tenant.as_ref()) {
                return Err(not_found_status("tenant", tenant.display_name(), "tenant list"));
            }
            let documents = directory.document_store();
            let zone = documents.zone_of(tenant.wire_name());
            Ok(QueryPlanner {
                time_zone: if zone.is_empty() { "UTC".to_owned() } else { zone },
                country: documents.country_of(tenant.wire_name()),
                tenant,
                visibility: None,
                now_ms: now_us() / 1_000,
            })
        };
        let planner =
            self.queries.read_local_directory(read).await.ok_or_else(not_loaded_status)??;
        Ok(QueryPlanner { visibility: visibility(&self.queries, &access).await, ..planner })
    }

    /// Refuses a request that needs the stopped, paused and one-way time of recordings before the
    /// database has them.
    pub(crate) async fn require_missed_recordings(&self, what: &'static str) -> Result<(), Status> {
        let version = self.queries.read_local_directory(Directory::cluster_version).await;
        require_feature(version.unwrap_or(0), VersionedFeature(what, Feature::MissedRecordings))
    }

    /// Refuses a request that needs the contacts' results or the performance totals before the
    /// database has them.
    async fn require_queue_visits(&self, what: &'static str) -> Result<(), Status> {
        let version = self.queries.read_local_directory(Directory::cluster_version).await;
        require_feature(version.unwrap_or(0), VersionedFeature(what, Feature::QueueVisits))
    }

    /// Refuses a request that the workers of the previous release would not understand.
    async fn require_contact_changes(&self, what: &'static str) -> Result<(), Status> {
        let version = self.queries.read_local_directory(Directory::cluster_version).await;
        require_feature(version.unwrap_or(0), VersionedFeature(what, Feature::ContactChanges))
    }

    /// Returns the planner for reports. Like the statistics, they include the queues to which a
    /// supervisor has lent agents, although that gives no access to those queues' calls.
    async fn report_planner(
        &self,
        scope: TenantScope,
        access: TenantAccessLevel,
    ) -> Result<QueryPlanner, Status> {
        let mut planner = self.planner(scope, access.clone()).await?;
        if let (TenantAccessLevel::Teams(user), Some(visibility)) =
            (&access, &mut planner.visibility)
        {
            visibility.queues = user.queues().iter().cloned().collect();
        }
        Ok(planner)
    }

    /// Returns the planner for reading contacts. Unlike a supervisor, an agent does not see the
    /// unanswered calls of their queues.
    pub async fn contact_planner(
        &self,
        scope: TenantScope,
        access: TenantAccessLevel,
    ) -> Result<QueryPlanner, Status> {
        let is_agent = matches!(access, TenantAccessLevel::Own(_));
        let mut planner = self.planner(scope, access).await?;
        if let Some(visibility) = planner.visibility.as_mut().filter(|_| is_agent) {
            visibility.queues.clear();
        }
        Ok(planner)
    }

    /// Returns the planner for the history of a customer whom the user serves.
    pub async fn customer_planner(
        &self,
        scope: TenantScope,
        access: TenantAccessLevel,
    ) -> Result<QueryPlanner, Status> {
        let hidden = access.hidden_contacts();
        let mut planner = self.contact_planner(scope, access).await?;
        planner.visibility = planner
            .visibility
            .zip(hidden)
            .map(|(own, hidden)| HistoryVisibility { all_except: Some(hidden), ..own });
        Ok(planner)
    }

    /// Forwards a valid request to a worker.
    pub async fn run<T: WorkerTask>(&self, plan: Plan<T>) -> Result<T::Output, Status> {
        let task = plan.map_err(Status::invalid_argument)?;
        self.dispatcher.run(task).await.map_err(database_status)
    }
}

/// Lists the agents, queues and teams to which a user is limited.
pub async fn visibility(
    queries: &LocalReplicaQueries,
    access: &TenantAccessLevel,
) -> Option<HistoryVisibility> {
    let (TenantAccessLevel::Teams(user) | TenantAccessLevel::Own(user)) = access else {
        return None;
    };
    let version = queries.read_local_directory(Directory::cluster_version).await;
    let follows_call = version.is_none_or(|version| Feature::CallTeamAccess.is_enabled(version));
    let is_supervisor = matches!(access, TenantAccessLevel::Teams(_));
    let queues = if is_supervisor { user.permanent_queues() } else { user.queues() };
    let unit_queues = queues.iter().filter(|queue| access.owns_queue(queue));
    Some(HistoryVisibility {
        pickable_queues: Vec::new(),
        unit_queues: unit_queues.cloned().collect(),
        unit_numbers: user.unit_numbers(),
        all_except: None,
        agents: user.supervised_agents().chain([&*user.name]).map(str::to_owned).collect(),
        queues: queues.iter().cloned().collect(),
        teams: user.supervised_teams().to_vec(),
        user: if follows_call { user.name.clone() } else { String::new() },
    })
}

/// Adds the ID of a contact's trace, if tracing is on.
fn with_trace_id(contact: ContactRecord) -> ContactRecord {
    let call = u64::from_str_radix(&contact.call_id, 16).ok().filter(|_| telemetry::is_tracing());
    ContactRecord { trace_id: call.map(telemetry::trace_id).unwrap_or_default(), ..contact }
}
