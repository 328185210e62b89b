//! Tests searches and reports against both engines. Each part has a tenant of its own in the same
//! database, so a statement that ignored the tenant would find the other parts' rows.

use std::collections::BTreeMap;

use api_types::v1::{
    AgentRecord, CallDirection, CallOutcome, CallPart, CallRecord, CallSegment, CallVariable,
    ContactRecord, ContactReport, ContactReportDay, ContactReportQuery, ContactReportRow,
    ContactSearchQuery, DispositionRecord, ExpireHistoryTask, GetAgentReportRequest,
    GetContactRequest, HistoryQueryTask, HistoryVisibility, ListAgentActivityRequest, Record,
    SearchContactsRequest, SegmentKind, StoreHistoryTask, SurveyAnswer,
    history_query_result::Reply, history_query_task::Query, record::Kind,
};

use crate::{Database, testing::TestDatabase, value::DAY_MS};

/// 2026-12-01 at midnight UTC.
const START_MS: u64 = 1_796_083_200_000;
const HOUR_MS: u64 = 3_600_000;
const MINUTE_MS: u64 = 60_000;

#[tokio::test]
async fn searches_and_reports_match_the_stored_records() {
    for test in TestDatabase::both() {
        let db = test.open();
        let tenant = |name| Tenant { db: db.clone(), name };
        Box::pin(check_contact_details(tenant("details"))).await;
        Box::pin(check_notes(tenant("notes"))).await;
        Box::pin(check_report(tenant("report"))).await;
        Box::pin(check_agent_activity(tenant("activity"))).await;
        Box::pin(check_search(tenant("search"))).await;
        Box::pin(check_units(tenant("units"))).await;
    }
}

struct Tenant {
    db: Database,
    name: &'static str,
}

impl Tenant {
    async fn store(&self, records: impl IntoIterator<Item = (u64, Kind)>) {
        let record = |(at_ms, kind)| Record {
            at_ms,
            kind: Some(kind),
            tenant: self.name.to_owned(),
            imported: false,
        };
        let mut task = StoreHistoryTask { cluster: "test".into(), ..Default::default() };
        task.previous_cursor = self.db.store(&task).await.expect("the cursor is read");
        task.cursor = format!("{}+", task.previous_cursor);
        task.records = records.into_iter().map(record).collect();
        assert_eq!(self.db.store(&task).await, Ok(task.cursor.clone()));
    }

    async fn store_calls(&self, calls: &[CallRecord]) {
        self.store(calls.iter().map(|call| (call.ended_ms, Kind::Call(call.clone())))).await;
    }

    fn task(&self, query: Query) -> HistoryQueryTask {
        HistoryQueryTask {
            tenant: self.name.to_owned(),
            now_ms: START_MS + 12 * HOUR_MS,
            page_size: 1,
            query: Some(query),
            ..HistoryQueryTask::default()
        }
    }

    /// Returns the replies of all pages.
    async fn pages(&self, mut task: HistoryQueryTask) -> Vec<Reply> {
        let mut pages = Vec::new();
        for _ in 0..100 {
            let result = self.db.answer(&task).await.expect("the query succeeds");
            pages.extend(result.reply);
            task.after = result.next;
            if task.after.is_none() {
                return pages;
            }
        }
        panic!("the pages do not end");
    }
}

/// Returns an inbound call. Each pair is a queue in which it waited for ten seconds, and the agent
/// who then talked for a minute. The caller hangs up in a queue whose agent is empty.
fn call(id: u64, caller: &str, offered_ms: u64, route: &[(&str, &str)]) -> CallRecord {
    let mut call = CallRecord {
        call: id,
        caller: caller.to_owned(),
        number: "5000".into(),
        direction: CallDirection::Inbound.into(),
        outcome: CallOutcome::Abandoned.into(),
        offered_ms,
        ended_ms: offered_ms,
        ..CallRecord::default()
    };
    for &(queue, agent) in route {
        let segment = |kind: SegmentKind, agent: &str, from_ms, length_ms| CallSegment {
            kind: kind.into(),
            from_ms,
            until_ms: from_ms + length_ms,
            queue: queue.to_owned(),
            agent: agent.to_owned(),
            ..CallSegment::default()
        };
        call.queue = queue.to_owned();
        let result = if agent.is_empty() { "abandoned" } else { "answered" }.to_owned();
        call.segments
            .push(CallSegment { result, ..segment(SegmentKind::Queue, "", call.ended_ms, 10_000) });
        call.ended_ms += 10_000;
        if !agent.is_empty() {
            call.segments.push(segment(SegmentKind::Talk, agent, call.ended_ms, MINUTE_MS));
            call.parts.push(CallPart {
                agent: agent.to_owned(),
                queue: queue.to_owned(),
                team: if agent == "anna" { "north" } else { "" }.to_owned(),
                from_ms: call.ended_ms,
                until_ms: call.ended_ms + MINUTE_MS,
                ..CallPart::default()
            });
            call.agent = agent.to_owned();
            call.ended_ms += MINUTE_MS;
            call.set_outcome(CallOutcome::Completed);
        }
    }
    call
}

