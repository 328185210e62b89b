//! Reads campaign contact lists and do-not-call lists in batches. A CSV file is streamed, so its
//! size does not affect memory use. A workbook is read into memory.

mod csv_stream;
mod list_columns;
mod list_preview;
mod list_rows;
#[cfg(test)]
mod tests;

use std::{
    collections::BTreeSet,
    fmt,
    io::{Read, Seek},
};

use encoding_rs::Encoding;
use proto::v1::{ContactImportRow, Country, DoNotCallImportRow, ListImportError};

use self::{csv_stream::CsvStream, list_columns::ListColumns, list_rows::ENTRIES_PER_ROW_MAX};
pub use self::{
    list_columns::{ColumnMeaning, ListColumn},
    list_preview::list_preview,
};
use crate::{
    BYTES_MAX,
    column_mapping::{HEADER_SEARCH_ROWS, column_letters},
    list_examples,
    spreadsheet_table::{CellKind, SpreadsheetCell, SpreadsheetTable},
    workbook_reader,
};

/// Maximum number of rows that the cluster accepts in one request.
const BATCH_ROWS_MAX: usize = 5_000;
/// The size of text at which a batch ends early.
const BATCH_BYTES: usize = 2 * 1024 * 1024;

const NO_PHONE_COLUMN: &str =
    "no column of phone numbers was found; add a header row in which that column is named phone";

/// What a list contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListKind {
    /// The contacts of a campaign.
    Contacts,
    /// Numbers for the do-not-call list.
    DoNotCall,
}

/// An open list whose syntax has been checked to the end of the file.
pub struct ListFile<R> {
    kind: ListKind,
    name: String,
    rows: RowSource<R>,
    columns: ListColumns,
    /// The number of non-empty rows below the header.
    pub row_count: u64,
    /// Warnings about the parts of the file that are skipped.
    pub warnings: Vec<String>,
    /// The name of the file's encoding, if it is a code page that was detected automatically.
    pub code_page: Option<&'static str>,
}

/// As many consecutive rows as fit into one request.
#[derive(Debug, Default)]
pub struct ListBatch {
    /// The rows of a contact list.
    pub contacts: Vec<ContactImportRow>,
    /// The numbers of a do-not-call list.
    pub entries: Vec<DoNotCallImportRow>,
    /// The errors of the rows that could not be read.
    pub errors: Vec<ListImportError>,
    /// The number of spreadsheet rows, including those with errors.
    pub row_count: usize,
    text_bytes: usize,
}

/// A non-empty row.
#[derive(Debug, Default)]
struct OwnedRow {
    /// The row number that spreadsheet programs show, starting at 1.
    number: u32,
    /// The zero-based column, kind and text of each non-empty cell.
    cells: Vec<(usize, CellKind, String)>,
}

enum RowSource<R> {
    Csv(Box<CsvStream<R>>),
    Worksheet { table: SpreadsheetTable, next: usize },
}

impl<R: Read + Seek> ListFile<R> {
    /// Opens a CSV file or a workbook. The whole file is read once, so that an error near its end
    /// is found before the first rows are imported.
    pub fn open(
        kind: ListKind,
        name: &str,
        source: R,
        encoding: Option<&'static Encoding>,
    ) -> Result<Self, String> {
        Self::check(kind, name, source, encoding).map_err(|problem| format!("{name}: {problem}"))
    }

    /// Returns the columns from left to right.
    pub fn columns(&self) -> impl Iterator<Item = &ListColumn> {
        self.columns.by_index.values()
    }

    /// Returns the next rows, or `None` at the end of the file.
    pub fn next_batch(&mut self) -> Result<Option<ListBatch>, String> {
        let mut batch = ListBatch::default();
        while batch.row_count < BATCH_ROWS_MAX
            && batch.entries.len() + ENTRIES_PER_ROW_MAX <= BATCH_ROWS_MAX
            && batch.text_bytes < BATCH_BYTES
        {
            let row = self.rows.next_after(self.columns.header_row);
            let Some(row) = row.map_err(|problem| format!("{}: {problem}", self.name))? else {
                break;
            };
            batch.row_count += 1;
            batch.text_bytes += row.cells.iter().map(|(_, _, text)| text.len()).sum::<usize>();
            match self.kind {
                ListKind::Contacts => match list_rows::contact(&row, &self.columns) {
                    Ok(contact) => {
                        batch.text_bytes += contact.data.keys().map(String::len).sum::<usize>();
                        batch.contacts.push(contact);
                    }
                    Err(error) => batch.errors.push(error),
                },
                ListKind::DoNotCall => {
                    let (entries, error) = list_rows::do_not_call_entries(&row, &self.columns);
                    let repeated = entries.iter().skip(1).map(|entry| entry.reason.len());
                    batch.text_bytes += repeated.sum::<usize>();
                    batch.entries.extend(entries);
                    batch.errors.extend(error);
                }
            }
        }
        Ok((batch.row_count > 0).then_some(batch))
    }

