//! Tests which days an iCalendar file closes.

use std::sync::LazyLock;

use super::{
    civil_days::{DAY, date_of, year_start},
    date_values::DateValue,
    recurrence_rule::{ExpansionBounds, RecurrenceRule},
    *,
};
use crate::ImportFile;

/// Outlook's definition of central European time, which has no IANA name.
const OUTLOOK_ZONE: &str = "BEGIN:VTIMEZONE\nTZID:W. Europe Standard Time\n\
    BEGIN:STANDARD\nDTSTART:16011028T030000\nRRULE:FREQ=YEARLY;BYDAY=-1SU;BYMONTH=10\n\
    TZOFFSETFROM:+0200\nTZOFFSETTO:+0100\nEND:STANDARD\n\
    BEGIN:DAYLIGHT\nDTSTART:16010325T020000\nRRULE:FREQ=YEARLY;BYDAY=-1SU;BYMONTH=3\n\
    TZOFFSETFROM:+0100\nTZOFFSETTO:+0200\nEND:DAYLIGHT\nEND:VTIMEZONE\n";

/// Builds a calendar whose events all have the same UID. In `events`, `|` separates the properties
/// and `||` the events.
fn calendar(events: &str) -> String {
    let event =
        |lines: &str| format!("BEGIN:VEVENT\n{}\nUID:1\nEND:VEVENT\n", lines.replace('|', "\n"));
    let events: String = events.split("||").map(event).collect();
    format!("BEGIN:VCALENDAR\nVERSION:2.0\n{events}{OUTLOOK_ZONE}END:VCALENDAR\n")
}

/// Imports a file in 2026 for a contact centre in Berlin.
fn import(bytes: &[u8]) -> Result<ImportTables, String> {
    static BERLIN: LazyLock<TimeZone> =
        LazyLock::new(|| TimeZone::from_name("Europe/Berlin").expect("the time zone is known"));
    ImportFile::read("days.ics", bytes, None)?.into_tables(BERLIN.clone(), 2026)
}

fn dates(read: &ImportTables) -> Vec<&str> {
    let table = &read.tables[0];
    let first_cells = (1..table.row_count()).filter_map(|row| table.row(row).cells().next());
    first_cells.map(|(_, cell)| cell.text).collect()
}

/// Checks each calendar's closed days and its only warning, which is empty if there is none.
#[track_caller]
fn check(cases: &[(&str, &str, &str)]) {
    for (events, expected, warning) in cases {
        let read =
            import(calendar(events).as_bytes()).unwrap_or_else(|why| panic!("{events}: {why}"));
        assert_eq!(dates(&read).join(" "), *expected, "{events}");
        let warnings: Vec<_> =
            read.warnings.iter().filter(|it| !it.contains("no closed days")).collect();
        assert_eq!(warnings.len(), usize::from(!warning.is_empty()), "{events}: {warnings:?}");
        assert!(warnings.iter().all(|text| text.contains(warning)), "{events}: {warnings:?}");
        assert_eq!(read.warnings.len() > warnings.len(), expected.is_empty(), "{events}");
    }
}

