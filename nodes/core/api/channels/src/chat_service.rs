//! The `Chat` gRPC service, which serves web chat visitors through a desk server (ADR 0143).
//!
//! A visitor reaches only the conversation in their signed token, so no request names one.

mod switch_to_email;
mod visitor_messages;
mod visitor_view;

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use auth::{Authenticator, ChatInbox};
use node::{
    directory::Directory, monotonic_clock::now_us, node_config::NodeConfig,
    shard_router::ShardRouter,
};
use node_api::{cluster_querier::ClusterQuerier, grpc_errors::not_loaded_status};
use node_tasks::{
    conversation_hub::{ConversationHubs, MISSING_DEPENDENCIES},
    outbound_http_context::OutboundHttpContextBuilder,
};
use proto::v1::{
    ChatAttachment, ChatReceipt, ChatSession, ChatTokenClaims, ChatUpdate, ChatVisitor,
    ChatWidgetSettings, ConversationCursor, ConversationMessage, Customer,
    GetChatAttachmentRequest, InboxStatus, NewMessage, OpenChatSessionRequest,
    SendChatMessageRequest, StartChatRequest, StoredMessage, WaitForChatMessagesRequest,
    chat_server, peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};
use tonic::{Code, Request, Response, Status};

/// Maximum duration of a long poll. Proxies commonly end a request after 30 or 60 seconds.
const POLL_TIMEOUT: Duration = Duration::from_secs(25);
/// How long sessions reuse an inbox's status, so that opening many of them does not load the shard.
const STATUS_LIFETIME: Duration = Duration::from_millis(250);

/// The implementation of the `Chat` gRPC service.
pub(crate) struct ChatService {
    authenticator: Authenticator,
    hubs: ConversationHubs,
    querier: ClusterQuerier,
    secrets: OutboundHttpContextBuilder,
    /// The recent status of each inbox, by tenant number and inbox.
    statuses: Mutex<HashMap<(u32, String), (Instant, InboxStatus)>>,
}

#[async_macros::grpc_service]
impl chat_server::Chat for ChatService {
    async fn get_chat_settings(
        &self,
        request: Request<ChatVisitor>,
    ) -> Result<Response<ChatWidgetSettings>, Status> {
        let settings = self.authenticator.chat_inbox(request.get_ref())?.settings;
        Ok(Response::new(ChatWidgetSettings {
            title: settings.title,
            greeting: settings.greeting,
            colour: settings.colour,
            after_hours_text: settings.after_hours_text,
            survey: settings.survey,
            attachments: !settings.disable_attachments,
            identity_required: settings.identity_required,
            ask_name: settings.ask_name,
            ask_email: settings.ask_email,
            questions: settings.questions,
            offers_email: !settings.after_hours_inbox.is_empty(),
        }))
    }

    async fn open_chat_session(
        &self,
        request: Request<OpenChatSessionRequest>,
    ) -> Result<Response<ChatSession>, Status> {
        let OpenChatSessionRequest { visitor, identity } = request.into_inner();
        let visitor = visitor.unwrap_or_default();
        let inbox = self.authenticator.chat_inbox(&visitor)?;
        let claims = match identity.as_str() {
            "" => inbox.anonymous_visitor(&visitor.token, now_us() / 1_000)?,
            identity => Box::pin(self.signed_visitor(&inbox, identity)).await?,
        };
        let status = Box::pin(self.recent_status(&inbox)).await?;
        Ok(Response::new(ChatSession {
            token: inbox.sign(&claims),
            conversation: claims.conversation,
            after_hours: !status.open,
            unstaffed: status.agents_logged_in == 0,
            name: claims.name,
            email: claims.email,
        }))
    }

    async fn start_chat(
        &self,
        request: Request<StartChatRequest>,
    ) -> Result<Response<ChatReceipt>, Status> {
        let request = request.into_inner();
        let (inbox, claims) = self.visitor(request.visitor.as_ref())?;
        let message = visitor_messages::first_message(&inbox.settings, &claims, &request)?;
        let customer = visitor_messages::customer(&claims, &request.name, &request.email)?;
        let status = Box::pin(self.status(&inbox, &inbox.name)).await?;

        let mailbox = &inbox.settings.after_hours_inbox;
        let can_be_mailed = !mailbox.is_empty() && !request.email.is_empty();
        if request.by_email && !can_be_mailed {
            let why =
                "an answer by e-mail needs `email`, and an inbox with `chat.after_hours_inbox`";
            return Err(Status::invalid_argument(why));
        }
        if can_be_mailed && (request.by_email || !status.open) {
            require_room(&Box::pin(self.status(&inbox, mailbox)).await?)?;
            let (customer, mut message) = visitor_messages::as_email(customer, message);
            if request.by_email && claims.conversation != 0 {
                Box::pin(self.take_along_files(&inbox, claims.conversation, &mut message)).await?;
            }
            let target = Target::New { inbox: mailbox, is_separate: true };
            let stored = Box::pin(self.append(&inbox, target, customer, message)).await?;
            return Ok(Response::new(ChatReceipt { number: stored.number, ..Default::default() }));
        }

        // Without an earlier chat in the token, a second tab or device joins the visitor's open one.
        require_room(&status)?;
        let target = Target::New { inbox: &inbox.name, is_separate: claims.conversation != 0 };
        let stored = Box::pin(self.append(&inbox, target, customer, message)).await?;
        Ok(Response::new(receipt(&inbox, claims, &stored)))
    }

