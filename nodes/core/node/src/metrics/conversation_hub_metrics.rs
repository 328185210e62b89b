//! Metrics about the messages of conversations. The leader of a tenant's shard reports them.

use prometheus_client::{
    metrics::{counter::Counter, family::Family, gauge::Gauge, histogram::Histogram},
    registry::{Registry, Unit},
};
use proto::v1::ConversationUpdateKind;

/// Histogram bucket bounds in seconds.
const BUCKETS: [f64; 9] = [0.01, 0.025, 0.05, 0.1, 0.2, 0.5, 1.0, 2.5, 10.0];

/// The throughput, the latency and the readers of this node's conversation hubs.
#[derive(Debug, Clone)]
pub struct ConversationHubMetrics {
    messages: Family<[(&'static str, &'static str); 1], Counter>,
    /// The time from a message's arrival until it is stored.
    pub store_duration: Histogram,
    /// Failed attempts to store or fetch new messages.
    pub failed_batches: Counter,
    /// Conversations that a long poll had to read from the database.
    pub cache_misses: Counter,
    long_polls: Gauge,
}

/// Counts a long poll as open until it is dropped.
pub struct OpenLongPoll<'a>(&'a Gauge);

impl Default for ConversationHubMetrics {
    fn default() -> Self {
        Self {
            messages: Family::default(),
            store_duration: Histogram::new(BUCKETS),
            failed_batches: Counter::default(),
            cache_misses: Counter::default(),
            long_polls: Gauge::default(),
        }
    }
}

impl ConversationHubMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        let help = "Stored messages of chat, SMS, e-mail and API inboxes. The `kind` is `customer`, \
                    `reply`, or `other` for notes, ratings and automatic messages";
        registry.register("conversation_messages", help, self.messages.clone());
        let help = "Time from the arrival of a message at the leader of its tenant until it is stored \
                    and acknowledged. Inbound e-mails and text messages do not count";
        let duration = self.store_duration.clone();
        registry.register_with_unit("conversation_store", help, Unit::Seconds, duration);
        let help = "Attempts to store or fetch new messages that failed, because the history \
                    database, the recording store, the workers or the shard were unavailable";
        registry.register("conversation_store_failures", help, self.failed_batches.clone());
        let help = "Conversations that a long poll had to read from the history database";
        registry.register("conversation_cache_misses", help, self.cache_misses.clone());
        let help = "Open long polls of agents, supervisors and chat visitors";
        registry.register("conversation_long_polls", help, self.long_polls.clone());

        // A series that starts at zero lets a query see its first increase.
        for kind in ["customer", "reply", "other"] {
            self.messages.get_or_create_owned(&[("kind", kind)]);
        }
    }

    /// Counts a stored message.
    pub fn count_message(&self, kind: ConversationUpdateKind) {
        let kind = match kind {
            ConversationUpdateKind::CustomerMessage => "customer",
            ConversationUpdateKind::Reply | ConversationUpdateKind::Started => "reply",
            ConversationUpdateKind::CustomerLeft
            | ConversationUpdateKind::ReplyFailed
            | ConversationUpdateKind::Reopened
            | ConversationUpdateKind::Other => "other",
            ConversationUpdateKind::Erased | ConversationUpdateKind::Unspecified => return,
        };
        self.messages.get_or_create_owned(&[("kind", kind)]).inc();
    }

    /// Counts a long poll as open until the result is dropped.
    pub fn count_long_poll(&self) -> OpenLongPoll<'_> {
        self.long_polls.inc();
        OpenLongPoll(&self.long_polls)
    }
}

impl Drop for OpenLongPoll<'_> {
    fn drop(&mut self) {
        self.0.dec();
    }
}
