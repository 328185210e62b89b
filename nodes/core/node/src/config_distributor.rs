//! Copies each tenant's configuration from the cluster directory (shard 0) to the shard that hosts
//! the tenant.
//!
//! The leader of shard 0 does this, and retries until every tenant is up to date. A leader change
//! is harmless, because the new leader checks all tenants again.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use actix::dev::SendError;
use api_types::TenantName;
use cluster_version::Feature;
use config::{ConfigKey, DocumentStore};
use futures::future::join_all;
use proto::v1::{
    BootstrapCluster, ChangeDocuments, CommandId, Configure, DirectoryDocuments, DirectoryEntry,
    Document, DocumentKey, GetDocumentsRequest, KeysRequest, RejectionCode, SetClusterVersion,
    TenancyReply, TenancyRequest, TenantRow, TenantShardStatus, Totals, TotalsRequest, command,
    directory_entry, document, peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
    tenancy_request::Change,
};
use tokio::sync::{mpsc, oneshot, watch};

mod config_update_parts;
mod supervisor_roles;

use crate::{
    actor::{ProposeDirectory, ReadLocalReplicas},
    core::ShardCore,
    directory::{Directory, GatewayConfigRevision, document_tenant},
    resource_limits::{self, ResourceLimit},
    shard_actor_map::ShardActorMap,
    shard_router::{ShardRouter, ShardUnavailable},
    shard_tenants::{DEFAULT_TENANT, FIRST_INSTALLED_TENANT},
    tenant_move_protocol::empty_tenant,
};

/// Timeout for one query or command to a shard.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// Pause between attempts to send a tenant its current configuration.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// Maximum number of tenants that are configured concurrently.
const CONCURRENT_TENANTS_MAX: usize = 16;

/// The background task that initialises the replicated directory of a new cluster and sends each
/// tenant its configuration.
pub(crate) struct ConfigDistributor {
    /// Routes requests to shard leaders.
    pub shards: ShardRouter,
    /// This node's shard actors.
    pub owners: ShardActorMap,
    /// Signals each change to the replicated cluster directory that this node applies.
    pub directory: watch::Receiver<GatewayConfigRevision>,
    /// Receives the shards in which this node has become leader.
    pub leadership_gained: mpsc::UnboundedReceiver<u32>,
    /// The number of tenant shards, if this node bootstraps the cluster.
    pub tenant_shards: u32,
    /// The initial cluster version, if this node bootstraps the cluster.
    pub cluster_version: u32,
    /// The (configuration version, cluster version) that this node last delivered to each tenant,
    /// keyed by tenant number.
    pub delivered: BTreeMap<u32, (u64, u32)>,
}

impl ConfigDistributor {
    /// Distributes configuration until the node stops.
    pub(crate) async fn run(mut self) {
        loop {
            let due = tokio::select! {
                gained = self.leadership_gained.recv() => match gained {
                    Some(0) => {
                        // This node has just become the leader of the cluster directory. Forget
                        // what it sent earlier, because another leader may have sent other versions
                        // since.
                        self.delivered.clear();
                        true
                    }
                    Some(_) => self.leads_directory().await,
                    None => return,
                },
                changed = self.directory.changed() => match changed {
                    Ok(()) => self.leads_directory().await,
                    Err(_) => return,
                },
            };
            while due && self.leads_directory().await {
                match self.deliver().await {
                    Ok(true) => break,
                    Ok(false) => tokio::time::sleep(RETRY_INTERVAL).await,
                    Err(error) => {
                        tracing::debug!(%error, "cannot deliver the configuration to the shards yet; retrying");
                        tokio::time::sleep(RETRY_INTERVAL).await;
                    }
                }
            }
        }
    }

    async fn leads_directory(&self) -> bool {
        let Some(owner) = self.owners.of(0) else { return false };
        loop {
            let (answer, receiver) = oneshot::channel();
            let read = move |core: &ShardCore| {
                let _ = answer.send(core.leads(0));
            };
            match owner.try_send(ReadLocalReplicas { at: Box::new(read) }) {
                Ok(()) => return receiver.await.unwrap_or(false),
                Err(SendError::Full(_)) => {
                    resource_limits::reached(ResourceLimit::Mailbox);
                    tokio::time::sleep(RETRY_INTERVAL).await;
                }
                Err(SendError::Closed(_)) => return false,
            }
        }
    }

