//! Extends an opt-out to the contacts that have its number: to their other numbers, and to their
//! open attempts. Both belong to schema version 2.

use std::collections::{BTreeMap, HashSet};

use api_types::{TenantName, v1::ContactPurpose};

use crate::columns::number_key;
use crate::{Database, Error, Transaction};

sql_row! {
    struct ListedContact {
        numbers: Vec<String> as Words = "c.numbers",
        campaign: String = "s.campaign",
    }

    struct OpenAttempt {
        attempt_id: String = "a.attempt_id",
        numbers: Vec<String> as Words = "c.numbers",
    }

    struct CampaignMessage {
        position: i64 = "m.position",
        numbers: Vec<String> as Words = "c.numbers",
    }
}

/// Returns the other numbers of the contacts that have a number, each with a campaign's name.
pub(crate) async fn other_numbers(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    number: &str,
) -> Result<BTreeMap<String, String>, Error> {
    // CROSS JOIN makes SQLite look the number up in each campaign instead of scanning a list.
    let sql = "SELECT @columns
        FROM stored_campaigns s CROSS JOIN campaign_numbers n CROSS JOIN stored_campaign_contacts c
        WHERE s.tenant = $1 AND n.campaign_id = s.campaign_id AND n.number = $2
            AND c.campaign_id = n.campaign_id AND c.campaign_contact_id = n.campaign_contact_id
        ORDER BY s.campaign";
    let mut others = BTreeMap::new();
    let key = [tenant.into(), number_key(number).into()];
    for contact in tx.fetch_all::<ListedContact>(sql, &key).await? {
        for other in contact.numbers.into_iter().filter(|other| other != number) {
            others.entry(other).or_insert_with(|| contact.campaign.clone());
        }
    }
    Ok(others)
}

/// Marks the open attempts of the contacts that have one of these numbers.
pub(crate) async fn mark_open_attempts(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    numbers: &HashSet<&str>,
) -> Result<(), Error> {
    let sql =
        "SELECT @columns FROM stored_campaign_attempts a CROSS JOIN stored_campaign_contacts c
        WHERE a.tenant = $1 AND a.stage = $2 AND a.is_opted_out IS NULL
            AND c.campaign_id = a.campaign_id AND c.campaign_contact_id = a.campaign_contact_id";
    let mark = "UPDATE stored_campaign_attempts SET is_opted_out = true
        WHERE tenant = $1 AND attempt_id = $2";
    // Each stage gets its own statement, because PostgreSQL must see that the value is rare.
    for stage in ["leased", "accepted", "dialled"] {
        for row in tx.fetch_all::<OpenAttempt>(sql, &[tenant.into(), stage.into()]).await? {
            if row.numbers.iter().any(|number| numbers.contains(number.as_str())) {
                tx.execute(mark, &[tenant.into(), row.attempt_id.into()]).await?;
            }
        }
    }
    Ok(())
}

/// Returns the numbers of the open attempts whose contacts have opted out.
pub(crate) async fn numbers_to_revoke(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
) -> Result<Vec<String>, Error> {
    if !tx.has_journal_tables() {
        return Ok(Vec::new());
    }
    let sql = "SELECT number FROM stored_campaign_attempts
        WHERE tenant = $1 AND is_opted_out AND stage <> 'ended' AND number IS NOT NULL";
    tx.fetch_all(sql, &[tenant.into()]).await
}

/// Adds the result of [`numbers_to_revoke`] to the numbers that a user has just listed.
pub(crate) async fn with_numbers_to_revoke(
    db: &Database,
    tenant: TenantName<&str>,
    mut listed: Vec<String>,
) -> Result<Vec<String>, Error> {
    if listed.is_empty() {
        return Ok(listed);
    }
    let mut tx = db.begin().await?;
    listed.extend(numbers_to_revoke(&mut tx, tenant).await?);
    tx.rollback().await?;
    listed.sort_unstable();
    listed.dedup();
    Ok(listed)
}

/// Returns those of the messages at these positions whose contacts have a number on the do-not-call
/// list.
pub(crate) async fn messages_to_listed_contacts(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    positions: &[i64],
    purpose: ContactPurpose,
) -> Result<HashSet<i64>, Error> {
    let sql = "SELECT @columns FROM sms_messages m CROSS JOIN stored_campaign_attempts a
            CROSS JOIN stored_campaign_contacts c
        WHERE m.position = $1 AND a.tenant = m.tenant AND a.attempt_id = m.attempt_id
            AND c.campaign_id = a.campaign_id AND c.campaign_contact_id = a.campaign_contact_id";
    let keys = positions.iter().map(|position| vec![(*position).into()]).collect();
    let rows: Vec<CampaignMessage> = tx.fetch_each(sql, keys).await?;
    let numbers: Vec<&str> = rows.iter().flat_map(|row| &row.numbers).map(String::as_str).collect();
    let listed = super::scopes::blocked_among(tx, tenant, &numbers, purpose).await?;
    let blocked = rows.iter().filter(|row| row.numbers.iter().any(|it| listed.contains(it)));
    Ok(blocked.map(|row| row.position).collect())
}
