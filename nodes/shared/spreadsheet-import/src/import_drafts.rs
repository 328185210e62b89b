//! Collects the drafts of an import, which are configuration resources that have not been applied
//! yet, with the errors and warnings about their rows.

use std::collections::{BTreeMap, HashMap};

use api_types::v1::{DocumentError, SourceFile};
use config::limits::{ERRORS_MAX, TEXT_BYTES_MAX};
use serde::{Serialize, Serializer};
use serde_json::{Map, Value, json};

use super::{
    CellError, ImportKind,
    column_headers::{ColumnHeaderIndex, primary_headers},
    column_mapping::{ColumnChoice, MappedWorksheet},
    existing_documents::ExistingDocuments,
    import_builder,
    spreadsheet_table::{SpreadsheetTable, too_large_message},
};

/// What precedes each resource in the YAML for the server.
const DOCUMENT_START: &str = "--- ";

/// The configuration resources, errors and warnings from all worksheets of an import file.
#[derive(Default)]
pub struct ImportDrafts {
    sheets: Vec<WorksheetDrafts>,
    /// The total size of the worksheets' YAML.
    text_bytes: usize,
    errors: RowMessages,
    warnings: RowMessages,
    /// Warnings about ignored sheets, columns and rows.
    pub notes: Vec<String>,
    /// The teams and skills that the file names and that do not exist: the text in the file, by kind
    /// and name.
    pub(super) missing: BTreeMap<(&'static str, String), String>,
}

/// The configuration resources imported from one worksheet or CSV file.
struct WorksheetDrafts {
    /// The resources as YAML, each in JSON syntax on the line that matches its spreadsheet row
    /// number, so that the server's errors identify the row.
    file: SourceFile,
    /// The number of the file's last line.
    line: u32,
    /// The spreadsheet column header for each configuration field, used to point errors at the
    /// right column.
    headers: Vec<(&'static str, String)>,
}

/// The first errors or warnings, each with the header of its column, and the number of the others.
#[derive(Default)]
struct RowMessages {
    messages: Vec<(DocumentError, Option<String>)>,
    omitted: usize,
}

/// The cell that an error or warning is about, and the resource and field that it belongs to.
pub(super) struct CellLocation<'a> {
    pub(super) row: u32,
    pub(super) kind: &'static str,
    pub(super) name: &'a str,
    pub(super) field: &'static str,
    /// The column's header.
    pub(super) title: &'a str,
}

/// Converts every spreadsheet row into a configuration resource. Fails only if a whole worksheet is
/// unusable or a limit is exceeded.
pub fn drafts(
    import_kind: ImportKind,
    tables: &[SpreadsheetTable],
    existing: &ExistingDocuments,
) -> Result<ImportDrafts, Vec<String>> {
    drafts_with_choices(import_kind, tables, existing, &[])
}

/// Like [`drafts`], but the user's `choices` replace the detected meaning of their columns.
pub(super) fn drafts_with_choices(
    import_kind: ImportKind,
    tables: &[SpreadsheetTable],
    existing: &ExistingDocuments,
    choices: &[ColumnChoice],
) -> Result<ImportDrafts, Vec<String>> {
    let headers = ColumnHeaderIndex::new(import_kind).limited_to(existing.options);
    let (mut sheets, mut errors, mut skipped) = (Vec::new(), Vec::new(), Vec::new());
    for (index, table) in tables.iter().enumerate() {
        let describe = |fault: &str| {
            let headers = primary_headers(import_kind, &headers);
            format!("{}: {fault}; recognised column headers: {headers}", table.location)
        };
        // A holiday calendar can be named after the file.
        let has_names = |sheet: &MappedWorksheet<'_>| {
            import_kind == ImportKind::Calendars
                || sheet.columns.values().any(|mapped| mapped.column.holds_names())
        };
        match MappedWorksheet::from_table(table, import_kind, &headers, (index, choices)) {
            Ok(Some(sheet)) if has_names(&sheet) => sheets.push(sheet),
            Ok(Some(_)) => {
                errors.push(describe("the table has no name column to identify each row"))
            }
            Ok(None) => skipped.push(describe("no header row was found")),
            Err(fault) => errors.push(format!("{}: {fault}", table.location)),
        }
    }
    if sheets.is_empty() {
        errors.append(&mut skipped);
        if errors.is_empty() {
            errors.push("the workbook has no visible sheet; unhide the sheet to import".to_owned());
        }
    }
    if !errors.is_empty() {
        return Err(errors);
    }
    let mut drafts = ImportDrafts { notes: skipped, ..ImportDrafts::default() };
    import_builder::build(import_kind, existing, &sheets, &mut drafts).map_err(|why| vec![why])?;
    if existing.options.creates_missing {
        drafts.add_missing(&existing.tenant).map_err(|why| vec![why])?;
    }
    Ok(drafts)
}