    /// Configures all outdated tenants, and returns true if every tenant is now up to date.
    async fn deliver(&mut self) -> Result<bool, ShardUnavailable> {
        let Ok(snapshot) = self.shards.queries().read_directory_as_leader(ConfigSnapshot::of).await
        else {
            return Ok(false);
        };
        if !snapshot.is_bootstrapped {
            self.bootstrap().await;
            return Ok(false);
        }
        let due: Vec<TenantRow> = snapshot
            .tenants
            .iter()
            .filter(|row| !self.is_delivered(row, snapshot.cluster_version))
            .cloned()
            .collect();
        let mut all = true;
        for batch in due.chunks(CONCURRENT_TENANTS_MAX) {
            let configured =
                join_all(batch.iter().map(|row| configure(&self.shards, &snapshot, row))).await;
            for (row, configured) in batch.iter().zip(configured) {
                match configured {
                    Ok(true) => drop(
                        self.delivered
                            .insert(row.number, (row.documents, snapshot.cluster_version)),
                    ),
                    Ok(false) => all = false,
                    Err(error) => {
                        tracing::debug!(
                            tenant = row.name, %error,
                            "cannot deliver the configuration to the shards yet; retrying"
                        );
                        all = false;
                    }
                }
            }
        }
        Ok(all)
    }

    fn is_delivered(&self, row: &TenantRow, cluster_version: u32) -> bool {
        let delivered = self.delivered.get(&row.number);
        delivered.is_some_and(|(version, delivered_cluster_version)| {
            *version >= row.documents && *delivered_cluster_version >= cluster_version
        })
    }

    async fn bootstrap(&self) {
        let (mut name, mut secret) = ([0; 8], vec![0; 32]);
        if let Err(error) = getrandom::fill(&mut name).and_then(|()| getrandom::fill(&mut secret)) {
            tracing::error!(%error, "cannot bootstrap the cluster: the operating system provided no random bytes");
            return;
        }
        let found = BootstrapCluster {
            cluster: name.iter().map(|byte| format!("{byte:02x}")).collect(),
            secret,
            realm: config::REALM.into(),
            shards: (1..=self.tenant_shards).collect(),
            rules: self.cluster_version,
        };
        match propose(&self.owners, directory_entry::Kind::Found(found)).await {
            Some(Ok(())) => tracing::info!("cluster bootstrapped"),
            outcome => {
                tracing::debug!(
                    ?outcome,
                    "bootstrap was not committed; another node may be bootstrapping the cluster"
                )
            }
        }
    }
}

/// A copy of the configuration, tenant list and cluster version from the cluster directory, for
/// distribution to the tenants.
#[derive(Clone)]
pub struct ConfigSnapshot {
    is_bootstrapped: bool,
    cluster_version: u32,
    tenants: Vec<TenantRow>,
    documents: Arc<DocumentStore>,
}

impl ConfigSnapshot {
    fn of(directory: &Directory) -> Self {
        Self {
            is_bootstrapped: directory.identity().is_some(),
            cluster_version: directory.cluster_version(),
            tenants: directory.tenants().cloned().collect(),
            documents: Arc::clone(directory.document_store()),
        }
    }
}

impl From<DirectoryDocuments> for ConfigSnapshot {
    fn from(from: DirectoryDocuments) -> Self {
        let document_store = from.documents.into_iter().collect();
        Self {
            is_bootstrapped: true,
            cluster_version: from.rules,
            tenants: from.tenants,
            documents: Arc::new(document_store),
        }
    }
}

/// Creates the tenant's state machine on its assigned shard, unless it already exists there.
/// Returns the tenant's status on that shard.
async fn ensure_tenant_exists(
    shards: &ShardRouter,
    row: &TenantRow,
) -> Result<TenancyReply, ShardUnavailable> {
    let (shard, tenant) = (row.shard, row.number);
    let known = shards
        .change_tenancy(TenancyRequest { shard, tenant, change: None }, REQUEST_TIMEOUT)
        .await?;
    if known.standing() != TenantShardStatus::Unspecified || tenant < FIRST_INSTALLED_TENANT {
        return Ok(known);
    }
    shards
        .change_tenancy(
            TenancyRequest { shard, tenant, change: Some(Change::Install(empty_tenant(row))) },
            REQUEST_TIMEOUT,
        )
        .await
}

