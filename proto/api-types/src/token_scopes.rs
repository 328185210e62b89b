//! The scopes of API tokens (ADR 0131).
//!
//! A scope narrows a role: a token with scopes may call an RPC only if its role may, and if the
//! RPC's `policy` option lists one of its scopes. A token without scopes has its whole role.

use std::fmt;

use crate::{WebhookEventType, rpc_policies::METHODS};

/// The start of a recording link's credential. It begins like an API token, so that desks limit
/// wrong guesses and secret scanners find it.
pub const RECORDING_LINK_PREFIX: &str = "cbt_link_";

/// The ending of a scope that only reads. The scope without this ending includes it.
const READ_SUFFIX: &str = ":read";

/// The RPCs that every token may call, because they tell it only about itself.
const OPEN_METHODS: [&str; 1] = ["Desk/GetSession"];

macro_rules! scopes {
    ($($(#[$doc:meta])* $scope:ident = $name:literal,)+) => {
        /// A part of a role to which an API token can be limited.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Scope {
            $($(#[$doc])* $scope,)+
        }

        impl Scope {
            /// All scopes, in the order in which the manual lists them.
            pub const ALL: &[Self] = &[$(Self::$scope),+];

            /// Returns the name that users type, such as `calls:read`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$scope => $name,)+
                }
            }
        }
    };
}

// Several scopes open the RPCs that read and change documents. The node then checks each document.
scopes! {
    /// Places and controls calls, and changes the states of agents.
    Calls = "calls",
    /// Reads the live state of calls, agents and queues.
    CallsRead = "calls:read",
    /// Starts and stops the monitoring of calls.
    Monitoring = "monitoring",
    /// Saves reports, and resends scheduled ones.
    History = "history",
    /// Reads past contacts, statistics and reports.
    HistoryRead = "history:read",
    /// Deletes recordings, and manages legal holds and keys.
    Recordings = "recordings",
    /// Finds and plays recordings, and creates links to them.
    RecordingsRead = "recordings:read",
    /// Searches and reads transcripts.
    Transcripts = "transcripts",
    /// Claims, completes and deletes voicemails.
    Voicemail = "voicemail",
    /// Lists, plays and reads voicemails.
    VoicemailRead = "voicemail:read",
    /// Runs campaigns, and changes their contacts and the do-not-call list.
    Campaigns = "campaigns",
    /// Reads campaigns, their contacts and the do-not-call list.
    CampaignsRead = "campaigns:read",
    /// Sends and reviews text messages.
    Sms = "sms",
    /// Reads text messages.
    SmsRead = "sms:read",
    /// Posts customers' messages to API inboxes, and reads nothing.
    Inboxes = "inboxes",
    /// Replies to conversations, controls their routing, and posts to API inboxes.
    Conversations = "conversations",
    /// Reads conversations with their messages, notes and attachments.
    ConversationsRead = "conversations:read",
    /// Evaluates calls.
    Quality = "quality",
    /// Reads evaluations.
    QualityRead = "quality:read",
    /// Imports shifts and history, and overrides and publishes forecasts.
    Planning = "planning",
    /// Reads forecasts, shifts, adherence, agents' states and the performance report.
    PlanningRead = "planning:read",
    /// Changes the configuration, except users and webhooks.
    Config = "config",
    /// Reads the whole configuration and its history.
    ConfigRead = "config:read",
    /// Changes tables, and sets switches.
    Tables = "tables",
    /// Reads tables and switches.
    TablesRead = "tables:read",
    /// Changes users and teams, and revokes sessions and API tokens.
    Users = "users",
    /// Reads users, teams and the list of API tokens.
    UsersRead = "users:read",
    /// Sets up, tests and replays webhooks.
    Webhooks = "webhooks",
    /// Reads webhooks and their delivery logs.
    WebhooksRead = "webhooks:read",
    /// Provisions users and teams through SCIM.
    Scim = "scim",
    /// Reads the audit log.
    Audit = "audit",
    /// Erases a person's data.
    Erasure = "erasure",
    /// Manages the cluster and its history database.
    Cluster = "cluster",
    /// Reads the status of the cluster.
    ClusterRead = "cluster:read",
}

/// Which API tokens may call an RPC that their role allows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScopeAccess {
    /// Tokens with any of these scopes, and tokens without scopes.
    AnyOf(Vec<Scope>),
    /// All tokens.
    AnyToken,
    /// Only tokens without scopes. This applies to every RPC that lists no scope.
    UnscopedOnly,
}

