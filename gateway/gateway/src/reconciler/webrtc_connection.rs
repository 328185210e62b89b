//! Waits for the media of WebRTC legs to connect, and hangs up a leg whose media does not.
//!
//! A browser behind a firewall can answer over its WebSocket although no audio gets through. Its
//! answer is therefore reported to the cluster only when ICE and DTLS have completed, and the caller
//! stays in the queue until then.

use std::collections::{BTreeSet, HashMap};

use cluster_version::Feature;
use media::MediaLegId;
use proto::{MEDIA_CONNECT_TIMEOUT_MS, v1};
use sip::LegId;

use super::{LegReconciler, sip_events::key};

/// The cause and text of the BYE's Reason header. The desk's phone recognises the text.
const NO_MEDIA_REASON: (u16, &str) = (408, "media did not connect");
/// The delay before a timeout is checked again while the gateway may not own the call.
const UNCERTAIN_LEASE_DELAY_MS: u64 = 1_000;

/// The state of a leg's WebRTC media connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WebrtcState {
    /// The media is not connected, or the leg does not use WebRTC.
    Disconnected,
    /// The phone has answered, and the answer is reported when the media connects.
    AnswerHeld,
    Connected,
}

/// The times at which legs are hung up unless their media has connected.
#[derive(Default)]
pub(super) struct WebrtcDeadlines {
    by_leg: HashMap<MediaLegId, u64>,
    by_time: BTreeSet<(u64, MediaLegId)>,
}

impl WebrtcDeadlines {
    fn set(&mut self, key: MediaLegId, until_ms: u64) {
        self.remove(key);
        self.by_leg.insert(key, until_ms);
        self.by_time.insert((until_ms, key));
    }

    pub(super) fn remove(&mut self, key: MediaLegId) {
        if let Some(until_ms) = self.by_leg.remove(&key) {
            self.by_time.remove(&(until_ms, key));
        }
    }

    pub(super) fn due_ms(&self) -> Option<u64> {
        self.by_time.first().map(|(until_ms, _)| *until_ms)
    }

    fn pop_due(&mut self, now_ms: u64) -> Option<MediaLegId> {
        let &(_, key) = self.by_time.first().filter(|(until_ms, _)| *until_ms <= now_ms)?;
        self.remove(key);
        Some(key)
    }
}

impl LegReconciler {
    /// Starts the timeout of an answered WebRTC leg whose media is not connected, counting from
    /// `from_ms`. Returns false if there is nothing to wait for.
    pub(super) fn await_webrtc(&mut self, from_ms: u64, id: LegId) -> bool {
        let must_wait = Feature::MediaConnectCheck.is_enabled(self.view.cluster_version)
            && self.endpoint.remote_media(id).is_some_and(|media| media.webrtc.is_some())
            && self.legs.get(&key(id)).is_some_and(|leg| leg.webrtc != WebrtcState::Connected);
        if must_wait {
            self.webrtc_deadlines.set(key(id), from_ms + MEDIA_CONNECT_TIMEOUT_MS);
        }
        must_wait
    }

    /// Handles a WebRTC media connection that was established or lost.
    pub(super) fn on_webrtc_connection(&mut self, now_ms: u64, key: MediaLegId, connected: bool) {
        let Some(leg) = self.legs.get_mut(&key).filter(|leg| leg.is_active()) else { return };
        let id = LegId { tenant: leg.tenant, call: key.call, leg: key.leg };
        let was_held = leg.webrtc == WebrtcState::AnswerHeld;
        if connected {
            leg.webrtc = WebrtcState::Connected;
            self.webrtc_deadlines.remove(key);
            self.stop_waiting_for_browser(now_ms, key.call);
            if was_held {
                self.submit_answer(id, self.endpoint.dialog_state(id).unwrap_or_default());
            }
        } else if !was_held {
            leg.webrtc = WebrtcState::Disconnected;
            if leg.answered {
                self.await_webrtc(now_ms, id);
            }
        }
    }

    /// Hangs up the legs whose media has not connected in time.
    pub(super) fn end_unconnected_legs(&mut self, now_ms: u64) {
        while let Some(key) = self.webrtc_deadlines.pop_due(now_ms) {
            let Some(leg) = self.legs.get(&key).filter(|leg| leg.is_active()) else { continue };
            if self.uncertain_leases.contains(&leg.tenant) {
                self.webrtc_deadlines.set(key, now_ms + UNCERTAIN_LEASE_DELAY_MS);
                continue;
            }
            tracing::warn!(
                call = format!("{:016x}", key.call),
                leg = key.leg,
                "ending a WebRTC call leg: its media did not connect; allow UDP from the browser to the RTP ports, or configure TURN"
            );
            let (status, reason) = NO_MEDIA_REASON;
            self.end_leg(now_ms, key, v1::EndCause::NoMedia, status, reason);
        }
    }
}
