//! The access rules and the audit policy of every RPC. The table is generated from the `policy`
//! option in the `.proto` files, which `policy.proto` documents.

pub use generated_rpc_policies::{AuditedRequest, METHODS};

use crate::token_scopes::Scope;
pub use crate::v1::method_policy::Role;

/// The policy of one RPC.
#[derive(Debug)]
pub struct Method {
    /// The gRPC path without the package, such as `Admin/Apply`.
    pub name: &'static str,
    /// The roles that may call the RPC.
    pub roles: &'static [Role],
    /// The scopes of API tokens that open the RPC.
    pub scopes: &'static [Scope],
    /// Whether the RPC applies to the whole cluster. Logged-in users may then call it only if they
    /// belong to the default tenant, `main`.
    pub cluster_wide: bool,
    /// Whether the RPC requires a TLS client certificate. If so, a user's login session is not
    /// sufficient, whatever its role.
    pub certificate_only: bool,
    /// Whether a client may call the RPC with only a wallboard link (a shared URL for a queue
    /// statistics display) as its credential.
    pub wallboard: bool,
    /// Whether the RPC returns a credential. If so, an API token may not call it.
    pub returns_credentials: bool,
    /// Whether a user who is limited to business units may call the RPC.
    pub units: bool,
    /// Whether a user with a custom role may call the RPC without a scope.
    pub self_service: bool,
    /// The personal data that the RPC lists in bulk, such as `contacts`, or an empty string.
    pub lists_personal_data: &'static str,
    /// How much the audit log records when this RPC is called.
    pub audit: Audit,
}

/// What the audit log records about the calls of an RPC.
#[derive(Debug, Clone, Copy)]
pub enum Audit {
    /// The audit log does not record this RPC.
    None,
    /// The audit log records that the RPC was called, but not the contents of the request.
    MethodOnly,
    /// The audit log records each use of the RPC with a summary of the request. The function
    /// decodes the request's bytes into that summary.
    Request(fn(&[u8]) -> Result<AuditedRequest, prost::DecodeError>),
}

/// Returns the RPC at a gRPC path such as `/cordboard.v1.Admin/Apply`.
#[must_use]
pub fn find(path: &str) -> Option<&'static Method> {
    let name = path.strip_prefix("/cordboard.v1.")?;
    METHODS.iter().find(|method| method.name == name)
}

#[allow(unused_variables, unused_braces, clippy::all, clippy::pedantic)]
mod generated_rpc_policies {
    use prost::Message as _;

    use super::{Audit, Method, Role, Scope};
    use crate::v1;

    fn is_set<T: Default + PartialEq>(value: &T) -> bool {
        *value != T::default()
    }

    include!(concat!(env!("OUT_DIR"), "/methods.rs"));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cluster_services_are_closed_to_users_of_other_tenants() {
        for method in METHODS {
            match method.name.split('/').next() {
                Some("AuditTrail" | "Cluster" | "Secrets") => {
                    assert!(method.cluster_wide, "{}", method.name);
                }
                Some("Backup") => assert!(method.certificate_only, "{}", method.name),
                _ => {}
            }
        }
    }
}
