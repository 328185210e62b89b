//! Admits a REST request, and calls the nodes with the client's token.

use std::{net::IpAddr, sync::Arc, time::Duration};

use axum::http::{HeaderMap, Method, StatusCode, header, uri::PathAndQuery};
use bytes::Bytes;
use prost::Message as _;
use prost_reflect::DynamicMessage;
use tokio::{sync::OwnedSemaphorePermit, time::sleep};
use tonic::{Code, Status, metadata::AsciiMetadataValue};

use super::{errors::ApiError, idempotency::IdempotencyKey, routes::Route};
use crate::{
    WebServerState,
    client_limits::UnknownToken,
    conversation_requests::{BodyLimit, body_limit},
    node_client::{
        GrpcRequest, GrpcResponse, export_mark, is_idempotent, is_retryable, retry_after_seconds,
    },
    session_cookies,
};

/// How often an export repeats the request for a page before it fails.
const EXPORT_RETRIES_MAX: u32 = 5;
/// The longest pause between those requests.
const EXPORT_PAUSE_SECONDS_MAX: u64 = 60;

/// Makes the RPCs of one REST request.
pub(super) struct RpcCaller {
    desk: Arc<WebServerState>,
    pub(super) route: &'static Route,
    token: AsciiMetadataValue,
    address: IpAddr,
    unknown_token: Option<UnknownToken>,
    /// The key that accompanies the RPC that makes the change.
    pub(super) idempotency_key: Option<IdempotencyKey>,
    /// True if the client has asked for a CSV file.
    pub(super) is_export: bool,
}

impl RpcCaller {
    /// Checks that the request has a token, is not forged by another site, and is within the
    /// limits. Hold the permit until the response begins.
    pub(super) fn admit(
        desk: &Arc<WebServerState>,
        route: &'static Route,
        headers: &HeaderMap,
        address: IpAddr,
    ) -> Result<(Self, OwnedSemaphorePermit), ApiError> {
        let text = session_cookies::token(headers).ok_or_else(ApiError::missing_token)?;
        let token = text.parse().map_err(|_| ApiError::missing_token())?;
        // Browsers send no Origin header with a GET request to the page's own origin.
        let is_plain_read = route.method == Method::GET && !headers.contains_key(header::ORIGIN);
        if !is_plain_read && !desk.origins.is_safe_from_forgery(headers) {
            let message = "a request with a session cookie needs an Origin header that matches the \
                           web application's URL; use an API token instead";
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
        let too_many = |limit| desk.too_many_requests(limit);
        let unknown_token = desk.limits.check_rate(Some(text), address).map_err(too_many)?;
        let permit = desk.limits.acquire_request().map_err(too_many)?;
        Ok((
            Self {
                desk: Arc::clone(desk),
                route,
                token,
                address,
                unknown_token,
                idempotency_key: None,
                is_export: false,
            },
            permit,
        ))
    }

    /// Returns the limit for the request's body. Hold it until the response begins.
    pub(super) async fn body_limit(&self, is_large: bool) -> Result<BodyLimit, Status> {
        let token = Some(self.token.clone());
        body_limit(&self.desk, &self.route.rpc, is_large, token, self.address).await
    }

    /// Calls the route's unary RPC and returns the encoded response.
    pub(super) async fn call(&mut self, request: &DynamicMessage) -> Result<Bytes, Status> {
        self.open(request).await?.into_single_message().await
    }

    /// Calls the route's RPC and returns the stream of its responses.
    pub(super) async fn open(&mut self, request: &DynamicMessage) -> Result<GrpcResponse, Status> {
        let (path, is_mutating) = (self.route.grpc_path.clone(), self.route.method != Method::GET);
        self.send(path, request.encode_to_vec(), is_mutating).await
    }

    /// Calls another RPC, which is unary and changes nothing.
    pub(super) async fn read(
        &mut self,
        path: &'static str,
        request: Vec<u8>,
    ) -> Result<Bytes, Status> {
        let response = self.send(PathAndQuery::from_static(path), request, false).await?;
        response.into_single_message().await
    }

    /// Calls another RPC, which is unary and makes the request's change.
    pub(super) async fn change(
        &mut self,
        path: &'static str,
        request: Vec<u8>,
    ) -> Result<Bytes, Status> {
        let response = self.send(PathAndQuery::from_static(path), request, true).await?;
        response.into_single_message().await
    }

    /// Requests a further page of an export. The client cannot repeat this request itself, so the
    /// desk waits for a rate limit or a failover to pass.
    pub(super) async fn call_with_retries(
        &mut self,
        request: &DynamicMessage,
    ) -> Result<Bytes, Status> {
        let mut retries = 0;
        loop {
            let result = match self.desk.limits.acquire_request() {
                Ok(_permit) => self.call(request).await,
                Err(limit) => Err(self.desk.too_many_requests(limit)),
            };
            let is_temporary = |code| code == Code::ResourceExhausted || is_retryable(code);
            match result {
                Err(status) if is_temporary(status.code()) && retries < EXPORT_RETRIES_MAX => {
                    retries += 1;
                    let seconds = retry_after_seconds(&status).min(EXPORT_PAUSE_SECONDS_MAX);
                    sleep(Duration::from_secs(seconds)).await;
                }
                result => return result,
            }
        }
    }

    async fn send(
        &mut self,
        path: PathAndQuery,
        message: Vec<u8>,
        is_mutating: bool,
    ) -> Result<GrpcResponse, Status> {
        let key = self.idempotency_key.as_ref().filter(|_| is_mutating);
        let may_repeat =
            key.is_some_and(IdempotencyKey::allows_failover) || is_idempotent(&self.route.rpc);
        let request = GrpcRequest {
            path,
            message: message.into(),
            is_mutating: is_mutating && !may_repeat,
            session: Some(self.token.clone()),
            browser: Some(self.address),
            metadata: key
                .into_iter()
                .flat_map(IdempotencyKey::metadata)
                .chain(export_mark(self.is_export))
                .collect(),
        };
        let result = Box::pin(self.desk.nodes.send_within(&request, self.route.timeout)).await;
        if let Some(key) = key {
            key.note_answer(result.as_ref().map_or_else(Status::metadata, |it| &it.metadata));
        }
        let (token, unknown) = (self.token.to_str().ok(), self.unknown_token.take());
        self.desk.limits.note_token_result(token, unknown, result.as_ref().err());
        result
    }
}
