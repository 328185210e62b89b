//! Opt-outs, opt-ins, automatic replies and the review list.

use api_types::{
    sms::RecipientError,
    v1::{BufferedSms, DoNotCallEntry, ErasedCall, SmsIntent, SmsReview},
};

use super::*;
use crate::do_not_call;

const CONFIRMATION: &str = "You are unsubscribed.";
const WELCOME: &str = "Welcome back.";
const HELP: &str = "Call 555000.";

fn answering_provider() -> SmsProvider {
    SmsProvider {
        opt_out_reply: CONFIRMATION.into(),
        opt_in_reply: WELCOME.into(),
        help_reply: HELP.into(),
        provider_keywords: vec!["QUIT".into()],
        ..provider()
    }
}

fn inbound(from: &str, text: &str) -> SmsInbound {
    SmsInbound { provider: Some(answering_provider()), ..reply(from, text) }
}

impl Outbox {
    /// Receives a message, and returns the texts that are then submitted.
    async fn answers_to(&self, message: SmsInbound) -> Vec<String> {
        self.receive(&[Delivery::Message(message)]).await;
        self.claim_texts().await
    }

    async fn claim_texts(&self) -> Vec<String> {
        let update = SessionUpdate { state: &SessionState::Ready, outcomes: &[], claim_max: 10 };
        let claimed = self.db.update_sms_session(&self.scope, &self.session, update, NOW).await;
        let claimed = claimed.expect("the database works").expect("the session is wanted");
        claimed.into_iter().map(|message| message.text).collect()
    }

    async fn is_listed(&self, number: &str) -> bool {
        let mut tx = self.db.begin_for(TenantName::DEFAULT).await.expect("a transaction starts");
        let is_listed = do_not_call::contains(&mut tx, TenantName::DEFAULT, number).await;
        tx.rollback().await.expect("the transaction ends");
        is_listed.expect("the database works")
    }

    /// Returns the review list, oldest first.
    async fn pending(&self) -> Vec<SmsMessage> {
        let request = ListSmsRequest { review: "pending".into(), ..ListSmsRequest::default() };
        let list = self.db.list_sms(&self.scope, &request, None).await;
        list.expect("the database works").messages.into_iter().rev().collect()
    }

    async fn review(&self, id: u64, is_opt_out: bool, now_ms: u64) -> Result<SmsMessage, String> {
        let review = SmsReview {
            id,
            is_opt_out,
            user: "anna".into(),
            providers: vec![answering_provider()],
        };
        let result = self.db.review_sms(&self.scope, &review, now_ms).await;
        result.expect("the database works").map(|found| found.expect("the message exists"))
    }

    async fn erase(&self, calls: Vec<ErasedCall>) {
        let step = Some(Step::Erase(Tombstone { calls, ..Tombstone::default() }));
        self.db.erase(&EraseHistoryTask { step }).await.expect("the step runs");
    }
}

#[tokio::test]
async fn opt_out_is_confirmed_once_and_start_lifts_it() {
    for database in TestDatabase::both() {
        let outbox = Outbox::open(&database).await;
        outbox.send(ADA, "").await.expect("the message is queued");
        for (text, answers, is_listed) in [
            ("Please stop texting me", &[CONFIRMATION][..], true),
            ("STOP", &[], true),
            ("help", &[HELP], true),
            ("Yes", &[], true),
            ("START", &[WELCOME], false),
            ("START", &[], false),
            ("quit", &[], true),
        ] {
            assert_eq!(outbox.answers_to(inbound(ADA, text)).await, answers, "{text}");
            assert_eq!(outbox.is_listed(ADA).await, is_listed, "{text}");
        }

        let answered = SmsInbound { is_answered: true, ..inbound(BOB, "STOP") };
        assert!(outbox.answers_to(answered).await.is_empty() && outbox.is_listed(BOB).await);
    }
}

#[tokio::test]
async fn start_lifts_neither_a_users_entry_nor_another_number() {
    let database = TestDatabase::sqlite();
    let outbox = Outbox::open(&database).await;
    for number in [ADA, BOB] {
        outbox.answers_to(inbound(number, "STOP")).await;
    }
    let entry = DoNotCallEntry { number: ADA.into(), source: "user".into(), ..Default::default() };
    let mut tx = outbox.db.begin_for(TenantName::DEFAULT).await.expect("a transaction starts");
    do_not_call::add(&mut tx, TenantName::DEFAULT, &[entry]).await.expect("the database works");
    tx.commit().await.expect("the transaction commits");

    assert!(outbox.answers_to(inbound(ADA, "START")).await.is_empty());
    assert!(outbox.is_listed(ADA).await && outbox.is_listed(BOB).await);
}

