//! Validates the requests of the `Transcripts` service and converts them to tasks for a worker.
//! Every error is a message that begins with the name of the invalid field.

use api_types::{
    TenantName,
    worker_tasks::{WorkerTask as _, transcripts},
};
use node_api::page_tokens;
use proto::v1::{SearchTranscriptsRequest, TranscriptQueryTask};

use crate::history_service::query_planning::{Plan, QueryPlanner, check_choice, check_texts};

/// The name by which page tokens identify a search.
pub(super) const LIST: &str = "transcripts";
const PAGE_SIZE_DEFAULT: u32 = 50;
const PAGE_SIZE_MAX: u32 = 200;

/// Builds the tasks for one user's requests.
pub(super) struct TaskPlanner {
    pub(super) history: QueryPlanner,
    /// The tenant's default language.
    pub(super) language: String,
}

impl TaskPlanner {
    pub(super) fn tenant(&self) -> TenantName<&str> {
        self.history.tenant.as_ref()
    }

    /// Returns the context for a query without a period or a page.
    pub(super) fn context(&self) -> TranscriptQueryTask {
        TranscriptQueryTask {
            tenant: self.history.tenant.display_name().to_owned(),
            visibility: self.history.visibility.clone(),
            language: self.language.clone(),
            ..TranscriptQueryTask::default()
        }
    }

    pub(super) fn search(
        &self,
        filter: SearchTranscriptsRequest,
        without_voicemail: bool,
    ) -> Plan<transcripts::Search> {
        check_texts(&[
            ("query", &filter.query),
            ("category", &filter.category),
            ("agent", &filter.agent),
            ("queue", &filter.queue),
        ])?;
        check_choice("speaker", &filter.speaker, &["customer", "agent"])?;
        check_choice("source", &filter.source, &["recording", "voicemail"])?;
        let (from_ms, until_ms) = self.history.period(&filter.from, &filter.until, &filter.date)?;
        let after = page_tokens::decode(LIST, &filter.page_token)?;
        let page_size = match filter.page_size {
            0 => PAGE_SIZE_DEFAULT,
            size => size.min(PAGE_SIZE_MAX),
        };
        let context = TranscriptQueryTask {
            from_ms,
            until_ms,
            page_size,
            after,
            without_voicemail,
            ..self.context()
        };
        Ok(transcripts::Search(filter).with_context(context))
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{HistoryPagePosition, HistoryVisibility, task::Kind};

    use super::*;

    const MIDNIGHT_MS: u64 = 20_000 * 86_400_000;

    fn planner() -> TaskPlanner {
        let history = QueryPlanner {
            tenant: TenantName::new("acme").into_owned(),
            time_zone: "UTC".into(),
            country: None,
            visibility: Some(HistoryVisibility::default()),
            now_ms: MIDNIGHT_MS + 60_000,
        };
        TaskPlanner { history, language: "de".into() }
    }

    fn message<T>(plan: Plan<T>) -> Result<TranscriptQueryTask, String> {
        match plan?.into_parts().0.kind {
            Some(Kind::QueryTranscripts(task)) => Ok(*task),
            other => panic!("the task is not a transcript query: {other:?}"),
        }
    }

    fn search(change: fn(&mut SearchTranscriptsRequest)) -> Result<TranscriptQueryTask, String> {
        let mut request = SearchTranscriptsRequest::default();
        change(&mut request);
        message(planner().search(request, false))
    }

    #[test]
    fn tasks_have_the_users_scope_and_the_default_limits() {
        let task = search(|_| {}).expect("the request is valid");
        assert_eq!((task.tenant.as_str(), task.language.as_str()), ("acme", "de"));
        assert_eq!((task.visibility.is_some(), task.from_ms, task.page_size), (true, 0, 50));
        assert_eq!(search(|it| it.page_size = u32::MAX).map(|task| task.page_size), Ok(200));
    }

    #[test]
    fn an_invalid_request_names_its_field() {
        let of_contacts = |request: &mut SearchTranscriptsRequest| {
            request.page_token = page_tokens::encode("contacts", &HistoryPagePosition::default());
        };
        for (field, result) in [
            ("query", search(|it| it.query = "a".repeat(2_000))),
            ("speaker", search(|it| it.speaker = "caller".into())),
            ("source", search(|it| it.source = "call".into())),
            ("category", search(|it| it.category = "a\0".into())),
            ("from", search(|it| it.from = "soon".into())),
            ("page_token", search(of_contacts)),
        ] {
            let error = result.expect_err(field);
            assert!(error.starts_with(&format!("{field}: ")), "{error}");
        }
    }
}
