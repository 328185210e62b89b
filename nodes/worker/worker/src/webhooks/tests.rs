//! Tests deliveries from a real outbox to endpoints on loopback.

use std::{collections::BTreeMap, net::SocketAddr, sync::Mutex};

use axum::{
    Router,
    http::{
        StatusCode,
        header::{LOCATION, RETRY_AFTER},
    },
    routing::post,
};
use history_db::testing::TestDatabase;
use proto::v1::{
    CallEventKind, CallEventRecord, HttpContext, ListWebhookDeliveriesRequest, Record,
    StoreHistoryTask, Webhook, WebhookDelivery, record, webhook_result::Kind,
    webhook_task::Operation,
};
use tokio::{sync::Barrier, time::sleep};

use super::*;
use crate::test_servers::{direct_transport, listen, serve};

const KEY: &str = "whsec_YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFh";

/// A webhook in a tenant of its own, which also has a cluster ID and thus a cursor of its own.
#[derive(Clone)]
struct TestWebhook {
    database: Database,
    sender: Arc<WebhookSender>,
    webhook: WebhookSubscription,
    endpoint: WebhookEndpoint,
    batches: u64,
}

impl TestWebhook {
    fn new(database: &Database, server: SocketAddr, path: &str) -> Self {
        let (tenant, name) = (path.to_owned(), "crm".to_owned());
        let events = vec!["call.offered".to_owned()];
        let document = Webhook {
            url: format!("http://{server}/{path}"),
            secret: "key".into(),
            timeout_seconds: 30,
            concurrency_max: 200,
            ..Webhook::default()
        };
        let secrets = BTreeMap::from([("key".to_owned(), KEY.to_owned())]);
        let context = Some(HttpContext { secrets, ..HttpContext::default() });
        Self {
            database: database.clone(),
            sender: Arc::new(WebhookSender::new(&direct_transport(), None)),
            webhook: WebhookSubscription {
                tenant,
                name,
                created_ms: 1,
                events,
                queues: Vec::new(),
            },
            endpoint: WebhookEndpoint {
                document: Some(document),
                context,
                authorization: None,
                sending_ms: 60_000,
            },
            batches: 0,
        }
    }

    /// Stores one event for each of these call IDs, through the same transaction as the export.
    async fn store(&mut self, calls: impl Iterator<Item = u64>) {
        let record = |call| {
            let kind = CallEventKind::Offered.into();
            let event =
                CallEventRecord { call, kind, caller: now_ms().to_string(), ..Default::default() };
            let (tenant, kind) =
                (self.webhook.tenant.clone(), Some(record::Kind::CallEvent(event)));
            Record { at_ms: now_ms(), tenant, kind, ..Record::default() }
        };
        let task = StoreHistoryTask {
            cluster: self.webhook.tenant.clone(),
            previous_cursor: Some(self.batches)
                .filter(|it| *it > 0)
                .map(|it| it.to_string())
                .unwrap_or_default(),
            cursor: (self.batches + 1).to_string(),
            records: calls.map(record).collect(),
            subscriptions: vec![self.webhook.clone()],
            ..StoreHistoryTask::default()
        };
        self.batches += 1;
        assert_eq!(Box::pin(self.database.store(&task)).await.as_ref(), Ok(&task.cursor));
    }

    async fn run(&self, operation: Operation) -> Option<Kind> {
        let task = WebhookTask { webhook: Some(self.webhook.clone()), operation: Some(operation) };
        Box::pin(self.sender.run(&self.database, task)).await.expect("the task succeeds").kind
    }

    async fn deliver(&self) -> WebhookAttemptCounts {
        match self.run(Operation::Deliver(self.endpoint.clone())).await {
            Some(Kind::Attempts(counts)) => counts,
            other => panic!("unexpected result: {other:?}"),
        }
    }

    async fn latest_delivery(&self) -> WebhookDelivery {
        let request = ListWebhookDeliveriesRequest { page_size: 1, ..Default::default() };
        match self.run(Operation::ListDeliveries(request)).await {
            Some(Kind::Deliveries(mut list)) => list.deliveries.remove(0),
            other => panic!("unexpected result: {other:?}"),
        }
    }
}

