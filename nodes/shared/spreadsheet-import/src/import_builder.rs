//! Builds the configuration of agents, callers, phone numbers, regions and holiday calendars from
//! imported spreadsheet rows. A row that updates an existing resource changes only the fields that
//! it sets.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet, HashMap},
};

use config::DocumentKind;
use serde_json::Value;

use super::{
    CellError, ImportKind,
    caller_id_checks::CallerIdChecks,
    cell_parsing::{self, is_digits},
    column_headers::ImportColumnKind,
    column_mapping::{CellText, MappedColumn, MappedWorksheet, RowTexts},
    document_drafts::DocumentDraft,
    existing_documents::ExistingDocuments,
    import_drafts::{CellLocation, ImportDrafts},
    list_examples,
    row_names::{RowName, RowNames},
    spreadsheet_table::{SpreadsheetRow, too_large_message},
};

/// Maximum number of phone numbers, dates, queue memberships and skills in one import.
const LIST_VALUES_MAX: usize = 2_000_000;

/// Builds configuration resources of one kind, such as agents, from spreadsheet rows.
struct DocumentBuilder<'a> {
    import_kind: ImportKind,
    existing: &'a ExistingDocuments,
    names: RowNames<'a>,
    caller_ids: CallerIdChecks<'a>,
    result: &'a mut ImportDrafts,
    documents_max: usize,
    document_count: usize,
    list_value_count: usize,
    sheet: SheetState,
}

/// What has been read from the current worksheet.
#[derive(Default)]
struct SheetState {
    /// The resources that later rows may add to, and the index of each by name.
    open: Vec<DocumentDraft>,
    by_name: HashMap<String, usize>,
    /// The name of the contact that has each phone number of an address book.
    number_owners: HashMap<String, String>,
    /// The numbers of the skipped rows, by reason.
    skipped: BTreeMap<&'static str, Vec<u32>>,
    /// The departments or routing profiles for which no team exists.
    unknown_teams: BTreeSet<String>,
}

