//! Converts spreadsheet rows to contacts and do-not-call entries. The cluster validates the numbers.

use proto::v1::{ContactImportRow, DoNotCallImportRow, ListImportError};

use super::{
    OwnedRow,
    list_columns::{ColumnMeaning, ListColumn, ListColumns},
};
use crate::{
    CellError,
    cell_parsing::{self, normalize_number},
    column_headers::ImportColumnKind,
    spreadsheet_table::{CellKind, SpreadsheetCell},
};

/// Maximum number of do-not-call entries that one row can have.
pub(super) const ENTRIES_PER_ROW_MAX: usize = 100;

/// Converts a row to a contact, or returns the error of its first unreadable cell.
pub(super) fn contact(
    row: &OwnedRow,
    columns: &ListColumns,
) -> Result<ContactImportRow, ListImportError> {
    let mut contact = ContactImportRow { row: row.number, ..ContactImportRow::default() };
    let mut name = vec![String::new(); columns.name_parts.len()];
    for (index, cell) in row.cells() {
        let Some(column) = columns.by_index.get(&index) else { continue };
        let invalid = |error| cell_error(row, column, &error);
        if column.meaning == ColumnMeaning::Phone {
            for number in phone_numbers(cell) {
                contact.numbers.push(number.map_err(invalid)?);
            }
            continue;
        }
        let Some(value) = displayed_text(cell).map_err(invalid)? else { continue };
        if let Some(position) = columns.name_parts.iter().position(|part| *part == index) {
            name[position].clone_from(&value);
        }
        if column.meaning == ColumnMeaning::TimeZone {
            let separator = if contact.time_zone.is_empty() { "" } else { " " };
            contact.time_zone = format!("{}{separator}{value}", contact.time_zone);
        } else if column.meaning == ColumnMeaning::Data {
            contact.data.insert(column.variable.clone(), value);
        }
    }
    name.retain(|part| !part.is_empty());
    contact.name = name.join(" ").replace('\n', " ");
    Ok(contact)
}

/// Converts a row to do-not-call entries, and returns its first error. An unreadable cell does not
/// keep the row's other numbers off the list.
pub(super) fn do_not_call_entries(
    row: &OwnedRow,
    columns: &ListColumns,
) -> (Vec<DoNotCallImportRow>, Option<ListImportError>) {
    let (mut numbers, mut reason, mut first_error) = (Vec::new(), None, None);
    for (index, cell) in row.cells() {
        match columns.by_index.get(&index) {
            Some(column) if column.meaning == ColumnMeaning::Phone => {
                for number in phone_numbers(cell) {
                    match number {
                        Ok(number) => numbers.push(number),
                        Err(error) => {
                            first_error.get_or_insert_with(|| cell_error(row, column, &error));
                        }
                    }
                }
            }
            Some(column) if column.meaning == ColumnMeaning::Reason && reason.is_none() => {
                reason = displayed_text(cell).ok().flatten();
            }
            _ => {}
        }
    }
    if numbers.is_empty() {
        first_error.get_or_insert_with(|| invalid_row(row, "the phone number is missing".into()));
    } else if numbers.len() > ENTRIES_PER_ROW_MAX {
        numbers.truncate(ENTRIES_PER_ROW_MAX);
        let message = format!("only the first {ENTRIES_PER_ROW_MAX} numbers of a row are read");
        first_error = Some(invalid_row(row, message));
    }
    let reason = reason.unwrap_or_default();
    let entry = |number| DoNotCallImportRow { row: row.number, number, reason: reason.clone() };
    (numbers.into_iter().map(entry).collect(), first_error)
}

/// Returns the numbers in a cell, without the formatting that a spreadsheet program has added.
fn phone_numbers(cell: SpreadsheetCell<'_>) -> Vec<Result<String, CellError>> {
    let numbers = cell_parsing::text(ImportColumnKind::Numbers, cell).and_then(|text| {
        let text = text.unwrap_or_default();
        // The comma in a rounded number such as `4,93055E+11` does not separate two numbers.
        if cell_parsing::is_rounded_exponent(&text) {
            return Ok(vec![normalize_number(&text)]);
        }
        let items = cell_parsing::items(ImportColumnKind::Numbers, &text)?;
        Ok(items.into_iter().map(normalize_number).collect())
    });
    numbers.unwrap_or_else(|error| vec![Err(error)])
}

/// Returns a cell's text for people to read, with dates such as `2026-05-04` and times such as
/// `14:30`.
fn displayed_text(cell: SpreadsheetCell<'_>) -> Result<Option<String>, CellError> {
    let text = match cell.kind {
        CellKind::Date => format_date(cell.text),
        CellKind::Time => format_time(cell.text).unwrap_or_else(|| cell.text.to_owned()),
        CellKind::Text | CellKind::FormulaError | CellKind::Rounded => {
            return cell_parsing::text(ImportColumnKind::Name, cell);
        }
    };
    Ok(Some(text))
}

fn format_date(iso: &str) -> String {
    let Some((date, time)) = iso.trim_end_matches('Z').split_once('T') else { return iso.into() };
    let time = time.strip_suffix(":00").filter(|short| short.len() == 5).unwrap_or(time);
    // A workbook stores a time without a date as a time on the first day of its calendar.
    match (date, time) {
        ("1899-12-30" | "1899-12-31" | "1904-01-01", _) => time.to_owned(),
        (_, "00:00") => date.to_owned(),
        _ => format!("{date} {time}"),
    }
}

/// Formats an ISO 8601 duration such as `PT14H30M00S`, or a fraction of a day, as `14:30`.
fn format_time(stored: &str) -> Option<String> {
    if let Some(duration) = stored.strip_prefix("PT") {
        let (hours, rest) = duration.split_once('H')?;
        return Some(format!("{hours:0>2}:{:0>2}", rest.split_once('M')?.0));
    }
    let minutes = (stored.parse::<f64>().ok().filter(|days| *days >= 0.0)? * 1_440.0).round();
    Some(format!("{:02}:{:02}", (minutes / 60.0).floor(), minutes % 60.0))
}

fn cell_error(row: &OwnedRow, column: &ListColumn, error: &CellError) -> ListImportError {
    invalid_row(row, format!("{}: {} (allowed: {})", column.header, error.message, error.allowed))
}

fn invalid_row(row: &OwnedRow, message: String) -> ListImportError {
    ListImportError { row: row.number, code: "invalid".to_owned(), message }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_and_times_are_shown_as_people_write_them() {
        for (kind, text, expected) in [
            (CellKind::Date, "2026-05-04T00:00:00", "2026-05-04"),
            (CellKind::Date, "2026-05-04T14:30:00", "2026-05-04 14:30"),
            (CellKind::Date, "1899-12-31T09:05:00", "09:05"),
            (CellKind::Time, "PT9H05M00S", "09:05"),
            (CellKind::Time, "0.6041666666666666", "14:30"),
        ] {
            let shown = displayed_text(SpreadsheetCell { kind, text });
            assert_eq!(shown, Ok(Some(expected.to_owned())));
        }
    }
}
