//! The interface between the gateway and its media plane: call leg IDs, RTP endpoints, events and
//! the [`MediaBackend`] trait.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use crate::call_capture::CaptureTarget;
use crate::media_error::MediaError;
use crate::recording_pause::{PauseCause, PauseEffect};
use crate::speech_tap::TappedAudioSender;
use crate::voice_bot::BotMediaPort;
use crate::voicemail_recorder::RecordedAudioSender;

/// The identifier of a call leg. All legs of a call run on the same media thread, so that they can
/// be bridged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct MediaLegId {
    /// The call ID.
    pub call: u64,
    /// The leg number within the call. The caller is leg 1.
    pub leg: u32,
}

/// The audio sources that are mixed and sent to a leg's remote party. The default is silence.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AudioSources {
    /// The name of a prompt to play in a loop.
    pub prompt: Option<Arc<str>>,
    /// The other call legs whose audio this leg hears. A listed leg that is not open yet becomes
    /// audible as soon as it opens.
    pub legs: Box<[MediaLegId]>,
    /// Those of `legs` whose key presses this leg gets even if it hears a mix.
    pub key_sources: Box<[MediaLegId]>,
}

/// The audio codec of an RTP stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Codec {
    /// G.711 mu-law.
    Pcmu,
    /// G.711 A-law.
    Pcma,
    /// G.722 at 64 kbit/s.
    G722,
    /// Opus, RFC 7587.
    Opus,
    /// G.729, which is only relayed between G.729 endpoints unless the `g729` feature is enabled.
    G729,
}

impl Codec {
    /// Returns the static RTP payload type (RFC 3551). Opus has none, so its customary dynamic type
    /// is returned.
    pub const fn payload_type(self) -> u8 {
        match self {
            Codec::Pcmu => 0,
            Codec::Pcma => 8,
            Codec::G722 => 9,
            Codec::Opus => 111,
            Codec::G729 => 18,
        }
    }

    /// Returns the codec's name in SDP.
    pub const fn name(self) -> &'static str {
        match self {
            Codec::Pcmu => "PCMU",
            Codec::Pcma => "PCMA",
            Codec::G722 => "G722",
            Codec::Opus => "opus",
            Codec::G729 => "G729",
        }
    }

    /// Returns the codec for a static RTP payload type.
    pub const fn from_payload_type(payload_type: u8) -> Option<Codec> {
        match payload_type {
            0 => Some(Codec::Pcmu),
            8 => Some(Codec::Pcma),
            9 => Some(Codec::G722),
            18 => Some(Codec::G729),
            _ => None,
        }
    }

    /// Returns whether the codec is G.711 (A-law or mu-law), in which each octet is one sample.
    pub const fn is_g711(self) -> bool {
        matches!(self, Codec::Pcmu | Codec::Pcma)
    }

    /// Returns the RTP timestamp units per millisecond. G.722 uses an 8 kHz RTP clock although it
    /// samples at 16 kHz (RFC 3551 4.5.2).
    pub const fn units_per_ms(self) -> u32 {
        match self {
            Codec::Pcmu | Codec::Pcma | Codec::G722 | Codec::G729 => 8,
            Codec::Opus => 48,
        }
    }

    /// Returns the number of payload bytes per millisecond of audio. Returns `None` for Opus, whose
    /// packets cannot be split by byte count.
    pub(crate) const fn octets_per_ms(self) -> Option<usize> {
        match self {
            Codec::Pcmu | Codec::Pcma | Codec::G722 => Some(8),
            Codec::G729 => Some(1),
            Codec::Opus => None,
        }
    }
}

/// The media direction **as the remote party declared it in its own SDP**: `SendOnly` means that
/// the remote party sends but does not receive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MediaDirection {
    /// The remote party sends and receives.
    SendRecv,
    /// The remote party only sends, because it has put the call on hold.
    SendOnly,
    /// The remote party only receives.
    RecvOnly,
    /// The remote party neither sends nor receives.
    Inactive,
}

