//! Role-based access control (RBAC) for gRPC methods.
//!
//! The `policy` option of each RPC in the `.proto` files lists the roles that may call it. Unknown
//! methods are denied to everyone. It is up to each service to check that a node or gateway does
//! not use another's name.

use std::sync::Arc;

use api_types::TenantName;
use api_types::rpc_policies::{self, METHODS, Method, Role};
use api_types::token_scopes::{self, Scope, ScopeAccess};
use auth::AuthenticatedUser;
use mtls::{AccessRole, AccessRoleSet, GrpcCaller};

/// The roles that may see caller IDs in SIP traces.
const CALLER_ID_READERS: AccessRoleSet = AccessRoleSet::of(&[
    AccessRole::Supervisor,
    AccessRole::Auditor,
    AccessRole::Admin,
    AccessRole::Node,
]);

/// The roles that may see why a dependency fails.
const DEPENDENCY_ERROR_READERS: AccessRoleSet =
    AccessRoleSet::of(&[AccessRole::Operator, AccessRole::Admin, AccessRole::Node]);

/// The only RPC that the holder of a recording link may call.
const RECORDING_LINK_METHOD: &str = "Recordings/GetRecordingAudio";

/// The roles for the standard gRPC services, whose `.proto` files have no `policy` option.
const STANDARD_METHODS: [(&str, AccessRoleSet); 4] = [
    ("/grpc.health.v1.Health/Check", AccessRoleSet::of(&AccessRole::ALL)),
    ("/grpc.health.v1.Health/Watch", AccessRoleSet::of(&AccessRole::ALL)),
    (
        "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
        AccessRoleSet::of(&AccessRole::USER_ROLES),
    ),
    (
        "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
        AccessRoleSet::of(&AccessRole::USER_ROLES),
    ),
];

/// Returns every method with the roles that may call it.
pub fn method_roles() -> impl Iterator<Item = (&'static str, AccessRoleSet)> {
    METHODS.iter().map(|method| (method.name, declared_roles(method))).chain(STANDARD_METHODS)
}

/// Returns the roles that may call a gRPC method, as declared by its `policy` option in the
/// `.proto` file.
fn declared_roles(method: &Method) -> AccessRoleSet {
    let roles = method.roles.iter().filter_map(|role| match role {
        Role::Node => Some(AccessRole::Node),
        Role::Gateway => Some(AccessRole::Gateway),
        Role::Desk => Some(AccessRole::Desk),
        Role::Worker => Some(AccessRole::Worker),
        Role::Agent => Some(AccessRole::Agent),
        Role::Viewer => Some(AccessRole::Viewer),
        Role::Supervisor => Some(AccessRole::Supervisor),
        Role::Operator => Some(AccessRole::Operator),
        Role::Auditor => Some(AccessRole::Auditor),
        Role::Admin => Some(AccessRole::Admin),
        Role::Unspecified => None,
    });
    roles.fold(AccessRoleSet::NONE, |set, role| set.union(AccessRoleSet::of(&[role])))
}

