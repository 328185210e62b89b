//! Periodic checks of all legs: RTP timeouts, audio quality, RTCP reports and keep-alives. They also hand over
//! the audio of recorded calls.

use std::sync::atomic::Ordering::Relaxed;

use super::MediaEventLoop;
use super::audio_playback::send_keep_alive;
use super::leg_socket::send_report;
use crate::media_counters::MediaCounter;
use crate::media_interface::MediaEvent;
use crate::packet_scope::PacketScope;
use crate::rtcp_session::MediaClockReading;

/// The interval at which all legs are checked for RTP timeouts, due RTCP reports and due
/// keep-alives.
const HOUSEKEEPING_INTERVAL_MS: u64 = 100;

impl MediaEventLoop {
    pub(super) fn emit_event(&self, event: MediaEvent) {
        if self.context.events.try_send(event).is_err() {
            self.count(MediaCounter::EventsDropped);
        }
    }

    pub(super) fn needs_housekeeping(&self) -> bool {
        // The count of transcoded legs must return to zero after the last leg has closed.
        !self.leg_table.is_empty()
            || self.capture.is_active()
            || self.context.counters.transcoded_legs.load(Relaxed) > 0
    }

    /// Checks each leg for an RTP timeout and sends any RTCP report or keep-alive that is due.
    pub(super) fn run_housekeeping(&mut self, now_ms: u64) {
        if now_ms < self.next_housekeeping_ms || !self.needs_housekeeping() {
            return;
        }
        self.next_housekeeping_ms = now_ms + HOUSEKEEPING_INTERVAL_MS;
        let (rtp_timeout_ms, clock) =
            (u64::from(self.context.rtp_timeout_ms), self.clock_reading(now_ms));
        let mut has_recorded_legs = false;
        for index in 0..self.leg_table.slots.len() as u32 {
            self.capture_missing_rtp(now_ms, index);
            self.deliver_overdue_audio(now_ms, index);
            let Some(open_leg) = self.leg_table.get_mut(index) else { continue };
            has_recorded_legs |= open_leg.leg.capture.is_some();
            if open_leg.leg.webrtc.is_some() {
                self.handle_browser_timeout(now_ms, index);
            }
            let Some(open_leg) = self.leg_table.get_mut(index) else { continue };
            if open_leg.leg.rtcp.is_due(now_ms) {
                send_report(open_leg, clock, false, &self.context.counters);
            }
            if let Some(target) = open_leg.leg.poll_keep_alive(now_ms) {
                send_keep_alive(open_leg, target, now_ms, &self.context.counters);
            }

            let leg = &mut open_leg.leg;
            let timeout = leg.poll_rtp_timeout(now_ms, rtp_timeout_ms).map(|for_ms| {
                let for_ms = u32::try_from(for_ms).unwrap_or(u32::MAX);
                MediaEvent::RtpTimeout { key: leg.key, for_ms }
            });
            let events = [timeout, leg.poll_watch(now_ms), leg.poll_impairment(clock)];
            events.into_iter().flatten().for_each(|event| self.emit_event(event));
        }
        self.capture.hand_over(now_ms, has_recorded_legs);
        self.context.counters.transcoded_legs.store(self.leg_table.transcoded_legs(), Relaxed);
    }

    /// Ends the wait for a missing packet if no further packet has ended it.
    fn deliver_overdue_audio(&mut self, now_ms: u64, index: u32) {
        if let Some(open_leg) = self.leg_table.get_mut(index).filter(|it| it.leg.receiver.is_some())
        {
            let _scope = PacketScope::enter(open_leg.leg.key, &[]);
            self.deliver_ordered_audio(now_ms, index);
        }
    }

    /// Returns the current time on both the thread's clock and the Unix clock.
    pub(super) fn clock_reading(&self, now_ms: u64) -> MediaClockReading {
        MediaClockReading { now_ms, unix_ms: self.context.unix_ms_at_start + now_ms }
    }
}