impl MediaDirection {
    /// Returns whether the remote party wants to receive audio.
    pub const fn remote_receives(self) -> bool {
        matches!(self, MediaDirection::SendRecv | MediaDirection::RecvOnly)
    }

    /// Returns whether the remote party is expected to send audio.
    pub const fn remote_sends(self) -> bool {
        matches!(self, MediaDirection::SendRecv | MediaDirection::SendOnly)
    }
}

/// How DTMF is sent to a remote party, and whether its audio is searched for in-band tones. RFC 4733
/// packets and SIP INFO are accepted in every mode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DtmfMode {
    /// Like `Rfc4733` if telephone-event was negotiated, and otherwise like `Inband`.
    #[default]
    Auto,
    /// Sends RFC 4733 packets, or nothing if telephone-event was not negotiated.
    Rfc4733,
    /// Sends and detects in-band tones.
    Inband,
    /// Sends SIP INFO requests.
    Info,
    /// Like `Rfc4733` if telephone-event was negotiated, and otherwise like `Info`.
    AutoInfo,
}

/// A DTMF digit from a SIP INFO request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InfoDigit {
    /// The digit: `0`-`9`, `*`, `#` or `A`-`D`.
    pub digit: char,
    /// The duration of the key press so far, or 0 if it is unknown.
    pub duration_ms: u16,
    /// False if further requests for the same key press may follow.
    pub has_ended: bool,
}

/// The RTP parameters of a leg's remote party, taken from its SDP.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RtpEndpoint {
    /// The address at which the remote party receives RTP, according to its SDP.
    pub address: SocketAddr,
    /// The codec to send. Incoming audio in any codec with a static payload type is accepted too.
    pub codec: Codec,
    /// The RTP payload type that the remote party's SDP assigns to `codec`. Incoming packets may
    /// use this type or the one in the gateway's SDP.
    pub payload_type: u8,
    /// The requested packet time in milliseconds. Multiples of 10 from 10 to 60 are honoured; 0
    /// means the default of 20.
    pub ptime_ms: u16,
    /// The payload type of telephone-event (RFC 4733) if it was negotiated.
    pub dtmf_payload: Option<u8>,
    /// The clock rate of telephone-event as a multiple of 8 kHz.
    pub dtmf_clock_factor: u16,
    /// How DTMF is sent and detected.
    pub dtmf_mode: DtmfMode,
    /// The media direction from the remote party's point of view.
    pub direction: MediaDirection,
    /// The SDES keys, if SRTP was negotiated. `None` means plain RTP, except for browsers.
    pub srtp: Option<SdesKeys>,
    /// The WebRTC parameters of a browser, whose address and keys are negotiated by ICE and DTLS on
    /// the RTP port.
    pub webrtc: Option<WebrtcParameters>,
    /// The RTCP address, which equals [`RtpEndpoint::address`] with rtcp-mux (RFC 5761). `None`
    /// disables sending RTCP.
    pub rtcp: Option<SocketAddr>,
    /// Whether the remote party supports comfort noise (RFC 3389, payload type 13).
    pub comfort_noise: bool,
    /// The address from which the remote party's SIP messages arrive. It shows whether the party is
    /// behind NAT, and where its RTP then comes from.
    pub signalling_ip: Option<IpAddr>,
}

impl RtpEndpoint {
    /// Creates a `sendrecv` endpoint with default parameters. Override them with `RtpEndpoint {
    /// srtp, ..RtpEndpoint::new(address, codec) }`.
    pub const fn new(address: SocketAddr, codec: Codec) -> RtpEndpoint {
        RtpEndpoint {
            address,
            codec,
            payload_type: codec.payload_type(),
            ptime_ms: 20,
            dtmf_payload: None,
            dtmf_clock_factor: 1,
            dtmf_mode: DtmfMode::Auto,
            direction: MediaDirection::SendRecv,
            srtp: None,
            webrtc: None,
            rtcp: None,
            comfort_noise: false,
            signalling_ip: None,
        }
    }
}

