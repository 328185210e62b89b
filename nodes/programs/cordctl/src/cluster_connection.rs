//! Connects to the cluster and sends gRPC requests, failing over to the next node until one
//! responds.

mod node_attempts;

use std::{
    env, fs,
    hash::{BuildHasher as _, RandomState},
    path::{Path, PathBuf},
    time::Duration,
};

use mtls::{AccessRole, CertificateFiles, ClusterTls, ExpectedServerIdentity, dev_cert_registry};
use proto::v1::{GetStatusRequest, admin_client::AdminClient};
use serde::Deserialize;
use tokio::time::{Instant, timeout};
use tonic::{
    Code, Extensions, Request, Response, Status,
    metadata::AsciiMetadataValue,
    transport::{Channel, Endpoint},
};

use self::node_attempts::NodeAttempts;
use crate::{
    cli_error::CliError, connection_options::ConnectionOptions, grpc_clients::GrpcClient,
    output_rendering::TenantScope, terminal_text::sanitize_lines,
};

const TIMEOUT: Duration = Duration::from_secs(5);
const CONNECT_TIMEOUT_MAX: Duration = Duration::from_secs(1);
/// Size of the HTTP/2 flow-control window. It is kept small so that a node's keep-alive pings do
/// not queue behind a large download on a slow link. Otherwise the pings would time out and the
/// node would disconnect cordctl.
const WINDOW_BYTES: u32 = 128 << 10;
const ENDPOINTS_MAX: usize = 64;

/// gRPC metadata key for the tenant that a request applies to.
const TENANT_METADATA_KEY: &str = "cordboard-tenant";
/// Name of the administrator's client certificate that `cordboard dev` creates for its local
/// cluster.
const DEV_CERTIFICATE_NAME: &str = "dev";
/// Interval and timeout of HTTP/2 keep-alive pings.
const KEEP_ALIVE: Duration = Duration::from_secs(10);

/// gRPC client for a node's admin service.
pub type AdminGrpcClient = AdminClient<Channel>;

/// Connections to the nodes of one cluster, in the order in which they are tried.
#[derive(Clone)]
pub struct ClusterConnection {
    nodes: Vec<NodeConnection>,
    timeout: Duration,
    /// True if the timeout was set explicitly instead of being the default.
    is_timeout_given: bool,
    /// The tenant that requests apply to. `None` means all tenants.
    tenant: Option<AsciiMetadataValue>,
    /// True if the output is CSV, which the audit log records as an export.
    pub(crate) is_export: bool,
}

/// Determines how the timeout applies to a request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RequestTimeoutMode {
    /// The complete response must arrive within the timeout.
    Unary,
    /// Like `Unary`, and every attempt carries the same retry key.
    Change,
    /// The response has no time limit. Keep-alive pings detect a dead node.
    LongRunning,
    /// Only the start of the response stream must arrive within the timeout.
    Stream,
    /// Only the start of the response stream must arrive within the timeout. If a node already
    /// serves its maximum number of streams, the next node is tried.
    LimitedStream,
}

/// The gRPC connection to one node.
#[derive(Clone)]
struct NodeConnection {
    address: String,
    channel: Channel,
}

impl ClusterConnection {
    /// Returns the tenant that requests apply to, or an empty string for all tenants.
    pub(crate) fn tenant(&self) -> String {
        self.tenant.as_ref().and_then(|name| name.to_str().ok()).unwrap_or_default().to_owned()
    }

