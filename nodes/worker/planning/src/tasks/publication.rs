//! Publishes the forecasts of the queues that the node has allowed, and reads their calls.

use std::{collections::HashSet, ops::Range};

use api_types::v1::{
    ForecastList, ForecastPublication, ForecastSummary, ListForecastsRequest,
    PublishForecastRequest,
};
use history_db::{Error, planning::PublishedDay};

use super::{
    Context, Failure, STEPS, compute,
    forecasts::{forecast_days, no_forecast, quarters_per_interval},
    inputs::Backtests,
};
use crate::{
    calendar::{Day, date},
    centre::PlannedQueue,
    forecast::Forecaster,
};

const DEFAULT_DAYS: u32 = 7;
/// Every supervisor's page asks for the calls, so a request computes only a few forecasts.
const UNPUBLISHED_QUEUES_MAX: usize = 25;

pub(super) async fn publish(
    mut cx: Context,
    request: &PublishForecastRequest,
) -> Result<ForecastPublication, Failure> {
    let count = if request.days == 0 { DEFAULT_DAYS } else { request.days };
    let days = forecast_days(&cx.calendar, &request.date, count)?;
    let first_date = date(days.start).to_string();
    if days.start < cx.calendar.today() {
        return Err(
            format!("date: {first_date} is in the past; publish today or later days").into()
        );
    }
    if !cx.store.can_publish().await? {
        let why = "publishing a forecast needs the new schema of the history database; run \
                   `cordctl upgrade finish`";
        return Err(Failure::Refused(why.into()));
    }

    let centre = cx.centre().await?;
    let last_date = date(days.end - 1).to_string();
    let mut result = ForecastPublication { first_date, last_date, ..Default::default() };
    for name in &cx.visible_queues {
        let Some(queue) = centre.find(name) else { continue };
        let forecast = forecast(&cx, &centre.queues[queue], days.clone()).await?;
        match forecast.map_err(|why| no_forecast(&centre, queue, &why)) {
            Ok(published) => {
                let begun = days.start..cx.calendar.today() + 1;
                if !cx.store.published_days(name, begun).await?.is_empty() {
                    result.unchanged_today.push(name.clone());
                }
                cx.store.publish(name, &published).await?;
                result.queues.push(name.clone());
            }
            Err(Failure::Refused(why)) if request.queue.is_empty() => result.problems.push(why),
            Err(failure) => return Err(failure),
        }
    }
    Ok(result)
}

pub(super) async fn interval_calls(
    mut cx: Context,
    request: &ListForecastsRequest,
) -> Result<ForecastList, Failure> {
    let days = forecast_days(&cx.calendar, &request.date, 1)?;
    let size = quarters_per_interval(&request.interval)?;
    let centre = cx.centre().await?;
    let wanted: HashSet<&String> = request.interval_calls_of.iter().collect();

    let mut queues = Vec::new();
    for name in cx.visible_queues.iter().filter(|name| wanted.contains(name)) {
        let stored = cx.store.published_days(name, days.clone()).await?.pop();
        // After a change of the tenant's time zone, the stored day is no longer this one.
        let stored = stored.filter(|it| it.start_ms == cx.calendar.start_of(days.start));
        queues.extend(centre.find(name).map(|queue| (&centre.queues[queue], stored)));
    }
    let unpublished = queues.iter().filter(|(_, stored)| stored.is_none()).count();

    let mut forecasts = Vec::new();
    for (queue, stored) in queues {
        let found = match stored {
            Some(stored) => Ok(vec![stored]),
            None if unpublished > UNPUBLISHED_QUEUES_MAX => Err("it is not published".to_owned()),
            None => forecast(&cx, queue, days.clone()).await?,
        };
        let intervals = found.iter().flatten().flat_map(|day| day.quarters.chunks(size));
        let millicalls = intervals.map(|it| it.iter().map(|quarter| quarter.0).sum::<u64>());
        forecasts.push(ForecastSummary {
            queue: queue.document.name.clone(),
            channel: queue.document.channel().word().to_owned(),
            interval_calls: millicalls.map(|it| it as f64 / 1_000.0).collect(),
            problem: found.err().unwrap_or_default(),
            ..ForecastSummary::default()
        });
    }
    Ok(ForecastList { forecasts })
}

/// Returns some days as they would be published now, or says why the queue has no forecast.
async fn forecast(
    cx: &Context,
    queue: &PlannedQueue,
    days: Range<Day>,
) -> Result<Result<Vec<PublishedDay>, String>, Error> {
    let history = cx.history(queue, &days, Backtests::None).await?;
    let forecast = move || {
        let mut forecaster = Forecaster::new(&history);
        days.map(|day| forecaster.publish(day)).collect()
    };
    compute(&STEPS, forecast).await
}