/// Decides to which addresses RTP and RTCP may be sent.
pub trait EgressFilter: std::fmt::Debug + Send + Sync {
    /// Returns true if packets may be sent to `address`.
    fn allows(&self, address: SocketAddr) -> bool;
}

/// The SRTP master keys for AES_CM_128_HMAC_SHA1_80 (RFC 3711) as SDES carries them: 16 octets of
/// key and 14 of salt (RFC 4568, 6.1).
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct SdesKeys {
    /// The key and salt for outgoing packets.
    pub local: [u8; 30],
    /// The key and salt for incoming packets.
    pub remote: [u8; 30],
    /// The length in bytes of the master key identifier (MKI) field in incoming SRTP packets (RFC
    /// 3711, 3.1). The field is skipped, because only one master key is supported.
    pub mki_bytes: u8,
}

impl std::fmt::Debug for SdesKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SdesKeys")
    }
}

/// The ICE (RFC 8445) and DTLS-SRTP (RFC 5764) parameters negotiated with a browser in SDP.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct WebrtcParameters {
    /// The gateway's ICE username fragment (`a=ice-ufrag` in its SDP).
    pub user: [u8; 8],
    /// The gateway's ICE password (`a=ice-pwd` in its SDP).
    pub password: [u8; 32],
    /// The SHA-256 fingerprint of the browser's certificate.
    pub fingerprint: [u8; 32],
    /// Whether the gateway is the DTLS client, which sends the ClientHello.
    pub is_dtls_client: bool,
}

impl std::fmt::Debug for WebrtcParameters {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("WebrtcParameters")
    }
}

/// What a remote party has been seen to send while nobody speaks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SilenceSuppression {
    /// The party has not suppressed silence so far.
    #[default]
    Unseen,
    /// It sends neither RTP nor RTCP.
    WithoutRtcp,
    /// It still sends RTCP.
    WithRtcp,
}

/// The media quality statistics of a leg in both directions. Values that are unknown are `None`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QualityReport {
    /// What the party sends while nobody speaks.
    pub silence_suppression: SilenceSuppression,
    /// The number of RTP packets received from the remote party.
    pub packets_received: u64,
    /// The number of incoming RTP packets that were lost.
    pub packets_lost: u64,
    /// The latest interarrival jitter of incoming packets in milliseconds (RFC 3550 6.4.1).
    pub jitter_ms: Option<u32>,
    /// The number of RTP packets sent to the remote party.
    pub packets_sent: u64,
    /// The number of outgoing packets that the remote party reported as lost, without the gaps that
    /// the gateway has passed on from another party.
    pub remote_packets_lost: Option<u64>,
    /// The latest jitter that the remote party reported, in milliseconds.
    pub remote_jitter_ms: Option<u32>,
    /// The latest round-trip time in milliseconds.
    pub round_trip_ms: Option<u32>,
    /// The number of incoming packets that were too late for a jitter buffer.
    pub packets_late: u64,
    /// The rating of the incoming audio.
    pub received: AudioRating,
    /// The rating of the outgoing audio.
    pub sent: AudioRating,
    /// The latest codec.
    pub codec: Option<Codec>,
    /// The time since the leg was connected.
    pub measured_ms: u64,
}

/// How good one direction of a leg was. Values that are unknown are 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AudioRating {
    /// The estimated mean opinion score (MOS) times 100.
    pub mos_x100: u16,
    /// The same for the worst interval of about five seconds.
    pub worst_mos_x100: u16,
    /// The end of that interval in Unix milliseconds.
    pub worst_at_ms: u64,
    /// The time in which audio should have arrived and did not.
    pub no_audio_ms: u64,
}