    /// Creates the client with the node endpoints from `--endpoint`, `--dev` or the environment. It
    /// must be called within a tokio runtime. Connections are opened lazily.
    pub fn from_options(options: &ConnectionOptions) -> Result<Self, CliError> {
        let (endpoints, tls) = match (&options.endpoint, &options.dev) {
            (Some(_), Some(_)) => {
                return Err(CliError::Usage(
                    "--endpoint and --dev cannot be combined; specify only one of them".to_owned(),
                ));
            }
            (Some(list), None) => with_certificates(options, parse_endpoints(list, "--endpoint")?)?,
            (None, Some(dir)) => read_dev_cluster(dir)?,
            (None, None) => match env::var("CORDCTL_ENDPOINT") {
                Ok(list) if !list.trim().is_empty() => {
                    with_certificates(options, parse_endpoints(&list, "CORDCTL_ENDPOINT")?)?
                }
                _ => {
                    return Err(CliError::Usage(
                        "no cluster specified; use --endpoint HOST:PORT or --dev DIR, set CORDCTL_ENDPOINT, or save \
                         a context with `cordctl context set NAME --endpoint HOST:PORT`"
                            .to_owned(),
                    ));
                }
            },
        };
        let timeout = options.timeout.map_or(TIMEOUT, Duration::from_secs_f64);
        let nodes = endpoints.into_iter().map(|address| {
            let endpoint = Endpoint::from_shared(format!("http://{address}"))
                .map_err(|_| {
                    CliError::Usage(format!("invalid endpoint {address:?}: expected HOST:PORT"))
                })?
                .connect_timeout(timeout.min(CONNECT_TIMEOUT_MAX))
                .initial_stream_window_size(WINDOW_BYTES)
                .initial_connection_window_size(WINDOW_BYTES)
                .http2_keep_alive_interval(KEEP_ALIVE)
                .keep_alive_timeout(KEEP_ALIVE);
            let channel = tls.connect_lazily(&endpoint, ExpectedServerIdentity::AnyNode);
            Ok(NodeConnection { address, channel })
        });
        let tenant = options.tenant.as_deref().filter(|name| !name.is_empty()).map(|name| {
            name.parse().ok().filter(|_| config::limits::is_name(name)).ok_or_else(|| {
                CliError::Usage(format!(
                    "--tenant: a tenant's name has {}; see `cordctl tenant list`",
                    config::limits::NAME_ALLOWED
                ))
            })
        });
        let nodes = nodes.collect::<Result<_, CliError>>()?;
        Ok(Self {
            nodes,
            timeout,
            is_timeout_given: options.timeout.is_some(),
            tenant: tenant.transpose()?,
            is_export: false,
        })
    }

    /// Replaces the general default timeout with a command-specific one, unless the user passed
    /// `--timeout`.
    pub fn with_default_timeout(mut self, default: Option<Duration>) -> Self {
        if !self.is_timeout_given {
            self.timeout = default.unwrap_or(self.timeout);
        }
        self
    }

    /// Extends the timeout by `extra` per node, for a request that is slow to process. Does nothing
    /// if the user passed `--timeout`.
    pub fn extend_timeout(&mut self, extra: Duration) {
        if !self.is_timeout_given {
            self.timeout += extra * u32::try_from(self.nodes.len()).unwrap_or(1);
        }
    }

    /// Makes a random node the first to be tried, so that long-lived streams are spread across the
    /// cluster.
    pub fn randomize_first_node(&mut self) {
        let random = RandomState::new().hash_one(0);
        let count = self.nodes.len();
        self.nodes.rotate_left(usize::try_from(random).unwrap_or_default() % count.max(1));
    }

    /// Sends an idempotent request, trying each node in turn until one returns success or a
    /// non-retryable error.
    ///
    /// `rpc` is a method of a generated client, such as `AdminClient::list_queues`.
    ///
    /// The remaining time is divided equally among the nodes, so that a hung node cannot use it
    /// all. The next request starts with the node that responded.
    pub async fn send<C, Q, R, F>(&mut self, what: &str, message: Q, rpc: F) -> Result<R, CliError>
    where
        Q: Clone,
        C: GrpcClient,
        F: AsyncFn(&mut C, Request<Q>) -> Result<Response<R>, Status>,
    {
        self.try_nodes(what, message, RequestTimeoutMode::Unary, rpc).await
    }

