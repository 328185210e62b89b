//! The database goes back in time while the journal and the shard's records do not.

mod list_changes;
mod number_records;
mod random_histories;
mod sms_opt_outs;
mod text_messages;

use std::path::Path;

use api_types::v1::{
    DatabaseCheck, DatabaseRewind, DoNotCallRecord, EraseHistoryTask, ExpireHistoryTask,
    NumberSearch, RemoveDoNotCallRequest, erase_history_task::Step,
};

use super::*;
use crate::{Error, value::system_time_ms};

const TENANT: &str = "acme";

/// Restores a backup behind the back of an open database.
async fn rewind(test: &TestDatabase, db: &Database, backup: &Path) {
    test.restore_in_use(backup);
    // The first attempt may get a connection that PostgreSQL has closed.
    for _ in 0..100 {
        if db.id().await.is_ok() {
            return;
        }
    }
    panic!("the restored database does not answer");
}

fn rewinds(test: &TestDatabase) -> Vec<DatabaseRewind> {
    test.journal().state().journal.rewinds(system_time_ms()).cloned().collect()
}

fn suspension_reasons(test: &TestDatabase) -> Vec<String> {
    test.journal().state().journal.suspensions().flat_map(|it| it.reasons.clone()).collect()
}

/// Runs the node's regular check.
async fn check(test: &TestDatabase, db: &Database) {
    let position = test.journal().state().journal.position(TENANT);
    let positions = [(TENANT.to_owned(), position)].into();
    db.check(&DatabaseCheck { positions }).await.expect("the check runs");
}

/// Waits for the confirmations that are sent in the background.
async fn settle() {
    for _ in 0..10 {
        tokio::task::yield_now().await;
    }
}

impl Fixture<'_> {
    async fn remove_do_not_call(&self, number: String) -> bool {
        let reply = self.run(Operation::RemoveDoNotCall(RemoveDoNotCallRequest { number })).await;
        matches!(reply, Reply::Removed(_))
    }

    fn opt_out(&self, contact: u64) -> Record {
        let opt_out =
            DoNotCallRecord { number: number(contact), source: "ivr".into(), ..Default::default() };
        self.record(Kind::DoNotCall(opt_out))
    }

    async fn forget_contact(&self, contact: u64) {
        let search =
            NumberSearch { tenant: TENANT.into(), number: number(contact), ..Default::default() };
        let task = EraseHistoryTask { step: Some(Step::EraseCampaignContacts(search)) };
        self.db.erase(&task).await.expect("the erasure runs");
    }

    /// Stores the watermark that the shard writes when the offer window has passed.
    async fn confirm_permits(&mut self) {
        self.advance(5_000);
        self.store(vec![self.watermark()]).await;
    }
}

#[tokio::test]
async fn opt_outs_erasures_and_states_survive_a_rewind() {
    for test in TestDatabase::both() {
        let db = test.open();
        let mut fixture = Fixture::running(&db, TENANT, 7).await;
        fixture.add_do_not_call([number(5), number(7)]).await;
        let backup = test.back_up("backup");

        fixture.add_do_not_call([number(1)]).await;
        let opt_outs = vec![fixture.opt_out(2), fixture.opt_out(6)];
        fixture.store(opt_outs.clone()).await;
        fixture.advance(1_000);
        for contact in [5, 6, 7] {
            assert!(fixture.remove_do_not_call(number(contact)).await);
        }
        fixture.add_do_not_call([number(3)]).await;
        for contact in [3, 4, 7] {
            fixture.forget_contact(contact).await;
        }
        fixture.set_state(State::Stopped).await;
        let journal = format!("{:?}", test.journal().state().journal);
        assert!(
            [3, 4, 7].iter().all(|it| !journal.contains(&number(*it)))
                && journal.contains(&number(1))
        );

        rewind(&test, &db, &backup).await;
        assert_eq!(fixture.lease(9).await, [], "the campaign stays stopped");
        fixture.store(opt_outs).await;
        assert_eq!(
            fixture.do_not_call().await,
            [format!("{}|user", number(1)), format!("{}|ivr", number(2))]
        );
        let again = fixture.import(vec![row(&[&number(3)])]).await;
        assert_eq!(again.added, 0, "an erased number stays listed by its hash");

        fixture.set_state(State::Running).await;
        assert_eq!(contact_ids(&fixture.lease(9).await), [5, 6]);
        let [report] = &rewinds(&test)[..] else { panic!("{:?}", rewinds(&test)) };
        let recovered = [
            "1 change of a campaign's state",
            "4 do-not-call entries",
            "3 do-not-call removals",
            "3 erasures",
        ];
        assert_eq!(
            (&report.recovered, &report.lost),
            (&recovered.map(String::from).to_vec(), &Vec::new())
        );
        assert_eq!(suspension_reasons(&test), [""; 0]);

        assert!(fixture.remove_do_not_call(number(3)).await);
        assert_eq!(fixture.import(vec![row(&[&number(3)])]).await.added, 1);
    }
}

