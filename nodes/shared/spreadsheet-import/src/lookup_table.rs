//! Reads the rows of a `Table` document from a spreadsheet. The first column has the keys.

use std::collections::BTreeMap;

use config::limits::{TABLE_COLUMNS_MAX, TABLE_ROWS_MAX};
use serde::Serialize;

use crate::phone_list::list_rows::format_date;
use crate::spreadsheet_table::{CellKind, SpreadsheetCell, SpreadsheetRow};
use crate::{FileContent, ImportFile, SpreadsheetTable};

/// The header may follow a title or a note.
const HEADER_ROWS_MAX: usize = 10;

/// The contents of a file, in the form of a `Table` document.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
pub struct LookupTable {
    /// The names of the columns after the first.
    pub columns: Vec<String>,
    /// The cells that are not empty, by key and column.
    pub rows: BTreeMap<String, BTreeMap<String, String>>,
    /// What was skipped or renamed.
    pub warnings: Vec<String>,
}

impl ImportFile {
    /// Returns the table in the file's first sheet.
    ///
    /// # Errors
    ///
    /// Fails at the first row that cannot be read as it was meant.
    pub fn into_lookup_table(self) -> Result<LookupTable, String> {
        let FileContent::Tables(read) = self.content else {
            return Err(format!("{}: the file is a calendar; use a spreadsheet", self.name));
        };
        let mut sheets = read.tables.iter().filter(|it| it.row_count() > 0);
        let sheet = sheets.next().ok_or_else(|| format!("{}: the file is empty", self.name))?;

        let mut table = LookupTable { warnings: read.warnings.clone(), ..LookupTable::default() };
        table.warnings.extend(
            sheets.map(|it| format!("{} was skipped; only the first sheet is read", it.location)),
        );
        table.read(sheet).map_err(|(row, why)| format!("{}: row {row}: {why}", sheet.location))?;
        Ok(table)
    }
}

impl LookupTable {
    fn read(&mut self, sheet: &SpreadsheetTable) -> Result<(), (u32, String)> {
        let rows = || (0..sheet.row_count()).map(|index| sheet.row(index));
        let has_columns = |row: SpreadsheetRow<'_>| row.cells().nth(1).is_some();
        let start = rows().take(HEADER_ROWS_MAX).position(has_columns).unwrap_or(0);
        let header = sheet.row(start);
        if start > 0 {
            self.warnings.push(format!("the text above row {} was skipped", header.number));
        }
        let names = self.read_header(header).map_err(|why| (header.number, why))?;
        let key_column = header.cells().next().map_or(0, |(column, _)| column);

        let mut numbers = BTreeMap::new();
        for row in rows().skip(start + 1).filter(|row| !row.cells().eq(header.cells())) {
            let at = |why: String| (row.number, why);
            let (key, cells) = read_row(row, key_column, &names).map_err(at)?;
            if let Some(first) = numbers.insert(key.clone(), row.number) {
                return Err(at(format!("row {first} has the same key; keep one of them")));
            }
            if numbers.len() > TABLE_ROWS_MAX {
                return Err(at(format!("a table can have up to {TABLE_ROWS_MAX} rows")));
            }
            self.rows.insert(key, cells);
        }
        if self.rows.is_empty() {
            return Err((
                header.number,
                "there are no rows below the names of the columns".to_owned(),
            ));
        }
        Ok(())
    }

    /// Returns the name of each column after the first, by its position.
    fn read_header(
        &mut self,
        header: SpreadsheetRow<'_>,
    ) -> Result<BTreeMap<usize, String>, String> {
        let is_data = |text: &str| text.contains('@') || !text.contains(char::is_alphabetic);
        if header.cells().next().is_some_and(|(_, cell)| is_data(cell.text)) {
            return Err("the first row must name the columns, but it looks like data".to_owned());
        }

        let mut names = BTreeMap::new();
        for (column, cell) in header.cells().skip(1) {
            // An expression can name such a column after a dot.
            let written = cell.text.trim();
            let name = config::slug(cell.text).replace('-', "_");
            let name = if config::limits::is_name(written) && !written.contains(' ') {
                written.to_owned()
            } else {
                name
            };
            if name.is_empty() || self.columns.contains(&name) {
                return Err(format!(
                    "column {} needs a name of its own, in Latin letters",
                    column + 1
                ));
            }
            if self.columns.len() == TABLE_COLUMNS_MAX {
                return Err(format!(
                    "a table can have up to {TABLE_COLUMNS_MAX} columns after its keys"
                ));
            }
            if name != written {
                self.warnings.push(format!("the column {written:?} is named {name}"));
            }
            self.columns.push(name.clone());
            names.insert(column, name);
        }
        Ok(names)
    }
}