fn disposition(call: u64, at_ms: u64, result: &str) -> (u64, Kind) {
    let (agent, result) = ("anna".to_owned(), result.to_owned());
    (at_ms, Kind::Result(DispositionRecord { call, agent, result, ..DispositionRecord::default() }))
}

/// Returns what the supervisor of anna's team may see.
fn supervisor() -> HistoryVisibility {
    HistoryVisibility {
        agents: vec!["anna".into(), "o'brien\"".into()],
        queues: vec!["sales".into()],
        teams: vec!["north".into()],
        user: "o'brien\"".into(),
        ..HistoryVisibility::default()
    }
}

/// A search returns each agent's last note, and only if it is asked to.
async fn check_notes(tenant: Tenant) {
    let first = call(7, "+4930111", START_MS, &[("sales", "boris"), ("support", "anna")]);
    let second = call(7, "+4930222", START_MS + DAY_MS, &[("sales", "boris")]);
    tenant.store_calls(&[first, second]).await;
    let note = |(after_ms, agent, note): (u64, &str, &str)| {
        let (agent, note) = (agent.to_owned(), note.to_owned());
        let set = DispositionRecord { call: 7, agent, note, ..DispositionRecord::default() };
        (START_MS + after_ms, Kind::Result(set))
    };
    let entries = [
        (1_000, "boris", "Wants"),
        (2_000, "boris", "Wants a refund"),
        (3_000, "anna", "Refunded"),
        (DAY_MS + 1_000, "boris", "Says thanks"),
    ];
    tenant.store(entries.map(note)).await;

    for (include_notes, expected) in
        [(true, ["Says thanks", "Wants a refund\nRefunded"]), (false, ["", ""])]
    {
        let filter = Some(SearchContactsRequest { include_notes, ..Default::default() });
        let query = Query::Search(ContactSearchQuery { filter, ..Default::default() });
        let mut notes = Vec::new();
        for page in tenant.pages(tenant.task(query)).await {
            let Reply::Contacts(page) = page else { panic!("the reply is not a list of contacts") };
            notes.extend(page.contacts.into_iter().map(|contact| contact.notes));
        }
        assert_eq!(notes, expected);
    }
}

/// A unit sees the calls of its queues and of its numbers' IVR. A customer's history omits private queues.
async fn check_units(tenant: Tenant) {
    let routes: [&[(&str, &str)]; 6] = [
        &[("sales", "boris"), ("claims", "clara")],
        &[("claims", "anna")],
        &[("claims", "clara")],
        &[("sales", "")],
        &[("billing", "boris")],
        &[],
    ];
    let calls = (1..).zip(routes).map(|(id, route)| call(id, "+4930111", START_MS + id, route));
    tenant.store_calls(&calls.collect::<Vec<_>>()).await;

    let names = |name: &str| vec![name.to_owned()];
    let unit = HistoryVisibility {
        teams: names("north"),
        unit_queues: names("sales"),
        ..Default::default()
    };
    let hidden = api_types::v1::HiddenContacts { queues: names("sales"), teams: Vec::new() };
    let cases = [
        (unit.clone(), "421"),
        (HistoryVisibility { unit_numbers: names("5000"), ..unit }, "6421"),
        (HistoryVisibility { all_except: Some(hidden), ..Default::default() }, "6532"),
    ];
    for (visibility, expected) in cases {
        let filter = Some(SearchContactsRequest::default());
        let query = Query::Search(ContactSearchQuery { filter, ..Default::default() });
        let mut found = String::new();
        for page in tenant
            .pages(HistoryQueryTask { visibility: Some(visibility), ..tenant.task(query) })
            .await
        {
            let Reply::Contacts(page) = page else { panic!("the reply is not a list of contacts") };
            found.extend(page.contacts.iter().map(|it| it.call_id.trim_start_matches('0')));
        }
        assert_eq!(found, expected);
    }
}

