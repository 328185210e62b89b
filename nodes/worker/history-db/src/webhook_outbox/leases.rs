//! Leases due events to the workers that send them, and records the outcomes of their attempts.

use std::collections::BTreeMap;

use api_types::TenantName;
use api_types::v1::{WebhookList, WebhookSubscription, journal_total};

use super::{
    delivery_log::status_of,
    earliest_due,
    retry_policy::{DeliveryTimes, EndpointHealth, EndpointResponse},
    unblock, update,
    webhook_row::WebhookRow,
};
use crate::{Database, Error, Transaction, Value, statement::id_list};

/// The limits within which a worker takes events.
#[derive(Debug, Clone, Copy)]
pub struct ClaimLimits {
    /// How long no other worker sends a claimed event.
    pub lease_ms: u64,
    /// The webhook's `concurrency_max`, which applies to all workers together.
    pub concurrency_max: u32,
}

sql_row! {
    /// Identifies one attempt. Its outcome is ignored once another attempt has started.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub struct Lease {
        delivery_id: i64,
        attempt: i64 = "attempts",
    }

    /// An event that a worker must send now.
    #[derive(Debug, Clone)]
    pub struct ClaimedDelivery {
        /// The lease to return with the outcome.
        pub lease: Lease,
        /// The value of the `webhook-id` header.
        pub message_id: String,
        /// The request's JSON body.
        pub body: String,
    }
}

/// The result of sending a claimed event.
#[derive(Debug, Clone)]
pub struct AttemptOutcome {
    /// The lease of the claimed event.
    pub lease: Lease,
    /// How the endpoint responded.
    pub response: EndpointResponse,
}

sql_row! {
    /// A delivery in the state `sending`.
    struct LeasedDelivery {
        delivery_id: i64,
        attempt: i64 = "attempts",
        expires_ms: u64 as Time = "due_at",
        times: DeliveryTimes,
    }
}

type LeasedDeliveries = BTreeMap<i64, LeasedDelivery>;

impl Database {
    /// Lists the webhooks from which `record_and_claim` would now return an event.
    ///
    /// # Errors
    /// Fails if the database is unavailable.
    #[async_macros::boxed]
    pub async fn due_webhooks(&self, now_ms: u64) -> Result<WebhookList, Error> {
        let [pending, retrying, sending] = ["pending", "retrying", "sending"].map(earliest_due);
        let sql = format!(
            "SELECT @columns FROM webhooks
             WHERE backlog > 0 AND NOT disabled AND (paused_until IS NULL OR paused_until <= $1)
               AND ({pending} IS NOT NULL OR {retrying} <= $1 OR {sending} <= $1)
               AND concurrency > (SELECT COUNT(*) FROM webhook_deliveries
                   WHERE webhook_id = webhooks.webhook_id AND state = 'sending' AND due_at > $1)"
        );
        let rows = self.fetch_status(&sql, &[Value::Time(now_ms)]).await?;
        Ok(WebhookList { webhooks: rows.into_iter().map(status_of).collect() })
    }

    /// Records the outcomes of attempts. If `limits` is set, it then leases the events that may be
    /// sent now. `clock` returns Unix milliseconds, and is read after any wait for the database.
    ///
    /// # Errors
    /// Fails if the database is unavailable. The attempts are then repeated when their leases expire.
    #[async_macros::boxed]
    pub async fn record_and_claim(
        &self,
        webhook: &WebhookSubscription,
        outcomes: &[AttemptOutcome],
        limits: Option<ClaimLimits>,
        clock: &(dyn Fn() -> u64 + Sync),
    ) -> Result<Vec<ClaimedDelivery>, Error> {
        // A database that has gone back in time can hold events of people who have been erased.
        let mut transaction = match limits {
            Some(_) => self.begin_checked(TenantName::new(&webhook.tenant)).await?,
            None => self.begin().await?,
        };
        let Some(mut row) = WebhookRow::lock(&mut transaction, webhook).await? else {
            return Ok(Vec::new());
        };
        let (now_ms, before) = (clock(), row.clone());
        let mut leased = leased_deliveries(&mut transaction, row.id).await?;
        record(&mut transaction, &mut row, &mut leased, outcomes, now_ms).await?;
        let mut claimed = Vec::new();
        if let Some(limits) = limits {
            row.health.concurrency = row.health.concurrency.min(limits.concurrency_max.max(1));
            let due = choose_due(&mut transaction, &row, &leased, now_ms).await?;
            claimed = lease(&mut transaction, &due, now_ms, limits.lease_ms).await?;
        }
        if row != before {
            row.save(&mut transaction).await?;
        }
        transaction.commit().await?;
        Ok(claimed)
    }

