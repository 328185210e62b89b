//! Answers the requests for forecasts and simulations.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use api_types::v1::{
    Forecast, ForecastDay, ForecastList, ForecastSummary, GetForecastRequest, ListForecastsRequest,
    SimulateStaffingRequest, SimulatedInterval, StaffingSimulation, VisitCounts,
};

use super::{Context, Failure, SIMULATIONS, STEPS, compute, inputs::Backtests};
use crate::{
    calendar::{Calendar, Day, Direction, date},
    centre::{Centre, QueueIndex},
    forecast::HORIZON_DAYS,
    quoted, round,
    staffing::{
        self,
        plan::{self, PlanScope},
        roster,
        simulation::Simulation,
        workload::Workload,
    },
};

/// The most contacts of one simulated day.
const SIMULATED_CONTACTS_MAX: f64 = 2_000_000.0;

pub(super) async fn get(mut cx: Context, request: GetForecastRequest) -> Result<Forecast, Failure> {
    staffing::check_settings(&request)?;
    let days = forecast_days(&cx.calendar, &request.date, request.days)?;
    let quarters = quarters_per_interval(&request.interval)?;
    let centre = cx.centre().await?;
    let queue = find_queue(&centre, &request.queue)?;

    let scope = Arc::new(PlanScope { days, quarters, request, is_summary: false });
    let (mut forecast, workload) = plan_queue(&cx, &centre, queue, &scope).await?;
    cx.staff(&centre, &scope, vec![(queue, &mut forecast, workload)]).await?;
    Ok(forecast)
}

pub(super) async fn list(
    mut cx: Context,
    request: &ListForecastsRequest,
) -> Result<ForecastList, Failure> {
    let count = if request.days == 0 { 7 } else { request.days };
    let days = forecast_days(&cx.calendar, &request.date, count)?;
    let quarters = quarters_per_interval(&request.interval)?;
    let centre = cx.centre().await?;
    let queues: Vec<QueueIndex> =
        cx.visible_queues.iter().filter_map(|it| centre.find(it)).collect();

    let request = GetForecastRequest::default();
    let scope = Arc::new(PlanScope { days, quarters, request, is_summary: true });
    let mut plans = Vec::new();
    let mut workloads = BTreeMap::new();
    for queue in queues {
        match plan_queue(&cx, &centre, queue, &scope).await {
            Ok((forecast, workload)) => {
                plans.push((queue, Ok(forecast)));
                workloads.insert(queue, workload);
            }
            Err(Failure::Refused(problem)) => plans.push((queue, Err(problem))),
            Err(error) => return Err(error),
        }
    }
    let staffed = plans
        .iter_mut()
        .filter_map(|(queue, plan)| Some((*queue, plan.as_mut().ok()?, workloads.remove(queue)?)));
    let staffed = staffed.collect();
    cx.staff(&centre, &scope, staffed).await?;

    let mut forecasts = Vec::new();
    for (queue, plan) in plans {
        let summary = match plan {
            Ok(forecast) => summarise(&forecast),
            Err(problem) => ForecastSummary { problem, ..Default::default() },
        };
        let document = &centre.queues[queue].document;
        let (queue, channel) = (document.name.clone(), document.channel().word().to_owned());
        forecasts.push(ForecastSummary { queue, channel, ..summary });
    }
    Ok(ForecastList { forecasts })
}

pub(super) async fn simulate(
    mut cx: Context,
    request: &SimulateStaffingRequest,
) -> Result<StaffingSimulation, Failure> {
    let day = forecast_days(&cx.calendar, &request.date, 1)?.start;
    let size = quarters_per_interval(&request.interval)?;
    let centre = cx.centre().await?;
    let observed = find_queue(&centre, &request.queue)?;
    let days = day..day + 1;
    let (workload, mut warnings) = cx
        .workload(&centre, observed, &days)
        .await?
        .map_err(|why| no_forecast(&centre, observed, &why))?;
    let period = cx.calendar.period(days.clone());
    let calls: Vec<f64> = workload.during(&period).iter().map(|it| f64::from(it.calls)).collect();
    let mut known = BTreeMap::from([(observed, workload)]);
    let linked = cx.link(&centre, observed, &days, &mut known).await?;
    cx.warn_of_missing_forecasts(&linked, &mut warnings);

    let mut shifts = Vec::new();
    for shift_day in day - 1..=day + 1 {
        shifts.extend(cx.store.shifts_on(shift_day).await?);
    }
    let position = linked.position(observed);
    let queues = linked.queues().len() as u32;
    let prepare = move || {
        let duties = roster::duties(linked.centre(), &shifts, &roster::with_next_day(&period));
        Simulation::new(&linked, position, period, &duties[linked.queues()[0]])
    };
    let simulation = compute(&STEPS, prepare).await?;
    if simulation.agent_count() == 0 {
        let (queue, date) = (&request.queue, date(day));
        let why = format!("no agent of queue {queue} has a shift on {date}; import shifts first");
        return Err(Failure::Refused(why));
    }

    let (agents, runs) = (simulation.agent_count() as u32, simulation.runs());
    let outcomes = run_all(simulation, position).await?;
    let share = |permille: u64| permille as f64 / 1_000.0;
    let intervals = calls.chunks(size).zip(outcomes.chunks(size));
    let starts = cx.calendar.quarters(day).step_by(size);
    let intervals = intervals.zip(starts).map(|((calls, outcomes), start_ms)| {
        let counts = sum(outcomes);
        SimulatedInterval {
            start: cx.calendar.format(start_ms),
            calls: round(calls.iter().sum(), 1),
            service_level: counts.service_level_permille().map(share),
            abandonment_rate: counts.abandonment_permille().map(share),
            asa_seconds: counts.asa_ms().map(|ms| round(ms as f64 / 1_000.0, 1)),
        }
    });
    Ok(StaffingSimulation {
        intervals: intervals.collect(),
        service_level: sum(&outcomes).service_level_permille().map(share),
        queues,
        agents,
        runs,
        warnings: warnings.into_messages(),
    })
}

