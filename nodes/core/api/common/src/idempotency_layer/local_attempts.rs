//! Tracks the attempts that run on this node, holds the responses that are too large for the
//! directory, and serves both to the node that receives a retry.

use std::{
    collections::{BTreeMap, HashSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use node::{
    directory::Directory, grpc_metadata::forwarded_not_leader_status, shard_router::ELECTION_WAIT,
};
use proto::v1::{
    GetIdempotencyRecordReply, GetIdempotentAttemptReply, GetIdempotentAttemptRequest,
    IdempotencyRecordId, idempotency_client::IdempotencyClient, idempotency_server,
};
use tonic::{Request, Response, Status};

use super::IdempotencyLayer;

/// How long a large response is held.
const RESPONSE_LIFETIME: Duration = Duration::from_secs(3_600);
/// The size of all large responses above which the largest tenant's oldest ones are evicted.
const RESPONSES_BYTES_MAX: usize = 64 << 20;

/// The attempts of this node. Clones share them.
#[derive(Clone, Default)]
pub(super) struct LocalAttempts(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    running: HashSet<u64>,
    /// The large responses, oldest first.
    responses: Vec<LargeResponse>,
}

struct LargeResponse {
    tenant: u32,
    attempt: u64,
    encrypted: Vec<u8>,
}

/// Marks an attempt as running until it is dropped.
pub(super) struct RunningAttempt {
    attempts: LocalAttempts,
    pub(super) id: u64,
}

impl LocalAttempts {
    pub(super) fn start(&self) -> Result<RunningAttempt, Status> {
        let id = getrandom::u64()
            .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
        self.state().running.insert(id);
        Ok(RunningAttempt { attempts: self.clone(), id })
    }

    pub(super) fn get(&self, attempt: u64) -> GetIdempotentAttemptReply {
        let state = self.state();
        let held = state.responses.iter().find(|response| response.attempt == attempt);
        GetIdempotentAttemptReply {
            is_running: state.running.contains(&attempt),
            response: held.map(|response| response.encrypted.clone()).unwrap_or_default(),
        }
    }

    pub(super) fn hold_response(&self, tenant: u32, attempt: u64, encrypted: Vec<u8>) {
        let mut state = self.state();
        state.responses.push(LargeResponse { tenant, attempt, encrypted });
        while let Some(position) = response_to_evict(&state.responses) {
            state.responses.remove(position);
        }

        let attempts = self.clone();
        tokio::spawn(async move {
            tokio::time::sleep(RESPONSE_LIFETIME).await;
            attempts.state().responses.retain(|response| response.attempt != attempt);
        });
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for RunningAttempt {
    fn drop(&mut self) {
        self.attempts.state().running.remove(&self.id);
    }
}

/// Returns the position of the largest tenant's oldest response, if the responses are too large.
fn response_to_evict(responses: &[LargeResponse]) -> Option<usize> {
    let mut sizes: BTreeMap<u32, usize> = BTreeMap::new();
    for response in responses {
        *sizes.entry(response.tenant).or_default() += response.encrypted.len();
    }
    if sizes.values().sum::<usize>() <= RESPONSES_BYTES_MAX {
        return None;
    }
    let (largest, _) = sizes.into_iter().max_by_key(|(_, bytes)| *bytes)?;
    responses.iter().position(|response| response.tenant == largest)
}

#[async_macros::grpc_service]
impl idempotency_server::Idempotency for IdempotencyLayer {
    async fn get_idempotency_record(
        &self,
        request: Request<IdempotencyRecordId>,
    ) -> Result<Response<GetIdempotencyRecordReply>, Status> {
        let shards = &self.querier.shards;
        let local = |id| async move {
            let read = move |directory: &Directory| directory.idempotency_record(id);
            let record = shards.queries().read_directory_as_leader(read).await;
            let record = record.map_err(|leader| forwarded_not_leader_status(&leader))?;
            Ok(Response::new(GetIdempotencyRecordReply { record }))
        };
        let remote = |channel, request| async move {
            IdempotencyClient::new(channel).get_idempotency_record(request).await
        };
        shards.run_at_directory_leader(request, ELECTION_WAIT, local, remote).await
    }

    async fn get_idempotent_attempt(
        &self,
        request: Request<GetIdempotentAttemptRequest>,
    ) -> Result<Response<GetIdempotentAttemptReply>, Status> {
        Ok(Response::new(self.attempts.get(request.get_ref().attempt)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn large_responses_are_evicted_from_the_largest_tenant_and_expire() {
        let attempts = LocalAttempts::default();
        attempts.hold_response(1, 1, vec![1; 10_000]);
        for attempt in [2, 3] {
            attempts.hold_response(2, attempt, vec![0; RESPONSES_BYTES_MAX / 2]);
        }
        let held = || [1, 2, 3].map(|attempt| !attempts.get(attempt).response.is_empty());
        assert_eq!(held(), [true, false, true]);
        tokio::time::sleep(RESPONSE_LIFETIME * 2).await;
        assert_eq!(held(), [false; 3]);
    }
}
