//! Tests history and shift files as people save them.

use super::*;
use crate::{
    ImportFile,
    workbook_reader::tests::{xlsx, zip_archive},
};

pub(super) fn of_queue() -> ReadOptions {
    ReadOptions { queue: "q".into(), ..ReadOptions::default() }
}

pub(super) fn file(bytes: impl AsRef<[u8]>) -> ImportFile {
    ImportFile::read("f", bytes.as_ref(), None).expect("the file is a table")
}

fn history(bytes: impl AsRef<[u8]>) -> Vec<String> {
    let rows = read_history(&file(bytes), &of_queue()).expect("the history is valid").intervals;
    rows.iter().map(|it| format!("{} {} {}", it.start, it.calls, it.aht_seconds)).collect()
}

/// Returns each row's start and end, without the year and month.
fn shifts(rows: &str) -> Vec<String> {
    let file = file(format!("Employee,Date,From,To,Activity\n{rows}"));
    let rows = read_shifts(&file, &of_queue()).expect("the shifts are valid").shifts;
    let short = |time: &str| time.chars().skip(8).take(8).collect::<String>();
    rows.iter().map(|it| format!("{}/{}", short(&it.start), short(&it.end))).collect()
}

#[test]
fn notations_of_one_time_give_the_same_start() {
    for start in [
        "2026-05-14T13:30",
        "2026/5/14 13:29:59.999",
        "14.05.26 13:30 Uhr",
        "14/5/2026 13:30",
        "5/14/26 1:30:00\u{202f}PM",
        "Thu, May 14th, 2026 1:30 p.m.",
        "14-May-26 13:30",
        "20260514 13:30",
        "2026-05-14 13:30 - 14:00",
        "46156.5625",
        "46156,56249",
    ] {
        assert_eq!(history(format!("start;calls\n{start};7")), ["2026-05-14 13:30:00 7 0"]);
    }
    for time in ["13:30", "1330", "0.5625", "1:30pm", "13:30-14:00"] {
        let text = format!("Date,Interval,Offered\n2026-05-14,{time},7");
        assert_eq!(history(text), ["2026-05-14 13:30:00 7 0"]);
    }
}

#[test]
fn offsets_and_midnight_are_kept() {
    for (header, start, expected) in [
        ("start", "2026-05-14T09:00:00.000Z", "2026-05-14T09:00:00+00:00"),
        ("start", "2026-05-14 04:30:00-05:00", "2026-05-14T04:30:00-05:00"),
        ("start", "2026-05-14 09:00 +0530", "2026-05-14T09:00:00+05:30"),
        ("Start (UTC)", "2026-05-14 09:00", "2026-05-14T09:00:00+00:00"),
        ("start", "31.12.99 24:00", "2000-01-01 00:00:00"),
        ("start", "2026-05-14 12:30 AM", "2026-05-14 00:30:00"),
        ("start", "2026-05-14 12 PM", "2026-05-14 12:00:00"),
    ] {
        assert_eq!(history(format!("{header},calls\n{start},7")), [format!("{expected} 7 0")]);
    }
}

#[test]
fn utf16_report_with_title_totals_and_decimal_commas_is_read() {
    let text = "\u{feff}sep=;\r\nMai\r\n\r\nAHT (min);Anrufe ;Notiz;Datum;Uhrzeit\r\n\
                2,5;1.234;x;04.05.2026;9:00\r\n;;;;\r\n#DIV/0!;0;;04.05.2026;9:30\r\n;1.234;;Summe;";
    let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(history(&bytes), ["2026-05-04 09:00:00 1234 150", "2026-05-04 09:30:00 0 0"]);
    let warnings = read_history(&file(bytes), &of_queue()).expect("the history is valid").warnings;
    assert_eq!(warnings, ["f: ignored columns: \"Notiz\"", "f: row 8: skipped as a total"]);
}

#[test]
fn handle_time_can_be_a_duration() {
    for aht in ["185", "3:05", "0:03:05", "185 s", "1.85E+02"] {
        let text = format!("start,calls,aht\n2026-05-04 9:00,1 200,{aht}");
        assert_eq!(history(text), ["2026-05-04 09:00:00 1200 185"]);
    }
}

#[test]
fn date_order_is_decided_for_the_whole_file() {
    let text = "start,calls\n3/2/2027 9:00,1\n";
    assert_eq!(history(format!("{text}3/13/2027 9:00,1"))[0], "2027-03-02 09:00:00 1 0");
    assert_eq!(history(format!("{text}13/2/2027 9:00,1"))[0], "2027-02-03 09:00:00 1 0");
    assert!(read_history(&file(text), &of_queue()).is_err_and(|error| error.needs_date_order));
    let chosen =
        read_history(&file(text), &ReadOptions { date_order: Some(DateOrder::Mdy), ..of_queue() })
            .expect("the order is known");
    assert_eq!(chosen.intervals[0].start, "2027-03-02 09:00:00");
}