/// Adds up one queue's outcomes in all runs. The seeds are fixed, so the same plan gives the same result.
async fn run_all(simulation: Simulation, position: usize) -> Result<Vec<VisitCounts>, Failure> {
    if simulation.contacts() > SIMULATED_CONTACTS_MAX {
        return Err(Failure::Refused(format!(
            "the queues that share these agents expect {:.0} contacts on that day, but a simulation \
             is limited to {SIMULATED_CONTACTS_MAX}; use the forecast's service level instead",
            simulation.contacts()
        )));
    }
    let (simulation, mut totals) = (Arc::new(simulation), Vec::new());
    for number in 1..=simulation.runs() {
        let simulation = Arc::clone(&simulation);
        let outcomes = compute(&SIMULATIONS, move || simulation.run(number)).await?;
        let outcomes = outcomes.map_err(Failure::Refused)?.swap_remove(position);
        totals.resize(outcomes.len(), VisitCounts::default());
        totals.iter_mut().zip(&outcomes).for_each(|(total, counts)| total.add(counts));
    }
    Ok(totals)
}

async fn plan_queue(
    cx: &Context,
    centre: &Arc<Centre>,
    queue: QueueIndex,
    scope: &Arc<PlanScope>,
) -> Result<(Forecast, Workload), Failure> {
    let backtests = if scope.is_summary { Backtests::NextDay } else { Backtests::AllLeadTimes };
    let history = cx.history(&centre.queues[queue], &scope.days, backtests).await?;
    let (shared, scope) = (Arc::clone(centre), Arc::clone(scope));
    let plan = compute(&STEPS, move || plan::build(&shared, queue, &history, &scope)).await?;
    plan.map_err(|why| no_forecast(centre, queue, &why))
}

fn summarise(forecast: &Forecast) -> ForecastSummary {
    let total = |field: fn(&ForecastDay) -> Option<f64>| {
        forecast.days.iter().filter_map(field).reduce(|a, b| a + b).map(|sum| round(sum, 1))
    };
    let accuracy = forecast.accuracy.first();
    ForecastSummary {
        calls: total(|day| Some(day.calls)),
        hours_needed: total(|day| Some(day.hours_needed)),
        hours_planned: total(|day| day.hours_planned),
        hours_understaffed: total(|day| day.hours_understaffed),
        error: accuracy.map(|it| it.error),
        last_week_error: accuracy.map(|it| it.last_week_error),
        planned_with: forecast.planned_with.clone(),
        planned_with_count: forecast.planned_with_count,
        ..ForecastSummary::default()
    }
}

fn sum(outcomes: &[VisitCounts]) -> VisitCounts {
    let mut total = VisitCounts::default();
    outcomes.iter().for_each(|counts| total.add(counts));
    total
}

pub(super) fn no_forecast(centre: &Centre, queue: QueueIndex, why: &str) -> Failure {
    let name = &centre.queues[queue].document.name;
    Failure::Refused(format!("queue {name} has no forecast, because {why}"))
}

fn find_queue(centre: &Centre, name: &str) -> Result<QueueIndex, String> {
    centre.find(name).ok_or_else(|| format!("queue: there is no queue {}", quoted(name)))
}

pub(super) fn forecast_days(
    calendar: &Calendar,
    first: &str,
    count: u32,
) -> Result<Range<Day>, String> {
    let days = calendar.parse_days(first, Direction::Future, count, HORIZON_DAYS as u32)?;
    let last = calendar.today() + HORIZON_DAYS;
    if days.end - 1 > last {
        return Err(format!(
            "date: forecasts reach twelve weeks ahead, to {}; choose an earlier date or fewer days",
            date(last)
        ));
    }
    Ok(days)
}

pub(super) fn quarters_per_interval(interval: &str) -> Result<usize, String> {
    match interval {
        "15m" => Ok(1),
        "" | "30m" => Ok(2),
        other => Err(format!("interval: {} is not valid; use 15m or 30m", quoted(other))),
    }
}
