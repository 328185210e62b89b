//! Follows the part of a leg order that says whether the leg belongs to a call recording.
//!
//! A leg keeps its lease on the recording until the cluster has acknowledged the leg's end, so that
//! the chunks reach the end of the recording. A leg that has moved to another gateway keeps it for
//! as long as its audio may still arrive here.

use media::{CaptureTarget, MediaLegId, RecordingId};
use proto::v1::{RecordLeg, RecordingChannel};

use super::LegReconciler;
use crate::call_recording::RecordingLease;

/// A leg that belongs to a call recording.
pub(super) struct RecordedLeg {
    lease: RecordingLease,
    /// Where the media plane copies the leg's audio, or `None` during a pause.
    target: Option<CaptureTarget>,
}

impl LegReconciler {
    /// Starts, pauses, resumes, redirects or stops the capture of a leg's audio. Call it before the
    /// rest of the order is applied, so that a pause covers the announcement that comes with it.
    pub(super) fn update_call_recording(
        &mut self,
        key: MediaLegId,
        tenant: u32,
        order: Option<RecordLeg>,
    ) {
        if order.is_none() && self.recorded_legs.is_empty() {
            return;
        }
        let before = self.recorded_legs.remove(&key);
        let target_before = before.as_ref().and_then(|leg| leg.target);
        let after = order.and_then(|order| {
            let recording = RecordingId { tenant, recording: order.recording };
            let lease = before.map(|leg| leg.lease).filter(|lease| lease.recording() == recording);
            let lease = lease.or_else(|| self.config.call_recorder.lease(recording))?;
            let is_customer = order.channel() == RecordingChannel::Customer;
            let target = (!order.paused).then_some(CaptureTarget { recording, is_customer });
            Some(RecordedLeg { lease, target })
        });
        let target = after.as_ref().and_then(|leg| leg.target);
        if target != target_before && self.legs.get(&key).is_some_and(|leg| leg.port.is_some()) {
            self.media.capture(key, target);
        }
        self.recorded_legs.extend(after.map(|leg| (key, leg)));
    }

    /// Starts the capture of a recorded leg whose RTP port has just been opened.
    pub(super) fn start_capture(&self, key: MediaLegId) {
        if let Some(target) = self.recorded_legs.get(&key).and_then(|leg| leg.target) {
            self.media.capture(key, Some(target));
        }
    }
}
