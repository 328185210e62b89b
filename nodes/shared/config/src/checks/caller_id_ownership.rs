//! Finds the caller IDs and SMS senders that are another tenant's phone number.
//!
//! A number belongs to the tenant that has its `Number` document. A conflict is only a warning, so
//! that stored configurations still apply. Gateways and SMS delivery enforce the rule.

use api_types::TenantName;
use api_types::v1::{Document, DocumentError, document::Kind};

use super::{
    config_submitter::ConfigSubmitter, pending_change::PendingConfigChange,
    phone_number_collisions::documents_of,
};
use crate::model::{
    document_kinds::DocumentKind, document_store::DocumentStore, effective_config::e164_number,
    parsed_document::field_error,
};
use crate::yaml::parse_diagnostics::QuotedInput;
use crate::{model::document_kinds, values::country_dial_plans};

/// The kinds of documents that have a caller ID or a sender.
const PRESENTING_KINDS: [&str; 5] = ["Agent", "Campaign", "Centre", "Queue", "SmsProvider"];
/// The kinds of documents that decide who owns a number.
const OWNING_KINDS: [&str; 3] = ["Number", "Centre", "Trunk"];

/// Returns true if a caller ID or an SMS sender, in any spelling, is a number of another tenant.
#[must_use]
pub fn is_another_tenants_number(store: &DocumentStore, tenant: &str, caller_id: &str) -> bool {
    foreign_number(store, tenant, caller_id).is_some()
}

/// Warns about each conflict that a submitted document takes part in or causes.
pub(crate) fn find_warnings(
    change: &PendingConfigChange<'_>,
    author: &ConfigSubmitter,
) -> Vec<DocumentError> {
    let store = &change.after;
    if documents_of(store, "Tenant").next().is_none() {
        return Vec::new();
    }
    let may_change_owners =
        change.incoming.iter().any(|it| OWNING_KINDS.contains(&it.key.kind.name));
    let documents: Vec<&Document> = if may_change_owners {
        PRESENTING_KINDS.into_iter().flat_map(|kind| documents_of(store, kind)).collect()
    } else {
        change.incoming.iter().map(|sourced| &*sourced.document).collect()
    };
    documents.into_iter().filter_map(|document| warning(change, author, document)).collect()
}

fn warning(
    change: &PendingConfigChange<'_>,
    author: &ConfigSubmitter,
    document: &Document,
) -> Option<DocumentError> {
    let (field, caller_id) = presented_number(document)?;
    let number = foreign_number(&change.after, &document.tenant, caller_id)?;
    let incoming =
        |document: &Document| change.incoming_by_key.get(&document_kinds::key(document)?).copied();
    let describe = |document: &Document| match DocumentKind::of(document) {
        Some((kind, name)) if author.may_access(&document.tenant) => {
            format!(
                "{} {name} of tenant {}",
                kind.name,
                TenantName::new(&document.tenant).display_name()
            )
        }
        _ => "another tenant".to_owned(),
    };
    let consequence = match field {
        "sender" => "the provider is disabled",
        _ => "calls do not present it",
    };

    let (sourced, field, message) = if let Some(sourced) = incoming(document) {
        let (quoted, owner) = (QuotedInput(caller_id), describe(number));
        (sourced, field, format!("{quoted} belongs to {owner}, so {consequence}"))
    } else if let Some(sourced) = incoming(number) {
        let user = describe(document);
        (
            sourced,
            "name",
            format!("{user} uses this number as its caller ID or sender, and can no longer do so"),
        )
    } else {
        let is_new = foreign_number(change.before, &document.tenant, caller_id).is_none();
        let mut countries = change
            .incoming
            .iter()
            .filter(|it| country_dial_plans::country_of(&it.document).is_some());
        let (user, owner) = (describe(document), describe(number));
        let message =
            format!("the caller ID or sender of {user} now belongs to {owner}, so {consequence}");
        (countries.next().filter(|_| is_new)?, "country", message)
    };
    let allowed = "a caller ID or sender that is not another tenant's Number".to_owned();
    Some(field_error(sourced, field, message, allowed))
}

/// Returns the field and the value of a document's caller ID or sender.
pub(crate) fn presented_number(document: &Document) -> Option<(&'static str, &str)> {
    let (field, number) = match document.kind.as_ref()? {
        Kind::Agent(agent) => ("number", &agent.number),
        Kind::Centre(centre) => ("number", &centre.number),
        Kind::Campaign(campaign) => ("caller_id", &campaign.caller_id),
        Kind::Queue(queue) => ("caller_id", &queue.caller_id),
        Kind::SmsProvider(provider) => ("sender", &provider.sender),
        _ => return None,
    };
    (!number.is_empty()).then_some((field, number))
}

/// Returns the Number document of another tenant that a caller ID stands for.
fn foreign_number<'a>(
    store: &'a DocumentStore,
    tenant: &str,
    caller_id: &str,
) -> Option<&'a Document> {
    number_of(store, tenant, caller_id).filter(|number| number.tenant != tenant)
}

/// Returns the Number document that receives the calls to a caller ID.
pub(crate) fn number_of<'a>(
    store: &'a DocumentStore,
    tenant: &str,
    caller_id: &str,
) -> Option<&'a Document> {
    let countries = documents_of(store, "Country").filter_map(|document| match &document.kind {
        Some(Kind::Country(country)) => Some(country),
        _ => None,
    });
    let spellings = api_types::caller_id_spellings(caller_id, countries);
    let numbers = spellings.iter().flat_map(|spelling| store.numbers_spelt(spelling));

    // If two tenants have spellings of one number, the one with an E.164 form receives its calls.
    let rank = |number: &&Document| {
        let name = DocumentKind::of(number).map_or("", |(_, name)| name);
        (e164_number(store, &number.tenant, name).is_some(), number.tenant == tenant)
    };
    numbers.max_by_key(rank)
}
