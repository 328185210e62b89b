//! The `Messages` gRPC service for voicemail. Users list, play and update voicemails, and gateways
//! upload them during recording.

use std::{collections::BTreeSet, time::Duration};

use audio::AudioClip;
use node::{
    audio_store::AudioStore,
    audio_transfer::{AudioChunkStream, audio_response},
    rbac::requester_name,
};
use node_api::{
    access_control::TenantAccessLevel, cluster_querier::ClusterQuerier, tenant_scope::TenantScope,
};
use proto::v1::{
    ChangeVoicemailRequest, EndRecording, GetVoicemailAudioRequest, ListVoicemailsRequest,
    RecordingEnd, RejectionCode, ResendEmailRequest, ResendMail, StoredAudioFile,
    VoicemailAudioChunk, VoicemailInfo, VoicemailList, VoicemailState, command::Kind,
    messages_server,
};
use tokio::time::sleep;
use tokio_stream::StreamExt as _;
use tonic::{Request, Response, Status, Streaming};

/// Maximum number of audio samples in a voicemail upload. It equals six minutes, twice the maximum
/// length of a voicemail.
const SAMPLES_MAX: usize = 360 * audio::SAMPLE_RATE_HZ as usize;
/// Pause between attempts to tell a shard that a voicemail recording was cut off by a gateway
/// disconnect. The shard accepts this only after the call has failed over.
const REPORT_RETRY_INTERVAL: Duration = Duration::from_secs(1);
const REPORT_ATTEMPTS_MAX: usize = 100;
/// Timeout for a shard's response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The implementation of the `Messages` (voicemail) gRPC service.
#[derive(Clone)]
pub(crate) struct VoicemailService {
    querier: ClusterQuerier,
    audio_store: AudioStore,
}

#[async_macros::grpc_service]
impl messages_server::Messages for VoicemailService {
    async fn list_messages(
        &self,
        request: Request<ListVoicemailsRequest>,
    ) -> Result<Response<VoicemailList>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let rows = self.querier.tenants(&scope).await?;
        let found = self
            .querier
            .find_voicemails(&rows, request.into_inner().message)
            .await?
            .into_iter()
            .map(|(_, message)| message);
        let messages =
            found.filter(|message| access.has_voicemail(&message.queue, &message.agent)).collect();
        Ok(Response::new(VoicemailList { messages }))
    }

    async fn change(
        &self,
        request: Request<ChangeVoicemailRequest>,
    ) -> Result<Response<VoicemailInfo>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let by = requester_name(
            &request,
            request.get_ref().change.as_ref().map_or("", |change| &change.by),
        );
        let mut change = request.into_inner().change.unwrap_or_default();
        change.by = by;
        if matches!(change.state(), VoicemailState::Taken | VoicemailState::CalledBack)
            && change.agent.is_empty()
        {
            match &access {
                TenantAccessLevel::Own(user) => change.agent.clone_from(&user.name),
                _ => {
                    return Err(Status::invalid_argument(
                        "change.agent is missing: specify the agent who handles the voicemail",
                    ));
                }
            }
        }
        if !change.agent.is_empty() {
            access.require_agent(&change.agent)?;
        }
        let (tenant, before) = self.querier.voicemail(&scope, change.message).await?;
        access.require_voicemail(&before)?;
        let (id, state) = (change.message, change.state);
        self.querier.submit(tenant.number, Kind::ChangeMessage(change)).await?;
        let after =
            self.querier.find_voicemails(&[tenant], id).await?.pop().map(|(_, message)| message);
        Ok(Response::new(after.unwrap_or(VoicemailInfo { state, ..before })))
    }

    async fn resend_email(
        &self,
        request: Request<ResendEmailRequest>,
    ) -> Result<Response<VoicemailList>, Status> {
        let scope = TenantScope::of(&request)?;
        TenantAccessLevel::of(&request).require_whole_tenant("the tenant's voicemail e-mails")?;
        let ResendEmailRequest { message, all } = request.into_inner();
        if all == (message != 0) {
            return Err(Status::invalid_argument("specify either a voicemail ID or `all`"));
        }
        let mut tenants = Vec::new();
        let mut resent = BTreeSet::new();
        if all {
            for (tenant, voicemail) in self.querier.voicemails(&scope).await? {
                if voicemail.mails.iter().any(|mail| mail.state().is_failed()) {
                    resent.insert((tenant.number, voicemail.id));
                    tenants.push(tenant);
                }
            }
            tenants.sort_by_key(|tenant| tenant.number);
            tenants.dedup_by_key(|tenant| tenant.number);
        } else {
            let (tenant, _) = self.querier.voicemail(&scope, message).await?;
            resent.insert((tenant.number, message));
            tenants.push(tenant);
        }
        for tenant in &tenants {
            self.querier.submit(tenant.number, Kind::ResendMail(ResendMail { message })).await?;
        }
        let found = self.querier.find_voicemails(&tenants, message).await?.into_iter();
        let found = found.filter(|(tenant, it)| resent.contains(&(tenant.number, it.id)));
        Ok(Response::new(VoicemailList { messages: found.map(|(_, it)| it).collect() }))
    }

    type ListenToStream = AudioChunkStream;

    async fn listen_to(
        &self,
        request: Request<GetVoicemailAudioRequest>,
    ) -> Result<Response<Self::ListenToStream>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let (_, message) = self.querier.voicemail(&scope, request.into_inner().message).await?;
        access.require_voicemail(&message)?;
        let file = self.audio_store.concatenate(&message.sounds).await;
        let file = file.ok_or_else(|| {
            Status::unavailable("the voicemail audio is currently not available from any node")
        })?;
        Ok(audio_response(&file))
    }

    async fn record(
        &self,
        request: Request<Streaming<VoicemailAudioChunk>>,
    ) -> Result<Response<StoredAudioFile>, Status> {
        let mut incoming = request.into_inner();
        let first = incoming.message().await?.unwrap_or_default();
        let recording = first.of.ok_or_else(|| {
            Status::invalid_argument(
                "the first gRPC message of a voicemail upload must identify the recording",
            )
        })?;
        // Run in a separate task, so that the received audio is saved even if the gateway
        // disconnects.
        let (service, shard) = (self.clone(), first.shard);
        let saved =
            tokio::spawn(
                async move { service.receive_recording(shard, recording, incoming).await },
            )
            .await;
        saved
            .map_err(|_| Status::internal("saving the voicemail recording failed unexpectedly"))?
            .map(Response::new)
    }
}