#[tokio::test]
async fn automatic_replies_are_limited_and_never_late() {
    let database = TestDatabase::sqlite();
    let outbox = Outbox::open(&database).await;
    outbox.receive(&vec![Delivery::Message(inbound(ADA, "HELP")); 8]).await;
    assert_eq!(outbox.claim_texts().await, [HELP; 5]);

    let late = SmsInbound { received_at_ms: NOW - 300_000, ..inbound(ADA, "STOP") };
    assert!(outbox.answers_to(late).await.is_empty() && outbox.is_listed(ADA).await);
    assert!(outbox.answers_to(inbound("+499001234567", "HELP")).await.is_empty());

    // The welcome is still waiting when the next STOP arrives.
    let replies = ["START", "STOP"].map(|text| Delivery::Message(inbound(ADA, text)));
    outbox.receive(&replies).await;
    assert_eq!(outbox.claim_texts().await, [CONFIRMATION]);
}

#[tokio::test]
async fn reply_after_an_automatic_one_still_reaches_the_agent() {
    let database = TestDatabase::sqlite();
    let outbox = Outbox::open(&database).await;
    let fields = SmsMessage { sent_by: "anna".into(), ..SmsMessage::default() };
    outbox.send_with(ADA, "", fields).await.expect("the message is queued");
    outbox.claim().await;
    assert_eq!(outbox.answers_to(inbound(ADA, "HELP")).await, [HELP]);
    outbox.answers_to(inbound(ADA, "Thanks")).await;

    let visibility = HistoryVisibility { agents: vec!["anna".into()], ..Default::default() };
    let request = ListSmsRequest::default();
    let list = outbox.db.list_sms(&outbox.scope, &request, Some(&visibility)).await;
    assert_eq!(list.expect("the database works").messages[0].text, "Thanks");
}

#[tokio::test]
async fn doubtful_reply_waits_for_a_decision() {
    for database in TestDatabase::both() {
        let outbox = Outbox::open(&database).await;
        for (from, text) in [(ADA, "Wrong number"), (ADA, "Not interested"), (BOB, "Stop by 5?")] {
            assert!(outbox.answers_to(inbound(from, text)).await.is_empty());
        }
        outbox.answers_to(inbound(BOB, "Don't call me at work")).await;
        let pending = outbox.pending().await;
        assert_eq!(pending.len(), 3);
        assert!(pending.iter().all(|it| it.state == "received" && it.intent == "possible-opt-out"));
        assert!(!outbox.is_listed(ADA).await);

        for _ in 0..2 {
            let decided = outbox.review(pending[0].id, true, NOW).await.expect("it is accepted");
            assert_eq!([decided.state, decided.review], ["opt-out", "opted-out"]);
            assert_eq!(decided.reviewed_by, "anna");
        }
        assert_eq!(outbox.claim_texts().await, [CONFIRMATION]);
        assert_eq!(poll(&outbox.db, &outbox.scope, NOW).await.0.opted_out, [ADA]);
        assert!(outbox.review(pending[1].id, false, NOW).await.is_err());

        outbox.review(pending[2].id, false, NOW).await.expect("it is accepted");
        assert!(outbox.pending().await.is_empty() && !outbox.is_listed(BOB).await);
        outbox.review(pending[2].id, true, NOW + 300_000).await.expect("it can be corrected");
        assert!(outbox.is_listed(BOB).await);
        assert_eq!(outbox.states().await.iter().filter(|state| *state == "queued").count(), 0);

        let other = SmsScope { tenant: TenantName::new("acme").into_owned(), webhooks: Vec::new() };
        let review = SmsReview { id: pending[0].id, is_opt_out: true, ..SmsReview::default() };
        assert_eq!(outbox.db.review_sms(&other, &review, NOW).await, Ok(Ok(None)));
    }
}

#[tokio::test]
async fn providers_opt_out_error_lists_the_recipient() {
    let error = format!("error 21610{}", RecipientError::OptedOut.suffix());
    for database in TestDatabase::both() {
        let outbox = Outbox::open(&database).await;
        for number in [ADA, BOB] {
            outbox.send(number, "").await.expect("the message is queued");
        }
        let claimed = outbox.claim().await;
        let outcomes =
            [(claimed[0], SubmitOutcome::Failed(error.clone())), (claimed[1], sent(&["SM2"]))];
        let update =
            SessionUpdate { state: &SessionState::Ready, outcomes: &outcomes, claim_max: 0 };
        let before = database.journal().state().journal.position("main");
        let updated = outbox.db.update_sms_session(&outbox.scope, &outbox.session, update, NOW);
        updated.await.expect("the database works");
        assert!(database.journal().state().journal.position("main") > before);

        let Delivery::Receipt(failed) = receipt("SM2", "", false) else { panic!("no receipt") };
        outbox.receive(&[Delivery::Receipt(SmsReceipt { detail: error.clone(), ..failed })]).await;
        assert_eq!(outbox.states().await, ["blocked", "blocked"]);
        assert!(outbox.is_listed(ADA).await && outbox.is_listed(BOB).await);
        assert_eq!(poll(&outbox.db, &outbox.scope, NOW).await.0.opted_out.len(), 2);
    }
}

