//! Scheduled callbacks, which can be reserved for one agent.

use api_types::v1::{
    CampaignCallback, CampaignContactInfo, CampaignTask, campaign_refusal::Cause, journal_total,
};

use super::{
    DAY_MS, Failure,
    attempt_row::Attempt,
    campaign_row::CampaignRow,
    contact_row::{CALLBACK_PRIORITY, ContactKey, ContactState},
    document_of, invalid, listings, tenant_of,
    working_set::WorkingSet,
};
use crate::{Database, Error, Transaction, Value, do_not_call};

const ADVANCE_MS_MAX: u64 = 366 * DAY_MS;
/// Any agent can take a callback that has waited this long for its own agent.
const OVERDUE_MS: u64 = 3 * DAY_MS;

pub(super) async fn schedule(
    db: &Database,
    task: &CampaignTask,
    callback: &CampaignCallback,
) -> Result<CampaignContactInfo, Failure> {
    let mut tx = db.begin_for(tenant_of(task)).await?;
    let result = store(&mut tx, task, callback).await;
    let campaign = callback.request.as_ref().map_or("", |request| &request.name);
    tx.count(tenant_of(task), journal_total::Kind::Callbacks, campaign, 1);
    let key = tx.finish(result).await?;
    listings::contact(db, key).await?.ok_or_else(not_found)
}

async fn store(
    tx: &mut Transaction,
    task: &CampaignTask,
    callback: &CampaignCallback,
) -> Result<ContactKey, Failure> {
    let (tenant, now_ms) = (tenant_of(task), task.now_ms);
    let request = callback.request.clone().unwrap_or_default();
    if (request.call_id == 0) == (request.contact_id == 0) {
        return Err(invalid("set either call_id or contact_id"));
    } else if request.due_at_ms == 0 || request.due_at_ms > now_ms + ADVANCE_MS_MAX {
        return Err(invalid("due_at must be set, and must be at most a year ahead"));
    }
    let mut set = WorkingSet::load(tx, tenant).await?;
    let campaign = set.confirm(tx, document_of(task, &request.name)?, task).await?;
    if !request.agent.is_empty() && !campaign.document.mode().uses_agents() {
        return Err(invalid(format!("campaign {} has no agents; remove the agent", request.name)));
    }
    let attempt = Attempt::load(tx, tenant, &[request.call_id].into()).await?.pop();
    let attempt = attempt.filter(|attempt| attempt.contact.0 == campaign.id);
    let only_agent = &callback.only_agent;
    if !only_agent.is_empty() && attempt.as_ref().is_none_or(|it| it.agent != *only_agent) {
        let message = "agents can schedule callbacks only for their own campaign calls";
        return Err(Failure::Refused(Cause::PermissionDenied, message.into()));
    }
    let key = attempt.map_or((campaign.id, request.contact_id.cast_signed()), |it| it.contact);
    set.load_contacts(tx, [key].into()).await?;
    let contact = set.contacts.current.get_mut(&key).ok_or_else(not_found)?;
    let numbers: Vec<&str> = contact.numbers.iter().map(String::as_str).collect();
    let purpose = campaign.document.purpose();
    if !do_not_call::scopes::blocked_among(tx, tenant, &numbers, purpose).await?.is_empty() {
        let message = "the contact is on the do-not-call list, so it cannot be called back";
        return Err(Failure::Refused(Cause::FailedPrecondition, message.into()));
    }
    // A time after the start of the current attempt tells that attempt's end to keep the callback.
    contact.callback_ms = request.due_at_ms.max(now_ms + 1);
    contact.callback_agent = request.agent;
    (contact.invalid_numbers, contact.carrier_failures, contact.updated_ms) = (0, 0, now_ms);
    if contact.state != ContactState::InProgress {
        contact.schedule(CALLBACK_PRIORITY, contact.callback_ms);
    }
    set.resume_if_finished(campaign.id, now_ms);
    set.save(tx, &task.subscriptions).await?;
    Ok(key)
}

/// Lets any agent take the callbacks whose own agent has not been free for days. If the campaign no
/// longer uses agents, that applies to all callbacks that are due.
pub(super) async fn release_overdue(
    tx: &mut Transaction,
    campaign: &CampaignRow,
    now_ms: u64,
) -> Result<(), Error> {
    let overdue_ms = if campaign.document.mode().uses_agents() { OVERDUE_MS } else { 0 };
    // The semicolon follows the colon in ASCII, so the range selects the prefix `agent:`.
    let sql =
        "UPDATE stored_campaign_contacts SET callback_agent = NULL, due_list = 'zones:' || zones
        WHERE campaign_id = $1 AND due_list > 'agent:' AND due_list < 'agent;' AND due_at < $2";
    let params = [campaign.id.into(), Value::Time(now_ms.saturating_sub(overdue_ms))];
    tx.execute(sql, &params).await.map(drop)
}

fn not_found() -> Failure {
    Failure::Refused(Cause::NotFound, "the campaign has no such call or contact".into())
}
