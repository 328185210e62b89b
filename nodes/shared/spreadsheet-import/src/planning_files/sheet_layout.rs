//! Finds a sheet's header row, and gives its columns their meanings.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    ReadOptions,
    column_meanings::{CALABRIO, Column, FileFormat},
    sheet_columns::{cell_at, quote},
    time_syntax::{self, TimeNotation},
};
use crate::{
    column_headers::normalize_header,
    column_mapping::{ColumnDescription, DESCRIBED_COLUMNS_MAX, column_letters},
    spreadsheet_table::{SpreadsheetCell, SpreadsheetRow, SpreadsheetTable},
};

/// Number of non-empty rows in which the header is searched.
const HEADER_ROWS_MAX: usize = 50;
/// Maximum number of a header's characters that are examined.
const HEADER_CHARS_MAX: usize = 60;
/// Maximum number of days in a grid.
const GRID_DAYS_MAX: usize = 1_100;
const CALABRIO_WIDTH: usize = 21;
/// NICE IEX writes this and a colon before the first header.
const HEADER_PREFIX: &str = "#fields";

/// A column that has a meaning.
#[derive(Clone)]
pub(super) struct Header {
    pub(super) column: Column,
    /// The position among the known headers, or `None` if the meaning was chosen.
    rank: Option<usize>,
    pub(super) index: usize,
    /// The header, or the column's letters if it has none.
    pub(super) text: String,
    /// The text in lower case, followed by the unit if the sheet has a row of units.
    pub(super) words: Vec<String>,
}

/// The header and the columns of a sheet.
pub(super) struct SheetLayout<'a> {
    pub(super) header_row: Option<SpreadsheetRow<'a>>,
    /// The index of the first row below the header.
    pub(super) body: usize,
    pub(super) headers: Vec<Header>,
    /// Why the columns cannot be read as they are mapped.
    pub(super) conflict: Option<String>,
}

/// Combines a format's known headers with the user's choices.
pub(super) struct LayoutFinder<'f> {
    format: &'f FileFormat,
    known: Vec<(Column, String)>,
    /// The chosen meanings by [`column_key`].
    chosen: BTreeMap<String, Column>,
    rows_are_calls: bool,
}

impl<'f> LayoutFinder<'f> {
    pub(super) fn new(format: &'f FileFormat, options: &ReadOptions) -> Result<Self, String> {
        let known = format.headers.iter().flat_map(|(column, names)| {
            names.split(',').map(|name| (*column, normalize_header(name)))
        });
        let chosen = options.columns.iter().map(|choice| {
            let column =
                format.meanings().find(|it| it.id() == choice.meaning).ok_or_else(|| {
                    let meanings = Vec::from_iter(format.meanings().map(Column::id)).join(", ");
                    format!(
                        "a column cannot mean {}; use one of {meanings}",
                        quote(&choice.meaning)
                    )
                })?;
            Ok((column_key(&choice.column), column))
        });
        let chosen = chosen.collect::<Result<_, String>>()?;
        Ok(Self { format, known: known.collect(), chosen, rows_are_calls: options.rows_are_calls })
    }