impl ImportDrafts {
    /// Returns the imported resources as YAML files for the server.
    pub fn files(&self) -> Vec<SourceFile> {
        self.sheets.iter().map(|sheet| sheet.file.clone()).collect()
    }

    /// Returns the imported resources, for printing.
    pub fn documents(&self) -> impl Iterator<Item = impl Serialize> {
        let lines = self.sheets.iter().flat_map(|sheet| sheet.file.text.lines());
        lines.filter_map(|line| {
            serde_json::from_str(line.strip_prefix(DOCUMENT_START)?).ok().map(KindFirstDocument)
        })
    }

    /// Returns true if every cell could be parsed.
    pub fn is_valid(&self) -> bool {
        self.errors.messages.is_empty()
    }

    /// Combines the local parse errors with the server's validation errors.
    pub fn errors(&self, from_server: Vec<DocumentError>) -> Vec<DocumentError> {
        self.combine(&self.errors, from_server)
    }

    /// Combines the local warnings about cells with the server's warnings.
    pub fn warnings(&self, from_server: Vec<DocumentError>) -> Vec<DocumentError> {
        self.combine(&self.warnings, from_server)
    }

    /// Returns the errors and the warnings about cells, each with the header of its column. Their
    /// `file` is the worksheet and their `line` is the row.
    pub(super) fn cell_messages(&self) -> [impl Iterator<Item = (DocumentError, String)>; 2] {
        [&self.errors, &self.warnings].map(|all| {
            let listed = all.messages.iter().cloned();
            let listed = listed.map(|(error, header)| (error, header.unwrap_or_default()));
            listed.chain(omitted_message(all.omitted).map(|more| (more, String::new())))
        })
    }

    /// Starts the worksheet that the following resources, errors and warnings belong to.
    pub(super) fn begin_sheet(&mut self, sheet: &MappedWorksheet<'_>) {
        let file = SourceFile { name: sheet.location().to_owned(), text: String::new() };
        let headers = sheet.columns.values().map(|it| (it.field, it.title.to_owned())).collect();
        self.sheets.push(WorksheetDrafts { file, line: 1, headers });
    }

    /// Adds a resource. Fails if the server would refuse the YAML for its size.
    pub(super) fn add_document(
        &mut self,
        row: u32,
        document: Map<String, Value>,
    ) -> Result<(), String> {
        let Some(WorksheetDrafts { file, line, .. }) = self.sheets.last_mut() else {
            return Ok(());
        };
        let (json, breaks) =
            (Value::Object(document).to_string(), row.saturating_sub(*line).max(1));
        self.text_bytes += breaks as usize + DOCUMENT_START.len() + json.len();
        if self.text_bytes > TEXT_BYTES_MAX {
            return Err(too_large_message(&format!(
                "{} MiB of configuration",
                TEXT_BYTES_MAX >> 20
            )));
        }
        *line += breaks;
        file.text.extend(["\n".repeat(breaks as usize).as_str(), DOCUMENT_START, &json]);
        Ok(())
    }

    /// Adds a file that creates the missing teams and skills.
    fn add_missing(&mut self, tenant: &str) -> Result<(), String> {
        if self.missing.is_empty() {
            return Ok(());
        }
        let file = SourceFile { name: "new teams and skills".to_owned(), text: String::new() };
        self.sheets.push(WorksheetDrafts { file, line: 1, headers: Vec::new() });
        for ((kind, name), title) in self.missing.clone() {
            let mut document = Map::new();
            document.extend((title != name).then(|| ("title".to_owned(), json!(title))));
            document.extend((!tenant.is_empty()).then(|| ("tenant".to_owned(), json!(tenant))));
            document.extend([("kind".to_owned(), json!(kind)), ("name".to_owned(), json!(name))]);
            self.add_document(0, document)?;
        }
        Ok(())
    }

