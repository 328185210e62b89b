//! The configuration, counters, errors and membership changes of a `RaftHost`, which drives the
//! Raft groups of one thread.

/// The limits and timeouts of a [`crate::RaftHost`]. Times are counted in calls to
/// [`crate::RaftHost::tick`], nominally 20 ms apart.
#[derive(Debug, Clone)]
pub struct RaftHostConfig {
    /// This node's ID, starting at 1.
    pub node: u64,
    /// The index of this `RaftHost` among those of the node, starting at 0.
    pub host: u32,
    /// The number of `RaftHost` instances over which the node spreads its shards. A shard runs on
    /// the one with index `shard % hosts`.
    pub hosts: u32,
    /// Election timeout: the ticks of silence after which a leader is presumed lost.
    pub election_ticks: usize,
    /// The difference in ticks between the election timeouts of successive voters in a group, so
    /// that they do not campaign simultaneously.
    pub election_spread_ticks: usize,
    /// The interval in ticks between a leader's Raft heartbeats.
    pub heartbeat_ticks: usize,
    /// The interval in ticks between the node-to-node heartbeats that replace them while a shard is
    /// idle. An idle node wakes up for each one that it sends or receives.
    pub host_heartbeat_ticks: u64,
    /// The ticks without any finished write after which the disk counts as stalled.
    pub disk_stall_ticks: u64,
    /// The number of idle ticks after which a shard may quiesce, meaning stop ticking and sending
    /// Raft heartbeats.
    pub quiesce_after_ticks: u64,
    /// The interval in ticks at which the leader of a quiesced (idle) shard pings its followers.
    pub quiesced_ping_ticks: u64,
    /// The maximum number of quiesced (idle) shards that resume ticking per tick, so that a node
    /// failure does not start all elections at once.
    pub wakes_per_tick_max: usize,
    /// Maximum uncommitted proposals per group.
    pub proposals_in_flight_max: u64,
    /// Maximum bytes of uncommitted proposals per group.
    pub uncommitted_bytes_max: u64,
    /// Maximum bytes of entries in one append message.
    pub append_bytes_max: u64,
    /// Maximum append messages in flight to one follower.
    pub appends_in_flight_max: usize,
    /// Maximum bytes of entries applied before other work gets a turn.
    pub apply_bytes_max: u64,
    /// Maximum pending reads per group.
    pub reads_open_max: usize,
    /// Number of applied entries that triggers a snapshot.
    pub snapshot_entries: u64,
    /// Bytes of applied entries that trigger a snapshot.
    pub snapshot_bytes: usize,
    /// The number of log entries before a snapshot that compaction keeps, so that slightly lagging
    /// followers need no snapshot. Their total size is limited to `snapshot_bytes`.
    pub entries_kept: u64,
    /// Maximum bytes of entries that a leader retains for followers that are catching up after a
    /// snapshot.
    pub catch_up_bytes_max: usize,
    /// The number of bytes of a snapshot that are written to disk per tick. Writing in chunks keeps
    /// a large snapshot from delaying Raft log writes.
    pub snapshot_chunk_bytes: usize,
}

impl RaftHostConfig {
    /// Returns the default settings for a node.
    pub fn new(node: u64) -> Self {
        Self {
            node,
            host: 0,
            hosts: 1,
            election_ticks: 15,
            election_spread_ticks: 2,
            heartbeat_ticks: 3,
            host_heartbeat_ticks: 5,
            disk_stall_ticks: 100,
            quiesce_after_ticks: 50,
            quiesced_ping_ticks: 48,
            wakes_per_tick_max: 64,
            proposals_in_flight_max: 8192,
            uncommitted_bytes_max: 32 << 20,
            append_bytes_max: 512 << 10,
            appends_in_flight_max: 128,
            apply_bytes_max: 4 << 20,
            reads_open_max: 8192,
            snapshot_entries: 50_000,
            snapshot_bytes: 32 << 20,
            entries_kept: 5_000,
            catch_up_bytes_max: 128 << 20,
            snapshot_chunk_bytes: 512 << 10,
        }
    }
}

/// The cumulative counters of a `RaftHost`, for metrics.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct RaftHostCounters {
    /// Entries applied to state machines.
    pub applied: u64,
    /// Messages to peers.
    pub messages_out: u64,
    /// Peer messages that were invalid or addressed to a shard that has no replica on this
    /// `RaftHost`.
    pub invalid_messages: u64,
    /// Snapshots taken for log compaction.
    pub snapshots_taken: u64,
    /// The number of snapshot steps performed. Each snapshot is serialized and written to disk in
    /// short steps, at most one per tick.
    pub snapshot_slices: u64,
    /// Snapshots made for followers.
    pub snapshots_offered: u64,
    /// Snapshots received and restored.
    pub snapshots_restored: u64,
    /// Snapshots not sent because they exceed [`crate::SNAPSHOT_BYTES_MAX`].
    pub snapshots_too_large: u64,
    /// The number of times that an idle shard stopped ticking and sending Raft heartbeats
    /// (quiesced).
    pub quiesces: u64,
    /// The number of times that a quiesced (idle) shard resumed ticking because another node
    /// stopped sending heartbeats.
    pub wakes_by_silence: u64,
    /// The number of node-to-node heartbeats sent, which replace the Raft heartbeats of idle
    /// shards. A heartbeat sent to three nodes counts as three.
    pub host_heartbeats: u64,
}

/// The reason why a proposal or read was rejected. A rejected request has no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// This replica is not the leader.
    #[error("this node is not the leader of the shard")]
    NotLeader {
        /// The leader's node ID, if known.
        hint: Option<u64>,
    },
    /// A limit was reached or a leadership transfer is in progress. Retry shortly.
    #[error("the shard (Raft group) is too busy to accept the request; try again")]
    Busy,
    /// This `RaftHost` has no replica of the shard.
    #[error("this node has no replica of the shard")]
    UnknownShard,
    /// The membership change would leave the group without voters, or the leader without a vote.
    #[error(
        "invalid membership change: the shard needs at least one voter, and its leader must remain a voter"
    )]
    InvalidMembership,
}

/// One step of a Raft membership change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MembershipChange {
    /// Makes the node a learner, which receives the log but does not vote.
    AddLearner(u64),
    /// Makes the node a voter.
    AddVoter(u64),
    /// Removes the node from the group.
    Remove(u64),
}
