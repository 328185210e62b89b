//! Groups RTP telephone events (RFC 4733, formerly RFC 2833) into key presses.
//!
//! The RFC identifies a key press by its RTP timestamp, but real senders break that rule in both
//! directions. Some change the timestamp within a key press, and others reuse it for the next one.
//! Many also omit or repeat the marker and end bits. Each packet is therefore placed among the
//! recent packets by its sequence number, and then compared with its neighbours field by field.

use std::collections::VecDeque;

use super::{Digit, KeyPress};
use crate::rtp::RtpHeader;

/// The RTP payload type for telephone-event (DTMF) in the gateway's SDP offers, which the `sip`
/// crate writes.
pub(crate) const OFFERED_PAYLOAD_TYPE: u8 = 101;

/// The number of packets that are remembered in order to recognise duplicates and delayed packets.
const HISTORY_MAX: usize = 64;
/// The number of events that are read from one packet.
const PACKED_EVENTS_MAX: usize = 16;
/// The largest sequence number steps, forwards and backwards, within one RTP stream (RFC 3550,
/// A.1).
const DROPOUT_MAX: i32 = 3_000;
const MISORDER_MAX: i32 = 100;
/// The largest sequence number step between copies of an end packet, with audio between them.
const END_COPY_STEP_MAX: i32 = 16;

/// Timestamps that differ by no more than this count as equal, because converting them from another
/// clock rate rounds them.
const ROUNDING_SAMPLES: i32 = 16;
/// How far a faulty sender advances the timestamp over the copies of an end packet: two packets of
/// 30 ms.
const END_DRIFT_SAMPLES: i32 = 480;
/// The shortest time between the starts of two key presses is their duration plus this pause.
const PAUSE_SAMPLES_MIN: i32 = 240;
/// The shortest time between the starts of two key presses of unknown duration: 80 ms.
const PERIOD_SAMPLES_MIN: i32 = 640;
/// A duration above this value is about to overflow, so a new segment follows (RFC 4733, 2.5.1.3).
const SEGMENT_FULL_SAMPLES: i32 = 60_000;
/// The duration from which a key press that is in progress when a leg starts counts as reported by
/// the previous gateway.
const ALREADY_REPORTED_SAMPLES: i32 = 4_000;

/// The longest time between two consecutive packets of a key press, unless the network stalls.
const PACKET_INTERVAL_MS_MAX: u64 = 120;
/// The longest time between two packets of a key press during which the SSRC may change.
const NEW_STREAM_DELAY_MS_MAX: u64 = 70;
/// A copy of a start packet that arrives this long after its key press is a replayed recording, as
/// SIPp sends, and so a new key press.
const REPLAY_START_MS: u64 = 300;
/// Any copy of a packet that arrives this long after its key press is a replay.
const REPLAY_MS: u64 = 3_000;

/// The four octets of a telephone event (RFC 4733, 2.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EventPayload {
    pub(crate) digit: Digit,
    /// Whether the key press has ended.
    pub(crate) end: bool,
    /// The duration since the packet's timestamp, in samples.
    pub(crate) duration: u16,
}

/// Detects the key presses in one leg's telephone events.
#[derive(Debug)]
pub(super) struct EventDetector {
    /// The time at which the leg started to receive RTP.
    connected_ms: u64,
    /// The latest packets in order of arrival, each with the ID of its key press.
    history: VecDeque<(EventPacket, u32)>,
    last_id: u32,
    /// True once the sender has set a marker bit.
    sets_markers: bool,
    /// True once the sender has used one timestamp for two consecutive key presses.
    reuses_timestamps: bool,
    /// True once the sender has advanced the timestamp before the end of a key press.
    advances_timestamps: bool,
}

#[derive(Clone, Copy, Debug)]
struct EventPacket {
    header: RtpHeader,
    digit: Digit,
    end: bool,
    duration: i32,
    arrived_ms: u64,
}

