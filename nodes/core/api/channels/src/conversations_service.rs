//! The `Conversations` gRPC service for agents, supervisors and API clients, and the
//! `ConversationHub` service, through which nodes reach each other's hubs.
//!
//! A conversation's routing state comes from the shard, and its messages from the message store. Only
//! sending, typing and long polls need the tenant's hub.

mod access;
mod actions;
mod backlog;
mod customer_contacts;
mod events;
mod lists;
mod outbound;
mod sending;

use std::{sync::Arc, time::Duration};

use auth::AuthenticatedUser;
use cluster_version::Feature;
use node::{idempotent_attempt, rbac, shard_router::ShardRouter, task_dispatcher::TaskDispatcher};
use node_api::{
    access_control::TenantAccessLevel,
    cluster_querier::ClusterQuerier,
    feature_gates::{VersionedFeature, require_feature},
    grpc_errors::not_found_status,
    read_audit::ReadAudit,
    tenant_scope::TenantScope,
};
use node_api_history::history_service::HistoryService;
use node_tasks::conversation_hub::{ConversationHubs, ConversationTenant, set_live_state};
use proto::v1::{
    ActOnConversationRequest, ActOnConversationsRequest, ActOnConversationsResponse, Conversation,
    ConversationAttachment, ConversationChange, ConversationState,
    GetConversationAttachmentRequest, GetConversationRequest, HubRequest, HubResponse, Inbox,
    KeepTextClientAliveRequest, KeepTextClientAliveResponse, ListBlockedSendersRequest,
    ListBlockedSendersResponse, ListCustomerContactsRequest, ListCustomerContactsResponse,
    ListOpenConversationsRequest, ListOpenConversationsResponse, ListOutboundInboxesRequest,
    ListOutboundInboxesResponse, ListSavedRepliesRequest, ListSavedRepliesResponse,
    LiveConversation, LiveConversationList, LiveConversationQuery, MessageRange, MessageReceipt,
    PostInboxMessageRequest, RemoveMessageContentRequest, ReportMessageDeliveryRequest,
    SearchConversationsRequest, SearchConversationsResponse, SendConversationMessageRequest,
    SetTypingRequest, SetTypingResponse, StartConversationRequest, UnblockSenderRequest,
    UnblockSenderResponse, WaitForMessagesRequest, WaitForMessagesResponse,
    conversation_hub_server, conversations_server, document, peer_query_reply::PeerQueryResult,
    peer_query_request::PeerQuery,
};
use tokio::time::timeout;
use tonic::{Request, Response, Status};

/// Maximum number of conversations in one long poll.
const POLLED_CONVERSATIONS_MAX: usize = 100;
/// How long a response waits for stored values that it can do without.
const OPTIONAL_READ_TIMEOUT: Duration = Duration::from_secs(3);

/// The implementation of the `Conversations` gRPC service.
pub(crate) struct ConversationsService {
    hubs: ConversationHubs,
    querier: ClusterQuerier,
    history: HistoryService,
    reads: ReadAudit,
}

/// The implementation of the `ConversationHub` gRPC service.
pub(crate) struct ConversationHubService(pub(crate) ConversationHubs);

/// Who makes a request, and in which tenant.
pub(crate) struct Client {
    pub(crate) tenant: ConversationTenant,
    pub(crate) access: TenantAccessLevel,
    /// The name of the user, the API token or the certificate. It is empty in a cluster without TLS.
    name: String,
    /// The logged-in user. It is `None` for an API token and for a certificate.
    pub(crate) user: Option<Arc<AuthenticatedUser>>,
}

#[async_macros::grpc_service]
impl conversations_server::Conversations for ConversationsService {
    async fn post_inbox_message(
        &self,
        request: Request<PostInboxMessageRequest>,
    ) -> Result<Response<MessageReceipt>, Status> {
        let client = self.client(&request).await?;
        Box::pin(self.post(client, request.into_inner())).await.map(Response::new)
    }

    async fn report_message_delivery(
        &self,
        request: Request<ReportMessageDeliveryRequest>,
    ) -> Result<Response<MessageReceipt>, Status> {
        let client = self.client(&request).await?;
        Box::pin(self.report_delivery(&client, request.into_inner())).await.map(Response::new)
    }

    async fn start_conversation(
        &self,
        request: Request<StartConversationRequest>,
    ) -> Result<Response<MessageReceipt>, Status> {
        let client = self.client(&request).await?;
        Box::pin(self.start(&client, request.into_inner())).await.map(Response::new)
    }

    async fn list_outbound_inboxes(
        &self,
        request: Request<ListOutboundInboxesRequest>,
    ) -> Result<Response<ListOutboundInboxesResponse>, Status> {
        let inboxes = self.client(&request).await?.outbound_inboxes();
        Ok(Response::new(ListOutboundInboxesResponse { inboxes }))
    }

