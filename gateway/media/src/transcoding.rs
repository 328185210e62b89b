//! Encodes and decodes linear PCM, wrapping the libraries for G.722 and Opus. This module does no
//! IO, and malformed payloads never cause a panic.

use audio_codec::g722::{Bitrate, G722Decoder, G722Encoder};
#[cfg(feature = "g729")]
use audio_codec::g729::{G729Decoder, G729Encoder};
use audio_codec::{Decoder as _, Encoder as _};
use opus_rs::{Application, OpusDecoder, OpusEncoder};

use crate::g711;
use crate::media_interface::Codec;

/// The maximum number of samples in a decoded packet: 200 ms at 16 kHz.
pub const SAMPLES_MAX: usize = 200 * 16;
/// The size of the longest payload that we send: 60 ms of G.711.
pub(crate) const PAYLOAD_BYTES_MAX: usize = 60 * 8;

/// The Opus encoder's bit rate, at which 16 kHz speech has no audible loss of quality.
const OPUS_BITS_PER_SECOND: i32 = 24_000;
/// The Opus encoder's complexity on a scale to 10. Higher values cost twice the CPU time for a
/// barely audible gain.
const OPUS_COMPLEXITY: i32 = 1;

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
    /// The Opus decoder and the length of the last packet in samples.
    Opus(Box<OpusDecoder>, usize),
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
            Codec::Opus => {
                let decoder = OpusDecoder::new(rate.samples_per_ms() as i32 * 1_000, 1).ok()?;
                CodecDecoder::Opus(Box::new(decoder), 20 * rate.samples_per_ms())
            }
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
            CodecDecoder::Opus(decoder, last) => {
                // Decode into a buffer that fits the longest Opus packet, 120 ms (RFC 6716 3.2).
                //
                // A payload of under two bytes means silence, and the decoder needs to be told its
                // duration. Use the duration of the previous packet.
                let mut audio = [0.0; 120 * 16];
                let longest =
                    if payload.len() < 2 { *last } else { 120 * self.rate.samples_per_ms() };
                let length = decoder
                    .decode(payload, longest, &mut audio[..longest])
                    .unwrap_or(0)
                    .min(longest);
                *last = if length > 0 { length } else { *last };
                for (sample, pcm) in out.iter_mut().zip(&audio[..length]) {
                    // The cast from float to integer saturates.
                    *sample = (pcm * 32_768.0) as i16;
                }
                length
            }
        };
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
    /// Creates an encoder for a codec. Returns `None` for G.729 without the `g729` feature.
    pub(crate) fn new(codec: Codec) -> Option<LegEncoder> {
        let encoder = match codec {
            Codec::Pcmu | Codec::Pcma => CodecEncoder::G711,
            Codec::G722 => CodecEncoder::G722(Box::new(G722Encoder::with_options(
                Bitrate::Mode1_64000,
                false,
                false,
            ))),
            Codec::Opus => {
                let mut encoder = OpusEncoder::new(16_000, 1, Application::Voip).ok()?;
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

    /// Encodes one packet of samples, which must be at the codec's sample rate.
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

/// Upsamples audio from 8 kHz to 16 kHz by band-limited (3.4 kHz) interpolation.
#[derive(Clone, Copy, Debug, Default)]
pub struct Upsampler {
    /// The last 16 input samples, oldest first, which feed the interpolation filter.
    history: [i32; 16],
}

/// The coefficients of the windowed sinc filter that upsamples audio, scaled by 32,768. The filter
/// is symmetric, so only one half is stored, starting at the centre.
const INTERPOLATION_TAPS: [i32; 8] = [20_704, -6_432, 3_342, -1_908, 1_081, -574, 269, -98];

impl Upsampler {
    /// Appends the upsampled audio, which has twice as many samples, to `out`.
    pub fn upsample(&mut self, samples: &[i16], out: &mut Vec<i16>) {
        for sample in samples {
            self.history.copy_within(1.., 0);
            self.history[15] = i32::from(*sample);
            let (before, after) = self.history.split_at(8);
            let pairs = before.iter().rev().zip(after);
            // With full-scale audio, each product fits into 32 bits, but their sum may not.
            let interpolated: i64 = pairs
                .zip(INTERPOLATION_TAPS)
                .map(|((left, right), weight)| i64::from((left + right) * weight))
                .sum();
            let clamp = |value: i64| value.clamp(i16::MIN.into(), i16::MAX.into()) as i16;
            out.extend([clamp(before[7].into()), clamp(interpolated >> 15)]);
        }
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
                    LegEncoder::new(codec).is_none()
                        && LegDecoder::new(codec, SampleRate::Narrow).is_none()
                );
                continue;
            };
            for packet_ms in [10, 20, 40, 60] {
                for rate in [SampleRate::Narrow, native_rate] {
                    let (mut leg_encoder, mut leg_decoder) = (
                        LegEncoder::new(codec).expect("the codec should be supported"),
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
            LegEncoder::new(Codec::Opus).expect("the codec should be supported"),
            [0; PAYLOAD_BYTES_MAX],
        );
        let (mut leg_decoder, mut samples) = (
            LegDecoder::new(Codec::Opus, SampleRate::Narrow)
                .expect("the codec should be supported"),
            [0; SAMPLES_MAX],
        );
        for chunk in two_tones(SampleRate::Wide).chunks_exact(40 * 16).take(10) {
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
    fn upsampling_preserves_the_tones() {
        let (mut upsampler, mut wide) = (Upsampler::default(), Vec::new());
        two_tones(SampleRate::Narrow)
            .chunks(160)
            .for_each(|frame| upsampler.upsample(frame, &mut wide));
        assert_eq!(wide.len(), 16_000);
        assert!(are_expected_levels(levels(&wide, SampleRate::Wide)));
        // Check that upsampling added no image of the 1,700 Hz tone at 6,300 Hz. The frequency is
        // halved here because `amplitude` assumes 8 kHz audio and this audio is 16 kHz.
        assert!(tone_detection::amplitude(&wide[8_000..], 6_300.0 / 2.0) < 25.0);
    }

    #[test]
    fn upsampling_clips_the_loudest_possible_audio() {
        // The filter's output is largest if each sample has the sign of its coefficient.
        for (peak, opposite) in [(i16::MAX, i16::MIN), (i16::MIN, i16::MAX)] {
            let after = INTERPOLATION_TAPS.map(|weight| if weight > 0 { peak } else { opposite });
            let samples: Vec<i16> = after.into_iter().rev().chain(after).collect();
            let mut wide = Vec::new();
            Upsampler::default().upsample(&samples, &mut wide);
            assert_eq!(wide.last(), Some(&peak));
        }
    }

    #[test]
    fn malformed_payloads_never_panic() {
        let mut rng = fastrand::Rng::with_seed(4);
        let mut samples = [0; SAMPLES_MAX];
        let (mut leg_encoder, mut chunk) = (
            LegEncoder::new(Codec::Opus).expect("the codec should be supported"),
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
                    leg_decoder.decode(&payload, &mut samples);
                }
            }
        }
    }
}
