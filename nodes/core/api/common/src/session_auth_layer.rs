//! Authenticates gRPC requests that carry a user's session token or an API token. Such a request
//! gets the permissions of that user or token, not those of the process that forwarded it.

use std::sync::Arc;

use auth::Authenticator;
use mtls::{AccessRole, CertificateIdentity, GrpcCaller, SESSION_HEADER, SessionAuthenticator};
use node::{
    grpc_metadata::{FORWARDED_HEADER, FROM_NODE_HEADER, STATS_SHARD_HEADER},
    monotonic_clock::now_us,
    rbac,
    resource_limits::{self, ResourceLimit},
};
use tonic::{
    Status,
    body::Body,
    codegen::http::{HeaderValue, Request},
};

use crate::{stream_guard::StreamGuard, tenant_scope::TENANT_HEADER};

/// Connects the [`Authenticator`] and the RBAC table to the gRPC authorization layer.
#[derive(Debug)]
pub struct SessionAuthLayer(pub Authenticator);

impl SessionAuthenticator for SessionAuthLayer {
    fn authenticate(&self, request: &mut Request<Body>) -> Result<(), Status> {
        let path = request.uri().path().to_owned();
        // Skip the session check if the request has no session token. Also skip it for methods that
        // the web server may call with its own certificate, such as login.
        if !request.headers().contains_key(SESSION_HEADER)
            || rbac::allowed_roles(&path).is_some_and(|roles| roles.contains(AccessRole::Desk))
        {
            return Ok(());
        }
        let connection = request.extensions().get::<GrpcCaller>().cloned();
        let connection = connection
            .ok_or_else(|| Status::unauthenticated("cannot identify the client of this request"))?;
        match connection.role() {
            AccessRole::Anonymous if connection.auth_required => return Ok(()),
            // Sessions may come from the desk web server, or from a node that forwards a request.
            AccessRole::Anonymous | AccessRole::Desk | AccessRole::Node => {}
            role => {
                let why = format!(
                    "only a desk certificate may forward user sessions, but this certificate has the role {role}; \
                     create one with `cordboard certs desk`"
                );
                return Err(Status::permission_denied(why));
            }
        }
        let token = request
            .headers()
            .get(SESSION_HEADER)
            .and_then(|token| token.to_str().ok())
            .unwrap_or_default();
        if token.is_empty() {
            return Err(Status::unauthenticated("you are not logged in"));
        }
        let now_ms = now_us() / 1_000;
        let user = Arc::new(self.0.authenticate(token, now_ms)?);
        // Only nodes set this header. The node that forwards a request has already counted it.
        if !request.headers().contains_key(FORWARDED_HEADER) {
            self.0
                .count_api_request(&user, now_ms)
                .inspect_err(|_| resource_limits::reached(ResourceLimit::ApiTokenRequests))?;
            self.0.note_activity(&user, 0, now_ms);
        }
        let tenant = HeaderValue::from_str(user.tenant.display_name()).map_err(|_| {
            Status::internal(
                "the tenant name contains characters that are not allowed in an HTTP header",
            )
        })?;
        let headers = request.headers_mut();
        headers.insert(TENANT_HEADER, tenant);
        // Remove the headers that mark internal requests between nodes, so that a user's request
        // cannot pose as one.
        headers.remove(STATS_SHARD_HEADER);
        headers.remove(FROM_NODE_HEADER);
        let cluster = connection
            .identity
            .as_ref()
            .map(|identity| identity.cluster.clone())
            .unwrap_or_default();
        let identity = CertificateIdentity { cluster, name: user.name.clone(), role: user.role };
        request.extensions_mut().insert(GrpcCaller {
            address: connection.address,
            identity: Some(Arc::new(identity)),
            auth_required: true,
            proxy_role: Some(connection.role()),
        });
        request.extensions_mut().insert(StreamGuard::new(self.0.clone(), Arc::clone(&user)));
        // The audit record of a refusal needs the user, so the request gets it first.
        request.extensions_mut().insert(Arc::clone(&user));
        rbac::authorize_session(&path, &user)
    }
}
