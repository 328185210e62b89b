//! Parses and prints Schedule and Calendar documents: business hours by weekday, date and season.

use std::collections::BTreeSet;

use api_types::v1::{Calendar, DateHours, Document, Hours, Schedule, Season, document::Kind};
use cluster_version::Feature;

use crate::values::date_parser::{DATE_ALLOWED, SEASON_ALLOWED};
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::YamlFieldReader,
    yaml_tree::{YamlEntry, YamlNode, YamlValue},
    yaml_value_readers::{read_entries, read_one_or_more, read_text},
};
use crate::{
    limits,
    values::{date_parser, time_syntax, time_zones},
};

pub(crate) const WEEKLY_ALLOWED: &str =
    "days and hours, such as mon-fri 09:00-17:30 or sat,sun 22:00-06:00";
const DAILY_ALLOWED: &str = "closed, or hours such as 09:00-17:30";

/// Parses a business hours schedule. Its own special dates take precedence over those of the
/// holiday calendars that it includes.
pub(crate) fn parse_schedule(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Schedule {
    let mut schedule =
        Schedule { name, zone: parse_zone(fields, diagnostics), ..Schedule::default() };
    if let Some(node) = fields.require("hours", WEEKLY_ALLOWED, diagnostics) {
        schedule.hours = parse_hours(node, "hours", true, diagnostics);
    }
    fields.field_group(1, &mut schedule, diagnostics);
    schedule.dates = parse_dates(fields, diagnostics);
    if let Some(node) = fields.take("seasons", diagnostics) {
        for (path, YamlEntry { key, line, node }) in
            read_entries(node, "seasons", limits::SEASONS_MAX, diagnostics)
        {
            let hours = parse_hours(node, &path, true, diagnostics);
            match date_parser::parse_season(&key) {
                Ok(season) => {
                    if let Some(other) =
                        schedule.seasons.iter().find(|other| overlap(other, &season))
                    {
                        let message = format_args!(
                            "the season overlaps the season {}",
                            date_parser::format_season(other)
                        )
                        .to_string();
                        diagnostics.report(
                            line,
                            &path,
                            message,
                            "seasons whose date ranges do not overlap",
                        );
                    }
                    schedule.seasons.push(Season { hours, ..season });
                }
                Err(problem) => {
                    diagnostics.report_input(line, &path, &key, problem, SEASON_ALLOWED)
                }
            }
        }
        schedule.seasons.sort_by_key(|season| (season.from_month, season.from_day));
    }
    schedule
}

/// Parses a `Calendar` document, which lists holidays and other dates that several schedules share.
pub(crate) fn parse_calendar(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Calendar {
    Calendar { name, dates: parse_dates(fields, diagnostics) }
}

/// Parses special dates, such as holidays, with their opening hours. The result is sorted by
/// precedence: single days come before date ranges, and dates in a specific year before those that
/// recur every year.
fn parse_dates(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<DateHours> {
    let (mut dates, mut seen) = (Vec::new(), BTreeSet::new());
    let Some(node) = fields.take("dates", diagnostics) else { return dates };
    for (path, YamlEntry { key, line, node }) in
        read_entries(node, "dates", limits::DATES_MAX, diagnostics)
    {
        let hours = parse_hours(node, &path, false, diagnostics);
        match date_parser::parse_date(&key) {
            Ok(date) if !seen.insert(date_parser::format_date(&date)) => {
                diagnostics.report(
                    line,
                    &path,
                    "the same date is already listed in another format",
                    "each day once",
                );
            }
            Ok(date) => dates.push(DateHours { hours, ..date }),
            Err(problem) => diagnostics.report_input(line, &path, &key, problem, DATE_ALLOWED),
        }
    }
    dates.sort_by_key(|date| {
        let (from, to) = ((date.month, date.day), (date.to_month, date.to_day));
        (
            date.to_month > 0,
            date.year == 0,
            date.year,
            from,
            to,
            date.feast,
            date.feast_days,
            date.weekday,
            date.occurrence,
        )
    });
    dates
}

/// Prints a Schedule document as YAML.
pub(crate) fn print_schedule(schedule: &Schedule) -> YamlMappingBuilder {
    let seasons = schedule
        .seasons
        .iter()
        .map(|season| (date_parser::format_season(season), print_hours(&season.hours)));
    YamlMappingBuilder::document("Schedule", &schedule.name)
        .text("zone", &schedule.zone)
        .with("hours", print_hours(&schedule.hours))
        .field_group(1, schedule)
        .map("dates", print_dates(&schedule.dates))
        .map("seasons", seasons)
}

/// Prints a Calendar document as YAML.
pub(crate) fn print_calendar(calendar: &Calendar) -> YamlMappingBuilder {
    YamlMappingBuilder::document("Calendar", &calendar.name)
        .map("dates", print_dates(&calendar.dates))
}

fn print_dates(dates: &[DateHours]) -> impl Iterator<Item = (String, YamlOutput)> {
    dates.iter().map(|date| (date_parser::format_date(date), print_hours(&date.hours)))
}

/// Prints opening hours. A single range is printed without a list.
pub(crate) fn print_hours(hours: &[Hours]) -> YamlOutput {
    match hours {
        [] => YamlOutput::text("closed"),
        [range] => YamlOutput::Text(time_syntax::format_hours(range)),
        _ => YamlOutput::List(
            hours.iter().map(|range| YamlOutput::Text(time_syntax::format_hours(range))).collect(),
        ),
    }
}

/// Detects a schedule that omits its time zone, which older cluster versions do not allow. Returns
/// the text for the error message and the minimum cluster version, or `None` if the document is
/// acceptable.
pub(crate) fn unsupported_field(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let Some(Kind::Schedule(schedule)) = &document.kind else { return None };
    let is_new =
        schedule.zone.is_empty() && !Feature::InheritedTimeZone.is_enabled(cluster_version);
    is_new.then(|| ("omitting zone".to_owned(), Feature::InheritedTimeZone.since()))
}

/// Parses the `zone` field. Returns an empty string if the field is absent.
pub(crate) fn parse_zone(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> String {
    let Some((zone, line)) = fields.text("zone", diagnostics) else { return String::new() };
    if let Err(allowed) = time_zones::check_zone(&zone) {
        diagnostics.report_input(line, "zone", &zone, "is not a known time zone", allowed);
    }
    zone
}

/// Parses opening hours: `closed`, one time range or a list of ranges. If `weekly` is set, each
/// range starts with weekdays, as in `mon-fri 09:00-17:00`.
pub(crate) fn parse_hours(
    node: YamlNode,
    path: &str,
    weekly: bool,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<Hours> {
    if matches!(&node.value, YamlValue::Text(word) if word == "closed") {
        return Vec::new();
    }
    let allowed = if weekly { WEEKLY_ALLOWED } else { DAILY_ALLOWED };
    let (line, is_invalid) = (node.line, matches!(node.value, YamlValue::Invalid));
    let items = read_one_or_more(node, path, limits::HOURS_MAX, diagnostics);
    if items.is_empty() && !is_invalid {
        diagnostics.report(line, path, "the list of opening hours is empty", allowed);
    }
    let mut ranges = Vec::new();
    for (path, item) in items {
        let Some((text, line)) = read_text(item, &path, diagnostics) else { continue };
        match if weekly {
            time_syntax::parse_weekly_hours(&text)
        } else {
            time_syntax::parse_daily_hours(&text)
        } {
            Ok(range) => ranges.push(range),
            Err(problem) => diagnostics.report_input(line, &path, &text, problem, allowed),
        }
    }
    ranges
}

/// Returns whether two seasons (yearly date ranges) share a day. Either may wrap around the end of
/// the year.
fn overlap(left: &Season, right: &Season) -> bool {
    let within = |month: u32, day: u32, season: &Season| {
        let (from, to) = ((season.from_month, season.from_day), (season.to_month, season.to_day));
        let at = (month, day);
        if from <= to { (from..=to).contains(&at) } else { at >= from || at <= to }
    };
    within(left.from_month, left.from_day, right) || within(right.from_month, right.from_day, left)
}
