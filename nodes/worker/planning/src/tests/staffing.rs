//! Compares the staffing formulas with textbook formulas and with the simulator.

use api_types::v1::{ShortAbandonRule, SimulateStaffingRequest, StaffingSimulation};

use super::*;
use crate::staffing::erlang::ErlangA;

pub(super) const TODAY: &str = "2027-03-01";

/// Returns the documents of some agents, and their shifts from 8:00 to 15:00 today.
pub(super) fn team(prefix: &str, count: usize, settings: &str) -> (String, String) {
    let agent = |index| {
        let document = format!("--- {{ kind: Agent, name: {prefix}{index}, {settings} }}\n");
        (document, format!("{prefix}{index}, {TODAY} 08:00, {TODAY} 15:00\n"))
    };
    (0..count).map(agent).unzip()
}

pub(super) async fn simulate(fixture: &Fixture, queue: &str) -> Result<StaffingSimulation, String> {
    fixture
        .ask(planning::Simulate(SimulateStaffingRequest {
            queue: queue.into(),
            ..Default::default()
        }))
        .await
}

/// Returns the predicted and the simulated service level of a queue with a constant load in erlangs.
/// The latter is the mean of some days.
pub(super) async fn service_levels(
    agents: usize,
    load: f64,
    settings: &str,
    days: Day,
) -> (f64, f64) {
    let (documents, shifts) = team("a", agents, "queues: [q], channels: { chat: 3 }");
    let fixture =
        Fixture::new(TODAY, &format!("--- {{ kind: Queue, name: q, {settings} }}\n{documents}"));
    fixture.fill("q", weeks_before(2, TODAY), |_, hour| office(hour) / 100.0 * load * 7.5).await;

    let mut simulated = 0.0;
    for date in (0..days).map(|ahead| crate::calendar::date(day(TODAY) + ahead).to_string()) {
        fixture.import_shifts(&shifts.replace(TODAY, &date)).await.expect("the shifts are valid");
        let request = SimulateStaffingRequest { queue: "q".into(), date, ..Default::default() };
        let result = fixture.ask(planning::Simulate(request)).await.expect("a simulation");
        // The first hour is left out, because the queue starts empty.
        let steady = result.intervals[20..28].iter().filter_map(|it| it.service_level);
        simulated += steady.sum::<f64>() / (8 * days) as f64;
    }
    (fixture.forecast("q", "").await.intervals[24].service_level.expect("a prediction"), simulated)
}

#[tokio::test]
async fn plan_and_simulator_count_short_abandons_as_the_centre_does() {
    for is_linked in [false, true] {
        let mut levels = Vec::new();
        for rule in [ShortAbandonRule::Missed, ShortAbandonRule::Excluded, ShortAbandonRule::Met] {
            let queues = if is_linked { "queues: [q, r]" } else { "queues: [q]" };
            let (agents, shifts) = team("a", 8, queues);
            let documents = format!(
                "--- {{ kind: Queue, name: q, patience_seconds: 60, short_abandon_seconds: 15 }}
--- {{ kind: Queue, name: r }}\n{agents}"
            );
            let mut fixture = Fixture::new(TODAY, &documents);
            let mut centre = acd::Centre { name: "main".into(), ..Default::default() };
            centre.set_service_level_short_abandons(rule);
            let kind = Some(document::Kind::Centre(centre.into()));
            fixture.task.documents.push(api_types::v1::Document { kind, ..Default::default() });
            fixture.fill("q", weeks_before(2, TODAY), |_, hour| office(hour) * 0.75).await;
            fixture.import_shifts(&shifts).await.expect("the shifts are valid");

            let planned = fixture.forecast("q", "").await.intervals[24].service_level;
            let simulated = simulate(&fixture, "q").await.expect("a simulation").intervals;
            let simulated = simulated[20..28].iter().filter_map(|it| it.service_level);
            let planned = planned.expect("a prediction");
            assert_near(planned, simulated.sum::<f64>() / 8.0, 0.04);
            levels.push(planned);
        }
        assert!(levels[0] + 0.03 < levels[1] && levels[1] + 0.02 < levels[2], "{levels:?}");
    }
}

