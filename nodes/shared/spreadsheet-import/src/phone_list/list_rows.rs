//! Converts spreadsheet rows to contacts and do-not-call entries. The cluster validates the numbers.

use api_types::v1::{ContactImportRow, DoNotCallImportRow, ListImportError};

use super::{
    ListBatch, ListKind,
    list_columns::{ColumnMeaning, ListColumn, ListColumns},
    number_cells,
    opted_out_numbers::OptedOutNumbers,
    row_source::OwnedRow,
    sheet_layout::RowRole,
    us_registry::NewestChanges,
    vicidial,
};
use crate::{
    CellError, cell_parsing,
    column_headers::ImportColumnKind,
    column_mapping::column_letters,
    spreadsheet_table::{CellKind, SpreadsheetCell},
};

/// Maximum number of do-not-call entries that one row can have.
pub(super) const ENTRIES_PER_ROW_MAX: usize = 100;
const REGISTRY_REASON: &str = "US National Do Not Call Registry";

/// The contents of a row's phone columns.
#[derive(Default)]
struct RowNumbers {
    numbers: Vec<String>,
    /// The extension of the first number that has one.
    extension: Option<String>,
    /// The numbers that could not be read, or not with certainty.
    problems: Vec<ListImportError>,
}

/// What the rows of a file say about each other's numbers. It is complete before the first batch.
#[derive(Default)]
pub(super) struct NumberIndex {
    opted_out: OptedOutNumbers,
    changes: NewestChanges,
}

impl NumberIndex {
    pub(super) fn insert(&mut self, kind: ListKind, row: &OwnedRow, role: &RowRole<'_>) {
        match role {
            RowRole::Registry(change) => self.changes.insert(change),
            RowRole::Data(columns)
                if kind == ListKind::Contacts && do_not_call_status(row, columns).is_some() =>
            {
                for number in row_numbers(row, columns).numbers {
                    self.opted_out.insert(&number, row.number);
                }
            }
            _ => {}
        }
    }
}

/// Adds a row's contact or entries to a batch, and reports what it leaves out.
pub(super) fn add_row(
    batch: &mut ListBatch,
    kind: ListKind,
    row: &OwnedRow,
    role: RowRole<'_>,
    index: &NumberIndex,
) {
    match (role, kind) {
        (RowRole::Title, _) | (RowRole::Header, ListKind::Contacts) => return,
        (RowRole::Header, ListKind::DoNotCall) => {
            let message = |number| {
                format!(
                    "the header has {number:.40}, which may be a phone number; move it to a row of its own"
                )
            };
            let error = number_cells::find_in_row(row)
                .map(|it| row_error(row, "not-imported", message(it)));
            return batch.errors.extend(error);
        }
        (RowRole::Unmapped, ListKind::Contacts) => {
            let message = "the row is above the header, so it was not imported".to_owned();
            return batch.warnings.push(row_error(row, "not-imported", message));
        }
        (RowRole::Unmapped, ListKind::DoNotCall) => {
            let message = "the row has no phone column; write one complete number on each line, \
                add a header row, or map the columns";
            batch.errors.push(row_error(row, "not-imported", message.to_owned()));
        }
        (RowRole::Registry(change), _) if index.changes.supersede(&change) => {}
        (RowRole::Registry(change), _) => {
            let entry = DoNotCallImportRow {
                row: row.number,
                number: change.number,
                reason: REGISTRY_REASON.to_owned(),
                from_registry: true,
                marketing_only: false,
            };
            batch.text_bytes += REGISTRY_REASON.len();
            if change.is_deleted { &mut batch.deletions } else { &mut batch.entries }.push(entry);
        }
        (RowRole::Data(columns), ListKind::Contacts) => {
            match contact(row, columns, &index.opted_out) {
                Ok((contact, warnings)) => {
                    batch.text_bytes += contact.data.keys().map(String::len).sum::<usize>();
                    batch.contacts.push(contact);
                    batch.warnings.extend(warnings);
                }
                Err(error) => batch.errors.push(error),
            }
        }
        (RowRole::Data(columns), ListKind::DoNotCall) => add_entries(batch, row, columns),
    }
    batch.row_count += 1;
}

