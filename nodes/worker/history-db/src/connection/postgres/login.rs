//! Logs in to PostgreSQL with or without TLS, in the order that libpq uses for each `sslmode`.

use std::{
    error::Error as _,
    io,
    sync::{Arc, atomic::Ordering},
};

use tokio_postgres::{
    NoTls,
    config::{SslMode as Encryption, SslNegotiation},
};

use super::{
    PostgresConnection,
    cancellation::CancelTarget,
    socket::Address,
    statement_cache::StatementCache,
    tls::{CertificateFiles, TlsHandshake},
    to_error, with_cause,
};
use crate::{
    Error,
    database_url::{PostgresUrl, Server, SslMode},
};

/// The driver has no error kind for a server that declines TLS, only this text.
const TLS_DECLINED: &str = "server does not support TLS";

/// A login at one address of a server.
pub(super) struct Login<'a> {
    pub(super) url: &'a PostgresUrl,
    pub(super) server: &'a Server,
    pub(super) address: &'a Address,
}

/// Fails if a certificate or key that the URL needs cannot be read, and logs the files that are
/// ignored. Each connection reads the files again, but does not repeat these warnings.
pub(crate) fn check_files(url: &PostgresUrl) -> Result<(), Error> {
    let password_file = url.servers.first().and_then(|server| url.password_from_file(server).err());
    let mut ignored = Vec::from_iter(password_file);
    if url.may_use_tls() {
        ignored.extend(CertificateFiles::read(&url.tls)?.ignored);
    }

    for reason in ignored {
        tracing::warn!(reason, "connecting to the history database without one of its files");
    }
    Ok(())
}

impl Login<'_> {
    pub(super) async fn run(&self) -> Result<PostgresConnection, Error> {
        let mode = match self.address {
            Address::Tcp(..) => self.url.tls.mode,
            Address::Unix(_) => SslMode::Disable,
        };
        let starts_with_tls = mode >= SslMode::Prefer;
        let first_error = match self.attempt(starts_with_tls).await? {
            Ok(connection) => return Ok(connection),
            Err(error) => error,
        };

        // A server that is starting or full may accept the next login, which must not cost the
        // session its encryption.
        let class = first_error.code().and_then(|state| state.code().get(..2));
        let is_temporary = matches!(class, Some("53" | "57"));
        if is_temporary || !matches!(mode, SslMode::Allow | SslMode::Prefer) {
            return Err(to_login_error(&first_error));
        }

        match self.attempt(!starts_with_tls).await? {
            Ok(connection) => {
                if starts_with_tls {
                    self.warn_of_fallback(&first_error);
                }
                Ok(connection)
            }
            Err(second_error) => Err(to_error_of_both(&first_error, &second_error)),
        }
    }

    /// The outer error means that no login was attempted, and the inner one that it failed.
    async fn attempt(
        &self,
        uses_tls: bool,
    ) -> Result<Result<PostgresConnection, tokio_postgres::Error>, Error> {
        let mut login = self.url.login.clone();
        login.ssl_mode(if uses_tls { Encryption::Require } else { Encryption::Disable });
        if uses_tls && self.url.tls.is_direct {
            login.ssl_negotiation(SslNegotiation::Direct);
        }
        // `check_files` has reported a password file that is ignored.
        if let Ok(Some(password)) = self.url.password_from_file(self.server) {
            login.password(password);
        }

        let tls = uses_tls.then(|| TlsHandshake::new(&self.url.tls, &self.server.host));
        let tls = tls.transpose()?;
        let socket = self.address.connect().await;
        let socket = socket.map_err(|error| Error::Unavailable(error.to_string()))?;

        let connected = match tls.clone() {
            Some(tls) => Box::pin(login.connect_raw(socket, tls))
                .await
                .map(|(client, driver)| (client, tokio::spawn(driver).abort_handle())),
            None => Box::pin(login.connect_raw(socket, NoTls))
                .await
                .map(|(client, driver)| (client, tokio::spawn(driver).abort_handle())),
        };
        if uses_tls && connected.is_ok() {
            self.server.is_reported_unencrypted.store(false, Ordering::Relaxed);
        }

        Ok(connected.map(|(client, driver)| PostgresConnection {
            cancel_target: Arc::new(CancelTarget {
                token: client.cancel_token(),
                address: self.address.clone(),
                tls,
            }),
            client,
            statements: StatementCache::default(),
            driver,
        }))
    }

    fn warn_of_fallback(&self, tls_error: &tokio_postgres::Error) {
        let reason = with_cause(tls_error);
        // psql would not encrypt this connection either, and it does not leave the machine.
        let is_local = matches!(self.address, Address::Tcp(peer, _) if peer.ip().is_loopback());
        if is_local && reason.ends_with(TLS_DECLINED) {
            return;
        }

        if !self.server.is_reported_unencrypted.swap(true, Ordering::Relaxed) {
            tracing::warn!(
                server = %self.server,
                reason,
                "the connection to the history database is not encrypted; set up TLS and add \
                 sslmode=verify-full to the URL, or add sslmode=disable to accept this"
            );
        }
    }
}

/// Explains why the logins with and without TLS have both failed.
fn to_error_of_both(first: &tokio_postgres::Error, second: &tokio_postgres::Error) -> Error {
    // If the server itself rejected the first attempt, that is the more useful reason.
    if first.code().is_some() {
        return to_login_error(first);
    }

    // A server that requires TLS only says so, which would hide why the handshake failed.
    let first_cause = with_cause(first);
    let adds_cause = first_cause != with_cause(second) && !first_cause.ends_with(TLS_DECLINED);
    match to_login_error(second) {
        Error::Misconfigured(reason) if adds_cause => {
            Error::Misconfigured(format!("{first_cause}; the second attempt failed too: {reason}"))
        }
        error => error,
    }
}

fn to_login_error(error: &tokio_postgres::Error) -> Error {
    let io_error = error.source().and_then(|cause| cause.downcast_ref::<io::Error>());
    // rustls reports a rejected certificate as invalid data.
    let is_network_error = io_error.is_some_and(|io| io.kind() != io::ErrorKind::InvalidData);
    if error.code().is_some() || error.is_closed() || is_network_error {
        return to_error(error);
    }
    Error::Misconfigured(format!("{}; check the database URL", with_cause(error)))
}
