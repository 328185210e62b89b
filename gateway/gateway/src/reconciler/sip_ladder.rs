//! Keeps a summary of each leg's SIP messages, which is stored with a leg that fails. The trace buffer
//! has the whole messages, but only for minutes.

use media::MediaLegId;
use proto::v1::SipLadderStep;
use sip::{LegId, WorkerThreadRoute};

use super::{LegReconciler, desired_leg_state::CALLER_LEG};

/// INFO is left out, because it would show how many keys a caller pressed.
const METHODS: [&str; 8] =
    ["INVITE", "ACK", "BYE", "CANCEL", "PRACK", "UPDATE", "REFER", "OPTIONS"];
/// A long ladder keeps the setup of the call and its latest messages.
const FIRST_STEPS: usize = 8;
const STEPS_MAX: usize = 24;

#[derive(Default)]
pub(super) struct SipLadder(Vec<Step>);

#[derive(Clone, Copy)]
struct Step {
    at_ms: u64,
    message: Message,
    times: u16,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Message {
    sent: bool,
    /// An index into [`METHODS`].
    method: u8,
    status: u16,
}

impl SipLadder {
    /// Adds a message. `status` is 0 for a request.
    pub(super) fn push(&mut self, at_ms: u64, sent: bool, method: &str, status: u16) {
        let Some(method) = METHODS.iter().position(|known| *known == method) else { return };
        let message = Message { sent, method: method as u8, status };
        if let Some(last) = self.0.last_mut().filter(|last| last.message == message) {
            last.times = last.times.saturating_add(1);
            return;
        }

        if self.0.len() == STEPS_MAX {
            self.0.remove(FIRST_STEPS);
        }
        self.0.push(Step { at_ms, message, times: 1 });
    }

    pub(super) fn to_steps(&self) -> Vec<SipLadderStep> {
        let convert = |&Step { at_ms, message, times }: &Step| SipLadderStep {
            at_ms,
            sent: message.sent,
            method: METHODS[usize::from(message.method)].to_owned(),
            status: message.status.into(),
            times: times.into(),
        };
        self.0.iter().map(convert).collect()
    }
}

impl LegReconciler {
    /// Adds a message to the ladder of its leg, and returns that leg if it has not ended.
    pub(super) fn note_sip_message(&mut self, sent: bool, bytes: &[u8]) -> Option<MediaLegId> {
        let WorkerThreadRoute::Call(call) = sip::peek(&self.view.keys, bytes) else { return None };
        let info = sip::transaction_info(&self.view.keys, bytes)?;
        let key = MediaLegId { call, leg: info.leg.unwrap_or(CALLER_LEG) };
        let leg = self.legs.get_mut(&key).filter(|leg| leg.is_active())?;

        let details = leg.details.get_or_insert_default();
        details.ladder.push(self.now_ms, sent, info.method, info.status.unwrap_or(0));
        // The endpoint has forgotten the trunk by the time that it reports the end of the leg.
        if let Some(trunk) = self.endpoint.trunk(LegId { tenant: leg.tenant, call, leg: key.leg }) {
            details.trunk = Some(trunk.clone());
        }
        Some(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_ladder_keeps_its_start_and_its_end() {
        let mut ladder = SipLadder::default();
        (0..7).for_each(|at_ms| ladder.push(at_ms, true, "INVITE", 0));
        for at_ms in 10..100 {
            ladder.push(at_ms, false, "INFO", 0);
            ladder.push(at_ms, true, "OPTIONS", 0);
            ladder.push(at_ms, false, "OPTIONS", 200);
        }
        ladder.push(100, false, "BYE", 0);

        let steps = ladder.to_steps();
        assert_eq!((steps.len(), steps[0].times, steps[0].at_ms), (STEPS_MAX, 7, 0));
        assert_eq!((steps[23].method.as_str(), steps[22].at_ms), ("BYE", 99));
        assert!(steps.iter().all(|step| step.method != "INFO"));
    }
}
