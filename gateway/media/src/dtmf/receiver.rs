//! Merges the key presses that one leg receives by RFC 4733, by SIP INFO and as in-band tones.
//!
//! Many phones send each key press in two of these ways. A key press is paired with a recent one
//! that has the same digit and has not arrived in the same way yet. Two presses of one key therefore
//! remain two, even if the copies are delayed or one of them is lost.

use std::collections::VecDeque;

use super::telephone_events::EventDetector;
use super::tone_detector::ToneDetector;
use super::{Digit, KeyPress};
use crate::rtp::RtpHeader;

/// The number of recent key presses that can be paired with a copy.
const RECENT_MAX: usize = 32;
/// How long after the end of a key press a copy may arrive. It covers one SIP retransmission.
const COPY_DELAY_MS: u64 = 800;
/// The same limit for a remote party that has sent a copy before. It covers two retransmissions.
const KNOWN_COPY_DELAY_MS: u64 = 2_000;
/// How long after a tone was sent to the remote party its echo may return.
const ECHO_DELAY_MS: u64 = 200;
/// How much later than its duration suggests a SIP INFO update of a held key may arrive.
const INFO_UPDATE_DELAY_MS: u64 = 40;
/// The interval at which a held key is reported: half a second, in 8 kHz samples.
const HOLD_INTERVAL_SAMPLES: u32 = 4_000;
/// The release of a key is reported if it comes this long after the previous report: 250 ms.
const RELEASE_SAMPLES_MIN: u32 = 2_000;
/// A key that is held for longer than this is stuck, and is no longer reported: 30 seconds.
const HOLD_SAMPLES_MAX: u32 = 240_000;

/// The DTMF detector of one leg.
#[derive(Debug)]
pub(crate) struct DtmfReceiver {
    events: EventDetector,
    tones: Option<Box<ToneDetector>>,
    /// The latest key press that arrived by SIP INFO, and its arrival time.
    last_info: Option<(KeyPress, u64)>,
    recent: VecDeque<RecentKeyPress>,
    last_id: u32,
    /// True once the remote party has sent a key press in two ways.
    sends_copies: bool,
    /// For each digit, the time until which its tones count as an echo.
    echo_until_ms: [u64; 16],
    /// The duration that the latest key press had when it was last reported.
    reported_samples: u32,
}

/// The DTMF tone in a packet of audio.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum InbandTone {
    /// The tone is the first sign of its key press.
    Original,
    /// The key press has already arrived by RFC 4733 or SIP INFO.
    Copy,
}

/// The way in which a key press arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Transport {
    TelephoneEvents,
    Info,
    Tones,
}

#[derive(Clone, Copy, Debug)]
struct RecentKeyPress {
    id: u32,
    digit: Digit,
    /// The transport that delivered the key press first, and that determines its duration.
    first: Transport,
    /// The ID that each transport's detector has given the key press.
    transport_ids: [Option<u32>; 3],
    updated_ms: u64,
}

impl DtmfReceiver {
    /// Creates the receiver of a leg that has been able to receive RTP since `connected_ms`.
    pub(crate) fn new(connected_ms: u64) -> DtmfReceiver {
        DtmfReceiver {
            events: EventDetector::new(connected_ms),
            tones: None,
            last_info: None,
            recent: VecDeque::new(),
            last_id: 0,
            sends_copies: false,
            echo_until_ms: [0; 16],
            reported_samples: 0,
        }
    }

    /// Processes an RFC 4733 packet and returns the key presses that it starts or continues.
    pub(crate) fn receive_events(
        &mut self,
        now_ms: u64,
        header: RtpHeader,
        payload: &[u8],
    ) -> Vec<KeyPress> {
        let mut presses = Vec::new();
        self.events.receive(now_ms, header, payload, |press| presses.push(press));
        presses.retain_mut(|press| self.merge(now_ms, Transport::TelephoneEvents, press));
        presses
    }

    /// Processes a SIP INFO request. Most senders use one request per key press, but some update
    /// and end a held key in further requests, as in RFC 4733.
    pub(crate) fn receive_info(
        &mut self,
        now_ms: u64,
        digit: Digit,
        samples: u32,
        has_ended: bool,
    ) -> Option<KeyPress> {
        let is_new = !self.last_info.is_some_and(|(last, arrived_ms)| {
            let growth_ms = u64::from(samples.saturating_sub(last.samples) / 8);
            let is_update =
                growth_ms > 0 && now_ms <= arrived_ms + growth_ms + INFO_UPDATE_DELAY_MS;
            last.digit == digit && !last.has_ended && (has_ended || is_update)
        });
        let id = self.last_info.map_or(0, |(last, _)| last.id).wrapping_add(is_new.into());
        let mut press = KeyPress { id, digit, is_new, samples, has_ended };
        self.last_info = Some((press, now_ms));
        self.merge(now_ms, Transport::Info, &mut press).then_some(press)
    }

