//! Creates a tenant's first recording key, and notices a missing master key. Only the leader of
//! shard 0 does so.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use api_types::TenantName;
use config::DocumentStore;
use node::{
    directory::{Directory, RecordingTenant, document_tenant},
    metrics::{gauge_value, recording_metrics::RecordingMetrics},
    poll_timer::next_poll,
    task_dispatcher::WorkerTaskError,
};
use proto::v1::{Document, RecordingKey, document::Kind};
use tokio::time::Instant;

use super::RecordingTasks;

/// How often the configuration is checked for tenants that start to record.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The shortest time between two warnings about a key that cannot be created.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);
/// How often a worker is asked to decrypt with each master key that is in use.
const MASTER_KEY_CHECK_INTERVAL: Duration = Duration::from_secs(30);

pub(crate) struct KeyMaintenance {
    tasks: RecordingTasks,
    metrics: RecordingMetrics,
    next_warning: Instant,
}

/// A master key that is in use.
struct MasterKeyUse {
    /// One tenant with one version that the master key encrypts.
    sample: RecordingTenant,
    tenants: BTreeSet<TenantName>,
}

impl KeyMaintenance {
    pub(crate) fn new(tasks: RecordingTasks, metrics: RecordingMetrics) -> Self {
        Self { tasks, metrics, next_warning: Instant::now() }
    }

    pub(crate) async fn run(mut self) {
        let (mut scanned_version, mut without_key) = (0, BTreeSet::new());
        let mut recording = RecordingTenants::default();
        let (mut next_check, mut without_master_key) = (Instant::now(), 0);
        loop {
            next_poll(POLL_INTERVAL).await;
            let has_worker = self.tasks.dispatcher.recording_workers() > 0;
            if has_worker {
                let changed = move |directory: &Directory| {
                    (directory.version() != scanned_version).then(|| {
                        let keys = directory.recording_keys().map(|(name, _)| name.into_owned());
                        let documents = Arc::clone(directory.document_store());
                        (directory.version(), documents, keys.collect::<BTreeSet<_>>())
                    })
                };
                if let Some(Some((version, documents, with_key))) =
                    self.tasks.shards.queries().read_local_directory(changed).await
                {
                    let known = recording.clone();
                    let update = move || known.updated(documents);
                    if let Ok(updated) = tokio::task::spawn_blocking(update).await {
                        (scanned_version, recording) = (version, updated);
                        let tenants = recording.counts.keys().cloned();
                        without_key = tenants.filter(|name| !with_key.contains(name)).collect();
                    }
                }
                if Instant::now() >= next_check {
                    without_master_key = self.count_tenants_without_master_key().await;
                    next_check = Instant::now() + MASTER_KEY_CHECK_INTERVAL;
                }
            }
            let failed = self.create_first_keys(&mut without_key).await;
            self.metrics.keys_unavailable.set(gauge_value(failed + without_master_key));
        }
    }

    /// Removes the tenants that have a key now, and returns for how many this node has failed.
    async fn create_first_keys(&mut self, tenants: &mut BTreeSet<TenantName>) -> u64 {
        if tenants.is_empty() {
            return 0;
        }
        let mut remaining = std::mem::take(tenants);
        let (fallback, queries) = (remaining.clone(), self.tasks.shards.queries());
        let remove_done = move |directory: &Directory| {
            directory
                .recording_keys()
                .for_each(|(name, _)| _ = remaining.remove(&name.into_owned()));
            remaining
        };
        *tenants = queries.read_local_directory(remove_done).await.unwrap_or(fallback);
        let mut failed = 0;
        for name in &*tenants {
            let Some(tenant) = self.tasks.tenant_as_leader(name.as_ref()).await else { break };
            if !tenant.keys.is_empty() {
                continue;
            }
            let name = name.display_name();
            match self.tasks.add_key(&tenant).await {
                Ok(_) => tracing::info!(tenant = name, "created the tenant's recording key"),
                Err(error) => {
                    self.metrics.count_failures("create_key", 1);
                    failed += 1;
                    if Instant::now() >= self.next_warning {
                        self.next_warning = Instant::now() + WARNING_INTERVAL;
                        tracing::warn!(tenant = name, %error, "cannot create a recording key; retrying");
                    }
                }
            }
        }
        failed
    }

    async fn count_tenants_without_master_key(&self) -> u64 {
        let queries = self.tasks.shards.queries();
        if queries.read_local_directory(Directory::has_recording_keys).await != Some(true) {
            return 0;
        }
        let mut affected = BTreeSet::new();
        for used in queries.read_directory_as_leader(master_keys).await.unwrap_or_default() {
            if let Err(WorkerTaskError::Permanent(error)) =
                self.tasks.reencrypted_keys(&used.sample).await
            {
                let tenants = used.tenants.len();
                tracing::error!(tenants, error, "a worker cannot decrypt the recording keys");
                affected.extend(used.tenants);
            }
        }
        affected.len() as u64
    }
}

/// The tenants that have a document that can cause recording.
#[derive(Clone, Default)]
struct RecordingTenants {
    /// The configuration that was counted.
    documents: Arc<DocumentStore>,
    /// The number of such documents, by tenant.
    counts: BTreeMap<TenantName, usize>,
}

impl RecordingTenants {
    /// Follows the configuration to another version, reading only the documents that differ.
    fn updated(self, documents: Arc<DocumentStore>) -> Self {
        let mut counts = self.counts;
        let records = |document: &&Arc<Document>| {
            document.kind.as_ref().and_then(Kind::field_that_records).is_some()
        };
        for (_, before, after) in documents.changes_since(&self.documents) {
            if let Some(before) = before.filter(records) {
                counts.entry(document_tenant(before).into_owned()).and_modify(|count| *count -= 1);
            }
            if let Some(after) = after.filter(records) {
                *counts.entry(document_tenant(after).into_owned()).or_default() += 1;
            }
        }
        counts.retain(|_, count| *count > 0);
        Self { documents, counts }
    }
}

fn master_keys(directory: &Directory) -> Vec<MasterKeyUse> {
    let mut uses = BTreeMap::<&str, MasterKeyUse>::new();
    for (name, row) in directory.recording_keys() {
        let first_use = |key: &RecordingKey| {
            let (name, keys) = (name.into_owned(), vec![key.clone()]);
            let sample = RecordingTenant { name, number: row.tenant, keys, rewrapped_version: 0 };
            MasterKeyUse { sample, tenants: BTreeSet::new() }
        };
        for key in &row.keys {
            let used = uses.entry(&key.master_key_id).or_insert_with(|| first_use(key));
            used.tenants.insert(name.into_owned());
        }
    }
    uses.into_values().collect()
}
