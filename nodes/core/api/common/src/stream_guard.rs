//! Ends a response stream when the session or the API token that opened it has ended.

use std::{pin::Pin, sync::Arc, time::Duration};

use auth::{AuthenticatedUser, Authenticator};
use futures::{Stream, StreamExt as _, stream};
use node::monotonic_clock::now_us;
use tokio::time::timeout;
use tonic::{Request, Status};

/// How often an idle stream checks its session.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

type ResponseStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

/// The user or the API token of a request, if it has one. `SessionAuthLayer` attaches it to the request, and
/// every handler whose stream can stay open must apply it.
#[derive(Clone, Default)]
pub struct StreamGuard(Option<(Authenticator, Arc<AuthenticatedUser>)>);

impl StreamGuard {
    pub(crate) const fn new(authenticator: Authenticator, user: Arc<AuthenticatedUser>) -> Self {
        Self(Some((authenticator, user)))
    }

    /// Returns the guard for the credential of a request.
    pub fn of<T>(request: &Request<T>) -> Self {
        request.extensions().get::<Self>().cloned().unwrap_or_default()
    }

    /// Returns a stream that checks the session before each message, and fails once it has ended.
    pub fn apply<T: Send + 'static>(self, messages: ResponseStream<T>) -> ResponseStream<T> {
        let Some((authenticator, user)) = self.0 else { return messages };
        Box::pin(stream::unfold(Some((authenticator, user, messages)), |state| async move {
            let (authenticator, user, mut messages) = state?;
            loop {
                let next = timeout(CHECK_INTERVAL, messages.next()).await;
                if let Err(status) = authenticator.reload(&user, now_us() / 1_000) {
                    return Some((Err(status), None));
                }
                if let Ok(message) = next {
                    return Some((message?, Some((authenticator, user, messages))));
                }
            }
        }))
    }
}
