//! Tests the contacts of chat, SMS and e-mail beside those of calls, on both engines.

use api_types::v1::{
    Channel, ChannelFilter, ContactRecord, ContactSearchQuery, ConversationContactRecord,
    EraseHistoryTask, ErasedCall, ExpireHistoryTask, GetAgentReportRequest, HistoryQueryTask,
    HistoryVisibility, ListContactChangesRequest, PerformanceQuery, SearchContactsRequest,
    Tombstone, erase_history_task::Step, history_query_result::Reply, history_query_task::Query,
};

use super::*;
use crate::testing::TestDatabase;

const CONVERSATION: u64 = 0xc0;
/// The views that were released without a channel.
const CALL_VIEWS: [&str; 6] =
    ["contacts", "contact_segments", "queue_visits", "contact_series", "surveys", "dispositions"];

/// Returns a contact of five messages. Anna accepts it after 10 s and replies after 25 s. She waits for
/// the customer, resumes it and transfers it to Boris in `billing`, who closes it after 200 s.
pub(super) fn text_contact(channel: Channel, id: u64, first_message: u32, start_ms: u64) -> Record {
    let at = |seconds: u64| start_ms + seconds * 1_000;
    let segment =
        |kind: SegmentKind, queue: &str, agent: &str, from: u64, until: u64| CallSegment {
            kind: kind.into(),
            queue: queue.into(),
            agent: agent.into(),
            from_ms: at(from),
            until_ms: at(until),
            result: if kind == SegmentKind::Queue { "answered" } else { "completed" }.into(),
            within_threshold: kind == SegmentKind::Queue && from == 0,
            requeued: kind == SegmentKind::Queue && from == 100,
            ..CallSegment::default()
        };
    let part = |agent: &str, queue: &str, from: u64, until: u64| CallPart {
        agent: agent.into(),
        team: if agent == "anna" { "north" } else { "south" }.into(),
        queue: queue.into(),
        from_ms: at(from),
        until_ms: at(until),
        ..CallPart::default()
    };
    let set = |agent: &str, code: &str| DispositionRecord {
        agent: agent.into(),
        result: code.into(),
        note: "Lives in Elm Street".into(),
        ..DispositionRecord::default()
    };
    let contact = CallRecord {
        call: id,
        queue: "billing".into(),
        agent: "boris".into(),
        team: "south".into(),
        offered_ms: start_ms,
        answered_ms: at(10),
        ended_ms: at(200),
        waited_ms: 40_000,
        outcome: CallOutcome::Completed.into(),
        direction: CallDirection::Inbound.into(),
        parts: vec![
            part("anna", "web", 10, 40),
            part("anna", "web", 102, 120),
            part("boris", "billing", 150, 200),
        ],
        segments: vec![
            segment(SegmentKind::Queue, "web", "anna", 0, 10),
            segment(SegmentKind::Talk, "web", "anna", 10, 40),
            segment(SegmentKind::Hold, "web", "anna", 40, 100),
            segment(SegmentKind::Queue, "web", "anna", 100, 102),
            segment(SegmentKind::Talk, "web", "anna", 102, 120),
            segment(SegmentKind::Queue, "billing", "boris", 120, 150),
            segment(SegmentKind::Talk, "billing", "boris", 150, 200),
        ],
        ..CallRecord::default()
    };
    let text = ConversationContactRecord {
        contact: Some(contact),
        conversation: if channel == Channel::Chat { CONVERSATION } else { id },
        inbox: "website".into(),
        channel: channel.into(),
        first_message,
        last_message: first_message + 4,
        customer_messages: 3,
        replies: 2,
        first_reply_ms: at(25),
        dispositions: vec![set("anna", "passed-on"), set("boris", "refund")],
        wrap_ups: vec![part("boris", "billing", 200, 210)],
    };
    record("", at(210), Kind::ConversationContact(Box::new(text)))
}

/// Returns a chat, its reopening and an e-mail.
fn text_contacts() -> Vec<Record> {
    vec![
        text_contact(Channel::Chat, CONVERSATION, 1, START_MS),
        text_contact(Channel::Chat, 0xc1, 7, START_MS + 300_000),
        text_contact(Channel::Email, 0xe0, 1, START_MS + 1_000),
    ]
}

