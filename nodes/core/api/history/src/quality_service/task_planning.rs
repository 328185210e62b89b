//! Validates the requests of the `Quality` service and converts them for a worker. Every error is a
//! message that begins with the name of the invalid field.

use std::sync::Arc;

use config::{DocumentStore, TenantCalendar, limits::FORM_QUESTIONS_MAX};
use node_api::page_tokens;
use node_tasks::quality_documents;
use proto::v1::{
    AddEvaluationNoteRequest, ContactReportDay, EvaluationAnswer, EvaluationAnswers,
    EvaluationFormInfo, EvaluationFormList, EvaluationNote, EvaluationReassignment,
    EvaluationReportQuery, EvaluationSearch, EvaluationStart, GetEvaluationReportRequest,
    ListEvaluationsRequest, QualityUser, ReassignEvaluationRequest, SamplingPeriod,
    StartEvaluationRequest, evaluation_change::Action,
};

use crate::history_service::query_planning::{
    QueryPlanner, check_choice, check_texts, hex_id, list_page_size,
};

/// The names by which page tokens tell the two lists apart.
pub(super) const LIST: &str = "evaluations";
pub(super) const REPORT: &str = "evaluation report";

const NOTE_CHARS_MAX: usize = 2_000;
const DUE_DAYS_MAX: u32 = 365;
const REPORT_PAGE_SIZE_MAX: u32 = 10_000;
/// The maximum number of days, weeks or months in a report.
const REPORT_INTERVALS_MAX: usize = 400;
/// The period of a report without a start.
const REPORT_DEFAULT_MS: u64 = 30 * 24 * 3_600_000;
const STATES: [&str; 6] = ["pending", "draft", "submitted", "open", "overdue", "unassigned"];
const GROUPINGS: [&str; 6] = ["agent", "team", "form", "question", "evaluator", "channel"];

/// Builds the operations for one user's request.
pub(super) struct TaskPlanner {
    pub(super) history: QueryPlanner,
    pub(super) documents: Arc<DocumentStore>,
    pub(super) user: QualityUser,
}

impl TaskPlanner {
    pub(super) fn forms(&self) -> EvaluationFormList {
        let forms = quality_documents::forms(&self.documents, self.history.tenant.as_ref());
        let forms = forms.map(|(form, title)| EvaluationFormInfo {
            form: Some(quality_documents::with_defaults(form)),
            title: title.to_owned(),
        });
        EvaluationFormList { forms: forms.collect() }
    }

    pub(super) fn search(
        &self,
        request: ListEvaluationsRequest,
    ) -> Result<EvaluationSearch, String> {
        check_choice("state", &request.state, &STATES)?;
        let (from_ms, until_ms) =
            self.history.period(&request.from, &request.until, &request.date)?;
        let channel = request.channel().or_all_if(!request.call_id.is_empty()).into();
        checked(EvaluationSearch {
            call_id: if request.call_id.is_empty() {
                String::new()
            } else {
                hex_id("call", &request.call_id)?
            },
            from_ms,
            until_ms,
            page_size: list_page_size(request.page_size),
            after: page_tokens::decode(LIST, &request.page_token)?,
            agent: request.agent,
            team: request.team,
            queue: request.queue,
            form: request.form,
            evaluator: request.evaluator,
            state: request.state,
            channel,
        })
    }

    pub(super) fn report(
        &self,
        request: GetEvaluationReportRequest,
    ) -> Result<EvaluationReportQuery, String> {
        check_choice("group_by", &request.group_by, &GROUPINGS)?;
        check_choice("interval", &request.interval, &["day", "week", "month"])?;
        let QueryPlanner { time_zone, now_ms, .. } = &self.history;
        let calendar = TenantCalendar::new(time_zone, *now_ms);
        let (mut from_ms, mut until_ms) =
            self.history.period(&request.from, &request.until, &request.date)?;
        if until_ms == 0 {
            until_ms = from_ms.max(*now_ms) + 1;
        }
        if request.from.is_empty() && request.date.is_empty() {
            let first_day =
                calendar.days(until_ms.saturating_sub(REPORT_DEFAULT_MS), until_ms).next();
            from_ms = first_day.map_or(0, |(_, start_ms)| start_ms);
        }
        let mut intervals = Vec::new();
        if let Some(unit) = SamplingPeriod::ALL.iter().find(|it| it.word() == request.interval) {
            let all = calendar.intervals(*unit, from_ms, until_ms).take(REPORT_INTERVALS_MAX + 1);
            intervals.extend(all.map(|(date, from_ms)| ContactReportDay { date, from_ms }));
        }
        if intervals.len() > REPORT_INTERVALS_MAX {
            return Err(format!(
                "from: a report can cover at most {REPORT_INTERVALS_MAX} {}s; request a shorter \
                 period or a longer interval",
                request.interval
            ));
        }
        let search = checked(EvaluationSearch {
            from_ms,
            until_ms,
            page_size: match request.page_size {
                0 => REPORT_PAGE_SIZE_MAX,
                size => size.min(REPORT_PAGE_SIZE_MAX),
            },
            after: page_tokens::decode(REPORT, &request.page_token)?,
            agent: request.agent,
            team: request.team,
            queue: request.queue,
            form: request.form,
            evaluator: request.evaluator,
            channel: request.channel,
            ..EvaluationSearch::default()
        })?;
        let group_by = if request.group_by.is_empty() { "agent".into() } else { request.group_by };
        Ok(EvaluationReportQuery { search: Some(search), group_by, intervals })
    }

