//! Stops a statement whose caller has given up, with the protocol's `CancelRequest`.
//!
//! The server also notices a closed connection, but only at its next check, up to a second later.
//! The pool has given the connection's place to another statement by then, so a client that keeps
//! abandoning reports could run any number of them at once.

use std::{sync::Arc, time::Duration};

use tokio::{runtime::Handle, time::timeout};
use tokio_postgres::CancelToken;

use super::{open_socket, tls::TlsHandshake};

/// After this time, the server has noticed the closed connection, or it is unreachable.
const SEND_TIMEOUT: Duration = Duration::from_secs(2);

/// A session, and the way to its server.
pub(super) struct CancelTarget {
    pub(super) token: CancelToken,
    /// An IP address, or the folder of a Unix socket.
    pub(super) address: String,
    pub(super) port: u16,
    pub(super) tls: TlsHandshake,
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
        let Ok(socket) = open_socket(&self.address, self.port).await else { return };
        if let Err(error) = self.token.cancel_query_raw(socket, self.tls.clone()).await {
            tracing::debug!(%error, "cannot send a cancel request to PostgreSQL");
        }
    }
}