fn task(channel: ChannelFilter, query: Query) -> HistoryQueryTask {
    HistoryQueryTask {
        tenant: "main".into(),
        from_ms: START_MS,
        until_ms: START_MS + 3_600_000,
        page_size: 100,
        channel: channel.into(),
        query: Some(query),
        ..HistoryQueryTask::default()
    }
}

async fn reply(db: &Database, task: &HistoryQueryTask) -> Reply {
    Box::pin(db.answer(task)).await.expect("the query succeeds").reply.expect("it has a reply")
}

fn search(channel: ChannelFilter, change: fn(&mut SearchContactsRequest)) -> HistoryQueryTask {
    let mut filter = SearchContactsRequest { include_notes: true, ..Default::default() };
    change(&mut filter);
    task(channel, Query::Search(ContactSearchQuery { filter: Some(filter), ..Default::default() }))
}

async fn contacts(db: &Database, task: HistoryQueryTask) -> Vec<ContactRecord> {
    match reply(db, &task).await {
        Reply::Contacts(page) => page.contacts,
        Reply::Changes(page) => page.changes.into_iter().filter_map(|it| it.contact).collect(),
        other => panic!("the reply is {other:?}"),
    }
}

async fn ids(db: &Database, task: HistoryQueryTask) -> Vec<u64> {
    contacts(db, task).await.iter().map(|it| crate::columns::parse_id(&it.call_id)).collect()
}

fn performance(channel: ChannelFilter, subject: &str) -> HistoryQueryTask {
    let is_by_channel = subject == "tenant";
    let query = PerformanceQuery {
        subject: subject.into(),
        is_grouped: true,
        is_by_channel,
        ..PerformanceQuery::default()
    };
    task(channel, Query::Performance(query))
}

/// Returns each row's name, its offered, answered and timely contacts, its talk and wrap-up seconds, its
/// messages, the time to the first reply and the CSAT.
async fn figures(db: &Database, channel: ChannelFilter, subject: &str) -> Vec<String> {
    let Reply::Performance(report) = reply(db, &performance(channel, subject)).await else {
        panic!("the reply is no performance report");
    };
    let rows = report.rows.into_iter().map(|row| {
        let counts = [row.offered, row.answered, row.within_threshold];
        let seconds = [row.talk_ms / 1_000, row.wrap_up_ms / 1_000];
        let messages = [row.messages_received, row.messages_sent];
        let (name, first_reply_ms, csat) = (row.name, row.first_reply_ms, row.csat);
        format!("{name} {counts:?} {seconds:?} {messages:?} {first_reply_ms:?} {csat:?}")
    });
    rows.collect()
}

/// Returns everything that a client of the previous release reads.
async fn call_outputs(db: &Database) -> String {
    let mut outputs = String::new();
    for view in CALL_VIEWS {
        outputs += &select(db, &format!("SELECT * FROM {view}")).await.join("\n");
    }
    let unset = ChannelFilter::Unspecified;
    for task in [
        search(unset, |_| {}),
        search(unset, |it| it.agent = "boris".into()),
        performance(unset, "tenant"),
        performance(unset, "queue"),
        performance(unset, "agent"),
        task(unset, Query::AgentReport(GetAgentReportRequest::default())),
        task(unset, Query::Changes(ListContactChangesRequest::default())),
    ] {
        outputs += &format!("\n{:?}", reply(db, &task).await);
    }
    outputs
}

async fn check_figures(db: &Database) {
    assert_eq!(
        figures(db, ChannelFilter::All, "tenant").await,
        [
            "chat [4, 4, 2] [196, 20] [6, 4] Some(25000) None",
            "email [2, 2, 1] [98, 10] [3, 2] Some(25000) None",
            "voice [1, 1, 1] [45, 0] [0, 0] None Some(4.0)",
        ]
    );
    assert_eq!(
        figures(db, ChannelFilter::Email, "queue").await,
        [
            "billing [1, 1, 0] [50, 10] [3, 2] None None",
            "web [1, 1, 1] [48, 0] [0, 0] Some(25000) None",
        ]
    );
    assert_eq!(
        figures(db, ChannelFilter::All, "team").await,
        [
            "day [0, 1, 0] [45, 0] [0, 0] None Some(4.0)",
            "north [0, 3, 0] [144, 0] [0, 0] Some(25000) None",
            "south [0, 3, 0] [150, 30] [9, 6] None None",
        ]
    );
}

