//! Gives up on expired deliveries, and deletes old log rows, the rows of deleted webhooks and the
//! events of erased calls. Each transaction changes a bounded number of rows.

use std::collections::BTreeSet;

use api_types::TenantName;
use api_types::v1::{WebhookBatchResult, WebhookCleanup};

use super::{
    BATCH_ROWS, earliest_due,
    retry_policy::{HOUR_MS, RETRY_PERIOD_MS},
    unblock, update,
    webhook_row::WebhookRow,
};
use crate::{Database, Error, Transaction, Value};

/// How long a delivered or failed event stays in the log.
const LOG_RETENTION_MS: u64 = 7 * 24 * HOUR_MS;
/// How long after its retry period an event is given up without a last attempt. The delay lets the
/// events that were blocked by a failed one have their turn.
const EXPIRY_DELAY_MS: u64 = HOUR_MS;
/// Maximum number of webhooks that one task cleans up.
const WEBHOOKS_MAX: usize = 20;

sql_row! {
    struct CleanupRow {
        webhook_id: i64,
        tenant: TenantName,
        name: String,
        created_ms: u64 as Wrapping,
        old_rows: u64 = COMPUTED,
    }

    pub(crate) struct LoggedEvent {
        pub(crate) delivery_id: i64,
        pub(crate) occurred_ms: u64 as Time = "occurred_at",
        pub(crate) body: String,
    }
}

impl Database {
    /// Cleans up one batch of rows. The result counts the deliveries that were given up.
    ///
    /// # Errors
    /// Fails if the database is unavailable.
    #[async_macros::boxed]
    pub async fn clean_up_webhooks(
        &self,
        cleanup: &WebhookCleanup,
        now_ms: u64,
    ) -> Result<WebhookBatchResult, Error> {
        let expired_ms = now_ms.saturating_sub(RETRY_PERIOD_MS + EXPIRY_DELAY_MS);
        let old_ms = now_ms.saturating_sub(LOG_RETENTION_MS);
        let mut result = WebhookBatchResult::default();
        let mut webhooks = self.webhooks_to_clean(cleanup, expired_ms, old_ms).await?;
        result.has_more = webhooks.len() > WEBHOOKS_MAX;
        webhooks.truncate(WEBHOOKS_MAX);
        for (id, is_deleted) in webhooks {
            let mut transaction = self.begin().await?;
            let Some(mut row) = WebhookRow::lock_by_id(&mut transaction, id).await? else {
                continue;
            };
            if is_deleted {
                result.has_more |= delete_webhook(&mut transaction, &row).await?;
            } else {
                let given_up = give_up(&mut transaction, &mut row, expired_ms, now_ms).await?;
                result.count += given_up as u64;
                result.has_more |= given_up >= BATCH_ROWS;
                result.has_more |= delete_log(&mut transaction, id, old_ms).await?;
            }
            transaction.commit().await?;
        }
        Ok(result)
    }

    /// Returns the ID of each webhook that has rows to clean up, and whether it has been deleted.
    async fn webhooks_to_clean(
        &self,
        cleanup: &WebhookCleanup,
        expired_ms: u64,
        old_ms: u64,
    ) -> Result<Vec<(i64, bool)>, Error> {
        let [blocked, pending, delivered, failed] =
            ["blocked", "pending", "delivered", "failed"].map(earliest_due);
        let sql = format!(
            "SELECT @columns, CASE
                 WHEN {blocked} < $1 OR {pending} < $1 OR {delivered} < $2 OR {failed} < $2 THEN 1
                 ELSE (SELECT COUNT(*) FROM webhook_deliveries WHERE webhook_id = webhooks.webhook_id
                       AND state IN ('sending', 'retrying') AND queued_at < $1) END AS old_rows
             FROM webhooks"
        );
        let rows: Vec<CleanupRow> =
            self.fetch_all(&sql, &[Value::Time(expired_ms), Value::Time(old_ms)]).await?;
        let existing = cleanup.existing.iter();
        let existing: BTreeSet<_> = existing
            .map(|it| (TenantName::new(&it.tenant), it.name.as_str(), it.created_ms))
            .collect();
        let webhooks = rows.iter().filter_map(|row| {
            let created_ms = row.created_ms;
            let is_deleted = created_ms < cleanup.as_of_ms
                && !existing.contains(&(row.tenant.as_ref(), row.name.as_str(), created_ms));
            (is_deleted || row.old_rows > 0).then_some((row.webhook_id, is_deleted))
        });
        Ok(webhooks.collect())
    }
}

