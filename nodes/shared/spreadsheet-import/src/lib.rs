//! Converts spreadsheets and calendars into YAML configuration resources (documents) for `cordctl
//! import` and the web application, without opening any file itself.
//!
//! - `csv_reader`, `workbook_reader` and `icalendar_reader` parse files into a `spreadsheet_table`.
//! - `column_headers`, `known_exports` and `column_mapping` identify the columns.
//! - `cell_parsing` repairs values that spreadsheet programs have altered, and `caller_id_checks`
//!   finds phone numbers that cannot match a call.
//! - `import_builder` creates the resources, using `row_names` and `existing_documents`.
//!   `import_drafts` collects them with their errors and warnings.
//! - `import_preview` runs a whole import for the web application, whose user can correct the
//!   column mapping.
//! - `lookup_table` reads the rows of a Table document.
//! - `phone_list` reads the contact lists of campaigns and do-not-call lists.
//! - `planning_files` reads shifts, and history for forecasts.
//! - `sentence_list` reads the test sentences of a speech menu.
//! - `text_encoding` decodes text files.

mod caller_id_checks;
mod cell_parsing;
mod column_headers;
mod column_mapping;
mod csv_reader;
mod document_drafts;
mod document_names;
mod existing_documents;
mod icalendar_reader;
mod import_builder;
mod import_drafts;
mod import_preview;
mod known_exports;
mod lookup_table;
pub mod phone_list;
pub mod planning_files;
mod row_names;
mod sentence_list;
mod spreadsheet_table;
#[cfg(test)]
mod tests;
pub mod text_encoding;
mod workbook_reader;

use std::fmt::Display;

use config::TimeZone;
use encoding_rs::Encoding;

pub use column_mapping::ColumnChoice;
pub use existing_documents::ExistingDocuments;
pub use import_drafts::{ImportDrafts, drafts};
pub use import_preview::{ImportOptions, ImportPreview, preview};
pub use lookup_table::LookupTable;
pub use sentence_list::TestSentence;
pub use spreadsheet_table::SpreadsheetTable;

/// The type of data that an imported file contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum ImportKind {
    /// Import agents from a spreadsheet that has one row for each agent. The extensions that
    /// FreePBX's Bulk Handler exports, Amazon Connect's user CSV and Outlook contacts are
    /// recognised.
    #[value(alias = "agent")]
    Agents,
    /// Import known callers, such as customers, and their phone numbers. Spreadsheet rows with the
    /// same caller name are merged into one caller. The CSV exports of Google Contacts and Outlook
    /// are recognised.
    #[value(alias = "caller")]
    Callers,
    /// Import inbound phone numbers (DIDs) and the destination of each number. The DIDs that
    /// FreePBX's Bulk Handler exports are recognised.
    #[value(alias = "number")]
    Numbers,
    /// Import caller regions, which are named groups of caller ID prefixes. Spreadsheet rows with
    /// the same region name are merged into one region.
    #[value(alias = "region")]
    Regions,
    /// Import the contact centre's holidays (closed days) from an iCalendar file or a list of
    /// dates. An event counts if it lasts from midnight to midnight in its own time zone or in the
    /// contact centre's. Recurrence rules, exceptions and revisions follow RFC 5545. Cancelled
    /// events and observances, such as Valentine's Day in Google's holiday calendars, are skipped.
    #[value(alias = "calendar")]
    Calendars,
}

/// What an import of agents may do beyond the columns that every import reads.
#[derive(Debug, Clone, Copy, Default)]
pub struct UserImportOptions {
    /// Reads the role column. In some files it holds job titles, which must not become permissions.
    pub reads_roles: bool,
    /// Reads the e-mail column. Whoever receives a user's e-mail can reset their password.
    pub reads_emails: bool,
    /// Creates the teams and skills that the file names and that do not exist.
    pub creates_missing: bool,
    /// Lets a row update the user who has its full name, although nothing else identifies them.
    pub matches_names: bool,
}

/// Maximum size of an import file, enough for 100,000 rows of 50 columns.
pub const BYTES_MAX: u64 = 128 * 1024 * 1024;
/// Maximum number of items that one warning names.
const EXAMPLES_MAX: usize = 10;

/// An error in a cell's value, with a description of the allowed values.
#[derive(Debug, Clone, PartialEq, Eq)]
struct CellError {
    message: String,
    allowed: &'static str,
}

