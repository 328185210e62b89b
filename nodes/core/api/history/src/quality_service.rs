//! The `Quality` gRPC service, which manages evaluations and reports their scores.
//!
//! The node identifies the user and validates the request. A worker checks the user's access to the
//! evaluation and runs the SQL.

mod task_planning;

use std::sync::Arc;

use api_types::worker_tasks::{WorkerTask, quality};
use auth::AuthenticatedUser;
use mtls::{AccessRole, GrpcCaller};
use node::rbac;
use node_api::{
    access_control::TenantAccessLevel,
    feature_gates::require_channels,
    grpc_errors::{database_status, not_loaded_status},
    page_tokens,
    tenant_scope::TenantScope,
};
use proto::v1::{
    AddEvaluationNoteRequest, AnswerEvaluationRequest, DeleteEvaluationNoteRequest,
    DeleteEvaluationRequest, Evaluation, EvaluationChange, EvaluationFormList, EvaluationList,
    EvaluationReport, GetEvaluationReportRequest, GetEvaluationRequest, ListEvaluationFormsRequest,
    ListEvaluationsRequest, QualityTask, QualityUser, ReassignEvaluationRequest,
    ReopenEvaluationRequest, StartEvaluationRequest, SubmitEvaluationRequest,
    evaluation_change::Action, quality_server,
};
use tonic::{Request, Response, Status};

use crate::history_service::HistoryService;
use task_planning::{LIST, REPORT, TaskPlanner};

/// The implementation of the `Quality` gRPC service.
pub(crate) struct QualityService {
    pub(crate) history: HistoryService,
}

/// The sender of a request.
struct Requester {
    scope: TenantScope,
    access: TenantAccessLevel,
    name: String,
    is_admin: bool,
}

type RpcResult<T> = Result<Response<T>, Status>;

#[async_macros::grpc_service]
impl quality_server::Quality for QualityService {
    async fn list_evaluation_forms(
        &self,
        request: Request<ListEvaluationFormsRequest>,
    ) -> RpcResult<EvaluationFormList> {
        let mut list = self.planner(Requester::of(&request, "")?).await?.forms();
        let access = TenantAccessLevel::of(&request);
        list.forms.retain(|it| {
            it.form.as_ref().is_some_and(|form| access.may_read("EvaluationForm", &form.name))
        });
        Ok(Response::new(list))
    }

    async fn list_evaluations(
        &self,
        request: Request<ListEvaluationsRequest>,
    ) -> RpcResult<EvaluationList> {
        let (requester, request) = (Requester::of(&request, "")?, request.into_inner());
        require_channels(&self.history.queries, request.channel()).await?;
        let agent_check = requester.require_filter(&request.agent);
        let planner = self.planner(requester).await?;
        let search = planner.search(request).map_err(Status::invalid_argument)?;
        let (page, next) = self.run(&planner, quality::Search(search)).await?;
        if page.evaluations.is_empty() {
            agent_check?;
        }
        Ok(Response::new(EvaluationList { next_page_token: page_tokens::next(LIST, next), ..page }))
    }

    async fn get_evaluation(
        &self,
        request: Request<GetEvaluationRequest>,
    ) -> RpcResult<Evaluation> {
        let planner = self.planner(Requester::of(&request, "")?).await?;
        self.run(&planner, quality::Get(request.get_ref().id)).await.map(Response::new)
    }

    async fn start_evaluation(
        &self,
        request: Request<StartEvaluationRequest>,
    ) -> RpcResult<Evaluation> {
        let requester = Requester::of(&request, &request.get_ref().by)?;
        let access = &requester.access;
        access.require(
            access.may_read("EvaluationForm", &request.get_ref().form),
            "that evaluation form",
        )?;
        let planner = self.planner(requester).await?;
        let start = planner.start(request.into_inner()).map_err(Status::invalid_argument)?;
        self.run(&planner, quality::Start(start)).await.map(Response::new)
    }

    async fn answer_evaluation(
        &self,
        request: Request<AnswerEvaluationRequest>,
    ) -> RpcResult<Evaluation> {
        let requester = Requester::of(&request, &request.get_ref().by)?;
        let AnswerEvaluationRequest { id, base_version, answers, .. } = request.into_inner();
        self.change(requester, id, base_version, |_| task_planning::answer(answers)).await
    }

    async fn add_evaluation_note(
        &self,
        request: Request<AddEvaluationNoteRequest>,
    ) -> RpcResult<Evaluation> {
        let requester = Requester::of(&request, &request.get_ref().by)?;
        let request = request.into_inner();
        self.change(requester, request.id, 0, |_| task_planning::add_note(request)).await
    }

    async fn delete_evaluation_note(
        &self,
        request: Request<DeleteEvaluationNoteRequest>,
    ) -> RpcResult<Evaluation> {
        let DeleteEvaluationNoteRequest { id, note_id, ref by } = *request.get_ref();
        self.change(Requester::of(&request, by)?, id, 0, |_| Ok(Action::DeleteNote(note_id))).await
    }

