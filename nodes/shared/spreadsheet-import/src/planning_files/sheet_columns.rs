//! Returns the data rows of a file's sheets, and reports the columns that they leave out.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    rc::Rc,
};

use super::{
    ReadOptions, RowWarnings,
    column_meanings::{Column, FileFormat},
    sheet_layout::{Header, LayoutFinder, SheetLayout, column_key, is_comment, words},
    time_syntax, unread_text,
};
use crate::{
    FileContent, ImportFile,
    column_headers::normalize_header,
    column_mapping::column_letters,
    spreadsheet_table::{SpreadsheetCell, SpreadsheetRow, SpreadsheetTable, too_large_message},
};

/// Maximum number of data rows, which is the limit of the import RPCs.
const ROWS_MAX: usize = 400_000;
/// Maximum number of a cell's characters that a message quotes.
const QUOTED_CHARS_MAX: usize = 60;
/// The normalised labels of rows that sum up other rows.
const TOTAL_LABELS: &str = "total totals grandtotal subtotal sum summary average summe gesamt \
    gesamtsumme zwischensumme gesamtergebnis ergebnis totalgeneral itogo vsego";
/// The labels that no queue has as its name.
const CERTAIN_TOTAL_LABELS: [&str; 5] =
    ["grandtotal", "subtotal", "gesamtsumme", "zwischensumme", "gesamtergebnis"];

/// A row below a header, or one day of it in a grid.
#[derive(Clone)]
pub(super) struct DataRow<'a> {
    pub(super) location: &'a str,
    /// The time zone that the sheet's title names, if any.
    pub(super) zone: &'a str,
    headers: Rc<[Header]>,
    row: SpreadsheetRow<'a>,
    /// In a grid, the day's header and the row's cell below it.
    day: Option<GridCell<'a>>,
}

#[derive(Clone, Copy)]
struct GridCell<'a> {
    date: SpreadsheetCell<'a>,
    column: Column,
    value: SpreadsheetCell<'a>,
}

/// Collects the rows of a file's sheets.
struct RowCollector<'a, 'f> {
    format: &'f FileFormat,
    rows: Vec<DataRow<'a>>,
    warnings: Vec<String>,
    findings: RowWarnings<'a>,
}

/// Returns the data rows of all sheets that have the format's columns, and the warnings.
pub(super) fn data_rows<'a>(
    file: &'a ImportFile,
    format: &FileFormat,
    options: &ReadOptions,
) -> Result<(Vec<DataRow<'a>>, Vec<String>), String> {
    let FileContent::Tables(content) = &file.content else {
        return Err(format!("{}: the file is a calendar; use a spreadsheet", file.name));
    };
    let finder = LayoutFinder::new(format, options)?;
    let warnings = content.warnings.clone();
    let mut all =
        RowCollector { format, rows: Vec::new(), warnings, findings: RowWarnings::default() };
    let mut read_columns = BTreeSet::new();
    let mut lacking = None;

    for table in content.tables.iter().filter(|table| table.row_count() > 0) {
        let location = table.location.as_str();
        let layout = finder.find(table);
        if let Some(missing) = finder.missing(&layout.headers) {
            let is_partly_known = layout.headers.iter().any(|it| it.column != Column::Ignore);
            lacking = lacking.or(is_partly_known.then_some(missing));
            all.warnings
                .push(format!("{location}: skipped, because it lacks the required columns"));
            continue;
        }
        if let Some(why) = &layout.conflict {
            return Err(format!("{location}: {why}"));
        }
        read_columns.extend(layout.headers.iter().map(|header| column_key(&header.text)));
        unread_text::check_columns(format, table, &layout, &mut all.warnings)?;
        let zone = match options.time_zone.is_empty() {
            true => unread_text::stated_zone(table, &layout, &mut all.warnings),
            false => "",
        };
        all.add_rows(table, layout, zone)?;
    }

    let name = &file.name;
    if all.rows.is_empty() {
        let lacks = match lacking {
            _ if !read_columns.is_empty() => "no rows below its header".to_owned(),
            Some(missing) => format!("no known column for {missing}"),
            None => "no known header row".to_owned(),
        };
        let columns = format.description;
        return Err(format!(
            "{name}: the file has {lacks}; it needs the columns {columns}, or a mapping"
        ));
    }
    let mut needed = options.columns.iter().filter(|it| it.meaning != Column::Ignore.id());
    if let Some(missing) = needed.find(|it| !read_columns.contains(&column_key(&it.column))) {
        let column = quote(&missing.column);
        return Err(format!(
            "{name}: the file lacks the mapped column {column}; change the mapping"
        ));
    }
    all.warnings.extend(all.findings.into_lines());
    Ok((all.rows, all.warnings))
}

