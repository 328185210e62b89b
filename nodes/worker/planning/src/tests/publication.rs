//! Publishes forecasts, and reads them after their days have passed.

use api_types::v1::{
    ExpireHistoryTask, ForecastPublication, ListForecastsRequest, PublishForecastRequest,
};

use super::{forecasts::override_day, *};

/// A Monday. The clocks change on the following Sunday.
const TODAY: &str = "2027-03-22";

async fn publish(
    fixture: &Fixture,
    queue: &str,
    date: &str,
    days: u32,
) -> Result<ForecastPublication, String> {
    let request = PublishForecastRequest { queue: queue.into(), date: date.into(), days };
    fixture.ask(planning::PublishForecast(request)).await
}

async fn published(fixture: &Fixture, date: &str) -> Option<f64> {
    fixture.forecast("q", date).await.days[0].published_calls
}

#[tokio::test]
async fn past_days_show_and_score_what_was_published() {
    for server in TestDatabase::both() {
        let mut fixture = Fixture::on(server, TODAY, QUEUE);
        fixture.fill("q", weeks_before(4, TODAY), |_, hour| office(hour)).await;
        override_day(&fixture, "2027-03-30", false, 50).await.expect("the day is adjusted");
        let result = publish(&fixture, "q", "tomorrow", 13).await.expect("a forecast");
        assert_eq!((&*result.first_date, &*result.last_date), ("2027-03-23", "2027-04-04"));

        // A corrected history changes the current forecast, but not the published one.
        fixture.fill("q", weeks_before(4, TODAY), |_, hour| 2.0 * office(hour)).await;
        let ahead = fixture.forecast("q", "2027-03-28").await;
        assert_eq!((ahead.days[0].calls, ahead.days[0].published_calls), (2_000.0, Some(1_000.0)));
        assert_eq!(ahead.days[0].published_at(), "2027-03-22T00:00:00+01:00");
        assert!(ahead.intervals.iter().all(|it| it.published_calls == Some(it.calls / 2.0)));

        fixture.task.now_ms = time("2027-04-06");
        fixture.fill("q", day(TODAY)..day("2027-04-06"), |_, hour| 2.0 * office(hour)).await;
        override_day(&fixture, "2027-03-24", true, 0).await.expect("the day is excluded");
        let adjusted = fixture.forecast("q", "2027-03-30").await;
        assert_eq!((adjusted.days[0].calls, adjusted.days[0].error), (1_500.0, Some(0.25)));
        assert_eq!(adjusted.intervals[20].aht_seconds, 360.0);

        let unpublished = fixture.forecast("q", "2027-04-05").await;
        assert_eq!((unpublished.days[0].calls, unpublished.days[0].published_calls), (2e3, None));
        let scores = unpublished.published_accuracy.iter();
        let scores = scores.map(|it| (it.days_ahead, it.days, it.error, it.last_week_error));
        assert_eq!(Vec::from_iter(scores), [(7, 5, 0.5, 0.0), (14, 7, 0.4643, 0.0)]);
    }
}

#[tokio::test]
async fn day_can_be_published_again_until_it_begins() {
    for server in TestDatabase::both() {
        let fixture = Fixture::on(server, "2027-03-22 12:00", QUEUE);
        let calls = |at, hour| office(hour) * if at == day(TODAY) { 1.5 } else { 1.0 };
        fixture.fill("q", day(TODAY) - 28..day(TODAY) + 1, calls).await;
        publish(&fixture, "q", "", 2).await.expect("a forecast");
        for date in ["today", "tomorrow"] {
            override_day(&fixture, date, false, 10).await.expect("the day is adjusted");
        }

        let again = publish(&fixture, "q", "", 2).await.expect("a forecast");
        assert_eq!(again.unchanged_today, ["q"]);
        assert_eq!(published(&fixture, "today").await, Some(1_000.0));
        assert_eq!(published(&fixture, "tomorrow").await, Some(1_100.0));
        assert_refused(publish(&fixture, "q", "yesterday", 2).await, "in the past");
        assert_refused(publish(&fixture, "q", "2027-06-14", 2).await, "twelve weeks");
    }
}