/// Most cases are the examples of RFC 5545 section 3.8.5.3. Each lists the instances after the
/// start, as `MMDD` or as `YYYYMMDD` in a later year, with the time unless it is 09:00.
#[test]
fn every_rule_part_selects_the_instances_of_the_standard() {
    for (start, rule, expected) in [
        ("19970902", "FREQ=DAILY;INTERVAL=10;COUNT=5", "0912 0922 1002 1012"),
        ("19970902", "FREQ=WEEKLY;COUNT=4;WKST=SU;BYDAY=TU,TH", "0904 0909 0911"),
        ("19970805", "FREQ=WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=MO", "0810 0819 0824"),
        ("19970805", "FREQ=WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=SU", "0817 0819 0831"),
        ("19970907", "FREQ=MONTHLY;INTERVAL=2;COUNT=4;BYDAY=1SU,-1SU", "0928 1102 1130"),
        ("19970922", "FREQ=MONTHLY;COUNT=4;BYDAY=-2MO", "1020 1117 1222"),
        ("19970930", "FREQ=MONTHLY;COUNT=4;BYMONTHDAY=1,-1", "1001 1031 1101"),
        ("20070115", "FREQ=MONTHLY;BYMONTHDAY=15,30;COUNT=5", "0130 0215 0315 0330"),
        ("19970131", "FREQ=MONTHLY;COUNT=3", "0331 0531"),
        ("19970310", "FREQ=YEARLY;INTERVAL=2;COUNT=3;BYMONTH=1,2,3", "19990110 19990210"),
        ("19970101", "FREQ=YEARLY;INTERVAL=3;COUNT=4;BYYEARDAY=1,100,200", "0410 0719 20000101"),
        ("19971231", "FREQ=YEARLY;COUNT=2;BYYEARDAY=-1", "19981231"),
        ("19970519", "FREQ=YEARLY;BYDAY=20MO;COUNT=3", "19980518 19990517"),
        ("19970512", "FREQ=YEARLY;BYWEEKNO=20;BYDAY=MO;COUNT=3", "19980511 19990517"),
        ("19971229", "FREQ=YEARLY;BYWEEKNO=1;COUNT=3", "19990104 20000103"),
        ("19971228", "FREQ=YEARLY;BYWEEKNO=-1;BYDAY=SU;COUNT=3", "19990103 20000102"),
        // 2 January 1999 is in the last week of 1998.
        ("19990102", "FREQ=YEARLY;INTERVAL=2;BYWEEKNO=-1;BYDAY=SA,SU;COUNT=3", "0103 20001230"),
        ("19980213", "FREQ=MONTHLY;BYDAY=FR;BYMONTHDAY=13;COUNT=4", "0313 1113 19990813"),
        (
            "19961105",
            "FREQ=YEARLY;INTERVAL=4;BYMONTH=11;BYDAY=TU;BYMONTHDAY=2,3,4,5,6,7,8;COUNT=3",
            "20001107 20041102",
        ),
        ("19970904", "FREQ=MONTHLY;COUNT=3;BYDAY=TU,WE,TH;BYSETPOS=3", "1007 1106"),
        ("19970929", "FREQ=MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-2;COUNT=3", "1030 1127"),
        ("19960229", "FREQ=YEARLY;COUNT=2", "20000229"),
        ("19970902", "FREQ=HOURLY;INTERVAL=9;COUNT=3", "0902T1800 0903T0300"),
        ("19970902", "FREQ=MINUTELY;INTERVAL=90;COUNT=3", "0902T1030 0902T1200"),
        ("19970902", "FREQ=SECONDLY;INTERVAL=120;BYMINUTE=0,1,2;COUNT=3", "0902T0902 0902T1000"),
        (
            "19970902",
            "FREQ=DAILY;BYHOUR=9,10;BYMINUTE=0,20;BYSECOND=0;COUNT=5",
            "0902T0920 0902T1000 0902T1020 0903",
        ),
        // The standard forbids these parts with these frequencies, but they are accepted.
        ("19970902", "FREQ=WEEKLY;BYMONTHDAY=4,-1;COUNT=4", "0904 0930 1004"),
        ("19970902", "FREQ=WEEKLY;BYDAY=FR;BYMONTHDAY=13;COUNT=2", "19980213"),
        ("19970902", "FREQ=MONTHLY;BYYEARDAY=-1,1;COUNT=3", "1231 19980101"),
        ("19970902", "FREQ=DAILY;BYYEARDAY=100;COUNT=2", "19980410"),
        // The start counts as the first instance even if the rule does not select it.
        ("19970902", "freq=weekly;byday=fr;count=3;X-NAME=1;", "0905 0912"),
    ] {
        let year = &start[..4];
        let start = DateValue::parse(&format!("{start}T090000")).expect("the start is valid");
        let range = 0..year_start(2010) * DAY;
        let bounds = ExpansionBounds { start: &start, counts_start: true, until: None, range };
        let parsed = RecurrenceRule::parse(rule).expect("the rule is valid");
        let found =
            parsed.expand(&bounds, &mut WorkBudget(STEPS_MAX)).expect("the budget suffices");
        let format = |clock: &i64| {
            let date = date_of(clock / DAY).to_string().replace('-', "");
            let text = format!("{date}T{:02}{:02}", clock % DAY / 3_600, clock % 3_600 / 60);
            text.strip_prefix(year).unwrap_or(&text).replace("T0900", "")
        };
        assert_eq!(
            found.starts.iter().map(format).collect::<Vec<_>>().join(" "),
            expected,
            "{rule}"
        );
    }
}

