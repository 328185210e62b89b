//! A tenant's contact centre (ACD) as a deterministic replicated state machine, without IO, clocks
//! or system randomness.
//!
//! Protobuf commands enter through [`Tenant::apply`], the only place where state changes. The
//! outputs are leg orders (the desired state of each call leg) and records (CDRs and events).
//! Replicas that applied the same entries are equal.
//!
//! # Layers
//! A module imports only from the rows below its own, and from the modules after it in its row. A
//! test rejects import cycles, and `docs/adr/0098` has the reasons.
//!
//! | Layer | Modules |
//! |---|---|
//! | Whole state | `snapshot`, `invariant_checks`, `dtmf_masking`, `tenant_views` |
//! | Dispatch | `tenant_state_machine` |
//! | Across parts | `caller_erasure`, `config_changes`, `leg_orders`, `call_control`, `gateways` |
//! | Wiring | `parts` |
//! | Parts | `alerts`, `call_recording`, `monitoring`, `campaigns`, `voicemail`, `gateway_handover`, `ivr` |
//! | Calls and routing | `queues`, `conversations`, `calls`, `waiting_calls`, `agents`, `statistics`, `wait_accuracy` |
//! | One call | `conditions`, `call_timeline`, `figures`, `announcements`, `call_legs`, `call_timers`, `caller_details` |
//! | Shared state | `context`, `caller_id_lookup`, `gateway_store`, `call_store`, `conversation_store`, `router_state` |
//! | Basics | all others, such as `commands`, `config_document`, `dtmf_rules` and `timer_queue` |
//!
//! A store, such as `CallStore`, owns its rows and keeps its indexes in private fields. A rule is
//! a function, whose first parameter shows what it can reach:
//!
//! | Parameter | Access |
//! |---|---|
//! | `&CallStore`, `&mut VoicemailStore` | that store |
//! | `Context` | the clock, the settings, calls, conversations, gateways, the router and the output |
//! | `Context<impl CallHooks>` | also the few calls into higher layers that the trait declares |
//! | `Context<impl HasVoicemail>` | also IVR flows, and the store of that one part |
//! | `Context<Parts>` | everything; only above the wiring layer |
//!
//! Assertions guard single state changes in debug builds, and [`Tenant::check`] verifies the whole
//! state in tests and after every restore.
//!
//! # Routing
//! The [`router`] crate owns the agents, the queues and the waiting lists, and decides who gets which
//! call. Its documentation has the routing order, and `docs/concepts/routing.md` has examples. This crate is
//! its client for voice: `waiting_calls` hands it calls, `agents` reports what agents and their phones
//! do, and `queues` rings the agents whom it chooses. `conversations` is its client for chat, SMS and
//! e-mail.
//!
//! # Steps of `apply`
//! A retry gets its cached reply. Otherwise `apply` advances tenant time, fires due timers in
//! order, executes the command, fires newly due timers, distributes calls, collects the changed leg
//! orders and caches the reply.

#[macro_use]
mod snapshot_encoding;

mod agents;
mod alerts;
mod announcements;
mod business_hours;
mod call_control;
mod call_legs;
mod call_recording;
mod call_store;
mod call_timeline;
mod call_timers;
mod caller_details;
mod caller_erasure;
mod caller_id_lookup;
mod calls;
mod campaigns;
mod command_deduplication;
mod commands;
mod conditions;
mod config_changes;
mod config_document;
mod context;
mod conversation_store;
mod conversations;
mod deterministic_hashers;
mod dtmf_masking;
mod dtmf_rules;
mod figure_store;
mod figures;
mod gateway_handover;
mod gateway_store;
mod gateways;
mod invariant_checks;
mod invariants;
mod ivr;
mod leg_orders;
mod leg_records;
mod legacy_json_config;
mod monitoring;
mod parts;
mod phone_numbers;
mod queues;
mod recent_requests;
mod router_state;
mod slab_table;
mod snapshot;
mod state_machine_output;
mod statistics;
mod statistics_store;
pub mod tenant_limits;
mod tenant_state_machine;
pub mod tenant_views;
mod time_shift;
mod timer_queue;
mod voicemail;
mod wait_accuracy;
mod wait_calibration;
mod waiting_calls;

#[cfg(test)]
mod tests;

pub use business_hours::{OpeningHours, holidays_around};
pub use call_control::check_variables;
pub use calls::may_forward_to;
pub use campaigns::DIAL_ORDER_VALID_MS_MAX;
pub use cluster_version::{BASE_VERSION, LATEST_VERSION};
pub use commands::{
    CallControl, Command, CommandAccepted, CommandEntry, CommandId, CommandRejection, EndCause,
    LegMediaQuality, RejectionCode, RtpStatistics, configuration,
};
pub use config_document::{
    Action, Agent, AgentStateSet, Announcement, AnnouncementKind, Callback, Caller, Centre,
    Condition, DateHours, Document, ExternalRouterSettings, ForwardRule, ForwardTarget,
    ForwardWhen, Forwarding, HangUp, Hours, IdleSince, JoinRule, KeyAction, Membership, Number,
    OverflowStep, ProgressiveStep, Queue, RequiredSkill, Schedule, Season, Skill, SkillLevel,
    StartState, Sticky, Strategy, Target, Tier, TimedRoute, Trunk, Window, Zone, ZoneChange,
    order_of, ranks_individual_agents,
};
pub use dtmf_masking::SecretDtmfStore;
pub use dtmf_rules::has_placeholders;
pub use expressions::MessageFacts;
pub use ivr::{RECORDED_STEPS_MAX, question_grammar};
pub use snapshot_encoding::TenantRestoreError;
pub use state_machine_output::{
    AgentRecord, CallOutcome, CallRecord, DecisionRecord, ExternalServiceRequest, LegInstruction,
    MediaQualityRecord, Order, Record, RecordKind, SpeechError, StateMachineOutput,
};
pub use tenant_limits::{TenantLimits, email_backoff_ms};
pub use tenant_state_machine::Tenant;
pub use tenant_views::flow_progress::{FlowProgress, FlowWait};
pub use tenant_views::text_flows::{DueFlow, FlowMessage, TextFlowInput, TextFlowRun};
pub use voicemail::voicemail_emails::sanitise_email_error;

/// Call statistics are stored directly in these protobuf counter types, so reporting them needs no
/// conversion.
use core_types::call_statistics;

/// Milliseconds since the Unix epoch.
pub type Timestamp = u64;
/// The permanent ID of a call, printed as 16 lower-case hexadecimal digits.
pub type CallId = u64;
/// The name of an agent, a queue or a similar object. It is reference-counted, so the call state
/// and call records can share it without copying.
pub type Name = std::sync::Arc<str>;