    /// Like [`Self::send`], for a change whose repetition would have another effect or result. The
    /// cluster applies it once, and answers a later attempt with the first result (ADR 0129).
    pub async fn send_change<C, Q, R, F>(
        &mut self,
        what: &str,
        message: Q,
        rpc: F,
    ) -> Result<R, CliError>
    where
        Q: Clone,
        C: GrpcClient,
        F: AsyncFn(&mut C, Request<Q>) -> Result<Response<R>, Status>,
    {
        self.try_nodes(what, message, RequestTimeoutMode::Change, rpc).await
    }

    /// Like [`Self::send`], for a streaming response. Only the start of the stream must arrive
    /// within the timeout. Nodes that have reached their stream limit are skipped.
    pub async fn open_stream<C, Q, R, F>(
        &mut self,
        what: &str,
        message: Q,
        rpc: F,
    ) -> Result<R, CliError>
    where
        Q: Clone,
        C: GrpcClient,
        F: AsyncFn(&mut C, Request<Q>) -> Result<Response<R>, Status>,
    {
        self.try_nodes(what, message, RequestTimeoutMode::LimitedStream, rpc).await
    }

    /// Finds a responsive node and sends it the request exactly once. Use this for requests that
    /// are not idempotent.
    pub async fn send_once<C, Q, R, F>(
        &mut self,
        what: &str,
        message: Q,
        rpc: F,
    ) -> Result<R, CliError>
    where
        C: GrpcClient,
        F: AsyncFn(&mut C, Request<Q>) -> Result<Response<R>, Status>,
    {
        let deadline = Instant::now() + self.timeout;
        self.send(what, GetStatusRequest {}, AdminClient::get_status).await?;
        let remaining = deadline.saturating_duration_since(Instant::now());
        let Some(NodeConnection { address, channel }) = self.nodes.first() else {
            return Err(CliError::Unreachable {
                what: what.to_owned(),
                tried: Vec::new(),
                answered: false,
            });
        };
        let mut request = Request::new(message);
        if let Some(tenant) = &self.tenant {
            request.metadata_mut().insert(TENANT_METADATA_KEY, tenant.clone());
        }
        request.set_timeout(remaining);
        let mut client = C::connect(channel.clone());
        let (why, answered) = match timeout(remaining, Box::pin(rpc(&mut client, request))).await {
            Ok(Ok(response)) => return Ok(response.into_inner()),
            Ok(Err(status)) if !is_retryable(status.code()) => {
                return Err(CliError::from_status(what, address, &status));
            }
            Ok(Err(status)) => (root_cause(&status), is_from_node(&status)),
            Err(_) => (
                format!("the node gave no response within {:.1} s", remaining.as_secs_f64()),
                false,
            ),
        };
        let tried = vec![format!("  {address}: {why}"), node_attempts::MAYBE_APPLIED.to_owned()];
        Err(CliError::Unreachable { what: what.to_owned(), tried, answered })
    }

    /// Like [`Self::send`], for long-running requests. They have no time limit unless
    /// the user passed `--timeout`.
    pub async fn send_long_running<C, Q, R, F>(
        &mut self,
        what: &str,
        message: Q,
        rpc: F,
    ) -> Result<R, CliError>
    where
        Q: Clone,
        C: GrpcClient,
        F: AsyncFn(&mut C, Request<Q>) -> Result<Response<R>, Status>,
    {
        let mode = if self.is_timeout_given {
            RequestTimeoutMode::Unary
        } else {
            RequestTimeoutMode::LongRunning
        };
        self.try_nodes(what, message, mode, rpc).await
    }

    /// Like [`Self::open_stream`], for streams that a node does not limit in number.
    pub async fn open_service_stream<C, Q, R, F>(
        &mut self,
        what: &str,
        message: Q,
        rpc: F,
    ) -> Result<R, CliError>
    where
        Q: Clone,
        C: GrpcClient,
        F: AsyncFn(&mut C, Request<Q>) -> Result<Response<R>, Status>,
    {
        self.try_nodes(what, message, RequestTimeoutMode::Stream, rpc).await
    }

