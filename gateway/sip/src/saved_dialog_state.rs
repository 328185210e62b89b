//! Serializes the SIP dialog of a call leg, so that another gateway can take over the leg in a
//! failover. For an unanswered incoming call, the INVITE transaction is saved too.
//!
//! Gateways of different releases read this format, so fields may be added but never changed or
//! removed. The saved transport and remote address are only a hint for the new gateway.

mod saved_media_options;

use std::net::{IpAddr, SocketAddr};

use bytes::Bytes;
use prost::Message;

use self::saved_media_options::SavedMediaOptions;
use crate::call_leg::{
    CallLeg, IncomingInvite, LegState, PendingRefer, ReliableProvisionals, SessionTimer,
};
use crate::dialog::Dialog;
use crate::media_session::MediaSession;
use crate::public_types::{
    self, ClientCredentials, LocalMedia, MediaDirection, RemoteMedia, SrtpPolicy, Transport,
    TransportFlow,
};
use crate::raw_headers;
use crate::response_template::ResponseTemplate;
use crate::sdp::{RemoteSdp, SdpOrigin, static_payload_type};

/// Format version of the saved state of an established call leg. Readers reject unknown versions,
/// so raise it only if older readers would misinterpret the data.
const FORMAT_VERSION: u32 = 1;

/// Format version for the saved state of an unanswered incoming call. A separate version keeps
/// older gateways from restoring such a call as if it had been answered.
const FORMAT_VERSION_EARLY: u32 = 2;

#[derive(Clone, PartialEq, Message)]
struct SavedDialog {
    #[prost(uint32, tag = "1")]
    format_version: u32,
    #[prost(bytes = "bytes", tag = "2")]
    call_id: Bytes,
    /// The local party's address and tag, which requests in this dialog send as their From header.
    #[prost(bytes = "bytes", tag = "3")]
    local: Bytes,
    #[prost(bytes = "bytes", tag = "4")]
    remote: Bytes,
    #[prost(bytes = "bytes", tag = "5")]
    remote_tag: Bytes,
    #[prost(uint32, tag = "6")]
    local_cseq: u32,
    #[prost(uint32, tag = "7")]
    remote_cseq: u32,
    #[prost(bytes = "bytes", repeated, tag = "8")]
    routes: Vec<Bytes>,
    #[prost(bytes = "bytes", tag = "9")]
    target: Bytes,
    /// Transport: 0 UDP, 1 TCP, 2 TLS, 3 WS, 4 WSS.
    #[prost(uint32, tag = "10")]
    transport: u32,
    #[prost(string, tag = "11")]
    remote_address: String,
    #[prost(bool, tag = "12")]
    supports_update: bool,
    #[prost(uint64, tag = "13")]
    sdp_id: u64,
    #[prost(uint64, tag = "14")]
    sdp_version: u64,
    /// The last local SDP.
    #[prost(bytes = "bytes", tag = "15")]
    sdp: Bytes,
    #[prost(string, tag = "16")]
    local_rtp: String,
    #[prost(string, tag = "17")]
    remote_rtp: String,
    /// RTP payload type of the codec.
    #[prost(uint32, tag = "18")]
    codec: u32,
    /// Payload type of DTMF telephone events, or 0 if there is none.
    #[prost(uint32, tag = "19")]
    dtmf: u32,
    /// Direction in the remote SDP: 0 sendrecv, 1 sendonly, 2 recvonly, 3 inactive.
    #[prost(uint32, tag = "20")]
    direction: u32,
    #[prost(uint32, tag = "21")]
    ptime_ms: u32,
    /// Session interval in seconds, or 0 without a session timer.
    #[prost(uint32, tag = "22")]
    session_seconds: u32,
    #[prost(bool, tag = "23")]
    session_local_refresher: bool,
    /// The local tag, which is also the user part of the local Contact.
    #[prost(string, tag = "24")]
    token: String,
    /// Local SRTP master key (RFC 4568), or empty for plain RTP. The `remote_crypto` field holds
    /// the remote party's key.
    #[prost(bytes = "vec", tag = "41")]
    local_crypto: Vec<u8>,
    #[prost(bytes = "vec", tag = "42")]
    remote_crypto: Vec<u8>,
    #[prost(message, optional, tag = "40")]
    early: Option<SavedInvite>,
    /// CSeq number of the REFER in progress (RFC 3515), or 0 if there is none.
    #[prost(uint32, tag = "45")]
    refer: u32,
    /// True if the REFER suppresses NOTIFY (RFC 4488).
    #[prost(bool, tag = "46")]
    refer_suppress_notify: bool,
    /// SRTP policy: 0 default, 1 disabled, 2 optional, 3 required. Older releases ignore this field
    /// and keep the SRTP keys that are in use.
    #[prost(uint32, tag = "47")]
    srtp: u32,
    #[prost(message, optional, tag = "48")]
    extended_media: Option<SavedMediaOptions>,
    /// Set if the remote party uses WebRTC.
    #[prost(message, optional, tag = "49")]
    webrtc: Option<SavedWebrtc>,
    /// Credentials for digest challenges, which a trunk may send for any request.
    #[prost(message, optional, tag = "43")]
    login: Option<SavedCredentials>,
    /// The name of the trunk that carries the call. Release 0.1.0 neither writes nor keeps it.
    #[prost(string, tag = "50")]
    trunk: String,
}

