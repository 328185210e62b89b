//! Integration tests of the media plane over loopback sockets.
//!
//! The tests share one executable, because each additional one has to be compiled and linked.

mod announcement_playback;
mod bridged_legs;
mod call_capture;
mod codecs;
mod conference;
mod cross_call_audio;
mod dtmf_translation;
mod incoming_rtp;
mod music_on_hold;
mod poor_networks;
mod rtcp_reports;
mod silence_suppression;
mod srtp;
mod test_helpers;
mod voice_bot;
mod voicemail_recording;
