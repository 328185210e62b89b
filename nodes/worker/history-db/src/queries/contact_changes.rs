//! Reads the change feed of contacts.
//!
//! A cursor names the position and the time of the last change that its client has read. After a
//! rewind, that position is empty or has a change of another time, so the cursor is refused
//! (ADR 0130).

use std::collections::{BTreeMap, BTreeSet};

use api_types::{
    TenantName,
    v1::{
        ContactChange, ContactRecord, ContactSurvey, HistoryPagePosition, HistoryQueryTask,
        ListContactChangesResponse,
    },
};

use super::{
    contact_notes, contact_search::later_columns, contact_variables, cut_page, not_migrated,
    rows_that_fit, tenant_of,
};
use crate::{
    Database, Error, Value,
    columns::signed,
    contacts::{channels, script_answers},
    erased_calls::erased_contacts,
    statement::{Statement, id_list},
    transcript_queries::contact_speech,
    visibility::is_contact_visible,
};

sql_row! {
    struct ChangeRow {
        position: u64,
        contact_id: u64,
        changed_ms: u64 as Time = "changed_at",
    }

    struct SurveyRow { contact_id: u64, survey: ContactSurvey }
}

impl ChangeRow {
    fn cursor(&self) -> HistoryPagePosition {
        HistoryPagePosition {
            change_position: self.position,
            started_ms: self.changed_ms,
            ..HistoryPagePosition::default()
        }
    }
}

/// Returns a page and the cursor after it, or nothing if the database lacks the cursor's change.
pub(super) async fn run(
    db: &Database,
    task: &HistoryQueryTask,
) -> Result<(Option<ListContactChangesResponse>, Option<HistoryPagePosition>), Error> {
    if !db.has_journal_tables().await? {
        return Err(not_migrated("the change feed"));
    }
    let cursor = match &task.after {
        Some(cursor) => cursor.clone(),
        None => {
            db.require_backfill(tenant_of(task), task.from_ms).await?;
            cursor_before(db, tenant_of(task), task.from_ms).await?
        }
    };
    let Some(mut rows) = rows_after(db, task, &cursor).await? else { return Ok((None, None)) };
    let mut has_more = cut_page(&mut rows, task).is_some();

    let mut contacts = visible_contacts(db, task, &rows).await?;
    add_details(db, &mut contacts).await?;
    let erased = erased_contacts(db, &contacts).await?;
    let mut contacts: BTreeMap<u64, ContactRecord> =
        contacts.into_iter().map(|contact| (contact.contact_id, contact)).collect();

    // Each row has an entry, which is empty if its contact has expired, is not wanted or came earlier.
    let change = |row: &ChangeRow| ContactChange {
        changed_at_ms: row.changed_ms,
        erased: erased.contains(&row.contact_id),
        contact: contacts.remove(&row.contact_id),
    };
    let mut changes: Vec<ContactChange> = rows.iter().map(change).collect();
    let count = rows_that_fit(&changes);
    has_more |= count < rows.len();
    rows.truncate(count);
    changes.truncate(count);
    changes.retain(|change| change.contact.is_some());

    let page = ListContactChangesResponse { changes, next_cursor: String::new(), has_more };
    Ok((Some(page), Some(rows.last().map_or(cursor, ChangeRow::cursor))))
}

/// Returns the cursor of the last change before a time. Position 0 is the start of the feed.
async fn cursor_before(
    db: &Database,
    tenant: TenantName<&str>,
    time_ms: u64,
) -> Result<HistoryPagePosition, Error> {
    let sql = "SELECT @columns FROM contact_changes WHERE tenant = $1 AND changed_at < $2
        ORDER BY changed_at DESC, position DESC LIMIT 1";
    let key = vec![tenant.into(), Value::Time(time_ms)];
    let rows: Vec<ChangeRow> = db.fetch_each(sql, vec![key]).await?;
    Ok(rows.first().map(ChangeRow::cursor).unwrap_or_default())
}

/// Returns a page of changes and one more. One statement reads them together with the cursor's own
/// change, so that no rewind can come between the check and the page.
async fn rows_after(
    db: &Database,
    task: &HistoryQueryTask,
    cursor: &HistoryPagePosition,
) -> Result<Option<Vec<ChangeRow>>, Error> {
    let sql = format!(
        "SELECT @columns FROM contact_changes WHERE tenant = $1 AND position >= $2
        ORDER BY position LIMIT {}",
        u64::from(task.page_size) + 2
    );
    let key = vec![tenant_of(task).into(), signed(cursor.change_position).into()];
    let mut rows: Vec<ChangeRow> = db.fetch_each(&sql, vec![key]).await?;
    rows.sort_unstable_by_key(|row| row.position);

    if cursor.change_position == 0 {
        return Ok(Some(rows));
    }
    let is_valid = rows.first().is_some_and(|first| first.cursor() == *cursor);
    Ok(is_valid.then(|| rows.split_off(1)))
}

async fn visible_contacts(
    db: &Database,
    task: &HistoryQueryTask,
    rows: &[ChangeRow],
) -> Result<Vec<ContactRecord>, Error> {
    let ids: BTreeSet<i64> = rows.iter().map(|row| signed(row.contact_id)).collect();
    let mut statement = Statement::new(db, tenant_of(task));
    // The concatenation and `IS TRUE` keep the planner from choosing an index other than the key.
    let mut conditions = vec!["c.tenant || '' = $1".to_owned()];
    conditions.push(format!("({}) IS TRUE", channels::is_selected("c", task.channel(), true)));
    conditions.extend(is_contact_visible(&mut statement, task.visibility.as_ref()));
    let sql = format!(
        "SELECT c.@columns, {} FROM stored_contacts c WHERE {} AND c.contact_id = {}",
        later_columns(db.schema_version().await?),
        conditions.join(" AND "),
        statement.key_placeholder()
    );
    statement.fetch_each(&sql, ids.into_iter().map(Value::from)).await
}

/// Adds what a CRM logs with a call, so that a sync needs no further request.
async fn add_details(db: &Database, contacts: &mut [ContactRecord]) -> Result<(), Error> {
    if contacts.is_empty() {
        return Ok(());
    }
    contact_variables::add_variables(db, contacts).await?;
    contact_notes::add_notes(db, contacts).await?;
    contact_speech::add_categories(db, contacts).await?;
    script_answers::add_answers(db, contacts).await?;

    let ids: Vec<i64> = contacts.iter().map(|contact| signed(contact.contact_id)).collect();
    let sql = format!(
        "SELECT @columns FROM stored_surveys WHERE contact_id IN {} ORDER BY contact_id, position",
        id_list(&ids)
    );
    let mut surveys = BTreeMap::<u64, Vec<ContactSurvey>>::new();
    for row in db.fetch_all::<SurveyRow>(&sql, &[]).await? {
        surveys.entry(row.contact_id).or_default().push(row.survey);
    }
    for contact in contacts {
        contact.surveys = surveys.remove(&contact.contact_id).unwrap_or_default();
    }
    Ok(())
}