#[tokio::test]
async fn campaign_waits_for_the_records_of_lost_permits() {
    for test in TestDatabase::both() {
        let db = test.open();
        let mut fixture = Fixture::running(&db, TENANT, 4).await;
        let backup = test.back_up("backup");
        let permits = fixture.lease(3).await;
        let early_watermark = fixture.watermark();
        let records = vec![
            fixture.ended(&permits[0], AttemptOutcome::Answered),
            fixture.reached(&permits[1], AttemptStage::Dialled),
        ];
        fixture.store(records.clone()).await;
        fixture.add_do_not_call([number(1)]).await;

        rewind(&test, &db, &backup).await;
        let waiting = fixture.lease_result(4).await;
        assert!(waiting.permits.is_empty() && waiting.needs_confirmation, "{waiting:?}");
        fixture.store([vec![early_watermark], records].concat()).await;
        assert_eq!(fixture.lease(4).await, [], "the shard could still accept the third permit");

        fixture.confirm_permits().await;
        assert_eq!(contact_ids(&fixture.lease(4).await), [3, 4]);
        assert_eq!(fixture.attempts("outcome").await, ["answered", "-", "-", "-"]);
        assert_eq!(suspension_reasons(&test), [""; 0]);
    }
}

#[tokio::test]
async fn abandoned_call_is_not_returned_twice() {
    // The journal's last state decides which abandoned calls add contacts when they are stored again.
    for last_state in [State::Running, State::Stopped] {
        let test = TestDatabase::sqlite();
        let db = test.open();
        let mut fixture = Fixture::new(&db, TENANT);
        fixture.document().return_abandoned = vec!["support".into()];
        fixture.set_state(State::Stopped).await;
        let backup = test.back_up("backup");
        let abandoned = |contact: u64| {
            let mut call = answered_call(contact, START_MS - MINUTE_MS);
            call.set_outcome(CallOutcome::Abandoned);
            call.answered_ms = 0;
            call.caller_normal = number(contact);
            cdr(TENANT, call)
        };
        fixture.store(vec![abandoned(1)]).await;
        fixture.set_state(State::Running).await;
        fixture.store(vec![abandoned(2)]).await;
        let permit = fixture.dial(AttemptOutcome::Answered).await;
        fixture.set_state(last_state).await;
        settle().await;

        rewind(&test, &db, &backup).await;
        fixture
            .store(vec![
                abandoned(1),
                abandoned(2),
                fixture.ended(&permit, AttemptOutcome::Answered),
            ])
            .await;
        fixture.confirm_permits().await;
        fixture.set_state(State::Running).await;
        assert!(fixture.lease(9).await.iter().all(|it| it.number != number(2)));
        assert!(
            fixture.attempts("number, outcome").await.contains(&format!("{}|answered", number(2)))
        );
        assert_eq!(suspension_reasons(&test), [""; 0]);
    }
}

#[tokio::test]
async fn opt_out_of_an_imported_number_outlasts_the_import() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let fixture = Fixture::running(&db, TENANT, 1).await;
    let backup = test.back_up("backup");
    fixture.add_do_not_call((1..=200).map(number)).await;
    fixture.store(vec![fixture.opt_out(1)]).await;
    rewind(&test, &db, &backup).await;
    check(&test, &db).await;
    assert_eq!(fixture.do_not_call().await, [format!("{}|ivr", number(1))]);
}

