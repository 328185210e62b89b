//! Stores live transcripts and summaries (ADR 0182). Both are written only while their recording or
//! conversation exists, and are deleted in the transaction that deletes it.

pub(crate) mod live_transcripts;
pub(crate) mod suggestion_report;
pub(crate) mod summaries;

use api_types::{
    TenantName,
    v1::{AssistResult, AssistTask},
    worker_tasks::assist::Request,
};

pub use self::live_transcripts::{Departures, LiveProgress, LiveRow, LiveTurn};
use crate::{Database, Error, Transaction, migrations::ASSIST_SCHEMA, statement::hex_id_list};

impl Database {
    /// Runs those operations of agent assist that need only the database.
    #[async_macros::boxed]
    pub async fn run_assist_task(&self, task: &AssistTask) -> Result<AssistResult, Error> {
        let unsupported =
            || Error::InvalidRequest("the worker does not support this task; upgrade it".into());
        let tenant = TenantName::new(&task.tenant);
        let result = match Request::from(task.operation.clone().ok_or_else(unsupported)?) {
            Request::ReadLive(call, responder) => {
                responder.reply(live_transcripts::read(self, task, call).await?)
            }
            Request::ReadRevisions(query, responder) => {
                responder.reply(live_transcripts::revisions(self, tenant, &query.calls).await?)
            }
            Request::ReadSummary(key, responder) => {
                responder.reply(summaries::read(self, tenant, &key).await?)
            }
            Request::StoreSummary(new, responder) => {
                responder.reply(summaries::store(self, tenant, &new).await?)
            }
            Request::ReviewSummary(review, responder) => {
                responder.reply(summaries::review(self, tenant, &review).await?)
            }
            Request::ListSummaries(source, responder) => {
                responder.reply(summaries::list(self, task, &source).await?)
            }
            Request::FindReplies(..) | Request::FindDisposition(..) | Request::Summarise(..) => {
                return Err(unsupported());
            }
        };
        Ok(result.into_inner())
    }
}

/// Returns the user, if they see calls only as one of their agents, and so not what followed a transfer.
fn only_as_agent(task: &AssistTask) -> Option<&String> {
    let visibility = task.visibility.as_ref()?;
    match (&visibility.agents[..], &visibility.teams[..], &visibility.unit_queues[..]) {
        ([agent], [], []) => Some(agent),
        _ => None,
    }
}

/// Deletes the live transcripts and the summaries of recordings.
pub(crate) async fn delete_for_recordings(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<(), Error> {
    if ids.is_empty() || tx.schema_version() < ASSIST_SCHEMA {
        return Ok(());
    }
    let sql = format!(
        "DELETE FROM live_transcripts WHERE tenant = $1 AND recording_id IN {}",
        hex_id_list(ids)
    );
    tx.execute(&sql, &[tenant.into()]).await?;
    summaries::delete(tx, tenant, summaries::RECORDING, ids).await
}

/// Deletes the summaries of conversations, which may quote any of their messages.
pub(crate) async fn delete_for_conversations(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<(), Error> {
    if ids.is_empty() || tx.schema_version() < ASSIST_SCHEMA {
        return Ok(());
    }
    summaries::delete(tx, tenant, summaries::CONVERSATION, ids).await
}
