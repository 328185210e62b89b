//! Remembers for a moment that the database has this release's newest schema.
//!
//! Many reads choose their statement by the schema version, and asking costs as much as a lookup. Only
//! the restore of a backup lowers the version, and transactions always read it themselves.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use crate::migrations::MIGRATIONS;

/// A little longer than the interval of the worker's health check, which reads the version too.
const LIFETIME: Duration = Duration::from_millis(1_500);
const NEWEST: i64 = MIGRATIONS.len() as i64;

/// The time at which the newest version was last read. Clones share it.
#[derive(Clone, Default)]
pub(super) struct SchemaCache(Arc<Mutex<Option<Instant>>>);

impl SchemaCache {
    /// Notes the version that has just been read, or `None` if that has failed.
    pub(super) fn record(&self, version: Option<i64>, now: Instant) {
        *self.seen_at() = (version == Some(NEWEST)).then_some(now);
    }

    pub(super) fn recent_version(&self, now: Instant) -> Option<i64> {
        self.seen_at().filter(|at| now < *at + LIFETIME).map(|_| NEWEST)
    }

    fn seen_at(&self) -> MutexGuard<'_, Option<Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_newest_version_is_remembered_and_not_for_long() {
        let cache = SchemaCache::default();
        let now = Instant::now();
        for other in [None, Some(NEWEST - 1)] {
            cache.record(Some(NEWEST), now);
            assert_eq!(cache.recent_version(now + LIFETIME / 2), Some(NEWEST));
            assert_eq!(cache.recent_version(now + LIFETIME), None);

            cache.record(other, now);
            assert_eq!(cache.recent_version(now), None);
        }
    }
}
