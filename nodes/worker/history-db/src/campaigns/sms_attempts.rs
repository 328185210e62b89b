//! The attempts of SMS campaigns, which are messages in the SMS outbox instead of dial permits.

use std::collections::BTreeMap;

use api_types::{TenantName, sms::RecipientError, v1::AttemptOutcome};

use super::{
    MINUTE_MS,
    attempt_row::{Attempt, Stage},
    calling_hours::CallingHours,
    campaign_row::CampaignRow,
    leasing::{Quota, lease_contacts},
    working_set::WorkingSet,
};
use crate::{
    Error, Transaction, Value,
    sms::{self, NewSms},
};

/// How long a message may wait in the outbox. Its contact then returns to the list.
const SEND_WINDOW_MS: u64 = 5 * MINUTE_MS;
const QUEUED_BYTES_MAX: usize = 1 << 20;

sql_row! {
    /// The message of a queued attempt. Its fields are empty if it has been deleted.
    struct FinishedMessage {
        attempt: u64 as Hex = "a.attempt_id",
        state: String as OrDefault,
        updated_ms: u64 as OrDefault<Time> = "updated_at",
        expires_ms: u64 as OrDefault<Time> = "expires_at",
        error: String as OrDefault,
    }

    struct UnsentMessage {
        attempt_id: String = "a.attempt_id",
        campaign_id: i64 = "a.campaign_id",
        expires_ms: u64 as OrDefault<Time> = "m.expires_at",
        number: String as OrDefault = "m.number",
        contact_numbers: String as OrDefault = "c.numbers",
        zones: String as OrDefault = "c.zones",
    }
}

/// Queues the next messages, within `calls_max` and `calls_per_second_max`.
pub(super) async fn queue(
    tx: &mut Transaction,
    set: &mut WorkingSet<'_>,
    campaign: &CampaignRow,
    shard: &str,
    now_ms: u64,
) -> Result<(), Error> {
    let document = &campaign.document;
    let unsent = sms::unsent_count(tx, set.tenant, &campaign.name).await?;
    let sql = "SELECT COUNT(*) FROM stored_campaign_attempts
        WHERE campaign_id = $1 AND started_at > $2";
    let last_second = [campaign.id.into(), Value::Time(now_ms.saturating_sub(1_000))];
    let recent = tx.fetch_one(sql, &last_second).await?;
    let by_rate = u64::from(document.calls_per_second_max).saturating_sub(recent);
    let quota = Quota {
        contacts: u64::from(document.calls_max).saturating_sub(unsent).min(by_rate) as usize,
        free_agents: &[],
        bytes: QUEUED_BYTES_MAX,
        now_ms,
        until_ms: now_ms + SEND_WINDOW_MS,
        shard,
        stage: Stage::Queued,
    };
    let mut messages = Vec::new();
    for (attempt, contact) in lease_contacts(tx, set, campaign, &quota).await? {
        let mut variables = contact.data();
        if !contact.name.is_empty() {
            variables.entry("name".to_owned()).or_insert(contact.name);
        }
        messages.push(NewSms {
            tenant: set.tenant.into_owned(),
            number: attempt.number,
            template: document.sms_template.clone(),
            provider: document.sms_provider.clone(),
            variables,
            campaign: campaign.name.clone(),
            attempt_id: attempt.id,
            call_id: 0,
            created_ms: now_ms,
            expires_ms: quota.until_ms,
            purpose: document.purpose(),
        });
    }
    sms::enqueue(tx, &messages).await
}

