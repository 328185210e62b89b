//! Parses spreadsheet cells into configuration values, undoing automatic formatting such as `5.00`
//! for `5`. If the formatting lost data, as in a rounded phone number, the error explains how to
//! fix the cell.

use serde_json::{Value, json};

use super::{
    CellError,
    column_headers::ImportColumnKind,
    spreadsheet_table::{CellKind, SpreadsheetCell},
};

const FORMAT_AS_TEXT_HINT: &str = "text; format the column as text and enter the value again";

/// Characters that separate multiple values in one cell.
const VALUE_SEPARATORS: [char; 3] = [',', ';', '\n'];
/// What Google Contacts puts between multiple values in one cell.
const GOOGLE_SEPARATOR: &str = ":::";
/// The fewest digits that a phone number with an area code has.
pub(super) const COMPLETE_DIGITS_MIN: usize = 7;

/// The roles, with their other names in lowercase.
const ROLES: [(&str, &[&str]); 6] = [
    ("agent", &["agentin", "агент", "оператор", "agente"]),
    ("supervisor", &["supervisorin", "супервизор", "supervisora"]),
    ("viewer", &["betrachter", "наблюдатель", "observador", "observadora"]),
    ("operator", &["betreiber", "инженер эксплуатации", "operador", "operadora"]),
    ("auditor", &["prüfer", "аудитор", "auditora"]),
    (
        "admin",
        &["administrator", "administratorin", "администратор", "administrador", "administradora"],
    ),
];

/// The caller ID that stands for anonymous calls.
pub(super) const WITHHELD: &str = "withheld";