/// Checks that a logged-in user or an API token may call the gRPC method at `path`.
///
/// In addition to the role check, some methods require a client certificate, some are closed to
/// wallboard links or API tokens, and cluster-wide methods are limited to users of the default
/// tenant. A role that is limited to business units opens only the methods that respect them. An API
/// token with scopes and a custom role also need the method's scope.
///
/// # Errors
///
/// Returns `PermissionDenied` with the reason.
pub fn authorize_session(path: &str, user: &AuthenticatedUser) -> Result<(), tonic::Status> {
    let method = rpc_policies::find(path);
    let name = method.map_or(path, |method| method.name);
    if method.is_some_and(|method| method.certificate_only) {
        return Err(tonic::Status::permission_denied(format!(
            "{name} requires a client certificate; use cordctl"
        )));
    }
    if user.is_wallboard() && !method.is_some_and(|method| method.wallboard) {
        return Err(tonic::Status::permission_denied(
            "a wallboard link gives access only to the wallboard",
        ));
    }
    if user.recording_link.is_some() && name != RECORDING_LINK_METHOD {
        return Err(tonic::Status::permission_denied(
            "a recording link gives access only to the audio of its recording",
        ));
    }
    if user.is_api_token() && method.is_some_and(|method| method.returns_credentials) {
        return Err(tonic::Status::permission_denied(format!(
            "an API token may not call {name}, because it returns a credential that would outlive the token; \
             log in or use cordctl"
        )));
    }
    if user.embed_origin().is_some() && method.is_some_and(|method| method.returns_credentials) {
        return Err(tonic::Status::permission_denied(format!(
            "the embedded phone may not call {name}, because it returns a credential; use the desk"
        )));
    }
    if method.is_some_and(|method| method.cluster_wide) && !user.tenant.is_default() {
        let why = format!(
            "{name} affects the whole cluster, so only users of tenant {} may call it",
            TenantName::DEFAULT.display_name()
        );
        return Err(tonic::Status::permission_denied(why));
    }
    if !user.units().is_empty() && method.is_some_and(|method| !method.units) {
        return Err(tonic::Status::permission_denied(format!(
            "{name} affects the whole tenant, but the role of {} is limited to the business unit {}",
            user.name,
            user.units().join(", ")
        )));
    }

    // If the role is refused too, that error is reported, because no scope would help.
    match method.filter(|method| declared_roles(method).contains(user.role)) {
        Some(method) if method.self_service && !user.is_api_token() => Ok(()),
        Some(method) => require_method_scope(user.scopes(), method.name),
        None => Ok(()),
    }
}

fn require_method_scope(scopes: &[String], method: &str) -> Result<(), tonic::Status> {
    if scopes.is_empty() {
        return Ok(());
    }
    let action = format!("call {method}");
    match token_scopes::access_of(method) {
        ScopeAccess::AnyToken => Ok(()),
        ScopeAccess::AnyOf(any) if any.iter().any(|scope| scope.is_granted(scopes)) => Ok(()),
        ScopeAccess::AnyOf(any) => {
            let names: Vec<&str> = any.iter().map(|scope| scope.name()).collect();
            Err(scope_refusal(scopes, &action, &format!("the scope {}", names.join(" or "))))
        }
        ScopeAccess::UnscopedOnly => require_no_scopes(scopes, &action),
    }
}

/// Returns the scopes of the request's API token or custom role. An empty list means that no scope
/// limits the client.
pub fn scopes_of<T>(request: &tonic::Request<T>) -> &[String] {
    let user = request.extensions().get::<Arc<AuthenticatedUser>>();
    user.map_or(&[], |user| user.scopes())
}

/// Requires all of the `needed` scopes for an action, such as `read voicemail`. The error names the
/// missing ones.
pub fn require_scopes(
    scopes: &[String],
    needed: &[Scope],
    action: &str,
) -> Result<(), tonic::Status> {
    let is_implied = |scope: Scope| needed.iter().any(|it| *it != scope && it.includes(scope));
    let is_missing = |scope: &&Scope| {
        needed.contains(scope) && !scope.is_granted(scopes) && !is_implied(**scope)
    };
    let missing: Vec<&str> = Scope::ALL.iter().filter(is_missing).map(|it| it.name()).collect();
    match missing.as_slice() {
        [] => Ok(()),
        [one] => Err(scope_refusal(scopes, action, &format!("the scope {one}"))),
        all => Err(scope_refusal(scopes, action, &format!("the scopes {}", all.join(", ")))),
    }
}

/// Refuses an action to every API token and custom role that has scopes.
pub fn require_no_scopes(scopes: &[String], action: &str) -> Result<(), tonic::Status> {
    if scopes.is_empty() {
        return Ok(());
    }
    Err(tonic::Status::permission_denied(format!(
        "an API token with scopes may not {action}, and neither may a custom role, because that would \
         reach beyond its scopes; use a token or a role without scopes"
    )))
}

fn scope_refusal(scopes: &[String], action: &str, missing: &str) -> tonic::Status {
    tonic::Status::permission_denied(format!(
        "the API token or custom role needs {missing} to {action}, but has only {}",
        scopes.join(", ")
    ))
}

/// Returns the roles that may call the method at this gRPC path.
#[must_use]
pub fn allowed_roles(path: &str) -> Option<AccessRoleSet> {
    let standard = || STANDARD_METHODS.iter().find(|(method, _)| *method == path);
    rpc_policies::find(path).map(declared_roles).or_else(|| standard().map(|(_, roles)| *roles))
}

