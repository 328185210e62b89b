//! Hashes and verifies login passwords with Argon2id (RFC 9106) on blocking threads. Only a few
//! hashes run at once, so that a flood of logins cannot take the node's cores or memory.

use std::sync::Arc;

use argon2::{
    Algorithm, Argon2, Params, PasswordHash, PasswordHasher as _, PasswordVerifier as _, Version,
};
use config::limits::PASSWORD_CHARS_MAX;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::Status;
use unicode_normalization::UnicodeNormalization as _;

/// Minimum length of a new login password, in characters.
const PASSWORD_CHARS_MIN: usize = 8;
/// The cost that the OWASP Password Storage Cheat Sheet recommends: 19 MiB, two passes, one lane.
const MEMORY_KIB: u32 = 19 * 1024;
const PASSES: u32 = 2;
const LANES: u32 = 1;
const SALT_BYTES: usize = 16;
/// Maximum number of hashes that a node computes at once.
const RUNNING_MAX: usize = 2;
/// Maximum number of password checks of one purpose that are running or waiting on a node.
const ADMITTED_MAX: usize = 128;

/// Why a password is hashed.
#[derive(Clone, Copy)]
pub(crate) enum HashPurpose {
    /// A login. Desk servers queue these by tenant, and send only a few at a time.
    Login,
    /// A change of a password. Changes have their own queue and run one at a time, so that a tenant
    /// which resets all its passwords cannot hold up the logins of others.
    Change,
}

/// Limits the password hashing of one node. Clones share the limits.
#[derive(Clone)]
pub(crate) struct PasswordHashPool {
    admitted_logins: Arc<Semaphore>,
    admitted_changes: Arc<Semaphore>,
    running_changes: Arc<Semaphore>,
    running: Arc<Semaphore>,
}

/// The permission to compute one hash now.
pub(crate) struct HashPermit(Vec<OwnedSemaphorePermit>);

impl Default for PasswordHashPool {
    fn default() -> Self {
        let semaphore = |permits| Arc::new(Semaphore::new(permits));
        Self {
            admitted_logins: semaphore(ADMITTED_MAX),
            admitted_changes: semaphore(ADMITTED_MAX),
            running_changes: semaphore(1),
            running: semaphore(RUNNING_MAX),
        }
    }
}

impl PasswordHashPool {
    /// Waits until a hash may be computed. If the queue is full, the status makes a desk server try
    /// another node.
    pub(crate) async fn acquire(&self, purpose: HashPurpose) -> Result<HashPermit, Status> {
        let (admitted, own_limit) = match purpose {
            HashPurpose::Login => (&self.admitted_logins, None),
            HashPurpose::Change => (&self.admitted_changes, Some(&self.running_changes)),
        };
        let place = Arc::clone(admitted).try_acquire_owned().map_err(|_| {
            Status::unavailable("this node is checking too many passwords; try again")
        })?;

        let mut permits = vec![place];
        for limit in own_limit.into_iter().chain([&self.running]) {
            permits.push(Arc::clone(limit).acquire_owned().await.map_err(|_| hashing_failed())?);
        }
        Ok(HashPermit(permits))
    }
}

impl HashPermit {
    /// Hashes a password with a random salt, and returns a PHC string.
    pub(crate) async fn hash(self, password: &str) -> Result<String, Status> {
        let mut salt = [0; SALT_BYTES];
        getrandom::fill(&mut salt)
            .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
        let password = normalize(password);
        self.run(move || hash_with_salt(&password, &salt)).await?.ok_or_else(hashing_failed)
    }

    /// Returns whether the password matches the hash. Without a hash, it returns false after the
    /// same amount of work.
    pub(crate) async fn verify(self, hash: Option<String>, password: &str) -> Result<bool, Status> {
        let password = normalize(password);
        let stored = hash.and_then(|hash| PasswordHash::new(&hash).ok());
        self.run(move || match stored {
            // The stored hash supplies the algorithm and its parameters.
            Some(stored) => Argon2::default().verify_password(password.as_bytes(), &stored).is_ok(),
            None => {
                std::hint::black_box(hash_with_salt(&password, &[0; SALT_BYTES]));
                false
            }
        })
        .await
    }

