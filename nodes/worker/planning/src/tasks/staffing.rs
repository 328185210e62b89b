//! Adds the needed and the planned agents to forecasts. It reads the queues that they are linked with,
//! also those that the user may not see, and names only the visible ones.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    ops::Range,
    sync::Arc,
};

use api_types::v1::{Forecast, GetForecastRequest};
use history_db::{Error, planning::Shift};

use super::{Context, STEPS, compute, inputs::Backtests};
use crate::{
    calendar::Day,
    centre::{Centre, QueueIndex},
    forecast::{
        Forecaster,
        warnings::{Warning, Warnings},
    },
    staffing::{
        StaffingRules,
        linked::{IntervalStaff, LinkedQueues},
        plan::{self, PlanScope},
        roster,
        sampling::{Effort, Outcomes, Sampler},
        workload::Workload,
    },
};

/// The most queues that a plan names as linked.
const NAMES_MAX: usize = 20;
/// A day without shifts is part of a roster if there are some within this many days on both sides.
const ROSTER_GAP_DAYS: Day = 6;
/// The most [`Effort`] for one request. Above it, the service level comes from the formula.
const EFFORT_MAX: f64 = 75_000_000.0;

/// The shifts that start on the day before a day, on that day, and on the next.
type NearbyShifts = [Arc<Vec<Shift>>; 3];

/// Where a plan's service level comes from.
#[derive(Clone, Copy)]
enum Method {
    Formula,
    Sampling(Effort),
    /// Sampling would be better, but would take too long.
    RoughFormula,
}

impl Context {
    /// Staffs the plans of some queues. Unless they are summaries, there is only one.
    pub(super) async fn staff(
        &self,
        centre: &Arc<Centre>,
        scope: &Arc<PlanScope>,
        queues: Vec<(QueueIndex, &mut Forecast, Workload)>,
    ) -> Result<(), Error> {
        let mut plans = BTreeMap::new();
        let mut workloads = BTreeMap::new();
        for (queue, plan, workload) in queues {
            self.name_linked_queues(centre, queue, plan);
            plans.insert(queue, plan);
            workloads.insert(queue, workload);
        }
        let mut all = Vec::new();
        while let Some(&queue) = workloads.keys().next() {
            all.push(Arc::new(self.link(centre, queue, &scope.days, &mut workloads).await?));
        }

        let mut warnings = Warnings::default();
        let only = plans.keys().next().zip(all.first()).filter(|_| !scope.is_summary);
        let observed = only.map(|(queue, linked)| linked.position(*queue));
        let mut method = Method::Formula;
        if let Some((_, linked)) = only {
            self.warn_of_missing_forecasts(linked, &mut warnings);
            method = self.choose_method(linked, &scope.days).await?;
        }

        let mut shifts = NearbyShifts::default();
        for (day, shifts) in (scope.days.start - 1..).zip(&mut shifts[1..]) {
            *shifts = Arc::new(self.store.shifts_on(day).await?);
        }
        let mut rosters = BTreeMap::new();
        let mut first_interval = 0;
        for (index, day) in scope.days.clone().enumerate() {
            shifts.rotate_left(1);
            shifts[2] = Arc::new(self.store.shifts_on(day + 1).await?);
            let planned = self.planned_groups(centre, &all, day, &shifts[1], &mut rosters).await?;
            let is_planned = planned.first() == Some(&true);
            let period = self.calendar.period(day..day + 1);

            let groups = all.iter().cloned().zip(planned).collect();
            let mut staff =
                staff_day(groups, &period, scope.quarters, shifts.clone(), observed).await?;
            match observed.filter(|_| is_planned).map(|observed| (observed, method)) {
                None | Some((_, Method::Formula)) => {}
                Some((_, Method::RoughFormula)) => warnings.flag(Warning::RoughServiceLevel),
                Some((observed, Method::Sampling(effort))) => {
                    let outcomes =
                        sample(&all[0], observed, &period, &shifts, scope, effort).await?;
                    set_service_levels(&mut staff[observed].1, &outcomes, scope.quarters);
                }
            }

            for (queue, intervals) in &staff {
                let Some(plan) = plans.get_mut(queue) else { continue };
                plan::add_staff(plan, index, first_interval, intervals);
            }
            first_interval += staff.first().map_or(0, |(_, intervals)| intervals.len());
        }

        if let Some(plan) = plans.values_mut().next() {
            plan.warnings.extend(warnings.into_messages());
        }
        Ok(())
    }