#[test]
fn length_comes_from_the_end_or_the_duration() {
    check(&[
        ("DTSTART;VALUE=DATE:20261224|DTEND;VALUE=DATE:20261227", "2026-12-24..2026-12-26", ""),
        ("DTSTART;VALUE=DATE:20261224|DURATION:P3D", "2026-12-24..2026-12-26", ""),
        ("dtstart;value=date:20261228|duration:P1W", "2026-12-28..2027-01-03", ""),
        ("DTSTART:20261224|DTEND:20261224", "2026-12-24", ""),
        ("DTSTART:20261224|DTEND:20261220", "2026-12-24", "end before they start"),
        ("DTSTART:20261224T000000|DURATION:PT48H", "2026-12-24..2026-12-25", ""),
        ("DTSTART:20261224T000000|DTEND:20261224T235900", "2026-12-24", ""),
        ("DTSTART:20261224T000000|DTEND:20261224T240000", "2026-12-24", ""),
        ("DTSTART:20261224T000000|DURATION:PT2H", "", "only all-day events"),
        ("DTSTART:20261224T000000", "", "only all-day events"),
        ("DTSTART:20261224T120000|DTEND:20261227T000000", "", "only all-day events"),
        ("DTSTART:20261224|BEGIN:VALARM|DURATION:P5D|END:VALARM", "2026-12-24", ""),
        ("DTSTART:20251230|DURATION:P4D", "2025-12-30..2026-01-02", ""),
        ("DTSTART:20251231", "", ""),
        ("DTSTART:20200601|DTEND:20270301", "2026-01-01..2026-12-31 2027-01-01..2027-02-28", ""),
        ("DTSTART:20260601||UID:2|DTSTART:21000101", "2026-06-01", "after 2099"),
        ("SUMMARY:Undated", "", "no start date"),
    ]);
}

#[test]
fn times_are_read_in_their_time_zone() {
    let outlook = |events: &str| events.replace("ZONE", "TZID=\"W. Europe Standard Time\"");
    check(&[
        ("DTSTART:20261224T230000Z|DTEND:20261225T230000Z", "2026-12-25", ""),
        ("DTSTART:20260630T220000Z|DURATION:P1D", "2026-07-01", ""),
        ("DTSTART:20261225T000000Z|DTEND:20261226T000000Z", "", "only all-day events"),
        ("DTSTART;TZID=Asia/Tokyo:20261225T000000|DTEND:20261225T150000Z", "2026-12-25", ""),
        ("DTSTART;TZID=Europe/London:20261224T230000|DURATION:P1D", "2026-12-25", ""),
        ("DTSTART;TZID=Nowhere:20261225T000000|DURATION:P1D", "2026-12-25", "unknown time zones"),
        // The clocks change on 29 March, so that day has 23 hours.
        (
            &outlook(
                "DTSTART;ZONE:20260329T000000|DTEND;ZONE:20260330T000000|\
                 RRULE:FREQ=WEEKLY;UNTIL=20260418T220000Z|EXDATE:20260404T220000Z",
            ),
            "2026-03-29 2026-04-12 2026-04-19",
            "",
        ),
        ("DTSTART:20261225|RRULE:FREQ=YEARLY;UNTIL=20271224T230000Z", "2026-12-25 2027-12-25", ""),
        ("DTSTART:20261225|RRULE:FREQ=YEARLY;UNTIL=20271224T235959Z", "2026-12-25", ""),
    ]);
}

