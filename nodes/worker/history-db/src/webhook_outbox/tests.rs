//! Tests the outbox on both engines, with a clock that the tests control.

use std::collections::{BTreeMap, BTreeSet};

use api_types::v1::{
    CallEventKind, CallEventRecord, ListWebhookDeliveriesRequest, Record, ReplayWebhookRequest,
    WebhookCleanup, WebhookDelivery, WebhookDeliveryState, WebhookReplayBatch, WebhookState,
    WebhookStatus, record::Kind,
};

use super::{
    retry_policy::{HOUR_MS, RETRY_PERIOD_MS},
    *,
};
use crate::{Database, testing::TestDatabase};

const START_MS: u64 = 1_800_000_000_000;
const LEASE_MS: u64 = 20_000;

/// One webhook, in a tenant of its own.
struct Outbox {
    database: Database,
    webhook: WebhookSubscription,
    now_ms: u64,
}

impl Outbox {
    fn new(database: &Database, tenant: &str) -> Self {
        let webhook = WebhookSubscription {
            tenant: tenant.into(),
            name: "crm".into(),
            created_ms: START_MS,
            events: vec!["call.offered".into()],
            queues: Vec::new(),
        };
        Self { database: database.clone(), webhook, now_ms: START_MS }
    }

    /// Returns an event of a call. `label` is stored as its queue, and identifies it in tests.
    fn record(&self, call: u64, label: &str) -> Record {
        let kind = CallEventKind::Offered.into();
        let event = CallEventRecord { call, kind, queue: label.into(), ..Default::default() };
        let (tenant, kind) = (self.webhook.tenant.clone(), Some(Kind::CallEvent(event)));
        Record { at_ms: self.now_ms, tenant, kind, ..Record::default() }
    }

    async fn enqueue_records(&self, records: Vec<Record>) {
        let subscriptions = vec![self.webhook.clone()];
        let task = StoreHistoryTask { records, subscriptions, ..StoreHistoryTask::default() };
        let mut transaction = self.database.begin().await.expect("a transaction starts");
        enqueue_at(&mut transaction, &task, self.now_ms).await.expect("the events are queued");
        transaction.commit().await.expect("the transaction commits");
    }

    async fn enqueue(&self, events: &[(u64, &str)]) {
        let records = events.iter().map(|(call, label)| self.record(*call, label));
        self.enqueue_records(records.collect()).await;
    }

    async fn exchange(&self, outcomes: &[AttemptOutcome], claims: bool) -> Vec<ClaimedDelivery> {
        let limits = claims.then_some(ClaimLimits { lease_ms: LEASE_MS, concurrency_max: 50 });
        let now_ms = self.now_ms;
        let clock = move || now_ms;
        let claimed = self.database.record_and_claim(&self.webhook, outcomes, limits, &clock).await;
        claimed.expect("the outcomes are recorded")
    }

    /// Claims the due events, and checks that the node's query predicts whether there are any.
    async fn claim(&self) -> Vec<ClaimedDelivery> {
        let due = self.database.due_webhooks(self.now_ms).await.expect("the query succeeds");
        let claimed = self.exchange(&[], true).await;
        let is_due = due.webhooks.iter().any(|status| self.is_own(status));
        assert_eq!(is_due, !claimed.is_empty(), "{claimed:?}");
        claimed
    }

    async fn respond(&self, deliveries: &[ClaimedDelivery], status: u16) {
        let response = EndpointResponse {
            status: Some(status),
            error: (status >= 300).then(|| format!("status {status}")),
            retry_after_ms: None,
        };
        let outcome =
            |it: &ClaimedDelivery| AttemptOutcome { lease: it.lease, response: response.clone() };
        self.exchange(&deliveries.iter().map(outcome).collect::<Vec<_>>(), false).await;
    }

    /// Answers the due events with `status`, and returns their labels.
    async fn send(&self, status: u16) -> Vec<String> {
        let claimed = self.claim().await;
        self.respond(&claimed, status).await;
        claimed.iter().map(|delivery| label(&delivery.body)).collect()
    }

