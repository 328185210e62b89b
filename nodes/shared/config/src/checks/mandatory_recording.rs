//! Checks `recording: mandatory`: the cluster version that it needs, and what can override it.
//!
//! Any call can be transferred to any agent, queue, number or flow of its tenant. So every `never`
//! and every flow that stops recording counts as an override, wherever calls are routed at first.
//! Likewise, every flow with `refuse` overrides every minimum retention period.

use std::collections::BTreeMap;

use api_types::RecordingPolicy;
use api_types::v1::{Document, DocumentError, RecordingAction, document::Kind};
use cluster_version::Feature;

use super::{pending_change::PendingConfigChange, recording_retention::MINIMUM_FIELD};
use crate::limits::NAMES_SHOWN_MAX;
use crate::model::{
    document_index::IndexTerm,
    document_kinds::{ConfigKey, DocumentKind},
    parsed_document::{ParsedDocument, field_error},
};

const FIELD: &str = "recording";
/// The kinds that can have a recording policy or a recording action.
const KINDS: [&str; 5] = ["Centre", "Number", "Queue", "Agent", "Flow"];
const REFUSE_DELETES: &str =
    "`refuse` deletes the recording so far, despite a minimum retention period";

/// The documents of a tenant that have `mandatory` or a minimum retention period, and those that
/// can override them.
#[derive(Default)]
struct TenantPolicies<'a> {
    mandatory: Vec<(&'a ConfigKey, &'a Kind)>,
    has_minimum: bool,
    overrides: Vec<(&'a ConfigKey, &'a Kind)>,
}

/// Returns the path of a `mandatory` policy and the version that it needs, if `cluster_version` is
/// lower.
pub(crate) fn unsupported_field(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let feature = Feature::RecordingSafeguards;
    (!feature.is_enabled(cluster_version) && document.kind.as_ref().is_some_and(is_mandatory))
        .then(|| (FIELD.to_owned(), feature.since()))
}

/// Warns about each submitted document that overrides a mandatory recording or a minimum retention
/// period, and about each submitted `mandatory` or minimum that other documents override.
pub(crate) fn find_warnings(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let mut tenants: BTreeMap<&str, TenantPolicies<'_>> = BTreeMap::new();
    let mut warnings = Vec::new();
    for sourced in change.incoming {
        let Some(kind) = &sourced.document.kind else { continue };
        if !is_mandatory(kind) && !has_minimum(kind) && overriding_field(kind).is_none() {
            continue;
        }
        let tenant = sourced.document.tenant.as_str();
        let policies = tenants.entry(tenant).or_insert_with(|| tenant_policies(change, tenant));
        let as_override = override_warning(sourced, kind, policies);
        warnings.extend(as_override.or_else(|| refuse_warning(sourced, kind, policies)));
        let as_overridden = mandatory_warning(change, sourced, kind, policies);
        warnings.extend(as_overridden.or_else(|| minimum_warning(change, sourced, kind, policies)));
    }
    warnings
}

fn tenant_policies<'a>(change: &'a PendingConfigChange<'_>, tenant: &'a str) -> TenantPolicies<'a> {
    let mut policies = TenantPolicies::default();
    let kinds = KINDS.into_iter().filter_map(DocumentKind::from_name);
    for (key, document) in kinds.flat_map(|kind| candidates(change, kind, tenant)) {
        let Some(kind) = &document.kind else { continue };
        if is_mandatory(kind) {
            policies.mandatory.push((key, kind));
        }
        policies.has_minimum |= has_minimum(kind);
        if overriding_field(kind).is_some() {
            policies.overrides.push((key, kind));
        }
    }
    policies
}

/// Returns the tenant's documents of a kind that a warning may name. Of the agents with each policy,
/// it returns only enough to fill a warning's list of names, which omits the submitted ones.
fn candidates<'a>(
    change: &'a PendingConfigChange<'_>,
    kind: DocumentKind,
    tenant: &str,
) -> Vec<(&'a ConfigKey, &'a Document)> {
    if kind.name != "Agent" {
        return change.after.of_tenant(kind, tenant).collect();
    }
    let limit = change.incoming.len() + NAMES_SHOWN_MAX + 1;
    let terms = [IndexTerm::AlwaysRecorded, IndexTerm::NeverRecorded].map(|it| it(tenant.into()));
    let agents = terms.into_iter().flat_map(|term| change.after.indexed(term).take(limit));
    agents.map(|(key, document)| (key, &**document)).collect()
}

