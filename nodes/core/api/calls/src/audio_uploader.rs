//! Uploads voicemail audio from the nodes' disks to the object store, and deletes the audio of
//! deleted voicemails. Audio is stored on disk first, so callers never wait for the store and an
//! outage loses nothing.

use std::{collections::BTreeSet, time::Duration};

use audio::UNREFERENCED_GRACE_PERIOD;
use node::{
    audio_store::AudioStore,
    directory::{Directory, ErasedAudio},
    monotonic_clock::now_us,
    task_dispatcher::WorkerTaskError,
    voicemail_store::{ObjectStorePrefix, VoicemailObjectListing},
};
use node_api::{cluster_querier::ClusterQuerier, tenant_scope::TenantScope};
use tokio::{
    task::spawn_blocking,
    time::{Instant, sleep},
};

/// Interval between checks for new voicemails.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Delay before an upload is retried after the object store has failed.
const RETRY_DELAY: Duration = Duration::from_secs(30);
/// Interval at which the object store is listed and the audio of deleted voicemails is removed from
/// it.
const LIST_INTERVAL: Duration = Duration::from_secs(600);

/// The background task that moves voicemail audio to the object store.
pub(crate) struct AudioUploader {
    pub(crate) audio_store: AudioStore,
}

/// A cached listing of the voicemail audio in the object store, as (this cluster's key prefix, time
/// of the listing, object names).
type CachedObjectListing = Option<(ObjectStorePrefix, Instant, BTreeSet<String>)>;

impl AudioUploader {
    /// Uploads new voicemail audio to the object store until the node stops.
    pub(crate) async fn run(self) {
        let mut cached = None;
        loop {
            let pause = match self.upload_pending(&mut cached).await {
                Ok(()) => POLL_INTERVAL,
                Err(error) => {
                    tracing::warn!(
                        %error,
                        "cannot upload to the voicemail store; keeping the audio on the nodes' disks until an upload \
                         succeeds"
                    );
                    RETRY_DELAY
                }
            };
            sleep(pause).await;
        }
    }

    async fn upload_pending(
        &self,
        cached: &mut CachedObjectListing,
    ) -> Result<(), WorkerTaskError> {
        if !self.audio_store.object_store.is_enabled() {
            return Ok(());
        }
        let queries = self.audio_store.shards.queries();
        let Some(voicemails) = queries.voicemail_audio_names().await else { return Ok(()) };
        let read_directory = |directory: &Directory| {
            let erased = directory.tombstones().audio().clone();
            Some((ObjectStorePrefix::of(directory)?, directory.required_audio().files, erased))
        };
        let Some((area, prompts, erased)) =
            queries.read_local_directory(read_directory).await.flatten()
        else {
            return Ok(());
        };
        if cached
            .as_ref()
            .is_none_or(|(listed, at, _)| *listed != area || at.elapsed() > LIST_INTERVAL)
        {
            let listing = self.audio_store.object_store.list(&area).await?;
            *cached = Some((area.clone(), Instant::now(), listing.names()));
            self.remove_unreferenced(&area, &listing, &erased).await?;
        }
        let Some((_, _, stored)) = cached else { return Ok(()) };
        // An erasure may have deleted a listed object. A new voicemail with the same audio needs it.
        for name in voicemails.iter().filter(|name| erased.contains_key(*name)) {
            if self.audio_store.local_files.has(name) {
                stored.remove(name);
            }
        }
        for file_name in &voicemails - &*stored {
            // Audio that no node can supply now is retried at the next poll.
            let Some(bytes) = self.audio_store.find(&file_name).await else { continue };
            self.audio_store.object_store.write(&area, &file_name, bytes).await?;
            stored.insert(file_name);
        }
        let (local_files, uploaded) =
            (self.audio_store.local_files.clone(), &(&voicemails & &*stored) - &prompts);
        let _ = spawn_blocking(move || local_files.remove_all(&uploaded)).await;
        Ok(())
    }

    /// Deletes audio files from the object store if no voicemail refers to them. It does nothing
    /// unless this node leads shard 0, so that only one node performs the cleanup.
    async fn remove_unreferenced(
        &self,
        area: &ObjectStorePrefix,
        listing: &VoicemailObjectListing,
        erased: &ErasedAudio,
    ) -> Result<(), WorkerTaskError> {
        if self.audio_store.shards.queries().read_directory_as_leader(|_| ()).await.is_err() {
            return Ok(());
        }
        // Delete nothing unless every tenant's voicemails could be listed, because a missing
        // tenant's audio would look unused.
        let querier = ClusterQuerier { shards: self.audio_store.shards.clone() };
        let Ok(voicemails) = querier.voicemails(&TenantScope::CLUSTER).await else { return Ok(()) };
        let referenced =
            voicemails.into_iter().flat_map(|(_, voicemail)| voicemail.sounds).collect();
        let grace_ms = i64::try_from(UNREFERENCED_GRACE_PERIOD.as_millis()).unwrap_or(i64::MAX);
        let now_ms = i64::try_from(now_us() / 1_000).unwrap_or(i64::MAX);
        let mut unused = listing.unreferenced(&referenced, i64::MAX);
        let old: BTreeSet<String> = listing
            .unreferenced(&referenced, now_ms.saturating_sub(grace_ms))
            .into_iter()
            .collect();
        // Erased audio has no grace period. It is here if its upload overlapped with the erasure.
        unused.retain(|name| old.contains(name) || erased.contains_key(name));
        for file_name in unused {
            self.audio_store.object_store.remove(area, &file_name).await?;
        }
        Ok(())
    }
}
