//! Turns the tracks of chunks into frames of stereo audio.
//!
//! Each leg has one buffer that all its streams write to, so a leg is never heard twice. The legs of
//! a channel are then summed. A channel is narrowband unless one of its legs has a wideband codec.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use api_types::v1::{
    RecordingChannel, RecordingEvent, RecordingEventKind, RecordingGapCause, RecordingTrack,
};
use media::Codec;
use media::decoding::{SampleRate, Upsampler};

use super::dtmf_removal::{SEARCH_AHEAD, ToneFinder};
use super::leg_audio::LegAudio;
use super::playout_clock::DELAY_MAX;
use super::rtp_stream::{Packet, RtpStream};
use super::speech_detection::SpeechDetector;
use super::telephone_events::KeyPress;
use super::time_ranges::TimeRanges;
use super::{DURATION_MS_MAX, Origin, ms_to_samples};
use crate::frame::{FRAME_SAMPLES, Frame, SAMPLES_PER_MS, StereoFrame, stride};

/// Packets are decoded if they arrived up to this long after the frame that is being mixed. A delayed
/// packet may belong to that frame, and a DTMF tone is only recognised some time after its start.
const DECODE_AHEAD: i64 = DELAY_MAX + SEARCH_AHEAD;
/// How much audio a live mixer needs after a frame. It uses more if that has arrived.
const LIVE_AHEAD: i64 = ms_to_samples(120);
/// A stream without packets for this long is forgotten.
const STREAM_IDLE: i64 = ms_to_samples(5_000);
/// A capture counts as receiving a leg between two packets that are at most this far apart.
const RECEPTION_PAUSE_MAX: i64 = ms_to_samples(1_000);
/// Limits on memory. Audio beyond them is listed as a gap.
const LEGS_MAX: usize = 1_000;
const STREAMS_MAX: usize = 256;
const STREAMS_PER_LEG_MAX: usize = 32;
const QUEUED_BYTES_MAX: usize = 32 << 20;
/// The most key presses of a leg that wait for their audio. Further ones go by their arrival times alone.
const KEY_PRESSES_MAX: usize = 1_000;
/// The leg number of the prompts and music that the gateway played.
const PLAYBACK_LEG: u32 = 0;

pub(crate) type LegKey = (RecordingChannel, u32);

pub(crate) struct Mixer {
    /// The start of the next frame.
    position: i64,
    end: i64,
    /// True if a frame is mixed as soon as possible, although a late packet may still belong to it.
    is_live: bool,
    pauses: TimeRanges,
    legs: BTreeMap<LegKey, Leg>,
    /// The audio of the packet that was decoded last.
    decoded: Vec<i16>,
    /// For each channel, converts the narrowband legs while another leg is wideband.
    upsamplers: [Upsampler; 2],
}

/// The sums of a channel's legs during one frame, by sample rate.
struct ChannelSum {
    narrow: Frame,
    /// Present if the channel has a wideband leg, even a silent one.
    wide: Option<Frame>,
}

#[derive(Default)]
struct Leg {
    /// The streams by capture index, SSRC and payload type.
    streams: BTreeMap<(usize, u32, u8), RtpStream>,
    /// When each capture received packets of this leg.
    reception: BTreeMap<usize, TimeRanges>,
    audio: LegAudio,
    tone_finder: ToneFinder,
    /// The key presses whose audio has not been decoded yet.
    key_presses: Vec<KeyPress>,
    /// The periods around the other key presses.
    keyed: TimeRanges,
    speech: SpeechDetector,
}

impl Mixer {
    pub(super) fn new(duration_ms: i64, pauses_ms: &TimeRanges) -> Mixer {
        let pauses = pauses_ms.iter().map(|ms| ms_to_samples(ms.start)..ms_to_samples(ms.end));
        Mixer {
            position: 0,
            end: ms_to_samples(duration_ms),
            is_live: false,
            pauses: pauses.collect(),
            legs: BTreeMap::new(),
            decoded: Vec::new(),
            upsamplers: Default::default(),
        }
    }

    /// Starts to mix a recording that is still in progress, from any position.
    pub(crate) fn live(from_ms: i64) -> Mixer {
        let mixer = Mixer::new(DURATION_MS_MAX as i64, &TimeRanges::default());
        Mixer { position: ms_to_samples(from_ms), is_live: true, ..mixer }
    }

    /// Returns the start of the next frame.
    pub(crate) fn position_ms(&self) -> i64 {
        self.position / SAMPLES_PER_MS
    }

