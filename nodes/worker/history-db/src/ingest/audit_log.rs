//! Stores the directory's audit records.

use api_types::v1::{Record, record::Kind};

use crate::{
    Error, Transaction, Value,
    columns::{self, name, signed, text},
    value::to_hex,
};

pub(super) async fn insert(
    tx: &mut Transaction,
    cluster: &str,
    records: &[Record],
) -> Result<(), Error> {
    let mut rows = Vec::new();
    for record in records {
        let Some(Kind::Audit(entry)) = &record.kind else { continue };
        let change = entry.what.clone().unwrap_or_default();
        rows.push(vec![
            ("cluster", cluster.into()),
            ("number", signed(entry.number).into()),
            ("at", Value::Time(entry.at_ms)),
            ("who", name(&change.who)),
            ("role", name(&change.role)),
            ("method", name(&change.method)),
            ("subject", text(&change.subject)),
            ("outcome", text(&change.outcome)),
            ("request_number", (change.of != 0).then(|| signed(change.of)).into()),
            ("client_address", name(&change.from)),
            ("hash", columns::stored_name(&to_hex(&entry.hash)).into()),
            ("previous_hash", name(&to_hex(&entry.before))),
        ]);
    }
    tx.insert("stored_audit_log", rows, "ON CONFLICT DO NOTHING").await
}
