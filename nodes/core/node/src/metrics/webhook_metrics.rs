//! Metrics about webhook deliveries. Labels name the webhook and never its URL.

use api_types::TenantName;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};
use proto::v1::{WebhookAttemptCounts, WebhookStatus};

use super::gauge_value;

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct WebhookLabel {
    tenant_name: String,
    webhook: String,
}

/// The delivery attempts of all webhooks, and the backlog of each.
#[derive(Debug, Clone, Default)]
pub struct WebhookMetrics {
    attempts: Family<[(&'static str, &'static str); 1], Counter>,
    backlog: Family<WebhookLabel, Gauge>,
    delay: Family<WebhookLabel, Gauge>,
}

impl WebhookMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register(
            "webhook_attempts",
            "Attempts to deliver a webhook event. The `outcome` label is `succeeded` or `failed`",
            self.attempts.clone(),
        );
        registry.register(
            "webhook_backlog",
            "Events that a webhook has yet to receive. Only the leader of shard 0 reports this metric",
            self.backlog.clone(),
        );
        registry.register(
            "webhook_delay_seconds",
            "How long the oldest event in a webhook's backlog has waited. Only the leader of shard 0 \
             reports this metric",
            self.delay.clone(),
        );

        // A series that starts at zero lets a query see its first increase.
        self.count(&WebhookAttemptCounts::default());
    }

    /// Records the attempts that a delivery task made.
    pub fn count(&self, attempts: &WebhookAttemptCounts) {
        for (outcome, count) in [("succeeded", attempts.succeeded), ("failed", attempts.failed)] {
            self.attempts.get_or_create_owned(&[("outcome", outcome)]).inc_by(count);
        }
    }

    /// Replaces the gauges with those of these webhooks.
    pub fn set(&self, webhooks: &[WebhookStatus], now_ms: u64) {
        self.backlog.clear();
        self.delay.clear();
        for status in webhooks {
            let tenant_name = TenantName::new(&status.tenant).display_name().to_owned();
            let label = WebhookLabel { tenant_name, webhook: status.name.clone() };
            let oldest_ms = Some(status.oldest_queued_ms).filter(|oldest_ms| *oldest_ms > 0);
            let delay_ms = oldest_ms.map_or(0, |oldest_ms| now_ms.saturating_sub(oldest_ms));
            self.backlog.get_or_create_owned(&label).set(gauge_value(status.backlog));
            self.delay.get_or_create_owned(&label).set(gauge_value(delay_ms / 1_000));
        }
    }
}