/// Deletes a batch of a tenant's log rows that finished before `before_ms`. Returns whether more
/// remain.
pub(crate) async fn expire(
    transaction: &mut Transaction,
    tenant: TenantName<&str>,
    before_ms: u64,
) -> Result<bool, Error> {
    let mut has_more = false;
    for row in lock_webhooks_of(transaction, tenant).await? {
        has_more |= delete_log(transaction, row.id, before_ms).await?;
    }
    Ok(has_more)
}

/// Deletes the call, disposition and voicemail events of a tenant's calls, whether or not they have
/// been sent. Returns their number.
pub(crate) async fn erase_calls(
    transaction: &mut Transaction,
    tenant: TenantName<&str>,
    call_ids: &[String],
) -> Result<u64, Error> {
    let mut erased = 0;
    for mut row in lock_webhooks_of(transaction, tenant).await? {
        for call_ids in call_ids.chunks(BATCH_ROWS) {
            let keys: Vec<Value> = call_ids.iter().map(|id| row.ordering_key(id).into()).collect();
            let placeholders: Vec<_> = (1..=keys.len()).map(|at| format!("${at}")).collect();
            let sql = format!(
                "DELETE FROM webhook_deliveries WHERE ordering_key IN ({}) RETURNING state",
                placeholders.join(",")
            );
            let states: Vec<String> = transaction.fetch_all(&sql, &keys).await?;
            let unfinished =
                states.iter().filter(|it| !matches!(it.as_str(), "delivered" | "failed"));
            row.change_backlog(0, unfinished.count());
            erased += states.len() as u64;
        }
        row.save(transaction).await?;
    }
    Ok(erased)
}

/// Locks a tenant's webhooks, and returns the events of a call.
pub(crate) async fn events_of_call(
    transaction: &mut Transaction,
    tenant: TenantName<&str>,
    call_id: &str,
) -> Result<Vec<LoggedEvent>, Error> {
    let webhooks = lock_webhooks_of(transaction, tenant).await?;
    let keys = webhooks.iter().map(|row| vec![row.ordering_key(call_id).into()]).collect();
    let sql = "SELECT @columns FROM webhook_deliveries WHERE ordering_key = $1";
    transaction.fetch_each(sql, keys).await
}

/// Locks a tenant's webhooks in the same order as `enqueue`.
async fn lock_webhooks_of(
    transaction: &mut Transaction,
    tenant: TenantName<&str>,
) -> Result<Vec<WebhookRow>, Error> {
    let sql = "SELECT webhook_id FROM webhooks WHERE tenant = $1 ORDER BY name, webhook_id";
    let mut rows = Vec::new();
    for id in transaction.fetch_all(sql, &[tenant.into()]).await? {
        rows.extend(WebhookRow::lock_by_id(transaction, id).await?);
    }
    Ok(rows)
}

/// Gives up on a batch of the deliveries that were queued before `expired_ms`, and returns how many.
/// An endpoint that is down or disabled gets too few attempts for its events to fail on their own.
async fn give_up(
    transaction: &mut Transaction,
    row: &mut WebhookRow,
    expired_ms: u64,
    now_ms: u64,
) -> Result<usize, Error> {
    let mut expired = Vec::new();
    for condition in [
        "state = 'blocked' AND due_at < $2",
        "state = 'pending' AND due_at < $2",
        "state = 'retrying' AND queued_at < $2",
        "state = 'sending' AND queued_at < $2",
    ] {
        let sql = format!(
            "SELECT delivery_id FROM webhook_deliveries WHERE webhook_id = $1 AND {condition}
             ORDER BY due_at LIMIT {BATCH_ROWS}"
        );
        let params = [row.id.into(), Value::Time(expired_ms)];
        expired.extend(transaction.fetch_all::<i64>(&sql, &params).await?);
    }
    let assignments =
        "state = 'failed', due_at = $1, error = COALESCE(error, 'not sent within three days')";
    update(transaction, &expired, assignments, &[Value::Time(now_ms)]).await?;
    unblock(transaction, &expired).await?;
    row.change_backlog(0, expired.len());
    row.save(transaction).await?;
    Ok(expired.len())
}

