//! The receiving stage, through which a leg's audio passes unless it is only relayed (ADR 0163).
//!
//! It restores the order of the packets, decodes them, and replaces those that are lost. A packet that
//! is in order passes at once, with its timestamp. Consumers that run on the gateway's clock, which are
//! the mixer and voice bots, then add a [`JitterBuffer`].

mod concealment;
mod jitter_buffer;
mod reordering;

use self::concealment::Concealer;
pub(crate) use self::jitter_buffer::{AudioFrame, JitterBuffer, JitterInsertResult};
pub(crate) use self::reordering::{AudioPacket, OrderedAudio, ReorderBuffer};
use crate::media_interface::Codec;
use crate::transcoding::{LegDecoder, SAMPLES_MAX, SampleRate};

/// The receiving stage of one leg.
#[derive(Debug, Default)]
pub(crate) struct AudioReceiver {
    pub(crate) packets: ReorderBuffer,
    /// One for each sample rate.
    decoders: [Option<(LegDecoder, Concealer)>; 2],
}

impl AudioReceiver {
    /// Returns audio as linear PCM, or `None` if this build cannot decode its codec. Decoders have a
    /// state, so call this once for each piece of audio and rate.
    pub(crate) fn decode<'a>(
        &mut self,
        audio: &OrderedAudio,
        rate: SampleRate,
        out: &'a mut [i16; SAMPLES_MAX],
    ) -> Option<&'a [i16]> {
        let AudioPacket { codec, ref payload, .. } = audio.packet;
        let slot = &mut self.decoders[rate as usize];
        if !slot.as_ref().is_some_and(|(decoder, _)| decoder.matches(codec, rate)) {
            *slot = LegDecoder::new(codec, rate).map(|decoder| (decoder, Concealer::new(rate)));
        }
        let (decoder, concealer) = slot.as_mut()?;

        let Some(lost_ms) = audio.lost_ms else {
            let length = decoder.decode(payload, out).len();
            if codec != Codec::Opus {
                concealer.pass(&mut out[..length]);
            }
            return Some(&out[..length]);
        };

        let length = lost_ms * rate.samples_per_ms();
        if codec == Codec::Opus {
            return Some(decoder.recover_opus(lost_ms, payload, out));
        }
        concealer.conceal(out.get_mut(..length)?);
        Some(&out[..length])
    }
}

#[cfg(test)]
mod tests {
    use std::f64::consts::TAU;

    use super::*;
    use crate::rtp::RtpHeader;
    use crate::transcoding::LegEncoder;

    /// A voiced sound whose pitch changes with each packet, so that only FEC can tell a lost one.
    fn packet_audio(number: usize, rate: SampleRate, is_steady: bool) -> Vec<i16> {
        let length = 20 * rate.samples_per_ms();
        let hz = if is_steady { 130.0 } else { [150.0, 250.0, 200.0][number % 3] };
        let sample = |n: usize| {
            let phase = TAU * hz * n as f64 / (50 * length) as f64;
            (5_000.0 * phase.sin() + 3_000.0 * (3.0 * phase).sin()) as i16
        };
        (number * length..(number + 1) * length).map(sample).collect()
    }

    /// Returns the level of a lost packet's replacement and its signal-to-noise ratio, both in dB.
    fn replacement(codec: Codec, is_steady: bool, has_fec: bool) -> (f64, f64) {
        const LOST: usize = 40;
        let rate = SampleRate::of(codec).expect("the codec is supported");
        let [clean, lossy] = [None, Some(LOST)].map(|lost| {
            let mut encoder = LegEncoder::new(codec, rate).expect("the codec is supported");
            encoder.set_fec(has_fec);
            let (mut receiver, mut heard) = (AudioReceiver::default(), Vec::new());
            for number in 0..50 {
                let audio = packet_audio(number, rate, is_steady);
                let payload = encoder.encode(&audio, &mut [0; _]).to_vec();
                let (sequence, timestamp) = (number as u16, 160 * number as u32);
                let header =
                    RtpHeader { marker: false, payload_type: 0, sequence, timestamp, ssrc: 1 };
                if Some(number) != lost {
                    receiver.packets.push(0, AudioPacket { header, codec, payload, tone: None });
                }
                while let Some(audio) = receiver.packets.pop(0) {
                    let mut out = [0; _];
                    let samples = receiver.decode(&audio, SampleRate::Narrow, &mut out);
                    heard.extend(samples.into_iter().flatten().map(|sample| f64::from(*sample)));
                }
            }
            assert_eq!(heard.len(), 50 * 160, "{codec:?}");
            heard[LOST * 160..][..160].to_vec()
        });
        let signal: f64 = clean.iter().map(|sample| sample * sample).sum();
        let power: f64 = lossy.iter().map(|sample| sample * sample).sum();
        let noise: f64 = clean.iter().zip(lossy).map(|(want, got)| (want - got).powi(2)).sum();
        (10.0 * (power / signal).log10(), 10.0 * (signal / noise).log10())
    }

    #[test]
    fn lost_packet_of_a_steady_voice_is_concealed_in_every_codec() {
        for codec in [Codec::Pcmu, Codec::Pcma, Codec::G722, Codec::Opus] {
            let (level, ratio) = replacement(codec, true, false);
            assert!(level.abs() < 6.0, "{codec:?}: {level} dB");
            // Opus's own concealment does not keep the phase.
            assert!(ratio > 10.0 || codec == Codec::Opus, "{codec:?}: {ratio} dB");
        }
    }

    #[test]
    fn lost_opus_packet_is_rebuilt_from_the_next_one() {
        let [without, with] = [false, true].map(|fec| replacement(Codec::Opus, false, fec).1);
        assert!(with > without + 6.0, "{with} dB with FEC and {without} dB without");
    }
}
