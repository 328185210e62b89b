//! The `Assist` gRPC service: live transcripts, suggested replies and summaries (ADR 0182).
//!
//! The node checks the access to the call or the conversation, and reads its dialogue. Workers do the
//! rest. No call and no wrap-up waits for any of it.

mod dialogues;
mod live_transcripts;
mod revision_watcher;
mod summaries;

use std::sync::Arc;

use api_types::worker_tasks::{WorkerTask, assist};
use cluster_version::Feature;
use node::{monotonic_clock::now_us, shard_router::ShardRouter, task_dispatcher::TaskDispatcher};
use node_api::{
    cluster_querier::ClusterQuerier, grpc_errors::database_status, read_audit::ReadAudit,
};
use node_tasks::conversation_hub::{ConversationHubs, ConversationTenant};
use proto::v1::{
    AssistSource, AssistTask, Centre, ContactSummary, GetLiveTranscriptRequest, HistoryVisibility,
    LiveTranscript, Queue, ReplyQuestions, ReplySearch, ReviewSummaryRequest, SavedReplyInfo,
    SuggestSummaryRequest, SuggestedReplies, SuggestedSummary, SummaryList, assist_server,
    document::Kind,
};
use tonic::{Request, Response, Status};

use self::revision_watcher::RevisionWatcher;
use crate::conversations_service::{Client, ConversationsService};

/// The messages or segments among which the customer's latest requests are sought.
const RECENT_TURNS: u32 = 20;

/// The implementation of the `Assist` gRPC service.
pub(crate) struct AssistService {
    conversations: ConversationsService,
    querier: ClusterQuerier,
    dispatcher: TaskDispatcher,
    revisions: Arc<RevisionWatcher>,
    reads: ReadAudit,
}

#[async_macros::grpc_service]
impl assist_server::Assist for AssistService {
    async fn get_live_transcript(
        &self,
        request: Request<GetLiveTranscriptRequest>,
    ) -> Result<Response<LiveTranscript>, Status> {
        let client = self.conversations.client(&request).await?;
        Box::pin(self.live_transcript(&client, &request)).await.map(Response::new)
    }

    async fn list_suggested_replies(
        &self,
        request: Request<AssistSource>,
    ) -> Result<Response<SuggestedReplies>, Status> {
        let client = self.conversations.client(&request).await?;
        Box::pin(self.suggested_replies(&client, &request)).await.map(Response::new)
    }

    async fn suggest_summary(
        &self,
        request: Request<SuggestSummaryRequest>,
    ) -> Result<Response<SuggestedSummary>, Status> {
        let client = self.conversations.client(&request).await?;
        Box::pin(self.suggest(&client, &request)).await.map(Response::new)
    }

    async fn review_summary(
        &self,
        request: Request<ReviewSummaryRequest>,
    ) -> Result<Response<ContactSummary>, Status> {
        let client = self.conversations.client(&request).await?;
        Box::pin(self.review(&client, request.into_inner())).await.map(Response::new)
    }

    async fn list_summaries(
        &self,
        request: Request<AssistSource>,
    ) -> Result<Response<SummaryList>, Status> {
        let client = self.conversations.client(&request).await?;
        let summaries = Box::pin(self.confirmed_summaries(&client, &request)).await?;
        Ok(Response::new(SummaryList { summaries }))
    }
}

impl AssistService {
    pub(crate) fn new(
        hubs: ConversationHubs,
        shards: &ShardRouter,
        dispatcher: &TaskDispatcher,
    ) -> Self {
        Self {
            conversations: ConversationsService::new(hubs, shards, dispatcher.clone()),
            querier: ClusterQuerier { shards: shards.clone() },
            dispatcher: dispatcher.clone(),
            revisions: Arc::new(RevisionWatcher::new(dispatcher.clone())),
            reads: ReadAudit::new(shards.clone(), "no text was returned"),
        }
    }