/// Compares random searches with a scan of the calls. Many calls start in the same millisecond.
async fn check_search(tenant: Tenant) {
    const CALLERS: [&str; 4] = ["+493055500", "030 555-00", "+493055501", "x'; DROP TABLE y; --"];
    const QUEUES: [&str; 3] = ["sales", "support", "billing"];
    const AGENTS: [&str; 4] = ["anna", "boris", "clara", ""];
    let mut rng = fastrand::Rng::with_seed(42);
    let mut calls = Vec::new();
    for id in 1..=60_u64 {
        let route: Vec<_> = (0..rng.usize(1..=2))
            .map(|_| (QUEUES[rng.usize(..3)], AGENTS[rng.usize(..4)]))
            .collect();
        let offered_ms = START_MS + rng.u64(..12) * HOUR_MS;
        let mut call = call(id, CALLERS[rng.usize(..4)], offered_ms, &route);
        if id.is_multiple_of(5) && !call.parts.is_empty() {
            (call.made_by, call.number) = ("boris".to_owned(), "089 1234".to_owned());
            call.set_direction(CallDirection::Outbound);
        }
        calls.push(call);
    }
    tenant.store_calls(&calls).await;
    let sold = calls.iter().filter(|call| call.call.is_multiple_of(3));
    tenant.store(sold.map(|call| disposition(call.call, call.ended_ms + 1, "sold"))).await;
    calls.sort_by_key(|call| std::cmp::Reverse((call.offered_ms, call.call)));

    let mut found_total = 0;
    for _ in 0..80 {
        let mut sometimes = |value: &str| if rng.u8(..5) == 0 { value } else { "" }.to_owned();
        let filter = SearchContactsRequest {
            caller: sometimes("+493055500"),
            number: sometimes("0891234"),
            agent: sometimes("boris"),
            queue: sometimes("sales"),
            disposition: sometimes("sold"),
            direction: sometimes("inbound"),
            outcome: sometimes("completed"),
            min_duration_ms: if rng.u8(..5) == 0 { 70_000 } else { 0 },
            max_duration_ms: if rng.u8(..5) == 0 { 80_000 } else { 0 },
            ..SearchContactsRequest::default()
        };
        let spellings = |number: &str, other: &str| match number {
            "" => Vec::new(),
            number => vec![number.to_owned(), other.to_owned()],
        };
        let query = ContactSearchQuery {
            callers: spellings(&filter.caller, "03055500"),
            numbers: spellings(&filter.number, "+49891234"),
            filter: Some(filter.clone()),
        };
        let task = HistoryQueryTask {
            from_ms: if rng.bool() { START_MS + 2 * HOUR_MS } else { 0 },
            until_ms: if rng.bool() { START_MS + 9 * HOUR_MS } else { 0 },
            page_size: rng.u32(3..12),
            visibility: (rng.u8(..4) == 0).then(supervisor),
            ..tenant.task(Query::Search(query))
        };
        let is_match = |call: &&CallRecord| {
            let duration_ms = call.ended_ms - call.offered_ms;
            let any = |wanted: &str, is_found: bool| wanted.is_empty() || is_found;
            let talked = call.parts.iter().any(|part| part.agent == "boris");
            any(&filter.caller, CALLERS[..2].contains(&call.caller.as_str()))
                && any(&filter.number, call.number != "5000")
                && any(&filter.agent, talked || call.made_by == "boris")
                && any(&filter.queue, call.segments.iter().any(|it| it.queue == "sales"))
                && any(&filter.disposition, call.call.is_multiple_of(3))
                && any(&filter.direction, call.made_by.is_empty())
                && any(&filter.outcome, !call.parts.is_empty())
                && duration_ms >= filter.min_duration_ms
                && (filter.max_duration_ms == 0 || duration_ms <= filter.max_duration_ms)
                && call.offered_ms >= task.from_ms
                && (task.until_ms == 0 || call.offered_ms < task.until_ms)
                && (task.visibility.is_none()
                    || call.parts.iter().any(|part| part.agent == "anna")
                    || (call.agent.is_empty() && call.queue == "sales"))
        };
        let expected: Vec<String> =
            calls.iter().filter(is_match).map(|call| format!("{:016x}", call.call)).collect();
        let mut found = Vec::new();
        for page in tenant.pages(task.clone()).await {
            let Reply::Contacts(page) = page else { panic!("the reply is not a list of contacts") };
            assert!(page.contacts.len() <= task.page_size as usize);
            found.extend(page.contacts.into_iter().map(|contact| contact.call_id));
        }
        assert_eq!(found, expected, "{task:?}");
        found_total += found.len();
    }
    assert!(found_total > 500, "the searches found only {found_total} contacts");
}