/// Prevents a client with the given `role` from impersonating another: the `name` in its request
/// must match its certificate. Clients with other roles are not checked.
///
/// # Errors
///
/// Returns `PermissionDenied` with both names.
pub fn require_own_name<T>(
    request: &tonic::Request<T>,
    role: AccessRole,
    name: &str,
) -> Result<(), tonic::Status> {
    require_caller_name(request.extensions().get::<GrpcCaller>(), role, name)
}

/// Like [`require_own_name`], but takes the client's identity instead of the request.
///
/// # Errors
///
/// Returns `PermissionDenied` with both names.
pub fn require_caller_name(
    caller: Option<&GrpcCaller>,
    role: AccessRole,
    name: &str,
) -> Result<(), tonic::Status> {
    let Some(identity) = caller.and_then(|caller| caller.identity.as_ref()) else { return Ok(()) };
    if identity.role != role || identity.name == name {
        return Ok(());
    }
    let text = format!(
        "the certificate identifies {}, but the request claims to come from {name}",
        identity.name
    );
    Err(tonic::Status::permission_denied(text))
}

/// Returns the name of the user who made the request, taken from the login session or client
/// certificate.
///
/// If the client is unauthenticated or is a forwarding node, it returns `claimed`, the name given
/// in the request.
#[must_use]
pub fn requester_name<T>(request: &tonic::Request<T>, claimed: &str) -> String {
    let identity =
        request.extensions().get::<GrpcCaller>().and_then(|caller| caller.identity.as_ref());
    let user = identity.filter(|identity| identity.role.is_person());
    user.map_or_else(|| claimed.to_owned(), |identity| identity.name.clone())
}

/// Returns whether the request comes from another cluster node. Without mTLS this cannot be
/// verified, so `claims_node` is trusted.
#[must_use]
pub fn is_from_node<T>(request: &tonic::Request<T>, claims_node: bool) -> bool {
    match request.extensions().get::<GrpcCaller>().filter(|caller| caller.auth_required) {
        Some(caller) => claims_node && caller.role() == AccessRole::Node,
        None => claims_node,
    }
}

/// Returns whether the client may see caller IDs in SIP traces.
#[must_use]
pub fn may_see_caller_ids<T>(request: &tonic::Request<T>) -> bool {
    has_role(request, CALLER_ID_READERS)
}

/// Returns whether the client may see the errors of dependencies.
pub fn may_see_dependency_errors<T>(request: &tonic::Request<T>) -> bool {
    has_role(request, DEPENDENCY_ERROR_READERS)
}

/// Returns whether the client may read the audit log, if its scopes allow that too.
pub fn may_read_audit_log<T>(request: &tonic::Request<T>) -> bool {
    has_role(request, AccessRoleSet::of(&[AccessRole::Auditor, AccessRole::Admin]))
}

/// Returns whether the client has the role admin.
pub fn is_admin<T>(request: &tonic::Request<T>) -> bool {
    has_role(request, AccessRoleSet::of(&[AccessRole::Admin]))
}

fn has_role<T>(request: &tonic::Request<T>, roles: AccessRoleSet) -> bool {
    // Without mTLS, every client has full access.
    request
        .extensions()
        .get::<GrpcCaller>()
        .is_none_or(|caller| !caller.auth_required || roles.contains(caller.role()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_method_has_one_row() {
        let names: BTreeSet<&str> = method_roles().map(|(method, _)| method).collect();
        assert_eq!(names.len(), method_roles().count());
    }

    #[test]
    fn only_exact_method_paths_match() {
        assert!(allowed_roles("/cordboard.v1.Admin/Apply").is_some_and(|roles| {
            roles.contains(AccessRole::Admin) && !roles.contains(AccessRole::Viewer)
        }));
        for path in [
            "",
            "/",
            "Admin",
            "/cordboard.v1.Admin/Appl",
            "/cordboard.v2.Admin/Apply",
            "//cordboard.v1.Admin/Apply",
        ] {
            assert!(allowed_roles(path).is_none(), "{path}");
        }
    }
}
