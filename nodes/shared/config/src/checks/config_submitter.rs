//! Identifies the client that submits configuration changes, and restricts a tenant's user to that
//! tenant's configuration.

use std::collections::BTreeSet;

use api_types::v1::{Document, DocumentError, document};
use cluster_version::Feature;

use crate::model::{
    document_kinds::DocumentScope,
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
    user_rights::DocumentAccess,
};

/// The client that submits configuration documents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum ConfigSubmitter {
    /// A client with a cluster-wide certificate, which may configure every tenant. Documents that
    /// name no tenant belong to the default tenant, `main`.
    #[default]
    Cluster,
    /// A user of the named tenant (empty for `main`), who may configure only that tenant. Error
    /// messages reveal no other tenant's data to this user. [`Self::new_tenants`] is the exception.
    Tenant(String),
    /// Like `Tenant`, but the client may change only the documents of these business units.
    Units(String, Vec<String>),
}

impl ConfigSubmitter {
    /// Returns the tenant of documents that do not name one.
    pub(crate) fn default_tenant(&self) -> &str {
        match self {
            Self::Cluster => "",
            Self::Tenant(tenant) | Self::Units(tenant, _) => tenant,
        }
    }

    /// Returns a client of one tenant, who is limited to `units` unless there are none.
    #[must_use]
    pub fn within(tenant: &str, units: &[String]) -> Self {
        match units {
            [] => Self::Tenant(tenant.to_owned()),
            units => Self::Units(tenant.to_owned(), units.to_vec()),
        }
    }

    /// Returns the only tenant that the client may configure, if there is one.
    #[must_use]
    pub fn tenant(&self) -> Option<&str> {
        (*self != Self::Cluster).then(|| self.default_tenant())
    }

    /// Returns the business units to which the client is limited.
    #[must_use]
    pub fn units(&self) -> &[String] {
        if let Self::Units(_, units) = self { units } else { &[] }
    }

    /// Returns whether this client may read and change the configuration of `tenant`. For this
    /// check, cluster-wide documents such as trunks belong to the default tenant, `main`.
    #[must_use]
    pub fn may_access(&self, tenant: &str) -> bool {
        self.tenant().is_none_or(|own| own == tenant)
    }

    /// Returns the tenants that this client creates with `documents`. The same change may contain
    /// their first documents, such as an admin. That reveals nothing, because a deleted tenant's
    /// name stays reserved, so a new one has no data.
    pub fn new_tenants<'a>(
        &self,
        stored_documents: &DocumentStore,
        documents: impl Iterator<Item = &'a Document>,
    ) -> BTreeSet<String> {
        if !self.may_access("") || !self.units().is_empty() {
            return BTreeSet::new();
        }
        let names = documents.filter_map(|submitted| match &submitted.kind {
            Some(document::Kind::TenantItself(tenant)) => Some(&tenant.name),
            _ => None,
        });
        names.filter(|name| stored_documents.find("Tenant", "", name).is_none()).cloned().collect()
    }

    /// Returns whether this client receives password digests when it reads documents. If not, the
    /// documents that it applies without a password keep the stored one.
    #[must_use]
    pub const fn sees_password_digests(&self, cluster_version: u32) -> bool {
        matches!(self, Self::Cluster) || !Feature::LoginPasswords.is_enabled(cluster_version)
    }

    /// Reports and drops the submitted documents that belong to a tenant that this client may not
    /// configure. It must run before references are checked, because those errors would reveal the
    /// other tenant's document names.
    pub(crate) fn restrict_to_tenant(
        &self,
        stored_documents: &DocumentStore,
        documents: &mut Vec<ParsedDocument>,
        errors: &mut Vec<DocumentError>,
    ) {
        let new_tenants =
            self.new_tenants(stored_documents, documents.iter().map(|sourced| &*sourced.document));
        documents.retain(|sourced| {
            let error = self.tenant_violation(stored_documents, &new_tenants, sourced);
            let is_own = error.is_none();
            errors.extend(error);
            is_own
        });
    }

    fn tenant_violation(
        &self,
        stored_documents: &DocumentStore,
        new_tenants: &BTreeSet<String>,
        sourced: &ParsedDocument,
    ) -> Option<DocumentError> {
        let own = self.tenant()?;
        let tenant = &sourced.document.tenant;
        let (field, message, allowed) = if sourced.key.kind.scope == DocumentScope::Cluster
            && !own.is_empty()
        {
            (
                "kind",
                "this kind of document applies to the whole cluster",
                "only for users of tenant main",
            )
        } else if tenant != own && !new_tenants.contains(tenant) {
            let allowed = match own {
                "" => "main, or a tenant that the same change creates",
                name => name,
            };
            ("tenant", "you cannot change the documents of another tenant", allowed)
        } else if stored_documents.get(&sourced.key).is_some_and(|stored| stored.tenant != *tenant)
        {
            (
                "name",
                "the name is already used by another tenant",
                "a name that is unique in the cluster",
            )
        } else if stored_documents.get(&sourced.key).is_some_and(|stored| {
            stored_documents.access_to(self.units(), stored) == DocumentAccess::Hidden
        }) {
            ("name", "the name is already used outside your business unit", "another name")
        } else {
            return None;
        };
        Some(field_error(sourced, field, message.to_owned(), allowed.to_owned()))
    }
}
