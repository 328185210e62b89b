//! Imports other systems' names, activities and time zones.

use api_types::{
    TenantName,
    v1::{
        ActivityMapping, AgentDaysRequest, Channel, ColumnMapping, ExpireHistoryTask, FileMapping,
        GetImportMappingsRequest, ImportMappings, ListAdherenceDeviationsRequest, NameMapping,
        SetImportMappingsRequest,
    },
};

use super::*;

const NOW: &str = "2027-03-03 12:00";
const CENTRE: &str = "--- { kind: Queue, name: q, title: Support }
--- { kind: Queue, name: mail, title: Support, channel: email }\n--- { kind: Queue, name: sales }
--- { kind: Agent, name: anna, title: Anna Berg, email: anna@example.com }
--- { kind: Agent, name: kim, title: Kim Lee }\n";

/// The documents that a node sends for an import have their display names.
fn fixture(server: TestDatabase) -> Fixture {
    let mut fixture = Fixture::on(server, NOW, CENTRE);
    for document in &mut fixture.task.documents {
        if matches!(&document.kind, Some(document::Kind::Queue(it)) if it.name != "sales") {
            document.title = "Support".into();
        }
    }
    fixture
}

fn activity(name: &str, kind: &str) -> ActivityMapping {
    ActivityMapping { name: name.into(), kind: kind.into(), ..Default::default() }
}

fn name(written: &str, name: &str) -> NameMapping {
    NameMapping { written: written.into(), name: name.into() }
}

async fn map(
    fixture: &Fixture,
    activities: Vec<ActivityMapping>,
) -> Result<ImportMappings, String> {
    fixture
        .ask(planning::SetMappings(SetImportMappingsRequest { activities, ..Default::default() }))
        .await
}

async fn saved(fixture: &Fixture) -> ImportMappings {
    fixture.ask(planning::GetMappings(GetImportMappingsRequest {})).await.expect("the mappings")
}

#[tokio::test]
async fn mapped_activities_limit_work_and_absences_leave_adherence() {
    let fixture = fixture(TestDatabase::sqlite());
    let shifts = "anna, 2027-03-02 09:00, 2027-03-02 17:00, Frühschicht
        anna, 2027-03-02 12:00, 2027-03-02 13:00, Lunch
        anna, 2027-03-02 13:00, 2027-03-02 15:00, Email
        anna, 2027-03-02 15:00, 2027-03-02 17:00, Arzt
        kim, 2027-03-03 09:00, 2027-03-03 17:00
        kim, 2027-03-03 12:00, 2027-03-03 13:00, Lunch
        kim, 2027-03-03 00:00, 2027-03-04 00:00, Sick";
    assert_refused(
        fixture.import_shifts(shifts).await,
        "if \"Frühschicht\" is work, map that activity",
    );
    let email =
        ActivityMapping { channels: vec![Channel::Email.into()], ..activity("EMAIL", "work") };
    map(&fixture, vec![activity("frühschicht", "work"), email]).await.expect("valid activities");
    let summary = fixture.import_shifts(shifts).await.expect("valid shifts");
    assert_eq!(summary.work_hours, 5.0);
    assert!(matches!(&*summary.warnings, [only] if only.ends_with("queues: Arzt.")), "{summary:?}");

    let stored = fixture.db.planning(TenantName::new("main")).shifts_on(day("2027-03-02")).await;
    let served = stored.expect("the shifts")[0].activities.clone().into_iter();
    let served =
        served.map(|it| [it.serves("q", Channel::Voice), it.serves("mail", Channel::Email)]);
    assert_eq!(
        Vec::from_iter(served),
        [[true, true], [false, false], [false, true], [false, false]]
    );

    // A later mapping applies to the stored shift.
    for (mappings, hours) in [(vec![], 8), (vec![activity("Arzt", "absence")], 6)] {
        map(&fixture, mappings).await.expect("valid activities");
        let request = AgentDaysRequest { date: "2027-03-02".into(), days: 2, ..Default::default() };
        let (report, _) = fixture.ask(planning::Adherence(request)).await.expect("a report");
        let rows = report.rows.iter().map(|it| (&*it.agent, it.scheduled_ms / 3_600_000));
        assert_eq!(Vec::from_iter(rows), [("anna", hours)]);
    }
    let now = fixture.ask(planning::Deviations(ListAdherenceDeviationsRequest::default())).await;
    assert_eq!(now.map(|it| it.scheduled_agents), Ok(0));

    let limited_break = ActivityMapping { queues: vec!["q".into()], ..activity("Tea", "break") };
    for (invalid, words) in [
        (activity(" Work", "break"), "is fixed"),
        (activity("Tea", "rest"), "the kind must be"),
        (limited_break, "only work has queues"),
    ] {
        assert_refused(map(&fixture, vec![invalid]).await, words);
    }
    let many = (0..998).map(|index| activity(&format!("a{index}"), "break")).collect();
    assert_refused(map(&fixture, many).await, "a tenant can have 1000 mapped activities");
    assert_eq!(saved(&fixture).await.activities.len(), 3);
}

