//! Generates audio for text-to-speech (TTS) prompts in the background, so that `cordctl apply` does
//! not have to wait. Only nodes that have a worker with a TTS engine take part.

use std::{collections::BTreeMap, time::Duration};

use api_types::{TenantName, worker_tasks::SynthesizeSpeech};
use node::{
    audio_store::AudioStore,
    directory::{GatewayConfigRevision, PendingTtsSynthesis, RequiredPromptAudio},
    monotonic_clock::now_us,
    task_dispatcher::TaskDispatcher,
};
use proto::v1::{
    SpeechTask, StoreTtsResults, SynthesisedAudio, TaskPriority, WorkerCapability,
    directory_entry::Kind,
};
use sha2::{Digest as _, Sha256};
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

/// Interval between checks for prompts without audio while the configuration does not change.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How long each node waits after the previous one before it synthesises a prompt that still has no
/// audio. Nodes try one after another, so that normally only one does the work.
const RANK_DELAY: Duration = Duration::from_secs(10);
/// Delay before a failed synthesis is retried.
const RETRY_DELAY: Duration = Duration::from_secs(60);
/// Maximum number of synthesised prompts in one Raft commit. Prompts are batched because every
/// commit sends a configuration update to all gateways.
const BATCH_SIZE_MAX: usize = 50;
/// Time after which the prompts synthesised so far are committed, even if the batch is not full.
const BATCH_DELAY_MAX: Duration = Duration::from_millis(500);
/// Timeout for committing synthesised prompts to the replicated cluster directory.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

/// The background task that synthesises TTS prompts.
pub(crate) struct PromptSynthesiser {
    pub(crate) dispatcher: TaskDispatcher,
    pub(crate) audio_store: AudioStore,
    pub(crate) directory: watch::Receiver<GatewayConfigRevision>,
}

impl PromptSynthesiser {
    /// Synthesises prompts that have no audio until the node stops.
    pub(crate) async fn run(mut self) {
        let mut first_seen: BTreeMap<String, Instant> = BTreeMap::new();
        loop {
            if self.has_engine()
                && let Some(required) = self
                    .audio_store
                    .shards
                    .queries()
                    .read_local_directory(|directory| directory.required_audio())
                    .await
            {
                self.synthesise_due(&required, &mut first_seen).await;
            }
            let _ = timeout(POLL_INTERVAL, self.directory.changed()).await;
        }
    }

    fn has_engine(&self) -> bool {
        self.dispatcher.check(WorkerCapability::Tts, TaskPriority::Background).is_ok()
    }

    /// Runs text-to-speech for prompts that have no audio, except those that failed recently.
    ///
    /// To avoid duplicate work, each node waits a different time after it first sees a prompt (see
    /// `rank`). Prompts whose wait has not ended are left for a later call. So are those beyond one
    /// batch, so that a tenant's new prompt need not wait for the whole backlog of another.
    async fn synthesise_due(
        &mut self,
        required: &RequiredPromptAudio,
        first_seen: &mut BTreeMap<String, Instant>,
    ) {
        first_seen.retain(|text_hash, _| {
            required.pending.iter().any(|pending| pending.text_hash == *text_hash)
        });

        let mut due = Vec::new();
        let mut due_by_tenant = BTreeMap::<&TenantName, usize>::new();
        for pending in &required.pending {
            let first = *first_seen.entry(pending.text_hash.clone()).or_insert_with(Instant::now);
            let in_backoff = now_us() / 1_000
                < pending.failed_ms + u64::try_from(RETRY_DELAY.as_millis()).unwrap_or_default();
            if (pending.failed_ms > 0 && in_backoff)
                || first.elapsed() < RANK_DELAY * self.rank(&pending.text_hash)
            {
                continue;
            }
            let turn = due_by_tenant.entry(&pending.tenant).or_default();
            due.push((*turn, pending));
            *turn += 1;
        }
        due.sort_by_key(|(turn, _)| *turn);

        let (mut synthesised, mut since) = (Vec::new(), Instant::now());
        for (turn, pending) in due {
            if !self.has_engine() {
                break;
            }
            if synthesised.len() >= BATCH_SIZE_MAX || since.elapsed() > BATCH_DELAY_MAX {
                // The next call starts with each tenant's first prompt again, so all of those must
                // have had their turn. It begins when this node's directory has the batch.
                if turn > 0 {
                    self.directory.mark_unchanged();
                    break;
                }
                self.save_results(std::mem::take(&mut synthesised)).await;
                since = Instant::now();
            }
            synthesised.push(self.synthesise(pending).await);
        }
        self.save_results(synthesised).await;
    }

    /// Returns this node's position, from 0, in the order in which nodes try to synthesise a
    /// prompt. Rendezvous hashing of `text_hash` gives every node the same order.
    fn rank(&self, text_hash: &str) -> u32 {
        let weight = |node: u64| Sha256::digest(format!("{text_hash}/{node}"));
        let shards = &self.audio_store.shards;
        let own = weight(shards.own_node());
        let before = shards.other_members().iter().filter(|(node, _)| weight(*node) < own).count();
        u32::try_from(before).unwrap_or(u32::MAX)
    }

    async fn synthesise(&self, pending: &PendingTtsSynthesis) -> SynthesisedAudio {
        let mut synthesised = SynthesisedAudio {
            tenant: pending.tenant.wire_name().to_owned(),
            prompt: pending.prompt.clone(),
            language: pending.language.clone(),
            source: pending.text_hash.clone(),
            at_ms: now_us() / 1_000,
            ..SynthesisedAudio::default()
        };
        let speech =
            SpeechTask { text: pending.text.clone(), language: pending.tts_language.clone() };
        let share = pending.tenant.display_name();
        match self.dispatcher.run_for_audio(share, SynthesizeSpeech(speech)).await {
            Ok(clip) => match self.audio_store.save(audio::encode_wav(&clip)).await {
                Ok(name) => (synthesised.sound, synthesised.length_ms) = (name, clip.length_ms()),
                Err(fault) => synthesised.fault = fault,
            },
            // The task failed only because this node is shutting down, so wait here until it is
            // cancelled. Recording a failure would delay the retry by other nodes.
            Err(_) if self.dispatcher.is_closed() => std::future::pending().await,
            Err(error) => synthesised.fault = error.to_string(),
        }
        if !synthesised.fault.is_empty() {
            tracing::warn!(
                prompt = pending.prompt,
                fault = synthesised.fault,
                "cannot synthesise a TTS prompt"
            );
        }
        synthesised
    }

    async fn save_results(&self, results: Vec<SynthesisedAudio>) {
        if results.is_empty() {
            return;
        }
        let failed = results.iter().filter(|clip| !clip.fault.is_empty()).count();
        let succeeded = results.len() - failed;
        match self
            .audio_store
            .shards
            .propose(Kind::NoteSounds(StoreTtsResults { sounds: results }), COMMIT_TIMEOUT)
            .await
        {
            Ok(Ok(())) => tracing::info!(succeeded, failed, "finished synthesising TTS prompts"),
            Ok(Err(rejection)) => {
                tracing::warn!(
                    detail = rejection.detail,
                    "cannot save the generated text-to-speech prompts: the cluster rejected the update"
                )
            }
            // Logging is enough. Prompts that were not saved still have no audio, so they are
            // synthesised again later.
            Err(error) => {
                tracing::warn!(
                    %error,
                    "cannot save the generated text-to-speech prompts in the cluster; retrying later"
                );
            }
        }
    }
}
