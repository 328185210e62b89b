//! Tests assembly with simulated phones, networks and gateways. Times are in milliseconds after the
//! start of the recording.

mod dtmf;
mod dtmf_judges;
mod dtmf_recovery;
mod files;
mod formats;
mod gaps;
mod missing_rtp;
mod placement;

use std::f64::consts::TAU;

use api_types::v1::{RecordingChannel, RecordingTrack};
use audio_codec::Encoder as _;
use audio_codec::g722::{Bitrate, G722Encoder};
use fastrand::Rng;
use media::decoding::{SampleRate, Upsampler};
use media::{Codec, g711};
use opus_rs::{Application, OpusEncoder};

use super::*;
use crate::frame::FRAME_SAMPLES;

type Period = std::ops::Range<i64>;
type Chunk = (ChunkName, RecordingChunk);

const ORIGIN: Origin = Origin(1_800_000_000_000);
const CODECS: [Codec; 4] = [Codec::Pcmu, Codec::Pcma, Codec::G722, Codec::Opus];
const CUSTOMER: mixer::LegKey = (RecordingChannel::Customer, 1);
const AGENT: mixer::LegKey = (RecordingChannel::Agent, 2);

#[derive(Clone)]
struct SentPacket {
    leg: mixer::LegKey,
    codec: Codec,
    ssrc: u32,
    sequence: u16,
    timestamp: u32,
    payload: Vec<u8>,
    sent_ms: i64,
    arrival_ms: i64,
}

/// A phone's RTP stream.
struct Phone {
    leg: mixer::LegKey,
    codec: Codec,
    packet_ms: i64,
    /// The real time that passes while the phone's clock counts one unit.
    clock_rate: f64,
}

impl Phone {
    fn new(leg: mixer::LegKey, codec: Codec) -> Phone {
        Phone { leg, codec, packet_ms: 20, clock_rate: 1.0 }
    }

    /// Sends a signal, which is a function of the time, over a network without delay.
    fn send(&self, period: Period, signal: impl Fn(f64) -> f64) -> Vec<SentPacket> {
        let mut rng = Rng::with_seed(period.start as u64);
        // Both numbers soon wrap around.
        let (ssrc, sequence, timestamp) =
            (rng.u32(..), rng.u16(65_000..), rng.u32(u32::MAX - 90_000..));
        let mut encode = encoder(self.codec);
        let samples_per_ms = if self.codec.is_g711() { 8 } else { 16 };
        let time = |sample: i64| {
            period.start as f64 + sample as f64 / samples_per_ms as f64 * self.clock_rate
        };
        let length = self.packet_ms * samples_per_ms;
        let packet = |index: i64| {
            let samples = index * length..(index + 1) * length;
            let audio: Vec<i16> = samples.map(|sample| signal(time(sample)) as i16).collect();
            let units = (index * self.packet_ms) as u32 * self.codec.units_per_ms();
            let sent_ms = time(index * length) as i64;
            SentPacket {
                leg: self.leg,
                codec: self.codec,
                ssrc,
                sequence: sequence.wrapping_add(index as u16),
                timestamp: timestamp.wrapping_add(units),
                payload: encode(&audio),
                sent_ms,
                arrival_ms: sent_ms,
            }
        };
        (0..).map(packet).take_while(|packet| packet.sent_ms < period.end).collect()
    }
}

type Encoder = Box<dyn FnMut(&[i16]) -> Vec<u8>>;

fn encoder(codec: Codec) -> Encoder {
    match codec {
        Codec::G722 => {
            let mut encoder = G722Encoder::with_options(Bitrate::Mode1_64000, false, false);
            Box::new(move |audio| encoder.encode(audio))
        }
        Codec::Opus => {
            let mut encoder =
                OpusEncoder::new(16_000, 1, Application::Voip).expect("valid settings");
            (encoder.bitrate_bps, encoder.complexity) = (24_000, 0);
            Box::new(move |audio| {
                let mut packet = [0; 1_000];
                let length = encoder.encode_i16(audio, audio.len(), &mut packet);
                packet[..length.expect("a valid frame")].to_vec()
            })
        }
        _ => {
            Box::new(move |audio| audio.iter().map(|sample| g711::encode(codec, *sample)).collect())
        }
    }
}

fn sine(hz: f64, amplitude: f64, ms: f64) -> f64 {
    amplitude * (TAU * hz * ms / 1_000.0).sin()
}

/// Returns a signal that is a tone during the given periods and otherwise silent.
fn tone(hz: f64, periods: &[Period]) -> impl Fn(f64) -> f64 + use<> {
    let periods: TimeRanges = periods.iter().cloned().collect();
    move |ms| if periods.contains(ms as i64) { sine(hz, 8_000.0, ms) } else { 0.0 }
}

fn steady_tone(ms: f64) -> f64 {
    sine(440.0, 8_000.0, ms)
}