#[test]
fn only_fixed_dates_without_exceptions_repeat_indefinitely() {
    check(&[
        ("DTSTART:19701003|RRULE:FREQ=YEARLY;BYMONTH=10;BYMONTHDAY=3", "10-03", ""),
        ("DTSTART:20101231|DURATION:P2D|RRULE:FREQ=YEARLY|EXDATE:20151231", "12-31..01-01", ""),
        ("DTSTART:20200229|RRULE:FREQ=YEARLY", "02-29", ""),
        ("DTSTART:20340501|RRULE:FREQ=YEARLY", "2034-05-01 2035-05-01", "end of 2035"),
        ("DTSTART:20200501|RRULE:FREQ=YEARLY;COUNT=8", "2026-05-01 2027-05-01", ""),
        ("DTSTART:20200501|RRULE:FREQ=YEARLY;INTERVAL=5", "2030-05-01 2035-05-01", "end of 2035"),
    ]);
    for (exception, missing, added) in [
        ("|EXDATE;VALUE=DATE:20270402", "2027-04-02", "2028-04-02"),
        ("|RDATE;VALUE=DATE:20270326", "04-02", "2027-03-26"),
        (
            "||RECURRENCE-ID;VALUE=DATE:20270402|DTSTART;VALUE=DATE:20270326",
            "2027-04-02",
            "2027-03-26",
        ),
    ] {
        let text = calendar(&format!("DTSTART;VALUE=DATE:20100402|RRULE:FREQ=YEARLY{exception}"));
        let read = import(text.as_bytes()).expect("the calendar is valid");
        let dates = dates(&read);
        assert!(dates.contains(&"2026-04-02") && dates.contains(&added), "{exception}: {dates:?}");
        assert!(!dates.contains(&missing) && !dates.contains(&"04-02"), "{exception}: {dates:?}");
    }
}

#[test]
fn dates_are_added_and_removed() {
    check(&[
        (
            "DTSTART:20250501|RDATE;VALUE=DATE:20260502,20270503|RDATE:20400504",
            "2026-05-02 2027-05-03 2040-05-04",
            "",
        ),
        (
            "DTSTART:20260501|RDATE;VALUE=PERIOD:20260601T000000/P2D,20260701T000000/20260702T000000",
            "2026-05-01 2026-06-01..2026-06-02 2026-07-01",
            "",
        ),
        ("DTSTART:20260501|RDATE:20260601|EXDATE:20260501", "2026-06-01", ""),
        (
            "DTSTART:20260504|RRULE:FREQ=WEEKLY;COUNT=4|EXDATE:20260511|EXDATE:20260517T220000Z",
            "2026-05-04 2026-05-25",
            "",
        ),
        (
            "DTSTART:20260504|RRULE:FREQ=DAILY;COUNT=9|EXRULE:FREQ=WEEKLY;BYDAY=SA,SU",
            "2026-05-04..2026-05-08 2026-05-11..2026-05-12",
            "",
        ),
        (
            "DTSTART:20260504|RRULE:FREQ=WEEKLY;COUNT=2|RRULE:FREQ=MONTHLY;COUNT=2",
            "2026-05-04 2026-05-11 2026-06-04",
            "",
        ),
        (
            "DTSTART:20261126|DURATION:P2D|RRULE:FREQ=YEARLY;BYMONTH=11;BYDAY=4TH;COUNT=2",
            "2026-11-26..2026-11-27 2027-11-25..2027-11-26",
            "",
        ),
        (
            "DTSTART:20260504|RRULE:FREQ=DAILY;INTERVAL=2;BYHOUR=9,10;COUNT=2",
            "2026-05-04 2026-05-06",
            "",
        ),
        ("DTSTART:20260504|RRULE:FREQ=HOURLY;INTERVAL=48;COUNT=2", "2026-05-04 2026-05-06", ""),
        // Week 1 of 2030 starts on the last day of 2029.
        (
            "DTSTART:20290101|RRULE:FREQ=YEARLY;BYWEEKNO=1;UNTIL=20291231",
            "2029-01-01 2029-12-31",
            "",
        ),
        ("DTSTART:20260504|RRULE:FREQ=WEEKLY;UNTIL=20260503", "2026-05-04", ""),
        (
            "DTSTART:20260504||UID:2|DTSTART:20260505T090000|RRULE:FREQ=SECONDLY",
            "2026-05-04",
            "only all-day events",
        ),
        (
            "DTSTART:20260504||UID:2|DTSTART:20260217|RRULE:RSCALE=CHINESE;FREQ=YEARLY",
            "2026-05-04",
            "RFC 7529",
        ),
    ]);
}