/// The differences between two packets with the same digit. `earlier` was sent first.
struct PacketPair {
    earlier: EventPacket,
    later: EventPacket,
    sequence_step: i32,
    timestamp_step: i32,
    duration_step: i32,
    waited_ms: u64,
    /// True if only the later packet has the marker bit. Some senders set it on every packet.
    has_new_marker: bool,
}

impl EventPayload {
    /// Parses the first event of a payload. Returns `None` if it is truncated or is not a digit.
    pub(crate) fn parse(payload: &[u8]) -> Option<EventPayload> {
        let [event, flags, high, low] = *payload.first_chunk::<4>()?;
        Some(EventPayload {
            digit: Digit::from_event(event)?,
            end: flags & 0x80 != 0,
            duration: u16::from_be_bytes([high, low]),
        })
    }

    /// Serializes the event with a volume of -10 dBm0.
    pub(crate) fn to_bytes(self) -> [u8; 4] {
        let [high, low] = self.duration.to_be_bytes();
        [self.digit.0, (u8::from(self.end) << 7) | 10, high, low]
    }
}

impl EventDetector {
    pub(super) fn new(connected_ms: u64) -> EventDetector {
        EventDetector {
            connected_ms,
            history: VecDeque::new(),
            last_id: 0,
            sets_markers: false,
            reuses_timestamps: false,
            advances_timestamps: false,
        }
    }

    /// Processes a packet and reports the key press of each event in it. A packet may hold several
    /// consecutive events (RFC 4733, 2.5.1.5).
    pub(super) fn receive(
        &mut self,
        now_ms: u64,
        mut header: RtpHeader,
        payload: &[u8],
        mut report: impl FnMut(KeyPress),
    ) {
        let mut previous: Option<EventPayload> = None;
        for event in payload
            .as_chunks::<4>()
            .0
            .iter()
            .take(PACKED_EVENTS_MAX)
            .map_while(|it| EventPayload::parse(it))
        {
            // Stop at padding, which consists of zeros or of copies of the event.
            if previous.is_some_and(|it| !it.end || it.digit == event.digit || event.duration == 0)
            {
                return;
            }
            let EventPayload { digit, end, duration } = event;
            let packet =
                EventPacket { header, digit, end, duration: duration.into(), arrived_ms: now_ms };
            let (id, is_new) = self.assign(packet);
            report(KeyPress { id, digit, is_new, samples: duration.into(), has_ended: end });
            header.timestamp = header.timestamp.wrapping_add(duration.into());
            previous = Some(event);
        }
    }

    /// Finds the key press of a packet. Returns its ID and whether it is new.
    fn assign(&mut self, packet: EventPacket) -> (u32, bool) {
        self.sets_markers |= packet.header.marker;
        let original = self.history.iter().rev().find(|(known, _)| known.has_number_of(packet));
        let known_id = if let Some(&(original, id)) = original {
            if !self.is_replay(packet, original, id) {
                return (id, false);
            }
            self.history.retain(|(_, other)| *other != id);
            None
        } else if let Some(id) = self.find_overlapped_key_press(packet) {
            return (id, false);
        } else {
            self.join_neighbours(packet).or_else(|| self.continue_in_new_stream(packet))
        };
        let is_new = known_id.is_none() && !self.began_before_failover(packet);
        if known_id.is_none() {
            self.last_id = self.last_id.wrapping_add(1);
            self.reuses_timestamps |=
                self.history.back().is_some_and(|(last, _)| last.has_timestamp_of(packet));
        }
        if self.history.len() == HISTORY_MAX {
            self.history.pop_front();
        }
        let id = known_id.unwrap_or(self.last_id);
        self.history.push_back((packet, id));
        (id, is_new)
    }