async fn check_contact_details(tenant: Tenant) {
    let mut first = call(7, "=1+1", START_MS, &[("sales", "boris"), ("support", "anna")]);
    first.kept = vec![CallVariable { name: "note".into(), value: "a \"b\"".into() }];
    first.surveys = vec![survey("support", "anna", 4)];
    // The SIP peer reuses its Call-ID a day later.
    let second = call(7, "+4930111", START_MS + DAY_MS, &[("sales", "boris")]);
    tenant.store_calls(&[first, second]).await;
    let set = [(HOUR_MS, "open"), (2 * HOUR_MS, "sold"), (DAY_MS + HOUR_MS, "lost")];
    tenant.store(set.map(|(after_ms, result)| disposition(7, START_MS + after_ms, result))).await;

    let get = async |call: u64, contact_id, visibility| -> Option<ContactRecord> {
        let request = GetContactRequest { call_id: format!("{call:016x}"), contact_id };
        let task = HistoryQueryTask { visibility, ..tenant.task(Query::Contact(request)) };
        let Reply::Contact(contact) = tenant.pages(task).await.pop()? else {
            panic!("the reply is not a contact")
        };
        Some(contact)
    };
    let dispositions = |contact: &ContactRecord| -> Vec<String> {
        contact.dispositions.iter().map(|set| set.disposition.clone()).collect()
    };
    let latest = get(7, 0, None).await.expect("the latest contact is found");
    assert_eq!(latest.caller, "+4930111");
    assert_eq!(dispositions(&latest), ["lost"]);
    assert_eq!(get(7, latest.contact_id, Some(supervisor())).await, None);
    assert_eq!(get(8, 0, None).await, None);

    let first = get(7, 0, Some(supervisor())).await.expect("anna's contact is visible");
    assert_eq!(get(7, first.contact_id, None).await.as_ref(), Some(&first));
    assert_eq!((first.caller.as_str(), first.disposition.as_str()), ("=1+1", "sold"));
    assert_eq!(
        (first.started_at_ms, first.duration_ms, first.talk_ms),
        (START_MS, 140_000, 120_000)
    );
    assert_eq!(dispositions(&first), ["open", "sold"]);
    assert_eq!((first.variables["note"].as_str(), first.surveys[0].score), ("a \"b\"", 4));
    let timeline = first
        .segments
        .iter()
        .map(|it| format!("{} {} {} {}", it.started_at_ms - START_MS, it.kind, it.queue, it.agent));
    assert_eq!(
        timeline.collect::<Vec<_>>(),
        [
            "0 queue sales ",
            "10000 talk sales boris",
            "70000 queue support ",
            "80000 talk support anna"
        ]
    );
}

fn survey(queue: &str, agent: &str, score: u32) -> SurveyAnswer {
    SurveyAnswer { queue: queue.to_owned(), agent: agent.to_owned(), score, at_ms: START_MS }
}

