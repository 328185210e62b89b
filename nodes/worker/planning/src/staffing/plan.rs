//! Puts a queue's forecast, its needed agents and its planned agents side by side.

use std::{collections::BTreeMap, ops::Range};

use api_types::v1::{Channel, Forecast, ForecastDay, ForecastInterval, GetForecastRequest};
use history_db::planning::DayOverride;

use super::{Demand, StaffingRules, coverage::DayCoverage};
use crate::{
    calendar::{Day, QUARTER_MS, date},
    centre::{Centre, QueueIndex},
    forecast::{
        DayForecast, Forecaster, Quarter,
        accuracy::{Spread, tested_days_ahead},
        history::History,
        total_calls,
        warnings::{Warning, Warnings},
    },
    ratio, round,
};

/// Messages are carried over at most this many closed days.
pub(crate) const BACKLOG_DAYS: Day = 7;
/// A larger load, in erlangs, comes from a mistake in the history, and would be slow to staff.
const LOAD_MAX: f64 = 200_000.0;

/// What a request asks for, and what the plans of all its queues share.
pub(crate) struct PlanScope {
    pub(crate) days: Range<Day>,
    /// The number of quarter hours in an interval.
    pub(crate) quarters: usize,
    /// Its optional fields replace the queue's settings.
    pub(crate) request: GetForecastRequest,
    /// The days that the roster covers.
    pub(crate) coverage: BTreeMap<Day, DayCoverage>,
    /// True if only the days' totals and the day-ahead error are wanted.
    pub(crate) is_summary: bool,
}

/// Builds one queue's plan, day by day.
struct PlanBuilder<'a> {
    scope: &'a PlanScope,
    history: &'a History,
    queue: QueueIndex,
    rules: StaffingRules,
    /// The messages that have arrived outside business hours and still wait.
    backlog: f64,
    plan: Forecast,
}

/// Returns a queue's plan, or says why it has no forecast.
pub(crate) fn build(
    centre: &Centre,
    queue: QueueIndex,
    history: &History,
    scope: &PlanScope,
) -> Result<Forecast, String> {
    let first = scope.days.start;
    let rules = StaffingRules::new(centre, queue, &scope.request, history.patience_seconds(first));
    let plan = Forecast {
        queue: centre.queues[queue].document.name.clone(),
        channel: history.channel.word().to_owned(),
        time_zone: history.calendar.zone_name.clone(),
        interval_minutes: 15 * scope.quarters as u32,
        assumptions: Some(rules.assumptions),
        ..Forecast::default()
    };
    let mut builder = PlanBuilder { scope, history, queue, rules, backlog: 0.0, plan };
    let (mut forecaster, mut warnings) = (Forecaster::new(history), Warnings::default());
    if history.channel != Channel::Voice {
        for day in first - BACKLOG_DAYS..first {
            if let Ok(earlier) = forecaster.day(day, &mut Warnings::default()) {
                builder.work_of(&earlier.quarters);
            }
        }
    }

    let next_day = forecaster.backtest(first, 1, scope.quarters);
    let mut backtests = BTreeMap::from([(1, next_day)]);
    for day in scope.days.clone() {
        let forecast = forecaster.day(day, &mut warnings)?;
        let ahead = if scope.is_summary { 1 } else { tested_days_ahead(forecast.days_ahead) };
        let own = backtests.entry(ahead);
        let own = own.or_insert_with(|| forecaster.backtest(first, ahead, scope.quarters));
        builder.add_day(&forecast, Spread::new(next_day, *own, forecast.days_ahead))?;
    }

    if scope.request.aht_seconds.is_some() {
        warnings.remove(Warning::NoHandleTime);
    }
    if !scope.coverage.is_empty() && centre.members(queue).any(|agent| agent.queues.len() > 1) {
        warnings.flag(Warning::SharedAgents);
    }
    let furthest = backtests.range(2..).next_back().and_then(|(_, backtest)| backtest.accuracy);
    let accuracy = next_day.accuracy.into_iter().chain(furthest).collect();
    Ok(Forecast { accuracy, warnings: warnings.into_messages(), ..builder.plan })
}

