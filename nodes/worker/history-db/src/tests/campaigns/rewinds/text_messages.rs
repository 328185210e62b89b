//! No text message is submitted twice, whatever asked for it.

use api_types::v1::{
    CampaignMode, SmsEnqueue, SmsInbound, SmsMessage, SmsPoll, SmsProvider, SmsProviderConfig,
    SmsRequestRecord, SmsTemplate,
};

use super::*;
use crate::{
    sms::{Delivery, SessionState, SessionUpdate, SmsScope, SubmitOutcome},
    value::random_id,
};

fn scope() -> SmsScope {
    SmsScope { tenant: TenantName::new(TENANT).into_owned(), webhooks: Vec::new() }
}

fn provider() -> SmsProvider {
    SmsProvider { name: "carrier".into(), sender: "+4930555000".into(), ..SmsProvider::default() }
}

impl Fixture<'_> {
    pub(in crate::tests::campaigns) fn use_sms(&mut self, at_once: u32) {
        let document = self.document();
        document.set_mode(CampaignMode::Sms);
        document.calls_max = at_once;
        document.calls_per_second_max = 100;
        document.sms_template = "reminder".into();
    }

    /// Runs a session that submits up to `count` messages, and returns their recipients.
    pub(in crate::tests::campaigns) async fn submit(&self, count: usize) -> Vec<String> {
        let (scope, now_ms) = (scope(), self.task.now_ms);
        let config =
            SmsProviderConfig { document: Some(provider()), revision: 1, error: String::new() };
        let template = SmsTemplate { purpose: 0, name: "reminder".into(), text: "Hello".into() };
        let poll = SmsPoll { providers: vec![config], templates: vec![template] };
        let session = Box::pin(self.db.poll_sms(&scope, &poll, now_ms))
            .await
            .expect("the poll runs")
            .1
            .remove(0);

        let update = async |outcomes: &[(i64, SubmitOutcome)], claim_max| {
            let update = SessionUpdate { state: &SessionState::Ready, outcomes, claim_max };
            let claimed =
                Box::pin(self.db.update_sms_session(&scope, &session, update, now_ms)).await;
            claimed.expect("the database works").expect("the session is wanted")
        };
        let claimed = update(&[], count).await;
        let sent: Vec<_> =
            claimed.iter().map(|it| (it.position, SubmitOutcome::Sent(Vec::new()))).collect();
        update(&sent, 0).await;
        self.db.end_sms_session(&scope, &session).await.expect("the session ends");
        settle().await;
        claimed.into_iter().map(|message| message.number).collect()
    }

    async fn send(&self, contact: u64) {
        let message = SmsMessage {
            id: random_id().expect("the system has random numbers"),
            number: number(contact),
            text: "Hi".into(),
            provider: "carrier".into(),
            ..SmsMessage::default()
        };
        let request =
            SmsEnqueue { purpose: 0, message: Some(message), idempotency_key: contact.to_string() };
        let sent = self.db.send_sms(&scope(), &request, self.task.now_ms).await;
        sent.expect("the database works").expect("the message is accepted");
    }

    fn flow_request(&self, contact: u64) -> Record {
        let request = SmsRequestRecord {
            call: contact,
            to: number(contact),
            template: "reminder".into(),
            ..Default::default()
        };
        self.record(Kind::SmsRequest(request))
    }
}

#[tokio::test]
async fn messages_of_flows_users_and_campaigns_are_not_repeated() {
    for test in TestDatabase::both() {
        let db = test.open();
        let mut fixture = Fixture::running(&db, TENANT, 6).await;
        fixture.use_sms(2);
        fixture.lease(0).await;
        fixture.send(11).await;
        let backup = test.back_up("backup");

        let sent_request = fixture.flow_request(21);
        fixture.store(vec![sent_request.clone()]).await;
        fixture.send(12).await;
        let mut recipients = fixture.submit(9).await;
        fixture.lease(0).await;
        recipients.extend(fixture.submit(9).await);
        let stop = SmsInbound {
            provider: Some(provider()),
            from: number(5),
            text: "STOP".into(),
            ..Default::default()
        };
        let received =
            Box::pin(db.receive_sms(&scope(), &[Delivery::Message(stop)], START_MS)).await;
        received.expect("the reply is stored");
        assert_eq!(recipients.len(), 7);

        rewind(&test, &db, &backup).await;
        fixture.store(vec![sent_request, fixture.flow_request(22)]).await;
        // The client repeats its request, because the database no longer shows the message.
        fixture.send(12).await;
        for _ in 0..3 {
            fixture.lease(0).await;
            recipients.extend(fixture.submit(9).await);
        }
        recipients.sort();
        assert_eq!(recipients, [1, 2, 3, 4, 6, 11, 12, 21, 22].map(number));
        assert_eq!(suspension_reasons(&test), [""; 0]);
        assert_eq!(
            rewinds(&test)[0].lost,
            ["1 text message that users or API clients had queued", "1 received text message"]
        );
    }
}

#[tokio::test]
async fn restored_cluster_sends_only_what_is_requested_afterwards() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let mut fixture = Fixture::new(&db, TENANT);
    fixture.send(1).await;
    let old_request = fixture.flow_request(2);
    test.journal().state().journal.continue_after_restore([].into_iter(), START_MS + 1);

    fixture.advance(2);
    fixture.store(vec![old_request]).await;
    fixture.send(3).await;
    assert_eq!(fixture.submit(9).await, [""; 0]);
    test.journal().state().journal.resume(None);
    assert_eq!(fixture.submit(9).await, [number(3)]);
}