fn read_row(
    row: SpreadsheetRow<'_>,
    key_column: usize,
    names: &BTreeMap<usize, String>,
) -> Result<(String, BTreeMap<String, String>), String> {
    let mut key = String::new();
    let mut cells = BTreeMap::new();
    for (column, cell) in row.cells() {
        let text = read_cell(cell)?;
        match names.get(&column) {
            _ if text.is_empty() => {}
            _ if column == key_column => key = text,
            Some(name) => _ = cells.insert(name.clone(), text),
            None => return Err(format!("column {} has a value but no name", column + 1)),
        }
    }
    if key.is_empty() {
        Err("the key in the first column is empty".to_owned())
    } else {
        Ok((key, cells))
    }
}

fn read_cell(cell: SpreadsheetCell<'_>) -> Result<String, String> {
    let text = cell.text.split_whitespace().collect::<Vec<_>>().join(" ");
    let is_number = |it: &str| {
        !it.is_empty() && it.bytes().all(|it| it.is_ascii_digit() || b".,".contains(&it))
    };
    let has_exponent = text
        .split_once("E+")
        .is_some_and(|(digits, exponent)| is_number(digits) && is_number(exponent));
    match (cell.kind, text.as_str()) {
        (CellKind::FormulaError, _) => Err(format!("a cell has the formula error {text}")),
        (kind, _) if kind == CellKind::Rounded || has_exponent => {
            Err("the spreadsheet has rounded a long number; format its column as text, and enter it again".to_owned())
        }
        // These compare with `now.date` and `now.time`.
        (CellKind::Date, iso) => Ok(format_date(iso)),
        (CellKind::Time, time) => Ok(format_time(time)),
        (_, "TRUE" | "FALSE") => Ok(text.to_lowercase()),
        _ => Ok(text),
    }
}

/// Writes `9:30:00` as `09:30`.
fn format_time(time: &str) -> String {
    let short = time.strip_suffix(":00").filter(|it| it.contains(':')).unwrap_or(time);
    if short.find(':') == Some(1) { format!("0{short}") } else { short.to_owned() }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(csv: &str) -> Result<LookupTable, String> {
        ImportFile::read("t.csv", csv.as_bytes(), None)?.into_lookup_table()
    }

    #[test]
    fn keys_stay_text_and_headers_become_names() {
        let table =
            read("Branches;;\nNumber;queue;Credit limit\n007;north;100\n\n+4930; south ;\n")
                .expect("it is valid");
        assert_eq!(table.columns, ["queue", "credit_limit"]);
        let rows = json!({ "007": { "queue": "north", "credit_limit": "100" }, "+4930": { "queue": "south" } });
        assert_eq!((json!(table.rows), table.warnings.len()), (rows, 2));
        assert_eq!(
            json!(read("caller\n+4930\n").expect("it is valid").rows),
            json!({ "+4930": {} })
        );
    }

    #[test]
    fn dates_and_times_are_written_as_expressions_compare_them() {
        for (kind, text, read) in [
            (CellKind::Date, "1899-12-31T17:30:00", "17:30"),
            (CellKind::Date, "2027-01-13T00:00:00", "2027-01-13"),
            (CellKind::Time, "9:30:00", "09:30"),
            (CellKind::Time, "17:00", "17:00"),
        ] {
            assert_eq!(read_cell(SpreadsheetCell { text, kind }).as_deref(), Ok(read));
        }
    }

    #[test]
    fn doubtful_rows_are_refused_with_their_number() {
        for (csv, why) in [
            ("5000,north\n5001,south\n", "row 1: the first row must name the columns"),
            ("key,a\n1,x\n1,y\n", "row 3: row 2 has the same key"),
            ("key,a\n", "row 1: there are no rows"),
            ("key,a\n,x\n", "row 2: the key in the first column is empty"),
            ("key,a,a\n1,x,y\n", "row 1: column 3 needs a name of its own"),
            ("key,a,\n1,x,y\n", "row 2: column 3 has a value but no name"),
            ("key,a\n4.93056E+11,x\n", "row 2: the spreadsheet has rounded a long number"),
        ] {
            let error = read(csv).expect_err(csv);
            assert!(error.contains(why), "{error}");
        }
    }
}
