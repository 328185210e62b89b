//! Removals, blocked senders and replaced message IDs, also after a restore.

use api_types::v1::{ConversationNoteEvent as Event, DeliveryChange};

use super::{
    email::{claim, outcome},
    *,
};

const ADA: &str = "ada@example.com";
const SERVER_ID: &str = "0100018b2f3c4d5e-6f708192-a3b4-c5d6-e7f8-091a2b3c4d5e-000000";

fn event(conversation: u64, event: Event, refers_to: u32) -> NewMessage {
    changed(reply(conversation, &format!("{event:?}-{refers_to}"), "An event"), |it| {
        (it.kind, it.event, it.refers_to) = (MessageKind::Note.into(), event.into(), refers_to);
    })
}

#[tokio::test]
async fn restore_brings_back_no_removed_content_and_unblocks_nobody() {
    for test in TestDatabase::both() {
        let worker = Worker::of(&test.open(), "a");
        let id = worker
            .send(with_file(api("ada", "1", "PIN zebra"), b"scan of a card"))
            .await
            .conversation;
        worker.send(with_file(api("ada", "2", "Keep this"), b"passport")).await;
        let dump = test.back_up("dump");
        let one_file =
            NewMessage { removed_attachment: Some(0), ..event(id, Event::ContentRemoved, 2) };
        for new in
            [event(id, Event::ContentRemoved, 1), one_file, event(id, Event::SenderBlocked, 0)]
        {
            assert_eq!(worker.send(new).await.refusal, "");
        }
        assert!(
            worker
                .send(event(id, Event::ContentRemoved, 9))
                .await
                .refusal
                .contains("no such message")
        );
        for content in ["zebra", "scan of a card", "passport"] {
            assert!(!worker.store_has(content), "{content}");
        }

        let objects = worker.objects.clone();
        drop(worker);
        test.restore_in_use(&dump);
        let empty = TestDatabase::sqlite();
        for db in [&test.open(), &empty.open()] {
            let worker = Worker::new(db, &objects, "a");
            assert_eq!(worker.texts(id).await[..2], ["", "Keep this"]);
            assert_eq!(
                [worker.attachment(id, 1).await, worker.attachment(id, 2).await],
                [None, None]
            );
            let next = worker.send(api("ada", "3", "Again")).await;
            let stored = worker.messages(next.conversation).await.pop().unwrap_or_default();
            assert_eq!(stored.kind(), MessageKind::Automatic);
        }
    }
}

#[tokio::test]
async fn answer_and_bounce_find_a_reply_whose_id_a_relay_has_replaced() {
    let test = TestDatabase::sqlite();
    let worker = Worker::of(&test.open(), "a");
    let id = worker.send(mail(ADA, "1@a", "Order", &[])).await.conversation;
    worker.send(reply(id, "r1", "Sent")).await;
    let sent = outcome(&claim(&worker).await[0], MessageDeliveryState::Sent);
    let sent = DeliveryChange { server_id: SERVER_ID.into(), ..sent };
    worker.store.finish_reply(worker.tenant(), sent).await.expect("the outcome is stored");

    let replaced = format!("{SERVER_ID}@email.amazonses.example");
    assert_eq!(worker.send(mail(ADA, "2@a", "Re: Order", &[&replaced])).await.conversation, id);
    let bounce = changed(mail(ADA, "3@d", "Undelivered", &[&replaced]), |it| {
        it.set_kind(MessageKind::Automatic);
        it.set_delivery(MessageDeliveryState::Failed);
    });
    worker.send(bounce).await;
    let updates = worker.sync(0, Vec::new()).await.updates.unwrap_or_default().updates;
    let last = updates.last().map(|it| (it.conversation, it.kind(), it.agent.as_str()));
    assert_eq!(last, Some((id, ConversationUpdateKind::ReplyFailed, "anna")));
}

#[tokio::test]
async fn late_bounce_fails_its_reply_without_bringing_back_a_removed_message() {
    let test = TestDatabase::sqlite();
    let worker = Worker::of(&test.open(), "a");
    let id = worker.send(mail(ADA, "1@a", "Order", &[])).await.conversation;
    let send_reply = async |name: &str| {
        worker.send(reply(id, name, "Sent")).await;
        let sent = outcome(&claim(&worker).await[0], MessageDeliveryState::Sent);
        let sent = DeliveryChange { server_id: format!("{SERVER_ID}{name}"), ..sent };
        worker.store.finish_reply(worker.tenant(), sent).await.expect("the outcome is stored");
    };
    send_reply("1").await;
    worker.send(event(id, Event::ContentRemoved, 1)).await;
    send_reply("2").await;

    // Only the first reply can quote the removed message.
    for (name, number, is_stored) in [("1", 2, false), ("2", 4, true)] {
        let reference = format!("{SERVER_ID}{name}@email.amazonses.example");
        let bounce = mail(ADA, &format!("{name}@d"), "Failed", &[&reference]);
        let bounce = changed(bounce, |it| {
            it.set_kind(MessageKind::Automatic);
            it.set_delivery(MessageDeliveryState::Failed);
        });
        worker.send(with_file(bounce, format!("returned {name}").as_bytes())).await;

        let messages = worker.messages(id).await;
        assert_eq!(messages[number - 1].delivery(), MessageDeliveryState::Failed);
        assert_eq!(messages.iter().any(|it| it.kind() == MessageKind::Automatic), is_stored);
        let updates = worker.sync(0, Vec::new()).await.updates.unwrap_or_default().updates;
        assert!(updates.iter().any(|it| it.kind() == ConversationUpdateKind::ReplyFailed));
    }
}

#[tokio::test]
async fn erased_recipient_leaves_replies_errors_and_the_journal() {
    const KIM: &str = "kim@example.org";
    for test in TestDatabase::both() {
        let worker = Worker::of(&test.open(), "a");
        let id = worker.send(mail(KIM, "1@k", "Order", &[])).await.conversation;
        let fail = |claimed| DeliveryChange {
            error: format!("550 <{KIM}> is unknown"),
            ..outcome(claimed, MessageDeliveryState::Failed)
        };
        worker.send(reply(id, "r1", "First")).await;
        let first = claim(&worker).await.remove(0);
        worker.store.finish_reply(worker.tenant(), fail(&first)).await.expect("it is stored");
        worker.send(reply(id, "r2", "Second")).await;
        let second = claim(&worker).await.remove(0);
        let correction = with_customer(event(id, Event::CustomerChanged, 0), |it| {
            it.address = ADA.into();
            it.email = ADA.into();
        });
        worker.send(correction).await;
        worker.send(reply(id, "r3", "Third")).await;
        let dump = test.back_up("dump");

        // The second reply is being sent during the erasure, and fails after it.
        worker
            .erase(EraseConversations { customer: Some(by_email(KIM)), ..Default::default() })
            .await;
        worker.store.finish_reply(worker.tenant(), fail(&second)).await.expect("it is stored");
        assert!(!worker.store_has(KIM));

        let objects = worker.objects.clone();
        drop(worker);
        test.restore_in_use(&dump);
        let empty = TestDatabase::sqlite();
        for db in [&test.open(), &empty.open()] {
            let shown = format!("{:?}", Worker::new(db, &objects, "a").read(id).await);
            assert!(!shown.contains(KIM), "{shown}");
            assert!(
                ["First", "Second", "Third", ADA].iter().all(|it| shown.contains(it)),
                "{shown}"
            );
        }
    }
}
