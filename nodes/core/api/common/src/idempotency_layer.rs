//! Tower middleware that runs a request with an idempotency key once, and answers its retries with
//! the first response (ADR 0129).
//!
//! It runs after authorization and auditing, so a retry is authorized and audited like any request.
//! The directory stores the keys, and `idempotent_attempt` tracks a running request's effects.

mod local_attempts;
mod stored_responses;

use std::{
    convert::Infallible,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use auth::{AuthenticatedUser, Authenticator};
use cluster_version::Feature;
use futures::future::{BoxFuture, Either};
use mtls::SESSION_HEADER;
use node::{
    directory::{Directory, can_resume},
    grpc_metadata::{FORWARDED_HEADER, call_with_timeout},
    idempotent_attempt::{self, Attempt, Progress, RESULT_BYTES_MAX, ResultCipher, is_resumed},
    monotonic_clock::now_ms,
    resource_limits::{self, ResourceLimit},
    shard_router::ShardRouter,
    shard_tenants::DEFAULT_TENANT,
};
use proto::{
    rest_metadata::{
        FINGERPRINT, HAS_REQUEST_ID, IDEMPOTENCY_KEY, IDEMPOTENCY_KEY_REUSED, OUTCOME_UNKNOWN,
        REPLAYED, REQUEST_IN_PROGRESS, RESPONSE_UNAVAILABLE,
    },
    v1::{
        ChangeIdempotencyRecord, FinishIdempotentRequest, GetIdempotentAttemptReply,
        GetIdempotentAttemptRequest, IdempotencyRecord, IdempotencyRecordId, IdempotentResponse,
        ReleaseIdempotencyKey, ResumeIdempotentRequest, change_idempotency_record::Change,
        directory_entry::Kind, idempotency_client::IdempotencyClient,
        idempotency_server::Idempotency as _,
    },
};
use sha2::{Digest as _, Sha256};
use tokio::time::{Instant, sleep, timeout};
use tonic::{
    Code, Status,
    body::Body,
    codegen::http::{HeaderValue, Request, Response},
};
use tower::{Layer, Service};

use self::local_attempts::{LocalAttempts, RunningAttempt};
use crate::{
    audit_layer::AuditOutcome,
    cluster_querier::{ClusterQuerier, LEADER_TIMEOUT},
    grpc_errors::{rejection_status, with_error_code},
};

pub use self::stored_responses::ErasureReport;

/// Metadata key with the attempt's ID, for the directory's leader if the request is forwarded to it.
const ATTEMPT_HEADER: &str = "cordboard-idempotent-attempt";
/// Metadata key with the random key of a client that has a certificate instead of a session, such as
/// `cordctl`. Earlier releases ignore it, whereas they refuse such a client's `IDEMPOTENCY_KEY`.
const RETRY_KEY_HEADER: &str = "cordboard-retry-key";
/// How long a retry waits for a running request. It is shorter than the desk's wait for one node.
const RUNNING_WAIT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long a node may take to say whether it runs an attempt, before the attempt counts as
/// interrupted. A wrong guess is safe, because a replaced attempt can have no further effect.
const ATTEMPT_QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a response waits until it is stored. Storing continues afterwards.
const STORE_WAIT: Duration = Duration::from_secs(1);
/// How long a node tries to store a response while the directory has no leader.
const STORE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a handler is trusted to recognise a `request_id`. A shard keeps only the latest 100,000,
/// which a large tenant can use up long before its keys expire.
const REQUEST_ID_WINDOW_MS: u64 = 15 * 60_000;

type HandlerFuture = BoxFuture<'static, Result<Response<Body>, Infallible>>;

/// The tower layer for idempotency keys, and the `Idempotency` gRPC service.
#[derive(Clone)]
pub struct IdempotencyLayer {
    querier: ClusterQuerier,
    authenticator: Authenticator,
    attempts: LocalAttempts,
}

/// A gRPC service wrapped by the idempotency layer.
#[derive(Clone)]
pub struct IdempotentService<S> {
    layer: IdempotencyLayer,
    inner: S,
}

/// A request's idempotency key, and what a retry must have in common with the first request.
struct RequestKey {
    id: IdempotencyRecordId,
    cipher: Arc<ResultCipher>,
    credential: u64,
    fingerprint: u64,
    has_request_id: bool,
}

/// What to do with a request.
enum Claim {
    Run(IdempotencyRecord),
    Replay(IdempotentResponse),
    /// The response is gone, but the handler recognises the repetition and answers it again.
    Repeat,
}

impl<S> Layer<S> for IdempotencyLayer {
    type Service = IdempotentService<S>;

    fn layer(&self, inner: S) -> IdempotentService<S> {
        IdempotentService { layer: self.clone(), inner }
    }
}

impl<S> Service<Request<Body>> for IdempotentService<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible>,
    S: Clone + Send + 'static,
    S::Future: Send,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Either<S::Future, HandlerFuture>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        if !request.headers().contains_key(IDEMPOTENCY_KEY) && retry_key(&request).is_none() {
            return Either::Left(self.inner.call(request));
        }
        // The request must go to the instance on which `poll_ready` succeeded.
        let next = self.inner.clone();
        let mut ready = std::mem::replace(&mut self.inner, next);
        let handler =
            move |request| -> HandlerFuture { Box::pin(async move { ready.call(request).await }) };

        // A separate task stores the response even if the client disconnects.
        let work = Box::pin(self.layer.clone().serve(request, handler));
        let work = tokio::spawn(telemetry::Span::current().scope(work));
        Either::Right(Box::pin(async move {
            let failed = "the request failed unexpectedly; see the node's log for the cause";
            let response = work.await.unwrap_or_else(|_| Err(Status::internal(failed)));
            Ok(response.unwrap_or_else(Status::into_http))
        }))
    }
}

