//! The IO that the sans-IO core requests. An actor carries it out in production, and the simulator
//! does so in tests.

use std::collections::BTreeMap;

use cluster::{PeerMessage, RaftWriteBatch};
use proto::v1::{
    ExternalServiceRequest, Outcome, Quarantine, Record, Rejection, RejectionCode, WatchReply,
};

/// Identifies a client's open gRPC Submit stream, on which it sends commands.
pub type SubmitStreamKey = u64;
/// Identifies a gateway's gRPC Watch stream, on which it receives the desired state of its call
/// legs.
pub type WatchStreamKey = u64;
/// Identifies a linearizable read that is waiting for a read index.
pub type ReadIndexToken = u64;

/// The IO that a shard actor must perform after processing a burst of inputs. Each list is in
/// order.
#[derive(Debug, Default)]
pub struct ShardIoEffects {
    /// The batch to pass to the Raft log writer.
    pub write: Option<RaftWriteBatch>,
    /// Raft messages to send, each with the number of the receiving node.
    pub messages: Vec<(u64, PeerMessage)>,
    /// Command outcomes to send on Submit streams.
    pub outcomes: BTreeMap<SubmitStreamKey, Vec<Outcome>>,
    /// Messages to send to gateways on their gRPC Watch streams.
    pub watch: Vec<(WatchStreamKey, WatchReply)>,
    /// Watch streams to close after their messages have been sent.
    pub unwatch: Vec<WatchStreamKey>,
    /// Linearizable reads whose read index is confirmed, so that they can now be answered, each
    /// with its shard.
    pub ready_reads: Vec<(u32, ReadIndexToken)>,
    /// Linearizable reads that failed to get a read index and must not be answered from this node's
    /// state, each with its shard.
    pub failed_reads: Vec<(u32, ReadIndexToken)>,
    /// CDRs and events to store, as (shard, log index, records).
    pub records: Vec<(u32, u64, Vec<Record>)>,
    /// Shards that were restored from a leader's snapshot, each with the snapshot's index. This
    /// node lacks the CDRs and events of the entries that the snapshot covers.
    pub restored: Vec<(u32, u64)>,
    /// Routing requests, HTTP lookups and e-mails to send for the tenants that this node leads,
    /// each with its tenant number.
    pub external_requests: Vec<(u32, ExternalServiceRequest)>,
    /// IVR steps to log because they could not read a variable aloud, each with its tenant number.
    pub speech_errors: Vec<(u32, acd::SpeechError)>,
    /// The tenants that were quarantined because a command panicked, so that an error can be logged.
    pub quarantines: Vec<(u32, Quarantine)>,
    /// The IDs and results of the proposals that were applied to the cluster directory (shard 0).
    pub directory_outcomes: Vec<(u64, Result<(), Rejection>)>,
    /// Whether the replicated cluster directory (shard 0) has changed.
    pub directory_changed: bool,
    /// Shards in which this node has become the leader.
    pub leadership_gained: Vec<u32>,
    /// The gateways whose lease has expired, so that a warning can be logged.
    pub failed_gateways: Vec<String>,
    /// The applied log entries that added, froze or removed a tenant on a shard, as (shard,
    /// tenant).
    pub placement_changes: Vec<(u32, u32)>,
    /// Tenants whose state changed while this node led them, or whose leadership it lost.
    pub changed_tenants: Vec<u32>,
    /// Call commands that this node completed as leader, for tracing.
    pub completed_commands: Vec<CompletedCommand>,
    /// The number of commands applied, for metrics.
    pub commands_applied: u64,
    /// Shards in which this node is now a follower. Snapshots that it was sending as their leader
    /// are obsolete.
    pub follower_shards: Vec<u32>,
    /// Whether `drain` should be called again immediately.
    pub has_more: bool,
}

/// A call-related command whose outcome is known, for the call's trace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CompletedCommand {
    /// The call ID.
    pub call: u64,
    /// The shard that hosts the call's tenant.
    pub shard: u32,
    /// The name of the command.
    pub command: &'static str,
    /// The ID of the sender's trace span for this command, which becomes the parent of this node's
    /// span. 0 stands for the call's root span.
    pub id: u64,
    /// Whether the sender is a node that exports that span itself.
    pub is_parent_exported: bool,
    /// Whether the command shows that another gateway has taken the call over.
    pub is_failover: bool,
    /// When this node received the command, in Unix microseconds.
    pub from_us: u64,
    /// When the command was applied, in Unix microseconds.
    pub until_us: u64,
    /// The rejection code, if the command was rejected.
    pub rejection: Option<RejectionCode>,
    /// Whether the call's trace must be exported, because of a failure or because the gateway
    /// sampled it.
    pub sampled: bool,
}
