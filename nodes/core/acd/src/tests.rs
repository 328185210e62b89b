//! Tests of the whole tenant: golden scripts, randomised tests, a reference model, limits and
//! snapshots.

mod alerts;
mod call_monitoring;
mod call_recording;
mod caller_id_origin;
mod campaign_simulation;
mod compatibility_fixtures;
mod conversation_backlog;
mod conversation_histories;
mod dtmf_rules;
mod email_backlog;
mod figure_checker;
mod golden_scripts;
mod imported_statistics;
mod limits_and_bad_input;
mod live_update_checker;
mod occupancy;
pub(crate) mod random_scenarios;
mod recording_checker;
mod routing_reference_model;
mod script_runner;
mod timeline_checker;
mod wait_estimate_replay;
mod wait_estimates;

/// Wraps a target in the protobuf message that commands use.
fn proto_target(target: crate::Target) -> Option<core_types::v1::Target> {
    use core_types::v1::target::Kind;
    let kind = match target {
        crate::Target::Agent(name) => Kind::Agent(name),
        crate::Target::Queue(name) => Kind::Queue(name),
        crate::Target::Number(number) => Kind::Number(number),
        crate::Target::Sip(uri) => Kind::Sip(uri),
        crate::Target::Flow(name) => Kind::Flow(name),
        crate::Target::Message(mailbox) => Kind::Message(mailbox),
    };
    Some(core_types::v1::Target { kind: Some(kind) })
}
