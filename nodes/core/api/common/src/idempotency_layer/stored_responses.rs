//! Converts between a unary gRPC response and its stored form.

use std::{
    collections::VecDeque,
    pin::Pin,
    task::{Context, Poll},
};

use axum::body::to_bytes;
use bytes::Bytes;
use hyper::body::Frame;
use prost::Message;
use proto::{rest_metadata::ERROR_CODE, v1::IdempotentResponse};
use tonic::{
    Code, Status,
    body::Body,
    codegen::http::{HeaderMap, HeaderValue, Response, header::CONTENT_TYPE},
    metadata::GRPC_CONTENT_TYPE,
};

use crate::grpc_errors::with_error_code;

/// A response extension with which an erasure supplies its report without the erased number. A
/// retry gets that report.
#[derive(Clone)]
pub struct ErasureReport(Vec<u8>);

impl ErasureReport {
    /// Encodes a report as a gRPC message.
    pub fn new(report: &impl Message) -> Self {
        let length = u32::try_from(report.encoded_len()).unwrap_or(u32::MAX);
        Self([[0].as_slice(), &length.to_be_bytes(), &report.encode_to_vec()].concat())
    }
}

/// Reads a handler's response. Returns an equivalent response and the form to store.
pub(super) async fn read(response: Response<Body>) -> (Response<Body>, IdempotentResponse) {
    // The error of a unary RPC has no body, and its status is in the headers.
    if let Some(status) = Status::from_header_map(response.headers()) {
        return (response, from_status(&status));
    }
    let (parts, body) = response.into_parts();
    match to_bytes(axum::body::Body::new(body), usize::MAX).await {
        Ok(bytes) if !bytes.is_empty() => {
            let report = parts.extensions.get::<ErasureReport>();
            let body = report.map_or_else(|| bytes.to_vec(), |report| report.0.clone());
            let stored = IdempotentResponse { body, ..IdempotentResponse::default() };
            (Response::from_parts(parts, successful_body(bytes)), stored)
        }
        _ => {
            let status = Status::internal("cannot encode the response");
            let stored = from_status(&status);
            (status.into_http(), stored)
        }
    }
}

pub(super) fn from_status(status: &Status) -> IdempotentResponse {
    let error_code = status.metadata().get(ERROR_CODE).and_then(|code| code.to_str().ok());
    IdempotentResponse {
        code: status.code() as i32,
        message: status.message().to_owned(),
        body: Vec::new(),
        error_code: error_code.unwrap_or_default().to_owned(),
    }
}

pub(super) fn to_response(stored: IdempotentResponse) -> Response<Body> {
    let status = Status::new(Code::from_i32(stored.code), stored.message);
    match (status.code(), stored.error_code.as_str()) {
        (Code::Ok, _) => {
            let mut response = Response::new(successful_body(stored.body.into()));
            response.headers_mut().insert(CONTENT_TYPE, GRPC_CONTENT_TYPE);
            response
        }
        (_, "") => status.into_http(),
        (_, error_code) => with_error_code(status, error_code).into_http(),
    }
}

fn successful_body(message: Bytes) -> Body {
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", HeaderValue::from_static("0"));
    Body::new(Frames([Frame::data(message), Frame::trailers(trailers)].into()))
}

/// An HTTP body whose frames are all known.
struct Frames(VecDeque<Frame<Bytes>>);

impl hyper::body::Body for Frames {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        Poll::Ready(self.0.pop_front().map(Ok))
    }
}
