//! Gives a server span to each gRPC request that has a `traceparent`.
//!
//! Other requests start no trace, because most of them are Raft messages, streams and polls.

use std::task::{Context, Poll};

use futures::future::{BoxFuture, Either};
use hyper::{Request, Response};
use node::rbac;
use telemetry::{SpanContext, TRACEPARENT};
use tonic::{Code, body::Body};
use tower::Service;

/// A gRPC service whose requests continue their clients' traces.
#[derive(Clone)]
pub struct TracedService<S>(pub S);

impl<S> Service<Request<Body>> for TracedService<S>
where
    S: Service<Request<Body>, Response = Response<Body>>,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Either<S::Future, BoxFuture<'static, Result<Response<Body>, S::Error>>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(cx)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let Some(parent) = parent_of(&request) else { return Either::Left(self.0.call(request)) };
        let path = request.uri().path();
        let method = path.strip_prefix('/').filter(|_| rbac::allowed_roles(path).is_some());
        let span = telemetry::start_rpc_server(parent, method);

        // A handler that forwards the request to a leader copies its metadata.
        if let Some(Ok(traceparent)) = span.traceparent().map(|text| text.parse()) {
            request.headers_mut().insert(TRACEPARENT, traceparent);
        }

        let answering = span.scope(span.in_scope(|| self.0.call(request)));
        Either::Right(Box::pin(async move {
            let response = answering.await?;
            // A request that fails at once has its status among the headers. The span of a stream
            // ends when the stream begins.
            let status = response.headers().get("grpc-status");
            let code = status.map_or(Code::Ok, |status| Code::from_bytes(status.as_bytes()));
            telemetry::set_rpc_response(&span, code);
            Ok(response)
        }))
    }
}

fn parent_of(request: &Request<Body>) -> Option<SpanContext> {
    if !telemetry::is_tracing() {
        return None;
    }
    SpanContext::parse(request.headers().get(TRACEPARENT)?.to_str().ok()?)
}
