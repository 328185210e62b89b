//! The client and the server that all unary RPCs share.
//!
//! They pass encoded messages, so that tonic's framing is compiled once instead of for each RPC
//! (ADR 0148). Only decoding and encoding depend on an RPC's types.

use std::{convert::Infallible, pin::Pin, sync::Arc};

use bytes::{Buf as _, Bytes};
use http_body_util::BodyExt as _;
use tonic::{
    GrpcMethod, Request, Response, Status,
    body::Body,
    client::{self, GrpcService},
    codegen::{self, BoxFuture, StdError, http},
    server::{self, UnaryService},
};

use crate::codec::{WireCodec, WireFormat};

/// The future of a handler's response.
pub type ResponseFuture<'a, R> =
    Pin<Box<dyn Future<Output = Result<Response<R>, Status>> + Send + 'a>>;

/// A server's settings for compression and message sizes.
pub type Server = server::Grpc<WireCodec<Bytes, Bytes>>;

/// Answers a request with a method of `service`.
pub fn serve<S: Send + Sync + 'static, Q: WireFormat, R: WireFormat>(
    server: Server,
    service: Arc<S>,
    request: http::Request<Body>,
    method: fn(&S, Request<Q>) -> ResponseFuture<'_, R>,
) -> BoxFuture<http::Response<Body>, Infallible> {
    let handler = Handler(Box::new(move |request| {
        let service = Arc::clone(&service);
        Box::pin(async move {
            let (metadata, extensions, bytes) = request.into_parts();
            let request = Request::from_parts(metadata, extensions, Q::from_wire(bytes)?);
            let (metadata, message, extensions) = method(&service, request).await?.into_parts();
            Ok(Response::from_parts(metadata, message.to_wire(), extensions))
        })
    }));
    serve_encoded(server, request, handler)
}

/// Converts any body that a generated server accepts.
pub(crate) fn into_body<B>(body: B) -> Body
where
    B: codegen::Body<Error: Into<StdError>> + Send + 'static,
{
    // This copies nothing if the data is `Bytes` already.
    Body::new(body.map_frame(|frame| frame.map_data(|mut it| it.copy_to_bytes(it.remaining()))))
}

/// Sends an encoded request, and returns the encoded response.
pub(crate) async fn call<T>(
    client: &mut client::Grpc<T>,
    path: &'static str,
    mut request: Request<Bytes>,
) -> Result<Response<Bytes>, Status>
where
    T: GrpcService<Body>,
    T::ResponseBody: Send + 'static,
    <T::ResponseBody as codegen::Body>::Error: Into<StdError>,
{
    let ready = client.ready().await.map_err(Into::<StdError>::into);
    ready.map_err(|error| Status::unknown(format!("Service was not ready: {error}")))?;

    // Interceptors find the method's name in this extension.
    if let Some((service, method)) = path.trim_start_matches('/').split_once('/') {
        request.extensions_mut().insert(GrpcMethod::new(service, method));
    }
    let path = http::uri::PathAndQuery::from_static(path);
    client.unary(request, path, WireCodec::default()).await
}

pub(crate) fn encode_request<Q: WireFormat>(request: Request<Q>) -> Request<Bytes> {
    let (metadata, extensions, message) = request.into_parts();
    Request::from_parts(metadata, extensions, message.to_wire())
}

pub(crate) fn decode_response<R: WireFormat>(
    response: Result<Response<Bytes>, Status>,
) -> Result<Response<R>, Status> {
    let (metadata, bytes, extensions) = response?.into_parts();
    Ok(Response::from_parts(metadata, R::from_wire(bytes)?, extensions))
}

#[inline(never)]
fn serve_encoded(
    mut server: Server,
    request: http::Request<Body>,
    handler: Handler,
) -> BoxFuture<http::Response<Body>, Infallible> {
    Box::pin(async move { Ok(server.unary(handler, request).await) })
}

/// A service's method, with the decoding of its request and the encoding of its response.
struct Handler(Box<dyn Fn(Request<Bytes>) -> ResponseFuture<'static, Bytes> + Send>);

impl UnaryService<Bytes> for Handler {
    type Response = Bytes;
    type Future = ResponseFuture<'static, Bytes>;

    fn call(&mut self, request: Request<Bytes>) -> Self::Future {
        self.0(request)
    }
}
