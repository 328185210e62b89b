//! Decides which time a node follows when the machines' clocks disagree, without I/O (ADR 0058).
//!
//! All times are offsets from this node's own time, in microseconds.

use std::iter::once;

use crate::monotonic_clock::{SLEW_US_MAX, TOLERANCE_US};

/// The clocks of another node.
#[derive(Debug, Clone, Copy)]
pub struct PeerClock {
    /// The clock of the peer's machine.
    pub system_us: i64,
    /// The time that the peer works with.
    pub node_us: i64,
    /// True if a majority has confirmed that time.
    pub is_confirmed: bool,
}

/// What a node concludes from one comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClockVerdict {
    /// The time that the node should work with.
    pub correction_us: i64,
    /// True if a majority has ever confirmed that time, which then stays right on the monotonic clock.
    pub is_confirmed: bool,
    /// True if a majority contradicts this node's system clock.
    pub is_wrong: bool,
}

/// Compares this node's system clock with the clocks of the peers that have answered.
#[must_use]
pub fn judge(own_system_us: i64, was_confirmed: bool, peers: &[PeerClock]) -> ClockVerdict {
    let peer_clocks = peers.iter().map(|peer| peer.system_us);
    let system_clocks: Vec<i64> = once(own_system_us).chain(peer_clocks).collect();
    let has_majority = |time_us: i64| {
        let agreeing = system_clocks.iter().filter(|other| agree(**other, time_us)).count();
        agreeing >= 2 && 2 * agreeing > system_clocks.len()
    };

    // The node's own clock comes first, so that it follows its own NTP client if that is right.
    if let Some(agreed_us) = system_clocks.iter().copied().find(|time_us| has_majority(*time_us)) {
        let is_wrong = !agree(own_system_us, agreed_us);
        return ClockVerdict { correction_us: agreed_us, is_confirmed: true, is_wrong };
    }

    // A node that has just started knows only its system clock, so any better witness wins. Without
    // one, the earlier time does less harm, because it expires and deletes nothing.
    let verdict =
        |correction_us, is_confirmed| ClockVerdict { correction_us, is_confirmed, is_wrong: false };
    if !was_confirmed {
        if let Some(witness) = peers.iter().find(|peer| peer.is_confirmed) {
            return verdict(witness.node_us, true);
        }
        let earliest_us = peers.iter().map(|peer| peer.node_us).min();
        if let Some(earliest_us) = earliest_us.filter(|us| *us < 0 && !agree(*us, 0)) {
            return verdict(earliest_us, false);
        }
    }

    // No single clock may make time jump. The nearest one only corrects the drift.
    let nearest_us = system_clocks.iter().copied().min_by_key(|time_us| time_us.unsigned_abs());
    verdict(nearest_us.filter(|us| us.unsigned_abs() <= SLEW_US_MAX).unwrap_or(0), was_confirmed)
}

const fn agree(one_us: i64, other_us: i64) -> bool {
    one_us.abs_diff(other_us) <= TOLERANCE_US
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_US: i64 = 3_600_000_000;
    const ERRORS_US: [i64; 6] =
        [60_000_000, -60_000_000, 8 * HOUR_US, -8 * HOUR_US, 9_600 * HOUR_US, -9_600 * HOUR_US];

    fn running(system_us: i64) -> PeerClock {
        PeerClock { system_us, node_us: 0, is_confirmed: true }
    }

    #[test]
    fn one_wrong_clock_moves_no_running_node() {
        for error_us in ERRORS_US {
            for right_peers in 0..5 {
                let mut peers = vec![running(0); right_peers];
                let own = judge(error_us, true, &peers);
                assert_eq!(own.is_wrong, right_peers >= 2, "{error_us}, {right_peers} peers");
                // A node on its own follows a small step gradually, as it would follow NTP.
                let slews = right_peers == 0 && error_us.unsigned_abs() <= SLEW_US_MAX;
                assert_eq!(own.correction_us, if slews { error_us } else { 0 });

                peers.insert(0, running(error_us));
                let other = judge(0, true, &peers);
                assert_eq!((other.correction_us, other.is_wrong), (0, false));
            }
        }
    }

    #[test]
    fn node_that_starts_with_a_wrong_clock_adopts_the_running_nodes_time() {
        for error_us in ERRORS_US {
            let peer = PeerClock { system_us: -error_us, node_us: -error_us, is_confirmed: true };
            for peers in [&[peer][..], &[peer, peer]] {
                let verdict = judge(0, false, peers);
                assert_eq!((verdict.correction_us, verdict.is_confirmed), (-error_us, true));
            }

            let newcomer =
                PeerClock { system_us: error_us, node_us: error_us, is_confirmed: false };
            assert_eq!(judge(0, true, &[newcomer]).correction_us, 0);
        }
    }

    #[test]
    fn two_starting_nodes_choose_the_earlier_time() {
        for error_us in ERRORS_US {
            let peer = PeerClock { system_us: error_us, node_us: error_us, is_confirmed: false };
            let verdict = judge(0, false, &[peer]);
            assert_eq!((verdict.correction_us, verdict.is_confirmed), (error_us.min(0), false));
        }
    }

    #[test]
    fn step_of_most_clocks_is_followed() {
        for step_us in ERRORS_US {
            let all = judge(step_us, true, &[running(step_us + 900), running(step_us - 900)]);
            assert_eq!((all.correction_us, all.is_wrong), (step_us, false));
            let others = judge(0, true, &[running(step_us), running(step_us)]);
            assert_eq!((others.correction_us, others.is_wrong), (step_us, true));
        }
    }

    #[test]
    fn clocks_that_all_differ_move_nothing() {
        let verdict = judge(HOUR_US, true, &[running(2 * HOUR_US), running(-HOUR_US)]);
        assert_eq!(verdict, ClockVerdict { correction_us: 0, is_confirmed: true, is_wrong: false });
    }
}
