//! All limits and default timeouts of a tenant. Every replica must use the same values.

/// The maximum value of the state machine's clock. Later times are clamped to it, so that adding a
/// delay never overflows.
pub const TIME_MAX: u64 = u64::MAX / 4;
/// The minimum ring time in milliseconds for a phone that is rung again after a failover.
pub const RING_AGAIN_MS_MIN: u64 = 3_000;
/// The number of conversations from which an agent can pick, start or reopen no further one.
pub(crate) const CHOSEN_CONVERSATIONS_MAX: usize = 25;
/// How far ahead the follow-up of a conversation may be.
pub(crate) const FOLLOW_UP_MS_MAX: u64 = 366 * 86_400_000;
/// The minimum delay in seconds before a busy or unreachable agent gets another offer. It prevents
/// tight offer loops.
pub const DELAY_SECONDS_MIN: u32 = 1;
/// The maximum lifetime of a SIP registration in seconds.
pub const CONTACT_SECONDS_MAX: u32 = 7 * 24 * 3600;
/// How long a client may be idle, in milliseconds, before the cached replies to its commands are
/// discarded. The cache stops a retried command from being executed twice.
pub const SENDER_IDLE_MS: u64 = 3_600_000;
/// The maximum number of concurrent calls per agent.
pub const CAPACITY_MAX: u8 = 10;
/// The minimum idle time in milliseconds before a client can be evicted from the full command
/// deduplication cache.
pub const SENDER_IDLE_MS_MIN: u64 = 60_000;
/// The default call priority. Priority 1 is served first.
pub const PRIORITY_DEFAULT: u32 = 5;
/// The maximum time in milliseconds to wait for an external routing service to choose an agent.
pub const EXTERNAL_ROUTER_MS_MAX: u32 = 5_000;
/// The maximum number of candidate agents that are sent to an external routing service.
pub const EXTERNAL_ROUTER_CANDIDATES_MAX: usize = 50;
/// The default limit of an extended wrap-up in seconds.
pub const WRAP_UP_SECONDS_MAX_DEFAULT: u32 = 600;
/// The default ring time of a forwarding target in seconds.
pub const FORWARD_SECONDS_DEFAULT: u32 = 20;
/// The default ring time in seconds before a call is forwarded on no answer.
pub const NO_ANSWER_SECONDS_DEFAULT: u32 = 15;
/// How often, in seconds, a queue re-evaluates a rule whose condition is not yet true. This applies
/// to overflow rules and to rules that remove waiting callers.
pub const CONDITION_RECHECK_SECONDS: u32 = 5;
/// How far ahead a callback can be scheduled.
pub const CALLBACK_AHEAD_MS_MAX: u64 = 30 * 24 * 3_600_000;
/// How long a conversation waits for the leader to run its flow, before it goes to its inbox's queue.
pub const TEXT_FLOW_TIMEOUT_MS: u64 = 300_000;
/// The time in seconds that a rejected caller has to hear the final prompt.
pub const FINAL_PROMPT_SECONDS: u32 = 10;
/// The number of calls that a queue must have handled before it estimates wait times.
pub const ESTIMATE_CALLS_MIN: u64 = 5;
/// How long, in milliseconds, an agent who transfers a call to a queue is excluded from being
/// offered that same call.
pub const TRANSFER_EXCLUSION_MS: u64 = 15_000;
/// The maximum ring time in milliseconds of a call that an agent places.
pub const OUTBOUND_RING_MS: u64 = 180_000;
/// Only the caller gives up an emergency call. This limit merely frees a call that is stuck.
pub const EMERGENCY_RING_MS: u64 = 86_400_000;
/// The most categories that one alert names.
pub(crate) const ALERT_CATEGORIES_MAX: usize = 1_000;
/// How long an emergency call's alert stays active, and a call back rings its agent.
pub const EMERGENCY_ALERT_MS: u64 = 3_600_000;
/// How long a call back from the emergency services rings each agent.
pub const EMERGENCY_CALLBACK_RING_MS: u64 = 30_000;
/// The maximum number of notices about one call.
pub const NOTICES_MAX: usize = 16;
/// The maximum length of a notice.
pub const NOTICE_CHARS_MAX: usize = 200;
/// How long, in milliseconds, the idempotency key of a call that the API has started is remembered.
pub const REQUEST_RETENTION_MS: u64 = 24 * 3_600_000;
/// The maximum number of such keys. The oldest is forgotten first.
pub const RECENT_REQUESTS_MAX: usize = 100_000;
/// The maximum number of variables of a call, apart from those of a campaign's contact.
pub const VARIABLES_MAX: usize = 32;
/// The maximum size of the value of a variable that the API sets.
pub const VARIABLE_VALUE_BYTES_MAX: usize = 1_024;
/// The time in milliseconds allowed for the success or failure prompt that plays after a user dials
/// a feature code (star code). The call is then hung up.
pub const STAR_CODE_RESULT_MS: u64 = 2_000;
pub use core_types::call_statistics::INTERVAL_MS;
/// The maximum number of targets that are tried from one SIP 3xx response.
pub const REDIRECT_TARGETS_MAX: usize = 4;
/// The maximum number of digits in a star code.
pub const STAR_CODE_DIGITS_MAX: usize = 40;
/// The maximum number of supervisors who monitor one call. With the other parties of a conference,
/// they must fit into a gateway's audio mix of ten legs.
pub const MONITORS_PER_CALL_MAX: usize = 4;
/// The maximum number of parties in a conference, without the supervisors who monitor it.
pub(crate) const CONFERENCE_PARTIES_MAX: usize = 6;
/// The maximum number of a tenant's supervisors who monitor calls or follow agents at once.
pub const MONITOR_SESSIONS_MAX: usize = 256;
/// The maximum number of a tenant's monitoring actions that wait to be written to the audit log.
pub const PENDING_AUDITS_MAX: usize = 512;
/// The time in milliseconds after which an unconfirmed audit record is sent again.
pub const AUDIT_RETRY_MS: u64 = 15_000;
/// The maximum number of unresolved alerts about agents. Further ones are raised when there is room.
pub const AGENT_ALERTS_MAX: usize = 2_000;
/// The maximum number of measurements in one `UpdateAlerts` command.
pub const ALERT_MEASUREMENTS_MAX: usize = 200;
/// The maximum number of addresses that have alert e-mails pending.
pub const ALERT_RECIPIENTS_MAX: usize = 1_000;
/// The maximum number of events that one alert e-mail lists. It counts the others.
pub const ALERT_EMAIL_LINES_MAX: usize = 25;
/// The number of attempts to send an alert e-mail. Their delays add up to about 40 minutes, after
/// which the e-mail would be out of date.
pub const ALERT_EMAIL_ATTEMPTS_MAX: u32 = 9;
/// The timeout of one e-mail delivery attempt in milliseconds.
pub const EMAIL_ATTEMPT_MS: u64 = 180_000;
/// The delay in milliseconds after the first failed e-mail attempt. It doubles with each attempt.
pub const EMAIL_BACKOFF_MS: u64 = 10_000;
/// The maximum delay between two e-mail attempts in milliseconds.
pub const EMAIL_BACKOFF_MS_MAX: u64 = 3_600_000;
/// The voicemail age in milliseconds after which e-mail delivery is abandoned.
pub const EMAIL_RETRY_PERIOD_MS: u64 = 3 * 24 * 3_600_000;
/// The maximum number of stored characters of an e-mail delivery error.
pub const EMAIL_ERROR_CHARS_MAX: usize = 200;
/// The maximum size of an agent's call note in bytes.
pub const NOTE_BYTES_MAX: usize = 4_000;
/// The wrap-up time that remains at least after a required disposition has been set, so that the
/// agent can correct it before the next offer.
pub const AFTER_DISPOSITION_MS: u64 = 10_000;
/// The maximum number of segments in the record of a conversation's contact.
pub const CONVERSATION_SEGMENTS_MAX: usize = 400;
/// The maximum number of handling periods, wrap-ups and dispositions in that record.
pub const CONVERSATION_PARTS_MAX: usize = 100;
/// The maximum number of open conversations on one page.
pub const CONVERSATION_PAGE_MAX: u32 = 1_000;
/// The maximum number of open conversations that a page skips.
pub const CONVERSATION_OFFSET_MAX: u32 = 10_000;
/// How long, in milliseconds, a message waits for the document of its inbox to reach the shard.
pub const UNKNOWN_INBOX_MS: u64 = 600_000;
/// The maximum number of script answers of one call, which can pass through several queues.
pub const SCRIPT_ANSWERS_MAX: usize = 100;
/// The maximum length of an answer to a script's text field.
pub const SCRIPT_ANSWER_CHARS_MAX: usize = 200;