    /// Returns whether a packet with the sequence number of `original` is a new key press instead
    /// of a duplicate, because the sender has started its numbering again.
    fn is_replay(&self, packet: EventPacket, original: EventPacket, id: u32) -> bool {
        let latest = self.history.iter().rev().find(|(_, other)| *other == id);
        let idle_ms =
            latest.map_or(0, |(latest, _)| packet.arrived_ms.saturating_sub(latest.arrived_ms));
        let is_copy = original.has_timestamp_of(packet)
            || (original.end && PacketPair::new(original, packet).is_drifted_end_copy());
        !is_copy || idle_ms > if packet.header.marker { REPLAY_START_MS } else { REPLAY_MS }
    }

    /// Finds the key press of an end packet that was repeated after the next key press had begun.
    fn find_overlapped_key_press(&self, packet: EventPacket) -> Option<u32> {
        let is_overlapped = |(known, id): &&(EventPacket, u32)| {
            known.digit == packet.digit
                && known.has_timestamp_of(packet)
                && known.is_before(packet, END_COPY_STEP_MAX)
                && self.newer_between(*known, packet, *id).any(|it| !it.has_timestamp_of(packet))
        };
        packet.end.then(|| self.history.iter().rev().find(is_overlapped))?.map(|(_, id)| *id)
    }

    /// Returns the key press of the packet that was sent just before or just after this one, if
    /// this packet belongs to it too.
    fn join_neighbours(&mut self, packet: EventPacket) -> Option<u32> {
        let same_digit = self.history.iter().rev().filter(|(known, _)| known.digit == packet.digit);
        let before = same_digit.clone().filter(|(known, _)| known.is_before(packet, DROPOUT_MAX));
        let before = before.min_by_key(|(known, _)| known.sequence_step(packet)).copied();
        let after = same_digit.filter(|(known, _)| packet.is_before(*known, MISORDER_MAX));
        let after = after.min_by_key(|(known, _)| packet.sequence_step(*known)).copied();
        if let Some((earlier, id)) = before {
            if self.join(earlier, packet, id) {
                return Some(id);
            }
            if after.is_some_and(|(_, other)| other == id) {
                return self.split_key_press(id, packet);
            }
        }
        after.filter(|(later, id)| self.join(packet, *later, *id)).map(|(_, id)| id)
    }

    /// Splits the key press `id`, because a delayed packet shows that the packets around it are two
    /// key presses. Returns the ID of the second one if it is already known from later packets.
    fn split_key_press(&mut self, id: u32, packet: EventPacket) -> Option<u32> {
        let second = self.history.iter().find(|(later, other)| {
            *other > id
                && later.digit == packet.digit
                && packet.is_before(*later, END_COPY_STEP_MAX)
                && self.is_one_key_press(&PacketPair::new(packet, *later))
        });
        let second = second.map(|(_, id)| *id);
        for (known, other) in &mut self.history {
            if *other == id && packet.is_before(*known, DROPOUT_MAX) {
                *other = second.unwrap_or(self.last_id.wrapping_add(1));
            }
        }
        second
    }

    /// Returns whether two packets are both part of the key press `id`, and learns from them.
    fn join(&mut self, earlier: EventPacket, later: EventPacket, id: u32) -> bool {
        let is_joined = self.newer_between(earlier, later, id).next().is_none()
            && self.is_one_key_press(&PacketPair::new(earlier, later));
        self.advances_timestamps |= is_joined
            && !later.end
            && !earlier.has_timestamp_of(later)
            && (1..PERIOD_SAMPLES_MIN).contains(&earlier.timestamp_step(later));
        is_joined
    }

    /// Returns the packets that were sent between two others and belong to key presses after `id`.
    fn newer_between(
        &self,
        earlier: EventPacket,
        later: EventPacket,
        id: u32,
    ) -> impl Iterator<Item = EventPacket> {
        let newer = self.history.iter().filter(move |(_, other)| *other > id).map(|(it, _)| *it);
        newer.filter(move |it| {
            earlier.is_before(*it, DROPOUT_MAX) && it.is_before(later, DROPOUT_MAX)
        })
    }