#[tokio::test]
async fn agents_are_found_by_any_name_but_namesakes_are_not_merged() {
    let fixture = fixture(TestDatabase::sqlite());
    let import = async |people: &[[&str; 2]], names: Vec<NameMapping>, skip_unknown| {
        let shifts = (2..).zip(people).map(|(day, [agent, other])| ShiftRow {
            agent: (*agent).into(),
            agent_alternative: (*other).into(),
            start: format!("2027-03-0{day} 09:00"),
            end: format!("2027-03-0{day} 17:00"),
            ..Default::default()
        });
        let request = ImportShiftsRequest {
            shifts: shifts.collect(),
            names,
            skip_unknown,
            ..Default::default()
        };
        let summary = fixture.ask(planning::ImportShifts(request.encode_to_vec())).await;
        summary.map(|it| (it.shifts, it.unknown_names.join("; ")))
    };

    let people =
        [["Berg, Anna", "7"], ["kim@example.com", "Kim  Lee"], ["anna@example.org", "Anna Berg"]];
    assert_eq!(import(&people, vec![], true).await, Ok((2, "anna@example.org".into())));
    assert_refused(import(&people, vec![], false).await, "row 3: the agent");
    assert_refused(import(&people[2..], vec![], true).await, "none of the agents is known");

    let namesakes = [["Lee, Kim", "1"], ["Lee, Kim", "2"]];
    assert_refused(import(&namesakes, vec![], false).await, "several people in the file");
    let mapped = vec![name("lee, kim (2)", "kim")];
    assert_eq!(import(&namesakes, mapped, true).await, Ok((1, "Lee, Kim (1)".into())));
}

#[tokio::test]
async fn rows_keep_their_time_zone_and_a_single_change_touches_no_other_shift() {
    let fixture = fixture(TestDatabase::sqlite());
    let shifts = "anna, 2027-03-04[Asia/Manila], , off
        anna, 2027-03-05 05:00[Asia/Manila], 2027-03-05 13:00[Asia/Manila]
        kim, 2027-03-04 00:00, 2027-03-07 00:00, Vacation";
    let summary = fixture.import_shifts(shifts).await.expect("valid shifts");
    assert_eq!(
        (&*summary.time_zone, &*summary.last_date),
        ("Asia/Manila, Europe/Berlin", "2027-03-06")
    );
    let request = AgentDaysRequest { days: 7, ..Default::default() };
    let (list, _) = fixture.ask(planning::ListShifts(request)).await.expect("a list");
    assert_eq!(
        Vec::from_iter(list.shifts.iter().map(|it| &it.start)),
        ["2027-03-04T22:00:00+01:00"]
    );
    for zone in ["EST", "Mars/Olympus"] {
        let row = format!("anna, 2027-03-05 05:00[{zone}], 2027-03-05 13:00");
        assert_refused(fixture.import_shifts(&row).await, "use an IANA name");
    }

    let off = ShiftRow {
        agent: "anna".into(),
        start: "2027-03-04".into(),
        activity: "off".into(),
        ..Default::default()
    };
    let change = |date: &str| {
        let request = ImportShiftsRequest {
            shifts: vec![off.clone()],
            agent: "anna".into(),
            date: date.into(),
            ..Default::default()
        };
        fixture.ask(planning::ImportShifts(request.encode_to_vec()))
    };
    assert_refused(change("2027-03-05").await, "belong to the shift of anna on 2027-03-04");
    assert_eq!(change("2027-03-04").await.map(|it| it.replaced), Ok(1));
}

