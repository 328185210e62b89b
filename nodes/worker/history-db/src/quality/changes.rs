//! Answers, submits, reopens, reassigns and deletes evaluations.

use api_types::{
    TenantName,
    v1::{
        Evaluation, EvaluationAnswer, EvaluationChange, EvaluationDetails, EvaluationForm,
        EvaluationReassignment, evaluation_change::Action,
    },
};

use super::{
    Context, DRAFT, Failure, Reader, SUBMITTED, access, cleanup, conflict, creation, due_at,
    evaluation_rows, invalid, notes,
    scoring::{self, Answers, NOT_APPLICABLE},
};
use crate::{
    Error, Transaction, Value,
    columns::{name, signed},
    statement::id_list,
};

/// Makes a change, and returns the evaluation as it is afterwards, or as it was before its deletion.
pub(super) async fn apply(
    tx: &mut Transaction,
    context: Context<'_>,
    change: &EvaluationChange,
) -> Result<Evaluation, Failure> {
    let Some(action) = &change.action else {
        return Err(invalid("the worker does not support this change; upgrade the worker"));
    };
    let current = evaluation_rows::read(&mut Reader::Transaction(tx), context, change.id).await?;
    check(context, &current, action, change.base_version)?;
    let EvaluationDetails { form, answers, .. } = current.details.clone().unwrap_or_default();
    let form = form.unwrap_or_default();
    let answers: Answers = answers.into_iter().map(|it| (it.question, it.answer)).collect();
    match action {
        Action::Delete(_) => cleanup::record_deletion(tx, context.tenant, current.id, 0).await?,
        Action::DeleteNote(note) => {
            cleanup::record_deletion(tx, context.tenant, current.id, *note).await?
        }
        _ => tx.count(context.tenant, api_types::v1::journal_total::Kind::EvaluationChanges, "", 1),
    }

    match action {
        Action::Answer(new) => {
            let answers = with_answers(&form, answers, &new.answers)?;
            save_answers(tx, context.tenant, &current, &form, &answers).await?;
        }
        Action::AddNote(note) => notes::add(tx, context, &current, &form, note).await?,
        Action::DeleteNote(note_id) => notes::delete(tx, current.id, *note_id).await?,
        Action::Submit(_) => submit(tx, context, current.id, &form, &answers).await?,
        Action::Reopen(_) => {
            let set = "state = $2, submitted_at = NULL, submitted_by = NULL, passed = NULL";
            update(tx, current.id, set, vec![DRAFT.into()]).await?;
        }
        Action::Reassign(to) => reassign(tx, context, &current, to).await?,
        Action::Delete(_) => {
            cleanup::delete_evaluations(tx, &id_list(&[signed(current.id)])).await?;
            cleanup::delete_unused_forms(tx, context.tenant).await?;
            return Ok(current);
        }
    }
    evaluation_rows::read(&mut Reader::Transaction(tx), context, change.id).await
}

/// Checks that the user, the version and the state allow an action.
fn check(
    context: Context<'_>,
    current: &Evaluation,
    action: &Action,
    base_version: u32,
) -> Result<(), Failure> {
    let Evaluation { id, version, .. } = current;
    let is_submitted = current.state == SUBMITTED;
    access::require_agent(context.user, &current.agent, &current.team)?;
    // Notes are added and deleted one by one, so they cannot overwrite each other.
    if !matches!(action, Action::AddNote(_) | Action::DeleteNote(_)) && base_version != *version {
        return Err(conflict(format!(
            "evaluation {id} has changed: its version is {version}, not {base_version}; read it \
             again, and repeat the change if it is still needed"
        )));
    }
    if is_submitted || !matches!(action, Action::Reassign(_) | Action::Delete(_)) {
        access::require_evaluator(context.user, current)?;
    }
    match (action, is_submitted) {
        (Action::Reopen(_), false) => {
            Err(conflict(format!("evaluation {id} is not submitted, so it is still open")))
        }
        (Action::Reopen(_) | Action::Delete(_), true) | (_, false) => Ok(()),
        (_, true) => Err(conflict(format!("evaluation {id} is submitted; reopen it to change it"))),
    }
}