/// Adds the resources in the worksheets to `result`. Fails only if a limit is exceeded.
pub(super) fn build(
    import_kind: ImportKind,
    existing: &ExistingDocuments,
    sheets: &[MappedWorksheet<'_>],
    result: &mut ImportDrafts,
) -> Result<(), String> {
    let kind = DocumentKind::from_name(import_kind.document_kind());
    let mut builder = DocumentBuilder {
        import_kind,
        existing,
        names: RowNames::new(import_kind, existing),
        caller_ids: CallerIdChecks::new(existing.country.as_ref()),
        result,
        documents_max: kind.map_or(usize::MAX, |kind| kind.max_count),
        document_count: 0,
        list_value_count: 0,
        sheet: SheetState::default(),
    };
    let mut count = 0;
    for sheet in sheets {
        count += builder.names.reserve(sheet, builder.documents_max);
        builder.check_count(count).map_err(|why| format!("{}: {why}", sheet.location()))?;
    }
    for sheet in sheets {
        builder.read_sheet(sheet).map_err(|why| format!("{}: {why}", sheet.location()))?;
    }
    builder.result.notes.extend(builder.caller_ids.mixed_formats_warning());
    Ok(())
}

impl DocumentBuilder<'_> {
    fn check_count(&self, count: usize) -> Result<(), String> {
        if count <= self.documents_max {
            return Ok(());
        }
        let (max, kind) = (self.documents_max, self.import_kind.document_kind());
        Err(format!(
            "the file has more than {max} {kind} documents, which is the limit for one tenant; remove some rows"
        ))
    }

    fn read_sheet(&mut self, sheet: &MappedWorksheet<'_>) -> Result<(), String> {
        self.names.begin_sheet(sheet);
        self.result.begin_sheet(sheet);
        for row in sheet.rows() {
            self.read_row(sheet, row)?;
        }
        let SheetState { open, skipped, unknown_teams, .. } = std::mem::take(&mut self.sheet);
        for draft in open {
            self.finish(draft)?;
        }
        let skipped = skipped
            .iter()
            .map(|(reason, rows)| format!("skipped rows {}: {reason}", list_examples(rows)));
        let teams = (!unknown_teams.is_empty()).then(|| {
            let names = list_examples(&unknown_teams);
            format!("no team was set for {names}; create Team documents with these names and import the file again")
        });
        let notes = sheet.notes.iter().cloned().chain(skipped).chain(teams);
        self.result.notes.extend(notes.map(|note| format!("{}: {note}", sheet.location())));
        Ok(())
    }

    fn read_row<'s>(
        &mut self,
        sheet: &MappedWorksheet<'s>,
        row: SpreadsheetRow<'s>,
    ) -> Result<(), String> {
        // Errors are collected, because their messages need the name of the row.
        let mut texts = RowTexts::default();
        let mut errors = Vec::new();
        for (mapped, cell) in sheet.cells(row) {
            let MappedColumn { column, field, title, .. } = mapped;
            match cell_parsing::text(column, cell) {
                Ok(text) => {
                    texts.0.extend(text.map(|text| CellText { column, field, title, text }))
                }
                Err(error) => errors.push((field, title, error)),
            }
        }

        // An empty row is not an error. Neither is a row that a known export has no use for.
        if texts.0.is_empty() && errors.is_empty() {
            return Ok(());
        }
        if let Err(reason) = translate(sheet, &mut texts)
            && errors.is_empty()
        {
            self.sheet.skipped.entry(reason).or_default().push(row.number);
            return Ok(());
        }

        // Name the document. An error about the name points to the column that it comes from.
        let name_column = |kind: fn(ImportColumnKind) -> bool| {
            let found = sheet.columns.values().find(|mapped| kind(mapped.column));
            found.map_or(("name", ""), |mapped| (mapped.field, mapped.title))
        };
        let RowName { name, title, instead_of } =
            self.names.take(&mut texts).unwrap_or_else(|error| {
                let (field, title) = match self.import_kind {
                    ImportKind::Agents => name_column(ImportColumnKind::holds_names),
                    _ => name_column(|column| column == ImportColumnKind::Number),
                };
                errors.push((field, title, error));
                RowName::default()
            });
        if name.is_empty() && errors.is_empty() {
            let message = match &title {
                Some(title) => format!("the name \"{title}\" has no letters or digits"),
                None => "the cell is empty, but every row needs a name".to_owned(),
            };
            let (field, title) = name_column(ImportColumnKind::holds_names);
            errors.push((field, title, CellError::new(message, "a name, or an empty row")));
        }

        let kind = self.import_kind.document_kind();
        let at = |field, title| CellLocation { row: row.number, kind, name: &name, field, title };
        for (field, title, error) in errors {
            self.result.add_error(&at(field, title), error);
        }
        if let Some(usual) = instead_of {
            let message = format!(
                "{kind} {usual} is a different {}, so this one was named {name}",
                kind.to_lowercase()
            );
            let (field, title) = name_column(ImportColumnKind::holds_names);
            self.result.add_warning(&at(field, title), CellError::new(message, ""));
        }

        // The cells of a row without a name are parsed too, so that one run reports every error.
        let is_address_book = sheet.export.is_some_and(|export| export.is_address_book);
        let mut values = Vec::new();
        for cell in &texts.0 {
            let location = at(cell.field, cell.title);
            let parsed = self.parse_cell(cell, &location, is_address_book);
            values.extend(parsed.into_iter().map(|value| (cell, value)));
        }
        if self.list_value_count > LIST_VALUES_MAX {
            let limit = format!("{LIST_VALUES_MAX} phone numbers, dates, queues and skills");
            return Err(too_large_message(&limit));
        }
        if name.is_empty() || (is_address_book && values.is_empty()) {
            return Ok(());
        }

        // Several rows can add to one document, such as the dates of a calendar.
        let index = self.draft_for(row.number, &name, title)?;
        let draft = &mut self.sheet.open[index];
        for (cell, value) in values {
            if let Err(error) = draft.add(row.number, cell.column, cell.field, value) {
                self.result.add_error(&at(cell.field, cell.title), error);
            }
        }
        draft.check_size(self.import_kind)?;

        // If rows do not merge, the document is complete and need not stay in memory as a draft.
        match self.sheet.open.pop_if(|_| !self.import_kind.merges_rows()) {
            Some(complete) => self.finish(complete),
            None => Ok(()),
        }
    }

    /// Returns a cell's values, and reports its errors and warnings.
    fn parse_cell(
        &mut self,
        cell: &CellText<'_>,
        at: &CellLocation<'_>,
        is_address_book: bool,
    ) -> Vec<Value> {
        let (column, existing) = (cell.column, self.existing);
        let find = |kind: &str, text: &str| existing.find_reference(at.name, kind, text);
        let unknown = RefCell::new(Vec::new());
        let resolve = |kind: &'static str, text: &str| {
            let Some(name) = find(kind, text) else {
                unknown.borrow_mut().push((kind, text.to_owned()));
                return existing.name_of_missing(kind, text);
            };
            name.to_owned()
        };
        if column == ImportColumnKind::OptionalTeam
            && !existing.options.creates_missing
            && find("Team", &cell.text).is_none()
        {
            self.sheet.unknown_teams.insert(format!("\"{}\"", cell.text));
            self.note_missing("Team", cell.text.clone());
            return Vec::new();
        }
        let items = cell_parsing::items(column, &cell.text).unwrap_or_else(|error| {
            self.result.add_error(at, error);
            Vec::new()
        });
        self.list_value_count += if column.is_list() { items.len() } else { 0 };
        let mut values = Vec::new();
        for item in items {
            match cell_parsing::value(column, item, &resolve) {
                Ok(Value::String(text)) => {
                    let text = self.check_text(column, item, text, at);
                    if !(is_address_book && column.holds_caller_ids()) || self.claim(&text, at) {
                        values.push(text.into());
                    }
                }
                Ok(value) => values.push(value),
                Err(error) => self.result.add_error(at, error),
            }
        }
        for (kind, text) in unknown.take() {
            self.note_missing(kind, text);
        }
        values
    }

    /// Remembers a team or skill that does not exist. A queue needs more than a name, so an import
    /// does not create one.
    fn note_missing(&mut self, kind: &'static str, text: String) {
        let name = self.existing.name_of_missing(kind, &text);
        if matches!(kind, "Team" | "Skill") && !name.is_empty() {
            self.result.missing.entry((kind, name)).or_insert(text);
        }
    }

    /// Completes a text value that was parsed from `written`, and warns if it is doubtful.
    fn check_text(
        &mut self,
        column: ImportColumnKind,
        written: &str,
        mut text: String,
        at: &CellLocation<'_>,
    ) -> String {
        let is_bare_code = column == ImportColumnKind::CountryCodes
            && text.starts_with(|first| matches!(first, '1'..='9'));
        // Without a country, caller IDs are compared as the carrier sends them.
        if is_bare_code && self.existing.country.is_some() {
            text.insert(0, '+');
        }
        let warning = match column {
            _ if column.holds_caller_ids() => self.caller_ids.check(written, &text),
            ImportColumnKind::Password if text.strip_prefix('\'').is_some_and(is_digits) => {
                Some(CellError::new("the apostrophe was imported as part of the password", ""))
            }
            ImportColumnKind::Dates if text.get(10..11) == Some("T") && text.contains(':') => {
                text.truncate(10);
                Some(CellError::new(
                    format!("the time is ignored, so {text} is closed all day"),
                    "",
                ))
            }
            _ => None,
        };
        if let Some(warning) = warning {
            self.result.add_warning(at, warning);
        }
        text
    }

    /// Gives a phone number to a contact of an address book. Returns false, with a warning, if
    /// another contact has it, because a number can identify only one caller.
    fn claim(&mut self, number: &str, at: &CellLocation<'_>) -> bool {
        let owner =
            self.sheet.number_owners.entry(number.to_owned()).or_insert_with(|| at.name.to_owned());
        if owner != at.name {
            let message = format!("skipped {number}, which Caller {owner} has too");
            self.result.add_warning(at, CellError::new(message, ""));
        }
        owner == at.name
    }

    /// Returns the index of the draft that a row adds to.
    fn draft_for(&mut self, row: u32, name: &str, title: Option<String>) -> Result<usize, String> {
        if let Some(index) = self.sheet.by_name.get(name) {
            return Ok(*index);
        }
        self.document_count += 1;
        self.check_count(self.document_count)?;
        if self.import_kind.merges_rows() {
            self.sheet.by_name.insert(name.to_owned(), self.sheet.open.len());
        }
        self.sheet.open.push(DocumentDraft::new(row, name.to_owned(), title));
        Ok(self.sheet.open.len() - 1)
    }

    fn finish(&mut self, draft: DocumentDraft) -> Result<(), String> {
        let mut document = self.existing.draft(self.import_kind.document_kind(), &draft.name);
        let row = draft.row;
        draft.write_into(&mut document);
        self.result.add_document(row, document)
    }
}

/// Translates the values of a known export, or returns the reason for skipping the row.
fn translate(sheet: &MappedWorksheet<'_>, row: &mut RowTexts<'_>) -> Result<(), &'static str> {
    let Some(export) = sheet.export else { return Ok(()) };
    if export.is_address_book && !row.0.iter().any(|cell| cell.column.holds_caller_ids()) {
        return Err("the contact has no phone number");
    }
    (export.translate)(row)
}
