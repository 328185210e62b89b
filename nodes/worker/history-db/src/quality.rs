//! Stores quality evaluations, reports their scores, and assigns calls by sampling rules.
//!
//! Every change holds its tenant's lock, so it never overlaps with another change, with ingest, with
//! retention or with an erasure.

mod access;
mod changes;
mod cleanup;
mod creation;
mod evaluation_rows;
mod form_versions;
mod handled_calls;
mod notes;
mod report;
mod sampling;
mod scoring;
mod search;

use api_types::{
    TenantName,
    v1::{
        QualityRefusal, QualityResult, QualityTask, QualityUser, journal_total,
        quality_refusal::Cause, quality_result::Reply,
    },
    worker_tasks::quality::Request,
};

use crate::{Database, Error, Transaction, Value, row::Decode, value::DAY_MS};
pub(crate) use cleanup::{delete_for_contacts, delete_unused_forms, erase_notes, replay_deletion};

const PENDING: &str = "pending";
const DRAFT: &str = "draft";
const SUBMITTED: &str = "submitted";

/// Who sent a request, for which tenant, and when.
#[derive(Clone, Copy)]
struct Context<'a> {
    tenant: TenantName<&'a str>,
    user: &'a QualityUser,
    now_ms: u64,
    /// False on schema version 1, where every evaluation is that of a call.
    has_channels: bool,
}

type Failure = crate::error::Failure<Cause>;

/// The connection on which a function reads.
enum Reader<'a> {
    Pool(&'a Database),
    Transaction(&'a mut Transaction),
}

impl Database {
    /// Runs a request that a node has validated, or a round of sampling.
    #[async_macros::boxed]
    pub async fn run_quality_task(&self, task: &QualityTask) -> Result<QualityResult, Error> {
        match Box::pin(run(self, task)).await {
            Ok(result) => Ok(result),
            Err(Failure::Refused(cause, message)) => {
                let refusal = QualityRefusal { cause: cause.into(), message };
                Ok(QualityResult { reply: Some(Reply::Refusal(refusal)), next: None })
            }
            Err(Failure::Database(error)) => Err(error),
        }
    }
}

async fn run(db: &Database, task: &QualityTask) -> Result<QualityResult, Failure> {
    let tenant = TenantName::new(&task.tenant);
    let now_ms = task.now_ms;
    let unsupported = || invalid("the worker does not support this request; upgrade the worker");
    let has_channels = db.has_journal_tables().await?;
    // Only sampling runs without a user.
    let context = task
        .user
        .as_ref()
        .map(|user| Context { tenant, user, now_ms, has_channels })
        .ok_or_else(unsupported);

    let result = match Request::from(task.operation.clone().ok_or_else(unsupported)?) {
        Request::Sample(round, responder) => {
            responder.reply(sampling::run(db, tenant, now_ms, &round).await?)
        }
        Request::Search(filter, responder) => {
            responder.reply(search::run(db, context?, &filter).await?)
        }
        Request::Report(query, responder) => {
            responder.reply(report::run(db, context?, &query).await?)
        }
        Request::Get(id, responder) => {
            responder.reply(evaluation_rows::read(&mut Reader::Pool(db), context?, id).await?)
        }
        Request::Start(start, responder) => {
            let context = context?;
            let mut tx = db.begin_for(tenant).await?;
            let result = creation::start(&mut tx, context, &start).await;
            tx.count(tenant, journal_total::Kind::EvaluationChanges, "", 1);
            responder.reply(tx.finish(result).await?)
        }
        Request::Change(change, responder) => {
            let context = context?;
            let mut tx = db.begin_for(tenant).await?;
            let result = changes::apply(&mut tx, context, &change).await;
            responder.reply(tx.finish(result).await?)
        }
    };
    Ok(result.into_inner())
}

fn invalid(message: impl Into<String>) -> Failure {
    Failure::Refused(Cause::InvalidArgument, message.into())
}

fn conflict(message: impl Into<String>) -> Failure {
    Failure::Refused(Cause::FailedPrecondition, message.into())
}

/// Returns the value of the column `due_at`, which is NULL for 0 days.
fn due_at(now_ms: u64, days: u32) -> Value {
    (days > 0).then(|| Value::Time(now_ms.saturating_add(u64::from(days) * DAY_MS))).into()
}

impl Reader<'_> {
    async fn fetch_all<T: Decode>(&mut self, sql: &str, params: &[Value]) -> Result<Vec<T>, Error> {
        match self {
            Self::Pool(db) => db.fetch_all(sql, params).await,
            Self::Transaction(tx) => tx.fetch_all(sql, params).await,
        }
    }
}
