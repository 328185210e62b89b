//! Implements the subcommands of `cordctl evaluation` that change an existing evaluation.

use clap::{Args, Subcommand};
use proto::v1::{
    AddEvaluationNoteRequest, AnswerEvaluationRequest, DeleteEvaluationNoteRequest,
    DeleteEvaluationRequest, EvaluationAnswer, ReassignEvaluationRequest, ReopenEvaluationRequest,
    SubmitEvaluationRequest, quality_client::QualityClient,
};

use super::{
    evaluation_views::{detail_json, summary},
    get,
};
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    commands::confirmation_prompt,
    output_rendering::OutputRenderer,
    time_formats::{parse_digits, parse_duration_ms},
};

#[derive(Debug, Subcommand)]
pub(crate) enum EvaluationChange {
    /// Save answers as a draft. The other questions keep their answers.
    Answer {
        #[command(flatten)]
        target: VersionedId,
        /// A question and the name of one of its options, or `n/a`. `QUESTION=` removes the answer.
        #[arg(required = true, value_name = "QUESTION=ANSWER", value_parser = parse_answer)]
        answers: Vec<EvaluationAnswer>,
    },
    /// Add a note about the call, a moment in it or a question.
    Note {
        /// ID of the evaluation.
        id: u64,
        /// Text of the note.
        text: String,
        /// Time since the start of the call, such as `1:35` or `95s`.
        #[arg(long, value_name = "POSITION", value_parser = parse_position)]
        at: Option<u64>,
        /// Position in the call's recording, in the same formats as --at.
        #[arg(long, value_name = "POSITION", value_parser = parse_position, conflicts_with = "at")]
        at_recording: Option<u64>,
        /// Name of the question that the note is about.
        #[arg(long)]
        question: Option<String>,
    },
    /// Delete a note.
    DeleteNote {
        /// ID of the evaluation.
        id: u64,
        /// ID of the note, as `cordctl evaluation show` lists it.
        note: u64,
    },
    /// Submit a complete evaluation. The agent can then see it, and reports count it.
    Submit(VersionedId),
    /// Turn a submitted evaluation back into a draft, so that it can be corrected.
    Reopen(VersionedId),
    /// Give an evaluation to another evaluator. Its answers and notes are kept.
    Reassign {
        #[command(flatten)]
        target: VersionedId,
        /// Supervisor or admin who takes over.
        evaluator: String,
        /// Number of days from now until the evaluation is due. By default, the due date is kept.
        #[arg(long, value_name = "N")]
        due_days: Option<u32>,
    },
    /// Delete an evaluation with its answers and notes.
    Delete {
        #[command(flatten)]
        target: VersionedId,
        /// Do not ask for confirmation.
        #[arg(long, short)]
        yes: bool,
    },
}

#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct VersionedId {
    /// ID of the evaluation.
    id: u64,
    /// Fail unless the evaluation still has this version, as `cordctl evaluation show` printed it.
    /// The default is its current version.
    #[arg(long, value_name = "N")]
    base_version: Option<u32>,
}

pub(super) async fn run(
    change: EvaluationChange,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (name, id, done) = change.describe();
    let (what, by) = (&format!("evaluation {name} {id}"), current_user());
    let evaluation = match change {
        EvaluationChange::Answer { target, answers } => {
            let base_version = target.version(what, cluster).await?;
            let request = AnswerEvaluationRequest { id, base_version, answers, by };
            cluster.send(what, request, QualityClient::answer_evaluation).await
        }
        EvaluationChange::Note { text, at, at_recording, question, .. } => {
            let offset_ms = match at_recording {
                Some(ms) => Some(ms.saturating_add(recording_offset_ms(what, id, cluster).await?)),
                None => at,
            };
            let question = question.unwrap_or_default();
            let request = AddEvaluationNoteRequest { id, text, offset_ms, question, by };
            cluster.send_change(what, request, QualityClient::add_evaluation_note).await
        }
        EvaluationChange::DeleteNote { note, .. } => {
            let request = DeleteEvaluationNoteRequest { id, note_id: note, by };
            cluster.send_change(what, request, QualityClient::delete_evaluation_note).await
        }
        EvaluationChange::Submit(target) => {
            let base_version = target.version(what, cluster).await?;
            let request = SubmitEvaluationRequest { id, base_version, by };
            cluster.send_change(what, request, QualityClient::submit_evaluation).await
        }
        EvaluationChange::Reopen(target) => {
            let base_version = target.version(what, cluster).await?;
            let request = ReopenEvaluationRequest { id, base_version, by };
            cluster.send_change(what, request, QualityClient::reopen_evaluation).await
        }
        EvaluationChange::Reassign { target, evaluator, due_days } => {
            let (base_version, due_days) =
                (target.version(what, cluster).await?, due_days.unwrap_or(0));
            let request = ReassignEvaluationRequest { id, base_version, evaluator, due_days, by };
            cluster.send(what, request, QualityClient::reassign_evaluation).await
        }
        EvaluationChange::Delete { target, yes } => {
            let base_version = target.version(what, cluster).await?;
            if !yes {
                confirm_deletion(what, id)?;
            }
            let request = DeleteEvaluationRequest { id, base_version, by };
            cluster.send_change(what, request, QualityClient::delete_evaluation).await
        }
    }?;
    let line = format!("{done} evaluation {id}: {}", summary(&evaluation));
    output.show(&detail_json(&evaluation), |page| page.line(line))
}

