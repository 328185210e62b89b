//! Removes the personal data of erased calls from the stored rows.

use api_types::{TenantName, erasure::is_external_party, v1::ErasedCall};
use serde_json::{Value as Json, json};

use crate::{Error, Transaction, Value, columns, webhook_outbox};

/// Tells whether a rule applies to an erased call.
type Selector = fn(&ErasedCall) -> bool;

/// The statements that erase data. They run in this order, with the contact IDs in place of `IDS`.
const STATEMENTS: [(Selector, &str); 5] = [
    (
        |call| call.caller,
        "DELETE FROM last_calls WHERE (tenant, caller_key) IN
            (SELECT tenant, caller_key FROM stored_contacts WHERE contact_id IN (IDS))",
    ),
    (
        |call| call.caller,
        "UPDATE stored_contacts SET caller = NULL, caller_e164 = NULL, caller_key = NULL,
            sip_call_id = NULL WHERE contact_id IN (IDS)",
    ),
    (
        |call| call.number,
        "UPDATE stored_contacts SET number = NULL, number_key = NULL, sip_call_id = NULL
            WHERE contact_id IN (IDS)",
    ),
    (
        |call| call.variables,
        "UPDATE stored_contacts SET variables = NULL WHERE contact_id IN (IDS)",
    ),
    (|call| call.variables, "DELETE FROM stored_unmatched_utterances WHERE contact_id IN (IDS)"),
];

/// The tables and columns that name an agent, a queue or an external party. Only the latter is
/// erased.
const PARTY_COLUMNS: [(Selector, &str, &str); 4] = [
    (|call| call.targets, "stored_segments", "target"),
    (|call| call.connected_party, "stored_segments", "agent"),
    (|call| call.connected_party, "stored_contacts", "agent"),
    (|call| call.connected_party, "stored_surveys", "agent"),
];

/// Erases the calls of a tenant whose lock the transaction holds.
pub(super) async fn redact(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    calls: &[ErasedCall],
) -> Result<(), Error> {
    let mut contacts = Vec::new();
    for call in calls {
        let period = |until_ms| {
            let (from, until) = (Value::Time(call.from_ms), Value::Time(until_ms));
            [tenant.into(), columns::call_id(call.call).into(), from, until]
        };
        let sql = "SELECT contact_id FROM stored_contacts
            WHERE tenant = $1 AND call_id = $2 AND started_at BETWEEN $3 AND $4";
        let ids: Vec<i64> = tx.fetch_all(sql, &period(call.until_ms)).await?;
        contacts.extend(ids.iter().map(|id| (id.to_string(), call)));
        // `IS TRUE` keeps the planner from choosing the index by time.
        let sql = "UPDATE stored_dispositions SET note = NULL WHERE tenant = $1 AND call_id = $2
            AND note IS NOT NULL AND (set_at BETWEEN $3 AND $4) IS TRUE";
        tx.execute(sql, &period(call.notes_until_ms)).await?;
        if tx.has_journal_tables() {
            let sql = "UPDATE stored_script_answers SET value = NULL WHERE tenant = $1
                AND call_id = $2 AND value IS NOT NULL AND (set_at BETWEEN $3 AND $4) IS TRUE";
            tx.execute(sql, &period(call.notes_until_ms)).await?;
        }
        if call.variables {
            let sql = "UPDATE stored_campaign_attempts SET answers = NULL
                WHERE tenant = $1 AND attempt_id = $2";
            tx.execute(sql, &[tenant.into(), columns::call_id(call.call).into()]).await?;
        }
    }
    let ids = |selector: Selector| {
        let selected = contacts.iter().filter(|(_, call)| selector(call));
        let ids: Vec<&str> = selected.map(|(id, _)| id.as_str()).collect();
        (!ids.is_empty()).then(|| ids.join(", "))
    };
    for (selector, statement) in STATEMENTS {
        if let Some(ids) = ids(selector) {
            tx.execute(&statement.replace("IDS", &ids), &[]).await?;
        }
    }
    if let Some(ids) = ids(|call| call.notes_until_ms > 0) {
        crate::quality::erase_notes(tx, &format!("({ids})")).await?;
    }
    for (selector, table, column) in PARTY_COLUMNS {
        let Some(ids) = ids(selector) else { continue };
        let sql = format!("SELECT DISTINCT {column} FROM {table} WHERE contact_id IN ({ids})");
        let clear = format!(
            "UPDATE {table} SET {column} = NULL WHERE contact_id IN ({ids}) AND {column} || '' = $1"
        );
        for party in tx.fetch_all::<Option<String>>(&sql, &[]).await?.into_iter().flatten() {
            if is_external_party(&party) {
                tx.execute(&clear, &[party.into()]).await?;
            }
        }
    }
    redact_webhook_events(tx, tenant, calls).await
}

/// Deletes the events of the person's own calls. The events of a call that only mentions the person
/// are still owed to the receiver, so they lose just that field.
async fn redact_webhook_events(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    calls: &[ErasedCall],
) -> Result<(), Error> {
    let (own, others): (Vec<&ErasedCall>, Vec<_>) =
        calls.iter().partition(|call| call.caller || call.number);
    let own: Vec<String> = own.iter().map(|call| columns::call_id(call.call)).collect();
    webhook_outbox::erase_calls(tx, tenant, &own).await?;
    for call in others {
        for event in
            webhook_outbox::events_of_call(tx, tenant, &columns::call_id(call.call)).await?
        {
            if let Some(body) = redacted_payload(call, event.occurred_ms, &event.body) {
                let sql = "UPDATE webhook_deliveries SET body = $1 WHERE delivery_id = $2";
                tx.execute(sql, &[body.into(), event.delivery_id.into()]).await?;
            }
        }
    }
    Ok(())
}

/// Returns a webhook payload without the erased fields, or `None` if it has none of them.
fn redacted_payload(call: &ErasedCall, occurred_ms: u64, body: &str) -> Option<String> {
    let original: Json = serde_json::from_str(body).ok()?;
    let mut payload = original.clone();
    let is_until = |until_ms| (call.from_ms..=until_ms).contains(&occurred_ms);
    for (field, value) in payload.get_mut("data")?.as_object_mut()? {
        match field.as_str() {
            "note" if is_until(call.notes_until_ms) => *value = Json::Null,
            "variables" if call.variables && is_until(call.until_ms) => *value = json!({}),
            "agent" if call.connected_party && value.as_str().is_some_and(is_external_party) => {
                *value = Json::Null;
            }
            _ => {}
        }
    }
    (payload != original).then(|| payload.to_string())
}
