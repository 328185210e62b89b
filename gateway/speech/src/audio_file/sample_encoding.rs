//! Decodes the encodings that have blocks of a fixed size: PCM, G.711, G.722, ADPCM and GSM.

use audio_codec::g722::G722Decoder;
use oxideav_gsm::{
    DecoderState, FRAME_SAMPLES, GSM_BYTE_FRAME_LEN, MSGSM_BLOCK_LEN, MSGSM_BLOCK_SAMPLES,
    UnpackedFrame,
};
use symphonia::core::audio::Channels;
use symphonia::core::codecs::audio::AudioCodecParameters;
use symphonia::core::codecs::audio::well_known::{CODEC_ID_ADPCM_IMA_WAV, CODEC_ID_ADPCM_MS};
use symphonia::core::packet::Packet;
use symphonia::core::units::{Duration, Timestamp};

use super::AudioFileError;
use super::mono_converter::{MonoConverter, check_layout};

/// Number of frames converted per batch. A frame has one sample of each channel.
const BATCH_FRAMES: usize = 1_024;

/// How samples are encoded.
#[derive(Clone, Copy)]
pub(super) enum SampleEncoding {
    /// Each sample has `bytes` bytes, which `decode` converts.
    Plain { bytes: usize, decode: fn(&[u8]) -> f32 },
    /// G.722 at 64 kbit/s, which has two samples per byte.
    G722,
    /// IMA ADPCM or Microsoft ADPCM with four bits per sample.
    Adpcm { is_ima: bool, block_bytes: usize },
    /// GSM 06.10 in frames of 33 bytes, as in Asterisk's `.gsm` files.
    Gsm,
    /// GSM 06.10 in pairs of frames of 65 bytes, which Asterisk calls WAV49.
    MicrosoftGsm,
}

/// A stream of samples that have not been decoded yet.
pub(super) struct EncodedSamples<'a> {
    encoding: SampleEncoding,
    rate: u32,
    channels: usize,
    data: &'a [u8],
}

impl<'a> EncodedSamples<'a> {
    pub(super) fn new(
        encoding: SampleEncoding,
        rate: u32,
        channels: usize,
        data: &'a [u8],
    ) -> Result<Self, AudioFileError> {
        check_layout(rate, channels)?;
        let channels_max = match encoding {
            SampleEncoding::Plain { .. } => channels,
            SampleEncoding::Adpcm { .. } => 2,
            SampleEncoding::G722 | SampleEncoding::Gsm | SampleEncoding::MicrosoftGsm => 1,
        };
        if channels > channels_max {
            return Err(AudioFileError::UnsupportedChannels(channels));
        }
        match encoding {
            SampleEncoding::Adpcm { is_ima, block_bytes }
                if adpcm_frames(is_ima, channels, block_bytes) == 0 =>
            {
                Err(AudioFileError::Corrupt("ADPCM"))
            }
            SampleEncoding::Gsm if !data.len().is_multiple_of(GSM_BYTE_FRAME_LEN) => {
                Err(AudioFileError::Truncated)
            }
            _ => Ok(Self { encoding, rate, channels, data }),
        }
    }

    /// Returns the duration of the complete blocks.
    pub(super) fn seconds(&self) -> f64 {
        let (block_bytes, block_frames) = match self.encoding {
            SampleEncoding::Plain { bytes, .. } => (bytes * self.channels, 1),
            SampleEncoding::G722 => (1, 2),
            SampleEncoding::Adpcm { is_ima, block_bytes } => {
                (block_bytes, adpcm_frames(is_ima, self.channels, block_bytes))
            }
            SampleEncoding::Gsm => (GSM_BYTE_FRAME_LEN, FRAME_SAMPLES),
            SampleEncoding::MicrosoftGsm => (MSGSM_BLOCK_LEN, MSGSM_BLOCK_SAMPLES),
        };
        (self.data.len() / block_bytes * block_frames) as f64 / f64::from(self.rate)
    }