    async fn send_chat_message(
        &self,
        request: Request<SendChatMessageRequest>,
    ) -> Result<Response<ChatReceipt>, Status> {
        let request = request.into_inner();
        let (inbox, claims) = self.chatting_visitor(request.visitor.as_ref())?;
        let message = visitor_messages::later_message(&inbox.settings, &claims, request)?;
        let customer = visitor_messages::customer(&claims, "", "")?;
        let target = Target::Existing(claims.conversation);
        let stored = Box::pin(self.append(&inbox, target, customer, message)).await?;
        Ok(Response::new(receipt(&inbox, claims, &stored)))
    }

    async fn wait_for_chat_messages(
        &self,
        request: Request<WaitForChatMessagesRequest>,
    ) -> Result<Response<ChatUpdate>, Status> {
        let WaitForChatMessagesRequest { visitor, after, revision } = request.into_inner();
        let (inbox, claims) = self.chatting_visitor(visitor.as_ref())?;
        let cursor = ConversationCursor { conversation_id: claims.conversation, after, revision };
        let waiting = self.hubs.wait_as_customer(inbox.tenant_number, cursor.clone(), POLL_TIMEOUT);
        let update = match Box::pin(waiting).await.map_err(for_visitor)? {
            Some(change) if change.gone => {
                return Err(Status::not_found("the chat has been deleted; start a new one"));
            }
            Some(change) => visitor_view::update(change, |agent| inbox.agent_title(agent)),
            None => ChatUpdate { after, revision: cursor.revision, ..ChatUpdate::default() },
        };
        Ok(Response::new(update))
    }

    async fn send_chat_typing(
        &self,
        request: Request<ChatVisitor>,
    ) -> Result<Response<ChatReceipt>, Status> {
        let (inbox, claims) = self.chatting_visitor(Some(request.get_ref()))?;
        let typing = self.hubs.set_typing(inbox.tenant_number, claims.conversation, "");
        Box::pin(typing).await.map_err(for_visitor)?;
        Ok(Response::new(ChatReceipt::default()))
    }

    async fn get_chat_attachment(
        &self,
        request: Request<GetChatAttachmentRequest>,
    ) -> Result<Response<ChatAttachment>, Status> {
        let GetChatAttachmentRequest { visitor, number, index } = request.into_inner();
        let (inbox, claims) = self.chatting_visitor(visitor.as_ref())?;
        let tenant = self.hubs.tenant(inbox.tenant.as_ref()).await.map_err(for_visitor)?;
        let file = self.hubs.attachment_for_customer(&tenant, claims.conversation, number, index);
        Ok(Response::new(visitor_view::attachment(Box::pin(file).await.map_err(for_visitor)?)))
    }
}

/// The conversation to which a visitor's message belongs.
#[derive(Clone, Copy)]
enum Target<'a> {
    Existing(u64),
    /// Unless `is_separate` is set, the customer's open conversation in that inbox is used.
    New {
        inbox: &'a str,
        is_separate: bool,
    },
}

impl ChatService {
    pub(crate) fn new(
        config: &NodeConfig,
        shards: &ShardRouter,
        authenticator: Authenticator,
        hubs: ConversationHubs,
    ) -> Self {
        Self {
            authenticator,
            hubs,
            querier: ClusterQuerier { shards: shards.clone() },
            secrets: OutboundHttpContextBuilder::new(config, shards.clone()),
            statuses: Mutex::default(),
        }
    }

    fn visitor(
        &self,
        visitor: Option<&ChatVisitor>,
    ) -> Result<(ChatInbox, ChatTokenClaims), Status> {
        let visitor = visitor.ok_or_else(|| Status::invalid_argument("`visitor` is required"))?;
        let inbox = self.authenticator.chat_inbox(visitor)?;
        let claims = inbox.authenticate(&visitor.token, now_us() / 1_000)?;
        Ok((inbox, claims))
    }

    /// Like `visitor`, but requires a token with a conversation.
    fn chatting_visitor(
        &self,
        visitor: Option<&ChatVisitor>,
    ) -> Result<(ChatInbox, ChatTokenClaims), Status> {
        let (inbox, claims) = self.visitor(visitor)?;
        if claims.conversation == 0 {
            let why = "this token has no chat; start one, and use the token in the response";
            return Err(Status::not_found(why));
        }
        Ok((inbox, claims))
    }