    fn is_one_key_press(&self, pair: &PacketPair) -> bool {
        let has_same_timestamp = pair.earlier.has_timestamp_of(pair.later);
        match (pair.earlier.end, pair.later.end, has_same_timestamp) {
            (false, _, true) => {
                !pair.restarts_duration(self.sets_markers) && !self.follows_pause(pair)
            }
            (false, _, false) => pair.starts_segment() || self.has_drifted(pair),
            (true, true, true) => !pair.ends_another_key_press() && !self.follows_pause(pair),
            (true, true, false) => pair.is_drifted_end_copy(),
            // A proxy that renumbers packets after the network has reordered them puts an update
            // directly after the end packet.
            (true, false, true) => {
                pair.sequence_step == 1 && self.sets_markers && !pair.later.header.marker
            }
            (true, false, false) => false,
        }
    }

    /// Returns whether a sender that reuses timestamps was silent for longer than the growth of the
    /// duration explains.
    fn follows_pause(&self, pair: &PacketPair) -> bool {
        let explained_ms = u64::from(pair.duration_step.max(0).unsigned_abs() / 8);
        self.reuses_timestamps
            && pair.sequence_step > 2
            && pair.waited_ms > explained_ms + PACKET_INTERVAL_MS_MAX
    }

    /// Returns whether the sender changed the timestamp in the middle of a key press.
    fn has_drifted(&self, pair: &PacketPair) -> bool {
        let PacketPair { earlier, later, sequence_step, timestamp_step, duration_step, .. } = *pair;
        if duration_step < 0 || (pair.has_new_marker && !later.end) {
            return false;
        }
        let end_drift = if later.end { END_DRIFT_SAMPLES } else { 0 };
        // Too few packets are missing for one key press to have ended and another to have begun.
        let is_next_packet = sequence_step <= 2 && (duration_step > 0 || later.end);
        // The next key press cannot have begun yet.
        let overlaps = (1..=earlier.duration.max(PERIOD_SAMPLES_MIN - 1)).contains(&timestamp_step);
        // Each packet has the current time as its timestamp. Its duration is either the total so
        // far or the length of one packet.
        let follows_total = duration_step > 0
            && (-ROUNDING_SAMPLES..=end_drift + ROUNDING_SAMPLES)
                .contains(&(timestamp_step.saturating_sub(duration_step)));
        let follows_packets = duration_step == 0
            && (1..=sequence_step * earlier.duration).contains(&timestamp_step)
            && !later.header.marker;
        // After a longer loss, these patterns can also occur by chance between two key presses.
        // The second key press then arrives twice as late as its timestamp suggests.
        let is_plausible = self.advances_timestamps
            || (timestamp_step == duration_step
                && pair.waited_ms * 8 < u64::from(timestamp_step.unsigned_abs()) * 5 / 4);
        is_next_packet || overlaps || (is_plausible && (follows_total || follows_packets))
    }

    /// Returns the latest key press if the packet continues it after a change of SSRC or a jump in
    /// the sequence numbers, which makes sequence numbers and timestamps incomparable.
    fn continue_in_new_stream(&self, packet: EventPacket) -> Option<u32> {
        let (last, id) = *self.history.back()?;
        let is_same_stream =
            last.is_before(packet, DROPOUT_MAX) || packet.is_before(last, MISORDER_MAX);
        let goes_on = match (last.end, packet.end) {
            (false, false) => packet.duration > last.duration,
            (false, true) => packet.duration >= last.duration,
            (true, true) => packet.duration == last.duration && !packet.header.marker,
            (true, false) => false,
        };
        let is_prompt = packet.arrived_ms <= last.arrived_ms + NEW_STREAM_DELAY_MS_MAX;
        (!is_same_stream && packet.digit == last.digit && goes_on && is_prompt).then_some(id)
    }

