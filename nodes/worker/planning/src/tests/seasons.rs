//! Forecasts histories of several years.

use api_types::v1::{ListForecastsRequest, StoreHistoryTask};

use super::{forecasts::stored_call, *};
use crate::calendar::{MINUTE_MS, date, weekday};

const TODAY: &str = "2027-03-10";

/// Imports one half hour a day, which has 1,000 calls times `level` and varies by `noise`.
async fn history(days: Day, noise: f64, level: impl Fn(Day) -> f64) -> Fixture {
    let fixture = Fixture::new(TODAY, QUEUE);
    let mut rng = Rng::with_seed(days as u64);
    let intervals = (day(TODAY) - days..day(TODAY)).map(|day| {
        let calls = 1_000.0 * level(day) * (1.0 + noise * (2.0 * rng.f64() - 1.0));
        interval(&format!("{} 12:00", date(day)), calls.round())
    });
    let request = ImportForecastHistoryRequest {
        queue: "q".into(),
        intervals: intervals.collect(),
        interval_minutes: 30,
        ..Default::default()
    };
    fixture.ask(planning::ImportHistory(request.encode_to_vec())).await.expect("a valid history");
    fixture
}

/// Returns the forecast of twelve weeks, and its largest relative error of a day.
async fn compare(fixture: &Fixture, level: impl Fn(Day) -> f64) -> (Forecast, f64) {
    let request = GetForecastRequest { days: 84, aht_seconds: Some(1), ..request("q", "") };
    let forecast = fixture.ask(planning::GetForecast(request)).await.expect("a forecast");
    let errors = forecast.days.iter().map(|it| it.calls / 1_000.0 / level(day(&it.date)) - 1.0);
    let worst = errors.map(f64::abs).fold(0.0, f64::max);
    (forecast, worst)
}

/// Rises by 40 % in the ten weeks up to today's date, and falls back in the next ten.
fn peak(at: Day) -> f64 {
    let distance = ((at - day(TODAY) + 182).rem_euclid(365) - 182).abs();
    1.0 + 0.4 * (1.0 - distance as f64 / 70.0).max(0.0)
}

#[tokio::test]
async fn season_turns_instead_of_continuing_as_a_trend() {
    let (forecast, worst) = compare(&history(800, 0.05, peak).await, peak).await;
    assert!(worst < 0.05, "{worst}");
    assert!(warnings(&forecast).is_empty(), "{:?}", forecast.warnings);
}

#[tokio::test]
async fn change_that_two_years_do_not_confirm_has_a_warning() {
    for (days, error_max) in [(120, 0.8), (450, 0.15)] {
        let (forecast, worst) = compare(&history(days, 0.02, peak).await, peak).await;
        assert!(worst < error_max, "{days} days: {worst}");
        assert_eq!(warnings(&forecast), ["unconfirmed-change"], "{days} days");
    }
}

#[tokio::test]
async fn dates_that_recur_each_month_or_year_are_learned() {
    fn is_first_working_day(day: Day) -> bool {
        matches!((date(day).day(), weekday(day)), (1, 0..5) | (2 | 3, 0))
    }
    let cases: [fn(Day) -> bool; 5] = [
        |day| date(day).day() <= 2,
        |day| date(day) == date(day).last_of_month(),
        is_first_working_day,
        |day| (date(day).month(), date(day).day()) == (4, 15),
        |day| date(day).month() == 5 && date(day).day() > 24 && weekday(day) == 0,
    ];
    for (index, is_busy) in cases.into_iter().enumerate() {
        let level = |day| if is_busy(day) { 2.0 } else { 1.0 };
        let (_, worst) = compare(&history(800, 0.03, level).await, level).await;
        assert!(worst < 0.05, "case {index}: {worst}");
    }
}

#[tokio::test]
async fn events_of_one_year_are_not_repeated() {
    type LevelByAge = fn(Day) -> f64;
    let cases: [(Day, LevelByAge); 5] = [
        (800, |_| 1.0),
        (800, |age| if age == 340 { 3.0 } else { 1.0 }),
        (800, |age| if (310..340).contains(&age) { 1.5 } else { 1.0 }),
        (800, |age| if age > 330 { 0.5 } else { 1.0 }),
        (400, |age| if age > 330 { 0.5 } else { 1.0 }),
    ];
    for (index, (days, level)) in cases.into_iter().enumerate() {
        let fixture = history(days, 0.05, |at| level(day(TODAY) - at)).await;
        let (_, worst) = compare(&fixture, |_| 1.0).await;
        assert!(worst < 0.05, "case {index}: {worst}");
    }
}

