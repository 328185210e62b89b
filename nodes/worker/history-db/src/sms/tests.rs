//! Tests the outbox, receipts and replies on both engines.

mod opt_outs;

use api_types::v1::{
    CallRecord, CallVariable, EraseHistoryTask, ExpireHistoryTask, HistoryVisibility,
    ListSmsRequest, NumberSearch, Record, SmsEnqueue, SmsInbound, SmsPoll, SmsProvider,
    SmsProviderConfig, SmsReceipt, SmsRequestRecord, SmsStatus, SmsTemplate, StoreHistoryTask,
    Tombstone, erase_history_task::Step, record::Kind,
};

use super::*;
use crate::testing::TestDatabase;
use crate::value::random_id;

const NOW: u64 = 1_700_000_000_000;
const ADA: &str = "+4915112340001";
const BOB: &str = "+4915112340002";

struct Outbox {
    db: Database,
    scope: SmsScope,
    session: Session,
}

fn provider() -> SmsProvider {
    SmsProvider { name: "carrier".into(), sender: "+4930555000".into(), ..SmsProvider::default() }
}

async fn poll(db: &Database, scope: &SmsScope, now_ms: u64) -> (SmsStatus, Vec<Session>) {
    let config =
        SmsProviderConfig { document: Some(provider()), revision: 1, error: String::new() };
    let template = SmsTemplate { purpose: 0, name: "hello".into(), text: "Hello {name}".into() };
    let poll = SmsPoll { providers: vec![config], templates: vec![template] };
    db.poll_sms(scope, &poll, now_ms).await.expect("the poll runs")
}

fn reply(from: &str, text: &str) -> SmsInbound {
    let (from, text) = (from.to_owned(), text.to_owned());
    SmsInbound { provider: Some(provider()), from, text, ..SmsInbound::default() }
}

fn receipt(id: &str, number: &str, is_delivered: bool) -> Delivery {
    Delivery::Receipt(SmsReceipt {
        provider: "carrier".into(),
        provider_message_id: id.into(),
        is_delivered,
        detail: "UNDELIV".into(),
        number: number.into(),
    })
}

fn sent(ids: &[&str]) -> SubmitOutcome {
    SubmitOutcome::Sent(ids.iter().map(|id| (*id).to_owned()).collect())
}

impl Outbox {
    async fn open(database: &TestDatabase) -> Self {
        let (db, events) = (database.open(), vec!["sms.received".into(), "sms.updated".into()]);
        let webhook = WebhookSubscription { name: "crm".into(), events, ..Default::default() };
        let scope = SmsScope { tenant: TenantName::DEFAULT.into_owned(), webhooks: vec![webhook] };
        let session = poll(&db, &scope, NOW).await.1.remove(0);
        Self { db, scope, session }
    }

    async fn send(&self, number: &str, key: &str) -> Result<SmsMessage, String> {
        self.send_with(number, key, SmsMessage::default()).await
    }

    async fn send_with(
        &self,
        number: &str,
        key: &str,
        fields: SmsMessage,
    ) -> Result<SmsMessage, String> {
        let message = SmsMessage {
            id: random_id().expect("the system has random numbers"),
            number: number.into(),
            text: "Hi".into(),
            provider: "carrier".into(),
            ..fields
        };
        let request =
            SmsEnqueue { purpose: 0, message: Some(message), idempotency_key: key.into() };
        self.db.send_sms(&self.scope, &request, NOW).await.expect("the database works")
    }

    async fn update(&self, outcomes: &[(i64, SubmitOutcome)], now_ms: u64) -> Option<Vec<i64>> {
        let update = SessionUpdate { state: &SessionState::Ready, outcomes, claim_max: 10 };
        let claimed = self.db.update_sms_session(&self.scope, &self.session, update, now_ms).await;
        Some(claimed.expect("the database works")?.iter().map(|it| it.position).collect())
    }

    async fn claim(&self) -> Vec<i64> {
        self.update(&[], NOW).await.expect("the session is wanted")
    }

    async fn receive(&self, deliveries: &[Delivery]) {
        self.db.receive_sms(&self.scope, deliveries, NOW).await.expect("the database works");
    }

    /// Returns all messages, oldest first.
    async fn messages(&self) -> Vec<SmsMessage> {
        let list = self.db.list_sms(&self.scope, &ListSmsRequest::default(), None).await;
        list.expect("the database works").messages.into_iter().rev().collect()
    }

