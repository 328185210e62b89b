//! Parses and validates YAML configuration documents (resources such as a `Queue` or an `Agent`)
//! and plans the resulting changes. This crate does no IO and applies nothing itself.
//!
//! [`check`] turns the files given to `cordctl apply` into a plan that a node can commit to the
//! replicated cluster configuration; [`parse`] and [`plan`] are its two steps. All errors are
//! reported in file order, each with its file, line, field, cause and the allowed values.
//!
//! # Layers
//!
//! Each module uses only those that are listed before it.
//!
//! 1. [`limits`] and `values` define what a single value may be.
//! 2. `yaml` reads and writes fields.
//! 3. `model` has the kinds of documents and the [`DocumentStore`].
//! 4. `documents` parses and prints each kind.
//! 5. `checks` validates a change against the whole configuration.
//! 6. `plans` turns a change into a [`ConfigChangePlan`].

mod checks;
mod documents;
pub mod limits;
mod model;
mod plans;
mod values;
mod yaml;

#[cfg(test)]
mod tests;

use api_types::v1::{DocumentError, SourceFile};

use plans::apply_planner;
use plans::submitted_files::{parse_files, parse_restricted, sort_diagnostics, sort_errors};

pub use checks::caller_id_ownership::is_another_tenants_number;
pub use checks::config_submitter::ConfigSubmitter;
pub use checks::evaluator_roles::can_evaluate;
pub use checks::recording_retention::{
    DEFAULT_GRACE_DAYS, recording_expiry, retention_grace_days, retention_policy,
    retention_settings,
};
pub use checks::secret_references::{
    SecretDestination, SecretReference, documents_with_secrets, secret_destinations,
    secrets_in_use, signs_audit_events,
};
pub use checks::stored_passwords::remove_password_digests;
pub use documents::audio_prompt_yaml::BUILT_IN_PROMPTS;
pub use documents::inboxes::inbox_secrets;
pub use documents::sms::sms_secrets;
pub use documents::webhooks::{format_signing_key, signing_keys, webhook_origin, with_signing_key};
pub use documents::yaml_printer::{to_json, to_yaml};
pub use model::assignment_index::AssignmentIndex;
pub use model::document_kinds::{
    ConfigKey, DocumentKind, DocumentKindInfo, DocumentScope, key, kind_noun, report_subject_kind,
};
pub use model::document_store::DocumentStore;
pub use model::effective_config::{
    dependent_documents, e164_number, effective_agent, effective_document, effective_documents,
    permanent_agent, tenant_zone,
};
pub use model::parsed_document::{ParsedDocument, SourceLocation};
pub use model::reached_documents::reached_documents;
pub use model::scim_index::ScimIndex;
pub use model::scim_keys::{ScimKey, scim_record};
pub use model::scim_rules::{follow_groups, is_protected_from_scim, scim_access};
pub use model::temporary_assignments::is_temporary_change;
pub use model::unit_fields::{granted_units, is_above_agent, recorded_team};
pub use model::user_rights::{DocumentAccess, RoleLimits};
pub use plans::ConfigChangePlan;
pub use plans::assignment_changes::{
    plan_assignments, plan_early_end, plan_expiry, required_skills,
};
pub use plans::atomic_changeset::plan_rollback;
pub use plans::config_diff::{compare, compare_visible};
pub use plans::config_pruning::{PrunableDocuments, prune};
pub use plans::document_deletion::{draining_queues, plan_queue_drain, plan_removal};
pub use plans::ended_credentials::{UnitDeparture, end_credentials, unit_departures};
pub use plans::flow_drafts::{DraftSummary, check_draft, draft_bytes, plan_draft};
pub use plans::mobile_forwarding::{is_mobile_change, plan_mobile_forwarding};
pub use plans::other_tenants::describe_changes_outside;
pub use plans::retired_names::retire_names;
pub use plans::shortened_retention::ShortenedRetention;
pub use plans::single_document::{etag, etag_after, merge_patch};
pub use plans::submitted_files::format_error;
pub use plans::unit_boundary::keep_within_units;
pub use plans::user_status::{is_deactivated, plan_user_status, restored_user};
pub use values::address_syntax::{REALM, hash_password, is_host_pattern, is_mail_address};
pub use values::country_dial_plans::{country_of_number, find_country};
pub use values::generated_names::{comparable, slug};
pub use values::json_templates::expand_json;
pub use values::login_names::{check_login_name, fold_login_name};
pub use values::report_schedule::{ReportPeriod, ReportSchedule};
pub use values::tenant_calendar::{TenantCalendar, format_local_minute};
pub use values::time_parser::{TIME_FORMS, is_local_time, parse_duration_ms};
pub use values::time_zone_offsets::TimeZone;
pub use values::time_zones::{FROM_SECONDS, TO_SECONDS, time_zones, tzdb_version};
pub use values::url_templates::{check_secure_url, expand_url};
pub use yaml::yaml_key_aliases::standard_key;

/// Parses files into documents, or returns every error that can be found within single documents.
pub fn parse(files: &[SourceFile]) -> Result<Vec<ParsedDocument>, Vec<DocumentError>> {
    let (documents, errors) = parse_files(files, &ConfigSubmitter::Cluster, false);
    if errors.is_empty() { Ok(documents) } else { Err(sort_errors(errors, files)) }
}

/// Plans the changes to the stored documents, or returns every error in the resulting
/// configuration.
pub fn plan(
    stored: &DocumentStore,
    incoming: Vec<ParsedDocument>,
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    apply_planner::plan(stored, incoming, Vec::new(), &ConfigSubmitter::Cluster)
}

/// Runs [`parse`] and [`plan`] together, so that an error in one document does not hide a bad
/// reference in another. Features of a later cluster version are rejected.
pub fn check(
    stored: &DocumentStore,
    cluster_version: u32,
    files: &[SourceFile],
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    check_as(&ConfigSubmitter::Cluster, stored, cluster_version, files)
}

/// Runs [`check`] on behalf of `author`, rejecting documents that belong to a tenant that the
/// author may not change.
pub fn check_as(
    author: &ConfigSubmitter,
    stored: &DocumentStore,
    cluster_version: u32,
    files: &[SourceFile],
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    let (documents, errors) = parse_restricted(author, stored, cluster_version, files);
    sort_diagnostics(apply_planner::plan(stored, documents, errors, author), files)
}