#[test]
fn formula_agrees_with_erlang_c_and_with_the_poisson_case() {
    for (servers, load) in [(1, 0.5), (14, 10.0), (210, 200.0), (5_050, 5_000.0)] {
        let model = ErlangA {
            arrival_rate: load / 180.0,
            handle_seconds: 180.0,
            abandon_rate: 0.0,
            ring_seconds: 0.0,
            threshold_seconds: 20.0,
            short_abandon_seconds: 0.0,
            short_abandon: Default::default(),
        };
        let blocked = (1..=servers).fold(1.0, |b, n| load * b / (f64::from(n) + load * b));
        let delayed = blocked / (1.0 - load / f64::from(servers) * (1.0 - blocked));
        let erlang_c = 1.0 - delayed * (-(f64::from(servers) - load) * 20.0 / 180.0).exp();
        assert_near(model.service_level(servers), erlang_c, 1e-8);
        assert_near(ErlangA { abandon_rate: 1e-7, ..model }.service_level(servers), erlang_c, 1e-3);
        assert_eq!(model.service_level(load as u32 / 2), 0.0);
        assert_eq!(model.servers_for(erlang_c - 1e-6, 1.0).ceil(), f64::from(servers));

        // If patience equals handle time, the number of callers in the system is Poisson distributed.
        let logs = (1..servers).scan(-load, |log, n| {
            *log += (load / f64::from(n)).ln();
            Some(*log)
        });
        let impatient = ErlangA { abandon_rate: 1.0 / 180.0, threshold_seconds: 0.0, ..model };
        assert_near(
            impatient.service_level(servers),
            logs.chain([-load]).map(f64::exp).sum(),
            1e-6,
        );
    }
}

#[tokio::test]
async fn needed_agents_follow_each_setting() {
    let mut fixture = Fixture::new(TODAY, QUEUE);
    // 75 calls of four minutes in half an hour are ten erlangs.
    fixture.fill("q", weeks_before(2, TODAY), |_, hour| 0.75 * office(hour)).await;
    for (settings, needed) in [
        ("strategy: longest-idle", 14),
        ("service_level_goal_percent: 95", 16),
        ("service_level_seconds: 600", 12),
        ("service_level_seconds: 3600", 10),
        ("patience_seconds: 120", 12),
        ("shrinkage_percent: 30", 20),
        ("occupancy_max_percent: 40", 25),
        ("channel: chat, service_level_seconds: 20", 5),
    ] {
        let (agent, _) = team("a", 1, "queues: [q], channels: { chat: 3 }");
        fixture.configure(&format!("--- {{ kind: Queue, name: q, {settings} }}\n{agent}"));
        assert_eq!(
            fixture.forecast("q", "").await.intervals[20].agents_needed,
            needed,
            "{settings}"
        );
    }
    let invalid = GetForecastRequest { shrinkage_percent: Some(100), ..request("q", "") };
    assert_refused(fixture.ask(planning::GetForecast(invalid)).await, "use 0 to 90");
}

#[tokio::test]
async fn mail_from_the_weekend_is_staffed_on_monday() {
    let yaml = "--- { kind: Schedule, name: office, hours: [Mon-Fri 9:00-14:00] }
--- { kind: Queue, name: q, channel: email, schedule: office }";
    let fixture = Fixture::new(TODAY, yaml);
    fixture.fill("q", weeks_before(4, TODAY), |_, hour| office(hour)).await;
    for (date, needed) in [("sunday", 0), ("monday", 45), ("tuesday", 15)] {
        let row = &fixture.forecast("q", date).await.intervals[20];
        assert_eq!((row.calls, row.agents_needed), (100.0, needed), "{date}");
    }
}

#[tokio::test]
async fn peak_of_mail_is_spread_over_its_target_time() {
    let (agents, shifts) = team("a", 14, "queues: [q]");
    let fixture =
        Fixture::new(TODAY, &format!("--- {{ kind: Queue, name: q, channel: email }}\n{agents}"));
    fixture.fill("q", weeks_before(4, TODAY), |_, hour| if hour == 9 { 400.0 } else { 20.0 }).await;
    fixture.import_shifts(&shifts).await.expect("valid shifts");

    let rows = fixture.forecast("q", "").await.intervals;
    let needed = Vec::from_iter(rows.iter().map(|row| row.agents_needed));
    assert_eq!((needed[10], needed.iter().max(), needed[40]), (4, Some(&13), 4), "{needed:?}");
    let simulated = simulate(&fixture, "q").await.expect("a simulation").intervals;
    for index in [18, 19, 20] {
        let planned = rows[index].service_level.expect("a prediction");
        assert!(planned > 0.8, "{planned}");
        assert_near(planned, simulated[index].service_level.expect("mail"), 0.05);
    }
}