fn override_warning(
    sourced: &ParsedDocument,
    kind: &Kind,
    policies: &TenantPolicies<'_>,
) -> Option<DocumentError> {
    let (field, setting) = overriding_field(kind)?;
    let (key, _) = policies.mandatory.iter().find(|(_, other)| can_override(kind, other))?;
    let message = format!(
        "`{setting}` overrides `recording: mandatory` of {} {}, so the calls that have both are \
         not recorded in full{}",
        key.kind.name,
        key.name,
        deletion_clause(refuses(kind))
    );
    let allowed = format!("remove `{setting}`, unless this exception is intended");
    Some(field_error(sourced, &field, message, allowed))
}

fn refuse_warning(
    sourced: &ParsedDocument,
    kind: &Kind,
    policies: &TenantPolicies<'_>,
) -> Option<DocumentError> {
    let field = kind.step_with_recording_action(RecordingAction::Refuse)?;
    let allowed = "use `recording: stop` to keep the audio, unless the deletion is intended";
    let warning = || field_error(sourced, &field, REFUSE_DELETES, allowed.to_owned());
    policies.has_minimum.then(warning)
}

/// Names the overrides that are not submitted. The submitted ones have their own warnings.
fn mandatory_warning(
    change: &PendingConfigChange<'_>,
    sourced: &ParsedDocument,
    kind: &Kind,
    policies: &TenantPolicies<'_>,
) -> Option<DocumentError> {
    let is_stored_override = |(key, other): &&(&ConfigKey, &Kind)| {
        !change.incoming_by_key.contains_key(key) && can_override(other, kind)
    };
    let overrides = policies.overrides.iter().filter(|_| is_mandatory(kind));
    let overrides = overrides.filter(is_stored_override);
    let names = format_names(overrides.clone().map(|(key, _)| *key))?;

    let message = format!(
        "`mandatory` is overridden by `recording: never`, `stop` or `refuse` in {names}{}",
        deletion_clause(overrides.into_iter().any(|(_, other)| refuses(other)))
    );
    let allowed = "remove those settings, unless the exceptions are intended".to_owned();
    Some(field_error(sourced, FIELD, message, allowed))
}

/// Names the flows with `refuse` that are not submitted.
fn minimum_warning(
    change: &PendingConfigChange<'_>,
    sourced: &ParsedDocument,
    kind: &Kind,
    policies: &TenantPolicies<'_>,
) -> Option<DocumentError> {
    let overrides = policies.overrides.iter().filter(|_| has_minimum(kind));
    let flows = overrides.filter(|(_, other)| refuses(other)).map(|(key, _)| *key);
    let names = format_names(flows.filter(|key| !change.incoming_by_key.contains_key(*key)))?;

    let message = format!("in {names}, {REFUSE_DELETES}");
    let allowed = "use `recording: stop` there, unless the deletion is intended".to_owned();
    Some(field_error(sourced, MINIMUM_FIELD, message, allowed))
}

/// Lists the first documents, or returns `None` if there are none.
fn format_names<'a>(mut keys: impl Iterator<Item = &'a ConfigKey>) -> Option<String> {
    let shown = keys.by_ref().take(NAMES_SHOWN_MAX);
    let shown: Vec<String> = shown.map(|key| format!("{} {}", key.kind.name, key.name)).collect();
    let more = if keys.next().is_some() { " and others" } else { "" };
    (!shown.is_empty()).then(|| format!("{}{more}", shown.join(", ")))
}

fn deletion_clause(has_refuse: bool) -> String {
    if has_refuse { format!("; {REFUSE_DELETES}") } else { String::new() }
}

fn refuses(kind: &Kind) -> bool {
    kind.step_with_recording_action(RecordingAction::Refuse).is_some()
}

fn has_minimum(kind: &Kind) -> bool {
    match kind {
        Kind::Centre(centre) => centre.recording_minimum_retention_days > 0,
        Kind::Queue(queue) => queue.recording_minimum_retention_days > 0,
        _ => false,
    }
}

fn is_mandatory(kind: &Kind) -> bool {
    kind.recording_policies().any(|policy| policy == RecordingPolicy::Mandatory)
}

/// Returns the path and the text of the document's most severe setting that prevents recording.
fn overriding_field(kind: &Kind) -> Option<(String, &'static str)> {
    let never = kind.recording_policies().any(|policy| policy == RecordingPolicy::Never);
    let step = |action, setting| Some((kind.step_with_recording_action(action)?, setting));
    never
        .then(|| (FIELD.to_owned(), "recording: never"))
        .or_else(|| step(RecordingAction::Refuse, "recording: refuse"))
        .or_else(|| step(RecordingAction::Stop, "recording: stop"))
}

/// Returns false if no call has both documents' policies: a call has one direction and one number.
fn can_override(overriding: &Kind, mandatory: &Kind) -> bool {
    !matches!(
        (overriding, mandatory),
        (Kind::Centre(_), Kind::Centre(_)) | (Kind::Number(_), Kind::Number(_))
    )
}
