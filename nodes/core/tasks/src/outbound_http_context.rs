//! Collects what a worker needs for a tenant's outbound HTTP requests: the egress rules, the
//! addresses of the cluster, and the values of secrets.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use api_types::TenantName;
use auth::{SecretSlot, SecretsKeys};
use node::{
    directory::{Directory, SecretAccess},
    node_config::NodeConfig,
    shard_router::ShardRouter,
    task_dispatcher::WorkerTaskError,
};
use proto::v1::{
    HttpContext, ListGatewaysRequest, LookupError, SecretValue, document,
    peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};

/// Timeout for asking a tenant's leader for its gateway addresses, when this node does not host the
/// tenant.
const GATEWAY_QUERY_TIMEOUT: Duration = Duration::from_millis(500);
/// Minimum time between two log messages about the same problem.
const LOG_THROTTLE_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum number of problems remembered for log throttling.
const LOGGED_PROBLEMS_MAX: usize = 1_000;

/// Collects the egress rules and secrets ([`HttpContext`]) that a worker needs for an IVR HTTP
/// lookup, an external routing request, an SSO login or a webhook.
pub struct OutboundHttpContextBuilder {
    shards: ShardRouter,
    /// The ports on which this process listens, which outbound HTTP requests must not reach.
    ports: Vec<u32>,
    /// The `--secrets` directory, with one file per secret. Its files take precedence over secrets
    /// stored in the cluster.
    secrets: Option<PathBuf>,
    keys: SecretsKeys,
    logged: Mutex<BTreeMap<String, Instant>>,
}

impl OutboundHttpContextBuilder {
    /// Creates the builder from the node's flags.
    pub fn new(config: &NodeConfig, shards: ShardRouter) -> Self {
        let port_of = |endpoint: &str| endpoint.rsplit_once(':')?.1.parse().ok();
        let ports = [config.http.map(|http| http.port()), port_of(&config.grpc)];
        let ports = ports.into_iter().flatten().map(u32::from).collect();
        Self {
            shards,
            ports,
            secrets: config.secrets.clone(),
            keys: SecretsKeys::new(&config.secrets_keys),
            logged: Mutex::default(),
        }
    }

    /// Returns the current egress rules and the named secrets for a tenant's request.
    pub(crate) async fn request_context(
        &self,
        tenant: u32,
        secrets: Vec<String>,
    ) -> Result<HttpContext, WorkerTaskError> {
        let incomplete = |why: &str| WorkerTaskError::Http(LookupError::Incomplete, why.to_owned());
        let read = move |directory: &Directory| EgressSettings::of(directory, tenant, secrets);
        let settings =
            self.shards.queries().read_local_directory(read).await.flatten().ok_or_else(|| {
                incomplete("this node has not loaded the tenant's configuration yet")
            })?;
        let mut secrets = BTreeMap::new();
        for (secret, access) in settings.secrets {
            let Some(value) = self.secret(settings.tenant.as_ref(), &secret, access).await else {
                let tenant = settings.tenant.display_name();
                self.log_throttled(&format!("{tenant}/{secret}"), || {
                    tracing::warn!(
                        tenant,
                        secret,
                        "HTTP request not sent: the tenant has no secret with this name"
                    );
                });
                return Err(incomplete(&format!("the secret {secret} does not exist")));
            };
            secrets.insert(secret, value);
        }
        Ok(HttpContext {
            allow: settings.allow,
            deny: settings.deny,
            nodes: self.shards.members().endpoints(),
            gateways: self.gateways_of(tenant).await,
            ports: self.ports.clone(),
            secrets,
            tenant: settings.tenant.wire_name().to_owned(),
        })
    }

    /// Returns the name of the tenant with this number, if this node knows it.
    pub(crate) async fn tenant_name(&self, tenant: u32) -> Option<TenantName> {
        let read = move |directory: &Directory| {
            directory
                .tenants()
                .find(|row| row.number == tenant)
                .map(|row| row.tenant_name().into_owned())
        };
        self.shards.queries().read_local_directory(read).await.flatten()
    }

