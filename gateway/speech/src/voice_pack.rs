//! The voice pack file format, which stores named clips compressed with Opus.
//!
//! Each clip consists of its name, its sample count and its packets. Every variable-length field
//! has a length prefix.

use std::collections::HashMap;

use opus_rs::{Application, OpusDecoder, OpusEncoder};

use crate::{AudioClip, SAMPLE_RATE_HZ};

/// Samples per Opus packet (60 ms, the longest frame for speech).
const PACKET_SAMPLES: usize = SAMPLE_RATE_HZ as usize * 60 / 1_000;
const PACKET_BYTES_MAX: usize = u8::MAX as usize;
const BITS_PER_SECOND: i32 = 10_000;
/// The delay that Opus adds to the start of a clip, in samples.
const CODEC_DELAY_SAMPLES: usize = 51;

/// The encoded clips of a voice pack by name.
#[derive(Debug, Default)]
pub(crate) struct VoicePack<'a>(HashMap<&'a str, EncodedClip<'a>>);

#[derive(Debug)]
struct EncodedClip<'a> {
    samples: usize,
    packets: &'a [u8],
}

impl<'a> VoicePack<'a> {
    /// Parses a voice pack, stopping at the first malformed clip.
    pub(crate) fn parse(mut file: &'a [u8]) -> VoicePack<'a> {
        let mut clips = HashMap::new();
        while let Some((name, clip)) = take_clip(&mut file) {
            clips.insert(name, clip);
        }
        VoicePack(clips)
    }

    pub(crate) fn decode_clip(&self, name: &str) -> Option<AudioClip> {
        let clip = self.0.get(name)?;
        let mut decoder = OpusDecoder::new(SAMPLE_RATE_HZ as i32, 1).ok()?;
        let mut samples = Vec::new();
        let mut packets = clip.packets;
        while let Some(packet) = take_length_prefixed(&mut packets) {
            let mut pcm = [0.0; PACKET_SAMPLES];
            let length = decoder.decode(packet, PACKET_SAMPLES, &mut pcm).ok()?;
            // Convert to 16-bit samples. The cast saturates, so loud peaks do not wrap around.
            samples.extend(
                pcm[..length.min(PACKET_SAMPLES)].iter().map(|sample| (sample * 32_768.0) as i16),
            );
        }
        samples.drain(..CODEC_DELAY_SAMPLES.min(samples.len()));
        samples.truncate(clip.samples);
        Some(AudioClip::from(samples))
    }
}

fn take_clip<'a>(file: &mut &'a [u8]) -> Option<(&'a str, EncodedClip<'a>)> {
    let name = std::str::from_utf8(take_length_prefixed(file)?).ok()?;
    let samples = take_u32(file)?;
    let length = take_u32(file)?;
    Some((name, EncodedClip { samples, packets: file.split_off(..length)? }))
}

fn take_u32(file: &mut &[u8]) -> Option<usize> {
    let octets = file.split_off(..4)?;
    Some(octets.iter().fold(0, |number, octet| number << 8 | usize::from(*octet)))
}

fn take_length_prefixed<'a>(file: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::from(*file.split_off_first()?);
    file.split_off(..length)
}

/// Encodes clips as a voice pack for `VoicePack::parse`. Returns `None` if a name is too long or
/// encoding fails.
pub fn encode_pack(clips: &[(String, AudioClip)]) -> Option<Vec<u8>> {
    let mut file = Vec::new();
    for (name, pcm) in clips {
        let packets = encode_opus(pcm.samples())?;
        file.push(name.len().try_into().ok()?);
        file.extend(name.as_bytes());
        file.extend(u32::try_from(pcm.samples().len()).ok()?.to_be_bytes());
        file.extend(u32::try_from(packets.len()).ok()?.to_be_bytes());
        file.extend(packets);
    }
    Some(file)
}

fn encode_opus(samples: &[i16]) -> Option<Vec<u8>> {
    let mut encoder = OpusEncoder::new(SAMPLE_RATE_HZ as i32, 1, Application::Voip).ok()?;
    (encoder.bitrate_bps, encoder.complexity) = (BITS_PER_SECOND, 10);
    let mut packets = Vec::new();
    let mut padded = samples.to_vec();
    padded.resize((samples.len() + CODEC_DELAY_SAMPLES).next_multiple_of(PACKET_SAMPLES), 0);
    for pcm in padded.chunks(PACKET_SAMPLES) {
        let mut packet = [0; PACKET_BYTES_MAX];
        let length = encoder.encode_i16(pcm, PACKET_SAMPLES, &mut packet).ok()?;
        packets.push(length.try_into().ok()?);
        packets.extend(packet.get(..length)?);
    }
    Some(packets)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Language, builtin_voice};

    fn phrase() -> AudioClip {
        builtin_voice::find(Language::ENGLISH, "goodbye").expect("the built-in goodbye clip exists")
    }

    fn test_pack() -> Vec<u8> {
        encode_pack(&[("first".to_owned(), phrase()), ("second".to_owned(), phrase())])
            .expect("the voice pack is encoded")
    }

    #[test]
    fn clip_round_trips_without_delay() {
        let (decoded, phrase) = (
            VoicePack::parse(&test_pack()).decode_clip("second").expect("the clip is decoded"),
            phrase(),
        );
        assert_eq!(decoded.samples().len(), phrase.samples().len());
        let power = |samples: &mut dyn Iterator<Item = f64>| {
            samples.map(|sample| sample * sample).sum::<f64>()
        };
        let both = || {
            decoded
                .samples()
                .iter()
                .map(|a| f64::from(*a))
                .zip(phrase.samples().iter().map(|b| f64::from(*b)))
        };
        let noise = power(&mut both().map(|(a, b)| a - b)) / power(&mut both().map(|(_, b)| b));
        assert!(noise < 0.3, "the noise-to-signal ratio {noise} is too high");
    }

    #[test]
    fn truncated_pack_omits_incomplete_clips() {
        let file = test_pack();
        for length in 0..file.len() {
            let voice = VoicePack::parse(&file[..length]);
            assert!(voice.0.len() < 2 && !voice.0.contains_key("second"));
        }
    }
}
