//! Resolves a calendar's time zones, from the IANA database or from its `VTIMEZONE` components (RFC
//! 5545 section 3.6.5), and converts times between them.

use std::{collections::BTreeMap, rc::Rc};

use super::{
    WorkBudget,
    civil_days::{DAY, year_start},
    content_lines::{Component, Property},
    date_values::{DateValue, TimeForm, parse_offset},
    recurrence_rule::{ExpansionBounds, RecurrenceRule},
};
use config::TimeZone;

/// The work of compiling one IANA time zone, in the steps of a [`WorkBudget`].
const IANA_ZONE_STEPS: usize = 50_000;
/// The work of parsing one date, in the steps of a [`WorkBudget`].
const DATE_STEPS: usize = 10;

/// The time zones of one `VCALENDAR`.
pub(super) struct CalendarZones<'a> {
    /// The zone that the calendar declares in `X-WR-TIMEZONE`, or else the contact centre's zone.
    home: Rc<TimeZone>,
    centre: Rc<TimeZone>,
    definitions: BTreeMap<String, &'a Component<'a>>,
    /// The zones that have been looked up, by `TZID`. `None` means that the zone is unknown.
    resolved: BTreeMap<String, Option<Rc<TimeZone>>>,
}

impl<'a> CalendarZones<'a> {
    pub(super) fn new(
        calendar: &'a Component<'a>,
        centre: &Rc<TimeZone>,
        budget: &mut WorkBudget,
    ) -> Result<Self, String> {
        let definitions = calendar.children.iter().filter(|child| child.is("VTIMEZONE"));
        let definitions =
            definitions.filter_map(|zone| Some((zone.property("TZID")?.text(), zone))).collect();
        let (home, centre) = (centre.clone(), centre.clone());
        let mut zones = Self { home, centre, definitions, resolved: BTreeMap::new() };
        // Google declares UTC for calendars that have no time zone.
        if let Some(name) = calendar.property("X-WR-TIMEZONE").filter(|name| !name.is("UTC"))
            && let Some(home) = zones.resolve(name.value, budget)?
        {
            zones.home = home;
        }
        Ok(zones)
    }

    /// Parses `text`, which is the value of `property` or one of its items.
    pub(super) fn parse(
        &mut self,
        property: &Property<'a>,
        text: &str,
        budget: &mut WorkBudget,
    ) -> Result<DateValue, String> {
        budget.spend(DATE_STEPS + property.zone.as_deref().map_or(0, str::len) / 16)?;
        let mut value = parse_date(property, text)?;
        if matches!(value.form, TimeForm::Floating)
            && let Some(name) = &property.zone
        {
            let zone = self.resolve(name, budget)?;
            value.form = TimeForm::ZonedDateTime(zone.unwrap_or_else(|| self.centre.clone()));
        }
        Ok(value)
    }

    /// Returns the clock time of `value` on another clock.
    pub(super) fn convert(&self, value: &DateValue, to: &TimeForm) -> i64 {
        let unix = match (&value.form, to) {
            (TimeForm::Date | TimeForm::Floating, _)
            | (TimeForm::ZonedDateTime(_), TimeForm::Date) => {
                return value.clock;
            }
            (TimeForm::ZonedDateTime(from), TimeForm::ZonedDateTime(to))
                if Rc::ptr_eq(from, to) =>
            {
                return value.clock;
            }
            // Programs that must write a date as a UTC time append either 000000Z or 235959Z to it,
            // unless they convert local midnight.
            (TimeForm::Utc, TimeForm::Date) if (value.clock + 1).rem_euclid(DAY) <= 1 => {
                return value.clock;
            }
            (TimeForm::Utc, _) => value.clock,
            (TimeForm::ZonedDateTime(zone), _) => zone.to_unix_seconds(value.clock),
        };
        match to {
            TimeForm::Utc => unix,
            TimeForm::ZonedDateTime(zone) => unix + zone.offset(unix),
            TimeForm::Date | TimeForm::Floating => unix + self.home.offset(unix),
        }
    }

    /// Returns the clocks on which an event in `form` may last from midnight to midnight.
    pub(super) fn day_clocks(&self, form: &TimeForm) -> impl Iterator<Item = TimeForm> + use<> {
        let own = (!matches!(form, TimeForm::Utc)).then(|| form.clone());
        own.into_iter().chain([self.centre.clone(), self.home.clone()].map(TimeForm::ZonedDateTime))
    }

    /// Returns the names of the zones that were used but are not defined.
    pub(super) fn unknown_names(&self) -> Vec<&String> {
        self.resolved.iter().filter(|(_, zone)| zone.is_none()).map(|(name, _)| name).collect()
    }

    /// Looks up a zone. The IANA database takes precedence, because the definitions in files are
    /// often outdated or cover only a few years.
    fn resolve(
        &mut self,
        name: &str,
        budget: &mut WorkBudget,
    ) -> Result<Option<Rc<TimeZone>>, String> {
        if let Some(known) = self.resolved.get(name) {
            return Ok(known.clone());
        }
        budget.spend(IANA_ZONE_STEPS)?;
        let zone = match (TimeZone::from_name(name), self.definitions.get(name)) {
            (None, Some(definition)) => compile_definition(name, definition, budget)?,
            (zone, _) => zone,
        };
        Ok(self.resolved.entry(name.to_owned()).or_insert(zone.map(Rc::new)).clone())
    }
}

/// Compiles a `VTIMEZONE` into a table of offset changes. Returns `None` if it defines no offset.
fn compile_definition(
    name: &str,
    definition: &Component<'_>,
    budget: &mut WorkBudget,
) -> Result<Option<TimeZone>, String> {
    let mut transitions = Vec::new();
    for observance in &definition.children {
        let offset = |name| parse_offset(observance.property(name)?.value);
        let (Some(start), Some(from), Some(to)) =
            (observance.property("DTSTART"), offset("TZOFFSETFROM"), offset("TZOFFSETTO"))
        else {
            continue;
        };
        let start = parse_date(start, start.value)?;
        let mut onsets = vec![start.clock];
        for property in observance.all("RDATE") {
            for item in property.items() {
                budget.spend(DATE_STEPS)?;
                onsets.push(parse_date(property, item)?.clock);
            }
        }
        for property in observance.all("RRULE") {
            let rule = RecurrenceRule::parse(property.value).map_err(|why| property.error(&why))?;
            let until = rule.until.as_ref().map(|until| until.clock + from.max(0));
            let range = 0..year_start(i64::from(*config::limits::YEAR.end()) + 1) * DAY;
            let bounds = ExpansionBounds { start: &start, counts_start: true, until, range };
            onsets.extend(rule.expand(&bounds, budget)?.starts);
        }
        transitions.extend(onsets.into_iter().map(|clock| (clock - from, to)));
    }
    transitions.sort_unstable();
    Ok(TimeZone::from_transitions(name, transitions))
}

fn parse_date(property: &Property<'_>, text: &str) -> Result<DateValue, String> {
    DateValue::parse(text)
        .ok_or_else(|| property.error("not a valid date; write it as 20261225 or 20261225T000000"))
}
