//! Follows what the simulated gateways capture, and checks it against the recordings that the shard
//! reported. A supervisor also starts, stops, pauses and resumes recordings at random.
//!
//! A gateway stores a chunk at a fixed interval and when its capture ends, so a killed gateway loses
//! its last chunk. Whatever no chunk covers is a gap, which only a fault may cause.

use std::collections::BTreeMap;

use fastrand::Rng;
use proto::v1::{ControlRecording, ListCallsRequest, RecordingControl, command::Kind};

use super::SimulatedSystem;
use crate::{
    invariants::{InvariantCheckResult, ensure_invariant},
    simulation_scenario::{Micros, SECOND},
};

/// The length of a chunk.
const CHUNK_US: Micros = 2 * SECOND;
/// The time in which a healthy cluster commits a command and delivers its orders.
const DELIVERY_US: Micros = 2 * SECOND;

#[derive(Debug)]
pub(super) struct CaptureTracker {
    rng: Rng,
    /// The start of each capture in progress, by gateway and recording.
    capturing: BTreeMap<(usize, u64), Micros>,
    /// The periods that stored chunks cover, by recording.
    stored: BTreeMap<u64, Vec<(Micros, Micros)>>,
    /// When a gateway was last seen down, frozen or disconnected from the shard.
    disturbed_us: Micros,
    /// The times at which the nodes and gateways had been healthy for a while.
    healthy_at_us: Vec<Micros>,
}

impl CaptureTracker {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            rng: Rng::with_seed(seed ^ 0x7ec0),
            capturing: BTreeMap::new(),
            stored: BTreeMap::new(),
            disturbed_us: 0,
            healthy_at_us: Vec::new(),
        }
    }

    /// Ends the captures of a gateway that has been killed, without their unfinished chunks.
    pub(super) fn lose_captures(&mut self, gateway: usize, now_us: Micros) {
        self.end_captures(gateway, |_, from_us| Some(now_us - (now_us - from_us) % CHUNK_US));
    }

    /// Ends each capture of a gateway for which `end`, given its recording and start, returns a time.
    fn end_captures(&mut self, gateway: usize, end: impl Fn(u64, Micros) -> Option<Micros>) {
        self.capturing.retain(|&(at, recording), from_us| {
            let end = (at == gateway).then(|| end(recording, *from_us));
            let Some(until_us) = end.flatten() else { return true };
            self.stored.entry(recording).or_default().push((*from_us, until_us));
            false
        });
    }

    /// Returns the parts of a recording's period that no stored chunk covers.
    fn gaps(&self, recording: u64, from_us: Micros, until_us: Micros) -> Vec<(Micros, Micros)> {
        let mut stored = self.stored.get(&recording).cloned().unwrap_or_default();
        stored.sort_unstable();
        let (mut gaps, mut covered_us) = (Vec::new(), from_us);
        for (start_us, end_us) in stored.into_iter().chain([(until_us, until_us)]) {
            if covered_us < start_us.min(until_us) {
                gaps.push((covered_us, start_us.min(until_us)));
            }
            covered_us = covered_us.max(end_us);
        }
        gaps
    }
}

impl SimulatedSystem {
    /// Begins and ends the captures of a gateway according to its orders. A frozen gateway captures
    /// nothing.
    pub(super) fn update_captures(&mut self, index: usize) -> InvariantCheckResult {
        let now_us = self.now_us;
        let Some(tracker) = &mut self.captures else { return Ok(()) };
        let mut recordings = BTreeMap::new();
        if let Some(gateway) = self.gateways[index].running() {
            for (order, is_current) in gateway.recorded_legs() {
                let is_paused = recordings.entry(order.recording).or_insert(None);
                ensure_invariant!(
                    !is_current || *is_paused.get_or_insert(order.paused) == order.paused,
                    RecordingPause,
                    "g{} captures a leg of recording {:x} although another leg is paused",
                    index + 1,
                    order.recording
                );
            }
        }
        tracker.end_captures(index, |recording, _| {
            (!recordings.contains_key(&recording)).then_some(now_us)
        });
        for recording in recordings.into_keys() {
            tracker.capturing.entry((index, recording)).or_insert(now_us);
        }
        Ok(())
    }

