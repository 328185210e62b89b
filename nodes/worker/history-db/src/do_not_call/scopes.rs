//! Decides which entries of the do-not-call list apply to a call or a message (ADR 0177).
//!
//! An entry's source is its scope. The weak sources cover only marketing, and any other replaces them.

use std::collections::HashSet;

use api_types::{TenantName, v1::ContactPurpose};

use super::{SMS_SOURCE, hashed_changes, listed_among, registry};
use crate::{Error, Transaction, Value, columns, value::DAY_MS};

/// The source of an entry that a user has added for marketing only.
pub(crate) const MARKETING_SOURCE: &str = "marketing";
/// How long after a customer's message an agent's text counts as an answer to it.
const QUESTION_MS: u64 = 30 * DAY_MS;

sql_row! { struct Listing { number: String, source: String } }

/// Ranks a source. An entry keeps its source until a stronger one asks for it.
pub(crate) fn strength(source: &str) -> u8 {
    match source {
        registry::SOURCE => 0,
        MARKETING_SOURCE => 1,
        _ => 2,
    }
}

pub(super) fn covers_only_marketing(source: &str) -> bool {
    strength(source) < 2
}

/// Returns the source of each of the numbers that is listed under its number.
pub(super) async fn sources(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    numbers: &[&str],
) -> Result<Vec<(String, String)>, Error> {
    let keys = numbers.iter().map(|number| vec![tenant.into(), (*number).into()]).collect();
    let sql = "SELECT @columns FROM stored_do_not_call WHERE tenant = $1 AND number = $2";
    let rows: Vec<Listing> = tx.fetch_each(sql, keys).await?;
    Ok(rows.into_iter().map(|row| (row.number, row.source)).collect())
}

/// Returns those of the numbers that must not be contacted for a purpose.
pub(crate) async fn blocked_among(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    numbers: &[&str],
    purpose: ContactPurpose,
) -> Result<HashSet<String>, Error> {
    if purpose != ContactPurpose::Service || !tx.has_conversation_turns() {
        return listed_among(tx, tenant, numbers).await;
    }
    let listed = sources(tx, tenant, numbers).await?.into_iter();
    let listed = listed.filter(|(_, source)| !covers_only_marketing(source));
    let hashed = hashed_changes(tx, tenant, numbers).await?.into_iter();
    let hashed = hashed.filter(|(_, change)| change.is_listed).map(|(number, _)| number);
    Ok(listed.map(|(number, _)| number).chain(hashed).collect())
}

/// Returns true if an agent may write to a number in a conversation. That is a service message, and
/// the answer to the customer's own message is stopped only by their SMS opt-out.
pub(crate) async fn may_reply(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    number: &str,
) -> Result<bool, Error> {
    if blocked_among(tx, tenant, &[number], ContactPurpose::Service).await?.is_empty() {
        return Ok(true);
    }
    let Some((_, source)) = sources(tx, tenant, &[number]).await?.pop() else { return Ok(false) };
    if !tx.has_conversation_turns() {
        return Ok(false);
    }

    // An entry keeps its first source, so only the log knows about a later STOP.
    let inbound = "FROM sms_messages WHERE tenant = $1 AND number = $2 AND direction = 'inbound'";
    let key = [tenant.into(), columns::name(number)];
    let sql = format!(
        "SELECT COALESCE(intent, '') {inbound}
            AND (state = 'opt-out' OR intent = 'opt-in' OR review = 'opted-out')
        ORDER BY created_at DESC, position DESC LIMIT 1"
    );
    let last_request: Option<String> = tx.fetch_optional(&sql, &key).await?;
    if last_request.map_or(source == SMS_SOURCE, |intent| intent != "opt-in") {
        return Ok(false);
    }

    let since = Value::Time(crate::clock::now_ms().saturating_sub(QUESTION_MS));
    let sql = format!("SELECT 1 {inbound} AND created_at >= $3 LIMIT 1");
    Ok(!tx.query(&sql, &[&key[..], &[since]].concat()).await?.is_empty())
}
