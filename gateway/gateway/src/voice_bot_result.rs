//! The result of a voice bot session, which is reported to the SIP worker and counted in metrics.

use proto::v1::CallVariable;

/// The result of a voice bot session.
#[derive(Debug)]
pub(crate) struct VoiceBotResult {
    pub(crate) reason: VoiceBotEndReason,
    /// The caller's intent as recognised by the voice bot, or an empty string if the bot returned
    /// none. A bot that closes the WebSocket normally has the intent `stream-closed`.
    pub(crate) intent: String,
    pub(crate) values: Vec<CallVariable>,
}

/// The reason why a voice bot session ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VoiceBotEndReason {
    Decided,
    /// The bot closed the connection without a decision.
    Closed,
    /// The bot did not answer a ping, or neither the bot nor the caller spoke for a long time.
    Silent,
    /// The session reached its time limit.
    TimeLimit,
    /// The bot stopped reading from its WebSocket, so a write timed out.
    Slow,
    /// The connection to the bot failed.
    Unreachable,
    /// The bot's address is not allowed, or the bot rejected the connection.
    Refused,
    /// The bot sent too much data.
    TooMuchData,
    /// The limit on concurrent sessions was reached.
    Full,
    /// The caller hung up, or the call was routed away from the voice bot.
    CallerLeft,
}

impl VoiceBotEndReason {
    pub(crate) const ALL: [VoiceBotEndReason; 10] = [
        VoiceBotEndReason::Decided,
        VoiceBotEndReason::Closed,
        VoiceBotEndReason::Silent,
        VoiceBotEndReason::TimeLimit,
        VoiceBotEndReason::Slow,
        VoiceBotEndReason::Unreachable,
        VoiceBotEndReason::Refused,
        VoiceBotEndReason::TooMuchData,
        VoiceBotEndReason::Full,
        VoiceBotEndReason::CallerLeft,
    ];

    /// Returns the name of this end reason as it appears in metrics and call records.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            VoiceBotEndReason::Decided => "decided",
            VoiceBotEndReason::Closed => "closed",
            VoiceBotEndReason::Silent => "silent",
            VoiceBotEndReason::TimeLimit => "late",
            VoiceBotEndReason::Slow => "slow",
            VoiceBotEndReason::Unreachable => "unreachable",
            VoiceBotEndReason::Refused => "refused",
            VoiceBotEndReason::TooMuchData => "too-much",
            VoiceBotEndReason::Full => "full",
            VoiceBotEndReason::CallerLeft => "left",
        }
    }

    /// Returns whether the bot or the gateway is at fault. A silent caller is not a failure.
    pub(crate) const fn is_failure(self) -> bool {
        match self {
            Self::Decided | Self::Closed | Self::Silent | Self::TimeLimit | Self::CallerLeft => {
                false
            }
            Self::Slow | Self::Unreachable | Self::Refused | Self::TooMuchData | Self::Full => true,
        }
    }
}
