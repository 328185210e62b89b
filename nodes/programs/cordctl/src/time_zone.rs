//! The time zone in which cordctl displays times: `TZ`, otherwise the system's zone,
//! otherwise UTC. JSON output does not use it.
//!
//! UTC offsets come from the `config` crate, as they do for schedules. Only the zone's name is
//! read from the system.

use std::{env, fs, path::Path, sync::LazyLock};

pub use config::TimeZone;

use crate::time_formats::format_ms;

/// Path of the symbolic link whose target names the system's time zone.
const LOCALTIME_PATH: &str = "/etc/localtime";
const TIMEZONE_PATH: &str = "/etc/timezone";
const UTC: &str = "UTC";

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
    LOCAL.name()
}

/// Formats Unix milliseconds as a date and time in the user's time zone.
pub fn format_timestamp(ms: u64) -> String {
    format_in_zone(&LOCAL, ms)
}

fn format_in_zone(zone: &TimeZone, ms: u64) -> String {
    format_ms(zone.to_local_ms(ms), "%Y-%m-%d %H:%M:%S")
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time_formats::MS_PER_SECOND;

    #[test]
    fn times_use_the_offset_in_effect_at_that_time() {
        let berlin = TimeZone::from_name("Europe/Berlin").expect("the time zone is known");
        assert_eq!(format_in_zone(&berlin, 1_700_000_000_000), "2023-11-14 23:13:20");
        assert_eq!(format_in_zone(&berlin, 1_690_000_000_000), "2023-07-22 06:26:40");
        assert_eq!(format_in_zone(&TimeZone::utc(), 1_700_000_000_000), "2023-11-14 22:13:20");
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
