//! Converts the responses of the `History` service to CSV, for the REST API. The columns have the
//! names of its JSON fields, and times are in RFC 3339 format in UTC.

use jiff::Timestamp;
use prost::Message as _;

use crate::{
    Fields, Value, csv,
    v1::{
        AgentActivity, ContactRecord, ContactReport, ContactReportRow, ContactSegment,
        ListAgentActivityResponse, PerformanceReport, PerformanceRow, SearchContactsResponse,
    },
};

/// One page of a response as rows of text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CsvPage {
    /// The names of the columns.
    pub header: Vec<String>,
    /// The cells, which are not yet escaped.
    pub rows: Vec<Vec<String>>,
    /// The token of the next page. It is empty on the last page.
    pub next_page_token: String,
}

/// A column's name, and the function that formats its cell.
type Column<T> = (&'static str, fn(&T) -> String);

const CONTACT_COLUMNS: &[Column<ContactRecord>] = &[
    ("contact_id", |it| it.contact_id.to_string()),
    ("call_id", |it| it.call_id.clone()),
    ("tenant", |it| it.tenant.clone()),
    ("direction", |it| it.direction.clone()),
    ("caller", |it| it.caller.clone()),
    ("caller_e164", |it| it.caller_e164.clone()),
    ("number", |it| it.number.clone()),
    ("queue", |it| it.queue.clone()),
    ("agent", |it| it.agent.clone()),
    ("team", |it| it.team.clone()),
    ("outcome", |it| it.outcome.clone()),
    ("ended_by", |it| it.ended_by.clone()),
    ("started_at", |it| timestamp(it.started_at_ms)),
    ("answered_at", |it| timestamp(it.answered_at_ms)),
    ("ended_at", |it| timestamp(it.ended_at_ms)),
    ("duration_ms", |it| it.duration_ms.to_string()),
    ("wait_ms", |it| it.wait_ms.to_string()),
    ("talk_ms", |it| it.talk_ms.to_string()),
    ("hold_ms", |it| it.hold_ms.to_string()),
    ("transfers", |it| it.transfers.to_string()),
    ("callback", |it| it.callback.to_string()),
    ("language", |it| it.language.clone()),
    ("sip_call_id", |it| it.sip_call_id.clone()),
    ("disposition", |it| it.disposition.clone()),
    ("result", |it| it.result.clone()),
];

const SEGMENT_COLUMNS: &[Column<ContactSegment>] = &[
    ("kind", |it| it.kind.clone()),
    ("started_at", |it| timestamp(it.started_at_ms)),
    ("ended_at", |it| timestamp(it.ended_at_ms)),
    ("duration_ms", |it| it.duration_ms.to_string()),
    ("queue", |it| it.queue.clone()),
    ("agent", |it| it.agent.clone()),
    ("target", |it| it.target.clone()),
    ("result", |it| it.result.clone()),
];

const ACTIVITY_COLUMNS: &[Column<AgentActivity>] = &[
    ("tenant", |it| it.tenant.clone()),
    ("agent", |it| it.agent.clone()),
    ("team", |it| it.team.clone()),
    ("kind", |it| it.kind.clone()),
    ("reason", |it| it.reason.clone()),
    ("started_at", |it| timestamp(it.started_at_ms)),
    ("ended_at", |it| timestamp(it.ended_at_ms)),
    ("duration_ms", |it| it.duration_ms.to_string()),
    ("break_ms", |it| it.break_ms.to_string()),
];

const REPORT_COLUMNS: &[Column<ContactReportRow>] = &[
    ("name", |it| it.name.clone()),
    ("contacts", |it| it.contacts.to_string()),
    ("answered", |it| it.answered.to_string()),
    ("identified", |it| it.identified.to_string()),
    ("first_contacts", |it| it.first_contacts.to_string()),
    ("resolved", |it| it.resolved.to_string()),
    ("first_contact_resolution", |it| or_empty(it.first_contact_resolution)),
    ("first_response_ms", |it| or_empty(it.first_response_ms)),
    ("repeat_callers", |it| it.repeat_callers.to_string()),
    ("repeat_calls", |it| it.repeat_calls.to_string()),
    ("repeat_call_rate", |it| or_empty(it.repeat_call_rate)),
    ("csat_responses", |it| it.csat_responses.to_string()),
    ("csat", |it| or_empty(it.csat)),
    ("abandoned", |it| it.abandoned.to_string()),
    ("mean_wait_ms", |it| or_empty(it.mean_wait_ms)),
];

const PERFORMANCE_COLUMNS: &[Column<PerformanceRow>] = &[
    ("name", |it| it.name.clone()),
    ("from", |it| timestamp(it.from_ms)),
    ("until", |it| timestamp(it.until_ms)),
    ("offered", |it| it.offered.to_string()),
    ("answered", |it| it.answered.to_string()),
    ("abandoned", |it| it.abandoned.to_string()),
    ("abandoned_short", |it| it.abandoned_short.to_string()),
    ("within_threshold", |it| it.within_threshold.to_string()),
    ("service_level", |it| or_empty(it.service_level)),
    ("abandonment_rate", |it| or_empty(it.abandonment_rate)),
    ("asa_ms", |it| or_empty(it.asa_ms)),
    ("aht_ms", |it| or_empty(it.aht_ms)),
    ("wait_ms", |it| it.wait_ms.to_string()),
    ("talk_ms", |it| it.talk_ms.to_string()),
    ("hold_ms", |it| it.hold_ms.to_string()),
    ("wrap_up_ms", |it| it.wrap_up_ms.to_string()),
    ("first_contacts", |it| it.first_contacts.to_string()),
    ("resolved", |it| it.resolved.to_string()),
    ("first_contact_resolution", |it| or_empty(it.first_contact_resolution)),
    ("csat_responses", |it| it.csat_responses.to_string()),
    ("csat", |it| or_empty(it.csat)),
];

impl CsvPage {
    /// Converts the encoded response of a method such as `SearchContacts`. Returns `None` if the
    /// method has no CSV form or the response cannot be decoded.
    #[must_use]
    pub fn decode(method: &str, response: &[u8]) -> Option<Self> {
        Some(match method {
            "SearchContacts" => Self::contacts(&SearchContactsResponse::decode(response).ok()?),
            "GetContact" => Self::timeline(&ContactRecord::decode(response).ok()?),
            "ListAgentActivity" => {
                Self::activity(&ListAgentActivityResponse::decode(response).ok()?)
            }
            "GetContactReport" => Self::report(&ContactReport::decode(response).ok()?),
            "GetPerformanceReport" => {
                let page = PerformanceReport::decode(response).ok()?;
                let mut csv = Self::new(PERFORMANCE_COLUMNS, &page.rows, &page.next_page_token);
                csv.add_counters("visits", page.rows.iter().map(|row| row.visits));
                csv.add_counters("work", page.rows.iter().map(|row| row.work));
                csv
            }
            _ => return None,
        })
    }

    /// Adds a column such as `visits.offered` for each counter of a message that each row may have.
    fn add_counters<T: Fields + Default>(
        &mut self,
        name: &str,
        messages: impl Iterator<Item = Option<T>>,
    ) {
        let fields = T::default().fields();
        self.header.extend(fields.iter().map(|field| format!("{name}.{}", field.name)));
        for (row, message) in self.rows.iter_mut().zip(messages) {
            row.extend((0..fields.len()).map(|at| match message.as_ref().map(|it| it.get(at)) {
                Some(Value::Number(count)) => count.to_string(),
                _ => String::new(),
            }));
        }
    }

    /// Returns one row for each contact.
    #[must_use]
    pub fn contacts(page: &SearchContactsResponse) -> Self {
        Self::new(CONTACT_COLUMNS, &page.contacts, &page.next_page_token)
    }

    /// Returns one row for each segment of a contact.
    #[must_use]
    pub fn timeline(contact: &ContactRecord) -> Self {
        Self::new(SEGMENT_COLUMNS, &contact.segments, "")
    }

    /// Returns one row for each session or break.
    #[must_use]
    pub fn activity(page: &ListAgentActivityResponse) -> Self {
        Self::new(ACTIVITY_COLUMNS, &page.activities, &page.next_page_token)
    }

    /// Returns the rows of a report, without its total.
    #[must_use]
    pub fn report(page: &ContactReport) -> Self {
        Self::new(REPORT_COLUMNS, &page.rows, &page.next_page_token)
    }

    /// Returns the CSV line with the names of the columns.
    #[must_use]
    pub fn header_line(&self) -> String {
        csv::line(self.header.clone())
    }

    /// Returns the CSV lines of the rows.
    #[must_use]
    pub fn lines(&self) -> String {
        self.rows.iter().cloned().map(csv::line).collect()
    }

    fn new<T>(columns: &[Column<T>], rows: &[T], next_page_token: &str) -> Self {
        let cells = |row: &T| columns.iter().map(|(_, cell)| cell(row)).collect();
        Self {
            header: columns.iter().map(|(name, _)| (*name).to_owned()).collect(),
            rows: rows.iter().map(cells).collect(),
            next_page_token: next_page_token.to_owned(),
        }
    }
}

/// Formats Unix milliseconds. The value 0 means that the event did not happen.
fn timestamp(at_ms: u64) -> String {
    let at_ms = i64::try_from(at_ms).ok().filter(|at_ms| *at_ms != 0);
    let at = at_ms.and_then(|at_ms| Timestamp::from_millisecond(at_ms).ok());
    at.map(|at| format!("{at:.3}")).unwrap_or_default()
}

fn or_empty(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_callers_stays_text() {
        let contact = ContactRecord {
            contact_id: 7,
            caller: "=HYPERLINK(\"a\",\"b\")".into(),
            caller_e164: "+4930555".into(),
            started_at_ms: 1_700_000_000_000,
            ..ContactRecord::default()
        };
        let response =
            SearchContactsResponse { contacts: vec![contact], next_page_token: "next".into() };
        let page = CsvPage::decode("SearchContacts", &response.encode_to_vec())
            .expect("the method has a CSV form");
        assert!(page.header_line().starts_with("contact_id,call_id,tenant,direction,caller,"));
        assert!(page.lines().starts_with(r#"7,,,,"'=HYPERLINK(""a"",""b"")",'+4930555,"#));
        assert!(page.lines().contains(",2023-11-14T22:13:20.000Z,,,0,"), "{page:?}");
        assert_eq!(page.next_page_token, "next");
        assert_eq!(CsvPage::decode("ListQueues", &[]), None);
    }

    #[test]
    fn absent_rates_are_empty_cells() {
        let row = ContactReportRow {
            name: "sales".into(),
            csat: Some(4.25),
            ..ContactReportRow::default()
        };
        let report = ContactReport { rows: vec![row], ..ContactReport::default() };
        assert_eq!(CsvPage::report(&report).lines(), "sales,0,0,0,0,0,,,0,0,,0,4.25,0,\r\n");
    }
}
