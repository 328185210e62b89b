//! Encodes and decodes linear PCM, wrapping the libraries for G.722 and Opus. This module does no
//! IO, and malformed payloads never cause a panic.

use audio_codec::g722::{Bitrate, G722Decoder, G722Encoder};
#[cfg(feature = "g729")]
use audio_codec::g729::{G729Decoder, G729Encoder};
use audio_codec::{Decoder as _, Encoder as _};
use opus_rs::{Application, OpusDecoder, OpusEncoder};

use crate::g711;
use crate::media_interface::Codec;
use crate::resampling::Downsampler;

/// The maximum number of samples in a decoded packet: 200 ms at 16 kHz.
pub const SAMPLES_MAX: usize = 200 * 16;
/// The size of the longest payload that we send: 60 ms of G.711.
pub(crate) const PAYLOAD_BYTES_MAX: usize = 60 * 8;

/// The Opus encoder's bit rate, at which 16 kHz speech has no audible loss of quality.
const OPUS_BITS_PER_SECOND: i32 = 24_000;
/// The Opus encoder's complexity on a scale to 10. Higher values cost twice the CPU time for a
/// barely audible gain.
const OPUS_COMPLEXITY: i32 = 1;
/// The loss for which the Opus encoder sizes its forward error correction.
const OPUS_FEC_LOSS_PERCENT: i32 = 10;
/// Opus is always decoded at this rate, because the library's output at 8 kHz aliases.
const OPUS_SAMPLES_PER_MS: usize = SampleRate::Wide.samples_per_ms();
/// The longest Opus packet (RFC 6716 3.2).
const OPUS_SAMPLES_MAX: usize = 120 * OPUS_SAMPLES_PER_MS;

/// The sample rate of linear PCM audio.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SampleRate {
    /// 8 kHz, the narrowband telephone rate.
    Narrow,
    /// 16 kHz, the wideband rate of G.722 and Opus.
    Wide,
}

impl SampleRate {
    /// Returns the highest sample rate used for a codec, or `None` if this build can only relay the
    /// codec (G.729 without the `g729` feature).
    pub const fn of(codec: Codec) -> Option<SampleRate> {
        match codec {
            Codec::Pcmu | Codec::Pcma => Some(SampleRate::Narrow),
            Codec::G722 | Codec::Opus => Some(SampleRate::Wide),
            Codec::G729 if cfg!(feature = "g729") => Some(SampleRate::Narrow),
            Codec::G729 => None,
        }
    }

    pub(crate) const fn samples_per_ms(self) -> usize {
        match self {
            SampleRate::Narrow => 8,
            SampleRate::Wide => 16,
        }
    }
}

/// Decodes the audio that one leg receives.
pub struct LegDecoder {
    codec: Codec,
    rate: SampleRate,
    decoder: CodecDecoder,
}

enum CodecDecoder {
    G711,
    G722(Box<G722Decoder>),
    #[cfg(feature = "g729")]
    G729(Box<G729Decoder>),
    Opus(Box<OpusStream>),
}

struct OpusStream {
    decoder: OpusDecoder,
    /// The length of the last packet.
    last_samples: usize,
    /// `None` if the output is wideband.
    downsampler: Option<Downsampler>,
}

impl OpusStream {
    /// Runs the decoder for at most `samples` samples, and writes its audio at the output's rate.
    fn run(
        &mut self,
        samples: usize,
        out: &mut [i16; SAMPLES_MAX],
        decode: impl FnOnce(&mut OpusDecoder, &mut [f32]) -> Option<usize>,
    ) -> usize {
        let mut audio = [0.0; OPUS_SAMPLES_MAX];
        let Some(audio) = audio.get_mut(..samples) else { return 0 };
        let length = decode(&mut self.decoder, audio).unwrap_or(0).min(samples);
        self.last_samples = if length > 0 { length } else { self.last_samples };

        for (sample, pcm) in out.iter_mut().zip(&audio[..length]) {
            // The cast from float to integer saturates.
            *sample = (pcm * 32_768.0) as i16;
        }
        self.downsampler.as_mut().map_or(length, |it| it.downsample(&mut out[..length]))
    }
}

impl std::fmt::Debug for LegDecoder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "LegDecoder({:?}, {:?})", self.codec, self.rate)
    }
}

