//! Parses `Site` documents.

use api_types::v1::Site;

use super::phone_number_parser::parse_country;
use crate::yaml::{parse_diagnostics::ParseDiagnostics, yaml_field_reader::YamlFieldReader};

/// The fields without which the emergency services can neither find nor call the agent.
const REQUIRED_FIELDS: [(&str, &str); 4] = [
    ("street", "the name of the street"),
    ("city", "the name of the city or town"),
    ("country", "a country code such as US"),
    ("callback_number", "the name of a Number document"),
];

pub(super) fn parse_site(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Site {
    for (field, allowed) in REQUIRED_FIELDS {
        fields.check_required(field, allowed, diagnostics);
    }
    let mut site = Site { name, country: parse_country(fields, diagnostics), ..Site::default() };
    fields.scalar_fields(&mut site, diagnostics);
    site
}
