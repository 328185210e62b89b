//! Interprets the phone number of an erasure by the tenant's dialling rules, and finds the
//! configuration documents that contain it.

use api_types::{TenantName, erasure::PersonNumber};
use config::{DocumentKind, find_country};
use prost::Message as _;
use proto::v1::{Country, Document, NumberSearch, document::Kind};

const NO_COUNTRY: &str = "no country is configured, so the number's international spellings are \
    unknown; repeat the erasure with the number in international format, starting with +";

/// A valid phone number, and what the configuration says about it.
pub(super) struct ResolvedNumber {
    pub(super) search: NumberSearch,
    /// The tenant's documents that contain the number, as `Kind/name`.
    pub(super) documents: Vec<String>,
    pub(super) warning: String,
}

/// Returns `None` if `written` is not a phone number.
pub(super) fn resolve(
    written: &str,
    tenant: TenantName<&str>,
    all: &[Document],
) -> Option<ResolvedNumber> {
    let mut countries = countries(tenant, all);
    let number = PersonNumber::normalise(written, countries.first())?;
    let is_ambiguous = countries.is_empty() && !written.trim_start().starts_with('+');
    if countries.is_empty() {
        countries.extend(config::country_of_number(&number));
    }
    let search =
        NumberSearch { tenant: tenant.wire_name().to_owned(), number, countries, until_ms: 0 };
    let person = PersonNumber::new(&search);
    let candidates = all.iter().filter(|document| {
        document.tenant == search.tenant && person.may_occur_in(&document.encode_to_vec())
    });
    let documents = candidates
        .filter(|document| person.occurs_in(&config::to_yaml(std::slice::from_ref(*document))))
        .filter_map(DocumentKind::of)
        .map(|(kind, name)| format!("{}/{name}", kind.name))
        .collect();
    let warning = if is_ambiguous { NO_COUNTRY } else { "" }.to_owned();
    Some(ResolvedNumber { search, documents, warning })
}

/// Returns the countries in whose national format the tenant may have stored a number. The first
/// is the tenant's own, if it has one.
fn countries(tenant: TenantName<&str>, all: &[Document]) -> Vec<Country> {
    let mut names: Vec<(u8, &str)> = all
        .iter()
        .filter_map(|document| match document.kind.as_ref()? {
            Kind::Centre(centre) if document.tenant == tenant.wire_name() => {
                Some((0, centre.country.as_str()))
            }
            // A trunk without a country uses that of `main`.
            Kind::Centre(centre) if document.tenant.is_empty() => Some((1, &*centre.country)),
            Kind::Trunk(trunk) => Some((2, trunk.country.as_str())),
            _ => None,
        })
        .collect();
    names.sort_unstable();
    names.dedup_by_key(|(_, name)| *name);
    names
        .into_iter()
        .filter(|(_, name)| !name.is_empty())
        .filter_map(|it| find_country(it.1))
        .collect()
}

#[cfg(test)]
mod tests {
    use proto::v1::{Caller, Centre};

    use super::*;

    fn document(tenant: &str, kind: Kind) -> Document {
        Document { tenant: tenant.into(), kind: Some(kind), ..Document::default() }
    }

    fn caller(tenant: &str, name: &str, number: &str) -> Document {
        let (name, numbers) = (name.into(), vec![number.into()]);
        document(tenant, Kind::Caller(Caller { name, numbers, ..Caller::default() }))
    }

    #[test]
    fn number_is_read_by_the_rules_of_the_tenant() {
        let centre = |tenant, country: &str| {
            let centre = Centre { country: country.into(), ..Centre::default() };
            document(tenant, Kind::Centre(Box::new(centre)))
        };
        let all = [
            centre("", "AT"),
            centre("acme", "DE"),
            caller("", "other-tenant", "+4930555123"),
            caller("acme", "ada", "030555123"),
            caller("acme", "bob", "+49305551234"),
        ];
        let resolved =
            resolve("030 555123", TenantName::new("acme"), &all).expect("it is a number");
        assert_eq!(resolved.search.number, "+4930555123");
        assert_eq!(resolved.documents, ["Caller/ada"]);
        assert_eq!(resolved.warning, "");
    }

    #[test]
    fn without_a_country_only_an_international_number_has_all_spellings() {
        let resolve = |written| resolve(written, TenantName::DEFAULT, &[]).expect("it is a number");
        assert!(PersonNumber::new(&resolve("+4930555123").search).is("030555123"));
        assert_eq!(resolve("+4930555123").warning, "");
        assert_eq!(resolve("030555123").warning, NO_COUNTRY);
    }
}
