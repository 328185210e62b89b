//! Describes how a node schedules a task.

use std::time::Duration;

use crate::v1::{TaskPriority, WorkerCapability};

/// How a node schedules a task, and how a worker counts it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TaskProperties {
    /// The task's name in logs and metric labels.
    pub label: &'static str,
    /// What a worker must be configured for.
    pub capability: WorkerCapability,
    /// The concurrency limit that the task counts towards, which also gives its priority.
    pub budget: Budget,
    /// True if the task may be sent to another worker although it may already have run.
    pub is_repeatable: bool,
    /// True if the task contacts customers or their systems, or removes their data from the object
    /// store. A rehearsal refuses it.
    pub has_outside_effect: bool,
    /// The time for all attempts, including the wait for the budget.
    pub timeout: Duration,
}

impl TaskProperties {
    /// Describes a repeatable background task.
    pub(super) const fn new(label: &'static str, capability: WorkerCapability) -> Self {
        let timeout = Duration::from_secs(15);
        let budget = Budget::Background;
        Self { label, capability, budget, is_repeatable: true, has_outside_effect: false, timeout }
    }

    pub(super) const fn outside(self) -> Self {
        Self { has_outside_effect: true, ..self }
    }

    pub(super) const fn capability(self, capability: WorkerCapability) -> Self {
        Self { capability, ..self }
    }

    pub(super) const fn budget(self, budget: Budget) -> Self {
        Self { budget, ..self }
    }

    pub(super) const fn at_most_once(self) -> Self {
        Self { is_repeatable: false, ..self }
    }

    pub(super) const fn timeout_s(self, seconds: u64) -> Self {
        self.timeout_ms(seconds * 1_000)
    }

    pub(super) const fn timeout_ms(self, ms: u64) -> Self {
        Self { timeout: Duration::from_millis(ms), ..self }
    }
}

/// A limit on a node's concurrent tasks. Separate budgets keep one kind of work from starving
/// another, and each tenant gets a fair share of every budget (ADR 0111).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Budget {
    /// The HTTP lookups of IVR flows.
    Lookup,
    /// Requests to external routing services.
    Routing,
    /// The steps of SSO logins.
    Sso,
    /// Speech recognition in IVR flows.
    Recognition,
    /// Text-to-speech for callers' names.
    CallerName,
    /// Text-to-speech for the previews of the IVR editor.
    Preview,
    /// Background tasks that have no budget of their own.
    Background,
    /// Tasks that write records to the history database or expire them.
    Export,
    /// Searches, changes and erasures in the history database.
    Query,
    /// Reports, which can run for seconds and must not delay searches.
    Report,
    /// Forecasts, simulations and their imports, which can run for a minute and must not delay reports.
    Planning,
    /// Requests for dial permits, which must not wait for reports.
    Lease,
    /// Deliveries of webhook events and text messages.
    Delivery,
    /// Batches of new messages in conversations, which must not wait for anything else.
    MessageBatches,
    /// Reads of a conversation's messages. After a failover, every open chat has one.
    MessageReads,
    /// Such reads for chat visitors, who are anonymous and must not delay those of agents.
    VisitorReads,
    /// Uploads and downloads of attachments.
    Attachments,
    /// Tasks that assemble, delete or rewrap recordings. A slow store delays only these.
    RecordingJobs,
    /// Reads of recorded audio.
    Playback,
    /// Transcription tasks, which are slow and would otherwise delay e-mails.
    Transcription,
    /// Reads of live transcripts and summaries, of which every call in progress has some.
    AssistReads,
    /// Searches for saved replies and dispositions, which wait for the embeddings service.
    Suggestions,
    /// Requests to the language model, which can take a minute.
    Summaries,
}

/// The size of a [`Budget`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BudgetLimits {
    /// The budget's name in metrics and errors.
    pub name: &'static str,
    /// The most tasks that one tenant runs at once.
    pub tenant_max: usize,
    /// The further tasks that only other tenants can run.
    pub reserve: usize,
    /// The most tasks of one tenant that wait. Further tasks are refused.
    pub waiting_max: usize,
}

impl Budget {
    /// All budgets, in the order of their discriminants.
    pub const ALL: [Self; 23] = [
        Self::Lookup,
        Self::Routing,
        Self::Sso,
        Self::Recognition,
        Self::CallerName,
        Self::Preview,
        Self::Background,
        Self::Export,
        Self::Query,
        Self::Report,
        Self::Planning,
        Self::Lease,
        Self::Delivery,
        Self::MessageBatches,
        Self::MessageReads,
        Self::VisitorReads,
        Self::Attachments,
        Self::RecordingJobs,
        Self::Playback,
        Self::Transcription,
        Self::AssistReads,
        Self::Suggestions,
        Self::Summaries,
    ];

    /// Returns the budget's size. The queues of tasks that a call waits for are short, because an
    /// early fallback is better than a late one.
    #[must_use]
    pub const fn limits(self) -> BudgetLimits {
        let (name, tenant_max, reserve, waiting_max) = match self {
            Self::Lookup => ("lookups", 256, 128, 64),
            Self::Routing => ("routing_requests", 256, 128, 64),
            Self::Sso => ("sso_logins", 256, 64, 1_024),
            Self::Recognition => ("recognitions", 192, 64, 16),
            Self::CallerName => ("caller_names", 8, 4, 256),
            Self::Preview => ("previews", 2, 4, 0),
            Self::Background => ("background_tasks", 64, 16, 1_024),
            Self::Export => ("history_exports", 8, 0, 4_096),
            Self::Query => ("queries", 16, 8, 512),
            Self::Report => ("reports", 8, 4, 64),
            Self::Planning => ("planning_tasks", 4, 4, 16),
            Self::Lease => ("dial_permit_requests", 8, 4, 64),
            // Endpoints that never answer must not delay the others.
            Self::Delivery => ("deliveries", 1_024, 128, 512),
            Self::MessageBatches => ("message_batches", 4, 60, 64),
            Self::MessageReads => ("message_reads", 16, 8, 4_096),
            Self::VisitorReads => ("visitor_reads", 4, 4, 4_096),
            // Each transfer holds up to 25 MiB of the node's memory.
            Self::Attachments => ("attachment_transfers", 4, 4, 64),
            Self::RecordingJobs => ("recording_tasks", 128, 16, 1_024),
            // Each read holds up to 1 MiB of the node's memory.
            Self::Playback => ("playback_reads", 32, 8, 256),
            Self::Transcription => ("transcription_tasks", 64, 8, 1_024),
            Self::AssistReads => ("assist_reads", 8, 4, 4_096),
            Self::Suggestions => ("suggestions", 8, 4, 256),
            Self::Summaries => ("summaries", 32, 8, 256),
        };
        BudgetLimits { name, tenant_max, reserve, waiting_max }
    }

    /// Returns the most tasks that all tenants together run at once.
    #[must_use]
    pub const fn tasks_max(self) -> usize {
        self.limits().tenant_max + self.limits().reserve
    }

    /// Returns the priority of the stream that carries the tasks.
    #[must_use]
    pub const fn priority(self) -> TaskPriority {
        match self {
            Self::Lookup | Self::Routing | Self::Sso | Self::Recognition | Self::CallerName => {
                TaskPriority::Live
            }
            _ => TaskPriority::Background,
        }
    }
}