/// The remote party's WebRTC parameters. Local ICE credentials are not saved, because each gateway
/// derives its own.
#[derive(Clone, PartialEq, Message)]
struct SavedWebrtc {
    /// SHA-256 fingerprint of the remote certificate.
    #[prost(bytes = "vec", tag = "1")]
    fingerprint: Vec<u8>,
    #[prost(bool, tag = "2")]
    passive: bool,
    #[prost(fixed64, tag = "3")]
    session: u64,
    /// The `mid` attribute of the audio stream in the caller's SDP offer. It is saved only for
    /// unanswered calls, because answered calls already have it in their saved local SDP.
    #[prost(string, tag = "4")]
    mid: String,
}

/// Client digest credentials as `H(A1)` hashes (RFC 7616), without the password.
#[derive(Clone, PartialEq, Message)]
struct SavedCredentials {
    #[prost(string, tag = "1")]
    user: String,
    #[prost(string, tag = "2")]
    realm: String,
    #[prost(bytes = "vec", tag = "3")]
    md5: Vec<u8>,
    #[prost(bytes = "vec", tag = "4")]
    sha256: Vec<u8>,
}

/// The saved INVITE transaction of an unanswered incoming call, which lets another gateway respond
/// to the INVITE. Values that the saved dialog already contains, such as From, To and Call-ID, are
/// not repeated here.
#[derive(Clone, PartialEq, Message)]
struct SavedInvite {
    /// Transaction key, which is the same on every gateway.
    #[prost(fixed64, tag = "1")]
    key: u64,
    /// Via lines for the responses.
    #[prost(bytes = "bytes", tag = "2")]
    vias: Bytes,
    /// Media type, protocol and formats of each stream in the caller's SDP offer. The list is empty
    /// if the INVITE had no SDP.
    #[prost(string, repeated, tag = "3")]
    streams: Vec<String>,
    /// Index of the selected audio stream.
    #[prost(uint32, tag = "4")]
    chosen: u32,
    /// Session timer headers (RFC 4028) to send in the 200 response.
    #[prost(string, tag = "5")]
    session_headers: String,
    /// Tag of the offered `crypto` attribute, or 0 if there is none.
    #[prost(uint32, tag = "6")]
    crypto_tag: u32,
    /// True if the caller requires reliable provisional responses (RFC 3262).
    #[prost(bool, tag = "12")]
    reliable: bool,
}

/// The decoded dialog state of a leg.
#[derive(Debug)]
pub(crate) struct RestoredDialog {
    pub(crate) token: String,
    pub(crate) dialog: Dialog,
    pub(crate) audio: MediaSession,
    pub(crate) session: Option<SessionTimer>,
    /// The pending INVITE, if the leg is an incoming call that has no final response yet.
    pub(crate) early: Option<Box<IncomingInvite>>,
    /// An accepted REFER that is still in progress.
    pub(crate) refer: Option<Box<PendingRefer>>,
    pub(crate) login: Option<ClientCredentials>,
}

/// Reason why this gateway cannot take over a call leg from its saved dialog state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DialogStateError {
    /// The data cannot be decoded or lacks required dialog fields.
    #[error("the saved SIP dialog state is corrupt")]
    Corrupt,
    /// The data has a format version that this release does not support.
    #[error("the saved SIP dialog state has the unsupported format version {0}")]
    UnsupportedVersion(u32),
    /// The data belongs to another leg or was written with another cluster secret.
    #[error("the saved SIP dialog state belongs to a different call leg")]
    WrongLeg,
    /// This gateway cannot take over the call leg: it already has the leg, has reached its leg
    /// limit, or lacks the WebRTC support that the leg needs.
    #[error(
        "cannot take over the call leg: it already exists on this gateway, the gateway's call leg limit is reached, \
         or WebRTC is unavailable"
    )]
    CannotAdopt,
}