/// Returns `answers` with the new ones, which must be among the form's options.
fn with_answers(
    form: &EvaluationForm,
    mut answers: Answers,
    new: &[EvaluationAnswer],
) -> Result<Answers, Failure> {
    for (index, EvaluationAnswer { question, answer }) in new.iter().enumerate() {
        let definition = scoring::find_question(form, "answers", question)?;
        if new[..index].iter().any(|earlier| earlier.question == *question) {
            return Err(invalid(format!("answers: {question} is listed twice; answer it once")));
        }
        let options = definition.options.iter().map(|option| option.name.as_str());
        let allowed: Vec<&str> =
            options.chain(definition.allow_not_applicable.then_some(NOT_APPLICABLE)).collect();
        if answer.is_empty() {
            answers.remove(question);
        } else if allowed.contains(&answer.as_str()) {
            answers.insert(question.clone(), answer.clone());
        } else {
            return Err(invalid(format!(
                "answers: {answer:?} is not an answer to {question} (allowed: {})",
                allowed.join(", ")
            )));
        }
    }
    Ok(answers)
}

async fn save_answers(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    current: &Evaluation,
    form: &EvaluationForm,
    answers: &Answers,
) -> Result<(), Error> {
    let (scores, id) = (scoring::score(form, answers), signed(current.id));
    let mut rows = Vec::new();
    for answer in &scores.answers {
        rows.push(vec![
            ("evaluation_id", id.into()),
            ("tenant", tenant.into()),
            ("section", answer.section.into()),
            ("question", answer.question.into()),
            ("answer", answer.answer.into()),
            ("score_hundredths", answer.score.into()),
            ("critical_failure", answer.critical_failure.into()),
        ]);
    }
    tx.execute("DELETE FROM stored_evaluation_answers WHERE evaluation_id = $1", &[id.into()])
        .await?;
    tx.insert("stored_evaluation_answers", rows, "").await?;
    let values = vec![DRAFT.into(), scores.total.into(), scores.critical_failure.into()];
    update(tx, current.id, "state = $2, score_hundredths = $3, critical_failure = $4", values).await
}

async fn submit(
    tx: &mut Transaction,
    context: Context<'_>,
    id: u64,
    form: &EvaluationForm,
    answers: &Answers,
) -> Result<(), Failure> {
    let names = scoring::questions(form).map(|question| question.name.as_str());
    let missing: Vec<&str> = names.filter(|name| !answers.contains_key(*name)).collect();
    if !missing.is_empty() {
        let missing = missing.join(", ");
        return Err(conflict(format!("evaluation {id} is incomplete; first answer {missing}")));
    }
    let scores = scoring::score(form, answers);
    let Some(total) = scores.total else {
        return Err(conflict(format!(
            "evaluation {id} has no score, because every answer is {NOT_APPLICABLE}; change an \
             answer, or delete the evaluation"
        )));
    };
    let passed = !scores.critical_failure && total >= i64::from(form.pass_percent) * 100;
    let (at, by) = (Value::Time(context.now_ms), name(&context.user.name));
    let set = "state = $2, submitted_at = $3, submitted_by = $4, passed = $5";
    Ok(update(tx, id, set, vec![SUBMITTED.into(), at, by, passed.into()]).await?)
}

async fn reassign(
    tx: &mut Transaction,
    context: Context<'_>,
    current: &Evaluation,
    to: &EvaluationReassignment,
) -> Result<(), Failure> {
    let Some(evaluator) = &to.evaluator else { return Err(invalid("evaluator: it is required")) };
    access::require_assignable(evaluator, &current.agent, &current.team)?;
    if evaluator.name != current.evaluator {
        let Evaluation { contact_id, agent, form, .. } = current;
        creation::require_no_duplicate(tx, signed(*contact_id), agent, form, &evaluator.name)
            .await?;
    }
    let values = vec![name(&evaluator.name), due_at(context.now_ms, to.due_days)];
    Ok(update(tx, current.id, "evaluator = $2, due_at = COALESCE($3, due_at)", values).await?)
}

/// Sets columns and increases the version. In `set`, the values start at `$2`.
async fn update(
    tx: &mut Transaction,
    id: u64,
    set: &str,
    mut values: Vec<Value>,
) -> Result<(), Error> {
    values.insert(0, signed(id).into());
    let sql = format!(
        "UPDATE stored_evaluations SET version = version + 1, {set} WHERE evaluation_id = $1"
    );
    tx.execute(&sql, &values).await.map(drop)
}
