//! Tells a leg's call recording about its telephone events and its missing RTP.

use super::MediaEventLoop;
use super::dtmf_relay::with_8khz_durations;
use crate::capture_events::{CapturedEventKind, telephone_event_ms};
use crate::media_leg::ReceivedPacket;

impl MediaEventLoop {
    /// Notes a packet from the leg at table index `index`, and captures it if it is a telephone event.
    pub(super) fn capture_activity(
        &mut self,
        now_ms: u64,
        index: u32,
        received: ReceivedPacket<'_>,
    ) {
        let Some(leg) = self.leg_table.get_mut(index).map(|open_leg| &mut open_leg.leg) else {
            return;
        };
        leg.rtp_activity.receive(now_ms, received);

        let ReceivedPacket::Dtmf { header, payload } = received else { return };
        let clock_factor = leg.dtmf_clock_factor();
        let (Some(capture), Some(party)) = (&mut leg.capture, &leg.remote_party) else { return };
        let timestamp = party.restore_timestamp(header).timestamp;
        let kind = CapturedEventKind::TelephoneEvent { ssrc: header.ssrc, timestamp };
        let duration_ms = telephone_event_ms(&with_8khz_durations(payload, clock_factor));
        self.capture.push_event(capture, now_ms, kind, now_ms.saturating_sub(duration_ms)..now_ms);
    }

    /// Counts the missing audio of the leg at table index `index`, and reports it to its recording.
    pub(super) fn capture_missing_rtp(&mut self, now_ms: u64, index: u32) {
        let has_listener = self.leg_table.subscriber(index, 0).is_some();
        let Some(leg) = self.leg_table.get_mut(index).map(|open_leg| &mut open_leg.leg) else {
            return;
        };
        if let Some(period_ms) = leg.poll_missing_audio(now_ms, has_listener)
            && let Some(capture) = &mut leg.capture
        {
            self.capture.push_event(capture, now_ms, CapturedEventKind::MissingRtp, period_ms);
        }
    }
}
