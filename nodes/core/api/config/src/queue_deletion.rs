//! Ensures that a queue is empty before it is deleted, so that no caller is dropped. Waiting
//! callers and conversations are either moved to another queue or block the deletion.

use std::time::Duration;

use api_types::TenantName;
use config::ConfigKey;
use futures::future::join_all;
use node::{acd_proto_conversion, directory::Directory};
use node_api::{grpc_errors::not_found_status, tenant_scope::TenantScope};
use proto::v1::{
    CallInfo, ChangeCall, ControlConversation, ConversationState, DocumentError, GetQueueRequest,
    ListCallsRequest, LiveConversation, LiveConversationList, LiveConversationQuery,
    TransferConversation, command, control_conversation, peer_query_reply::PeerQueryResult,
    peer_query_request::PeerQuery,
};
use tokio::time::{Instant, sleep};
use tonic::Status;

use crate::{
    config_change::{ConfigChangeOptions, ConfigPlanResult, CurrentConfig},
    config_manager::ConfigManager,
};

/// Maximum number of callers that are moved concurrently.
const CONCURRENT_MOVES_MAX: usize = 100;
/// Maximum time for moving all callers out of a queue that is being deleted.
const MOVE_TIMEOUT: Duration = Duration::from_secs(10);
const MOVE_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How often queues that are marked for deletion are checked for remaining callers.
const DELETION_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The user name shown in the configuration history when the cluster itself deletes a queue that
/// has emptied.
const SYSTEM_AUTHOR: &str = "cordboard";

impl ConfigManager {
    /// Deletes queues that are marked for deletion once no caller waits in them. It runs until the
    /// node stops, but acts only while this node leads the cluster directory (shard 0).
    pub(crate) async fn delete_emptied_queues(self) {
        let queries = self.querier.shards.queries().clone();
        let marked_queues =
            |directory: &Directory| config::draining_queues(directory.document_store());
        let (mut scanned_version, mut any_marked) = (0, false);
        loop {
            sleep(DELETION_POLL_INTERVAL).await;
            // Check whether any queue is marked for deletion. To keep polling cheap, scan the
            // configuration only if its version has changed.
            let read = move |directory: &Directory| {
                let version = directory.version();
                (version != scanned_version)
                    .then(|| (version, !marked_queues(directory).is_empty()))
            };
            if let Some(changed) = queries.read_local_directory(read).await.flatten() {
                (scanned_version, any_marked) = changed;
            }
            let due = if any_marked {
                queries.read_directory_as_leader(marked_queues).await.unwrap_or_default()
            } else {
                Vec::new()
            };
            for key in due {
                if let Err(error) = self.delete_if_empty(&key).await {
                    tracing::debug!(
                        queue = key.name,
                        %error,
                        "a queue that is marked for deletion cannot be deleted yet; retrying later"
                    );
                }
            }
        }
    }

    async fn delete_if_empty(&self, key: &ConfigKey) -> Result<(), Status> {
        let (by, note) = (SYSTEM_AUTHOR.to_owned(), "no callers are waiting".to_owned());
        let options = ConfigChangeOptions { by, note, ..ConfigChangeOptions::default() };
        for (tenant, name) in self.existing_queues(&options, &[key]).await? {
            let has_calls = !self.waiting_calls(tenant, name).await?.is_empty();
            if has_calls || self.unfinished_conversations(tenant, name).await?.total > 0 {
                return Ok(());
            }
        }
        let (kind, tenant, names) = (key.kind, key.tenant.clone(), vec![key.name.clone()]);
        let plan = move |current: &CurrentConfig| {
            config::plan_removal(&current.documents, kind, &tenant, &names)
        };
        let reply = self.change_as_leader(options, plan).await?;
        match reply.errors.first() {
            Some(error) => {
                tracing::warn!(
                    queue = key.name,
                    error = config::format_error(error),
                    "cannot delete a queue that was marked for deletion and has no calls left"
                )
            }
            None => {
                tracing::info!(queue = key.name, "deleted the queue after its last caller left")
            }
        }
        Ok(())
    }

    /// Returns an error for each queue that is being deleted but still has waiting callers. If
    /// `options.move_to` names a queue, the callers are first moved there.
    pub(crate) async fn check_waiting_callers(
        &self,
        options: &ConfigChangeOptions,
        planned: &ConfigPlanResult,
    ) -> Result<Vec<DocumentError>, Status> {
        let queues: Vec<&ConfigKey> = match planned {
            Ok(plan) => plan.removals.iter().filter(|key| key.kind.name == "Queue").collect(),
            // The configuration change is invalid, so move no callers. Do not report them as errors
            // either, because they would not block this request once it is corrected.
            Err(_) if !options.move_to.is_empty() || options.may_defer => return Ok(Vec::new()),
            Err(_) => options.queues.iter().collect(),
        };
        let queues = self.existing_queues(options, &queues).await?;
        if options.dry_run && !options.move_to.is_empty() {
            return Ok(Vec::new());
        }
        let deadline = Instant::now() + MOVE_TIMEOUT;
        // Repeat until one pass finds all queues empty, because callers may overflow from one into
        // another.
        loop {
            let mut errors = Vec::new();
            for (tenant, name) in &queues {
                let calls = self.waiting_calls(*tenant, name).await?;
                if !calls.is_empty() {
                    errors.push(callers_waiting_error(name, calls.len()));
                }
                let open = self.unfinished_conversations(*tenant, name).await?;
                if open.total > 0 {
                    errors.push(conversations_open_error(name, open.total));
                }
                if !options.move_to.is_empty() {
                    self.move_calls(*tenant, &calls, options).await;
                    self.move_conversations(*tenant, &open.conversations, options).await;
                }
            }
            if errors.is_empty() || options.move_to.is_empty() || Instant::now() >= deadline {
                return Ok(errors);
            }
            sleep(MOVE_POLL_INTERVAL).await;
        }
    }