async fn check_report(tenant: Tenant) {
    let at = |day: u64, hour: u64| START_MS + day * DAY_MS + hour * HOUR_MS;
    let mut calls = [
        // This caller needs three calls, so the first contact is unresolved.
        call(1, "+4930111", at(0, 9), &[("sales", "anna")]),
        call(2, "+49 30 111", at(0, 23), &[("sales", "boris")]),
        call(3, "+4930111", at(7, 23), &[("support", "boris")]),
        // After more than seven days, the same caller starts another series.
        call(4, "+4930111", at(15, 9), &[("sales", "anna")]),
        // This caller gives up once. The second call is the first contact, and it is resolved.
        call(5, "+4930222", at(1, 9), &[("support", "")]),
        call(6, "+4930222", at(1, 10), &[("sales", ""), ("support", "anna")]),
        // Callers who withhold their number are not the same person.
        call(7, "anonymous", at(2, 9), &[("sales", "anna")]),
        call(8, "anonymous", at(2, 10), &[("sales", "anna")]),
        // An agent places this call.
        call(9, "+4930222", at(3, 9), &[("", "boris")]),
        // An external party answers this one.
        call(10, "0000", at(3, 10), &[("support", "+4989123456")]),
    ];
    calls[0].surveys = vec![survey("sales", "anna", 2)];
    calls[5].surveys = vec![survey("support", "anna", 5)];
    calls[8].set_direction(CallDirection::Outbound);
    calls[5].segments[0].result = "overflowed".into();
    // Only the wait of an answered call counts.
    (calls[4].waited_ms, calls[5].waited_ms) = (10_000, 21_000);
    calls[9].segments[1].agent.clear();
    calls[9].segments[0].result = "overflowed".into();
    // The second batch repeats a call of the first, which must not count twice.
    tenant.store_calls(&calls[..1]).await;
    tenant.store_calls(&calls).await;

    let report = async |query: ContactReportQuery, from_ms, until_ms, visibility| {
        let task =
            HistoryQueryTask { from_ms, until_ms, visibility, ..tenant.task(Query::Report(query)) };
        let mut all = ContactReport::default();
        for page in tenant.pages(task).await {
            let Reply::Report(page) = page else { panic!("the reply is not a report") };
            all.rows.extend(page.rows);
            all.total = page.total;
        }
        all
    };
    let by = |subject: &str| ContactReportQuery { subject: subject.into(), ..Default::default() };
    let lines = |report: &ContactReport| -> Vec<String> {
        let line = |it: &ContactReportRow| {
            format!(
                "{}: {} calls, {} answered, {} of {} resolved, {} repeats by {}",
                it.name,
                it.contacts,
                it.answered,
                it.resolved,
                it.first_contacts,
                it.repeat_calls,
                it.repeat_callers
            )
        };
        report.rows.iter().map(line).collect()
    };

    let queues = report(by("queue"), at(0, 0), at(31, 0), None).await;
    assert_eq!(
        lines(&queues),
        [
            "sales: 6 calls, 5 answered, 1 of 2 resolved, 1 repeats by 1",
            "support: 4 calls, 2 answered, 1 of 1 resolved, 2 repeats by 1",
        ]
    );
    let total = queues.total.expect("the report has a total");
    assert_eq!((total.contacts, total.identified, total.csat_responses), (10, 6, 2));
    assert_eq!(total.first_response_ms, Some(80_000 / 7));
    assert_eq!((total.abandoned, total.mean_wait_ms), (1, Some(10_000)));
    let whole = report(by("tenant"), at(0, 0), at(31, 0), None).await.total.unwrap_or_default();
    assert_eq!((whole.contacts, whole.answered, whole.mean_wait_ms), (9, 7, Some(3_000)));
    let rates = (total.first_contact_resolution, total.repeat_call_rate, total.csat);
    assert_eq!(rates, (Some(0.6667), Some(0.5), Some(3.5)));

    // This period has partial UTC days at both ends.
    assert_eq!(
        lines(&report(by("agent"), at(0, 23), at(2, 10), None).await),
        [
            "anna: 2 calls, 2 answered, 1 of 1 resolved, 1 repeats by 1",
            "boris: 1 calls, 1 answered, 0 of 0 resolved, 1 repeats by 1",
        ]
    );
    for (subject, visibility, names) in [
        ("agent", None, &["anna", "boris"][..]),
        ("agent", Some(supervisor()), &["anna"][..]),
        ("queue", Some(supervisor()), &["sales"][..]),
        ("team", Some(supervisor()), &["north"][..]),
        ("tenant", Some(supervisor()), &[][..]),
    ] {
        let rows = report(by(subject), at(0, 0), at(31, 0), visibility).await.rows;
        assert_eq!(rows.into_iter().map(|row| row.name).collect::<Vec<_>>(), names, "{subject}");
    }

    // In Berlin, the call at 23:00 UTC is on the second day.
    let day = |date: &str, from_ms| ContactReportDay { date: date.into(), from_ms };
    let days = vec![day("2026-12-01", at(0, 0) - HOUR_MS), day("2026-12-02", at(0, 23))];
    let daily = ContactReportQuery { name: "sales".into(), days, ..by("queue") };
    assert_eq!(
        lines(&report(daily, at(0, 0) - HOUR_MS, at(1, 23), None).await),
        [
            "2026-12-01: 1 calls, 1 answered, 0 of 1 resolved, 0 repeats by 0",
            "2026-12-02: 2 calls, 1 answered, 0 of 0 resolved, 1 repeats by 1",
        ]
    );

    // Periods with the same name, such as the same hour of two weeks, form one row.
    let days = vec![day("2 23:00", at(0, 23)), day("other", at(1, 0)), day("2 23:00", at(7, 23))];
    let hours =
        report(ContactReportQuery { days, ..by("tenant") }, at(0, 23), at(8, 0), None).await;
    assert_eq!(hours.rows.iter().map(|row| row.contacts).collect::<Vec<_>>(), [2, 5]);

    let before_ms_by_tenant = [(tenant.name.to_owned(), at(10, 0))].into();
    assert_eq!(
        tenant.db.expire(&ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 }).await,
        Ok(false)
    );
    assert_eq!(
        lines(&report(by("tenant"), at(0, 1), at(31, 0), None).await),
        ["report: 1 calls, 1 answered, 1 of 1 resolved, 0 repeats by 0"]
    );
    for (table, count) in [("last_calls", 1), ("contact_participants", 0)] {
        let sql = format!("SELECT COUNT(*) FROM {table} WHERE tenant = 'report'");
        assert_eq!(tenant.db.fetch_one::<i64>(&sql, &[]).await, Ok(count), "{table}");
    }
}

