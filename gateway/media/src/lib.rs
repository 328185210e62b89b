//! The gateway's media plane: RTP, codecs, prompts, DTMF and bridging. It knows nothing about SIP,
//! queues or call state, and never decides which legs are connected.
//!
//! The gateway sends idempotent commands to [`MediaPlane`] and receives [`MediaEvent`]s. Each leg
//! has its own [`AudioSources`], so audio can be one-way, as when a supervisor monitors a call. A
//! few threads own all sockets (`thread_assignment`); there is no thread per call and no lock on
//! the packet path.
//!
//! An incoming packet passes through `event_loop` (socket), `media_leg` (source check in
//! `rtp_latching`, parsing in `rtp`) and `event_loop/rtp_relay`. For a receiver
//! with a single source, `outgoing_stream` rewrites the header and `g711` converts the payload. All
//! other audio first passes through `receiver`, which reorders, decodes and conceals it, and then
//! through `event_loop/decoded_audio`. `packetizer` and `transcoding` handle other packet times and
//! codecs, and `mixer` sums several sources. Generated audio is driven by
//! `timer_wheel` and comes from `announcement_playback`, `prompt_store` or `mixer`. `rtcp_session`
//! combines `reception_stats` and `rtcp` into quality reports. Only `event_loop`, `rtp_ports`,
//! `media_plane` and the file loading in `prompt_store` do IO.
//!
//! `dtmf` detects and generates key presses, and `event_loop/dtmf_relay` carries them between legs.
//!
//! A voice bot (`voice_bot`) is an additional source and receiver of a leg. A browser runs ICE and
//! DTLS on its RTP port (`webrtc`) and is then an ordinary SRTP leg. `voicemail_recorder` captures
//! voicemail, and `call_capture` copies the payloads of recorded calls. For speech recognition,
//! `speech_tap` copies the decoded audio, in which `endpointing` finds an utterance with the help of
//! `voice_activity`, and `waiting_tone` fills a long wait for the result. `machine_detection` tells
//! answering machines from people in the same audio.
//!
//! An external media relay would implement [`MediaBackend`]. After a failover, a stream restarts
//! with a new SSRC (announced by re-INVITE) and its music resumes at about the same position
//! (`prompt_loop`).

mod announcement_playback;
mod audio_watch;
mod call_capture;
mod capture_events;
pub mod decoding;
mod dscp;
mod dtmf;
pub mod endpointing;
mod event_loop;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
pub mod g711;
mod leg_table;
pub mod machine_detection;
mod media_config;
mod media_counters;
mod media_error;
mod media_interface;
mod media_leg;
mod media_plane;
mod mixer;
pub mod music_on_hold;
pub mod outgoing_stream;
mod packet_scope;
mod packetizer;
mod prompt_loop;
pub mod prompt_store;
mod quality;
mod receiver;
pub mod reception_stats;
mod recording_pause;
mod remote_party;
mod resampling;
pub mod rtcp;
mod rtcp_session;
pub mod rtp;
pub mod rtp_latching;
mod rtp_ports;
mod speech_tap;
mod srtp;
mod thread_assignment;
mod thread_load;
mod timer_wheel;
pub mod tone_detection;
mod transcoding;
pub mod voice_activity;
mod voice_bot;
mod voicemail_recorder;
mod waiting_tone;
mod webrtc;

pub use announcement_playback::{
    DIGITS_MAX, LATE_MS_MAX, OPTIONAL_PREFIX, PARTS_MAX, SENTENCE_PREFIX,
};
pub use call_capture::{CaptureBatch, CaptureSource, CaptureTarget, CapturedPacket, RecordingId};
pub use capture_events::{CapturedEvent, CapturedEventKind};
pub use dscp::Dscp;
pub use media_config::MediaConfig;
pub use media_counters::MediaCounter;
pub use media_error::MediaError;
pub use media_interface::{
    AudioRating, AudioSources, AudioWatch, Codec, DtmfMode, EgressFilter, InfoDigit, MediaBackend,
    MediaDirection, MediaEvent, MediaEventReceiver, MediaLegId, QualityReport, RtpEndpoint,
    SdesKeys, SilenceSuppression, WebrtcParameters,
};
pub use media_leg::SHORT_LEG_MS;
pub use media_plane::{MediaPlane, THREADS_MAX};
pub use mixer::LEGS_MAX;
pub use packet_scope::PacketScope;
pub use prompt_store::{
    BEEP, CONFIRMATION_TONE, ERROR_TONE, MUSIC, PAUSE_TONE, PROMPTS_SECONDS_MAX, RINGING,
};
pub use recording_pause::{PauseCause, PauseEffect};
pub use rtp_ports::descriptors_left;
pub use speech_tap::{TappedAudio, TappedAudioSender};
pub use voice_bot::{BotAudioHandle, BotMediaPort, VoiceBotInputFrame, bot_channel};
pub use voicemail_recorder::RecordedAudioSender;
pub use waiting_tone::WAITING_TONE_HZ;