/// What the gateway wants to know about the audio that a leg receives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AudioWatch {
    /// The leg is answered, and has no media timeout.
    #[default]
    Nothing,
    /// The leg is not answered yet. [`MediaEvent::EarlyMedia`] reports whether audio arrives.
    EarlyMedia,
    /// [`MediaEvent::MediaTimeout`] reports that the audio has died.
    MediaTimeout {
        /// The time without RTP and RTCP after which it has.
        timeout_ms: u32,
    },
}

/// An event that the media plane reports to the gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MediaEvent {
    /// The remote party has started to send a DTMF digit. The event occurs once per key press,
    /// even if that arrives in several ways.
    Digit {
        /// The leg that received the digit.
        key: MediaLegId,
        /// The DTMF digit: `0`-`9`, `*`, `#` or `A`-`D`.
        digit: char,
    },
    /// The remote party is still holding the key of its last digit, or has just released it. The
    /// event occurs only for long key presses, about twice a second.
    KeyHeld {
        /// The leg that receives the key press.
        key: MediaLegId,
    },
    /// The gateway must send a bridged leg's key press to this leg's remote party by SIP INFO.
    SendInfoDigit {
        /// The leg on which to send the request.
        key: MediaLegId,
        /// The DTMF digit.
        digit: char,
        /// The duration of the key press.
        duration_ms: u16,
    },
    /// A remote party that should be sending RTP has sent none for
    /// [`crate::MediaConfig::rtp_timeout_ms`]. Until RTP resumes, the event repeats at an interval
    /// of three times that timeout.
    RtpTimeout {
        /// The leg that receives no RTP.
        key: MediaLegId,
        /// Milliseconds since the last valid packet, or since the leg was connected.
        for_ms: u32,
    },
    /// RTP has resumed after an `RtpTimeout` event.
    RtpResumed {
        /// The leg that receives RTP again.
        key: MediaLegId,
    },
    /// A browser's media connection has been established or lost. It is established while the leg
    /// has SRTP keys from DTLS and the browser's ICE consent is current.
    WebrtcConnection {
        /// The browser's leg.
        key: MediaLegId,
        /// True if the connection is established.
        connected: bool,
    },
    /// An announcement that was started with `notify` set has played to its end.
    AnnouncementFinished {
        /// The leg on which the announcement played.
        key: MediaLegId,
        /// The identifying number that the gateway passed to [`MediaBackend::announce`].
        number: u32,
        /// True if the audio of a part was missing.
        is_incomplete: bool,
    },
    /// The early media of a leg with [`AudioWatch::EarlyMedia`] has started or stopped.
    EarlyMedia {
        /// The unanswered leg.
        key: MediaLegId,
        /// True if it has started.
        is_arriving: bool,
    },
    /// The audio of a leg with [`AudioWatch::MediaTimeout`] has died. The event repeats after each
    /// further timeout.
    MediaTimeout {
        /// The leg that receives nothing.
        key: MediaLegId,
    },
    /// A leg's audio has been impaired since its last such event, which was at least 15 seconds ago, or
    /// [`QualityReport::silence_suppression`] has changed.
    Impaired {
        /// The leg.
        key: MediaLegId,
        /// Its statistics so far.
        quality: QualityReport,
    },
    /// The final RTP quality statistics of a call leg. The event is emitted once, when a connected
    /// leg is closed, and is that leg's last event.
    QualityReport {
        /// The leg that was closed.
        key: MediaLegId,
        /// The leg's media quality statistics.
        quality: QualityReport,
    },
}

impl MediaEvent {
    /// Returns the leg that the event concerns.
    pub const fn key(&self) -> MediaLegId {
        match self {
            MediaEvent::Digit { key, .. }
            | MediaEvent::KeyHeld { key }
            | MediaEvent::SendInfoDigit { key, .. }
            | MediaEvent::RtpTimeout { key, .. }
            | MediaEvent::RtpResumed { key }
            | MediaEvent::WebrtcConnection { key, .. }
            | MediaEvent::AnnouncementFinished { key, .. }
            | MediaEvent::EarlyMedia { key, .. }
            | MediaEvent::MediaTimeout { key }
            | MediaEvent::Impaired { key, .. }
            | MediaEvent::QualityReport { key, .. } => *key,
        }
    }
}