    /// Queues a track of the chunk that starts at `from_ms`, or returns why its audio is missing.
    pub(crate) fn add_track(
        &mut self,
        capture: usize,
        from_ms: i64,
        track: &RecordingTrack,
    ) -> Result<(), RecordingGapCause> {
        let mut packets = split_packets(track, from_ms).ok_or(RecordingGapCause::Damaged)?;
        packets.retain(|packet| (-DELAY_MAX..self.end + DELAY_MAX).contains(&packet.arrival));
        if packets.is_empty() {
            return Ok(());
        }
        let codec = codec_named(&track.codec).ok_or(RecordingGapCause::UnsupportedCodec)?;
        let streams = self.legs.values().flat_map(|leg| leg.streams.values());
        let (stream_count, queued_bytes) = streams
            .fold((0, 0), |(count, bytes), stream| (count + 1, bytes + stream.queued_bytes()));
        let key = (track.channel(), track.leg);
        let is_known = self.legs.contains_key(&key);
        if queued_bytes > QUEUED_BYTES_MAX || (!is_known && self.legs.len() == LEGS_MAX) {
            return Err(RecordingGapCause::NotCaptured);
        }
        let leg = self.legs.entry(key).or_default();
        let is_full = stream_count >= STREAMS_MAX || leg.streams.len() >= STREAMS_PER_LEG_MAX;
        let stream = match leg.streams.entry((capture, track.ssrc, codec.payload_type())) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(_) if is_full => return Err(RecordingGapCause::NotCaptured),
            Entry::Vacant(entry) => {
                let stream = RtpStream::new(codec).ok_or(RecordingGapCause::UnsupportedCodec)?;
                entry.insert(stream)
            }
        };
        let reception = leg.reception.entry(capture).or_default();
        for packet in packets {
            reception.insert(packet.arrival..packet.arrival + 1);
            stream.push(packet);
        }
        reception.bridge(RECEPTION_PAUSE_MAX);
        Ok(())
    }

    /// Silences a leg around an event, if it is a key press.
    pub(crate) fn add_key_press(&mut self, capture: usize, origin: Origin, event: &RecordingEvent) {
        let rtp = match event.kind() {
            RecordingEventKind::TelephoneEvent => Some((event.ssrc, event.rtp_timestamp)),
            RecordingEventKind::InfoDigit => None,
            RecordingEventKind::MissingRtp | RecordingEventKind::Unspecified => return,
        };
        let [from, until] =
            [event.from_ms, event.until_ms].map(|ms| ms_to_samples(origin.relative_ms(ms)));
        let press = KeyPress { capture, period: from..until, rtp };

        let key = (event.channel(), event.leg);
        if !self.legs.contains_key(&key) && self.legs.len() == LEGS_MAX {
            return;
        }
        let leg = self.legs.entry(key).or_default();
        if leg.key_presses.len() < KEY_PRESSES_MAX {
            leg.key_presses.push(press);
        } else {
            leg.keyed.extend(press.periods(None));
        }
    }

    /// Returns the next frame, unless packets that arrive after `received_until_ms` could change it
    /// or the recording has ended.
    pub(crate) fn next_frame(&mut self, received_until_ms: i64) -> Option<StereoFrame> {
        let frame = self.position..self.position + FRAME_SAMPLES as i64;
        let received_until = ms_to_samples(received_until_ms);
        let needed = if self.is_live { LIVE_AHEAD } else { DECODE_AHEAD + DELAY_MAX };
        if frame.start >= self.end || frame.end + needed > received_until {
            return None;
        }
        let decode_until = received_until.min(frame.end + DECODE_AHEAD);
        let search_until = (frame.start + SEARCH_AHEAD).min(decode_until - LIVE_AHEAD / 2);

        let mut sums = [ChannelSum::SILENT; 2];
        for ((channel, _), leg) in &mut self.legs {
            leg.decode(frame.start, decode_until, &mut self.decoded);
            leg.place_key_presses(frame.start, decode_until);
            leg.tone_finder.search(frame.start..search_until, &leg.audio);
            let sum =
                sums[usize::from(*channel != RecordingChannel::Customer)].at(leg.audio.rate());
            let Some(mut audio) = leg.audio.take_frame() else { continue };

            let muted = (self.pauses.within(frame.clone()))
                .chain(leg.tone_finder.tones(frame.clone()))
                .chain(leg.keyed.within(frame.clone()))
                .chain(std::iter::once(self.end.min(frame.end)..frame.end));
            let stride = stride(audio.rate());
            for range in muted {
                let [from, until] = [range.start, range.end].map(|at| (at - frame.start) as usize);
                audio.samples_mut()[from / stride..until.div_ceil(stride)].fill(0);
            }

            leg.speech.push(frame.start, audio.samples(), audio.rate());
            sum.add(audio.samples());
        }
        self.position = frame.end;

        let ([left, right], [left_upsampler, right_upsampler]) = (sums, &mut self.upsamplers);
        Some([left.into_frame(left_upsampler), right.into_frame(right_upsampler)])
    }

    /// Returns when each party spoke.
    pub(crate) fn speech(&self) -> Vec<(LegKey, TimeRanges)> {
        let parties = self.legs.iter().filter(|((_, number), _)| *number != PLAYBACK_LEG);
        parties.map(|(key, leg)| (*key, leg.speech.spans(self.end).without(&self.pauses))).collect()
    }

    /// Forgets the speech that ended before a position.
    pub(crate) fn forget_speech(&mut self, before_ms: i64) {
        self.legs.values_mut().for_each(|leg| leg.speech.forget(ms_to_samples(before_ms)));
    }
}