    /// Verifies a website's JWT, and finds the last chat of its user.
    async fn signed_visitor(
        &self,
        inbox: &ChatInbox,
        jwt: &str,
    ) -> Result<ChatTokenClaims, Status> {
        let (owner, name) = (inbox.tenant.as_ref(), inbox.settings.identity_secret.as_str());
        let no_secret = || {
            Status::unauthenticated(
                "the identity cannot be verified; name a secret in the Inbox's \
                 `chat.identity_secret`, and set it with `cordctl secret set`",
            )
        };
        if name.is_empty() {
            return Err(no_secret());
        }
        let key = (owner.into_owned(), name.to_owned());
        let read = move |directory: &Directory| directory.secret(key.0.as_ref(), &key.1);
        let access = self.querier.shards.queries().read_local_directory(read).await;
        let secret = self.secrets.secret(owner, name, access.ok_or_else(not_loaded_status)?).await;
        let claims = inbox.signed_visitor(jwt, &secret.ok_or_else(no_secret)?, now_us() / 1_000)?;

        let tenant = self.hubs.tenant(inbox.tenant.as_ref()).await.map_err(for_visitor)?;
        let latest = self.hubs.latest_conversation(&tenant, &inbox.name, &claims.address);
        let conversation = Box::pin(latest).await.map_err(for_visitor)?.unwrap_or(0);
        Ok(ChatTokenClaims { conversation, ..claims })
    }

    async fn append(
        &self,
        chat: &ChatInbox,
        target: Target<'_>,
        customer: Customer,
        message: ConversationMessage,
    ) -> Result<StoredMessage, Status> {
        let (inbox, conversation, starts_conversation) = match target {
            Target::Existing(conversation) => (chat.name.as_str(), conversation, false),
            Target::New { inbox, is_separate } => (inbox, 0, is_separate),
        };
        let tenant = self.hubs.tenant(chat.tenant.as_ref()).await.map_err(for_visitor)?;
        let new = NewMessage {
            conversation,
            starts_conversation,
            customer: Some(customer),
            message: Some(message),
            ..tenant.new_message(tenant.inbox(inbox).ok_or_else(not_loaded_status)?)
        };
        // What a visitor types into the form is masked although it goes to an e-mail inbox.
        let is_masked = tenant.inbox(&chat.name).is_some_and(|inbox| inbox.mask_card_data);
        let new = NewMessage { masks_card_data: new.masks_card_data || is_masked, ..new };
        Box::pin(self.hubs.append(chat.tenant_number, new)).await.map_err(for_visitor)
    }

    /// Like [`Self::status`], but the answer may be [`STATUS_LIFETIME`] old.
    async fn recent_status(&self, inbox: &ChatInbox) -> Result<InboxStatus, Status> {
        let key = (inbox.tenant_number, inbox.name.clone());
        let cache = || self.statuses.lock().unwrap_or_else(PoisonError::into_inner);
        let known = cache().get(&key).cloned();
        if let Some((_, status)) = known.filter(|(at, _)| at.elapsed() < STATUS_LIFETIME) {
            return Ok(status);
        }
        let status = self.status(inbox, &inbox.name).await?;
        cache().retain(|_, (at, _)| at.elapsed() < STATUS_LIFETIME);
        cache().insert(key, (Instant::now(), status.clone()));
        Ok(status)
    }

    /// Asks the shard about an inbox of the chat's tenant.
    async fn status(&self, chat: &ChatInbox, inbox: &str) -> Result<InboxStatus, Status> {
        let query = PeerQuery::InboxStatus(inbox.to_owned());
        match self.querier.query(chat.tenant_number, query).await {
            Ok(PeerQueryResult::InboxStatus(status)) => Ok(status),
            Ok(_) => Err(not_loaded_status()),
            // A new inbox reaches its shard a moment after it reaches this node.
            Err(error) => Err(Status::unavailable(error.message())),
        }
    }
}

/// Returns the token for the conversation that has the message. A very long chat continues in a new one.
fn receipt(inbox: &ChatInbox, claims: ChatTokenClaims, stored: &StoredMessage) -> ChatReceipt {
    let conversation = stored.conversation;
    let token = inbox.sign(&ChatTokenClaims { conversation, ..claims });
    ChatReceipt { number: stored.number, token, conversation }
}

fn require_room(status: &InboxStatus) -> Result<(), Status> {
    match status.full {
        true => Err(Status::resource_exhausted("the queue is full; try again later")),
        false => Ok(()),
    }
}

/// Turns a problem of the installation, such as a missing database, into an outage, whose details the
/// desk keeps from visitors.
fn for_visitor(status: Status) -> Status {
    match status.code() {
        Code::InvalidArgument | Code::NotFound | Code::ResourceExhausted => status,
        // The store has refused the message, for example because its chat was erased.
        Code::FailedPrecondition if status.message() != MISSING_DEPENDENCIES => status,
        _ => Status::unavailable(status.message()),
    }
}