/// Returns the name of the resource of a kind, such as `Queue`, that a cell's text refers to.
pub(super) type NameResolver<'a> = &'a dyn Fn(&'static str, &str) -> String;

/// Returns a cell's text without invisible characters, or `None` if the cell is empty or contains
/// only a dash.
pub(super) fn text(
    column: ImportColumnKind,
    cell: SpreadsheetCell<'_>,
) -> Result<Option<String>, CellError> {
    let SpreadsheetCell { kind, text } = cell;
    match kind {
        CellKind::Text | CellKind::Fraction => {}
        CellKind::Date if column == ImportColumnKind::Dates => {
            return Ok(Some(text.trim_end_matches('Z').trim_end_matches("T00:00:00").to_owned()));
        }
        CellKind::Date | CellKind::Time => {
            let message = "the spreadsheet converted this value to a date or time";
            return Err(CellError::new(message, FORMAT_AS_TEXT_HINT));
        }
        CellKind::FormulaError => {
            let message = format!("the cell contains the formula error {text}");
            return Err(CellError::new(message, "a value or an empty cell"));
        }
        CellKind::Rounded => {
            let message = format!(
                "the spreadsheet rounded this value to {text}, so its last digits are lost"
            );
            return Err(CellError::new(message, FORMAT_AS_TEXT_HINT));
        }
    }
    let is_hidden = |letter: char| {
        let is_mark = matches!(letter, '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}');
        is_mark || (letter.is_control() && !letter.is_whitespace())
    };
    let visible = text.chars().filter(|letter| !is_hidden(*letter));
    let text: String = visible
        .map(|letter| if letter.is_whitespace() && letter != '\n' { ' ' } else { letter })
        .collect();
    let mut text = text.trim();
    // Convert `="0123"` and `'0123` to `0123`. Both notations only tell a spreadsheet to treat the
    // digits as text. In a password, and in a name such as 't Hooft, the apostrophe is meant.
    text = text.strip_prefix("=\"").and_then(|text| text.strip_suffix('"')).unwrap_or(text);
    let is_escaped = |rest: &&str| {
        column != ImportColumnKind::Password
            && !rest.contains('\'')
            && !(column.holds_names()
                && rest.starts_with(char::is_alphabetic)
                && column != ImportColumnKind::Login)
    };
    text = text.strip_prefix('\'').filter(is_escaped).unwrap_or(text).trim();
    let is_blank = matches!(text, "" | "-" | "–" | "—");
    Ok((!is_blank).then(|| text.to_owned()))
}

/// Splits a cell of the given column into its values.
pub(super) fn items(column: ImportColumnKind, text: &str) -> Result<Vec<&str>, CellError> {
    let is_one_number = column.holds_caller_ids() && strip_zero_fraction(text) != text;
    if !column.is_list() || column == ImportColumnKind::Dates || is_one_number {
        return Ok(vec![text]);
    }
    let is_complete = matches!(column, ImportColumnKind::Numbers | ImportColumnKind::MobileNumbers);
    let groups = text.split(',').skip(1).all(|group| group.len() == 3 && is_digits(group));
    if is_complete && text.contains(',') && groups {
        return Err(CellError::new(
            format!(
                "\"{text}\" is ambiguous: the commas could separate phone numbers or thousands"
            ),
            FORMAT_AS_TEXT_HINT,
        ));
    }
    let mut items = Vec::new();
    let parts = text.split(VALUE_SEPARATORS).flat_map(|part| part.split(GOOGLE_SEPARATOR));
    for part in parts.map(str::trim).filter(|part| !part.is_empty()) {
        match column.holds_caller_ids() && has_several_numbers(part, is_complete) {
            true => items.extend(part.split('/').map(str::trim)),
            false => items.push(part),
        }
    }
    Ok(items)
}

/// Converts one item from [`items`] into a configuration value.
pub(super) fn value(
    column: ImportColumnKind,
    text: &str,
    resolve: NameResolver<'_>,
) -> Result<Value, CellError> {
    Ok(match column {
        ImportColumnKind::Queues => membership(text, resolve),
        ImportColumnKind::Skills => skill(text, resolve)?,
        ImportColumnKind::Role => role(text)?.into(),
        _ if column.holds_caller_ids() && text.eq_ignore_ascii_case(WITHHELD) => WITHHELD.into(),
        ImportColumnKind::Numbers | ImportColumnKind::MobileNumbers => {
            match text.strip_suffix('*') {
                Some(prefix) => format!("{}*", normalize_number(prefix)?).into(),
                None => normalize_number(text)?.into(),
            }
        }
        ImportColumnKind::Prefixes | ImportColumnKind::CountryCodes => {
            format!("{}*", normalize_number(text.trim_end_matches('*'))?).into()
        }
        ImportColumnKind::Number | ImportColumnKind::Extension | ImportColumnKind::Mobile => {
            parse_phone_number(text, column)?.into()
        }
        ImportColumnKind::Queue => resolve("Queue", text).into(),
        ImportColumnKind::Agent => resolve("Agent", text).into(),
        ImportColumnKind::Team | ImportColumnKind::OptionalTeam => resolve("Team", text).into(),
        ImportColumnKind::Priority | ImportColumnKind::WrapUpSeconds => parse_integer(text),
        _ => text.into(),
    })
}

/// Returns true if the slashes in `text` separate phone numbers, as in `030 123456 / 0171 654321`,
/// or prefixes if `is_complete` is false. In `030/123456`, the slash follows the area code.
fn has_several_numbers(text: &str, is_complete: bool) -> bool {
    let digits = |part: &str| part.bytes().filter(u8::is_ascii_digit).count();
    let is_number = |part: &str| {
        let has_prefix = part.trim_start_matches([' ', '(']).starts_with(['0', '+']);
        match is_complete {
            true => digits(part) >= if has_prefix { COMPLETE_DIGITS_MIN } else { 10 },
            false => has_prefix && digits(part) > 1,
        }
    };
    text.contains('/') && text.split('/').all(is_number)
}

/// Parses a role, which may be written as the web application shows it in any of its languages.
fn role(text: &str) -> Result<&'static str, CellError> {
    let text_in_lowercase = text.to_lowercase();
    let found = ROLES.iter().find(|(role, translations)| {
        *role == text_in_lowercase || translations.contains(&text_in_lowercase.as_str())
    });
    found.map(|(role, _)| *role).ok_or_else(|| {
        CellError::new(
            format!("\"{text}\" is not a role"),
            "agent, supervisor, viewer, operator, auditor or admin",
        )
    })
}

/// Parses a queue membership such as `sales`, or `sales:2` with a tier.
fn membership(text: &str, resolve: NameResolver<'_>) -> Value {
    let (queue, tier) =
        text.split_once(':').map_or((text, None), |(queue, tier)| (queue, Some(tier)));
    let mut membership = json!({ "name": resolve("Queue", queue.trim()) });
    if let Some(tier) = tier {
        membership["tier"] = parse_integer(tier.trim());
    }
    membership
}

/// Parses a skill and its level, such as `english:80`.
fn skill(text: &str, resolve: NameResolver<'_>) -> Result<Value, CellError> {
    let Some((skill, level)) = text.split_once([':', '=']) else {
        return Err(CellError::new(
            format!("the skill \"{text}\" has no level"),
            "a skill with its level, such as english:80",
        ));
    };
    let level = parse_integer(level.trim().trim_end_matches('%').trim());
    Ok(json!({ (resolve("Skill", skill.trim())): level }))
}

