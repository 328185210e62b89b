//! Answers the searches and reports of the `History` service, and the plain queries (ADR 0151).
//!
//! The cost of a query does not grow with the size of the history. Lists are read from an index in
//! order, and continue after the previous page's last row. Reports add up totals that are updated
//! in the transaction that stores each contact.

mod agent_activity;
mod agent_report;
mod audit_entries;
mod call_quality;
mod contact_changes;
mod contact_details;
mod contact_notes;
mod contact_report;
mod contact_search;
mod contact_variables;
mod figure_calls;
mod forecast_overrides;
mod missed_recordings;
mod participants;
mod performance_report;
mod problem_calls;
mod report_totals;
mod stored_audit_records;
#[cfg(test)]
mod tests;
mod totals_reader;

use api_types::{
    TenantName,
    queries::{EncodedPage, Request as Plain},
    v1::{Channel, HistoryQueryResult, HistoryQueryTask, PlainQuery},
    worker_tasks::history::Request,
};

use crate::{
    Database, Error, Transaction,
    contacts::NewContact,
    transcript_queries::{category_report, unmatched_speech},
};

pub(crate) use report_totals::{SurveyScore, WrapUp, add_scores, expire};

/// A page with long variables or notes ends early, because gRPC clients accept 4 MiB by default.
const PAGE_BYTES_MAX: usize = 3 << 20;

impl Database {
    /// Runs a query that a node has validated.
    #[async_macros::boxed]
    pub async fn answer(&self, task: &HistoryQueryTask) -> Result<HistoryQueryResult, Error> {
        let query = task.query.clone().ok_or_else(unknown_query)?;
        let result = match Request::from(query) {
            Request::Search(query, responder) => {
                responder.reply(contact_search::run(self, task, &query).await?)
            }
            Request::Contact(query, responder) => {
                responder.reply(contact_details::run(self, task, &query).await?)
            }
            Request::Changes(_, responder) => {
                responder.reply(contact_changes::run(self, task).await?)
            }
            Request::AuditEntries(query, responder) => {
                responder.reply(audit_entries::run(self, task, &query).await?)
            }
            Request::StoredAuditRecords(_, responder) => {
                responder.reply(stored_audit_records::run(self, task).await?)
            }
            Request::Report(query, responder) => {
                responder.reply(contact_report::run(self, task, &query).await?)
            }
            Request::Performance(query, responder) => {
                responder.reply(performance_report::run(self, task, &query).await?)
            }
            Request::Plain(query, responder) => {
                responder.reply(Box::pin(answer_plain_query(self, task, &query)).await?)
            }

            // The nodes of release 0.1.0 send these instead of plain queries.
            Request::Activity(query, responder) => {
                responder.reply(agent_activity::run(self, task, &query).await?)
            }
            Request::MissedRecordings(query, responder) => {
                responder.reply(missed_recordings::run(self, task, &query).await?)
            }
            Request::AgentReport(query, responder) => {
                responder.reply(agent_report::run(self, task, &query).await?)
            }
        };
        Ok(result.into_inner())
    }
}

/// Passes a plain query to its handler. The handler takes the tenant, the user's visibility, the period
/// and the page from the task, and its other filters from the request.
async fn answer_plain_query(
    db: &Database,
    task: &HistoryQueryTask,
    query: &PlainQuery,
) -> Result<EncodedPage, Error> {
    Ok(match Plain::decode(query).ok_or_else(unknown_query)? {
        Plain::ListAgentActivity(request, responder) => {
            responder.page(agent_activity::run(db, task, &request).await?)
        }
        Plain::GetAgentReport(request, responder) => {
            responder.page(agent_report::run(db, task, &request).await?)
        }
        Plain::ListMissedRecordings(request, responder) => {
            responder.page(missed_recordings::run(db, task, &request).await?)
        }
        Plain::GetCallQualityReport(request, responder) => {
            responder.page(call_quality::run(db, task, &request).await?)
        }
        Plain::ListProblemCalls(request, responder) => {
            responder.page(problem_calls::run(db, task, &request).await?)
        }
        Plain::GetCategoryReport(request, responder) => {
            responder.all(category_report::run(db, task, &request).await?)
        }
        Plain::GetUnmatchedSpeechReport(request, responder) => {
            responder.all(unmatched_speech::report(db, task, &request).await?)
        }
        Plain::GetSuggestionReport(_, responder) => {
            responder.all(crate::assist::suggestion_report::run(db, task).await?)
        }
        Plain::ListForecastOverrides(request, responder) => {
            responder.all(forecast_overrides::run(db, task, &request).await?)
        }
    })
}

/// Makes a channel's new contacts and wrap-ups known to searches and reports. Their tenants must be
/// locked.
pub(crate) async fn index(
    tx: &mut Transaction,
    channel: Channel,
    contacts: &[NewContact<'_>],
    wrap_ups: &[WrapUp],
) -> Result<(), Error> {
    participants::insert(tx, contacts).await?;
    report_totals::add(tx, channel, contacts, wrap_ups).await
}

/// Returns the task's tenant.
fn tenant_of(task: &HistoryQueryTask) -> TenantName<&str> {
    TenantName::new(&task.tenant)
}

fn unknown_query() -> Error {
    Error::InvalidRequest("the worker does not support this query; upgrade the worker".into())
}

/// Returns the error for a query that needs schema version 2 before the database has it.
fn not_migrated(what: &str) -> Error {
    Error::InvalidRequest(format!(
        "{what} needs the new schema of the history database; run `cordctl upgrade finish`"
    ))
}

/// Cuts sorted rows to the page size, and returns the page's last row if more rows follow.
fn cut_page<'a, T>(rows: &'a mut Vec<T>, task: &HistoryQueryTask) -> Option<&'a T> {
    let has_more = rows.len() > task.page_size as usize;
    rows.truncate(task.page_size as usize);
    rows.last().filter(|_| has_more)
}

/// Returns how many of the first rows fit into a response, which is at least one if there is any.
fn rows_that_fit(rows: &[impl prost::Message]) -> usize {
    let mut bytes = 0;
    let first_excess = rows.iter().position(|row| {
        bytes += row.encoded_len();
        bytes > PAGE_BYTES_MAX
    });
    first_excess.map_or(rows.len(), |count| count.max(1))
}
