//! Copies missing audio files from other nodes to this node. It needs the audio of all prompts, and
//! the voicemails of the tenants whose shards it replicates.
//!
//! A replica reports `audio_pending` until its audio has been copied. Meanwhile, the node is not
//! ready and the replica cannot be promoted to a Raft voter.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use tokio::{sync::watch, task::spawn_blocking, time::Instant};

use crate::{
    audio_store::AudioStore,
    audio_transfer::fetch,
    cluster_members::ClusterMember,
    directory::GatewayConfigRevision,
    metrics::{NodeMetrics, gauge_value},
    poll_timer::next_poll,
};

/// How often this node checks whether any of its replicas is waiting for audio files to be copied.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How often this node looks for new voicemails whose audio it must copy.
const SCAN_INTERVAL: Duration = Duration::from_secs(2);
/// How long to wait for audio files that cannot be copied because another node is unreachable.
/// After this time, this node becomes ready without them and counts them in the `sounds_missing`
/// metric.
const UNREACHABLE_WAIT: Duration = Duration::from_secs(60);
/// How often this node checks again that its audio files exist on disk, and deletes the unused
/// ones.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(600);

/// The background task that copies missing audio files from other nodes.
pub(crate) struct AudioSync {
    pub(crate) audio_store: AudioStore,
    pub(crate) directory: watch::Receiver<GatewayConfigRevision>,
    pub(crate) metrics: Arc<NodeMetrics>,
}

impl AudioSync {
    /// Copies missing audio files until the node stops.
    pub(crate) async fn run(mut self) {
        let mut on_disk = BTreeSet::new();
        let (mut last_cleanup, mut last_scan) = (Instant::now(), Instant::now());
        let mut blocked_since = None;
        loop {
            let has_changed = tokio::select! {
                Ok(()) = self.directory.changed() => true,
                () = next_poll(POLL_INTERVAL) => false,
            };
            let queries = self.audio_store.shards.queries();
            // Read the replicas' status before listing the audio files that they need. In the
            // opposite order, a replica could be marked as having all its audio on the basis of an
            // outdated list.
            let Some(replicas) = queries.describe().await.map(|node| node.replicas) else {
                continue;
            };
            if !has_changed
                && last_scan.elapsed() < SCAN_INTERVAL
                && !replicas.iter().any(|replica| replica.audio_pending)
            {
                continue;
            }
            let prompts =
                queries.read_local_directory(|directory| directory.required_audio().files).await;
            let Some((prompts, voicemails)) = prompts.zip(queries.voicemail_audio_names().await)
            else {
                continue;
            };
            let all: BTreeSet<String> = prompts.union(&voicemails).cloned().collect();
            if last_cleanup.elapsed() > CLEANUP_INTERVAL {
                (last_cleanup, on_disk) = (Instant::now(), BTreeSet::new());
                let (local_files, all) = (self.audio_store.local_files.clone(), all.clone());
                let _ = spawn_blocking(move || local_files.remove_unreferenced(&all)).await;
            }
            let wanted = if self.audio_store.object_store.is_enabled() { &prompts } else { &all };
            let should_retry = self.copy_missing(wanted, &mut on_disk).await;
            blocked_since = should_retry.then(|| blocked_since.unwrap_or_else(Instant::now));
            if blocked_since.is_none_or(|since| since.elapsed() > UNREACHABLE_WAIT) {
                queries.audio().set_synced(self.audio_store.shards.own_node(), &replicas);
            }
            last_scan = Instant::now();
        }
    }

    /// Copies the wanted audio files that this node lacks from other nodes. Returns true if a retry
    /// may get more, because a node did not answer or a disk write failed.
    async fn copy_missing(
        &self,
        wanted: &BTreeSet<String>,
        on_disk: &mut BTreeSet<String>,
    ) -> bool {
        let (local_files, unknown) = (
            self.audio_store.local_files.clone(),
            wanted.difference(on_disk).cloned().collect::<Vec<_>>(),
        );
        let checked = spawn_blocking(move || {
            unknown.into_iter().partition::<Vec<_>, _>(|name| local_files.has(name))
        })
        .await;
        let Ok((present, missing)) = checked else { return true };
        on_disk.extend(present);
        self.metrics.audio_missing.set(gauge_value(missing.len() as u64));
        let mut nodes: Vec<ClusterMember> = self.audio_store.other_nodes().collect();
        let (count, mut is_incomplete, mut disk_failed) = (nodes.len(), false, false);
        for name in missing {
            let Some(bytes) = self.fetch(&mut nodes, &name).await else {
                is_incomplete = true;
                continue;
            };
            let local_files = self.audio_store.local_files.clone();
            if matches!(spawn_blocking(move || local_files.write(&bytes)).await, Ok(Ok(_))) {
                on_disk.insert(name);
                self.metrics.audio_missing.dec();
            } else {
                disk_failed = true;
            }
        }
        disk_failed || is_incomplete && nodes.len() < count
    }

    /// Fetches an audio file from the first of `nodes` that has it. A node that fails to respond is
    /// removed from `nodes`, so that later fetches do not wait for it again.
    async fn fetch(&self, nodes: &mut Vec<ClusterMember>, name: &str) -> Option<Vec<u8>> {
        let mut index = 0;
        while let Some(node) = nodes.get(index) {
            match fetch(self.audio_store.shards.channels().channel(&node.endpoint), name).await {
                Ok(Some(bytes)) => return Some(bytes),
                Ok(None) => index += 1,
                Err(_) => drop(nodes.remove(index)),
            }
        }
        None
    }
}
