//! Caches one HTTP client, with its connections, per host and port.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use http_body_util::Full;
use hyper::{
    Request, Response, Uri,
    body::{Bytes, Incoming},
    header::PROXY_AUTHORIZATION,
};
use hyper_util::{
    client::legacy::Client,
    rt::{TokioExecutor, TokioTimer},
};
use telemetry::Span;

use super::{EgressConnector, EgressPolicy, HttpError};
use crate::http_transport::HttpTransport;

/// Maximum number of hosts with a cached client.
const HOSTS_MAX: usize = 64;
/// Time after which an idle connection is closed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

type HttpClient = Client<EgressConnector, Full<Bytes>>;

/// A cache of HTTP clients by host and port.
pub(super) struct HttpClientPool {
    transport: Arc<HttpTransport>,
    /// Maximum number of idle connections per host.
    idle_connections_max: usize,
    clients: Mutex<BTreeMap<String, CachedHttpClient>>,
}

struct CachedHttpClient {
    /// The egress policy under which the client opens its connections.
    policy: Option<Arc<EgressPolicy>>,
    client: HttpClient,
}

impl HttpClientPool {
    pub(super) fn new(transport: Arc<HttpTransport>, idle_connections_max: usize) -> Self {
        Self { transport, idle_connections_max, clients: Mutex::default() }
    }

    /// Sends a request on a connection that `policy` allows. The `expected` statuses do not fail its
    /// span.
    pub(super) async fn send(
        &self,
        mut request: Request<Full<Bytes>>,
        policy: Option<Arc<EgressPolicy>>,
        expected: &[u16],
    ) -> Result<Response<Incoming>, HttpError> {
        let span = Span::http_client(request.method(), request.uri());
        span.inject(request.headers_mut());

        let transport = Arc::clone(&self.transport);
        let connector = EgressConnector { transport, policy, is_grpc: false };
        if let Some(authorization) = connector.proxy_authorization(request.uri()) {
            request.headers_mut().insert(PROXY_AUTHORIZATION, authorization);
        }
        let client = self.client(request.uri(), connector);
        let result = client.request(request).await.map_err(|error| HttpError {
            is_unsent: error.is_connect(),
            ..HttpError::from_transport(&error)
        });

        match &result {
            Ok(response) => span.set_http_status(response.status(), expected),
            Err(error) => span.fail(error.kind.label(), error),
        }
        result
    }

    fn client(&self, uri: &Uri, connector: EgressConnector) -> HttpClient {
        let host_port = uri.authority().map(ToString::to_string).unwrap_or_default();
        let mut clients = self.clients.lock().unwrap_or_else(PoisonError::into_inner);
        // A changed egress policy may forbid the cached connections, so they are not reused.
        if let Some(cached) = clients.get(&host_port).filter(|it| it.policy == connector.policy) {
            return cached.client.clone();
        }
        let policy = connector.policy.clone();
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_max_idle_per_host(self.idle_connections_max)
            .pool_idle_timeout(IDLE_TIMEOUT)
            .build(connector);
        if clients.len() >= HOSTS_MAX {
            clients.pop_first();
        }
        clients.insert(host_port, CachedHttpClient { policy, client: client.clone() });
        client
    }
}
