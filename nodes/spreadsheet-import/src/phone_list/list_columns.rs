//! Finds the header row of a contact list or do-not-call list, and decides how each column is used.

use std::collections::{BTreeMap, BTreeSet};

use any_ascii::any_ascii;
use serde::Serialize;

use super::{ListKind, OwnedRow};
use crate::{
    ImportKind,
    cell_parsing::{self, COMPLETE_DIGITS_MIN},
    column_headers::{ColumnHeaderIndex, ImportColumnKind, normalize_header},
    column_mapping::column_letters,
    spreadsheet_table::SpreadsheetCell,
};

/// Maximum number of data fields of a contact, as the cluster enforces it.
const DATA_COLUMNS_MAX: usize = 100;
/// Maximum length of a call variable's name, leaving room for a suffix that makes it unique.
const VARIABLE_CHARS_MAX: usize = 60;

/// Headers of phone numbers, in addition to those that `cordctl import callers` recognises.
const PHONE_HEADERS: &str = "alt phone, alternate phone, alternative phone, phone value, phone no, phone numbers, \
    mobile number, mobile phone number, cell number, contact number, contact phone, landline, msisdn, handynummer, \
    festnetz";
const TIME_ZONE_HEADERS: &str =
    "time zone, tz, zeitzone, fuseau horaire, часовой пояс, zona horaria";
const REASON_HEADERS: &str = "reason, comment, comments, note, notes, grund, kommentar, bemerkung, raison, motif, \
    причина, комментарий, motivo";

/// How a column of a list is used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ColumnMeaning {
    /// One or more phone numbers.
    Phone,
    /// The contact's name.
    Name,
    /// The contact's IANA time zone.
    TimeZone,
    /// Why a number is on the do-not-call list.
    Reason,
    /// A value for the agent's screen, IVR flows and SMS templates.
    Data,
    /// The column is not imported.
    Ignored,
}

/// A column of a list.
#[derive(Debug, Clone, Serialize)]
pub struct ListColumn {
    /// The column's header, or a label such as `column A` if the file has no header row.
    pub header: String,
    /// How the column is used.
    pub meaning: ColumnMeaning,
    /// The name of the call variable that a data column sets. It is empty for other columns.
    pub variable: String,
}

/// The columns of a list, by their zero-based index.
#[derive(Debug)]
pub(super) struct ListColumns {
    /// The number of the header row, or 0 if there is none.
    pub(super) header_row: u32,
    pub(super) by_index: BTreeMap<usize, ListColumn>,
    /// The columns whose values are joined to form the contact's name.
    pub(super) name_parts: Vec<usize>,
}

/// A header cell and what it may mean.
struct Header<'a> {
    index: usize,
    text: &'a str,
    normalized: String,
    /// The meaning in a list of callers, and whether the header also has other common meanings.
    known: Option<(ImportColumnKind, bool)>,
}

impl ListColumns {
    /// Maps the columns, given a list's first rows. Returns `None` if it has no phone column.
    pub(super) fn detect(rows: &[OwnedRow], kind: ListKind) -> Result<Option<Self>, String> {
        let index = ColumnHeaderIndex::new(ImportKind::Callers);
        let candidates = rows.iter().filter(|row| phone_number_cells(row).is_empty());
        let candidates: Vec<_> = candidates.map(|row| (row.number, headers(row, &index))).collect();
        // A header such as "number" can also mean a customer number, so it is the second choice.
        for allows_ambiguous in [false, true] {
            for (number, headers) in &candidates {
                if headers.iter().any(|header| header.is_phone(allows_ambiguous)) {
                    return Self::from_headers(*number, headers, allows_ambiguous, kind).map(Some);
                }
            }
        }
        // A file without a header is accepted only if there is no doubt about the phone column.
        let numbers = rows.first().map(phone_number_cells).unwrap_or_default();
        let [only] = numbers[..] else { return Ok(None) };
        let header = format!("column {}", column_letters(only));
        let column = ListColumn { header, meaning: ColumnMeaning::Phone, variable: String::new() };
        Ok(Some(Self { header_row: 0, by_index: [(only, column)].into(), name_parts: Vec::new() }))
    }

