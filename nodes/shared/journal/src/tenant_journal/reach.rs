//! Converts the limits of a tenant's journal, which count items, into the time that they cover.

use api_types::v1::JournalReach;

use super::{EntryQueue, Size, TenantJournal};
use crate::{HOUR_MS, RETENTION_MS};

/// The period over which the rate of new items is averaged. It includes the quiet night.
const RATE_WINDOW_MS: u64 = 24 * HOUR_MS;

impl TenantJournal {
    /// Returns the reach of the changes, and that of the text messages.
    pub(crate) fn reach(&self, in_cluster: Size, now_ms: u64) -> [JournalReach; 2] {
        let limits = self.limits(in_cluster);
        // The head has no time for the last dropped change. A queue that is far below its limit has
        // lost only expired entries.
        let is_trimmed =
            self.head.changes_complete_after > 0 && self.changes.items > limits.changes / 2;
        let oldest_change = self.changes.positions.front().filter(|_| is_trimmed);
        [
            (&self.changes, limits.changes, oldest_change.map_or(0, |it| self.time_of(*it))),
            (&self.messages, limits.messages, self.head.messages_unknown_until_ms),
        ]
        .map(|(queue, limit, complete_since_ms)| {
            let current_ms = now_ms.saturating_sub(complete_since_ms).min(RETENTION_MS);
            // A queue that overflows within a day no longer has all items of that day.
            let window_ms = if queue.items > limit / 2 {
                current_ms.min(RATE_WINDOW_MS)
            } else {
                RATE_WINDOW_MS
            };
            let added = self.items_since(queue, now_ms.saturating_sub(window_ms));
            let lasts_ms = (window_ms * limit as u64).checked_div(added as u64);
            JournalReach { current_ms, forecast_ms: lasts_ms.unwrap_or(u64::MAX).min(RETENTION_MS) }
        })
    }

    /// Estimates the items from the number of their entries, so that it need not read them all.
    fn items_since(&self, queue: &EntryQueue, since_ms: u64) -> usize {
        let order = |position: &u64| {
            self.time_of(*position).cmp(&since_ms).then(std::cmp::Ordering::Greater)
        };
        let (Ok(earlier) | Err(earlier)) = queue.positions.binary_search_by(order);
        let entries = queue.positions.len();
        queue.items * (entries - earlier) / entries.max(1)
    }

    fn time_of(&self, position: u64) -> u64 {
        self.entries.get(&position).map_or(0, |entry| entry.at_ms)
    }
}

#[cfg(test)]
mod tests {
    use api_types::v1::{JournalChange, JournalEntry, JournalSms};

    use super::*;
    use crate::Journal;

    /// Appends an entry at an interval, and returns the reach and its forecast in hours.
    fn hours_after(entry: &JournalEntry, count: u64, interval_hours: u64) -> (u64, u64) {
        let mut journal = Journal::default();
        let mut now_ms = 2 * RETENTION_MS;
        for position in 1..=count {
            now_ms += interval_hours * HOUR_MS;
            journal
                .append("main", JournalEntry { position, ..entry.clone() }, now_ms)
                .expect("it follows the head");
        }
        assert_eq!(journal.reach(|tenant| tenant == "acme", now_ms), None);
        let reach = journal.reach(|_| true, now_ms + 1).expect("the tenant has a journal");
        (reach.current_ms / HOUR_MS, reach.forecast_ms / HOUR_MS)
    }

    #[test]
    fn the_forecast_warns_before_a_limit_shortens_the_reach() {
        // In tests, the limits are 10 messages and 20 changes.
        let message = JournalEntry { messages: vec![JournalSms::default()], ..Default::default() };
        let change = JournalEntry { changes: vec![JournalChange::default()], ..Default::default() };
        assert_eq!(hours_after(&JournalEntry::default(), 4, 12), (864, 864));
        assert_eq!(hours_after(&message, 4, 12), (864, 120));
        assert_eq!(hours_after(&message, 30, 12), (120, 120));
        assert_eq!(hours_after(&message, 30, 1), (10, 10));
        assert_eq!(hours_after(&change, 15, 12), (864, 240));
        assert_eq!(hours_after(&change, 30, 12), (228, 240));
    }
}
