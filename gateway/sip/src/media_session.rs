//! SDP offer/answer state of one call leg: the allowed codecs, the last local SDP and the
//! negotiated media.

use bytes::Bytes;

use crate::endpoint_config::{EndpointConfig, G711};
use crate::public_types::{
    Codec, IceCredentials, LegId, LocalMedia, OpusPolicy, RemoteMedia, SrtpPolicy,
};
use crate::sdp::{
    self, AcceptableMediaTypes, DynamicPayloadTypes, LocalWebrtcParams, OfferParams, RemoteSdp,
    SdpError, SdpOrigin,
};

/// Local and remote media state of one call leg.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MediaSession {
    pub(crate) local: Option<LocalMedia>,
    pub(crate) remote: Option<RemoteMedia>,
    pub(crate) origin: SdpOrigin,
    /// The last SDP that this side sent.
    pub(crate) sdp: Bytes,
    /// Allowed codecs in order of preference. The list is never empty.
    pub(crate) codecs: Vec<Codec>,
    pub(crate) srtp: SrtpPolicy,
    pub(crate) payload_types: DynamicPayloadTypes,
    /// Number of ICE restarts if the remote party uses WebRTC, or `None` for other parties.
    pub(crate) webrtc: Option<u32>,
}

impl MediaSession {
    pub(crate) fn new(leg: LegId, codecs: Vec<Codec>, srtp: SrtpPolicy) -> Self {
        // The SDP session ID is derived from the leg ID, so that it stays the same after a gateway
        // failover. With 62 bits it also fits a signed integer.
        let id = (leg.call ^ u64::from(leg.leg).rotate_left(40)) >> 2;
        let (origin, sdp, payload_types) =
            (SdpOrigin { id, version: 1 }, Bytes::new(), DynamicPayloadTypes::default());
        Self { local: None, remote: None, origin, sdp, codecs, srtp, payload_types, webrtc: None }
    }

    /// Returns the local ICE credentials of a WebRTC session.
    pub(crate) fn ice(&self, config: &EndpointConfig) -> Option<IceCredentials> {
        self.local_webrtc(config).map(|local_webrtc| local_webrtc.ice)
    }

    fn local_webrtc(&self, config: &EndpointConfig) -> Option<LocalWebrtcParams> {
        LocalWebrtcParams::derive(config, self.origin.id, self.webrtc?)
    }

    /// Makes `codec` the first choice of a WebRTC session's later offers and answers. Returns
    /// whether the first choice has changed.
    pub(crate) fn prefer_for_webrtc(&mut self, codec: Codec, config: &EndpointConfig) -> bool {
        // No browser has G.729.
        let is_adjustable = self.webrtc.is_some()
            && codec != Codec::G729
            && config.webrtc_opus != OpusPolicy::Always;
        if !is_adjustable || self.codecs.first() == Some(&codec) {
            return false;
        }

        self.codecs = config.usable_codecs(&[&[codec], G711.as_slice()].concat());
        true
    }

    /// Generates the local SDP offer and stores it in `sdp`.
    pub(crate) fn offer(&mut self, local: LocalMedia, config: &EndpointConfig) {
        if self.webrtc.is_some() {
            let codecs = sdp::webrtc_codecs(&self.codecs, config.webrtc_opus, false);
            self.codecs = config.usable_codecs(&codecs);
        }
        self.payload_types.assign_missing(self.codecs.contains(&Codec::Opus));
        let comfort_noise = self.remote.is_some_and(|remote| remote.comfort_noise);
        let (codecs, previous_sdp) = (std::mem::take(&mut self.codecs), self.sdp.clone());
        let (payload_types, rtcp, webrtc) =
            (self.payload_types, config.supports_extended_media(), self.local_webrtc(config));
        let offer = OfferParams {
            local,
            codecs: &codecs,
            payload_types,
            comfort_noise,
            rtcp,
            webrtc,
            previous_sdp: &previous_sdp,
        };
        self.update_sdp(|origin| sdp::offer(origin, &offer));
        self.codecs = codecs;
    }

    /// Generates the local SDP answer and stores it in `sdp`.
    pub(crate) fn answer(
        &mut self,
        local: LocalMedia,
        offered: &RemoteSdp,
        config: &EndpointConfig,
    ) {
        self.payload_types.merge(offered.payload_types);
        let session = |media: RemoteMedia| media.webrtc.map(|webrtc| webrtc.session);
        if let Some(ice_restarts) = &mut self.webrtc
            && self.remote.is_some_and(|before| session(before) != session(offered.media))
        {
            // RFC 8839 4.4.1.1.1: the offer restarts ICE, so the answer needs new credentials too.
            *ice_restarts += 1;
        }
        let local_webrtc = self.local_webrtc(config);
        self.update_sdp(|origin| {
            sdp::answer(
                origin,
                local,
                offered,
                config.supports_extended_media(),
                local_webrtc.as_ref(),
            )
        });
    }

    /// Stores the generated SDP, and increments the `o=` version only if the SDP changed (RFC 3264
    /// 8).
    fn update_sdp(&mut self, write: impl Fn(SdpOrigin) -> Bytes) {
        let mut sdp = write(self.origin);
        if !self.sdp.is_empty() && sdp != self.sdp {
            self.origin.version += 1;
            sdp = write(self.origin);
        }
        self.sdp = sdp;
    }

    /// Parses the remote party's SDP answer and checks that its encryption matches the local offer
    /// (RFC 3264 6). The only mismatch allowed is a plain RTP answer to an SRTP offer when SRTP is
    /// optional. The address must be of the gateway's IP family.
    pub(crate) fn parse_answer(
        &mut self,
        body: &[u8],
        config: &EndpointConfig,
    ) -> Result<RemoteMedia, SdpError> {
        let webrtc = self.webrtc.is_some();
        let (codecs, rtcp) = (&self.codecs, config.supports_extended_media());
        let accepted = AcceptableMediaTypes {
            plain: !webrtc,
            sdes: !webrtc,
            webrtc,
            codecs,
            webrtc_offer_policy: None,
            extended_media: rtcp,
        };
        let RemoteSdp { media, payload_types, .. } = sdp::parse(body, &config.limits, &accepted)?;
        self.payload_types.merge(payload_types);
        let offered = self.local.is_some_and(|local| local.crypto.is_some());
        let plain = offered && media.crypto.is_none() && self.srtp == SrtpPolicy::Optional;
        if (media.crypto.is_some() == offered || plain) && config.can_reach(&media) {
            Ok(media)
        } else {
            Err(SdpError::NotAcceptable)
        }
    }

    /// Stores the negotiated remote media, and drops the local SRTP key if the stream is
    /// unencrypted.
    pub(crate) fn set_remote(&mut self, media: RemoteMedia) {
        self.remote = Some(media);
        if let Some(local) = self.local.as_mut().filter(|_| media.crypto.is_none()) {
            local.crypto = None;
        }
    }
}
