//! Stops a statement whose caller has given up, with the protocol's `CancelRequest`.
//!
//! The server also notices a closed connection, but only at its next check, up to a second later.
//! The pool has given the connection's place to another statement by then, so a client that keeps
//! abandoning reports could run any number of them at once.

use std::{sync::Arc, time::Duration};

use tokio::{runtime::Handle, time::timeout};
use tokio_postgres::{CancelToken, NoTls};

use super::{socket::Address, tls::TlsHandshake};

/// After this time, the server has noticed the closed connection, or it is unreachable.
const SEND_TIMEOUT: Duration = Duration::from_secs(2);

/// A session, and the way to its server.
pub(super) struct CancelTarget {
    pub(super) token: CancelToken,
    /// A name can stand for several servers, and a cancel request must reach this one.
    pub(super) address: Address,
    /// `None` if the session is not encrypted.
    pub(super) tls: Option<TlsHandshake>,
}

/// Sends a cancel request when it is dropped.
pub(crate) struct CancelOnDrop(Option<Arc<CancelTarget>>);

impl CancelOnDrop {
    pub(super) fn new(target: &Arc<CancelTarget>) -> Self {
        Self(Some(Arc::clone(target)))
    }

    /// Notes that the statement has ended.
    pub(crate) fn disarm(mut self) {
        self.0 = None;
    }
}

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        if let Some(target) = self.0.take()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(timeout(SEND_TIMEOUT, async move { target.send().await }));
        }
    }
}

impl CancelTarget {
    /// A failure is harmless, because the connection is closed too.
    async fn send(&self) {
        let Ok(socket) = self.address.connect().await else { return };
        let sent = match self.tls.clone() {
            Some(tls) => self.token.cancel_query_raw(socket, tls).await,
            None => self.token.cancel_query_raw(socket, NoTls).await,
        };
        if let Err(error) = sent {
            tracing::debug!(%error, "cannot send a cancel request to PostgreSQL");
        }
    }
}