impl<'a> RowCollector<'a, '_> {
    fn add_rows(
        &mut self,
        table: &'a SpreadsheetTable,
        layout: SheetLayout<'a>,
        zone: &'a str,
    ) -> Result<(), String> {
        let location = table.location.as_str();
        let SheetLayout { header_row, body, headers, .. } = layout;
        let (days, mut headers): (Vec<_>, Vec<_>) =
            headers.into_iter().partition(|it| it.column == Column::Day);
        let days = BTreeSet::from_iter(days.iter().map(|day| day.index));
        let dates = header_row.into_iter().flat_map(SpreadsheetRow::cells);
        let dates: BTreeMap<_, _> = dates.filter(|(at, _)| days.contains(at)).collect();

        let mut remaining = (body..table.row_count()).map(|index| table.row(index)).peekable();
        let has_no_digits = |row: &SpreadsheetRow<'_>| {
            !row.cells().any(|(_, cell)| cell.text.contains(char::is_numeric))
        };
        if self.format.is_history()
            && let Some(units) = remaining.next_if(has_no_digits)
        {
            self.warnings.push(format!("{location}: row {}: read as a row of units", units.number));
            for header in &mut headers {
                header.words.extend(words(cell_at(units, header.index).map_or("", |it| it.text)));
            }
        }

        // Without a header, the first row shows how many columns there are.
        let widest = header_row.or(remaining.peek().copied()).and_then(|row| row.cells().last());
        let width = headers
            .iter()
            .map(|it| it.index)
            .chain(widest.map(|it| it.0))
            .max()
            .map_or(0, |it| it + 1);
        let headers: Rc<[Header]> = headers.into();
        for row in remaining {
            // Printed reports repeat the header on every page.
            if header_row.is_some_and(|header| row.cells().eq(header.cells())) || is_comment(row) {
                continue;
            }
            let row = DataRow { location, zone, headers: Rc::clone(&headers), row, day: None };
            row.check_quotes()?;
            if row.is_total() {
                self.findings.add(&row, "skipped as a total");
            } else if row.is_note() {
                self.findings.add(&row, "skipped as a note");
            } else {
                row.check_width(width)?;
                if row.has_column(Column::TimeZone) && row.cell(Column::TimeZone).is_none() {
                    self.findings.add(&row, "the time zone is empty, so the one that you choose for the file applies, or else the centre's");
                }
                self.add_row(&row, &dates)?;
            }
        }
        Ok(())
    }

    /// Adds a row, or in a grid each of its days that has a value.
    fn add_row(
        &mut self,
        row: &DataRow<'a>,
        dates: &BTreeMap<usize, SpreadsheetCell<'a>>,
    ) -> Result<(), String> {
        let column = self.format.grid[1];
        let days = row.row.cells().filter_map(|(index, cell)| {
            let value = unquoted(cell).filter(|it| it.text != "-")?;
            Some(GridCell { date: unquoted(*dates.get(&index)?)?, column, value })
        });
        match dates.is_empty() {
            true => self.rows.push(row.clone()),
            false => self.rows.extend(days.map(|day| DataRow { day: Some(day), ..row.clone() })),
        }
        if self.rows.len() > ROWS_MAX {
            return Err(row.error(too_large_message(&format!("{ROWS_MAX} rows"))));
        }
        Ok(())
    }
}

impl<'a> DataRow<'a> {
    pub(super) fn number(&self) -> u32 {
        self.row.number
    }