/// Returns the chunks that a gateway writes during a period, if it ends in an orderly way.
fn capture(id: u64, period: Period, packets: &[SentPacket]) -> Vec<Chunk> {
    let mut chunks: Vec<Chunk> = (0..)
        .zip(period.clone().step_by(2_000))
        .map(|(sequence, start)| {
            let end = period.end.min(start + 2_000);
            let (from_ms, until_ms) = (ORIGIN.unix_ms(start), ORIGIN.unix_ms(end));
            let is_last = end == period.end;
            (
                ChunkName { tenant: 1, recording: 1, from_ms, capture: id, sequence },
                RecordingChunk { from_ms, until_ms, is_last, ..RecordingChunk::default() },
            )
        })
        .collect();
    let mut packets: Vec<_> = packets.iter().filter(|p| period.contains(&p.arrival_ms)).collect();
    packets.sort_by_key(|packet| packet.arrival_ms);
    for packet in packets {
        let offset_ms = packet.arrival_ms - period.start;
        let tracks = &mut chunks[offset_ms as usize / 2_000].1.tracks;
        let codec = format!("{:?}", packet.codec);
        let (channel, leg, ssrc) = (packet.leg.0.into(), packet.leg.1, packet.ssrc);
        let index = tracks.iter().position(|t| (t.leg, t.ssrc, &t.codec) == (leg, ssrc, &codec));
        let index = index.unwrap_or_else(|| {
            tracks.push(RecordingTrack { channel, leg, codec, ssrc, ..RecordingTrack::default() });
            tracks.len() - 1
        });
        let track = &mut tracks[index];
        track.arrivals_ms.push(offset_ms as u32 % 2_000);
        track.sequence_numbers.push(packet.sequence.into());
        track.rtp_timestamps.push(packet.timestamp);
        track.payload_lengths.push(packet.payload.len() as u32);
        track.payloads.extend(&packet.payload);
    }
    chunks
}

fn span(kind: RecordingSpanKind, period: Period) -> RecordingSpan {
    let (from_ms, until_ms) = (ORIGIN.unix_ms(period.start), ORIGIN.unix_ms(period.end));
    RecordingSpan { kind: kind.into(), from_ms, until_ms, ..RecordingSpan::default() }
}

fn record(duration_ms: i64, timeline: Vec<RecordingSpan>) -> RecordingRecord {
    let (started_at_ms, ended_at_ms) = (ORIGIN.0, ORIGIN.unix_ms(duration_ms));
    RecordingRecord { started_at_ms, ended_at_ms, timeline, ..Default::default() }
}

fn assembler(duration_ms: i64, timeline: Vec<RecordingSpan>) -> Assembler {
    Assembler::new(&record(duration_ms, timeline), FileFormat::Ogg)
        .expect("the recording has ended")
}

fn assemble(mut assembler: Assembler, mut chunks: Vec<Chunk>) -> (Assembly, Vec<u8>) {
    chunks.sort_by_key(|(name, _)| *name);
    let mut ogg = Vec::new();
    for (name, chunk) in chunks {
        assembler.push_chunk(&name, &chunk, &mut ogg).expect("the chunks are sorted");
    }
    (assembler.finish(&mut ogg).expect("encoding should succeed"), ogg)
}

/// Returns both channels at 16 kHz before they are encoded, which is much quicker than [`assemble`].
fn mix(duration_ms: i64, mut chunks: Vec<Chunk>) -> [Vec<i16>; 2] {
    chunks.sort_by_key(|(name, _)| *name);
    let (mut mixer, mut channels) =
        (Mixer::new(duration_ms, &TimeRanges::default()), [vec![], vec![]]);
    let mut upsamplers = [Upsampler::default(); 2];
    let mut drain = |mixer: &mut Mixer, received_until_ms| {
        while let Some(frame) = mixer.next_frame(received_until_ms) {
            for ((channel, upsampler), audio) in channels.iter_mut().zip(&mut upsamplers).zip(frame)
            {
                match audio.rate() {
                    SampleRate::Narrow => upsampler.upsample(audio.samples(), channel),
                    SampleRate::Wide => channel.extend(audio.samples()),
                }
            }
        }
    };
    for (name, chunk) in chunks {
        let from_ms = ORIGIN.relative_ms(chunk.from_ms);
        drain(&mut mixer, from_ms);
        for track in &chunk.tracks {
            assert_eq!(mixer.add_track(name.capture as usize, from_ms, track), Ok(()));
        }
    }
    drain(&mut mixer, i64::MAX);
    channels
}

fn part(audio: &[i16], period: Period) -> &[i16] {
    &audio[ms_to_samples(period.start) as usize..ms_to_samples(period.end) as usize]
}

fn peak(audio: &[i16]) -> u16 {
    audio.iter().map(|sample| sample.unsigned_abs()).max().unwrap_or(0)
}

/// Returns the amplitude of one frequency. `amplitude` assumes half the sample rate.
fn level(audio: &[i16], hz: f64) -> f64 {
    media::tone_detection::amplitude(audio, hz / 2.0)
}

/// Returns the periods in which the audio is loud, ignoring interruptions of up to `bridged_ms`.
fn loud_periods(audio: &[i16], bridged_ms: i64) -> Vec<Period> {
    let milliseconds = (0..).zip(audio.chunks(SAMPLES_PER_MS as usize));
    let mut loud: TimeRanges =
        milliseconds.filter(|(_, audio)| peak(audio) > 3_000).map(|(ms, _)| ms..ms + 1).collect();
    loud.bridge(bridged_ms);
    loud.iter().collect()
}

#[track_caller]
fn assert_near(actual: &[Period], expected: &[Period], tolerance_ms: i64, context: &str) {
    for (actual, expected) in actual.iter().zip(expected) {
        let error = (actual.start - expected.start).abs().max((actual.end - expected.end).abs());
        assert!(error <= tolerance_ms, "{context}: {actual:?} should be {expected:?}");
    }
    assert_eq!(actual.len(), expected.len(), "{context}: {actual:?} should be {expected:?}");
}
