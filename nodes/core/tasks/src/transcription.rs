//! Prepares the tasks that transcribe call recordings and voicemail. The workers schedule them.

mod live_calls;
mod voicemail_texts;

use std::time::Duration;

use api_types::TenantName;
use config::DocumentStore;
use node::{
    audio_store::AudioStore,
    directory::{DEFAULT_LANGUAGE, Directory},
    monotonic_clock::now_us,
    task_dispatcher::TaskDispatcher,
};
use proto::v1::{
    ListVoicemailsRequest, TranscriptionPolicy, TranscriptionTask, VoicemailAudio, document,
    peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
    transcription_task::Operation,
};

use crate::webhook_delivery::subscriptions;

pub(crate) use self::{
    live_calls::tenants_with_live_transcripts,
    voicemail_texts::{VoicemailText, VoicemailTexts},
};

/// Timeout for a query to a shard.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Prepares transcription tasks for the background jobs and for voicemail e-mails.
#[derive(Clone)]
pub(crate) struct TranscriptionTasks {
    pub(crate) dispatcher: TaskDispatcher,
    pub(crate) audio_store: AudioStore,
}

impl TranscriptionTasks {
    /// Adds a tenant's settings, and a voicemail's audio or the live calls, to a job's task. A job for all tenants has
    /// no `tenant`. Returns `None` if this node does not lead the directory.
    pub(crate) async fn add_settings(
        &self,
        tenant: Option<TenantName<&str>>,
        requested: TranscriptionTask,
    ) -> Option<TranscriptionTask> {
        let name = tenant.map(TenantName::into_owned);
        let read = move |it: &Directory| task_for(it, name.as_ref().map(TenantName::as_ref));
        let queries = self.audio_store.shards.queries();
        let task = queries.read_directory_as_leader(read).await.ok()?;

        let mut operation = requested.operation;
        let mut gateway = String::new();
        match &mut operation {
            Some(Operation::TranscribeVoicemail(voicemail)) if task.policy().covers_voicemail() => {
                self.load_audio(task.tenant_number, voicemail).await;
            }
            Some(Operation::ListLiveJobs(list)) => list.jobs = self.live_jobs().await,
            // A tenant that no longer exists has this policy, and no shard.
            Some(Operation::FollowCalls(list)) if task.policy().covers_recordings() => {
                gateway = requested.gateway;
                *list = self.live_recordings(task.tenant_number, &gateway).await?;
            }
            _ => {}
        }
        Some(TranscriptionTask { now_ms: now_us() / 1_000, operation, gateway, ..task })
    }

    /// Leaves the audio empty if it is unavailable, so that the worker schedules a retry.
    async fn load_audio(&self, tenant: u32, voicemail: &mut VoicemailAudio) {
        let query = PeerQuery::Messages(ListVoicemailsRequest { message: voicemail.id });
        let reply = self.audio_store.shards.query(tenant, query, QUERY_TIMEOUT).await;
        let Ok(Some(PeerQueryResult::Messages(list))) = reply else {
            return;
        };
        let Some(found) = list.messages.iter().find(|message| message.id == voicemail.id) else {
            voicemail.is_deleted = true;
            return;
        };
        let audio = self.audio_store.concatenate(&found.sounds).await;
        voicemail.audio = audio.unwrap_or_default().into();
    }
}

/// Returns a task that has only the settings of a tenant's Centre, given the tenant's name.
fn settings(documents: &DocumentStore, name: TenantName<&str>) -> TranscriptionTask {
    let centre = documents_of(documents, "Centre", name).find_map(|kind| match kind {
        document::Kind::Centre(centre) => Some(centre),
        _ => None,
    });
    let language =
        Some(documents.language_of(name.wire_name())).filter(|language| !language.is_empty());
    TranscriptionTask {
        default_language: language.unwrap_or_else(|| DEFAULT_LANGUAGE.to_owned()),
        policy: centre.map_or(0, |centre| centre.transcription),
        keep_phone_numbers: centre.is_some_and(|centre| centre.transcripts_keep_phone_numbers),
        keep_order_numbers: centre.is_some_and(|centre| centre.transcripts_keep_order_numbers),
        ..TranscriptionTask::default()
    }
}

/// Builds a tenant's task, without its operation.
fn task_for(directory: &Directory, name: Option<TenantName<&str>>) -> TranscriptionTask {
    // The database can have jobs of a tenant that no longer exists. This policy discards them.
    let Some(tenant) = name.and_then(|name| directory.recording_tenant(name)) else {
        let policy = TranscriptionPolicy::Never.into();
        let tenant = name.map_or("", |name| name.display_name()).to_owned();
        return TranscriptionTask { tenant, policy, ..Default::default() };
    };

    let name = tenant.name.as_ref();
    let documents = directory.document_store();
    let categories = documents_of(documents, "Category", name).filter_map(|kind| match kind {
        document::Kind::Category(category) => Some(category.clone()),
        _ => None,
    });
    TranscriptionTask {
        tenant: name.display_name().to_owned(),
        tenant_number: tenant.number,
        keys: tenant.keys,
        categories: categories.collect(),
        subscriptions: subscriptions(directory, [name]),
        ..settings(documents, name)
    }
}

pub(crate) fn documents_of<'a>(
    documents: &'a DocumentStore,
    kind: &str,
    tenant: TenantName<&'a str>,
) -> impl Iterator<Item = &'a document::Kind> + use<'a> {
    let all = documents.of_kind_named(kind);
    all.filter(move |it| TenantName::new(&it.tenant) == tenant).filter_map(|it| it.kind.as_ref())
}