    fn from_headers(
        header_row: u32,
        headers: &[Header<'_>],
        allows_ambiguous: bool,
        kind: ListKind,
    ) -> Result<Self, String> {
        let is_contacts = kind == ListKind::Contacts;
        let name_parts = if is_contacts { name_columns(headers) } else { Vec::new() };
        // `name` is the call variable for the contact's name.
        let mut variables = BTreeSet::from(["name".to_owned()]);
        let mut by_index = BTreeMap::new();
        for header in headers {
            let is_name =
                matches!(header.known, Some((ImportColumnKind::Name | ImportColumnKind::Title, _)));
            let meaning = match kind {
                _ if header.is_phone(allows_ambiguous) => ColumnMeaning::Phone,
                ListKind::DoNotCall if header.is_one_of(REASON_HEADERS) => ColumnMeaning::Reason,
                ListKind::DoNotCall => ColumnMeaning::Ignored,
                ListKind::Contacts if header.is_one_of(TIME_ZONE_HEADERS) => {
                    ColumnMeaning::TimeZone
                }
                ListKind::Contacts if is_name && name_parts.contains(&header.index) => {
                    ColumnMeaning::Name
                }
                ListKind::Contacts => ColumnMeaning::Data,
            };
            let mut variable = String::new();
            if meaning == ColumnMeaning::Data {
                if variables.len() > DATA_COLUMNS_MAX {
                    return Err(format!(
                        "the list has more than {DATA_COLUMNS_MAX} data columns; remove the unused ones"
                    ));
                }
                let stem = variable_name(header);
                variable.clone_from(&stem);
                let mut suffix = 1;
                while !variables.insert(variable.clone()) {
                    suffix += 1;
                    variable = format!("{stem}_{suffix}");
                }
            }
            let column = ListColumn { header: header.text.to_owned(), meaning, variable };
            by_index.insert(header.index, column);
        }
        Ok(Self { header_row, by_index, name_parts })
    }
}

impl Header<'_> {
    fn is_phone(&self, allows_ambiguous: bool) -> bool {
        match self.known {
            Some((ImportColumnKind::Numbers | ImportColumnKind::MobileNumbers, is_ambiguous)) => {
                allows_ambiguous || !is_ambiguous
            }
            _ => self.is_one_of(PHONE_HEADERS),
        }
    }

    fn is_one_of(&self, headers: &str) -> bool {
        headers.split(", ").any(|header| normalize_header(header) == self.normalized)
    }
}

fn headers<'a>(row: &'a OwnedRow, index: &ColumnHeaderIndex) -> Vec<Header<'a>> {
    let headers = row.cells.iter().map(|(column, _, text)| {
        let normalized = normalize_header(text);
        let known = index.column(&normalized).map(|known| (known.column, known.is_ambiguous));
        Header { index: *column, text: text.trim(), normalized, known }
    });
    headers.collect()
}

/// Returns the indices of the cells that look like a complete phone number.
fn phone_number_cells(row: &OwnedRow) -> Vec<usize> {
    let is_number = |cell: SpreadsheetCell<'_>| {
        let text = cell_parsing::text(ImportColumnKind::Numbers, cell).ok().flatten();
        text.and_then(|text| cell_parsing::normalize_number(&text).ok()).is_some_and(|number| {
            let digits = number.strip_prefix('+').unwrap_or(&number);
            digits.len() >= COMPLETE_DIGITS_MIN && cell_parsing::is_digits(digits)
        })
    };
    row.cells().filter(|(_, cell)| is_number(*cell)).map(|(index, _)| index).collect()
}

/// Returns the columns that make up a contact's name.
fn name_columns(headers: &[Header<'_>]) -> Vec<usize> {
    let find = |kind: ImportColumnKind, is_ambiguous: bool| {
        let found = headers.iter().find(|header| header.known == Some((kind, is_ambiguous)));
        found.map(|header| header.index)
    };
    let (name, family) =
        (find(ImportColumnKind::Name, false), find(ImportColumnKind::FamilyName, false));
    let parts =
        match (find(ImportColumnKind::Title, false), find(ImportColumnKind::GivenName, false)) {
            (Some(full), _) => [Some(full), None],
            // Next to a first name, "Name" is the family name, as in German and French files.
            (None, Some(given)) => [Some(given), family.or(name)],
            // Next to a family name, it is the first name, as in Russian and Spanish files.
            (None, None) if name.or(family).is_some() => [name, family],
            (None, None) => [
                find(ImportColumnKind::Name, true)
                    .or_else(|| find(ImportColumnKind::Company, false)),
                None,
            ],
        };
    parts.into_iter().flatten().collect()
}

/// Converts a header to the name of a call variable, such as `Renewal date` to `renewal_date`.
fn variable_name(header: &Header<'_>) -> String {
    let ascii = any_ascii(header.text).to_ascii_lowercase().replace('\'', "");
    let words = ascii.split(|letter: char| !letter.is_ascii_alphanumeric());
    let mut name = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("_");
    name.truncate(VARIABLE_CHARS_MAX);
    if name.is_empty() {
        name = format!("column_{}", column_letters(header.index).to_ascii_lowercase());
    }
    name
}
