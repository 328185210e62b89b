//! Reads, adds and deletes the notes of an evaluation.

use api_types::v1::{Evaluation, EvaluationForm, EvaluationNote, quality_refusal::Cause};

use super::{Context, DRAFT, Failure, Reader, conflict, invalid, scoring};
use crate::{
    Error, Transaction, Value,
    columns::{name, signed},
};

/// The maximum number of notes in one evaluation.
const NOTES_MAX: usize = 200;

/// Finds an erasure that rules out new notes: for good if the call was the person's own, and
/// otherwise for as long as an evaluator may still have been writing one.
const ERASURE: &str = "SELECT 1 FROM erased_calls WHERE call_id = $1 AND tenant = $2
    AND $3 BETWEEN from_ms AND until_ms AND (caller OR number OR notes_until_ms >= $4)";

sql_row! {
    impl EvaluationNote {
        id: u64 = "note_id",
        offset_ms: Option<u64>,
        question: String as OrDefault,
        text: String = "note",
        author: String as OrDefault,
        created_at_ms: u64 as Time = "created_at",
    }
}

pub(super) async fn read(reader: &mut Reader<'_>, id: u64) -> Result<Vec<EvaluationNote>, Error> {
    let sql = "SELECT @columns FROM stored_evaluation_notes WHERE evaluation_id = $1
        ORDER BY offset_ms NULLS LAST, note_id";
    reader.fetch_all(sql, &[signed(id).into()]).await
}

/// Adds a note, unless the user has already added the same one.
pub(super) async fn add(
    tx: &mut Transaction,
    context: Context<'_>,
    evaluation: &Evaluation,
    form: &EvaluationForm,
    note: &EvaluationNote,
) -> Result<(), Failure> {
    let Evaluation { id, call_id, call_duration_ms, .. } = evaluation;
    if !note.question.is_empty() {
        scoring::find_question(form, "question", &note.question)?;
    }
    if note.offset_ms.is_some_and(|offset_ms| offset_ms > *call_duration_ms) {
        return Err(invalid(format!(
            "offset_ms: the position is after the end of the call, which lasted \
             {call_duration_ms} ms"
        )));
    }
    let existing = evaluation.details.as_ref().map_or(&[][..], |details| &details.notes);
    if existing.iter().any(|other| {
        (&other.author, &other.question, &other.text, other.offset_ms)
            == (&context.user.name, &note.question, &note.text, note.offset_ms)
    }) {
        return Ok(());
    }
    if existing.len() >= NOTES_MAX {
        return Err(conflict(format!(
            "evaluation {id} has the maximum of {NOTES_MAX} notes; delete one first"
        )));
    }
    let (started, now) = (signed(evaluation.call_started_at_ms), signed(context.now_ms));
    let call = [call_id.as_str().into(), context.tenant.into(), started.into(), now.into()];
    if !tx.query(ERASURE, &call).await?.is_empty() {
        return Err(conflict(
            "this call's personal data was erased, so it takes no notes; you can still score it",
        ));
    }
    let row = vec![
        ("evaluation_id", signed(*id).into()),
        ("tenant", context.tenant.into()),
        ("offset_ms", note.offset_ms.map(signed).into()),
        ("question", name(&note.question)),
        ("note", note.text.as_str().into()),
        ("author", name(&context.user.name)),
        ("created_at", Value::Time(context.now_ms)),
    ];
    tx.insert("stored_evaluation_notes", vec![row], "").await?;
    let begin = "UPDATE stored_evaluations SET state = $2 WHERE evaluation_id = $1";
    tx.execute(begin, &[signed(*id).into(), DRAFT.into()]).await?;
    Ok(())
}

pub(super) async fn delete(tx: &mut Transaction, id: u64, note_id: u64) -> Result<(), Failure> {
    let sql = "DELETE FROM stored_evaluation_notes WHERE note_id = $1 AND evaluation_id = $2";
    if tx.execute(sql, &[signed(note_id).into(), signed(id).into()]).await? == 0 {
        let message = format!(
            "evaluation {id} has no note {note_id}; `cordctl evaluation show {id}` lists its notes"
        );
        return Err(Failure::Refused(Cause::NotFound, message));
    }
    Ok(())
}