    fn is_own(&self, status: &WebhookStatus) -> bool {
        status.tenant == self.webhook.tenant && status.created_ms == self.webhook.created_ms
    }

    async fn status(&self) -> Option<WebhookStatus> {
        let list = self.database.webhook_statuses().await.expect("the query succeeds");
        list.webhooks.into_iter().find(|status| self.is_own(status))
    }

    async fn state(&self) -> (WebhookState, u64) {
        let status = self.status().await.expect("the webhook has a row");
        (status.state(), status.backlog)
    }

    /// Reads the whole log in pages of two.
    async fn log(&self, state: WebhookDeliveryState, call_id: &str) -> Vec<WebhookDelivery> {
        let (state, call_id) = (state.into(), call_id.to_owned());
        let mut request =
            ListWebhookDeliveriesRequest { state, call_id, page_size: 2, ..Default::default() };
        let mut log = Vec::new();
        for _ in 0..100 {
            let page = self.database.webhook_deliveries(&self.webhook, &request).await;
            let page = page.expect("the log is read");
            log.extend(page.deliveries);
            if page.next_page_token.is_empty() {
                break;
            }
            request.page_token = page.next_page_token;
        }
        log
    }

    async fn logged(&self, state: WebhookDeliveryState, call_id: &str) -> Vec<String> {
        self.log(state, call_id).await.iter().map(|delivery| label(&delivery.body)).collect()
    }

    async fn replay(&self, request: ReplayWebhookRequest) -> u64 {
        let mut batch =
            WebhookReplayBatch { request: Some(request), cursor: 0, started_ms: self.now_ms };
        let mut count = 0;
        for _ in 0..10 {
            let result = self.database.replay_webhook(&self.webhook, &batch, self.now_ms).await;
            let result = result.expect("the batch is replayed");
            (count, batch.cursor) = (count + result.count, result.cursor);
            if !result.has_more {
                return count;
            }
        }
        panic!("the replay does not end");
    }

    /// Cleans up until nothing remains, and returns the number of events that were given up.
    async fn clean_up(&self, cleanup: &WebhookCleanup) -> u64 {
        let mut count = 0;
        for _ in 0..10 {
            let result = self.database.clean_up_webhooks(cleanup, self.now_ms).await;
            let result = result.expect("the batch is cleaned up");
            count += result.count;
            if !result.has_more {
                return count;
            }
        }
        panic!("the cleanup does not end");
    }
}

fn label(body: &str) -> String {
    let body: serde_json::Value = serde_json::from_str(body).expect("the body is JSON");
    body["data"]["queue"].as_str().unwrap_or_default().to_owned()
}

#[tokio::test]
async fn outbox_behaves_alike_on_both_engines() {
    for test in TestDatabase::both() {
        let database = test.open();
        // The scenarios that clean up come first, because a cleanup covers all tenants.
        expired_events_are_given_up_and_old_rows_deleted(Outbox::new(&database, "expiry")).await;
        deleted_webhook_loses_its_rows(Outbox::new(&database, "deletion")).await;
        only_subscribed_new_events_of_the_tenant_are_queued(Outbox::new(&database, "")).await;
        failed_event_blocks_only_its_own_call(Outbox::new(&database, "order")).await;
        expired_lease_repeats_the_event(Outbox::new(&database, "lease")).await;
        dead_endpoint_is_probed_and_recovers(Outbox::new(&database, "dead")).await;
        status_410_disables_until_enabled(Outbox::new(&database, "gone")).await;
        replay_keeps_ids_and_order(Outbox::new(&database, "replay")).await;
        erasure_and_retention_delete_events(Outbox::new(&database, "erasure")).await;
        random_faults_lose_nothing_and_keep_the_order(Outbox::new(&database, "random")).await;
    }
}