/// Converts a row to a contact, with a warning for each number that it leaves out.
fn contact(
    row: &OwnedRow,
    columns: &ListColumns,
    opted_out: &OptedOutNumbers,
) -> Result<(ContactImportRow, Vec<ListImportError>), ListImportError> {
    if let Some(status) = do_not_call_status(row, columns) {
        let message = format!(
            "the status is {status}; to block the number in every campaign, also import this file \
             into the do-not-call list"
        );
        return Err(row_error(row, "do-not-call", message));
    }
    let RowNumbers { numbers, extension, mut problems } = row_numbers(row, columns);
    if numbers.is_empty() && !problems.is_empty() {
        return Err(problems.swap_remove(0));
    }
    for number in &numbers {
        if let Some(other) = opted_out.row_of(number) {
            let message = format!("{number} has a DNC status in row {other}");
            return Err(row_error(row, "do-not-call", message));
        }
    }

    let mut contact = ContactImportRow { row: row.number, numbers, ..ContactImportRow::default() };
    let mut name = vec![String::new(); columns.name_parts.len()];
    for (index, cell) in row.cells() {
        let Some(column) = columns.by_index.get(&index) else { continue };
        let value = match (column.meaning, displayed_text(cell)) {
            (ColumnMeaning::Ignored, _) | (ColumnMeaning::Phone, Err(_)) | (_, Ok(None)) => {
                continue;
            }
            (_, Err(error)) => return Err(cell_error(row, column, &error)),
            (_, Ok(Some(value))) => value,
        };
        if let Some(position) = columns.name_parts.iter().position(|part| *part == index) {
            name[position].clone_from(&value);
        }
        if column.meaning == ColumnMeaning::TimeZone {
            let separator = if contact.time_zone.is_empty() { "" } else { " " };
            contact.time_zone = format!("{}{separator}{value}", contact.time_zone);
        } else if !column.variable.is_empty() {
            contact.data.insert(column.variable.clone(), value);
        }
    }
    name.retain(|part| !part.is_empty());
    contact.name = name.join(" ").replace('\n', " ");
    if let Some(extension) = extension {
        contact.data.entry("extension".to_owned()).or_insert(extension);
    }

    let is_abroad = |number: &String| number.starts_with('+') && !number.starts_with("+1");
    if contact.time_zone.is_empty() && !contact.numbers.iter().any(is_abroad) {
        let offset = first_text(row, columns, ColumnMeaning::UtcOffset);
        let zones = offset.and_then(|offset| vicidial::zones_of_offset(&offset));
        contact.time_zone = zones.unwrap_or_default().to_owned();
    }
    Ok((contact, problems))
}

/// Adds a row's do-not-call entries. An unreadable cell does not keep its other numbers off the list.
fn add_entries(batch: &mut ListBatch, row: &OwnedRow, columns: &ListColumns) {
    let status_column = columns.by_index.values().find(|it| it.meaning == ColumnMeaning::Status);
    if let Some(column) = status_column.filter(|_| do_not_call_status(row, columns).is_none()) {
        if column.is_mapped {
            batch.excluded_rows += 1;
        } else {
            let message = format!(
                "the status is not DNC; map the column {} to status to import only the DNC rows, \
                 or to ignore to import all rows",
                column.header
            );
            batch.errors.push(row_error(row, "not-imported", message));
        }
        return;
    }

    let RowNumbers { mut numbers, mut problems, .. } = row_numbers(row, columns);
    // A placeholder such as `N/A` is no number that could be left out.
    if numbers.iter().any(|number| has_digit(number)) {
        numbers.retain(|number| has_digit(number));
    }
    problems.extend(stray_numbers(row, columns));
    if numbers.is_empty() && problems.is_empty() && columns.has_phone_column {
        problems.push(row_error(row, "invalid", "the phone number is missing".into()));
    } else if numbers.len() > ENTRIES_PER_ROW_MAX {
        numbers.truncate(ENTRIES_PER_ROW_MAX);
        let message = format!("only the first {ENTRIES_PER_ROW_MAX} numbers of a row are read");
        problems.push(row_error(row, "invalid", message));
    }
    batch.errors.extend(problems);

    let reason = first_text(row, columns, ColumnMeaning::Reason).unwrap_or_default();
    batch.text_bytes += reason.len() * numbers.len().saturating_sub(1);
    batch.entries.extend(numbers.into_iter().map(|number| DoNotCallImportRow {
        row: row.number,
        number,
        reason: reason.clone(),
        from_registry: false,
        marketing_only: false,
    }));
}

