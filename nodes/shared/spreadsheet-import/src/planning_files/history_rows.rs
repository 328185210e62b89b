//! Reads the intervals of a history file.

use std::collections::{BTreeSet, HashMap};

use serde::Serialize;

use super::{
    PlanningFileError, ReadOptions, RowWarnings,
    column_meanings::{Column, HISTORY},
    date_order::{ImportTime, TimeReader},
    number_syntax::{NumberReader, parse_duration},
    sheet_columns::{DataRow, data_rows, quote},
    time_syntax::{DAY, HOUR, stored_duration},
};
use crate::{ImportFile, spreadsheet_table::SpreadsheetCell};

/// Single calls are added up in intervals of this length.
const CALL_INTERVAL_MINUTES: i32 = 15;
/// What reports print as the average of no calls.
const UNKNOWN_VALUES: [&str; 9] = ["", "-", "–", "n/a", "na", "nan", "null", "#n/a", "#div/0!"];

/// The contents of a history file.
#[derive(Debug, Serialize)]
pub struct HistoryFile {
    /// The queue of all intervals. If it is empty, each interval names its own.
    pub queue: String,
    /// The number of different queues that the file names.
    pub queue_count: usize,
    /// The length of the intervals, or 0 if the file does not state one for all of them.
    pub interval_minutes: u32,
    /// The intervals in the file's order.
    pub intervals: Vec<HistoryFileRow>,
    /// What was skipped, or may not mean what the user expects.
    pub warnings: Vec<String>,
}

/// A row whose JSON form is the API's `HistoryInterval`.
#[derive(Debug, Serialize)]
pub struct HistoryFileRow {
    /// A local time such as `2026-05-04 09:30:00`, or an RFC 3339 time.
    pub start: String,
    /// The number of offered calls.
    pub calls: f64,
    /// The average handle time, or 0 if it is unknown.
    pub aht_seconds: f64,
    /// The number of the interval's first row in its sheet.
    pub row: u32,
    /// The queue as the file names it.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub queue: String,
    /// The media type as the file names it, in lower case.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub media_type: String,
}

/// Adds up the rows of each interval.
#[derive(Default)]
struct IntervalSums<'a> {
    intervals: Vec<HistoryFileRow>,
    /// For each interval, the number of calls that its handle time is the average of.
    weights: Vec<f64>,
    /// By queue, media type and start, the positions of the intervals. A clock change repeats a start.
    positions: HashMap<[String; 3], Vec<usize>>,
    /// How many rows each breakdown has had, by the first position of its start.
    repeats: HashMap<(usize, Vec<&'a str>), usize>,
}

/// Reads a history file.
pub fn read_history(
    file: &ImportFile,
    options: &ReadOptions,
) -> Result<HistoryFile, PlanningFileError> {
    let (rows, mut warnings) = data_rows(file, &HISTORY, options)?;
    let times = TimeReader::detect(&rows, options)?;
    let numbers = NumberReader::detect(&rows);
    let mut sums = IntervalSums::default();
    let mut findings = RowWarnings::default();
    let mut lengths = BTreeSet::new();
    let mut has_time_of_day = false;

    let is_subtotal = subtotals(&rows, &numbers);
    for row in &rows {
        if is_subtotal(row) {
            findings.add(row, "skipped as a total of the other rows of its interval");
            continue;
        }
        let is_call = options.rows_are_calls
            || !row.has_column(Column::Calls) && row.has_column(Column::CallId);
        let mut start = read_start(row, &times)?;
        has_time_of_day |= start.seconds != 0;
        if start.seconds == DAY {
            findings.add(row, "24:00 starts the next day; check that times are interval starts");
        }
        let calls = if is_call { Some(1.0) } else { read_count(row, Column::Calls, &numbers)? };
        let Some(calls) = calls else {
            findings.add(row, "skipped, because the number of calls is empty");
            continue;
        };
        if is_call {
            start.seconds -= start.seconds % (CALL_INTERVAL_MINUTES * 60);
        }
        lengths.insert(if is_call { CALL_INTERVAL_MINUTES as u32 } else { read_minutes(row)? });

        let (aht_seconds, handled) = read_handling(row, calls, &numbers)?;
        let is_expected =
            row.has_column(Column::HandleTime) || row.has_column(Column::TotalHandleTime);
        if aht_seconds == 0.0 && handled > 0.0 && is_expected && !is_call {
            findings.add(row, "the handle time is unknown");
        } else if aht_seconds >= HOUR.into() {
            findings.add(row, "the handle time is an hour or more; check its unit");
        } else if aht_seconds > 0.0 && aht_seconds < 1.0 {
            findings.add(row, "the handle time is less than a second; check its unit");
        }

        let interval = HistoryFileRow {
            start: times.write(row, start),
            calls,
            aht_seconds,
            row: row.number(),
            queue: row.text(Column::Queue).to_owned(),
            media_type: row.text(Column::MediaType).to_lowercase(),
        };
        sums.add(interval, handled, (!is_call).then(|| row.breakdown()));
    }

    if sums.intervals.is_empty() {
        return Err(format!("{}: the calls column is empty; fill it in", file.name).into());
    } else if !has_time_of_day {
        let why = "no row has a time of day; export intervals of up to an hour, not daily totals";
        return Err(format!("{}: {why}", file.name).into());
    }
    warnings.extend(findings.into_lines());
    let interval_minutes = lengths.first().copied().filter(|_| lengths.len() == 1).unwrap_or(0);
    let mut intervals = sums.intervals;
    let chosen = choose_queue(&rows, options, &mut warnings);
    let (queue, queue_count) =
        assign_queues(&mut intervals, chosen).map_err(|why| format!("{}: {why}", file.name))?;
    Ok(HistoryFile { queue, queue_count, interval_minutes, intervals, warnings })
}

