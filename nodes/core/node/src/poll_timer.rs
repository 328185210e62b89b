//! Aligns the polls of the node's background tasks, so that an idle node wakes up once for all of
//! them. A wake-up costs more CPU than most polls.

use std::{sync::LazyLock, time::Duration};

use tokio::time::{Instant, Sleep, sleep_until};

static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);

/// Waits until the next multiple of `interval`. Intervals should be multiples of 250 ms.
pub fn next_poll(interval: Duration) -> Sleep {
    LazyLock::force(&ORIGIN);
    sleep_until(poll_after(Instant::now(), interval))
}

/// Returns the first multiple of `interval` after a time.
pub(crate) fn poll_after(time: Instant, interval: Duration) -> Instant {
    let passed = time.duration_since(*ORIGIN).as_nanos().checked_rem(interval.as_nanos());
    time + interval - Duration::from_nanos(passed.unwrap_or(0) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn polls_that_start_at_different_times_end_together() {
        let interval = Duration::from_millis(500);
        next_poll(2 * interval).await;
        let first = next_poll(2 * interval).deadline();
        tokio::time::sleep(interval + Duration::from_millis(123)).await;
        assert_eq!(next_poll(interval).deadline(), first);
    }
}
