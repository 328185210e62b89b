//! Avoids transcoding by giving a WebRTC leg the codec of the leg that it is bridged with.
//!
//! The INVITE that rings a browser already prefers the caller's codec. This module covers the cases
//! in which the other leg is known only later: outbound calls, consultations and transfers.

use std::cmp::Reverse;

use media::MediaLegId;
use sip::{Codec, LegId, RemoteMedia, TimestampMs};

use super::LegReconciler;

impl LegReconciler {
    /// Aligns the codecs of a leg and of the one leg that it hears, if either uses WebRTC. A leg that
    /// hears a prompt or a mix keeps its codec.
    pub(super) fn align_webrtc_codec(&mut self, key: MediaLegId) {
        let Some(leg) = self.legs.get(&key) else { return };
        let ([other], None) = (&*leg.audio_sources.legs, &leg.audio_sources.prompt) else { return };
        let other = *other;

        self.follow_codec(key, other);
        // A listener that is not heard, such as a supervisor, must not affect the call.
        if self.legs.get(&other).is_some_and(|leg| *leg.audio_sources.legs == [key]) {
            self.follow_codec(other, key);
        }
    }

    /// Asks the leg `follower` to use the codec of the leg `leader`.
    fn follow_codec(&mut self, follower: MediaLegId, leader: MediaLegId) {
        let Some((id, own)) = self.negotiated_media(follower) else { return };
        let Some((_, other)) = self.negotiated_media(leader) else { return };

        // Two browsers that followed each other would swap their codecs for ever. The one with Opus
        // leads, because it may have no choice, and otherwise the first leg does.
        let rank = |media: RemoteMedia, key| (media.codec == Codec::Opus, Reverse(key));
        if other.webrtc.is_some() && rank(own, follower) > rank(other, leader) {
            return;
        }

        self.endpoint.prefer_codec(TimestampMs(self.now_ms), id, other.codec);
    }

    fn negotiated_media(&self, key: MediaLegId) -> Option<(LegId, RemoteMedia)> {
        let leg = self.legs.get(&key).filter(|leg| leg.answered && leg.is_active())?;
        let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
        Some((id, *self.endpoint.remote_media(id)?))
    }
}