    /// Returns the most plausible layout, which may lack required columns.
    pub(super) fn find<'a>(&self, table: &'a SpreadsheetTable) -> SheetLayout<'a> {
        let rows =
            Vec::from_iter((0..table.row_count().min(HEADER_ROWS_MAX)).map(|at| table.row(at)));
        let layout = |header: Option<usize>, body: usize, candidates| {
            let sample = (body..table.row_count()).take(HEADER_ROWS_MAX).map(|at| table.row(at));
            let (headers, conflict) = choose(candidates, sample);
            SheetLayout { header_row: header.map(|at| rows[at]), body, headers, conflict }
        };
        let below = |at: usize| layout(Some(at), at + 1, self.recognise(Some(rows[at])));

        let first_data =
            rows.iter().position(|row| row.cells().count() > 1 && has_clock_time(*row));
        if let Some(at) = first_data.filter(|at| self.format.is_history() && is_calabrio(rows[*at]))
            && (at == 0
                || rows[at - 1].cells().count() < CALABRIO.len()
                || !self.is_header(rows[at - 1]))
        {
            return layout(None, at, self.with_calabrio());
        }
        if let Some(at) = rows.iter().position(|row| self.is_header(*row) && days(*row).len() < 2) {
            return below(at);
        }
        let grids = rows.iter().enumerate().filter_map(|(at, row)| Some((at, self.grid(*row)?)));
        if let Some((at, headers)) = grids.rev().max_by_key(|(_, headers)| headers.len()) {
            return layout(Some(at), at + 1, headers);
        }

        // The header is the row of words above the first row with a date or a time, if there is one.
        let has_time = |row: &SpreadsheetRow<'_>| {
            row.cells().count() > 1
                && row.cells().any(|(_, cell)| time_syntax::parse(cell).is_some())
        };
        let body =
            first_data.or_else(|| rows.iter().position(has_time)).unwrap_or(rows.len().min(1));
        let is_words = |at: &usize| rows[*at].cells().count() > 1 && !has_time(&rows[*at]);
        let header = (0..body).rev().filter(is_words).max_by_key(|at| rows[*at].cells().count());
        let first = rows[..body].iter().position(|row| has_time(row) && row.cells().count() > 2);
        header.map_or_else(|| layout(None, first.unwrap_or(body), self.recognise(None)), below)
    }

    /// Returns true if these columns are enough to read a sheet.
    pub(super) fn is_complete(&self, headers: &[Header]) -> bool {
        self.missing(headers).is_none()
    }

    /// Names what these columns lack to read a sheet.
    pub(super) fn missing(&self, headers: &[Header]) -> Option<&'static str> {
        let has = |column| headers.iter().any(|header| header.column == column);
        let has_start = has(Column::Start) || has(Column::Date) || has(Column::Time);
        let required = if self.format.is_history() {
            let has_calls = has(Column::Calls) || has(Column::CallId) || has(Column::Day);
            [("the start", has_start), ("the offered calls", has_calls || self.rows_are_calls)]
        } else {
            let has_agent = has(Column::Agent) || has(Column::FirstName) && has(Column::LastName);
            [("the agent", has_agent), ("the start", has_start || has(Column::Day))]
        };
        required.into_iter().find(|(_, is_present)| !is_present).map(|(name, _)| name)
    }

    fn is_header(&self, row: SpreadsheetRow<'_>) -> bool {
        // A choice by letters also fits a row that lacks this column, such as a title.
        let mut headers = self.recognise(Some(row));
        let is_complete = self.is_complete(&headers);
        headers.retain(|header| cell_at(row, header.index).is_some());
        is_complete && !headers.is_empty() && !has_clock_time(row)
    }

    fn recognise(&self, row: Option<SpreadsheetRow<'_>>) -> Vec<Header> {
        let mut texts = BTreeMap::from_iter(row.into_iter().flat_map(titles));
        let mut headers = Vec::new();
        for index in (0..DESCRIBED_COLUMNS_MAX).filter(|at| !texts.contains_key(at)) {
            let letters = column_letters(index);
            let chosen = self.chosen.get(&column_key(&letters));
            headers.extend(chosen.map(|column| Header::new(*column, None, index, &letters)));
        }

        while let Some((index, text)) = texts.pop_first() {
            if let Some(column) = self.chosen.get(&column_key(text)) {
                headers.push(Header::new(*column, None, index, text));
            } else if let Some(rank) = self.rank_of(text) {
                headers.push(Header::new(self.known[rank].0, Some(rank), index, text));
            }
        }
        headers
    }

    fn rank_of(&self, text: &str) -> Option<usize> {
        let name = normalize_header(text.split('[').next().unwrap_or(text));
        self.known.iter().position(|(column, known)| {
            name.strip_prefix(known).is_some_and(|suffix| match suffix {
                "" | "utc" | "local" => true,
                "s" | "sec" | "secs" | "seconds" | "inseconds" | "ms" | "min" | "mins"
                | "minutes" => {
                    matches!(column, Column::HandleTime | Column::TotalHandleTime)
                }
                _ => false,
            })
        })
    }

    /// Returns the columns of a row that heads a grid with one column for each day.
    fn grid(&self, row: SpreadsheetRow<'_>) -> Option<Vec<Header>> {
        let days = days(row);
        if !(2..=GRID_DAYS_MAX).contains(&days.len()) || has_clock_time(row) {
            return None;
        }
        let [first, value] = self.format.grid;
        let mut headers = self.recognise(Some(row));
        let is_replaced = |it: &Header| {
            [value, Column::Date, Column::EndDate, Column::End].contains(&it.column)
                || it.column == Column::Time && value == Column::Start
        };
        headers.retain(|header| !is_replaced(header));
        let taken = BTreeSet::from_iter(headers.iter().map(|header| header.index));
        let free = days.iter().filter(|(index, _)| !taken.contains(index));
        headers.extend(free.map(|(index, text)| Header::new(Column::Day, None, *index, text)));

        if !self.is_complete(&headers) {
            // A title may have two dates as well.
            if days.len() == 2 || days[0].0 == 0 {
                return None;
            } else if !taken.contains(&0) {
                headers.push(Header::new(
                    first,
                    Some(0),
                    0,
                    cell_at(row, 0).map_or("A", |it| it.text),
                ));
            }
        }
        Some(headers)
    }

    fn with_calabrio(&self) -> Vec<Header> {
        let mut headers = self.recognise(None);
        for index in 0..CALABRIO_WIDTH {
            if headers.iter().all(|header| header.index != index) {
                let column = CALABRIO.get(index).copied().unwrap_or(Column::Ignore);
                headers.push(Header::new(column, None, index, &column_letters(index)));
            }
        }
        headers
    }
}

