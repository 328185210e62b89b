//! Defines the flags of `cordboard dev` and `cordboard demo`.

use std::{net::SocketAddr, path::PathBuf};

use clap::{Args, Subcommand};
use mtls::ClusterTls;

/// Arguments of the role `dev`.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct DevArgs {
    /// Subcommand to send to a development cluster that is already running.
    #[command(subcommand)]
    pub(crate) command: Option<DevCommand>,
    /// Directory for the development cluster's data, logs and process list (dev.json). Reuse the
    /// directory to restart the same cluster.
    #[arg(long, default_value = "dev")]
    pub(crate) dir: PathBuf,
    /// Number of nodes, from 1 to 9.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=9), value_name = "N")]
    pub(crate) nodes: u64,
    /// Number of gateways, from 1 to 4.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u16).range(1..=4), value_name = "N")]
    pub(crate) gateways: u16,
    /// SIP port of the first gateway. Each further gateway uses the next port. Defaults to the port
    /// last used with this --dir, or 5060.
    #[arg(long, value_name = "PORT")]
    pub(crate) sip_port: Option<u16>,
    /// First RTP port of the first gateway.
    #[arg(long, default_value_t = 10_000, value_name = "PORT")]
    pub(crate) rtp_port: u16,
    /// Number of RTP ports per gateway.
    #[arg(long, default_value_t = 10_000, value_name = "N")]
    pub(crate) rtp_ports: u16,
    /// YAML configuration to apply at every start. If unset, a new cluster gets the demo
    /// configuration.
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Generate calls with simulated callers and agents, and fill an empty history database with
    /// four weeks of generated calls. Cannot be combined with --config.
    #[arg(long, conflicts_with = "config")]
    pub(crate) demo: bool,
    /// OTLP endpoint for the traces of all processes.
    #[arg(long, env = "CORDBOARD_OTLP", value_name = "URL")]
    pub(crate) otlp: Option<String>,
    /// Extra flag for every node, such as --node-flag=--smtp-server=127.0.0.1:25. Can be repeated.
    /// The worker also gets the flags that it understands.
    #[arg(long, value_name = "FLAG", allow_hyphen_values = true)]
    pub(crate) node_flag: Vec<String>,
    /// Extra flag for every gateway, such as --gateway-flag=--nat-keepalive-ms=10000. Can be
    /// repeated.
    #[arg(long, value_name = "FLAG", allow_hyphen_values = true)]
    pub(crate) gateway_flag: Vec<String>,
    /// Extra flag for the desk, such as --desk-flag=--turn-url=turn:127.0.0.1:3478. Can be repeated.
    #[arg(long, value_name = "FLAG", allow_hyphen_values = true)]
    pub(crate) desk_flag: Vec<String>,
    /// History database for the worker: the path of a SQLite file or a PostgreSQL URL. Defaults to
    /// the SQLite file history.db in --dir.
    #[arg(long, value_name = "URL")]
    pub(crate) database: Option<String>,
    /// Run without a history database, and therefore without call recording.
    #[arg(long, conflicts_with = "database")]
    pub(crate) no_database: bool,
    /// Store for call recordings: an existing folder, or a URL such as s3://BUCKET/PREFIX. Defaults
    /// to the folder `recordings` in --dir.
    #[arg(long, value_name = "URL", conflicts_with = "no_database")]
    pub(crate) recording_store: Option<String>,
    /// Separate store for the chunks of calls, for a --recording-store with S3 Object Lock.
    #[arg(long, value_name = "URL", requires = "recording_store")]
    pub(crate) recording_chunk_store: Option<String>,
    /// URL of an OpenAI-compatible speech-to-text (STT) service, for speech in IVR flows and for
    /// transcripts. The variables CORDBOARD_STT_MODEL and CORDBOARD_STT_KEY_FILE are passed on too.
    #[arg(long, value_name = "URL")]
    pub(crate) stt_url: Option<String>,
    /// Disable cluster mTLS. Any client that can reach a node then has full access.
    #[arg(long)]
    pub(crate) open: bool,
}

/// Arguments of the role `demo`.
#[derive(Debug, Args)]
pub struct DemoArgs {
    /// SIP addresses of the gateways. Calls go to the first gateway that responds.
    #[arg(long, value_delimiter = ',', required = true)]
    pub(crate) gateway: Vec<SocketAddr>,
    /// gRPC addresses of the nodes (HOST:PORT), used to set the simulated agents to ready.
    #[arg(long, value_delimiter = ',', required = true)]
    pub(crate) nodes: Vec<String>,
    /// UDP port for the simulated agent phones that --demo starts.
    #[arg(long)]
    pub(crate) agents_port: u16,
    /// TCP port for the appointment calendar that the booking line's HTTP lookup contacts.
    #[arg(long)]
    pub(crate) calendar_port: u16,
    /// Let a simulated caller book appointments by voice, which needs a speech-to-text engine.
    #[arg(long)]
    pub(crate) speaking_caller: bool,
    /// Certificates for mTLS with the nodes.
    #[command(flatten)]
    pub(crate) trust: ClusterTls,
}

/// Commands for a running `cordboard dev`.
#[derive(Debug, Subcommand)]
pub(crate) enum DevCommand {
    /// Restart a stopped process of the development cluster.
    Restart {
        /// ID of the process to restart, such as n1 (a node), g2 (a gateway), w1 (the worker) or d1
        /// (the web application).
        id: String,
        /// Data directory (--dir) of the running `cordboard dev` cluster.
        #[arg(long, default_value = "dev")]
        dir: PathBuf,
    },
}

/// Parses the flags that follow `cordboard dev`.
#[cfg(test)]
pub(crate) fn parse_dev_args(flags: &str) -> Result<DevArgs, clap::Error> {
    use clap::FromArgMatches as _;

    let command = DevArgs::augment_args(clap::Command::new("dev")).no_binary_name(true);
    DevArgs::from_arg_matches(&command.try_get_matches_from(flags.split_whitespace())?)
}
