//! Learns the yearly and the monthly pattern of a queue's daily calls.
//!
//! The logarithm of the calls, without the weekdays, is split into `date_effects` and a smooth level.
//! A forecast repeats the level's movement in the same weeks of earlier years, as far as those years
//! have agreed with each other. A history without seasons therefore changes almost nothing.

use std::{array, collections::BTreeMap};

use super::{
    date_effects::DateEffects, history::QUIET_DAY_CALLS, mean, median, robust_deviation,
    series::Series,
};
use crate::{
    calendar::{Day, weekday},
    ratio,
};

/// The distances to the same day in the years from which a season is learned.
const YEARS_AGO: [Day; 4] = [365, 731, 1_096, 1_461];
/// Seasons are learned from this many days, which include the weeks before the oldest of those.
pub(crate) const SEASON_DAYS: Day = 1_560;
/// Seasons are learned again after this many days, so that most forecasts of a backtest share them.
pub(crate) const SEASON_REFIT_DAYS: Day = 28;

/// Years are compared by their changes over this many days, and aligned on this many last days.
const COMPARED_DAYS: Day = 56;
/// The correlation between years that is assumed until they overlap, and the days of overlap that
/// count as much.
const ASSUMED_CORRELATION: f64 = 0.75;
const ASSUMED_DAYS: f64 = 40.0;
/// A date is compared with the days within this distance, which make up one month.
const MONTH_RADIUS: Day = 15;
/// The level is smoothed over this distance.
const LEVEL_RADIUS: Day = 10;
/// A level needs this many days with calls within that distance, and this share of the usual calls.
/// Anything less is a stray row or a test before the queue went live, and would look like a season.
const LEVEL_DAYS_MIN: usize = 3;
const LEVEL_MIN: f64 = 0.1;
/// In the level, a day counts as deviating by at most this many standard deviations.
const OUTLIER_DEVIATIONS: f64 = 4.0;
/// Even a history without noise has no effects much smaller than this.
const DEVIATION_MIN: f64 = 0.003;

#[derive(Default)]
pub(super) struct Seasons {
    pub(super) dates: DateEffects,
    level: Series,
    /// How closely one year's changes follow those of the year before, from 0 to 1.
    correlation: f64,
    growth: Option<f64>,
}

/// The yearly season as seen from one day.
pub(super) struct YearlySeason {
    /// The distance to each earlier year, and its level in the weeks up to that day.
    years: Vec<(Day, f64)>,
    /// The share of the earlier years' movement that is expected again, from 0 to 1.
    weight: f64,
    /// The growth of the logarithm per day over the last year, if the history is that long.
    growth: Option<f64>,
}

impl Seasons {
    /// Learns from the ordinary days that had calls.
    pub(super) fn fit(totals: &BTreeMap<Day, f64>) -> Self {
        let logs = without_weekdays(totals);
        let residuals = logs.minus(&logs.moving_median(MONTH_RADIUS).moving_mean(LEVEL_RADIUS));
        let deviation = robust_deviation(residuals.values().map(f64::abs)).max(DEVIATION_MIN);
        let dates = DateEffects::fit(&residuals, deviation);

        let logs = logs.map(|day| Some(logs.get(day)? - dates.log(day)));
        let usual = logs.moving_median(LEVEL_RADIUS);
        let limit = OUTLIER_DEVIATIONS * deviation;
        let limited = logs.map(|day| {
            let nearby = (day - LEVEL_RADIUS..=day + LEVEL_RADIUS).filter_map(|it| logs.get(it));
            let is_in_service = nearby.count() >= LEVEL_DAYS_MIN;
            let usual = usual.get(day).filter(|it| is_in_service && it.exp() >= LEVEL_MIN)?;
            Some(logs.get(day)?.max(usual - limit).min(usual + limit))
        });
        let level = limited.moving_mean(LEVEL_RADIUS);

        let yearly_changes = Vec::from_iter(level.changes(YEARS_AGO[0]).values());
        let latest = median(yearly_changes.into_iter().rev().take(COMPARED_DAYS as usize));
        let growth = latest.map(|change| change / YEARS_AGO[0] as f64);
        Self { dates, correlation: correlation_of_years(&level), level, growth }
    }

