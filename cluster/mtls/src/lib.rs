//! Mutual TLS for gRPC: certificate identities and roles, client and server handshakes, and an
//! authorization layer. The server supplies the table of what each role may call.
//!
//! A certificate states its identity in a URI: `cordboard://CLUSTER/node/n1`,
//! `cordboard://CLUSTER/gateway/g1`, `cordboard://CLUSTER/desk/d1`,
//! `cordboard://CLUSTER/worker/w1` or `cordboard://CLUSTER/user/anna?role=operator`. Cordboard's
//! processes ignore host names, so a node keeps its identity wherever it runs.

pub mod audit_hash;
pub mod certificate_authority;
mod certificate_expiry;
mod certificate_files;
mod certificate_identity;
pub mod certificate_signer;
mod certificate_verifiers;
mod channel_pool;
mod crypto_provider;
pub mod dev_cert_registry;
mod grpc_authorization;
mod grpc_listener;
mod host_lookup;
mod host_names;
pub mod phone_credentials;
mod tls_client;
mod tls_flags;
mod transport_errors;

pub use certificate_expiry::chain_expiry;
pub use certificate_files::{
    CertificateFiles, CertificateLoadError, ClusterTls, GrpcListenerCounters,
};
pub use certificate_identity::{
    AccessRole, AccessRoleSet, CertificateIdentity, CertificateIdentityError,
};
pub use channel_pool::{CHANNELS_MAX, GrpcChannelPool};
pub use crypto_provider::crypto_provider;
pub use grpc_authorization::{
    API_TOKEN_PREFIX, AuthorizationLayer, AuthorizedService, BROWSER_ADDRESS_HEADER, DenialAuditor,
    PermissionTable, SESSION_HEADER, SessionAuthenticator,
};
pub use grpc_listener::{AcceptedConnection, GrpcCaller, IncomingConnections};
pub use host_names::{HostName, InvalidHostName, host_names_in};
pub use tls_client::ExpectedServerIdentity;
pub use transport_errors::describe_transport_error;
