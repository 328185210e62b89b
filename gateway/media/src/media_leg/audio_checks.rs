//! The periodic checks of a leg's incoming audio, and its statistics.

use std::ops::Range;

use super::{MediaLeg, SHORT_LEG_MS};
use crate::audio_watch::Activity;
use crate::capture_events::RTP_MISSING_MS;
use crate::media_interface::{MediaEvent, QualityReport, SilenceSuppression};
use crate::rtcp_session::MediaClockReading;

/// The least time between two `Impaired` events of a leg. Each becomes an entry in the Raft log.
const IMPAIRMENT_INTERVAL_MS: u64 = 15_000;
/// A muted phone sends RTCP at least this often.
const RTCP_INTERVAL_MS_MAX: u64 = 8_000;

impl MediaLeg {
    /// Continues with a party that has been sending to another gateway.
    pub(crate) fn resume(&mut self, now_ms: u64, suppression: SilenceSuppression) {
        self.rtp_activity.resume(now_ms, suppression == SilenceSuppression::WithoutRtcp);
        if suppression == SilenceSuppression::WithRtcp {
            self.rtcp.resume(now_ms);
        }
    }

    /// Returns the period up to now in which the remote party's audio has been missing, and counts it.
    /// `has_listener` is true if another leg hears this one.
    pub(crate) fn poll_missing_audio(
        &mut self,
        now_ms: u64,
        has_listener: bool,
    ) -> Option<Range<u64>> {
        let is_expected = self.is_sending() && !self.watcher.is_early();
        let period_ms = self.rtp_activity.poll_missing(now_ms, is_expected);

        let is_holding =
            self.remote_party.as_ref().is_some_and(|it| !it.remote.direction.remote_receives());
        let is_needed = !is_holding && (has_listener || self.consumes_own_audio());
        match &period_ms {
            Some(_) if self.is_muted(now_ms) => self.rtcp.incoming.forgive_pause(now_ms),
            Some(period_ms) if is_needed => self.rtcp.incoming.miss_audio(period_ms),
            None if is_needed => {}
            Some(_) | None => self.rtcp.incoming.skip_pause(now_ms),
        }
        period_ms
    }

    /// Returns true if the party has sent audio, and now reports by RTCP that it sends none.
    fn is_muted(&self, now_ms: u64) -> bool {
        let times = self.rtp_activity.last_packet_ms().zip(self.rtcp.last_sign_of_life_ms());
        times.is_some_and(|(rtp_ms, rtcp_ms)| {
            rtcp_ms > rtp_ms && now_ms < rtcp_ms + RTCP_INTERVAL_MS_MAX
        })
    }

    /// Returns the event about early media or the media timeout, if one is due.
    pub(crate) fn poll_watch(&mut self, now_ms: u64) -> Option<MediaEvent> {
        let activity = Activity {
            is_sending: self.is_sending(),
            is_suppressing_silence: self.rtp_activity.suppresses_silence(),
            last_rtp_ms: self.rtp_activity.last_packet_ms(),
            last_rtcp_ms: self.rtcp.last_sign_of_life_ms(),
        };
        self.watcher.poll(now_ms, self.key, activity)
    }

    /// Rates the latest audio, and returns the `Impaired` event if one is due.
    pub(crate) fn poll_impairment(&mut self, clock: MediaClockReading) -> Option<MediaEvent> {
        self.rtcp.end_due_interval(clock, self.remote_party.as_ref()?.remote.codec);
        // The next gateway would find a party that has never sent anything just as silent.
        let pause_ms = clock.now_ms.saturating_sub(self.rtp_activity.last_packet_ms()?);
        // The next RTCP packet may yet show that the party is muted.
        let may_send_rtcp =
            self.rtcp.last_sign_of_life_ms().is_some() || self.rtp_activity.is_resumed;
        if may_send_rtcp && (RTP_MISSING_MS..RTCP_INTERVAL_MS_MAX).contains(&pause_ms) {
            return None;
        }

        let has_changed = self.silence_suppression() != self.reported_suppression;
        if !has_changed && (clock.now_ms < self.next_impairment_ms || !self.rtcp.take_impairment())
        {
            return None;
        }

        let quality = self.quality(clock)?;
        self.reported_suppression = quality.silence_suppression;
        self.next_impairment_ms = clock.now_ms + IMPAIRMENT_INTERVAL_MS;
        Some(MediaEvent::Impaired { key: self.key, quality })
    }

    /// Changes at most twice, because both of its facts are permanent.
    const fn silence_suppression(&self) -> SilenceSuppression {
        match (self.rtp_activity.has_suppressed_silence(), self.rtcp.last_sign_of_life_ms()) {
            (false, _) => SilenceSuppression::Unseen,
            (true, None) => SilenceSuppression::WithoutRtcp,
            (true, Some(_)) => SilenceSuppression::WithRtcp,
        }
    }

    /// Returns the leg's statistics. Returns `None` if the leg was never connected, or if it lasted less
    /// than a second and carried no audio.
    pub(crate) fn quality(&self, clock: MediaClockReading) -> Option<QualityReport> {
        let measured_ms = clock.now_ms.saturating_sub(self.connected_ms);
        if measured_ms < SHORT_LEG_MS && !self.rtcp.carried_audio() {
            return None;
        }
        let codec = self.remote_party.as_ref()?.remote.codec;
        let silence_suppression = self.silence_suppression();
        Some(QualityReport { measured_ms, silence_suppression, ..self.rtcp.quality(clock, codec) })
    }

    fn is_sending(&self) -> bool {
        self.remote_party.as_ref().is_some_and(|party| party.remote.direction.remote_sends())
    }
}