/// Brings a tenant to the current cluster version and configuration. Returns false if this must be
/// retried.
///
/// # Errors
///
/// Fails if no leader responds in time.
pub async fn configure(
    shards: &ShardRouter,
    snapshot: &ConfigSnapshot,
    row: &TenantRow,
) -> Result<bool, ShardUnavailable> {
    let (tenant, version) = (row.number, row.documents);
    ensure_tenant_exists(shards, row).await?;
    let known = versions(shards, tenant, REQUEST_TIMEOUT).await?;
    // Raise the tenant's state machine to the current cluster version. This is safe, because the
    // cluster version is raised only after every node supports it.
    if Feature::NodeRegistry.is_enabled(snapshot.cluster_version)
        && known.rules < snapshot.cluster_version
    {
        let set = SetClusterVersion { version: snapshot.cluster_version };
        match shards.submit(tenant, command::Kind::SetRules(set), REQUEST_TIMEOUT).await? {
            Ok(()) => {
                tracing::info!(
                    tenant = row.name,
                    cluster_version = snapshot.cluster_version,
                    "the tenant now uses the new cluster version"
                )
            }
            Err(rejection) => {
                tracing::error!(
                    tenant = row.name,
                    detail = rejection.detail,
                    "cannot upgrade a tenant to the new cluster version: the shard that hosts the tenant rejected \
                     the upgrade"
                );
                return Ok(false);
            }
        }
    }
    let is_current = known.config_version >= version;
    if !is_current && !send_changes(shards, snapshot, row, known.config_version).await? {
        return Ok(false);
    }
    // A tenant that is already current may have been upgraded by an attempt that was interrupted.
    if is_current || known.rules < snapshot.cluster_version {
        supervisor_roles::resend(shards, snapshot, row).await?;
    }
    Ok(true)
}

/// Brings a tenant from the configuration version `from_version` to the current one. Returns false if
/// this must be retried.
async fn send_changes(
    shards: &ShardRouter,
    snapshot: &ConfigSnapshot,
    row: &TenantRow,
    from_version: u64,
) -> Result<bool, ShardUnavailable> {
    let (tenant, version) = (row.number, row.documents);
    if Feature::IncrementalConfig.is_enabled(snapshot.cluster_version)
        && let Some(parts) = update_parts(shards, snapshot, row, from_version).await?
    {
        for part in parts {
            match shards
                .submit(tenant, command::Kind::ChangeDocuments(part), REQUEST_TIMEOUT)
                .await?
            {
                Ok(()) => {}
                Err(rejection) if rejection.code() == RejectionCode::Stale => return Ok(false),
                Err(rejection) => {
                    tracing::error!(
                        tenant = row.name,
                        detail = rejection.detail,
                        "a tenant's shard rejected an incremental configuration update; sending the full \
                         configuration instead"
                    );
                    return send_full_config(shards, snapshot, row).await;
                }
            }
        }
        tracing::info!(tenant = row.name, version, "configuration applied to the tenant");
        return Ok(true);
    }
    send_full_config(shards, snapshot, row).await
}

/// Builds the commands that update a tenant from configuration version `from_version` to the
/// current one.
///
/// They contain only the changes if the old version is still cached, and the whole configuration
/// otherwise. In that second case, returns `None` if the tenant's leader is too old to list the
/// documents that it has.
async fn update_parts(
    shards: &ShardRouter,
    snapshot: &ConfigSnapshot,
    row: &TenantRow,
    from_version: u64,
) -> Result<Option<Vec<ChangeDocuments>>, ShardUnavailable> {
    let (name, version) = (row.tenant_name().into_owned(), row.documents);
    let since = shards
        .queries()
        .read_directory_as_leader(move |directory: &Directory| {
            directory.configs_since(from_version)
        })
        .await;
    // Compare the configurations on a blocking thread, because a large configuration would stall
    // the async runtime.
    if let Ok(Some(since)) = since {
        let compare = move || {
            let mut changes = since.changes();
            changes.retain(|change| match change.document.as_deref() {
                Some(document) => applies_to(document, name.as_ref()),
                None => change.tenant == name,
            });
            let removed = changes
                .iter()
                .filter(|change| change.document.is_none())
                .map(|change| key_to_proto(&change.key));
            let removed = removed.collect();
            config_update_parts::split_update(
                from_version,
                version,
                changes.into_iter().filter_map(|change| change.document),
                removed,
            )
        };
        return Ok(tokio::task::spawn_blocking(compare).await.ok());
    }
    let reply = shards.query(row.number, PeerQuery::Keys(KeysRequest {}), REQUEST_TIMEOUT).await?;
    let Some(PeerQueryResult::Keys(tenant_keys)) = reply else {
        return Ok(None);
    };
    let document_store = Arc::clone(&snapshot.documents);
    let compare = move || {
        let tenant_documents =
            document_store.after(None).filter(|(_, document)| applies_to(document, name.as_ref()));
        let tenant_documents: Vec<_> = tenant_documents
            .map(|(key, document)| (key, config::effective_document(&document_store, document)))
            .collect();
        config_update_parts::full_update(
            from_version,
            version,
            tenant_documents.iter().map(|(key, document)| (*key, document)),
            tenant_keys.keys,
        )
    };
    Ok(tokio::task::spawn_blocking(compare).await.ok())
}

