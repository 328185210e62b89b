//! Keeps text messages from being sent again after the database has gone back in time.
//!
//! The journal has the request key of every message that was handed to a session. A rewind brings
//! such a message back as unsent, either in the outbox or later in a repeated record of its flow.

use std::collections::HashSet;

use api_types::{
    TenantName,
    v1::{JournalContact, JournalSms},
};

use super::conversations::copy_outcomes;
use crate::{Error, Transaction, Value, columns};

/// The error of a message that is not sent, because it may have been sent already.
pub(super) const MAY_HAVE_BEEN_SENT: &str =
    "the history database went back in time, and the message may have been sent already";
/// Makes unsent messages `unknown`. `$1` is the tenant, and `$2` the error.
const GIVE_UP: &str = "UPDATE sms_messages SET state = 'unknown', error = $2, variables = NULL
    WHERE tenant = $1 AND state IN ('new', 'queued')";
/// The key of the row in `submitted_sms` that stands for every message requested until its time.
const ALL_EARLIER: &str = "";

sql_row! {
    impl JournalSms {
        request_key: String as OrDefault,
        attempt: u64 as OrDefault<Hex> = "attempt_id",
        contact: Option<JournalContact>,
    }

    impl JournalContact {
        contact: u64 = "a.campaign_contact_id",
        campaign: String as OrDefault,
    }
}

/// Adds claimed messages to the journal.
pub(super) async fn record_submissions(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    positions: &str,
) -> Result<(), Error> {
    if !tx.has_journal(tenant) {
        return Ok(());
    }
    let sql = format!(
        "SELECT m.@columns FROM sms_messages m
         LEFT JOIN stored_campaign_attempts a ON a.tenant = m.tenant
             AND a.attempt_id = m.attempt_id
         WHERE m.position IN ({positions})"
    );
    for message in tx.fetch_all(&sql, &[]).await? {
        tx.record_submission(tenant, message);
    }
    Ok(())
}

/// Returns those of the messages at these positions that may have been submitted before a rewind.
pub(super) async fn submitted_among(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    positions: &[i64],
) -> Result<HashSet<i64>, Error> {
    if !tx.has_journal(tenant) {
        return Ok(HashSet::new());
    }
    let sql = format!(
        "SELECT m.position FROM sms_messages m WHERE m.position = $1 AND EXISTS (
            SELECT 1 FROM submitted_sms s
            WHERE s.tenant = m.tenant AND s.request_key IN (m.request_key, '{ALL_EARLIER}')
                AND (s.request_key = m.request_key OR s.submitted_at >= m.created_at))"
    );
    let keys = positions.iter().map(|position| vec![(*position).into()]).collect();
    tx.fetch_each(&sql, keys).await.map(HashSet::from_iter)
}

/// Marks messages from the journal as submitted.
pub(crate) async fn replay_submissions(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    messages: &[JournalSms],
    at_ms: u64,
) -> Result<(), Error> {
    let (mut rows, mut keys) = (Vec::new(), Vec::new());
    for message in messages.iter().filter(|message| message.request_key != ALL_EARLIER) {
        let key = Value::from(message.request_key.as_str());
        let params = [tenant.into(), MAY_HAVE_BEEN_SENT.into(), key.clone()];
        // `|| ''` keeps the planner from preferring the index of states.
        let sql = GIVE_UP.replace("state IN", "state || '' IN") + " AND request_key = $3";
        tx.execute(&sql, &params).await?;
        keys.push(key.clone());
        rows.push(vec![
            ("tenant", tenant.into()),
            ("request_key", key),
            ("submitted_at", Value::Time(at_ms)),
        ]);
    }
    copy_outcomes(tx, tenant, "request_key", keys).await?;
    tx.insert("submitted_sms", rows, "ON CONFLICT DO NOTHING").await
}

/// Gives up on the unsent message of a campaign attempt.
pub(crate) async fn give_up_attempt(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    attempt: u64,
) -> Result<(), Error> {
    let params = [tenant.into(), MAY_HAVE_BEEN_SENT.into(), columns::call_id(attempt).into()];
    tx.execute(&format!("{GIVE_UP} AND attempt_id = $3"), &params).await.map(drop)
}

/// Gives up on every message that was requested until a time, including those whose records are
/// still to come. Returns the number of messages that were waiting.
pub(crate) async fn give_up_unsent(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    until_ms: u64,
) -> Result<u64, Error> {
    let sql = "INSERT INTO submitted_sms (tenant, request_key, submitted_at) VALUES ($1, $2, $3)
        ON CONFLICT (tenant, request_key) DO UPDATE SET submitted_at = excluded.submitted_at
        WHERE submitted_sms.submitted_at < excluded.submitted_at OR submitted_sms.submitted_at > $4";
    // A time from a clock that was ahead must not stay, because it would cover every new message.
    let now = Value::Time(crate::clock::now_ms());
    tx.execute(sql, &[tenant.into(), ALL_EARLIER.into(), Value::Time(until_ms), now]).await?;

    let params = [tenant.into(), MAY_HAVE_BEEN_SENT.into(), Value::Time(until_ms)];
    let sql = format!("{GIVE_UP} AND created_at <= $3 RETURNING message_id");
    let ids: Vec<String> = tx.fetch_all(&sql, &params).await?;
    let count = ids.len() as u64;
    copy_outcomes(tx, tenant, "message_id", ids.into_iter().map(Value::from).collect()).await?;
    Ok(count)
}

/// Ends the tenant's sessions, whose claims the database may have lost, and forgets the submissions
/// that earlier recoveries no longer need.
pub(crate) async fn end_sessions(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
) -> Result<(), Error> {
    tx.execute("DELETE FROM sms_sessions WHERE tenant = $1", &[tenant.into()]).await?;
    let before =
        Value::Time(crate::value::system_time_ms().saturating_sub(::journal::RETENTION_MS));
    let sql = "DELETE FROM submitted_sms WHERE tenant = $1 AND submitted_at < $2";
    tx.execute(sql, &[tenant.into(), before]).await.map(drop)
}