impl Header {
    fn new(column: Column, rank: Option<usize>, index: usize, text: &str) -> Self {
        // The letter of column M is not the unit "m".
        let words = if text == column_letters(index) { Vec::new() } else { words(text) };
        Self { column, rank, index, text: text.to_owned(), words }
    }

    fn is_called(&self, name: &str) -> bool {
        self.rank.is_some() && normalize_header(&self.text) == name
    }
}

impl<'a> SheetLayout<'a> {
    /// Returns the header of each column that has one.
    pub(super) fn titles(&self) -> impl Iterator<Item = (usize, &'a str)> + use<'a> {
        self.header_row.into_iter().flat_map(titles)
    }

    /// Describes the columns for the user. Of a grid's days, it has only the first.
    pub(super) fn describe(&self, table: &SpreadsheetTable) -> Vec<ColumnDescription> {
        let mut columns: BTreeMap<usize, [&str; 2]> =
            self.titles().map(|(index, title)| (index, [title, ""])).collect();
        let rows = (self.body..table.row_count()).take(HEADER_ROWS_MAX).map(|at| table.row(at));
        for (index, cell) in rows.filter(|row| !is_comment(*row)).flat_map(SpreadsheetRow::cells) {
            let [_, example] = columns.entry(index).or_default();
            if example.is_empty() {
                *example = cell.text;
            }
        }
        for day in self.headers.iter().filter(|header| header.column == Column::Day).skip(1) {
            columns.remove(&day.index);
        }

        let described =
            columns.into_iter().take(DESCRIBED_COLUMNS_MAX).map(|(index, [title, example])| {
                let header = self.headers.iter().find(|header| header.index == index);
                ColumnDescription::new(
                    index,
                    title,
                    example,
                    header.map_or("", |it| it.column.id()),
                )
            });
        described.collect()
    }
}

/// Returns the form in which a mapping's columns are compared with headers.
pub(super) fn column_key(text: &str) -> String {
    text.trim().chars().take(HEADER_CHARS_MAX).collect::<String>().trim_end().to_lowercase()
}

/// Recognises the line in which NICE IEX names its sort order.
pub(super) fn is_comment(row: SpreadsheetRow<'_>) -> bool {
    row.cells().next().is_some_and(|(_, cell)| cell.text.starts_with("#sort"))
}

/// Splits a header into lower-case words, also where camel case starts one. `UTC+1` is one word.
pub(super) fn words(text: &str) -> Vec<String> {
    let text: String = text.chars().take(HEADER_CHARS_MAX).collect();
    let text = ["Min", "Ms", "Utc", "UTC"]
        .iter()
        .fold(text, |text, word| text.replace(word, &format!(" {word}")));
    let text = text.to_lowercase().replace("utc-", "utc+").replace("gmt-", "gmt+");
    text.split(|it: char| !it.is_alphabetic() && it != '+').map(str::to_owned).collect()
}

/// Keeps the best header of each column. Also describes two columns that mean the same, if any do.
fn choose<'a>(
    mut candidates: Vec<Header>,
    sample: impl Iterator<Item = SpreadsheetRow<'a>>,
) -> (Vec<Header>, Option<String>) {
    candidates.sort_by_key(|header| (header.rank, header.index));
    let mut headers: Vec<Header> = Vec::new();
    let mut conflict = None;
    for header in candidates {
        let is_repeatable =
            matches!(header.column, Column::Breakdown | Column::Day | Column::Ignore)
                || header.column.is_summed() && header.rank.is_none();
        match headers.iter().find(|best| best.column == header.column).filter(|_| !is_repeatable) {
            None => headers.push(header),
            Some(best) if best.rank == header.rank => {
                let [first, second] = [best, &header].map(|it| quote(&it.text));
                conflict = Some(format!(
                    "columns {first} and {second} mean the same; ignore or remove one"
                ));
                headers.push(header);
            }
            // Beside an agent's name, "Name" and "ID" may be those of the shift.
            Some(_)
                if header.column == Column::Agent
                    && !header.is_called("name")
                    && !header.is_called("id") =>
            {
                if headers.iter().all(|it| it.column != Column::AgentAlternative) {
                    headers.push(Header { column: Column::AgentAlternative, ..header });
                }
            }
            Some(_) => {}
        }
    }

    let has = |headers: &[Header], column| headers.iter().any(|it| it.column == column);
    if has(&headers, Column::HandleTime) {
        headers.retain(|it| it.column != Column::TotalHandleTime || it.rank.is_none());
    }
    if has(&headers, Column::TotalHandleTime) {
        headers.retain(|it| it.column != Column::HandleTime || it.rank.is_none());
    }
    if headers.iter().any(|it| it.is_called("vorname")) && !has(&headers, Column::LastName) {
        headers
            .iter_mut()
            .filter(|it| it.is_called("name"))
            .for_each(|it| it.column = Column::LastName);
    }
    choose_start(&mut headers, sample);
    (headers, conflict)
}

