//! The column headers that contact lists and do-not-call lists have.

use std::{collections::HashMap, sync::LazyLock};

use super::{ColumnMeaning, row_source::OwnedRow};
use crate::{
    ImportKind,
    column_headers::{ColumnHeaderIndex, ImportColumnKind, normalize_header},
};

const PHONE_HEADERS: &str = "alt phone, alternate phone, alternative phone, phone value, phone no, phone numbers, \
    mobile number, mobile phone number, cell number, contact number, contact phone, landline, msisdn, handynummer, \
    festnetz, teléfono fijo";
/// The headers, in addition to those that `cordctl import callers` recognises.
const HEADERS: [(ColumnMeaning, &str); 7] = [
    (ColumnMeaning::Phone, PHONE_HEADERS),
    (
        ColumnMeaning::TimeZone,
        "time zone, tz, zeitzone, fuseau horaire, часовой пояс, zona horaria",
    ),
    (
        ColumnMeaning::Reason,
        "reason, comment, comments, note, notes, grund, kommentar, bemerkung, raison, motif, \
         причина, комментарий, motivo, comentario, comentarios",
    ),
    (
        ColumnMeaning::CountryCode,
        "phone code, calling code, country calling code, phone country code, dial code, \
         dialing code, dialling code, ländervorwahl, country code, código de país",
    ),
    (ColumnMeaning::AreaCode, "area code, npa, vorwahl, ortsvorwahl, código de área"),
    (ColumnMeaning::UtcOffset, "gmt offset now, gmt offset, utc offset"),
    (ColumnMeaning::Status, "status, lead status"),
];

/// A phone header can also be one of these words followed by one of [`PHONE_NOUNS`].
const PHONE_QUALIFIERS: &str = "alt, alternate, alternative, business, cell, contact, day, daytime, \
    evening, home, main, mobile, office, other, primary, second, secondary, work";
const PHONE_NOUNS: &str = "phone, phone number, number, tel, telephone";

static MEANINGS: LazyLock<HashMap<String, ColumnMeaning>> = LazyLock::new(|| {
    let mut meanings = HashMap::new();
    for (meaning, headers) in HEADERS {
        meanings.extend(headers.split(", ").map(|header| (normalize_header(header), meaning)));
    }
    for qualifier in PHONE_QUALIFIERS.split(", ") {
        let headers = PHONE_NOUNS.split(", ").map(|noun| format!("{qualifier} {noun}"));
        meanings.extend(headers.map(|header| (normalize_header(&header), ColumnMeaning::Phone)));
    }
    meanings
});

static CALLER_HEADERS: LazyLock<ColumnHeaderIndex> =
    LazyLock::new(|| ColumnHeaderIndex::new(ImportKind::Callers));

/// A header cell and what it may mean.
pub(super) struct Header<'a> {
    pub(super) index: usize,
    pub(super) text: &'a str,
    pub(super) normalized: String,
    /// The meaning in a list of callers, and whether the header also has other common meanings.
    pub(super) known: Option<(ImportColumnKind, bool)>,
    /// The meaning that the header has only in contact lists and do-not-call lists.
    pub(super) list_meaning: Option<ColumnMeaning>,
}

impl<'a> Header<'a> {
    pub(super) fn of_row(row: &'a OwnedRow) -> Vec<Self> {
        let header = |(index, _, text): &'a (usize, _, String)| {
            let normalized = normalize_header(text);
            let known = CALLER_HEADERS.column(&normalized).map(|it| (it.column, it.is_ambiguous));
            let list_meaning = MEANINGS.get(&normalized).copied();
            Self { index: *index, text: text.trim(), normalized, known, list_meaning }
        };
        row.cells.iter().map(header).collect()
    }

    /// A header such as "number" can also mean a customer number, so it counts only with
    /// `allows_ambiguous`.
    pub(super) fn is_phone(&self, allows_ambiguous: bool) -> bool {
        match self.known {
            Some((ImportColumnKind::Numbers | ImportColumnKind::MobileNumbers, is_ambiguous)) => {
                allows_ambiguous || !is_ambiguous
            }
            _ => self.list_meaning == Some(ColumnMeaning::Phone),
        }
    }

    /// Returns true if only its qualifier and noun make this a phone header, as in `Work Number`.
    pub(super) fn is_further_phone(&self) -> bool {
        self.known.is_none()
            && self.list_meaning == Some(ColumnMeaning::Phone)
            && !PHONE_HEADERS.split(", ").any(|header| normalize_header(header) == self.normalized)
    }

    pub(super) const fn is_recognised(&self) -> bool {
        self.known.is_some() || self.list_meaning.is_some()
    }

    /// Returns true for a column of IDs or postal codes, whose digits are rarely a phone number.
    pub(super) fn names_identifier(&self) -> bool {
        let name = self.normalized.as_str();
        let words = ["account", "customer", "order", "ticket", "reference", "zip", "post", "lead"];
        name.ends_with("id") && name != "callerid"
            || words.iter().any(|word| name.contains(word)) && !name.contains("phone")
    }
}