impl LegDecoder {
    /// Creates a decoder that outputs PCM at `rate`. Returns `None` for G.729 without the `g729`
    /// feature.
    pub fn new(codec: Codec, rate: SampleRate) -> Option<LegDecoder> {
        let decoder = match codec {
            Codec::Pcmu | Codec::Pcma => CodecDecoder::G711,
            Codec::G722 => CodecDecoder::G722(Box::new(G722Decoder::with_options(
                Bitrate::Mode1_64000,
                false,
                rate == SampleRate::Narrow,
            ))),
            Codec::Opus => CodecDecoder::Opus(Box::new(OpusStream {
                decoder: OpusDecoder::new(OPUS_SAMPLES_PER_MS as i32 * 1_000, 1).ok()?,
                last_samples: 20 * OPUS_SAMPLES_PER_MS,
                downsampler: (rate == SampleRate::Narrow).then(Downsampler::default),
            })),
            #[cfg(feature = "g729")]
            Codec::G729 => CodecDecoder::G729(Box::new(G729Decoder::new())),
            #[cfg(not(feature = "g729"))]
            Codec::G729 => return None,
        };
        Some(LegDecoder { codec, rate, decoder })
    }

    pub(crate) fn matches(&self, codec: Codec, rate: SampleRate) -> bool {
        (self.codec, self.rate) == (codec, rate)
    }

    /// Decodes a payload at the decoder's sample rate, which is always 8 kHz for G.711. An invalid
    /// payload yields no samples.
    pub fn decode<'a>(&mut self, payload: &[u8], out: &'a mut [i16; SAMPLES_MAX]) -> &'a [i16] {
        let samples = match &mut self.decoder {
            CodecDecoder::G711 => {
                let decoded = out
                    .iter_mut()
                    .zip(payload)
                    .map(|(sample, octet)| *sample = g711::decode(self.codec, *octet));
                decoded.count()
            }
            CodecDecoder::G722(decoder) => decoder.decode_into(payload, out).unwrap_or(0),
            #[cfg(feature = "g729")]
            CodecDecoder::G729(decoder) => decoder.decode_into(payload, out).unwrap_or(0),
            CodecDecoder::Opus(stream) => {
                // A payload of under two bytes means silence, and the decoder needs to be told its
                // duration. Use the duration of the previous packet.
                let longest =
                    if payload.len() < 2 { stream.last_samples } else { OPUS_SAMPLES_MAX };
                stream.run(longest, out, |opus, audio| opus.decode(payload, longest, audio).ok())
            }
        };
        &out[..samples]
    }

    /// Rebuilds a lost Opus packet from the forward error correction in the next one. If that has
    /// none, or is empty, the loss is concealed. Other codecs yield no samples.
    pub(crate) fn recover_opus<'a>(
        &mut self,
        lost_ms: usize,
        next_payload: &[u8],
        out: &'a mut [i16; SAMPLES_MAX],
    ) -> &'a [i16] {
        let CodecDecoder::Opus(stream) = &mut self.decoder else { return &[] };
        let lost = lost_ms * OPUS_SAMPLES_PER_MS;
        let samples =
            stream.run(lost, out, |opus, audio| opus.decode_fec(next_payload, lost, audio).ok());
        &out[..samples]
    }
}

/// Encodes the audio that one leg sends.
pub(crate) struct LegEncoder {
    codec: Codec,
    encoder: CodecEncoder,
}

enum CodecEncoder {
    G711,
    G722(Box<G722Encoder>),
    #[cfg(feature = "g729")]
    G729(Box<G729Encoder>),
    Opus(Box<OpusEncoder>),
}

impl std::fmt::Debug for LegEncoder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "LegEncoder({:?})", self.codec)
    }
}

impl LegEncoder {
    /// Returns the rate at which a codec encodes audio that has the rate `source`. Opus sounds better
    /// and costs less if narrowband audio is not upsampled.
    pub(crate) const fn input_rate(codec: Codec, source: SampleRate) -> Option<SampleRate> {
        if matches!(codec, Codec::Opus) { Some(source) } else { SampleRate::of(codec) }
    }

