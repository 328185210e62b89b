//! Parses the files that a client submits, and formats and sorts their errors.

use std::{collections::BTreeSet, sync::Arc};

use api_types::v1::{DocumentError, SourceFile};
use cluster_version::Feature;

use super::ConfigChangePlan;
use crate::checks::config_submitter::ConfigSubmitter;
use crate::documents::document_parser::parse_document;
use crate::model::{
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};
use crate::{
    checks::{mandatory_recording, stored_passwords},
    documents::{
        audio_prompt_yaml, business_hours, channel_settings, ivr_flow_parser, queue_parser,
        tenant_settings_parser, trunks, webhooks,
    },
    limits,
    yaml::{parse_diagnostics::ParseDiagnostics, yaml_tree},
};

/// Runs [`parse_files`] and adds errors for documents outside the author's tenant and for fields
/// that need a later cluster version.
pub(crate) fn parse_restricted(
    author: &ConfigSubmitter,
    stored: &DocumentStore,
    cluster_version: u32,
    files: &[SourceFile],
) -> (Vec<ParsedDocument>, Vec<DocumentError>) {
    let keeps_passwords = !author.sees_password_digests(cluster_version);
    let (mut documents, mut errors) = parse_files(files, author, keeps_passwords);
    author.restrict_to_tenant(stored, &mut documents, &mut errors);
    errors.extend(super::unit_defaults::fill(stored, author.units(), &mut documents));
    if keeps_passwords {
        errors.extend(documents.iter_mut().filter_map(|it| stored_passwords::keep(stored, it)));
    }
    if !Feature::StandardKeys.is_enabled(cluster_version) {
        // Clear the `standard_keys` flag, which records that a document uses the new YAML key
        // names, until the cluster upgrade is finished. Nodes on the previous release would discard
        // the flag, so the replicas would diverge.
        for sourced in documents.iter_mut().filter(|sourced| sourced.document.standard_keys) {
            Arc::make_mut(&mut sourced.document).standard_keys = false;
        }
    }
    errors.extend(documents.iter().flat_map(|sourced| version_errors(sourced, cluster_version)));
    (documents, errors)
}

/// Returns every document that has a usable name, and every error. An invalid document appears in
/// both lists.
pub(crate) fn parse_files(
    files: &[SourceFile],
    author: &ConfigSubmitter,
    keeps_passwords: bool,
) -> (Vec<ParsedDocument>, Vec<DocumentError>) {
    let mut documents = Vec::new();
    let mut errors = Vec::new();
    let mut bytes = 0_usize;
    let mut nodes_left = limits::YAML_NODES_MAX;
    for file in files {
        bytes = bytes.saturating_add(file.text.len());
        let mut diagnostics = ParseDiagnostics {
            file: file.name.as_str().into(),
            document: String::new(),
            errors: &mut errors,
            lines: Vec::new(),
            standard_keys: false,
            keeps_passwords,
        };
        if bytes > limits::TEXT_BYTES_MAX {
            let allowed = format!("up to {} bytes in one apply", limits::TEXT_BYTES_MAX);
            diagnostics.report(0, "", "the files are too large", allowed);
            break;
        }
        let mut lines: Vec<&str> = Vec::new();
        for part in yaml_tree::parse_yaml(&file.text, &mut nodes_left) {
            diagnostics.document.clear();
            diagnostics.lines.clear();
            diagnostics.standard_keys = false;
            match part {
                Ok(node) => {
                    let parsed = parse_document(node, author.default_tenant(), &mut diagnostics);
                    if parsed.as_ref().is_some_and(audio_prompt_yaml::is_prompt) && lines.is_empty()
                    {
                        lines.extend(file.text.lines());
                    }
                    diagnostics.errors.extend(parsed.as_ref().and_then(|sourced| {
                        audio_prompt_yaml::truncated_text_error(sourced, &lines)
                    }));
                    documents.extend(parsed);
                }
                Err(syntax_error) => diagnostics.report(
                    syntax_error.line,
                    "",
                    syntax_error.message,
                    syntax_error.allowed,
                ),
            }
        }
    }
    (documents, errors)
}