impl ChannelSum {
    const SILENT: ChannelSum = ChannelSum { narrow: Frame::silent(SampleRate::Narrow), wide: None };

    /// Returns the sum of the legs that have this rate.
    fn at(&mut self, rate: SampleRate) -> &mut Frame {
        match rate {
            SampleRate::Narrow => &mut self.narrow,
            SampleRate::Wide => self.wide.get_or_insert_with(|| Frame::silent(rate)),
        }
    }

    fn into_frame(self, upsampler: &mut Upsampler) -> Frame {
        let Some(mut wide) = self.wide else {
            *upsampler = Upsampler::default();
            return self.narrow;
        };

        let mut upsampled = Vec::with_capacity(FRAME_SAMPLES);
        upsampler.upsample(self.narrow.samples(), &mut upsampled);
        wide.add(&upsampled);
        wide
    }
}

impl Leg {
    /// Decodes the packets that arrived before `until` into the buffer, which begins at `start`.
    fn decode(&mut self, start: i64, until: i64, decoded: &mut Vec<i16>) {
        let is_wide = self.streams.values().any(|stream| stream.rate() == SampleRate::Wide);
        self.audio.request_rate(if is_wide { SampleRate::Wide } else { SampleRate::Narrow });

        for ((capture, ..), stream) in &mut self.streams {
            while let Some(position) = stream.decode_next(until, self.audio.rate(), decoded) {
                // When two gateways have the leg, the one that took over the call is heard.
                if self.reception.range(capture + 1..).any(|(_, newer)| newer.contains(position)) {
                    continue;
                }
                self.audio.write(position - start, decoded);
            }
        }
        self.streams.retain(|_, stream| !stream.is_idle_since(start - STREAM_IDLE));
        self.reception.retain(|_, reception| {
            reception.remove_ended(start);
            reception.len() > 0
        });
    }

    /// Finds the audio of the key presses that began before `decoded_until`.
    fn place_key_presses(&mut self, start: i64, decoded_until: i64) {
        self.keyed.remove_ended(start);
        for press in self.key_presses.extract_if(.., |press| press.period.start < decoded_until) {
            let by_timestamp = press.rtp.and_then(|(ssrc, timestamp)| {
                let keys = (press.capture, ssrc, u8::MIN)..=(press.capture, ssrc, u8::MAX);
                let streams = self.streams.range(keys).map(|(_, stream)| stream);
                streams.max_by_key(|stream| stream.end())?.position_of(timestamp)
            });
            self.keyed.extend(press.periods(by_timestamp));
        }
    }
}

/// Returns a track's packets, or `None` if the track contradicts itself.
fn split_packets(track: &RecordingTrack, from_ms: i64) -> Option<Vec<Packet>> {
    let count = track.arrivals_ms.len();
    let counts =
        [&track.sequence_numbers, &track.rtp_timestamps, &track.payload_lengths].map(Vec::len);
    if counts != [count; 3] || track.channel() == RecordingChannel::Unspecified {
        return None;
    }
    let mut payloads = &track.payloads[..];
    let packet = |index: usize| {
        let arrival_ms = from_ms + i64::from(track.arrivals_ms[index]);
        Some(Packet {
            arrival: ms_to_samples(arrival_ms),
            sequence: track.sequence_numbers[index] as u16,
            timestamp: track.rtp_timestamps[index],
            payload: payloads.split_off(..track.payload_lengths[index] as usize)?.into(),
        })
    };
    (0..count).map(packet).collect()
}

pub(super) fn codec_named(name: &str) -> Option<Codec> {
    match name.to_ascii_uppercase().as_str() {
        "PCMU" => Some(Codec::Pcmu),
        "PCMA" => Some(Codec::Pcma),
        "G722" => Some(Codec::G722),
        "OPUS" => Some(Codec::Opus),
        "G729" => Some(Codec::G729),
        _ => None,
    }
}
