//! The node's command-line flags, with their help texts and defaults. `docs/reference/processes.md` is
//! generated from them.

use std::{net::SocketAddr, num::ParseIntError, path::PathBuf};

use clap::{Args, Parser, ValueEnum};
use mtls::ClusterTls;
use telemetry::LogFormat;
use tokio::runtime::Handle;

use crate::core::TenantLeaderLimits;

/// Who must be there to found a cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum BootstrapQuorum {
    /// A majority of --peers must be reachable.
    #[default]
    Most,
    /// Every node in --peers must be reachable.
    All,
}

/// Configuration of the role `node`. What is skipped has no flag: nobody but tests has had a reason
/// to change it.
#[derive(Debug, Clone, Args)]
pub struct NodeConfig {
    /// Unique ID of this node: n1, n2, ...
    #[arg(long, env = "CORDBOARD_ID")]
    pub id: String,
    /// Data directory for the Raft log, snapshots, call records and audio files.
    #[arg(long, env = "CORDBOARD_DIR")]
    pub dir: PathBuf,
    /// gRPC addresses of the nodes that bootstrap the cluster, separated by commas. A node that is
    /// not listed in --peers joins the cluster through the listed nodes.
    #[arg(long, env = "CORDBOARD_PEERS", value_name = "ID=HOST:PORT", value_delimiter = ',')]
    pub peers: Vec<String>,
    /// How many of the nodes in --peers must be running to bootstrap a new cluster: most (a
    /// majority) or all. Requiring all peers prevents nodes that have lost their disks from
    /// bootstrapping a second cluster.
    #[arg(
        long = "bootstrap-quorum",
        env = "CORDBOARD_BOOTSTRAP_QUORUM",
        value_name = "QUORUM",
        default_value = "most"
    )]
    pub found_with: BootstrapQuorum,
    /// gRPC addresses of nodes in an existing cluster to join, separated by commas. The flag is
    /// needed only until this node has joined the cluster.
    #[arg(
        long,
        env = "CORDBOARD_JOIN",
        value_name = "HOST:PORT",
        value_delimiter = ',',
        conflicts_with = "peers"
    )]
    pub join: Vec<String>,
    /// Listen address for gRPC. Defaults to this node's address in --peers, or to the address that
    /// the node used when it last ran.
    #[arg(
        long,
        env = "CORDBOARD_GRPC",
        value_name = "HOST:PORT",
        visible_alias = "listen",
        default_value = "",
        hide_default_value = true
    )]
    pub grpc: String,
    /// Address at which other nodes, gateways and clients reach this node. Defaults to this node's
    /// address in --peers, or to the --grpc address.
    #[arg(
        long,
        env = "CORDBOARD_ADVERTISE",
        value_name = "HOST:PORT",
        default_value = "",
        hide_default_value = true
    )]
    pub advertise: String,
    /// Availability zone of this node. The replicas of each shard are spread across zones.
    #[arg(long, env = "CORDBOARD_ZONE", default_value = "", hide_default_value = true)]
    pub zone: String,
    /// Seconds that a node may be down before its shard replicas are rebuilt on another node, if
    /// one is available.
    #[arg(
        long = "replace-after",
        env = "CORDBOARD_REPLACE_AFTER",
        value_name = "SECONDS",
        default_value = "300",
        value_parser = seconds
    )]
    pub replace_after_ms: u64,
    /// Number of shards (Raft groups that hold tenants' calls and agents) to create when
    /// bootstrapping a cluster. An existing cluster ignores this flag.
    #[arg(
        long,
        env = "CORDBOARD_TENANT_SHARDS",
        value_name = "COUNT",
        default_value_t = 1,
        value_parser = clap::value_parser!(u32).range(1..=1024)
    )]
    pub tenant_shards: u32,
    /// Cluster name. Nodes with a different cluster name cannot join.
    #[arg(long, env = "CORDBOARD_CLUSTER", value_name = "NAME", default_value = "cordboard")]
    pub cluster: String,
    /// Listen address for Prometheus metrics (/metrics) and health checks (/health, /ready).
    #[arg(long, env = "CORDBOARD_HTTP", value_name = "HOST:PORT")]
    pub http: Option<SocketAddr>,
    /// OTLP endpoint for traces, such as http://127.0.0.1:4317. If unset, the node uses
    /// OTEL_EXPORTER_OTLP_ENDPOINT, or disables tracing if that variable is unset too.
    #[arg(long, env = "CORDBOARD_OTLP", value_name = "URL")]
    pub otlp: Option<String>,
    /// Directory with one file for each secret (password or API key) used by IVR HTTP lookups or
    /// SSO, such as a mounted Kubernetes Secret. A file in this directory overrides a secret of the
    /// same name stored with `cordctl secret set`.
    #[arg(long, env = "CORDBOARD_SECRETS", value_name = "DIR")]
    pub secrets: Option<PathBuf>,
    /// File with the key that encrypts stored secrets and TOTP seeds: 32 random bytes in base64. Give
    /// every node the same. To rotate the key, repeat the flag with the new key first.
    #[arg(
        long = "secrets-key",
        env = "CORDBOARD_SECRETS_KEY",
        value_name = "FILE",
        value_delimiter = ',',
        value_parser = |path: &str| auth::SecretsKey::read(path)
    )]
    pub secrets_keys: Vec<auth::SecretsKey>,
    /// Number of records that the node keeps for each shard. They are the call history without a
    /// history database. With one, records that it does not have yet stay beyond this limit. A call
    /// writes about 11 records. Use the same value on all nodes.
    #[arg(
        long,
        env = "CORDBOARD_RECORD_BUFFER",
        value_name = "COUNT",
        default_value_t = cluster::CdrOutboxLimits::default().records_per_shard_max,
        value_parser = clap::value_parser!(u64).range(10_000..=100_000_000)
    )]
    pub record_buffer: u64,
    /// Log format: text or json.
    #[arg(long, env = "CORDBOARD_LOG_FORMAT", default_value = "text")]
    pub log_format: LogFormat,
    /// Number of threads that serve gRPC requests. With 1, the gateways' commands and Raft share a
    /// thread with the first shard replicas, which uses the least CPU per call, and an I/O thread
    /// serves the other requests.
    #[arg(long, env = "CORDBOARD_THREADS", value_name = "COUNT", default_value_t = 1)]
    pub threads: usize,
    /// Number of threads that run this node's shard replicas (Raft replication and call routing).
    #[arg(long, env = "CORDBOARD_CORES", value_name = "COUNT", default_value_t = 1)]
    pub cores: usize,
    /// Cluster mTLS settings.
    #[command(flatten)]
    pub trust: ClusterTls,

    /// The runtime for everything that carries bulk data (ADR 0100). If it is set, the first shard
    /// actor runs on the caller's thread, which must be in a `LocalSet`.
    #[arg(skip)]
    pub io_runtime: Option<Handle>,
    /// URL of the object store for voicemail audio, which workers access on the node's behalf.
    #[arg(skip)]
    pub voicemail_store: Option<String>,
    /// The metrics of the embedded worker, which the node exports with its own.
    #[arg(skip)]
    pub worker_metrics: Option<std::sync::Arc<prometheus_client::registry::Registry>>,
    /// Length of a Raft tick in milliseconds, from 10 to 100, which must be the same on all nodes.
    /// The election timeout is at least 15 ticks. Longer ticks tolerate slow test machines, but
    /// delay failover; keep the default in production.
    #[arg(
        long,
        env = "CORDBOARD_TICK_MS",
        default_value_t = 20,
        value_parser = clap::value_parser!(u64).range(10..=100)
    )]
    pub tick_ms: u64,
    /// Number of new Raft log entries after which the node takes a snapshot to compact the log.
    #[arg(skip = 20_000_u64)]
    pub snapshot_entries: u64,
    /// Total size in bytes of new Raft log entries after which the node takes a snapshot to compact
    /// the log.
    #[arg(skip = 16_u64 << 20)]
    pub snapshot_bytes: u64,
    /// Limits on the requests and messages that the leader of each shard keeps in memory.
    #[arg(skip)]
    pub limits: TenantLeaderLimits,
    /// Milliseconds that a node must be unreachable before a node with the same ID and an empty
    /// disk may replace it.
    #[arg(skip = 10_000_u64)]
    pub silence_ms: u64,
    /// Timeout in milliseconds for moving a tenant to another shard. After the timeout, the tenant
    /// stays on its original shard.
    #[arg(skip = 15_000_u64)]
    pub arrival_max_ms: u64,
    /// Interval in milliseconds at which this node copies missing call records from other nodes. 0
    /// disables the copying.
    #[arg(skip = 1_000_u64)]
    pub fill_every_ms: u64,
    /// Cluster version (feature level) that a new cluster starts with when this node bootstraps it.
    #[arg(skip = acd::LATEST_VERSION)]
    pub rules: u32,
}

fn seconds(text: &str) -> Result<u64, ParseIntError> {
    Ok(text.parse::<u64>()?.saturating_mul(1_000))
}

/// Returns the flag defaults, ignoring the environment, for nodes that are started from code.
impl Default for NodeConfig {
    fn default() -> Self {
        #[derive(Parser)]
        struct CommandLine {
            #[command(flatten)]
            config: NodeConfig,
        }
        let command = <CommandLine as clap::CommandFactory>::command()
            .mut_args(|arg| arg.env(None::<&'static str>));
        let matches = command.try_get_matches_from(["node", "--id=n0", "--dir=."]);
        let line = matches
            .and_then(|matches| <CommandLine as clap::FromArgMatches>::from_arg_matches(&matches));
        let config = line.expect("the required flags are given and all defaults are valid").config;
        Self { id: String::new(), dir: PathBuf::new(), ..config }
    }
}