    pub(super) fn yearly(&self, last_day: Day) -> YearlySeason {
        let years = YEARS_AGO.into_iter().filter_map(|distance| {
            let then = last_day - distance;
            self.level.get(then)?;
            let weeks = then + 1 - COMPARED_DAYS..=then;
            Some((distance, mean(weeks.filter_map(|day| self.level.get(day)))?))
        });
        let years: Vec<(Day, f64)> = years.collect();

        // The mean of several years is more reliable than one (the Spearman-Brown formula).
        let common = years.len() as f64 * self.correlation;
        let weight = ratio(common, common + 1.0 - self.correlation).unwrap_or(0.0);
        YearlySeason { years, weight, growth: self.growth }
    }

    /// Returns the logarithm of a day's factor in the yearly season.
    pub(super) fn yearly_log(&self, season: &YearlySeason, day: Day) -> f64 {
        let movements = || {
            let years = season.years.iter();
            years.filter_map(|(distance, base)| Some(self.level.get(day - distance)? - base))
        };
        // The median resists one unusual year, and the mean has less noise.
        let both = median(movements()).zip(mean(movements()));
        both.map_or(0.0, |(median, mean)| season.weight * f64::midpoint(median, mean))
    }
}

impl YearlySeason {
    /// Returns the part of the last weeks' trend that is expected to continue. A slope that the last
    /// year does not confirm is usually a wave, and the season already repeats earlier years' growth.
    pub(super) fn continued(&self, trend: f64) -> f64 {
        let confirmed = self.growth.map_or(trend, |it| trend.max(it.min(0.0)).min(it.max(0.0)));
        confirmed * (1.0 - self.weight)
    }

    pub(super) const fn has_whole_year(&self) -> bool {
        self.growth.is_some()
    }

    /// Returns true if more than one year has shown the season.
    pub(super) const fn is_confirmed(&self) -> bool {
        self.years.len() > 1
    }
}

/// Returns the logarithms of the calls relative to their weekday's. Quiet weekdays are left out.
fn without_weekdays(totals: &BTreeMap<Day, f64>) -> Series {
    let Some(((&first, _), (&last, _))) = totals.first_key_value().zip(totals.last_key_value())
    else {
        return Series::default();
    };
    let usual: [Option<f64>; 7] = array::from_fn(|index| {
        let days = totals.iter().filter(|(day, _)| weekday(**day) == index);
        median(days.map(|(_, calls)| *calls)).filter(|calls| *calls >= QUIET_DAY_CALLS)
    });
    let log = |day: Day| Some((totals.get(&day)? / usual[weekday(day)]?).ln());
    let logs = Series::new(first, (first..=last).map(log).collect());

    // A weekday's share of the week changes over the months.
    let residuals = logs.minus(&logs.moving_median(MONTH_RADIUS));
    logs.map(|day| {
        let nearby = (-8..=8).filter_map(|weeks| residuals.get(day + 7 * weeks));
        Some(logs.get(day)? - median(nearby)?)
    })
}

/// Returns the correlation between the level's changes and those of one year before.
fn correlation_of_years(level: &Series) -> f64 {
    let changes = level.changes(COMPARED_DAYS);
    let mut products = 0.0;
    let mut squares = 0.0;
    let mut days = 0.0;
    for (day, change) in changes.iter() {
        let Some(year_before) = changes.get(day - YEARS_AGO[0]) else { continue };
        products += change * year_before;
        squares += f64::midpoint(change.powi(2), year_before.powi(2));
        days += 1.0;
    }
    let measured = ratio(products, squares).unwrap_or(0.0);

    // A season returns to its level after a year. A step or steady growth does not.
    let growth = median(level.changes(YEARS_AGO[0]).values()).unwrap_or(0.0).abs();
    let range = level.values().fold(f64::MIN, f64::max) - level.values().fold(f64::MAX, f64::min);
    let assumed = ASSUMED_CORRELATION * (1.0 - ratio(growth, range).unwrap_or(1.0));
    ((measured * days + assumed * ASSUMED_DAYS) / (days + ASSUMED_DAYS)).clamp(0.0, 1.0)
}
