//! Puts a leg's RTP packets in the order of their sequence numbers, and decides when one is lost.

use std::collections::VecDeque;

use crate::dtmf::InbandTone;
use crate::media_interface::Codec;
use crate::media_leg::SAMPLES_PER_MS;
use crate::rtp::RtpHeader;

/// The number of later packets that may overtake one. It rises to what the network has needed, and
/// falls by one after every `DEPTH_KEPT_PACKETS` that have needed less.
const INITIAL_DEPTH: u16 = 2;
const DEPTH_MAX: u16 = 6;
const DEPTH_KEPT_PACKETS: u32 = 500;
/// The longest wait for a missing packet, which matters when no more packets follow.
const WAIT_MS_MAX: u64 = 120;
/// A packet that is further behind, in packets or in time, or further ahead, means that the sender has restarted its
/// numbering (RFC 3550, appendix A.1).
const MISORDER_PACKETS_MAX: i16 = 100;
const DROPOUT_PACKETS_MAX: i16 = 3_000;
const MISORDER_SAMPLES_MAX: i32 = 2_000 * SAMPLES_PER_MS as i32;
/// A longer hole is left as a gap in the timestamps, because its replacement would be silent anyway.
const REPLACED_MS_MAX: u32 = 200;

/// A received packet of audio.
#[derive(Debug)]
pub(crate) struct AudioPacket {
    /// Its timestamp is in 8 kHz samples.
    pub(crate) header: RtpHeader,
    pub(crate) codec: Codec,
    pub(crate) payload: Vec<u8>,
    /// The in-band DTMF tone that is audible in it.
    pub(crate) tone: Option<InbandTone>,
}

/// The next audio of a stream.
#[derive(Debug)]
pub(crate) struct OrderedAudio {
    pub(crate) packet: AudioPacket,
    /// The packet's duration if it is lost. Its payload is then that of the next packet, which may
    /// have forward error correction, or empty if that is lost too.
    pub(crate) lost_ms: Option<usize>,
}

/// Holds the packets that have overtaken a missing one.
#[derive(Debug, Default)]
pub(crate) struct ReorderBuffer {
    stream: Option<Stream>,
}

#[derive(Debug)]
struct Stream {
    ssrc: u32,
    next_sequence: u16,
    /// In the order of their sequence numbers.
    held: VecDeque<HeldPacket>,
    /// The timestamp of the last audio that was returned.
    last_timestamp: u32,
    /// Whether that audio directly precedes `next_sequence`, and has the tone.
    last_audio: Option<Option<InbandTone>>,
    /// The step between the timestamps of the last two consecutive packets.
    packet_samples: u32,
    depth: u16,
    packets_within_depth: u32,
}

#[derive(Debug)]
struct HeldPacket {
    sequence: u16,
    arrival_ms: u64,
    audio: Option<AudioPacket>,
}

impl ReorderBuffer {
    /// Adds a packet. Returns false if it is too late or a duplicate.
    pub(crate) fn push(&mut self, now_ms: u64, packet: AudioPacket) -> bool {
        let header = packet.header;
        self.stream.take_if(|stream| !stream.is_continued_by(header));
        let stream = self.stream.get_or_insert_with(|| Stream::starting_at(header));
        stream.insert(HeldPacket {
            sequence: header.sequence,
            arrival_ms: now_ms,
            audio: Some(packet),
        })
    }

    /// Notes a packet that has a sequence number but no audio to pass on, so that it is not missed.
    pub(crate) fn push_other(&mut self, now_ms: u64, header: RtpHeader) {
        if let Some(stream) = &mut self.stream
            && stream.ssrc == header.ssrc
            && stream.ahead(header.sequence) < DROPOUT_PACKETS_MAX
        {
            stream.insert(HeldPacket {
                sequence: header.sequence,
                arrival_ms: now_ms,
                audio: None,
            });
        }
    }

    /// Returns the next audio, unless it is missing and may still arrive.
    pub(crate) fn pop(&mut self, now_ms: u64) -> Option<OrderedAudio> {
        let stream = self.stream.as_mut()?;
        loop {
            if stream.held.front()?.sequence != stream.next_sequence {
                if stream.is_worth_waiting(now_ms) {
                    return None;
                }
                if let Some(lost) = stream.take_lost() {
                    return Some(lost);
                }
            }
            if let Some(packet) = stream.take_first() {
                return Some(OrderedAudio { packet, lost_ms: None });
            }
        }
    }
}

