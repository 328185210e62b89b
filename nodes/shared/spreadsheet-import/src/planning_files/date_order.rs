//! Decides the order of day and month for a whole file, and reads its dates and times in that order.

use std::{collections::BTreeSet, fmt};

use jiff::{SignedDuration, civil::Date};

use super::{
    DateOrder, PlanningFileError, ReadOptions,
    column_meanings::Column,
    sheet_columns::DataRow,
    time_syntax::{self, DAY, HOUR, TimeNotation, WrittenDate},
};
use crate::spreadsheet_table::CellKind;

/// How one file writes dates and times.
pub(super) struct TimeReader {
    order: DateOrder,
    has_day_fractions: bool,
    /// The time zone of the rows that name none. If empty, it is the tenant's.
    zone: String,
}

/// The date and time in a row's cells. Times are in seconds since midnight.
#[derive(Clone, Copy, Default)]
pub(super) struct RowTime {
    pub(super) date: Option<Date>,
    pub(super) time: Option<i32>,
    pub(super) range_end: Option<i32>,
    pub(super) offset_seconds: Option<i32>,
    /// True if the date is not in the same cell as the time.
    pub(super) has_separate_date: bool,
}

/// A time that displays as the import RPCs expect it.
#[derive(Clone, Copy)]
pub(super) struct ImportTime {
    pub(super) date: Date,
    /// The clock time since the start of `date`, which may exceed a day.
    pub(super) seconds: i32,
    pub(super) offset_seconds: Option<i32>,
}

