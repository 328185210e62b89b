//! Threads, bounces, acknowledgements and the outbox of e-mail inboxes.

use api_types::v1::{DeliveryChange, MailboxCursor};

use super::*;
use crate::conversations::{ClaimedReply, reply_id_left};

const ADA: &str = "ada@example.com";

pub(super) async fn claim(worker: &Worker) -> Vec<ClaimedReply> {
    worker.store.claim_replies(worker.tenant(), "email", 10).await.expect("the claim succeeds")
}

pub(super) fn outcome(claimed: &ClaimedReply, state: MessageDeliveryState) -> DeliveryChange {
    let (conversation, number) = (claimed.conversation.id, claimed.reply.number);
    DeliveryChange { conversation, number, state: state.into(), ..DeliveryChange::default() }
}

async fn finish(worker: &Worker, change: DeliveryChange) {
    worker.store.finish_reply(worker.tenant(), change).await.expect("the outcome is stored");
}

pub(super) async fn threads_need_the_sender_and_the_topic(worker: &Worker) {
    let thread = worker.send(mail(ADA, "1@a", "Order 4711", &["news@shop"])).await.conversation;
    worker.send(reply(thread, "r1", "It is on its way")).await;
    let ours = format!("{}@shop", reply_id_left(thread, &worker.messages(thread).await[1]));

    let mut by_reply_to = mail(ADA, "0@e", "Re: Order 4711", &["1@a", &ours]);
    by_reply_to.customer.get_or_insert_default().verified = false;
    for (new, joins, why) in [
        (by_reply_to, false, "her address only in Reply-To"),
        (mail("Ada@Example.com", "2@a", "Re: Order 4711", &["1@a"]), true, "her own ID"),
        (mail(ADA, "3@a", "AW: Order 4711", &[&ours]), true, "the reply's ID"),
        (mail(ADA, "4@a", "Order 4711", &[]), false, "only the subject"),
        (mail(ADA, "5@a", "My new address", &["1@a", &ours]), false, "a new topic"),
        (mail("eve@example.com", "6@e", "Re: Order 4711", &["1@a", &ours]), false, "a stranger"),
        (mail("bob@example.com", "7@b", "Order 4711", &["news@shop"]), false, "one newsletter"),
    ] {
        assert_eq!(worker.send(new).await.conversation == thread, joins, "{why}");
    }

    // A bounce must know the whole ID of the reply, and needs no agent in any case.
    let bounce = |id: &str, reference: &str| {
        changed(mail("mailer-daemon@example.com", id, "Undelivered", &[reference]), |it| {
            it.set_kind(MessageKind::Automatic);
            it.set_delivery(MessageDeliveryState::Failed);
            it.delivery_error = "550 no such user".into();
        })
    };
    let forged = worker.send(bounce("8@d", &format!("cordboard.{thread:016x}.2.1@shop"))).await;
    let own = worker.read(forged.conversation).await.expect("the mail is kept");
    assert_eq!((own.id == thread, own.state()), (false, ConversationState::Closed));
    assert_eq!(worker.send(bounce("9@d", &ours)).await.conversation, thread);
    let found = worker.read(thread).await.expect("the thread exists");
    let failed = &found.messages[1];
    assert_eq!(
        (failed.delivery(), &*failed.delivery_error),
        (MessageDeliveryState::Failed, "550 no such user")
    );
    assert_eq!(found.customer.unwrap_or_default().address, ADA);
    assert_eq!(claim(worker).await, []);

    // A bounce quotes the reply and its recipient, so it would undo an erasure.
    worker.erase(EraseConversations { conversations: vec![thread], ..Default::default() }).await;
    let late = worker.send(bounce("10@d", &ours)).await;
    assert_eq!((late.conversation, late.refusal.as_str()), (0, ""));
}

pub(super) async fn replies_are_claimed_once_and_in_order(worker: &Worker) {
    let id = worker.send(mail(ADA, "1@a", "Order", &[])).await.conversation;
    let replies =
        ["a", "b", "c", "d"].map(|text| with_file(reply(id, text, text), text.as_bytes()));
    worker.send_all(replies.into()).await;

    // A reply that waits for its next attempt holds back the later ones.
    let first = claim(worker).await;
    let [first] = &first[..] else { panic!("{first:?}") };
    assert_eq!((&*first.reply.attachments[0].data, first.earlier.len()), (&b"a"[..], 1));
    let retry = outcome(first, MessageDeliveryState::Queued);
    finish(worker, DeliveryChange { retry_at_ms: system_time_ms() + 60_000, ..retry }).await;
    assert_eq!(worker.store.has_due_replies(worker.tenant(), "email").await, Ok(false));
    worker.execute("UPDATE email_outbox SET due_at = '2020-01-01T00:00:00.000Z'").await;
    finish(worker, outcome(&claim(worker).await[0], MessageDeliveryState::Sent)).await;

    // The worker that claims `b` stops. A late retry cannot queue it again.
    let interrupted = claim(worker).await.remove(0);
    worker.objects.state().objects.retain(|_, data| data != b"c");
    assert_eq!(claim(&worker.restarted()).await, []);
    finish(worker, outcome(&interrupted, MessageDeliveryState::Queued)).await;
    assert_eq!(claim(worker).await[0].reply.text, "d");
    let messages = worker.messages(id).await;
    let states: Vec<&str> = messages.iter().map(|message| message.delivery().word()).collect();
    assert_eq!(states, ["", "sent", "unknown", "failed", "sending", "", ""]);
    assert_eq!(
        [messages[5].refers_to, messages[6].refers_to].iter().sum::<u32>(),
        3 + 4,
        "each failure has a note"
    );

    let cursor = MailboxCursor { last_uid: 7, ..MailboxCursor::default() };
    assert_eq!(worker.store.set_mailbox_cursor(worker.tenant(), "email", &cursor).await, Ok(()));
    assert_eq!(worker.store.mailbox_cursor(worker.tenant(), "email").await, Ok(Some(cursor)));
    assert_eq!(worker.store.mailbox_cursor(worker.tenant(), "other").await, Ok(None));
}

pub(super) async fn autoresponder_gets_one_acknowledgement(worker: &Worker) {
    let acknowledged = |from: &str, id: &str| NewMessage {
        acknowledgement: Some(message(MessageKind::AutoReply, "", "We have your e-mail")),
        ..mail(from, id, id, &[])
    };
    worker.send_all(vec![acknowledged(ADA, "1@a"), acknowledged(ADA, "2@a")]).await;
    worker.send_all(vec![acknowledged(ADA, "1@a"), acknowledged(ADA, "3@a")]).await;
    worker.send(acknowledged("bob@example.com", "4@b")).await;

    let claimed = claim(worker).await;
    let customers = claimed.iter().filter_map(|it| it.conversation.customer.as_ref());
    let mut recipients: Vec<&str> = customers.map(|customer| customer.address.as_str()).collect();
    recipients.sort_unstable();
    assert_eq!(recipients, [ADA, "bob@example.com"]);
}
