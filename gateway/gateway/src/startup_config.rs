//! The gateway's startup configuration: command-line flags, defaults and limits.
//! `docs/reference/processes.md` is generated from it.

use std::{
    net::{IpAddr, SocketAddr},
    path::PathBuf,
};

use clap::{Args, Parser, builder::FalseyValueParser};
use mtls::ClusterTls;
use telemetry::LogFormat;

use crate::{
    admission_control::AdmissionLimits,
    advertised_host::{AdvertisedHost, parse_advertised_ip},
};

/// Settings of one gateway process. What is skipped has no flag: nobody but tests has had a reason
/// to change it.
#[derive(Clone, Debug, Args)]
pub struct GatewayConfig {
    /// Unique ID of this gateway: g1, g2, ...
    #[arg(long, env = "CORDBOARD_ID")]
    pub id: String,
    /// Listen address for SIP over UDP and TCP. A wildcard address such as 0.0.0.0 requires
    /// --advertise.
    #[arg(long, env = "CORDBOARD_SIP", value_name = "IP:PORT")]
    pub sip: SocketAddr,
    /// Public IP address or DNS name for the SIP Via, Contact and Record-Route headers. Defaults to
    /// the --sip listen address.
    #[arg(long, env = "CORDBOARD_ADVERTISE", value_name = "HOST[:PORT]")]
    pub advertise: Option<AdvertisedHost>,
    /// Name of the Kubernetes node that runs this pod. If --advertise is unset, the gateway
    /// advertises that node's external IP address.
    #[arg(long, env = "CORDBOARD_MACHINE", value_name = "NAME")]
    pub machine: Option<String>,
    /// Announce the external IP address of --machine in SDP, even if --advertise names a load balancer.
    /// If that node has none, --advertise-rtp applies.
    #[arg(long, env = "CORDBOARD_MACHINE_RTP", requires = "machine")]
    pub machine_rtp: bool,
    /// Public IP address for RTP media, announced in SDP. Defaults to the IP address in --advertise
    /// or, if --advertise is unset, in --sip.
    #[arg(long, env = "CORDBOARD_ADVERTISE_RTP", value_name = "IP", value_parser = parse_advertised_ip)]
    pub advertise_rtp: Option<IpAddr>,
    /// Comma-separated gRPC addresses of one or more nodes. The gateway discovers the rest of the
    /// cluster from the listed nodes.
    #[arg(
        long,
        env = "CORDBOARD_NODES",
        value_delimiter = ',',
        required = true,
        value_name = "HOST:PORT"
    )]
    pub nodes: Vec<String>,
    /// Listen address for SIP over TLS. Requires --tls-certificate.
    #[arg(
        long,
        env = "CORDBOARD_TLS_LISTEN",
        requires = "tls_certificate",
        value_name = "IP:PORT"
    )]
    pub tls_listen: Option<SocketAddr>,
    /// Certificate chain for SIP over TLS and secure WebSockets (PEM). The gateway reloads the
    /// certificate when the file changes.
    #[arg(long, env = "CORDBOARD_TLS_CERTIFICATE", requires_all = ["tls_key", "tls_listen"], value_name = "FILE")]
    pub tls_certificate: Option<PathBuf>,
    /// Private key for --tls-certificate (PEM).
    #[arg(long, env = "CORDBOARD_TLS_KEY", value_name = "FILE")]
    pub tls_key: Option<PathBuf>,
    /// CA certificates for mutual TLS (PEM). If set, SIP clients on --tls-listen must present a
    /// certificate signed by a CA in this file. WebSocket clients are not asked for a certificate.
    #[arg(long, env = "CORDBOARD_TLS_CLIENT_CA", value_name = "FILE")]
    pub tls_client_ca: Option<PathBuf>,
    /// CA certificates to trust for outbound TLS connections (PEM). Defaults to the system trust
    /// store.
    #[arg(long, env = "CORDBOARD_TLS_ROOTS", value_name = "FILE")]
    pub tls_roots: Option<PathBuf>,
    /// Listen address for unencrypted SIP over WebSocket, for use behind a proxy that terminates
    /// TLS.
    #[arg(long, env = "CORDBOARD_WS_LISTEN", value_name = "IP:PORT")]
    pub ws_listen: Option<SocketAddr>,
    /// Listen address for SIP over secure WebSocket (WSS). Requires --tls-certificate.
    #[arg(
        long,
        env = "CORDBOARD_WSS_LISTEN",
        requires = "tls_certificate",
        value_name = "IP:PORT"
    )]
    pub wss_listen: Option<SocketAddr>,
    /// Comma-separated web origins that may open SIP WebSockets, such as https://desk.example. If
    /// unset, all origins are allowed.
    #[arg(long, env = "CORDBOARD_WS_ORIGINS", value_delimiter = ',', value_name = "ORIGIN")]
    pub ws_origins: Vec<String>,
    /// Disable SRTP: the gateway neither offers nor accepts it.
    #[arg(long, env = "CORDBOARD_NO_SRTP", value_parser = FalseyValueParser::new())]
    pub no_srtp: bool,
    /// When a browser phone uses Opus although the other party does not: auto (while its network is
    /// poor), always or never. The gateway then transcodes, which takes much more CPU time.
    #[arg(long, env = "CORDBOARD_WEBRTC_OPUS", default_value = "auto", value_name = "WHEN")]
    pub webrtc_opus: sip::OpusPolicy,
    /// The DSCP value of RTP packets: a name such as ef or af41, or a number from 0 to 63.
    #[arg(long, env = "CORDBOARD_RTP_DSCP", default_value = "ef", value_name = "DSCP")]
    pub rtp_dscp: media::Dscp,
    /// The DSCP value of SIP packets.
    #[arg(long, env = "CORDBOARD_SIP_DSCP", default_value = "cs3", value_name = "DSCP")]
    pub sip_dscp: media::Dscp,
    /// First UDP port of the RTP port range.
    #[arg(long, env = "CORDBOARD_RTP_FIRST", default_value_t = 10_000, value_name = "PORT")]
    pub rtp_first: u16,
    /// Last UDP port of the RTP port range.
    #[arg(long, env = "CORDBOARD_RTP_LAST", default_value_t = 19_999, value_name = "PORT")]
    pub rtp_last: u16,
    /// Directory of additional audio prompts, each named NAME.wav (8 kHz, mono, 16-bit), read at
    /// startup. Built-in prompts and prompts uploaded to the cluster work without this flag.
    #[arg(long, env = "CORDBOARD_PROMPTS", value_name = "DIR")]
    pub prompts: Option<PathBuf>,
    /// Where to store call recordings: a folder, or a URL that starts with s3://, gs:// or az://.
    /// All gateways and workers must use the same store. Requires --recording-spool.
    #[arg(
        long,
        env = "CORDBOARD_RECORDING_STORE",
        requires = "recording_spool",
        value_name = "URL"
    )]
    pub recording_store: Option<String>,
    /// Separate store for the short-lived chunks of calls, for a --recording-store with S3 Object
    /// Lock. The gateway then writes only to this store. Give it to the workers first.
    #[arg(
        long,
        env = "CORDBOARD_RECORDING_CHUNK_STORE",
        requires = "recording_store",
        value_name = "URL"
    )]
    pub recording_chunk_store: Option<String>,
    /// Directory on this machine for encrypted audio while the recording store is unavailable. Each
    /// gateway needs its own, and should keep it across restarts.
    #[arg(long, env = "CORDBOARD_RECORDING_SPOOL", value_name = "DIR")]
    pub recording_spool: Option<PathBuf>,
    /// Size limit in MiB of --recording-spool. Allow 1.1 MiB for each concurrent recorded call and
    /// each minute of an outage of the store: the default lasts 9 minutes at 100 calls. While
    /// the spool is full, calls continue but their recordings get a gap.
    #[arg(
        long,
        env = "CORDBOARD_RECORDING_SPOOL_MIB",
        default_value_t = 1_024,
        value_name = "MIB"
    )]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=1_048_576))]
    pub recording_spool_mib: u32,
    /// Listen address for gRPC health checks and reflection.
    #[arg(long, env = "CORDBOARD_GRPC", value_name = "IP:PORT")]
    pub grpc: SocketAddr,
    /// Listen address for Prometheus metrics (/metrics), health checks (/health, /ready) and HTTP
    /// callbacks from voice bots.
    #[arg(long, env = "CORDBOARD_HTTP", value_name = "IP:PORT")]
    pub http: Option<SocketAddr>,
    /// OTLP endpoint for traces, such as http://127.0.0.1:4317. If unset, the gateway uses
    /// OTEL_EXPORTER_OTLP_ENDPOINT, or disables tracing if that variable is unset too.
    #[arg(long, env = "CORDBOARD_OTLP", value_name = "URL")]
    pub otlp: Option<String>,
    /// Log format: text or json.
    #[arg(long, env = "CORDBOARD_LOG_FORMAT", default_value = "text", value_name = "FORMAT")]
    pub log_format: LogFormat,
    /// Size in MiB of the buffer of recent SIP messages that `cordctl call trace` reads. 0 disables
    /// the buffer.
    #[arg(
        long = "sip-trace-buffer-mib",
        env = "CORDBOARD_SIP_TRACE_BUFFER_MIB",
        default_value_t = 64
    )]
    #[arg(value_name = "MIB")]
    pub remember_mib: usize,
    /// HEP3 capture server, such as HOMER, that receives a copy of every call's SIP messages over
    /// UDP.
    #[arg(long, env = "CORDBOARD_HEP", value_name = "HOST:PORT")]
    pub hep: Option<String>,
    /// Number of threads for background work: configuration updates, DNS, connections and metrics.
    #[arg(long, env = "CORDBOARD_THREADS", default_value_t = 1, value_name = "N")]
    pub threads: usize,
    /// Number of worker threads that process SIP calls. 0 starts one worker for every two CPU
    /// cores.
    #[arg(
        long = "sip-workers",
        env = "CORDBOARD_SIP_WORKERS",
        default_value_t = 1,
        value_name = "N"
    )]
    pub lanes: usize,
    /// Number of threads that send and receive RTP, up to 64. 0 starts one for each CPU core that
    /// the process may use, within its container's CPU limit.
    #[arg(long, env = "CORDBOARD_MEDIA_THREADS", default_value_t = 0, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u8).range(..=64))]
    pub media_threads: u8,
    /// Refuse new calls with SIP 503 while a media thread is busy for more than this percentage of
    /// the time. 100 never refuses.
    #[arg(long, env = "CORDBOARD_MEDIA_LOAD_MAX", default_value_t = 80, value_name = "PERCENT")]
    #[arg(value_parser = clap::value_parser!(u8).range(1..=100))]
    pub media_load_max: u8,
    /// How long a new call waits for the cluster to elect a leader before the gateway rejects the
    /// call with SIP 503, in milliseconds.
    #[arg(long, env = "CORDBOARD_SETUP_WAIT_MS", default_value_t = 5_000, value_name = "MS")]
    pub setup_wait_ms: u64,
    /// How long to wait after SIGTERM for active calls to fail over to other gateways, and then for
    /// the recording spool to be uploaded, in milliseconds. Calls that are still ringing or
    /// unreachable four seconds before the end are forced to fail over. If no other gateway is up,
    /// calls are hung up.
    #[arg(long, env = "CORDBOARD_DRAIN_MS", default_value_t = 10_000, value_name = "MS")]
    pub drain_ms: u64,
    /// Interval between SIP OPTIONS keep-alives to UDP phones behind NAT, from 1000 to 3600000
    /// milliseconds. Keep the interval below the NAT router's UDP timeout, which is often 30
    /// seconds.
    #[arg(long, env = "CORDBOARD_NAT_KEEPALIVE_MS", default_value_t = 25_000, value_name = "MS")]
    #[arg(value_parser = clap::value_parser!(u64).range(1_000..=3_600_000))]
    pub nat_keepalive_ms: u64,
    /// Certificates for mTLS with the nodes.
    #[command(flatten)]
    pub trust: ClusterTls,

    /// Resource limits and timeouts of the gateway, such as the maximum number of calls and
    /// connections.
    #[arg(skip)]
    pub limits: GatewayLimits,
}