#[tokio::test]
async fn one_import_serves_many_queues_and_adds_up_their_sources() {
    let fixture = fixture(TestDatabase::sqlite());
    let rows = [
        ("support", "voice", "09:00", 10.0, 100.0),
        ("support", "voice", "09:30", 10.0, 100.0),
        ("Hotline", "", "09:00", 30.0, 200.0),
        ("support", "email", "09:00", 4.0, 500.0),
        ("sales", "chat", "09:00", 6.0, 300.0),
    ];
    let intervals = rows.map(|(queue, media_type, clock, calls, aht_seconds)| HistoryInterval {
        queue: queue.into(),
        media_type: media_type.into(),
        aht_seconds,
        ..interval(&format!("2027-03-01 {clock}"), calls)
    });
    let mut request = ImportForecastHistoryRequest {
        intervals: intervals.into(),
        names: vec![name("hotline", "q")],
        ..Default::default()
    };
    let refused = fixture.ask(planning::ImportHistory(request.encode_to_vec())).await;
    assert_refused(refused, "row 5: the queue \"sales (chat)\" has another channel");

    request.skip_unknown = true;
    let summary =
        fixture.ask(planning::ImportHistory(request.encode_to_vec())).await.expect("valid");
    assert_eq!(
        [summary.queues.join(" "), summary.unknown_names.join(" ")],
        ["mail q", "sales (chat)"]
    );
    let store = fixture.db.planning(TenantName::new("main"));
    for (queue, expected) in [
        ("q", &[(20.0, 3_500.0), (20.0, 3_500.0), (5.0, 500.0), (5.0, 500.0)][..]),
        ("mail", &[(2.0, 1_000.0); 2]),
        ("sales", &[]),
    ] {
        let stored =
            store.intervals(queue, Channel::Voice, &(0..time(NOW))).await.expect("the history");
        assert_eq!(Vec::from_iter(stored.iter().map(|it| (it.calls, it.handle_seconds))), expected);
    }
}

#[tokio::test]
async fn mappings_outlast_retention_go_with_their_tenant_and_are_reported_if_lost() {
    let file = FileMapping {
        name: "IEX".into(),
        kind: "shifts".into(),
        columns: vec![ColumnMapping { column: "TZ".into(), meaning: "ignore".into() }],
        date_order: "mdy".into(),
        time_zone: "Asia/Manila".into(),
        rows_are_calls: false,
        skip_unknown: true,
        names: vec![name("Lee, Kim", "kim")],
    };
    let set = || {
        planning::SetMappings(SetImportMappingsRequest {
            files: vec![file.clone()],
            ..Default::default()
        })
    };
    for server in TestDatabase::both() {
        let mut fixture = fixture(server);
        fixture.task.tenant = "acme".into();
        fixture.ask(set()).await.expect("a valid mapping");
        let before_ms_by_tenant = [("acme".to_owned(), time("2030-01-01"))].into();
        let expiry = ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 };
        fixture.db.expire(&expiry).await.expect("retention runs");
        assert_eq!(saved(&fixture).await.files, std::slice::from_ref(&file));

        fixture.task.tenant = "main".into();
        assert_eq!(saved(&fixture).await.files, []);
        fixture.task.tenant = "acme".into();
        while fixture.db.delete_tenant(TenantName::new("acme")).await.expect("rows are deleted") {}
        assert_eq!(saved(&fixture).await.files, []);
    }

    let fixture = fixture(TestDatabase::sqlite());
    map(&fixture, vec![activity("Tea", "break")]).await.expect("a valid activity");
    let backup = fixture.server.back_up("before");
    fixture.ask(set()).await.expect("a valid mapping");
    fixture.server.restore_in_use(&backup);
    assert_eq!(map(&fixture, vec![activity("Tea", "break")]).await.map(|it| it.files), Ok(vec![]));
    let journal = format!("{:?}", fixture.server.journal().state().journal);
    assert!(journal.contains("1 change to a mapping of imports"), "{journal}");
}
