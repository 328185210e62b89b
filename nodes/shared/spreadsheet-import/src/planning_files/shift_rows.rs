//! Reads the rows of a shift file.

use serde::Serialize;

use super::{
    PlanningFileError, ReadOptions, RowWarnings,
    column_meanings::{Column, SHIFTS},
    date_order::{ImportTime, RowTime, TimeReader},
    night_shifts::{self, ClockPeriod},
    sheet_columns::{DataRow, data_rows},
    time_syntax::DAY,
    unread_text::is_negation,
};
use crate::{ImportFile, spreadsheet_table::CellKind};

/// The contents of a shift file.
#[derive(Debug, Serialize)]
pub struct ShiftFile {
    /// The rows in the file's order.
    pub shifts: Vec<ShiftFileRow>,
    /// What was skipped, or may not mean what the user expects.
    pub warnings: Vec<String>,
}

/// A row whose JSON form is the API's `ShiftRow`.
#[derive(Debug, Serialize)]
pub struct ShiftFileRow {
    /// The agent as the file names them.
    pub agent: String,
    /// A second name or an ID of the agent.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub agent_alternative: String,
    /// A local time such as `2027-03-02 09:00:00`, an RFC 3339 time, or the date of a day off.
    pub start: String,
    /// The end, which is empty for a day off.
    pub end: String,
    /// The activity as the file names it.
    pub activity: String,
    /// The row's number in its sheet.
    pub row: u32,
}

/// Reads a shift file.
pub fn read_shifts(
    file: &ImportFile,
    options: &ReadOptions,
) -> Result<ShiftFile, PlanningFileError> {
    let (rows, mut warnings) = data_rows(file, &SHIFTS, options)?;
    let times = TimeReader::detect(&rows, options)?;
    let (mut shifts, mut clock_periods) = (Vec::new(), Vec::new());
    let mut findings = RowWarnings::default();
    for row in &rows {
        let [agent, agent_alternative] = agent_names(row)?;
        let mut activity = name(row, Column::Exception)?;
        if is_negation(&activity) {
            activity = name(row, Column::Activity)?;
        }

        // Rosters write a word such as "off" in place of the times.
        let [start_text, end_text] = [Column::Start, Column::End].map(|column| row.text(column));
        let is_word = start_text.starts_with(char::is_alphabetic)
            && !start_text.contains(char::is_numeric)
            && (end_text.is_empty() || end_text == start_text);
        let (start, end) = if is_word {
            start_text.clone_into(&mut activity);
            (RowTime { time: None, ..times.read_cell(row, Column::Date)? }, RowTime::default())
        } else {
            let start = times.read(row, Column::Date, Column::Start)?;
            (start, times.read(row, Column::EndDate, Column::End)?)
        };

        let (start, end) = match period(row, start, end)? {
            Some((from, until)) => {
                if start.has_separate_date && end.date.is_none() {
                    clock_periods.push(ClockPeriod { index: shifts.len(), row, from, until });
                }
                (times.write(row, from), times.write(row, until))
            }
            None if activity.is_empty() => {
                findings.add(row, "skipped for lack of times; write `off` to remove a shift");
                continue;
            }
            None => (times.with_zone(row, start.start_date(row)?), String::new()),
        };
        shifts.push(ShiftFileRow {
            agent,
            agent_alternative,
            start,
            end,
            activity,
            row: row.number(),
        });
    }

    for period in night_shifts::after_midnight(&clock_periods, &shifts) {
        let next_day = |time: ImportTime| ImportTime { seconds: time.seconds + DAY, ..time };
        let shift = &mut shifts[period.index];
        shift.start = times.write(period.row, next_day(period.from));
        shift.end = times.write(period.row, next_day(period.until));
        findings.add(period.row, "placed on the next day, as part of that date's night shift");
    }
    if shifts.is_empty() {
        let (name, columns) = (&file.name, SHIFTS.description);
        return Err(format!("{name}: no row has times; it needs the columns {columns}").into());
    }
    warnings.extend(findings.into_lines());
    Ok(ShiftFile { shifts, warnings })
}

/// Returns a row's start and end, or `None` if it has only a date.
fn period(
    row: &DataRow<'_>,
    start: RowTime,
    end: RowTime,
) -> Result<Option<(ImportTime, ImportTime)>, String> {
    let date = start.start_date(row)?;
    // Some programs write midnight as the bare date, and a workbook's date cell has the time 00:00.
    let midnight = |time: RowTime| time.date.filter(|_| !time.has_separate_date).map(|_| 0);
    let from = start.time.or(midnight(start));
    let until = end.time.or(start.range_end).or(midnight(end));
    let is_one_day = end.date.is_none_or(|last| last == date);
    let (from, until) = match (from, until) {
        (None, None) | (Some(0), Some(0)) if is_one_day => return Ok(None),
        (Some(0), None) if is_one_day && !start.has_separate_date => return Ok(None),
        _ if start.time.is_none() && end.time.is_none() => {
            return Err(row.error("the row covers several days; write one row for each day"));
        }
        (Some(from), Some(until)) => (from, until),
        (None, _) => return Err(row.error("the row has no start time; add it")),
        (_, None) => return Err(row.error("the row has no end time; add it in the column `end`")),
    };
    if end.range_end.is_some() || start.range_end.is_some_and(|other| other != until) {
        return Err(row.error("the row has two end times; write one time in each column"));
    }

    let until = if end.date.is_none() && until < from { until + DAY } else { until };
    let offset_seconds = end.offset_seconds.or(start.offset_seconds.filter(|_| end.date.is_none()));
    Ok(Some((
        ImportTime { date, seconds: from, offset_seconds: start.offset_seconds },
        ImportTime { date: end.date.unwrap_or(date), seconds: until, offset_seconds },
    )))
}

/// Returns the two best names of a row's agent. The second may be empty.
fn agent_names(row: &DataRow<'_>) -> Result<[String; 2], String> {
    let parts = [name(row, Column::FirstName)?, name(row, Column::LastName)?];
    let has_parts = row.has_column(Column::FirstName) && row.has_column(Column::LastName);
    let full_name = if has_parts { parts.join(" ").trim().to_owned() } else { String::new() };
    let names = [name(row, Column::Agent)?, full_name, name(row, Column::AgentAlternative)?];

    let mut names = names.into_iter().filter(|it| !it.is_empty());
    let column = if row.has_column(Column::Agent) { Column::Agent } else { Column::LastName };
    let first = names.next().ok_or_else(|| row.cell_error(column, "names no agent; fill it in"))?;
    Ok([first, names.next().unwrap_or_default()])
}

fn name(row: &DataRow<'_>, column: Column) -> Result<String, String> {
    let text = row.text(column);
    let is_error = row.cell(column).is_some_and(|cell| cell.kind == CellKind::FormulaError);
    if is_error || text == "#N/A" || text.starts_with('#') && text.ends_with(['!', '?']) {
        return Err(row.cell_error(column, "is a formula error; correct the formula"));
    }
    Ok(text.split_whitespace().collect::<Vec<_>>().join(" "))
}
