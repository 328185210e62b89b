//! Prompt audio and text-to-speech. All audio is linear, mono and sampled at 8 kHz.
//!
//! - [`audio_file`] decodes uploaded audio files.
//! - [`spoken_values`] turns numbers, times and money into speech, with each language's grammar.

mod grammar;
mod grammar_parser;
mod language;
mod loudness;
mod resample;

pub mod api_key;
pub mod audio_file;
pub mod builtin_voice;
pub mod clip_catalogue;
pub mod external_program;
pub mod service_url;
pub mod spoken_values;
pub mod traced_http;
pub mod tts;
pub mod voice_pack;

pub use audio::{AudioClip, PROMPT_SECONDS_PER_TENANT_MAX, SAMPLE_RATE_HZ};
pub use language::Language;
pub use resample::resample_to_8_khz;