#[test]
fn overrides_and_revisions_replace_instances() {
    let weekly = |more: &str| format!("DTSTART:20260504|RRULE:FREQ=WEEKLY;COUNT=4{more}");
    check(&[
        (
            &weekly("||RECURRENCE-ID:20260511|STATUS:CANCELLED"),
            "2026-05-04 2026-05-18 2026-05-25",
            "",
        ),
        (&weekly("|STATUS:CANCELLED||RECURRENCE-ID:20260511|DTSTART:20260512"), "", ""),
        (
            &weekly("||RECURRENCE-ID:20260511|DTSTART:20260511T090000|DURATION:PT1H"),
            "2026-05-04 2026-05-18 2026-05-25",
            "only all-day events",
        ),
        (
            &weekly(
                "||RECURRENCE-ID;RANGE=THISANDFUTURE:20260511|DTSTART:20260512|DURATION:P2D\
                 ||RECURRENCE-ID:20260518|DTSTART:20260522",
            ),
            "2026-05-04 2026-05-12..2026-05-13 2026-05-22 2026-05-26..2026-05-27",
            "",
        ),
        (
            &weekly("||RECURRENCE-ID;RANGE=THISANDFUTURE:20260511|STATUS:CANCELLED"),
            "2026-05-04",
            "",
        ),
        (&weekly("||RECURRENCE-ID;RANGE=THISANDPRIOR:20260518|STATUS:CANCELLED"), "2026-05-25", ""),
        (
            &weekly(
                "||RECURRENCE-ID:20260511|SEQUENCE:10|DTSTART:20260513\
                 ||RECURRENCE-ID:20260510T220000Z|SEQUENCE:9|DTSTART:20260512",
            ),
            "2026-05-04 2026-05-13 2026-05-18 2026-05-25",
            "",
        ),
        (
            "DTSTART:20260504||RECURRENCE-ID:20260511|DTSTART:20260513",
            "2026-05-04 2026-05-13",
            "matches no occurrence",
        ),
        ("RECURRENCE-ID:20260511|DTSTART:20260513", "2026-05-13", ""),
        (
            "SEQUENCE:2|DTSTART:20260505||SEQUENCE:1|DTSTART:20260504",
            "2026-05-05",
            "later revision",
        ),
        ("DTSTART:20260504||SEQUENCE:1|DTSTART:20260504|STATUS:CANCELLED", "", ""),
        (
            "DTSTAMP:20260202T000000Z|DTSTART:20260504|STATUS:CANCELLED||DTSTAMP:20260101T000000Z|DTSTART:20260504",
            "",
            "",
        ),
        ("DTSTART:20260504||DTSTART:20260601", "2026-05-04 2026-06-01", "share a UID"),
        ("DTSTART:20260504|STATUS:TENTATIVE", "2026-05-04", "tentative"),
    ]);
    let cancellation = calendar("DTSTART:20260504").replace("VERSION:2.0", "METHOD:CANCEL");
    assert!(dates(&import(cancellation.as_bytes()).expect("the calendar is valid")).is_empty());
}