    async fn search_conversations(
        &self,
        request: Request<SearchConversationsRequest>,
    ) -> Result<Response<SearchConversationsResponse>, Status> {
        let client = self.client(&request).await?;
        Box::pin(self.search(&client, &request)).await.map(Response::new)
    }

    async fn list_open_conversations(
        &self,
        request: Request<ListOpenConversationsRequest>,
    ) -> Result<Response<ListOpenConversationsResponse>, Status> {
        let client = self.client(&request).await?;
        Box::pin(self.list_open(&client, request.into_inner())).await.map(Response::new)
    }

    async fn get_conversation(
        &self,
        request: Request<GetConversationRequest>,
    ) -> Result<Response<Conversation>, Status> {
        let client = self.client(&request).await?;
        let &GetConversationRequest { conversation_id: id, after } = request.get_ref();
        let range = MessageRange { conversation: id, after, limit: u32::MAX };
        let stored = self.hubs.read(&client.tenant, None, vec![range]).await?.pop();
        let mut conversation = stored.ok_or_else(|| conversation_not_found(id))?;
        let live = self.live_states(&client, std::slice::from_ref(&conversation)).await?.pop();

        let last = Box::pin(self.require_readable(&client, id, live.as_ref())).await?;
        conversation.last_message = conversation.last_message.min(last);
        conversation.messages.retain(|message| message.number <= last);
        if !conversation.messages.is_empty() {
            let method = "Conversations.GetConversation";
            self.audit_read(&request, method, &client, id, live.as_ref()).await?;
        }
        set_live_state(&mut conversation, live.as_ref());
        Ok(Response::new(conversation))
    }

    async fn wait_for_messages(
        &self,
        request: Request<WaitForMessagesRequest>,
    ) -> Result<Response<WaitForMessagesResponse>, Status> {
        let client = self.client(&request).await?;
        let WaitForMessagesRequest { conversations, wait_seconds } = request.get_ref();
        if conversations.len() > POLLED_CONVERSATIONS_MAX {
            return Err(Status::invalid_argument(format!(
                "conversations: one request can wait for {POLLED_CONVERSATIONS_MAX} conversations"
            )));
        }
        let wait = Duration::from_secs((*wait_seconds).into());
        let mut changes = self.hubs.wait(client.tenant.number, conversations, wait, false).await?;

        // Access is checked afterwards, because a transfer during the wait takes it away.
        for change in &mut changes {
            let Some(stored) = &change.conversation else { continue };
            let (id, live) = (stored.id, change.live.as_ref());
            let last = Box::pin(self.last_readable(&client, id, live)).await?;
            if last.is_none_or(|last| last < stored.last_message) {
                let cursor = conversations.iter().find(|it| it.conversation_id == id).cloned();
                *change = ConversationChange { cursor, gone: true, ..Default::default() };
            } else if !stored.messages.is_empty() {
                let method = "Conversations.WaitForMessages";
                self.audit_read(&request, method, &client, id, live).await?;
            }
        }
        Ok(Response::new(WaitForMessagesResponse { changes }))
    }

    async fn send_conversation_message(
        &self,
        request: Request<SendConversationMessageRequest>,
    ) -> Result<Response<MessageReceipt>, Status> {
        let client = self.client(&request).await?;
        Box::pin(self.send(&client, request.into_inner())).await.map(Response::new)
    }

    async fn set_typing(
        &self,
        request: Request<SetTypingRequest>,
    ) -> Result<Response<SetTypingResponse>, Status> {
        let (client, id) = (self.client(&request).await?, request.get_ref().conversation_id);
        let live = self.live(&client, id).await?.ok_or_else(|| conversation_not_open(id))?;
        client.require_writable(Some(&live), false)?;
        let name = if client.name.is_empty() { "somebody" } else { &client.name };
        self.hubs.set_typing(client.tenant.number, id, name).await?;
        Ok(Response::new(SetTypingResponse {}))
    }

    async fn act_on_conversation(
        &self,
        request: Request<ActOnConversationRequest>,
    ) -> Result<Response<Conversation>, Status> {
        let client = self.client(&request).await?;
        Box::pin(self.act(&client, request.into_inner())).await.map(Response::new)
    }

    async fn act_on_conversations(
        &self,
        request: Request<ActOnConversationsRequest>,
    ) -> Result<Response<ActOnConversationsResponse>, Status> {
        let client = self.client(&request).await?;
        Box::pin(self.act_on_many(&client, request.into_inner())).await.map(Response::new)
    }

