//! Closes and transfers many conversations at once, and lists and unblocks senders.

use api_types::worker_tasks::conversations;
use futures::{StreamExt as _, stream};
use node_api::grpc_errors::not_found_status;
use proto::v1::{
    ActOnConversationsRequest, ActOnConversationsResponse, BlockedSender, BlockedSenderSearch,
    CloseConversation, ControlConversation, ConversationAction, ListBlockedSendersRequest,
    ListBlockedSendersResponse, LiveConversation, LiveConversationQuery, SkippedConversation,
    TransferConversation, UnblockSenderRequest, UnblockSenderResponse,
    control_conversation::Action,
};
use tonic::{Code, Status};

use super::{Client, ConversationsService, actions::check_target, conversation_not_open};

const CONVERSATIONS_MAX: usize = 1_000;
/// How many conversations one query reads, and how many commands are in flight. Calls share the shard's
/// thread and its log with them.
const STEP_CONVERSATIONS: usize = 100;
const COMMANDS_IN_FLIGHT: usize = 16;
/// The size of a full page of blocked senders.
const SENDERS_PER_PAGE: usize = 1_000;

impl ConversationsService {
    pub(super) async fn act_on_many(
        &self,
        client: &Client,
        request: ActOnConversationsRequest,
    ) -> Result<ActOnConversationsResponse, Status> {
        client.require_turns("changing several conversations")?;
        let target = match request.action() {
            ConversationAction::Close => None,
            ConversationAction::Transfer if !request.to_queue.is_empty() => {
                check_target(client, &request.to_queue, "")?;
                Some(TransferConversation { queue: request.to_queue, agent: String::new() })
            }
            _ => return Err(Status::invalid_argument("action: close, or transfer with to_queue")),
        };
        let mut ids = request.conversation_ids;
        if ids.len() > CONVERSATIONS_MAX {
            let problem = format!("conversation_ids: give at most {CONVERSATIONS_MAX} at a time");
            return Err(Status::invalid_argument(problem));
        }
        let mut seen = std::collections::HashSet::new();
        ids.retain(|id| seen.insert(*id));

        let mut response = ActOnConversationsResponse::default();
        for ids in ids.chunks(STEP_CONVERSATIONS) {
            let query =
                LiveConversationQuery { ids: ids.to_vec(), limit: u32::MAX, ..Default::default() };
            let open = self.query_shard(client, query).await?.conversations;
            let mut changes = Vec::new();
            for id in ids {
                let live = open.iter().find(|live| live.id == *id);
                changes.push(Box::pin(self.act_on_one(client, *id, live, target.clone())));
            }
            let outcomes: Vec<_> =
                stream::iter(changes).buffered(COMMANDS_IN_FLIGHT).collect().await;
            for (&conversation_id, outcome) in ids.iter().zip(outcomes) {
                match outcome {
                    Ok(()) => response.changed += 1,
                    Err(status) if status.code() == Code::Unavailable => return Err(status),
                    Err(status) => {
                        let reason = status.message().to_owned();
                        response.skipped.push(SkippedConversation { conversation_id, reason });
                    }
                }
            }
        }
        Ok(response)
    }

    async fn act_on_one(
        &self,
        client: &Client,
        id: u64,
        live: Option<&LiveConversation>,
        target: Option<TransferConversation>,
    ) -> Result<(), Status> {
        let live = live.ok_or_else(|| conversation_not_open(id))?;
        if !client.controls(live) {
            return Err(client.refusal("that conversation"));
        }
        let close = Action::Close(CloseConversation { last_message: live.last_message });
        let by = client.name.clone();
        let action = Some(target.map_or(close, Action::Transfer));
        let control = ControlConversation { conversation: id, agent: String::new(), by, action };
        node::idempotent_attempt::repeatable(self.control(client, control)).await
    }

    pub(super) async fn blocked_senders(
        &self,
        client: &Client,
        ListBlockedSendersRequest { page_token, page_size }: ListBlockedSendersRequest,
    ) -> Result<ListBlockedSendersResponse, Status> {
        client.require_turns("blocking senders")?;
        let offset = if page_token.is_empty() { Ok(0) } else { page_token.parse::<u32>() };
        let offset = offset.map_err(|_| {
            Status::invalid_argument("page_token: pass the next_page_token of the previous page")
        })?;
        let own = client.inboxes().filter(|(inbox, _)| client.require_inbox(inbox).is_ok());
        let inboxes = own.map(|(inbox, _)| inbox.name.clone()).collect();

        let search = conversations::ListBlocked(BlockedSenderSearch { inboxes, offset });
        let mut senders = self.hubs.run_task(&client.tenant, None, search).await?;
        let size = if page_size == 0 { SENDERS_PER_PAGE } else { page_size as usize };
        let has_more = senders.len() > size || senders.len() == SENDERS_PER_PAGE;
        senders.truncate(size);
        let next = has_more.then_some(offset as usize + senders.len());
        let next_page_token = next.map(|offset| offset.to_string()).unwrap_or_default();
        Ok(ListBlockedSendersResponse { senders, next_page_token })
    }

    pub(super) async fn unblock(
        &self,
        client: &Client,
        UnblockSenderRequest { inbox, mut address }: UnblockSenderRequest,
    ) -> Result<UnblockSenderResponse, Status> {
        client.require_turns("blocking senders")?;
        let found = client.tenant.inbox(&inbox);
        let found = found.ok_or_else(|| not_found_status("inbox", &inbox, "get inboxes"))?;
        client.require_inbox(found)?;
        if found.email.is_some() {
            address = address.trim().to_lowercase();
        }
        let task = conversations::Unblock(BlockedSender { inbox, address, ..Default::default() });
        node::idempotent_attempt::repeatable(self.hubs.run_task(&client.tenant, None, task))
            .await?;
        Ok(UnblockSenderResponse {})
    }
}