    pub(super) fn cell(&self, column: Column) -> Option<SpreadsheetCell<'a>> {
        self.cells(column).next()
    }

    /// Returns the cells of all columns that have this meaning, without the empty ones.
    pub(super) fn cells(&self, column: Column) -> impl Iterator<Item = SpreadsheetCell<'a>> {
        let of_day = self.day.and_then(|day| match column {
            Column::Date => Some(day.date),
            _ => (column == day.column).then_some(day.value),
        });
        let headers = self.headers.iter().filter(move |header| header.column == column);
        of_day.into_iter().chain(headers.filter_map(|header| cell_at(self.row, header.index)))
    }

    /// Returns the texts that tell this row from the others of its interval.
    pub(super) fn breakdown(&self) -> Vec<&'a str> {
        let headers = self.headers.iter().filter(|header| header.column == Column::Breakdown);
        headers.map(|it| cell_at(self.row, it.index).map_or("", |cell| cell.text)).collect()
    }

    /// Returns true if the breakdown says that the row sums up others of its interval.
    pub(super) fn is_subtotal(&self) -> bool {
        self.cells(Column::Breakdown).any(|cell| {
            let mut words = cell.text.split(|it: char| !it.is_alphabetic());
            let first = words.find(|it| !it.is_empty()).unwrap_or_default();
            let last = words.rfind(|it| !it.is_empty()).unwrap_or_default();
            ["all", "alle"].iter().any(|it| it.eq_ignore_ascii_case(first))
                || [first, last].into_iter().any(is_total_label)
        })
    }

    pub(super) fn text(&self, column: Column) -> &'a str {
        self.cell(column).map_or("", |cell| cell.text)
    }

    pub(super) fn has_column(&self, column: Column) -> bool {
        self.header(column).is_some() || self.cell(column).is_some()
    }

    /// Returns true if the column's header or unit has one of these lower-case words.
    pub(super) fn header_mentions(&self, column: Column, wanted: &[&str]) -> bool {
        self.header(column).is_some_and(|it| it.words.iter().any(|word| wanted.contains(&&**word)))
    }

    pub(super) fn error(&self, why: impl Display) -> String {
        format!("{}: row {}: {why}", self.location, self.number())
    }

    /// Returns a message that quotes a cell and continues with `why`, such as "is not a number".
    pub(super) fn cell_error(&self, column: Column, why: impl Display) -> String {
        let day = self.day.map_or("", |day| day.date.text);
        let header = quote(self.header(column).map_or(day, |header| &header.text));
        let values = Vec::from_iter(self.cells(column).map(|it| quote(it.text))).join(" + ");
        let value = if values.is_empty() { "the empty cell" } else { &values };
        self.error(format!("{value} in column {header} {why}"))
    }

    fn header(&self, column: Column) -> Option<&Header> {
        self.headers.iter().find(|header| header.column == column)
    }

    /// A row with a valid start is data even if it has such a label, because Sum is also a name.
    fn is_total(&self) -> bool {
        let is_time = |column| self.cell(column).map(|cell| time_syntax::parse(cell).is_some());
        // A pivot table calls the subtotal of Sales "Sales Total".
        let has_no_time = self.cell(Column::Start).is_none() && self.cell(Column::Date).is_none();
        let is_label =
            |text: &str| is_total_label(text) || has_no_time && text.split(' ').any(is_total_label);
        let is_certain =
            || CERTAIN_TOTAL_LABELS.contains(&&*normalize_header(self.text(Column::Queue)));
        self.row.cells().any(|(_, cell)| is_label(cell.text))
            && (is_time(Column::Start) != Some(true)
                || is_time(Column::Date) == Some(false)
                || is_certain())
    }

    /// Recognises a footer, such as "Exported by Anna". A truncated row is not one.
    fn is_note(&self) -> bool {
        let mut cells = self.row.cells();
        let (Some((_, cell)), None) = (cells.next(), cells.next()) else { return false };
        !cell.text.trim_start().starts_with(char::is_numeric)
            && time_syntax::parse(cell).is_none()
            && !looks_like_row(cell.text)
    }

    fn check_quotes(&self) -> Result<(), String> {
        match self.row.cells().find(|(_, cell)| cell.text.lines().skip(1).any(looks_like_row)) {
            Some((index, _)) => Err(self.error(format!(
                "a quote (\") in column {} joins several rows into one cell; remove the quote",
                column_letters(index)
            ))),
            None => Ok(()),
        }
    }

    /// An unquoted 1,234 in a comma-separated file would otherwise be read as 1.
    fn check_width(&self, width: usize) -> Result<(), String> {
        let mut surplus = self.row.cells().filter(|(index, _)| *index == width);
        match surplus.next() {
            Some((index, cell)) if cell.text.trim().starts_with(char::is_numeric) => Err(self
                .error(format!(
                    "column {} has a value but no header; add a header, or put quotes around \
                     values that contain the separator",
                    column_letters(index)
                ))),
            _ => Ok(()),
        }
    }
}

pub(super) fn cell_at(row: SpreadsheetRow<'_>, index: usize) -> Option<SpreadsheetCell<'_>> {
    unquoted(row.cells().find(|(at, _)| *at == index)?.1)
}

fn is_total_label(text: &str) -> bool {
    text.contains(char::is_alphabetic) && {
        let text = normalize_header(text);
        TOTAL_LABELS.split(' ').any(|label| label == text)
    }
}

fn unquoted(cell: SpreadsheetCell<'_>) -> Option<SpreadsheetCell<'_>> {
    // The CSV reader keeps the quotes of a cell that has a space after its separator.
    let text = cell.text.trim();
    let text = text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(text);
    (!text.is_empty()).then_some(SpreadsheetCell { text, ..cell })
}

fn looks_like_row(line: &str) -> bool {
    const SEPARATORS: [char; 4] = [',', ';', '\t', '|'];
    let has_date =
        |text| time_syntax::parse(SpreadsheetCell::text(text)).is_some_and(|it| it.date.is_some());
    line.contains(SEPARATORS) && line.split(SEPARATORS).any(has_date)
}

pub(super) fn quote(text: &str) -> String {
    format!("{:?}", text.trim().chars().take(QUOTED_CHARS_MAX).collect::<String>())
}
