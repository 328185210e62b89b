//! Stores conversations and their messages, so that no rewind loses or repeats one (ADR 0142).
//!
//! ```text
//! lock the position P ──> plan an entry ──> apply it ──> create the object P+1 ──> COMMIT
//!        ^                                                     │ it exists
//!        └────────── replay the entries after P <── ROLLBACK ──┘
//! ```
//!
//! `append`, `delivery` and `erasure` only plan entries. `apply` turns an entry into rows, both for
//! the first time and in a replay, so the two cannot differ. `journal` runs the steps above.

mod append;
mod apply;
mod blocked_senders;
mod changes;
mod cleanup;
mod customers;
mod delivery;
mod email_threads;
mod erasure;
mod journal;
mod objects;
mod other_writers;
mod reading;
mod redaction;
mod removal;
mod rows;
mod search;
mod sms_spool;
mod states;
mod text_index;
mod validation;

use std::{fmt, sync::Arc};

use api_types::{
    TenantName,
    v1::{ConversationResult, ConversationTask},
    worker_tasks::conversations::Request,
};

use self::journal::JournalChecks;
pub(crate) use self::states::store_events;
pub use self::{
    delivery::ClaimedReply,
    email_threads::reply_id_left,
    objects::{MessageObjects, StoreFuture},
    sms_spool::SpoolKey,
};
use crate::{Database, Error};

/// The conversations of all tenants.
#[derive(Clone)]
pub struct MessageStore {
    db: Database,
    objects: Arc<dyn MessageObjects>,
    checks: JournalChecks,
}

impl MessageStore {
    /// Combines a history database with the objects in the recording store.
    #[must_use]
    pub fn new(db: Database, objects: Arc<dyn MessageObjects>) -> Self {
        Self { db, objects, checks: JournalChecks::default() }
    }

    /// Runs a task that a node has authorized.
    #[async_macros::boxed]
    pub async fn run(&self, task: ConversationTask) -> Result<ConversationResult, Error> {
        let ConversationTask { tenant, subscriptions, visibility, operation } = task;
        let Some(operation) = operation else {
            let reason = "the worker does not support this task; upgrade the worker";
            return Err(Error::InvalidRequest(reason.into()));
        };
        let tenant = TenantName::new(&tenant);
        let visibility = visibility.as_ref();

        let result = match Request::from(operation) {
            Request::Sync(sync, responder) => {
                responder.reply(Box::pin(self.sync(tenant, &subscriptions, sync)).await?)
            }
            Request::Append(new, responder) => {
                responder.reply(self.append(tenant, &subscriptions, new.messages).await?)
            }
            Request::Read(read, responder) => {
                responder.reply(Box::pin(self.read(tenant, visibility, &read.ranges)).await?)
            }
            Request::Search(search, responder) => {
                responder.reply(Box::pin(self.search(tenant, visibility, &search)).await?)
            }
            Request::ReadAttachment(address, responder) => {
                responder.reply(Box::pin(self.attachment(tenant, visibility, address)).await?)
            }
            Request::Erase(request, responder) => {
                responder.reply(Box::pin(self.erase(tenant, &request)).await?)
            }
            Request::CleanUp(cleanup, responder) => {
                responder.reply(Box::pin(self.clean_up(&cleanup)).await?)
            }
            Request::ReportDelivery(change, responder) => {
                Box::pin(self.report_delivery(tenant, change)).await?;
                responder.reply(())
            }
            Request::ListBlocked(search, responder) => {
                responder.reply(Box::pin(self.blocked_senders(tenant, &search)).await?)
            }
            Request::Unblock(sender, responder) => {
                Box::pin(self.unblock(tenant, sender)).await?;
                responder.reply(())
            }
        };
        Ok(result.into_inner())
    }
}

impl fmt::Debug for MessageStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MessageStore").finish_non_exhaustive()
    }
}
