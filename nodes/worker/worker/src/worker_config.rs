//! The worker's command-line flags. `docs/reference/processes.md` is generated from them.

use std::net::SocketAddr;

use clap::Args;
use mtls::ClusterTls;
use telemetry::LogFormat;

use crate::{
    assist::LanguageModelConfig, email::SmtpConfig, http_transport::OutboundHttpConfig,
    recordings::RecordingConfig, stt::SttConfig, tts_engine::TtsConfig,
};

/// Settings of a worker process.
#[derive(Debug, Clone, Args)]
pub struct WorkerConfig {
    /// Name of this worker in logs and metrics, such as w1.
    #[arg(long, env = "CORDBOARD_ID")]
    pub id: String,
    /// Comma-separated gRPC addresses of nodes. The worker learns the other nodes from these, and
    /// connects to all of them.
    #[arg(
        long,
        env = "CORDBOARD_NODES",
        value_name = "HOST:PORT",
        value_delimiter = ',',
        required = true
    )]
    pub nodes: Vec<String>,
    /// Listen address for Prometheus metrics (/metrics) and health checks (/health, /ready).
    #[arg(long, env = "CORDBOARD_HTTP", value_name = "HOST:PORT")]
    pub http: Option<SocketAddr>,
    /// OTLP endpoint for traces, such as http://127.0.0.1:4317. If unset, the worker uses
    /// OTEL_EXPORTER_OTLP_ENDPOINT, or disables tracing if that variable is unset too.
    #[arg(long, env = "CORDBOARD_OTLP", value_name = "URL")]
    pub otlp: Option<String>,
    /// Log format: text or json.
    #[arg(long, env = "CORDBOARD_LOG_FORMAT", default_value = "text")]
    pub log_format: LogFormat,
    /// The external services that tasks use.
    #[command(flatten)]
    pub executor: TaskExecutorConfig,
    /// Cluster mTLS settings.
    #[command(flatten)]
    pub trust: ClusterTls,
}

/// The external services of a separate or an embedded worker.
#[derive(Debug, Clone, Default, Args)]
pub struct TaskExecutorConfig {
    /// Object store for voicemail audio, such as s3://voicemail/acme/. It must be the same
    /// throughout the cluster. The credentials are read from the cloud provider's standard
    /// environment variables. If unset everywhere, voicemail is stored on the nodes' disks.
    #[arg(long, env = "CORDBOARD_VOICEMAIL_STORE", value_name = "URL")]
    pub voicemail_store: Option<String>,
    /// History database: the path of a SQLite file, or a PostgreSQL URL such as
    /// postgres://cordboard:PASSWORD@db.example.com/cordboard?sslmode=verify-full&sslrootcert=system.
    /// SQLite needs exactly one separate worker. With PostgreSQL, give every worker the same
    /// database. Use the environment variable to keep the password out of the process list.
    #[arg(long, env = "CORDBOARD_DATABASE", hide_env_values = true, value_name = "URL")]
    pub database: Option<String>,
    /// Call recording settings.
    #[command(flatten)]
    pub recording: RecordingConfig,
    /// Text-to-speech (TTS) settings.
    #[command(flatten)]
    pub speech: TtsConfig,
    /// Speech-to-text (STT) settings.
    #[command(flatten)]
    pub stt: SttConfig,
    /// The language model for summaries.
    #[command(flatten)]
    pub language_model: LanguageModelConfig,
    /// SMTP settings.
    #[command(flatten)]
    pub mail: SmtpConfig,
    /// The proxy and the CAs for outbound HTTP requests.
    #[command(flatten)]
    pub outbound_http: OutboundHttpConfig,
}