impl Stream {
    fn starting_at(header: RtpHeader) -> Stream {
        Stream {
            ssrc: header.ssrc,
            next_sequence: header.sequence,
            held: VecDeque::new(),
            last_timestamp: header.timestamp,
            last_audio: None,
            packet_samples: 0,
            depth: INITIAL_DEPTH,
            packets_within_depth: 0,
        }
    }

    /// Returns by how many packets a sequence number follows the expected one.
    fn ahead(&self, sequence: u16) -> i16 {
        sequence.wrapping_sub(self.next_sequence) as i16
    }

    fn is_continued_by(&self, header: RtpHeader) -> bool {
        let ahead = self.ahead(header.sequence);
        let age = self.last_timestamp.wrapping_sub(header.timestamp) as i32;
        let is_late = (-MISORDER_PACKETS_MAX..0).contains(&ahead)
            && (0..=MISORDER_SAMPLES_MAX).contains(&age);
        header.ssrc == self.ssrc && ((0..DROPOUT_PACKETS_MAX).contains(&ahead) || is_late)
    }

    fn insert(&mut self, packet: HeldPacket) -> bool {
        let ahead = self.ahead(packet.sequence);
        let newest = self.held.back().map_or(-1, |newest| self.ahead(newest.sequence));
        self.adapt_depth(newest.saturating_sub(ahead).max(0).unsigned_abs());

        let position = self.held.binary_search_by_key(&ahead, |held| self.ahead(held.sequence));
        let (0.., Err(position)) = (ahead, position) else { return false };
        self.held.insert(position, packet);
        true
    }

    fn adapt_depth(&mut self, overtaken_by: u16) {
        self.packets_within_depth += 1;
        if overtaken_by >= self.depth {
            (self.depth, self.packets_within_depth) = (overtaken_by.min(DEPTH_MAX), 0);
        } else if self.packets_within_depth >= DEPTH_KEPT_PACKETS {
            (self.depth, self.packets_within_depth) = (self.depth - 1, 0);
        }
    }

    fn is_worth_waiting(&self, now_ms: u64) -> bool {
        let is_recent = |held: &HeldPacket| now_ms < held.arrival_ms + WAIT_MS_MAX;
        self.held.len() <= self.depth.into() && self.held.iter().all(is_recent)
    }

    /// Gives up the next packet, if the timestamps show that the hole is audio of the usual length.
    fn take_lost(&mut self) -> Option<OrderedAudio> {
        let tone = self.last_audio?;
        let following = self.held.front()?.audio.as_ref()?;
        let missing = u32::from(following.header.sequence.wrapping_sub(self.next_sequence));
        let packet_ms = self.packet_samples / SAMPLES_PER_MS as u32;
        let span = following.header.timestamp.wrapping_sub(self.last_timestamp);
        let is_audio = (1..=REPLACED_MS_MAX).contains(&missing.saturating_mul(packet_ms))
            && span == (missing + 1) * packet_ms * SAMPLES_PER_MS as u32;
        if !is_audio {
            return None;
        }

        let sequence = self.next_sequence;
        let timestamp = self.last_timestamp.wrapping_add(self.packet_samples);
        let packet = AudioPacket {
            header: RtpHeader { marker: false, sequence, timestamp, ..following.header },
            codec: following.codec,
            payload: if missing == 1 { following.payload.clone() } else { Vec::new() },
            tone: tone.or(following.tone),
        };
        (self.next_sequence, self.last_timestamp) = (sequence.wrapping_add(1), timestamp);
        Some(OrderedAudio { packet, lost_ms: Some(packet_ms as usize) })
    }

    /// Moves on to the first held packet, and returns it if it has audio.
    fn take_first(&mut self) -> Option<AudioPacket> {
        let HeldPacket { sequence, audio, .. } = self.held.pop_front()?;
        let follows_audio = sequence == self.next_sequence && self.last_audio.is_some();
        self.next_sequence = sequence.wrapping_add(1);
        self.last_audio = audio.as_ref().map(|packet| packet.tone);

        let packet = audio?;
        if follows_audio && !packet.header.marker {
            self.packet_samples = packet.header.timestamp.wrapping_sub(self.last_timestamp);
        }
        self.last_timestamp = packet.header.timestamp;
        Some(packet)
    }
}

#[cfg(test)]
mod tests;