/// Serializes an established leg or an unanswered incoming call. Returns `None` for an unanswered
/// outgoing call.
pub(crate) fn serialize(
    leg: &CallLeg,
    login: Option<&ClientCredentials>,
    supports_extended_media: bool,
) -> Option<Vec<u8>> {
    let early = match &leg.state {
        LegState::Established(_) => None,
        LegState::Incoming(incoming) => Some(early(incoming)),
        LegState::Outgoing(_) => return None,
    };

    // To keep the saved state small, an unanswered call omits the fields that can be derived from
    // the others.
    let is_established = early.is_none();
    let dialog = &leg.dialog;
    let audio = &leg.audio;
    let remote = audio.remote.as_ref();

    // An address that is only being tried must not replace the one that is known to have worked.
    let flow = dialog.search.as_ref().map_or(dialog.flow, |search| search.peer.origin);

    // Only a REFER that has been answered is saved, because the phone then waits for a NOTIFY.
    let refer = match &leg.state {
        LegState::Established(established) => {
            established.refer.as_ref().filter(|refer| refer.transaction.is_none())
        }
        LegState::Incoming(_) | LegState::Outgoing(_) => None,
    };

    // The answer to a WebRTC offer must repeat its media ID.
    let mid = match &leg.state {
        LegState::Incoming(incoming) => {
            incoming.offer.as_ref().map(|offer| offer.mid.clone()).unwrap_or_default()
        }
        LegState::Established(_) | LegState::Outgoing(_) => String::new(),
    };
    let webrtc = remote.and_then(|remote| remote.webrtc);

    let saved = SavedDialog {
        webrtc: webrtc.map(|public_types::WebrtcParams { fingerprint, is_passive, session }| {
            SavedWebrtc { fingerprint: fingerprint.to_vec(), passive: is_passive, session, mid }
        }),
        refer: refer.map_or(0, |refer| refer.cseq),
        refer_suppress_notify: refer.is_some_and(|refer| refer.suppress_notify),
        format_version: if is_established { FORMAT_VERSION } else { FORMAT_VERSION_EARLY },
        call_id: dialog.call_id.clone(),
        local: dialog.local.clone(),
        remote: dialog.remote.clone(),
        remote_tag: if is_established { dialog.remote_tag.clone() } else { Bytes::new() },
        local_cseq: dialog.local_cseq,
        // For an unanswered call, save the INVITE's CSeq, because the final response must repeat
        // it. A PRACK or UPDATE may have raised the dialog's CSeq since.
        remote_cseq: match &leg.state {
            LegState::Incoming(incoming) => incoming.cseq,
            LegState::Established(_) | LegState::Outgoing(_) => dialog.remote_cseq,
        },
        routes: dialog.routes.clone(),
        target: dialog.target.clone(),
        transport: flow.transport as u32,
        remote_address: flow.remote.to_string(),
        supports_update: dialog.supports_update,
        trunk: dialog.trunk.as_deref().unwrap_or_default().to_owned(),
        sdp_id: if is_established { audio.origin.id } else { 0 },
        sdp_version: if is_established { audio.origin.version } else { 0 },
        sdp: audio.sdp.clone(),
        local_rtp: audio
            .local
            .map(|local| SocketAddr::new(local.address, local.port).to_string())
            .unwrap_or_default(),
        remote_rtp: remote.map(|remote| remote.address.to_string()).unwrap_or_default(),
        codec: remote.map_or(0, |remote| saved_media_options::encode_codec(remote.codec)),
        dtmf: remote.and_then(|remote| remote.dtmf_payload).map_or(0, u32::from),
        direction: remote.map_or(0, |remote| match remote.direction {
            MediaDirection::SendRecv => 0,
            MediaDirection::SendOnly => 1,
            MediaDirection::RecvOnly => 2,
            MediaDirection::Inactive => 3,
        }),
        ptime_ms: remote.map_or(0, |remote| u32::from(remote.ptime_ms)),
        session_seconds: leg.session_timer.map_or(0, |session| session.seconds),
        session_local_refresher: leg.session_timer.is_some_and(|session| session.local_refresher),
        token: if is_established { leg.token.clone() } else { String::new() },
        early,
        login: login.map(|login| SavedCredentials {
            user: login.user.clone(),
            realm: login.realm.clone(),
            md5: login.md5.to_vec(),
            sha256: login.sha256.to_vec(),
        }),
        srtp: audio.srtp as u32,
        extended_media: supports_extended_media.then(|| SavedMediaOptions::from_session(audio)),
        local_crypto: audio.local.and_then(|local| local.crypto).map(Vec::from).unwrap_or_default(),
        remote_crypto: remote.and_then(|remote| remote.crypto).map(Vec::from).unwrap_or_default(),
    };
    Some(saved.encode_to_vec())
}

