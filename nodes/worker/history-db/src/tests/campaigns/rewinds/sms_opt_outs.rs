//! START lifts only a person's own SMS opt-out, also across a rewind.

use api_types::v1::DoNotCallEntry;

use super::*;
use crate::do_not_call::{self, LiftOutcome, SMS_SOURCE};

impl Fixture<'_> {
    async fn list_as(&self, source: &str, contact: u64) {
        let entry = DoNotCallEntry {
            number: number(contact),
            source: source.into(),
            added_at_ms: self.task.now_ms,
            ..DoNotCallEntry::default()
        };
        let mut tx =
            self.db.begin_for(TenantName::new(TENANT)).await.expect("a transaction starts");
        do_not_call::add(&mut tx, TenantName::new(TENANT), &[entry])
            .await
            .expect("the entry is added");
        tx.commit().await.expect("the transaction commits");
    }

    async fn text_start(&self, contact: u64, at_ms: u64) -> LiftOutcome {
        let mut tx =
            self.db.begin_for(TenantName::new(TENANT)).await.expect("a transaction starts");
        let outcome = do_not_call::lift_sms_opt_out(
            &mut tx,
            TenantName::new(TENANT),
            &number(contact),
            at_ms,
        )
        .await;
        tx.commit().await.expect("the transaction commits");
        outcome.expect("the statements run")
    }
}

#[tokio::test]
async fn start_lifts_only_an_entry_that_nothing_else_asked_for() {
    for test in TestDatabase::both() {
        let db = test.open();
        let mut fixture = Fixture::new(&db, TENANT);
        for (contact, source) in (1..).zip(["user", "flow", "disposition"]) {
            fixture.list_as(source, contact).await;
            fixture.list_as(SMS_SOURCE, contact).await;
            fixture.list_as(SMS_SOURCE, contact + 10).await;
            fixture.list_as(source, contact + 10).await;
            fixture.list_as(SMS_SOURCE, contact + 10).await;
        }
        fixture.list_as(SMS_SOURCE, 100).await;
        fixture.add_do_not_call((100..=200).map(number)).await;
        fixture.list_as(SMS_SOURCE, 101).await;
        for contact in [1, 2, 3, 11, 12, 13, 100, 101] {
            assert_eq!(fixture.text_start(contact, START_MS).await, LiftOutcome::StillListed);
        }

        // A delayed START does not lift a later opt-out.
        fixture.list_as(SMS_SOURCE, 20).await;
        fixture.advance(2_000);
        fixture.list_as(SMS_SOURCE, 20).await;
        assert_eq!(fixture.text_start(20, START_MS + 1_000).await, LiftOutcome::StillListed);
        assert_eq!(fixture.text_start(20, START_MS + 3_000).await, LiftOutcome::Lifted);
        assert_eq!(fixture.text_start(20, START_MS + 4_000).await, LiftOutcome::NotListed);
    }
}

#[tokio::test]
async fn start_lifts_the_other_numbers_that_its_opt_out_listed() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let fixture = Fixture::new(&db, TENANT);
    fixture.import(vec![row(&[&number(1), &number(2), &number(3)])]).await;
    fixture.list_as(SMS_SOURCE, 1).await;
    fixture.add_do_not_call((3..=200).map(number)).await;
    let backup = test.back_up("backup");
    assert_eq!(fixture.text_start(2, START_MS).await, LiftOutcome::StillListed);
    assert_eq!(fixture.text_start(1, START_MS).await, LiftOutcome::Lifted);

    rewind(&test, &db, &backup).await;
    check(&test, &db).await;
    assert_eq!(fixture.do_not_call().await[0], format!("{}|sms-contact", number(3)));
}

#[tokio::test]
async fn registry_entry_lists_no_other_number_and_outlasts_start() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let fixture = Fixture::new(&db, TENANT);
    fixture.import(vec![row(&[&number(1), &number(2)])]).await;
    fixture.list_as("registry", 1).await;
    assert_eq!(fixture.do_not_call().await, [format!("{}|registry", number(1))]);

    fixture.list_as(SMS_SOURCE, 1).await;
    fixture.list_as(SMS_SOURCE, 3).await;
    fixture.list_as("registry", 3).await;
    for contact in [1, 3] {
        assert_eq!(fixture.text_start(contact, START_MS).await, LiftOutcome::StillListed);
    }
}

