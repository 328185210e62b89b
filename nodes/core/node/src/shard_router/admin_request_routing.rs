//! Routes configuration and membership changes, and other administrative requests, to the leader of
//! the cluster directory (shard 0).

use std::time::Duration;

use prost::Message as _;
use proto::v1::{
    CommandId, DirectoryEntry, NotLeader, ProposeRequest, Rejection, directory_entry,
    steward_client::StewardClient,
};
use tokio::{
    sync::oneshot,
    time::{Instant, sleep, timeout},
};
use tonic::{Extensions, Request, Response, Status, metadata::MetadataMap, transport::Channel};

use super::{RETRY_PAUSE, ShardRouter, ShardUnavailable, attempt_timeout};
use crate::{
    actor::ProposeDirectory,
    grpc_metadata::{FORWARDED_HEADER, forwarded_not_leader_status, is_safe_to_retry, set_flag},
    idempotent_attempt,
};

/// Maximum time that a client waits for an election before it is told that there is no leader.
pub const ELECTION_WAIT: Duration = Duration::from_secs(1);

impl ShardRouter {
    /// Commits a change to the cluster directory (shard 0). Retries reuse the same ID, so the
    /// change is applied at most once.
    ///
    /// At older cluster versions, a retry of an already applied change is rejected instead of
    /// returning the original outcome.
    ///
    /// # Errors
    ///
    /// Fails if the timeout expires before the outcome is known.
    pub async fn propose(
        &self,
        kind: directory_entry::Kind,
        wait: Duration,
    ) -> Result<Result<(), Rejection>, ShardUnavailable> {
        // Give the command a random ID instead of a sequence number. The leader matches results to
        // pending proposals by this ID alone, so it must be unique across all nodes.
        let number = getrandom::u64().map_err(|error| ShardUnavailable {
            shard: 0,
            waited_ms: 0,
            detail: error.to_string(),
        })?;
        let id = Some(CommandId { sender: self.sender, number });
        let entry =
            DirectoryEntry { at_ms: 0, id, kind: Some(idempotent_attempt::wrap_entry(kind)) };
        let attempt_limit = attempt_timeout(entry.encoded_len());
        let entry = &entry;
        let attempt = |endpoint: Option<String>| async move {
            let Some(endpoint) = endpoint else {
                return Ok(self.propose_within(entry.clone(), attempt_limit).await?);
            };
            let mut client = StewardClient::new(self.channels.channel(&endpoint))
                .max_encoding_message_size(usize::MAX)
                .max_decoding_message_size(usize::MAX);
            let reply = client.propose(ProposeRequest { entry: Some(entry.clone()) }).await?;
            Ok(reply.into_inner().rejection.map_or(Ok(()), Err))
        };
        self.retry_at_leader(0, wait.max(attempt_limit), attempt_limit, attempt).await
    }

    /// Proposes a Raft log entry for the cluster directory (shard 0) on this node, without retries.
    ///
    /// # Errors
    ///
    /// Returns a leader hint, which is empty if this node lost leadership before the outcome was
    /// known.
    pub async fn propose_local(
        &self,
        entry: DirectoryEntry,
    ) -> Result<Result<(), Rejection>, NotLeader> {
        let attempt_limit = attempt_timeout(entry.encoded_len());
        self.propose_within(entry, attempt_limit).await
    }

    async fn propose_within(
        &self,
        entry: DirectoryEntry,
        wait: Duration,
    ) -> Result<Result<(), Rejection>, NotLeader> {
        let (done, outcome) = oneshot::channel();
        let shard_actor = self.owners.of(0).ok_or_else(NotLeader::default)?;
        shard_actor.try_send(ProposeDirectory { entry, done }).map_err(|_| NotLeader::default())?;
        // A deposed leader never reports an outcome, so the wait needs a timeout.
        timeout(wait, outcome)
            .await
            .ok()
            .and_then(Result::ok)
            .unwrap_or_else(|| Err(NotLeader::default()))
    }

    /// Runs a request on the leader of the cluster directory (shard 0).
    ///
    /// If this node is the leader, it calls `local`. Otherwise it forwards the request with
    /// `remote`, unless the request was already forwarded. It waits up to `wait` for an election,
    /// and retries only requests that cannot have taken effect.
    ///
    /// # Errors
    ///
    /// Returns the leader's error, or `Unavailable` if there is no leader.
    pub async fn run_at_directory_leader<Q, R, Here, There>(
        &self,
        request: Request<Q>,
        wait: Duration,
        local: impl FnOnce(Q) -> Here + Send,
        remote: impl Fn(Channel, Request<Q>) -> There + Send,
    ) -> Result<Response<R>, Status>
    where
        Q: Clone + Send,
        R: Send,
        Here: Future<Output = Result<Response<R>, Status>> + Send,
        There: Future<Output = Result<Response<R>, Status>> + Send,
    {
        let deadline = Instant::now() + wait;
        let (metadata, _, message) = request.into_parts();
        while let Some((channel, metadata)) = self.route_to_leader(&metadata, deadline).await? {
            let request = Request::from_parts(metadata, Extensions::default(), message.clone());
            match remote(channel, request).await {
                Err(status) if is_safe_to_retry(&status) => {}
                answer => return answer,
            }
            wait_for_election(deadline).await?;
        }
        local(message).await
    }

    /// Returns the channel and the metadata with which a request is forwarded to the directory's
    /// leader, or `None` if this node is the leader.
    #[async_macros::boxed]
    async fn route_to_leader(
        &self,
        metadata: &MetadataMap,
        deadline: Instant,
    ) -> Result<Option<(Channel, MetadataMap)>, Status> {
        while let Err(leader) = self.queries.read_directory_as_leader(|_| ()).await {
            if metadata.contains_key(FORWARDED_HEADER) {
                return Err(forwarded_not_leader_status(&leader));
            }
            if !leader.endpoint.is_empty() {
                let mut request = Request::from_parts(metadata.clone(), Extensions::default(), ());
                set_flag(&mut request, FORWARDED_HEADER);
                idempotent_attempt::note_possible_effect();
                return Ok(Some((self.channels.channel(&leader.endpoint), request.into_parts().0)));
            }
            wait_for_election(deadline).await?;
        }
        Ok(None)
    }
}

/// Pauses before the next attempt to reach the directory's leader, or fails after the deadline.
async fn wait_for_election(deadline: Instant) -> Result<(), Status> {
    if Instant::now() >= deadline {
        return Err(Status::unavailable(
            "shard 0, which stores the configuration, has no leader; check that a quorum of nodes is up",
        ));
    }
    sleep(RETRY_PAUSE).await;
    Ok(())
}