/// The size limits of one tenant's state. They are fields instead of constants so that tests can
/// lower them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TenantLimits {
    /// The maximum number of calls in the tenant. A call that has ended still counts until the
    /// gateway confirms that all its legs have ended.
    pub calls_max: usize,
    /// The number of open conversations from which the tenant's inboxes refuse new ones.
    pub conversations_max: usize,
    /// The maximum number of waiting calls per queue, regardless of the queue's own limit.
    pub waiting_per_queue_max: usize,
    /// The maximum number of legs stored per call. When a call exceeds it, the oldest leg that has
    /// already been hung up is forgotten.
    pub legs_per_call_max: usize,
    /// The maximum number of agents.
    pub agents_max: usize,
    /// The maximum number of queues.
    pub queues_max: usize,
    /// The maximum number of DIDs.
    pub numbers_max: usize,
    /// The maximum number of queue memberships per agent.
    pub queues_per_agent_max: usize,
    /// The maximum number of registered SIP contacts per agent.
    pub contacts_per_agent_max: usize,
    /// The maximum number of gateways, including lost ones.
    pub gateways_max: usize,
    /// The maximum number of clients whose command replies are cached to deduplicate retries.
    pub senders_max: usize,
    /// The maximum number of cached command replies that one client has not yet acknowledged.
    pub replies_per_sender_max: usize,
    /// The maximum size in bytes of a name, phone number, reason or digit string.
    pub name_bytes_max: usize,
    /// The maximum size of a SIP URI in bytes.
    pub contact_bytes_max: usize,
    /// The maximum size of a leg's SIP dialog state in bytes.
    pub dialog_state_bytes_max: usize,
    /// The maximum number of callers whose last agent is remembered for sticky routing.
    pub sticky_callers_max: usize,
    /// The maximum number of skills, including deleted ones.
    pub skills_max: usize,
    /// The maximum number of configuration documents, each of which defines one queue, agent, DID
    /// or similar object.
    pub documents_max: usize,
    /// The maximum number of queues in which one call can wait.
    pub queues_per_call_max: usize,
    /// The maximum number of conversations that one call's CDR lists. A transfer starts a new
    /// conversation.
    pub parts_per_call_max: usize,
    /// The maximum number of voicemails, including those being recorded.
    pub voicemails_max: usize,
    /// The maximum number of voicemail e-mails that are sent concurrently.
    pub emails_in_flight_max: usize,
    /// The time in milliseconds that a call whose gateway was lost waits for another gateway before
    /// it fails.
    pub orphan_timeout_ms: u64,
    /// How long such a call still waits for its own gateway, which may only be cut off from the nodes.
    pub partition_timeout_ms: u64,
}

