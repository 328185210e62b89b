//! Reads campaign contact lists and do-not-call lists in batches. A CSV file is streamed, and only
//! the numbers with a DNC status or a registry change stay in memory. A workbook is read into memory.
//!
//! Every phone number in a do-not-call list becomes an entry or an error, wherever it stands in the
//! file, unless the user has excluded its column or its status.

mod column_overrides;
mod csv_stream;
mod list_columns;
mod list_headers;
mod list_preview;
pub(crate) mod list_rows;
mod number_cells;
mod opted_out_numbers;
mod row_source;
mod sheet_layout;
mod stray_quotes;
#[cfg(test)]
mod tests;
mod us_registry;
mod vicidial;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    io::{Read, Seek},
};

use api_types::v1::{ContactImportRow, Country, DoNotCallImportRow, ListImportError};
use encoding_rs::Encoding;
use serde::Serialize;

pub use self::{
    column_overrides::ColumnOverride,
    list_columns::{ColumnMeaning, ListColumn},
    list_preview::list_preview,
};
use self::{
    list_rows::{ENTRIES_PER_ROW_MAX, NumberIndex},
    row_source::RowSource,
    sheet_layout::{RowRole, SheetLayout},
};
use crate::{
    column_mapping::{HEADER_SEARCH_ROWS, column_letters},
    list_examples,
    workbook_reader::HiddenSheets,
};

/// Maximum number of rows that the cluster accepts in one request.
const BATCH_ROWS_MAX: usize = 5_000;
/// The size of text at which a batch ends early.
const BATCH_BYTES: usize = 2 * 1024 * 1024;

const NO_PHONE_COLUMN: &str = "no column of phone numbers was found; add a header row in which \
    that column is named phone, or map the column, as in --column B=phone";

/// What a list contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListKind {
    /// The contacts of a campaign.
    Contacts,
    /// Numbers for the do-not-call list.
    DoNotCall,
}

/// What the user has chosen for an import.
#[derive(Debug, Default)]
pub struct ListOptions {
    /// The encoding of a CSV file. If unset, it is detected.
    pub encoding: Option<&'static Encoding>,
    /// The corrections of the detected column mapping.
    pub columns: Vec<ColumnOverride>,
}

/// An open list whose syntax has been checked to the end of the file.
pub struct ListFile<R> {
    kind: ListKind,
    name: String,
    sheets: Vec<Sheet<R>>,
    numbers: NumberIndex,
    /// The index of the sheet from which the next batch is read.
    current: usize,
    /// Warnings about the parts of the file that are skipped.
    pub warnings: Vec<String>,
    /// The name of the file's encoding, if it is a code page that was detected automatically.
    pub code_page: Option<&'static str>,
}

/// What was found in a CSV file or in one sheet of a workbook.
#[derive(Debug, Default, Serialize)]
pub struct SheetSummary {
    /// The file's name, followed by the sheet's name if the file has several sheets.
    pub location: String,
    /// The columns from left to right. If the sheet has several headers, they are the first one's.
    pub columns: Vec<ListColumn>,
    /// The number of rows in the format of the US National Do Not Call Registry.
    pub registry_rows: u64,
    /// The number of non-empty rows other than headers and titles.
    #[serde(skip)]
    row_count: u64,
    #[serde(skip)]
    has_phone_column: bool,
}

/// As many consecutive rows of one sheet as fit into one request.
#[derive(Debug, Default)]
pub struct ListBatch {
    /// The index of the sheet in [`ListFile::sheets`].
    pub sheet: usize,
    /// The rows of a contact list.
    pub contacts: Vec<ContactImportRow>,
    /// The numbers of a do-not-call list.
    pub entries: Vec<DoNotCallImportRow>,
    /// The numbers that a registry's change list deletes. Apply them after `entries`.
    pub deletions: Vec<DoNotCallImportRow>,
    /// The rows and, in a do-not-call list, the numbers that could not be read.
    pub errors: Vec<ListImportError>,
    /// The numbers that were left out of a contact list although no contact was rejected.
    pub warnings: Vec<ListImportError>,
    /// The number of spreadsheet rows, including those with errors.
    pub row_count: usize,
    /// The number of rows of a do-not-call list that a mapped status column has excluded.
    pub excluded_rows: usize,
    text_bytes: usize,
}

