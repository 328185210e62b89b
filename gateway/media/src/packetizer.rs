//! Repacketizes and encodes audio to match the codec and packet duration (ptime) that a remote
//! party requested. All times are in 8 kHz samples. This module performs no I/O.

use crate::media_interface::Codec;
use crate::resampling::Upsampler;
use crate::rtp::RtpHeader;
use crate::transcoding::{LegEncoder, PAYLOAD_BYTES_MAX, SampleRate};

/// The largest backward jump in input timestamps that counts as late audio and is dropped: one
/// second, in 8 kHz samples. A larger jump means that the stream has restarted.
const LATE_MAX: i32 = 8_000;

/// The packetizer for one leg's outgoing audio.
#[derive(Debug)]
pub(crate) struct Packetizer {
    codec: Codec,
    packet_ms: u16,
    mode: PacketizerMode,
    /// The SSRC of the RTP stream that supplied the latest audio, or `None` if the gateway
    /// generated that audio. When this changes, the partly filled output packet is discarded.
    source: Option<u32>,
    numbers: RtpSequenceGenerator,
}

/// Generates sequence numbers for repacketized audio, leaving a gap wherever input packets were
/// lost.
#[derive(Clone, Copy, Debug, Default)]
struct RtpSequenceGenerator {
    last: u16,
    /// The timestamp at which the last packet ended.
    end: u32,
}

impl RtpSequenceGenerator {
    fn next(&mut self, start: u32, samples: u32, is_spurt: bool) -> u16 {
        let gap = start.wrapping_sub(self.end);
        let lost = if is_spurt || gap > LATE_MAX as u32 { 0 } else { gap.div_ceil(samples.max(1)) };
        self.end = start.wrapping_add(samples);
        self.last = self.last.wrapping_add(lost as u16 + 1);
        self.last
    }
}

#[derive(Debug)]
enum PacketizerMode {
    /// The audio is already in the remote party's codec, so it only has to be split into packets.
    Encoded(PacketSplitter<u8>),
    /// The audio is linear PCM, so it is split into packets and then encoded in the remote party's
    /// codec.
    Linear {
        splitter: PacketSplitter<i16>,
        encoder: Box<LegEncoder>,
        /// The rate of the encoder's input.
        rate: SampleRate,
        upsampler: Upsampler,
        upsampled: Vec<i16>,
    },
}

/// Input audio for the packetizer.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PacketizerInput<'a> {
    /// Audio that is already encoded in the remote party's codec. This only works for codecs with a
    /// constant bit rate, whose payload can be split by byte count.
    Encoded(&'a [u8]),
    /// Linear PCM at no more than the sample rate of the remote party's codec.
    Linear(SampleRate, &'a [i16]),
}

/// The payload and timing of one output packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PacketizerOutput<'a> {
    /// The timestamp of the packet's first sample.
    pub(crate) start: u32,
    pub(crate) samples: u32,
    /// The packet's RTP sequence number. Repacketized audio is renumbered, with gaps wherever input
    /// packets were lost.
    pub(crate) sequence: u16,
    pub(crate) payload: &'a [u8],
}

impl Packetizer {
    /// Creates a packetizer for a codec and packet time. Returns `None` if `input` cannot be
    /// converted to that codec, such as linear PCM to G.729 without the `g729` feature.
    pub(crate) fn new(
        codec: Codec,
        packet_ms: u16,
        input: PacketizerInput<'_>,
    ) -> Option<Packetizer> {
        let packet_ms = supported_packet_ms(codec, packet_ms);
        let mode = match input {
            PacketizerInput::Encoded(_) => {
                PacketizerMode::Encoded(PacketSplitter::new(codec.octets_per_ms()?, packet_ms))
            }
            PacketizerInput::Linear(source, _) => {
                let rate = LegEncoder::input_rate(codec, source)?;
                PacketizerMode::Linear {
                    splitter: PacketSplitter::new(rate.samples_per_ms(), packet_ms),
                    encoder: Box::new(LegEncoder::new(codec, rate)?),
                    rate,
                    upsampler: Upsampler::default(),
                    upsampled: Vec::new(),
                }
            }
        };
        Some(Packetizer {
            codec,
            packet_ms,
            mode,
            source: None,
            numbers: RtpSequenceGenerator::default(),
        })
    }

    /// Returns whether this packetizer handles the given codec, packet time and kind of input.
    pub(crate) fn matches(&self, codec: Codec, packet_ms: u16, input: PacketizerInput<'_>) -> bool {
        let mode_matches = match (&self.mode, input) {
            (PacketizerMode::Encoded(_), PacketizerInput::Encoded(_)) => true,
            (PacketizerMode::Linear { rate, .. }, PacketizerInput::Linear(source, _)) => {
                LegEncoder::input_rate(codec, source) == Some(*rate)
            }
            (PacketizerMode::Encoded(_), PacketizerInput::Linear(..))
            | (PacketizerMode::Linear { .. }, PacketizerInput::Encoded(_)) => false,
        };
        mode_matches
            && self.codec == codec
            && self.packet_ms == supported_packet_ms(codec, packet_ms)
    }

