//! Erasure, retention and the isolation of tenants.

use api_types::v1::{
    CallVariable, EraseHistoryTask, ErasedHistory, ExpireHistoryTask, ListCampaignAttemptsRequest,
    ListCampaignContactsRequest, NumberSearch, RemoveDoNotCallRequest, Tombstone,
    erase_history_task::Step,
};

use super::*;

#[tokio::test]
async fn personal_data_is_erased_expired_and_kept_within_its_tenant() {
    for test in TestDatabase::both() {
        let db = test.open();
        erasure_keeps_do_not_call_entries(&db).await;
        retention_keeps_pending_contacts_and_do_not_call_entries(&db).await;
        tenants_are_isolated(&db).await;
    }
}

impl Fixture<'_> {
    /// Runs the steps of `cordctl forget`, and returns the number of contacts that it found.
    pub(super) async fn forget(&self, number: String) -> u64 {
        let run = async |step| -> ErasedHistory {
            let task = EraseHistoryTask { step: Some(step) };
            Box::pin(self.db.erase(&task)).await.expect("the step succeeds")
        };
        let (tenant, until_ms) = (self.task.tenant.clone(), self.task.now_ms);
        let countries = self.task.country.iter().cloned().collect();
        let search = NumberSearch { tenant: tenant.clone(), number, countries, until_ms };
        let found = run(Step::Find(search.clone())).await;
        let calls = found.found.unwrap_or_default().calls;
        run(Step::Erase(Tombstone { tenant, calls, ..Tombstone::default() })).await;
        run(Step::EraseCampaignContacts(search)).await;
        run(Step::Vacuum(true)).await;
        found.campaign_contacts
    }

    pub(super) async fn expire(&self, before_ms: u64) {
        let before_ms_by_tenant = [(self.task.tenant.clone(), before_ms)].into();
        let task = ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 };
        while Box::pin(self.db.expire(&task)).await.expect("retention succeeds") {}
    }

    fn answered_with(&self, permit: &DialPermit, answers: Vec<CallVariable>) -> Record {
        let step = self.last_step(permit, AttemptOutcome::Answered);
        self.record(Kind::CampaignAttempt(CampaignAttemptRecord { answers, ..step }))
    }
}

async fn erasure_keeps_do_not_call_entries(db: &Database) {
    let mut fixture = Fixture::running(db, "", 0).await;
    fixture.subscribe(&["campaign.attempt_ended"]);
    let mention = || [("partner".to_owned(), "030 555 0001".to_owned())];
    let rows = vec![
        ContactImportRow { name: "Ada Lovelace".into(), ..row(&[&number(7), &number(1)]) },
        ContactImportRow { name: "Charles".into(), data: mention().into(), ..row(&[&number(2)]) },
        ContactImportRow { name: "Grace".into(), ..row(&[&number(3)]) },
    ];
    fixture.import(rows).await;
    fixture.dial(AttemptOutcome::InvalidNumber).await;
    fixture.advance(1_000);
    let permits = fixture.lease(3).await;
    fixture.advance(MINUTE_MS);
    // Another person has entered the number in an IVR flow.
    let answers: Vec<CallVariable> =
        mention().map(|(name, value)| CallVariable { name, value }).into();
    let call = CallRecord { kept: answers.clone(), ..answered_call(permits[2].attempt, START_MS) };
    fixture.store(vec![fixture.answered_with(&permits[2], answers), cdr("", call)]).await;
    fixture.add_do_not_call([number(1)]).await;
    let other = Fixture::running(db, "other", 1).await;

    assert_eq!(fixture.forget(number(1)).await, 2);
    // The person's call was still in progress.
    let late = vec![CallVariable { name: "name".into(), value: "Lovelace".into() }];
    fixture.store(vec![fixture.answered_with(&permits[0], late)]).await;
    assert_eq!(
        fixture.view("campaign_contacts", "name, numbers, data", "campaign_contact_id").await,
        ["-|+49305550002|-", "Grace|+49305550003|-"]
    );
    assert_eq!(
        fixture.attempts("number, outcome, answers").await,
        ["-|invalid-number|-", "-|answered|-", "+49305550002|-|-", "+49305550003|answered|-"]
    );
    let events = select(db, "SELECT body FROM webhook_deliveries").await.concat();
    assert!(events.contains("5550003"));
    for erased in ["5550001", "555 0001", "5550007", "Lovelace"] {
        assert!(!events.contains(erased), "{events}");
    }
    let numbers = select(db, "SELECT number FROM campaign_numbers ORDER BY campaign_id, number");
    assert_eq!(numbers.await, ["49305550002", "49305550003", "49305550001"]);
    assert_eq!(other.contacts().await, ["pending|0"]);
    assert_eq!(fixture.forget(number(1)).await, 0);
    assert_eq!(fixture.do_not_call().await, ["+49305550001|user", "+49305550007|contact"]);
    assert_eq!(fixture.import(vec![row(&[&number(1)])]).await.errors[0].code, "do-not-call");
}

