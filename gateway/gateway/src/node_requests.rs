//! Sends a request that a caller waits for, and that any node can answer.
//!
//! Keep-alive pings close a connection whose peer is silent for about a second, so that a failure is
//! noticed quickly. A machine that is only busy for that long loses its connections too, all at the
//! same time. Such a request is therefore sent again.

use std::{
    error::Error as _,
    io,
    iter::successors,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use tokio::time::{Instant, sleep};
use tonic::{Code, Status};

/// How long the nodes are asked again after an interruption. Workers reconnect within this time.
const RETRY_PERIOD: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Asks the nodes in turn. It begins with the one that answered last, because the others may be down
/// or have no speech engine. Clones share that choice.
#[derive(Clone, Default)]
pub(crate) struct NodeRotation {
    preferred: Arc<AtomicUsize>,
}

impl NodeRotation {
    /// Returns the first response, or the last error of each node. `send` must be safe to repeat.
    pub(crate) async fn ask<'a, T, F: Future<Output = Result<T, Status>>>(
        &self,
        endpoints: &'a [String],
        send: impl Fn(&'a str) -> F,
    ) -> Result<T, String> {
        if endpoints.is_empty() {
            return Err("no node is known".to_owned());
        }

        let mut retry_until = None;
        loop {
            let first = self.preferred.load(Ordering::Relaxed);
            let mut errors = Vec::new();
            let mut was_interrupted = false;
            for slot in (first..first + endpoints.len()).map(|slot| slot % endpoints.len()) {
                let status = match send(&endpoints[slot]).await {
                    Ok(response) => {
                        self.preferred.store(slot, Ordering::Relaxed);
                        return Ok(response);
                    }
                    Err(status) => status,
                };

                errors.push(format!("{}: {}", endpoints[slot], status.message()));
                if status.code() == Code::InvalidArgument {
                    return Err(errors.join("; "));
                }
                was_interrupted |= is_interruption(&status);
            }

            // After an interruption every error is retried, because a node may still lack its workers.
            if was_interrupted {
                retry_until.get_or_insert_with(|| Instant::now() + RETRY_PERIOD);
            }
            if retry_until.is_none_or(|end| Instant::now() >= end) {
                return Err(errors.join("; "));
            }
            sleep(RETRY_DELAY).await;
        }
    }
}

/// Returns whether the connection to a node broke. A node that refuses connections is down, and is not
/// worth a caller's wait.
fn is_interruption(status: &Status) -> bool {
    let is_refused = successors(status.source(), |cause| (*cause).source())
        .filter_map(|cause| cause.downcast_ref::<io::Error>())
        .any(|error| error.kind() == io::ErrorKind::ConnectionRefused);

    // Only an error of the transport has a source.
    status.source().is_some() && !is_refused
}

#[cfg(test)]
mod tests {
    use std::{cell::RefCell, future::ready, iter::repeat_with};

    use super::*;

    fn transport_error(kind: io::ErrorKind) -> Status {
        Status::from_error(Box::new(io::Error::from(kind)))
    }

    /// Asks two nodes, which answer with their name once the errors are used up.
    async fn ask(errors: impl IntoIterator<Item = Status>) -> Result<String, String> {
        let errors = RefCell::new(errors.into_iter());
        let send = |node: &str| ready(errors.borrow_mut().next().map_or(Ok(node.to_owned()), Err));
        NodeRotation::default().ask(&["n1".to_owned(), "n2".to_owned()], send).await
    }

    #[tokio::test(start_paused = true)]
    async fn interrupted_request_is_sent_again_until_the_workers_are_back() {
        let interruption = transport_error(io::ErrorKind::BrokenPipe);
        let no_engine = repeat_with(|| Status::failed_precondition("no engine")).take(4);
        assert_eq!(ask([interruption].into_iter().chain(no_engine)).await.as_deref(), Ok("n2"));
    }

    #[tokio::test(start_paused = true)]
    async fn retries_end_after_their_period() {
        let started = Instant::now();
        let result =
            ask(repeat_with(|| transport_error(io::ErrorKind::BrokenPipe)).take(1_000)).await;
        assert_eq!(result, Err("n1: broken pipe; n2: broken pipe".to_owned()));
        assert_eq!(started.elapsed(), RETRY_PERIOD);
    }

    #[tokio::test(start_paused = true)]
    async fn refusals_are_final() {
        let down = transport_error(io::ErrorKind::ConnectionRefused);
        let result = ask([down, Status::failed_precondition("no engine")]).await;
        assert_eq!(result, Err("n1: connection refused; n2: no engine".to_owned()));
        assert_eq!(ask([Status::invalid_argument("empty")]).await, Err("n1: empty".to_owned()));
    }
}