impl TimeReader {
    /// Examines all dates. Invalid cells are left for [`Self::read`] to report.
    pub(super) fn detect(
        rows: &[DataRow<'_>],
        options: &ReadOptions,
    ) -> Result<Self, PlanningFileError> {
        let chosen = options.date_order;
        let (mut day_first, mut month_first, mut ambiguous) = (None, None, None);
        let (mut first_fields, mut short_years) = (BTreeSet::new(), BTreeSet::new());
        let (mut has_day_fractions, mut date_cell_day_max) = (false, None);
        let columns = [Column::Date, Column::Start, Column::EndDate, Column::End];
        for place @ (row, column) in rows.iter().flat_map(|row| columns.map(|it| (row, it))) {
            let Some(cell) = row.cell(column) else { continue };
            let Some(written) = time_syntax::parse(cell) else { continue };
            has_day_fractions |= written.notation == TimeNotation::DayFraction;
            match written.date {
                Some(WrittenDate::Unordered { fields: [first, second, year], separator }) => {
                    first_fields.insert(first);
                    short_years.extend((year < 100).then_some(year));
                    match (first, second) {
                        (13.., ..=12) => day_first = day_first.or(Some(place)),
                        (..=12, 13..) => month_first = month_first.or(Some(place)),
                        // Countries that write dates with dots put the day first.
                        (1..=12, 1..=12) if first != second && separator != '.' => {
                            ambiguous = ambiguous.or(Some(place));
                        }
                        _ => {}
                    }
                }
                Some(WrittenDate::Ordered([_, _, day])) if cell.kind == CellKind::Date => {
                    date_cell_day_max = date_cell_day_max.max(Some(day));
                }
                _ => {}
            }
        }

        if let Some((row, column)) = day_first.or(month_first) {
            // A spreadsheet program with the other order converts only the days up to the 12th.
            if ambiguous.is_none() && date_cell_day_max.is_some_and(|day| day <= 12) {
                let why = "is text among date cells, whose day and month the spreadsheet program \
                           may have swapped; import the original file, or convert all dates";
                return Err(row.cell_error(column, why).into());
            }
            if chosen.is_none() && short_years.len() > first_fields.len() {
                let why = "seems to start with the year; write years with four digits";
                return Err(row.cell_error(column, why).into());
            }
        }

        let order = match (chosen, day_first, month_first, ambiguous) {
            (Some(order), ..) => order,
            (None, Some((other, _)), Some((row, column)), _) => {
                let why = format!(
                    "has the month first, but row {} has the day first; use one order",
                    other.number()
                );
                return Err(row.cell_error(column, why).into());
            }
            (None, None, None, Some((row, column))) => {
                let why = "is ambiguous, because no date in the file shows whether the day or \
                           the month comes first; choose the date order";
                let message = row.cell_error(column, why);
                return Err(PlanningFileError { message, needs_date_order: true });
            }
            (None, None, Some(_), _) => DateOrder::Mdy,
            (None, _, None, _) => DateOrder::Dmy,
        };
        Ok(Self { order, has_day_fractions, zone: options.time_zone.trim().to_owned() })
    }

    /// Writes a row's time as the import RPCs expect it.
    pub(super) fn write(&self, row: &DataRow<'_>, time: ImportTime) -> String {
        match time.offset_seconds {
            Some(_) => time.to_string(),
            None => self.with_zone(row, time),
        }
    }

    /// Adds the name of the row's time zone to a date or a local time. The server checks the name.
    pub(super) fn with_zone(&self, row: &DataRow<'_>, local: impl fmt::Display) -> String {
        match self.zone(row) {
            zone if zone.is_empty() || zone_offset(zone).is_some() => local.to_string(),
            zone => format!("{local}[{zone}]"),
        }
    }

    fn zone<'z>(&'z self, row: &DataRow<'z>) -> &'z str {
        let of_file = if row.zone.is_empty() { &self.zone } else { row.zone };
        row.cell(Column::TimeZone).map_or(of_file, |cell| cell.text)
    }

    /// Reads a time, and takes its date from `date_column` unless it has its own.
    pub(super) fn read(
        &self,
        row: &DataRow<'_>,
        date_column: Column,
        column: Column,
    ) -> Result<RowTime, String> {
        let own = self.read_cell(row, column)?;
        if own.date.is_some() {
            let offset_seconds = own.offset_seconds.or_else(|| zone_offset(self.zone(row)));
            return Ok(RowTime { offset_seconds, ..own });
        }
        let day = self.read_cell(row, date_column)?;
        if day.date.is_none() && day.time.is_some() {
            return Err(row.cell_error(date_column, "is not a date; write it like 2027-03-02"));
        }
        if day.time.is_some_and(|time| time != 0) && day.time != own.time {
            return Err(row.cell_error(column, "differs from the time in the date column"));
        }
        let offset_seconds = own.offset_seconds.or(day.offset_seconds);
        let offset_seconds = offset_seconds.or_else(|| zone_offset(self.zone(row)));
        Ok(RowTime { date: day.date, offset_seconds, has_separate_date: true, ..own })
    }

    pub(super) fn read_cell(&self, row: &DataRow<'_>, column: Column) -> Result<RowTime, String> {
        let Some(cell) = row.cell(column).filter(|cell| cell.text != "-") else {
            return Ok(RowTime::default());
        };
        let invalid = || {
            let why = "is not a clear date or time; write it like 2027-03-02 09:30 or \
                       2027-03-02T09:30:00+01:00";
            row.cell_error(column, why)
        };
        let written = time_syntax::parse(cell).ok_or_else(invalid)?;
        let time = match (written.notation, written.time) {
            (TimeNotation::Hour, Some(HOUR)) if self.has_day_fractions => Some(DAY),
            (TimeNotation::Hour, Some(1..)) if self.has_day_fractions => return Err(invalid()),
            (_, time) => time,
        };
        let date = written.date.map(|date| {
            let why = "is not a date from 1970 to 2099; check its day, month and year";
            self.resolve(date).ok_or_else(|| row.cell_error(column, why))
        });
        if written.offset_seconds.is_none()
            && self.zone(row).is_empty()
            && row.header_mentions(column, &["utc+", "gmt+"])
        {
            let why = "has its UTC offset in the header; choose the file's time zone, or add \
                       the offset to each time";
            return Err(row.cell_error(column, why));
        }
        let is_utc = row.header_mentions(column, &["utc", "gmt"]);
        Ok(RowTime {
            date: date.transpose()?,
            time,
            range_end: written.range_end,
            offset_seconds: written.offset_seconds.or(is_utc.then_some(0)),
            has_separate_date: false,
        })
    }

    fn resolve(&self, written: WrittenDate) -> Option<Date> {
        let ((WrittenDate::Ordered([year, month, day]), _)
        | (WrittenDate::Unordered { fields: [day, month, year], .. }, DateOrder::Dmy)
        | (WrittenDate::Unordered { fields: [month, day, year], .. }, DateOrder::Mdy)) =
            (written, self.order);
        let year = match year {
            0..70 => year + 2000,
            70..100 => year + 1900,
            1970..2100 => year,
            _ => return None,
        };
        Date::new(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?).ok()
    }
}

/// Returns the offset of a time zone such as `UTC`, `UTC+8` or `-05:00`. Excel drops the plus of `+8`.
fn zone_offset(zone: &str) -> Option<i32> {
    match zone.chars().next()? {
        '0'..='9' => time_syntax::parse_offset(&format!("+{zone}")),
        _ => time_syntax::parse_offset(&zone.to_ascii_lowercase()),
    }
}

impl RowTime {
    /// Returns the date of a row's start, which is required.
    pub(super) fn start_date(&self, row: &DataRow<'_>) -> Result<Date, String> {
        let column = if row.has_column(Column::Date) { Column::Date } else { Column::Start };
        self.date.ok_or_else(|| row.cell_error(column, "has no date; give every row its date"))
    }
}

impl fmt::Display for ImportTime {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let elapsed = SignedDuration::from_secs(self.seconds.into());
        let time = self.date.at(0, 0, 0, 0).saturating_add(elapsed);
        match self.offset_seconds {
            None => write!(out, "{} {}", time.date(), time.time()),
            Some(offset) => {
                let (sign, minutes) = (if offset < 0 { '-' } else { '+' }, offset.abs() / 60);
                write!(out, "{time}{sign}{:02}:{:02}", minutes / 60, minutes % 60)
            }
        }
    }
}
