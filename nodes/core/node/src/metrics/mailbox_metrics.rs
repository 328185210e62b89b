//! Metrics about the e-mails of inboxes.

use prometheus_client::{
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

/// What can become of a received e-mail, and of an attempt to send one.
const OUTCOMES: [&str; 8] =
    ["imported", "automatic", "bounce", "duplicate", "sent", "deferred", "failed", "unknown"];

/// The outcomes of the e-mails of all inboxes.
#[derive(Debug, Clone, Default)]
pub struct MailboxMetrics {
    emails: Family<[(&'static str, &'static str); 1], Counter>,
}

impl MailboxMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register(
            "inbox_emails",
            "E-mails that inboxes have received, and their attempts to send replies, by `outcome`",
            self.emails.clone(),
        );
        OUTCOMES.into_iter().for_each(|outcome| self.count(outcome, 0));
    }

    /// Counts e-mails with an outcome.
    pub fn count(&self, outcome: &str, emails: u32) {
        if let Some(outcome) = OUTCOMES.into_iter().find(|known| *known == outcome) {
            self.emails.get_or_create_owned(&[("outcome", outcome)]).inc_by(emails.into());
        }
    }
}