struct Sheet<R> {
    rows: RowSource<R>,
    layout: SheetLayout,
    summary: SheetSummary,
}

impl<R: Read + Seek> ListFile<R> {
    /// Opens a CSV file or a workbook. The whole file is read once, so that an error near its end
    /// is found before the first rows are imported.
    pub fn open(
        kind: ListKind,
        name: &str,
        source: R,
        options: &ListOptions,
    ) -> Result<Self, String> {
        let file = Self::inspect(kind, name, source, options)?;
        file.check_columns(options)?;
        Ok(file)
    }

    /// Returns the sheets in their order.
    pub fn sheets(&self) -> impl Iterator<Item = &SheetSummary> {
        self.sheets.iter().map(|sheet| &sheet.summary)
    }

    /// Returns the number of non-empty rows other than headers and titles.
    pub fn row_count(&self) -> u64 {
        self.sheets().map(|sheet| sheet.row_count).sum()
    }

    /// Returns the next rows, or `None` at the end of the file.
    pub fn next_batch(&mut self) -> Result<Option<ListBatch>, String> {
        while let Some(sheet) = self.sheets.get_mut(self.current) {
            if self.kind == ListKind::DoNotCall || sheet.summary.has_phone_column {
                let batch = sheet.next_batch(self.kind, &self.numbers);
                let batch = batch.map_err(|problem| format!("{}: {problem}", self.name))?;
                if batch.row_count + batch.errors.len() + batch.warnings.len() > 0 {
                    return Ok(Some(ListBatch { sheet: self.current, ..batch }));
                }
            }
            self.current += 1;
        }
        Ok(None)
    }

    /// Reads a file to its end, even if its columns do not make it a list yet.
    fn inspect(
        kind: ListKind,
        name: &str,
        source: R,
        options: &ListOptions,
    ) -> Result<Self, String> {
        let in_file = |problem: String| format!("{name}: {problem}");
        let hidden_sheets = match kind {
            ListKind::Contacts => HiddenSheets::Skip,
            ListKind::DoNotCall => HiddenSheets::Read,
        };
        let file =
            row_source::open(name, source, options.encoding, hidden_sheets).map_err(in_file)?;

        let mut warnings = file.warnings;
        let mut sheets = Vec::new();
        let mut numbers = NumberIndex::default();
        for (index, rows) in file.sources.into_iter().enumerate() {
            let overrides = options.columns.iter().filter(|it| it.applies_to_sheet(index));
            let overrides = overrides.cloned().collect();
            let sheet = Sheet::inspect(kind, name, rows, overrides, &mut numbers, &mut warnings);
            sheets.push(sheet.map_err(in_file)?);
        }
        let (name, code_page) = (name.to_owned(), file.code_page);
        Ok(Self { kind, name, sheets, numbers, current: 0, warnings, code_page })
    }

    /// Returns an error unless the columns make the file a list that has rows.
    fn check_columns(&self, options: &ListOptions) -> Result<(), String> {
        let columns = || self.sheets().flat_map(|sheet| &sheet.columns);
        let problem = column_overrides::find_problem(&options.columns, self.kind, columns);
        let lists: Vec<_> = self.sheets().filter(|sheet| sheet.has_phone_column).collect();
        let problem = match (&problem, lists.len()) {
            (Some(problem), _) => problem.as_str(),
            (None, 0) => NO_PHONE_COLUMN,
            (None, 2..) if self.kind == ListKind::Contacts => {
                "several sheets have phone numbers; save each of them as a separate file"
            }
            _ if self.row_count() == 0 => "the list has no rows below its header",
            _ => return Ok(()),
        };
        Err(format!("{}: {problem}", self.name))
    }
}