/// Converts a cell to a JSON integer. Text that is not an integer is returned as a string, so that
/// the server's validation reports the error.
fn parse_integer(text: &str) -> Value {
    let written = expand_exact_exponent(text);
    strip_zero_fraction(written.as_deref().unwrap_or(text))
        .parse::<u32>()
        .map_or_else(|_| text.into(), Value::from)
}

/// Removes a zero fraction, so that `5,0` and `5.00` become `5`. The text is unchanged if the zeros
/// may be digits of the number, as in `5.000` and `030.0000`.
fn strip_zero_fraction(text: &str) -> &str {
    let Some((whole, zeros)) = text.split_once(['.', ',']) else { return text };
    let is_zero_fraction =
        is_digits(whole) && is_digits(zeros) && zeros.trim_matches('0').is_empty();
    let may_be_thousands = whole.len() <= 3 && zeros.len() == 3;
    let has_leading_zero = whole.len() > 1 && whole.starts_with('0');
    if is_zero_fraction && !may_be_thousands && !has_leading_zero { whole } else { text }
}

/// Parses a phone number and rejects other text, such as `n/a`. Letters are allowed only in a
/// `Number` column, because a dialled number (DID) may contain them.
pub(super) fn parse_phone_number(
    text: &str,
    column: ImportColumnKind,
) -> Result<String, CellError> {
    let number = normalize_number(text)?;
    let is_allowed = |letter: char| match column {
        ImportColumnKind::Number => letter.is_ascii_alphanumeric() || "+*#-_.".contains(letter),
        _ => letter.is_ascii_digit() || "+*#".contains(letter),
    };
    if number.chars().all(is_allowed) && !has_several_numbers(text, true) {
        return Ok(number);
    }
    Err(CellError::new(
        format!("\"{text}\" is not a valid phone number"),
        "one number, such as 21 or +49 30 55501, or an empty cell",
    ))
}

/// Normalises a phone number by removing spaces and punctuation.
pub(super) fn normalize_number(text: &str) -> Result<String, CellError> {
    if is_digits(text.strip_prefix('+').unwrap_or(text)) {
        return Ok(text.to_owned());
    }
    let text = text.strip_prefix("tel:").unwrap_or(text).trim();
    if let Some(whole) = expand_exact_exponent(text) {
        return Ok(whole);
    }
    if is_rounded_exponent(text) {
        return Err(CellError::new(
            format!(
                "the spreadsheet rounded this phone number to {text}, so its last digits are lost"
            ),
            FORMAT_AS_TEXT_HINT,
        ));
    }
    let text = strip_zero_fraction(text);
    if text.split_once(['.', ',']).is_some_and(|(whole, rest)| is_digits(whole) && is_digits(rest))
    {
        return Err(CellError::new(
            format!("the phone number {text} has a decimal separator, so digits may be missing"),
            FORMAT_AS_TEXT_HINT,
        ));
    }
    // The (0) in 0049 (0)30 is dialled only within the country.
    let compact = match text.split_once("(0)") {
        Some((code, rest)) if code.contains(|letter: char| letter.is_ascii_digit()) => {
            api_types::strip_formatting(&format!("{code}{rest}"))
        }
        _ => api_types::strip_formatting(text),
    };
    let compact = compact.replace(['-', '.'], "");
    let is_number = is_digits(compact.strip_prefix('+').unwrap_or(&compact));
    Ok(if is_number { compact } else { text.to_owned() })
}

/// Converts scientific notation to an integer string, such as `2.1E+01` to `21`. Returns `None`
/// unless every digit of the integer is present in the text.
fn expand_exact_exponent(text: &str) -> Option<String> {
    let (mantissa, exponent) = text.split_once(['E', 'e'])?;
    let Some((first, more)) = mantissa.split_once(['.', ',']) else {
        return (is_digits(mantissa) && exponent.parse() == Ok(0)).then(|| mantissa.to_owned());
    };
    let is_whole = is_digits(first) && is_digits(more) && exponent.parse() == Ok(more.len());
    is_whole.then(|| format!("{first}{more}"))
}