    /// Turns forward error correction on or off, if the codec has it.
    pub(crate) fn set_fec(&mut self, is_on: bool) {
        if let PacketizerMode::Linear { encoder, .. } = &mut self.mode {
            encoder.set_fec(is_on);
        }
    }

    /// Returns whether audio from this SSRC is being packetized.
    pub(crate) fn has_source(&self, source: u32) -> bool {
        self.source == Some(source)
    }

    /// Forgets the relayed source, so that its partly filled packet is discarded when it resumes.
    pub(crate) fn forget_source(&mut self) {
        self.source = None;
    }

    /// Adds audio that starts at timestamp `at` and emits each completed packet. `received` is the
    /// header of the source packet, or `None` for generated audio. Returns false if the audio is
    /// too late.
    pub(crate) fn push(
        &mut self,
        received: Option<RtpHeader>,
        at: u32,
        input: PacketizerInput<'_>,
        mut emit: impl FnMut(PacketizerOutput<'_>),
    ) -> bool {
        let source = received.map(|received| received.ssrc);
        let source_changed = std::mem::replace(&mut self.source, source) != source;
        if let Some(received) = received.filter(|_| source_changed) {
            self.numbers =
                RtpSequenceGenerator { last: received.sequence.wrapping_sub(1), end: at };
        }
        let is_spurt = received.is_none_or(|received| received.marker);
        let numbers = &mut self.numbers;
        match (&mut self.mode, input) {
            (PacketizerMode::Encoded(splitter), PacketizerInput::Encoded(octets)) => {
                splitter.reset_if(source_changed);
                splitter.push(at, octets, |start, samples, payload| {
                    let sequence = numbers.next(start, samples, is_spurt);
                    emit(PacketizerOutput { start, samples, sequence, payload });
                })
            }
            (
                PacketizerMode::Linear { splitter, encoder, rate, upsampler, upsampled },
                PacketizerInput::Linear(source, samples),
            ) => {
                splitter.reset_if(source_changed);
                upsampled.clear();
                let samples = if source == *rate {
                    samples
                } else {
                    upsampler.upsample(samples, upsampled);
                    upsampled
                };
                let mut payload = [0; PAYLOAD_BYTES_MAX];
                let packet_len = splitter.packet_len;
                splitter.push(at, samples, |start, length, samples| {
                    // If input packets were lost, `samples` may be shorter than a full packet. It
                    // is padded with silence, because Opus supports only a few frame lengths.
                    let mut filled = [0; 60 * 16];
                    filled.iter_mut().zip(samples).for_each(|(to, from)| *to = *from);
                    let payload =
                        encoder.encode(&filled[..packet_len.min(filled.len())], &mut payload);
                    let sequence = numbers.next(start, length, is_spurt);
                    emit(PacketizerOutput { start, samples: length, sequence, payload });
                })
            }
            (PacketizerMode::Encoded(_), PacketizerInput::Linear(..))
            | (PacketizerMode::Linear { .. }, PacketizerInput::Encoded(_)) => false,
        }
    }
}

/// Returns the nearest supported packet time. Opus allows 10, 20, 40 and 60 ms (RFC 6716 2.1.4);
/// other codecs allow any multiple of 10 ms.
fn supported_packet_ms(codec: Codec, packet_ms: u16) -> u16 {
    match (codec, packet_ms / 10) {
        (_, 0) => 20,
        (Codec::Opus, 3 | 5) => packet_ms / 10 * 10 - 10,
        (_, tens) => tens.min(6) * 10,
    }
}

/// Buffers samples or octets and splits them into packets of a fixed length.
#[derive(Debug)]
struct PacketSplitter<T> {
    buffered: Vec<T>,
    /// The number of samples or octets per output packet.
    packet_len: usize,
    /// The number of samples or octets per millisecond of audio.
    per_ms: usize,
    /// The timestamp of the first buffered sample or octet, or `None` before any input.
    start: Option<u32>,
}

impl<T: Copy> PacketSplitter<T> {
    fn new(per_ms: usize, packet_ms: u16) -> PacketSplitter<T> {
        let packet_len = usize::from(packet_ms) * per_ms;
        PacketSplitter { buffered: Vec::new(), packet_len, per_ms, start: None }
    }

    fn reset_if(&mut self, source_changed: bool) {
        if source_changed {
            self.buffered.clear();
            self.start = None;
        }
    }

    /// Returns the duration of `count` buffered samples or octets, in ticks of the 8 kHz clock.
    fn duration_samples(&self, count: usize) -> u32 {
        (count * 8 / self.per_ms) as u32
    }

