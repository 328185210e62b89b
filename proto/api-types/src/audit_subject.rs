//! Finds the tenant of an audit record, which begins its subject so that the hash chain covers it.

use core_types::{
    TenantName,
    v1::{Record, record::Kind},
};

/// Splits a record's subject into its tenant, which is `main` if it names none, and the rest.
/// A subject with an empty or unterminated name belongs to no tenant.
#[must_use]
pub fn split_subject(subject: &str) -> (Option<TenantName<&str>>, &str) {
    let Some(rest) = subject.strip_prefix("tenant ") else {
        return (Some(TenantName::DEFAULT), subject);
    };
    let Some((name, rest)) = rest.split_once([',', ':']) else { return (None, subject) };
    ((!name.is_empty()).then(|| TenantName::new(name)), rest.trim_start())
}

/// Returns the tenant that a record concerns. An audit record is stored as the default tenant's.
#[must_use]
pub fn tenant_of(record: &Record) -> Option<TenantName<&str>> {
    match &record.kind {
        Some(Kind::Audit(audit)) => split_subject(&audit.what.as_ref()?.subject).0,
        _ => Some(TenantName::new(&record.tenant)),
    }
}