impl<R: Read + Seek> Sheet<R> {
    /// Reads a sheet to its end, and returns to its first row.
    fn inspect(
        kind: ListKind,
        file: &str,
        mut rows: RowSource<R>,
        overrides: Vec<ColumnOverride>,
        numbers: &mut NumberIndex,
        warnings: &mut Vec<String>,
    ) -> Result<Self, String> {
        let first_rows = std::iter::from_fn(|| rows.next_row().transpose());
        let first_rows = first_rows.take(HEADER_SEARCH_ROWS).collect::<Result<Vec<_>, _>>()?;
        if first_rows.first().is_some_and(us_registry::is_xml) {
            return Err("the file is XML; download the list as a flat text file".to_owned());
        }
        rows.rewind()?;

        let layout = SheetLayout::new(kind, overrides, &first_rows)?;
        let mut summary =
            SheetSummary { location: rows.location(file).to_owned(), ..SheetSummary::default() };
        let mut pass = layout.clone();
        let mut first_columns = None;
        let mut unnamed = BTreeSet::new();
        while let Some(row) = rows.next_row()? {
            let role = pass.classify(&row)?;
            numbers.insert(kind, &row, &role);
            let is_counted = match role {
                RowRole::Header | RowRole::Title => false,
                RowRole::Unmapped => kind == ListKind::DoNotCall,
                RowRole::Registry(_) => {
                    summary.registry_rows += 1;
                    true
                }
                RowRole::Data(columns) => {
                    let indices = row.cells().map(|(index, _)| index);
                    unnamed.extend(indices.filter(|index| !columns.by_index.contains_key(index)));
                    first_columns.get_or_insert_with(|| columns.clone());
                    summary.has_phone_column |= columns.has_phone_column;
                    true
                }
            };
            summary.row_count += u64::from(is_counted);
            if let Some(delimiter) = rows.delimiter() {
                stray_quotes::check(&row, delimiter, pass.columns())?;
            }
        }
        rows.rewind()?;

        let columns = first_columns.or_else(|| pass.columns().cloned());
        summary.has_phone_column |=
            summary.registry_rows > 0 || columns.as_ref().is_some_and(|it| it.has_phone_column);
        summary.columns = match columns {
            Some(columns) => columns.by_index.into_values().collect(),
            None if summary.registry_rows > 0 => Vec::new(),
            None => list_columns::unrecognised_columns(&first_rows),
        };

        let location = &summary.location;
        if kind == ListKind::Contacts && !summary.has_phone_column {
            summary.row_count = 0;
            warnings.push(format!("{location}: skipped, because it has no phone column"));
        } else if !unnamed.is_empty() {
            let letters = list_examples(unnamed.into_iter().map(column_letters));
            warnings.push(format!("{location}: skipped columns without a header: {letters}"));
        }
        Ok(Self { rows, layout, summary })
    }

    fn next_batch(&mut self, kind: ListKind, numbers: &NumberIndex) -> Result<ListBatch, String> {
        let mut batch = ListBatch::default();
        while batch.row_count.max(batch.errors.len() + batch.warnings.len()) < BATCH_ROWS_MAX
            && batch.entries.len() + ENTRIES_PER_ROW_MAX <= BATCH_ROWS_MAX
            && batch.text_bytes < BATCH_BYTES
            && let Some(row) = self.rows.next_row()?
        {
            batch.text_bytes += row.cells.iter().map(|(_, _, text)| text.len()).sum::<usize>();
            list_rows::add_row(&mut batch, kind, &row, self.layout.classify(&row)?, numbers);
        }
        drop_superseded_deletions(&batch.entries, &mut batch.deletions);
        Ok(batch)
    }
}

impl<R> fmt::Debug for ListFile<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ListFile").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Converts a number to E.164 as the cluster does, with the dialling rules of the tenant's country.
pub fn to_e164(written: &str, country: Option<&Country>) -> Option<String> {
    match country {
        Some(country) => country.to_e164(written),
        None => Country { international: vec!["00".into()], ..Country::default() }.to_e164(written),
    }
}

/// Drops the deletions of the numbers that a later row adds again.
fn drop_superseded_deletions(
    entries: &[DoNotCallImportRow],
    deletions: &mut Vec<DoNotCallImportRow>,
) {
    if deletions.is_empty() {
        return;
    }
    let last_rows: BTreeMap<_, _> =
        entries.iter().map(|entry| (&entry.number, entry.row)).collect();
    deletions.retain(|it| last_rows.get(&it.number).is_none_or(|added| *added < it.row));
}

fn unreadable(error: impl fmt::Display) -> String {
    format!("cannot read the file: {error}")
}
