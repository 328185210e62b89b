//! Reads a call's live transcript for a user, and says why there is none.

use std::time::Duration;

use api_types::worker_tasks::assist;
use node_api::read_audit::AuditedRead;
use node_api_history::history_service::visibility;
use proto::v1::{
    GetLiveTranscriptRequest, LiveRecordingQuery, LiveTranscript, LiveTranscriptState as State,
    StoredLiveTranscript, TaskPriority, WorkerCapability, peer_query_reply::PeerQueryResult,
    peer_query_request::PeerQuery,
};
use tokio::time::timeout;
use tonic::{Request, Status};

use super::{AssistService, Client, centre, queues, revision_watcher::NOT_BEGUN};

const WAIT_SECONDS_MAX: u32 = 20;
/// A recording that is older than this should have its row.
const START_DELAY_MAX_MS: u64 = 10_000;

impl AssistService {
    pub(super) async fn live_transcript(
        &self,
        client: &Client,
        request: &Request<GetLiveTranscriptRequest>,
    ) -> Result<LiveTranscript, Status> {
        let GetLiveTranscriptRequest { call_id, revision, wait_seconds } = request.get_ref();
        if *call_id == 0 {
            return Err(Status::invalid_argument("call_id: specify the call's ID"));
        }
        if !has_live_transcripts(client) {
            return Ok(without_text(State::Off, String::new()));
        }
        if !revision.is_empty() && *wait_seconds > 0 {
            let wait = Duration::from_secs((*wait_seconds).min(WAIT_SECONDS_MAX).into());
            self.wait_for_change(client, *call_id, revision, wait).await;
        }

        let stored = self.read_live(client, request, "Assist.GetLiveTranscript", *call_id).await?;
        let Some(mut transcript) = stored.and_then(|stored| stored.transcript) else {
            return self.explain_absence(client, *call_id).await;
        };
        if transcript.state() != State::Delayed {
            transcript.problem.clear();
        }
        if transcript.revision == *revision {
            transcript.segments.clear();
        }
        Ok(transcript)
    }

    pub(super) async fn wait_for_change(
        &self,
        client: &Client,
        call: u64,
        revision: &str,
        wait: Duration,
    ) {
        let _ = timeout(
            wait,
            self.revisions.changed(client.tenant.name.display_name(), call, revision),
        )
        .await;
    }

    /// Returns the stored transcript if the client may see it, and audits those who read along.
    pub(super) async fn read_live<T>(
        &self,
        client: &Client,
        request: &Request<T>,
        method: &'static str,
        call: u64,
    ) -> Result<Option<StoredLiveTranscript>, Status> {
        if !has_live_transcripts(client) {
            return Ok(None);
        }
        let visibility = visibility(self.querier.shards.queries(), &client.access).await;
        let Some(stored) = self.query(client, visibility, assist::ReadLive(call)).await? else {
            return Ok(None);
        };
        if client.user.as_ref().is_none_or(|user| !stored.agents.contains(&user.name)) {
            self.audit_call(client, request, method, call).await?;
        }
        Ok(Some(stored))
    }

    pub(super) async fn audit_call<T>(
        &self,
        client: &Client,
        request: &Request<T>,
        method: &'static str,
        call: u64,
    ) -> Result<(), Status> {
        let subject =
            format!("tenant {}, call {call:016x}: read", client.tenant.name.display_name());
        let read =
            AuditedRead { method, object: subject.clone(), subject, is_always_recorded: false };
        self.reads.record(request, read).await
    }

    /// Asks the shard whether a transcript is to come.
    async fn explain_absence(&self, client: &Client, call: u64) -> Result<LiveTranscript, Status> {
        let query = PeerQuery::LiveRecordings(LiveRecordingQuery { gateway: String::new(), call });
        let PeerQueryResult::LiveRecordings(mut list) =
            Box::pin(self.querier.query(client.tenant.number, query)).await?
        else {
            return Err(Status::internal("the shard leader returned no list of recordings"));
        };
        let record =
            list.recordings.pop().and_then(|recording| recording.record).filter(|record| {
                let queue = record.queues.last().map_or("", String::as_str);
                client.access.has_call(record.agents.iter().map(String::as_str), queue)
            });
        let Some(record) = record else { return Ok(without_text(State::Off, String::new())) };

        Ok(match self.dispatcher.check(WorkerCapability::Transcription, TaskPriority::Background) {
            Err(error) => without_text(State::Delayed, error.to_string()),
            Ok(()) if list.known_until_ms > record.started_at_ms + START_DELAY_MAX_MS => {
                without_text(
                    State::Delayed,
                    "no worker has begun to transcribe this call".to_owned(),
                )
            }
            Ok(()) => without_text(State::Live, String::new()),
        })
    }
}

fn has_live_transcripts(client: &Client) -> bool {
    centre(&client.tenant).is_some_and(|centre| centre.live_transcripts)
        || queues(&client.tenant).any(|queue| queue.live_transcripts)
}

fn without_text(state: State, problem: String) -> LiveTranscript {
    let revision = if state == State::Off { "" } else { NOT_BEGUN }.to_owned();
    LiveTranscript { state: state.into(), problem, revision, ..LiveTranscript::default() }
}
