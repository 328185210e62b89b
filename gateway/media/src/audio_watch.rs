//! Notices when a leg's early media starts or stops, and when its audio dies after the answer.

use crate::media_interface::{AudioWatch, MediaEvent, MediaLegId};

/// Early media has stopped after this time without a packet.
const EARLY_MEDIA_PAUSE_MS: u64 = 1_000;

/// What is known about a remote party's packets.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Activity {
    /// False if the party's SDP says that it sends nothing, as on hold.
    pub(crate) is_sending: bool,
    pub(crate) is_suppressing_silence: bool,
    pub(crate) last_rtp_ms: Option<u64>,
    /// The last RTCP packet that showed that the party is there but has nothing to send.
    pub(crate) last_rtcp_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct AudioWatcher {
    watch: AudioWatch,
    /// The media timeout does not count the time before this.
    since_ms: u64,
    has_early_media: bool,
}

impl AudioWatcher {
    pub(crate) const fn new(now_ms: u64, watch: AudioWatch) -> Self {
        Self { watch, since_ms: now_ms, has_early_media: false }
    }

    /// Returns true until the leg is answered. Its party need not send anything until then.
    pub(crate) fn is_early(&self) -> bool {
        self.watch == AudioWatch::EarlyMedia
    }

    pub(crate) fn poll(
        &mut self,
        now_ms: u64,
        key: MediaLegId,
        activity: Activity,
    ) -> Option<MediaEvent> {
        let Activity { is_sending, is_suppressing_silence, last_rtp_ms, last_rtcp_ms } = activity;
        match self.watch {
            AudioWatch::Nothing => None,
            AudioWatch::EarlyMedia => {
                let is_arriving = last_rtp_ms.is_some_and(|ms| now_ms < ms + EARLY_MEDIA_PAUSE_MS);
                let was_arriving = std::mem::replace(&mut self.has_early_media, is_arriving);
                (is_arriving != was_arriving).then_some(MediaEvent::EarlyMedia { key, is_arriving })
            }
            AudioWatch::MediaTimeout { timeout_ms } => {
                // Without RTCP, a party that suppresses silence cannot be told from one that is gone.
                if !is_sending || (is_suppressing_silence && last_rtcp_ms.is_none()) {
                    self.since_ms = now_ms;
                }
                let alive_ms = last_rtp_ms.max(last_rtcp_ms).unwrap_or(0).max(self.since_ms);
                let has_expired = now_ms >= alive_ms + u64::from(timeout_ms);
                if has_expired {
                    self.since_ms = now_ms;
                }
                has_expired.then_some(MediaEvent::MediaTimeout { key })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: MediaLegId = MediaLegId { call: 1, leg: 2 };
    const SILENT: Activity = Activity {
        is_sending: true,
        is_suppressing_silence: false,
        last_rtp_ms: Some(5_000),
        last_rtcp_ms: None,
    };

    fn first_timeout_ms(activity: impl Fn(u64) -> Activity) -> Option<u64> {
        let mut watcher = AudioWatcher::new(0, AudioWatch::MediaTimeout { timeout_ms: 10_000 });
        (5_000..90_000).step_by(100).find(|ms| watcher.poll(*ms, KEY, activity(*ms)).is_some())
    }

    #[test]
    fn media_timeout_ignores_hold_mute_and_silence_suppression() {
        assert_eq!(first_timeout_ms(|_| SILENT), Some(15_000));

        let held_until_30_s = |ms| Activity { is_sending: ms > 30_000, ..SILENT };
        assert_eq!(first_timeout_ms(held_until_30_s), Some(40_000));
        let muted = |ms| Activity { last_rtcp_ms: Some(ms / 7_500 * 7_500), ..SILENT };
        assert_eq!(first_timeout_ms(muted), None);
        let suppressing = Activity { is_suppressing_silence: true, ..SILENT };
        assert_eq!(first_timeout_ms(|_| suppressing), None);

        assert_eq!(first_timeout_ms(|_| Activity { last_rtp_ms: None, ..SILENT }), Some(10_000));

        let gone_in_a_pause = Activity { last_rtcp_ms: Some(6_000), ..suppressing };
        assert_eq!(first_timeout_ms(|_| gone_in_a_pause), Some(16_000));
    }

    #[test]
    fn early_media_is_reported_when_it_starts_and_stops() {
        let mut watcher = AudioWatcher::new(0, AudioWatch::EarlyMedia);
        let event = |is_arriving| Some(MediaEvent::EarlyMedia { key: KEY, is_arriving });
        assert_eq!(watcher.poll(4_000, KEY, Activity::default()), None);
        assert_eq!(watcher.poll(5_050, KEY, SILENT), event(true));
        assert_eq!(watcher.poll(5_900, KEY, SILENT), None);
        assert_eq!(watcher.poll(6_000, KEY, SILENT), event(false));
    }
}
