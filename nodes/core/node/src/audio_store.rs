//! Stores audio files so that they survive the loss of this node, and retrieves them from any node.

use audio::{AudioClip, LocalAudioFiles, is_audio_hash};
use tokio::task::spawn_blocking;

use crate::{
    audio_transfer::{fetch, store},
    cluster_members::ClusterMember,
    shard_router::ShardRouter,
    voicemail_store::{ObjectStorePrefix, VoicemailObjectStore},
};

/// Cluster-wide storage for the audio files of prompts and voicemails.
#[derive(Clone)]
pub struct AudioStore {
    /// The audio files on this node's disk.
    pub local_files: LocalAudioFiles,
    /// Reaches the other nodes and the shards' leaders.
    pub shards: ShardRouter,
    /// The object store for voicemails.
    pub object_store: VoicemailObjectStore,
}

impl AudioStore {
    /// Stores an audio file on this node and on one other node, if there is one. Returns the file's
    /// name.
    pub async fn save(&self, bytes: Vec<u8>) -> Result<String, String> {
        let (local_files, copy) = (self.local_files.clone(), bytes.clone());
        let written = spawn_blocking(move || local_files.write(&copy)).await;
        let name = written
            .map_err(|error| error.to_string())?
            .map_err(|error| format!("cannot write the audio file to disk: {error}"))?;
        let mut last_error = None;
        for member in self.other_nodes() {
            match store(self.shards.channels().channel(&member.endpoint), &bytes).await {
                Ok(()) => return Ok(name),
                Err(status) => last_error = Some(status.message().to_owned()),
            }
        }
        last_error.map_or(Ok(name), |last_error| {
            Err(format!("cannot replicate the audio file to a second node: {last_error}"))
        })
    }

    /// Reads an audio file from the local disk, or else from the object store.
    pub async fn read_local(&self, name: &str) -> Option<Vec<u8>> {
        let (local_files, owned_name) = (self.local_files.clone(), name.to_owned());
        match spawn_blocking(move || local_files.read(&owned_name)).await.ok().flatten() {
            None if self.object_store.is_enabled() && is_audio_hash(name) => {
                let area = self
                    .shards
                    .queries()
                    .read_local_directory(ObjectStorePrefix::of)
                    .await
                    .flatten()?;
                self.object_store.read(&area, name).await
            }
            bytes => bytes,
        }
    }

    /// Reads an audio file locally, or else from another node.
    pub async fn find(&self, name: &str) -> Option<Vec<u8>> {
        match self.read_local(name).await {
            Some(bytes) => Some(bytes),
            None => self.fetch(name).await,
        }
    }

    /// Fetches an audio file from another node.
    pub(crate) async fn fetch(&self, name: &str) -> Option<Vec<u8>> {
        for member in self.other_nodes() {
            if let Ok(Some(bytes)) =
                fetch(self.shards.channels().channel(&member.endpoint), name).await
            {
                return Some(bytes);
            }
        }
        None
    }

    /// Returns the audio's duration in milliseconds, or `None` if no node has it.
    pub async fn length_ms(&self, name: &str) -> Option<u64> {
        let (local_files, owned_name) = (self.local_files.clone(), name.to_owned());
        let bytes = match spawn_blocking(move || local_files.size(&owned_name)).await.ok().flatten()
        {
            Some(bytes) => bytes,
            None => self.find(name).await?.len() as u64,
        };
        // Convert the WAV file size to milliseconds: subtract the 44-byte header, and divide by the
        // sample rate. The factor 500 is 1,000 ms per second divided by 2 bytes per sample.
        Some(bytes.saturating_sub(44) * 500 / u64::from(audio::SAMPLE_RATE_HZ))
    }

    /// Concatenates the parts of a voicemail into one file. Returns `None` if a part is currently
    /// unavailable.
    pub async fn concatenate(&self, parts: &[String]) -> Option<Vec<u8>> {
        let mut samples = Vec::new();
        for part in parts {
            samples.extend_from_slice(audio::parse_stored_wav(&self.find(part).await?)?.samples());
        }
        Some(audio::encode_wav(&AudioClip::from(samples)))
    }

    pub(crate) fn other_nodes(&self) -> impl Iterator<Item = ClusterMember> {
        self.shards.other_members().into_iter().map(|(_, member)| member)
    }
}