/// Returns which tokens may call an RPC, such as `Admin/Apply`.
#[must_use]
pub fn access_of(method: &str) -> ScopeAccess {
    if OPEN_METHODS.contains(&method) {
        return ScopeAccess::AnyToken;
    }
    match METHODS.iter().find(|known| known.name == method).map(|known| known.scopes) {
        None | Some([]) => ScopeAccess::UnscopedOnly,
        Some(scopes) => ScopeAccess::AnyOf(scopes.to_vec()),
    }
}

/// Returns the names of all scopes.
#[must_use]
pub fn names() -> Vec<&'static str> {
    Scope::ALL.iter().map(|scope| scope.name()).collect()
}

impl Scope {
    /// Returns the scope with this name.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|scope| scope.name() == name)
    }

    /// Returns whether this scope has every permission of `other`.
    #[must_use]
    pub fn includes(self, other: Self) -> bool {
        self == other || other.name().strip_suffix(READ_SUFFIX) == Some(self.name())
    }

    /// Returns whether a client with these scopes has this one. A client without scopes has all,
    /// and a name that this release does not know grants nothing.
    #[must_use]
    pub fn is_granted(self, scopes: &[String]) -> bool {
        let mut known = scopes.iter().filter_map(|name| Self::parse(name));
        scopes.is_empty() || known.any(|scope| scope.includes(self))
    }

    /// Returns the scope that reads what a webhook event contains.
    #[must_use]
    pub fn of_event(event: &str) -> Option<Self> {
        use WebhookEventType as Event;
        Some(match Event::ALL.into_iter().find(|known| known.name() == event)? {
            Event::CallOffered
            | Event::CallRinging
            | Event::CallAnswered
            | Event::CallEnded
            | Event::AgentStateChanged
            | Event::DispositionSet
            | Event::AlertRaised
            | Event::AlertEscalated
            | Event::AlertResolved => Self::CallsRead,
            Event::VoicemailCreated | Event::VoicemailUpdated => Self::VoicemailRead,
            Event::RecordingReady => Self::RecordingsRead,
            Event::AuditRecorded => Self::Audit,
            Event::TranscriptReady => Self::Transcripts,
            Event::SmsReceived | Event::SmsUpdated => Self::SmsRead,
            Event::ConversationMessageReceived
            | Event::ConversationReplyCreated
            | Event::ConversationStateChanged => Self::ConversationsRead,
            Event::CampaignStateChanged | Event::CampaignAttemptEnded => Self::CampaignsRead,
        })
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rpc_policies::{Audit, Role};

    /// The RPCs that a token may call only if it has no scopes. `StreamRecords` returns the data of
    /// many scopes at once, and deleting a tenant removes it.
    const WITHOUT_SCOPE: [&str; 3] =
        ["Admin/StreamRecords", "Tenants/DeleteTenant", "Tenants/CancelTenantDeletion"];

    #[test]
    fn every_rpc_that_a_token_may_call_has_a_scope() {
        let token_roles =
            [Role::Viewer, Role::Supervisor, Role::Operator, Role::Auditor, Role::Admin];
        let lacks_scope = METHODS.iter().filter(|method| {
            method.roles.iter().any(|role| token_roles.contains(role))
                && !method.certificate_only
                && !method.returns_credentials
                && access_of(method.name) == ScopeAccess::UnscopedOnly
        });
        let names: Vec<&str> = lacks_scope.map(|method| method.name).collect();
        assert_eq!(names, WITHOUT_SCOPE, "give each new RPC a scope in its policy");
    }

    #[test]
    fn scopes_open_no_credentials_and_read_only_scopes_change_nothing() {
        for method in METHODS {
            let name = method.name;
            for scope in method.scopes {
                assert!(!method.returns_credentials && !method.certificate_only, "{name}");

                // Every change is audited. A link is audited too, but only passes on the right to read.
                let is_change = !matches!(method.audit, Audit::None)
                    && name != "Recordings/CreateRecordingLink";
                assert!(!(is_change && scope.name().ends_with(READ_SUFFIX)), "{scope}: {name}");
            }
        }
    }

    #[test]
    fn scope_includes_its_read_only_form_and_nothing_else() {
        let granted = |names: &[&str]| -> Vec<Scope> {
            let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
            Scope::ALL.iter().copied().filter(|scope| scope.is_granted(&names)).collect()
        };
        assert_eq!(granted(&["calls"]), [Scope::Calls, Scope::CallsRead]);
        assert_eq!(granted(&["calls:read", "scim"]), [Scope::CallsRead, Scope::Scim]);
        assert_eq!(granted(&["chat"]), []);
        assert_eq!(granted(&[]), Scope::ALL);
    }
}