/// The bounded channel of media events. Use `recv().await` in async code and `blocking_recv()` on a
/// thread.
pub type MediaEventReceiver = tokio::sync::mpsc::Receiver<MediaEvent>;

/// The operations that the gateway needs from a media plane: the built-in [`crate::MediaPlane`] or
/// an external relay.
pub trait MediaBackend: Send + Sync {
    /// Reserves an RTP port for a leg and returns it. A repeated call for the same leg returns the
    /// same port.
    fn open(&self, key: MediaLegId) -> Result<u16, MediaError>;
    /// Sets or updates the RTP parameters of the leg's remote party. Nothing is sent to an address
    /// that `egress` blocks, unless ICE has verified that address.
    fn connect(&self, key: MediaLegId, remote: RtpEndpoint, egress: Arc<dyn EgressFilter>);
    /// Replaces the audio sources of a leg without affecting other legs. The call is idempotent.
    fn set_sources(&self, key: MediaLegId, sources: &AudioSources);
    /// Plays an announcement that consists of the prompts in `parts`. It replaces the leg's other
    /// audio until it ends.
    ///
    /// `number` is the announcement's ID, and a call that repeats the previous ID is ignored. If
    /// `notify` is set, [`MediaEvent::AnnouncementFinished`] is emitted at the end.
    fn announce(&self, key: MediaLegId, number: u32, parts: &[String], notify: bool);
    /// Records the remote party by sending its audio to the channel `to`, or stops recording if
    /// `to` is `None`.
    ///
    /// Recording starts once the current announcement has ended. Audio is dropped while the channel
    /// is full.
    fn record(&self, key: MediaLegId, to: Option<RecordedAudioSender>);
    /// Sends the remote party's audio to the channel `to`, also during announcements, until `to` is
    /// `None` or the channel is closed.
    fn tap_speech(&self, key: MediaLegId, to: Option<TappedAudioSender>);
    /// Starts or stops the soft tone that tells a caller that speech recognition is under way. It
    /// plays only while the leg has a speech tap and hears nothing else.
    fn set_waiting_tone(&self, key: MediaLegId, is_on: bool);
    /// Copies the leg's audio to a call recording, or stops doing so if `target` is `None`.
    fn capture(&self, key: MediaLegId, target: Option<CaptureTarget>);
    /// Pauses the leg for one cause, or ends that cause's pause if `effect` is `None`.
    fn pause(&self, key: MediaLegId, cause: PauseCause, effect: Option<PauseEffect>);
    /// Selects the events about the leg's incoming audio. A media timeout counts from this call.
    fn watch(&self, key: MediaLegId, watch: AudioWatch);
    /// Notes that the party has been sending to another gateway, which reported
    /// [`QualityReport::silence_suppression`].
    fn resume(&self, key: MediaLegId, suppression: SilenceSuppression);
    /// Plays the prompts in `parts` once, like an announcement that has no ID. A change of the leg's
    /// sources does not end it.
    fn play(&self, key: MediaLegId, parts: &[String]);
    /// Connects a voice bot to the leg in addition to its other sources; `None` disconnects the
    /// bot.
    fn set_bot(&self, key: MediaLegId, bot: Option<BotMediaPort>);
    /// Passes a digit from the remote party's SIP INFO request to the leg's DTMF detector, which
    /// emits [`MediaEvent::Digit`] unless the key press has already arrived in another way.
    fn receive_info_digit(&self, key: MediaLegId, info: InfoDigit);
    /// Closes the leg and frees its port.
    fn close(&self, key: MediaLegId);
}
