//! The decoders and the DTMF analysis, for code that processes stored RTP payloads.

pub use crate::dtmf::Digit;
pub use crate::dtmf::tone_analysis::{BLOCK_SAMPLES, BlockSpectrum, WINDOW_SAMPLES, recognise};
pub use crate::transcoding::{LegDecoder, SAMPLES_MAX, SampleRate, Upsampler};