    /// Returns for each group of linked queues whether a day is planned. An empty day within its agents'
    /// roster is unstaffed, but one beyond that is not planned yet. `rosters` remembers the groups that
    /// have shifts on each day.
    async fn planned_groups(
        &self,
        centre: &Centre,
        all: &[Arc<LinkedQueues>],
        day: Day,
        shifts: &[Shift],
        rosters: &mut BTreeMap<Day, BTreeSet<QueueIndex>>,
    ) -> Result<Vec<bool>, Error> {
        let group_of = |agent: &String| {
            Some(centre.linked_queues(*centre.agents.get(agent)?.queues.first()?)[0])
        };
        let staffed = BTreeSet::from_iter(shifts.iter().filter_map(|it| group_of(&it.agent)));
        let groups = all.iter().map(|linked| linked.queues()[0]);
        let is_all_staffed = groups.clone().all(|group| staffed.contains(&group));
        rosters.insert(day, staffed);

        for nearby in (day - ROSTER_GAP_DAYS..=day + ROSTER_GAP_DAYS).filter(|_| !is_all_staffed) {
            if let Entry::Vacant(entry) = rosters.entry(nearby) {
                let agents = self.store.agents_with_shifts(nearby).await?;
                entry.insert(agents.iter().filter_map(group_of).collect());
            }
        }
        let is_planned = |group| {
            let sides = [day - ROSTER_GAP_DAYS..=day, day..=day + ROSTER_GAP_DAYS];
            sides.into_iter().all(|days| rosters.range(days).any(|(_, it)| it.contains(&group)))
        };
        Ok(groups.map(is_planned).collect())
    }

    /// Links a queue with those that share its agents. Their workloads are taken out of `known`, or
    /// else forecast.
    pub(super) async fn link(
        &self,
        centre: &Arc<Centre>,
        queue: QueueIndex,
        days: &Range<Day>,
        known: &mut BTreeMap<QueueIndex, Workload>,
    ) -> Result<LinkedQueues, Error> {
        let mut workloads = Vec::new();
        for &other in centre.linked_queues(queue) {
            let workload = match known.remove(&other) {
                Some(workload) => Some(workload),
                None => self.workload(centre, other, days).await?.ok().map(|(it, _)| it),
            };
            workloads.push(workload.unwrap_or_else(|| {
                let request = GetForecastRequest::default();
                Workload::unknown(StaffingRules::new(centre, other, &request, None))
            }));
        }
        let centre = Arc::clone(centre);
        compute(&STEPS, move || LinkedQueues::new(centre, queue, workloads)).await
    }

    /// Returns a queue's workload under its own settings, or says why it has no forecast.
    pub(super) async fn workload(
        &self,
        centre: &Arc<Centre>,
        queue: QueueIndex,
        days: &Range<Day>,
    ) -> Result<Result<(Workload, Warnings), String>, Error> {
        let history = self.history(&centre.queues[queue], days, Backtests::None).await?;
        let centre = Arc::clone(centre);
        let days = days.clone();
        let forecast = move || {
            let patience = history.patience_seconds(days.start);
            let rules =
                StaffingRules::new(&centre, queue, &GetForecastRequest::default(), patience);
            let mut forecaster = Forecaster::new(&history);
            let mut warnings = Warnings::default();
            let mut quarters = Vec::new();
            for day in days.clone() {
                quarters.extend(forecaster.day(day, &mut warnings)?.quarters);
            }
            Ok((Workload::around(&mut forecaster, &days, quarters, rules, None)?, warnings))
        };
        compute(&STEPS, forecast).await
    }

    pub(super) fn warn_of_missing_forecasts(&self, linked: &LinkedQueues, warnings: &mut Warnings) {
        for queue in linked.without_forecast() {
            warnings.add(Warning::QueueWithoutForecast, self.visible_name(linked.centre(), queue));
        }
    }

