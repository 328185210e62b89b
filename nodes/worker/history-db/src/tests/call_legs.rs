//! The legs of calls, the call quality report and the list of problem calls.

use api_types::v1::{
    CallLegRecord, CallQualityReport, DropCause, EndCause, ExpireHistoryTask,
    GetCallQualityReportRequest, GetContactRequest, HistoryQueryTask, HistoryVisibility,
    LegMediaQuality, LegRole, ListProblemCallsRequest, ListProblemCallsResponse,
    MediaQualityRecord, PlainQuery, RtpStatistics, SipLadderStep, history_query_result::Reply,
    history_query_task::Query,
};
use prost::Message;

use super::*;
use crate::testing::TestDatabase;

const HOUR_MS: u64 = 3_600_000;

/// Returns a call of one minute, whose agent's leg has lost `lost` of 3,000 packets.
fn call(id: u64, start_ms: u64, agent: &str, lost: u64, drop_cause: DropCause) -> Vec<Record> {
    let leg = |number, lost: u64, leg: CallLegRecord| {
        let mos_x100 = 437 - (lost / 3) as u32;
        let audio =
            RtpStatistics { packets: 3_000, told: true, lost, mos_x100, ..Default::default() };
        let sent = RtpStatistics { packets: 3_000, ..Default::default() };
        let sound =
            LegMediaQuality { received: Some(audio), sent: Some(sent), ..Default::default() };
        let leg = CallLegRecord {
            number,
            call_started_at_ms: start_ms,
            ended_at_ms: start_ms + 60_000,
            answered: true,
            ..leg
        };
        let quality = MediaQualityRecord {
            call: id,
            sound: Some(sound),
            leg: Some(leg.into()),
            ..Default::default()
        };
        record("", start_ms + 60_000, Kind::Sound(quality))
    };
    let bye =
        SipLadderStep { at_ms: start_ms, method: "BYE".into(), times: 1, ..Default::default() };
    let phone = CallLegRecord {
        role: LegRole::Agent.into(),
        agent: agent.into(),
        team: format!("team-{agent}"),
        end_cause: EndCause::Hangup.into(),
        drop_cause: drop_cause.into(),
        sip_messages: vec![bye],
        ..Default::default()
    };
    let trunk = CallLegRecord {
        role: LegRole::Customer.into(),
        trunk: "carrier".into(),
        ..Default::default()
    };
    let contact = CallRecord { drop_cause: drop_cause.into(), ..answered_call(id, start_ms) };
    vec![leg(2, lost, phone), cdr("", contact), leg(1, 0, trunk)]
}

fn task(method: &str, request: &impl Message) -> HistoryQueryTask {
    let query =
        PlainQuery { method: format!("History/{method}"), request: request.encode_to_vec() };
    HistoryQueryTask {
        tenant: "main".into(),
        page_size: 100,
        query: Some(Query::Plain(query)),
        ..Default::default()
    }
}

async fn ranking(
    db: &Database,
    group_by: &str,
    change: impl Fn(&mut HistoryQueryTask),
) -> Vec<String> {
    let request = GetCallQualityReportRequest { group_by: group_by.into(), ..Default::default() };
    ranking_of(db, &request, change).await
}

/// Returns the rows of all pages.
async fn ranking_of(
    db: &Database,
    request: &GetCallQualityReportRequest,
    change: impl Fn(&mut HistoryQueryTask),
) -> Vec<String> {
    let mut task = HistoryQueryTask { page_size: 1, ..task("GetCallQualityReport", request) };
    change(&mut task);
    let mut rows = Vec::new();
    while rows.is_empty() || task.after.is_some() {
        let result = db.answer(&task).await.expect("it succeeds");
        let Some(Reply::Plain(bytes)) = result.reply else { panic!() };
        let page = CallQualityReport::decode(&bytes[..]).expect("it is a report").rows;
        if page.is_empty() {
            break;
        }
        rows.extend(page);
        task.after = result.next;
    }
    rows.iter()
        .map(|it| format!("{} {} {:?} {} {}", it.name, it.legs, it.mos, it.poor, it.dropped))
        .collect()
}

/// Returns the calls of all pages.
async fn problems(
    db: &Database,
    filter: ListProblemCallsRequest,
    visibility: Option<HistoryVisibility>,
) -> Vec<String> {
    let mut task =
        HistoryQueryTask { page_size: 1, visibility, ..task("ListProblemCalls", &filter) };
    let mut calls = Vec::new();
    loop {
        let result = db.answer(&task).await.expect("it succeeds");
        let Some(Reply::Plain(bytes)) = result.reply else { panic!() };
        let page = ListProblemCallsResponse::decode(&bytes[..]).expect("it is a page");
        calls.extend(page.calls.iter().map(|it| format!("{} {}", &it.call_id[15..], it.problem)));
        task.after = result.next;
        if task.after.is_none() {
            return calls;
        }
    }
}