impl IdempotencyLayer {
    /// Creates the layer of one node.
    pub fn new(shards: ShardRouter, authenticator: Authenticator) -> Self {
        let querier = ClusterQuerier { shards };
        Self { querier, authenticator, attempts: LocalAttempts::default() }
    }

    async fn serve(
        self,
        mut request: Request<Body>,
        handler: impl FnOnce(Request<Body>) -> HandlerFuture,
    ) -> Result<Response<Body>, Status> {
        let key = self.key_of(&request)?;
        if request.headers().contains_key(FORWARDED_HEADER) {
            return self.serve_forwarded(&key, request, handler).await;
        }
        if !self.is_enabled().await? {
            let Ok(response) = handler(request).await;
            return Ok(response);
        }

        let running = self.attempts.start()?;
        let claim = match Box::pin(self.claim(&key, running.id)).await {
            // REST clients that have used up the keys must not lock an administrator out.
            Err(full)
                if full.code() == Code::ResourceExhausted && retry_key(&request).is_some() =>
            {
                let Ok(response) = handler(request).await;
                return Ok(response);
            }
            claim => claim?,
        };
        let record = match claim {
            Claim::Run(record) => record,
            Claim::Replay(stored) => return Ok(as_replay(stored_responses::to_response(stored))),
            Claim::Repeat => {
                let Ok(response) = handler(request).await;
                let is_error = Status::from_header_map(response.headers()).is_some();
                return Ok(if is_error { response } else { as_replay(response) });
            }
        };

        let is_resumed = is_resumed(&record);
        if is_resumed {
            let method = request.uri().path();
            tracing::info!(method, "a retry is completing an interrupted request");
        }
        let (Ok(response), progress) = if key.has_request_id {
            (handler(request).await, Progress::untracked())
        } else {
            request.headers_mut().insert(ATTEMPT_HEADER, running.id.into());
            self.attempt(&key, record).run(handler(request)).await
        };
        let mut response = self.conclude(&key, running, response, &progress, is_resumed).await;
        response.headers_mut().insert(REPLAYED, HeaderValue::from_static("false"));
        Ok(response)
    }

    /// Continues an attempt on the directory's leader. The forwarding node stores the response.
    async fn serve_forwarded(
        &self,
        key: &RequestKey,
        request: Request<Body>,
        handler: impl FnOnce(Request<Body>) -> HandlerFuture,
    ) -> Result<Response<Body>, Status> {
        let attempt = request.headers().get(ATTEMPT_HEADER);
        let Some(attempt) = attempt.and_then(|id| id.to_str().ok()?.parse::<u64>().ok()) else {
            let Ok(response) = handler(request).await;
            return Ok(response);
        };
        let record = self.read_record(key.id).await?.filter(|record| record.attempt == attempt);
        let record = record.ok_or_else(|| Status::aborted("a retry has replaced this request"))?;
        let (Ok(response), _) = self.attempt(key, record).run(handler(request)).await;
        Ok(response)
    }