#[tokio::test]
async fn nothing_is_sent_before_the_buffered_opt_outs_are_stored() {
    let database = TestDatabase::sqlite();
    let outbox = Outbox::open(&database).await;
    for number in [ADA, BOB] {
        outbox.send(number, "").await.expect("the message is queued");
    }
    let buffered = BufferedSms { id: 7, ..BufferedSms::default() };
    database.journal().state().journal.buffer_sms("main", buffered).expect("the buffer has room");
    assert!(outbox.claim().await.is_empty());

    // The scheduler repeats the batch if it cannot release the buffer.
    for _ in 0..2 {
        assert!(outbox.answers_to(SmsInbound { id: 7, ..inbound(ADA, "STOP") }).await.is_empty());
    }
    database.journal().state().journal.release_sms("main", &[7]);
    assert_eq!(outbox.claim_texts().await, [CONFIRMATION, "Hi"]);
    assert_eq!(outbox.states().await, ["blocked", "sending", "opt-out", "sending"]);
}

#[tokio::test]
async fn erasure_keeps_only_the_opt_out_of_a_buffered_or_pending_reply() {
    let database = TestDatabase::sqlite();
    let outbox = Outbox::open(&database).await;
    outbox.answers_to(SmsInbound { id: 6, ..inbound(ADA, "Wrong number") }).await;
    let erased = [(6, true), (7, true), (8, false)].map(|(call, caller)| ErasedCall {
        call,
        caller,
        variables: true,
        ..Default::default()
    });
    outbox.erase(erased.into()).await;
    assert!(outbox.pending().await.is_empty());

    let intent = SmsIntent::OptOut.into();
    assert!(outbox.answers_to(SmsInbound { id: 7, intent, ..inbound(ADA, "") }).await.is_empty());
    outbox.answers_to(SmsInbound { id: 8, ..inbound(BOB, "Ask 015112340001") }).await;
    assert!(outbox.is_listed(ADA).await);
    let messages = outbox.messages().await;
    let left: Vec<_> = messages.iter().map(|it| (it.number.as_str(), it.text.as_str())).collect();
    assert_eq!(left, [("", ""), (BOB, "")]);
}

#[tokio::test]
async fn rewind_keeps_decided_opt_outs_and_repeats_no_confirmation() {
    let database = TestDatabase::sqlite();
    let mut outbox = Outbox::open(&database).await;
    let replies = [(ADA, "STOP"), (BOB, "Wrong number")];
    outbox.receive(&replies.map(|(from, text)| Delivery::Message(inbound(from, text)))).await;
    let backup = database.back_up("backup");
    let id = outbox.pending().await[0].id;
    outbox.review(id, true, NOW).await.expect("it is accepted");
    assert_eq!(outbox.claim_texts().await, [CONFIRMATION; 2]);
    outbox.answers_to(inbound(ADA, "Thanks")).await;

    database.restore_in_use(&backup);
    outbox.session = poll(&outbox.db, &outbox.scope, NOW).await.1.remove(0);
    assert!(outbox.is_listed(ADA).await && outbox.is_listed(BOB).await);
    assert_eq!(outbox.pending().await.len(), 1, "the decision's note is lost");
    outbox.review(id, true, NOW).await.expect("it is accepted again");
    assert!(outbox.answers_to(inbound(ADA, "STOP")).await.is_empty());
}

#[tokio::test]
async fn plain_request_is_honoured_before_the_upgrade_is_finished() {
    for database in TestDatabase::both() {
        let db = database.open_before_upgrade();
        let scope = SmsScope { tenant: TenantName::DEFAULT.into_owned(), webhooks: Vec::new() };
        let session = poll(&db, &scope, NOW).await.1.remove(0);
        let outbox = Outbox { db, scope, session };
        outbox.send(ADA, "").await.expect("the message is queued");
        for text in ["Please stop", "Wrong number", "START"] {
            assert!(outbox.answers_to(inbound(ADA, text)).await.is_empty());
        }
        assert_eq!(outbox.states().await, ["blocked", "opt-out", "received", "received"]);
        assert!(outbox.is_listed(ADA).await && outbox.pending().await.is_empty());
    }
}