async fn check_searches(db: &Database) {
    use ChannelFilter::{All, Chat, Email, Sms};
    assert_eq!(ids(db, search(All, |_| {})).await, [0xc1, 0xe0, CONVERSATION, 1]);
    assert_eq!(ids(db, search(Chat, |_| {})).await, [0xc1, CONVERSATION]);
    assert_eq!(ids(db, search(Sms, |_| {})).await, [0; 0]);
    assert_eq!(ids(db, search(Email, |it| it.agent = "anna".into())).await, [0xe0]);
    assert_eq!(ids(db, search(Email, |it| it.figure = "answered".into())).await, [0xe0]);
    let changes = task(Email, Query::Changes(ListContactChangesRequest::default()));
    assert_eq!(ids(db, changes).await, [0xe0]);

    let found =
        contacts(db, search(All, |it| it.conversation_id = "00000000000000c0".into())).await;
    let parts: Vec<_> = found.iter().map(|it| (it.first_message, it.last_message)).collect();
    assert_eq!(parts, [(7, 11), (1, 5)]);
    assert_eq!((found[0].channel.as_str(), found[0].disposition.as_str()), ("chat", "refund"));

    // A supervisor sees the contacts in which an agent of their team took part.
    for (team, visible) in [("north", 3), ("day", 1), ("west", 0)] {
        let visibility = Some(HistoryVisibility { teams: vec![team.into()], ..Default::default() });
        let found = ids(db, HistoryQueryTask { visibility, ..search(All, |_| {}) }).await;
        assert_eq!(found.len(), visible, "{team}");
    }

    let report = task(Chat, Query::AgentReport(GetAgentReportRequest::default()));
    let Reply::AgentReport(report) = reply(db, &report).await else { panic!("it is no report") };
    let counts = report.rows.iter().map(|row| (row.agent.as_str(), row.dispositions[0].count));
    assert_eq!(counts.collect::<Vec<_>>(), [("boris", 2)]);

    let kinds = "SELECT kind FROM all_contact_segments WHERE channel = 'email' ORDER BY position";
    let kinds = select(db, kinds).await.join(" ");
    assert_eq!(kinds, "queue talk waiting-for-customer queue talk queue talk wrap-up");
}

#[tokio::test]
async fn text_contacts_count_only_in_their_channel_and_survive_a_rewind_until_they_expire() {
    for test in TestDatabase::both() {
        let db = test.open();
        let call = answered_call(1, START_MS);
        append(&db, "test", vec![disposition("", 1, call.ended_ms, "sale"), cdr("", call)]).await;
        let before = Box::pin(call_outputs(&db)).await;
        let backup = test.back_up("calls");

        // The second batch repeats the first, as after a tenant's move.
        append(&db, "test", text_contacts()).await;
        append(&db, "test", text_contacts()).await;
        assert_eq!(Box::pin(call_outputs(&db)).await, before);
        Box::pin(check_figures(&db)).await;
        Box::pin(check_searches(&db)).await;

        // The erasure precedes the record of the reopened chat, which the nodes export again.
        let erased = |id| ErasedCall::new(id, 0).with_notes();
        let tombstone = Tombstone { calls: vec![erased(0xc1)], ..Tombstone::default() };
        let erase = EraseHistoryTask { step: Some(Step::Erase(tombstone)) };
        Box::pin(db.erase(&erase)).await.expect("the erasure succeeds");
        let noted =
            "SELECT DISTINCT call_id FROM all_dispositions WHERE note IS NOT NULL ORDER BY 1";
        assert_eq!(select(&db, noted).await, ["00000000000000c0", "00000000000000e0"]);

        drop(db);
        test.restore(&backup);
        let db = test.open();
        append(&db, "test", text_contacts()).await;
        Box::pin(check_figures(&db)).await;
        assert_eq!(select(&db, noted).await, ["00000000000000c0", "00000000000000e0"]);

        let before_ms_by_tenant = [("main".to_owned(), START_MS + 48 * 3_600_000)].into();
        assert_eq!(
            db.expire(&ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 }).await,
            Ok(false)
        );
        for table in ["all_contacts", "all_contact_segments", "all_dispositions", "contact_totals"]
        {
            let count = select(&db, &format!("SELECT COUNT(*) FROM {table}")).await;
            assert_eq!(count, ["0"], "{table}");
        }
    }
}