impl GatewayConfig {
    /// Returns the store to which the gateway writes the chunks of recorded calls.
    pub(crate) fn chunk_store(&self) -> Option<&String> {
        self.recording_chunk_store.as_ref().or(self.recording_store.as_ref())
    }

    /// Creates a configuration for a gateway that runs inside another process, such as a test. All
    /// other settings take their defaults regardless of environment variables, and gRPC uses a free
    /// port.
    pub fn new(id: &str, sip: SocketAddr, nodes: Vec<String>) -> Self {
        #[derive(Parser)]
        struct CommandLine {
            #[command(flatten)]
            config: GatewayConfig,
        }
        let command = <CommandLine as clap::CommandFactory>::command()
            .mut_args(|arg| arg.env(None::<&'static str>));
        let needed = ["gateway", "--id=g0", "--sip=127.0.0.1:0", "--nodes=n", "--grpc=127.0.0.1:0"];
        let matches = command.try_get_matches_from(needed);
        let line = matches
            .and_then(|matches| <CommandLine as clap::FromArgMatches>::from_arg_matches(&matches));
        let config = line.expect("the required flags are given and all defaults are valid").config;
        Self { id: id.to_owned(), sip, nodes, grpc: SocketAddr::new(sip.ip(), 0), ..config }
    }

    /// Returns the number of media threads to start.
    pub(crate) fn media_thread_count(&self) -> usize {
        match self.media_threads {
            0 => usable_cores().min(media::THREADS_MAX),
            threads => threads.into(),
        }
    }

    /// Returns the number of SIP workers to start, which is at least 1.
    pub(crate) fn worker_count(&self) -> usize {
        match self.lanes {
            0 => (usable_cores() / 2).max(1),
            lanes => lanes.min(self.limits.workers_max),
        }
    }
}

/// Returns the number of cores that the CPU affinity and the cgroup's quota allow.
fn usable_cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Resource limits and timeouts. Reaching a limit refuses new work but never ends an established
/// call.
#[derive(Clone, Debug)]
pub struct GatewayLimits {
    /// Maximum number of SIP workers.
    pub workers_max: usize,
    /// Maximum number of call legs per SIP worker. A leg that has hung up still counts until the
    /// cluster acknowledges the hangup.
    pub legs_max: usize,
    /// How long the gateway waits for the first instruction for a new call after the cluster has
    /// accepted the call. On timeout, the gateway reports the call as lost.
    ///
    /// This must exceed half of the gateway's failover timeout (its lease), because a healthy Raft
    /// leader can take that long.
    pub first_order_timeout_ms: u64,
    /// Maximum number of commands that may await a reply from one Raft shard. Above it, new calls
    /// and registrations get 503.
    pub commands_pending_max: usize,
    /// Capacity of a SIP worker's network queue, which holds SIP messages, DTMF events and
    /// transport failures.
    pub datagrams_queued_max: usize,
    /// Maximum number of TCP connections, inbound and outbound together.
    pub connections_max: usize,
    /// Maximum number of TCP connections from one IP address.
    pub connections_per_address_max: usize,
    /// Maximum number of messages queued for writing on one TCP connection.
    pub connection_queue_max: usize,
    /// Idle time after which a TCP connection is closed.
    pub connection_idle_ms: u64,
    /// Time without RTP after which the gateway sends an in-dialog OPTIONS to check whether the
    /// remote party is still there.
    pub rtp_timeout_ms: u32,
    /// Time limit for the first complete message on an inbound connection.
    pub first_message_ms_max: u64,
    /// Time limit for receiving the rest of a partly received message.
    pub message_ms_max: u64,
    /// Time limit for writing one message to a connection.
    pub write_ms_max: u64,
    /// Time limit for a TLS or WebSocket handshake.
    pub handshake_ms_max: u64,
    /// WebSocket ping interval. A connection that stays silent until the next ping is closed.
    pub ws_ping_ms: u64,
    /// Interval between checks of the certificate files for changes.
    pub certificate_poll_ms: u64,
    /// Interval between health probes of the gateway's own SIP listeners.
    pub probe_ms: u64,
    /// Number of consecutive failed health probes of a SIP listener after which the gateway reports
    /// that it is not ready.
    pub probe_misses_max: u32,
    /// Maximum number of remote addresses for which the gateway remembers the host name that the
    /// server's TLS certificate must match. The least recently used name is evicted first, and
    /// trunks do not count.
    pub tls_names_max: usize,
    /// Time limit for establishing a TCP connection.
    pub connect_ms_max: u64,
    /// Maximum size of a SIP message in bytes, on any transport.
    pub message_bytes_max: usize,
    /// The RFC 3261 transaction timers.
    pub sip_timers: sip::SipTimers,
    /// Admission control limits of each SIP worker.
    pub admission: AdmissionLimits,
}

impl Default for GatewayLimits {
    fn default() -> Self {
        Self {
            workers_max: 64,
            legs_max: 50_000,
            first_order_timeout_ms: 2_000,
            commands_pending_max: 8_192,
            datagrams_queued_max: 16_384,
            connections_max: 8_192,
            connections_per_address_max: 1_024,
            connection_queue_max: 256,
            connection_idle_ms: 3_700_000,
            rtp_timeout_ms: 10_000,
            first_message_ms_max: 15_000,
            message_ms_max: 10_000,
            write_ms_max: 5_000,
            handshake_ms_max: 5_000,
            ws_ping_ms: 25_000,
            certificate_poll_ms: 2_000,
            probe_ms: 5_000,
            probe_misses_max: 3,
            tls_names_max: 4_096,
            connect_ms_max: 2_000,
            message_bytes_max: 65_535,
            sip_timers: sip::SipTimers::default(),
            admission: AdmissionLimits::default(),
        }
    }
}
