//! Stores what callers said to IVR flows without reaching an intent, and reports it.

use api_types::{
    TenantName,
    v1::{
        GetUnmatchedSpeechReportRequest, HistoryQueryTask, RecognitionOutcome, StepRecord,
        UnmatchedSpeechReport, UnmatchedSpeechRow, Utterance,
    },
};

use super::is_in_period;
use crate::{
    Database, Error, Transaction, Value,
    columns::{stored_name, stored_text},
    contacts::NewContact,
    statement::Statement,
    visibility::is_contact_visible,
};

/// The most utterances that are stored for one call.
const UTTERANCES_MAX: i64 = 20;

sql_row! {
    impl UnmatchedSpeechRow {
        flow: String,
        step: u32,
        text: String = "MIN(u.text)",
        count: u64 = "COUNT(*)",
        last_at_ms: u64 as Time = "MAX(u.started_at)",
        declined_intent: String as OrDefault = COMPUTED,
    }
}

/// Stores the unmatched utterances of new contacts. An answer to a request for confirmation says
/// nothing about missing phrases, so it is left out.
pub(crate) async fn insert(tx: &mut Transaction, contacts: &[NewContact<'_>]) -> Result<(), Error> {
    let stores_declined = tx.has_journal_tables();
    let mut rows = Vec::new();
    for contact in contacts {
        let unmatched = (contact.call.steps.iter())
            .flat_map(|step| unmatched(step).map(move |(it, declined)| (step, it, declined)))
            .filter(|(_, _, declined)| stores_declined || declined.is_none())
            .map(|(step, it, declined)| (step, it.text.trim(), words(&it.text), declined))
            .filter(|(_, _, words, _)| !words.is_empty());
        for (position, (step, text, words, declined)) in (1..=UTTERANCES_MAX).zip(unmatched) {
            let mut row = vec![
                ("contact_id", contact.contact_id.into()),
                ("position", position.into()),
                ("started_at", Value::Time(contact.call.offered_ms)),
                ("tenant", contact.tenant.as_ref().into()),
                ("flow", stored_name(&step.flow).into()),
                ("step", i64::from(step.step).into()),
                ("text", stored_text(text).into()),
                ("words", stored_text(&words).into()),
            ];
            if stores_declined {
                let intent = declined.map_or(Value::Null, |intent| stored_name(intent).into());
                row.push(("declined_intent", intent));
            }
            rows.push(row);
        }
    }
    tx.insert("stored_unmatched_utterances", rows, "").await
}

/// Returns a step's answers that matched nothing, and those whose intent the caller did not accept,
/// each with that intent.
fn unmatched(step: &StepRecord) -> impl Iterator<Item = (&Utterance, Option<&str>)> {
    let last_answer = step.utterances.iter().rposition(|it| !it.is_confirmation);
    let answers = step.utterances.iter().enumerate().filter(|(_, it)| !it.is_confirmation);
    answers.filter_map(move |(index, it)| {
        let is_accepted = Some(index) == last_answer && step.pressed == it.intent;
        // An unclear yes or no is not offered, and digits and slot values have no intent.
        let is_topic = !["", "yes", "no"].contains(&it.intent.as_str());
        let is_command = ["agent", "repeat"].contains(&it.intent.as_str());
        match it.outcome() {
            RecognitionOutcome::NoMatch => Some((it, None)),
            RecognitionOutcome::Uncertain if is_topic && !is_accepted => {
                Some((it, Some(it.intent.as_str())))
            }
            // A clear match is offered too if its intent has `always-confirm`.
            RecognitionOutcome::Match if is_topic && !is_command && !is_accepted => {
                Some((it, Some(it.intent.as_str())))
            }
            _ => None,
        }
    })
}

/// Returns the most frequent utterances in the contacts that the user may see.
pub(crate) async fn report(
    db: &Database,
    task: &HistoryQueryTask,
    request: &GetUnmatchedSpeechReportRequest,
) -> Result<UnmatchedSpeechReport, Error> {
    let mut statement = Statement::new(db, TenantName::new(&task.tenant));
    let mut conditions =
        vec![is_in_period(&mut statement, (task.from_ms, task.until_ms), "u.started_at")];
    if !request.flow.is_empty() {
        conditions.push(format!("u.flow = {}", statement.bind(request.flow.as_str())));
    }
    if let Some(is_visible) = is_contact_visible(&mut statement, task.visibility.as_ref()) {
        conditions.push(format!(
            "EXISTS (SELECT 1 FROM stored_contacts c
                WHERE c.contact_id = u.contact_id AND {is_visible})"
        ));
    }
    let declined = if db.has_journal_tables().await? { "MAX(u.declined_intent)" } else { "''" };
    let sql = format!(
        "SELECT u.@columns, {declined} AS declined_intent
         FROM stored_unmatched_utterances u WHERE u.tenant = $1 AND {}
         GROUP BY u.flow, u.step, u.words
         ORDER BY count DESC, last_at_ms DESC, flow, step, text LIMIT {}",
        conditions.join(" AND "),
        task.page_size
    );
    Ok(UnmatchedSpeechReport { rows: statement.fetch_all(&sql).await? })
}

/// Returns a text in lower case and without punctuation.
fn words(text: &str) -> String {
    let text = text.to_lowercase();
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}