/// Stores messages of the chat as their number, kind and rating, and looks for a rating as their writer does.
async fn store_messages(db: &Database, messages: &[(i64, &str, i64)]) {
    let mut tx = db.begin_for(MAIN).await.expect("the transaction starts");
    let conversation = "INSERT INTO stored_conversations (conversation_id, started_at, updated_at,
            last_message, attachment_bytes, verified, acknowledged, rated, tenant, inbox, inbox_type,
            channel, address)
        VALUES ('00000000000000c0', $1, $1, 0, 0, FALSE, FALSE, FALSE, 'main', 'website', 'chat', 'chat', 'v')
        ON CONFLICT DO NOTHING";
    tx.execute(conversation, &[Value::Time(START_MS)]).await.expect("the conversation is stored");
    for &(number, kind, rating) in messages {
        let sql =
            "INSERT INTO stored_conversation_messages (conversation_id, number, position, sequence, sent_at,
                rating, size_bytes, tenant, kind, text, details)
            VALUES ('00000000000000c0', $1, $1, 0, $2, $3, 0, 'main', $4, '', '')";
        let values = [number.into(), Value::Time(START_MS + 600_000), rating.into(), kind.into()];
        tx.execute(sql, &values).await.expect("the message is stored");
    }
    let rated = crate::text_contacts::add_rating(&mut tx, MAIN, CONVERSATION);
    Box::pin(rated).await.expect("the rating is added");
    tx.commit().await.expect("the transaction commits");
}

#[tokio::test]
async fn a_rating_counts_once_for_its_contact_whichever_is_stored_first() {
    let messages = [(5, "customer", 0), (7, "customer", 0), (12, "rating", 4)];
    for (test, is_rating_first) in TestDatabase::both().into_iter().zip([true, false]) {
        let db = test.open();
        if is_rating_first {
            store_messages(&db, &messages).await;
        }
        // The rating follows the reopening, so the first contact must not get it.
        for record in text_contacts() {
            append(&db, "test", vec![record]).await;
        }
        store_messages(&db, &messages[if is_rating_first { 3 } else { 0 }..]).await;
        store_messages(&db, &[]).await;

        let scores = select(&db, "SELECT call_id, channel, agent, score FROM all_surveys").await;
        assert_eq!(scores, ["00000000000000c1|chat|boris|4"]);
        assert_eq!(select(&db, "SELECT COUNT(*) FROM surveys").await, ["0"]);
        let rows = figures(&db, ChannelFilter::Chat, "agent").await;
        assert_eq!(rows[1], "boris [0, 2, 0] [100, 20] [6, 4] None Some(4.0)");

        // A role for reports reads its own tenant's messages, and never their attachments' keys.
        if db.dialect() == crate::Dialect::Postgres {
            test.run_script("CREATE ROLE reader LOGIN");
            let count = "SELECT COUNT(*) FROM conversations JOIN conversation_messages USING (conversation_id)";
            assert!(test.psql("reader", count).is_err());
            for (tenant, messages) in [("acme", "0"), ("main", "3")] {
                test.run_script(&format!("SELECT grant_history_access('reader', '{tenant}')"));
                assert_eq!(test.psql("reader", count).as_deref(), Ok(messages));
            }
            assert!(
                test.psql("reader", "SELECT details FROM stored_conversation_messages").is_err()
            );
        }
    }
}