impl VoicemailService {
    pub(crate) fn new(audio_store: AudioStore) -> Self {
        Self { querier: ClusterQuerier { shards: audio_store.shards.clone() }, audio_store }
    }

    /// Receives and stores a recording. If the gateway disconnects, this node reports the partial
    /// recording to the shard.
    async fn receive_recording(
        &self,
        shard: u32,
        recording: EndRecording,
        mut incoming: Streaming<VoicemailAudioChunk>,
    ) -> Result<StoredAudioFile, Status> {
        let mut bytes: Vec<u8> = Vec::new();
        let retained = loop {
            let Some(Ok(chunk)) = incoming.next().await else { break None };
            bytes.extend_from_slice(&chunk.samples);
            if bytes.len() > SAMPLES_MAX * 2 {
                return Err(Status::invalid_argument(
                    "the recording is longer than the maximum voicemail length",
                ));
            }
            if chunk.last {
                let count = |samples: u64| usize::try_from(samples).unwrap_or(usize::MAX);
                break Some(count(chunk.skipped)..count(chunk.kept));
            }
        };
        let mut samples: Vec<i16> =
            bytes.as_chunks().0.iter().map(|octets| i16::from_le_bytes(*octets)).collect();
        if let Some(retained) = &retained {
            samples.truncate(retained.end);
            samples.drain(..retained.start.min(samples.len()));
        }
        if samples.is_empty() {
            return Ok(StoredAudioFile::default());
        }
        let length_ms = samples.len() as u64 * 1_000 / u64::from(audio::SAMPLE_RATE_HZ);
        let file = audio::encode_wav(&AudioClip::from(samples));
        let audio_hash = self.audio_store.save(file).await.map_err(Status::unavailable)?;
        if retained.is_none() {
            let end = EndRecording {
                sound: audio_hash,
                length_ms,
                why: RecordingEnd::Lost.into(),
                ..recording
            };
            self.report_partial_recording(shard, end).await;
            return Err(Status::cancelled(
                "the gateway disconnected during the voicemail recording",
            ));
        }
        Ok(StoredAudioFile { sound: audio_hash, length_ms })
    }

    /// Tells the tenant's shard that a voicemail recording was cut off because its gateway
    /// disconnected.
    ///
    /// The shard rejects the report while the gateway is alive, because a live gateway uploads the
    /// recording again through another node. The report is retried a limited number of times.
    async fn report_partial_recording(&self, shard: u32, end: EndRecording) {
        for _ in 0..REPORT_ATTEMPTS_MAX {
            match self
                .querier
                .shards
                .submit(shard, Kind::EndRecording(end.clone()), REQUEST_TIMEOUT)
                .await
            {
                Ok(Err(rejection)) if rejection.code() == RejectionCode::WrongState => {}
                Ok(_) => return,
                Err(error) => {
                    tracing::debug!(%error, "cannot report the end of a voicemail recording to the shard; retrying")
                }
            }
            sleep(REPORT_RETRY_INTERVAL).await;
        }
    }
}
