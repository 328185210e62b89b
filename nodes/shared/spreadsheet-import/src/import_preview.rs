//! Runs an import for the web application. Unlike `cordctl import`, it reports problems as data, so
//! that the user can correct the column mapping and try again.

use api_types::v1::{DocumentError, DocumentList};
use serde::{Deserialize, Serialize};

use super::{
    ExistingDocuments, FileContent, ImportFile, ImportKind, UserImportOptions,
    column_headers::{ColumnHeaderIndex, selectable_columns},
    column_mapping::{ColumnChoice, ColumnDescription, MappedWorksheet},
    import_drafts::drafts_with_choices,
};

/// What the user has chosen for an import.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ImportOptions {
    /// The name of the uploaded file.
    pub file_name: String,
    /// The name of the holiday calendar to import into. If empty, the file supplies the name.
    pub calendar_name: String,
    /// The corrections of the detected column mapping.
    pub columns: Vec<ColumnChoice>,
    /// Whether the teams and skills that do not exist are created.
    pub create_missing: bool,
    /// See [`UserImportOptions::matches_names`].
    pub match_names: bool,
    /// The order of day and month in a history file or shift file.
    pub date_order: Option<crate::planning_files::DateOrder>,
    /// How else to read a history file or shift file.
    pub planning: crate::planning_files::ReadOptions,
}

/// The result of reading a file. Its JSON form is the reply of the web application's import route.
#[derive(Debug, Default, Serialize)]
pub struct ImportPreview {
    /// The documents for `Admin/Apply`: one file for each worksheet, whose line numbers are the
    /// row numbers.
    files: Vec<SheetDocuments>,
    /// The worksheets and their columns. An iCalendar file has none.
    sheets: Vec<SheetColumns>,
    /// The identifiers of the meanings that a column can be given.
    meanings: Vec<String>,
    errors: Vec<ImportMessage>,
    warnings: Vec<ImportMessage>,
    /// Lines that name the imported events of an iCalendar file.
    summary: Vec<String>,
    /// The teams and skills that the file names and that do not exist yet.
    missing: Vec<MissingDocument>,
}

#[derive(Debug, Serialize)]
struct MissingDocument {
    kind: &'static str,
    title: String,
}

#[derive(Debug, Serialize)]
struct SheetDocuments {
    name: String,
    text: String,
}

#[derive(Debug, Serialize)]
pub(super) struct SheetColumns {
    pub(super) name: String,
    pub(super) columns: Vec<ColumnDescription>,
}

/// An error or a warning. Its `row` is 0 if it is about the whole file.
#[derive(Debug, Default, Serialize)]
struct ImportMessage {
    sheet: String,
    row: u32,
    /// The header of the column.
    column: String,
    /// The path of the document field.
    field: String,
    message: String,
    allowed: String,
}

/// Converts a file into documents. `documents` are one tenant's documents of the imported kind and
/// its related kinds. A calendar's events are read from the start of `year` onwards.
pub fn preview(
    import_kind: ImportKind,
    bytes: &[u8],
    options: &ImportOptions,
    DocumentList { documents, deleted_agents, .. }: DocumentList,
    year: u32,
) -> ImportPreview {
    let meanings = selectable_columns(import_kind).iter().map(|it| it.column.id()).collect();
    let mut preview = ImportPreview { meanings, ..ImportPreview::default() };
    let tenant = documents.first().map(|document| document.tenant.clone()).unwrap_or_default();
    let file_stem =
        options.file_name.rsplit_once('.').map_or(&*options.file_name, |(stem, _)| stem);
    let calendar_name =
        (import_kind == ImportKind::Calendars).then_some(options.calendar_name.clone());
    // The user sees what each column will set, and can ignore it.
    let creates_missing = options.create_missing;
    let matches_names = options.match_names;
    let existing = ExistingDocuments::new(import_kind, documents, tenant)
        .with_names(calendar_name, file_stem.to_owned())
        .with_deleted_agents(deleted_agents)
        .with_options(UserImportOptions {
            reads_roles: true,
            reads_emails: true,
            creates_missing,
            matches_names,
        });
    if let Err(errors) = preview.read(import_kind, bytes, options, &existing, year) {
        preview.errors.extend(errors.into_iter().map(ImportMessage::about_file));
    }
    preview
}

impl ImportPreview {
    fn read(
        &mut self,
        import_kind: ImportKind,
        bytes: &[u8],
        ImportOptions { file_name, columns: choices, .. }: &ImportOptions,
        existing: &ExistingDocuments,
        year: u32,
    ) -> Result<(), Vec<String>> {
        let file = ImportFile::read(file_name, bytes, None).map_err(|why| vec![why])?;
        let encoding = file.code_page.map(|name| {
            format!("the file was read as {name}; if letters look wrong, save it as UTF-8")
        });
        let is_spreadsheet = matches!(file.content, FileContent::Tables(_));
        let read = file.into_tables(existing.zone(), year).map_err(|why| vec![why])?;
        self.summary = read.summary;
        self.warnings
            .extend(encoding.into_iter().chain(read.warnings).map(ImportMessage::about_file));
        let headers = ColumnHeaderIndex::new(import_kind);
        for (index, table) in read.tables.iter().enumerate().filter(|_| is_spreadsheet) {
            let columns = MappedWorksheet::describe(table, import_kind, &headers, (index, choices));
            self.sheets.push(SheetColumns { name: table.location.clone(), columns });
        }
        let drafts = drafts_with_choices(import_kind, &read.tables, existing, choices)?;
        let [errors, warnings] = drafts.cell_messages();
        self.errors.extend(errors.map(ImportMessage::about_cell));
        self.warnings.extend(drafts.notes.iter().cloned().map(ImportMessage::about_file));
        self.warnings.extend(warnings.map(ImportMessage::about_cell));
        let missing = drafts.missing.iter();
        self.missing = missing
            .map(|(&(kind, _), title)| MissingDocument { kind, title: title.clone() })
            .collect();
        let files = drafts.files().into_iter();
        self.files =
            files.map(|file| SheetDocuments { name: file.name, text: file.text }).collect();
        Ok(())
    }
}

