//! Column definitions, which tables, wide tables, CSV output and `--sort-by` all share.

use std::cmp::Ordering;

use api_types::csv;

use crate::{
    output_rendering::{
        TableCell, format_duration, format_percent, format_range, number_cell, or_dash, state_cell,
        text_cell,
    },
    terminal_text::sanitize,
    time_zone,
};

/// One column of a list of `T`.
pub struct TableColumn<T> {
    /// The CSV header, which must not change between releases.
    pub header: &'static str,
    /// The column heading in terminal tables, which may differ from the CSV header.
    pub title: &'static str,
    /// True if the column appears only with `-o wide` and `-o csv`.
    pub is_wide: bool,
    value: ColumnValueGetter<T>,
    /// An optional function that produces the cell text for terminal tables, if that differs from
    /// the CSV value.
    label: Option<fn(&T) -> String>,
}

/// Lower and upper bound of a duration in milliseconds. `None` means that there is no upper bound.
type DurationRange = (u64, Option<u64>);

/// A column's value type and the function that reads the value from a row. `None` is an empty cell.
enum ColumnValueGetter<T> {
    /// Free text.
    Text(fn(&T) -> String),
    /// A state name, coloured according to its meaning.
    State(fn(&T) -> String),
    /// An integer count.
    Count(fn(&T) -> Option<u64>),
    /// An integer that can be negative.
    Signed(fn(&T) -> i64),
    /// A duration in milliseconds.
    Duration(fn(&T) -> Option<u64>),
    /// A ratio in thousandths, shown as a percentage.
    Percentage(fn(&T) -> Option<u64>),
    /// An average in hundredths. For example, the value 425 is displayed as `4.25`.
    Mean(fn(&T) -> Option<u64>),
    /// A timestamp in Unix milliseconds.
    Timestamp(fn(&T) -> Option<u64>),
    /// A range of durations in milliseconds, and the text to show if the range is unknown.
    Range(fn(&T) -> Option<DurationRange>, &'static str),
}

/// The value by which a row is sorted.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum RowSortKey {
    /// Sorts numerically.
    Number(i128),
    /// Sorts alphabetically, ignoring case.
    Text(String),
    /// An empty cell, which sorts last.
    Empty,
}

impl RowSortKey {
    /// Returns the sort key for a text. Empty text sorts last.
    pub fn text(text: &str) -> Self {
        if text.is_empty() { Self::Empty } else { Self::Text(text.to_lowercase()) }
    }

    /// Compares two sort keys. Empty cells come last even in descending order.
    pub fn compare(&self, other: &Self, descending: bool) -> Ordering {
        match (self, other) {
            (Self::Empty, _) | (_, Self::Empty) => self.cmp(other),
            _ if descending => other.cmp(self),
            _ => self.cmp(other),
        }
    }
}

impl<T> TableColumn<T> {
    const fn new(header: &'static str, value: ColumnValueGetter<T>) -> Self {
        Self { header, title: header, is_wide: false, value, label: None }
    }

    /// Creates a free-text column.
    pub const fn text(header: &'static str, getter: fn(&T) -> String) -> Self {
        Self::new(header, ColumnValueGetter::Text(getter))
    }

    /// Creates a column of coloured state names.
    pub const fn state(header: &'static str, getter: fn(&T) -> String) -> Self {
        Self::new(header, ColumnValueGetter::State(getter))
    }

    /// Creates a column of integer counts.
    pub const fn count(header: &'static str, getter: fn(&T) -> Option<u64>) -> Self {
        Self::new(header, ColumnValueGetter::Count(getter))
    }

    /// Creates a column of integers that can be negative.
    pub const fn signed(header: &'static str, getter: fn(&T) -> i64) -> Self {
        Self::new(header, ColumnValueGetter::Signed(getter))
    }

    /// Creates a column of durations in milliseconds.
    pub const fn duration(header: &'static str, getter: fn(&T) -> Option<u64>) -> Self {
        Self::new(header, ColumnValueGetter::Duration(getter))
    }

    /// Creates a percentage column from values in thousandths.
    pub const fn percentage(header: &'static str, getter: fn(&T) -> Option<u64>) -> Self {
        Self::new(header, ColumnValueGetter::Percentage(getter))
    }

    /// Creates a column of averages. `getter` returns hundredths, so 425 is displayed as `4.25`.
    pub const fn mean(header: &'static str, getter: fn(&T) -> Option<u64>) -> Self {
        Self::new(header, ColumnValueGetter::Mean(getter))
    }

    /// Creates a column of timestamps in Unix milliseconds.
    pub const fn timestamp(header: &'static str, getter: fn(&T) -> Option<u64>) -> Self {
        Self::new(header, ColumnValueGetter::Timestamp(getter))
    }

    /// Creates a column of duration ranges, such as `5.0s-7.5s`. `unknown` is the placeholder shown
    /// when `getter` returns `None`.
    pub const fn range(
        header: &'static str,
        unknown: &'static str,
        getter: fn(&T) -> Option<DurationRange>,
    ) -> Self {
        Self::new(header, ColumnValueGetter::Range(getter, unknown))
    }

    /// Restricts the column to `-o wide` and `-o csv`.
    pub const fn wide(mut self) -> Self {
        self.is_wide = true;
        self
    }

    /// Sets a different heading for terminal tables. The CSV header is unchanged, and `--sort-by`
    /// accepts both names.
    pub const fn titled(mut self, title: &'static str) -> Self {
        self.title = title;
        self
    }

