//! Sends a plain query to the workers of release 0.1.0, which have a task for each query.
//!
//! A new query needs no entry here, because it waits for a cluster version that they do not support.

use api_types::{
    queries::{EncodedPage, Query, Request},
    worker_tasks::{WorkerTask as _, history, planning, transcripts},
};
use proto::v1::{HistoryQueryTask, PlainQuery, PlanningTask, TranscriptQueryTask};
use tonic::Status;

use crate::history_service::HistoryService;

/// Returns the name by which page tokens identify a list. Clients page through it during an upgrade.
pub(super) fn list_name(query: &Query) -> &'static str {
    match query.method {
        "History/ListAgentActivity" => "activity",
        "History/ListMissedRecordings" => "missed recordings",
        "History/GetAgentReport" => "agents",
        method => method,
    }
}

pub(super) async fn run(
    service: &HistoryService,
    query: &PlainQuery,
    task: HistoryQueryTask,
    time_zone: &str,
) -> Result<EncodedPage, Status> {
    Ok(match Request::decode(query) {
        Some(Request::ListAgentActivity(request, responder)) => {
            responder.page(service.run(Ok(history::Activity(request).with_context(task))).await?)
        }
        Some(Request::ListMissedRecordings(request, responder)) => {
            let task = history::MissedRecordings(request).with_context(task);
            responder.page(service.run(Ok(task)).await?)
        }
        Some(Request::GetAgentReport(request, responder)) => {
            responder.page(service.run(Ok(history::AgentReport(request).with_context(task))).await?)
        }
        Some(Request::GetCategoryReport(request, responder)) => {
            let task = transcripts::CategoryReport(request).with_context(of_transcripts(task));
            responder.all(service.run(Ok(task)).await?)
        }
        Some(Request::GetUnmatchedSpeechReport(request, responder)) => {
            let task = transcripts::UnmatchedSpeech(request).with_context(of_transcripts(task));
            responder.all(service.run(Ok(task)).await?)
        }
        Some(Request::ListForecastOverrides(request, responder)) => {
            let HistoryQueryTask { tenant, now_ms, .. } = task;
            let time_zone = time_zone.to_owned();
            let context = PlanningTask { tenant, time_zone, now_ms, ..PlanningTask::default() };
            let task = planning::ListOverrides(request).with_context(context);
            responder.all(service.run(Ok(task)).await?)
        }
        _ => {
            return Err(Status::failed_precondition(
                "a worker's release is too old for this request; upgrade every worker",
            ));
        }
    })
}

fn of_transcripts(task: HistoryQueryTask) -> TranscriptQueryTask {
    let HistoryQueryTask { tenant, visibility, from_ms, until_ms, page_size, .. } = task;
    TranscriptQueryTask { tenant, visibility, from_ms, until_ms, page_size, ..Default::default() }
}