    /// Returns whether a leg's first key was already held while the previous gateway had the call.
    fn began_before_failover(&self, packet: EventPacket) -> bool {
        let duration_ms = u64::from(packet.duration.unsigned_abs() / 8);
        self.last_id == 0
            && !packet.header.marker
            && packet.duration >= ALREADY_REPORTED_SAMPLES
            && packet.arrived_ms < self.connected_ms + duration_ms
    }
}

impl EventPacket {
    fn sequence_step(self, later: EventPacket) -> i32 {
        (later.header.sequence.wrapping_sub(self.header.sequence) as i16).into()
    }

    fn timestamp_step(self, later: EventPacket) -> i32 {
        later.header.timestamp.wrapping_sub(self.header.timestamp) as i32
    }

    /// Returns whether `later` follows this packet in the same stream, by at most `step_max`
    /// sequence numbers.
    fn is_before(self, later: EventPacket, step_max: i32) -> bool {
        self.header.ssrc == later.header.ssrc && (1..=step_max).contains(&self.sequence_step(later))
    }

    /// Returns whether two packets have the same digit, SSRC and sequence number.
    fn has_number_of(self, other: EventPacket) -> bool {
        self.digit == other.digit
            && (self.header.ssrc, self.header.sequence)
                == (other.header.ssrc, other.header.sequence)
    }

    fn has_timestamp_of(self, other: EventPacket) -> bool {
        (-ROUNDING_SAMPLES..=ROUNDING_SAMPLES).contains(&self.timestamp_step(other))
    }
}

impl PacketPair {
    fn new(earlier: EventPacket, later: EventPacket) -> PacketPair {
        PacketPair {
            earlier,
            later,
            sequence_step: earlier.sequence_step(later),
            timestamp_step: earlier.timestamp_step(later),
            duration_step: later.duration - earlier.duration,
            waited_ms: later.arrived_ms.saturating_sub(earlier.arrived_ms),
            has_new_marker: later.header.marker && !earlier.header.marker,
        }
    }

    /// Returns whether a new key press reuses the timestamp of one that was not seen to end.
    fn restarts_duration(&self, sets_markers: bool) -> bool {
        let has_marker = self.later.header.marker && !self.later.end;
        match self.duration_step {
            // One step back is an update that was reordered before it was numbered.
            ..0 => has_marker || !sets_markers || self.sequence_step > 2,
            0 => has_marker && (self.has_new_marker || self.sequence_step > 4),
            1.. => false,
        }
    }

    /// Returns whether the later packet continues a long key press in a new segment.
    fn starts_segment(&self) -> bool {
        let is_contiguous = self.sequence_step <= 3
            && self.timestamp_step.abs_diff(self.earlier.duration) <= ROUNDING_SAMPLES as u32;
        let is_full = self.earlier.duration > SEGMENT_FULL_SAMPLES && self.duration_step < 0;
        !self.has_new_marker && (is_contiguous || is_full)
    }

    /// Returns whether two end packets with one timestamp belong to different key presses.
    fn ends_another_key_press(&self) -> bool {
        let is_late = self.waited_ms > PACKET_INTERVAL_MS_MAX;
        self.has_new_marker
            || (is_late && (self.later.header.marker || self.sequence_step > END_COPY_STEP_MAX))
            || (self.duration_step < 0 && self.sequence_step > 2)
    }

    /// Returns whether an end packet is a copy of the previous one despite its later timestamp.
    fn is_drifted_end_copy(&self) -> bool {
        let next_start = self.earlier.duration + PAUSE_SAMPLES_MIN;
        let step_max = match self.later.header.marker {
            true => END_DRIFT_SAMPLES.min(next_start - 1),
            false => END_DRIFT_SAMPLES.max(next_start - 1),
        };
        !self.has_new_marker
            && self.sequence_step <= 4
            && self.duration_step >= 0
            && (1..=step_max).contains(&self.timestamp_step)
    }
}