    pub(super) fn decode(&self, converter: &mut MonoConverter) -> Result<(), AudioFileError> {
        let mut feed = |samples: &[f32]| converter.feed(self.rate, self.channels, samples);
        let corrupt_gsm = |_| AudioFileError::Corrupt("GSM");
        match self.encoding {
            SampleEncoding::Plain { bytes, decode } => {
                self.data.chunks(bytes * self.channels * BATCH_FRAMES).try_for_each(|batch| {
                    feed(&batch.chunks_exact(bytes).map(decode).collect::<Vec<_>>())
                })
            }
            SampleEncoding::G722 => {
                let mut decoder = G722Decoder::new();
                let mut batches = self.data.chunks(BATCH_FRAMES);
                batches.try_for_each(|batch| feed(&to_floats(&decoder.decode_frame(batch))))
            }
            SampleEncoding::Adpcm { is_ima, block_bytes } => {
                self.decode_adpcm(is_ima, block_bytes, feed)
            }
            SampleEncoding::Gsm => {
                let mut decoder = DecoderState::new();
                self.data.as_chunks::<GSM_BYTE_FRAME_LEN>().0.iter().try_for_each(|block| {
                    let frame = UnpackedFrame::from_gsm_byte_frame(block).map_err(corrupt_gsm)?;
                    feed(&to_floats(&decoder.decode_frame(&frame)))
                })
            }
            SampleEncoding::MicrosoftGsm => {
                let mut decoder = DecoderState::new();
                self.data.as_chunks::<MSGSM_BLOCK_LEN>().0.iter().try_for_each(|block| {
                    let pair = UnpackedFrame::pair_from_msgsm_block(block).map_err(corrupt_gsm)?;
                    feed(&to_floats(&decoder.decode_frame(&pair.0)))?;
                    feed(&to_floats(&decoder.decode_frame(&pair.1)))
                })
            }
        }
    }

    fn decode_adpcm(
        &self,
        is_ima: bool,
        block_bytes: usize,
        mut feed: impl FnMut(&[f32]) -> Result<(), AudioFileError>,
    ) -> Result<(), AudioFileError> {
        let corrupt = |_| AudioFileError::Corrupt("ADPCM");
        let frames = adpcm_frames(is_ima, self.channels, block_bytes) as u64;
        let mut codec = AudioCodecParameters::new();
        codec
            .for_codec(if is_ima { CODEC_ID_ADPCM_IMA_WAV } else { CODEC_ID_ADPCM_MS })
            .with_sample_rate(self.rate)
            .with_channels(Channels::Discrete(self.channels as u16))
            .with_frames_per_block(frames)
            .with_max_frames_per_packet(frames);
        let codecs = symphonia::default::get_codecs();
        let mut decoder =
            codecs.make_audio_decoder(&codec, &Default::default()).map_err(corrupt)?;
        let mut samples: Vec<f32> = Vec::new();
        for block in self.data.chunks(block_bytes) {
            // The last block may be shorter, but the decoder needs a whole one.
            let mut padded = block.to_vec();
            padded.resize(block_bytes, 0);
            let packet = Packet::new(0, Timestamp::ZERO, Duration::new(frames), padded);
            decoder.decode(&packet).map_err(corrupt)?.copy_to_vec_interleaved(&mut samples);
            samples.truncate(adpcm_frames(is_ima, self.channels, block.len()) * self.channels);
            feed(&samples)?;
        }
        Ok(())
    }
}

/// Returns the number of frames in an ADPCM block of `bytes` bytes. A block starts with a header
/// for each channel, which holds one sample in IMA ADPCM and two in Microsoft ADPCM.
fn adpcm_frames(is_ima: bool, channels: usize, bytes: usize) -> usize {
    let (header_bytes, header_frames) = if is_ima { (4, 1) } else { (7, 2) };
    // Stereo IMA ADPCM alternates between the channels every four bytes.
    let group_bytes = if is_ima && channels > 1 { 4 * channels } else { 1 };
    bytes
        .checked_sub(header_bytes * channels)
        .map_or(0, |body| header_frames + (body - body % group_bytes) * 2 / channels)
}

fn to_floats(samples: &[i16]) -> Vec<f32> {
    samples.iter().map(|sample| f32::from(*sample) / 32_768.0).collect()
}
