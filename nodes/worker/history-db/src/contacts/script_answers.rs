//! Stores and reads the answers to the fields of call scripts.

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    v1::{AnswerFormat, ContactRecord, Record, ScriptAnswer, record::Kind},
};

use crate::{
    Database, Error, Transaction, Value,
    columns::{self, name, signed, text},
    statement::key_equals,
};

sql_row! {
    struct AnswerRow {
        contact_id: u64,
        field: String,
        value: String,
        label: String as OrDefault,
        format: String as OrDefault,
        agent: String as OrDefault,
        set_at_ms: u64 as Time = "set_at",
    }
}

/// Inserts the new answers. A record repeats its call's earlier answers, and a duplicate changes
/// nothing, so it cannot bring back an erased value.
pub(crate) async fn insert(tx: &mut Transaction, records: &[Record]) -> Result<(), Error> {
    let mut rows = Vec::new();
    for record in records {
        let Some(Kind::Result(set)) = &record.kind else { continue };
        for answer in &set.answers {
            rows.push(vec![
                ("tenant", columns::tenant(record).into()),
                ("call_id", columns::call_id(set.call).into()),
                ("field", columns::stored_name(&answer.field).into()),
                ("set_at", Value::Time(columns::stored_ms(answer.set_at_ms))),
                ("label", text(&answer.label)),
                ("format", name(answer.format().word())),
                ("value", text(&answer.value)),
                ("agent", name(&answer.agent)),
            ]);
        }
    }
    if rows.is_empty() || !tx.has_journal_tables() {
        return Ok(());
    }
    tx.insert("stored_script_answers", rows, "ON CONFLICT DO NOTHING").await
}

/// Fills in the latest answer to each field of contacts, oldest first.
pub(crate) async fn add_answers(
    db: &Database,
    contacts: &mut [ContactRecord],
) -> Result<(), Error> {
    if !db.has_journal_tables().await? {
        return Ok(());
    }
    let sql = format!(
        "SELECT @columns FROM script_answers WHERE tenant = $1 AND {} AND contact_id = $3
        ORDER BY call_id",
        key_equals(db.dialect(), "call_id", "$2")
    );
    let key = |contact: &ContactRecord| {
        let id = Value::Int(signed(contact.contact_id));
        vec![TenantName::new(&contact.tenant).into(), contact.call_id.as_str().into(), id]
    };
    let keys = contacts.iter().map(key).collect();
    let mut rows: Vec<AnswerRow> = db.fetch_each(&sql, keys).await?;
    rows.sort_by(|a, b| (a.set_at_ms, &a.field).cmp(&(b.set_at_ms, &b.field)));

    let mut answers = BTreeMap::<u64, Vec<ScriptAnswer>>::new();
    for AnswerRow { contact_id, field, value, label, format, agent, set_at_ms } in rows {
        let format = AnswerFormat::WORDS.iter().find(|known| known.word == format);
        let format = format.map_or(0, |it| it.value);
        let answer = ScriptAnswer { field, value, label, format, agent, set_at_ms };
        answers.entry(contact_id).or_default().push(answer);
    }
    for contact in contacts {
        contact.script_answers = answers.remove(&contact.contact_id).unwrap_or_default();
    }
    Ok(())
}
