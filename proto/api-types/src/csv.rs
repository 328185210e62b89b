//! Writes CSV lines (RFC 4180), escaping cells so that spreadsheets never interpret them as
//! formulas.

/// Characters that start a spreadsheet formula, in ASCII and full-width form.
const FORMULA_PREFIXES: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

/// A cell that is quoted and escaped for a CSV line.
#[derive(Debug)]
pub struct Cell(String);

impl From<String> for Cell {
    fn from(text: String) -> Self {
        Self(quote(&escape_formula(text)))
    }
}

/// A number is not escaped, because a negative one would become text.
impl From<i64> for Cell {
    fn from(number: i64) -> Self {
        Self(number.to_string())
    }
}

/// Formats one CSV line of texts, including its CRLF.
#[must_use]
pub fn line(cells: impl IntoIterator<Item = String>) -> String {
    join(cells.into_iter().map(Cell::from))
}

/// Formats one CSV line of texts and numbers, including its CRLF.
#[must_use]
pub fn join(cells: impl IntoIterator<Item = Cell>) -> String {
    let cells: Vec<String> = cells.into_iter().map(|cell| cell.0).collect();
    cells.join(",") + "\r\n"
}

/// Prefixes a would-be formula with an apostrophe, which makes spreadsheets treat it as text.
fn escape_formula(cell: String) -> String {
    if cell.trim_start().starts_with(FORMULA_PREFIXES) { format!("'{cell}") } else { cell }
}

fn quote(cell: &str) -> String {
    let is_plain = !cell.contains([',', '"', '\r', '\n']) && cell.trim() == cell;
    if is_plain { cell.to_owned() } else { format!("\"{}\"", cell.replace('"', "\"\"")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_with_separators_are_quoted() {
        let cells = ["a,b", "say \"hi\"", "two\nlines", " wide ", "plain", ""].map(str::to_owned);
        assert_eq!(line(cells), "\"a,b\",\"say \"\"hi\"\"\",\"two\nlines\",\" wide \",plain,\r\n");
    }

    #[test]
    fn no_cell_becomes_a_formula() {
        for begin in ["=1+1", "+4930123", "-1", "@SUM(A1)", " =1", "＝1"] {
            assert!(line([begin.to_owned()]).trim_start_matches('"').starts_with('\''), "{begin}");
        }
        assert_eq!(line(["4930123".to_owned(), "a=b".to_owned()]), "4930123,a=b\r\n");
    }
}
