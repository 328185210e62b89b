//! Deletes messages after the retention period, and erases them for `cordctl forget`.

use api_types::{TenantName, v1::ErasedCall};

use crate::{
    Error, Transaction, Value, columns, database::transaction::ROWS_PER_STEP, statement::id_list,
    webhook_outbox,
};

sql_row! {
    struct ErasedMessage {
        id: u64 as Hex = "message_id",
        position: i64,
        number: String as OrDefault,
    }
}

/// Deletes some of a tenant's messages from before a time, and returns their number.
pub(crate) async fn expire(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    before_ms: u64,
) -> Result<u64, Error> {
    let sql = format!(
        "SELECT position FROM sms_messages WHERE tenant = $1 AND created_at < $2
         ORDER BY created_at LIMIT {ROWS_PER_STEP}"
    );
    let positions: Vec<i64> = tx.fetch_all(&sql, &[tenant.into(), Value::Time(before_ms)]).await?;
    if positions.is_empty() {
        return Ok(0);
    }
    let selected = format!("position IN {}", id_list(&positions));
    tx.execute(&format!("DELETE FROM sms_segments WHERE {selected}"), &[]).await?;
    tx.execute(&format!("DELETE FROM sms_messages WHERE {selected}"), &[]).await
}

/// Erases messages, and stops those that have not been sent. A search reports each message as a call
/// with the message's ID: with `caller` if it is the person's own, or with only `variables` if it
/// mentions the person.
pub(crate) async fn erase(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    calls: &[ErasedCall],
) -> Result<(), Error> {
    let key = |call: &ErasedCall| vec![Value::from(tenant), columns::call_id(call.call).into()];
    let sql = "SELECT @columns FROM sms_messages WHERE tenant = $1 AND message_id = $2";
    let mut erased = Vec::new();
    for row in tx.fetch_each::<ErasedMessage>(sql, calls.iter().map(key).collect()).await? {
        let position = [Value::from(row.position)];
        let sql = "UPDATE sms_messages SET state = 'failed', error = 'the message was erased'
            WHERE position = $1 AND state IN ('new', 'queued')";
        tx.execute(sql, &position).await?;
        let sql = "UPDATE sms_messages SET text = NULL, variables = NULL WHERE position = $1";
        tx.execute(sql, &position).await?;
        if calls.iter().any(|call| call.call == row.id && (call.caller || call.number)) {
            let sql = "DELETE FROM sms_inbound_parts WHERE tenant = $1 AND number = $2";
            tx.execute(sql, &[tenant.into(), row.number.into()]).await?;
            tx.execute("UPDATE sms_messages SET number = NULL WHERE position = $1", &position)
                .await?;
            // Without its number, a possible opt-out can no longer be decided.
            if tx.has_journal_tables() {
                let sql = "UPDATE sms_messages SET review = NULL
                    WHERE position = $1 AND review = 'pending'";
                tx.execute(sql, &position).await?;
            }
        }
        erased.push(columns::call_id(row.id));
    }
    if !erased.is_empty() {
        webhook_outbox::erase_calls(tx, tenant, &erased).await?;
    }
    Ok(())
}