async fn check_agent_activity(tenant: Tenant) {
    let changes = [
        ("anna", 60_u64, "logged-out", "not-ready", "login"),
        ("anna", 62, "not-ready", "ready", ""),
        ("anna", 70, "ready", "talking", ""),
        ("anna", 75, "talking", "not-ready", "lunch"),
        ("anna", 105, "not-ready", "ready", ""),
        ("anna", 200, "ready", "logged-out", ""),
        // A call while she is logged out is no session.
        ("anna", 210, "logged-out", "talking", ""),
        ("anna", 215, "talking", "logged-out", ""),
        ("anna", 600, "logged-out", "ready", ""),
        ("anna", 700, "ready", "not-ready", "coffee"),
        // boris is ready from when he is created until he is deleted.
        ("boris", 60, "absent", "ready", "configured"),
        ("boris", 300, "ready", "absent", "configured"),
    ];
    let mut since: BTreeMap<&str, u64> = BTreeMap::new();
    let records = changes.map(|(agent, minute, from, to, reason)| {
        let change = AgentRecord {
            agent: agent.into(),
            from: from.into(),
            to: to.into(),
            reason: reason.into(),
            spent_ms: (minute - since.insert(agent, minute).unwrap_or(0)) * MINUTE_MS,
            team: if agent == "anna" { "north" } else { "south" }.into(),
            ..AgentRecord::default()
        };
        (START_MS + minute * MINUTE_MS, Kind::Agent(change))
    });
    tenant.store(records).await;

    let list = async |change: fn(&mut HistoryQueryTask, &mut ListAgentActivityRequest)| {
        let mut filter = ListAgentActivityRequest::default();
        let mut task = tenant.task(Query::Activity(filter.clone()));
        change(&mut task, &mut filter);
        task.query = Some(Query::Activity(filter));
        let mut lines = Vec::new();
        for page in tenant.pages(task).await {
            let Reply::Activity(page) = page else { panic!("the reply is not agent activity") };
            lines.extend(page.activities.iter().map(|it| {
                let start = (it.started_at_ms - START_MS) / MINUTE_MS;
                let (minutes, breaks) = (it.duration_ms / MINUTE_MS, it.break_ms / MINUTE_MS);
                let open = if it.ended_at_ms == 0 { " so far" } else { "" };
                let detail =
                    if it.kind == "break" { it.reason.clone() } else { breaks.to_string() };
                format!("{} {} at {start} for {minutes}{open} ({detail})", it.agent, it.kind)
            }));
        }
        lines
    };
    let all = [
        "anna break at 700 for 20 so far (coffee)",
        "anna session at 600 for 120 so far (20)",
        "anna break at 75 for 30 (lunch)",
        "boris session at 60 for 240 (0)",
        "anna session at 60 for 140 (32)",
        "anna break at 60 for 2 (login)",
    ];
    let annas = [all[0], all[1], all[2], all[4], all[5]];
    assert_eq!(list(|_, _| {}).await, all);
    assert_eq!(list(|task, _| task.page_size = 100).await, all);
    assert_eq!(list(|task, _| task.visibility = Some(supervisor())).await, annas);
    assert_eq!(list(|_, filter| filter.agent = "anna".into()).await, annas);
    assert_eq!(list(|_, filter| filter.agent = "boris".into()).await, [all[3]]);
    assert_eq!(list(|_, filter| filter.team = "south".into()).await, [all[3]]);
    assert_eq!(list(|_, filter| filter.kind = "session".into()).await, [all[1], all[3], all[4]]);
    assert_eq!(list(|_, filter| filter.kind = "break".into()).await, [all[0], all[2], all[5]]);
    assert_eq!(list(|task, _| task.from_ms = START_MS + 75 * MINUTE_MS).await, all[..3]);
    assert_eq!(list(|task, _| task.until_ms = START_MS + 75 * MINUTE_MS).await, all[3..]);
    Box::pin(check_agent_report(tenant)).await;
}