    pub(super) fn start(&self, request: StartEvaluationRequest) -> Result<EvaluationStart, String> {
        let StartEvaluationRequest { form, agent, evaluator, .. } = &request;
        check_texts(&[("form", form), ("agent", agent), ("evaluator", evaluator)])?;
        let (documents, tenant) = (&self.documents, self.history.tenant.as_ref());
        let Some(form) = quality_documents::form(documents, tenant, form) else {
            let known = quality_documents::forms(documents, tenant).map(|(it, _)| it.name.as_str());
            let allowed = match known.collect::<Vec<_>>().join(", ") {
                names if names.is_empty() => {
                    "none yet; apply an EvaluationForm document".to_owned()
                }
                names => names,
            };
            return Err(format!("form: there is no evaluation form {form:?} (allowed: {allowed})"));
        };
        Ok(EvaluationStart {
            call_id: hex_id("call", &request.call_id)?,
            contact_id: request.contact_id,
            form: Some(form),
            evaluator: Some(self.evaluator(evaluator)?),
            due_days: due_days(request.due_days)?,
            agent: request.agent,
        })
    }

    pub(super) fn reassign(&self, request: &ReassignEvaluationRequest) -> Result<Action, String> {
        check_texts(&[("evaluator", &request.evaluator)])?;
        if request.evaluator.is_empty() {
            return Err("evaluator: name the supervisor or admin who takes over".to_owned());
        }
        Ok(Action::Reassign(EvaluationReassignment {
            evaluator: Some(self.evaluator(&request.evaluator)?),
            due_days: due_days(request.due_days)?,
        }))
    }

    /// Looks up an evaluator. The user needs no Agent document, and is also meant by an empty name.
    fn evaluator(&self, name: &str) -> Result<QualityUser, String> {
        if name.is_empty() || name == self.user.name {
            return Ok(self.user.clone());
        }
        let mut found =
            quality_documents::evaluators(&self.documents, self.history.tenant.as_ref(), [name]);
        found.pop().ok_or_else(|| {
            format!(
                "evaluator: the tenant {} has no supervisor or admin {name:?}; name a user with \
                 one of these roles",
                self.history.tenant.display_name()
            )
        })
    }
}

pub(super) fn answer(answers: Vec<EvaluationAnswer>) -> Result<Action, String> {
    if !(1..=FORM_QUESTIONS_MAX).contains(&answers.len()) {
        return Err(format!("answers: the list must have 1 to {FORM_QUESTIONS_MAX} answers"));
    }
    for EvaluationAnswer { question, answer } in &answers {
        check_texts(&[("answers", question), ("answers", answer)])?;
    }
    Ok(Action::Answer(EvaluationAnswers { answers }))
}

pub(super) fn add_note(request: AddEvaluationNoteRequest) -> Result<Action, String> {
    let AddEvaluationNoteRequest { text, offset_ms, question, .. } = request;
    check_texts(&[("question", &question)])?;
    let text = text.trim().to_owned();
    if !(1..=NOTE_CHARS_MAX).contains(&text.chars().count()) || text.contains('\0') {
        return Err(format!(
            "text: a note must have 1 to {NOTE_CHARS_MAX} characters and no NUL character"
        ));
    }
    Ok(Action::AddNote(EvaluationNote { text, offset_ms, question, ..EvaluationNote::default() }))
}

fn checked(search: EvaluationSearch) -> Result<EvaluationSearch, String> {
    check_texts(&[
        ("agent", &search.agent),
        ("team", &search.team),
        ("queue", &search.queue),
        ("form", &search.form),
        ("evaluator", &search.evaluator),
    ])?;
    Ok(search)
}