#[test]
fn doubtful_history_is_rejected_with_its_row_and_cause() {
    for (rows, expected) in [
        ("", "no rows below its header"),
        ("\n2026-02-30 9:00,1", "row 2: \"2026-02-30 9:00\" in column \"start\" is not a date"),
        ("\n2026-05-04 9:00,-1", "row 2: \"-1\" in column \"calls\" is not a number"),
        ("\n2026-05-04 9:00,inf", "is not a number"),
        ("\n2026-05-04 9:00,1.234", "thousands or decimals"),
        ("\n2026-05-04 9:00,1,234", "row 2: column C has a value but no header"),
        ("\n2026-05-04 9:00 EST,1", "not a clear date or time"),
        ("\n2026-05-04 09:00-09:30,1", "not a clear date or time"),
        ("\n9:00,1", "has no date"),
        ("\n2026-05-04,100\n2026-05-05,90", "not daily totals"),
        ("\n13/5/2026 9:00,1\n5/14/2026 9:00,1", "but row 2 has the day first"),
        ("\n26/05/04 9:00,1\n26/05/05 9:00,1", "seems to start with the year"),
        (",Calls\n2026-05-04 9:00,1,2", "mean the same"),
        (
            ",queue\n2026-05-04 9:00,1,a\n2026-05-04 9:30,1,b\n2026-05-04 9:30,1",
            "row 4: the queue is empty",
        ),
        (",interval duration\n2026-05-04 9:00,1,daily", "not daily totals"),
        (",note\n2026-05-04 9:00,1,\"a\n2026-05-04 9:30,1,b\"", "joins several rows"),
    ] {
        let error = read_history(&file(format!("start,calls{rows}")), &of_queue()).expect_err(rows);
        assert!(error.message.contains(expected), "{rows}: {error:?}");
    }
}

#[test]
fn workbook_cells_are_read_by_their_stored_values() {
    let text = |text| format!("<c t=\"inlineStr\"><is><t>{text}</t></is></c>");
    let rows = format!(
        "<row>{}</row><row><c s=\"1\"><v>46146.39583</v></c><c><v>1.125</v></c>\
         <c s=\"1\"><v>0.0021412037037</v></c></row>",
        ["start", "calls", "aht"].map(text).concat()
    );
    assert_eq!(history(xlsx(&rows, "h:mm:ss", "")), ["2026-05-04 09:30:00 1.125 185"]);
    let half_converted = format!("{rows}<row>{}{}</row>", text("13/04/2026 9:00"), text("1"));
    let result = read_history(&file(xlsx(&half_converted, "h:mm", "")), &of_queue());
    assert!(result.is_err_and(|error| error.message.contains("swapped")));

    let row = |cells: [&str; 3]| {
        let cells = cells.map(|value| format!("<table:table-cell office:{value}/>")).concat();
        format!("<table:table-row>{cells}</table:table-row>")
    };
    let content = format!(
        "<office:spreadsheet><table:table>{}{}</table:table></office:spreadsheet>",
        row(["string-value='date'", "string-value='time'", "string-value='calls'"]),
        row(["date-value='2026-05-04'", "time-value='PT09H30M00S'", "value='7'"])
    );
    assert_eq!(history(zip_archive(&[("content.xml", &content)])), ["2026-05-04 09:30:00 7 0"]);
}

#[test]
fn break_after_midnight_lies_in_its_night_shift_with_either_dating() {
    for (first, second) in [(2, 3), (3, 4)] {
        let rows = format!(
            "a,{first}.3.27,2:00,2:30,lunch\na,2.3.27,22:00,6:00\n\
             a,3.3.27,22:00,6:00\na,{second}.3.27,3:00,3:30,lunch"
        );
        assert_eq!(
            shifts(&rows),
            ["03 02:00/03 02:30", "02 22:00/03 06:00", "03 22:00/04 06:00", "04 03:00/04 03:30"]
        );
    }
}

#[test]
fn consecutive_rows_continue_a_night_shift_but_a_morning_shift_does_not() {
    assert_eq!(
        shifts("a,2.3.27,20:00,24:00\na,2.3.27,0:00,0:30,lunch\na,2.3.27,0:30,4:00"),
        ["02 20:00/03 00:00", "03 00:00/03 00:30", "03 00:30/03 04:00"]
    );
    assert_eq!(shifts("a,2.3.27,22:00,6:00\na,2.3.27,6:00,14:00")[1], "02 06:00/02 14:00");
    assert_eq!(shifts("a,2.3.27,0:00,6:00\na,2.3.27,22:00,24:00")[0], "02 00:00/02 06:00");
}

#[test]
fn only_a_day_off_needs_no_times() {
    let rows = "a,2.3.27,,,off\na,3.3.27,OFF\na,4.3.27\nSum,5.3.27,9am-5pm\nTotal,,,8";
    assert_eq!(shifts(rows), ["02/", "03/", "05 09:00/05 17:00"]);
    for (row, expected) in [("a,2.3.27 9:00,", "no end time"), (",2.3.27 9:00,17:00", "no agent")] {
        let error =
            read_shifts(&file(format!("agent,start,end\n{row}")), &of_queue()).expect_err(row);
        assert!(error.message.contains(expected), "{error:?}");
    }
}

#[test]
fn manual_examples_are_read() {
    let manual = include_str!("../../../../../docs/reference/planning-files.md");
    let examples: Vec<_> =
        manual.split("```csv\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
    assert_eq!(history(examples[0]), history(examples[1]));
    let [full, short] = [examples[2], examples[3]].map(|text| {
        format!("{:?}", read_shifts(&file(text), &of_queue()).expect("the example is valid").shifts)
    });
    assert_eq!(full, short);
    assert_eq!(read_shifts(&file(examples[4]), &of_queue()).expect("a grid").shifts.len(), 5);
}