    /// Returns whether requests apply to one tenant or to all tenants.
    pub fn tenant_scope(&self) -> TenantScope {
        if self.tenant.is_some() { TenantScope::One } else { TenantScope::All }
    }

    /// Returns the maximum time to wait for a response.
    pub fn timeout(&self) -> Duration {
        self.timeout
    }

    async fn try_nodes<C, Q, R, F>(
        &mut self,
        what: &str,
        message: Q,
        mode: RequestTimeoutMode,
        rpc: F,
    ) -> Result<R, CliError>
    where
        Q: Clone,
        C: GrpcClient,
        F: AsyncFn(&mut C, Request<Q>) -> Result<Response<R>, Status>,
    {
        // This function is compiled for each of hundreds of requests, so it does as little as it can.
        let mut attempts = NodeAttempts::new(self, what, mode);
        loop {
            let (channel, metadata) = attempts.start()?;
            let mut client = C::connect(channel);
            let request = Request::from_parts(metadata, Extensions::new(), message.clone());
            match timeout(attempts.time_limit, Box::pin(rpc(&mut client, request))).await {
                Ok(Ok(response)) => {
                    attempts.succeed();
                    return Ok(response.into_inner());
                }
                Ok(Err(status)) => attempts.fail(&status)?,
                Err(_) => attempts.time_out(),
            }
        }
    }
}

/// Returns true if a request that failed with this gRPC status code should be retried on another
/// node.
pub(crate) fn is_retryable(code: Code) -> bool {
    matches!(
        code,
        Code::Unavailable
            | Code::Unknown
            | Code::Cancelled
            | Code::DeadlineExceeded
            | Code::Aborted
    )
}

/// Returns true if the node sent the error status, as opposed to a transport failure.
fn is_from_node(status: &Status) -> bool {
    std::error::Error::source(status).is_none()
        && matches!(status.code(), Code::Unavailable | Code::Aborted)
}

/// Returns the root cause of an error, such as `Connection refused` instead of `transport error`.
pub(crate) fn root_cause(status: &Status) -> String {
    let mut deepest: Option<String> = None;
    let mut source = std::error::Error::source(status);
    while let Some(error) = source {
        deepest = Some(error.to_string());
        source = error.source();
    }
    sanitize_lines(deepest.as_deref().unwrap_or(status.message()))
}

/// Returns the local user name, which is recorded as the author of changes.
pub(crate) fn current_user() -> String {
    env::var("USER").unwrap_or_else(|_| "cordctl".to_owned())
}

pub(crate) fn parse_endpoints(list: &str, origin: &str) -> Result<Vec<String>, CliError> {
    let mut endpoints = Vec::new();
    for item in list.split(',').map(str::trim).filter(|item| !item.is_empty()) {
        let item = item.strip_prefix("http://").unwrap_or(item).trim_end_matches('/');
        let host_port = item.rsplit_once(':').filter(|(host, port)| {
            !host.is_empty()
                && !host.contains('/')
                && port.parse::<u16>().is_ok_and(|port| port > 0)
        });
        if host_port.is_none() {
            return Err(CliError::Usage(format!(
                "{origin}: invalid endpoint {item:?}: expected HOST:PORT"
            )));
        }
        endpoints.push(item.to_owned());
    }
    if endpoints.is_empty() || endpoints.len() > ENDPOINTS_MAX {
        return Err(CliError::Usage(format!(
            "{origin}: specify 1 to {ENDPOINTS_MAX} endpoints as HOST:PORT[,HOST:PORT...]"
        )));
    }
    Ok(endpoints)
}

/// The fields that cordctl needs from `dev.json`, the file in which `cordboard dev` lists the
/// processes of its local cluster.
#[derive(Deserialize)]
struct DevProcess {
    role: String,
    grpc: Option<String>,
    /// The directory that contains the development cluster's TLS certificates.
    #[serde(default)]
    tls: Option<PathBuf>,
}

