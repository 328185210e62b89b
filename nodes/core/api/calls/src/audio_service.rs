//! The `Sounds` gRPC service, which uploads and serves audio files, synthesises caller names and
//! lists the status of prompts.

use std::{sync::Arc, time::Duration};

use api_types::{
    TenantName,
    token_scopes::Scope,
    worker_tasks::{Budget, DecodeAudio, SynthesizeSpeech, TaskRequest},
};
use auth::AuthenticatedUser;
use futures::{StreamExt as _, stream};
use node::{
    audio_store::AudioStore,
    audio_transfer::{AudioChunkStream, STORED_BYTES_MAX, audio_response, collect_chunks},
    directory::Directory,
    rbac,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use node_api::{
    access_control::TenantAccessLevel, cluster_querier::ClusterQuerier,
    grpc_errors::not_loaded_status, tenant_scope::TenantScope,
};
use proto::v1::{
    AudioFileChunk, FetchAudioRequest, ListPromptsReply, ListPromptsRequest, PromptRow,
    SpeakNameRequest, SpeechTask, StoredAudioFile, TaskPriority, WorkerCapability, sounds_server,
};
use tokio::time::timeout;
use tonic::{Request, Response, Status, Streaming};

/// How long a listing of prompts waits for the durations of recordings that other nodes hold.
const LENGTHS_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum number of recordings whose duration a listing looks up concurrently.
const CONCURRENT_LENGTHS_MAX: usize = 8;

/// The implementation of the `Sounds` (audio) gRPC service.
#[derive(Clone)]
pub(crate) struct AudioService {
    audio_store: AudioStore,
    dispatcher: TaskDispatcher,
}

#[async_macros::grpc_service]
impl sounds_server::Sounds for AudioService {
    async fn keep(
        &self,
        request: Request<Streaming<AudioFileChunk>>,
    ) -> Result<Response<StoredAudioFile>, Status> {
        let scope = TenantScope::of(&request)?;
        let mut chunks = request.into_inner();
        let first = chunks.message().await?.unwrap_or_default();
        let extension = first.extension.clone();
        let is_exported = first.is_exported;
        let chunks = stream::iter([Ok(first)]).chain(chunks);
        let mut bytes = collect_chunks(chunks, api_types::SOUND_FILE_BYTES_MAX).await?;
        // Decoding would normalise the volume again, and so change the hash.
        if is_exported && let Some(clip) = audio::parse_stored_wav(&bytes) {
            let sound = self
                .audio_store
                .save(audio::encode_wav(&clip))
                .await
                .map_err(Status::unavailable)?;
            return Ok(Response::new(StoredAudioFile { sound, length_ms: clip.length_ms() }));
        }

        audio::add_missing_header(&mut bytes, &extension);
        let share = scope.tenant_or_default().display_name();
        let decoded = self.dispatcher.run_for_audio(share, DecodeAudio(bytes.into()));
        let sound = decoded.await.map_err(|error| match error {
            WorkerTaskError::Permanent(why) => Status::invalid_argument(why),
            WorkerTaskError::OverShare(_) => Status::resource_exhausted(error.to_string()),
            WorkerTaskError::NoWorker => Status::unavailable(error.to_string()),
            error => Status::internal(error.to_string()),
        })?;
        let saved = self.audio_store.save(audio::encode_wav(&sound)).await;
        let sound = StoredAudioFile {
            sound: saved.map_err(Status::unavailable)?,
            length_ms: sound.length_ms(),
        };
        Ok(Response::new(sound))
    }

    type FetchStream = AudioChunkStream;

    async fn fetch(
        &self,
        request: Request<FetchAudioRequest>,
    ) -> Result<Response<Self::FetchStream>, Status> {
        let user = request.extensions().get::<Arc<AuthenticatedUser>>().cloned();
        let sound = request.into_inner().sound;
        let is_allowed = match user {
            Some(user) => self.may_fetch(&user, &sound).await?,
            None => true,
        };
        let bytes = if is_allowed { self.audio_store.read_local(&sound).await } else { None };
        let bytes = bytes.ok_or_else(|| Status::not_found("the audio file is not on this node"))?;
        Ok(audio_response(&bytes))
    }

    async fn store(
        &self,
        request: Request<Streaming<AudioFileChunk>>,
    ) -> Result<Response<StoredAudioFile>, Status> {
        let bytes = collect_chunks(request.into_inner(), STORED_BYTES_MAX).await?;
        let local_files = self.audio_store.local_files.clone();
        let written = tokio::task::spawn_blocking(move || local_files.write(&bytes)).await;
        let sound = written
            .map_err(|_| Status::internal("writing the audio file failed unexpectedly"))?
            .map_err(|error| {
                tracing::error!(%error, "cannot write an audio file to disk");
                Status::resource_exhausted("cannot write the audio file to the node's disk")
            })?;
        Ok(Response::new(StoredAudioFile { sound, length_ms: 0 }))
    }

    type SpeakNameStream = AudioChunkStream;

    async fn speak_name(
        &self,
        request: Request<SpeakNameRequest>,
    ) -> Result<Response<Self::SpeakNameStream>, Status> {
        let SpeakNameRequest { name, language, tenant_number, is_sentence } = request.into_inner();
        let is_valid = match is_sentence {
            true => (1..=api_types::SENTENCE_CHARS_MAX).contains(&name.chars().count()),
            false => api_types::is_speakable_name(&name),
        };
        if !is_valid {
            return Err(Status::invalid_argument(
                "the text is not a valid caller name for text-to-speech (TTS)",
            ));
        }
        self.dispatcher
            .check(WorkerCapability::Tts, TaskPriority::Live)
            .map_err(|error| Status::failed_precondition(error.to_string()))?;
        let task = TaskRequest::from(SynthesizeSpeech(SpeechTask { text: name, language }));
        let share = tenant_number.to_string();
        let synthesised =
            self.dispatcher.run_for_audio(&share, task.with_budget(Budget::CallerName));
        // The engine's error may contain the caller's name, so it is logged only at debug level.
        let synthesised = synthesised.await.inspect_err(
            |error| tracing::debug!(%error, "the TTS engine failed to synthesise a caller name"),
        );
        let sound = synthesised.map_err(|_| {
            Status::unavailable("the TTS engine failed to synthesise the caller name")
        })?;
        Ok(audio_response(&audio::encode_wav(&sound)))
    }

    async fn list_prompts(
        &self,
        request: Request<ListPromptsRequest>,
    ) -> Result<Response<ListPromptsReply>, Status> {
        let own_tenant = TenantScope::of(&request)?.tenant().map(TenantName::into_owned);
        let own_tenant = own_tenant.filter(|_| {
            request.get_ref().tenant.is_empty()
                || request.extensions().get::<Arc<AuthenticatedUser>>().is_some()
        });
        let tenant =
            own_tenant.unwrap_or_else(|| TenantName::new(&request.get_ref().tenant).into_owned());
        let rows = self
            .audio_store
            .shards
            .queries()
            .read_local_directory(move |directory| directory.prompt_rows(tenant.as_ref()))
            .await;
        let mut prompts = rows.ok_or_else(not_loaded_status)?;
        let access = TenantAccessLevel::of(&request);
        prompts.retain(|row| access.may_read("Prompt", &row.name));
        self.add_recording_lengths(&mut prompts).await;
        Ok(Response::new(ListPromptsReply { prompts }))
    }
}

impl AudioService {
    pub(crate) fn new(audio_store: AudioStore, dispatcher: TaskDispatcher) -> Self {
        Self { audio_store, dispatcher }
    }

    /// Fills in the duration of uploaded recordings. The directory stores it only for TTS audio.
    async fn add_recording_lengths(&self, prompts: &mut [PromptRow]) {
        let lookups: Vec<_> =
            prompts.iter_mut().map(|row| self.add_recording_length(row)).collect();
        let lookups = stream::iter(lookups).buffer_unordered(CONCURRENT_LENGTHS_MAX).count();
        // A duration that is not known in time is left out.
        let _ = timeout(LENGTHS_TIMEOUT, lookups).await;
    }

    async fn add_recording_length(&self, row: &mut PromptRow) {
        if row.length_ms == 0 && !row.sound.is_empty() {
            row.length_ms = self.audio_store.length_ms(&row.sound).await.unwrap_or_default();
        }
    }

    /// Returns whether the audio is one of the tenant's live or drafted prompts, or a voicemail.
    async fn may_fetch(&self, user: &Arc<AuthenticatedUser>, sound: &str) -> Result<bool, Status> {
        let tenant = user.tenant.as_ref();
        let (own_tenant, hash) = (tenant.into_owned(), sound.to_owned());
        let access = TenantAccessLevel::of_user(user);
        let reader = access.clone();
        let is_prompt = move |directory: &Directory| {
            let prompts = directory.prompt_rows(own_tenant.as_ref());
            let mut drafts = directory.flow_drafts().of_tenant(own_tenant.as_ref());
            let has_unit = |unit| reader.units().is_empty() || reader.units().contains(unit);
            prompts.iter().any(|row| row.sound == hash && reader.may_read("Prompt", &row.name))
                || drafts.any(|it| it.audio_files.contains(&hash) && has_unit(&it.unit))
        };
        if self.audio_store.shards.queries().read_local_directory(is_prompt).await == Some(true) {
            return Ok(true);
        }
        let action = "fetch audio that is not a prompt";
        rbac::require_scopes(user.scopes(), &[Scope::VoicemailRead], action)?;
        let querier = ClusterQuerier { shards: self.audio_store.shards.clone() };
        let voicemails = querier.voicemails(&TenantScope::for_tenant(tenant)).await?;
        let mut visible =
            voicemails.iter().filter(|(_, it)| access.has_voicemail(&it.queue, &it.agent));
        Ok(visible.any(|(_, voicemail)| voicemail.sounds.iter().any(|part| part == sound)))
    }
}
