//! Runs configuration validation on a separate thread, so that this expensive work does not delay
//! heartbeats. To bound memory use, only one validation runs at a time.
//!
//! Changes also take turns from their validation to their commit, so that none is planned against a
//! configuration that another is about to replace.

use std::{sync::Arc, thread, time::Duration};

use tokio::{
    sync::{Mutex, OwnedMutexGuard, OwnedSemaphorePermit, Semaphore, oneshot},
    time::timeout,
};
use tonic::Status;

/// Maximum time to wait for another configuration validation to finish. It is shorter than the
/// client's timeout, so that the client gets an explanatory error.
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum time to wait for the earlier configuration changes to be committed.
const TURN_TIMEOUT: Duration = Duration::from_secs(5);

/// Allows one configuration validation and one configuration change at a time.
#[derive(Clone)]
pub(crate) struct ConfigValidationLimiter {
    validations: Arc<Semaphore>,
    changes: Arc<Mutex<()>>,
}

/// The permission to plan and commit one configuration change.
pub(crate) type ConfigChangeTurn = OwnedMutexGuard<()>;

/// The permission to run one configuration validation. Acquire it before loading the configuration,
/// so that waiting requests do not hold copies of it in memory.
pub(crate) struct ConfigValidationPermit(OwnedSemaphorePermit);

impl Default for ConfigValidationLimiter {
    fn default() -> Self {
        Self { validations: Arc::new(Semaphore::new(1)), changes: Arc::default() }
    }
}

impl ConfigValidationLimiter {
    /// Waits until the changes that arrived earlier have been committed or refused.
    ///
    /// # Errors
    ///
    /// Fails if they take too long.
    pub(crate) async fn take_turn(&self) -> Result<ConfigChangeTurn, Status> {
        timeout(TURN_TIMEOUT, Arc::clone(&self.changes).lock_owned()).await.map_err(|_| {
            Status::unavailable("another configuration change is being validated; try again")
        })
    }

    /// Waits for permission to run a validation.
    ///
    /// # Errors
    ///
    /// Fails if another validation takes too long.
    pub(crate) async fn acquire(&self) -> Result<ConfigValidationPermit, Status> {
        match timeout(ACQUIRE_TIMEOUT, Arc::clone(&self.validations).acquire_owned()).await {
            Ok(Ok(permit)) => Ok(ConfigValidationPermit(permit)),
            _ => Err(Status::unavailable(
                "another configuration change is being validated; try again",
            )),
        }
    }
}

impl ConfigValidationPermit {
    /// Runs the work to completion on a new thread, even if the caller stops waiting.
    ///
    /// # Errors
    ///
    /// Fails if the thread cannot start or panics.
    pub(crate) async fn run<T: Send + 'static>(
        self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Status> {
        let (done, answer) = oneshot::channel();
        let thread = thread::Builder::new().name("check".into()).spawn(move || {
            let found = work();
            drop(self.0);
            drop(done.send(found));
        });
        thread.map_err(|error| {
            Status::resource_exhausted(format!(
                "cannot start a thread to validate the configuration: {error}"
            ))
        })?;
        answer.await.map_err(|_| {
            Status::internal(
                "configuration validation failed unexpectedly; see the node's log for the cause",
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn concurrent_validation_waits_or_times_out_without_blocking() {
        let limiter = ConfigValidationLimiter::default();
        let (resume, wait) = mpsc::channel::<()>();
        let first = tokio::spawn(
            limiter
                .acquire()
                .await
                .expect("a permit is available")
                .run(move || wait.recv().is_ok()),
        );
        // The first validation is still blocked, so a second one must be refused. The test runtime
        // is single-threaded, so reaching this line also shows that validation has its own thread.
        let refused = limiter
            .acquire()
            .await
            .err()
            .expect("a second validation times out waiting for the permit");
        assert!(refused.message().contains("is being validated"), "{refused}");
        let (second, ()) = tokio::join!(limiter.acquire(), async {
            resume.send(()).expect("the first validation is still waiting")
        });
        assert!(
            first
                .await
                .expect("the validation task does not panic")
                .expect("the operation completes")
        );
        assert_eq!(
            second
                .expect("the second validation gets the permit")
                .run(|| 7)
                .await
                .expect("the operation completes"),
            7
        );
    }

    #[tokio::test]
    async fn panicking_validation_releases_its_permit() {
        let limiter = ConfigValidationLimiter::default();
        let broken = limiter
            .acquire()
            .await
            .expect("a permit is available")
            .run(|| panic!("deliberate panic for this test"))
            .await;
        assert_eq!(broken.expect_err("the failure is reported").code(), tonic::Code::Internal);
        limiter.acquire().await.expect("the permit is released after a panic");
    }
}
