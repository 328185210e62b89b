//! Reports the gateway's readiness and updates its gauges for the health and metrics endpoints.

use std::{
    collections::HashSet,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use media::MediaPlane;
use mtls::ClusterTls;

use crate::{
    cluster_config::SharedDirectory,
    monotonic_clock::{ClusterTimeOffset, MonotonicClock},
    observability::metrics::GatewayMetrics,
    prompt_resolver::is_audio_loaded,
    shard_connection::ShardConnection,
    shard_connector::{DIRECTORY_SHARD, ShardConnections, has_healthier_peer},
    sip_listener_probe::SipListenerProbe,
    sip_tls::SipTls,
    trunks::{SharedTrunks, lock_trunks},
};

/// The shared state from which readiness and metrics are read.
pub(crate) struct GatewayStatus {
    pub(crate) metrics: Arc<GatewayMetrics>,
    pub(crate) directory: SharedDirectory,
    pub(crate) shards: ShardConnections,
    pub(crate) active_legs: Arc<AtomicUsize>,
    pub(crate) media: MediaPlane,
    pub(crate) probe: Arc<SipListenerProbe>,
    pub(crate) trunks: SharedTrunks,
    pub(crate) clock: MonotonicClock,
    pub(crate) time_offset: ClusterTimeOffset,
    pub(crate) cluster_tls: ClusterTls,
    pub(crate) sip_tls: Option<SipTls>,
}

impl GatewayStatus {
    /// Returns the reasons why the gateway is not ready to take calls.
    pub(crate) fn not_ready_reasons(&self) -> Vec<String> {
        let failed_listeners = self.probe.failures();
        let view = self.directory.load();
        let Some(view) = view.as_ref() else {
            return failed_listeners.chain(["configuration not loaded yet".to_owned()]).collect();
        };
        let shards = self.shards.load();
        // Every tenant's shard must have a leader. Take the list of tenants from the configuration,
        // because the gateway may not have connected to a new tenant's shard yet. A quarantined tenant
        // is excused, or load balancers would take every gateway away from the other tenants.
        let has_leader = |tenant: u32| {
            shards.get(&tenant).is_some_and(|shard| shard.in_sync() || shard.is_quarantined())
        };
        let tenants = view.tenants.iter().copied().filter(|tenant| *tenant != DIRECTORY_SHARD);
        let leaderless = tenants
            .filter(|tenant| !has_leader(*tenant))
            .map(|tenant| format!("shard {tenant} has no leader"));
        let drained = shards.iter().filter(|(_, shard)| shard.is_draining());
        let drained = drained
            .map(|(tenant, _)| format!("drained: shard {tenant} sends no calls to this gateway"));
        let prompts_loading = (!self.metrics.faults.has_prompts.load(Ordering::Relaxed))
            .then(|| "prompts are still loading".to_owned());
        failed_listeners
            .chain(leaderless)
            .chain(drained)
            .chain(prompts_loading)
            .chain(self.own_faults())
            .collect()
    }

    /// Returns the faults for which new calls should go to other gateways.
    fn own_faults(&self) -> Vec<String> {
        let faults = &self.metrics.faults;
        if has_healthier_peer(&self.shards, faults) {
            return faults.describe();
        }
        let is_unproven = faults.is_store_unproven.load(Ordering::Relaxed)
            && !self.shards.load().values().any(ShardConnection::is_only_gateway);
        Vec::from_iter(
            is_unproven.then(|| "the recording store has not taken a write yet".to_owned()),
        )
    }

    /// Returns the version of the loaded cluster configuration, or 0 if there is none.
    pub(crate) fn directory_version(&self) -> u64 {
        self.directory.load().as_ref().map_or(0, |view| view.version)
    }

    /// Counts the configuration's audio files that are not loaded, also while they are being downloaded.
    fn missing_prompts(&self) -> usize {
        let Some(view) = self.directory.load_full() else { return 0 };
        let is_missing = |(_, audio_id): &(u32, &str)| !is_audio_loaded(&self.media, audio_id);
        view.prompts.audio_ids().filter(is_missing).collect::<HashSet<_>>().len()
    }

    /// Updates the gauges that are not maintained continuously: the configuration version, missing prompts,
    /// pending commands, trunk status, media counters and certificate expiry times.
    pub(crate) fn update_gauges(&self) {
        self.metrics.ready.set(self.not_ready_reasons().is_empty().into());
        self.metrics
            .directory_version
            .set(i64::try_from(self.directory_version()).unwrap_or(i64::MAX));
        self.metrics.prompts_missing.set(i64::try_from(self.missing_prompts()).unwrap_or(i64::MAX));
        let pending: usize = self.shards.load().values().map(ShardConnection::pending).sum();
        self.metrics.commands_pending.set(i64::try_from(pending).unwrap_or(i64::MAX));
        self.metrics.trunks(&lock_trunks(&self.trunks).statuses(self.clock.now_ms()));
        let faults = &self.metrics.faults;
        let is_faulty = !faults.describe().is_empty() || faults.is_cut_off.load(Ordering::Relaxed);
        self.metrics.faulty.set(is_faulty.into());
        self.metrics.media(&self.media);
        self.metrics.certificates.set(self.cluster_tls.expiry_times());
        self.metrics.certificates.set([("sip", self.sip_tls.as_ref().and_then(SipTls::expiry))]);
    }
}
