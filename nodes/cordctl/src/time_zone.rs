//! The time zone in which cordctl displays and parses times: `TZ`, otherwise the system's zone,
//! otherwise UTC. JSON output does not use it.
//!
//! UTC offsets come from the `config` crate, as they do for schedules. Only the zone's name is
//! read from the system.

use std::{env, fs, path::Path, sync::LazyLock};

use proto::v1::{Document, Schedule, document};

use crate::time_formats::{DAY_SECONDS, MS_PER_SECOND, format_ms};

/// Path of the symbolic link whose target names the system's time zone.
const LOCALTIME_PATH: &str = "/etc/localtime";
const TIMEZONE_PATH: &str = "/etc/timezone";
const UTC: &str = "UTC";

/// A time zone and its history of UTC offsets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TimeZone {
    name: String,
    /// Offset in seconds east of UTC before the first transition.
    initial_offset: i64,
    /// Transitions in ascending order, as (Unix seconds, new offset).
    transitions: Vec<(i64, i64)>,
}

static LOCAL: LazyLock<TimeZone> = LazyLock::new(|| match env::var("TZ") {
    Ok(name) => TimeZone::from_name(iana_name(&name)).unwrap_or_else(|| {
        eprintln!(
            "cordctl: TZ={name:?} is not a known IANA time zone, such as Europe/Berlin; using UTC"
        );
        TimeZone::utc()
    }),
    Err(_) => system_zone().unwrap_or_else(TimeZone::utc),
});

/// Returns the user's time zone.
pub fn local() -> &'static TimeZone {
    &LOCAL
}

/// Returns the name of the user's time zone.
pub fn name() -> &'static str {
    &LOCAL.name
}

/// Formats Unix milliseconds as a date and time in the user's time zone.
pub fn format_timestamp(ms: u64) -> String {
    LOCAL.format_timestamp(ms)
}

fn system_zone() -> Option<TimeZone> {
    let link = fs::read_link(LOCALTIME_PATH).ok();
    let linked = link
        .as_deref()
        .and_then(Path::to_str)
        .and_then(|path| TimeZone::from_name(iana_name(path)));
    linked.or_else(|| TimeZone::from_name(fs::read_to_string(TIMEZONE_PATH).ok()?.trim()))
}

/// Extracts the IANA name from a value such as `:/usr/share/zoneinfo/Europe/Berlin`. An empty value
/// means UTC, as in libc.
fn iana_name(name: &str) -> &str {
    let name = name.trim_start_matches(':');
    let name = name.rsplit_once("zoneinfo/").map_or(name, |(_, name)| name);
    let name = name.trim_start_matches("posix/");
    if name.is_empty() { UTC } else { name }
}

impl TimeZone {
    /// Returns the UTC time zone.
    pub fn utc() -> Self {
        Self { name: UTC.to_owned(), initial_offset: 0, transitions: Vec::new() }
    }

    /// Looks up a time zone by its IANA name.
    pub fn from_name(name: &str) -> Option<Self> {
        if [UTC, "Etc/UTC", "UTC0"].contains(&name) {
            return Some(Self::utc());
        }
        let schedule = Schedule { zone: name.to_owned(), ..Schedule::default() };
        let schedule_document =
            Document { kind: Some(document::Kind::Schedule(schedule)), ..Document::default() };
        let Some(document::Kind::Zone(zone)) = config::time_zones(&[schedule_document]).pop()?.kind
        else {
            return None;
        };
        let transitions = zone
            .changes
            .iter()
            .map(|change| (change.at_seconds, change.offset_seconds.into()))
            .collect();
        Some(Self {
            name: zone.name,
            initial_offset: zone.first_offset_seconds.into(),
            transitions,
        })
    }

    /// Creates a time zone from transitions in ascending order, given as (Unix seconds, new offset).
    /// Returns `None` if there are none.
    pub(crate) fn from_transitions(name: &str, transitions: Vec<(i64, i64)>) -> Option<Self> {
        let initial_offset = transitions.first()?.1;
        Some(Self { name: name.to_owned(), initial_offset, transitions })
    }

    /// Returns the offset in seconds east of UTC at the given Unix time.
    pub(crate) fn offset(&self, at: i64) -> i64 {
        let known = self.transitions.partition_point(|(from, _)| *from <= at);
        known.checked_sub(1).map_or(self.initial_offset, |last| self.transitions[last].1)
    }

    /// Converts Unix milliseconds to local wall-clock milliseconds since 1970.
    pub fn to_local_ms(&self, ms: u64) -> u64 {
        let seconds = i64::try_from(ms / MS_PER_SECOND).unwrap_or(i64::MAX);
        ms.saturating_add_signed(self.offset(seconds) * MS_PER_SECOND as i64)
    }

    /// Converts a local time, given as wall-clock seconds since 1970, to Unix seconds.
    ///
    /// If daylight saving makes the time occur twice, the first occurrence is used. If a one-hour
    /// clock change skips it, 02:30 is treated as 03:30.
    pub fn to_unix_seconds(&self, clock: i64) -> i64 {
        let to_unix = |offset: i64| clock - offset;
        let (early, late) =
            (to_unix(self.offset(clock - DAY_SECONDS)), to_unix(self.offset(clock + DAY_SECONDS)));
        let matches_clock = |at: i64| at + self.offset(at) == clock;
        if !matches_clock(early) && matches_clock(late) { late } else { early }
    }

    fn format_timestamp(&self, ms: u64) -> String {
        format_ms(self.to_local_ms(ms), "%Y-%m-%d %H:%M:%S")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_use_the_offset_in_effect_at_that_time() {
        let berlin = TimeZone::from_name("Europe/Berlin").expect("the time zone is known");
        assert_eq!(berlin.format_timestamp(1_700_000_000_000), "2023-11-14 23:13:20");
        assert_eq!(berlin.format_timestamp(1_690_000_000_000), "2023-07-22 06:26:40");
        assert_eq!(TimeZone::utc().format_timestamp(1_700_000_000_000), "2023-11-14 22:13:20");
        assert_eq!(TimeZone::from_name("Europe/Nowhere"), None);
    }

    #[test]
    fn ambiguous_times_resolve_early_and_skipped_times_move_forward() {
        let berlin = TimeZone::from_name("Europe/Berlin").expect("the time zone is known");
        // The test times are daylight saving transitions in Berlin: 2024-03-31 02:30 was skipped,
        // and 2024-10-27 02:30 occurred twice.
        assert_eq!(
            berlin.to_local_ms(berlin.to_unix_seconds(1_711_852_200) as u64 * MS_PER_SECOND)
                / MS_PER_SECOND,
            1_711_852_200 + 3600
        );
        assert_eq!(berlin.to_unix_seconds(1_729_996_200), 1_729_996_200 - 7200);
        for clock in (1_577_900_000..1_800_000_000).step_by(40_000) {
            let at = berlin.to_unix_seconds(clock);
            assert!(
                berlin.to_local_ms(at as u64 * MS_PER_SECOND) / MS_PER_SECOND >= clock as u64,
                "{clock}"
            );
        }
    }

    #[test]
    fn zone_can_be_given_as_a_zoneinfo_path() {
        let names = [
            ":Europe/Berlin",
            "/usr/share/zoneinfo/Europe/Berlin",
            "../usr/share/zoneinfo/posix/Europe/Berlin",
        ];
        assert!(names.iter().all(|name| iana_name(name) == "Europe/Berlin"));
        assert_eq!(iana_name(""), UTC);
    }
}