/// Reports what may be a phone number outside the phone columns, unless the user mapped its column.
fn stray_numbers<'a>(
    row: &'a OwnedRow,
    columns: &'a ListColumns,
) -> impl Iterator<Item = ListImportError> + 'a {
    row.cells().filter_map(|(index, cell)| {
        let column = columns.by_index.get(&index);
        if column.is_some_and(|column| column.meaning == ColumnMeaning::Phone || column.is_mapped) {
            return None;
        }
        let number = number_cells::find_in_cell(cell, column.is_some_and(|it| it.has_identifiers))?;
        let header = column
            .map_or_else(|| format!("column {}", column_letters(index)), |it| it.header.clone());
        let message = format!(
            "{header}: {number:.40} may be a phone number; map the column to phone, or to ignore"
        );
        Some(row_error(row, "not-imported", message))
    })
}

fn row_numbers(row: &OwnedRow, columns: &ListColumns) -> RowNumbers {
    let mut found = RowNumbers::default();
    for (column, cell) in columns.cells_of(row, ColumnMeaning::Phone) {
        let (numbers, extension) = number_cells::parse(cell);
        found.extension = found.extension.or(extension);
        for number in numbers {
            match number {
                Ok(number) => found.numbers.push(number),
                Err(error) => found.problems.push(cell_error(row, column, &error)),
            }
        }
    }

    let area_code = first_text(row, columns, ColumnMeaning::AreaCode);
    if let Some(area_code) = area_code.and_then(|it| cell_parsing::normalize_number(&it).ok()) {
        let numbers = found.numbers.into_iter();
        found.numbers = numbers.map(|it| number_cells::with_area_code(it, &area_code)).collect();
    }

    let is_national = |number: &String| cell_parsing::is_digits(number);
    let code = first_text(row, columns, ColumnMeaning::CountryCode);
    let Some(code) = code.filter(|_| found.numbers.iter().any(is_national)) else { return found };
    if let Some(country) = number_cells::find_country(&code) {
        let numbers = found.numbers.into_iter();
        found.numbers = numbers.map(|it| number_cells::with_country_code(it, &country)).collect();
        return found;
    }

    // A country's name may belong to the postal address, but a wrong calling code reaches a stranger.
    let consequence = if has_digit(&code) {
        found.numbers.retain(|number| !is_national(number));
        "are left out"
    } else {
        "are read as numbers of the tenant's country"
    };
    let message = format!(
        "{code:.40} is not a country code such as 44 or GB, so the row's national numbers {consequence}"
    );
    found.problems.push(row_error(row, "invalid", message));
    found
}

fn do_not_call_status(row: &OwnedRow, columns: &ListColumns) -> Option<String> {
    let statuses = columns.cells_of(row, ColumnMeaning::Status);
    let mut statuses = statuses.filter_map(|(_, cell)| displayed_text(cell).ok().flatten());
    statuses.find(|status| vicidial::is_do_not_call_status(status))
}

fn first_text(row: &OwnedRow, columns: &ListColumns, meaning: ColumnMeaning) -> Option<String> {
    columns.cells_of(row, meaning).find_map(|(_, cell)| displayed_text(cell).ok().flatten())
}

fn has_digit(text: &str) -> bool {
    text.contains(char::is_numeric)
}

/// Returns a cell's text for people to read, with dates such as `2026-05-04` and times such as
/// `14:30`.
fn displayed_text(cell: SpreadsheetCell<'_>) -> Result<Option<String>, CellError> {
    let text = match cell.kind {
        CellKind::Date => format_date(cell.text),
        CellKind::Time => format_time(cell.text).unwrap_or_else(|| cell.text.to_owned()),
        CellKind::Text | CellKind::Fraction | CellKind::FormulaError | CellKind::Rounded => {
            return cell_parsing::text(ImportColumnKind::Name, cell);
        }
    };
    Ok(Some(text))
}

pub(crate) fn format_date(iso: &str) -> String {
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
    row_error(
        row,
        "invalid",
        format!("{}: {} (allowed: {})", column.header, error.message, error.allowed),
    )
}

fn row_error(row: &OwnedRow, code: &str, message: String) -> ListImportError {
    ListImportError { row: row.number, code: code.to_owned(), message }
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
