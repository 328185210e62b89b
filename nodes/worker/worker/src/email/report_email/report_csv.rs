//! Writes a report as CSV, with the separators that spreadsheets expect in its language.
//! User-supplied text is protected from being read as a formula.

use api_types::report_columns::ColumnFormat;

use super::{report_table::ReportTable, report_translations::ReportTranslations};

/// The byte order mark, by which Excel recognises UTF-8.
const BYTE_ORDER_MARK: &str = "\u{feff}";

/// Returns the CSV file with all columns. Durations are in seconds. The figures of an earlier
/// period follow as further columns.
pub(super) fn write(table: &ReportTable, texts: ReportTranslations) -> Result<Vec<u8>, csv::Error> {
    let mut sheet = csv::WriterBuilder::new()
        .delimiter(texts.csv_separator())
        .terminator(csv::Terminator::CRLF)
        .from_writer(BYTE_ORDER_MARK.as_bytes().to_vec());
    let titles = table.columns.iter().map(|column| match column.format {
        ColumnFormat::Time => format!("{}, {}", column.title, texts.seconds()),
        _ => column.title.clone(),
    });
    let compared = titles.clone().filter(|_| table.is_compared);
    let compared = compared.map(|title| format!("{title} ({})", texts.email("comparison")));
    sheet.write_record(table.headings.iter().cloned().chain(titles).chain(compared))?;

    for row in table.rows.iter().chain(&table.total) {
        let mut cells: Vec<String> = row.labels.iter().map(|label| escape_cell(label)).collect();
        // A spreadsheet should read an interval as a date.
        if table.has_interval {
            cells[0].clone_from(&row.labels[0]);
        }
        for values in [&row.current].into_iter().chain(table.is_compared.then_some(&row.earlier)) {
            cells.extend(table.columns.iter().zip(values).map(|(column, value)| {
                value.map(|value| cell(column.format, value, texts)).unwrap_or_default()
            }));
        }
        sheet.write_record(cells)?;
    }
    sheet.into_inner().map_err(|error| csv::Error::from(error.into_error()))
}

fn cell(format: ColumnFormat, value: u64, texts: ReportTranslations) -> String {
    match format {
        ColumnFormat::Count => value.to_string(),
        ColumnFormat::Time => ((value + 500) / 1_000).to_string(),
        ColumnFormat::Ratio => decimal(value, 3, texts),
        ColumnFormat::Score => decimal(value, 2, texts),
    }
}

/// Formats a number whose last `digits` are decimal places.
pub(super) fn decimal(value: u64, digits: u8, texts: ReportTranslations) -> String {
    let point = texts.decimal_separator();
    let unit = 10_u64.pow(digits.into());
    format!("{}{point}{:0width$}", value / unit, value % unit, width = usize::from(digits))
}

/// Prefixes an apostrophe to text that a spreadsheet would read as a formula, a date or a
/// reformatted number.
fn escape_cell(title: &str) -> String {
    let is_formula = title.starts_with(['=', '+', '-', '@', '\t', '\r']);
    let is_plain = title == "0"
        || (title.len() <= 11
            && !title.starts_with('0')
            && title.bytes().all(|character| character.is_ascii_digit()));
    let looks_numeric = title.starts_with(|first: char| first.is_ascii_digit())
        && title
            .chars()
            .all(|character| character.is_ascii_digit() || "eE+-/.,: ".contains(character));
    if is_formula || (looks_numeric && !is_plain) { format!("'{title}") } else { title.to_owned() }
}

#[cfg(test)]
mod tests {
    use proto::v1::{Counts, IntervalRecord, ReportEmailTask, StatsReply};

    use super::*;

    fn table(names: &[&str], language: &str) -> ReportTable {
        let counts = Counts {
            offered: 100,
            abandoned_short: 5,
            abandoned: 15,
            answered: 80,
            within_threshold: 60,
            wait_ms: 1_200_000,
            ..Counts::default()
        };
        let row = |name: &&str| IntervalRecord {
            name: (*name).to_owned(),
            counts: Some(counts.clone()),
            ..IntervalRecord::default()
        };
        let reply = StatsReply {
            rows: names.iter().map(row).collect(),
            complete: true,
            ..StatsReply::default()
        };
        let task = ReportEmailTask { stats: Some(reply), ..ReportEmailTask::default() };
        ReportTable::of(&task, ReportTranslations::of(language))
    }

    fn written(names: &[&str], language: &str) -> String {
        String::from_utf8(
            write(&table(names, language), ReportTranslations::of(language))
                .expect("the write succeeds"),
        )
        .expect("the text is valid UTF-8")
    }

    #[test]
    fn csv_uses_the_separators_of_its_language() {
        assert_eq!(
            written(&["support"], "en"),
            "\u{feff}Queues,Offered,Answered,Abandoned,Abandon rate,Service level,\"ASA, seconds\",\
             \"AHT, seconds\"\r\nsupport,100,80,15,0.105,0.632,15,0\r\n"
        );
        let german = written(&["a", "b"], "de");
        assert!(german.contains("\r\na;100;80;15;0,105;0,632;15;0\r\n"), "{german}");
        assert!(german.ends_with("\r\nAlle;200;160;30;0,105;0,632;15;0\r\n"), "{german}");
        assert!(written(&["a"], "es").contains("\r\na;100;80;15;0,105;"));
        assert!(written(&["a"], "es-MX").contains("\r\na,100,80,15,0.105,"));
    }

    #[test]
    fn user_text_is_not_read_as_formula_or_number() {
        for (title, cell) in [
            ("=1+1", "'=1+1,"),
            ("+4930555", "'+4930555,"),
            ("@x", "'@x,"),
            ("a \"b\", c", "\"a \"\"b\"\", c\","),
            ("0800123", "'0800123,"),
            ("493012345678", "'493012345678,"),
            ("24-7", "'24-7,"),
            ("5000", "5000,"),
            ("2nd level", "2nd level,"),
        ] {
            let text = written(&[title], "en");
            assert!(text.lines().nth(1).is_some_and(|line| line.starts_with(cell)), "{text}");
        }
    }
}