/// Loads the TLS certificates from the command line, the environment or a local development
/// cluster, in that order.
fn with_certificates(
    options: &ConnectionOptions,
    endpoints: Vec<String>,
) -> Result<(Vec<String>, ClusterTls), CliError> {
    let given = |flag: &Option<PathBuf>, variable: &str| {
        flag.clone()
            .or_else(|| env::var_os(variable).filter(|path| !path.is_empty()).map(PathBuf::from))
    };
    let files = [
        given(&options.cluster_ca, "CORDCTL_CLUSTER_CA"),
        given(&options.cluster_certificate, "CORDCTL_CLUSTER_CERTIFICATE"),
        given(&options.cluster_key, "CORDCTL_CLUSTER_KEY"),
    ];
    match files {
        [None, None, None] => {
            let dev_folder =
                endpoints.iter().find_map(|endpoint| dev_cert_registry::find(endpoint));
            Ok((
                endpoints,
                dev_folder.map_or_else(
                    || Ok(ClusterTls::off()),
                    |folder| load_dev_certificates(&folder),
                )?,
            ))
        }
        [Some(ca), Some(certificate), Some(key)] => {
            Ok((endpoints, load_certificates(CertificateFiles { ca, certificate, key })?))
        }
        _ => Err(CliError::Usage(
            "--cluster-ca, --cluster-certificate and --cluster-key must be specified together"
                .to_owned(),
        )),
    }
}

fn load_dev_certificates(folder: &Path) -> Result<ClusterTls, CliError> {
    load_certificates(CertificateFiles::in_folder(folder, DEV_CERTIFICATE_NAME, AccessRole::Admin))
}

fn load_certificates(files: CertificateFiles) -> Result<ClusterTls, CliError> {
    ClusterTls::load(files).map_err(|error| CliError::Usage(error.to_string()))
}

fn read_dev_cluster(dir: &Path) -> Result<(Vec<String>, ClusterTls), CliError> {
    let path = dir.join("dev.json");
    let name = path.display();
    let text = fs::read(&path).map_err(|error| {
        let start = format!("start the cluster with `cordboard dev --dir {}`", dir.display());
        CliError::NoDevCluster(format!(
            "cannot read the development cluster's file {name}: {error}; {start}"
        ))
    })?;
    let processes: Vec<DevProcess> = serde_json::from_slice(&text).map_err(|error| {
        CliError::Usage(format!(
            "cannot parse {name}: {error}; restart `cordboard dev` to rewrite the file"
        ))
    })?;
    let tls = processes.iter().find_map(|process| process.tls.clone());
    let trust =
        tls.map_or_else(|| Ok(ClusterTls::off()), |folder| load_dev_certificates(&folder))?;
    let nodes: Vec<String> = processes
        .into_iter()
        .filter(|process| process.role == "node")
        .filter_map(|process| process.grpc)
        .collect();
    if nodes.is_empty() {
        return Err(CliError::NoDevCluster(format!(
            "the file {name} lists no nodes yet; wait until `cordboard dev` has finished starting"
        )));
    }
    Ok((parse_endpoints(&nodes.join(","), &name.to_string())?, trust))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_an_explicit_timeout_limits_large_requests() {
        for (given, expected_seconds) in [(None, 40), (Some(7.0), 7)] {
            let endpoint = Some("127.0.0.1:1".to_owned());
            let options = ConnectionOptions { endpoint, timeout: given, ..Default::default() };
            let cluster = ClusterConnection::from_options(&options)
                .expect("the connection options are valid");
            let mut cluster = cluster.with_default_timeout(Some(Duration::from_secs(30)));
            cluster.extend_timeout(Duration::from_secs(10));
            assert_eq!(cluster.timeout(), Duration::from_secs(expected_seconds));
            assert_eq!(cluster.is_timeout_given, given.is_some());
        }
    }
}
