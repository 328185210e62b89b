//! Reads one contact with its timeline, legs, dispositions, survey answers, variables and speech analytics.

use std::collections::HashMap;

use api_types::v1::{
    ContactDisposition, ContactRecord, ContactSegment, ContactSurvey, GetContactRequest,
    HistoryQueryTask,
};

use super::{contact_search::later_columns, tenant_of};
use crate::{
    Database, Error, Value, columns::signed, statement::Statement,
    transcript_queries::contact_speech, visibility::is_contact_visible,
};

const SEGMENTS: &str =
    "SELECT @columns FROM stored_segments WHERE contact_id = $1 ORDER BY position";

/// Schema version 1 has no announcements.
const BASE_SCHEMA_SEGMENTS: &str = "SELECT @columns FROM (
        SELECT position, kind, started_at, ended_at, duration_ms, queue, agent, target, result,
            NULL AS announced_wait_ms, NULL AS announced_after_ms
        FROM stored_segments WHERE contact_id = $1) s
    ORDER BY position";

const SURVEYS: &str = "SELECT @columns FROM stored_surveys WHERE contact_id = $1
    ORDER BY position";

/// Selects the latest dispositions of the contact that started at `$3`. Those of a later contact
/// with the same call ID are left out.
const DISPOSITIONS: &str = "SELECT @columns FROM stored_dispositions d
    WHERE tenant = $1 AND call_id = $2 AND set_at >= $3 AND NOT EXISTS (
        SELECT 1 FROM stored_contacts later WHERE later.tenant = $1 AND later.call_id = $2
            AND later.started_at > $3 AND later.started_at <= d.set_at)
    ORDER BY set_at DESC, agent LIMIT 100";

sql_row! {
    struct ContactRow {
        contact: ContactRecord,
        variables: HashMap<String, String> as OrDefault<JsonText>,
    }

    impl ContactSegment {
        kind: String,
        started_at_ms: u64 as Time = "started_at",
        ended_at_ms: u64 as Time = "ended_at",
        duration_ms: u64,
        queue: String as OrDefault,
        agent: String as OrDefault,
        target: String as OrDefault,
        result: String as OrDefault,
        announced_wait_ms: u64 as OrDefault,
        announced_after_ms: u64 as OrDefault,
    }

    impl ContactSurvey {
        queue: String as OrDefault,
        agent: String as OrDefault,
        score: u32,
        answered_at_ms: u64 as Time = "answered_at",
    }

    impl ContactDisposition {
        agent: String,
        disposition: String as OrDefault,
        note: String as OrDefault,
        set_at_ms: u64 as Time = "set_at",
    }
}

pub(super) async fn run(
    db: &Database,
    task: &HistoryQueryTask,
    request: &GetContactRequest,
) -> Result<Option<ContactRecord>, Error> {
    let is_schema_current = db.has_journal_tables().await?;
    let later = later_columns(db.schema_version().await?);
    let mut statement = Statement::new(db, tenant_of(task));
    let call_id = statement.bind(request.call_id.as_str());
    let mut conditions = vec![format!("c.tenant = $1 AND c.call_id = {call_id}")];
    if request.contact_id != 0 {
        conditions.push(format!("c.contact_id = {}", statement.bind(signed(request.contact_id))));
    }
    conditions.extend(is_contact_visible(&mut statement, task.visibility.as_ref()));
    let sql = format!(
        "SELECT c.@columns, {later} FROM stored_contacts c WHERE {}
        ORDER BY c.started_at DESC LIMIT 1",
        conditions.join(" AND ")
    );
    let Some(ContactRow { mut contact, variables }) = statement.fetch_all(&sql).await?.pop() else {
        return Ok(None);
    };
    contact_speech::add_categories(db, std::slice::from_mut(&mut contact)).await?;
    contact.conversation = contact_speech::conversation(db, &contact).await?;
    crate::contacts::script_answers::add_answers(db, std::slice::from_mut(&mut contact)).await?;
    let id = [Value::Int(signed(contact.contact_id))];
    let call = [
        tenant_of(task).into(),
        contact.call_id.as_str().into(),
        Value::Time(contact.started_at_ms),
    ];
    let segments_sql = if is_schema_current { SEGMENTS } else { BASE_SCHEMA_SEGMENTS };
    let segments = db.fetch_all(segments_sql, &id).await?;
    contact.legs = crate::call_legs::of_call(db, &call).await?;
    let surveys = db.fetch_all(SURVEYS, &id).await?;
    let mut dispositions = db.fetch_all(DISPOSITIONS, &call).await?;
    dispositions.reverse();
    let sms_messages = crate::sms::messages_of_call(db, tenant_of(task), &contact.call_id).await?;
    Ok(Some(ContactRecord { segments, surveys, sms_messages, dispositions, variables, ..contact }))
}
