//! Renders e-mails and delivers them over SMTP. Each task is one attempt; the cluster schedules the
//! retries.

mod alert_email;
mod password_email;
mod report_email;
mod smtp;
mod smtp_auth;
mod smtp_config;
mod smtp_rejections;
mod translations;
mod voicemail_email;

use std::time::Duration;

use health::{DependencyKind, HealthTracker};
use lettre::{Address, Message};
use proto::v1::{
    AlertEmailTask, PasswordEmailTask, ReportEmailTask, TaskFailure, VoicemailEmailTask,
    task_failure::Reason,
};
use tokio::task::spawn_blocking;

use self::smtp_auth::SmtpTokenSource;
pub use self::smtp_config::{SmtpConfig, SmtpOAuthConfig, SmtpTlsMode};
pub(crate) use self::{
    smtp_auth::xoauth2, smtp_config::MICROSOFT_365_SCOPE, smtp_rejections::concerns_sender,
};
use crate::outbound_http::OutboundHttpClient;

/// The time after which a cancelled delivery shows that the SMTP server does not answer.
const UNANSWERED_THRESHOLD: Duration = Duration::from_secs(10);

/// Sends the e-mails of one worker.
pub(crate) struct Mailer {
    config: SmtpConfig,
    tokens: SmtpTokenSource,
    health: HealthTracker,
}

impl Mailer {
    /// Creates a mailer that requests its OAuth tokens with `http_client`.
    pub(crate) fn new(
        config: SmtpConfig,
        http_client: OutboundHttpClient,
        health: HealthTracker,
    ) -> Self {
        if config.mail_server.is_some() {
            health.declare(DependencyKind::Smtp.single());
        }
        Self { config, tokens: SmtpTokenSource::new(http_client), health }
    }

    pub(crate) const fn is_configured(&self) -> bool {
        self.config.mail_server.is_some()
    }

    /// Sends a voicemail with its recording attached.
    pub(crate) async fn send_voicemail(&self, task: VoicemailEmailTask) -> Result<(), TaskFailure> {
        self.send(move |from| voicemail_email::compose(from, task).map_err(Reason::Permanent)).await
    }

    /// Sends an invitation or a password reset link.
    pub(crate) async fn send_password_link(
        &self,
        task: PasswordEmailTask,
    ) -> Result<(), TaskFailure> {
        self.send(move |from| password_email::compose(from, &task).map_err(Reason::Permanent)).await
    }

    /// Sends the latest events of alerts.
    pub(crate) async fn send_alerts(&self, task: AlertEmailTask) -> Result<(), TaskFailure> {
        self.send(move |from| alert_email::compose(from, &task).map_err(Reason::Permanent)).await
    }

    /// Sends a scheduled report.
    pub(crate) async fn send_report(&self, task: ReportEmailTask) -> Result<(), TaskFailure> {
        self.send(move |from| report_email::compose(from, &task)).await
    }

    /// Logs in and has the sender accepted, but sends no e-mail. Returns what it has done.
    pub(crate) async fn check(&self) -> Result<String, String> {
        let server = self.config.server()?;
        let mut connection = Box::pin(server.open_session(&self.tokens)).await?;
        // The check has passed, so an error on QUIT does not matter.
        let _ = connection.quit().await;

        let (host, port) = &server.address;
        let action = if server.login.is_some() { "logged in" } else { "connected" };
        Ok(format!("{action} to {host}:{port}, which accepts the sender"))
    }

    /// Composes and delivers an e-mail. Composing runs on a blocking thread, so that a large e-mail
    /// does not delay tasks that callers are waiting for.
    async fn send(
        &self,
        compose: impl FnOnce(&Address) -> Result<Message, Reason> + Send + 'static,
    ) -> Result<(), TaskFailure> {
        let server = self.config.server().map_err(smtp_rejections::setup_failure);
        let server = server.inspect_err(|failure| self.record_failure(failure))?;
        let from = server.from.clone();
        let email = spawn_blocking(move || compose(&from)).await;
        let email = email.map_err(|error| Reason::Temporary(error.to_string()))??;

        let timeout_guard =
            self.health.watch_timeout(DependencyKind::Smtp.single(), UNANSWERED_THRESHOLD);
        let delivered = Box::pin(server.deliver(&email, &self.tokens)).await;
        timeout_guard.finish();

        match &delivered {
            Ok(()) => self.health.record_success(DependencyKind::Smtp.single()),
            Err(failure) => self.record_failure(failure),
        }
        delivered
    }

    fn record_failure(&self, failure: &TaskFailure) {
        if self.is_configured() && smtp_rejections::concerns_every_email(failure) {
            self.health.record_failure(DependencyKind::Smtp.single(), &failure.detail);
        }
    }
}
