//! Random timings of the simulated callers and agents: arrivals, patience, ring time and talk time.

/// Maximum number of concurrent callers.
pub(crate) const CALLERS_MAX: usize = 12;
/// Silence after which a connected caller hangs up.
pub(crate) const SILENCE_MS: u64 = 3_000;
/// Maximum duration of a conversation.
pub(crate) const TALK_MS_MAX: u64 = 30_000;
/// How long an agent waits for a campaign's contact or a real caller to hang up.
pub(crate) const AGENT_WAIT_MS_MAX: u64 = 300_000;
/// The time after which a caller gives up booking an appointment.
pub(crate) const BOOKING_MS_MAX: u64 = 180_000;
/// While a campaign runs, one call in this many arrives, so that the agents have time for it.
pub(crate) const CAMPAIGN_ARRIVAL_DIVISOR: u8 = 6;

const ARRIVAL_GAP_MEAN_MS: f64 = 3_500.0;
const ARRIVAL_GAP_MS: std::ops::RangeInclusive<f64> = 300.0..=12_000.0;
/// The simulated callers have the numbers 020 7946 0001 to 0999, which Ofcom reserves for drama.
/// The test call page has 0000.
const CALLER_ID_PREFIX: &str = "207946";
const CALLER_ID_SUFFIXES: std::ops::Range<u16> = 1..1_000;

/// Returns the time until the next call. It is exponentially distributed, so calls sometimes arrive
/// in bursts.
pub(crate) fn arrival_gap_ms() -> u64 {
    let waited = -(1.0 - fastrand::f64()).ln() * ARRIVAL_GAP_MEAN_MS;
    waited.clamp(*ARRIVAL_GAP_MS.start(), *ARRIVAL_GAP_MS.end()) as u64
}

/// Returns how long a caller waits before abandoning. One caller in four is impatient.
pub(crate) fn abandon_after_ms() -> u64 {
    if fastrand::u8(..4) == 0 {
        fastrand::u64(4_000..12_000)
    } else {
        fastrand::u64(30_000..90_000)
    }
}

/// Returns how long an agent's phone rings before the agent answers.
pub(crate) fn ring_ms() -> u64 {
    fastrand::u64(1_000..3_000)
}

/// Returns how long the phone of a campaign's contact rings before the contact answers.
pub(crate) fn contact_ring_ms() -> u64 {
    fastrand::u64(2_000..5_000)
}

/// Returns how long an agent or a campaign's contact talks before hanging up.
pub(crate) fn talk_ms() -> u64 {
    fastrand::u64(5_000..15_000)
}

/// Returns how long an agent talks with this caller before hanging up. A real caller hangs up first,
/// because SIPp reports a failure otherwise, and a person may not have finished.
pub(crate) fn agent_talk_ms(caller: &str) -> u64 {
    // The number may be in national or international format.
    let suffix = caller.rsplit_once(CALLER_ID_PREFIX).and_then(|(_, it)| it.parse().ok());
    let is_simulated = suffix.is_some_and(|suffix: u16| CALLER_ID_SUFFIXES.contains(&suffix));
    if is_simulated { talk_ms() } else { AGENT_WAIT_MS_MAX }
}

/// Returns how long a caller talks before hanging up. One caller in three hangs up early.
pub(crate) fn caller_ends_after_ms() -> u64 {
    if fastrand::u8(..3) == 0 { fastrand::u64(4_000..9_000) } else { TALK_MS_MAX }
}

/// Returns the caller ID of a simulated caller.
pub(crate) fn caller_id() -> String {
    format!("44{CALLER_ID_PREFIX}{:04}", fastrand::u16(CALLER_ID_SUFFIXES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agents_hang_up_only_on_simulated_callers() {
        for simulated in [caller_id().as_str(), "+442079460001", "02079460999"] {
            assert!(agent_talk_ms(simulated) < TALK_MS_MAX, "{simulated}");
        }
        for real in ["sipp", "", "+442079460000", "+493055500"] {
            assert_eq!(agent_talk_ms(real), AGENT_WAIT_MS_MAX, "{real}");
        }
    }
}