    fn push(&mut self, at: u32, items: &[T], mut emit: impl FnMut(u32, u32, &[T])) -> bool {
        let mut start = self.start.unwrap_or(at);
        let ahead =
            at.wrapping_sub(start.wrapping_add(self.duration_samples(self.buffered.len()))) as i32;
        if (-LATE_MAX..0).contains(&ahead) {
            return false;
        }
        if ahead != 0 {
            // Some input audio is missing, so send the partly filled packet without padding it. The
            // receiver's packet loss concealment sounds better than inserted silence.
            if !self.buffered.is_empty() {
                emit(start, self.duration_samples(self.buffered.len()), &self.buffered);
                self.buffered.clear();
            }
            start = at;
        }
        self.buffered.extend_from_slice(items);
        let (samples, mut cut) = (self.duration_samples(self.packet_len), 0);
        while let Some(packet) = self.buffered.get(cut..cut + self.packet_len) {
            emit(start, samples, packet);
            start = start.wrapping_add(samples);
            cut += self.packet_len;
        }
        self.buffered.drain(..cut);
        self.start = Some(start);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Repacketizes 24 packets, omitting those in `missing`. Returns the start, duration, sequence
    /// number and payload of each output packet.
    fn repacketize(
        codec: Codec,
        from_ms: u16,
        to_ms: u16,
        missing: &[u32],
    ) -> Vec<(u32, u32, u16, Vec<u8>)> {
        let octets = codec.octets_per_ms().expect("the codec should have a constant bit rate");
        let mut packetizer = Packetizer::new(codec, to_ms, PacketizerInput::Encoded(&[]))
            .expect("the encoded audio should be packetized");
        let mut out = Vec::new();
        let length = usize::from(from_ms) * octets;
        for index in (0..24).filter(|index| !missing.contains(index)) {
            let at = 0u32.wrapping_sub(400).wrapping_add(index * u32::from(from_ms) * 8);
            let payload = vec![index as u8; length];
            let emit = |packed: PacketizerOutput<'_>| {
                out.push((packed.start, packed.samples, packed.sequence, packed.payload.to_vec()))
            };
            let sequence = 65_530u16.wrapping_add(index as u16);
            let received = Some(RtpHeader {
                marker: false,
                payload_type: 0,
                sequence,
                timestamp: at,
                ssrc: 1,
            });
            assert!(packetizer.push(received, at, PacketizerInput::Encoded(&payload), emit));
            assert!(!packetizer.push(
                received,
                at,
                PacketizerInput::Encoded(&payload),
                |_| panic!("repeated input produced a packet")
            ));
        }
        out
    }

    #[test]
    fn converts_between_any_packet_times_without_loss() {
        for codec in [Codec::Pcma, Codec::G722, Codec::G729] {
            for from_ms in [10, 20, 30, 40, 60] {
                for to_ms in [10, 20, 30, 40, 60] {
                    let out = repacketize(codec, from_ms, to_ms, &[]);
                    let octets: Vec<u8> =
                        out.iter().flat_map(|(_, _, _, payload)| payload.clone()).collect();
                    assert_eq!(
                        out.len(),
                        usize::from(24 * from_ms / to_ms),
                        "{codec:?} {from_ms} {to_ms}"
                    );
                    assert!(
                        octets.is_sorted()
                            && out
                                .iter()
                                .all(|(_, samples, _, _)| *samples == u32::from(to_ms) * 8)
                    );
                    for pair in out.windows(2) {
                        assert_eq!(pair[1].0, pair[0].0.wrapping_add(pair[0].1));
                        assert_eq!(pair[1].2, pair[0].2.wrapping_add(1));
                    }
                }
            }
        }
    }

    #[test]
    fn packet_loss_is_preserved() {
        let out = repacketize(Codec::Pcmu, 20, 60, &[4]);
        let of = |packet: usize| {
            (
                out[packet].0.wrapping_add(400),
                out[packet].2.wrapping_sub(out[0].2),
                out[packet].3.len(),
            )
        };
        assert_eq!([of(0), of(1), of(2)], [(0, 0, 480), (480, 1, 160), (800, 3, 480)]);
    }

    #[test]
    fn linear_audio_is_encoded_at_either_sample_rate() {
        for (codec, rate, octets) in [
            (Codec::Pcma, SampleRate::Narrow, Some(240)),
            (Codec::G722, SampleRate::Narrow, Some(240)),
            (Codec::G722, SampleRate::Wide, Some(240)),
            // Opus has no 30 ms frames, so it uses 20 ms.
            (Codec::Opus, SampleRate::Narrow, None),
        ] {
            let frame = vec![0; 20 * rate.samples_per_ms()];
            let mut packetizer = Packetizer::new(codec, 30, PacketizerInput::Linear(rate, &frame))
                .expect("the linear audio should be packetized");
            let mut packets = 0;
            for at in 0..30 {
                packetizer.push(None, at * 160, PacketizerInput::Linear(rate, &frame), |packed| {
                    packets += 1;
                    assert!(
                        octets.is_none_or(|octets| packed.payload.len() == octets)
                            && !packed.payload.is_empty()
                    );
                });
            }
            assert_eq!(packets, if octets.is_some() { 20 } else { 30 }, "{codec:?}");
        }
        let can_encode =
            Packetizer::new(Codec::G729, 20, PacketizerInput::Linear(SampleRate::Narrow, &[]))
                .is_some();
        assert_eq!(can_encode, cfg!(feature = "g729"));
        assert!(Packetizer::new(Codec::Opus, 20, PacketizerInput::Encoded(&[])).is_none());
    }
}
