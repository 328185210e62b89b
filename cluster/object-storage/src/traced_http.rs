//! Gives each request to an object store an HTTP client span and a `traceparent` header.

use futures::future::BoxFuture;
use object_store::{
    ClientOptions,
    client::{
        HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse,
        HttpService, ReqwestConnector,
    },
};
use spans::Span;

/// Stores answer with these statuses when an object is missing, or a conditional write has lost.
const EXPECTED_STATUSES: [u16; 3] = [404, 409, 412];

/// Creates the HTTP clients of `object_store`.
#[derive(Debug)]
pub(crate) struct TracedConnector;

#[derive(Debug)]
struct TracedClient(HttpClient);

impl HttpConnector for TracedConnector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let client = ReqwestConnector::default().connect(options)?;
        Ok(if spans::is_enabled() { HttpClient::new(TracedClient(client)) } else { client })
    }
}

impl HttpService for TracedClient {
    // This is the signature that `async_trait` gives the method.
    fn call<'client, 'future>(
        &'client self,
        mut request: HttpRequest,
    ) -> BoxFuture<'future, Result<HttpResponse, HttpError>>
    where
        'client: 'future,
        Self: 'future,
    {
        Box::pin(async move {
            // The request is already signed, but the providers accept an unsigned `traceparent`.
            let span = Span::http_client(request.method(), request.uri());
            span.inject(request.headers_mut());

            let result = self.0.execute(request).await;
            match &result {
                Ok(response) => span.set_http_status(response.status(), &EXPECTED_STATUSES),
                Err(error) if error.kind() == HttpErrorKind::Timeout => {
                    span.fail_with_cause("timeout", error);
                }
                Err(error) => span.fail_with_cause("unreachable", error),
            }
            result
        })
    }
}
