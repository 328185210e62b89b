//! Prevents two tenants from owning the same phone number written in different formats.
//!
//! A gateway looks up a dialled number as written, in E.164 form, and without separators. If one
//! tenant had `+493055500` and another had `03055500`, the first could receive the second's calls.
//!
//! A new collision is an error. An existing one is only a warning, so that the stored configuration
//! keeps working.

use std::collections::{BTreeMap, BTreeSet};

use api_types::TenantName;
use api_types::v1::{Country, Document, DocumentError, document};

use super::{config_submitter::ConfigSubmitter, pending_change::PendingConfigChange};
use crate::model::{
    document_kinds::{ConfigKey, DocumentKind},
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};
use crate::values::country_dial_plans;
use crate::yaml::parse_diagnostics::QuotedInput;

/// The number of final digits that two phone numbers must share before their full E.164 forms are
/// compared. This shortcut is safe, because different formats of the same number differ only in
/// their prefix.
const SUFFIX_DIGITS: usize = 4;

/// The phone number collisions found in a configuration change. A collision occurs when two tenants
/// own the same number written in different formats.
#[derive(Default)]
pub(crate) struct NumberCollisions {
    /// The phone number collisions that the configuration change would introduce, which block it.
    pub(crate) errors: Vec<DocumentError>,
    /// The phone number collisions that already exist in the stored configuration, which only cause
    /// warnings.
    pub(crate) warnings: Vec<DocumentError>,
}

/// A DID's configuration key, which contains the phone number, and the tenant that owns it.
#[derive(Clone, Copy)]
struct TenantPhoneNumber<'a> {
    key: &'a ConfigKey,
    tenant: &'a str,
}

/// The countries whose dialling rules apply to phone numbers.
#[derive(PartialEq)]
struct DialPlans {
    by_tenant: BTreeMap<String, Country>,
    /// The dialling rules that gateways use to convert inbound numbers to E.164. They are those of
    /// each trunk's country, plus those of the default tenant's country, which applies to trunks
    /// that have none.
    inbound: Vec<Country>,
}

impl DialPlans {
    fn of(store: &DocumentStore) -> Self {
        let named = |kind| {
            documents_of(store, kind)
                .filter_map(|it| Some((&it.tenant, country_dial_plans::country_of(it)?)))
        };
        let known: BTreeMap<&str, Country> = store
            .countries()
            .filter_map(|name| Some((name, country_dial_plans::find_country(name)?)))
            .collect();
        let by_tenant = named("Centre")
            .filter_map(|(tenant, name)| Some((tenant.clone(), known.get(name)?.clone())));
        // Find the countries that apply to inbound calls: those set on trunks and the one in the
        // default tenant's `Centre` settings. Filtering for an empty tenant name selects exactly
        // these documents.
        let inbound = named("Trunk").chain(named("Centre")).filter(|(tenant, _)| tenant.is_empty());
        let inbound: BTreeSet<&str> = inbound.map(|(_, name)| name).collect();
        Self {
            by_tenant: by_tenant.collect(),
            inbound: inbound.into_iter().filter_map(|name| known.get(name).cloned()).collect(),
        }
    }

    /// Returns the number as written and every other form under which a gateway finds it.
    fn forms(&self, number: TenantPhoneNumber<'_>) -> BTreeSet<String> {
        let countries = self.by_tenant.get(number.tenant).into_iter().chain(&self.inbound);
        let name = &number.key.name;
        countries
            .filter_map(|country| country.to_e164(name))
            .chain(api_types::without_separators(name))
            .chain(api_types::with_plus_sign(name))
            .chain([name.clone()])
            .collect()
    }
}

