//! Reads an evaluation with its form, answers and notes.

use api_types::{
    TenantName,
    v1::{
        Channel, Evaluation, EvaluationDetails, ScoredAnswer, SectionScore, quality_refusal::Cause,
    },
};

use super::{
    Context, Failure, Reader, SUBMITTED, access, form_versions, notes,
    scoring::{self, Answers, percent},
};
use crate::{Error, Value, columns::signed, contacts::channels};

const RECORDING: &str = "SELECT @columns FROM stored_recordings
    WHERE tenant = $1 AND call_id = $2 AND call_started_at = $3 AND NOT is_discarded
    ORDER BY started_at LIMIT 1";

sql_row! {
    impl Evaluation {
        id: u64 = "evaluation_id",
        tenant: String,
        version: u32,
        state: String,
        call_id: String,
        contact_id: u64,
        call_started_at_ms: u64 as Time = "call_started_at",
        call_duration_ms: u64,
        agent: String,
        team: String as OrDefault,
        queue: String as OrDefault,
        form: String,
        form_version: String,
        evaluator: String as OrDefault,
        rule: String as OrDefault,
        created_at_ms: u64 as Time = "created_at",
        due_at_ms: u64 as OrDefault<Time> = "due_at",
        submitted_at_ms: u64 as OrDefault<Time> = "submitted_at",
        submitted_by: String as OrDefault,
        critical_failure: bool,
        passed: Option<bool>,
        channel: String = COMPUTED,
        ..Self::default()
    }

    pub(super) struct EvaluationRow {
        evaluation: Evaluation,
        score_hundredths: Option<i64>,
    }

    struct AnswerRow { question: String, answer: String }

    #[derive(Default)]
    struct Transcript { conversation_id: String, first_message: u32, last_message: u32 }

    #[derive(Default)]
    struct FirstRecording {
        recording_id: String,
        started_ms: u64 as Time = "started_at",
    }
}

impl EvaluationRow {
    /// Returns the evaluation as it is at a time, without its details.
    pub(super) fn into_evaluation(self, now_ms: u64) -> Evaluation {
        let Self { evaluation, score_hundredths } = self;
        let overdue = evaluation.state != SUBMITTED && (1..now_ms).contains(&evaluation.due_at_ms);
        Evaluation { overdue, score: score_hundredths.map(percent), ..evaluation }
    }
}

/// Reads an evaluation that the user may see, with its details.
pub(super) async fn read(
    reader: &mut Reader<'_>,
    context: Context<'_>,
    id: u64,
) -> Result<Evaluation, Failure> {
    let sql = format!(
        "SELECT @columns, {} AS channel FROM stored_evaluations e
        WHERE evaluation_id = $1 AND tenant = $2",
        channels::name_in("e", context.has_channels)
    );
    let key = [signed(id).into(), context.tenant.into()];
    let row = reader.fetch_all::<EvaluationRow>(&sql, &key).await?.pop();
    let found = row.map(|row| row.into_evaluation(context.now_ms));
    let Some(evaluation) = found.filter(|found| access::sees(context.user, found)) else {
        let message = format!(
            "the tenant {} has no evaluation {id} that you may see; `cordctl evaluation list` \
             shows the IDs",
            context.tenant.display_name()
        );
        return Err(Failure::Refused(Cause::NotFound, message));
    };
    let details = Some(read_details(reader, context.tenant, &evaluation).await?);
    Ok(Evaluation { details, ..evaluation })
}

async fn read_details(
    reader: &mut Reader<'_>,
    tenant: TenantName<&str>,
    evaluation: &Evaluation,
) -> Result<EvaluationDetails, Error> {
    let Evaluation { call_id, call_started_at_ms, .. } = evaluation;
    let form = form_versions::read(reader, tenant, &evaluation.form_version).await?;
    let sql = "SELECT @columns FROM stored_evaluation_answers WHERE evaluation_id = $1";
    let rows: Vec<AnswerRow> = reader.fetch_all(sql, &[signed(evaluation.id).into()]).await?;
    let answers: Answers = rows.into_iter().map(|row| (row.question, row.answer)).collect();
    let notes = notes::read(reader, evaluation.id).await?;
    let call = [tenant.into(), call_id.as_str().into(), Value::Time(*call_started_at_ms)];
    let recording: FirstRecording =
        reader.fetch_all(RECORDING, &call).await?.pop().unwrap_or_default();
    let mut transcript = Transcript::default();
    if evaluation.channel != Channel::Voice.word() {
        let sql = "SELECT @columns FROM stored_contacts WHERE contact_id = $1";
        let key = [signed(evaluation.contact_id).into()];
        transcript = reader.fetch_all(sql, &key).await?.pop().unwrap_or_default();
    }

    let scores = scoring::score(&form, &answers);
    let answers = scores.answers.iter().map(|answer| ScoredAnswer {
        question: answer.question.to_owned(),
        answer: answer.answer.to_owned(),
        score: answer.score.map(percent),
        critical_failure: answer.critical_failure,
    });
    let sections = scores
        .sections
        .iter()
        .map(|(name, score)| SectionScore { name: (*name).to_owned(), score: score.map(percent) });
    Ok(EvaluationDetails {
        answers: answers.collect(),
        sections: sections.collect(),
        form: Some(form),
        notes,
        recording_id: recording.recording_id,
        recording_offset_ms: recording.started_ms.saturating_sub(*call_started_at_ms),
        conversation_id: transcript.conversation_id,
        first_message: transcript.first_message,
        last_message: transcript.last_message,
    })
}
