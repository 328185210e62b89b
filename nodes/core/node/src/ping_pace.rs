//! Slows a connection's HTTP/2 pings down while nothing depends on noticing its failure quickly.
//!
//! Fast pings on every connection were a third of an idle cluster's wake-ups. hyper fixes a connection's
//! ping interval and timeout, but takes its sleeps from a timer, which this module supplies.

use std::{
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    task::{Context, Poll},
    time::Duration,
};

use hyper::rt::{Sleep, Timer};
use tokio::time::{Instant, sleep_until};
use tonic::Request;

use crate::poll_timer::poll_after;

/// A slow sleep lasts this much longer, and then until the node's next poll with this interval.
const SLOW_DELAY: Duration = Duration::from_secs(1);

/// The pace of one connection's pings. Each of its requests has it as an extension.
#[derive(Clone, Default)]
pub(crate) struct PingPace {
    fast_guards: Arc<AtomicUsize>,
}

/// Keeps a connection's pings fast until it is dropped.
pub(crate) struct FastPings(PingPace);

struct PacedSleep {
    pace: PingPace,
    fast_deadline: Instant,
    slow_deadline: Instant,
    sleep: Pin<Box<tokio::time::Sleep>>,
}

impl PingPace {
    pub(crate) fn of<T>(request: &Request<T>) -> Self {
        request.extensions().get().cloned().unwrap_or_default()
    }

    /// Takes effect when the connection next has work, so call it before sending a message.
    pub(crate) fn fast(&self) -> FastPings {
        self.fast_guards.fetch_add(1, Ordering::SeqCst);
        FastPings(self.clone())
    }
}

impl Drop for FastPings {
    fn drop(&mut self) {
        self.0.fast_guards.fetch_sub(1, Ordering::SeqCst);
    }
}

impl Timer for PingPace {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Sleep>> {
        self.sleep_until(self.now() + duration)
    }

    fn sleep_until(&self, deadline: std::time::Instant) -> Pin<Box<dyn Sleep>> {
        let fast_deadline = Instant::from_std(deadline);
        let slow_deadline = poll_after(fast_deadline + SLOW_DELAY, SLOW_DELAY);
        let sleep = Box::pin(sleep_until(slow_deadline));
        Box::pin(PacedSleep { pace: self.clone(), fast_deadline, slow_deadline, sleep })
    }

    fn now(&self) -> std::time::Instant {
        Instant::now().into_std()
    }
}

impl Sleep for PacedSleep {}

impl Future for PacedSleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let is_fast = self.pace.fast_guards.load(Ordering::SeqCst) > 0;
        let deadline = if is_fast { self.fast_deadline } else { self.slow_deadline };
        if self.sleep.deadline() != deadline {
            self.sleep.as_mut().reset(deadline);
        }
        self.sleep.as_mut().poll(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn sleeps_are_longer_unless_a_guard_exists() {
        let pace = PingPace::default();
        let interval = Duration::from_millis(250);
        let mut begun = pace.sleep(interval);
        assert!(timeout(SLOW_DELAY, &mut begun).await.is_err());

        let guard = pace.fast();
        assert!(timeout(interval / 10, begun).await.is_ok(), "its own time has passed");
        assert!(timeout(interval / 2, pace.sleep(interval)).await.is_err());
        assert!(timeout(2 * interval, pace.sleep(interval)).await.is_ok());

        drop(guard);
        assert!(timeout(SLOW_DELAY, pace.sleep(interval)).await.is_err());
        assert!(timeout(3 * SLOW_DELAY, pace.sleep(interval)).await.is_ok());
    }
}
