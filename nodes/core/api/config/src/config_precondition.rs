//! Checks `If-Match` and `If-None-Match` for a configuration change.
//!
//! The check is atomic with the change, because the directory rejects a change that was planned
//! against an earlier configuration version.

use api_types::TenantName;
use config::{ConfigKey, DocumentAccess, DocumentStore};
use node_api::grpc_errors::{not_found_status, with_error_code};
use proto::{rest_metadata::PRECONDITION_FAILED, v1::Document};
use tonic::Status;

/// The state in which one document must be for a change to go ahead.
#[derive(Debug, Clone)]
pub struct ConfigPrecondition {
    pub(crate) key: ConfigKey,
    /// The client's tenant.
    pub(crate) tenant: TenantName,
    /// The business units to which the client is limited, if any.
    pub(crate) units: Vec<String>,
    pub(crate) must_exist: bool,
    pub(crate) if_match: Vec<String>,
    pub(crate) if_none_match: Vec<String>,
}

impl ConfigPrecondition {
    /// Returns the document. Some names are unique in the whole cluster, and the document of another
    /// tenant or unit counts as missing.
    pub(crate) fn find<'a>(&self, documents: &'a DocumentStore) -> Option<&'a Document> {
        documents
            .get(&self.key)
            .map(|it| &**it)
            .filter(|document| document.tenant == self.tenant.wire_name())
            .filter(|document| documents.access_to(&self.units, document) >= DocumentAccess::Read)
    }

    pub(crate) fn check(&self, documents: &DocumentStore) -> Result<(), Status> {
        let etag = self.find(documents).map(config::etag);
        let matches = |tags: &[String]| {
            etag.as_ref().is_some_and(|etag| tags.iter().any(|tag| tag == "*" || tag == etag))
        };
        let fails_if_match = !self.if_match.is_empty() && !matches(&self.if_match);
        let message = match &etag {
            None if self.must_exist => {
                return Err(not_found_status("document", &self.key.name, "get"));
            }
            None if fails_if_match => "the document does not exist; omit If-Match to create it",
            Some(_) if fails_if_match => {
                "the document has changed since you read it; read it again, and send its new ETag"
            }
            Some(_) if matches(&self.if_none_match) => {
                "the document already exists; omit If-None-Match to change it"
            }
            _ => return Ok(()),
        };
        Err(with_error_code(Status::failed_precondition(message), PRECONDITION_FAILED))
    }
}