    /// Creates an encoder for audio at one of the codec's input rates. Returns `None` for G.729
    /// without the `g729` feature.
    pub(crate) fn new(codec: Codec, rate: SampleRate) -> Option<LegEncoder> {
        let encoder = match codec {
            Codec::Pcmu | Codec::Pcma => CodecEncoder::G711,
            Codec::G722 => CodecEncoder::G722(Box::new(G722Encoder::with_options(
                Bitrate::Mode1_64000,
                false,
                false,
            ))),
            Codec::Opus => {
                let hz = rate.samples_per_ms() as i32 * 1_000;
                let mut encoder = OpusEncoder::new(hz, 1, Application::Voip).ok()?;
                encoder.bitrate_bps = OPUS_BITS_PER_SECOND;
                encoder.complexity = OPUS_COMPLEXITY;
                CodecEncoder::Opus(Box::new(encoder))
            }
            #[cfg(feature = "g729")]
            Codec::G729 => CodecEncoder::G729(Box::new(G729Encoder::new())),
            #[cfg(not(feature = "g729"))]
            Codec::G729 => return None,
        };
        Some(LegEncoder { codec, encoder })
    }

    /// Turns forward error correction on or off, if the codec has it.
    pub(crate) fn set_fec(&mut self, is_on: bool) {
        if let CodecEncoder::Opus(encoder) = &mut self.encoder {
            encoder.use_inband_fec = is_on;
            encoder.packet_loss_perc = if is_on { OPUS_FEC_LOSS_PERCENT } else { 0 };
        }
    }

    /// Encodes one packet of samples.
    pub(crate) fn encode<'a>(
        &mut self,
        samples: &[i16],
        out: &'a mut [u8; PAYLOAD_BYTES_MAX],
    ) -> &'a [u8] {
        let octets = match &mut self.encoder {
            CodecEncoder::G711 => {
                let encoded = out
                    .iter_mut()
                    .zip(samples)
                    .map(|(octet, sample)| *octet = g711::encode(self.codec, *sample));
                encoded.count()
            }
            CodecEncoder::G722(encoder) => encoder.encode_into(samples, out).unwrap_or(0),
            #[cfg(feature = "g729")]
            CodecEncoder::G729(encoder) => encoder.encode_into(samples, out).unwrap_or(0),
            CodecEncoder::Opus(encoder) => {
                encoder.encode_i16(samples, samples.len(), out).unwrap_or(0)
            }
        };
        &out[..octets.min(PAYLOAD_BYTES_MAX)]
    }
}

#[cfg(test)]
mod tests {
    use std::f64::consts::TAU;

    use super::*;
    use crate::tone_detection;

    /// Returns one second of two tones that every codec can carry.
    fn two_tones(rate: SampleRate) -> Vec<i16> {
        let hz = rate.samples_per_ms() as f64 * 1_000.0;
        let wave = |n: usize, tone: f64| (TAU * tone * n as f64 / hz).sin();
        (0..hz as usize)
            .map(|n| (5_000.0 * wave(n, 450.0) + 2_500.0 * wave(n, 1_700.0)) as i16)
            .collect()
    }

    /// Returns the amplitudes of the test tones (450 and 1,700 Hz) and of a frequency that should
    /// be absent (2,600 Hz), measured in the second half of the given audio.
    fn levels(audio: &[i16], rate: SampleRate) -> [f64; 3] {
        let scale = 8.0 / rate.samples_per_ms() as f64;
        [450.0, 1_700.0, 2_600.0]
            .map(|hz| tone_detection::amplitude(&audio[audio.len() / 2..], hz * scale))
    }

    fn are_expected_levels(levels: [f64; 3]) -> bool {
        (4_000.0..5_600.0).contains(&levels[0])
            && (1_900.0..2_900.0).contains(&levels[1])
            && levels[2] < 250.0
    }