/// Deletes a batch of the log rows that finished before `before_ms`. Returns whether more remain.
async fn delete_log(
    transaction: &mut Transaction,
    webhook_id: i64,
    before_ms: u64,
) -> Result<bool, Error> {
    let mut has_more = false;
    for state in ["delivered", "failed"] {
        let selection = format!(
            "webhook_id = {webhook_id} AND state = '{state}' AND due_at < $1 ORDER BY due_at"
        );
        has_more |= delete_batch(transaction, &selection, &[Value::Time(before_ms)]).await?;
    }
    Ok(has_more)
}

/// Deletes a batch of a webhook's deliveries, and after the last one the webhook. Returns whether
/// more remain.
async fn delete_webhook(transaction: &mut Transaction, row: &WebhookRow) -> Result<bool, Error> {
    let (first, last) = row.delivery_ids().into_inner();
    let selection = format!("delivery_id BETWEEN {first} AND {last} ORDER BY delivery_id");
    let has_more = delete_batch(transaction, &selection, &[]).await?;
    if !has_more {
        transaction.execute("DELETE FROM webhooks WHERE webhook_id = $1", &[row.id.into()]).await?;
    }
    Ok(has_more)
}

/// Deletes the first deliveries of a selection, and returns whether the batch was full.
async fn delete_batch(
    transaction: &mut Transaction,
    selection: &str,
    params: &[Value],
) -> Result<bool, Error> {
    let limit = BATCH_ROWS as u64;
    Ok(transaction.delete_some("webhook_deliveries", selection, params, limit).await? == limit)
}

/// Blanks the text and the attachments in the events of one message of a conversation.
pub(crate) async fn erase_message(
    transaction: &mut Transaction,
    tenant: TenantName<&str>,
    conversation_id: &str,
    number: u32,
) -> Result<(), Error> {
    let blank = |data: &mut serde_json::Value| {
        let is_match = data["number"] == number && data["text"].is_string();
        if is_match {
            data["text"] = "".into();
            data["attachments"] = serde_json::json!([]);
        }
        is_match
    };
    rewrite_events(transaction, tenant, conversation_id, &blank).await
}

/// Blanks a former customer's name and addresses in the events of a conversation.
pub(crate) async fn erase_customer(
    transaction: &mut Transaction,
    tenant: TenantName<&str>,
    conversation_id: &str,
    email: &str,
) -> Result<(), Error> {
    let blank = |data: &mut serde_json::Value| {
        let is_match = data["customer"]["email"] == email;
        for field in ["address", "name", "email"].into_iter().filter(|_| is_match) {
            data["customer"][field] = "".into();
        }
        is_match
    };
    rewrite_events(transaction, tenant, conversation_id, &blank).await
}

/// Passes the data of each event of a conversation to `change`, and stores it if that returns true.
async fn rewrite_events(
    transaction: &mut Transaction,
    tenant: TenantName<&str>,
    conversation_id: &str,
    change: &(dyn Fn(&mut serde_json::Value) -> bool + Sync),
) -> Result<(), Error> {
    sql_row! { struct Delivery { delivery_id: i64, body: String } }

    for webhook in lock_webhooks_of(transaction, tenant).await? {
        let sql = "SELECT @columns FROM webhook_deliveries WHERE ordering_key = $1";
        let key = [webhook.ordering_key(conversation_id).into()];
        for Delivery { delivery_id, body } in transaction.fetch_all(sql, &key).await? {
            let mut event: serde_json::Value = serde_json::from_str(&body).unwrap_or_default();
            if !event.get_mut("data").is_some_and(change) {
                continue;
            }
            let sql = "UPDATE webhook_deliveries SET body = $2 WHERE delivery_id = $1";
            transaction.execute(sql, &[delivery_id.into(), event.to_string().into()]).await?;
        }
    }
    Ok(())
}
