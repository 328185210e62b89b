//! The decoders, for code that processes stored RTP payloads.

pub use crate::resampling::{Downsampler, Upsampler};
pub use crate::transcoding::{LegDecoder, SAMPLES_MAX, SampleRate};