impl ImportMessage {
    fn about_file(message: String) -> Self {
        Self { message, ..Self::default() }
    }

    fn about_cell((error, column): (DocumentError, String)) -> Self {
        let DocumentError { file: sheet, line: row, field, message, allowed, .. } = error;
        Self { sheet, row, column, field, message, allowed }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn preview_of(csv: &str, columns: &Value) -> Value {
        let options = json!({ "file_name": "staff.csv", "columns": columns });
        let options = serde_json::from_value(options).expect("the options are valid");
        json!(preview(ImportKind::Agents, csv.as_bytes(), &options, DocumentList::default(), 2026))
    }

    #[test]
    fn unrecognised_columns_are_described_and_can_be_mapped() {
        let csv = "Who,Line,PIN\nanna,101,hunter2\n";
        let unmapped = preview_of(csv, &json!([]));
        assert_eq!(unmapped["errors"][0]["row"], 0);
        assert_eq!(
            unmapped["sheets"][0]["columns"][1],
            json!({ "index": 1, "letters": "B", "header": "Line", "example": "101", "meaning": "", "field": "" })
        );
        let choices = ["Login", "Extension", "Password"].into_iter().enumerate();
        let choices = choices.map(|(at, it)| json!({ "sheet": 0, "column": at, "meaning": it }));
        let mapped = preview_of(csv, &choices.collect());
        assert_eq!(mapped["errors"], json!([]));
        assert_eq!(mapped["sheets"][0]["columns"][2]["example"], "••••");
        let text = mapped["files"][0]["text"].as_str().unwrap_or_default();
        let row_2 = text.lines().nth(1).and_then(|line| line.strip_prefix("--- "));
        assert_eq!(
            row_2.and_then(|document| serde_json::from_str::<Value>(document).ok()),
            Some(
                json!({ "kind": "Agent", "name": "anna", "extension": "101", "password": "hunter2" })
            )
        );
    }

    #[test]
    fn roles_and_emails_are_read_and_missing_teams_and_skills_are_created_on_request() {
        let csv = "Login,Rolle,E-Mail,Team,Skills\nanna,Administrator,anna@example.com,Früh Schicht,German:80\n";
        let documents_of = |create_missing: bool| {
            let options = ImportOptions { create_missing, ..ImportOptions::default() };
            let read = preview(
                ImportKind::Agents,
                csv.as_bytes(),
                &options,
                DocumentList::default(),
                2026,
            );
            let missing: Vec<_> = read.missing.iter().map(|it| (it.kind, &*it.title)).collect();
            assert_eq!(missing, [("Skill", "German"), ("Team", "Früh Schicht")]);
            let lines = read.files.iter().flat_map(|file| file.text.lines());
            let documents = lines.filter_map(|line| line.strip_prefix("--- "));
            documents.filter_map(|it| serde_json::from_str(it).ok()).collect::<Vec<Value>>()
        };
        assert_eq!(documents_of(false).len(), 1);
        let all = documents_of(true);
        assert_eq!(
            (&all[0]["role"], &all[0]["email"]),
            (&json!("admin"), &json!("anna@example.com"))
        );
        assert_eq!(all[1], json!({ "kind": "Skill", "name": "german", "title": "German" }));
        assert_eq!(all[0]["skills"], json!({ "german": 80 }));
        assert_eq!(
            all[2],
            json!({ "kind": "Team", "name": all[0]["team"], "title": "Früh Schicht" })
        );

        let job_title = preview_of("Login,Role\nanna,Sales clerk\n", &json!([]));
        assert_eq!(job_title["errors"][0]["message"], "\"Sales clerk\" is not a role");
    }

    #[test]
    fn command_line_import_ignores_roles_and_emails_by_default() {
        let file =
            ImportFile::read("staff.csv", b"Login,Role,Email\nanna,admin,a@example.com\n", None);
        let existing = ExistingDocuments::default();
        let tables = file.and_then(|it| it.into_tables(existing.zone(), 2026)).expect("it is read");
        let drafts =
            crate::drafts(ImportKind::Agents, &tables.tables, &existing).expect("it is valid");
        assert_eq!(
            json!(drafts.documents().collect::<Vec<_>>()),
            json!([{ "kind": "Agent", "name": "anna" }])
        );
    }

    #[test]
    fn conflict_is_resolved_by_ignoring_a_column_and_errors_name_their_cell() {
        let csv = "Login,Extension,Ext\nanna,101,1\n,102,2\n";
        let conflict = preview_of(csv, &json!([]));
        assert_eq!(conflict["files"], json!([]));
        assert_eq!(conflict["sheets"][0]["columns"][2]["meaning"], "Extension");
        let choices = json!([
            { "sheet": 0, "column": 2, "meaning": "" },
            { "sheet": 9, "column": 0, "meaning": "" },
        ]);
        let errors = &preview_of(csv, &choices)["errors"];
        assert_eq!((&errors[0]["row"], &errors[0]["column"]), (&json!(3), &json!("Login")));
        assert_eq!(errors[1], Value::Null);
    }
}