    pub(super) fn add_error(&mut self, at: &CellLocation<'_>, error: CellError) {
        self.errors.add(self.sheets.last(), at, error);
    }

    pub(super) fn add_warning(&mut self, at: &CellLocation<'_>, warning: CellError) {
        self.warnings.add(self.sheets.last(), at, warning);
    }

    /// Sorts local and server messages by worksheet and row, and makes each name its row and
    /// column. If both report the same cell, only the local message is kept.
    fn combine(&self, local: &RowMessages, from_server: Vec<DocumentError>) -> Vec<DocumentError> {
        let sheets: HashMap<&str, usize> =
            self.sheets.iter().enumerate().map(|(at, sheet)| (&*sheet.file.name, at)).collect();
        let sheet_of = |error: &DocumentError| sheets.get(error.file.as_str()).copied();
        let mut reported: HashMap<_, Vec<&str>> = HashMap::new();
        for (error, _) in &local.messages {
            reported.entry((sheet_of(error), error.line)).or_default().push(&error.field);
        }
        let mut messages = local.messages.clone();
        for error in from_server {
            let fields = reported.get(&(sheet_of(&error), error.line));
            if fields.into_iter().flatten().all(|field| !is_within(&error.field, field)) {
                let mut headers =
                    sheet_of(&error).into_iter().flat_map(|at| &self.sheets[at].headers);
                let title = headers.find(|(field, _)| is_within(&error.field, field));
                messages.push((error, title.map(|(_, title)| title.clone())));
            }
        }
        messages.sort_by_key(|(error, _)| (sheet_of(error), error.line));
        let omitted = local.omitted + messages.len().saturating_sub(ERRORS_MAX);
        messages.into_iter().take(ERRORS_MAX).map(locate).chain(omitted_message(omitted)).collect()
    }
}

impl RowMessages {
    fn add(&mut self, sheet: Option<&WorksheetDrafts>, at: &CellLocation<'_>, fault: CellError) {
        if self.messages.len() == ERRORS_MAX {
            self.omitted += 1;
            return;
        }
        let error = DocumentError {
            file: sheet.map(|sheet| sheet.file.name.clone()).unwrap_or_default(),
            line: at.row,
            document: if at.name.is_empty() {
                String::new()
            } else {
                format!("{} {}", at.kind, at.name)
            },
            field: at.field.to_owned(),
            message: fault.message,
            allowed: fault.allowed.to_owned(),
        };
        self.messages.push((error, Some(at.title.to_owned()).filter(|title| !title.is_empty())));
    }
}

/// Serializes a configuration resource with its `kind` and `name` fields first.
struct KindFirstDocument(Map<String, Value>);

impl Serialize for KindFirstDocument {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        const FIRST: [&str; 2] = ["kind", "name"];
        let first = FIRST.iter().filter_map(|field| self.0.get_key_value(*field));
        serializer.collect_map(
            first.chain(self.0.iter().filter(|(field, _)| !FIRST.contains(&field.as_str()))),
        )
    }
}

fn omitted_message(count: usize) -> Option<DocumentError> {
    (count > 0)
        .then(|| DocumentError { message: format!("and {count} more"), ..Default::default() })
}

/// Replaces a message's line and field with its spreadsheet row and the header of its column.
fn locate((mut error, title): (DocumentError, Option<String>)) -> DocumentError {
    if error.line > 0 {
        error.file = format!("{}, row {}", error.file, error.line);
        error.line = 0;
    }
    if let Some(title) = title {
        error.file = format!("{}, column {title}", error.file);
        error.field = String::new();
    }
    error
}

/// Returns true if `path` is `field` or is nested in it, as `queues[0].name` is in `queues`.
fn is_within(path: &str, field: &str) -> bool {
    let rest = path.strip_prefix(field).filter(|_| !field.is_empty());
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(['[', '.']))
}
