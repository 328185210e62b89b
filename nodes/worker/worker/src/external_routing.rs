//! Asks an external routing service which agents a call should be offered to.
//!
//! Routing services usually run inside the operator's network, so the egress rules do not restrict
//! direct connections to them. They do restrict connections through the proxy, which would
//! otherwise give tenants access to everything that the proxy can reach.

use std::{
    collections::BTreeMap,
    error::Error as _,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use hyper::Uri;
use proto::v1::{
    AgentChoice, ExternalServiceRequest, LookupError, agent_chooser_client::AgentChooserClient,
};
use tonic::{
    Request, Status,
    transport::{Channel, Endpoint},
};
use tower::ServiceExt as _;

use crate::{
    http_transport::HttpTransport,
    outbound_http::{EgressConnector, EgressPolicy, HttpError},
};

/// The name of the RPC in traces.
const METHOD: &str = "cordboard.v1.AgentChooser/Choose";
/// Maximum number of external routing services to which connections are cached.
const ENDPOINTS_MAX: usize = 64;
/// Timeout for a direct, unencrypted connection to an external routing service.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(300);
/// Timeout for a connection that also needs a TLS handshake or a proxy tunnel.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum size of an external routing service's response in bytes.
const CHOICE_BYTES_MAX: usize = 64 << 10;

/// A client for external routing services, with one cached connection per endpoint.
pub(crate) struct ExternalRoutingClient {
    transport: Arc<HttpTransport>,
    channels: Mutex<BTreeMap<String, CachedChannel>>,
}

struct CachedChannel {
    /// The egress policy under which the channel connects.
    policy: Option<Arc<EgressPolicy>>,
    channel: Channel,
}

impl ExternalRoutingClient {
    pub(crate) fn new(transport: &Arc<HttpTransport>) -> Self {
        Self { transport: Arc::clone(transport), channels: Mutex::default() }
    }

    /// Asks the external routing service named in `request` to choose agents for a call. `policy`
    /// is `None` if the node does not know the egress rules yet.
    pub(crate) async fn choose(
        &self,
        request: ExternalServiceRequest,
        policy: Option<EgressPolicy>,
    ) -> Result<AgentChoice, HttpError> {
        let channel = self.channel(&request.endpoint, policy)?;
        let mut client =
            AgentChooserClient::new(channel).max_decoding_message_size(CHOICE_BYTES_MAX);

        let endpoint = request.endpoint.clone();
        let mut request = Request::new(request);
        let span = telemetry::start_rpc_client(METHOD, &endpoint, request.metadata_mut());
        let choice = client.choose(request).await;
        telemetry::set_rpc_result(&span, &choice);
        Ok(choice.map_err(|status| describe_failure(&status))?.into_inner())
    }

    fn channel(&self, endpoint: &str, policy: Option<EgressPolicy>) -> Result<Channel, HttpError> {
        let uri = endpoint.parse::<Uri>().map_err(|error| HttpError::from_transport(&error))?;
        let policy = match (self.transport.proxy_for(&uri), policy) {
            (None, _) => None,
            (Some(_), Some(policy)) => Some(Arc::new(policy)),
            (Some(_), None) => {
                return Err(HttpError::incomplete("the egress rules are not known yet"));
            }
        };
        let mut channels = self.channels.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(cached) = channels.get(endpoint).filter(|cached| cached.policy == policy) {
            return Ok(cached.channel.clone());
        }
        let is_plain = policy.is_none() && uri.scheme_str() == Some("http");
        let transport = Arc::clone(&self.transport);
        let connector = EgressConnector { transport, policy: policy.clone(), is_grpc: true };
        // The connector adds TLS itself, so tonic is told that the connection is unencrypted.
        let channel = Endpoint::from_static("http://routing.invalid")
            .origin(uri.clone())
            .connect_timeout(if is_plain { CONNECT_TIMEOUT } else { HANDSHAKE_TIMEOUT })
            .http2_keep_alive_interval(Duration::from_secs(10))
            .keep_alive_timeout(Duration::from_secs(5))
            .connect_with_connector_lazy(connector.map_request(move |_: Uri| uri.clone()));
        if channels.len() >= ENDPOINTS_MAX {
            // The connection cache is full, so evict an arbitrary entry. This is rare, and the
            // evicted connection is reopened when needed.
            channels.pop_first();
        }
        channels.insert(endpoint.to_owned(), CachedChannel { policy, channel: channel.clone() });
        Ok(channel)
    }
}

/// Describes a failed request. The service's own message is left out, because it may quote the
/// caller ID.
fn describe_failure(status: &Status) -> HttpError {
    status.source().map_or_else(
        || {
            let detail = format!("the service returned gRPC status {:?}", status.code());
            HttpError::new(LookupError::BadStatus, detail)
        },
        HttpError::from_transport,
    )
}
