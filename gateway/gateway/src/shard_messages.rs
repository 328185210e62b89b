//! Defines the messages between the SIP workers and the gateway's connections to the Raft shards:
//! commands, their outcomes, and the results of looking up which gateway owns a call.

use proto::v1;

/// Identifies this gateway process when it registers with a Raft shard. `incarnation` changes with
/// every restart.
#[derive(Clone, Debug)]
pub(crate) struct GatewayIdentity {
    pub(crate) gateway: String,
    pub(crate) incarnation: u64,
    pub(crate) sip: String,
}

/// A command to submit to a Raft shard, and the SIP worker that gets the reply.
#[derive(Clone, Debug)]
pub(crate) struct ShardCommand {
    pub(crate) command: v1::Command,
    pub(crate) urgency: CommandUrgency,
    /// Index of the SIP worker thread that submitted the command.
    pub(crate) worker: usize,
    /// A tag that is returned with the cluster's reply, so that the SIP worker can match the reply
    /// to this command. `None` means that the worker needs no reply.
    pub(crate) ticket: Option<CommandReplyTag>,
}

/// Whether a command may be delayed for batching.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CommandUrgency {
    /// The command is sent at once if the connection to the Raft leader is idle, otherwise within a
    /// few milliseconds.
    Urgent,
    /// The command is sent with the next urgent command, or after 50 ms.
    Deferred,
}

/// Tells a SIP worker which of its commands a reply from the cluster belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CommandReplyTag {
    /// An `OfferCall` command, which submits a new incoming call. It is withdrawn at `refused_at_ms`.
    Offer { call: u64, generation: u32, refused_at_ms: Option<u64> },
    /// An `AnswerLeg` command, which reports that an outbound leg was answered. `connected_at_ms` is set
    /// if the gateway has connected the call without an order.
    Answer { call: u64, leg: u32, generation: u32, connected_at_ms: Option<u64> },
    /// An `EndLeg` command, which reports that a leg has ended. Each attempt to send it says how long ago.
    End { call: u64, leg: u32, generation: u32, ended_at_ms: u64 },
    /// An `EndLeg` command with the cause `Lost`. The gateway sends it when it still has a call leg
    /// but the cluster has sent no desired state for that leg.
    Lost { call: u64, leg: u32, generation: u32 },
    /// A `ReferLeg` command, which requests a transfer. It is withdrawn if it has waited for too long.
    Refer { call: u64, leg: u32, generation: u32, requested_at_ms: u64 },
    /// A `ReportRecordingCode` command. Each attempt to send it computes its delay from this time.
    RecordingCode { pressed_at_ms: u64 },
    /// A `RegisterContact` command, which stores or removes a phone's registration.
    Register(sip::PendingRegisterId),
}

/// The Raft leader's final reply to a command from this gateway.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum CommandOutcome {
    /// The command was accepted. For a SIP registration, the list contains the contacts that are
    /// now registered for the agent.
    Accepted(Vec<v1::Registered>),
    Rejected(v1::RejectionCode),
}

/// The result of looking up which gateway owns a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CallLocation {
    /// The named gateway owns the call and is reachable at this SIP address.
    Owned { gateway: String, sip: String },
    /// The shard leader does not know the call.
    NotFound,
    /// No shard leader answered, so the call may or may not exist.
    Unknown,
}

impl CallLocation {
    pub(crate) fn from_reply(reply: v1::LocateReply) -> Self {
        match reply {
            v1::LocateReply { not_leader: Some(_), .. } => Self::Unknown,
            v1::LocateReply { gateway, .. } if gateway.is_empty() => Self::NotFound,
            v1::LocateReply { gateway, sip, .. } => Self::Owned { gateway, sip },
        }
    }

    /// Combines the call lookup results from two Raft shards. `Owned` takes precedence over
    /// `Unknown`, and `Unknown` over `NotFound`.
    pub(crate) fn or(self, other: Self) -> Self {
        match (&self, &other) {
            (Self::Owned { .. }, _) | (Self::Unknown, Self::NotFound | Self::Unknown) => self,
            _ => other,
        }
    }
}