/// An import file whose format and encoding are known.
#[derive(Debug)]
pub struct ImportFile {
    name: String,
    content: FileContent,
    /// The name of the file's encoding, such as `windows-1252`, if it is a non-Unicode encoding
    /// that was detected automatically.
    pub code_page: Option<&'static str>,
}

#[derive(Debug)]
enum FileContent {
    Tables(ImportTables),
    /// The text of an iCalendar file, whose days depend on the contact centre's time zone.
    Calendar(String),
}

/// The tables read from an import file, with notices for the user.
#[derive(Debug, Default)]
pub struct ImportTables {
    /// One table for each visible worksheet.
    pub tables: Vec<SpreadsheetTable>,
    /// Warnings about parts of the file that were skipped or may not mean what the user expects.
    pub warnings: Vec<String>,
    /// Lines that name the imported events of a calendar.
    pub summary: Vec<String>,
}

impl ImportKind {
    /// Returns the YAML `kind` of the configuration resources that the import creates.
    pub fn document_kind(self) -> &'static str {
        match self {
            Self::Agents => "Agent",
            Self::Callers => "Caller",
            Self::Numbers => "Number",
            Self::Regions => "Region",
            Self::Calendars => "Calendar",
        }
    }

    /// Returns the import that creates documents of this YAML `kind`.
    pub fn from_document_kind(kind: &str) -> Option<Self> {
        let all = <Self as clap::ValueEnum>::value_variants();
        all.iter().copied().find(|import_kind| import_kind.document_kind() == kind)
    }

    /// Returns the other kinds of configuration resource that [`ExistingDocuments`] needs.
    pub fn related_kinds(self) -> &'static [&'static str] {
        match self {
            Self::Agents => &["Queue", "Skill", "Team"],
            Self::Callers => &["Agent", "Centre"],
            Self::Numbers => &["Queue", "Agent"],
            Self::Regions | Self::Calendars => &["Centre"],
        }
    }

    /// Returns true if rows with the same name are merged into one configuration resource.
    fn merges_rows(self) -> bool {
        matches!(self, Self::Callers | Self::Regions | Self::Calendars)
    }
}

impl CellError {
    fn new(message: impl Into<String>, allowed: &'static str) -> Self {
        Self { message: message.into(), allowed }
    }
}

impl ImportFile {
    /// Parses a file, detecting its format from the contents instead of the file name.
    pub fn read(
        name: &str,
        bytes: &[u8],
        encoding: Option<&'static Encoding>,
    ) -> Result<Self, String> {
        Self::parse(name, bytes, encoding).map_err(|why| format!("{name}: {why}"))
    }

    fn parse(
        name: &str,
        bytes: &[u8],
        encoding: Option<&'static Encoding>,
    ) -> Result<Self, String> {
        let file = |content, code_page| Self { name: name.to_owned(), content, code_page };
        if let Some(tables) =
            workbook_reader::read(name, bytes, workbook_reader::HiddenSheets::Skip)?
        {
            return Ok(file(FileContent::Tables(tables), None));
        }
        if icalendar_reader::is_icalendar(bytes) {
            let decoded = icalendar_reader::decode(bytes, encoding)?;
            return Ok(file(FileContent::Calendar(decoded.text), decoded.code_page));
        }
        let decoded = text_encoding::decode(bytes, encoding)?;
        if icalendar_reader::is_icalendar(decoded.text.as_bytes()) {
            // The calendar is in UTF-16, so it could not be recognised before it was decoded.
            let unfolded = icalendar_reader::decode(decoded.text.as_bytes(), None)?;
            return Ok(file(FileContent::Calendar(unfolded.text), decoded.code_page));
        }
        let tables = csv_reader::read(name, &decoded.text)?;
        let tables = ImportTables { tables, ..ImportTables::default() };
        Ok(file(FileContent::Tables(tables), decoded.code_page))
    }

    /// Returns the file's tables. The events of a calendar are read in the contact centre's time
    /// zone `zone`, from the start of `year` onwards.
    pub fn into_tables(self, zone: TimeZone, year: u32) -> Result<ImportTables, String> {
        match self.content {
            FileContent::Tables(tables) => Ok(tables),
            FileContent::Calendar(text) => icalendar_reader::read(&self.name, &text, zone, year)
                .map_err(|why| format!("{}: {why}", self.name)),
        }
    }
}

/// Lists the first few items for a warning, followed by the number of the others.
fn list_examples(items: impl IntoIterator<Item = impl Display>) -> String {
    let mut items = items.into_iter();
    let shown: Vec<String> =
        items.by_ref().take(EXAMPLES_MAX).map(|item| item.to_string()).collect();
    match items.count() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}
