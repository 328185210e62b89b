//! The simulated carrier, which takes the demo's outbound calls. The last digit of the dialled
//! number decides whether the contact answers.

use super::{demo_call_timings, demo_phones::NextPhoneAction};

/// The name of the carrier's Trunk document.
pub(crate) const TRUNK: &str = "demo-carrier";
/// The time after which a busy line rejects a call.
const BUSY_AFTER_MS: u64 = 500;
/// The time after which the carrier gives up ringing. It exceeds every campaign's ring time.
const RING_MS_MAX: u64 = 150_000;

/// Returns the Trunk document of a carrier that listens on `port`. Any other trunk takes precedence.
pub(crate) fn trunk_document(port: u16) -> String {
    // The carrier starts after the gateways, so their first health check fails and must be repeated.
    let hosts = format!("hosts: [{{ host: 127.0.0.1, port: {port} }}]\noptions_seconds: 5");
    format!(
        "kind: Trunk\nname: {TRUNK}\ntitle: Simulated carrier\n{hosts}\nprefixes: [\"+\"]\npriority: 1000\n"
    )
}

/// Returns true if a dialled number is in E.164 format, and so belongs to the carrier.
pub(super) fn is_external(number: &str) -> bool {
    number.strip_prefix('+').is_some_and(|digits| digits.parse::<u64>().is_ok())
}

/// Returns how a contact reacts to a call, and after how many milliseconds.
pub(super) fn reaction(number: &str) -> (NextPhoneAction, u64) {
    match number.chars().next_back() {
        Some('7') => (NextPhoneAction::Reject(486, "Busy Here"), BUSY_AFTER_MS),
        Some('8') => (NextPhoneAction::Reject(480, "Temporarily Unavailable"), RING_MS_MAX),
        _ => {
            let talk_ms = demo_call_timings::talk_ms();
            (NextPhoneAction::Answer { talk_ms }, demo_call_timings::contact_ring_ms())
        }
    }
}
