//! Turns a client's action on a conversation into a command for the shard.

use api_types::card_data;
use node_api::{
    access_control::TenantAccessLevel, cluster_querier::LEADER_TIMEOUT,
    grpc_errors::rejection_status,
};
use node_tasks::conversation_hub::set_live_state;
use proto::v1::{
    AcceptConversation, ActOnConversationRequest, ChangeConversationPriority, CloseConversation,
    ControlConversation, Conversation, ConversationAction, ConversationMessage,
    ConversationMessageKind, DeclineConversation, EndConversationWrapUp, LiveConversation,
    NewMessage, PickConversation, RejectionCode, SetConversationDisposition, TakeOverConversation,
    TransferConversation, WaitForCustomer, command, control_conversation::Action,
};
use tonic::Status;

use super::{Client, ConversationsService, conversation_not_open};

/// The longest name, disposition or disposition note that may enter the Raft log. The shard's own
/// limits are lower.
const FIELD_BYTES_MAX: usize = 16 << 10;

impl ConversationsService {
    pub(super) async fn act(
        &self,
        client: &Client,
        mut request: ActOnConversationRequest,
    ) -> Result<Conversation, Status> {
        let id = request.conversation_id;
        let requested = request.action();
        if requested >= ConversationAction::FollowUp {
            client.require_turns("that action")?;
        }
        let live = self.live(client, id).await?;
        if requested == ConversationAction::Reopen {
            Box::pin(self.reopen(client, id, live.as_ref())).await?;
            return Box::pin(self.current(client, id, live.as_ref())).await;
        }
        let Some(mut live) = live else {
            self.header(client, id).await?;
            return Err(conversation_not_open(id));
        };
        let may_pick = requested == ConversationAction::Pick && client.may_pick(&live);
        if !client.controls(&live) && !may_pick {
            return Err(client.refusal("that conversation"));
        }
        if requested == ConversationAction::ChangeCustomer {
            Box::pin(self.change_customer(client, &live, request)).await?;
            return Box::pin(self.current(client, id, Some(&live))).await;
        }
        if requested == ConversationAction::BlockSender {
            live.last_message = Box::pin(self.block_sender(client, &live)).await?;
        }

        if client.tenant.inbox(&live.inbox).is_some_and(|inbox| inbox.mask_card_data) {
            card_data::mask_text(&mut request.note);
        }
        let follow_up_ms = Box::pin(self.follow_up_time(client, &request)).await?;
        let control = ControlConversation {
            conversation: id,
            agent: acting_agent(client, &request, &live)?,
            by: client.name.clone(),
            action: Some(action(&request, &live, follow_up_ms)?),
        };

        let is_transfer = request.action() == ConversationAction::Transfer;
        if is_transfer {
            check_target(client, &request.to_queue, &request.to_agent)?;
        }
        // A refused transfer must leave no note, so the note follows it. A database that is down
        // refuses the transfer now, while the user can still repeat both.
        let has_note = is_transfer && !request.note.trim().is_empty();
        if has_note {
            self.header(client, id).await?;
        }

        Box::pin(self.control(client, control)).await?;
        if has_note {
            let note = transfer_note(client, &live, request.note);
            Box::pin(self.append(&client.tenant, note)).await.map_err(|status| {
                Status::failed_precondition(format!(
                    "the conversation was transferred, but its note may be missing: {}",
                    status.message()
                ))
            })?;
        }

        Box::pin(self.current(client, id, Some(&live))).await
    }

    /// Submits an action that the client may take.
    pub(super) async fn control(
        &self,
        client: &Client,
        control: ControlConversation,
    ) -> Result<(), Status> {
        let id = control.conversation;
        let command = command::Kind::ControlConversation(control);
        let submitting = self.querier.shards.submit(client.tenant.number, command, LEADER_TIMEOUT);
        Box::pin(submitting).await?.map(drop).map_err(|rejection| match rejection.code() {
            RejectionCode::Stale => Status::failed_precondition(
                "the customer has written again, or a reply has failed; read the new message first",
            ),
            RejectionCode::UnknownCall => conversation_not_open(id),
            _ => rejection_status(&rejection),
        })
    }

    /// Returns a conversation without its messages. `before` is its state before the action.
    async fn current(
        &self,
        client: &Client,
        id: u64,
        before: Option<&LiveConversation>,
    ) -> Result<Conversation, Status> {
        let known = before.map(|live| (live.inbox.clone(), live.channel)).unwrap_or_default();
        let known = Conversation { id, inbox: known.0, channel: known.1, ..Default::default() };
        let mut conversation =
            self.headers_if_available(client, &[id]).await.pop().unwrap_or(known);
        set_live_state(&mut conversation, before);
        set_live_state(&mut conversation, self.live(client, id).await?.as_ref());
        Ok(conversation)
    }

    /// Returns the time of a follow-up, or 0 for any other action.
    async fn follow_up_time(
        &self,
        client: &Client,
        request: &ActOnConversationRequest,
    ) -> Result<u64, Status> {
        if request.action() != ConversationAction::FollowUp {
            return Ok(0);
        }
        let planner = self.history.planner(client.scope(), TenantAccessLevel::All).await?;
        match planner.period(&request.follow_up_at, "", "") {
            Ok((at_ms @ 1.., _)) => Ok(at_ms),
            _ => Err(Status::invalid_argument(
                "follow_up_at: give a time such as 2026-05-04T09:00, or an RFC 3339 timestamp",
            )),
        }
    }
}