    /// Makes tables show the text returned by `label` instead of the column's value. CSV output
    /// still shows the value. This affects only text and state columns.
    pub const fn shown_as(mut self, label: fn(&T) -> String) -> Self {
        self.label = Some(label);
        self
    }

    /// Returns true if the column shows timestamps, whose heading needs a time zone.
    pub const fn is_timestamp(&self) -> bool {
        matches!(self.value, ColumnValueGetter::Timestamp(_))
    }

    /// Formats a row's value as a table cell.
    pub fn cell(&self, row: &T) -> TableCell {
        match &self.value {
            ColumnValueGetter::Text(getter) => text_cell(self.label.unwrap_or(*getter)(row)),
            ColumnValueGetter::State(getter) => state_cell(self.label.unwrap_or(*getter)(row)),
            ColumnValueGetter::Count(getter) => number_cell(or_dash(getter(row))),
            ColumnValueGetter::Signed(getter) => number_cell(getter(row)),
            ColumnValueGetter::Duration(getter) => {
                number_cell(or_dash(getter(row).map(format_duration)))
            }
            ColumnValueGetter::Percentage(getter) => {
                number_cell(or_dash(getter(row).map(format_percent)))
            }
            ColumnValueGetter::Mean(getter) => {
                number_cell(or_dash(getter(row).map(format_hundredths)))
            }
            ColumnValueGetter::Timestamp(getter) => {
                text_cell(or_dash(getter(row).map(time_zone::format_timestamp)))
            }
            ColumnValueGetter::Range(getter, unknown) => {
                text_cell(getter(row).map_or_else(
                    || (*unknown).to_owned(),
                    |(from, until)| format_range(from, until),
                ))
            }
        }
    }

    /// Returns the CSV header, including the unit.
    pub fn csv_header(&self) -> String {
        match &self.value {
            ColumnValueGetter::Text(_)
            | ColumnValueGetter::State(_)
            | ColumnValueGetter::Count(_)
            | ColumnValueGetter::Signed(_)
            | ColumnValueGetter::Mean(_) => self.header.to_owned(),
            ColumnValueGetter::Duration(_) | ColumnValueGetter::Range(..) => {
                format!("{} (s)", self.header)
            }
            ColumnValueGetter::Percentage(_) => format!("{} (%)", self.header),
            ColumnValueGetter::Timestamp(_) => format!("{} ({})", self.header, time_zone::name()),
        }
    }

    /// Formats a row's value for CSV, with plain numbers and an empty string for missing values.
    pub fn csv_cell(&self, row: &T) -> String {
        let some = |text: Option<String>| text.unwrap_or_default();
        match &self.value {
            ColumnValueGetter::Text(getter) | ColumnValueGetter::State(getter) => getter(row),
            ColumnValueGetter::Count(getter) => some(getter(row).map(|count| count.to_string())),
            ColumnValueGetter::Signed(getter) => getter(row).to_string(),
            ColumnValueGetter::Duration(getter) => some(getter(row).map(format_seconds)),
            ColumnValueGetter::Percentage(getter) => {
                some(getter(row).map(|permille| format!("{}.{}", permille / 10, permille % 10)))
            }
            ColumnValueGetter::Mean(getter) => some(getter(row).map(format_hundredths)),
            ColumnValueGetter::Timestamp(getter) => {
                some(getter(row).map(time_zone::format_timestamp))
            }
            ColumnValueGetter::Range(getter, _) => some(getter(row).map(|(from, until)| {
                format!(
                    "{} to {}",
                    format_seconds(from),
                    until.map_or_else(|| "?".to_owned(), format_seconds)
                )
            })),
        }
    }

    /// Returns a row's value as it is written to a CSV file.
    pub fn escaped_csv_cell(&self, row: &T) -> csv::Cell {
        match &self.value {
            ColumnValueGetter::Signed(getter) => getter(row).into(),
            _ => sanitize(&self.csv_cell(row)).into(),
        }
    }

    /// Returns a row's sort key for this column.
    pub fn sort_key(&self, row: &T) -> RowSortKey {
        let some = |number: Option<u64>| {
            number.map_or(RowSortKey::Empty, |it| RowSortKey::Number(it.into()))
        };
        match &self.value {
            ColumnValueGetter::Text(getter) | ColumnValueGetter::State(getter) => {
                RowSortKey::text(&getter(row))
            }
            ColumnValueGetter::Count(getter)
            | ColumnValueGetter::Duration(getter)
            | ColumnValueGetter::Percentage(getter)
            | ColumnValueGetter::Mean(getter)
            | ColumnValueGetter::Timestamp(getter) => some(getter(row)),
            ColumnValueGetter::Signed(getter) => RowSortKey::Number(getter(row).into()),
            ColumnValueGetter::Range(getter, _) => some(getter(row).map(|(from, _)| from)),
        }
    }
}

/// Converts a ratio to a whole number of `parts`, such as thousandths.
pub(crate) fn scaled(ratio: Option<f64>, parts: f64) -> Option<u64> {
    ratio.map(|ratio| (ratio * parts).round() as u64)
}

fn format_hundredths(hundredths: u64) -> String {
    format!("{}.{:02}", hundredths / 100, hundredths % 100)
}

fn format_seconds(ms: u64) -> String {
    format!("{}.{}", ms / 1000, ms % 1000 / 100)
}
