//! Preloads the audio of all prompts from the nodes.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    sync::Arc,
    time::Duration,
};

use mtls::GrpcChannelPool;
use tokio::{sync::Notify, time::timeout};

use crate::{
    audio_download::download_audio,
    cluster_config::SharedDirectory,
    cluster_config_sync::known_endpoints,
    prompt_resolver::PromptResolver,
    worker_router::{SipWorkerMessage, SipWorkerRouter},
};

/// Timeout for fetching one audio file from one node.
const FETCH_TIMEOUT_MS: u64 = 5_000;
/// Retry delay for audio that no node could supply.
const RETRY_MS: u64 = 1_000;
/// Maximum number of prompt audio samples that one tenant may have in memory.
const BUDGET_SAMPLES: usize =
    speech::PROMPT_SECONDS_PER_TENANT_MAX as usize * speech::SAMPLE_RATE_HZ as usize;

/// Keeps the prompt audio in the media plane in sync with the prompts in the cluster configuration.
pub(crate) struct PromptLoader {
    pub(crate) prompts: PromptResolver,
    pub(crate) directory: SharedDirectory,
    pub(crate) nodes: Vec<String>,
    pub(crate) channels: GrpcChannelPool,
    /// Signals that the cluster configuration has changed.
    pub(crate) changed: Arc<Notify>,
    pub(crate) router: SipWorkerRouter,
}

impl PromptLoader {
    /// Loads the prompt audio, and updates it whenever the cluster configuration changes. It never
    /// returns.
    pub(crate) async fn run(self) {
        // Remember the number of samples in each downloaded audio file. A file that does not fit
        // within its tenant's memory limit can then be skipped without downloading it again.
        let mut lengths: HashMap<String, usize> = HashMap::new();
        loop {
            let Some(view) = self.directory.load_full() else {
                self.changed.notified().await;
                continue;
            };
            let mut by_tenant: BTreeMap<u32, BTreeSet<&str>> = BTreeMap::new();
            view.prompts.audio_ids().for_each(|(tenant, audio_id)| {
                _ = by_tenant.entry(tenant).or_default().insert(audio_id)
            });
            let wanted: HashSet<&str> = by_tenant.values().flatten().copied().collect();
            lengths.retain(|audio_id, _| wanted.contains(audio_id.as_str()));
            let mut endpoints = known_endpoints(&self.nodes, &self.directory);
            let mut unfetched = false;
            for (tenant, audio_ids) in &by_tenant {
                unfetched |= !self.load(*tenant, audio_ids, &mut lengths, &mut endpoints).await;
            }
            self.prompts.retain_audio(|audio_id| wanted.contains(audio_id));
            if self.prompts.finish_loading() {
                self.router.broadcast(|| SipWorkerMessage::PromptsLoaded);
            }
            let retry_ms = if unfetched { RETRY_MS } else { u64::from(u32::MAX) };
            let _ = timeout(Duration::from_millis(retry_ms), self.changed.notified()).await;
        }
    }

    /// Loads one tenant's prompt audio, up to `BUDGET_SAMPLES` in total. Returns false if a file
    /// could not be fetched.
    async fn load(
        &self,
        tenant: u32,
        audio_ids: &BTreeSet<&str>,
        lengths: &mut HashMap<String, usize>,
        endpoints: &mut [String],
    ) -> bool {
        let (loaded, missing): (Vec<&str>, Vec<&str>) =
            audio_ids.iter().partition(|audio_id| self.prompts.has_audio(audio_id));
        let used = loaded.into_iter().filter_map(|audio_id| lengths.get(audio_id)).sum();
        let (mut budget_left, mut fetched_all) = (BUDGET_SAMPLES.saturating_sub(used), true);
        for audio_id in missing {
            if lengths.get(audio_id).is_some_and(|length| *length > budget_left) {
                continue;
            }
            let Some(audio) = self.fetch(audio_id, endpoints).await else {
                fetched_all = false;
                continue;
            };
            let length = audio.samples().len();
            lengths.insert(audio_id.to_owned(), length);
            if length <= budget_left && self.prompts.load_audio(audio_id, audio.samples()) {
                budget_left -= length;
            } else {
                tracing::error!(
                    tenant,
                    audio_id,
                    "cannot load a prompt: the tenant's prompts exceed the gateway's limit on total audio size"
                );
            }
        }
        fetched_all
    }

    /// Moves each node that fails to the end of `endpoints`, so that a hung one delays only one file.
    async fn fetch(&self, audio_id: &str, endpoints: &mut [String]) -> Option<speech::AudioClip> {
        for _ in 0..endpoints.len() {
            let fetch_timeout = Duration::from_millis(FETCH_TIMEOUT_MS);
            let download = download_audio(&self.channels, &endpoints[0], audio_id, fetch_timeout);
            if let Ok(audio) = download.await {
                return Some(audio);
            }
            endpoints.rotate_left(1);
        }
        tracing::debug!(audio_id, "the audio is not available on any node yet");
        None
    }
}