/// The work is never done before it arrives or after it is due, whatever the hours and the target.
#[tokio::test]
async fn waiting_work_is_done_in_time_and_within_business_hours() {
    for (hours, target_hours, peak_hour, most) in [
        ("0:00-24:00", 4, 23, 13),
        ("0:00-24:00", 24, 23, 3),
        ("9:00-17:00", 4, 16, 60),
        ("9:00-17:00", 24, 16, 8),
        ("9:00-17:00", 4, 3, 15),
    ] {
        let yaml = format!(
            "--- {{ kind: Schedule, name: office, hours: [Mon-Sun {hours}] }}
--- {{ kind: Queue, name: q, channel: sms, schedule: office, service_level_seconds: {} }}",
            target_hours * 3_600
        );
        let fixture = Fixture::new(TODAY, &yaml);
        let calls = |_, hour| if hour == peak_hour { 400.0 } else { 0.0 };
        fixture.fill("q", weeks_before(4, TODAY), calls).await;

        let forecast = fixture.forecast("q", "wednesday").await;
        let needed = Vec::from_iter(forecast.intervals.iter().map(|row| row.agents_needed));
        assert_eq!(needed.iter().max(), Some(&most), "{yaml}: {needed:?}");
        assert_eq!(needed[1] > 0, hours.starts_with('0'), "{yaml}: {needed:?}");
        // 800 messages of four minutes take 59 hours at the highest occupancy.
        assert!((59.0..=72.0).contains(&forecast.days[0].hours_needed), "{yaml}: {needed:?}");

        let week = planning::GetForecast(GetForecastRequest { days: 7, ..request("q", "") });
        let week = fixture.ask(week).await.expect("a forecast");
        assert_eq!(week.intervals[96..144], forecast.intervals, "{yaml}");
    }
}

#[tokio::test]
async fn empty_day_is_a_gap_only_within_the_roster() {
    let fixture = Fixture::new(TODAY, &(team("a", 1, "queues: [q]").0 + QUEUE));
    fixture.fill("q", weeks_before(2, TODAY), |_, hour| office(hour)).await;
    let shifts = "a0, 2027-03-02 09:00, 2027-03-03 05:00\na0, 2027-03-05 09:00, 2027-03-05 17:00";
    let summary = fixture.import_shifts(shifts).await.expect("valid shifts");
    assert!(summary.warnings[0].contains("14 hours of work: a0 on 2027-03-02."), "{summary:?}");

    let week = planning::GetForecast(GetForecastRequest { days: 6, ..request("q", "") });
    let days = fixture.ask(week).await.expect("a forecast").days;
    let planned = Vec::from_iter(days.iter().map(|day| day.hours_planned));
    assert_eq!(planned, [None, Some(15.0), Some(5.0), Some(0.0), Some(8.0), None]);
    assert_eq!(days[3].hours_understaffed, Some(days[3].hours_needed));
}

#[tokio::test]
async fn prediction_is_within_three_points_of_the_routing_code() {
    for (agents, load, settings) in
        [(20, 18.0, "patience_seconds: 180"), (4, 11.0, "channel: chat, patience_seconds: 300")]
    {
        let (predicted, simulated) = service_levels(agents, load, settings, 1).await;
        assert!((0.5..0.9).contains(&predicted), "{predicted}");
        assert_near(predicted, simulated, 0.03);
    }
}

#[tokio::test]
async fn shared_agents_are_divided_by_need_and_simulated_together() {
    let (own, own_shifts) = team("a", 3, "queues: [q]");
    let (shared, shared_shifts) = team("b", 3, "queues: [q, other]");
    let fixture =
        Fixture::new(TODAY, &format!("{QUEUE}--- {{ kind: Queue, name: other }}\n{own}{shared}"));
    fixture.fill("q", weeks_before(4, TODAY), |_, hour| 0.2 * office(hour)).await;
    assert_refused(simulate(&fixture, "q").await, "import shifts first");
    assert_eq!(fixture.forecast("q", "").await.intervals[20].agents_planned, None);

    let training = format!("a0, {TODAY} 12:15, {TODAY} 13:00, Training");
    fixture.import_shifts(&(own_shifts + &shared_shifts + &training)).await.expect("valid shifts");
    let alone = simulate(&fixture, "q").await.expect("a simulation");
    assert_eq!((alone.queues, alone.agents, &alone.warnings[0].subjects[0][..]), (2, 6, "other"));
    let rows = fixture.forecast("q", "").await.intervals;
    assert_eq!([15, 16, 24, 25].map(|it| rows[it].agents_planned), [0.0, 6.0, 5.5, 5.0].map(Some));

    fixture.fill("other", weeks_before(4, TODAY), |_, hour| 0.1 * office(hour)).await;
    for (queue, planned) in [("q", 4.0), ("other", 2.0)] {
        let forecast = fixture.forecast(queue, "").await;
        assert_near(forecast.intervals[20].agents_planned.expect("shifts"), planned, 0.3);
        assert_eq!((forecast.planned_with_count, warnings(&forecast)), (1, vec![]));
    }
    let together = simulate(&fixture, "q").await.expect("a simulation");
    assert!(together.service_level < alone.service_level.map(|it| it - 0.05), "{together:?}");
    assert!(together.intervals[25].service_level < together.intervals[22].service_level);
}
