//! Runs the webhook tasks. It sends the events that wait in the history database's outbox, and
//! records the outcome of each attempt there.

mod signed_request;

use std::{sync::Arc, time::Duration};

use api_types::worker_tasks::webhooks::Request;
use history_db::{
    Database,
    webhook_outbox::{self, AttemptOutcome, ClaimLimits, ClaimedDelivery, EndpointResponse},
};
use proto::v1::{
    TaskFailure, WebhookAttemptCounts, WebhookEndpoint, WebhookResult, WebhookSubscription,
    WebhookTask, WebhookTestResult, task_failure::Reason,
};
use serde_json::Value;
use telemetry::{Span, TraceSpanKind};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep_until, timeout},
};

use self::signed_request::SigningEndpoint;
use crate::{
    history_tasks::{database_failure, now_ms},
    http_transport::HttpTransport,
    outbound_http::OutboundHttpClient,
};

/// Maximum number of idle connections per host. A busy webhook would otherwise open a new
/// connection for most requests.
const IDLE_CONNECTIONS_MAX: usize = 256;
/// Minimum time between two transactions of a delivery task, so that each covers many attempts.
const TRANSACTION_INTERVAL: Duration = Duration::from_millis(20);
/// How often a delivery task looks for new events while none of its requests finishes.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a delivery's lease outlasts its request, which leaves time to record the outcome.
const LEASE_MARGIN: Duration = Duration::from_secs(5);

/// Runs the webhook tasks of one stream from a node.
pub(crate) struct WebhookSender {
    client: OutboundHttpClient,
    /// The port of this process's health server, which requests must not reach.
    own_port: Option<u16>,
}

impl WebhookSender {
    pub(crate) fn new(transport: &Arc<HttpTransport>, own_port: Option<u16>) -> Self {
        let client = OutboundHttpClient::with_idle_connections(transport, IDLE_CONNECTIONS_MAX);
        Self { client, own_port }
    }

    pub(crate) async fn run(
        &self,
        database: &Database,
        task: WebhookTask,
    ) -> Result<WebhookResult, TaskFailure> {
        let webhook = task.webhook.unwrap_or_default();
        let unsupported = || Reason::Temporary("upgrade the worker for this webhook task".into());
        let result = match Request::from(task.operation.ok_or_else(unsupported)?) {
            Request::ListDue(_, responder) => {
                database.due_webhooks(now_ms()).await.map(|due| responder.reply(due))
            }
            Request::ListStatus(_, responder) => {
                database.webhook_statuses().await.map(|all| responder.reply(all))
            }
            Request::Deliver(endpoint, responder) => {
                let sending = Duration::from_millis(endpoint.sending_ms.into());
                let endpoint = Arc::new(self.endpoint(endpoint)?);
                deliver(database, &webhook, &endpoint, sending).await.map(|it| responder.reply(it))
            }
            Request::Test(endpoint, responder) => {
                Ok(responder.reply(send_test_event(&webhook, &self.endpoint(endpoint)?).await))
            }
            Request::ListDeliveries(request, responder) => {
                database.webhook_deliveries(&webhook, &request).await.map(|it| responder.reply(it))
            }
            Request::Replay(batch, responder) => {
                let replayed = database.replay_webhook(&webhook, &batch, now_ms()).await;
                replayed.map(|batch| responder.reply(batch))
            }
            Request::Enable(_, responder) => {
                database.enable_webhook(&webhook, now_ms()).await.map(|()| responder.reply(()))
            }
            Request::CleanUp(cleanup, responder) => {
                database.clean_up_webhooks(&cleanup, now_ms()).await.map(|it| responder.reply(it))
            }
        };
        Ok(result.map_err(database_failure)?.into_inner())
    }

    fn endpoint(&self, endpoint: WebhookEndpoint) -> Result<SigningEndpoint, Reason> {
        SigningEndpoint::new(self.client.clone(), endpoint, self.own_port)
            .map_err(Reason::Permanent)
    }
}

/// Starts requests until nothing is due or `sending` has passed, and waits for all of them. If the
/// task is aborted, the leases of its requests expire and another task repeats them.
async fn deliver(
    database: &Database,
    webhook: &WebhookSubscription,
    endpoint: &Arc<SigningEndpoint>,
    sending: Duration,
) -> Result<WebhookAttemptCounts, history_db::Error> {
    let limits = ClaimLimits {
        lease_ms: millis(endpoint.timeout + LEASE_MARGIN),
        concurrency_max: endpoint.concurrency_max,
    };
    let (stop_at, mut counts) = (Instant::now() + sending, WebhookAttemptCounts::default());
    let (mut requests, mut outcomes) = (JoinSet::new(), Vec::<AttemptOutcome>::new());
    loop {
        let started = Instant::now();
        let limits = (started < stop_at).then_some(limits);
        for delivery in database.record_and_claim(webhook, &outcomes, limits, &now_ms).await? {
            requests.spawn(attempt(Arc::clone(endpoint), delivery));
        }
        for outcome in outcomes.drain(..) {
            match outcome.response.error {
                None => counts.succeeded += 1,
                Some(error) => (counts.failed, counts.last_error) = (counts.failed + 1, error),
            }
        }
        if requests.is_empty() {
            return Ok(counts);
        }
        sleep_until(started + TRANSACTION_INTERVAL).await;
        let wait = if limits.is_some() { POLL_INTERVAL } else { endpoint.timeout };
        let first = timeout(wait, requests.join_next()).await.ok().flatten();
        let finished = first.into_iter().chain(std::iter::from_fn(|| requests.try_join_next()));
        outcomes.extend(finished.flatten());
    }
}

async fn attempt(endpoint: Arc<SigningEndpoint>, delivery: ClaimedDelivery) -> AttemptOutcome {
    let response = post_traced(&endpoint, &delivery.message_id, delivery.body).await;
    AttemptOutcome { lease: delivery.lease, response }
}

/// Posts an event within the trace of its call, and adds `trace_id` to the body. The stored body
/// lacks that field, so that an event's ID does not depend on whether a worker traces.
async fn post_traced(endpoint: &SigningEndpoint, id: &str, mut body: String) -> EndpointResponse {
    let span = start_span(&body);
    span.set("cordboard.webhook", endpoint.name.as_str());
    if let (Some(context), Some(fields)) = (span.context(), body.strip_suffix('}')) {
        body = format!(r#"{fields},"trace_id":"{:032x}"}}"#, context.trace_id);
    }

    let response = span.scope(endpoint.post(id, body)).await;
    if let Some(error) = &response.error {
        span.fail(if response.status.is_some() { "bad-status" } else { "unreachable" }, error);
    }
    response
}

fn start_span(body: &str) -> Span {
    if !telemetry::is_tracing() {
        return Span::default();
    }
    let event: Value = serde_json::from_str(body).unwrap_or_default();
    let call = event["data"]["call_id"].as_str().and_then(|id| u64::from_str_radix(id, 16).ok());

    let span = Span::of_call(call.unwrap_or_default(), "webhook", TraceSpanKind::Internal);
    span.set("cordboard.event", event["type"].as_str().unwrap_or_default());
    span
}

async fn send_test_event(
    webhook: &WebhookSubscription,
    endpoint: &SigningEndpoint,
) -> WebhookTestResult {
    let ((id, body), started) = (webhook_outbox::test_event(webhook, now_ms()), Instant::now());
    let response = post_traced(endpoint, &id, body).await;
    WebhookTestResult {
        id,
        http_status: response.status.unwrap_or_default().into(),
        error: response.error.unwrap_or_default(),
        duration_ms: millis(started.elapsed()),
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