    fn key_of(&self, request: &Request<Body>) -> Result<RequestKey, Status> {
        if let Some(key) = retry_key(request) {
            // The key is a secret of one request, so it also takes the place of a session's token.
            let id = record_id(DEFAULT_TENANT, key, "");
            let cipher = ResultCipher::new(key, &[]);
            return Ok(RequestKey::new(id, cipher, request.uri().path().as_bytes(), false));
        }

        let header =
            |name: &str| request.headers().get(name).map_or(&[][..], HeaderValue::as_bytes);
        let user = request.extensions().get::<Arc<AuthenticatedUser>>().ok_or_else(|| {
            Status::invalid_argument("an idempotency key needs a session or an API token")
        })?;
        let tenant = self.authenticator.tenant_number(user.tenant.as_ref())?;
        let id = record_id(tenant, header(IDEMPOTENCY_KEY), &user.name);

        // A response is not returned to a user who has lost the permissions under which it was made.
        let custom_role = if user.is_api_token() { &[] } else { user.scopes() };
        let teams = [user.supervised_teams(), custom_role].concat().join(",");
        let context = [header(IDEMPOTENCY_KEY), user.role.as_str().as_bytes(), teams.as_bytes()];
        let cipher = ResultCipher::new(header(SESSION_HEADER), &context);
        let has_request_id = request.headers().contains_key(HAS_REQUEST_ID);
        Ok(RequestKey::new(id, cipher, header(FINGERPRINT), has_request_id))
    }

    /// Returns whether the cluster version has idempotency keys. Only the directory's leader can
    /// deny that, because this node's replica lags just after an upgrade.
    async fn is_enabled(&self) -> Result<bool, Status> {
        let has_keys = |version| Feature::IdempotencyKeys.is_enabled(version);
        if has_keys(self.authenticator.cluster_version()?) {
            return Ok(true);
        }
        Ok(has_keys(Box::pin(self.querier.directory_rows()).await?.rules))
    }

    /// Makes `attempt` the one that runs the request, unless the request has run or is running.
    async fn claim(&self, key: &RequestKey, attempt: u64) -> Result<Claim, Status> {
        let (id, node) = (key.id, self.querier.shards.own_node());
        let deadline = Instant::now() + RUNNING_WAIT;

        // Most keys are new, so the leader is asked only if the local replica knows the key.
        let is_known = move |directory: &Directory| directory.idempotency_record(id).is_some();
        let mut may_exist =
            self.querier.shards.queries().read_local_directory(is_known).await == Some(true);
        loop {
            let found = if may_exist { self.read_record(id).await? } else { None };
            let (change, record) = match found {
                None => {
                    let record = IdempotencyRecord {
                        id: Some(id),
                        credential: key.credential,
                        fingerprint: key.fingerprint,
                        command_sender: idempotent_attempt::command_sender(),
                        seed: attempt,
                        attempt,
                        node,
                        ..IdempotencyRecord::default()
                    };
                    (Change::Begin(record.clone()), record)
                }
                Some(record) => {
                    check_same_request(key, &record)?;
                    let is_recent =
                        now_ms().saturating_sub(record.created_at_ms) < REQUEST_ID_WINDOW_MS;
                    if record.is_finished {
                        return match self.stored_response(key, record).await {
                            Err(_) if key.has_request_id && is_recent => Ok(Claim::Repeat),
                            stored => stored.map(Claim::Replay),
                        };
                    }
                    if self.query_attempt(&record).await.is_running {
                        if Instant::now() >= deadline {
                            return Err(in_progress());
                        }
                        sleep(POLL_INTERVAL).await;
                        continue;
                    }
                    // The attempt may have finished between the two reads.
                    if self.read_record(id).await?.as_ref() != Some(&record) {
                        continue;
                    }
                    if !can_resume(&record) || key.has_request_id && !is_recent {
                        return Err(outcome_unknown(""));
                    }
                    let resume = ResumeIdempotentRequest { interrupted: record.attempt, node };
                    (Change::Resume(resume), record)
                }
            };

            match self.commit(id, attempt, change, LEADER_TIMEOUT).await {
                Ok(()) if record.attempt == attempt => return Ok(Claim::Run(record)),
                // The replaced attempt may have committed a change until the last moment.
                Ok(()) => {
                    let own = self.read_record(id).await?.filter(|it| it.attempt == attempt);
                    return own.map(Claim::Run).ok_or_else(in_progress);
                }
                Err(status) if status.code() == Code::Aborted => may_exist = true,
                Err(status) => {
                    if status.code() == Code::ResourceExhausted {
                        resource_limits::reached(ResourceLimit::IdempotencyKeys);
                    }
                    return Err(status);
                }
            }
        }
    }

