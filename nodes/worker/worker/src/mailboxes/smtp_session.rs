//! Submits e-mails to an inbox's SMTP server, and tells whether the server may have accepted one.

use std::{error::Error as _, io, net::SocketAddr, time::Duration};

use lettre::{
    Address,
    transport::smtp::{
        Error,
        authentication::{self, DEFAULT_MECHANISMS},
        client::{AsyncSmtpConnection, AsyncTokioStream, Certificate, TlsParameters},
        commands::{Data, Mail, Rcpt},
        extension::{ClientId, Extension, MailParameter},
    },
};
use mail::OutgoingEmail;
use proto::v1::{MailProtocol, MailTlsMode};
use tokio::time::timeout;

use super::{Mailbox, mail_servers::Credentials};
use crate::{
    email::{concerns_sender, xoauth2},
    outbound_http::EgressStream,
};

/// How long the server has for the login, and for the envelope of an e-mail.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);
/// How long it has to receive and accept an e-mail (RFC 5321, section 4.5.3.2.6).
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(600);
const QUIT_TIMEOUT: Duration = Duration::from_secs(2);
/// A shorter ID could be guessed, and would let a stranger report a bounce.
const SERVER_ID_CHARS_MIN: usize = 32;

/// A connection on which the server has accepted the login and the sender.
pub(super) struct SmtpSession(AsyncSmtpConnection);

/// What has become of an e-mail. The reasons may quote the recipient.
pub(super) enum SubmitOutcome {
    /// With the ID that the server has given to it, or an empty text.
    Sent(String),
    /// The server has certainly not accepted it, but may do so later.
    Deferred(String),
    /// The server refuses the inbox rather than this e-mail, with this reply code.
    SenderRefused(u16, String),
    Failed(String),
    /// The connection failed after the e-mail had been sent, at least in part.
    Unknown(String),
}

impl SmtpSession {
    pub(super) async fn open(mailbox: &Mailbox<'_>) -> Result<Self, String> {
        let opening = timeout(COMMAND_TIMEOUT, Box::pin(Self::log_in(mailbox))).await;
        opening.map_err(|_| {
            "the SMTP server did not answer in time; check its port and tls".to_owned()
        })?
    }

    async fn log_in(mailbox: &Mailbox<'_>) -> Result<Self, String> {
        let failed = |what: &'static str| move |error: Error| format!("{what}: {error}");
        let server = mailbox.server(MailProtocol::Smtp);
        let credentials = mailbox.credentials(&server).await?;
        let from: Address = mailbox
            .settings
            .address
            .parse()
            .map_err(|_| "the inbox's address is invalid".to_owned())?;
        let hello = ClientId::Domain(from.domain().to_owned());

        let stream = Box::new(mailbox.connect(&server).await?);
        let connection = AsyncSmtpConnection::connect_with_transport(stream, &hello).await;
        let mut connection =
            connection.map_err(failed("the SMTP server refused the connection"))?;
        if server.tls() == MailTlsMode::Starttls {
            let tls = tls_parameters(&server.host, mailbox.shared.transport.ca_file());
            let tls = tls.map_err(failed("cannot set up TLS for the SMTP server"))?;
            let upgraded = Box::pin(connection.starttls(tls, &hello)).await;
            upgraded.map_err(failed(
                "STARTTLS with the SMTP server failed (check tls and --http-ca-file)",
            ))?;
        }

        let logged_in = match credentials {
            None => Ok(()),
            Some(Credentials::Password(password)) => {
                let credentials = authentication::Credentials::new(server.user, password);
                connection.auth(DEFAULT_MECHANISMS, &credentials).await.map(drop)
            }
            Some(Credentials::Token(token, slot)) => {
                let reply = xoauth2(&mut connection, &server.user, &token).await;
                reply.map(drop).inspect_err(|_| slot.discard(&token))
            }
        };
        logged_in.map_err(failed("the SMTP server refused the login"))?;

        let sender = connection.command(Mail::new(Some(from), Vec::new())).await;
        sender.map_err(failed("the SMTP server refused the inbox's address as the sender"))?;
        connection.command("RSET\r\n").await.map_err(failed("the SMTP server refused RSET"))?;
        Ok(Self(connection))
    }

