//! Checks a change against the rest of the configuration. Only the submitted documents and those
//! that they affect are examined.

pub(crate) mod caller_id_ownership;
pub(crate) mod campaign_regulations;
pub(crate) mod channel_checks;
pub(crate) mod config_submitter;
pub(crate) mod consistency_checks;
pub(crate) mod evaluator_roles;
pub(crate) mod expression_checks;
pub(crate) mod flow_warnings;
pub(crate) mod ivr_checks;
pub(crate) mod ivr_extension_checks;
pub(crate) mod language_warnings;
pub(crate) mod login_name_conflicts;
pub(crate) mod mandatory_recording;
pub(crate) mod number_record_checks;
pub(crate) mod pending_change;
pub(crate) mod phone_number_collisions;
pub(crate) mod phone_number_warnings;
pub(crate) mod recording_retention;
pub(crate) mod routing_loops;
pub(crate) mod secret_references;
pub(crate) mod stored_passwords;
pub(crate) mod sub_flow_checks;
pub(crate) mod text_flow_warnings;
pub(crate) mod transfer_permissions;
pub(crate) mod unit_checks;
pub(crate) mod unreachable_targets;
pub(crate) mod user_safety;

use api_types::v1::DocumentError;

use self::{config_submitter::ConfigSubmitter, pending_change::PendingConfigChange};
use crate::model::document_store::CONTACT_FIELD;

/// The warnings that [`find_errors`] comes across. [`find_warnings`] puts them in order.
pub(crate) struct EarlyWarnings {
    shared_phones: Vec<DocumentError>,
    regulations: Vec<DocumentError>,
    extensions: Vec<DocumentError>,
    collisions: Vec<DocumentError>,
}

/// Runs every check that can reject a change, even if `errors` already has parse errors, so that
/// the user sees all errors at once.
pub(crate) fn find_errors(
    change: &PendingConfigChange<'_>,
    author: &ConfigSubmitter,
    mut errors: Vec<DocumentError>,
) -> Result<EarlyWarnings, Vec<DocumentError>> {
    errors.extend(change.tenant_errors());
    errors.extend(change.reference_errors(author.units()));
    errors.extend(channel_checks::find_errors(change));
    errors.extend(change.empty_tier_errors());
    errors.extend(change.hidden_extension_errors());
    errors.extend(login_name_conflicts::find_errors(change));
    errors.extend(evaluator_roles::evaluator_errors(change));
    errors.extend(unit_checks::find_errors(change));

    // Agents may share a phone, so a duplicate SIP contact is only a warning.
    let mut shared_phones = Vec::new();
    for (field, error) in change.duplicate_value_errors() {
        if field == CONTACT_FIELD { shared_phones.push(error) } else { errors.push(error) }
    }

    let extensions = ivr_extension_checks::find(change);
    errors.extend(extensions.errors);
    errors.extend(ivr_checks::find_errors(change));
    // A table that could not be read has no columns, which every expression would then miss.
    if !errors.iter().any(|it| it.document.starts_with("Table ")) {
        errors.extend(expression_checks::find_errors(change));
    }
    errors.extend(sub_flow_checks::find_errors(change));

    let regulations = campaign_regulations::find(change);
    errors.extend(regulations.errors);
    errors.extend(routing_loops::find_loops(change));
    errors.extend(number_record_checks::find_errors(change));
    errors.extend(recording_retention::find_errors(change));
    errors.extend(change.limit_errors());

    let collisions = phone_number_collisions::find(change, author);
    errors.extend(collisions.errors);

    if !errors.is_empty() {
        return Err(errors);
    }
    Ok(EarlyWarnings {
        shared_phones,
        regulations: regulations.warnings,
        extensions: extensions.warnings,
        collisions: collisions.warnings,
    })
}

/// Returns the warnings about a change that has no errors.
pub(crate) fn find_warnings(
    change: &PendingConfigChange<'_>,
    author: &ConfigSubmitter,
    early: EarlyWarnings,
) -> Vec<DocumentError> {
    let mut warnings = early.shared_phones;
    warnings.extend(phone_number_warnings::find_warnings(change));
    warnings.extend(ivr_checks::missing_prompt_warnings(change));
    warnings.extend(number_record_checks::find_warnings(change));
    warnings.extend(ivr_checks::callback_warnings(change));
    warnings.extend(ivr_checks::missing_fallback_warnings(change));
    warnings.extend(flow_warnings::find_warnings(change));
    warnings.extend(text_flow_warnings::find_warnings(change));
    warnings.extend(language_warnings::find_warnings(change));
    warnings.extend(expression_checks::find_warnings(change));
    warnings.extend(early.regulations);
    warnings.extend(caller_id_ownership::find_warnings(change, author));
    warnings.extend(transfer_permissions::find_warnings(change));
    warnings.extend(transfer_permissions::toll_fraud_warnings(change));
    warnings.extend(unreachable_targets::find_warnings(change));
    warnings.extend(mandatory_recording::find_warnings(change));
    warnings.extend(unit_checks::find_warnings(change));
    warnings.extend(early.extensions);
    warnings.extend(early.collisions);
    warnings
}