    async fn remove_message_content(
        &self,
        request: Request<RemoveMessageContentRequest>,
    ) -> Result<Response<MessageReceipt>, Status> {
        let client = self.client(&request).await?;
        Box::pin(self.remove_content(&client, request.into_inner())).await.map(Response::new)
    }

    async fn list_blocked_senders(
        &self,
        request: Request<ListBlockedSendersRequest>,
    ) -> Result<Response<ListBlockedSendersResponse>, Status> {
        let client = self.client(&request).await?;
        Box::pin(self.blocked_senders(&client, request.into_inner())).await.map(Response::new)
    }

    async fn unblock_sender(
        &self,
        request: Request<UnblockSenderRequest>,
    ) -> Result<Response<UnblockSenderResponse>, Status> {
        let client = self.client(&request).await?;
        Box::pin(self.unblock(&client, request.into_inner())).await.map(Response::new)
    }

    async fn keep_text_client_alive(
        &self,
        request: Request<KeepTextClientAliveRequest>,
    ) -> Result<Response<KeepTextClientAliveResponse>, Status> {
        let client = self.client(&request).await?;
        let is_tracked = Feature::TextPresence.is_enabled(client.tenant.cluster_version);
        if is_tracked && client.user.is_some() && client.inboxes().next().is_some() {
            self.hubs.keep_client_alive(client.tenant.number, &client.name).await?;
        }
        Ok(Response::new(KeepTextClientAliveResponse {}))
    }

    async fn get_conversation_attachment(
        &self,
        request: Request<GetConversationAttachmentRequest>,
    ) -> Result<Response<ConversationAttachment>, Status> {
        let client = self.client(&request).await?;
        let &GetConversationAttachmentRequest { conversation_id: id, number, index } =
            request.get_ref();
        let live = self.live(&client, id).await?;
        if Box::pin(self.require_readable(&client, id, live.as_ref())).await? < number {
            return Err(client.refusal("that message"));
        }
        let file = self.hubs.attachment(&client.tenant, id, number, index).await?;
        let method = "Conversations.GetConversationAttachment";
        self.audit_read(&request, method, &client, id, live.as_ref()).await?;
        Ok(Response::new(file))
    }

    async fn list_customer_contacts(
        &self,
        request: Request<ListCustomerContactsRequest>,
    ) -> Result<Response<ListCustomerContactsResponse>, Status> {
        let client = self.client(&request).await?;
        let contacts = Box::pin(self.customer_contacts(&client, &request)).await?;
        Ok(Response::new(ListCustomerContactsResponse { contacts }))
    }

    async fn list_saved_replies(
        &self,
        request: Request<ListSavedRepliesRequest>,
    ) -> Result<Response<ListSavedRepliesResponse>, Status> {
        let replies = self.client(&request).await?.saved_replies();
        Ok(Response::new(ListSavedRepliesResponse { replies }))
    }
}

#[async_macros::grpc_service]
impl conversation_hub_server::ConversationHub for ConversationHubService {
    async fn forward(&self, request: Request<HubRequest>) -> Result<Response<HubResponse>, Status> {
        self.0.answer(request.into_inner()).await.map(Response::new)
    }
}

impl ConversationsService {
    pub(crate) fn new(
        hubs: ConversationHubs,
        shards: &ShardRouter,
        dispatcher: TaskDispatcher,
    ) -> Self {
        Self {
            hubs,
            querier: ClusterQuerier { shards: shards.clone() },
            history: HistoryService { queries: shards.queries().clone(), dispatcher },
            reads: ReadAudit::new(shards.clone(), "no message was returned"),
        }
    }

    pub(crate) async fn client<T>(&self, request: &Request<T>) -> Result<Client, Status> {
        let user = request.extensions().get::<Arc<AuthenticatedUser>>();
        let name = user.map_or_else(|| rbac::requester_name(request, ""), |it| it.name.clone());
        let tenant = TenantScope::tenant_of(request)?;
        Ok(Client {
            tenant: self.hubs.tenant(tenant.as_ref()).await?,
            access: TenantAccessLevel::of(request),
            name,
            user: user.filter(|user| !user.is_api_token()).cloned(),
        })
    }

    /// Returns an open conversation with its last messages, if the client may read all of them.
    pub(crate) async fn read_open<T>(
        &self,
        request: &Request<T>,
        method: &'static str,
        client: &Client,
        range: MessageRange,
    ) -> Result<(LiveConversation, Conversation), Status> {
        let id = range.conversation;
        let live = self.live(client, id).await?.ok_or_else(|| conversation_not_open(id))?;
        if self.audited_access(request, method, client, id, Some(&live)).await? < live.last_message
        {
            return Err(client.refusal("that conversation"));
        }
        let range = MessageRange { after: live.last_message.saturating_sub(range.limit), ..range };
        let stored = self.hubs.read(&client.tenant, None, vec![range]).await?.pop();
        Ok((live, stored.ok_or_else(|| conversation_not_found(id))?))
    }

