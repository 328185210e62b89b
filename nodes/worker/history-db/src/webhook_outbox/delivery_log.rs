//! Reads the status of webhooks and their delivery logs, and replays logged events.

use api_types::TenantName;
use api_types::v1::{
    ListWebhookDeliveriesRequest, WebhookBatchResult, WebhookDelivery, WebhookDeliveryList,
    WebhookDeliveryState, WebhookList, WebhookReplayBatch, WebhookState, WebhookStatus,
    WebhookSubscription, journal_total,
};

use super::{BATCH_ROWS, earliest_due, message_id, unblock, webhook_row::WebhookRow};
use crate::{Database, Error, Value, columns::unsigned, statement::id_list};

/// Maximum number of log rows that one batch of a replay examines.
const REPLAY_SCAN_ROWS: i64 = 100_000;

sql_row! {
    pub(super) struct StatusRow {
        tenant: TenantName,
        name: String,
        created_ms: u64 as Wrapping,
        backlog: i64,
        disabled: bool,
        last_error: Option<String>,
        last_success_ms: u64 as OrDefault<Time> = "last_success_at",
    }

    struct BacklogRow {
        status: StatusRow,
        pending_ms: Option<u64> as Time = COMPUTED,
        blocked_ms: Option<u64> as Time = COMPUTED,
        attempted_ms: Option<u64> as Time = COMPUTED,
    }

    impl WebhookDelivery {
        id: String = "message_id",
        event: String = "event_type",
        call_id: String as OrDefault,
        occurred_ms: u64 as Time = "occurred_at",
        state: i32 as WebhookDeliveryState,
        attempts: u32,
        last_attempt_ms: u64 as OrDefault<Time> = "last_attempt_at",
        http_status: u32 as OrDefault,
        error: String as OrDefault,
        next_attempt_ms: u64 as OrDefault<Time> = "CASE WHEN state = 'retrying' THEN due_at END",
        body: String,
    }

    struct LogRow { delivery_id: i64, delivery: WebhookDelivery }
}

column_type! {
    i32 as WebhookDeliveryState,
    parse("a state", |word| {
        WebhookDeliveryState::WORDS.iter().find(|it| it.word == word).map(|it| it.value)
    })
}

impl Database {
    /// Returns the status of every webhook that has had an event, including deleted webhooks whose
    /// rows still exist.
    ///
    /// # Errors
    /// Fails if the database is unavailable.
    #[async_macros::boxed]
    pub async fn webhook_statuses(&self) -> Result<WebhookList, Error> {
        // The `due_at` of an event that has had no attempt is the time at which it was queued.
        let sql = format!(
            "SELECT @columns, {} AS pending_ms, {} AS blocked_ms,
                 (SELECT MIN(queued_at) FROM webhook_deliveries
                  WHERE webhook_id = webhooks.webhook_id AND state IN ('sending', 'retrying'))
                 AS attempted_ms
             FROM webhooks",
            earliest_due("pending"),
            earliest_due("blocked"),
        );
        let status = |row: BacklogRow| {
            let queued = [row.pending_ms, row.blocked_ms, row.attempted_ms].into_iter().flatten();
            let oldest_queued_ms = queued.min().unwrap_or_default();
            let last_success_ms = row.status.last_success_ms;
            WebhookStatus { last_success_ms, oldest_queued_ms, ..status_of(row.status) }
        };
        Ok(WebhookList {
            webhooks: self.fetch_all(&sql, &[]).await?.into_iter().map(status).collect(),
        })
    }

