//! Reads history files for forecasts, and shift files. `docs/reference/planning-files.md` describes both.
//!
//! This module only normalises how values are written. The server resolves time zones, agents,
//! duplicates and overlaps, because REST clients need the same checks.

mod column_meanings;
mod date_order;
mod history_rows;
#[cfg(test)]
mod layout_tests;
mod night_shifts;
mod number_syntax;
mod sheet_columns;
mod sheet_layout;
mod shift_rows;
#[cfg(test)]
mod tests;
mod time_syntax;
mod unread_text;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use history_rows::{HistoryFile, HistoryFileRow, read_history};
pub use shift_rows::{ShiftFile, ShiftFileRow, read_shifts};

use self::sheet_layout::LayoutFinder;
use crate::{FileContent, ImportFile, import_preview::SheetColumns, list_examples};

/// What the user has chosen for reading a file.
#[derive(Debug, Default, Clone, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ReadOptions {
    /// The meanings of columns. The others are recognised by their headers.
    pub columns: Vec<ChosenColumn>,
    /// Without it, the file's dates must show their order.
    #[serde(skip)]
    pub date_order: Option<DateOrder>,
    /// The time zone of the times that have no other. If empty, it is the tenant's.
    pub time_zone: String,
    /// True if each row of a history file is one call.
    pub rows_are_calls: bool,
    /// The queue of a history file that does not name several.
    pub queue: String,
    /// Without `queue`, the queue of a history file that names none.
    pub default_queue: String,
}

/// The meaning that a user has given to a column.
#[derive(Debug, Clone, Deserialize)]
pub struct ChosenColumn {
    /// The column's header, or its letters if it has none.
    pub column: String,
    /// The name of the meaning, such as `start`.
    pub meaning: String,
}

/// A file's columns as the user sees them, even if the file cannot be read with them.
#[derive(Debug, Default, Serialize)]
pub struct FileColumns {
    sheets: Vec<SheetColumns>,
    meanings: Vec<&'static str>,
}

/// The order of day and month in a date such as 03/02/2027.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum DateOrder {
    /// The day comes first, so 03/02/2027 is 3 February.
    Dmy,
    /// The month comes first, so 03/02/2027 is 2 March.
    Mdy,
}

/// Why a file cannot be read. Its JSON form is the reply of the web application's import route.
#[derive(Debug, Serialize)]
pub struct PlanningFileError {
    /// The file, the row, the cause and the remedy.
    #[serde(rename = "refusal")]
    pub message: String,
    /// True if the user must choose a [`DateOrder`].
    pub needs_date_order: bool,
}

/// Collects warnings about rows, so that a finding in many rows takes one line.
#[derive(Default)]
struct RowWarnings<'a>(BTreeMap<(&'a str, &'static str), Vec<u32>>);

impl FileColumns {
    /// Describes the columns of a history file, or else those of a shift file.
    #[must_use]
    pub fn of(file: &ImportFile, is_history: bool, options: &ReadOptions) -> Self {
        let format = if is_history { &column_meanings::HISTORY } else { &column_meanings::SHIFTS };
        let (FileContent::Tables(content), Ok(finder)) =
            (&file.content, LayoutFinder::new(format, options))
        else {
            return Self::default();
        };
        let tables = content.tables.iter().filter(|table| table.row_count() > 0);
        let mut layouts = Vec::from_iter(tables.map(|table| (table, finder.find(table))));
        if layouts.iter().any(|(_, layout)| finder.is_complete(&layout.headers)) {
            layouts.retain(|(_, layout)| finder.is_complete(&layout.headers));
        }

        let sheets = layouts.iter().map(|(table, layout)| SheetColumns {
            name: table.location.clone(),
            columns: layout.describe(table),
        });
        Self { sheets: sheets.collect(), meanings: format.meanings().map(|it| it.id()).collect() }
    }

    /// Returns one JSON object with the columns, and with the file's rows or its error.
    pub fn reply(
        &self,
        read: Result<impl Serialize, PlanningFileError>,
    ) -> serde_json::Result<Vec<u8>> {
        #[derive(Serialize)]
        struct Reply<'a, T> {
            #[serde(flatten)]
            columns: &'a FileColumns,
            #[serde(flatten)]
            read: T,
        }
        match read {
            Ok(read) => serde_json::to_vec(&Reply { columns: self, read }),
            Err(read) => serde_json::to_vec(&Reply { columns: self, read }),
        }
    }
}

impl From<String> for PlanningFileError {
    fn from(message: String) -> Self {
        Self { message, needs_date_order: false }
    }
}

impl<'a> RowWarnings<'a> {
    fn add(&mut self, row: &sheet_columns::DataRow<'a>, finding: &'static str) {
        let rows = self.0.entry((row.location, finding)).or_default();
        // A row of a grid is read once for each day.
        if rows.last() != Some(&row.number()) {
            rows.push(row.number());
        }
    }

    fn into_lines(self) -> impl Iterator<Item = String> {
        self.0.into_iter().map(|((location, finding), rows)| {
            let noun = if rows.len() == 1 { "row" } else { "rows" };
            format!("{location}: {noun} {}: {finding}", list_examples(rows))
        })
    }
}
