//! Tests mTLS, logins, secrets, the audit log and the boundaries between tenants.

mod audit_review;
mod browser;
mod business_units;
mod login_policy;
mod mtls_certificates;
mod secret_protection;
mod tenant_deletion;
pub(crate) mod tenant_isolation;
mod tenant_quarantine;
mod user_identity;
