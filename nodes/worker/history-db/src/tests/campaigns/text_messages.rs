//! SMS campaigns. The test changes the states in the outbox as a provider's session would.

use api_types::v1::{CampaignHolidays, CampaignMode, DateHours, RemoveCampaignContactRequest};

use super::*;

async fn set_message_state(db: &Database, contact: u64, state: &str) {
    let mut tx = db.begin().await.expect("a transaction starts");
    let sql = "UPDATE sms_messages SET state = $2 WHERE number = $1";
    assert_eq!(tx.execute(sql, &[number(contact).into(), state.into()]).await, Ok(1));
    tx.commit().await.expect("the transaction commits");
}

#[tokio::test]
async fn sms_campaign_queues_each_contact_within_its_limits() {
    for test in TestDatabase::both() {
        let db = test.open();
        let mut fixture = Fixture::running(&db, "", 0).await;
        let document = fixture.document();
        document.set_mode(CampaignMode::Sms);
        (document.calls_max, document.calls_per_second_max) = (5, 3);
        document.sms_template = "reminder".into();
        let named = |id| ContactImportRow { name: "Ada".into(), ..row(&[&number(id)]) };
        fixture.import((1..=6).map(named).collect()).await;
        for (delay_ms, queued) in [(0, 3), (999, 3), (1, 5), (1_000, 5)] {
            fixture.advance(delay_ms);
            assert_eq!(fixture.lease(5).await, []);
            let messages = select(&db, "SELECT template, variables FROM sms_messages").await;
            assert_eq!(messages, vec![r#"reminder|{"name":"Ada"}"#; queued]);
        }

        for (contact, state) in (1..).zip(["delivered", "unknown", "failed", "blocked"]) {
            set_message_state(&db, contact, state).await;
        }
        fixture.add_do_not_call([number(4)]).await;
        fixture.set_state(State::Paused).await;
        fixture.lease(0).await;
        assert_eq!(
            fixture.attempts("outcome").await,
            ["sent", "unknown", "carrier-failure", "not-dialled", "not-dialled"]
        );

        fixture.advance(HOUR_MS);
        fixture.set_state(State::Running).await;
        fixture.lease(0).await;
        assert_eq!(
            select(&db, "SELECT number FROM sms_messages WHERE state = 'new' ORDER BY 1").await,
            [3, 5, 6].map(number)
        );
        assert_eq!(fixture.contacts().await[..2], ["done|1", "done|1"]);
    }
}

#[tokio::test]
async fn missing_template_value_skips_the_contact_without_pausing() {
    let error = api_types::sms::render("{name}", |_| None).expect_err("the value is missing");
    for test in TestDatabase::both() {
        let db = test.open();
        let mut fixture = Fixture::running(&db, "", 12).await;
        let document = fixture.document();
        document.set_mode(CampaignMode::Sms);
        (document.calls_max, document.calls_per_second_max) = (20, 20);
        fixture.lease(0).await;
        let mut tx = db.begin().await.expect("a transaction starts");
        let sql = "UPDATE sms_messages SET state = 'failed', error = $1";
        assert_eq!(tx.execute(sql, &[error.as_str().into()]).await, Ok(12));
        tx.commit().await.expect("the transaction commits");
        fixture.lease(0).await;
        assert_eq!(fixture.attempts("outcome, reason").await, ["skipped|missing-value"; 12]);
        assert_eq!(fixture.contacts().await, ["done|1"; 12]);
    }
}

#[tokio::test]
async fn invalid_numbers_are_not_retried_and_do_not_pause_the_campaign() {
    let error = format!("refused{}", api_types::sms::RecipientError::InvalidNumber.suffix());
    let test = TestDatabase::sqlite();
    let db = test.open();
    let mut fixture = Fixture::running(&db, "", 13).await;
    let document = fixture.document();
    document.set_mode(CampaignMode::Sms);
    (document.calls_max, document.calls_per_second_max) = (12, 20);
    fixture.lease(0).await;
    let mut tx = db.begin().await.expect("a transaction starts");
    let sql = "UPDATE sms_messages SET state = 'failed', error = $1";
    assert_eq!(tx.execute(sql, &[error.into()]).await, Ok(12));
    tx.commit().await.expect("the transaction commits");

    fixture.lease(0).await;
    assert_eq!(fixture.attempts("outcome").await[..12], ["invalid-number"; 12]);
    assert_eq!(fixture.contacts().await[..12], ["done|1"; 12]);
    let queued = select(&db, "SELECT number FROM sms_messages WHERE state = 'new'").await;
    assert_eq!(queued, [number(13)]);
}

#[tokio::test]
async fn no_contact_is_leased_while_an_opt_out_is_buffered() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let mut fixture = Fixture::running(&db, "", 2).await;
    let buffered = api_types::v1::BufferedSms { id: 7, ..Default::default() };
    test.journal().state().journal.buffer_sms("main", buffered).expect("the buffer has room");
    assert_eq!(fixture.lease(2).await, []);

    test.journal().state().journal.release_sms("main", &[7]);
    fixture.advance(1_000);
    assert_eq!(fixture.lease(2).await.len(), 2);
}

#[tokio::test]
async fn queued_message_is_blocked_when_any_number_of_its_contact_is_listed() {
    for test in TestDatabase::both() {
        let db = test.open();
        let mut fixture = Fixture::running(&db, "acme", 0).await;
        fixture.use_sms(9);
        fixture.import((1..=4).map(|id| row(&[&number(id), &number(id * 1_000)])).collect()).await;
        fixture.lease(0).await;

        // A registry and a large import list only their own numbers.
        let entry =
            DoNotCallImportRow { number: number(1_000), from_registry: true, ..Default::default() };
        let request = AddDoNotCallRequest { entries: vec![entry], dry_run: false };
        fixture.imported(Operation::AddDoNotCall(request)).await;
        fixture.add_do_not_call((2_000..2_200).map(number)).await;
        fixture.add_do_not_call([number(3_000)]).await;
        assert_eq!(fixture.submit(9).await, [number(4)]);

        fixture.lease(0).await;
        assert_eq!(fixture.attempts("outcome, reason").await[..3], ["not-dialled|do-not-call"; 3]);
    }
}

#[tokio::test]
async fn service_campaign_ignores_only_the_entries_for_marketing() {
    for (test, is_sms) in TestDatabase::both().into_iter().zip([false, true]) {
        let db = test.open();
        let mut fixture = Fixture::running(&db, "acme", 0).await;
        fixture.document().set_purpose(api_types::v1::ContactPurpose::Service);
        let entries = (1..=3).map(|id| DoNotCallImportRow {
            number: number(id),
            from_registry: id == 1,
            marketing_only: id == 2,
            ..Default::default()
        });
        let request = AddDoNotCallRequest { entries: entries.collect(), dry_run: false };
        fixture.import(vec![row(&[&number(1)])]).await;
        fixture.imported(Operation::AddDoNotCall(request)).await;
        fixture.import((2..=3).map(|id| row(&[&number(id)])).collect()).await;

        if is_sms {
            fixture.use_sms(9);
            fixture.lease(0).await;
            assert_eq!(fixture.submit(9).await, [1, 2].map(number));
        } else {
            assert_eq!(fixture.lease(3).await.len(), 2);
        }
    }
}

#[tokio::test]
async fn changes_withdraw_messages_that_are_queued_or_that_the_provider_defers() {
    let hours =
        |from_minute, to_minute| Hours { weekdays: (1..=7).collect(), from_minute, to_minute };
    for change in ["nothing", "hours", "closing time", "holiday", "pause", "removal"] {
        for test in TestDatabase::both() {
            let db = test.open();
            let mut fixture = Fixture::running(&db, "acme", 2).await;
            fixture.use_sms(9);
            // It is 10:00 in Berlin, so the messages expire just before the hours end.
            fixture.document().hours = vec![hours(540, 606)];
            fixture.lease(0).await;
            assert_eq!(fixture.submit(0).await, [""; 0]);
            set_message_state(&db, 2, "sending").await;

            fixture.advance(2 * MINUTE_MS);
            match change {
                "hours" => fixture.document().hours = vec![hours(1_080, 1_260)],
                "closing time" => fixture.document().hours = vec![hours(540, 603)],
                "holiday" => {
                    let today = DateHours { year: 2026, month: 1, day: 31, ..Default::default() };
                    fixture.task.holidays =
                        vec![CampaignHolidays { campaign: CAMPAIGN.into(), dates: vec![today] }];
                }
                "pause" => drop(fixture.set_state(State::Paused).await),
                "removal" => {
                    for contact_id in [1, 2] {
                        let request =
                            RemoveCampaignContactRequest { name: CAMPAIGN.into(), contact_id };
                        fixture.run(Operation::RemoveContact(request)).await;
                    }
                }
                _ => {}
            }
            fixture.lease(0).await;
            set_message_state(&db, 2, "queued").await;
            let sent = fixture.submit(9).await;
            fixture.lease(0).await;

            let (sent_count, contacts): (usize, &[&str]) = match change {
                "nothing" => (2, &["done|1"; 2]),
                "removal" => (0, &[]),
                _ => (0, &["pending|0"; 2]),
            };
            assert_eq!(sent.len(), sent_count, "{change}");
            assert_eq!(fixture.contacts().await, contacts, "{change}");
        }
    }
}