impl<'a> IntervalSums<'a> {
    /// Adds a row to its interval. A `breakdown` that repeats starts another interval, so that the
    /// server can tell a duplicate from a clock change. A single call has none.
    fn add(&mut self, row: HistoryFileRow, handled: f64, breakdown: Option<Vec<&'a str>>) {
        let weight = if row.aht_seconds > 0.0 { handled } else { 0.0 };
        let next = self.intervals.len();
        let mut at = next;
        if breakdown.as_ref().is_none_or(|texts| !texts.is_empty()) {
            let key = [&row.queue, &row.media_type, &row.start].map(String::clone);
            let positions = self.positions.entry(key).or_default();
            let first = positions.first().copied().unwrap_or(next);
            let repeat = breakdown.map_or(0, |texts| {
                *self.repeats.entry((first, texts)).and_modify(|count| *count += 1).or_default()
            });
            if repeat == positions.len() {
                positions.push(next);
            }
            at = positions[repeat];
        }

        let (Some(sum), Some(sum_weight)) = (self.intervals.get_mut(at), self.weights.get_mut(at))
        else {
            self.intervals.push(row);
            self.weights.push(weight);
            return;
        };
        sum.calls += row.calls;
        if weight > 0.0 {
            let seconds = sum.aht_seconds * *sum_weight + row.aht_seconds * weight;
            *sum_weight += weight;
            sum.aht_seconds = seconds / *sum_weight;
        }
    }
}

/// Returns a test for rows such as that of the language "All". Such a row counts if it is alone. Rows
/// with an empty breakdown are subtotals too, if each of them equals the sum of the others.
fn subtotals<'a>(
    rows: &[DataRow<'a>],
    numbers: &NumberReader,
) -> impl Fn(&DataRow<'a>) -> bool + use<'a> {
    let interval = |row: &DataRow<'a>| {
        [Column::Queue, Column::MediaType, Column::Date, Column::Start].map(|it| row.text(it))
    };
    let calls = |row| read_count(row, Column::Calls, numbers).ok().flatten().unwrap_or(0.0);
    let is_blank = |row: &DataRow<'a>| row.cell(Column::Breakdown).is_none();
    let mut sums: HashMap<[&str; 4], f64> = HashMap::new();
    for part in rows.iter().filter(|row| !is_blank(row) && !row.is_subtotal()) {
        *sums.entry(interval(part)).or_default() += calls(part);
    }

    let mut blanks = rows.iter().filter(|row| is_blank(row));
    let are_sums = blanks.all(|row| sums.get(&interval(row)).is_none_or(|sum| *sum == calls(row)));
    move |row| (row.is_subtotal() || are_sums && is_blank(row)) && sums.contains_key(&interval(row))
}

/// Returns the queue for a file that does not name several, and warns if the file suggests another.
fn choose_queue<'o>(
    rows: &[DataRow<'_>],
    options: &'o ReadOptions,
    warnings: &mut Vec<String>,
) -> &'o str {
    let mut names = rows.iter().map(|row| row.text(Column::Queue)).filter(|it| !it.is_empty());
    let Some(named) = names.next() else {
        if rows.iter().any(|row| row.location != rows[0].location) {
            warnings.push("the rows of all sheets go to one queue".to_owned());
        }
        return if options.queue.is_empty() { &options.default_queue } else { &options.queue };
    };

    let chosen = options.queue.as_str();
    if !chosen.is_empty() && !named.eq_ignore_ascii_case(chosen) && names.all(|it| it == named) {
        warnings.push(format!(
            "the file names the queue {}, but its rows go to the chosen queue {chosen}",
            quote(named)
        ));
    }
    chosen
}