    /// Returns one page of a webhook's deliveries, newest first. The node has validated `request`.
    ///
    /// # Errors
    /// Fails if the database is unavailable.
    #[async_macros::boxed]
    pub async fn webhook_deliveries(
        &self,
        webhook: &WebhookSubscription,
        request: &ListWebhookDeliveriesRequest,
    ) -> Result<WebhookDeliveryList, Error> {
        let Some(row) = WebhookRow::read(self, webhook).await? else {
            return Ok(WebhookDeliveryList::default());
        };
        let (first, last) = row.delivery_ids().into_inner();
        let last = request.page_token.parse().map_or(last, |number| row.delivery_id(number));
        let state = request.state();
        // Each filter has its own index. `+ 0` keeps the planner from scanning the primary key.
        let (id, mut filter, params) = match state {
            _ if !request.call_id.is_empty() => {
                let key = row.ordering_key(&request.call_id);
                ("delivery_id + 0", "AND ordering_key = $1".to_owned(), vec![key.into()])
            }
            WebhookDeliveryState::Unspecified | WebhookDeliveryState::Delivered => {
                ("delivery_id", String::new(), Vec::new())
            }
            _ => ("delivery_id + 0", format!("AND webhook_id = {}", row.id), Vec::new()),
        };
        if state != WebhookDeliveryState::Unspecified {
            filter = format!("{filter} AND state = '{}'", state.word());
        }
        let size = request.page_size as usize;
        let sql = format!(
            "SELECT @columns FROM webhook_deliveries WHERE delivery_id IN (
                 SELECT delivery_id FROM webhook_deliveries
                 WHERE {id} BETWEEN {first} AND {last} {filter} ORDER BY {id} DESC LIMIT {})
             ORDER BY delivery_id DESC",
            size + 1
        );
        let rows: Vec<LogRow> = self.fetch_all(&sql, &params).await?;
        let next = rows.get(size).map(|next| WebhookRow::number_of(next.delivery_id).to_string());
        Ok(WebhookDeliveryList {
            deliveries: rows.into_iter().take(size).map(|row| row.delivery).collect(),
            next_page_token: next.unwrap_or_default(),
        })
    }

    /// Queues the next batch of the selected finished deliveries again, oldest first.
    ///
    /// # Errors
    /// Fails if the database is unavailable.
    #[async_macros::boxed]
    pub async fn replay_webhook(
        &self,
        webhook: &WebhookSubscription,
        batch: &WebhookReplayBatch,
        now_ms: u64,
    ) -> Result<WebhookBatchResult, Error> {
        let Some(row) = WebhookRow::read(self, webhook).await? else {
            return Ok(WebhookBatchResult::default());
        };
        // The search runs before the webhook is locked, so that it delays no delivery.
        let (selected, examined) = self.select_for_replay(&row, batch).await?;
        let result = WebhookBatchResult {
            count: 0,
            has_more: examined < *row.delivery_ids().end(),
            cursor: WebhookRow::number_of(examined).cast_unsigned(),
        };
        if selected.is_empty() {
            return Ok(result);
        }
        let tenant = TenantName::new(&webhook.tenant);
        let mut transaction = self.begin_for(tenant).await?;
        let Some(mut row) = WebhookRow::lock(&mut transaction, webhook).await? else {
            return Ok(WebhookBatchResult::default());
        };
        let sql = format!(
            "UPDATE webhook_deliveries
             SET state = 'blocked', queued_at = $1, due_at = $1, first_attempt_at = NULL
             WHERE delivery_id IN {} AND state IN ('delivered', 'failed') RETURNING delivery_id",
            id_list(&selected)
        );
        let replayed = transaction.fetch_all::<i64>(&sql, &[Value::Time(now_ms)]).await?;
        unblock(&mut transaction, &replayed).await?;
        row.change_backlog(replayed.len(), 0);
        transaction.count(tenant, journal_total::Kind::WebhookCommands, &webhook.name, 1);
        row.save(&mut transaction).await?;
        transaction.commit().await?;
        Ok(WebhookBatchResult { count: replayed.len() as u64, ..result })
    }

    /// Returns the next deliveries to replay, and the ID up to which the log has been examined.
    async fn select_for_replay(
        &self,
        row: &WebhookRow,
        batch: &WebhookReplayBatch,
    ) -> Result<(Vec<i64>, i64), Error> {
        let (request, end) = (batch.request.clone().unwrap_or_default(), *row.delivery_ids().end());
        let select = "SELECT delivery_id FROM webhook_deliveries WHERE";
        if !request.id.is_empty() {
            let key = row.ordering_key(message_id::subject_of(&request.id));
            let sql = format!("{select} ordering_key = $1 AND message_id = $2");
            return Ok((self.fetch_all::<i64>(&sql, &[key.into(), request.id.into()]).await?, end));
        }
        let after = row.delivery_id(batch.cursor.cast_signed());
        let sql = format!("{select} delivery_id > {after} ORDER BY delivery_id LIMIT 1");
        let first = self.fetch_optional(&sql, &[]).await?.unwrap_or(i64::MAX);
        let last = first.saturating_add(REPLAY_SCAN_ROWS).min(end);
        let states = if request.failed { "'failed'" } else { "'delivered', 'failed'" };
        let sql = format!(
            "{select} delivery_id BETWEEN {first} AND {last} AND state IN ({states})
             AND occurred_at >= $1 AND due_at <= $2 ORDER BY delivery_id LIMIT {BATCH_ROWS}"
        );
        let params = [Value::Time(request.from_ms), Value::Time(batch.started_ms)];
        let selected = self.fetch_all::<i64>(&sql, &params).await?;
        let examined = selected.get(BATCH_ROWS - 1).copied().unwrap_or(last);
        Ok((selected, examined))
    }
}

pub(super) fn status_of(row: StatusRow) -> WebhookStatus {
    let StatusRow { tenant, name, created_ms, backlog, disabled, last_error, .. } = row;
    let (state, error) = match last_error {
        _ if disabled => {
            let advice = format!("run `cordctl webhook enable {name}` to resume");
            (
                WebhookState::Disabled,
                format!("the endpoint returned HTTP status 410 Gone; {advice}"),
            )
        }
        Some(error) if backlog > 0 => (WebhookState::Failing, error),
        _ => (WebhookState::Active, String::new()),
    };
    WebhookStatus {
        tenant: tenant.wire_name().to_owned(),
        name,
        created_ms,
        state: state.into(),
        error,
        backlog: unsigned(backlog),
        ..WebhookStatus::default()
    }
}
