//! Checks the columns and the titles that a sheet's rows leave out, because they may change what the
//! rows mean.

use std::collections::BTreeMap;

use super::{
    column_meanings::{Column, FileFormat},
    sheet_columns::quote,
    sheet_layout::{Header, SheetLayout, words},
};
use crate::{
    column_headers::normalize_header, column_mapping::column_letters, list_examples,
    spreadsheet_table::SpreadsheetTable,
};

/// What a column such as that of exceptions has in a row without one.
const NEGATIONS: [&str; 8] = ["", "-", "0", "no", "none", "false", "nein", "n/a"];
/// A shorter word counts only if it stands alone in a header.
const PART_OF_WORD_LETTERS_MIN: usize = 5;
const ZONE_ABBREVIATIONS: &str =
    "est edt cst cdt mst mdt pst pdt cet cest mez mesz bst ist msk aest";
/// Other words in the header of a time that suggest a time zone.
const ZONE_WORDS: &str =
    "et ct pt eastern central mountain pacific america europe asia africa australia";
/// What suggests a time zone in a title, apart from an abbreviation in capitals.
const ZONE_PHRASES: &str =
    "time zone,timezone,zeitzone,zona horaria,eastern time,central time,mountain time,pacific time";
/// The first parts of IANA names.
const ZONE_AREAS: &str = "Africa America Asia Atlantic Australia Canada Europe Indian Pacific US";

pub(super) fn is_negation(text: &str) -> bool {
    NEGATIONS.iter().any(|it| it.eq_ignore_ascii_case(text.trim()))
}

/// Warns about the columns without a meaning, and fails if the user must decide about one.
pub(super) fn check_columns(
    format: &FileFormat,
    table: &SpreadsheetTable,
    layout: &SheetLayout<'_>,
    warnings: &mut Vec<String>,
) -> Result<(), String> {
    let location = &table.location;
    let is_read = |index: usize| layout.headers.iter().any(|header| header.index == index);
    let values = Vec::from_iter(format.decisive_values.split_whitespace());
    // For each column that says something, whether one of its values is decisive.
    let mut filled: BTreeMap<usize, bool> = BTreeMap::new();
    for (index, cell) in (layout.body..table.row_count()).flat_map(|at| table.row(at).cells()) {
        if !is_negation(cell.text) {
            *filled.entry(index).or_default() |= is_decisive_value(cell.text, &values);
        }
    }
    filled.retain(|index, _| !is_read(*index));

    let mut ignored = Vec::new();
    let mut doubtful = Vec::new();
    let mut titles = BTreeMap::from_iter(filled.keys().map(|at| (*at, column_letters(*at))));
    titles.extend(layout.titles().map(|(index, title)| (index, title.to_owned())));
    for (&index, title) in titles.iter().filter(|(index, _)| !is_read(**index)) {
        match filled.get(&index) {
            Some(is_decisive) if *is_decisive || mentions(title, format.decisive_words) => {
                return Err(format!(
                    "{location}: column {} could change what the rows mean; map it, join it with the \
                     column that it belongs to, or choose to ignore it",
                    quote(title)
                ));
            }
            Some(_) if mentions(title, format.doubtful_words) => doubtful.push(quote(title)),
            _ => ignored.push(quote(title)),
        }
    }

    if !ignored.is_empty() {
        warnings.push(format!("{location}: ignored columns: {}", list_examples(ignored)));
    }
    if !doubtful.is_empty() {
        warnings.push(format!(
            "{location}: these columns are not read, so check that they do not change what the rows \
             mean: {}",
            doubtful.join(", ")
        ));
    }
    Ok(())
}

/// Returns the time zone that a title or a note names, or else an empty text. Warns about every
/// mention of a zone there or in a header.
pub(super) fn stated_zone<'a>(
    table: &'a SpreadsheetTable,
    layout: &SheetLayout<'_>,
    warnings: &mut Vec<String>,
) -> &'a str {
    let location = &table.location;
    let is_time = |it: &&Header| [Column::Date, Column::Start, Column::End].contains(&it.column);
    let has_zone = |it: &&Header| {
        let mut zones = ZONE_ABBREVIATIONS.split(' ').chain(ZONE_WORDS.split(' '));
        zones.any(|zone| it.words.iter().any(|word| word == zone))
    };
    if let Some(header) = layout.headers.iter().filter(is_time).find(has_zone) {
        warnings.push(format!(
            "{location}: the time zone in the header {} is not read; choose the file's time zone",
            quote(&header.text)
        ));
    }

    let titles = 0..layout.body - usize::from(layout.header_row.is_some());
    let notes = (layout.body..table.row_count()).filter(|at| table.row(*at).cells().count() == 1);
    let rows = titles.chain(notes).map(|at| table.row(at));
    let texts = rows.flat_map(|row| row.cells().map(move |(_, cell)| (row.number, cell.text)));
    let texts = Vec::from_iter(texts);
    let mut names = texts.iter().flat_map(|(row, text)| zone_names(text).map(move |it| (row, it)));
    let first = names.next();
    if let Some((row, zone)) = first.filter(|(_, zone)| names.all(|(_, other)| other == *zone)) {
        warnings.push(format!("{location}: local times are read in {zone}, as row {row} says"));
        return zone;
    }

    if let Some((row, _)) = texts.iter().find(|(_, text)| suggests_zone(text)) {
        warnings.push(format!(
            "{location}: row {row} seems to name a time zone, which is not read; choose the file's time zone"
        ));
    }
    ""
}

/// Returns whether a cell names a time zone or one of the `values`. A longer text is a remark.
fn is_decisive_value(text: &str, values: &[&str]) -> bool {
    let is_value = |word: &str| values.iter().any(|it| it.eq_ignore_ascii_case(word));
    let is_area =
        |(area, _): (&str, &str)| ZONE_AREAS.split(' ').any(|it| it.eq_ignore_ascii_case(area));
    match text.split_whitespace().take(5).count() {
        0..=2 => {
            text.split([' ', '-']).any(is_value)
                || is_value(&text.replace([' ', '-'], ""))
                || text.trim().split_once('/').is_some_and(is_area)
                || suggests_zone(text)
        }
        3..=4 => ["Standard Time", "Daylight Time"].iter().any(|it| text.trim().ends_with(it)),
        _ => false,
    }
}

fn mentions(title: &str, wanted: &str) -> bool {
    let name = normalize_header(title);
    let words = words(title);
    wanted.split_whitespace().any(|it| match it.len() < PART_OF_WORD_LETTERS_MIN {
        true => words.iter().any(|word| word == it),
        false => name.contains(it),
    })
}

fn tokens(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_ascii_alphabetic() && !['/', '_'].contains(&it))
}

fn zone_names(text: &str) -> impl Iterator<Item = &str> {
    let is_area = |(area, _): (&str, &str)| ZONE_AREAS.split(' ').any(|it| it == area);
    tokens(text).filter(move |token| token.split_once('/').is_some_and(is_area))
}

fn suggests_zone(text: &str) -> bool {
    let is_abbreviation = |token: &str| {
        let mut known = ZONE_ABBREVIATIONS.split(' ').chain(["utc", "gmt"]);
        !token.contains(char::is_lowercase) && known.any(|it| it.eq_ignore_ascii_case(token))
    };
    let lower_case = text.to_lowercase();
    ZONE_PHRASES.split(',').any(|phrase| lower_case.contains(phrase))
        || tokens(text).any(is_abbreviation)
        || zone_names(text).next().is_some()
}