    async fn suggested_replies(
        &self,
        client: &Client,
        request: &Request<AssistSource>,
    ) -> Result<SuggestedReplies, Status> {
        let source = checked_source(*request.get_ref())?;
        let mut replies = client.saved_replies();
        replies.retain(|reply| !questions(&client.tenant, reply).is_empty());
        if replies.is_empty() {
            return Ok(SuggestedReplies::default());
        }
        let reading = self.read_dialogue(
            client,
            request,
            "Assist.ListSuggestedReplies",
            source,
            RECENT_TURNS,
        );
        let Some(contact) = reading.await? else {
            return Ok(SuggestedReplies { is_configured: true, ..SuggestedReplies::default() });
        };

        replies.retain(|reply| reply.queues.is_empty() || reply.queues.contains(&contact.queue));
        let examples = |reply: &SavedReplyInfo| ReplyQuestions {
            name: reply.name.clone(),
            questions: questions(&client.tenant, reply).to_vec(),
        };
        let search = ReplySearch {
            dialogue: Some(contact.dialogue),
            replies: replies.iter().map(examples).collect(),
        };
        let mut suggested =
            SuggestedReplies { is_configured: !replies.is_empty(), ..SuggestedReplies::default() };
        if suggested.is_configured {
            match self
                .dispatcher
                .run(assist::FindReplies(search).with_context(context(&client.tenant, None)))
                .await
            {
                Ok(names) => {
                    let find =
                        |name: &String| replies.iter().find(|reply| reply.name == *name).cloned();
                    suggested.replies = names.iter().filter_map(find).collect();
                }
                Err(error) => suggested.problem = error.to_string(),
            }
        }
        Ok(suggested)
    }

    /// Runs a task in the history database.
    async fn query<T>(
        &self,
        client: &Client,
        visibility: Option<HistoryVisibility>,
        task: T,
    ) -> Result<T::Output, Status>
    where
        T: WorkerTask<Context = AssistTask>,
    {
        self.dispatcher
            .run(task.with_context(context(&client.tenant, visibility)))
            .await
            .map_err(database_status)
    }
}

fn context(tenant: &ConversationTenant, visibility: Option<HistoryVisibility>) -> AssistTask {
    let tenant = tenant.name.display_name().to_owned();
    AssistTask { tenant, visibility, now_ms: now_us() / 1_000, operation: None }
}

fn checked_source(source: AssistSource) -> Result<AssistSource, Status> {
    match (source.call_id == 0) == (source.conversation_id == 0) {
        true => Err(Status::invalid_argument("specify either call_id or conversation_id")),
        false => Ok(source),
    }
}

/// Until the upgrade is finished, nothing can be configured and nothing is stored.
fn has_assist(tenant: &ConversationTenant) -> bool {
    Feature::AgentAssist.is_enabled(tenant.cluster_version)
}

fn questions<'a>(tenant: &'a ConversationTenant, reply: &SavedReplyInfo) -> &'a [String] {
    match document(tenant, "SavedReply", &reply.name) {
        Some(Kind::SavedReply(reply)) => &reply.questions,
        _ => &[],
    }
}

fn centre(tenant: &ConversationTenant) -> Option<&Centre> {
    match &tenant.documents.centre_of(tenant.name.wire_name())?.kind {
        Some(Kind::Centre(centre)) => Some(centre),
        _ => None,
    }
}

fn queues(tenant: &ConversationTenant) -> impl Iterator<Item = &Queue> {
    let own =
        tenant.documents.of_kind_named("Queue").filter(|it| it.tenant == tenant.name.wire_name());
    own.filter_map(|document| match &document.kind {
        Some(Kind::Queue(queue)) => Some::<&Queue>(queue),
        _ => None,
    })
}

fn document<'a>(tenant: &'a ConversationTenant, kind: &str, name: &str) -> Option<&'a Kind> {
    tenant.documents.find(kind, tenant.name.wire_name(), name)?.kind.as_ref()
}
