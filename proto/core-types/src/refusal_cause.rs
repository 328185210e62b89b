//! The causes for which a gateway or a shard rejects an incoming call (ADR 0117).

/// How long a group of rejected calls is listed after its latest call: seven days.
pub const REFUSAL_RETENTION_MS: u64 = 7 * 24 * 3_600_000;

/// Why a call was rejected. Messages carry its [name](Self::name), so that a cause of a later
/// release passes through earlier nodes and clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RefusalCause {
    /// No `Number` document matches the dialled number.
    UnknownNumber,
    /// The source address matches no trunk.
    UnknownSource,
    /// A `Caller` document blocks the caller ID.
    BlockedCaller,
    /// The trunk reached its limit of concurrent calls or of calls per second.
    TrunkLimit,
    /// The tenant reached its limit of concurrent calls.
    TenantLimit,
    /// The queue reached its limit of waiting calls.
    QueueFull,
    /// The queue is closed or is being deleted.
    QueueClosed,
    /// A rule of the number or the queue hung up.
    RoutingRule,
    /// The gateway has no capacity left.
    Overload,
    /// The gateway is starting or draining, or the cluster did not answer.
    Unavailable,
    /// The offered codecs, encryption or media address are not acceptable.
    Media,
    /// The phone's login is not accepted.
    Forbidden,
    /// The INVITE is malformed, has looped or needs an unsupported extension.
    InvalidRequest,
}

impl RefusalCause {
    /// All causes.
    pub const ALL: [Self; 13] = [
        Self::UnknownNumber,
        Self::UnknownSource,
        Self::BlockedCaller,
        Self::TrunkLimit,
        Self::TenantLimit,
        Self::QueueFull,
        Self::QueueClosed,
        Self::RoutingRule,
        Self::Overload,
        Self::Unavailable,
        Self::Media,
        Self::Forbidden,
        Self::InvalidRequest,
    ];

    /// Returns the name that the API and `cordctl` use.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::UnknownNumber => "unknown-number",
            Self::UnknownSource => "unknown-source",
            Self::BlockedCaller => "blocked-caller",
            Self::TrunkLimit => "trunk-limit",
            Self::TenantLimit => "tenant-limit",
            Self::QueueFull => "queue-full",
            Self::QueueClosed => "queue-closed",
            Self::RoutingRule => "routing-rule",
            Self::Overload => "overload",
            Self::Unavailable => "unavailable",
            Self::Media => "media",
            Self::Forbidden => "forbidden",
            Self::InvalidRequest => "invalid-request",
        }
    }

    /// Returns the cause with this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|cause| cause.name() == name)
    }
}