#[tokio::test]
async fn loss_of_call_records_alone_is_noticed() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let fixture = Fixture::new(&db, TENANT);
    check(&test, &db).await;
    let mut tx = db.begin().await.expect("a transaction starts");
    let an_hour_ago = Value::Time(system_time_ms() - HOUR_MS);
    assert_eq!(
        tx.execute("UPDATE journal_positions SET written_at = $1", &[an_hour_ago]).await,
        Ok(1)
    );
    tx.commit().await.expect("the transaction commits");
    let backup = test.back_up("backup");
    fixture.store(vec![cdr(TENANT, answered_call(1, START_MS))]).await;
    settle().await;
    rewind(&test, &db, &backup).await;
    check(&test, &db).await;
    assert_eq!(rewinds(&test)[0].recovered, ["the call records that the nodes still hold"]);
}

#[tokio::test]
async fn what_cannot_be_proved_suspends_the_tenant() {
    let causes = [
        "no longer on the nodes",
        "import into the do-not-call list",
        "whose import was lost",
        "was restored",
        "shard changed",
    ];
    for cause in causes {
        let test = TestDatabase::sqlite();
        let db = test.open();
        let mut fixture = Fixture::running(&db, TENANT, 1).await;
        let other = Fixture::running(&db, "other", 1).await;
        fixture.store(vec![cdr(TENANT, answered_call(1, START_MS))]).await;
        let backup = test.back_up("backup");
        if cause == causes[1] {
            fixture.add_do_not_call((100..=200).map(number)).await;
        }
        fixture.import(vec![row(&[&number(2)])]).await;
        let permits = fixture.lease(2).await;
        settle().await;

        rewind(&test, &db, &backup).await;
        if cause == causes[3] {
            test.journal().state().journal.continue_after_restore([].into_iter(), system_time_ms());
        }
        fixture.shard += u32::from(cause == causes[4]);
        assert_eq!(fixture.lease(1).await, []);
        let lost_contact =
            (cause == causes[2]).then(|| fixture.ended(&permits[1], AttemptOutcome::Answered));
        fixture.store_batch(lost_contact.into_iter().collect(), cause == causes[0]).await;
        fixture.confirm_permits().await;

        let reasons = suspension_reasons(&test);
        assert!(reasons.len() == 1 && reasons[0].contains(cause), "{cause}: {reasons:?}");
        assert!(
            rewinds(&test)[0].lost.contains(&"1 imported contact of campaign renewals".to_owned())
        );
        assert_eq!(fixture.lease(1).await, []);
        assert_eq!(other.lease(1).await.len(), usize::from(cause != causes[3]), "{cause}");
        let expiry = ExpireHistoryTask {
            before_ms_by_tenant: [(TENANT.to_owned(), START_MS + DAY_MS)].into(),
            audit_before_ms: 0,
        };
        db.expire(&expiry).await.expect("retention runs");
        assert_eq!(fixture.view("contacts", "COUNT(*)", "1").await, ["1"]);

        test.journal().state().journal.resume(None);
        assert_eq!(fixture.lease(1).await.len(), 1, "{cause}");
        db.expire(&expiry).await.expect("retention runs");
        assert_eq!(fixture.view("contacts", "COUNT(*)", "1").await, ["0"]);
    }
}

#[tokio::test]
async fn one_lost_write_is_noticed_and_later_writes_do_not_mask_it() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let fixture = Fixture::running(&db, TENANT, 1).await;
    let backup = test.back_up("backup");
    fixture.import(vec![row(&[&number(2)])]).await;

    rewind(&test, &db, &backup).await;
    check(&test, &db).await;
    assert_eq!(rewinds(&test)[0].lost, ["1 imported contact of campaign renewals"]);
    check(&test, &db).await;
    assert_eq!(rewinds(&test).len(), 1);

    rewind(&test, &db, &backup).await;
    for contact in [3, 4] {
        fixture.import(vec![row(&[&number(contact)])]).await;
    }
    assert_eq!(rewinds(&test).len(), 2);
}