/// Returns an error for each field of the document that the current `cluster_version` does not
/// support yet. Such fields become usable after `cordctl upgrade finish`.
fn version_errors(
    sourced: &ParsedDocument,
    cluster_version: u32,
) -> impl Iterator<Item = DocumentError> {
    let kind = sourced.key.kind.proto_field();
    let too_new = api_types::unsupported_fields(&*sourced.document, cluster_version).into_iter();
    let too_new = too_new
        .chain(queue_parser::unsupported_field(&sourced.document, cluster_version))
        .chain(tenant_settings_parser::unsupported_host_name(&sourced.document, cluster_version))
        .chain(tenant_settings_parser::unsupported_label(&sourced.document, cluster_version))
        .chain(audio_prompt_yaml::unsupported_language(&sourced.document, cluster_version))
        .chain(channel_settings::unsupported_rules(&sourced.document, cluster_version))
        .chain(trunks::unsupported_field(&sourced.document, cluster_version))
        .chain(webhooks::unsupported_event(&sourced.document, cluster_version))
        .chain(mandatory_recording::unsupported_field(&sourced.document, cluster_version))
        .chain(tenant_settings_parser::unsupported_field(&sourced.document, cluster_version))
        .chain(ivr_flow_parser::unsupported_phrases(&sourced.document, cluster_version))
        .chain(ivr_flow_parser::unsupported_csat_scale(&sourced.document, cluster_version))
        .chain(ivr_flow_parser::unsupported_fallback(&sourced.document, cluster_version))
        .chain(business_hours::unsupported_field(&sourced.document, cluster_version));
    too_new.map(move |(path, since)| {
        let field = match path.strip_prefix(kind) {
            Some("") => "kind",
            Some(inner) => inner.trim_start_matches('.'),
            None => &path,
        };
        let message = format!("requires cluster version {since} (current: {cluster_version})");
        let allowed = "after you upgrade every node and run `cordctl upgrade finish`".to_owned();
        field_error(sourced, field, message, allowed)
    })
}

/// Formats an error for users: `centre.yaml:12: Queue support: strategy: unknown value "fastest"
/// (allowed: ...)`.
pub fn format_error(error: &DocumentError) -> String {
    let position =
        if error.line > 0 { format!("{}:{}", error.file, error.line) } else { error.file.clone() };
    let parts = [&position, &error.document, &error.field, &error.message];
    let parts: Vec<&str> =
        parts.into_iter().map(String::as_str).filter(|part| !part.is_empty()).collect();
    let mut line = parts.join(": ");
    if !error.allowed.is_empty() {
        line.push_str(&format!(" (allowed: {})", error.allowed));
    }
    line
}

pub(crate) fn sort_diagnostics(
    plan: Result<ConfigChangePlan, Vec<DocumentError>>,
    files: &[SourceFile],
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    let plan = plan.map_err(|errors| sort_errors(errors, files))?;
    Ok(ConfigChangePlan { warnings: sort_errors(plan.warnings, files), ..plan })
}

/// Sorts errors by file and line, removes duplicates and truncates the list.
pub(crate) fn sort_errors(
    mut errors: Vec<DocumentError>,
    files: &[SourceFile],
) -> Vec<DocumentError> {
    let position = |error: &DocumentError| files.iter().position(|file| file.name == error.file);
    errors.sort_by_cached_key(|error| (position(error), error.line));
    let mut seen = BTreeSet::new();
    errors.retain(|error| seen.insert(format_error(error)));
    let more = errors.len().saturating_sub(limits::ERRORS_MAX);
    if more > 0 {
        errors.truncate(limits::ERRORS_MAX);
        let file = errors.last().map(|error| error.file.clone()).unwrap_or_default();
        errors.push(DocumentError {
            file,
            message: format!("at least {more} more errors are not shown"),
            ..DocumentError::default()
        });
    }
    errors
}
