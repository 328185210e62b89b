//! Plans for queues that share agents.

use std::collections::BTreeMap;

use api_types::v1::{ActivityMapping, ListForecastsRequest, SetImportMappingsRequest};

use super::{
    staffing::{TODAY, simulate, team},
    *,
};

/// Returns a centre whose agents serve all its queues from 8:00 to 20:00. `calls` gets the queue's
/// number and the hour.
async fn pool(queues: usize, agents: usize, calls: fn(usize, usize) -> f64) -> Fixture {
    let names = Vec::from_iter((0..queues).map(|queue| format!("q{queue}")));
    let (mut yaml, shifts) = team("a", agents, &format!("queues: [{}]", names.join(", ")));
    yaml.extend(names.iter().map(|name| format!("--- {{ kind: Queue, name: {name} }}\n")));
    let fixture = Fixture::new(TODAY, &yaml);
    for (queue, name) in names.iter().enumerate() {
        let calls = |_, hour| if (8..20).contains(&hour) { calls(queue, hour) } else { 0.0 };
        fixture.fill(name, weeks_before(2, TODAY), calls).await;
    }
    fixture.import_shifts(&shifts.replace("15:00", "20:00")).await.expect("valid shifts");
    fixture
}

/// One queue is busy in the morning, and the other in the afternoon.
pub(super) async fn opposite_peaks(agents: usize) -> Fixture {
    pool(2, agents, |queue, hour| if (hour < 14) == (queue == 0) { 180.0 } else { 30.0 }).await
}

pub(super) async fn ten_small_queues(agents: usize) -> Fixture {
    pool(10, agents, |_, _| 10.0).await
}

/// Returns the whole agents whom all queues need at 10:00, and their understaffed hours.
pub(super) async fn totals(fixture: &Fixture) -> (u32, f64) {
    let request = ListForecastsRequest { days: 1, ..Default::default() };
    let list = fixture.ask(planning::ListForecasts(request)).await.expect("forecasts").forecasts;
    let mut needed = 0;
    for summary in &list {
        let forecast = fixture.forecast(&summary.queue, "").await;
        assert_near(forecast.days[0].hours_needed, summary.hours_needed.expect("a need"), 0.051);
        assert_eq!(forecast.days[0].hours_understaffed, summary.hours_understaffed);
        assert_eq!(forecast.planned_with, summary.planned_with);
        needed += forecast.intervals[20].agents_needed;
    }
    (needed, list.iter().filter_map(|it| it.hours_understaffed).sum())
}

#[tokio::test]
async fn agents_follow_the_work_through_the_day() {
    let fixture = opposite_peaks(40).await;
    assert_eq!(totals(&fixture).await, (34, 0.0));

    let forecast = fixture.forecast("q0", "").await;
    assert_eq!(forecast.planned_with, ["q1"]);
    let [morning, afternoon] = [20, 34].map(|index| &forecast.intervals[index]);
    assert_eq!((morning.agents_planned, afternoon.agents_planned), (Some(34.3), Some(5.7)));
    assert_near(morning.service_level.expect("a prediction"), 0.986, 0.02);
}

#[tokio::test]
async fn small_queues_need_only_as_many_agents_as_one_large_queue() {
    let fixture = ten_small_queues(19).await;
    assert_eq!(totals(&fixture).await, (18, 0.0));
    let rows = fixture.forecast("q9", "").await.intervals;
    assert_eq!((rows[20].agents_needed_exact, rows[20].agents_planned), (Some(1.8), Some(1.9)));
    assert_near(rows.iter().filter_map(|row| row.service_level).sum::<f64>() / 24.0, 0.93, 0.02);
}

#[tokio::test]
async fn roster_of_one_department_leaves_another_not_planned() {
    let (own, _) = team("a", 1, "queues: [q]");
    let (others, _) = team("b", 1, "queues: [other]");
    let yaml = format!("{QUEUE}--- {{ kind: Queue, name: other }}\n{own}{others}");
    let fixture = Fixture::new(TODAY, &yaml);
    for queue in ["q", "other"] {
        fixture.fill(queue, weeks_before(2, TODAY), |_, _| 10.0).await;
    }
    let dates = [0, 2].map(|offset| crate::calendar::date(day(TODAY) + offset));
    let shifts = dates.map(|date| format!("b0,{date} 09:00,{date} 10:00,work\n")).concat();
    fixture.import_shifts(&shifts).await.expect("valid shifts");

    let request = ListForecastsRequest { days: 4, ..Default::default() };
    let list = fixture.ask(planning::ListForecasts(request)).await.expect("forecasts").forecasts;
    let planned = BTreeMap::from_iter(list.iter().map(|it| (it.queue.as_str(), it.hours_planned)));
    assert_eq!(planned, [("other", Some(2.0)), ("q", None)].into());

    let request = GetForecastRequest { days: 4, ..super::request("other", "") };
    let days = fixture.ask(planning::GetForecast(request)).await.expect("a forecast").days;
    let hours = Vec::from_iter(days.iter().map(|it| it.hours_planned));
    assert_eq!(hours, [Some(1.0), Some(0.0), Some(1.0), None]);
}

