//! Decides when a refused export is repeated. See <https://opentelemetry.io/docs/specs/otlp/#failures>.

use std::time::Duration;

use tokio::time::Instant;

const DELAY_MIN: Duration = Duration::from_millis(500);
const DELAY_MAX: Duration = Duration::from_secs(8);
/// A batch is given up after this time, because the collector may refuse only that batch.
const RETRY_PERIOD: Duration = Duration::from_secs(300);

/// Exponential back-off with jitter, for one batch.
pub(super) struct Backoff {
    deadline: Instant,
    delay: Duration,
}

impl Backoff {
    pub(super) fn start() -> Self {
        Self { deadline: Instant::now() + RETRY_PERIOD, delay: DELAY_MIN }
    }

    /// Returns the time until the next attempt, or `None` if the batch is to be dropped.
    pub(super) fn next_delay(&mut self, retry_after: Option<Duration>) -> Option<Duration> {
        let jittered = self.delay.mul_f64(0.5 + fastrand::f64() / 2.0);
        self.delay = (self.delay * 2).min(DELAY_MAX);

        let requested = retry_after.unwrap_or_default().min(RETRY_PERIOD);
        (Instant::now() < self.deadline).then_some(jittered.max(requested))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn delays_grow_follow_the_collector_and_end() {
        let mut backoff = Backoff::start();
        for limit_ms in [500, 1_000, 2_000, 4_000, 8_000, 8_000] {
            let delay = backoff.next_delay(Some(Duration::ZERO)).expect("there is time left");
            assert!((limit_ms / 2..=limit_ms).contains(&delay.as_millis()), "{delay:?}");
        }

        let minute = Duration::from_secs(60);
        assert_eq!(backoff.next_delay(Some(minute)), Some(minute));
        assert_eq!(backoff.next_delay(Some(Duration::MAX)), Some(RETRY_PERIOD));
        tokio::time::advance(RETRY_PERIOD).await;
        assert_eq!(backoff.next_delay(None), None);
    }
}
