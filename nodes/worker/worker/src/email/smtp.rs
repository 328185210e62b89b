//! Delivers an e-mail to an SMTP server. Only a permanent rejection of the recipient or the message
//! is final; all other failures are temporary.

use std::time::Duration;

use lettre::{
    Address, Message,
    transport::smtp::{
        client::{AsyncSmtpConnection, Certificate, CertificateStore, TlsParameters},
        commands::Mail,
        extension::ClientId,
    },
};
use proto::v1::TaskFailure;

use super::{
    SmtpTlsMode,
    smtp_auth::{SmtpLogin, SmtpTokenSource},
    smtp_rejections::{delivery_failure, setup_failure},
};

/// Timeout for connecting to the SMTP server.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

/// The address, sender and credentials for an SMTP server.
pub(super) struct SmtpServer {
    pub(super) address: (String, u16),
    pub(super) from: Address,
    pub(super) tls: SmtpTlsMode,
    /// The trusted CA certificates in PEM format.
    pub(super) roots: Option<Vec<u8>>,
    pub(super) login: Option<SmtpLogin>,
}

impl SmtpServer {
    pub(super) async fn deliver(
        &self,
        email: &Message,
        tokens: &SmtpTokenSource,
    ) -> Result<(), TaskFailure> {
        let mut connection = self.open_session(tokens).await.map_err(setup_failure)?;
        let sent = connection.send(email.envelope(), &email.formatted()).await;
        sent.map_err(|error| delivery_failure(&error))?;
        // The server has accepted the e-mail, so an error on QUIT does not matter.
        let _ = connection.quit().await;
        Ok(())
    }

    /// Connects, logs in and tests the sender address.
    pub(super) async fn open_session(
        &self,
        tokens: &SmtpTokenSource,
    ) -> Result<AsyncSmtpConnection, String> {
        let mut connection = self.connect().await?;
        if let Some(login) = &self.login {
            login.authenticate(&mut connection, tokens).await?;
        }

        // Test the sender address with a separate `MAIL FROM` command, because its rejection here
        // cannot concern the recipient or the message, whatever the reply says.
        let rejected = |what: &'static str| {
            move |error| format!("the SMTP server did not accept {what}: {error}")
        };
        let sender = Mail::new(Some(self.from.clone()), Vec::new());
        connection.command(sender).await.map_err(rejected("the sender (--mail-from)"))?;
        connection.command("RSET\r\n").await.map_err(rejected("the RSET command"))?;
        Ok(connection)
    }

    async fn connect(&self) -> Result<AsyncSmtpConnection, String> {
        let describe = |what: &'static str| move |error| format!("{what}: {error}");
        let hello = ClientId::Domain(self.from.domain().to_owned());
        let tls =
            match self.tls {
                SmtpTlsMode::None => None,
                SmtpTlsMode::Starttls | SmtpTlsMode::Tls => Some(self.tls_parameters().map_err(
                    describe("cannot set up TLS for the SMTP server (check --mail-roots)"),
                )?),
            };
        let address = (self.address.0.as_str(), self.address.1);
        let implicit_tls = tls.clone().filter(|_| self.tls == SmtpTlsMode::Tls);
        let connection = AsyncSmtpConnection::connect_tokio1(
            address,
            Some(CONNECT_TIMEOUT),
            &hello,
            implicit_tls,
            None,
        )
        .await;
        let mut connection = connection.map_err(describe("cannot connect to the SMTP server"))?;
        if let Some(tls) = tls.filter(|_| self.tls == SmtpTlsMode::Starttls) {
            connection
                .starttls(tls, &hello)
                .await
                .map_err(describe("STARTTLS with the SMTP server failed"))?;
        }
        Ok(connection)
    }

    fn tls_parameters(&self) -> Result<TlsParameters, lettre::transport::smtp::Error> {
        let tls = TlsParameters::builder(self.address.0.clone());
        match &self.roots {
            Some(roots) => tls
                .certificate_store(CertificateStore::None)
                .add_root_certificate(Certificate::from_pem(roots)?)
                .build(),
            None => tls.build(),
        }
    }
}
