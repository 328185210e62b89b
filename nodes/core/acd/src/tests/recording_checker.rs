//! Checks the records and orders of call recordings. The golden scripts and the random scenarios
//! run it after every command.

use std::collections::BTreeSet;

use core_types::v1::{PauseEffect, RecordingChannel, RecordingRecord, RecordingSpanKind};

use crate::config_document::{self, key_of};
use crate::{LegInstruction, RecordKind, StateMachineOutput, Tenant, call_recording};

#[derive(Default)]
pub(super) struct RecordingChecker {
    started: BTreeSet<u64>,
    in_progress: BTreeSet<u64>,
    /// The triggers, kinds of timeline entry and reasons for a pause that records have listed.
    pub(super) seen: BTreeSet<String>,
}

impl RecordingChecker {
    /// Checks the output of one command, and the tenant's state after it.
    pub(super) fn check(&mut self, tenant: &Tenant, out: &StateMachineOutput) {
        if let Err(violation) = call_recording::check_recordings_are_current(&tenant.cx) {
            panic!("{violation}");
        }
        for record in &out.records {
            if let Some(RecordKind::Recording(recording)) = &record.kind {
                self.check_record(recording);
            }
        }
        let current: BTreeSet<u64> =
            tenant.cx.calls.iter().filter_map(|(_, call)| call.recording_id()).collect();
        assert_eq!(
            self.in_progress, current,
            "a recording is in progress until its end is reported"
        );
        for (_, order) in &out.orders {
            let Some(recording) = &order.call_recording else { continue };
            assert!(self.in_progress.contains(&recording.recording), "{order:?} has no recording");
            assert!(
                !matches!(order.want, Some(LegInstruction::Gone(_))),
                "a leg that ends is not recorded"
            );
        }
        check_legs(tenant);
        check_pauses(tenant);
    }

    fn check_record(&mut self, record: &RecordingRecord) {
        let id = record.recording;
        if record.ended_at_ms == 0 {
            assert!(self.started.insert(id), "a recording ID is used only once");
            self.in_progress.insert(id);
            self.seen.insert(format!("trigger {}", record.trigger));
            return;
        }
        assert!(self.in_progress.remove(&id), "a recording ends once, after its start");
        let mut customer_until = record.started_at_ms;
        for span in &record.timeline {
            let is_inside = record.started_at_ms <= span.from_ms
                && span.from_ms < span.until_ms
                && span.until_ms <= record.ended_at_ms;
            assert!(is_inside, "a timeline entry is outside its recording: {record:?}");
            if span.channel() == RecordingChannel::Customer {
                assert_eq!(span.from_ms, customer_until, "the left channel has a hole: {record:?}");
                customer_until = span.until_ms;
            }
            match span.kind() {
                RecordingSpanKind::Hold => self.seen.insert("hold".to_owned()),
                _ => self.seen.insert(span.detail.clone()),
            };
        }
        assert_eq!(customer_until, record.ended_at_ms, "the left channel ends early: {record:?}");
    }
}

/// Checks that both parties of a recorded conversation are captured, and that no captured leg
/// belongs to an agent with `recording: never`.
fn check_legs(tenant: &Tenant) {
    for (_, call) in tenant.cx.calls.iter().filter(|(_, call)| call.recording_id().is_some()) {
        let order_of = |number| call.leg(number).and_then(|leg| call.recording_order(leg));
        if let Some(conversation) = call.conversation() {
            let channels =
                [call.caller_leg, conversation.leg].map(|leg| Some(order_of(leg)?.channel));
            assert!(channels[0] != channels[1] && !channels.contains(&None), "{channels:?}");
        }
        for leg in call.legs() {
            if order_of(leg.number()).is_none_or(|order| order.paused) {
                continue;
            }
            // A random emergency number can look like an agent's name.
            let is_emergency = call.variables().any(|it| it.name == "emergency-call");
            let party = leg.party.as_ref().filter(|name| !is_emergency || **name != call.number);
            let key = party.and_then(|name| key_of("Agent", name));
            let agent = key.and_then(|key| config_document::agent(tenant.cx.documents.get(&key)?));
            assert!(agent.is_none_or(|it| it.recording != "never"), "{agent:?} is recorded");
        }
    }
}

/// Checks that an agent's pause code would mute every captured leg, that a manual pause mutes them
/// all, and that no customer's digits are withheld from a flow.
fn check_pauses(tenant: &Tenant) {
    for (_, call) in tenant.cx.calls.iter() {
        let captured = call.legs().iter().filter(|leg| call.recording_order(leg).is_some());
        for control in call.legs().iter().filter_map(|leg| call.leg_control(leg.number())) {
            assert!(call.conversation().is_some(), "{control:?} has no conversation");
            for leg in captured.clone() {
                let (id, number, _) = call.gateway_leg_id(leg);
                let is_listed = control.legs.iter().any(|it| (it.call, it.leg) == (id, number));
                assert!(is_listed || control.code.is_empty(), "{control:?} lacks leg {number}");
                let is_paused = call.recording_order(leg).is_some_and(|order| order.paused);
                assert!(is_paused || control.pause() == PauseEffect::Unspecified, "{control:?}");
            }
        }
    }
}
