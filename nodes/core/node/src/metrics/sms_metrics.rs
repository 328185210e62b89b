//! Metrics about text messages. Labels name the provider and never a phone number.

use api_types::TenantName;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};
use proto::v1::SmsProviderStatus;

use super::gauge_value;

/// The states that are counted when a message reaches them.
const STATES: [&str; 8] =
    ["sent", "delivered", "undelivered", "failed", "blocked", "unknown", "received", "opt-out"];

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ProviderLabel {
    tenant_name: String,
    provider: String,
}

/// The outcomes of all messages, and the state of each provider.
#[derive(Debug, Clone, Default)]
pub struct SmsMetrics {
    messages: Family<[(&'static str, &'static str); 1], Counter>,
    queued: Family<ProviderLabel, Gauge>,
    ready: Family<ProviderLabel, Gauge>,
    spooled: Family<[(&'static str, String); 1], Gauge>,
}

impl SmsMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register(
            "sms_messages",
            "Text messages that have reached the state in the `state` label",
            self.messages.clone(),
        );
        registry.register(
            "sms_queued",
            "Text messages that wait for a provider. Only the leader of shard 0 reports this metric",
            self.queued.clone(),
        );
        registry.register(
            "sms_provider_ready",
            "1 if an SMS provider accepts messages. Only the leader of shard 0 reports this metric",
            self.ready.clone(),
        );
        registry.register(
            "sms_spooled",
            "Inbound messages and receipts that wait for the history database. Only the leader of shard 0 reports this metric",
            self.spooled.clone(),
        );
        STATES.into_iter().for_each(|state| self.count(state, 0));
    }

    /// Counts messages that have reached a state.
    pub fn count(&self, state: &str, messages: u64) {
        if let Some(state) = STATES.into_iter().find(|known| *known == state) {
            self.messages.get_or_create_owned(&[("state", state)]).inc_by(messages);
        }
    }

    /// Replaces the sizes of the tenants' spools.
    pub fn set_spools(&self, sizes: &[(TenantName, proto::v1::SmsSpoolSize)]) {
        self.spooled.clear();
        for (tenant, size) in sizes {
            let label = [("tenant_name", tenant.display_name().to_owned())];
            self.spooled.get_or_create_owned(&label).set(gauge_value(size.callbacks));
        }
    }

    /// Removes the series of all providers.
    pub fn clear_providers(&self) {
        self.queued.clear();
        self.ready.clear();
    }

    /// Sets the gauges of a provider.
    pub fn set_provider(&self, tenant: TenantName<&str>, status: &SmsProviderStatus) {
        let tenant_name = tenant.display_name().to_owned();
        let label = ProviderLabel { tenant_name, provider: status.name.clone() };
        self.queued.get_or_create_owned(&label).set(gauge_value(status.queued));
        self.ready.get_or_create_owned(&label).set(i64::from(status.state == "ready"));
    }
}
