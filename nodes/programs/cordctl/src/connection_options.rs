//! Defines the global options that select the cluster and authenticate to it.

use std::path::PathBuf;

use clap::Args;

/// Options that select the cluster and authenticate to it.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Connection options")]
pub struct ConnectionOptions {
    /// gRPC addresses of cluster nodes, tried in order until one responds. You can set
    /// `CORDCTL_ENDPOINT` instead of passing --endpoint.
    #[arg(long, global = true, value_name = "HOST:PORT[,HOST:PORT...]")]
    pub endpoint: Option<String>,
    /// Connect to the development cluster that was started with `cordboard dev --dir DIR`, using
    /// its certificates.
    #[arg(long, global = true, value_name = "DIR")]
    pub dev: Option<PathBuf>,
    /// Use the connection settings saved under this name by `cordctl context set`. Without
    /// --context, cordctl uses the settings selected with `cordctl context use`.
    #[arg(long, global = true, value_name = "NAME", conflicts_with = "dev")]
    pub context: Option<String>,
    /// CA certificate (PEM) that cordctl uses to verify the nodes. You can set `CORDCTL_CLUSTER_CA`
    /// instead of passing --cluster-ca.
    #[arg(long, global = true, value_name = "FILE", conflicts_with = "dev")]
    pub cluster_ca: Option<PathBuf>,
    /// Client certificate (PEM) for mutual TLS, which also determines your access role. You can set
    /// `CORDCTL_CLUSTER_CERTIFICATE` instead of passing --cluster-certificate.
    #[arg(long, global = true, value_name = "FILE", conflicts_with = "dev")]
    pub cluster_certificate: Option<PathBuf>,
    /// Private key of the client certificate (PEM). You can set `CORDCTL_CLUSTER_KEY` instead of
    /// passing --cluster-key.
    #[arg(long, global = true, value_name = "FILE", conflicts_with = "dev")]
    pub cluster_key: Option<PathBuf>,
    /// Restrict the command to one tenant. Without --tenant, commands cover all tenants, except
    /// that `delete`, `describe`, `edit`, `patch`, `contact`, `recording`, `legal-hold`, `transcript`, `campaign`, `do-not-call`, `sms`,
    /// `conversation`, `forecast`, `shift`, `list`, `prompt`, `switch`, `table`, `flow export`,
    /// `agent activity` and `token create` act only on the default tenant, `main`, and `forget` needs the
    /// flag if there are several tenants. The flag does not narrow `apply`, whose documents name their tenants, or the list
    /// of `audit`; use `audit search` for one tenant.
    #[arg(long, global = true, value_name = "NAME")]
    pub tenant: Option<String>,
    /// Total time in seconds to wait for a response, across all the nodes that cordctl tries. The
    /// default timeout is 5 seconds for most commands, 30 seconds for `apply`, `diff`, `import`,
    /// `edit`, `patch`, `delete`, `history` and commands that change nodes, shards or the cluster version, 600
    /// seconds for `backup save`, and unlimited for `backup restore`. `forecast` and `shift` wait
    /// over two minutes for each node.
    #[arg(long, global = true, value_name = "SECONDS", value_parser = seconds)]
    pub timeout: Option<f64>,
}

const TIMEOUT_SECONDS_MAX: f64 = 3600.0;

fn seconds(text: &str) -> Result<f64, String> {
    match text.parse::<f64>() {
        Ok(seconds) if seconds > 0.0 && seconds <= TIMEOUT_SECONDS_MAX => Ok(seconds),
        Ok(_) | Err(_) => Err(format!(
            "the timeout must be more than 0 and at most {TIMEOUT_SECONDS_MAX} seconds"
        )),
    }
}