/// Returns true for scientific notation that has lost digits, such as `4.93055E+11`.
pub(super) fn is_rounded_exponent(text: &str) -> bool {
    let parts = text
        .split_once(['E', 'e'])
        .and_then(|(mantissa, exponent)| Some((mantissa, exponent.strip_prefix('+')?)));
    parts.is_some_and(|(mantissa, exponent)| {
        is_digits(exponent) && is_digits(&mantissa.replacen(['.', ','], "", 1))
    })
}

pub(super) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document_names::document_name;

    fn values(column: ImportColumnKind, text: &str) -> Result<Vec<Value>, CellError> {
        let parse = |item| value(column, item, &|_, name| document_name(name));
        items(column, text)?.into_iter().map(parse).collect()
    }

    #[track_caller]
    fn read(typed: &str) -> String {
        let text = text(ImportColumnKind::Numbers, SpreadsheetCell::text(typed))
            .expect("the value is valid text")
            .expect("a value is present");
        normalize_number(&text).unwrap_or_else(|error| panic!("{typed}: {error:?}"))
    }

    #[test]
    fn reformatted_phone_numbers_are_recovered() {
        for (typed, expected) in [
            ("493055500.0", "493055500"),
            ("493055500,00", "493055500"),
            ("'0301234", "0301234"),
            ("=\"0301234\"", "0301234"),
            ("\u{a0}+49\u{a0}30 55500\u{a0}", "+493055500"),
            ("+49 (0)30 / 555-00", "+493055500"),
            ("0044 (0)20 7946 0000", "00442079460000"),
            ("(+49) 30\u{2011}55500", "+493055500"),
            ("01.23.45.67.89", "0123456789"),
            ("\u{202a}+493055500\u{202c}", "+493055500"),
            ("tel:+493055500", "+493055500"),
            ("2.1E+01", "21"),
            ("5E+00", "5"),
            ("*8", "*8"),
        ] {
            assert_eq!(read(typed), expected);
        }
    }

    #[test]
    fn number_with_lost_digits_is_rejected_with_advice() {
        for typed in ["4.93055E+11", "4,93055E+11", "5E+10"] {
            let error = normalize_number(typed).expect_err("a number with lost digits is rejected");
            assert!(
                error.message.contains("last digits are lost")
                    && error.allowed.contains("format the column as text")
            );
        }
        for typed in ["493.055", "5.000", "5,000", "030.0000"] {
            assert!(normalize_number(typed).is_err(), "{typed}");
        }
        for typed in ["n/a", "about 21", "030 555001 / 030 555002"] {
            assert!(
                values(ImportColumnKind::Extension, typed).is_err()
                    && values(ImportColumnKind::Number, typed).is_err(),
                "{typed}"
            );
        }
        assert!(
            values(ImportColumnKind::Numbers, "493,055,500").is_err(),
            "ambiguous commas are rejected"
        );
    }

    #[test]
    fn cell_can_hold_several_values() {
        let parse =
            |column, text: &str| Value::Array(values(column, text).expect("the values parse"));
        assert_eq!(
            parse(ImportColumnKind::Queues, "support; sales:2"),
            json!([{"name": "support"}, {"name": "sales", "tier": 2}])
        );
        assert_eq!(
            parse(ImportColumnKind::Queues, "Key Accounts,\nsales:2.0"),
            json!([{"name": "key-accounts"}, {"name": "sales", "tier": 2}])
        );
        assert_eq!(
            parse(ImportColumnKind::Skills, "english:80, billing: 40"),
            json!([{"english": 80}, {"billing": 40}])
        );
        assert_eq!(
            parse(ImportColumnKind::Numbers, "+49 30 1; +49 30 2"),
            json!(["+49301", "+49302"])
        );
        for (column, text, expected) in [
            (
                ImportColumnKind::Numbers,
                "030 555001 ::: 0171 555002",
                json!(["030555001", "0171555002"]),
            ),
            (
                ImportColumnKind::Numbers,
                "030 555001 / 0171 555002",
                json!(["030555001", "0171555002"]),
            ),
            (ImportColumnKind::Numbers, "+49 3301/5550011", json!(["+4933015550011"])),
            (ImportColumnKind::Numbers, "493055500,00", json!(["493055500"])),
            (ImportColumnKind::Numbers, "030-555*, Withheld", json!(["030555*", "withheld"])),
            (ImportColumnKind::Prefixes, "030/040", json!(["030*", "040*"])),
            (ImportColumnKind::Prefixes, "030/555", json!(["030555*"])),
        ] {
            assert_eq!(parse(column, text), expected, "{text}");
        }
        assert!(values(ImportColumnKind::Skills, "english").is_err());
    }
}