#[tokio::test]
async fn only_allowed_queues_with_a_forecast_are_published() {
    let others = "--- { kind: Queue, name: new }\n--- { kind: Queue, name: foreign }\n";
    let mut fixture = Fixture::new(TODAY, &(QUEUE.to_owned() + others));
    for queue in ["q", "foreign"] {
        fixture.fill(queue, weeks_before(2, TODAY), |_, hour| office(hour)).await;
    }
    fixture.task.visible_queues = vec!["new".into(), "q".into()];
    let result = publish(&fixture, "", "", 0).await.expect("one queue has a forecast");
    assert_eq!((result.queues, &*result.last_date), (vec!["q".to_owned()], "2027-03-28"));
    assert!(result.problems.concat().starts_with("queue new has no forecast"));
    assert_eq!(fixture.forecast("foreign", "").await.days[0].published_calls, None);

    fixture.task.visible_queues = vec!["new".into()];
    assert_refused(publish(&fixture, "new", "", 0).await, "no history");
    fixture.task.tenant = "acme".into();
    fixture.fill("q", weeks_before(2, TODAY), |_, hour| office(hour)).await;
    assert_eq!(published(&fixture, "").await, None);
}

#[tokio::test]
async fn restore_reports_lost_publications_and_retention_deletes_old_ones() {
    for server in TestDatabase::both() {
        let fixture = Fixture::on(server, TODAY, QUEUE);
        fixture.fill("q", weeks_before(2, TODAY), |_, hour| office(hour)).await;
        publish(&fixture, "q", "", 7).await.expect("a forecast");
        let before_ms_by_tenant = [("main".to_owned(), time("2027-03-23"))].into();
        let retention = ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 };
        fixture.db.expire(&retention).await.expect("retention runs");
        assert_eq!(published(&fixture, "2027-03-22").await, None);
        assert_eq!(published(&fixture, "2027-03-23").await, Some(1_000.0));
    }

    let fixture = Fixture::new(TODAY, QUEUE);
    fixture.fill("q", weeks_before(2, TODAY), |_, hour| office(hour)).await;
    let backup = fixture.server.back_up("before");
    publish(&fixture, "q", "today", 1).await.expect("a forecast");
    fixture.server.restore_in_use(&backup);
    publish(&fixture, "q", "tomorrow", 1).await.expect("a forecast");
    let journal = format!("{:?}", fixture.server.journal().state().journal);
    assert!(journal.contains("or publication for the forecast of queue q"), "{journal}");
    assert_eq!(published(&fixture, "today").await, None);
}

#[tokio::test]
async fn calls_of_many_queues_come_only_from_published_forecasts() {
    let names = Vec::from_iter((0..30).map(|number| format!("q{number:02}")));
    let yaml = names.iter().map(|name| format!("--- {{ kind: Queue, name: {name} }}\n"));
    let mut fixture = Fixture::new(TODAY, &yaml.collect::<String>());
    for queue in ["q00", "q01"] {
        fixture.fill(queue, weeks_before(2, TODAY), |_, hour| office(hour)).await;
    }
    fixture.task.visible_queues = vec!["q00".into()];
    publish(&fixture, "q00", "today", 1).await.expect("a forecast");
    fixture.task.visible_queues.clone_from(&names);
    fixture.fill("q00", weeks_before(2, TODAY), |_, hour| 2.0 * office(hour)).await;

    let totals = async |fixture: &Fixture, names: &[String]| {
        let request =
            ListForecastsRequest { interval_calls_of: names.into(), ..Default::default() };
        let list = fixture.ask(planning::ListForecasts(request)).await.expect("the calls");
        let known = list.forecasts.into_iter().filter(|it| it.problem.is_empty());
        Vec::from_iter(
            known
                .map(|it| (it.interval_calls.len(), it.interval_calls.iter().sum::<f64>().round())),
        )
    };
    assert_eq!(totals(&fixture, &names[..3]).await, [(48, 1_000.0), (48, 1_000.0)]);
    assert_eq!(totals(&fixture, &names).await, [(48, 1_000.0)]);

    fixture.task.visible_queues = vec!["q02".into()];
    assert_eq!(totals(&fixture, &names).await, []);
}
