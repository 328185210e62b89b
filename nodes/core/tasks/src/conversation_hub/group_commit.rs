//! Stores a tenant's messages in batches, and commits their effects on routing to the shard.
//!
//! One task is in flight, and the messages that arrive meanwhile form the next batch. A sender gets
//! its receipt only when the shard has its message, so the conversation is then queued for everybody.

use std::time::Duration;

use api_types::worker_tasks::conversations;
use node::poll_timer::next_poll;
use proto::v1::{
    ConversationMessage, ConversationNoteEvent, ConversationUpdateKind, NewMessage, NewMessages,
    StoredMessage, SyncConversations, SyncConversationsResult, command,
};
use telemetry::{Span, TraceSpanKind};
use tokio::{
    sync::oneshot,
    time::{Instant, sleep, sleep_until, timeout},
};
use tonic::{Code, Status};

use super::{
    lock,
    pending_messages::{PendingMessage, Sender},
    tenant_hub::TenantHub,
    watchers::Side,
};

/// How often the hub looks for the messages that mailboxes and SMS sessions have stored.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The shortest time between the starts of two batches, each of which costs several disk syncs.
const BATCH_INTERVAL_MIN: Duration = Duration::from_millis(15);
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a message is repeated after temporary failures, such as the restart of a worker.
const RETRY_TIME: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The time for all attempts. It ends before the forwarding node gives up, so that the client learns why.
const STORE_TIMEOUT: Duration = Duration::from_secs(20);
/// How long batches must fail before that is logged. Short failures are normal during a failover.
const OUTAGE_LOG_DELAY: Duration = Duration::from_secs(3);

const QUEUE_FULL: &str = "the inbox's queue is full, so it takes no new conversation; send the \
                          message again later";

type Receipts = Vec<(oneshot::Sender<Result<StoredMessage, Status>>, StoredMessage)>;

/// Logs when storing stops and when it resumes.
#[derive(Default)]
struct OutageLog {
    failing_since: Option<Instant>,
    is_logged: bool,
}

impl TenantHub {
    /// Stores one message, and returns when the shard knows of it.
    pub(super) async fn append(&self, mut new: Box<NewMessage>) -> Result<StoredMessage, Status> {
        let began = Instant::now();
        let storing = Box::pin(async {
            loop {
                match Box::pin(self.try_to_append(&mut new)).await {
                    Err(status)
                        if status.code() == Code::Unavailable && began.elapsed() < RETRY_TIME =>
                    {
                        sleep(RETRY_PAUSE).await;
                    }
                    result => return result,
                }
            }
        });
        let stored = timeout(STORE_TIMEOUT, storing).await.map_err(|_| {
            Status::unavailable(
                "the message was not stored in time; send it again with the same ID",
            )
        })??;

        match stored.refusal.as_str() {
            "" => self.node.metrics.store_duration.observe(began.elapsed().as_secs_f64()),
            QUEUE_FULL => return Err(Status::resource_exhausted(QUEUE_FULL)),
            refusal => return Err(Status::failed_precondition(refusal)),
        }
        Ok(stored)
    }

    /// Returns when the shard knows of everything that was stored before.
    pub(super) async fn catch_up(&self) -> Result<(), Status> {
        self.join_batch(Sender::Agent, None).await.map(drop)
    }

    async fn try_to_append(&self, new: &mut NewMessage) -> Result<StoredMessage, Status> {
        // The shard takes every stored conversation, so its limits apply before the message is stored.
        if new.conversation == 0 && Sender::of(new) != Sender::Agent {
            let inbox = new.inbox.clone();
            let status =
                self.read_shard(move |tenant, now| tenant.view_at(now).inbox_status(&inbox));
            let status = status.await?.ok_or_else(|| {
                Status::unavailable("the inbox has not reached the tenant's shard yet; try again")
            })?;
            new.new_conversation_refusal = if status.full { QUEUE_FULL } else { "" }.to_owned();
        }

        let sender = Sender::of(new);
        let is_slow = |message: &ConversationMessage| {
            !message.attachments.is_empty()
                || message.event() == ConversationNoteEvent::ContentRemoved
        };
        if !new.message.as_ref().is_some_and(is_slow) {
            return self.join_batch(sender, Some(Box::new(new.clone()))).await;
        }

        // An upload or a removal would hold up its whole batch, so it has a task of its own.
        let _permit = self.uploads.acquire(sender)?;
        let tenant = self.node.tenant_by_number(self.tenant).await?;
        let upload = conversations::Append(NewMessages { messages: vec![new.clone()] });
        let stored = self.node.run_task(&tenant, None, upload).await?.pop();
        self.join_batch(sender, None).await?;
        stored.ok_or_else(incomplete_result)
    }

    async fn join_batch(
        &self,
        sender: Sender,
        message: Option<Box<NewMessage>>,
    ) -> Result<StoredMessage, Status> {
        let (receipt, received) = oneshot::channel();
        let pending = PendingMessage { message, receipt, span: Span::current() };
        lock(&self.pending).push(sender, pending)?;
        self.has_pending.notify_one();
        received
            .await
            .map_err(|_| Status::unavailable("the shard's leader is changing; try again"))?
    }