    /// Returns the number up to which the client may read a conversation, and audits the access.
    pub(crate) async fn audited_access<T>(
        &self,
        request: &Request<T>,
        method: &'static str,
        client: &Client,
        id: u64,
        live: Option<&LiveConversation>,
    ) -> Result<u32, Status> {
        let last = Box::pin(self.require_readable(client, id, live)).await?;
        self.audit_read(request, method, client, id, live).await.map(|()| last)
    }

    /// Returns the routing state of a conversation, or `None` if it is not open.
    pub(crate) async fn live(
        &self,
        client: &Client,
        id: u64,
    ) -> Result<Option<LiveConversation>, Status> {
        let query = LiveConversationQuery { ids: vec![id], limit: 1, ..Default::default() };
        Ok(self.query_shard(client, query).await?.conversations.pop())
    }

    /// Returns the routing state of those stored conversations that are open.
    async fn live_states(
        &self,
        client: &Client,
        stored: &[Conversation],
    ) -> Result<Vec<LiveConversation>, Status> {
        let ids = stored.iter().map(|conversation| conversation.id).collect();
        let limit = u32::try_from(stored.len()).unwrap_or(u32::MAX);
        let query = LiveConversationQuery { ids, limit, ..Default::default() };
        let open = self.query_shard(client, query.clone()).await?.conversations;

        // The shard lacks a conversation that it has closed, but also one that has only just been stored.
        let may_be_new = |it: &Conversation| {
            it.state() == ConversationState::Queued && open.iter().all(|live| live.id != it.id)
        };
        if !stored.iter().any(may_be_new) || self.hubs.catch_up(client.tenant.number).await.is_err()
        {
            return Ok(open);
        }
        Ok(self.query_shard(client, query).await?.conversations)
    }

    async fn query_shard(
        &self,
        client: &Client,
        query: LiveConversationQuery,
    ) -> Result<LiveConversationList, Status> {
        let query = self.querier.query(client.tenant.number, PeerQuery::Conversations(query));
        match Box::pin(query).await? {
            PeerQueryResult::Conversations(list) => Ok(list),
            _ => Err(Status::internal("the shard leader returned no list of conversations")),
        }
    }

    /// Returns stored conversations without their messages, or none if the database is slow or down.
    /// Routing needs no database, so supervisors can see and move conversations during its outage.
    async fn headers_if_available(&self, client: &Client, ids: &[u64]) -> Vec<Conversation> {
        if ids.is_empty() {
            return Vec::new();
        }
        let ranges = ids.iter().copied().map(header_range).collect();
        let reading = idempotent_attempt::repeatable(self.hubs.read(&client.tenant, None, ranges));
        timeout(OPTIONAL_READ_TIMEOUT, reading).await.ok().and_then(Result::ok).unwrap_or_default()
    }

    /// Returns a stored conversation without its messages.
    async fn header(&self, client: &Client, id: u64) -> Result<Conversation, Status> {
        let reading = self.hubs.read(&client.tenant, None, vec![header_range(id)]);
        idempotent_attempt::repeatable(reading)
            .await?
            .pop()
            .ok_or_else(|| conversation_not_found(id))
    }
}

impl Client {
    fn scope(&self) -> TenantScope {
        TenantScope::for_tenant(self.tenant.name.as_ref())
    }

    /// Fails unless the cluster version has what the request asks for.
    fn require_turns(&self, what: &'static str) -> Result<(), Status> {
        let feature = VersionedFeature(what, Feature::ConversationTurns);
        require_feature(self.tenant.cluster_version, feature)
    }

    /// Returns the tenant's inboxes, each with its title.
    fn inboxes(&self) -> impl Iterator<Item = (&Inbox, &str)> {
        let documents = self.tenant.documents.of_kind_named("Inbox");
        let own = documents.filter(|document| document.tenant == self.tenant.name.wire_name());
        own.filter_map(|document| match &document.kind {
            Some(document::Kind::Inbox(inbox)) => Some((&**inbox, document.title.as_str())),
            _ => None,
        })
    }
}

/// Selects a conversation without its messages.
const fn header_range(conversation: u64) -> MessageRange {
    MessageRange { conversation, after: 0, limit: 0 }
}

fn conversation_not_found(id: u64) -> Status {
    not_found_status("conversation", &format!("{id:016x}"), "conversation search")
}

fn conversation_not_open(id: u64) -> Status {
    Status::failed_precondition(format!(
        "the conversation {id:016x} is not open; `cordctl conversation list` shows the open ones"
    ))
}
