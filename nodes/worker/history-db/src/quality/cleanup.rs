//! Deletes evaluations and their notes, for users, retention and erasure. The transaction must hold
//! the tenant's lock, and each `ids` is SQL for the right of `IN`.

use api_types::{
    TenantName,
    v1::{JournalEvaluation, journal_change::Kind},
};

use crate::{Error, Transaction, row::Time, statement::id_list};

/// Deletes the evaluations of contacts.
pub(crate) async fn delete_for_contacts(tx: &mut Transaction, ids: &str) -> Result<(), Error> {
    delete_evaluations(tx, &evaluations_of(ids)).await
}

/// Deletes the notes in the evaluations of contacts. Their scores contain nothing about the caller.
pub(crate) async fn erase_notes(tx: &mut Transaction, ids: &str) -> Result<(), Error> {
    let evaluations = evaluations_of(ids);
    let sql = format!("DELETE FROM stored_evaluation_notes WHERE evaluation_id IN {evaluations}");
    tx.execute(&sql, &[]).await.map(drop)
}

/// Deletes the versions of forms that no evaluation uses any more.
pub(crate) async fn delete_unused_forms(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
) -> Result<(), Error> {
    let sql = "DELETE FROM evaluation_form_versions WHERE tenant = $1 AND NOT EXISTS (
        SELECT 1 FROM stored_evaluations e
        WHERE e.form_version = evaluation_form_versions.form_version AND e.tenant = $1)";
    tx.execute(sql, &[tenant.into()]).await.map(drop)
}

pub(super) async fn delete_evaluations(tx: &mut Transaction, ids: &str) -> Result<(), Error> {
    for table in ["stored_evaluation_notes", "stored_evaluation_answers", "stored_evaluations"] {
        tx.execute(&format!("DELETE FROM {table} WHERE evaluation_id IN {ids}"), &[]).await?;
    }
    Ok(())
}

/// Adds the deletion of an evaluation, or of one of its notes, to the journal.
pub(super) async fn record_deletion(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    evaluation: u64,
    note: u64,
) -> Result<(), Error> {
    if let Some(created_ms) = creation_time(tx, tenant, evaluation).await? {
        tx.record(
            tenant,
            Kind::EvaluationDeleted(JournalEvaluation { evaluation, created_ms, note }),
        );
    }
    Ok(())
}

/// Applies a deletion from the journal again.
pub(crate) async fn replay_deletion(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    deleted: &JournalEvaluation,
) -> Result<(), Error> {
    let id = deleted.evaluation.cast_signed();
    if creation_time(tx, tenant, deleted.evaluation).await? != Some(deleted.created_ms) {
        Ok(())
    } else if deleted.note == 0 {
        delete_evaluations(tx, &id_list(&[id])).await
    } else {
        let sql = "DELETE FROM stored_evaluation_notes WHERE evaluation_id = $1 AND note_id = $2";
        tx.execute(sql, &[id.into(), deleted.note.cast_signed().into()]).await.map(drop)
    }
}

async fn creation_time(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    id: u64,
) -> Result<Option<u64>, Error> {
    let sql = "SELECT created_at FROM stored_evaluations WHERE evaluation_id = $1 AND tenant = $2";
    let key = [id.cast_signed().into(), tenant.into()];
    Ok(tx.fetch_optional(sql, &key).await?.map(|Time(ms)| ms))
}

fn evaluations_of(ids: &str) -> String {
    format!("(SELECT evaluation_id FROM stored_evaluations WHERE contact_id IN {ids})")
}