    /// Calls `log`, unless the same problem was logged recently.
    pub(crate) fn log_throttled(&self, problem: &str, log: impl FnOnce()) {
        let mut logged = self.logged.lock().unwrap_or_else(PoisonError::into_inner);
        logged.retain(|_, at| at.elapsed() < LOG_THROTTLE_INTERVAL);
        if !logged.contains_key(problem) && logged.len() < LOGGED_PROBLEMS_MAX {
            logged.insert(problem.to_owned(), Instant::now());
            log();
        }
    }

    async fn gateways_of(&self, tenant: u32) -> Vec<String> {
        if let Some(local_gateways) = self.shards.queries().gateways_of(tenant).await {
            return local_gateways;
        }
        let query = PeerQuery::Gateways(ListGatewaysRequest {});
        match self.shards.query(tenant, query, GATEWAY_QUERY_TIMEOUT).await {
            Ok(Some(PeerQueryResult::Gateways(list))) => {
                list.gateways.into_iter().map(|gateway| gateway.sip).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns a secret's value from the node's `--secrets` directory, or else from the cluster's
    /// store.
    pub async fn secret(
        &self,
        tenant: TenantName<&str>,
        name: &str,
        access: SecretAccess,
    ) -> Option<String> {
        if let Some(folder) = self.secrets.as_ref().filter(|_| is_file_name(name)) {
            // The default tenant's wire name is not a file name, so it has only the shared files.
            let subfolder = tenant.wire_name();
            let tenant_path =
                is_file_name(subfolder).then(|| folder.join("tenants").join(subfolder).join(name));
            for path in
                tenant_path.into_iter().chain(access.may_use_shared_file.then(|| folder.join(name)))
            {
                if let Some(value) = read_secret(&path).await {
                    return Some(value);
                }
            }
        }
        self.decrypt(tenant, name, &access.value?)
    }

    /// Returns the text of a stored secret, or logs why this node cannot decrypt it.
    pub fn decrypt(
        &self,
        tenant: TenantName<&str>,
        name: &str,
        value: &SecretValue,
    ) -> Option<String> {
        let text =
            self.keys.decrypt(SecretSlot::Secret { tenant: tenant.wire_name(), name }, value);
        let log = |status: &tonic::Status| {
            let tenant = tenant.display_name();
            let why = status.message();
            self.log_throttled(why, || {
                tracing::error!(tenant, secret = name, why, "cannot decrypt a secret")
            });
        };
        text.inspect_err(log).ok()
    }
}

fn is_file_name(name: &str) -> bool {
    config::limits::is_name(name) && name != "." && name != ".."
}

async fn read_secret(path: &Path) -> Option<String> {
    let text = tokio::fs::read_to_string(path).await.ok()?;
    let line = text.trim_end_matches(['\r', '\n']);
    let is_plain = line.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic());
    (is_plain && !line.is_empty()).then(|| line.to_owned())
}

/// The tenant name, egress rules and secrets for an outbound HTTP request, as read from the
/// cluster's configuration.
struct EgressSettings {
    tenant: TenantName,
    allow: Vec<String>,
    deny: Vec<String>,
    secrets: Vec<(String, SecretAccess)>,
}

impl EgressSettings {
    /// Reads the egress rules and secrets from this node's replica of the cluster directory.
    /// Returns `None` if that replica does not know the tenant yet.
    fn of(directory: &Directory, tenant: u32, secrets: Vec<String>) -> Option<Self> {
        let tenant = directory.tenants().find(|row| row.number == tenant)?.tenant_name();
        let secrets = secrets
            .into_iter()
            .map(|name| (name.clone(), directory.secret(tenant, &name)))
            .collect();
        let centres = directory.document_store().of_kind_named("Centre");
        let mut settings =
            Self { tenant: tenant.into_owned(), allow: Vec::new(), deny: Vec::new(), secrets };
        for document in centres {
            if let Some(document::Kind::Centre(centre)) = &document.kind {
                settings.allow.extend_from_slice(&centre.egress_allow);
                settings.deny.extend_from_slice(&centre.egress_deny);
            }
        }
        Some(settings)
    }
}
