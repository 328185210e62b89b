//! Runs the flows of a tenant's inboxes, with the customers' messages that the shard lacks (ADR 0180).
//!
//! A run's messages are stored before its result is committed. After a failure the run is repeated, and the
//! store recognises them by their IDs.

use std::{collections::HashMap, time::Duration};

use acd::{DueFlow, MessageFacts, TextFlowInput, TextFlowRun};
use api_types::{CHAT_FORM_FIELDS, message_limits::ACKNOWLEDGEMENT_ID};
use futures::future::join_all;
use proto::v1::{
    AdvanceTextFlows, Conversation, ConversationMessage, ConversationMessageKind, MessageRange,
    NewMessage, TextFlowAdvance, command, text_flow_advance::Outcome,
};
use tokio::time::sleep;
use tonic::{Code, Status};

use super::{ConversationTenant, tenant_hub::TenantHub};

const BATCH_MAX: usize = 100;
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// How much of a text a condition sees.
const TEXT_CHARS_MAX: usize = 4_000;

impl TenantHub {
    /// Runs until this node stops leading the tenant.
    pub(super) async fn run_flows(&self) -> Result<(), Status> {
        loop {
            let due = self.read_shard(|tenant, _| tenant.due_text_flows(BATCH_MAX)).await?;
            if due.is_empty() {
                self.has_due_flows.notified().await;
                continue;
            }
            match Box::pin(self.advance_flows(due)).await {
                Ok(true) => continue,
                Ok(false) => {}
                Err(error) => {
                    tracing::debug!(self.tenant, %error, "cannot run the flows of conversations")
                }
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Returns true if any flow has advanced.
    async fn advance_flows(&self, due: Vec<DueFlow>) -> Result<bool, Status> {
        let tenant = self.node.tenant_by_number(self.tenant).await?;
        let read = |number_of: fn(&DueFlow) -> Option<u32>| {
            let messages = due.iter().filter_map(|it| Some((it.conversation, number_of(it)?)));
            self.read_one_each(&tenant, messages.collect())
        };
        let firsts = read(|it| Some(it.first_message)).await?;
        let lasts =
            read(|it| Some(it.last_customer_message).filter(|last| *last > it.first_message))
                .await?;
        // A reopened chat has the answers to its form in an earlier message.
        let forms = read(|it| (it.first_message > 1).then_some(1)).await?;

        let input = |due: DueFlow| {
            let first = firsts.get(&due.conversation)?;
            let is_answered = due.last_customer_message > due.first_message;
            let last = if is_answered { lasts.get(&due.conversation)? } else { first };
            let form = forms.get(&due.conversation).unwrap_or(first).messages.first();
            Some(TextFlowInput {
                due,
                first: facts(&tenant, first, form.map_or(&[], |it| &it.notices))?,
                last_text: cut(&last.messages.first()?.text),
            })
        };
        let inputs: Vec<TextFlowInput> = due.into_iter().filter_map(input).collect();
        let run_all = move |tenant: &acd::Tenant, _: u64| {
            let runs = inputs.iter().filter_map(|it| Some((it.due, tenant.run_text_flow(it)?)));
            runs.collect::<Vec<_>>()
        };

        let mut sending = Vec::new();
        for (due, run) in self.read_shard(run_all).await? {
            let first = firsts.get(&due.conversation);
            let inbox = first.and_then(|it| tenant.inbox(&it.inbox));
            let new = inbox.map(|it| tenant.new_message(it)).unwrap_or_default();
            let is_queued = matches!(run.advance.outcome, Some(Outcome::Queue(_)));
            let acknowledgement =
                first.filter(|_| is_queued).and_then(|it| acknowledgement(&tenant, it));
            sending.push(Box::pin(self.send_messages(new, due, run, acknowledgement)));
        }
        let flows: Vec<TextFlowAdvance> = join_all(sending).await.into_iter().flatten().collect();
        if flows.is_empty() {
            return Ok(false);
        }

        let command = command::Kind::AdvanceTextFlows(AdvanceTextFlows { flows });
        Ok(Box::pin(self.node.shards.submit(self.tenant, command, SUBMIT_TIMEOUT)).await?.is_ok())
    }

    /// Reads conversations, each with the message that has the given number.
    async fn read_one_each(
        &self,
        tenant: &ConversationTenant,
        messages: Vec<(u64, u32)>,
    ) -> Result<HashMap<u64, Conversation>, Status> {
        let range = |(conversation, number): (u64, u32)| MessageRange {
            conversation,
            after: number.saturating_sub(1),
            limit: 1,
        };
        let ranges: Vec<MessageRange> = messages.into_iter().map(range).collect();
        if ranges.is_empty() {
            return Ok(HashMap::new());
        }
        let found = Box::pin(self.node.read(tenant, None, ranges)).await?;
        Ok(found.into_iter().map(|it| (it.id, it)).collect())
    }

    /// Stores a run's messages in their order. Returns `None` if the run must be repeated.
    async fn send_messages(
        &self,
        new: NewMessage,
        due: DueFlow,
        run: TextFlowRun,
        acknowledgement: Option<Box<NewMessage>>,
    ) -> Option<TextFlowAdvance> {
        // The store refuses an acknowledgement that is over its limits, which is no fault.
        if let Some(acknowledgement) = acknowledgement
            && let Err(status) = Box::pin(self.append(acknowledgement)).await
            && status.code() != Code::FailedPrecondition
        {
            return None;
        }

        let TextFlowRun { messages, mut advance, .. } = run;
        let turn = advance.state.as_ref()?.turn;
        for (index, message) in messages.into_iter().enumerate() {
            let message = ConversationMessage {
                id: format!("flow-{}-{turn}-{index}", due.last_customer_message),
                kind: ConversationMessageKind::AutoReply.into(),
                text: message.text,
                buttons: message.buttons,
                ..ConversationMessage::default()
            };
            let new = NewMessage {
                conversation: due.conversation,
                message: Some(message),
                ..new.clone()
            };
            match Box::pin(self.append(Box::new(new))).await {
                Ok(_) => {}
                // The reason, such as an opt-out, may name the customer.
                Err(status) if status.code() == Code::FailedPrecondition => {
                    advance
                        .notices
                        .push("a message of the flow was refused, and not sent".to_owned());
                }
                Err(_) => return None,
            }
        }
        Some(advance)
    }
}

/// Returns the acknowledgement of a conversation's first e-mail, which has waited so that spam gets none.
fn acknowledgement(
    tenant: &ConversationTenant,
    conversation: &Conversation,
) -> Option<Box<NewMessage>> {
    let first = conversation.messages.first().filter(|it| it.number == 1)?;
    let inbox = tenant.inbox(&conversation.inbox)?;
    let text = inbox.email.as_ref()?.acknowledgement.trim();
    let message = ConversationMessage {
        id: ACKNOWLEDGEMENT_ID.to_owned(),
        kind: ConversationMessageKind::AutoReply.into(),
        text: text.to_owned(),
        ..ConversationMessage::default()
    };
    (first.email.as_ref()?.awaits_acknowledgement && !text.is_empty()).then(|| {
        Box::new(NewMessage {
            conversation: conversation.id,
            customer: conversation.customer.clone(),
            message: Some(message),
            ..tenant.new_message(inbox)
        })
    })
}

/// The answers to a chat's form are stored as `notices` of its first message.
fn facts(
    tenant: &ConversationTenant,
    conversation: &Conversation,
    notices: &[String],
) -> Option<MessageFacts> {
    let message = conversation.messages.first()?;
    let customer = conversation.customer.clone().unwrap_or_default();
    let chat = tenant.inbox(&conversation.inbox).and_then(|it| it.chat.as_ref());
    let questions =
        chat.iter().flat_map(|it| &it.questions).map(String::as_str).chain(CHAT_FORM_FIELDS);
    let answer = |question: &str| {
        let answer = notices.iter().find_map(|it| it.strip_prefix(question)?.strip_prefix(": "))?;
        Some((question.to_owned(), answer.to_owned()))
    };

    Some(MessageFacts {
        from: if customer.email.is_empty() { customer.phone } else { customer.email },
        to: message
            .email
            .as_ref()
            .and_then(|it| it.to.first())
            .map(|it| it.to_lowercase())
            .unwrap_or_default(),
        subject: cut(&conversation.subject),
        text: cut(&message.text),
        verified: customer.verified,
        form: questions.filter_map(answer).collect(),
    })
}

fn cut(text: &str) -> String {
    text.chars().take(TEXT_CHARS_MAX).collect()
}
