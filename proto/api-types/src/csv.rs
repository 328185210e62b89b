//! Writes CSV lines (RFC 4180), escaping cells so that spreadsheets never interpret them as
//! formulas.

/// Characters that start a spreadsheet formula, in ASCII and full-width form.
const FORMULA_PREFIXES: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

/// Where spreadsheets may also end a cell, depending on their language settings.
const OTHER_SEPARATORS: [char; 4] = [';', '\t', '\r', '\n'];

/// A cell that is quoted and escaped for a CSV line.
#[derive(Debug)]
pub struct Cell(String);

impl From<String> for Cell {
    fn from(text: String) -> Self {
        Self(quote(&escape_formula(&text)))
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

/// Prefixes a would-be formula with an apostrophe, which makes spreadsheets treat it as text. One that
/// splits lines at semicolons or tabs starts a cell there, even within our quotes.
fn escape_formula(cell: &str) -> String {
    let escape =
        |part: &str| match part.trim_start_matches(is_padding).starts_with(FORMULA_PREFIXES) {
            true => format!("'{part}"),
            false => part.to_owned(),
        };
    cell.split_inclusive(OTHER_SEPARATORS).map(escape).collect()
}

fn is_padding(letter: char) -> bool {
    letter.is_whitespace() || letter == '"'
}

fn quote(cell: &str) -> String {
    let is_plain =
        !cell.contains([',', '"']) && !cell.contains(OTHER_SEPARATORS) && cell.trim() == cell;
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
        assert_eq!(line(["x;=6+7;\t@a".to_owned()]), "\"x;'=6+7;\t'@a\"\r\n");
        assert_eq!(line(["4930123".to_owned(), "a=b".to_owned()]), "4930123,a=b\r\n");
    }
}