impl PlanBuilder<'_> {
    fn add_day(&mut self, forecast: &DayForecast, spread: Spread) -> Result<(), String> {
        let (day, history, size) = (forecast.day, self.history, self.scope.quarters);
        let coverage = self.scope.coverage.get(&day).and_then(|queues| queues.get(&self.queue));
        let mut coverage_by_interval = coverage.map(|planned| planned.chunks(size));
        let work = self.work_of(&forecast.quarters);

        let (mut needed, mut planned, mut understaffed, mut arrived) = (0.0, 0.0, 0.0, None);
        for (quarters, work) in forecast.quarters.chunks(size).zip(work.chunks(size)) {
            let (start_ms, count) = (quarters[0].start_ms, quarters.len() as f64);
            let aht_seconds =
                self.scope.request.aht_seconds.map_or(quarters[0].aht_seconds, f64::from);
            let demand = demand(quarters, work, aht_seconds);
            if demand.is_some_and(|it| it.calls_per_second * it.aht_seconds > LOAD_MAX) {
                return Err(format!(
                    "its calls and handle times would need more than {LOAD_MAX} agents; check their units"
                ));
            }
            let agents_needed = demand.map_or(0, |demand| self.rules.agents_needed(demand));
            let agents = coverage_by_interval.as_mut().and_then(Iterator::next);
            let agents = agents.map(|counts| mean_while_open(quarters, counts));

            let hours = count / 4.0;
            needed += hours * f64::from(agents_needed);
            planned += hours * agents.unwrap_or(0.0);
            understaffed += hours * (f64::from(agents_needed) - agents.unwrap_or(0.0)).max(0.0);
            if self.scope.is_summary {
                continue;
            }

            let end_ms = start_ms + quarters.len() as u64 * QUARTER_MS;
            let actual_calls = history.actual_calls(day, start_ms..end_ms);
            arrived = actual_calls.map(|calls| calls + arrived.unwrap_or(0.0)).or(arrived);
            let calls = round(total_calls(quarters), 1);
            let (calls_low, calls_high) = spread.range(calls);
            let service_level =
                demand.zip(agents).map(|(it, agents)| self.rules.service_level(it, agents));
            self.plan.intervals.push(ForecastInterval {
                start: history.calendar.format(start_ms),
                calls,
                calls_low,
                calls_high,
                actual_calls: actual_calls.map(|calls| round(calls, 2)),
                aht_seconds: round(aht_seconds, 0),
                agents_needed,
                agents_planned: agents.map(|agents| round(agents, 1)),
                service_level: service_level.map(|level| round(level, 3)),
            });
        }

        self.plan.days.push(ForecastDay {
            date: date(day).to_string(),
            calls: round(total_calls(&forecast.quarters), 1),
            actual_calls: arrived.map(|calls| round(calls, 1)),
            hours_needed: needed,
            hours_planned: coverage.map(|_| round(planned, 1)),
            hours_understaffed: coverage.map(|_| round(understaffed, 1)),
            holiday: history.is_holiday(day),
            day_override: history.overrides.get(&day).map(DayOverride::to_message),
            intraday_correction_percent: forecast
                .intraday_factor
                .map(|it| round(100.0 * (it - 1.0), 1)),
        });
        Ok(())
    }

    /// Returns the contacts to handle in each quarter hour of a day. Messages from outside business
    /// hours are spread over the open time that follows, up to the end of that day.
    fn work_of(&mut self, quarters: &[Quarter]) -> Vec<f64> {
        let mut open_left = quarters.iter().filter(|quarter| quarter.is_open).count();
        let mut work = vec![0.0; quarters.len()];
        for (contacts, quarter) in work.iter_mut().zip(quarters) {
            if quarter.is_open {
                let carried = self.backlog / open_left as f64;
                *contacts = quarter.calls + carried;
                self.backlog -= carried;
                open_left -= 1;
            } else {
                self.backlog += quarter.calls;
            }
        }
        work
    }
}

/// Returns the demand in the open part of an interval, unless its contacts round to zero.
fn demand(quarters: &[Quarter], work: &[f64], aht_seconds: f64) -> Option<Demand> {
    let calls_per_second = mean_while_open(quarters, work) / (QUARTER_MS / 1_000) as f64;
    (round(work.iter().sum(), 1) > 0.0).then_some(Demand { calls_per_second, aht_seconds })
}

/// Returns the mean of an interval's open quarter hours, or of all if none is open.
fn mean_while_open(quarters: &[Quarter], values: &[f64]) -> f64 {
    let is_closed = quarters.iter().all(|quarter| !quarter.is_open);
    let counted =
        || quarters.iter().zip(values).filter(|(quarter, _)| quarter.is_open || is_closed);
    ratio(counted().map(|(_, value)| value).sum(), counted().count() as f64).unwrap_or(0.0)
}