impl EvaluationChange {
    /// Returns the subcommand's name, the evaluation's ID and the words that report success.
    const fn describe(&self) -> (&'static str, u64, &'static str) {
        match self {
            Self::Answer { target, .. } => ("answer", target.id, "saved"),
            Self::Note { id, .. } => ("note", *id, "added the note to"),
            Self::DeleteNote { id, .. } => ("delete-note", *id, "deleted the note from"),
            Self::Submit(target) => ("submit", target.id, "submitted"),
            Self::Reopen(target) => ("reopen", target.id, "reopened"),
            Self::Reassign { target, .. } => ("reassign", target.id, "reassigned"),
            Self::Delete { target, .. } => ("delete", target.id, "deleted"),
        }
    }
}

impl VersionedId {
    async fn version(self, what: &str, cluster: &mut ClusterConnection) -> Result<u32, CliError> {
        match self.base_version {
            Some(version) => Ok(version),
            None => Ok(get(what, self.id, cluster).await?.version),
        }
    }
}

async fn recording_offset_ms(
    what: &str,
    id: u64,
    cluster: &mut ClusterConnection,
) -> Result<u64, CliError> {
    let details = get(what, id, cluster).await?.details.unwrap_or_default();
    if details.recording_id.is_empty() {
        return Err(CliError::Local(format!("{what}: the call has no recording; use --at")));
    }
    Ok(details.recording_offset_ms)
}

fn confirm_deletion(what: &str, id: u64) -> Result<(), CliError> {
    if !confirmation_prompt::is_interactive() {
        let why = format!("{what}: cannot ask for confirmation without a terminal; use --yes");
        Err(CliError::Usage(why))
    } else if confirmation_prompt::confirm(&format!("Delete evaluation {id}?")) {
        Ok(())
    } else {
        Err(CliError::Local(format!("{what}: cancelled; nothing was deleted")))
    }
}

fn parse_answer(text: &str) -> Result<EvaluationAnswer, String> {
    let (question, answer) =
        text.split_once('=').ok_or("write an answer as QUESTION=ANSWER, such as greeting=yes")?;
    Ok(EvaluationAnswer { question: question.to_owned(), answer: answer.to_owned() })
}

/// Parses `M:SS`, `H:MM:SS` or a duration into milliseconds.
fn parse_position(text: &str) -> Result<u64, String> {
    let clock = |first: &str, rest: &str| {
        let mut seconds = parse_digits(first).filter(|_| rest.split(':').count() <= 2)?;
        for part in rest.split(':') {
            let value = parse_digits(part).filter(|value| part.len() == 2 && *value < 60)?;
            seconds = seconds.checked_mul(60)?.checked_add(value)?;
        }
        seconds.checked_mul(1_000)
    };
    let ms = match text.split_once(':') {
        Some((first, rest)) => clock(first, rest),
        None => parse_duration_ms(text),
    };
    ms.ok_or_else(|| format!("invalid position {text:?}; use a value such as 1:35, 1:02:00 or 95s"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn position_is_a_clock_reading_or_a_duration() {
        for (text, seconds) in [("0:00", 0), ("1:35", 95), ("1:02:03", 3_723), ("95s", 95)] {
            assert_eq!(parse_position(text), Ok(seconds * 1_000), "{text}");
        }
        for text in ["", "1:5", "1:60", ":30", "1:00:00:00", "-1", "18446744073709551615:00"] {
            assert!(parse_position(text).is_err(), "{text}");
        }
    }
}