#[tokio::test]
async fn spare_specialists_do_not_hide_another_queues_gap() {
    let (own, own_shifts) = team("a", 20, "queues: [q]");
    let (shared, shared_shifts) = team("b", 2, "queues: [q, other]");
    let yaml = format!("{QUEUE}--- {{ kind: Queue, name: other }}\n{own}{shared}");
    let fixture = Fixture::new(TODAY, &yaml);
    for queue in ["q", "other"] {
        fixture.fill(queue, weeks_before(2, TODAY), |_, hour| 0.3 * office(hour)).await;
    }
    fixture.import_shifts(&(own_shifts + &shared_shifts)).await.expect("valid shifts");

    let short = &fixture.forecast("other", "").await.intervals[22];
    assert_eq!(short.agents_planned, Some(2.0));
    assert!(short.agents_needed >= 6 && short.service_level < Some(0.05), "{short:?}");
    assert_eq!(fixture.forecast("q", "").await.days[0].hours_understaffed, Some(0.0));
}

#[tokio::test]
async fn activity_keeps_its_agents_from_their_other_queues() {
    let (agents, shifts) = team("a", 10, "queues: [q, other]");
    let fixture =
        Fixture::new(TODAY, &format!("{QUEUE}--- {{ kind: Queue, name: other }}\n{agents}"));
    for queue in ["q", "other"] {
        fixture.fill(queue, weeks_before(2, TODAY), |_, hour| 0.1 * office(hour)).await;
    }
    let activities = vec![ActivityMapping {
        name: "Back office".into(),
        kind: "work".into(),
        queues: vec!["other".into()],
        ..Default::default()
    }];
    let mappings = SetImportMappingsRequest { activities, ..Default::default() };
    fixture.ask(planning::SetMappings(mappings)).await.expect("a valid activity");
    let limited = shifts.replace("08:00", "12:00").replace("15:00", "14:00, Back office");
    fixture.import_shifts(&(shifts + &limited)).await.expect("valid shifts");

    let planned = fixture.forecast("q", "").await.intervals;
    let simulated = simulate(&fixture, "q").await.expect("a simulation");
    assert_eq!([21, 25].map(|it| planned[it].agents_planned), [Some(5.0), Some(0.0)]);
    assert_eq!(fixture.forecast("other", "").await.intervals[25].agents_planned, Some(10.0));
    assert_eq!(simulated.agents, 10);
    for levels in [
        [21, 25].map(|it| planned[it].service_level),
        [21, 25].map(|it| simulated.intervals[it].service_level),
    ] {
        assert!(levels[0] > Some(0.9) && levels[1] == Some(0.0), "{levels:?}");
    }
}

#[tokio::test]
async fn calls_interrupt_mail_unless_the_centre_forbids_it() {
    let (agents, shifts) = team("a", 8, "queues: [q, mail]");
    let yaml = format!(
        "{QUEUE}{agents}--- {{ kind: Schedule, name: late, hours: [Mon-Sun 10:00-14:00] }}
--- {{ kind: Queue, name: mail, channel: email, schedule: late, service_level_seconds: 3600 }}"
    );
    let mut fixture = Fixture::new(TODAY, &yaml);
    for queue in ["q", "mail"] {
        fixture.fill(queue, weeks_before(2, TODAY), |_, hour| 0.3 * office(hour)).await;
    }
    fixture.import_shifts(&shifts).await.expect("valid shifts");

    let mut levels = Vec::new();
    for rule in ["voice", "none"] {
        let email = vec![rule.to_owned()];
        let interrupted_by = Some(api_types::v1::InterruptionRules { email, ..Default::default() });
        let centre = acd::Centre { name: "main".into(), interrupted_by, ..Default::default() };
        fixture.configure(&yaml);
        let kind = Some(document::Kind::Centre(centre.into()));
        fixture.task.documents.push(api_types::v1::Document { kind, ..Default::default() });

        let planned = fixture.forecast("q", "").await.intervals;
        let simulated = simulate(&fixture, "q").await.expect("a simulation").intervals;
        let mean = |levels: [Option<f64>; 4]| levels.into_iter().flatten().sum::<f64>() / 4.0;
        let level = mean([21, 22, 23, 24].map(|it| planned[it].service_level));
        assert_near(level, mean([21, 22, 23, 24].map(|it| simulated[it].service_level)), 0.05);
        assert!(simulated[19].service_level > Some(0.9), "mail waits until its queue opens");
        levels.push(level);
    }
    assert!(levels[0] > levels[1] + 0.2, "{levels:?}");
}

#[tokio::test]
async fn hidden_queues_count_but_are_not_named() {
    let mut fixture = pool(3, 8, |_, _| 10.0).await;
    let delete = api_types::v1::DeleteForecastHistoryRequest { queue: "q2".into() };
    fixture.ask(planning::DeleteHistory(delete)).await.expect("the history exists");
    let full = fixture.forecast("q0", "").await;
    assert_eq!(full.planned_with, ["q1", "q2"]);
    assert_eq!(full.warnings.last().expect("a warning").subjects, ["q2"]);

    fixture.task.visible_queues = vec!["q0".into()];
    let limited = fixture.forecast("q0", "").await;
    assert_eq!((&limited.intervals, limited.planned_with_count), (&full.intervals, 2));
    assert!(warnings(&limited).contains(&"queue-without-forecast"));
    let list = fixture.ask(planning::ListForecasts(Default::default())).await;
    let shown = format!("{limited:?} {list:?} {:?}", simulate(&fixture, "q0").await);
    assert!(!shown.contains("q1") && !shown.contains("q2"), "{shown}");
}

#[tokio::test]
async fn very_large_plan_says_that_its_service_level_is_rough() {
    let fixture = pool(2, 1, |_, _| 100_000.0).await;
    let forecast = fixture.forecast("q0", "").await;
    assert!(warnings(&forecast).contains(&"rough-service-level"));
    assert_eq!(forecast.intervals[20].service_level, Some(0.0));
}