/// Returns the queue of the whole file, or names the queue in each interval. Also counts the file's
/// queues.
fn assign_queues(
    intervals: &mut [HistoryFileRow],
    chosen: &str,
) -> Result<(String, usize), String> {
    let named =
        intervals.iter().filter(|it| !it.queue.is_empty()).map(|it| it.queue.to_lowercase());
    let count = BTreeSet::from_iter(named).len();
    if chosen.is_empty() || count > 1 {
        return match intervals.iter().find(|it| it.queue.is_empty() && count > 0) {
            None => Ok((String::new(), count)),
            Some(it) => Err(format!("row {}: the queue is empty; fill it in", it.row)),
        };
    }

    // Of several media types, the server takes the one that the queue has.
    let has_one_type = intervals.iter().all(|it| it.media_type == intervals[0].media_type);
    let [of_file, of_rows] = if has_one_type { [chosen, ""] } else { ["", chosen] };
    intervals.iter_mut().for_each(|interval| of_rows.clone_into(&mut interval.queue));
    Ok((of_file.to_owned(), count))
}

/// Adds up the columns that have this meaning. Returns `None` if all are empty.
fn read_count(
    row: &DataRow<'_>,
    column: Column,
    numbers: &NumberReader,
) -> Result<Option<f64>, String> {
    let mut cells = row.cells(column).filter(|cell| cell.text != "-");
    let sum = cells.try_fold(None, |sum: Option<f64>, cell| {
        numbers.read(cell, column).map(|count| Some(sum.unwrap_or(0.0) + count))
    });
    sum.map_err(|why| row.cell_error(column, why))
}

/// Returns the minutes of a length such as `15`, `30mins` or `00:15`, or 0 if the row states none.
fn read_minutes(row: &DataRow<'_>) -> Result<u32, String> {
    let text = row.text(Column::IntervalLength).to_lowercase();
    if text.contains("da") || text == "1440" {
        let why = "is too long; export intervals of up to an hour, not daily totals";
        return Err(row.cell_error(Column::IntervalLength, why));
    }
    let text = text.strip_prefix("00:").unwrap_or(&text);
    let minutes = text.split(['m', ':']).next().and_then(|number| number.trim().parse().ok());
    Ok(minutes.filter(|it| [5, 10, 15, 20, 30, 60].contains(it)).unwrap_or(0))
}

/// Returns the average handle time, and the number of calls that it is the average of.
fn read_handling(
    row: &DataRow<'_>,
    calls: f64,
    numbers: &NumberReader,
) -> Result<(f64, f64), String> {
    let is_total = row.has_column(Column::TotalHandleTime);
    let column = if is_total { Column::TotalHandleTime } else { Column::HandleTime };
    let mut seconds = 0.0;
    for cell in row.cells(column) {
        seconds +=
            read_seconds(row, column, cell, numbers).map_err(|why| row.cell_error(column, why))?;
    }
    let handled = match is_total || row.has_column(Column::Breakdown) {
        true => read_count(row, Column::Handled, numbers)?.unwrap_or(calls),
        false => calls,
    };

    let average = match is_total {
        true if handled > 0.0 => seconds / handled,
        true => 0.0,
        false => seconds,
    };
    if !(0.0..=DAY.into()).contains(&average) {
        return Err(
            row.cell_error(column, "is not a handle time from 0 to 24 hours; check its unit")
        );
    }
    Ok(((average * 1_000.0).round() / 1_000.0, handled))
}

fn read_start(row: &DataRow<'_>, times: &TimeReader) -> Result<ImportTime, String> {
    let start = times.read(row, Column::Date, Column::Start)?;
    let date = start.start_date(row)?;
    // Some programs write midnight as the bare date.
    let seconds = start.time.or((!start.has_separate_date).then_some(0));
    let seconds = seconds
        .ok_or_else(|| row.cell_error(Column::Start, "has no time; add it or remove the row"))?;
    Ok(ImportTime { date, seconds, offset_seconds: start.offset_seconds })
}

fn read_seconds(
    row: &DataRow<'_>,
    column: Column,
    cell: SpreadsheetCell<'_>,
    numbers: &NumberReader,
) -> Result<f64, &'static str> {
    if UNKNOWN_VALUES.iter().any(|unknown| unknown.eq_ignore_ascii_case(cell.text)) {
        return Ok(0.0);
    }

    let mentions = |words| row.header_mentions(column, words);
    Ok(if let Some(seconds) = stored_duration(cell) {
        seconds
    } else if cell.text.contains(':') {
        let is_hours_and_minutes =
            cell.text.matches(':').count() == 1 && mentions(&["h", "hh"]) && !mentions(&["ss"]);
        let seconds =
            parse_duration(cell.text).ok_or("is not a duration; write it like 185 or 3:05")?;
        seconds * if is_hours_and_minutes { 60.0 } else { 1.0 }
    } else if let Some(text) = ["s", "sec"].iter().find_map(|unit| cell.text.strip_suffix(unit)) {
        numbers.read(SpreadsheetCell { text: text.trim_end(), ..cell }, column)?
    } else {
        let number = numbers.read(cell, column)?;
        if mentions(&["seconds"]) {
            number
        } else if mentions(&["m", "min", "mins", "minutes", "minuten", "мин", "minutos"]) {
            number * 60.0
        } else if mentions(&["ms", "milliseconds"]) {
            number / 1_000.0
        } else {
            number
        }
    })
}