    async fn states(&self) -> Vec<String> {
        self.messages().await.into_iter().map(|message| message.state).collect()
    }
}

#[tokio::test]
async fn message_of_a_lost_session_is_unknown_and_never_claimed_again() {
    for database in TestDatabase::both() {
        let mut outbox = Outbox::open(&database).await;
        let first = outbox.send(ADA, "order-1").await.expect("the message is queued");
        assert_eq!(outbox.send(ADA, "order-1").await, Ok(first));
        assert!(outbox.send(BOB, "order-1").await.is_err());
        let position = outbox.claim().await[0];
        outbox.update(&[(position, SubmitOutcome::Retry("throttled".into()))], NOW).await;
        assert_eq!(outbox.update(&[], NOW + 2_000).await, Some(vec![position]));
        assert_eq!(poll(&outbox.db, &outbox.scope, NOW + 5_000).await.1, []);

        let successor = poll(&outbox.db, &outbox.scope, NOW + 20_000).await.1.remove(0);
        let late = [(position, SubmitOutcome::Retry("throttled".into()))];
        assert_eq!(outbox.update(&late, NOW + 20_000).await, None);
        outbox.session = successor;
        assert_eq!(outbox.update(&[], NOW + 25_000).await, Some(Vec::new()));
        assert_eq!(outbox.states().await, ["unknown"]);
        let (status, _) = poll(&outbox.db, &outbox.scope, NOW + 25_000).await;
        assert_eq!(status.counts.get("unknown"), Some(&1));
    }
}

#[tokio::test]
async fn stop_blocks_queued_and_later_messages() {
    for database in TestDatabase::both() {
        let outbox = Outbox::open(&database).await;
        outbox.send(ADA, "").await.expect("the message is queued");
        outbox.receive(&[Delivery::Message(reply(ADA, "Stop."))]).await;
        assert!(outbox.claim().await.is_empty());
        assert_eq!(outbox.states().await, ["blocked", "opt-out"]);
        assert!(outbox.send(ADA, "").await.is_err_and(|error| error.contains("do-not-call")));
        assert_eq!(poll(&outbox.db, &outbox.scope, NOW).await.0.opted_out, [ADA]);
        assert!(poll(&outbox.db, &outbox.scope, NOW).await.0.opted_out.is_empty());
    }
}

#[tokio::test]
async fn receipts_match_in_either_base_and_in_any_order() {
    for database in TestDatabase::both() {
        let outbox = Outbox::open(&database).await;
        for number in [ADA, BOB, ADA] {
            outbox.send(number, "").await.expect("the message is queued");
        }
        let claimed = outbox.claim().await;
        outbox.receive(&[receipt("FF", "", false)]).await;
        let outcomes = [sent(&["0010", "0011"]), sent(&["16"]), sent(&["255"])];
        outbox.update(&claimed.into_iter().zip(outcomes).collect::<Vec<_>>(), NOW).await;
        outbox.receive(&[receipt("0000000016", ADA, true)]).await;
        assert_eq!(outbox.states().await, ["sent", "sent", "sent"]);
        outbox.receive(&[receipt("17", ADA, true)]).await;
        poll(&outbox.db, &outbox.scope, NOW).await;
        assert_eq!(outbox.states().await, ["delivered", "sent", "undelivered"]);
    }
}

#[tokio::test]
async fn flow_message_is_queued_once_and_its_long_reply_joins_the_call() {
    for database in TestDatabase::both() {
        let outbox = Outbox::open(&database).await;
        let record = |to: &str, variable: &str| {
            let variables = vec![CallVariable { name: variable.into(), value: "Ada".into() }];
            let (to, template) = (to.to_owned(), "hello".to_owned());
            let request =
                SmsRequestRecord { call: 7, to, template, variables, ..Default::default() };
            Record { at_ms: NOW, kind: Some(Kind::SmsRequest(request)), ..Record::default() }
        };
        for shard in [1, 2] {
            let records = vec![record(ADA, "name"), record(BOB, "other"), record("", "name")];
            let task =
                StoreHistoryTask { shard, cursor: "1".into(), records, ..Default::default() };
            outbox.db.store(&task).await.expect("the batch is stored");
        }
        poll(&outbox.db, &outbox.scope, NOW).await;
        assert_eq!(outbox.states().await, ["queued", "failed", "failed"]);
        outbox.claim().await;

        let units: Vec<u16> = "Yes 😀".encode_utf16().collect();
        let part = |reference, number, units: &[u16]| {
            let part = InboundPart { reference, total: 2, number, units: units.to_vec() };
            Delivery::Part(reply(ADA, ""), part)
        };
        let parts = [part(9, 2, &units[5..]), part(8, 1, &units[..3]), part(9, 1, &units[..5])];
        outbox.receive(&parts).await;
        poll(&outbox.db, &outbox.scope, NOW + 600_000).await;
        let messages = messages_of_call(&outbox.db, TenantName::DEFAULT, "0000000000000007").await;
        let texts: Vec<_> = messages.expect("it works").into_iter().map(|it| it.text).collect();
        assert_eq!(texts, ["Hello Ada", "", "", "Yes 😀", "Yes…"]);
    }
}