impl Default for TenantLimits {
    fn default() -> Self {
        TenantLimits {
            calls_max: 250_000,
            conversations_max: 500_000,
            waiting_per_queue_max: 100_000,
            legs_per_call_max: 32,
            agents_max: 100_000,
            queues_max: 10_000,
            numbers_max: 100_000,
            queues_per_agent_max: 200,
            contacts_per_agent_max: 8,
            gateways_max: 1_000,
            senders_max: 4_096,
            replies_per_sender_max: 32_768,
            name_bytes_max: 256,
            contact_bytes_max: 1_024,
            dialog_state_bytes_max: 16_384,
            sticky_callers_max: 200_000,
            skills_max: 10_000,
            documents_max: 500_000,
            queues_per_call_max: 8,
            parts_per_call_max: 32,
            voicemails_max: 10_000,
            emails_in_flight_max: 8,
            orphan_timeout_ms: 60_000,
            partition_timeout_ms: 300_000,
        }
    }
}

/// Returns the delay in milliseconds before the next delivery attempt, given the number of attempts
/// so far.
#[must_use]
pub fn email_backoff_ms(tries: u32) -> u64 {
    EMAIL_BACKOFF_MS.saturating_mul(1 << tries.saturating_sub(1).min(30)).min(EMAIL_BACKOFF_MS_MAX)
}
