//! Named limits on the configuration. The ranges of simple settings are declared as field options
//! in `document.proto`, and the maximum number of documents of each kind is in `document_kinds.rs`.

use std::ops::RangeInclusive;

/// Maximum total size of the YAML files in one `cordctl apply`. It fits 100,000 hand-written agents
/// and stays below the gRPC message limit.
pub const TEXT_BYTES_MAX: usize = 48 * 1024 * 1024;
/// Maximum total number of YAML keys and values in one `cordctl apply`.
pub const YAML_NODES_MAX: usize = 8_000_000;
/// Maximum nesting depth of a YAML document.
pub const DEPTH_MAX: usize = 32;
/// Maximum number of validation errors that one `cordctl apply` shows.
pub const ERRORS_MAX: usize = 1_000;
/// Maximum number of documents that one error or warning names.
pub const NAMES_SHOWN_MAX: usize = 10;
/// Maximum number of validation errors that are collected while parsing, which bounds the memory
/// that hostile input can consume.
pub const ERRORS_COLLECTED_MAX: usize = 10_000;
/// Maximum length of the name of a configuration document, such as a queue or an agent, in
/// characters.
pub const NAME_CHARS_MAX: usize = 64;
/// Maximum length of a document's display title, in characters.
pub const TITLE_CHARS_MAX: usize = 100;
/// Maximum length of an agent's SIP contact, in characters.
pub const CONTACT_CHARS_MAX: usize = 255;
/// Maximum length of a password, in characters.
pub const PASSWORD_CHARS_MAX: usize = 128;
/// Maximum number of queues per agent.
pub const AGENT_QUEUES_MAX: usize = 64;
/// The maximum number of temporary assignments of one agent.
pub const ASSIGNMENTS_MAX: usize = 64;
/// The longest duration of a temporary assignment, which is seven days.
pub const ASSIGNMENT_MINUTES_MAX: u32 = 7 * 24 * 60;
/// The maximum number of agents in one request that lists or changes assignments.
pub const ASSIGNED_AGENTS_MAX: usize = 200;
/// Maximum number of source addresses per trunk.
pub const TRUNK_ADDRESSES_MAX: usize = 256;
/// Maximum number of outbound hosts per trunk.
pub const TRUNK_HOSTS_MAX: usize = 16;
/// Maximum number of dialling prefixes per trunk.
pub const TRUNK_PREFIXES_MAX: usize = 256;
/// Maximum length of a trunk's user name or realm, in characters.
pub const LOGIN_CHARS_MAX: usize = 128;
/// Maximum length of a domain name, in characters (RFC 1035 section 2.3.4).
pub const DOMAIN_CHARS_MAX: usize = 253;
/// Maximum length of one label of a domain name, in characters.
pub const LABEL_CHARS_MAX: usize = 63;
/// Maximum number of distinct time zones in the configuration. Each is compiled into a table of UTC
/// offset changes that every node stores.
pub const ZONES_MAX: usize = 64;
/// Maximum number of tenants in the cluster.
pub const TENANTS_MAX: usize = 1_000;
/// Maximum number of entries in a list of skills. It applies both to an agent's skills and to the
/// skills that a phone number, queue or overflow rule requires.
pub const SKILL_LEVELS_MAX: usize = 64;
/// Maximum number of routes in an inbound phone number's `route.timed` list. Each of these routes
/// applies according to a schedule.
pub const ROUTES_MAX: usize = 64;
/// Maximum number of caller IDs in one `Caller` document, which sets routing rules for those
/// callers.
pub const CALLER_NUMBERS_MAX: usize = 1_000;
/// Maximum number of phone numbers and prefixes in one `forwarded-from` condition.
pub const FORWARDING_NUMBERS_MAX: usize = 100;
/// Maximum number of phone numbers and prefixes in one `Region` document, which groups caller IDs
/// for routing conditions.
pub const REGION_NUMBERS_MAX: usize = 10_000;
/// Maximum number of phone numbers and prefixes in one `Unit` document.
pub const UNIT_NUMBERS_MAX: usize = 1_000;
/// Maximum number of conditional routes (`route.first`) per inbound phone number.
pub const CONDITIONAL_ROUTES_MAX: usize = 64;
/// Maximum length of a dialled number or caller ID, in characters.
pub const NUMBER_CHARS_MAX: usize = 64;
/// Maximum number of stages in a queue's progressive ring strategy, in which each stage rings
/// further agents.
pub const PROGRESSIVE_STEPS_MAX: usize = 32;
/// Maximum number of overflow rules per queue.
pub const OVERFLOW_STEPS_MAX: usize = 32;
/// Maximum number of `join` rules per queue, which act on a call as it enters the queue.
pub const JOIN_RULES_MAX: usize = 32;
/// Maximum number of answer fields in a queue's call script.
pub const SCRIPT_FIELDS_MAX: usize = 20;
/// Maximum number of entries in a queue's `disposition_examples`.
pub const DISPOSITIONS_WITH_EXAMPLES_MAX: usize = 100;
/// Maximum number of examples in all of those entries together.
pub const DISPOSITION_EXAMPLES_MAX: usize = 1_000;
/// Maximum number of announcements per queue.
pub const ANNOUNCEMENTS_MAX: usize = 32;
/// Maximum number of agent states, such as ready or talking, that one routing condition can list.
pub const AGENT_STATES_MAX: usize = 6;
/// Maximum number of opening time ranges in one `hours` list of a business hours schedule.
pub const HOURS_MAX: usize = 64;
/// Maximum number of holidays and other special dates per business hours schedule or calendar.
pub const DATES_MAX: usize = 1_000;
/// Maximum number of seasons (yearly date ranges with their own opening hours) per schedule.
pub const SEASONS_MAX: usize = 64;
/// Maximum number of call forwarding rules per agent.
pub const FORWARD_RULES_MAX: usize = 16;
/// Maximum number of destinations per forwarding rule.
pub const FORWARD_TARGETS_MAX: usize = 16;
/// Maximum length, in characters, of the URL of the gRPC service that selects agents for a queue
/// with `strategy: external`.
pub const ENDPOINT_CHARS_MAX: usize = 255;
/// Maximum number of phone number prefixes in an agent's `calls_out` list, which restricts the
/// agent's outbound calls.
pub const CALLS_OUT_MAX: usize = 64;
/// Maximum length of an email address, in characters (RFC 5321, 4.5.3.1).
pub const MAIL_CHARS_MAX: usize = 254;
/// Maximum length of the part of an email address before the @, in characters.
pub const MAIL_LOCAL_PART_CHARS_MAX: usize = 64;
/// Maximum number of names in a scheduled report's `only` list, which limits the report to
/// particular queues, agents or similar items.
pub const REPORT_NAMES_MAX: usize = 1_000;
/// Maximum number of sections in an evaluation form.
pub const FORM_SECTIONS_MAX: usize = 20;
/// Maximum number of questions in all sections of an evaluation form.
pub const FORM_QUESTIONS_MAX: usize = 100;
/// Maximum number of options per question in an evaluation form. It fits a scale from 0 to 10.
pub const FORM_OPTIONS_MAX: usize = 11;
/// Maximum number of steps in an IVR flow.
pub const STEPS_MAX: usize = 500;
/// Maximum number of branches of a percentage split.
pub const SPLIT_BRANCHES_MAX: usize = 20;
/// Allowed range of the percentage of calls that take one branch of a split.
pub const SPLIT_PERCENT: RangeInclusive<u32> = 1..=100;
/// Maximum number of phone numbers and prefixes that a computed destination may dial.
pub const ALLOWED_NUMBERS_MAX: usize = 1_000;
/// Maximum number of rows in a table.
pub const TABLE_ROWS_MAX: usize = 10_000;
/// Maximum number of columns in a table.
pub const TABLE_COLUMNS_MAX: usize = 32;
/// Maximum length of a table's key or cell, in characters. Any such text fits into a call variable.
pub const TABLE_CELL_CHARS_MAX: usize = 256;
/// Maximum size of the keys and cells of one table.
pub const TABLE_BYTES_MAX: usize = 1 << 20;
/// Maximum size of the keys and cells of all tables of a tenant.
pub const TENANT_TABLE_BYTES_MAX: usize = 16 << 20;
/// Allowed range of the DTMF input timeout, in seconds.
pub const ASK_SECONDS: RangeInclusive<u32> = 1..=60;
/// Allowed range of the number of attempts that a caller gets to enter valid DTMF input in an IVR
/// `ask` step.
pub const TRIES: RangeInclusive<u32> = 1..=10;
/// Allowed range of the length of an extension dialled in an IVR menu.
pub const EXTENSION_DIGITS: RangeInclusive<u32> = 1..=10;
/// Allowed range of the number of DTMF digits that an IVR `ask` step collects into a call variable.
pub const ANSWER_DIGITS: RangeInclusive<u32> = 1..=32;
/// Allowed range of the highest CSAT score that a caller can give.
pub const CSAT_SCALE: RangeInclusive<u32> = 2..=10;
/// Allowed range of a voice bot's silence timeout, in seconds.
pub const BOT_WAIT_SECONDS: RangeInclusive<u32> = 1..=60;
/// Allowed range of a voice bot conversation's time limit, in seconds.
pub const BOT_SECONDS: RangeInclusive<u32> = 5..=3_600;
/// Maximum number of intents (results that a voice bot can report, each with a routing action) per
/// IVR voice bot step.
pub const INTENTS_MAX: usize = 100;
/// Maximum number of speech intents per IVR `ask` step.
pub const SPEECH_INTENTS_MAX: usize = 50;
/// The maximum number of choices of a slot, whose positions have at most two digits.
pub const SLOT_CHOICES_MAX: usize = 99;
/// The maximum number of synonyms of one choice.
pub const SYNONYMS_MAX: usize = 20;
/// Maximum number of phrases per speech intent.
pub const INTENT_PHRASES_MAX: usize = 100;
/// Maximum number of out-of-scope examples of an `ask` step.
pub const OUT_OF_SCOPE_MAX: usize = 200;
/// Maximum number of phrases and out-of-scope examples of an `ask` step. The time to train its
/// classifier grows with the cube of this number.
pub const STEP_PHRASES_MAX: usize = 1_000;
/// Maximum size of those phrases and examples together. Each attempt sends them to a gateway.
pub const STEP_PHRASE_BYTES_MAX: usize = 128 * 1024;
/// Maximum length of a phrase or an out-of-scope example, in characters.
pub const PHRASE_CHARS_MAX: usize = 500;
/// Allowed range of the thresholds and the margin of a speech menu's confidence scores.
pub const CONFIDENCE_SCORE: RangeInclusive<u32> = 1..=100;
/// Maximum length of a voice bot's URL, in characters.
pub const BOT_URL_CHARS_MAX: usize = 1_000;
/// Maximum number of variables stored per call.
pub const CALL_VARIABLES_MAX: usize = 32;
/// Allowed range of an HTTP lookup's timeout, in milliseconds.
pub const HTTP_LOOKUP_MS: RangeInclusive<u32> = 100..=10_000;
/// Maximum length of an HTTP URL, in characters.
pub const URL_CHARS_MAX: usize = 2_000;
/// The length of a webhook's signing key in bytes, as Standard Webhooks specifies it.
pub const SIGNING_KEY_BYTES: RangeInclusive<usize> = 24..=64;
/// Maximum number of signing keys in a webhook's secret.
pub const SIGNING_KEYS_MAX: usize = 3;
/// Maximum number of headers per HTTP lookup.
pub const HEADERS_MAX: usize = 32;
/// Maximum length of an HTTP lookup's JSON body before its placeholders are replaced, in characters.
pub const BODY_CHARS_MAX: usize = 16_384;
/// Maximum length of a JSON path in an HTTP lookup, in characters.
pub const PATH_CHARS_MAX: usize = 255;
/// Maximum number of prompts and variables that one IVR step plays.
pub const SPEECH_PARTS_MAX: usize = 16;
/// Maximum length of a button's text in a chat menu.
pub const BUTTON_CHARS_MAX: usize = 60;
/// Maximum number of languages per prompt.
pub const LANGUAGES_MAX: usize = 32;
/// Maximum length of a prompt's TTS text, in characters.
pub const PROMPT_CHARS_MAX: usize = 4_000;
/// Maximum number of documents, and of recordings, in the draft of an IVR flow.
pub const DRAFT_DOCUMENTS_MAX: usize = 1_000;
/// Maximum size of the draft of an IVR flow, including the live documents on which it is based.
pub const DRAFT_BYTES_MAX: usize = 1 << 20;
/// Maximum number of star codes (feature codes that agents dial) per tenant.
pub const STAR_CODES_MAX: usize = 64;
/// Maximum number of keys in a star code, excluding the leading `*` or `#`.
pub const STAR_CODE_DIGITS_MAX: usize = 4;
/// Maximum number of names shown in a routing loop error.
pub const LOOP_SHOWN_MAX: usize = 10;
/// The maximum number of retry rules in a campaign.
pub const RETRY_RULES_MAX: usize = 100;