async fn only_subscribed_new_events_of_the_tenant_are_queued(outbox: Outbox) {
    let records = vec![
        Record { at_ms: START_MS - 1, ..outbox.record(1, "before the webhook existed") },
        Record { tenant: "acme".into(), ..outbox.record(2, "another tenant") },
        Record { imported: true, ..outbox.record(3, "from a backup") },
        Record { kind: Some(Kind::Call(Default::default())), ..outbox.record(4, "unsubscribed") },
        outbox.record(5, "twin"),
        outbox.record(5, "twin"),
    ];
    outbox.enqueue_records(records.clone()).await;
    outbox.enqueue_records(records).await;
    let log = outbox.log(WebhookDeliveryState::Unspecified, "").await;
    assert_eq!(log.iter().map(|it| label(&it.body)).collect::<Vec<_>>(), ["twin"; 4]);
    assert_ne!(log[0].id, log[1].id, "identical events have different IDs");
    assert_eq!([&log[0].id, &log[1].id], [&log[2].id, &log[3].id], "an export can be repeated");
}

async fn failed_event_blocks_only_its_own_call(mut outbox: Outbox) {
    outbox.enqueue(&[(1, "a1"), (1, "a2"), (2, "b1")]).await;
    let first = outbox.claim().await;
    outbox.enqueue(&[(2, "b2"), (1, "a3")]).await;
    assert!(outbox.claim().await.is_empty(), "both calls have an event in progress");
    outbox.respond(&first[..1], 500).await;
    assert_eq!(outbox.state().await, (WebhookState::Failing, 5));
    outbox.respond(&first[1..], 204).await;
    assert_eq!(outbox.send(204).await, ["b2"]);
    assert!(outbox.claim().await.is_empty(), "the retry is not due yet");
    assert_eq!(outbox.status().await.map(|it| it.oldest_queued_ms), Some(START_MS));
    let retry = outbox.log(WebhookDeliveryState::Retrying, "").await.remove(0);
    assert_eq!((retry.http_status, retry.attempts, retry.error.as_str()), (500, 1, "status 500"));
    assert_eq!(outbox.logged(WebhookDeliveryState::Blocked, "").await, ["a3", "a2"]);
    assert_eq!(
        outbox.logged(WebhookDeliveryState::Delivered, "0000000000000002").await,
        ["b2", "b1"]
    );
    outbox.now_ms = retry.next_attempt_ms;
    for expected in ["a1", "a2", "a3"] {
        assert_eq!(outbox.send(200).await, [expected]);
    }
    assert_eq!(outbox.state().await, (WebhookState::Active, 0));
}

async fn expired_lease_repeats_the_event(mut outbox: Outbox) {
    outbox.enqueue(&[(1, "a1"), (1, "a2")]).await;
    let lost = outbox.claim().await;
    outbox.now_ms += LEASE_MS - 1;
    assert!(outbox.claim().await.is_empty());
    outbox.now_ms += 1;
    let repeated = outbox.claim().await;
    assert_eq!((&repeated[0].message_id, repeated.len()), (&lost[0].message_id, 1));
    outbox.respond(&lost, 200).await;
    assert!(outbox.claim().await.is_empty(), "the outcome of the expired lease is ignored");
    outbox.respond(&repeated, 200).await;
    assert_eq!(outbox.send(200).await, ["a2"]);
}

async fn dead_endpoint_is_probed_and_recovers(mut outbox: Outbox) {
    outbox.enqueue(&(1..=200).map(|call| (call, "event")).collect::<Vec<_>>()).await;
    assert_eq!(outbox.send(500).await.len(), 16);
    for _ in 0..5 {
        assert!(outbox.claim().await.is_empty(), "the circuit breaker is open");
        outbox.now_ms += 10_000;
        assert_eq!(outbox.send(500).await.len(), 1);
    }
    outbox.now_ms += 10_000;
    let mut rounds = Vec::new();
    for _ in 0..6 {
        rounds.push(outbox.send(200).await.len());
    }
    assert_eq!(rounds, [1, 17, 34, 50, 50, 48]);
    assert_eq!(outbox.state().await, (WebhookState::Active, 0));
}

