//! Starts, pauses and stops campaigns.

use api_types::v1::{
    CampaignInfo, CampaignStateChange, CampaignTask, campaign_refusal::Cause,
    campaign_state_change::State,
};

use super::{
    Failure,
    campaign_row::{CampaignRow, CampaignState},
    document_of, finish, listings, sms_attempts, tenant_of,
    working_set::WorkingSet,
};
use crate::{Database, Error, Transaction, Value};

pub(super) async fn run(
    db: &Database,
    task: &CampaignTask,
    change: &CampaignStateChange,
) -> Result<CampaignInfo, Failure> {
    let document = document_of(task, &change.name)?;
    let mut tx = db.begin_for(tenant_of(task)).await?;
    let result = apply(&mut tx, task, change).await;
    finish(tx, result).await?;
    Ok(listings::campaign(db, tenant_of(task), document).await?)
}

async fn apply(
    tx: &mut Transaction,
    task: &CampaignTask,
    change: &CampaignStateChange,
) -> Result<(), Failure> {
    let (tenant, name) = (tenant_of(task), &change.name);
    let mut set = WorkingSet::load(tx, tenant).await?;
    let campaign = set.confirm(tx, document_of(task, name)?, task).await?;
    let state = match change.state() {
        State::Running => CampaignState::Running,
        State::Stopped => CampaignState::Stopped,
        State::Paused if campaign.state == CampaignState::Stopped => {
            let message = format!("campaign {name} cannot be paused, because it is stopped");
            return Err(Failure::Refused(Cause::FailedPrecondition, message));
        }
        State::Paused => CampaignState::Paused,
    };
    if state != CampaignState::Running {
        sms_attempts::withdraw(tx, tenant, name, task.now_ms).await?;
    } else if !campaign.pause_reason.is_empty() {
        retry_carrier_failures(tx, &campaign, task.now_ms).await?;
    }
    set.set_state(campaign.id, state, "", task.now_ms);
    Ok(set.save(tx, &task.subscriptions).await?)
}

/// Makes the contacts that failed before an automatic pause due now, and clears their failures.
async fn retry_carrier_failures(
    tx: &mut Transaction,
    campaign: &CampaignRow,
    now_ms: u64,
) -> Result<(), Error> {
    let sql = "UPDATE stored_campaign_contacts SET due_at = $2, carrier_failures = 0
        WHERE campaign_id = $1 AND due_list IS NOT NULL AND callback_at IS NULL
            AND (campaign_contact_id, last_attempt_id) IN (
                SELECT campaign_contact_id, attempt_id FROM stored_campaign_attempts
                WHERE campaign_id = $1 AND started_at >= $3 AND outcome = 'carrier-failure')";
    let since = Value::Time(campaign.state_changed_ms.saturating_sub(super::DAY_MS));
    tx.execute(sql, &[campaign.id.into(), Value::Time(now_ms), since]).await.map(drop)
}
