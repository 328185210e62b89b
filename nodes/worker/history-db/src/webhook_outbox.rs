//! The webhook outbox: events that wait to be sent, and the log of those that were.
//!
//! Events are queued in the transaction that stores their records, so each is queued exactly once.
//!
//! ```text
//! blocked ──> pending ──> sending ──> delivered
//!                          │   ^  └─> failed (after three days)
//!                          v   │
//!                         retrying
//! ```
//!
//! - **Order.** Of the unfinished events with one ordering key (a call or an agent), only one is not
//!   `blocked`. Finding the next event to send therefore costs the same for any backlog.
//! - **Leases.** An event is `sending` until its outcome is recorded or its lease expires. Any
//!   number of workers can send at once, and the requests of a lost worker are repeated.
//! - **Locking.** Every transaction that changes deliveries first locks their webhook's row.
//!
//! `0001_webhooks.sql` explains why each query can use only one index.

mod cleanup;
mod delivery_log;
mod event_payloads;
mod leases;
mod message_id;
mod queue_filter;
mod retry_policy;
mod webhook_row;

use std::collections::{BTreeSet, HashMap};

use api_types::TenantName;
use api_types::{
    WebhookEventType,
    v1::{StoreHistoryTask, WebhookSubscription},
};

pub(crate) use self::{
    cleanup::{erase_calls, erase_customer, erase_message, events_of_call, expire},
    message_id::short_hash,
};
use self::{event_payloads::Event, webhook_row::WebhookRow};
pub use self::{
    leases::{AttemptOutcome, ClaimLimits, ClaimedDelivery, Lease},
    retry_policy::EndpointResponse,
};
use crate::{Error, Transaction, Value, statement::id_list, value::system_time_ms};

/// Maximum number of deliveries that one statement names or changes.
const BATCH_ROWS: usize = 1_000;

/// An event that no single record causes.
pub(crate) struct WorkerEvent {
    pub(crate) event_type: WebhookEventType,
    /// A call ID or a [`short_hash`]. Events with the same subject are sent in order.
    pub(crate) subject: String,
    pub(crate) at_ms: u64,
    pub(crate) data: serde_json::Value,
}

/// Returns the ID and the body of a `webhook.test` event.
#[must_use]
pub fn test_event(webhook: &WebhookSubscription, now_ms: u64) -> (String, String) {
    let body = event_payloads::test_body(webhook, now_ms);
    (message_id::new(webhook, &format!("{:016x}", 0), &body, 0), body)
}

/// Queues the events of a batch of records for the webhooks that subscribe to them.
pub(crate) async fn enqueue(
    transaction: &mut Transaction,
    task: &StoreHistoryTask,
) -> Result<(), Error> {
    enqueue_at(transaction, task, system_time_ms()).await
}

/// Queues an event that no record causes, such as `recording.ready`, for the webhooks of a tenant.
pub(crate) async fn enqueue_worker_event(
    transaction: &mut Transaction,
    webhooks: &[WebhookSubscription],
    tenant: TenantName<&str>,
    call_id: &str,
    (event_type, data): (WebhookEventType, serde_json::Value),
    now_ms: u64,
) -> Result<(), Error> {
    let event = WorkerEvent { event_type, subject: call_id.to_owned(), at_ms: now_ms, data };
    enqueue_worker_events(transaction, webhooks, tenant, vec![event]).await
}

/// Queues any number of events like [`enqueue_worker_event`], with a few statements per webhook.
pub(crate) async fn enqueue_worker_events(
    transaction: &mut Transaction,
    webhooks: &[WebhookSubscription],
    tenant: TenantName<&str>,
    events: Vec<WorkerEvent>,
) -> Result<(), Error> {
    for webhook in in_lock_order(webhooks) {
        let is_subscribed = |event: &&WorkerEvent| {
            TenantName::new(&webhook.tenant) == tenant
                && webhook.events.iter().any(|name| name == event.event_type.name())
        };
        let subscribed = events.iter().filter(is_subscribed).collect();
        let accepted = queue_filter::accepted_events(transaction, webhook, subscribed).await?;
        let to_event = |WorkerEvent { event_type, subject, at_ms, data }: &WorkerEvent| {
            Event::from_worker(*event_type, tenant, subject, data.clone(), *at_ms)
        };
        let subscribed: Vec<_> = accepted.into_iter().map(to_event).collect();
        if !subscribed.is_empty() {
            enqueue_for(transaction, webhook, &subscribed, system_time_ms()).await?;
        }
    }
    Ok(())
}

/// Sorts webhooks in the order in which all transactions lock them, which prevents deadlocks.
/// Workers of every release must agree on it, so it is the order of the stored names.
fn in_lock_order(webhooks: &[WebhookSubscription]) -> Vec<&WebhookSubscription> {
    let mut sorted: Vec<_> = webhooks.iter().collect();
    sorted.sort_by_key(|webhook| {
        (TenantName::new(&webhook.tenant).display_name(), webhook.name.as_str())
    });
    sorted
}

