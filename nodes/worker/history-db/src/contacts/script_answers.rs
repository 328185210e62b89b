//! Stores and reads the answers to the fields of call scripts.

use api_types::v1::{AnswerFormat, ContactRecord, Record, ScriptAnswer, record::Kind};

use crate::{
    Database, Error, Transaction, Value,
    columns::{self, name, signed, text},
};

sql_row! {
    struct AnswerRow {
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

/// Returns the latest answer to each field of a contact, oldest first.
pub(crate) async fn of_contact(
    db: &Database,
    contact: &ContactRecord,
) -> Result<Vec<ScriptAnswer>, Error> {
    if !db.has_journal_tables().await? {
        return Ok(Vec::new());
    }
    let sql = "SELECT @columns FROM script_answers
        WHERE tenant = $1 AND call_id = $2 AND contact_id = $3 ORDER BY set_at, field";
    let id = Value::Int(signed(contact.contact_id));
    let params = [contact.tenant.as_str().into(), contact.call_id.as_str().into(), id];
    let rows: Vec<AnswerRow> = db.fetch_all(sql, &params).await?;

    let answer = |AnswerRow { field, value, label, format, agent, set_at_ms }| {
        let format = AnswerFormat::WORDS.iter().find(|known| known.word == format);
        ScriptAnswer {
            field,
            value,
            label,
            format: format.map_or(0, |it| it.value),
            agent,
            set_at_ms,
        }
    };
    Ok(rows.into_iter().map(answer).collect())
}
