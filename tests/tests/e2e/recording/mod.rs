//! Tests call recordings, their transcripts and their quality evaluations.

pub(crate) mod agent_assist;
mod quality_evaluation;
pub(crate) mod recording_audio;
mod recording_formats;
mod recording_integrity;
mod recording_links;
mod recording_pauses;
mod recording_retention;
mod transcripts;