fn key_to_proto(key: &ConfigKey) -> DocumentKey {
    DocumentKey {
        kind: key.kind.name.to_owned(),
        name: key.name.clone(),
        tenant: key.tenant.clone(),
    }
}

/// Returns whether a configuration document must be sent to a tenant. Time zones and trunks are
/// shared by all tenants.
fn applies_to(document: &Document, tenant: TenantName<&str>) -> bool {
    match document.kind {
        Some(document::Kind::Zone(_) | document::Kind::Trunk(_)) => true,
        _ => document_tenant(document) == tenant,
    }
}

/// Sends a tenant its whole configuration in one command.
async fn send_full_config(
    shards: &ShardRouter,
    snapshot: &ConfigSnapshot,
    row: &TenantRow,
) -> Result<bool, ShardUnavailable> {
    let version = row.documents;
    let (document_store, name) = (Arc::clone(&snapshot.documents), row.tenant_name().into_owned());
    let copy = move || {
        let tenant_documents =
            document_store.documents().filter(|document| applies_to(document, name.as_ref()));
        tenant_documents
            .map(|document| {
                Arc::unwrap_or_clone(config::effective_document(&document_store, document))
            })
            .collect()
    };
    let Ok(documents) = tokio::task::spawn_blocking(copy).await else { return Ok(false) };
    let configure = Configure { version, documents };
    match shards.submit(row.number, command::Kind::Configure(configure), REQUEST_TIMEOUT).await? {
        Ok(()) => tracing::info!(tenant = row.name, version, "configuration applied to the tenant"),
        Err(rejection) if rejection.code() == RejectionCode::Stale => return Ok(false),
        Err(rejection) => {
            // The configuration was already validated, so retrying would not help. Log the
            // rejection and continue with the other tenants.
            tracing::error!(
                tenant = row.name,
                detail = rejection.detail,
                "cannot update a tenant's configuration: the shard that hosts the tenant rejected the update"
            );
        }
    }
    Ok(true)
}

/// Proposes a change to the replicated cluster directory (shard 0). Returns `None` if this node is
/// not its leader or loses leadership.
pub(crate) async fn propose(
    owners: &ShardActorMap,
    kind: directory_entry::Kind,
) -> Option<Result<(), proto::v1::Rejection>> {
    let mut number = [0; 8];
    getrandom::fill(&mut number).ok()?;
    let id = Some(CommandId { sender: 0, number: u64::from_le_bytes(number) });
    let (done, outcome_receiver) = oneshot::channel();
    let entry = DirectoryEntry { at_ms: 0, id, kind: Some(kind) };
    owners.of(0)?.try_send(ProposeDirectory { entry, done }).ok()?;
    // A deposed leader never reports an outcome, so the wait needs a timeout.
    tokio::time::timeout(REQUEST_TIMEOUT, outcome_receiver).await.ok()?.ok()?.ok()
}

/// Reads the cluster directory and the requested configuration documents from the directory's
/// leader. A leader of an earlier release returns all documents.
///
/// # Errors
/// Fails if no leader responds in time.
pub async fn fetch_directory(
    shards: &ShardRouter,
    filter: GetDocumentsRequest,
    wait: Duration,
) -> Result<Option<DirectoryDocuments>, ShardUnavailable> {
    Ok(match shards.query(0, PeerQuery::Documents(filter), wait).await? {
        Some(PeerQueryResult::Documents(mut documents)) => {
            if documents.tenants.is_empty() && !documents.cluster.is_empty() {
                // The reply has no tenant list, so it comes from an earlier release that supports
                // only the `main` tenant.
                let name = TenantName::DEFAULT.display_name().into();
                let version = documents.version;
                documents.tenants = vec![TenantRow {
                    number: DEFAULT_TENANT,
                    name,
                    shard: DEFAULT_TENANT,
                    documents: version,
                    ..TenantRow::default()
                }];
            }
            Some(documents)
        }
        _ => None,
    })
}

/// Returns the configuration version that a tenant has applied.
///
/// # Errors
///
/// Fails if no leader responds in time.
pub async fn config_version(
    shards: &ShardRouter,
    tenant: u32,
    wait: Duration,
) -> Result<u64, ShardUnavailable> {
    versions(shards, tenant, wait).await.map(|totals| totals.config_version)
}

async fn versions(
    shards: &ShardRouter,
    tenant: u32,
    wait: Duration,
) -> Result<Totals, ShardUnavailable> {
    let query = PeerQuery::Totals(TotalsRequest { versions_only: true });
    Ok(match shards.query(tenant, query, wait).await? {
        Some(PeerQueryResult::Totals(totals)) => totals,
        _ => Totals::default(),
    })
}