    #[test]
    fn every_codec_and_packet_time_round_trips_at_both_rates() {
        for codec in [Codec::Pcmu, Codec::Pcma, Codec::G722, Codec::Opus, Codec::G729] {
            let Some(native_rate) = SampleRate::of(codec) else {
                assert!(
                    LegEncoder::new(codec, SampleRate::Narrow).is_none()
                        && LegDecoder::new(codec, SampleRate::Narrow).is_none()
                );
                continue;
            };
            for packet_ms in [10, 20, 40, 60] {
                for rate in [SampleRate::Narrow, native_rate] {
                    let (mut leg_encoder, mut leg_decoder) = (
                        LegEncoder::new(codec, native_rate).expect("the codec should be supported"),
                        LegDecoder::new(codec, rate).expect("the codec should be supported"),
                    );
                    let (mut payload, mut samples, mut pcm) =
                        ([0; _], [0; SAMPLES_MAX], Vec::new());
                    for chunk in two_tones(native_rate)
                        .chunks_exact(packet_ms * native_rate.samples_per_ms())
                    {
                        pcm.extend_from_slice(
                            leg_decoder
                                .decode(leg_encoder.encode(chunk, &mut payload), &mut samples),
                        );
                    }
                    assert!(
                        pcm.len() >= 960 * rate.samples_per_ms(),
                        "{codec:?} {packet_ms} {}",
                        pcm.len()
                    );
                    let levels = levels(&pcm, rate);
                    // G.729 is a speech codec and attenuates the 1,700 Hz test tone. Compensate for
                    // that before comparing the measured levels with the expected ones.
                    let levels = if codec == Codec::G729 {
                        [levels[0], 2.5 * levels[1], levels[2]]
                    } else {
                        levels
                    };
                    assert!(
                        are_expected_levels(levels),
                        "unexpected tone levels for {codec:?} at {packet_ms} ms and {rate:?}: {levels:?}"
                    );
                }
            }
        }
    }

    #[test]
    fn empty_opus_packet_is_silence_of_the_previous_length() {
        let (mut leg_encoder, mut payload) = (
            LegEncoder::new(Codec::Opus, SampleRate::Wide).expect("the codec should be supported"),
            [0; PAYLOAD_BYTES_MAX],
        );
        let (mut leg_decoder, mut samples) = (
            LegDecoder::new(Codec::Opus, SampleRate::Narrow)
                .expect("the codec should be supported"),
            [0; SAMPLES_MAX],
        );
        for chunk in two_tones(SampleRate::Wide).as_chunks::<{ 40 * 16 }>().0.iter().take(10) {
            assert_eq!(
                leg_decoder.decode(leg_encoder.encode(chunk, &mut payload), &mut samples).len(),
                320
            );
        }
        for _ in 0..20 {
            assert_eq!(leg_decoder.decode(&payload[..1], &mut samples).len(), 320);
        }
        assert!(samples[..320].iter().all(|sample| sample.abs() < 200));
    }

    #[test]
    fn opus_above_the_telephone_band_does_not_alias() {
        let mut encoder = LegEncoder::new(Codec::Opus, SampleRate::Wide).expect("it is supported");
        let mut decoder =
            LegDecoder::new(Codec::Opus, SampleRate::Narrow).expect("it is supported");
        let sample = |n: i32| (8_000.0 * (TAU * 5_500.0 * f64::from(n) / 16_000.0).sin()) as i16;
        let mut heard = Vec::new();
        for frame in (0..16_000).map(sample).collect::<Vec<_>>().chunks(320) {
            heard
                .extend_from_slice(decoder.decode(encoder.encode(frame, &mut [0; _]), &mut [0; _]));
        }
        assert!(tone_detection::amplitude(&heard[4_000..], 2_500.0) < 80.0);
    }

    #[test]
    fn malformed_payloads_never_panic() {
        let mut rng = fastrand::Rng::with_seed(4);
        let mut samples = [0; SAMPLES_MAX];
        let (mut leg_encoder, mut chunk) = (
            LegEncoder::new(Codec::Opus, SampleRate::Wide).expect("the codec should be supported"),
            [0; PAYLOAD_BYTES_MAX],
        );
        let frames = two_tones(SampleRate::Wide);
        let packets: Vec<Vec<u8>> = frames
            .chunks(320)
            .map(|frame| leg_encoder.encode(frame, &mut chunk).to_vec())
            .collect();
        for codec in [Codec::G722, Codec::Opus, Codec::Pcma, Codec::G729] {
            for rate in [SampleRate::Narrow, SampleRate::Wide] {
                let Some(mut leg_decoder) = LegDecoder::new(codec, rate) else { continue };
                for _ in 0..3_000 {
                    let mut payload = packets[rng.usize(..packets.len())].clone();
                    if rng.bool() {
                        payload = vec![0; rng.usize(..2_000)];
                        rng.fill(&mut payload);
                    }
                    let position = rng.usize(..=payload.len());
                    payload.get_mut(position).into_iter().for_each(|octet| *octet = rng.u8(..));
                    payload.truncate(rng.usize(..=payload.len()).max(position));
                    if rng.u8(..4) == 0 {
                        leg_decoder.recover_opus(rng.usize(1..=200), &payload, &mut samples);
                    }
                    leg_decoder.decode(&payload, &mut samples);
                }
            }
        }
    }
}
