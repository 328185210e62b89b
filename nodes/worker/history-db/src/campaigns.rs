//! Outbound campaigns: contact lists, dial permits, attempts and retries. See `docs/adr/0082`.
//!
//! ```text
//! contact:  pending <──> in-progress ──> done or do-not-call
//! attempt:  leased ──> accepted ──> dialled ──> ended        (an SMS: queued ──> ended)
//! ```
//!
//! - **At most once.** A contact is `in-progress` from the transaction that leases its attempt until
//!   that attempt has ended. An attempt without records is released only by its shard's watermark.
//! - **Rewinds.** After the database has lost a lease, nothing is leased until the shard's records
//!   have restored its attempts. See `replay`.
//! - **Locking.** Every change holds its tenant's lock, so leasing never overlaps with ingest, with
//!   an import or with a new do-not-call entry.

mod attempt_row;
mod callbacks;
mod calling_hours;
mod campaign_row;
mod cleanup;
mod compliance_report;
mod contact_changes;
mod contact_row;
mod do_not_call_requests;
mod import;
mod ingest;
mod leasing;
mod listings;
mod number_lookup;
mod number_records;
mod outcomes;
mod removed_numbers;
mod replay;
mod report;
mod return_calls;
mod sms_attempts;
mod state_changes;
mod time_zones;
mod trunk_coverage;
mod validation;
mod working_set;

use api_types::TenantName;
use api_types::{
    v1::{
        Campaign, CampaignInfo, CampaignRefusal, CampaignResult, CampaignTask,
        RemoveCampaignContactReply, RemoveDoNotCallReply, campaign_refusal::Cause,
        campaign_result::Reply,
    },
    worker_tasks::campaigns::Request,
};

pub(crate) use self::{
    cleanup::{count_contacts, erase_contacts, expire},
    contact_changes::replay_contact_removal,
    ingest::{store, tenants_affected_by_gap},
    replay::{erase_contacts_by_hash, erase_mentions, replay_state, replay_submissions},
};
use crate::{Database, Error, do_not_call::campaign_contacts, value::DAY_MS};

const MINUTE_MS: u64 = 60_000;
/// The maximum number of rows in one import request.
const BATCH_ROWS_MAX: usize = 5_000;

type Failure = crate::error::Failure<Cause>;

impl Database {
    /// Runs a request that a node has authorized, or a round of leasing.
    #[async_macros::boxed]
    pub async fn run_campaign_task(&self, task: &CampaignTask) -> Result<CampaignResult, Error> {
        match Box::pin(run(self, task)).await {
            Ok(result) => Ok(result),
            Err(Failure::Refused(cause, message)) => {
                let refusal = CampaignRefusal { cause: cause.into(), message };
                Ok(CampaignResult { reply: Some(Reply::Refusal(refusal)), ..Default::default() })
            }
            Err(Failure::Database(error)) => Err(error),
        }
    }
}

async fn run(db: &Database, task: &CampaignTask) -> Result<CampaignResult, Failure> {
    let Some(operation) = task.operation.clone() else {
        return Err(invalid("the worker does not support this request; upgrade the worker"));
    };
    let result = match Request::from(operation) {
        Request::Lease(lease, responder) => {
            responder.reply(Box::pin(leasing::run(db, task, &lease)).await?)
        }
        Request::ListCampaigns(_, responder) => {
            responder.reply(listings::campaigns(db, task).await?)
        }
        Request::ChangeState(change, responder) => {
            let start_warning = Box::pin(trunk_coverage::check(db, task, &change)).await?;
            let campaign = Box::pin(state_changes::run(db, task, &change)).await?;
            responder.reply((CampaignInfo { start_warning, ..campaign }, Vec::new()))
        }
        Request::ImportContacts(request, responder) => {
            responder.reply(Box::pin(import::run(db, task, &request)).await?)
        }
        Request::ListContacts(request, responder) => {
            responder.reply(listings::contacts(db, task, &request).await?)
        }
        Request::UpdateContact(request, responder) => {
            responder.reply(Box::pin(contact_changes::update(db, task, &request)).await?)
        }
        Request::RemoveContact(request, responder) => {
            let numbers = Box::pin(contact_changes::remove(db, task, &request)).await?;
            responder.reply((RemoveCampaignContactReply {}, numbers))
        }
        Request::RemoveRegistryNumbers(request, responder) => responder.reply(
            Box::pin(do_not_call_requests::remove_registry_numbers(db, task, &request)).await?,
        ),
        Request::ListAttempts(request, responder) => {
            responder.reply(listings::attempts(db, task, &request).await?)
        }
        Request::Report(request, responder) => {
            responder.reply(report::run(db, task, &request.name).await?)
        }
        Request::ComplianceReport(request, responder) => {
            responder.reply(Box::pin(compliance_report::run(db, task, &request)).await?)
        }
        Request::ScheduleCallback(callback, responder) => {
            responder.reply(Box::pin(callbacks::schedule(db, task, &callback)).await?)
        }
        Request::AddDoNotCall(request, responder) => {
            let (result, numbers) = do_not_call_requests::add(db, task, &request).await?;
            let numbers =
                campaign_contacts::with_numbers_to_revoke(db, tenant_of(task), numbers).await?;
            responder.reply((result, numbers))
        }
        Request::ListDoNotCall(request, responder) => {
            responder.reply(do_not_call_requests::list(db, task, &request).await?)
        }
        Request::GetNumberRecord(request, responder) => {
            responder.reply(Box::pin(number_lookup::run(db, task, &request.number)).await?)
        }
        Request::RemoveDoNotCall(request, responder) => {
            do_not_call_requests::remove(db, task, &request.number).await?;
            responder.reply(RemoveDoNotCallReply {})
        }
    };
    Ok(result.into_inner())
}

/// Returns the task's tenant.
fn tenant_of(task: &CampaignTask) -> TenantName<&str> {
    TenantName::new(&task.tenant)
}

/// Returns the document of the campaign that a request names.
fn document_of<'a>(task: &'a CampaignTask, name: &str) -> Result<&'a Campaign, Failure> {
    task.campaigns.iter().find(|campaign| campaign.name == name).ok_or_else(|| {
        let message = format!("campaign {name} does not exist; apply its Campaign document first");
        Failure::Refused(Cause::NotFound, message)
    })
}

fn invalid(message: impl Into<String>) -> Failure {
    Failure::Refused(Cause::InvalidArgument, message.into())
}

fn check_batch_size(rows: usize) -> Result<(), Failure> {
    if rows > BATCH_ROWS_MAX {
        return Err(invalid(format!(
            "the request has {rows} rows, but the limit is {BATCH_ROWS_MAX}; send several requests"
        )));
    }
    Ok(())
}
