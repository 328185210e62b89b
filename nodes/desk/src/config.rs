//! What a desk is told at its start; `docs/processes.md` is made from it.

use std::{net::SocketAddr, path::PathBuf};

use clap::Args;
use otel::LogFormat;
use serde_json::json;
use trust::Trust;

/// Settings of one desk process.
#[derive(Clone, Debug, Args)]
pub struct DeskConfig {
    /// This desk's id: d1, d2, ...
    #[arg(long, env = "CORDBOARD_ID")]
    pub id: String,
    /// gRPC of the nodes, host:port; those that do not answer are passed over.
    #[arg(long, env = "CORDBOARD_NODES", value_delimiter = ',', required = true)]
    pub nodes: Vec<String>,
    /// Address and port for browsers: HTTPS with a certificate, else HTTP, as behind a proxy that does TLS.
    #[arg(long, env = "CORDBOARD_WEB")]
    pub web: SocketAddr,
    /// How browsers reach it through a proxy, such as https://desk.example. The proxy says in X-Forwarded-For who asks.
    #[arg(long, env = "CORDBOARD_ORIGIN")]
    pub origin: Option<String>,
    /// PEM file of our certificate and those between it and a root; read again when it changes.
    #[arg(long, env = "CORDBOARD_TLS_CERTIFICATE", requires = "tls_key")]
    pub tls_certificate: Option<PathBuf>,
    /// PEM file of its private key.
    #[arg(long, env = "CORDBOARD_TLS_KEY", requires = "tls_certificate")]
    pub tls_key: Option<PathBuf>,
    /// WebSockets of gateways, to which the phones in pages connect, such as wss://g1.example:8443.
    #[arg(long, env = "CORDBOARD_PHONES", value_delimiter = ',')]
    pub phones: Vec<String>,
    /// For development: a page /call, on which anybody calls in as this agent, NAME:PASSWORD.
    #[arg(long, env = "CORDBOARD_VISITOR")]
    pub visitor: Option<String>,
    /// Prometheus metrics and health over HTTP.
    #[arg(long, env = "CORDBOARD_HTTP")]
    pub http: Option<SocketAddr>,
    /// After SIGTERM: for how long it still serves, so that balancers see at /ready that it goes.
    #[arg(long, env = "CORDBOARD_DRAIN_MS", default_value_t = 0)]
    pub drain_ms: u64,
    /// How a line of the log looks: text for people, json for whoever collects them.
    #[arg(long, env = "CORDBOARD_LOG_FORMAT", default_value = "text")]
    pub log_format: LogFormat,
    /// Threads for everything.
    #[arg(long, env = "CORDBOARD_THREADS", default_value_t = 1)]
    pub threads: usize,
    /// Who it is to the nodes, and whom it believes.
    #[command(flatten)]
    pub trust: Trust,
}

impl DeskConfig {
    /// What the page for one who calls in is told.
    pub(crate) fn settings(&self) -> String {
        let visitor = self.visitor.as_deref().and_then(|visitor| visitor.split_once(':'));
        let visitor = visitor.map(|(name, password)| json!({ "name": name, "password": password }));
        json!({ "visitor": visitor }).to_string()
    }
}
