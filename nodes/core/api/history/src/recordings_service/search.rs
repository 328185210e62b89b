//! Validates a search for recordings, and converts between page tokens and positions.

use api_types::number_spellings;
use node_api::page_tokens;
use proto::v1::{
    HistoryPagePosition, ListRecordingsRequest, ListRecordingsResponse, RecordingPage,
    RecordingSearch,
};

use crate::history_service::query_planning::{
    QueryPlanner, check_choice, check_texts, list_page_size,
};

/// The name by which page tokens identify this list.
const LIST: &str = "recordings";

/// Builds the search for a worker. An error begins with the name of the invalid field.
pub(super) fn plan(
    planner: &QueryPlanner,
    filter: ListRecordingsRequest,
) -> Result<RecordingSearch, String> {
    check_texts(&[
        ("caller", &filter.caller),
        ("number", &filter.number),
        ("agent", &filter.agent),
        ("queue", &filter.queue),
    ])?;
    check_choice("direction", &filter.direction, &["inbound", "outbound", "internal"])?;
    let (from_ms, until_ms) = planner.period(&filter.from, &filter.until, &filter.date)?;
    let after = page_tokens::decode(LIST, &filter.page_token)?.unwrap_or_default();
    let spellings = |number: &str| match number {
        "" => Vec::new(),
        number => number_spellings(number, planner.country.as_ref()),
    };
    Ok(RecordingSearch {
        call: filter.call_id,
        callers: spellings(&filter.caller),
        numbers: spellings(&filter.number),
        agent: filter.agent,
        queue: filter.queue,
        direction: filter.direction,
        from_ms,
        until_ms,
        only_with_gaps: filter.with_gaps,
        only_with_stops: filter.with_stops,
        only_with_pauses: filter.with_pauses,
        only_with_one_way_audio: filter.with_one_way_audio,
        only_with_legal_hold: filter.with_legal_hold,
        quarantined: filter.quarantined,
        page_size: list_page_size(filter.page_size),
        after_started_at_ms: after.started_ms,
        after_id: after.contact_id,
    })
}

pub(super) fn response(page: RecordingPage) -> ListRecordingsResponse {
    let token = page.recordings.last().filter(|_| page.has_more).map(|last| {
        let (started_ms, contact_id) = (last.started_at_ms, last.id);
        let position = HistoryPagePosition { started_ms, contact_id, ..Default::default() };
        page_tokens::encode(LIST, &position)
    });
    ListRecordingsResponse {
        recordings: page.recordings,
        next_page_token: token.unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use api_types::TenantName;
    use proto::v1::CallRecording;

    use super::*;

    fn search(request: ListRecordingsRequest) -> Result<RecordingSearch, String> {
        let planner = QueryPlanner {
            tenant: TenantName::default(),
            time_zone: "UTC".into(),
            country: config::find_country("DE"),
            visibility: None,
            now_ms: 1_800_000_000_000,
        };
        plan(&planner, request)
    }

    #[test]
    fn next_page_continues_after_the_last_recording() {
        let last = CallRecording { id: u64::MAX, started_at_ms: 7, ..CallRecording::default() };
        let page = |has_more| response(RecordingPage { recordings: vec![last.clone()], has_more });
        assert_eq!(page(false).next_page_token, "");
        let (page_token, caller) = (page(true).next_page_token, "030 55500".to_owned());
        let next = search(ListRecordingsRequest { page_token, caller, ..Default::default() });
        let next = next.expect("the request is valid");
        assert_eq!((next.after_started_at_ms, next.after_id, next.page_size), (7, u64::MAX, 100));
        assert!(next.callers.contains(&"+493055500".to_owned()) && next.numbers.is_empty());
    }

    #[test]
    fn an_invalid_request_names_its_field() {
        let request = ListRecordingsRequest::default;
        let of_contacts = page_tokens::encode("contacts", &HistoryPagePosition::default());
        for (field, request) in [
            ("direction", ListRecordingsRequest { direction: "in".into(), ..request() }),
            ("agent", ListRecordingsRequest { agent: "a\0".into(), ..request() }),
            ("from", ListRecordingsRequest { from: "soon".into(), ..request() }),
            ("page_token", ListRecordingsRequest { page_token: of_contacts, ..request() }),
        ] {
            let error = search(request).expect_err(field);
            assert!(error.starts_with(&format!("{field}: ")), "{error}");
        }
    }
}