    /// Stores a final response, or leaves the request to a retry. Returns the response to send.
    async fn conclude(
        &self,
        key: &RequestKey,
        running: RunningAttempt,
        response: Response<Body>,
        progress: &Progress,
        is_resumed: bool,
    ) -> Response<Body> {
        let is_erasure_report = response.extensions().get::<ErasureReport>().is_some();
        let (mut response, mut stored) = stored_responses::read(response).await;
        let code = Code::from_i32(stored.code);
        let knows_earlier_attempts = !is_resumed || progress.has_command_outcome;

        let change = if is_temporary(code) && !progress.is_too_late {
            if progress.possible_effects > 0 {
                return response;
            }
            Change::Release(ReleaseIdempotencyKey { delete: knows_earlier_attempts })
        } else {
            // A check may fail just because an earlier attempt has had its effect.
            if ![Code::Ok, Code::InvalidArgument].contains(&code) && !knows_earlier_attempts {
                stored = stored_responses::from_status(&outcome_unknown(&stored.message));
                response = stored_responses::to_response(stored.clone());
            }
            let mut encrypted = key.cipher.encrypt(&stored).unwrap_or_default();
            if encrypted.len() > RESULT_BYTES_MAX {
                let large = std::mem::take(&mut encrypted);
                self.attempts.hold_response(key.id.tenant, running.id, large);
            }
            Change::Finish(FinishIdempotentRequest { response: encrypted, is_erasure_report })
        };

        let (layer, id) = (self.clone(), key.id);
        let storing = tokio::spawn(async move {
            if let Err(status) = layer.commit(id, running.id, change, STORE_TIMEOUT).await {
                let why = status.message();
                tracing::warn!(
                    why,
                    "cannot store the outcome of a request with an idempotency key"
                );
            }
            drop(running);
        });
        let _ = timeout(STORE_WAIT, storing).await;
        response
    }

    fn attempt(&self, key: &RequestKey, record: IdempotencyRecord) -> Attempt {
        let (layer, id, attempt) = (self.clone(), key.id, record.attempt);
        let record_task = move || -> BoxFuture<'static, Result<(), Status>> {
            let layer = layer.clone();
            Box::pin(async move {
                layer.commit(id, attempt, Change::SendTask(true), LEADER_TIMEOUT).await
            })
        };
        Attempt::new(record, Arc::clone(&key.cipher), Box::new(record_task))
    }

    async fn stored_response(
        &self,
        key: &RequestKey,
        record: IdempotencyRecord,
    ) -> Result<IdempotentResponse, Status> {
        let encrypted = if record.is_response_on_node {
            self.query_attempt(&record).await.response
        } else {
            record.result
        };
        key.cipher.decrypt(&encrypted).ok_or_else(|| {
            let message = "the request with this Idempotency-Key has finished, but its response is \
                           no longer stored; read the current state instead of repeating the request";
            with_error_code(Status::failed_precondition(message), RESPONSE_UNAVAILABLE)
        })
    }

    /// Asks a record's node about its attempt. A node that does not answer knows nothing.
    async fn query_attempt(&self, record: &IdempotencyRecord) -> GetIdempotentAttemptReply {
        let shards = &self.querier.shards;
        if record.node == shards.own_node() {
            return self.attempts.get(record.attempt);
        }
        let Some(member) = shards.members().get(record.node) else { return Default::default() };
        let mut client = IdempotencyClient::new(shards.channels().channel(&member.endpoint))
            .max_decoding_message_size(usize::MAX);
        let query =
            client.get_idempotent_attempt(GetIdempotentAttemptRequest { attempt: record.attempt });
        Box::pin(call_with_timeout(ATTEMPT_QUERY_TIMEOUT, query)).await.unwrap_or_default()
    }

    async fn read_record(
        &self,
        id: IdempotencyRecordId,
    ) -> Result<Option<IdempotencyRecord>, Status> {
        let reply = self.get_idempotency_record(tonic::Request::new(id)).await;
        let unavailable = |status: Status| {
            Status::unavailable(format!("cannot look up the idempotency key: {}", status.message()))
        };
        Ok(reply.map_err(unavailable)?.into_inner().record)
    }

    async fn commit(
        &self,
        id: IdempotencyRecordId,
        attempt: u64,
        change: Change,
        wait: Duration,
    ) -> Result<(), Status> {
        let change = ChangeIdempotencyRecord { id: Some(id), attempt, change: Some(change) };
        let proposal = self.querier.shards.propose(Kind::ChangeIdempotencyRecord(change), wait);
        Box::pin(proposal).await?.map_err(|rejection| rejection_status(&rejection))
    }
}

