//! Tests IVR flows, speech recognition and voice bots.

mod demo_booking;
mod expressions_guide;
pub(crate) mod flow_drafts;
mod flow_promotion;
mod ivr_flows;
mod prompt_voices;
mod recorded_digits;
mod secret_dtmf_digits;
mod slots_guide;
mod speech_accuracy;
mod speech_dialogue;
mod speech_intents;
mod speech_recognition;
mod switches_and_callbacks;
mod voice_bots;
