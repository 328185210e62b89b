//! Parses `Unit` and `Role` documents.

use api_types::token_scopes::{self, Scope};
use api_types::v1::{Role, Unit};

use super::number_patterns::parse_number_patterns;
use crate::limits;
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_field_reader::YamlFieldReader,
    yaml_value_readers::{read_one_or_more, read_text},
};

pub(super) fn parse_unit(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Unit {
    let numbers = fields.take("numbers", diagnostics);
    let numbers = numbers
        .map(|it| parse_number_patterns(it, "numbers", limits::UNIT_NUMBERS_MAX, diagnostics));
    Unit { name, numbers: numbers.unwrap_or_default() }
}

pub(super) fn parse_role(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Role {
    fields.check_required("base", "a built-in role, such as supervisor", diagnostics);
    let mut role = Role { name, ..Role::default() };
    let allowed = token_scopes::names().join(", ");
    let Some(node) = fields.require("scopes", &allowed, diagnostics) else { return role };

    let line = node.line;
    let items = read_one_or_more(node, "scopes", Scope::ALL.len(), diagnostics);
    if items.is_empty() {
        diagnostics.report(line, "scopes", "the list of scopes is empty", allowed.as_str());
    }
    for (path, item) in items {
        let Some((scope, line)) = read_text(item, &path, diagnostics) else { continue };
        if Scope::parse(&scope).is_none() {
            diagnostics.report_input(line, &path, &scope, "is not a scope", allowed.as_str());
        } else if !role.scopes.contains(&scope) {
            role.scopes.push(scope);
        }
    }
    role
}
