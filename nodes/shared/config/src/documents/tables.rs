//! Parses and prints `Table` documents.

use std::collections::BTreeMap;

use api_types::v1::{ColumnType, Table, TableColumn, TableRow};
use expressions::Value;

use crate::limits::{self, NAME_ALLOWED};
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::YamlFieldReader,
    yaml_tree::{YamlEntry, YamlNode},
    yaml_value_readers::{read_entries, read_enum, read_text},
};

/// A cell as it is written.
struct Cell {
    row: usize,
    text: String,
    path: String,
    line: u32,
}

#[derive(Default)]
struct Column {
    declared: Option<ColumnType>,
    cells: Vec<Cell>,
}

pub(super) fn parse_table(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Table {
    let mut columns = BTreeMap::<String, Column>::new();
    if let Some(node) = fields.take("columns", diagnostics) {
        for (path, entry) in read_entries(node, "columns", limits::TABLE_COLUMNS_MAX, diagnostics) {
            check_column_name(&entry, &path, diagnostics);
            let declared = read_enum(entry.node, &path, ColumnType::WORDS, diagnostics);
            columns.entry(entry.key).or_default().declared =
                declared.and_then(|it| it.try_into().ok());
        }
    }
    let rows = fields.take("rows", diagnostics);
    let keys = rows.map(|node| read_rows(node, &mut columns, diagnostics)).unwrap_or_default();

    let mut table = Table { name, ..Table::default() };
    if columns.len() > limits::TABLE_COLUMNS_MAX {
        let message = format!("the table has {} columns", columns.len());
        let allowed = format!("up to {}", limits::TABLE_COLUMNS_MAX);
        diagnostics.report(fields.line(), "rows", message, allowed);
        return table;
    }

    let empty_row = |key| TableRow { key, cells: vec![String::new(); columns.len()] };
    table.rows = keys.into_iter().map(empty_row).collect();
    for (index, (name, column)) in columns.into_iter().enumerate() {
        let column_type = column.checked_type(diagnostics);
        table.columns.push(TableColumn { name, r#type: column_type.into() });
        column.cells.into_iter().for_each(|cell| table.rows[cell.row].cells[index] = cell.text);
    }
    table.rows.sort_unstable_by(|one, other| one.key.cmp(&other.key));

    let bytes = table_bytes(&table);
    if bytes > limits::TABLE_BYTES_MAX {
        let message = format!("the keys and cells have {bytes} bytes");
        let allowed = "up to 1 MiB; fetch larger data with an `http-lookup` step";
        diagnostics.report(fields.line(), "rows", message, allowed);
    }
    table
}

/// Returns the size of a table's keys and cells.
pub(crate) fn table_bytes(table: &Table) -> usize {
    let texts = table.rows.iter().flat_map(|row| row.cells.iter().chain([&row.key]));
    texts.map(String::len).sum()
}

/// Adds the rows' cells to their columns, and returns the keys.
fn read_rows(
    node: YamlNode,
    columns: &mut BTreeMap<String, Column>,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<String> {
    let is_line = |text: &str| limits::is_line(text, limits::TABLE_CELL_CHARS_MAX);
    let allowed = format!("one line of 1 to {} characters", limits::TABLE_CELL_CHARS_MAX);
    let mut keys = Vec::new();
    for (path, row) in read_entries(node, "rows", limits::TABLE_ROWS_MAX, diagnostics) {
        if !is_line(&row.key) || row.key.trim() != row.key {
            let allowed = format!("{allowed}, without spaces around it");
            diagnostics.report_input(row.line, &path, &row.key, "is not a valid key", allowed);
        }

        for (path, entry) in read_entries(row.node, &path, limits::TABLE_COLUMNS_MAX, diagnostics) {
            check_column_name(&entry, &path, diagnostics);
            let column = columns.entry(entry.key).or_default();
            match read_text(entry.node, &path, diagnostics).filter(|(text, _)| !text.is_empty()) {
                Some((text, line)) if is_line(&text) => {
                    column.cells.push(Cell { row: keys.len(), text, path, line });
                }
                Some((_, line)) => {
                    diagnostics.report(
                        line,
                        &path,
                        "the cell is too long, or not one line",
                        &allowed,
                    );
                }
                None => {}
            }
        }
        keys.push(row.key);
    }
    keys
}

fn check_column_name(entry: &YamlEntry, path: &str, diagnostics: &mut ParseDiagnostics<'_>) {
    if !limits::is_name(&entry.key) {
        let problem = "is not a valid column name";
        diagnostics.report_input(entry.line, path, &entry.key, problem, NAME_ALLOWED);
    }
}

impl Column {
    /// Returns the declared type, and reports the cells that do not have it. Without a declaration, a
    /// column is never decimal, because `1.10` may be a version, and would read as `1.1`.
    fn checked_type(&self, diagnostics: &mut ParseDiagnostics<'_>) -> ColumnType {
        let misfits =
            |of| self.cells.iter().filter(move |it| Value::of_cell(&it.text, of).is_none());
        let Some(declared) = self.declared else {
            let fits = |of: &ColumnType| !self.cells.is_empty() && misfits(*of).next().is_none();
            let found = [ColumnType::Integer, ColumnType::Boolean].into_iter().find(fits);
            return found.unwrap_or(ColumnType::Text);
        };

        let allowed = match declared {
            ColumnType::Integer => "a whole number without a plus sign or leading zeros",
            ColumnType::Decimal => "a number such as 12.50",
            ColumnType::Boolean => "true or false",
            ColumnType::Text | ColumnType::Unspecified => "",
        };
        let problem = format!("does not have the column's type, {}", declared.word());
        for cell in misfits(declared) {
            diagnostics.report_input(cell.line, &cell.path, &cell.text, &problem, allowed);
        }
        declared
    }
}

pub(super) fn print_table(table: &Table) -> YamlMappingBuilder {
    let column = |it: &TableColumn| (it.name.clone(), YamlOutput::text(it.r#type().word()));
    let row = |row: &TableRow| {
        let cells = table.columns.iter().zip(&row.cells).filter(|(_, cell)| !cell.is_empty());
        let cells = cells.map(|(column, cell)| (column.name.clone(), YamlOutput::text(cell)));
        (row.key.clone(), YamlOutput::UserMap(cells.collect()))
    };
    YamlMappingBuilder::document("Table", &table.name)
        .map("columns", table.columns.iter().map(column))
        .map("rows", table.rows.iter().map(row))
}