impl RequestKey {
    fn new(
        id: IdempotencyRecordId,
        cipher: ResultCipher,
        fingerprint: &[u8],
        has_request_id: bool,
    ) -> Self {
        Self {
            id,
            credential: cipher.hash(b"credential"),
            fingerprint: cipher.hash(fingerprint),
            has_request_id,
            cipher: Arc::new(cipher),
        }
    }
}

/// Returns the key of a request that has neither a session nor an API token.
fn retry_key(request: &Request<Body>) -> Option<&[u8]> {
    let key = request.headers().get(RETRY_KEY_HEADER)?;
    request.extensions().get::<Arc<AuthenticatedUser>>().is_none().then(|| key.as_bytes())
}

fn record_id(tenant: u32, key: &[u8], user: &str) -> IdempotencyRecordId {
    let hash = Sha256::digest([key, user.as_bytes()].join(&b'/'));
    let half = |from: usize| hash[from..].first_chunk().copied().map_or(0, u64::from_be_bytes);
    IdempotencyRecordId { tenant, high: half(0), low: half(8) }
}

fn as_replay(mut response: Response<Body>) -> Response<Body> {
    let outcome = "replayed: a retry got the response to an earlier request";
    response.extensions_mut().insert(AuditOutcome(outcome.to_owned()));
    response.headers_mut().insert(REPLAYED, HeaderValue::from_static("true"));
    response
}

fn check_same_request(key: &RequestKey, record: &IdempotencyRecord) -> Result<(), Status> {
    if record.credential != key.credential {
        let message = "this Idempotency-Key was used with another session, token, role or teams, \
                       so its response cannot be returned; read the current state";
        return Err(with_error_code(Status::failed_precondition(message), RESPONSE_UNAVAILABLE));
    }
    if record.fingerprint != key.fingerprint {
        let message = "this Idempotency-Key was already used with another URL or body; use a new \
                       key for each new request";
        return Err(with_error_code(Status::invalid_argument(message), IDEMPOTENCY_KEY_REUSED));
    }
    Ok(())
}

/// Returns whether an error says nothing final about the request, so that it is not stored.
const fn is_temporary(code: Code) -> bool {
    matches!(
        code,
        Code::Unavailable
            | Code::DeadlineExceeded
            | Code::Aborted
            | Code::Cancelled
            | Code::ResourceExhausted
            | Code::Unknown
            | Code::Internal
            | Code::Unimplemented
    )
}

fn in_progress() -> Status {
    let message = "the first request with this Idempotency-Key is still running; try again";
    with_error_code(Status::failed_precondition(message), REQUEST_IN_PROGRESS)
}

/// Returns the error for a request that cannot be completed. `failure` is the error of a new attempt.
fn outcome_unknown(failure: &str) -> Status {
    let mut message = "the first request with this Idempotency-Key was interrupted and may have \
                       taken effect; check that, and use a new key if it has not"
        .to_owned();
    if !failure.is_empty() {
        message += &format!(" (completing it failed: {failure})");
    }
    with_error_code(Status::failed_precondition(message), OUTCOME_UNKNOWN)
}
