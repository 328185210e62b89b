//! Describes why a worker task produced no output.

use proto::v1::{
    LookupError, WorkerCapability, campaign_refusal, campaign_result, planning_result,
    quality_refusal, quality_result, sms_result, task_failure::Reason, task_result::Output,
};
use telemetry::Span;
use tonic::Code;

/// Maximum length of a worker's error message in characters. It is limited because some of these
/// messages are stored in the Raft log.
pub(super) const ERROR_CHARS_MAX: usize = 1_000;

/// The reason why a task produced no output.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WorkerTaskError {
    /// No worker is attached.
    #[error("no worker is available; run `cordboard worker` or set --embedded-worker true")]
    NoWorker,
    /// Workers are attached, but none has this capability.
    #[error("{}", missing_configuration(*.0))]
    NotConfigured(WorkerCapability),
    /// The worker's stream ended, and no other worker could take the task.
    #[error("the worker stopped before it finished the task")]
    WorkerLost,
    /// The tenant has used up its share of the task's budget.
    #[error(transparent)]
    OverShare(#[from] fair_share::Refused),
    /// The task's deadline has passed.
    #[error("the task timed out")]
    TimedOut,
    /// The result is not the task's declared output.
    #[error("the worker returned an invalid result")]
    InvalidResult,
    /// An outbound HTTP request failed. The text gives the cause, such as the HTTP status, and
    /// contains no personal data.
    #[error("{1}")]
    Http(LookupError, String),
    /// The task failed, and is worth retrying.
    #[error("{0}")]
    Temporary(String),
    /// The task failed, and would fail again.
    #[error("{0}")]
    Permanent(String),
    /// The worker refused a user's request. The text tells the user why.
    #[error("{1}")]
    Refused(Code, String),
}

impl WorkerTaskError {
    /// Marks a span as failed, unless the error is an ordinary answer.
    pub fn record_in(&self, span: &Span) {
        match self {
            Self::Http(LookupError::NotFound | LookupError::Incomplete, _) | Self::Refused(..) => {}
            Self::Http(kind, _) => span.fail(kind.label(), self),
            Self::NoWorker | Self::NotConfigured(_) => span.fail("no-worker", self),
            Self::WorkerLost => span.fail("worker-lost", self),
            Self::OverShare(_) => span.fail("over-share", self),
            Self::TimedOut => span.fail("timeout", self),
            Self::InvalidResult => span.fail("invalid-result", self),
            // These texts can quote an e-mail address or a name. The worker's span has the cause.
            Self::Temporary(_) => span.fail("temporary", "the task failed on the worker"),
            Self::Permanent(_) => span.fail("permanent", "the task failed on the worker"),
        }
    }

    /// Returns the failure or the refusal that a worker has sent instead of a task's output.
    pub fn reported_in(output: &Output) -> Option<Self> {
        match output {
            Output::Failure(failure) => Some(match failure.reason.as_ref()? {
                Reason::Http(error) => {
                    Self::Http((*error).try_into().unwrap_or_default(), truncate(&failure.detail))
                }
                Reason::Temporary(why) => Self::Temporary(truncate(why)),
                Reason::Permanent(why) => Self::Permanent(truncate(why)),
            }),
            Output::CampaignResult(result) => {
                let Some(campaign_result::Reply::Refusal(refusal)) = &result.reply else {
                    return None;
                };
                let code = match refusal.cause() {
                    campaign_refusal::Cause::InvalidArgument => Code::InvalidArgument,
                    campaign_refusal::Cause::NotFound => Code::NotFound,
                    campaign_refusal::Cause::PermissionDenied => Code::PermissionDenied,
                    campaign_refusal::Cause::FailedPrecondition => Code::FailedPrecondition,
                };
                Some(Self::Refused(code, refusal.message.clone()))
            }
            Output::QualityResult(result) => {
                let Some(quality_result::Reply::Refusal(refusal)) = &result.reply else {
                    return None;
                };
                let code = match refusal.cause() {
                    quality_refusal::Cause::InvalidArgument => Code::InvalidArgument,
                    quality_refusal::Cause::NotFound => Code::NotFound,
                    quality_refusal::Cause::PermissionDenied => Code::PermissionDenied,
                    quality_refusal::Cause::FailedPrecondition => Code::FailedPrecondition,
                    quality_refusal::Cause::AlreadyExists => Code::AlreadyExists,
                };
                Some(Self::Refused(code, refusal.message.clone()))
            }
            Output::PlanningResult(result) => {
                let Some(planning_result::Reply::Refusal(why)) = &result.reply else { return None };
                Some(Self::Refused(Code::FailedPrecondition, why.clone()))
            }
            Output::SmsResult(result) => {
                let Some(sms_result::Kind::Refusal(reason)) = &result.kind else { return None };
                Some(Self::Refused(Code::FailedPrecondition, reason.clone()))
            }
            _ => None,
        }
    }
}

/// Cuts a worker's error message to `ERROR_CHARS_MAX`.
pub(super) fn truncate(message: &str) -> String {
    message.chars().take(ERROR_CHARS_MAX).collect()
}

const fn missing_configuration(capability: WorkerCapability) -> &'static str {
    match capability {
        WorkerCapability::Basic | WorkerCapability::Doctor | WorkerCapability::PlainQueries => {
            "no worker supports this task"
        }
        WorkerCapability::Smtp => {
            "no SMTP server is configured on the leader node; set --smtp-server"
        }
        WorkerCapability::Tts => {
            "this node has no TTS engine; install espeak-ng, or set --tts-command or --tts-url"
        }
        WorkerCapability::Stt => {
            "speech recognition needs a worker with --stt-url or --stt-command"
        }
        WorkerCapability::Embeddings => {
            "matching by meaning needs a worker with --stt-embeddings-url"
        }
        WorkerCapability::LanguageModel => "summaries need a worker with --llm-url",
        WorkerCapability::Transcription => {
            "transcription needs a worker with --database, and with --stt-url or --stt-command"
        }
        WorkerCapability::ObjectStore => "no worker has this node's --voicemail-store",
        WorkerCapability::SmsSpool => "no worker with --recording-store is connected",
        WorkerCapability::Recordings => {
            "call recording needs a worker with --database, --recording-store and \
             --recording-master-key"
        }
        WorkerCapability::Database => {
            "this needs a history database; start a worker with --database, and after an \
             upgrade run `cordctl upgrade finish`"
        }
    }
}
