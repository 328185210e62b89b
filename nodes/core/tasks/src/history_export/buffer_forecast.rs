//! Estimates how long the node can buffer records while the history database is away.

use std::{collections::VecDeque, time::Duration};

use cluster::OutboxUsage;
use tokio::time::Instant;

/// The period over which the rate of new records is averaged.
const RATE_WINDOW: Duration = Duration::from_secs(300);
/// The interval between samples, which is also the shortest period that gives a rate.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);

/// Recent values of [`OutboxUsage::added`], oldest first.
#[derive(Default)]
pub(super) struct BufferForecast(VecDeque<(Instant, u64)>);

impl BufferForecast {
    /// Returns the time until disk space is low, or `None` if no records were written recently.
    pub(super) fn time_left(&mut self, now: Instant, usage: OutboxUsage) -> Option<Duration> {
        if self.0.back().is_none_or(|&(at, _)| now - at >= SAMPLE_INTERVAL) {
            self.0.retain(|&(at, _)| now - at <= RATE_WINDOW);
            self.0.push_back((now, usage.added));
        }
        let &(since, added) = self.0.front().filter(|&&(at, _)| now - at >= SAMPLE_INTERVAL)?;
        let periods = usage.room as f64 / usage.added.saturating_sub(added) as f64;
        Duration::try_from_secs_f64((now - since).as_secs_f64() * periods).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forecast_follows_the_rate_of_the_last_five_minutes() {
        let (mut forecast, mut now) = (BufferForecast::default(), Instant::now());
        let mut usage = OutboxUsage { stored: 0, room: 360_000, added: 0 };
        let mut run = |seconds, per_second: u64| {
            let mut left = None;
            for _ in 0..seconds {
                (now, usage.added) = (now + Duration::from_secs(1), usage.added + per_second);
                left = forecast.time_left(now, usage);
            }
            left.map(|left| left.as_secs_f64().round())
        };
        assert_eq!(run(5, 100), None, "too early");
        assert_eq!(run(1, 100), Some(3_600.0));
        assert_eq!(run(310, 10), Some(36_000.0));
        assert_eq!(run(310, 0), None, "idle");
    }
}