    fn check(
        kind: ListKind,
        name: &str,
        mut source: R,
        encoding: Option<&'static Encoding>,
    ) -> Result<Self, String> {
        let (sources, mut warnings, code_page) = match read_workbook(&mut source)? {
            Some(bytes) => {
                let workbook = workbook_reader::read(name, &bytes)?.unwrap_or_default();
                let sheets = workbook.tables.into_iter().filter(|table| table.row_count() > 0);
                let sheets = sheets.map(|table| RowSource::Worksheet { table, next: 0 });
                (sheets.collect(), workbook.warnings, None)
            }
            None => {
                let (stream, code_page) = CsvStream::open(source, encoding)?;
                (vec![RowSource::Csv(Box::new(stream))], Vec::new(), code_page)
            }
        };
        let (mut rows, columns) = select_source(sources, kind, &mut warnings)?;
        let (mut row_count, mut unnamed) = (0, BTreeSet::new());
        while let Some(row) = rows.next_after(columns.header_row)? {
            row_count += 1;
            let indices = row.cells().map(|(index, _)| index);
            unnamed.extend(indices.filter(|index| !columns.by_index.contains_key(index)));
        }
        rows.rewind()?;
        if row_count == 0 {
            return Err("the list has no rows below its header".to_owned());
        } else if !unnamed.is_empty() {
            let letters = list_examples(unnamed.into_iter().map(column_letters));
            warnings.push(format!("{name}: skipped columns without a header: {letters}"));
        }
        Ok(Self { kind, name: name.to_owned(), rows, columns, row_count, warnings, code_page })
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

impl OwnedRow {
    fn cells(&self) -> impl Iterator<Item = (usize, SpreadsheetCell<'_>)> {
        self.cells.iter().map(|(index, kind, text)| (*index, SpreadsheetCell { kind: *kind, text }))
    }
}

impl<R: Read + Seek> RowSource<R> {
    /// Returns the next row whose number is greater than `header_row`.
    fn next_after(&mut self, header_row: u32) -> Result<Option<OwnedRow>, String> {
        loop {
            let row = match self {
                Self::Csv(stream) => stream.next_row()?,
                Self::Worksheet { table, next } => (*next < table.row_count()).then(|| {
                    let row = table.row(*next);
                    *next += 1;
                    let cells = row.cells().map(|(at, cell)| (at, cell.kind, cell.text.to_owned()));
                    OwnedRow { number: row.number, cells: cells.collect() }
                }),
            };
            if row.as_ref().is_none_or(|row| row.number > header_row) {
                return Ok(row);
            }
        }
    }

    fn rewind(&mut self) -> Result<(), String> {
        match self {
            Self::Csv(stream) => return stream.rewind(),
            Self::Worksheet { next, .. } => *next = 0,
        }
        Ok(())
    }
}

/// Returns the only worksheet that has a phone column. Several are an error, because errors are
/// reported by row number alone.
fn select_source<R: Read + Seek>(
    sources: Vec<RowSource<R>>,
    kind: ListKind,
    warnings: &mut Vec<String>,
) -> Result<(RowSource<R>, ListColumns), String> {
    let mut selected = None;
    for mut source in sources {
        let first_rows = std::iter::from_fn(|| source.next_after(0).transpose());
        let first_rows = first_rows.take(HEADER_SEARCH_ROWS).collect::<Result<Vec<_>, _>>()?;
        source.rewind()?;
        match (ListColumns::detect(&first_rows, kind)?, &source) {
            (Some(_), _) if selected.is_some() => {
                return Err(
                    "several sheets have phone numbers; save each of them as a separate file"
                        .into(),
                );
            }
            (Some(columns), _) => selected = Some((source, columns)),
            (None, RowSource::Worksheet { table, .. }) => {
                warnings
                    .push(format!("{}: skipped, because it has no phone column", table.location));
            }
            (None, RowSource::Csv(_)) => {}
        }
    }
    selected.ok_or_else(|| NO_PHONE_COLUMN.to_owned())
}

/// Returns the contents of a workbook, or `None` for any other file.
fn read_workbook(source: &mut (impl Read + Seek)) -> Result<Option<Vec<u8>>, String> {
    let mut bytes = Vec::new();
    source.by_ref().take(4).read_to_end(&mut bytes).map_err(unreadable)?;
    if !workbook_reader::is_workbook(&bytes) {
        source.rewind().map_err(unreadable)?;
        return Ok(None);
    }
    source.by_ref().take(BYTES_MAX).read_to_end(&mut bytes).map_err(unreadable)?;
    if bytes.len() as u64 > BYTES_MAX {
        return Err(format!("the workbook is larger than {} MiB; save it as CSV", BYTES_MAX >> 20));
    }
    Ok(Some(bytes))
}

fn unreadable(error: impl fmt::Display) -> String {
    format!("cannot read the file: {error}")
}
