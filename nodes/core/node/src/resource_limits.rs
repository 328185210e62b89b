//! Counts the requests and messages that were refused or dropped at each resource limit (see
//! `docs/reference/limits.md`). The limits are enforced elsewhere.

use std::sync::LazyLock;

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

/// A resource limit of a node that clients or peers can cause it to reach.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ResourceLimit {
    /// The messages waiting in a shard actor's mailbox.
    Mailbox,
    /// The limit on replies to a gateway's commands that the gateway has not read yet.
    SubmitReplies,
    /// The limit on instructions, such as to ring an agent, that a gateway has not read yet from
    /// its `Watch` stream.
    WatchOrders,
    /// The limit on queued requests for external work: call routing, IVR HTTP lookups and e-mails.
    ExternalRequestQueue,
    /// The concurrent HTTP lookups of IVR flows.
    ConcurrentLookups,
    /// The uncommitted proposals of a shard.
    ProposalsInFlight,
    /// The Raft messages waiting to be sent to a peer.
    PeerQueue,
    /// The open gRPC streams of CDRs and events.
    RecordStreams,
    /// The open cluster status streams.
    StatusWatchers,
    /// The open streams of live updates to the desk web application.
    DeskStreams,
    /// The limit on live updates that are buffered for a slow client of the web application.
    DeskUpdates,
    /// The concurrent queries for the statistics of one agent or queue.
    PageStatistics,
    /// The messages of a tenant's conversations that wait to be stored.
    PendingMessages,
    /// The open long polls for a tenant's conversations.
    LongPolls,
    /// The rate of failed logins.
    FailedLogins,
    /// The request rate of an API token.
    ApiTokenRequests,
    /// A tenant's share of the stored idempotency keys.
    IdempotencyKeys,
    /// The concurrent TLS handshakes, in total and per address.
    Handshakes,
    /// The connections without a client certificate.
    UnauthenticatedConnections,
    /// The minimum free disk space, below which the oldest CDRs and events are pruned.
    Disk,
    /// The limit on call traces that are waiting to be exported.
    Traces,
}

impl ResourceLimit {
    const ALL: [Self; 21] = [
        Self::Mailbox,
        Self::SubmitReplies,
        Self::WatchOrders,
        Self::ExternalRequestQueue,
        Self::ConcurrentLookups,
        Self::ProposalsInFlight,
        Self::PeerQueue,
        Self::RecordStreams,
        Self::StatusWatchers,
        Self::DeskStreams,
        Self::DeskUpdates,
        Self::PageStatistics,
        Self::PendingMessages,
        Self::LongPolls,
        Self::FailedLogins,
        Self::ApiTokenRequests,
        Self::IdempotencyKeys,
        Self::Handshakes,
        Self::UnauthenticatedConnections,
        Self::Disk,
        Self::Traces,
    ];

    const fn name(self) -> &'static str {
        match self {
            Self::Mailbox => "mailbox",
            Self::SubmitReplies => "submit_replies",
            Self::WatchOrders => "watch_orders",
            Self::ExternalRequestQueue => "asks_waiting",
            Self::ConcurrentLookups => "look_ups_open",
            Self::ProposalsInFlight => "proposals_in_flight",
            Self::PeerQueue => "peer_queue",
            Self::RecordStreams => "record_streams",
            Self::StatusWatchers => "status_watchers",
            Self::DeskStreams => "desks",
            Self::DeskUpdates => "desk_news",
            Self::PageStatistics => "page_statistics",
            Self::PendingMessages => "pending_messages",
            Self::LongPolls => "long_polls",
            Self::FailedLogins => "log_ins",
            Self::ApiTokenRequests => "api_token_requests",
            Self::IdempotencyKeys => "idempotency_keys",
            Self::Handshakes => "handshakes",
            Self::UnauthenticatedConnections => "strangers",
            Self::Disk => "disk",
            Self::Traces => "traces",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct LimitLabel {
    limit: &'static str,
}

/// The counters for all limits. They are global, because limits are reached in many places and
/// describe the whole process.
static REACHED: LazyLock<Family<LimitLabel, Counter>> = LazyLock::new(Family::default);

/// Registers a counter for every limit, starting at 0, so that operators can discover the names.
pub(crate) fn register(registry: &mut Registry) {
    ResourceLimit::ALL.into_iter().for_each(|limit| count(limit, 0));
    let help = "Requests, connections or messages that were rejected or dropped because a resource limit, named in \
                the `limit` label, was reached. For example, `limit=peer_queue` counts Raft messages dropped because \
                the receiving node was too slow";
    registry.register("limit_reached", help, REACHED.clone());
}

/// Counts one request or message that was refused or dropped at a limit.
pub fn reached(limit: ResourceLimit) {
    count(limit, 1);
}

/// Records that a resource limit was reached `more` additional times.
fn count(limit: ResourceLimit, more: u64) {
    REACHED.get_or_create_owned(&LimitLabel { limit: limit.name() }).inc_by(more);
}

/// Sets the metric of how often `limit` was reached to `total`, unless the metric is already
/// higher. This is for components that keep their own count.
pub(crate) fn raise_to(limit: ResourceLimit, total: u64) {
    let counter = REACHED.get_or_create_owned(&LimitLabel { limit: limit.name() });
    counter.inc_by(total.saturating_sub(counter.get()));
}

/// Returns how often a limit has been reached since the process started.
#[must_use]
pub fn times_reached(limit: ResourceLimit) -> u64 {
    REACHED.get_or_create_owned(&LimitLabel { limit: limit.name() }).get()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::NodeMetrics;

    /// Maximum number of lines between an actix `do_send` call, which ignores the mailbox limit,
    /// and the comment that justifies it.
    const COMMENT_LINES_MAX: usize = 6;

    fn find_unjustified_sends(folder: &std::path::Path, found: &mut Vec<String>) {
        for entry in std::fs::read_dir(folder).expect("the source directory is readable") {
            let path = entry.expect("the directory entry is readable").path();
            if path.is_dir() {
                find_unjustified_sends(&path, found);
                continue;
            }
            let text = std::fs::read_to_string(&path).expect("the source file is readable");
            let lines: Vec<&str> = text.lines().collect();
            for (at, _) in
                lines.iter().enumerate().filter(|(_, line)| line.contains(concat!(".do_", "send(")))
            {
                let before = &lines[at.saturating_sub(COMMENT_LINES_MAX)..at];
                if !before.iter().any(|line| line.contains("// Past the mailbox's limit")) {
                    found.push(format!("{}:{}", path.display(), at + 1));
                }
            }
        }
    }

    #[test]
    fn every_unbounded_send_has_a_justifying_comment() {
        let mut found = Vec::new();
        find_unjustified_sends(
            &std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src"),
            &mut found,
        );
        assert!(
            found.is_empty(),
            "use try_send and count the limit, or justify do_send in a comment: {found:?}"
        );
    }

    #[test]
    fn every_limit_is_exported_and_documented() {
        let (text, table) =
            (NodeMetrics::default().text(), include_str!("../../../../docs/reference/limits.md"));
        for limit in ResourceLimit::ALL {
            let label = format!("limit=\"{}\"", limit.name());
            assert!(
                text.contains(&format!("cordboard_node_limit_reached_total{{{label}}}")),
                "{label}: {text}"
            );
            assert!(table.contains(&label), "{label} is not in docs/reference/limits.md");
        }
        let named = table.matches("limit=\"").count() - 1;
        assert!(
            named >= ResourceLimit::ALL.len(),
            "docs/reference/limits.md lists only {named} limits"
        );
    }
}
