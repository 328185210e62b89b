//! Answers the searches and reports of the `Transcripts` service, and keeps their indexes.

pub(crate) mod category_report;
pub(crate) mod contact_speech;
mod search;
mod text_conditions;
pub(crate) mod text_index;
pub(crate) mod tokens;
mod transcript_rows;
pub(crate) mod unmatched_speech;

use api_types::{
    TenantName,
    v1::{HistoryQueryTask, HistoryVisibility, TranscriptQueryResult, TranscriptQueryTask},
    worker_tasks::transcripts::Request,
};

use crate::{
    Database, Error, Value,
    columns::{self, signed},
    statement::Statement,
    visibility::is_recording_visible,
};

impl Database {
    /// Runs a query about transcripts that a node has authorized.
    #[async_macros::boxed]
    pub async fn query_transcripts(
        &self,
        task: &TranscriptQueryTask,
    ) -> Result<TranscriptQueryResult, Error> {
        let Some(query) = task.query.clone() else {
            let reason = "the worker does not support this query; upgrade the worker";
            return Err(Error::InvalidRequest(reason.into()));
        };
        let result = match Request::from(query) {
            Request::Search(request, responder) => {
                responder.reply(search::run(self, task, &request).await?)
            }
            Request::Recording(request, responder) => {
                let id = columns::call_id(request.id).into();
                responder.reply(transcript_rows::find(self, task, "recording_id", id).await?)
            }
            Request::Voicemail(request, responder) => {
                let id = signed(request.id).into();
                responder.reply(transcript_rows::find(self, task, "voicemail_id", id).await?)
            }

            // The nodes of release 0.1.0 send these instead of plain queries.
            Request::CategoryReport(request, responder) => {
                responder.reply(category_report::run(self, &as_plain(task), &request).await?)
            }
            Request::UnmatchedSpeech(request, responder) => {
                responder.reply(unmatched_speech::report(self, &as_plain(task), &request).await?)
            }
        };
        Ok(result.into_inner())
    }
}

/// Returns the task that a plain query's handler expects.
fn as_plain(task: &TranscriptQueryTask) -> HistoryQueryTask {
    let TranscriptQueryTask { tenant, visibility, from_ms, until_ms, page_size, .. } = task.clone();
    HistoryQueryTask { tenant, visibility, from_ms, until_ms, page_size, ..Default::default() }
}

/// Returns the condition that the user may see the transcript `t`. A call's transcript is visible
/// with its recording. A voicemail belongs to its mailbox, so it follows the owner's current team.
fn is_visible(statement: &mut Statement<'_>, visibility: Option<&HistoryVisibility>) -> String {
    let Some(visibility) = visibility else { return "TRUE".to_owned() };
    let recording = is_recording_visible(statement, visibility, "t");
    let agents = statement.bind_list(&visibility.agents);
    let queues = statement.bind_list(&visibility.queues);
    format!(
        "({recording} OR t.source = 'voicemail'
            AND (t.agent IN {agents} OR t.agent IS NULL AND t.queue IN {queues}))"
    )
}

/// Returns the condition that a time column is within a period. An end of 0 means none.
fn is_in_period(
    statement: &mut Statement<'_>,
    (from_ms, until_ms): (u64, u64),
    column: &str,
) -> String {
    let from = format!("{column} >= {}", statement.bind(Value::Time(from_ms)));
    match until_ms {
        0 => from,
        until_ms => format!("{from} AND {column} < {}", statement.bind(Value::Time(until_ms))),
    }
}

/// Returns the task's tenant.
fn tenant_of(task: &TranscriptQueryTask) -> TenantName<&str> {
    TenantName::new(&task.tenant)
}
