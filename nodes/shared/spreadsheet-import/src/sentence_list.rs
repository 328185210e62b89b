//! Reads the test sentences of `cordctl flow test` from a spreadsheet.

use crate::{FileContent, ImportFile, spreadsheet_table::SpreadsheetRow};

/// The headers of the two columns, in lower case. Public data sets use the later ones.
const TEXT_HEADERS: [&str; 5] = ["text", "sentence", "utterance", "phrase", "query"];
const INTENT_HEADERS: [&str; 4] = ["intent", "expected", "label", "category"];
/// The header may follow a title or a note.
const HEADER_ROWS_MAX: usize = 10;

/// A sentence, and the intent that it should match.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TestSentence {
    /// The row number that spreadsheet programs show.
    pub row: u32,
    /// The sentence on one line.
    pub text: String,
    /// Empty for a sentence that no intent covers.
    pub intent: String,
}

impl ImportFile {
    /// Returns the sentences of every sheet that has the columns `text` and `intent`.
    ///
    /// # Errors
    ///
    /// Fails if there is no such sheet or no sentence, or if a row cannot be read as one sentence.
    pub fn into_test_sentences(self) -> Result<Vec<TestSentence>, String> {
        let tables = match self.content {
            FileContent::Tables(tables) => tables.tables,
            FileContent::Calendar(_) => Vec::new(),
        };
        let (mut sentences, mut has_header) = (Vec::new(), false);
        for table in &tables {
            let mut rows = (0..table.row_count()).map(|index| table.row(index));
            let Some(header) = rows.by_ref().take(HEADER_ROWS_MAX).find_map(Header::read) else {
                continue;
            };
            has_header = true;
            for row in rows.filter(|row| Header::read(*row).is_none()) {
                let sentence = header.sentence(row);
                let at = |why| format!("{}: row {}: {why}", table.location, row.number);
                sentences.extend(sentence.map_err(at)?);
            }
        }

        let problem = match (has_header, sentences.is_empty()) {
            (false, _) => "the columns `text` and `intent` are missing; name them in the first row",
            (true, true) => "the file has no sentences below its header",
            (true, false) => return Ok(sentences),
        };
        Err(format!("{}: {problem}", self.name))
    }
}

/// The positions of the columns.
struct Header {
    text: usize,
    intent: usize,
    last: usize,
}

impl Header {
    fn read(row: SpreadsheetRow<'_>) -> Option<Self> {
        let find = |names: &[&str]| {
            names.iter().find_map(|name| {
                row.cells().find(|(_, cell)| cell.text.trim().eq_ignore_ascii_case(name))
            })
        };
        let (text, intent) = (find(&TEXT_HEADERS)?.0, find(&INTENT_HEADERS)?.0);
        Some(Self { text, intent, last: row.cells().last()?.0 })
    }

    /// Returns `None` for a row that has neither a sentence nor an intent.
    fn sentence(&self, row: SpreadsheetRow<'_>) -> Result<Option<TestSentence>, &'static str> {
        let cell = |column: usize| {
            let cell = row.cells().find(|(index, _)| *index == column);
            let words = cell.into_iter().flat_map(|(_, cell)| cell.text.split_whitespace());
            words.collect::<Vec<_>>().join(" ")
        };
        let (text, intent) = (cell(self.text), cell(self.intent));
        if row.cells().any(|(index, cell)| index > self.last && !cell.text.trim().is_empty()) {
            Err(
                "the row has more cells than the header; put a sentence that contains a comma in quotes",
            )
        } else if text.is_empty() && !intent.is_empty() {
            Err("the row has an intent but no text")
        } else {
            Ok((!text.is_empty()).then_some(TestSentence { row: row.number, text, intent }))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> Result<Vec<String>, String> {
        let sentences = ImportFile::read("s.csv", bytes, None)?.into_test_sentences()?;
        Ok(sentences.iter().map(|it| format!("{} {}={}", it.row, it.text, it.intent)).collect())
    }

    #[test]
    fn columns_are_found_however_the_file_was_saved() {
        for file in [
            &b"text,intent\n\"Hi, my bill\",billing\nA pizza,\n"[..],
            b"\xef\xbb\xbfIntent ; Note;TEXT\r\nbilling ;x;Hi, my  bill\r\n;;A pizza\r\n;only a note;\r\n",
            b"text\tcategory\nHi, my bill\tbilling\nA pizza\ntext\tcategory\n",
        ] {
            let expected = ["2 Hi, my bill=billing", "3 A pizza="].map(str::to_owned);
            assert_eq!(read(file), Ok(expected.into()), "{}", String::from_utf8_lossy(file));
        }
    }

    #[test]
    fn unusable_files_name_the_cause() {
        for (file, expected) in [
            ("my bill,billing\n", "s.csv: the columns `text` and `intent` are missing"),
            ("text,intent\n", "s.csv: the file has no sentences"),
            ("text,intent\nfine,billing\nHi, my bill,billing\n", "row 3: the row has more cells"),
            ("text,intent\n,billing\n", "row 2: the row has an intent but no text"),
        ] {
            let error = read(file.as_bytes()).expect_err(file);
            assert!(error.contains(expected), "{error}");
        }
    }
}