/// Finds the phone numbers that two tenants would both own after a configuration change. The cause
/// can be a submitted `Number` document, or a new `country` setting that changes how existing
/// numbers convert to E.164.
pub(crate) fn find(change: &PendingConfigChange<'_>, author: &ConfigSubmitter) -> NumberCollisions {
    let mut found = NumberCollisions::default();
    let is_relevant =
        |sourced: &ParsedDocument| ["Number", "Centre", "Trunk"].contains(&sourced.key.kind.name);
    if documents_of(&change.after, "Tenant").next().is_none()
        || !change.incoming.iter().any(is_relevant)
    {
        return found;
    }
    let (before, after) = (DialPlans::of(change.before), DialPlans::of(&change.after));
    let new_country = change.incoming.iter().find(|sourced| {
        let stored = change
            .before
            .get(&sourced.key)
            .and_then(|stored| country_dial_plans::country_of(stored));
        before != after && country_dial_plans::country_of(&sourced.document) != stored
    });
    let incoming = change.incoming.iter().filter(|sourced| sourced.key.kind.name == "Number");
    let suffixes: BTreeSet<u32> = incoming.map(|sourced| suffix(&sourced.key.name)).collect();
    let mut by_form: BTreeMap<String, Vec<TenantPhoneNumber<'_>>> = BTreeMap::new();
    for number in numbers(&change.after)
        .filter(|it| new_country.is_some() || suffixes.contains(&suffix(&it.key.name)))
    {
        after
            .forms(number)
            .into_iter()
            .for_each(|form| by_form.entry(form).or_default().push(number));
    }
    let is_stored = |number: TenantPhoneNumber<'_>| {
        change.before.get(number.key).is_some_and(|it| it.tenant == number.tenant)
    };
    for (one, other) in by_form.values().flat_map(|same| pairs_across_tenants(same)) {
        let is_old = is_stored(one)
            && is_stored(other)
            && !before.forms(one).is_disjoint(&before.forms(other));
        let message = describe(one, other, author);
        let allowed = "each phone number in only one tenant, in any format".to_owned();
        match (change.incoming_by_key.get(one.key), is_old) {
            (Some(sourced), true) => {
                found.warnings.push(field_error(sourced, "name", message, allowed))
            }
            (Some(sourced), false) => {
                found.errors.push(field_error(sourced, "name", message, allowed))
            }
            // Each pair of colliding numbers is visited twice, once in each order. Skip this visit
            // and let the other one report the error.
            (None, false)
                if change.incoming_by_key.contains_key(other.key) || one.key < other.key => {}
            (None, false) => found
                .errors
                .extend(new_country.map(|it| field_error(it, "country", message, allowed))),
            (None, true) => {}
        }
    }
    found
}

/// Formats the error message for two colliding phone numbers. If the user may configure only one
/// tenant, the message hides the other tenant's name and number.
fn describe(
    one: TenantPhoneNumber<'_>,
    other: TenantPhoneNumber<'_>,
    author: &ConfigSubmitter,
) -> String {
    let name = |number: TenantPhoneNumber<'_>| match author {
        ConfigSubmitter::Cluster => format!(
            "Number {} of tenant {}",
            QuotedInput(&number.key.name),
            TenantName::new(number.tenant).display_name()
        ),
        _ if author.may_access(number.tenant) => {
            format!("Number {}", QuotedInput(&number.key.name))
        }
        ConfigSubmitter::Tenant(_) | ConfigSubmitter::Units(..) => {
            "a Number of another tenant".to_owned()
        }
    };
    format!("{} is the same phone number as {}", name(one), name(other))
}

/// Returns every pair of numbers from different tenants, in both orders.
fn pairs_across_tenants<'a>(
    same: &[TenantPhoneNumber<'a>],
) -> impl Iterator<Item = (TenantPhoneNumber<'a>, TenantPhoneNumber<'a>)> {
    same.iter().flat_map(|one| {
        same.iter().filter(|other| other.tenant != one.tenant).map(|other| (*one, *other))
    })
}

fn suffix(number: &str) -> u32 {
    let digits = number.chars().rev().filter_map(|digit| digit.to_digit(10));
    digits.take(SUFFIX_DIGITS).fold(0, |suffix, digit| suffix * 10 + digit)
}

fn numbers(store: &DocumentStore) -> impl Iterator<Item = TenantPhoneNumber<'_>> {
    // `Number` documents sort before all other kinds, so the scan can stop at the first document of
    // another kind.
    let all =
        store.after(None).take_while(|(_, it)| matches!(it.kind, Some(document::Kind::Number(_))));
    all.map(|(key, document)| TenantPhoneNumber { key, tenant: &document.tenant })
}

pub(crate) fn documents_of<'a>(
    store: &'a DocumentStore,
    kind: &str,
) -> impl Iterator<Item = &'a Document> + use<'a> {
    DocumentKind::from_name(kind)
        .into_iter()
        .flat_map(|kind| store.of_kind(kind))
        .map(|document| &**document)
}
