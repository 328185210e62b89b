//! The values of the fields `result` and `figure` of the contact search. docs/concepts/statistics.md defines
//! them.

/// Declares an enum whose values have names in the API and in the database.
macro_rules! named_enum {
    (
        $(#[$meta:meta])* $name:ident { $($(#[$doc:meta])* $variant:ident = $text:literal,)+ }
    ) => {
        $(#[$meta])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum $name { $($(#[$doc])* $variant,)+ }

        impl $name {
            /// The names of all values.
            pub const NAMES: &'static [&'static str] = &[$($text),+];

            /// Returns the value that has this name.
            #[must_use]
            pub fn parse(name: &str) -> Option<Self> {
                match name {
                    $($text => Some(Self::$variant),)+
                    _ => None,
                }
            }

            /// Returns the value's name.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $text,)+
                }
            }
        }
    };
}

named_enum! {
    /// Where a call ended up.
    ContactResult {
        /// An agent talked in the call.
        Answered = "answered",
        /// The caller hung up in a queue, perhaps after a transfer.
        Abandoned = "abandoned",
        /// The caller requested a callback, and then talked to an agent.
        CallbackAnswered = "callback-answered",
        /// The caller requested a callback, which never connected them to an agent.
        CallbackFailed = "callback-failed",
        /// The call ended in voicemail.
        Voicemail = "voicemail",
        /// The call ended in an IVR flow without reaching an agent.
        EndedInIvr = "ended-in-ivr",
        /// An external party answered, and no agent.
        Forwarded = "forwarded",
        /// The call rang outside a queue, and nobody answered.
        Unanswered = "unanswered",
        /// Cordboard turned the call away, for example because a queue was closed or full.
        Refused = "refused",
        /// A technical failure ended the call while it was not in a conversation.
        Failed = "failed",
        /// The call needed no conversation, like a star code.
        Completed = "completed",
    }
}

named_enum! {
    /// A figure of a report whose calls the contact search can list.
    Figure {
        /// The calls that entered a queue.
        Offered = "offered",
        /// The calls that an agent answered.
        Answered = "answered",
        /// The calls that were abandoned in a queue, including short abandons.
        Abandoned = "abandoned",
        /// The short abandons.
        AbandonedShort = "abandoned-short",
        /// The calls that were answered within the service level threshold.
        WithinThreshold = "within-threshold",
        /// The offered calls that lower the service level.
        OutsideThreshold = "outside-threshold",
        /// The calls in which a conversation ended, and added its talk and hold time.
        Handled = "handled",
        /// The first answered call of each series.
        FirstContacts = "first-contacts",
        /// The first contacts that no further call followed.
        Resolved = "resolved",
        /// The first contacts that another call followed.
        Unresolved = "unresolved",
        /// The calls that were not the first of their series.
        RepeatCalls = "repeat-calls",
        /// The calls whose caller answered a survey.
        Csat = "csat",
        /// The visits that were offered, or those with one outcome.
        Visits = "visits",
        /// The visits that count as answered in time.
        ServiceLevelMet = "service-level-met",
        /// The visits that lower the service level.
        ServiceLevelMissed = "service-level-missed",
        /// The contacts with work that counts in the handle time.
        Work = "work",
    }
}

impl Figure {
    /// Returns true if agents and teams do not have this figure.
    #[must_use]
    pub const fn is_of_queues_only(self) -> bool {
        matches!(
            self,
            Self::Offered
                | Self::Abandoned
                | Self::AbandonedShort
                | Self::WithinThreshold
                | Self::OutsideThreshold
                | Self::Visits
                | Self::ServiceLevelMet
                | Self::ServiceLevelMissed
        )
    }
}