fn early(incoming: &IncomingInvite) -> SavedInvite {
    let (streams, chosen, crypto_tag) =
        incoming.offer.as_ref().map(RemoteSdp::streams).unwrap_or_default();
    SavedInvite {
        key: incoming.key,
        vias: Bytes::copy_from_slice(incoming.template.vias()),
        streams,
        chosen: u32::try_from(chosen).unwrap_or(0),
        session_headers: incoming.session_headers.clone(),
        crypto_tag,
        reliable: incoming.reliable.required,
    }
}

/// Decodes and validates saved dialog state.
pub(crate) fn deserialize(bytes: &[u8]) -> Result<RestoredDialog, DialogStateError> {
    let saved = SavedDialog::decode(bytes).map_err(|_| DialogStateError::Corrupt)?;
    let media = restore_remote_media(&saved);
    let expected = if saved.early.is_some() { FORMAT_VERSION_EARLY } else { FORMAT_VERSION };
    if saved.format_version != expected {
        return Err(DialogStateError::UnsupportedVersion(saved.format_version));
    }

    // Connection IDs are local to a gateway, so only the peer's address and transport are restored.
    let remote: SocketAddr = saved.remote_address.parse().map_err(|_| DialogStateError::Corrupt)?;
    let transport = match saved.transport {
        0 => Transport::Udp,
        1 => Transport::Tcp,
        2 => Transport::Tls,
        3 => Transport::Ws,
        4 => Transport::Wss,
        _ => return Err(DialogStateError::Corrupt),
    };

    // An unanswered call saves its tags only within the From and To headers.
    let or_tag = |stored: Bytes, value: &Bytes| {
        if stored.is_empty() { value.slice_ref(raw_headers::tag(value)) } else { stored }
    };
    let remote_tag = or_tag(saved.remote_tag, &saved.remote);
    let token =
        String::from_utf8_lossy(&or_tag(Bytes::from(saved.token), &saved.local)).into_owned();
    let dialog = Dialog {
        call_id: saved.call_id,
        local: saved.local,
        remote: saved.remote,
        remote_tag,
        local_cseq: saved.local_cseq,
        remote_cseq: saved.remote_cseq,
        routes: saved.routes,
        target: saved.target,
        flow: TransportFlow { transport, remote, connection: 0 },
        supports_update: saved.supports_update,
        trunk: (!saved.trunk.is_empty()).then(|| saved.trunk.into()),
        search: None,
    };

    // These values are copied into SIP headers, where a line break would inject another header.
    let fields = [&dialog.call_id, &dialog.local, &dialog.remote, &dialog.target];
    let bad = |field: &Bytes| field.is_empty() || field.iter().any(|b| matches!(b, b'\r' | b'\n'));
    if fields.into_iter().chain(&dialog.routes).any(bad) {
        return Err(DialogStateError::Corrupt);
    }

    // The options that later releases added override the defaults of the basic fields.
    let extended_media = saved.extended_media.as_ref();
    let media = media.map(|media| extended_media.map_or(media, |options| options.apply_to(media)));
    let local = saved.local_rtp.parse::<SocketAddr>().ok();
    let crypto = saved.local_crypto.try_into().ok();
    let audio = MediaSession {
        local: local.map(|address: SocketAddr| LocalMedia {
            address: address.ip() as IpAddr,
            port: address.port(),
            crypto,
        }),
        remote: media,
        origin: SdpOrigin { id: saved.sdp_id, version: saved.sdp_version },
        sdp: saved.sdp,
        codecs: extended_media.map(SavedMediaOptions::codecs).unwrap_or_default(),
        payload_types: extended_media.map(SavedMediaOptions::payload_types).unwrap_or_default(),
        srtp: match saved.srtp {
            1 => SrtpPolicy::Disabled,
            2 => SrtpPolicy::Optional,
            3 => SrtpPolicy::Required,
            _ => SrtpPolicy::Default,
        },
        webrtc: media.and_then(|media| media.webrtc).map(|_| 0),
    };

    let session = (saved.session_seconds > 0).then_some(SessionTimer {
        seconds: saved.session_seconds,
        local_refresher: saved.session_local_refresher,
    });

    // The media ID is copied into the SDP answer, so it must be a plain token.
    let mid = saved
        .webrtc
        .map(|webrtc_state| webrtc_state.mid)
        .filter(|mid| mid.bytes().all(raw_headers::is_token))
        .unwrap_or_default();
    let early = saved.early.map(|early| restore_invite(early, &dialog, media, mid)).transpose()?;

    let refer = (saved.refer > 0).then(|| {
        Box::new(PendingRefer {
            transaction: None,
            cseq: saved.refer,
            suppress_notify: saved.refer_suppress_notify,
            referred_by: String::new(),
        })
    });
    let login = saved.login.and_then(|login| {
        let md5 = login.md5.try_into().ok()?;
        let sha256 = login.sha256.try_into().ok()?;
        Some(ClientCredentials { user: login.user, realm: login.realm, md5, sha256 })
    });
    Ok(RestoredDialog { token, dialog, audio, session, early, refer, login })
}

