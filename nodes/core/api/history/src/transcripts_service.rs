//! The `Transcripts` gRPC service, which searches and reads transcripts, and reports on speech.
//!
//! The node decides what a user may see, validates the request and writes the audit log. A worker
//! runs the SQL. Neither a query nor a transcript's text is ever written to the audit log.

mod task_planning;

use api_types::worker_tasks::{WorkerTask as _, transcripts};
use mtls::GrpcCaller;
use node::{
    directory::DEFAULT_LANGUAGE, rbac, shard_router::ShardRouter, task_dispatcher::TaskDispatcher,
};
use node_api::{
    access_control::TenantAccessLevel,
    audit_records::{client_address, write_record},
    cluster_querier::ClusterQuerier,
    page_tokens,
    refusal_audit::{Attempt, Cause, RefusalAudit},
    tenant_scope::TenantScope,
};
use proto::v1::{
    AuditLine, GetRecordingTranscriptRequest, GetVoicemailTranscriptRequest,
    SearchTranscriptsRequest, SearchTranscriptsResponse, Transcript, TranscriptQueryTask,
    transcripts_server,
};
use tonic::{Request, Response, Status};

use crate::history_service::HistoryService;
use task_planning::{LIST, TaskPlanner};

/// The method whose roles decide whether a search includes voicemail.
const GET_VOICEMAIL_TRANSCRIPT: &str = "/cordboard.v1.Transcripts/GetVoicemailTranscript";

/// The implementation of the `Transcripts` gRPC service.
pub(crate) struct TranscriptsService {
    shards: ShardRouter,
    history: HistoryService,
    refusals: RefusalAudit,
}

#[async_macros::grpc_service]
impl transcripts_server::Transcripts for TranscriptsService {
    async fn search_transcripts(
        &self,
        request: Request<SearchTranscriptsRequest>,
    ) -> Result<Response<SearchTranscriptsResponse>, Status> {
        let planner = self.planner(&request).await?;
        let without_voicemail = !may_read_voicemail(&request);
        let plan = planner.search(request.get_ref().clone(), without_voicemail);
        if plan.is_ok() && without_voicemail && request.get_ref().source == "voicemail" {
            return Err(Status::permission_denied(
                "source: your role may not play voicemail, so it may not search it either",
            ));
        }

        let (page, next) = self.history.run(plan).await?;
        let found = page.transcripts.len();
        let subject = format!(
            "tenant {}: search, {found} transcripts found",
            planner.tenant().display_name()
        );
        self.audit(&request, "SearchTranscripts", subject).await?;
        let next_page_token = page_tokens::next(LIST, next);
        Ok(Response::new(SearchTranscriptsResponse { next_page_token, ..page }))
    }

    async fn get_recording_transcript(
        &self,
        request: Request<GetRecordingTranscriptRequest>,
    ) -> Result<Response<Transcript>, Status> {
        let (planner, id) = (self.planner(&request).await?, request.get_ref().id);
        let read = |context| {
            let query = transcripts::Recording(GetRecordingTranscriptRequest { id });
            self.history.run(Ok(query.with_context(context)))
        };
        let transcript = read(planner.context()).await?;
        // Many recordings have no transcript, so only one that exists counts as refused.
        if transcript.is_none() && planner.history.visibility.is_some() {
            let unrestricted = TranscriptQueryTask { visibility: None, ..planner.context() };
            if !matches!(read(unrestricted).await, Ok(None)) {
                self.refusals.record(&request, Attempt::ReadTranscript(id), Cause::OtherTeam);
            }
        }
        let transcript = transcript.ok_or_else(|| {
            Status::not_found(format!(
                "the tenant {} has no transcript of a recording {id:016x} that you may access; a \
                 recording is transcribed after its call, if a worker has a speech-to-text engine",
                planner.tenant().display_name()
            ))
        })?;
        let subject =
            format!("tenant {}, recording {id:016x}: read", planner.tenant().display_name());
        self.audit(&request, "GetRecordingTranscript", subject).await?;
        Ok(Response::new(transcript))
    }

    async fn get_voicemail_transcript(
        &self,
        request: Request<GetVoicemailTranscriptRequest>,
    ) -> Result<Response<Transcript>, Status> {
        let (scope, id) = (TenantScope::of(&request)?, request.get_ref().id);
        if id == 0 {
            return Err(Status::invalid_argument("id: specify the voicemail ID"));
        }
        let querier = ClusterQuerier { shards: self.shards.clone() };
        let (tenant, voicemail) = querier.voicemail(&scope, id).await?;
        TenantAccessLevel::of(&request).require_voicemail(&voicemail)?;
        let scope = TenantScope::for_tenant(tenant.tenant_name());
        let planner = self.planner_for(scope, TenantAccessLevel::All).await?;
        let query = transcripts::Voicemail(GetVoicemailTranscriptRequest { id });
        let transcript = self.history.run(Ok(query.with_context(planner.context()))).await?;
        // A cluster that was restored from a backup reuses the IDs of voicemails.
        let transcript = transcript.filter(|it| it.call_id == voicemail.call);
        transcript.map(Response::new).ok_or_else(|| {
            Status::not_found(format!(
                "voicemail {id} has no transcript; a new voicemail is transcribed if a worker has a \
                 speech-to-text engine"
            ))
        })
    }
}

impl TranscriptsService {
    pub(crate) fn new(shards: ShardRouter, dispatcher: TaskDispatcher) -> Self {
        let history = HistoryService { queries: shards.queries().clone(), dispatcher };
        let refusals = RefusalAudit::new(shards.clone());
        Self { shards, history, refusals }
    }

    async fn planner<T>(&self, request: &Request<T>) -> Result<TaskPlanner, Status> {
        self.planner_for(TenantScope::of(request)?, TenantAccessLevel::of(request)).await
    }

    async fn planner_for(
        &self,
        scope: TenantScope,
        access: TenantAccessLevel,
    ) -> Result<TaskPlanner, Status> {
        let history = self.history.planner(scope, access).await?;
        let tenant = history.tenant.clone();
        let read = (self.history.queries).read_local_directory(move |directory| {
            directory.document_store().language_of(tenant.wire_name())
        });
        let language = read.await.filter(|language| !language.is_empty());
        Ok(TaskPlanner { history, language: language.unwrap_or_else(|| DEFAULT_LANGUAGE.into()) })
    }

    /// Returns once the audit log has a record of the access. No text may be sent before that.
    async fn audit<T>(
        &self,
        request: &Request<T>,
        method: &str,
        subject: String,
    ) -> Result<(), Status> {
        let caller = request.extensions().get::<GrpcCaller>();
        let identity = caller.and_then(|caller| caller.identity.as_ref());
        let record = AuditLine {
            who: identity.map_or_else(|| "somebody".to_owned(), |it| it.name.clone()),
            role: identity.map_or_else(|| "none".to_owned(), |it| it.role.to_string()),
            method: format!("Transcripts.{method}"),
            subject,
            outcome: "done".to_owned(),
            from: client_address(caller, request.metadata().as_ref()),
            ..AuditLine::default()
        };
        Box::pin(write_record(&self.shards, record, 0, "no transcript was sent")).await.map(drop)
    }
}

/// Returns whether the client's role may read voicemail. A cluster without TLS has no roles.
fn may_read_voicemail<T>(request: &Request<T>) -> bool {
    let caller = request.extensions().get::<GrpcCaller>();
    caller.and_then(|caller| caller.identity.as_ref()).is_none_or(|identity| {
        rbac::allowed_roles(GET_VOICEMAIL_TRANSCRIPT).is_some_and(|it| it.contains(identity.role))
    })
}