    async fn submit_evaluation(
        &self,
        request: Request<SubmitEvaluationRequest>,
    ) -> RpcResult<Evaluation> {
        let SubmitEvaluationRequest { id, base_version, ref by } = *request.get_ref();
        let requester = Requester::of(&request, by)?;
        self.change(requester, id, base_version, |_| Ok(Action::Submit(true))).await
    }

    async fn reopen_evaluation(
        &self,
        request: Request<ReopenEvaluationRequest>,
    ) -> RpcResult<Evaluation> {
        let ReopenEvaluationRequest { id, base_version, ref by } = *request.get_ref();
        let requester = Requester::of(&request, by)?;
        self.change(requester, id, base_version, |_| Ok(Action::Reopen(true))).await
    }

    async fn reassign_evaluation(
        &self,
        request: Request<ReassignEvaluationRequest>,
    ) -> RpcResult<Evaluation> {
        let requester = Requester::of(&request, &request.get_ref().by)?;
        let request = request.into_inner();
        self.change(requester, request.id, request.base_version, |it| it.reassign(&request)).await
    }

    async fn delete_evaluation(
        &self,
        request: Request<DeleteEvaluationRequest>,
    ) -> RpcResult<Evaluation> {
        let DeleteEvaluationRequest { id, base_version, ref by } = *request.get_ref();
        let requester = Requester::of(&request, by)?;
        self.change(requester, id, base_version, |_| Ok(Action::Delete(true))).await
    }

    async fn get_evaluation_report(
        &self,
        request: Request<GetEvaluationReportRequest>,
    ) -> RpcResult<EvaluationReport> {
        let (requester, mut request) = (Requester::of(&request, "")?, request.into_inner());
        request.set_channel(request.channel().or_all_if(request.group_by == "channel"));
        require_channels(&self.history.queries, request.channel()).await?;
        let agent_check = requester.require_filter(&request.agent);
        let (planner, interval) = (self.planner(requester).await?, request.interval.clone());
        let query = planner.report(request).map_err(Status::invalid_argument)?;
        let (page, next) = self.run(&planner, quality::Report(query)).await?;
        if page.rows.is_empty() {
            agent_check?;
        }
        let time_zone = planner.history.time_zone;
        let next_page_token = page_tokens::next(REPORT, next);
        Ok(Response::new(EvaluationReport { interval, time_zone, next_page_token, ..page }))
    }
}

impl QualityService {
    async fn planner(&self, requester: Requester) -> Result<TaskPlanner, Status> {
        let Requester { scope, access, name, is_admin } = requester;
        let mut history = self.history.planner(scope, access).await?;
        let read = self.history.queries.read_local_directory(|it| Arc::clone(it.document_store()));
        let documents = read.await.ok_or_else(not_loaded_status)?;
        let user = QualityUser { name, visibility: history.visibility.take(), is_admin };
        Ok(TaskPlanner { history, documents, user })
    }

    async fn change(
        &self,
        requester: Requester,
        id: u64,
        base_version: u32,
        action: impl FnOnce(&TaskPlanner) -> Result<Action, String>,
    ) -> RpcResult<Evaluation> {
        let planner = self.planner(requester).await?;
        let action = Some(action(&planner).map_err(Status::invalid_argument)?);
        let change = EvaluationChange { id, base_version, action };
        self.run(&planner, quality::Change(change)).await.map(Response::new)
    }

    async fn run<T: WorkerTask<Context = QualityTask>>(
        &self,
        planner: &TaskPlanner,
        operation: T,
    ) -> Result<T::Output, Status> {
        let task = operation.with_context(QualityTask {
            tenant: planner.history.tenant.display_name().to_owned(),
            now_ms: planner.history.now_ms,
            user: Some(planner.user.clone()),
            operation: None,
        });
        self.history.dispatcher.run(task).await.map_err(database_status)
    }
}

impl Requester {
    /// Identifies the sender. The name `claimed` counts only in a cluster without mTLS.
    fn of<T>(request: &Request<T>, claimed: &str) -> Result<Self, Status> {
        let (name, is_admin) = match request.extensions().get::<Arc<AuthenticatedUser>>() {
            Some(user) => (user.name.clone(), user.role == AccessRole::Admin),
            None => {
                let caller = request.extensions().get::<GrpcCaller>();
                let is_admin =
                    caller.is_none_or(|it| !it.auth_required || it.role() == AccessRole::Admin);
                (rbac::requester_name(request, claimed), is_admin)
            }
        };
        let (scope, access) = (TenantScope::of(request)?, TenantAccessLevel::of(request));
        Ok(Self { scope, access, name, is_admin })
    }

    /// Requires access to the agent that a filter names, so that a refusal is not an empty result.
    /// It applies only to an empty result, because a former member's evaluations stay visible.
    fn require_filter(&self, agent: &str) -> Result<(), Status> {
        if agent.is_empty() { Ok(()) } else { self.access.require_agent(agent) }
    }
}
