//! Estimates how long a buffer on disk would last during an outage.

use std::{collections::VecDeque, time::Duration};

use tokio::time::Instant;

/// The period over which the rate of new data is averaged.
const RATE_WINDOW: Duration = Duration::from_secs(300);
/// The interval between samples, which is also the shortest period that gives a rate.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);

/// Recent values of the total bytes written, oldest first.
#[derive(Debug, Default)]
pub struct BufferForecast(VecDeque<(Instant, u64)>);

impl BufferForecast {
    /// Returns the time until `room` bytes are used up, or `None` if `total` has not grown recently.
    pub fn time_left(&mut self, now: Instant, room: u64, total: u64) -> Option<Duration> {
        if self.0.back().is_none_or(|&(at, _)| now - at >= SAMPLE_INTERVAL) {
            self.0.retain(|&(at, _)| now - at <= RATE_WINDOW);
            self.0.push_back((now, total));
        }
        let &(since, added) = self.0.front().filter(|&&(at, _)| now - at >= SAMPLE_INTERVAL)?;
        let periods = room as f64 / total.saturating_sub(added) as f64;
        Duration::try_from_secs_f64((now - since).as_secs_f64() * periods).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forecast_follows_the_rate_of_the_last_five_minutes() {
        let (mut forecast, mut now) = (BufferForecast::default(), Instant::now());
        let mut total = 0;
        let mut run = |seconds, per_second: u64| {
            let mut left = None;
            for _ in 0..seconds {
                (now, total) = (now + Duration::from_secs(1), total + per_second);
                left = forecast.time_left(now, 360_000, total);
            }
            left.map(|left| left.as_secs_f64().round())
        };
        assert_eq!(run(5, 100), None, "too early");
        assert_eq!(run(1, 100), Some(3_600.0));
        assert_eq!(run(310, 10), Some(36_000.0));
        assert_eq!(run(310, 0), None, "idle");
    }
}
