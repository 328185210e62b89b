//! Metrics about e-mail delivery attempts. Labels give the outcome and never a recipient.

use prometheus_client::{
    metrics::{counter::Counter, gauge::Gauge},
    registry::Registry,
};
use proto::v1::MailState;

use super::LabelledCounters;

/// The e-mail attempt counts and the number of unsent reports.
#[derive(Debug, Clone, Default)]
pub struct EmailMetrics {
    attempts: LabelledCounters,
    reports_unsent: Gauge,
}

impl EmailMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register(
            "mails",
            "Attempts to e-mail a voicemail or a scheduled report. The `outcome` label of an e-mail attempt is \
             `sent`, `later` (temporary failure) or `refused` (permanent failure)",
            self.attempts.clone(),
        );
        registry.register(
            "reports_unsent",
            "Recipients whose latest scheduled report could not be sent. Only the cluster's coordinating node (the \
             Raft leader of shard 0) reports this metric. Run `cordctl report list` to see why a report was not sent",
            self.reports_unsent.clone(),
        );

        // A series that starts at zero lets a query see its first increase.
        for state in [MailState::Sent, MailState::Waiting, MailState::Refused] {
            self.attempts_in(state);
        }
    }

    /// Records a finished delivery attempt.
    pub fn count(&self, state: MailState) {
        self.attempts_in(state).inc();
    }

    fn attempts_in(&self, state: MailState) -> Counter {
        let outcome = if state == MailState::Waiting { "later" } else { state.word() };
        self.attempts.get_or_create_owned(&[("outcome", outcome)])
    }

    /// Sets the number of recipients whose latest report could not be sent.
    pub fn reports_unsent(&self, count: i64) {
        self.reports_unsent.set(count);
    }
}