#[test]
fn observances_stay_open_and_holidays_are_named() {
    let valentine = |more: &str| format!("DTSTART:20260214|SUMMARY:Valentine's Day|{more}");
    let warning = "not public holidays: \"Valentine's Day\" (line 3)";
    check(&[
        (&valentine("DESCRIPTION:Observance\\nTo hide observances\\, go to Settings"), "", warning),
        (
            &valentine("UID:1@google.com|DESCRIPTION:Gedenktag\\nGoogle Kalender > Feiertage"),
            "",
            warning,
        ),
        (&valentine("CATEGORIES:Seasonal,Observance"), "", warning),
        ("DTSTART:20260106|DESCRIPTION:Public holiday in Bavaria", "2026-01-06", "some regions"),
        ("DTSTART:20261225|DESCRIPTION:Public holiday|TRANSP:TRANSPARENT", "2026-12-25", ""),
    ]);
    let read = import(calendar("DTSTART:20261225|SUMMARY:Christmas\\, first day").as_bytes());
    let summary = read.expect("the calendar is valid").summary;
    assert_eq!(summary, ["closed on 2026-12-25: Christmas, first day"]);
}

#[test]
fn line_with_an_unclosed_quote_is_ignored_with_a_warning() {
    check(&[
        ("DTSTART:20261225|DTEND;X-NOTE=\"open:20261228", "2026-12-25", "not valid iCalendar: 5"),
        ("DTSTART:20261225|DTEND;X-NOTE=\"a:b\":20261227", "2026-12-25..2026-12-26", ""),
        ("DTSTART:20261225|SUMMARY:12\" of snow", "2026-12-25", ""),
    ]);
}

#[test]
fn quoted_printable_title_is_reported() {
    check(&[
        (
            "DTSTART:20261225|SUMMARY;ENCODING=quoted-printable:No=C3=ABl",
            "2026-12-25",
            "not decoded, and may look wrong; see these lines: 5",
        ),
        ("DTSTART:20261225|LOCATION;ENCODING=QUOTED-PRINTABLE:K=C3=B6ln", "2026-12-25", ""),
    ]);
}

#[test]
fn value_that_ends_with_an_equals_sign_is_read_whole() {
    let text = calendar("DTSTART:20261225|SUMMARY;ENCODING=QUOTED-PRINTABLE:Christmas=");
    let summary = import(text.as_bytes()).expect("the calendar is valid").summary;
    assert_eq!(summary, ["closed on 2026-12-25: Christmas="]);
}

#[test]
fn frequent_rules_are_imported_for_as_many_years_as_fit() {
    for (rule, count, last_year) in [
        ("WEEKLY;BYDAY=SA,SU", 522, 2035),
        ("WEEKLY;BYDAY=MO,WE,SA", 939, 2031),
        ("DAILY", 10, 2035),
    ] {
        let text = calendar(&format!("DTSTART:19700103|RRULE:FREQ={rule}"));
        let read = import(text.as_bytes()).expect("the calendar is valid");
        assert_eq!(dates(&read).len(), count, "{rule}");
        assert!(read.warnings[0].contains(&format!("end of {last_year}")), "{:?}", read.warnings);
    }
}

#[test]
fn work_on_rules_that_never_match_is_bounded() {
    let start = DateValue::parse("00010101").expect("the start is valid");
    let range = year_start(2026) * DAY..year_start(2036) * DAY;
    let bounds = ExpansionBounds { start: &start, counts_start: true, until: None, range };
    let expand = |rule: &str| {
        let rule = RecurrenceRule::parse(rule).expect("the rule is valid");
        rule.expand(&bounds, &mut WorkBudget(STEPS_MAX / 1_000)).map(|found| found.starts)
    };
    assert_eq!(expand("FREQ=DAILY;BYMONTH=2;BYMONTHDAY=30"), Ok(Vec::new()));
    let error = expand("FREQ=DAILY;BYMONTH=2;BYMONTHDAY=30;COUNT=2").expect_err("the budget ends");
    assert!(error.contains("too many recurring events"), "{error}");
}