/// Allowed range of the ring timeout, in seconds.
pub const RING_SECONDS: RangeInclusive<u32> = 1..=300;
/// Allowed range of a call's priority.
pub const PRIORITY: RangeInclusive<u32> = 1..=9;
/// The agent tiers for which a queue can configure a delay. A tier is a priority group of agents,
/// and its delay is how long a call must wait before those agents may take it. Tier 1 never has a
/// delay.
pub const DELAYED_TIER: RangeInclusive<u32> = 2..=9;
/// Allowed range of a skill level.
pub const SKILL_LEVEL: RangeInclusive<u32> = 1..=100;
/// Allowed range of the skill level in a `relax` action. That action lowers the level that an agent
/// needs in order to take a waiting call. Level 0 removes the skill requirement.
pub const RELAXED_LEVEL: RangeInclusive<u32> = 0..=100;
/// Allowed range, in minutes, of the period over which strategies such as `fewest-calls` compare
/// agents' workload.
pub const WINDOW_MINUTES: RangeInclusive<u32> = 1..=1_440;
/// Allowed range of the number of agents that one stage of the progressive ring strategy starts
/// ringing.
pub const STEP_AGENTS: RangeInclusive<u32> = 1..=100;
/// Allowed range, in seconds, of routing delays that may be zero, such as the waiting time before
/// an overflow rule applies.
pub const DURATION_SECONDS: RangeInclusive<u32> = 0..=86_400;
/// Allowed range, in seconds, of routing durations that must not be zero, such as the interval
/// between announcements.
pub const POSITIVE_DURATION_SECONDS: RangeInclusive<u32> = 1..=86_400;
/// Allowed range of the threshold in the `waiting-over` routing condition, which tests how many
/// calls are waiting in a queue.
pub const WAITING_OVER: RangeInclusive<u32> = 1..=1_000_000;
/// Allowed range of the SIP status with which a call is rejected.
pub const SIP_STATUS: RangeInclusive<u32> = 400..=699;
/// Allowed range of the year in a date.
pub const YEAR: RangeInclusive<u32> = 2_000..=2_099;