/// Names a transfer's target if it does not exist, which the shard's rejection would not.
pub(super) fn check_target(client: &Client, to_queue: &str, to_agent: &str) -> Result<(), Status> {
    let is_missing = |kind: &str, name: &str| {
        !name.is_empty()
            && client.tenant.documents.find(kind, client.tenant.name.wire_name(), name).is_none()
    };
    let problem = if is_missing("Queue", to_queue) {
        format!(
            "to_queue: there is no queue {to_queue:?}; `cordctl queue list --channel all` lists them"
        )
    } else if is_missing("Agent", to_agent) {
        format!("to_agent: there is no agent {to_agent:?}; `cordctl agent list` lists them")
    } else {
        return Ok(());
    };
    Err(Status::invalid_argument(problem))
}

/// Builds the note of a transfer. `before` is the state that the transfer has ended.
fn transfer_note(client: &Client, before: &LiveConversation, text: String) -> NewMessage {
    let (id, kind) = (
        format!("transfer-{}-{}", before.since_ms, before.last_message),
        ConversationMessageKind::Note.into(),
    );
    let note = client.sign(ConversationMessage { id, kind, text, ..Default::default() });
    client.message_in(before.id, &before.inbox, note)
}

/// Returns the agent in whose name the client acts, which is empty for a supervisor's intervention.
fn acting_agent(
    client: &Client,
    request: &ActOnConversationRequest,
    live: &LiveConversation,
) -> Result<String, Status> {
    use ConversationAction::{Accept, Decline, Pick, SetDisposition, SetPriority, TakeOver};
    let action = request.action();
    if client.is_agent() && matches!(action, TakeOver | SetPriority) {
        return Err(Status::permission_denied(
            "only a supervisor can take over a conversation or change its priority",
        ));
    }
    if !request.agent.is_empty() {
        client.access.require_agent(&request.agent)?;
        if matches!(action, TakeOver | Pick) {
            client.access.require_to_act_as(&request.agent)?;
        }
        return Ok(request.agent.clone());
    }

    match (action, &client.user) {
        (Accept | Decline | SetDisposition | TakeOver | Pick, Some(user)) => Ok(user.name.clone()),
        (Accept | Decline | SetDisposition, None) if live.agent.is_empty() => {
            Err(Status::failed_precondition("the conversation is still queued, so it has no agent"))
        }
        (Accept | Decline | SetDisposition, None) => Ok(live.agent.clone()),
        (TakeOver, None) => {
            Err(Status::invalid_argument("agent is missing; name the supervisor who takes over"))
        }
        (Pick, None) => Err(Status::invalid_argument("agent is missing; name the agent who picks")),
        (SetPriority, _) => Ok(String::new()),
        _ if client.has(live) => Ok(live.agent.clone()),
        _ => Ok(String::new()),
    }
}

fn action(
    request: &ActOnConversationRequest,
    live: &LiveConversation,
    follow_up_ms: u64,
) -> Result<Action, Status> {
    let ActOnConversationRequest { agent, to_queue, to_agent, note, disposition, .. } = request;
    if [agent, to_queue, to_agent, note, disposition].iter().any(|it| it.len() > FIELD_BYTES_MAX) {
        let kib = FIELD_BYTES_MAX >> 10;
        return Err(Status::invalid_argument(format!("a field is longer than {kib} KiB")));
    }
    let last_message = match request.last_message {
        0 => live.last_message,
        number => number,
    };

    Ok(match request.action() {
        ConversationAction::Accept => Action::Accept(AcceptConversation {}),
        ConversationAction::Decline => Action::Decline(DeclineConversation {}),
        ConversationAction::Transfer if to_queue.is_empty() == to_agent.is_empty() => {
            return Err(Status::invalid_argument("a transfer needs either to_queue or to_agent"));
        }
        ConversationAction::Transfer => Action::Transfer(TransferConversation {
            queue: to_queue.clone(),
            agent: to_agent.clone(),
        }),
        ConversationAction::Close => Action::Close(CloseConversation { last_message }),
        ConversationAction::BlockSender => {
            Action::Close(CloseConversation { last_message: live.last_message })
        }
        ConversationAction::Wait | ConversationAction::FollowUp => {
            Action::WaitForCustomer(WaitForCustomer { last_message, follow_up_ms })
        }
        ConversationAction::Pick => Action::Pick(PickConversation {}),
        ConversationAction::SetDisposition => Action::SetDisposition(SetConversationDisposition {
            disposition: disposition.clone(),
            note: note.clone(),
        }),
        ConversationAction::EndWrapUp => Action::EndWrapUp(EndConversationWrapUp {}),
        ConversationAction::TakeOver => Action::TakeOver(TakeOverConversation {}),
        ConversationAction::SetPriority => {
            Action::ChangePriority(ChangeConversationPriority { priority: request.priority })
        }
        ConversationAction::Reopen
        | ConversationAction::ChangeCustomer
        | ConversationAction::Unspecified => {
            return Err(Status::invalid_argument("action is missing"));
        }
    })
}
