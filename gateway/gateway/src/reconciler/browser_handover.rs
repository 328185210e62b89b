//! Moves a drained call's other parties only when its browser has connected to this gateway.
//!
//! A browser needs several round trips for ICE and DTLS, whereas a trunk moves at once. Until both can
//! be here, they keep talking through the draining gateway.

use std::collections::{HashMap, VecDeque};

use sip::{LegId, LocalMedia};

use super::{LegReconciler, sip_events::key};

/// The longest wait, which leaves the other parties time to respond before they count as unreachable.
const BROWSER_WAIT_MS: u64 = 700;

/// The calls whose browser is connecting.
#[derive(Default)]
pub(super) struct BrowserHandovers {
    deadlines: VecDeque<(u64, u64)>,
    waiting_legs: HashMap<u64, Vec<(LegId, LocalMedia)>>,
}

impl BrowserHandovers {
    pub(super) fn due_ms(&self) -> Option<u64> {
        self.deadlines.front().map(|(until_ms, _)| *until_ms)
    }
}

impl LegReconciler {
    /// Redirects the audio of a leg from a draining gateway, or lets it wait for its call's browser.
    pub(super) fn redirect_after_browser(&mut self, now_ms: u64, id: LegId, media: LocalMedia) {
        let handovers = &mut self.browser_handovers;
        if self.endpoint.remote_media(id).is_some_and(|remote| remote.webrtc.is_some()) {
            handovers.waiting_legs.entry(id.call).or_default();
            handovers.deadlines.push_back((now_ms + BROWSER_WAIT_MS, id.call));
        } else if let Some(legs) = handovers.waiting_legs.get_mut(&id.call) {
            return legs.push((id, media));
        }
        self.redirect_media(now_ms, id, media);
    }

    pub(super) fn stop_waiting_for_browser(&mut self, now_ms: u64, call: u64) {
        for (id, media) in self.browser_handovers.waiting_legs.remove(&call).unwrap_or_default() {
            // The leg may have ended or moved on meanwhile.
            let leg = self.legs.get(&key(id)).filter(|leg| leg.is_active() && leg.cause.is_none());
            if leg.is_some_and(|leg| leg.port == Some(media.port)) {
                self.redirect_media(now_ms, id, media);
            }
        }
    }

    pub(super) fn expire_browser_waits(&mut self, now_ms: u64) {
        while let Some(&(until_ms, call)) = self.browser_handovers.deadlines.front()
            && until_ms <= now_ms
        {
            self.browser_handovers.deadlines.pop_front();
            self.stop_waiting_for_browser(now_ms, call);
        }
    }
}