/// Returns the peer's side of the media session, or `None` if it has sent no SDP yet.
fn restore_remote_media(saved: &SavedDialog) -> Option<RemoteMedia> {
    let codec = saved_media_options::decode_codec(saved.codec);
    Some(RemoteMedia {
        address: saved.remote_rtp.parse().ok()?,
        codec,
        payload: static_payload_type(codec).unwrap_or_default(),
        rtcp: None,
        comfort_noise: false,
        dtmf_is_48khz: false,
        dtmf_payload: u8::try_from(saved.dtmf).ok().filter(|payload| *payload != 0),
        direction: match saved.direction {
            1 => MediaDirection::SendOnly,
            2 => MediaDirection::RecvOnly,
            3 => MediaDirection::Inactive,
            _ => MediaDirection::SendRecv,
        },
        ptime_ms: u16::try_from(saved.ptime_ms).unwrap_or(20),
        crypto: saved.remote_crypto.clone().try_into().ok(),
        mki_bytes: 0,
        webrtc: saved.webrtc.as_ref().and_then(|webrtc| {
            let fingerprint = webrtc.fingerprint.as_slice().try_into().ok()?;
            Some(public_types::WebrtcParams {
                fingerprint,
                is_passive: webrtc.passive,
                session: webrtc.session,
            })
        }),
    })
}

fn restore_invite(
    early: SavedInvite,
    dialog: &Dialog,
    media: Option<RemoteMedia>,
    mid: String,
) -> Result<Box<IncomingInvite>, DialogStateError> {
    let offer = match media.filter(|_| !early.streams.is_empty()) {
        None => None,
        Some(media) => {
            let chosen = usize::try_from(early.chosen).map_err(|_| DialogStateError::Corrupt)?;
            let restored = RemoteSdp::restore(&early.streams, chosen, early.crypto_tag, media);
            Some(restored.ok_or(DialogStateError::Corrupt)?.with_mid(mid))
        }
    };
    let template = ResponseTemplate::restore(&early.vias, dialog, dialog.flow.transport)
        .ok_or(DialogStateError::Corrupt)?;
    let lines = early.session_headers.as_bytes();
    // Reject saved state that contains anything but session timer headers here, because these lines
    // are copied unchanged into the 200 response.
    let is_valid = lines.is_empty()
        || (lines.ends_with(b"\r\n")
            && raw_headers::fields_of(lines)
                .all(|(name, _)| name == b"Require" || name == b"Session-Expires"));
    if !is_valid {
        return Err(DialogStateError::Corrupt);
    }
    let (key, cseq, session_headers) = (early.key, dialog.remote_cseq, early.session_headers);
    let reliable =
        ReliableProvisionals { required: early.reliable, ..ReliableProvisionals::default() };
    Ok(Box::new(IncomingInvite {
        key,
        cseq,
        template,
        offer,
        alerted: false,
        early_media_sent: false,
        deferred_answer: None,
        session_headers,
        from_agent: false,
        adopted: true,
        committed: true,
        reliable,
    }))
}
