//! Text messages: the outbox, delivery receipts and replies.
//!
//! ```text
//! new ──> queued <──> sending ──> sent ──> delivered or undelivered
//!  │        │            ├──────> failed
//!  └────────┴─> failed   └──────> unknown
//!               or blocked
//! ```
//!
//! - **At most once.** A message is committed as `sending` before it is submitted. It is queued again
//!   only if the provider certainly did not accept it. If its session is lost, it becomes `unknown`.
//! - **Opt-outs.** The do-not-call list is checked in the transaction that marks a message `sending`.
//!   Only an opt-out's confirmation and the answer to HELP pass it. See `opt_outs`.
//! - **Rewinds.** That transaction also adds the message to the journal. See `replay`.
//! - **Locking.** Every transaction holds its tenant's lock.

mod cleanup;
pub(crate) mod conversations;
mod inbound;
mod maintenance;
mod opt_outs;
mod outbox;
mod receipts;
mod replay;
mod review;
mod search;
mod sessions;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

pub use api_types::sms::{Delivery, InboundPart};
use api_types::{
    TenantName, WebhookEventType,
    v1::{SmsMessage, WebhookSubscription},
};
use serde_json::json;

pub(crate) use self::{
    cleanup::{erase, expire},
    outbox::store_requests,
    replay::{end_sessions, give_up_attempt, give_up_unsent, replay_submissions},
    search::messages_of_call,
};
pub use self::{
    outbox::{NewSms, enqueue, unsent_count},
    sessions::{ClaimedSms, Session, SessionState, SessionUpdate, SubmitOutcome},
};
use crate::{Database, Error, Transaction, Value, columns, webhook_outbox};

/// The tenant whose messages an operation concerns.
#[derive(Debug, Clone)]
pub struct SmsScope {
    /// The tenant's name.
    pub tenant: TenantName,
    /// The tenant's webhooks.
    pub webhooks: Vec<WebhookSubscription>,
}

/// A transaction on one tenant's messages, which counts and announces their state changes.
struct SmsTransaction<'a> {
    tx: Transaction,
    scope: &'a SmsScope,
    now_ms: u64,
    changed: Vec<SmsMessage>,
}

sql_row! {
    impl SmsMessage {
        id: u64 as Hex = "message_id",
        direction: String,
        number: String as OrDefault,
        local_number: String as OrDefault,
        text: String as OrDefault,
        state: String = "CASE WHEN state = 'new' THEN 'queued' ELSE state END",
        error: String as OrDefault,
        segments: u32,
        provider: String as OrDefault,
        template: String as OrDefault,
        sent_by: String as OrDefault,
        call_id: u64 as OrDefault<Hex>,
        campaign: String as OrDefault,
        created_at_ms: u64 as Time = "created_at",
        updated_at_ms: u64 as Time = "updated_at",
        intent: String as OrDefault = COMPUTED,
        review: String as OrDefault = COMPUTED,
        reviewed_by: String as OrDefault = COMPUTED,
    }
}

impl<'a> SmsTransaction<'a> {
    async fn begin(db: &Database, scope: &'a SmsScope, now_ms: u64) -> Result<Self, Error> {
        Ok(Self {
            tx: db.begin_for(scope.tenant.as_ref()).await?,
            scope,
            now_ms,
            changed: Vec::new(),
        })
    }

    /// Starts a transaction that only records outcomes. It does not need the journal, which a
    /// stopping worker can no longer reach.
    async fn begin_unchecked(
        db: &Database,
        scope: &'a SmsScope,
        now_ms: u64,
    ) -> Result<Self, Error> {
        let mut tx = db.begin().await?;
        tx.lock_tenants(&[scope.tenant.as_ref()]).await?;
        Ok(Self { tx, scope, now_ms, changed: Vec::new() })
    }

    fn tenant(&self) -> Value {
        self.scope.tenant.as_ref().into()
    }

    const fn columns(&self) -> &'static str {
        message_columns(self.tx.has_journal_tables())
    }

    /// Changes the state of a message, and reports the change when the transaction commits.
    async fn set_state(&mut self, position: i64, state: &str, error: &str) -> Result<(), Error> {
        let sql = format!(
            "UPDATE sms_messages SET state = $2, error = $3, updated_at = $4, variables = NULL
             WHERE position = $1 RETURNING {}",
            self.columns()
        );
        let params =
            [position.into(), state.into(), columns::name(error), Value::Time(self.now_ms)];
        self.changed.extend(self.tx.fetch_optional::<SmsMessage>(&sql, &params).await?);
        Ok(())
    }

    async fn commit(mut self) -> Result<(), Error> {
        self.update_conversations().await?;

        let mut counts = BTreeMap::<&str, i64>::new();
        for message in &self.changed {
            *counts.entry(&message.state).or_default() += 1;
        }
        let tenant = self.scope.tenant.as_ref();
        let rows = counts.into_iter().map(|(state, count)| {
            vec![("tenant", tenant.into()), ("state", state.into()), ("messages", count.into())]
        });
        let add = "ON CONFLICT (tenant, state)
            DO UPDATE SET messages = sms_counts.messages + excluded.messages";
        self.tx.insert("sms_counts", rows.collect(), add).await?;
        for message in &self.changed {
            // The message's ID orders its events, and lets an erasure find them.
            let (webhooks, id) = (&self.scope.webhooks, columns::call_id(message.id));
            let (tx, event) = (&mut self.tx, webhook_event(message));
            webhook_outbox::enqueue_worker_event(tx, webhooks, tenant, &id, event, self.now_ms)
                .await?;
        }
        self.tx.commit().await
    }
}

fn webhook_event(message: &SmsMessage) -> (WebhookEventType, serde_json::Value) {
    let event_type = match message.direction.as_str() {
        "inbound" => WebhookEventType::SmsReceived,
        _ => WebhookEventType::SmsUpdated,
    };
    let data = json!({
        "message_id": columns::call_id(message.id),
        "call_id": (message.call_id != 0).then(|| columns::call_id(message.call_id)),
        "number": message.number,
        "local_number": message.local_number,
        "text": message.text,
        "state": message.state,
        "intent": message.intent,
        "error": message.error,
        "provider": message.provider,
        "campaign": message.campaign,
    });
    (event_type, data)
}

/// Returns the select list of a row that includes an [`SmsMessage`]. Schema version 1 lacks three
/// of its columns.
const fn message_columns(has_intents: bool) -> &'static str {
    match has_intents {
        true => "@columns, intent, review, reviewed_by",
        false => "@columns, NULL AS intent, NULL AS review, NULL AS reviewed_by",
    }
}

/// Converts the ID of a call or an attempt. 0 is NULL.
fn optional_id(id: u64) -> Value {
    (id != 0).then(|| columns::call_id(id)).into()
}