#[tokio::test]
async fn only_a_2xx_response_from_an_allowed_address_succeeds() {
    let server = serve(
        Router::new()
            .route("/large", post(|| async { vec![b'x'; 2 << 20] }))
            .route(
                "/moved",
                post(|| async { (StatusCode::TEMPORARY_REDIRECT, [(LOCATION, "/large")]) }),
            )
            .route(
                "/busy",
                post(|| async { (StatusCode::TOO_MANY_REQUESTS, [(RETRY_AFTER, "600")]) }),
            ),
    )
    .await;
    let (_never_accepts, silent) = listen().await;
    let test = TestDatabase::sqlite();
    let database = test.open();
    let mut denied = TestWebhook::new(&database, server, "denied");
    denied.endpoint.context.get_or_insert_default().deny = vec!["127.0.0.1".into()];
    let mut hanging = TestWebhook::new(&database, silent, "hanging");
    hanging.endpoint.document.get_or_insert_default().timeout_seconds = 1;
    for (mut webhook, status, error, delay_min_ms) in [
        (TestWebhook::new(&database, server, "large"), 200, "", 0),
        (TestWebhook::new(&database, server, "moved"), 307, "redirects are not followed", 2_000),
        (TestWebhook::new(&database, server, "busy"), 429, "429 Too Many Requests", 600_000),
        (denied, 0, "egress", 2_000),
        (hanging, 0, "did not respond within 1 s", 2_000),
    ] {
        webhook.store(1..2).await;
        let counts = webhook.deliver().await;
        assert_eq!((counts.succeeded == 1, counts.failed == 0), (status == 200, status == 200));
        let delivery = webhook.latest_delivery().await;
        assert!(delivery.http_status == status && delivery.error.contains(error), "{delivery:?}");
        let delay_ms = delivery.next_attempt_ms.saturating_sub(delivery.last_attempt_ms);
        assert!(delay_ms >= delay_min_ms, "{delivery:?}");
    }
}

#[tokio::test]
async fn events_of_different_calls_are_sent_at_the_same_time() {
    // No request is answered until eight are in progress.
    let barrier = Arc::new(Barrier::new(8));
    let wait = move || {
        let barrier = Arc::clone(&barrier);
        async move { _ = barrier.wait().await }
    };
    let server = serve(Router::new().route("/slow", post(wait))).await;
    let test = TestDatabase::sqlite();
    let mut webhook = TestWebhook::new(&test.open(), server, "slow");
    webhook.store((0..24).map(|event| event % 8)).await;
    let counts = webhook.deliver().await;
    assert_eq!((counts.succeeded, counts.failed), (24, 0));
}

/// Sends four events for each of 100 calls a second to an endpoint that takes 100 ms, beside a
/// hanging endpoint with a large backlog. The time runs from storing an event to its arrival.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "measures latency under load, which needs an idle machine"]
async fn latency_stays_below_two_seconds_beside_a_dead_endpoint() {
    for test in TestDatabase::both() {
        let (database, latencies) = (test.open(), Arc::new(Mutex::new(Vec::new())));
        let recorded = Arc::clone(&latencies);
        let receive = move |body: String| {
            let body: serde_json::Value = serde_json::from_str(&body).expect("the body is JSON");
            let stored_ms = body["data"]["caller"].as_str().and_then(|it| it.parse::<u64>().ok());
            let latency_ms = now_ms() - stored_ms.expect("the caller is the time of the event");
            recorded.lock().expect("no test thread has panicked").push(latency_ms);
            sleep(Duration::from_millis(100))
        };
        let server = serve(Router::new().route("/live", post(receive))).await;
        let (_never_accepts, silent) = listen().await;
        let mut dead = TestWebhook::new(&database, silent, "dead");
        dead.endpoint.document.get_or_insert_default().timeout_seconds = 2;
        for batch in 0..100 {
            dead.store((0..2_000).map(|event| batch * 500 + event / 4)).await;
        }
        let mut live = TestWebhook::new(&database, server, "live");
        let mut schedulers = JoinSet::new();
        schedulers.spawn(schedule(dead));
        schedulers.spawn(schedule(live.clone()));

        let (batches, mut ticks) = (100, tokio::time::interval(Duration::from_millis(200)));
        for batch in 0..batches {
            ticks.tick().await;
            live.store((0..80).map(|event| batch * 20 + event / 4)).await;
        }
        for _ in 0..10 {
            ticks.tick().await;
        }
        let mut latencies = latencies.lock().expect("no test thread has panicked").clone();
        latencies.sort_unstable();
        let [median, p99] = [50, 99].map(|percent| latencies[latencies.len() * percent / 100]);
        eprintln!("{:?}: median {median} ms, p99 {p99} ms", database.dialect());
        assert!(latencies.len() as u64 == batches * 80 && p99 < 2_000, "{}", latencies.len());
    }
}

/// Starts delivery tasks as a node does.
async fn schedule(mut webhook: TestWebhook) {
    webhook.endpoint.sending_ms = 2_000;
    let mut tasks = JoinSet::new();
    loop {
        sleep(Duration::from_millis(200)).await;
        let due = webhook.database.due_webhooks(now_ms()).await.expect("the query succeeds");
        if due.webhooks.iter().any(|status| status.tenant == webhook.webhook.tenant) {
            let task = webhook.clone();
            while tasks.try_join_next().is_some() {}
            tasks.spawn(async move { task.deliver().await });
            let _ = timeout(Duration::from_secs(2), tasks.join_next()).await;
        }
    }
}