    /// Returns those of `queues` that currently exist, each with its tenant's number. It fails if
    /// `options.move_to` names a queue that does not exist.
    async fn existing_queues<'a>(
        &self,
        options: &ConfigChangeOptions,
        queues: &[&'a ConfigKey],
    ) -> Result<Vec<(u32, &'a str)>, Status> {
        let mut existing = Vec::new();
        for ConfigKey { tenant, name, .. } in queues {
            let scope = TenantScope::for_tenant(TenantName::new(tenant));
            let queue =
                |name: &str| PeerQuery::Queue(GetQueueRequest { name: name.to_owned(), limit: 1 });
            if !options.move_to.is_empty()
                && self.querier.find(&scope, queue(&options.move_to)).await?.is_none()
            {
                return Err(not_found_status("queue", &options.move_to, "queue list"));
            }
            existing.extend(
                self.querier
                    .find(&scope, queue(name))
                    .await?
                    .map(|(tenant, _)| (tenant, name.as_str())),
            );
        }
        Ok(existing)
    }

    /// Moves waiting calls to the queue `options.move_to`. Failures are ignored, because
    /// `check_waiting_callers` tries again with any calls that remain.
    async fn move_calls(&self, tenant: u32, calls: &[u64], options: &ConfigChangeOptions) {
        let change = |call: &u64| {
            let (move_to, by) = (options.move_to.clone(), options.by.clone());
            command::Kind::ChangeCall(ChangeCall {
                call: *call,
                move_to,
                by,
                ..ChangeCall::default()
            })
        };
        for calls in calls.chunks(CONCURRENT_MOVES_MAX) {
            join_all(calls.iter().map(|call| self.querier.submit(tenant, change(call)))).await;
        }
    }

    /// Transfers conversations to the queue `options.move_to`. Failures are ignored, as for calls.
    async fn move_conversations(
        &self,
        tenant: u32,
        conversations: &[LiveConversation],
        options: &ConfigChangeOptions,
    ) {
        let transfer = |conversation: &LiveConversation| {
            let target =
                TransferConversation { queue: options.move_to.clone(), agent: String::new() };
            command::Kind::ControlConversation(ControlConversation {
                conversation: conversation.id,
                agent: String::new(),
                by: options.by.clone(),
                action: Some(control_conversation::Action::Transfer(target)),
            })
        };
        for batch in conversations.chunks(CONCURRENT_MOVES_MAX) {
            join_all(batch.iter().map(|it| self.querier.submit(tenant, transfer(it)))).await;
        }
    }

    /// Returns the first page of a queue's conversations that need or have an agent. The others lose
    /// nothing with their queue, because a customer's next message reopens them.
    async fn unfinished_conversations(
        &self,
        tenant: u32,
        queue: &str,
    ) -> Result<LiveConversationList, Status> {
        let states =
            [ConversationState::Queued, ConversationState::Offered, ConversationState::Active];
        let query = LiveConversationQuery {
            queues: vec![queue.to_owned()],
            states: states.map(i32::from).to_vec(),
            limit: acd::tenant_limits::CONVERSATION_PAGE_MAX,
            ..LiveConversationQuery::default()
        };
        match self.querier.query(tenant, PeerQuery::Conversations(query)).await? {
            PeerQueryResult::Conversations(list) => Ok(list),
            _ => Ok(LiveConversationList::default()),
        }
    }

    /// Returns the IDs of the calls that wait in a queue. This includes calls that are ringing an
    /// agent and would return to the queue if unanswered.
    async fn waiting_calls(&self, tenant: u32, queue: &str) -> Result<Vec<u64>, Status> {
        let wanted = ListCallsRequest { queue: queue.to_owned(), ..ListCallsRequest::default() };
        let PeerQueryResult::Calls(list) =
            self.querier.query(tenant, PeerQuery::Calls(wanted)).await?
        else {
            return Ok(Vec::new());
        };
        let waits = |call: &CallInfo| {
            ["waiting", "asking", "offered", "calling", "moving"].contains(&call.state.as_str())
        };
        let waiting = list.calls.into_iter().filter(waits);
        Ok(waiting.filter_map(|call| acd_proto_conversion::id_from_hex(&call.call)).collect())
    }
}

fn callers_waiting_error(queue: &str, callers: usize) -> DocumentError {
    DocumentError {
        document: format!("Queue {queue}"),
        message: format!("callers are still waiting: {callers}"),
        allowed: format!(
            "an empty queue; move the callers with `cordctl delete queue {queue} --move-to QUEUE`"
        ),
        ..DocumentError::default()
    }
}

fn conversations_open_error(queue: &str, conversations: u32) -> DocumentError {
    DocumentError {
        document: format!("Queue {queue}"),
        message: format!("conversations are still open: {conversations}"),
        allowed: format!(
            "an empty queue; move them to a queue of the same channel with `cordctl delete queue {queue} --move-to QUEUE`"
        ),
        ..DocumentError::default()
    }
}