    /// Searches a packet of 8 kHz audio for tones. Returns the key presses that it starts, continues
    /// or ends, and the tone that is audible in it.
    pub(crate) fn receive_audio(
        &mut self,
        now_ms: u64,
        header: RtpHeader,
        samples: &[i16],
    ) -> (Vec<KeyPress>, Option<InbandTone>) {
        let tones = self.tones.get_or_insert_with(|| Box::new(ToneDetector::new()));
        let mut presses = Vec::new();
        tones.receive(header, samples, |press| presses.push(press));
        let (audible, is_undecided) = (tones.audible_digit(), tones.is_undecided());
        presses.retain_mut(|press| {
            let is_echo = press.is_new && now_ms < self.echo_until_ms[usize::from(press.digit.0)];
            !is_echo && self.merge(now_ms, Transport::Tones, press)
        });
        (presses, audible.map(|digit| self.classify_tone(now_ms, digit, is_undecided)))
    }

    /// Returns true if the gateway should be told that a key is still held, or was until now.
    pub(crate) fn reports_hold(&mut self, press: KeyPress) -> bool {
        let interval = if press.has_ended { RELEASE_SAMPLES_MIN } else { HOLD_INTERVAL_SAMPLES };
        let is_due = !press.is_new
            && press.samples <= HOLD_SAMPLES_MAX
            && press.samples.saturating_sub(self.reported_samples) >= interval;
        if press.is_new || is_due {
            self.reported_samples = press.samples;
        }
        is_due
    }

    /// Records that a digit is being sent to the remote party. An analogue line reflects the tones,
    /// and that echo must not count as a key press.
    pub(crate) fn expect_echo(&mut self, now_ms: u64, digit: Digit) {
        self.echo_until_ms[usize::from(digit.0)] = now_ms + ECHO_DELAY_MS;
    }

    /// Records one transport's report of a key press and gives it the leg's own ID. Returns false
    /// if another transport delivered the key press first.
    fn merge(&mut self, now_ms: u64, transport: Transport, press: &mut KeyPress) -> bool {
        let transport_id = Some(press.id);
        if press.is_new {
            let original = self.find_unpaired(now_ms, transport, press.digit);
            self.sends_copies |= original.is_some();
            let at = original.unwrap_or_else(|| self.add_recent(now_ms, transport, press.digit));
            self.recent[at].transport_ids[transport as usize] = transport_id;
        }
        let mut recent = self.recent.iter_mut().rev();
        let Some(known) = recent.find(|it| it.transport_ids[transport as usize] == transport_id)
        else {
            return false;
        };
        (known.updated_ms, press.id) = (now_ms, known.id);
        known.first == transport
    }

    /// Finds the oldest recent press of a digit that `transport` has not delivered.
    fn find_unpaired(&self, now_ms: u64, transport: Transport, digit: Digit) -> Option<usize> {
        let delay_ms = if self.sends_copies { KNOWN_COPY_DELAY_MS } else { COPY_DELAY_MS };
        self.recent.iter().position(|known| {
            known.digit == digit
                && known.transport_ids[transport as usize].is_none()
                && now_ms <= known.updated_ms + delay_ms
        })
    }

    fn add_recent(&mut self, now_ms: u64, first: Transport, digit: Digit) -> usize {
        if self.recent.len() == RECENT_MAX {
            self.recent.pop_front();
        }
        self.last_id = self.last_id.wrapping_add(1);
        let (id, transport_ids) = (self.last_id, [None; 3]);
        self.recent.push_back(RecentKeyPress {
            id,
            digit,
            first,
            transport_ids,
            updated_ms: now_ms,
        });
        self.recent.len() - 1
    }

    fn classify_tone(&self, now_ms: u64, digit: Digit, is_undecided: bool) -> InbandTone {
        let is_copy = if is_undecided {
            self.find_unpaired(now_ms, Transport::Tones, digit).is_some()
        } else {
            let tone_id = |known: &&RecentKeyPress| known.transport_ids[Transport::Tones as usize];
            let latest = self.recent.iter().filter(|known| tone_id(known).is_some());
            latest.max_by_key(tone_id).is_some_and(|known| known.first != Transport::Tones)
        };
        if is_copy { InbandTone::Copy } else { InbandTone::Original }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the times at which a key that is held for `ms` is reported as held.
    fn hold_reports(ms: u32) -> Vec<u32> {
        let mut receiver = DtmfReceiver::new(0);
        let is_reported = |at: &u32| {
            let (is_new, has_ended) = (*at == 20, *at == ms);
            let press = KeyPress { id: 1, digit: Digit(5), is_new, samples: at * 8, has_ended };
            receiver.reports_hold(press)
        };
        (20..=ms).step_by(20).filter(is_reported).collect()
    }

    #[test]
    fn only_a_long_key_press_is_reported_as_held() {
        assert!(hold_reports(200).is_empty());
        assert_eq!(hold_reports(1_400), [520, 1_020, 1_400]);
        assert_eq!(hold_reports(60_000).last(), Some(&29_520));
    }
}