async fn retention_keeps_pending_contacts_and_do_not_call_entries(db: &Database) {
    let mut fixture = Fixture::running(db, "retention", 2_100).await;
    let other = Fixture::running(db, "long-retention", 1).await;
    other.dial(AttemptOutcome::Answered).await;
    fixture.add_do_not_call([number(9_999)]).await;
    fixture.dial(AttemptOutcome::Answered).await;
    fixture.dial(AttemptOutcome::Busy).await;
    let (ends_later, in_progress) = (fixture.lease_one().await, fixture.lease_one().await);
    fixture.advance(HOUR_MS);
    fixture.store(vec![fixture.ended(&ends_later, AttemptOutcome::Answered)]).await;
    fixture.expire(START_MS + 1).await;
    assert_eq!(fixture.attempts("campaign_contact_id, outcome").await, ["3|answered", "4|-"]);
    assert_eq!(
        fixture.contacts().await[..4],
        ["pending|1", "done|1", "in-progress|0", "pending|0"]
    );
    assert_eq!(fixture.import(vec![row(&[&number(1)])]).await.added, 1);

    // The whole list expires when its campaign has been deleted for the retention period.
    fixture.store(vec![fixture.ended(&in_progress, AttemptOutcome::Busy)]).await;
    fixture.task.campaigns.clear();
    fixture.advance(HOUR_MS);
    fixture.lease(0).await;
    fixture.expire(fixture.task.now_ms).await;
    assert_eq!(fixture.view("campaign_contacts", "COUNT(*)", "1").await, ["2099"]);
    fixture.expire(fixture.task.now_ms + 1).await;
    for view in ["campaigns", "campaign_contacts", "campaign_attempts"] {
        assert_eq!(fixture.view(view, "COUNT(*)", "1").await, ["0"], "{view}");
    }
    for table in ["campaign_numbers", "campaign_zones"] {
        let orphans = format!(
            "SELECT COUNT(*) FROM {table} WHERE campaign_id NOT IN (SELECT campaign_id FROM campaigns)"
        );
        assert_eq!(select(db, &orphans).await, ["0"], "{table}");
    }
    assert_eq!(fixture.do_not_call().await, ["+49305559999|user"]);
    assert_eq!(other.attempts("outcome").await, ["answered"]);
}

/// The tenants share a shard, a campaign's name and their contacts' numbers.
async fn tenants_are_isolated(db: &Database) {
    let mut acme = Fixture::running(db, "acme", 2).await;
    let mut globex = Fixture::running(db, "globex", 2).await;
    globex.cluster.clone_from(&acme.cluster);
    acme.add_do_not_call([number(2)]).await;
    let permits = acme.lease(5).await;
    assert_eq!(contact_ids(&permits), [1]);
    assert_eq!(globex.list_attempts(ListCampaignAttemptsRequest::default()).await.attempts, []);
    let callback = Operation::ScheduleCallback(globex.callback(&permits[0], HOUR_MS, ""));
    assert_eq!(globex.refusal(callback).await, Cause::NotFound);
    let remove = Operation::RemoveDoNotCall(RemoveDoNotCallRequest { number: number(2) });
    assert_eq!(globex.refusal(remove).await, Cause::NotFound);
    assert_eq!(contact_ids(&globex.lease(5).await), [1, 2]);

    globex.advance(MINUTE_MS);
    let ended = globex.ended(&permits[0], AttemptOutcome::Answered);
    globex.store(vec![ended, globex.disposition(&permits[0], "sale"), globex.watermark()]).await;
    globex.set_state(State::Stopped).await;
    assert_eq!(acme.attempts("outcome, disposition").await, ["-|-"]);
    assert_eq!(acme.info().await.state, "running");

    acme.task.subscriptions = {
        globex.subscribe(&["campaign.attempt_ended"]);
        globex.task.subscriptions.clone()
    };
    acme.store(vec![acme.ended(&permits[0], AttemptOutcome::Answered)]).await;
    assert_eq!(globex.view("webhooks", "COUNT(*)", "1").await, ["0"]);
    assert_eq!((acme.report().await.answered, globex.report().await.answered), (1, 0));
    let listed = globex.list_contacts(ListCampaignContactsRequest::default()).await.contacts;
    assert_eq!(listed.iter().map(|it| it.state.as_str()).collect::<Vec<_>>(), ["pending"; 2]);
}