    /// Runs until this node stops leading the tenant, or the tenant has no inbox and no request.
    pub(super) async fn commit_batches(&self) {
        let (mut receipts, mut outage) = (Receipts::new(), OutageLog::default());
        loop {
            let read = |tenant: &acd::Tenant, _: u64| {
                (
                    tenant.conversation_position(),
                    tenant.has_inboxes(),
                    !tenant.due_text_flows(1).is_empty(),
                )
            };
            let Ok((position, has_inboxes, has_due_flows)) = self.read_shard(read).await else {
                return;
            };
            if has_due_flows {
                self.has_due_flows.notify_one();
            }
            if !has_inboxes && !self.is_in_use() {
                return;
            }

            let next_batch_at = Instant::now() + BATCH_INTERVAL_MIN;
            let batch = lock(&self.pending).take_batch();
            let span = batch_span(&batch);
            let result = span.scope(Box::pin(self.commit(position, batch, &mut receipts))).await;
            drop(span);
            outage.note(self.tenant, result.as_ref().err());

            match result {
                Ok(true) => continue,
                Ok(false) => receipts.drain(..).for_each(|(to, stored)| drop(to.send(Ok(stored)))),
                Err(status) => {
                    self.node.metrics.failed_batches.inc();
                    receipts.drain(..).for_each(|(to, _)| drop(to.send(Err(status.clone()))));
                    sleep(RETRY_PAUSE).await;
                }
            }

            // A notification may be left over from a message that the last batch has taken.
            let mut poll = Box::pin(next_poll(POLL_INTERVAL));
            while lock(&self.pending).is_empty() {
                tokio::select! {
                    () = self.has_pending.notified() => {}
                    () = &mut poll => break,
                }
            }
            if Instant::now() < next_batch_at {
                sleep_until(next_batch_at).await;
            }
        }
    }

    /// Stores a batch, adds its senders to `receipts`, and brings the shard forward from `position`.
    /// Returns whether the shard is still behind the journal.
    async fn commit(
        &self,
        position: u64,
        batch: Vec<PendingMessage>,
        receipts: &mut Receipts,
    ) -> Result<bool, Status> {
        let (mut messages, mut indexes) = (Vec::new(), Vec::new());
        for pending in batch {
            if let Some(message) = pending.message {
                messages.push(*message);
                indexes.push(receipts.len());
            }
            receipts.push((pending.receipt, StoredMessage::default()));
        }

        let tenant = self.node.tenant_by_number(self.tenant).await?;
        let sync = conversations::Sync(SyncConversations { messages, after: position });
        let SyncConversationsResult { stored, updates, changed, has_more } =
            self.node.run_task(&tenant, None, sync).await?;
        let updates = updates.filter(|_| stored.len() == indexes.len());
        let updates = updates.ok_or_else(incomplete_result)?;
        for (index, stored) in indexes.into_iter().zip(stored) {
            receipts[index].1 = stored;
        }

        // The cache changes first, so that it is never behind what a reader finds in the shard.
        let mut woken: Vec<u64> = changed.iter().map(|conversation| conversation.id).collect();
        let is_complete = lock(&self.cache).apply(&updates, changed);
        if !is_complete {
            lock(&self.watchers).wake_all();
        }
        if updates.position == position {
            return Ok(false);
        }

        let kinds: Vec<_> = updates.updates.iter().map(|it| (it.conversation, it.kind())).collect();
        let command = command::Kind::ApplyConversationUpdates(updates);
        let outcome =
            Box::pin(self.node.shards.submit(self.tenant, command, SUBMIT_TIMEOUT)).await?;
        outcome.map_err(|rejection| Status::unavailable(rejection.detail))?;

        let mut watchers = lock(&self.watchers);
        for (conversation, kind) in kinds {
            self.node.metrics.count_message(kind);
            match kind {
                ConversationUpdateKind::CustomerMessage | ConversationUpdateKind::CustomerLeft => {
                    watchers.stop_typing(conversation, Side::Customer);
                    self.has_due_flows.notify_one();
                }
                ConversationUpdateKind::Reply => watchers.stop_typing(conversation, Side::Agent),
                ConversationUpdateKind::Erased => woken.push(conversation),
                ConversationUpdateKind::ReplyFailed
                | ConversationUpdateKind::Started
                | ConversationUpdateKind::Reopened
                | ConversationUpdateKind::Other
                | ConversationUpdateKind::Unspecified => {}
            }
        }
        woken.into_iter().for_each(|conversation| watchers.wake(conversation));
        Ok(has_more)
    }
}

impl OutageLog {
    fn note(&mut self, tenant: u32, error: Option<&Status>) {
        let Some(error) = error else {
            if std::mem::take(self).is_logged {
                tracing::info!(tenant, "conversations take messages again");
            }
            return;
        };
        let since = self.failing_since.get_or_insert_with(Instant::now);
        if since.elapsed() >= OUTAGE_LOG_DELAY && !self.is_logged {
            let error = error.message();
            tracing::warn!(tenant, error, "conversations take no messages; calls are not affected");
            self.is_logged = true;
        }
    }
}

/// Starts the batch's span in the trace of its first traced request, with links to the others.
fn batch_span(batch: &[PendingMessage]) -> Span {
    let mut traced = batch.iter().filter(|pending| pending.span.context().is_some());
    let Some(first) = traced.next() else { return Span::current() };
    let span = first.span.in_scope(|| Span::child("store messages", TraceSpanKind::Internal));
    traced.filter_map(|pending| pending.span.context()).for_each(|other| span.link(other));
    span
}

fn incomplete_result() -> Status {
    Status::internal("the worker did not confirm every message; send it again with the same ID")
}