/// Ends the attempts whose messages have left the outbox.
pub(super) async fn collect_outcomes(
    tx: &mut Transaction,
    set: &mut WorkingSet<'_>,
    now_ms: u64,
) -> Result<(), Error> {
    let sql = "SELECT m.@columns FROM stored_campaign_attempts a
        LEFT JOIN sms_messages m ON m.tenant = a.tenant AND m.attempt_id = a.attempt_id
        WHERE a.tenant = $1 AND a.stage = 'queued'
            AND COALESCE(m.state, '') NOT IN ('new', 'queued', 'sending')
        ORDER BY a.started_at";
    let rows: Vec<FinishedMessage> = tx.fetch_all(sql, &[set.tenant.into()]).await?;
    let ids = rows.iter().map(|row| row.attempt).collect();
    let attempts = Attempt::load(tx, set.tenant, &ids).await?;
    set.add_attempts(tx, attempts).await?;
    for row in &rows {
        let (outcome, reason) = match row.state.as_str() {
            "sent" | "delivered" | "undelivered" => (AttemptOutcome::Sent, ""),
            "blocked" => (AttemptOutcome::NotDialled, "do-not-call"),
            "failed" if RecipientError::of(&row.error) == Some(RecipientError::InvalidNumber) => {
                (AttemptOutcome::InvalidNumber, row.error.as_str())
            }
            "failed" if row.updated_ms >= row.expires_ms => (AttemptOutcome::NotDialled, "expired"),
            // The contact's data is at fault, which must not pause the campaign.
            "failed" if row.error.starts_with("the placeholder ") => {
                (AttemptOutcome::Skipped, "missing-value")
            }
            "failed" => (AttemptOutcome::CarrierFailure, row.error.as_str()),
            _ => (AttemptOutcome::Unknown, ""),
        };
        set.end_attempt(row.attempt, outcome, reason, now_ms);
    }
    Ok(())
}

/// Withdraws the unsent messages that the current calling hours, holidays or contacts rule out.
pub(super) async fn withdraw_outdated(
    tx: &mut Transaction,
    set: &WorkingSet<'_>,
    now_ms: u64,
) -> Result<(), Error> {
    let sql = "SELECT @columns FROM stored_campaign_attempts a
        LEFT JOIN stored_campaign_contacts c
            ON c.campaign_id = a.campaign_id AND c.campaign_contact_id = a.campaign_contact_id
        CROSS JOIN sms_messages m
        WHERE a.tenant = $1 AND a.stage = 'queued'
            AND m.tenant = a.tenant AND m.attempt_id = a.attempt_id
            AND m.state || '' IN ('new', 'queued', 'sending')";
    let rows: Vec<UnsentMessage> = tx.fetch_all(sql, &[set.tenant.into()]).await?;
    let mut hours_by_expiry = BTreeMap::new();
    for row in rows.iter().filter(|row| row.expires_ms > now_ms) {
        let Some(campaign) = set.campaigns.current.get(&row.campaign_id) else { continue };
        let expires_ms = row.expires_ms;
        let hours =
            hours_by_expiry.entry((campaign.id, expires_ms / MINUTE_MS)).or_insert_with(|| {
                CallingHours::new(campaign, set.holidays_of(campaign), now_ms, expires_ms)
            });
        let error = if !row.contact_numbers.split(' ').any(|number| number == row.number) {
            "the contact was edited or removed"
        } else if !hours.allow(&row.zones) {
            "the campaign's calling hours have changed"
        } else {
            continue;
        };
        withdraw_by(tx, set.tenant, ("attempt_id", &row.attempt_id), error, now_ms).await?;
    }
    Ok(())
}

/// Takes a campaign's unsent messages out of the outbox.
pub(super) async fn withdraw(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    campaign: &str,
    now_ms: u64,
) -> Result<(), Error> {
    let error = "the campaign was paused or stopped";
    withdraw_by(tx, tenant, ("campaign", campaign), error, now_ms).await
}

/// Withdraws the unsent campaign messages that have a value in a column. They count as expired, so
/// their contacts return to the list.
async fn withdraw_by(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    (column, value): (&str, &str),
    error: &str,
    now_ms: u64,
) -> Result<(), Error> {
    let selected = format!("tenant = $1 AND {column} = $2 AND attempt_id IS NOT NULL");
    let params = [tenant.into(), value.into(), Value::Time(now_ms), error.into()];
    let sql = format!(
        "UPDATE sms_messages SET state = 'failed', variables = NULL, updated_at = $3,
            expires_at = $3, error = $4
         WHERE {selected} AND state IN ('new', 'queued')"
    );
    tx.execute(&sql, &params).await?;

    // A message that is being submitted cannot be recalled, but it must not be retried.
    let sql =
        format!("UPDATE sms_messages SET expires_at = $3 WHERE {selected} AND state = 'sending'");
    tx.execute(&sql, &params[..3]).await.map(drop)
}
