//! Defines the commands of `shard.proto` as log entries, their validation and their replies.

pub(crate) use core_types::v1::DiversionInfo;
pub use core_types::v1::{
    CallControl, CommandId, EndCause, LegMediaQuality, RejectionCode, RtpStatistics,
    command::Kind as Command,
};

use cluster_version::Feature;
use core_types::v1::command::Kind;
use core_types::v1::{Configure, ConsultCall, MailState, ReferLeg, TransferCall, VoicemailState};

use crate::Timestamp;
use crate::config_document::{self, Document, Target};

/// A command with its metadata, as stored in the Raft log.
#[derive(Clone, Debug, PartialEq)]
pub struct CommandEntry {
    /// The Raft leader's wall-clock time. The state machine's clock is the highest value seen so
    /// far, so it never runs backwards.
    pub at: Timestamp,
    /// Identifies the command by sender ID and sequence number, so that a retry is applied only
    /// once. Each sender picks a random ID at startup and counts its commands from 1.
    ///
    /// Sender ID 0 turns deduplication off and is allowed only for idempotent commands.
    pub id: CommandId,
    /// The sender has received all replies below this command number and will not retry those
    /// commands.
    pub acknowledged_below: u64,
    /// The client's W3C `traceparent` header. For an `OfferCall` command, it is stored with the new
    /// call.
    pub trace: Option<String>,
    /// The command to execute.
    pub command: Command,
}

/// Builds a command that replaces the whole configuration.
#[must_use]
pub fn configuration(version: u64, documents: Vec<Document>) -> Kind {
    let wrap = |document| core_types::v1::Document {
        kind: Some(document),
        ..core_types::v1::Document::default()
    };
    Kind::Configure(Configure { version, documents: documents.into_iter().map(wrap).collect() })
}

/// Rejects a command that is malformed or needs a newer cluster version.
///
/// This runs before the command's timestamp advances the state machine's clock. A replica on an
/// older release rejects an unknown command at the same point, so replicas do not diverge during an
/// upgrade.
pub(crate) fn check(command: &Kind, cluster_version: u32) -> Result<(), CommandRejection> {
    match command {
        _ if command.since() > cluster_version => {
            invalid("the command requires a newer cluster version")
        }
        Kind::EndLeg(request) if request.cause() == EndCause::Unspecified => {
            invalid("EndLeg requires a cause")
        }
        Kind::EndLeg(request)
            if request.cause() == EndCause::NoMedia
                && !Feature::MediaConnectCheck.is_enabled(cluster_version) =>
        {
            invalid("the end cause requires a newer cluster version")
        }
        Kind::ChangeMessage(request) if request.state() == VoicemailState::Unspecified => {
            invalid("ChangeMessage requires a state")
        }
        Kind::EndMail(request) if request.state() == MailState::Unspecified => {
            invalid("EndMail requires a state")
        }
        Kind::ControlCall(request) if request.control() == CallControl::Unspecified => {
            invalid("ControlCall requires a control action")
        }
        Kind::ControlParticipant(request)
            if !request.party.is_empty()
                && !Feature::LargeConferences.is_enabled(cluster_version) =>
        {
            invalid("naming a party requires a newer cluster version")
        }
        Kind::TransferCall(TransferCall { target, .. })
        | Kind::ConsultCall(ConsultCall { target, .. })
        | Kind::ReferLeg(ReferLeg { target, .. })
            if config_document::target(target).is_none() =>
        {
            invalid("the transfer target is missing")
        }
        _ => Ok(()),
    }
}

/// Returns true if the command is idempotent and so needs no sender ID.
pub(crate) const fn allows_anonymous_sender(command: &Kind) -> bool {
    matches!(
        command,
        Kind::Configure(_)
            | Kind::ChangeDocuments(_)
            | Kind::ApplyConversationUpdates(_)
            | Kind::UpdateTextPresence(_)
            | Kind::AdvanceTextFlows(_)
            | Kind::LoseGateway(_)
            | Kind::AdvanceClock(_)
            | Kind::TakeLead(_)
            | Kind::SetRules(_)
    )
}

pub(crate) fn wrong_state<T>(detail: &str) -> Result<T, CommandRejection> {
    Err(CommandRejection::new(RejectionCode::WrongState, detail))
}

pub(crate) fn invalid<T>(detail: &str) -> Result<T, CommandRejection> {
    Err(CommandRejection::new(RejectionCode::Invalid, detail))
}

/// The reply to a command that succeeded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CommandAccepted;

/// The reply to a command that was rejected and changed nothing. It is the same on every replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandRejection {
    /// The category of the rejection.
    pub code: RejectionCode,
    /// A human-readable explanation that contains no data except IDs and field names.
    pub detail: String,
}

impl CommandRejection {
    pub(crate) fn new(code: RejectionCode, detail: impl Into<String>) -> Self {
        CommandRejection { code, detail: detail.into() }
    }
}

impl std::fmt::Display for CommandRejection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?}: {}", self.code, self.detail)
    }
}

impl std::error::Error for CommandRejection {}

/// The result of a command.
pub(crate) type CommandReply = Result<CommandAccepted, CommandRejection>;

/// Unwraps the target of a transfer, which [`check`] has already required.
pub(crate) fn required_target(
    target: Option<core_types::v1::Target>,
) -> Result<Target, CommandRejection> {
    target
        .and_then(|target| target.kind)
        .map_or_else(|| invalid("the transfer target is missing"), Ok)
}

pub(crate) fn limit_reached<T>(detail: &str) -> Result<T, CommandRejection> {
    Err(CommandRejection::new(RejectionCode::LimitReached, detail))
}

pub(crate) fn stale<T>(detail: &str) -> Result<T, CommandRejection> {
    Err(CommandRejection::new(RejectionCode::Stale, detail))
}