#[tokio::test]
async fn agent_sees_only_own_messages_their_replies_and_the_messages_of_own_calls() {
    for database in TestDatabase::both() {
        let outbox = Outbox::open(&database).await;
        let call = CallRecord {
            call: 7,
            caller: BOB.into(),
            agent: "clara".into(),
            offered_ms: NOW - 9_000,
            answered_ms: NOW - 8_000,
            ended_ms: NOW - 1_000,
            ..CallRecord::default()
        };
        let record = Record { at_ms: NOW, kind: Some(Kind::Call(call)), ..Record::default() };
        let task =
            StoreHistoryTask { cursor: "1".into(), records: vec![record], ..Default::default() };
        outbox.db.store(&task).await.expect("the batch is stored");
        for (user, answer) in [("anna", "For Anna"), ("boris", "For Boris")] {
            let fields = SmsMessage { sent_by: user.into(), ..SmsMessage::default() };
            outbox.send_with(ADA, "", fields).await.expect("the message is queued");
            outbox.claim().await;
            outbox.receive(&[Delivery::Message(reply(ADA, answer))]).await;
        }
        outbox.receive(&[Delivery::Message(reply(BOB, "For Clara"))]).await;

        let all = outbox.messages().await;
        for (agent, expected) in
            [("anna", &all[..2]), ("boris", &all[2..4]), ("clara", &all[4..]), ("dora", &[])]
        {
            let (db, scope, request) = (&outbox.db, &outbox.scope, ListSmsRequest::default());
            let visibility = HistoryVisibility { agents: vec![agent.into()], ..Default::default() };
            let list = db.list_sms(scope, &request, Some(&visibility)).await;
            let list = list.expect("the database works").messages;
            assert!(list.iter().rev().eq(expected), "{agent}: {list:?}");
            for message in &all {
                let found = db.get_sms(scope, message.id, Some(&visibility)).await;
                assert_eq!(found.expect("it works").is_some(), expected.contains(message));
            }
        }
    }
}

#[tokio::test]
async fn erasure_and_retention_remove_messages_and_their_events() {
    for database in TestDatabase::both() {
        let outbox = Outbox::open(&database).await;
        outbox.send(ADA, "").await.expect("the message is queued");
        let texts = [(ADA, "Yes"), (BOB, "Ask +49 151 12340001"), (BOB, "Thanks")];
        outbox.receive(&texts.map(|(from, text)| Delivery::Message(reply(from, text)))).await;
        let erase = async |step| {
            outbox.db.erase(&EraseHistoryTask { step: Some(step) }).await.expect("the step runs")
        };
        let search = NumberSearch { number: ADA.into(), until_ms: NOW, ..Default::default() };
        let calls = erase(Step::Find(search)).await.found.unwrap_or_default().calls;
        erase(Step::Erase(Tombstone { calls, ..Tombstone::default() })).await;
        let messages = outbox.messages().await;
        let left: Vec<_> =
            messages.iter().map(|it| (it.number.as_str(), it.text.as_str())).collect();
        assert_eq!(left, [("", ""), ("", ""), (BOB, ""), (BOB, "Thanks")]);
        assert!(outbox.claim().await.is_empty());
        let events =
            outbox.db.fetch_all::<String>("SELECT body FROM webhook_deliveries", &[]).await;
        let events = events.expect("the database works");
        assert!(events.len() == 1 && events[0].contains("Thanks"), "{events:?}");

        let task = ExpireHistoryTask {
            before_ms_by_tenant: [("main".into(), NOW + 1)].into(),
            audit_before_ms: 0,
        };
        outbox.db.expire(&task).await.expect("the database works");
        assert_eq!(outbox.messages().await, []);
    }
}