/// The syntax of document and prompt names, as shown in error messages.
pub const NAME_ALLOWED: &str = "1 to 64 letters, digits and . _ - +";

/// Returns whether `text` is a valid name for a document or a prompt.
pub fn is_name(text: &str) -> bool {
    (1..=NAME_CHARS_MAX).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-+".contains(&byte))
}

/// Maximum length of a disposition or a break reason, in characters.
pub const DISPOSITION_CHARS_MAX: usize = 64;

/// The syntax of dispositions and break reasons, as shown in error messages.
pub const LABEL_ALLOWED: &str = "one line of 1 to 64 characters";

/// Returns whether `text` is a valid disposition or break reason.
pub fn is_label(text: &str) -> bool {
    is_line(text, DISPOSITION_CHARS_MAX)
}

/// Returns whether `text` is one line of 1 to `chars_max` characters.
pub(crate) fn is_line(text: &str, chars_max: usize) -> bool {
    let is_invalid = |it: char| it.is_control() || matches!(it, '\u{2028}' | '\u{2029}');
    (1..=chars_max).contains(&text.chars().count()) && !text.contains(is_invalid)
}

/// The format of phone numbers, as shown in errors.
pub const NUMBER_ALLOWED: &str = "1 to 64 letters, digits and . _ - + * #, such as +493012345";

/// Returns whether `text` is a valid dialled number or caller ID.
pub fn is_phone_number(text: &str) -> bool {
    (1..=NUMBER_CHARS_MAX).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-+*#".contains(&byte))
}

/// Maximum number of changed documents for which the result of a configuration change lists the old
/// and new value of each field.
pub const DIFFED_DOCUMENTS_MAX: usize = 1_000;
/// Maximum number of phone number prefixes in the `callback_allow` list, and likewise in
/// `callback_allow_premium`. These settings control which numbers a queue callback may dial.
pub(crate) const CALLBACK_PREFIXES_MAX: usize = 1_000;