    /// Runs with the periodic checks. `are_nodes_healthy` is true if the nodes have recovered from
    /// all faults.
    pub(super) fn check_captures(&mut self, are_nodes_healthy: bool) -> InvariantCheckResult {
        self.control_random_recording();
        let now_us = self.now_us;
        let Some(tracker) = &mut self.captures else { return Ok(()) };
        let is_connected = |slot: &mut super::SimulatedGatewayProcess| {
            slot.running().is_some_and(|gateway| gateway.connection().is_in_sync())
        };
        if !are_nodes_healthy || !self.gateways.iter_mut().all(is_connected) {
            tracker.disturbed_us = now_us;
        }
        if now_us < tracker.disturbed_us + DELIVERY_US {
            return Ok(());
        }
        tracker.healthy_at_us.push(now_us);
        let recordings = &self.checker.recordings;
        let gateways = self.gateways.iter().filter_map(|slot| slot.gateway.as_ref());
        for (order, _) in gateways.flat_map(|gateway| gateway.recorded_legs()) {
            let call = recordings.periods.get(&order.recording).map(|period| period.call);
            let muted_us = call.and_then(|call| recordings.muted_since_us(call));
            ensure_invariant!(
                order.paused || muted_us.is_none_or(|since_us| now_us < since_us + DELIVERY_US),
                RecordingPause,
                "the pause of recording {:x} has not reached its gateway",
                order.recording
            );
        }
        Ok(())
    }

    /// Checks that no recording has a gap at a time when everything was healthy.
    pub(super) fn check_recording_gaps(&mut self) -> InvariantCheckResult {
        let Some(tracker) = &self.captures else { return Ok(()) };
        for (id, period) in &self.checker.recordings.periods {
            self.statistics.recordings += 1;
            let until_us = period.until_us.unwrap_or(self.now_us);
            for (from_us, until_us) in tracker.gaps(*id, period.from_us, until_us) {
                self.statistics.recording_gaps += u64::from(until_us - from_us > SECOND);
                // A gap can begin one chunk before the fault that causes it.
                let unexplained = from_us + CHUNK_US + SECOND..until_us;
                ensure_invariant!(
                    !tracker.healthy_at_us.iter().any(|at_us| unexplained.contains(at_us)),
                    RecordingCoverage,
                    "recording {id:x} of call {:x} has a gap from {from_us} us to {until_us} us \
                     that no fault explains",
                    period.call
                );
            }
        }
        Ok(())
    }

    fn control_random_recording(&mut self) {
        use RecordingControl::{Pause, Resume, Start, Stop};
        let Some(tracker) = self.captures.as_mut().filter(|_| self.now_us < self.scenario.heal_us)
        else {
            return;
        };
        let calls = self.checker.tenant().view_at(0).calls(&ListCallsRequest::default());
        let call =
            tracker.rng.choice(&calls).and_then(|it| acd::tenant_views::id_from_hex(&it.call));
        let control = tracker.rng.choice([Start, Start, Start, Pause, Pause, Resume, Resume, Stop]);
        if let (Some(call), Some(control)) = (call, control) {
            let (agent, by) = (String::new(), "boss".to_owned());
            let request = ControlRecording { call, agent, control: control.into(), by };
            self.submit_admin_command(Kind::ControlRecording(request));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn killed_gateway_loses_only_its_last_chunk() {
        let mut tracker = CaptureTracker::new(0);
        tracker.capturing.extend([((0, 7), SECOND), ((1, 7), 7 * SECOND)]);
        tracker.lose_captures(0, 6 * SECOND);
        tracker.end_captures(1, |_, _| Some(10 * SECOND));
        assert_eq!(tracker.gaps(7, SECOND, 9 * SECOND), [(5 * SECOND, 7 * SECOND)]);
    }
}
