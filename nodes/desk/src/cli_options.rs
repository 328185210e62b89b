//! Command-line options of the desk web server. `docs/reference/processes.md` is generated from them.

use std::{net::SocketAddr, path::PathBuf};

use clap::Args;
use mtls::ClusterTls;
use serde_json::json;
use telemetry::LogFormat;

/// Settings of a desk process.
#[derive(Clone, Debug, Args)]
pub struct DeskConfig {
    /// Unique ID of this process of the desk web application, such as d1.
    #[arg(long, env = "CORDBOARD_ID")]
    pub id: String,
    /// Comma-separated gRPC addresses of the nodes (host:port). The web application skips
    /// unreachable nodes.
    #[arg(long, env = "CORDBOARD_NODES", value_delimiter = ',', required = true)]
    pub nodes: Vec<String>,
    /// Listen address of the web application. Serves HTTPS if --tls-certificate is set, otherwise
    /// HTTP.
    #[arg(long, env = "CORDBOARD_WEB")]
    pub web: SocketAddr,
    /// Public URL of the web application behind a reverse proxy, such as https://desk.example. If
    /// this flag is set, the client's IP address is taken from the X-Forwarded-For header.
    #[arg(long, env = "CORDBOARD_ORIGIN")]
    pub origin: Option<String>,
    /// TLS certificate chain for HTTPS (PEM). The certificate is reloaded when the file changes.
    #[arg(long, env = "CORDBOARD_TLS_CERTIFICATE", requires = "tls_key")]
    pub tls_certificate: Option<PathBuf>,
    /// Private key for --tls-certificate (PEM).
    #[arg(long, env = "CORDBOARD_TLS_KEY", requires = "tls_certificate")]
    pub tls_key: Option<PathBuf>,
    /// Comma-separated SIP WebSocket URLs of the gateways, such as wss://g1.example:8443. If unset,
    /// the WebRTC browser phone is disabled.
    #[arg(
        long = "sip-ws-urls",
        env = "CORDBOARD_SIP_WS_URLS",
        value_name = "URL",
        value_delimiter = ','
    )]
    pub phones: Vec<String>,
    /// URL of a TURN server that relays the browser phone's audio when a firewall blocks the
    /// gateways' RTP ports: turn:HOST:3478 for UDP, turn:HOST:3478?transport=tcp for TCP, or
    /// turns:HOST:443 for TLS. Repeat the flag or separate up to 16 URLs with commas.
    #[arg(
        long = "turn-url",
        env = "CORDBOARD_TURN_URL",
        value_name = "URL",
        value_delimiter = ',',
        requires = "turn_secret_file"
    )]
    pub turn_urls: Vec<String>,
    /// File with the secret that the TURN servers share (coturn's use-auth-secret and
    /// static-auth-secret). Logged-in agents get credentials derived from it, which are valid for
    /// one hour and renewed automatically. A changed file takes effect without a restart.
    #[arg(long, env = "CORDBOARD_TURN_SECRET_FILE", value_name = "FILE", requires = "turn_urls")]
    pub turn_secret_file: Option<PathBuf>,
    /// Number of web chat visitors who may share one IP address. The limits on an address's
    /// connections, requests, messages, files and new chats are multiples of it.
    #[arg(
        long,
        env = "CORDBOARD_CHAT_VISITORS_PER_ADDRESS",
        value_name = "COUNT",
        default_value_t = 25,
        value_parser = clap::value_parser!(u32).range(1..)
    )]
    pub chat_visitors_per_address: u32,
    /// For development only: serve a test call page at /call, where anyone can place calls with the
    /// agent credentials given in this flag (NAME:PASSWORD), the example CRM page at /crm, and the
    /// example shop with a chat widget at /shop.
    #[arg(long, env = "CORDBOARD_VISITOR")]
    pub visitor: Option<String>,
    /// Listen address for Prometheus metrics (/metrics) and health checks (/health, /ready).
    #[arg(long, env = "CORDBOARD_HTTP")]
    pub http: Option<SocketAddr>,
    /// Milliseconds to keep serving after SIGTERM while /ready returns 503, so that a load balancer
    /// can stop sending requests to this process.
    #[arg(long, env = "CORDBOARD_DRAIN_MS", default_value_t = 0)]
    pub drain_ms: u64,
    /// OTLP endpoint for traces, such as http://127.0.0.1:4317. If unset, the desk uses
    /// OTEL_EXPORTER_OTLP_ENDPOINT, or disables tracing if that variable is unset too.
    #[arg(long, env = "CORDBOARD_OTLP", value_name = "URL")]
    pub otlp: Option<String>,
    /// Log format: text or json.
    #[arg(long, env = "CORDBOARD_LOG_FORMAT", default_value = "text")]
    pub log_format: LogFormat,
    /// Number of worker threads.
    #[arg(long, env = "CORDBOARD_THREADS", default_value_t = 1)]
    pub threads: usize,
    /// Certificates for mutual TLS with the nodes.
    #[command(flatten)]
    pub trust: ClusterTls,
}

impl DeskConfig {
    /// Returns the JSON served at `/settings`, which holds the `--visitor` credentials for the
    /// public click-to-call web page.
    pub(crate) fn settings(&self) -> String {
        let visitor = self.visitor.as_deref().and_then(|visitor| visitor.split_once(':'));
        let visitor = visitor.map(|(name, password)| json!({ "name": name, "password": password }));
        json!({ "visitor": visitor }).to_string()
    }
}