async fn status_410_disables_until_enabled(mut outbox: Outbox) {
    outbox.enqueue(&[(1, "a1")]).await;
    assert_eq!(outbox.send(410).await, ["a1"]);
    outbox.enqueue(&[(2, "b1")]).await;
    outbox.now_ms += 1;
    assert!(outbox.claim().await.is_empty());
    assert_eq!(outbox.state().await, (WebhookState::Disabled, 2));
    let enabled = outbox.database.enable_webhook(&outbox.webhook, outbox.now_ms).await;
    assert_eq!(enabled, Ok(()));
    assert_eq!(outbox.send(200).await, ["a1", "b1"]);
}

async fn replay_keeps_ids_and_order(mut outbox: Outbox) {
    outbox.enqueue(&[(1, "a1")]).await;
    outbox.now_ms += 1;
    outbox.enqueue(&[(1, "a2"), (1, "a3"), (2, "b1")]).await;
    let first = outbox.claim().await;
    let one = ReplayWebhookRequest { id: first[0].message_id.clone(), ..Default::default() };
    assert_eq!(outbox.replay(one.clone()).await, 0, "the event is still being sent");
    outbox.respond(&first, 200).await;
    assert_eq!([outbox.send(200).await, outbox.send(200).await].concat(), ["a2", "a3"]);

    assert_eq!(
        outbox.replay(ReplayWebhookRequest { id: "ü".repeat(9), ..Default::default() }).await,
        0
    );
    assert_eq!(outbox.replay(ReplayWebhookRequest { failed: true, ..Default::default() }).await, 0);
    assert_eq!(outbox.replay(one).await, 1);
    let again = outbox.claim().await;
    assert_eq!((&again[0].message_id, &again[0].body), (&first[0].message_id, &first[0].body));
    outbox.respond(&again, 200).await;
    let since = ReplayWebhookRequest { from_ms: START_MS + 1, ..Default::default() };
    assert_eq!(outbox.replay(since).await, 3);
    assert_eq!(outbox.send(200).await, ["a2", "b1"]);
    assert_eq!(outbox.send(200).await, ["a3"]);
}

async fn expired_events_are_given_up_and_old_rows_deleted(mut outbox: Outbox) {
    let keep_all = WebhookCleanup::default();
    outbox.enqueue(&[(1, "a1"), (1, "a2")]).await;
    outbox.now_ms += RETRY_PERIOD_MS;
    assert_eq!(outbox.send(500).await, ["a1"]);
    assert_eq!(outbox.send(200).await, ["a2"], "an event that was given up blocks no other");
    assert_eq!(outbox.logged(WebhookDeliveryState::Failed, "").await, ["a1"]);

    // More than one batch of events gets no attempt at all.
    let count = BATCH_ROWS as u64 + 10;
    outbox.enqueue(&vec![(2, "b1"); BATCH_ROWS + 10]).await;
    outbox.now_ms += RETRY_PERIOD_MS;
    outbox.enqueue(&[(2, "b2")]).await;
    assert_eq!(outbox.clean_up(&keep_all).await, 0);
    outbox.now_ms += 2 * HOUR_MS;
    assert_eq!(outbox.clean_up(&keep_all).await, count);
    assert_eq!(outbox.send(200).await, ["b2"]);
    let failed = ReplayWebhookRequest { failed: true, ..Default::default() };
    assert_eq!(outbox.replay(failed).await, count + 1);
    assert_eq!(outbox.send(200).await, ["a1", "b1"]);

    outbox.now_ms += 7 * 24 * HOUR_MS + 1;
    assert_eq!(outbox.clean_up(&keep_all).await, count - 1);
    assert!(outbox.logged(WebhookDeliveryState::Delivered, "").await.is_empty());
    outbox.now_ms += 7 * 24 * HOUR_MS + 1;
    outbox.clean_up(&keep_all).await;
    assert!(outbox.logged(WebhookDeliveryState::Unspecified, "").await.is_empty());
    assert_eq!(outbox.state().await, (WebhookState::Active, 0));
}

