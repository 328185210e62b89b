//! Identifies the client that submits configuration changes, and restricts a tenant's user to that
//! tenant's configuration.

use std::collections::BTreeSet;

use api_types::v1::{Document, DocumentError, document};
use cluster_version::Feature;

use crate::model::{
    document_kinds::DocumentScope,
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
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
}

impl ConfigSubmitter {
    /// Returns the tenant of documents that do not name one.
    pub(crate) fn default_tenant(&self) -> &str {
        match self {
            Self::Cluster => "",
            Self::Tenant(tenant) => tenant,
        }
    }

    /// Returns whether this client may read and change the configuration of `tenant`. For this
    /// check, cluster-wide documents such as trunks belong to the default tenant, `main`.
    #[must_use]
    pub fn may_access(&self, tenant: &str) -> bool {
        match self {
            Self::Cluster => true,
            Self::Tenant(own) => own == tenant,
        }
    }

    /// Returns the tenants that this client creates with `documents`. The same change may contain
    /// their first documents, such as an admin. That reveals nothing, because a tenant cannot be
    /// deleted, so a new one has no data.
    pub fn new_tenants<'a>(
        &self,
        stored_documents: &DocumentStore,
        documents: impl Iterator<Item = &'a Document>,
    ) -> BTreeSet<String> {
        if !self.may_access("") {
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
        let Self::Tenant(own) = self else { return None };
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
            let allowed = match own.as_str() {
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
        } else {
            return None;
        };
        Some(field_error(sourced, field, message.to_owned(), allowed.to_owned()))
    }
}