    /// Forgets a webhook's failures, including HTTP status 410, and makes its retries due.
    ///
    /// # Errors
    /// Fails if the database is unavailable.
    #[async_macros::boxed]
    pub async fn enable_webhook(
        &self,
        webhook: &WebhookSubscription,
        now_ms: u64,
    ) -> Result<(), Error> {
        let tenant = TenantName::new(&webhook.tenant);
        let mut transaction = self.begin_for(tenant).await?;
        let Some(mut row) = WebhookRow::lock(&mut transaction, webhook).await? else {
            return Ok(());
        };
        transaction.count(tenant, journal_total::Kind::WebhookCommands, &webhook.name, 1);
        let last_success_ms = row.health.last_success_ms;
        row.health = EndpointHealth { last_success_ms, ..EndpointHealth::default() };
        row.save(&mut transaction).await?;
        let sql = "UPDATE webhook_deliveries SET due_at = $1
            WHERE webhook_id = $2 AND state = 'retrying' AND due_at > $1";
        transaction.execute(sql, &[Value::Time(now_ms), row.id.into()]).await?;
        transaction.commit().await
    }
}

async fn leased_deliveries(
    transaction: &mut Transaction,
    webhook_id: i64,
) -> Result<LeasedDeliveries, Error> {
    let sql = "SELECT @columns FROM webhook_deliveries
        WHERE webhook_id = $1 AND state = 'sending' ORDER BY due_at";
    let rows: Vec<LeasedDelivery> = transaction.fetch_all(sql, &[webhook_id.into()]).await?;
    Ok(rows.into_iter().map(|row| (row.delivery_id, row)).collect())
}

/// Stores the outcomes whose leases are still current, and removes them from `leased`.
async fn record(
    transaction: &mut Transaction,
    row: &mut WebhookRow,
    leased: &mut LeasedDeliveries,
    outcomes: &[AttemptOutcome],
    now_ms: u64,
) -> Result<(), Error> {
    // Outcomes that store the same values share one statement.
    let (mut updates, mut finished) = (BTreeMap::<_, Vec<i64>>::new(), Vec::new());
    for AttemptOutcome { lease, response } in outcomes {
        let current = leased.get(&lease.delivery_id).filter(|it| it.attempt == lease.attempt);
        let Some(times) = current.map(|delivery| delivery.times) else { continue };
        leased.remove(&lease.delivery_id);
        let (state, due_ms) = if response.error.is_none() {
            row.health.record_success(times);
            ("delivered", now_ms)
        } else {
            let retry_ms = row.health.record_failure(response, times, now_ms);
            retry_ms.map_or(("failed", now_ms), |retry_ms| ("retrying", retry_ms))
        };
        if state != "retrying" {
            finished.push(lease.delivery_id);
        }
        let values = (state, due_ms, response.status, response.error.clone());
        updates.entry(values).or_default().push(lease.delivery_id);
    }
    for ((state, due_ms, status, error), ids) in updates {
        let params =
            [state.into(), Value::Time(due_ms), status.map(i64::from).into(), error.into()];
        let assignments = "state = $1, due_at = $2, http_status = $3, error = $4";
        update(transaction, &ids, assignments, &params).await?;
    }
    row.change_backlog(0, finished.len());
    unblock(transaction, &finished).await
}

/// Chooses as many due deliveries as the endpoint may get now.
async fn choose_due(
    transaction: &mut Transaction,
    row: &WebhookRow,
    leased: &LeasedDeliveries,
    now_ms: u64,
) -> Result<Vec<i64>, Error> {
    let mut due: Vec<i64> =
        leased.iter().filter(|(_, it)| it.expires_ms <= now_ms).map(|(id, _)| *id).collect();
    let capacity = row.health.capacity(leased.len() - due.len(), now_ms);
    if capacity > due.len() {
        let wanted = capacity - due.len();
        let select = "SELECT delivery_id FROM webhook_deliveries WHERE webhook_id = $1";
        let order = format!("ORDER BY due_at, delivery_id LIMIT {wanted}");
        let sql = format!("{select} AND state = 'pending' {order}");
        let pending = transaction.fetch_all::<i64>(&sql, &[row.id.into()]).await?;
        let sql = format!("{select} AND state = 'retrying' AND due_at <= $2 {order}");
        let retries =
            transaction.fetch_all::<i64>(&sql, &[row.id.into(), Value::Time(now_ms)]).await?;
        // Retries and new events share the capacity. An open circuit breaker is probed with a new
        // event if there is one, because the endpoint may only be rejecting the earlier ones.
        let share = if row.health.is_breaker_open() { 0 } else { wanted.div_ceil(2) };
        let (first_retries, other_retries) = retries.split_at(share.min(retries.len()));
        due.extend([first_retries, &pending, other_retries].concat());
    }
    due.truncate(capacity);
    Ok(due)
}

async fn lease(
    transaction: &mut Transaction,
    ids: &[i64],
    now_ms: u64,
    lease_ms: u64,
) -> Result<Vec<ClaimedDelivery>, Error> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let sql = format!(
        "UPDATE webhook_deliveries SET state = 'sending', attempts = attempts + 1,
             last_attempt_at = $1, first_attempt_at = COALESCE(first_attempt_at, $1), due_at = $2
         WHERE delivery_id IN {} RETURNING @columns",
        id_list(ids)
    );
    let params = [Value::Time(now_ms), Value::Time(now_ms + lease_ms)];
    let mut claimed: Vec<ClaimedDelivery> = transaction.fetch_all(&sql, &params).await?;
    claimed.sort_by_key(|delivery| delivery.lease.delivery_id);
    Ok(claimed)
}
