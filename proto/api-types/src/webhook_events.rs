//! Names the events that a Webhook document can subscribe to. The crate `history-db` defines their
//! payloads.

/// The type of a webhook event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WebhookEventType {
    /// A call arrived, or an agent placed it.
    CallOffered,
    /// An agent's phone started ringing.
    CallRinging,
    /// An agent was connected.
    CallAnswered,
    /// A call ended.
    CallEnded,
    /// An agent's state changed.
    AgentStateChanged,
    /// An agent set or changed a call's disposition.
    DispositionSet,
    /// A caller left a voicemail.
    VoicemailCreated,
    /// A voicemail was claimed, completed or deleted.
    VoicemailUpdated,
    /// A call recording can be played, or late audio has been added to it.
    RecordingReady,
    /// A call recording or a voicemail has been transcribed.
    TranscriptReady,
    /// A customer sent a text message.
    SmsReceived,
    /// An outbound text message was sent, was delivered or failed.
    SmsUpdated,
    /// A customer wrote in a conversation.
    ConversationMessageReceived,
    /// An agent or an API client replied in a conversation.
    ConversationReplyCreated,
    /// A conversation's state, queue or agent changed.
    ConversationStateChanged,
    /// A campaign was started, paused or stopped, or it finished.
    CampaignStateChanged,
    /// A campaign's attempt to reach a contact ended.
    CampaignAttemptEnded,
    /// A value of a queue or an agent reached its alert threshold.
    AlertRaised,
    /// A warning became critical.
    AlertEscalated,
    /// The value of an alert has returned to normal and stayed there.
    AlertResolved,
    /// A record was written to the audit log.
    AuditRecorded,
}

impl WebhookEventType {
    /// All event types, in the order in which the manual lists them.
    pub const ALL: [Self; 21] = [
        Self::CallOffered,
        Self::CallRinging,
        Self::CallAnswered,
        Self::CallEnded,
        Self::AgentStateChanged,
        Self::DispositionSet,
        Self::VoicemailCreated,
        Self::VoicemailUpdated,
        Self::RecordingReady,
        Self::TranscriptReady,
        Self::SmsReceived,
        Self::SmsUpdated,
        Self::ConversationMessageReceived,
        Self::ConversationReplyCreated,
        Self::ConversationStateChanged,
        Self::CampaignStateChanged,
        Self::CampaignAttemptEnded,
        Self::AlertRaised,
        Self::AlertEscalated,
        Self::AlertResolved,
        Self::AuditRecorded,
    ];

    /// Returns the name that Webhook documents and request bodies use.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::CallOffered => "call.offered",
            Self::CallRinging => "call.ringing",
            Self::CallAnswered => "call.answered",
            Self::CallEnded => "call.ended",
            Self::AgentStateChanged => "agent.state_changed",
            Self::DispositionSet => "disposition.set",
            Self::VoicemailCreated => "voicemail.created",
            Self::VoicemailUpdated => "voicemail.updated",
            Self::RecordingReady => "recording.ready",
            Self::TranscriptReady => "transcript.ready",
            Self::SmsReceived => "sms.received",
            Self::SmsUpdated => "sms.updated",
            Self::ConversationMessageReceived => "conversation.message_received",
            Self::ConversationReplyCreated => "conversation.reply_created",
            Self::ConversationStateChanged => "conversation.state_changed",
            Self::CampaignStateChanged => "campaign.state_changed",
            Self::CampaignAttemptEnded => "campaign.attempt_ended",
            Self::AlertRaised => "alert.raised",
            Self::AlertEscalated => "alert.escalated",
            Self::AlertResolved => "alert.resolved",
            Self::AuditRecorded => "audit.recorded",
        }
    }
}
