//! Encodes one channel as a mono Opus stream, in the mode that suits its sample rate.
//!
//! Narrowband audio uses the CELT mode, which needs a third of SILK's CPU time for a higher
//! bit rate. Wideband audio stays with SILK, because CELT would need a much higher one. Opus names
//! the mode in each packet, and decoders reset their state when it changes (RFC 6716 4.5.2), so a
//! new encoder can take over at any frame.

use media::decoding::SampleRate;
use opus_rs::{Application, OpusEncoder};

use crate::frame::{Frame, NARROW_FRAME_SAMPLES, NARROW_RATE_HZ, SAMPLE_RATE_HZ};

/// The size limit of one channel's packet. Two such packets take at most 7 of a page's 255 segments.
const PACKET_BYTES_MAX: usize = 750;
/// The file's pre-skip is SILK's delay of 6.5 ms. CELT has 2.5 ms, so its input waits for the rest.
const CELT_DELAY_SAMPLES: usize = 4 * NARROW_RATE_HZ as usize / 1_000;

/// The settings of an Opus mode.
struct Mode {
    rate_hz: u32,
    application: Application,
    bits_per_second: i32,
    /// On a scale to 10.
    complexity: i32,
    /// After this many silent frames the encoder has settled, and its last packet is simply repeated.
    settling_frames: u32,
}

const CELT: Mode = Mode {
    rate_hz: NARROW_RATE_HZ,
    application: Application::RestrictedLowDelay,
    bits_per_second: 29_000,
    complexity: 0,
    settling_frames: 2,
};
const SILK: Mode = Mode {
    rate_hz: SAMPLE_RATE_HZ,
    application: Application::Voip,
    bits_per_second: 20_000,
    complexity: 1,
    settling_frames: 5,
};

pub(super) struct ChannelEncoder {
    rate: SampleRate,
    encoder: Box<OpusEncoder>,
    /// The end of the previous frame, which CELT has not encoded yet.
    delayed: [i16; CELT_DELAY_SAMPLES],
    packet: Vec<u8>,
    silent_frames: u32,
}

impl Mode {
    const fn of(rate: SampleRate) -> Mode {
        match rate {
            SampleRate::Narrow => CELT,
            SampleRate::Wide => SILK,
        }
    }
}

impl ChannelEncoder {
    pub(super) fn new(rate: SampleRate) -> Result<ChannelEncoder, &'static str> {
        let mode = Mode::of(rate);
        let mut encoder = Box::new(OpusEncoder::new(mode.rate_hz as i32, 1, mode.application)?);
        encoder.bitrate_bps = mode.bits_per_second;
        encoder.complexity = mode.complexity;

        let delayed = [0; CELT_DELAY_SAMPLES];
        Ok(ChannelEncoder { rate, encoder, delayed, packet: Vec::new(), silent_frames: 0 })
    }

    pub(super) fn rate(&self) -> SampleRate {
        self.rate
    }

    /// Returns a frame's packet. For CELT, it holds three Opus frames of 20 ms.
    pub(super) fn encode(&mut self, frame: &Frame) -> Result<&[u8], &'static str> {
        if frame.rate() != self.rate {
            *self = ChannelEncoder::new(frame.rate())?;
        }

        let is_silent = frame.samples().iter().fold(0, |bits, sample| bits | sample) == 0;
        self.silent_frames = if is_silent { self.silent_frames + 1 } else { 0 };
        if self.silent_frames > Mode::of(self.rate).settling_frames {
            return Ok(&self.packet);
        }

        let audio = match self.rate {
            SampleRate::Narrow => &self.delay(frame.samples())[..],
            SampleRate::Wide => frame.samples(),
        };
        self.packet.resize(PACKET_BYTES_MAX, 0);
        let length = self.encoder.encode_i16(audio, audio.len(), &mut self.packet)?;
        self.packet.truncate(length);
        Ok(&self.packet)
    }

    fn delay(&mut self, audio: &[i16]) -> [i16; NARROW_FRAME_SAMPLES] {
        let (now, later) = audio.split_at(NARROW_FRAME_SAMPLES - CELT_DELAY_SAMPLES);
        let mut shifted = [0; NARROW_FRAME_SAMPLES];
        shifted[..CELT_DELAY_SAMPLES].copy_from_slice(&self.delayed);
        shifted[CELT_DELAY_SAMPLES..].copy_from_slice(now);
        self.delayed.copy_from_slice(later);
        shifted
    }
}