    async fn run<T: Send + 'static>(
        self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Status> {
        // The thread owns the permits, because it continues even if the client disconnects.
        let Self(permits) = self;
        let task = tokio::task::spawn_blocking(move || {
            let _permits = permits;
            work()
        });
        task.await.map_err(|_| hashing_failed())
    }
}

/// Checks the length of a new login password.
pub(crate) fn validate_new_password(password: &str) -> Result<(), Status> {
    let length = password.chars().take(PASSWORD_CHARS_MAX + 1).count();
    if (PASSWORD_CHARS_MIN..=PASSWORD_CHARS_MAX).contains(&length) {
        return Ok(());
    }
    Err(Status::invalid_argument(format!(
        "a login password must have {PASSWORD_CHARS_MIN} to {PASSWORD_CHARS_MAX} characters"
    )))
}

/// Applies NFKC, so that a password matches however a keyboard composes its letters (NIST SP
/// 800-63B). An overlong password is cut off at a length that no valid one has.
fn normalize(password: &str) -> String {
    password.chars().take(PASSWORD_CHARS_MAX + 1).nfkc().collect()
}

fn hash_with_salt(password: &str, salt: &[u8]) -> Option<String> {
    let params = Params::new(MEMORY_KIB, PASSES, LANES, None).ok()?;
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
    Some(argon2.hash_password_with_salt(password.as_bytes(), salt).ok()?.to_string())
}

fn hashing_failed() -> Status {
    Status::internal("cannot hash the password; try again")
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Poll, Waker};

    use super::*;

    #[tokio::test]
    async fn hash_is_salted_argon2id_and_matches_any_composition_of_its_password() {
        let pool = PasswordHashPool::default();
        let permit = async || pool.acquire(HashPurpose::Login).await.expect("the queue has room");
        let hash = permit().await.hash("gr\u{fc}ne Wiese").await.expect("the password is hashed");
        assert!(hash.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{hash}");
        assert_ne!(permit().await.hash("gr\u{fc}ne Wiese").await.ok(), Some(hash.clone()));
        for (password, matches) in [("gru\u{308}ne Wiese", true), ("grune Wiese", false)] {
            assert_eq!(
                permit().await.verify(Some(hash.clone()), password).await.ok(),
                Some(matches)
            );
        }
        assert_eq!(
            permit().await.verify(Some("damaged".into()), "damaged").await.ok(),
            Some(false)
        );
    }

    /// Starts 1,000 requests for a permit, and returns those that were granted and those that wait.
    fn flood(
        pool: &PasswordHashPool,
        purpose: HashPurpose,
    ) -> (Vec<HashPermit>, Vec<impl Future<Output = Result<HashPermit, Status>>>) {
        let (mut running, mut waiting) = (Vec::new(), Vec::new());
        for _ in 0..1_000 {
            let mut request = Box::pin(pool.acquire(purpose));
            match request.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                Poll::Ready(permit) => running.extend(permit.ok()),
                Poll::Pending => waiting.push(request),
            }
        }
        (running, waiting)
    }

    #[test]
    fn full_queue_refuses_until_a_place_is_free() {
        let pool = PasswordHashPool::default();
        let (running, mut waiting) = flood(&pool, HashPurpose::Login);
        assert_eq!((running.len(), waiting.len()), (RUNNING_MAX, ADMITTED_MAX - RUNNING_MAX));
        waiting.pop();
        assert_eq!(flood(&pool, HashPurpose::Login).1.len(), 1);
    }

    #[test]
    fn password_changes_leave_room_for_logins() {
        let pool = PasswordHashPool::default();
        let changes = flood(&pool, HashPurpose::Change);
        let logins = flood(&pool, HashPurpose::Login);
        assert_eq!((changes.0.len(), logins.0.len(), logins.1.len()), (1, 1, ADMITTED_MAX - 1));
    }

    #[test]
    fn length_is_counted_in_characters() {
        let valid = [7, 8, 128, 129].map(|count| validate_new_password(&"ж".repeat(count)).is_ok());
        assert_eq!(valid, [false, true, true, false]);
    }
}
