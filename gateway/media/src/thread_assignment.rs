//! Assigns calls to media threads. Calls that exchange audio with another call, as in supervisor
//! monitoring, run on thread 0. This module decides which calls must change threads; `MediaPlane`
//! moves them.

use std::collections::HashMap;

use crate::media_interface::MediaLegId;

/// A thread with this load gets a call only if it has the fewest. Its calls may be transcoded.
const PACKED_LOAD_MAX: f32 = 0.25;

/// The assignment of calls to media threads.
#[derive(Debug)]
pub(crate) struct MediaThreadAssignment {
    packed_calls_max: usize,
    /// The number of calls whose home each thread is.
    calls_by_thread: Vec<usize>,
    homes: HashMap<u64, Home>,
    /// For each leg that receives audio from other calls, the IDs of those calls. Few legs do, so a
    /// linear search is acceptable.
    links: HashMap<MediaLegId, Vec<u64>>,
}

/// Where a call runs while it is not linked to another.
#[derive(Debug)]
struct Home {
    thread: usize,
    open_legs: usize,
}

impl MediaThreadAssignment {
    pub(crate) fn new(threads: usize, packed_calls_max: usize) -> MediaThreadAssignment {
        MediaThreadAssignment {
            packed_calls_max,
            calls_by_thread: vec![0; threads],
            homes: HashMap::new(),
            links: HashMap::new(),
        }
    }

    /// Counts a new leg. A new call goes to the first thread that has little to do, because calls on
    /// one thread share its wake-ups. If there is none, it goes to the one with the fewest calls.
    pub(crate) fn add_leg(&mut self, call: u64, load_of: impl Fn(usize) -> f32) {
        let home = self.homes.entry(call).or_insert_with(|| {
            let calls = &mut self.calls_by_thread;
            let has_room = |thread: &usize| {
                calls[*thread] < self.packed_calls_max && load_of(*thread) < PACKED_LOAD_MAX
            };
            let emptiest = || (0..calls.len()).min_by_key(|thread| calls[*thread]);
            let thread = (0..calls.len()).find(has_room).or_else(emptiest).unwrap_or_default();
            calls[thread] += 1;
            Home { thread, open_legs: 0 }
        });
        home.open_legs += 1;
    }

    /// Forgets a call with its last leg.
    pub(crate) fn remove_leg(&mut self, call: u64) {
        let Some(home) = self.homes.get_mut(&call) else { return };
        home.open_legs -= 1;
        if home.open_legs == 0 {
            self.calls_by_thread[home.thread] -= 1;
            self.homes.remove(&call);
        }
    }

    pub(crate) fn thread_of(&self, call: u64) -> usize {
        let is_linked =
            self.links.iter().any(|(key, calls)| key.call == call || calls.contains(&call));
        self.homes.get(&call).filter(|_| !is_linked).map_or(0, |home| home.thread)
    }

    /// Returns the other calls from which a leg receives audio.
    pub(crate) fn source_calls(&self, key: MediaLegId) -> &[u64] {
        self.links.get(&key).map_or(&[], Vec::as_slice)
    }

    /// Sets the other calls from which a leg receives audio. Returns the required moves as (call,
    /// old thread, new thread).
    pub(crate) fn link(&mut self, key: MediaLegId, calls: Vec<u64>) -> Vec<(u64, usize, usize)> {
        let mut moves = [&[key.call], self.source_calls(key), &calls].concat();
        moves.sort_unstable();
        moves.dedup();
        let mut moves: Vec<_> =
            moves.into_iter().map(|call| (call, self.thread_of(call), 0)).collect();
        self.links.insert(key, calls);
        self.links.retain(|_, calls| !calls.is_empty());
        moves.iter_mut().for_each(|(call, _, to)| *to = self.thread_of(*call));
        moves.retain(|(_, from, to)| from != to);
        moves
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_fill_one_thread_after_another_and_then_spread_evenly() {
        let mut assignment = MediaThreadAssignment::new(3, 2);
        let mut add = |call, loads: [f32; 3]| {
            assignment.add_leg(call, |thread| loads[thread]);
            assignment.thread_of(call)
        };
        assert_eq!(add(1, [0.0; 3]), 0);
        assert_eq!(add(2, [0.5, 0.0, 0.0]), 1, "the first thread is busy");
        assert_eq!(add(2, [0.0; 3]), 1, "a call's legs stay together");
        assert_eq!([3, 4, 5, 6, 7, 8, 9].map(|call| add(call, [0.0; 3])), [0, 1, 2, 2, 0, 1, 2]);

        assignment.remove_leg(2);
        assert_eq!(assignment.thread_of(2), 1);
        (1..=10).for_each(|call| assignment.remove_leg(call));
        assert!(assignment.homes.is_empty() && assignment.calls_by_thread == [0; 3]);
    }

    #[test]
    fn linked_calls_run_on_the_first_thread() {
        let mut assignment = MediaThreadAssignment::new(4, 0);
        (4..10).for_each(|call| assignment.add_leg(call, |_| 0.0));
        let leg = |call| MediaLegId { call, leg: 1 };
        assert_eq!(assignment.link(leg(5), vec![7, 8]), [(5, 1, 0), (7, 3, 0)]);
        assert_eq!(assignment.link(leg(5), vec![7, 8]), []);
        assert_eq!(assignment.link(leg(6), vec![7]), [(6, 2, 0)]);
        assert_eq!(assignment.link(leg(5), vec![]), [(5, 0, 1)]);
        assert_eq!([5, 6, 7, 8, 9].map(|call| assignment.thread_of(call)), [1, 0, 0, 0, 1]);
        assert_eq!(assignment.link(leg(6), vec![]), [(6, 0, 2), (7, 0, 3)]);
        assert!(assignment.links.is_empty());
    }
}