#[tokio::test]
async fn stray_days_before_the_history_change_nothing() {
    for (ages, level) in [(1_120..1_121, 0.5), (1_100..1_101, 0.04), (1_090..1_130, 0.01)] {
        let before = move |age| if ages.contains(&age) { level } else { 0.0 };
        let with_strays =
            |at| if day(TODAY) - at < 1_040 { peak(at) } else { before(day(TODAY) - at) };
        let (_, worst) = compare(&history(1_140, 0.05, with_strays).await, peak).await;
        assert!(worst < 0.05, "{level}: {worst}");
    }
}

#[tokio::test]
async fn growth_continues_if_the_last_year_confirms_it() {
    let growth = |at: Day| 1.001_f64.powi((at - day(TODAY)) as i32);
    for days in [400, 800] {
        let (_, worst) = compare(&history(days, 0.02, growth).await, growth).await;
        assert!(worst < 0.05, "{days} days: {worst}");
    }

    // The last weeks have only made up for a dip.
    let wave = |at: Day| 1.0 - 0.003 * (90 - (day(TODAY) - at - 90).abs()).max(0) as f64;
    let (forecast, _) = compare(&history(800, 0.02, wave).await, wave).await;
    assert!(forecast.days.iter().all(|it| it.calls < 1_020.0), "{:?}", forecast.days);
}

#[tokio::test]
async fn error_and_range_cover_a_year_and_every_view_has_the_same_forecast() {
    // Only the last months were calm.
    let level = |at: Day| match day(TODAY) - at {
        ..60 => peak(at),
        _ => peak(at) * (0.8 + 0.4 * Rng::with_seed(at as u64).f64()),
    };
    let fixture = history(2_400, 0.0, level).await;
    let (forecast, _) = compare(&fixture, peak).await;
    let [next_day, last_week] = forecast.accuracy[..] else { panic!("{:?}", forecast.accuracy) };
    assert_eq!((next_day.days, last_week.days_ahead, last_week.days), (73, 84, 365));
    assert_near(last_week.error, 0.09, 0.02);
    let noon = forecast.intervals.iter().rfind(|it| it.calls > 0.0).expect("a busy interval");
    assert_near(noon.calls_high / noon.calls, 1.15, 0.03);

    let list = fixture.ask(planning::ListForecasts(ListForecastsRequest::default())).await;
    let summary = &list.expect("a list").forecasts[0];
    let week: f64 = forecast.days[..7].iter().map(|it| it.calls).sum();
    assert_near(summary.calls.expect("a forecast"), week, 0.1);
    assert!(summary.error < Some(0.05), "{summary:?}");
}

#[tokio::test]
async fn daily_calls_are_the_sums_of_the_local_days_in_any_zone() {
    for server in TestDatabase::both() {
        let fixture = Fixture::on(server, TODAY, QUEUE);
        // Each of the zones but one changes its clocks in these weeks.
        let days = day("2026-09-24")..day("2026-11-04");
        let starts = calendar().period(days.clone()).step_by(97 * MINUTE_MS as usize);
        let records = starts.map(|at_ms| stored_call(at_ms, true)).collect();
        let batch = StoreHistoryTask { cursor: "1".into(), records, ..Default::default() };
        fixture.db.store(&batch).await.expect("the calls are stored");
        fixture.fill("q", days.start - 2..days.start + 3, |_, hour| office(hour)).await;

        let store = fixture.db.planning(api_types::TenantName::new("main"));
        let channel = api_types::v1::Channel::Voice;
        for zone in [ZONE, "America/Los_Angeles", "Asia/Kathmandu", "Pacific/Auckland"] {
            let calendar = Calendar::new(zone, 0);
            let midnights = (days.start - 3..days.end + 2).map(|day| calendar.start_of(day));
            let midnights = Vec::from_iter(midnights);
            let totals = store.daily_calls("q", channel, &midnights).await.expect("the totals");
            assert_eq!(totals.len(), midnights.len() - 1);
            for (day, total) in midnights.windows(2).zip(totals) {
                let quarters = store.intervals("q", channel, &(day[0]..day[1])).await;
                let sum: f64 = quarters.expect("the quarters").iter().map(|it| it.calls).sum();
                assert_eq!(total, sum, "{zone}, {}", calendar.format(day[0]));
            }
        }
    }
}
