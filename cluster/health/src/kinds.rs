//! Declares every kind of dependency.
//!
//! After a change, `UPDATE_GOLDEN=1 cargo test -p health` regenerates the alerts and their runbook
//! entries.

use api_types::TenantName;

/// What is known about a kind of dependency in advance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Declaration {
    /// The value of `kind` in the API and in metric labels.
    pub label: &'static str,
    /// The name for people, as it is written within a sentence.
    pub title: &'static str,
    /// True if each dependency of this kind belongs to one tenant. All tenants share the others.
    pub is_per_tenant: bool,
    /// The name of the Prometheus alert.
    pub alert: &'static str,
    /// The alert's severity.
    pub severity: &'static str,
    /// What users notice during a failure, in complete sentences.
    pub impact: &'static str,
    /// What the operator should do about a failure, in complete sentences.
    pub remedy: &'static str,
}

macro_rules! declare_dependencies {
    ($($(#[$doc:meta])* $kind:ident { $($fields:tt)* })*) => {
        /// A kind of external system that the cluster depends on.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum DependencyKind {
            $($(#[$doc])* $kind,)*
        }

        impl DependencyKind {
            /// All kinds, in the order in which they are shown.
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// Returns the kind's declaration.
            #[must_use]
            pub const fn declaration(self) -> &'static Declaration {
                match self {
                    $(Self::$kind => &Declaration { $($fields)* },)*
                }
            }
        }
    };
}

declare_dependencies! {
    /// The history database.
    Database {
        label: "database",
        title: "database",
        is_per_tenant: false,
        alert: "CordboardDatabaseFailing",
        severity: "warning",
        impact: "Calls continue and the nodes buffer their records. Searches, reports, campaigns, SMS and webhooks wait.",
        remedy: "Check that the database is running, writable and not full, and that the workers' `--database` names the cluster's own database. If that is lost, restore it from a backup.",
    }
    /// The object store for call recordings, including a separate store for chunks.
    RecordingStore {
        label: "recording_store",
        title: "recording store",
        is_per_tenant: false,
        alert: "CordboardRecordingStoreFailing",
        severity: "critical",
        impact: "New recordings cannot be played. Gateways spool the audio, and lose it once their spools are full.",
        remedy: "Check that `--recording-store` is reachable or mounted and has free space, and that its credentials are valid.",
    }
    /// A master key of the recordings, named by its fingerprint.
    MasterKey {
        label: "master_key",
        title: "master key",
        is_per_tenant: false,
        alert: "CordboardMasterKeyFailing",
        severity: "warning",
        impact: "Calls are still recorded, but a worker without the key cannot assemble or play their recordings.",
        remedy: "Give every worker a `--recording-master-key` for each fingerprint in `cordctl recording key list`.",
    }
    /// The object store for voicemail.
    VoicemailStore {
        label: "voicemail_store",
        title: "voicemail store",
        is_per_tenant: false,
        alert: "CordboardVoicemailStoreFailing",
        severity: "warning",
        impact: "New voicemail stays on the nodes' disks, and older voicemail cannot be played.",
        remedy: "Check that `--voicemail-store` is reachable and has free space, and that its credentials are valid.",
    }
    /// A speech-to-text (STT) engine, named `primary` or `fallback`.
    SpeechToText {
        label: "speech_to_text",
        title: "speech-to-text engine",
        is_per_tenant: false,
        alert: "CordboardSpeechToTextFailing",
        severity: "warning",
        impact: "Unless another engine answers, IVR flows do not understand speech, and transcripts wait.",
        remedy: "Check that the engine is running and not overloaded, and check its URL or command and its API key in the workers' `--stt-*` flags.",
    }
    /// The text-to-speech (TTS) engine.
    TextToSpeech {
        label: "text_to_speech",
        title: "text-to-speech engine",
        is_per_tenant: false,
        alert: "CordboardTextToSpeechFailing",
        severity: "warning",
        impact: "Existing prompts still play, but new texts and callers' names cannot be spoken.",
        remedy: "Check that the engine is running, and check its URL or command and its API key in the workers' `--tts-*` flags.",
    }
    /// The language model that writes summaries.
    LanguageModel {
        label: "language_model",
        title: "language model",
        is_per_tenant: false,
        alert: "CordboardLanguageModelFailing",
        severity: "warning",
        impact: "Agents get no summaries, and write their notes themselves. Calls and wrap-up are not delayed.",
        remedy: "Check that the service is running and not overloaded, and check its URL, model and API key in the workers' `--llm-*` flags.",
    }
    /// The SMTP server.
    Smtp {
        label: "smtp",
        title: "SMTP server",
        is_per_tenant: false,
        alert: "CordboardSmtpFailing",
        severity: "warning",
        impact: "Voicemail e-mails and scheduled reports are retried later.",
        remedy: "Check that `--smtp-server` is reachable, that the password or OAuth client is still valid, and that the server accepts the sender.",
    }
    /// A SIP trunk, named as its document is.
    Trunk {
        label: "trunk",
        title: "trunk",
        is_per_tenant: false,
        alert: "CordboardTrunkFailing",
        severity: "warning",
        impact: "Outbound calls take another host or trunk, or fail. A carrier sends no calls to a trunk that is not registered.",
        remedy: "Check the trunk's `hosts` and `login`, the firewall, and the carrier's status page.",
    }
    /// An SMS provider, named as its document is.
    SmsProvider {
        label: "sms_provider",
        title: "SMS provider",
        is_per_tenant: true,
        alert: "CordboardSmsProviderFailing",
        severity: "warning",
        impact: "Text messages wait in the outbox until they expire.",
        remedy: "Check the provider's address, credentials and account balance. `cordctl sms providers` shows how many messages wait.",
    }
    /// The IMAP server of an e-mail inbox, named as the Inbox is.
    InboxImap {
        label: "inbox_imap",
        title: "inbox IMAP server",
        is_per_tenant: true,
        alert: "CordboardInboxImapFailing",
        severity: "warning",
        impact: "Customers' e-mails stay in the mailbox, and reach no agent until the server works again.",
        remedy: "Check the Inbox's `email.imap` and `email.folder`, the egress rules, and that the password or OAuth client is still valid.",
    }
    /// The SMTP server of an e-mail inbox, named as the Inbox is.
    InboxSmtp {
        label: "inbox_smtp",
        title: "inbox SMTP server",
        is_per_tenant: true,
        alert: "CordboardInboxSmtpFailing",
        severity: "warning",
        impact: "Agents' replies wait, and are sent when the server works again.",
        remedy: "Check the Inbox's `email.smtp`, the egress rules, that the password or OAuth client is still valid, and that the server accepts `email.address` as the sender.",
    }
    /// A server that the HTTP lookups of IVR flows contact, named by its host and port.
    Lookup {
        label: "lookup",
        title: "lookup server",
        is_per_tenant: true,
        alert: "CordboardLookupFailing",
        severity: "warning",
        impact: "IVR flows take the `otherwise` route of their HTTP lookups.",
        remedy: "Check that the server is running and answers within the lookup's time limit, and check the lookup's secrets and the egress rules.",
    }
    /// A webhook, named as its document is.
    Webhook {
        label: "webhook",
        title: "webhook",
        is_per_tenant: true,
        alert: "CordboardWebhookFailing",
        severity: "warning",
        impact: "Events wait in the outbox, and are retried for three days.",
        remedy: "Check the receiver and its certificate, and the webhook's URL and secret. `cordctl webhook test NAME` tries it at once.",
    }
    /// The OpenID Connect provider for SSO, named by its issuer's host and port.
    IdentityProvider {
        label: "identity_provider",
        title: "identity provider",
        is_per_tenant: true,
        alert: "CordboardIdentityProviderFailing",
        severity: "warning",
        impact: "Users cannot log in with SSO. Existing sessions and passwords still work.",
        remedy: "Check that the provider is reachable, and that the client secret has not expired.",
    }
}

/// One external system.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Dependency {
    /// The kind of system.
    pub kind: DependencyKind,
    /// The display name of the tenant that it belongs to, or empty if all tenants share it.
    pub tenant_name: String,
    /// Tells the dependencies of one kind apart. It is empty if there is only one.
    pub name: String,
}

impl DependencyKind {
    /// Returns the kind with this label, or `None` for a kind of a later release.
    #[must_use]
    pub fn from_label(label: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.declaration().label == label)
    }

    /// Returns the only dependency of this kind, which all tenants share.
    #[must_use]
    pub fn single(self) -> Dependency {
        self.named("")
    }

    /// Returns one of the dependencies of this kind that all tenants share.
    #[must_use]
    pub fn named(self, name: &str) -> Dependency {
        debug_assert!(!self.declaration().is_per_tenant, "{self:?} needs a tenant");
        Dependency { kind: self, tenant_name: String::new(), name: name.to_owned() }
    }

    /// Returns a tenant's dependency of this kind. The tenant's name may have either spelling.
    #[must_use]
    pub fn of_tenant(self, tenant: &str, name: &str) -> Dependency {
        debug_assert!(self.declaration().is_per_tenant, "{self:?} belongs to no tenant");
        let tenant_name = TenantName::new(tenant).display_name().to_owned();
        Dependency { kind: self, tenant_name, name: name.to_owned() }
    }
}