#[tokio::test]
async fn rewind_repeats_start_and_the_requests_that_outlast_it() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let mut fixture = Fixture::new(&db, TENANT);
    for contact in 1..=3 {
        fixture.list_as(SMS_SOURCE, contact).await;
    }
    let backup = test.back_up("backup");
    fixture.list_as("user", 2).await;
    let late_record = fixture.opt_out(3);
    fixture.advance(1_000);
    for contact in [1, 3] {
        assert_eq!(fixture.text_start(contact, fixture.task.now_ms).await, LiftOutcome::Lifted);
    }

    rewind(&test, &db, &backup).await;
    fixture.store(vec![late_record]).await;
    assert_eq!(fixture.text_start(2, fixture.task.now_ms).await, LiftOutcome::StillListed);
    let listed = [format!("{}|sms", number(2)), format!("{}|ivr", number(3))];
    assert_eq!(fixture.do_not_call().await, listed);
}

#[tokio::test]
async fn start_keeps_an_opt_out_from_before_the_upgrade() {
    let test = TestDatabase::sqlite();
    let db = test.open_before_upgrade();
    db.set_cluster_version(14);
    let fixture = Fixture::new(&db, TENANT);
    fixture.list_as(SMS_SOURCE, 1).await;
    assert_eq!(fixture.text_start(1, START_MS).await, LiftOutcome::StillListed);
    db.set_cluster_version(15);
    fixture.list_as(SMS_SOURCE, 1).await;
    assert_eq!(fixture.text_start(1, START_MS).await, LiftOutcome::StillListed);
}

#[tokio::test]
async fn contact_stays_listed_until_each_number_that_sent_stop_has_sent_start() {
    for test in TestDatabase::both() {
        let db = test.open();
        let mut fixture = Fixture::new(&db, TENANT);
        // The fourth number never sends a message.
        fixture.import(vec![row(&[&number(1), &number(2), &number(3), &number(4)])]).await;
        for order in [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]] {
            for contact in 1..=3 {
                fixture.advance(1_000);
                fixture.list_as(SMS_SOURCE, contact).await;
            }
            for contact in order {
                assert_eq!(fixture.do_not_call().await.len(), 4, "{order:?}");
                fixture.advance(1_000);
                let outcome = fixture.text_start(contact, fixture.task.now_ms).await;
                assert_eq!(outcome == LiftOutcome::Lifted, contact == order[2], "{order:?}");
            }
            assert_eq!(fixture.do_not_call().await, [""; 0], "{order:?}");
        }
    }
}

#[tokio::test]
async fn rewind_repeats_start_from_one_of_two_numbers() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let fixture = Fixture::new(&db, TENANT);
    fixture.import(vec![row(&[&number(1), &number(2)])]).await;
    let backup = test.back_up("backup");
    fixture.list_as(SMS_SOURCE, 1).await;
    fixture.list_as(SMS_SOURCE, 2).await;
    assert_eq!(fixture.text_start(1, START_MS).await, LiftOutcome::StillListed);

    rewind(&test, &db, &backup).await;
    check(&test, &db).await;
    let listed = [format!("{}|sms-contact", number(1)), format!("{}|sms", number(2))];
    assert_eq!(fixture.do_not_call().await, listed);
    assert_eq!(fixture.text_start(2, START_MS).await, LiftOutcome::Lifted);
    assert_eq!(fixture.do_not_call().await, [""; 0]);
}

#[tokio::test]
async fn start_does_not_undo_stop_from_another_number_that_was_listed_already() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let fixture = Fixture::new(&db, TENANT);
    fixture.import(vec![row(&[&number(1), &number(2)])]).await;
    fixture.add_do_not_call((2..=200).map(number)).await;
    fixture.list_as(SMS_SOURCE, 1).await;
    fixture.list_as(SMS_SOURCE, 2).await;
    assert_eq!(fixture.text_start(1, START_MS).await, LiftOutcome::StillListed);
}