#[tokio::test]
async fn transaction_that_waited_for_a_recovery_sees_its_suspension() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let fixture = Fixture::running(&db, TENANT, 9).await;
    let backup = test.back_up("backup");
    fixture.add_do_not_call((1..=200).map(number)).await;
    rewind(&test, &db, &backup).await;

    // Each lease reads the head before the recovery, and gets the lock at another point of it.
    let blocker = db.begin().await.expect("a transaction starts");
    let leases = futures::future::join_all((0..8).map(|_| Box::pin(fixture.lease(1))));
    let recovery = async {
        blocker.rollback().await.expect("the transaction ends");
        check(&test, &db).await;
    };
    assert_eq!(tokio::join!(recovery, leases).1.concat(), []);
}

#[tokio::test]
async fn failed_commit_is_no_rewind_and_nothing_happens_without_the_journal() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let fixture = Fixture::running(&db, TENANT, 2).await;
    let try_run = async |operation| {
        let task = Box::new(CampaignTask { operation: Some(operation), ..fixture.task.clone() });
        Box::pin(db.run_campaign_task(&task)).await
    };
    let entries = vec![DoNotCallImportRow { number: number(1), ..Default::default() }];
    test.journal().state().loses_next_reply = true;
    let added =
        try_run(Operation::AddDoNotCall(AddDoNotCallRequest { entries, dry_run: false })).await;
    assert!(matches!(added, Err(Error::Journal(_))), "{added:?}");

    test.journal().state().is_down = true;
    let demand =
        vec![PermitDemand { campaign: CAMPAIGN.into(), permits: 2, free_agents: Vec::new() }];
    let leased = try_run(Operation::Lease(CampaignLease { demand, ..Default::default() })).await;
    assert!(matches!(leased, Err(Error::Journal(_))), "{leased:?}");
    let webhook = WebhookSubscription { tenant: TENANT.into(), ..Default::default() };
    let limits = crate::webhook_outbox::ClaimLimits { concurrency_max: 1, lease_ms: 1 };
    let claimed = db.record_and_claim(&webhook, &[], Some(limits), &|| START_MS).await;
    assert!(matches!(claimed, Err(Error::Journal(_))));

    test.journal().state().is_down = false;
    assert_eq!(contact_ids(&fixture.lease(2).await), [2]);
    assert_eq!(rewinds(&test), []);
}

#[tokio::test]
async fn schema_waits_for_the_upgrade_and_an_older_backup_is_migrated() {
    for test in TestDatabase::both() {
        let db = test.open_before_upgrade();
        let version = async || select(&db, "SELECT MAX(version) FROM cordboard_migrations").await;
        db.set_cluster_version(14);
        let fixture = Fixture::running(&db, TENANT, 3).await;
        fixture.add_do_not_call([number(1)]).await;
        check(&test, &db).await;
        assert_eq!(
            (version().await, test.journal().state().journal.position(TENANT)),
            (vec!["1".into()], 0)
        );
        let backup = test.back_up("backup");

        db.set_cluster_version(15);
        fixture.add_do_not_call([number(2)]).await;
        assert_eq!((version().await, rewinds(&test)), (vec!["2".into()], Vec::new()));

        rewind(&test, &db, &backup).await;
        assert_eq!(fixture.lease(3).await, []);
        assert_eq!(fixture.do_not_call().await.len(), 2);
        assert!(suspension_reasons(&test)[0].contains("older than the cluster's journal"));
    }
}

#[tokio::test]
async fn database_that_is_ahead_of_a_new_cluster_is_suspended() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let fixture = Fixture::running(&db, TENANT, 1).await;
    test.journal().state().journal = ::journal::Journal::default();
    assert_eq!(fixture.lease(1).await, []);
    assert!(suspension_reasons(&test)[0].contains("the cluster was restored"));
    test.journal().state().journal.resume(None);
    assert_eq!(fixture.lease(1).await.len(), 1);
}