    /// Submits an e-mail. The session can be used again only if it was sent.
    pub(super) async fn submit(&mut self, email: OutgoingEmail) -> SubmitOutcome {
        let OutgoingEmail { from, to, bytes } = email;
        let mut parameters = Vec::new();
        if !bytes.is_ascii() {
            if !self.0.server_info().supports_feature(Extension::SmtpUtfEight) {
                let reason = "the SMTP server does not support international addresses (SMTPUTF8)";
                return SubmitOutcome::Failed(reason.to_owned());
            }
            parameters.push(MailParameter::SmtpUtfEight);
        }

        let envelope = async {
            self.0.command(Mail::new(Some(from), parameters)).await?;
            // One refused recipient fails the e-mail, so that the agent can correct it and send it whole.
            for recipient in to {
                self.0.command(Rcpt::new(recipient, Vec::new())).await?;
            }
            self.0.command(Data).await
        };
        let timed_out = || "the SMTP server did not answer in time".to_owned();
        match timeout(COMMAND_TIMEOUT, envelope).await {
            Ok(Ok(_)) => {}
            Ok(Err(error)) => return outcome_of(&error, SubmitOutcome::Deferred),
            Err(_) => return SubmitOutcome::Deferred(timed_out()),
        }
        // The library ends the last line itself.
        let message = bytes.strip_suffix(b"\r\n").unwrap_or(&bytes);
        match timeout(MESSAGE_TIMEOUT, self.0.message(message)).await {
            Ok(Ok(reply)) => SubmitOutcome::Sent(server_id(reply.first_line().unwrap_or_default())),
            Ok(Err(error)) => outcome_of(&error, SubmitOutcome::Unknown),
            Err(_) => SubmitOutcome::Unknown(timed_out()),
        }
    }

    /// Returns false if the server has ended the session.
    pub(super) async fn is_alive(&mut self) -> bool {
        matches!(timeout(QUIT_TIMEOUT, self.0.command("RSET\r\n")).await, Ok(Ok(_)))
    }

    pub(super) async fn quit(mut self) {
        // Every outcome is known by now, so a failure does not matter.
        let _ = timeout(QUIT_TIMEOUT, self.0.quit()).await;
    }
}

/// Returns the ID in a reply such as `250 Ok 0100018b2f-…`. Amazon SES makes it the e-mail's `Message-ID`.
fn server_id(reply: &str) -> String {
    let words = reply.split_whitespace().map(|word| word.trim_matches(['<', '>', '[', ']']));
    let mut ids = words.filter(|word| (SERVER_ID_CHARS_MIN..=255).contains(&word.len()));
    ids.next().unwrap_or_default().to_owned()
}

/// Returns the outcome that a reply stands for, or `without_reply` for a failed connection.
fn outcome_of(error: &Error, without_reply: fn(String) -> SubmitOutcome) -> SubmitOutcome {
    let Some(code) = error.status().map(u16::from) else {
        return without_reply(format!("the connection to the SMTP server failed: {error}"));
    };
    let text = error.source().map(ToString::to_string).unwrap_or_default();
    let reason = format!("{code} {}", text.chars().take(400).collect::<String>());
    if error.is_transient() {
        SubmitOutcome::Deferred(reason)
    } else if concerns_sender(code, &text) {
        SubmitOutcome::SenderRefused(code, reason)
    } else {
        SubmitOutcome::Failed(reason)
    }
}

/// Trusts the system's CAs and those in `--http-ca-file`, as the other connections do.
fn tls_parameters(host: &str, ca_file: Option<&[u8]>) -> Result<TlsParameters, Error> {
    let builder = TlsParameters::builder(host.to_owned());
    match ca_file {
        Some(pem) => builder.add_root_certificate(Certificate::from_pem(pem)?).build(),
        None => builder.build(),
    }
}

impl AsyncTokioStream for EgressStream {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