async fn enqueue_at(
    transaction: &mut Transaction,
    task: &StoreHistoryTask,
    now_ms: u64,
) -> Result<(), Error> {
    for webhook in in_lock_order(&task.subscriptions) {
        let tenant = TenantName::new(&webhook.tenant);
        let records = task
            .records
            .iter()
            .filter(|record| api_types::audit_subject::tenant_of(record) == Some(tenant))
            .filter(|record| record.at_ms >= webhook.created_ms)
            .filter(|record| queue_filter::accepts_record(webhook, record));
        let events: Vec<_> = records.filter_map(|it| Event::of(it, &webhook.events)).collect();
        if !events.is_empty() {
            enqueue_for(transaction, webhook, &events, now_ms).await?;
        }
    }
    Ok(())
}

async fn enqueue_for(
    transaction: &mut Transaction,
    webhook: &WebhookSubscription,
    events: &[Event],
    now_ms: u64,
) -> Result<(), Error> {
    let mut row = WebhookRow::lock_or_create(transaction, webhook).await?;
    let keys = events.iter().map(|event| row.ordering_key(&event.subject)).collect();
    let mut busy_keys = keys_in_progress(transaction, keys).await?;

    let (mut deliveries, mut seen) = (Vec::new(), HashMap::new());
    for event in events {
        let id = row.add_delivery();
        let repeats = seen.entry(event.identity()).and_modify(|repeats| *repeats += 1).or_insert(0);
        let key = row.ordering_key(&event.subject);
        let state = if busy_keys.insert(key.clone()) { "pending" } else { "blocked" };
        deliveries.push(vec![
            ("delivery_id", id.into()),
            ("webhook_id", row.id.into()),
            ("ordering_key", key.into()),
            (
                "message_id",
                message_id::new(webhook, &event.subject, event.identity(), *repeats).into(),
            ),
            ("event_type", event.event_type.name().into()),
            ("call_id", event.call_id().into()),
            ("body", event.body.as_str().into()),
            ("state", state.into()),
            ("occurred_at", Value::Time(event.occurred_ms)),
            ("queued_at", Value::Time(now_ms)),
            ("due_at", Value::Time(now_ms)),
        ]);
    }
    transaction.insert("webhook_deliveries", deliveries, "").await?;
    row.save(transaction).await
}

/// Returns those of the ordering keys that have an event which is pending, retrying or being sent.
async fn keys_in_progress(
    transaction: &mut Transaction,
    keys: BTreeSet<String>,
) -> Result<BTreeSet<String>, Error> {
    // These three states are neighbours in the index.
    let sql = "SELECT ordering_key FROM webhook_deliveries
        WHERE ordering_key = $1 AND state BETWEEN 'pending' AND 'sending' ORDER BY state LIMIT 1";
    let keys = keys.into_iter().map(|key| vec![key.into()]).collect();
    transaction.fetch_each(sql, keys).await.map(BTreeSet::from_iter)
}

/// Restores the ordering invariant after these deliveries were replayed or finished: for each of their
/// ordering keys that has no event in progress, the earliest blocked event becomes pending.
async fn unblock(transaction: &mut Transaction, changed: &[i64]) -> Result<(), Error> {
    for changed in changed.chunks(BATCH_ROWS) {
        // With `state = 'blocked'`, PostgreSQL could scan the primary key for its order instead.
        let sql = format!(
            "SELECT (SELECT delivery_id FROM webhook_deliveries
                     WHERE ordering_key = changed.ordering_key
                       AND state BETWEEN 'blocked' AND 'blocked'
                     ORDER BY state, delivery_id LIMIT 1)
             FROM (SELECT DISTINCT ordering_key FROM webhook_deliveries
                   WHERE delivery_id IN {}) AS changed
             WHERE (SELECT COUNT(*) FROM webhook_deliveries
                    WHERE ordering_key = changed.ordering_key
                      AND state IN ('pending', 'sending', 'retrying')) = 0",
            id_list(changed)
        );
        let next: Vec<Option<i64>> = transaction.fetch_all(&sql, &[]).await?;
        let next: Vec<i64> = next.into_iter().flatten().collect();
        update(transaction, &next, "state = 'pending'", &[]).await?;
    }
    Ok(())
}

/// Applies an SQL `SET` list to these deliveries.
async fn update(
    transaction: &mut Transaction,
    ids: &[i64],
    assignments: &str,
    params: &[Value],
) -> Result<(), Error> {
    for ids in ids.chunks(BATCH_ROWS) {
        let ids = id_list(ids);
        let sql = format!("UPDATE webhook_deliveries SET {assignments} WHERE delivery_id IN {ids}");
        transaction.defer(&sql, params).await?;
    }
    Ok(())
}

/// Returns an SQL expression for the earliest `due_at` among the deliveries in `state` of the webhook
/// that the outer query calls `webhooks`.
fn earliest_due(state: &str) -> String {
    format!(
        "(SELECT MIN(due_at) FROM webhook_deliveries
          WHERE webhook_id = webhooks.webhook_id AND state = '{state}')"
    )
}

#[cfg(test)]
mod tests;