#[tokio::test]
async fn legs_are_stored_once_and_shown_with_their_call() {
    for test in TestDatabase::both() {
        let db = test.open();
        let records = [
            call(1, START_MS, "anna", 0, DropCause::Unspecified),
            call(2, START_MS, "boris", 300, DropCause::Unspecified),
            call(3, START_MS, "boris", 150, DropCause::MediaTimeout),
        ];
        append(&db, "first", records.concat()).await;
        append(&db, "restored", records.concat()).await;

        assert_eq!(
            ranking(&db, "", |_| ()).await,
            ["boris 2 Some(3.62) 2 1", "anna 1 Some(4.37) 0 0"]
        );
        assert_eq!(ranking(&db, "trunk", |_| ()).await, ["carrier 3 Some(4.37) 0 0"]);
        let team = HistoryVisibility { teams: vec!["team-anna".into()], ..Default::default() };
        let own = ranking(&db, "agent", |task| task.visibility = Some(team.clone())).await;
        assert_eq!(own, ["anna 1 Some(4.37) 0 0"]);
        for (agent, team) in [("anna", ""), ("", "team-anna")] {
            let request = GetCallQualityReportRequest {
                agent: agent.into(),
                team: team.into(),
                ..Default::default()
            };
            assert_eq!(ranking_of(&db, &request, |_| ()).await, own);
        }
        assert!(ranking(&db, "agent", |task| task.tenant = "other".into()).await.is_empty());

        let filter = |problem: &str| ListProblemCallsRequest {
            problem: problem.into(),
            ..Default::default()
        };
        assert_eq!(problems(&db, filter(""), None).await, ["3 dropped", "2 poor-audio"]);
        assert_eq!(problems(&db, filter("poor-audio"), None).await.len(), 2);
        assert_eq!(problems(&db, filter("dropped"), None).await, ["3 dropped"]);
        assert!(problems(&db, filter(""), Some(team)).await.is_empty());

        let request = GetContactRequest { call_id: format!("{:016x}", 3), ..Default::default() };
        let get = HistoryQueryTask { query: Some(Query::Contact(request)), ..task("", &()) };
        let Some(Reply::Contact(contact)) = db.answer(&get).await.expect("it succeeds").reply
        else {
            panic!()
        };
        let [customer, agent] = &contact.legs[..] else { panic!("{contact:?}") };
        assert_eq!(
            (contact.drop_cause.as_str(), customer.trunk.as_str()),
            ("media-timeout", "carrier")
        );
        assert_eq!(
            (agent.ended_by.as_str(), agent.sip_messages[0].method.as_str()),
            ("party", "BYE")
        );
        assert!(agent.received.is_some_and(|it| it.poor && it.lost == Some(150)));
        assert!(agent.sent.is_some_and(|it| !it.poor && it.lost.is_none() && it.mos.is_none()));

        let sql = "SELECT l.agent, l.mos, c.drop_cause FROM call_legs l JOIN contacts c
            ON c.call_id = l.call_id AND c.started_at = l.call_started_at WHERE l.problem = 'dropped'";
        assert_eq!(select(&db, sql).await, ["boris|3.87|media-timeout"]);
    }
}

#[tokio::test]
async fn report_counts_exactly_the_legs_of_any_period_until_they_expire() {
    for test in TestDatabase::both() {
        let db = test.open();
        let start_ms = |index: u64| START_MS + index * 5 * HOUR_MS;
        let calls =
            (0..20).flat_map(|it| call(it + 1, start_ms(it), "anna", 0, DropCause::Unspecified));
        append(&db, "c", calls.collect()).await;

        let mut rng = fastrand::Rng::with_seed(5);
        for _ in 0..40 {
            let from_ms = START_MS + rng.u64(..100) * HOUR_MS;
            let until_ms = from_ms + rng.u64(1..80) * HOUR_MS;
            let legs = (0..20)
                .filter(|it| (from_ms..until_ms).contains(&(start_ms(*it) + 60_000)))
                .count();
            let rows =
                ranking(&db, "", |task| (task.from_ms, task.until_ms) = (from_ms, until_ms)).await;
            let expected = (legs > 0).then(|| format!("anna {legs} Some(4.37) 0 0"));
            assert_eq!(rows.first(), expected.as_ref(), "{from_ms} to {until_ms}");
        }

        let before_ms_by_tenant = [("main".to_owned(), start_ms(40))].into();
        let expiry = ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 };
        while db.expire(&expiry).await.expect("it succeeds") {}
        for table in ["stored_call_legs", "call_leg_totals"] {
            assert_eq!(select(&db, &format!("SELECT COUNT(*) FROM {table}")).await, ["0"]);
        }
    }
}