    fn name_linked_queues(&self, centre: &Centre, queue: QueueIndex, plan: &mut Forecast) {
        let others = centre.linked_queues(queue).iter().filter(|other| **other != queue);
        plan.planned_with_count = others.clone().count() as u32;
        let names = others.filter_map(|other| self.visible_name(centre, *other));
        plan.planned_with = names.take(NAMES_MAX).cloned().collect();
    }

    fn visible_name<'a>(&self, centre: &'a Centre, queue: QueueIndex) -> Option<&'a String> {
        Some(&centre.queues[queue].document.name).filter(|name| self.visible_queues.contains(name))
    }

    async fn choose_method(
        &self,
        linked: &Arc<LinkedQueues>,
        days: &Range<Day>,
    ) -> Result<Method, Error> {
        if linked.is_plain_queue() {
            return Ok(Method::Formula);
        }
        let periods = Vec::from_iter(days.clone().map(|day| self.calendar.period(day..day + 1)));
        let linked = Arc::clone(linked);
        let choose = move || {
            let effort = Effort::new(&linked);
            let total: f64 = periods.iter().map(|day| effort.of_day(linked.contacts(day))).sum();
            if total > EFFORT_MAX { Method::RoughFormula } else { Method::Sampling(effort) }
        };
        compute(&STEPS, choose).await
    }
}

/// Returns the intervals of all queues on a day. Each group comes with whether its day is planned.
async fn staff_day(
    groups: Vec<(Arc<LinkedQueues>, bool)>,
    day: &Range<u64>,
    size: usize,
    [before, own, _]: NearbyShifts,
    observed: Option<usize>,
) -> Result<Vec<(QueueIndex, Vec<IntervalStaff>)>, Error> {
    let day = day.clone();
    let staff = move || {
        let duties = groups.first().map(|(linked, _)| {
            roster::duties(linked.centre(), before.iter().chain(own.iter()), &day)
        });
        let staff = groups.iter().flat_map(|(linked, is_planned)| {
            let lists = duties.as_ref().filter(|_| *is_planned);
            let duties = lists.map(|lists| &lists[linked.queues()[0]][..]);
            linked.queues().iter().copied().zip(linked.staff_day(&day, size, duties, observed))
        });
        staff.collect()
    };
    compute(&STEPS, staff).await
}

/// Plays a day in steps that are short enough for tenants to take turns.
async fn sample(
    linked: &Arc<LinkedQueues>,
    observed: usize,
    day: &Range<u64>,
    shifts: &NearbyShifts,
    scope: &PlanScope,
    effort: Effort,
) -> Result<Vec<Outcomes>, Error> {
    let contacts = linked.contacts(day);
    let runs = effort.runs(contacts);
    let runs_per_step = effort.runs_per_step(contacts);

    let linked = Arc::clone(linked);
    let day = day.clone();
    let shifts = shifts.clone();
    let concurrency = scope.request.concurrency;
    let prepare = move || {
        let shifts = shifts.iter().flat_map(|shifts| shifts.iter());
        let duties = roster::duties(linked.centre(), shifts, &roster::with_next_day(&day));
        Arc::new(Sampler::new(&linked, observed, day, &duties[linked.queues()[0]], concurrency))
    };
    let sampler = compute(&STEPS, prepare).await?;

    let mut totals = Vec::new();
    for first in (0..runs).step_by(runs_per_step as usize) {
        let sampler = Arc::clone(&sampler);
        let step = first..runs.min(first + runs_per_step);
        let outcomes = compute(&STEPS, move || sampler.play(step)).await?;
        totals.resize(outcomes.len(), Outcomes::default());
        totals.iter_mut().zip(&outcomes).for_each(|(total, it)| total.add(it));
    }
    Ok(totals)
}

/// Replaces the formula's service levels. An interval in which no contact arrived has none.
fn set_service_levels(intervals: &mut [IntervalStaff], outcomes: &[Outcomes], size: usize) {
    for (interval, quarters) in intervals.iter_mut().zip(outcomes.chunks(size)) {
        interval.service_level = interval.service_level.and(Outcomes::service_level(quarters));
    }
}
