//! The client side of cluster mTLS. Each handshake uses the certificates that are current at that
//! time.

use std::io;

use hyper_util::{client::legacy::connect::HttpConnector, rt::TokioIo};
use tokio::net::TcpStream;
use tokio_rustls::{TlsConnector, rustls::pki_types::ServerName};
use tonic::transport::{Channel, Endpoint, Uri};

use crate::{
    certificate_files::ClusterTls,
    certificate_identity::{AccessRole, CertificateIdentity},
    host_lookup::{HostResolver, resolve},
};

/// The identity that the server must prove with its certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExpectedServerIdentity {
    /// Any node of the cluster.
    AnyNode,
    /// The node with this ID, such as `n2`.
    Node(String),
    /// Any gateway.
    AnyGateway,
}

const NODE: &str = "node";
const GATEWAY: &str = "gateway";
const NODE_SUFFIX: &str = ".node";

impl ExpectedServerIdentity {
    /// Encodes the expected peer as a TLS server name, which is how rustls passes it to the
    /// certificate verifier. SNI is disabled, so the name is never sent.
    fn server_name(&self) -> io::Result<ServerName<'static>> {
        let name = match self {
            Self::AnyNode => NODE.to_owned(),
            Self::AnyGateway => GATEWAY.to_owned(),
            Self::Node(id) => format!("{id}{NODE_SUFFIX}"),
        };
        ServerName::try_from(name).map_err(io::Error::other)
    }

    /// Returns whether a server's certificate identifies the node or gateway that the client meant
    /// to reach. `expected` is that peer, encoded as a TLS server name.
    pub(crate) fn matches(expected: &str, identity: &CertificateIdentity) -> bool {
        match (expected, identity.role) {
            (NODE, AccessRole::Node) | (GATEWAY, AccessRole::Gateway) => true,
            (expected, AccessRole::Node) => {
                expected.strip_suffix(NODE_SUFFIX) == Some(identity.name.as_str())
            }
            _ => false,
        }
    }
}

impl ClusterTls {
    /// Opens a gRPC channel now, with mTLS if it is enabled.
    ///
    /// # Errors
    ///
    /// Fails if the endpoint is unreachable or is not the expected peer.
    pub async fn connect(
        &self,
        endpoint: &Endpoint,
        peer: ExpectedServerIdentity,
    ) -> Result<Channel, tonic::transport::Error> {
        if !self.is_enabled() {
            return endpoint.connect_with_connector(plaintext_connector()).await;
        }
        let tls = self.clone();
        let connector =
            tower::service_fn(move |uri: Uri| connect_tls(tls.clone(), peer.clone(), uri));
        endpoint.connect_with_connector(connector).await
    }

    /// Returns a channel that connects on first use and reconnects automatically.
    #[must_use]
    pub fn connect_lazily(&self, endpoint: &Endpoint, peer: ExpectedServerIdentity) -> Channel {
        if !self.is_enabled() {
            return endpoint.connect_with_connector_lazy(plaintext_connector());
        }
        let tls = self.clone();
        let connector =
            tower::service_fn(move |uri: Uri| connect_tls(tls.clone(), peer.clone(), uri));
        endpoint.connect_with_connector_lazy(connector)
    }
}

fn plaintext_connector() -> HttpConnector<HostResolver> {
    let mut connector = HttpConnector::new_with_resolver(HostResolver);
    connector.enforce_http(false);
    connector.set_nodelay(true);
    connector
}

async fn connect_tls(
    tls: ClusterTls,
    peer: ExpectedServerIdentity,
    uri: Uri,
) -> io::Result<TokioIo<tokio_rustls::client::TlsStream<TcpStream>>> {
    let host =
        uri.host().ok_or_else(|| io::Error::other("the endpoint has no host; use HOST:PORT"))?;
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let port = uri
        .port_u16()
        .ok_or_else(|| io::Error::other("the endpoint has no port; use HOST:PORT"))?;
    let loaded =
        tls.loaded().ok_or_else(|| io::Error::other("no cluster certificates are configured"))?;
    let stream = TcpStream::connect(resolve(host, port).await?.as_slice()).await?;
    stream.set_nodelay(true)?;
    let connector = TlsConnector::from(std::sync::Arc::clone(&loaded.client));
    connector.connect(peer.server_name()?, stream).await.map(TokioIo::new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_expected_identity_matches() {
        let identity_of = |name: &str, role| {
            CertificateIdentity::new("c", name, role).expect("the identity is valid")
        };
        let expected = |peer: ExpectedServerIdentity| {
            peer.server_name().expect("the server name is valid").to_str().into_owned()
        };
        let (n1, n11) = (identity_of("n1", AccessRole::Node), identity_of("n11", AccessRole::Node));
        let (g1, anna) =
            (identity_of("g1", AccessRole::Gateway), identity_of("n1", AccessRole::Admin));
        assert!(
            ExpectedServerIdentity::matches(&expected(ExpectedServerIdentity::AnyNode), &n1)
                && ExpectedServerIdentity::matches(
                    &expected(ExpectedServerIdentity::Node("n1".into())),
                    &n1
                )
        );
        assert!(
            !ExpectedServerIdentity::matches(
                &expected(ExpectedServerIdentity::Node("n1".into())),
                &n11
            ) && !ExpectedServerIdentity::matches(
                &expected(ExpectedServerIdentity::Node("n11".into())),
                &n1
            )
        );
        assert!(
            !ExpectedServerIdentity::matches(&expected(ExpectedServerIdentity::AnyNode), &g1)
                && !ExpectedServerIdentity::matches(
                    &expected(ExpectedServerIdentity::AnyNode),
                    &anna
                )
        );
        assert!(
            ExpectedServerIdentity::matches(&expected(ExpectedServerIdentity::AnyGateway), &g1)
                && !ExpectedServerIdentity::matches(
                    &expected(ExpectedServerIdentity::AnyGateway),
                    &n1
                )
        );
        assert!(!ExpectedServerIdentity::matches(
            &expected(ExpectedServerIdentity::Node("n1".into())),
            &anna
        ));
    }
}