/// Checks the totals of the sessions and breaks that `check_agent_activity` has stored.
async fn check_agent_report(tenant: Tenant) {
    let at = |minute: u64| START_MS + minute * MINUTE_MS;
    let calls = [(1, 65, "anna"), (2, 110, "anna"), (3, 120, "anna"), (4, 130, "boris")]
        .map(|(id, minute, agent)| call(id, "+4930111", at(minute), &[("sales", agent)]));
    tenant.store_calls(&calls).await;
    // The second disposition of call 2 replaces its first.
    let set = [(1, "sold"), (2, "lost"), (2, "sold"), (3, "lost"), (4, "sold")];
    tenant
        .store((140..).zip(set).map(|(minute, (id, code))| disposition(id, at(minute), code)))
        .await;

    let report = async |change: fn(&mut HistoryQueryTask, &mut GetAgentReportRequest)| {
        let mut filter = GetAgentReportRequest::default();
        let mut task = tenant.task(Query::AgentReport(filter.clone()));
        change(&mut task, &mut filter);
        task.query = Some(Query::AgentReport(filter));
        let mut lines = Vec::new();
        for page in tenant.pages(task).await {
            let Reply::AgentReport(page) = page else { panic!("the reply is not an agent report") };
            for row in page.rows {
                let [logged_in, on_break] =
                    [row.logged_in_ms, row.break_ms].map(|ms| ms / MINUTE_MS);
                let mut parts =
                    vec![format!("{} {}x{logged_in}-{on_break}", row.agent, row.sessions)];
                for it in row.breaks {
                    parts.push(format!(
                        "{} {}x{}",
                        it.reason,
                        it.count,
                        it.duration_ms / MINUTE_MS
                    ));
                }
                for it in row.dispositions {
                    parts.push(format!("{} {}", it.disposition, it.count));
                }
                lines.push(parts.join(", "));
            }
        }
        lines
    };
    let anna = "anna 2x260-52, coffee 1x20, login 1x2, lunch 1x30, lost 1, sold 2";
    let boris = "boris 1x240-0, sold 1";
    assert_eq!(report(|_, _| {}).await, [anna, boris]);
    assert_eq!(report(|task, _| task.visibility = Some(supervisor())).await, [anna]);
    assert_eq!(report(|_, filter| filter.agent = "boris".into()).await, [boris]);
    assert_eq!(report(|_, filter| filter.team = "north".into()).await, [anna]);
    let later = report(|task, _| task.from_ms = START_MS + 115 * MINUTE_MS).await;
    assert_eq!(later, ["anna 1x120-20, coffee 1x20, lost 1", "boris 0x0-0, sold 1"]);
    let earlier = report(|task, _| task.until_ms = START_MS + 75 * MINUTE_MS).await;
    assert_eq!(earlier, ["anna 1x140-2, login 1x2, sold 1", "boris 1x240-0"]);
}
