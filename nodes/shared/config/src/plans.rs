//! Plans the writes and deletions of `cordctl apply`, a deletion or a rollback.

pub(crate) mod apply_planner;
pub(crate) mod assignment_changes;
pub(crate) mod atomic_changeset;
pub(crate) mod config_diff;
pub(crate) mod config_pruning;
pub(crate) mod document_deletion;
pub(crate) mod ended_credentials;
pub(crate) mod flow_drafts;
pub(crate) mod mobile_forwarding;
pub(crate) mod other_tenants;
pub(crate) mod retired_names;
pub(crate) mod scim_ownership;
pub(crate) mod shortened_retention;
pub(crate) mod single_document;
pub(crate) mod submitted_files;
pub(crate) mod unit_boundary;
mod unit_defaults;
pub(crate) mod user_status;

use api_types::v1::{Document, DocumentChange, DocumentError};

use self::shortened_retention::ShortenedRetention;
use crate::checks::secret_references::SecretReference;
use crate::model::document_kinds::ConfigKey;

/// The changes that applying a set of documents would make.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ConfigChangePlan {
    /// The new and changed documents, plus the generated time zone and country documents that they
    /// need.
    pub upserts: Vec<Document>,
    /// The keys of the documents to delete.
    pub removals: Vec<ConfigKey>,
    /// The changes to report to the user: one entry per submitted document, in order, followed by
    /// the other documents that are changed or deleted.
    pub changes: Vec<DocumentChange>,
    /// The documents that `cordctl apply --prune` records in [`crate::PrunableDocuments`], each as a key
    /// and a content hash. A later prune may delete only recorded documents.
    pub prune_marks: Vec<(ConfigKey, u64)>,
    /// Warnings about input that is accepted but probably unintended.
    pub warnings: Vec<DocumentError>,
    /// The secrets, such as API keys, that the submitted documents refer to, each with the warning
    /// to show if the secret does not exist.
    pub secrets: Vec<SecretReference>,
    /// The retention policies that the change shortens. The node fills this in for every kind of
    /// plan, with [`ShortenedRetention::by_plan`].
    pub shortened_retention: Vec<ShortenedRetention>,
    /// The new ETag of the only document, which the node fills in with [`crate::etag_after`].
    pub etag: String,
}