/// Returns a call ID as the database stores it.
fn due_days(days: u32) -> Result<u32, String> {
    if days > DUE_DAYS_MAX {
        return Err(format!("due_days: the due date can be at most {DUE_DAYS_MAX} days away"));
    }
    Ok(days)
}

#[cfg(test)]
mod tests {
    use api_types::TenantName;
    use proto::v1::SourceFile;

    use super::*;

    const CONFIG: &str = "\
--- { kind: Agent, name: anna }
--- { kind: Agent, name: stranger, role: admin, tenant: acme }
--- { kind: EvaluationForm, name: basics, sections: [{ name: all, questions: [{ name: polite }] }] }
--- { kind: EvaluationForm, name: foreign, tenant: acme, sections: [{ name: a, questions: [{ name: b }] }] }
";
    /// Midnight at the start of Friday, 2026-12-18, in Kathmandu.
    const MIDNIGHT_MS: u64 = 1_797_531_300_000;

    fn planner() -> TaskPlanner {
        let parsed = config::parse(&[SourceFile { name: "f".into(), text: CONFIG.into() }]);
        let parsed = parsed.expect("the documents are valid").into_iter();
        TaskPlanner {
            history: QueryPlanner {
                tenant: TenantName::default(),
                time_zone: "Asia/Kathmandu".into(),
                country: None,
                visibility: None,
                now_ms: MIDNIGHT_MS + 60_000,
            },
            documents: Arc::new(parsed.map(|it| Arc::unwrap_or_clone(it.document)).collect()),
            user: QualityUser { name: "lead".into(), ..QualityUser::default() },
        }
    }

    fn report(
        change: fn(&mut GetEvaluationReportRequest),
    ) -> Result<EvaluationReportQuery, String> {
        let mut request = GetEvaluationReportRequest::default();
        change(&mut request);
        planner().report(request)
    }

    fn start(change: fn(&mut StartEvaluationRequest)) -> Result<EvaluationStart, String> {
        let (call_id, form) = ("Ab".to_owned(), "basics".to_owned());
        let mut request = StartEvaluationRequest { call_id, form, ..Default::default() };
        change(&mut request);
        planner().start(request)
    }

    #[test]
    fn defaults_follow_the_user_and_the_tenants_time_zone() {
        let query = report(|it| it.interval = "month".into()).expect("the request is valid");
        assert_eq!(query.search.map(|it| it.from_ms), Some(MIDNIGHT_MS - REPORT_DEFAULT_MS));
        let dates: Vec<_> = query.intervals.iter().map(|it| it.date.as_str()).collect();
        assert_eq!(dates, ["2026-11-01", "2026-12-01"]);
        assert_eq!(query.intervals[1].from_ms, MIDNIGHT_MS - 17 * 86_400_000);

        let started = start(|_| {}).expect("the request is valid");
        assert_eq!(started.call_id, "00000000000000ab");
        assert_eq!(started.evaluator, Some(planner().user));
        assert_eq!(planner().forms().forms.len(), 1);
    }

    #[test]
    fn an_invalid_request_names_its_field() {
        let note = |text: String| add_note(AddEvaluationNoteRequest { text, ..Default::default() });
        let list = ListEvaluationsRequest { state: "done".into(), ..Default::default() };
        for (field, error) in [
            ("form", start(|it| it.form = "foreign".into()).err()),
            ("call_id", start(|it| it.call_id.clear()).err()),
            ("evaluator", start(|it| it.evaluator = "anna".into()).err()),
            ("evaluator", start(|it| it.evaluator = "stranger".into()).err()),
            ("due_days", start(|it| it.due_days = 366).err()),
            ("evaluator", planner().reassign(&ReassignEvaluationRequest::default()).err()),
            ("answers", answer(Vec::new()).err()),
            ("text", note(" \n".into()).err()),
            ("text", note("é".repeat(NOTE_CHARS_MAX + 1)).err()),
            ("state", planner().search(list).err()),
            ("group_by", report(|it| it.group_by = "week".into()).err()),
            ("interval", report(|it| it.interval = "year".into()).err()),
            ("team", report(|it| it.team = "a\0".into()).err()),
            (
                "from",
                report(|it| (it.interval, it.from) = ("day".into(), "2020-01-01".into())).err(),
            ),
        ] {
            let error = error.expect(field);
            assert!(error.starts_with(&format!("{field}: ")), "{error}");
        }
    }
}