/// Decides which columns are the start and the end.
fn choose_start<'a>(
    headers: &mut Vec<Header>,
    mut sample: impl Iterator<Item = SpreadsheetRow<'a>>,
) {
    let find = |column| headers.iter().position(|header| header.column == column);
    let end_date = find(Column::EndDate);
    let end = find(Column::End);
    // Beside a start that has times of day, a column such as "Interval" is a length or a label.
    let start_has_times = find(Column::Start).is_some_and(|start| {
        let time = |row| time_syntax::parse(cell_at(row, headers[start].index)?)?.time;
        sample.any(|row| time(row).is_some_and(|seconds| seconds != 0))
    });
    match (find(Column::Date), find(Column::Start), find(Column::Time)) {
        (None, Some(start), Some(time)) if end.is_none() && !start_has_times => {
            headers[start].column = Column::Date;
            headers[time].column = Column::Start;
        }
        (_, None, Some(only)) | (Some(only), None, None) => headers[only].column = Column::Start,
        _ => {}
    }
    if let (Some(only), None) = (end_date, end) {
        headers[only].column = Column::End;
    }
    headers.retain(|header| header.column != Column::Time);
}

fn titles(row: SpreadsheetRow<'_>) -> impl Iterator<Item = (usize, &str)> {
    row.cells().map(|(index, cell)| {
        let text = cell.text.trim();
        let parts =
            text.split_once(':').filter(|(prefix, _)| prefix.eq_ignore_ascii_case(HEADER_PREFIX));
        (index, parts.map_or(text, |(_, title)| title.trim()))
    })
}

/// Returns the cells that are dates without a time of day.
fn days(row: SpreadsheetRow<'_>) -> Vec<(usize, &str)> {
    let is_day = |cell| {
        time_syntax::parse(cell).is_some_and(|it| it.date.is_some() && it.time.unwrap_or(0) == 0)
    };
    row.cells().filter(|(_, cell)| is_day(*cell)).map(|(index, cell)| (index, cell.text)).collect()
}

fn has_clock_time(row: SpreadsheetRow<'_>) -> bool {
    let is_time = |cell: SpreadsheetCell<'_>| {
        time_syntax::parse(cell).is_some_and(|it| {
            let is_written =
                cell.text.parse::<u32>().is_err() && it.notation == TimeNotation::Clock;
            is_written && it.time.is_some_and(|time| time != 0 || it.date.is_none())
        })
    };
    row.cells().any(|(_, cell)| is_time(cell))
}

fn is_calabrio(row: SpreadsheetRow<'_>) -> bool {
    let minutes = cell_at(row, 0).and_then(|cell| cell.text.parse::<f64>().ok());
    let has_date = cell_at(row, 1).and_then(time_syntax::parse).is_some_and(|it| it.date.is_some());
    row.cells().last().is_some_and(|(index, _)| index + 1 == CALABRIO_WIDTH)
        && minutes.is_some_and(|it| [5.0, 10.0, 15.0, 30.0, 60.0].contains(&it))
        && has_date
}