#[test]
fn folded_lines_and_joined_calendars_are_read_in_any_encoding() {
    let first = calendar("DTSTART:2026| 0504|SUMMARY:Köln").replace('\n', "\r\n");
    let text = first + &calendar("DTSTART;X-NOTE=\"a:b;c\":20260601");
    let utf16 = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let middle = text.find('ö').expect("the title has an umlaut") + 1;
    let split = [&text.as_bytes()[..middle], b"\r\n\t", &text.as_bytes()[middle..]].concat();
    for bytes in [utf16, split] {
        let read = import(&bytes).expect("the calendar is valid");
        assert_eq!(dates(&read), ["2026-05-04", "2026-06-01"]);
        assert_eq!(read.summary[0], "closed on 2026-05-04: Köln");
    }
}

#[test]
fn invalid_calendar_is_refused_with_its_line() {
    let truncated = calendar("DTSTART:20260504").replace("END:VCALENDAR\n", "");
    for (text, expected) in [
        (
            calendar("SUMMARY:a| b|DTSTART:20260230"),
            "line 6: DTSTART \"20260230\": not a valid date",
        ),
        (calendar("DTSTART:20260504|DURATION:3 days"), "line 5: DURATION"),
        (calendar("DTSTART:20260504|EXDATE:2026-05-11"), "line 5: EXDATE"),
        (calendar("DTSTART:20260504|RRULE:FREQ=WEEKLY;INTERVAL=0"), "INTERVAL is invalid"),
        (calendar("DTSTART:20260504|RRULE:FREQ=YEARLY;BYEASTER=1"), "BYEASTER is invalid"),
        (calendar("DTSTART:20260504|RRULE:BYDAY=MO"), "no FREQ"),
        // `ical-rs` alone would read each of these values as something else.
        (calendar("DTSTART:2026+5+4"), "line 4: DTSTART"),
        (calendar("DTSTART:20260504|DURATION:P1M"), "line 5: DURATION"),
        (calendar("DTSTART:20260504|DURATION:P5"), "line 5: DURATION"),
        (calendar("DTSTART:20260504|RRULE:FREQ=YEARLY;COUNT=0"), "COUNT is invalid"),
        (calendar("DTSTART:20260504|RRULE:FREQ=YEARLY;BYMONTH="), "BYMONTH is invalid"),
        (calendar("DTSTART:20260504|RRULE:FREQ=YEARLY;BYMONTH=13"), "BYMONTH=13"),
        (calendar("DTSTART:20260504|RRULE:FREQ=YEARLY;BYDAY=0MO"), "BYDAY is invalid"),
        (calendar("DTSTART:20260504|RRULE:FREQ=WEEKLY;BYDAY=2MO"), "BYDAY ordinal"),
        (
            calendar("DTSTART:20260504|RRULE:FREQ=WEEKLY;BYMONTHDAY=4;BYSETPOS=1"),
            "BYMONTHDAY may not",
        ),
        (calendar("DTSTART:20260504|RRULE:FREQ=SECONDLY;BYSETPOS=2"), "too many recurring"),
        (calendar(&format!("DTSTART{}:20260504", ";".repeat(100_001))), "line 4 has more than"),
        (calendar("DTSTART:20260504|BEGIN:VEVENT"), "line 5: BEGIN"),
        (truncated, "line 1: BEGIN:VCALENDAR has no END"),
    ] {
        let error = import(text.as_bytes()).expect_err(expected);
        assert!(error.starts_with("days.ics: ") && error.contains(expected), "{error}");
    }
}