async fn deleted_webhook_loses_its_rows(deleted: Outbox) {
    deleted.enqueue(&[(1, "old")]).await;
    let mut successor = Outbox::new(&deleted.database, "deletion");
    (successor.webhook.created_ms, successor.now_ms) = (START_MS + 5, START_MS + 5);
    successor.enqueue(&[(1, "new")]).await;
    // The list of webhooks was read before the successor was created.
    deleted.clean_up(&WebhookCleanup { existing: Vec::new(), as_of_ms: START_MS + 1 }).await;
    assert_eq!(deleted.status().await, None);
    let existing = vec![successor.webhook.clone()];
    deleted.clean_up(&WebhookCleanup { existing, as_of_ms: START_MS + 10 }).await;
    let rows = deleted.database.query("SELECT body FROM webhook_deliveries", &[]).await;
    assert_eq!(rows.map(|rows| rows.len()), Ok(1));
    assert_eq!(successor.send(200).await, ["new"]);
}

async fn erasure_and_retention_delete_events(outbox: Outbox) {
    outbox.enqueue(&[(1, "a1"), (1, "a2"), (1, "a3"), (2, "b1")]).await;
    assert_eq!(outbox.send(200).await, ["a1", "b1"]);
    let in_progress = outbox.claim().await;
    outbox.enqueue(&[(3, "c1")]).await;
    let mut transaction = outbox.database.begin().await.expect("a transaction starts");
    let calls = ["0000000000000001".to_owned()];
    let tenant = TenantName::new("erasure");
    assert_eq!(erase_calls(&mut transaction, tenant, &calls).await, Ok(3));
    assert_eq!(expire(&mut transaction, tenant, START_MS + 1).await, Ok(false));
    transaction.commit().await.expect("the transaction commits");
    outbox.respond(&in_progress, 200).await;
    assert_eq!(outbox.logged(WebhookDeliveryState::Unspecified, "").await, ["c1"]);
    assert_eq!(outbox.state().await, (WebhookState::Active, 1));
}

/// Queues events while workers send them, fail and get lost, all at the same time.
async fn random_faults_lose_nothing_and_keep_the_order(mut outbox: Outbox) {
    let mut seed = 7_u64;
    let mut random = |bound: u64| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (seed >> 33) % bound
    };
    let (mut queued, mut received) = (BTreeMap::<u64, Vec<String>>::new(), Vec::new());
    let mut in_progress = Vec::<ClaimedDelivery>::new();
    for step in 0..300 {
        let (call, label_of_event) = (random(6), step.to_string());
        let events = if step < 40 { vec![(call, label_of_event.as_str())] } else { Vec::new() };
        queued.entry(call).or_default().extend(events.iter().map(|(_, it)| (*it).to_owned()));
        let status = if random(4) == 0 { 500 } else { 200 };
        if random(8) == 0 {
            in_progress.clear();
        }
        let ((), (), claimed) = tokio::join!(
            outbox.enqueue(&events),
            outbox.respond(&in_progress, status),
            outbox.exchange(&[], true)
        );
        received.extend(claimed.iter().map(|delivery| label(&delivery.body)));
        in_progress = claimed;
        outbox.now_ms += LEASE_MS / 3;
        if step >= 40 && outbox.state().await.1 == 0 {
            break;
        }
    }
    assert_eq!(outbox.state().await.1, 0);
    for labels in queued.values() {
        let own: BTreeSet<_> = labels.iter().collect();
        let mut sent: Vec<_> =
            received.iter().filter(|label| own.contains(label)).cloned().collect();
        sent.dedup();
        assert_eq!(&sent, labels);
    }
}
