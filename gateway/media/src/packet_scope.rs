//! Remembers whose packet the current thread is processing, so that the gateway's panic hook can
//! name the call that caused a crash.

use std::cell::Cell;

use crate::media_interface::MediaLegId;

thread_local! {
    static CURRENT_LEG: Cell<Option<MediaLegId>> = const { Cell::new(None) };
}

/// Attributes any panic on this thread to one leg until it is dropped.
#[must_use]
#[derive(Debug)]
pub struct PacketScope {
    outer: Option<MediaLegId>,
}

impl PacketScope {
    /// Begins the processing of a packet that `leg` has received.
    #[cfg_attr(not(debug_assertions), expect(unused_variables))]
    pub fn enter(leg: MediaLegId, packet: &[u8]) -> Self {
        let scope = Self { outer: CURRENT_LEG.replace(Some(leg)) };
        #[cfg(debug_assertions)]
        inject_panic(packet);
        scope
    }

    /// Returns the leg whose packet this thread is processing, if any.
    pub fn current_leg() -> Option<MediaLegId> {
        CURRENT_LEG.get()
    }
}

impl Drop for PacketScope {
    fn drop(&mut self) {
        CURRENT_LEG.set(self.outer);
    }
}

/// Panics if the packet contains the text that a test has chosen. Release builds do not contain
/// this function.
#[cfg(debug_assertions)]
fn inject_panic(packet: &[u8]) {
    static MARKER: std::sync::LazyLock<String> =
        std::sync::LazyLock::new(|| std::env::var("TEST_PANIC_PACKET").unwrap_or_default());
    let marker = MARKER.as_bytes();
    let is_due = !marker.is_empty() && packet.windows(marker.len()).any(|part| part == marker);
    assert!(!is_due, "a test injected a panic into the processing of this packet");
}
